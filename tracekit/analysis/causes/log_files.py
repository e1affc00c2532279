"""Rereads a run's text files, to quote some lines and to search those that gave no events.

Only files that the user gave are opened. A `source` that a trace names is never taken as a path.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator
from contextlib import suppress
from itertools import chain, pairwise
from pathlib import Path

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Int64, isin, unique
from tracekit.base.words import shorten
from tracekit.errors import TracekitError
from tracekit.history.operations import client_rows
from tracekit.inputs.open.pieces import Piece, Text
from tracekit.inputs.open.text import head_of, is_binary
from tracekit.inputs.parse.lines import split_lines
from tracekit.trace.accounts import DRAFTED, Account
from tracekit.trace.columns import matching
from tracekit.trace.parquet import MAGIC
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

MAX_QUOTED = 400
"""A quoted line is cut off after this many characters."""
MAX_FOUND = 1_000_000
"""A search of one file ends after this many lines."""


class LogFiles:
    """The text files of a run, and the files beside them that were skipped."""

    def __init__(self, trace: Trace) -> None:
        self.trace = trace
        self.paths = trace.files
        self.accounts = trace.accounts
        self._fingerprints = {fingerprint.path: fingerprint for fingerprint in trace.fingerprints}

    def name(self, path: Path) -> str:
        """A file's name in `source`, with its folder if that is needed to tell it from others."""
        is_shared = sum(other.name == path.name for other in self.paths) > 1
        return f"{path.parent.name}/{path.name}" if is_shared else path.name

    def with_other_lines(self) -> list[Path]:
        """The files that may say more than their events.

        In these, a line gave no event, or a mapping took only some of its parts.
        """
        source = self.trace.get("source")
        of_servers = set()
        if source is not None and source.texts is not None:
            is_server_event = self.trace.is_kind(Kind.INTERNAL, Kind.SEND, Kind.RECEIVE)
            codes = unique(source.array[is_server_event & source.filled]).tolist()
            of_servers = {source.text(code) for code in codes}
        used = {
            account.source
            for account in self.accounts
            if account.used == account.total
            and not (account.source in of_servers and _is_mapped(account))
        }
        return [path for path in self.paths if self.name(path) not in used and self.has_lines(path)]

    def lines_of(self, path: Path, rows: Int64) -> Int64:
        """The lines of a file that some events come from."""
        source = self.trace.get("source")
        line = self.trace.get("line")
        if (
            source is None
            or source.texts is None
            or line is None
            or (code := source.code(self.name(path))) < 0
        ):
            return np.empty(0, np.int64)
        lines: Int64 = line.array[rows[source.array[rows] == code]]
        return lines

    def has_changed(self, path: Path) -> bool:
        """Whether a file has lost the lines that it had when the run was read."""
        return path in self._fingerprints and not self._fingerprints[path].still_matches()

    def lines_of_calls(self, path: Path) -> Int64:
        """The lines of a file that record the clients' calls."""
        return self.lines_of(path, np.flatnonzero(client_rows(self.trace)))

    def has_lines(self, path: Path) -> bool:
        """Whether an event's `line` counts the lines of this file, and not its records."""
        if self.has_changed(path):
            return False
        names = (self.name(path), path.name)
        if any(account.source in names and account.unit != "line" for account in self.accounts):
            return False
        with suppress(TracekitError, OSError):
            head = head_of(path)
            return not head.startswith(MAGIC) and not is_binary(head)
        return False

    def quote(self, places: Iterable[str]) -> dict[str, str]:
        """The line at each ``file:line``, if the file is one of these and can still be read."""
        wanted = defaultdict(set)
        for source, _, number in (place.rpartition(":") for place in places):
            if number.isdecimal() and len(number) <= 18:
                wanted[source].add(int(number))
        quoted = {}
        for source, numbers in wanted.items():
            files = [path for path in self.paths if source in (self.name(path), str(path))]
            if len(files) != 1 or not self.has_lines(files[0]):
                continue
            for present, texts in read_pieces(files[0]):
                for at in np.flatnonzero(isin(present, list(numbers))).tolist():
                    quoted[f"{source}:{present[at]}"] = as_quoted(texts[at].as_py())
                if present[-1] >= max(numbers):
                    break
        return quoted

    def search(self, path: Path, pattern: str) -> tuple[Int64, pa.Array]:
        """The numbers and the texts of a file's lines that match an RE2 expression."""
        numbers = [np.empty(0, np.int64)]
        lines = [pa.array([], pa.large_string())]
        for present, texts in read_pieces(path):
            hits = np.flatnonzero(matching(texts, pattern))
            numbers.append(present[hits])
            lines.append(texts.take(hits).cast(pa.large_string()))
            if sum(map(len, numbers)) >= MAX_FOUND:
                break
        return np.concatenate(numbers), pa.concat_arrays(lines)


def _is_mapped(account: Account) -> bool:
    return account.reader == DRAFTED or account.reader.endswith(".toml")


def as_quoted(line: str) -> str:
    """A line as findings show it."""
    return shorten(line.strip().replace("\t", " "), MAX_QUOTED)


def read_pieces(path: Path, last: int | None = None) -> Iterator[tuple[Int64, pa.Array]]:
    """Yields the numbers and the texts of a file's lines.

    A file that cannot be read any more ends early.

    last: only this many lines at the end are needed, so earlier ones may be left out.
    """
    pieces = _readable_pieces(path)
    if last is not None:
        pieces = _near_end(pieces, last)
    for piece in pieces:
        numbers, texts = split_lines(piece.data)
        if len(numbers):
            yield numbers + piece.line - 1, texts


def _readable_pieces(path: Path) -> Iterator[Piece]:
    with suppress(TracekitError, OSError):
        yield from Text(path).pieces()


def _near_end(pieces: Iterator[Piece], lines: int) -> Iterator[Piece]:
    """Leaves out each piece whose successor has at least this many lines that are not empty."""
    for piece, following in pairwise(chain(pieces, [None])):
        filled = np.count_nonzero(np.diff(following.feeds) > len(b"\r\n")) if following else 0
        if piece and filled < lines:
            yield piece
