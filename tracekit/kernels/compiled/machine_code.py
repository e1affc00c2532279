"""Calls a compiled kernel, and names the file in which it is cached."""

import ctypes
import hashlib
import operator
import struct
import weakref
from types import FunctionType
from typing import Any

import llvmlite
import numpy as np

from tracekit.kernels.compiled import compiler
from tracekit.kernels.compiled.failures import Failure
from tracekit.kernels.compiled.signatures import Types, as_array, checks_indices, result_types


class MachineCode:
    """A compiled kernel for one signature.

    A call releases the GIL, and can raise MemoryError or IndexError.
    """

    def __init__(self, function: FunctionType, object_file: bytes) -> None:
        address, self._owner = compiler.load(object_file)
        self._entry = ctypes.CFUNCTYPE(ctypes.c_int64)(address)
        self._name = f"{function.__module__}.{function.__name__}"
        self._result_types = result_types(function)
        self._last: tuple[list[weakref.ref[Any]], Any] = [], None

    def __call__(self, *arguments: Any) -> Any:
        outputs = (ctypes.c_int64 * len(self._result_types))()
        failure = self._entry(self._inputs(arguments), outputs)
        if failure == Failure.OUT_OF_MEMORY:
            raise MemoryError
        if failure == Failure.OUT_OF_RANGE:
            raise IndexError(f"an index is out of range in the kernel {self._name}")
        results = tuple(map(operator.call, self._result_types, outputs, strict=True))
        return results if len(results) > 1 else next(iter(results), None)

    def _inputs(self, arguments: tuple[Any, ...]) -> Any:
        """The arguments as words.

        They are cached, because a search resumes many times with the same arrays.
        """
        arrays, inputs = self._last
        if arrays and all(
            array() is argument for array, argument in zip(arrays, arguments, strict=True)
        ):
            return inputs

        words: list[int] = []
        for value in map(as_array, arguments):
            if isinstance(value, np.ndarray):  # The caller keeps the array alive.
                words += [value.ctypes.data, *value.shape, *value.strides]
            elif isinstance(value, np.bool_) or -(2**63) <= operator.index(value) < 2**63:
                words.append(int(value))
            else:
                # ctypes would silently truncate it.
                raise OverflowError(f"{value} does not fit into 64 bits")

        inputs = struct.pack(f"{len(words)}q", *words)
        if all(isinstance(argument, np.ndarray) for argument in arguments):
            self._last = list(map(weakref.ref, arguments)), inputs
        return inputs


def cache_name(function: FunctionType, types: Types) -> str:
    """A file name that covers everything but the sources.

    That is the types, the checks, the processor and LLVM's version.
    """
    processor = compiler.processor()
    described = function.__module__, types, checks_indices(types), processor, llvmlite.__version__
    key = hashlib.sha256(repr(described).encode())
    return f"{function.__name__}-{key.hexdigest()[:24]}.kernel"
