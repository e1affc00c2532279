"""x"""

from __future__ import annotations

import re


def strip_colours(data: bytes) -> bytes:
    """Removes the ANSI escape sequences that color a terminal's output."""
    return re.sub(rb"\x1b\[[0-9;]*m", b"", data) if b"\x1b" in data else data
