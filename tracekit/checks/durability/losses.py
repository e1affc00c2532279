"""Finds the acknowledged writes that no final read accounts for. O(n log n).

A write is *missing* if nothing explains why the final reads of its key lack it. It is *due* if it
was acknowledged before all of them started. Only a write that is both was lost.
"""

import numpy as np

from tracekit.base.arrays import Bool, Int64, combine_codes, concat, factorize, isin
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement
from tracekit.checks.consistency.convergence.final_reads import SETTLE
from tracekit.checks.consistency.history import History, Operation, transactional
from tracekit.checks.consistency.ladder import LINEARIZABLE, implied
from tracekit.checks.durability.accesses import Accesses, Objects, Sort, collect_objects
from tracekit.execution import Execution
from tracekit.history.operations import BEGINNING, NEVER, Operations, Outcome

WEAK_LEVELS = frozenset(
    f"isolation.{name}" for name in ("read-uncommitted", "read-committed", "read-atomic", "causal")
)
"""At these levels, a transaction may overwrite the update of a concurrent one."""
ORDERED_WRITES = frozenset({"consistency.causal", "consistency.pram", "session.monotonic-writes"})
"""Under these models, every replica applies a client's writes in the order of their calls."""
WEAK_MODELS = frozenset({"consistency.eventual", *implied(LINEARIZABLE)})
"""These ignore real time, so a write may lose to another client's earlier one."""


@immutable
class Losses:
    """What became of the acknowledged writes to the objects of one sort.

    Attributes
    ----------
    lost: how many were certainly lost.
    suspects: the writes among which those are. There are more if values repeat or dequeues went
        unanswered.
    is_exact: whether no other due write can have been lost.
    unread: how many went to a key without a final read.
    undue: how many more are missing, but not known to be due.
    obscured: how many went to a register whose final value has no recorded write.
    stale_reads: under a weak model, a final read for each suspect that lacks it.
    """

    objects: Objects
    acknowledged: int
    lost: int
    suspects: Accesses
    is_exact: bool
    unread: int
    undue: int
    obscured: int = 0
    stale_reads: Accesses | None = None


def find_weak_models(execution: Execution) -> set[str]:
    """Returns the models that the run's claims imply, if all of them ignore real time."""
    run = execution.trace.run
    if run.is_claimed(LINEARIZABLE) or transactional(execution):
        return set()
    claimed = set(filter(run.is_claimed, WEAK_MODELS))
    return claimed.union(*map(implied, claimed))


def find_losses(execution: Execution) -> tuple[list[Losses], list[Statement]]:
    """Returns the losses of each sort of object, and why some operations are left out.

    Use `execution.derive`.
    """
    collected, reasons = collect_objects(execution)
    run = execution.trace.run
    levels = {claim for claim in run.claims or () if claim.startswith("isolation.")}
    allows_lost_updates = bool(levels) and levels <= WEAK_LEVELS and transactional(execution)
    weak_models = find_weak_models(execution)
    losses = []
    for objects in collected:
        audit = Audit(objects, execution.operations)
        if objects.sort is Sort.REGISTER and weak_models:
            keeps_order = bool(weak_models & ORDERED_WRITES)
            losses.append(audit.judge_replicas(keeps_order, run.bounds.get(SETTLE)))
        elif objects.sort is Sort.REGISTER:
            losses.append(audit.judge_registers())
        else:
            losses.append(audit.judge_elements(allows_lost_updates))
    return losses, reasons


def find_earlier(
    history: History, first: Int64 | Operation, second: Int64 | Operation, skew: int | None
) -> Bool:
    """Which of the first operations certainly finished before the second ones started.

    A client's own calls are in order even within one tick, and however far the clocks differ.
    """
    operations = history.operations
    seq = history.execution.trace.seq
    end = operations.end[first]
    start = operations.start[second]
    is_in_turn = seq[operations.completion[first]] < seq[operations.row[second]]
    by_own_clock = (end < start) | ((end == start) & is_in_turn)
    by_any_clock = skew is not None and np.minimum(end, NEVER - skew) + skew < start
    is_own = operations.process[first] == operations.process[second]
    return np.where(is_own, by_own_clock, by_any_clock)


def _number_jointly(first: Int64, second: Int64) -> tuple[Int64, Int64]:
    """Replaces the numbers of two arrays by their ranks among all of them."""
    ranks = factorize(concat(first, second))[1]
    return ranks[: len(first)], ranks[len(first) :]


def pair_jointly(first: Accesses, second: Accesses) -> tuple[Int64, Int64]:
    """Gives each pair of a key and a value a small number, which is the same in both tables."""
    pairs = combine_codes(concat(first.key, second.key), concat(first.value, second.value))
    return _number_jointly(pairs[: len(first)], pairs[len(first) :])


def _find_largest(groups: Int64, values: Int64, wanted: Int64, default: int) -> Int64:
    """Returns the largest value of each wanted group, but at least the default."""
    groups, wanted = _number_jointly(groups, wanted)
    largest = np.full(len(groups) + len(wanted), default, np.int64)
    np.maximum.at(largest, groups, values)
    return largest[wanted]


def _count_equal(values: Int64, wanted: Int64) -> Int64:
    """Returns how often each wanted number occurs among the values."""
    values, wanted = _number_jointly(values, wanted)
    return np.bincount(values, minlength=len(values) + len(wanted))[wanted]


class Audit:
    """Compares the acknowledged writes with the final reads.

    The masks have one entry for each such write.
    """

    def __init__(self, objects: Objects, operations: Operations) -> None:
        self.objects = objects
        self.writes = objects.writes[operations.outcome[objects.writes.at] == Outcome.OK]
        skew = operations.real_time.skew_ns
        margin = skew or 0
        self.client = operations.process.astype(np.int64)
        self.operations = operations
        self.start = operations.start
        self.latest_end = np.minimum(operations.end, NEVER - margin) + margin

        reads = objects.final_reads
        first_start = -_find_largest(reads.key, -self.start[reads.at], self.writes.key, -NEVER)
        self.first_read_start = first_start
        self.is_read = isin(self.writes.key, reads.key)
        self.is_due = (
            self.is_read & (self.latest_end[self.writes.at] < first_start) & (skew is not None)
        )

    def judge_registers(self) -> Losses:
        """A write is missing if every write of a final value had finished before it started."""
        writes = self.writes
        sources = self.objects.writes
        reads = self.objects.final_reads
        source_pair, read_pair = pair_jointly(sources, reads)
        is_unwritten = ~isin(read_pair, source_pair) & ~isin(reads.value, self.objects.initial)
        survivors = sources[isin(source_pair, read_pair)]
        last_end = _find_largest(
            survivors.key, self.latest_end[survivors.at], writes.key, BEGINNING - 1
        )

        is_newer = self.is_read & ((self.start[writes.at] > last_end) | self._follow_own(survivors))
        is_obscured = is_newer & isin(writes.key, reads.key[is_unwritten])
        is_missing = is_newer & ~is_obscured
        lost = writes[is_missing & self.is_due]
        return Losses(
            self.objects,
            acknowledged=len(writes),
            lost=len(lost),
            suspects=lost,
            is_exact=len(lost) == len(writes),
            unread=int((~self.is_read).sum()),
            undue=int(is_missing.sum()) - len(lost),
            obscured=int(is_obscured.sum()),
        )

    def _follow_own(self, survivors: Accesses) -> Bool:
        """Which writes follow their key's only survivor in its client, if only within one tick."""
        operations = self.operations
        at = self.writes.at
        survivor = _find_largest(survivors.key, survivors.at, self.writes.key, -1)
        follows: Bool = _count_equal(survivors.key, self.writes.key) == 1
        follows &= self.client[survivor] == self.client[at]
        follows &= operations.end[survivor] <= self.start[at]
        follows &= operations.completion[survivor] < operations.invoke[at]
        return follows

    def judge_replicas(self, keeps_order: bool, settle_ns: int | None) -> Losses:
        """Judges registers without comparing the times of different clients' writes.

        A write was lost if every final read lacks it, or if one does after the settling time.
        """
        writes = self.writes
        reads = self.objects.final_reads
        stale_read, is_in_none = self._find_stale_reads(keeps_order)
        is_missing = stale_read >= 0
        is_lost = is_in_none & self.is_due
        if settle_ns is not None:
            has_settled = self.latest_end[writes.at] < self.first_read_start - settle_ns
            is_lost = is_missing & self.is_due & has_settled
        lost = writes[is_lost]
        return Losses(
            self.objects,
            acknowledged=len(writes),
            lost=len(lost),
            suspects=lost,
            is_exact=len(lost) == len(writes),
            unread=int((~self.is_read).sum()),
            undue=int(is_missing.sum()) - len(lost),
            stale_reads=reads[stale_read[is_lost]],
        )

    def _find_stale_reads(self, keeps_order: bool) -> tuple[Int64, Bool]:
        """Returns a final read that lacks each write, or -1, and whether all final reads lack it.

        A read lacks a write if it returns the initial value. If the model keeps the order of a
        client's writes, so does one that returns an earlier value of the same client.
        """
        writes = self.writes
        sources = self.objects.writes
        reads = self.objects.final_reads
        source_pair, read_pair = pair_jointly(sources, reads)
        source_count = _count_equal(source_pair, read_pair)

        blank = np.flatnonzero((source_count == 0) & isin(reads.value, self.objects.initial))
        stale_read = _find_largest(reads.key[blank], blank, writes.key, -1)
        blank_count = _count_equal(reads.key[blank], writes.key)
        read_count = _count_equal(reads.key, writes.key)
        if not keeps_order:
            return stale_read, self.is_read & (blank_count == read_count)

        # A value that was written twice does not tell whose write the read saw.
        traced = np.flatnonzero(source_count == 1)
        source = _find_largest(source_pair, sources.at, read_pair[traced], -1)
        newest_first = np.argsort(self.latest_end[source], kind="stable")[::-1]
        traced = traced[newest_first]
        source = source[newest_first]
        read_group, write_group = pair_jointly(
            Accesses(source, reads.key[traced], self.client[source]),
            Accesses(writes.at, writes.key, self.client[writes.at]),
        )

        # Compare each write with the oldest and the newest of its client's values that were read.
        oldest = _find_largest(read_group, np.arange(len(traced)), write_group, -1)
        oldest_end = concat(self.latest_end[source], NEVER)[oldest]
        newest_end = _find_largest(read_group, self.latest_end[source], write_group, BEGINNING - 1)
        start = self.start[writes.at]
        stale_read = np.where(oldest_end < start, concat(traced, -1)[oldest], stale_read)
        has_other_values = blank_count + _count_equal(read_group, write_group) < read_count
        return stale_read, self.is_read & ~has_other_values & (newest_end < start)

    def judge_elements(self, allows_lost_updates: bool) -> Losses:
        """Elements are missing if they were put into a list or queue more often than seen."""
        is_judged = self.is_read
        if allows_lost_updates:
            is_judged = is_judged & ~self._may_be_overwritten()
        lost, suspects = self.count_missing(is_judged & self.is_due)
        missing, _ = self.count_missing(is_judged)

        # With repeated values, a write of unknown outcome may have taken the place of a lost one.
        pair, _ = pair_jointly(self.objects.writes, self.objects.seen)
        are_distinct = len(np.unique(pair)) == len(pair)
        return Losses(
            self.objects,
            acknowledged=len(self.writes),
            lost=lost,
            suspects=suspects,
            is_exact=are_distinct and lost == self._count_unseen(self.is_due),
            unread=self._count_unseen(~self.is_read),
            undue=missing - lost,
        )

    def _count_unseen(self, chosen: Bool) -> int:
        return len(self.find_unseen(self.writes[chosen]))

    def find_unseen(self, writes: Accesses) -> Accesses:
        """Returns a write for each unseen element. Of those with equal values, it is the first."""
        seen = self.objects.seen
        pair, seen_pair = pair_jointly(writes, seen)
        if self.objects.sort is Sort.QUEUE:
            times_seen = _count_equal(seen_pair, pair)
        else:
            within_read = combine_codes(seen.at, seen_pair)
            times_seen = _find_largest(seen_pair, _count_equal(within_read, within_read), pair, 0)
        shortfall = np.maximum(_count_equal(pair, pair) - times_seen, 0)
        _, first = np.unique(pair, return_index=True)
        return writes[np.repeat(first, shortfall[first])]

    def count_missing(self, chosen: Bool) -> tuple[int, Accesses]:
        """Returns how many of the chosen writes are missing, and the writes that include them."""
        writes = self.writes[chosen]
        unseen = self.find_unseen(writes)
        is_short = isin(*pair_jointly(writes, unseen))
        keys, missing = np.unique(unseen.key, return_counts=True)
        if self.objects.unanswered is not None:
            missing = np.maximum(missing - _count_equal(self.objects.unanswered.key, keys), 0)
        return int(missing.sum()), writes[is_short & isin(writes.key, keys[missing > 0])]

    def _may_be_overwritten(self) -> Bool:
        """Which appends overlap a surviving append to their list.

        That one may have written back an older list.
        """
        writes = self.writes
        pair, seen_pair = pair_jointly(self.objects.writes, self.objects.seen)
        survivors = self.objects.writes[isin(pair, seen_pair)]
        keys = concat(survivors.key, writes.key)
        size = len(survivors)

        # Both counts include all survivors of smaller keys, so those cancel out.
        starts = combine_codes(
            keys, factorize(concat(self.start[survivors.at], self.latest_end[writes.at]))[1]
        )
        ends = combine_codes(
            keys, factorize(concat(self.latest_end[survivors.at], self.start[writes.at]))[1]
        )
        started = np.searchsorted(np.sort(starts[:size]), starts[size:], "right")
        finished = np.searchsorted(np.sort(ends[:size]), ends[size:], "left")
        return started > finished
