"""What the usual workloads promise: jobs, ids, accounts, and sets and counters that converge."""

import random

import pytest

from tests.checks.consistency.linearizability.workloads import DURABLE, Call, judged
from tracekit.analysis.whole import analyze
from tracekit.execution import Options
from tracekit.report.headline import what_holds
from tracekit.results import Verdict
from tracekit.trace.builder import TraceBuilder

PUT = [("a", "enqueue", n, None) for n in (1, 2, 3)]


@pytest.mark.parametrize(
    ("calls", "holds"),
    [
        ([*PUT, ("b", "dequeue", None, 3), ("c", "drain", None, "[2,1]")], True),
        ([*PUT, ("b", "dequeue", None, 3), ("c", "drain", None, "[2]")], False),
        ([*PUT, ("b", "dequeue", None, 3), ("c", "dequeue", None, 3)], False),
        ([*PUT, ("b", "dequeue", None, 3), ("c", "dequeue", None, 3), ("c", "ack", 3, None)], True),
        (
            [*PUT, ("b", "dequeue", None, 3), ("b", "ack", 3, None), ("c", "dequeue", None, 3)],
            False,
        ),
        (
            [
                *PUT[:1],
                ("b", "dequeue", None, 1),
                ("c", "dequeue", None, None),
                ("b", "ack", 1, None),
            ],
            True,
        ),
        (
            [
                *PUT[:2],
                ("b", "dequeue", None, 1),
                ("c", "dequeue", None, None),
                ("b", "ack", 1, None),
            ],
            False,
        ),
        (
            [
                *PUT[:1],
                *PUT[:1],
                ("b", "dequeue", None, 1),
                ("b", "nack", 1, None),
                ("c", "drain", None, "[1,1]"),
            ],
            True,
        ),
    ],
)
def test_a_bag_loses_nothing_and_gives_each_element_until_it_is_acknowledged(
    calls: list[Call], holds: bool
) -> None:
    found = judged(calls, "bag")
    assert found.verdict is (Verdict.HOLDS if holds else Verdict.VIOLATED), found
    assert not found.reasons


def test_several_may_drain_a_bag_at_once() -> None:
    drains = [("b", "drain", None, "[1,3]"), ("c", "drain", None, "[2]")]
    assert judged([*PUT, *drains], "bag", together=True).verdict is Verdict.HOLDS
    lost = judged([*PUT, ("b", "drain", None, "[]")], "bag").violations[0].summary
    assert (
        lost
        == "b found the bag empty, but 3 elements had been inserted and never removed: 1, 2 and 3."
    )


def test_a_failed_dequeue_may_mean_that_the_queue_was_empty() -> None:
    calls = [*PUT[:1], ("b", "dequeue", None, None, "fail")]
    for model in ("queue", "bag"):
        assert judged([*calls, ("b", "dequeue", None, 1)], model).verdict is Verdict.HOLDS
        assert judged(calls, f"{model}:fail=empty").verdict is Verdict.VIOLATED


def test_several_consumers_leave_open_whether_it_is_a_bag_or_a_queue() -> None:
    assert judged([*PUT[:2], ("b", "dequeue", None, 2)]).verdict is Verdict.VIOLATED
    calls = [*PUT[:2], ("b", "dequeue", None, 2), ("c", "dequeue", None, 1)]
    silent = judged(calls)
    assert silent.verdict is Verdict.UNKNOWN
    assert "--model queue if their order matters; --model bag if not" in silent.reasons[0]
    assert (
        judged(calls, "queue").verdict is Verdict.VIOLATED
        and judged(calls, "bag").verdict is Verdict.HOLDS
    )
    assert judged([*calls, ("c", "dequeue", None, 1)]).verdict is Verdict.VIOLATED


def test_ids_must_be_unique() -> None:
    ids = [(f"c{n}", "generate", None, f'"{n % 7}"') for n in range(8)]
    assert judged(ids[:7]).verdict is Verdict.HOLDS
    [violation] = judged(ids).violations
    assert [event.event for event in violation.events] == ["c0:1", "c7:1"]


def test_the_total_of_all_accounts_must_stay_the_same() -> None:
    transfer = ("a", "transfer", '{"from":"x","to":"y","amount":5}', None)
    reads = [
        ("b", "read", None, balances)
        for balances in ('{"x":10,"y":10}', '{"x":5,"y":15}', '{"x":5,"y":10}')
    ]
    assert judged([reads[0], transfer, reads[1]]).verdict is Verdict.HOLDS
    broken = judged([reads[0], transfer, reads[2]])
    assert "the accounts held a total of 20, not 15" in broken.violations[0].summary


def test_responses_tell_a_set_from_a_counter() -> None:
    assert (
        "model: set (inferred)"
        in judged([("a", "add", 1, None), ("a", "read", None, "[1]")]).rests_on
    )
    assert (
        "model: counter (inferred)"
        in judged([("a", "add", 1, None), ("a", "read", None, 1)]).rests_on
    )


def test_a_broadcast_value_may_arrive_late_but_must_arrive() -> None:
    sent = [("a", "broadcast", 1, None), ("b", "broadcast", 2, None)]
    late = [*sent, ("b", "read", None, "[2]"), ("a", "read", None, "[1,2]")]
    assert judged(late, name=DURABLE).verdict is Verdict.HOLDS
    assert not judged(late).required and judged(late).verdict is Verdict.VIOLATED
    never = judged([*late, ("b", "read", None, "[2]")], name=DURABLE)
    assert (
        never.required and "without 1, which had been acknowledged" in never.violations[0].summary
    )
    unanswered = [("a", "broadcast", 1, None, "info"), ("b", "broadcast", 2, None)]
    assert judged([*unanswered, ("b", "read", None, "[2]")], name=DURABLE).verdict is Verdict.HOLDS
    vanished = [*unanswered, ("b", "read", None, "[1,2]"), ("b", "read", None, "[2]")]
    assert "had been read earlier" in judged(vanished, name=DURABLE).violations[0].summary


def test_every_read_marked_final_is_checked() -> None:
    added = [
        ("a", "add", 1, None),
        ("b", "read", None, "[]"),
        ("b", "read", None, "[]", "ok", True),
    ]
    assert (
        judged([*added, ("a", "read", None, "[1]", "ok", True)], name=DURABLE).violations_total == 1
    )
    counter = [("a", "add", 3, None), ("b", "add", 4, None, "info"), ("b", "read", None, 0)]
    for value, holds in ((2, False), (3, True), (5, False), (7, True), (8, False)):
        found = judged([*counter, ("c", "read", None, value, "ok", True)], name=DURABLE)
        assert (found.verdict is Verdict.HOLDS) == holds, value


def swaps(rng: random.Random) -> list[Call]:
    """One register that answers rightly; then perhaps one read goes back."""
    calls: list[Call] = []
    value = 0
    for number in range(1, 8):
        client = rng.choice("ab")
        before = value
        f = rng.choice(("read", "write", "cas"))
        value = value if f == "read" else number
        if f == "read":
            argument = None
        elif f == "cas":
            argument = f"[{before},{number}]"
        else:
            argument = number
        calls.append((client, f, argument, before if f == "read" else argument))
    return [*calls, ("b", "read", None, value)]


@pytest.mark.slow
def test_a_compare_and_set_reads_and_writes_for_causal_checks() -> None:
    rng = random.Random(14)
    for _ in range(30):
        calls = swaps(rng)
        for name in ("consistency.causal", "session.monotonic-reads"):
            assert judged(calls, "cas-register:initial=0", name).verdict is Verdict.HOLDS, (
                name,
                calls,
            )
    old = [("a", "write", 1, None), ("a", "cas", "[1,2]", None), ("a", "read", None, 1)]
    [violation] = judged(old, name="consistency.causal", expect="causal").violations
    assert violation.summary == "a read 1 from the register, but it had already replaced it with 2."


def test_calls_of_one_moment_keep_the_order_of_their_client() -> None:
    for client, verdict in (("a", Verdict.VIOLATED), ("b", Verdict.HOLDS)):
        builder = TraceBuilder()
        for process, f, value in (("a", "inc", 1), (client, "read", 0)):
            for kind in ("invoke", "ok"):
                builder.add(
                    {"process": process, "kind": kind, "f": f, "value": value, "time_ns": 7}
                )
        result = analyze(builder.build(), options=Options(model="counter"))
        assert (
            next(c for c in result.checks if c.check == "consistency.linearizable").verdict
            is verdict
        ), client


def test_responses_without_invocations_keep_their_program_order() -> None:
    builder = TraceBuilder()
    for f, value in (("write", 1), ("write", 2), ("read", 1)):
        builder.add({"process": "a", "kind": "ok", "f": f, "value": value})
    result = analyze(builder.build(), expect="causal")
    assert (
        next(c for c in result.checks if c.check == "consistency.causal").verdict
        is Verdict.VIOLATED
    )


@pytest.mark.parametrize(
    ("calls", "says"),
    [
        ([("a", "teleport", 1, None)], "no model supports `teleport`"),
        (
            [("a", "inc", 1, None), ("a", "push", 1, None)],
            "no model supports all of `inc` and `push`",
        ),
    ],
)
def test_calls_without_a_model_are_named_with_the_next_step(calls: list[Call], says: str) -> None:
    found = judged(calls)
    assert (
        found.required
        and found.verdict is Verdict.UNKNOWN
        and says in found.reasons[0]
        and found.tried
    )


BALANCES = [("a", "read", None, '{"x":5,"y":5}'), ("a", "read", None, '{"x":9,"y":1}')]


@pytest.mark.parametrize(
    ("model", "calls", "shown"),
    [
        ("bank", BALANCES, "a constant total"),
        ("bank:initial=10,overdraft=forbidden", BALANCES, "a constant total without overdrafts"),
        ("unique-ids", [("a", "generate", None, 2), ("a", "generate", None, 1)], "unique ids"),
        ("echo", [("a", "echo", 1, 1)], "correct echoes"),
        ("queue", [*PUT, ("b", "dequeue", None, 1)], "linearizable"),
    ],
)
def test_a_pass_names_only_what_the_model_checks(model: str, calls: list[Call], shown: str) -> None:
    result = judged(calls, model)
    assert result.verdict is Verdict.HOLDS
    assert what_holds([result]) == shown
