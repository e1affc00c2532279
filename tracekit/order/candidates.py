"""Counts the sends that each receive could belong to, judging by Lamport timestamps alone.

A send has a smaller timestamp than its receive (Lamport, "Time, Clocks, and the Ordering of Events
in a Distributed System", CACM 1978, rule IR2). That can exclude a send but never identifies one, so
no edge is derived from it.
"""

from __future__ import annotations

from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, factorize
from tracekit.base.immutable import immutable
from tracekit.order.matching import NOBODY
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

UNSTAMPED = np.iinfo(np.int64).min


@immutable
class Candidates:
    """The number of sends that each timestamped receive could belong to.

    Attributes
    ----------
    receives: int64, shape (r,): the rows of the receives with a timestamp, in file order.
    addressed: int64, shape (r,): the number of sends with matching endpoints, as far as peers are
        recorded. A process may send to itself.
    earlier: int64, shape (r,): how many of those have a smaller timestamp than the receive, or
        none.
    exact: int64, shape (r,): how many of those have a timestamp smaller by exactly one, or none.
    """

    receives: Int64
    addressed: Int64
    earlier: Int64
    exact: Int64

    @classmethod
    def of(cls, trace: Trace, clock: Int64, present: Bool) -> Candidates:
        """Counts the candidates. O(n log n).

        Parameters
        ----------
        clock, present: shape (n,): the Lamport timestamps, and which events have one.
        """
        peer = trace.get("peer")
        codes = np.full(len(trace), NOBODY, np.int64)
        if peer is not None:
            codes[peer.present] = trace.process_codes(peer)[peer.present]
        sends = np.flatnonzero(trace.kind == Kind.SEND)
        receives = np.flatnonzero((trace.kind == Kind.RECEIVE) & present)
        stamps = np.where(present[sends], clock[sends], UNSTAMPED)
        at = trace.process[receives].astype(np.int64)
        sender = codes[receives]
        counts = np.zeros((3, len(receives)), np.int64)
        for named in (False, True):
            mine = np.flatnonzero((sender != NOBODY) == named)
            if not len(mine):
                continue
            ends = Ends(
                len(trace.processes), trace.process[sends] if named else None, codes[sends], stamps
            )
            who = sender[mine] if named else None
            for receiver in (at[mine], np.full(len(mine), NOBODY)):
                counts[:, mine] += ends.counts(who, receiver, clock[receives[mine]])
        return cls(receives, *counts)


class Ends:
    """An index of sends by endpoints and timestamp.

    It takes O(m log m) to build and O(log m) per query.

    Parameters
    ----------
    processes: the number of processes. An endpoint may also be `NOBODY`, or -2 for a process that
        the trace lacks.
    sender, receiver: shape (m,): the processes. The sender is None if it does not matter.
    stamps: shape (m,): the timestamps, or `UNSTAMPED`.
    """

    def __init__(
        self, processes: int, sender: NDArray[np.int32] | None, receiver: Int64, stamps: Int64
    ) -> None:
        self.processes = processes
        self.stamps, rank = factorize(stamps)
        self.groups, group = factorize(self._group(sender, receiver))
        self.wide = len(self.stamps) + 1
        self.places = np.sort(group * self.wide + rank)

    def counts(self, sender: Int64 | None, receiver: Int64, limit: Int64) -> Int64:
        """Shape (3, k): the sends with these endpoints, those stamped below the limit, and those
        exactly one below.
        """
        wanted = self._group(sender, receiver)
        group = np.searchsorted(self.groups, wanted)
        known = group < len(self.groups)
        known[known] = self.groups[group[known]] == wanted[known]
        out = np.zeros((3, len(wanted)), np.int64)
        start = group[known] * self.wide
        limit = limit[known]
        begin = np.searchsorted(self.places, start)
        end = np.searchsorted(self.places, start + self.wide)
        below = np.searchsorted(self.places, start + np.searchsorted(self.stamps, limit))
        one_less = np.searchsorted(self.places, start + np.searchsorted(self.stamps, limit - 1))
        unstamped = np.searchsorted(
            self.places, start + np.searchsorted(self.stamps, UNSTAMPED, side="right")
        )
        out[:, known] = end - begin, below - begin, below - one_less + unstamped - begin
        return out

    def _group(self, sender: NDArray[Any] | None, receiver: Int64) -> Int64:
        return (
            receiver
            if sender is None
            else sender.astype(np.int64) * (self.processes + 2) + receiver
        )
