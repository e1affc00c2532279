"""Decompresses files, which are recognized by their first bytes and never by their names.

Damaged or truncated data are an error, since nobody can tell what is missing. The standard library's file objects
would silently drop a damaged second stream, so they are not used.
"""

from __future__ import annotations

import io
import re
import zlib
from collections.abc import Callable, Iterator
from functools import partial
from typing import IO, Any

import pyarrow as pa

from tracekit.errors import TracekitError
from tracekit.trace.memory import MINIMUM, installed, too_large

BLOCK = 1 << 18
MAX_RATIO, SMALL = 10_000, 1 << 28
"""Contents may be this many times the size of their file, or this many bytes if that is more."""
ALWAYS_FITS = MINIMUM // 2
"""Smaller contents fit wherever tracekit runs, so the system is not asked about its memory."""
SUFFIXES = r"(?i)\.(gz|zst|zstd|xz|bz2|lz4)$"
MAGIC = re.compile(
    rb"(?P<gzip>\x1f\x8b)|(?P<zstd>\x28\xb5\x2f\xfd|\x50\x2a\x4d\x18)|(?P<xz>\xfd7zXZ\0)"
    rb"|(?P<bzip2>BZh[1-9](?:1AY&SY|\x17rE8P\x90))|(?P<lz4>\x04\x22\x4d\x18)"
)


def compression_of(start: bytes) -> str | None:
    """Names the compression of a file, given its first ten bytes."""
    match = MAGIC.match(start)
    return match and match.lastgroup


def decompressed(source: IO[bytes], at: str) -> IO[bytes]:
    """Returns a stream of the contents of a seekable file, which it closes.

    Reading may raise TracekitError: TK202 if the data are damaged, TK117 if they expand too much.
    """
    compression = compression_of(source.read(10))
    source.seek(0)
    return source if compression is None else io.BufferedReader(_Decompressed(source, compression, at))


def limit_expansion(size: int, compressed: int, at: str) -> None:
    """Raises TracekitError TK117 if contents are too large for the compressed file or archive that holds them."""
    if size > (limit := max(SMALL, MAX_RATIO * compressed)):
        raise TracekitError(
            "TK117", "the file's compression ratio is too high for a log", at=at,
            found=f"{compressed:,} bytes that expand to more than {limit / 1e6:,.0f} MB",
            want=f"at most {MAX_RATIO:,} times the size of the file",
            help="if you trust it, unpack it and name the files that you need",
        )  # fmt: skip


def limit_in_memory(size: int, at: str) -> None:
    """Raises TracekitError TK114 if contents that are unpacked in memory would take more than half of it."""
    if size > ALWAYS_FITS and size > (limit := installed() // 2):
        error = too_large(at, f"more than {limit / 1e6:,.0f} MB of contents")
        error.want, error.help = "at most half of the memory", "save the contents as plain files, and name those"
        raise error


def read_all(stream: IO[bytes], at: str) -> bytes:
    """Reads a stream to its end. Raises TracekitError like `limit_in_memory`."""
    contents = io.BytesIO()
    while block := stream.read(16 * BLOCK):
        limit_in_memory(contents.tell() + len(block), at)
        contents.write(block)
    return contents.getvalue()


class _Decompressed(io.RawIOBase):
    def __init__(self, source: IO[bytes], compression: str, at: str) -> None:
        self.source, self.compression, self.at = source, compression, at
        self.compressed, self.given = source.seek(0, io.SEEK_END), 0
        source.seek(0)
        self.blocks, self.rest = _blocks(source, compression), memoryview(b"")

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        try:
            self.rest = self.rest or memoryview(next(self.blocks, b""))
        except EOFError:
            summary = f"the {self.compression} data is truncated"
            raise TracekitError("TK202", summary, at=self.at, help="the copy may be incomplete") from None
        except (OSError, zlib.error) as error:
            summary = f"the {self.compression} data is damaged"
            raise TracekitError("TK202", summary, at=self.at, found=str(error), help="copy the file again") from None
        size = min(len(buffer), len(self.rest))
        self.given += size
        limit_expansion(self.given, self.compressed, self.at)
        buffer[:size], self.rest = self.rest[:size], self.rest[size:]
        return size

    def close(self) -> None:
        self.source.close()
        super().close()


def _blocks(source: IO[bytes], compression: str) -> Iterator[bytes]:
    if compression == "gzip":
        yield from _members(source, partial(zlib.decompressobj, wbits=31))
    elif compression == "xz":
        import lzma

        try:
            yield from _members(source, lzma.LZMADecompressor)
        except lzma.LZMAError as error:
            raise OSError(error) from None
    else:
        with pa.CompressedInputStream(source, "bz2" if compression == "bzip2" else compression) as stream:
            yield from iter(partial(stream.read, BLOCK), b"")


def _members(source: IO[bytes], new_decompressor: Callable[[], Any]) -> Iterator[bytes]:
    """Yields the contents of concatenated streams, between which there may be zeros."""
    data = b""
    while data := data or source.read(BLOCK):
        if not (data := data.lstrip(b"\0")):
            continue
        member = new_decompressor()
        while not member.eof:
            block = member.decompress(data, BLOCK)
            data = getattr(member, "unconsumed_tail", b"")  # lzma keeps its unread input itself
            if block:
                yield block
            elif not (member.eof or data or (data := source.read(BLOCK))):
                raise EOFError
        data = member.unused_data
