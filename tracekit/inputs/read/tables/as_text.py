"""Writes a table as JSON Lines, for drafts and for readers that need text."""

from functools import partial
from pathlib import Path

import numpy as np
import pyarrow as pa
lazy import pyarrow.compute as pc

from tracekit.inputs.open.memory_files import MemoryPath, Origin
from tracekit.inputs.parse.lines import joined_lines
from tracekit.trace.columns import is_list, is_text, numbers_of
from tracekit.trace.tables.arrow_types import plain
lazy from tracekit.inputs.read.tables.arrow_table import json_objects, require_rows

SAMPLE = 10_000
MIN_SAMPLE = 100
MAX_SAMPLE = 250_000
NESTED_BYTES = 1 << 20
"""A draft parses each member of a list or a map, so it gets fewer rows if these are long."""
MAX_NESTED_BYTES = 1 << 25
FEW_WORDS = 50
"""A column with more distinct values holds data, and not words such as the names of operations."""


def first_rows(table: pa.Table) -> pa.Table:
    """Returns enough rows for a draft.

    They go on well past the first value of each column, and each new word.
    """
    nested = table.select([k for k, field in enumerate(table.schema) if field.type.num_fields])
    if len(table) <= SAMPLE and nested.nbytes <= NESTED_BYTES:
        return table
    has_long_rows = _count_rows(nested, SAMPLE, NESTED_BYTES) < min(SAMPLE, len(table))
    most = _count_rows(nested, MAX_SAMPLE, MAX_NESTED_BYTES)
    columns = (plain(cells.combine_chunks()) for cells in table.slice(0, most).columns)
    last_news = max(_find_news(cells, by_numbers=not has_long_rows) for cells in columns)
    return table.slice(0, last_news + _count_rows(nested.slice(last_news), SAMPLE, NESTED_BYTES))


def _count_rows(table: pa.Table, most: int, size: int) -> int:
    """Returns about how many of the first rows fit into some bytes."""
    while most > MIN_SAMPLE and table.slice(0, most).nbytes > size:
        most = most * 3 // 4
    return most


def _find_news(cells: pa.Array, *, by_numbers: bool) -> int:
    """Returns the row of a column's first value, or of its newest word, even inside other values.

    by_numbers: whether a few different numbers count as words.
    """
    find_inside = partial(_find_news, by_numbers=by_numbers)
    kind = cells.type
    first = max(0, pc.index(cells.is_valid(), True).as_py())
    if pa.types.is_struct(kind):
        return max([first, *map(find_inside, cells.flatten())])
    if pa.types.is_map(kind):
        return find_inside(cells.cast(pa.list_(kind.field(0))))
    if is_list(kind):
        ends = np.cumsum(numbers_of(pc.list_value_length(cells).fill_null(0)))
        row = np.searchsorted(ends, find_inside(cells.flatten()), side="right")
        return int(row) if row < len(cells) else first

    may_be_words = is_text(kind) or (
        by_numbers and not pa.types.is_nested(kind) and kind != pa.float16()
    )
    if may_be_words and len(cells[:SAMPLE].unique()) <= FEW_WORDS:
        words = cells.unique().drop_null()
        if 0 < len(words) <= FEW_WORDS:
            return max(first, pc.index(pc.equal(cells, words[-1]), True).as_py())
    return first


def as_json_lines(path: Path, table: pa.Table, *, for_draft: bool = False) -> MemoryPath:
    """Returns a table as a file with one object for each row, or for each of its `first_rows`."""
    require_rows(table, str(path))
    rows = first_rows(table) if for_draft else table
    lines = np.arange(1, len(rows) + 1)
    files = np.zeros_like(lines)
    is_start = len(rows) < len(table)
    origin = Origin(path.name, [path.name], files, lines, unit="row", is_start=is_start)
    return MemoryPath.of_file(path, joined_lines(json_objects(rows, str(path))), origin)
