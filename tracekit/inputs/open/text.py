"""What the readers of files share: contents, encodings, lines, and the record of skipped input."""

from __future__ import annotations

import codecs
import io
from pathlib import Path
from typing import IO

from tracekit.base.words import shorten
from tracekit.errors import TracekitError
from tracekit.inputs.open.encodings import LATIN_1, UTF_16_MARKS, _as_latin_1, as_utf8
from tracekit.inputs.open.files import open_binary, read_binary, read_block

HEAD = 1 << 16
"""A format is recognized by this many bytes from the start of the file."""
MAX_FIRST_LINE = 1 << 26
"""If the first line is longer than `HEAD`, a format is recognized by this many more bytes of it."""
MAX_LINE = 2_000_000_000
"""The limit on the bytes of a line, in a format with one record per line. An Arrow string holds
little more."""

# Contents


def read_bytes(path: Path, encoding: str = "") -> bytes:
    """Returns the file's decompressed contents as valid UTF-8 without a byte-order mark.

    See `as_utf8`.

    Raises
    ------
    TracekitError: TK101 if the file cannot be read, TK202 if its compressed data are damaged, TK114
        or TK117 if they are huge, TK117 if a line is too long.
    """
    data = read_binary(path)
    if len(data) > MAX_LINE:
        limit_lines(io.BytesIO(data), path)
    return as_utf8(data, encoding)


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

    Raises TracekitError like `read_bytes`.
    """
    with open_binary(path) as stream:
        head = stream.read(HEAD)
        if head.startswith(UTF_16_MARKS):
            return as_utf8(head)
        return head if b"\n" in head else head + stream.readline(MAX_FIRST_LINE)


def open_stream(path: Path) -> IO[bytes]:
    """Does the same without a byte-order mark. UTF-16, which is rare, is converted all at once."""
    with open_binary(path) as stream:
        start = stream.read(len(codecs.BOM_UTF8))
    if start.startswith(UTF_16_MARKS):
        return io.BytesIO(read_bytes(path))
    stream = open_binary(path)
    stream.read(len(start) if start == codecs.BOM_UTF8 else 0)
    return stream


codecs.register_error(LATIN_1, _as_latin_1)

# Lines


# Input that cannot be read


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


# Building a trace
