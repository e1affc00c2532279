"""Mutants of causal broadcast, each with one rule broken."""

from collections.abc import Mapping

from reference_impls.protocols.causal_broadcast.node import Broadcast, CausalNode
from reference_impls.runtime.plan import Bug, by_name
from tracekit.protocols import Mutant


class OnArrival(CausalNode):
    """Holds nothing back."""

    def _is_ready(self, message: Broadcast) -> bool:
        return True


class FifoOnly(CausalNode):
    """Keeps each sender's messages in order, but ignores what the sender had delivered."""

    def _has_its_causes(self, message: Broadcast) -> bool:
        return True


class SkipsAhead(CausalNode):
    """Accepts any new message of a sender, not only the next."""

    def _is_next_of_sender(self, message: Broadcast) -> bool:
        return message.vector[message.sender] > self.vector[message.sender]


class OffByOne(CausalNode):
    """Allows every component to be one ahead, as only the sender's may be."""

    def _has_its_causes(self, message: Broadcast) -> bool:
        return all(count <= self.vector[member] + 1 for member, count in message.vector.items())


class StaleStamp(CausalNode):
    """Stamps a message with what it had delivered at the time of its previous broadcast."""

    previous: Mapping[str, int] | None = None

    def _stamp(self) -> Mapping[str, int]:
        stale = self.previous or dict.fromkeys(self.vector, 0)
        self.previous = dict(self.vector)
        return {**stale, self.name: self.vector[self.name]}


ORDER = "broadcast.causal-order"
BUGS = by_name(
    Bug(
        Mutant("deliver-on-arrival", "a message waits until its causes are delivered", ORDER),
        OnArrival,
    ),
    Bug(
        Mutant("fifo-only", "a message waits for all that its sender had delivered", ORDER),
        FifoOnly,
    ),
    Bug(Mutant("skips-ahead", "a message must be the next one of its sender", ORDER), SkipsAhead),
    Bug(
        Mutant("off-by-one", "only the sender's component may be ahead of the receiver's", ORDER),
        OffByOne,
    ),
    Bug(
        Mutant(
            "stale-stamp",
            "a message carries the vector that its sender has when it broadcasts",
            ORDER,
        ),
        StaleStamp,
    ),
)
"""The bugs, by mutant name."""
