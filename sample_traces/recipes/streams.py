"""Broadcasts, watches and partitioned logs."""

from collections.abc import Iterator
from functools import partial

from tracekit.protocols import Simulation

from .sample import Row, Sample, simulated, trace


def broadcasts() -> Iterator[Sample]:
    """A correct causal broadcast, and broadcasts that are delivered incorrectly."""
    yield simulated(
        "causal-broadcast",
        "Three processes hold messages back until they have delivered their causes.",
        "",
        "",
        Simulation(nodes=3, seed=1, operations=12),
        "causal-broadcast",
    )

    def row(process: str, name: str, message: str, index: int) -> Row:
        fields = {"name": f"broadcast.{name}", "broadcast.message": message, "index": index}
        return {"process": process, "kind": "internal", **fields}

    sent = [
        row("a", "broadcast", "m1", 0),
        row("a", "deliver", "m1", 1),
        row("b", "deliver", "m1", 2),
    ]
    both = [
        *sent,
        row("b", "broadcast", "m2", 3),
        row("b", "deliver", "m2", 4),
        row("c", "deliver", "m2", 5),
    ]
    for anomaly, check, about, rows in (
        (
            "delivered-again",
            "broadcast.integrity",
            "b delivers m1 twice.",
            [*sent, row("b", "deliver", "m1", 3)],
        ),
        (
            "delivered-in-another-order",
            "broadcast.total-order",
            "c delivers m2 before m1, but b delivers m1 first.",
            [*both, row("c", "deliver", "m1", 6)],
        ),
        (
            "delivered-before-its-cause",
            "broadcast.causal-order",
            "c delivers b's reply m2 before the question m1.",
            [*both, row("c", "deliver", "m1", 6)],
        ),
    ):
        yield Sample(
            f"broadcast-{anomaly}", about, check, anomaly, partial(trace, rows, claims=(check,))
        )


def watches() -> Iterator[Sample]:
    """Watches of the key x, which changes at the revisions 4, 6 and 7."""

    def watch(process: str, *revisions: int) -> list[Row]:
        common = {"process": process, "kind": "internal", "watch.key": "x"}
        events = [
            {**common, "name": "watch.event", "watch.revision": revision} for revision in revisions
        ]
        return [{**common, "name": "watch.create"}, *events]

    for anomaly, check, about, seen in (
        ("watch-event-repeated", "watch.unique", "c2 sees revision 6 twice.", (4, 6, 6, 7)),
        (
            "watch-event-out-of-order",
            "watch.ordered",
            "c2 sees revision 6 after revision 7.",
            (4, 7, 6),
        ),
        (
            "watch-event-missing",
            "watch.complete",
            "c2 never sees revision 6, which c1 sees.",
            (4, 7),
        ),
    ):
        yield Sample(
            anomaly,
            about,
            check,
            anomaly,
            partial(trace, watch("c1", 4, 6, 7) + watch("c2", *seen)),
        )

    first = {"watch.type": "put", "watch.value": 1, "watch.response": 1}
    for anomaly, check, about, last in (
        (
            "watch-revision-split",
            "watch.atomic",
            "c2 gets revision 6 in two responses.",
            {"watch.key": "xy", "watch.response": 2},
        ),
        (
            "watch-event-unwatched",
            "watch.filter",
            "c2 sees a change to y, an unwatched key.",
            {"watch.key": "y"},
        ),
        (
            "watch-event-wrong",
            "watch.content",
            "c1 and c2 see different values at revision 7.",
            {"watch.revision": 7, "watch.value": 2},
        ),
        (
            "watch-wrong-creation",
            "watch.previous",
            "c2 is told that revision 7 created x.",
            {"watch.revision": 7, "watch.created": True},
        ),
    ):
        (create, *events), (again, *seen_too) = watch("c1", 4, 6, 7), watch("c2", 4, 6, 6)
        rows = [
            create,
            *(event | first for event in events),
            again,
            *(event | first for event in seen_too),
        ]
        rows[-1] |= last
        yield Sample(anomaly, about, check, anomaly, partial(trace, rows))

    calls = [
        {"process": "c1", "f": f, "key": "x", **event}
        for f, revision in (("write", 3), ("read", 2))
        for event in (
            {"kind": "invoke", "value": "1" if f == "write" else None},
            {"kind": "ok", "value": "1", "history.revision": revision},
        )
    ]
    yield Sample(
        "revision-decreased",
        "c1 writes x at revision 3, and then reads it at revision 2.",
        "consistency.revisions",
        "revision-decreased",
        partial(trace, calls, other={"one_revision": True}),
    )


def partitions() -> Iterator[Sample]:
    """Append-only logs that lose records, and consumers that read outside their partitions."""

    def rows(text: str) -> list[Row]:
        """Parses ``w append 3 73, c1 assign`` into events of the partition orders/0, in one
        recorder's order.
        """
        events: list[Row] = []
        for index, (process, name, *numbers) in enumerate(map(str.split, text.split(", "))):
            fields = dict(
                zip(("partition.offset", "partition.record"), map(int, numbers), strict=False)
            )
            common = {
                "process": process,
                "kind": "internal",
                "name": f"partition.{name}",
                "index": index,
            }
            events.append({**common, "partition.name": "orders/0", **fields})
        return events

    sent = "w append 1 71, w append 2 72, w append 3 73, c1 assign, c1 deliver 1 71"
    for anomaly, check, about, text in (
        (
            "two-records-at-one-offset",
            "one-record",
            "c1's record at offset 2 is not the one that w appended.",
            f"{sent}, c1 deliver 2 79",
        ),
        (
            "acknowledged-record-lost",
            "durability",
            "c1 skips from offset 1 to 3, and nobody reads 2.",
            f"{sent}, c1 deliver 3 73",
        ),
        (
            "went-back",
            "order",
            "c1 reads offset 1 again after offset 2.",
            f"{sent}, c1 deliver 2 72, c1 deliver 1 71",
        ),
        (
            "work-after-revocation",
            "ownership",
            "c1 reads offset 2 after the partition has moved to c2.",
            f"{sent}, c1 revoke, c2 assign, c2 deliver 2 72, c1 deliver 2 72",
        ),
    ):
        yield Sample(
            f"partition-{anomaly}", about, f"partition.{check}", anomaly, partial(trace, rows(text))
        )
