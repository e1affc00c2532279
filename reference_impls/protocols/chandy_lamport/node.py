"""A process of the bank that takes snapshots with markers."""

from collections.abc import Mapping, Sequence
from random import Random
from typing import Any, NamedTuple

from reference_impls.runtime.effects import Effect, Send
from reference_impls.workloads.bank import BankNode, Transfer


class Marker(NamedTuple):
    """Separates the messages that the sender sent before recording its state from those after."""

    snapshot: int

    @property
    def event(self) -> str:
        return "snapshot.marker"

    def fields(self) -> Mapping[str, Any]:
        return {"snapshot.id": self.snapshot}


class ChandyLamportNode(BankNode):
    """Implements the two rules of section 3, for any number of snapshots.

    Attributes
    ----------
    channels: for each snapshot that it has recorded, the transfers received since on each channel
        that still awaits its marker.
    """

    def __init__(self, name: str, names: Sequence[str], random: Random, quota: int) -> None:
        super().__init__(name, names, random, quota)
        self.channels: dict[int, dict[str, list[Transfer]]] = {}

    def initiate(self) -> list[Effect]:
        """Records its state spontaneously. Several processes may do so at once."""
        return self._record(max(self.channels, default=0) + 1)

    def on_control(self, sender: str, message: Marker) -> list[Effect]:
        """Marker-receiving rule."""
        snapshot = message.snapshot
        effects: list[Effect] = []
        if self._first(snapshot):
            effects += self._record(snapshot)
        arrived = self.channels[snapshot].pop(sender, [])
        return [*effects, self.channel_state(snapshot, sender, self.in_flight(arrived))]

    def take_transfer(self, sender: str, transfer: Transfer) -> list[Effect]:
        """Handles a transfer.

        One that arrives between the recording and its channel's marker is part of that channel's
        state.
        """
        for channels in self.channels.values():
            if sender in channels:
                channels[sender].append(transfer)
        return super().take_transfer(sender, transfer)

    def _first(self, snapshot: int) -> bool:
        return snapshot not in self.channels

    def _record(self, snapshot: int) -> list[Effect]:
        """Marker-sending rule: sends one marker along each channel, before any further message."""
        self.channels[snapshot] = {other: [] for other in self.others}
        return [self.recorded(snapshot), *self._markers(snapshot)]

    def _markers(self, snapshot: int) -> list[Effect]:
        receivers = filter(self.sends_marker_to, self.others)
        return [Send(other, Marker(snapshot)) for other in receivers]

    def sends_marker_to(self, other: str) -> bool:
        """A process that records its state sends a marker along every outgoing channel."""
        return True

    def in_flight(self, arrived: list[Transfer]) -> list[Transfer]:
        """A channel's state is all that arrived between the recording and the channel's marker."""
        return arrived
