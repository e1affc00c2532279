"""Distributed hash tables."""

from collections.abc import Iterator
from functools import partial

from tracekit.protocols import Simulation

from .sample import Row, Sample, simulated, trace


def hash_tables() -> Iterator[Sample]:
    """Rings of three hosts, each with one node, that lose nodes and keys."""

    def rows(text: str) -> list[Row]:
        """Parses ``n1 state node=10 successor=25, n2 store key=k7`` into events in one recorder's
        order.
        """
        events: list[Row] = []
        for index, (process, name, *pairs) in enumerate(map(str.split, text.split(", "))):
            fields = {
                f"dht.{field}": int(v) if v.isdigit() else v
                for field, _, v in (word.partition("=") for word in pairs)
            }
            events.append(
                {
                    "process": process,
                    "kind": "internal",
                    "name": f"dht.{name}",
                    "index": index,
                    **fields,
                }
            )
        return events

    one, two, three = (
        f"n{i} state node={node} successor={successor}"
        for i, node, successor in ((1, 10, 25), (2, 25, 40), (3, 40, 10))
    )
    late = one.replace("25", "40")
    gone = "n2 state node=25 status=left"
    ring = f"{one}, {two}, {three}"
    copies = "n1 store key=k8, n2 store key=k7, n3 store key=k7"
    for anomaly, check, about, text in (
        (
            "nearer-node-skipped",
            "lookup",
            "n1 finds node 40 for position 20, which belongs to node 25.",
            f"{ring}, n1 lookup call=7 position=20, n1 found call=7 position=20 owner=40, {two}",
        ),
        (
            "absent-node-found",
            "lookup",
            "n1 finds node 25 for position 20, although node 25 has left.",
            (
                f"{ring}, {gone}, n1 lookup call=7 position=20, n1 found call=7 position=20 "
                "owner=25, n2 lookup call=8"
            ),
        ),
        (
            "node-skipped",
            "ring",
            "Node 10 still has node 40 as its successor, though node 25 has joined between them.",
            f"{late}, {two}, {three}, {two}, {late}",
        ),
        (
            "successor-gone",
            "ring",
            "Node 10 still has node 25 as its successor, although node 25 has left.",
            f"{ring}, {gone}, {three}, {one}",
        ),
        (
            "too-few-copies",
            "replication",
            "n3 drops its copy of k7, and nobody makes another one.",
            f"{ring}, {copies}, n1 put key=k7 replicas=2, n3 drop key=k7, {ring}",
        ),
        (
            "acknowledged-key-lost",
            "durability",
            "n2 leaves with the only copy of k7.",
            (
                f"{ring}, {copies[:-6]}key=k9, n1 put key=k7 replicas=1, n2 drop key=k7, {gone}, "
                f"{late}, {three}"
            ),
        ),
        (
            "moved-to-wrong-host",
            "movement",
            "n1 moves k7 to n3, though it belongs to n2.",
            (
                f"{ring}, n1 put key=k7 replicas=1, n1 rebalance call=7, n3 store call=7 key=k7 "
                f"position=20, {two}"
            ),
        ),
    ):
        make = partial(trace, rows(text), quiescent=True, claims=(f"dht.{check}",))
        yield Sample(f"dht-{anomaly}", about, f"dht.{check}", anomaly, make)


HASH_TABLES = (
    simulated(
        "dht",
        "Three hosts share a ring of 64 positions, and one of them fails; everything holds.",
        "",
        "",
        Simulation(
            3,
            23,
            "sync",
            ("crash",),
            operations=8,
            clients=1,
            settings={"replicas": "2", "virtual": "1", "bits": "6"},
        ),
        "dht",
    ),
    *hash_tables(),
)
