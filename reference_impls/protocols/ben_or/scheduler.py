"""The adversary of Fischer, Lynch & Paterson 1985.

It schedules messages within the network's limits.

Every message arrives, but one that would help two processes agree arrives slightly too late.
"""

import math
from collections import Counter
from typing import Any

from reference_impls.protocols.ben_or.node import (
    COORDINATE,
    COORDINATOR_TIMEOUT,
    MILLISECOND,
    REPORT,
    StepMessage,
    proposed,
)
from reference_impls.runtime.network import DELAY_BOUND, Network, PartiallySynchronous, Synchronous
from tracekit.protocols import Simulation

SOON = MILLISECOND
LATE = COORDINATOR_TIMEOUT + 10 * MILLISECOND


class Adversary(Network):
    """Keeps the estimates apart for as long as the network allows.

    Parameters
    ----------
    network: the network that it schedules. Once a delay bound applies, the adversary has no choice.
    estimates: each process's last reported estimate.
    winner: the value that it eventually lets win, or None.
    stall_rounds: for how many rounds it stalls before that.

    Attributes
    ----------
    timely: how many reports from others each process gets in time, by instance and round.
    """

    def __init__(
        self, network: Network, estimates: dict[str, int], winner: int | None, stall_rounds: int
    ) -> None:
        super().__init__(network.random)
        self.network = network
        self.estimates = estimates
        self.winner = winner
        self.stall_rounds = stall_rounds
        bounded_from = {PartiallySynchronous: getattr(network, "gst", 0), Synchronous: 0}
        self.free_until = bounded_from.get(type(network), math.inf)
        self.timely: Counter[tuple[str, int, int]] = Counter()
        self._late = False

    def bounds(self) -> Any:
        return self.network.bounds()

    def arrivals(self, sender: str, receiver: str, now: int, message: Any = None) -> Any:
        self._late = isinstance(message, StepMessage) and self._would_help(
            sender, receiver, message
        )
        return super().arrivals(sender, receiver, now, message)

    def delay(self, now: int) -> int:
        if now >= self.free_until:
            return self.network.delay(now)
        return int(min(LATE if self._late else SOON, self.free_until + DELAY_BOUND - now))

    def _would_help(self, sender: str, receiver: str, message: StepMessage) -> bool:
        """Whether the message would help the protocol to decide.

        A coordinator must convince nobody, and no process may see a majority for its own estimate.
        """
        if message.step == COORDINATE:
            return message.value != self.winner or message.round <= self.stall_rounds
        if message.step != REPORT or message.value is None:
            return False
        self.estimates[sender] = message.value
        if len(set(self.estimates.values())) == 1:
            return False  # all already agree
        at = (receiver, message.instance, message.round)
        if message.value == self.estimates[receiver] or self.timely[at] == len(self.estimates) // 2:
            return True
        self.timely[at] += 1
        return False


def scheduled(simulation: Simulation, network: Network) -> Network:
    """Wraps the network as the ``scheduler`` setting requests."""
    winner = {"undecided": None, "zero": 0, "one": 1}
    chosen = simulation.settings["scheduler"]
    if chosen not in winner:
        return network
    estimates = {f"n{index + 1}": proposed(index, 1) for index in range(simulation.nodes)}
    return Adversary(network, estimates, winner[chosen], simulation.operations // 2)
