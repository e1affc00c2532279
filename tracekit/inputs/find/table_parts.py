"""Finds the Parquet files that are the parts of one table, and presents them as one file."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from urllib.parse import unquote

import numpy as np
import pyarrow as pa
lazy import pyarrow.parquet as pq

from tracekit.base.arrays import unique
from tracekit.errors import TracekitError
from tracekit.inputs.open.memory_files import MemoryPath, Origin
from tracekit.inputs.open.text import head_of
from tracekit.inputs.recognize.choice import Choice
from tracekit.inputs.recognize.detection import is_declared
from tracekit.trace.parquet import MAGIC, read_table
from tracekit.trace.provenance.accounts import Account, Shape
from tracekit.trace.provenance.guesses import ANY_FIELD, in_every_reading
from tracekit.trace.schema import FIELD
from tracekit.trace.trace import Trace
lazy from tracekit.inputs.find.delta_tables import list_delta_files
lazy from tracekit.inputs.find.part_order import find_roles, order_rows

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


def parts_of(folder: Path) -> list[Path]:
    """Returns the files of a folder if they are the parts of one table, and otherwise nothing.

    A Delta table has none if its files cannot be read as they are, without its log.
    """
    if is_delta_table(folder):
        return _plain_delta_parts(folder)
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


def is_delta_table(folder: Path) -> bool:
    """Whether a log says which of a folder's files belong to its table."""
    return (folder / "_delta_log").is_dir()


def _plain_delta_parts(folder: Path) -> list[Path]:
    files = list_delta_files(folder)
    parts = [folder / name for name in files.names]
    are_named = all(_partitions(part, folder).keys() == files.partitions.keys() for part in parts)
    return parts if are_named and not (files.kept or files.rewritten or files.columns) else []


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


def as_file(path: Path, choices: Sequence[Choice] = ()) -> Path:
    """Returns a folder of parts as one file, and anything else as it is."""
    if path.is_dir() and is_delta_table(path):
        return _delta_as_file(path, choices)
    parts = parts_of(path) if path.is_dir() else []
    return as_one_file(path, path, parts, choices) if parts else path


def as_one_file(
    path: Path, folder: Path, parts: Sequence[Path], choices: Sequence[Choice] = ()
) -> MemoryPath:
    """Puts the parts in a folder together. Only the files of a rotated log are surely in order."""
    names = [Path(*part.parts[len(folder.parts) :]).as_posix() for part in parts]
    tables = list(map(read_table, parts))
    table, origin = _concatenate(path, names, tables, partition_columns(parts, folder))
    if path == folder and len(unique(origin.files)) > 1:
        table, origin = order_rows(table, origin, find_roles(path, choices))
    return _in_memory(path, table, origin)


def _delta_as_file(folder: Path, choices: Sequence[Choice]) -> MemoryPath:
    files = list_delta_files(folder)
    tables = [read_table(folder / name) for name in files.names]
    if files.columns:
        for number, table in enumerate(tables):
            stored = [name for name in table.column_names if name in files.columns]
            tables[number] = table.select(stored).rename_columns([*map(files.columns.get, stored)])
    table, origin = _concatenate(folder, files.names, tables, files.partitions)

    is_kept = np.ones(len(table), np.bool_)
    for name, kept in files.kept.items():
        start = np.searchsorted(origin.files, files.names.index(name))
        is_kept[start : start + len(kept)] = kept
    table = table.filter(is_kept)
    origin = replace(origin, files=origin.files[is_kept], lines=origin.lines[is_kept])
    if len(table) and (files.rewritten or len(unique(origin.files)) > 1):
        table, origin = order_rows(table, origin, find_roles(folder, choices), files.rewritten)
    return _in_memory(folder, table, origin)


def _concatenate(
    path: Path, names: Sequence[str], tables: Sequence[pa.Table], partitions: dict[str, pa.Array]
) -> tuple[pa.Table, Origin]:
    files = np.repeat(np.arange(len(tables)), [len(table) for table in tables])
    rows = np.concatenate([np.arange(1, len(table) + 1) for table in tables])
    try:
        table = pa.concat_tables(tables, promote_options="permissive")
    except pa.ArrowException as error:
        raise TracekitError(
            "TK104", "the parts of the table are incompatible", at=str(path), found=str(error)
        ) from None

    for key, values in partitions.items():
        if key not in table.column_names:
            table = table.append_column(key, values.take(files))
    return table, Origin(path.name, names, files, rows, unit="row")


def _in_memory(path: Path, table: pa.Table, origin: Origin) -> MemoryPath:
    buffer = pa.BufferOutputStream()
    pq.write_table(table, buffer, compression="none")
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
