"""Lists events in time order, one per line. In a long list, consecutive events share a line."""

from __future__ import annotations

import numpy as np

from tracekit.base.arrays import Rows, order_by
from tracekit.base.words import clean, count
from tracekit.execution import Execution
from tracekit.order.selection import seconds

SHOWN = 200
"""Maximum number of lines."""


def listing(execution: Execution, rows: Rows) -> str:
    """Lists events with their time in seconds since the run began.

    Without times, they are in causal order.

    If there are more than `SHOWN` events, consecutive events of a process share a line.
    """
    trace = execution.trace
    times = seconds(execution.trace)
    first, last = (rows, rows) if len(rows) <= SHOWN else _consecutive_groups(execution, rows)
    order = (
        execution.happens_before.linearized(first)
        if times is None
        else first[order_by(times.values[first])]
    )
    ends = dict(zip(first.tolist(), last.tolist(), strict=True))
    width = max((len(clean(trace.event(row))) for row in order[:SHOWN].tolist()), default=0) + 2
    lines = []
    for row in order[:SHOWN].tolist():
        if times is None:
            time = ""
        elif times.present[row]:
            time = f"{times.values[row]:>10,.3f} s  "
        else:
            time = " " * 14
        text = execution.text(row)
        end = ends[row]
        if end != row:
            more = int(execution.program_order.index[end] - execution.program_order.index[row])
            text += f", and {count(more, 'more event')} up to {trace.event(end)}"
        source = trace.source(row)
        lines.append(
            clean(
                f"  {trace.event(row):<{width}}{time}{text}" + (f"   ({source})" if source else "")
            )
        )
    if len(order) > SHOWN:
        lines.append(f"  and {len(order) - SHOWN:,} more")
    return "\n".join(lines)


def _consecutive_groups(execution: Execution, rows: Rows) -> tuple[Rows, Rows]:
    """The first and last event of each maximal group of consecutive events of one process."""
    process = execution.trace.process
    position = execution.program_order.index
    ordered = rows[order_by(process[rows], position[rows])]
    begins = (np.diff(process[ordered], prepend=-1) != 0) | (
        np.diff(position[ordered], prepend=-1) != 1
    )
    starts = np.flatnonzero(begins)
    return ordered[starts], ordered[np.append(starts[1:], len(ordered)) - 1]
