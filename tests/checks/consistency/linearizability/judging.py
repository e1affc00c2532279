"""Runs the linearizability check on a trace."""

from typing import Any

from tests.checks.consistency.histories import trace_of
from tests.oracle.linearizability import Op
from tracekit.analysis.whole import analyze
from tracekit.execution import Options
from tracekit.results import CheckResult
from tracekit.trace.trace import Trace


def judge(trace: Trace, model: str | None = None, **options: Any) -> CheckResult:
    result = analyze(
        trace, check=["consistency.linearizable"], options=Options(model=model, **options)
    )
    [found] = [c for c in result.checks if c.check == "consistency.linearizable"]
    return found


def relevant(ops: list[Op]) -> bool:
    """Whether the check can decide: without an invocation it does not apply, without any value it
    knows nothing, and where nobody was answered it judges nothing.
    """
    answered = any(op.outcome != "info" and op.end is not None for op in ops)
    return answered and any(op.start is not None for op in ops) and "value" in trace_of(ops)
