"""The worked examples at the top of the algorithms' files say what the code does."""

import pytest

import tracekit
from tests.checks.consistency.programs import program, trace_of
from tracekit.checks.consistency.causal.order import causal_order_of
from tracekit.execution import Execution
from tracekit.results import Verdict


@pytest.mark.parametrize(("read_start", "expected"), [(40, Verdict.VIOLATED), (25, Verdict.HOLDS)])
def test_the_worked_example_of_zones(read_start: int, expected: Verdict) -> None:
    history = [
        ("c1", "write", "x", 1, 0, 10),
        ("c2", "write", "x", 2, 20, 30),
        ("c3", "read", "x", 1, read_start, 50),
    ]
    (result,) = tracekit.analyze(history, checks="consistency.linearizable").checks
    assert result.verdict is expected and result.facts["keys_by_zones"] == 1


def test_the_worked_example_of_the_causal_sweep() -> None:
    order = causal_order_of(Execution(trace_of(program("w(x1) w(y1) | w(x2) r(y1) r(x2)"))))
    assert order.conflicts[0].tolist() == [[0, 2, 4]] and order.converges
    trace = trace_of(program("w(x1) w(x2) | r(x2) w(y1) | r(y1) r(x1)"))
    assert causal_order_of(Execution(trace)).overwritten().tolist() == [-1, -1, -1, -1, -1, 1]
    (result,) = tracekit.analyze(trace, checks="consistency.causal").checks
    assert [violation.anomaly for violation in result.violations] == ["WriteCORead"]


def test_the_worked_example_of_a_causal_cycle() -> None:
    trace = trace_of(program("r(x1) w(z1) w(y1) | r(y1) w(x1)"))
    (violation,) = tracekit.analyze(trace, checks="consistency.causal").checks[0].violations
    assert (violation.anomaly, len(violation.events)) == ("CyclicCO", 4)
    assert violation.facts["edges_between_sessions"] == 2 and violation.facts["keys"] == ["x", "y"]
