"""Finds the common prefix of two runs: the global state up to which both went the same way."""

from collections.abc import Callable, Mapping
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, Rows
from tracekit.base.threads import parallel_map
from tracekit.order.cuts import Cut
from tracekit.order.happens_before import HappensBefore
from tracekit.trace.columns import AnyColumn, Column, ListColumn, numbers_of
from tracekit.trace.schema import NEMESIS

INCIDENTAL = frozenset({
    "seq", "index", "time_ns", "true_time_ns", "lamport", "vclock", "message", "op", "source", "line",
})  # fmt: skip
"""Columns that only number or timestamp events, and do not say what happened."""

# Events are compared this many at a time, to save memory. Those after a difference that is known
# are skipped.
BATCH = 1 << 16
BATCHES_AT_ONCE = 8

Differs = Callable[[Rows, Rows], Bool]
"""Given rows of one run and as many of the other, returns which pairs differ in some column."""


def common_beginning(one: HappensBefore, other: HappensBefore) -> Mapping[str, int]:
    """For each process, the number of events in the largest consistent cut that both runs share.

    O(n log n).

    Events are equal if their contents are, regardless of when they happened.
    """
    shared = set(other.trace.processes) - {NEMESIS}
    names = [name for name in one.trace.processes if name in shared]
    counts = _equal_prefixes(one, other, names)
    while True:  # An event whose cause is not shared is not shared either.
        before = counts
        for order in (one, other):
            cut = Cut.of(order, counts).largest_below()
            consistent = dict(zip(order.trace.processes, cut.counts.tolist(), strict=True))
            counts = {name: consistent[name] for name in names}
        if counts == before:
            return counts


def _equal_prefixes(one: HappensBefore, other: HappensBefore, names: list[str]) -> dict[str, int]:
    """For each of the processes, how many events precede the first that differs between runs."""
    ours = one.trace
    other_trace = other.trace
    codes = [
        {name: code for code, name in enumerate(trace.processes)} for trace in (ours, other_trace)
    ]
    counts = np.zeros(len(ours.processes), np.int64)
    partner = np.full(len(ours), -1)
    for name in names:
        here = one.program.of_process(codes[0][name])
        there = other.program.of_process(codes[1][name])
        length = counts[codes[0][name]] = min(len(here), len(there))
        partner[here[:length]] = there[:length]

    fields = sorted((ours.columns.keys() | other_trace.columns.keys()) - INCIDENTAL)
    comparisons = [
        _comparison(ours.columns.get(name), other_trace.columns.get(name)) for name in fields
    ]
    index = one.program.index

    def first_differences(start: int) -> Int64:
        batch = slice(start, start + BATCH)
        here = start + np.flatnonzero(index[batch] < counts[ours.process[batch]])
        there = partner[here]
        differ = ours.kind[here] != other_trace.kind[there]
        for differs in comparisons:
            differ |= differs(here, there)
        rows: Int64 = here[differ]
        return rows

    starts = range(0, len(ours), BATCH)
    for first in range(0, len(starts), BATCHES_AT_ONCE):
        for rows in parallel_map(first_differences, starts[first : first + BATCHES_AT_ONCE]):
            np.minimum.at(counts, ours.process[rows], index[rows])
    return {name: int(counts[codes[0][name]]) for name in names}


def _comparison(one: AnyColumn | None, other: AnyColumn | None) -> Differs:
    """Compares a column of one run with that of the other.

    A missing column is like one without values.
    """
    if isinstance(one, Column) and isinstance(other, Column):
        values_differ = _value_comparison(one, other)
    elif isinstance(one, ListColumn) and isinstance(other, ListColumn):
        values_differ = _list_comparison(one, other)
    else:
        return lambda here, there: _has(one, here) | _has(other, there)

    def differs(here: Rows, there: Rows) -> Bool:
        present = _has(one, here)
        differ: Bool = present != _has(other, there)
        both = np.flatnonzero(present & ~differ)
        differ[both] = values_differ(here[both], there[both])
        return differ

    return differs


def _has(column: AnyColumn | None, rows: Rows) -> Bool:
    if column is None or column.mask is None:
        return np.full(len(rows), column is not None)
    return column.mask[rows]


def _value_comparison(one: Column, other: Column) -> Differs:
    """Compares rows that have values.

    Values of different types are compared as strings, so 1 equals "1".
    """
    if one.texts is not None and other.texts is not None:
        our_code = numbers_of(pc.index_in(other.texts, one.texts).fill_null(-1))
        return lambda here, there: one.array[here] != our_code[other.array[there]]
    if one.texts is None and other.texts is None and one.array.dtype.kind == other.array.dtype.kind:
        return lambda here, there: _numbers_differ(one.array[here], other.array[there])
    return lambda here, there: numbers_of(pc.not_equal(_strings(one, here), _strings(other, there)))


def _numbers_differ(one: NDArray[Any], other: NDArray[Any]) -> Bool:
    """Which numbers differ. NaN equals itself."""
    differ: Bool = one != other
    return differ & ~(np.isnan(one) & np.isnan(other)) if one.dtype.kind == "f" else differ


def _strings(column: Column, rows: Rows) -> pa.Array:
    values = pa.array(column.array[rows])
    return values.cast(pa.string()) if column.texts is None else column.texts.take(values)


def _list_comparison(one: ListColumn, other: ListColumn) -> Differs:
    """Compares rows that have lists, member by member."""
    ours, other_items = (
        {"": c.items} if isinstance(c.items, Column) else c.items for c in (one, other)
    )
    comparisons = [
        _comparison(ours.get(name), other_items.get(name))
        for name in ours.keys() | other_items.keys()
    ]

    def differs(here: Rows, there: Rows) -> Bool:
        sizes = one.bounds[here + 1] - one.bounds[here]
        differ: Bool = sizes != other.bounds[there + 1] - other.bounds[there]
        sizes[differ] = 0
        owner = np.repeat(np.arange(len(here)), sizes)
        position = np.arange(len(owner)) - (np.cumsum(sizes) - sizes)[owner]
        members = one.bounds[here][owner] + position, other.bounds[there][owner] + position
        for members_differ in comparisons:
            differ[owner[members_differ(*members)]] = True
        return differ

    return differs
