"""Whether kernels run interpreted or compiled, and where compiled ones are kept (docs/decisions/0001)."""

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
"""Total work (events, or steps of a search) from which it pays to load the first compiled kernel, in about 40 ms."""
FURTHER = 100
"""Each further one is loaded so many times faster."""
COMPILING = 20
"""So many times `COMPILE_FROM` is done without compiled code before it is made, which takes some seconds."""

F = TypeVar("F", bound=Callable[..., Any])

_loaded: dict[tuple[FunctionType, object], Callable[..., Any]] = {}
"""Compiled kernels, by the plain function and the types of its arguments."""
_missed: set[FunctionType] = set()
"""Kernels that did not lie ready. Little work does not look for them again."""


def kernel(function: F) -> F:
    """Marks a loop over arrays. It stays a plain function, except where the compiler imports its file."""
    if not function.__module__.startswith("tracekit.kernels.compiled."):
        return function
    from tracekit.kernels.compiled.compiler import jit

    return jit(function)  # type: ignore[no-any-return]


def kernels(name: str, work: int) -> Kernels:
    """The kernels and constants of a file, compiled where the total work of the caller's whole task is worth it.

    Parameters
    ----------
    name: file under ``tracekit/kernels``, without ending.
    work: events times passes, or expected search steps, of the whole task and not of one call.
    """
    return Kernels(importlib.import_module(f"tracekit.kernels.{name}"), work)


class Kernels:
    """A file of kernels for one task. A compiled call takes 20 µs and more: it is for loops, not for single values."""

    def __init__(self, file: ModuleType, work: int) -> None:
        self._file, self._work = file, work

    def __getattr__(self, name: str) -> Any:
        found = getattr(self._file, name)
        if not isinstance(found, FunctionType):
            return found
        pays = self._work * (FURTHER if _loaded and found not in _missed else 1) >= COMPILE_FROM
        return partial(self._call, found) if pays else found

    def _call(self, function: FunctionType, *arguments: Any) -> Any:
        from tracekit.kernels.compiled.loader import MachineCode, cache_name, signature

        types = signature(arguments)
        if (function, types) not in _loaded:
            folder = cache_folder()
            path = folder and folder / cache_name(function, types)
            code = _read(path)
            if not code:
                if not self._worth_compiling:
                    _missed.add(function)
                    return function(*arguments)
                from tracekit.kernels.compiled.compiler import machine_code, through_numba

                code = machine_code(function, types)
                _write(path, code)
                _missed.discard(function)
            _loaded[function, types] = MachineCode(types, code) if code else through_numba(function)
        return _loaded[function, types](*arguments)

    @cached_property
    def _worth_compiling(self) -> bool:
        """Nobody knows how much work is still to come. So it is added up, in this run and those before, and kernels are
        compiled once that would have cost as much: nobody ever waits for more than twice what was needed."""
        work, folder = self._work, cache_folder()
        if work >= COMPILE_FROM and folder:
            done = folder / f"{self._file.__name__}.work"
            work += int(_read(done) or 0)
            _write(done, b"%d" % work)
        return work >= COMPILING * COMPILE_FROM


def _read(path: Path | None) -> bytes | None:
    """What `_write` wrote; None if it is missing or damaged. Damaged machine code would crash the process."""
    try:
        data = path.read_bytes() if path else b""
    except OSError:
        return None
    return data[32:] if data[:32] == hashlib.sha256(data[32:]).digest() else None


def _write(path: Path | None, data: bytes) -> None:
    """Without a lock: what a full disk or another process spoils is made again."""
    if path:
        with suppress(OSError):
            path.write_bytes(hashlib.sha256(data).digest() + data)


def cache_folder() -> Path | None:
    """The folder of compiled kernels, made if need be; None where no private folder can be written."""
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
    except (OSError, RuntimeError):  # a user without a home
        return None
    owned = not hasattr(os, "getuid") or folder.stat().st_uid == os.getuid()
    return folder if owned and os.access(folder, os.W_OK) else None


def has_compiled() -> bool:
    """Whether compiled kernels lie ready from an earlier run."""
    folder = cache_folder()
    return folder is not None and any(folder.glob("*.kernel"))
