"""Locks and leases."""

from collections.abc import Iterator
from functools import partial
from typing import Any

from tracekit.protocols import Simulation

from .sample import Row, Sample, simulated, trace


def lock_row(process: str, name: str, **fields: Any) -> Row:
    """An event about lock l1. The fields `index` and `time_ns` get no ``lock.`` prefix."""
    plain = {k: fields.pop(k) for k in ("index", "time_ns") if k in fields}
    named = {f"lock.{k}": v for k, v in {"name": "l1", **fields}.items()}
    return {"process": process, "kind": "internal", "name": f"lock.{name}", **plain, **named}


def locks() -> Iterator[Sample]:
    """Lock violations, with a server, two clients and a storage that they write to."""
    first = {"holder": "c1", "token": 1}
    second = {"holder": "c2", "token": 2}
    lease = {"lease_ns": 400_000_000}
    expired = [lock_row("server", "grant", **first), lock_row("server", "expire", **first)]
    for anomaly, check, about, rows in (
        (
            "held-by-two",
            "lock.mutual-exclusion",
            "The server grants the lock to c2 while c1 holds it.",
            [
                lock_row("server", "grant", **first),
                lock_row("server", "grant", **second),
                lock_row("server", "release", **first),
            ],
        ),
        (
            "older-token-accepted",
            "lock.fencing",
            "The storage server accepts token 1 after token 2.",
            [lock_row("storage", "accept", **second), lock_row("storage", "accept", **first)],
        ),
        (
            "token-not-larger",
            "lock.fencing",
            "The lock is granted with token 2, and then with token 1.",
            [
                lock_row("server", "grant", **second),
                lock_row("server", "release", **second),
                lock_row("server", "grant", **first),
            ],
        ),
        (
            "token-given-twice",
            "lock.fencing",
            "c1 and c2 have the same token.",
            [*expired, lock_row("server", "grant", holder="c2", token=1)],
        ),
        (
            "leases-overlap",
            "lock.lease",
            "c2 believes that it holds the lock while c1's lease has 0.3 s left.",
            [
                lock_row("c1", "acquire", token=1, time_ns=0, **lease),
                lock_row("c2", "acquire", token=2, time_ns=100_000_000, **lease),
            ],
        ),
        (
            "extended-after-expiry",
            "lock.lease",
            "The server extends a lease that it has let expire.",
            [*expired, lock_row("server", "extend", **first)],
        ),
        (
            "released-by-other",
            "lock.owner-release",
            "c1, whose lease has expired, releases the lock that c2 holds.",
            [
                *expired,
                lock_row("server", "grant", **second),
                lock_row("server", "release", by="c1", **second),
            ],
        ),
        (
            "granted-out-of-order",
            "lock.timestamp-order",
            "Timestamp 3 is granted before timestamp 2.",
            [
                lock_row("a", "grant", timestamp=3, index=0),
                lock_row("a", "release", timestamp=3, index=1),
                lock_row("b", "grant", timestamp=2, index=2),
                lock_row("b", "release", timestamp=2, index=3),
            ],
        ),
    ):
        yield Sample(
            f"lock-{anomaly}", about, check, anomaly, partial(trace, rows, claims=(check,))
        )


LOCKS = (
    simulated(
        "lock",
        "A lock service with three servers, two clients and a storage server; everything holds.",
        "",
        "",
        Simulation(nodes=3, seed=2, clients=2, operations=8),
        "lock",
    ),
    simulated(
        "lamport-mutex",
        "Three processes run Lamport's mutual exclusion algorithm; everything holds.",
        "",
        "",
        Simulation(nodes=3, seed=1, operations=9),
        "lamport-mutex",
    ),
    *locks(),
)
