"""Durability under models that ignore real time, and under ``--expect``."""

import random
from dataclasses import replace

import pytest

from tests.checks.consistency.read_back import DURABILITY, Call, build
from tracekit.analysis.whole import analyze
from tracekit.report.terminal import render
from tracekit.results import Verdict

OVERWRITTEN_BY_OLDER = [
    Call("c1", "write", 1, 0),
    Call("c1", "write", 2, 2),
    Call("r1", "read", 1, 10),
    Call("r2", "read", 1, 10),
]


def draw_calls(key: str, rng: random.Random) -> list[Call]:
    writes = [
        Call(rng.choice(["c1", "c2"]) + key, "write", value, 3 * value, key=key)
        for value in range(1, rng.randint(2, 5))
    ]
    writes[-1] = replace(writes[-1], outcome=rng.choice(["ok", "ok", "info"]))
    values = [None, *(write.value for write in writes)]
    reads = [Call(f"r{key}{number}", "read", rng.choice(values), 30, key=key) for number in (1, 2)]
    return [*writes, *reads]


def lacks(read: Call, write: Call, calls: list[Call], model: str) -> bool:
    own_earlier_values = [
        call.value for call in calls if call.client == write.client and call.end < write.start
    ]
    return read.value is None or (model == "causal" and read.value in own_earlier_values)


@pytest.mark.sweep(quick=10)
@pytest.mark.parametrize("model", ["causal", "eventual"])
@pytest.mark.parametrize("bounds", [{}, {"settle_ns": 10**6}])
@pytest.mark.parametrize("seed", range(8))
def test_the_count_is_that_of_the_definition(model, bounds, seed):
    rng = random.Random(seed)
    calls = [call for key in "abcdef" for call in draw_calls(key, rng)]
    expected = 0
    for write in calls:
        if write.f == "write" and write.outcome == "ok":
            reads = [call for call in calls if call.is_final and call.key == write.key]
            misses = [lacks(read, write, calls, model) for read in reads]
            expected += any(misses) if bounds else all(misses)

    trace = build("register", calls, claims=(f"consistency.{model}",), bounds=bounds)
    result = analyze(trace, check=DURABILITY)[DURABILITY]
    assert sum(violation.facts["lost"] for violation in result.violations) == expected


@pytest.mark.parametrize(
    ("model", "verdict"),
    [("causal", Verdict.HOLDS), ("sequential", Verdict.HOLDS), ("linearizable", Verdict.VIOLATED)],
)
def test_a_write_may_lose_to_an_earlier_one_of_another_client(model, verdict):
    calls = [replace(OVERWRITTEN_BY_OLDER[0], client="c2"), *OVERWRITTEN_BY_OLDER[1:]]
    trace = build("register", calls, claims=(f"consistency.{model}", DURABILITY))
    assert analyze(trace)[DURABILITY].verdict is verdict


@pytest.mark.parametrize(("settle_ms", "verdict"), [(5, Verdict.VIOLATED), (9, Verdict.UNKNOWN)])
def test_a_replica_may_lag_for_the_settling_time(settle_ms, verdict):
    calls = [Call("c1", "write", 1, 0), Call("r1", "read", None, 10), Call("r2", "read", 1, 12)]
    claims = ("consistency.causal", DURABILITY)
    trace = build("register", calls, claims=claims, bounds={"settle_ns": settle_ms * 10**6})
    result = analyze(trace)
    assert result.verdict is verdict
    assert ("reads nil from x" in render(result)) is (verdict is Verdict.VIOLATED)


def test_expect_keeps_its_verdict_but_shows_lost_writes():
    result = analyze(build("register", OVERWRITTEN_BY_OLDER), expect="causal")
    text = " ".join(render(result).split())
    assert result.exit_code == 0
    assert f"--check {DURABILITY} requires it" in text
    assert "1 of 2 acknowledged writes was lost. c1 wrote 2 to x" in text


def test_expect_names_durability_only_if_it_leaves_it_out():
    trace = build("register", [Call("c1", "write", 1, 0), Call("r1", "read", 1, 10)])
    assert "leaves out durability" in render(analyze(trace, expect="causal"))
    assert "leaves out" not in render(analyze(trace, expect="causal", check=DURABILITY))
    assert "leaves out" not in render(analyze(trace))


def test_a_stale_read_during_a_fault_does_not_count_against_the_settling_time():
    calls = [
        Call("c1", "write", 1, 2, server="n1"),
        Call("c2", "read", None, 20, server="n2"),
        Call("r1", "read", 1, 40, server="n1"),
        Call("r2", "read", 1, 40, server="n2"),
    ]
    faults = [(1, "partition", ["n1", "n2"]), (30, "heal", [])]
    claims = ("consistency.eventual", DURABILITY)
    trace = build("register", calls, faults, claims=claims, bounds={"settle_ns": 5 * 10**6})
    assert analyze(trace).verdict is Verdict.HOLDS


def test_a_replica_that_is_stale_in_a_fault_and_never_read_again_blocks_a_pass():
    calls = [
        Call("c1", "write", 1, 2, server="n1"),
        Call("c2", "read", None, 20, server="n3"),
        Call("r1", "read", 1, 40, server="n1"),
        Call("r2", "read", 1, 40, server="n2"),
    ]
    faults = [(1, "partition", ["n1 n2", "n3"]), (30, "heal", [])]
    trace = build("register", calls, faults, bounds={"settle_ns": 5 * 10**6})
    assert analyze(trace, expect="eventual").verdict is Verdict.UNKNOWN
