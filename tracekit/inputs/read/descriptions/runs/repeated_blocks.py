"""Finds the blocks of lines that a log has twice, as when a buffer is flushed twice.

Programs also print the same lines again by themselves: a loop takes a lock, or a bug applies a
command twice. So a block counts only if it repeats what a program would not:

- a time that its process had already left behind, or
- several logical times, each for the second and last time, or
- several ids in the same way, while the processes take exactly the same turns.

The events only show where to look. Whole lines are compared, including those without a template.
"""

from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial

import numpy as np
import pyarrow.compute as pc

from tracekit.base.arrays import Int64, isin, order_by, unique
from tracekit.inputs.parse.lines import joined_lines
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.descriptions.events import ORIGIN
from tracekit.inputs.read.descriptions.linking.vectors import AS_WRITTEN
from tracekit.inputs.read.descriptions.log import DescribedLog
from tracekit.inputs.read.mappings.events.blanks import WRITES
from tracekit.inputs.read.mappings.events.from_rows import Events
from tracekit.trace.columns import numbers_of
from tracekit.trace.damage.repetitions import describe_dropped, guess_separate_events
from tracekit.trace.provenance.guesses import Guess
from tracekit.trace.trace import Trace

CLOCKS = ("lamport", AS_WRITTEN["vclock"])
IDS = ("message", "op", "txn", "commit.txn", "lock.token", "smr.index", "broadcast.message")
SEVERAL = 3
MAX_TRIES = 1000
"""The lines are compared at this many places at most."""


def find_copies(log: DescribedLog, events: Events) -> Int64:
    """Returns the rows of the blocks that repeat earlier ones of the same run."""
    is_copy = np.zeros(len(log), np.bool_)
    suspects = list(_find_suspects(log, events))
    if not suspects:
        return np.empty(0, np.int64)

    restarts = events.rows[events.columns["kind"].among(("crash", "restart"))]
    for original, copy, is_telling in suspects:
        if is_copy[copy]:
            continue
        start, stop = _extend(log, original, copy)
        # After a restart, a process may well do the same again.
        follows_restart = ((stop - (copy - original) <= restarts) & (restarts <= start)).any()
        if not follows_restart and is_telling(slice(*np.searchsorted(events.rows, [start, stop]))):
            is_copy[start:stop] = True
    return np.flatnonzero(is_copy)


def doubt_copies(log: DescribedLog, rows: Int64, data: bytes, read: Callable[..., Trace]) -> Guess:
    """Returns the guess that some rows are new events. read: takes another text as `data`."""
    data = data or joined_lines(log.texts)
    evidence = f"the lines from {log.place(rows[0])} on repeat an earlier block"
    return guess_separate_events(evidence, partial(_read_without, log.numbers[rows], data, read))


def _read_without(numbers: Int64, data: bytes, read: Callable[..., Trace]) -> Trace:
    lines = np.array(data.split(b"\n"), object)
    lines[numbers - 1] = b""  # The other lines keep their numbers.
    trace = read(data=b"\n".join(lines))
    return replace(trace, inferred=(*trace.inferred, describe_dropped(len(numbers))))


def _find_suspects(
    log: DescribedLog, events: Events
) -> Iterator[tuple[int, int, Callable[[slice], bool]]]:
    """Yields a row, a later one that may repeat it, and a test for the events of that block."""
    if "time_ns" in events.columns:
        time = events.columns["time_ns"]
        steps = np.diff(time.integers())
        if steps.min(initial=1) > 0:
            return
        if steps.min() < 0:
            for original, copy in _find_old_times(log, events):
                yield original, copy, partial(_is_block, events)

    marks = [events.columns[name] for name in CLOCKS if name in events.columns]
    has_clock = bool(marks)
    marks = marks or _list_ids(events)
    for original, copy in _find_second_uses(events, marks) if marks else ():
        yield original, copy, partial(_reuses_marks, events, marks, has_clock)


def _find_old_times(log: DescribedLog, events: Events) -> Iterator[tuple[int, int]]:
    """Yields the equal rows of which the second sets its process's time back."""
    time = events.columns["time_ns"]
    times = time.integers()
    process = events.columns["process"].codes
    order = order_by(process)
    order = order[time.present[order]]
    goes_back = (np.diff(times[order]) < 0) & (np.diff(process[order]) == 0)
    late = order[1:][goes_back]
    if not len(late):
        return
    copies = unique(events.rows[late])
    rows = unique(events.rows[isin(times, times[late])])
    originals = rows[numbers_of(pc.index_in(log.texts_at(copies), log.texts_at(rows)))]
    for pair in np.flatnonzero(originals < copies)[:MAX_TRIES]:
        yield int(originals[pair]), int(copies[pair])


def _list_ids(events: Events) -> list[Values]:
    """Returns the ids and the written values. A read returns an old value all the time."""
    ids = [events.columns[name] for name in IDS if name in events.columns]
    if not ids and "f" in events.columns:
        return [events.column("value").only(events.columns["f"].among(WRITES))]
    return ids


def _find_second_uses(events: Events, marks: list[Values]) -> Iterator[tuple[int, int]]:
    """Yields the first rows of each series of events that occurs exactly twice."""
    context = [events.columns.get(name) for name in ("process", ORIGIN, "key", "time_ns")]
    prints = np.zeros(len(events.rows), np.int64)
    for column in (*marks, *filter(None, context)):
        prints *= 1_000_003
        prints += _as_numbers(column)
    is_marked = np.logical_or.reduce([mark.present for mark in marks])
    is_marked[1:] &= ~is_marked[:-1] | (events.rows[1:] != events.rows[:-1])  # one event per line
    prints = prints[is_marked]

    # Sorting the values alone is much faster, and is all that most logs need.
    ascending = np.sort(prints)
    is_same = np.pad(ascending[1:] == ascending[:-1], 1)
    twice = np.flatnonzero(is_same[1:-1] & ~is_same[:-2] & ~is_same[2:])
    if len(twice) < SEVERAL:
        return
    rows = events.rows[is_marked][np.argsort(prints)]
    pairs = np.sort([rows[twice], rows[twice + 1]], axis=0)
    originals, copies = pairs[:, np.argsort(pairs[1])]
    firsts = np.flatnonzero(np.diff(copies - originals, prepend=-1))
    lengths = np.diff(firsts, append=len(copies))

    # Blocks of one size have one distance, so a series may span several of them.
    series = np.repeat(np.arange(len(firsts)), lengths)
    begins = (np.diff(series, prepend=-1) > 0) | (originals > np.roll(copies, 1))
    for pair in np.flatnonzero(begins & (lengths[series] >= SEVERAL))[:MAX_TRIES]:
        yield int(originals[pair]), int(copies[pair])


def _as_numbers(column: Values) -> np.ndarray:
    """Returns a number for each row, which equal values share."""
    if column.is_text or isinstance(column.distinct, list):
        return column.codes
    return column.integers().astype(np.int64, copy=False)


def _extend(log: DescribedLog, original: int, copy: int) -> tuple[int, int]:
    """Returns the bounds of the rows around `copy` that equal those around `original`."""
    distance = copy - original
    later = slice(max(distance, original + 1), min(len(log), copy + distance))
    earlier = slice(later.start - distance, later.stop - distance)
    differs = numbers_of(pc.not_equal(log.texts[earlier], log.texts[later]))
    differs = differs | (log.writers.codes[earlier] != log.writers.codes[later])
    breaks = later.start + np.flatnonzero(differs)
    start = int(breaks[breaks < copy].max(initial=later.start - 1)) + 1
    stop = int(breaks[breaks >= copy].min(initial=later.stop))
    return start, min(stop, start + distance)


def _is_block(events: Events, block: slice) -> bool:
    """Whether there is more than a line or two of one tick, which a slow thread may log late."""
    times = _count_distinct(events.columns["time_ns"], block)
    return times > 1 or len(unique(events.rows[block])) >= SEVERAL


def _reuses_marks(events: Events, marks: list[Values], has_clock: bool, block: slice) -> bool:
    """Whether a block has several clocks, or several ids and turns. One process may just retry."""
    turns = np.count_nonzero(np.diff(events.columns["process"].codes[block]))
    if not has_clock and turns < SEVERAL - 1:
        return False
    return any(_count_distinct(mark, block) >= SEVERAL for mark in marks)


def _count_distinct(column: Values, block: slice) -> int:
    own = replace(column, codes=column.codes[block])
    return len(unique(_as_numbers(own)[own.present]))
