"""Writes the happens-before graph for Graphviz."""

from pathlib import Path

from tracekit.base.words import clean, shorten, wrapped
from tracekit.exports.graphml import graph_of
from tracekit.exports.window import DECLARATIONS, Window, diagram
from tracekit.trace.files import kinds
from tracekit.trace.files.output import write_whole

MAX_EVENTS = 10_000
"""Graphviz takes too long to lay out more events."""
COLOURS = 9
ESCAPES = str.maketrans({"\\": "\\\\", '"': "&quot;", "&": "&amp;"})


def draw(window: Window, path: Path) -> tuple[str, ...]:
    """Gives each process a color, and dashes the messages.

    Raises TracekitError TK241 above `MAX_EVENTS`.
    """
    from networkx.drawing.nx_pydot import to_pydot

    window.limit(MAX_EVENTS, "Graphviz")
    graph = graph_of(window)
    trace = window.trace
    graph.graph["node"] = {
        "shape": "box",
        "style": "filled",
        "colorscheme": f"pastel1{COLOURS}",
        "fontname": "Arial",
    }
    for row, node in graph.nodes.items():
        lines = [clean(trace.event(row)), *wrapped(clean(shorten(window.execution.text(row))), 30)]
        label = "\\n".join(line.translate(ESCAPES) for line in lines)
        process = int(trace.process[row])
        node.update(label=f'"{label}"', group=process, fillcolor=process % COLOURS + 1)

    for edge in graph.edges.values():
        edge.update({"style": "dashed"} if edge.pop("reason") == "message" else {"weight": 100})
    write_whole(path, lambda file: file.write(to_pydot(graph).to_string().encode()), kinds.DOT)
    return (
        "times, and fields that are not in an event's description (graphml has them)",
        DECLARATIONS,
    )


EXPORT = diagram(
    "dot",
    "the happens-before graph, for Graphviz",
    (".dot", ".gv"),
    kinds.DOT,
    draw,
    "dot -Tsvg -O {}",
)
