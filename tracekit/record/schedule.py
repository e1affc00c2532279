"""The schedule of faults, which depends only on the options and the seed."""

import itertools
import random
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

KILL_MAJORITY = "kill-majority"
KILL_ALL = "kill-all"
ONE_WAY = "partition-one-way"
NETWORK_FAULTS = ("partition", ONE_WAY, "delay")
PAUSE_CLIENT = "pause-client"
FAULTS = ("kill", KILL_MAJORITY, KILL_ALL, "pause", *NETWORK_FAULTS, PAUSE_CLIENT)
LEADER_SHARE = 0.25
"""The share of faults after the first round that seek out the leader. The others hit any node."""
MAX_PHASE_S = 3.0
"""The duration of a fault, and the longest quiet period before it, if the recording is long
enough."""


@dataclass(frozen=True)
class Turn:
    """A quiet period, and then a fault.

    Attributes
    ----------
    victim: a node or a client.
    targets_leader: whether the fault goes to the current leader instead, if `victim` does not lead.
    is_optional: whether the schedule ends here if the recording has no time for this turn.
    """

    fault: str
    victim: str
    targets_leader: bool
    quiet_s: float
    fault_s: float
    is_optional: bool


@dataclass(frozen=True)
class Schedule:
    """The faults take turns for `duration` seconds.

    The first round is always completed, and targets the leader.
    """

    faults: Sequence[str]
    duration: float
    fault_duration: float | None = None
    seed: int | None = None

    @property
    def phase_s(self) -> float:
        """How long the clients run after the last fault, at least."""
        return min(MAX_PHASE_S, self.duration / (2 * len(self.faults) + 1))

    def turns(self, nodes: Sequence[str], clients: Sequence[str]) -> Iterator[Turn]:
        """Yields turns without end, unless there are no faults."""
        choices = random.Random(self.seed)
        for number, fault in enumerate(itertools.cycle(self.faults)):
            is_first_round = number < len(self.faults)
            yield Turn(
                fault,
                victim=choices.choice(clients if fault == PAUSE_CLIENT else nodes),
                targets_leader=is_first_round or choices.random() < LEADER_SHARE,
                quiet_s=self.phase_s * choices.uniform(0.5, 1),
                fault_s=self.fault_duration or self.phase_s,
                is_optional=not is_first_round,
            )
