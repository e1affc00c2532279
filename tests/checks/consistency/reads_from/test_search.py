"""The session models on histories in which values are written more than once."""

import random
from collections import Counter
from itertools import product
from math import inf, prod

import pytest

from tests.checks.consistency.causal.judging import CC, CCV, CM, check_witness, judge
from tests.checks.consistency.many_sessions import ORACLES, sessions_problem
from tests.checks.consistency.programs import EMPTY, program, rows_of, trace_of
from tests.checks.consistency.reads_from.store import BUGS, run_store, run_store_for
from tests.oracle.causal import Op
from tracekit.analysis.whole import analyze
from tracekit.checks.consistency.reads_from import formula, search
from tracekit.checks.consistency.reads_from.axioms import AXIOMS, CAUSAL_MODELS
from tracekit.checks.consistency.session_history import session_history
from tracekit.execution import Execution, Options
from tracekit.registry import checks
from tracekit.results import Verdict
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.run import Run

OVERWRITTEN = "w(x1) w(x1) w(x2) | r(x2) r(x1)"
SLOW_READER = "w(x1) w(x2) w(x1) | r(x1) r(x2)"


def in_turn(text, run=EMPTY):
    """The trace in which each session ends before the next one starts."""
    sessions = program(text)
    return trace_of(sessions, run, [number for number, ops in enumerate(sessions) for _ in ops])


@pytest.mark.sweep(slow=7)
@pytest.mark.parametrize("seed", range(100))
def test_small_histories_agree_with_the_definitions(seed):
    rng = random.Random(seed)
    for _ in range(40):
        assert not sessions_problem(tuple(AXIOMS), rng, Counter(), unique=False)


def draw_steps(rng):
    """Some steps, each with a client, its operation, and the client that it then tells, if any."""
    keys = rng.choice(("x", "xy"))
    clients = "abc"[: rng.choice((2, 3))]
    writes = [
        Op("w", rng.choice(keys), rng.choice((1, 1, 1, 2, 2, None)), open=rng.random() < 0.1)
        for _ in range(rng.randint(3, 6))
    ]
    reads = [
        Op("r", write.key, write.value if rng.random() < 0.9 else None)
        for write in rng.choices(writes, k=rng.randint(3, 6))
    ]
    operations = sorted(writes + reads, key=lambda op: rng.random() + 0.3 * (op.f == "r"))
    return [(rng.choice(clients), op, rng.choice([*clients, *[None] * 6])) for op in operations]


def execution_of(steps, causality):
    builder = TraceBuilder(run=EMPTY)
    for number, (client, op, told) in enumerate(steps):
        for row in rows_of(client, op):
            builder.add(row | {"f": "delete"} if (op.f, op.value) == ("w", None) else row)
        if told not in (None, client):
            builder.add({"process": client, "kind": "send", "peer": told, "message": number})
            builder.add({"process": told, "kind": "receive", "peer": client, "message": number})
    return Execution(builder.build(), Options(causality=causality))


def list_unique_values(steps):
    """For each step, the values that it can have if every write stores its own number."""
    numbered = list(enumerate((op for _, op, _ in steps), 1))
    for number, op in numbered:
        if op.f == "w":
            yield [number]
        else:
            same = [n for n, w in numbered if (w.f, w.key, w.value) == ("w", op.key, op.value)]
            yield [*same, None] if op.value is None else same


def is_violated(check, execution):
    return checks()[check].run(execution, execution.options).verdict is Verdict.VIOLATED


@pytest.mark.sweep(quick=1, slow=20)
@pytest.mark.parametrize("seed", range(3000))
def test_the_search_agrees_with_trying_every_choice(seed):
    """These histories are too long for the definitions, and have messages and deletes."""
    rng = random.Random(seed)
    steps = draw_steps(rng)
    while not 1 < prod(map(len, list_unique_values(steps))) <= 32:
        steps = draw_steps(rng)
    causality = rng.choice(("sessions", "sessions", "both", "messages"))
    choices = []
    for values in product(*list_unique_values(steps)):
        renamed = [
            (client, Op(op.f, op.key, value, op.open), told)
            for (client, op, told), value in zip(steps, values, strict=True)
        ]
        choices.append(execution_of(renamed, causality))

    execution = execution_of(steps, causality)
    for check in AXIOMS if causality == "sessions" else CAUSAL_MODELS:
        expected = all(is_violated(check, choice) for choice in choices)
        # The check would often not need the search, so that is also asked directly.
        problem = search.pose_problem(check, execution.derive(session_history))
        assert (search.find_sources(check, problem, inf) is None) == expected, check
        result = checks()[check].run(execution, execution.options)
        assert (result.verdict is Verdict.VIOLATED) == expected, check
        assert expected or not any("unclear which write" in reason for reason in result.reasons)
        check_witness(result)


@pytest.mark.sweep(quick=5)
@pytest.mark.parametrize(
    ("check", "text"),
    [
        (CC, OVERWRITTEN),
        (CC, "r(x1) w(x1) | r(x1) w(x1)"),
        (CCV, "w(x1) w(x1) r(x2) | w(x2) r(x1)"),
        (CM, "w(x1) w(x1) | w(x2) r(x1) r(x2)"),
        ("consistency.pram", OVERWRITTEN),
        ("session.read-your-writes", "w(x1) w(x1) r(x2) | w(x2) r(x1)"),
        ("session.monotonic-reads", "w(x1) w(x1) w(x2) | r(x2) r(x1) r(x2)"),
        ("session.monotonic-writes", OVERWRITTEN),
        ("session.writes-follow-reads", "r(x1) w(x1) | r(x1) w(x1)"),
    ],
)
def test_each_model_is_violated_if_every_choice_fails(check, text):
    assert not ORACLES[check][1](program(text))
    [violation] = judge(in_turn(text), check).violations
    assert "every choice breaks the rule" in violation.summary


def test_a_finding_shows_only_the_reads_that_conflict_and_names_no_source_as_certain():
    trace = in_turn("w(x1) r(x1) w(x1) w(x2) | r(x1) r(x2) r(x1) r(x1)")
    [violation] = judge(trace, CC).violations
    assert violation.summary == (
        "s1's read of 1 has 2 possible sources, and every choice breaks the rule. In the case "
        "shown here, s1 read 1 from x, but it already knew that s0 had replaced it with 2."
    )
    assert [event.event for event in violation.events] == ["s0:1", "s0:5", "s0:7", "s1:3", "s1:5"]
    sources = {edge.end: edge.reason for edge in violation.edges if "read" in edge.reason}
    assert sources == {"s1:3": "read-from", "s1:5": "may have read from"}


def test_a_pass_that_needs_a_later_write_comes_with_a_warning():
    result = judge(in_turn("w(x1) w(x2) | r(x2) r(x1) | w(x1)"), CC)
    assert result.verdict is Verdict.HOLDS
    assert result.remarkable and "may hide a bug" in result.remark
    assert not judge(in_turn("w(x1) | w(x1) w(x2) | r(x2) r(x1) | w(x1)"), CC).remark


@pytest.mark.parametrize("end", ["start", "end"])
def test_a_log_that_may_lack_another_write_is_not_accused(end):
    run = Run(coverage={"s0": {end: False}}, model="kv:initial=nil")
    assert judge(in_turn(OVERWRITTEN, run), CC).verdict is Verdict.UNKNOWN


def test_a_check_that_is_only_measured_names_the_option_that_searches():
    result = next(one for one in analyze(in_turn(SLOW_READER)).checks if one.check == CC)
    assert result.verdict is Verdict.UNKNOWN
    assert result.tried[-1].startswith("--check consistency.causal")


def test_an_unfinished_search_is_unknown():
    result = judge(run_store(3), CC, budget_s=0.02)
    assert result.verdict is Verdict.UNKNOWN
    assert result.reasons[-1] == "the 0.02 s budget ran out"
    assert "--budget 600s" in result.tried


@pytest.mark.parametrize(("module", "limit"), [(search, "MAX_ENTRIES"), (formula, "MAX_SIZE")])
def test_a_search_that_is_too_large_is_unknown(monkeypatch, module, limit):
    monkeypatch.setattr(module, limit, 4)
    result = judge(in_turn(SLOW_READER), CC)
    assert result.verdict is Verdict.UNKNOWN
    assert result.reasons[-1].startswith("the search")
    assert any("unique values" in advice for advice in result.tried)


@pytest.mark.sweep(quick=3, slow=21)
@pytest.mark.parametrize(("seed", "check"), list(product(range(8), AXIOMS)))
def test_a_correct_store_passes(seed, check):
    result = judge(run_store_for(check, seed), check)
    assert result.verdict is Verdict.HOLDS
    assert not result.remarkable


@pytest.mark.sweep(slow=1)
@pytest.mark.parametrize("bug", BUGS)
def test_a_store_with_a_bug_is_always_decided_and_sometimes_caught(bug):
    verdicts = {judge(run_store(seed, bug=bug), CC).verdict for seed in range(40)}
    assert Verdict.UNKNOWN not in verdicts
    assert Verdict.VIOLATED in verdicts
