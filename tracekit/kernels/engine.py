"""Decides whether kernels run interpreted or compiled.

Small jobs run interpreted, because compiling would take longer than the job. A large job, or many small ones that add
up, gets machine code. If compiling or loading fails, kernels run interpreted and a note says why.
"""

from __future__ import annotations

import importlib
import threading
from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from functools import cache, partial
from types import FunctionType, ModuleType
from typing import Any, TypeVar

from tracekit.base.threads import require_memory
from tracekit.kernels.compiled.widening import interpret

COMPILE_FROM = 50_000
"""The work (events, or search steps) from which it pays to compile a kernel, or to start LLVM to load one."""
LOAD_FROM = 500
"""The work from which it pays to load a compiled kernel, if LLVM is not needed or has started."""
MANY_TASKS = 10
"""Smaller tasks, such as one for each key, are compiled once they add up to this many times `COMPILE_FROM`."""

LLVM_BYTES = 64 << 20
"""What loading LLVM, or compiling a kernel, may allocate. LLVM ends the process if it cannot."""
LLVM_LIBRARY_BYTES = 256 << 20
"""More than the size of LLVM's library. If this much is free, a lack of memory did not keep it from loading."""

F = TypeVar("F", bound=Callable[..., Any])

_loaded: dict[tuple[FunctionType, object], Callable[..., Any]] = {}
"""The compiled kernels, by plain function and argument types. One that cannot be compiled stands for itself."""
_cache_misses: set[FunctionType] = set()
"""Cache misses; small jobs skip the lookup."""
_interpreted: Counter[str] = Counter()
"""The work of the smaller tasks so far, by file."""
_loading = threading.Lock()


def kernel(function: F) -> F:
    """Marks a function that is written in the language of kernels."""
    return function


def kernels(name: str, work: int) -> Kernels:
    """The kernels and constants of a file. They run compiled if the caller's task is large enough.

    Parameters
    ----------
    name: a module in ``tracekit/kernels``.
    work: events times passes, or expected search steps, for the whole task rather than one call.
    """
    if LOAD_FROM <= work < COMPILE_FROM:
        _interpreted[name] += work
        work = COMPILE_FROM if _interpreted[name] >= MANY_TASKS * COMPILE_FROM else work
    return Kernels(importlib.import_module(f"tracekit.kernels.{name}"), work)


class Kernels:
    """The kernels of one file, for one task. A compiled call costs at least 20 µs, so use it only for whole loops."""

    def __init__(self, file: ModuleType, work: int) -> None:
        self._file, self._work = file, work

    def __getattr__(self, name: str) -> Any:
        member = getattr(self._file, name)
        if not isinstance(member, FunctionType):
            return member
        return partial(self._call if self._pays(member) else interpret, member)

    def _pays(self, function: FunctionType) -> bool:
        if self._work >= COMPILE_FROM:
            return True
        if self._work < LOAD_FROM or function in _cache_misses:
            return False
        return bool(_loaded) or _loads_without_llvm()

    def _call(self, function: FunctionType, *arguments: Any) -> Any:
        with _loading:
            chosen = self._choose(function, arguments) if _loads_without_llvm() or _has_llvm() else function
        return interpret(function, *arguments) if chosen is function else chosen(*arguments)

    def _choose(self, function: FunctionType, arguments: tuple[Any, ...]) -> Callable[..., Any]:
        from tracekit.kernels.compiled.signatures import signature

        types = signature(arguments)
        if (function, types) not in _loaded:
            try:
                compiled = _load(function, types, may_compile=self._work >= COMPILE_FROM)
            except Exception as error:
                if self._work < COMPILE_FROM:  # The interpreter is fast enough, so there is nothing to report.
                    return function
                _report_failure(error)
                compiled = function
            if compiled is None:
                _cache_misses.add(function)
                return function
            _cache_misses.discard(function)
            _loaded[function, types] = compiled
        return _loaded[function, types]


def _load(function: FunctionType, types: Any, may_compile: bool) -> Callable[..., Any] | None:
    """The machine code from the cache, or else from the compiler."""
    from tracekit.kernels.compiled import cache
    from tracekit.kernels.compiled.machine_code import MachineCode, cache_name

    name = cache_name(function, types)
    if code := cache.read(name):
        with suppress(Exception):  # Compiling it again may help, and fails in the same way if not.
            return MachineCode(function, code)
    if not may_compile:
        return None
    if not _has_llvm():
        return function
    from tracekit.kernels.compiled.compiler import compile_kernel

    require_memory(LLVM_BYTES)
    code = compile_kernel(function, types)
    compiled = MachineCode(function, code)
    cache.write(name, code)
    return compiled


def _loads_without_llvm() -> bool:
    from tracekit.kernels.compiled import linker

    return linker.is_supported()


@cache
def _has_llvm() -> bool:
    """Loads LLVM, and returns whether it works here."""
    require_memory(LLVM_BYTES)
    try:
        from tracekit.kernels.compiled.self_test import require_working

        require_working()
    except Exception as error:
        _report_failure(error)
        return False
    return True


def _report_failure(error: Exception) -> None:
    """Says that kernels run interpreted, and why. Raises MemoryError if the cause may be a lack of memory."""
    from tracekit.kernels.compiled.cache import say_once

    if isinstance(error, MemoryError):
        raise error
    require_memory(LLVM_LIBRARY_BYTES)
    reason = str(error).strip().partition("\n")[0] or type(error).__name__
    say_once(f"tracekit cannot use machine code here ({reason}). It uses Python instead, which is much slower.")
