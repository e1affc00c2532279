"""Opens a file as clean text: UTF-8, without a byte order mark or escape sequences.

Whole files, their starts, their pieces and the chunks of a growing log all pass through `Decoder`.
"""

import codecs
import io
from pathlib import Path
from typing import IO, NamedTuple

from tracekit.base.words import shorten
from tracekit.errors import TracekitError
from tracekit.inputs.open.encodings import (
    SAMPLE,
    as_utf8,
    convert,
    detect_encoding,
    is_wide,
    without_mark,
)
from tracekit.inputs.open.escape_codes import are_data, remove_escapes
from tracekit.inputs.open.files import open_binary, read_binary, read_block

HEAD = 1 << 16
"""A format is recognized by this many bytes from the start of the file."""
MAX_FIRST_LINE = 1 << 26
"""If the first line is longer than `HEAD`, a format is recognized by this many more bytes of it."""
MAX_LINE = 2_000_000_000
"""The limit on the bytes of a line, in a format with one record per line. An Arrow string holds
little more."""


class Decoder(NamedTuple):
    """How the bytes of one file become clean text.

    encoding: see `detect_encoding`.
    """

    encoding: str = ""
    keeps_escapes: bool = False

    @classmethod
    def of(cls, start: bytes, encoding: str = "", *, keep_escapes: bool = False) -> Decoder:
        """Returns the decoder for a file, given its start and what a mapping says about it."""
        return cls(detect_encoding(start, encoding), keep_escapes or are_data(start))

    def decode(self, lines: bytes, *, is_start: bool = True) -> bytes:
        """Returns some lines of the file as clean text."""
        text = convert(lines, self.encoding)
        if is_start:
            text = without_mark(text)
        return text if self.keeps_escapes else remove_escapes(text)


class Start(NamedTuple):
    """The clean text at the start of a file. Unless that is all, it may end within a line."""

    text: bytes
    is_all: bool


def clean_text(data: bytes) -> bytes:
    """Returns bytes that are already in memory as clean text."""
    return Decoder.of(data).decode(data)


def read_text(path: Path, encoding: str = "", *, keep_escapes: bool = False) -> bytes:
    """Returns a whole file as clean text.

    Raises TracekitError like `read_binary`, or TK117 if a line is too long.
    """
    data = read_binary(path)
    if len(data) > MAX_LINE:
        limit_lines(io.BytesIO(data), path)
    return Decoder.of(data, encoding, keep_escapes=keep_escapes).decode(data)


def read_start(path: Path, size: int, *, finish_line: bool = False) -> Start:
    """Reads the first `size` decompressed bytes. Raises TracekitError like `read_binary`."""
    with open_binary(path) as stream:
        data = read_block(stream, size, path)
        is_all = len(data) < size
        if finish_line and not is_all:
            data += stream.readline(MAX_FIRST_LINE)
    return Start(clean_text(data), is_all)


def limit_lines(stream: IO[bytes], path: Path) -> None:
    """Raises TracekitError TK117 if a line is longer than `MAX_LINE`.

    O(bytes), in constant memory.
    """
    line = 1
    length = 0
    while block := read_block(stream, 1 << 20, path):
        end = block.find(b"\n")
        length += len(block) if end < 0 else end
        if length > MAX_LINE:
            raise TracekitError(
                "TK117",
                "the line is too long",
                at=f"{path}, line {line}",
                want=f"at most {MAX_LINE:,} bytes",
                help="write one event on each line, and record a hash in place of a huge value",
            )
        if end >= 0:
            line = line + block.count(b"\n")
            length = len(block) - block.rfind(b"\n") - 1


def head_of(path: Path) -> bytes:
    """Returns a file's first `HEAD` decompressed bytes, or its whole first line if that is longer.

    The file may be binary, so only a wide encoding is converted. Raises like `read_binary`.
    """
    with open_binary(path) as stream:
        head = stream.read(HEAD)
        if is_wide(head):
            return as_utf8(head)
        return head if b"\n" in head else head + stream.readline(MAX_FIRST_LINE)


def open_stream(path: Path) -> IO[bytes]:
    """Opens a text so that it can be split into lines, which are then decoded one piece at a time.

    It has no byte order mark. A wide encoding, which is rare, is converted all at once.
    """
    with open_binary(path) as stream:
        start = read_block(stream, SAMPLE, path)
    if is_wide(start):
        return io.BytesIO(read_text(path))
    stream = open_binary(path)
    if start.startswith(codecs.BOM_UTF8):
        stream.read(len(codecs.BOM_UTF8))
    return stream


def decoder_of_stream(path: Path) -> Decoder:
    """Returns the decoder for the pieces of `open_stream`."""
    with open_binary(path) as stream:
        start = read_block(stream, SAMPLE, path)
    return Decoder(keeps_escapes=True) if is_wide(start) else Decoder.of(start)


def first_line(data: bytes) -> str:
    """Describes the start of a file for an error message, usually by its first non-blank line."""
    if is_binary(data):
        return "binary data"
    return shorten(_first_filled_line(data)) or ("only blank lines" if data else "an empty file")


def is_binary(data: bytes) -> bool:
    """Whether more than a tenth of the first non-blank line is unprintable."""
    line = _first_filled_line(data).replace("\t", " ").replace("\xa0", " ")
    return sum(not c.isprintable() or c == "\ufffd" for c in line) * 10 > len(line)


def _first_filled_line(data: bytes) -> str:
    return data[:4096].lstrip().partition(b"\n")[0].rstrip().decode("utf-8", "replace")
