"""Finds the lines that have run into another, for every reader of text.

There are two signs. The text that a reader passes over holds a second record, or there is a seam:
in the middle of the line, something starts as the lines of this log do. A reader says only what a
record looks like.
"""

import re
from collections.abc import Callable, Sequence
from functools import cached_property, lru_cache, reduce
from typing import NamedTuple

import numpy as np
import pyarrow as pa
lazy import pyarrow.compute as pc  # It is slow to import, and most logs have no seam.

from tracekit.base.arrays import Bool, Int64
from tracekit.inputs.open.undecoded import GARBAGE
from tracekit.inputs.read.chunk_scope import ChunkScope
from tracekit.trace.columns import matching
lazy from tracekit.inputs.parse.regex.expressions import Expression  # It is slow to import.

AreRecords = Callable[[pa.Array], Bool]

SAMPLE = 200
"""How many lines show how a line starts."""
MAX_START = 80
GLUE = r"""(?:[A-SU-Za-z\d)\]}>!%]|\DT|[A-Za-z]\.|\w["'])"""
"""Matches how a line may end, but not what a message puts before a time or a record that it
quotes."""
_TO_ZEROS = str.maketrans("123456789", "0" * 9)
_OWN_START = r"\S[\s,;].*?"
_UP_TO_TIME = re.compile(r"(.{0,40}?(?:\d\d:\d\d:\d\d|\b1\d{9}))(\S*\s[^A-Za-z]*[A-Za-z]+)?")
_END_OF_TIME = r"\d\d:\d\d:\d\d(?:[.,]\d+)?(?:Z|[+-]\d\d:?\d\d)?"
_FIRST_WORDS = re.compile(r"\S+\s+\S+(\s+\S+)?")


class Seams(NamedTuple):
    """Some lines, and their texts on either side of the first seam."""

    rows: Int64
    heads: pa.Array
    tails: pa.Array


class _Start(NamedTuple):
    """Expressions for the start of a line, with any digits.

    short: up to its time, or else its first words. long: up to the word after its time.
    """

    short: str = ""
    long: str = ""
    is_timed: bool = False


class Damage:
    """The judge of one log.

    lines: its lines, or those of them that are records.
    """

    def __init__(self, lines: pa.Array, scope: ChunkScope | None = None) -> None:
        self.lines = lines
        self.scope = scope or ChunkScope()

    def find_glued(
        self, texts: pa.Array, are_records: AreRecords | None = None, after: str = GLUE
    ) -> Bool:
        """Returns which lines have a seam. O(bytes).

        are_records: if given, a seam counts only if a record follows it.
        after: matches what may come before a seam.
        """
        is_glued = self._with_seam(texts, are_records, after, self._short_starts)
        if is_glued.any() and self._timed_starts != self._short_starts:
            # Among timed lines, the others are mostly the further rows of a message. Those break
            # off anywhere, so they are also found in the middle of whole lines.
            is_timed = is_glued & hold_any([f"^{_UP_TO_TIME.pattern}"], texts)
            timed = texts.filter(is_timed)
            starts_timed = self._with_seam(timed, are_records, after, self._timed_starts)
            # If lines end with their time, the next one's first word runs into it.
            follows_time = self._with_seam(timed, are_records, _END_OF_TIME, self._worded_starts)
            is_glued[is_timed] = starts_timed | follows_time
        return is_glued

    def find_joined(self, texts: pa.Array, are_records: AreRecords) -> Bool:
        """Returns in which lines a blank is followed by another record.

        Messages mention times too, so the word after the time must also be as in some line.
        """
        return self._with_seam(texts, are_records, r"\s", self._long_starts)

    def find_garbled(self, texts: pa.Array) -> Bool:
        """Returns which lines have binary garbage or a seam, if it is unknown what a record is."""
        return hold_any([GARBAGE], texts) | self._with_seam(texts, None, GLUE, self._timed_starts)

    def split(self, texts: pa.Array, after: str = GLUE) -> Seams:
        """Cuts the lines that have a seam in two."""
        return _split(texts, after, self._short_starts)

    def break_at_seams(self, texts: pa.Array) -> pa.Array:
        """Puts a line feed at each seam."""
        return pc.replace_substring_regex(texts, f"({GLUE})({self._short_starts})", "\\1\n\\2")

    def run_into_lines(self, texts: pa.Array) -> Bool:
        """Returns in which strings a line starts within the first word."""
        starts = [rf"^\w+?\B(?:{self._short_starts})"] if self._short_starts else []
        return hold_any(starts, texts)

    def start_like_lines(self, texts: pa.Array) -> Bool:
        """Returns which strings start as a line does, and are more than a time."""
        starts = [f"^(?:{self._short_starts})"] if self._short_starts else []
        are_alike = hold_any(starts, texts)
        are_alike[are_alike] = hold_any([r"\s\W*\pL"], texts.filter(are_alike))
        return are_alike

    def is_usual(self, sort: str, numbers: Int64, is_suspect: Bool) -> bool:
        """Whether most lines of some sort are suspect. That is then how they are written."""
        suspects = self.scope.tally(f"suspect {sort}", numbers[is_suspect])
        total = self.scope.tally(f"all {sort}", numbers)
        return suspects > 1 and 2 * suspects > total

    def _with_seam(
        self, texts: pa.Array, are_records: AreRecords | None, after: str, starts: str
    ) -> Bool:
        has_seam = _have_seams(texts, after, starts)
        if are_records and has_seam.any():
            has_seam[has_seam] = are_records(_split(texts.filter(has_seam), after, starts).tails)
        return has_seam

    @cached_property
    def _starts(self) -> set[_Start]:
        rows = np.arange(0, len(self.lines), len(self.lines) // SAMPLE + 1)
        sample = self.lines.take(rows)
        starts = (line[:MAX_START].strip() for line in sample.to_pylist())
        one_of_each = {start.translate(_TO_ZEROS): start for start in starts}
        return {_start_of(line) for line in one_of_each.values() if not _is_value(line, sample)}

    @cached_property
    def _short_starts(self) -> str:
        return "|".join(sorted({start.short for start in self._starts if start.short}))

    @property
    def _timed_starts(self) -> str:
        return "|".join(sorted({start.short for start in self._starts if start.is_timed}))

    @property
    def _worded_starts(self) -> str:
        """The starts that cannot be the rest of a time, as a digit or a Z could."""
        starts = {start.short for start in self._starts}
        return "|".join(sorted(start for start in starts if re.match("[A-Ya-z]", start)))

    @property
    def _long_starts(self) -> str:
        return "|".join(sorted({start.long for start in self._starts if start.long}))


def hold_any(expressions: Sequence[str], texts: pa.Array) -> Bool:
    """Returns which strings hold a match of any of the expressions, such as a second record."""
    if not expressions or not len(texts) or not texts.buffers()[-1]:
        return np.zeros(len(texts), np.bool_)
    distinct = list(dict.fromkeys(expressions))
    unions = ("|".join(distinct[start : start + 8]) for start in range(0, len(distinct), 8))
    return reduce(np.logical_or, (matching(texts, union) for union in unions))


def _have_seams(texts: pa.Array, after: str, starts: str) -> Bool:
    return hold_any([f"{_OWN_START}{after}(?:{starts})"] if starts else [], texts)


def _split(texts: pa.Array, after: str, starts: str) -> Seams:
    rows = np.flatnonzero(_have_seams(texts, after, starts))
    if not len(rows):
        return Seams(rows, texts[:0], texts[:0])
    halves = f"^(?P<head>.*?{_OWN_START}{after})(?P<tail>(?:{starts}).*)"
    return Seams(rows, *Expression(halves, ("head", "tail")).extract(texts.take(rows)).flatten())


def _is_value(line: str, sample: pa.Array) -> bool:
    """Whether a line is a bare value, such as the ``x 0 0 yx 0 1 y`` that a failed test prints.

    Such a line has no time and no word, and its start is also found inside at least as
    many lines as it begins.
    """
    words = _FIRST_WORDS.match(line)
    if not words or _UP_TO_TIME.match(line):
        return False
    # Two letters may meet where two pieces of a value are joined, but not at its start.
    if re.search(r"[^\W\d]{2}", words[0]) or re.search(r"[^\W\d]{3}", line):
        return False
    start = _escape(words[0], r"\d+")
    inside = matching(sample, rf"\S.*{start}").sum()
    return bool(inside > 1 and inside >= matching(sample, rf"^\s*{start}").sum())


def _start_of(line: str) -> _Start:
    if timed := _UP_TO_TIME.match(line):
        time, next_word = timed.groups()
        short = _escape(time, "")
        # A message may have other long numbers, but few that begin like the time.
        if time[-10:].isdigit():
            short = _escape(time[:-10], r"\d+") + time[-10:-6] + r"\d{6}"
        long = short + _escape(next_word, r"\d+") + "[^A-Za-z]" if next_word else ""
        return _Start(short, long, is_timed=True)
    words = _FIRST_WORDS.match(line)
    continues_message = line.startswith(tuple(",;:)]}"))
    if not words or continues_message or not re.search(r"[^\W\d]", words[0]):
        return _Start()
    return _Start(_escape(words[0], r"\d+") + ("" if words[1] else "$"))


@lru_cache(maxsize=1024)
def _escape(text: str, number: str) -> str:
    """Returns an RE2 expression for a text.

    number: what stands for a number; by default, as many digits.
    """

    def translate(part: re.Match[str]) -> str:
        if part["digits"]:
            return number or rf"\d{{{len(part[0])}}}"
        return rf"\x{{{ord(part[0]):x}}}"

    return re.sub(r"(?P<digits>[0-9]+)|[^A-Za-z]", translate, text)
