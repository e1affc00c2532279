"""Relations of facts taken from events. A protocol's rule is a query over one or two of them."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import fields
from functools import cached_property
from typing import Any, Self, overload

import numpy as np

from tracekit.base.arrays import Bool, Int64, combine_codes, concat, isin, order_by
from tracekit.base.immutable import immutable

NOT_KNOWN = -1
"""Marks a value that was not recorded, in any column of numbers or codes."""


@immutable
class Facts:
    """A relation with one row per fact and one array per column. Subclass it to add columns::

        @immutable
        class Votes(Facts):
            voter: Int64
            term: Int64
            candidate: Int64

    Attributes
    ----------
    at: int64, shape (n,): the position of the event that shows each fact; see
        `tracekit.checks.rules.timeline`.
    """

    at: Int64

    def __len__(self) -> int:
        return len(self.at)

    def __getitem__(self, rows: Any) -> Self:
        """Selects facts by a mask, by row numbers or by a slice."""
        return type(self)(**{name: values[rows] for name, values in self.columns.items()})

    def __add__(self, other: Self) -> Self:
        """Appends other facts of the same relation."""
        others = other.columns
        both = {
            name: np.concatenate((values, others[name]), axis=None)
            for name, values in self.columns.items()
        }
        return type(self)(**both)

    @property
    def columns(self) -> Mapping[str, Any]:
        """The arrays by name."""
        return {field.name: getattr(self, field.name) for field in fields(self)}

    def by(self, *names: str) -> Self:
        """The facts sorted by these columns. The sort is stable. O(n log n)."""
        return self[order_by(self.codes(*names))]

    def per(self, *names: str) -> Groups[Self]:
        """The facts grouped by these columns.

        Each group keeps the order of its facts. O(n log n).
        """
        order, begins = self._sort_order(*names)
        return Groups(self[order], concat(begins, len(order)))

    def first(self, *names: str) -> Self:
        """The first fact of each group, sorted by these columns. O(n log n)."""
        order, begins = self._sort_order(*names)
        return self[order[begins]]

    def _sort_order(self, *names: str) -> tuple[Int64, Int64]:
        """The order that sorts by these columns, and where each group begins in it."""
        codes = self.codes(*names)
        order = order_by(codes)
        return order, np.flatnonzero(concat(True, np.diff(codes[order]) != 0)[: len(order)])

    def codes(self, *names: str) -> Int64:
        """One code per fact, equal where the facts agree in these columns.

        O(n), or O(n log n) for wide values.
        """
        return _codes([[self.columns[name] for name in names]])[0]

    def among(self, other: Facts, *names: str, **renamed: str) -> Bool:
        """Which facts agree in these columns with some fact of `other`.

        See `join` for `renamed`. O(n log n).
        """
        own_codes, others = _codes(_keys(self, other, names, renamed))
        return isin(own_codes, others)

    def join(self, other: Facts, *names: str, **renamed: str) -> tuple[Int64, Int64]:
        """The row numbers of all pairs of facts, one per relation, that agree in these columns.

        `renamed` matches columns whose names differ, as ``mine="theirs"``. Pairs are sorted by this
        relation's row, then by the other's. O(n log n + pairs).
        """
        own_codes, others = _codes(_keys(self, other, names, renamed))
        order = order_by(others)
        low, high = (np.searchsorted(others[order], own_codes, side) for side in ("left", "right"))
        which, at = expand_ranges(low, high)
        return which, order[at]


@immutable
class Groups[FactsT: Facts](Sequence[FactsT]):
    """Facts grouped by some of their columns.

    Attributes
    ----------
    facts: all facts, sorted by those columns.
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
        """Shape (groups,): whether a group has two different known values in any given column."""
        differs = np.zeros(len(self), np.bool_)
        if len(differs):
            for values in (self.facts.columns[name] for name in names):
                high = np.maximum.reduceat(values, self.bounds[:-1])
                low = np.minimum.reduceat(
                    np.where(values >= 0, values, high[self.of]), self.bounds[:-1]
                )
                differs |= (low < high) & (high >= 0)
        return differs

    def between(self, groups: slice) -> Groups[FactsT]:
        """Selects consecutive groups. The slice needs both ends."""
        bounds = self.bounds[groups.start : groups.stop + 1]
        return Groups(self.facts[bounds[0] : bounds[-1]], bounds - bounds[0])

    def where(self, chosen: Bool) -> Groups[FactsT]:
        """Selects groups by a mask."""
        facts = self.facts[chosen[self.of]]
        return Groups(facts, concat(0, np.cumsum(np.diff(self.bounds)[chosen])))


def first_difference[FactsT: Facts](facts: FactsT, *names: str) -> tuple[str, FactsT]:
    """Finds the first of these columns in which known values differ.

    Returns its name and two facts that differ.
    """
    for name in names:
        values = facts.columns[name]
        known = np.flatnonzero(values >= 0)
        other = known[values[known] != values[known[:1]]]
        if len(other):
            return name, facts[[known[0], other[0]]]
    raise ValueError("no two of these facts differ")


def expand_ranges(low: Int64, high: Int64) -> tuple[Int64, Int64]:
    """Expands each range [low, high).

    For every number in the ranges, it returns the index of its range and the number.
    """
    counts = np.maximum(high - low, 0)
    within = np.arange(int(counts.sum())) - np.repeat(np.cumsum(counts) - counts, counts)
    return np.repeat(np.arange(len(counts)), counts), np.repeat(low, counts) + within


def _keys(
    mine: Facts, other: Facts, names: Sequence[str], renamed: Mapping[str, str]
) -> list[list[Int64]]:
    ours = [*names, *renamed]
    other_names = [*names, *renamed.values()]
    return [[mine.columns[name] for name in ours], [other.columns[name] for name in other_names]]


def _codes(tables: Sequence[Sequence[Int64]]) -> list[Int64]:
    """One code per row of each table.

    Equal rows get equal codes across tables, and codes sort like the rows.
    """
    lengths = [len(columns[0]) for columns in tables]
    codes = combine_codes(*map(np.concatenate, zip(*tables, strict=True)))
    return np.split(codes, np.cumsum(lengths)[:-1])
