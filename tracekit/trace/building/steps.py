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
from tracekit.base.arrays import Int64, concat, unique
from tracekit.base.exact_json import replace_floats, whole
from tracekit.kernels.engine import kernels
from tracekit.trace.columns import AnyColumn, Column, ListColumn, from_arrow, numbers_of
lazy from tracekit.trace.building.printed import as_scalar_or_string, parse_printed

STEP = pa.struct(
    {"f": pa.string(), "key": pa.string(), "value": pa.string(), "version": pa.int64()}
)
STEPS = pa.list_(STEP)

PRINTED = ("[{'", "[['", "[('")
BULK_FROM = 300
"""From this many distinct lists on, they are parsed in bulk."""
INTEGER = r"0|-?[1-9]\d{0,30}"
ATOM = rf'{INTEGER}|true|false|null|"[^"\\\x00-\x1f]*"'
FLAT = rf"{ATOM}|\[(?:(?:{ATOM})(?:,(?:{ATOM}))*)?\]"
NESTED = rf"{FLAT}|\[(?:{FLAT})(?:,(?:{FLAT}))*\]"
"""Matches JSON that is spelled as `_json` would spell it."""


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
    _, offsets, data = texts.cast(pa.large_string()).buffers()
    text = np.frombuffer(data or b"", np.uint8)
    run = kernels("json.steps", work=len(text))
    sizes = np.empty(len(texts), np.int64)
    compact = np.empty(len(text), np.uint8)
    ends = np.zeros(4 * np.count_nonzero(text == ord("[")) + 1, np.int64)
    count = run.split_lists(
        text, np.frombuffer(offsets, np.int64, len(texts) + 1), compact, ends, sizes
    )
    members = pa.LargeStringArray.from_buffers(4 * count, pa.py_buffer(ends), pa.py_buffer(compact))
    f, key, value, version = (
        members.take(np.arange(k, 4 * count, 4)).cast(pa.string()) for k in range(4)
    )
    f = _respell(f, INTEGER, str)
    key = _respell(key, INTEGER, _key)
    value = _respell(value, NESTED, _json)
    version = _respell(
        version, r"0|-?[1-9]\d{0,17}", lambda version: "" if version is None else None
    )
    unreadable = numbers_of(pc.is_null(pc.binary_join_element_wise(f, key, value, version, "")))
    version = pc.if_else(pc.equal(version, ""), None, version).cast(pa.int64())
    bounds = concat(0, np.cumsum(np.maximum(sizes, 0)))
    sizes[np.searchsorted(bounds, np.flatnonzero(unreadable), "right") - 1] = -1
    steps = pa.StructArray.from_arrays([f, key, value, version], fields=list(STEP))
    return pa.ListArray.from_arrays(pa.array(bounds, pa.int32()), steps, STEPS), np.flatnonzero(
        sizes < 0
    )


def _respell(members: pa.Array, plain: str, spell: Callable[[Any], str | None]) -> pa.Array:
    """Parses and spells each distinct member that does not match `plain`.

    One that is not JSON becomes null.
    """

    def respell(text: str) -> str | None:
        try:
            spelled = spell(exact_json.loads(text) if text else None)
            (spelled or "").encode()  # A column cannot hold half of a surrogate pair.
        except ValueError, RecursionError:
            return None
        return spelled

    encoded = members.dictionary_encode()
    texts = encoded.dictionary
    odd = pc.invert(pc.match_substring_regex(texts, f"^(?:{plain})$"))
    spelled = pa.array([*map(respell, texts.filter(odd).to_pylist())], pa.string())
    return pc.replace_with_mask(texts, odd, spelled).take(encoded.indices)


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
