"""A call's path as a pandas frame."""

import pandas as pd

from tracekit.execution import Execution
from tracekit.explain.paths.causes import NONE
from tracekit.explain.paths.steps import Paths


def path_frame(execution: Execution, call: int | str) -> pd.DataFrame:
    """See `Result.critical_path`."""
    trace = execution.trace
    paths = execution.derive(Paths)
    steps = paths.list_steps(paths.find_call(call))
    columns = {
        "since": [trace.event(step.start) for step in steps],
        "kind": [str(step.kind) for step in steps],
        "process": [trace.processes[trace.process[step.end]] for step in steps],
        "text": [step.text for step in steps],
        "took_ns": pd.array([step.took_ns for step in steps], "Int64"),
        "call": [None if step.call == NONE else trace.event(step.call) for step in steps],
        "estimated": [bool(step.shared_with) for step in steps],
        "inferred": [step.is_inferred for step in steps],
    }
    return pd.DataFrame(columns, pd.Index([trace.event(step.end) for step in steps], name="event"))
