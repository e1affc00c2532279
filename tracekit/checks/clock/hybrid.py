"""``clock.hybrid``: recorded hybrid logical clocks (Kulkarni et al. 2014, "Logical physical
clocks").
"""

from __future__ import annotations

from collections.abc import Mapping

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, factorize, isin
from tracekit.base.statements import Assumed, Statement
from tracekit.checks.clock.convention import CLASS_OF, CLASSES, Convention, is_convention
from tracekit.checks.clock.lamport import LamportClocks
from tracekit.checks.clock.logical import (
    AHEAD,
    BEHIND,
    NOT_AFTER_SEND,
    RESTARTED,
    STOOD_STILL,
    WENT_BACK,
    WRONG_COUNT,
    Account,
    Errors,
    LogicalClocks,
    among,
    errors_of,
    link_to_falls,
)
from tracekit.checks.clock.picture import comparison
from tracekit.checks.clock.timed import Timed, may_have_learned
from tracekit.checks.clock.unpaired import can_count, find_shortfalls
from tracekit.checks.clock.vector import VectorClocks
from tracekit.checks.rules.rule import Finding, rule
from tracekit.execution import Execution
from tracekit.order.hybrid import HybridError, hybrid_errors, largest_causes
from tracekit.trace.schema import Kind

COLUMNS = ("hlc.physical_ns", "hlc.logical")


class HybridClocks(LogicalClocks):
    """Recorded hybrid timestamps (l, c), each with the largest timestamp that it must exceed.

    Attributes
    ----------
    physical, logical: shape (n,): l and c.
    cause: shape (n,): the row with the largest timestamp that must be smaller; -1 if there is none.
    bound: shape (n,): events whose possible sources are all recorded. There is a previous
        timestamp, with no gap or restart since, and a receive has its send.
    reading, readable: shape (n,): the process's own physical clock, and where it is recorded.
    by_reading: shape (n,): events whose l is judged against that clock.
    """

    witnesses = (LamportClocks, VectorClocks)

    def __init__(self, execution: Execution) -> None:
        super().__init__(execution)
        physical, logical = (self.trace.get(name) for name in COLUMNS)
        assert physical is not None and logical is not None, "the analysis asked for the columns"
        self.physical = physical.values
        self.logical = logical.values
        both = physical.present & logical.present
        self.clock = self.physical
        self.zero = both & (self.physical == 0) & (self.logical == 0)
        self.timed = timed = Timed.known(execution, both, self.physical, self.zero)
        self.still = timed.not_advancing(self.physical)
        self.cause = largest_causes(
            execution.happens_before, self.physical, self.logical, timed.present
        )
        send_of = self.messages.send_of
        self.bound = (
            timed.next & ((send_of < 0) | timed.present[send_of]) & ~may_have_learned(execution)
        )
        self.equal = timed.present & (self.cause >= 0)
        self.equal &= (self.physical == self.physical[self.cause]) & (
            self.logical == self.logical[self.cause]
        )
        time = self.trace.get("time_ns")
        none = np.zeros(len(self.trace), np.int64)
        self.reading = none if time is None else time.values
        self.readable = (
            none > 0 if time is None else time.present & timed.present & in_safe_range(time.values)
        )
        self.convention = Convention.of(self._ticks(), self.whole)
        self.by_reading, remarks = follows_readings(
            self.trace.process,
            self.physical,
            self.physical[self.cause],
            self.bound,
            self.reading,
            self.readable,
        )
        self.counts, counted = self._counts()
        self._remarks = (*counted, *remarks)

    @property
    def inferences(self) -> tuple[str, ...]:
        """What was inferred about how l and c are computed."""
        return self._remarks

    def has_same_stamp(self, rows: Int64, others: Int64) -> Bool:
        """Whether each of some rows has the l and the c of its counterpart."""
        is_same: Bool = super().has_same_stamp(rows, others) & (
            self.logical[rows] == self.logical[others]
        )
        return is_same

    def _compare(self, by_reading: Bool | None = None) -> NDArray[np.int8]:
        """Shape (n,): each event's `HybridError` under the paper's algorithm; see the attribute
        `by_reading`.
        """
        judged = np.zeros(len(self.trace), np.bool_) if by_reading is None else by_reading
        return hybrid_errors(
            self.cause, self.physical, self.logical, self.timed.present, self.reading, judged
        )

    def _ticks(self) -> Int64:
        """Shape (3, 2): how many events of each class kept, and how many advanced, the previous
        timestamp.

        An advance counts only if no unknown send and no gap could have caused it. A kept timestamp
        always counts.
        """
        later = self.bound & ~self.equal & (self._compare() != HybridError.NOT_LATER)
        kept = self.equal.copy()
        of = CLASS_OF[self.trace.kind]
        kept[self.copies] = False
        return np.stack(
            [np.bincount(of[which], minlength=len(CLASSES)) for which in (kept, later)], axis=1
        )

    def _counts(self) -> tuple[bool, list[str]]:
        """Whether c is counted as in the paper, and a remark if it is not."""
        errors = self._compare(self.by_reading)
        judged = self.bound & ~self.equal
        follow, broke = (
            int((judged & (errors == e)).sum()) for e in (HybridError.NONE, HybridError.WRONG_COUNT)
        )
        if broke == 0 or is_convention(follow, broke):
            return True, []
        words = (
            f"c is not checked, because {broke:,} of {follow + broke:,} events do not follow the "
            "paper's counting rule"
        )
        return False, [Statement(Assumed.CONVENTION, words, choice="c is not checked")]

    def judge(self) -> Errors:
        """Compares each event with its largest cause. O(n)."""
        error = self._compare(self.by_reading)
        timed = self.timed
        must = self.convention.must[self.trace.kind]
        must[self.copies] = False
        code = np.zeros(len(self.trace), np.int64)
        code[
            (error == HybridError.WRONG_COUNT) & ((self.bound & self.counts) | (self.logical < 0))
        ] = WRONG_COUNT
        code[(error == HybridError.AHEAD) & self.bound] = AHEAD
        code[(error == HybridError.BEHIND_CLOCK) & must] = BEHIND
        late = (error == HybridError.NOT_LATER) & (~self.equal | must)
        own = self.cause == timed.before
        code[late] = np.where(self.equal[late], STOOD_STILL, WENT_BACK)
        code[late & own & timed.restarted] = RESTARTED
        code[late & ~own] = NOT_AFTER_SEND
        bad = np.flatnonzero(code)
        errors = errors_of(bad, code[bad])
        high = isin(code[bad], (WRONG_COUNT, AHEAD)) & (self.logical[bad] >= 0)
        # An unrecorded event may have raised c or brought l. A receive that does not tick would
        # leave no trace.
        unseen = ~self.convention.must[Kind.RECEIVE] & ~self.declared_whole(bad)
        errors.doubtful[high & (unseen | (self.missing_between(timed.before[bad], bad) > 0))] = True
        return self._link_causes(link_to_falls(errors, timed.before[bad], self.cause[bad]))

    def _link_causes(self, errors: Errors) -> Errors:
        """Links each error that only appears next to an opposite one (too small against too large)
        to that one.
        """
        rows = errors.at
        cause = errors.cause.copy()
        low = ~isin(errors.code, (WRONG_COUNT, AHEAD)) | (
            (errors.code == WRONG_COUNT) & (self.logical[rows] < 0)
        )
        for reference, concerned in (
            (self.messages.send_of[rows], ~low),
            (self.timed.before[rows], ~low),
            (self.cause[rows], low),
        ):
            at = among(rows, reference)
            opposite = concerned & (at >= 0) & (low[at] != low)
            cause[opposite] = at[opposite]
        return errors.caused_by(cause)

    def text(self, row: int) -> str:
        """What an event did, with its timestamp."""
        return f"{super().text(row)}, hlc {self.stamp(row)}"

    def stamp(self, row: int) -> str:
        """Formats a timestamp as ``(l, c)``."""
        return f"({self.physical[row]}, {self.logical[row]})"

    def account(self, row: int, code: int, component: int) -> Account:
        """Describes one error."""
        # Use Python integers, because a recorded value may be the largest int64.
        cause = int(self.cause[row])
        reading = int(self.reading[row])
        stamp = self.stamp(row)
        before, count = (
            (0, 0) if cause < 0 else (int(self.physical[cause]), int(self.logical[cause]))
        )
        if code not in (WRONG_COUNT, BEHIND, AHEAD):
            smallest = f"({before}, {count + int(self.convention.may[self.trace.kind[row]])})"
            return self.not_greater(row, cause, "hybrid", self.stamp, smallest)
        if code == WRONG_COUNT:
            free = cause < 0 or not self.bound[row] or not self.counts
            if free:
                expected = "at least 0"
            else:
                expected = str(count + 1 if int(self.physical[row]) == before else 0)
            right = f"({self.physical[row]}, {expected})"
            why = (
                f" It follows {self.event(cause)}, which has {self.stamp(cause)}."
                if cause >= 0
                else ""
            )
        else:
            expected = (
                f"at least {reading}" if code == BEHIND else f"at most {max(reading, before)}"
            )
            heard = (
                f", and the largest time that it had seen was {before} ({self.event(cause)})"
                if code == AHEAD
                else ""
            )
            right = f"({expected}, …)"
            why = f" The clock of {self.process(row)} showed {reading}{heard}."
        sentence = self.should_be(row, "hybrid time", stamp, right) + why
        stamps = {
            at: [self.stamp(at)] for at in (cause, row) if at >= 0 and (at == row or code != BEHIND)
        }
        picture = comparison(self.execution, "hybrid", row, stamps, [right], ["hybrid time"])
        return Account(sentence, [cause], {"recorded": stamp, "expected": expected}, picture)


@rule(
    HybridClocks,
    "clock.hybrid",
    "event",
    fields=(*COLUMNS, "message"),
    allows_for_missing=True,
    columns=COLUMNS,
    applies=lambda execution: any(name in execution.trace for name in COLUMNS),
)
def hybrid(clocks: HybridClocks) -> Finding:
    """Recorded hybrid logical clocks grow along each process and across each message, and track
    physical time.
    """
    return clocks.finding(_count_sends(clocks), facts=_leads(clocks))


def _count_sends(clocks: HybridClocks) -> Finding:
    """Judges receives without ids.

    Hybrid clocks count no events, so only a declaration rules out missing sends.
    """
    if not can_count(clocks):
        return Finding(0)
    counters, counter_rank = factorize(clocks.logical)
    rank = factorize(clocks.physical)[1] * len(counters) + counter_rank
    tick = int(clocks.convention.must[Kind.RECEIVE])
    return find_shortfalls(
        clocks,
        rank,
        lambda rows, _: rank[rows] - tick,
        NOT_AFTER_SEND,
        may_lack_sends=not clocks.whole,
    )


def _leads(clocks: HybridClocks) -> dict[str, int]:
    """Measures how far l lies from the process's own readings."""
    lead = (clocks.physical - clocks.reading)[clocks.readable & in_safe_range(clocks.physical)]
    if not len(lead):
        return {}
    return {
        "largest lead of l over the own reading, ns": max(int(lead.max()), 0),
        "events with l behind the own reading": int((lead < 0).sum()),
    }


UNITS: Mapping[int, str] = {1: "ns", 10**3: "us", 10**6: "ms", 10**9: "s"}
"""The units, in ns, in which l may be kept. The best fit wins, and a tie goes to the coarsest,
which demands least."""
COARSE = 10
"""A clock whose readings are all multiples of this many ns is too coarse to tell two readings
apart."""


def in_safe_range(readings: Int64) -> Bool:
    """Which readings are far enough from the limits of 64 bits to be rounded and subtracted."""
    inside: Bool = (readings > -(1 << 62)) & (readings < 1 << 62)
    return inside


def follows_readings(
    process: NDArray[np.int32],
    physical: Int64,
    before: Int64,
    bound: Bool,
    reading: Int64,
    readable: Bool,
) -> tuple[Bool, list[str]]:
    """The events whose l must be their recorded reading or one that they heard of, and remarks for
    the output.

    The recorder may read the clock again just after computing l. That second reading almost always
    differs on a nanosecond clock, and almost never on a millisecond clock or if l is truncated to
    milliseconds. A difference is therefore an error in l only on a nanosecond clock, at a process
    whose other readings match exactly.

    Parameters
    ----------
    physical, before: l, and the l of the largest earlier timestamp.
    bound: where l can have no other source.
    reading, readable: the recorded readings, and where they are usable.
    """
    if not readable.any():
        return readable, []
    count = int(process.max()) + 1
    judged = bound & readable
    new = judged & (physical > before)

    def tally(unit: int) -> tuple[Int64, Int64]:
        """Shape (processes,): how many events have an l that follows the reading in this unit, and
        how many do not.
        """
        whole = reading // unit * unit
        follow = new & (physical == whole)
        broke = (new & ~follow) | (judged & ~new & (physical < whole))
        return np.bincount(process[follow], minlength=count), np.bincount(
            process[broke], minlength=count
        )

    # Readings in whole milliseconds fit finer units too. A tie goes to the coarsest, which demands
    # least.
    best = 0
    follow = np.zeros(count, np.int64)
    broke = np.full(count, len(new) + 1)
    for unit in UNITS:
        follows, breaks = tally(unit)
        if is_convention(follows, breaks).any() and breaks.sum() <= broke.sum():
            best = unit
            follow = follows
            broke = breaks
    if not best:
        return np.zeros_like(readable), [
            "l is not compared with time_ns, because it comes from a different clock reading"
        ]
    fine = np.bincount(process[readable & (reading % COARSE != 0)], minlength=count) > 0
    exact = is_convention(follow, broke) & fine & (best == 1)
    remarks = [f"l is time_ns in whole {UNITS[best]} (inferred)"]
    excused = int(broke[~exact].sum())
    if excused:
        events = "1 event" if excused == 1 else f"{excused:,} events"
        words = (
            f"l differs from time_ns at {events}, where it is not compared, "
            "because the clock may have been read at a different moment"
        )
        remarks.append(
            Statement(
                Assumed.CONVENTION, words, choice="l is not always time_ns" if best == 1 else ""
            )
        )
    return readable & exact[process], remarks
