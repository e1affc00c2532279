"""The steps of a violation's story, and their layout as text."""

from __future__ import annotations

import textwrap
from collections.abc import Iterable, Sequence
from dataclasses import field

from tracekit.base.immutable import immutable_value
from tracekit.base.words import Style, clean, wrapped

BROKEN = "<- rule broken here"


@immutable_value
class Step:
    """One step of a violation's story. The terminal and the report show the same steps.

    Attributes
    ----------
    event, text, source, logged: see `WitnessEvent`.
    after: the number of the earlier step that it follows from, counted from 1, or None.
    tie: how it follows from that step: ``message 27 from n3``. Empty if it is simply the next event
        of its process.
    message: see `Edge`.
    rival: whether it is one of `Violation.rivals`.
    """

    event: str
    text: str
    source: str | None = None
    after: int | None = None
    tie: str = ""
    message: tuple[str, str] | None = None
    rival: bool = False
    logged: str | None = field(default=None, compare=False)


def format_other_lines(
    others: Iterable[tuple[str, str]], ids: Iterable[str], width: int, style: Style
) -> list[str]:
    """Quotes the lines that have the same id as the steps."""
    lines = wrapped(clean(f"The last other lines with {' and '.join(ids)}:"), width)
    for source, logged in others:
        quoted = _quotation(f"{source}  {logged}", width - 2)
        lines += [f"  {style(line, 'dim')}" for line in quoted]
    return lines


def format_parts(steps: Sequence[Step], total: int, width: int, style: Style) -> list[str]:
    """Lists the parts of a wrong sum, without numbers or blame."""
    lines = ["The sum does not show which part is wrong:"]
    for step in steps:
        source = f"   ({step.source})" if step.source else ""
        first, *more = wrapped(clean(f"{step.event}  {step.text}{source}"), width - 4)
        lines += [f"  + {first}", *(f"    {line}" for line in more)]
        lines += [f"    {style(line, 'dim')}" for line in _quotation(step.logged, width - 4)]
    if others := total - len(steps):
        lines.append(f"  + {others:,} more")
    return lines


def format_steps(steps: Sequence[Step], blamed: str | None, width: int, style: Style) -> list[str]:
    """One line per step: ``2  n2:77  stores it      message 207 from n1``.

    What does not fit goes on the next line.
    """
    names = [clean(step.event) for step in steps]
    texts = [
        clean(f"{step.text}   ({step.source})" if step.source else step.text) for step in steps
    ]

    culprit = max(number for number, step in enumerate(steps, 1) if step.event == blamed)
    marks = [f"<- conflicts with {culprit}" if step.rival else "" for step in steps]
    marks[culprit - 1] = BROKEN
    links = [f"{clean(step.tie)}   {mark}".strip() for step, mark in zip(steps, marks, strict=True)]

    # The columns are the step's number, the event's name, the text and the link.
    margin = len(f"  {len(names)}  ")
    name_width = max(map(len, names)) + 2
    indent = margin + name_width
    text_width = min(max(map(len, texts)) + 3, width - indent - 24)

    lines = []
    for i, (step, name, text, link) in enumerate(zip(steps, names, texts, links, strict=True), 1):
        padding = " " * (name_width - len(name))
        head = f"{i:>{margin - 2}}  {style(name, 'name')}{padding}"
        first, *more = wrapped(text, width - indent)
        text_fits = not more and len(first) + 2 <= text_width
        link_fits = indent + text_width + len(link) <= width

        if link and text_fits and link_fits:
            lines.append(head + first.ljust(text_width) + style(link, "dim"))
        else:
            lines.append(head + first)
            lines += [" " * indent + line for line in more]
            if link:
                lines.append(" " * (indent + 2) + style(link, "dim"))
        lines += [
            " " * margin + style(line, "dim") for line in _quotation(step.logged, width - margin)
        ]
    return lines


def _quotation(logged: str | None, width: int) -> list[str]:
    """A line of the log. One that is too long for two lines loses its end."""
    lines = textwrap.wrap(
        clean(logged or ""),
        max(width - 2, 20),
        break_on_hyphens=False,
        max_lines=2,
        placeholder=" …",
    )
    return [f"| {line}" for line in lines]
