"""The layout of the terminal's text: a label, with wrapped lines beside it."""

from __future__ import annotations

from collections.abc import Container, Iterable

from tracekit.base.words import clean, wrapped
from tracekit.report.finding import Style
from tracekit.results import Verdict

LABEL = 14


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
