"""A replica that keeps a log of updates.

It sends each immediately, and repairs losses by anti-entropy.

It follows Demers et al., "Epidemic Algorithms for Replicated Database Maintenance", PODC 1987
(direct mail, section 1.2;
anti-entropy, section 1.3), using pull. A version vector shows what a replica lacks, as in Petersen
et al., "Flexible Update Propagation for Weakly Consistent Replication", SOSP 1997.

The stores differ in when an update may take effect, and in what it does. Log truncation is not
implemented.
"""

import hashlib
import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from random import Random
from typing import Any, NamedTuple

from reference_impls.runtime.effects import Effect, Note, Persist, Reply, Send, SetTimer
from reference_impls.runtime.process import Stable
from reference_impls.workloads.kv_store import Command
from reference_impls.workloads.store_messages import Named, Request, Response

MILLISECOND = 1_000_000
ANTI_ENTROPY = 50 * MILLISECOND
"""The interval at which a replica asks another for the updates that it lacks."""
MAX_UPDATES = 100
"""The maximum number of updates in one message."""


class Stamp(NamedTuple):
    """A Lamport timestamp, with the replica's name to break ties (Lamport 1978)."""

    time: int
    replica: str


class Update(NamedTuple):
    """The change that a client's request makes.

    Attributes
    ----------
    origin, number: the replica that accepted the request, and its sequence number there, counted
        from 1.
    stamp: when it was accepted. It resolves conflicts.
    after: the origin's version vector when it accepted the request.
    observed: the part of the origin's state that the update needs, such as the tags that a removal
        removes.
    """

    origin: str
    number: int
    stamp: Stamp
    after: Mapping[str, int]
    command: Command
    observed: tuple[str, ...] = ()

    @property
    def id(self) -> str:
        """An id that is unique in the run."""
        return f"{self.origin}#{self.number}"


@dataclass(frozen=True, slots=True)
class Updates(Named):
    """A batch of updates, some of which the receiver may already have."""

    EVENT = "store.updates"
    updates: tuple[Update, ...]


@dataclass(frozen=True, slots=True)
class Lacking(Named):
    """Asks for all updates that this version vector does not cover."""

    EVENT = "store.lacking"
    version: Mapping[str, int]


class Replica:
    """A store of last-writer-wins registers (Johnson & Thomas, RFC 677, 1975).

    Attributes
    ----------
    log: the updates in the order in which they took effect here. It is persisted.
    version: for each origin, how many of its updates have taken effect without a gap.
    waiting: updates that have arrived but may not take effect yet.
    sources: the replicas that anti-entropy asks.
    """

    def __init__(self, name: str, members: Sequence[str], random: Random) -> None:
        self.name = name
        self.others = [member for member in members if member != name]
        self.sources = self.others
        self.random = random
        self.log: list[Update] = []
        self.version: dict[str, int] = {}
        self.delivered: set[str] = set()
        self.waiting: dict[str, Update] = {}
        self.time = 0
        self.latest: dict[str, int] = {}
        self.registers: dict[str, tuple[Stamp, str]] = {}
        self._effects: list[Effect] = []

    # Methods that the stores override

    def may_take_effect(self, update: Update) -> bool:
        """Whether an update may take effect now. If not, it is checked again later."""
        return True

    def apply(self, update: Update) -> None:
        """Applies an update to the state.

        Of two writes to a register, the one with the later stamp wins.
        """
        key = update.command.key
        value = update.command.value
        assert value is not None, "only reads come without a value"
        if key not in self.registers or self.is_later(update.stamp, self.registers[key][0]):
            self.registers[key] = update.stamp, value

    def is_later(self, stamp: Stamp, than: Stamp) -> bool:
        """Whether the write with `stamp` wins over the one with `than`."""
        return stamp > than

    def read(self, key: str) -> str | None:
        """The value that clients see as canonical JSON, or None for nothing."""
        return self.registers[key][1] if key in self.registers else None

    def observe(self, command: Command) -> tuple[str, ...]:
        """The part of the current state that the command's update must carry."""
        return ()

    def keys(self) -> Sequence[str]:
        """The keys that may have a value."""
        return list(self.registers)

    def clock(self, now_ns: int) -> int:
        """The Lamport time of a new update, which is later than every update applied here."""
        return self.time + 1

    # Inputs

    def on_start(self, stable: Stable) -> Sequence[Effect]:
        """Replays the log, which holds the whole state."""
        for update in stable.log:
            self._take(update)
        start = Note({}, "store.restart" if "started" in stable.cells else "store.init")
        return [start, Persist({"started": True}), *self._anti_entropy_later()]

    def on_timer(self, now_ns: int, name: str) -> Sequence[Effect]:
        """Runs anti-entropy with a random replica (Demers et al., 1.3)."""
        return [
            Send(self.random.choice(self.sources), Lacking(dict(self.version))),
            *self._anti_entropy_later(),
        ]

    def on_message(self, now_ns: int, sender: str, message: Any) -> Sequence[Effect]:
        """Handles a client's request, or a message from another replica."""
        self._effects = []
        if isinstance(message, Request):
            self.on_request(now_ns, message.command)
        elif isinstance(message, Updates):
            self._on_updates(message.updates)
        elif isinstance(message, Lacking):
            self._on_lacking(sender, message.version)
        else:
            self.on_other(now_ns, sender, message)
        return self._effects

    def on_other(self, now_ns: int, sender: str, message: Any) -> None:
        """Handles a message that is specific to one kind of store."""
        raise TypeError(f"no replica sends {message}")

    # Clients

    def on_request(self, now_ns: int, command: Command) -> None:
        """Serves a request locally.

        An update is persisted here before the response, and replicated later.
        """
        if command.f == "read":
            self.answer(command, self.read(command.key))
        else:
            self.accept(now_ns, command)
            self.answer(command)

    def answer(self, command: Command, value: str | None = None) -> None:
        """Responds to the client."""
        self._effects.append(Reply(command.client, Response(command.number, value)))

    def accept(self, now_ns: int, command: Command) -> None:
        """Turns a request into an update, applies it and sends it to all others.

        Duplicates are ignored.
        """
        if command.number <= self.latest.get(command.client, 0):
            return
        update = Update(
            self.name,
            self.version.get(self.name, 0) + 1,
            Stamp(self.clock(now_ns), self.name),
            dict(self.version),
            command,
            self.observe(command),
        )
        self._deliver(update)
        self._record_state()
        self._effects += (Send(other, Updates((update,))) for other in self.others)

    # Other replicas

    def _on_lacking(self, sender: str, version: Mapping[str, int]) -> None:
        lacking = [update for update in self.log if update.number > version.get(update.origin, 0)]
        if lacking:
            self._effects.append(Send(sender, Updates(tuple(lacking[:MAX_UPDATES]))))

    def _on_updates(self, updates: Sequence[Update]) -> None:
        """Applies every update that may take effect, including those that this unblocks."""
        self.waiting |= {update.id: update for update in updates if update.id not in self.delivered}
        before = len(self.log)
        while ready := [update for update in self.waiting.values() if self.may_take_effect(update)]:
            del self.waiting[ready[0].id]
            self._deliver(ready[0])
        if len(self.log) > before:
            self._record_state()

    def _deliver(self, update: Update) -> None:
        self._effects.append(Persist({}, len(self.log) + 1, (update,)))
        self._take(update)
        key = update.command.key
        fields = {
            "replica.update": update.id,
            "replica.key": key,
            "replica.value": self.read(key) or "null",
        }
        self._effects.append(Note(fields, "replica.deliver"))

    def _take(self, update: Update) -> None:
        """Applies an update, for the first time or during replay after a crash."""
        self.log.append(update)
        self.delivered.add(update.id)
        number = self.version.get(update.origin, 0)
        while f"{update.origin}#{number + 1}" in self.delivered:
            number += 1
        self.version[update.origin] = number
        self.time = max(self.time, update.stamp.time)
        client = update.command.client
        self.latest[client] = max(self.latest.get(client, 0), update.command.number)
        self.apply(update)

    def _record_state(self) -> None:
        state = json.dumps({key: self.read(key) for key in sorted(self.keys())})
        digest = hashlib.sha256(state.encode()).hexdigest()[:16]
        self._effects.append(Note({"replica.digest": digest}, "replica.state"))

    def _anti_entropy_later(self) -> Sequence[Effect]:
        return [SetTimer("anti-entropy", ANTI_ENTROPY)] if self.sources else []
