"""Notices a described table whose newest row comes first, by its cells and in any container."""

from collections.abc import Sequence
from pathlib import Path

import numpy as np

from tracekit.base.arrays import Int64
from tracekit.inputs.open.memory_files import MemoryPath, Origin
from tracekit.inputs.open.newest_first import find_reversed
from tracekit.inputs.open.reversed_text import ReversedText
from tracekit.inputs.open.text import HEAD
from tracekit.inputs.parse.times.columns import parse_times
from tracekit.inputs.read.language.line import Line
from tracekit.inputs.read.records.finding import TableFile, open_table
from tracekit.inputs.read.records.roles import list_times
from tracekit.inputs.read.tables.selectors import parse_selector
from tracekit.order.precedence.real_time import Direction, direction_of_steps


def find_reversed_rows(file: Path, lines: Sequence[Line]) -> ReversedText | None:
    """Does what `find_reversed` does, which takes the first time in a line, whatever it means."""
    selectors = list(filter(None, (parse_selector(line.template) for line in lines)))
    names = [name for selector in selectors for name in selector.names]
    is_joined = isinstance(file, MemoryPath) and file.origin is not None
    start = open_table(file, names, HEAD) if names and not is_joined else None
    if start is None or not any(selector.fits(start.records) for selector in selectors):
        return find_reversed(file)

    for name in list_times(start.records):
        _, times = _read_times(start, name)
        if len(times):
            falls = direction_of_steps(np.diff(times)) is not Direction.FORWARD
            return _turn(file, open_table(file, names) or start, name) if falls else None
    return None


def _turn(file: Path, table: TableFile, name: str) -> ReversedText | None:
    starts, times = _read_times(table, name)
    direction = direction_of_steps(np.diff(times))
    if direction is Direction.FORWARD:
        return None
    rows = table.rows
    texts = rows.texts if table.records.table.has_lines else table.records.table.texts
    files = np.zeros_like(rows.numbers)
    return ReversedText(
        file=file,
        origin=Origin(file.name, [file.name], files, rows.numbers, unit=rows.unit),
        texts=texts,
        sections=files,
        starts=starts,
        times=times,
        is_certain=direction is Direction.BACKWARD,
    )


def _read_times(table: TableFile, name: str) -> tuple[Int64, Int64]:
    """Returns the rows that have a time in a column, and their times."""
    times = parse_times(table.records.cells(name))
    if times is None:
        return np.zeros(0, np.int64), np.zeros(0, np.int64)
    rows = np.flatnonzero(times.ns.present)
    return rows, times.continued()[rows]
