"""A node of the store. It dispatches each message to its coordinator, its shard or its oracle."""

from collections.abc import Mapping, Sequence
from random import Random
from typing import Any

from reference_impls.protocols.txn_store.coordinator import Coordinator
from reference_impls.protocols.txn_store.disk import Disk
from reference_impls.protocols.txn_store.messages import (
    Answer,
    Begin,
    Certify,
    Finish,
    Prepare,
    Read,
    Refusal,
)
from reference_impls.protocols.txn_store.oracle import Certifier, Oracle
from reference_impls.protocols.txn_store.shard import LockingShard, Shard, SnapshotShard
from reference_impls.runtime.effects import Effect, Note, Send
from reference_impls.runtime.process import Stable
from reference_impls.workloads.store_messages import Request

CONTROLS: Mapping[str, tuple[type[Shard], type[Oracle]]] = {
    "2pl": (LockingShard, Oracle),
    "si": (SnapshotShard, Oracle),
    "ssi": (SnapshotShard, Certifier),
}
"""The parts of each kind of concurrency control."""


class StoreNode:
    """One incarnation.

    `control` is a key of `CONTROLS`, and `variant` is a subclass that replaces one part.
    """

    def __init__(
        self,
        name: str,
        members: Sequence[str],
        random: Random,
        control: str,
        variant: type | None = None,
    ) -> None:
        self.members = members
        self.parts: list[Any] = [
            variant if variant and variant.__base__ is part else part
            for part in (Coordinator, *CONTROLS[control])
        ]
        self.effects: list[Effect] = []
        self.waiting: dict[Read | Prepare | Finish, str] = {}

    def on_start(self, stable: Stable) -> Sequence[Effect]:
        """Replays the log.

        Calls that were waiting are forgotten; their coordinators repeat them.
        """
        disk = Disk(stable, self.effects)
        coordinator, shard, oracle = self.parts
        self.coordinator: Coordinator = coordinator(self.members, disk, self.effects)
        self.shard: Shard = shard(disk)
        self.oracle: Oracle = oracle(disk)
        self.effects.append(Note({}, "txn-store.start"))
        self.coordinator.recover()
        return self._flush()

    def on_message(self, now_ns: int, sender: str, message: Any) -> Sequence[Effect]:
        """Handles a client's request, a coordinator's call, or the response to a call."""
        match message:
            case Request():
                self.coordinator.on_request(message.command)
            case Answer() | Refusal():
                self.coordinator.on_answer(sender, message)
            case Begin() | Certify():
                self.effects.append(Send(sender, self.oracle.serve(message)))
            case Read() | Prepare():
                self._serve(sender, message)
            case Finish():
                waiting = self.waiting
                self.waiting = {}
                for call, caller in {message: sender, **waiting}.items():
                    self._serve(caller, call)
        return self._flush()

    def on_timer(self, now_ns: int, name: str) -> Sequence[Effect]:
        """Handles the timeout of a coordinator's call."""
        self.coordinator.on_timer(name)
        return self._flush()

    def _serve(self, caller: str, call: Read | Prepare | Finish) -> None:
        outcome = self.shard.serve(call)
        if outcome is None:
            self.waiting[call] = caller
        else:
            self.effects.append(Send(caller, outcome))

    def _flush(self) -> list[Effect]:
        effects = self.effects.copy()
        self.effects.clear()
        return effects
