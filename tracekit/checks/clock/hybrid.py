"""``clock.hybrid``: recorded hybrid logical clocks (Kulkarni et al. 2014, "Logical physical clocks")."""

from __future__ import annotations

from collections.abc import Mapping

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, isin
from tracekit.checks.clock.convention import CLASS_OF, CLASSES, Convention, clear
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
    explained_by_falls,
)
from tracekit.checks.clock.timed import Timed, may_have_learned
from tracekit.checks.clock.vector import VectorClocks
from tracekit.execution import Execution
from tracekit.order.hybrid import HybridError, hybrid_errors, largest_causes
from tracekit.rules.rule import Finding, rule
from tracekit.trace.schema import Kind

COLUMNS = ("hlc.physical_ns", "hlc.logical")


class HybridClocks(LogicalClocks):
    """Recorded hybrid timestamps: pairs (l, c), each with the largest one that it must be later than.

    Attributes
    ----------
    physical, logical: shape (n,): l and c.
    cause: shape (n,): the row with the largest timestamp that must be smaller; -1 where there is none.
    bound: shape (n,): events of which everything recorded is known that they can have their timestamp from: a timestamp
        before, no event missing and no restart since then, and of a receive its send.
    reading, readable: shape (n,): the process's own physical clock, and where it was recorded.
    by_reading: shape (n,): events whose l is judged by it.
    halves: how many events have only l or only c.
    """

    witnesses = (LamportClocks, VectorClocks)

    def __init__(self, execution: Execution) -> None:
        super().__init__(execution)
        physical, logical = (self.trace.get(name) for name in COLUMNS)
        assert physical is not None and logical is not None, "the analysis asked for the columns"
        self.halves = int((physical.present != logical.present).sum())
        self.physical, self.logical, both = physical.values, logical.values, physical.present & logical.present
        zero = (self.physical == 0) & (self.logical == 0)
        self.timed = timed = Timed.known(execution, both, self.physical, zero)
        self.cause = largest_causes(execution.happens_before, self.physical, self.logical, timed.present)
        send_of = self.messages.send_of
        self.bound = timed.next & ((send_of < 0) | timed.present[send_of]) & ~may_have_learned(execution)
        self.equal = timed.present & (self.cause >= 0)
        self.equal &= (self.physical == self.physical[self.cause]) & (self.logical == self.logical[self.cause])
        time, none = self.trace.get("time_ns"), np.zeros(len(self.trace), np.int64)
        self.reading = none if time is None else time.values
        self.readable = none > 0 if time is None else time.present & timed.present & safe(time.values)
        self.convention = Convention.of(self._ticks(), self.whole)
        self.by_reading, said = follows_readings(
            self.trace.process, self.physical, self.physical[self.cause], self.bound, self.reading, self.readable
        )
        self.counts, counted = self._counts()
        self._said = (*counted, *said)

    @property
    def words(self) -> tuple[str, ...]:
        """What was inferred of the recorder."""
        return (*super().words, *self._said)

    def _compared(self, by_reading: Bool | None = None) -> NDArray[np.int8]:
        """Shape (n,): `HybridError` by the paper's algorithm; by_reading: where l is judged by the own reading."""
        judged = np.zeros(len(self.trace), np.bool_) if by_reading is None else by_reading
        return hybrid_errors(self.cause, self.physical, self.logical, self.timed.present, self.reading, judged)

    def _ticks(self) -> Int64:
        """How many events kept, and how many advanced, the timestamp before: shape (3, 2), by class.

        Other clocks' news, of which no send is known, may have advanced the clock of an event that does not tick; so
        may events in a gap. One that kept it tells, whatever lies before it.
        """
        later = self.bound & ~self.equal & (self._compared() != HybridError.NOT_LATER)
        of = CLASS_OF[self.trace.kind]
        return np.stack([np.bincount(of[which], minlength=len(CLASSES)) for which in (self.equal, later)], axis=1)

    def _counts(self) -> tuple[bool, list[str]]:
        """Whether c is counted as in the paper, and what is said of it where it is not."""
        errors, judged = self._compared(self.by_reading), self.bound & ~self.equal
        follow, broke = (int((judged & (errors == e)).sum()) for e in (HybridError.NONE, HybridError.WRONG_COUNT))
        if broke == 0 or clear(follow, broke):
            return True, []
        return False, [f"c is not judged: {broke:,} of {follow + broke:,} events count otherwise than in the paper"]

    def judge(self) -> Errors:
        """O(n): each event against its largest cause."""
        error, timed, must = self._compared(self.by_reading), self.timed, self.convention.must[self.trace.kind]
        code = np.zeros(len(self.trace), np.int64)
        code[(error == HybridError.WRONG_COUNT) & ((self.bound & self.counts) | (self.logical < 0))] = WRONG_COUNT
        code[(error == HybridError.AHEAD) & self.bound] = AHEAD
        code[(error == HybridError.BEHIND_CLOCK) & must] = BEHIND
        late = (error == HybridError.NOT_LATER) & (~self.equal | must)
        own = self.cause == timed.before
        code[late] = np.where(self.equal[late], STOOD_STILL, WENT_BACK)
        code[late & own & timed.restarted] = RESTARTED
        code[late & ~own] = NOT_AFTER_SEND
        bad = np.flatnonzero(code)
        errors, high = errors_of(bad, code[bad]), isin(code[bad], (WRONG_COUNT, AHEAD)) & (self.logical[bad] >= 0)
        # An event that was not recorded may have raised c or brought l; a receive that does not tick, without a trace.
        unseen = ~self.convention.must[Kind.RECEIVE] & ~self.declared_whole(bad)
        errors.doubtful[high & (unseen | (self.missing_between(timed.before[bad], bad) > 0))] = True
        return self._explained(explained_by_falls(errors, timed.before[bad], self.cause[bad]))

    def _explained(self, errors: Errors) -> Errors:
        """A timestamp that is too small only beside one that is too large, or the other way round, follows from it."""
        rows, cause = errors.at, errors.cause.copy()
        low = ~isin(errors.code, (WRONG_COUNT, AHEAD)) | ((errors.code == WRONG_COUNT) & (self.logical[rows] < 0))
        for reference, concerned in (
            (self.messages.send_of[rows], ~low), (self.timed.before[rows], ~low), (self.cause[rows], low)
        ):  # fmt: skip
            at = among(rows, reference)
            opposite = concerned & (at >= 0) & (low[at] != low)
            cause[opposite] = at[opposite]
        return errors.caused_by(cause)

    def text(self, row: int) -> str:
        """What an event did, with its timestamp."""
        return f"{super().text(row)}, hlc {self.stamp(row)}"

    def stamp(self, row: int) -> str:
        """``(l, c)``."""
        return f"({self.physical[row]}, {self.logical[row]})"

    def account(self, row: int, code: int, component: int) -> Account:
        """One error in words."""
        # Python's integers: a recorded number may be the largest there is.
        cause, reading, stamp = int(self.cause[row]), int(self.reading[row]), self.stamp(row)
        before, count = (0, 0) if cause < 0 else (int(self.physical[cause]), int(self.logical[cause]))
        if code not in (WRONG_COUNT, BEHIND, AHEAD):
            smallest = f"({before}, {count + int(self.convention.may[self.trace.kind[row]])})"
            return self.not_greater(row, cause, "hybrid", self.stamp, smallest)
        if code == WRONG_COUNT:
            free = cause < 0 or not self.bound[row] or not self.counts
            expected = "at least 0" if free else str(count + 1 if int(self.physical[row]) == before else 0)
            after = f", after {self.stamp(cause)} at {self.event(cause)}" if cause >= 0 else ""
            sentence = f"{self.event(row)} has hybrid time {stamp}{after}. Its count must be {expected}."
        else:
            expected = f"at least {reading}" if code == BEHIND else f"at most {max(reading, before)}"
            heard = f" and it had heard of {before} ({self.event(cause)})" if code == AHEAD else ""
            sentence = (
                f"{self.event(row)} has hybrid time {stamp}, but {self.process(row)}'s clock showed {reading}{heard}. "
                f"Its physical part must be {expected}."
            )
        return Account(sentence, [cause], {"recorded": stamp, "expected": expected})


@rule(
    HybridClocks, "clock.hybrid", "event", fields=(*COLUMNS, "message"), allows_for_missing=True, columns=COLUMNS,
    applies=lambda execution: any(name in execution.trace for name in COLUMNS),
)  # fmt: skip
def hybrid(clocks: HybridClocks) -> Finding:
    """Recorded hybrid logical clocks grow along each process and across each message, and hold what they promise."""
    halves = (f"{clocks.halves:,} events have one half of a timestamp ({' or '.join(COLUMNS)})",) * bool(clocks.halves)
    return clocks.finding(facts=_leads(clocks), reasons=halves)


def _leads(clocks: HybridClocks) -> dict[str, int]:
    """Measurements: how far l lies from the process's own readings."""
    lead = (clocks.physical - clocks.reading)[clocks.readable & safe(clocks.physical)]
    if not len(lead):
        return {}
    return {
        "largest lead of l over the own reading, ns": max(int(lead.max()), 0),
        "events with l behind the own reading": int((lead < 0).sum()),
    }


UNITS: Mapping[int, str] = {1: "ns", 10**3: "us", 10**6: "ms", 10**9: "s"}
"""What l may be kept in, in ns; the one that fits best is taken, of equals the coarsest, which demands least."""
COARSE = 10
"""Clocks whose readings are all multiples of so many ns are too coarse to tell two readings apart."""


def safe(readings: Int64) -> Bool:
    """Which readings are so far from the ends of 64 bits that they can be rounded and subtracted."""
    inside: Bool = (readings > -(1 << 62)) & (readings < 1 << 62)
    return inside


def follows_readings(
    process: NDArray[np.int32], physical: Int64, before: Int64, bound: Bool, reading: Int64, readable: Bool
) -> tuple[Bool, list[str]]:
    """Shape (n,): events whose l must be their recorded reading, or what they heard of; and what is stated of it.

    A second reading, taken a moment after the one that the clock used, differs from it almost always on a clock that
    shows nanoseconds, and almost never on one that shows milliseconds, or where l is cut to them. So one that differs
    is an error of l only on the former, at a process whose other readings are the very ones.

    Parameters
    ----------
    physical, before: l, and that of the largest timestamp before it. bound: where that is all that it can come from.
    reading, readable: the recorded readings, and where there is a usable one.
    """
    if not readable.any():
        return readable, []
    count, judged = int(process.max()) + 1, bound & readable
    new = judged & (physical > before)

    def tally(unit: int) -> tuple[Int64, Int64]:
        """Shape (processes,): events whose l follows the readings in whole units, and those that break them."""
        whole = reading // unit * unit
        follow = new & (physical == whole)
        broke = (new & ~follow) | (judged & ~new & (physical < whole))
        return np.bincount(process[follow], minlength=count), np.bincount(process[broke], minlength=count)

    # Readings that happen to be whole milliseconds fit finer units as well: of equals the coarsest demands least.
    best, follow, broke = 0, np.zeros(count, np.int64), np.full(count, len(new) + 1)
    for unit in UNITS:
        follows, breaks = tally(unit)
        if clear(follows, breaks).any() and breaks.sum() <= broke.sum():
            best, follow, broke = unit, follows, breaks
    if not best:
        return np.zeros_like(readable), ["l is not judged by time_ns, which is not the reading that it was taken from"]
    fine = np.bincount(process[readable & (reading % COARSE != 0)], minlength=count) > 0
    exact = clear(follow, broke) & fine & (best == 1)
    said = [f"l is time_ns in whole {UNITS[best]} (inferred)"]
    excused = int(broke[~exact].sum())
    if excused:
        said.append(
            f"at {excused:,} events l is not time_ns, and is not judged by it: that reading may have been taken at "
            "another moment than the one that the clock used"
        )
    return readable & exact[process], said
