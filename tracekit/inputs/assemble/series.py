"""Finds the logs that may continue each other, from their content alone.

A *series* is a list of logs that share processes, follow each other in time, and restart no
counter. Tests that ran back to back are a series too, so only `is_one_log` proves more.
`tracekit.analysis.rechecks.continuations` settles the rest.
"""

from bisect import bisect_right, insort
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import pairwise
from pathlib import Path

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, max_by_group, min_by_group
from tracekit.base.spelling import common_prefix
from tracekit.base.statements import facts_of
from tracekit.inputs.assemble.aligning import on_nearest_days, time_range
from tracekit.inputs.find.table_parts import natural_order
from tracekit.inputs.parse.times.rollovers import HOUR
from tracekit.inputs.read.formats.jepsen.line_times import STARTS_TEST
from tracekit.trace.building.vectors import require_room
from tracekit.trace.columns import Column
from tracekit.trace.join import first_seqs, has_line_order
from tracekit.trace.provenance.accounts import DRAFTED
from tracekit.trace.schema import NEMESIS, Kind
from tracekit.trace.trace import Trace
lazy from tracekit.inputs.read.mappings.rows.table import stem

MAX_CANDIDATES = 256
"""A log is compared with this many of the series that ended last before it."""
ALL = ""
"""In place of a process's name: a counter that all processes share."""
Range = tuple[int, int]


@dataclass(eq=False)
class Member:
    """A log with times, or a run. `path` is its first file."""

    path: str
    log: Trace
    times: Range

    @cached_property
    def folder(self) -> Path:
        """The folder of its file."""
        return Path(self.path).parent

    @cached_property
    def processes(self) -> frozenset[str]:
        """The processes that have events."""
        return frozenset(first_seqs(self.log)) - {NEMESIS}

    @cached_property
    def counters(self) -> dict[str, Range]:
        """See `counters_of`."""
        return counters_of(self.log)


@dataclass
class _Series:
    members: list[Member]
    processes: set[str]

    def middle(self) -> int:
        """The middle of the last log. The next one cannot start earlier."""
        return sum(self.members[-1].times) // 2

    def accepts(self, member: Member, new_clients: bool) -> bool:
        """Whether a log can come next."""
        last = self.members[-1]
        if self.processes.isdisjoint(member.processes) and not (
            new_clients and _may_be_restart(last, member)
        ):
            return False
        if any(facts_of(statement).get(STARTS_TEST) for statement in member.log.inferred):
            return False
        if last.times == member.times or not follow_each_other([last.times, member.times]):
            return False
        return not starts_again(last.counters, member.counters)

    def likeness(self, member: Member) -> tuple[bool, int, int]:
        """Ranks the series that accept a log. Names only break ties."""
        last = self.members[-1]
        common = common_prefix([last.path, member.path])
        return not self.processes.isdisjoint(member.processes), len(common), last.times[1]


def _may_be_restart(before: Member, after: Member) -> bool:
    """Clients may have new names after a restart."""
    are_histories = "f" in before.log and "f" in after.log
    return (
        are_histories
        and 0 <= after.times[0] - before.times[1] < HOUR
        and before.folder == after.folder
    )


def members_of(logs: Mapping[str, Trace]) -> list[Member]:
    """Returns the logs that can be in a series, oldest first.

    Fragments and spans have their own ways of joining.
    """
    plain = {
        path: log
        for path, log in logs.items()
        if "time_ns" in log and not (log.fragment or "span.id" in log or log.run.marks.is_excerpt)
    }
    aligned = zip(plain, on_nearest_days(list(plain.values())), strict=True)
    members = [
        Member(path, _with_plain_clients(log), times)
        for path, log in aligned
        if (times := time_range(log))
    ]
    return sorted(members, key=lambda member: (member.times, natural_order(member.path)))


def _with_plain_clients(log: Trace) -> Trace:
    """Removes the file's name from before each client.

    A draft puts it there if several files have the same clients.
    """
    if "f" not in log or all(account.reader != DRAFTED for account in log.accounts):
        return log
    for prefix in (f"{log.path}/", f"{stem(Path(log.path or ''))}/"):
        if all(name.startswith(prefix) for name in log.processes):
            return replace(
                log, processes=tuple(name.removeprefix(prefix) for name in log.processes)
            )
    return log


def find_series(
    members: Sequence[Member], kind_of: Callable[[Member], Hashable], *, new_clients: bool = False
) -> list[list[Member]]:
    """Returns each series of two or more of `members_of`. The logs of a series are of one kind.

    new_clients: whether a history may follow another in its folder without sharing a process.
    """
    by_kind: dict[Hashable, list[_Series]] = defaultdict(list)
    for member in members:
        begun = by_kind[kind_of(member)]
        ended = bisect_right(begun, member.times[0], key=_Series.middle)
        fitting = [
            k
            for k in range(max(0, ended - MAX_CANDIDATES), ended)
            if begun[k].accepts(member, new_clients)
        ]
        series = _Series([], set())
        if fitting:
            series = begun.pop(max(fitting, key=lambda k: begun[k].likeness(member)))
        series.members.append(member)
        series.processes |= member.processes
        insort(begun, series, key=_Series.middle)
    return [
        series.members for begun in by_kind.values() for series in begun if len(series.members) > 1
    ]


def split_series(
    series: Sequence[Member], continues: Callable[[Member, Member], bool]
) -> Iterator[list[Member]]:
    """Yields each stretch of two or more logs in which every log `continues` the one before."""
    cuts = [number for number, pair in enumerate(pairwise(series), 1) if not continues(*pair)]
    for start, end in pairwise([0, *cuts, len(series)]):
        if end - start > 1:
            yield list(series[start:end])


def declared_run(member: Member) -> Hashable:
    """Returns what a log declares about its run that no other log of the run contradicts."""
    run = member.log.run
    return run.system, run.protocol, run.seed, run.command


# Times


def follow_each_other(ranges: Sequence[Range]) -> bool:
    """Whether each file goes on after the one before.

    A call may begin in one file and be logged in the next.
    """
    return all(
        next_end >= end and 2 * (end - next_start) <= end - start
        for (start, end), (next_start, next_end) in pairwise(ranges)
    )


def has_long_pause(ranges: Sequence[Range]) -> bool:
    """Whether two neighbors are over an hour apart, and much further than any file is long."""
    longest = max((end - start for start, end in ranges), default=0)
    return any(start - end > max(HOUR, 10 * longest) for (_, end), (start, _) in pairwise(ranges))


def keeps_order(before: Member, after: Member) -> bool:
    """Whether each process's events stay in time order if one file is appended to the other."""
    if before.times[1] <= after.times[0]:
        return True
    earlier = _logging_times(before.log)
    return all(
        earlier[name][1] <= first
        for name, (first, _) in _logging_times(after.log).items()
        if name in earlier
    )


def _logging_times(log: Trace) -> dict[str, Range]:
    """Invocations do not count, because a line may record a whole call when it ends."""
    time = log.get("time_ns")
    assert time is not None, "it is a member"
    return _ranges_by_process(log, time.array, time.filled & (log.kind != Kind.INVOKE))


# Counters


def counters_of(log: Trace) -> dict[str, Range]:
    """Returns the range of a recorded `index` under `ALL`.

    Without one, it returns the range of each process's vector clock or `seq`.
    """
    index = None if has_line_order(log) else log.get("index")
    if index is not None and index.filled.any():
        numbers = index.array[index.filled]
        return {ALL: (int(numbers.min()), int(numbers.max()))}
    clocks = log.lists("vclock")
    if clocks is not None and isinstance(clocks.items, Column) and clocks.filled.all():
        # The running total is held twice, at 8 bytes a member.
        require_room(16 * len(clocks.items), len(log), log.components, log.path)
        sums = np.diff(concat(0, np.cumsum(clocks.items.array))[clocks.bounds])
        return _ranges_by_process(log, sums)
    return _ranges_by_process(log, log.seq) if log.numbered else {}


def starts_again(before: Mapping[str, Range], after: Mapping[str, Range]) -> bool:
    """Whether one of `counters_of` goes back, as it does at the start of another run."""
    return any(first <= before[name][0] for name, (first, _) in after.items() if name in before)


def _ranges_by_process(
    log: Trace, values: Int64, rows: Bool | slice = slice(None)
) -> dict[str, Range]:
    limits = np.iinfo(np.int64)
    lowest = min_by_group(log.process[rows], values[rows], len(log.processes), limits.max)
    highest = max_by_group(log.process[rows], values[rows], len(log.processes), limits.min)
    ranges = zip(log.processes, lowest.tolist(), highest.tolist(), strict=True)
    return {name: (low, high) for name, low, high in ranges if low <= high}


# Proof


def is_one_log(before: Member, after: Member) -> bool:
    """Whether neighbors in a series cannot be two runs, because a counter or a call spans both."""
    steps = [
        first - before.counters[name][1]
        for name, (first, _) in after.counters.items()
        if name in before.counters
    ]
    if steps and min(steps) == 1:
        return True
    ending = _processes_at_edge(after.log, 0, (Kind.OK, Kind.FAIL, Kind.INFO))
    if not ending:
        return False
    waiting = _processes_at_edge(before.log, 1, (Kind.INVOKE,))
    return bool(ending & waiting) and keeps_order(before, after)


def _processes_at_edge(log: Trace, edge: int, kinds: Sequence[Kind]) -> set[str]:
    """Returns the clients whose first (0) or last (1) event of a call has one of some kinds."""
    rows = _ranges_by_process(
        log, np.arange(len(log)), log.is_kind(Kind.INVOKE, Kind.OK, Kind.FAIL, Kind.INFO)
    )
    return {name for name, ends in rows.items() if int(log.kind[ends[edge]]) in kinds} - {NEMESIS}
