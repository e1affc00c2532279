"""Renders one violation as text: what happened, the broken rule, and the numbered evidence.

It also has the styles and labels that all of the terminal's text shares.
"""

from __future__ import annotations

import re
import textwrap
from collections.abc import Callable, Container, Iterable

from tracekit.base.words import clean, wrapped
from tracekit.results import PARTS_OF_SUM, PER, Verdict, Violation
from tracekit.trace.origins.runner_tests import RunnerTest, name_with_verdict

Style = Callable[[str, str], str]
"""Colors a string according to its role: ``style(text, "violated")``."""
LABEL = 14
BROKEN = "<- rule broken here"


def plain(text: str, role: str) -> str:
    """The style without colors."""
    return text


def labelled_block(
    label: str, texts: Iterable[str], width: int, to_paste: Container[str] = ()
) -> str:
    """Wraps each text beside the label, except those that people will paste."""
    lines = [
        line
        for text in texts
        for line in ([text] if text in to_paste else wrapped(clean(text), width - LABEL))
    ]
    return "\n".join(
        f"{label if i == 0 else '':<{LABEL}}{line}".rstrip() for i, line in enumerate(lines)
    )


def verdict_block(verdict: Verdict, words: str, style: Style, width: int) -> str:
    """A block whose label is a verdict, in its color."""
    label = str(verdict).upper()
    return labelled_block(label, [words], width).replace(label, style(label, verdict), 1)


def sentences(summary: str) -> tuple[str, str]:
    """Splits a summary into its first sentence, which says what happened, and the rest."""
    first = re.match(r"(.+?[.!?])\s+(?=[A-Z]|[a-z]+\d)", summary, re.DOTALL)
    return (first[1], summary[first.end() :]) if first else (summary, "")


def finding(violation: Violation, width: int = 100, style: Style = plain) -> list[str]:
    """The lines of a violation: its summary, cause, steps with their links, and consequence."""
    lines = wrapped(clean(violation.summary), width)
    lines += wrapped(clean(violation.cause.summary), width) if violation.cause else []
    if violation.broken_assumption:
        lines += wrapped(clean(f"Assumption broken: {violation.broken_assumption}"), width)
    if PARTS_OF_SUM in violation.facts:
        lines += ["", *_parts(violation, width, style)]
    elif violation.events:
        lines += ["", *_steps(violation, width, style)]
    if violation.other_lines:
        lines += ["", *_other_lines(violation, width, style)]
    lines += [""] if violation.argument else []
    for first, *more in (wrapped(clean(sentence), width - 4) for sentence in violation.argument):
        lines += [f"  {first}", *(f"    {line}" for line in more)]
    lines += (
        ["", *wrapped(clean(f"Consequence: {violation.damage}"), width)] if violation.damage else []
    )
    lines += ["", *wrapped(clean(violation.unless), width)] if violation.unless else []
    return lines


def _other_lines(violation: Violation, width: int, style: Style) -> list[str]:
    """Quotes the lines that have the same id as the steps."""
    ids = " and ".join(violation.facts[PER].values())
    lines = wrapped(clean(f"The last other lines with {ids}:"), width)
    for source, logged in violation.other_lines:
        quoted = _quotation(f"{source}  {logged}", width - 2)
        lines += [f"  {style(line, 'dim')}" for line in quoted]
    return lines


def _parts(violation: Violation, width: int, style: Style) -> list[str]:
    """Lists the parts of a wrong sum, without numbers or blame."""
    lines = ["The sum does not show which part is wrong:"]
    for step in violation.steps:
        source = f"   ({step.source})" if step.source else ""
        first, *more = wrapped(clean(f"{step.event}  {step.text}{source}"), width - 4)
        lines += [f"  + {first}", *(f"    {line}" for line in more)]
        lines += [f"    {style(line, 'dim')}" for line in _quotation(step.logged, width - 4)]
    if others := violation.facts[PARTS_OF_SUM] - len(violation.steps):
        lines.append(f"  + {others:,} more")
    return lines


def _steps(violation: Violation, width: int, style: Style) -> list[str]:
    """One line per step: ``2  n2:77  stores it      message 207 from n1``.

    What does not fit goes on the next line.
    """
    steps = violation.story
    names = [clean(step.event) for step in steps]
    texts = [
        clean(f"{step.text}   ({step.source})" if step.source else step.text) for step in steps
    ]

    culprit = max(number for number, step in enumerate(steps, 1) if step.event == violation.culprit)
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


def describe_test(test: RunnerTest, style: Style, width: int, *, holds: bool = False) -> str:
    """Returns a block with a test's name, its verdict and the tester's message."""
    if not test.has_failed:
        return labelled_block("TEST", [name_with_verdict(test)], width)
    texts = [f"{test.name}: {test.message}" if test.message else test.name]
    if holds:
        texts.append("The rules that could be checked hold, so they do not explain this failure.")
    label = "FAILED"
    return labelled_block(label, texts, width).replace(label, style(label, Verdict.VIOLATED), 1)
