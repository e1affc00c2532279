"""Rebuilds every server's log after every event from the recorded changes.

All logs share one tree of entries. A log is the path from the root to its last entry.
"""

from __future__ import annotations

from functools import cached_property
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, combine_codes, factorize, isin, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, Statement
from tracekit.checks.raft.observed import PastOfSteps
from tracekit.checks.raft.rewrites import find_step_ends
from tracekit.checks.raft.state import CARRY_ENTRIES, MESSAGES, Applied, Leaders, ServerStates
from tracekit.checks.rules.answers import MAYBE, NO, YES, Answers, equal, unless
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.past import Past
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
    IN_SNAPSHOT,
    LAST_TERM,
    LOG,
    LOG_FROM,
    PARENT,
    REPLACED,
    ROOT,
    SNAPSHOT,
    SNAPSHOT_TERM,
    TAKEN_FOR,
    TERM,
)
from tracekit.trace.columns import Column, ListColumn
from tracekit.trace.packed import Expanding, Packed, expanded, in_runs, packed_property
from tracekit.trace.schema import Kind

MAX_INDEX = 1 << 60
"""Larger indexes are a recorder's mistake. They are clamped to this one, which makes the whole log
unknown."""
MAX_MATCH_INDEX = 1 << 36
"""The same limit for the indexes that followers acknowledge."""
CELLS_PER_BLOCK = 4_000_000
"""How many (commit, process) pairs are examined at once. This bounds memory."""
SHORT = -2
"""Returned instead of an entry if the log ends before the index."""


@immutable
class Changes(Facts):
    """Events at which a log changed.

    Attributes
    ----------
    listed: how many entries the event lists.
    replaced: the lowest index at which an entry was removed or replaced; 0 if none was.
    agrees: whether the log before the change was as rebuilt: 1 for yes, -1 for no, 0 for maybe.
    until: where the change is complete. A truncation includes the appends that directly follow it.
    """

    listed: Int64
    replaced: Int64
    agrees: Int64
    until: Int64


@immutable
class Entries(Facts):
    """Every entry that some log held, at the event that first wrote it.

    Attributes
    ----------
    previous_term: the term of the preceding entry; 0 for the first entry.
    inner: whether the same event also wrote the preceding entry.
    """

    group: Int64
    entry: Int64
    index: Int64
    term: Int64
    command: Int64
    previous_term: Int64
    inner: Bool


@immutable
class Committed(Facts):
    """Events at which a process learned that more of its log, or a different log, is committed.

    Attributes
    ----------
    entry: the last committed entry.
    floor: the first recorded index of that log.
    since: the first index that was not known to be committed before.
    term: the highest term that the process may have reached.
    """

    group: Int64
    entry: Int64
    floor: Int64
    since: Int64
    term: Int64


@immutable
class Commits(Facts):
    """Events at which a leader raises its commit index by counting replicas.

    What it may have learned before it won the election is not included. An entry of its own term
    cannot be that.

    Attributes
    ----------
    entry: the entry at the new commit index; see `Logs.entries`.
    """

    index: Int64
    term: Int64
    entry: Int64


class Logs:
    """The logs of all servers.

    An entry is a node of the tree in ``kernels/raft.py``, or -1 if it is not recorded.

    Attributes
    ----------
    changes: the events at which logs changed.
    spans: each change in the form that the kernel reads.
    configurations: for each listed entry, the code of its raft.entry_configurations; -1 if it has
        none.
    log: by position, the last entry of the log; 0 if it is empty.
    floor: by position, the first index of the log that is recorded.
    """

    log: Expanding[Int64] = Expanding()
    floor: Expanding[Int64] = Expanding()

    def __init__(self, raft: ServerStates) -> None:
        self.raft = raft
        self.loops = kernels("raft", work=raft.sections.work)
        at, self.spans, entries, self.configurations = self._read_changes()
        self.nodes, states = self._build_tree(at, self.spans, entries)
        self._indexes = np.append(self.nodes[:, DEPTH], -1).astype(raft.narrow)
        self._terms = np.append(np.maximum(self.nodes[:, TERM], -1), -1).astype(raft.narrow)
        log = np.full(len(raft.rows), -1, raft.narrow)
        floor = np.ones(len(raft.rows), raft.narrow)
        self.changed = np.zeros(len(raft.rows), np.bool_)
        self.changed[at] = True
        log[at] = states[:, LOG]
        floor[at] = states[:, FLOOR]
        self.log, self.floor = (
            in_runs(raft.carry_forward(part, self.changed)) for part in (log, floor)
        )
        self.changes = self._summarize_changes(at, states)

    # Entries

    def entries(self, at: Any, index: Any) -> Int64:
        """The entry at each index of the log after each event; `SHORT` if the log ends earlier."""
        at, index = np.broadcast_arrays(np.atleast_1d(at), np.atleast_1d(index).astype(np.int64))
        out = np.empty(len(at), np.int64)
        self.loops.entries_at(self.nodes, self.log[at], self.floor[at], index.copy(), out)
        return out

    def index_of(self, entries: Int64) -> Int64:
        """The indexes of entries; 0 for an empty log, -1 if unknown."""
        return self._indexes[np.maximum(entries, -1)]

    def term_of(self, entries: Int64) -> Int64:
        """The terms of entries; -1 if unknown."""
        return self._terms[np.maximum(entries, -1)]

    def writer(self, entry: Any) -> Any:
        """The position of the change that first wrote an entry."""
        return self.changes.at[self.nodes[entry, CHANGE]]

    def stored(self, entry: int, process: int | None = None) -> list[int]:
        """Where each process, or just one, first stored the entry.

        O(changes), so use it only for witnesses.
        """
        if entry < 0:
            return []
        index = self.nodes[entry, DEPTH]
        term = self.nodes[entry, TERM]
        at = self.changes.at[self.term_of(self.entries(self.changes.at, index)) == term]
        holders, first = np.unique(self.raft.process[at], return_index=True)
        return [int(p) for p in at[first if process is None else first[holders == process]]]

    def rewritten(self, at: int, index: int) -> tuple[int, str, str]:
        """What a change did at an index.

        The result is the old entry (-1 if unknown), its description, and that of the new entry.

        The last is empty if the entry was removed.
        """
        until = self.changes.until[np.searchsorted(self.changes.at, at)]
        old, new = self.entries([at - 1, until], index).tolist()
        return (
            old,
            self.text(old) if old >= 0 else f"entry {index}",
            self.text(new) if new >= 0 else "",
        )

    def ancestor(self, entry: int, index: int) -> int:
        """The entry at a lower index of the same log."""
        return int(kernels("raft", work=0).ancestor(self.nodes, entry, index))

    def text(self, entry: int | np.integer[Any]) -> str:
        """Describes an entry: ``entry 2 of term 2``."""
        term = int(self.nodes[entry, TERM])
        return f"entry {int(self.nodes[entry, DEPTH])} of " + (
            f"term {term}" if term >= 0 else "an unknown term"
        )

    def digest(self, entry: int | np.integer[Any]) -> str | None:
        """The digest of an entry's command, or None if it is not recorded."""
        column = self.raft.trace.lists("raft.entry_digests")
        code = int(self.nodes[entry, DIGEST])
        if code >= 0 and column and isinstance(column.items, Column):
            return column.items.text(code)
        return None

    @cached_property
    def all(self) -> Entries:
        """Every entry that any log ever had."""
        parent, index, term = (self.nodes[:, part] for part in (PARENT, DEPTH, TERM))
        previous_term = np.where(parent == ROOT, np.where(index == 1, 0, -1), self.term_of(parent))
        entry = np.flatnonzero((term >= 0) & (index > 0))
        command = self.nodes[:, DIGEST]
        inner = self.spans[self.nodes[entry, CHANGE], LOG_FROM] < index[entry]
        at = self.writer(entry)
        return Entries(
            at,
            self.raft.sections.of(at),
            entry,
            index[entry],
            term[entry],
            command[entry],
            previous_term[entry],
            inner,
        )

    # How far the rebuilt logs can be trusted

    @property
    def ends(self) -> tuple[Int64, Int64]:
        """The last entry's index and term, where an event records them or requests votes, or -1."""
        return expanded(self._ends[0]), expanded(self._ends[1])

    @property
    def states_end(self) -> Bool:
        """Which events say themselves how the log ends."""
        return np.minimum(*self.ends) >= 0

    @cached_property
    def _ends(self) -> tuple[Int64 | Packed, Int64 | Packed]:
        raft = self.raft
        asks = raft.named("raft.request_vote", "raft.pre_vote") & raft.kind(Kind.SEND)
        index, term = (_capped(raft.numbers(f"raft.last_{what}")) for what in ("index", "term"))
        says, stated_term = (raft.numbers(f"raft.message_{what}") for what in ("index", "log_term"))
        asks &= (index < 0) & (says >= 0)
        if raft.trace.run.is_described:  # A thread may print a request after the log has changed.
            asks[:] = False
        return in_runs(np.where(asks, says, index)), in_runs(np.where(asks, stated_term, term))

    @cached_property
    def _receipts_unrecorded_from(self) -> Int64:
        """Shape (names,): the position from which a process may have unrecorded entry receipts."""
        if self.raft.trace.run.is_described:  # Entries have lines of their own.
            return np.full(len(self.raft.names), len(self.raft.rows) + 1)
        return np.minimum(
            *(
                self.raft.assumed_whole.receipts_unrecorded_from(name, f"{name}_response")
                for name in CARRY_ENTRIES
            )
        )

    @cached_property
    def _unrecorded_installs(self) -> Bool:
        """Receipts of snapshots at processes that never record a snapshot's effect on their log."""
        raft = self.raft
        installs = raft.named("raft.install_snapshot") & raft.kind(Kind.RECEIVE)
        records = raft.records_in_run(lambda view: view.numbers("raft.snapshot_index") >= 1)
        unrecorded: Bool = installs & ~records[raft.process]
        return unrecorded

    @cached_property
    def stale(self) -> Bool:
        """By position, whether unrecorded entries may have arrived since the whole log was stated.

        A process receives no entries while it campaigns within one term.
        """
        raft = self.raft
        position = np.arange(len(self.raft.rows), dtype=self.raft.narrow)
        campaigns = (
            raft.campaigns
            & (raft.before(raft.campaigns) == 1)
            & (raft.term == raft.before(raft.term))
        )
        exposed = (position >= self._receipts_unrecorded_from[raft.process]) & ~campaigns
        exposed |= self._unrecorded_installs
        whole = self.states_end | (raft.numbers("raft.log_from") == 1)
        last, known = (
            np.maximum.accumulate(np.where(which, position, -1)) for which in (exposed, whole)
        )
        stale: Bool = (last > known) & (last >= raft.begin)
        return stale

    @cached_property
    def _records(self) -> Bool:
        """By position, whether the process records log changes.

        Only then does a lack of them mean anything.
        """
        raft = self.raft
        records = raft.records_in_run(lambda view: view.numbers("raft.log_from") >= 1)
        if raft.trace.run.is_described and records.any():  # Templates apply to all servers.
            records = raft.assumed_whole.intact
        return records[raft.process]

    @cached_property
    def _next_confirmation(self) -> Int64:
        """By position, whether the next event that mentions the log confirms it as rebuilt.

        The value is 1 for yes, -1 for no, and 0 if it does not say.

        An event refutes the log itself if it commits or applies entries that the rebuilt log lacks.
        """
        raft = self.raft
        count = len(self.log)
        confirms = np.full(len(self.log), -2, np.int8)
        confirms[self.ends[0] >= 0] = 1
        confirms[self.changes.at] = self.changes.agrees
        lacking = self.ahead | (
            (self.log >= 0) & (raft.numbers("raft.apply_index") > self.index_of(self.log))
        )

        # Entries that arrive at an event which states the end of the stored log were not there
        # before.
        arriving = raft.named(*CARRY_ENTRIES) & raft.kind(Kind.RECEIVE) & (self.ends[0] >= 0)
        confirms[lacking & ~arriving] = -1
        following = np.where(confirms > -2, np.arange(count, dtype=raft.narrow), count)
        at = np.full(count, count, raft.narrow)
        at[:-1] = np.minimum.accumulate(following[:0:-1])[::-1]
        there = np.minimum(at, count - 1)
        confirmation = np.where(
            (at < count) & (raft.process[there] == raft.process), confirms[there], 0
        )
        return np.where(
            raft.carry_forward(lacking.astype(np.int8), lacking | self.changed) > 0,
            -1,
            confirmation,
        )

    @cached_property
    def sure(self) -> Bool:
        """By position, whether the log was as rebuilt.

        Only then does a missing entry mean anything.
        """
        sure: Bool = (self._next_confirmation > 0) | (
            (self._next_confirmation == 0) & self._records & ~self.stale
        )
        return sure

    @cached_property
    def settled(self) -> Bool:
        """By position, whether the log also stayed as rebuilt until the process's next event.

        If there is no next event, it must have stayed so until the process's end.
        """
        may_omit_receipts = self._receipts_unrecorded_from <= len(self.log)
        may_go_on = may_omit_receipts | self.raft.assumed_whole.may_end_early
        is_last = np.append(self.raft.first[1:], True)
        stale = np.where(is_last, may_go_on[self.raft.process], np.append(self.stale[1:], True))
        settled: Bool = (self._next_confirmation > 0) | (
            (self._next_confirmation == 0) & self._records & ~stale
        )
        return settled

    def is_refuted(self, at: Int64) -> Bool:
        """Whether an event refutes the rebuilt log, although its process records changes."""
        refuted: Bool = (self._next_confirmation[at] < 0) & self._records[at]
        return refuted

    def kept(self, at: Int64) -> Bool:
        """Whether the log was as rebuilt both before and after each of these changes."""
        return self.sure[at - 1] & self.sure[at]

    def may_be_unfinished(self, changes: Changes) -> Bool:
        """Which truncations may have further appends beyond the end of their server's log."""
        raft = self.raft
        policy = raft.assumed_whole
        server = raft.process[changes.at]
        is_cut = policy.may_end_early[server] | raft.trace.has_other_parts

        # Where servers are seen to put back what they remove, a log may well end in between.
        is_restored = (self.changes.until > self.changes.at) & (self.changes.replaced == 0)
        is_cut |= raft.sections.having(self.changes.at[is_restored])[raft.sections.of(changes.at)]

        is_part_of_step = raft.kind(Kind.INTERNAL) & ~raft.flags("raft.observed")
        ends_log = (changes.until == policy.last[server]) & is_part_of_step[changes.until]
        is_unfinished: Bool = (changes.listed == 0) & ends_log & is_cut
        return is_unfinished

    # The end of each log

    @cached_property
    def ends_there(self) -> Bool:
        """By position, whether `last_index` and `last_term` can be trusted."""
        there: Bool = self.states_end | self.changed | self.sure
        return there

    @packed_property
    def last_index(self) -> Int64:
        """The index of the last entry as recorded, else as rebuilt; -1 if unknown."""
        recorded = self.ends[0]
        known = (recorded >= 0) | self.changed
        return self.raft.carry_forward(
            np.where(recorded >= 0, recorded, self.index_of(self.log)), known
        )

    @packed_property
    def last_term(self) -> Int64:
        """The term of the last entry; 0 for an empty log, -1 if unknown."""
        recorded = self.ends[1]
        index = self.last_index
        rebuilt = np.where(self.index_of(self.log) == index, self.term_of(self.log), -1)
        known = (recorded >= 0) | self.changed | (index != self.raft.before(index))
        return self.raft.carry_forward(
            np.where(recorded >= 0, recorded, np.where(index == 0, 0, rebuilt)), known
        )

    @cached_property
    def still_leads(self) -> Bool:
        """Like `ServerStates.still_leads`, but also uses the logs.

        It is false where an entry of a later term shows that the leader had stepped down.
        """
        return self.raft.still_leads & (self.last_term <= self.raft.term)

    # Commits

    @cached_property
    def ahead(self) -> Bool:
        """Where the commit index rises past the log's end, which Raft's own state never allows."""
        commit = self.raft.commit
        rises = (commit > self.raft.before(commit)) & ~self.raft.restart
        return rises & (self.log >= 0) & (commit > self.index_of(self.log))

    @cached_property
    def lag(self) -> bool:
        """Whether log changes are recorded late, as when programs log them once they are on disk.

        An entry at or below the commit index may then be an old one that the next change replaces,
        so a commit only counts from that change on.
        """
        return self.raft.sections.any(self.ahead)

    @property
    def rests_on(self) -> tuple[Statement, ...]:
        """The assumptions behind a verdict about committed entries."""
        sentence = (
            "commit indexes run ahead of the recorded logs, so a commit counts only from the next "
            "log change"
        )
        return (Statement(Assumed.CONVENTION, sentence),) if self.lag else ()

    @property
    def reached(self) -> Int64:
        """The highest term that the process may have reached, given what it received and stored."""
        return np.maximum(self.raft.highest_seen, self.last_term)

    @cached_property
    def commits(self) -> Commits:
        """See `Commits`."""
        raft = self.raft
        before = raft.before(raft.commit)
        firsts = np.flatnonzero((before < 0) & raft.named("raft.commit") & raft.leads)
        if len(firsts):
            is_own = self.term_of(self.entries(firsts, raft.commit[firsts])) == raft.term[firsts]
            before[firsts[is_own | raft.records_learned_commits[firsts]]] = 0
        at = np.flatnonzero(
            raft.leads & (self.last_term <= raft.term) & (before >= 0) & (raft.commit > before)
        )
        rises = Commits(at, raft.commit[at], raft.term[at], self.entries(at, raft.commit[at]))
        return rises[
            self.still_leads[at] | ((rises.entry > 0) & (self.term_of(rises.entry) == rises.term))
        ]

    @cached_property
    def committed(self) -> Committed:
        """See `Committed`."""
        raft = self.raft
        log, floor, replaced = self._logs_at_commit()

        # Keep the events at which the committed part of the log changes.
        committed_to = np.minimum(raft.commit, self.index_of(log))
        committed_before = raft.before(committed_to)
        log_changed = log != raft.before(log)
        in_recorded_log = (committed_to >= floor) & (committed_to > 0)
        at = np.flatnonzero(in_recorded_log & ((committed_to != committed_before) | log_changed))
        entry = np.empty(len(at), np.int64)
        self.loops.entries_at(self.nodes, log[at], floor[at], committed_to[at], entry)

        # An entry that replaces a committed one is newly committed too.
        kept_to = np.where(log_changed & (replaced > 0), replaced - 1, committed_before)
        since = np.maximum(np.minimum(committed_before, kept_to) + 1, floor)
        commits = Committed(at, raft.sections.of(at), entry, floor[at], since[at], self.reached[at])
        return commits[entry > 0]

    def _logs_at_commit(self) -> tuple[Int64, Int64, Int64]:
        """By position, the log that the commit index refers to.

        Returns its `log`, its `floor`, and `Changes.replaced` of the change that led to it.
        """
        raft = self.raft
        log = self.log
        floor = self.floor
        replaced = np.zeros(len(log), raft.narrow)
        replaced[self.changes.at] = self.changes.replaced

        # What is committed may be the snapshot, not the entries that it replaced.
        if self._unrecorded_installs.any():
            restated = ~self.stale | (raft.numbers("raft.log_from") >= 1)
            switches = self._unrecorded_installs | restated
            after_install = raft.carry_forward((~restated).astype(np.int64), switches) > 0
            log = np.where(after_install, -1, log)

        if self.lag:
            next_change = np.append(self.changes.at, -1)[np.cumsum(self.changed)]
            has_next = (next_change >= 0) & (raft.process[next_change] == raft.process)
            log = np.where(has_next, log[next_change], -1)
            floor = floor[next_change]
            replaced = replaced[next_change]
        return log, floor, replaced

    @cached_property
    def committed_entries(self) -> Applied:
        """Each entry, at the event where a process learned that it is committed."""
        known = self.committed
        room = np.maximum(self.nodes[known.entry, DEPTH] - known.since + 1, 0)
        pairs = np.empty((int(room.sum()), 2), np.int64)
        filled = self.loops.newest_entries(self.nodes, known.entry, known.since, pairs)
        which, entry = pairs[:filled].T
        index = self.nodes[entry, DEPTH]
        command = self.nodes[entry, DIGEST]
        facts = Applied(
            known.at[which], known.group[which], index, self.term_of(entry), command, entry
        )
        return self.raft.in_file_order(facts)

    def heads(self) -> Committed:
        """The committed logs that are not a prefix of another."""
        known = self.committed
        heads = np.empty((len(known) + HEADS, 2), np.int64)
        count = self.loops.committed_heads(
            self.nodes, np.stack([known.entry, known.floor, known.group], axis=1), heads
        )
        firsts = known[isin(known.entry, heads[:count, 0])].first("entry")
        return firsts[np.searchsorted(firsts.entry, heads[:count, 0])]

    def first_missing(self, leaders: Leaders, known: Committed) -> tuple[Int64, Int64, bool]:
        """Compares each leader's first log with what was committed in lower terms.

        Sort both by group and term.

        Returns the lowest index that each leader lacks (0 if none), a committed log that has it,
        and whether more logs diverged than could be followed.
        """
        out = np.zeros((len(leaders), 2), np.int64)
        full = self.loops.incomplete_leaders(
            self.nodes,
            np.stack([known.entry, known.floor, known.term, known.group], axis=1),
            np.stack(
                [self.log[leaders.at], self.floor[leaders.at], leaders.term, leaders.group], axis=1
            ),
            np.empty((HEADS, 2), np.int64),
            out,
        )
        return out[:, 0], out[:, 1], bool(full)

    # Replication

    @cached_property
    def past(self) -> Past:
        """The order of events, for rules about replicated entries."""
        messages = self.raft.kind(Kind.SEND, Kind.RECEIVE)
        length = self.last_index
        elections = self.raft.named(
            *(name for name in MESSAGES if not name.startswith(CARRY_ENTRIES))
        )
        copied = (
            (length > np.maximum(self.raft.before(length), 0))
            & ~self.raft.leads
            & ~self.raft.named("raft.init")
        )
        having = self.raft.sections.having
        unrecorded = self.raft.sections.agree(
            having(messages) & ~having(messages & ~elections) & having(copied)
        )
        return PastOfSteps(
            self.raft,
            self.raft.members,
            {name: f"{name}_response" for name in CARRY_ENTRIES},
            requests_unrecorded=unrecorded,
        )

    def stored_before(self, commits: Commits, past: Past) -> Answers:
        """Shape (commits, names): whether each process held the entry before the commit.

        Its last state before the commit decides.
        """
        raft = self.raft
        bounds = self.raft.execution.program_order.starts
        starts = bounds[:-1]
        recorded = np.diff(bounds) > 0
        held = np.full((len(commits), len(raft.names)), MAYBE)
        for part in np.array_split(np.arange(len(commits)), 1 + held.size // CELLS_PER_BLOCK):
            until = past.until(commits.at[part])
            # Before its first event, a process had the state that this event shows.
            seen = np.maximum(until - starts, recorded)
            out = np.empty_like(seen)
            entry = commits.entry[part]
            index = commits.index[part]
            self.loops.stored_by(self.nodes, entry, index, self.log, self.floor, starts, seen, out)
            out[(out == YES) & (until == starts)] = MAYBE
            held[part, : len(starts)] = unless(~recorded | ~self.settled[starts + seen - 1], out)
        held[commits.entry < 0] = MAYBE
        return held

    def add_removed_entries(
        self, held: Answers, commits: Commits, doubtful: Bool, past: Past
    ) -> None:
        """Updates `held` with entries stored before a commit and removed again.

        O(removals) per doubtful commit.
        """
        removals = self.changes[self.changes.replaced > 0]
        lowest_removed = removals.replaced.min(initial=MAX_INDEX)
        for case in np.flatnonzero(doubtful & (commits.index >= lowest_removed)):
            cut = removals.at[removals.replaced <= commits.index[case]]
            cut = cut[past.includes(cut, commits.at[case])]
            entry = self.entries(cut - 1, commits.index[case])
            had = equal(self.term_of(entry), self.term_of(commits.entry[[case]]))
            np.maximum.at(held[case], self.raft.process[cut], np.where(entry < 0, NO, had))

    def add_acknowledgements(self, held: Answers, commits: Commits, doubtful: Bool) -> Answers:
        """Raises `held` by one step for voters that acknowledged the entry.

        NO becomes MAYBE, and MAYBE becomes YES.
        """
        raft = self.raft
        cases = np.flatnonzero(doubtful)
        response_names = [f"{name}_response" for name in CARRY_ENTRIES]
        responses = raft.named(*response_names) & raft.kind(Kind.RECEIVE)
        responses &= (raft.numbers("raft.message_reject") == 0) & (raft.peer >= 0)

        # Responses count within one term.
        term_run = np.cumsum(raft.first | (raft.term != raft.before(raft.term)))
        voters = unique(raft.peer[responses])
        for voter in voters[raft.sections.having(commits.at[cases])[raft.section_of_name[voters]]]:
            match = np.where(
                responses & (raft.peer == voter), raft.numbers("raft.message_index"), np.int64(-1)
            )
            best = np.maximum.accumulate(
                term_run * MAX_MATCH_INDEX + np.clip(match, -1, MAX_MATCH_INDEX - 2) + 1
            )
            matched = best[commits.at[cases]] % MAX_MATCH_INDEX - 1 >= commits.index[cases]
            held[cases, voter] = np.minimum(held[cases, voter] + matched, YES)
        return held

    # Building the tree

    def _new_ends(self, changed: Bool) -> tuple[Int64, Int64]:
        """`ends`, without the events that only repeat the process's previous statement."""
        raft = self.raft
        index, term = self.ends
        known = changed | (index >= 0)

        def stated_before(values: Int64) -> Int64:
            # A change voids the previous statement, and -2 equals no index or term.
            return raft.before(raft.carry_forward(np.where(changed, -2, values), known))

        same_index = index == stated_before(index)
        same_term = (term == stated_before(term)) | (term < 0)
        again = same_index & same_term & ~changed & ~raft.restart & ~self.stale
        return np.where(again, -1, index), np.where(again, -1, term)

    def _read_changes(self) -> tuple[Int64, Int64, Int64, Int64]:
        """Reads the log changes in the form that ``log_tree`` in ``kernels/raft.py`` takes.

        Returns their positions, the changes, the entries written, and the configuration code of
        each entry.
        """
        raft = self.raft
        start = _capped(raft.numbers("raft.log_from"))
        known = _capped(raft.numbers("raft.log_known_from"))
        snapshot = _capped(raft.numbers("raft.snapshot_index"))
        terms = raft.trace.lists("raft.entry_terms")
        digests = raft.trace.lists("raft.entry_digests")
        lists = [terms, digests, raft.trace.lists("raft.entry_configurations")]
        if terms is None and digests is None:
            start[:] = -1
        start[start < 1] = -1
        known[known < 2] = -1
        snapshot[snapshot < 1] = -1
        last, last_term = self._new_ends((start >= 0) | (known >= 0) | (snapshot >= 0))

        # A first start that says nothing about the log begins with an empty one.
        is_first_start = raft.named("raft.init") & ~raft.restart
        if raft.trace.run.is_described and raft.sections.any(start == 1):
            firsts = np.flatnonzero(raft.first & isin(raft.process, raft.members))
            first_write = raft.next_event(start >= 1, firsts)
            is_first_start[firsts] |= (first_write < 0) | (start[first_write] == 1)
        is_empty = is_first_start & (start < 0) & (known < 0) & (last < 0)
        start[is_empty & self._records] = 1

        # If the log was stale before a write, it is known only from the first entry written.
        at = np.flatnonzero((start >= 0) | (known >= 0) | (last >= 0) | (snapshot >= 0))
        after_stale = at[(start[at] > 1) & ~raft.first[at] & self.stale[at - 1]]
        known[after_stale] = np.maximum(known[after_stale], start[after_stale])

        # The entries of all changes go into one table, with a row for each of the three lists.
        rows = raft.rows[at]
        lengths = [_lengths(column, rows) for column in lists]
        writes_entries = (start[at] >= 0) & (start[at] < MAX_INDEX)
        counts = np.where(writes_entries, np.maximum(lengths[0], lengths[1]), 0)
        begin = np.cumsum(counts) - counts
        entries = np.full((3, int(counts.sum())), -1)
        for column, length, out in zip(lists, lengths, entries, strict=True):
            _copy_lists(column, rows, np.minimum(length, counts), begin, out)

        if raft.trace.run.is_described:  # A leader's new entry is of its own term.
            proposals = np.flatnonzero(
                (raft.named("raft.propose") & raft.leads)[at] & (counts == 1)
            )
            without_term = proposals[entries[0, begin[proposals]] < 0]
            entries[0, begin[without_term]] = raft.term[at[without_term]]

        snapshot_term = np.maximum(raft.numbers("raft.snapshot_term"), -1)
        if raft.trace.run.is_described:  # An installed snapshot may have replaced the whole log.
            installs = (snapshot >= 0) & ~raft.named("raft.take_snapshot")
            snapshot_term[installs & (snapshot_term < 0)] = ANY
        keeps_later = raft.named("raft.store")[at]
        if keeps_later.any():
            is_covered = start[at] <= raft.running_max(snapshot)[at]
            first_entry = np.where(counts > 0, begin, -1)
            term = np.append(entries[0], -1)[first_entry]
            command = np.append(entries[1], -1)[first_entry]
            slot = combine_codes(raft.sections.of(at), start[at])
            is_again = _may_repeat(slot, term, is_covered)
            is_again &= _may_repeat(combine_codes(slot, term), command, is_covered)
            keeps_later = np.where(keeps_later & is_again, IN_SNAPSHOT, keeps_later)
        changes = [
            start[at],
            known[at],
            begin,
            counts,
            snapshot[at],
            snapshot_term[at],
            last[at],
            last_term[at],
            keeps_later,
        ]
        terms_and_digests = entries[:2].T.copy()
        configurations = entries[2]
        return at, np.stack(changes, axis=1), terms_and_digests, configurations

    def _summarize_changes(self, at: Int64, states: Int64) -> Changes:
        """See `Changes`."""
        listed = self.spans[:, ENTRIES]
        replaced = states[:, REPLACED].copy()
        agrees = states[:, AGREES].copy()
        cuts = np.flatnonzero((replaced > 0) & (listed == 0) & (self.spans[:, SNAPSHOT] < 0))
        if not len(cuts):
            return Changes(at, listed, replaced, agrees, at)

        until = at.copy()
        until[cuts] = find_step_ends(self.raft, at, (listed > 0) & (agrees > 0))[cuts]
        old = self.log[at[cuts] - 1].astype(np.int64)
        new = self.log[until[cuts]].astype(np.int64)
        lost_from = np.empty(len(cuts), np.int64)
        self.loops.lowest_replaced(self.nodes, old, new, replaced[cuts], lost_from)
        replaced[cuts] = lost_from
        return Changes(at, listed, replaced, agrees, until)

    def _build_tree(self, at: Int64, changes: Int64, entries: Int64) -> tuple[Int64, Int64]:
        """Builds the nodes, and the state after each change.

        If two entries share an index and a term, a log that is only known to end there could be
        either. It is then matched with neither, and the tree is built again.
        """
        capacity = 1 + len(entries) + 3 * len(changes)
        nodes = np.empty((capacity, 7), np.int64)
        states = np.empty((len(changes), 5), np.int64)
        starts = np.append(np.flatnonzero(np.diff(self.raft.process[at], prepend=-1)), len(at))
        groups = _divide_by_group(np.searchsorted(at, self.raft.sections.bounds), starts, changes)
        while True:
            table = np.full(groups[-1, 1], -1)
            count = self.loops.log_tree(
                groups, starts, changes, entries, nodes, table, np.full_like(table, -1), states
            )
            taken = np.flatnonzero(states[:, TAKEN_FOR] >= 0)
            if not len(taken):
                return nodes[:count].copy(), states
            group = self.raft.sections.of(at[nodes[:count, CHANGE]])
            alike = factorize(combine_codes(group, nodes[:count, DEPTH], nodes[:count, TERM]))[1]
            several = taken[np.bincount(alike)[alike[states[taken, TAKEN_FOR]]] > 1]
            if not len(several):
                return nodes[:count].copy(), states
            changes[several, SNAPSHOT_TERM] = ANY
            changes[several, LAST_TERM] = ANY


def _may_repeat(slot: Int64, value: Int64, is_covered: Bool) -> Bool:
    """Which of the writes that their server's snapshot covers may be of the snapshot's own entry.

    slot, value: each write's index and its term, or else its entry and its command.

    A write is of another entry if the logs have only had other values in its slot.
    """
    is_original = ~is_covered & (value >= 0)
    pair = combine_codes(slot, value)
    is_another = (value >= 0) & isin(slot, slot[is_original]) & ~isin(pair, pair[is_original])
    return is_covered & ~is_another


def _divide_by_group(bounds: Int64, starts: Int64, changes: Int64) -> Int64:
    """The `groups` that ``log_tree`` takes. `bounds` says where each group's changes begin."""
    most_nodes = 1 + np.diff(np.append(0, np.cumsum(changes[:, ENTRIES] + 3))[bounds])
    slots = [1 << (2 * nodes).bit_length() for nodes in most_nodes.tolist()]
    return np.stack([np.searchsorted(starts, bounds), np.cumsum([0, *slots])], axis=1)


def _capped(numbers: Int64) -> Int64:
    """Limits indexes or terms to `MAX_INDEX`, in place."""
    numbers[numbers > MAX_INDEX] = min(MAX_INDEX, np.iinfo(numbers.dtype).max)
    return numbers


def _lengths(lists: ListColumn | None, rows: Int64) -> Int64:
    if lists is None:
        return np.zeros(len(rows), np.int64)
    return np.where(lists.filled[rows], lists.bounds[rows + 1] - lists.bounds[rows], 0)


def _copy_lists(
    lists: ListColumn | None, rows: Int64, counts: Int64, begin: Int64, out: Int64
) -> None:
    """Copies the items of each row's list into `out`, starting at that row's `begin`."""
    if lists is None or not isinstance(lists.items, Column):
        return
    within = np.arange(int(counts.sum())) - np.repeat(np.cumsum(counts) - counts, counts)
    source = np.repeat(lists.bounds[rows], counts) + within
    values = np.where(lists.items.filled[source], lists.items.array[source].astype(np.int64), -1)
    out[np.repeat(begin, counts) + within] = np.maximum(values, -1)
