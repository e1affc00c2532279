"""The faults that bear on progress: those that last to the end, and the repairs before it."""

import numpy as np

from tracekit.base.arrays import Int64, concat
from tracekit.base.words import listed
from tracekit.checks.rules.work import NO_ROWS, chronology_of
from tracekit.execution import Execution
from tracekit.order.faults.episodes import FAULTS, Episode, episodes
from tracekit.order.faults.fault_periods import CONDITIONS, MOMENTARY, lasting_episodes
from tracekit.trace.schema import NEMESIS, Kind
from tracekit.trace.trace import Trace, has_several_logs

STOPPED = {
    "crash": "crashed",
    "kill": "was killed",
    "disconnect": "was disconnected",
    "pause": "was paused",
}
HINDERED = ("slow", "delay")
"""A process with such a fault still owes its work."""
SIGNS_OF_LIFE = 10
"""A process with this many events after its crash has restarted without a record of it."""
SHUTDOWN_LINES = 40
MAX_FAULTS = 2000
"""Only the last events of this many faults are paired."""


class Faults:
    """The recorded faults of a run.

    Attributes
    ----------
    lasting: those that were never repaired.
    stopped: the processes that they put out of action or in a minority, and the Byzantine ones.
    repairs: the events at which the others ended, in order.
    last: the last event of any fault, or -1.
    """

    def __init__(self, execution: Execution) -> None:
        self.execution = execution
        trace = execution.trace
        order = execution.derive(chronology_of)
        rows = order.sort(np.flatnonzero(trace.is_kind(*FAULTS)))
        self.last = int(rows[-1]) if len(rows) else -1
        rows = rows[~trace.named(*MOMENTARY, *CONDITIONS)[rows]]

        self._paired = lasting_episodes(episodes(trace, _latest(execution, rows).tolist()))
        self.lasting = [episode for episode in self._paired if self._lasts(episode)]
        self.stopped = {name for episode in self.lasting for name in _find_victims(episode)}
        self.stopped.update(trace.byzantine)
        self._restarts = rows[trace.kind[rows] == Kind.RESTART]
        self.repairs = order.sort(concat(self._restarts, _ends(self._paired)))

    def _lasts(self, episode: Episode) -> bool:
        """Whether a fault is still in force at the end of the run."""
        if episode.end is not None or episode.state not in ("crash", "kill"):
            return episode.end is None and not _is_finished_pause(self.execution.trace, episode)
        trace = self.execution.trace
        own = np.flatnonzero(trace.process == trace.process_code(episode.process))
        is_later = self.execution.derive(chronology_of).are_after(own, episode.start)
        return int(is_later.sum()) < SIGNS_OF_LIFE

    def repairs_of(self, process: str) -> Int64:
        """The events at which a process came back."""
        trace = self.execution.trace
        own = [episode for episode in self._paired if process in _find_victims(episode)]
        is_own = trace.process[self._restarts] == trace.process_code(process)
        return concat(self._restarts[is_own], _ends(own))

    def describe(self) -> list[tuple[str, int]]:
        """A sentence and an event for each sort of fault that lasts."""
        by_state: dict[str, list[Episode]] = {}
        for episode in self.lasting:
            by_state.setdefault(episode.state, []).append(episode)
        return [(self._describe(alike), alike[-1].start) for alike in by_state.values()]

    def _describe(self, alike: list[Episode]) -> str:
        names = sorted({episode.process for episode in alike} - {""})
        verb = STOPPED.get(alike[0].state)
        if not names or not verb:
            return f"A fault lasted to the end ({self.execution.text(alike[-1].start)})."
        if len(names) > 1:
            verb = verb.replace("was", "were")
        return f"{listed(names)} {verb} and did not come back."


def _is_finished_pause(trace: Trace, episode: Episode) -> bool:
    """Whether a pause states its length in place of an end, and the run outlasts it."""
    clock = trace.get("true_time_ns" if "true_time_ns" in trace else "time_ns")
    length = trace.get("fault.service_ns")
    if episode.name != "fault.pause" or clock is None or length is None:
        return False
    start = episode.start
    is_stated = clock.filled[start] and length.filled[start]
    return bool(is_stated and clock.array[start] + length.array[start] <= clock.array.max())


def find_shutdown(execution: Execution) -> Int64:
    """The crashes with which a test stops all that is left of a logged run, in order."""
    trace = execution.trace
    line = trace.get("line")
    is_crash = trace.is_kind(Kind.CRASH)
    if line is None or not trace.run.is_described or is_crash.all() or not is_crash.any():
        return NO_ROWS
    order = execution.derive(chronology_of)
    crashes = order.sort(np.flatnonzero(is_crash))
    crashes = crashes[order.are_after(crashes, order.last(np.flatnonzero(~is_crash)))]
    if not len(crashes) or set(trace.processes) - {NEMESIS} - execution.derive(Faults).stopped:
        return NO_ROWS
    if has_several_logs(trace):
        return crashes
    return crashes.compress(line.array[crashes] >= line.array[crashes[-1]] - SHUTDOWN_LINES)


def _latest(execution: Execution, rows: Int64) -> Int64:
    """The last `MAX_FAULTS` events, and each process's last one before them."""
    earlier = rows[:-MAX_FAULTS][::-1]
    lasts = np.unique(execution.trace.process[earlier], return_index=True)[1]
    return concat(earlier[np.sort(lasts)][::-1], rows[-MAX_FAULTS:])


def _ends(paired: list[Episode]) -> Int64:
    ends = [one.end for one in paired if one.end is not None and one.state != "crash"]
    return np.array(ends, np.int64)


def _find_victims(episode: Episode) -> list[str]:
    if episode.process:
        return [] if episode.state in HINDERED else [episode.process]
    sides = sorted((side.split() for side in episode.groups), key=len)
    return [name for side in sides[:-1] for name in side]
