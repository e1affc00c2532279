"""Builds a trace from a history that has one row per operation, with its start and end."""

import reprlib
from collections.abc import Callable, Collection, Mapping, Sequence
from operator import itemgetter
from types import NoneType
from typing import Any, Literal, NamedTuple, get_args

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from tracekit.base import exact_json
from tracekit.base.arrays import Bool, Int64, concat, inverse_permutation, order_by, unique
from tracekit.base.arrow_functions import from_strings, take
from tracekit.base.immutable import immutable
from tracekit.errors import TracekitError
from tracekit.history.canonical import json_text, plain
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.building.assemble import assemble
from tracekit.trace.columns import AnyColumn, Column, from_arrow, matching, numbers_of
from tracekit.trace.damage.nil import spell_out_nil
from tracekit.trace.trace import Trace

type Values = list[Any] | pa.Array
REQUIRED = ("client", "f", "start", "end")
Outcome = Literal["ok", "fail", "info"]
READS = (
    "read",
    "get",
    "dequeue",
    "deq",
    "receive",
    "consume",
    "drain",
    "peek",
    "pop",
    "top",
    "poll",
    "generate",
)
"""Calls of the built-in models that have a result but no argument."""
WRITES = (
    "write",
    "put",
    "append",
    "enqueue",
    "enq",
    "send",
    "publish",
    "ack",
    "nack",
    "push",
    "insert",
)
"""Calls that have an argument and whose result means nothing."""


class Operation(NamedTuple):
    """One call of a client. A plain tuple, or a dict with these keys, works too.

    Attributes
    ----------
    client: who made the call.
    f, key: the function and the object; None if there is only one object. docs/reference/models.md
        lists the functions.
    value: the value written or read; ``(old, new)`` for a cas; the micro-operations for a ``txn``.
    start, end: times on one clock, as integers (nanoseconds), floats (seconds) or datetimes. The
        end is None if the call never returned.
    outcome: ``fail`` if the call certainly had no effect, ``info`` if that is unknown.
    answer: the result of a call that also has an argument, such as ``contains``. Then `value` is
        the argument.
    """

    client: str | int
    f: str
    key: Any
    value: Any
    start: Any
    end: Any
    outcome: Outcome = "ok"
    answer: Any = None


@immutable
class _Strings:
    """A string or nothing for each row. Unlike in a `Column`, the texts may repeat or go unused.

    codes: each row's index in `texts`, or -1.
    """

    codes: Int64
    texts: pa.Array

    @property
    def present(self) -> Bool:
        return self.codes >= 0

    def satisfy(self, test: Callable[[str], bool]) -> Bool:
        """Returns which rows have a string that passes a test."""
        passes: Bool = np.array([*map(test, self.texts.to_pylist()), False])
        return passes[self.codes]

    def followed_by(self, other: _Strings) -> _Strings:
        shifted = np.where(other.present, other.codes + len(self.texts), -1)
        texts = pa.concat_arrays([self.texts, other.texts])
        return _Strings(np.concatenate([self.codes, shifted]), texts)

    def to_arrow(self) -> pa.Array:
        present = self.present
        return take(self.texts, self.codes, None if present.all() else present)

    def to_column(self, rows: Int64) -> AnyColumn:
        return from_arrow(_Strings(self.codes[rows], self.texts).to_arrow())


def columns_of(rows: Sequence[Any]) -> dict[str, Values]:
    """Converts operations into columns.

    Raises TracekitError TK321 for a row that is not an operation.
    """
    operations = []
    optional: dict[str, Any] = {"key": None, "value": None}
    for number, row in enumerate(rows):
        has_names = not isinstance(row, tuple) and isinstance(row, Mapping)  # The first is faster.
        try:
            operations.append(Operation(**{**optional, **row}) if has_names else Operation(*row))
        except TypeError:
            raise _wrong(
                number, "this is not an operation", row, "(client, f, key, value, start, end)"
            ) from None
    return {
        name: list(map(itemgetter(place), operations))
        for place, name in enumerate(Operation._fields)
    }


def trace_of_operations(columns: Mapping[str, Values]) -> Trace:
    """A trace with an invocation for each operation, and a completion if it ended.

    `op` is its row. O(n log n).

    columns: the fields of `Operation`, including at least the `REQUIRED` ones.

    Raises
    ------
    TracekitError: TK321 for the first operation that cannot be read.
    """
    n = len(columns["f"])
    if not n:
        return TraceBuilder().build(path="history")
    columns = {**dict.fromkeys(Operation._fields, pa.nulls(n)), **columns}
    client, f, outcome = (_texts(columns[name], str) for name in ("client", "f", "outcome"))
    _require(client.present & f.present, "the operation has no client or no f")
    is_known = outcome.satisfy(get_args(Outcome).__contains__)
    _require(is_known | ~outcome.present, "the outcome is not ok, fail or info")
    start, end, ended = _times(columns["start"], columns["end"])
    values = _values(
        f, _texts(columns["value"], exact_json.dumps), _texts(columns["answer"], exact_json.dumps)
    )

    # An absent outcome has the code -1, which becomes that of "ok".
    kind_names = from_strings(["invoke", "ok", *outcome.texts.to_pylist()])
    kinds = _Strings(np.concatenate([np.zeros(n, np.int64), outcome.codes + 2]), kind_names)

    # Rows 0 to n are invocations, and n to 2n completions. At equal times, the earlier operation
    # comes first.
    rank = inverse_permutation(order_by(start, ~ended, end))
    time = np.concatenate([start, end])
    rows = order_by(time, np.tile(rank, 2))
    has_completion = ended | outcome.satisfy(lambda name: name == "fail")
    rows = rows[(rows < n) | has_completion[rows % n]]
    op = rows % n
    events = {
        "process": client.to_column(op),
        "kind": kinds.to_column(rows),
        "time_ns": Column(time[rows]),
        "op": Column(op),
        "f": f.to_column(op),
        "key": _keys(columns["key"]).to_column(op),
        "value": values.to_column(rows),
    }
    return spell_out_nil(assemble(events, at="history", path="history"))


def key_texts(keys: Values) -> pa.Array:
    """Converts keys to the strings that a trace has for them."""
    return _keys(keys).to_arrow()


def _keys(keys: Values) -> _Strings:
    """Unless all keys are strings, all become JSON, so that 1 and "1" stay different."""
    if isinstance(keys, list) and set(map(type, keys)) <= {str, NoneType}:
        return _texts(keys, str)
    as_json = _texts(keys, json_text)
    is_string = matching(as_json.texts, '^"')[as_json.codes[as_json.present]]
    return _texts(keys, str) if is_string.all() else as_json


def _values(f: _Strings, value: _Strings, answer: _Strings) -> _Strings:
    """Returns the arguments of all calls, followed by their results.

    If a call's name does not say which one its value is, it is both.
    """
    names = [name.lower() for name in f.texts.to_pylist()]

    def are_called(some: Collection[str]) -> Bool:
        is_among: Bool = np.array([name in some for name in names])
        return is_among[f.codes]

    apart = are_called({names[code] for code in unique(f.codes[answer.present]).tolist()})
    reads = are_called(READS)
    only_argument = (apart & ~reads) | are_called([*WRITES, "add", "remove", "contains", "setnx"])
    both = value.followed_by(answer)
    answers = both.codes[len(value.codes) :]
    arguments = np.where(reads & ~apart, -1, value.codes)
    results = np.where(only_argument | answer.present, answers, value.codes)
    return _Strings(np.concatenate([arguments, results]), both.texts)


def _times(starts: Values, ends: Values) -> tuple[Int64, Int64, Bool]:
    """The starts and ends in nanoseconds, and which operations ended.

    The others get their start as their end.
    """
    try:
        first, started = _present_times(starts)
        last, ended = _present_times(ends)
        _require(started, "the operation has no start")
        if last.dtype.kind == "f":
            is_finite = np.isfinite(last)
            ended[np.flatnonzero(ended)] = is_finite
            last = last[is_finite]
        if not len(last):
            last = first[:0]
        times = _nanoseconds(np.concatenate([first, last]), counted=first.dtype.kind in "iu")
    except pa.ArrowException, TypeError, OverflowError:
        raise TracekitError(
            "TK321",
            "start and end are not times of the same type",
            found=(f"{starts[0]!r} and {ends[0]!r} in operation 0"),
            want="integers (nanoseconds), floats (seconds) or datetimes, in all operations",
        ) from None

    begun = times[: len(first)]
    over = times[: len(first)].copy()
    over[ended] = times[len(first) :]
    _require(begun <= over, "the operation ends before it starts")
    return begun, over, ended


def _present_times(times: Values) -> tuple[NDArray[Any], Bool]:
    """Returns the times that are given, and which rows have one."""
    if isinstance(times, list):
        # Arrow would import pandas, which plain numbers do not need.
        types = set(map(type, times)) - {NoneType}
        if types <= {int}:
            integers = np.array([time for time in times if time is not None], np.int64)
            return integers, np.array([time is not None for time in times])
        if types == {float}:
            floats = np.array(times, np.float64)
            is_given = ~np.isnan(floats)
            return floats[is_given], is_given
    array = pa.array(times, from_pandas=True) if isinstance(times, list) else times
    return array.drop_null().to_numpy(zero_copy_only=False), numbers_of(array.is_valid())


def _nanoseconds(times: Any, counted: bool) -> Int64:
    """Converts times to nanoseconds.

    counted: whether the starts were integers. Then integral ends are too, since pandas makes them
        floats if one is null.
    """
    kind = times.dtype.kind
    if kind in "mM":
        times = times.astype(f"{kind}8[ns]")
    elif kind not in "iuf" or not (abs(times) < 2**62).all():
        raise TypeError("no times")
    elif kind == "f" and not (counted and (times == times.round()).all()):
        scale = 1e9
        # These are not seconds but milliseconds since 1970, or a smaller unit.
        while abs(times).max() * scale >= 2**62:
            scale /= 1000
        times = (times * scale).round()
    return np.asarray(times.astype(np.int64))


def _texts(values: Values, write: Callable[[Any], str]) -> _Strings:
    """Converts every value except None to a string, and a repeated simple value only once."""
    if not isinstance(values, list):
        return _arrow_texts(values, write)
    # Values of other types may be equal but spelled differently, as 1 and True are.
    if set(map(type, values)) <= {str, int, NoneType}:
        distinct = [value for value in dict.fromkeys(values) if value is not None]
        code_of = {value: code for code, value in enumerate([None, *distinct], -1)}
        codes = np.fromiter(map(code_of.__getitem__, values), np.int64, len(values))
        return _Strings(codes, from_strings([write(plain(value)) for value in distinct]))

    texts = []
    for number, value in enumerate(values):
        try:
            texts.append(None if value is None else write(plain(value)))
        except TypeError as error:
            raise _wrong(
                number, str(error), value, "numbers, strings, bytes, or lists and dicts of these"
            ) from None
    return _texts(texts, str)


def _arrow_texts(values: pa.Array, write: Callable[[Any], str]) -> _Strings:
    if values.null_count == len(values):
        return _Strings(np.full(len(values), -1, np.int64), from_strings([]))
    if pa.types.is_nested(values.type):
        return _texts(values.to_pylist(), write)
    encoded = values.dictionary_encode()
    indices = numbers_of(encoded.indices).astype(np.int64)
    codes = np.where(numbers_of(encoded.indices.is_valid()), indices, -1)
    if pa.types.is_integer(values.type):
        return _Strings(codes, encoded.dictionary.cast(pa.string()))
    distinct = _texts(encoded.dictionary.to_pylist(), write)
    return _Strings(concat(distinct.codes, -1)[codes], distinct.texts)


def _require(fine: Bool, summary: str) -> None:
    if not fine.all():
        want = "(client, f, key, value, start, end)"
        raise TracekitError(
            "TK321", summary, at=f"operation {int(fine.argmin())}, counting from 0", want=want
        )


def _wrong(number: int, summary: str, found: Any, want: str) -> TracekitError:
    at = f"operation {number}, counting from 0"
    return TracekitError("TK321", summary, at=at, found=reprlib.repr(found), want=want)
