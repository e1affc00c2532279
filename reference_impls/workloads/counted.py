"""Processes that are their own clients, such as those of a mutex.

The run ends by itself after the last operation.
"""

from reference_impls.runtime.network import SECOND
from reference_impls.runtime.world import Stage, WithoutClients
from tracekit.protocols import Simulation

DEADLOCK_TIMEOUT = 5 * SECOND
"""If no operation ends for this long, the processes are considered deadlocked, as with some
mutants."""


class CountedWorkload(WithoutClients):
    """Counts the events that end an operation, until all have happened.

    The client count is ignored.
    """

    def __init__(self, simulation: Simulation, event: str) -> None:
        self.event = event
        self.total = simulation.operations
        self.finished = 0

    def begin(self, stage: Stage) -> None:
        """No message is lost here, so the run becomes idle by itself once the faults stop."""
        self.stage = stage
        stage.on_event(self.event, self._count)
        if self.total:
            self._watch(-1)
        else:
            stage.rest()

    def _count(self, name: str) -> None:
        self.finished += 1
        self.stage.progress(self.finished, self.total)
        if self.finished == self.total:
            self._wind_down()

    def _wind_down(self) -> None:
        self.stage.heal(self.stage.rest)

    def _watch(self, before: int) -> None:
        if self.finished == self.total:
            return
        if self.finished == before:
            self._give_up()
            return
        finished = self.finished
        self.stage.later(DEADLOCK_TIMEOUT, lambda: self._watch(finished))

    def _give_up(self) -> None:
        self._wind_down()
