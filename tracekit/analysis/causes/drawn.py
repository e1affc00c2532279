"""The run as drawn: the checked events, followed by those from the servers' lines and spans."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

import pyarrow as pa
import pyarrow.compute as pc

from tracekit.analysis.causes.calls import time_at
from tracekit.analysis.causes.replicas import ServerEvents
from tracekit.execution import Execution
from tracekit.inputs.lines.files import LogFiles
from tracekit.results import Violation
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.building.assemble import assemble
from tracekit.trace.columns import from_arrow
from tracekit.trace.join import in_sequence
from tracekit.trace.trace import Trace


class DrawnRun(Execution):
    """A run with more events, which no check may see.

    topic_lines: see `ServerEvents.topics`.
    """

    topic_lines: pa.Table | None = None


def draw_run(execution: Execution, violations: Sequence[Violation]) -> Execution:
    """Adds the events. Returns the run itself if there are none."""
    trace = execution.trace
    unmapped = [event for one in violations if one.cause for event in one.cause.unmapped]
    of_causes = {(event["process"], event["seq"]): event for event in unmapped}
    logs = _read_logs(execution, violations)
    if logs and logs.events:
        added = _merge(logs.events, list(of_causes.values()))
    elif of_causes:
        builder = TraceBuilder()
        for place in sorted(of_causes):
            builder.add(of_causes[place])
        added = builder.build()
    else:
        return execution

    both = in_sequence(trace, replace(added, components=0))
    rows = {
        name: getattr(both, name)
        for name in ("processes", "process", "seq", "kind", "columns", "kept")
    }
    drawn = DrawnRun(replace(trace, **rows), execution.options)
    drawn.topic_lines = logs.topics if logs else None
    return drawn


def _read_logs(execution: Execution, violations: Sequence[Violation]) -> ServerEvents | None:
    trace = execution.trace
    if "f" not in trace or not LogFiles(trace).with_other_lines() or not len(execution.operations):
        return None
    culprit = trace.find(violations[0].culprit or "") if violations else None
    return ServerEvents(execution, None if culprit is None else time_at(trace, culprit))


def _merge(events: pa.Table, of_causes: Sequence[Mapping[str, Any]]) -> Trace:
    """One event for each line. A cause may know a line's message, even where the line has no id."""
    names = pc.binary_join_element_wise(events["process"], events["seq"].cast(pa.string()), ":")
    merged = {f"{event['process']}:{event['seq']}": dict(event) for event in of_causes}
    is_shared = pc.is_in(names, pa.array(list(merged), pa.string()))
    for name, event in zip(
        names.filter(is_shared).to_pylist(), events.filter(is_shared).to_pylist(), strict=True
    ):
        if event["message"] is None:
            event |= {field: merged[name].get(field) for field in ("kind", "message", "peer")}
        merged[name] = event

    parts = [
        events.filter(pc.invert(is_shared)),
        pa.Table.from_pylist(list(merged.values()), events.schema),
    ]
    table = pa.concat_tables(parts).sort_by([("process", "ascending"), ("seq", "ascending")])
    columns = {
        name: from_arrow(table[name])
        for name in table.column_names
        if table[name].null_count < len(table)
    }
    return assemble(columns, at="the servers' logs")
