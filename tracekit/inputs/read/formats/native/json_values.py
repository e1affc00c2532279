"""Builds a column of a trace from one field of many JSON objects, batch by batch.

The column's type comes from the schema or from ``tracekit.columns``, or else is inferred from the
values. A mix of integers and floats becomes floats. Any other mix becomes canonical JSON.
"""

from __future__ import annotations

import json
import math
from collections.abc import Callable, Iterable, Mapping
from functools import partial
from itertools import chain
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa

from tracekit.base import exact_json
from tracekit.base.arrays import Bool, Int64
from tracekit.base.exact_json import Numeral
from tracekit.history.canonical import json_text
from tracekit.inputs.parse.json.cells import Cells
from tracekit.inputs.parse.json.columns import narrow
from tracekit.inputs.parse.numbers import (
    as_ballot,
    number_array,
    parse_float,
    parse_integer,
    parse_integers,
    parse_number,
    without_separators,
)
from tracekit.kernels.json.json_values import BIG, BOOL, FLOAT, INTEGER, LIST, OBJECT, STRING
from tracekit.trace.columns import AnyColumn, Column, ColumnReader, ListColumn
from tracekit.trace.schema import Type

JSON = "json"
"""Any JSON value. The column holds integers if all values are integers, and canonical JSON
otherwise."""

KEY = "string or int64 or json"
"""The column holds integers or strings if all values have that type, and canonical JSON
otherwise."""

Want = str | Mapping[str, str] | None
"""The name of a type, or the types of the members for a list of objects, or None to infer the
type."""

TRANSACTION: Mapping[str, str] = {"f": Type.TEXT, "key": KEY, "value": JSON, "version": Type.INT}

ARROW: Mapping[str, pa.DataType] = {
    "int64": pa.int64(),
    "float64": pa.float64(),
    "bool": pa.bool_(),
    "string": pa.string(),
    "list<int64>": pa.list_(pa.int64()),
    "list<float64>": pa.list_(pa.float64()),
    "list<bool>": pa.list_(pa.bool_()),
    "list<string>": pa.list_(pa.string()),
}
"""The types that map directly to Arrow."""

EMPTY = pa.list_(pa.null())
"""The type of a batch of empty lists. It takes its member type from the other batches."""

LOW = -(2**63)
HIGH = 2**63 - 1
NOT_FINITE = {"NaN": math.nan, "Infinity": math.inf, "-Infinity": -math.inf}
"""The strings that stand for floats which JSON cannot express."""


class Batch(NamedTuple):
    """Consecutive values.

    Integers may be narrow, and strings have a dictionary. encoded: whether these are JSON.
    """

    array: pa.Array
    encoded: bool = False

    @property
    def type(self) -> pa.DataType:
        """The type that the values have in a column."""
        kind = self.array.type
        if pa.types.is_integer(kind):
            return pa.int64()
        if pa.types.is_dictionary(kind):
            return pa.string()
        return kind

    def as_type(self, kind: pa.DataType) -> pa.Array:
        """Returns the values for a `ColumnReader` of some type.

        Integers become the nearest floats.
        """
        return self.array if self.type == kind else self.array.cast(kind, safe=False)


class Steps(NamedTuple):
    """Consecutive lists of micro-operations.

    It holds their lengths, which rows have one, and the values of each member.
    """

    lengths: Int64
    present: Bool
    members: dict[str, Batch]


class Values:
    """Collects the values of one field.

    `bad` is called with the overall row number of each value of a wrong type.

    is_time: its integers may have been rounded to floats.
    is_ballot: a list, or a number with a point, is a pair.
    """

    def __init__(
        self,
        want: Want,
        bad: Callable[[int, Any], object],
        *,
        is_time: bool = False,
        is_ballot: bool = False,
    ) -> None:
        self.parse_other = as_ballot if is_ballot else parse_integer
        self.is_time = is_time
        self.want = want
        self.bad = bad
        self.count = 0
        self.batches: list[Batch] = []

    def skip(self, rows: int) -> None:
        """Adds rows that lack the field."""
        if rows:
            self.extend(Batch(pa.nulls(rows)))

    def add(self, values: list[Any]) -> None:
        """Adds the values of the next rows. None is absent."""
        self.extend(Batch(*self._array(values, _types_of(values) - {type(None)})))

    def extend(self, batch: Batch) -> None:
        """Adds what `convert` has returned."""
        self.batches.append(batch)
        self.count += len(batch.array)

    def convert(self, cells: Cells) -> Batch | None:
        """Converts values as `add` would, without changing anything.

        Returns None for bad values and rare mixes.
        """
        want = self.want
        kinds = cells.kinds
        if isinstance(want, str) and want in ARROW:
            array = _in_bulk(cells, want)
            return None if array is None else Batch(array)
        if want == Type.NUMBER:
            array = _in_bulk(cells, "int64")
            if array is None and kinds <= {INTEGER, FLOAT}:
                array = _in_bulk(cells, "float64")
            return None if array is None else Batch(array)
        if kinds <= {INTEGER}:
            is_typed = kinds or want == Type.TEXT_OR_INT
            return Batch(
                cells.array(cells.integers()) if is_typed else pa.nulls(len(cells.present))
            )
        if want == Type.TEXT_OR_INT:
            return Batch(cells.strings()) if kinds <= {INTEGER, BIG, STRING} else None
        if kinds == {STRING} and want != JSON:
            return Batch(cells.strings())
        if want is None and kinds == {FLOAT, STRING}:
            return None

        inferred = _in_bulk(cells, None) if want is None else None
        if inferred is None:
            return Batch(cells.canonical(exact=want == JSON), encoded=True)
        return Batch(inferred)

    def _array(self, values: list[Any], kinds: set[type]) -> tuple[pa.Array, bool]:
        want = self.want
        if isinstance(want, str) and want in ARROW:
            if kinds <= _NATIVE_TYPES.get(want, set()):
                try:
                    return pa.array(values, ARROW[want]), False
                except (pa.ArrowException, OverflowError):
                    pass  # an integer does not fit in 64 bits
            if kinds == {str} and want in ("int64", "float64"):
                values = without_separators(pa.array(values, pa.string())).to_pylist()
            return pa.array(
                self._convert_each(values, lambda v: _convert(v, want, self.is_time)), ARROW[want]
            ), False
        if want == Type.NUMBER:
            if kinds == {str}:
                values = without_separators(pa.array(values, pa.string())).to_pylist()
            return number_array(self._convert_each(values, parse_number)), False
        if want == Type.TEXT_OR_INT:
            if not kinds <= {int, str}:
                values = self._convert_each(
                    values, lambda v: v if type(v) in (int, str) else self.parse_other(v)
                )
                kinds = _types_of(values) - {type(None)}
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
        write = exact_json.dumps if want == JSON else json_text
        return pa.array(
            self._convert_each(values, partial(_unless_too_deep, write)), pa.string()
        ), True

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
        elif want == Type.NUMBER:
            target = pa.float64() if pa.float64() in kinds else pa.int64()
        elif want == Type.TEXT_OR_INT or want == JSON:
            target = pa.int64() if kinds == {pa.int64()} else pa.string()
        elif kinds == {pa.int64(), pa.float64()} and want is None:
            target = pa.float64()
        elif kinds == {ARROW["list<int64>"], ARROW["list<float64>"]} and want is None:
            target = ARROW["list<float64>"]
        elif len(kinds) == 1 and not any(b.encoded for b in self.batches):
            target = next(iter(kinds))
            if not pa.types.is_list(target) and any(b.type == EMPTY for b in self.batches):
                return self._as_json()
        elif not kinds:
            if any(b.type == EMPTY for b in self.batches):
                target = ARROW["list<int64>"]
            else:
                target = pa.string()
        else:
            return self._as_json()
        return self._joined(target, (b.as_type(target) for b in self.batches))

    def _as_json(self) -> AnyColumn:
        return self._joined(
            pa.string(), (b.array if b.encoded else _json_of(b) for b in self.batches)
        )

    def _joined(self, kind: pa.DataType, arrays: Iterable[pa.Array]) -> AnyColumn:
        reader = ColumnReader(kind, self.count)
        for array in arrays:
            reader.add(array)
        return reader.finish()


class Objects:
    """Collects a field that holds lists of micro-operations.

    Each is an object, or a list of its members.
    """

    def __init__(self, members: Mapping[str, str], bad: Callable[[int, Any], object]) -> None:
        self.bad = bad
        self.count = 0
        self.lengths: list[Int64] = [np.zeros(1, np.int64)]
        self.present: list[Bool] = [np.zeros(0, np.bool_)]
        self.members = {name: Values(want, self._bad_member) for name, want in members.items()}
        self._first_step = 0
        self._ends = self.lengths[0]

    def _bad_member(self, place: int, value: Any) -> None:
        """Reports a value in the latest batch."""
        row = np.searchsorted(self._ends, place - self._first_step, "right")
        self.bad(self.count - len(self._ends) + int(row), value)

    def _add_rows(self, lengths: Int64, present: Bool) -> None:
        self.lengths.append(narrow(lengths))
        self.present.append(present)
        self.count += len(present)

    def skip(self, rows: int) -> None:
        """Adds rows that lack the field."""
        self._add_rows(np.zeros(rows, np.int64), np.zeros(rows, np.bool_))

    def add(self, values: list[Any]) -> None:
        """Adds the values of the next rows. None is absent."""
        for row, value in enumerate(values):
            if value is None:
                continue
            is_valid = type(value) is list and all(type(part) in (dict, list) for part in value)
            if not is_valid:
                self.bad(self.count + row, value)
                values[row] = None

        lengths = np.array([len(value or ()) for value in values], np.int64)
        present = np.array([value is not None for value in values], np.bool_)
        self._add_rows(lengths, present)
        self._ends = np.cumsum(lengths)

        # A part is an object, or a list of its members in order.
        parts = list(chain.from_iterable(value for value in values if value is not None))
        parts = [
            part if type(part) is dict else dict(zip(self.members, part, strict=False))
            for part in parts
        ]
        for name, member in self.members.items():
            self._first_step = member.count
            member.add([part.get(name) for part in parts])

    def extend(self, batch: Steps) -> None:
        """Adds what `convert` has returned."""
        self._add_rows(batch.lengths, batch.present)
        for name, member in self.members.items():
            member.extend(batch.members[name])

    def convert(self, cells: Cells) -> Steps | None:
        """Does what `Values.convert` does.

        The micro-operations must be all objects or all lists.
        """
        if not cells.kinds <= {LIST}:
            return None
        lengths, steps = cells.elements()
        if not steps.present.all():
            return None
        if steps.kinds <= {LIST}:
            sizes, parts = steps.elements()
            firsts = np.cumsum(sizes) - sizes
            columns = [
                parts.at(firsts + place, sizes > place) for place in range(len(self.members))
            ]
        elif (
            steps.kinds == {OBJECT}
            and (table := cells.text.objects(steps.spans))
            and table.good.all()
        ):
            columns = [table.column(name) for name in self.members]
        else:
            return None

        batches = (
            member.convert(column)
            for member, column in zip(self.members.values(), columns, strict=True)
        )
        members = {
            name: batch
            for name, batch in zip(self.members, batches, strict=True)
            if batch is not None
        }
        return Steps(lengths, cells.present, members) if len(members) == len(columns) else None

    def column(self) -> AnyColumn:
        """Returns all values as a column."""
        offsets = np.cumsum(np.concatenate(self.lengths))
        items = {name: member.column() for name, member in self.members.items()}
        items = {
            name: item for name, item in items.items() if name != "version" or item.filled.any()
        }
        assert all(isinstance(item, Column) for item in items.values()), "members are scalars"
        present = np.concatenate(self.present)
        return ListColumn(offsets, items, None if present.all() else present)  # type: ignore[arg-type]  # as asserted


def _in_bulk(cells: Cells, want: str | None) -> pa.Array | None:
    """Converts values to a type in `ARROW`, or to the first that fits.

    Returns None unless all are written as such.
    """
    kinds = cells.kinds
    if not kinds and want:
        return pa.nulls(len(cells.present), ARROW[want])
    if kinds == {LIST} and (want is None or want.startswith("list<")):
        lengths, items = cells.elements()
        inner = (
            None
            if LIST in items.kinds or not items.present.all()
            else _in_bulk(items, want and want[5:-1])
        )
        if inner is None:
            return None
        offsets = pa.array(np.append(0, np.cumsum(lengths)).astype(np.int32))
        return pa.ListArray.from_arrays(
            offsets, inner.cast(Batch(inner).type), mask=pa.array(~cells.present)
        )
    if not kinds:
        return pa.nulls(0)
    if kinds == {INTEGER} and want in (None, "int64"):
        return cells.array(cells.integers())
    if kinds <= {INTEGER, BIG, FLOAT} and want in (None, "float64"):
        return cells.array(cells.floats())
    if kinds == {BOOL} and want in (None, "bool"):
        return cells.array(cells.integers().astype(np.bool_))
    if kinds <= {INTEGER, FLOAT, STRING} and want == "int64":
        return parse_integers(cells.strings().dictionary_decode())
    if kinds <= {INTEGER, BIG, STRING} and want == "string":
        return cells.strings()
    return cells.strings() if kinds == {STRING} and want is None else None


_NATIVE_TYPES: Mapping[str, set[type]] = {
    "int64": {int},
    "float64": {int, float},
    "bool": {bool},
    "string": {str},
}


def _types_of(values: Iterable[Any]) -> set[type]:
    return {float if kind is Numeral else kind for kind in set(map(type, values))}


def _convert(value: Any, want: str, is_time: bool = False) -> Any:
    """Converts a value to the type, or returns None if it has another type."""
    kind = type(value)
    if want.startswith("list<"):
        fitted = [_convert(v, want[5:-1]) for v in value] if kind is list else [None]
        return None if any(v is None for v in fitted) else fitted
    if want == "int64":
        return parse_integer(value, may_be_rounded=is_time)
    if want == "float64":
        return parse_float(value)
    if want == "string" and kind is int:
        return str(value)
    return value if kind is {"bool": bool, "string": str}[want] else None


def _unless_too_deep(write: Callable[[Any], str], value: Any) -> str | None:
    try:
        return write(value)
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
    strings = (value for value in values if type(value) is str)
    strings_are_floats = kinds == {float, str} and all(text in NOT_FINITE for text in strings)
    if kinds <= {int, float} or strings_are_floats:
        floats = [None if value is None else _convert(value, "float64") for value in values]
        return pa.array(floats, pa.float64())
    if kinds == {bool}:
        return pa.array(values, pa.bool_())
    if kinds != {list}:
        return None

    members = list(chain.from_iterable(value for value in values if value is not None))
    member_kinds = _types_of(members)
    if not member_kinds:
        return pa.array(values, EMPTY)
    if member_kinds == {int} and _in_range(members):
        return pa.array(values, ARROW["list<int64>"])
    if member_kinds <= {int, float}:
        float_lists = [None if value is None else list(map(float, value)) for value in values]
        return pa.array(float_lists, ARROW["list<float64>"])
    if member_kinds not in ({str}, {bool}):
        return None
    member_type = _LISTS[member_kinds.pop()]
    return pa.array(values, ARROW[f"list<{member_type}>"])


_LISTS: Mapping[type, str] = {str: "string", bool: "bool"}


def _json_of(batch: Batch) -> pa.Array:
    """Converts numbers, strings or lists to canonical JSON."""
    array = batch.array
    if pa.types.is_null(array.type) or pa.types.is_integer(array.type):
        return array.cast(pa.string())
    if batch.type == pa.string():
        encoded = array.dictionary_encode()
        quoted = pa.array([json_text(text) for text in encoded.dictionary.to_pylist()], pa.string())
        return quoted.take(encoded.indices)
    values = (
        json.dumps(v) if type(v) is float and not math.isfinite(v) else v for v in array.to_pylist()
    )
    return pa.array([None if v is None else json_text(v) for v in values], pa.string())
