"""Writes a window of a run as a Mermaid sequence diagram, which GitHub and GitLab render in Markdown."""

from __future__ import annotations

import re
from pathlib import Path

import numpy as np

from tracekit.base.words import clean, count, shorten, wrapped
from tracekit.exports.window import DECLARATIONS, Window, diagram
from tracekit.trace.output import write_whole
from tracekit.trace.schema import Kind

MAX_EVENTS = 250
"""Mermaid refuses diagrams of more than 50,000 characters."""


def draw(window: Window, path: Path) -> tuple[str, ...]:
    """Writes the diagram. Raises TracekitError TK241 above `MAX_EVENTS`.

    Mermaid's arrows are horizontal, but messages take time and overtake each other. So a send is drawn as a note, and
    the arrow is drawn where the message arrives, labelled with the name of its send.
    """
    window.limit(MAX_EVENTS, "a sequence diagram")
    trace = window.trace
    rows = window.rows[trace.kind[window.rows] != Kind.FAULT]
    lines = [f"participant p{p} as {_escape(trace.processes[p])}" for p in np.unique(trace.process[rows]).tolist()]
    for row in rows.tolist():
        words = clean(shorten(f"{trace.event(row)} {window.execution.text(row)}", 90))
        text, here = "<br/>".join(map(_escape, wrapped(words, 36))), f"p{trace.process[row]}"
        arrows = [
            f"p{trace.process[send]}->>{here}: {text}<br/>(sent at {_escape(trace.event(send))})"
            for send in window.sends[window.receives == row].tolist()
        ]
        lines += arrows or [f"Note over {here}: {text}"]
    write_whole(path, lambda file: file.write("\n    ".join(["sequenceDiagram", *lines]).encode() + b"\n"))
    faults = len(window.rows) - len(rows)
    unordered = [f"{count(faults, 'fault')}: faults have no place in the causal order"] * (faults > 0)
    return ("times, and fields that are not in an event's description", DECLARATIONS, *unordered)


def _escape(text: str) -> str:
    """Replaces everything that Mermaid might treat as syntax by character codes."""
    return re.sub(r"[^\w .,:/()=\[\]…-]|(?<=wrap):", lambda match: f"#{ord(match[0])};", clean(text))


EXPORT = diagram(
    "mermaid", "a sequence diagram of a window, for Markdown", (".mmd", ".mermaid"), draw,
    "paste {} into a ```mermaid block of a Markdown page",
)  # fmt: skip
