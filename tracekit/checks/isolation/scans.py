"""Rewrites range scans as reads of single keys, which the isolation checks understand.

A scan tells us about the keys that it returned, and also about those that it left out. Phantoms
show only in the latter. Suppose that the store starts empty, and that a scan of the keys a to m for
values of at least 5 returns only b = 7::

    key   values ever written   the scan becomes
    b     7                     a read of 7
    c     9                     a read of nil, since 9 would have been returned
    d     2, 8                  a read of nil or 2
    e     3                     nothing, since no value of e would have been returned
    z     6                     nothing, since z is out of range

A key can hold only its initial value or one that some transaction wrote. Among such states, the
scan gives its recorded result exactly when all these reads give theirs. So an order of the
transactions explains the scan if and only if it explains the reads.

Where several values would do, as for d, all of them are kept in `Scans.one_of`, because picking one
could cause a false alarm. The same goes for a key that was returned without its value. A returned
row that breaks the scan's own condition becomes a read of a value that nobody wrote, which no order
explains. If a scan is malformed or too costly to expand, its transaction is reported as skipped.

Keys and values are integer codes from `Transactions`. A *step* is one operation of a transaction,
and `at` is its index. Read `Scans._expand_scan` first.
"""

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

_IMPOSSIBLE_VALUE = "\0no value explains it"
"""No transaction can have written this, because it is not JSON."""


def returned_rows(txns: Transactions, steps: MicroOps) -> MicroOps:
    """Returns a read for each row that a scan returned with its value.

    These help to infer the initial values, which `Scans` needs before it can expand anything. As a
    side effect, every returned key gets a code.
    """

    def reads(at: int, f: int, query: int, answer: int) -> list[MicroOp]:
        return [
            (F.READ, key, value)
            for key, value in _parse_rows(txns, answer).items()
            if value is not None
        ]

    scans = steps[steps.f == F.SCAN]
    return expand_steps(txns, scans, scans.f == F.SCAN, reads)


def _parse_rows(txns: Transactions, answer: int) -> dict[int, int | None]:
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
    not_returned: the reads (at, key) of keys that a scan did not return. The isolation levels
        that allow phantoms ignore these.
    """

    def __init__(
        self, txns: Transactions, steps: MicroOps, returned: MicroOps, initial: Int64
    ) -> None:
        """Expands all scans among the steps.

        returned: the result of `returned_rows`.
        initial: the initial value of each key.
        """
        self.txns = txns
        self.steps = steps
        self._initial = initial
        self.one_of: dict[tuple[int, int], list[int]] = {}
        self.not_returned: set[tuple[int, int]] = set()
        if not (steps.f == F.SCAN).any():
            return

        self._work_left = most_reads(txns)
        self._scans_of_unwritten_keys: list[int] = []
        self._parsed = cache(txns.values.parsed)
        self._split = cache(self._split_values)
        self._since = cache(self._values_since)
        self._key_text = cache(txns.keys.text)
        self._parsed_key = cache(txns.keys.parsed)
        self._index(steps[steps.f != F.SCAN] + returned)
        self.steps = expand_steps(txns, steps, steps.f == F.SCAN, self._expand_scan)
        why = "with a scan that found a key which nobody had written"
        step = "record the values that scans find, or use --model rw-register:initial=VALUE"
        txns.skip(txns.steps.txn[self._scans_of_unwritten_keys], why, Why.UNDECLARED, step)

    def _index(self, steps: MicroOps) -> None:
        """Sorts the keys and the writes, so that a range or a key's writes can be found quickly."""
        txns = self.txns
        writes = steps[steps.f == F.WRITE]
        self._writes = writes.by("key")
        self._first_write = np.searchsorted(self._writes.key, np.arange(len(txns.keys) + 1))

        # `rewriting` gave each element of a set a key of its own, but a range covers the keys as
        # they were recorded. Sets, lists and counters are noted because they cannot be scanned.
        recorded = txns.steps[steps.at]
        is_set_element = (recorded.key != steps.key) & (recorded.f != F.SCAN)
        key = np.where(is_set_element, recorded.key, steps.key)
        self._non_registers = set(
            unique(key[is_set_element | ~isin(steps.f, (F.READ, F.WRITE))]).tolist()
        )
        keys = unique(key).tolist()
        self._by_text = sorted((txns.keys.text(key), key) for key in keys)
        self._by_number = sorted(
            (n, key) for key in keys if isinstance(n := txns.keys.parsed(key), int | float)
        )

    def _expand_scan(self, at: int, f: int, query: int, answer: int) -> Iterator[MicroOp]:
        """Yields the reads that replace one scan, given the codes of its condition and result."""
        txns = self.txns
        first, last, low, high = self._bounds(query)
        returned = _parse_rows(txns, answer)

        # Keys compare as numbers if a bound is a number, and otherwise as strings.
        textual = not any(isinstance(bound, int | float) for bound in (first, last))
        comparable = self._key_text if textual else self._parsed_key
        keys: list[tuple[Any, int]] = self._by_text if textual else self._by_number
        begin = 0 if first is None else bisect_left(keys, (first, NIL))
        end = len(keys) if last is None else bisect_right(keys, (last, NEVER))
        in_range = {key for _, key in keys[begin:end]}

        # For each key, find the values that would explain what the scan did with it.
        for key in in_range.union(returned):
            matching, not_matching, first_match_time = self._split(key, low, high)
            if key not in returned:
                self._spend(4)
                if not matching:
                    continue  # The scan leaves this key out in every order.
                values = not_matching
                self.not_returned.add((at, key))
            elif not _between(comparable(key), first, last):
                values = []
            elif (value := returned[key]) is not None:
                values = [value] if self._matches(value, low, high) else []
            elif (
                txns.declared_initial is None
                and first_match_time > txns.committed_by[txns.steps.txn[at]]
            ):
                # The key was found before any matching write began. It may have been there from
                # the start, with a value that we do not know, so this is not called a violation.
                self._scans_of_unwritten_keys.append(at)
                continue
            else:
                values = matching  # The key was returned without its value.
            self._spend(len(values))
            if len(values) > 1:
                self.one_of[at, key] = values
            yield F.READ, key, values[0] if values else txns.values.code(_IMPOSSIBLE_VALUE)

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
        if key in self._non_registers:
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
        """Charges work to the budget that all scans share, and raises an error when it runs out."""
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
