"""The orders in which events may have taken effect.

These orders respect happens-before and the events' time windows.
"""

from collections.abc import Mapping, Sequence
from math import inf

import numpy as np

from tracekit.checks.rules.real_time import RealTime
from tracekit.checks.rules.timeline import Timeline
from tracekit.execution import Execution
from tracekit.monitors.events import Event, happens_before, is_operation, rows_of
from tracekit.order.physical_clocks.sources import ONLY_MESSAGES

Window = tuple[float, float]
"""The earliest and the latest time at which an event may have taken effect, inclusive."""
ANY_TIME: Window = (-inf, inf)

Cut = tuple[int, ...]
"""How far a run has progressed: the next event of every unfinished chain, in ascending order."""


def recorded_windows(
    execution: Execution, events: Sequence[Event]
) -> tuple[dict[Event, Window], str]:
    """Each event's window by the recording's best clock, and a description of that clock."""
    timeline = execution.derive(Timeline)
    at = timeline.positions[np.array([rows_of(event) for event in events], np.int64)]
    time = RealTime(timeline, at.ravel(), in_file_order=all(map(is_operation, events)))
    times = time.moments(at)
    if times is None:
        return dict.fromkeys(events, ANY_TIME), ONLY_MESSAGES
    moments, skew = times
    return {
        e: (start, end + skew) for e, (start, end) in zip(events, moments.tolist(), strict=True)
    }, time.text


class Schedule:
    """Events in totally ordered chains: one per process, or more if its operations overlap.

    Parameters
    ----------
    events: in an order that respects happens-before.

    Attributes
    ----------
    events: sorted by the ends of their windows, which is the order to try first. An event's number
        is its index here.
    certain: how many events certainly took effect. The rest, operations without a response, come
        after them.
    start: the cut before all events.
    """

    def __init__(self, events: Sequence[Event], windows: Mapping[Event, Window]) -> None:
        # Events that certainly happened come first, by deadline. The others have no deadline.
        certain = [event for event in events if event["kind"] != "info"]
        uncertain = [event for event in events if event["kind"] == "info"]
        certain.sort(key=lambda event: windows[event][1])
        self.events = certain + uncertain
        self.certain = len(certain)
        self._deadline = [windows[event][1] for event in certain] + [inf] * len(uncertain)
        self._earliest = [windows[event][0] for event in self.events]

        # Going backward, link each process's events into chains. `heads` has the start of each chain.
        self._next: list[Cut] = [()] * len(events)
        numbers = {event: number for number, event in enumerate(self.events)}
        heads: dict[str, list[int]] = {}
        for event in reversed(events):
            number = numbers[event]
            own = heads.setdefault(event["process"], [])
            later = next(
                (h for h in own if h < self.certain and happens_before(event, self.events[h])), None
            )
            if later is not None:
                own.remove(later)
                self._next[number] = (later,)
                self._deadline[number] = min(self._deadline[number], self._deadline[later])
            own.append(number)
        self.start: Cut = tuple(sorted(head for own in heads.values() for head in own))

    def due(self, cut: Cut) -> list[int]:
        """The events that the windows allow to come next. O(chains)."""
        deadline = min(map(self._deadline.__getitem__, cut))
        return [number for number in cut if self._earliest[number] <= deadline]

    def ready(self, cut: Cut, number: int) -> bool:
        """Whether everything that happens before an event is done. O(chains)."""
        event = self.events[number]
        return not any(happens_before(self.events[other], event) for other in cut)

    def after(self, cut: Cut, number: int) -> Cut:
        """The cut after one more event."""
        at = cut.index(number)
        return tuple(sorted(cut[:at] + cut[at + 1 :] + self._next[number]))

    def finished(self, cut: Cut) -> bool:
        """Whether all events that certainly took effect are done."""
        return not cut or cut[0] >= self.certain

    def order(self) -> tuple[list[Event], Event | None]:
        """One possible order, earliest first.

        If the windows allow none, also the event at which it gets stuck.
        """
        ordered: list[Event] = []
        cut = self.start
        while cut:
            due = sorted(self.due(cut), key=self._earliest.__getitem__)
            number = next((number for number in due if self.ready(cut, number)), None)
            if number is None:
                return ordered, self.events[min(cut, key=self._deadline.__getitem__)]
            ordered.append(self.events[number])
            cut = self.after(cut, number)
        return ordered, None
