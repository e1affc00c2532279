"""Keeps rows in scratch files, on a disk or in object storage.

The files are in Arrow's stream format.
"""

import os
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from itertools import pairwise
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
lazy import psutil

from tracekit.analysis.parts.rows import FEW_STRINGS
from tracekit.base.arrays import Int64
from tracekit.base.immutable import immutable, immutable_value
from tracekit.base.packed import MIN_PACKED
from tracekit.errors import TracekitError
from tracekit.trace.columns import AnyColumn, Column, from_arrow, numbers_of, pack
from tracekit.trace.files.storage import as_path, file_system, is_remote
from tracekit.trace.tables.row_groups import WIDE
from tracekit.trace.trace import Trace

ROW = "tracekit.row"
OWN_COLUMNS = ("process", "seq", "kind", ROW)


@immutable_value
class StoredChunk:
    """Some rows in a scratch file."""

    file: str
    offset: int
    length: int
    rows: int


@immutable
class Scratch:
    """A folder of scratch files that every worker can reach.

    location: a path, or an address such as ``s3://b/tmp``.
    """

    location: str

    def write(self, rows: Trace, bounds: Sequence[int] | Int64 = ()) -> list[StoredChunk]:
        """Writes rows to a new file, with a chunk between each two bounds, or else as one chunk.

        Raises TracekitError TK109 if the file cannot be written.
        """
        files, folder = file_system(self.location)
        # A repeated task gets a new name.
        table = to_table(rows)
        name = f"{os.urandom(12).hex()}.arrows"
        chunks = []
        try:
            with files.open_output_stream(f"{folder}/{name}", buffer_size=1 << 20) as file:
                for start, end in pairwise(map(int, bounds if len(bounds) else (0, len(rows)))):
                    offset = file.tell()
                    if end > start or not len(bounds):
                        with pa.ipc.new_stream(file, table.schema) as stream:
                            stream.write_table(table.slice(start, end - start))
                    chunks.append(StoredChunk(name, offset, file.tell() - offset, end - start))
        except OSError as error:
            raise _unusable(self.location, "written", error) from None
        return chunks

    def read(self, chunks: Sequence[StoredChunk], like: Trace) -> Trace:
        """Reads one or more chunks that have the same columns.

        `like` is a trace with their processes and metadata.

        Raises TracekitError TK109 if a file is gone or damaged.
        """
        files, folder = file_system(self.location)
        tables = []
        try:
            for chunk in chunks:
                with files.open_input_file(f"{folder}/{chunk.file}") as file:
                    stream = pa.ipc.open_stream(file.get_stream(chunk.offset, chunk.length))
                    tables.append(stream.read_all())
                if len(tables[-1]) != chunk.rows:
                    raise OSError(f"{chunk.file} is cut off")
        except (OSError, pa.ArrowInvalid) as error:
            raise _unusable(self.location, "read", error) from None
        return from_tables(tables, like)

    def remove(self, chunks: Sequence[StoredChunk]) -> None:
        """Frees the space of the files that hold these chunks."""
        files, folder = file_system(self.location)
        for name in {chunk.file for chunk in chunks}:
            with suppress(OSError):  # The folder is removed in the end.
                files.delete_file(f"{folder}/{name}")


@contextmanager
def scratch_folder(location: str | None) -> Iterator[Scratch]:
    """Makes a folder inside a location, and removes it afterward.

    Raises TracekitError TK109 if it cannot be made.
    """
    location = location or _default_location()
    scratch = Scratch(str(as_path(location).absolute() / f"tracekit-{os.urandom(6).hex()}"))
    files, folder = file_system(scratch.location)
    try:
        if is_remote(location):
            files.create_dir(folder)
        else:
            Path(folder).mkdir(mode=0o700, parents=True)
    except OSError as error:
        raise _unusable(location, "written", error) from None
    try:
        yield scratch
    finally:
        with suppress(OSError):
            files.delete_dir(folder)


def _default_location() -> str:
    """The folder for temporary files, unless its files would be kept in memory."""
    usual = tempfile.gettempdir()
    on_disk = "/var/tmp"
    with suppress(OSError):
        mounts = {mount.mountpoint: mount.fstype for mount in psutil.disk_partitions(all=True)}
        is_in_memory = mounts.get(usual) == "tmpfs"
        if is_in_memory and "TMPDIR" not in os.environ and os.access(on_disk, os.W_OK):
            return on_disk
    return usual


def _unusable(location: str, verb: str, error: Exception) -> TracekitError:
    if isinstance(error, MemoryError):
        raise error
    number = getattr(error, "errno", None)
    return TracekitError(
        "TK109",
        f"scratch files cannot be {verb}",
        at=location,
        found=os.strerror(number) if number else str(error),
        help=(
            "use --scratch DIR to choose a folder that has more space and that every worker can "
            "reach"
        ),
    )


def to_table(rows: Trace) -> pa.Table:
    """Returns the rows, which must know their numbers in the run, without any metadata."""
    arrays = dict(
        zip(OWN_COLUMNS, map(pa.array, (rows.process, rows.seq, rows.kind, rows.kept)), strict=True)
    )
    return pa.table(arrays | {name: _to_array(column) for name, column in rows.columns.items()})


def _to_array(column: AnyColumn) -> pa.Array:
    """Every chunk repeats its dictionaries, so large ones are spelled out."""
    is_large = (
        isinstance(column, Column) and column.texts is not None and len(column.texts) > FEW_STRINGS
    )
    return column.to_arrow().dictionary_decode() if is_large else column.to_arrow()


def from_tables(tables: list[pa.Table], like: Trace) -> Trace:
    """The inverse of `to_table`, for the rows of several tables in the order of the run.

    It empties the list.
    """
    arrays = {
        name: [array for table in tables for array in table[name].chunks]
        for name in tables[0].column_names
    }
    kinds = dict(zip(arrays, tables[0].schema.types, strict=True))
    tables.clear()  # Each column's memory is freed as soon as it is converted.

    def numbers(name: str, kind: type[Any]) -> Any:
        return np.concatenate([np.empty(0, kind), *map(numbers_of, arrays.pop(name))])

    process, seq, kind, row = map(
        numbers, OWN_COLUMNS, (np.int32, np.int64, np.int8, np.int64), strict=True
    )
    order = None if (row[1:] > row[:-1]).all() else np.argsort(row, kind="stable")
    columns = {}
    for name in list(arrays):
        column = _from_arrays(arrays.pop(name), kinds[name], narrow=name == "vclock")
        column = column if order is None else column.take(order)
        columns[name] = (
            pack(column, narrow=False) if len(row) >= MIN_PACKED and len(kinds) > WIDE else column
        )

    if order is not None:
        process = process[order]
        seq = seq[order]
        kind = kind[order]
        row = row[order]
    return replace(like, process=process, seq=seq, kind=kind, kept=row, columns=columns)


def _from_arrays(arrays: list[pa.Array], kind: pa.DataType, narrow: bool) -> AnyColumn:
    if any(array.type == pa.string() for array in arrays):
        return from_arrow(pa.concat_arrays([array.cast(pa.large_string()) for array in arrays]))
    return from_arrow(pa.chunked_array(arrays, kind), narrow)
