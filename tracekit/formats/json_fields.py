"""Checks the fields of parsed JSON records as they are read. A reader skips a record that raises `MALFORMED`."""

from __future__ import annotations

import json
import re
from collections.abc import Collection
from typing import TypeVar

import numpy as np
import pyarrow as pa

from tracekit.base.arrow_functions import match_regex
from tracekit.trace.columns import numbers_of

T = TypeVar("T")

MALFORMED = (AttributeError, LookupError, TypeError, ValueError)
"""The exceptions raised by a record that is not JSON or has an unexpected shape."""


REPEATED_KEY = "the object has two different values for {}"
MAX_KEYS = 40


def repeated_keys(objects: pa.Array, keys: Collection[str]) -> dict[int, str]:
    """Finds the JSON objects that give one of the keys two values, of which parsers silently keep either. O(bytes)."""
    quoted = [re.escape(json.dumps(key, ensure_ascii=False)) for key in sorted(keys)[:MAX_KEYS]]
    between = r"(?:[^{}]|\{(?:[^{}]|\{[^{}]*\})*\})*"
    expression = "|".join(rf"{key} ?:{between}{key} ?:" for key in quoted)
    repeated: dict[int, str] = {}
    for row in np.flatnonzero(numbers_of(match_regex(objects, expression))).tolist() if keys else ():
        try:
            pairs = json.loads(objects[row].as_py(), object_pairs_hook=tuple)
        except (ValueError, RecursionError):
            continue
        last = dict(pairs) if isinstance(pairs, tuple) else {}
        if key := next((key for key, value in (pairs if last else ()) if key in keys and value != last[key]), None):
            repeated[row] = key
    return repeated


def typed(value: object, kind: type[T]) -> T:
    """Returns the value, or raises TypeError if it has another type. A bool does not count as an int."""
    if type(value) is not kind:
        raise TypeError(kind)
    return value


def natural(value: object) -> int:
    """Returns an integer in [0, 2^62), so that the sum of two fits an int64. Raises ValueError for anything else."""
    if type(value) is not int or not 0 <= value < 1 << 62:
        raise ValueError(value)
    return value
