"""Doubts that the unmarked time of a one-line call is the call's end.

    10:00:00.100  ann put 1
    10:00:00.200  ann put 2      If ann logs a write and then sends it, it may still be on its way,
    10:00:00.203  bob get 1      and neither read is stale.
    10:00:00.206  bob get 1

The trace marks such calls, so this works on all files of a run together, and after they have been
converted.
"""

from collections.abc import Iterator
from dataclasses import replace
from functools import partial

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Int64, order_by
from tracekit.base.statements import Assumed
from tracekit.execution import Execution
from tracekit.history.operations import Outcome
from tracekit.order.precedence.reordering import rearrange, without_index
from tracekit.trace.columns import Column, from_arrow
from tracekit.trace.provenance.guesses import VIOLATION, Alternative, Guess
from tracekit.trace.provenance.marks import TimeIs
from tracekit.trace.trace import TIME_IS, Trace

MARK_TIME = (
    "mark the time as {start}, or as {start...} if it has blanks",
    "mark it as {time} or {time...}",
)
MAP_TIME = (
    "map the time as `start`, and give each call a `duration`",
    "delete `drafted = true` from the mapping",
)


def guess_ends(execution: Execution) -> Iterator[Guess]:
    """Yields the guess that unmarked times are ends, unless the log rules out that they are starts."""
    trace = execution.trace
    time_is = trace.get(TIME_IS)
    if time_is is None or time_is.texts is None:
        return
    times = _shift_calls(execution)
    if times is None and time_is.code(TimeIs.UNMARKED) < 0:
        return
    as_start, as_end = MARK_TIME if trace.run.is_described else MAP_TIME
    other = Alternative(
        "it is the start",
        "nothing declares that",
        as_start,
        partial(_as_starts, trace, times),
        reverses=(VIOLATION,),
        fields=("time_ns",),
    )
    yield Guess(Assumed.READER, "a line's time is the end of its call", "assumed", as_end, [other])


def _shift_calls(execution: Execution) -> Int64 | None:
    """Returns each event's time if the calls with a duration begin at their unmarked times.

    It returns None if there are none, or if only that would make a client's calls overlap.
    """
    trace = execution.trace
    operations = execution.operations
    time_is = trace.get(TIME_IS)
    clock = trace.get("time_ns")
    if time_is is None or clock is None:
        return None
    is_open = time_is.filled & (time_is.array == time_is.code(TimeIs.UNMARKED_WITH_DURATION))
    is_whole = (operations.invoke >= 0) & (operations.completion >= 0)
    calls = np.flatnonzero(is_whole & is_open[operations.completion])
    calls = calls[order_by(operations.process[calls], trace.seq[operations.completion[calls]])]
    logged = clock.array[operations.completion[calls]]
    took = logged - clock.array[operations.invoke[calls]]

    # Compare each call with its client's next. A call may outlast its timeout.
    has_next = np.diff(operations.process[calls]) == 0
    is_awaited = has_next & (operations.outcome[calls[:-1]] != Outcome.INFO)
    room = np.diff(logged) + trace.run.bounds.get("skew_ns", 0)
    overlaps_as_start = is_awaited & (took[:-1] > room)
    overlaps_as_end = is_awaited & (took[1:] > room)
    if not len(calls) or (overlaps_as_start.any() and not overlaps_as_end.any()):
        return None

    ends = logged + took
    in_turn = np.flatnonzero(has_next & ~overlaps_as_start)
    ends[in_turn] = np.minimum(ends[in_turn], logged[in_turn + 1])  # Rounding makes no overlap.
    times: Int64 = clock.array.copy()
    times[operations.invoke[calls]] = logged
    times[operations.completion[calls]] = ends
    return times


def _as_starts(trace: Trace, times: Int64 | None) -> Trace:
    """Returns the trace in which unmarked times are starts. times: see `_shift_calls`."""
    meanings = trace.columns[TIME_IS].to_arrow().cast(pa.string())
    meanings = pc.if_else(pc.equal(meanings, TimeIs.UNMARKED.value), TimeIs.START.value, meanings)
    trace = replace(trace, columns={**trace.columns, TIME_IS: from_arrow(meanings)})
    clock = trace.get("time_ns")
    if times is None or clock is None:
        return trace
    shifted = replace(trace, columns={**trace.columns, "time_ns": Column(times, clock.mask)})
    return rearrange(without_index(shifted), order_by(times, trace.seq))
