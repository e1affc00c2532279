"""Decides which files continue each other as one log.

Names alone do not decide: ``raft.log.1`` and ``raft.log.2`` may be two nodes, and files with dates
may be the runs of two nights. So each file is first read by itself, and its times, processes and
numbering must fit too. Files with any other names are put together if their content proves that
they are one log.
"""

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import replace
from itertools import pairwise
from pathlib import Path

import numpy as np

from tracekit.base.statements import facts_of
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
from tracekit.inputs.find.rotation import Rotated, has_live_file, parse_names
from tracekit.inputs.open.text import head_of
from tracekit.inputs.parse.times.rollovers import HOUR
from tracekit.inputs.recognize.near_traces import readers_of
from tracekit.trace.join import first_seqs
from tracekit.trace.parquet import MAGIC
from tracekit.trace.trace import Trace
lazy from tracekit.inputs.read.mappings.shipped import FORMATS

HEADER = rb'"?[A-Za-z_@][\w. ()-]*"?(?:[,;\t|] ?"?[A-Za-z_@][\w. ()-]*"?)+\r?\n'
"""Matches a line that has only the names of columns."""
NOT_LINES = rb"\s*\[\s*\{|[^\r\n]*\r[^\n]"
"""Matches the start of an array of records, and a line that ends in a carriage return alone."""


def _is_foreign_binary(file: Path) -> bool:
    head = head_of(file)
    return b"\0" in head[:1000] and not head.startswith(MAGIC)


def confirmed(candidate: Rotated, logs: Mapping[str, Trace], join: bool) -> Rotated | None:
    """Returns the files in the order of their events if they continue each other, or else None.

    logs: the files that could be read by themselves.
    join: whether the user says that they are one run.
    """
    paths = list(candidate.files)
    names = list(parse_names(candidate.files).values())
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
