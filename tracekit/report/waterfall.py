"""A request as text: a bar for each span that its end waited for, and the time that was the span's own."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from tracekit.base.words import clean, count, duration, wrapped
from tracekit.report.finding import Style, plain
from tracekit.results import Result

NAMES = 44
"""Most characters of names, with their indentation."""


def waterfalls(result: Result, width: int, style: Style = plain) -> list[str]:
    """A block for each request that a measurement shows: its sentence and its picture."""
    found = [
        story for check in result.checks for story in check.suspected
        if story.moment is not None and story.moment.get("picture") == "waterfall"
    ]  # fmt: skip
    once = {story.events[0].event: story for story in found}  # the slowest may be the one that failed
    return [
        "\n".join([*wrapped(clean(story.summary), width), "", *waterfall(story.moment, width, style)])
        for story in once.values() if story.moment is not None
    ]  # fmt: skip


def waterfall(moment: Mapping[str, Any], width: int, style: Style = plain) -> list[str]:
    """``  shop POST /pay      ███████      70 ms``, a line a span; the time is its own, without that of others."""
    spans, took = moment["spans"], max(int(moment["took"]), 1)
    names = [_shortened("  " * min(span["depth"], 8) + clean(span["name"])) for span in spans]
    begin = max(map(len, names)) + 4
    room = max(width - begin - 20, 10)
    lines = [f"  {'critical path':<{begin - 2 + room}}{'own time':>10}"]
    for name, span in zip(names, spans, strict=True):
        first = min(int(span["start"] * room / took), room - 1)
        length = max(min(round(span["end"] * room / took), room) - first, 1)
        bar = " " * first + "█" * length
        own = duration(span["own"]) if span["own"] else ""
        text = f"  {name:<{begin - 2}}{style(f'{bar:<{room}}', 'violated' if span['failed'] else 'holds')}{own:>10}"
        lines.append(text + (style("  failed", "violated") if span["failed"] else ""))
    if moment["others"]:
        lines.append(f"  {count(moment['others'], 'more span')} took less time")
    return lines


def _shortened(name: str) -> str:
    return name if len(name) <= NAMES else f"{name[: NAMES // 2 + 1]}…{name[2 - NAMES // 2 :]}"
