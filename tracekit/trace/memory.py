"""What there is of memory: a file that needs more must not take the machine with it."""

from __future__ import annotations

import os
import sys
from contextlib import suppress
from pathlib import Path

from tracekit.errors import TracekitError

CONTAINER = (Path("/sys/fs/cgroup/memory.max"), Path("/sys/fs/cgroup/memory/memory.limit_in_bytes"))
"""Where Linux tells a container its limit. Beyond it a process gets no MemoryError, but is killed."""


def installed() -> int:
    """Bytes of memory of the machine or container; where the system does not say, as many as there may ever be."""
    limits = [sys.maxsize]
    if "SC_PHYS_PAGES" in getattr(os, "sysconf_names", ()):
        limits.append(os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE"))
    for path in CONTAINER:
        with suppress(OSError, ValueError):  # "max"
            limits.append(int(path.read_bytes()))
    return min(limits)


def too_large(at: str, found: str = "") -> TracekitError:
    """TK114."""
    return TracekitError("TK114", "this takes more memory than there is", at=at, found=found or None)
