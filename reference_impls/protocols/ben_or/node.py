"""A process as a pure state machine. Step numbers refer to the paper's protocol A."""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from random import Random
from typing import Any

from reference_impls.runtime.effects import CancelTimer, Effect, Note, Persist, Send, SetTimer
from reference_impls.runtime.process import Stable

MILLISECOND = 1_000_000
COORDINATOR_TIMEOUT = 50 * MILLISECOND
"""How long to wait for the coordinator's estimate. It exceeds the network's delay bound, if there
is one."""
RETRANSMIT = 150 * MILLISECOND
"""A process resends its message after this long in one step."""

COORDINATE = "coordinate"
REPORT = "report"
PROPOSE = "propose"
TELL = "tell"


@dataclass(frozen=True, slots=True)
class StepMessage:
    """A process's message in one step.

    Attributes
    ----------
    value: 0 or 1, or None if no value has a majority.
    asks: whether this is a retransmission, which also asks for the receiver's message of that step.
    """

    step: str
    instance: int
    round: int
    value: int | None
    asks: bool = False

    @property
    def event(self) -> str:
        """The name of its rows."""
        return f"consensus.{self.step}"

    def fields(self) -> Mapping[str, Any]:
        """The fields of its rows."""
        fields = {"consensus.instance": self.instance, "consensus.message_round": self.round}
        return fields if self.value is None else {**fields, "consensus.message_value": self.value}


Step = tuple[int, int, str]
"""An instance, a round, and a step of that round."""


def proposed(index: int, instance: int) -> int:
    """A process's input.

    Usually both values occur, but in every fourth instance all inputs are the same.
    """
    return instance // 4 % 2 if instance % 4 == 0 else index % 2


class BenOr:
    """One process.

    Parameters
    ----------
    index: its index among the members.
    coin: whether it flips a coin. Otherwise rounds have coordinators.

    Attributes
    ----------
    f: how many processes may crash. A step waits for all but f.
    estimate: its current value.
    sent: its own message in each step.
    received: the value from each sender, for the current round and later ones.
    decisions: its decision in each instance. They are persisted.
    """

    def __init__(
        self, name: str, members: Sequence[str], random: Random, index: int, coin: bool
    ) -> None:
        self.name = name
        self.members = members
        self.others = [member for member in members if member != name]
        self.random = random
        self.index = index
        self.coin = coin
        self.f = (len(members) - 1) // 2
        self.instance = 0
        self.round = 0
        self.step = ""
        self.estimate = 0
        self.sent: dict[Step, StepMessage] = {}
        self.received: dict[Step, dict[str, int | None]] = {}
        self.decisions: dict[int, int] = {}
        self._logged = 0
        self._effects: list[Effect] = []

    # Inputs

    def on_start(self, stable: Stable) -> Sequence[Effect]:
        """Starts, or resumes where it was. It stays bound by the messages that it has sent."""
        started = "started" in stable.cells
        self._effects = [
            Note({}, "consensus.restart" if started else "consensus.init"),
            Persist({"started": True}),
        ]
        self.decisions = dict(stable.cells.get("decisions", {}))
        last = stable.log[-1] if stable.log else None
        if last is None or last.instance in self.decisions:
            self.instance = max(self.decisions, default=0)
            self._begin()
            return self._effects

        self.sent = {(own.instance, own.round, own.step): own for own in stable.log}
        self._logged = len(stable.log)
        self.instance = last.instance
        self.round = last.round
        self.step = last.step
        self.estimate = next(own.value for own in reversed(stable.log) if own.step != PROPOSE)
        self.received = {at: {self.name: own.value} for at, own in self.sent.items()}
        self._retransmit()
        return self._effects

    def on_message(self, now_ns: int, sender: str, message: StepMessage) -> Sequence[Effect]:
        """Stores messages for this or a later round, and answers requests about earlier steps."""
        self._effects = []
        at = (message.instance, message.round, message.step)
        if message.step == TELL:
            if message.instance == self.instance and message.value is not None:
                self._decide(message.value)
            return self._effects
        if message.instance in self.decisions:
            if message.asks:
                decision = StepMessage(
                    TELL, message.instance, message.round, self.decisions[message.instance]
                )
                self._effects.append(Send(sender, decision))
            return self._effects
        if message.asks and at in self.sent:
            self._effects.append(Send(sender, self.sent[at]))
        if (message.instance, message.round) >= (self.instance, self.round):
            self.received.setdefault(at, {})[sender] = message.value
            self._advance_all()
        return self._effects

    def on_timer(self, now_ns: int, name: str) -> Sequence[Effect]:
        """Stops waiting for the coordinator, or retransmits because a message seems to be lost."""
        self._effects = []
        if name == "again":
            self._retransmit()
        elif self.step == COORDINATE:
            self._broadcast(REPORT, self.estimate)
            self._advance_all()
        return self._effects

    # Steps

    def _begin(self) -> None:
        """Starts the next instance with a new input."""
        self.instance = self.instance + 1
        self.round = 0
        self.sent = {}
        self._logged = 0
        self.estimate = self._first_estimate(proposed(self.index, self.instance))
        input_ = {
            "consensus.instance": self.instance,
            "consensus.value": proposed(self.index, self.instance),
        }
        self._effects.append(Note(input_, "consensus.begin"))
        self._next_round()

    def _first_estimate(self, value: int) -> int:
        """Step 0: x is the input."""
        return value

    def _next_round(self) -> None:
        self.round += 1
        self.received = {
            at: received
            for at, received in self.received.items()
            if at[:2] >= (self.instance, self.round)
        }
        fields = {
            "consensus.instance": self.instance,
            "consensus.round": self.round,
            "consensus.value": self.estimate,
        }
        self._effects.append(Note(fields, "consensus.round"))
        if self.coin:
            self._broadcast(REPORT, self.estimate)
        elif self.members[(self.round - 1) % len(self.members)] == self.name:
            self._broadcast(COORDINATE, self.estimate)
            self._broadcast(REPORT, self.estimate)
        else:
            self.step = COORDINATE
            self._effects += CancelTimer("again"), SetTimer("coordinator", COORDINATOR_TIMEOUT)

    def _broadcast(self, step: str, value: int | None) -> None:
        """Broadcasts a value, also to itself.

        It is persisted first, so the process never contradicts itself.
        """
        self.step = step
        own = StepMessage(step, self.instance, self.round, value)
        self.sent[self.instance, self.round, step] = own
        self.received.setdefault((self.instance, self.round, step), {})[self.name] = value
        self._effects.append(Persist({}, self._logged + 1, (own,)))
        self._logged += 1
        self._effects += (Send(other, own) for other in self.others)
        self._effects.append(SetTimer("again", RETRANSMIT))

    def _retransmit(self) -> None:
        own = self.sent.get((self.instance, self.round, self.step))
        if own is not None:
            self._effects += (Send(other, replace(own, asks=True)) for other in self.others)
            self._effects.append(SetTimer("again", RETRANSMIT))

    def _advance_all(self) -> None:
        """Takes as many steps as the received messages allow."""
        while self._advance():
            pass

    def _advance(self) -> bool:
        received = self.received.get((self.instance, self.round, self.step), {})
        if self.step == COORDINATE:
            if not received:
                return False
            self.estimate = next(value for value in received.values() if value is not None)
            self._effects.append(CancelTimer("coordinator"))
            self._broadcast(REPORT, self.estimate)
            return True
        if len(received) < len(self.members) - self.f:
            return False
        if self.step == REPORT:
            self._broadcast(PROPOSE, self._majority(received))
        else:
            self._conclude(Counter(value for value in received.values() if value is not None))
        return True

    def _majority(self, reports: Mapping[str, int | None]) -> int | None:
        """Step 2: the value that more than half of all processes have reported, if there is one."""
        value, count = Counter(reports.values()).most_common(1)[0]
        return value if 2 * count > len(self.members) else None

    def _conclude(self, proposals: Counter[int]) -> None:
        """Step 3: decides v after more than f proposals of it, and adopts v after one.

        Otherwise it flips a coin.
        """
        if proposals:
            value, count = proposals.most_common(1)[0]
            if count >= self._proposals_needed():
                self._decide(value)
                return
            self.estimate = value
        elif self.coin:
            self.estimate = self.random.randrange(2)
        self._next_round()

    def _proposals_needed(self) -> int:
        """The proposals needed to decide.

        With this many, every process sees at least one of them.
        """
        return self.f + 1

    def _decide(self, value: int) -> None:
        self.decisions[self.instance] = value
        self._effects.append(Persist({"decisions": dict(self.decisions)}))
        fields = {"consensus.instance": self.instance, "consensus.value": value}
        self._effects.append(Note(fields, "consensus.decide"))
        self._begin()
