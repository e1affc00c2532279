"""Converts the micro-operations of transactions from lists and from JSON to the column `txn`."""

from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import partial
from typing import Any, cast

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray
lazy import pyarrow.compute as pc

from tracekit.base import exact_json
from tracekit.base.arrays import Bool, Int64, concat, union, unique
from tracekit.base.arrow_functions import take
from tracekit.base.exact_json import replace_floats, whole
from tracekit.kernels.engine import kernels
from tracekit.trace.columns import AnyColumn, Column, ListColumn, from_arrow, numbers_of
lazy from tracekit.kernels.edn.forms import MAX_DEPTH
lazy from tracekit.kernels.json.json_values import LIST
lazy from tracekit.trace.building.printed import as_scalar_or_string, parse_printed

STEP = pa.struct(
    {"f": pa.string(), "key": pa.string(), "value": pa.string(), "version": pa.int64()}
)
STEPS = pa.list_(STEP)

PRINTED = ("[{'", "[['", "[('")
BULK_FROM = 3000
"""From this many distinct lists on, they are parsed in bulk."""

INTEGER = r"0|-?[1-9]\d{0,30}"
ATOM = rf'{INTEGER}|true|false|null|"[^",\\\x00-\x1f]*"'
FLAT = rf"{ATOM}|\[(?:(?:{ATOM})(?:, ?(?:{ATOM}))*)?\]"
NESTED = rf"{FLAT}|\[(?:{FLAT})(?:, ?(?:{FLAT}))*\]"
"""Matches JSON that is spelled as `_json` would spell it, but for a space after a comma."""


def micro_operation(step: Any) -> Any:
    """Converts ``[f, key, value, version]`` to a `STEP`.

    The last two are optional. Anything else is unchanged.
    """
    if not isinstance(step, list | tuple) or len(step) not in (2, 3, 4):
        return step
    f, key, value, version = (*step, None, None)[:4]
    texts = {"f": str(f), "key": _key(key), "value": _json(value)}
    return texts if version is None else texts | {"version": replace_floats(version, whole)}


def _key(key: Any) -> str:
    return key if isinstance(key, str) else _json(replace_floats(key, whole))


_json = partial(exact_json.dumps, sort_keys=False)


def recorded_steps(columns: Mapping[str, AnyColumn]) -> ListColumn | None:
    """Returns a trace's micro-operations.

    They are the column `txn`, or else the values of the operations named `txn`.
    """
    steps = columns.get("txn")
    f = columns.get("f")
    value = columns.get("value")
    is_listed = steps is not None and steps.filled.any()
    if (
        not is_listed
        and isinstance(f, Column)
        and isinstance(value, Column)
        and f.texts
        and value.texts
    ):
        wanted = value.filled & f.filled & (f.array == f.code("txn"))
        steps = parse_steps(value, wanted) if wanted.any() else None
    return steps if isinstance(steps, ListColumn) else None


def parse_steps(column: Column, wanted: NDArray[np.bool_]) -> AnyColumn:
    """Parses the JSON in the wanted rows as lists of micro-operations.

    A row without a list is absent. O(n).
    """
    codes = unique(column.array[wanted])
    assert column.texts is not None, "JSON is text"
    texts = column.texts.take(codes)
    lists, odd = (
        _parse_in_bulk(texts)
        if len(codes) >= BULK_FROM
        else (pa.array([], STEPS), np.arange(len(codes)))
    )
    row = np.zeros(len(column.texts) + 1, np.int64)
    row[codes] = np.arange(len(codes))
    row[codes[odd]] = len(lists) + np.arange(len(odd))
    lists = pa.concat_arrays([lists, pa.array([*map(_parse, texts.take(odd).to_pylist())], STEPS)])
    return from_arrow(lists.take(pa.array(row[column.array], mask=~wanted)))


def _parse_in_bulk(texts: pa.Array) -> tuple[pa.Array, Int64]:
    """Does what `_parse` does, for all texts but those whose indexes it also returns."""
    _, offsets, buffer = texts.cast(pa.large_string()).buffers()
    data = bytes(buffer or b"")
    bounds = np.frombuffer(offsets, np.int64, len(texts) + 1)
    _, is_list, lists = _split(data, np.stack([bounds[:-1], bounds[1:]], axis=1), listed=False)
    sizes, is_step, steps = _split(data, lists * is_list[:, None], listed=True)
    lengths, _, members = _split(data, steps * is_step[:, None], listed=True)

    # The members alternate with the text between them. Those that a step lacks are empty.
    cuts = pa.py_buffer(concat(members, len(data)))
    pieces = pa.LargeStringArray.from_buffers(members.size, cuts, pa.py_buffer(data))
    firsts = np.cumsum(lengths) - lengths
    f, key, value, version = (
        take(pieces, 2 * (firsts + k), lengths > k).cast(pa.string()).fill_null("")
        for k in range(4)
    )
    f = _respell(f, INTEGER, str)
    key = _respell(key, INTEGER, _key)
    value = _respell(value, NESTED, _json)
    version = _respell(
        version, r"0|-?[1-9]\d{0,17}", lambda version: "" if version is None else None
    )

    is_unusual = (lengths < 2) | (lengths > 4) | numbers_of(version.is_null())
    odd = union(np.flatnonzero(~is_list), np.repeat(np.arange(len(texts)), sizes)[is_unusual])
    version = pc.if_else(pc.equal(version, ""), None, version).cast(pa.int64())
    parsed = pa.StructArray.from_arrays([f, key, value, version], fields=list(STEP))
    starts = pa.array(concat(0, np.cumsum(sizes)), pa.int32())
    return pa.ListArray.from_arrays(starts, parsed, STEPS), odd


def _split(data: bytes, spans: Int64, *, listed: bool) -> tuple[Int64, Bool, Int64]:
    """Validates the JSON in some byte ranges, or splits it if it is `listed`.

    Returns how many values each range has, which of them are lists, and their own ranges.
    """
    counts = np.empty(len(spans), np.int64)
    kinds = np.empty(len(spans) + data.count(b","), np.int8)
    cells = np.empty((len(kinds), 3), np.int64)
    stack = np.empty(MAX_DEPTH, np.int64)
    run = kernels("json.json_values", work=len(data))
    total = run.elements(data, spans, stack, int(listed), counts, kinds, cells)
    return counts, kinds[:total] == LIST, cells[:total, :2]


def _respell(members: pa.Array, plain: str, spell: Callable[[Any], str | None]) -> pa.Array:
    """Parses and spells each distinct member that does not match `plain`."""
    encoded = members.dictionary_encode()
    texts = encoded.dictionary
    odd = pc.invert(pc.match_substring_regex(texts, f"^(?:{plain})$"))
    spelled = [spell(exact_json.loads(text or "null")) for text in texts.filter(odd).to_pylist()]
    compact = pc.replace_substring(texts, ", ", ",")
    return pc.replace_with_mask(compact, odd, pa.array(spelled, pa.string())).take(encoded.indices)


def _parse(text: str) -> list[dict[str, Any]] | None:
    try:
        steps = parse_printed_steps(text) if text.startswith(PRINTED) else exact_json.loads(text)
        _json(steps).encode()  # a column cannot hold half of a surrogate pair
    except ValueError, RecursionError:
        return None
    return [_step(step) for step in steps] if isinstance(steps, list) else None


def parse_printed_steps(text: str) -> list[Any]:
    """Parses micro-operations as pandas or DuckDB print them. Raises ValueError."""
    steps = list(parse_printed(text, as_scalar_or_string))
    for step in steps:
        if isinstance(step, dict) and isinstance(step.get("value"), str):
            with suppress(ValueError):  # In the column `txn`, it is JSON.
                step["value"] = exact_json.loads(step["value"])
    return steps


def _step(step: Any) -> dict[str, Any]:
    """Converts one micro-operation.

    A malformed one gets an unknown `f`, so that checks count and locate it.
    """
    if isinstance(step, dict):
        names = [field.name for field in STEP]
        step = [step.get(name) for name in names] if step.keys() <= set(names) else None
    step = micro_operation(step)
    version = step.get("version", 0) if isinstance(step, dict) else None
    if isinstance(version, int) and not isinstance(version, bool) and abs(version) < 2**63:
        return cast("dict[str, Any]", step)
    return {"f": "?"}
