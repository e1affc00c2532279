"""Writes text and Parquet, a column at a time."""

import json
from collections.abc import Sequence
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.parquet as pq

from tracekit.base.arrays import Bool, Int64

NOTHING = 0
"""Means "no value" in arrays of values. Nobody writes it."""


def text(column: pa.Array | Int64, absent: str = "") -> pa.Array:
    """The column as text."""
    array = column if isinstance(column, pa.Array) else pa.array(column)
    return array.cast(pa.large_string()).fill_null(absent)


def joined(*parts: str | pa.Array) -> pa.Array:
    """Row by row, the parts one after the other."""
    columns = [
        pa.scalar(part, pa.large_string()) if isinstance(part, str) else part
        for part in (*parts, "")
    ]
    return pc.binary_join_element_wise(*columns)


def listed(members: pa.Array, offsets: Int64) -> pa.Array:
    """An EDN vector for each range of members."""
    ranges = pa.LargeListArray.from_arrays(pa.array(offsets), members)
    return joined("[", pc.binary_join(ranges, pa.scalar(" ", pa.large_string())), "]")


def named(codes: Int64 | Bool, names: Sequence[str]) -> pa.Array:
    """The name of each code."""
    return pa.DictionaryArray.from_arrays(pa.array(codes.astype(np.int32)), pa.array(names))


def optional(values: Int64) -> pa.Array:
    """The values, with null for NOTHING."""
    return pa.array(values, mask=values == NOTHING)


def write_lines(path: Path, *parts: str | pa.Array, header: str = "") -> None:
    """Writes a line for each row of the parts."""
    lines = joined(*parts, "\n")
    size = int(np.frombuffer(lines.buffers()[1], np.int64)[len(lines)])
    with path.open("wb") as file:
        file.write(header.encode())
        file.write(memoryview(lines.buffers()[2])[:size])


def write_trace(path: Path, columns: dict[str, pa.Array], model: str) -> None:
    """Writes a complete trace that claims nothing."""
    pq.write_table(pa.table(columns, metadata=trace_metadata(model)), path, compression="zstd")


def trace_metadata(model: str) -> dict[str, str]:
    """The metadata of such a trace."""
    return {
        "tracekit.version": "1",
        "tracekit.complete": "true",
        "tracekit.run": json.dumps({"model": model}),
    }
