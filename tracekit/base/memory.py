"""The available memory, so that a large run is cut or refused before it brings the machine down."""

import errno
import os
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from functools import lru_cache, wraps
from pathlib import Path
from typing import Any

lazy import psutil

from tracekit.base.threads import require_memory
from tracekit.errors import TracekitError

CONTAINER = (Path("/sys/fs/cgroup/memory.max"), Path("/sys/fs/cgroup/memory/memory.limit_in_bytes"))
"""Where Linux publishes a container's limit. A process that exceeds it is killed without a
MemoryError."""
OWN_GROUP = Path("/proc/self/cgroup")
LIMITS_V1 = ("memory.limit_in_bytes", "memory.stat")
"""The second includes the limits of groups above, which a container cannot see."""
LIMITS_V2 = ("memory.max", "memory.high")
"""A process above the second is not killed, but is throttled almost to a halt."""

BASE = 250_000_000
"""The bytes that Python, the libraries and the compiler take before there is any event."""
MINIMUM = 350_000_000
"""The least that an analysis can be limited to."""
RESERVED = 600_000_000
"""The address space that the libraries and the threads' stacks reserve without using it."""
MARGIN = 0.15
"""The share of the machine's memory that is left to others."""
# Options of glibc's allocator.
M_TRIM_THRESHOLD = -1
M_MMAP_THRESHOLD = -3
M_ARENA_MAX = -8

_keeps_freed = False
_shared_results: ContextVar[dict[object, Any] | None] = ContextVar("shared results", default=None)


class ShortageError(MemoryError):
    """An allocation that was refused in advance. Its argument is the error to show."""

    @property
    def error(self) -> TracekitError:
        """Says where and what is too large, and what to do next."""
        error: TracekitError = self.args[0]
        return error

    def __str__(self) -> str:
        return self.error.found or ""


def can_allocate(size: int) -> bool:
    """Whether this many more bytes fit the machine, the container and ``ulimit``."""
    try:
        require_memory(max(size, 1))
    except MemoryError:
        return False
    return size <= installed()


def installed() -> int:
    """Returns the machine's or container's memory in bytes."""
    return _installed(tuple(CONTAINER), OWN_GROUP, int(time.monotonic()))


@lru_cache(maxsize=1)
def _installed(container: tuple[Path, ...], own_group: Path, second: int) -> int:
    """Every small run asks several times, and a limit seldom changes.

    So the files are read once a second.
    """
    # Importing psutil would add 9 ms to every run, and it knows nothing of containers.
    if "SC_PHYS_PAGES" in getattr(os, "sysconf_names", ()):
        limits = [os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")]
    else:
        limits = [psutil.virtual_memory().total]
    for path in (*container, *_list_limit_files(container[0].parent, own_group)):
        with suppress(OSError, ValueError):  # the file says "max" if there is no limit
            limits.append(_read_limit(path))
    return min(limits)


def _list_limit_files(top: Path, own_group: Path) -> list[Path]:
    """Returns the limit files of this process's control groups, and of all groups above them."""
    lines = ["0::/"]
    with suppress(OSError):
        lines = os.fsdecode(own_group.read_bytes()).splitlines()
    files = []
    for line in lines:
        controllers, _, group = line.partition(":")[2].partition(":")
        if controllers and "memory" not in controllers.split(","):
            continue
        names = LIMITS_V1 if controllers else LIMITS_V2
        mount = top / controllers
        own = _locate_group(mount, group)
        files += [mount / folder / name for folder in (own, *own.parents) for name in names]
    return files


def _locate_group(mount: Path, group: str) -> Path:
    """Returns the folder of a group below the mount.

    A container may see only the end of the group's path there.
    """
    parts = Path(group.lstrip("/")).parts
    endings = (Path(*parts[skipped:]) for skipped in range(len(parts)))
    return next((ending for ending in endings if os.path.isdir(mount / ending)), Path())  # noqa: PTH112 (never raises)


def _read_limit(path: Path) -> int:
    text = path.read_bytes()
    if path.name == "memory.stat":
        text = text.partition(b"hierarchical_memory_limit ")[2].partition(b"\n")[0]
    return int(text)


def allowed() -> int:
    """Returns what the machine, the container and ``ulimit`` allow, less a margin."""
    return min(
        round(installed() * (1 - MARGIN)),
        _soft_limit("RLIMIT_AS") - RESERVED,
        _soft_limit("RLIMIT_DATA"),
    )


def _soft_limit(name: str) -> int:
    if sys.platform != "win32":
        with suppress(ImportError):
            import resource

            limit = resource.getrlimit(getattr(resource, name))[0]
            return sys.maxsize if limit == resource.RLIM_INFINITY else limit
    return sys.maxsize


def set_limit(size: int) -> None:
    """Makes an allocation beyond a size raise MemoryError, where the system would kill the process.

    Only on Linux. `sys.maxsize` lifts the limit.
    """
    if sys.platform == "linux":
        with suppress(ImportError):
            import resource

            soft = resource.RLIM_INFINITY if size == sys.maxsize else size
            _, hard = resource.getrlimit(resource.RLIMIT_DATA)
            resource.setrlimit(resource.RLIMIT_DATA, (soft, hard))


@contextmanager
def limited_to(size: int) -> Iterator[None]:
    """Applies `set_limit` for a while. It never raises a limit that is already set."""
    before = _soft_limit("RLIMIT_DATA")
    set_limit(min(size, before))
    try:
        yield
    finally:
        set_limit(before)


def save_address_space() -> None:
    """Under ``ulimit -v``, stops the C library from reserving 64 MB for each thread.

    Raises TracekitError TK114 if not even the libraries fit. Some of them would end the process.
    """
    if _soft_limit("RLIMIT_AS") < sys.maxsize:
        _tune_allocator(M_ARENA_MAX, 1)
    for option, name, least in (
        ("-v", "RLIMIT_AS", MINIMUM + RESERVED),
        ("-d", "RLIMIT_DATA", MINIMUM // 2),
    ):
        limit = _soft_limit(name)
        if limit < least:
            error = too_large(f"ulimit {option}", f"a limit of {limit / 1e6:,.0f} MB")
            error.want = f"at least {least / 1e6:,.0f} MB"
            raise error


def reuse_freed(kept: int = 64 << 20) -> None:
    """From now on, all threads share one heap, which keeps this many freed bytes for later arrays.

    Getting fresh pages from the system for each would take a tenth of a large analysis.
    """
    _tune_allocator(M_ARENA_MAX, 1)
    _tune_allocator(M_TRIM_THRESHOLD, kept)
    _tune_allocator(M_MMAP_THRESHOLD, 32 << 20)


def keep_freed() -> None:
    """From now on, freed memory stays in the process.

    That suits a loop which needs the same amount in every round.
    """
    global _keeps_freed
    _keeps_freed = True
    reuse_freed(1 << 30)


def _tune_allocator(option: int, value: int) -> None:
    import ctypes

    with suppress(OSError, AttributeError, TypeError):  # Only glibc has it.
        ctypes.CDLL(None).mallopt(option, value)


def is_lack_of_memory(error: BaseException) -> bool:
    """Whether an error says in some library's way that memory ran out."""
    if isinstance(error, MemoryError) or getattr(error, "errno", None) == errno.ENOMEM:
        return True
    signs = (
        "failed to map segment",
        "cannot allocate memory",
        "can't start new thread",
        "out of memory",
        "bad_alloc",
    )
    if any(sign in str(error).lower() for sign in signs):
        return True
    cause = error.__cause__ or error.__context__
    return (
        isinstance(error, OSError | ImportError) and cause is not None and is_lack_of_memory(cause)
    )


def release_freed(*, even_if_kept: bool = False) -> None:
    """Gives freed memory back to the system.

    The allocator would keep it for threads that have ended.
    """
    import pyarrow as pa  # The command line imports this module before it needs Arrow.

    if even_if_kept or not _keeps_freed:
        pa.system_memory_pool().release_unused()


@contextmanager
def sharing_results(results: dict[object, Any] | None = None) -> Iterator[None]:
    """Within the block, this thread calls a `shared` function only once for equal arguments.

    Unlike a lasting cache, it holds no large or outdated values afterward.

    results: where they are kept, if several blocks share them.
    """
    token = _shared_results.set({} if results is None else results)
    try:
        yield
    finally:
        _shared_results.reset(token)


def shared[**P, R](function: Callable[P, R]) -> Callable[P, R]:
    """Marks a function for `sharing_results`. Its arguments must be hashable."""

    @wraps(function)
    def call(*arguments: P.args, **options: P.kwargs) -> R:
        results = _shared_results.get()
        if results is None:
            return function(*arguments, **options)
        key = (function, arguments, tuple(options.items()))
        if key not in results:
            results[key] = function(*arguments, **options)
        result: R = results[key]
        return result

    return call


def too_large(at: str, found: str = "") -> TracekitError:
    """Returns error TK114."""
    return TracekitError("TK114", "not enough memory", at=at, found=found or None)
