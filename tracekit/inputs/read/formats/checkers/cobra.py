"""Cobra's logs (Tan et al. 2020): a folder with one binary file ``*.log`` for each session.

A record is a letter followed by big-endian numbers of 8 bytes:

    S, C    start and commit: the transaction, and in some logs a time
    W       the write's id, the key and the value
    R       the transaction and the id of the write that was read, the key and the value
"""

import re
from pathlib import Path

import numpy as np

from tracekit.base.arrays import Int64, isin
from tracekit.base.words import count
from tracekit.errors import TracekitError
from tracekit.inputs.open.files import read_binary
from tracekit.inputs.read.format import Format
from tracekit.inputs.read.formats.checkers.sessions import (
    Accesses,
    malformed,
    unpack_at,
    with_records,
)
from tracekit.trace.columns import Column
from tracekit.trace.trace import Trace

# These replace the id of the write that was read if the key had its initial value, or no value.
INITIAL = 0xBEBEEBEE
ABSENT = 0xDEADBEEF
COLLECTOR = (0x23332333, 0x66666666)
"""These replace the id of the write that was read in signals of Cobra's garbage collector, which no
session wrote."""


def _intact_prefix(data: bytes) -> tuple[int, int]:
    """Returns the length of the prefix that consists of whole transactions.

    It also returns the size of the time in S and C.
    """

    def end(time: int) -> int:
        match = re.match(rb"(?s)(?:S(.{8}).{%d}(?:W.{24}|R.{32})*+C\1.{%d})*+" % (time, time), data)
        return match.end() if match else 0

    return max((end(time), time) for time in (0, 8))


def can_read(path: Path, head: bytes) -> bool:
    """Whether the file is binary, and starts with a whole transaction or many records of one."""
    long = re.match(rb"(?s)S(?:.{8}){1,2}(?:W.{24}|R.{32}){100}", head)
    return b"\0" in head and (long is not None or _intact_prefix(head)[0] > 0)


def _logs(folder: Path) -> list[Path]:
    return sorted(
        (log for log in folder.glob("*.log") if log.is_file()),
        key=lambda log: (len(log.name), log.name),
    )


def _is_log(path: Path) -> bool:
    try:
        with path.open("rb") as file:
            return can_read(path, file.read(1 << 16))
    except OSError:
        return False


def read(path: Path) -> list[Trace]:
    """Reads a folder's history.

    Write ids replace the values, which are hashes and may repeat. O(bytes).

    Raises
    ------
    TracekitError: TK246 if a log is damaged or truncated, TK247 if it is one of several, TK201 if
        there is no read or write.
    """
    if not path.is_dir() and (
        others := sum(_is_log(log) for log in _logs(path.parent) if log != path)
    ):
        raise TracekitError(
            "TK247",
            "this log is only one session of a history, and may read values that other sessions "
            "wrote",
            at=str(path),
            found=f"{count(others, 'other log')} in the same folder",
            help=f"name the folder instead: {path.parent}",
        )

    logs = _logs(path) if path.is_dir() else [path]
    tables, counts = zip(*map(_read_accesses, logs), strict=True)
    session = np.repeat(np.arange(len(logs)), [table.shape[1] for table in tables])
    txn, write, key, version = np.concatenate(tables, axis=1)
    value = Column(version, (write == 1) | ~isin(version, (INITIAL, ABSENT)))
    steps = Accesses(
        session=session,
        txn=txn * len(logs) + session,
        write=write == 1,
        key=Column(key),
        value=value,
    )
    trace = steps.trace(path, "nil", [log.stem for log in logs])
    for log, numbers in zip(logs, counts, strict=True):
        trace = with_records(trace, log.name, "cobra", *numbers)
    return [trace]


def _read_accesses(log: Path) -> tuple[Int64, tuple[int, int, int]]:
    """Returns each access's transaction number, write flag, key and write id, shape (4, n).

    Also returns how many records the log has, how many of them are used, and how many are the
    collector's signals.
    """
    data = read_binary(log)
    end, time = _intact_prefix(data)
    if end < len(data):
        want = "an S record, then R and W records, then a C record for the same transaction"
        raise malformed(f"{log}, byte {end}", "a transaction that is damaged or cut off", want)

    sizes = np.fromiter(
        map(len, re.findall(rb"(?s)W.{24}|R.{32}|.{%d}" % (9 + time), data)), np.int64
    )
    ends = np.cumsum(sizes)
    letter = unpack_at(data, ends - sizes, "u1")
    step = (letter == ord("R")) | (letter == ord("W"))
    ends = ends[step]
    write = letter[step] == ord("W")
    version = unpack_at(data, ends - 24, ">i8")
    key = unpack_at(data, ends - 16, ">i8")
    signal = ~write & isin(version, COLLECTOR) & (unpack_at(data, ends - 32, ">i8") == INITIAL)
    table = np.stack([np.cumsum(~step)[step], write, key, version])[:, ~signal]
    bounds = int(isin(letter, tuple(b"SC")).sum())
    return table, (len(sizes), table.shape[1] + bounds, int(signal.sum()))


FORMAT = Format(
    name="cobra",
    summary="Cobra's transaction logs: a folder with one binary file per session",
    can_read=can_read,
    read=read,
    can_read_folder=lambda folder: any(map(_is_log, _logs(folder))),
)
