"""Recognizes the files of a rotated log, and puts them together again.

Names alone do not decide: ``raft.log.1`` and ``raft.log.2`` may be two nodes, and files with dates
may be the runs of two nights. So each file is first read by itself, and its times, processes and
numbering must fit too. Files with any other names are put together if their content proves that
they are one log.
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
from tracekit.inputs.assemble.aligning import time_range
from tracekit.inputs.assemble.grouping import group_into_runs, is_mapped
from tracekit.inputs.assemble.series import (
    Member,
    counters_of,
    declared_run,
    find_series,
    follow_each_other,
    has_long_pause,
    is_one_log,
    keeps_order,
    members_of,
    split_series,
    starts_again,
)
from tracekit.inputs.find.table_parts import as_one_file, natural_order
from tracekit.inputs.open.compression import SUFFIXES
from tracekit.inputs.open.memory_files import MemoryPath, Origin, Tree
from tracekit.inputs.open.text import BYTE_ORDER_MARKS, as_utf8, head_of, read_binary
from tracekit.inputs.parse.times.rollovers import HOUR
from tracekit.inputs.recognize.near_traces import readers_of
from tracekit.trace.accounts import Account, Shape
from tracekit.trace.guesses import ANY_FIELD
from tracekit.trace.join import first_seqs
from tracekit.trace.parquet import MAGIC
from tracekit.trace.trace import Trace

DATE = r"(?P<day>(?:19|20)\d\d[_.-]?[01]\d[_.-]?[0-3]\d)(?P<later>[T_.-]\d[\d.:_-]*\d?Z?)?"
NAMES = (
    rf"(?P<stem>.*?)[._-]?{DATE}(?P<end>\.[a-z]\w*)?",
    r"(?P<stem>.*[A-Za-z])\.(?:(?P<number>\d{1,3})|old)(?P<end>)",
    r"(?P<stem>.+)\.(?P<number>\d{1,3})(?P<end>\.[a-z]\w*)",
)
"""How an older file is named after the live one, whose name is `stem` and `end`."""
HEADER = rb'"?[A-Za-z_@][\w. ()-]*"?(?:[,;\t|] ?"?[A-Za-z_@][\w. ()-]*"?)+\r?\n'
"""Matches a line that has only the names of columns."""
NOT_LINES = rb"\s*\[\s*\{|[^\r\n]*\r[^\n]"
"""Matches the start of an array of records, and a line that ends in a carriage return alone."""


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
        shapes = tuple(
            Shape("this file of the rotated log is missing", name, 1, (ANY_FIELD,))
            for name in names
        )
        account = Account(
            self.live.name,
            "a rotated log",
            "file",
            len(self.files) + len(names),
            len(self.files),
            0,
            shapes,
        )
        return replace(trace, accounts=(*trace.accounts, account))


class JoinedPath(MemoryPath):
    """The files of a rotated log as one.

    They are put together on first use, which a reader of pieces never makes.
    """

    live: Path
    files: Sequence[Path] = ()

    @classmethod
    def of(cls, live: Path, files: Sequence[Path]) -> JoinedPath:
        """Returns the log with this name and these files, oldest first."""
        path = cls(live)
        path.live = live
        path.files = files
        return path

    def absolute(self) -> JoinedPath:
        """Returns the same log with absolute paths."""
        if self.files:
            return self.of(self.live.absolute(), [file.absolute() for file in self.files])
        return super().absolute()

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

        texts = [
            as_utf8(data) if data.startswith(tuple(BYTE_ORDER_MARKS)) else data for data in contents
        ]
        texts = [text + b"\n" if text and not text.endswith(b"\n") else text for text in texts]
        sizes = [text.count(b"\n") for text in texts]
        origin = Origin(
            f"{self.live.name} ({count(len(files), 'file')})",
            _names_of(files),
            np.repeat(np.arange(len(files)), sizes),
            np.concatenate([np.arange(1, size + 1) for size in sizes]),
        )
        return MemoryPath.of_file(self.live, b"".join(texts), origin)


def _names_of(files: Sequence[Path]) -> list[str]:
    """Adds the folders if two files have the same name."""
    names = [file.name for file in files]
    if len(set(names)) == len(names):
        return names
    return [f"{file.parent.name}/{file.name}" for file in files]


def _is_foreign_binary(file: Path) -> bool:
    head = head_of(file)
    return b"\0" in head[:1000] and not head.startswith(MAGIC)


def _parse(file: Path) -> _Name:
    name = re.sub(SUFFIXES, "", file.name)
    for kind, expression in enumerate(NAMES):
        match = re.fullmatch(expression, name)
        if not match:
            continue
        live_name = match["stem"] + (match["end"] or "")
        live = file.parent / (live_name or "log")

        if "day" in match.groupdict():
            after_day = match["later"] or ""
            is_daily_or_hourly = len(after_day) <= len("T23")
            return _Name(live, date=match["day"] + after_day, stands_alone=is_daily_or_hourly)
        is_numbered_at_end = kind == 1  # app.log.1 or app.log.old, but not app.1.log
        return _Name(live, number=int(match["number"] or 1), stands_alone=is_numbered_at_end)
    return _Name(file.parent / name)


def _parse_all(files: Mapping[str, Path]) -> dict[str, _Name]:
    """Next to ``10.0.0.1.log.1``, the file ``10.0.0.1.log`` is the live one despite its number."""
    names = {path: _parse(file) for path, file in files.items()}
    live = {name.live for name in names.values()}
    return {path: _Name(file) if file in live else names[path] for path, file in files.items()}


def named_alike(files: Mapping[str, Path]) -> Iterator[Rotated]:
    """Yields the sets of files named like a rotated log, in the order that the names suggest."""
    sets: dict[Path, dict[str, _Name]] = defaultdict(dict)
    for path, name in _parse_all(files).items():
        sets[name.live][path] = name
    for live, names in sets.items():
        ages = {
            path: (n.number is None, not n.date, -(n.number or 0), natural_order(n.date))
            for path, n in names.items()
        }
        # not app.log beside app.log.gz
        if len(names) > 1 and len(set(map(repr, ages.values()))) == len(names):
            numbers = {name.number for name in names.values() if name.number is not None}
            missing = sorted(set(range(min(numbers), max(numbers))) - numbers) if numbers else []
            yield Rotated(
                live, {path: files[path] for path in sorted(names, key=ages.__getitem__)}, missing
            )


def has_live_file(candidate: Rotated) -> bool:
    """Whether the file that was still being written is among them."""
    return any(
        name.number is None and not name.date for name in _parse_all(candidate.files).values()
    )


def confirmed(candidate: Rotated, logs: Mapping[str, Trace], join: bool) -> Rotated | None:
    """Returns the files in the order of their events if they continue each other, or else None.

    logs: the files that could be read by themselves.
    join: whether the user says that they are one run.
    """
    paths = list(candidate.files)
    names = list(_parse_all(candidate.files).values())
    has_live = has_live_file(candidate)
    is_dated = any(name.date for name in names)
    names_suffice = has_live or (join and is_dated)
    if len(logs) == len(paths) and any("span.id" in log for log in logs.values()):
        return None  # files of spans are merged anyway
    if any(map(_is_foreign_binary, candidate.files.values())):
        return None
    if not names_suffice and not all(name.stands_alone for name in names):
        return None

    # The times must go on from file to file.
    ranges = {path: times for path in paths if path in logs and (times := _dated_range(logs[path]))}
    is_timed = len(ranges) == len(logs) > 1
    if is_timed and not follow_each_other(list(ranges.values())):
        # Log4j gives the highest number to the newest file.
        older = paths[:-1] if has_live else paths
        paths = [*reversed(older), *paths[len(older) :]]
        if is_dated or not follow_each_other([ranges[path] for path in paths if path in ranges]):
            return None

    # So must the counters.
    ordered = [logs[path] for path in paths if path in logs]
    if any(starts_again(before, after) for before, after in pairwise(map(counters_of, ordered))):
        return None

    # Nothing contradicts one log, but something must also speak for it.
    shares_process = any(
        first_seqs(before).keys() & first_seqs(after).keys() for before, after in pairwise(ordered)
    )
    times_suffice = is_timed and (is_dated or paths == list(candidate.files))
    processes_suffice = shares_process and (join or is_timed)
    if not (names_suffice or times_suffice or processes_suffice):
        return None

    ordered_ranges = [ranges[path] for path in paths if path in ranges]
    return replace(
        candidate,
        files={path: candidate.files[path] for path in paths},
        is_doubtful=not (join or has_live) and has_long_pause(ordered_ranges),
        may_be_nodes=not (has_live or is_dated or shares_process),
    )


def continued(files: Mapping[str, Path], logs: Mapping[str, Trace]) -> Iterator[Rotated]:
    """The files in which one server of a well-known system goes on.

    Such files result from ``kubectl logs --previous``, for example.
    """
    from tracekit.inputs.read.mappings.shipped import FORMATS

    of_servers = {format.name for format in FORMATS if format.scattered}
    by_server = defaultdict(list)
    for path, log in logs.items():
        readers = readers_of(log)
        if len(readers) != 1 or not readers <= of_servers:
            continue
        names = list(first_seqs(log))
        if len(names) == 1 and (times := time_range(log)):
            by_server[files[path].parent, *readers, *names].append((times, path))
    for parts in map(sorted, by_server.values()):
        if len(parts) > 1 and all(
            0 <= start - end < HOUR for ((_, end), _), ((start, _), _) in pairwise(parts)
        ):
            ordered = {path: files[path] for _, path in parts}
            yield Rotated(
                files[parts[-1][1]],
                ordered,
                evidence="they name the same server and follow each other",
            )


def find_by_content(
    known: Mapping[str, Rotated], logs: Mapping[str, Trace], *, join: bool
) -> Iterator[Rotated]:
    """Yields the files that are one log, whatever their names.

    known: the files of each of the `logs`, which may be just one.
    join: whether the user says that they are one run.
    """
    members = members_of(logs)
    starts = np.array([member.times[0] for member in members])
    ends = np.array([member.times[1] for member in members])

    def continues(before: Member, after: Member) -> bool:
        is_proven = (join and keeps_order(before, after)) or is_one_log(before, after)
        if not is_proven and keeps_order(before, after):
            spanning = np.flatnonzero((starts < before.times[1]) & (ends > after.times[0]))
            is_proven = any(_is_in_both_runs(members[number], before, after) for number in spanning)
        return is_proven and _can_append(known[before.path], known[after.path])

    for series in find_series(
        members, lambda member: (readers_of(member.log), declared_run(member))
    ):
        for stretch in split_series(series, continues):
            parts = [known[member.path] for member in stretch]
            files = {path: file for part in parts for path, file in part.files.items()}
            missing = [number for part in parts for number in part.missing]
            yield Rotated(
                parts[-1].live, files, missing, evidence="their events continue each other"
            )


def _is_in_both_runs(peer: Member, before: Member, after: Member) -> bool:
    """Whether a peer's log belongs with both files.

    A server is no peer of its clients, and may outlive a test.
    """
    if peer.processes & (before.processes | after.processes):
        return False
    if readers_of(peer.log) != readers_of(before.log) or ("f" in peer.log) != ("f" in before.log):
        return False
    return all(
        len(group_into_runs([peer.log, one.log], mapped=is_mapped(peer.log))) == 1
        for one in (before, after)
    )


def _can_append(*logs: Rotated) -> bool:
    """Whether files mean the same when they are put together.

    Tables with different headers would not.
    """
    parts = [file for log in logs for file in log.files.values()]
    if not all(part.is_file() for part in parts) or any(map(_is_foreign_binary, parts)):
        return False
    heads = [head_of(part) for part in parts]
    if any(re.match(NOT_LINES, head) for head in heads if not head.startswith(MAGIC)):
        return False
    headers = {match[0].rstrip() for head in heads if (match := re.match(HEADER, head))}
    return len(headers) < 2 and len({head.startswith(MAGIC) for head in heads}) == 1


def _dated_range(log: Trace) -> tuple[int, int] | None:
    """Times without a date or a year cannot be compared between files."""
    if any(facts_of(phrase).get("period_ns") for phrase in log.inferred):
        return None
    return time_range(log)
