"""Runs the checks of causal consistency and validates their witnesses."""

from tracekit.analysis.whole import analyze
from tracekit.execution import Options
from tracekit.results import CheckResult
from tracekit.trace.trace import Trace

CC = "consistency.causal"
CCV = "consistency.causal-convergence"
CM = "consistency.causal-memory"


def judge(trace: Trace, name: str, **options: object) -> CheckResult:
    result = analyze(trace, check=[name], options=Options(**options))  # type: ignore[arg-type]
    return next(c for c in result.checks if c.check == name)


FIGURE_2 = {
    "a": ("w(x1) r(x2) | w(x2) r(x1)", {CC, CM}),
    "b": ("w(z1) w(x1) w(y1) | w(x2) r(z0) r(y1) r(x2)", {CC, CCV}),
    "c": ("w(x1) | w(x2) r(x1) r(x2)", {CC}),
    "d": ("w(x1) r(y0) w(y1) r(x1) | w(x2) r(y0) w(y2) r(x2)", {CC, CCV, CM}),
    "e": ("w(x1) w(y1) | r(y1) w(x2) | r(x2) r(x1)", set[str]()),
}


def check_witness(found: CheckResult) -> None:
    """Edges tie events of the witness; a cycle pattern's edges go round."""
    for violation in found.violations:
        names = {e.event for e in violation.events}
        assert len(names) == len(violation.events)
        assert {e.start for e in violation.edges} | {e.end for e in violation.edges} <= names
        if violation.anomaly.startswith("Cyclic"):
            after = {e: {edge.end for edge in violation.edges if edge.start == e} for e in names}
            assert any(e in reached(after, e) for e in names)


def reached(after: dict[str, set[str]], start: str) -> set[str]:
    seen: set[str] = set()
    todo = [start]
    while todo:
        for other in after[todo.pop()] - seen:
            seen.add(other)
            todo.append(other)
    return seen
