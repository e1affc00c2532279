"""Consensus clients.

Each proposes a value for instance 1, then for 2, and so on, and learns what was chosen.

All clients go through the same instances, so several proposers compete for each. A client that
times out leaves its operation open (info). Its process ends, and a new one continues with the next
instance.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from functools import partial
from random import Random
from typing import Any

from reference_impls.runtime.effects import (
    CancelTimer,
    Done,
    Effect,
    Message,
    Operation,
    Send,
    SetTimer,
)
from reference_impls.runtime.network import MILLISECOND, SECOND
from reference_impls.runtime.process import Stable
from reference_impls.runtime.world import Stage, Workload
from tracekit.protocols import Simulation

THINK = (100_000, 2 * MILLISECOND)
"""The range of the pause between two proposals."""
RETRY = 150 * MILLISECOND
"""Another node is asked after this long without a response."""
GIVE_UP = 1_500 * MILLISECOND
"""An operation is left open after this long without a response."""
SETTLE = SECOND
"""How long the run continues without faults or clients."""


@dataclass
class Share:
    """The remaining work of one client, shared by all its processes.

    Attributes
    ----------
    left: how many instances it has yet to start.
    instance: its latest instance.
    """

    index: int
    clients: int
    left: int
    instance: int = 0

    @property
    def value(self) -> str:
        """A value that no client proposes at any other time."""
        return str(self.instance * self.clients + self.index)


class ProposalClient:
    """One client process.

    Parameters
    ----------
    request: builds the protocol's message from an instance and a value. Responses have `instance`
        and `value`.
    """

    def __init__(
        self,
        name: str,
        servers: Sequence[str],
        share: Share,
        request: Callable[[int, str], Message],
        random: Random,
    ) -> None:
        self.name = name
        self.servers = servers
        self.share = share
        self.request = request
        self.random = random
        self.waiting = False

    def on_start(self, stable: Stable) -> Sequence[Effect]:
        """Starts after a short pause."""
        return [self._pause()]

    def on_timer(self, now_ns: int, name: str) -> Sequence[Effect]:
        """Starts the next instance, retries at another node, or gives up."""
        share = self.share
        if name == "retry":
            return self._ask()
        if name == "give-up":
            return [
                Operation("info", share.instance, "propose", str(share.instance), share.value),
                Done(),
            ]
        if not share.left:
            return [Done()]
        share.left -= 1
        share.instance += 1
        self.waiting = True
        invoke = Operation("invoke", share.instance, "propose", str(share.instance), share.value)
        return [invoke, SetTimer("give-up", GIVE_UP), *self._ask()]

    def on_message(self, now_ns: int, sender: str, message: Any) -> Sequence[Effect]:
        """Learns the chosen value.

        Duplicate responses and those to earlier requests are ignored.
        """
        instance = self.share.instance
        if not self.waiting or message.instance != instance:
            return []
        self.waiting = False
        end = Operation("ok", instance, "propose", str(instance), message.value)
        return [CancelTimer("retry"), CancelTimer("give-up"), end, self._pause()]

    def _ask(self) -> Sequence[Effect]:
        server = self.random.choice(self.servers)
        return [
            Send(server, self.request(self.share.instance, self.share.value)),
            SetTimer("retry", RETRY),
        ]

    def _pause(self) -> Effect:
        return SetTimer("next", self.random.randint(*THINK))


@dataclass(frozen=True)
class Proposals:
    """A protocol's client configuration. Calling it with a simulation creates the workload.

    request: converts an instance and a value to the protocol's message.
    """

    request: Callable[[int, str], Message]

    def __call__(self, simulation: Simulation) -> Workload:
        return ProposalWorkload(self.request, simulation)


@dataclass
class ProposalWorkload:
    """The clients of one run.

    Attributes
    ----------
    shares: the remaining work of each client.
    client_of: the client and incarnation of each process.
    active: how many client processes have not finished.
    """

    request: Callable[[int, str], Message]
    simulation: Simulation
    shares: dict[str, Share] = field(default_factory=dict)
    client_of: dict[str, tuple[str, int]] = field(default_factory=dict)
    active: int = 0

    def begin(self, stage: Stage) -> None:
        """Starts the clients."""
        self.stage = stage
        clients = self.simulation.clients
        operations = self.simulation.operations
        for index in range(clients):
            share = Share(index, clients, operations // clients + (index < operations % clients))
            self.shares[f"c{index + 1}"] = share
            self._start(f"c{index + 1}", 1)

    def completed(self, operations: int) -> None:
        """Reports the run's progress."""
        self.stage.progress(operations, self.simulation.operations)

    def ended(self, name: str) -> None:
        """Replaces a finished process if its client has work left.

        After the last one, winds the run down.
        """
        client, incarnation = self.client_of[name]
        self.active -= 1
        if self.shares[client].left:
            self._start(client, incarnation + 1)
        elif not self.active:
            self.stage.heal(lambda: self.stage.end(SETTLE))

    def _start(self, client: str, incarnation: int) -> None:
        name = client if incarnation == 1 else f"{client}.{incarnation}"
        make = partial(
            ProposalClient,
            name,
            self.stage.nodes,
            self.shares[client],
            self.request,
            self.stage.random(name),
        )
        self.client_of[name] = (client, incarnation)
        self.active += 1
        self.stage.start(name, make)
