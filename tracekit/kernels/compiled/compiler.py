"""Compiles a kernel to an object file. Starting numba takes 0.4 s, so only this file imports it."""

from __future__ import annotations

import ctypes
import importlib
import json
import warnings
from collections.abc import Callable
from types import FunctionType
from typing import Any

import llvmlite.binding as llvm
import numba
import numpy as np

from tracekit.kernels.compiled.loader import ALIGNED, CONTIGUOUS, ENTRY, Types, as_array, parameters, resolve, target

LLVM_TYPES = {ctypes.c_void_p: "ptr", ctypes.c_int64: "i64", ctypes.c_bool: "i8"}


def jit(function: Callable[..., Any]) -> Any:
    """Wraps a kernel so that only machine code can call it. Without a Python entry point, it compiles twice as fast."""
    compiled = numba.njit(error_model="numpy", no_cpython_wrapper=True, no_cfunc_wrapper=True)(function)
    if not numba.config.DISABLE_JIT:
        template = compiled.get_call_template
        # Treat constants as ordinary numbers. Otherwise numba compiles a kernel and its callees once per constant.
        compiled.get_call_template = lambda args, kws: template([numba.types.unliteral(a) for a in args], kws)
    return compiled


def machine_code(function: FunctionType, types: Types) -> bytes:
    """A JSON line with the kernel's return type and required symbols, followed by an object file for this CPU.

    It is empty if this numba's calling convention differs from the loader's, or if it needs symbols that the loader
    lacks.
    """
    if numba.config.DISABLE_JIT:
        return b""
    compiled, signature = _twin(function), tuple(_numba_type(*one) for one in types)
    compiled.compile(signature)
    made = compiled.overloads[signature]
    module = llvm.parse_assembly(compiled.inspect_llvm(signature))
    entry, result = module.get_function(made.fndesc.llvm_func_name), made.signature.return_type
    symbols = [symbol for symbol in (*module.functions, *module.global_variables) if symbol.name[:5] != "llvm."]
    needs = [symbol.name for symbol in symbols if symbol.is_declaration]
    takes = ["ptr" if argument.type.is_pointer else str(argument.type) for argument in entry.arguments]
    if takes != [LLVM_TYPES[kind] for kind in parameters(types)] or not all(map(resolve, needs)):
        return b""
    entry.name = ENTRY
    members = result if isinstance(result, numba.types.BaseTuple) else [] if result == numba.none else [result]
    header = {"returns": ",".join(str(numba.types.unliteral(member)) for member in members), "needs": needs}
    return b"\n".join([json.dumps(header).encode(), target().emit_object(module)])


def through_numba(function: FunctionType) -> Callable[..., Any]:
    """The fallback if `machine_code` fails: the kernel with numba's own entry point, compiled again in every run."""
    if numba.config.DISABLE_JIT:
        return function
    why = f"with numba {numba.__version__} the kernel {function.__name__} is compiled in every run; please report it"
    warnings.warn(why, RuntimeWarning, stacklevel=1)
    compiled = numba.njit(error_model="numpy", nogil=True)(_twin(function).py_func)
    return lambda *arguments: compiled(*map(as_array, arguments))


def _twin(function: FunctionType) -> Any:
    file = function.__module__.rpartition(".")[2]
    return getattr(importlib.import_module(f"{__package__}.{file}"), function.__name__)


def _numba_type(kind: Any, dimensions: int | None = None, flags: int = 0) -> Any:
    scalar = numba.from_dtype(np.dtype(kind))
    if dimensions is None:
        return scalar
    return numba.types.Array(scalar, dimensions, "C" if flags & CONTIGUOUS else "A", aligned=bool(flags & ALIGNED))
