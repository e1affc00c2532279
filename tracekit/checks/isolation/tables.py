"""Relations with millions of rows.

Their columns have 32 bits, so a product of two columns needs `paired`.
"""

from collections.abc import Sequence
from typing import Any, Self

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Int64, order_by
from tracekit.base.immutable import immutable
from tracekit.checks.rules.facts import Facts

Ints = NDArray[Any]
"""Integers, which usually have 32 bits."""


@immutable
class Relation(Facts):
    """Facts that are not copied if an operation leaves them as they are.

    So never write to a column.
    """

    def __getitem__(self, rows: Any) -> Self:
        if isinstance(rows, np.ndarray) and rows.dtype == np.bool_:
            if rows.all():
                return self
            rows = np.flatnonzero(rows)
        return type(self)(*[values[rows] for values in self.columns.values()])

    def __add__(self, other: Self) -> Self:
        if self.at.ndim and other.at.ndim and not (len(self) and len(other)):
            return self if len(self) else other
        return Facts.__add__(self, other)

    @classmethod
    def joined(cls, parts: Sequence[Self]) -> Self:
        """Concatenates one or more tables."""
        if len(parts) == 1:
            return parts[0]
        return cls(
            *map(np.concatenate, zip(*(part.columns.values() for part in parts), strict=True))
        )

    def by(self, *names: str) -> Self:
        """The facts sorted by these columns. The sort is stable. O(n log n)."""
        columns = [self.columns[name] for name in names]
        # A stable sort keeps that order anyway.
        while columns and (columns[-1][1:] >= columns[-1][:-1]).all():
            columns.pop()
        if not columns:
            return self
        order = order_by(*columns)
        return self[order] if (order[1:] < order[:-1]).any() else self


def paired(high: Ints, low: Ints, width: int) -> Int64:
    """One 64-bit number for each pair. `low` must vary by less than `width`."""
    return np.multiply(high, width, dtype=np.int64) + low
