"""What the clients of a store saw: histories, sessions and transactions."""

from collections.abc import Iterator
from functools import partial
from typing import Any

from tracekit.protocols import Simulation

from .sample import Row, Sample, simulated, trace


def history(*operations: tuple[str, str, Any, int, int]) -> list[Row]:
    """Turns (process, f, value, start, end) into invoke and ok events.

    A read's value is what it returned.
    """
    rows: list[Row] = []
    for process, f, value, start, end in operations:
        asked = {
            "process": process,
            "kind": "invoke",
            "f": f,
            "time_ns": start,
            "value": None if f == "read" else value,
        }
        rows += [asked, {**asked, "kind": "ok", "time_ns": end, "value": value}]
    return sorted(rows, key=lambda row: int(row["time_ns"]))


def histories() -> Iterator[Sample]:
    """Histories of a register and of a set."""
    both = [("c1", "write", "1", 0, 100), ("c2", "write", "2", 0, 100)]
    for name, anomaly, about, operations in (
        (
            "stale-read",
            "stale-read",
            "A read returns 1 after the write of 2 had completed.",
            [
                ("c1", "write", "1", 0, 10),
                ("c1", "write", "2", 20, 30),
                ("c2", "read", "1", 40, 50),
            ],
        ),
        (
            "read-goes-back",
            "stale-read",
            "A client reads 1, then 2, then 1 again, but each was written once.",
            [
                *both,
                ("c3", "read", "1", 10, 20),
                ("c3", "read", "2", 30, 40),
                ("c3", "read", "1", 50, 60),
            ],
        ),
        (
            "unwritten-value",
            "unwritten-value",
            "A read returns 9, which nobody wrote.",
            [("c1", "write", "1", 0, 10), ("c2", "read", "9", 20, 30)],
        ),
        (
            "read-before-write",
            "read-before-write",
            "A read returns 1 before its write began.",
            [("c2", "read", "1", 0, 10), ("c1", "write", "1", 20, 30)],
        ),
        (
            "two-cas",
            "no-linearization",
            "Two compare-and-set operations from 1 both succeed.",
            [
                ("c1", "write", "1", 0, 10),
                ("c1", "cas", "[1,2]", 20, 40),
                ("c2", "cas", "[1,2]", 25, 45),
            ],
        ),
    ):
        rows = history(*operations)
        model = f"{'cas-register' if name == 'two-cas' else 'register'}:initial=nil"
        make = partial(trace, rows, model=model)
        yield Sample(f"history-{name}", about, "consistency.linearizable", anomaly, make)
    set_history = history(
        ("c1", "broadcast", "1", 0, 10),
        ("c2", "broadcast", "2", 0, 10),
        ("c1", "read", "[1,2]", 20, 30),
        ("c2", "read", "[2]", 40, 50),
    )
    about = "A broadcast value that one client has read is missing from the final read."
    make = partial(trace, set_history, model="set")
    yield Sample("history-lost-element", about, "consistency.durability", "lost-elements", make)


def session_rows(text: str) -> list[Row]:
    """Parses ``s1 w x 1, s2 r x nil`` into sequential operations, each with its session and key."""
    rows: list[Row] = []
    for step in text.split(", "):
        process, f, key, value = step.split()
        common = {"process": process, "f": {"w": "write", "r": "read"}[f], "key": key}
        answer = {} if value == "nil" else {"value": int(value)}
        rows += [
            {**common, "kind": "invoke", **(answer if f == "w" else {})},
            {**common, "kind": "ok", **answer},
        ]
    return rows


def sessions() -> Iterator[Sample]:
    """Histories that even weaker models forbid. The patterns are named as in the papers."""
    for check, anomaly, about, text in (
        (
            "consistency.causal",
            "CyclicCO",
            "Two clients each read a value that the other writes only later.",
            "s1 r x 1, s1 w y 1, s2 r y 1, s2 w x 1",
        ),
        (
            "consistency.causal",
            "ThinAirRead",
            "s2 reads 9, which nobody wrote.",
            "s1 w x 1, s2 r x 9",
        ),
        (
            "consistency.causal",
            "WriteCOInitRead",
            "s2 sees y, which was written after x, but does not see x.",
            "s1 w x 1, s1 w y 1, s2 r y 1, s2 r x nil",
        ),
        (
            "consistency.causal",
            "WriteCORead",
            "s3 sees 2, which causally follows 1, and then reads 1.",
            "s1 w x 1, s2 r x 1, s2 w x 2, s3 r x 2, s3 r x 1",
        ),
        (
            "consistency.causal-convergence",
            "CyclicCF",
            "s1 saw 2 replace 1, and s2 saw 1 replace 2.",
            "s1 w x 1, s2 w x 2, s1 r x 2, s2 r x 1",
        ),
        (
            "consistency.causal-memory",
            "CyclicHB",
            "s2 saw 1 replace its 2, and then 2 again.",
            "s1 w x 1, s2 w x 2, s2 r x 1, s2 r x 2",
        ),
        (
            "consistency.causal-memory",
            "WriteHBInitRead",
            "s2's last read implies that z was written before s2 read z as empty.",
            "s1 w z 1, s1 w x 1, s1 w y 1, s2 w x 2, s2 r z nil, s2 r y 1, s2 r x 2",
        ),
        (
            "consistency.pram",
            "CyclicPRAM",
            "s2 sees s1's writes in the wrong order.",
            "s1 w x 1, s1 w x 2, s2 r x 2, s2 r x 1",
        ),
        (
            "consistency.pram",
            "WritePRAMInitRead",
            "s2 sees the second write of s1 and not the first.",
            "s1 w x 1, s1 w y 1, s2 r y 1, s2 r x nil",
        ),
        (
            "consistency.sequential",
            "CyclicOrder",
            "Both clients write, and neither sees the other's write.",
            "s1 w x 1, s2 w y 1, s1 r y nil, s2 r x nil",
        ),
        (
            "session.read-your-writes",
            "own-write-not-seen",
            "s1 does not see its own write.",
            "s1 w x 1, s1 r x nil",
        ),
        (
            "session.read-your-writes",
            "write-order-cycle",
            "s1 reads its first write after it saw its second one.",
            "s1 w x 1, s1 w x 2, s1 r x 2, s1 r x 1",
        ),
        (
            "session.monotonic-reads",
            "value-lost",
            "s2 reads 1, and then nothing.",
            "s1 w x 1, s2 r x 1, s2 r x nil",
        ),
        (
            "session.monotonic-reads",
            "write-order-cycle",
            "s3 reads 1, then 2, then 1 again.",
            "s1 w x 1, s2 w x 2, s3 r x 1, s3 r x 2, s3 r x 1",
        ),
        (
            "session.monotonic-writes",
            "write-order-cycle",
            "s2 sees the first write of s1 replace the second.",
            "s1 w x 1, s1 w x 2, s2 r x 2, s2 r x 1",
        ),
        (
            "session.writes-follow-reads",
            "write-order-cycle",
            "Each client writes after reading the other's write.",
            "s1 r x 1, s1 w y 1, s2 r y 1, s2 w x 1",
        ),
        (
            "consistency.eventual",
            "replicas-differ",
            "In the end s1 reads 1 and s2 reads 2.",
            "s1 w x 1, s2 w x 2, s1 r x 1, s2 r x 2",
        ),
        (
            "consistency.eventual",
            "writes-lost",
            "No final read returns the written value.",
            "s1 w x 1, s1 r x nil, s2 r x nil",
        ),
        (
            "consistency.bounded-staleness",
            "read-too-stale",
            "s2's read is two versions old, but the bound is one.",
            "s1 w x 1, s1 w x 2, s1 w x 3, s2 r x 1",
        ),
    ):
        bounds = {"staleness_versions": 1} if check == "consistency.bounded-staleness" else {}
        run = {"claims": (check,), "quiescent": True, "model": "kv:initial=nil", "bounds": bounds}
        name = f"{check.partition('.')[2]}-{anomaly.lower()}"
        yield Sample(
            f"sessions-{name}", about, check, anomaly, partial(trace, session_rows(text), **run)
        )
    replica: Row = {"kind": "internal", "name": "replica.deliver"}
    orders = {"n1": ("u1", "u2"), "n2": ("u2", "u1")}
    rows = [
        {"process": n, **replica, "replica.update": update}
        for n, order in orders.items()
        for update in order
    ]
    rows += [
        {"process": n, **replica, "name": "replica.state", "replica.digest": n} for n in orders
    ]
    check = "consistency.strong-eventual"
    anomaly = "states-differ"
    make = partial(trace, rows, claims=(check,))
    yield Sample(
        f"sessions-{anomaly}",
        "Two replicas have the same updates but different states.",
        check,
        anomaly,
        make,
    )


TRANSACTIONAL_STORES = tuple(
    simulated(
        f"txn-store-{mutant or 'healthy'}",
        about,
        level and f"isolation.{level}",
        anomaly,
        Simulation(3, seed, mutant=mutant, operations=16),
        "txn-store",
    )
    for mutant, seed, level, anomaly, about in (
        (
            None,
            1,
            "",
            "",
            "Transactions over three shards under two-phase locking; everything holds.",
        ),
        (
            "lost-update",
            0,
            "snapshot",
            "lost-update",
            "Two transactions overwrite the same version, and both commit.",
        ),
        (
            "write-skew",
            2,
            "serializable",
            "G2-item",
            "Two transactions miss each other's writes, and both commit.",
        ),
        (
            "read-uncommitted",
            7,
            "read-committed",
            "G1a",
            "A transaction reads a prepared write that is then aborted.",
        ),
        (
            "fractured-read",
            1,
            "read-atomic",
            "fractured-read",
            "A commit is seen at one shard and missed at another.",
        ),
        (
            "stale-snapshot",
            1,
            "strong-snapshot",
            "G-single-realtime",
            "A snapshot lacks an acknowledged commit.",
        ),
        (
            "phantom",
            2,
            "serializable",
            "G2",
            "A row is inserted into a range that another transaction has scanned.",
        ),
    )
)


SPLIT_STORES = tuple(
    simulated(
        f"{protocol}-split",
        f"n3 is cut off. {about}; every promised property holds.",
        "",
        "",
        Simulation(3, 10, faults=("sample_traces/n3-cut-off.toml",), operations=12, clients=3),
        protocol,
    )
    for protocol, about in (
        ("abd", "Its quorum registers stop responding"),
        ("causal-kv", "The causal store still responds from local state"),
    )
)
