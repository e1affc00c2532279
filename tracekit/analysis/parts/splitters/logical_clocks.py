"""Splitters for the checks of logical clocks.

A timestamp is compared only with its process's previous one and its send's.

The gaps between kept rows stay open, because they tell the checks that clocks may have advanced
there. Each window infers which events tick. If the windows disagree, the result is unknown.
"""

import numpy as np

from tracekit.analysis.parts.splitter import (
    Carry,
    Forgotten,
    Splitter,
    Window,
    Windower,
    last_of_each,
)
from tracekit.analysis.parts.splitters.choosing import has_ids, stops
from tracekit.analysis.parts.splitters.messages import (
    SEND,
    STAMPS,
    beyond,
    in_flight,
    mask,
    with_messages,
    without_send,
)
from tracekit.base.arrays import Bool, concat
from tracekit.base.statements import Assumed
from tracekit.checks.clock.hybrid import COARSE, COLUMNS, HybridClocks
from tracekit.checks.clock.lamport import LamportClocks
from tracekit.checks.clock.logical import BY_CONVENTION, CountingClocks, LogicalClocks
from tracekit.checks.clock.printed import may_be_printed
from tracekit.checks.clock.runs import fresh_starts, may_begin_runs
from tracekit.checks.clock.timed import zeros_between
from tracekit.checks.clock.vector import VectorClocks
from tracekit.order.vector_clocks.swapped import may_be_swapped
from tracekit.trace.schema import Kind

CHECKS = {
    "clock.lamport": LamportClocks,
    "clock.vector": VectorClocks,
    "clock.hybrid": HybridClocks,
}
FIELDS = {LamportClocks: ("lamport",), VectorClocks: ("vclock",), HybridClocks: COLUMNS}
# Each kind of clock has its own columns, and no check reads those of another.
TIMESTAMPS = {
    "clock.lamport": Forgotten(
        "the other Lamport timestamps", exempt=("clock.vector", "clock.hybrid")
    ),
    "clock.vector": Forgotten(
        "the other vector timestamps", exempt=("clock.lamport", "clock.hybrid")
    ),
    "clock.hybrid": Forgotten(
        "the other hybrid timestamps", exempt=("clock.lamport", "clock.vector")
    ),
}


def _carry(window: Window) -> Carry:
    execution = window.execution
    trace = window.execution.trace
    touches = {SEND: without_send(window)}
    keep = window.recent | in_flight(window) | last_of_each(stops(trace), trace.process)
    keep |= _last(window, np.ones(len(trace), np.bool_))
    keep |= mask(window, execution.messages.sends[-1:])
    for name, view in CHECKS.items():
        if any(map(execution.unusable, FIELDS[view])):
            continue
        clocks = execution.derive(view)
        doubtful = np.zeros(len(trace), np.bool_)
        keep |= _last(window, clocks.timed.present)
        keep |= _last_multicast(window, clocks)
        if isinstance(clocks, CountingClocks):
            keep |= _last_fresh_starts(window, clocks)
            doubtful |= _depend_on_ends(window, clocks)
        if clocks.zero.any():
            keep |= _last(window, clocks.timed.present & ~clocks.zero)
            doubtful |= _near_unclear_zeros(clocks)
        # These are compared with the events that they know of.
        if isinstance(clocks, VectorClocks):
            doubtful |= clocks.learned & clocks.timed.present
        if isinstance(clocks, HybridClocks):
            exact = (
                clocks.readable
                & (clocks.physical == clocks.reading)
                & (clocks.reading % COARSE != 0)
            )
            keep |= mask(window, np.flatnonzero(exact)[-1:])
            doubtful |= _excused_readings(clocks) & exact.any()
        touches[TIMESTAMPS[name]] = beyond(window, doubtful)
    retract = dict[str, Bool | None]({"clock.*": None} if may_be_swapped(trace) else {})
    return Carry(with_messages(window, keep), touches=touches, retract=retract)


def _last_multicast(window: Window, clocks: LogicalClocks) -> Bool:
    """The sends that have their process's last timestamp.

    A further one must have another addressee.
    """
    trace = clocks.trace
    if not len(clocks.copies):
        return mask(window, clocks.copies)
    last = np.flatnonzero(_last(window, clocks.timed.present))
    last_of_process = np.zeros(len(trace.processes), np.int64)
    last_of_process[trace.process[last]] = last
    sends = concat(clocks.copies, clocks.timed.before[clocks.copies])
    return mask(window, sends[clocks.has_same_stamp(sends, last_of_process[trace.process[sends]])])


def _last_fresh_starts(window: Window, clocks: CountingClocks) -> Bool:
    """The last two timestamps of each process that show its clock starting again."""
    starts = np.flatnonzero(_last(window, mask(window, fresh_starts(clocks))))
    return mask(window, starts, clocks.timed.before[starts])


def _depend_on_ends(window: Window, clocks: CountingClocks) -> Bool:
    """The rows that may begin a new run or only print the clock.

    That depends on how all logs begin and end.
    """
    at_shutdown = clocks.printed[~clocks.zero[clocks.printed]]
    may_tick_elsewhere = clocks.notes[clocks.trace.kind[clocks.notes] == Kind.INTERNAL]
    doubtful = mask(window, at_shutdown) | mask(window, may_tick_elsewhere)
    starts = fresh_starts(clocks)
    if len(starts) and may_begin_runs(clocks, starts, window.final):
        doubtful[starts] = True
    if (
        len(clocks.still)
        and (idle := may_be_printed(clocks.trace, clocks.timed, clocks.clock, clocks.zero)).any()
    ):
        doubtful |= idle & mask(window, clocks.judge().at)
    return doubtful


def _last(window: Window, chosen: Bool) -> Bool:
    """Each process's last chosen row in program order."""
    trace = window.execution.trace
    program = window.execution.program_order
    rows = np.flatnonzero(chosen) if program.in_file_order else program.rows[chosen[program.rows]]
    last = np.full(len(trace.processes), -1)
    last[trace.process[rows]] = rows  # Of several assignments to a cell, the last one stays.
    return mask(window, last[last >= 0])


def _near_unclear_zeros(clocks: LogicalClocks) -> Bool:
    """The rows whose verdict depends on whether a zero means "no timestamp".

    Only the whole run shows that.

    A clock may start at zero. One that starts again from zero went back, whatever the zero means.
    """
    trace = clocks.trace
    timed = clocks.timed
    send_of = clocks.messages.send_of
    starts = timed.present & (timed.before < 0) & (send_of < 0)
    unclear = clocks.zero & ~starts
    if not timed.absent:
        zeros, left, right = zeros_between(timed, clocks.zero & timed.present, trace.process)
        unclear[zeros[clocks.clock[right] < clocks.clock[left]]] = False
    unclear = concat(unclear, False)
    near: Bool = unclear[:-1] | unclear[timed.before] | unclear[send_of]
    return near


def _excused_readings(clocks: HybridClocks) -> Bool:
    """The rows whose l is not judged by their reading here, though the whole run may require it."""
    expected = np.maximum(clocks.reading, clocks.physical[clocks.cause])
    excused: Bool = (
        clocks.bound & clocks.readable & ~clocks.by_reading & (clocks.physical != expected)
    )
    return excused


SPLITTERS = (
    Windower(
        "by time, with the last timestamps",
        tuple(CHECKS),
        columns=STAMPS,
        fits=lambda sample: has_ids(sample.trace),
        closes_gaps=False,
        agree=(Assumed.CONVENTION,),
        contingent=BY_CONVENTION,
        carry=_carry,
        forgets_messages=True,
    ),
    Splitter(
        "in one part, using only timestamps and messages",
        tuple(CHECKS),
        columns=STAMPS,
        closes_gaps=False,
    ),
)
