"""The design of the Byzantine generals: its claims, faults, mutants and workload."""

from collections.abc import Mapping
from typing import Any

from reference_impls.protocols.byzantine_generals.node import ROUND, General
from reference_impls.protocols.byzantine_generals.traitors import BUGS, STRATEGIES
from reference_impls.runtime.byzantine import settings
from reference_impls.runtime.plan import Design
from reference_impls.runtime.world import Stage, WithoutClients
from tracekit.protocols import Simulation


def traitors(generals: int) -> int:
    """The largest m for which there are more than 3m generals (3)."""
    return (generals - 1) // 3


def expected(simulation: Simulation) -> int:
    """The m for which the generals run OM(m): the number of traitors allowed, even if too many."""
    return traitors(simulation.nodes) + (simulation.settings["faulty"] == "f+1")


class Battles(WithoutClients):
    """Runs one battle after another, without clients."""

    def __init__(self, simulation: Simulation) -> None:
        self.simulation = simulation
        self.fought = 0

    def begin(self, stage: Stage) -> None:
        """The generals keep their own time, so this only waits for them."""
        self.stage = stage
        stage.later(ROUND, self._wait)

    def _wait(self) -> None:
        self.stage.progress(self.fought, self.simulation.operations)
        if self.fought == self.simulation.operations:
            self.stage.heal(lambda: self.stage.end(ROUND))
            return
        self.fought += 1
        self.stage.later((expected(self.simulation) + 2) * ROUND, self._wait)


def _arguments(simulation: Simulation, index: int) -> Mapping[str, Any]:
    return {"m": expected(simulation), "battles": simulation.operations}


DESIGN = Design(
    name="byzantine-generals",
    summary="Byzantine agreement with the oral messages algorithm",
    reference="Lamport, Shostak & Pease, The Byzantine Generals Problem, 1982",
    domain="generals",
    claims=("clock.*", "channel.delivery", "generals.*"),
    node=General,
    workload=Battles,
    bugs=BUGS,
    tolerates=(),
    f=traitors,
    strategies=STRATEGIES,
    arguments=_arguments,
    settings=settings(STRATEGIES),
    networks=("sync",),
    synchronised=True,  # A3: the absence of a message can be detected (6)
    default_nodes=4,
    minimum_nodes=3,
)
