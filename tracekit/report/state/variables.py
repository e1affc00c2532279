"""Finds the events that change a declared variable."""

from collections.abc import Sequence

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Bool, Int8, Int64, Rows, combine_codes, factorize, order_by
from tracekit.base.arrow_functions import cast
from tracekit.report.state.model import ALL_KEYS, Keys, Series, Values
from tracekit.trace.columns import Column, from_arrow
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace
from tracekit.vocabulary.state import Assignment, Variable

NO_ASSIGNMENT = -1


def find_keys(trace: Trace, field: str, word: str = "") -> Keys:
    """Numbers the values of a field."""
    of_row = np.full(len(trace), ALL_KEYS)
    column = trace.get(field)
    if column is None:
        return Keys(field, word, Column(np.empty(0, np.int64)), of_row)
    distinct, codes = factorize(column.array[column.filled])
    of_row[column.filled] = codes
    return Keys(field, word, Column(distinct, None, column.texts), of_row)


def find_series(variable: Variable, trace: Trace, program: Rows, keys: Keys) -> Series | None:
    """The assignments of a variable, or None if it never has a value.

    `program` has all rows in program order.
    """
    assignments = [one for one in variable.assignments if _may_occur(one, trace)]
    choice = np.full(len(trace), NO_ASSIGNMENT, np.int8)
    for number, assignment in reversed(list(enumerate(assignments))):
        choice[_fits(assignment, trace)] = number
    is_assigned = choice != NO_ASSIGNMENT
    if not is_assigned.any():
        return None

    if variable.is_volatile:
        is_assigned |= trace.is_kind(Kind.CRASH, Kind.RESTART)
    if variable.within:
        is_assigned[_find_changes(variable.within, trace, program, keys)] = True
    rows = program[is_assigned[program]]
    key = keys.of_row[rows] if variable.is_keyed else np.full(len(rows), ALL_KEYS)
    if variable.only_advances:
        advances = _is_lowest_so_far(choice[rows], combine_codes(trace.process[rows], key))
        rows = rows[advances]
        key = key[advances]

    values = _gather_values(assignments, choice[rows], trace, rows)
    if values is None:
        return None
    return Series(variable.name, rows, key, values, variable.initially)


def drop_repeats(series: Series, trace: Trace) -> Series:
    """Removes the assignments that change nothing."""
    scope = trace.process[series.rows].astype(np.int64)
    if series.is_keyed:  # An assignment of all keys separates those before it from those after it.
        scope = combine_codes(scope, np.cumsum(series.keys == ALL_KEYS), series.keys)
    earlier, later = pair_neighbors(scope)

    index = series.values.index
    was_known = index[earlier] >= 0
    is_known = index[later] >= 0
    is_repeat = was_known == is_known
    both = np.flatnonzero(was_known & is_known)
    is_repeat[both] = ~series.values.column.differs(index[earlier[both]], index[later[both]])

    kept = np.ones(len(index), np.bool_)
    kept[later[is_repeat]] = False
    values = Values(series.values.column, index[kept])
    return Series(series.name, series.rows[kept], series.keys[kept], values, series.initially)


def pair_neighbors(scope: Int64) -> tuple[Int64, Int64]:
    """Pairs each position with the next one that has the same scope."""
    order = order_by(scope)
    is_same = np.diff(scope[order]) == 0
    return order[:-1][is_same], order[1:][is_same]


def _may_occur(assignment: Assignment, trace: Trace) -> bool:
    has_field = not assignment.field or assignment.field in trace.columns
    has_event = not assignment.at or not trace.names.isdisjoint(assignment.at)
    return has_field and has_event


def _fits(assignment: Assignment, trace: Trace) -> Bool:
    fits: Bool = trace.kind != Kind.FAULT
    if assignment.field:
        fits &= trace.columns[assignment.field].filled
    if assignment.at:
        fits &= trace.named(*assignment.at)
    if assignment.at and not assignment.on_receipt:
        fits &= trace.kind != Kind.RECEIVE
    return fits


def _find_changes(field: str, trace: Trace, program: Rows, keys: Keys) -> Rows:
    """The events at which a field differs from its previous value for the same process and key."""
    column = trace.get(field)
    if column is None:
        return program[:0]
    rows = program[column.filled[program]]
    earlier, later = pair_neighbors(combine_codes(trace.process[rows], keys.of_row[rows]))
    return rows[later][column.differs(rows[earlier], rows[later])]


def _is_lowest_so_far(choice: Int8, scope: Int64) -> Bool:
    order = order_by(scope)
    progress = combine_codes(scope, -choice)[order]
    is_lowest = np.empty(len(order), np.bool_)
    is_lowest[order] = progress == np.maximum.accumulate(progress)
    return is_lowest


def _gather_values(
    assignments: Sequence[Assignment], choice: Int8, trace: Trace, rows: Rows
) -> Values | None:
    """What the chosen assignment gives at each row, or None if none gives a value."""
    used = [
        (one, choice == number) for number, one in enumerate(assignments) if one.field or one.text
    ]
    used = [(one, is_chosen) for one, is_chosen in used if is_chosen.any()]
    if not used:
        return None
    first, is_first = used[0]
    if len(used) == 1 and first.field:
        return Values(trace.columns[first.field], np.where(is_first, rows, -1))

    # Values from several sources may differ in type, so they become text.
    pieces: list[pa.Array] = []
    index = np.full(len(rows), -1)
    for assignment, is_chosen in used:
        piece = pa.array([assignment.text])
        if column := trace.get(assignment.field):
            piece = cast(column.take(rows[is_chosen]).to_arrow(), pa.string())
        offset: int = sum(map(len, pieces))
        index[is_chosen] = offset + np.arange(len(piece))
        pieces.append(piece)
    return Values(from_arrow(pa.concat_arrays(pieces)), index)
