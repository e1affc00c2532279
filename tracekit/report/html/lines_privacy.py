"""Keeps lines that were ignored or not understood out of a report, since people share it and they may hold secrets.

The exception is input that may have hidden an event. It is the reason for a verdict, so the page quotes examples.
"""

from __future__ import annotations

from dataclasses import replace

from tracekit.analysis.result import TraceSummary
from tracekit.errors import TracekitError
from tracekit.trace.trace import SkipKind, skip_kind

CHOICES = ("used", "all", "none")
WITHHELD = "(left out; --report-lines all shows it)"


def validate_choice(choice: str) -> str:
    """Returns the choice of lines. Raises TracekitError TK341 if it is not one of `CHOICES`."""
    if choice not in CHOICES:
        raise TracekitError(
            "TK341", f"{choice!r} is not a choice of lines", at="lines", help="choose used, all or none"
        )
    return choice


def withhold_examples(summary: TraceSummary, choice: str) -> TraceSummary:
    """Removes the text of the lines that cannot matter to the verdict, unless the choice is ``all``."""
    if choice == "all":
        return summary
    accounts = []
    for account in summary.accounts:
        shapes = [shape if shape.fields else replace(shape, example=WITHHELD) for shape in account.shapes]
        accounts.append(replace(account, shapes=tuple(shapes)))
    skipped = [
        entry if skip_kind(entry["reason"]) is SkipKind.UNREADABLE else {**entry, "text": WITHHELD}
        for entry in summary.set_aside_first
    ]
    return replace(summary, accounts=tuple(accounts), set_aside_first=tuple(skipped))
