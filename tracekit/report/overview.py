"""Summarizes a whole trace on one screen: what each process did, and when."""

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import order_by
from tracekit.base.words import clean, count, shorten
from tracekit.execution import Execution
from tracekit.order.precedence.real_time import physical_clock
from tracekit.order.spans import find_instances
from tracekit.trace.columns import Column
from tracekit.trace.schema import Kind

BARS = "▁▂▃▄▅▆▇█"
COLUMNS = 10, 100
"""Minimum and maximum width of a process's timeline, in characters."""
SHOWN = 30
"""Maximum number of processes to list. The busiest are chosen."""


def overview(execution: Execution, width: int = 100) -> str:
    """One line per process, with a bar chart of its events over time. O(n).

    The line also has the process's events, sends, receives and crashes.

    width: the terminal's width in characters.
    """
    trace = execution.trace
    processes = len(trace.processes)
    instances = find_instances(trace)
    names = [
        f"{name} ({shorten(instances[name], 24)})" if name in instances else name
        for name in trace.processes
    ]
    counts = {
        kind: np.bincount(trace.process[trace.is_kind(kind)], minlength=processes) for kind in Kind
    }
    total = np.bincount(trace.process, minlength=processes)
    busiest = np.sort(order_by(-total)[:SHOWN])
    widest = max([7, *(len(clean(names[p])) for p in busiest)])
    columns = min(max(width - widest - 41, COLUMNS[0]), COLUMNS[1])
    axis, name, caption = _axis(execution, columns)
    heights = np.zeros((processes, columns), np.int64)
    known = axis >= 0
    np.add.at(heights, (trace.process[known], axis[known]), 1)
    peak = int(heights[busiest].max(initial=1))
    head = (
        f"  {'process':<{widest}}{'events':>9}{'sends':>9}{'receives':>10}{'crashes':>8}   {name}"
    )
    lines = [head]
    for p in busiest.tolist():
        numbers = f"{total[p]:>9,}{counts[Kind.SEND][p]:>9,}{counts[Kind.RECEIVE][p]:>10,}{counts[Kind.CRASH][p]:>8,}"
        lines.append(f"  {clean(names[p]):<{widest}}{numbers}   {_bars(heights[p], peak)}".rstrip())

    if processes > SHOWN:
        rest = int(total.sum() - total[busiest].sum())
        lines.append(
            f"  {processes - SHOWN:,} more processes are not shown, with {count(rest, 'event')}"
        )
    return "\n".join([*lines, "", f"  {caption}"])


def _bars(heights: NDArray[np.int64], peak: int) -> str:
    levels = np.ceil(heights * len(BARS) / max(peak, 1)).astype(int)
    return "".join(" " if level == 0 else BARS[level - 1] for level in levels.tolist())


def _axis(execution: Execution, columns: int) -> tuple[NDArray[np.int64], str, str]:
    """The bar of each event, the chart's heading, and a caption with its range.

    The bar is -1 for an event that has no time.
    """
    trace = execution.trace
    name = physical_clock(trace)
    clock = trace.get(name)
    column = clock or Column(np.arange(len(trace)))
    present = column.filled
    if not present.any():
        return np.full(len(column), -1, np.int64), name if clock else "file order", "no events"
    low = int(column.array[present].min())
    high = int(column.array[present].max())
    share = (column.array.astype(np.float64) - low) / max(high - low, 1)
    bins = np.where(present, np.clip(share * columns, 0, columns - 1), -1).astype(np.int64)
    if not clock:
        return bins, "file order", count(len(trace), "row")
    caption = f"{name} from {low / 1e9:,.3f} s to {high / 1e9:,.3f} s"
    return bins, f"over {(high - low) / 1e9:,.3f} s", caption
