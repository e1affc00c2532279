"""Snapshots written by hand: what the checks say of single events, and when they say that they
cannot know.
"""

from typing import Any

import pytest

from tests.checks.snapshot.events import (
    Row,
    codes,
    event,
    marker,
    record,
    right,
    send,
    state,
    take,
    without,
)
from tracekit.base.pages import HEADINGS
from tracekit.execution import Execution, Options
from tracekit.registry import checks
from tracekit.results import CheckResult, Verdict
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.run import Run
from tracekit.trace.trace import SetAside, SetAsides

NAMES = ("snapshot.chandy-lamport", "snapshot.lai-yang")


def judge(
    rows: list[Row], name: str = NAMES[0], set_aside: SetAsides | None = None, **run: Any
) -> CheckResult:
    builder = TraceBuilder(("a", "b"), Run(**run))
    for row in rows:
        builder.add(row)
    return checks()[name].run(Execution(builder.build(set_aside=set_aside)), Options())


def test_messages_are_counted_only_if_every_channel_lists_them() -> None:
    assert "1 message recorded in channels" in judge(right()).remark

    only_amount = event("a", "internal", "channel_state", id=1, channel_from="b", value=1)
    result = judge([*right()[:-1], only_amount])
    assert result.remark == "1 complete snapshot"
    assert result.facts["messages recorded in channels"] is None


def test_a_correct_snapshot_holds_and_has_a_certificate() -> None:
    result = judge(right())
    assert result.verdict is Verdict.HOLDS
    parts = {"snapshots": 1, "recorded states": 2, "channel states": 2}
    assert result.examined == {**parts, "cuts": 1, "totals": 0}
    assert result.facts["messages recorded in channels"] == 1
    (proof,) = result.certificate
    assert proof == {
        "snapshot": 1,
        "events in the recorded state": {"a": 0, "b": 2},
        "before": ["b:0"],
        "after": ["a:2"],
    }
    assert any("assumed" in phrase for phrase in result.rests_on), "channels were not declared"


def test_a_snapshot_must_conserve_the_total() -> None:
    rows = right()
    assert judge([event("a", "internal", "init", total=10), *rows]).verdict is Verdict.HOLDS
    result = judge([event("a", "internal", "init", total=11), *rows])
    assert codes(result) == ["total-not-conserved"]
    assert "adds up to 10" in result.violations[0].summary
    two = [event("a", "internal", "init", total=10), event("b", "internal", "init", total=9)]
    assert judge([*two, *rows]).verdict is Verdict.UNKNOWN
    silent = [{k: v for k, v in row.items() if k != "snapshot.value"} for row in rows]
    assert "snapshot.value" in judge([event("a", "internal", "init", total=10), *silent]).reasons[0]


def test_a_lost_channel_state_shows_the_message_and_what_is_missing() -> None:
    rows = right()
    rows[-1] = state("a", "b", [])
    (violation,) = judge(rows).violations
    assert violation.anomaly == "message-missing-in-channel"
    assert violation.facts == {"snapshot": 1, "sender": "b", "receiver": "a", "messages": ["7"]}
    assert [e.event for e in violation.events] == ["b:0", "a:0", "a:2", "a:3", "a:4"]
    rows[-1] = state("a", "b", ["7", "7"])
    assert codes(judge(rows)) == ["phantom-message-in-channel"]


def earlier() -> list[Row]:
    """The start of both, and a whole snapshot in which each records whatever it does."""
    kept = [
        {**row, "message": row["message"] + 100} if "message" in row else row for row in right()
    ]
    kept = [
        {**row, "snapshot.messages": [107]} if row.get("snapshot.messages") else row for row in kept
    ]
    starts = [event(p, "internal", "init", outgoing=[q]) for p, q in ("ab", "ba")]
    return [*starts, *({**row, "snapshot.id": 0} if "snapshot.id" in row else row for row in kept)]


def test_a_missing_channel_state_is_a_violation_only_in_a_quiescent_run() -> None:
    rows = [*earlier(), *right()[:-1]]
    unfinished = judge(rows)
    assert (unfinished.verdict, unfinished.facts["unfinished"]) == (Verdict.HOLDS, 1)
    assert codes(judge(rows, quiescent=True)) == ["channel-not-recorded"]
    under_way = [*rows, send("b", "a", 9)]
    assert judge(under_way, quiescent=True).verdict is Verdict.HOLDS, (
        "this run did not come to rest"
    )


def test_a_kind_of_event_that_a_process_never_records_proves_nothing() -> None:
    """Each event is missing from a whole run, once where the process records others like it, and
    once where not.
    """
    for missing, anomaly in (
        ({"name": "snapshot.channel_state", "process": "b"}, "channel-not-recorded"),
        ({"name": "snapshot.record", "process": "b"}, "marker-before-recording"),
        ({"name": "snapshot.marker", "process": "b", "kind": "receive"}, "channel-closed-early"),
    ):
        rows = without(right(), **missing)
        found = judge([*earlier(), *rows], quiescent=True)
        assert anomaly in codes(found), (missing, found)
        silent = judge(without([*earlier(), *rows], **missing), quiescent=True)
        assert silent.verdict is Verdict.UNKNOWN and silent.reasons, missing


def test_a_marker_is_lost_where_a_later_message_arrives() -> None:
    lost = without(right(), message=1, kind="receive")
    assert "marker-lost" not in codes(judge([*earlier(), *lost], quiescent=True))
    later = [*earlier(), *lost, send("a", "b", 9), take("b", "a", 9)]
    assert "marker-lost" in codes(judge(later))


def test_the_cause_is_reported_first_and_then_the_inconsistent_cut() -> None:
    rows = [
        record("a"), send("a", "b", 9), *marker("a", "b", 1)[:1], take("b", "a", 9), marker("a", "b", 1)[1],
        record("b"), state("b", "a", []), *marker("b", "a", 2), state("a", "b", []),
    ]  # fmt: skip
    result = judge(rows)
    assert codes(result) == ["message-before-marker", "inconsistent-cut"]
    assert result.violations[0].culprit == "a:1"
    assert [e.event for e in result.violations[1].events] == ["a:0", "a:1", "b:0", "b:2"]
    assert "message 9" in [edge.reason for edge in result.violations[1].edges]


def test_several_initiators_are_allowed() -> None:
    go = marker("a", "b", 1)
    come = marker("b", "a", 2)
    rows = [
        record("a"),
        record("b"),
        go[0],
        come[0],
        go[1],
        state("b", "a", []),
        come[1],
        state("a", "b", []),
    ]
    assert judge(rows).verdict is Verdict.HOLDS


@pytest.mark.parametrize(
    ("change", "words"),
    [
        (lambda rows: without(rows, message=7, kind="send"), "without a recorded send"),
        (
            lambda rows: [{k: v for k, v in r.items() if k != "snapshot.id"} for r in rows],
            "snapshot.id",
        ),
        (
            lambda rows: [
                {k: v for k, v in r.items() if k != "snapshot.channel_from"} for r in rows
            ],
            "channel_from",
        ),
        (
            lambda rows: [{k: v for k, v in r.items() if k != "snapshot.messages"} for r in rows],
            "snapshot.messages",
        ),
        (lambda rows: [*rows, send("a", "b", 7)], "without a recorded send"),
        (
            lambda rows: [{k: v for k, v in r.items() if (k, v) != ("message", 7)} for r in rows],
            "without a recorded send",
        ),
    ],
)
def test_missing_information_leaves_the_verdict_unknown_with_a_reason(
    change: Any, words: str
) -> None:
    result = judge(change(right()))
    assert result.verdict is Verdict.UNKNOWN, result
    assert any(words in reason for reason in result.reasons)


def test_rows_that_are_missing_leave_it_unknown() -> None:
    aside = SetAsides({"bad row": 1}, (SetAside("row 3", "bad row"),))
    assert judge(right()[:-3], set_aside=aside, quiescent=True).verdict is Verdict.UNKNOWN
    covered = {"a": {"start": False, "end": True}}
    assert judge(right()[:-3], quiescent=True, coverage=covered).verdict is Verdict.UNKNOWN


def test_a_process_without_events_leaves_the_snapshot_incomplete() -> None:
    absent = event("a", "internal", "init", outgoing=["b", "c"])
    result = judge([absent, *right()])
    assert result.verdict is Verdict.UNKNOWN and "no snapshot is complete" in result.reasons[-1]


def test_names_that_repeat_are_counted() -> None:
    rows = right()
    rows[7:8] = [take("a", "b", 8, item="x"), take("a", "b", 6, item="x")]
    rows[0:1] = [send("b", "a", 8, item="x"), send("b", "a", 6, item="x")]
    for listed, expected in ((["x", "x"], []), (["x"], ["message-missing-in-channel"])):
        rows[-1] = state("a", "b", listed)
        assert codes(judge(rows)) == expected


def test_channel_states_that_list_unrecorded_message_names_give_unknown() -> None:
    """Channel states list snapshot.item, and neither end of the messages records it."""
    rows = right()
    rows[-1] = state("a", "b", ["b#1"])
    assert judge(rows).verdict is Verdict.UNKNOWN


def test_crashes_are_a_broken_assumption() -> None:
    result = judge([*right(), {"process": "b", "kind": "crash"}])
    assert result.verdict is Verdict.HOLDS
    assert result.broken_assumptions == ("b crashed, which the algorithm does not tolerate.",)


def test_processes_outside_the_snapshot_are_ignored() -> None:
    rows = [send("client", "a", 50), take("a", "client", 50), *right(), send("b", "client", 51)]
    result = judge(rows)
    assert result.verdict is Verdict.HOLDS
    assert result.examined["snapshots"] == 1


def colored() -> list[Row]:
    """b's red message makes a record its state; the white message 7 arrives after it."""
    return [
        send("b", "a", 7, color=0), record("b"), send("b", "a", 8, color=1), take("a", "b", 8, color=1),
        record("a", before_receive=True), take("a", "b", 7, color=0), state("a", "b", [7]), state("b", "a", []),
        send("a", "b", 9, color=1),
    ]  # fmt: skip


def test_lai_yang_snapshots_are_checked_by_color() -> None:
    rows = colored()
    assert judge(rows, NAMES[1]).verdict is Verdict.HOLDS
    late = [
        record("a", before_receive=False) if r == record("a", before_receive=True) else r
        for r in rows
    ]
    assert codes(judge(late, NAMES[1])) == ["red-message-taken-white", "inconsistent-cut"]
    silent = [record("a") if r == record("a", before_receive=True) else r for r in rows]
    assert "snapshot.before_receive" in judge(silent, NAMES[1]).reasons[0]
    rows[6] = state("a", "b", [8])
    assert codes(judge(rows, NAMES[1])) == [
        "message-missing-in-channel",
        "phantom-message-in-channel",
    ]
    rows[2]["snapshot.color"] = 0
    cause, *_, harm = codes(judge(rows, NAMES[1]))
    assert (cause, harm) == ("white-after-recording", "inconsistent-cut")


def test_lai_yang_cannot_judge_without_colors_or_numbers() -> None:
    rows = colored()
    del rows[0]["snapshot.color"]
    assert judge(rows, NAMES[1]).verdict is Verdict.HOLDS, "its receipt has it"
    del rows[5]["snapshot.color"]
    assert "snapshot.color" in judge(rows, NAMES[1]).reasons[0]
    named = [{**r, "snapshot.id": "first"} if "snapshot.id" in r else r for r in colored()]
    assert "not a positive integer" in judge(named, NAMES[1]).reasons[0]


@pytest.mark.parametrize("name", NAMES)
def test_fields_of_wrong_types_do_not_crash(name: str) -> None:
    rows = [
        {
            "process": "a",
            "kind": kind,
            "name": f"snapshot.{what}",
            "snapshot.id": 1.5,
            "snapshot.value": "much",
            "snapshot.total": [1],
            "snapshot.outgoing": "b",
            "snapshot.channel_from": 3,
            "snapshot.messages": "m",
            "snapshot.item": True,
            "snapshot.color": "red",
            "snapshot.before_receive": 1,
        }
        for what in ("record", "marker", "channel_state")
        for kind in ("internal", "send", "receive")
    ]
    assert judge(rows, name).verdict is Verdict.UNKNOWN
    assert judge([{**row, "snapshot.id": 1} for row in rows], name).verdict is Verdict.UNKNOWN


@pytest.mark.parametrize("name", NAMES)
def test_pages_are_complete(name: str) -> None:
    page = checks()[name].page
    assert tuple(page) == HEADINGS
    assert all(page.values())
    assert checks()[name].summary.endswith(".")


def test_a_cycle_elsewhere_does_not_keep_a_snapshot_from_being_judged() -> None:
    ring: list[Row] = [
        {"process": p, "kind": kind, "message": message}
        for p, received, sent in (("x", 91, 92), ("y", 92, 91))
        for kind, message in (("receive", received), ("send", sent))
    ]
    assert judge([*right(), *ring]).verdict is Verdict.HOLDS
    told: Row = {"process": "y", "kind": "send", "message": 93}
    heard: Row = {"process": "a", "kind": "receive", "message": 93}
    result = judge([*right(), *ring, told, heard])
    assert result.verdict is Verdict.UNKNOWN and any("cycle" in reason for reason in result.reasons)
