"""Which of two events of a timeline certainly came first in real time."""

from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, unique
from tracekit.base.words import duration
from tracekit.checks.rules.answers import MAYBE, NO, YES, Answers
from tracekit.checks.rules.timeline import Timeline
from tracekit.order.physical_clocks.offsets import UNBOUNDED, Offsets, offsets_of
from tracekit.order.physical_clocks.shared_clock import (
    MAX_READING,
    Basis,
    Clocks,
    are_unbounded_sources,
    compare_clocks,
)
from tracekit.order.physical_clocks.skew import UNDECLARED, Skew
from tracekit.order.physical_clocks.sources import (
    BY_INDEX,
    BY_ROWS,
    BY_SIMULATOR,
    ONE_CLOCK,
    ONLY_MESSAGES,
    across_sources,
)
from tracekit.order.precedence.real_time import PHYSICAL_CLOCKS, has_file_order
from tracekit.results import ORDERINGS
lazy from tracekit.order.physical_clocks.clock_sources import name_orderings

BY_MESSAGES = (
    "clock offsets estimated from messages, assuming no drift or jumps (some messages are stamped "
    "as received before they were sent)"
)


class RealTime:
    """The real-time order of some events.

    Messages decide first. Where they say nothing, a single recorder's order decides, or else the
    simulator's clock, or else the processes' clocks as far as `compare_clocks` allows. `Past`
    answers a different question: what a process could know.

    Parameters
    ----------
    timeline: the events.
    at: the positions of the events that matter. A clock is used only if all of them have a reading.
    in_file_order: whether to use file order if nothing better is recorded.

    Attributes
    ----------
    clock: the column of readings to which durations can be added; empty if there is none.
    reading: int64, shape (n,): the reading at each position, or 0.
    skew: how far the clocks of two processes may differ.
    assumed: whether the processes are assumed to share one clock because nothing is declared.
    total: whether one total order of all events decides, rather than several clocks.
    has_several_sources: whether the times may be offset by amounts that nobody declared.
    text: the assumption that says where the order comes from.
    """

    def __init__(self, timeline: Timeline, at: Int64, in_file_order: bool = False) -> None:
        self.timeline = timeline

        # Read the best clock that all the events have.
        usable = (name for name in PHYSICAL_CLOCKS if _usable(timeline, name, at))
        self.clock = next(usable, "")
        if self.clock:
            has_reading = timeline.present(self.clock)
        else:
            has_reading = np.zeros(len(timeline.rows), np.bool_)
        reading = timeline.numbers(self.clock)
        self.known: Bool = has_reading & (reading > -MAX_READING) & (reading < MAX_READING)
        self.reading: Int64 = np.where(self.known, reading, 0)

        # Only the processes' own clocks can disagree.
        self.skew = Skew.uniform(timeline.trace, 0)
        self.assumed = False
        self._offsets: Offsets | None = None
        about_clocks = self._compare_clocks(at) if self.clock == "time_ns" else ""

        # Choose what orders the events that no messages order.
        self._time: Int64 | None
        self.total = True
        if timeline.one_recorder:
            self._time = timeline.numbers("index")
            source: str = BY_INDEX
        elif self.clock == "true_time_ns":
            self._time = self.reading
            source = BY_SIMULATOR
        elif in_file_order and not self.clock and has_file_order(timeline.trace):
            self._time = timeline.rows
            source = BY_ROWS
        else:
            self._time = self.reading if self.clock else None
            self.total = False
            source = about_clocks or ONLY_MESSAGES

        self.text = ONE_CLOCK if self.assumed and not self.total else source
        self.has_several_sources = self.clock == "time_ns" and are_unbounded_sources(
            timeline.trace, unique(timeline.process[at]), timeline.execution.options.skew_ns
        )
        if self.has_several_sources and not self.total:
            self.text = across_sources(self.text)

    def _compare_clocks(self, at: Int64) -> str:
        """Sets how far the processes' clocks may differ, and returns that in words."""
        timeline = self.timeline
        execution = timeline.execution
        processes = np.arange(len(timeline.trace.processes))
        skew_ns = execution.options.skew_ns
        clocks = compare_clocks(
            timeline.trace, processes, skew_ns, lambda: execution.happens_before
        )
        self.skew = clocks.skew
        self.assumed = clocks.basis is Basis.ASSUMED and skew_ns is None

        # Messages in other parts may contradict the offsets that those of one part allow.
        if clocks.basis is Basis.REFUTED and not timeline.by_column:
            self._offsets = offsets_of(execution.happens_before)
        if self._offsets is not None:
            return BY_MESSAGES
        return _describe(clocks, unique(timeline.process[at]), skew_ns is not None)

    def before(self, first: Int64, second: Int64) -> Bool:
        """Whether each event in `first` certainly came before its partner in `second`.

        O(1) per pair.
        """
        rows = self.timeline.rows
        process = self.timeline.process
        precedes = self.timeline.execution.happens_before.surely_precedes
        causal: Bool = precedes(rows[first], rows[second])
        if self._time is None:
            return causal
        timed = self._time[first] < self._time[second]
        if not self.total:
            gap, bounded = self._ahead(process[first], process[second])
            timed = bounded & (self._time[first] + gap < self._time[second])
        return causal | (timed & ~precedes(rows[second], rows[first]))

    def _ahead(self, first: Int64, second: Int64) -> tuple[Int64, Bool]:
        """At most how far each second process's clock is ahead of the first's.

        It also returns whether anything bounds that.
        """
        if self._offsets is None:
            gap = self.skew[first, second]
            bounded = gap < UNDECLARED
        else:
            gap = self._offsets[first, second]
            bounded = gap < UNBOUNDED
        return np.where(bounded, gap, 0), bounded

    def can_compare(self, at: Int64) -> bool:
        """Whether the events have times, and something bounds how far their clocks differ."""
        return bool(self.clock) and (self._offsets is not None or self.moments(at) is not None)

    def moments(self, at: Int64) -> tuple[Int64, int] | None:
        """The times of some events and the largest skew between them; None if not comparable."""
        among = unique(self.timeline.process[at.ravel()])
        skew = 0 if self.total else self.skew.largest(among)
        return None if self._time is None or skew >= UNDECLARED else (self._time[at], skew)

    def passed(self, since: Int64, until: Int64, at: Int64) -> Answers:
        """Whether an instant had passed at each event in `at`.

        Each instant lies between two events, or is one.

        since: an event at which it had not yet passed. until: one at which it had, or -1 if none is
            known.
        """
        come = (until >= 0) & ((until == at) | self.before(until, at))
        return np.where(come, YES, np.where((since == at) | self.before(at, since), NO, MAYBE))

    def excuse(self, first: Int64, second: Int64, readings: Int64 | None = None) -> dict[str, Any]:
        """The facts of a violation that needs each event in `first` to precede its partner.

        With several sources these are the `ORDERINGS`, and with one the smallest skew that could
        reverse a pair. There are none unless the order rests on the assumption of one clock.

        readings: the times to use for `second`, such as those at which their leases run out.
        """
        if not self.assumed or self.total:
            return {}
        earlier, later = self.timeline.rows[first], self.timeline.rows[second]
        gaps = (self.reading[second] if readings is None else readings) - self.reading[first]
        is_causal = self.timeline.execution.happens_before.surely_precedes(earlier, later)
        is_same_process = self.timeline.process[first] == self.timeline.process[second]
        by_clocks = ~is_causal & ~is_same_process & (gaps > 0)

        if self.has_several_sources:
            pairs = earlier[by_clocks], later[by_clocks], gaps[by_clocks]
            return {ORDERINGS: name_orderings(self.timeline.trace, *pairs)}
        return {"excused_by_skew_ns": int(gaps[by_clocks].min())} if by_clocks.any() else {}

    def shows(self, time: Int64, process: Int64, at: Int64) -> Answers:
        """Whether each time on a process's clock had been reached at the corresponding event."""
        there = self.reading[at]
        here = self.timeline.process[at]
        ahead, capped = self._ahead(process, here)
        behind, floored = self._ahead(here, process)
        reached = capped & (time + ahead <= there)
        early = floored & (there + behind < time)
        return np.where(self.known[at] & reached, YES, np.where(self.known[at] & early, NO, MAYBE))

    def in_order(self, at: Int64) -> Int64:
        """Indices that sort events roughly by real time. The order is a heuristic, not evidence."""
        rows = self.timeline.rows[at]
        lamport = self.timeline.execution.happens_before.lamport(rows)
        return np.lexsort(
            (rows, lamport) if self._time is None else (rows, lamport, self._time[at])
        )


def _usable(timeline: Timeline, name: str, at: Int64) -> bool:
    column = timeline.trace.get(name)
    if column is None or column.texts is not None or column.array.dtype != np.int64 or not len(at):
        return False
    reading = timeline.numbers(name)[at]
    is_in_range = (reading > -MAX_READING) & (reading < MAX_READING)
    return bool((timeline.present(name)[at] & is_in_range).all())


def _describe(clocks: Clocks, processes: Int64, asked: bool) -> str:
    if clocks.basis is Basis.REFUTED:
        return (
            "happens-before only, because some messages are stamped as received before they were "
            "sent"
        )
    one_process = len(processes) < 2 and clocks.skew.common < UNDECLARED
    if one_process or (clocks.basis is Basis.ASSUMED and not asked):
        return ONE_CLOCK
    return f"clocks that differ by at most {duration(clocks.skew.largest_declared(processes))}"
