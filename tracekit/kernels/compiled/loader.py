"""Runs the object file of a kernel without importing numba.

numba compiles a function to ``int32 f(result *, exception **, arguments...)``. An array is passed as its owner, parent,
size, item size, data, shape and strides. The compiler checks every kernel against `parameters`.
"""

from __future__ import annotations

import ctypes
import hashlib
import json
import operator
import os
import pickle
import platform
import sys
import weakref
from collections.abc import Iterable, Iterator
from functools import cache
from importlib.machinery import PathFinder
from importlib.util import find_spec, module_from_spec
from pathlib import Path
from types import FunctionType
from typing import Any

import llvmlite.binding as llvm
import numpy as np

ENTRY = "tracekit_kernel"
RETURNED, RETURNED_NONE = 0, -2
POINTER, INTEGER = ctypes.c_void_p, ctypes.c_int64
FLAGS, BYTES = (bool, np.bool_), (bytes, bytearray, memoryview)
CONTIGUOUS, ALIGNED = 0x1, 0x100
"""NumPy's array flags."""

Types = tuple[tuple[Any, ...], ...]
"""For each argument: ``("int64",)``, ``("bool",)``, or an array's dtype, dimensions and flags."""


def signature(arguments: Iterable[Any]) -> Types:
    """The argument types for which a call is compiled.

    Every distinct signature costs a compilation, so all integer widths count as one type. So do bytes and byte arrays,
    whether writable or not.
    """
    return tuple([
        (value.dtype, value.ndim, value.flags.num & (CONTIGUOUS | ALIGNED)) if isinstance(value, np.ndarray)
        else ("bool",) if isinstance(value, FLAGS) else ("int64",)
        for value in map(as_array, arguments)
    ])  # fmt: skip


def as_array(argument: Any) -> Any:
    """Views bytes as an array. Callers prefer bytes, which the interpreter indexes several times faster."""
    return np.asarray(memoryview(argument)) if isinstance(argument, BYTES) else argument


def parameters(types: Types) -> Iterator[Any]:
    """The C types of the parameters of a compiled kernel."""
    yield from (POINTER, POINTER)
    for kind, *shape in types:
        if shape:
            yield from (POINTER, POINTER, INTEGER, INTEGER, POINTER, *[INTEGER] * (2 * shape[0]))
        else:
            yield ctypes.c_bool if kind == "bool" else INTEGER


def _flatten(arguments: Iterable[Any]) -> Iterator[Any]:
    for value in map(as_array, arguments):
        if isinstance(value, np.ndarray):  # No owner is needed, because the caller keeps the array alive.
            yield from (None, None, value.size, value.itemsize, value.ctypes.data, *value.shape, *value.strides)
        elif isinstance(value, np.bool_) or -(2**63) <= operator.index(value) < 2**63:
            yield int(value)
        else:
            raise OverflowError(f"{value} does not fit into 64 bits")  # ctypes would silently truncate it.


class _Raised(ctypes.Structure):
    _fields_ = (("pickled", POINTER), ("size", ctypes.c_int32))


class MachineCode:
    """A compiled kernel for one signature. A call can raise MemoryError."""

    def __init__(self, types: Types, code: bytes) -> None:
        line, _, object_file = code.partition(b"\n")
        header = json.loads(line)
        self._returns = np.dtype(header["returns"], align=True) if header["returns"] else None
        # The engine owns the memory of the code.
        self._engine = llvm.create_mcjit_compiler(llvm.parse_assembly(""), target())
        for name in header["needs"]:
            llvm.add_symbol(name, resolve(name))
        self._engine.add_object_file(llvm.ObjectFileRef.from_data(object_file))
        self._engine.finalize_object()
        self._parameters = list(parameters(types))
        self._entry = ctypes.CFUNCTYPE(ctypes.c_int32)(self._engine.get_function_address(ENTRY))
        self._last: tuple[list[weakref.ref[Any]], list[Any]] = [], []

    def __call__(self, *arguments: Any) -> Any:
        result = np.zeros((), np.intp if self._returns is None else self._returns)
        raised = ctypes.POINTER(_Raised)()
        status = self._entry(POINTER(result.ctypes.data), ctypes.byref(raised), *self._convert(arguments))
        if status not in (RETURNED, RETURNED_NONE):
            error, texts, _ = pickle.loads(ctypes.string_at(raised[0].pickled, raised[0].size))
            raise error(*texts or ())
        return None if self._returns is None else result.item()

    def _convert(self, arguments: tuple[Any, ...]) -> list[Any]:
        """Converts the arguments for C, and caches them because a search resumes many times with the same arrays."""
        arrays, values = self._last
        if arrays and all(array() is argument for array, argument in zip(arrays, arguments, strict=True)):
            return values
        values = list(map(operator.call, self._parameters[2:], _flatten(arguments)))
        if all(isinstance(argument, np.ndarray) for argument in arguments):
            self._last = list(map(weakref.ref, arguments)), values
        return values


def cache_name(function: FunctionType, types: Types) -> str:
    """A file name that covers everything but the sources: the types, the CPU, the compiler and its settings."""
    key = hashlib.sha256(repr((function.__module__, types, _processor(), _compiler())).encode())
    return f"{function.__name__}-{key.hexdigest()[:24]}.kernel"


def target() -> Any:
    """LLVM's target machine with numba's settings. Each engine needs its own."""
    llvm.initialize_native_target()
    llvm.initialize_native_asmprinter()
    triple, cpu, features = _processor()
    reloc = "static" if triple.startswith("x86") else "pic" if triple.startswith("powerpc") else "default"
    return llvm.Target.from_triple(triple).create_target_machine(cpu, features, 3, reloc, "jitdefault", jit=True)


@cache
def _processor() -> tuple[str, str, str]:
    try:
        features = llvm.get_host_cpu_features().flatten()
    except RuntimeError:  # LLVM cannot detect them on every system.
        features = ""
    return llvm.get_process_triple(), llvm.get_host_cpu_name(), features


@cache
def _compiler() -> tuple[object, ...]:
    settings = sorted(item for item in os.environ.items() if item[0].startswith("NUMBA_"))
    release = [path.read_bytes() for path in _numba_folder().glob("_version.py")]
    return release, llvm.llvm_version_info, platform.python_version(), settings


def resolve(symbol: str) -> int:
    """The address of one of numba's allocator functions, or 0. Kernels call no other external function."""
    return _allocator().get(symbol.removeprefix("NRT_"), 0)


@cache
def _allocator() -> dict[str, int]:
    """Loads numba's allocator, a small extension module, without the rest of its package."""
    module = sys.modules.get("numba.core.runtime._nrt_python")  # Loading it again would reset it.
    spec = PathFinder.find_spec("_nrt_python", [str(_numba_folder() / "core" / "runtime")])
    if module is None and spec is not None:
        module = module_from_spec(spec)
        # numba does the same, and it may start while a kernel runs.
        getattr(module, "memsys_use_cpython_allocator", bool)()
    return getattr(module, "c_helpers", {})


def _numba_folder() -> Path:
    spec = find_spec("numba")
    assert spec and spec.origin, "numba is a dependency"
    return Path(spec.origin).parent
