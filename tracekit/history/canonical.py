"""One canonical string for each JSON value, however a recorder wrote it: ``1.10`` equals ``1.1``, and 1 equals 1.0."""

from __future__ import annotations

import dataclasses
import json
import math
from collections.abc import Mapping, Sequence, Set
from datetime import date
from decimal import Decimal
from enum import Enum
from typing import Any
from uuid import UUID

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Bool, Int8, Int64
from tracekit.kernels import edn, json_values
from tracekit.kernels.engine import COMPILE_FROM, Kernels, kernels
from tracekit.trace.columns import Column, matching

PLAIN = r'^([\[\],\d]|-[1-9]|true|false|null|"[^"\\]*")*$'
"""Matches strings that are canonical, if they are JSON at all: lists of integers and of strings without escapes."""

BYTES_PER_STEP = 4
"""Scanning this many bytes costs about as much as one event does in other kernels."""

EXACT = 2**53
"""Below this, a float with an integer value represents exactly one integer."""


def canonical(column: Column) -> Column:
    """Rewrites a column of JSON so that equal values have equal strings. Invalid JSON is left as it is. O(n)."""
    if column.texts is None:
        return column
    odd = np.flatnonzero(~matching(column.texts, PLAIN))
    if not len(odd):
        return column
    texts = column.texts.to_pylist()
    is_written, in_bulk = rewrite_in_bulk(*_bytes_of(column.texts.take(odd)))
    written = dict.fromkeys(odd.tolist(), "")
    written.update(zip(odd[is_written].tolist(), in_bulk.to_pylist(), strict=True))
    written.update((code, _rewrite(texts[code])) for code in odd[~is_written].tolist())
    if all(texts[code] == text for code, text in written.items()):
        return column
    codes = {text: code for code, text in enumerate(texts) if code not in written}
    table = np.arange(len(texts) + 1, dtype=np.int32)
    table[-1] = -1  # Rows without a value keep the code -1.
    for code, text in written.items():
        table[code] = codes.setdefault(text, code)
        texts[code] = text
    return Column(table[column.values], column.valid, pa.array(texts, pa.string()))


def _bytes_of(texts: pa.Array) -> tuple[bytes, Int64]:
    """Returns the bytes of some strings, and the range of each."""
    _, offsets, data = texts.cast(pa.large_string()).buffers()
    bounds = np.frombuffer(offsets, np.int64)[texts.offset :][: len(texts) + 1]
    return data.to_pybytes() if data else b"", np.stack([bounds[:-1], bounds[1:]], axis=1)


def rewrite_in_bulk(data: bytes | bytearray, spans: Int64) -> tuple[Bool, pa.LargeStringArray]:
    """Converts the byte ranges that hold a valid list or object with nothing unusual in it. O(bytes).

    Returns which ranges were converted, and their canonical JSON. A few are not worth it, and are all left out.
    """
    is_written = np.zeros(len(spans), np.bool_)
    work = int((spans[:, 1] - spans[:, 0]).sum()) // BYTES_PER_STEP
    if work < COMPILE_FROM:
        return is_written, pa.nulls(0, pa.large_string())
    counts, types, cells = (
        np.empty(len(spans), np.int64),
        np.empty(len(spans), np.int8),
        np.empty((len(spans), 3), np.int64),
    )
    kernels("json_values", work).elements(data, spans, np.empty(edn.MAX_DEPTH, np.int64), 0, counts, types, cells)
    nested = np.flatnonzero((types == json_values.LIST) | (types == json_values.OBJECT))
    kind, _, texts = write_canonical(kernels("edn", work), data, edn.VALID_JSON, cells[nested, :2].copy(), False)
    is_written[nested[kind == edn.TEXT]] = True
    return is_written, texts


def write_canonical(
    kernel: Kernels, data: bytes | bytearray, syntax: int, spans: Int64, as_numbers: bool
) -> tuple[Int8, Int64, pa.LargeStringArray]:
    """Calls ``canonical`` of kernels/edn.py. Returns each value's kind and number, and the JSON of each TEXT."""
    sizes = spans[:, 1] - spans[:, 0]
    longest = int(sizes.max(initial=0))
    out, marks = np.empty(3 * (int(sizes.sum()) + longest) + 8, np.uint8), np.empty((longest, 2), np.int64)
    kind, number, ends = np.empty(len(spans), np.int8), sizes, np.empty(len(spans) + 1, np.int64)
    ends[0] = 0
    stack = np.empty(edn.MAX_DEPTH, np.int64)
    count = kernel.canonical(data, syntax, spans, int(as_numbers), kind, number, out, ends[1:], stack, marks)
    return kind, number, pa.LargeStringArray.from_buffers(count, pa.py_buffer(ends), pa.py_buffer(out))


def json_text(value: Any) -> str:
    """Returns the canonical JSON of a value: no spaces, sorted keys, and 1.0 written as 1."""
    if type(value) is int:
        return str(value)
    text = _ENCODER.encode(value)
    return _ENCODER.encode(_with_integers(value)) if ".0" in text or "e+" in text else text


_ENCODER = json.JSONEncoder(sort_keys=True, separators=(",", ":"), ensure_ascii=False, allow_nan=False)


def _with_integers(value: Any) -> Any:
    """Replaces the floats that stand for exactly one integer by that integer."""
    if isinstance(value, dict):
        return {key: _with_integers(item) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [_with_integers(item) for item in value]
    return int(value) if isinstance(value, float) and value.is_integer() and abs(value) < EXACT else value


def plain(value: Any) -> Any:
    """Converts a Python value to one that JSON can hold: bytes to strings, sets to sorted lists, dataclasses to dicts.

    Raises TypeError for other objects, because equal ones need not have the same `repr`.
    """
    if value is None or type(value) in (int, bool):
        return value
    if isinstance(value, Enum):
        return plain(value.value)
    if isinstance(value, np.generic | np.ndarray):
        return plain(value.tolist())
    if isinstance(value, str | bytes | bytearray):
        data = value.encode("utf-8", "backslashreplace") if isinstance(value, str) else value
        return data.decode("utf-8", "backslashreplace")
    if isinstance(value, int | float | Decimal):
        return str(value) if not math.isfinite(value) else int(value) if value == int(value) else float(value)
    if isinstance(value, UUID | date):
        return str(value)
    if isinstance(value, Mapping):
        return {str(plain(name)): plain(member) for name, member in list(value.items())}
    if isinstance(value, Sequence | Set):
        members = [plain(member) for member in list(value)]
        return sorted(members, key=json_text) if isinstance(value, Set) else members
    if dataclasses.is_dataclass(value):
        return {field.name: plain(getattr(value, field.name)) for field in dataclasses.fields(value) if field.compare}
    raise TypeError(f"a value of type {type(value).__name__} cannot be recorded")


def _rewrite(text: str) -> str:
    try:
        again = json_text(_DECODER.decode(text))
        again.encode()  # This raises an error for a lone surrogate.
    except (ValueError, RecursionError):
        return text
    return again


def _number(text: str) -> int | float:
    number = float(text)
    return int(number) if number.is_integer() and abs(number) < EXACT else number


_DECODER = json.JSONDecoder(parse_float=_number)
