"""Which of two events came first in real time, as far as that is certain."""

from __future__ import annotations

import numpy as np

from tracekit.base.arrays import Bool, Int64, unique
from tracekit.base.words import duration
from tracekit.order.skew import UNDECLARED, Skew
from tracekit.rules.answers import MAYBE, NO, YES, Answers
from tracekit.rules.timeline import Timeline

FAR = 1 << 61
"""Readings of clocks beyond it are not used, so that sums of readings and bounds stay in 64 bits."""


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
        self.known: Bool = readable & (reading > -FAR) & (reading < FAR)
        self.reading: Int64 = np.where(self.known, reading, 0)
        self.assumed, differ = False, ""
        self.skew = Skew.uniform(timeline.trace, 0)
        if self.clock == "time_ns":
            self.skew, self.assumed, differ = _declared(timeline, at)
        self._moment: Int64 | None = self.reading if self.clock else None
        self.total, self.text = self.clock == "true_time_ns", differ or "happens-before only"
        if timeline.one_recorder:
            self._moment, self.total, self.text = timeline.numbers("index"), True, "index (one recorder)"
        elif self.total:
            self.text = "the simulator's clock"
        elif in_file_order and not self.clock:
            self._moment, self.total, self.text = timeline.rows, True, "file order (assumed: one recorder)"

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
    return bool((timeline.present(name)[at] & (reading > -FAR) & (reading < FAR)).all())


def _declared(timeline: Timeline, at: Int64) -> tuple[Skew, bool, str]:
    """By how much clocks may differ: as the caller says, else as declared, else not at all, which is an assumption."""
    trace, asked, among = timeline.trace, timeline.execution.options.skew_ns, unique(timeline.process[at])
    skew = Skew.uniform(trace, min(asked, FAR)) if asked else Skew.declared(trace, most=FAR)
    if (skew.common == UNDECLARED or len(among) < 2) and not trace.run.clocks:
        if _differ(timeline):
            return skew, False, "happens-before only: messages were received before they were sent, by the clocks"
        return Skew.uniform(trace, 0), True, "one shared clock (assumed)"
    return skew, False, f"clocks that differ by at most {duration(skew.largest_declared(among))}"


def _differ(timeline: Timeline) -> bool:
    """Whether messages show that the processes' clocks are not one."""
    messages, time = timeline.execution.messages, timeline.trace.get("time_ns")
    assert time is not None, "it is the clock"
    received = np.flatnonzero((messages.send_of >= 0) & time.present)
    sent = messages.send_of[received]
    return bool((time.present[sent] & (time.values[received] < time.values[sent])).any())
