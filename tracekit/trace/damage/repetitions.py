"""Equal lines, which appear when a log shipper delivers a line again.

Equal lines are one line shipped twice if they share a recorded `seq` or `index`, or if they are
adjacent in their process and carry a time finer than a millisecond. Other equal lines may be two
events. Both are kept, with a guess that makes UNKNOWN any violation that rests only on the repeat.

Templates read only parts of a line, so equal rows prove nothing there. Their reader makes the
guess; see `tracekit.inputs.read.descriptions.runs.repeated_blocks`.
"""

from collections.abc import Callable
from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, difference, isin, order_by, unique
from tracekit.base.statements import Assumed, Key, has_key, key_of
from tracekit.base.words import count
from tracekit.trace.building.assemble import advances, file_order
from tracekit.trace.building.vectors import own_components
from tracekit.trace.columns import Column
from tracekit.trace.provenance.guesses import (
    VIOLATION,
    Alternative,
    Guess,
    guesses_among,
    in_every_reading,
)
from tracekit.trace.schema import Kind
from tracekit.trace.trace import MAY_BE_TORN, Trace

MILLISECOND = 10**6
Pairs = tuple[Int64, Int64]
"""Rows, each with a later row that may repeat it."""


def without_repetitions(trace: Trace) -> Trace:
    """Returns the trace without the lines that were evidently shipped twice.

    O(n), unless times go back.
    """
    if trace.run.repeats == "drop":
        trace = declare_repeats(trace, "drop")
    return in_every_reading(_without_repetitions, trace)


def _without_repetitions(trace: Trace) -> Trace:
    if len(trace) < 2:
        return trace
    place = _recorded_place(trace)
    if place is not None:
        return _without(trace, equal_rows(trace, _sharing(trace, place))[1])
    if trace.run.repeats == "keep":
        return trace

    time = _times(trace)
    for clock in (time, trace.get("lamport")):
        if (
            clock is not None
            and clock.mask is None
            and advances(trace.process, clock.array, clock.array)
        ):
            return trace  # No two rows of a process are equal.

    order = order_by(trace.process)
    pairs = equal_rows(trace, (order[:-1], order[1:]))
    again = pairs[1]
    certain = np.zeros(len(pairs[1]), np.bool_)
    if time is not None:
        again, adjacent = _with_distant_repeats(trace, order, time, pairs)
        certain = adjacent & _has_fine_clock(trace, time, again)
    in_blocks = difference(_find_repeated_vectors(trace, order), again)
    again = concat(again, in_blocks)
    certain = concat(certain, np.zeros(len(in_blocks), np.bool_))
    if trace.run.repeats == "drop" or certain.all():
        return _without(trace, again)
    kept = _without(trace, again[certain])
    return replace(kept, inferred=(*kept.inferred, _guess(trace, again, again[~certain])))


def declare_repeats(trace: Trace, repeats: str) -> Trace:
    """Settles the guess about equal lines as the user says: ``keep`` or ``drop``."""
    guess = next((one for one in guesses_among(trace.inferred) if key_of(one) == Key.REPEATS), None)
    if guess is None:
        return trace
    if repeats == "drop":  # A log that is read in pieces cannot be read again, so its doubt stays.
        reread = guess.alternatives[0].reread
        return reread() if reread else trace
    return replace(trace, inferred=tuple(phrase for phrase in trace.inferred if phrase != guess))


def _guess(trace: Trace, again: Int64, doubtful: Int64) -> Guess:
    row = int(doubtful[0])
    evidence = f"{trace.source(row) or trace.event(row)} is identical to an earlier line"
    return guess_separate_events(evidence, lambda: _without(trace, again))


def guess_separate_events(evidence: str, reread: Callable[[], Trace] | None = None) -> Guess:
    """The guess that no line was shipped twice.

    Its sentence is the same for all logs, so that joined ones share it.
    """
    once = Alternative(
        "such lines were shipped twice", evidence, "--repeats drop", reread, reverses=(VIOLATION,)
    )
    return Guess(
        Assumed.READER,
        "identical lines are separate events",
        "assumed",
        "--repeats keep",
        [once],
        key=Key.REPEATS,
        obvious=True,
    )


def _recorded_place(trace: Trace) -> Int64 | None:
    """The recorded `index` or `seq` of every row, which tells two events apart.

    None if the log has neither.
    """
    index = trace.get("index")
    if (
        index is not None
        and index.texts is None
        and index.filled.all()
        and not _counts_lines(trace)
    ):
        return index.array
    return trace.seq if trace.numbered and trace.run.repeats != "unknown" else None


def _counts_lines(trace: Trace) -> bool:
    """Whether the reader made up `index` from the order of the lines."""
    return trace.run.repeats == "unknown" or has_key(trace.inferred, Key.LINE_ORDER)


def _sharing(trace: Trace, place: Int64) -> Pairs:
    """The neighbors among the rows of one process that have the same place."""
    if place is trace.seq:
        in_order = np.array_equal(place, file_order(trace.process, len(trace.processes)))
    else:
        in_order = False
    if in_order or (place[1:] > place[:-1]).all():
        return np.empty(0, np.int64), np.empty(0, np.int64)
    order = order_by(trace.process, place)
    same = place[order[:-1]] == place[order[1:]]
    return order[:-1][same], order[1:][same]


def equal_rows(trace: Trace, pairs: Pairs) -> Pairs:
    """The pairs whose rows come from different lines and record the same.

    Each column leaves fewer to compare.
    """
    first, again = pairs
    same = (trace.process[first] == trace.process[again]) & (trace.kind[first] == trace.kind[again])
    same &= trace.kind[first] != Kind.FAULT
    line = trace.get("line")
    if line is not None:
        same &= (line.array[first] != line.array[again]) | ~line.has(first)
    for name in sorted(trace.columns.keys() - _made_up(trace), key=lambda name: "time" not in name):
        first = first[same]
        again = again[same]
        column = trace.columns[name]
        same = ~column.differs(first, again)
        if column.mask is not None:
            same &= column.mask[first] == column.mask[again]
    return first[same], again[same]


def _made_up(trace: Trace) -> set[str]:
    """The columns that a reader numbers itself, so that they differ even between equal lines."""
    names = {"line", "index", MAY_BE_TORN} if _counts_lines(trace) else {"line", MAY_BE_TORN}
    op = trace.get("op")
    line = trace.get("line")
    if op is not None and line is not None and (line.array[1:] == line.array[:-1]).any():
        names.add("op")  # One line gave both the call and its response.
    return names


def _times(trace: Trace) -> Column | None:
    return next(
        (column for name in ("time_ns", "true_time_ns") if (column := trace.get(name)) is not None),
        None,
    )


def _has_fine_clock(trace: Trace, time: Column, rows: Int64) -> Bool:
    """Which of the rows have a time, from a process that records fractions of a millisecond."""
    if not len(rows):
        return np.empty(0, np.bool_)
    fine = trace.process[time.filled & (time.array % MILLISECOND != 0)]
    return time.has(rows) & isin(trace.process[rows], fine)


def _with_distant_repeats(
    trace: Trace, order: Int64, time: Column, pairs: Pairs
) -> tuple[Int64, Bool]:
    """Adds the repeats that do not directly follow their original.

    It also says which pairs are on adjacent lines.

    A batch that is shipped again, or a repeated line with a call and its response, shows as a time
    that goes back.
    """
    known_originals, known_repeats = pairs
    times = time.array[order]
    process = trace.process[order]
    time_goes_back = ((times[1:] < times[:-1]) & (process[1:] == process[:-1])).any()
    if not time_goes_back:
        return known_repeats, np.ones(len(known_originals), np.bool_)

    # Sorting by process, time and contents puts a repeat next to its original.
    timed = np.flatnonzero(time.filled)
    by_time = timed[order_by(trace.process[timed], time.array[timed], _fingerprints(trace)[timed])]
    originals, repeats = equal_rows(trace, (by_time[:-1], by_time[1:]))
    is_new = ~isin(repeats, known_repeats)
    originals = concat(known_originals, originals[is_new])
    repeats = concat(known_repeats, repeats[is_new])

    previous_row = np.empty(len(trace), np.int64)
    previous_row[order] = np.roll(order, 1)
    line_column = trace.get("line")
    line = line_column.array if line_column is not None else np.arange(len(trace))

    # A line may hold several events, so the previous row may be a repeat on the same line.
    previous_line = line[previous_row[repeats]]
    follows_original = previous_line == line[originals]
    continues_repeat = (previous_line == line[repeats]) & isin(previous_row[repeats], repeats)
    return repeats, follows_original | continues_repeat


def _find_repeated_vectors(trace: Trace, order: Int64) -> Int64:
    """Returns the repeats that set vector clocks back, which coarse times do not show.

    One process that loses its clock may repeat itself, so several must do so.
    """
    if "vclock" not in trace or trace.is_kind(Kind.RESTART).any():
        return order[:0]
    own = own_components(trace)
    repeats, is_adjacent = _with_distant_repeats(
        trace, order, Column(own, own > 0), (order[:0],) * 2
    )
    repeats = unique(repeats[~is_adjacent])
    repeaters = np.bincount(trace.process[repeats]) > 1
    return repeats if repeaters.sum() > 1 else order[:0]


def _fingerprints(trace: Trace) -> Int64:
    """A number for each row. Equal rows have the same, so sorting by it makes them neighbors."""
    mixed = trace.kind.astype(np.int64)
    for name in sorted(trace.columns.keys() - _made_up(trace)):
        column = trace.get(name)
        if column is not None and column.array.dtype.kind != "f":
            mixed = mixed * 1_000_003 + np.where(column.filled, column.array, -1)
    return mixed >> 1


def _without(trace: Trace, again: Int64) -> Trace:
    """Drops the rows, and leaves no gap in what a reader numbered itself."""
    if not len(again):
        return trace
    kept = trace.select(difference(np.arange(len(trace)), unique(again)))
    if not trace.numbered or np.array_equal(
        trace.seq, file_order(trace.process, len(trace.processes))
    ):
        kept = replace(kept, seq=file_order(kept.process, len(kept.processes)))
    if _counts_lines(trace) and (index := kept.get("index")) is not None:
        ranks = np.unique(index.array, return_inverse=True)[1]
        kept = replace(
            kept, columns={**kept.columns, "index": Column(ranks.astype(np.int64), index.mask)}
        )
    line = trace.get("line")
    lines = len(again) if line is None else len(np.unique(line.array[again]))
    note = describe_dropped(lines)
    return replace(kept, inferred=(*kept.inferred, note), fragment=trace.fragment)


def describe_dropped(lines: int) -> str:
    """Returns the note that this many repeated lines were left out."""
    return f"{count(lines, 'duplicate line')} counted once"
