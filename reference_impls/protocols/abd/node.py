"""A server of the register. It also coordinates operations for the clients that ask it."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from itertools import takewhile
from random import Random
from typing import Any

from reference_impls.protocols.abd.messages import (
    INITIAL,
    Acknowledge,
    Answer,
    Operation,
    Query,
    Tag,
    Update,
    Versioned,
)
from reference_impls.runtime.effects import Effect, Message, Note, Persist, Reply, Send
from reference_impls.runtime.process import Stable
from reference_impls.workloads.kv_store import Command
from reference_impls.workloads.store_messages import Request, Response


@dataclass
class PendingOperation:
    """An operation that the server is coordinating for a client.

    Attributes
    ----------
    replies: in the first round, the value of each server that has responded.
    new: the value to store in the second round, or None during the first.
    acknowledged: in the second round, the servers that have stored it.
    """

    command: Command
    replies: dict[str, Versioned] = field(default_factory=dict)
    new: Versioned | None = None
    acknowledged: set[str] = field(default_factory=set)

    @property
    def operation(self) -> Operation:
        """The id that messages use for this operation."""
        return Operation(self.command.client, self.command.number)


class AbdNode:
    """One server. Operations complete only while a majority of the servers is up and connected."""

    def __init__(self, name: str, members: Sequence[str], random: Random) -> None:
        self.name = name
        self.others = [member for member in members if member != name]
        self.quorum = len(members) // 2 + 1
        self.stored: dict[str, Versioned] = {}
        self.written: dict[str, tuple[int, Versioned]] = {}
        self.pending: dict[str, PendingOperation] = {}
        self._effects: list[Effect] = []

    # Inputs

    def on_start(self, stable: Stable) -> Sequence[Effect]:
        """Restores every acknowledged value, and the tag of every write that began to propagate."""
        self.stored = dict(stable.cells.get("stored", {}))
        self.written = dict(stable.cells.get("written", {}))
        return [
            Note({}, "abd.restart" if stable.cells else "abd.init"),
            Persist({"stored": dict(self.stored)}),
        ]

    def on_message(self, now_ns: int, sender: str, message: Any) -> Sequence[Effect]:
        """Handles a client's request, or a message of either round."""
        self._effects = []
        self._handle(sender, message)
        return self._effects

    def on_timer(self, now_ns: int, name: str) -> Sequence[Effect]:
        """There are no timers, because a client that waits too long retries."""
        return []

    def _handle(self, sender: str, message: Any) -> None:
        if isinstance(message, Request):
            self._on_request(message.command)
        elif isinstance(message, Query):
            self._send(sender, Answer(message.operation, self.stored.get(message.key, INITIAL)))
        elif isinstance(message, Answer):
            self._on_answer(sender, message)
        elif isinstance(message, Update):
            self._on_update(sender, message)
        else:
            self._on_acknowledge(sender, message)

    def _send(self, to: str, message: Message) -> None:
        """Sends a message. One to itself bypasses the network."""
        if to == self.name:
            self._handle(self.name, message)
        else:
            self._effects.append(Send(to, message))

    # The server: ABD, section 3; Lynch & Shvartsman, section 4

    def _on_update(self, sender: str, message: Update) -> None:
        """Adopts the value if it is newer, and acknowledges it either way."""
        if message.new.tag > self.stored.get(message.key, INITIAL).tag:
            self.stored[message.key] = message.new
            self._effects.append(Persist({"stored": dict(self.stored)}))
            self._note_value(message.key)
        self._send(sender, Acknowledge(message.operation, message.new.tag))

    def _note_value(self, key: str) -> None:
        """Adds the stored value to the event that caused this step.

        For that, the note must precede all sends.
        """
        persisted = list(takewhile(lambda effect: isinstance(effect, Persist), self._effects))
        self._effects.insert(
            len(persisted), Note({"replica.key": key, "replica.value": self.stored[key].value})
        )

    # The coordinator: every operation is two rounds, each of which waits for a majority

    def _on_request(self, command: Command) -> None:
        """Starts an operation. For one in progress, asks the servers that have not responded again.

        A write that got its tag before a crash keeps it, because with a second tag it would be
        written twice.
        """
        client = command.client
        number = command.number
        current = self.pending.get(client)
        last, new = self.written.get(client, (0, INITIAL))
        if number < max(last, current.command.number if current else 0):
            return  # a late duplicate
        if current is None or number > current.command.number:
            current = self.pending[client] = PendingOperation(
                command, new=new if number == last else None
            )
        self._ask(current)

    def _ask(self, current: PendingOperation) -> None:
        """Asks every server that has not responded in this round, itself last."""
        operation = current.operation
        key = current.command.key
        new = current.new
        message = Query(operation, key) if new is None else Update(operation, key, new)
        responded = set(current.replies if new is None else current.acknowledged)
        for server in (*self.others, self.name):
            if server not in responded:
                self._send(server, message)

    def _current(self, operation: Operation) -> PendingOperation | None:
        current = self.pending.get(operation.client)
        return current if current and current.operation == operation else None

    def _on_answer(self, sender: str, message: Answer) -> None:
        """Handles a response in the first round.

        The newest value of a majority is at least as new as that of every completed operation.
        """
        current = self._current(message.operation)
        if current is None or current.new is not None:
            return
        current.replies[sender] = message.stored
        if len(current.replies) < self.quorum:
            return
        newest = max(current.replies.values(), key=lambda reply: reply.tag)
        command = current.command
        if command.f == "read":
            self._after_query(current, newest)
            return
        # With multiple writers, the writer's name breaks ties between equal numbers (Lynch &
        # Shvartsman).
        current.new = Versioned(Tag(newest.tag.number + 1, command.client), command.value)
        self.written[command.client] = command.number, current.new
        self._effects.append(Persist({"written": dict(self.written)}))
        self._ask(current)

    def _after_query(self, current: PendingOperation, newest: Versioned) -> None:
        """A reader writes back its result (ABD, section 3).

        No later read can then return an older one.
        """
        current.new = newest
        self._ask(current)

    def _on_acknowledge(self, sender: str, message: Acknowledge) -> None:
        """Second round: completes the operation once a majority stores the value."""
        current = self._current(message.operation)
        if current is None or current.new is None or current.new.tag != message.tag:
            return
        current.acknowledged.add(sender)
        if len(current.acknowledged) >= self.quorum:
            self._complete(current, current.new)

    def _complete(self, current: PendingOperation, result: Versioned) -> None:
        del self.pending[current.command.client]
        self._effects.append(
            Reply(current.command.client, Response(current.command.number, result.value))
        )
