"""Array types, and sets and orders of integers.

NumPy has these set functions too, but since version 2.3 it finds distinct values with a hash table.
For a million different values that takes about a second, some fifty times as long as sorting them.
"""

from collections.abc import Iterable
from typing import Any

import numpy as np
from numpy.typing import ArrayLike, NDArray

Bool = NDArray[np.bool_]
Bytes = NDArray[np.uint8]
Int8 = NDArray[np.int8]
Int32 = NDArray[np.int32]
Int64 = NDArray[np.int64]
Rows = NDArray[np.int64]
"""Row numbers in a trace."""

FEW = 4
"""Up to this many values are fastest to compare one by one."""
MANY = 2048
"""From this many values on, it pays to look at their range first."""


def concat(first: ArrayLike, second: ArrayLike) -> NDArray[Any]:
    """Joins two arrays or scalars into one flat array. A Python integer counts as an int64.

    `np.append` warns since NumPy 2.6 that it will give a scalar the array's type instead. Columns
    are packed as narrowly as their values allow, so a sentinel such as -1 or 2**62 may not fit.
    """
    return np.concatenate((np.asarray(first).ravel(), np.asarray(second).ravel()))


def unique(values: ArrayLike) -> NDArray[Any]:
    """The distinct values, ascending. O(n log n)."""
    ordered = np.sort(values, axis=None)
    if len(ordered) < 2:
        return ordered
    return np.concatenate([ordered[:1], ordered[1:][ordered[1:] != ordered[:-1]]])


def union(first: ArrayLike, second: ArrayLike) -> NDArray[Any]:
    """The distinct values of both, ascending. O(n log n)."""
    return unique(concat(first, second))


def difference(first: ArrayLike, second: ArrayLike) -> NDArray[Any]:
    """The distinct values of the first that are not in the second, ascending. O(n log n)."""
    distinct = unique(first)
    if not len(distinct):
        return distinct
    return np.setdiff1d(distinct, unique(second), assume_unique=True)


def isin(values: ArrayLike, among: ArrayLike) -> NDArray[np.bool_]:
    """Which values occur in `among`. O(n log m), or O(n + m) if those lie close together."""
    values = np.asarray(values)
    among = np.ravel(among)
    if len(among) <= FEW:
        is_member = np.zeros(values.shape, np.bool_)
        for one in among.tolist():
            is_member |= values == one
        return is_member
    if values.dtype.kind != "i" or among.dtype.kind != "i":
        return np.isin(values, among)
    if values.size + len(among) < MANY:
        among = np.sort(among)
        return np.asarray(among[among[:-1].searchsorted(values)] == values)
    if int(among.max()) - int(among.min()) < 4 * (values.size + len(among)):
        return np.isin(values, among)  # NumPy uses a lookup table

    distinct, codes = factorize(values.ravel())  # binary search is fast only for sorted queries
    among = np.sort(among)
    there: NDArray[np.bool_] = among[np.searchsorted(among[:-1], distinct)] == distinct
    return there[codes].reshape(values.shape)


def factorize(values: ArrayLike) -> tuple[NDArray[Any], NDArray[np.int64]]:
    """The distinct values, ascending, and each value's index among them.

    O(n log n), or O(n) if they lie close.
    """
    values = np.asarray(values)
    if values.ndim != 1 or values.dtype.kind != "i":
        return np.unique(values, return_inverse=True)
    if len(values) < MANY:
        distinct = unique(values)
        return distinct, distinct.searchsorted(values).astype(np.int64, copy=False)

    low = int(values.min())
    high = int(values.max())
    if high - low < 4 * len(values):
        offsets = np.subtract(values, low, dtype=np.int64)
        used = np.zeros(high - low + 1, np.bool_)
        used[offsets] = True
        return (np.flatnonzero(used) + low).astype(values.dtype), (np.cumsum(used) - 1)[offsets]

    order = order_by(values)
    codes = np.empty(len(values), np.int64)
    ordered = values[order]
    new = concat(True, ordered[1:] != ordered[:-1])
    codes[order] = np.cumsum(new) - 1
    return ordered[new], codes


def combine_codes(*columns: NDArray[np.integer[Any]]) -> Int64:
    """One non-negative code for each row of several integer columns.

    The codes compare like the rows do as tuples.

    They are not consecutive; `factorize` makes them so. O(n), or O(n log n) if the ranges do not
    fit in 62 bits.
    """
    codes = np.zeros(len(columns[0]), np.int64)
    span = 1
    for column in columns:
        low = int(column.min(initial=0))
        width = int(column.max(initial=0)) - low + 1
        if span * width >= 1 << 62:  # Renumber both, so that the product cannot overflow.
            low = 0
            width = len(column) + 1
            _, column = factorize(column)
            codes = factorize(codes)[1]
            span = len(column) + 1
        codes *= width  # In place, because fresh memory is slow.
        codes += (
            np.subtract(column, low, dtype=np.int64) if low or column.dtype.kind == "u" else column
        )
        span *= width
    return codes


def inverse_permutation(order: NDArray[np.integer[Any]]) -> Int64:
    """The position of each of 0..n-1 in `order`, which holds each of them once. O(n)."""
    positions = np.empty(len(order), np.int64)
    positions[order] = np.arange(len(order))
    return positions


def order_by(*keys: ArrayLike) -> NDArray[np.int64]:
    """The positions sorted by the first key, then by the second, and so on. O(n log n).

    Equal ones stay in order.

    NumPy sorts values with vector instructions, several times faster than it finds their order. So
    the keys and the position are packed into one integer, where they fit.
    """
    columns = [np.asarray(key) for key in keys]
    n = len(columns[0])
    if n < MANY or any(column.dtype.kind not in "bi" or column.ndim != 1 for column in columns):
        return np.lexsort(columns[::-1])
    lows = [int(column.min()) for column in columns]
    widths = [
        (int(column.max()) - low).bit_length() for column, low in zip(columns, lows, strict=True)
    ]
    shift = bits = n.bit_length()
    if bits + sum(widths) > 63:
        if len(columns) == 1:
            return np.argsort(columns[0], kind="stable")
        order = order_by(*columns[1:])
        return order[order_by(columns[0][order])]

    packed = np.arange(n, dtype=np.int64)
    for column, low, width in zip(columns[::-1], lows[::-1], widths[::-1], strict=True):
        if width:
            packed |= np.subtract(column, low, dtype=np.int64) << shift
            shift += width

    if (packed[1:] < packed[:-1]).any():
        packed.sort()
    packed &= (1 << bits) - 1
    return packed


def concat_integers(arrays: Iterable[Int64 | Bool]) -> Int64:
    """Joins any number of arrays, even none, into one of int64."""
    return np.concatenate([np.empty(0, np.int64), *arrays])


def running_argmax(values: NDArray[Any]) -> Int64:
    """For each position, the last one up to it that has the largest value so far. O(n)."""
    is_record = values == np.maximum.accumulate(values)
    return np.maximum.accumulate(np.where(is_record, np.arange(len(values)), 0))


def distances_to_nearest(values: Int64, centres: Int64) -> Int64:
    """How far each value is from the nearest of some centers, which must ascend."""
    following = np.searchsorted(centres, values)
    after = centres[np.minimum(following, len(centres) - 1)]
    before = centres[np.maximum(following - 1, 0)]
    distances: Int64 = np.minimum(np.abs(after - values), np.abs(values - before))
    return distances


def mask_of(positions: NDArray[Any] | list[int], size: int) -> Bool:
    """Returns `size` flags, of which those at some positions are set."""
    mask = np.zeros(size, np.bool_)
    mask[positions] = True
    return mask


def min_by_group(
    groups: NDArray[Any], values: NDArray[Any] | int, size: int, limit: float | np.number[Any]
) -> NDArray[Any]:
    """Returns the least value of each of `size` groups, but at most `limit`, whose type it has."""
    least = np.full(size, limit)
    np.minimum.at(least, groups, values)
    return least


def max_by_group(
    groups: NDArray[Any], values: NDArray[Any] | int, size: int, limit: float | np.number[Any]
) -> NDArray[Any]:
    """Returns the largest value of each of `size` groups, but at least `limit`, whose type it has."""
    largest = np.full(size, limit)
    np.maximum.at(largest, groups, values)
    return largest


def ordinals(groups: NDArray[Any], *ranks: NDArray[Any]) -> Int64:
    """Numbers the members of each group from 0, by their ranks and then by position. O(n log n)."""
    order = order_by(groups, *ranks)
    ordered = groups[order]
    numbers = np.empty(len(order), np.int64)
    numbers[order] = np.arange(len(order)) - np.searchsorted(ordered, ordered)
    return numbers


def split_by_label(labels: NDArray[Any], *ranks: NDArray[Any]) -> dict[int, Int64]:
    """Returns the positions of each label, by their ranks and then in order. The labels ascend."""
    order = order_by(labels, *ranks)
    starts = np.flatnonzero(starts_run(labels[order]))
    return dict(zip(labels[order[starts]].tolist(), np.split(order, starts)[1:], strict=True))


def starts_run(*columns: NDArray[Any]) -> Bool:
    """Which rows differ from the one before in any column. The first row does."""
    is_start = np.zeros(len(columns[0]), np.bool_)
    is_start[:1] = True
    for column in columns:
        is_start[1:] |= column[1:] != column[:-1]
    return is_start


def ends_run(*columns: NDArray[Any]) -> Bool:
    """Which rows differ from the next one in any column. The last row does."""
    return np.roll(starts_run(*columns), -1)


def running_max_by_group(groups: NDArray[Any], values: NDArray[Any]) -> NDArray[Any]:
    """Returns the largest value so far within each group. The groups must ascend."""
    distinct, rank = factorize(values)
    # Lift each group's ranks above all earlier ones, so that no maximum carries over.
    lift = groups.astype(np.int64, copy=False) * len(distinct)
    largest: NDArray[Any] = distinct[np.maximum.accumulate(lift + rank) - lift]
    return largest
