"""Where the lines of a log come from: a file, or one container in a file."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import replace
from functools import cached_property, partial
from pathlib import Path
from typing import NamedTuple

import numpy as np
import pyarrow as pa

from tracekit.analysis.causes.log_files import LogFiles, read_pieces
from tracekit.base.arrays import Bool, Int64
from tracekit.base.immutable import immutable
from tracekit.errors import TracekitError
from tracekit.inputs.open.files import size_of
from tracekit.inputs.open.text import head_of
from tracekit.inputs.open.wrappers.prefixes import is_wrapped
from tracekit.trace.columns import matching
from tracekit.trace.memory import allowed, shared
from tracekit.trace.trace import Trace

REACH = 20_000
"""A stretch has at least this many lines on each side of its point, and at the end of the log."""
ENDING = 2000
MAX_UNWRAPPED = 32 << 20
"""A file with more bytes keeps its wrapper, since removing it takes the whole file at once."""
KEPT_SHARE = 1 / 16
"""The share of the memory for the lines of files that several runs search."""


@immutable
class Text:
    """A log's lines.

    Attributes
    ----------
    read: yields the numbers and the texts of the lines, piece by piece.
    length: the number of its last line, or 0 if that is not known.
    file: the name of its file, if other logs are in there too.
    read_ending: like `read`, but faster, since it need only yield the last `ENDING` lines.
    """

    read: Callable[[], Iterable[tuple[Int64, pa.Array]]]
    length: int = 0
    file: str = ""
    read_ending: Callable[[], Iterable[tuple[Int64, pa.Array]]] | None = None

    def between(self, first: int, stop: int) -> Text:
        """Only the lines from one number up to another, which is left out."""

        def read() -> Iterator[tuple[Int64, pa.Array]]:
            for numbers, texts in self.read():
                own = slice(*np.searchsorted(numbers, [first, stop]).tolist())
                yield numbers[own], texts[own]
                if own.stop < len(numbers):
                    return

        return Text(read, stop - 1, self.file)

    @cached_property
    def ending(self) -> tuple[Int64, pa.Array]:
        """The last lines. They are all that most healthy runs need, so these are read only once."""
        numbers = np.empty(0, np.int64)
        texts = pa.array([], pa.large_string())
        for more_numbers, more_texts in (self.read_ending or self.read)():
            numbers = np.append(numbers, more_numbers)[-ENDING:]
            latest = more_texts[-ENDING:].cast(pa.large_string())
            texts = pa.concat_arrays([texts, latest])[-ENDING:]
        return numbers, texts

    def find_last(self, pattern: str, after: int) -> int:
        """The number of the last line, `after` another, that matches an RE2 expression; else 0."""
        last_numbers, _ = self.ending
        is_in_ending = len(last_numbers) < ENDING or after >= last_numbers[0]
        last = 0
        for numbers, texts in [self.ending] if is_in_ending else self.read():
            first = int(np.searchsorted(numbers, after, "right"))
            if first < len(numbers):
                last = int(numbers[first:][matching(texts[first:], pattern)].max(initial=last))
        return last

    def take(self, around: int) -> tuple[Int64, pa.Array]:
        """The lines near a line number, and the last ones. Memory does not grow with the log."""
        numbers = np.empty(0, np.int64)
        texts = pa.array([], pa.large_string())
        for more_numbers, more_texts in self.read():
            numbers = np.append(numbers, more_numbers)
            texts = pa.concat_arrays([texts, more_texts.cast(pa.large_string())])
            is_kept = is_near(numbers, around)
            numbers = numbers[is_kept]
            texts = texts.filter(is_kept)
        return numbers, texts


def is_near(numbers: Int64, around: int) -> Bool:
    """Which lines are near a line number, or near the end."""
    is_kept: Bool = np.abs(numbers // REACH - around // REACH) <= 1
    is_kept[-REACH:] = True
    return is_kept


def find_texts(trace: Trace) -> dict[str, Text]:
    """The logs of a run that say more than their events, by name."""
    files = LogFiles(trace)
    lengths = {account.source: account.total for account in trace.accounts}
    in_own_words = {
        account.source.rpartition(" in ")[2]
        for account in trace.accounts
        if account.templates or account.reader.endswith("server-log")
    }
    paths = [path for path in files.paths if files.name(path) in in_own_words]
    with_runs = {
        account.source.rpartition(" in ")[2] for account in trace.accounts if account.run_bounds
    }
    texts: dict[str, Text] = {}
    for path in dict.fromkeys([*filter(files.has_lines, paths), *files.with_other_lines()]):
        name = files.name(path)
        open_log = _open_once if name in with_runs else open_texts
        texts |= open_log(path, name, lengths.get(name, 0))
    return texts


def open_texts(path: Path, name: str, length: int = 0) -> dict[str, Text]:
    """The log in a file, or that of each container in it, by name."""
    with suppress(TracekitError, OSError):
        if is_wrapped(head_of(path)) and size_of(path)[0] <= MAX_UNWRAPPED:
            return _unwrap(path, name)
    read = partial(read_pieces, path)
    return {name: Text(read, length, read_ending=partial(read, last=ENDING))}


class _Kept(NamedTuple):
    """The logs in a file, and the bytes that they hold in memory."""

    texts: dict[str, Text]
    size: int


@shared
def _kept_files() -> dict[tuple[Path, str, int], _Kept]:
    return {}


def _open_once(path: Path, name: str, length: int) -> dict[str, Text]:
    """Does what `open_texts` does, but spares each run of a file from reading it again."""
    files = _kept_files()
    key = (path, name, length)
    if key not in files:
        room = allowed() * KEPT_SHARE
        if sum(kept.size for kept in files.values()) > room:
            files.clear()
        files[key] = _keep_if_they_fit(open_texts(path, name, length), room)
    return files[key].texts


def _keep_if_they_fit(texts: dict[str, Text], room: float) -> _Kept:
    in_memory = {}
    size = 0
    for name, text in texts.items():
        pieces = []
        for numbers, lines in text.read():
            size += numbers.nbytes + lines.nbytes
            if size > room:
                return _Kept(texts, 0)
            pieces.append((numbers, lines))
        in_memory[name] = replace(text, read=pieces.copy, read_ending=None)
    return _Kept(in_memory, size)


def _unwrap(path: Path, name: str) -> dict[str, Text]:
    from tracekit.inputs.open.wrappers.unwrapping import Unwrapped

    unwrapped = Unwrapped(path)
    texts = {}
    for source in unwrapped.sources:
        lines = unwrapped.lines.take(unwrapped.rows_of([source]))
        pieces = [(lines.numbers, lines.texts)]
        text = Text(pieces.copy, int(lines.numbers.max(initial=0)))
        if len(unwrapped.sources) == 1:
            return {name: text}
        texts[f"{source} in {name}"] = replace(text, file=name)
    return texts
