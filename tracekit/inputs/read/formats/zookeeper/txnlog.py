"""ZooKeeper's transaction log: one file ``log.ZXID``, or a server's data folder.

A file consists of a 16-byte header, records (see `tracekit.kernels.binary.zookeeper`), and
preallocated zeros. A snapshot contributes only the zxid in its name.
"""

import re
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from tracekit.base.arrays import Bytes, Int64, concat, factorize, isin
from tracekit.inputs.open.files import read_binary
from tracekit.inputs.open.text import first_line
from tracekit.inputs.parse.columns import constant
from tracekit.inputs.read.accounts.ledger import count_records
from tracekit.inputs.read.accounts.rejects import Rejects
from tracekit.inputs.read.format import Format, wrong_format
from tracekit.inputs.read.formats.zookeeper.ensemble import DISK, as_fragment
from tracekit.kernels.binary.zookeeper import FRAME, HEADER
from tracekit.kernels.engine import kernels
from tracekit.trace.building.assemble import assemble
from tracekit.trace.columns import from_arrow
from tracekit.trace.trace import TORN, SetAsides, Trace

NAME = "zookeeper-txnlog"
MAGIC = b"ZKLG\0\0\0\2"
FILE_HEADER = 16
RECORD = np.dtype(
    [("session", ">i8"), ("cxid", ">i4"), ("zxid", ">i8"), ("time_ms", ">i8"), ("type", ">i4")]
)
WITH_PATH = {
    1: "create", 2: "delete", 5: "setData", 7: "setACL", 13: "check", 15: "create2", 16: "reconfig",
    19: "createContainer", 20: "deleteContainer", 21: "createTTL",
}  # fmt: skip
OPERATIONS = WITH_PATH | {14: "multi", -10: "createSession", -11: "closeSession", -1: "error"}
MAX_RECORD = 1 << 24
"""A record that claims to be larger is damaged, not torn. ZooKeeper's default limit is 1 MB."""


def can_read(path: Path, head: bytes) -> bool:
    """Whether the file begins with ZooKeeper's magic number."""
    return head.startswith(MAGIC)


def can_read_folder(folder: Path) -> bool:
    """Whether the folder has the transaction logs of exactly one server."""
    log_folders = {file.parent for _, file in _files(folder, "log")}
    snapshot_folders = {file.parent for _, file in _files(folder, "snapshot")}
    if len(log_folders) != 1 or len(snapshot_folders) > 1:
        return False
    return any(
        can_read(file, _head(file)) or file.suffix == ".gz" for _, file in _files(folder, "log")
    )


def read(path: Path) -> list[Trace]:
    """Reads an event for each transaction and each snapshot.

    `line` is the record's number in its file. O(bytes).

    A record with a wrong checksum is skipped, and so is everything after a record whose end cannot
    be found.

    Raises
    ------
    TracekitError: TK201 if a file does not start like a transaction log.
    """
    logs = [file for _, file in _files(path, "log")] if path.is_dir() else [path]
    snapshots = _files(path, "snapshot")
    skipped = [Rejects(str(file)) for file in logs]
    rows = [
        {"name": "zab.snapshot", "zab.zxid": zxid, "source": file.name} for zxid, file in snapshots
    ]
    tables = [pa.Table.from_pylist(rows), *map(_transactions, logs, skipped, strict=True)]
    table = pa.concat_tables(tables, promote_options="default")
    columns = {name: from_arrow(table[name]) for name in table.column_names}
    process = _server([logs[0], *(file for _, file in snapshots[:1])])
    columns |= {"process": constant(process, len(table)), "kind": constant("internal", len(table))}
    accounts = (
        count_records(rejects, NAME, len(part))
        for rejects, part in zip(skipped, tables[1:], strict=True)
    )
    set_aside = sum((rejects.result() for rejects in skipped), SetAsides())
    trace = replace(
        assemble(columns, at=str(path), path=str(path), set_aside=set_aside),
        accounts=tuple(accounts),
    )
    first = table["zab.zxid"][0].as_py() if len(table) else 0
    return [as_fragment(trace, *((0, 2**63) if path.is_dir() else (first, first)))]


def _files(folder: Path, kind: str) -> list[tuple[int, Path]]:
    """Lists logs or snapshots by zxid.

    It looks in ``version-2``, its parent, or the parent of `dataDir` and `dataLogDir`.
    """
    files = [
        file
        for place in ("", "version-2/", "*/version-2/")
        for file in folder.glob(f"{place}{kind}.*")
    ]
    names = [
        re.fullmatch(r"\w+\.([0-7]?[0-9a-f]{1,15})(?:\.gz|\.snappy)?", file.name) for file in files
    ]
    return sorted((int(name[1], 16), file) for name, file in zip(names, files, strict=True) if name)


def _head(path: Path) -> bytes:
    try:
        with path.open("rb") as file:
            return file.read(32)
    except OSError:
        return b""


def _server(files: Sequence[Path]) -> str:
    """Names the server after its ``myid`` file, or else after its folder."""
    ids = [_head(file.absolute().parent.parent / "myid").strip() for file in files]
    folder = str(files[0].parent).removesuffix("/version-2")
    return next(
        (DISK.format(int(text)) for text in ids if text.isdigit()),
        folder if folder != "." else "data",
    )


def _transactions(path: Path, rejects: Rejects) -> pa.Table:
    contents = read_binary(path)
    if not MAGIC.startswith(contents[: len(MAGIC)]):  # a crash may leave a new file empty
        raise wrong_format(path, NAME, first_line(contents), "a file that begins with ZKLG")
    data = np.frombuffer(contents.rstrip(b"\0"), np.uint8)
    offsets, digests, good = _find_records(data, rejects)

    start = offsets[good] + FRAME
    end = offsets[good + 1] - 1
    header = _gather(data, start, HEADER).view(RECORD)[:, 0]
    zxid = header["zxid"].astype(np.int64)
    types = header["type"].astype(np.int64)
    distinct_types, type_codes = factorize(types)
    operations = [OPERATIONS.get(code, f"type {code}") for code in distinct_types.tolist()]
    return pa.table(
        {
            "name": pa.repeat("zab.log", len(good)),
            "source": pa.repeat(path.name, len(good)),
            "line": good + 1,
            "time_ns": header["time_ms"].astype(np.int64) * 10**6,
            "zab.zxid": zxid,
            "zab.epoch": zxid >> 32,
            "zab.digest": digests[good],
            "zab.session": header["session"].astype(np.int64),
            "zab.operation": pa.array(operations, pa.string()).take(type_codes),
            "zab.path": _paths(data, start + HEADER, end, isin(types, list(WITH_PATH))),
        }
    )


def _find_records(data: Bytes, rejects: Rejects) -> tuple[Int64, Int64, Int64]:
    """Returns the offsets and digests of all records, and which of them are intact.

    The others, and whatever follows the last record, go to `rejects`.
    """
    max_records = len(data) // (FRAME + HEADER)
    offsets, digests = np.empty((2, max_records + 1), np.int64)
    offsets[0] = FILE_HEADER
    count = kernels("binary.zookeeper", work=len(data)).records(data, offsets, digests)
    rest = data[offsets[count] :].tobytes()
    rejects.total = count + 1 if rest else count

    bad = np.flatnonzero(digests[:count] < 0)
    rejects.add_many(
        (bad + 1).tolist(), "the record's checksum is wrong", lambda k: f"at byte {offsets[bad[k]]}"
    )
    if rest:
        declared_size = FRAME + int.from_bytes(rest[8:FRAME])
        is_torn = len(rest) <= declared_size <= MAX_RECORD
        why = TORN if is_torn else "the file is damaged from this record on"
        rejects.add(count + 1, why, f"{len(rest):,} bytes starting at byte {offsets[count]}")
    return offsets, digests, np.flatnonzero(digests[:count] >= 0)


def _gather(data: Bytes, offsets: Int64, size: int) -> Bytes:
    """Returns `size` bytes from each offset, shape (n, size)."""
    if len(offsets):
        return np.lib.stride_tricks.sliding_window_view(data, size)[offsets]
    return np.empty((0, size), "u1")


def _paths(data: Bytes, body: Int64, end: Int64, has_path: NDArray[np.bool_]) -> pa.Array:
    """Returns the string that starts each transaction: a four-byte length followed by UTF-8."""
    start = np.minimum(body + 4, end)
    stop = np.minimum(start + _gather(data, start - 4, 4).view(">u4")[:, 0], end)
    # View the file as one string array in which paths alternate with the bytes between them.
    bounds = concat(0, np.stack([start, stop], axis=1))
    pieces = pa.Array.from_buffers(
        pa.large_binary(), len(bounds) - 1, [None, pa.py_buffer(bounds), pa.py_buffer(data)]
    )
    paths = pieces.take(pa.array(np.arange(1, len(pieces), 2), mask=~has_path))
    try:
        return paths.cast(pa.string())
    except pa.ArrowInvalid:
        return pa.array(
            [path and path.decode("utf-8", "replace") for path in paths.to_pylist()], pa.string()
        )


FORMAT = Format(
    name=NAME,
    summary="ZooKeeper transaction log, or a server's data folder",
    can_read=can_read,
    read=read,
    example="version-2/log.100000001",
    can_read_folder=can_read_folder,
)
