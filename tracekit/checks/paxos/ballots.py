"""Puts ballots in order, whether they are whole numbers or pairs of a round and a proposer.

The rules compare integers. A whole number stands for itself, and pairs get codes that sort like
them: 1.9, 1.10 and 2.1 become 0, 2 and 4. No two codes are consecutive, because an unrecorded
ballot may lie between any two pairs.
"""

import re
from collections.abc import Mapping
from itertools import groupby
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, unique
from tracekit.base.statements import Statement, Why
from tracekit.base.words import shorten
from tracekit.trace.columns import Column
from tracekit.trace.trace import Trace
from tracekit.vocabulary.paxos import BALLOTS, is_no_ballot, split_ballot

Key = tuple[int, str]
"""A ballot's round, and its proposer in a form that sorts as a string."""
DIGITS = 20
ZERO = "0" * DIGITS
DECIMAL = re.compile(r"\d+\.(?:0\d+|\d{6,})")
"""Matches a ballot whose second part is a fraction, as in a timestamp, and not a proposer."""


class Ballots:
    """The ballots of a trace.

    Attributes
    ----------
    codes: the code of each ballot as written. It is empty if all columns hold integers.
    unreadable: why some value is not a ballot.
    """

    def __init__(self, trace: Trace) -> None:
        self._trace = trace
        columns = [column for name in BALLOTS if (column := trace.get(name)) is not None]
        self._has_texts = any(column.texts is not None for column in columns)
        texts = {text for column in columns if self._has_texts for text in _distinct(column)}
        written = sorted(text for text in texts if not is_no_ballot(text))
        parts = {text: split for text in written if (split := split_ballot(text))}
        self.unreadable = tuple(
            Statement(
                Why.FIELD_MISSING,
                f'the ballot "{shorten(text, 40)}" is neither a whole number nor a pair like 1.8',
                excusable=False,
            )
            for text in sorted({*written} - parts.keys())[:1]
        )

        are_decimals = any(map(DECIMAL.fullmatch, parts))
        keys = {text: _sort_key(*split, are_decimals) for text, split in parts.items()}
        ordered = sorted(set(keys.values()))
        code_of = {key: 2 * rank for rank, key in enumerate(ordered)}
        self.codes = {text: code_of[key] for text, key in keys.items()}
        self._written = {code: text for text, code in self.codes.items()}
        self._rounds = np.array([number for number, _ in ordered], np.int64)
        self._unordered_rounds = _find_unordered_rounds(parts, keys)
        if all(re.fullmatch(r"\d+(?:\.0)?", text) for text in parts):
            self.codes = {text: number for text, (number, _) in parts.items()}
            self._written = {}

    def read(self, name: str, rows: Int64) -> Int64:
        """The codes in some rows of a column; negative where there is no ballot."""
        column = self._trace.get(name)
        if column is None:
            return np.full(len(rows), -1)
        if not self._has_texts:
            return column.gather(rows, np.int64)
        codes = np.array([*(self.codes.get(text, -1) for text in _distinct(column)), -1])
        which = column.array
        if column.texts is None:
            which = np.searchsorted(unique(which[column.filled]), which)
        in_rows: Int64 = codes[np.where(column.filled, which, -1)[rows]]
        return in_rows

    def show(self, code: int | np.integer[Any]) -> int | str:
        """A ballot as the run wrote it."""
        return self._written.get(int(code), int(code))

    def round_of(self, codes: Int64) -> Int64:
        """The first part of each ballot."""
        return np.where(codes >= 0, self._rounds[codes // 2], -1) if self._written else codes

    def are_unordered(self, first: Int64, second: Int64) -> Bool:
        """Whether the program may compare each two ballots differently than their codes do."""
        rounds = self.round_of(first)
        unordered: Bool = isin(rounds, self._unordered_rounds) & (rounds == self.round_of(second))
        return unordered

    @property
    def doubt(self) -> Statement | None:
        """Why the order of some ballots is not known, or None."""
        if not self._unordered_rounds:
            return None
        return Statement(
            Why.AMBIGUOUS,
            f"the ballots of round {self._unordered_rounds[0]} can be ordered in two ways",
        ).with_step("give each as two numbers, as in ballot={round}.{id}")


def _distinct(column: Column) -> list[str]:
    if column.texts is None:
        return list(map(str, unique(column.array[column.filled]).tolist()))
    return [text or "" for text in column.texts.to_pylist()]


def _sort_key(number: int, proposer: str, is_decimal: bool) -> Key:
    if not proposer:  # JSON and spreadsheets turn 1.0 into 1.
        return number, ZERO
    if is_decimal:
        return number, proposer.ljust(DIGITS, "0")
    return number, re.sub(r"\d+", lambda digits: digits[0].zfill(DIGITS), proposer)


def _find_unordered_rounds(parts: Mapping[str, Key], keys: Mapping[str, Key]) -> list[int]:
    """The rounds with names such as n9 and n10, or in which only some ballots have a proposer."""
    rounds = []
    in_order = sorted(parts, key=keys.__getitem__)
    for number, texts in groupby(in_order, lambda text: parts[text][0]):
        proposers = [parts[text][1] for text in texts]
        names = [name for name in proposers if not name.isdecimal()]
        lacks_proposer = "" in proposers and any(proposers) and "0" not in proposers
        if names != sorted(names) or (lacks_proposer and number > 0):
            rounds.append(number)
    return rounds
