"""A window of a run as a Mermaid sequence diagram, which GitHub and GitLab draw inside Markdown."""

from __future__ import annotations

import re
from pathlib import Path

import numpy as np

from tracekit.base.words import clean, count, shorten, wrapped
from tracekit.exports.window import DECLARATIONS, Window, diagram
from tracekit.trace.output import write_whole
from tracekit.trace.schema import Kind

MOST = 250
"""Events: Mermaid refuses more than 50,000 characters."""


def draw(window: Window, path: Path) -> tuple[str, ...]:
    """Raises TracekitError TK241 above `MOST` events.

    Mermaid's arrows are horizontal, but messages take time and overtake each other. So a send is a note, and the arrow
    is drawn where the message arrives, with the name of its send.
    """
    window.limit(MOST, "a sequence diagram")
    trace = window.trace
    rows = window.rows[trace.kind[window.rows] != Kind.FAULT]
    lines = [f"participant p{p} as {_escaped(trace.processes[p])}" for p in np.unique(trace.process[rows]).tolist()]
    for row in rows.tolist():
        words = clean(shorten(f"{trace.event(row)} {window.execution.text(row)}", 90))
        text, here = "<br/>".join(map(_escaped, wrapped(words, 36))), f"p{trace.process[row]}"
        arrows = [
            f"p{trace.process[send]}->>{here}: {text}<br/>(sent at {_escaped(trace.event(send))})"
            for send in window.sends[window.receives == row].tolist()
        ]
        lines += arrows or [f"Note over {here}: {text}"]
    write_whole(path, lambda file: file.write("\n    ".join(["sequenceDiagram", *lines]).encode() + b"\n"))
    faults = len(window.rows) - len(rows)
    unordered = [f"{count(faults, 'fault')}: faults have no place in the causal order"] * (faults > 0)
    return ("times, and fields that are not in an event's description", DECLARATIONS, *unordered)


def _escaped(text: str) -> str:
    """All that Mermaid might take for syntax, as its character codes."""
    return re.sub(r"[^\w .,:/()=\[\]…-]|(?<=wrap):", lambda found: f"#{ord(found[0])};", clean(text))


EXPORT = diagram(
    "mermaid", "a sequence diagram of a window, for Markdown", (".mmd", ".mermaid"), draw,
    "paste {} into a ```mermaid block of a Markdown page",
)  # fmt: skip
