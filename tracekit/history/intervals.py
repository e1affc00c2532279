"""Builds a trace from a history that has one row per operation, with its start and end."""

from __future__ import annotations

import reprlib
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Literal, NamedTuple, TypeAlias, get_args

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base import exact_json
from tracekit.base.arrays import Bool, Int64, inverse_permutation, order_by
from tracekit.errors import TracekitError
from tracekit.history.canonical import json_text, plain
from tracekit.trace.assemble import assemble
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.columns import from_arrow, numbers_of
from tracekit.trace.nil import spell_out_nil
from tracekit.trace.trace import Trace

Values: TypeAlias = "list[Any] | pa.Array"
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


def columns_of(rows: Sequence[Any]) -> dict[str, Values]:
    """Converts operations into columns.

    Raises TracekitError TK321 for a row that is not an operation.
    """
    operations = []
    optional: dict[str, Any] = {"key": None, "value": None}
    for number, row in enumerate(rows):
        try:
            operations.append(
                Operation(**{**optional, **row}) if isinstance(row, Mapping) else Operation(*row)
            )
        except TypeError:
            raise _wrong(
                number, "this is not an operation", row, "(client, f, key, value, start, end)"
            ) from None
    return {
        name: [row[place] for row in operations] for place, name in enumerate(Operation._fields)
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
    columns = {**dict.fromkeys(Operation._fields, pa.nulls(n, pa.string())), **columns}
    client, f, outcome = (_texts(columns[name], str) for name in ("client", "f", "outcome"))
    _require(
        numbers_of(client.is_valid()) & numbers_of(f.is_valid()),
        "the operation has no client or no f",
    )
    outcome = outcome.fill_null("ok")
    _require(_among(outcome, get_args(Outcome)), "the outcome is not ok, fail or info")
    start, end, ended = _times(columns["start"], columns["end"])
    argument, answer = _values(
        f, _texts(columns["value"], exact_json.dumps), _texts(columns["answer"], exact_json.dumps)
    )

    # Rows 0 to n are invocations, and n to 2n completions. At equal times, the earlier operation
    # comes first.
    rank = inverse_permutation(order_by(start, ~ended, end))
    time = np.concatenate([start, end])
    rows = order_by(time, np.tile(rank, 2))
    rows = rows[(rows < n) | (ended | _among(outcome, ["fail"]))[rows % n]]
    op = rows % n
    events = {
        "process": client.take(op),
        "kind": pa.concat_arrays([pa.repeat("invoke", n), outcome]).take(rows),
        "time_ns": pa.array(time[rows]),
        "op": pa.array(op),
        "f": f.take(op),
        "key": key_texts(columns["key"]).take(op),
        "value": pa.concat_arrays([argument, answer]).take(rows),
    }
    trace = assemble(
        {name: from_arrow(array) for name, array in events.items()}, at="history", path="history"
    )
    return spell_out_nil(trace)


def key_texts(keys: Values) -> pa.Array:
    """Converts keys to a column.

    Unless all are strings, all become JSON, so that 1 and "1" stay different.
    """
    texts = _texts(keys, json_text)
    return _texts(keys, str) if pc.all(pc.starts_with(texts, '"')).as_py() else texts


def _values(f: pa.Array, value: pa.Array, answer: pa.Array) -> tuple[pa.Array, pa.Array]:
    """Splits values into arguments and results.

    If a call's name does not say which one its value is, it is both.
    """
    f = pc.utf8_lower(f)
    apart = _among(f, f.filter(answer.is_valid()).unique().to_pylist())
    reads = _among(f, READS)
    nothing = pa.scalar(None, pa.string())
    only_argument = (apart & ~reads) | _among(f, [*WRITES, "add", "remove", "contains", "setnx"])
    argument = pc.if_else(reads & ~apart, nothing, value)
    return argument, pc.if_else(only_argument, answer, pc.coalesce(answer, value))


def _times(starts: Values, ends: Values) -> tuple[Int64, Int64, Bool]:
    """The starts and ends in nanoseconds, and which operations ended.

    The others get their start as their end.
    """
    try:
        start, end = (
            pa.array(v, from_pandas=True) if isinstance(v, list) else v for v in (starts, ends)
        )
        _require(numbers_of(start.is_valid()), "the operation has no start")
        if pa.types.is_floating(end.type):
            end = pc.if_else(pc.is_finite(end), end, None)
        ended = numbers_of(end.is_valid())
        first = start.to_numpy(zero_copy_only=False)
        last = end.drop_null().to_numpy(zero_copy_only=False) if ended.any() else first[:0]
        times = _nanoseconds(np.concatenate([first, last]), counted=first.dtype.kind in "iu")
    except (pa.ArrowException, TypeError, OverflowError):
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


def _texts(values: Values, write: Callable[[Any], str]) -> pa.Array:
    """Converts every value except None to a string.

    Each distinct value of an Arrow column is converted only once.
    """
    if not isinstance(values, list):
        if pa.types.is_integer(values.type) or pa.types.is_null(values.type):
            return values.cast(pa.string())
        if pa.types.is_nested(values.type):
            return _texts(values.to_pylist(), write)
        encoded = values.dictionary_encode()
        return _texts(encoded.dictionary.to_pylist(), write).take(encoded.indices)
    texts = []
    for number, value in enumerate(values):
        try:
            texts.append(None if value is None else write(plain(value)))
        except TypeError as error:
            raise _wrong(
                number, str(error), value, "numbers, strings, bytes, or lists and dicts of these"
            ) from None
    return pa.array(texts, pa.string())


def _among(texts: pa.Array, some: Sequence[str]) -> Bool:
    return numbers_of(pc.is_in(texts, pa.array(some, pa.string())))


def _require(fine: Bool, summary: str) -> None:
    if not fine.all():
        want = "(client, f, key, value, start, end)"
        raise TracekitError(
            "TK321", summary, at=f"operation {int(fine.argmin())}, counting from 0", want=want
        )


def _wrong(number: int, summary: str, found: Any, want: str) -> TracekitError:
    at = f"operation {number}, counting from 0"
    return TracekitError("TK321", summary, at=at, found=reprlib.repr(found), want=want)
