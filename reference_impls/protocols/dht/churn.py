"""Clients who put keys and get them, while an administrator lets hosts leave the ring and join it again."""

from __future__ import annotations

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
"""Between two orders."""
SETTLE = 2 * SECOND
"""How long the run goes on, healed and without clients, until all keys are where they belong."""


def founders(nodes: Sequence[str], copies: int) -> Sequence[str]:
    """The hosts that begin the ring and never leave it, with more nodes than a node remembers successors: a stable
    base (Zave 2015)."""
    return nodes[: successors_needed(copies, 1) + 1]


def _put_or_get(quota: Quota, random: Random) -> tuple[str, str, str | None]:
    """Half puts, each of a new key; half gets, some of keys that another client may have put."""
    if random.random() < 0.5 or not quota.seen:
        return "write", f"k{quota.new}", quota.new
    if random.random() < 0.3:
        return "read", f"k{random.randint(1, int(quota.new))}", None
    return "read", random.choice(list(quota.seen)), None


@dataclass
class Agenda:
    """What the administrator is told while it runs. over: whether there is nothing more to do."""

    over: bool = False


class Administrator:
    """Lets one host after the other leave, and come back some time later."""

    def __init__(self, hosts: Sequence[str], agenda: Agenda, random: Random) -> None:
        self.hosts = hosts
        self.agenda = agenda
        self.random = random
        self.away = ""

    def on_start(self, stable: Stable) -> Sequence[Effect]:
        """Begins after a pause."""
        return [self._pause()]

    def on_timer(self, now_ns: int, name: str) -> Sequence[Effect]:
        """Time for the next order."""
        if self.agenda.over:
            return [Done()]
        host, leave = self.away or self.random.choice(self.hosts), not self.away
        self.away = host if leave else ""
        return [Send(host, Order(leave)), self._pause()]

    def on_message(self, now_ns: int, sender: str, message: object) -> Sequence[Effect]:
        """Nobody answers."""
        return []

    def _pause(self) -> Effect:
        return SetTimer("next", self.random.randint(*PAUSE))


class ChurnWorkload(KvWorkload):
    """Clients, and an administrator beside them as long as they have something to do."""

    def begin(self, stage: Stage) -> None:
        """Starts the clients and the administrator."""
        super().begin(stage)
        self.agenda = Agenda()
        hosts = stage.nodes[len(founders(stage.nodes, int(self.simulation.settings["replicas"]))) :]
        if self.simulation.operations and hosts:
            stage.start("admin", partial(Administrator, hosts, self.agenda, stage.random("admin")))

    def ended(self, name: str) -> None:
        """A client has ended, or the administrator."""
        if name in self.client_of:
            super().ended(name)

    def _come_to_rest(self) -> None:
        self.agenda.over = True
        self.stage.heal()
        self.stage.end(SETTLE)


def clients_and_churn(simulation: Simulation) -> Workload:
    """The workload of a run."""
    return ChurnWorkload(KvClients(Request, Mix(_put_or_get)), simulation)
