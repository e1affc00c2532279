"""Decides whether kernels run interpreted or compiled, and caches the compiled ones (docs/decisions/0001)."""

from __future__ import annotations

import hashlib
import importlib
import os
from collections.abc import Callable
from contextlib import suppress
from functools import cache, cached_property, partial
from pathlib import Path
from types import FunctionType, ModuleType
from typing import Any, TypeVar

COMPILE_FROM = 50_000
"""The work (events, or search steps) from which it pays to load the first compiled kernel, which takes 40 ms."""
LATER_LOAD_SPEEDUP = 100
"""Each later kernel loads this many times faster."""
COMPILING = 20
"""Compiling takes seconds, so it waits until this many times `COMPILE_FROM` has been interpreted."""

F = TypeVar("F", bound=Callable[..., Any])

_loaded: dict[tuple[FunctionType, object], Callable[..., Any]] = {}
"""The compiled kernels, by plain function and argument types."""
_cache_misses: set[FunctionType] = set()
"""Cache misses; small jobs skip the lookup."""


def kernel(function: F) -> F:
    """Marks a loop over arrays. It stays a plain function unless the compiler imports its file."""
    if not function.__module__.startswith("tracekit.kernels.compiled."):
        return function
    from tracekit.kernels.compiled.compiler import jit

    return jit(function)  # type: ignore[no-any-return]


def kernels(name: str, work: int) -> Kernels:
    """The kernels and constants of a file. They run compiled if the caller's task is large enough.

    Parameters
    ----------
    name: a module in ``tracekit/kernels``.
    work: events times passes, or expected search steps, for the whole task rather than one call.
    """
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
        from tracekit.kernels.compiled.loader import MachineCode, cache_name, signature

        types = signature(arguments)
        if (function, types) not in _loaded:
            folder = cache_folder()
            path = folder and folder / cache_name(function, types)
            code = _read(path)
            if not code:
                if not self._worth_compiling:
                    _cache_misses.add(function)
                    return function(*arguments)
                from tracekit.kernels.compiled.compiler import machine_code, through_numba

                code = machine_code(function, types)
                _write(path, code)
                _cache_misses.discard(function)
            _loaded[function, types] = MachineCode(types, code) if code else through_numba(function)
        return _loaded[function, types](*arguments)

    @cached_property
    def _worth_compiling(self) -> bool:
        """Whether the work so far, in this run and earlier ones, has cost as much as compiling would.

        Future work is unknown, and with this rule nobody waits more than twice as long as necessary.
        """
        work, folder = self._work, cache_folder()
        if work >= COMPILE_FROM and folder:
            done = folder / f"{self._file.__name__}.work"
            work += int(_read(done) or 0)
            _write(done, b"%d" % work)
        return work >= COMPILING * COMPILE_FROM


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


def has_compiled() -> bool:
    """Whether the cache has compiled kernels from an earlier run."""
    folder = cache_folder()
    return folder is not None and any(folder.glob("*.kernel"))
