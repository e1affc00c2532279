"""Chooses the few lines that are most likely to say why progress stopped.

The most frequent line is usually a heartbeat. What tells the story is a line that begins, or
becomes much more frequent, where progress stopped.
"""

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace

import numpy as np

from tracekit.analysis.progress.lines.stretch import Stretch
from tracekit.analysis.stall import Quote
from tracekit.analysis.summary.tally import Tally
from tracekit.base.arrays import Bool, Int64, order_by
from tracekit.base.immutable import immutable
from tracekit.base.locations import parse_place
from tracekit.english.trouble import GO_REMARK, TESTER_SHAPE, Gravity

MIN_REPEATS = 3
NEARBY = 40
"""A rare line belongs to the point where progress stopped if it is within this many lines."""
FEW_LINES = 10
STRAGGLER = 20
"""A line is not typical of its shape if another one is this many times as frequent."""
MAX_COMPARED = 200
MAX_REPEATED = 3
STACK_FRAME = r"^\s+at |^\t/"
STATE_LINE = "tracekit-raft/"
"""Such a line is shown in words, as a last state."""


@immutable
class Lead:
    """A quote, with the reasons to prefer it. A larger `merit` is better.

    group, at: its group in a tally, and the position of the quoted line.
    """

    quote: Quote
    group: int
    at: int
    gravity: int
    is_new: bool
    is_event: bool
    merit: tuple[int, ...] = ()

    @property
    def has_failed(self) -> bool:
        """Whether the line says that something went wrong."""
        return self.gravity >= Gravity.REFUSAL

    @property
    def rank(self) -> tuple[bool, ...]:
        """Orders lines by gravity. A refusal explains a wait as well as a failure does."""
        return self.gravity >= Gravity.ERROR, self.has_failed, self.gravity > Gravity.ROUTINE


def quote(stretch: Stretch, role: str, at: int) -> Quote:
    """Quotes a single line."""
    place = stretch.place(at)
    writer = stretch.writer(at)
    writers = (writer,) if writer else ()
    shape = stretch.shapes.labels[stretch.shapes.codes[at]]
    return Quote(role, stretch.text(at), place, place, processes=writers, shape=shape)


def find_repeated(
    stretch: Stretch,
    start: int,
    is_wanted: Bool,
    suspects: Collection[str] = (),
    healthy: int | None = None,
) -> Iterator[Lead]:
    """Yields the shapes that have become frequent at a position, and go on until late in the log.

    healthy: an earlier position at which to stop counting what is usual.
    """
    usual = start if healthy is None else min(healthy, start)
    tally = _count(stretch, start, is_wanted, usual)
    lines_after = len(stretch) - start
    gap = (tally.last - tally.first) // np.maximum(tally.after - 1, 1)
    slack = np.maximum(MIN_REPEATS * gap + NEARBY, lines_after // 10)
    goes_on = len(stretch) - tally.last <= np.minimum(slack, lines_after // 3 + FEW_LINES)
    is_repeated = (tally.after >= MIN_REPEATS) & goes_on
    groups = np.flatnonzero(is_repeated & tally.find_grown(usual, lines_after))
    for lead in list_leads(stretch, tally, groups[order_by(-tally.after[groups])], "repeated"):
        is_suspect = not set(suspects).isdisjoint(lead.quote.processes)
        first = int(tally.first[lead.group])
        yield replace(lead, merit=(*lead.rank, is_suspect, lead.is_new, -first))


def find_rare(stretch: Stretch, start: int, until: int, is_wanted: Bool) -> Iterator[Lead]:
    """Yields the shapes that are logged once or twice between two positions, and never again."""
    tally = _count(stretch, start, is_wanted, start)
    is_rare = (tally.after > 0) & (tally.after < MIN_REPEATS) & (tally.last <= until)
    for lead in list_leads(stretch, tally, np.flatnonzero(is_rare), "rare"):
        yield replace(lead, merit=(lead.is_new, *lead.rank, lead.at))


def find_all(stretch: Stretch, is_wanted: Bool, role: str) -> Iterator[Lead]:
    """Yields all wanted shapes. The more frequent ones have more merit."""
    tally = _count(stretch, 0, is_wanted, 0)
    for lead in list_leads(stretch, tally, np.flatnonzero(tally.after), role):
        yield replace(lead, merit=(lead.quote.count, -lead.at))


def _count(stretch: Stretch, start: int, is_wanted: Bool, usual: int) -> Tally:
    is_wanted = is_wanted & ~stretch.search(f"{GO_REMARK}|{STACK_FRAME}|{STATE_LINE}")
    return Tally(stretch.groups, start + np.flatnonzero(is_wanted[start:]), usual)


def list_leads(stretch: Stretch, tally: Tally, groups: Int64, role: str) -> Iterator[Lead]:
    """Quotes and rates the first of some groups."""
    compared = groups[:MAX_COMPARED].tolist()
    examples = [_find_typical(stretch, tally.find_lines(group)) for group in compared]
    for group, at, gravity in zip(compared, examples, stretch.rate(examples), strict=True):
        quoted = replace(
            quote(stretch, role, at),
            last_source=stretch.place(int(tally.last[group])),
            count=int(tally.after[group]),
        )
        if not TESTER_SHAPE.match(quoted.shape):
            is_event = bool(stretch.rows[at] >= 0)
            yield Lead(quoted, group, at, gravity, not tally.before[group], is_event)


def _find_typical(stretch: Stretch, lines: Int64) -> int:
    """The first of some lines, unless that is a straggler with other numbers."""
    _, which, counts = np.unique(stretch.messages[lines], return_inverse=True, return_counts=True)
    return int(lines[np.argmax(counts[which] * STRAGGLER >= counts.max())])


def choose(leads: Iterable[Lead], number: int) -> list[Lead]:
    """The best leads, with one for all writers of a shape."""
    by_shape: dict[str, list[Lead]] = {}
    for lead in sorted(leads, key=lambda lead: lead.merit, reverse=True):
        by_shape.setdefault(lead.quote.shape, []).append(lead)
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
