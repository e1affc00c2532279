"""Keeps the last lines and events of a log, to look at them again. None of it is saved."""

from collections import deque
from collections.abc import Iterator
from dataclasses import replace
from functools import cached_property
from pathlib import Path

import numpy as np
import pyarrow as pa

from tracekit.analysis.parts.rows import compacted, stack, with_columns
from tracekit.base.arrays import Int64, combine_codes, concat, factorize
from tracekit.base.immutable import immutable
from tracekit.inputs.open.memory_files import MemoryPath
from tracekit.inputs.open.text import clean_text
from tracekit.inputs.parse.lines import after_last_line, split_lines, with_line_feeds
from tracekit.order.faults.episodes import FAULTS
from tracekit.trace.columns import Column
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

MAX_BYTES = 16 << 20
MAX_EVENTS = 100_000
MAX_OLD = 2000
"""Of the events before the recent ones, this many faults and as many others are kept."""
OLD = "tracekit.old"
"""The column that marks the events before which others may have been dropped."""


@immutable
class FileTail:
    """The last lines of a file that its reader has dealt with.

    Attributes
    ----------
    unread: how many bytes at the end of the `pieces` it has not. They may hold the awaited event.
    last: the number of the last line.
    is_cut: whether the start of the file is missing.
    """

    path: Path
    pieces: tuple[bytes, ...]
    unread: int
    last: int
    is_cut: bool

    def read(self) -> Iterator[tuple[Int64, pa.Array]]:
        """Yields the numbers and the texts of the lines."""
        yield self._split

    @property
    def first(self) -> int:
        """The number of the first line."""
        return int(self._split[0].min(initial=self.last + 1))

    def as_file(self) -> Path:
        """Returns a file in which these lines have their numbers, and earlier ones are empty."""
        file = _RecentFile(self.path)
        file.lines = self
        return file

    @cached_property
    def _split(self) -> tuple[Int64, pa.Array]:
        dropped, text = self.join()
        numbers, texts = split_lines(text)
        return numbers + dropped, texts

    def join(self) -> tuple[int, bytes]:
        """Returns how many lines precede these, and their text."""
        data = b"".join(self.pieces)
        start = data.find(b"\n") + 1 if self.is_cut else 0
        end = max(start, len(data) - self.unread)
        text = with_line_feeds(clean_text(data[start:end]))
        if not self.is_cut:
            return 0, text
        length = text.count(b"\n") + (not text.endswith(b"\n"))
        return self.last - length, text


class _RecentFile(MemoryPath):
    """Its text is put together only if somebody opens it, which takes a violation."""

    lines: FileTail | None = None

    @cached_property
    def _text(self) -> bytes | None:
        if self.lines is None:
            return None
        dropped, text = self.lines.join()
        return b"\n" * dropped + text

    def _entry(self) -> bytes | None:
        return self._text


class RecentBytes:
    """The last bytes of one file. They are split into lines only if somebody reads them."""

    def __init__(self, path: Path, room: float) -> None:
        self.path = path
        self.limit = int(min(MAX_BYTES, room))
        self._pieces: deque[bytes] = deque()
        self._size = 0
        self._is_cut = False

    def add(self, data: bytes) -> None:
        """Takes the next bytes, and drops the pieces that lie wholly before the limit."""
        if not data:
            return
        self._pieces.append(data)
        self._size += len(data)
        while self._size - len(self._pieces[0]) > self.limit:
            self._size -= len(self._pieces.popleft())
            self._is_cut = True

    def restore(self, data: bytes, is_cut: bool) -> None:
        """Takes the last bytes that were read before a restart."""
        self._is_cut = is_cut
        self.add(data)

    def drop_unfinished_line(self) -> None:
        """Forgets the bytes after the last line feed."""
        data = b"".join(self._pieces)
        self._size = after_last_line(data)
        self._pieces = deque([data[: self._size]])

    def as_lines(self, unread: int, last: int) -> FileTail:
        """Returns a view that later bytes do not change, so that another thread can read on."""
        return FileTail(self.path, tuple(self._pieces), unread, last, self._is_cut)


class RecentEvents:
    """The last events of one log, and the earlier ones that set the state of its processes."""

    def __init__(self, chunks: list[Trace], room: int) -> None:
        self.limit = min(MAX_EVENTS, room)
        self.count = sum(map(len, chunks))
        self._chunks = list(chunks)
        self._old: list[Trace] = []

    def add(self, rows: Trace) -> None:
        """Takes the next events. Beyond the limit, it keeps half as many."""
        self._chunks = [*filter(len, self._chunks), rows]
        self.count += len(rows)
        if self.count <= self.limit:
            return
        while excess := self.count - self.limit // 2:
            dropped = self._chunks.pop(0)
            if len(dropped) >= excess:
                self._chunks.insert(0, dropped.select(slice(excess, None)))
                dropped = dropped.select(slice(excess))
            self._old.append(_select_lasting(dropped))
            self.count -= len(dropped)
        self._old = [_select_lasting(stack(self._old))]

    def rows(self, total: int) -> Trace:
        """Returns what is kept of a log that has had `total` events."""
        self._chunks = [compacted(stack(self._chunks))]
        if self.count == total:
            return self._chunks[0]
        rows = replace(stack([*self._old, *self._chunks]), kept=None)
        is_old = np.arange(len(rows)) <= len(rows) - self.count
        return with_columns(rows, **{OLD: Column(is_old, is_old)})


def _select_lasting(rows: Trace) -> Trace:
    """Selects the faults, and each process's last event of each name, such as its election."""
    steps = np.flatnonzero(rows.is_kind(Kind.INTERNAL))
    name = rows.get("name")
    names = rows.kind if name is None else name.array
    distinct, sorts = factorize(combine_codes(rows.process[steps], names[steps]))
    lasts = np.zeros(len(distinct), np.int64)
    lasts[sorts] = steps
    faults = np.flatnonzero(rows.is_kind(*FAULTS))
    chosen = concat(np.sort(lasts)[-MAX_OLD:], faults[-MAX_OLD:])
    return compacted(rows.select(np.sort(chosen)))
