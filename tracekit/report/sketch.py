"""Draws a violation as a small script-free SVG, with a lane per process and the steps numbered as
in the text.
"""

from __future__ import annotations

import html
from collections.abc import Sequence

import numpy as np

from tracekit.base.words import clean
from tracekit.execution import Execution
from tracekit.results import Step, Violation

# Sizes in pixels.
WIDTH = 720
NAMES = 110
LANE = 34
RADIUS = 10
MAX_STEPS = 24
BLUE = "#2f6fb7"
RED = "#c9372c"


def sketch(violation: Violation, execution: Execution | None) -> str:
    """Time runs left to right, not to scale, and operations are bars.

    Returns "" for no steps or too many.
    """
    steps = violation.steps
    if not 0 < len(steps) <= MAX_STEPS:
        return ""
    intervals = _intervals(steps, execution) if execution else []
    spans = intervals or [(k, k) for k in range(len(steps))]
    times = sorted({time for span in spans for time in span})
    x = {
        time: NAMES + (WIDTH - NAMES) * (2 * k + 1) // (2 * len(times))
        for k, time in enumerate(times)
    }
    processes = [step.event.rpartition(":")[0] for step in steps]
    lanes = {name: LANE * k + LANE // 2 for k, name in enumerate(sorted(set(processes)))}
    boxes = [
        (x[start], x[end], lanes[name]) for (start, end), name in zip(spans, processes, strict=True)
    ]
    parts = [
        f'<text x="0" y="{y + 4}" fill="currentColor">{html.escape(clean(name)[-14:])}</text>'
        f'<path d="M{NAMES} {y}H{WIDTH}" stroke="currentColor" opacity=".25"/>'
        for name, y in lanes.items()
    ]
    for step, (left, _, y) in zip(steps, boxes, strict=True):
        if step.after is not None and not intervals:
            _, right, other = boxes[step.after - 1]
            dashes = "none" if step.message or other == y else "4"
            parts.append(
                f'<path d="M{right} {other}L{left} {y}" stroke="{BLUE}" '
                f'stroke-dasharray="{dashes}"/>'
            )

    for number, (step, box) in enumerate(zip(steps, boxes, strict=True), 1):
        parts.append(
            _mark(
                number, clean(step.text), *box, RED if step.rival or number == len(steps) else BLUE
            )
        )

    return (
        f'<svg role="img" aria-label="{html.escape(clean(violation.summary))}" '
        f'font-family="sans-serif" font-size="12" viewBox="0 0 {WIDTH} {LANE * len(lanes)}" '
        f'style="display: block; max-width: {WIDTH}px">{"".join(parts)}</svg>'
    )


def _mark(number: int, text: str, left: int, right: int, y: int, colour: str) -> str:
    label = f"{number}: {text}" if 6.5 * len(text) < right - left else str(number)
    return (
        f'<g><title>{html.escape(text)}</title><rect x="{left - RADIUS}" y="{y - RADIUS}" '
        f'rx="{RADIUS}" width="{right - left + 2 * RADIUS}" height="{2 * RADIUS}" '
        f'fill="{colour}"/><text x="{(left + right) // 2}" y="{y + 4}" text-anchor="middle" '
        f'fill="white">{html.escape(label)}</text></g>'
    )


def _intervals(steps: Sequence[Step], execution: Execution) -> list[tuple[int, int]]:
    """The start and end of each step's operation.

    Empty unless every step is a distinct operation.
    """
    operations = execution.operations
    chosen = []
    for step in steps:
        row = execution.trace.find(step.event)
        own = np.flatnonzero(
            ((operations.invoke == row) | (operations.completion == row)) & (operations.invoke >= 0)
        )
        if not len(own) or own[0] in chosen:
            return []
        chosen.append(own[0])
    return [(int(operations.start[k]), int(operations.end[k])) for k in chosen]
