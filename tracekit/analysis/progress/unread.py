"""Quotes a panic or the last errors of logs that could not be read as a run."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress
from itertools import islice
from pathlib import Path

from tracekit.analysis.progress.lines.panics import find_panic
from tracekit.analysis.progress.lines.quotes import find_errors
from tracekit.analysis.progress.lines.reading import read_stretch
from tracekit.analysis.progress.lines.texts import open_texts
from tracekit.analysis.progress.symptoms import MAX_LOGS
from tracekit.analysis.stall import Quote, Stall
from tracekit.base.words import clean, shorten
from tracekit.errors import TracekitError
from tracekit.inputs.open.text import head_of, is_binary

MAX_SHOWN = 300


def quote_ends(paths: Iterable[Path]) -> list[Quote]:
    """A panic in one of some logs, or else their last errors."""
    stretches = []
    for path in islice(paths, MAX_LOGS):
        with suppress(TracekitError, OSError):
            if not is_binary(head_of(path)):
                texts = open_texts(path, path.name).values()
                stretches += [read_stretch(path.name, *text.take(0))[0] for text in texts]
    panic = next(filter(None, map(find_panic, stretches)), None)
    return list(panic.quotes) if panic else find_errors((one, 0) for one in stretches)


def add_lines(error: TracekitError, paths: Iterable[Path], stall: Stall | None = None) -> None:
    """Gives an error the telling lines of its logs: those of a stall, or else of their ends."""
    quotes = stall.quotes if stall and stall.quotes else quote_ends(paths)
    lines = []
    if stall and stall.notes:
        lines.append(f"If the templates are right: {stall.summary}")
        lines += [
            f"{note.source}  {note.text}" if note.source else note.text for note in stall.notes
        ]
    elif quotes:
        lines.append("These lines may say what went wrong in the run:")
    for quote in quotes:
        times = f"{quote.count:,} × " if quote.count > 1 else ""
        lines.append(f"{quote.source}  {times}{shorten(quote.text, MAX_SHOWN)}")
    error.note = "\n".join(map(clean, lines)) or None
