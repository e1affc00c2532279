"""Lists the lines of a run's text files, and the events that each gave.

Their text stays in the files.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from pathlib import Path

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin
from tracekit.base.immutable import immutable
from tracekit.base.statements import Key, key_of
from tracekit.inputs.lines.files import LogFiles, list_endings, looks_like_log, name_apart
from tracekit.trace.columns import matching
from tracekit.trace.provenance.accounts import skipped_files
from tracekit.trace.schema import Kind
from tracekit.trace.trace import LABEL, MAY_BE_TORN, OUTCOME_WORD, SAME_LINE, TIME_IS, Trace
lazy from tracekit.inputs.lines.table import LineTable

BOOKKEEPING = frozenset(
    {
        "source",
        "line",
        "index",
        "time_ns",
        "true_time_ns",
        LABEL,
        MAY_BE_TORN,
        OUTCOME_WORD,
        SAME_LINE,
        TIME_IS,
    }
)
MAX_OTHER_LINES = 4_000_000
"""About this many lines without an event are listed for one run."""
TIMED_SAMPLE = 100
"""The times of this many lines of a piece are enough to compare the file's clock with the run's."""


@immutable
class FileLines:
    """The listed lines of one file.

    Attributes
    ----------
    numbers: shape (k,): their line numbers, ascending.
    times: shape (k,): their times as written, or 0 if they have none or it was not read.
    is_used: shape (k,): whether they were understood.
    rows, line_of_row: shape (e,): the events that they gave, and the line of each as an index into
        `numbers`.
    unlisted: how many more lines the file has, apart from blank ones.
    """

    path: Path
    name: str
    numbers: Int64
    times: Int64
    is_used: Bool
    rows: Int64
    line_of_row: Int64
    unlisted: int


class Sources:
    """Finds the file behind each event's `source`, among those that the user gave."""

    def __init__(self, trace: Trace, is_private: Bool) -> None:
        self.trace = trace
        self.is_private = is_private
        skipped = skipped_files(trace.notes)
        self.is_skipped = {path: str(path) in skipped for path in trace.files}
        self._names = name_apart(trace.files)
        self._endings = Counter(ending for path in trace.files for ending in list_endings(path))
        read = [path for path in trace.files if not self.is_skipped[path]]
        self._read_endings = Counter(ending for path in read for ending in list_endings(path))

    def name(self, path: Path) -> str:
        """The shortest ending of a path that no other file has."""
        return self._names[path]

    def rows_of(self, path: Path) -> Int64:
        """The events that certainly come from a line of this file."""
        rivals = self._endings if self.is_skipped[path] else self._read_endings
        return self._find_rows([ending for ending in list_endings(path) if rivals[ending] == 1])

    def is_ambiguous(self, path: Path) -> bool:
        """Whether some events may come from this file or from another of the same name."""
        shared = [ending for ending in list_endings(path) if self._read_endings[ending] > 1]
        return len(self._find_rows(shared)) > 0

    def _find_rows(self, names: Sequence[str]) -> Int64:
        source = self.trace.get("source")
        line = self.trace.get("line")
        if not names or source is None or source.texts is None or line is None:
            return np.empty(0, np.int64)
        is_named = isin(source.array, [source.code(name) for name in names])
        return np.flatnonzero(
            is_named & source.filled & line.filled & self._is_understood & ~self.is_private
        )

    @cached_property
    def _is_understood(self) -> Bool:
        """Which events say something.

        A mapping may give an empty event for a line that it does not understand.
        """
        trace = self.trace
        if not _has_unused_input(trace):
            return np.ones(len(trace), np.bool_)
        is_understood = ~trace.is_kind(Kind.INTERNAL)
        for name in trace.columns.keys() - BOOKKEEPING:
            is_understood |= trace.columns[name].filled
        return is_understood


def list_files(files: LogFiles, sources: Sources, *, with_others: bool) -> Iterator[FileLines]:
    """Yields the lines of each log that can still be read.

    with_others: also those that were not understood.
    """
    room = MAX_OTHER_LINES if with_others else 0
    for path in filter(files.has_lines, files.paths):
        has_events = len(sources.rows_of(path)) > 0
        if not (has_events or sources.is_ambiguous(path) or _is_unused_log(files.trace, path)):
            continue
        listed = _list_lines(sources, path, room)
        if has_events and _is_all_used(files.trace, listed):
            if listed.unlisted:
                listed = _list_lines(sources, path, MAX_OTHER_LINES)
            listed = replace(listed, is_used=np.ones_like(listed.is_used))
        room -= int((~listed.is_used).sum())
        yield listed


def _is_all_used(trace: Trace, listed: FileLines) -> bool:
    """Whether the reader used every line that is not blank.

    An event names only the first line of a longer record.
    """
    total = len(listed.numbers) + listed.unlisted
    for account in trace.accounts:
        # Templates match single lines, and their account covers all runs of a file.
        if account.source == listed.name and account.used == total and not account.templates:
            return account.total == total or not _has_unused_input(trace)
    return False


def _has_unused_input(trace: Trace) -> bool:
    return bool(trace.set_aside.count) or any(account.not_understood for account in trace.accounts)


def _is_unused_log(trace: Trace, path: Path) -> bool:
    """Whether a file that no event names is a log.

    A folder may also hold settings, keys and converted traces.
    """
    note = skipped_files(trace.notes).get(str(path), "")
    if ".log" in path.suffixes or key_of(note) == Key.SERVER_LOG:
        return True
    if any(account.source == path.name and account.used for account in trace.accounts):
        return False
    return looks_like_log(path)


def _list_lines(sources: Sources, path: Path, room: int) -> FileLines:
    """Reads a file once.

    room: about how many lines without an event to list.
    """
    rows = sources.rows_of(path)
    line = sources.trace.get("line")
    event_lines = np.empty(0, np.int64) if line is None else line.array[rows]
    sorted_lines = np.sort(event_lines)
    kept_numbers = [np.empty(0, np.int64)]
    kept_times = [np.empty(0, np.int64)]
    total = 0
    text = LogFiles(sources.trace).own_text(path)
    for numbers, texts in text.read():
        first, end = np.searchsorted(sorted_lines, [numbers[0], numbers[-1] + 1])
        has_event = isin(numbers, sorted_lines[first:end])
        is_other = ~has_event & matching(texts, r"\S")
        total += int((has_event | is_other).sum())
        is_kept = has_event
        times = np.zeros(len(numbers), np.int64)
        if room > 0:
            is_kept = has_event | is_other
            times = _read_needed_times(text.table(numbers, texts), has_event, is_other)
            room -= int(is_other.sum())
        kept_numbers.append(numbers[is_kept])
        kept_times.append(times[is_kept])

    numbers = np.concatenate(kept_numbers)
    is_listed = isin(event_lines, numbers)
    return FileLines(
        path=path,
        name=sources.name(path),
        numbers=numbers,
        times=np.concatenate(kept_times),
        is_used=isin(numbers, event_lines),
        rows=rows[is_listed],
        line_of_row=np.searchsorted(numbers, event_lines[is_listed]),
        unlisted=total - len(numbers),
    )


def _read_needed_times(table: LineTable, has_event: Bool, is_other: Bool) -> Int64:
    """Reads the times of the lines without an event, and of a sample of the rest."""

    needed = np.concatenate([np.flatnonzero(has_event)[:TIMED_SAMPLE], np.flatnonzero(is_other)])
    times = np.zeros(len(table), np.int64)
    if len(needed):
        times[needed] = table.take(needed).times.utc
    return times
