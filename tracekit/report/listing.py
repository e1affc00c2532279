"""Lists events in time order, one per line. In a long list, consecutive events share a line."""

import numpy as np

from tracekit.base.arrays import Rows, concat, order_by
from tracekit.base.words import clean, count
from tracekit.execution import Execution
from tracekit.order.global_states.selection import seconds
from tracekit.trace.columns import Column

SHOWN = 200
"""Maximum number of lines."""


def listing(execution: Execution, rows: Rows) -> str:
    """Lists events with their time in seconds since the run began.

    Without times, they are in causal order. If there are more than `SHOWN` events, consecutive
    events of a process share a line.
    """
    trace = execution.trace
    times = seconds(trace)
    first = last = rows
    if len(rows) > SHOWN:
        first, last = _consecutive_groups(execution, rows)
    last_of = dict(zip(first.tolist(), last.tolist(), strict=True))

    if times is None:
        order = execution.happens_before.linearized(first)
    else:
        order = first[order_by(times.array[first])]
    shown = order[:SHOWN].tolist()
    width = max((len(clean(trace.event(row))) for row in shown), default=0) + 2

    lines = []
    for row in shown:
        text = _describe_group(execution, row, last_of[row])
        lines.append(clean(f"  {trace.event(row):<{width}}{_format_time(times, row)}{text}"))
    if len(order) > SHOWN:
        lines.append(f"  and {len(order) - SHOWN:,} more")
    return "\n".join(lines)


def _format_time(times: Column | None, row: int) -> str:
    if times is None:
        return ""
    return f"{times.array[row]:>10,.3f} s  " if times.filled[row] else " " * 14


def _describe_group(execution: Execution, first: int, last: int) -> str:
    text = execution.text(first)
    if last != first:
        index = execution.program_order.index
        more = count(int(index[last] - index[first]), "more event")
        text += f", and {more} up to {execution.trace.event(last)}"
    source = execution.trace.source(first)
    return f"{text}   ({source})" if source else text


def _consecutive_groups(execution: Execution, rows: Rows) -> tuple[Rows, Rows]:
    """The first and last event of each maximal group of consecutive events of one process."""
    process = execution.trace.process
    position = execution.program_order.index
    ordered = rows[order_by(process[rows], position[rows])]
    begins = (np.diff(process[ordered], prepend=-1) != 0) | (
        np.diff(position[ordered], prepend=-1) != 1
    )
    starts = np.flatnonzero(begins)
    return ordered[starts], ordered[concat(starts[1:], len(ordered)) - 1]
