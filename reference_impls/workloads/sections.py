"""Critical sections of processes that are their own clients. The run ends by itself after the last one."""

from __future__ import annotations

from reference_impls.runtime.network import SECOND
from reference_impls.runtime.world import Stage
from tracekit.protocols import Simulation

DEADLOCK_TIMEOUT = 5 * SECOND
"""If no section ends for this long, the processes are considered deadlocked, as with some mutants."""


class SectionsWorkload:
    """Counts critical sections until all have ended. The client count is ignored."""

    def __init__(self, simulation: Simulation) -> None:
        self.total = simulation.operations
        self.finished = 0

    def begin(self, stage: Stage) -> None:
        """No message is lost here, so the run becomes idle by itself once the faults stop."""
        self.stage = stage
        stage.on_event("lock.release", self._released)
        if self.total:
            self._watch(-1)
        else:
            stage.rest()

    def completed(self, operations: int) -> None:
        """There are no clients."""

    def ended(self, name: str) -> None:
        """No process finishes by itself."""

    def _released(self, name: str) -> None:
        self.finished += 1
        self.stage.progress(self.finished, self.total)
        if self.finished == self.total:
            self._wind_down()

    def _wind_down(self) -> None:
        self.stage.heal()
        self.stage.rest()

    def _watch(self, before: int) -> None:
        if self.finished == self.total:
            return
        if self.finished == before:
            self._wind_down()
            return
        finished = self.finished
        self.stage.later(DEADLOCK_TIMEOUT, lambda: self._watch(finished))
