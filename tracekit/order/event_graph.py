"""The attributes of the nodes in the networkx graph of a run's events."""

from typing import Any

from tracekit.base.words import clean
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

NODE_FIELDS = (
    "name", "index", "time_ns", "true_time_ns", "lamport", "vclock", "hlc.physical_ns", "hlc.logical",
)  # fmt: skip
EVENT_NAME = "event_name"
"""The attribute with an event's name. pydot refuses a node that has one called ``name``."""


def describe_events(trace: Trace) -> list[dict[str, Any]]:
    """Returns each event's attributes. GraphML has no nulls, lists or control characters."""
    kinds = [kind.label for kind in Kind]
    events = zip(trace.process.tolist(), trace.run_seq.tolist(), trace.kind.tolist(), strict=True)
    nodes = [
        {"row": row, "process": trace.processes[process], "seq": seq, "kind": kinds[kind]}
        for row, (process, seq, kind) in enumerate(events)
    ]
    for name in NODE_FIELDS:
        if name not in trace:
            continue
        key = EVENT_NAME if name == "name" else name
        for node, value in zip(nodes, trace.columns[name].to_arrow().to_pylist(), strict=True):
            if isinstance(value, list | str):
                node[key] = clean(str(value))
            elif value is not None:
                node[key] = value
    return nodes
