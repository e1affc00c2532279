"""Mutants of Lamport's mutual exclusion, each with one rule broken."""

from reference_impls.protocols.lamport_mutex.node import LamportNode, Stamp
from reference_impls.runtime.plan import Bug, by_name
from tracekit.protocols import Mutant


class WithoutAcknowledgements(LamportNode):
    """Waits to be first in its own queue, but not to hear from everybody."""

    def _all_are_later(self, own: Stamp) -> bool:
        return True


class OneMissing(LamportNode):
    """Proceeds when all but one of the others have responded."""

    def _all_are_later(self, own: Stamp) -> bool:
        later = [Stamp(self.latest[other], self.rank[other]) > own for other in self.others]
        return sum(later) >= len(later) - 1


class LastFirst(LamportNode):
    """Serves the latest request first instead of the earliest."""

    def _is_first(self, own: Stamp) -> bool:
        return own == max(self.queue.values())


class TimeOnly(LamportNode):
    """Ignores that two requests may have the same timestamp, so both count as first."""

    def _is_first(self, own: Stamp) -> bool:
        return own.time == min(stamp.time for stamp in self.queue.values())


EXCLUSION = "lock.mutual-exclusion"
ORDER = "lock.timestamp-order"
BUGS = by_name(
    Bug(
        Mutant(
            "without-acknowledgements",
            "a process enters only after it has heard from every other process (rule 5 ii)",
            EXCLUSION,
        ),
        WithoutAcknowledgements,
    ),
    Bug(
        Mutant(
            "one-acknowledgement-missing",
            "a process enters only after it has heard from every other process (rule 5 ii)",
            EXCLUSION,
        ),
        OneMissing,
    ),
    Bug(
        Mutant(
            "last-first",
            "a process enters only if its request is first in its queue (rule 5 i)",
            ORDER,
        ),
        LastFirst,
    ),
    Bug(
        Mutant(
            "equal-timestamps",
            "ties between timestamps are broken, so that requests are totally ordered (rule 5 i)",
            EXCLUSION,
        ),
        TimeOnly,
    ),
    Bug(
        Mutant(
            "non-fifo-channel",
            "messages are received in the order sent (assumed for rules 1 to 5)",
            EXCLUSION,
        ),
        LamportNode,
        fifo=False,
    ),
)
"""The bugs, by mutant name."""
