"""Chandy-Lamport and Lai-Yang snapshots."""

from collections.abc import Iterator
from functools import partial
from typing import Any

from tracekit.protocols import Simulation

from .sample import Row, Sample, simulated, trace


def snapshot_row(process: str, name: str, kind: str = "internal", **fields: Any) -> Row:
    """A recorded process state or channel state of snapshot 1."""
    named = {"snapshot.id": 1, **{f"snapshot.{k}": v for k, v in fields.items()}}
    return {"process": process, "kind": kind, "name": f"snapshot.{name}", **named}


def message_rows(
    sender: str, receiver: str, message: int, name: str = "bank.transfer", **fields: Any
) -> tuple[Row, Row]:
    """A message's send and its receive."""
    named = {"name": name, "message": message, **{f"snapshot.{k}": v for k, v in fields.items()}}
    sent = {"process": sender, "kind": "send", "peer": receiver, **named}
    return sent, {"process": receiver, "kind": "receive", "peer": sender, **named}


def steps() -> dict[str, Row]:
    """The possible events while a, with 20 of 100, and b take a snapshot. 10 are in flight from b
    to a.
    """
    start = {"kind": "internal", "name": "snapshot.init"}
    rows: dict[str, Row] = {
        "init-a": {"process": "a", **start, "snapshot.outgoing": ["b"], "snapshot.total": 100},
        "init-b": {"process": "b", **start, "snapshot.outgoing": ["a"]},
        "record-a": snapshot_row("a", "record", value=20),
        "record-b": snapshot_row("b", "record", value=70),
        "state-a": snapshot_row("a", "channel_state", channel_from="b", messages=[7], value=10),
        "state-b": snapshot_row("b", "channel_state", channel_from="a", messages=[], value=0),
    }
    for name, message in {
        "marker-ab": message_rows("a", "b", 1, "snapshot.marker", id=1),
        "marker-ba": message_rows("b", "a", 2, "snapshot.marker", id=1),
        "again-ab": message_rows("a", "b", 3, "snapshot.marker", id=1),
        "money-ba": message_rows("b", "a", 7),
        "more-ba": message_rows("b", "a", 8),
        "money-ab": message_rows("a", "b", 9),
        "other-ab": message_rows("a", "b", 10),
    }.items():
        rows[f"send-{name}"], rows[f"take-{name}"] = message
    return rows


def snapshots() -> Iterator[Sample]:
    """Snapshot violations, each in the smallest two-process snapshot that shows it."""
    begin = "send-money-ba record-a send-marker-ab take-marker-ab record-b state-b send-marker-ba"
    end = "take-money-ba take-marker-ba state-a"
    answer = "record-b state-b send-marker-ba take-marker-ba"
    more = "take-marker-ba state-a"
    # In an earlier snapshot both record everything. Only that makes a missing event evidence.
    earlier = [
        {**steps()[step], **({"snapshot.id": 0} if "snapshot.id" in steps()[step] else {})}
        for step in f"{begin} {end}".split()
    ]
    earlier = [
        {**row, "message": 20 + row["message"]} if "message" in row else row for row in earlier
    ]
    earlier = [
        {**row, "snapshot.messages": [27]} if row.get("snapshot.messages") == [7] else row
        for row in earlier
    ]
    for anomaly, about, order, changed in (
        ("recorded-twice", "a records its state twice.", f"{begin} record-a {end}", {}),
        (
            "marker-before-recording",
            "a sends its marker before it records its state.",
            (
                "send-money-ba send-marker-ab record-a take-marker-ab record-b state-b "
                f"send-marker-ba {end}"
            ),
            {},
        ),
        ("two-markers", "a sends two markers.", f"{begin} send-again-ab take-again-ab {end}", {}),
        (
            "marker-not-sent",
            "b records its state and sends no marker.",
            "record-a send-marker-ab take-marker-ab record-b state-b",
            {},
        ),
        (
            "message-before-marker",
            "a records its state, sends money and only then its marker.",
            f"record-a send-money-ab send-marker-ab take-money-ab take-marker-ab {answer}",
            {},
        ),
        (
            "inconsistent-cut",
            "b's recorded state includes money that a sent after recording its own.",
            f"record-a send-marker-ab send-money-ab take-marker-ab take-money-ab {answer}",
            {},
        ),
        (
            "recorded-late",
            "b receives a marker and continues before it records its state.",
            f"send-money-ab record-a send-marker-ab take-marker-ab take-money-ab {answer}",
            {},
        ),
        (
            "never-recorded",
            "b receives a marker and never records its state.",
            "record-a send-marker-ab take-marker-ab",
            {},
        ),
        (
            "marker-lost",
            "a's marker never arrives, but money sent after it does.",
            "record-a send-marker-ab send-money-ab take-money-ab",
            {},
        ),
        (
            "message-lost",
            "Money sent before the marker never arrives.",
            (
                "send-other-ab take-other-ab send-money-ab record-a send-marker-ab take-marker-ab "
                f"{answer} state-a"
            ),
            {
                "record-a": {"snapshot.value": 30},
                "state-a": {"snapshot.messages": [], "snapshot.value": 0},
            },
        ),
        (
            "marker-overtook-message",
            "A marker arrives before money that was sent earlier.",
            f"send-money-ab record-a send-marker-ab take-marker-ab {answer} take-money-ab",
            {},
        ),
        (
            "message-overtook-marker",
            "Money arrives before a marker that was sent earlier.",
            f"record-a send-marker-ab send-money-ab take-money-ab take-marker-ab {answer}",
            {},
        ),
        (
            "first-channel-not-empty",
            "b records a message on the channel that delivered its first marker.",
            f"{begin} {end}",
            {"state-b": {"snapshot.messages": [9]}},
        ),
        (
            "channel-not-recorded",
            "a never records the state of its channel.",
            f"{begin} take-money-ba take-marker-ba",
            {},
        ),
        (
            "channel-recorded-twice",
            "a records the state of its channel twice.",
            f"{begin} {end} state-a",
            {},
        ),
        (
            "channel-closed-early",
            "a records the state of its channel before the marker arrives.",
            f"{begin} take-money-ba state-a take-marker-ba",
            {},
        ),
        (
            "message-missing-in-channel",
            "Money in flight is missing from the snapshot.",
            f"{begin} {end}",
            {"state-a": {"snapshot.messages": []}},
        ),
        (
            "phantom-message-in-channel",
            "A channel's state has a message that nobody sent.",
            f"{begin} {end}",
            {"state-a": {"snapshot.messages": [7, 8]}},
        ),
        (
            "channel-out-of-order",
            "A channel's messages are recorded in a different order than they arrived.",
            (
                f"send-money-ba send-more-ba {begin.removeprefix('send-money-ba ')} take-money-ba "
                f"take-more-ba {more}"
            ),
            {"state-a": {"snapshot.messages": [8, 7]}},
        ),
        (
            "total-not-conserved",
            "The recorded shares add up to 95 instead of 100.",
            f"{begin} {end}",
            {"record-b": {"snapshot.value": 65}},
        ),
    ):
        check = "snapshot.chandy-lamport"
        rows = [{**steps()[step], **changed.get(step, {})} for step in order.split()]
        if anomaly in (
            "marker-not-sent",
            "never-recorded",
            "marker-lost",
            "message-lost",
            "channel-not-recorded",
        ):
            rows = [*earlier, *rows]
        rows = [steps()["init-a"], steps()["init-b"], *rows]
        yield Sample(
            f"snapshot-{anomaly}",
            about,
            check,
            anomaly,
            partial(trace, rows, claims=(check,), quiescent=True),
        )


def colored_snapshots() -> Iterator[Sample]:
    """Violations of snapshots with colored messages, in which a sends b a message."""
    check = "snapshot.lai-yang"
    a = snapshot_row("a", "record")
    b = snapshot_row("b", "record")
    white = message_rows("a", "b", 7, color=0)
    red = message_rows("a", "b", 7, color=1)
    for anomaly, about, rows in (
        (
            "white-after-recording",
            "a has recorded its state and sends a white message.",
            [a, *white, b],
        ),
        (
            "red-before-recording",
            "a has not recorded its state and sends a red message.",
            [red[0], a, b, red[1]],
        ),
        (
            "red-message-taken-white",
            "b receives a red message before it records its state.",
            [a, *red, {**b, "snapshot.before_receive": False}],
        ),
    ):
        states = [
            snapshot_row(q, "channel_state", channel_from=p, messages=[]) for p, q in ("ab", "ba")
        ]
        yield Sample(
            f"snapshot-{anomaly}",
            about,
            check,
            anomaly,
            partial(trace, [*rows, *states], claims=(check,)),
        )


def snapshot_results() -> Iterator[Sample]:
    """A snapshot of which only the results are logged."""
    check = "snapshot.consistent"
    rows = [
        snapshot_row("a", "record", value=20, total=100),
        snapshot_row("b", "record", value=70),
        snapshot_row("a", "channel_state", channel_from="b", value=5),
        snapshot_row("b", "channel_state", channel_from="a", value=0),
    ]
    about = "No markers are logged, but the states and channels add up to 95 instead of 100."
    yield Sample(
        "snapshot-results-do-not-add-up", about, check, "total-not-conserved", partial(trace, rows)
    )


HEALTHY_SNAPSHOTS = tuple(
    simulated(
        name,
        f"Three bank processes take snapshots with the algorithm of {who}; everything holds.",
        "",
        "",
        Simulation(nodes=3, seed=1, operations=12),
        name,
    )
    for name, who in (("chandy-lamport", "Chandy and Lamport"), ("lai-yang", "Lai and Yang"))
)
