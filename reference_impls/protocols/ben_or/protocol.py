"""The design of Ben-Or's consensus: its claims, faults, mutants and workload."""

from collections import Counter
from collections.abc import Mapping
from typing import Any

from reference_impls.protocols.ben_or.mutants import BUGS
from reference_impls.protocols.ben_or.node import BenOr
from reference_impls.protocols.ben_or.scheduler import scheduled
from reference_impls.runtime.faults import FAULTS
from reference_impls.runtime.network import SECOND
from reference_impls.runtime.plan import Design
from reference_impls.runtime.world import Stage, WithoutClients
from tracekit.protocols import Setting, Simulation

GRACE = SECOND // 200
"""The run continues for this long, so that lagging processes can decide too."""
STALL_TIMEOUT = 5 * SECOND
"""If no round starts for this long, too many processes are permanently down."""


class Rounds(WithoutClients):
    """Runs until one process has completed the requested number of rounds, across all instances."""

    def __init__(self, simulation: Simulation) -> None:
        self.total = simulation.operations
        self.begun: Counter[str] = Counter()
        self.over = False

    def begin(self, stage: Stage) -> None:
        """The processes are their own clients."""
        self.stage = stage
        stage.on_event("consensus.round", self._begun)
        self._watch(-1)

    def _begun(self, name: str) -> None:
        self.begun[name] += 1
        self.stage.progress(min(self.begun[name] - 1, self.total), self.total)
        if self.begun[name] > self.total:
            self.stage.later(0, self._end)

    def _end(self) -> None:
        if not self.over:
            self.over = True
            self.stage.heal(lambda: self.stage.end(GRACE if self.total else 0))

    def _watch(self, before: int) -> None:
        rounds = self.begun.total()
        if rounds == before:
            self._end()
        elif not self.over:
            self.stage.later(STALL_TIMEOUT, lambda: self._watch(rounds))


def _arguments(simulation: Simulation, index: int) -> Mapping[str, Any]:
    return {"index": index, "coin": simulation.settings["coin"] == "flipped"}


DESIGN = Design(
    name="ben-or",
    summary="Binary consensus, randomized or deterministic, with an optional adversarial scheduler",
    reference=(
        "Ben-Or, Another Advantage of Free Choice, 1983; "
        "Fischer, Lynch & Paterson, Impossibility of Distributed Consensus with One Faulty "
        "Process, 1985"
    ),
    domain="consensus",
    claims=("clock.*", "channel.delivery", "consensus.*"),
    node=BenOr,
    workload=Rounds,
    bugs=BUGS,
    tolerates=tuple(fault for fault in FAULTS if fault != "disk-loss"),
    arguments=_arguments,
    scheduler=scheduled,
    settings={
        "coin": Setting(
            "Choose how ties are broken: each process flips a coin, as in Ben-Or's protocol "
            "(flipped), or adopts the estimate of a rotating coordinator, "
            "which is deterministic (coordinator).",
            ("flipped", "coordinator"),
        ),
        "scheduler": Setting(
            "Choose how messages are scheduled. `fair` delivers them in random order. "
            "`undecided` prevents a decision for as long as delays are unbounded. "
            "`zero` and `one` do the same, but let that value win after half of the rounds "
            "(--operations).",
            ("fair", "undecided", "zero", "one"),
        ),
    },
    transports=("sim",),
    minimum_nodes=3,
)
