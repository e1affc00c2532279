"""Applies the table [servers.marks] of a mapping.

A mark is a line in which a server says how it is: that it starts, or cannot serve. Marks become
rows only after the other rows have their servers, so they change nothing about those.
"""

from __future__ import annotations

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, order_by
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read import authors
from tracekit.inputs.read.language.mapping import MARK, RETRY, MappingFile
from tracekit.inputs.read.language.message_templates import (
    MEANING,
    UNFITTED,
    Template,
    apply_templates,
)
from tracekit.inputs.read.language.patterns import any_found_in
from tracekit.inputs.read.tables.table import LogTable


def find_marks(texts: pa.Array, mapping: MappingFile) -> LogTable:
    """Returns the marked lines of a log, with `MARK` and the groups of their patterns."""
    assert mapping.servers is not None, "marks are a part of [servers]"
    marks = mapping.servers.marks
    places = np.flatnonzero(any_found_in([mark.expression for mark in marks], texts))
    for rule in mapping.layout.filters:
        if rule.expression is not None and not rule.keep:
            places = places[~rule.expression.found_in(texts.take(places))]
    marked = pc.utf8_rtrim(texts.take(places).cast(pa.string()), "\r\n")
    if not len(places):
        return LogTable(places, marked, {})

    assert mapping.layout.pattern is not None, "[servers] needs [text]"
    lines = Values.of_texts(marked)
    columns = apply_templates([Template("", "", mapping.layout.pattern)], lines)
    for name, values in apply_templates(marks, lines).items():
        columns[name] = values.or_else(columns.get(name, values))
    del columns[UNFITTED]
    columns[MARK] = columns.pop(MEANING)
    return LogTable(places + 1, marked, columns).select(columns[MARK].present)


def nearest_server(server: Int64, log: Int64, line: Int64, time: Int64) -> Int64:
    """Gives each row without a server that of a row above or below it in the same log.

    Of the two, the one that is nearer in time decides. A server of -1 is unknown.
    """
    order = order_by(log, line)
    server = server[order]
    time = time[order]
    above, below = authors.neighbours(server >= 0, log[order])
    is_below_nearer = (below >= 0) & (np.abs(time[below] - time) < np.abs(time - time[above]))
    nearest = np.where(is_below_nearer | (above < 0), below, above)
    return np.append(server, -1)[nearest][np.argsort(order)]


def are_idle_retries(marks: LogTable, server: Int64, time: Int64) -> Bool:
    """Returns the rows of `RETRY` that a server wrote while it had no reason to complain.

    A Sentinel aborts a failover if no replica fits, but also if the master has come back.
    """
    verb = marks.column(MARK)
    group = marks.column("group")
    owner = server * (len(group.labels) + 1) + group.codes + 1
    order = order_by(owner, time)
    is_serving = verb.among(("serving",))[order]
    is_not_serving = verb.among(("not-serving",))[order]
    latest, _ = authors.neighbours(is_serving | is_not_serving, owner[order])
    was_serving = np.append(is_serving, False)[latest]
    return verb.among((RETRY,)) & was_serving[np.argsort(order)]


def interleave(is_mark: Bool, server: Int64, time: Int64, line: Int64) -> Int64:
    """Returns the order that puts each mark among its server's rows, and moves no other row."""
    by_time = order_by(server, time, line)
    above, below = authors.neighbours(~is_mark[by_time], server[by_time])
    beside = np.where(above >= 0, above, below)
    position = np.append(by_time, len(by_time))[beside]
    return by_time[order_by(position)]


def stack(upper: LogTable, lower: LogTable) -> LogTable:
    """Returns the rows of one table, followed by those of another."""
    is_upper = np.arange(len(upper) + len(lower)) < len(upper)
    columns = {}
    for name in upper.columns | lower.columns:
        upper_values = upper.column(name).spread(is_upper)
        columns[name] = upper_values.or_else(lower.column(name).spread(~is_upper))
    texts = pa.concat_arrays([upper.texts, lower.texts.cast(upper.texts.type)])
    table = LogTable(np.append(upper.lines, lower.lines), texts, columns, upper.needs)
    table.comparisons = upper.comparisons
    return table
