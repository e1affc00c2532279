"""Reads a text file in pieces of whole lines.

A reader can then parse the pieces in parallel, and need not keep them.

The size of a piece does not depend on the machine, because piece boundaries affect the order of the
examples of skipped input, and the type of some undeclared fields. Kernels that parse a piece accept
only what the full parser would read in the same way, and leave the rest to it.
"""

import io
from collections.abc import Callable, Iterable, Iterator
from itertools import chain, pairwise
from pathlib import Path
from typing import IO, NamedTuple

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Int64, concat, isin, unique
from tracekit.base.memory import release_freed
from tracekit.base.threads import processors
from tracekit.errors import TracekitError
from tracekit.inputs.open.compression import limit_in_memory
from tracekit.inputs.open.escape_codes import are_data
from tracekit.inputs.open.files import open_binary, read_block, size_of
from tracekit.inputs.open.text import (
    MAX_FIRST_LINE,
    clean_lines,
    limit_lines,
    open_stream,
    valid_utf8,
)
from tracekit.inputs.parse.lines import after_last_line, offsets_of, slices

PIECE = 1 << 22
"""About this many bytes make a piece. It is the same on every machine, since the order of messages
depends on it."""


class Piece(NamedTuple):
    """Whole lines of a file, as clean text.

    Attributes
    ----------
    number: how many pieces come before it.
    line: the number of its first line in the text, from 1.
    feeds: the offsets of its line feeds.
    """

    number: int
    line: int
    data: bytes
    feeds: Int64

    @property
    def lines(self) -> int:
        """How many lines it has. The last line of a text may lack its line feed."""
        return len(self.feeds) + (bool(self.data) and not self.data.endswith(b"\n"))

    def texts(self) -> pa.LargeStringArray:
        """Returns each line with its line feed, without copying it."""
        return slices(self.data, concat(0, self.feeds + 1))[: self.lines]

    def with_data(self, data: bytes) -> Piece:
        """Returns the piece with other contents, which must have as many lines."""
        if data is self.data:
            return self
        return self._replace(data=data, feeds=offsets_of(b"\n", data))


class Text:
    """A file with the contents that `read_text` gives.

    It is read once, and then again only where a line is needed.

    Attributes
    ----------
    size: the bytes of the file, or those read so far if it is compressed and they are more.
    lines: how many lines the pieces so far have.
    ends_with_feed: whether the last of them is complete.
    """

    def __init__(
        self, path: Path, contents: bytes | None = None, *, is_partial: bool = False
    ) -> None:
        """contents: clean text to read in place of the file's own.

        is_partial: the file is of a bounded size already, so pieces are needed only to share the
            work.
        """
        self.path = path
        self._contents = contents
        self._at_once = is_partial and processors() == 1
        self.size = self.lines = 0
        self.ends_with_feed = False
        self._keeps_escapes = contents is not None
        self._sizes: list[int] = []
        self._first_lines: list[int] = []
        self._kept: dict[int, Piece] = {}
        self._taken = np.empty(0, np.int64), pa.array([], pa.large_string())

    def pieces(
        self, cut: Callable[[bytes], int] = after_last_line, *, is_document: bool = False
    ) -> Iterator[Piece]:
        """Yields the pieces, at least one. Raises TracekitError like `read_text`.

        cut: given text from the start of a piece, returns the start of a line before which it may
            end, or 0.
        is_document: one line may hold all the records, so its length has no limit.
        """
        for number, raw in enumerate(self._blocks(cut, may_be_too_long=not is_document)):
            piece = self._piece(number, self.lines + 1, raw)
            self._sizes.append(len(raw))
            self._first_lines.append(piece.line)
            self.lines = self.lines + piece.lines
            if piece.data:
                self.ends_with_feed = piece.data.endswith(b"\n")
            if number == 0:
                self.keep(piece)
            yield piece

    def _blocks(self, cut: Callable[[bytes], int], may_be_too_long: bool) -> Iterator[bytes]:
        if self._contents is None:
            self.size, is_compressed = size_of(self.path)
        else:
            self.size = len(self._contents)
            is_compressed = may_be_too_long = False

        data = b""
        total = 0
        least = max(PIECE, self.size + 1 if self._at_once else 0)
        with self._open() as stream:
            while True:
                # A piece that cannot end yet doubles, so the time stays linear.
                wanted = max(least, len(data))
                block = read_block(stream, wanted, self.path)
                total += len(block)
                if is_compressed:
                    limit_in_memory(total, str(self.path))
                self.size = max(self.size, total)
                is_last = len(block) < wanted
                data += block
                del block  # Its memory serves for the piece.
                if is_last:
                    break
                if end := cut(data):
                    piece = data[:end]
                    data = data[end:]
                    yield piece
                # Look ahead before the line fills the memory.
                if may_be_too_long and len(data) > MAX_FIRST_LINE:
                    with open_binary(self.path) as ahead:
                        limit_lines(ahead, self.path)
                    may_be_too_long = False
        if data or not total:
            yield data

    def _open(self) -> IO[bytes]:
        return open_stream(self.path) if self._contents is None else io.BytesIO(self._contents)

    def _piece(self, number: int, line: int, raw: bytes) -> Piece:
        self._keeps_escapes |= number == 0 and are_data(raw)
        data = valid_utf8(raw) if self._keeps_escapes else clean_lines(raw)
        return Piece(number, line, data, offsets_of(b"\n", data))

    def keep(self, piece: Piece) -> None:
        """Holds a piece in memory. A reader that rewrites a piece passes it here."""
        self._kept[piece.number] = piece

    def again(self, numbers: Iterable[int]) -> Iterator[Piece]:
        """Yields some pieces a second time. numbers: ascending.

        Raises TracekitError TK101 if the file has changed.
        """
        numbers = list(numbers)
        read = self._read_again([number for number in numbers if number not in self._kept])
        for number in numbers:
            yield self._kept.get(number) or next(read)

    def _read_again(self, numbers: list[int]) -> Iterator[Piece]:
        lines = np.diff([*self._first_lines, self.lines + 1])
        with self._open() as stream:
            for previous, number in pairwise(chain([-1], numbers)):
                for size in self._sizes[previous + 1 : number]:
                    stream.seek(size, 1) if stream.seekable() else read_block(
                        stream, size, self.path
                    )
                raw = read_block(stream, self._sizes[number], self.path)
                piece = self._piece(number, self._first_lines[number], raw)
                if len(raw) != self._sizes[number] or piece.lines != lines[number]:
                    raise TracekitError(
                        "TK101",
                        "the file changed while it was being read",
                        at=str(self.path),
                        help="analyze a copy of it",
                    )
                yield piece

    def release(self) -> None:
        """Gives back the memory that parsing has freed."""
        if len(self._sizes) > 1:
            release_freed()

    def whole(self) -> bytes:
        """Returns all pieces at once."""
        return b"".join([piece.data for piece in self.again(range(len(self._sizes)))])

    def take(self, places: Int64) -> pa.Array:
        """Returns lines with their line feeds, counting from 0.

        They are kept, since odd ones are asked for often.
        """
        known, texts = self._taken
        new = unique(places[~isin(places, known)])
        if len(new):
            owners = np.searchsorted(self._first_lines, new + 1, "right") - 1
            groups = np.split(new, np.flatnonzero(np.diff(owners)) + 1)
            pieces = zip(self.again(unique(owners).tolist()), groups, strict=True)
            lines_by_piece = [piece.texts().take(group + 1 - piece.line) for piece, group in pieces]
            known = concat(known, new)
            order = np.argsort(known, kind="stable")
            self._taken = known, texts = (
                known[order],
                pa.concat_arrays([texts, *lines_by_piece]).take(order),
            )
        return texts.take(np.searchsorted(known, places))
