"""Chooses the few lines that are most likely to say why progress stopped.

The most frequent line is usually a heartbeat. What tells the story is a line that begins, or
becomes much more frequent, where progress stopped.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace

import numpy as np

from tracekit.analysis.progress.lines.stretch import Stretch
from tracekit.analysis.stall import Quote
from tracekit.base.arrays import Bool, Int64
from tracekit.base.immutable import immutable

MIN_REPEATS = 3
MORE_FREQUENT = 2
NEARBY = 40
"""A rare line belongs to the point where progress stopped if it is within this many lines."""
MAX_COMPARED = 500

ROUTINE, NEGATIVE, FAILURE, ERROR = range(4)
WORDS = {
    ERROR: r"\b(?:ERR|ERRO|ERROR|FATAL|PANIC|SEVERE|CRITICAL)\b|level (?:error|fatal|panic)"
    r"|^[EC] |\w(?:Exception|Error)\b",
    FAILURE: r"(?i)\b(?:warn|fail|error(?! nil| null)|reject|refus|den[yi]|cannot|can t\b|could ?n|unable"
    r"|mismatch|conflict(?!\w*(?:index|term))|invalid|unreach|unavail|corrupt|inconsisten|exceed)",
    NEGATIVE: r"(?i)\b(?:not|no|false|still|stale|timed out|retry\w*|lost|ignor\w+|drop\w*)\b|n t\b",
}
"""By how bad they sound, the words of a shape. They only rank lines, and decide nothing."""
TESTER = re.compile(r"(?:TEST )?(?:FAIL|PASS)\b|exit status|$")
"""Matches the shape of a tester's verdict, which is no evidence, and one without words."""


@immutable
class Lead:
    """A quote, with its shape and the reasons to prefer it. A larger `merit` is better."""

    quote: Quote
    shape: str
    gravity: int
    merit: tuple[int, ...]


def quote(stretch: Stretch, role: str, at: int) -> Quote:
    """Quotes a single line."""
    place = stretch.place(at)
    writer = stretch.writer(at)
    return Quote(role, stretch.text(at), place, place, processes=(writer,) if writer else ())


def rate_words(shape: str) -> int:
    """How bad a shape sounds, from `ROUTINE` to `ERROR`."""
    return next((gravity for gravity, words in WORDS.items() if re.search(words, shape)), ROUTINE)


class Tally:
    """How often each writer logs each shape, before a position and from there on."""

    def __init__(self, stretch: Stretch, start: int, is_wanted: Bool) -> None:
        self.stretch = stretch
        self.start = start
        groups = stretch.groups
        size = int(groups.max(initial=-1)) + 1
        at = start + np.flatnonzero(is_wanted[start:])
        self.before = np.bincount(groups[:start], minlength=size)
        self.after = np.bincount(groups[at], minlength=size)
        self.first = np.full(size, len(stretch))
        self.last = np.full(size, -1)
        np.minimum.at(self.first, groups[at], at)
        np.maximum.at(self.last, groups[at], at)

    def find_repeated(self, suspects: Collection[str]) -> Iterator[Lead]:
        """The shapes that have become frequent, and that go on until late in the log."""
        lines_after = len(self.stretch) - self.start
        has_grown = self.after * self.start >= MORE_FREQUENT * self.before * lines_after
        goes_on = self.last >= len(self.stretch) - max(lines_after // 3, MIN_REPEATS)
        groups = np.flatnonzero((self.after >= MIN_REPEATS) & has_grown & goes_on)
        for group, lead in self._as_leads(groups[np.argsort(-self.after[groups])], "repeated"):
            is_suspect = not set(suspects).isdisjoint(lead.quote.processes)
            is_new = not self.before[group]
            merit = (lead.gravity, is_suspect, is_new, -int(self.first[group]))
            yield replace(lead, merit=merit)

    def find_rare(self, until: int) -> Iterator[Lead]:
        """The shapes that are logged up to a position, seldom before, and never again."""
        is_rare = (self.after > 0) & (self.before + self.after < MIN_REPEATS) & (self.last <= until)
        for group, lead in self._as_leads(np.flatnonzero(is_rare), "rare"):
            merit = (lead.gravity, not self.before[group], int(self.first[group]))
            yield replace(lead, merit=merit)

    def _as_leads(self, groups: Int64, role: str) -> Iterator[tuple[int, Lead]]:
        stretch = self.stretch
        for group in groups[:MAX_COMPARED].tolist():
            first = int(self.first[group])
            shape = stretch.shapes.labels[stretch.shapes.codes[first]]
            if not TESTER.match(shape):
                quoted = replace(
                    quote(stretch, role, first),
                    last_source=stretch.place(int(self.last[group])),
                    count=int(self.after[group]),
                )
                yield group, Lead(quoted, shape, rate_words(shape), ())


def choose(leads: Iterable[Lead], number: int) -> list[Lead]:
    """The best leads, with one for all writers of a shape."""
    by_shape: dict[str, list[Lead]] = {}
    for lead in sorted(leads, key=lambda lead: lead.merit, reverse=True):
        by_shape.setdefault(lead.shape, []).append(lead)
    return [_merge(alike) for alike in list(by_shape.values())[:number]]


def _merge(leads: Sequence[Lead]) -> Lead:
    quotes = [lead.quote for lead in leads]
    processes = sorted({name for one in quotes for name in one.processes})
    total = sum(one.count for one in quotes)
    return replace(leads[0], quote=replace(quotes[0], count=total, processes=tuple(processes)))


def find_errors(stretches: Iterable[Stretch]) -> list[Quote]:
    """For logs whose work is not known: the failures that go on to the end, and the last error."""
    repeated: list[Lead] = []
    rare: list[Lead] = []
    for stretch in stretches:
        is_wanted = ~stretch.search(r"^\s+at |^\t")
        repeated += Tally(stretch, 0, is_wanted).find_repeated(())
        rare += Tally(stretch, max(len(stretch) - NEARBY, 0), is_wanted).find_rare(len(stretch))
    failures = choose((lead for lead in repeated if lead.gravity >= FAILURE), 3)
    errors = choose((lead for lead in rare if lead.gravity >= ERROR), 2)
    return [lead.quote for lead in (*failures, *errors)]
