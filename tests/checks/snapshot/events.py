"""Short ways to write the events of a snapshot by hand."""

from typing import Any

from tracekit.results import CheckResult

Row = dict[str, Any]


def event(process: str, kind: str, name: str, **fields: Any) -> Row:
    plain = ("message", "peer")
    return {
        "process": process,
        "kind": kind,
        "name": name if "." in name else f"snapshot.{name}",
        **{k if k in plain else f"snapshot.{k}": v for k, v in fields.items()},
    }


def send(p: str, q: str, message: int, name: str = "app.data", **fields: Any) -> Row:
    return event(p, "send", name, message=message, peer=q, **fields)


def take(q: str, p: str, message: int, name: str = "app.data", **fields: Any) -> Row:
    return event(q, "receive", name, message=message, peer=p, **fields)


def record(p: str, **fields: Any) -> Row:
    return event(p, "internal", "record", id=1, **fields)


def state(q: str, p: str, messages: list[Any], **fields: Any) -> Row:
    return event(q, "internal", "channel_state", id=1, channel_from=p, messages=messages, **fields)


def marker(p: str, q: str, message: int) -> list[Row]:
    return [send(p, q, message, "marker", id=1), take(q, p, message, "marker", id=1)]


def right() -> list[Row]:
    """a begins; message 7 is in flight from b to a, which numbers of the column message name."""
    go = marker("a", "b", 1)
    come = marker("b", "a", 2)
    return [
        send("b", "a", 7), record("a", value=5), go[0],
        go[1], record("b", value=4), state("b", "a", [], value=0), come[0],
        take("a", "b", 7), come[1], state("a", "b", [7], value=1),
    ]  # fmt: skip


def codes(result: CheckResult) -> list[str]:
    return [violation.anomaly for violation in result.violations]


def without(rows: list[Row], **wanted: Any) -> list[Row]:
    return [row for row in rows if not all(row.get(k) == v for k, v in wanted.items())]
