"""Splits text into lines, and joins them again."""

import io
from collections.abc import Iterator

import numpy as np
import pyarrow as pa
lazy import pyarrow.compute as pc

from tracekit.base.arrays import Int64, concat
from tracekit.base.arrow_functions import call_function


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


def first_lines(data: bytes, limit: int) -> list[bytes]:
    """Returns up to `limit` lines without splitting the rest."""
    return data.split(b"\n", limit)[:limit]


def text_lines(data: bytes) -> Iterator[str]:
    """Yields the lines with their line feeds, for a reader that needs only the first few."""
    return (line.decode("utf-8", "replace") for line in io.BytesIO(data))


def numbered_lines(data: bytes, first: int = 1) -> Iterator[tuple[int, bytes]]:
    """Yields each line with its number, for readers that parse one line at a time."""
    return enumerate(data.split(b"\n"), first)


def all_lines(data: bytes) -> pa.LargeBinaryArray:
    """Returns every line with its line feed, as an Arrow array that shares the memory of `data`."""
    return slices(data, concat(0, offsets_of(b"\n", data) + 1)).view(pa.large_binary())


def lines_by_number(data: bytes) -> pa.LargeStringArray:
    """Like `split_lines`, but keeps the empty lines, so that line k is at position k - 1."""
    data = with_line_feeds(data).removesuffix(b"\n")
    starts = concat(0, offsets_of(b"\n", data) + 1)
    return slices(data.replace(b"\n", b""), starts - np.arange(len(starts)))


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
    starts = concat(0, feeds + 1)
    ends = concat(feeds, len(data))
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


def joined_at(numbers: Int64, texts: pa.Array) -> bytes:
    """Joins texts so that each is on the line with its number. The other lines are blank."""
    if not len(numbers) or numbers[-1] == len(numbers):
        return joined_lines(texts)
    return joined_lines(pc.scatter(texts, numbers - 1, max_index=numbers[-1] - 1).fill_null(""))


def slices(data: bytes, starts: Int64) -> pa.LargeStringArray:
    """Cuts `data` at the given offsets, without copying it."""
    offsets = concat(starts, len(data))
    return pa.LargeStringArray.from_buffers(len(starts), pa.py_buffer(offsets), pa.py_buffer(data))


def after_last_line(data: bytes) -> int:
    """Returns the offset after the last line feed, or 0."""
    return data.rfind(b"\n") + 1
