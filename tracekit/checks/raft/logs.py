"""Every process's log after every event, from the recorded changes: one tree of entries, in which a log is a node."""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING, Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, unique
from tracekit.base.immutable import immutable
from tracekit.kernels.engine import kernels
from tracekit.kernels.raft import (
    AGREES,
    ANY,
    CHANGE,
    DEPTH,
    DIGEST,
    ENTRIES,
    FLOOR,
    HEADS,
    LAST_TERM,
    LOG,
    LOG_FROM,
    PARENT,
    REPLACED,
    ROOT,
    SNAPSHOT_TERM,
    TAKEN_FOR,
    TERM,
)  # fmt: skip
from tracekit.rules.answers import MAYBE, NO, YES, Answers, equal, unless
from tracekit.rules.facts import Facts
from tracekit.trace.columns import Column, ListColumn
from tracekit.trace.schema import Kind

if TYPE_CHECKING:
    from tracekit.checks.raft.state import Commits, Leaders, Raft

FARTHEST = 1 << 60
"""Indexes from here on are taken for this one, and the whole log is then unknown: they are mistakes of a recorder."""
FARTHEST_MATCH = 1 << 36
"""The same for what followers acknowledge."""
BLOCK = 4_000_000
"""Cells of (commits x processes) that are looked at together; bounds memory."""
ENTRIES_CAME = ("raft.append_entries", "raft.install_snapshot")
"""Messages that change the log of their receiver."""
SHORT = -2
"""Instead of an entry: the log ends before the index."""


@immutable
class Changes(Facts):
    """Where logs changed.

    Attributes
    ----------
    listed: how many entries the event lists.
    replaced: the lowest index of an entry that was removed or replaced by another; 0: none.
    agrees: whether the log before was as it had been recorded: 1, -1: certainly not, 0: it may have been.
    """

    listed: Int64
    replaced: Int64
    agrees: Int64


@immutable
class Entries(Facts):
    """Entries that some log had, where each was first written.

    Attributes
    ----------
    behind: the term of the entry before it, 0 for the first; inner: whether the same event wrote that as well.
    """

    entry: Int64
    index: Int64
    term: Int64
    command: Int64
    behind: Int64
    inner: Bool


@immutable
class Committed(Facts):
    """Where more of a log, or another log, became known to be committed.

    Attributes
    ----------
    entry: up to which the log is committed. floor: the first index known of that log.
    since: the first index whose entry was not known to be committed before.
    term: the highest that the process may have reached.
    """

    entry: Int64
    floor: Int64
    since: Int64
    term: Int64


@immutable
class Applied(Facts):
    """Entries applied to the state machine, or known to be committed (then with the `entry` of the logs)."""

    index: Int64
    term: Int64
    command: Int64
    entry: Int64


class Logs:
    """Entries are nodes of the tree (``kernels/raft.py``); -1: not recorded.

    Attributes
    ----------
    changes: where logs changed. spans: what each change is, as the kernel reads it.
    configurations: for each entry listed the code of its raft.entry_configurations; -1: none.
    log, floor: by place the last entry of the log (0: it is empty), and the first index of it that is recorded.
    """

    def __init__(self, raft: Raft) -> None:
        self.raft = raft
        self.loops = kernels("raft", work=len(raft.rows))
        at, self.spans, entries, self.configurations = self._written()
        self.nodes, states = self._tree(raft.process[at], self.spans, entries)
        self.changes = Changes(at, self.spans[:, ENTRIES], *(states[:, part].copy() for part in (REPLACED, AGREES)))
        log, floor = np.full(len(raft.rows), -1), np.ones(len(raft.rows), np.int64)
        self.changed = np.zeros(len(raft.rows), np.bool_)
        self.changed[at], log[at], floor[at] = True, states[:, LOG], states[:, FLOOR]
        self.log, self.floor = raft.carry_forward(log, self.changed), raft.carry_forward(floor, self.changed)

    # Entries

    def entries(self, at: Any, index: Any) -> Int64:
        """The entries at given indexes of the logs after given events; `SHORT`: not there."""
        at, index = np.broadcast_arrays(np.atleast_1d(at), np.atleast_1d(index).astype(np.int64))
        out = np.empty(len(at), np.int64)
        self.loops.entries_at(self.nodes, self.log[at], self.floor[at], index.copy(), out)
        return out

    def index_of(self, entries: Int64) -> Int64:
        """Their indexes; 0 for an empty log, -1 unknown."""
        return np.where(entries >= 0, self.nodes[np.maximum(entries, 0), DEPTH], -1)

    def term_of(self, entries: Int64) -> Int64:
        """Their terms; -1 unknown."""
        return np.where(entries >= 0, np.maximum(self.nodes[np.maximum(entries, 0), TERM], -1), -1)

    def writer(self, entry: Any) -> Any:
        """The place of the change that first wrote an entry."""
        return self.changes.at[self.nodes[entry, CHANGE]]

    def stored(self, entry: int, process: int | None = None) -> list[int]:
        """For each process, or for one, the place where its log first held that entry. O(changes); for witnesses."""
        if entry < 0:
            return []
        index, term = self.nodes[entry, DEPTH], self.nodes[entry, TERM]
        at = self.changes.at[self.term_of(self.entries(self.changes.at, index)) == term]
        holders, first = np.unique(self.raft.process[at], return_index=True)
        return [int(p) for p in at[first if process is None else first[holders == process]]]

    def rewritten(self, at: int, index: int) -> tuple[int, str, str]:
        """What a change did to an entry: the old one (-1: not recorded) and the new one in words (empty: removed)."""
        old, new = self.entries([at - 1, at], index).tolist()
        return old, self.text(old) if old >= 0 else f"entry {index}", self.text(new) if new >= 0 else ""

    def ancestor(self, entry: int, index: int) -> int:
        """The entry at a lower index of the same log."""
        return int(kernels("raft", work=0).ancestor(self.nodes, entry, index))

    def text(self, entry: int | np.integer[Any]) -> str:
        """``entry 2 of term 2``."""
        term = int(self.nodes[entry, TERM])
        return f"entry {int(self.nodes[entry, DEPTH])} of " + (f"term {term}" if term >= 0 else "an unknown term")

    def digest(self, entry: int | np.integer[Any]) -> str | None:
        """The digest of an entry's command; None where it was not recorded."""
        column, code = self.raft.trace.lists("raft.entry_digests"), int(self.nodes[entry, DIGEST])
        return column.items.text(code) if code >= 0 and column and isinstance(column.items, Column) else None

    @cached_property
    def all(self) -> Entries:
        """Every entry that any log ever had."""
        parent, index, term = (self.nodes[:, part] for part in (PARENT, DEPTH, TERM))
        behind = np.where(parent == ROOT, np.where(index == 1, 0, -1), self.term_of(parent))
        entry = np.flatnonzero((term >= 0) & (index > 0))
        command, inner = self.nodes[:, DIGEST], self.spans[self.nodes[entry, CHANGE], LOG_FROM] < index[entry]
        return Entries(self.writer(entry), entry, index[entry], term[entry], command[entry], behind[entry], inner)

    # What was recorded of it

    @cached_property
    def ends(self) -> tuple[Int64, Int64]:
        """Index and term of the log's last entry, where an event records them or a process asks for votes; else -1."""
        raft = self.raft
        asks = raft.named("raft.request_vote", "raft.pre_vote") & raft.kind(Kind.SEND)
        index, term = (np.minimum(raft.numbers(f"raft.last_{what}"), FARTHEST) for what in ("index", "term"))
        says, of = (raft.numbers(f"raft.message_{what}") for what in ("index", "log_term"))
        asks &= (index < 0) & (says >= 0)
        return np.where(asks, says, index), np.where(asks, of, term)

    @cached_property
    def _deaf_from(self) -> Int64:
        """Shape (names,): the place from which on a process may have been sent entries that it does not record."""
        return np.minimum(
            *(self.raft.assumed_whole.receipts_unrecorded_from(name, f"{name}_response") for name in ENTRIES_CAME)
        )

    @cached_property
    def _blind_installs(self) -> Bool:
        """Where a process receives a snapshot, and never records what one does to its log."""
        raft = self.raft
        installs = raft.named("raft.install_snapshot") & raft.kind(Kind.RECEIVE)
        blind: Bool = installs & ~raft.assumed_whole.records(raft.numbers("raft.snapshot_index") >= 1)[raft.process]
        return blind

    @cached_property
    def stale(self) -> Bool:
        """By place, whether the process may have received entries without a record of it since an event last said what
        its whole log is. Nobody sent it any while it campaigned in one term."""
        raft, place = self.raft, np.arange(len(self.raft.rows))
        campaigns = raft.campaigns & (raft.before(raft.campaigns) == 1) & (raft.term == raft.before(raft.term))
        exposed = (place >= self._deaf_from[raft.process]) & ~campaigns
        exposed |= self._blind_installs
        whole = (np.minimum(*self.ends) >= 0) | (raft.numbers("raft.log_from") == 1)
        last, known = (np.maximum.accumulate(np.where(which, place, -1)) for which in (exposed, whole))
        stale: Bool = (last > known) & (last >= raft.begin)
        return stale

    @cached_property
    def _records(self) -> Bool:
        """By place, whether the process records its log: only then it means something that it records no change."""
        return self.raft.assumed_whole.records(self.raft.numbers("raft.log_from") >= 1)[self.raft.process]

    @cached_property
    def _next_word(self) -> Int64:
        """By place, what the next event that says anything of the log says of the one before: 1: it is as rebuilt, -1:
        certainly not, 0: nothing. Where events lack entries that were committed or applied, they say so themselves."""
        raft, count, said = self.raft, len(self.log), np.full(len(self.log), -2)
        said[self.ends[0] >= 0] = 1
        said[self.changes.at] = self.changes.agrees
        lacking = self._ahead | ((self.log >= 0) & (raft.numbers("raft.apply_index") > self.index_of(self.log)))
        # Entries that are just arriving, at an event that says where the stored log ends, were not there before.
        arriving = raft.named(*ENTRIES_CAME) & raft.kind(Kind.RECEIVE) & (self.ends[0] >= 0)
        said[lacking & ~arriving] = -1
        following = np.append(np.where(said > -2, np.arange(count), count), count)[::-1]
        at = np.minimum.accumulate(following)[::-1][1:]
        there = np.minimum(at, count - 1)
        word = np.where((at < count) & (raft.process[there] == raft.process), said[there], 0)
        return np.where(raft.carry_forward(lacking.astype(np.int64), lacking | self.changed) > 0, -1, word)

    @cached_property
    def sure(self) -> Bool:
        """By place, whether the log was as rebuilt: only there it means something that it lacks an entry."""
        sure: Bool = (self._next_word > 0) | ((self._next_word == 0) & self._records & ~self.stale)
        return sure

    @cached_property
    def settled(self) -> Bool:
        """By place, whether it also stayed so until the process's next event, or its end."""
        deaf = (self._deaf_from <= len(self.log))[self.raft.process]
        stale = np.where(np.append(self.raft.first[1:], True), deaf, np.append(self.stale[1:], True))
        settled: Bool = (self._next_word > 0) | ((self._next_word == 0) & self._records & ~stale)
        return settled

    def kept(self, at: Int64) -> Bool:
        """Whether logs were as rebuilt before some changes of them, and after."""
        return self.sure[at - 1] & self.sure[at]

    # The end of each log

    @cached_property
    def ends_there(self) -> Bool:
        """By place, whether `last_index` and `last_term` are those of the log."""
        there: Bool = (np.minimum(*self.ends) >= 0) | self.changed | self.sure
        return there

    @cached_property
    def last_index(self) -> Int64:
        """As recorded, else as rebuilt; -1 unknown."""
        recorded = self.ends[0]
        known = (recorded >= 0) | self.changed
        return self.raft.carry_forward(np.where(recorded >= 0, recorded, self.index_of(self.log)), known)

    @cached_property
    def last_term(self) -> Int64:
        """0 for the empty log; -1 unknown."""
        recorded, index = self.ends[1], self.last_index
        rebuilt = np.where(self.index_of(self.log) == index, self.term_of(self.log), -1)
        known = (recorded >= 0) | self.changed | (index != self.raft.before(index))
        return self.raft.carry_forward(np.where(recorded >= 0, recorded, np.where(index == 0, 0, rebuilt)), known)

    @cached_property
    def still_leads(self) -> Bool:
        """As the states say; but nobody leads a term with entries of a later one in its log: that it had stepped down
        was not recorded."""
        return self.raft.still_leads & (self.last_term <= self.raft.term)

    # What is committed

    @cached_property
    def _ahead(self) -> Bool:
        """Where a commit index rises to an entry that the log does not have yet, which no state of Raft shows."""
        commit = self.raft.commit
        rises = (commit > self.raft.before(commit)) & ~self.raft.restart
        return rises & (self.log >= 0) & (commit > self.index_of(self.log))

    @cached_property
    def lag(self) -> bool:
        """Whether log changes are recorded late: so do programs that note them when they reach the disk. An entry at or
        below the commit index may then still be an old one that the next change replaces; it counts from that on."""
        return bool(self._ahead.any())

    @property
    def rests_on(self) -> tuple[str, ...]:
        """What a verdict about committed entries supposes."""
        return (
            "commit indexes run ahead of the recorded logs: a commit counts from the next log change on",
        ) * self.lag

    @cached_property
    def committed(self) -> Committed:
        """See `Committed`."""
        raft, log, floor, replaced = self.raft, self.log, self.floor, np.zeros(len(self.log), np.int64)
        replaced[self.changes.at] = self.changes.replaced
        if self._blind_installs.any():  # what is committed then may be the snapshot, not the entries that it replaced
            restated = ~self.stale | (raft.numbers("raft.log_from") >= 1)
            log = np.where(
                raft.carry_forward((~restated).astype(np.int64), self._blind_installs | restated) > 0, -1, log
            )
        if self.lag:
            following = np.append(self.changes.at, -1)[np.cumsum(self.changed)]
            log = np.where((following >= 0) & (raft.process[following] == raft.process), log[following], -1)
            floor, replaced = floor[following], replaced[following]
        reach = np.minimum(raft.commit, self.index_of(log))
        before, other_log = raft.before(reach), log != raft.before(log)
        at = np.flatnonzero((reach >= floor) & (reach > 0) & ((reach != before) | other_log))
        entry = np.empty(len(at), np.int64)
        self.loops.entries_at(self.nodes, log[at], floor[at], reach[at], entry)
        cut = np.where(other_log & (replaced > 0), replaced - 1, before)
        since = np.maximum(np.minimum(before, cut) + 1, floor)
        return Committed(at, entry, floor[at], since[at], raft.reached[at])[entry > 0]

    @cached_property
    def committed_entries(self) -> Applied:
        """Each entry where a process came to know that it is committed."""
        known = self.committed
        room = np.maximum(self.nodes[known.entry, DEPTH] - known.since + 1, 0)
        found = np.empty((int(room.sum()), 2), np.int64)
        which, entry = found[: self.loops.newest_entries(self.nodes, known.entry, known.since, found)].T
        facts = Applied(
            known.at[which], self.nodes[entry, DEPTH], self.term_of(entry), self.nodes[entry, DIGEST], entry
        )  # fmt: skip
        return self.raft.in_file_order(facts)

    def heads(self) -> Committed:
        """Committed logs of which none is a prefix of another."""
        known, heads = self.committed, np.empty((HEADS, 2), np.int64)
        count = self.loops.committed_heads(self.nodes, np.stack([known.entry, known.floor], axis=1), heads)
        return known[np.array([np.argmax(known.entry == entry) for entry in heads[: min(count, HEADS), 0]], np.int64)]

    def lacking(self, leaders: Leaders, known: Committed) -> tuple[Int64, Int64, bool]:
        """For each leader the lowest index at which its first log lacks what was committed in lower terms (0: none),
        and a committed log that has it; and whether more logs diverged than were followed. Both by term."""
        out = np.zeros((len(leaders), 2), np.int64)
        full = self.loops.incomplete_leaders(
            self.nodes,
            np.stack([known.entry, known.floor, known.term], axis=1),
            np.stack([self.log[leaders.at], self.floor[leaders.at], leaders.term], axis=1),
            np.empty((HEADS, 2), np.int64),
            out,
        )
        return out[:, 0], out[:, 1], bool(full)

    # Copies

    def stored_before(self, commits: Commits) -> Answers:
        """(commits, names): whether each process held the entry in the last state that is before the commit."""
        raft, bounds = self.raft, self.raft.execution.program_order.starts
        starts, recorded = bounds[:-1], np.diff(bounds) > 0
        held = np.full((len(commits), len(raft.names)), MAYBE)
        for part in np.array_split(np.arange(len(commits)), 1 + held.size // BLOCK):
            until = raft.past.until(commits.at[part])
            seen = np.maximum(until - starts, recorded)  # before its first event, a process was as that shows
            out, entry, index = np.empty_like(seen), commits.entry[part], commits.index[part]
            self.loops.stored_by(self.nodes, entry, index, self.log, self.floor, starts, seen, out)
            out[(out == YES) & (until == starts)] = MAYBE
            held[part, : len(starts)] = unless(~recorded | ~self.settled[starts + seen - 1], out)
        held[commits.entry < 0] = MAYBE
        return held

    def stored_ever(self, held: Answers, commits: Commits, doubtful: Bool) -> None:
        """Adds what processes had stored before a commit and removed again. O(removals) for each doubtful commit."""
        removals = self.changes[self.changes.replaced > 0]
        for case in np.flatnonzero(doubtful & (commits.index >= removals.replaced.min(initial=FARTHEST))):
            cut = removals.at[removals.replaced <= commits.index[case]]
            cut = cut[self.raft.past.includes(cut, commits.at[case])]
            entry = self.entries(cut - 1, commits.index[case])
            had = equal(self.term_of(entry), self.term_of(commits.entry[[case]]))
            np.maximum.at(held[case], self.raft.process[cut], np.where(entry < 0, NO, had))

    def acknowledged(self, held: Answers, commits: Commits, doubtful: Bool) -> Answers:
        """What voters had told the leader to have stored, they may have; where their logs do not tell, they had."""
        raft, cases = self.raft, np.flatnonzero(doubtful)
        answers = raft.named(*(f"{name}_response" for name in ENTRIES_CAME)) & raft.kind(Kind.RECEIVE)
        answers &= (raft.numbers("raft.message_reject") == 0) & (raft.peer >= 0)
        reign = np.cumsum(raft.first | (raft.term != raft.before(raft.term)))  # answers count within one term
        for voter in unique(raft.peer[answers]) if len(cases) else ():
            match = np.where(answers & (raft.peer == voter), raft.numbers("raft.message_index"), -1)
            best = np.maximum.accumulate(reign * FARTHEST_MATCH + np.clip(match, -1, FARTHEST_MATCH - 2) + 1)
            matched = best[commits.at[cases]] % FARTHEST_MATCH - 1 >= commits.index[cases]
            held[cases, voter] = np.minimum(held[cases, voter] + matched, YES)
        return held

    # Reading

    def _new_ends(self, changed: Bool) -> tuple[Int64, Int64]:
        """See `ends`; without those that say what the process's last such event did."""
        raft, (index, term) = self.raft, self.ends
        known = changed | (index >= 0)
        before = [raft.before(raft.carry_forward(np.where(changed, -2, end), known)) for end in (index, term)]
        again = (index == before[0]) & ((term == before[1]) | (term < 0)) & ~changed & ~raft.restart
        again &= ~self.stale
        return np.where(again, -1, index), np.where(again, -1, term)

    def _written(self) -> tuple[Int64, Int64, Int64, Int64]:
        """Places of log changes; what each is and the entries written, see ``kernels/raft.py: log_tree``; which of
        these are configurations."""
        raft = self.raft
        names = ("log_from", "log_known_from", "snapshot_index")
        start, known, snapshot = (np.minimum(raft.numbers(f"raft.{name}"), FARTHEST) for name in names)
        lists = [raft.trace.lists(f"raft.entry_{what}") for what in ("terms", "digests", "configurations")]
        if lists[0] is None and lists[1] is None:
            start[:] = -1
        start[start < 1], known[known < 2], snapshot[snapshot < 1] = -1, -1, -1
        last, last_term = self._new_ends((start >= 0) | (known >= 0) | (snapshot >= 0))
        empty = raft.named("raft.init") & ~raft.restart & (np.maximum.reduce([start, known, last]) < 0)
        start[empty & self._records] = 1
        at = np.flatnonzero((start >= 0) | (known >= 0) | (last >= 0) | (snapshot >= 0))
        cut = at[(start[at] > 1) & ~raft.first[at] & self.stale[at - 1]]
        known[cut] = np.maximum(known[cut], start[cut])
        rows = raft.rows[at]
        lengths = [_lengths(column, rows) for column in lists]
        counts = np.where((start[at] >= 0) & (start[at] < FARTHEST), np.maximum(lengths[0], lengths[1]), 0)
        begin = np.cumsum(counts) - counts
        entries = np.full((3, int(counts.sum())), -1)
        for column, length, out in zip(lists, lengths, entries, strict=True):
            _copy_lists(column, rows, np.minimum(length, counts), begin, out)
        term = np.maximum(raft.numbers("raft.snapshot_term"), -1)
        changes = [start[at], known[at], begin, counts, snapshot[at], term[at], last[at], last_term[at]]
        return at, np.stack(changes, axis=1), entries[:2].T.copy(), entries[2]

    def _tree(self, process: Int64, changes: Int64, entries: Int64) -> tuple[Int64, Int64]:
        """The nodes, and the state after each change. Where two entries have one index and term, a log that is said to
        end there may be either's; it is then taken for none, and all is done again."""
        capacity = 1 + len(entries) + 3 * len(changes)
        nodes, states = np.empty((capacity, 7), np.int64), np.empty((len(changes), 5), np.int64)
        while True:
            table = np.full(1 << int(2 * capacity).bit_length(), -1)
            starts = np.append(np.flatnonzero(np.diff(process, prepend=-1)), len(process))
            count = self.loops.log_tree(starts, changes, entries, nodes, table, np.full_like(table, -1), states)
            taken = np.flatnonzero(states[:, TAKEN_FOR] >= 0)
            if not len(taken):
                return nodes[:count].copy(), states
            _, group, size = np.unique(nodes[:count, [DEPTH, TERM]], axis=0, return_inverse=True, return_counts=True)
            several = taken[size[group.reshape(-1)[states[taken, TAKEN_FOR]]] > 1]
            if not len(several):
                return nodes[:count].copy(), states
            changes[several, SNAPSHOT_TERM], changes[several, LAST_TERM] = ANY, ANY


def _lengths(lists: ListColumn | None, rows: Int64) -> Int64:
    if lists is None:
        return np.zeros(len(rows), np.int64)
    return np.where(lists.present[rows], lists.offsets[rows + 1] - lists.offsets[rows], 0)


def _copy_lists(lists: ListColumn | None, rows: Int64, counts: Int64, begin: Int64, out: Int64) -> None:
    """Copies the members of each row's list to where the row's entries begin."""
    if lists is None or not isinstance(lists.items, Column):
        return
    within = np.arange(int(counts.sum())) - np.repeat(np.cumsum(counts) - counts, counts)
    source = np.repeat(lists.offsets[rows], counts) + within
    values = np.where(lists.items.present[source], lists.items.values[source].astype(np.int64), -1)
    out[np.repeat(begin, counts) + within] = np.maximum(values, -1)
