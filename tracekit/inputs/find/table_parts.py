"""Finds the Parquet files that are the parts of one table, and presents them as one file."""

import json
import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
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
    """Returns the files of a folder if they are the parts of one table, and otherwise nothing."""
    if (folder / "_delta_log").is_dir():
        return _follow_delta_log(folder)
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


def _follow_delta_log(folder: Path) -> list[Path]:
    """Returns the files that a Delta table has added and not removed, or raises TK201."""
    log = sorted((folder / "_delta_log").iterdir())
    commits = [file for file in log if re.fullmatch(r"\d+\.json", file.name)]
    checkpoints = [file for file in log if file.name.endswith(".checkpoint.parquet")]
    with suppress(ValueError, LookupError, TypeError, AttributeError):  # The log is damaged.
        actions = read_table(checkpoints[-1]).to_pylist() if int(commits[0].stem) else []
        actions += [json.loads(line) for file in commits for line in file.read_bytes().splitlines()]
        last = {(one.get("add") or one.get("remove") or {}).get("path"): one for one in actions}
        added = [action["add"] for action in last.values() if action.get("add")]
        hides_rows = any(one.get("deletionVector") or one.get("sidecar") for one in added + actions)
        if added and not hides_rows:
            return [folder / unquote(file["path"]) for file in added]
    frame = f"deltalake.DeltaTable({str(folder)!r}).to_pandas(engine='datafusion')"
    advice = f"export it in order, as in {frame}.sort_values('time').to_parquet('run.parquet')"
    raise TracekitError("TK201", "cannot follow the Delta log", at=str(folder), help=advice)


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
    parts = parts_of(path) if path.is_dir() else []
    return as_one_file(path, path, parts, choices) if parts else path


def as_one_file(
    path: Path, folder: Path, parts: Sequence[Path], choices: Sequence[Choice] = ()
) -> MemoryPath:
    """Puts the parts in a folder together. Only the files of a rotated log are surely in order."""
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
    names = [Path(*part.parts[len(folder.parts) :]).as_posix() for part in parts]
    origin = Origin(path.name, names, files, rows, unit="row")
    if path == folder and len(unique(files)) > 1:
        table, origin = order_rows(table, origin, find_roles(path, choices))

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
