"""Says which faults a server suffered just before, during or after one of its responses."""

from tracekit.analysis.causes.calls import time_at
from tracekit.analysis.causes.disturbances import STATES, Disturbances
from tracekit.base.arrays import unique
from tracekit.base.words import listed, rough_duration
from tracekit.execution import Execution
from tracekit.order.faults.episodes import Episode
from tracekit.order.physical_clocks.shared_clock import compare_clocks

Remark = tuple[int, str]
"""The row at which a fault began, and a sentence about it."""


class NearbyFaults:
    """The faults of one process, as far as they were timed by the same clock as some event.

    Attributes
    ----------
    earlier, current, later: those that had ended by that event, were in force at it, and began
        after it.
    """

    def __init__(self, execution: Execution, process: str, row: int) -> None:
        self.trace = execution.trace
        self.process = process
        self.row = row
        self.earlier: list[Episode] = []
        self.current: list[Episode] = []
        self.later: list[Episode] = []
        own = [
            one for one in execution.derive(Disturbances).episodes if _describe_state(one, process)
        ]
        if not own or not _share_clock(execution, [row, *(one.start for one in own)]):
            return

        for episode in own:
            if self.measure(row, episode.start) > 0:
                self.later.append(episode)
            elif episode.end is not None and self.measure(episode.end, row) >= 0:
                self.earlier.append(episode)
            else:
                self.current.append(episode)

    def describe_latest(self, subject: str, event: str) -> list[Remark]:
        """Words the fault in force at the event, or else the last one before it.

        subject: ``It`` or a name.
        """
        if self.current:
            episode = self.current[-1]
            state = _describe_state(episode, self.process)
            return [(episode.start, f"{subject} was {state} at the time of {event}.")]
        if not self.earlier:
            return []
        episode = min(self.earlier, key=self._measure_since_end)
        gap = rough_duration(self._measure_since_end(episode))
        until = "" if episode.end == episode.start else ", until"
        return [
            (
                episode.start,
                f"{subject} had been {self.describe(episode)}{until} {gap} before {event}.",
            )
        ]

    def describe_next(self, subject: str, event: str, limit: int) -> list[Remark]:
        """Words the first fault after the event, if it began before the row `limit`."""
        if not self.later or self.measure(self.later[0].start, limit) < 0:
            return []
        episode = self.later[0]
        gap = rough_duration(self.measure(self.row, episode.start))
        return [
            (
                episode.start,
                f"{subject} was {self.describe(episode)}, starting {gap} after {event}.",
            )
        ]

    def describe(self, episode: Episode) -> str:
        """Returns ``paused for 3 s``, or ``paused`` if the end is not recorded."""
        state = _describe_state(episode, self.process)
        if episode.end is None or episode.end == episode.start:
            return state
        return f"{state} for {rough_duration(self.measure(episode.start, episode.end))}"

    def measure(self, first: int, last: int) -> int:
        """Returns the nanoseconds from one row to another."""
        return (time_at(self.trace, last) or 0) - (time_at(self.trace, first) or 0)

    def _measure_since_end(self, episode: Episode) -> int:
        assert episode.end is not None, "the fault is over"
        return self.measure(episode.end, self.row)


def _share_clock(execution: Execution, rows: list[int]) -> bool:
    trace = execution.trace
    if time_at(trace, rows[0]) is None:
        return False
    if "true_time_ns" in trace:
        return True
    processes = unique(trace.process[rows])
    skew = execution.options.skew_ns
    comparison = compare_clocks(trace, processes, skew, lambda: execution.happens_before)
    return comparison.bound_ns == 0


def _describe_state(episode: Episode, process: str) -> str:
    """Returns a state such as ``paused`` or ``cut off from n2 and n3``.

    It returns nothing if the fault is not known to hit the process.
    """
    if episode.process == process:
        return STATES.get(episode.state, "")
    sides = [group.split() for group in episode.groups]
    if episode.is_one_way:
        senders, receivers = sides
        if process in receivers:
            return f"unable to hear from {listed(senders)}"
        return f"unable to reach {listed(receivers)}" if process in senders else ""
    reachable = {name for side in sides if process in side for name in side}
    others = sorted({name for side in sides for name in side} - reachable)
    if episode.name != "fault.partition" or not reachable or not others:
        return ""
    return f"cut off from {listed(others)}"
