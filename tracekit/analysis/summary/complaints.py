"""Tells a line that reports a failure from one that denies it, such as ``err=<nil>``."""

from __future__ import annotations

import pyarrow as pa

from tracekit.base.arrays import Bool
from tracekit.english.trouble import FAILURE, NO_FAILURE
from tracekit.trace.columns import matching


def find_complaints(lines: pa.Array, failure: str = FAILURE) -> Bool:
    """Returns which lines have a word of failure that they do not deny."""
    import pyarrow.compute as pc

    complains = matching(lines, failure).copy()
    without_denials = pc.replace_substring_regex(lines.filter(complains), NO_FAILURE, "")
    complains[complains] = matching(without_denials, failure)
    return complains
