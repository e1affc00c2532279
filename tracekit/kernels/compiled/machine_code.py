"""Compiles a kernel to an object file with LLVM, and calls the code in such a file."""

from __future__ import annotations

import ctypes
import hashlib
import operator
import os
import weakref
from collections.abc import Iterable
from functools import cache
from types import FunctionType
from typing import Any, get_args, get_type_hints

import llvmlite
import llvmlite.binding as llvm
import numpy as np

from tracekit.kernels.compiled.failures import Failure
from tracekit.kernels.compiled.symbols import undefined_symbols

ENTRY = "tracekit_kernel"
CHECK_ALL = "TRACEKIT_CHECK_INDICES"
BYTES = (bytes, bytearray, memoryview)

Types = tuple[tuple[np.dtype[Any], int, bool] | None, ...]
"""For each argument: None for an integer; for an array its dtype, dimensions, and whether its rows are dense."""


def signature(arguments: Iterable[Any]) -> Types:
    """The argument types for which a call is compiled. All integers and truth values count as one type."""
    return tuple([
        (value.dtype, value.ndim, value.flags.c_contiguous or value.strides[-1] == value.itemsize)
        if isinstance(value, np.ndarray) else None
        for value in map(_as_array, arguments)
    ])  # fmt: skip


def _as_array(argument: Any) -> Any:
    """Views bytes as an array. Callers prefer bytes, which the interpreter indexes several times faster."""
    return np.asarray(memoryview(argument)) if isinstance(argument, BYTES) else argument


def checks_indices(types: Types) -> bool:
    """Whether a kernel with such arguments checks every index, as the interpreter does.

    One that takes bytes always does, because it parses what others wrote. The checks would slow the rest down and delay
    the first run, so they need the environment variable `CHECK_ALL`, which the tests set.
    """
    takes_bytes = any(array and array[0] == np.uint8 for array in types)
    return takes_bytes or bool(os.environ.get(CHECK_ALL))


def compile_kernel(function: FunctionType, types: Types) -> bytes:
    """An object file for this processor."""
    from tracekit.kernels.compiled.translator import translate
    from tracekit.kernels.compiled.values import INTEGER, POINTER, Array, Scalar

    number = Scalar(INTEGER)
    arguments = tuple(
        Array(array[0], array[2], Scalar(POINTER), (number,) * array[1], (number,) * array[1]) if array else number
        for array in types
    )
    machine = _target()
    header = f'target triple = "{machine.triple}"\ntarget datalayout = "{machine.target_data}"\n'
    body = translate(function, arguments, len(_result_types(function)), ENTRY, checks_indices(types))
    module = llvm.parse_assembly(header + body)
    module.verify()
    # Higher settings take twice as long to compile, and the kernels run no faster.
    options = llvm.create_pipeline_tuning_options(speed_level=1)
    options.inlining_threshold, options.loop_vectorization = 100, True
    options.loop_unrolling = options.loop_interleaving = False
    passes = llvm.create_pass_builder(machine, options)
    passes.getModulePassManager().run(module, passes)
    return bytes(machine.emit_object(module))


def _result_types(function: FunctionType) -> tuple[type, ...]:
    """`int` or `bool` for each value that the kernel returns."""
    annotation = get_type_hints(function)["return"]
    return () if annotation is type(None) else get_args(annotation) or (annotation,)


class MachineCode:
    """A compiled kernel for one signature. A call releases the GIL, and can raise MemoryError or IndexError.

    Where LLVM would end the process while it loads the code, this raises an error first.
    """

    def __init__(self, function: FunctionType, object_file: bytes) -> None:
        for name in ("PyMem_RawCalloc", "PyMem_RawFree"):
            llvm.add_symbol(name, ctypes.cast(getattr(ctypes.pythonapi, name), ctypes.c_void_p).value)
        # The engine owns the memory of the code.
        self._engine = llvm.create_mcjit_compiler(llvm.parse_assembly(""), _target())
        llvm.check_jit_execution()  # SELinux, for example, may forbid it.
        if missing := sorted(name for name in undefined_symbols(object_file) if not llvm.address_of_symbol(name)):
            raise LookupError(f"this system has no function {', '.join(missing)}")
        self._engine.add_object_file(llvm.ObjectFileRef.from_data(object_file))
        self._engine.finalize_object()
        if not (address := self._engine.get_function_address(ENTRY)):
            raise LookupError("the object file contains no kernel")
        self._entry = ctypes.CFUNCTYPE(ctypes.c_int64)(address)
        self._name = f"{function.__module__}.{function.__name__}"
        self._result_types = _result_types(function)
        self._last: tuple[list[weakref.ref[Any]], Any] = [], None

    def __call__(self, *arguments: Any) -> Any:
        outputs = (ctypes.c_int64 * len(self._result_types))()
        failure = self._entry(self._inputs(arguments), outputs)
        if failure == Failure.OUT_OF_MEMORY:
            raise MemoryError
        if failure == Failure.OUT_OF_RANGE:
            raise IndexError(f"an index is out of range in the kernel {self._name}")
        results = tuple(map(operator.call, self._result_types, outputs))
        return results if len(results) > 1 else next(iter(results), None)

    def _inputs(self, arguments: tuple[Any, ...]) -> Any:
        """The arguments as words. They are cached, because a search resumes many times with the same arrays."""
        arrays, inputs = self._last
        if arrays and all(array() is argument for array, argument in zip(arrays, arguments, strict=True)):
            return inputs
        words: list[int] = []
        for value in map(_as_array, arguments):
            if isinstance(value, np.ndarray):  # The caller keeps the array alive.
                words += [value.ctypes.data, *value.shape, *value.strides]
            elif isinstance(value, np.bool_) or -(2**63) <= operator.index(value) < 2**63:
                words.append(int(value))
            else:
                raise OverflowError(f"{value} does not fit into 64 bits")  # ctypes would silently truncate it.
        inputs = (ctypes.c_int64 * len(words))(*words)
        if all(isinstance(argument, np.ndarray) for argument in arguments):
            self._last = list(map(weakref.ref, arguments)), inputs
        return inputs


def cache_name(function: FunctionType, types: Types) -> str:
    """A file name that covers everything but the sources: the types, the checks, the processor and LLVM's version."""
    versions = llvmlite.__version__, llvm.llvm_version_info
    key = hashlib.sha256(repr((function.__module__, types, checks_indices(types), processor(), versions)).encode())
    return f"{function.__name__}-{key.hexdigest()[:24]}.kernel"


def _target() -> Any:
    """LLVM's target machine. Each engine needs its own."""
    llvm.initialize_native_target()
    llvm.initialize_native_asmprinter()
    triple, cpu, features = processor()
    reloc = "static" if triple.startswith("x86") else "pic" if triple.startswith("powerpc") else "default"
    return llvm.Target.from_triple(triple).create_target_machine(cpu, features, 2, reloc, "jitdefault", jit=True)


@cache
def processor() -> tuple[str, str, str]:
    """LLVM's names for the platform, the processor and its features."""
    try:
        features = llvm.get_host_cpu_features().flatten()
    except RuntimeError:  # LLVM cannot detect them on every system.
        features = ""
    return llvm.get_process_triple(), llvm.get_host_cpu_name(), features
