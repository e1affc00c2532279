"""Applies the table [servers.marks] of a mapping.

A mark is a line in which a server says how it is: that it starts, or cannot serve. Marks become
rows only after the other rows have their servers, so they change nothing about those.
"""

from collections.abc import Callable

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, concat, order_by, unique
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read import authors
from tracekit.inputs.read.language.mapping import MARK, RECOVERY, RETRY, SERVER, MappingFile
from tracekit.inputs.read.language.message_templates import (
    MEANING,
    UNFITTED,
    Template,
    apply_templates,
)
from tracekit.inputs.read.language.patterns import any_found_in
from tracekit.inputs.read.mappings.own_lines import OwnLines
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


def assign_marks(
    marks: LogTable, named: LogTable, own: OwnLines, name_log: Callable[..., str]
) -> None:
    """Gives each mark its `SERVER`, and that server's ``@only.X``.

    Parameters
    ----------
    named: the rows that show who wrote them.
    name_log: makes up a name for a log in which no row does.
    """
    table = _stack(named, marks)
    is_mark = table.column(MARK).present
    names = list(dict.fromkeys(table.column(SERVER).labels))
    known = distinct_codes(table.column(SERVER))
    time = own.time_of(table.lines)
    log = own.log_of(table.lines)
    pid = distinct_codes(table.column("pid")) + 1
    process = log * (int(pid.max()) + 1) + pid

    # Other marks are asked first, since a mapping may give a part of a server its own name.
    of_marks = np.where(is_mark, known, -1)
    server = known
    for witnesses, scope in ((of_marks, process), (known, process), (known, log)):
        nearest = _nearest_server(witnesses, scope, table.lines, time)
        server = np.where(server < 0, nearest, server)

    unnamed = unique(log[is_mark & (server < 0)]).tolist()
    is_only = len(unnamed) == 1
    for number, unnamed_log in enumerate(unnamed, len(names) + 1):
        rows = log == unnamed_log
        server[rows] = len(names)
        names.append(name_log(table.lines[rows][0], number, names, is_only=is_only))

    row_of_server = np.full(len(names) + 1, -1)
    row_of_server[server[~is_mark]] = np.arange(len(named))
    server = server[is_mark]
    for path, values in table.columns.items():
        if path.startswith("@only."):
            marks.columns[path] = values.take(row_of_server[server])
    marks.columns[SERVER] = Values.of_texts(pa.array(names, pa.string()).take(server))


def _nearest_server(server: Int64, log: Int64, line: Int64, time: Int64) -> Int64:
    """Gives each row without a server that of a row above or below it in the same log.

    Of the two, the one that is nearer in time decides. A server of -1 is unknown.
    """
    order = order_by(log, line)
    server = server[order]
    time = time[order]
    above, below = authors.neighbours(server >= 0, log[order])
    is_below_nearer = (below >= 0) & (np.abs(time[below] - time) < np.abs(time - time[above]))
    nearest = np.where(is_below_nearer | (above < 0), below, above)
    return concat(server, -1)[nearest][np.argsort(order)]


def drop_redundant_marks(marks: LogTable, own: OwnLines) -> LogTable:
    """Drops the marks that an overlapping excerpt repeats, and those whose condition fails."""
    server = distinct_codes(marks.column(SERVER))
    texts = Values.of_texts(marks.texts).codes
    keys = server * len(texts) + texts
    _, first, copy_of = np.unique(keys, return_index=True, return_inverse=True)
    log = own.log_of(marks.lines)
    is_repeated = log != log[first][copy_of]

    is_conditional = marks.column(MARK).among((RETRY, RECOVERY))
    is_idle = is_conditional & _was_serving(marks, server, own)
    return marks.select(~is_repeated & ~is_idle)


def _was_serving(marks: LogTable, server: Int64, own: OwnLines) -> Bool:
    """Returns the marks before which their server last said that it serves."""
    group = marks.column("group")
    owner = server * (len(group.labels) + 1) + group.codes + 1
    order = order_by(owner, own.time_of(marks.lines), marks.lines * own.direction)
    verb = marks.column(MARK).take(order)
    is_serving = verb.among(("serving", RECOVERY))
    is_not_serving = verb.among(("not-serving", "started", "stopping", "fatal"))
    latest, _ = authors.neighbours(is_serving | is_not_serving, owner[order])
    serves_after = concat(is_serving, False)[latest]
    has_predecessor = np.diff(owner[order], prepend=-1) == 0
    served_before: Bool = np.roll(serves_after, 1) & has_predecessor
    return served_before[np.argsort(order)]


def insert_marks(rows: LogTable, marks: LogTable, own: OwnLines) -> LogTable:
    """Puts each mark among its server's rows, and moves no other row."""
    table = _stack(rows, marks)
    is_mark = table.column(MARK).present
    server = distinct_codes(table.column(SERVER))
    by_time = order_by(server, own.time_of(table.lines), table.lines * own.direction)
    above, below = authors.neighbours(~is_mark[by_time], server[by_time])
    beside = np.where(above >= 0, above, below)
    position = concat(by_time, len(by_time))[beside]
    return table.take(by_time[order_by(position)])


def distinct_codes(values: Values) -> Int64:
    """One code for each distinct string, in the order of the labels; -1 where absent."""
    numbers = {label: number for number, label in enumerate(dict.fromkeys(values.labels))}
    codes: Int64 = np.array([*(numbers[label] for label in values.labels), -1], np.int64)[
        values.codes
    ]
    return codes


def _stack(upper: LogTable, lower: LogTable) -> LogTable:
    """Returns the rows of one table, followed by those of another."""
    is_upper = np.arange(len(upper) + len(lower)) < len(upper)
    columns = {}
    for name in upper.columns | lower.columns:
        upper_values = upper.column(name).spread(is_upper)
        columns[name] = upper_values.or_else(lower.column(name).spread(~is_upper))
    texts = pa.concat_arrays([upper.texts, lower.texts.cast(upper.texts.type)])
    table = LogTable(concat(upper.lines, lower.lines), texts, columns, upper.needs)
    table.comparisons = upper.comparisons
    return table
