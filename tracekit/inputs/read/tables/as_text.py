"""Writes a table as JSON Lines, for drafts and for readers that need text."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pyarrow as pa

from tracekit.inputs.open.memory_files import MemoryPath, Origin
from tracekit.inputs.parse.lines import joined_lines
from tracekit.trace.tables.arrow_types import plain

SAMPLE = 10_000
MAX_SAMPLE = 250_000
FEW_WORDS = 50
"""A column with more distinct values holds data, and not words such as the names of operations."""


def first_rows(table: pa.Table) -> pa.Table:
    """Returns enough rows for a draft.

    They go on well past the first value of each column, and each new word.
    """
    if len(table) <= SAMPLE:
        return table
    import pyarrow.compute as pc

    last_news = 0
    for cells in table.slice(0, MAX_SAMPLE).columns:
        last_news = max(last_news, pc.index(cells.is_valid(), True).as_py())
        if pa.types.is_nested(cells.type):
            return table.slice(0, MAX_SAMPLE)
        words = plain(cells.combine_chunks())
        if (
            len(words[:SAMPLE].unique()) <= FEW_WORDS
            and len(distinct := words.unique().drop_null()) <= FEW_WORDS
        ):
            for newest in distinct[-1:]:
                last_news = max(last_news, pc.index(pc.equal(words, newest), True).as_py())
    return table.slice(0, last_news + SAMPLE)


def as_json_lines(path: Path, table: pa.Table) -> MemoryPath:
    """Returns a table as a file with one object for each row."""
    from tracekit.inputs.read.tables.arrow_table import json_objects, require_rows

    require_rows(table, str(path))
    lines = np.arange(1, len(table) + 1)
    origin = Origin(path.name, [path.name], np.zeros(len(table), np.int64), lines, unit="row")
    return MemoryPath.of_file(path, joined_lines(json_objects(table, str(path))), origin)
