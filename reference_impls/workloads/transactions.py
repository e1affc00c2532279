"""Clients of distributed transactions.

Each runs one at a time, and may ask any node to coordinate it.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from random import Random
from typing import Any

from reference_impls.runtime.effects import CancelTimer, Done, Effect, Send, SetTimer
from reference_impls.runtime.network import SECOND
from reference_impls.runtime.process import Stable
from reference_impls.runtime.world import Stage
from tracekit.protocols import Simulation

MILLISECOND = 1_000_000
THINK = (100_000, 5 * MILLISECOND)
"""The range of the pause between two transactions."""
GIVE_UP = 1_000 * MILLISECOND
"""After this long without a response, the client moves on and never learns the outcome."""
KEYS_PER_NODE = 12
"""Keys per node: few enough that transactions sometimes conflict."""
MAX_KEYS = 4
"""The maximum number of keys that a transaction writes."""
REST = 3 * SECOND
"""The run continues for twice this long, without faults or clients, after all messages in flight
have arrived."""


@dataclass(frozen=True, slots=True)
class Request:
    """A client asks a node to coordinate a transaction that writes some keys."""

    txn: str
    keys: tuple[str, ...]

    @property
    def event(self) -> str:
        """The name of its rows."""
        return "commit.request"

    def fields(self) -> Mapping[str, Any]:
        """The fields of its rows."""
        return {"commit.txn": self.txn}


@dataclass(frozen=True, slots=True)
class Outcome:
    """Tells the client the outcome of its transaction."""

    txn: str
    decision: str

    @property
    def event(self) -> str:
        """The name of its rows."""
        return "commit.outcome"

    def fields(self) -> Mapping[str, Any]:
        """The fields of its rows."""
        return {"commit.txn": self.txn, "commit.message_decision": self.decision}


class TransactionClient:
    """One client.

    Its transactions have unique names that consist of its own name and a number, such as c1#7.

    Parameters
    ----------
    left: how many transactions it starts.
    """

    def __init__(self, name: str, nodes: Sequence[str], left: int, random: Random) -> None:
        self.name = name
        self.nodes = nodes
        self.left = left
        self.random = random
        self.keys = [f"k{i + 1}" for i in range(KEYS_PER_NODE * len(nodes))]
        self.number = 0
        self.current = ""

    def on_start(self, stable: Stable) -> Sequence[Effect]:
        """Starts after a short pause."""
        return [self._pause()] if self.left else [Done()]

    def on_timer(self, now_ns: int, name: str) -> Sequence[Effect]:
        """Starts the next transaction, or gives up on the current one."""
        if name == "give-up":
            return self._next()
        self.left -= 1
        self.number += 1
        count = min(self.random.randint(1, MAX_KEYS), len(self.keys))
        request = Request(f"{self.name}#{self.number}", tuple(self.random.sample(self.keys, count)))
        self.current = request.txn
        return [Send(self.random.choice(self.nodes), request), SetTimer("give-up", GIVE_UP)]

    def on_message(self, now_ns: int, sender: str, message: Any) -> Sequence[Effect]:
        """Handles a response. Late responses to earlier requests are ignored."""
        return [CancelTimer("give-up"), *self._next()] if message.txn == self.current else []

    def _next(self) -> list[Effect]:
        self.current = ""
        return [self._pause()] if self.left else [Done()]

    def _pause(self) -> Effect:
        return SetTimer("next", self.random.randint(*THINK))


class TransactionWorkload:
    """The clients of one run.

    After them, the healed run continues until every process can learn every decision.
    """

    def __init__(self, simulation: Simulation) -> None:
        self.simulation = simulation
        self.active = simulation.clients
        self.outcomes = 0

    def begin(self, stage: Stage) -> None:
        """Starts the clients."""
        self.stage = stage
        stage.on_event("commit.outcome", self._on_outcome)
        count = self.simulation.operations
        clients = self.simulation.clients
        for i in range(clients):
            name = f"c{i + 1}"
            left = count // clients + (i < count % clients)
            stage.start(
                name, partial(TransactionClient, name, stage.nodes, left, stage.random(name))
            )

    def completed(self, operations: int) -> None:
        """Never called, because these transactions are not history operations.

        Their reads and writes are not recorded.
        """

    def ended(self, name: str) -> None:
        """Winds the run down after the last client has finished."""
        self.active -= 1
        if not self.active:
            end = partial(self.stage.end, REST)
            self.stage.heal(partial(self.stage.settle, REST, end))

    def _on_outcome(self, name: str) -> None:
        self.outcomes += 1
        self.stage.progress(self.outcomes, self.simulation.operations)
