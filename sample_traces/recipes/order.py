"""Clocks and channels."""

from collections.abc import Iterator
from functools import partial

from .sample import Row, Sample, trace


def ping(**changed: Row) -> list[Row]:
    """a sends a message to b, which receives it and continues.

    The clocks are correct except for `changed`.
    """
    rows = {
        "first": {"process": "a", "kind": "internal", "lamport": 1, "vclock": [1, 0]},
        "send": {
            "process": "a",
            "kind": "send",
            "message": 7,
            "peer": "b",
            "lamport": 2,
            "vclock": [2, 0],
        },
        "receive": {
            "process": "b",
            "kind": "receive",
            "message": 7,
            "peer": "a",
            "lamport": 3,
            "vclock": [2, 1],
        },
        "last": {"process": "b", "kind": "internal", "lamport": 4, "vclock": [2, 2]},
    }
    return [{**row, **changed.get(name, {})} for name, row in rows.items()]


def clocks() -> Iterator[Sample]:
    """Errors in recorded clocks."""
    lamport = "clock.lamport"
    vector = "clock.vector"
    for name, about, check, anomaly, changed in (
        (
            "lamport-went-back",
            "b's Lamport clock falls from 3 to 2.",
            lamport,
            "clock-went-back",
            {"last": {"lamport": 2}},
        ),
        (
            "lamport-receive-not-after-send",
            "b did not merge the sender's clock.",
            lamport,
            "receive-not-after-send",
            {"receive": {"lamport": 2}, "last": {"lamport": 3}},
        ),
        (
            "vector-missing-merge",
            "b's clock has seen less of a than the message had.",
            vector,
            "missing-merge",
            {"receive": {"vclock": [1, 1]}, "last": {"vclock": [1, 2]}},
        ),
        (
            "vector-own-component-jumped",
            "b counts an event that it did not record.",
            vector,
            "own-component-jumped",
            {"last": {"vclock": [2, 5]}},
        ),
    ):
        yield Sample(name, about, check, anomaly, partial(trace, ping(**changed)))
    whole = {"coverage": {process: {"start": True, "end": True} for process in "ab"}}
    for name, about, check, anomaly, rows, run in (
        (
            "lamport-missing-increment",
            "Two events of b have the same timestamp, but its others tick.",
            lamport,
            "missing-increment",
            [*ping(), *later_events(5, 6, 7, 7)],
            whole,
        ),
        (
            "lamport-restart-reset",
            "b's clock is reset when b restarts.",
            lamport,
            "restart-reset-clock",
            [
                *ping(),
                {"process": "b", "kind": "crash"},
                {"process": "b", "kind": "restart", "lamport": 1},
            ],
            {},
        ),
        (
            "vector-restart-reset",
            "b's clock is reset when b restarts.",
            vector,
            "restart-reset-clock",
            [
                *ping(),
                {"process": "b", "kind": "crash"},
                {"process": "b", "kind": "restart", "vclock": [0, 1]},
            ],
            {},
        ),
        (
            "vector-knowledge-from-the-future",
            "b's clock has seen more of a than the message had.",
            vector,
            "knowledge-from-the-future",
            ping(receive={"vclock": [5, 1]}, last={"vclock": [5, 2]}),
            whole,
        ),
        (
            "vector-unknown-process",
            "b's clock counts an event of c, which has none.",
            vector,
            "unknown-process",
            ping(last={"vclock": [2, 2, 1]}),
            {"processes": ("a", "b", "c"), **whole},
        ),
        (
            "vector-duplicate-event",
            "Two different rows both claim to be event 1 of b.",
            vector,
            "duplicate-event",
            [
                {**row, "seq": seq}
                for row, seq in zip(
                    [*ping(), {**ping()[-1], "name": "timeout"}], (0, 1, 0, 1, 1), strict=True
                )
            ],
            {},
        ),
        (
            "vector-missing-event",
            "Event 1 of b is missing, although b's log is declared complete.",
            vector,
            "missing-event",
            [
                {**row, "seq": seq}
                for row, seq in zip(ping(last={"vclock": [2, 3]}), (0, 1, 0, 2), strict=True)
            ],
            whole,
        ),
    ):
        yield Sample(name, about, check, anomaly, partial(trace, rows, **run))


def hybrid_clocks() -> Iterator[Sample]:
    """An error in hybrid clocks: b's physical clock is behind a's, and b ignores the message's
    timestamp.
    """
    plain = [{k: v for k, v in row.items() if k not in ("lamport", "vclock")} for row in ping()]
    stamps = ((1000, 0), (1000, 1), (990, 0), (991, 0))
    rows = [
        {**row, "hlc.physical_ns": at, "hlc.logical": c}
        for row, (at, c) in zip(plain, stamps, strict=True)
    ]
    yield Sample(
        "hybrid-receive-not-after-send",
        "b did not merge the hybrid clock in a's message.",
        "clock.hybrid",
        "receive-not-after-send",
        partial(trace, rows),
    )


def later_events(*stamps: int) -> list[Row]:
    """Internal events of b with these Lamport timestamps."""
    return [{"process": "b", "kind": "internal", "lamport": stamp} for stamp in stamps]


def channels() -> Iterator[Sample]:
    """Violations of channel guarantees."""
    plain = [{k: v for k, v in row.items() if k not in ("lamport", "vclock")} for row in ping()]
    send = plain[1]
    receive = plain[2]
    reliable = {"channels": {"reliable": True}}
    named = [{**row, "name": "ping"} for row in ({**send, "message": 6}, send, receive)]
    whole = {"coverage": {process: {"start": True, "end": True} for process in "ab"}}
    for anomaly, about, rows, run in (
        (
            "received-but-never-sent",
            "b receives a message that nobody sent.",
            [named[0], named[2]],
            whole,
        ),
        (
            "wrong-receiver",
            "A message for b arrives at c.",
            [send, {**receive, "process": "c"}],
            {},
        ),
        ("wrong-sender", "b attributes a's message to c.", [send, {**receive, "peer": "c"}], {}),
        (
            "received-before-sent",
            "Two messages are each received before they were sent.",
            [
                {"process": "a", "kind": "receive", "message": 2},
                {"process": "a", "kind": "send", "message": 1},
                {"process": "b", "kind": "receive", "message": 1},
                {"process": "b", "kind": "send", "message": 2},
            ],
            {},
        ),
        (
            "contents-changed",
            "A message says term 3 when sent and term 4 when received.",
            [{**send, "raft.message_term": 3}, {**receive, "raft.message_term": 4}],
            {"claims": ("channel.delivery",)},
        ),
        (
            "delivered-twice",
            "A message arrives twice on a reliable channel.",
            [send, receive, receive],
            reliable,
        ),
        (
            "never-delivered",
            "A message never arrives on a channel declared reliable, although the run ended idle.",
            named,
            {**whole, **reliable, "quiescent": True},
        ),
    ):
        yield Sample(
            f"channel-{anomaly}", about, "channel.delivery", anomaly, partial(trace, rows, **run)
        )


def declared_bounds() -> Iterator[Sample]:
    """Violations of bounds and guarantees that apply only because the run declares them."""
    plain = [{k: v for k, v in row.items() if k not in ("lamport", "vclock")} for row in ping()]
    send = plain[1]
    receive = plain[2]
    late = [{**send, "time_ns": 1_000_000}, {**receive, "time_ns": 31_000_000}]
    for name, about, check, anomaly, rows, run in (
        (
            "channel-overtaken",
            "Message 8 overtakes message 7 on a channel declared FIFO.",
            "channel.fifo",
            "overtaken",
            [send, {**send, "message": 8}, {**receive, "message": 8}, receive],
            {"channels": {"fifo": True}},
        ),
        (
            "clock-skew-beyond-bound",
            "b's clock is at least 7 ms behind a's, but the declared skew is 5 ms.",
            "clock.physical",
            "skew-beyond-bound",
            [{**send, "time_ns": 20_000_000}, {**receive, "time_ns": 13_000_000}],
            {"bounds": {"skew_ns": 5_000_000}},
        ),
        (
            "timing-late-message",
            "A message takes 30 ms, but the declared bound is 20 ms, with 1 ms of clock skew.",
            "timing.synchrony",
            "late-message",
            late,
            {"bounds": {"delay_ns": 20_000_000, "skew_ns": 1_000_000}},
        ),
    ):
        yield Sample(name, about, check, anomaly, partial(trace, rows, **run))
