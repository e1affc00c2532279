"""Conventions for recording logical clocks, and short ways to write and check clocked events."""

from typing import Any

from tests.oracle.clocks import Recorder
from tests.support.strategies import PROCESSES, trace_of
from tracekit.execution import Execution, Options
from tracekit.registry import checks
from tracekit.results import CheckResult
from tracekit.trace.run import Run

Row = dict[str, Any]
WHOLE = Run(coverage={p: {"start": True, "end": True} for p in PROCESSES})
RECORDERS = [
    *(Recorder(start=start) for start in (-1, 0, 1)),
    *(Recorder(internal=False, start=start) for start in (0, 1)),
    *(Recorder(internal=False, receive=False, start=start) for start in (0, 1)),
    Recorder(receive=False),
]
EVIDENCE: list[Row] = [
    {"process": p, **event}
    for p, events in {
        "a": [{"kind": "send", "message": m} for m in range(5)] + [{"kind": "internal"}] * 4,
        "b": [{"kind": "send", "message": m} for m in range(10, 30)] + [{"kind": "internal"}] * 4,
        "c": [{"kind": "send", "message": m} for m in range(30, 50)] + [{"kind": "internal"}] * 4,
    }.items()
    for event in events
] + [{"process": p, "kind": "receive", "message": m} for m in range(5) for p in "bc"]
"""Enough events of each class to tell the convention; one mistake does not change it."""


def run(rows: list[Row], check: str, said: Run | None = None) -> CheckResult:
    return checks()[check].run(Execution(trace_of(rows, run=said or Run())), Options())


def stamps(process: str, *values: int) -> list[Row]:
    return [{"process": process, "kind": "internal", "lamport": v} for v in values]
