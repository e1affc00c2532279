"""Turns the new bytes of one log into rows.

This may run in a thread, while earlier rows are judged.
"""

import re
import time
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from tracekit.analysis.follow.recent import FileTail, RecentBytes
from tracekit.analysis.follow.rereading import Rereader
from tracekit.analysis.follow.sources import Chunk, Feed, Tail
from tracekit.analysis.follow.state import Activity, Event, InputState, event_after_read
from tracekit.analysis.parts.stats import ChunkSummary
from tracekit.base.immutable import immutable
from tracekit.errors import ErrorKind, TracekitError
from tracekit.inputs.chunked import LogReader
from tracekit.inputs.open.text import head_of, is_binary, is_wide
from tracekit.inputs.recognize.choice import ByFormat, Choice
from tracekit.inputs.recognize.detection import recognise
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
    outcome: how the read ended, as an event for the log's state.
    lost, is_loss_earlier: see `Chunk`.
    logs_calls_at_end: whether one line has both a call and its response.
    is_reread: whether the rows are all of the log's, and replace the earlier ones.
    lines: the last lines of the current file. None if they have not changed.
    starts_file: whether the log goes on in another file after these rows.
    """

    size: int
    rows: Trace | None
    summary: ChunkSummary | None
    position: Mapping[str, Any] | None
    outcome: Event
    lost: str
    logs_calls_at_end: bool
    is_reread: bool = False
    is_loss_earlier: bool = False
    lines: FileTail | None = None
    starts_file: bool = False


class Input:
    """One log that is being read. position: that of an earlier `Arrival`.

    Attributes
    ----------
    max_text: how many bytes may be kept of a log that cannot be read in chunks.
    heard: when it last grew, by `time.monotonic`.
    """

    def __init__(
        self,
        path: Path,
        source: Tail | Feed,
        choices: Sequence[Choice],
        position: Mapping[str, Any] | None = None,
        max_text: float = float("inf"),
    ) -> None:
        self.path = path
        self.source = source
        self.choices = choices
        self.max_text = max_text
        self.heard = time.monotonic()
        self.state = InputState()

        checkpoint = position and position["reader"]
        self._reader: LogReader | Rereader
        if checkpoint and "kept" in checkpoint:
            self._reader = Rereader(path, choices, max_text, checkpoint)
        else:
            self._reader = LogReader(path, choices, checkpoint)
        self._unread: bytes = position["held_back"].encode("latin-1") if position else b""
        self._last_position: Mapping[str, Any] | None = None

        self._recent = RecentBytes(path, max_text)
        if position and isinstance(source, Tail):
            self._recent.restore(*source.read_back(self._recent.limit))

    @property
    def lines(self) -> FileTail:
        """The last lines of the current file. They match the rows just after those were read."""
        reader = self._reader
        if isinstance(reader, LogReader):
            return self._recent.as_lines(len(self._unread) + len(reader.held_back), reader.lines)
        if Activity.CLOSED in self.state:
            return self._recent.as_lines(0, reader.lines + bool(reader.unfinished))
        return self._recent.as_lines(len(reader.unfinished), reader.lines)

    @property
    def silent_s(self) -> float:
        """For how many seconds it has been silent, or 0."""
        quiet = time.monotonic() - self.heard
        return quiet if quiet >= SILENT_S else 0.0

    @property
    def is_being_written(self) -> bool:
        """Whether it has grown just now, as opposed to having been read just now."""
        return Activity.GROWING in self.state and not self.silent_s

    def read(self, size: int) -> Arrival:
        """Reads at most `size` bytes. Raises TracekitError like `LogReader`."""
        if Activity.CLOSED in self.state:
            return self._arrival(None, Chunk(is_closed=True))

        chunk = self.source.read(size)
        if chunk.data:
            self.heard = time.monotonic()
            self.state.handle(Event.GOT_BYTES)
        if not chunk.has_more:
            self.state.handle(Event.REACHED_END)
        if chunk.is_closed:
            self.state.handle(Event.CLOSED)

        data = self._unread + chunk.data
        self._unread = b""
        self._refuse_parquet(data)
        if not data and LAST_MARKER.search(self._reader.held_back[-100:]):
            data = b"\n"

        self._recent.add(chunk.data)
        if chunk.file is not None and isinstance(self._reader, Rereader):
            self._reader.end_rest()  # Later rows are taken for those of the next file.
        rows = self._feed(data)
        if chunk.file is not None:
            self._reader.rotate(chunk.file)
            self._recent = RecentBytes(chunk.file, self.max_text)
        return self._arrival(rows, chunk)

    def _refuse_parquet(self, data: bytes) -> None:
        is_start = isinstance(self._reader, LogReader) and not self._reader.consumed
        if is_start and data.startswith(MAGIC):
            hint = "remove --follow, or record JSON Lines"
            raise TracekitError(
                "TK346", "Parquet cannot be read while it grows", at=str(self.path), help=hint
            )

    def drop_unfinished_line(self) -> bool:
        """Leaves out a line that is only half written, and says whether there was one."""
        if is_dropped := self._reader.drop_unfinished_line():
            self._recent.drop_unfinished_line()
        return is_dropped

    def close(self, has_more: bool) -> Arrival:
        """Reads what was held back."""
        if Activity.CLOSED in self.state:
            return self._arrival(None, Chunk(is_closed=True))

        self.state.handle(Event.CLOSED)
        rows = self._feed(b"")
        has_ended = self._reader.ended and not has_more

        # No line has followed a truncation or a deletion, so no chunk has reported it.
        lost = ""
        if isinstance(self.source, Tail) and not has_ended:
            lost = self.source.describe_loss()
        arrival = self._arrival(rows, Chunk(has_more=has_more, lost=lost))
        return replace(arrival, outcome=event_after_read(has_more, has_ended))

    def _feed(self, data: bytes) -> Trace | None:
        is_last = Activity.CLOSED in self.state
        try:
            return self._reader.feed(data, is_last)
        except TracekitError as error:
            if is_last and error.kind in (ErrorKind.EMPTY_FILE, ErrorKind.ALL_IGNORED):
                return None
            if error.kind is ErrorKind.UNKNOWN_FORMAT and not self.choices:
                self.choices = [self._search_for_format(error)]
            elif error.kind is not ErrorKind.NOT_IN_PIECES:
                raise
            if not self._start_rereading():
                raise
        return self._feed(b"")

    def _search_for_format(self, error: TracekitError) -> Choice:
        """A server's first line about an election may be far from the start of its log."""
        is_file = isinstance(self.source, Tail) and self.path.is_file()
        if known := recognise(self.path, head_of(self.path)) if is_file else None:
            return ByFormat(known.name)
        error.help = (
            "name a mapping with --from, or let --from infer guess one from the first lines. "
            "For a server that has not logged an election yet, name its format (tracekit list "
            "formats)"
        )
        raise error

    def _start_rereading(self) -> bool:
        """Hands the log to a `Rereader`, if it is lines of text of which none has been read."""
        files = self._reader.untouched if isinstance(self._reader, LogReader) else None
        if not files or is_binary(files[0][1]) or is_wide(files[0][1]):
            return False
        self._reader = Rereader(self.path, self.choices, self.max_text)
        for name, data in files:
            self._reader.rotate(Path(name))
            self._reader.add(data)
        return True

    def _arrival(self, rows: Trace | None, chunk: Chunk) -> Arrival:
        reader = self._reader
        position = self._new_position(rows, chunk)

        # Through a pipe, another log may follow an end marker.
        may_end = isinstance(self.source, Tail) or bool(self.silent_s)
        is_marked = reader.ended and may_end and not chunk.has_more and not reader.held_back.strip()

        lost = chunk.lost
        if isinstance(reader, Rereader) and reader.is_full:
            lost = f"{self.path} can only be read as a whole, which no longer fits in --max-memory"

        return Arrival(
            size=len(chunk.data),
            rows=rows,
            summary=None if rows is None else ChunkSummary.of(replace(rows, fragment=None)),
            position=position,
            outcome=event_after_read(chunk.has_more, chunk.is_closed or is_marked),
            lost=lost,
            logs_calls_at_end=reader.logs_calls_at_end,
            is_reread=isinstance(reader, Rereader),
            is_loss_earlier=chunk.is_loss_earlier,
            lines=self.lines if rows is not None or chunk.file is not None else None,
            starts_file=chunk.file is not None,
        )

    def _new_position(self, rows: Trace | None, chunk: Chunk) -> Mapping[str, Any] | None:
        """Returns where a file is to be resumed, unless an earlier arrival has said the same."""
        if not isinstance(self.source, Tail):
            return None

        # A rereader's checkpoint is all its text, which is too much to copy for every few bytes.
        has_streamed = bool(chunk.data) and not isinstance(self._reader, Rereader)
        has_moved = rows is not None or chunk.file is not None or has_streamed
        if self._last_position is not None and not has_moved:
            return None

        self._last_position = {
            "source": self.source.checkpoint(),
            "reader": self._reader.checkpoint(),
            "held_back": self._reader.held_back.decode("latin-1"),
        }
        return self._last_position
