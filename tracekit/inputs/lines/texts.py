"""Where the lines of a log come from: a file, or one container in a file."""

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import replace
from functools import cache, cached_property, partial
from itertools import chain, pairwise
from pathlib import Path
from typing import NamedTuple

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Bool, Int64, concat, isin
from tracekit.base.immutable import immutable
from tracekit.base.memory import allowed, shared
from tracekit.base.threads import parallel_stream
from tracekit.errors import TracekitError
from tracekit.inputs.open.files import size_of
from tracekit.inputs.open.newest_first import find_reversed
from tracekit.inputs.open.pieces import Piece
from tracekit.inputs.open.pieces import Text as TextFile
from tracekit.inputs.open.text import head_of
from tracekit.inputs.open.wrappers.prefixes import has_log_records, is_wrapped
from tracekit.inputs.parse.lines import split_lines
from tracekit.trace.columns import matching
lazy from tracekit.inputs.lines.stacks import find_heads
lazy from tracekit.inputs.lines.table import LineTable  # Most healthy runs need none.
lazy from tracekit.inputs.open.wrappers.lines import UnwrappedLines
lazy from tracekit.inputs.open.wrappers.otlp_logs import read_log_records
lazy from tracekit.inputs.open.wrappers.unwrapping import Unwrapped

REACH = 20_000
"""A stretch has at least this many lines on each side of its point, and at the end of the log."""
ENDING = 2000
MAX_UNWRAPPED = 32 << 20
"""A file with more bytes keeps its wrapper and its order, since changing them takes all of it."""
MAX_SIFTED = 64 << 20
"""If the sifted lines have more bytes, the oldest are dropped."""
KEPT_SHARE = 1 / 16
"""The share of the memory for the lines of files that several runs search."""


@immutable
class Text:
    """A log's lines.

    Attributes
    ----------
    file: the name of its file, which may hold other logs too.
    read: yields the numbers and the texts of the lines, piece by piece.
    length: the number of its last line, or 0 if that is not known.
    read_ending: like `read`, but faster, since it need only yield the last `ENDING` lines.
    wrapper_times: see `LineTable`.
    losses: describes the lines that its wrapper shows to be missing, if there are any.
    """

    file: str
    read: Callable[[], Iterable[tuple[Int64, pa.Array]]]
    length: int = 0
    read_ending: Callable[[], Iterable[tuple[Int64, pa.Array]]] | None = None
    wrapper_times: Callable[[Int64], pa.Array] | None = None
    is_newest_first: Callable[[], bool] = bool
    losses: str = ""

    @classmethod
    def of_file(cls, path: Path, name: str, length: int = 0) -> Text:
        """Returns a file's lines as they are, with any wrapper."""
        read = partial(read_pieces, path)
        return cls(name, read, length, partial(read, last=ENDING))

    def between(self, first: int, stop: int) -> Text:
        """Only the lines from one number up to another, which is left out."""

        def read() -> Iterator[tuple[Int64, pa.Array]]:
            for numbers, texts in self.read():
                own = slice(*np.searchsorted(numbers, [first, stop]).tolist())
                if own.start < own.stop:
                    yield numbers[own], texts[own]
                if own.stop < len(numbers):
                    return

        return replace(self, read=read, length=stop - 1, read_ending=None)

    @cached_property
    def ending(self) -> tuple[Int64, pa.Array]:
        """The last lines. They are all that most healthy runs need, so these are read only once."""
        numbers = np.empty(0, np.int64)
        texts = pa.array([], pa.large_string())
        for more_numbers, more_texts in (self.read_ending or self.read)():
            numbers = concat(numbers, more_numbers)[-ENDING:]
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

    def table(self, numbers: Int64, texts: pa.Array) -> LineTable:
        """Returns some of these lines as a table."""
        return LineTable(self.file, numbers, texts.cast(pa.large_string()), self.wrapper_times)

    def tables(self) -> Iterator[LineTable]:
        """Yields all lines in pieces. An entry of up to `ENDING` lines is never cut in two."""
        held = None
        for numbers, texts in self.read():
            table = self.table(numbers, texts)
            if held:
                ending = held.take(slice(-ENDING, None))
                cut = len(held) - len(ending) + int(ending.heads[-1])
                table = held.take(slice(cut, None)).followed_by(table)
                if cut:
                    yield held.take(slice(cut))
            held = table
        if held:
            yield held

    def select(self, is_wanted: Callable[[Int64], Bool]) -> LineTable:
        """Returns the lines that a function chooses by their numbers.

        After each piece, the function is asked about that piece and the lines kept so far.
        """
        kept = self.table(np.empty(0, np.int64), pa.array([], pa.large_string()))
        for numbers, texts in self.read():
            kept = kept.followed_by(self.table(numbers, texts))
            kept = kept.take(np.flatnonzero(is_wanted(kept.numbers)))
        return kept

    def sift(self, pattern: str, last: int = REACH) -> Text:
        """Returns the entries in which an RE2 expression matches, and the `last` lines.

        Several searches of a long log can then share one pass.
        """
        sifted: deque[tuple[Int64, pa.Array]] = deque()
        recent: deque[tuple[Int64, pa.Array, Bool]] = deque()
        for piece in parallel_stream(partial(_mark_entries, pattern), iter(self.read())):
            recent.append(piece)
            while (surplus := sum(len(numbers) for numbers, _, _ in recent) - last) > 0:
                numbers, texts, is_kept = recent.popleft()
                if surplus < len(numbers):
                    recent.appendleft((numbers[surplus:], texts[surplus:], is_kept[surplus:]))
                if len(kept := np.flatnonzero(is_kept[:surplus])):
                    sifted.append((numbers[kept], texts.take(kept)))
            while sum(texts.nbytes for _, texts in sifted) > MAX_SIFTED:
                sifted.popleft()
        pieces = [*sifted, *((numbers, texts) for numbers, texts, _ in recent)]
        return replace(self, read=pieces.copy, read_ending=None)

    def whole(self) -> LineTable:
        """Returns all lines."""
        numbers = [np.empty(0, np.int64)]
        texts = [pa.array([], pa.large_string())]
        for more_numbers, more_texts in self.read():
            numbers.append(more_numbers)
            texts.append(more_texts.cast(pa.large_string()))
        return self.table(np.concatenate(numbers), pa.concat_arrays(texts))

    def oldest_first(self) -> Text:
        """Turns a log around if its times fall. Its numbers are negated, so they still ascend."""
        if not self.is_newest_first():
            return self
        pieces = [(-numbers[::-1], texts[::-1]) for numbers, texts in self.read()][::-1]
        return replace(self, read=pieces.copy, read_ending=None, is_newest_first=bool)


def _mark_entries(pattern: str, piece: tuple[Int64, pa.Array]) -> tuple[Int64, pa.Array, Bool]:
    """Adds which lines of a piece belong to an entry with a match."""
    numbers, texts = piece
    is_match = matching(texts, pattern)
    if not is_match.any():
        return numbers, texts, is_match
    heads = find_heads(texts)
    return numbers, texts, isin(heads, heads[is_match])


def is_near(numbers: Int64, around: int) -> Bool:
    """Which lines are near a line number, or near the end."""
    is_kept: Bool = np.abs(numbers // REACH - around // REACH) <= 1
    is_kept[-REACH:] = True
    return is_kept


def open_texts(
    path: Path, name: str, length: int = 0, *, is_whole: bool = False
) -> dict[str, Text]:
    """The log in a file, or that of each container in it, by name.

    is_whole: the caller holds all lines at once anyway, so even a large file is unwrapped.
    """
    texts = {name: Text.of_file(path, name, length)}
    with suppress(TracekitError, OSError):
        fits = is_whole or size_of(path)[0] <= MAX_UNWRAPPED
        if (is_wrapped(head_of(path)) and fits) or has_log_records(path):
            texts = _unwrap(path, name)
    is_newest_first = cache(partial(_is_newest_first, path))
    return {log: replace(text, is_newest_first=is_newest_first) for log, text in texts.items()}


def _is_newest_first(path: Path) -> bool:
    with suppress(TracekitError, OSError):
        text = find_reversed(path) if size_of(path)[0] <= MAX_UNWRAPPED else None
        return bool(text and text.is_certain)
    return False


class _Kept(NamedTuple):
    """The logs in a file, and the bytes that they hold in memory."""

    texts: dict[str, Text]
    size: int


@shared
def _kept_files() -> dict[tuple[Path, str, int], _Kept]:
    return {}


def open_once(path: Path, name: str, length: int) -> dict[str, Text]:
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
    unwrapped = Unwrapped(path)
    lost = unwrapped.losses_of(unwrapped.sources)
    losses = lost.describe_losses() or lost.describe_relevant(bool)
    texts = {}
    for source in unwrapped.sources:
        lines = unwrapped.lines.take(unwrapped.rows_of([source]))
        pieces = [(lines.numbers, lines.texts)]
        text = Text(name, pieces.copy, int(lines.numbers.max(initial=0)), losses=losses)
        if unwrapped.adds_times:
            text = replace(text, wrapper_times=partial(_take_times, lines))
        if len(unwrapped.sources) == 1:
            return {name: text}
        texts[f"{source} in {name}"] = text
    return texts


def _take_times(lines: UnwrappedLines, numbers: Int64) -> pa.Array:
    return lines.times.take(np.searchsorted(lines.numbers, np.abs(numbers)))


def read_pieces(path: Path, last: int | None = None) -> Iterator[tuple[Int64, pa.Array]]:
    """Yields the numbers and the texts of a file's lines.

    A file that cannot be read any more ends early.

    last: only this many lines at the end are needed, so earlier ones may be left out.
    """
    with suppress(TracekitError, OSError):
        if has_log_records(path):
            records = read_log_records(path).lines
            if len(records.numbers):
                yield records.numbers, records.texts
            return
    pieces = _readable_pieces(path)
    if last is not None:
        pieces = _near_end(pieces, last)
    for piece in pieces:
        numbers, texts = split_lines(piece.data)
        if len(numbers):
            yield numbers + piece.line - 1, texts


def _readable_pieces(path: Path) -> Iterator[Piece]:
    with suppress(TracekitError, OSError):
        yield from TextFile(path).pieces()


def _near_end(pieces: Iterator[Piece], lines: int) -> Iterator[Piece]:
    """Leaves out each piece whose successor has at least this many lines that are not empty."""
    for piece, following in pairwise(chain(pieces, [None])):
        filled = np.count_nonzero(np.diff(following.feeds) > len(b"\r\n")) if following else 0
        if piece and filled < lines:
            yield piece
