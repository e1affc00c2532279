"""The messages between clients and servers, among servers, and between clients and the storage."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Literal, NamedTuple

from reference_impls.workloads.store_messages import Named

MILLISECOND = 1_000_000
LEASES = {"240ms": 240 * MILLISECOND, "80ms": 80 * MILLISECOND, "1s": 1_000 * MILLISECOND}
"""The length of a lease on the leader's clock, for each value of the setting."""
LEASE = LEASES["240ms"]
DRIFT_PPM = 100_000
"""The maximum error of a clock's rate: 10%."""


def held(lease: int) -> int:
    """The part of a lease that a client uses, in ns on its own clock.

    With clocks within 10% of the true rate, it ends before the lease does: 0.8 / 0.9 < 1 / 1.1.
    """
    return lease * 4 // 5


What = Literal["grant", "extend", "release", "expire"]
Status = Literal["granted", "extended", "released", "refused", "redirect"]


class Hold(NamedTuple):
    """The current or last holder of a lock.

    Attributes
    ----------
    number: the number of the request that was granted.
    held: whether the lock is still held.
    """

    holder: str
    number: int
    token: int
    held: bool


class Operation(NamedTuple):
    """One change to the table.

    Attributes
    ----------
    hold: the lock's entry after the change.
    by, number: the requester and its request number. Expiries are requested by the service itself.
    """

    what: What
    lock: str
    hold: Hold
    by: str
    number: int = 0


class Version(NamedTuple):
    """Orders tables by the epoch of the server that made them, and then by sequence number."""

    epoch: int
    number: int


@dataclass(frozen=True, slots=True)
class LockTable:
    """All locks, the last token issued, and the operation that produced this table."""

    holds: Mapping[str, Hold]
    token: int = 0
    last: Operation | None = None

    def after(self, operation: Operation) -> LockTable:
        """The table that results from an operation."""
        holds = {**self.holds, operation.lock: operation.hold}
        return LockTable(holds, max(self.token, operation.hold.token), operation)


# Clients and servers. A client numbers its requests, and a response repeats the number.


@dataclass(frozen=True, slots=True)
class Acquire(Named):
    """Requests a lock. `wait_ns` is the maximum wait: 0 for none, and None for no limit."""

    EVENT = "lock.request"
    number: int
    lock: str
    wait_ns: int | None

    def fields(self) -> Mapping[str, Any]:
        return {"lock.name": self.lock, "lock.wait_ns": self.wait_ns}


@dataclass(frozen=True, slots=True)
class Extend(Named):
    """Asks to restart the lease of a grant."""

    EVENT = "lock.extend_request"
    number: int
    lock: str
    token: int

    def fields(self) -> Mapping[str, Any]:
        return {"lock.name": self.lock, "lock.message_token": self.token}


@dataclass(frozen=True, slots=True)
class Release(Named):
    """Releases a lock."""

    EVENT = "lock.release_request"
    number: int
    lock: str
    token: int

    def fields(self) -> Mapping[str, Any]:
        return {"lock.name": self.lock, "lock.message_token": self.token}


@dataclass(frozen=True, slots=True)
class Answer(Named):
    """The outcome of a request. A `redirect` names the leader, if it is known."""

    EVENT = "lock.answer"
    number: int
    status: Status
    lock: str
    token: int | None = None
    leader: str | None = None

    def fields(self) -> Mapping[str, Any]:
        return {
            "lock.name": self.lock,
            "lock.status": self.status,
            "lock.message_token": self.token,
        }


# Servers


@dataclass(frozen=True, slots=True)
class Prepare(Named):
    """Asks a server to follow this epoch, and to report its table."""

    EVENT = "lock.prepare"
    epoch: int

    def fields(self) -> Mapping[str, Any]:
        return {"lock.message_epoch": self.epoch}


@dataclass(frozen=True, slots=True)
class Promise(Named):
    """Promises to follow no earlier epoch, and reports the server's table."""

    EVENT = "lock.promise"
    epoch: int
    version: Version
    table: LockTable

    def fields(self) -> Mapping[str, Any]:
        return {"lock.message_epoch": self.epoch, "lock.message_version": self.version.number}


@dataclass(frozen=True, slots=True)
class Store(Named):
    """The leader's table. It is sent repeatedly, and so doubles as a heartbeat."""

    EVENT = "lock.store"
    version: Version
    table: LockTable

    def fields(self) -> Mapping[str, Any]:
        return {
            "lock.message_epoch": self.version.epoch,
            "lock.message_version": self.version.number,
        }


@dataclass(frozen=True, slots=True)
class Stored(Named):
    """Acknowledges this version, or rejects it by naming a later epoch."""

    EVENT = "lock.stored"
    epoch: int
    version: Version

    def fields(self) -> Mapping[str, Any]:
        return {"lock.message_epoch": self.epoch, "lock.message_version": self.version.number}


# Clients and the storage


@dataclass(frozen=True, slots=True)
class Write(Named):
    """A write to the guarded resource, with the token of the grant."""

    EVENT = "lock.write"
    number: int
    lock: str
    token: int

    def fields(self) -> Mapping[str, Any]:
        return {"lock.name": self.lock, "lock.message_token": self.token}


@dataclass(frozen=True, slots=True)
class Written(Named):
    """Says whether the write was accepted."""

    EVENT = "lock.written"
    number: int
    lock: str
    accepted: bool

    def fields(self) -> Mapping[str, Any]:
        return {"lock.name": self.lock, "lock.status": "accepted" if self.accepted else "rejected"}
