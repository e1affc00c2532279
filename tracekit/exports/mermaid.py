"""Writes a window of a run as a Mermaid sequence diagram, for Markdown on GitHub and GitLab."""

import re
from pathlib import Path

import numpy as np

from tracekit.base.arrays import Rows
from tracekit.base.words import clean, count, shorten, wrapped
from tracekit.exports.window import DECLARATIONS, Window, diagram
from tracekit.trace.files import kinds
from tracekit.trace.files.output import write_whole
from tracekit.trace.schema import Kind

MAX_EVENTS = 250
MAX_CHARACTERS = 50_000
"""Mermaid refuses a longer diagram. It counts as JavaScript does, in UTF-16."""
LABEL_WIDTHS = (90, 60, 36)
"""The first of these with which the diagram fits is used."""


def draw(window: Window, path: Path) -> tuple[str, ...]:
    """Writes the diagram.

    Raises TracekitError TK241 above `MAX_EVENTS`, or if it cannot fit `MAX_CHARACTERS`.
    """
    window.limit(MAX_EVENTS, "a sequence diagram")
    rows = window.rows[window.trace.kind[window.rows] != Kind.FAULT]
    for width in LABEL_WIDTHS:
        text = _diagram(window, rows, width)
        length = len(text.encode("utf-16-le")) // 2
        if length <= MAX_CHARACTERS:
            break
    else:
        raise window.too_large(
            "the diagram is too long for Mermaid", count(length, "character"), MAX_CHARACTERS
        )

    write_whole(path, lambda file: file.write(text.encode()), kinds.MERMAID)
    left_out = ["times, and fields that are not in an event's description", DECLARATIONS]
    if faults := len(window.rows) - len(rows):
        left_out.append(f"{count(faults, 'fault')} (faults are not part of the causal order)")
    if width < LABEL_WIDTHS[0]:
        left_out.append(
            f"the ends of labels longer than {width} characters, to stay within Mermaid's limit"
        )
    return tuple(left_out)


def _diagram(window: Window, rows: Rows, width: int) -> str:
    """Returns the diagram, with labels of at most `width` characters.

    Mermaid's arrows are horizontal, but messages take time and overtake each other. So a send is
    drawn as a note, and the arrow is drawn where the message arrives, labeled with the name of its
    send.
    """
    trace = window.trace
    lines = [
        f"participant p{p} as {_escape(trace.processes[p])}"
        for p in np.unique(trace.process[rows]).tolist()
    ]
    for row in rows.tolist():
        words = clean(shorten(f"{trace.event(row)} {window.execution.text(row)}", width))
        text = "<br/>".join(map(_escape, wrapped(words, 36)))
        here = f"p{trace.process[row]}"
        arrows = [
            f"p{trace.process[send]}->>{here}: {text}<br/>(sent at {_escape(trace.event(send))})"
            for send in window.sends[window.receives == row].tolist()
        ]
        lines += arrows or [f"Note over {here}: {text}"]
    return "\n    ".join(["sequenceDiagram", *lines]) + "\n"


def _escape(text: str) -> str:
    """Replaces everything that Mermaid might treat as syntax by character codes."""
    return re.sub(
        r"[^\w .,:/()=\[\]…-]|(?<=wrap):", lambda match: f"#{ord(match[0])};", clean(text)
    )


EXPORT = diagram(
    "mermaid",
    "a sequence diagram of a window, for Markdown",
    (".mmd", ".mermaid"),
    kinds.MERMAID,
    draw,
    "paste {} into a ```mermaid block of a Markdown page",
)
