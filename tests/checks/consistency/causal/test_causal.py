"""Causal consistency against its axioms on small programs; the paper's figure; witnesses; what is
left open.
"""

import numpy as np
import pytest
from hypothesis import given

import tracekit
from tests.checks.consistency.causal.judging import CC, CCV, CM, FIGURE_2, check_witness, judge
from tests.checks.consistency.programs import program, programs, rows_of, trace_of
from tests.oracle.causal import Op, Program, is_cc, is_ccv, is_cm
from tests.support.strategies import examples
from tracekit.checks.consistency.causal.order import ALL, chains_of, chains_with_clocks, lists
from tracekit.checks.consistency.causal.saturation import saturate
from tracekit.execution import Budget, Execution
from tracekit.kernels.engine import kernels
from tracekit.results import Verdict
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.run import Run

ORACLES = {CC: is_cc, CCV: is_ccv, CM: is_cm}


def anomalies(text: str, name: str) -> set[str]:
    return {v.anomaly for v in judge(trace_of(program(text)), name).violations}


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize("case", FIGURE_2)
def test_figure_2_of_the_paper(case: str) -> None:
    text, holding = FIGURE_2[case]
    trace = trace_of(program(text))
    assert {name for name in ORACLES if judge(trace, name).verdict is Verdict.HOLDS} == holding
    assert {name for name in ORACLES if judge(trace, name).verdict is Verdict.VIOLATED} == set(
        ORACLES
    ) - holding


@pytest.mark.parametrize(
    ("text", "name", "anomaly"),
    [
        ("r(x1) w(y1) | r(y1) w(x1)", CC, "CyclicCO"),
        ("r(x1) w(x1)", CC, "CyclicCO"),
        ("w(x1) r(x0)", CC, "WriteCOInitRead"),
        ("w(x1) w(y1) | r(y1) r(x0)", CC, "WriteCOInitRead"),
        ("w(x1) | r(x2)", CC, "ThinAirRead"),
        ("w(x1) w(x2) | r(x2) r(x1)", CC, "WriteCORead"),
        ("w(x1) r(x2) | w(x2) r(x1)", CCV, "CyclicCF"),
        ("w(x1) | w(x2) r(x1) r(x2)", CM, "CyclicHB"),
        ("w(z1) w(x1) w(y1) | w(x2) r(z0) r(y1) r(x2)", CM, "WriteHBInitRead"),
    ],
)
def test_each_bad_pattern_is_named(text: str, name: str, anomaly: str) -> None:
    assert anomalies(text, name) == {anomaly}


def compare(sessions: Program) -> None:
    trace = trace_of(sessions)
    if "value" not in trace or not {"read", "write"} <= set(trace.get("f").texts.to_pylist()):  # type: ignore[union-attr]
        return
    for name, holds in ORACLES.items():
        found = judge(trace, name)
        wanted = Verdict.HOLDS if holds(sessions) else Verdict.VIOLATED
        assert found.verdict == wanted, (name, found.reasons, found.violations)
        check_witness(found)


@examples(100)
@given(programs(most=5))
def test_small_programs_agree_with_the_oracle(sessions: list[list[Op]]) -> None:
    compare(sessions)


@examples(80)
@given(programs(most=5, keys="x", sessions=2))
def test_small_programs_on_one_key_agree_with_the_oracle(sessions: list[list[Op]]) -> None:
    compare(sessions)


@examples(80)
@given(programs(most=5, opens=True))
def test_unanswered_writes_agree_with_the_oracle(sessions: list[list[Op]]) -> None:
    if any(not op.open for ops in sessions for op in ops if op.f == "r"):
        compare(sessions)


@pytest.mark.slow
@examples(80)
@given(programs(most=5, unique=False))
def test_ambiguous_reads_agree_with_the_oracle(sessions: list[list[Op]]) -> None:
    trace = trace_of(sessions)
    f = trace.get("f")
    assert f is not None and f.texts is not None
    if "value" not in trace or not {"read", "write"} <= set(f.texts.to_pylist()):
        return
    for name, holds in ORACLES.items():
        found = judge(trace, name)
        assert found.verdict is (Verdict.HOLDS if holds(sessions) else Verdict.VIOLATED), name


@pytest.mark.slow
@examples(100)
@given(programs(most=14, sessions=4, opens=True))
def test_the_compiled_kernels_agree_with_python(sessions: list[list[Op]]) -> None:
    execution = Execution(trace_of(sessions))
    found = []
    for module in (kernels("consistency.causal", 0), kernels("consistency.causal", 10**9)):
        chains = chains_of(Execution(execution.trace))
        chains.__dict__["kernels"] = module
        k = chains.count
        heads, linked = lists(chains.branches, len(chains.nodes))
        clocks = np.zeros((chains.slots, k), np.int32)
        cursor = np.zeros(k, np.int32)
        waits = np.zeros(k, np.int32)
        module.clocks(
            chains.starts[:-1],
            chains.starts[1:],
            chains.nodes,
            heads,
            linked,
            clocks,
            cursor,
            waits,
            ALL,
        )
        views = [saturate(chains, [c], c, chains.branches, Budget(60)) for c in chains.readers]
        everything = chains_with_clocks(chains.history, np.ones(len(chains.entry), np.bool_))
        everything.__dict__["kernels"] = module
        whole = saturate(
            everything, everything.readers, ALL, everything.branches, Budget(60), total=True
        )
        found.append(
            [clocks.tolist(), waits.tolist(), whole.cyclic, whole.rounds]
            + [(v.cyclic, v.missed, v.rounds, len(v.edges)) for v in views]
        )
    assert found[0] == found[1]


def test_recorded_messages_are_causes_where_they_are_asked_for() -> None:
    """s1 writes and sends word to s2 outside of the store; s2 then reads the initial value."""
    builder = TraceBuilder()
    for row in [
        *rows_of("s1", Op("w", "x", 1)),
        {"process": "s1", "kind": "send", "message": 1},
        {"process": "s2", "kind": "receive", "message": 1},
        *rows_of("s2", Op("r", "x", None)),
    ]:
        builder.add(row)
    trace = builder.build()
    assert judge(trace, CC).verdict is Verdict.HOLDS
    for causality in ("both", "messages"):
        [violation] = judge(trace, CC, causality=causality).violations
        assert violation.anomaly == "WriteCOInitRead"
        assert [edge.reason for edge in violation.edges] == ["message"]


def test_message_causality_ignores_reads_from_but_forbids_reading_a_later_write() -> None:
    stale = trace_of(program("w(x1) w(y1) | r(y1) r(x0)"))
    assert judge(stale, CC, causality="both").verdict is Verdict.VIOLATED
    assert judge(stale, CC, causality="messages").verdict is Verdict.HOLDS
    [violation] = judge(trace_of(program("r(x1) w(x1)")), CC, causality="messages").violations
    assert violation.anomaly == "CyclicCO"


def test_a_failed_write_that_was_read_is_named() -> None:
    builder = TraceBuilder()
    rows = rows_of("s1", Op("w", "x", 1))
    for row in [rows[0], rows[1] | {"kind": "fail"}, *rows_of("s2", Op("r", "x", 1))]:
        builder.add(row)
    [violation] = judge(builder.build(), CC).violations
    assert violation.anomaly == "ThinAirRead" and "s1's write of 1 had failed" in violation.summary
    assert len(violation.events) == 2


def test_unrecorded_writes_may_explain_a_read() -> None:
    sessions = program("w(x1) w(x2) | r(x2) r(x1)")
    for end in ("start", "end"):
        found = judge(
            trace_of(sessions, Run(coverage={"s0": {end: False}}, model="kv:initial=nil")), CC
        )
        assert (
            found.verdict is Verdict.UNKNOWN
            and "are not recorded, which may explain it" in found.reasons[0]
        )
    late = trace_of(program("w(x1) | r(x7) r(x1)"), Run(coverage={"s0": {"start": False}}))
    assert judge(late, CC).verdict is Verdict.HOLDS


def test_overlapping_operations_of_one_client_give_unknown() -> None:
    builder = TraceBuilder()
    for kind in ("invoke", "ok"):
        for number in (1, 2):
            f = "write" if number == 1 else "read"
            builder.add({"process": "a", "kind": kind, "f": f, "value": 1, "op": number})
    found = judge(builder.build(), CC)
    assert (
        found.verdict is Verdict.UNKNOWN
        and "started while the same client had another one pending" in found.reasons[0]
    )


def test_other_operations_leave_the_verdict_open() -> None:
    builder = TraceBuilder()
    for row in [*rows_of("a", Op("w", "x", 1)), *rows_of("b", Op("r", "x", 1))]:
        builder.add(row)
    for kind in ("invoke", "ok"):
        builder.add({"process": "c", "kind": kind, "f": "append", "key": "x", "value": 5})
    found = judge(builder.build(), CC, model="kv")
    assert found.verdict is Verdict.UNKNOWN and "1 of 1 keys" in found.reasons[0]


def test_a_conflict_cycle_gives_the_reason_for_each_edge() -> None:
    [violation] = judge(trace_of(program("w(x1) r(x2) | w(x2) r(x1)")), CCV).violations
    ties = {(edge.start, edge.end, edge.reason) for edge in violation.edges}
    assert {
        ("s1:1", "s0:1", "s1 saw it overwrite the other"),
        ("s0:1", "s1:1", "s0 saw it overwrite the other"),
    } <= ties


@pytest.mark.slow
@pytest.mark.parametrize("seconds", ["123", "321", "231"])
def test_the_story_follows_causality_whatever_the_clocks_say(seconds, tmp_path):
    logs = {
        "c": ["sets x 1", "sets x 2"],
        "b": ["sees x 2", "sets y 3"],
        "a": ["sees y 3", "sees x 1"],
    }
    for second, (name, lines) in zip(seconds, logs.items(), strict=True):
        (tmp_path / f"{name}.log").write_text("".join(f"12:00:0{second} {one}\n" for one in lines))
    lines = ["sets {key} {value} => write took=0", "sees {key} {value} => read took=0"]
    paths = sorted(tmp_path.iterdir())
    (violation,) = tracekit.analyze(
        paths, lines=lines, checks=[CC], model="kv:initial=nil"
    ).violations
    assert [event.event[0] for event in violation.events] == list("ccbbaa")
    assert violation.events[-1].text == "reads 1 from x"
    assert not any("later" in event.text for event in violation.events)
