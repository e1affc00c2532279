"""Puts the events of a path on the caller's clock.

Times of different clocks are never subtracted. A round trip is still known, because each side can
measure its own part::

    c1   send at 0 ms                                receive at 50 ms
    n1                  receive at 900, send at 910

n1 worked for 10 ms, so the two messages took 40 ms together. Each is given half of that, just as a
server's span is centred in its client's.
"""

from collections.abc import Hashable, Sequence
from itertools import pairwise

import numpy as np

from tracekit.execution import Execution
from tracekit.order.physical_clocks.shared_clock import Basis, are_unbounded_sources, compare_clocks
from tracekit.order.precedence.real_time import physical_clock
from tracekit.trace.run import MACHINE

MAX_SKEW_SHARE = 0.1
"""Clocks that differ by less than this share of a call's latency are compared."""


class Clocks:
    """Which processes read the same clock.

    Attributes
    ----------
    time: the column that measures durations, if there is one.
    bound_ns: how far different clocks may be apart; None if nothing says so.
    """

    def __init__(self, execution: Execution) -> None:
        trace = execution.trace
        column = physical_clock(trace)
        self.time = trace.get(column)
        self._names: list[Hashable] = [""] * len(trace.processes)
        self.bound_ns: int | None = 0
        if column != "time_ns":
            return

        everyone = np.arange(len(trace.processes))
        asked_ns = execution.options.skew_ns
        clocks = compare_clocks(trace, everyone, asked_ns, lambda: execution.happens_before)
        is_unbounded = are_unbounded_sources(trace, everyone, asked_ns)
        self.bound_ns = None if is_unbounded else clocks.bound_ns
        if self.bound_ns == 0:
            return
        for code, process in enumerate(trace.processes):
            source = trace.run.sources.get(process, "")
            is_trusted = is_unbounded and clocks.basis is not Basis.REFUTED
            is_machine = source.startswith(MACHINE) and process not in trace.run.clocks
            self._names[code] = (
                source if is_trusted or is_machine else int(clocks.skew.domain[code])
            )

    def name(self, processes: Sequence[int], readings: Sequence[int]) -> list[Hashable]:
        """Returns the clock of each event of a chain. Equal values mean that times can be compared."""
        is_close = self.bound_ns is not None and (
            self.bound_ns <= MAX_SKEW_SHARE * (readings[-1] - readings[0])
        )
        clocks = ["" if is_close else self._names[process] for process in processes]

        # A message that arrives before it was sent refutes whatever was declared or assumed.
        links = zip(pairwise(processes), pairwise(clocks), pairwise(readings), strict=True)
        for (sender, receiver), (sent_by, received_by), (sent, received) in links:
            is_compared = sender != receiver and sent_by == received_by
            if is_compared and sent - received > (self.bound_ns or 0):
                return list(processes)
        return clocks


class Timing:
    """The times of a chain whose first and last events share a clock.

    Parameters
    ----------
    readings, clocks: each event's time, and the clock that gave it.

    Attributes
    ----------
    times: each event's time since the first. They never decrease.
    shared: for each link whose time is only an even share, the positions of all links that share it.
    """

    def __init__(self, readings: Sequence[int], clocks: Sequence[Hashable]) -> None:
        self._readings = readings
        self._clocks = clocks
        self.times = [0] * len(readings)
        self.shared: dict[int, list[int]] = {}
        last = len(readings) - 1
        self._place_visit(0, last, 0, self._measure(0, last))

    def _measure(self, first: int, last: int) -> int:
        return max(self._readings[last] - self._readings[first], 0)

    def _place_visit(self, first: int, last: int, start: int, end: int) -> None:
        """Places the events from `first` to `last`, which share a clock, between two times."""
        on_clock = [k for k in range(first, last + 1) if self._clocks[k] == self._clocks[first]]
        self.times[first] = start
        for left, right in pairwise(on_clock):
            # A clock may have been set back, or may run faster than the caller's.
            time = start + self._measure(first, right)
            self.times[right] = min(max(time, self.times[left]), end)
            if right > left + 1:
                self._place_round_trip(left, right)

    def _place_round_trip(self, left: int, right: int) -> None:
        """Places the visits to other clocks between two events that have their times."""
        last_on = {self._clocks[k]: k for k in range(left + 1, right)}
        visits = []
        first = left + 1
        while first < right:
            visits.append((first, last_on[self._clocks[first]]))
            first = visits[-1][1] + 1

        hops = [left, *(last for _, last in visits)]
        self.shared |= dict.fromkeys(hops, hops)
        time = self.times[left]
        end = self.times[right]
        in_visits = sum(self._measure(*visit) for visit in visits)
        hop_ns = max(end - time - in_visits, 0) // len(hops)
        for first, last in visits:
            start = time + hop_ns
            time = min(start + self._measure(first, last), end)
            self._place_visit(first, last, start, time)
