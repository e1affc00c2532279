"""Pictures a snapshot that is correct: its cut, and the events that recorded its states."""

from __future__ import annotations

from tracekit.checks.snapshot.reading import Snapshots
from tracekit.checks.snapshot.violations import snapshot_name
from tracekit.execution import Execution
from tracekit.results import Violation

MAX_STATES = 12
"""The most recorded states that are numbered."""


def snapshot_picture(execution: Execution, name: int | str) -> Violation:
    """One snapshot in the form of a finding, so that the report can draw it like one."""
    s = execution.derive(Snapshots)
    states = s.notes["sender_recorded"]
    own = [at for at, code in zip(states.at, states.snapshot, strict=True) if snapshot_name(s, code) == name]
    rows = s.rows[own[:MAX_STATES]]
    rows = rows[execution.happens_before.lamport(rows).argsort(kind="stable")]
    return Violation("snapshot", "", execution.witness(rows), moment=s.picture((), {"snapshot": name}))
