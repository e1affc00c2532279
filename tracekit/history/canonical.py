"""One canonical string for each JSON value, however a recorder wrote it: ``1.10`` equals ``1.1``, and 1 equals 1.0."""

from __future__ import annotations

import dataclasses
import json
import math
from collections.abc import Mapping, Sequence, Set
from datetime import date
from decimal import Decimal
from enum import Enum
from functools import reduce
from typing import Any
from uuid import UUID

import numpy as np
import pyarrow as pa

from tracekit.trace.columns import Column, matching

PLAIN = r'^([\[\],\d]|-[1-9]|true|false|null|"[^"\\]*")*$'
"""Matches strings that are canonical, if they are JSON at all: lists of integers and of strings without escapes."""

_ATOM = r'0|-?[1-9]\d{0,30}|true|false|null|"[^",\\\x00-\x1f]*"'
SPACED = reduce(lambda inner, _: rf"{_ATOM}|\[(?:(?:{inner})(?:, ?(?:{inner}))*)?\]", range(3), _ATOM)
"""Matches lists that are canonical but for a space after commas, which is how most libraries write them."""

MANY = 300
"""Up to this many strings are faster to parse than to match against `SPACED`."""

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
    spaced = matching(column.texts.take(odd), f"^(?:{SPACED})$") if len(odd) > MANY else np.zeros(len(odd), np.bool_)
    written = {
        code: texts[code].replace(", ", ",") if is_spaced else _rewrite(texts[code])
        for code, is_spaced in zip(odd.tolist(), spaced.tolist(), strict=True)
    }
    if all(texts[code] == text for code, text in written.items()):
        return column
    codes = {text: code for code, text in enumerate(texts) if code not in written}
    table = np.arange(len(texts) + 1, dtype=np.int32)
    table[-1] = -1  # Rows without a value keep the code -1.
    for code, text in written.items():
        table[code] = codes.setdefault(text, code)
        texts[code] = text
    return Column(table[column.values], column.valid, pa.array(texts, pa.string()))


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
