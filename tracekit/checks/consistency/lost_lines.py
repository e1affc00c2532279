"""Finds how early the operations can have begun whose lines a log is known to have lost."""

import numpy as np

from tracekit.base.arrays import Int64, order_by
from tracekit.base.locations import parse_place
from tracekit.trace.schema import Kind
from tracekit.trace.trace import DROPPED_EARLIER, SetAside, SetAsides, Trace


def time_of_first_loss(trace: Trace, time: Int64) -> int | None:
    """Returns a time up to which no event is lost, or None if the trace does not show one.

    time: that of each event.
    """
    source = trace.get("source")
    losses = trace.set_aside.losses.first
    if source is None or not losses:
        return None
    are_all_listed = len(trace.set_aside.first) < SetAsides.KEPT
    if not are_all_listed and (trace.outline or len(np.unique(source.array)) > 1):
        return None  # Another file may have an earlier loss.
    times = [_time_before(trace, time, loss) for loss in losses]
    known = [one for one in times if one is not None]
    return min(known) if len(known) == len(times) else None


def _time_before(trace: Trace, time: Int64, loss: SetAside) -> int | None:
    file, number = parse_place(loss.place)
    source = trace.get("source")
    line = trace.get("line")
    if (
        source is None
        or source.texts is None
        or line is None
        or line.texts is not None
        or number is None
    ):
        return None
    is_call = trace.is_kind(Kind.INVOKE, Kind.OK, Kind.FAIL, Kind.INFO)
    rows = np.flatnonzero(is_call & source.filled & (source.array == source.code(file)))
    rows = rows[order_by(line.array[rows])]
    earlier = rows[line.array[rows] < number]
    if not len(earlier):
        return None

    # If each event is logged as it happens, the lost ones follow all that were logged before them.
    are_lines_distinct = (np.diff(line.array[rows]) > 0).all()
    has_line_per_event = are_lines_distinct and (trace.kind[rows] == Kind.INVOKE).any()
    if has_line_per_event and (np.diff(time[rows]) >= 0).all() and loss.reason != DROPPED_EARLIER:
        return int(time[earlier[-1]])

    # Otherwise each client has a gap after its own last event.
    last = np.full(len(trace.processes), np.iinfo(np.int64).min)
    np.maximum.at(last, trace.process[earlier], time[earlier])
    return int(last[trace.process[rows]].min())
