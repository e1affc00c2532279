"""Decides whether the physical clocks of different processes may be compared, and within which
bound.

Everything that orders events of different processes by ``time_ns`` asks `compare_clocks`. The first
rule that applies decides:

1. The caller gives a bound (``--skew``).
2. The run declares a bound, or says which processes share a clock.
3. Messages prove that the clocks differ. Then only the messages bound the difference
   (`tracekit.order.physical_clocks.offsets`).
4. Otherwise the processes are assumed to share one clock.

Messages prove a difference when an effect has an earlier timestamp than its cause. The proof may
pass through other processes, whose own clocks do not matter::

    c1   send at 1000
                   \\
    s               receive ... send
                                    \\
    c2                               receive at 20

Here c1 and c2 do not share a clock. If c2 had received the message at 1020, they could, whatever
the clock of s shows.
"""

from __future__ import annotations

from collections.abc import Callable
from enum import Enum, auto

import numpy as np

from tracekit.base.arrays import Bool, Int64, order_by
from tracekit.base.immutable import immutable
from tracekit.kernels.engine import kernels
from tracekit.order.happens_before import Edges, HappensBefore
from tracekit.order.physical_clocks.skew import UNDECLARED, Skew
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

MAX_READING = 1 << 61
"""Larger bounds are capped at this, so that the sum of a clock reading and a bound fits in 64
bits."""

NO_READING = np.iinfo(np.int64).min


class Basis(Enum):
    """What the recording says about the clocks."""

    DECLARED = auto()
    ASSUMED = auto()
    """Nothing is declared, and nothing contradicts one shared clock."""
    REFUTED = auto()
    """Nothing is declared, and messages prove that the clocks differ."""


@immutable
class Clocks:
    """How far the clocks of some processes may differ.

    Attributes
    ----------
    basis: what the recording says. A bound from the caller overrides it in `skew` and `bound_ns`.
    skew: the bound for each pair of processes.
    bound_ns: one bound that covers every pair; None if some pair has none.
    declared_ns: the largest bound that the run declares, if its bounds cover all the processes.
    """

    basis: Basis
    skew: Skew
    bound_ns: int | None
    declared_ns: int | None


def compare_clocks(
    trace: Trace, processes: Int64, asked_ns: int, order: Callable[[], HappensBefore]
) -> Clocks:
    """Decides how far the clocks of some processes may differ.

    O(processes); O(n log n) if messages are examined.

    Parameters
    ----------
    processes: their codes, each once.
    asked_ns: the caller's bound; 0 if there is none.
    order: returns happens-before. It is called only if the trace has messages and they can change
        the result.
    """
    skew = Skew.declared(trace, most=MAX_READING)
    declared_ns = _largest_declared(skew, processes)
    has_domain = any(
        isinstance(trace.run.clocks.get(trace.processes[code]), str) for code in processes
    )
    declared = (
        declared_ns is not None or has_domain or bool((skew.own[processes] < UNDECLARED).any())
    )
    if asked_ns:
        basis = Basis.DECLARED if declared else Basis.ASSUMED
        return Clocks(basis, Skew.uniform(trace, min(asked_ns, MAX_READING)), asked_ns, declared_ns)
    if declared_ns is not None:
        return Clocks(Basis.DECLARED, skew, declared_ns, declared_ns)
    if declared:
        return Clocks(Basis.DECLARED, skew, 0 if skew.largest(processes) == 0 else None, None)
    if trace.outline and trace.outline.clocks_differ:
        return Clocks(Basis.REFUTED, skew, None, None)
    if (
        len(processes) > 1
        and _has_messages(trace)
        and _messages_refute_one_clock(order(), processes)
    ):
        return Clocks(Basis.REFUTED, skew, None, None)
    return Clocks(Basis.ASSUMED, Skew.uniform(trace, 0), 0, None)


def _largest_declared(skew: Skew, processes: Int64) -> int | None:
    bounds = np.append(skew.own[processes], skew.common)
    declared = bounds < UNDECLARED
    covers_all = declared[-1] or (len(processes) > 0 and declared[:-1].all())
    return int(bounds[declared].max()) if covers_all else None


def _has_messages(trace: Trace) -> bool:
    return "vclock" in trace.columns or bool((trace.kind == Kind.RECEIVE).any())


def _messages_refute_one_clock(order: HappensBefore, processes: Int64) -> bool:
    """Whether messages lead from an event of these processes to one with an earlier timestamp."""
    trace = order.trace
    edges = order.edges()
    time = order.trace.get("time_ns")
    if time is None or time.array.dtype != np.int64:
        return False
    timed = time.filled[edges.sources] & time.filled[edges.targets]
    backwards = timed & (time.array[edges.targets] < time.array[edges.sources])
    if timed.all() and not backwards.any():
        return False
    compared = np.zeros(len(trace.processes), np.bool_)
    compared[processes] = True
    counts = compared[trace.process] & time.filled & (trace.kind != Kind.FAULT)
    if (backwards & counts[edges.sources] & counts[edges.targets]).any():
        return True
    latest = _latest_reading_received(order, edges, time.array, counts)
    rows = np.flatnonzero(counts & (order.last_receive >= 0))
    return bool((time.array[rows] < latest[order.last_receive[rows]]).any())


def _latest_reading_received(
    order: HappensBefore, edges: Edges, reading: Int64, counts: Bool
) -> Int64:
    """Shape (receives,): the largest reading that messages have carried to each receive.

    They may have carried it directly or indirectly.

    counts: shape (n,), the events whose readings are followed.
    """
    process = order.trace.process
    _, counted, last_counted = order.program.last_of(process, counts)
    receive = order.last_receive[edges.targets].astype(np.int64)
    lamport = order.clocks[receive]
    ordered = np.flatnonzero(lamport > 0)  # A receive on or after a cycle has no Lamport timestamp.
    ordered = ordered[order_by(lamport[ordered])]
    sources = edges.sources[ordered]
    receive = receive[ordered]
    sent = np.append(reading[counted], NO_READING)[last_counted[sources]]
    previous = np.where(receive > order.starts[process[order.receives[receive]]], receive - 1, -1)
    before_send = order.last_receive[sources].astype(np.int64)
    latest = np.full(len(order.receives) + 1, NO_READING)
    kernels("order.physical", work=len(receive)).propagate_max(
        receive, sent, before_send, previous, latest
    )
    return latest[:-1]
