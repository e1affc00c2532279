"""Estimates how much memory an analysis takes. The figures are rounded up from the benchmarks."""

import os
from collections.abc import Collection
from pathlib import Path

import numpy as np

from tracekit.base.arrays import Bool, Int64
from tracekit.base.immutable import immutable
from tracekit.base.statements import facts_of
from tracekit.errors import TracekitError
from tracekit.inputs.open.compression import compression_of
from tracekit.inputs.open.holes import measure_hole
from tracekit.results import CheckResult
from tracekit.trace.columns import AnyColumn, Column
from tracekit.trace.parquet import MAGIC, open_parquet
from tracekit.trace.trace import Trace

PER_EVENT = 110
"""The bytes that the checks derive from an event."""
# The bytes for a value, for an entry of a vector clock, and for a step of a transaction.
PER_VALUE = 14
PER_CLOCK_ENTRY = 6
PER_STEP = 100
PER_ABSENT_VALUE = 2
# How many times larger than its file a compressed text may be, and how many times its size reading
# it may take.
COMPRESSION = 15
TEXT_EXTRA = 5
TEXT_FACTOR = 25
"""A chunk of text needs room for this many times its size, until it has been checked."""
TINY = 2000


def analysis_bytes(
    sample: Trace, weights: Int64 | None = None, columns: Collection[str] | None = None
) -> int:
    """The memory for analyzing some columns of a trace.

    weights: how many rows each of its rows stands for.
    """
    weights = np.broadcast_to(np.int64(1), len(sample)) if weights is None else weights
    chosen = (
        column for name, column in sample.columns.items() if columns is None or name in columns
    )
    rows = int(weights.sum())
    return round(PER_EVENT * rows + sum(_column_bytes(column, weights, rows) for column in chosen))


def _weigh(weights: Int64, chosen: Bool) -> float:
    """The sum of the weights of some rows."""
    is_constant = len(weights) > 0 and weights.strides == (0,)
    return float(
        weights[0] * np.count_nonzero(chosen) if is_constant else weights.sum(where=chosen)
    )


def _column_bytes(column: AnyColumn, weights: Int64, rows: int) -> float:
    values = _weigh(weights, column.filled)
    own = PER_ABSENT_VALUE * rows + PER_VALUE * values
    if isinstance(column, Column):
        return own + _string_bytes(column, values)

    members = float(np.dot(np.diff(column.bounds), weights))
    if not isinstance(column.items, Column):
        return own + PER_STEP * members
    return own + (PER_CLOCK_ENTRY if column.items.dtype == np.int32 else PER_VALUE) * members


def _string_bytes(column: Column, values: float) -> float:
    """The memory for a column's strings. They count only if most of them are distinct."""
    texts = column.texts
    if not texts or 2 * len(texts) <= np.count_nonzero(column.filled):
        return 0
    size: float = 3 * values * texts.nbytes / len(texts)
    return size


@immutable
class FileBytes:
    """The memory for a file's trace, and what reading or checking it takes in addition.

    rows: 0 if not known.
    """

    loaded: int
    extra: int
    rows: int = 0


def file_bytes(file: Path, room: int) -> FileBytes:
    """Estimates the memory for a file or folder without reading it.

    It is 0 if reading will report an error.

    room: a Parquet file that is tiny in comparison is not even opened.
    """
    try:
        if file.is_dir():
            each = [
                file_bytes(entry, room // TINY)
                for entry in file.iterdir()
                if not entry.is_symlink()
            ]
            return FileBytes(
                loaded=sum(one.loaded for one in each),
                extra=sum(one.extra for one in each),
                rows=sum(one.rows for one in each),
            )
        with file.open("rb") as stream:
            start = stream.read(10)
            hole = measure_hole(stream)
            length = stream.seek(0, os.SEEK_END) - hole
        if start.startswith(MAGIC) and length * TINY >= room:
            return _table_bytes(file)
    except OSError, TracekitError:
        return FileBytes(0, 0)
    length *= COMPRESSION if start.startswith(MAGIC) or compression_of(start) else 1
    return FileBytes(length, TEXT_EXTRA * length)


def _table_bytes(file: Path) -> FileBytes:
    with open_parquet(file, dictionaries=False) as opened:
        meta = opened.metadata

    per_value = {"vclock": PER_CLOCK_ENTRY, "txn": PER_STEP / 3}
    values = 0.0
    for group in map(meta.row_group, range(meta.num_row_groups)):
        for chunk in map(group.column, range(meta.num_columns)):
            name = chunk.path_in_schema.partition(".list.")[0]
            stats = chunk.statistics
            nulls = stats.null_count if stats is not None and stats.has_null_count else 0
            values += per_value.get(name, PER_VALUE) * (chunk.num_values - nulls)
            if chunk.physical_type == "BYTE_ARRAY":
                values += 3 * chunk.total_uncompressed_size

    total = meta.num_rows * (PER_EVENT + PER_ABSENT_VALUE * meta.num_columns) + round(values)
    return FileBytes(total // 3, total - total // 3, meta.num_rows)


def ran_out_of_memory(result: CheckResult) -> bool:
    """Whether an allocation failed, so that an estimate was too low."""
    return any(facts_of(reason).get("exhausted") for reason in result.reasons)
