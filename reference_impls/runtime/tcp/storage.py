"""Stable storage as an append-only journal that is synced to disk.

A killed process may have persisted something that it had not yet recorded in its trace. Nobody can
have seen that, because it had not been sent either. To keep storage and trace consistent, such
records are rolled back (`roll_back`), as if the kill had come slightly earlier. Each record
therefore stores how many events the trace had before it, and it only counts if another event
followed.
"""

import os
import zlib
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from struct import Struct
from typing import Any

from reference_impls.runtime.process import Stable
from reference_impls.runtime.tcp.wire import dumps, loads

HEADER = Struct("!QII")
"""A record's header: the number of events before it, and the length and checksum of its body."""


class Storage:
    """The journal of one process.

    Parameters
    ----------
    events: gives the number of events that the process has recorded so far.

    Attributes
    ----------
    stable: the journal's current contents.
    """

    def __init__(self, path: Path, events: Callable[[], int]) -> None:
        self.stable = Stable()
        for _, _, body in records(path):
            self.stable.write(*loads(body))
        self._events = events
        self._file = os.open(path, os.O_WRONLY | os.O_APPEND | os.O_CREAT | os.O_CLOEXEC, 0o600)
        self._forced = True
        _force_folder(path.parent)

    def write(self, cells: Mapping[str, Any], log_from: int, entries: Sequence[Any]) -> None:
        """Applies a `Persist`. It is durable once `force` has returned."""
        self.stable.write(cells, log_from, entries)
        body = dumps((dict(cells), log_from, list(entries)))
        record = HEADER.pack(self._events(), len(body), zlib.crc32(body)) + body
        if os.write(self._file, record) != len(record):
            raise OSError("the disk is full")
        self._forced = False

    def force(self) -> None:
        """Syncs the journal to disk.

        That takes a few ms, and is skipped if nothing has been written.
        """
        if not self._forced:
            os.fsync(self._file)
            self._forced = True

    def close(self) -> None:
        """Syncs and closes the journal."""
        self.force()
        os.close(self._file)


def records(path: Path) -> Iterator[tuple[int, int, bytes]]:
    """Yields each intact record's file offset, the number of events before it, and its body."""
    data = path.read_bytes() if path.exists() else b""
    at = 0
    while len(data) - at >= HEADER.size:
        events, length, checksum = HEADER.unpack_from(data, at)
        body = data[at + HEADER.size : at + HEADER.size + length]
        if len(body) < length or zlib.crc32(body) != checksum:
            return
        yield at, events, body
        at += HEADER.size + length


def roll_back(path: Path, events: int) -> None:
    """Truncates what a killed process had not finished.

    That is a torn record, and records that no event followed.
    """
    end = 0
    for at, before, body in records(path):
        if before >= events:
            break
        end = at + HEADER.size + len(body)
    if path.exists():
        os.truncate(path, end)


def _force_folder(folder: Path) -> None:
    """Syncs the directory entry of the file."""
    file = os.open(folder, os.O_RDONLY | os.O_CLOEXEC)
    try:
        os.fsync(file)
    finally:
        os.close(file)
