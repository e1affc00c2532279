"""Reads the new bytes of a growing log: a file that may be rotated, or a pipe."""

import io
import os
import shutil
import tempfile
import threading
import time
from collections.abc import Iterable, Mapping
from contextlib import suppress
from itertools import pairwise
from pathlib import Path
from typing import IO, Any

from tracekit.analysis.follow.neighbors import Neighbors, fingerprint, stat_files
from tracekit.base.descriptors import O_BINARY, open_shared
from tracekit.base.immutable import immutable
from tracekit.base.threads import Task
from tracekit.errors import TracekitError
from tracekit.inputs.open.compression import compression_of, decompressed
from tracekit.inputs.open.holes import measure_hole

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
    is_loss_earlier: whether those lines belong before bytes that earlier chunks had.
    """

    data: bytes = b""
    has_more: bool = False
    is_closed: bool = False
    file: Path | None = None
    lost: str = ""
    is_loss_earlier: bool = False


class Tail:
    """Reads a file, and then the files that take its place.

    The argument `checkpoint` is what the method `checkpoint` has returned.

    When it leaves a file, it must find where that file went. Each newer file of the log there is
    either read or reported as lost.
    """

    def __init__(self, path: Path, checkpoint: Mapping[str, Any] | None = None) -> None:
        checkpoint = checkpoint or {
            "offset": 0,
            "mark": "",
            "inode": 0,
            "modified": time.time_ns(),
            "lost": "",
        }
        self.path = path
        self._mark = str(checkpoint["mark"]).encode("latin-1")
        self._offset: int = checkpoint["offset"]
        self._inode: int = checkpoint["inode"]
        self._modified: int = checkpoint["modified"]
        self._lost: str = checkpoint["lost"]

        # The fingerprints of files before the open one.
        self._older: set[int | None] = set(checkpoint.get("older", ()))
        self._file: IO[bytes] | None = None

        # The previous file, and how much of it was read.
        self._left: tuple[IO[bytes], int] | None = None
        self._later: tuple[object, list[Path]] = (None, [])

    def checkpoint(self) -> dict[str, Any]:
        """Returns plain JSON from which another tail can carry on."""
        return {
            "offset": self._offset,
            "mark": self._mark.decode("latin-1"),
            "inode": self._inode,
            "modified": self._modified,
            "lost": self._lost,
            "older": sorted(filter(None, self._older)),
        }

    @property
    def exists(self) -> bool:
        """Whether the log has had a file."""
        return bool(self._inode or self._mark) or self._file is not None

    def describe_loss(self) -> str:
        """Why lines may be missing after the last ones read; empty if nothing suggests that."""
        if self._lost or self._is_live():
            return self._lost
        # A file that is being renamed or compressed can slip through one search.
        return self._search_for_loss() and self._search_for_loss()

    def _search_for_loss(self) -> str:
        neighbors = Neighbors(self.path)
        own = self._locate_own(neighbors)
        later = self._list_later(neighbors, own)
        if own is None:
            if not self._mark and self._explains_empty_file(neighbors, later):
                return ""
            # Its writer may have gone on elsewhere, and later files may have vanished unseen.
            return f"{self.path} was deleted, or moved where it cannot be followed"
        if neighbors.has_gap_after(own):
            return f"a rotated file of {self.path} is missing"
        others = [path for path in neighbors.list_similar(own) if path != own and path not in later]
        if skipped := self._select_newer(others):
            return f"{skipped[0]} was not read but may be a rotated file of {self.path}"
        return ""

    def _explains_empty_file(self, neighbors: Neighbors, later: list[Path]) -> bool:
        """Whether a file with no identifying mark is still in place, or is the first later file."""
        live = _stat(self.path)
        if not later:
            return not self.exists or (live is not None and live.st_ino == self._inode)
        return later == self._select_newer(neighbors.rotated)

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
            raise TracekitError(
                "TK101", "cannot read the log", at=at, found=error.strerror
            ) from None

    def read_back(self, size: int) -> tuple[bytes, bool]:
        """Returns at most `size` bytes before the position, and whether others precede them."""
        start = max(0, self._offset - size)
        with suppress(OSError):
            if self.find_position() and self._file is not None:
                return _read_at(self._file, start, self._offset - start).lstrip(b"\0"), start > 0
        return b"", self._offset > 0

    def _read(self, size: int) -> Chunk:
        if self._file is None and not self.find_position():
            self._lost = f"the rest of {self.path} was gone after the restart"
            self._mark = b""
            self._offset = 0
        if lost := self._written_late():
            return Chunk(has_more=True, lost=lost, is_loss_earlier=True)

        # A writer that has begun the next file is done with this one.
        following = self._open_following()
        if self._file is not None and not self._mark:
            self._offset = measure_hole(self._file)
        data = b"" if self._file is None else _read_at(self._file, self._offset, size)
        is_intact = self._file is None or self._has_mark(self._file)
        if following and is_intact and not data:
            return self._switch(*following)
        if following:
            following[1].close()
        if self._file is not None and not is_intact:
            self._lost = f"{self.path} was truncated"
            self._file.close()
            self._file = self._find_copy(Neighbors(self.path))[1]
            if self._file is None:
                self._mark = b""
                self._offset = 0
            return Chunk(has_more=True)
        if data and not self._mark and (lost := self._copied_unread()):
            return Chunk(has_more=True, lost=lost)
        has_more = len(data) == size or (bool(data) and not self._is_live())
        return Chunk(data and self._advance(data), has_more)

    def _advance(self, data: bytes) -> bytes:
        assert self._file is not None
        is_start = not self._mark.strip(b"\0")
        self._offset = self._offset + len(data)
        self._mark = (self._mark + data[-MARK:])[-MARK:]
        # A decompressed copy has a new time. It has no name, except on Windows, where it is
        # wrapped.
        own = os.fstat(self._file.fileno())
        if own.st_nlink and isinstance(self._file, io.FileIO):
            self._modified = own.st_mtime_ns
            self._inode = own.st_ino
        # The hole may have appeared since it was measured.
        return data.lstrip(b"\0") if is_start else data

    def _switch(self, path: Path, file: IO[bytes], neighbors: Neighbors) -> Chunk:
        lost = self.describe_loss()
        self._lost = ""
        if path == self.path:
            self._modified = os.fstat(file.fileno()).st_mtime_ns
            self._note_older(neighbors)
        elif previous := self._locate_own(neighbors):
            self._older.add(fingerprint(previous))
        if self._left:
            self._left[0].close()
        self._left = None if self._file is None else (self._file, self._offset)
        own = os.fstat(file.fileno())
        self._file = file
        self._offset = 0
        self._mark = b""
        self._inode = own.st_ino
        return Chunk(has_more=True, file=path, lost=lost)

    def _note_older(self, neighbors: Neighbors) -> None:
        """Remembers the files that predate the live one, as their names and times may mislead."""
        recent = [path for path, status in neighbors.candidates.items() if self._is_recent(status)]
        prints = {path: fingerprint(path) for path in {*neighbors.rotated, *recent}}
        # A rotation since the listing would have put newer files under these names.
        unmoved = [
            path
            for path, now in stat_files(prints).items()
            if now.st_ino == neighbors.candidates[path].st_ino
        ]
        self._older = {prints[path] for path in unmoved}

    def _copied_unread(self) -> str:
        """Says so, once, if the live file was copied and truncated before any of it was read."""
        neighbors = Neighbors(self.path)
        if not self._is_live() or not (copies := self._select_newer(neighbors.rotated)):
            return ""
        self._modified = max(neighbors.namesakes[path].st_mtime_ns for path in copies) + 1
        return f"{self.path} was truncated"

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
        return (
            self._file is not None
            and live is not None
            and os.path.samestat(live, os.fstat(self._file.fileno()))
        )

    # Finding files

    def find_position(self) -> bool:
        """After a restart, opens the file that has the bytes which were read last.

        Returns False if there is none.
        """
        if not self._mark or self._file is not None:
            return True
        live = _stat(self.path)
        path, self._file = self._find_copy(Neighbors(self.path), self.path)
        if path not in (None, self.path) and live is not None and live.st_ino == self._inode:
            self._lost = f"{self.path} was truncated"
        return self._file is not None

    def _locate_own(self, neighbors: Neighbors) -> Path | None:
        """Returns the present name of the open file, or of a copy of it."""
        if self._file is None:
            return None
        own = os.fstat(self._file.fileno())
        for name, status in neighbors.candidates.items():
            if os.path.samestat(status, own):
                return name
        path, copy = self._find_copy(neighbors)
        if copy is not None:
            copy.close()
        return path

    def _find_copy(self, neighbors: Neighbors, *more: Path) -> tuple[Path | None, IO[bytes] | None]:
        """The file that has the bytes which were read last.

        That is the same file under another name, or else the oldest one.
        """
        same = {
            path: status
            for path, status in neighbors.candidates.items()
            if status.st_ino == self._inode
        }
        files = neighbors.namesakes | same | stat_files(more)
        recent = [path for path, status in files.items() if self._is_recent(status)]
        recent.sort(
            key=lambda path: (
                files[path].st_ino != self._inode,
                path in more,
                files[path].st_mtime_ns,
            )
        )
        for path in recent if self._mark else ():
            # It may be half compressed, or belong to somebody else.
            with suppress(OSError, TracekitError):
                file = _open(path)
                if self._has_mark(file):
                    return path, file
                file.close()
        return None, None

    def _has_mark(self, file: IO[bytes]) -> bool:
        return _read_at(file, self._offset - len(self._mark), len(self._mark)) == self._mark

    def _is_recent(self, status: os.stat_result) -> bool:
        return status.st_mtime_ns + COARSE_NS >= self._modified

    def _is_older(self, path: Path) -> bool:
        """Whether a file is empty, or was seen before the open one began."""
        identity = fingerprint(path)
        return identity == 0 or (identity is not None and identity in self._older)

    def _select_newer(self, paths: Iterable[Path]) -> list[Path]:
        """Returns the files that may have lines from after those that were read last."""
        changed = [
            path
            for path, status in stat_files(paths).items()
            if status.st_mtime_ns >= self._modified
        ]
        return [path for path in changed if not self._is_older(path)]

    def _list_later(self, neighbors: Neighbors, own: Path | None) -> list[Path]:
        """Returns the rotated files to read after the open one, which is now named `own`."""
        if own is None or own not in neighbors.rotated:
            newer = self._select_newer(neighbors.rotated)
            times = [neighbors.namesakes[path].st_mtime_ns for path in newer]
            is_ordered = all(before < after for before, after in pairwise(times))
            # Lines in the wrong order would be worse than a loss.
            return newer if is_ordered else newer[-1:]
        later = []
        # Log4j counts upward, so these names may be those of older files.
        for path in neighbors.list_after(own):
            has_changed = neighbors.namesakes[path].st_mtime_ns > self._modified
            if has_changed or not self._is_older(path):
                later.append(path)
        return later

    def _open_following(self) -> tuple[Path, IO[bytes], Neighbors] | None:
        """Opens the next file that has any bytes, if the open one has been rotated."""
        if self._is_live():
            return None
        neighbors = Neighbors(self.path)
        if self._later[0] != neighbors.rotated:
            self._later = (
                neighbors.rotated,
                self._list_later(neighbors, self._locate_own(neighbors)),
            )
        for path in (*self._later[1], self.path):
            with suppress(FileNotFoundError):
                file = _open(path) if path != self.path else open_shared(path)
                is_first = self._file is None and path == self.path
                is_readable = is_first or _read_at(file, 0, 1)
                # Another rotation since the listing would have put another file under this name.
                if is_readable and Neighbors(self.path).rotated == neighbors.rotated:
                    self._later = None, []
                    return path, file, neighbors
                file.close()
        return None


def _stat(path: Path) -> os.stat_result | None:
    try:
        return path.stat()
    except FileNotFoundError, NotADirectoryError:
        return None


def _read_at(file: IO[bytes], offset: int, size: int) -> bytes:
    file.seek(offset)
    return file.read(min(size, max(0, os.fstat(file.fileno()).st_size - offset)))


def _open(path: Path) -> IO[bytes]:
    """Opens a rotated file. A compressed one is unpacked into a temporary file."""
    file = open_shared(path)
    if not compression_of(file.read(10)):
        return file
    unpacked = tempfile.TemporaryFile(buffering=0)  # noqa: SIM115 (the caller closes it)
    try:
        # Offsets must stay those of the original.
        with decompressed(file, str(path), keep_hole=True) as stream:
            shutil.copyfileobj(stream, unpacked)
    except BaseException:
        unpacked.close()
        raise
    return unpacked


class Feed:
    """A log that another thread writes into memory.

    limit: the writer waits while this many bytes are unread.
    """

    exists = True

    def __init__(self, limit: float = float("inf")) -> None:
        self._limit = limit
        self._buffer = bytearray()
        self._is_closed = False
        self._changed = threading.Condition()
        self._has_begun = False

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
        """Appends bytes. Only text can be followed, so zeros at its start are always a hole."""
        with self._changed:
            if not self._has_begun:
                data = data.lstrip(b"\0")
                self._has_begun = bool(data)
            self._changed.wait_for(lambda: len(self._buffer) < self._limit)
            self._buffer += data

    def close(self) -> None:
        """Ends the log."""
        self._is_closed = True

    def checkpoint(self) -> dict[str, Any]:
        """What has been read cannot be read again, so there is no position."""
        return {}

    def read(self, size: int) -> Chunk:
        """Returns at most `size` new bytes."""
        with self._changed:
            is_closed = self._is_closed
            is_full = len(self._buffer) >= self._limit
            data = bytes(memoryview(self._buffer)[:size])
            del self._buffer[:size]
            self._changed.notify()
            return Chunk(data, is_full or bool(self._buffer), is_closed and not self._buffer)
