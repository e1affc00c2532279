"""Estimates how much memory an analysis takes. The figures are rounded up from the benchmarks."""

from __future__ import annotations

from collections.abc import Collection

import numpy as np

from tracekit.base.arrays import Int64
from tracekit.trace.columns import AnyColumn, Column
from tracekit.trace.trace import Trace

PER_EVENT = 150
"""The bytes that the checks derive from an event."""
PER_VALUE, PER_CLOCK_ENTRY, PER_STEP = 14, 6, 220
"""The bytes for a value, for an entry of a vector clock, and for a step of a transaction."""
PER_ABSENT_VALUE = 2


def analysis_bytes(sample: Trace, weights: Int64 | None = None, columns: Collection[str] | None = None) -> int:
    """The memory for analysing some columns of a trace. weights: how many rows each of its rows stands for."""
    weights = np.broadcast_to(np.int64(1), len(sample)) if weights is None else weights
    chosen = (column for name, column in sample.columns.items() if columns is None or name in columns)
    return round(PER_EVENT * int(weights.sum()) + sum(_column_bytes(column, weights) for column in chosen))


def _column_bytes(column: AnyColumn, weights: Int64) -> float:
    values = float(weights.sum(where=column.present))
    own = PER_ABSENT_VALUE * float(weights.sum()) + PER_VALUE * values
    if isinstance(column, Column):
        is_varied = column.texts is not None and 2 * len(column.texts) > np.count_nonzero(column.present)
        return own + (3 * values * column.texts.nbytes / max(1, len(column.texts)) if is_varied and column.texts else 0)
    members = float(np.dot(np.diff(column.offsets), weights))
    if not isinstance(column.items, Column):
        return own + PER_STEP * members
    return own + (PER_CLOCK_ENTRY if column.items.dtype == np.int32 else PER_VALUE) * members
