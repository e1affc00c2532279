"""The clients of a lock service, and the storage that the locks guard.

Faults hit them as well as the servers.
"""

from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial

from reference_impls.protocols.lock.client import LockClient
from reference_impls.protocols.lock.messages import LEASES
from reference_impls.protocols.lock.storage import Storage
from reference_impls.runtime.network import SECOND
from reference_impls.runtime.process import Process
from reference_impls.runtime.world import Stage, Workload
from tracekit.protocols import Simulation

STORAGE = "storage"
LOCKS = 2
"""The number of locks. It is small, so that clients contend."""


@dataclass(frozen=True)
class Locking:
    """The client and storage classes of the protocol or a mutant.

    Calling it with a simulation creates the workload.

    Attributes
    ----------
    client: creates a client from its name, the servers, the storage's name, the locks, its number
        of sections, its random generator and the lease length.
    storage: creates the storage.
    """

    client: Callable[..., Process] = LockClient
    storage: Callable[[], Process] = Storage

    def __call__(self, simulation: Simulation) -> Workload:
        return LockingWorkload(self, simulation)


@dataclass
class LockingWorkload:
    """The clients of one run.

    Attributes
    ----------
    active: how many clients have not finished.
    acquired: how many times a lock has been acquired.
    """

    make: Locking
    simulation: Simulation
    active: int = 0
    acquired: int = 0
    stage: Stage = field(init=False)

    def begin(self, stage: Stage) -> None:
        """Starts the storage and the clients."""
        self.stage = stage
        stage.on_event("lock.acquire", self._acquired)
        stage.start(STORAGE, self.make.storage, at_risk=True)
        locks = [f"l{i + 1}" for i in range(LOCKS)]
        count = self.simulation.operations
        clients = self.simulation.clients
        self.active = clients
        for i in range(clients):
            name = f"c{i + 1}"
            quota = count // clients + (i < count % clients)
            random = stage.random(name)
            lease = LEASES[self.simulation.settings["lease"]]
            make = partial(
                self.make.client, name, stage.nodes, STORAGE, locks, quota, random, lease
            )
            stage.start(name, make, at_risk=True)

    def completed(self, operations: int) -> None:
        """There are no history operations. Lock holders record their own events."""

    def ended(self, name: str) -> None:
        """After the last client has finished, leaves time for its leases to expire."""
        self.active -= 1
        if not self.active:
            self.stage.heal(lambda: self.stage.end(SECOND))

    def _acquired(self, name: str) -> None:
        self.acquired += 1
        self.stage.progress(
            min(self.acquired, self.simulation.operations), self.simulation.operations
        )
