"""The labels of a figure: terms, calls and clocks, as far as they fit.

Plotly lets labels overlap, and a saved picture has no hovering. So labels are placed here, for the
narrowest usual figure and a font whose width is known.
"""

import html
from collections.abc import Iterator, Mapping
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool
from tracekit.checks.consistency.history import History
from tracekit.execution import Execution
from tracekit.report.html.axis import last_recorded
from tracekit.report.html.bands import phase_changes
from tracekit.report.html.charts import label
from tracekit.trace.trace import Trace

WIDTH = 700
"""Plotly's default in pixels. Labels that fit this width also fit a wider notebook."""
FONT = {"family": "monospace", "size": 11, "shadow": ", ".join(["0 0 2px white"] * 6)}
CHARACTER_WIDTH = 6.7
MAX_LENGTH = 32

Label = tuple[str, list[int]]
"""A string, and the rows of the events that it is centered on."""


def name_terms(execution: Execution, rows: list[int]) -> Iterator[Label]:
    """Yields each term of each process, at the first of its events among the rows."""
    changes = execution.derive(phase_changes)
    if not changes:
        return
    change_at = np.full(len(execution.trace), -1)
    change_at[changes.rows] = np.arange(len(changes.rows))
    latest = last_recorded(execution, change_at >= 0)[rows]
    for start, first in zip(*np.unique(latest, return_index=True), strict=True):
        change = change_at[start]
        if start >= 0 and changes.phase[change] >= 0:
            verb = "leads " if changes.leads[change] else ""
            yield f"{verb}{changes.word} {changes.phase[change]}", [rows[first]]


def name_calls(execution: Execution, rows: list[int]) -> Iterator[Label]:
    """Yields each call that has an end among the rows, such as ``read x → 2``."""
    calls = execution.operations
    history = History(execution, None, None)
    ends = np.stack([calls.invoke, calls.completion], axis=1)
    is_shown = np.isin(ends, rows)
    for call in np.flatnonzero(is_shown.any(axis=1)).tolist():
        text = history.brief(call)
        if calls.key is not None and calls.key.filled[call]:
            name = history.spelled(call)
            text = text.replace(name, f"{name} {calls.key.at(call)}", 1)
        yield text, ends[call, is_shown[call]].tolist()


def name_clocks(trace: Trace, clock: Mapping[str, Any], rows: list[int]) -> Iterator[Label]:
    """Yields the value of a logical clock at each row that has one."""
    for row in rows:
        values: list[Any] = [trace.fields(row).get(field) for field in clock["fields"]]
        if None in values:
            continue
        if clock["components"]:
            vector = values[0] + [0] * len(trace.processes)  # Trailing zeros are not stored.
            whole = str(vector[: clock["components"]]).replace(" ", "")
            values = [vector[trace.process[row]] if clock["abridged"] else whole]
        yield ", ".join(map(str, values)), [row]


def measure(text: str) -> int:
    """Returns the pixels of a string in `FONT`. Characters of other scripts may be twice as wide."""
    shown = html.unescape(label(text, MAX_LENGTH))
    return int(CHARACTER_WIDTH * sum(1 if one.isascii() or one == "→" else 2 for one in shown))


def find_room(is_taken: Bool, pixel: int, text: str) -> str | None:
    """Claims room above a lane or else below it, and returns Plotly's name for that position.

    is_taken: shape (2, WIDTH): the pixels above and below the lane that have a label.
    """
    width = measure(text) + 10
    start, alignment = pixel - width // 2, "center"
    if start < 0:
        start, alignment = pixel, "right"
    elif start + width > WIDTH:
        start, alignment = pixel - width, "left"

    for side, pixels in zip(("top", "bottom"), is_taken, strict=True):
        if not pixels[start : start + width].any():
            pixels[start : start + width] = True
            return f"{side} {alignment}"
    return None
