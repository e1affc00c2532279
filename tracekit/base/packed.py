"""Arrays that are stored in little memory, and expanded only while somebody uses them.

Most fields of a protocol are small numbers that few events record. In full they would take most of
a trace's memory.

`Column.array` expands the array for as long as the caller holds it, so take it once, outside any
loop. `Column.at` reads one cell without expanding anything.
"""

import weakref
from bisect import bisect_right
from collections.abc import Callable
from typing import Any, cast

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import concat

MIN_PACKED = 1 << 18
"""Shorter arrays take too little memory to be worth packing."""
SPARSE = 4
"""Storing single cells with their indices pays if at most one in this many is needed."""
MAX_EXPANSIONS = 32
"""After this many expansions an array stays expanded, so that a loop over its cells takes linear
time."""


class Packed:
    """An array that is stored in a narrower type, or by only some of its cells.

    Cells are read in the full type.

    Parameters
    ----------
    length, dtype: those of the full array.
    cells: the values to store.
    rows: the increasing indices of `cells`, or None if they are the whole array.
    fill: the value at all other indices. If it is None, a value holds until the next one, and
        `rows` starts with 0.
    """

    def __init__(
        self,
        length: int,
        dtype: np.dtype[Any],
        cells: NDArray[Any],
        rows: NDArray[Any] | None,
        fill: int | None = 0,
    ) -> None:
        self.length = length
        self.dtype = dtype
        self.cells = narrowed(cells)
        self.rows = rows
        self.fill = fill
        # `bisect` searches it much faster than NumPy would.
        self._rows = None if rows is None else rows.data
        self._fill = dtype.type(fill or 0)
        self._expansions = 0
        self._latest: weakref.ref[NDArray[Any]] | None = None
        self._kept: NDArray[Any] | None = None

    def __reduce__(self) -> tuple[Any, ...]:
        return Packed, (self.length, self.dtype, self.cells, self.rows, self.fill)

    def __len__(self) -> int:
        return self.length

    def __getitem__(self, row: int) -> Any:
        """Returns one cell. O(log n)."""
        if not 0 <= row < self.length:
            row = range(self.length)[row]
        if self._rows is None:
            return self.dtype.type(self.cells.item(row))
        at = bisect_right(self._rows, int(row)) - 1
        is_stored = self.fill is None or (at >= 0 and self._rows[at] == row)
        return self.dtype.type(self.cells.item(at)) if is_stored else self._fill

    def expand(self) -> NDArray[Any]:
        """Returns the full array, which is read-only and shared by all its current users. O(n)."""
        array = self._latest() if self._latest else None
        if array is None:
            if self.rows is None:
                array = self.cells.astype(self.dtype)
            else:
                array = self._spread(self.rows, self.dtype)
            array.flags.writeable = False  # A change would be lost without a word.
            self._latest = weakref.ref(array)
            self._expansions += 1
            self._kept = array if self._expansions >= MAX_EXPANSIONS else None
        return array

    def unwidened(self) -> NDArray[Any]:
        """Returns all cells in their stored type. Arithmetic in that type may overflow. O(n)."""
        return self.cells if self.rows is None else self._spread(self.rows, self.cells.dtype)

    def _spread(self, rows: NDArray[Any], dtype: np.dtype[Any]) -> NDArray[Any]:
        if self.fill is None:
            return np.repeat(self.cells.astype(dtype), np.diff(rows, append=self.length))
        array = np.full(self.length, self.fill, dtype)
        array[rows] = self.cells
        return array


def narrowed(values: NDArray[Any]) -> NDArray[Any]:
    """Returns signed integers in the narrowest type that holds them, for storage only.

    Other arrays are unchanged.
    """
    if values.dtype.kind != "i":
        return values
    low = int(values.min(initial=0))
    high = int(values.max(initial=0))
    kind = np.min_scalar_type(min(low, -high - 1))
    return values.astype(kind, copy=False)


def indices(mask: NDArray[np.bool_]) -> NDArray[Any] | None:
    """Returns where a mask is true, for `Packed.rows`.

    Returns None if that is too often for packing to pay.
    """
    if np.count_nonzero(mask) * SPARSE > len(mask):
        return None
    return np.flatnonzero(mask).astype(np.int32 if len(mask) < 2**31 else np.int64)


def in_runs(array: NDArray[Any]) -> NDArray[Any] | Packed:
    """Packs a long array of integers that seldom change from one cell to the next.

    Returns others unchanged. O(n).
    """
    starts = indices(concat(True, array[1:] != array[:-1])) if len(array) >= MIN_PACKED else None
    return array if starts is None else Packed(len(array), array.dtype, array[starts], starts, None)


def expanded(array: NDArray[Any] | Packed) -> NDArray[Any]:
    """Returns the full array."""
    return array.expand() if isinstance(array, Packed) else array


def read_only(array: NDArray[Any] | Packed) -> NDArray[Any]:
    """Returns the full array as one that refuses changes. Only a packed array is copied."""
    if isinstance(array, Packed):
        return array.expand()
    view = array.view()
    view.setflags(write=False)
    return view


class packed_property[Array: NDArray[Any]]:  # noqa: N801  # named like the decorator that it replaces
    """Like `functools.cached_property`, for an array that is kept `in_runs`."""

    def __init__(self, compute: Callable[[Any], Array]) -> None:
        self._compute = compute
        self.__doc__ = compute.__doc__

    def __get__(self, instance: object, owner: type | None = None) -> Array:
        if instance is None:
            return self  # type: ignore[return-value]
        name = self._compute.__name__
        kept = vars(instance)
        if f"stored_{name}" in kept:
            return cast(Array, kept[f"stored_{name}"].expand())
        array = self._compute(instance)
        stored = in_runs(array)
        kept[name if stored is array else f"stored_{name}"] = stored
        return array


class Expanding[T]:
    """An attribute, or a field of a dataclass, that may be given a `Packed` array.

    It is always read as a full array.

    What was given is in the attribute of the same name with the prefix ``stored_``.
    """

    def __set_name__(self, owner: type, name: str) -> None:
        self._name = f"stored_{name}"

    def __set__(self, instance: object, value: T | Packed) -> None:
        instance.__dict__[self._name] = value

    def __get__(self, instance: object, owner: type | None = None) -> T:
        if instance is None:
            # This tells `dataclass` that the field has no default.
            raise AttributeError(self._name)
        return cast(T, expanded(instance.__dict__[self._name]))
