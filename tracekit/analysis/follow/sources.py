"""Reads the new bytes of a growing log: a file that may be rotated, or a pipe."""

from __future__ import annotations

import io
import os
import shutil
import tempfile
import threading
import time
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import IO, Any

from tracekit.base.descriptors import O_BINARY, open_shared
from tracekit.base.immutable import immutable
from tracekit.base.threads import Task
from tracekit.errors import TracekitError
from tracekit.formats.compression import compression_of
from tracekit.formats.text import open_binary
from tracekit.inputs.rotation import named_alike

MARK = 4096
"""A file is recognized by this many bytes before the position."""
COARSE_NS = 2 * 10**9
"""A copy of a file may seem this much older than the file."""
PIPE_BUFFER = 1 << 24


@immutable
class Chunk:
    """The next bytes of a log.

    Attributes
    ----------
    has_more: whether more can be read at once.
    is_closed: whether nothing will ever follow.
    file: set if the log goes on at the start of another file.
    lost: why lines may have been lost before these bytes.
    """

    data: bytes = b""
    has_more: bool = False
    is_closed: bool = False
    file: Path | None = None
    lost: str = ""


class Tail:
    """Reads a file, and then the files that take its place. state: what `state` has returned."""

    def __init__(self, path: Path, state: Mapping[str, Any] | None = None) -> None:
        state = state or {"offset": 0, "mark": "", "inode": 0, "modified": time.time_ns(), "lost": ""}
        self.path, self._mark = path, str(state["mark"]).encode("latin-1")
        self._offset: int = state["offset"]
        self._inode: int = state["inode"]
        self._modified: int = state["modified"]
        self._lost: str = state["lost"]
        self._file: IO[bytes] | None = None
        self._left: tuple[IO[bytes], int] | None = None  # The previous file, and how much of it was read.
        self._later: tuple[object, list[Path]] = (None, [])

    def state(self) -> dict[str, Any]:
        """Returns plain JSON from which another tail can carry on."""
        return {
            "offset": self._offset, "mark": self._mark.decode("latin-1"), "inode": self._inode,
            "modified": self._modified, "lost": self._lost,
        }  # fmt: skip

    @property
    def exists(self) -> bool:
        """Whether the log has had a file."""
        return bool(self._inode or self._mark) or self._file is not None

    def describe_loss(self) -> str:
        """Why lines may be missing after those that were read last; empty if nothing suggests that."""
        if self._lost or self._file is None or not self._mark or self._is_live():
            return self._lost
        # A file that is being renamed or compressed can slip through one search.
        own = self._locate_own() or self._locate_own()
        if own is None:  # Its writer may have gone on elsewhere, and later files may have vanished unseen.
            return f"{self.path} was deleted, or moved where it cannot be followed"
        return f"a rotated file of {self.path} is missing" if self._has_gap_after(own) else ""

    def close(self) -> None:
        """Closes its files."""
        for file in (self._file, self._left and self._left[0]):
            if file:
                file.close()

    def read(self, size: int) -> Chunk:
        """Returns at most `size` new bytes. Raises TracekitError TK101 if a file cannot be read."""
        try:
            return self._read(size)
        except OSError as error:
            at = str(error.filename or self.path)
            raise TracekitError("TK101", "cannot read the log", at=at, found=error.strerror) from None

    def _read(self, size: int) -> Chunk:
        if self._file is None and not self.find_position():
            self._lost, self._mark, self._offset = f"the rest of {self.path} was gone after the restart", b"", 0
        following = self._open_following()  # A writer that has begun the next file is done with this one.
        data = b"" if self._file is None else _read_at(self._file, self._offset, size)
        is_intact = self._file is None or self._has_mark(self._file)
        if following and is_intact and not data:
            return self._switch(*following)
        if following:
            following[1].close()
        if self._file is not None and not is_intact:
            self._lost = f"{self.path} was truncated"
            self._file.close()
            self._file = self._find_copy()[1]
            if self._file is None:
                self._mark, self._offset = b"", 0
            return Chunk(has_more=True)
        has_more = len(data) == size or (bool(data) and not self._is_live())
        return Chunk(data and self._advance(data), has_more, lost=self._written_late())

    def _advance(self, data: bytes) -> bytes:
        assert self._file is not None
        is_start = not self._mark.strip(b"\0")
        self._offset, self._mark = self._offset + len(data), (self._mark + data[-MARK:])[-MARK:]
        # A decompressed copy has a new time. It has no name, except on Windows, where it is wrapped.
        if (own := os.fstat(self._file.fileno())).st_nlink and isinstance(self._file, io.FileIO):
            self._modified, self._inode = own.st_mtime_ns, own.st_ino
        return data.lstrip(b"\0") if is_start else data  # A writer that does not append leaves a hole after truncation.

    def _switch(self, path: Path, file: IO[bytes]) -> Chunk:
        lost, self._lost = self.describe_loss(), ""
        if self._left:
            self._left[0].close()
        self._left = None if self._file is None else (self._file, self._offset)
        own = os.fstat(file.fileno())
        self._file, self._offset, self._mark, self._inode = file, 0, b"", own.st_ino
        return Chunk(has_more=True, file=path, lost=lost)

    def _written_late(self) -> str:
        """Says so, once, if the previous file has grown after the next one began."""
        if self._left is None or os.fstat(self._left[0].fileno()).st_size <= self._left[1]:
            return ""
        self._left[0].close()
        self._left = None
        return f"a rotated file of {self.path} was still being written after the next one began"

    def _is_live(self) -> bool:
        """Whether the open file still has the log's name."""
        live = _stat(self.path)
        return self._file is not None and live is not None and os.path.samestat(live, os.fstat(self._file.fileno()))

    def _has_gap_after(self, own: Path) -> bool:
        """Whether the numbers of the rotated files show that one between this file and the live one is gone."""
        rotated = list(self._rotated())
        if own not in rotated:
            return False
        live = self.path.with_name(f"{self.path.name}.0")  # As a number, it comes after the newest rotated file.
        later = {str(path): path for path in (*rotated[rotated.index(own) :], live)}
        return any(log.missing for log in named_alike(later))

    # Finding files

    def _locate_own(self) -> Path | None:
        """The present name of the open file, or of a copy of it."""
        path, copy = self._find_copy()
        if copy is not None:
            copy.close()
        return path

    def find_position(self) -> bool:
        """After a restart, opens the file that has the bytes which were read last. Returns False if there is none."""
        if not self._mark or self._file is not None:
            return True
        live, (path, self._file) = _stat(self.path), self._find_copy(self.path)
        if path not in (None, self.path) and live is not None and live.st_ino == self._inode:
            self._lost = f"{self.path} was truncated"
        return self._file is not None

    def _find_copy(self, *more: Path) -> tuple[Path | None, IO[bytes] | None]:
        """The file that has the bytes which were read last: the same one under another name, or else the oldest."""
        siblings = {path: own for path in (*self._siblings(), *more) if (own := _stat(path))}
        recent = [path for path, own in siblings.items() if own.st_mtime_ns + COARSE_NS >= self._modified]
        recent.sort(key=lambda path: (siblings[path].st_ino != self._inode, path in more, siblings[path].st_mtime_ns))
        for path in recent if self._mark else ():
            with suppress(OSError, TracekitError):  # It may be half compressed, or belong to somebody else.
                file = _open(path)
                if self._has_mark(file):
                    return path, file
                file.close()
        return None, None

    def _has_mark(self, file: IO[bytes]) -> bool:
        return _read_at(file, self._offset - len(self._mark), len(self._mark)) == self._mark

    def _siblings(self) -> list[Path]:
        """The other files whose names begin like the log's."""
        stem = self.path.name.partition(".")[0]
        with suppress(OSError):
            entries = [path for path in self.path.parent.iterdir() if path.name.startswith(stem) and path.is_file()]
            return [path for path in entries if path != self.path]
        return []

    def _open_following(self) -> tuple[Path, IO[bytes]] | None:
        """Opens the next file that has any bytes, if the open one has been rotated."""
        if self._is_live():
            return None
        rotated = self._rotated()
        if self._later[0] != rotated:
            self._later = rotated, self._after_own(list(rotated))
        for path in (*self._later[1], self.path):
            with suppress(FileNotFoundError):
                file = _open(path) if path != self.path else open_shared(path)
                is_first = self._file is None and path == self.path
                if (is_first or _read_at(file, 0, 1)) and self._rotated() == rotated:
                    self._later = None, []
                    return path, file
                file.close()
        return None

    def _rotated(self) -> dict[Path, int]:
        """The log's rotated files with their inodes, oldest first."""
        siblings = self._siblings()
        files = {str(path): path for path in (*siblings, self.path) if path.with_suffix("") not in siblings}
        sets = (found.files.values() for found in named_alike(files) if found.live == self.path)
        return {path: own.st_ino for some in sets for path in some if path != self.path and (own := _stat(path))}

    def _after_own(self, rotated: list[Path]) -> list[Path]:
        """The rotated files that are newer than the open one."""
        stats = {path: own for path in rotated if (own := _stat(path))}
        mine = self._file and os.fstat(self._file.fileno())
        found = next((path for path, own in stats.items() if mine and os.path.samestat(own, mine)), None)
        if found is None and self._file is not None:
            found = self._locate_own()
        if found in rotated:
            return rotated[rotated.index(found) + 1 :]
        return [path for path, own in stats.items() if own.st_mtime_ns > self._modified]


def _stat(path: Path) -> os.stat_result | None:
    try:
        return path.stat()
    except (FileNotFoundError, NotADirectoryError):
        return None


def _read_at(file: IO[bytes], offset: int, size: int) -> bytes:
    file.seek(offset)
    return file.read(min(size, max(0, os.fstat(file.fileno()).st_size - offset)))


def _open(path: Path) -> IO[bytes]:
    """Opens a rotated file. A compressed one is unpacked into a temporary file."""
    file = open_shared(path)
    if not compression_of(file.read(10)):
        return file
    file.close()
    unpacked = tempfile.TemporaryFile(buffering=0)  # noqa: SIM115 (the caller closes it)
    try:
        with open_binary(path) as stream:
            shutil.copyfileobj(stream, unpacked)
    except BaseException:
        unpacked.close()
        raise
    return unpacked


class Feed:
    """A log that another thread writes into memory. limit: the writer waits while this many bytes are unread."""

    exists = True

    def __init__(self, limit: float = float("inf")) -> None:
        self._limit, self._buffer, self._is_closed = limit, bytearray(), False
        self._changed = threading.Condition()

    @classmethod
    def of_pipe(cls, path: Path | None) -> Feed:
        """Reads a named pipe, or standard input, in a thread."""
        feed = cls(PIPE_BUFFER)

        def pump() -> None:
            with suppress(OSError):
                descriptor = 0 if path is None else os.open(path, os.O_RDONLY | O_BINARY)
                while data := os.read(descriptor, 1 << 20):
                    feed.write(data)
            feed.close()

        Task(pump)
        return feed

    def write(self, data: bytes) -> None:
        """Appends bytes."""
        with self._changed:
            self._changed.wait_for(lambda: len(self._buffer) < self._limit)
            self._buffer += data

    def close(self) -> None:
        """Ends the log."""
        self._is_closed = True

    def state(self) -> dict[str, Any]:
        """What has been read cannot be read again, so there is no position."""
        return {}

    def read(self, size: int) -> Chunk:
        """Returns at most `size` new bytes."""
        with self._changed:
            is_closed, is_full = self._is_closed, len(self._buffer) >= self._limit
            data = bytes(memoryview(self._buffer)[:size])
            del self._buffer[:size]
            self._changed.notify()
            return Chunk(data, is_full or bool(self._buffer), is_closed and not self._buffer)
