"""Renders a request as text: a bar for each span on its critical path, with its self time."""

from collections.abc import Mapping
from typing import Any

from tracekit.analysis.result import RunResult
from tracekit.base.words import Style, clean, count, plain, rough_duration, wrapped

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
    """One line per span, with its self time: ``  shop POST /pay      ███████      70 ms``.

    A call's path has steps instead of spans, and each line ends with the step's last event.
    """
    spans = picture["spans"]
    is_path = "events" in picture
    notes = [
        clean(f"  {span['event']}  {span['note']}").rstrip() if is_path else "" for span in spans
    ]
    total_ns = max(int(picture["took"]), 1)
    names = [_shorten_name("  " * min(span["depth"], 8) + clean(span["name"])) for span in spans]
    name_width = max(map(len, names)) + 2
    bar_width = max(width - name_width - 12 - max(10, *map(len, notes)), 10)

    lines = [
        f"  {'critical path':<{name_width + bar_width}}{'time' if is_path else 'self time':>10}"
    ]
    for name, note, span in zip(names, notes, spans, strict=True):
        left = min(int(span["start"] * bar_width / total_ns), bar_width - 1)
        right = min(round(span["end"] * bar_width / total_ns), bar_width)
        bar = " " * left + "█" * max(right - left, 1)
        styled_bar = style(bar.ljust(bar_width), "violated" if span["failed"] else "holds")
        self_time = rough_duration(span["own"], 3 if is_path else 4) if span["own"] else ""

        line = f"  {name:<{name_width}}{styled_bar}{self_time:>10}{note}"
        if span["failed"]:
            line += style("  failed", "violated")
        lines.append(line)

    if picture["others"]:
        others = count(picture["others"], "more step" if is_path else "more span")
        lines.append(f"  {others} took less time")
    return lines


def path_text(picture: Mapping[str, Any], width: int, style: Style = plain) -> str:
    """A waterfall between its title and its sentences."""
    sentences = wrapped(clean(" ".join(picture.get("sentences", ()))), width)
    lines = [clean(picture["title"]), "", *waterfall(picture, width, style), "", *sentences]
    return "\n".join(lines).rstrip()


def _shorten_name(name: str) -> str:
    if len(name) <= MAX_NAME_WIDTH:
        return name
    return f"{name[: MAX_NAME_WIDTH // 2 + 1]}…{name[2 - MAX_NAME_WIDTH // 2 :]}"
