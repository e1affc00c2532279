"""Containers into which no element goes twice, against the definition, against the search, and in
words.
"""

import random
from dataclasses import replace
from typing import Any

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.checks.consistency.histories import cells_of_ops, trace_of
from tests.checks.consistency.linearizability.judging import judge
from tests.checks.consistency.many import judged, wrong_object
from tests.oracle.linearizability import Op, linearizable_object
from tests.oracle.objects import OBJECTS
from tests.support.corpora import corpus, manifest
from tests.support.selection import Search
from tests.support.strategies import examples
from tracekit.analysis.whole import analyze
from tracekit.checks.consistency.linearizability.containers import distinct
from tracekit.checks.consistency.linearizability.search import exhaustive
from tracekit.checks.consistency.subhistories import of_keys
from tracekit.execution import Budget, Execution
from tracekit.inputs.whole.one_file import read_traces
from tracekit.results import Verdict

CALLS = {
    "queue": ("enqueue", "dequeue"),
    "bag": ("enqueue", "dequeue"),
    "stack": ("push", "pop"),
    "priority-queue": ("insert", "poll"),
}
MODELS = ("queue", "bag", "stack", "priority-queue", "priority-queue:order=max", "set")


def unique_history(
    model: str, rng: random.Random, most: int = 8, crashes: bool = True, peeks: bool = True
) -> list[Op]:
    """Calls that happened in some order at some moments, each stretched over a while; then some
    things are changed.

    Answers are those of the model, or, so that orders are wrong in many ways, of another kind of
    container.
    """
    like = model if model == "set" else rng.choice((model, model, *CALLS))
    state, after = OBJECTS[like]
    count = rng.randint(2, most)
    span = rng.choice((5, 10, 20))
    moments = sorted(rng.randint(0, span) for _ in range(count))
    fresh = rng.sample(range(1, count + 1), count)
    added: set[int] = set()
    removed: set[int] = set()
    ops: list[Op] = []
    for moment in moments:
        f, argument = _call(model, rng, fresh, added, removed, peeks)
        done = CALLS[like.partition(":")[0]][0] if model != "set" and argument is not None else f
        answers = [
            a
            for a in (None, True, False, *range(1, count + 1))
            if after(state, done, argument, [a])
        ]
        answer: Any = (
            rng.choice(answers) if f in ("contains", "dequeue", "pop", "poll", "peek") else None
        )
        state = after(state, done, argument, [answer])[0]
        wide = rng.choice((0, 1, 3, 6))
        outcome = "info" if crashes and rng.random() < 0.12 else "ok"
        ops.append(
            Op(
                f,
                argument,
                answer,
                outcome,
                moment - rng.randint(0, wide),
                moment + rng.randint(0, wide),
            )
        )
    return _changed(ops, rng)


def _call(
    model: str,
    rng: random.Random,
    fresh: list[int],
    added: set[int],
    removed: set[int],
    peeks: bool,
) -> tuple[str, Any]:
    if model == "set":
        f = rng.choice(("add", "remove", "contains", "contains"))
        if f == "add":
            used = added
        elif f == "remove":
            used = removed
        else:
            used = set()
        value = rng.choice(fresh[:3])
        if value in used:
            return "contains", value
        used.add(value)
        return f, value
    put, take = CALLS[model.partition(":")[0]]
    f = rng.choice((put, put, take, take, "peek") if peeks else (put, put, take, take))
    return f, fresh.pop() if f == put else None


def _changed(ops: list[Op], rng: random.Random) -> list[Op]:
    """None, one or two answers swapped or intervals cut, moved."""
    ops = list(ops)
    for _ in range(rng.choice((0, 0, 1, 1, 2))):
        i = rng.randrange(len(ops))
        j = rng.randrange(len(ops))
        a = ops[i]
        b = ops[j]
        assert a.start is not None and a.end is not None
        if (
            rng.random() < 0.5
            and a.f in ("dequeue", "pop", "poll", "peek")
            and b.answer != a.answer
            and b.argument is None
        ):
            ops[i] = Op(a.f, None, b.answer, a.outcome, a.start, a.end)
            ops[j] = Op(b.f, None, a.answer, b.outcome, b.start, b.end)
        elif a.f == "contains" and rng.random() < 0.5:
            ops[i] = Op(a.f, a.argument, not a.answer, a.outcome, a.start, a.end)
        else:
            by = rng.randint(-4, 4)
            ops[i] = Op(
                a.f,
                a.argument,
                a.answer,
                a.outcome,
                a.start + by,
                max(a.start, a.end - rng.randint(0, 3)) + by,
            )
    return ops


def check(ops: list[Op], model: str) -> str:
    """What is wrong with the verdict or its certificate; empty where nothing is."""
    found = judged(ops, model)
    return wrong_object(ops, model, found) if found is not None else ""


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize("model", MODELS)
@examples(120)
@given(seed=st.integers(0, 2**40))
def test_verdict_and_certificate_are_those_of_the_definition(model: str, seed: int) -> None:
    ops = unique_history(model, random.Random(seed))
    assert not check(ops, model), ops


@pytest.mark.slow
@pytest.mark.parametrize("model", MODELS)
def test_many_keys_at_once_compiled_or_not_agree_with_the_search(model: str) -> None:
    rng = random.Random(5)
    several = [unique_history(model, rng, most=12, peeks=model != "stack") for _ in range(60)]
    keys = [k for k, ops in enumerate(several) for _ in ops]
    subhistories = cells_of_ops([op for ops in several for op in ops], model, keys)
    chosen = distinct.decidable(subhistories)
    assert chosen.sum() > 40
    subhistories = of_keys(subhistories, chosen)
    interpreted, compiled = (distinct.decide(subhistories, scale) for scale in (1, 10**6))
    assert (
        interpreted.declined == compiled.declined
        and interpreted.broken.keys() == compiled.broken.keys()
    )
    for key, broken in interpreted.broken.items():
        assert broken.describe(Budget(60)) == compiled.broken[key].describe(Budget(60))
    searched = exhaustive.decide(subhistories, Budget(60))
    judged = set(np.flatnonzero(chosen)) - interpreted.declined
    assert not searched.undecided and len(interpreted.declined) < 20
    assert set(interpreted.broken) == set(searched.broken) & judged and interpreted.broken


@pytest.mark.slow
@pytest.mark.parametrize("model", ["queue", "stack"])
@pytest.mark.parametrize("scale", [1, 10**6])
def test_guessed_results_of_open_removals_agree_with_the_definition(
    model: str, scale: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    rng = random.Random(6)
    several = [unique_history(model, rng, most=8, peeks=model != "stack") for _ in range(400)]
    several = [
        [
            replace(op, outcome="info") if op.f == CALLS[model][1] and rng.random() < 0.3 else op
            for op in ops
        ]
        if rng.random() < 0.5
        else [*ops, Op(CALLS[model][1], None, None, "info", rng.randint(0, 10), None)]
        for ops in several
    ]
    keys = [k for k, ops in enumerate(several) for _ in ops]
    subhistories = cells_of_ops([op for ops in several for op in ops], model, keys)
    left = distinct.decide(subhistories, scale).declined
    monkeypatch.setattr(distinct, "LONG", 0)
    findings = distinct.decide(subhistories, scale)
    assert len(findings.declined) < len(left) / 2 and left & findings.broken.keys()
    for key in left - findings.declined:
        ops = several[subhistories.names[key]]
        assert (key not in findings.broken) == linearizable_object(ops, *OBJECTS[model]), ops


@pytest.mark.slow
@pytest.mark.parametrize(
    "entry", [e for e in manifest() if e["path"].startswith("containers/")], ids=lambda e: e["path"]
)
def test_recorded_container_histories_get_the_expected_verdict(entry: dict[str, Any]) -> None:
    [trace] = read_traces(corpus(entry["path"]))
    result = analyze(Execution(trace), check=["consistency.linearizable"])
    assert str(result.verdict) == entry["expected"]


def op(f: str, value: int | None, start: int, end: int) -> Op:
    put = f in ("enqueue", "push", "insert")
    return Op(f, value if put else None, None if put else value, "ok", start, end)


TOLD = [
    ("queue", [op("dequeue", 1, 0, 1)], "never-inserted", 1),
    ("queue", [op("dequeue", 1, 0, 1), op("enqueue", 1, 2, 3)], "removed-before-inserted", 2),
    (
        "queue",
        [op("enqueue", 1, 0, 1), op("dequeue", 1, 2, 3), op("dequeue", 1, 4, 5)],
        "removed-twice",
        3,
    ),
    (
        "queue",
        [op("enqueue", 1, 0, 1), op("enqueue", 2, 2, 3), op("dequeue", 2, 4, 5)],
        "out-of-order",
        3,
    ),
    ("queue", [op("enqueue", 1, 0, 1), op("dequeue", None, 2, 3)], "empty-while-occupied", 2),
    (
        "stack",
        [op("push", 1, 0, 1), op("push", 2, 2, 3), op("pop", 1, 4, 5), op("pop", 2, 6, 7)],
        "out-of-order",
        4,
    ),
    (
        "priority-queue",
        [op("insert", 1, 0, 1), op("insert", 2, 0, 1), op("poll", 2, 2, 3)],
        "priority-inversion",
        3,
    ),
]


@pytest.mark.parametrize(
    ("model", "ops", "anomaly", "size"), TOLD, ids=lambda value: str(value)[:40]
)
def test_each_mistake_has_its_name_and_few_events(
    model: str, ops: list[Op], anomaly: str, size: int
) -> None:
    found = judged(ops, model)
    assert found is not None
    [violation] = found.violations
    assert violation.anomaly == anomaly and len(violation.events) == size, violation
    names = [e.event for e in violation.events]
    assert all(names.index(e.start) < names.index(e.end) for e in violation.edges)


def test_a_peek_can_make_three_queue_elements_conflict() -> None:
    ops = [
        op("enqueue", 3, 0, 0), op("enqueue", 1, 1, 2), op("enqueue", 2, 0, 5),
        op("dequeue", 1, 1, 8), op("peek", 2, 1, 5), op("dequeue", 2, 9, 12), op("dequeue", 3, 6, 20),
    ]  # fmt: skip
    found = judged(ops, "queue")
    assert found is not None and not wrong_object(ops, "queue", found)
    [violation] = found.violations
    assert violation.anomaly == "out-of-order" and len(violation.facts["elements"]) == 3


def test_a_removal_without_response_may_have_taken_what_is_missing() -> None:
    ops = [
        op("enqueue", 1, 0, 1),
        Op("dequeue", None, None, "info", 2, None),
        op("dequeue", None, 4, 5),
    ]
    found = judged(ops, "queue")
    assert found is not None and str(found.verdict) == "holds" and found.method.startswith("search")


def growing(rng: random.Random) -> list[Op]:
    """Members added once each, and reads of the whole set, which are mostly right."""
    ops: list[Op] = []
    there: list[int] = []
    moment = 0
    for number in range(rng.randint(2, 7)):
        moment += rng.randint(0, 3)
        early = moment - rng.randint(0, 4)
        late = moment + rng.randint(0, 4)
        if rng.random() < 0.5:
            there.append(number)
            ops.append(Op("add", number, None, rng.choice(("ok", "ok", "info")), early, late))
        else:
            seen = [member for member in there if rng.random() < 0.85] + [9] * (rng.random() < 0.1)
            ops.append(Op("read", None, seen, "ok", early, late))
    return ops


def powers(members: list[int]) -> list[tuple[int, ...]]:
    return [
        tuple(m for place, m in enumerate(members) if bits >> place & 1)
        for bits in range(2 ** len(members))
    ]


def test_grow_only_sets_agree_with_the_definition(search: Search) -> None:
    rng = random.Random(15)
    seen = {True: 0, False: 0}
    _, after = OBJECTS["set"]
    for _ in search.trials(200):
        ops = growing(rng)
        if not any(op.f == "read" for op in ops):
            continue
        known = sorted({member for op in ops for member in op.answer or ()})
        for initial, states in (("[]", [()]), ("any", powers(known))):
            found = judge(trace_of(ops, clock="index"), f"set:initial={initial}")
            holds = any(linearizable_object(ops, state, after) for state in states)
            assert (found.verdict is Verdict.HOLDS) == holds, (ops, initial, found)
            assert found.method.startswith("reads by size")
            seen[holds] += 1
    if search.is_full:
        assert min(seen.values()) > 50
