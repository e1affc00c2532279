"""The workload of a replicated key-value store, from the first request to a quiet end."""

from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial

from reference_impls.runtime.effects import Message
from reference_impls.runtime.network import SECOND
from reference_impls.runtime.pace import Pace
from reference_impls.runtime.world import Stage, Workload
from reference_impls.workloads.kv import (
    LAST_KEY,
    REGISTERS_WITH_CAS,
    Asks,
    KvClient,
    Mix,
    Quota,
    final_reads,
    final_write,
    quotas,
    registers,
)
from reference_impls.workloads.kv_store import Command
from tracekit.protocols import Simulation

SETTLE = SECOND
"""How long the run continues without faults or clients: before any final reads, and again at the
end."""
MAX_ATTEMPTS = 12
"""How often a final client of a short run tries. That many failures show a store to be stuck."""


@dataclass(frozen=True)
class KvClients:
    """A protocol's client configuration. Calling it with a simulation creates the workload.

    Attributes
    ----------
    request: converts a client's command to the protocol's message.
    mix: the operations that clients perform.
    asks: how a client chooses its server.
    final_reads: whether every key is read at every server at the end.
    client: creates a client process.
    """

    request: Callable[[Command], Message]
    mix: Mix = REGISTERS_WITH_CAS
    asks: Asks = "leader"
    final_reads: bool = False
    client: type[KvClient] = KvClient

    def __call__(self, simulation: Simulation) -> Workload:
        return KvWorkload(self, simulation)


@dataclass
class KvWorkload:
    """The clients of one run.

    Attributes
    ----------
    quotas: the remaining work of each client.
    client_of: the client and incarnation of each process.
    active: how many client processes have not finished.
    over: whether only the final operations are left.
    """

    clients: KvClients
    simulation: Simulation
    quotas: dict[str, Quota] = field(init=False)
    client_of: dict[str, tuple[str, int]] = field(default_factory=dict)
    active: int = 0
    over: bool = False

    def begin(self, stage: Stage) -> None:
        """Starts the clients."""
        self.stage = stage
        operations = self.simulation.operations
        self.keys = stage.pace.keys if stage.pace else registers(operations)
        self.quotas = quotas(operations, self.simulation.clients, self.keys, self.clients.mix)
        if stage.pace:
            stage.later(stage.pace.faults_ns, self._stop_clients)
        for client in self.quotas:
            self._start(client, 1)

    def completed(self, operations: int) -> None:
        """Reports the run's progress."""
        self.stage.progress(operations, self.simulation.operations)

    def ended(self, name: str) -> None:
        """Replaces a finished process if its client has work left.

        After the last one, winds the run down.
        """
        client, incarnation = self.client_of[name]
        self.active -= 1
        quota = self.quotas[client]
        if self.stage.pace and self.over and quota.has_given_up and incarnation < MAX_ATTEMPTS:
            # A store may serve at its leader alone, so the client tries the next server.
            quota.index += 1
            quota.left += 1
        if quota.left:
            self._start(client, incarnation + 1)
        elif not self.active:
            self._wind_down()

    def _start(self, client: str, incarnation: int) -> None:
        name = client if incarnation == 1 else f"{client}.{incarnation}"
        asks = "home" if self.over and self.clients.final_reads else self.clients.asks
        quota = self.quotas[client]
        random = self.stage.random(name)
        make = partial(
            self.clients.client, name, self.stage.nodes, asks, quota, self.clients.request, random
        )
        self.client_of[name] = (client, incarnation)
        self.active += 1
        self.stage.start(name, make)

    def _stop_clients(self) -> None:
        if not self.over:
            for quota in self.quotas.values():
                quota.left = 0

    def _wind_down(self) -> None:
        self.stage.heal(self._end_calmly)

    def _end_calmly(self) -> None:
        """Takes the next step toward the end, each time that all clients have finished.

        Final reads wait for requests that are still in flight from clients that gave up.
        """
        if self.stage.pace:
            self._end_short_run(self.stage.pace)
        elif self.over or not self.clients.final_reads:
            self.stage.end(SETTLE)
        else:
            self.over = True
            self.stage.settle(SETTLE, self._read_everywhere)

    def _end_short_run(self, pace: Pace) -> None:
        """Writes once, since a store that can only read is stuck too, and then reads every key."""
        if not self.clients.final_reads and self.clients.asks != "leader":
            self.stage.end(SETTLE)
        elif not self.over:
            self.over = True
            self._start_final(final_write())
        elif "r1" in self.quotas or self.quotas["w1"].has_given_up:
            self.stage.end(0)
        else:
            self.stage.settle(pace.calm_ns, self._read_everywhere)

    def _read_everywhere(self) -> None:
        keys = self.clients.mix.keys(self.keys)
        if self.stage.pace:
            keys.append(LAST_KEY)
        self._start_final(final_reads(len(self.stage.nodes), keys))

    def _start_final(self, clients: dict[str, Quota]) -> None:
        self.quotas |= clients
        for name in clients:
            self._start(name, 1)
