"""Builds a column of a trace from one field of many JSON objects, batch by batch.

The column's type comes from the schema or from ``tracekit.columns``, or else is inferred from the values. A mix of
integers and floats becomes floats. Any other mix becomes canonical JSON.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Mapping
from itertools import chain
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.history.canonical import json_text
from tracekit.trace.columns import AnyColumn, Column, ListColumn, from_arrow
from tracekit.trace.schema import Type

JSON = "json"
"""Any JSON value. The column holds integers if all values are integers, and canonical JSON otherwise."""

KEY = "string or int64 or json"
"""The column holds integers or strings if all values have that type, and canonical JSON otherwise."""

Want = str | Mapping[str, str] | None
"""The name of a type, or the types of the members for a list of objects, or None to infer the type."""

TRANSACTION: Mapping[str, str] = {"f": Type.TEXT, "key": KEY, "value": JSON, "version": Type.INT}

ARROW: Mapping[str, pa.DataType] = {
    "int64": pa.int64(), "float64": pa.float64(), "bool": pa.bool_(), "string": pa.string(),
    "list<int64>": pa.list_(pa.int64()), "list<float64>": pa.list_(pa.float64()), "list<bool>": pa.list_(pa.bool_()),
    "list<string>": pa.list_(pa.string()),
}  # fmt: skip
"""The types that map directly to Arrow."""

EMPTY = pa.list_(pa.null())
"""The type of a batch of empty lists. It takes its member type from the other batches."""

LOW, HIGH = -(2**63), 2**63 - 1
NOT_FINITE = {"NaN": math.nan, "Infinity": math.inf, "-Infinity": -math.inf}
"""The strings that stand for floats which JSON cannot express."""


class Values:
    """Collects the values of one field. `bad` is called with the overall row number of each value of a wrong type."""

    def __init__(self, want: Want, bad: Callable[[int, Any], object]) -> None:
        self.want = want
        self.bad = bad
        self.count = 0
        self.batches: list[pa.Array] = []
        self.encoded: list[bool] = []

    def skip(self, rows: int) -> None:
        """Adds rows that lack the field."""
        if rows:
            self.batches.append(pa.nulls(rows))
            self.encoded.append(False)
            self.count += rows

    def add(self, values: list[Any]) -> None:
        """Adds the values of the next rows. None is absent."""
        kinds = set(map(type, values)) - {type(None)}
        array, encoded = self._array(values, kinds)
        self.batches.append(array)
        self.encoded.append(encoded)
        self.count += len(values)

    def _array(self, values: list[Any], kinds: set[type]) -> tuple[pa.Array, bool]:
        want = self.want
        if isinstance(want, str) and want in ARROW:
            if kinds <= _NATIVE_TYPES.get(want, set()):
                try:
                    return pa.array(values, ARROW[want]), False
                except (pa.ArrowException, OverflowError):
                    pass  # an integer does not fit in 64 bits
            return pa.array(self._convert_each(values, lambda v: _convert(v, want)), ARROW[want]), False
        if want == Type.TEXT_OR_INT:
            if not kinds <= {int, str}:
                values = self._convert_each(values, lambda v: v if type(v) in (int, str) else None)
            if kinds <= {int} and _in_range(values):
                return pa.array(values, pa.int64()), False
            return pa.array([None if v is None else str(v) for v in values], pa.string()), False
        if kinds <= {int} and _in_range(values):
            return pa.array(values, pa.int64() if kinds else None), False
        if kinds <= {str} and want != JSON:
            return pa.array(values, pa.string()), False
        inferred = _infer_array(values, kinds) if want is None else None
        if inferred is not None:
            return inferred, False
        return pa.array(self._convert_each(values, _json_unless_too_deep), pa.string()), True

    def _convert_each(self, values: list[Any], fit: Callable[[Any], Any]) -> list[Any]:
        fitted = [None if v is None else fit(v) for v in values]
        for place, (value, now) in enumerate(zip(values, fitted, strict=True)):
            if now is None and value is not None:
                self.bad(self.count + place, value)
        return fitted

    def column(self) -> AnyColumn:
        """Returns all values as a column."""
        want = self.want
        kinds = {b.type for b in self.batches} - {pa.null(), EMPTY}
        if isinstance(want, str) and want in ARROW:
            target = ARROW[want]
        elif want == Type.TEXT_OR_INT or want == JSON:
            target = pa.int64() if kinds == {pa.int64()} else pa.string()
        elif kinds == {pa.int64(), pa.float64()} and want is None:
            target = pa.float64()
        elif len(kinds) == 1 and not any(self.encoded):
            target = next(iter(kinds))
            if not pa.types.is_list(target) and any(b.type == EMPTY for b in self.batches):
                return self._as_json()
        elif not kinds:
            target = ARROW["list<int64>"] if any(b.type == EMPTY for b in self.batches) else pa.string()
        else:
            return self._as_json()
        return from_arrow(pa.chunked_array([b.cast(target) for b in self.batches], target))

    def _as_json(self) -> AnyColumn:
        texts = [b if e else _json_of(b) for b, e in zip(self.batches, self.encoded, strict=True)]
        return from_arrow(pa.chunked_array(texts, pa.string()))


class Objects:
    """Collects a field that holds lists of micro-operations. Each is an object, or a list of its members."""

    def __init__(self, members: Mapping[str, str], bad: Callable[[int, Any], object]) -> None:
        self.bad = bad
        self.count = 0
        self.lengths: list[int] = []
        self.present: list[bool] = []
        self.owner: list[int] = []
        self.members = {name: Values(want, self._bad_member) for name, want in members.items()}

    def _bad_member(self, place: int, value: Any) -> None:
        self.bad(self.owner[place], value)

    def skip(self, rows: int) -> None:
        """Adds rows that lack the field."""
        self.lengths += [0] * rows
        self.present += [False] * rows
        self.count += rows

    def add(self, values: list[Any]) -> None:
        """Adds the values of the next rows. None is absent."""
        for place, value in enumerate(values):
            if value is not None and not (type(value) is list and all(type(v) in (dict, list) for v in value)):
                self.bad(self.count + place, value)
                values[place] = None
        self.present += [value is not None for value in values]
        self.lengths += [0 if value is None else len(value) for value in values]
        for place, value in enumerate(values):
            self.owner += [self.count + place] * (0 if value is None else len(value))
        parts = list(chain.from_iterable(value for value in values if value is not None))
        parts = [part if type(part) is dict else dict(zip(self.members, part, strict=False)) for part in parts]
        for name, member in self.members.items():
            member.add([part.get(name) for part in parts])
        self.count += len(values)

    def column(self) -> AnyColumn:
        """Returns all values as a column."""
        offsets = np.concatenate([[0], np.cumsum(np.array(self.lengths, np.int64))])
        items = {name: member.column() for name, member in self.members.items()}
        items = {name: item for name, item in items.items() if name != "version" or item.present.any()}
        assert all(isinstance(item, Column) for item in items.values()), "members are scalars"
        present = np.array(self.present, np.bool_)
        return ListColumn(offsets, items, None if present.all() else present)  # type: ignore[arg-type]  # as asserted


_NATIVE_TYPES: Mapping[str, set[type]] = {
    "int64": {int}, "float64": {int, float}, "bool": {bool}, "string": {str},
}  # fmt: skip


def _convert(value: Any, want: str) -> Any:
    """Converts a value to the type, or returns None if it has another type."""
    kind = type(value)
    if want.startswith("list<"):
        fitted = [_convert(v, want[5:-1]) for v in value] if kind is list else [None]
        return None if any(v is None for v in fitted) else fitted
    if want == "int64":
        whole = int(value) if kind is float and value.is_integer() and abs(value) < 2**53 else value
        return whole if type(whole) is int and LOW <= whole <= HIGH else None
    if want == "float64":
        return float(value) if kind in (int, float) else NOT_FINITE.get(value) if kind is str else None
    return value if kind is {"bool": bool, "string": str}[want] else None


def _json_unless_too_deep(value: Any) -> str | None:
    try:
        return json_text(value)
    except RecursionError:
        return None


def quote(value: Any) -> str:
    """Returns a skipped value as a message shows it."""
    try:
        return str(value)
    except RecursionError:
        return "a value that is nested too deeply"


def _in_range(values: Iterable[Any]) -> bool:
    numbers = [v for v in values if v is not None]
    return not numbers or (min(numbers) >= LOW and max(numbers) <= HIGH)


def _infer_array(values: list[Any], kinds: set[type]) -> pa.Array | None:
    """Infers the type of floats, booleans or uniform lists. Returns None for any other mix."""
    if kinds <= {int, float} or (kinds == {float, str} and all(type(v) is not str or v in NOT_FINITE for v in values)):
        return pa.array([None if v is None else _convert(v, "float64") for v in values], pa.float64())
    if kinds == {bool}:
        return pa.array(values, pa.bool_())
    if kinds != {list}:
        return None
    members = list(chain.from_iterable(v for v in values if v is not None))
    inner = set(map(type, members))
    if not inner:
        return pa.array(values, EMPTY)
    if inner == {int} and _in_range(members):
        return pa.array(values, ARROW["list<int64>"])
    if inner <= {int, float}:
        return pa.array([None if v is None else list(map(float, v)) for v in values], ARROW["list<float64>"])
    return pa.array(values, ARROW[f"list<{_LISTS[inner.pop()]}>"]) if inner in ({str}, {bool}) else None


_LISTS: Mapping[type, str] = {str: "string", bool: "bool"}


def _json_of(array: pa.Array) -> pa.Array:
    """Converts numbers, strings or lists to canonical JSON."""
    if pa.types.is_null(array.type) or pa.types.is_integer(array.type):
        return array.cast(pa.string())
    if pa.types.is_string(array.type):
        encoded = array.dictionary_encode()
        quoted = pa.array([json_text(text) for text in encoded.dictionary.to_pylist()], pa.string())
        return pc.take(quoted, encoded.indices)
    return pa.array([None if v is None else json_text(v) for v in array.to_pylist()], pa.string())
