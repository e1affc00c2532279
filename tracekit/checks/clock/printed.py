"""Finds the lines that only print a clock, and so need not advance it.

At start-up or shutdown, such lines are not events at all (`find_printed`). A sort of line is one of
them if it never advances the clock, and most of its lines come before their process's first tick or
after its last. The sorts are the names of internal events, and unnamed internal events that still
have the timestamp zero.

In between, they are crashes, restarts and notes such as "message dropped" (`find_notes`). These may
repeat the previous timestamp, and are otherwise judged like any event.

A line that shows the clock falling is always judged.
"""

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, max_by_group, min_by_group
from tracekit.checks.clock.convention import is_convention
from tracekit.checks.clock.timed import Timed
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

MAX_RACING = 2
"""How many events another thread may still log after the line of a shutdown."""
MIN_RUNNING = 20
"""A shorter log has no room for such a race, because most of its lines are that close to its
end."""


def find_printed(trace: Trace, timed: Timed, clock: Int64, zero: Bool) -> Bool:
    """Shape (n,): which rows only print the clock.

    For vectors, `clock` is the own component. O(n).
    """
    ticks, at_start, at_end = _edges(trace, timed, clock, zero)
    idle, sort = _never_ticking(trace, timed, ticks)
    on_edge = np.bincount(sort, idle & (at_start | at_end))
    is_printing = 2 * on_edge > np.bincount(sort, idle)
    is_unnamed_zero = trace.is_kind(Kind.INTERNAL) & (sort == 0) & at_start
    # A single repeated zero may be a missing tick of a clock that counts from zero.
    is_unnamed_zero &= np.count_nonzero(is_unnamed_zero & (timed.before >= 0)) > 1
    printed: Bool = (idle & is_printing[sort] & ~_has_fallen(timed, clock)) | is_unnamed_zero

    # The line before the first tick stays, because it shows from which value the clock ticked.
    before_tick = timed.before[ticks & (timed.before >= 0)]
    printed[before_tick[at_start[before_tick]]] = False
    return printed


def find_notes(trace: Trace, timed: Timed, clock: Int64, repeats: Int64) -> tuple[Int64, Int64]:
    """Chooses the rows that are no steps, among those that repeat their previous timestamp. O(n).

    They are crashes, restarts, and internal events of a sort that recurs and never ticks. In a log
    that has such notes, a sort that occurs once may be another. Those rows are returned second.
    """
    ticks = timed.present & (timed.before >= 0) & (clock >= clock[timed.before])
    ticks[repeats] = False
    steps = np.count_nonzero(ticks & ~trace.is_kind(Kind.SEND, Kind.RECEIVE))
    is_usual = is_convention(len(repeats), steps)
    if is_usual and not steps:  # The check reports that internal events do not tick.
        return repeats[:0], repeats[:0]

    idle, sort = _never_ticking(trace, timed, ticks)
    recurs = np.bincount(sort[repeats])[sort[repeats]] > 1
    is_note = isin(trace.kind[repeats], (Kind.CRASH, Kind.RESTART))
    is_note |= idle[repeats] & (recurs | is_usual)
    may_be_note = idle[repeats] & ~is_note & is_note.any()
    return repeats[is_note], repeats[may_be_note]


def may_be_printed(trace: Trace, timed: Timed, clock: Int64, zero: Bool) -> Bool:
    """Shape (n,): the rows of a part that may only print the clock. O(n).

    Whether they do depends on where the run's logs end.
    """
    ticks, _, _ = _edges(trace, timed, clock, zero)
    idle, _ = _never_ticking(trace, timed, ticks)
    stays_at_zero = trace.is_kind(Kind.INTERNAL) & zero & (timed.before >= 0) & zero[timed.before]
    may_print: Bool = idle | stays_at_zero
    return may_print


def _has_fallen(timed: Timed, clock: Int64) -> Bool:
    """Which rows' clock is below the previous one by more than a race between threads explains."""
    has_fallen: Bool = (timed.before >= 0) & (clock < clock[timed.before])
    racing = np.flatnonzero(has_fallen & (timed.program.index >= MIN_RUNNING))
    earlier = timed.before[racing]
    for _ in range(MAX_RACING):
        earlier = np.where(timed.before[earlier] >= 0, timed.before[earlier], earlier)
        has_fallen[racing] &= clock[racing] != clock[earlier]
    return has_fallen


def _edges(trace: Trace, timed: Timed, clock: Int64, zero: Bool) -> tuple[Bool, Bool, Bool]:
    """Which rows advance their process's clock, precede the first that does, or come at the end."""
    ticks = timed.present & np.where(timed.before >= 0, clock > clock[timed.before], ~zero)
    position = timed.program.index
    process = trace.process
    first = min_by_group(process[ticks], position[ticks], len(trace.processes), len(trace))
    last = max_by_group(process[ticks], position[ticks], len(trace.processes), -1)
    last[last >= MIN_RUNNING] -= MAX_RACING + 1
    # A process that never ticks may have done nothing but start, which took it no more lines than
    # the others.
    is_idle = last < 0
    first[is_idle] = first[~is_idle].max(initial=0)
    last[is_idle] = len(trace)
    at_start = timed.present & zero & (position < first[process])
    # After a single tick, nothing tells a shutdown from a clock that is stuck.
    at_end = (position > last[process]) & (np.count_nonzero(ticks) > 1)
    return ticks, at_start, at_end


def _never_ticking(trace: Trace, timed: Timed, ticks: Bool) -> tuple[Bool, Int64]:
    """Which rows are internal events with a name that never ticks, and a code for each row's name.

    It is 0 for none.
    """
    name = trace.get("name")
    if name is None:
        sort = np.zeros(len(trace), np.int64)
    else:
        sort = np.where(name.filled, name.array + 1, 0)
    is_named = timed.present & trace.is_kind(Kind.INTERNAL) & (sort > 0)
    return is_named & (np.bincount(sort, ticks) == 0)[sort], sort
