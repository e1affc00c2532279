"""Chooses the earlier events that are read again with each raw chunk.

It notices if they are then read differently.

What a reader decides for a whole file, such as a column's type or whether values are pairs, rests
on the sorts of lines that the file has. So an example of each sort stands for the rest.
"""

import hashlib
import json
from collections.abc import Collection, Iterator, Mapping
from itertools import pairwise
from typing import Any

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, concat, mask_of, max_by_group, min_by_group, unique
from tracekit.trace.columns import AnyColumn, Column, ListColumn, matching, numbers_of
from tracekit.trace.schema import Kind, Type
from tracekit.trace.trace import DIGITS, MAY_BE_TORN, OUTCOME_WORD, VALUE_SPELLING, Trace
from tracekit.vocabulary import find_field

MAX_SORTS = 200
"""Examples are kept of this many sorts of events."""
SPELLINGS = (
    r'^"?(?:0|-?[1-9]\d{0,17})"?$',
    r'^"?-?\d[\d.eE+-]*"?$',
    r'^"',
    r"^\[",
    r"^(?:\{|true$|false$)",
)
"""Strings that differ in which of these they match may give their column different types."""


def has_fixed_type(name: str) -> bool:
    """Whether a column has the same type whatever its values are."""
    field = find_field(name)
    return field is not None and field.type not in (Type.TEXT_OR_INT, Type.NUMBER, Type.TRANSACTION)


def examples(trace: Trace, processes: int) -> Int64:
    """Returns rows that show every sort of event and of value. O(cells).

    They also show where some recent processes stand.
    """
    if not len(trace):
        return np.zeros(0, np.int64)
    firsts, lasts = first_and_last(_sorts(trace))
    starts, ends = first_and_last(trace.process)
    rows = [firsts[:MAX_SORTS], lasts[-MAX_SORTS:], starts[:processes], ends[-processes:]]
    rows += [_of_each_type(column, has_fixed_type(name)) for name, column in trace.columns.items()]
    rows += _steps_back(trace)
    return _with_whole_calls(trace, unique(np.concatenate(rows)))


def first_and_last(values: NDArray[Any]) -> tuple[Int64, Int64]:
    """Returns the rows in which a value first appears, and those in which it last appears."""
    encoded = pa.array(values).dictionary_encode()
    codes = numbers_of(encoded.indices).astype(np.intp)
    rows = np.arange(len(values))
    size = len(encoded.dictionary)
    return min_by_group(codes, rows, size, len(values)), np.sort(max_by_group(codes, rows, size, 0))


def _sorts(trace: Trace) -> Int64:
    """Returns a number for each event that depends on its kind, name and set of fields."""
    sorts = trace.kind.astype(np.int64)
    for name, column in trace.columns.items():
        if (
            name in ("f", "name")
            and isinstance(column, Column)
            and len(column.texts or ()) <= MAX_SORTS
        ):
            sorts *= 1_000_003
            sorts += column.array
        elif column.mask is not None:
            sorts *= 3
            sorts += column.mask
    return sorts


def _of_each_type(column: AnyColumn, is_fixed: bool) -> Int64:
    """Returns a row with a value, and one per sort of value that may change the column's type."""
    present = column.filled
    first = np.array([present.argmax()] if present.any() else [], np.int64)
    if is_fixed or not len(first):
        return first
    if isinstance(column, ListColumn):
        members = column.items.values() if isinstance(column.items, Mapping) else [column.items]
        places = np.concatenate([_of_each_type(member, False) for member in members])
        return concat(first, np.searchsorted(column.bounds, places, "right") - 1)
    if column.texts is not None:
        spellings = sum(
            matching(column.texts, pattern).astype(np.int64) << k
            for k, pattern in enumerate(SPELLINGS)
        )
        sorts = np.unique(spellings)
        if len(sorts) == 1:
            return first
        of_rows = concat(spellings, -1).astype(np.int8)[column.array]
        return np.array([(of_rows == sort).argmax() for sort in sorts], np.int64)
    if column.dtype.kind == "f":
        return concat(first, np.flatnonzero(present & (column.array != np.floor(column.array)))[:1])
    return first


def _steps_back(trace: Trace) -> Iterator[Int64]:
    """Yields the first two rows between which the index goes back, and the time.

    They decide what orders a history.
    """
    for column in filter(None, map(trace.get, ("index", "time_ns"))):
        if column.mask is None and (column.array[1:] >= column.array[:-1]).all():
            continue
        rows = np.flatnonzero(column.filled & ~trace.is_kind(Kind.FAULT))
        for step in np.flatnonzero(np.diff(column.array[rows]) < 0)[:1].tolist():
            yield rows[step : step + 2]


def _with_whole_calls(trace: Trace, rows: Int64) -> Int64:
    """Adds each call's other half, so that no response seems to belong to another invocation."""
    invokes = trace.is_kind(Kind.INVOKE)
    if not invokes.any():
        return rows
    is_chosen = mask_of(trace.process[rows], len(trace.processes))
    order = np.flatnonzero(
        is_chosen[trace.process] & trace.is_kind(Kind.INVOKE, Kind.OK, Kind.FAIL, Kind.INFO)
    )
    order = order[
        np.argsort(trace.process[order].astype(np.min_scalar_type(len(is_chosen))), kind="stable")
    ]
    is_example = mask_of(rows, len(trace))
    calls = order[:-1]
    responses = order[1:]
    pairs = np.flatnonzero(is_example[calls] | is_example[responses])
    calls = calls[pairs]
    responses = responses[pairs]
    paired: Bool = (
        invokes[calls] & ~invokes[responses] & (trace.process[calls] == trace.process[responses])
    )
    return unique(np.concatenate([rows, calls[paired], responses[paired]]))


def digests(trace: Trace, rows: Int64, made_up: Collection[str]) -> dict[str, str]:
    """Returns a digest of some events for each column in which they have a value.

    An integer has the digest of its string, since a column of integers may turn into one of
    strings.

    made_up: the columns whose values depend on the other rows. Only their presence counts.
    """
    if not len(rows):
        return {}
    values: dict[str, Any] = {
        "process": [trace.processes[code] for code in trace.process[rows].tolist()],
        "kind": trace.kind[rows].tolist(),
        "seq": trace.seq[rows].tolist() if trace.numbered else "counted",
    }
    for name, column in trace.columns.items():
        if name in ("source", "line", MAY_BE_TORN, OUTCOME_WORD, VALUE_SPELLING):
            continue
        if column.filled[rows].any() and not name.endswith(DIGITS):
            values[name] = "made up" if name in made_up else _values(column.take(rows))

    # A clock's digest must not depend on the order of the processes, or on those that it lacks.
    if "vclock" in values:
        clocks = []
        for clock in values["vclock"]:
            entries = zip(trace.processes, clock or (), strict=False)
            clocks.append(sorted((process, count) for process, count in entries if count != "0"))
        values["vclock"] = clocks

    return {
        name: hashlib.sha256(json.dumps(cells).encode()).hexdigest()[:16]
        for name, cells in values.items()
    }


def _values(column: AnyColumn) -> list[Any]:
    """Returns a column's values as plain JSON, with None where a row has none."""
    values = _lists(column) if isinstance(column, ListColumn) else _scalars(column)
    if column.mask is None:
        return values
    present = column.filled.tolist()
    return [value if has else None for value, has in zip(values, present, strict=True)]


def _lists(column: ListColumn) -> list[Any]:
    items = column.items
    if isinstance(items, Column):
        members = _values(items)
    else:
        # A step of a transaction is the names and values of the fields that it has.
        steps = zip(*map(_values, items.values()), strict=True)
        members = [
            [(name, value) for name, value in zip(items, step, strict=True) if value is not None]
            for step in steps
        ]
    return [members[start:end] for start, end in pairwise(column.bounds.tolist())]


def _scalars(column: Column) -> list[Any]:
    """Spells whole numbers as strings, since a column of them may turn into one of strings."""
    values: list[Any] = column.array.tolist()
    if column.texts is not None:
        if len(column.texts):
            values = column.texts.take(np.maximum(column.array, 0)).to_pylist()
    elif column.dtype.kind == "f":
        values = [str(int(value)) if value.is_integer() else value for value in values]
    elif column.dtype.kind == "i":
        values = list(map(str, values))
    return values
