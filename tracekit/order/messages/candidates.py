"""Counts the sends that each receive could belong to, judging by Lamport timestamps alone.

A send has a smaller timestamp than its receive (Lamport, "Time, Clocks, and the Ordering of Events
in a Distributed System", CACM 1978, rule IR2). That can exclude a send but never identifies one, so
no edge is derived from it.
"""

from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, factorize
from tracekit.base.immutable import immutable
from tracekit.order.messages.matching import NOBODY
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
        peer_of = np.full(len(trace), NOBODY, np.int64)
        if peer is not None:
            peer_of[peer.filled] = trace.process_codes(peer)[peer.filled]
        sends = np.flatnonzero(trace.kind == Kind.SEND)
        receives = np.flatnonzero((trace.kind == Kind.RECEIVE) & present)
        send_stamps = np.where(present[sends], clock[sends], UNSTAMPED)

        counts = np.zeros((3, len(receives)), np.int64)
        for names_sender in (False, True):
            chosen = np.flatnonzero((peer_of[receives] != NOBODY) == names_sender)
            if not len(chosen):
                continue
            rows = receives[chosen]

            # A receive that does not name its sender can match the sends of any process.
            senders = trace.process[sends] if names_sender else None
            wanted_sender = peer_of[rows] if names_sender else None
            index = Ends(len(trace.processes), senders, peer_of[sends], send_stamps)

            # The send may name this receiver, or none.
            for receiver in (trace.process[rows].astype(np.int64), np.full(len(rows), NOBODY)):
                counts[:, chosen] += index.counts(wanted_sender, receiver, clock[rows])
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
        self.width = len(self.stamps) + 1
        self.sort_keys = np.sort(group * self.width + rank)

    def counts(self, sender: Int64 | None, receiver: Int64, limit: Int64) -> Int64:
        """Shape (3, k): the `addressed`, `earlier` and `exact` counts of `Candidates`.

        limit: the timestamp of each receive.
        """
        wanted = self._group(sender, receiver)
        group = np.searchsorted(self.groups, wanted)
        has_sends = group < len(self.groups)
        has_sends[has_sends] = self.groups[group[has_sends]] == wanted[has_sends]
        group_start = group[has_sends] * self.width
        sends_before_group = np.searchsorted(self.sort_keys, group_start)

        def count_below(rank: Any) -> Int64:
            sends: Int64 = np.searchsorted(self.sort_keys, group_start + rank)
            return sends - sends_before_group

        # Sends without a timestamp rank lowest, and are never excluded.
        addressed = count_below(self.width)
        unstamped = count_below(np.searchsorted(self.stamps, UNSTAMPED, side="right"))
        earlier = count_below(np.searchsorted(self.stamps, limit[has_sends]))
        too_early = count_below(np.searchsorted(self.stamps, limit[has_sends] - 1))

        counts = np.zeros((3, len(wanted)), np.int64)
        counts[:, has_sends] = addressed, earlier, earlier - too_early + unstamped
        return counts

    def _group(self, sender: NDArray[Any] | None, receiver: Int64) -> Int64:
        if sender is None:
            return receiver
        return sender.astype(np.int64) * (self.processes + 2) + receiver
