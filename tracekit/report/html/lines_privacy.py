"""Keeps lines that were ignored or not understood out of a report.

People share reports, and such lines may hold secrets.

The exception is input that may have hidden an event. It is the reason for a verdict, so the page
quotes examples.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from tracekit.analysis.result import TraceSummary
from tracekit.base.arrays import Bool
from tracekit.errors import TracekitError
from tracekit.execution import Execution
from tracekit.inputs.read.language.verbs import IGNORE
from tracekit.report.html.axis import Numbering
from tracekit.trace.accounts import TemplateUse
from tracekit.trace.trace import SkipKind, having, skip_kind

CHOICES = ("used", "all", "none")
WITHHELD = "(left out; --report-lines all shows it)"


def validate_choice(choice: str) -> str:
    """Returns the choice of lines. Raises TracekitError TK341 if it is not one of `CHOICES`."""
    if choice not in CHOICES:
        raise TracekitError(
            "TK341",
            f"{choice!r} is not a choice of lines",
            at="lines",
            help="choose used, all or none",
        )
    return choice


def find_guessed_events(drawn: Execution, checked: int, quoted: Iterable[str]) -> Bool:
    """Which events come from searched lines with only one recognized word, such as "restarted".

    checked: how many rows the checks saw.
    quoted: the events of the findings, whose lines the page has anyway.
    """
    is_guessed = ~having(drawn.trace, "value")
    is_guessed[:checked] = False
    numbering = drawn.derive(Numbering)
    is_guessed[numbering.rows[numbering.positions(quoted)]] = False
    return is_guessed


def withhold_examples(summary: TraceSummary, choice: str) -> TraceSummary:
    """Removes the text of lines that cannot affect the verdict, unless the choice is ``all``."""
    if choice == "all":
        return summary
    accounts = []
    for account in summary.accounts:
        shapes = [
            shape if shape.fields else replace(shape, example=WITHHELD) for shape in account.shapes
        ]
        templates = [
            replace(use, understood="") if _ignores(use) else use for use in account.templates
        ]
        accounts.append(replace(account, shapes=tuple(shapes), templates=tuple(templates)))
    skipped = [
        entry if skip_kind(entry["reason"]) is SkipKind.UNREADABLE else {**entry, "text": WITHHELD}
        for entry in summary.set_aside_first
    ]
    return replace(summary, accounts=tuple(accounts), set_aside_first=tuple(skipped))


def _ignores(use: TemplateUse) -> bool:
    return IGNORE in use.line.rpartition("=>")[2].lower()
