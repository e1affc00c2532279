"""Finds lines that a process's threads wrote in another order than its vector clock gives them."""

import numpy as np

from tracekit.base.arrays import Bool, Int64, order_by
from tracekit.order.vector_clocks.recovered import with_vectors
from tracekit.trace.building.vectors import own_components
from tracekit.trace.join import has_line_order
from tracekit.trace.trace import Trace


def is_in_line_order(trace: Trace) -> bool:
    """Whether a trace has vector clocks, and only its line order shows a process's event order."""
    has_index = "index" in trace and not has_line_order(trace)
    return trace.lists("vclock") is not None and not trace.numbered and not has_index


def may_be_swapped(trace: Trace) -> bool:
    """Whether a part of a run has lines that would be sorted if the run were read whole."""
    is_unsorted_part = (
        trace.outline is not None and is_in_line_order(trace.whole) and "vclock" in trace
    )
    return is_unsorted_part and sort_by_own_component(trace, leaving_gaps=True) is not None


def sort_by_own_component(trace: Trace, leaving_gaps: bool = False) -> Int64 | None:
    """Returns all rows, with those of each process in the order of its own component. O(n log n).

    Rows without a vector keep their position. The result is None if nothing moves, or if swapped
    lines cannot be the reason: where the order changes, the own components must be consecutive.

    leaving_gaps: whether numbers may be missing there, as in a part of a run.
    """
    own = own_components(trace)
    rows = np.flatnonzero(with_vectors(trace) & (own > 0))
    rows = rows[order_by(trace.process[rows])]
    process = trace.process[rows]
    own = own[rows]
    if not ((np.diff(own) < 0) & (np.diff(process) == 0)).any():
        return None
    order = order_by(process, own)
    step = np.diff(own[order])
    # The lines of a multicast share a timestamp.
    stay_together = (step == 0) & (np.diff(order) == 1)
    is_next = step > 0 if leaving_gaps else step == 1
    if not (is_next | stay_together)[_is_crossed(order)].all():
        return None
    sorted_rows = np.arange(len(trace))
    sorted_rows[rows] = rows[order]
    return sorted_rows


def _is_crossed(order: Int64) -> Bool:
    """For each boundary between neighbors in a new order, whether an element has moved past it."""
    is_crossed: Bool = np.maximum.accumulate(order)[:-1] > np.arange(len(order) - 1)
    return is_crossed
