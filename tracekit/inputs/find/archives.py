"""Opens archives as folders and pipes as files, and names the binary files tracekit cannot read."""

from __future__ import annotations

import io
import re
import sys
import zlib
from collections.abc import Callable, Iterable, Iterator
from copy import copy
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from tracekit.base.nesting import MAX_DEPTH
from tracekit.errors import ErrorKind, TracekitError
from tracekit.inputs.open.compression import (
    BLOCK,
    Expansion,
    compression_of,
    decompressed,
    limit_expansion,
    limit_in_memory,
    read_all,
)
from tracekit.inputs.open.memory_files import MemoryPath
from tracekit.inputs.open.text import open_binary, read_binary, size_of
from tracekit.trace.parquet import MAGIC

if TYPE_CHECKING:
    import zipfile

Member = tuple[str, int, Callable[[], bytes] | str | None]
"""An entry's name, its size, and what reads it. A hard link has an earlier file's name there, and a
folder has None."""

MAX_MEMBERS = 100_000
MAX_TAR_HEADER = 1 << 17
"""The limit on a tar entry's long name or attributes. Python may need quadratic time to parse
them."""
TAR = rb"(?s).{257}ustar[\0 ]"
ZIP = rb"PK(?:\x03\x04|\x05\x06)"
AS_CSV = "save the sheet as CSV, and name that file"
OFFICE = ZIP + rb"(?s:.{26})(?:\[Content_Types\]\.xml|_rels/|docProps/|xl/|mimetype)"
OFFICE_SUFFIXES = (".xlsx", ".xlsm", ".xlsb", ".ods", ".docx", ".numbers")
SPREADSHEET = ("a spreadsheet or another office document", AS_CSV)
BINARIES = (
    (rb"\xd0\xcf\x11\xe0", "an Excel 97 workbook (xls), or another office document", AS_CSV),
    (rb"JEPSEN", "Jepsen's own store (test.jepsen)", "name history.edn, which Jepsen writes to the same folder"),
    (rb"SQLite format 3\0", "an SQLite database", "export the table: sqlite3 -csv -header FILE 'select * from TABLE'"),
    (rb"(?s).{8}DUCK", "a DuckDB database", "export the table: COPY my_table TO 'run.parquet'"),
    (rb"ARROW1|FEA1", "an Arrow or Feather file", "save it as Parquet, or pass the table to tracekit.analyze"),
    (rb"Obj\x01", "an Avro file", "save it as Parquet, or as JSON Lines: avro-tools tojson FILE"),
    (rb"ORC[\0-\x1f]", "an ORC file", "save it as Parquet"),
    (rb"\x80[\x04\x05]\x95", "a Python pickle", "load it yourself, and pass the table to tracekit.analyze"),
    (rb"LPKSHHRH", "a systemd journal", "print it: journalctl --file FILE -o short-iso-precise > run.log"),
    (rb"\xd4\xc3\xb2\xa1|\xa1\xb2\xc3\xd4|\n\r\r\n", "a packet capture", "export a table: tshark -r FILE -T fields"),
    (rb"7z\xbc\xaf|Rar!\x1a", "a 7z or RAR archive", "unpack it, or pack the logs with tar or zip"),
    (rb"\xff\x06\0\0sNaPpY|\x1f\x9d", "compressed with Snappy or compress", "decompress it first"),
    (rb"%PDF-|\x89PNG|\xff\xd8\xff|\{\\rtf", "an image or a document", "save the log as plain text"),
)  # fmt: skip
"""Each kind's first bytes, what it is, and what to do with it."""
FRESSIAN = (
    "a history in Fressian",
    "name history.edn, which Jepsen writes to the same folder; or print the history as EDN",
)
"""Fressian has no signature, so it is known by its extension."""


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
    if re.match(TAR, start) or (re.match(ZIP, start) and not _is_office(path, start)):
        return MemoryPath.of_folder(path, _read_archive(path, is_tar=not start.startswith(b"PK")))
    return path if is_seekable else _seekable(path)


def _is_office(path: Path, start: bytes) -> bool:
    return bool(
        re.match(OFFICE, start) or (re.match(ZIP, start) and path.suffix.lower() in OFFICE_SUFFIXES)
    )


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
    import tarfile
    import zipfile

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
    import tarfile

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
    import zipfile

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
    import zipfile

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


def refuse_container(path: Path, head: bytes) -> None:
    """Raises TracekitError TK201 if an `opened` and decompressed file is still a container."""
    # it is never skipped
    if re.match(TAR, head) or (re.match(ZIP, head) and not _is_office(path, head)):
        raise TracekitError(
            "TK201",
            "the file is an archive inside an archive",
            at=str(path),
            help="unpack the outer one",
        )
    if compression_of(head):  # neither is this
        raise TracekitError(
            "TK201", "the file is compressed twice", at=str(path), help="decompress it once"
        )


def refuse_known_binary(path: Path, head: bytes) -> None:
    """Raises TracekitError TK201 if a file is one of `BINARIES`, naming its kind and what to do."""
    refuse_container(path, head)
    known = next((entry[1:] for entry in BINARIES if re.match(entry[0], head)), None)
    known = SPREADSHEET if _is_office(path, head) else known
    if known := known or (FRESSIAN if ".fressian" in path.suffixes else None):
        raise TracekitError(
            "TK201",
            f"the file is {known[0]}",
            at=str(path),
            help=known[1],
            kind=ErrorKind.FOREIGN_BINARY,
        )
