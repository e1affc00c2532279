"""Network models, which decide how long a message takes and whether it arrives at all.

There are three timing models. A synchronous network has a known bound on delay, and an asynchronous
one has none. In a partially synchronous one (Dwork, Lynch & Stockmeyer 1988), a bound holds after
an unknown global stabilization time, GST.
"""

from collections.abc import Iterable, Mapping
from random import Random
from typing import NamedTuple

MILLISECOND = 1_000_000
SECOND = 1_000 * MILLISECOND

DELAY_BOUND = 10 * MILLISECOND
"""The maximum delay of a synchronous network, and of a partially synchronous one after GST."""

HOLD_BACK = 100 * MILLISECOND
"""The maximum extra delay of a reordered message, unless a delay bound applies."""


class Filter(NamedTuple):
    """Drops or holds the messages from some processes to others.

    Attributes
    ----------
    message: the name of the messages that it applies to, or an empty string for all.
    hold_ns: how long each is held. None drops them.
    """

    senders: tuple[str, ...]
    receivers: tuple[str, ...]
    message: str
    hold_ns: int | None

    def catches(self, sender: str, receiver: str, message: object) -> bool:
        """Whether it applies to a message. What a process sends to itself crosses no link."""
        if sender == receiver or sender not in self.senders or receiver not in self.receivers:
            return False
        return not self.message or self.message == getattr(message, "event", None)


class Network:
    """An asynchronous network.

    Delays are unbounded: half are below 2 ms, and one in a thousand exceeds 100 ms.

    Attributes
    ----------
    loss, duplication, reordering: probabilities, which faults set.
    blocked: the pairs (sender, receiver) whose messages are dropped.
    send_omission, receive_omission: by process, the fraction of its outgoing or incoming messages
        that it loses.
    filters: the filters in force.
    fifo: whether messages between the same sender and receiver keep their order.
    """

    def __init__(self, random: Random) -> None:
        self.random = random
        self.fifo = False
        self._latest: dict[tuple[str, str], int] = {}
        self.loss = 0.0
        self.duplication = 0.0
        self.reordering = 0.0
        self.blocked: set[tuple[str, str]] = set()
        self.send_omission: dict[str, float] = {}
        self.receive_omission: dict[str, float] = {}
        self.filters: list[Filter] = []

    def heal(self) -> None:
        """Removes all network faults."""
        self.loss = self.duplication = self.reordering = 0.0
        self.blocked.clear()
        self.send_omission.clear()
        self.receive_omission.clear()
        self.filters.clear()

    def bounds(self) -> Mapping[str, int]:
        """The bounds that the model guarantees, as the trace declares them."""
        return {}

    def arrivals(
        self, sender: str, receiver: str, now: int, message: object = None
    ) -> Iterable[int]:
        """The arrival times of a message sent now: usually one, none if lost, two if duplicated."""
        if self.blocked and (sender, receiver) in self.blocked:
            return ()
        chance = self.random.random
        if self.loss and chance() < self.loss:
            return ()
        if (self.send_omission or self.receive_omission) and self._omitted(sender, receiver):
            return ()
        held_ns = 0
        for one in self.filters:
            if one.catches(sender, receiver, message):
                if one.hold_ns is None:
                    return ()
                held_ns = max(held_ns, one.hold_ns)

        now += held_ns
        arrival = now + self.delay(now)
        if self.reordering and chance() < self.reordering:
            arrival = self.held_back(now, arrival)
        if self.duplication and chance() < self.duplication:
            return (arrival, now + self.delay(now))
        if self.fifo:
            # Messages that are due at the same time arrive in the order sent.
            arrival = self._latest[sender, receiver] = max(
                arrival, self._latest.get((sender, receiver), 0)
            )
        return (arrival,)

    def _omitted(self, sender: str, receiver: str) -> bool:
        chance = self.random.random
        if chance() < self.send_omission.get(sender, 0.0):
            return True
        return chance() < self.receive_omission.get(receiver, 0.0)

    def delay(self, now: int) -> int:
        """Draws from a Pareto distribution with shape 1.5 and minimum 1 ms.

        It has an unbounded heavy tail.
        """
        return int(MILLISECOND * (1.0 - self.random.random()) ** (-1 / 1.5))

    def held_back(self, now: int, arrival: int) -> int:
        """Postpones a message's arrival so that others overtake it."""
        return arrival + int(HOLD_BACK * self.random.random())


class Synchronous(Network):
    """Every delay is between a tenth of the bound and the bound."""

    def bounds(self) -> Mapping[str, int]:
        return {"delay_ns": DELAY_BOUND}

    def delay(self, now: int) -> int:
        return int(DELAY_BOUND * (0.1 + 0.9 * self.random.random()))

    def held_back(self, now: int, arrival: int) -> int:
        return now + DELAY_BOUND


class PartiallySynchronous(Network):
    """Synchronous after GST, and erratic before it.

    Earlier messages arrive by GST plus the bound.
    """

    def __init__(self, random: Random) -> None:
        super().__init__(random)
        self.gst = int(SECOND * random.uniform(0.5, 1.5))

    def bounds(self) -> Mapping[str, int]:
        return {"delay_ns": DELAY_BOUND, "gst_ns": self.gst}

    def delay(self, now: int) -> int:
        if now >= self.gst:
            return int(DELAY_BOUND * (0.1 + 0.9 * self.random.random()))
        unbounded = int(2 * MILLISECOND * (1.0 - self.random.random()) ** (-1 / 1.1))
        return min(unbounded, self.gst + DELAY_BOUND - now)

    def held_back(self, now: int, arrival: int) -> int:
        if now >= self.gst:
            return now + DELAY_BOUND
        return min(super().held_back(now, arrival), self.gst + DELAY_BOUND)


NETWORKS: Mapping[str, type[Network]] = {
    "sync": Synchronous,
    "async": Network,
    "partial-sync": PartiallySynchronous,
}
"""The networks, by their names in `tracekit.protocols.NETWORKS`."""
