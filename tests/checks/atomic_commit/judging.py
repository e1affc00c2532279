"""Runs every check of atomic commitment on a trace."""

from tracekit.execution import Execution, Options
from tracekit.registry import checks
from tracekit.results import CheckResult
from tracekit.trace.trace import Trace


def results(judged: Trace) -> dict[str, CheckResult]:
    execution = Execution(judged)
    names = [name for name in checks() if name.startswith("atomic-commit.")]
    return {
        n.partition(".")[2]: checks()[n].run(execution, Options())
        for n in names
        if checks()[n].applies(execution)
    }
