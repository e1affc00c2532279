"""Draws a violation as a small script-free SVG.

It has a lane per process, and the steps are numbered as in the text.
"""

import html
from collections.abc import Sequence

from tracekit.base.locations import parse_event
from tracekit.base.words import clean
from tracekit.checks.rules.witness import operation_at
from tracekit.execution import Execution
from tracekit.results import PARTS_OF_SUM, Step, Violation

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

    Returns "" for no steps, too many, or the parts of a sum.
    """
    steps = violation.steps
    if not 0 < len(steps) <= MAX_STEPS or PARTS_OF_SUM in violation.facts:
        return ""
    intervals = _intervals(steps, execution) if execution else []
    spans = intervals or [(k, k) for k in range(len(steps))]

    # Each distinct time lies in the middle of a column, and all columns are equally wide.
    times = sorted({time for span in spans for time in span})
    x_of_time = {
        time: NAMES + (WIDTH - NAMES) * (2 * k + 1) // (2 * len(times))
        for k, time in enumerate(times)
    }
    processes = [parse_event(step.event).process for step in steps]
    y_of_lane = {name: LANE * k + LANE // 2 for k, name in enumerate(sorted(set(processes)))}
    boxes = [
        (x_of_time[start], x_of_time[end], y_of_lane[name])
        for (start, end), name in zip(spans, processes, strict=True)
    ]

    parts = []
    for name, y in y_of_lane.items():
        label = html.escape(clean(name)[-14:])
        parts.append(f'<text x="0" y="{y + 4}" fill="currentColor">{label}</text>')
        parts.append(f'<path d="M{NAMES} {y}H{WIDTH}" stroke="currentColor" opacity=".25"/>')

    for step, (left, _, y) in zip(steps, boxes, strict=True):
        if step.after is not None and not intervals:
            _, from_x, from_y = boxes[step.after - 1]
            dashes = "none" if step.message or from_y == y else "4"
            parts.append(
                f'<path d="M{from_x} {from_y}L{left} {y}" stroke="{BLUE}" '
                f'stroke-dasharray="{dashes}"/>'
            )

    for number, (step, box) in enumerate(zip(steps, boxes, strict=True), 1):
        colour = RED if step.rival or number == len(steps) else BLUE
        parts.append(_mark(number, clean(step.text), *box, colour))

    height = LANE * len(y_of_lane)
    return (
        f'<svg role="img" aria-label="{html.escape(clean(violation.summary))}" '
        f'font-family="sans-serif" font-size="12" viewBox="0 0 {WIDTH} {height}" '
        f'style="display: block; max-width: {WIDTH}px">{"".join(parts)}</svg>'
    )


def _mark(number: int, text: str, left: int, right: int, y: int, colour: str) -> str:
    text_fits = 6.5 * len(text) < right - left
    label = f"{number}: {text}" if text_fits else str(number)
    width = right - left + 2 * RADIUS
    middle = (left + right) // 2

    tooltip = f"<title>{html.escape(text)}</title>"
    bar = (
        f'<rect x="{left - RADIUS}" y="{y - RADIUS}" rx="{RADIUS}" '
        f'width="{width}" height="{2 * RADIUS}" fill="{colour}"/>'
    )
    caption = (
        f'<text x="{middle}" y="{y + 4}" text-anchor="middle" fill="white">'
        f"{html.escape(label)}</text>"
    )
    return f"<g>{tooltip}{bar}{caption}</g>"


def _intervals(steps: Sequence[Step], execution: Execution) -> list[tuple[int, int]]:
    """The start and end of each step's operation.

    Empty unless every step is a distinct operation.
    """
    operations = execution.operations
    chosen = [operation_at(execution, step.event) for step in steps]
    if -1 in chosen or len(set(chosen)) < len(chosen) or (operations.invoke[chosen] < 0).any():
        return []
    return [(int(operations.start[k]), int(operations.end[k])) for k in chosen]
