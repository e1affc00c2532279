"""Creates, indexes and slices arrays as NumPy does."""

import ast
from collections.abc import Sequence
from typing import Any

import numpy as np

from tracekit.kernels.compiled.assembly import Assembly
from tracekit.kernels.compiled.failures import Failure
from tracekit.kernels.compiled.numbers import extreme, is_true, to_float, to_integer
from tracekit.kernels.compiled.values import (
    FLOAT,
    INTEGER,
    POINTER,
    ZERO,
    Array,
    Scalar,
    Unsupported,
    integer,
)

Index = Scalar | tuple[Scalar | None, Scalar | None]
"""A position, or the start and stop of a slice."""


def item_type(dtype: np.dtype[Any]) -> str:
    """How an item is stored. uint64 is missing because it does not fit a kernel's integers."""
    if dtype == np.float64:
        return FLOAT
    if dtype.kind in "biu" and dtype != np.uint64 and dtype.isnative:
        return f"i{8 * dtype.itemsize}"
    raise Unsupported(f"there are no arrays of {dtype}")


def narrow(code: Assembly, dtype: np.dtype[Any], number: Scalar) -> Scalar:
    """A number as an item of this type."""
    stored = item_type(dtype)
    if stored == FLOAT:
        return to_float(code, number)
    whole = to_integer(code, is_true(code, number) if dtype.kind == "b" else number)
    return whole if stored == INTEGER else code.compute(stored, f"trunc {whole} to {stored}")


def widen(code: Assembly, dtype: np.dtype[Any], item: Scalar) -> Scalar:
    """An item of this type as a number."""
    if item.type in (INTEGER, FLOAT):
        return item
    if dtype.kind == "b":
        return to_integer(code, is_true(code, item))
    return code.compute(INTEGER, f"{'sext' if dtype.kind == 'i' else 'zext'} {item} to i64")


def view(code: Assembly, array: Array, indices: Sequence[Index]) -> Array:
    """The part of an array that a subscript names. One item is an array without dimensions."""
    if len(indices) > len(array.shape):
        raise Unsupported("an array has too many indices")
    strides = (
        [*array.strides[:-1], integer(array.dtype.itemsize)] if array.dense else list(array.strides)
    )
    data = array.data
    shape = []
    kept_strides = []
    for index, size, stride in zip(indices, array.shape, strides, strict=False):
        if isinstance(index, Scalar):
            start = locate(code, index, size)
        else:
            if index[0] is None:
                start = ZERO
            else:
                start = _clamp(code, _from_start(code, index[0], size), ZERO, size)
            if index[1] is None:
                stop = size
            else:
                stop = _clamp(code, _from_start(code, index[1], size), start, size)
            shape.append(code.apply("sub", stop, start))
            kept_strides.append(stride)
        data = code.compute(
            POINTER, f"getelementptr i8, {data}, {code.apply('mul nsw', start, stride)}"
        )

    rest = len(indices)
    keeps_rows = rest < len(array.shape) or not isinstance(indices[-1], Scalar)
    dense = array.dense and keeps_rows
    return Array(
        array.dtype, dense, data, (*shape, *array.shape[rest:]), (*kept_strides, *strides[rest:])
    )


def locate(code: Assembly, index: Scalar, size: Scalar) -> Scalar:
    """The position that an index names.

    If the code checks indices, it fails unless there is such a position.
    """
    position = _from_start(code, index, size)
    if code.checks_indices:
        # As an unsigned number, a negative position is too large.
        code.require(code.apply("icmp ult", position, size), Failure.OUT_OF_RANGE)
    return position


def _from_start(code: Assembly, index: Scalar, size: Scalar) -> Scalar:
    """A negative index counts from the end."""
    if index.literal is not None and index.literal >= 0:
        return index
    return code.select(
        code.apply("icmp slt", index, ZERO), code.apply("add nsw", index, size), index
    )


def _clamp(code: Assembly, number: Scalar, low: Scalar, high: Scalar) -> Scalar:
    return extreme(code, ast.Lt, extreme(code, ast.Gt, number, low), high)


def read(code: Assembly, part: Array) -> Scalar | Array:
    """The value of a subscript: a number if it names one item."""
    if part.shape:
        return part
    stored = item_type(part.dtype)
    return widen(code, part.dtype, code.compute(stored, f"load {stored}, {part.data}, align 1"))


def fill(code: Assembly, part: Array, source: Scalar | Array) -> None:
    """Sets each item to a number, or to the item of another array.

    That array must have the same shape, and must not overlap this one.
    """
    if part.shape:
        with code.count(ZERO, part.shape[0]) as position:
            if isinstance(source, Scalar):
                fill(code, view(code, part, [position]), source)
            else:
                member = read(code, view(code, source, [position]))
                fill(code, view(code, part, [position]), member)
    else:
        assert isinstance(source, Scalar)
        code.do(f"store {narrow(code, part.dtype, source)}, {part.data}, align 1")


def zeros(code: Assembly, shape: tuple[Scalar, ...], dtype: np.dtype[Any]) -> Array:
    """A new array. A size that is negative or overflows counts as too large."""
    item_type(dtype)
    items = integer(1)
    strides = []
    for size in reversed(shape):
        strides.append(code.apply("mul", items, integer(dtype.itemsize)))
        product = code.compute(
            "{i64, i1}", f"call {{i64, i1}} @llvm.umul.with.overflow.i64({items}, {size})"
        )
        overflows = code.compute("i1", f"extractvalue {product}, 1")
        items = code.select(
            overflows, integer(-1), code.compute(INTEGER, f"extractvalue {product}, 0")
        )
    return Array(dtype, True, code.allocate(items, dtype.itemsize), shape, tuple(reversed(strides)))
