"""Turns one field of many JSON objects into a typed column.

A column has one type, but a JSON field may have a different type on every line. And a large file is
read in batches, so the last batch may not fit the type of the first. The type is either given by
the schema or the file's ``tracekit.columns`` (see `Want`), or inferred from the values::

    wanted type   batch 1   batch 2   column
    none          1, 2      2.5       the floats 1.0, 2.0, 2.5
    none          1, 2      "2"       the JSON texts 1, 2, "2"
    int64         1, 2      "x"       the integers 1, 2 and an absent value; "x" is reported

There are two steps. First, each batch becomes an Arrow array of a type that fits that batch alone.
At the end, one type is chosen that fits all batches, and they are converted to it. When inferring,
a mix of integers and floats becomes floats, and any other mix becomes canonical JSON text, which
spells equal values alike. That text can hold every type, so no batch has to be read again, and it
keeps 2 apart from "2". A batch whose floats may have rounded an integer keeps that text as well.

Every row keeps its place, so the columns of a trace stay aligned. A value that cannot be converted
becomes absent and is reported to the caller. It is never dropped silently.

The first step has two implementations, which must agree. `Values.add` takes Python objects and
handles every case. `Values.convert` is the fast path. It takes `Cells`, which locate the values in
the JSON text, and returns None for anything unusual, so that the caller falls back on `add`.

Read `Values.add` and `Values.column` first. `Objects` does the same for transactions, with one
`Values` for each member of their micro-operations.
"""

import json
import math
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from functools import partial
from itertools import chain
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa

from tracekit.base import exact_json
from tracekit.base.arrays import Bool, Int64, concat
from tracekit.base.exact_json import EXACT, Numeral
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
from tracekit.trace.building.printed import as_scalar, parse_printed
from tracekit.trace.building.steps import parse_printed_steps
from tracekit.trace.columns import AnyColumn, Column, ColumnReader, ListColumn, numbers_of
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
    """The values of one field in consecutive rows.

    array: the values. To save memory, integers may have fewer than 64 bits, and strings may be
        dictionary-encoded.
    encoded: whether the array holds JSON texts rather than plain values.
    unrounded: the JSON texts of the values, if the array may have rounded an integer.
    """

    array: pa.Array
    encoded: bool = False
    unrounded: pa.Array | None = None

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
    """The transactions in consecutive rows, each a list of micro-operations.

    lengths: how many micro-operations each row has.
    present: which rows have a list at all.
    members: for each member, such as ``key``, its values in all the micro-operations.
    """

    lengths: Int64
    present: Bool
    members: dict[str, Batch]


class Values:
    """Collects the values of one field, batch by batch.

    bad: is called with the overall row number and the value, for each value of a wrong type.
    is_time: whether the field is a time, whose integers may have been rounded to floats.
    is_ballot: whether it is a ballot, so that a list or a number with a point stands for a pair.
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
        self.extend(self._make_batch(values))

    def extend(self, batch: Batch) -> None:
        """Adds what `convert` has returned."""
        self.batches.append(batch)
        self.count += len(batch.array)

    def convert(self, cells: Cells) -> Batch | None:
        """Returns the batch that `add` would make of these values, without adding it.

        Returns None for bad values and rare mixes, which only `add` can handle.
        """
        want = self.want
        kinds = cells.kinds
        if isinstance(want, str) and want in ARROW:
            array = _convert_cells(cells, want)
            return None if array is None else Batch(array)
        if want == Type.NUMBER:
            array = _convert_cells(cells, "int64")
            if array is None and kinds <= {INTEGER, FLOAT}:
                array = _convert_cells(cells, "float64")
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
        if want is None and STRING in kinds and _spell_floats(cells.of_kind(STRING).strings()):
            return None

        inferred = _convert_cells(cells, None) if want is None else None
        if inferred is None:
            return Batch(cells.canonical(exact=want == JSON), encoded=True)
        unrounded = cells.canonical(exact=False) if _has_large_floats(inferred) else None
        return Batch(inferred, unrounded=unrounded)

    def _make_batch(self, values: list[Any]) -> Batch:
        """Converts Python values to the wanted type, or else to the simplest one that fits."""
        want = self.want
        kinds = _types_of(values) - {type(None)}
        if isinstance(want, str) and want in ARROW:
            return Batch(self._to_fixed_type(values, kinds, want))
        if want == Type.NUMBER:
            if kinds == {str}:
                values = without_separators(pa.array(values, pa.string())).to_pylist()
            return Batch(number_array(self._convert_each(values, parse_number)))
        if want == Type.TEXT_OR_INT:
            return Batch(self._to_integers_or_strings(values, kinds))

        # `JSON`, `KEY` and None accept values of any type.
        if kinds <= {int} and _fit_int64(values):
            return Batch(pa.array(values, pa.int64() if kinds else None))
        if kinds <= {str} and want != JSON:
            return Batch(pa.array(values, pa.string()))
        inferred = _infer_array(values, kinds) if want is None else None
        if inferred is not None and not _has_large_floats(inferred):
            return Batch(inferred)
        write = exact_json.dumps if want == JSON else json_text
        texts = self._convert_each(values, partial(_unless_too_deep, write))
        written = pa.array(texts, pa.string())
        if inferred is None:
            return Batch(written, encoded=True)
        return Batch(inferred, unrounded=written)

    def _to_fixed_type(self, values: list[Any], kinds: set[type], want: str) -> pa.Array:
        """Converts values, whose Python types are `kinds`, to one of the types in `ARROW`."""
        if kinds <= _NATIVE_TYPES.get(want, set()):
            try:
                return pa.array(values, ARROW[want])
            except pa.ArrowException, OverflowError:
                pass  # an integer does not fit in 64 bits
        if kinds == {str} and want in ("int64", "float64"):
            values = without_separators(pa.array(values, pa.string())).to_pylist()
        converted = self._convert_each(values, lambda v: _convert(v, want, self.is_time))
        return pa.array(converted, ARROW[want])

    def _to_integers_or_strings(self, values: list[Any], kinds: set[type]) -> pa.Array:
        """Returns integers if all values are 64-bit integers, and strings otherwise."""
        if not kinds <= {int, str}:
            values = self._convert_each(
                values, lambda v: v if type(v) in (int, str) else self.parse_other(v)
            )
            kinds = _types_of(values) - {type(None)}
        if kinds <= {int} and _fit_int64(values):
            return pa.array(values, pa.int64())
        return pa.array([None if v is None else str(v) for v in values], pa.string())

    def _convert_each(self, values: list[Any], convert: Callable[[Any], Any]) -> list[Any]:
        """Converts values one by one, and reports those for which `convert` returns None."""
        results = [None if v is None else convert(v) for v in values]
        for row, (value, result) in enumerate(zip(values, results, strict=True)):
            if result is None and value is not None:
                self.bad(self.count + row, value)
        return results

    def column(self) -> AnyColumn:
        """Returns all values as a column."""
        target = self._common_type()
        if target is None:
            return self.as_json()
        return self._concatenate(target, (b.as_type(target) for b in self.batches))

    def _common_type(self) -> pa.DataType | None:
        """Returns the type to cast all batches to, or None if they must be written as JSON."""
        want = self.want
        kinds = {b.type for b in self.batches} - {pa.null(), EMPTY}
        if isinstance(want, str) and want in ARROW:
            return ARROW[want]
        if want == Type.NUMBER:
            return pa.float64() if pa.float64() in kinds else pa.int64()
        if want == Type.TEXT_OR_INT or want == JSON:
            # A cast is enough, because an integer's digits are also its JSON text.
            return pa.int64() if kinds == {pa.int64()} else pa.string()
        if want is None and len(kinds) > 1 and all(map(_fits_floats, self.batches)):
            return pa.float64()
        if want is None and kinds == {ARROW["list<int64>"], ARROW["list<float64>"]}:
            return ARROW["list<float64>"]

        # Absent values fit any type, but empty lists fit only a list type.
        has_empty_lists = any(b.type == EMPTY for b in self.batches)
        if not kinds:
            return ARROW["list<int64>"] if has_empty_lists else pa.string()
        if len(kinds) > 1 or any(b.encoded for b in self.batches):
            return None
        (kind,) = kinds
        return None if has_empty_lists and not pa.types.is_list(kind) else kind

    def as_json(self) -> AnyColumn:
        """Returns all values as a column of canonical JSON."""
        return self._concatenate(
            pa.string(), (b.array if b.encoded else _json_of(b) for b in self.batches)
        )

    def _concatenate(self, kind: pa.DataType, arrays: Iterable[pa.Array]) -> AnyColumn:
        reader = ColumnReader(kind, self.count)
        for array in arrays:
            reader.add(array)
        return reader.finish()


class Objects:
    """Collects a field that holds transactions, which are lists of micro-operations.

    A micro-operation is an object, ``{"f": "r", "key": "x", "value": 1}``, or a list of the same
    members in order, ``["r", "x", 1]``. The micro-operations of all rows are stored end to end,
    with one column per member, and `lengths` says how many belong to each row.
    """

    def __init__(self, members: Mapping[str, str], bad: Callable[[int, Any], object]) -> None:
        self.bad = bad
        self.count = 0
        self.lengths: list[Int64] = [np.zeros(1, np.int64)]
        self.present: list[Bool] = [np.zeros(0, np.bool_)]
        self.members = {name: Values(want, self._bad_member) for name, want in members.items()}
        # For the batch being added: how many micro-operations precede it, and where its rows end.
        self._first_step = 0
        self._ends = self.lengths[0]

    def _bad_member(self, place: int, value: Any) -> None:
        """Reports a bad value at its row, given the overall number of its micro-operation."""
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
            if isinstance(value, str):
                with suppress(ValueError):
                    values[row] = value = parse_printed_steps(value)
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
        """Returns the batch that `add` would make of these values, or None if only `add` can.

        This fast path needs the micro-operations to be all objects or all lists.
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


def _convert_cells(cells: Cells, want: str | None) -> pa.Array | None:
    """Converts values in bulk to a type in `ARROW`, or to the first that fits if `want` is None.

    Returns None if some value is not written in a form that allows this.
    """
    kinds = cells.kinds
    if not kinds and want:
        return pa.nulls(len(cells.present), ARROW[want])
    if kinds == {LIST} and (want is None or want.startswith("list<")):
        lengths, items = cells.elements()
        if LIST in items.kinds or not items.present.all():
            return None
        item_type = want and want.removeprefix("list<").removesuffix(">")
        inner = _convert_cells(items, item_type)
        if inner is None:
            return None
        offsets = pa.array(concat(0, np.cumsum(lengths)).astype(np.int32))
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
    if isinstance(value, str) and want.startswith("list<"):
        with suppress(ValueError):
            value = parse_printed(value, str if want == Type.TEXTS else as_scalar)
    if isinstance(value, float) and want == "string":  # pandas' integers with gaps
        value = exact_json.whole(value)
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


def _fit_int64(values: Iterable[Any]) -> bool:
    numbers = [v for v in values if v is not None]
    return not numbers or (min(numbers) >= LOW and max(numbers) <= HIGH)


def _infer_array(values: list[Any], kinds: set[type]) -> pa.Array | None:
    """Infers the type of floats, booleans or uniform lists. Returns None for any other mix."""
    strings = (value for value in values if type(value) is str)
    if kinds <= {int, float, str} and all(text in NOT_FINITE for text in strings):
        floats = [None if value is None else _to_float(value) for value in values]
        return pa.array(floats, pa.float64())
    if kinds == {bool}:
        return pa.array(values, pa.bool_())
    if kinds != {list}:
        return None

    members = list(chain.from_iterable(value for value in values if value is not None))
    member_kinds = _types_of(members)
    if not member_kinds:
        return pa.array(values, EMPTY)
    if member_kinds == {int} and _fit_int64(members):
        return pa.array(values, ARROW["list<int64>"])
    if member_kinds <= {int, float}:
        float_lists = [None if value is None else list(map(_to_float, value)) for value in values]
        return pa.array(float_lists, ARROW["list<float64>"])
    if member_kinds not in ({str}, {bool}):
        return None
    member_type = _LISTS[member_kinds.pop()]
    return pa.array(values, ARROW[f"list<{member_type}>"])


_LISTS: Mapping[type, str] = {str: "string", bool: "bool"}


def _to_float(value: int | float | str) -> float:
    """Returns the nearest float, which is infinite for an integer of over 308 digits."""
    return float(str(value) if type(value) is int else value)


def _spell_floats(strings: pa.Array) -> bool:
    """Whether all strings stand for floats, as "NaN" does."""
    return all(text.as_py() in NOT_FINITE for text in strings.dictionary_encode().dictionary)


def _fits_floats(batch: Batch) -> bool:
    if batch.type == pa.string():
        return not batch.encoded and _spell_floats(batch.array)
    return batch.type in (pa.null(), pa.int64(), pa.float64())


def _has_large_floats(array: pa.Array) -> bool:
    """Whether an array, or its lists, have floats that several integers round to."""
    items = array.values if pa.types.is_list(array.type) else array
    return items.type == pa.float64() and bool((np.abs(numbers_of(items)) >= EXACT).any())


def _json_of(batch: Batch) -> pa.Array:
    """Converts numbers, strings or lists to canonical JSON."""
    if batch.unrounded is not None:
        return batch.unrounded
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
