"""Presents tar and zip archives as folders, and pipes as files."""

import io
import re
import sys
import zlib
from collections.abc import Callable, Iterable, Iterator
from copy import copy
from functools import partial
from pathlib import Path
from typing import Any
lazy import tarfile
lazy import zipfile

from tracekit.base.nesting import MAX_DEPTH
from tracekit.errors import TracekitError
from tracekit.inputs.open.compression import (
    BLOCK,
    Expansion,
    compression_of,
    decompressed,
    limit_expansion,
    limit_in_memory,
    read_all,
)
from tracekit.inputs.open.files import open_binary, read_binary, size_of
from tracekit.inputs.open.memory_files import MemoryPath
from tracekit.inputs.recognize.binaries import TAR, ZIP, is_office
from tracekit.trace.parquet import MAGIC

Member = tuple[str, int, Callable[[], bytes] | str | None]
"""An entry's name, its size, and what reads it. A hard link has an earlier file's name there, and a
folder has None."""

MAX_MEMBERS = 100_000
MAX_TAR_HEADER = 1 << 17
"""The limit on a tar entry's long name or attributes. Python may need quadratic time to parse
them."""


def is_pipe(path: Path) -> bool:
    """Whether a path is standard input or a pipe, which can be read only once."""
    return str(path) == "-" or (not isinstance(path, MemoryPath) and path.is_fifo())


def opened(path: Path) -> Path:
    """Returns an archive as a folder, a pipe as a file, and anything else as it is.

    Nothing is written to disk.

    Raises
    ------
    TracekitError: TK101, TK114 or TK117 if the contents exceed a limit, TK202 if they are damaged.
    """
    if str(path) == "-":
        path = MemoryPath.of_file(Path("stdin"), read_all(sys.stdin.buffer, "stdin"))
    elif is_pipe(path):
        with path.open("rb") as stream:
            path = MemoryPath.of_file(Path(path.name), read_all(stream, str(path)))
    elif isinstance(path, MemoryPath):
        return _seekable(path)
    elif not path.exists():
        archive = next((parent for parent in path.parents if parent.is_file()), None)
        return opened(archive) / Path(*path.parts[len(archive.parts) :]) if archive else path
    if not path.is_file():
        return path
    with open_binary(path) as stream:
        start = stream.read(512)
        is_seekable = stream.seekable()
    if re.match(TAR, start) or (re.match(ZIP, start) and not is_office(path, start)):
        return MemoryPath.of_folder(path, _read_archive(path, is_tar=not start.startswith(b"PK")))
    return path if is_seekable else _seekable(path)


def _seekable(path: Path) -> Path:
    """Parquet is read from its end, so a compressed file of it is decompressed at once."""
    if not path.is_file():
        return path
    with open_binary(path) as stream:
        needs_copy = not stream.seekable() and stream.read(len(MAGIC)) == MAGIC
    return MemoryPath.of_file(path, read_binary(path)) if needs_copy else path


def _read_archive(path: Path, is_tar: bool) -> dict[tuple[str, ...], bytes]:
    """Returns the regular files in an archive, by the parts of their paths.

    Symbolic links are left out.
    """
    import lzma

    compressed = size_of(path)[0]
    expansion = Expansion(compressed, str(path))
    files: dict[tuple[str, ...], bytes] = {}
    try:
        for number, (name, size, read) in enumerate(
            _tar_members(path) if is_tar else _zip_members(path), 1
        ):
            if number > MAX_MEMBERS:
                raise _past_limit(path, f"more than {MAX_MEMBERS:,} files and folders")
            if read is None:
                continue
            if len(_parts(name)) > MAX_DEPTH:
                raise _past_limit(path, f"a path that is more than {MAX_DEPTH} levels deep")
            linked = files.get(_parts(read), b"") if isinstance(read, str) else b""
            total = expansion.size + max(size, len(linked))
            limit_expansion(total, compressed, str(path))
            limit_in_memory(total, str(path))
            contents = linked if isinstance(read, str) else read()
            expansion.add(contents)
            if _parts(name) and files.setdefault(_parts(name), contents) != contents:
                summary = f"the archive has two different files named {'/'.join(_parts(name))}"
                raise TracekitError(
                    "TK202",
                    summary,
                    at=str(path),
                    help="give each file in the archive a different name",
                )
    except (
        tarfile.TarError,
        zipfile.BadZipFile,
        zlib.error,
        lzma.LZMAError,
        EOFError,
        OSError,
        ValueError,
    ) as error:
        raise TracekitError(
            "TK202", "the archive is damaged", at=str(path), found=str(error), help="copy it again"
        ) from None
    except RuntimeError as error:  # a password, or a rare method of compression
        raise TracekitError(
            "TK202",
            "cannot open the archive",
            at=str(path),
            found=str(error).rpartition("> ")[2],
            help="unpack it, and name the folder",
        ) from None
    _limit_inner_expansion(files.values(), compressed, str(path))
    return files


def _past_limit(path: Path, what: str) -> TracekitError:
    return TracekitError(
        "TK117", f"the archive has {what}", at=str(path), help="unpack the files that you need"
    )


def _limit_inner_expansion(files: Iterable[bytes], compressed: int, at: str) -> None:
    """Keeps two layers of compression from multiplying their limits.

    Real data shrink only once, and cost nothing.
    """
    inner = [data for data in files if compression_of(data)]
    expansion = Expansion(compressed, at)
    for data in inner if sum(map(len, inner)) > 2 * compressed else ():
        with decompressed(io.BytesIO(data), at, keep_hole=True) as stream:
            try:
                while block := stream.read(BLOCK):
                    expansion.add(block)
            except TracekitError as error:
                if error.code != "TK202":  # The reader of a damaged file reports it, with its name.
                    raise


def _parts(name: str) -> tuple[str, ...]:
    return tuple(part for part in re.split(r"[/\\]", name) if part not in ("", ".", ".."))


def _tar_members(path: Path) -> Iterator[Member]:
    class StrictHeader(tarfile.TarInfo):
        """By default, a damaged or missing header silently ends the archive."""

        @classmethod
        def fromtarfile(cls, archive: tarfile.TarFile) -> StrictHeader:
            try:
                return super().fromtarfile(archive)
            except tarfile.HeaderError as error:
                if type(error).__name__ == "EOFHeaderError":
                    raise
                raise tarfile.ReadError(f"{error} at byte {archive.offset:,}") from None

        def _proc_member(self, archive: tarfile.TarFile) -> Any:
            """The hook for subclasses, between an entry's header and what follows it."""
            if self.type in b"gxKLX" and not 0 <= self.size <= MAX_TAR_HEADER:
                raise _past_limit(path, f"a header of more than {MAX_TAR_HEADER:,} bytes")
            return super()._proc_member(archive)  # type: ignore[misc]

    with (
        open_binary(path) as stream,
        tarfile.open(fileobj=stream, mode="r|", tarinfo=StrictHeader) as archive,
    ):
        for member in archive:
            if member.islnk():
                yield member.name, 0, member.linkname
            elif member.isfile() and (contents := archive.extractfile(member)):
                yield member.name, member.size, contents.read
            else:
                yield member.name, 0, None
        while block := stream.read(BLOCK):  # reading to the end also verifies the checksum
            if block.strip(b"\0"):
                raise tarfile.ReadError("there is more data after the end of the archive")


def _zip_members(path: Path) -> Iterator[Member]:
    with open_binary(path) as stream:
        seekable = stream if stream.seekable() else io.BytesIO(read_all(stream, str(path)))
        with zipfile.ZipFile(seekable) as archive:
            for member in archive.infolist():
                is_file = not member.is_dir() and member.external_attr >> 28 != 0o12
                yield (
                    member.filename,
                    member.file_size,
                    partial(_unzip, archive, member, path) if is_file else None,
                )


def _unzip(archive: zipfile.ZipFile, member: zipfile.ZipInfo, path: Path) -> bytes:
    """Reads at most the declared size.

    Except for deflate, `zipfile` would expand all that it reads at once.
    """
    if member.compress_type != zipfile.ZIP_BZIP2:
        step = 4096 if member.compress_type == zipfile.ZIP_LZMA else member.file_size + 1
        with archive.open(member) as stream:
            return b"".join(iter(partial(stream.read, step), b""))
    raw = copy(member)
    raw.compress_type = zipfile.ZIP_STORED
    raw.file_size = member.compress_size
    del raw.CRC
    with decompressed(io.BytesIO(archive.read(raw)), str(path), keep_hole=True) as stream:
        contents = stream.read(member.file_size + 1)
    if len(contents) != member.file_size or zlib.crc32(contents) != member.CRC:
        raise zipfile.BadZipFile(f"{member.filename} does not match its declared size or checksum")
    return contents
