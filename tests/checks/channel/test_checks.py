"""channel.delivery: what no channel may do, and what channels do."""

from typing import Any

from hypothesis import given
from hypothesis import strategies as st

from tests.oracle import order
from tests.support.strategies import PROCESSES, examples, executions, recordings, trace_of, with_seq
from tracekit.analysis.whole import analyze
from tracekit.execution import Execution
from tracekit.results import CheckResult, Verdict
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.run import Run
from tracekit.trace.trace import Trace

Row = dict[str, Any]
WHOLE = {p: {"start": True, "end": True} for p in PROCESSES}


def run(trace: Trace) -> CheckResult:
    result = analyze(Execution(trace), check=["channel.delivery"])
    return next(c for c in result.checks if c.check == "channel.delivery")


def built(rows: list[Row], **declared: Any) -> Trace:
    builder = TraceBuilder(["a", "b", "c"], Run(**declared))
    for row in rows:
        builder.add(row)
    return builder.build()


def message(**receive: Any) -> list[Row]:
    return [
        {
            "process": "a",
            "kind": "send",
            "name": "m",
            "message": 7,
            "peer": "b",
            "raft.message_term": 3,
        },
        {
            "process": "b",
            "kind": "receive",
            "name": "m",
            "message": 7,
            "peer": "a",
            "raft.message_term": 3,
            **receive,
        },
    ]


def oracle(rows: list[Row], whole: bool) -> Verdict:
    """Whether something happened that no channel may do, by the words of the page; unknown where
    ids do not tell.

    whole: whether all processes are declared recorded from start to end.
    """
    if wrong(rows, whole):
        return Verdict.VIOLATED
    nameless = [r for r in rows if r["kind"] in ("send", "receive") and r.get("message") is None]
    named = [r for r in rows if r["kind"] in ("send", "receive") and r.get("message") is not None]
    for receive in (r for r in named if r["kind"] == "receive"):
        senders = {
            s["process"]
            for s in named
            if s["kind"] == "send" and s["message"] == receive["message"]
        }
        if len(senders) != 1:
            return Verdict.UNKNOWN
    if any(r["kind"] == "receive" for r in nameless):
        return Verdict.UNKNOWN
    if any(r["kind"] == "receive" for r in named):
        return Verdict.HOLDS
    # Nothing was examined. A missing id is then reported, whether or not other sends have one.
    return Verdict.UNKNOWN if nameless else Verdict.NOT_APPLICABLE


def wrong(rows: list[Row], whole: bool) -> bool:
    numbered = with_seq(rows)
    before = order.happens_before(numbered, order.message_edges(numbered))
    if any(a == b for a, b in before):
        return True
    for receive in (r for r in rows if r["kind"] == "receive" and r.get("message") is not None):
        sends = [s for s in rows if s["kind"] == "send" and s.get("message") == receive["message"]]
        if not sends:
            senders = PROCESSES if receive.get("peer") is None else [receive["peer"]]
            recorded = [s for s in rows if s["kind"] == "send"]
            nameless = any(s.get("message") is None for s in recorded)
            if whole and not nameless and {*senders} <= {s["process"] for s in recorded}:
                return True
            continue  # it may not be recorded: who records no send at all has sent for all that
        if len({s["process"] for s in sends}) > 1:
            continue
        if receive.get("peer") not in (None, sends[0]["process"]):
            return True
        if all(s.get("peer") not in (None, receive["process"]) for s in sends):
            return True
    return False


@examples(150)
@given(recordings(), st.booleans())
def test_the_check_agrees_with_the_definition(rows: list[Row], whole: bool) -> None:
    if not any(r["kind"] in ("send", "receive") for r in rows):
        return
    trace = trace_of(
        [{**row, "name": "m"} for row in rows], run=Run(coverage=WHOLE if whole else {})
    )
    assert run(trace).verdict is oracle(rows, whole)


@examples(100)
@given(executions())
def test_loss_duplication_multicast_and_reordering_are_facts(rows: list[Row]) -> None:
    trace = trace_of(rows)
    if rows and any(row["kind"] in ("send", "receive") for row in rows):
        found = run(trace)
        received = {row["message"] for row in rows if row["kind"] == "receive"}
        assert found.verdict is (Verdict.HOLDS if received else Verdict.NOT_APPLICABLE)
        assert found.facts["undelivered"] == sum(
            r["kind"] == "send" and r["message"] not in received for r in rows
        )


def test_a_message_without_an_id_gives_unknown() -> None:
    sent, received = message()
    settled = {"quiescent": True, "channels": {"reliable": True}}
    for rows, declared, why in (
        ([sent, {**received, "message": None}], settled, "it carries no message id"),
        ([{**sent, "message": None}, received], {}, "1 sends carry no message id"),
        ([*message(), {**received, "message": None}], {}, "it carries no message id"),
    ):
        found = run(built(rows, **declared))
        assert found.verdict is Verdict.UNKNOWN and any(
            why in reason for reason in found.reasons
        ), found.reasons


def test_a_send_without_an_id_is_reported_if_nothing_was_received() -> None:
    sent, _ = message()
    result = run(built([{**sent, "message": None}, sent]))
    assert result.verdict is Verdict.UNKNOWN
    assert result.reasons == ("message is missing at a:0",)


def test_a_correct_message() -> None:
    assert run(built(message())).verdict is Verdict.HOLDS


def test_wrong_receiver_wrong_sender_other_contents_never_sent() -> None:
    for receive, anomaly in (
        ({"process": "c"}, "wrong-receiver"),
        ({"peer": "c"}, "wrong-sender"),
        ({"raft.message_term": 4}, "contents-changed"),
        ({"message": 8}, "received-but-never-sent"),
    ):
        assert [v.anomaly for v in run(built(message(**receive), coverage=WHOLE)).violations] == [
            anomaly
        ]


def test_changed_contents_are_found_in_lists_and_non_numeric_values() -> None:
    for sent, came, changed in (
        ([1, 2], [1, 2], False), ([1, 2], [1, 3], True), ([1], [1, 2], True), ([], [], False), ([], None, False),
        ([1, None], [1, None], False), ([1, None], [1, 2], True),
        (float("nan"), float("nan"), False), (float("nan"), 1.0, True), (0.0, -0.0, False),
    ):  # fmt: skip
        first, second = message()
        rows = [{**first, "x.message_v": sent}, {**second, "x.message_v": came}]
        found = run(built([*rows, {"process": "c", "kind": "internal", "x.message_v": sent}]))
        assert found.verdict is (Verdict.VIOLATED if changed else Verdict.HOLDS), (sent, came)
    again = [{**message()[0], "x.message_v": [n]} for n in (1, 2)] + [
        {**message()[1], "x.message_v": [2]}
    ]
    assert run(built(again)).verdict is Verdict.HOLDS, "the second copy may have arrived"


def test_a_cycle_is_reported_with_its_messages() -> None:
    rows = [
        {"process": "a", "kind": "receive", "message": 2},
        {"process": "a", "kind": "send", "message": 1},
        {"process": "b", "kind": "receive", "message": 1},
        {"process": "b", "kind": "send", "message": 2},
        {"process": "c", "kind": "internal"},
    ]
    found = run(built(rows))
    assert [v.anomaly for v in found.violations] == ["received-before-sent"]
    assert {e.event for e in found.violations[0].events} == {"a:0", "a:1", "b:0", "b:1"}
    assert {e.reason for e in found.violations[0].edges} == {
        "message 1",
        "message 2",
        "same process",
    }


def test_a_receive_without_send_is_excused_where_the_send_may_be_missing() -> None:
    other = [{**message()[0], "message": 6}]
    orphan = [*other, message()[1]]
    assert run(built(orphan, coverage=WHOLE)).verdict is Verdict.VIOLATED
    for rows, coverage, why in (
        (orphan, {}, "the start or end of a may not be recorded"),
        (
            orphan,
            WHOLE | {"a": {"start": False, "end": True}},
            "the start or end of a may not be recorded",
        ),
        (orphan[1:], WHOLE, "the other process has no recorded events"),
        ([{**other[0], "kind": "internal"}, orphan[1]], WHOLE, "a records no send of m"),
        (
            [{**other[0], "name": "ping"}, {**orphan[1], "name": "pong"}],
            WHOLE,
            "a records no send of pong",
        ),
        ([other[0], {**orphan[1], "name": None}], WHOLE, "a may leave out some kinds of messages"),
        ([*orphan, {"process": "", "kind": "send"}], WHOLE, "1 row or field was skipped"),
        (
            [{**other[0], "seq": 0}, {**other[0], "seq": 2}, {**orphan[1], "seq": 0}],
            WHOLE,
            "events before a:2 are not recorded",
        ),
        (
            [{**orphan[0], "vclock": [2, 0, 0]}, orphan[1]],
            WHOLE,
            "the vector clock of a counts events",
        ),
    ):
        found = run(built(rows, coverage=coverage))
        assert found.verdict is Verdict.UNKNOWN and why in found.reasons[0], (why, found)


def test_reliable_channels_must_deliver_once() -> None:
    twice = [*message(), message()[1]]
    assert run(built(twice)).verdict is Verdict.HOLDS
    assert run(built(twice, channels={"reliable": True})).violations[0].anomaly == "delivered-twice"
    lost = [{**message()[0], "message": 8}, *message()]
    assert run(built(lost)).verdict is Verdict.HOLDS
    assert run(built(lost, channels={"reliable": True})).verdict is Verdict.UNKNOWN
    settled: dict[str, Any] = {"channels": {"reliable": True}, "quiescent": True}
    assert run(built(lost, **settled)).verdict is Verdict.UNKNOWN, (
        "the end of b may not be recorded"
    )
    assert run(built(lost, coverage=WHOLE, **settled)).violations[0].anomaly == "never-delivered"


def test_recorded_drops_tell_what_was_lost() -> None:
    sends = [{"process": "a", "kind": "send", "message": i, "peer": "b"} for i in range(3)]
    drops = [
        {"process": "nemesis", "kind": "fault", "name": "fault.drop", "message": i}
        for i in (1, 1, 9)
    ]
    found = run(built([*sends, *drops]))
    assert found.facts["undelivered"] == 3 and found.facts["of these, recorded as lost"] == 1
    assert found.remark == "1 message lost, 2 messages lost or in flight"


def test_without_ids_nothing_is_decided() -> None:
    rows = [{"process": "a", "kind": "send"}, {"process": "b", "kind": "receive"}]
    found = run(built(rows))
    assert found.verdict is Verdict.UNKNOWN
    assert "message" in found.reasons[0]


def test_without_ids_declared_channels_cannot_deliver_more_than_was_sent() -> None:
    declared = {"channels": {"fifo": True, "reliable": True}, "coverage": WHOLE}
    send, receive = ({**row, "message": None} for row in message())
    found = run(built([send, receive, receive], **declared))
    assert [v.anomaly for v in found.violations] == ["received-but-never-sent"]
    assert [e.event for e in found.violations[0].events] == ["b:1"]
    assert run(built([send, receive], **declared)).verdict is Verdict.UNKNOWN
    for rows in (
        [{**send, "seq": 1}, receive, receive],
        [{**send, "peer": None}, send, receive, receive],
    ):
        assert run(built(rows, **declared)).verdict is Verdict.UNKNOWN, (
            "another send may be missing"
        )
    unended = run(built([send, receive, receive], **{**declared, "coverage": {}}))
    assert unended.verdict is Verdict.UNKNOWN
    back = [
        {**receive, "process": "a", "peer": "b"},
        send,
        receive,
        {**send, "process": "b", "peer": "a"},
    ]
    assert [v.anomaly for v in run(built(back, **declared)).violations] == ["received-before-sent"]
    itself = [
        {"process": "a", "kind": "receive", "message": 1},
        {"process": "a", "kind": "send", "message": 1},
    ]
    assert "Message 1 was received before it was sent" in run(built(itself)).violations[0].summary


def test_many_violations_are_counted_and_few_are_shown() -> None:
    rows = [
        {"process": p, "kind": k, "message": i, "peer": "a"}
        for i in range(100)
        for p, k in ("as", "br")
    ]
    rows = [{**row, "kind": {"s": "send", "r": "receive"}[row["kind"]]} for row in rows]
    found = run(built(rows))
    assert (found.violations_total, len(found.violations)) == (100, 20)
