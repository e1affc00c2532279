"""Hands on the end of each server's log, and the entries that were applied last.

All logs are cut off at the same index if possible, so that the checks rebuild them as one tree. A
server that has fallen far behind keeps its own last entries, and holds back nothing else. Going on
from there touches old entries.
"""

from functools import cached_property

import numpy as np

from tracekit.analysis.parts.splitter import first_of_each, last_of_each
from tracekit.analysis.parts.splitters.raft import forgotten
from tracekit.analysis.parts.splitters.raft.elections import leaders_known_from
from tracekit.analysis.parts.splitters.raft.forgotten import (
    COMPLETENESS,
    DECISIONS,
    MACHINES,
    OWN_LOG,
    SNAPSHOTS,
)
from tracekit.analysis.parts.splitters.raft.handover import Handover
from tracekit.base.arrays import Bool, Int64, concat, isin, unique
from tracekit.checks.raft.state import CARRY_ENTRIES
from tracekit.kernels.replication.raft import LOG_FROM, ROOT, SNAPSHOT
from tracekit.trace.schema import Kind

# How many committed entries are kept: at least this many, and one for every so many events of the
# horizon.
MIN_ENTRIES = 100
EVENTS_PER_ENTRY = 10
MAX_UNCOMMITTED = 1000
"""Entries this far from the end of the longest log are treated as old, whether they are committed
or not."""
MAX_SINCE_CONFIGURATION = 4
"""The logs are kept from their last configuration on, unless that adds more than this many times
the usual entries."""
RECOMMITTED = 16
"""For this many committed entries it stays known who has heard of them, since a deposed leader may
commit them late."""
LOG_FIELDS = ("log_from", "log_known_from", "snapshot_index", "last_index", "last_term")
DEPEND_ON_LAG = ("raft.commit-stability", COMPLETENESS, MACHINES, SNAPSHOTS)
TRUST_OWN_LOG = (*OWN_LOG, *DECISIONS, COMPLETENESS)


def hand_on_logs(handover: Handover) -> None:
    """Chooses the events for the rules about entries."""
    logs = LogEnds(handover)
    logs.keep_tails()
    logs.keep_commits()
    logs.keep_applied()
    logs.doubt_old_entries()
    logs.doubt_old_commits()
    logs.doubt_old_applied()
    logs.doubt_after_conflicts()
    logs.doubt_refuted()


class LogEnds:
    """The logs of one window.

    Attributes
    ----------
    entries: how many entries are kept before `top`.
    end: by position, the length of the log; -1 if unknown.
    moves: the events that change a log or record a snapshot.
    top, old_top: how far the run has come, now and before the new events. The events that show it
        are always kept.
    forgotten: the index up to which earlier windows may have dropped entries.
    """

    def __init__(self, handover: Handover) -> None:
        self.handover = handover
        self.raft = handover.raft
        self.logs = handover.raft.logs
        self.entries = max(MIN_ENTRIES, handover.window.horizon // EVENTS_PER_ENTRY)
        self.end = self.logs.index_of(self.logs.log)
        self.moves = self.logs.changed & (
            handover.changes(self.logs.log) | handover.changes(self.logs.floor)
        )
        self.moves[self.raft.snapshots.at] = True
        progress = np.maximum(self.raft.commit, self.end - MAX_UNCOMMITTED)
        old = ~handover.new
        self.top = int(progress.max(initial=0))
        self.old_top = int(progress[old].max(initial=0))
        self.forgotten = self.old_top - self.entries

    # What to keep

    def keep_tails(self) -> None:
        """Keeps every change of each log from some entry on, and the state that goes with them."""
        handover = self.handover
        raft = self.raft
        logs = self.logs
        base = self._bases()
        starts = np.full(len(raft.names), len(self.end))
        beyond = np.flatnonzero(self.end > base[raft.process].astype(self.end.dtype))[::-1]
        starts[raft.process[beyond]] = beyond
        starts[base < 0] = 0
        island = self._keep_lag(base, starts)
        tail = np.arange(len(self.end)) >= starts[raft.process]
        commits = tail & handover.changes(raft.commit)
        voters = handover.changes(raft.voters.used)
        reach = np.minimum(raft.commit, self.end + 1)
        handover.keep(
            tail & self.moves, first_of_each(commits, raft.process, logs.log, reach, logs.reached)
        )
        handover.keep(
            *(each(tail & voters, raft.process, logs.log) for each in (first_of_each, last_of_each))
        )
        for field in ("voters", *LOG_FIELDS):
            handover.keep(handover.latest(raft.present(f"raft.{field}")))

        handover.keep(
            handover.latest(np.minimum(*logs.recording.ends) >= 0), handover.latest(voters)
        )
        outside = ~tail
        outside[island] = False
        handover.blank |= {f"raft.{field}": outside for field in LOG_FIELDS}

        # A request for votes tells how the log ends, and the first start that it is empty.
        handover.blank["raft.message_index"] = (
            outside & raft.named("raft.request_vote", "raft.pre_vote") & raft.kind(Kind.SEND)
        )
        handover.blank["name"] = outside & raft.named("raft.init") & raft.first
        lost = handover.latest(voters)
        lost = lost[(raft.voters.used[lost] < 0) & outside[lost]]

        # Later windows would trust the voters that were recorded before.
        if not handover.window.final and len(lost):
            why = (
                f"the voters of {raft.name(lost[0])} have not been recorded since "
                f"{raft.event(lost[0])}"
            )
            handover.give_up(["raft.*-quorum", "raft.configuration-*"], why)

    def _bases(self) -> Int64:
        """Shape (names,): the last forgotten entry of each log; -1 to keep the whole log."""
        handover = self.handover
        raft = self.raft
        end = np.full(len(raft.names), -1)
        end[raft.process[handover.last]] = self.end[handover.last]
        own = np.clip(handover.highest(raft.commit), end - self.entries, end) - RECOMMITTED
        shared = self.top - self.entries
        shared = int(own[end > shared].min(initial=shared))
        shared = self._between_changes(self._before_configuration(shared))
        bases: Int64 = np.minimum(own, shared)
        return np.where((bases > 0) | ((end < 0) & (shared > 0)), np.maximum(bases, 0), -1)

    def _before_configuration(self, base: int) -> int:
        """Lowers a base to below the configuration that is in force there.

        Only an unbroken log shows which that is.
        """
        logs = self.logs
        limit = MAX_SINCE_CONFIGURATION * self.entries
        if base <= 0:
            return base
        entries = logs.entries(self.handover.last, base)
        latest = self.raft.voters.latest[entries[entries > ROOT]]
        index = logs.index_of(latest[latest >= ROOT])
        return int(index[index > base - limit].min(initial=base + 1)) - 1

    def _between_changes(self, base: int) -> int:
        """Lowers a base a little, so that no event writes both that entry and the next."""
        start = self.logs.spans[:, LOG_FROM]
        end = self.end[self.logs.changes.at]
        low = base - self.entries
        spans = (start >= 1) & (start <= base) & (end > np.maximum(start, low))
        covered = np.zeros(self.entries + 2, np.int64)
        np.add.at(covered, np.maximum(start[spans], low) - low, 1)
        np.add.at(covered, np.minimum(end[spans].astype(np.int64), base + 1) - low, -1)
        free = np.flatnonzero(np.cumsum(covered)[:-1] == 0)
        return low + int(free[-1]) if len(free) else base

    def _keep_lag(self, base: Int64, starts: Int64) -> Int64:
        """Keeps the sign that logs are recorded late.

        Returns its events, or moves the start of a tail back to them.
        """
        handover = self.handover
        ahead = np.flatnonzero(self.logs.ahead)
        if len(ahead) and handover.new[ahead].all():
            handover.retract(DEPEND_ON_LAG)
        at = ahead[-1:] if not (ahead >= starts[self.raft.process[ahead]]).any() else ahead[:0]
        change = handover.latest(self.logs.changed & handover.changes(self.logs.log), at)
        near = change[self.end[change] >= base[self.raft.process[change]] - self.entries]
        starts[self.raft.process[near]] = near
        handover.keep(ahead[-1:], at, change)
        return change

    def keep_commits(self) -> None:
        """Keeps what is committed, and who has heard of entries that a leader may still commit."""
        handover = self.handover
        raft = self.raft
        low = self.top - RECOMMITTED
        commits = handover.changes(raft.commit)
        index = raft.numbers("raft.message_index")
        handover.keep_with_future(
            self.moves & (np.maximum(self.end, raft.before(self.end)) > low),
            handover.latest(self.moves),
            commits & handover.kept & (raft.commit > low),
            handover.peaks(raft.commit),
            handover.peaks(raft.known_commit),
        )
        falls = commits & (raft.commit < raft.before(raft.commit))
        handover.keep(handover.latest(commits), handover.latest(falls), handover.peaks(self.end))
        acks = raft.named(*(f"{name}_response" for name in CARRY_ENTRIES)) & raft.kind(Kind.RECEIVE)
        acks &= (index > low) & (raft.numbers("raft.message_reject") == 0)
        handover.keep(last_of_each(acks, raft.process, raft.peer, index))

    def keep_applied(self) -> None:
        """Keeps each of the last applied entries once, and how far each server has come."""
        handover = self.handover
        raft = self.raft
        applied = self.raft.applied
        recent = applied[applied.index >= int(applied.index.max(initial=0)) - self.entries]
        index = raft.numbers("raft.apply_index")
        handover.keep(
            recent.first("index", "term", "command").at,
            handover.latest(index >= 0),
            handover.peaks(index),
        )
        restarted = handover.highest(np.arange(len(index)), raft.restart)
        handover.keep(
            handover.peaks(np.where(np.arange(len(index)) >= restarted[raft.process], index, -1))
        )

    # What cannot be judged

    def doubt_old_entries(self) -> None:
        """Finds the changes and snapshots that touch forgotten entries."""
        handover = self.handover
        raft = self.raft
        logs = self.logs
        at = logs.changes.at
        start = logs.spans[:, LOG_FROM]
        snapshot = logs.spans[:, SNAPSHOT]
        touched = np.where(start >= 1, start, np.where(snapshot >= 1, snapshot, self.end[at] + 1))
        floor = raft.before(logs.floor)[at]
        rewrites = at[(touched <= self.forgotten) & (touched < floor)]
        handover.doubt_forgotten(forgotten.OWN_ENTRY, rewrites, self._ignore_logs)
        written = logs.all[logs.all.index <= self.forgotten + (self.forgotten > 0)]
        handover.doubt_forgotten(forgotten.ENTRY, written.at, self._ignore_logs)
        handover.doubt_forgotten(
            forgotten.SNAPSHOT, raft.snapshots.at[raft.snapshots.index <= self.forgotten]
        )

        # The entry's writer may be in another window.
        if "raft.entry_terms" in raft.trace and handover.is_partial:
            handover.doubt(forgotten.PREFIX, self._detached, self._ignore_logs)
        if handover.is_partial:
            handover.doubt(
                forgotten.COMMITS_BEFORE_TERM, raft.leaders.at[logs.log[raft.leaders.at] < 0]
            )

    @cached_property
    def _detached(self) -> Int64:
        """The changes after which a log's last entry is known, but not those before it."""
        logs = self.logs
        at = self.logs.changes.at
        is_snapshot = logs.spans[:, SNAPSHOT] >= 1
        writes_entries = logs.spans[:, LOG_FROM] >= 1
        last_index = np.where(is_snapshot, logs.spans[:, SNAPSHOT], self.end[at])
        last_term = np.where(
            is_snapshot, self.raft.numbers("raft.snapshot_term")[at], logs.recording.ends[1][at]
        )

        floor = logs.floor[at]
        floor_rises = floor > np.maximum(self.raft.before(logs.floor)[at], 1)
        jumps = floor_rises & (is_snapshot | ~writes_entries)
        detached: Int64 = at[jumps & (last_term >= 0) & (floor > last_index)]
        return detached

    @property
    def _ignore_logs(self) -> tuple[str, ...]:
        """The rule about state machines, if several servers record what they apply.

        It then compares only that, unless states are observed.
        """
        return (MACHINES,) if self.raft.appliers > 1 and not self.raft.shows_more_by_commits else ()

    def doubt_old_commits(self) -> None:
        """Finds the commits and the leaders that must be compared with forgotten ones."""
        handover = self.handover
        raft = self.raft
        logs = self.logs
        handover.doubt_forgotten(
            forgotten.REPLICAS, logs.commits.at[logs.commits.index <= self.old_top - RECOMMITTED]
        )
        known = logs.committed
        leaders = raft.leaders[~handover.new[raft.leaders.at]]
        if not handover.window.forgot or not len(known):
            return

        old = known[~handover.new[known.at]].by("term")
        new = known[handover.new[known.at]]
        index = logs.index_of(new.entry)
        reached = concat(np.int64(0), np.maximum.accumulate(logs.index_of(old.entry)))
        is_news = index > reached[np.searchsorted(old.term, new.term, side="right")]
        unchecked = new.term < leaders_known_from(handover, leaders)
        for at, term in zip(leaders.at.tolist(), leaders.term.tolist(), strict=True):
            late = np.flatnonzero(is_news & (new.term < term))
            unchecked[late] |= (logs.entries(at, index[late]) == -1) | ~logs.sure[at]

        handover.doubt(forgotten.LATER_LEADERS, new.at[is_news & unchecked])
        # A server's forgotten commits are no later than its first kept one.
        first = old[first_of_each(old.floor > 1, raft.process[old.at])]
        is_early = raft.leaders.term <= first.term.max(initial=-1)
        handover.doubt(forgotten.COMMITS_BEFORE_TERM, raft.leaders.at[is_early])

        # A server commits again what it had committed before its restart, and that has been
        # compared.
        before = handover.highest(raft.commit, ~handover.new)[raft.process[new.at]]
        is_old = (np.maximum(new.since, before + 1) <= np.minimum(index, self.forgotten)) & (
            before < self.forgotten
        )
        handover.doubt(forgotten.COMMITTED_ENTRY, new.at[is_old], self._ignore_logs)
        self._doubt_old_installs()

    def _doubt_old_installs(self) -> None:
        """A third server may have known an old snapshot to be committed, if its sender did not."""
        raft = self.raft
        installs = self.raft.snapshots[~self.raft.snapshots.taken]
        installs = installs[installs.index <= self.old_top - RECOMMITTED]
        if len(installs):
            sent = raft.execution.messages.send_of[raft.rows[installs.at]]
            known = np.maximum(raft.running_max(raft.commit), raft.known_commit)
            known_commit = np.maximum(
                known[installs.at - 1], np.where(sent >= 0, known[raft.positions[sent]], -1)
            )
            self.handover.doubt(forgotten.SNAPSHOT, installs.at[known_commit < installs.index])

    def doubt_old_applied(self) -> None:
        """Finds the entries that are applied after the others at their index were forgotten."""
        handover = self.handover
        applied = self.raft.applied
        top = int(applied.index[~handover.new[applied.at]].max(initial=0))
        handover.doubt_forgotten(
            forgotten.APPLIED_ENTRY, applied.at[applied.index < top - self.entries]
        )

        # A snapshot must meet the entries applied at its index, whichever comes first.
        snapshots = self.raft.snapshots
        handover.doubt_forgotten(
            forgotten.SNAPSHOT, snapshots.at[snapshots.index < top - self.entries]
        )
        handover.doubt_forgotten(forgotten.SNAPSHOT, applied.at[applied.index <= self.forgotten])
        again = (
            len(unique(applied.index)) < len(applied)
            or (applied.index < top - self.entries)[handover.new[applied.at]].any()
        )

        # The rule then compares applied entries only.
        if handover.is_partial and self.raft.appliers == 1 and again:
            handover.retract([MACHINES])
            why = (
                "only one server records what it applies, and it applies some entries more than "
                "once"
            )
            handover.give_up([MACHINES], f"{why}, so the run cannot be split into time windows")

    def doubt_after_conflicts(self) -> None:
        """Logs that agree at their ends agree before, which lets windows forget.

        A conflict ends that.
        """
        handover = self.handover
        logs = self.logs
        written = logs.all.per("index", "term")
        committed = logs.committed_entries.per("index")
        mismatches = written.where(written.differ("command", "previous_term")).facts.index
        conflicts = concat(
            mismatches, committed.where(committed.differ("term", "command")).facts.index
        )
        if len(conflicts) and self.top > self.entries and not handover.window.final:
            why = (
                f"logs conflict at entry {conflicts.min()}, which later parts of the run no longer "
                "have"
            )
            handover.give_up([COMPLETENESS], why)
        if len(mismatches):  # Earlier windows took an index and a term for the name of one log.
            old = self._detached[~handover.new[self._detached]]
            beyond_conflict = old[self.end[old] >= mismatches.min()]
            for at in beyond_conflict[:1]:
                why = (
                    f"logs conflict at entry {mismatches.min()}, so the log after "
                    f"{self.raft.event(at)} is not known"
                )
                handover.give_up(TRUST_OWN_LOG, why)

    def doubt_refuted(self) -> None:
        """Finds what earlier windows took as certain, but rests on an incomplete recording.

        A new event shows that the recording is incomplete.
        """
        handover = self.handover
        raft = self.raft
        logs = self.logs
        old = np.flatnonzero(~handover.new)
        positions = np.arange(len(self.end))

        # A commit index may have fallen because of a restart that was not recorded.
        commit = raft.commit[old]
        has_fallen = (commit >= 0) & (commit < raft.before(raft.commit)[old])
        falls = old[has_fallen & ~raft.restart[old]]
        falls = falls[raft.may_have_restarted(falls)]
        if len(falls):
            handover.retract(["raft.commit-index-monotonic"], isin(positions, falls))

        # Only the events since a process's last earlier change of its log can be refuted now.
        last_change = handover.highest(positions, logs.changed & ~handover.new)
        since = last_change[raft.process[old]]
        refuted = old[(old >= since) & (since >= 0) & logs.is_refuted(old)]
        if not len(refuted):
            return

        events: Bool = isin(positions, refuted)
        handover.retract(TRUST_OWN_LOG, events)
        handover.retract(["raft.commit-quorum"], ~handover.new)
        why = f"a later event shows that the log after {raft.event(refuted[0])} was not as recorded"
        # Forgotten votes and commits may have been judged by that log too.
        handover.give_up(TRUST_OWN_LOG, why)
