"""One violation as text: what happened, which rule that breaks, and the few events that show it, numbered."""

from __future__ import annotations

import re
from collections.abc import Callable

from tracekit.base.words import clean, wrapped
from tracekit.results import Violation

Style = Callable[[str, str], str]
"""Colours a text by its role: ``style(text, "violated")``."""
BROKEN = "<- rule broken here"


def plain(text: str, role: str) -> str:
    """No colours."""
    return text


def sentences(summary: str) -> tuple[str, str]:
    """The first sentence, which says what happened, and the others."""
    first = re.match(r"(.+?[.!?])\s+(?=[A-Z]|[a-z]+\d)", summary, re.DOTALL)
    return (first[1], summary[first.end() :]) if first else (summary, "")


def finding(violation: Violation, width: int = 100, style: Style = plain) -> list[str]:
    """The violation's sentences, then its events with what ties each to an earlier one, then what it costs."""
    lines = wrapped(clean(violation.summary), width)
    lines += ["", *_steps(violation, width, style)] if violation.events else []
    lines += [""] if violation.argument else []
    for first, *more in (wrapped(clean(sentence), width - 4) for sentence in violation.argument):
        lines += [f"  {first}", *(f"    {line}" for line in more)]
    lines += ["", *wrapped(clean(f"What it costs: {violation.damage}"), width)] if violation.damage else []
    return lines


def _steps(violation: Violation, width: int, style: Style) -> list[str]:
    """``2  n2:77  stores it      message 207 from n1``; what does not fit beside the event stands below it."""
    steps = violation.steps
    names = [clean(step.event) for step in steps]
    texts = [clean(step.text + (f"   ({step.source})" if step.source else "")) for step in steps]
    marks = [f"<- conflicts with {len(steps)}" if step.rival else "" for step in steps[:-1]] + [BROKEN]
    ties = [f"{clean(step.tie)}   {mark}".strip() for step, mark in zip(steps, marks, strict=True)]
    begin = len(f"  {len(names)}  ") + max(map(len, names)) + 2
    column = min(max(map(len, texts)) + 3, width - begin - 24)
    lines = []
    for i, (name, text, tie) in enumerate(zip(names, texts, ties, strict=True), 1):
        first, *more = wrapped(text, width - begin)
        number = f"  {i:>{len(str(len(names)))}}  "
        head = f"{number}{style(name, 'name')}{' ' * (begin - len(number) - len(name))}"
        fits = not more and len(first) + 2 <= column and begin + column + len(tie) <= width
        lines.append(head + (f"{first:<{column}}{style(tie, 'dim')}" if fits and tie else first))
        lines += [" " * begin + line for line in more]
        if tie and not fits:
            lines.append(" " * (begin + 2) + style(tie, "dim"))
    return lines
