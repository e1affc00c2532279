"""Arrow's compute functions, for the code that every analysis runs.

Importing `pyarrow.compute` adds 8% to a small analysis, because it generates docstrings. A lazy
import does not help, since every analysis needs some function. Methods such as ``array.take`` and
``array.cast`` import it too. It re-exports these names from a private module, which is used as long
as it exists.
"""

from collections.abc import Sequence
from itertools import accumulate
from typing import Any

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

try:
    from pyarrow._compute import CastOptions, MatchSubstringOptions, call_function
except ImportError:
    from pyarrow.compute import CastOptions, MatchSubstringOptions, call_function

__all__ = [
    "call_function",
    "cast",
    "dictionary_encode",
    "from_integers",
    "from_strings",
    "match_regex",
    "take",
    "take_or_null",
]


def cast(array: pa.Array, kind: pa.DataType) -> pa.Array:
    """As ``array.cast(kind)``."""
    return array if array.type == kind else call_function("cast", [array], CastOptions.safe(kind))


def dictionary_encode(array: pa.Array) -> pa.DictionaryArray:
    """As ``array.dictionary_encode()``."""
    return call_function("dictionary_encode", [array])


def match_regex(texts: pa.Array, pattern: str) -> pa.BooleanArray:
    """Which strings contain a match of an RE2 expression."""
    return call_function("match_substring_regex", [texts], MatchSubstringOptions(pattern))


def take(
    array: pa.Array, positions: NDArray[Any], valid: NDArray[np.bool_] | None = None
) -> pa.Array:
    """The elements at some positions, and null where `valid` is false."""
    return call_function("take", [array, from_integers(positions, valid)])


def take_or_null(array: pa.Array, positions: NDArray[Any]) -> pa.Array:
    """The elements at some positions, and null for a negative position."""
    return array.take(pa.array(positions, mask=positions < 0))


def from_integers(numbers: NDArray[Any], valid: NDArray[np.bool_] | None = None) -> pa.Array:
    """As ``pa.array(numbers)``, which imports `numpy.ma`, and pandas if it is installed."""
    bits = None if valid is None else pa.py_buffer(np.packbits(valid, bitorder="little"))
    data = pa.py_buffer(np.ascontiguousarray(numbers))
    return pa.Array.from_buffers(pa.from_numpy_dtype(numbers.dtype), len(numbers), [bits, data])


def from_strings(strings: Sequence[str]) -> pa.StringArray:
    """As ``pa.array(strings)``, which imports pandas if it is installed."""
    encoded = list(map(str.encode, strings))
    offsets = list(accumulate(map(len, encoded), initial=0))
    if offsets[-1] >= 2**31:
        return pa.array(strings, pa.string())
    buffers = pa.py_buffer(np.array(offsets, np.int32)), pa.py_buffer(b"".join(encoded))
    return pa.StringArray.from_buffers(len(encoded), *buffers)
