"""Every sentence of an explanation is compared with its seeded history, and every order is
replayed.
"""

import random
import re
from collections import Counter
from collections.abc import Sequence
from typing import Any

import pytest

import tracekit
from tests.checks.consistency import histories, many, programs
from tests.checks.isolation import histories as transactions
from tests.oracle import isolation
from tests.oracle.linearizability import REFUSED, Op, apply, explains_object, precedes
from tests.oracle.objects import OBJECTS
from tracekit.analysis.whole import analyze
from tracekit.execution import Budget, Execution, Options
from tracekit.explain.why import Explanation, explain
from tracekit.explain.why.orders import linearize, timed_subhistories
from tracekit.inputs.settings import Settings
from tracekit.inputs.whole.python_values import trace_of
from tracekit.report.explanation import explanation_text

LINEARIZABLE = "consistency.linearizable"
NAME = r"\S+'s \S+(?: \S+){0,2}? \((\S+)\)"
TIMING = r"(overlapped|finished|started)(?: [\d.,]+ \S*s)?(?: before| after)?"


def explained(
    execution: Execution, thorough: bool = False, **settings: Any
) -> dict[str, Explanation]:
    """The explanation of every operation, by the name of its first event."""
    rows = execution.operations.row.tolist()
    by_row = explain(execution, analyze(execution, **settings), rows, thorough)
    return {execution.trace.event(row): by_row[row] for row in rows}


def text_of(
    operations: Sequence[Any],
    which: int,
    model: str | None = None,
    skew_ns: int | None = None,
    **settings: Any,
) -> str:
    execution = Execution(trace_of(operations, Settings()), Options(model=model, skew_ns=skew_ns))
    row = int(
        execution.operations.row[
            execution.trace.columns["op"].array[execution.operations.row] == which
        ][0]
    )
    explanation = explain(execution, analyze(execution, **settings), [row], thorough=True)[row]
    return " ".join(explanation_text(explanation).split())


def is_true(timing: str, one: Op, other: Op) -> bool:
    if timing == "overlapped":
        return (
            not precedes(one, other)
            and not precedes(other, one)
            and "info" not in (one.outcome, other.outcome)
        )
    return precedes(one, other) if timing == "finished" else precedes(other, one)


def check_sentences(
    explanation: Explanation, this: int, ops: list[Op], order: list[int], states: list[Any]
) -> int:
    """Asserts what each sentence says against the history and its full order.

    Returns how many were understood.
    """

    def number(event: str) -> int:
        return int(event[1:].partition(":")[0])

    source = -1
    understood = 0
    shown = [number(step.event) for step in explanation.order]
    assert shown == [one for one in order if one in shown]
    for sentence in explanation.sentences:
        understood += 1
        m = re.match(
            rf"In one order .*? sees {NAME}, so the register is (\S+?)(?: and not (\S+))?\.$",
            sentence,
        )
        if m:
            source = number(m[1])
            between = order[order.index(source) + 1 : order.index(this)]
            assert all(ops[one].f == "read" or ops[one].outcome == "fail" for one in between)
            assert m[2] == (histories.text(states[order.index(this)]) or "nil") != m[3]
        elif m := re.match(
            rf"In one order .*? takes effect (?:after {NAME}|between {NAME} and {NAME})", sentence
        ):
            assert order.index(number(m[1] or m[2])) < order.index(this)
            assert not m[3] or order.index(number(m[3])) > order.index(this)
        elif m := re.match(rf"The element comes from {NAME}", sentence):
            source = number(m[1])
            assert ops[source].argument == ops[this].answer and order.index(source) < order.index(
                this
            )
        elif m := re.match(rf"That \S+ {TIMING} the", sentence):
            assert is_true(m[1], ops[source], ops[this])
        elif m := re.match(
            rf"{NAME} (?:{TIMING}|never|ended).*, and takes effect (\w+) (the|that)", sentence
        ):
            other = number(m[1])
            anchor = this if m[4] == "the" else source
            assert is_true(m[2], ops[other], ops[anchor]) if m[2] else ops[other].outcome == "info"
            assert (order.index(other) < order.index(anchor)) == (m[3] == "before")
        elif m := re.match(
            r"(The|That) \S+ (never got a response|ended with an unknown outcome)", sentence
        ):
            op = ops[this if m[1] == "The" else source]
            assert op.outcome == "info" and (op.end is None) == m[2].startswith("never")
            assert ("without it" in sentence) == (this not in order)
        elif m := re.match(rf"Its value is then seen by {NAME}", sentence):
            assert states[order.index(number(m[1]))] == states[order.index(this) + 1]
        elif "before any update" in sentence:
            earlier = [ops[one] for one in order[: order.index(this)]]
            assert all(
                op.f in ("read", "peek", "contains") or op.outcome == "fail" for op in earlier
            )
        elif re.match(r"The \S+ failed", sentence):
            assert ops[this].outcome == "fail"
        else:
            assert "says nothing about the state" in sentence or "append" in {op.f for op in ops}, (
                sentence
            )
            understood -= 1
    return understood


def replay(ops: list[Op], family: many.Family) -> list[Any]:
    states: list[Any] = [None]
    for op in ops:
        after = apply(states[-1], op, kv=family.model == "kv")
        assert (after is REFUSED) == (op.outcome == "fail")
        states.append(states[-1] if after is REFUSED else after)
    return states


@pytest.mark.sweep(slow=6)
@pytest.mark.parametrize("model", sorted({*OBJECTS, *(family.model for family in many.FAMILIES)}))
def test_sentences_about_a_linearization_are_true(model: str) -> None:
    rng = random.Random(model)
    understood = 0
    while understood < 25:
        ops, family = many.drawn(model, rng)
        execution = Execution(
            histories.trace_of(ops, clock="true_time_ns"), Options(model=histories.empty(model))
        )
        result = analyze(execution, check=LINEARIZABLE)
        if not result or any(op.start is None for op in ops):
            continue
        subhistories = execution.derive(timed_subhistories)
        assert subhistories is not None
        part = linearize(subhistories, {0: 0}, Budget(10))[0].part
        order = [int(part.history.client(operation)[1:]) for operation in part.actions.operation]
        in_order = [ops[number] for number in order]
        assert not any(
            precedes(later, op) for at, op in enumerate(in_order) for later in in_order[at:]
        )
        needed = [
            n
            for n, op in enumerate(ops)
            if op.outcome == "ok" and (op.f != "read" or op.answer is not None)
        ]
        assert set(needed) <= set(order)
        assert family or explains_object(in_order, *OBJECTS[model])
        states = replay(in_order, family) if family else []
        for event, explanation in explained(execution, check=LINEARIZABLE).items():
            assert explanation.check == LINEARIZABLE and explanation.violation is None
            understood += check_sentences(
                explanation, int(event[1:].partition(":")[0]), ops, order, states
            )


@pytest.mark.slow
def test_a_violated_history_never_has_all_its_responses_allowed() -> None:
    rng = random.Random(1)
    seen = Counter[str]()
    for _ in range(30):
        ops, _ = many.drawn("cas-register", rng)
        execution = Execution(histories.trace_of(ops), Options(model="cas-register:initial=nil"))
        if analyze(execution).exit_code != 1:
            continue
        explanations = explained(execution).values()
        assert any(one.violation for one in explanations)
        for one in explanations:
            seen["violation" if one.violation else one.check] += 1
            assert one.violation or "violat" in " ".join(one.sentences)
    assert seen[LINEARIZABLE] and seen["violation"] and len(seen) > 3


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize(
    "model",
    ["sequential", "causal-convergence", "causal-memory", "causal", "pram", "read-your-writes"],
)
def test_sentences_about_sessions_are_true(model: str) -> None:
    rng = random.Random(model)
    missed = 0
    name = f"{'session' if model.startswith('read') else 'consistency'}.{model}"
    for _ in range(50):
        calls = [(rng.randrange(3), rng.choice("rw"), rng.choice("xy")) for _ in range(8)]
        values = [
            at + 1
            if f == "w"
            else rng.choice([0, *(n + 1 for n, c in enumerate(calls[:at]) if c[1:] == ("w", key))])
            for at, (_, f, key) in enumerate(calls)
        ]
        words = [
            [f"{f}({k}{v})" for (s, f, k), v in zip(calls, values, strict=True) if s == one]
            for one in range(3)
        ]
        trace = programs.trace_of(
            programs.program("|".join(map(" ".join, words))), turns=[s for s, _, _ in calls]
        )
        execution = Execution(trace)
        if not analyze(execution, check=name):
            continue
        events = [trace.event(row) for row in execution.operations.row.tolist()]
        past: list[set[int]] = []
        for at, (session, f, _) in enumerate(calls):
            direct = [
                n for n in range(at) if calls[n][0] == session or (f == "r" and n + 1 == values[at])
            ]
            past.append(set(direct).union(*(past[n] for n in direct)))
        for event, explanation in explained(execution, check=name).items():
            this = events.index(event)
            assert explanation.check == name
            for sentence in explanation.sentences:
                if m := re.search(rf"read sees (?:{NAME}|the initial)", sentence):
                    assert values[this] == (events.index(m[1]) + 1 if m[1] else 0)
                elif m := re.match(rf"{NAME} finished before the read started, but (.*)", sentence):
                    write = events.index(m[1])
                    source = values[this] - 1
                    missed = missed + 1
                    assert source < write < this and calls[write][1:] == ("w", calls[this][2])
                    if model.startswith(("sequential", "causal")):
                        before_source = "ordered before" in m[2]
                        if "causally between" in m[2]:
                            assert not (source in past[write] and write in past[this])
                        else:
                            assert (
                                source not in past[write]
                                if before_source
                                else write not in past[this]
                            )
    assert missed > 3


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize(
    "workload", ["registers", "lists", "repeated values", "scans", "sets", "counters"]
)
def test_sentences_about_transactions_are_true(workload: str) -> None:
    rng = random.Random(workload)
    seen = Counter[str]()
    for _ in range(25):
        trace, named = transactions.recorded(transactions.drawn(rng, workload))
        level = rng.choice(["serializable", "snapshot", "read-committed", "strict-serializable"])
        execution = Execution(trace)
        check = analyze(execution, expect=level)[f"isolation.{level}"]
        for event, explanation in explained(execution, expect=level).items() if check else ():
            this = named[event]
            order = [named[name] for name in check.certificate["commit_order"]]
            assert explanation.check == check.check
            for sentence in explanation.sentences:
                if m := re.search(r"it is number (\d+) of (\d+)", sentence):
                    seen["position"] += 1
                    assert order[int(m[1]) - 1] is this and len(order) == int(m[2])
                elif m := re.match(
                    rf"It read (\S+) from (\w), and sees (?:no other|{NAME})", sentence
                ):
                    if workload in ("registers", "lists", "repeated values"):
                        seen["source"] += 1
                        value = isolation.after({}, [named[m[3]]]).get(m[2]) if m[3] else None
                        own = [step[2] for step in this.steps if step[:2] == ("append", m[2])]
                        read = [
                            number
                            for number in map(int, re.findall(r"\d+", m[1]))
                            if number not in own
                        ]
                        assert read[-1:] == (
                            []
                            if value is None
                            else [value]
                            if isinstance(value, int)
                            else [value[-1]]
                        )
                elif m := re.match(rf"{NAME} .* and (overlapped|finished) .*, but (.*)", sentence):
                    other = named[m[1]]
                    assert (
                        other.end < this.start
                        if m[2] == "finished"
                        else other.start < this.end > this.start < other.end
                    )
                    assert "comes later" not in m[3] or order.index(other) > order.index(this)
    assert seen["position"] > 5 and (seen["source"] or workload in ("scans", "sets", "counters"))


STALE = [
    ("a", "write", "x", 1, 0, 10),
    ("a", "write", "x", 2, 20, 30),
    ("b", "read", "x", 1, 40, 50),
    ("c", "read", "x", 1, 60, 70),
    ("a", "read", "x", 2, 80, 90),
]


def test_every_stale_read_shows_its_finding_although_the_result_lists_one() -> None:
    assert len(tracekit.analyze(STALE).violations) == 1
    for which, client in ((2, "b"), (3, "c")):
        assert f"VIOLATED consistency.linearizable {client} read 1" in text_of(STALE, which)


def test_the_options_change_the_answer() -> None:
    weaker = text_of(STALE, 2, expect="sequential")
    assert (
        "ALLOWED by consistency.sequential" in weaker
        and "finished 10 ns before the read started" in weaker
    )
    assert "This response violates consistency.linearizable, which is not required" in weaker
    skewed = text_of(STALE, 2, skew_ns=40)
    assert (
        "ALLOWED by consistency.linearizable" in skewed
        and "clocks that may differ by 40 ns" in skewed
    )


def test_a_dequeue_is_explained_by_enqueues_that_overlapped() -> None:
    queue = [
        ("a", "enqueue", None, 1, 0, 20),
        ("b", "enqueue", None, 2, 10, 30),
        ("c", "dequeue", None, 2, 40, 50),
    ]
    assert "a's enqueue of 1 (a:0) overlapped that enqueue, and takes effect after" in text_of(
        queue, 2
    )


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("model", "put", "get", "values"),
    [("register", "write", "read", 10**6), ("register", "write", "read", 3), ("queue", "enqueue", "dequeue", 10**6),
     ("queue", "enqueue", "dequeue", 3), ("stack", "push", "pop", 3), ("bag", "enqueue", "dequeue", 10**6)],
)  # fmt: skip
def test_orders_are_derived_for_histories_too_long_for_a_certificate(
    model: str, put: str, get: str, values: int
) -> None:
    calls = [
        ("ab"[n % 2], (put, get)[n % 2], None, n // 2 % values, 10 * n, 10 * n + 15)
        for n in range(1200)
    ]
    text = text_of(calls, 1101, model)
    assert f"a's {put} of {550 % values} (a:1100)" in text and "overlapped" in text


def test_an_event_without_a_certificate_says_so() -> None:
    result = tracekit.analyze("raft-healthy")
    explanation = explain(result.require_execution(), result, [0])[0]
    assert not explanation.check and "not a client's call" in explanation.sentences[0]
