"""A compact set of message ids.

Most ids end with a counter, so they form a few ranges of consecutive numbers.
"""

import numpy as np
import pyarrow as pa
lazy import pyarrow.compute as pc

from tracekit.analysis.parts.splitter import hash_strings
from tracekit.base.arrays import Bool, Int64, concat, unique
from tracekit.trace.columns import Column

COUNTER = r"(?s)^(?P<stem>.*?)(?P<counter>(?:[1-9][0-9]{0,17})?)$"


def number_ids(ids: Column, rows: Int64) -> Int64:
    """A number for the id of each row.

    A string gets the hash of its stem, plus the counter at its end.
    """
    if ids.texts is None:
        return ids.array[rows].astype(np.int64)
    parts = pc.extract_regex(ids.texts.take(pa.array(ids.array[rows])), COUNTER)
    digits = pc.utf8_lpad(parts.field("counter"), 1, "0")
    numbers: Int64 = hash_strings(parts.field("stem")) + digits.cast(pa.int64()).to_numpy()
    return numbers


def are_in_ranges(numbers: Int64, ranges: Int64) -> Bool:
    """Which numbers lie in one of the ranges.

    ranges: the first and last number of each, in ascending order.
    """
    firsts = ranges[::2]
    lasts = ranges[1::2]
    ranges_begun = np.searchsorted(firsts, numbers, side="right")
    ranges_ended = np.searchsorted(lasts, numbers, side="left")
    return ranges_begun > ranges_ended


def add_to_ranges(numbers: Int64, ranges: Int64) -> Int64:
    """Returns the ranges with some more numbers. O(n log n + ranges)."""
    numbers = unique(numbers[~are_in_ranges(numbers, ranges)])
    if not len(numbers):
        return ranges
    places = np.searchsorted(ranges[::2], numbers)
    firsts = np.insert(ranges[::2], places, numbers)
    lasts = np.insert(ranges[1::2], places, numbers)
    is_apart = firsts[1:] != lasts[:-1] + 1
    firsts = firsts[concat(True, is_apart)]
    lasts = lasts[concat(is_apart, True)]
    return np.column_stack([firsts, lasts]).reshape(-1)
