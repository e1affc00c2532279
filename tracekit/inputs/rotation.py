"""Recognizes the files of a rotated log, and puts them together again.

Names alone do not decide: ``raft.log.1`` and ``raft.log.2`` may be two nodes, and files with dates may be the runs of
two nights. So each file is first read by itself, and its times, processes and numbering must fit too.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import pairwise
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np

from tracekit.base.immutable import immutable
from tracekit.base.statements import facts_of
from tracekit.base.words import count
from tracekit.formats.compression import SUFFIXES
from tracekit.formats.rollovers import HOUR
from tracekit.formats.text import BYTE_ORDER_MARKS, as_utf8, head_of, read_binary
from tracekit.inputs.aligning import time_range
from tracekit.inputs.memory_files import MemoryPath, Origin, Tree
from tracekit.inputs.tables import as_one_file, natural_order
from tracekit.trace.accounts import Account, Shape
from tracekit.trace.columns import Column
from tracekit.trace.guesses import ANY_FIELD
from tracekit.trace.join import first_seqs, has_line_order
from tracekit.trace.parquet import MAGIC
from tracekit.trace.trace import Trace

DATE = r"(?P<day>(?:19|20)\d\d[_.-]?[01]\d[_.-]?[0-3]\d)(?P<later>[T_.-]\d[\d.:_-]*\d?Z?)?"
NAMES = (
    rf"(?P<stem>.*?)[._-]?{DATE}(?P<end>\.[a-z]\w*)?",
    r"(?P<stem>.*[A-Za-z])\.(?:(?P<number>\d{1,3})|old)(?P<end>)",
    r"(?P<stem>.+)\.(?P<number>\d{1,3})(?P<end>\.[a-z]\w*)",
)
"""How an older file is named after the live one, whose name is `stem` and `end`."""


class _Name(NamedTuple):
    live: Path
    number: int | None = None
    date: str = ""
    stands_alone: bool = False
    """Whether such names mean a rotated log even without the live file."""


@immutable
class Rotated:
    """The files of one log, oldest first.

    Attributes
    ----------
    live: the log's name.
    missing: the numbers of the files that should lie between them.
    is_doubtful: whether they may as well be separate runs.
    may_be_nodes: whether their numbers may as well name processes.
    evidence: why they are taken for one log.
    """

    live: Path
    files: Mapping[str, Path]
    missing: Sequence[int] = ()
    is_doubtful: bool = False
    may_be_nodes: bool = False
    evidence: str = "inferred from their names"

    def joined(self) -> JoinedPath:
        """Returns the whole log as one file."""
        return JoinedPath.of(self.live, list(self.files.values()))

    def with_gaps(self, trace: Trace) -> Trace:
        """Enters the missing files in the log's accounts, since they may hold any event."""
        if not self.missing:
            return trace
        names = [f"{self.live.name}.{number}" for number in self.missing]
        shapes = tuple(Shape("this file of the rotated log is missing", name, 1, (ANY_FIELD,)) for name in names)
        account = Account(
            self.live.name, "a rotated log", "file", len(self.files) + len(names), len(self.files), 0, shapes
        )
        return replace(trace, accounts=(*trace.accounts, account))


class JoinedPath(MemoryPath):
    """The files of a rotated log as one. They are put together on first use, which a reader of pieces never makes."""

    live: Path
    files: Sequence[Path] = ()

    @classmethod
    def of(cls, live: Path, files: Sequence[Path]) -> JoinedPath:
        """Returns the log with this name and these files, oldest first."""
        path = cls(live)
        path.live, path.files = live, files
        return path

    def absolute(self) -> JoinedPath:
        """Returns the same log with absolute paths."""
        return (
            self.of(self.live.absolute(), [file.absolute() for file in self.files])
            if self.files
            else super().absolute()
        )

    def __reduce__(self) -> tuple[Any, ...]:
        return JoinedPath.of, (self.live, self.files)

    @cached_property
    def tree(self) -> Tree:  # type: ignore[override]
        """See `MemoryPath`."""
        return self._whole.tree

    @cached_property
    def origin(self) -> Origin | None:  # type: ignore[override]
        """See `MemoryPath`."""
        return self._whole.origin

    @cached_property
    def _whole(self) -> MemoryPath:
        files = self.files
        if not files:  # It is a neighbor of the log.
            return MemoryPath(self)
        contents = [read_binary(file) for file in files]
        if all(data.startswith(MAGIC) for data in contents):
            return as_one_file(self.live, self.live.parent, files)
        texts = [as_utf8(data) if data.startswith(tuple(BYTE_ORDER_MARKS)) else data for data in contents]
        texts = [text + b"\n" if text and not text.endswith(b"\n") else text for text in texts]
        sizes = [text.count(b"\n") for text in texts]
        origin = Origin(
            f"{self.live.name} ({count(len(files), 'file')})", [file.name for file in files],
            np.repeat(np.arange(len(files)), sizes), np.concatenate([np.arange(1, size + 1) for size in sizes]),
        )  # fmt: skip
        return MemoryPath.of_file(self.live, b"".join(texts), origin)


def _parse(file: Path) -> _Name:
    name = re.sub(SUFFIXES, "", file.name)
    for kind, expression in enumerate(NAMES):
        if match := re.fullmatch(expression, name):
            live, parts = file.parent / (match["stem"] + (match["end"] or "") or "log"), match.groupdict()
            if "day" in parts:
                return _Name(live, None, match["day"] + (match["later"] or ""), len(match["later"] or "") <= len("T23"))
            return _Name(live, int(match["number"] or 1), "", kind == 1)
    return _Name(file.parent / name)


def named_alike(files: Mapping[str, Path]) -> Iterator[Rotated]:
    """Yields the sets of files whose names are those of a rotated log, in the order that the names suggest."""
    sets: dict[Path, dict[str, _Name]] = defaultdict(dict)
    for path, file in files.items():
        name = _parse(file)
        sets[name.live][path] = name
    for live, names in sets.items():
        ages = {
            path: (n.number is None, not n.date, -(n.number or 0), natural_order(n.date)) for path, n in names.items()
        }
        if len(names) > 1 and len(set(map(repr, ages.values()))) == len(names):  # not app.log beside app.log.gz
            numbers = {name.number for name in names.values() if name.number is not None}
            missing = sorted(set(range(min(numbers), max(numbers))) - numbers) if numbers else []
            yield Rotated(live, {path: files[path] for path in sorted(names, key=ages.__getitem__)}, missing)


def has_live_file(candidate: Rotated) -> bool:
    """Whether the file that was still being written is among them."""
    return any(name.number is None and not name.date for name in map(_parse, candidate.files.values()))


def confirmed(candidate: Rotated, logs: Mapping[str, Trace], join: bool) -> Rotated | None:
    """Returns the files in the order of their events if they continue each other, and otherwise None.

    logs: the files that could be read by themselves.
    join: whether the user says that they are one run.
    """
    paths, names = list(candidate.files), [*map(_parse, candidate.files.values())]
    has_live, is_dated = has_live_file(candidate), any(name.date for name in names)
    if len(logs) == len(paths) and any("span.id" in log for log in logs.values()):
        return None  # files of spans are merged anyway
    if any(b"\0" in head[:1000] and not head.startswith(MAGIC) for head in map(head_of, candidate.files.values())):
        return None
    if not (has_live or (join and is_dated) or all(name.stands_alone for name in names)):
        return None
    ranges = {path: times for path in paths if path in logs and (times := _dated_range(logs[path]))}
    is_timed = len(ranges) == len(logs) > 1
    if is_timed and not _follow_each_other(list(ranges.values())):
        older = paths[:-1] if has_live else paths  # Log4j gives the highest number to the newest file
        paths = [*reversed(older), *paths[len(older) :]]
        if is_dated or not _follow_each_other([ranges[path] for path in paths if path in ranges]):
            return None
    ordered = [logs[path] for path in paths if path in logs]
    if any(_starts_again(before, after) for before, after in pairwise(ordered)):
        return None
    shares_process = any(first_seqs(before).keys() & first_seqs(after).keys() for before, after in pairwise(ordered))
    by_times = is_timed and (is_dated or paths == list(candidate.files))
    if not (has_live or by_times or (shares_process and (join or is_timed)) or (join and is_dated)):
        return None
    is_doubtful = not (join or has_live) and _has_long_pause([ranges[path] for path in paths if path in ranges])
    files, may_be_nodes = {path: candidate.files[path] for path in paths}, not (has_live or is_dated or shares_process)
    return replace(candidate, files=files, is_doubtful=is_doubtful, may_be_nodes=may_be_nodes)


def continued(files: Mapping[str, Path], logs: Mapping[str, Trace]) -> Iterator[Rotated]:
    """The files in which one server of a well-known system goes on, as after ``kubectl logs --previous``."""
    from tracekit.mappings.shipped import FORMATS

    of_servers = {format.name for format in FORMATS if format.scattered}
    by_server = defaultdict(list)
    for path, log in logs.items():
        readers = {account.reader for account in log.accounts}
        if len(readers) != 1 or not readers <= of_servers:
            continue
        names = list(first_seqs(log))
        if len(names) == 1 and (times := time_range(log)):
            by_server[files[path].parent, *readers, *names].append((times, path))
    for parts in map(sorted, by_server.values()):
        if len(parts) > 1 and all(0 <= start - end < HOUR for ((_, end), _), ((start, _), _) in pairwise(parts)):
            ordered = {path: files[path] for _, path in parts}
            yield Rotated(files[parts[-1][1]], ordered, evidence="they name the same server and follow each other")


def _dated_range(log: Trace) -> tuple[int, int] | None:
    """Times without a date or a year cannot be compared between files."""
    return None if any(facts_of(phrase).get("period_ns") for phrase in log.inferred) else time_range(log)


def _follow_each_other(ranges: Sequence[tuple[int, int]]) -> bool:
    """Whether each file goes on after the one before. A call may begin in one file and be logged in the next."""
    return all(
        next_end >= end and 2 * (end - next_start) <= end - start
        for (start, end), (next_start, next_end) in pairwise(ranges)
    )


def _starts_again(before: Trace, after: Trace) -> bool:
    """Whether a recorded `index`, `seq` or vector clock goes back, as it does at the start of another run."""
    indexes = [None if has_line_order(log) else log.get("index") for log in (before, after)]
    if indexes[0] is not None and indexes[1] is not None and len(before) and len(after):
        return bool(indexes[1].values.min() <= indexes[0].values.min())
    firsts = _first_counts(before)
    return any(number <= firsts.get(name, -1) for name, number in _first_counts(after).items())


def _first_counts(log: Trace) -> dict[str, int]:
    """Returns how far each process has counted at its first event: by its vector clock, or else by its `seq`."""
    clocks = log.lists("vclock")
    if clocks is None or not isinstance(clocks.items, Column) or not clocks.present.all():
        return first_seqs(log) if log.numbered else {}
    return first_seqs(replace(log, seq=np.diff(np.append(0, np.cumsum(clocks.items.values))[clocks.offsets])))


def _has_long_pause(ranges: Sequence[tuple[int, int]]) -> bool:
    longest = max((end - start for start, end in ranges), default=0)
    return any(start - end > max(HOUR, 10 * longest) for (_, end), (start, _) in pairwise(ranges))
