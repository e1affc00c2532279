"""Chosen events in the order of time, a line each; where they are many, a line for each unbroken stretch of them."""

from __future__ import annotations

import numpy as np

from tracekit.base.arrays import Rows, order_by
from tracekit.base.words import clean, count
from tracekit.execution import Execution
from tracekit.order.selection import seconds

SHOWN = 200
"""Lines that are written out."""


def listing(execution: Execution, rows: Rows) -> str:
    """What some events did, and when: by seconds since the first event of the run, without times causes first.

    Of more than `SHOWN` events those that follow each other at their process share a line.
    """
    trace, moments = execution.trace, seconds(execution.trace)
    first, last = (rows, rows) if len(rows) <= SHOWN else _stretches(execution, rows)
    order = execution.happens_before.linearized(first) if moments is None else first[order_by(moments.values[first])]
    ends = dict(zip(first.tolist(), last.tolist(), strict=True))
    width = max((len(clean(trace.event(row))) for row in order[:SHOWN].tolist()), default=0) + 2
    lines = []
    for row in order[:SHOWN].tolist():
        time = "" if moments is None else f"{moments.values[row]:>10,.3f} s  " if moments.present[row] else " " * 14
        text, end = execution.text(row), ends[row]
        if end != row:
            more = int(execution.program_order.index[end] - execution.program_order.index[row])
            text += f", and {count(more, 'more event')} up to {trace.event(end)}"
        place = trace.source(row)
        lines.append(clean(f"  {trace.event(row):<{width}}{time}{text}" + (f"   ({place})" if place else "")))
    if len(order) > SHOWN:
        lines.append(f"  and {len(order) - SHOWN:,} more")
    return "\n".join(lines)


def _stretches(execution: Execution, rows: Rows) -> tuple[Rows, Rows]:
    """The first and the last event of each stretch that no other event of the process interrupts."""
    process, place = execution.trace.process, execution.program_order.index
    ordered = rows[order_by(process[rows], place[rows])]
    begins = (np.diff(process[ordered], prepend=-1) != 0) | (np.diff(place[ordered], prepend=-1) != 1)
    starts = np.flatnonzero(begins)
    return ordered[starts], ordered[np.append(starts[1:], len(ordered)) - 1]
