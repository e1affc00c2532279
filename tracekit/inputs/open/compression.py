"""Decompresses files, which are recognized by their first bytes and never by their names.

Damaged or truncated data are an error, since nobody can tell what is missing.
"""

import io
import re
import zlib
from collections.abc import Iterator
from functools import partial
from typing import IO, Any
lazy import gzip
lazy import lzma

import pyarrow as pa

from tracekit.base.memory import MINIMUM, installed, too_large
from tracekit.errors import TracekitError
from tracekit.inputs.open.holes import measure_hole, skip_hole
from tracekit.trace.files.storage import RangeReader

BLOCK = 1 << 18
# Contents may be this many times the size of their file, or this many bytes if that is more.
MAX_RATIO = 10_000
SMALL = 1 << 28
SHORT_LINE = 4
"""Where lines average fewer bytes than this, they are nearly empty. They hold no events, but each
takes time."""
MAX_SHORT_RATIO = 50
FEW_SHORT_LINES = 4_000_000
"""Contents may have this many nearly empty lines for each byte of their file, or this number if
that is more."""
SAMPLE = 1024
QUICK_TO_MEASURE = 1 << 22
"""A file up to this size is decompressed an extra time if its contents look as if they could exceed
a limit."""
UNPACK = "if you trust it, unpack it and name the files that you need"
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


def decompressed(source: IO[bytes], at: str, *, keep_hole: bool = False) -> IO[bytes]:
    """Returns a stream of the contents of a seekable file, which it closes.

    A hole at their start is skipped.

    Reading may raise TracekitError: TK202 if the data are damaged, TK117 if they expand too much.
    """
    source.seek(0)
    start = source.read(10)
    source.seek(0)
    if compression := compression_of(start):
        blocks = _expand_within_limits(source, compression, at)
        return io.BufferedReader(_Decompressed(source, blocks if keep_hole else skip_hole(blocks)))
    if start.startswith(b"\0") and not keep_hole and (hole := measure_hole(source)):
        return io.BufferedReader(_View(source, hole, closes_source=True))
    source.seek(0)
    return source


class Expansion:
    """Measures what comes out of a compressed file or an archive.

    compressed: the size of that file.
    """

    def __init__(self, compressed: int, at: str) -> None:
        self.compressed = compressed
        self.at = at
        self.size = 0
        self._short_lines = 0

    def is_unusual(self, block: bytes) -> bool:
        """Whether the contents up to this block suggest that the rest may exceed a limit."""
        if self._short_lines * SHORT_LINE > SAMPLE:
            return True
        if self.size <= 4 * BLOCK or self.compressed > QUICK_TO_MEASURE:
            return False
        repeats_itself = block.find(block[:SAMPLE], 1, BLOCK // 4) > 0
        return repeats_itself and bool(block[:SAMPLE].strip(b"\0"))

    def add(self, data: bytes) -> None:
        """Counts the next contents. Raises TracekitError TK117 if they exceed a limit."""
        self.size += len(data)
        limit_expansion(self.size, self.compressed, self.at)
        limit = max(FEW_SHORT_LINES, MAX_SHORT_RATIO * self.compressed)
        for start in range(0, len(data), BLOCK):
            # A sample spares ordinary logs the full count.
            if _count_short_lines(data[start : start + SAMPLE]):
                self._short_lines += _count_short_lines(data[start : start + BLOCK])
            if self._short_lines > limit:
                raise TracekitError(
                    "TK117",
                    "the file expands to too many nearly empty lines for a log",
                    at=self.at,
                    found=(
                        f"{self.compressed:,} bytes that expand to more than {limit:,} such lines"
                    ),
                    want=f"at most {MAX_SHORT_RATIO} for each byte of the file",
                    help=UNPACK,
                )


def _count_short_lines(block: bytes) -> int:
    """Returns the number of lines in a block if they are nearly empty on average, or else 0."""
    lines = block.count(b"\n") or block.count(b"\r")
    return lines if lines * SHORT_LINE > len(block) else 0


def limit_expansion(size: int, compressed: int, at: str) -> None:
    """Raises TracekitError TK117 if contents are too large for their compressed file or archive."""
    if size > (limit := max(SMALL, MAX_RATIO * compressed)):
        raise TracekitError(
            "TK117",
            "the file's compression ratio is too high for a log",
            at=at,
            found=f"{compressed:,} bytes that expand to more than {limit / 1e6:,.0f} MB",
            want=f"at most {MAX_RATIO:,} times the size of the file",
            help=UNPACK,
        )


def limit_in_memory(size: int, at: str) -> None:
    """Raises TracekitError TK114 if contents unpacked in memory would take more than half of it."""
    if size > ALWAYS_FITS and size > (limit := installed() // 2):
        error = too_large(at, f"more than {limit / 1e6:,.0f} MB of contents")
        error.want = "at most half of the memory"
        error.help = "save the contents as plain files, and name those"
        raise error


def read_all(stream: IO[bytes], at: str) -> bytes:
    """Reads a stream to its end. Raises TracekitError like `limit_in_memory`."""
    with io.BytesIO() as contents:  # Otherwise an error's traceback would keep the contents.
        while block := stream.read(16 * BLOCK):
            limit_in_memory(contents.tell() + len(block), at)
            contents.write(block)
        return contents.getvalue()


class _View(RangeReader):
    """A file from some offset on, with a position of its own."""

    def __init__(self, source: IO[bytes], start: int = 0, *, closes_source: bool = False) -> None:
        self.source = source
        self.start = start
        self.closes_source = closes_source
        self.size = source.seek(0, io.SEEK_END) - start

    def read_range(self, position: int, size: int) -> bytes:
        self.source.seek(self.start + position)
        return self.source.read(size)

    def close(self) -> None:
        if self.closes_source:
            self.source.close()
        super().close()


class _Decompressed(io.RawIOBase):
    def __init__(self, source: IO[bytes], blocks: Iterator[bytes]) -> None:
        self.source = source
        self.blocks = blocks
        self.rest = memoryview(b"")
        self.error: TracekitError | None = None

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        if self.error:  # A generator that has failed would look like the end of the file.
            raise self.error
        try:
            self.rest = self.rest or memoryview(next(self.blocks, b""))
        except TracekitError as error:
            self.error = error
            raise
        size = min(len(buffer), len(self.rest))
        buffer[:size] = self.rest[:size]
        self.rest = self.rest[size:]
        return size

    def close(self) -> None:
        self.source.close()
        super().close()


def _expand_within_limits(source: IO[bytes], compression: str, at: str) -> Iterator[bytes]:
    """Yields the contents.

    Parsing is far slower than decompressing, so unusual contents are measured in advance.
    """
    compressed = source.seek(0, io.SEEK_END)
    expansion = Expansion(compressed, at)
    is_measured = False
    for block in _expand(source, compression, expansion):
        if not is_measured and expansion.is_unusual(block):
            for _ in _expand(source, compression, Expansion(compressed, at)):
                pass
            is_measured = True
        yield block


def _expand(source: IO[bytes], compression: str, expansion: Expansion) -> Iterator[bytes]:
    try:
        for block in _blocks(io.BufferedReader(_View(source)), compression):
            expansion.add(block)
            yield block
    except EOFError:
        summary = f"the {compression} data is truncated"
        raise TracekitError(
            "TK202", summary, at=expansion.at, help="the copy may be incomplete"
        ) from None
    except (OSError, zlib.error) as error:
        summary = f"the {compression} data is damaged"
        raise TracekitError(
            "TK202", summary, at=expansion.at, found=str(error), help="copy the file again"
        ) from None


def _blocks(source: IO[bytes], compression: str) -> Iterator[bytes]:
    if compression == "xz":
        try:
            yield from _xz_blocks(source)
        except lzma.LZMAError as error:  # Not every Python has lzma, so only xz may import it.
            raise OSError(error) from None
        return
    if compression == "gzip":
        stream = gzip.open(source)  # noqa: SIM115
    else:
        stream = pa.CompressedInputStream(source, "bz2" if compression == "bzip2" else compression)
    with stream:
        yield from iter(partial(stream.read, BLOCK), b"")


def _xz_blocks(source: IO[bytes]) -> Iterator[bytes]:
    """Yields the contents of concatenated streams, between which there may be zeros.

    `lzma.open` would silently drop a damaged second stream.
    """
    data = b""
    while data := data or source.read(BLOCK):
        data = data.lstrip(b"\0")
        if not data:
            continue
        stream = lzma.LZMADecompressor()
        while not stream.eof:
            block = stream.decompress(data, BLOCK)
            data = b""
            if block:
                yield block
            elif not (stream.eof or (data := source.read(BLOCK))):
                raise EOFError
        data = stream.unused_data
