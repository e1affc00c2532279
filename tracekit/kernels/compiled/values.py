"""A kernel's values during translation: numbers, arrays and tuples, all made of LLVM's scalars."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

import numpy as np

INTEGER = "i64"
FLOAT = "double"
POINTER = "ptr"


class Unsupported(Exception):
    """A kernel uses something that is not part of the language of kernels."""


# Translating makes very many of these, and frozen ones take three times as long to make.
@dataclass(slots=True, unsafe_hash=True)
class Scalar:
    """A register or a literal.

    Every integer has 64 bits, and a truth value is the integer 0 or 1.
    """

    type: str
    name: str = ""

    def __str__(self) -> str:
        return f"{self.type} {self.name}"

    @property
    def literal(self) -> int | None:
        """The integer, if it is known before the kernel runs."""
        return int(self.name) if self.type == INTEGER and not self.name.startswith("%") else None


@dataclass(frozen=True)
class Array:
    """A view of memory.

    Strides are in bytes. In a `dense` array, the items of a row are adjacent.
    """

    dtype: np.dtype[Any]
    dense: bool
    data: Scalar
    shape: tuple[Scalar, ...]
    strides: tuple[Scalar, ...]


Value = Scalar | Array | tuple["Value", ...]
"""None is the empty tuple."""


def integer(number: int) -> Scalar:
    """A literal."""
    if not -(2**63) <= number < 2**63:
        raise Unsupported(f"{number} does not fit into 64 bits")
    return Scalar(INTEGER, str(int(number)))


ZERO = integer(0)
ONE = integer(1)


def scalars(value: Value) -> Iterator[Scalar]:
    """The scalars of which a value is made."""
    if isinstance(value, Scalar):
        yield value
    elif isinstance(value, Array):
        yield from (value.data, *value.shape, *value.strides)
    else:
        for member in value:
            yield from scalars(member)


def map_scalars(function: Callable[[Scalar], Scalar], value: Value) -> Value:
    """A value of the same structure, with the function applied to each scalar.

    The scalars are visited in the order of `scalars`.
    """
    if isinstance(value, Scalar):
        return function(value)
    if isinstance(value, Array):
        data = function(value.data)
        shape = tuple(map(function, value.shape))
        strides = tuple(map(function, value.strides))
        return Array(value.dtype, value.dense, data, shape, strides)
    return tuple(map_scalars(function, member) for member in value)


def type_of(value: Value) -> Value:
    """The value without its names. Two values have the same type if these are equal."""
    return map_scalars(lambda scalar: Scalar(scalar.type), value)


def as_number(value: Value) -> Scalar:
    """The value, which must be a number."""
    if not isinstance(value, Scalar):
        raise Unsupported("expected a number; loop over arrays instead of computing with them")
    return value


def as_integer(value: Value) -> Scalar:
    """The value, which must be an integer."""
    if not isinstance(value, Scalar) or value.type != INTEGER:
        raise Unsupported("expected an integer")
    return value


def as_array(value: Value) -> Array:
    """The value, which must be an array."""
    if not isinstance(value, Array):
        raise Unsupported("expected an array")
    return value
