"""Facts: what events say, as a relation. A rule of a protocol is a question about one or two of them."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property
from typing import Any, Generic, Self, TypeVar, overload

import numpy as np

from tracekit.base.arrays import Bool, Int64, factorize, isin, order_by
from tracekit.base.immutable import immutable

NOT_KNOWN = -1
"""A value that was not recorded, in every column of numbers or codes."""


@immutable
class Facts:
    """One row a fact, one array a column. A relation of its own is a subclass with its columns::

        @immutable
        class Votes(Facts):
            voter: Int64
            term: Int64
            candidate: Int64

    Attributes
    ----------
    at: int64, shape (n,): the place of the event that shows each fact, see `tracekit.rules.timeline`.
    """

    at: Int64

    def __len__(self) -> int:
        return len(self.at)

    def __getitem__(self, rows: Any) -> Self:
        """Some of the facts, by a mask, by row numbers or by a slice."""
        return type(self)(*[values[rows] for values in self.columns.values()])

    def __add__(self, other: Self) -> Self:
        """These facts, then others of the same relation."""
        mine, others = self.columns, other.columns
        return type(self)(*[np.concatenate((mine[name], others[name]), axis=None) for name in mine])

    @property
    def columns(self) -> Mapping[str, Any]:
        """The arrays by name."""
        return {name: getattr(self, name) for name in self.__match_args__}

    def by(self, *names: str) -> Self:
        """Sorted; equal ones stay in their order. O(n log n)."""
        return self[order_by(self.codes(*names))]

    def per(self, *names: str) -> Groups[Self]:
        """Those together that agree in some columns; each group in the order in which the facts stood. O(n log n)."""
        order, begins = self._sorted(*names)
        return Groups(self[order], np.append(begins, len(order)))

    def first(self, *names: str) -> Self:
        """Of those that agree in some columns, the first; sorted by these columns. O(n log n)."""
        order, begins = self._sorted(*names)
        return self[order[begins]]

    def _sorted(self, *names: str) -> tuple[Int64, Int64]:
        """The order by some columns, and where in it their values are new."""
        codes = self.codes(*names)
        order = order_by(codes)
        return order, np.flatnonzero(np.append(True, np.diff(codes[order]) != 0)[: len(order)])

    def codes(self, *names: str) -> Int64:
        """A number for each fact's values in some columns: the same for the same values. O(n), or O(n log n)."""
        return _codes([[self.columns[name] for name in names]])[0]

    def among(self, other: Facts, *names: str, **renamed: str) -> Bool:
        """Which facts agree in some columns with any of another relation; renamed: mine=theirs. O(n log n)."""
        mine, others = _codes(_keys(self, other, names, renamed))
        return isin(mine, others)

    def joined(self, other: Facts, *names: str, **renamed: str) -> tuple[Int64, Int64]:
        """Every pair of a fact of this relation and one of another that agree in some columns, as row numbers.

        renamed: columns that have another name there, mine=theirs. Pairs stand in the order of these facts, then of the
        others. O(n log n + pairs).
        """
        mine, others = _codes(_keys(self, other, names, renamed))
        order = order_by(others)
        low, high = (np.searchsorted(others[order], mine, side) for side in ("left", "right"))
        which, at = spans(low, high)
        return which, order[at]


FactsT = TypeVar("FactsT", bound=Facts)


@immutable
class Groups(Sequence[FactsT], Generic[FactsT]):
    """Facts that agree in some columns, group after group.

    Attributes
    ----------
    facts: all of them, sorted by these columns.
    bounds: int64, shape (groups + 1,): group g is ``facts[bounds[g]:bounds[g + 1]]``.
    """

    facts: FactsT
    bounds: Int64

    def __len__(self) -> int:
        return len(self.bounds) - 1

    @overload
    def __getitem__(self, which: int) -> FactsT: ...
    @overload
    def __getitem__(self, which: slice) -> Sequence[FactsT]: ...
    def __getitem__(self, which: int | slice) -> FactsT | Sequence[FactsT]:
        if isinstance(which, slice):
            return [self[g] for g in range(len(self))[which]]
        return self.facts[self.bounds[which] : self.bounds[which + 1]]

    def __iter__(self) -> Iterator[FactsT]:
        return (self[g] for g in range(len(self)))

    @cached_property
    def of(self) -> Int64:
        """int64, shape (facts,): the number of each fact's group."""
        return np.repeat(np.arange(len(self)), np.diff(self.bounds))

    def differ(self, *names: str) -> Bool:
        """Shape (groups,): whether two known values of some column differ, where a rule says that there is one."""
        found = np.zeros(len(self), np.bool_)
        if len(found):
            for values in (self.facts.columns[name] for name in names):
                high = np.maximum.reduceat(values, self.bounds[:-1])
                low = np.minimum.reduceat(np.where(values >= 0, values, np.iinfo(np.int64).max), self.bounds[:-1])
                found |= (low < high) & (high >= 0)
        return found

    def where(self, chosen: Bool) -> Groups[FactsT]:
        """Some of the groups."""
        facts = self.facts[chosen[self.of]]
        return Groups(facts, np.append(0, np.cumsum(np.diff(self.bounds)[chosen])))


def differing(facts: FactsT, *names: str) -> tuple[str, FactsT]:
    """The first of some facts and the first that differs from it in a column; and which column that is."""
    for name in names:
        values = facts.columns[name]
        known = np.flatnonzero(values >= 0)
        other = known[values[known] != values[known[:1]]]
        if len(other):
            return name, facts[[known[0], other[0]]]
    raise ValueError("no two of these facts differ")


def spans(low: Int64, high: Int64) -> tuple[Int64, Int64]:
    """All numbers from each `low` to before its `high`, and before them which of the pairs each is from."""
    counts = np.maximum(high - low, 0)
    within = np.arange(int(counts.sum())) - np.repeat(np.cumsum(counts) - counts, counts)
    return np.repeat(np.arange(len(counts)), counts), np.repeat(low, counts) + within


def _keys(mine: Facts, other: Facts, names: Sequence[str], renamed: Mapping[str, str]) -> list[list[Int64]]:
    ours, theirs = [*names, *renamed], [*names, *renamed.values()]
    return [[mine.columns[name] for name in ours], [other.columns[name] for name in theirs]]


def _codes(tables: Sequence[Sequence[Int64]]) -> list[Int64]:
    """A number for each row's values, the same for the same values, whichever table they are in; in their order."""
    lengths = [len(columns[0]) for columns in tables]
    codes, span = np.zeros(sum(lengths), np.int64), 1
    for parts in zip(*tables, strict=True):
        column = np.concatenate(parts)
        low = int(column.min(initial=0))
        width = int(column.max(initial=0)) - low + 1
        if span * width >= 1 << 62:  # make both dense again, so that no product overflows
            column, low, width = factorize(column)[1], 0, len(column) + 1
            codes, span = factorize(codes)[1], len(column) + 1
        codes, span = codes * width + (column - low), span * width
    return np.split(codes, np.cumsum(lengths)[:-1])
