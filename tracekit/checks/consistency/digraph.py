"""Adjacency arrays and topological orders of graphs that are given as arrays of edges."""

from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Int32, Int64
from tracekit.kernels.engine import kernels


def narrow(numbers: NDArray[np.integer[Any]]) -> Int32:
    """The numbers as the kernels on graphs take them. It copies them only if it must."""
    return np.ascontiguousarray(numbers, np.int32)


def adjacency(
    nodes: int, tail: NDArray[Any], label: NDArray[Any], work: int = 0
) -> tuple[Int32, Int32]:
    """Sorts the labels of edges by the node that they leave.

    Returns where each node's begin, and the labels. O(n + e).

    work: the size of the whole task, if that is larger; see `kernels`.
    """
    first = np.zeros(nodes + 1, np.int32)
    labels = np.empty(len(tail), np.int32)
    kernels("graphs", work=max(work, 4 * len(tail))).by_tail(
        narrow(tail), narrow(label), first, labels
    )
    return first, labels


def topological_order(
    tail: NDArray[Any], head: NDArray[Any], hint: Int64, work: int = 0
) -> Int64 | None:
    """An order that follows the hint, moving nodes earlier where edges require it; None on a cycle.

    O(n + e).
    """
    first, tails = adjacency(len(hint), head, tail, work)
    order = np.empty(len(hint), np.int64)
    run = kernels("graphs", work=max(work, 4 * len(tail)))
    if run.topological_order(first, tails, np.ascontiguousarray(hint), order) == len(order):
        return order
    return None
