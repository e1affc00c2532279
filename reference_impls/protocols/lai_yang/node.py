"""A process of the bank that takes snapshots with colored messages."""

from collections import Counter
from collections.abc import Mapping, Sequence
from random import Random
from typing import Any, NamedTuple

from reference_impls.runtime.effects import Effect, Note, Send
from reference_impls.workloads.bank import BankNode, Transfer


class Count(NamedTuple):
    """The total of messages that the sender sent to the receiver while white for this snapshot."""

    snapshot: int
    white: int

    @property
    def event(self) -> str:
        return "snapshot.count"

    def fields(self) -> Mapping[str, Any]:
        return {"snapshot.id": self.snapshot, "snapshot.value": self.white}


class Recording:
    """A snapshot with channels that are not complete yet.

    Attributes
    ----------
    taken: how many white messages it has received from each process.
    waiting: for each open channel, the white messages received since the process turned red.
    expected: the count that each channel's sender announced.
    """

    def __init__(self, taken: Mapping[str, int], others: Sequence[str]) -> None:
        self.taken = Counter(taken)
        self.waiting: dict[str, list[Transfer]] = {other: [] for other in others}
        self.expected: dict[str, int] = {}


class LaiYangNode(BankNode):
    """A process that is white for snapshot k until it has recorded it, and red afterward.

    Attributes
    ----------
    color: the latest snapshot that it has recorded.
    sent, taken: how many transfers it has sent to and received from each process.
    """

    def __init__(self, name: str, names: Sequence[str], random: Random, quota: int) -> None:
        super().__init__(name, names, random, quota)
        self.color = 0
        self.sent: Counter[str] = Counter()
        self.taken: Counter[str] = Counter()
        self.recordings: dict[int, Recording] = {}

    def initiate(self) -> list[Effect]:
        """Turns red spontaneously."""
        return self._turn_red(self.color + 1)

    def send_transfer(self, to: str, transfer: Transfer) -> list[Effect]:
        """A message gets the color of its sender."""
        self.sent[to] += 1
        return super().send_transfer(to, transfer._replace(color=self._message_color()))

    def take_transfer(self, sender: str, transfer: Transfer) -> list[Effect]:
        """A white process turns red before it accepts a red message.

        A red process records white messages.
        """
        assert transfer.color is not None, "every transfer has a color here"
        effects = (
            self._turn_red(transfer.color, before_receive=True)
            if self._must_turn_red(transfer.color)
            else []
        )
        self.taken[sender] += 1
        effects += super().take_transfer(sender, transfer)
        for snapshot, recording in list(self.recordings.items()):
            if transfer.color < snapshot:
                recording.taken[sender] += 1
                if sender in recording.waiting:
                    recording.waiting[sender].append(transfer)
                    effects += self._close_channel(snapshot, sender)
        return effects

    def on_control(self, sender: str, message: Count) -> list[Effect]:
        """Handles a count, which is red because its sender is."""
        effects = self._turn_red(message.snapshot) if message.snapshot > self.color else []
        self.recordings[message.snapshot].expected[sender] = message.white
        return [*effects, *self._close_channel(message.snapshot, sender)]

    def _must_turn_red(self, color: int) -> bool:
        return color > self.color

    def _message_color(self) -> int:
        return self.color

    def _turn_red(self, color: int, before_receive: bool = False) -> list[Effect]:
        """Records its state for every snapshot up to `color`.

        It then starts recording white messages.
        """
        effects: list[Effect] = []
        for snapshot in range(self.color + 1, color + 1):
            self.recordings[snapshot] = Recording(self.taken, self.others)
            effects.append(self._note(snapshot, before_receive))
            effects += [Send(other, Count(snapshot, self.sent[other])) for other in self.others]
        self.color = color
        return effects

    def _note(self, snapshot: int, before_receive: bool) -> Note:
        return self.recorded(snapshot, before_receive=before_receive or None)

    def _close_channel(self, snapshot: int, sender: str) -> list[Effect]:
        """Records the channel's state once all the white messages that were sent have arrived."""
        recording = self.recordings[snapshot]
        if recording.taken[sender] != recording.expected.get(sender):
            return []
        return [self.channel_state(snapshot, sender, self._state(recording.waiting.pop(sender)))]

    def _state(self, arrived: list[Transfer]) -> list[Transfer]:
        return arrived
