"""A protocol's design and the plan for one run of it. Every runtime starts from these."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from random import Random
from typing import Any

from reference_impls.runtime.byzantine import Byzantine, Strategy, chosen
from reference_impls.runtime.faults import FAULTS, HOLD, Ambush, Nemesis
from reference_impls.runtime.network import Network
from reference_impls.runtime.process import Process
from reference_impls.runtime.schedule import Schedule
from reference_impls.runtime.watch import Invariant
from reference_impls.runtime.world import Workload
from tracekit.protocols import Mutant, Setting, Simulation

Progress = Callable[[int, int], None]


MakeNode = Callable[..., Process]
"""Creates an incarnation of a node from its name, all node names, its random generator and any
further arguments."""


@dataclass(frozen=True)
class Bug:
    """A mutant, its implementation, and the conditions that give it a chance to show.

    The bug is never forced.

    Attributes
    ----------
    node: the buggy node, or None if the bug is not in the nodes.
    workload: the buggy workload, or None if the bug is not in the clients.
    faults, ambushes: the run's faults, unless the caller names some. With None, they are drawn as
        for the correct protocol.
    fifo: whether channels keep their order. None means the same as in the correct protocol.
    settings: the protocol settings under which the bug can show. The caller's settings override
        them.
    """

    mutant: Mutant
    node: MakeNode | None = None
    faults: tuple[str, ...] | None = None
    ambushes: tuple[Ambush, ...] = ()
    workload: Callable[[Simulation], Workload] | None = None
    fifo: bool | None = None
    settings: Mapping[str, str] = field(default_factory=dict)


def by_name(*bugs: Bug) -> dict[str, Bug]:
    """Indexes bugs by the names of their mutants."""
    return {bug.mutant.name: bug for bug in bugs}


@dataclass(frozen=True)
class Design:
    """A protocol as its package declares it.

    `reference.py` turns it into a `tracekit.protocols.Protocol`.

    Attributes
    ----------
    domain: the prefix of its event names.
    claims: globs of the checks that a correct run passes.
    not_claimed: gives the claims that do not apply under the given settings.
    node: creates a node.
    workload: creates the workload that drives the nodes.
    bugs: the bugs, by mutant name.
    tolerates: the names of the faults that a correct run must tolerate.
    not_tolerated: gives the faults that it does not tolerate under the given settings.
    ambushes: sets of ambushes, which the seeds add in turn to the faults that they draw.
    f: gives how many of n nodes may be faulty.
    repair_ns: the time that it needs to replace the data that a node has lost in a crash.
    strategies: the Byzantine strategies by name, if it tolerates Byzantine nodes. `settings` then
        includes `byzantine.settings`.
    model: the sequential specification of the clients' operations, if there is one.
    arguments: gives the further arguments of `node`, from the simulation and the node's index.
    channels: the declared channel properties. ``fifo`` also makes the simulated network FIFO.
    quiescent: whether the run continues without clients or faults until it is idle.
    bounds: its assumptions about clocks, by name, as the trace declares them.
    synchronised: whether it assumes that clocks never drift apart, as purely timer-driven rounds
        do.
    settings: its further settings, by name.
    transports: where it can run. A workload that signals its own end can run anywhere.
    scheduler: wraps the network to control when messages arrive. It applies to simulated runs only.
    networks: the networks on which its claims hold, default first. Any other network breaks an
        assumption.
    invariant: what must be true of the nodes after each step.
    claims_progress: whether a search takes a stuck run for a bug.
    is_own: whether a user wrote it.
    is_timed: whether it has no clients, and runs for a fixed time.
    """

    node: MakeNode
    workload: Callable[[Simulation], Workload]
    name: str = ""
    summary: str = ""
    reference: str = ""
    domain: str = "node"
    claims: tuple[str, ...] = ()
    bugs: Mapping[str, Bug] = field(default_factory=dict)
    not_claimed: Callable[[Mapping[str, str]], Sequence[str]] = lambda settings: ()
    tolerates: Sequence[str] = tuple(FAULTS)
    not_tolerated: Callable[[Mapping[str, str]], Sequence[str]] = lambda settings: ()
    ambushes: tuple[tuple[Ambush, ...], ...] = ((),)
    f: Callable[[int], int] = lambda nodes: (nodes - 1) // 2
    repair_ns: int = 0
    strategies: Mapping[str, type[Strategy]] = field(default_factory=dict)
    model: str | None = None
    arguments: Callable[[Simulation, int], Mapping[str, Any]] = lambda simulation, index: {}
    channels: Mapping[str, bool] = field(default_factory=dict)
    quiescent: bool | None = None
    bounds: Mapping[str, int] = field(default_factory=dict)
    synchronised: bool = False
    settings: Mapping[str, Setting] = field(default_factory=dict)
    transports: tuple[str, ...] = ("sim", "tcp")
    scheduler: Callable[[Simulation, Network], Network] = lambda simulation, network: network
    networks: tuple[str, ...] = ("async", "sync", "partial-sync")
    default_nodes: int = 3
    minimum_nodes: int = 1
    invariant: Invariant | None = None
    claims_progress: bool = True
    is_own: bool = False
    is_timed: bool = False

    def tolerated(self, settings: Mapping[str, str]) -> Sequence[str]:
        """The faults that it tolerates under these settings.

        Missing settings take their defaults.
        """
        chosen = {
            name: settings.get(name, setting.default) for name, setting in self.settings.items()
        }
        excepted = self.not_tolerated(chosen)
        return [fault for fault in self.tolerates if fault not in excepted]


@dataclass(frozen=True)
class Plan:
    """One run: the protocol, the requested simulation, the bug and the faults."""

    design: Design
    simulation: Simulation
    bug: Bug | None
    schedule: Schedule
    progress: Progress | None = None

    @property
    def nodes(self) -> tuple[str, ...]:
        """The node names: n1, n2, ..."""
        return tuple(f"n{i + 1}" for i in range(self.simulation.nodes))

    @property
    def tolerates(self) -> Sequence[str]:
        """The faults that the protocol tolerates under this run's settings."""
        named = self.design.tolerated(self.simulation.settings)
        implied = [name for name, fault in FAULTS.items() if set(fault.like) & set(named)]
        if "async" not in self.design.networks and HOLD in implied:
            implied.remove(HOLD)
        return list(dict.fromkeys([*named, *implied]))

    @property
    def fault_pace(self) -> float:
        """Scales the pauses between random faults. See `Nemesis.pace`."""
        pace = max(1.0, self.simulation.operations / 1000)
        if self.design.is_timed:  # An election may be over before a fault is due at the usual pace.
            pace /= (1, 10, 100)[self.simulation.seed % 3]
        return pace

    @property
    def repair_ns(self) -> int:
        """How long crashes must pause after a restart. Ordinary ones have their own pauses."""
        is_dense = self.schedule.pace or "mid-step-crash" in self.schedule.kinds
        return self.design.repair_ns if is_dense else 0

    @property
    def fifo(self) -> bool:
        """Whether channels keep messages in order."""
        if self.bug is not None and self.bug.fifo is not None:
            return self.bug.fifo
        return self.design.channels.get("fifo", False)

    @property
    def byzantine(self) -> Mapping[str, str]:
        """The Byzantine nodes, each with the name of its strategy."""
        if not self.design.strategies:
            return {}
        simulation = self.simulation
        if self.schedule.pace:  # The search drew them from the seed, and so must its replay.
            simulation = replace(simulation, faults=None)
        by_index = chosen(simulation, self.design.f(simulation.nodes), list(self.design.strategies))
        return {self.nodes[index]: strategy for index, strategy in by_index.items()}

    def random(self, purpose: str) -> Random:
        """An independent random generator per purpose, so an extra draw in one affects no other."""
        return Random(f"{self.simulation.seed}/{purpose}")

    def make_node(self, index: int, random: Random) -> Process:
        """Creates a new incarnation of a node."""
        make = self.bug.node if self.bug and self.bug.node else self.design.node
        name = self.nodes[index]
        byzantine = self.byzantine
        node = make(name, self.nodes, random, **self.design.arguments(self.simulation, index))
        if name not in byzantine:
            return node
        partners = [other for other in byzantine if other != name]
        return Byzantine(
            node, self.design.strategies[byzantine[name]](name, self.nodes, partners, random)
        )

    def begin_faults(self, nemesis: Nemesis) -> None:
        """Records the Byzantine nodes, and starts the other faults if the run has operations."""
        for name, strategy in self.byzantine.items():
            nemesis.note("byzantine", **{"fault.process": name, "fault.strategy": strategy})
        if self.simulation.operations:
            self.schedule.begin(nemesis)

    def make_workload(self) -> Workload:
        """Creates the workload."""
        make = self.bug.workload if self.bug and self.bug.workload else self.design.workload
        return make(self.simulation)
