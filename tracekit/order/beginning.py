"""Finds the common prefix of two runs: the global state up to which both went the same way."""

from __future__ import annotations

from collections.abc import Mapping

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Int64
from tracekit.order.cuts import Cut
from tracekit.order.happens_before import HappensBefore
from tracekit.trace.parquet import to_table
from tracekit.trace.schema import NEMESIS
from tracekit.trace.trace import Trace

INCIDENTAL = frozenset({
    "seq", "index", "time_ns", "true_time_ns", "lamport", "vclock", "message", "op", "source", "line",
})  # fmt: skip
"""Columns that only number or timestamp events, and do not say what happened."""


def common_beginning(one: HappensBefore, other: HappensBefore) -> Mapping[str, int]:
    """For each process, the number of events in the largest consistent cut that both runs share. O(n log n).

    Events are equal if their contents are, regardless of when they happened.
    """
    codes = _codes(one.trace, other.trace)
    names = [name for name in one.trace.processes if name in set(other.trace.processes) - {NEMESIS}]
    counts = {name: _alike(one, other, codes, name) for name in names}
    while True:  # An event whose cause is not shared is not shared either.
        before = counts
        for order in (one, other):
            cut = Cut.of(order, counts).largest_below()
            consistent = dict(zip(order.trace.processes, cut.counts.tolist(), strict=True))
            counts = {name: consistent[name] for name in names}
        if counts == before:
            return counts


def _alike(one: HappensBefore, other: HappensBefore, codes: tuple[Int64, Int64], name: str) -> int:
    rows = [order.program.of_process(order.trace.process_code(name)) for order in (one, other)]
    length = min(map(len, rows))
    differ = (codes[0][rows[0][:length]] != codes[1][rows[1][:length]]).any(axis=1)
    return int(np.argmax(differ)) if differ.any() else length


def _codes(one: Trace, other: Trace) -> tuple[Int64, Int64]:
    """Shape (rows, columns): the contents of each event, encoded so that equal values match across both traces."""
    tables = [to_table(trace) for trace in (one, other)]
    names = sorted({name for table in tables for name in table.column_names} - INCIDENTAL)
    columns = []
    for name in names:
        texts = pa.concat_arrays([_texts(table, name) for table in tables])
        columns.append(pc.fill_null(texts.dictionary_encode().indices, -1).to_numpy(zero_copy_only=False))
    codes = np.stack(columns, axis=1).astype(np.int64)
    return codes[: len(one)], codes[len(one) :]


def _texts(table: pa.Table, name: str) -> pa.Array:
    """A column as strings. The members of a list are joined."""
    if name not in table.column_names:
        return pa.nulls(len(table), pa.string())
    column = table[name].combine_chunks()
    if pa.types.is_dictionary(column.type):
        column = column.dictionary_decode()
    if pa.types.is_list(column.type) or pa.types.is_large_list(column.type):
        column = pc.binary_join(column.cast(pa.list_(pa.string())), "\0")
    return column.cast(pa.string())
