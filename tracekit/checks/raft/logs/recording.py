"""What a recording shows of each log, and where changes may be missing from it."""

from functools import cached_property

import numpy as np

from tracekit.base.arrays import Bool, Int64
from tracekit.base.packed import Packed, expanded, in_runs
from tracekit.checks.raft.state import CARRY_ENTRIES, FOLLOWER, ServerStates
from tracekit.trace.schema import Kind

MAX_INDEX = 1 << 60
"""Larger indexes are a recorder's mistake. They are clamped to this one, which makes the whole log
unknown."""


class Recording:
    """What is known about the logs before they are rebuilt."""

    def __init__(self, raft: ServerStates) -> None:
        self.raft = raft

    @property
    def ends(self) -> tuple[Int64, Int64]:
        """The last entry's index and term, where an event records them or requests votes, or -1."""
        return expanded(self._ends[0]), expanded(self._ends[1])

    @property
    def states_end(self) -> Bool:
        """Which events say themselves how the log ends."""
        return np.minimum(*self.ends) >= 0

    @cached_property
    def prints_log(self) -> Bool:
        """Which events are lines that list their server's whole log, whatever it held before."""
        raft = self.raft
        if not raft.logging.is_free_form:
            return np.zeros(len(raft.rows), np.bool_)
        has_list = raft.present("raft.entry_terms") | raft.present("raft.entry_digests")
        lists_all = has_list & (raft.numbers("raft.log_from") == 1)
        prints_log: Bool = lists_all & ~raft.named("raft.store", "raft.propose")
        return prints_log

    @cached_property
    def _ends(self) -> tuple[Int64 | Packed, Int64 | Packed]:
        raft = self.raft
        asks = raft.named("raft.request_vote", "raft.pre_vote") & raft.kind(Kind.SEND)
        index, term = (cap(raft.numbers(f"raft.last_{what}")) for what in ("index", "term"))
        says, stated_term = (raft.numbers(f"raft.message_{what}") for what in ("index", "log_term"))
        asks &= (index < 0) & (says >= 0)
        if raft.logging.prints_apart:  # A thread may print a request after the log has changed.
            asks[:] = False
        return in_runs(np.where(asks, says, index)), in_runs(np.where(asks, stated_term, term))

    @cached_property
    def receipts_unrecorded_from(self) -> Int64:
        """Shape (names,): the position from which a process may have unrecorded entry receipts."""
        raft = self.raft
        never = len(raft.rows) + 1
        if raft.logging.omits_arrivals:  # Entries have lines of their own.
            return np.full(len(raft.names), never)
        entries, snapshots = (
            raft.assumed_whole.receipts_unrecorded_from(name, f"{name}_response")
            for name in CARRY_ENTRIES
        )

        if raft.sample and raft.assumed_whole.may_end_early.any():  # Other parts may send one.
            is_sent = raft.sample.named("raft.install_snapshot").any()
            snapshots[is_sent & ~raft.shows_in_run(_receives_snapshot)] = 0

        # A receipt need not be recorded if what it does to the log is.
        entries[raft.records_in_run(_stores_without_receipt)] = never
        snapshots[raft.records_in_run(_installs_without_receipt)] = never
        # In a run that is declared complete, a snapshot that nobody answers was lost.
        is_answered = "raft.install_snapshot_response" in raft.trace.whole.names
        if raft.gaps.declared_complete and not is_answered:
            return entries
        return np.minimum(entries, snapshots)

    @cached_property
    def unrecorded_installs(self) -> Bool:
        """Receipts of snapshots at processes that never record a snapshot's effect on their log."""
        raft = self.raft
        records = raft.records_in_run(lambda view: view.numbers("raft.snapshot_index") >= 1)
        unrecorded: Bool = _receives_snapshot(raft) & ~records[raft.process]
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
        exposed = (position >= self.receipts_unrecorded_from[raft.process]) & ~campaigns
        exposed |= self.unrecorded_installs
        whole = self.states_end | (raft.numbers("raft.log_from") == 1)
        last, known = (
            np.maximum.accumulate(np.where(which, position, -1)) for which in (exposed, whole)
        )
        stale: Bool = (last > known) & (last >= raft.begin)
        return stale

    @property
    def after_unrecorded_install(self) -> Bool:
        """By position, whether an `unrecorded_installs` is the latest that is known of the log."""
        raft = self.raft
        restated = ~self.stale | (raft.numbers("raft.log_from") >= 1)
        switches = self.unrecorded_installs | restated
        return raft.carry_forward((~restated).astype(np.int64), switches) > 0

    @cached_property
    def records(self) -> Bool:
        """By position, whether the process records log changes.

        Only then does a lack of them mean anything.
        """
        raft = self.raft
        records = raft.records_in_run(lambda view: view.numbers("raft.log_from") >= 1)
        if raft.logging.logs_alike and records.any():
            records = raft.assumed_whole.intact
        return records[raft.process]


def _receives_snapshot(raft: ServerStates) -> Bool:
    return raft.named("raft.install_snapshot") & raft.kind(Kind.RECEIVE)


def _stores_without_receipt(raft: ServerStates) -> Bool:
    """The events at which a follower adds to its log, and which are not receipts."""
    stores: Bool = (raft.numbers("raft.log_from") > 1) & raft.kind(Kind.INTERNAL)
    stores &= (raft.role == FOLLOWER) & ~raft.restart & raft.present("raft.entry_terms")
    return stores & ~raft.named("raft.init", "raft.propose", "raft.change_configuration")


def _installs_without_receipt(raft: ServerStates) -> Bool:
    """The events at which a server installs a snapshot, and which are not receipts."""
    installs: Bool = (raft.numbers("raft.snapshot_index") >= 1) & raft.kind(Kind.INTERNAL)
    return installs & ~raft.restart & ~raft.named("raft.init", "raft.take_snapshot")


def cap(numbers: Int64) -> Int64:
    """Limits indexes or terms to `MAX_INDEX`, in place."""
    numbers[numbers > MAX_INDEX] = min(MAX_INDEX, np.iinfo(numbers.dtype).max)
    return numbers
