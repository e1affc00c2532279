"""One canonical string for each JSON value, however a recorder wrote it.

For example, ``1.10`` equals ``1.1``, and 1 equals 1.0.
"""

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
from tracekit.base.exact_json import UNUSUAL_NUMBER, Numeral, replace_floats, whole
from tracekit.kernels.edn.forms import MAX_DEPTH, VALID_JSON
from tracekit.kernels.edn.values import TEXT
from tracekit.kernels.engine import COMPILE_FROM, kernels
from tracekit.trace.columns import AnyColumn, Column, matching
lazy from tracekit.kernels.json import json_values
lazy from tracekit.trace.values.whole_numbers import set_spelling_aside

PLAIN = r'^([\[\],\d]|-[1-9]|true|false|null|"[^"\\]*")*$'
"""Matches strings that are canonical, if they are JSON at all: lists of integers and of strings
without escapes."""

BYTES_PER_STEP = 4
"""Scanning this many bytes costs about as much as one event does in other kernels."""

SCAN = 1 << 18
"""Bytes that are searched at once. Their temporary arrays stay in the processor's cache."""
_SEPARATOR = "[,. '_\xa0\u2009\u202f\u2019]"
LOCAL_NUMBER = rf"-?(?:[1-9]\d{{0,2}}(?:,\d\d)*(?:{_SEPARATOR}\d{{3}})+(?:[.,]\d\d?)?|\d+,\d\d?)"
"""Matches a number with thousands separators or a decimal comma."""
GROUPED = rf'^(?:"?{LOCAL_NUMBER}"?$|\[(?:[^,"]*,)?"{LOCAL_NUMBER}")'
"""Matches the JSON of a value that may be such a number, or of a pair that has one."""
BARE_LIST = r"""^"\[[^\[\]{}()"'\\]+\]"$"""
"""Matches the JSON of a string that Go or DuckDB may have printed for a list of words."""


def has_unusual_numbers(column: Column | None) -> bool:
    """Whether a column of JSON may have a number that is not spelled canonically. O(bytes)."""
    if column is None or column.texts is None:
        return False
    data = np.frombuffer(column.texts.buffers()[2] or b"", np.uint8)
    for start in range(0, len(data), SCAN):
        block = data[start : start + SCAN + 1]
        is_mark = (block[1:] == ord(".")) | (block[1:] | 32 == ord("e"))
        if is_mark.any() and (is_mark & (block[:-1] - ord("0") < 10)).any():
            return bool(matching(column.texts, UNUSUAL_NUMBER).any())
    return False


def value_columns(value: AnyColumn, *, as_integers: bool = False) -> Mapping[str, AnyColumn]:
    """Returns the columns of a trace for the values that a reader has parsed.

    See `tracekit.trace.values.whole_numbers`.
    """
    if not isinstance(value, Column) or not has_unusual_numbers(value):
        return {"value": value}
    return set_spelling_aside(value, as_integers=as_integers)


def canonical(column: Column) -> Column:
    """Rewrites a column of JSON so that equal values have equal strings.

    Invalid JSON is left as it is. O(n).
    """
    if column.texts is None or _are_few_integers(column.texts):
        return column
    odd = np.flatnonzero(~matching(column.texts, PLAIN))
    if not len(odd):
        return column

    odd_texts = column.texts.take(odd).cast(pa.large_string())
    is_written, in_bulk = rewrite_in_bulk(*_bytes_of(odd_texts))
    if in_bulk.equals(odd_texts):
        return column

    texts = column.texts.to_pylist()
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
    return Column(table[column.array], column.mask, pa.array(texts, pa.string()))


def _are_few_integers(texts: pa.Array) -> bool:
    """Whether a short column has only digits and lists. That is faster than compiling `PLAIN`."""
    data = texts.buffers()[2] or b""
    return len(data) < SCAN and not bytes(data).strip(b"0123456789[],")


def _bytes_of(texts: pa.Array) -> tuple[bytes, Int64]:
    """Returns the bytes of some strings, and the range of each."""
    _, offsets, data = texts.cast(pa.large_string()).buffers()
    bounds = np.frombuffer(offsets, np.int64)[texts.offset :][: len(texts) + 1]
    return data.to_pybytes() if data else b"", np.stack([bounds[:-1], bounds[1:]], axis=1)


def rewrite_in_bulk(
    data: bytes | bytearray, spans: Int64, exact: bool = False
) -> tuple[Bool, pa.LargeStringArray]:
    """Converts the byte ranges that hold a valid list or object with nothing unusual in it.

    O(bytes).

    Returns which ranges were converted, and their canonical JSON. A few are not worth it, and are
    all left out.
    """
    is_written = np.zeros(len(spans), np.bool_)
    work = int((spans[:, 1] - spans[:, 0]).sum()) // BYTES_PER_STEP
    if work < COMPILE_FROM:
        return is_written, pa.nulls(0, pa.large_string())
    counts = np.empty(len(spans), np.int64)
    types = np.empty(len(spans), np.int8)
    cells = np.empty((len(spans), 3), np.int64)
    kernels("json.json_values", work).elements(
        data, spans, np.empty(MAX_DEPTH, np.int64), 0, counts, types, cells
    )
    nested = np.flatnonzero((types == json_values.LIST) | (types == json_values.OBJECT))
    kind, texts = write_canonical(work, data, VALID_JSON, cells[nested, :2].copy(), exact)
    is_written[nested[kind == TEXT]] = True
    return is_written, texts


def write_canonical(
    work: int, data: bytes | bytearray, syntax: int, spans: Int64, exact: bool
) -> tuple[Int8, pa.LargeStringArray]:
    """Calls ``canonical`` of kernels/edn/values.py.

    Returns each value's kind, and the JSON of each TEXT.
    """
    sizes = spans[:, 1] - spans[:, 0]
    longest = int(sizes.max(initial=0))
    out = np.empty(3 * (int(sizes.sum()) + longest) + 8, np.uint8)
    marks = np.empty((longest, 2), np.int64)
    kind = np.empty(len(spans), np.int8)
    ends = np.empty(len(spans) + 1, np.int64)
    ends[0] = 0
    stack = np.empty(MAX_DEPTH, np.int64)
    kernel = kernels("edn.values", work)
    count = kernel.canonical(data, syntax, spans, int(exact), kind, out, ends[1:], stack, marks)
    return kind, pa.LargeStringArray.from_buffers(count, pa.py_buffer(ends), pa.py_buffer(out))


def json_text(value: Any) -> str:
    """Returns the canonical JSON of a value: no spaces, sorted keys, and 1.0 written as 1."""
    if type(value) is int:
        return str(value)
    if isinstance(value, float) and math.isfinite(value):
        return repr(whole(value))
    text = _ENCODER.encode(value)
    return _ENCODER.encode(replace_floats(value, whole)) if ".0" in text or "e+" in text else text


_ENCODER = json.JSONEncoder(
    sort_keys=True, separators=(",", ":"), ensure_ascii=False, allow_nan=False
)


def plain(value: Any) -> Any:
    """Converts a Python value to one that JSON can hold.

    Bytes become strings, sets become sorted lists, and dataclasses become dicts.

    Raises TypeError for other objects, because equal ones need not have the same `repr`.
    """
    if value is None or type(value) in (int, bool):
        return value
    if type(value) is str and value.isascii():
        return value
    if isinstance(value, Enum):
        return plain(value.value)
    if isinstance(value, np.generic | np.ndarray):
        return plain(value.tolist())
    if isinstance(value, str | bytes | bytearray):
        data = value.encode("utf-8", "backslashreplace") if isinstance(value, str) else value
        return data.decode("utf-8", "backslashreplace")
    if (
        isinstance(value, Decimal)
        and value.is_finite()
        and value not in (int(value), Decimal(repr(float(value))))
    ):
        return Numeral(format(value, "f").rstrip("0"))  # A float would round it.
    if isinstance(value, int | float | Decimal):
        if not math.isfinite(value):
            return str(value)
        if value == int(value):
            return int(value)
        return float(value)
    if isinstance(value, UUID | date):
        return str(value)
    if isinstance(value, Mapping):
        return {str(plain(name)): plain(member) for name, member in list(value.items())}
    if isinstance(value, Sequence | Set):
        members = [plain(member) for member in list(value)]
        return sorted(members, key=json_text) if isinstance(value, Set) else members
    if dataclasses.is_dataclass(value):
        return {
            field.name: plain(getattr(value, field.name))
            for field in dataclasses.fields(value)
            if field.compare
        }
    raise TypeError(f"a value of type {type(value).__name__} cannot be recorded")


def _rewrite(text: str) -> str:
    try:
        again = json_text(_DECODER.decode(text))
        again.encode()  # This raises an error for a lone surrogate.
    except ValueError, RecursionError:
        return text
    return again


_DECODER = json.JSONDecoder(parse_float=lambda text: whole(float(text)))


def parse_value(value: Any) -> Any:
    """The value that a cell spells in JSON, or else the cell as it is."""
    try:
        return json.loads(value) if isinstance(value, str) else value
    except ValueError, RecursionError:
        return value
