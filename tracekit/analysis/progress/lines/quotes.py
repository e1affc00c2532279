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
from tracekit.base.arrays import Bool, Int64, order_by
from tracekit.base.immutable import immutable
from tracekit.base.locations import parse_place
from tracekit.english.trouble import (
    ERROR_SHAPE,
    FAILURE_SHAPE,
    GO_REMARK,
    NEGATIVE_SHAPE,
    TESTER_SHAPE,
)

MIN_REPEATS = 3
MORE_FREQUENT = 2
NEARBY = 40
"""A rare line belongs to the point where progress stopped if it is within this many lines."""
FEW_LINES = 10
STRAGGLER = 20
"""A line is not typical of its shape if another one is this many times as frequent."""
MAX_COMPARED = 200
MAX_REPEATED = 3

ROUTINE, NEGATIVE, FAILURE, ERROR = range(4)
WORDS = {
    ERROR: ERROR_SHAPE,
    FAILURE: FAILURE_SHAPE,
    NEGATIVE: NEGATIVE_SHAPE,
}
"""By how bad they sound, the words of a shape. They only rank lines, and decide nothing."""
STACK_FRAME = r"^\s+at |^\t/"
STATE_LINE = "tracekit-raft/"
"""Such a line is shown in words, as a last state."""


@immutable
class Lead:
    """A quote, with its shape and the reasons to prefer it. A larger `merit` is better."""

    quote: Quote
    shape: str
    gravity: int
    is_new: bool
    is_event: bool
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
    """How often each writer logs each shape, before a position and from there on.

    healthy: an earlier position at which to stop counting what is usual.
    """

    def __init__(
        self, stretch: Stretch, start: int, is_wanted: Bool, healthy: int | None = None
    ) -> None:
        self.stretch = stretch
        self.start = start
        self.healthy = start if healthy is None else min(healthy, start)
        groups = stretch.groups
        size = int(groups.max(initial=-1)) + 1
        is_wanted = is_wanted & ~stretch.search(f"{GO_REMARK}|{STACK_FRAME}|{STATE_LINE}")
        at = start + np.flatnonzero(is_wanted[start:])
        self.before = np.bincount(groups[: self.healthy], minlength=size)
        self.after = np.bincount(groups[at], minlength=size)
        self.first = np.full(size, len(stretch))
        self.last = np.full(size, -1)
        np.minimum.at(self.first, groups[at], at)
        np.maximum.at(self.last, groups[at], at)

    def find_repeated(self, suspects: Collection[str]) -> Iterator[Lead]:
        """The shapes that have become frequent, and that go on until late in the log."""
        lines_after = len(self.stretch) - self.start
        has_grown = self.after * self.healthy >= MORE_FREQUENT * self.before * lines_after
        gap = (self.last - self.first) // np.maximum(self.after - 1, 1)
        slack = np.maximum(MIN_REPEATS * gap + NEARBY, lines_after // 10)
        goes_on = len(self.stretch) - self.last <= np.minimum(slack, lines_after // 3 + FEW_LINES)
        groups = np.flatnonzero((self.after >= MIN_REPEATS) & has_grown & goes_on)
        for group, lead in self._as_leads(groups[order_by(-self.after[groups])], "repeated"):
            is_suspect = not set(suspects).isdisjoint(lead.quote.processes)
            merit = (lead.gravity, is_suspect, lead.is_new, -int(self.first[group]))
            yield replace(lead, merit=merit)

    def find_rare(self, until: int) -> Iterator[Lead]:
        """The shapes that are logged once or twice up to a position, and never again."""
        is_rare = (self.after > 0) & (self.after < MIN_REPEATS) & (self.last <= until)
        for group, lead in self._as_leads(np.flatnonzero(is_rare), "rare"):
            yield replace(lead, merit=(lead.is_new, lead.gravity, int(self.first[group])))

    def find_all(self, role: str) -> Iterator[Lead]:
        """All wanted shapes. The more frequent ones have more merit."""
        for group, lead in self._as_leads(np.flatnonzero(self.after), role):
            yield replace(lead, merit=(int(self.after[group]), -int(self.first[group])))

    def _as_leads(self, groups: Int64, role: str) -> Iterator[tuple[int, Lead]]:
        stretch = self.stretch
        for group in groups[:MAX_COMPARED].tolist():
            example = self._find_typical(group)
            shape = stretch.shapes.labels[stretch.shapes.codes[example]]
            if not TESTER_SHAPE.match(shape):
                quoted = replace(
                    quote(stretch, role, example),
                    last_source=stretch.place(int(self.last[group])),
                    count=int(self.after[group]),
                )
                is_new = not self.before[group]
                is_event = bool(stretch.rows[example] >= 0)
                yield group, Lead(quoted, shape, rate_words(shape), is_new, is_event, ())

    def _find_typical(self, group: int) -> int:
        """The first of a group's lines, unless that is a straggler with other numbers."""
        first = int(self.first[group])
        at = first + np.flatnonzero(self.stretch.groups[first:] == group)
        _, which, counts = np.unique(
            self.stretch.messages[at], return_inverse=True, return_counts=True
        )
        return int(at[np.argmax(counts[which] * STRAGGLER >= counts.max())])


def choose(leads: Iterable[Lead], number: int) -> list[Lead]:
    """The best leads, with one for all writers of a shape."""
    by_shape: dict[str, list[Lead]] = {}
    for lead in sorted(leads, key=lambda lead: lead.merit, reverse=True):
        by_shape.setdefault(lead.shape, []).append(lead)
    return [_merge(alike) for alike in list(by_shape.values())[:number]]


def _merge(leads: Sequence[Lead]) -> Lead:
    quotes = [lead.quote for lead in leads]
    if quotes[0].role == "rare":  # The latest was preferred, but the earliest is the place to look.
        quotes.reverse()
    processes = sorted({name for one in quotes for name in one.processes})
    total = sum(one.count for one in quotes)
    log = parse_place(quotes[0].source).file
    ends = [one.last_source for one in quotes if one.last_source.startswith(f"{log}:")]
    last = max(ends, key=lambda place: (len(place), place), default=quotes[0].last_source)
    merged = replace(quotes[0], last_source=last, count=total, processes=tuple(processes))
    return replace(leads[0], quote=merged)
