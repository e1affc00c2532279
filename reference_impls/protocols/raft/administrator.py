"""An administrator that requests membership changes and leadership transfers while clients work."""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial
from random import Random
from typing import Any

from reference_impls.protocols.raft.messages import AdminRequest, ClientRequest
from reference_impls.runtime.effects import CancelTimer, Done, Effect, Send, SetTimer
from reference_impls.runtime.process import Stable
from reference_impls.runtime.world import Stage, Workload
from reference_impls.workloads.kv import PHASES
from reference_impls.workloads.kv_workload import KvClients, KvWorkload
from tracekit.protocols import Simulation

MILLISECOND = 1_000_000
PAUSE = (100 * MILLISECOND, 400 * MILLISECOND)
"""The range of the pause between two requests."""
RETRY = 60 * MILLISECOND
"""Another server is asked after this long without a usable response."""
TRANSFERS = 0.3
"""The fraction of requests that are leadership transfers. The others are membership changes."""


@dataclass
class Agenda:
    """State that the workload shares with the administrator.

    Attributes
    ----------
    members: whether it changes the membership.
    over: whether it should stop.
    """

    members: bool
    over: bool = False


class Administrator:
    """Makes one request after another, without checking whether an accepted one took effect."""

    def __init__(self, name: str, servers: Sequence[str], agenda: Agenda, random: Random) -> None:
        self.name = name
        self.servers = servers
        self.agenda = agenda
        self.random = random
        self.server = servers[0]
        self.request: AdminRequest | None = None
        self.number = 0

    def on_start(self, stable: Stable) -> Sequence[Effect]:
        """Starts after a pause."""
        return [self._pause()]

    def on_timer(self, now_ns: int, name: str) -> Sequence[Effect]:
        """Makes the next request, or retries at another server."""
        if self.agenda.over:
            return [Done()]
        if name == "next":
            self.number += 1
            self.request = self._draw_request()
        else:
            self.server = self.random.choice(self.servers)
        return self._ask()

    def on_message(self, now_ns: int, sender: str, message: Any) -> Sequence[Effect]:
        """Handles a response: the request was accepted, or another server is leader."""
        if self.request is None or message.number != self.request.number or sender != self.server:
            return []
        if message.status != "redirect":
            self.request = None
            return [CancelTimer("retry"), self._pause()]
        if message.leader and message.leader != sender:
            self.server = message.leader
            return self._ask()
        return []

    def _draw_request(self) -> AdminRequest:
        """Draws a new leader, or a new configuration.

        The configuration has at least a majority as voters, and some others as learners.
        """
        draw = self.random
        servers = list(self.servers)
        if not self.agenda.members or draw.random() < TRANSFERS:
            return AdminRequest(self.number, leader=draw.choice(servers))
        voters = draw.sample(servers, draw.randint(len(servers) // 2 + 1, len(servers)))
        learners = [server for server in servers if server not in voters and draw.random() < 0.5]
        return AdminRequest(self.number, tuple(sorted(voters)), tuple(sorted(learners)))

    def _ask(self) -> Sequence[Effect]:
        assert self.request is not None, "only asked for with a request"
        return [Send(self.server, self.request), SetTimer("retry", RETRY)]

    def _pause(self) -> Effect:
        return SetTimer("next", self.random.randint(*PAUSE))


class RaftWorkload(KvWorkload):
    """Runs clients, and an administrator for as long as they have work."""

    def begin(self, stage: Stage) -> None:
        """Starts the clients and the administrator."""
        super().begin(stage)
        self.agenda = Agenda(self.simulation.settings.get("membership") != "none")
        if self.simulation.operations and len(stage.nodes) > 1:
            stage.start(
                "admin",
                partial(Administrator, "admin", stage.nodes, self.agenda, stage.random("admin")),
            )

    def ended(self, name: str) -> None:
        """Handles the end of a client or of the administrator."""
        if name in self.client_of:
            super().ended(name)

    def _wind_down(self) -> None:
        self.agenda.over = True
        super()._wind_down()


def clients_and_administrator(simulation: Simulation) -> Workload:
    """Creates the workload of a run."""
    return RaftWorkload(KvClients(ClientRequest), simulation)


def readers_and_writers(simulation: Simulation) -> Workload:
    """A workload with long phases of reading.

    Clients thus stay with a leader that can no longer write.
    """
    return RaftWorkload(KvClients(ClientRequest, PHASES), simulation)
