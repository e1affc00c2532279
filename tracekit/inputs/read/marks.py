"""Finds the *marks* in a server's log: the lines that say that it starts, stops or cannot serve."""

from collections.abc import Iterator, Mapping

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, concat
from tracekit.base.arrow_functions import match_regex
from tracekit.inputs.parse.regex.captures import extract_groups
from tracekit.trace.columns import numbers_of

SECOND_OF_LINE = r'(?P<second>\d\d:\d\d:\d\d|"ts": ?\d+)'
FLOOD = 10
"""More lines than this with one meaning in one second are a flood."""


def find_marks(
    lines: pa.Array, patterns: Mapping[str, str], *, unless: str
) -> Iterator[tuple[int, str]]:
    """Yields the position and the meaning of each line that matches an RE2 pattern. O(bytes).

    patterns: by meaning. If several match a line, the last one counts.
    unless: matches a damaged line that a safety check may need, which a mark must not hide.
    """
    rows = np.flatnonzero(numbers_of(match_regex(lines, "|".join(patterns.values()))))
    rows = rows[~numbers_of(match_regex(lines.take(rows), unless))]
    if not len(rows):
        return
    texts = lines.take(rows)
    codes = np.zeros(len(rows), np.int64)
    for code, pattern in enumerate(patterns.values()):
        codes[numbers_of(match_regex(texts, pattern))] = code

    meanings = list(patterns)
    is_kept = ~_is_inside_flood(texts, codes)
    for row, code in zip(rows[is_kept].tolist(), codes[is_kept].tolist(), strict=True):
        yield row, meanings[code]


def _is_inside_flood(texts: pa.Array, codes: Int64) -> Bool:
    """Which lines lie between the first and the last line of a flood."""
    stamps = pc.struct_field(extract_groups(texts, SECOND_OF_LINE), [0])
    second = numbers_of(pc.dictionary_encode(stamps).indices.fill_null(-1))
    repeats = (np.diff(second) == 0) & (np.diff(codes) == 0) & (second[1:] >= 0)
    follows_same = concat(False, repeats)
    precedes_same = concat(repeats, False)
    burst = np.cumsum(~follows_same)
    is_flood = np.bincount(burst)[burst] > FLOOD
    is_inside: Bool = is_flood & follows_same & precedes_same
    return is_inside
