"""The functions of Python and NumPy that kernels may call."""

import ast
from collections.abc import Callable
from functools import partial
from typing import Any

import numpy as np

from tracekit.kernels.compiled import arrays, numbers
from tracekit.kernels.compiled.assembly import Assembly
from tracekit.kernels.compiled.values import (
    FLOAT,
    ONE,
    Scalar,
    Value,
    as_array,
    as_integer,
    as_number,
    integer,
)

TYPES = (
    np.bool_,
    np.int8,
    np.uint8,
    np.int16,
    np.uint16,
    np.int32,
    np.uint32,
    np.int64,
    np.float64,
)
"""The types to which a number can be converted, and of which an array can be made."""


def length(code: Assembly, sequence: Value) -> Scalar:
    """Python's `len`."""
    return integer(len(sequence)) if isinstance(sequence, tuple) else as_array(sequence).shape[0]


def copy(code: Assembly, original: Value) -> Value:
    """An array's method `copy`."""
    source = as_array(original)
    result = arrays.zeros(code, source.shape, source.dtype)
    arrays.fill(code, result, source)
    return result


def _convert(dtype: np.dtype[Any], code: Assembly, number: Value) -> Value:
    return arrays.widen(code, dtype, arrays.narrow(code, dtype, as_number(number)))


def _extreme(
    beats: type[ast.cmpop], code: Assembly, first: Value, second: Value, *others: Value
) -> Value:
    return numbers.extreme(code, beats, *map(as_number, (first, second, *others)))


def _zeros(code: Assembly, shape: Value, dtype: np.dtype[Any]) -> Value:
    return arrays.zeros(
        code, tuple(map(as_integer, shape if isinstance(shape, tuple) else (shape,))), dtype
    )


def _full(code: Assembly, shape: Value, number: Value, dtype: np.dtype[Any] | None = None) -> Value:
    filler = as_number(number)
    natural_dtype = np.dtype(float if filler.type == FLOAT else np.int64)
    result = as_array(_zeros(code, shape, dtype or natural_dtype))
    arrays.fill(code, result, filler)
    return result


def _ones(code: Assembly, shape: Value, dtype: np.dtype[Any]) -> Value:
    return _full(code, shape, ONE, dtype)


BUILT_IN: dict[object, Callable[..., Value]] = {
    len: length,
    min: partial(_extreme, ast.Lt),
    max: partial(_extreme, ast.Gt),
    **{kind: partial(_convert, np.dtype(kind)) for kind in (bool, float, *TYPES)},
    int: partial(_convert, np.dtype(np.int64)),
    np.empty: _zeros,
    np.zeros: _zeros,
    np.ones: _ones,
    np.full: _full,
}
"""Each takes the assembly and the arguments of the call."""
