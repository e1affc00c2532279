"""Asks the package deltalake which files make up a Delta table, and how to read each.

Its own scan would mix the rows of all files. A process's order, and the row that a finding cites,
need them file by file.
"""

import re
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, NamedTuple
from urllib.parse import unquote

import numpy as np
import pyarrow as pa
lazy from deltalake import DeltaTable
lazy from deltalake.exceptions import DeltaError

from tracekit.base.arrays import Bool
from tracekit.errors import TracekitError
from tracekit.trace.files.storage import VirtualPath

KEEPS_ORDER = re.compile(
    "WRITE|STREAMING UPDATE|COPY INTO|(CREATE|REPLACE|VACUUM|SET|ADD|DROP|RENAME|CHANGE) .*"
)
"""Matches the operations that add rows as they are given, or none. Any other may shuffle them."""


class DeltaFiles(NamedTuple):
    """The current files of a table, oldest first.

    Attributes
    ----------
    names: their paths in the table's folder.
    partitions: the columns that have one value for each file.
    kept: for the files with a deletion vector, which rows are left.
    rewritten: the files whose rows may not be in the order in which they were recorded.
    columns: with column mapping, the name of each column by its name in the files.
    """

    names: list[str]
    partitions: dict[str, pa.Array]
    kept: dict[str, Bool]
    rewritten: set[str]
    columns: dict[str, str]


def list_delta_files(folder: Path) -> DeltaFiles:
    """Follows the log of a table. Raises TracekitError TK201."""
    try:
        errors = (DeltaError, OSError, ValueError)
    except ImportError:
        summary = "reading a Delta table needs the package deltalake"
        advice = "pip install 'tracekit[delta]'"
        raise TracekitError("TK201", summary, at=str(folder), help=advice) from None
    try:
        with _log_on_disk(folder) as root:
            return _list_files(DeltaTable(root))
    except errors as error:
        frame = f"deltalake.DeltaTable({str(folder)!r}).to_pandas(engine='datafusion')"
        raise TracekitError(
            "TK201",
            "cannot read the Delta table",
            at=str(folder),
            found=str(error),
            help="if its log is damaged, copy the table again; otherwise export it in order, "
            f"as in {frame}.sort_values('time').to_parquet('run.parquet')",
        ) from None


@contextmanager
def _log_on_disk(folder: Path) -> Iterator[Path]:
    """Yields the folder, or a copy without the rows if it is in an archive or a bucket."""
    if not isinstance(folder, VirtualPath):
        yield folder
        return
    with TemporaryDirectory() as root:
        files = (*folder.glob("_delta_log/**/*"), *folder.glob("**/deletion_vector_*.bin"))
        for file in (file for file in files if file.is_file()):
            copy = Path(root, *file.parts[len(folder.parts) :])
            copy.parent.mkdir(parents=True, exist_ok=True)
            copy.write_bytes(file.read_bytes())
        yield Path(root)


def _list_files(table: DeltaTable) -> DeltaFiles:
    files = pa.table(table.get_add_actions())
    if not len(files):
        raise ValueError("it has no rows")
    files = _oldest_first(files)
    names = list(map(unquote, files["path"].to_pylist()))
    partitions = {
        name: files["partition"].combine_chunks().field(name)
        for name in table.metadata().partition_columns
    }
    kept = {}
    for vector in pa.table(table.deletion_vectors()).to_pylist():
        name = unquote(vector["filepath"]).removeprefix(unquote(table.table_uri)).lstrip("/")
        if name not in names:
            raise ValueError(f"{name} is outside of its folder")
        kept[name] = np.array(vector["selection_vector"], np.bool_)
    return DeltaFiles(names, partitions, kept, _find_rewritten(table, names), _map_columns(table))


def _oldest_first(files: pa.Table) -> pa.Table:
    """Sorts the files by when their write began, and those of one write by their numbers."""
    files = files.sort_by("modification_time")
    paths = files["path"].to_pylist()
    writes = pa.array([re.sub(r"part-\d+", "", path) for path in paths]).dictionary_encode()
    return files.take(np.lexsort((paths, writes.indices)))


def _find_rewritten(table: DeltaTable, names: list[str]) -> set[str]:
    """Returns the files that were added from the first to the last commit that may shuffle rows.

    Such commits are compactions, deletions, updates and merges, and those that the log has dropped.
    """
    commits = list(table.history())
    versions = [commit["version"] for commit in commits if _may_shuffle(commit)]
    oldest = min((commit["version"] for commit in commits), default=table.version())
    if oldest or not commits:
        versions += [0, oldest]
    if not versions:
        return set()

    rewritten = set(names)
    with suppress(DeltaError):  # The log may no longer reach back to those versions.
        rewritten &= _names_at(table, max(versions))
        if min(versions):
            rewritten -= _names_at(table, min(versions) - 1)
    return rewritten


def _may_shuffle(commit: dict[str, Any]) -> bool:
    # A write that replaces the rows with some predicate copies the others.
    has_predicate = "predicate" in (commit.get("operationParameters") or ())
    return has_predicate or not KEEPS_ORDER.fullmatch(commit.get("operation") or "")


def _names_at(table: DeltaTable, version: int) -> set[str]:
    files = DeltaTable(table.table_uri, version).get_add_actions()
    return set(map(unquote, files["path"].to_pylist()))


def _map_columns(table: DeltaTable) -> dict[str, str]:
    mode = table.metadata().configuration.get("delta.columnMapping.mode", "none")
    if mode == "none":
        return {}
    fields = table.schema().fields
    if mode != "name" or any("physicalName" in field.type.to_json() for field in fields):
        raise ValueError("it maps nested columns, or maps columns by id")
    return {field.metadata["delta.columnMapping.physicalName"]: field.name for field in fields}
