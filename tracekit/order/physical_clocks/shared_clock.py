"""Decides whether timestamps of different processes may be compared, and within which bound.

If one client's clock is ahead, a correct read can look stale. Few recordings say how good their
clocks are, yet ignoring their timestamps would leave little to check. So everything that orders
events of different processes by ``time_ns`` asks `compare_clocks`, which is the function to read
first. The first rule that applies decides:

1. The caller gives a bound (``--skew``).
2. The run declares a bound, or says which processes share a clock.
3. Messages prove that the clocks differ. Then only the messages bound the difference
   (`tracekit.order.physical_clocks.offsets`).
4. Otherwise the times are compared as they were recorded. If they come from several sources,
   `tracekit.checks.offsets` then asks whether offsets between those explain a violation.

On one clock, an effect never has an earlier timestamp than its cause. So a single such pair proves
a difference. The proof may pass through other processes, whose own clocks do not matter::

    c1   send at 1000
           |
    s    receive ... send
                       |
    c2               receive at 20

Here c1 and c2 do not share a clock. If c2 had received the message at 1020, they could, whatever
the clock of s shows. To find such pairs, the largest timestamp so far is passed along the messages
in causal order, and each event is compared with the largest that has reached its process.

Messages can refute a shared clock but never prove one: a difference that is smaller than their
delays leaves no sign. That is why the result of rule 4 is marked as `Basis.ASSUMED`.
"""

from collections.abc import Callable
from enum import Enum, auto

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, mask_of, order_by
from tracekit.base.immutable import immutable
from tracekit.base.statements import facts_of
from tracekit.kernels.engine import kernels
from tracekit.order.happens_before import Edges, HappensBefore
from tracekit.order.physical_clocks.skew import UNDECLARED, Skew
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace
lazy from tracekit.order.physical_clocks.clock_sources import count_sources, share_a_machine

MAX_READING = 1 << 61
"""Bounds are capped at this, so that a clock reading plus a bound fits in 64 bits."""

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
    trace: Trace, processes: Int64, asked_ns: int | None, order: Callable[[], HappensBefore]
) -> Clocks:
    """Decides how far the clocks of some processes may differ.

    O(processes); O(n log n) if messages are examined.

    Parameters
    ----------
    processes: their codes, each once.
    asked_ns: the caller's bound, if there is one.
    order: returns happens-before. It is called only if the trace has messages and they can change
        the result.
    """
    skew = Skew.declared(trace, most=MAX_READING)
    declared_ns = _largest_declared(skew, processes)
    has_named_clock = any(
        isinstance(trace.run.clocks.get(trace.processes[code]), str) for code in processes
    )
    declared = (
        declared_ns is not None or has_named_clock or bool((skew.own[processes] < UNDECLARED).any())
    )
    if asked_ns is not None:
        basis = Basis.DECLARED if declared or not asked_ns else Basis.ASSUMED
        return Clocks(basis, Skew.uniform(trace, min(asked_ns, MAX_READING)), asked_ns, declared_ns)
    if declared_ns is not None:
        return Clocks(Basis.DECLARED, skew, declared_ns, declared_ns)
    if declared and skew.largest(processes) == 0:
        return Clocks(Basis.DECLARED, skew, 0, None)
    # A history names its clients' clock. Servers on the same machine read that clock too.
    is_one_machine = trace.run.sources and share_a_machine(trace, processes)
    names = set(map(str, trace.run.clocks.values()))
    if declared and not (is_one_machine and has_named_clock and len(names) == 1):
        return Clocks(Basis.DECLARED, skew, None, None)
    # If this trace is one part of a long run, the proof may be in another part.
    if trace.outline and trace.outline.clocks_differ:
        return Clocks(Basis.REFUTED, skew, None, None)
    if (
        len(processes) > 1
        and _has_messages(trace)
        and _messages_refute_one_clock(order(), processes)
    ):
        return Clocks(Basis.REFUTED, skew, None, None)
    basis = Basis.DECLARED if is_one_machine else Basis.ASSUMED
    return Clocks(basis, Skew.uniform(trace, 0), 0, None)


def are_unbounded_sources(trace: Trace, processes: Int64, asked_ns: int | None) -> bool:
    """Whether these processes' times have several sources, and nobody has described their clocks."""
    if asked_ns is not None or not trace.run.sources or count_sources(trace, processes) < 2:
        return False
    skew = Skew.declared(trace)
    has_own_clock = any(trace.processes[code] in trace.run.clocks for code in processes)
    return not has_own_clock and (skew.common == UNDECLARED or is_rounding(trace, skew.common))


def is_rounding(trace: Trace, bound_ns: int | None) -> bool:
    """Whether a bound only covers the error of times that a reader has computed."""
    errors = (facts_of(phrase).get("error_ns", 0) for phrase in trace.inferred)
    return bool(0 < max(errors, default=0) == bound_ns)


def _largest_declared(skew: Skew, processes: Int64) -> int | None:
    """Returns the largest declared bound, or None unless the bounds cover all these processes."""
    bounds = concat(skew.own[processes], skew.common)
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
    # Single messages usually decide, without following any chains.
    timed = time.filled[edges.sources] & time.filled[edges.targets]
    backwards = timed & (time.array[edges.targets] < time.array[edges.sources])
    if timed.all() and not backwards.any():
        return False
    compared = mask_of(processes, len(trace.processes))
    is_followed = compared[trace.process] & time.filled & (trace.kind != Kind.FAULT)
    if (backwards & is_followed[edges.sources] & is_followed[edges.targets]).any():
        return True
    latest = _latest_reading_received(order, edges, time.array, is_followed)
    rows = np.flatnonzero(is_followed & (order.last_receive >= 0))
    return bool((time.array[rows] < latest[order.last_receive[rows]]).any())


def _latest_reading_received(
    order: HappensBefore, edges: Edges, reading: Int64, is_followed: Bool
) -> Int64:
    """Shape (receives,): the largest reading that messages have carried to each receive.

    They may have carried it directly or indirectly.

    is_followed: shape (n,), the events whose readings are followed.
    """
    process = order.trace.process
    _, followed, last_followed = order.program.last_of(process, is_followed)
    receive = order.last_receive[edges.targets].astype(np.int64)
    lamport = order.clocks[receive]
    ordered = np.flatnonzero(lamport > 0)  # A receive on or after a cycle has no Lamport timestamp.
    ordered = ordered[order_by(lamport[ordered])]
    sources = edges.sources[ordered]
    receive = receive[ordered]
    # A receive takes the largest of the sender's last reading, what had reached the sender, and
    # what had reached its own process. In Lamport order, the last two are already computed.
    sent = concat(reading[followed], NO_READING)[last_followed[sources]]
    previous_receive = np.where(
        receive > order.starts[process[order.receives[receive]]], receive - 1, -1
    )
    receive_before_send = order.last_receive[sources].astype(np.int64)
    latest = np.full(len(order.receives) + 1, NO_READING)
    kernels("order.physical", work=len(receive)).propagate_max(
        receive, sent, receive_before_send, previous_receive, latest
    )
    return latest[:-1]
