"""Clients that put and get keys, while an administrator makes hosts leave and rejoin the ring."""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial
from random import Random

from reference_impls.protocols.dht.host import successors_needed
from reference_impls.protocols.dht.messages import Order
from reference_impls.runtime.effects import Done, Effect, Send, SetTimer
from reference_impls.runtime.network import MILLISECOND, SECOND
from reference_impls.runtime.process import Stable
from reference_impls.runtime.world import Stage, Workload
from reference_impls.workloads.kv import Mix, Quota
from reference_impls.workloads.kv_workload import KvClients, KvWorkload
from reference_impls.workloads.store_messages import Request
from tracekit.protocols import Simulation

PAUSE = (300 * MILLISECOND, 600 * MILLISECOND)
"""The range of the pause between two orders."""
SETTLE = 2 * SECOND
"""How long the run continues without faults or clients, so that all keys can reach their hosts."""


def founders(nodes: Sequence[str], copies: int) -> Sequence[str]:
    """The hosts that found the ring and never leave it.

    They have more nodes than a successor list is long, which makes them a stable base (Zave 2015).
    """
    return nodes[: successors_needed(copies, 1) + 1]


def _put_or_get(quota: Quota, random: Random) -> tuple[str, str, str | None]:
    """Chooses half puts of new keys and half gets.

    Some gets are for keys that another client may have put.
    """
    if random.random() < 0.5 or not quota.seen:
        return "write", f"k{quota.new}", quota.new
    if random.random() < 0.3:
        return "read", f"k{random.randint(1, int(quota.new))}", None
    return "read", random.choice(list(quota.seen)), None


@dataclass
class Agenda:
    """State that the workload shares with the administrator.

    over: whether it should stop.
    """

    over: bool = False


class Administrator:
    """Makes one host at a time leave, and rejoin some time later."""

    def __init__(self, hosts: Sequence[str], agenda: Agenda, random: Random) -> None:
        self.hosts = hosts
        self.agenda = agenda
        self.random = random
        self.away = ""

    def on_start(self, stable: Stable) -> Sequence[Effect]:
        """Starts after a pause."""
        return [self._pause()]

    def on_timer(self, now_ns: int, name: str) -> Sequence[Effect]:
        """Sends the next order."""
        if self.agenda.over:
            return [Done()]
        host = self.away or self.random.choice(self.hosts)
        leave = not self.away
        self.away = host if leave else ""
        return [Send(host, Order(leave)), self._pause()]

    def on_message(self, now_ns: int, sender: str, message: object) -> Sequence[Effect]:
        """Orders have no responses."""
        return []

    def _pause(self) -> Effect:
        return SetTimer("order", self.random.randint(*PAUSE))


class ChurnWorkload(KvWorkload):
    """Runs clients, and an administrator for as long as they have work."""

    def begin(self, stage: Stage) -> None:
        """Starts the clients and the administrator."""
        super().begin(stage)
        self.agenda = Agenda()
        hosts = stage.nodes[len(founders(stage.nodes, int(self.simulation.settings["replicas"]))) :]
        if self.simulation.operations and hosts:
            stage.start("admin", partial(Administrator, hosts, self.agenda, stage.random("admin")))

    def ended(self, name: str) -> None:
        """Handles the end of a client or of the administrator."""
        if name in self.client_of:
            super().ended(name)

    def _wind_down(self) -> None:
        self.agenda.over = True
        self.stage.heal(lambda: self.stage.end(SETTLE))


def clients_and_churn(simulation: Simulation) -> Workload:
    """Creates the workload of a run."""
    return ChurnWorkload(KvClients(Request, Mix(_put_or_get)), simulation)
