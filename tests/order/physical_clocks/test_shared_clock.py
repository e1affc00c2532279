"""Whether clocks may be compared is decided once, and every check that uses real time follows that
decision.
"""

import random
from dataclasses import replace
from typing import Any

import numpy as np
import pytest

import tracekit
from tests.support.selection import Search
from tracekit.execution import Execution, Options
from tracekit.order.physical_clocks.shared_clock import Basis, compare_clocks
from tracekit.results import CheckResult, Verdict
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.run import Run
from tracekit.trace.trace import Trace

Event = dict[str, Any]


def trace_of(events: list[Event], run: Run | None = None) -> Trace:
    builder = TraceBuilder()
    for event in events:
        builder.add({name: value for name, value in event.items() if value is not None})
    return replace(builder.build(), run=run or Run())


def call(
    process: str, at: int, f: str, value: Any = None, result: Any = None, **fields: Any
) -> list[Event]:
    common = {"process": process, "f": f, **fields}
    return [
        {**common, "kind": "invoke", "value": value, "time_ns": at},
        {**common, "kind": "ok", "value": value if result is None else result, "time_ns": at + 5},
    ]


def message(
    number: int, sender: str, sent: int | None, receiver: str, received: int | None
) -> list[Event]:
    return [
        {"process": sender, "kind": "send", "message": number, "peer": receiver, "time_ns": sent},
        {
            "process": receiver,
            "kind": "receive",
            "message": number,
            "peer": sender,
            "time_ns": received,
        },
    ]


def judge(check: str, events: list[Event], run: Run | None = None, **settings: Any) -> CheckResult:
    result = tracekit.analyze(trace_of(events, run), checks=[check], **settings)
    return next(one for one in result.checks if one.check == check)


def basis(events: list[Event], processes: list[str]) -> Basis:
    execution = Execution(trace_of(events))
    codes = np.array([execution.trace.process_code(name) for name in processes])
    return compare_clocks(execution.trace, codes, None, lambda: execution.happens_before).basis


PROOF = message(1, "ahead", 1010, "behind", 20)
"""The clock of one client is at least 990 ns ahead of the other's."""

CORRECT = [
    *call("ahead", 1000, "write", 1),
    *PROOF,
    *call("behind", 30, "write", 2),
    *message(2, "behind", 50, "ahead", 1060),
    *call("ahead", 1070, "read", result=2),
]
"""By the messages, 1 was written, then 2, and then 2 was read. By the clocks, 2 was written
first."""


@pytest.mark.parametrize(
    ("at_server", "received", "expected"),
    [
        ((1001, 1002), 1020, Basis.ASSUMED),
        ((5, 6), 1020, Basis.ASSUMED),
        ((5, 6), 1000, Basis.ASSUMED),
        ((5, 6), 999, Basis.REFUTED),
        ((None, None), 20, Basis.REFUTED),
    ],
)
def test_a_proof_may_pass_through_a_server(
    at_server: tuple[Any, Any], received: int, expected: Basis
) -> None:
    events = [
        *message(1, "c1", 1000, "s", at_server[0]),
        *message(2, "s", at_server[1], "c2", received),
    ]
    assert basis(events, ["c1", "c2"]) is expected


def test_refuted_exactly_if_an_effect_is_stamped_before_its_cause(search: Search) -> None:
    seen = set()
    for seed in search.trials(200):
        rng = random.Random(seed)
        names = ["c1", "c2", "s1", "s2"]
        offset = {name: rng.choice([0, 0, 30, 60]) for name in names}
        events = [{"process": name, "kind": "internal", "time_ns": offset[name]} for name in names]
        for number in range(1, 9):
            a, b = rng.sample(names, 2)
            events += message(number, a, 10 * number + offset[a], b, 10 * number + 1 + offset[b])
        order = Execution(trace_of(events)).happens_before
        rows = [row for row, event in enumerate(events) if event["process"] in names[:2]]
        refuted = any(
            order.surely_precedes(a, b)
            for a in rows
            for b in rows
            if events[b]["time_ns"] < events[a]["time_ns"]
        )
        assert (basis(events, names[:2]) is Basis.REFUTED) == refuted, seed
        seen.add(refuted)
    if search.is_full:
        assert seen == {True, False}


def test_a_history_without_messages_never_builds_happens_before() -> None:
    execution = Execution(trace_of([*call("a", 0, "write", 1), *call("b", 10, "read", result=1)]))
    assert execution.operations.real_time.assumed
    assert not {"happens_before", "messages"} & vars(execution).keys()


def test_a_bound_for_one_client_is_not_ignored() -> None:
    trace = trace_of(
        [*call("a", 0, "write", 1), *call("b", 10, "read")], Run(clocks={"a": {"skew_ns": 50}})
    )
    assert Execution(trace).operations.real_time.skew_ns is None
    assert Execution(trace, Options(skew_ns=7)).operations.real_time.skew_ns == 7


def test_wrong_clocks_make_no_violation_of_linearizability() -> None:
    assert judge("consistency.linearizable", CORRECT).verdict is Verdict.HOLDS
    result = judge(
        "consistency.linearizable", [event for event in CORRECT if event.get("message") != 2]
    )
    assert result.verdict is Verdict.UNKNOWN
    assert "messages show clock skew" in result.reasons[0] and "--skew" in result.tried[0]
    assert judge("consistency.linearizable", CORRECT, skew="2us").verdict is Verdict.HOLDS


@pytest.mark.parametrize("last", [2, 1], ids=["unique values", "a value written twice"])
def test_a_clients_own_stale_read_stays_a_violation(last: int) -> None:
    own = [
        *call("behind", 30, "write", 1),
        *call("behind", 40, "write", 3),
        *call("behind", 50, "read", result=1),
    ]
    events = [
        *call("ahead", 1000, "read", key="other"),
        *PROOF,
        *own,
        *call("behind", 60, "write", last),
    ]
    events = [event if "f" not in event else {"key": "x"} | event for event in events]
    result = judge("consistency.linearizable", events)
    assert result.verdict is Verdict.VIOLATED
    assert "may not be a violation" not in result.violations[0].unless


@pytest.mark.parametrize(("told", "expected"), [(True, Verdict.VIOLATED), (False, Verdict.UNKNOWN)])
def test_a_stale_read_that_messages_order_stays_a_violation(told: bool, expected: Verdict) -> None:
    news = message(2, "behind", 60, "ahead", 1060) if told else []
    writes = [*call("behind", 30, "write", 1), *call("behind", 40, "write", 2)]
    events = [*PROOF, *writes, *news, *call("ahead", 1070, "read", result=1)]
    assert judge("consistency.linearizable", events).verdict is expected


def test_a_servers_wrong_clock_excuses_nothing() -> None:
    events = [
        *call("a", 100, "write", 1),
        *call("a", 110, "write", 2),
        *message(1, "a", 120, "server", 3),
    ]
    assert (
        judge("consistency.linearizable", [*events, *call("b", 200, "read", result=1)]).verdict
        is Verdict.VIOLATED
    )


def test_wrong_clocks_cause_no_false_staleness_violation() -> None:
    run = Run(bounds={"staleness_versions": 0})
    check = "consistency.bounded-staleness"
    assert judge(check, CORRECT, run).verdict is Verdict.HOLDS
    own = [*call("behind", 60, "write", 3), *call("behind", 70, "read", result=2)]
    result = judge(check, [*CORRECT, *own], run)
    assert (result.verdict, result.violations_total) == (Verdict.VIOLATED, 1)


def test_skew_does_not_apply_to_the_order_of_one_recorder() -> None:
    events = [
        *call("a", 0, "write", 1),
        *call("a", 10, "write", 2),
        *call("b", 20, "read", result=1),
    ]
    events = [event | {"index": index} for index, event in enumerate(events)]
    result = judge(
        "consistency.bounded-staleness", events, Run(bounds={"staleness_versions": 0}), skew="1s"
    )
    assert result.verdict is Verdict.VIOLATED


def test_wrong_clocks_cause_no_false_strict_serializability_violation() -> None:
    check = "isolation.strict-serializable"
    assert judge(check, CORRECT).verdict is Verdict.HOLDS
    own = [*call("behind", 60, "write", 3), *call("behind", 70, "read", result=2)]
    assert judge(check, [*CORRECT, *own]).verdict is Verdict.VIOLATED


@pytest.mark.parametrize(
    ("reader", "expected"), [("ahead", Verdict.UNKNOWN), ("behind", Verdict.VIOLATED)]
)
def test_wrong_clocks_cause_no_false_durability_violation(reader: str, expected: Verdict) -> None:
    adds = [*call("ahead", 1000, "add", "1"), *PROOF, *call("behind", 30, "add", "2")]
    read = call(reader, 1070, "read", result="[1]", **{"final?": True})
    assert judge("consistency.durability", [*adds, *read]).verdict is expected


def run_with_wrong_clocks(rng: random.Random, model: str) -> list[Event]:
    """A correct object whose clients call it in turn.

    Their clocks are far apart, and a message proves it.
    """
    offset = {"ahead": 1000, "behind": 0, "third": rng.choice([0, 500, 2000])}
    state: list[int] = []
    events = [*PROOF]
    for number in range(2, 14):
        client = rng.choice(list(offset))
        at = 20 * number
        value = rng.choice([number, number, 1])
        if rng.random() < 0.5:
            state.append(value)
            events += call(
                client, at + offset[client], "write" if model == "register" else "enqueue", value
            )
        elif model == "register":
            events += call(client, at + offset[client], "read", result=state[-1] if state else None)
        else:
            events += call(
                client, at + offset[client], "dequeue", result=state.pop(0) if state else None
            )
        peer = rng.choice([name for name in offset if name != client])
        if rng.random() < 0.5:
            events += message(number, client, at + 6 + offset[client], peer, at + 7 + offset[peer])
    return events


@pytest.mark.parametrize("model", ["register", "queue"])
def test_a_correct_run_is_never_violated_by_wrong_clocks(model: str, search: Search) -> None:
    for seed in search.trials(40):
        events = run_with_wrong_clocks(random.Random(seed), model)
        if {"ahead", "behind"} <= {event["process"] for event in events if "f" in event}:
            assert (
                judge("consistency.linearizable", events, model=model).verdict
                is not Verdict.VIOLATED
            ), seed
