"""Puts the rows of a large run in an order in which windows can follow each other.

The order only decides how much can be judged. If it is poor, rows refer to other windows and checks
become unknown.
"""

from collections.abc import Collection, Iterator

import numpy as np

from tracekit.analysis.parts.large_run import LargeRun
from tracekit.analysis.parts.rows import compacted, stack, where, with_columns
from tracekit.analysis.parts.sample import CLOCKS
from tracekit.analysis.parts.scratch import Scratch
from tracekit.analysis.parts.shuffling import Shuffle, write_buckets
from tracekit.analysis.parts.splitter import Labels
from tracekit.base.arrays import (
    Bool,
    Int64,
    concat,
    inverse_permutation,
    isin,
    min_by_group,
    order_by,
    running_max_by_group,
)
from tracekit.order.program import ProgramOrder
from tracekit.trace.columns import Column
from tracekit.trace.join import concatenate
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace, without_columns

MOMENT = "tracekit.moment"
EARLIEST = np.iinfo(np.int64).min


def best_clock(sample: Trace) -> str | None:
    """The column that orders the events of different processes best, if any does."""
    shares = {
        name: column.filled.mean()
        for name in (*CLOCKS, "vclock")
        if (column := sample.columns.get(name))
    }
    return next(
        (name for name, share in shares.items() if share > 0.5),
        max(shares, key=shares.__getitem__, default=None),
    )


def readings(trace: Trace, clock: str) -> Int64:
    """What a clock shows at each row, or `EARLIEST`.

    A vector clock counts as the sum of its entries.
    """
    column = trace.columns.get(clock)
    if column is None or not column.filled.any():
        return np.full(len(trace), EARLIEST)
    if isinstance(column, Column):
        return np.where(column.filled, column.array, EARLIEST)
    assert isinstance(column.items, Column), "the schema's type was checked on read"
    return np.where(
        column.filled,
        np.diff(concat(0, np.cumsum(column.items.array))[column.bounds]),
        EARLIEST,
    )


def moments(trace: Trace, times: Int64, highest: Int64) -> Int64:
    """The highest time of each row's process so far.

    Sorting by it keeps program order, even if the clock is wrong.

    highest: shape (processes,): the same before the first row. It is updated.
    """
    rows = ProgramOrder.of(trace).rows
    process = trace.process[rows].astype(np.int64)
    own = np.maximum(times[rows], highest[process])
    if ((own[1:] < own[:-1]) & (process[1:] == process[:-1])).any():
        own = running_max_by_group(process, own)
    moment = np.empty(len(trace), np.int64)
    moment[rows] = highest[process] = own  # Of several assignments to a cell, the last one stays.
    return moment


def in_time(
    run: LargeRun, columns: Collection[str], rows: int, horizon: int, scratch: Scratch
) -> Iterator[Trace]:
    """Yields the run chunk by chunk.

    Unless it is nearly in the order of time, it is first sorted through scratch.
    """
    sample = run.outline.sample
    clock = best_clock(run.outline.sample)
    if clock is None or (run.in_program_order and _is_nearly_sorted(run, clock, horizon)):
        yield from (
            chunk for source in run.sources for chunk in source.chunks(run.outline, columns)
        )
        return

    times = readings(sample, clock)
    order = order_by(times)
    bounds = times[order][
        np.searchsorted(np.cumsum(run.weights[order]), np.arange(rows, run.events, rows))
    ]
    shuffle = Shuffle()
    highest = np.full(len(sample.processes), EARLIEST)
    for chunk in (
        chunk for source in run.sources for chunk in source.chunks(run.outline, [*columns, clock])
    ):
        moment = readings(chunk, clock)
        moment = moments(chunk, moment, highest) if run.in_program_order else moment
        chunk = with_columns(chunk, **{MOMENT: Column(moment)})
        shuffle.add(
            write_buckets(chunk, Labels(np.searchsorted(bounds, moment)), len(bounds) + 1, scratch)
        )

    for bucket in sorted(shuffle.buckets):
        chunk = scratch.read(shuffle.buckets[bucket], sample)
        moment = moments(chunk, readings(chunk, MOMENT), np.full(len(sample.processes), EARLIEST))
        order = order_by(moment) if run.in_program_order else order_by(moment, chunk.seq)
        yield without_columns(chunk, {MOMENT, clock}.difference(columns)).select(order)
    scratch.remove(shuffle.chunks)


def _is_nearly_sorted(run: LargeRun, clock: str, horizon: int) -> bool:
    """Whether few of the sample's evenly spread rows would move far.

    One recorder's order beats a logical clock.
    """
    if clock in ("lamport", "vclock"):
        return not run.outline.concatenated
    times = readings(run.outline.sample, clock)
    spread = np.flatnonzero((run.weights > 0) & (times > EARLIEST))
    moved = np.abs(inverse_permutation(order_by(times[spread])) - np.arange(len(spread)))
    return bool(
        (moved * (run.events / max(1, len(spread))) > horizon / 4).sum() <= len(spread) / 100
    )


def consistent_chunks(chunks: Iterator[Trace], horizon: int) -> Iterator[tuple[Trace, bool]]:
    """Yields the chunks, and whether each is the last.

    A receive waits for its send if that is about to come.
    """
    held: list[Trace] = []
    chunks = (chunk for chunk in chunks if len(chunk))
    following = next(chunks, None)
    while following is not None:
        chunk = stack([*held, following])
        following = next(chunks, None)
        if following is None:
            waits = np.zeros(len(chunk), np.bool_)
        else:
            waits = must_wait(chunk, following, horizon)
        held = [compacted(where(chunk, waits))] if waits.any() else []
        yield where(chunk, ~waits), following is None


def must_wait(rows: Trace, following: Trace, horizon: int) -> Bool:
    """The rows that happen after a send among the next `horizon` rows.

    Without them, the rest is a consistent cut.
    """
    waits = np.zeros(len(rows), np.bool_)
    ids = rows.get("message")
    later_ids = following.get("message")
    if ids is None or later_ids is None:
        return waits

    soon = np.flatnonzero(following.is_kind(Kind.SEND)[:horizon] & later_ids.filled[:horizon])
    start = max(0, len(rows) - 4 * horizon)
    tail = np.arange(start, len(rows))
    both = concatenate([ids.take(tail), later_ids.take(soon)], [len(tail), len(soon)])
    assert isinstance(both, Column), "ids are no lists"
    message = both.array[: len(tail)]
    unsent = both.array[len(tail) :]
    kind = rows.kind[tail]
    process = rows.process[tail]
    has_id = ids.has(tail)
    while (early := ~waits[start:] & has_id & (kind == Kind.RECEIVE) & isin(message, unsent)).any():
        first = min_by_group(process[early], tail[early], len(rows.processes), len(rows))
        waits[start:] |= tail >= first[process]
        unsent = message[waits[start:] & has_id & (kind == Kind.SEND)]
    return waits
