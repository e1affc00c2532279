"""The session guarantees against their definitions on small programs; witnesses; kernels; what is
left open.
"""

import networkx as nx
import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.checks.consistency.histories import by_definition, vacuous
from tests.checks.consistency.programs import program, programs, trace_of
from tests.checks.consistency.sessions.guarantees import CHECKS
from tests.oracle.causal import Op, Program
from tests.oracle.sessions import satisfiable
from tests.support.strategies import examples
from tracekit.checks.consistency.session_checks import (
    monotonic_reads,
    monotonic_writes,
    read_your_writes,
    writes_follow_reads,
)
from tracekit.checks.consistency.sessions.order import Axiom, Constraints, cycles
from tracekit.execution import Execution, Options
from tracekit.results import CheckResult, Verdict
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.trace import Trace

NAMES = {
    read_your_writes: "ryw",
    monotonic_reads: "mr",
    monotonic_writes: "mw",
    writes_follow_reads: "wfr",
}


def judged(trace: Trace) -> dict[str, CheckResult]:
    execution = Execution(trace)
    return {NAMES[check]: check(execution, Options()) for check in CHECKS}


def violated(text: str) -> set[str]:
    found = judged(trace_of(program(text)))
    assert not any(result.reasons and not vacuous(result) for result in found.values())
    return {name for name, result in found.items() if result.verdict is Verdict.VIOLATED}


@pytest.mark.parametrize(
    ("text", "wrong"),
    [
        ("w(x1) r(x1) w(x2) r(x2) | r(x1) r(x2)", set()),
        ("w(x1) r(x0)", {"ryw"}),
        ("w(x1)? r(x0) | r(x1)", set()),
        ("w(x1) w(x2) r(x1)", set()),
        ("w(x1) w(x2) r(x1) r(x2)", {"ryw"}),
        ("w(x1) r(x2) | w(x2) r(x1)", {"ryw"}),
        ("w(x1) w(x2) | r(x2) r(x1)", {"mw"}),
        ("w(x1) | r(x1) r(x0)", {"mr", "mw"}),
        ("w(x1) | w(x2) | r(x1) r(x2) r(x1)", {"mr", "mw"}),
        ("w(x1) | w(x2) | r(x1) r(x2) | r(x2) r(x1)", {"mr", "mw"}),
        ("r(x1) w(y1) | r(y1) w(x1)", {"wfr"}),
        ("r(x1) w(x1)", {"wfr"}),
        ("w(x1) | r(x1) w(x2) | r(x2) r(x1)", set()),
        ("w(x1) | r(x9)", {"ryw", "mr", "mw", "wfr"}),
    ],
)
def test_each_guarantee_forbids_its_own_anomalies(text: str, wrong: set[str]) -> None:
    assert violated(text) == wrong


def test_a_guarantee_that_holds_alone_but_not_with_another_gets_a_remark() -> None:
    stale = judged(trace_of(program("w(x1) w(x2) r(x1)")))["ryw"]
    assert stale.verdict is Verdict.HOLDS and stale.facts["holds_with_monotonic_writes"] is False
    assert stale.remark == (
        "read-your-writes holds alone, but not together with monotonic-writes; "
        "1 read returns a value that the same client had overwritten (first: s0's read of 1)"
    )
    assert stale.facts["reads_of_own_overwritten_writes"] == 1
    assert "No single order of the writes allows that" in stale.facts["with_monotonic_writes"]
    answer = judged(trace_of(program("w(x1) | r(x1) w(x2) | r(x2) r(x1)")))["wfr"]
    assert (
        answer.verdict is Verdict.HOLDS
        and answer.remark
        == "writes-follow-reads holds alone, but not together with monotonic-reads"
    )
    assert (
        judged(trace_of(program("w(x1) r(x1)")))["ryw"].facts["holds_with_monotonic_writes"] is True
    )


def test_two_sessions_that_disagree_on_the_write_order_give_a_cycle_witness() -> None:
    violation = judged(trace_of(program("w(x1) | w(x2) | r(x1) r(x2) | r(x2) r(x1)")))[
        "mr"
    ].violations[0]
    assert violation.anomaly == "write-order-cycle"
    assert len(violation.events) == 6 and violation.facts["writes"] == 2
    assert "s2 read 1 and later 2 from x" in violation.summary
    assert {e.reason for e in violation.edges} >= {"read-from", "same process"}


def compare(sessions: Program) -> None:
    trace = trace_of(sessions)
    if not any(op.f == "r" for ops in sessions for op in ops):
        return
    execution = Execution(trace)
    for check, guarantees in CHECKS.items():
        found = check(execution, Options())
        wanted = Verdict.HOLDS if satisfiable(sessions, guarantees) else Verdict.VIOLATED
        assert by_definition(found) == wanted, (
            NAMES[check],
            sessions,
            found.reasons,
            found.violations,
        )
        for violation in found.violations:
            names = {e.event for e in violation.events}
            assert len(names) == len(violation.events)
            assert {e.start for e in violation.edges} | {e.end for e in violation.edges} <= names


@examples(100)
@given(programs(most=6))
def test_small_programs_agree_with_the_oracle(sessions: list[list[Op]]) -> None:
    compare(sessions)


@examples(100)
@given(programs(most=7, keys="x", sessions=2))
def test_small_programs_on_one_key_agree_with_the_oracle(sessions: list[list[Op]]) -> None:
    compare(sessions)


@examples(80)
@given(programs(most=7, keys="x", sessions=1))
def test_one_session_on_one_key_agrees_with_the_oracle(sessions: list[list[Op]]) -> None:
    compare(sessions)


@examples(80)
@given(programs(most=6, opens=True))
def test_unanswered_writes_agree_with_the_oracle(sessions: list[list[Op]]) -> None:
    if any(not op.open for ops in sessions for op in ops if op.f == "r"):
        compare(sessions)


def test_values_written_twice_hold_if_one_choice_of_writes_explains_them() -> None:
    found = judged(trace_of(program("w(x1) w(x1) r(x1) r(x1) w(x2)")))
    assert all(result.verdict is Verdict.HOLDS for result in found.values())
    method = "2 reads of repeated values each matched to the latest earlier write"
    assert all(
        method in result.method and result.certificate["reads_from"] for result in found.values()
    )


def test_values_written_twice_hold_even_if_the_guess_does_not_fit() -> None:
    """The reader saw the first 1; the one recorded last comes after 2."""
    trace = trace_of(program("w(x1) w(x2) w(x1) | r(x1) r(x2)"), turns=[0, 0, 0, 1, 1])
    result = judged(trace)["mw"]
    assert result.verdict is Verdict.HOLDS
    assert result.certificate["reads_from"] == {"s1:0": "s0:0"}


def test_a_violation_remains_despite_ambiguous_reads() -> None:
    found = judged(trace_of(program("w(x1) w(x1) r(x1) | w(y1) r(y0)")))
    assert found["ryw"].verdict is Verdict.VIOLATED


def test_guarantees_do_not_apply_to_overlapping_operations_of_one_client() -> None:
    builder = TraceBuilder()
    for kind in ("invoke", "ok"):
        for number in (1, 2):
            builder.add({"process": "a", "kind": kind, "f": "write", "value": number, "op": number})
    found = judged(builder.build())
    assert all(
        r.verdict is Verdict.NOT_APPLICABLE and "another one pending" in r.remark
        for r in found.values()
    )


@examples(80)
@given(st.lists(st.tuples(st.integers(0, 7), st.integers(0, 7)), max_size=16))
def test_components_and_cycles_agree_with_networkx(edges: list[tuple[int, int]]) -> None:
    edges = sorted({(a, b) for a, b in edges if a != b})
    graph = nx.DiGraph(edges)
    start, end = np.array(edges, np.int64).reshape(-1, 2).T
    constraints = Constraints.of(Axiom.MONOTONIC_WRITES, [(start, end, np.full(len(edges), -1))])
    count, found = cycles(constraints, np.arange(8, dtype=np.int32), 8)
    components = [c for c in nx.strongly_connected_components(graph) if len(c) > 1]
    assert count == len(found) == len(components)
    for component in components:
        (steps,) = [[edges[e] for e in cycle] for cycle in found if edges[cycle[0]][0] in component]
        assert all(a[1] == b[0] for a, b in zip(steps, steps[1:] + steps[:1], strict=True))
        assert len(steps) == min(map(len, nx.simple_cycles(graph.subgraph(component))))


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize("seed", range(5))
def test_compiled_kernels_find_one_stale_read_among_many_operations(seed: int) -> None:
    """A single store answers, so all four hold; then one read goes back to a value replaced long
    ago.
    """
    draw = np.random.default_rng(seed)
    store: dict[str, int | None] = {}
    sessions: list[list[Op]] = [[] for _ in range(5)]
    turns = draw.integers(0, 5, 20_000).tolist()
    for number, s in enumerate(turns):
        key = "xyz"[int(draw.integers(3))]
        if draw.random() < 0.3:
            store[key] = number + 1
            sessions[s].append(Op("w", key, number + 1))
        else:
            sessions[s].append(Op("r", key, store.get(key)))
    good = judged(trace_of(sessions, turns=turns))
    assert all(result.verdict is Verdict.HOLDS and not result.remark for result in good.values())
    reads = [i for i, op in enumerate(sessions[0]) if op.f == "r" and op.key == "x" and op.value]
    sessions[0][reads[-1]] = sessions[0][reads[3]]
    assert judged(trace_of(sessions, turns=turns))["mr"].verdict is Verdict.VIOLATED
