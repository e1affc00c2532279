"""Gives a table's cells the types of their fields again, after another tool has saved them.

pandas turns integers with gaps into floats, a CSV file has only strings, and `json_normalize` gives
each component of a vector clock a column. A column is converted only if no value changes by that.
Otherwise it stays as it is, for whoever needs it to name its wrong type.
"""

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from typing import Any

import numpy as np
import pyarrow as pa
lazy import pyarrow.compute as pc

from tracekit.base.arrays import unique
from tracekit.base.exact_json import EXACT
from tracekit.trace.building.vectors import VECTORS, NamedClocks
from tracekit.trace.columns import AnyColumn, Column, ListColumn, from_arrow, is_list, matching
from tracekit.trace.schema import FIELD, NEMESIS, FindField, Type
from tracekit.trace.trace import SetAside
lazy from tracekit.trace.building.printed import (
    as_scalar,
    clocks_as_arrow,
    parse_clock,
    parse_plain_clocks,
    parse_printed,
)

_PARSED_AS = {
    Type.INT: pa.int64(),
    Type.NUMBER: pa.int64(),
    Type.FLOAT: pa.float64(),
    Type.BOOL: pa.bool_(),
}
CONVERSION_ERRORS = (ValueError, TypeError, OverflowError, pa.ArrowException)
"""What Arrow raises for values that it cannot put into a column."""
_MEMBERS = {Type.VECTOR: Type.INT, Type.TEXTS: Type.TEXT}


def with_field_types(
    columns: Mapping[str, AnyColumn], find_field: FindField
) -> dict[str, AnyColumn]:
    """Converts every column but the vector clocks, which `with_listed_clocks` converts."""
    converted = dict(columns)
    for name, column in columns.items():
        field = None if name in (*VECTORS, "kind", "value") else find_field(name)
        if field is not None:
            # Times may have lost their last digits, but two ids must not become one.
            may_be_rounded = name in FIELD or name.endswith("_ns")
            with suppress(*CONVERSION_ERRORS):
                converted[name] = _convert(column, field.type, may_be_rounded=may_be_rounded)
    return converted


def _convert(column: AnyColumn, wanted: Type, *, may_be_rounded: bool = False) -> AnyColumn:
    """Raises one of `CONVERSION_ERRORS` if a value would change."""
    if isinstance(column, ListColumn):
        if wanted not in _MEMBERS or not isinstance(column.items, Column):
            return column
        items = _convert(column.items, _MEMBERS[wanted])
        assert isinstance(items, Column), "the members of a list are scalars"
        return replace(column, items=items)
    if column.texts is not None:
        return _parse(column, wanted) if len(column.texts) else column

    if column.dtype.kind == "f" and wanted not in (Type.FLOAT, Type.BOOL):
        column = as_integers(column, 2**63 if may_be_rounded else EXACT)
    if column.dtype.kind == "i" and wanted is Type.TEXT:
        return from_arrow(column.to_arrow().cast(pa.string()))
    return column


def as_integers(column: Column, limit: int = EXACT) -> Column:
    """Converts floats, of which NaN is a gap. Raises ValueError unless all are whole and small."""
    is_number = column.filled & ~np.isnan(column.array)
    floats = np.where(is_number, column.array, 0)
    if not ((np.abs(floats) < limit) & (floats == np.floor(floats))).all():
        raise ValueError("a float is not an integer")
    return Column(floats.astype(np.int64), None if is_number.all() else is_number)


def _parse(column: Column, wanted: Type) -> AnyColumn:
    assert column.texts is not None, "only strings are parsed"
    if wanted in _MEMBERS:
        read_word = as_scalar if wanted is Type.VECTOR else str
        lists = [parse_printed(text, read_word) for text in column.texts.to_pylist()]
        member = pa.int64() if wanted is Type.VECTOR else pa.string()
        return from_arrow(_by_row(pa.array(lists, pa.list_(member)), column))
    if wanted in _PARSED_AS and not matching(column.texts, r"^-?0[\dxX]").any():
        texts = pc.replace_substring_regex(column.texts, r"\.0$", "")
        return from_arrow(_by_row(texts.cast(_PARSED_AS[wanted]), column))
    return column


def _by_row(distinct: pa.Array, column: Column) -> pa.Array:
    """Returns a value for each row, given one for each of a column's distinct strings."""
    return distinct.take(pa.array(column.array, mask=~column.filled))


def with_printed_ids(
    columns: Mapping[str, AnyColumn], find_field: FindField
) -> dict[str, AnyColumn]:
    """Reads the ids that pandas has written to a CSV file as ``3.0``, because they have gaps.

    Columns are compared with each other, so none changes if one may mean ``3.0`` as it is.
    """
    ids: dict[str, AnyColumn] = {}
    for name, column in columns.items():
        field = None if name == "value" else find_field(name)
        if field is None or field.is_ballot or not isinstance(column, Column) or not column.texts:
            continue
        is_float = matching(column.texts, r"^-?(?:0|[1-9]\d{0,14})\.0$")
        if is_float.all() and not column.filled.all():
            ids[name] = _convert(_parse(column, Type.INT), field.type)
        elif is_float.any():
            return dict(columns)
    return {**columns, **ids}


def with_listed_clocks(
    columns: Mapping[str, AnyColumn], processes: list[str], skipped: list[SetAside], at: str
) -> dict[str, AnyColumn]:
    """Converts vector clocks in any form to lists of integers.

    The other parameters are those of `NamedClocks`.
    """
    converted = dict(columns)
    for name in VECTORS:
        parts = {part: columns[part] for part in columns if part.startswith(f"{name}.")}
        column = columns.get(name)
        with suppress(*CONVERSION_ERRORS):
            if parts and (column is None or not column.filled.any()):
                clocks = _join_components(name, parts, _process_names(columns))
                converted = {key: one for key, one in converted.items() if key not in parts}
            elif isinstance(column, Column) and column.texts:
                clocks = _by_row(_parse_clocks(column.texts), column)
            elif isinstance(column, ListColumn) and not isinstance(column.items, Column):
                clocks = _pairs_as_maps(column)
            else:
                if column is not None:
                    converted[name] = _convert(column, Type.VECTOR)
                continue

            if is_list(clocks.type):
                converted[name] = from_arrow(clocks, narrow=True)
                continue
            if not processes:
                processes += _process_names(columns)
            named = NamedClocks(processes, skipped, at)
            named.add(clocks)
            converted[name] = named.finish()
    return converted


def _process_names(columns: Mapping[str, AnyColumn]) -> list[str]:
    process = columns.get("process")
    if not isinstance(process, Column) or process.texts is None:
        return []
    names = process.texts.take(unique(process.array[process.filled])).to_pylist()
    return [name for name in names if name not in ("", NEMESIS)]


def _join_components(name: str, parts: Mapping[str, AnyColumn], processes: list[str]) -> pa.Array:
    """Joins columns such as ``vclock.n1``. A gap is 0, unless its row has no component at all."""
    names = [part.removeprefix(f"{name}.") for part in parts]
    members = [_convert(part, Type.INT).to_arrow().cast(pa.int64()) for part in parts.values()]
    is_absent = pa.array(~np.logical_or.reduce([part.filled for part in parts.values()]))
    if not set(names).isdisjoint(processes):
        return pa.StructArray.from_arrays(members, names, mask=is_absent)

    # Names such as vclock.0 are only positions.
    matrix = np.stack([member.fill_null(0) for member in members], axis=1)
    return pa.FixedSizeListArray.from_arrays(matrix.ravel(), len(members), mask=is_absent)


def _parse_clocks(texts: pa.Array) -> pa.Array:
    clocks = parse_plain_clocks(texts)
    if clocks is None:
        written: list[Any] = texts.to_pylist()
        clocks = clocks_as_arrow([parse_clock(text) if text else None for text in written])
        if clocks.null_count > written.count(""):
            raise ValueError("some clocks are lists, and others are maps")
    return clocks


def _pairs_as_maps(column: ListColumn) -> pa.Array:
    """Converts lists of a key and a value, which is what polars makes of maps."""
    pairs = column.to_arrow()
    names, counts = pairs.values.flatten()
    maps = pa.MapArray.from_arrays(pairs.offsets, names, counts.cast(pa.int64()))
    return maps.take(pa.array(np.arange(len(column)), mask=~column.filled))
