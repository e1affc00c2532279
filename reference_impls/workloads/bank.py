"""A bank whose processes send each other money.

The total, including money in flight, never changes.

This is the textbook example for snapshots, because the total shows whether a recorded global state
is possible.
"""

from abc import ABC, abstractmethod
from collections.abc import Mapping, Sequence
from random import Random
from typing import Any, NamedTuple

from reference_impls.runtime.effects import Effect, Note, Send, SetTimer
from reference_impls.runtime.process import Stable
from reference_impls.workloads.counted import CountedWorkload
from tracekit.protocols import Simulation

MILLISECOND = 1_000_000
THINK = (100_000, 2 * MILLISECOND)
"""The range of the pause between two transfers."""
TRANSFER_TIMER = "bank.transfer"
OPENING = 100
"""The initial balance of every process."""
MAX_TRANSFER = 20
"""The maximum amount of a transfer."""
SNAPSHOTS = 4
"""How many snapshots each process initiates in a run, if it makes at least that many transfers."""


class Transfer(NamedTuple):
    """Money in flight.

    `item` identifies the transfer, and `color` is set if the protocol colors messages.
    """

    item: str
    amount: int
    color: int | None = None

    @property
    def event(self) -> str:
        return "bank.transfer"

    def fields(self) -> Mapping[str, Any]:
        return {
            "snapshot.item": self.item,
            "snapshot.value": self.amount,
            "snapshot.color": self.color,
        }


class BankNode(ABC):
    """One process of the bank. A subclass implements the snapshot algorithm.

    Parameters
    ----------
    names: all processes. There is a channel in each direction between every pair.
    quota: how many transfers it makes.
    """

    def __init__(self, name: str, names: Sequence[str], random: Random, quota: int) -> None:
        self.name = name
        self.others = [other for other in names if other != name]
        self.random = random
        self.quota = quota
        self.total = OPENING * len(names)
        self.balance = OPENING
        self.made = 0
        self.between = max(1, quota // SNAPSHOTS)
        self.first = random.randint(1, self.between)

    def on_start(self, stable: Stable) -> Sequence[Effect]:
        """Opens the account."""
        init = Note(
            {"snapshot.outgoing": self.others, "snapshot.total": self.total}, "snapshot.init"
        )
        return [init, *self._pause()]

    def on_timer(self, now_ns: int, name: str) -> Sequence[Effect]:
        """Makes a transfer, and periodically initiates a snapshot."""
        self.made += 1
        amount = min(self.balance, self.random.randint(1, MAX_TRANSFER))
        transfer = Transfer(f"{self.name}#{self.made}", amount)
        effects = self.send_transfer(self.random.choice(self.others), transfer)
        if self.made % self.between == self.first % self.between:
            effects += self.initiate()
        return [*effects, *self._pause()]

    def on_message(self, now_ns: int, sender: str, message: Any) -> Sequence[Effect]:
        """Handles a transfer, or a control message of the snapshot algorithm."""
        if isinstance(message, Transfer):
            return self.take_transfer(sender, message)
        return self.on_control(sender, message)

    def send_transfer(self, to: str, transfer: Transfer) -> list[Effect]:
        """Withdraws the amount and sends it."""
        self.balance -= transfer.amount
        return [Send(to, transfer)]

    def take_transfer(self, sender: str, transfer: Transfer) -> list[Effect]:
        """Deposits an incoming transfer."""
        self.balance += transfer.amount
        return []

    @abstractmethod
    def initiate(self) -> list[Effect]:
        """Starts a snapshot."""

    @abstractmethod
    def on_control(self, sender: str, message: Any) -> list[Effect]:
        """Handles a control message of the snapshot algorithm."""

    def recorded(self, snapshot: int, **more: Any) -> Note:
        """A row that records the process's current state."""
        fields = {"snapshot.id": snapshot, "snapshot.value": self.balance}
        return Note(
            {**fields, **{f"snapshot.{name}": value for name, value in more.items()}},
            "snapshot.record",
        )

    def channel_state(self, snapshot: int, sender: str, transfers: Sequence[Transfer]) -> Note:
        """A row that records the state of the channel from `sender`."""
        return Note(
            {
                "snapshot.id": snapshot,
                "snapshot.channel_from": sender,
                "snapshot.messages": [transfer.item for transfer in transfers],
                "snapshot.value": sum(transfer.amount for transfer in transfers),
            },
            "snapshot.channel_state",
        )

    def _pause(self) -> list[Effect]:
        return (
            [SetTimer(TRANSFER_TIMER, self.random.randint(*THINK))]
            if self.made < self.quota
            else []
        )


class BankWorkload(CountedWorkload):
    """Waits until every transfer has arrived, or a fault has lost the rest."""

    def __init__(self, simulation: Simulation) -> None:
        super().__init__(simulation, "bank.transfer")

    def _give_up(self) -> None:
        """A transfer may only be late, so this first waits for those in flight."""
        before = self.finished
        self.stage.settle(
            0, lambda: self._wind_down() if self.finished == before else self._watch(before)
        )


def quota(simulation: Simulation, index: int) -> Mapping[str, int]:
    """How many of the transfers a node makes."""
    count = simulation.operations
    nodes = simulation.nodes
    return {"quota": count // nodes + (index < count % nodes)}
