"""Expands a scan into reads of the keys in its range that it returned or that ever match it."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterator
from functools import cache
from typing import Any

import numpy as np

from tracekit.base.arrays import Int64, isin, unique
from tracekit.base.statements import Why
from tracekit.checks.isolation.dictionary import NIL
from tracekit.checks.isolation.rewriting import MicroOp, TooManyReadsError, expand_steps, most_reads
from tracekit.checks.isolation.transactions import F, MicroOps, Transactions
from tracekit.history.canonical import json_text
from tracekit.history.operations import BEGINNING, NEVER


def returned_rows(txns: Transactions, steps: MicroOps) -> MicroOps:
    """The rows that scans returned with a value, as reads.

    This also gives every returned key a code.
    """

    def reads(at: int, f: int, query: int, answer: int) -> list[MicroOp]:
        return [
            (F.READ, key, value) for key, value in _rows(txns, answer).items() if value is not None
        ]

    scans = steps[steps.f == F.SCAN]
    return expand_steps(txns, scans, scans.f == F.SCAN, reads)


def _rows(txns: Transactions, answer: int) -> dict[int, int | None]:
    """The keys that a scan returned, each with its value if that is recorded."""
    rows = [] if answer == NIL else txns.values.parsed(answer)
    rows = [list(pair) for pair in rows.items()] if isinstance(rows, dict) else rows
    if not isinstance(rows, list):
        raise TypeError("no rows")
    values = {}
    for key, *value in (row if isinstance(row, list) else [row] for row in rows):
        code = txns.keys.code(key if isinstance(key, str) else json_text(key))
        if isinstance(key, dict) or code == NIL or len(value) > 1:
            raise TypeError("no key, and no pair of key and value")
        values[code] = txns.values.code(json_text(value[0])) if value else None
    return values


class Scans:
    """Replaces scans by reads.

    Each takes O(keys in range), or O(values in range) with `min` or `max`.

    Attributes
    ----------
    steps: the steps, with reads instead of scans.
    one_of: for each read (at, key) that several values would explain, those values.
    not_returned: the reads (at, key) of keys that a scan did not return.
    """

    def __init__(
        self, txns: Transactions, steps: MicroOps, returned: MicroOps, initial: Int64
    ) -> None:
        """returned: the result of `returned_rows`. initial: the initial value of each key."""
        self.txns = txns
        self.steps = steps
        self._initial = initial
        self.one_of: dict[tuple[int, int], list[int]] = {}
        self.not_returned: set[tuple[int, int]] = set()
        if not (steps.f == F.SCAN).any():
            return

        self._work_left = most_reads(txns)
        self._preloaded: list[int] = []
        self._parsed = cache(txns.values.parsed)
        self._split = cache(self._split_values)
        self._since = cache(self._values_since)
        self._key_text = cache(txns.keys.text)
        self._parsed_key = cache(txns.keys.parsed)
        self._index(steps[steps.f != F.SCAN] + returned)
        self.steps = expand_steps(txns, steps, steps.f == F.SCAN, self._reads)
        why = (
            "with a scan that found a key which nobody had written; "
            "record the values that scans find, or use"
        )
        txns.skip(
            txns.steps.txn[self._preloaded],
            f"{why} --model rw-register:initial=VALUE",
            Why.UNDECLARED,
        )

    def _index(self, steps: MicroOps) -> None:
        """Sorts the keys, and the writes by key."""
        txns = self.txns
        writes = steps[steps.f == F.WRITE]
        self._writes = writes.by("key")
        self._first_write = np.searchsorted(self._writes.key, np.arange(len(txns.keys) + 1))
        recorded = txns.steps[steps.at]
        element = (recorded.key != steps.key) & (recorded.f != F.SCAN)
        key = np.where(element, recorded.key, steps.key)
        self._no_registers = set(unique(key[element | ~isin(steps.f, (F.READ, F.WRITE))]).tolist())
        keys = unique(key).tolist()
        self._by_text = sorted((txns.keys.text(key), key) for key in keys)
        self._by_number = sorted(
            (n, key) for key in keys if isinstance(n := txns.keys.parsed(key), int | float)
        )

    def _reads(self, at: int, f: int, query: int, answer: int) -> Iterator[MicroOp]:
        txns = self.txns
        first, last, low, high = self._bounds(query)
        returned = _rows(txns, answer)
        textual = not any(isinstance(bound, int | float) for bound in (first, last))
        keys: list[tuple[Any, int]] = self._by_text if textual else self._by_number
        begin = 0 if first is None else bisect_left(keys, (first, NIL))
        end = len(keys) if last is None else bisect_right(keys, (last, NEVER))
        for key in {key for _, key in keys[begin:end]}.union(returned):
            matching, others, since = self._split(key, low, high)
            if key not in returned:
                self._spend(4)
                if not matching:
                    continue
                values = others
                self.not_returned.add((at, key))
            elif not _between(
                self._key_text(key) if textual else self._parsed_key(key), first, last
            ):
                values = []
            elif (value := returned[key]) is not None:
                values = [value] if self._matches(value, low, high) else []
            elif txns.declared_initial is None and since > txns.committed_by[txns.steps.txn[at]]:
                self._preloaded.append(at)
                continue
            else:
                values = matching
            self._spend(len(values))
            if len(values) > 1:
                self.one_of[at, key] = values
            yield F.READ, key, values[0] if values else txns.values.code("\0no value explains it")

    def _bounds(self, query: int) -> tuple[Any, ...]:
        """The first and last key, and the lowest and highest value. None means unbounded."""
        bounds = {} if query == NIL else self.txns.keys.parsed(query)
        names = ("from", "to", "min", "max")
        bounds = dict(zip(names[:2], bounds, strict=True)) if isinstance(bounds, list) else bounds
        if not isinstance(bounds, dict) or bounds.keys() - names:
            raise ValueError("no range")
        return tuple(map(bounds.get, names))

    def _split_values(self, key: int, low: Any, high: Any) -> tuple[list[int], list[int], int]:
        """Splits a key's values into those that a scan would return and those that it would not.

        It also returns the earliest time of a matching value.
        """
        if key in self._no_registers:
            raise TypeError("only registers are scanned")
        if key >= len(self._initial):  # `returned_rows` stopped before it reached this key.
            raise TooManyReadsError
        self._spend(len(self._since(key)) + 10)
        since = self._since(key) | {int(self._initial[key]): BEGINNING}
        matching = [value for value in since if self._matches(value, low, high)]
        return (
            matching,
            sorted(since.keys() - matching),
            min((since[value] for value in matching), default=NEVER),
        )

    def _values_since(self, key: int) -> dict[int, int]:
        """The values written to a key, each with the earliest time at which the key can have it."""
        writes = self._writes[slice(*self._first_write[key : key + 2])]
        since: dict[int, int] = {}
        for value, start in zip(
            writes.value.tolist(), self.txns.start[writes.txn].tolist(), strict=True
        ):
            since[value] = min(start, since.get(value, NEVER))
        return since

    def _matches(self, value: int, low: Any, high: Any) -> bool:
        return value != NIL and _between(self._parsed(value), low, high)

    def _spend(self, work: int) -> None:
        self._work_left -= work
        if self._work_left < 0:
            raise TooManyReadsError


def _between(value: Any, low: Any, high: Any) -> bool:
    """Whether a value lies within inclusive bounds, where None is unbounded.

    No string lies between numbers.
    """
    try:
        return (low is None or low <= value) and (high is None or value <= high)
    except TypeError:
        return False
