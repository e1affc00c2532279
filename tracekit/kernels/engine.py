"""Decides whether kernels run interpreted or compiled.

A kernel is compiled if that takes less time than interpreting its job, so a long kernel needs a
larger job than a short one. It is also compiled once its smaller jobs have added up, in this run or
in earlier ones. Even a cached kernel needs LLVM, so a process with only a few small jobs interprets
them and never opens the cache.

The choice never changes a result. If compiling or loading fails, kernels run interpreted and a note
says why.
"""

import importlib
import os
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from functools import cache, partial
from types import FunctionType, ModuleType
from typing import Any

from tracekit.base.threads import require_memory
from tracekit.kernels.compiled.widening import interpret

COMPILE_FROM = 50_000
"""The work (events, or search steps) from which it pays to start LLVM, and to compile a kernel of
`TYPICAL_BYTECODE`."""
TYPICAL_BYTECODE = 2000
"""The time to compile a kernel grows in proportion to the bytes of its bytecode."""
OVERHEAD_BYTECODE = 400
"""Even an empty kernel takes as long as this many bytes would."""
LOAD_SPEEDUP = 1000
"""Loading a compiled kernel is this many times faster, once LLVM has started."""
JOBS_PER_RUN = 10
"""A run has about this many jobs of a similar size, which share the cost of starting LLVM."""
START_MS = 150
"""About how much processor time it takes to start LLVM and to load a run's kernels."""
COMPILE_AFTER_MS = 250
"""Once interpreting a kernel has taken this much processor time, it is compiled even if LLVM must
start for it."""
WORK_PER_MS = 1000
"""About how much work the interpreter does in a millisecond."""

LLVM_BYTES = 64 << 20
"""What loading LLVM, or compiling a kernel, may allocate. LLVM ends the process if it cannot."""
LLVM_LIBRARY_BYTES = 256 << 20
"""More than the size of LLVM's library. If this much is free, a lack of memory did not keep it from
loading."""


_loaded: dict[tuple[FunctionType, object], Callable[..., Any]] = {}
"""The compiled kernels, by plain function and argument types. One that cannot be compiled stands
for itself."""
_cache_misses: set[tuple[FunctionType, object]] = set()
"""Small jobs do not look these up again."""
_interpreted_ms: dict[FunctionType, float] = {}
"""How long each kernel has been interpreted for jobs that are worth loading it for, including
earlier runs."""
_small_jobs_ms = 0.0
"""How long this process has interpreted kernels without opening the cache."""
_loading = threading.Lock()


def _expect_many_jobs() -> None:
    """Lets small jobs use the cache at once. Workers are forked only if there is much to do."""
    global _small_jobs_ms
    _small_jobs_ms = START_MS


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_expect_many_jobs)


def kernel[F: Callable[..., Any]](function: F) -> F:
    """Marks a function that is written in the language of kernels."""
    return function


def hot_kernel[F: Callable[..., Any]](function: F) -> F:
    """Marks a kernel that gains much from vector instructions or from optimized loops.

    It takes twice as long to compile, so measure first.
    """
    vars(function)["is_hot"] = True
    return function


def has_started_llvm() -> bool:
    """Whether some kernel is loaded. Loading another one then costs little."""
    return bool(_loaded)


def kernels(name: str, work: int) -> Kernels:
    """The kernels and constants of a file. They run compiled if the caller's task is large enough.

    Parameters
    ----------
    name: a module in ``tracekit/kernels``, such as ``order.events``.
    work: events times passes, or expected search steps, for the whole task rather than one call.
    """
    return Kernels(importlib.import_module(f"tracekit.kernels.{name}"), work)


class Kernels:
    """The kernels of one file, for one task.

    A compiled call costs at least 20 µs, so use it only for whole loops.
    """

    def __init__(self, file: ModuleType, work: int) -> None:
        self._file = file
        self._work = work

    def __getattr__(self, name: str) -> Any:
        member = getattr(self._file, name)
        if not isinstance(member, FunctionType):
            return member
        is_worth_loading = self._work * LOAD_SPEEDUP >= COMPILE_FROM
        return partial(self._call if is_worth_loading else interpret, member)

    def _call(self, function: FunctionType, *arguments: Any) -> Any:
        global _small_jobs_ms
        if self._is_too_small_for_llvm():
            result, milliseconds = _interpret_timed(function, arguments)
            _small_jobs_ms += milliseconds
            return result

        with _loading:
            chosen = self._choose(function, arguments)
        if chosen is not function:
            return chosen(*arguments)
        result, milliseconds = _interpret_timed(function, arguments)
        _add_interpreted(function, milliseconds)
        return result

    def _is_too_small_for_llvm(self) -> bool:
        if _loaded or _small_jobs_ms >= START_MS:
            return False
        return self._work * JOBS_PER_RUN < COMPILE_FROM

    def _choose(self, function: FunctionType, arguments: tuple[Any, ...]) -> Callable[..., Any]:
        from tracekit.kernels.compiled.signatures import signature

        key = function, signature(arguments)
        if key in _loaded:
            return _loaded[key]
        may_use_llvm = bool(_loaded) or self._work >= COMPILE_FROM
        interpreted_ms = _time_interpreted(function)
        repays = self._work + WORK_PER_MS * interpreted_ms >= repaying_work(function)
        may_compile = (may_use_llvm and repays) or interpreted_ms >= COMPILE_AFTER_MS
        may_load = may_use_llvm and key not in _cache_misses
        if not (may_compile or may_load) or not _has_llvm():
            return function

        try:
            compiled = _load(*key, may_compile)
        except Exception as error:
            compiled = None
            # Otherwise the interpreter is fast enough, and there is nothing to report.
            if may_compile:
                _report_failure(error)
                compiled = function

        if compiled is None:
            _cache_misses.add(key)
            return function
        _loaded[key] = compiled
        return compiled


def _interpret_timed(function: FunctionType, arguments: tuple[Any, ...]) -> tuple[Any, float]:
    """Returns a kernel's result, and the milliseconds of processor time that it took."""
    started = time.thread_time()
    result = interpret(function, *arguments)
    return result, 1000 * (time.thread_time() - started)


def repaying_work(function: FunctionType) -> int:
    """The work for which interpreting a kernel takes about as long as compiling it."""
    return COMPILE_FROM * (OVERHEAD_BYTECODE + _count_bytecode(function)) // TYPICAL_BYTECODE


@cache
def _count_bytecode(function: FunctionType) -> int:
    return sum(len(part.__code__.co_code) for part in _with_callees(function))


@cache
def _with_callees(function: FunctionType) -> frozenset[FunctionType]:
    named = (function.__globals__.get(name) for name in function.__code__.co_names)
    callees = (value for value in named if isinstance(value, FunctionType))
    return frozenset([function]).union(*map(_with_callees, callees))


def _time_interpreted(function: FunctionType) -> float:
    from tracekit.kernels.compiled import cache

    if function not in _interpreted_ms:
        _interpreted_ms[function] = cache.tally(_tally_name(function))
    return _interpreted_ms[function]


def _add_interpreted(function: FunctionType, milliseconds: float) -> None:
    from tracekit.kernels.compiled import cache

    before = _time_interpreted(function)
    after = _interpreted_ms[function] = min(before + milliseconds, COMPILE_AFTER_MS)
    if int(after) > int(before):
        cache.add_to_tally(_tally_name(function), int(after) - int(before))


def _tally_name(function: FunctionType) -> str:
    return f"{function.__module__}.{function.__name__}.interpreted"


def _load(function: FunctionType, types: Any, may_compile: bool) -> Callable[..., Any] | None:
    """The machine code from the cache, or else from the compiler."""
    from tracekit.kernels.compiled import cache
    from tracekit.kernels.compiled.compiler import compile_kernel
    from tracekit.kernels.compiled.machine_code import MachineCode, cache_name

    name = cache_name(function, types)
    if code := cache.read(name):
        with suppress(Exception):  # Compiling it again may help, and fails in the same way if not.
            return MachineCode(function, code)
    if not may_compile:
        return None

    require_memory(LLVM_BYTES)
    code = compile_kernel(function, types)
    compiled = MachineCode(function, code)
    cache.write(name, code)
    return compiled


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
    """Says that kernels run interpreted, and why.

    Raises MemoryError if the cause may be a lack of memory.
    """
    from tracekit.kernels.compiled.cache import say_once

    if isinstance(error, MemoryError):
        raise error
    require_memory(LLVM_LIBRARY_BYTES)
    reason = str(error).strip().partition("\n")[0] or type(error).__name__
    say_once(
        f"tracekit cannot use machine code here ({reason}). "
        "It uses Python instead, which is much slower."
    )
