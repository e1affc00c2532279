"""Where a regular expression matches in a whole text, as arrays."""

from __future__ import annotations

import re
from itertools import accumulate, pairwise

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Int64
from tracekit.base.immutable import immutable
from tracekit.base.threads import parallel_map
from tracekit.errors import TracekitError
from tracekit.formats.expressions import Expression
from tracekit.formats.text import Rejects, offsets_of
from tracekit.trace.columns import Column, from_arrow

BATCH = 1 << 16
MARK = b"\1"
MOST_GROUPS = 9
PIECE, OVERLAP = 1 << 23, 1 << 18
"""Bytes of a long text that one processor searches at a time, and how far it looks into the next piece."""


@immutable
class Found:
    """The matches of an expression, but for matches of nothing.

    Attributes
    ----------
    spans: int64, shape (n, 2): where each match stands in the text that was searched.
    text: what the groups found, back to back with other things.
    groups: for each named group int64, shape (n, 2): where in `text` its finds stand.
    """

    spans: Int64
    text: memoryview
    groups: dict[str, Int64]

    def of(self, group: str, match: int) -> bytes:
        """What a group found in one match."""
        begin, end = self.groups[group][match].tolist()
        return bytes(self.text[begin:end])


def find_marked(expression: Expression, data: bytes, begin: int, end: int, at: str) -> Found:
    """All matches of an expression that came with a file, across lines, left to right.

    A long text is searched in pieces, on all processors, if the expression is local and neighbouring pieces agree.

    Raises
    ------
    TracekitError: TK203 for more groups than RE2 can write.
    """
    if len(expression.groups) > MOST_GROUPS:
        raise TracekitError(
            "TK203", "the regular expression has too many named groups", at=at, found=f"{len(expression.groups)}",
            want=f"at most {MOST_GROUPS}", help="(?:...) groups without a name",
        )  # fmt: skip
    cuts = [begin, *range(begin + PIECE, end - 2 * OVERLAP, PIECE), end]
    if len(cuts) == 2 or not expression.local:
        return _search(expression, data, begin, end)

    def line_after(place: int) -> int:
        return data.find(b"\n", place, end) + 1 or end

    stretches = [(line_after(a) if a > begin else a, line_after(b + OVERLAP)) for a, b in pairwise(cuts)]
    pieces = parallel_map(lambda stretch: _search(expression, data, *stretch), stretches)
    return _spliced(pieces) or _search(expression, data, begin, end)


def _spliced(pieces: list[Found]) -> Found | None:
    """The matches of overlapping pieces, each once; None unless all neighbours have two in common.

    A piece may begin within a match, and end within one. After a match that both have, both searches go on alike.
    """
    firsts, lasts = [0], []
    for one, other in pairwise(pieces):
        _, here, there = np.intersect1d(one.spans[:, 0], other.spans[:, 0], assume_unique=True, return_indices=True)
        same = np.flatnonzero((one.spans[here, 1] == other.spans[there, 1]) & (here >= firsts[-1]))
        if len(same) < 2:
            return None
        lasts.append(int(here[same[0]]) + 1)
        firsts.append(int(there[same[0]]) + 1)
    offsets = accumulate((len(piece.text) for piece in pieces), initial=0)
    kept = list(zip(pieces, map(slice, firsts, [*lasts, None]), offsets, strict=False))
    return Found(
        np.concatenate([piece.spans[some] for piece, some, _ in kept]),
        np.concatenate([np.frombuffer(piece.text, np.uint8) for piece in pieces]).data,
        {
            name: np.concatenate([piece.groups[name][some] + by for piece, some, by in kept])
            for name in pieces[0].groups
        },
    )


def _search(expression: Expression, data: bytes, begin: int, end: int) -> Found:
    """RE2 itself writes each match and its groups between marks, so that no loop over matches is needed."""
    parts = len(expression.groups) + 1
    searched = pa.array([data[begin:end].replace(MARK, b" ")], pa.large_string())
    written = MARK + MARK.join(b"\\%d" % part for part in range(parts)) + MARK
    marked = pc.replace_substring_regex(searched, expression.text, written.decode())
    text = memoryview(marked.buffers()[2] or b"").cast("B")
    marks = offsets_of(MARK, text).reshape(-1, parts + 1)
    spans = np.stack([marks[:, :-1] + 1, marks[:, 1:]], axis=2)
    lengths = spans[:, 0, 1] - spans[:, 0, 0]
    longer = np.cumsum(marks[:, -1] + 1 - marks[:, 0] - lengths)  # the marked text than the searched one, so far
    starts = begin + marks[:, 0] - np.concatenate([[0], longer[:-1]]) if len(marks) else lengths
    some = lengths > 0
    groups = {name: np.ascontiguousarray(spans[some, place]) for place, name in enumerate(expression.groups, 1)}
    return Found(np.stack([starts, starts + lengths], axis=1)[some], text, groups)


def find_all(pattern: re.Pattern[bytes], data: bytes, begin: int, end: int) -> Int64:
    """Shape (n, groups + 1, 2): the spans of each match of a pattern of our own, and of its groups."""
    batches, batch = [], []
    for match in pattern.finditer(data, begin, end):
        batch.append(match.regs)
        if len(batch) == BATCH:
            batches.append(np.array(batch, np.int64))
            batch = []
    batches.append(np.array(batch, np.int64).reshape(-1, pattern.groups + 1, 2))
    return np.concatenate(batches)


def set_aside_rest(
    data: bytes, begin: int, end: int, matched: Int64, feeds: Int64, rejects: Rejects, reason: str
) -> None:
    """Sets aside the lines that are not blank and belong to none of the spans."""
    starts = np.concatenate([[begin], feeds[(feeds >= begin) & (feeds < end)] + 1])
    ends = np.append(starts[1:] - 1, end)
    covered = np.zeros(len(starts) + 1, np.int64)
    matched = matched[matched[:, 1] > matched[:, 0]]
    np.add.at(covered, np.searchsorted(starts, matched[:, 0], side="right") - 1, 1)
    np.add.at(covered, np.searchsorted(starts, matched[:, 1] - 1, side="right"), -1)
    rest = np.flatnonzero(np.cumsum(covered)[:-1] == 0)
    rest = np.array([k for k in rest.tolist() if data[starts[k] : ends[k]].strip()], np.int64)
    lines = np.searchsorted(feeds, starts[rest]) + 1
    rejects.add_many(
        lines.tolist(), reason,
        lambda k: data[starts[rest[k]] : ends[rest[k]]].decode("utf-8", "replace"),
    )  # fmt: skip


def texts_at(data: bytes | memoryview, spans: Int64) -> Column:
    """A group's texts; absent where it took no part in the match, and where a text is empty."""
    present = spans[:, 1] > spans[:, 0]
    ends = np.maximum.accumulate(np.where(present, spans[:, 1], 0))
    # Spans go forward: they and the gaps between them are the strings of one array over the whole text.
    bounds = np.stack([np.where(present, spans[:, 0], ends), ends], axis=1).reshape(-1)
    strings = pa.LargeStringArray.from_buffers(max(0, len(bounds) - 1), pa.py_buffer(bounds), pa.py_buffer(data))
    texts = strings.take(pa.array(np.arange(0, len(bounds), 2), mask=~present))
    try:
        texts.validate(full=True)
    except pa.ArrowInvalid:  # the expression cuts through a character
        texts = pa.array([t and t.decode("utf-8", "replace") for t in texts.cast(pa.large_binary()).to_pylist()])
    column = from_arrow(texts)
    assert isinstance(column, Column), "texts are scalars"
    return column
