"""Summarizes files that made no run, or none that could be checked."""

import re
from collections.abc import Iterable
from pathlib import Path

from tracekit.analysis.stall import Stall
from tracekit.analysis.summary.choosing import summarize
from tracekit.analysis.summary.layout import lay_out
from tracekit.analysis.summary.model import LogSummary
from tracekit.base.words import clean
from tracekit.english.headers import shorten_line
from tracekit.errors import ErrorTrait, TracekitError
from tracekit.inputs.lines.files import choose_logs, open_logs
from tracekit.inputs.open.text import head_of

WIDTH = 91
"""An error's labels take the rest of a line."""
MAX_SHOWN = 300


def summarize_files(paths: Iterable[Path]) -> LogSummary:
    """Summarizes the logs among some files."""
    return summarize(open_logs(choose_logs(paths)))


def is_shown_as_table(error: TracekitError, paths: Iterable[Path]) -> bool:
    """Whether an error shows all that some files hold. JSON Lines may be a log, with more to say."""
    if ErrorTrait.SHOWS_TABLE not in error.traits:
        return False
    return not any(re.search(rb'(?m)^\{ *"', head_of(log)) for log in choose_logs(paths))


def add_lines(error: TracekitError, summary: LogSummary | None, stall: Stall | None = None) -> None:
    """Gives an error the story of a stall, or else what its logs say."""
    lines = []
    if stall and stall.notes:
        lines.append(f"If the templates are right: {stall.summary}")
        lines += [f"{note.source or ''}  {note.text}".strip() for note in stall.notes]
    if stall and stall.quotes and stall.kind != "errors":
        for quote in stall.quotes:
            times = f"{quote.count:,} × " if quote.count > 1 else ""
            lines.append(f"{quote.source}  {times}{shorten_line(quote.text, MAX_SHOWN)}")
    elif summary:
        lines += ["The logs say:", *lay_out(summary, WIDTH)]
    error.note = "\n".join(map(clean, lines)) or None
