"""Object storage, such as ``s3://bucket/run``.

Readers get its objects as paths, so each of them can read there.
"""

import io
import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Self

lazy from pyarrow.fs import FileSelector

from tracekit.base.globs import find_matches
from tracekit.errors import TracekitError
lazy from tracekit.trace.files import s3

S3 = "s3://"
SCHEMES = (S3, "s3a://", "s3n://")
"""Hadoop and Spark have their own names for the same storage."""
NAMELESS = ("", ".", "..")
"""In a key, these are segments like any other, but `Path` and Arrow would drop or reject them."""
VERBATIM = "\uffff"
"""Precedes such a segment among the parts of a path. It is not a valid character, and is never
shown."""
BUFFER = 1 << 18
"""The least that one request downloads."""
SETTINGS = (
    "check the address, and the settings AWS_ACCESS_KEY_ID, AWS_PROFILE, "
    "AWS_REGION and AWS_ENDPOINT_URL"
)


def is_remote(name: str) -> bool:
    """Whether a name is an address in object storage."""
    return name.startswith(SCHEMES)


def identify(name: str | Path) -> str:
    """Returns a string that is the same for all names of one file or folder."""
    return str(name) if is_remote(str(name)) else os.path.realpath(name)


def as_path(name: str | os.PathLike[str]) -> Path:
    """Returns the path of a file or of an address in object storage.

    In an address, ``//`` means ``/`` unless the bucket has such keys. Finding that out may raise
    TracekitError TK115.
    """
    if isinstance(name, Path):
        return name
    address = os.fspath(name)
    if not is_remote(address):
        return Path(address)
    segments = address.partition("://")[2].strip("/").split("/")
    return _join_verbatim(segments) if _is_verbatim(segments) else RemotePath(S3, *segments)


def _join_verbatim(segments: list[str]) -> RemotePath:
    return RemotePath(
        S3, *(VERBATIM + segment if segment in NAMELESS else segment for segment in segments)
    )


def _is_verbatim(segments: list[str]) -> bool:
    """Whether an address has nameless segments that the keys in its bucket have too."""
    positions = [
        position for position in range(1, len(segments) - 1) if segments[position] in NAMELESS
    ]
    if not positions:
        return False
    try:
        entries = RemotePath(S3, *segments[: positions[0]]).list_entries()
    except TracekitError:  # One may be allowed to read objects but not to list them.
        return False
    if not any(entry.name.startswith(VERBATIM) for entry in entries):
        return False
    return _join_verbatim(segments[: positions[-1] + 2]).exists()


def file_system(location: str) -> tuple[Any, str]:
    """Returns the Arrow file system of a path or an address, and the path within it.

    Raises TracekitError TK115 if the storage cannot be reached.
    """
    import pyarrow.fs

    if not is_remote(location):
        return pyarrow.fs.LocalFileSystem(), location
    return RemotePath(S3, location.partition("://")[2].strip("/")).connect()


@contextmanager
def _reaching(location: str) -> Iterator[None]:
    try:
        yield
    except (OSError, ValueError) as error:
        raise TracekitError(
            "TK115", "cannot read from object storage", at=location, found=str(error), help=SETTINGS
        ) from None


class VirtualPath(Path):
    """A path that need not be on a disk. A subclass says how to open and list it."""

    def __str__(self) -> str:
        text = super().__str__()
        address = text.replace(os.sep, "/")
        if not address.startswith("s3:/"):
            return text
        return S3 + address.removeprefix("s3:").lstrip("/").replace(VERBATIM, "")

    def glob(self, pattern: str, **options: Any) -> Iterator[Path]:  # type: ignore[override]
        """Yields the paths below that match a pattern."""
        return find_matches(self, pattern)


class RemotePath(VirtualPath):
    """An object, or a prefix that acts as a folder. Every method may raise TracekitError TK115."""

    _listed: Any = None

    def connect(self) -> tuple[Any, str]:
        """Returns a file system that can read this path, and the path within it."""
        key = str(self).removeprefix(S3)
        with _reaching(str(self)):
            server = s3.find_server()
            if not any(part.startswith(VERBATIM) for part in self.parts):
                return s3.connect(key.partition("/")[0], server), key
            try:
                return s3.connect_verbatim(server), key
            except ImportError:
                summary = "reading keys that contain // or /./ requires botocore"
                raise TracekitError(
                    "TK115", summary, at=str(self), help="pip install botocore"
                ) from None

    def _info(self) -> Any:
        if self._listed is None:
            files, key = self.connect()
            with _reaching(str(self)):
                self._listed = files.get_file_info(key)
        return self._listed

    def absolute(self) -> Self:
        """Returns the address, which is the same everywhere."""
        return self

    def exists(self, **options: Any) -> bool:
        """Whether there is an object with this name or prefix."""
        return self.is_file() or self.is_dir()

    def is_file(self, **options: Any) -> bool:
        """Whether there is an object with this name."""
        return len(self.parts) > 2 and bool(self._info().is_file)

    def is_dir(self, **options: Any) -> bool:
        """Whether objects have this prefix."""
        return len(self.parts) > 1 and bool(self._info().type.name == "Directory")

    def is_symlink(self) -> bool:
        """Whether this is a link, which no object is."""
        return False

    def iterdir(self) -> Iterator[Self]:  # type: ignore[override]
        """Yields what a folder contains. As on disk, ``run//a.log`` is in the folder ``run``."""
        for entry in self.list_entries():
            if entry.name.startswith(VERBATIM) and entry.is_dir():
                yield from entry.iterdir()
            else:
                yield entry

    def list_entries(self) -> list[Self]:
        """Returns the objects and prefixes that have one more segment, which may be nameless."""
        files, key = self.connect()
        with _reaching(str(self)):
            entries = files.get_file_info(FileSelector(key))
        paths = []
        for entry in entries:
            name = entry.path.removeprefix(key).strip("/")
            path = self / (VERBATIM + name if name in NAMELESS else name)
            path._listed = entry
            paths.append(path)
        return paths

    def open(self, mode: str = "r", *args: Any, **options: Any) -> Any:
        """Opens an object for reading. Only what is read is downloaded."""
        with _reaching(str(self)):
            files, key = self.connect()
            stream = io.BufferedReader(_Download(files.open_input_file(key), str(self)), BUFFER)
        return stream if "b" in mode else io.TextIOWrapper(stream, "utf-8")


class RangeReader(io.RawIOBase):
    """A seekable stream. A subclass sets its size, and says how to read a range of it."""

    size = 0
    _position = 0

    def read_range(self, position: int, size: int) -> bytes:
        """Returns a range that is not empty, and lies within the stream."""
        raise NotImplementedError

    def readable(self) -> bool:
        """Returns True."""
        return True

    def seekable(self) -> bool:
        """Returns True."""
        return True

    def seek(self, offset: int, whence: int = io.SEEK_SET) -> int:
        """Moves the position without reading."""
        origins = {io.SEEK_SET: 0, io.SEEK_CUR: self._position, io.SEEK_END: self.size}
        if whence not in origins:
            raise io.UnsupportedOperation("the stream is not a sparse file")
        self._position = origins[whence] + offset
        return self._position

    def readall(self) -> bytes:
        """Reads the rest as one range."""
        return self._read_next(self.size)

    def readinto(self, buffer: Any) -> int:
        """Fills a buffer, except at the end."""
        data = self._read_next(len(buffer))
        buffer[: len(data)] = data
        return len(data)

    def _read_next(self, size: int) -> bytes:
        size = min(size, self.size - self._position)
        data = self.read_range(self._position, size) if size > 0 else b""
        self._position += len(data)
        return data


class _Download(RangeReader):
    """Tells a failed download from a damaged file."""

    def __init__(self, file: Any, location: str) -> None:
        self.file = file
        self.location = location
        self.size = file.size()

    def read_range(self, position: int, size: int) -> bytes:
        with _reaching(self.location):
            data: bytes = self.file.read_at(size, position)
            if len(data) < size:
                raise OSError("the download ended early")
        return data

    def close(self) -> None:
        self.file.close()
        super().close()
