"""Runs every Raft check on a trace."""

from tracekit.execution import Execution, Options
from tracekit.registry import checks
from tracekit.results import CheckResult
from tracekit.trace.trace import Trace

RAFT = [name for name in checks() if name.startswith("raft.")]
OWN_EVENTS = {
    "raft.configuration-change": "change_configuration",
    "raft.configuration-in-use": "change_configuration",
    "raft.snapshot-safety": "take_snapshot",
}
"""Checks about what does not occur in every run of Raft, and an event that says that it does."""


def results(trace: Trace) -> dict[str, CheckResult]:
    execution = Execution(trace)
    return {
        name: checks()[name].run(execution, Options())
        if checks()[name].applies(execution)
        else CheckResult(applicable=False)
        for name in RAFT
    }
