"""Splits the bytes of a log into raw chunks of whole records, as they arrive."""

import json
from codecs import BOM_UTF8
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass
from enum import IntEnum
from pathlib import Path
from typing import Any

import numpy as np

from tracekit.errors import ErrorKind, TracekitError
from tracekit.inputs.chunked.choose_adapter import (
    adapter_for,
    as_saved,
    choose_from_start,
    require_oldest_first,
)
from tracekit.inputs.chunked.raw import RawChunk
from tracekit.inputs.chunked.stream import Stream
from tracekit.inputs.find.rotation import JoinedPath
from tracekit.inputs.open.compression import decompressed
from tracekit.inputs.open.files import open_binary, read_block, size_of
from tracekit.inputs.open.text import HEAD, MAX_FIRST_LINE, clean_text, is_binary
from tracekit.inputs.parse.json.records import parse_object
from tracekit.inputs.parse.lines import after_last_line
from tracekit.inputs.read.chunk_scope import not_in_chunks
from tracekit.inputs.read.tables.dialect import MAX_TITLE_LINES
from tracekit.inputs.recognize.choice import ByDraft, Choice
from tracekit.inputs.whole.one_log import MISFITS
from tracekit.trace.join import in_sequence
from tracekit.trace.parquet import Progress
from tracekit.trace.trace import Trace

SAMPLE = 1 << 24
"""A mapping is drafted, or the best of several formats is chosen, from this many bytes."""
MAX_PENDING = MAX_FIRST_LINE
"""The limit on the bytes that wait for the end of a record, or for the log's first event."""


def read_in_chunks(
    path: Path, choices: Sequence[Choice], size: int, progress: Progress | None = None
) -> Iterator[Trace]:
    """Yields the events of a plain or compressed log, about `size` bytes of text at a time.

    See `LogReader`.

    The last chunk has the metadata of the whole log, and may have no events.
    """
    files = path.files if isinstance(path, JoinedPath) else [path]
    reader = LogReader(path.live if isinstance(path, JoinedPath) else path, choices)
    with open_binary(files[0]) as stream:
        start = read_block(stream, wanted := SAMPLE if _needs_sample(choices) else HEAD, path)
        start += stream.readline(MAX_FIRST_LINE) if len(start) == wanted else b""
    reader.choose(start, can_open=len(files) == 1)
    del start
    for file in files:
        reader.rotate(file)
        for data, ends in bytes_in_chunks(file, max(size, 1), progress):
            chunk = reader.feed(data, ends and file is files[-1])
            del data
            if chunk is not None:
                yield chunk
            del chunk


def bytes_in_chunks(
    file: Path, size: int, progress: Progress | None
) -> Iterator[tuple[bytes, bool]]:
    """Yields the contents of a file, and whether they end there.

    Raises TracekitError like `read_block`.
    """
    length, is_compressed = size_of(file)
    ends = False
    with file.open("rb") as raw, decompressed(raw, str(file)) as stream:
        while not ends:
            if progress:
                progress(raw.tell() if is_compressed else stream.tell(), length)
            data = read_block(stream, size, file)
            ends = len(data) < size
            yield data, ends


def is_too_early(error: TracekitError, size: int) -> bool:
    """Whether an error about a log's first bytes may only mean that it has no event yet."""
    return error.kind in (ErrorKind.ALL_IGNORED, ErrorKind.EMPTY_FILE) or (
        error.code in MISFITS and size < HEAD
    )


def _needs_sample(choices: Sequence[Choice]) -> bool:
    return len(choices) > 1 or any(
        isinstance(choice, ByDraft) and choice.drafts is None for choice in choices
    )


class _End(IntEnum):
    """What ends with some bytes."""

    NONE = 0
    FILE = 1
    LOG = 2


@dataclass
class _Position:
    """How much of a file has been read.

    is_marked: whether it starts with a byte-order mark.
    """

    path: str
    name: str
    consumed: int = 0
    lines: int = 0
    is_marked: bool = False


class LogReader:
    """Turns one log's bytes into traces, which together have the events that `read_traces` finds.

    Each chunk has the metadata of the log from its start. Lines that were shipped twice are dropped
    only within a chunk. If a line has a call and its response, the events of a chunk are in time
    order, but chunks may overlap.

    Parameters
    ----------
    choices: as for `read_file`.
    checkpoint: what `checkpoint` has returned. The caller then feeds the bytes from `consumed` on.

    Raises
    ------
    TracekitError: like `read_traces`; TK114 of the kind NOT_IN_PIECES if the log can only be read
        as a whole.
    """

    def __init__(
        self, path: Path, choices: Sequence[Choice], checkpoint: Mapping[str, Any] | None = None
    ) -> None:
        checkpoint = json.loads(json.dumps(checkpoint or {}))
        self._choices = choices
        self._pending = b""
        if checkpoint.get("path", str(path)) == str(path):
            self._path = path
        else:
            self._path = Path(checkpoint["path"])
        if checkpoint:
            self._position = _Position(**checkpoint["position"])
        else:
            self._position = _Position(str(path), path.name)

        self._tails = [
            (_Position(**place), text.encode("latin-1"))
            for place, text in checkpoint.get("tails", ())
        ]
        self._saved_choice: dict[str, str] | None = checkpoint.get("format")
        self._stream: Stream | None = None
        if self._saved_choice:
            self._stream = Stream(
                self._path, adapter_for(self._path, self._saved_choice), checkpoint["stream"]
            )

    @property
    def consumed(self) -> int:
        """The bytes of the current file that have become events or have been accounted for."""
        return self._position.consumed

    @property
    def lines(self) -> int:
        """How many lines those bytes have."""
        return self._position.lines

    @property
    def ended(self) -> bool:
        """Whether the last record so far is the log's own end marker."""
        return self._stream is not None and self._stream.ended

    @property
    def held_back(self) -> bytes:
        """The bytes after `consumed`, which wait for the end of their record."""
        return self._pending

    @property
    def untouched(self) -> list[tuple[str, bytes]] | None:
        """The name and the bytes of each file so far, unless some have become a chunk."""
        if self._stream and self._stream.totals.accounts:
            return None
        return [
            (position.name, data)
            for position, data in (*self._tails, (self._position, self._pending))
        ]

    @property
    def logs_calls_at_end(self) -> bool:
        """Whether one line has both a call and its response, so that open calls do not show."""
        return self._stream is not None and self._stream.adapter.has_intervals

    def drop_unfinished_line(self) -> bool:
        """Forgets the bytes after the last line feed, unless they are a whole JSON object.

        Says whether any were.
        """
        end = after_last_line(self._pending)
        is_unfinished = (
            bool(self._pending[end:].strip())
            and parse_object(clean_text(self._pending[end:])) is None
        )
        self._pending = self._pending[:end] if is_unfinished else self._pending
        return is_unfinished

    def checkpoint(self) -> dict[str, Any]:
        """Returns plain JSON from which another reader can carry on."""
        checkpoint = {
            "path": str(self._path),
            "position": asdict(self._position),
            "format": self._saved_choice,
            "tails": [(asdict(position), data.decode("latin-1")) for position, data in self._tails],
            "stream": self._stream and self._stream.checkpoint(),
        }
        return dict(json.loads(json.dumps(checkpoint)))

    def rotate(self, path: Path) -> None:
        """Continues in a new file, from its start.

        What was held back of the old one becomes part of the next chunk.
        """
        if self._pending:
            self._tails.append((self._position, self._pending))
        self._position = _Position(str(path), path.name)
        self._pending = b""

    def choose(self, start: bytes, *, can_open: bool = False) -> Stream:
        """Chooses the format from the first lines. See `choose_from_start`."""
        choice = choose_from_start(self._path, self._choices, start, can_open=can_open)
        require_oldest_first(self._path, start)
        saved = as_saved(self._path, choice)
        self._stream = Stream(self._path, adapter_for(self._path, saved), {})
        self._saved_choice = saved
        return self._stream

    def feed(self, data: bytes, last: bool = False) -> Trace | None:
        """Takes the next bytes, and returns the chunk that they complete, if any.

        last: whether the log ends here. There is then always a chunk.
        """
        self._pending += data
        chunk = None
        while self._tails:
            position, tail = self._tails[0]
            chunk = _continued(chunk, self._read(position, tail, _End.FILE))
            del self._tails[0]
        before = self.consumed
        chunk = _continued(
            chunk, self._read(self._position, self._pending, _End.LOG if last else _End.NONE)
        )
        self._pending = self._pending[self.consumed - before :]
        if len(self._pending) > MAX_PENDING + len(data):
            what = f"{len(self._pending) / 1e6:,.0f} MB without a line that holds a complete event"
            raise not_in_chunks(self._position.path, what, "write one event on each line")
        return chunk

    def _read(self, position: _Position, data: bytes, end: _End) -> Trace | None:
        """Returns the chunk for the whole records at the start of some bytes.

        It moves the position past them.
        """
        stream = self._stream or self._try_to_choose(data, end)
        if stream is None:
            return None
        position.is_marked |= position.consumed == 0 and data.startswith(BOM_UTF8)
        start = len(BOM_UTF8) if position.is_marked and position.consumed == 0 else 0
        own, size = (len(data), len(data)) if end else _chunk_sizes(stream, data)
        if not own and not end:
            return None

        mark = BOM_UTF8 if position.is_marked else b""
        raw = RawChunk(
            self._path.name,
            stream.context,
            memoryview(data)[start:size],
            position.name,
            position.lines,
            mark,
        )
        lines = int(np.searchsorted(raw.starts, len(raw.text) - (size - own))) - len(stream.context)
        try:
            chunk = stream.read(
                raw, lines, position.path, is_last=end is _End.LOG, may_wait=not end
            )
        except TracekitError as error:
            if end or stream.rows or not is_too_early(error, len(data)):
                raise
            return None

        if chunk is not None:
            position.consumed = position.consumed + own
            position.lines = position.lines + lines
        return chunk

    def _try_to_choose(self, data: bytes, end: _End) -> Stream | None:
        """Chooses the format, unless the first few lines say too little.

        A table may have a title above its header.
        """
        start = data
        if not end or len(data) > SAMPLE:
            start = data[: after_last_line(data[:SAMPLE]) or after_last_line(data)]
        if end or len(data) >= HEAD or start.count(b"\n") > MAX_TITLE_LINES:
            return self.choose(start or data) if start or end or is_binary(data) else None
        if not start or _needs_sample(self._choices):
            return None
        try:
            return self.choose(start)
        except TracekitError as error:
            if error.code in MISFITS:
                return None
            raise


def _chunk_sizes(stream: Stream, data: bytes) -> tuple[int, int]:
    """Returns how many bytes can become events now, and how many are read for that."""
    context = "".join(line.text for line in stream.context[:MAX_TITLE_LINES]).encode("latin-1")
    size = stream.adapter.chunk_end(data, context)
    ahead = stream.adapter.lookahead(size)
    return (ahead and stream.adapter.chunk_end(data[: size - ahead], context)) or size, size


def _continued(earlier: Trace | None, later: Trace | None) -> Trace | None:
    if earlier is None or later is None:
        return later if earlier is None else earlier
    return in_sequence(earlier, later)
