"""Finds all matches of a regular expression in a file, and returns their positions as arrays."""

import re
from itertools import accumulate, chain, pairwise

import numpy as np
import pyarrow as pa
lazy import pyarrow.compute as pc  # Built-in patterns do without it.

from tracekit.base.arrays import Int64
from tracekit.base.arrow_functions import take
from tracekit.base.immutable import immutable
from tracekit.base.threads import parallel_map
from tracekit.errors import TracekitError
from tracekit.inputs.parse.lines import offsets_of
from tracekit.kernels.engine import kernels
from tracekit.trace.columns import Column, from_arrow
lazy from tracekit.inputs.parse.regex.expressions import Expression
lazy from tracekit.inputs.parse.regex.programs import compile_search  # Only long texts need it.

MARK = b"\1"
MAX_GROUPS = 9
KERNEL_FROM = 1 << 20
"""With fewer bytes, RE2 is done before the kernel is loaded."""
# A long text is searched in parallel, in pieces of `PIECE` bytes that extend `OVERLAP` bytes into
# the next piece.
PIECE = 1 << 23
OVERLAP = 1 << 18


@immutable
class Matches:
    """The non-empty matches of an expression.

    Attributes
    ----------
    spans: int64, shape (n, 2): the range of each match in the searched text.
    text: a buffer that contains what the groups captured, among other things.
    groups: for each named group, int64, shape (n, 2): the ranges of its captures in `text`.
    """

    spans: Int64
    text: memoryview
    groups: dict[str, Int64]

    def of(self, group: str, match: int) -> bytes:
        """Returns what a group captured in one match."""
        begin, end = self.groups[group][match].tolist()
        return bytes(self.text[begin:end])


def find_marked(expression: Expression, data: bytes, begin: int, end: int, at: str) -> Matches:
    """Finds all matches of a user's expression, from left to right. Matches may span lines.

    If the expression is local, a long text is searched by a kernel, or else in parallel pieces if
    neighbors agree.

    Raises
    ------
    TracekitError: TK203 if the expression has more groups than an RE2 replacement can refer to.
    """
    if len(expression.groups) > MAX_GROUPS:
        raise TracekitError(
            "TK203",
            "the regular expression has too many named groups",
            at=at,
            found=f"{len(expression.groups)}",
            want=f"at most {MAX_GROUPS}",
            help="use (?:...) for groups that need no name",
        )
    if (
        end - begin >= KERNEL_FROM
        and expression.local
        and (matches := _search_by_kernel(expression, data, begin, end))
    ):
        return matches

    cuts = [begin, *range(begin + PIECE, end - 2 * OVERLAP, PIECE), end]
    if len(cuts) == 2 or not expression.local:
        return _search(expression, data, begin, end)

    def line_after(place: int) -> int:
        return data.find(b"\n", place, end) + 1 or end

    stretches = [
        (line_after(a) if a > begin else a, line_after(b + OVERLAP)) for a, b in pairwise(cuts)
    ]
    pieces = parallel_map(lambda stretch: _search(expression, data, *stretch), stretches)
    return _splice(pieces) or _search(expression, data, begin, end)


def _splice(pieces: list[Matches]) -> Matches | None:
    """Merges the matches of overlapping pieces.

    Returns None unless all neighbors have two matches in common.

    A piece may start or end in the middle of a match. After a match that both pieces contain, both
    searches proceed identically.
    """
    # Each piece contributes its matches up to the first one that it shares with the next piece.
    ranges = []
    start = 0
    for earlier, later in pairwise(pieces):
        _, in_earlier, in_later = np.intersect1d(
            earlier.spans[:, 0], later.spans[:, 0], assume_unique=True, return_indices=True
        )
        has_same_end = earlier.spans[in_earlier, 1] == later.spans[in_later, 1]
        shared = np.flatnonzero(has_same_end & (in_earlier >= start))
        if len(shared) < 2:
            return None
        ranges.append(slice(start, int(in_earlier[shared[0]]) + 1))
        start = int(in_later[shared[0]]) + 1
    ranges.append(slice(start, None))

    # The buffers are concatenated, so each piece's captures move by the offset of its buffer.
    offsets = accumulate((len(piece.text) for piece in pieces), initial=0)
    kept = list(zip(pieces, ranges, offsets, strict=False))
    spans = np.concatenate([piece.spans[rows] for piece, rows, _ in kept])
    text = np.concatenate([np.frombuffer(piece.text, np.uint8) for piece in pieces])
    groups = {
        name: np.concatenate([piece.groups[name][rows] + offset for piece, rows, offset in kept])
        for name in pieces[0].groups
    }
    return Matches(spans, text.data, groups)


def _search_by_kernel(expression: Expression, data: bytes, begin: int, end: int) -> Matches | None:
    """Finds the matches by backtracking, which captures groups far faster than RE2.

    Returns None if it cannot.
    """
    program = compile_search(expression.text)
    if (
        program is None
        or program.groups[1:] != list(expression.groups)
        or data.find(MARK, begin, end) >= 0
    ):
        return None

    text = np.frombuffer(data, np.uint8)[begin:end]
    if program.counts_characters and text.max() > 127:
        return None
    slots = np.zeros((data.count(b"\n", begin, end) + 2, len(program.groups), 2), np.int64)
    count = kernels("text.captures", len(text)).search(
        program.instructions, program.sets, text, slots.reshape(len(slots), -1)
    )
    if count < 0:
        return None
    whole, *groups = (begin + slots[:count, group] for group in range(len(program.groups)))
    return Matches(whole, memoryview(data), dict(zip(expression.groups, groups, strict=True)))


def _search(expression: Expression, data: bytes, begin: int, end: int) -> Matches:
    """Has RE2 rewrite each match as its groups between marker bytes, to avoid a Python loop."""
    parts = len(expression.groups) + 1
    searched = pa.array([data[begin:end].replace(MARK, b" ")], pa.large_string())
    written = MARK + MARK.join(b"\\%d" % part for part in range(parts)) + MARK
    marked = pc.replace_substring_regex(searched, expression.text, written.decode())
    text = memoryview(marked.buffers()[2] or b"").cast("B")
    marks = offsets_of(MARK, text).reshape(-1, parts + 1)
    spans = np.stack([marks[:, :-1] + 1, marks[:, 1:]], axis=2)
    lengths = spans[:, 0, 1] - spans[:, 0, 0]

    # bytes added by the rewriting so far
    longer = np.cumsum(marks[:, -1] + 1 - marks[:, 0] - lengths)
    starts = begin + marks[:, 0] - np.concatenate([[0], longer[:-1]]) if len(marks) else lengths
    some = lengths > 0
    groups = {
        name: np.ascontiguousarray(spans[some, place])
        for place, name in enumerate(expression.groups, 1)
    }
    return Matches(np.stack([starts, starts + lengths], axis=1)[some], text, groups)


def find_all(pattern: re.Pattern[bytes], data: bytes, begin: int, end: int) -> Int64:
    """Returns the ranges of each match of a built-in pattern and of its groups.

    The result has shape (n, groups + 1, 2).
    """
    ranges = chain.from_iterable(match.regs for match in pattern.finditer(data, begin, end))
    bounds = np.fromiter(chain.from_iterable(ranges), np.int64)
    return bounds.reshape(-1, pattern.groups + 1, 2)


def texts_at(data: bytes | memoryview, spans: Int64) -> Column:
    """Returns the strings in the given ranges as a column.

    Empty ranges and unmatched groups are absent.
    """
    present = spans[:, 1] > spans[:, 0]
    ends = np.maximum.accumulate(np.where(present, spans[:, 1], 0))

    # The ranges ascend, so they and the gaps between them form one string array over the whole
    # buffer.
    bounds = np.stack([np.where(present, spans[:, 0], ends), ends], axis=1).reshape(-1)
    strings = pa.LargeStringArray.from_buffers(
        max(0, len(bounds) - 1), pa.py_buffer(bounds), pa.py_buffer(data)
    )
    texts = take(strings, np.arange(0, len(bounds), 2), present)
    try:
        texts.validate(full=True)
    except pa.ArrowInvalid:  # a range splits a UTF-8 character
        texts = pa.array(
            [t and t.decode("utf-8", "replace") for t in texts.cast(pa.large_binary()).to_pylist()]
        )
    column = from_arrow(texts)
    assert isinstance(column, Column), "texts are scalars"
    return column
