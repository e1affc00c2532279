"""Keeps the digits of the integers that a column of floats would round.

A user's field becomes floats if 64-bit signed integers cannot hold all its numbers. That suits
amounts, but not ids, because two of them may round to the same float. So a second column has
the JSON text of each value with a long integer::

    recorded               ticket                  ticket:digits
    9223372036854775809    9.223372036854776e+18   9223372036854775809
    9223372036854775810    9.223372036854776e+18   9223372036854775810
    95                     95.0

The field stays numeric for pandas and SQL, while monitors and predicates compare `exact_values`.
Since the digits are a column, they stay with their rows when a run is split, joined or converted.
"""

import json
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from decimal import Decimal
from typing import Any

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Int64, concat
from tracekit.base.exact_json import EXACT, replace_floats
from tracekit.trace.columns import AnyColumn, Column, ListColumn, from_arrow, from_values, matching
from tracekit.trace.trace import DIGITS, Trace

LONG_INTEGER = r"(?:^|[\[,\s])-?\d{16,}(?:$|[\],\s])"
"""Matches an integer with at least as many digits as `EXACT`, alone or in a list."""


def may_be_rounded(column: AnyColumn) -> bool:
    """Whether a column, or its lists, have floats that several integers round to."""
    return _number_type(column) == np.float64 and _is_large(column)


def digit_columns(name: str, written: AnyColumn) -> dict[str, AnyColumn]:
    """Returns the column of digits for a field, by name, or nothing if it has no long integer.

    written: the field's values as JSON texts.
    """
    assert isinstance(written, Column) and written.texts is not None, "JSON is text"
    is_long = concat(matching(written.texts, LONG_INTEGER), False)[written.array]
    if not is_long.any():
        return {}
    return {name + DIGITS: Column(np.where(is_long, written.array, -1), is_long, written.texts)}


def keep_digits(traces: Sequence[Trace]) -> list[Trace]:
    """Adds the digits of the integers that will become floats when the traces are concatenated."""
    float_fields = {
        name
        for trace in traces
        for name, column in trace.columns.items()
        if _number_type(column) == np.float64
    }
    prepared = []
    for trace in traces:
        digits: dict[str, AnyColumn] = {}
        for name, column in trace.columns.items():
            if name in float_fields and _number_type(column) == np.int64 and _is_large(column):
                digits |= digit_columns(name, _as_json(column))
        prepared.append(replace(trace, columns={**trace.columns, **digits}) if digits else trace)
    return prepared


def exact_values(trace: Trace, name: str, rows: Int64) -> list[Any]:
    """Returns the values in some rows of a field that has digits. An absent value is None."""
    rounded = trace.columns[name].take(rows).to_arrow().to_pylist()
    digits = trace.columns[name + DIGITS].take(rows).to_arrow().to_pylist()
    return list(map(_restore, rounded, digits, strict=True))


def as_spelled(number: float) -> int | float:
    """Returns a whole float as the integer that it spells, so that 1e24 equals 10**24."""
    is_whole = isinstance(number, float) and number.is_integer()
    return int(Decimal(repr(number))) if is_whole else number


def _restore(rounded: Any, digits: Any) -> Any:
    """Returns what the digits say, unless the user has since edited them or the value."""
    with suppress(TypeError, ValueError, RecursionError):
        if digits and json.loads(digits, parse_int=float) == rounded:
            return json.loads(digits)
    return replace_floats(rounded, as_spelled)  # Adding 95.0 to a long integer would round it.


def _number_type(column: AnyColumn) -> np.dtype[Any]:
    items = column.items if isinstance(column, ListColumn) else column
    return items.dtype if isinstance(items, Column) else np.dtype(object)


def _is_large(column: AnyColumn) -> bool:
    items = column.items if isinstance(column, ListColumn) else column
    assert isinstance(items, Column), "it has numbers"
    numbers = items.array
    return bool((items.filled & ((numbers >= EXACT) | (numbers <= -EXACT))).any())


def _as_json(integers: AnyColumn) -> AnyColumn:
    if isinstance(integers, Column):
        return from_arrow(integers.to_arrow().cast(pa.string()))
    lists = integers.to_arrow().to_pylist()
    return from_values([json.dumps(one, separators=(",", ":")) for one in lists], pa.string())
