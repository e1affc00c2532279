"""Turns a log's rows into events: one per row, several, or an operation's invocation and completion."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import replace

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Int64, order_by
from tracekit.base.immutable import immutable
from tracekit.base.words import duration
from tracekit.formats.text import Rejects
from tracekit.formats.values import Values
from tracekit.history.sessions import READS
from tracekit.mappings.rows import Table
from tracekit.mappings.statements import transactions
from tracekit.trace.schema import KINDS

OUTCOMES = {"ok": "ok", "true": "ok", "success": "ok", "fail": "fail"}
"""The meanings of outcomes that the mapping does not translate. Any other outcome is unknown."""
INVOKED, ANSWERED = ("process", "f", "key"), ("argument", "answer", "outcome", "start", "end", "duration")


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
        """Makes an event for each member of a column's lists, ``[a, b]`` or ``a, b``. An empty list gives none."""
        column = self.columns[target]
        lists = [*(re.findall(r"""[^\s,\[\]"']+""", text) for text in column.labels), [None]]
        sizes = np.array(list(map(len, lists)))
        places = np.repeat(np.arange(len(column)), sizes[column.codes])
        within = np.arange(len(places)) - np.searchsorted(places, places)
        codes = (np.cumsum(sizes) - sizes)[column.codes][places] + within
        members = Values.of(codes.astype(np.int32), [member for some in lists for member in some])
        others = {name: values.take(places) for name, values in self.columns.items()}
        return Events(self.rows[places], others | {target: members})

    def by_time(self) -> Events:
        """Sorts by time if some row holds several events, since row order is then not event order."""
        time = self.columns.get("time_ns")
        if time is None or not time.present.all() or np.diff(self.rows).all():
            return self
        order = order_by(_numbers(time))
        return replace(self, rows=self.rows[order], columns={name: c.take(order) for name, c in self.columns.items()})

    def merge(self, others: Events) -> Events:
        """Merges two sets of events in row order. Within a row, these come first."""
        rows = np.concatenate([self.rows, others.rows])
        mine = np.arange(len(rows)) < len(self.rows)
        order = order_by(rows, ~mine)
        here, there = np.where(mine, np.arange(len(rows)), 0), np.where(mine, 0, np.arange(len(rows)) - len(self.rows))
        columns = {}
        for target in dict.fromkeys([*self.columns, *others.columns]):
            parts = [
                Values.absent(len(rows)) if target not in events.columns or not len(events.rows)
                else events.columns[target].take(places).only(which)
                for events, places, which in ((self, here, mine), (others, there, ~mine))
            ]  # fmt: skip
            columns[target] = parts[0].or_else(parts[1]).take(order)
        return Events(rows[order], columns, self.assumed + others.assumed, max(self.error_ns, others.error_ns))


def operations_as_events(
    columns: dict[str, Values], resolutions: Mapping[str, int], table: Table, rejects: Rejects
) -> Events:
    """Returns an invocation and a completion for each row, in time order.

    A row without a start is skipped. One without an end gets only an invocation, and stays open.

    resolutions: the precision of the times and durations, in ns.
    """
    if "answer" not in columns:
        silent = np.flatnonzero(columns["f"].among(READS))
        why = "nothing says what a read returned: the mapping names no column for `answer`"
        rejects.add_many(table.lines[silent].tolist(), why, lambda k: table.texts[int(silent[k])].as_py(), "value")
    rows, error_ns = np.arange(len(table)), 0
    if {"start", "duration"} & columns.keys():
        columns["start"], columns["end"], error_ns = _times(columns, resolutions)
    if "transaction" in columns:
        rows, columns = transactions(columns, _kinds(columns, len(table)))
        table = table.take(rows)
    events = _calls(columns, table, rejects) if "start" in columns else _completions(columns, len(table))
    assumed = [f"an operation's time computed from its duration: exact to {duration(error_ns)}"] * (error_ns > 0)
    return Events(rows[events.rows], events.columns, tuple(assumed), error_ns)


def _calls(columns: Mapping[str, Values], table: Table, rejects: Rejects) -> Events:
    """Returns the invocations and completions of operations that have a start."""
    start, end, answer = columns["start"], columns["end"], columns.get("answer")
    lost = np.flatnonzero(~start.present)
    rejects.add_many(
        table.lines[lost].tolist(), "the operation has no start", lambda k: table.texts[int(lost[k])].as_py()
    )
    begun, ended = np.flatnonzero(start.present), np.flatnonzero(start.present & end.present)
    rows = np.concatenate([begun, ended])
    completion = np.arange(len(rows)) >= len(begun)
    begins, ends = _numbers(start)[rows], np.where(end.present, _numbers(end), np.iinfo(np.int64).max)[rows]
    time = np.where(completion, ends, begins)
    # At equal times, earlier operations end first, then come those of zero length, and then the others start.
    tie_break = np.where(begins == ends, 1, np.where(completion, 0, 2))
    order = order_by(time, tie_break, rows, completion)
    rows, completion, time = rows[order], completion[order], time[order]
    events = {name: columns[name].take(rows) for name in INVOKED if name in columns}
    events |= {
        name: values.take(rows).only(completion)
        for name, values in columns.items()
        if name not in (*INVOKED, *ANSWERED)
    }
    given, got = (Values.absent(len(table)) if v is None else v for v in (columns.get("argument"), answer))
    events["value"] = given.take(rows).only(~completion).or_else(got.take(rows).only(completion))
    events["kind"] = (
        _kinds(columns, len(table)).take(rows).only(completion).or_else(Values.constant("invoke", len(rows)))
    )
    events["op"] = Values(rows.astype(np.int32), pa.array(np.arange(len(table))))
    events["time_ns"] = Values(np.arange(len(rows), dtype=np.int32), pa.array(time))
    return Events(rows, events)


def _completions(columns: Mapping[str, Values], rows: int) -> Events:
    """Returns only completions. Whether a read is stale depends on when it started, so no start is invented."""
    given, got = (columns.get(name, Values.absent(rows)) for name in ("argument", "answer"))
    asks = columns["f"].among(READS)
    events = {name: values for name, values in columns.items() if name not in ANSWERED}
    events |= {"kind": _kinds(columns, rows), "time_ns": columns["end"]}
    events["value"] = given.only(~asks).or_else(got.only(~columns["f"].among(("write", "put"))))
    order = order_by(_numbers(columns["end"]))
    return Events(order, {name: values.take(order) for name, values in events.items()})


def _kinds(columns: Mapping[str, Values], rows: int) -> Values:
    """Returns how each operation ended. A read without a recorded result counts as `info`."""
    outcome = columns.get("outcome")
    kinds = Values.constant("ok", rows)
    if outcome is not None:
        kinds = outcome.map(
            lambda word: word if str(word) in KINDS else OUTCOMES.get(str(word).lower(), "info")
        ).or_else(kinds)
    if "answer" in columns:
        return kinds
    silent = columns["f"].among(READS) & kinds.among(("ok",))
    return kinds.only(~silent).or_else(Values.constant("info", rows))


def _numbers(values: Values) -> Int64:
    """Returns each row's integer, or 0 if it is absent."""
    return np.append(np.array(values.items, np.int64), 0)[values.codes]


def _times(columns: Mapping[str, Values], resolutions: Mapping[str, int]) -> tuple[Values, Values, int]:
    """Returns the start and end of each row's operation, and their largest possible error in ns."""
    if {"start", "end"} <= columns.keys():
        return columns["start"], columns["end"], 0
    name = "start" if "start" in columns else "end"
    known, lasted = columns[name], columns["duration"]
    error_ns = resolutions[name] + resolutions["duration"]
    other = _numbers(known) + (1 if name == "start" else -1) * _numbers(lasted)
    codes = np.where(known.present & lasted.present, np.arange(len(other)), -1).astype(np.int32)
    computed = Values(codes, pa.array(other))
    return (known, computed, error_ns) if name == "start" else (computed, known, error_ns)
