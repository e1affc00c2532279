"""The amount of memory available, so that an oversized file is refused before it brings the machine down."""

from __future__ import annotations

import os
import sys
from contextlib import suppress
from pathlib import Path

from tracekit.errors import TracekitError

CONTAINER = (Path("/sys/fs/cgroup/memory.max"), Path("/sys/fs/cgroup/memory/memory.limit_in_bytes"))
"""Where Linux publishes a container's limit. A process that exceeds it is killed without a MemoryError."""


BASE = 250_000_000
"""The bytes that Python, the libraries and the compiler take before there is any event."""


def installed() -> int:
    """Returns the memory of the machine or container in bytes, or `sys.maxsize` if the system does not say."""
    limits = [sys.maxsize]
    if "SC_PHYS_PAGES" in getattr(os, "sysconf_names", ()):
        limits.append(os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE"))
    for path in CONTAINER:
        with suppress(OSError, ValueError):  # the file says "max" if there is no limit
            limits.append(int(path.read_bytes()))
    return min(limits)


def release_freed() -> None:
    """Gives freed memory back to the system. The allocator would keep it for threads that have ended."""
    import pyarrow as pa  # The command line imports this module before it needs Arrow.

    pa.system_memory_pool().release_unused()


def too_large(at: str, found: str = "") -> TracekitError:
    """Returns error TK114."""
    return TracekitError("TK114", "this takes more memory than there is", at=at, found=found or None)
