"""Histories as people write them down: one row for each operation, with its start and its end."""

from __future__ import annotations

import reprlib
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Literal, NamedTuple, TypeAlias, get_args

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, order_by
from tracekit.errors import TracekitError
from tracekit.history.canonical import json_text, plain
from tracekit.trace.assemble import assemble
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.columns import from_arrow, numbers_of
from tracekit.trace.trace import Trace

Values: TypeAlias = "list[Any] | pa.Array"
REQUIRED = ("client", "f", "start", "end")
Outcome = Literal["ok", "fail", "info"]
READS = ("read", "get", "dequeue", "deq", "receive", "consume", "drain", "peek", "pop", "top", "poll", "generate")
"""Calls of the built-in models that have an answer and no argument."""
WRITES = ("write", "put", "append", "enqueue", "enq", "send", "publish", "ack", "nack", "push", "insert")
"""Those that have an argument, and whose answer means nothing."""


class Operation(NamedTuple):
    """One call of a client. A plain tuple, or a dict with these keys, does as well.

    Attributes
    ----------
    client: who called.
    f, key: what it did, to which object (None: there is only one); docs/models.md has the names.
    value: what was written or read; of a cas ``(old, new)``; of a ``txn`` its steps.
    start, end: by one clock: integers (nanoseconds), floats (seconds) or datetimes. End None: it was never answered.
    outcome: ``fail``: it certainly had no effect; ``info``: nobody knows.
    answer: for calls that have both an argument and an answer, such as ``contains``. Then `value` is the argument.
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
    """Operations by field. Raises TracekitError TK321 for a row that is none."""
    operations = []
    optional: dict[str, Any] = {"key": None, "value": None}
    for number, row in enumerate(rows):
        try:
            operations.append(Operation(**{**optional, **row}) if isinstance(row, Mapping) else Operation(*row))
        except TypeError:
            raise _wrong(number, "this is no operation", row, "(client, f, key, value, start, end)") from None
    return {name: [row[place] for row in operations] for place, name in enumerate(Operation._fields)}


def trace_of_operations(columns: Mapping[str, Values]) -> Trace:
    """An invocation for each operation, and a completion if it ended; `op` is its row. O(n log n).

    columns: by the fields of `Operation`; the `REQUIRED` ones must be there.

    Raises
    ------
    TracekitError: TK321 for the first operation that cannot be read.
    """
    n = len(columns["f"])
    if not n:
        return TraceBuilder().build(path="history")
    columns = {**dict.fromkeys(Operation._fields, pa.nulls(n, pa.string())), **columns}
    client, f, outcome = (_texts(columns[name], str) for name in ("client", "f", "outcome"))
    _require(numbers_of(client.is_valid()) & numbers_of(f.is_valid()), "the operation has no client or no f")
    outcome = outcome.fill_null("ok")
    _require(_among(outcome, get_args(Outcome)), "the outcome is not ok, fail or info")
    start, end, ended = _times(columns["start"], columns["end"])
    argument, answer = _values(f, _texts(columns["value"], json_text), _texts(columns["answer"], json_text))
    refused = _among(f, ["cas"]) & _among(answer, ["false"]) & _among(outcome, ["ok"]) & ended
    outcome = pc.if_else(refused, "fail", outcome)

    # Rows 0 to n are invocations, n to 2n completions. At one moment, an earlier operation ends before a later begins.
    rank = np.argsort(order_by(start, ~ended, end))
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
    return assemble({name: from_arrow(array) for name, array in events.items()}, at="history", path="history")


def key_texts(keys: Values) -> pa.Array:
    """Keys as a column. If not all are text, all become JSON, so that 1 and "1" remain two keys."""
    texts = _texts(keys, json_text)
    return _texts(keys, str) if pc.all(pc.starts_with(texts, '"')).as_py() else texts


def _values(f: pa.Array, value: pa.Array, answer: pa.Array) -> tuple[pa.Array, pa.Array]:
    """Arguments and answers. Where the name of a call does not say which of them its value is, it is both."""
    apart = _among(f, f.filter(answer.is_valid()).unique().to_pylist())
    reads, nothing = _among(f, READS), pa.scalar(None, pa.string())
    only_argument = (apart & ~reads) | _among(f, [*WRITES, "add", "remove", "contains"])
    argument = pc.if_else(reads & ~apart, nothing, value)
    return argument, pc.if_else(only_argument, answer, pc.coalesce(answer, value))


def _times(starts: Values, ends: Values) -> tuple[Int64, Int64, Bool]:
    """Start and end in nanoseconds, and which operations ended; the end of the others is their start."""
    try:
        start, end = (pa.array(v, from_pandas=True) if isinstance(v, list) else v for v in (starts, ends))
        _require(numbers_of(start.is_valid()), "the operation has no start")
        if pa.types.is_floating(end.type):
            end = pc.if_else(pc.is_finite(end), end, None)
        ended = numbers_of(end.is_valid())
        first = start.to_numpy(zero_copy_only=False)
        last = end.drop_null().to_numpy(zero_copy_only=False) if ended.any() else first[:0]
        moments = _nanoseconds(np.concatenate([first, last]), counted=first.dtype.kind in "iu")
    except (pa.ArrowException, TypeError, OverflowError):
        raise TracekitError(
            "TK321", "start and end are no times of one kind", found=f"{starts[0]!r} and {ends[0]!r} in operation 0",
            want="integers (nanoseconds), floats (seconds) or datetimes, in all operations",
        ) from None  # fmt: skip
    begun, over = moments[: len(first)], moments[: len(first)].copy()
    over[ended] = moments[len(first) :]
    _require(begun <= over, "the operation ends before it starts")
    return begun, over, ended


def _nanoseconds(moments: Any, counted: bool) -> Int64:
    """counted: the starts were integers. Then whole ends are too: pandas makes floats of them if one is missing."""
    kind = moments.dtype.kind
    if kind in "mM":
        moments = moments.astype(f"{kind}8[ns]")
    elif kind not in "iuf" or not (abs(moments) < 2**62).all():
        raise TypeError("no times")
    elif kind == "f" and not (counted and (moments == moments.round()).all()):
        scale = 1e9
        while abs(moments).max() * scale >= 2**62:  # no seconds, but milliseconds since 1970, or a smaller unit
            scale /= 1000
        moments = (moments * scale).round()
    return np.asarray(moments.astype(np.int64))


def _texts(values: Values, write: Callable[[Any], str]) -> pa.Array:
    """Every value but None as text. Of an Arrow column, each distinct value is written once."""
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
            raise _wrong(number, str(error), value, "numbers, text, bytes, or lists and dicts of these") from None
    return pa.array(texts, pa.string())


def _among(texts: pa.Array, some: Sequence[str]) -> Bool:
    return numbers_of(pc.is_in(texts, pa.array(some, pa.string())))


def _require(fine: Bool, summary: str) -> None:
    if not fine.all():
        want = "(client, f, key, value, start, end)"
        raise TracekitError("TK321", summary, at=f"operation {int(fine.argmin())}, counted from 0", want=want)


def _wrong(number: int, summary: str, found: Any, want: str) -> TracekitError:
    at = f"operation {number}, counted from 0"
    return TracekitError("TK321", summary, at=at, found=reprlib.repr(found), want=want)
