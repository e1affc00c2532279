"""Decides whether kernels run interpreted or compiled, and caches the compiled ones (docs/decisions/0001)."""

from __future__ import annotations

import hashlib
import importlib
import os
import threading
from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from functools import cache, partial
from pathlib import Path
from types import FunctionType, ModuleType
from typing import Any, TypeVar

from tracekit.base.threads import require_memory

COMPILE_FROM = 50_000
"""The work (events, or search steps) from which it pays to compile a kernel, or to load the first compiled one."""
LATER_LOAD_SPEEDUP = 100
"""Each later kernel loads this many times faster."""
MANY_TASKS = 10
"""Smaller tasks, such as one for each key, are compiled once they add up to this many times `COMPILE_FROM`."""

LLVM_BYTES = 64 << 20
"""What loading LLVM, or compiling a kernel, may allocate. LLVM ends the process if it cannot."""

F = TypeVar("F", bound=Callable[..., Any])

_loaded: dict[tuple[FunctionType, object], Callable[..., Any]] = {}
"""The compiled kernels, by plain function and argument types."""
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
    if work < COMPILE_FROM <= work * LATER_LOAD_SPEEDUP:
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
        pays = self._work * (LATER_LOAD_SPEEDUP if _loaded and member not in _cache_misses else 1) >= COMPILE_FROM
        return partial(self._call, member) if pays else member

    def _call(self, function: FunctionType, *arguments: Any) -> Any:
        if not _loaded:
            require_memory(LLVM_BYTES)
        from tracekit.kernels.compiled.machine_code import MachineCode, cache_name, compile_kernel, signature

        types = signature(arguments)
        with _loading:
            if (function, types) not in _loaded:
                folder = cache_folder()
                path = folder and folder / cache_name(function, types)
                code = _read(path)
                if not code and self._work >= COMPILE_FROM:
                    require_memory(LLVM_BYTES)
                    code = compile_kernel(function, types)
                    _write(path, code)
                if code:
                    _loaded[function, types] = MachineCode(function, code)
                    _cache_misses.discard(function)
                else:
                    _cache_misses.add(function)
        return _loaded.get((function, types), function)(*arguments)


def _read(path: Path | None) -> bytes | None:
    """Reads what `_write` wrote; None if it is missing or damaged. Damaged machine code would crash the process."""
    try:
        data = path.read_bytes() if path else b""
    except OSError:
        return None
    return data[32:] if data[:32] == hashlib.sha256(data[32:]).digest() else None


def _write(path: Path | None, data: bytes) -> None:
    """Writes data with a checksum. No lock is needed, because a damaged file is simply rebuilt."""
    if path:
        with suppress(OSError):
            path.write_bytes(hashlib.sha256(data).digest() + data)


def cache_folder() -> Path | None:
    """The cache folder for compiled kernels, created if needed; None if no private folder is writable."""
    base = os.environ.get("TRACEKIT_CACHE") or os.environ.get("XDG_CACHE_HOME") or "~/.cache"
    return _private_folder(base)


@cache
def _private_folder(base: str) -> Path | None:
    sources = hashlib.sha256()
    for path in sorted(Path(__file__).parent.rglob("*.py")):
        sources.update(path.name.encode() + b"\0" + path.read_bytes() + b"\0")
    try:
        folder = Path(base).expanduser().absolute() / "tracekit" / f"kernels-{sources.hexdigest()[:16]}"
        folder.mkdir(parents=True, exist_ok=True, mode=0o700)
    except (OSError, RuntimeError):  # The user may have no home folder.
        return None
    owned = not hasattr(os, "getuid") or folder.stat().st_uid == os.getuid()
    return folder if owned and os.access(folder, os.W_OK) else None
