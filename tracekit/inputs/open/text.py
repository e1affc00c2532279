"""What the readers of files share: contents, encodings, lines, and the record of skipped input."""

from __future__ import annotations

import codecs
import gc
import io
import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import IO, Any

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from tracekit.base.arrays import Int64
from tracekit.base.arrow_functions import call_function
from tracekit.base.immutable import immutable_value
from tracekit.base.words import shorten
from tracekit.errors import TracekitError
from tracekit.inputs.open.compression import compression_of, decompressed, read_all
from tracekit.inputs.open.holes import measure_hole
from tracekit.trace.columns import Column
from tracekit.trace.trace import SetAside, SetAsides

HEAD = 1 << 16
"""A format is recognized by this many bytes from the start of the file."""
INSIDE_QUOTES = "the line looks like a row, but a quotation mark above it makes it part of a cell"
DAMAGED = "the line is garbled, or contains the start of another line"
GARBAGE = r"[\x00-\x08\x0e-\x1a\x1c-\x1f" + "\ufffd]"
"""Matches a character that no line of text has, in Python and in RE2."""
BROKEN_JSON = r'"\s*:\s*["\d\[{tfn-]|^\s*\{|[\d"el\]}]\}\s*$'
"""Finds the remains of a JSON object in a line."""
CLOSES_QUOTE = r'^(?:[^"]*"[^"]*")*[^"]*"[^"]*$'
"""Matches a line with an odd number of quotation marks."""
DELIMITERS = ",;\t|"
MAX_TITLE_LINES = 20
"""The header of a table is looked for in this many lines."""
EMPTY_ROW = r'^[\s,;|]*$|^"?sep=.?"?[,;\s]*$'
"""Matches a line of a table that holds nothing, or only tells a spreadsheet the delimiter."""
MAX_FIRST_LINE = 1 << 26
"""If the first line is longer than `HEAD`, a format is recognized by this many more bytes of it."""
MAX_LINE = 2_000_000_000
"""The limit on the bytes of a line, in a format with one record per line. An Arrow string holds
little more."""
LATIN_1 = "tracekit.latin-1"
UTF_16_MARKS = (b"\xff\xfe", b"\xfe\xff")
BYTE_ORDER_MARKS = {codecs.BOM_UTF8: "utf-8-sig", **dict.fromkeys(UTF_16_MARKS, "utf-16")}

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


def read_binary(path: Path) -> bytes:
    """Returns the file's decompressed contents. Raises TracekitError like `read_bytes`."""
    try:
        # With a buffer, the contents would be copied once more.
        with path.open("rb", buffering=0) as file:
            if file.seekable():
                file.seek(measure_hole(file))
            data = file.read()
    except OSError as error:
        raise _unreadable(path, error) from None
    if compression_of(data) is None:
        return data
    with decompressed(io.BytesIO(data), str(path)) as stream:
        return read_all(stream, str(path))


def head_of(path: Path) -> bytes:
    """Returns a file's first `HEAD` decompressed bytes, or its whole first line if that is longer.

    Raises TracekitError like `read_bytes`.
    """
    with open_binary(path) as stream:
        head = stream.read(HEAD)
        if head.startswith(UTF_16_MARKS):
            return as_utf8(head)
        return head if b"\n" in head else head + stream.readline(MAX_FIRST_LINE)


def open_binary(path: Path) -> IO[bytes]:
    """Opens the file's decompressed contents.

    This and reading them raise TracekitError like `read_bytes`.
    """
    try:
        return decompressed(path.open("rb"), str(path))
    except OSError as error:
        raise _unreadable(path, error) from None


def open_stream(path: Path) -> IO[bytes]:
    """Does the same without a byte-order mark. UTF-16, which is rare, is converted all at once."""
    with open_binary(path) as stream:
        start = stream.read(len(codecs.BOM_UTF8))
    if start.startswith(UTF_16_MARKS):
        return io.BytesIO(read_bytes(path))
    stream = open_binary(path)
    stream.read(len(start) if start == codecs.BOM_UTF8 else 0)
    return stream


def read_block(stream: IO[bytes], size: int, path: Path) -> bytes:
    """Reads `size` bytes, or fewer at the end. Raises TracekitError like `read_bytes`."""
    try:
        return stream.read(size)
    except OSError as error:
        raise _unreadable(path, error) from None


def size_of(path: Path) -> tuple[int, bool]:
    """Returns the size of a file without its hole, and whether it is compressed.

    Raises like `read_bytes`.
    """
    try:
        with path.open("rb") as file:
            compression = compression_of(file.read(10))
            hole = measure_hole(file)
            return file.seek(0, io.SEEK_END) - hole, compression is not None
    except OSError as error:
        raise _unreadable(path, error) from None


def _unreadable(path: Path, error: OSError) -> TracekitError:
    return TracekitError("TK101", "cannot read the file", at=str(path), found=str(error.strerror))


def as_utf8(data: bytes, encoding: str = "") -> bytes:
    """Converts text to UTF-8 without a byte-order mark.

    A byte-order mark takes precedence over `encoding`. With neither, the text is taken to be UTF-8,
    and invalid bytes are read as Latin-1, so that two names that differ only in such a byte stay
    distinct.
    """
    marked = next((name for mark, name in BYTE_ORDER_MARKS.items() if data.startswith(mark)), "")
    if encoding or marked:
        return (
            data.decode(marked or encoding, "replace")
            .removeprefix("\ufeff")
            .encode("utf-8", "replace")
        )
    return valid_utf8(data)


def valid_utf8(data: bytes, errors: str = LATIN_1) -> bytes:
    """Reads the bytes that are not UTF-8 as Latin-1, or as another error handler says."""
    try:
        if not data.isascii():
            data.decode()
    except UnicodeDecodeError:
        data = data.decode("utf-8", errors).encode()
    return data


def _as_latin_1(error: UnicodeError) -> tuple[str, int]:
    assert isinstance(error, UnicodeDecodeError), "the handler is only used for decoding"
    return error.object[error.start : error.end].decode("latin-1"), error.end


codecs.register_error(LATIN_1, _as_latin_1)

# Lines


def offsets_of(byte: bytes, data: bytes | memoryview) -> Int64:
    """Returns the offsets of a byte, ascending.

    O(bytes), in pieces that fit the processor's cache.
    """
    text = np.frombuffer(data, np.uint8)
    piece = 1 << 18
    starts = range(0, len(text) + 1, piece)
    return np.concatenate([at + np.flatnonzero(text[at : at + piece] == byte[0]) for at in starts])


def count_of(byte: bytes, data: bytes | memoryview) -> int:
    """Counts a byte, several times faster than `bytes.count`.

    O(bytes), in pieces that fit the processor's cache.
    """
    text = np.frombuffer(data, np.uint8)
    piece = 1 << 18
    return sum(
        int(np.count_nonzero(text[at : at + piece] == byte[0])) for at in range(0, len(text), piece)
    )


def strip_colours(data: bytes) -> bytes:
    """Removes the ANSI escape sequences that color a terminal's output."""
    return re.sub(rb"\x1b\[[0-9;]*m", b"", data) if b"\x1b" in data else data


def first_lines(data: bytes, limit: int) -> list[bytes]:
    """Returns up to `limit` lines without splitting the rest."""
    return data.split(b"\n", limit)[:limit]


def numbered_lines(data: bytes, first: int = 1) -> Iterator[tuple[int, bytes]]:
    """Yields each line with its number, for readers that parse one line at a time."""
    return enumerate(data.split(b"\n"), first)


def all_lines(data: bytes) -> pa.LargeBinaryArray:
    """Returns every line with its line feed, as an Arrow array that shares the memory of `data`."""
    return slices(data, np.append(0, offsets_of(b"\n", data) + 1)).view(pa.large_binary())


def with_line_feeds(data: bytes) -> bytes:
    """Makes lines end in LF. CR alone ends a line only if the text has no LF."""
    if b"\r" not in data:  # Finding one byte is ten times faster than finding two.
        return data
    return data.replace(b"\r\n", b"\n") if b"\n" in data else data.replace(b"\r", b"\n")


def split_lines(data: bytes, *, keep_ends: bool = False) -> tuple[Int64, pa.Array]:
    """Returns the numbers and the contents of the non-empty lines.

    Lines may end in LF, CRLF or CR. O(bytes).

    keep_ends: leave the line feeds in place, which usually avoids copying the text.
    """
    data = with_line_feeds(data)
    feeds = offsets_of(b"\n", data)
    starts = np.append(0, feeds + 1)
    ends = np.append(feeds, len(data))
    filled = np.flatnonzero(ends > starts)
    if keep_ends:
        lines = slices(data, starts)
        only_trailing_empty = len(filled) and filled[-1] == len(filled) - 1
        return filled + 1, lines[: len(filled)] if only_trailing_empty else lines.take(
            pa.array(filled)
        )
    return filled + 1, slices(data.replace(b"\n", b""), starts[filled] - filled)


def joined_lines(texts: pa.Array) -> bytes:
    """Does the opposite of `split_lines`."""
    lines = pa.concat_arrays([texts.cast(pa.large_string()), pa.array([""], pa.large_string())])
    as_list = pa.LargeListArray.from_arrays(pa.array([0, len(lines)]), lines)
    joined: bytes = (
        call_function("binary_join", [as_list, pa.scalar("\n", pa.large_string())])[0]
        .as_buffer()
        .to_pybytes()
    )
    return joined


def slices(data: bytes, starts: Int64) -> pa.LargeStringArray:
    """Cuts `data` at the given offsets, without copying it."""
    offsets = np.append(starts, len(data))
    return pa.LargeStringArray.from_buffers(len(starts), pa.py_buffer(offsets), pa.py_buffer(data))


# Input that cannot be read


def wrong_format(path: Path, name: str, found: str, want: str) -> TracekitError:
    """Returns error TK201: the file as a whole is not in this format."""
    return TracekitError(
        "TK201",
        f"the file is not in the {name} format",
        at=str(path),
        found=found,
        want=want,
        help="omit --from to detect the format from the content, or see tracekit list formats",
    )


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


@immutable_value
class Clues:
    """What a reader knows about the lines that it does not use.

    Attributes
    ----------
    harmless, suspect: expressions for lines that certainly are not events, and for lines that may
        be. The first wins.
    by_words: whether the system's events can have any wording. If not, only damaged lines matter.
    by_likeness: whether only events look like the lines that were used.
    may_be_torn: whether a last line without its line feed hides nothing, because its writer was
        stopped.
    dismissed: the shapes that the mapping declares harmless, or None if no mapping is in use.
    """

    harmless: str = ""
    suspect: str = ""
    by_words: bool = False
    by_likeness: bool = True
    may_be_torn: bool = False
    dismissed: tuple[str, ...] | None = None


def is_prose(row: str, delimiter: str, columns: int) -> bool:
    """Whether a table's line has words and far too few cells, like a title or other output."""
    cells = row.split(delimiter)
    if len(cells) == 1:
        return True
    has_few_cells = 2 * len(cells) <= columns + 1
    return has_few_cells and any(len(cell.split()) > 1 for cell in cells)


class Rejects:
    """Collects the rows and fields that a reader skips, with their line numbers.

    A `Ledger` also accounts for all other lines. The methods that only serve this purpose do
    nothing here.

    Attributes
    ----------
    total, ignored: for `count_records`, the records in the file, counted apart from their reader,
        and those that no check needs.
    """

    def __init__(self, source: str) -> None:
        self.source = source
        self.total = self.ignored = 0
        self.counts: dict[str, int] = {}
        self.whole: dict[str, int] = {}  # the counts without single fields
        self.first: list[SetAside] = []

    def add(self, line: int, reason: str, text: str = "", field: str | None = None) -> None:
        """Records one skipped row, or one skipped field."""
        self._count(reason, 1, field)
        if len(self.first) < SetAsides.KEPT:
            self.first.append(SetAside(f"{self.source}:{line}", reason, shorten(text), field))

    def add_many(
        self,
        lines: Sequence[int],
        reason: str,
        text: Callable[[int], str],
        field: str | None = None,
    ) -> None:
        """Records many rows or fields with one reason.

        `text(k)` is called only for those that are kept as examples.
        """
        shown = max(0, SetAsides.KEPT - len(self.first))
        for k, line in enumerate(lines[:shown]):
            self.add(line, reason, text(k), field)
        if len(lines) > shown:
            self._count(reason, len(lines) - shown, field)

    def _count(self, reason: str, number: int, field: str | None) -> None:
        self.counts[reason] = self.counts.get(reason, 0) + number
        if field is None:
            self.whole[reason] = self.whole.get(reason, 0) + number

    def use(self, lines: Int64 | Sequence[int]) -> None:
        """Records lines that were understood although no event names them."""

    def ignore(self, lines: Int64 | Sequence[int]) -> None:
        """Records lines that the format defines and no check needs."""

    def doubt(self, lines: Int64 | Sequence[int]) -> None:
        """Says that skipped lines may be other output."""

    def in_records(self, lines: Int64, texts: pa.Array) -> Int64:
        """Returns the numbers by which to refer to records that are not lines."""
        return lines

    def line_of(self, numbers: Int64) -> Int64:
        """Returns the lines on which records start."""
        return numbers

    def result(self) -> SetAsides:
        """Returns what was collected, in the form that `assemble` takes."""
        return SetAsides(dict(self.counts), tuple(self.first))


# Building a trace


@contextmanager
def collector_paused() -> Iterator[None]:
    """Pauses the garbage collector, which would keep scanning millions of parsed rows in vain."""
    was_on = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if was_on:
            gc.enable()


def constant(text: str, rows: int) -> Column:
    """Returns a column with the same string in every row."""
    return Column(np.zeros(rows, np.int32), None, pa.array([text], pa.string()))


def coded(texts: Sequence[str], codes: NDArray[Any]) -> Column:
    """Builds a string column from indexes into `texts`, where -1 means absent.

    The strings need not be distinct.
    """
    distinct: dict[str, int] = {}
    table = np.array([distinct.setdefault(text, len(distinct)) for text in texts] + [-1], np.int32)
    values = table[codes]
    present = values >= 0
    return Column(values, None if present.all() else present, pa.array(list(distinct), pa.string()))
