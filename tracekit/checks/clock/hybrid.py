"""``clock.hybrid``: recorded hybrid logical clocks.

See Kulkarni et al. 2014, "Logical physical clocks".
"""

from collections.abc import Mapping
from typing import Any, NamedTuple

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
from tracekit.order.physical_clocks.hybrid import HybridError, hybrid_errors, largest_causes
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
    equal: shape (n,): events that have the same timestamp as their `cause`.
    reading, readable: shape (n,): the process's own physical clock, and where it is recorded.
    by_reading: shape (n,): events whose l is judged against that clock.
    """

    witnesses = (LamportClocks, VectorClocks)

    def __init__(self, execution: Execution) -> None:
        super().__init__(execution)
        self._read_timestamps()
        self._find_causes()
        self._read_physical_clocks()

        # Recorders differ from the paper, so infer this one's conventions before judging it.
        self.convention = Convention.of(self._ticks(), self.whole, self.unless_complete)
        self.by_reading, remarks_on_l = follows_readings(
            self.trace.process,
            self.physical,
            self.physical[self.cause],
            self.bound,
            self.reading,
            self.readable,
        )
        self.counts, remarks_on_c = self._counts()
        self._remarks = (*remarks_on_c, *remarks_on_l)

    def _read_timestamps(self) -> None:
        physical, logical = (self.trace.get(name) for name in COLUMNS)
        assert physical is not None and logical is not None, "the analysis asked for the columns"
        self.physical = physical.array
        self.logical = logical.array
        self.clock = self.physical

        has_both = physical.filled & logical.filled
        self.zero = has_both & (self.physical == 0) & (self.logical == 0)
        self.timed = Timed.known(self.execution, has_both, self.physical, self.zero)
        self.still = self.timed.not_advancing(self.physical)

    def _find_causes(self) -> None:
        has_stamp = self.timed.present
        order = self.execution.happens_before.recorded
        self.cause = largest_causes(order, self.physical, self.logical, has_stamp)

        send_of = self.messages.send_of
        no_unstamped_send = (send_of < 0) | has_stamp[send_of]
        self.bound = self.timed.next & no_unstamped_send & ~may_have_learned(self.execution)

        self.equal = has_stamp & (self.cause >= 0)
        self.equal &= self.physical == self.physical[self.cause]
        self.equal &= self.logical == self.logical[self.cause]

    def _read_physical_clocks(self) -> None:
        time = self.trace.get("time_ns")
        if time is None:
            self.reading = np.zeros(len(self.trace), np.int64)
            self.readable = np.zeros(len(self.trace), np.bool_)
        else:
            self.reading = time.array
            self.readable = time.filled & self.timed.present & in_safe_range(time.array)

    @property
    def inferences(self) -> tuple[str, ...]:
        """What was inferred about how l and c are computed."""
        return self._remarks

    def has_same_stamp(self, rows: Int64, others: Int64) -> Bool:
        """Whether each of some rows has the l and the c of its counterpart."""
        same_count: Bool = self.logical[rows] == self.logical[others]
        return super().has_same_stamp(rows, others) & same_count

    def _compare(self, by_reading: Bool | None = None) -> NDArray[np.int8]:
        """Shape (n,): each event's `HybridError` under the paper's algorithm; see `by_reading`."""
        judged = np.zeros(len(self.trace), np.bool_) if by_reading is None else by_reading
        return hybrid_errors(
            self.cause, self.physical, self.logical, self.timed.present, self.reading, judged
        )

    def _ticks(self) -> Int64:
        """Shape (3, 2): how many events of each class kept, and advanced, the previous timestamp.

        An advance counts only if no unknown send and no gap could have caused it. A kept timestamp
        always counts.
        """
        later = self.bound & ~self.equal & (self._compare() != HybridError.NOT_LATER)
        kept = self.equal.copy()
        kind_class = CLASS_OF[self.ticks_as]
        kept[self.copies] = False
        return np.stack(
            [np.bincount(kind_class[which], minlength=len(CLASSES)) for which in (kept, later)],
            axis=1,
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
        code = self._error_codes()
        wrong = np.flatnonzero(code)
        errors = errors_of(wrong, code[wrong])
        previous = self.timed.before[wrong]

        # An unrecorded event may have raised c or brought l. A receive that does not tick would
        # leave no trace.
        too_large = isin(code[wrong], (WRONG_COUNT, AHEAD)) & (self.logical[wrong] >= 0)
        may_lack_receive = ~self.convention.must[Kind.RECEIVE] & ~self.declared_whole(wrong)
        may_lack_tick = self.missing_between(previous, wrong) > 0
        errors.doubtful[too_large & (may_lack_receive | may_lack_tick)] = True
        return self._link_causes(link_to_falls(errors, previous, self.cause[wrong]))

    def _error_codes(self) -> Int64:
        """Shape (n,): each event's key in `ANOMALIES`; 0 if its timestamp may be right."""
        error = self._compare(self.by_reading)
        must_tick = self.convention.must[self.ticks_as]
        must_tick[self.copies] = False

        code = np.zeros(len(self.trace), np.int64)
        count_is_judged = (self.bound & self.counts) | (self.logical < 0)
        code[(error == HybridError.WRONG_COUNT) & count_is_judged] = WRONG_COUNT
        code[(error == HybridError.AHEAD) & self.bound] = AHEAD
        code[(error == HybridError.BEHIND_CLOCK) & must_tick] = BEHIND

        too_small = (error == HybridError.NOT_LATER) & (~self.equal | must_tick)
        cause_is_local = self.cause == self.timed.before
        code[too_small] = np.where(self.equal[too_small], STOOD_STILL, WENT_BACK)
        code[too_small & cause_is_local & self.timed.restarted] = RESTARTED
        code[too_small & ~cause_is_local] = NOT_AFTER_SEND
        return code

    def _link_causes(self, errors: Errors) -> Errors:
        """Links each error that only appears next to an opposite one to that error.

        Too small and too large are opposites.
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
        cause_l = int(self.physical[cause]) if cause >= 0 else 0
        cause_c = int(self.logical[cause]) if cause >= 0 else 0
        if code == WRONG_COUNT:
            return self._describe_count(row, cause, cause_l, cause_c)
        if code in (BEHIND, AHEAD):
            return self._describe_time(row, code, cause, cause_l)
        tick = int(self.convention.may[self.ticks_as[row]])
        return self.not_greater(row, cause, "hybrid", self.stamp, f"({cause_l}, {cause_c + tick})")

    def _describe_count(self, row: int, cause: int, cause_l: int, cause_c: int) -> Account:
        """Describes a wrong c."""
        if cause < 0 or not self.bound[row] or not self.counts:
            expected = "at least 0"
        elif int(self.physical[row]) == cause_l:
            expected = str(cause_c + 1)
        else:
            expected = "0"
        correct_stamp = f"({self.physical[row]}, {expected})"

        sentence = self.should_be(row, "hybrid time", self.stamp(row), correct_stamp)
        if cause >= 0:
            sentence += f" It follows {self.event(cause)}, which has {self.stamp(cause)}."
        facts = {"recorded": self.stamp(row), "expected": expected}
        return Account(sentence, [cause], facts, self._picture(row, cause, correct_stamp))

    def _describe_time(self, row: int, code: int, cause: int, cause_l: int) -> Account:
        """Describes an l that is `BEHIND` the process's clock, or `AHEAD` of all that it knew."""
        reading = int(self.reading[row])
        evidence = f"The clock of {self.process(row)} showed {reading}"
        if code == BEHIND:
            expected = f"at least {reading}"
            pictured_cause = -1
        else:
            expected = f"at most {max(reading, cause_l)}"
            evidence += (
                f", and the largest time that it had seen was {cause_l} ({self.event(cause)})"
            )
            pictured_cause = cause
        correct_stamp = f"({expected}, …)"

        claim = self.should_be(row, "hybrid time", self.stamp(row), correct_stamp)
        facts = {"recorded": self.stamp(row), "expected": expected}
        picture = self._picture(row, pictured_cause, correct_stamp)
        return Account(f"{claim} {evidence}.", [cause], facts, picture)

    def _picture(self, row: int, cause: int, correct_stamp: str) -> dict[str, Any] | None:
        """An event's timestamp below that of its cause, unless that is -1."""
        stamps = {at: [self.stamp(at)] for at in (cause, row) if at >= 0}
        return comparison(self.execution, "hybrid", row, stamps, [correct_stamp], ["hybrid time"])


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
    """The events whose l must be their recorded reading or one that they heard of.

    It also returns remarks for the output.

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
    processes = int(process.max()) + 1
    judged = bound & readable
    advances = judged & (physical > before)

    def per_process(events: Bool) -> Int64:
        return np.bincount(process[events], minlength=processes)

    def tally(unit: int) -> _Fit:
        truncated = reading // unit * unit
        matches = advances & (physical == truncated)
        lags = judged & ~advances & (physical < truncated)
        return _Fit(unit, per_process(matches), per_process((advances & ~matches) | lags))

    # Readings in whole milliseconds fit finer units too. A tie goes to the coarsest, which demands
    # least.
    fits = [fit for fit in map(tally, UNITS) if is_convention(fit.matches, fit.mismatches).any()]
    if not fits:
        remark = "l is not compared with time_ns, because it comes from a different clock reading"
        return np.zeros_like(readable), [remark]
    best = min(fits, key=lambda fit: (int(fit.mismatches.sum()), -fit.unit))

    has_fine_clock = per_process(readable & (reading % COARSE != 0)) > 0
    is_exact = is_convention(best.matches, best.mismatches) & has_fine_clock & (best.unit == 1)
    excused = int(best.mismatches[~is_exact].sum())
    return readable & is_exact[process], _describe_readings(best.unit, excused)


class _Fit(NamedTuple):
    """For each process, how often l does and does not fit the reading in this unit."""

    unit: int
    matches: Int64
    mismatches: Int64


def _describe_readings(unit: int, excused: int) -> list[str]:
    remarks = [f"l is time_ns in whole {UNITS[unit]} (inferred)"]
    if excused:
        events = "1 event" if excused == 1 else f"{excused:,} events"
        words = (
            f"l differs from time_ns at {events}, where it is not compared, "
            "because the clock may have been read at a different moment"
        )
        choice = "l is not always time_ns" if unit == 1 else ""
        remarks.append(Statement(Assumed.CONVENTION, words, choice=choice))
    return remarks
