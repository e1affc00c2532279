"""Appends: reads show their order, and orders that nobody reads are not different states."""

import random
from collections.abc import Callable
from dataclasses import replace
from typing import Any

import pytest

from tests.checks.consistency.histories import cells_of_ops, trace_of
from tests.oracle.linearizability import (
    Op,
    explains,
    explains_object,
    linearizable,
    linearizable_object,
)
from tests.oracle.objects import log
from tests.support.selection import Search
from tracekit.checks.consistency.linearizability import appends as chains
from tracekit.checks.consistency.linearizability.check import linearizable as check
from tracekit.checks.consistency.linearizability.search import exhaustive
from tracekit.execution import Budget, Execution, Options
from tracekit.kernels import engine
from tracekit.results import CheckResult, Verdict
from tracekit.trace.builder import TraceBuilder

PIECES: dict[str, Callable[[random.Random, int], str]] = {
    "distinct": lambda rng, number: f"x {number} y",
    "escaped": lambda rng, number: f'é"{number}\n',
    "prefixes": lambda rng, number: str(number),
    "repeated": lambda rng, number: rng.choice(("a", "b", "ab", "aa", "")),
}


def judge(ops: list[Op], model: str) -> CheckResult:
    options = Options(model=model, budget_s=20)
    return check(Execution(trace_of(ops, clock="true_time_ns"), options), options)


def appends(n: int) -> list[Op]:
    """Two at once, n times; the second of each pair comes first in what is read."""
    moments = [10 * (i // 2) for i in range(2 * n)]
    return [
        Op("append", str(i), None, "ok", moment, moment + 5) for i, moment in enumerate(moments)
    ]


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("model", ["log", "kv"])
@pytest.mark.parametrize("read", [False, True])
def test_pairs_of_appends_leave_few_configurations(model: str, read: bool) -> None:
    n = 60
    members = [str(i ^ 1) for i in range(2 * n)]
    whole = members if model == "log" else "".join(members)
    ops = [
        *appends(n),
        Op("read", None, whole[:4] if not read else whole, "ok", 0 if not read else 10 * n, 20 * n),
    ]
    found = judge(ops, model)
    assert found.verdict is Verdict.HOLDS
    searched = exhaustive.decide(cells_of_ops(ops, model), Budget(20))
    assert not searched.broken and not searched.undecided and searched.facts["configurations"] < 40
    if read:
        wrong = [*members[:-2], members[-1], members[-2], "x"]
        bad = wrong if model == "log" else "".join(wrong)
        broken = judge([*appends(n), Op("read", None, bad, "ok", 10 * n, 20 * n)], model)
        assert (
            broken.verdict is Verdict.VIOLATED
            and broken.violations[0].anomaly == "no-linearization"
        )


def store(rng: random.Random, size: int, pieces: str, spread: int) -> list[Op]:
    """A linearizable history of one string.

    Some updates crash, and half of those take no effect.
    """
    ops: list[Op] = []
    state = None
    for number in range(size):
        f = rng.choices(("read", "write", "append"), (4, 1, 5))[0]
        piece = PIECES[pieces](rng, number)
        start = number - rng.randint(0, spread)
        end = number + rng.randint(0, spread)
        if f == "read":
            ops.append(Op(f, None, state or rng.choice((state, "")), "ok", start, end))
            continue
        crashed = rng.random() < 2 / size
        ops.append(
            Op(f, piece, None, "info", start, None)
            if crashed
            else Op(f, piece, None, "ok", start, end)
        )
        if not crashed or rng.random() < 0.5:
            state = piece if f == "write" else (state or "") + piece
    return ops


def damage(rng: random.Random, ops: list[Op], since: int = 0) -> list[Op]:
    """Gives a read the result of another, or a result with a piece more or less."""
    reads = [at for at, op in enumerate(ops) if op.f == "read" and at >= since]
    if not reads:
        return ops
    at = rng.choice(reads)
    piece = rng.choice(ops).argument or ""
    old = ops[at].answer or ""
    other = ops[rng.choice([read for read in reads if abs(read - at) < 12])].answer
    answer = rng.choice((other, other, old + piece, old.replace(piece, "", 1), old[:-1], None))
    return [*ops[:at], replace(ops[at], answer=answer), *ops[at + 1 :]]


@pytest.mark.parametrize("pieces", PIECES)
def test_chains_agree_with_the_definition(pieces: str, search: Search) -> None:
    rng = random.Random(pieces)
    decided = 0
    for _ in search.trials(150):
        ops = store(rng, rng.randint(3, 8), pieces, rng.choice((0, 1, 3)))
        ops = damage(rng, ops) if rng.random() < 0.6 else ops
        subhistories = cells_of_ops(ops, "kv")
        if not chains.decidable(subhistories).all():
            continue
        findings = chains.decide(subhistories, Budget(20))
        if findings.declined:
            assert pieces in ("prefixes", "repeated") or not linearizable(ops, kv=True), ops
            continue
        history = subhistories.history
        assert explains(
            [ops[int(history.client(operation)[1:])] for operation in findings.orders[0]], kv=True
        ), ops
        decided += 1
    if search.is_full:
        assert decided > 40


@pytest.mark.slow
@pytest.mark.parametrize("pieces", PIECES)
def test_a_late_violation_is_explained_as_by_a_search_of_the_whole_key(pieces: str) -> None:
    rng = random.Random(pieces)
    broken = 0
    for _ in range(5):
        subhistories = cells_of_ops(damage(rng, store(rng, 400, pieces, 1), since=350), "kv")
        near = chains.decide(subhistories, Budget(20))
        whole = exhaustive.decide(subhistories, Budget(20))
        if not near.declined:
            assert near.broken.keys() == whole.broken.keys()
        for key, one in near.broken.items():
            ours = one.describe(Budget(3))
            theirs = whole.broken[key].describe(Budget(3))
            assert (one.breaks, ours.anomaly) == (whole.broken[key].breaks, theirs.anomaly)
            assert ours.facts["operations_before"] == theirs.facts["operations_before"]
            broken += 1
    assert broken or pieces == "repeated"


@pytest.mark.slow
@pytest.mark.parametrize("pieces", PIECES)
def test_every_window_of_a_linearizable_key_is_linearizable(
    pieces: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(chains, "BEFORE", 0)
    monkeypatch.setattr(chains, "AFTER", 3)
    rng = random.Random(pieces)
    for _ in range(40):
        subhistories = cells_of_ops(store(rng, 14, pieces, rng.choice((0, 2))), "kv")
        for time in range(2, 14, 3):
            window, _ = chains._window(subhistories, time)
            assert not exhaustive.decide(window, Budget(20)).broken


def test_a_stale_read_far_from_any_append_is_not_called_unwritten() -> None:
    puts = [Op("write", f"v{n}", None, "ok", 10 * n, 10 * n + 1) for n in range(1, 400)]
    result = judge([Op("append", "a"), *puts, Op("read", None, "v1", "ok", 5000, 5001)], "kv")
    assert [violation.anomaly for violation in result.violations] == ["no-linearization"]


@pytest.mark.slow
@pytest.mark.parametrize("compiled", [False, True])
def test_many_keys_and_clients_need_no_search(
    compiled: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(engine, "COMPILE_FROM", 0 if compiled else 10**9)
    rng = random.Random(1)
    ops = [op for _ in range(3) for op in store(rng, 500, "distinct", 30)]
    subhistories = cells_of_ops(ops, "kv", [at // 500 for at in range(len(ops))])
    budget = Budget(20)
    findings = chains.decide(subhistories, budget)
    assert not (findings.broken or findings.undecided or findings.declined or budget.steps)


@pytest.mark.parametrize("other", [Op("write", 1), Op("read", None, 1), Op("cas", ["a", "b"])])
def test_numbers_and_conditional_updates_are_left_to_the_search(other: Op) -> None:
    assert not chains.decidable(cells_of_ops([Op("append", "a"), other], "kv")).any()


ENTRIES: dict[str, Callable[[random.Random, int], Any]] = {
    "numbers": lambda rng, number: int("1" * (number % 3 + 1) + str(number)),
    "strings": lambda rng, number: f'{number}","é]',
    "nested": lambda rng, number: [[], [1], [1, 2], 1, 2, {"a": [1]}, [[1]], "1"][number % 8],
    "repeated": lambda rng, number: rng.choice((1, 11, None)),
}


def append_to_log(rng: random.Random, size: int, entries: str, spread: int) -> list[Op]:
    """A linearizable history of one log. Some appends time out, and half of those are lost."""
    ops: list[Op] = []
    state: list[Any] = []
    for number in range(size):
        start = number - rng.randint(0, spread)
        end = number + rng.randint(0, spread)
        if rng.random() < 0.45:
            ops.append(Op("read", None, list(state), "ok", start, end))
            continue
        entry = ENTRIES[entries](rng, number)
        timed_out = rng.random() < 0.15
        ops.append(Op("append", entry, None, "info" if timed_out else "ok", start, end))
        if not timed_out or rng.random() < 0.5:
            state.append(entry)
    return ops


def damage_log(rng: random.Random, ops: list[Op]) -> list[Op]:
    """Changes the result of one read, if there is any."""
    reads = [at for at, op in enumerate(ops) if op.f == "read"]
    if not reads:
        return ops
    at = rng.choice(reads)
    old = ops[at].answer
    other = ops[rng.choice(reads)].answer
    answer = rng.choice((other, old[1:], old[:-1], old[::-1], [*old, rng.choice(ops).argument]))
    return [*ops[:at], replace(ops[at], answer=answer), *ops[at + 1 :]]


@pytest.mark.parametrize("entries", ENTRIES)
def test_chains_of_a_log_agree_with_the_definition(entries: str, search: Search) -> None:
    rng = random.Random(entries)
    for _ in search.trials(200):
        ops = append_to_log(rng, rng.randint(3, 8), entries, rng.choice((0, 1, 3)))
        ops = damage_log(rng, ops) if rng.random() < 0.6 else ops
        subhistories = cells_of_ops(ops, "log")
        assert chains.decidable(subhistories).all()
        findings = chains.decide(subhistories, Budget(20))
        if findings.declined:
            assert entries == "repeated" or not linearizable_object(ops, (), log), ops
            continue
        history = subhistories.history
        order = [int(history.client(operation)[1:]) for operation in findings.orders[0]]
        assert {at for at, op in enumerate(ops) if op.outcome == "ok"} <= set(order)
        assert explains_object([ops[at] for at in order], (), log), ops


@pytest.mark.slow
@pytest.mark.parametrize("compiled", [False, pytest.param(True, marks=pytest.mark.slow)])
def test_only_the_violated_log_is_searched(compiled: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(engine, "COMPILE_FROM", 0 if compiled else 10**9)
    rng = random.Random(1)
    ops = [op for _ in range(3) for op in append_to_log(rng, 40, "numbers", 4)]
    ops.append(Op("read", None, [], "ok", 100, 101))
    options = Options(model="log")
    trace = trace_of(ops, [at // 40 % 3 for at in range(len(ops))], clock="true_time_ns")
    result = check(Execution(trace, options), options)
    assert [violation.anomaly for violation in result.violations] == ["no-linearization"]
    assert (result.facts["keys_by_appends"], result.facts["keys_by_search"]) == (2, 1)


@pytest.mark.parametrize(("entry", "read"), [("1,2", "[1,2]"), ('"a","b"', '["a","b"]')])
def test_an_entry_that_is_not_json_is_not_taken_for_several(entry: str, read: str) -> None:
    builder = TraceBuilder()
    calls = [("invoke", "append", entry), ("ok", "append", entry)]
    calls += [("invoke", "read", ""), ("ok", "read", read)]
    for index, (kind, f, value) in enumerate(calls):
        builder.add({"process": "c", "kind": kind, "f": f, "value": value or None, "index": index})
    options = Options(model="log")
    assert check(Execution(builder.build(), options), options).verdict is Verdict.VIOLATED


def test_only_an_empty_log_may_be_read_as_nil() -> None:
    read = Op("read", None, None, "ok", 2, 3)
    assert judge([read, Op("append", 1, None, "ok", 4, 5)], "log").verdict is Verdict.HOLDS
    assert judge([Op("append", 1), read], "log").verdict is Verdict.VIOLATED
