"""Object storage, such as ``s3://bucket/run``.

Readers get its objects as paths, so each of them can read there.

botocore finds the AWS settings and reads the objects. Arrow's file system, which only holds scratch
files, rejects or rewrites keys with ``//`` or ``/./``, so it cannot read every log.
"""

import io
import os
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache, cached_property
from pathlib import Path
from typing import Any, Literal, Self

lazy from botocore import UNSIGNED
lazy from botocore.config import Config
lazy from botocore.exceptions import BotoCoreError, ClientError
lazy from botocore.session import Session
lazy from pyarrow.fs import LocalFileSystem, S3FileSystem

from tracekit.base.globs import find_matches
from tracekit.errors import TracekitError

S3 = "s3://"
SCHEMES = (S3, "s3a://", "s3n://")
"""Hadoop and Spark have their own names for the same storage."""
NAMELESS = ("", ".", "..")
"""In a key, these are segments like any other, but `Path` would drop or resolve them."""
VERBATIM = "\uffff"
"""Precedes such a segment among the parts of a path. It is not a valid character, and is never
shown."""
BUFFER = 1 << 18
"""The least that one request downloads."""
CONNECT_S = 10
REQUEST_S = 60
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
    return RemotePath(S3, *map(_mark, segments))


def _mark(segment: str) -> str:
    return VERBATIM + segment if segment in NAMELESS else segment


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
    if not is_remote(location):
        return LocalFileSystem(), location
    path = location.partition("://")[2].strip("/")
    with _reaching(location):
        return _connect_arrow(_client(), path.partition("/")[0]), path


@cache
def _connect_arrow(client: Any, bucket: str) -> Any:
    """Returns Arrow's file system for a bucket. Unlike the client, it needs the bucket's region."""
    server = _client(client.head_bucket(Bucket=bucket).get("BucketRegion")).meta
    return S3FileSystem(
        endpoint_override=server.endpoint_url,
        region=server.region_name,
        connect_timeout=CONNECT_S,
        request_timeout=REQUEST_S,
    )


def _client(region: str | None = None) -> Any:
    """Returns a client with the current settings. A program may change them between analyses."""
    variables = frozenset((name, os.environ[name]) for name in os.environ if name[:4] == "AWS_")
    return _connect(region or os.environ.get("AWS_REGION") or None, variables)


@cache
def _connect(region: str | None, variables: frozenset[tuple[str, str]]) -> Any:
    session = Session()
    config = Config(
        connect_timeout=CONNECT_S,
        read_timeout=REQUEST_S,
        signature_version=None if session.get_credentials() else UNSIGNED,  # for public buckets
    )
    return session.create_client("s3", region, config=config)


@contextmanager
def _reaching(location: str) -> Iterator[None]:
    try:
        yield
    except (OSError, ValueError, BotoCoreError, ClientError) as error:
        raise TracekitError(
            "TK115", "cannot read from object storage", at=location, found=str(error), help=SETTINGS
        ) from None


@contextmanager
def _ignoring_absence() -> Iterator[None]:
    try:
        yield
    except ClientError as error:
        if error.response["ResponseMetadata"]["HTTPStatusCode"] != 404:
            raise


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

    @cached_property
    def _kind(self) -> Literal["object", "folder"] | None:
        with _reaching(str(self)), _ignoring_absence():
            if len(self.parts) > 2 and _client().head_object(**self._as_object()):
                return "object"
        with _reaching(str(self)), _ignoring_absence():
            page = _client().list_objects_v2(**self._as_folder(), MaxKeys=1)
            if len(self.parts) == 2 or "Contents" in page or "CommonPrefixes" in page:
                return "folder"
        return None

    def _as_object(self) -> dict[str, str]:
        bucket, _, key = str(self).removeprefix(S3).partition("/")
        return {"Bucket": bucket, "Key": key}

    def _as_folder(self) -> dict[str, str]:
        bucket, _, prefix = f"{self}/".removeprefix(S3).partition("/")
        return {"Bucket": bucket, "Prefix": prefix, "Delimiter": "/"}

    def absolute(self) -> Self:
        """Returns the address, which is the same everywhere."""
        return self

    def exists(self, **options: Any) -> bool:
        """Whether there is an object with this name or prefix."""
        return self.is_file() or self.is_dir()

    def is_file(self, **options: Any) -> bool:
        """Whether there is an object with this name."""
        return len(self.parts) > 2 and self._kind == "object"

    def is_dir(self, **options: Any) -> bool:
        """Whether objects have this prefix."""
        return len(self.parts) > 1 and self._kind == "folder"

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
        folder = self._as_folder()
        paths = []
        with _reaching(str(self)):
            for page in _client().get_paginator("list_objects_v2").paginate(**folder):
                for entry in page.get("Contents", ()):
                    name = entry["Key"].removeprefix(folder["Prefix"])
                    if name:  # An object without a name only marks the folder.
                        paths.append(self._make_entry(name, "object"))
                for entry in page.get("CommonPrefixes", ()):
                    name = entry["Prefix"].removeprefix(folder["Prefix"]).removesuffix("/")
                    paths.append(self._make_entry(name, "folder"))
        return paths

    def _make_entry(self, name: str, kind: Literal["object", "folder"]) -> Self:
        path = self / _mark(name)
        path._kind = kind
        return path

    def open(self, mode: str = "r", *args: Any, **options: Any) -> Any:
        """Opens an object for reading. Only what is read is downloaded."""
        stream = io.BufferedReader(_Download(self._as_object(), str(self)), BUFFER)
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

    def __init__(self, address: dict[str, str], location: str) -> None:
        self.address = address
        self.location = location
        with _reaching(location):
            self.size = _client().head_object(**address)["ContentLength"]

    def read_range(self, position: int, size: int) -> bytes:
        wanted = f"bytes={position}-{position + size - 1}"
        with _reaching(self.location):
            data: bytes = _client().get_object(**self.address, Range=wanted)["Body"].read()
            if len(data) < size:
                raise OSError("the download ended early")
        return data
