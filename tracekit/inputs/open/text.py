"""Opens a file as clean text: UTF-8, without a byte order mark or escape sequences.

Nothing that reads the text needs to know how it was encoded.
"""

import codecs
import io
import json
import re
from pathlib import Path
from typing import IO, NamedTuple

from tracekit.base.words import shorten
from tracekit.errors import TracekitError
from tracekit.inputs.open.escape_codes import are_data, remove_escapes
from tracekit.inputs.open.files import open_binary, read_binary, read_block

SAMPLE = 512
"""An encoding is detected from this many bytes."""
HEAD = 1 << 16
"""A format is recognized by this many bytes from the start of the file."""
MAX_FIRST_LINE = 1 << 26
"""If the first line is longer than `HEAD`, a format is recognized by this many more bytes of it."""
MAX_LINE = 2_000_000_000
"""The limit on the bytes of a line, in a format with one record per line. An Arrow string holds
little more."""
LATIN_1 = "tracekit.latin-1"
"""Reads the bytes that are not UTF-8, so that two names that differ in one of them stay distinct."""


def _as_latin_1(error: UnicodeError) -> tuple[str, int]:
    assert isinstance(error, UnicodeDecodeError), "the handler is only used for decoding"
    return error.object[error.start : error.end].decode("latin-1"), error.end


codecs.register_error(LATIN_1, _as_latin_1)


class Start(NamedTuple):
    """The clean text at the start of a file. Unless that is all, it may end within a line."""

    text: bytes
    is_all: bool


def is_wide(start: bytes) -> bool:
    """Whether a file is text in UTF-16 or UTF-32, so that its bytes cannot be split into lines."""
    encoding = json.detect_encoding(start)
    if not encoding.endswith(("-le", "-be")):
        return encoding in ("utf-16", "utf-32")
    # There is no byte order mark, so the zeros may belong to the integers of a binary file.
    text = start[:SAMPLE].decode(encoding, "replace")
    return "\0" not in text and re.search(r"[ -~]{2}", text) is not None


def has_own_encoding(start: bytes) -> bool:
    """Whether a text shows its encoding, which then takes precedence over a declared one."""
    return is_wide(start) or start.startswith(codecs.BOM_UTF8)


def as_utf8(data: bytes, declared: str = "") -> bytes:
    """Converts a text to UTF-8 without a byte order mark."""
    if is_wide(data):
        data = data.decode(json.detect_encoding(data), "replace").encode()
    elif declared and not has_own_encoding(data):
        data = data.decode(declared, "replace").encode("utf-8", "replace")
    return valid_utf8(_without_mark(data))


def valid_utf8(data: bytes) -> bytes:
    """Reads the bytes that are not UTF-8 as Latin-1."""
    return data if data.isascii() else data.decode("utf-8", LATIN_1).encode()


def _without_mark(text: bytes) -> bytes:
    """Removes the byte order mark from UTF-8. A program that converted it may have added one."""
    return text.removeprefix(codecs.BOM_UTF8).removeprefix(codecs.BOM_UTF8)


def clean_text(data: bytes, encoding: str = "", *, keep_escapes: bool = False) -> bytes:
    """Returns a text that is already in memory as clean text."""
    text = as_utf8(data, encoding)
    return text if keep_escapes or are_data(text) else remove_escapes(text)


def clean_lines(lines: bytes) -> bytes:
    """Returns some lines of `open_stream` as clean text."""
    return remove_escapes(valid_utf8(lines))


def read_text(path: Path, encoding: str = "", *, keep_escapes: bool = False) -> bytes:
    """Returns a whole file as clean text.

    Raises TracekitError like `read_binary`, TK117 if a line is too long, or TK201 if the encoding
    changes.
    """
    data = read_binary(path)
    if len(data) > MAX_LINE:
        limit_lines(io.BytesIO(data), path)
    if is_wide(data):
        _refuse_appended_lines(data, path)
    return clean_text(data, encoding, keep_escapes=keep_escapes)


def _refuse_appended_lines(wide_text: bytes, path: Path) -> None:
    """Raises TK201 for lines of UTF-8, which would pass for Chinese and hide their events."""
    line = rb"[ -~\t\r]{12,}\n"  # A wide line would have zeros.
    if re.search(rb"\n%b|\n\0+%b(?!\0)|[^\0]{2}\n\Z" % (line, line), wide_text):
        raise TracekitError(
            "TK201",
            "the file starts in UTF-16 or UTF-32, but has lines in another encoding",
            at=str(path),
            help="let each program write its own file, or let all of them write UTF-8",
        )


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

    The file may be binary, so only a wide encoding is converted. There is no byte order mark.
    Raises like `read_binary`.
    """
    with open_binary(path) as stream:
        head = stream.read(HEAD)
        if is_wide(head):
            return as_utf8(head)
        if b"\n" not in head:
            head += stream.readline(MAX_FIRST_LINE)
    return _without_mark(head)


def open_stream(path: Path) -> IO[bytes]:
    """Opens a text so that it can be split into lines, which then go through `clean_lines`.

    It has no byte order mark. A wide encoding, which is rare, is converted all at once.
    """
    with open_binary(path) as stream:
        start = read_block(stream, SAMPLE, path)
    if is_wide(start):
        return io.BytesIO(read_text(path))
    stream = open_binary(path)
    stream.read(len(start) - len(_without_mark(start)))
    return stream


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
