"""Binary search, for other kernels."""

from typing import Any

from tracekit.kernels.engine import kernel


@kernel
def bisect(values: Any, low: int, high: int, bound: int, right: bool) -> int:
    """Where a bound belongs among the ascending ``values[low:high]``, from `low` to `high`.

    right: whether it goes after the values that equal it.
    """
    while low < high:
        middle = (low + high) // 2
        if values[middle] < bound or (right and values[middle] == bound):
            low = middle + 1
        else:
            high = middle
    return low
