"""Tells whether a file still has the lines that it had when a run was read from it."""

import hashlib
import zlib
from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from typing import NamedTuple

from tracekit.trace.files.storage import VirtualPath

SAMPLE = 4096
"""How many bytes at each end of a file are compared."""


class Fingerprint(NamedTuple):
    """A file's size, the time of its last change, and a checksum of both of its ends."""

    path: Path
    size: int
    modified_ns: int
    checksum: int

    def still_matches(self) -> bool:
        """Whether the file is unchanged, or has only grown as a live log does."""
        with suppress(OSError):
            status = self.path.stat()
            may_match = status.st_size > self.size or status.st_mtime_ns == self.modified_ns
            return may_match and _sum_ends(self.path, self.size) == self.checksum
        return False


def take_fingerprint(path: Path) -> Fingerprint | None:
    """Returns the fingerprint of a regular file on disk, and None for anything else."""
    with suppress(OSError):
        if not isinstance(path, VirtualPath) and path.is_file():
            status = path.stat()
            return Fingerprint(
                path, status.st_size, status.st_mtime_ns, _sum_ends(path, status.st_size)
            )
    return None


def digest_of(path: Path) -> str:
    """Returns a file's hexadecimal SHA-256. The runs in one file share the work."""
    status = path.stat()
    return _hash_version(path, (take_fingerprint(path), status.st_ino, status.st_ctime_ns))


@lru_cache(maxsize=64)
def _hash_version(path: Path, version: object) -> str:
    """version: whatever changes when the file does."""
    with path.open("rb") as stream:
        return hashlib.file_digest(stream, "sha256").hexdigest()


def _sum_ends(path: Path, size: int) -> int:
    length = min(size, SAMPLE)
    with path.open("rb") as file:
        head = file.read(length)
        file.seek(size - length)
        return zlib.crc32(head + file.read(length))
