"""Runs every Paxos check on a trace."""

from tracekit.execution import Execution, Options
from tracekit.registry import checks
from tracekit.results import CheckResult
from tracekit.trace.trace import Trace

PAXOS = [name for name in checks() if name.startswith("paxos.")]


def results(trace: Trace) -> dict[str, CheckResult]:
    execution = Execution(trace)
    return {name: checks()[name].run(execution, Options()) for name in PAXOS}
