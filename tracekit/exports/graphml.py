"""Writes the happens-before graph as GraphML, for networkx, Gephi and yEd."""

import json
from pathlib import Path
from typing import Any

lazy import networkx as nx

from tracekit.base.words import clean
from tracekit.exports.window import DECLARATIONS, Window, diagram
from tracekit.trace.files import kinds
from tracekit.trace.files.output import write_whole
from tracekit.trace.schema import Kind

MAX_EVENTS = 100_000
"""networkx needs a few kilobytes for each event."""


def graph_of(window: Window) -> nx.DiGraph[int]:
    """Returns a graph whose nodes are row numbers.

    An edge's `reason` is ``same process`` or ``message``.
    """
    graph: nx.DiGraph[int] = nx.DiGraph()
    graph.add_nodes_from(window.rows.tolist())
    rows = window.rows[window.trace.kind[window.rows] != Kind.FAULT]
    last: dict[int, int] = {}
    for row, process in zip(rows.tolist(), window.trace.process[rows].tolist(), strict=True):
        if process in last:
            graph.add_edge(last[process], row, reason="same process")
        last[process] = row
    graph.add_edges_from(
        zip(window.sends.tolist(), window.receives.tolist(), strict=True), reason="message"
    )
    return graph


def draw(window: Window, path: Path) -> tuple[str, ...]:
    """Gives each node its event's name and fields.

    Raises TracekitError TK241 above `MAX_EVENTS`.
    """
    window.limit(MAX_EVENTS, "GraphML")
    graph = graph_of(window)
    trace = window.trace
    for row, node in graph.nodes.items():
        fields = trace.fields(row) | {
            "event": trace.event(row),
            "process": trace.processes[trace.process[row]],
            "kind": Kind(trace.kind[row]).label,
            "label": window.execution.text(row),
        }
        node.update({clean(name): _value(value) for name, value in fields.items()})
    write_whole(path, lambda file: nx.write_graphml_xml(graph, file), kinds.GRAPHML)
    return (DECLARATIONS,)


def _value(value: Any) -> Any:
    """Converts a value for GraphML, which has no lists and no control characters."""
    if isinstance(value, list):
        return json.dumps(value)
    return clean(value) if isinstance(value, str) else value


EXPORT = diagram(
    "graphml",
    "the happens-before graph, with all fields of each event",
    (".graphml",),
    kinds.GRAPHML,
    draw,
    "open {} with networkx.read_graphml, Gephi or yEd",
)
