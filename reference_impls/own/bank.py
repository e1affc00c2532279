"""The bank of `workloads/bank.py`, with a user's snapshot algorithm."""

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from random import Random
from typing import Any, cast

from reference_impls.own.node import Node, NodeProcess
from reference_impls.protocols.chandy_lamport.protocol import DESIGN
from reference_impls.runtime.effects import Effect
from reference_impls.runtime.plan import Design
from reference_impls.runtime.process import Stable
from reference_impls.workloads.bank import TRANSFER_TIMER, BankNode, Transfer
from tracekit.vocabulary.snapshot import CONTROL


class Bank(Node):
    """A node that sends money to the others by itself. You write the snapshot algorithm."""

    claims = "snapshot.consistent"
    _account: Account
    _MESSAGE_PREFIX = CONTROL

    def on_snapshot(self, snapshot: int) -> None:
        """Initiates the snapshot with this number. Other nodes may initiate it too."""
        raise NotImplementedError(f"{type(self).__name__} needs on_snapshot(self, snapshot)")

    def on_transfer(self, sender: str, transfer: Any) -> None:
        """Sees a transfer that has arrived. Its `amount` is already in the balance."""

    def record_state(self, snapshot: int) -> None:
        """Records the node's balance as its part of a snapshot."""
        self._account.latest = max(self._account.latest, snapshot)
        self._effects.append(self._account.recorded(snapshot))

    def record_channel(self, snapshot: int, sender: str, transfers: Sequence[Any]) -> None:
        """Records the transfers from `sender` that were in flight in a snapshot."""
        self._effects.append(self._account.channel_state(snapshot, sender, transfers))

    @classmethod
    def _design(cls) -> Design:
        return replace(DESIGN, reference="", node=partial(Account, cls))


class Account(BankNode):
    """Makes the transfers, and leaves everything else to the user's node."""

    def __init__(
        self, kind: type[Bank], name: str, names: Sequence[str], random: Random, quota: int
    ) -> None:
        super().__init__(name, names, random, quota)
        self.own = NodeProcess(kind, name, names, random)
        self.node = cast(Bank, self.own.node)
        self.node._account = self
        self.latest = 0

    def on_start(self, stable: Stable) -> Sequence[Effect]:
        return [*super().on_start(stable), *self.own.on_start(stable)]

    def on_timer(self, now_ns: int, name: str) -> Sequence[Effect]:
        self.now_ns = now_ns
        handle = super().on_timer if name == TRANSFER_TIMER else self.own.on_timer
        return handle(now_ns, name)

    def on_message(self, now_ns: int, sender: str, message: Any) -> Sequence[Effect]:
        self.now_ns = now_ns
        return super().on_message(now_ns, sender, message)

    def initiate(self) -> list[Effect]:
        return self.own.run(self.now_ns, self.node.on_snapshot, self.latest + 1)

    def take_transfer(self, sender: str, transfer: Transfer) -> list[Effect]:
        super().take_transfer(sender, transfer)
        return self.own.run(self.now_ns, self.node.on_transfer, sender, transfer)

    def on_control(self, sender: str, message: Any) -> list[Effect]:
        return list(self.own.on_message(self.now_ns, sender, message))
