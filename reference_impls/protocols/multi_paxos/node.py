"""A node as a pure state machine: acceptor, replica and leader.

Numbers in comments are sections of the paper.
"""

from collections.abc import Sequence
from random import Random
from typing import Any

from reference_impls.protocols.multi_paxos.machine import Machine, digest_of
from reference_impls.protocols.multi_paxos.messages import (
    Accept,
    Accepted,
    CatchUp,
    Chosen,
    ClientRequest,
    ClientResponse,
    Heartbeat,
    Missed,
    Prepare,
    Promise,
    Pvalue,
    Refusal,
    proposal_fields,
)
from reference_impls.runtime.effects import (
    CancelTimer,
    Effect,
    Message,
    Note,
    Persist,
    Reply,
    Send,
    SetTimer,
)
from reference_impls.runtime.process import Stable
from reference_impls.workloads.kv_store import Command

MILLISECOND = 1_000_000
ELECTION_TIMEOUT = (150 * MILLISECOND, 300 * MILLISECOND)
"""How long a node waits for a leader before it starts a ballot. It is random, to avoid collisions
(2.4)."""
HEARTBEAT = 50 * MILLISECOND
"""The interval at which a leader sends heartbeats and repeats unanswered requests."""
CHECKPOINT = 25
"""A replica persists its state after this many commands."""
MAX_MISSED = 100
"""The maximum number of decisions in one message."""

FOLLOWING = "following"
PREPARING = "preparing"
LEADING = "leading"


class MultiPaxosNode:
    """One node.

    A handler first persists what it is about to promise, then records it, and only then sends it.
    """

    def __init__(self, name: str, members: Sequence[str], random: Random) -> None:
        self.name = name
        self.members = members
        self.others = [member for member in members if member != name]
        self.rank = members.index(name)
        self.random = random

        # Acceptor (stable): one promise for all slots, and what it accepted in slots with an
        # unknown decision (2.5)
        self.promised = 0
        self.accepted: dict[int, Pvalue] = {}

        # Replica: the gap-free prefix of decisions (stable), those after a gap, and the machine up
        # to `applied`
        self.decided: list[Command | None] = []
        self.ahead: dict[int, Command | None] = {}
        self.machine = self.make_machine()
        self.applied = 0

        # Leader (volatile): its ballot, the promises for it, and the pending proposals with their
        # acceptors
        self.role = FOLLOWING
        self.ballot = 0
        self.highest_seen = 0
        self.promises: dict[str, tuple[Pvalue, ...]] = {}
        self.pending: dict[int, tuple[Pvalue, set[str]]] = {}
        self.asked: set[tuple[str, int]] = set()
        self._effects: list[Effect] = []

    # Inputs

    def on_start(self, stable: Stable) -> Sequence[Effect]:
        """Restores the acceptor's state, the decisions and a checkpoint (2.5).

        They come from stable storage.
        """
        self._effects = []
        self.decided = list(stable.log)
        self.promised = stable.cells.get("promised", 0)
        for cell, pvalue in stable.cells.items():
            if cell.startswith("accepted ") and pvalue.slot > len(self.decided):
                self.accepted[pvalue.slot] = pvalue
        if "checkpoint" in stable.cells:
            self.applied, contents = stable.cells["checkpoint"]
            self.machine.restore(contents)
        state = {"smr.index": self.applied, "smr.state": self.machine.digest}
        fields = {"paxos.acceptors": list(self.members), "paxos.promised": self.promised, **state}
        self._effects.append(Note(fields, "smr.restart" if stable.cells else "smr.init"))
        if not stable.cells:
            self._effects.append(Persist({"promised": 0}))
        self._recover()
        self._await_leader()
        return self._effects

    def on_message(self, now_ns: int, sender: str, message: Any) -> Sequence[Effect]:
        """Handles a message from a node or a client."""
        self._effects = []
        getattr(self, _HANDLERS[type(message)])(sender, message)
        return self._effects

    def on_timer(self, now_ns: int, name: str) -> Sequence[Effect]:
        """Handles an election timeout, or sends a leader's heartbeat."""
        self._effects = []
        if name == "heartbeat":
            self._send_heartbeat()
        else:
            self._start_ballot()
        return self._effects

    # Phase 1: becoming leader (3)

    def _await_leader(self) -> None:
        self._effects.append(SetTimer("election", self.random.randint(*ELECTION_TIMEOUT)))

    def _start_ballot(self) -> None:
        """Phase 1(a), for every slot whose decision the node does not know, and all later ones (3).

        Its own acceptor promises first. That puts the ballot on stable storage, so it is never
        reused.
        """
        n = len(self.members)
        self.role = PREPARING
        self.pending = {}
        next_round = max(self.promised, self.highest_seen) // n + 1
        self.ballot = next_round * n + self.rank
        self.promised = self.ballot
        self.promises = {self.name: tuple(self.accepted.values())}
        self._effects.append(Persist({"promised": self.promised}))
        self._effects.append(
            Note(
                {"paxos.ballot": self.ballot, "paxos.promised": self.promised}, "paxos.start_ballot"
            )
        )
        self._send_all(Prepare(self.ballot, len(self.decided) + 1))
        self._await_leader()
        self._count_promises()

    def _on_prepare(self, sender: str, message: Prepare) -> None:
        """Phase 1(b): one promise for all slots (2.2, 3).

        It lists what was accepted in the undecided slots.
        """
        if message.ballot <= self.promised:
            if message.ballot < self.promised:
                self._send(sender, Refusal(message.ballot, self.promised))
            return
        self._follow()
        self.promised = message.ballot
        self._effects.append(Persist({"promised": self.promised}))
        self._effects.append(Note({"paxos.promised": self.promised}))
        chosen = tuple(self.decided[message.first - 1 :])
        self._send(
            sender, Promise(message.ballot, tuple(self.accepted.values()), message.first, chosen)
        )

    def _on_promise(self, sender: str, message: Promise) -> None:
        if self.role != PREPARING or message.ballot != self.ballot:
            return
        for slot, command in enumerate(message.chosen, message.first):
            self._learn(slot, command)
        self.promises[sender] = message.accepted
        self._count_promises()
        self._apply()

    def _count_promises(self) -> None:
        """Becomes leader once it has promises from a majority (3).

        It then completes the reported proposals and fills the gaps.
        """
        if len(self.promises) < self._quorum():
            return
        self.role = LEADING
        self._effects.append(Note({"paxos.ballot": self.ballot}, "paxos.lead"))
        self._effects += CancelTimer("election"), SetTimer("heartbeat", HEARTBEAT)
        self._send_all(Heartbeat(self.ballot, len(self.decided)))
        reported = self._reported()
        for slot in range(len(self.decided) + 1, self._last_slot(reported) + 1):
            if slot in reported:
                self._propose(slot, reported[slot].command)
            elif slot not in self.ahead:
                self._submit(slot, None)

    def _reported(self) -> dict[int, Pvalue]:
        """PMMC's pmax: the reported proposal with the highest ballot in each slot (2.2, P2c)."""
        highest: dict[int, Pvalue] = {}
        for accepted in self.promises.values():
            for pvalue in accepted:
                if pvalue.slot > len(self.decided) and pvalue.slot not in self.ahead:
                    known = highest.get(pvalue.slot)
                    if known is None or pvalue.ballot > known.ballot:
                        highest[pvalue.slot] = pvalue
        return highest

    def _last_slot(self, reported: dict[int, Pvalue]) -> int:
        """The last slot in which something may have been chosen. The next command goes after it."""
        return max(len(self.decided), *reported, *self.ahead, *self.pending, 0)

    def _quorum(self) -> int:
        """A majority of the acceptors (2.2)."""
        return len(self.members) // 2 + 1

    # Phase 2: commands (3)

    def _on_request(self, client: str, message: ClientRequest) -> None:
        """Handles a client's request.

        A non-leader redirects it to the owner of the highest ballot that it knows.
        """
        command = message.command
        if self.role != LEADING:
            owner = self.members[self.promised % len(self.members)]
            leader = owner if self.promised and owner != self.name else ""
            self._reply(client, ClientResponse(command.number, "redirect", leader=leader))
            return
        known = self.machine.store.known(command)
        if known is not None:  # already executed, so the response was lost
            self._reply(
                client, ClientResponse(command.number, "ok" if known.ok else "fail", known.value)
            )
            return
        # A retry of a pending request takes a second slot, which sessions make harmless (PMMC:
        # perform).
        self.asked.add((command.client, command.number))
        self._submit(self._last_slot({}) + 1, command)

    def _submit(self, slot: int, command: Command | None) -> None:
        """Submits a client's command, or the no-op that fills a gap (3), for a slot."""
        fields = {"paxos.instance": slot, "paxos.value": digest_of(command)}
        self._effects.append(Note(fields, "paxos.submit"))
        self._propose(slot, command)

    def _propose(self, slot: int, command: Command | None) -> None:
        """Phase 2(a).

        Its own acceptor accepts at once, since with a higher promise the node would not be leader.
        """
        pvalue = Pvalue(self.ballot, slot, command)
        self.pending[slot] = (pvalue, {self.name})
        self._accept(pvalue)
        self._effects.append(
            Note({**proposal_fields(pvalue), **_acceptance(pvalue)}, "paxos.accepted")
        )
        self._send_all(Accept(pvalue))
        self._count_acceptances(slot)

    def _on_accept(self, sender: str, message: Accept) -> None:
        """Phase 2(b): P1a: accepts unless a higher ballot was promised (2.2)."""
        pvalue = message.pvalue
        if pvalue.ballot < self.promised:
            self._send(sender, Refusal(pvalue.ballot, self.promised))
            return
        self._follow()
        self._accept(pvalue)
        self._effects.append(Note(_acceptance(pvalue)))
        self._send(sender, Accepted(pvalue))

    def _accept(self, pvalue: Pvalue) -> None:
        self.promised = pvalue.ballot
        if pvalue.slot > len(self.decided):
            self.accepted[pvalue.slot] = pvalue
        self._effects.append(
            Persist({"promised": self.promised, f"accepted {pvalue.slot}": pvalue})
        )

    def _on_accepted(self, sender: str, message: Accepted) -> None:
        slot = message.pvalue.slot
        if slot in self.pending and self.pending[slot][0] == message.pvalue:
            self.pending[slot][1].add(sender)
            self._count_acceptances(slot)

    def _count_acceptances(self, slot: int) -> None:
        """A command that a majority has accepted is chosen (2.3).

        The leader learns it and tells the others.
        """
        pvalue, acceptors = self.pending[slot]
        if len(acceptors) >= self._replicas_needed():
            self._learn(slot, pvalue.command)
            self._send_all(Chosen(slot, pvalue.command))
            self._apply()

    def _replicas_needed(self) -> int:
        """How many acceptors it takes to choose a command (2.2)."""
        return self._quorum()

    # Heartbeats and preemption

    def _send_heartbeat(self) -> None:
        """Sends a heartbeat, and repeats unanswered accept requests."""
        if self.role != LEADING:
            return
        self._effects.append(SetTimer("heartbeat", HEARTBEAT))
        self._send_all(Heartbeat(self.ballot, len(self.decided)))
        for pvalue, acceptors in self.pending.values():
            for other in self.others:
                if other not in acceptors:
                    self._send(other, Accept(pvalue))

    def _on_heartbeat(self, sender: str, message: Heartbeat) -> None:
        if message.ballot < self.promised:
            self._send(sender, Refusal(message.ballot, self.promised))
            return
        self._follow()
        if message.decided > len(self.decided):
            self._send(sender, CatchUp(len(self.decided) + 1))

    def _follow(self) -> None:
        """Follows another node that is leader or about to be."""
        if self.role == LEADING:
            self._effects.append(CancelTimer("heartbeat"))
        self.role = FOLLOWING
        self.pending = {}
        self._await_leader()

    def _on_refusal(self, sender: str, message: Refusal) -> None:
        """Handles preemption by a higher ballot (PMMC). The next attempt will exceed it."""
        self.highest_seen = max(self.highest_seen, message.promised)
        if self.role != FOLLOWING and message.ballot == self.ballot:
            self._follow()

    # Replica: learning and applying

    def _learn(self, slot: int, command: Command | None) -> None:
        """Learns a slot's command, and persists the gap-free prefix of decisions."""
        self.pending.pop(slot, None)
        if slot <= len(self.decided) or slot in self.ahead:
            return
        self._effects.append(
            Note({"paxos.instance": slot, "paxos.value": digest_of(command)}, "paxos.learn")
        )
        self.ahead[slot] = command
        first = len(self.decided) + 1
        while len(self.decided) + 1 in self.ahead:
            following = len(self.decided) + 1
            self.decided.append(self.ahead.pop(following))
            self.accepted.pop(following, None)
        if len(self.decided) >= first:
            self._effects.append(Persist({}, first, self.decided[first - 1 :]))

    def _on_chosen(self, sender: str, message: Chosen) -> None:
        self._learn(message.slot, message.command)
        self._apply()

    def _on_catch_up(self, sender: str, message: CatchUp) -> None:
        commands = self._missed(message.first)
        if commands:
            self._send(sender, Missed(message.first, commands))

    def _missed(self, first: int) -> tuple[Command | None, ...]:
        """The decisions from a slot on."""
        return tuple(self.decided[first - 1 : first - 1 + MAX_MISSED])

    def _on_missed(self, sender: str, message: Missed) -> None:
        for slot, command in enumerate(message.commands, message.first):
            self._learn(slot, command)
        self._apply()

    def _recover(self) -> None:
        """After a restart, applies the decisions that the checkpoint does not include."""
        self._apply()

    def make_machine(self) -> Machine:
        """The machine in its initial state."""
        return Machine()

    def _apply(self) -> None:
        """Executes the decisions in slot order, stopping at a gap (3; PMMC: perform)."""
        while self.applied < len(self.decided):
            self.applied += 1
            self._execute(self.applied, self.decided[self.applied - 1])

    def _execute(self, index: int, command: Command | None) -> None:
        """Applies a slot's command. The node that got the request responds to the client."""
        executed, result = self.machine.apply(command)
        fields = {
            "smr.index": index,
            "smr.command": digest_of(command),
            "smr.state": self.machine.digest,
        }
        if command is not None:
            fields |= {
                "smr.request": f"{command.client} #{command.number}",
                "smr.executed": executed,
            }

        self._effects.append(Note(fields, "smr.apply"))
        if index % CHECKPOINT == 0:
            self._effects.append(Persist({"checkpoint": (index, self.machine.contents())}))
        if (
            command is not None
            and result is not None
            and (command.client, command.number) in self.asked
        ):
            self.asked.discard((command.client, command.number))
            self._reply(
                command.client,
                ClientResponse(command.number, "ok" if result.ok else "fail", result.value),
            )

    # Sending

    def _send(self, to: str, message: Message) -> None:
        self._effects.append(Send(to, message))

    def _send_all(self, message: Message) -> None:
        self._effects += [Send(other, message) for other in self.others]

    def _reply(self, client: str, response: ClientResponse) -> None:
        self._effects.append(Reply(client, response))


def _acceptance(pvalue: Pvalue) -> dict[str, Any]:
    """The acceptor's state after it accepted a proposal."""
    return {
        "paxos.promised": pvalue.ballot,
        "paxos.accepted_ballot": pvalue.ballot,
        "paxos.accepted_value": digest_of(pvalue.command),
    }


_HANDLERS: dict[type, str] = {
    Prepare: "_on_prepare",
    Promise: "_on_promise",
    Accept: "_on_accept",
    Accepted: "_on_accepted",
    Refusal: "_on_refusal",
    Chosen: "_on_chosen",
    Heartbeat: "_on_heartbeat",
    CatchUp: "_on_catch_up",
    Missed: "_on_missed",
    ClientRequest: "_on_request",
}
