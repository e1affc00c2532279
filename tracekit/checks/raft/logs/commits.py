"""Finds which log entries each Raft server knew to be committed, and when.

Raft's safety rules are about committed entries, but a server records only a commit index. Which
entries that means depends on its log at the time. With entries written as index/term::

    event at one server   log       commit index   newly committed
    stores two entries    1/1 2/1   0
    commits               1/1 2/1   2              1/1 and 2/1
    overwrites index 2    1/1 2/3   2              2/3, which conflicts with 2/1

The committed prefix can change only when the commit index or the log does, so it is enough to look
at those events. All logs share one tree of entries (`tree`), in which the prefix is a single node:
its last entry. In a correct, fully recorded run, all these nodes lie on one path from the root.

Where the recording is unclear, less is claimed. Entries outside the recorded log are not counted as
committed. A commit is dated to the highest term that the server may have reached, because too low a
term would blame a leader for lacking an entry that was committed after its election.

Two tables have similar names. `Committed` is what any server learns, as above. `Commits` has only
the decisions of leaders, which need a quorum. A *position* (`at`) is the index of an event, a
*group* is one Raft cluster, and -1 means unknown. Read `Logs.committed` first.
"""

from functools import cached_property

import numpy as np

from tracekit.base.arrays import Int64, concat, isin
from tracekit.base.immutable import immutable
from tracekit.checks.raft.logs.trust import TrustedLogs
from tracekit.checks.raft.observed import PastOfSteps
from tracekit.checks.raft.state import CARRY_ENTRIES, MESSAGES, Applied, Leaders
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.past import Past
from tracekit.kernels.replication.raft import DEPTH, DIGEST, HEADS
from tracekit.trace.schema import Kind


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

    A rise that it may have learned of as a follower is left out. A rise to an entry of its own term
    cannot be such a case, because that entry did not exist before the election.

    Attributes
    ----------
    entry: the entry at the new commit index; see `Logs.entries`.
    """

    index: Int64
    term: Int64
    entry: Int64


class Logs(TrustedLogs):
    """The logs of all servers, with their committed parts."""

    @property
    def reached(self) -> Int64:
        """The highest term that the process may have reached, given what it received and stored."""
        return np.maximum(self.raft.highest_seen, self.last_term)

    @cached_property
    def commits(self) -> Commits:
        """The events at which a leader decides that more entries are committed."""
        raft = self.raft
        before = raft.before(raft.commit)

        # A leader's first recorded commit has no earlier index to rise from. It counts if the entry
        # is of its own term, or if anything that it learned as a follower would be recorded.
        firsts = np.flatnonzero((before < 0) & raft.named("raft.commit") & raft.leads)
        if len(firsts):
            is_own = self.term_of(self.entries(firsts, raft.commit[firsts])) == raft.term[firsts]
            before[firsts[is_own | raft.records_learned_commits[firsts]]] = 0

        # An entry of a later term shows that the leader has stepped down, even without a record.
        leads = raft.leads & (self.last_term <= raft.term)
        at = np.flatnonzero(leads & (before >= 0) & (raft.commit > before))
        rises = Commits(at, raft.commit[at], raft.term[at], self.entries(at, raft.commit[at]))
        reaches_own_term = (rises.entry > 0) & (self.term_of(rises.entry) == rises.term)
        return rises[self.still_leads[at] | reaches_own_term]

    @cached_property
    def committed(self) -> Committed:
        """The events at which the committed prefix of a server's log may have changed."""
        raft = self.raft
        log, floor, replaced = self._logs_at_commit()

        # Keep the events at which the committed part of the log changes.
        committed_to = np.minimum(self.commit, self.index_of(log))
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

        # After a snapshot whose installation is not recorded, the commit index may refer to the
        # snapshot and not to the entries that it replaced. The log is unknown until it is restated.
        if self.recording.unrecorded_installs.any():
            log = np.where(self.recording.after_unrecorded_install, -1, log)

        # So may a follower's refer to entries that arrived without a record.
        if self.recording.stale.any() and not raft.keeps_stale_logs:
            shows_entries = self.changed & ~raft.named("raft.take_snapshot")
            may_be_replaced = self.recording.stale & ~self.sure & ~shows_entries & ~raft.leads
            log = np.where(may_be_replaced, -1, log)

        # If changes are recorded late, the commit index refers to the log after the next one.
        if self.lag:
            next_change = concat(self.changes.at, -1)[np.cumsum(self.changed)]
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

    @cached_property
    def past(self) -> Past:
        """Which events precede which, for rules about replicated entries.

        If followers' logs grow although only election messages are recorded, the messages that
        carry entries must have been left out, and the result says so.
        """
        messages = self.raft.kind(Kind.SEND, Kind.RECEIVE)
        length = self.last_index
        elections = self.raft.named(
            *(name for name in MESSAGES if not name.startswith(CARRY_ENTRIES))
        )
        follower_log_grows = (
            (length > np.maximum(self.raft.before(length), 0))
            & ~self.raft.leads
            & ~self.raft.named("raft.init")
        )
        having = self.raft.sections.having
        unrecorded = self.raft.sections.agree(
            having(messages) & ~having(messages & ~elections) & having(follower_log_grows)
        )
        return PastOfSteps(
            self.raft,
            self.raft.members,
            {name: f"{name}_response" for name in CARRY_ENTRIES},
            requests_unrecorded=unrecorded,
        )
