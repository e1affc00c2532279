"""The types of a kernel's arguments and results, for which it is compiled."""

import os
from collections.abc import Iterable
from types import FunctionType
from typing import Any, get_args, get_type_hints

import numpy as np

CHECK_ALL = "TRACEKIT_CHECK_INDICES"
BYTES = (bytes, bytearray, memoryview)

Types = tuple[tuple[np.dtype[Any], int, bool] | None, ...]
"""For each argument: None for an integer; for an array its dtype, dimensions, and whether its rows
are dense."""


def signature(arguments: Iterable[Any]) -> Types:
    """The argument types for which a call is compiled.

    All integers and truth values count as one type.
    """
    return tuple(
        [
            (
                value.dtype,
                value.ndim,
                value.flags.c_contiguous or value.strides[-1] == value.itemsize,
            )
            if isinstance(value, np.ndarray)
            else None
            for value in map(as_array, arguments)
        ]
    )


def as_array(argument: Any) -> Any:
    """Views bytes as an array.

    Callers prefer bytes, which the interpreter indexes several times faster.
    """
    return np.asarray(memoryview(argument)) if isinstance(argument, BYTES) else argument


def checks_indices(types: Types) -> bool:
    """Whether a kernel with such arguments checks every index, as the interpreter does.

    One that takes bytes always does, because it parses what others wrote. The checks would slow the
    rest down and delay the first run, so they need the environment variable `CHECK_ALL`, which the
    tests set.
    """
    takes_bytes = any(array and array[0] == np.uint8 for array in types)
    return takes_bytes or bool(os.environ.get(CHECK_ALL))


def result_types(function: FunctionType) -> tuple[type, ...]:
    """`int` or `bool` for each value that the kernel returns."""
    annotation = get_type_hints(function)["return"]
    return () if annotation is type(None) else get_args(annotation) or (annotation,)
