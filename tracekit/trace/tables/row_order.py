"""Restores the order of a trace's rows after pandas or Arrow has sorted or shuffled them."""

import numpy as np

from tracekit.trace.trace import ROW_NUMBER, Trace, without_columns


def in_written_order(trace: Trace) -> Trace:
    """Sorts the events by `ROW_NUMBER`, and drops that column.

    If numbers are absent or repeated, the rows have several origins and stay as they are.
    """
    numbers = trace.get(ROW_NUMBER)
    if numbers is None:
        return trace
    trace = without_columns(trace, [ROW_NUMBER])
    if not trace.numbered or numbers.texts is not None or not numbers.filled.all():
        return trace
    if (np.diff(numbers.array) > 0).all():
        return trace
    _, order = np.unique(numbers.array, return_index=True)
    return trace.select(order) if len(order) == len(trace) else trace
