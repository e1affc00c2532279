"""Tells events that are concurrent from those that only look so, because a link is missing.

    A: a1   a2 sends
    B: b1   b2 receives, from an unknown send   b3

Nothing links a1 to b3, yet b2 may have received what a2 sent. So their order is unknown. a1 and b1
are concurrent in any case, because nothing had reached B by then.

A missing link can lead only to events that have an *unlinked* receive in their past. Lamport
timestamps grow along every chain of events, so they rule out one direction.
"""

from functools import cached_property

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin
from tracekit.order.messages.matching import NOBODY, Messages
from tracekit.order.program import ProgramOrder
from tracekit.trace.schema import Kind


class MissingLinks:
    """Where the order may lack edges.

    Parameters
    ----------
    has_vectors: whether the order is recovered from vector clocks.

    Attributes
    ----------
    receives: the rows of the receives whose send may be that of a recorded process, but is not known.
    """

    def __init__(self, messages: Messages, program: ProgramOrder, *, has_vectors: bool) -> None:
        self.trace = trace = messages.trace
        self.messages = messages
        self.program = program
        is_unlinked = trace.is_kind(Kind.RECEIVE) & (messages.send_of < 0)
        if has_vectors:  # They give the whole past of each event.
            is_unlinked[:] = False

        # If nobody sent an id, it came from outside the run, unless its peer has events.
        peer = trace.get("peer")
        sender = np.full(len(trace), NOBODY) if peer is None else trace.process_codes(peer)
        with_events = np.flatnonzero(np.diff(program.starts))
        is_unlinked[messages.orphans] &= isin(sender[messages.orphans], with_events)
        self.receives: Int64 = np.flatnonzero(is_unlinked)

    def may_lead(self, first: Int64, second: Int64) -> Bool:
        """Whether a chain with a missing link may lead from `first` to `second`, elementwise."""
        may_lead: Bool = self._follows_unlinked[second] & (self.trace.kind[first] != Kind.FAULT)
        if (lamport := self.trace.get("lamport")) is not None:
            lacks_stamp = ~(lamport.filled[first] & lamport.filled[second])
            may_lead &= lacks_stamp | (lamport.array[first] < lamport.array[second])
        return may_lead

    @cached_property
    def _follows_unlinked(self) -> Bool:
        """Shape (n,): which events are an unlinked receive, or happen after one."""
        process = self.trace.process
        index = self.program.index
        receives = np.flatnonzero(self.messages.send_of >= 0)
        sends = self.messages.send_of[receives]
        first = np.full(len(self.trace.processes), len(process))

        # Each round follows one more message, and lowers the first such event of some process.
        reached = self.receives
        while len(reached):
            np.minimum.at(first, process[reached], index[reached])
            is_sent_after = index[sends] >= first[process[sends]]
            is_earlier = index[receives] < first[process[receives]]
            reached = receives[is_sent_after & is_earlier]
        follows: Bool = index >= first[process]
        return follows
