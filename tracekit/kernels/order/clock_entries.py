"""Turns the entries of vector clocks, each a component and its value, into a list per clock."""

from typing import Any

from tracekit.base.arrays import Int64
from tracekit.kernels.engine import kernel

Array = Any


@kernel
def list_offsets(lengths: Int64, component: Array, offsets_out: Int64) -> None:
    """Finds where each clock's list begins, if it ends with its largest component.

    lengths: shape (n,): the number of entries in each clock. offsets_out: shape (n + 1,), zero on
        entry.
    """
    first = 0
    for row in range(len(lengths)):
        size = 0
        for entry in range(first, first + lengths[row]):
            size = max(size, int(component[entry]) + 1)
        offsets_out[row + 1] = offsets_out[row] + size
        first += lengths[row]


@kernel
def fill_lists(
    lengths: Int64, component: Array, value: Array, offsets: Int64, items_out: Array
) -> None:
    """Writes each entry into its clock's list.

    Of two entries for one component, the later one counts.
    """
    first = 0
    for row in range(len(lengths)):
        begin = offsets[row]
        for entry in range(first, first + lengths[row]):
            items_out[begin + int(component[entry])] = value[entry]
        first += lengths[row]
