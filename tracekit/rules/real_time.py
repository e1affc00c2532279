"""Which of two events came first in real time, as far as that is certain."""

from __future__ import annotations

import numpy as np

from tracekit.base.arrays import Bool, Int64, unique
from tracekit.base.statements import Assumed, Statement
from tracekit.base.words import duration
from tracekit.order.real_time import MAX_READING, Basis, Clocks, compare_clocks
from tracekit.order.skew import UNDECLARED, Skew
from tracekit.rules.answers import MAYBE, NO, YES, Answers
from tracekit.rules.timeline import Timeline


class RealTime:
    """The order of some events in real time: by messages; where they say nothing, by one recorder's total order, else
    by the simulator's clock, else by the processes' clocks within the declared bound on their difference.

    `Past` is another question: what a process could know.

    Parameters
    ----------
    timeline: the events.
    at: the places of those that matter: a clock is used if all of them have a reading of it.
    in_file_order: whether their order in the file counts where nothing better is recorded.

    Attributes
    ----------
    clock: the column of readings that times may be added to; empty where there is none.
    reading: int64, shape (n,): by place; 0 where there is none.
    skew: by how much readings of two processes may differ at one moment.
    assumed: whether the processes' clocks are taken for one shared clock, since nothing is declared.
    total: whether one order of all events decides, and no clocks of several processes.
    text: what the order rests on.
    """

    def __init__(self, timeline: Timeline, at: Int64, in_file_order: bool = False) -> None:
        self.timeline = timeline
        self.clock = next((name for name in ("true_time_ns", "time_ns") if _usable(timeline, name, at)), "")
        readable = timeline.present(self.clock) if self.clock else np.zeros(len(timeline.rows), np.bool_)
        reading = timeline.numbers(self.clock)
        self.known: Bool = readable & (reading > -MAX_READING) & (reading < MAX_READING)
        self.reading: Int64 = np.where(self.known, reading, 0)
        self.assumed, differ = False, ""
        self.skew = Skew.uniform(timeline.trace, 0)
        if self.clock == "time_ns":
            execution, everybody = timeline.execution, np.arange(len(timeline.trace.processes))
            asked_ns = execution.options.skew_ns
            clocks = compare_clocks(timeline.trace, everybody, asked_ns, lambda: execution.happens_before)
            self.skew, self.assumed = clocks.skew, clocks.basis is Basis.ASSUMED and not asked_ns
            differ = _describe(clocks, unique(timeline.process[at]), bool(asked_ns))
        self._moment: Int64 | None = self.reading if self.clock else None
        self.total, text = self.clock == "true_time_ns", differ or "happens-before only"
        if timeline.one_recorder:
            self._moment, self.total, text = timeline.numbers("index"), True, "index (one recorder)"
        elif self.total:
            text = "the simulator's clock"
        elif in_file_order and not self.clock:
            self._moment, self.total, text = timeline.rows, True, "file order (assumed: one recorder)"
        self.text = Statement(Assumed.REAL_TIME, text)

    def before(self, first: Int64, second: Int64) -> Bool:
        """Whether events certainly came before others, pair by pair. O(1) a pair."""
        rows, process = self.timeline.rows, self.timeline.process
        precedes = self.timeline.execution.happens_before.precedes
        causal: Bool = precedes(rows[first], rows[second])
        if self._moment is None:
            return causal
        timed = self._moment[first] < self._moment[second]
        if not self.total:
            gap = self.skew[process[first], process[second]]
            timed = (gap < UNDECLARED) & (
                self._moment[first] + np.where(gap < UNDECLARED, gap, 0) < self._moment[second]
            )
        return causal | (timed & ~precedes(rows[second], rows[first]))

    def moments(self, at: Int64) -> tuple[Int64, int] | None:
        """The moments of some events, and by how much any two may be off; None if they cannot be compared."""
        among = unique(self.timeline.process[at.ravel()])
        skew = 0 if self.total else self.skew.largest(among)
        return None if self._moment is None or skew >= UNDECLARED else (self._moment[at], skew)

    def passed(self, since: Int64, until: Int64, at: Int64) -> Answers:
        """Whether moments had come at events, pair by pair: each lies between two events, or is one.

        since: it had not come at that one. until: it had at that one; -1: of none is that known.
        """
        come = (until >= 0) & ((until == at) | self.before(until, at))
        return np.where(come, YES, np.where((since == at) | self.before(at, since), NO, MAYBE))

    def excuse(self, *pairs: tuple[int, int]) -> dict[str, int]:
        """The smallest difference of clocks with which one of some pairs of events may have come in the other order, as
        a fact of a violation; nothing where that does not rest on clocks that are taken for one."""
        first, second = np.array(pairs, np.int64).reshape(-1, 2).T
        rows, gaps = self.timeline.rows, self.reading[second] - self.reading[first]
        gaps = gaps[~self.timeline.execution.happens_before.precedes(rows[first], rows[second]) & (gaps > 0)]
        return {"excused_by_skew_ns": int(gaps.min())} if self.assumed and not self.total and len(gaps) else {}

    def shows(self, moment: Int64, process: Int64, at: Int64) -> Answers:
        """Whether a moment on the clock of a process had been reached at events, pair by pair."""
        gap = self.skew[process, self.timeline.process[at]]
        usable = self.known[at] & (gap < UNDECLARED)
        gap, there = np.where(usable, gap, 0), self.reading[at]
        return np.where(usable & (moment + gap <= there), YES, np.where(usable & (there + gap < moment), NO, MAYBE))

    def in_order(self, at: Int64) -> Int64:
        """Row numbers that sort events into an order that agrees with what is certain, mostly: a guide, no evidence."""
        rows = self.timeline.rows[at]
        lamport = self.timeline.execution.happens_before.lamport(rows)
        return np.lexsort((rows, lamport) if self._moment is None else (rows, lamport, self._moment[at]))


def _usable(timeline: Timeline, name: str, at: Int64) -> bool:
    column = timeline.trace.get(name)
    if column is None or column.texts is not None or column.values.dtype != np.int64 or not len(at):
        return False
    reading = timeline.numbers(name)[at]
    return bool((timeline.present(name)[at] & (reading > -MAX_READING) & (reading < MAX_READING)).all())


def _describe(clocks: Clocks, processes: Int64, asked: bool) -> str:
    if clocks.basis is Basis.REFUTED:
        return "happens-before only: messages were received before they were sent, by the clocks"
    one_process = len(processes) < 2 and clocks.skew.common < UNDECLARED
    if one_process or (clocks.basis is Basis.ASSUMED and not asked):
        return "one shared clock (assumed)"
    return f"clocks that differ by at most {duration(clocks.skew.largest_declared(processes))}"
