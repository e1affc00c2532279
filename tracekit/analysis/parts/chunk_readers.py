"""Readers for ranges of a log, which a task can use alone, chunk by chunk, and repeatedly."""

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Protocol

import numpy as np
import pyarrow as pa

from tracekit.analysis.parts.scratch import Scratch, StoredChunk
from tracekit.base.arrays import Int64, concat
from tracekit.base.immutable import immutable
from tracekit.errors import ErrorKind, TracekitError
from tracekit.inputs.find.rotation import JoinedPath
from tracekit.inputs.find.table_parts import partition_columns, parts_of
from tracekit.trace.building.vectors import field_name
from tracekit.trace.columns import numbers_of
from tracekit.trace.damage.repetitions import without_repetitions
from tracekit.trace.parquet import damaged, from_rows, open_parquet
from tracekit.trace.schema import REQUIRED
from tracekit.trace.tables.arrow_types import schema_spelling
from tracekit.trace.trace import ROW_NUMBER, SetAsides, Trace, has_times, without_columns
from tracekit.vocabulary import find_field


class ChunkReader(Protocol):
    """Reads a range of a log."""

    def chunks(self, columns: Collection[str] | None = None) -> Iterator[Trace]:
        """Yields the same chunks every time, with at least these columns.

        `kept` has their rows in the log.
        """


@immutable
class RowGroups:
    """Some row groups of a Parquet file.

    Attributes
    ----------
    first_row: the number of their first row in the log.
    chunk_rows: the size of a chunk.
    partition: the columns that the names of the file's folders give.
    total_rows: the size of the whole log.
    """

    path: Path
    groups: range
    first_row: int
    chunk_rows: int
    partition: Mapping[str, pa.Scalar]
    total_rows: int = 0

    def chunks(self, columns: Collection[str] | None = None) -> Iterator[Trace]:
        """See `ChunkReader`.

        Repeated rows are dropped only if all columns are read. Raises like `read_parquet`.
        """
        with open_parquet(self.path) as file:
            written = file.schema_arrow.names
            row = self.first_row
            spelled = zip(written, schema_spelling(written), strict=True)
            names = [
                old
                for old, new in spelled
                if columns is None or field_name(new) in (*columns, *REQUIRED, "seq")
            ]
            names = [name for name in names if name != ROW_NUMBER]  # A chunk keeps its order.
            batches = file.iter_batches(
                self.chunk_rows, list(self.groups), names, use_threads=False
            )
            while (table := self._next(batches, file.schema_arrow.metadata)) is not None:
                chunk = from_rows(table, str(self.path), find_field, self.total_rows)
                size = len(table)
                del table  # The trace has a copy.
                chunk = _from_row(chunk, row)
                yield chunk if columns is not None else without_repetitions(chunk)
                row += size

    def _next(
        self, batches: Iterator[pa.RecordBatch], metadata: Mapping[bytes, bytes] | None
    ) -> pa.Table | None:
        try:
            batch = next(batches, None)
        except (pa.ArrowException, OSError, UnicodeDecodeError) as error:
            raise damaged(str(self.path), error) from None
        if batch is None:
            return None
        table = pa.Table.from_batches([batch]).replace_schema_metadata(metadata)
        for name, value in self.partition.items():
            if name not in table.column_names:
                table = table.append_column(name, pa.repeat(value, len(table)))
        return table


def _from_row(chunk: Trace, first: int) -> Trace:
    """Numbers a chunk's rows as in its log."""

    def place(written: str) -> str:
        return re.sub(r"^row (\d+)$", lambda match: f"row {first + int(match[1])}", written)

    skipped = tuple(replace(entry, place=place(entry.place)) for entry in chunk.set_aside.first)
    *earlier, own = chunk.accounts
    own = replace(
        own, shapes=tuple(replace(shape, place=place(shape.place)) for shape in own.shapes)
    )
    kept = first + (np.arange(len(chunk)) if chunk.kept is None else chunk.kept)
    return replace(
        chunk,
        kept=kept,
        set_aside=SetAsides(chunk.set_aside.counts, skipped),
        accounts=(*earlier, own),
    )


def files_of(log: Path) -> Sequence[Path]:
    """The files of a rotated log, the parts of a table, or else the file itself.

    Another folder has none.
    """
    if isinstance(log, JoinedPath):
        return log.files
    return parts_of(log) if log.is_dir() else [log]


def parquet_readers(path: Path, chunk_rows: int) -> list[RowGroups]:
    """Divides a Parquet file, or a folder of one table's parts, among readers of about a chunk."""
    files = files_of(path)
    _require_written_order(files)
    partitions = (
        partition_columns(files, path) if not isinstance(path, JoinedPath) and path.is_dir() else {}
    )
    readers = []
    row = 0
    for number, file in enumerate(files):
        with open_parquet(file) as opened:
            sizes = [
                opened.metadata.row_group(group).num_rows for group in range(opened.num_row_groups)
            ]
        partition = {name: values[number] for name, values in partitions.items()}
        for groups in _together(sizes, chunk_rows):
            rows = sum(sizes[groups.start : groups.stop])
            # A last chunk of a few rows would waste a window.
            even = -(-rows // -(-rows // chunk_rows))
            readers.append(RowGroups(file, groups, row, even, partition))
            row += rows
    return [replace(reader, total_rows=row) for reader in readers]


def _require_written_order(files: Sequence[Path]) -> None:
    """Raises TracekitError TK114 if only sorting the whole table would tell what came first."""
    last = np.empty(0, np.int64)
    for file in files:
        for position, numbers in enumerate(_row_numbers(file)):
            is_new_trace = position == 0 and numbers[0] == 0
            steps = np.diff(numbers if is_new_trace else concat(last, numbers))
            if (steps < 0).any():
                raise TracekitError(
                    "TK114",
                    "the table cannot be read in pieces, because its rows were reordered",
                    at=str(file),
                    kind=ErrorKind.NOT_IN_PIECES,
                    help=f"sort it by the column {ROW_NUMBER}",
                )
            last = numbers[-1:]


def _row_numbers(path: Path) -> Iterator[Int64]:
    """Yields the column `ROW_NUMBER` in batches, if the table has no times."""
    with open_parquet(path) as file:
        types = {field.name: field.type for field in file.schema_arrow}
        if types.get(ROW_NUMBER) != pa.int64() or has_times(types):
            return
        try:
            for batch in file.iter_batches(columns=[ROW_NUMBER]):
                yield numbers_of(batch.column(0))
        except (pa.ArrowException, OSError) as error:
            raise damaged(str(path), error) from None


def _together(sizes: Sequence[int], rows: int) -> Iterator[range]:
    """Yields ranges of row groups with some rows, at most `rows` unless one group has more."""
    start = 0
    total = 0
    for group, size in enumerate(sizes):
        if total and total + size > rows:
            yield range(start, group)
            start = group
            total = 0
        total += size
    if total:
        yield range(start, len(sizes))


@immutable
class InScratch:
    """A chunk that was written to scratch, because it takes long to read or can be read only once.

    like: a trace without rows that has its processes.
    """

    scratch: Scratch
    stored: StoredChunk
    like: Trace

    @classmethod
    def of(cls, chunk: Trace, scratch: Scratch) -> InScratch:
        """Stores a chunk."""
        none = np.empty(0, np.int64)
        like = Trace(
            chunk.processes, chunk.components, none.astype(np.int32), none, none.astype(np.int8)
        )
        return cls(scratch, scratch.write(chunk)[0], like)

    def chunks(self, columns: Collection[str] | None = None) -> Iterator[Trace]:
        """See `ChunkReader`."""
        chunk = self.scratch.read([self.stored], self.like)
        yield chunk if columns is None else without_columns(chunk, chunk.columns.keys() - columns)


@immutable
class InMemory:
    """Rows of a trace that could be read whole, although its analysis does not fit."""

    trace: Trace
    rows: range

    def chunks(self, columns: Collection[str] | None = None) -> Iterator[Trace]:
        """See `ChunkReader`."""
        trace = self.trace
        if columns is not None:
            trace = without_columns(trace, trace.columns.keys() - columns)
        yield trace.select(np.arange(self.rows.start, self.rows.stop))
