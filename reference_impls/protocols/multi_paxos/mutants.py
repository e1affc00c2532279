"""Mutants of Multi-Paxos, each with one rule broken.

Faults give a bug the chance to show, but never force it.
"""

from collections.abc import Sequence
from random import Random
from typing import Any

from reference_impls.protocols.multi_paxos.machine import Machine
from reference_impls.protocols.multi_paxos.messages import (
    ClientRequest,
    ClientResponse,
    Prepare,
    Pvalue,
)
from reference_impls.protocols.multi_paxos.node import MultiPaxosNode
from reference_impls.runtime.effects import Effect
from reference_impls.runtime.faults import Ambush
from reference_impls.runtime.network import MILLISECOND
from reference_impls.runtime.plan import Bug, by_name
from reference_impls.runtime.process import Stable
from reference_impls.workloads.kv_store import Command, Result
from tracekit.protocols import Mutant


class OutOfOrder(MultiPaxosNode):
    """Applies a decision as soon as it learns it, even if earlier ones are missing."""

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.early: set[int] = set()

    def _learn(self, slot: int, command: Command | None) -> None:
        super()._learn(slot, command)
        if slot in self.ahead:
            self._execute(slot, command)
            self.early.add(slot)

    def _execute(self, index: int, command: Command | None) -> None:
        if index not in self.early:
            super()._execute(index, command)


class Forgetful(Machine):
    """A machine that can skip the check for requests that were already executed."""

    deduplicates = False

    def _is_new(self, command: Command) -> bool:
        return not self.deduplicates or super()._is_new(command)


class ApplyTwice(MultiPaxosNode):
    """After a restart, replays its whole log on top of its checkpoint."""

    def make_machine(self) -> Machine:
        machine = Forgetful()
        machine.deduplicates = True
        return machine

    def _recover(self) -> None:
        assert isinstance(self.machine, Forgetful), (
            "every incarnation starts with one, or with a copy of one"
        )
        self.applied = 0
        self.machine.deduplicates = False
        super()._recover()
        self.machine.deduplicates = True


class ForgetSession(MultiPaxosNode):
    """Executes a command every time it is chosen."""

    def make_machine(self) -> Machine:
        return Forgetful()


class Lossy(Machine):
    """A machine that randomly drops writes, like a cache."""

    def __init__(self, random: Random) -> None:
        super().__init__()
        self.random = random

    def _execute(self, command: Command) -> Result:
        if command.f == "write" and self.random.random() < 0.05:
            return Result(True, command.value)
        return super()._execute(command)


class NonDeterministic(MultiPaxosNode):
    """Uses a machine whose next state is random."""

    def make_machine(self) -> Machine:
        return Lossy(self.random)


class IgnoreReports(MultiPaxosNode):
    """A new leader fills every slot whose decision it does not know with a no-op.

    It treats each such slot as a gap.
    """

    def _reported(self) -> dict[int, Pvalue]:
        return {}

    def _last_slot(self, reported: dict[int, Pvalue]) -> int:
        slots = [pvalue.slot for accepted in self.promises.values() for pvalue in accepted]
        return max(super()._last_slot(reported), *slots, 0)


class ForgetPromise(MultiPaxosNode):
    """Persists what it accepts, but not what it promises."""

    def on_start(self, stable: Stable) -> Sequence[Effect]:
        accepted = [
            pvalue.ballot for cell, pvalue in stable.cells.items() if cell.startswith("accepted ")
        ]
        stable.cells |= {"promised": max(accepted, default=0)} if stable.cells else {}
        return super().on_start(stable)


class DecideAlone(MultiPaxosNode):
    """A leader considers a command chosen once its own acceptor has accepted it."""

    def _replicas_needed(self) -> int:
        return 1


class ShiftedCatchUp(MultiPaxosNode):
    """Responds to a catch-up request with decisions that are off by one slot."""

    def _missed(self, first: int) -> tuple[Command | None, ...]:
        return super()._missed(first + 1)


class LocalReads(MultiPaxosNode):
    """Serves a read from its own state, without giving it a slot."""

    def _on_request(self, client: str, message: ClientRequest) -> None:
        command = message.command
        if command.f == "read":
            value = self.machine.store.values.get(command.key)
            self._reply(client, ClientResponse(command.number, "ok", value))
        else:
            super()._on_request(client, message)


class PromiseBeforeComparing(MultiPaxosNode):
    """Raises its promise before it compares the ballot, so every request looks like a duplicate."""

    def _on_prepare(self, sender: str, message: Prepare) -> None:
        self.promised = max(self.promised, message.ballot)
        super()._on_prepare(sender, message)


RESTARTS = Ambush("smr.apply", chance=0.02, down_ns=20 * MILLISECOND, times=10)
"""Replicas occasionally crash after applying a command."""
LEADERS = Ambush("paxos.lead", chance=0.7, down_ns=200 * MILLISECOND, times=12)
"""New leaders crash with proposals in flight."""
PROMISES = Ambush("paxos.prepare", chance=0.5, down_ns=2 * MILLISECOND, times=40)
"""Acceptors crash right after a promise, and restart immediately."""

BUGS = by_name(
    Bug(
        Mutant(
            "out-of-order", "a command is applied only after all earlier ones (3)", "smr.prefix"
        ),
        OutOfOrder,
        ("loss", "reordering"),
    ),
    Bug(
        Mutant(
            "apply-twice",
            "commands in the recovered state are not applied again (PMMC: perform)",
            "smr.exactly-once",
        ),
        ApplyTwice,
        ("loss",),
        (RESTARTS,),
    ),
    Bug(
        Mutant(
            "forget-session",
            "a command chosen for two slots is executed once (PMMC: perform)",
            "smr.exactly-once",
        ),
        ForgetSession,
        ("loss", "partition"),
        (LEADERS,),
    ),
    Bug(
        Mutant(
            "non-deterministic",
            "the next state is a function of state and command (3; Schneider 1990)",
            "smr.state",
        ),
        NonDeterministic,
    ),
    Bug(
        Mutant(
            "ignore-reports",
            "a new leader completes what acceptors report, and fills only gaps (3; 2.2, P2c)",
            "paxos.value-choice",
        ),
        IgnoreReports,
        ("loss", "partition"),
        (LEADERS,),
    ),
    Bug(
        Mutant(
            "forget-promise",
            "an acceptor remembers what it has promised even if it fails (2.5)",
            "paxos.promise-monotonic",
        ),
        ForgetPromise,
        ("loss", "reordering", "partition"),
        (PROMISES, LEADERS),
    ),
    Bug(
        Mutant(
            "decide-alone",
            "a command is chosen when a majority of the acceptors has accepted it (2.2)",
            "paxos.quorum",
        ),
        DecideAlone,
        ("loss", "partition"),
    ),
    Bug(
        Mutant(
            "shifted-catch-up",
            "a replica learns for each slot the command chosen for it (3)",
            "smr.slot-agreement",
        ),
        ShiftedCatchUp,
        ("loss",),
    ),
    Bug(
        Mutant(
            "local-reads",
            "a read is given a slot, like any other command (3)",
            "consistency.linearizable",
        ),
        LocalReads,
        ("partition", "loss"),
    ),
    Bug(
        Mutant(
            "promise-before-comparing",
            "an acceptor responds to a prepare request above all that it has responded to (2.2)",
            "progress",
        ),
        PromiseBeforeComparing,
        (),
    ),
)
"""The bugs, by mutant name."""
