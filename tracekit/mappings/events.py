"""Turns a log's rows into events: one per row, several, or an operation's invocation and
completion.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import replace

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Int64, isin, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, Statement
from tracekit.base.words import duration
from tracekit.formats.excerpt import Excerpt
from tracekit.formats.tables.table import Table
from tracekit.formats.text import Rejects
from tracekit.formats.values import Codes, Values
from tracekit.history.sessions import READS
from tracekit.mappings.guessing import Guesses
from tracekit.mappings.statements import transactions
from tracekit.mappings.timing import as_values, numbers
from tracekit.trace.columns import numbers_of
from tracekit.trace.schema import KINDS

CLIENT = re.compile(r"(?i)client|thread|worker|session|user|conn|proc|\b[cptw]\d")
"""Matches the names of processes, and of their columns, that make one call at a time."""
THREAD = re.compile(r"(?i)\[ *(?:main|[\w-]{0,40}thread[\w-]{0,40}) *\]")
INVOKED = ("process", "f", "key")
ANSWERED = ("argument", "answer", "outcome", "start", "end", "duration")


@immutable
class Events:
    """Events with their columns, and the row of the log that each comes from.

    error_ns: the largest possible error in times that had to be computed.
    """

    rows: Int64
    columns: Mapping[str, Values]
    assumed: tuple[str, ...] = ()
    error_ns: int = 0

    @property
    def has_kinds(self) -> bool:
        """Whether any event has a known kind."""
        return not KINDS.keys().isdisjoint(self.columns["kind"].labels)

    def for_each(self, target: str) -> Events:
        """Makes an event for each member of a column's lists, ``[a, b]`` or ``a, b``.

        An empty list gives none.
        """
        column = self.columns[target]
        lists = [*(re.findall(r"""[^\s,\[\]"']+""", text) for text in column.labels), [None]]
        places, codes = self.spread(target, list(map(len, lists)))
        members = Values.of(codes, [member for some in lists for member in some])
        others = {name: values.take(places) for name, values in self.columns.items()}
        return Events(self.rows[places], others | {target: members})

    def spread(self, target: str, counts: list[int]) -> tuple[Int64, Codes]:
        """Repeats each event once for each member of its value.

        Returns the events, and the numbers of the members.

        counts: how many members each distinct value has, and then a missing one.
        """
        sizes = np.array(counts)
        codes = self.columns[target].codes
        places = np.repeat(np.arange(len(codes)), sizes[codes])
        within = np.arange(len(places)) - np.searchsorted(places, places)
        return places, ((np.cumsum(sizes) - sizes)[codes][places] + within).astype(np.int32)

    def by_time(self) -> Events:
        """Sorts by time if some row holds several events, since row order is then not event
        order.
        """
        time = self.columns.get("time_ns")
        if time is None or not time.present.all() or np.diff(self.rows).all():
            return self
        order = order_by(numbers(time))
        return replace(
            self,
            rows=self.rows[order],
            columns={name: c.take(order) for name, c in self.columns.items()},
        )

    def merge(self, others: Events) -> Events:
        """Merges two sets of events in row order. Within a row, these come first."""
        rows = np.concatenate([self.rows, others.rows])
        mine = np.arange(len(rows)) < len(self.rows)
        order = order_by(rows, ~mine)
        here = np.where(mine, np.arange(len(rows)), 0)
        there = np.where(mine, 0, np.arange(len(rows)) - len(self.rows))
        columns = {}
        for target in dict.fromkeys([*self.columns, *others.columns]):
            parts = [
                Values.absent(len(rows))
                if target not in events.columns or not len(events.rows)
                else events.columns[target].take(places).only(which)
                for events, places, which in ((self, here, mine), (others, there, ~mine))
            ]
            columns[target] = parts[0].or_else(parts[1]).take(order)
        return Events(
            rows[order], columns, self.assumed + others.assumed, max(self.error_ns, others.error_ns)
        )


def operations_as_events(
    columns: dict[str, Values],
    resolutions: Mapping[str, int],
    table: Table,
    rejects: Rejects,
    guesses: Guesses,
) -> Events:
    """Returns an invocation and a completion for each row, in time order.

    A row without a start is skipped. One without an end gets only an invocation, and stays open.

    columns: `outcome` is ok, fail or info in every row.
    resolutions: the precision of the times and durations, in ns.
    """
    rows = np.arange(len(table))
    error_ns = 0
    if {"start", "duration"} & columns.keys():
        stamp = "start" if "start" in columns else "end"
        columns["start"], columns["end"], error_ns = _times(columns, resolutions)
        rounding = error_ns or max(resolutions["start"], resolutions["end"])
        columns |= _one_after_another(columns, table, stamp, rounding, guesses)
    if "transaction" in columns:
        rows, columns = transactions(columns, columns["outcome"])
        table = table.take(rows)
    events = (
        _calls(columns, table, rejects) if "start" in columns else _completions(columns, len(table))
    )
    sentence = f"operation times computed from durations are accurate to {duration(error_ns)}"
    assumed = [Statement(Assumed.READER, sentence, error_ns=error_ns)] if error_ns else []
    return Events(rows[events.rows], events.columns, tuple(assumed), error_ns)


def _one_after_another(
    columns: Mapping[str, Values], table: Table, stamp: str, rounding: int, guesses: Guesses
) -> dict[str, Values]:
    """Returns the start or end that removes the overlaps between a process's calls that rounding
    explains.

    A process that also has larger overlaps makes several calls at once, so its calls stay as they
    are.

    stamp: the one of `start` and `end` that was logged. It is kept.
    """
    mapping = guesses.mapping
    start = numbers(columns["start"])
    end = numbers(columns["end"])
    rows = np.flatnonzero(columns["start"].present & columns["end"].present)
    times = start if stamp == "start" else end
    rows = rows[:: _direction(times[rows])]
    rows = rows[order_by(columns["process"].codes[rows], times[rows])]
    rows, copies, originals = _without_copies(rows, times, table)
    process = columns["process"].codes[rows]
    overlap = np.where(process[1:] == process[:-1], end[rows[:-1]] - start[rows[1:]], 0)
    # a call may outlast its timeout
    large = (overlap > rounding) & ~columns["outcome"].among(("info",))[rows[:-1]]
    small = (overlap > 0) & (overlap <= rounding)
    if not mapping.sequential:
        small &= ~isin(process[1:], process[1:][large])
    if mapping.sequential is None and guesses.excerpt.is_piece:
        _compare_with_earlier(
            columns["process"], process[1:][small], process[1:][large], guesses.excerpt
        )
    if mapping.sequential is False or not small.any():
        return {}
    if mapping.sequential is None:
        names = [
            *(path for s in mapping.operation if s.target == "process" for path in s.paths),
            *columns["process"].labels[:1],
        ]
        other = guesses.other(
            "a process makes several calls at once",
            "nothing shows that a process is a single client",
            "sequential = false",
            sequential=False,
        )
        is_doubtful = (
            mapping.drafted
            and not any(map(CLIENT.search, names))
            and not THREAD.search(table.text(0))
        )
        chosen = (
            "a process's calls are sequential if they overlap only because their times are rounded"
        )
        guesses.add(chosen, "assumed", "sequential = true", *([other] if is_doubtful else []))
    earlier = rows[:-1][small]
    later = rows[1:][small]
    if stamp == "start":
        end[earlier] = start[later]
        end[copies] = end[originals]
        return {"end": as_values(end, columns["end"].present)}
    start[later] = end[earlier]
    start[copies] = start[originals]
    return {"start": as_values(start, columns["start"].present)}


def _compare_with_earlier(
    process: Values, sequential: Codes, concurrent: Codes, excerpt: Excerpt
) -> None:
    """Doubts a log in which a process seems to make one call at a time in one piece, and several in
    another.
    """
    sorts = []
    for sort, codes in (("sequential", sequential), ("concurrent", concurrent)):
        names = {process.labels[code] for code in unique(codes[codes >= 0]).tolist()}
        sorts.append(names.union(excerpt.memory.get(sort, ())))
        excerpt.memory[sort] = sorted(sorts[-1])
    if sorts[0] & sorts[1]:
        excerpt.doubts.append("a process makes several calls at once in only some pieces")


def _without_copies(rows: Int64, times: Int64, table: Table) -> tuple[Int64, Int64, Int64]:
    """Separates the rows that repeat the row before them, and returns them with their originals.

    They must keep the times of their originals, or a line that was shipped twice would look like
    two calls.
    """
    is_copy = np.zeros(len(rows), np.bool_)
    tied = np.flatnonzero(times[rows[1:]] == times[rows[:-1]])
    if len(tied):
        is_copy[tied + 1] = numbers_of(
            pc.equal(table.texts_at(rows[tied]), table.texts_at(rows[tied + 1]))
        )
    distinct = rows[~is_copy]
    return distinct, rows[is_copy], distinct[np.cumsum(~is_copy)[is_copy] - 1]


def _direction(times: Int64) -> int:
    """Returns -1 if a log lists its newest line first, and otherwise 1."""
    return -1 if len(times) > 1 and times[-1] < times[0] and (np.diff(times) <= 0).all() else 1


def _calls(columns: Mapping[str, Values], table: Table, rejects: Rejects) -> Events:
    """Returns the invocations and completions of operations that have a start."""
    start = columns["start"]
    end = columns["end"]
    answer = columns.get("answer")
    lost = np.flatnonzero(~start.present)
    rejects.add_many(
        table.lines[lost].tolist(), "the operation has no start", lambda k: table.text(int(lost[k]))
    )
    begun = np.flatnonzero(start.present)
    ended = np.flatnonzero(start.present & end.present)
    rows = np.concatenate([begun, ended])
    completion = np.arange(len(rows)) >= len(begun)
    begins = numbers(start)[rows]
    ends = np.where(end.present, numbers(end), np.iinfo(np.int64).max)[rows]
    time = np.where(completion, ends, begins)
    # At equal times, earlier operations end first, then come those of zero length, and then the
    # others start.
    tie_break = np.where(begins == ends, 1, np.where(completion, 0, 2))
    direction = min(_direction(numbers(start)[begun]), _direction(numbers(end)[ended]))
    order = order_by(time, tie_break, rows * direction, completion)
    rows = rows[order]
    completion = completion[order]
    time = time[order]
    events = {name: columns[name].take(rows) for name in INVOKED if name in columns}
    events |= {
        name: values.take(rows).only(completion)
        for name, values in columns.items()
        if name not in (*INVOKED, *ANSWERED)
    }
    given, got = (
        Values.absent(len(table)) if v is None else v for v in (columns.get("argument"), answer)
    )
    events["value"] = given.take(rows).only(~completion).or_else(got.take(rows).only(completion))
    events["kind"] = (
        columns["outcome"].take(rows).only(completion).or_else(Values.constant("invoke", len(rows)))
    )
    events["op"] = Values(rows.astype(np.int32), pa.array(np.arange(len(table))))
    events["time_ns"] = Values(np.arange(len(rows), dtype=np.int32), pa.array(time))
    return Events(rows, events)


def _completions(columns: Mapping[str, Values], rows: int) -> Events:
    """Returns only completions.

    Whether a read is stale depends on when it started, so no start is invented.
    """
    given, got = (columns.get(name, Values.absent(rows)) for name in ("argument", "answer"))
    f = columns["f"].map(str.lower)
    asks = f.among(READS)
    events = {name: values for name, values in columns.items() if name not in ANSWERED}
    events |= {"kind": columns["outcome"], "time_ns": columns["end"]}
    events["value"] = given.only(~asks).or_else(got.only(~f.among(("write", "put"))))
    end = numbers(columns["end"])
    order = order_by(end, np.arange(rows) * _direction(end))
    return Events(order, {name: values.take(order) for name, values in events.items()})


def _times(
    columns: Mapping[str, Values], resolutions: Mapping[str, int]
) -> tuple[Values, Values, int]:
    """Returns the start and end of each row's operation, and their largest possible error in ns."""
    if {"start", "end"} <= columns.keys():
        return columns["start"], columns["end"], 0
    name = "start" if "start" in columns else "end"
    known = columns[name]
    lasted = columns["duration"]
    error_ns = resolutions[name] + resolutions["duration"]
    other = numbers(known) + (1 if name == "start" else -1) * numbers(lasted)
    computed = as_values(other, known.present & lasted.present)
    return (known, computed, error_ns) if name == "start" else (computed, known, error_ns)
