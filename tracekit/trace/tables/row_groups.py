"""Reads the columns of a Parquet file on all processors.

Each thread decodes some row groups of one column.
"""

import threading
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from functools import cached_property
from itertools import pairwise
from typing import Any

import pyarrow as pa
import pyarrow.parquet as pq

from tracekit.base.memory import release_freed
from tracekit.base.packed import MIN_PACKED
from tracekit.base.threads import parallel_map
from tracekit.trace.building.vectors import NamedClocks
from tracekit.trace.columns import AnyColumn, ColumnReader, is_list, pack, supported
from tracekit.trace.schema import REQUIRED
from tracekit.trace.tables.arrow_types import as_strings

BATCH = 1 << 16
"""Rows read at once. Small batches let Arrow reuse its memory, and touching new pages is the
slowest part."""
TEXT_BATCH = 1 << 20
"""The same for many different strings. Arrow copies the row group's whole dictionary into every
batch."""
MIN_PART = 1 << 18
"""Small row groups are read together until they have this many rows."""
WIDE = 12
"""With more columns than this, each is used so seldom that narrowing even the full ones pays."""

Reader = ColumnReader | NamedClocks


class SharedFile(pq.ParquetFile):  # type: ignore[misc]  # pyarrow has no types
    """An open Parquet file from which each thread can get a reader of its own.

    Closing it closes the source.
    """

    def __init__(self, source: pa.NativeFile, **options: Any) -> None:
        self._source = source
        self._options = {"pre_buffer": False, **options}
        super().__init__(source, **self._options)

    @cached_property
    def schema_arrow(self) -> pa.Schema:
        """The schema, which pyarrow would convert again for every column."""
        return super().schema_arrow

    def another(self) -> pq.ParquetFile:
        """Returns another reader of the same open file."""
        return pq.ParquetFile(self._source, metadata=self.metadata, **self._options)

    def close(self, force: bool = True) -> None:
        super().close(force)


def members_by_group(file: pq.ParquetFile, name: str) -> list[int] | None:
    """Returns an upper bound on a list column's members in each row group.

    Returns None for other columns.
    """
    meta = file.metadata
    if not is_list(file.schema_arrow.field(name).type):
        return None
    leaves = [
        i
        for i in range(meta.num_columns)
        if f"{meta.schema.column(i).path}.".startswith(f"{name}.")
    ]
    if len(leaves) != 1:
        return None
    return [
        int(meta.row_group(group).column(leaves[0]).num_values)
        for group in range(meta.num_row_groups)
    ]


def read_columns(
    file: SharedFile,
    new_reader: Callable[[str], Reader],
    members: Mapping[str, list[int] | None],
    progress: Callable[[int, int], None] | None,
) -> dict[str, AnyColumn]:
    """Reads the columns that `members` names.

    Raises Arrow's errors, or OSError, if the file is damaged.

    members: the result of `members_by_group` for each column.
    """
    meta = file.metadata
    names = list(members)
    rows = meta.num_rows
    sizes = [meta.row_group(group).num_rows for group in range(meta.num_row_groups)]
    if sum(sizes) != rows or min(sizes, default=0) < 0:
        raise pa.ArrowInvalid("the row groups do not add up to the file's number of rows")

    readers = {name: new_reader(name) for name in names}
    whole = range(len(sizes))

    # Named clocks number the processes in order of appearance, so they are read in order.
    parts = [
        (name, groups)
        for name in names
        for groups in (_divide(sizes) if isinstance(readers[name], ColumnReader) else [whole])
    ]
    unread = Counter(name for name, _ in parts)
    lock = threading.Lock()
    cells_read = 0
    columns: dict[str, AnyColumn] = {}

    def read_part(part: tuple[str, range]) -> None:
        nonlocal cells_read
        name, groups = part
        first = sum(sizes[: groups.start])
        count = sum(sizes[groups.start : groups.stop])
        bounds = members[name]
        room = (
            None
            if bounds is None
            else range(sum(bounds[: groups.start]), sum(bounds[: groups.stop]))
        )
        _read_groups(
            file.another() if rows > BATCH else file,
            name,
            groups,
            readers[name],
            first,
            count,
            room,
        )
        with lock:
            unread[name] -= 1
            is_last = not unread[name]
            cells_read = cells_read + count
            if progress:
                progress(cells_read // len(names), rows)

        if is_last:  # Packing at once keeps only a few columns in full at any time.
            column = readers.pop(name).finish()
            stays = rows < MIN_PACKED or name in (*REQUIRED, "seq")
            columns[name] = column if stays else pack(column, narrow=len(names) > WIDE)

    if rows > BATCH:
        parallel_map(read_part, parts)
        release_freed()
    else:
        for part in parts:
            read_part(part)
    return {name: columns[name] for name in names}


def _divide(sizes: Sequence[int]) -> list[range]:
    """Divides the row groups into at least one range.

    All but the last have `MIN_PART` rows or more.
    """
    starts = [0]
    rows = 0
    for group, size in enumerate(sizes):
        if rows >= MIN_PART:
            starts.append(group)
            rows = 0
        rows += size
    return [range(*ends) for ends in pairwise([*starts, len(sizes)])]


def _stored_bytes(meta: pq.FileMetaData, name: str, groups: range) -> int:
    """Returns the uncompressed size of a column of scalars in some row groups."""
    leaves = [leaf for leaf in range(meta.num_columns) if meta.schema.column(leaf).path == name]
    return sum(
        meta.row_group(group).column(leaf).total_uncompressed_size
        for group in groups
        for leaf in leaves
    )


def _read_groups(
    file: pq.ParquetFile,
    name: str,
    groups: range,
    reader: Reader,
    first: int,
    count: int,
    room: range | None,
) -> None:
    """Reads row groups of one column into `count` rows from `first` on.

    It reads the members of the column's lists into `room`.
    """
    is_text = isinstance(reader, ColumnReader) and reader.text and count > BATCH
    # Codes into a small dictionary take under two bytes a row.
    if is_text and _stored_bytes(file.metadata, name, groups) > 2 * count:
        size = TEXT_BATCH
    else:
        size = BATCH

    row = first
    member = 0 if room is None else room.start
    for batch in file.iter_batches(
        batch_size=size, row_groups=list(groups), columns=[name], use_threads=False
    ):
        array = batch.column(batch.schema.get_field_index(name))
        end = row + len(array)
        if end > first + count:
            raise pa.ArrowInvalid(f"column {name} has more rows than the file declares")
        if isinstance(reader, ColumnReader):
            _, member = reader.put(
                array if supported(array.type) else as_strings(array), row, member
            )
        else:
            reader.add(array)
        row = end

    if row < first + count:
        raise pa.ArrowInvalid(f"column {name} has fewer rows than the file declares")
    if room is not None and member > room.stop:  # They would have overwritten the next row group's.
        raise pa.ArrowInvalid(f"column {name} has more values than the file declares")
