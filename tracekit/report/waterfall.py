"""Renders a request as text: a bar for each span on its critical path, with the span's self
time.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from tracekit.analysis.result import RunResult
from tracekit.base.words import clean, count, duration, wrapped
from tracekit.report.finding import Style, plain

MAX_NAME_WIDTH = 44
"""Maximum width of a span's name, including its indentation."""


def waterfalls(result: RunResult, width: int, style: Style = plain) -> list[str]:
    """One block for each request that a measurement reports, with its summary and its waterfall."""
    requests = [
        story
        for check in result.checks
        for story in check.suspected
        if story.moment is not None and story.moment.get("picture") == "waterfall"
    ]
    # The slowest request may also be the failed one.
    distinct = {story.events[0].event: story for story in requests}
    return [
        "\n".join(
            [*wrapped(clean(story.summary), width), "", *waterfall(story.moment, width, style)]
        )
        for story in distinct.values()
        if story.moment is not None
    ]


def waterfall(picture: Mapping[str, Any], width: int, style: Style = plain) -> list[str]:
    """One line per span, with its self time: ``  shop POST /pay      ███████      70 ms``."""
    spans = picture["spans"]
    total_ns = max(int(picture["took"]), 1)
    names = [_shorten_name("  " * min(span["depth"], 8) + clean(span["name"])) for span in spans]
    indent = max(map(len, names)) + 4
    room = max(width - indent - 20, 10)
    lines = [f"  {'critical path':<{indent - 2 + room}}{'self time':>10}"]
    for name, span in zip(names, spans, strict=True):
        first = min(int(span["start"] * room / total_ns), room - 1)
        length = max(min(round(span["end"] * room / total_ns), room) - first, 1)
        bar = " " * first + "█" * length
        own = duration(span["own"]) if span["own"] else ""
        text = (
            "  "
            f"{name:<{indent - 2}}{style(f'{bar:<{room}}', 'violated' if span['failed'] else 'holds')}{own:>10}"
        )
        lines.append(text + (style("  failed", "violated") if span["failed"] else ""))
    if picture["others"]:
        lines.append(f"  {count(picture['others'], 'more span')} took less time")
    return lines


def _shorten_name(name: str) -> str:
    if len(name) <= MAX_NAME_WIDTH:
        return name
    return f"{name[: MAX_NAME_WIDTH // 2 + 1]}…{name[2 - MAX_NAME_WIDTH // 2 :]}"
