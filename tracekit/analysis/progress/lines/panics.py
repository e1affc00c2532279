"""Finds a panic or a traceback that its process does not come back from."""

from __future__ import annotations

import re

import numpy as np

from tracekit.analysis.progress.lines.quotes import quote
from tracekit.analysis.progress.lines.stretch import STAMP, Stretch
from tracekit.analysis.stall import Quote
from tracekit.analysis.summary.panics import MAX_STACK, read_stack
from tracekit.analysis.summary.words import ABORT, HANG, STOPPED_BY_USER, TRACEBACK, UNCAUGHT
from tracekit.base.arrays import isin
from tracekit.base.immutable import immutable

EXCEPTION = (
    rf"{TRACEBACK}|{UNCAUGHT}"
    r"|ERROR\b.{0,80}[^-]\b[Ff]atal (?:error|fault|exception)"
    r"|(?:^|[\s\[])(?:FATAL|PANIC)[\s\]:]|level(?:=|\": ?\")(?:fatal|panic)"
    r"|^F\d{4,6} \d\d:|\d C \| "
)
"""Matches a failure that a program may survive."""
ANY_PANIC = f"{ABORT}|{EXCEPTION}"
LAST_WORDS = 20
"""While a runtime prints a panic, other threads may still log this many lines."""


@immutable
class Panic:
    """Where a process died, and the lines that say why. `process` is empty if it is not known."""

    process: str
    at: int
    quotes: tuple[Quote, ...]
    is_hang: bool = False


def find_panic(stretch: Stretch) -> Panic | None:
    """The first panic after which its process logs nothing ordinary."""
    is_panic = stretch.search(ANY_PANIC) & (stretch.rows < 0)
    panics = np.flatnonzero(is_panic)
    if stretch.table is None or not len(panics):
        return None
    is_abort = stretch.search(ABORT)
    is_familiar = isin(stretch.shapes.codes, stretch.shapes.codes[: panics[0]])
    is_logged = (stretch.search(STAMP) | is_familiar) & stretch.search(r"^\S") & ~is_panic

    survived = set()
    for at in panics[-MAX_STACK:].tolist():
        named = np.flatnonzero(stretch.writers.present[: at + 1])
        suspect = stretch.writer(int(named[-1])) if len(named) else ""
        is_later = np.arange(len(stretch)) > at
        if suspect:
            is_later &= stretch.writers.among([suspect])
        if is_abort[at]:
            is_back = (is_later & is_logged & is_familiar).sum() > LAST_WORDS
            is_back |= (is_later & (stretch.rows >= 0))[at + 3 :].any()
        else:
            is_back = (is_later & (is_logged | (stretch.rows >= 0))).any()

        lines = read_stack(stretch.table, at)
        shape = stretch.shapes.codes[lines[0]]
        is_harmless = shape in survived or re.search(STOPPED_BY_USER, stretch.text(lines[0]))
        if is_back and not is_abort[at]:
            survived.add(shape)
        elif not is_back and not is_harmless:
            if re.search(HANG, stretch.text(at)):
                return Panic("", at, (quote(stretch, "panic", at),), is_hang=True)
            before = [quote(stretch, "before", at - 1)] if at else []
            quotes = (*before, *(quote(stretch, "panic", line) for line in lines))
            return Panic(stretch.writer(at), at, quotes)
    return None
