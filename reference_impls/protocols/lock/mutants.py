"""Mutants of the lock service, each with one rule broken."""

from collections.abc import Sequence

from reference_impls.protocols.lock.client import LockClient, Section
from reference_impls.protocols.lock.messages import (
    MILLISECOND,
    Extend,
    Hold,
    LockTable,
    Operation,
    Promise,
    Release,
    Write,
)
from reference_impls.protocols.lock.node import LockNode
from reference_impls.protocols.lock.storage import Storage
from reference_impls.protocols.lock.workload import Locking
from reference_impls.runtime.effects import Effect
from reference_impls.runtime.faults import Ambush
from reference_impls.runtime.plan import Bug, by_name
from reference_impls.runtime.process import Stable
from tracekit.protocols import Mutant


class WithoutFencing(Storage):
    """Accepts every write, whatever its token."""

    def _accepts(self, write: Write) -> bool:
        return True


class ForgetfulStorage(Storage):
    """Keeps the largest token in memory only."""

    def on_start(self, stable: Stable) -> Sequence[Effect]:
        return super().on_start(Stable({"largest": {}} if stable.cells else {}))


class ReleaseByAnybody(LockNode):
    """Releases a lock for any client, even one that has not noticed that its lease expired."""

    def _may_release(self, sender: str, request: Release, hold: Hold) -> bool:
        return hold.held


class ExtendsWhatIsOver(LockNode):
    """Extends any client's lease, even an expired one."""

    def _on_extend(self, sender: str, request: Extend) -> None:
        hold = Hold(sender, request.number, request.token, held=True)
        self._propose(Operation("extend", request.lock, hold, sender, request.number))


class LosesLocks(LockNode):
    """Takes over with every lock free."""

    def _recovered(self, promises: list[Promise]) -> LockTable:
        return LockTable({}, super()._recovered(promises).token)


class DoesNotWait(LockNode):
    """Takes over and treats its predecessor's leases as expired."""

    def _lease_at_takeover(self) -> int:
        return 0


class ForgetsTokens(LockNode):
    """Takes over with the locks, but restarts the token counter from the locks that are held."""

    def _recovered(self, promises: list[Promise]) -> LockTable:
        table = super()._recovered(promises)
        held = [hold.token for hold in table.holds.values() if hold.held]
        return LockTable(table.holds, max(held, default=0), table.last)


class TrustsItsClock(LockClient):
    """Uses the whole lease from when the grant arrives, as if all clocks ran at the same rate."""

    def _lease_end(self, section: Section) -> int:
        return self.now + self.lease


FENCING = "lock.fencing"
LEASES = "lock.lease"
BUGS = by_name(
    Bug(
        Mutant(
            "no-fencing",
            "the resource refuses a token below one that it has accepted (Kleppmann 2016)",
            FENCING,
        ),
        faults=("pause", "loss"),
        workload=Locking(storage=WithoutFencing),
    ),
    Bug(
        Mutant(
            "storage-forgets-token",
            "the largest token accepted survives a crash of the resource (Kleppmann 2016)",
            FENCING,
        ),
        faults=("pause", "loss"),
        ambushes=(Ambush("lock.accept", chance=0.5, down_ns=20 * MILLISECOND, times=1_000),),
        workload=Locking(storage=ForgetfulStorage),
    ),
    Bug(
        Mutant(
            "tokens-start-again",
            "tokens only increase, even across a failover (Chubby, section 2.4)",
            FENCING,
        ),
        ForgetsTokens,
        faults=("crash", "partition"),
    ),
    Bug(
        Mutant(
            "release-without-owner",
            "only the holder of a lock can release it",
            "lock.owner-release",
        ),
        ReleaseByAnybody,
        faults=("pause", "slow"),
    ),
    Bug(
        Mutant(
            "extend-after-expiry", "an expired lease cannot be extended (Gray & Cheriton)", LEASES
        ),
        ExtendsWhatIsOver,
        faults=("pause", "slow", "reordering", "loss"),
    ),
    Bug(
        Mutant(
            "failover-loses-lock",
            "a new leader knows the locks that its predecessor granted (Chubby, section 2.9)",
            "lock.mutual-exclusion",
        ),
        LosesLocks,
        faults=("crash", "partition"),
    ),
    Bug(
        Mutant(
            "failover-without-waiting",
            "a new leader waits until earlier leases have expired (Chubby, 2.9)",
            LEASES,
        ),
        DoesNotWait,
        faults=("crash", "partition"),
    ),
    Bug(
        Mutant(
            "drifting-clock",
            "a client allows for clock drift (Gray & Cheriton)",
            LEASES,
        ),
        faults=("clock-drift", "pause"),
        workload=Locking(client=TrustsItsClock),
    ),
)
"""The bugs, by mutant name."""
