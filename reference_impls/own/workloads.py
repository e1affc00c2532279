"""What drives a user's nodes: the clients of a store, or nothing but time."""

from collections.abc import Sequence
from dataclasses import dataclass

from reference_impls.runtime.effects import Effect
from reference_impls.runtime.mistakes import TIME_PER_OPERATION
from reference_impls.runtime.world import Stage, WithoutClients
from reference_impls.workloads.kv import REGISTERS, KvClient
from reference_impls.workloads.kv_store import Command
from reference_impls.workloads.kv_workload import SETTLE, KvClients
from reference_impls.workloads.store_messages import Request
from tracekit.protocols import Simulation


class PatientClient(KvClient):
    """Keeps to its own server. It resends only reads, so a store need not recognize retries."""

    def _ask(self, command: Command) -> Sequence[Effect]:
        self.server = self.servers[self.quota.index % len(self.servers)]
        send, retry = super()._ask(command)
        return [send, retry] if command.f == "read" else [send]


STORE_CLIENTS = KvClients(Request, REGISTERS, "home", final_reads=True, client=PatientClient)


@dataclass
class Timed(WithoutClients):
    """Lets nodes without clients run under faults for a fixed time, and then without faults."""

    simulation: Simulation

    def begin(self, stage: Stage) -> None:
        """Plans the end of the faults and of the run."""
        pace = stage.pace
        duration = pace.faults_ns if pace else TIME_PER_OPERATION * self.simulation.operations
        calm_ns = max(SETTLE, pace.calm_ns) if pace else SETTLE
        stage.later(duration, lambda: stage.heal(lambda: stage.end(calm_ns)))
