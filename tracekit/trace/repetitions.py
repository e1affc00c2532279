"""Removes duplicate events, which appear when a log shipper delivers lines again."""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from tracekit.base.arrays import difference, order_by
from tracekit.base.words import count
from tracekit.trace.assemble import file_order
from tracekit.trace.trace import Trace


def without_repetitions(trace: Trace) -> Trace:
    """Returns the trace with each event once. O(n) if `index` increases, and O(n log n) otherwise.

    Two rows are the same event if everything that they record is equal, including their `index`, or else their `seq`.
    """
    index = trace.get("index")
    whole = index is not None and index.texts is None and bool(index.present.all())
    place = index.values if index is not None and whole else trace.seq
    if len(place) < 2 or (whole and bool((np.diff(place) > 0).all())):
        return trace
    order = order_by(trace.process, place)
    same = (np.diff(place[order]) == 0) & (np.diff(trace.process[order]) == 0)
    again = [row for first, row in zip(order[:-1][same], order[1:][same], strict=True) if _same(trace, first, row)]
    if not again:
        return trace
    kept = trace.select(difference(np.arange(len(trace)), again))
    counted = np.array_equal(trace.seq, file_order(trace.process, len(trace.processes)))
    return replace(
        kept,
        seq=file_order(kept.process, len(kept.processes)) if counted else kept.seq,  # leave no gap
        inferred=(*kept.inferred, f"{count(len(again), 'line')} repeated word for word, counted once"),
    )


def _same(trace: Trace, first: int, second: int) -> bool:
    one, other = ({k: v for k, v in trace.fields(row).items() if k != "line"} for row in (first, second))
    return one == other and trace.kind[first] == trace.kind[second]
