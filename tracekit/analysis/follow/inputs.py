"""Turns the new bytes of one log into rows.

This may run in a thread, while earlier rows are judged.
"""

from __future__ import annotations

import re
import time
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from tracekit.analysis.follow.rereading import Rereader
from tracekit.analysis.follow.sources import Chunk, Feed, Tail
from tracekit.analysis.parts.census import Piece
from tracekit.base.immutable import immutable
from tracekit.errors import ErrorKind, TracekitError
from tracekit.formats.text import UTF_16_MARKS, head_of, is_binary
from tracekit.inputs.in_pieces import LogReader
from tracekit.inputs.recognition import recognise
from tracekit.trace.parquet import MAGIC
from tracekit.trace.trace import Trace

SILENT_S = 3.0
"""A log that has not grown for this many seconds is silent."""
LAST_MARKER = re.compile(rb'(?m)^\{\s*"tracekit\.complete"\s*:\s*true\s*\}\Z')
"""Matches an end marker that lacks its line feed."""


@immutable
class Arrival:
    """What has been read of a log in one round.

    Attributes
    ----------
    size: how many bytes that was.
    rows, summary: the new events, with the metadata of the log so far. None if no line is complete.
    position: where the next round goes on, as plain JSON. None if that has not changed.
    has_more, lost, is_loss_earlier: see `Chunk`.
    has_ended: whether the log is closed, or stops with its end marker.
    logs_calls_at_end: whether one line has both a call and its response.
    is_reread: whether the rows are all of the log's, and replace the earlier ones.
    """

    size: int
    rows: Trace | None
    summary: Piece | None
    position: Mapping[str, Any] | None
    has_more: bool
    has_ended: bool
    lost: str
    logs_calls_at_end: bool
    is_reread: bool = False
    is_loss_earlier: bool = False


class Input:
    """One log that is being read. position: that of an earlier `Arrival`.

    Attributes
    ----------
    max_text: how many bytes may be kept of a log that cannot be read in pieces.
    heard: when it last grew, by `time.monotonic`.
    """

    def __init__(
        self,
        path: Path,
        source: Tail | Feed,
        formats: Sequence[str],
        position: Mapping[str, Any] | None = None,
        max_text: float = float("inf"),
    ) -> None:
        self.path = path
        self.source = source
        self.formats = formats
        self.max_text = max_text
        self.heard = time.monotonic()
        checkpoint = position and position["reader"]
        self._reader: LogReader | Rereader = (
            Rereader(path, formats, max_text, checkpoint)
            if checkpoint and "kept" in checkpoint
            else LogReader(path, formats, checkpoint)
        )
        self._unread: bytes = position["held_back"].encode("latin-1") if position else b""
        self._has_position = self._has_caught_up = self._has_grown = self._is_closed = False

    @property
    def silent_s(self) -> float:
        """For how many seconds it has been silent, or 0."""
        quiet = time.monotonic() - self.heard
        return quiet if quiet >= SILENT_S else 0.0

    @property
    def is_being_written(self) -> bool:
        """Whether it has grown just now, as opposed to having been read just now."""
        return self._has_grown and not self.silent_s and not self._is_closed

    def read(self, size: int) -> Arrival:
        """Reads at most `size` bytes. Raises TracekitError like `LogReader`."""
        if self._is_closed:
            return self._arrival(None, Chunk(is_closed=True))
        chunk = self.source.read(size)
        if chunk.data:
            self.heard = time.monotonic()
            self._has_grown = self._has_caught_up
        self._has_caught_up |= not chunk.has_more
        data = self._unread + chunk.data
        self._unread = b""
        if (
            data.startswith(MAGIC)
            and isinstance(self._reader, LogReader)
            and not self._reader.consumed
        ):
            hint = "remove --follow, or record JSON Lines"
            raise TracekitError(
                "TK346", "Parquet cannot be read while it grows", at=str(self.path), help=hint
            )
        if not data and LAST_MARKER.search(self._reader.held_back[-100:]):
            data = b"\n"
        rows = self._feed(data, chunk.is_closed)
        if chunk.file is not None:
            self._reader.rotate(chunk.file)
        return self._arrival(rows, chunk)

    def drop_unfinished_line(self) -> bool:
        """Leaves out a line that is only half written, and says whether there was one."""
        return self._reader.drop_unfinished_line()

    def close(self, has_more: bool) -> Arrival:
        """Reads what was held back."""
        if self._is_closed:
            return self._arrival(None, Chunk(is_closed=True))
        rows = self._feed(b"", True)
        has_ended = self._reader.ended and not has_more
        # No line has followed a truncation or a deletion, so no chunk has reported it.
        lost = (
            self.source.describe_loss() if isinstance(self.source, Tail) and not has_ended else ""
        )
        return replace(
            self._arrival(rows, Chunk(has_more=has_more, lost=lost)), has_ended=has_ended
        )

    def _feed(self, data: bytes, is_last: bool) -> Trace | None:
        self._is_closed = is_last
        try:
            return self._reader.feed(data, is_last)
        except TracekitError as error:
            if is_last and error.kind in (ErrorKind.EMPTY_FILE, ErrorKind.ALL_IGNORED):
                return None
            if error.kind is ErrorKind.UNKNOWN_FORMAT and not self.formats:
                self.formats = [self._search_for_format(error)]
            elif error.kind is not ErrorKind.NOT_IN_PIECES:
                raise
            if not self._start_rereading():
                raise
        return self._feed(b"", is_last)

    def _search_for_format(self, error: TracekitError) -> str:
        """A server's first line about an election may be far from the start of its log."""
        is_file = isinstance(self.source, Tail) and self.path.is_file()
        if known := recognise(self.path, head_of(self.path)) if is_file else None:
            return known.name
        error.help = (
            "name a mapping with --from, or let --from infer draft one from the first lines. "
            "For a server that has not logged an election yet, name its format (tracekit list "
            "formats)"
        )
        raise error

    def _start_rereading(self) -> bool:
        """Hands the log to a `Rereader`, if it is lines of text of which none has been read."""
        files = self._reader.untouched if isinstance(self._reader, LogReader) else None
        if not files or is_binary(files[0][1]) or files[0][1].startswith(UTF_16_MARKS):
            return False
        self._reader = Rereader(self.path, self.formats, self.max_text)
        for name, data in files:
            self._reader.rotate(Path(name))
            self._reader.add(data)
        return True

    def _arrival(self, rows: Trace | None, chunk: Chunk) -> Arrival:
        reader = self._reader
        position = None
        lost = chunk.lost
        is_reread = isinstance(reader, Rereader)
        # Its checkpoint is all its text.
        has_moved = rows is not None or bool(chunk.file or (chunk.data and not is_reread))
        if isinstance(self.source, Tail) and (has_moved or not self._has_position):
            self._has_position = True
            held_back = reader.held_back.decode("latin-1")
            position = {
                "source": self.source.checkpoint(),
                "reader": reader.checkpoint(),
                "held_back": held_back,
            }
        # Through a pipe, another log may follow an end marker.
        may_end = isinstance(self.source, Tail) or bool(self.silent_s)
        is_marked = reader.ended and may_end and not chunk.has_more and not reader.held_back.strip()
        if isinstance(reader, Rereader) and reader.is_full:
            lost = f"{self.path} can only be read as a whole, which no longer fits in --max-memory"
        summary = None if rows is None else Piece.of(replace(rows, fragment=None))
        has_ended = chunk.is_closed or is_marked
        calls_at_end = reader.logs_calls_at_end
        return Arrival(
            len(chunk.data),
            rows,
            summary,
            position,
            chunk.has_more,
            has_ended,
            lost,
            calls_at_end,
            is_reread,
            chunk.is_loss_earlier,
        )
