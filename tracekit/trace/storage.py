"""Object storage, such as ``s3://bucket/run``. Readers get its objects as paths, so each of them can read there."""

from __future__ import annotations

import io
import os
from collections.abc import Iterator
from contextlib import contextmanager
from fnmatch import fnmatchcase
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Any, Self

from tracekit.errors import TracekitError

if TYPE_CHECKING:
    _SystemPath = Path
else:
    _SystemPath = type(Path())  # Path itself can be subclassed only from Python 3.12 on

S3 = "s3://"
BUFFER = 1 << 18
"""The least that one request downloads."""
SETTINGS = "check the address, and the settings AWS_ACCESS_KEY_ID, AWS_PROFILE, AWS_REGION and AWS_ENDPOINT_URL"


def as_path(name: str | os.PathLike[str]) -> Path:
    """Returns the path of a file or of an address in object storage."""
    if isinstance(name, Path):
        return name
    return RemotePath(name) if os.fspath(name).startswith(S3) else Path(name)


def file_system(location: str) -> tuple[Any, str]:
    """Returns the Arrow file system of a path or an address, and the path within it.

    Raises TracekitError TK115 if the storage cannot be reached.
    """
    import pyarrow.fs

    if not location.startswith(S3):
        return pyarrow.fs.LocalFileSystem(), location
    key, settings = location.removeprefix(S3).strip("/"), os.environ
    endpoint = settings.get("AWS_ENDPOINT_URL_S3") or settings.get("AWS_ENDPOINT_URL")
    with _reaching(location):
        return _s3(
            key.partition("/")[0], endpoint, settings.get("AWS_REGION") or settings.get("AWS_DEFAULT_REGION")
        ), key


@cache
def _s3(bucket: str, endpoint: str | None, region: str | None) -> Any:
    """Arrow finds the keys as the AWS tools do. It asks AWS for a bucket's region only if nothing else is set."""
    from pyarrow.fs import S3FileSystem, resolve_s3_region

    region = region or ("us-east-1" if endpoint else resolve_s3_region(bucket))
    return S3FileSystem(endpoint_override=endpoint, region=region, connect_timeout=10, request_timeout=60)


@contextmanager
def _reaching(location: str) -> Iterator[None]:
    try:
        yield
    except (OSError, ValueError) as error:
        raise TracekitError(
            "TK115", "cannot read from object storage", at=location, found=str(error), help=SETTINGS
        ) from None


class VirtualPath(_SystemPath):
    """A path that need not be on a disk. A subclass says how to open and list it."""

    def __str__(self) -> str:
        text = super().__str__()
        address = text.replace(os.sep, "/")
        return S3 + address.removeprefix("s3:").lstrip("/") if address.startswith("s3:/") else text

    def glob(self, pattern: str, **options: Any) -> Iterator[Self]:  # type: ignore[override]
        """Yields the paths below that match a pattern without ``**``."""
        first, _, rest = pattern.partition("/")
        for path in self.iterdir() if self.is_dir() else ():
            if fnmatchcase(path.name, first):
                yield from path.glob(rest) if rest else [path]


class RemotePath(VirtualPath):
    """An object, or a prefix that acts as a folder. Every method may raise TracekitError TK115."""

    _listed: Any = None

    def _info(self) -> Any:
        if self._listed is None:
            files, key = file_system(str(self))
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
        """Yields what a folder contains."""
        from pyarrow.fs import FileSelector

        files, key = file_system(str(self))
        with _reaching(str(self)):
            entries = files.get_file_info(FileSelector(key))
        for entry in entries:
            path = self / entry.base_name
            path._listed = entry
            yield path

    def open(self, mode: str = "r", *args: Any, **options: Any) -> Any:
        """Opens an object for reading. Only what is read is downloaded."""
        with _reaching(str(self)):
            files, key = file_system(str(self))
            stream = io.BufferedReader(_Download(files.open_input_file(key), str(self)), BUFFER)
        return stream if "b" in mode else io.TextIOWrapper(stream, "utf-8")


class _Download(io.RawIOBase):
    """Tells a failed download from a damaged file."""

    def __init__(self, file: Any, location: str) -> None:
        self.file, self.location, self.position = file, location, 0

    def readable(self) -> bool:
        return True

    def seekable(self) -> bool:
        return True

    def seek(self, offset: int, whence: int = io.SEEK_SET) -> int:
        self.position = offset + (0, self.position, self.file.size())[whence]
        return self.position

    def readall(self) -> bytes:
        return self._next(self.file.size())

    def readinto(self, buffer: Any) -> int:
        data = self._next(len(buffer))
        buffer[: len(data)] = data
        return len(data)

    def _next(self, size: int) -> bytes:
        size = min(size, self.file.size() - self.position)
        with _reaching(self.location):
            data: bytes = self.file.read_at(size, self.position) if size > 0 else b""
            if len(data) < size:
                raise OSError("the download ended early")
        self.position += len(data)
        return data

    def close(self) -> None:
        self.file.close()
        super().close()
