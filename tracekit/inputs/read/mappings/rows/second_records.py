"""Finds lines of text that hold a second record, because a line feed was lost.

A pattern would read only one of them.

There are two signs: the pattern matches again behind its match, or the start of a record is glued
to other text.
"""

from __future__ import annotations

import re
from collections.abc import Collection
from functools import lru_cache

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Bool, Int64
from tracekit.inputs.parse.regex.expressions import Expression
from tracekit.inputs.read.chunk_scope import ChunkScope
from tracekit.inputs.read.language.mapping import Layout
from tracekit.inputs.read.language.patterns import SecondMatch, compile_second_match, is_open

SAMPLE = 200
"""How many records show how a record starts."""
MAX_START = 60
GLUE = r"""(?:[A-SU-Za-z\d)\]}>!%]|\DT|[A-Za-z]\.|\w["'])"""
"""Matches how a line may end, but not what a message puts before a time or a record that it
quotes."""
_UP_TO_TIME = re.compile(r".{0,40}?(?:\d\d:\d\d:\d\d|\b1\d{9})")
_THREE_WORDS = re.compile(r"\s*\S+\s+\S+\s+\S+")


class SecondRecords:
    """The search in one log.

    records: the lines that the mapping's pattern matches.
    used: the columns that the mapping reads.
    """

    def __init__(
        self, layout: Layout, used: Collection[str], records: pa.Array, scope: ChunkScope
    ) -> None:
        self.layout = layout
        self.used = frozenset(used)
        self.records = records
        self.scope = scope

    def in_records(self, lines: Int64) -> Bool:
        """Returns which records hide another, given their line numbers. O(bytes)."""
        if not len(lines) or not _is_open(self.layout.pattern_text):
            return np.zeros(len(lines), np.bool_)
        search = _second_match(self.layout.pattern_text, self.used)
        if search is None:
            return self._has_start(self.records, GLUE)
        suspects = search.may_be_in(self.records)
        texts = self.records.filter(pa.array(suspects))
        matches_again = search.found_in(texts)
        # A loose pattern may also fit the remarks with which most lines end.
        repeating = self.scope.tally("second matches", lines[suspects][matches_again])
        records = self.scope.tally("records", lines)
        if repeating > 1 and 2 * repeating > records:
            matches_again &= self._has_start(texts, r"\s")
        suspects[suspects] = matches_again | self._has_start(texts, GLUE)
        return suspects

    def in_ignored(self, texts: pa.Array) -> Bool:
        """Returns which lines that the mapping ignores end in a record that it does not ignore."""
        return self._has_start(texts, GLUE)

    def _has_start(self, texts: pa.Array, before: str) -> Bool:
        """Returns in which lines an expression is followed by a record like those of the log.

        Only the start of the record is compared.
        """
        starts = self._starts() if len(texts) else ""
        if not starts:
            return np.zeros(len(texts), np.bool_)
        before = rf"\S\s.*?{before}"  # The first word is the line's own start.
        has_start = Expression(f"{before}(?:{starts})", ()).found_in(texts)
        if has_start.any():
            rest = Expression(f"{before}(?P<rest>(?:{starts}).*)", ("rest",))
            has_start[has_start] = self._are_records(
                rest.extract(texts.filter(pa.array(has_start))).flatten()[0]
            )
        return has_start

    def _starts(self) -> str:
        """Returns an expression for the ways in which records start."""
        rows = np.arange(0, len(self.records), len(self.records) // SAMPLE + 1)
        starts = {_start_of(line[:MAX_START]) for line in self.records.take(rows).to_pylist()}
        return "|".join(sorted(starts - {""}))

    def _are_records(self, texts: pa.Array) -> Bool:
        assert self.layout.pattern is not None, "text has a pattern"
        are_records = self.layout.pattern.found_in(texts)
        for rule in self.layout.filters:
            if rule.expression is not None:
                are_records &= rule.expression.found_in(texts) == rule.keep
        return are_records


_is_open = lru_cache(maxsize=64)(is_open)


@lru_cache(maxsize=64)
def _second_match(pattern: str, used: frozenset[str]) -> SecondMatch | None:
    return compile_second_match(pattern, used, "the mapping's pattern")


def _start_of(line: str) -> str:
    """Returns an expression for a line up to its time, or else for its first three words.

    The expression accepts any digits.
    """
    timed = _UP_TO_TIME.match(line)
    # A message may have other long numbers, but few that begin like the time.
    if timed and timed[0][-10:].isdigit():
        return _escape(timed[0][:-10], r"\d+") + timed[0][-10:-6] + r"\d{6}"
    if timed:
        return _escape(timed[0], "")
    words = _THREE_WORDS.match(line)
    return _escape(words[0], r"\d+") if words and re.search(r"[^\W\d]", words[0]) else ""


def _escape(text: str, number: str) -> str:
    """Returns an RE2 expression for a text.

    number: what stands for a number; by default, as many digits.
    """

    def translate(part: re.Match[str]) -> str:
        if part["digits"]:
            return number or rf"\d{{{len(part[0])}}}"
        return rf"\x{{{ord(part[0]):x}}}"

    return re.sub(r"(?P<digits>[0-9]+)|[^A-Za-z]", translate, text)
