"""Finds the Parquet files that are the parts of one table, and presents them as one file."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from urllib.parse import unquote

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import unique
from tracekit.base.statements import Assumed
from tracekit.errors import TracekitError
from tracekit.inputs.open.memory_files import MemoryPath, Origin
from tracekit.inputs.open.text import head_of
from tracekit.inputs.recognize.detection import is_declared
from tracekit.trace.join import without_line_order
from tracekit.trace.parquet import MAGIC, read_table
from tracekit.trace.provenance.accounts import Account, Shape
from tracekit.trace.provenance.guesses import ANY_FIELD, Alternative, Guess, in_every_reading
from tracekit.trace.schema import FIELD
from tracekit.trace.tables.arrow_types import plain
from tracekit.trace.trace import Trace

NEVER_RECORDINGS = {
    ".html",
    ".md",
    ".png",
    ".py",
    ".pyc",
    ".sarif",
    ".sh",
    ".svg",
    ".toml",
    ".xml",
    ".yaml",
    ".yml",
}
PART = re.compile(
    r"(?:part-\d+.*|part\.\d+|data_\d+|[\da-f]{32}-\d+)\.parquet"  # Spark, Dask, DuckDB, Arrow
    r"|(?:(?:\d+_)?[\da-f]{32}_\d{6}(?:_\d{6})?|\d+_\d{6}_\d{6})(?:-\d+)?\.parquet"  # Ray
    r"|0\d{5}_\d+(?:_copy_\d+)?(?:\.parquet)?"  # Hive
)
"""Matches the names that programs give to the parts of a table."""
PARTITION = re.compile(r"([^=]+)=(.*)")
NO_VALUE = ("__HIVE_DEFAULT_PARTITION__", "NULL")
SHARED_ORDER = ("index", "time_ns", "time", "timestamp", "ts")
OWN_ORDER = ("seq", "sequence", "seq_no", "lamport")
"""Columns that order the rows of all processes, and those of each process."""


def parts_of(folder: Path) -> list[Path]:
    """Returns the files of a folder if they are the parts of one table, and otherwise nothing."""
    parts = []
    for part in _parts(folder, partitioned=False):
        if part is None:
            return []
        parts.append(part)
    keys = {key for part in parts for key in _partitions(part, folder)}
    # runs/seed=1/run.parquet is a run of its own
    are_runs = (
        len(parts) > 1
        and keys.isdisjoint(FIELD)
        and not PART.fullmatch(parts[0].name)
        and is_declared(parts[0])
    )
    return [] if are_runs else parts


def _parts(folder: Path, partitioned: bool) -> Iterator[Path | None]:
    """Yields the files in the order of their numbers, and None for anything that is not a part."""
    for entry in sorted(folder.iterdir(), key=lambda entry: natural_order(entry.name)):
        if entry.is_dir() and PARTITION.fullmatch(entry.name) and not entry.is_symlink():
            yield from _parts(entry, partitioned=True)
        elif not _is_beside_table(entry):
            yield entry if _is_part(entry, partitioned) else None


def _is_beside_table(entry: Path) -> bool:
    return (
        entry.name.upper().startswith((".", "_", "README", "LICENSE"))
        or entry.suffix in NEVER_RECORDINGS
    )


def _is_part(entry: Path, partitioned: bool) -> bool:
    if entry.suffix == ".parquet":
        return bool(partitioned or PART.fullmatch(entry.name)) and entry.is_file()
    # Hive's files have no extension, whatever their format.
    return bool(PART.fullmatch(entry.name)) and entry.is_file() and head_of(entry).startswith(MAGIC)


def with_missing_parts(trace: Trace, path: Path) -> Trace:
    """Accounts for what a Spark job has not written yet, given its folder or one of its parts."""
    folder = path.parent if path.name.startswith("part-") else path
    if (
        not folder.is_dir()
        or not (folder / "_temporary").is_dir()
        or (folder / "_SUCCESS").exists()
    ):
        return trace
    what = "parts may be missing: the job that writes this table has not written _SUCCESS"
    account = Account(
        source=folder.name,
        reader="an unfinished table",
        unit="folder",
        total=1,
        used=0,
        ignored=0,
        shapes=(Shape(what, "_temporary", 1, (ANY_FIELD,)),),
    )
    return in_every_reading(lambda one: replace(one, accounts=(*one.accounts, account)), trace)


def natural_order(name: str) -> list[str | int]:
    """Returns a key that sorts ``part-2`` before ``part-10``."""
    return [int(piece) if k % 2 else piece for k, piece in enumerate(re.split(r"([0-9]+)", name))]


def _partitions(part: Path, folder: Path) -> dict[str, str | None]:
    names = filter(None, map(PARTITION.fullmatch, part.parent.parts[len(folder.parts) :]))
    return {unquote(name[1]): None if name[2] in NO_VALUE else unquote(name[2]) for name in names}


def as_file(path: Path) -> Path:
    """Returns a folder of parts as one file, and anything else as it is."""
    return as_one_file(path, path, parts) if path.is_dir() and (parts := parts_of(path)) else path


def as_one_file(path: Path, folder: Path, parts: Sequence[Path]) -> MemoryPath:
    """Puts the parts in a folder together.

    Rows that partitioning has separated are sorted, if a column tells how.
    """
    import pyarrow.parquet as pq

    tables = [read_table(part) for part in parts]
    files = np.repeat(np.arange(len(parts)), [len(table) for table in tables])
    rows = np.concatenate([np.arange(1, len(table) + 1) for table in tables])
    try:
        table = pa.concat_tables(tables, promote_options="permissive")
    except pa.ArrowException as error:
        raise TracekitError(
            "TK104", "the parts of the table are incompatible", at=str(path), found=str(error)
        ) from None

    for key, values in partition_columns(parts, folder).items():
        if key not in table.column_names:
            table = table.append_column(key, values.take(files))
    order = np.arange(len(table))
    note = ""
    if len({part.parent for part in parts}) > 1 and (column := _ordering(table.schema)):
        by_column = pa.table({"by": plain(table[column].combine_chunks()), "row": order}).sort_by(
            "by"
        )
        order = np.asarray(by_column["row"])
        note = f"the rows of all partitions are sorted by `{column}`"

    buffer = pa.BufferOutputStream()
    pq.write_table(table.take(order), buffer, compression="none")
    names = [Path(*part.parts[len(folder.parts) :]).as_posix() for part in parts]
    origin = Origin(path.name, names, files[order], rows[order], note, unit="row")
    return MemoryPath.of_file(path, buffer.getvalue().to_pybytes(), origin)


def partition_columns(parts: Sequence[Path], folder: Path) -> dict[str, pa.Array]:
    """Returns the columns that folders such as ``date=2026-01-31`` stand for.

    Each column has a value for each part.
    """
    partitions = [_partitions(part, folder) for part in parts]
    keys = dict.fromkeys(key for some in partitions for key in some)
    return {key: _typed([some.get(key) for some in partitions]) for key in keys}


def _typed(values: list[str | None]) -> pa.Array:
    texts = pa.array(values, pa.string())
    is_number = all(
        value is None or re.fullmatch(r"-?(0|[1-9][0-9]{0,17})", value) for value in values
    )
    return texts.cast(pa.int64()) if is_number else texts


def _ordering(schema: pa.Schema) -> str | None:
    """Returns the column by which to sort.

    A process's own order matters more than its clock, which may go back.
    """
    sortable = {
        field.name.lower(): field.name for field in schema if not pa.types.is_nested(field.type)
    }
    instants = [field.name.lower() for field in schema if pa.types.is_timestamp(field.type)]
    return next(
        (
            sortable[name]
            for name in ("index", *OWN_ORDER, *SHARED_ORDER, *instants)
            if name in sortable
        ),
        None,
    )


def without_false_order(trace: Trace, file: Path) -> Trace:
    """Takes back what a reader concluded from an order of rows that only partitioning has made."""
    origin = file.origin if isinstance(file, MemoryPath) else None
    if origin is None or origin.unit != "row":
        return trace
    folders = pa.array([name.rpartition("/")[0] for name in origin.names]).dictionary_encode()
    if len(folders.dictionary) < 2:
        return trace

    line = trace.get("line")
    rows = np.arange(len(trace)) if trace.kept is None else trace.kept
    rows = line.array - 1 if line is not None and trace.accounts[-1].reader != "parquet" else rows
    folder = np.asarray(folders.indices)[origin.files[rows]]
    process_and_folder = trace.process.astype(np.int64) * len(origin.names) + folder
    is_split = len(unique(process_and_folder)) > len(unique(trace.process))
    if is_split and not origin.note:
        other = Alternative(
            "they happened in a different order",
            "the rows of one process are in several partitions",
            "add a `seq` or `time_ns` column to the table",
        )
        guess = Guess(
            Assumed.READER,
            "the rows are in the order of the folders",
            "assumed",
            other.declare,
            [other],
        )
        trace = replace(trace, inferred=(*trace.inferred, guess))
    return in_every_reading(without_line_order, trace)
