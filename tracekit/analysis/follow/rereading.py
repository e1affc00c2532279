"""Follows a log that cannot be read in chunks.

It keeps the lines, and reads them all again when there are more.
"""

import time
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from tracekit.errors import TracekitError
from tracekit.inputs.chunked.kept_lines import KeptLines
from tracekit.inputs.chunked.reader import is_too_early
from tracekit.inputs.open.text import clean_text
from tracekit.inputs.parse.json.records import parse_object
from tracekit.inputs.read.chunk_scope import not_in_chunks
from tracekit.inputs.recognize.choice import Choice
from tracekit.trace.trace import Trace

REST = 2
"""After reading, it rests this many times as long as that took."""


class Rereader:
    """Is used like a `LogReader`, but each of its chunks is the whole log so far.

    Attributes
    ----------
    max_bytes: once it keeps more text than this, it takes no more.
    is_full: whether it has turned bytes away for that reason.
    """

    ended = False
    held_back = b""
    logs_calls_at_end = True  # It may, for all that is known of the format.

    def __init__(
        self,
        path: Path,
        choices: Sequence[Choice],
        max_bytes: float,
        checkpoint: Mapping[str, Any] | None = None,
    ) -> None:
        self.max_bytes = max_bytes
        self.is_full = bool(checkpoint and checkpoint["is_full"])
        if checkpoint:
            self._lines = KeptLines.restored(path, choices, checkpoint["kept"])
        else:
            self._lines = KeptLines(path, choices)
        self._is_outdated = True
        self._due = 0.0

    def checkpoint(self) -> dict[str, Any]:
        """Returns plain JSON from which another can carry on."""
        return {"kept": self._lines.checkpoint(), "is_full": self.is_full}

    @property
    def lines(self) -> int:
        """How many whole lines the current file has."""
        earlier = self._lines.files[-1][1] if self._lines.files else 0
        return self._lines.text.count(b"\n") + self._lines.dropped - earlier

    @property
    def unfinished(self) -> bytes:
        """The bytes after them."""
        return self._lines.unfinished

    def end_rest(self) -> None:
        """Makes the next `feed` read whatever is new."""
        self._due = 0.0

    def rotate(self, path: Path) -> None:
        """Continues in a new file."""
        self._lines.start_file(path.name)

    def drop_unfinished_line(self) -> bool:
        """See `LogReader`."""
        line = self._lines.unfinished
        if is_unfinished := bool(line.strip()) and parse_object(clean_text(line)) is None:
            self._lines.drop_unfinished()
        return is_unfinished

    def add(self, data: bytes) -> None:
        """Takes the next bytes, if there is room."""
        if data and len(self._lines.text) > self.max_bytes:
            self.is_full = True
            self._lines.drop_unfinished()
        if not self.is_full:
            self._lines.add(data)
            self._is_outdated |= b"\n" in data

    def feed(self, data: bytes, last: bool = False) -> Trace | None:
        """Takes the next bytes.

        Returns the log, unless that is unchanged, has no event, or was read just now.
        """
        self.add(data)
        if not last and not (self._is_outdated and time.monotonic() >= self._due):
            return None
        started = time.monotonic()
        self._is_outdated = False
        try:
            return self._only(self._lines.read(is_last=last))
        except TracekitError as error:
            if last or not is_too_early(error, len(self._lines.text)):
                raise
            return None
        finally:
            self._due = time.monotonic() + REST * (time.monotonic() - started)

    def _only(self, traces: Sequence[Trace]) -> Trace:
        if len(traces) != 1:
            raise not_in_chunks(
                str(self._lines.path), "several runs in one file", "name the log of one run"
            )
        if "span.trace" in traces[0]:
            raise not_in_chunks(
                str(self._lines.path), "spans, which may be in any order and in any file"
            )
        return traces[0]
