"""The messages of both phases for many slots, and those for learning, heartbeats and clients."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, NamedTuple

from reference_impls.protocols.multi_paxos.machine import digest_of
from reference_impls.workloads.kv_store import Command
from reference_impls.workloads.store_messages import Named


class Pvalue(NamedTuple):
    """PMMC's term for a proposal: a ballot, a slot and a command. None is the no-op."""

    ballot: int
    slot: int
    command: Command | None


@dataclass(frozen=True, slots=True)
class Prepare(Named):
    """Phase 1(a) for every slot from `first` on (3).

    It is a prepare request for infinitely many instances.
    """

    EVENT = "paxos.prepare"
    ballot: int
    first: int

    def fields(self) -> Mapping[str, Any]:
        return {"paxos.ballot": self.ballot}


@dataclass(frozen=True, slots=True)
class Promise(Named):
    """Phase 1(b): one short message for all slots (3).

    Attributes
    ----------
    accepted: what the acceptor has accepted in slots whose outcome it does not know.
    first, chosen: the commands that it knows to be chosen, from the requested slot on.
    """

    EVENT = "paxos.promise"
    ballot: int
    accepted: tuple[Pvalue, ...]
    first: int = 1
    chosen: tuple[Command | None, ...] = ()

    def fields(self) -> Mapping[str, Any]:
        return {"paxos.ballot": self.ballot, "paxos.reports": len(self.accepted)}


@dataclass(frozen=True, slots=True)
class Accept(Named):
    """Phase 2(a)."""

    EVENT = "paxos.accept"
    pvalue: Pvalue

    def fields(self) -> Mapping[str, Any]:
        return proposal_fields(self.pvalue)


@dataclass(frozen=True, slots=True)
class Accepted(Named):
    """Phase 2(b)."""

    EVENT = "paxos.accepted"
    pvalue: Pvalue

    def fields(self) -> Mapping[str, Any]:
        return proposal_fields(self.pvalue)


@dataclass(frozen=True, slots=True)
class Refusal(Named):
    """The acceptor has promised a higher ballot, which preempts the lower one's leader (PMMC)."""

    EVENT = "paxos.refusal"
    ballot: int
    promised: int

    def fields(self) -> Mapping[str, Any]:
        return {"paxos.ballot": self.ballot, "paxos.message_promised": self.promised}


@dataclass(frozen=True, slots=True)
class Chosen(Named):
    """The decision of a slot."""

    EVENT = "paxos.chosen"
    slot: int
    command: Command | None

    def fields(self) -> Mapping[str, Any]:
        return {"paxos.instance": self.slot, "paxos.value": digest_of(self.command)}


@dataclass(frozen=True, slots=True)
class Heartbeat(Named):
    """The leader is alive, and knows every decision up to the slot `decided`."""

    EVENT = "paxos.heartbeat"
    ballot: int
    decided: int

    def fields(self) -> Mapping[str, Any]:
        return {"paxos.ballot": self.ballot}


@dataclass(frozen=True, slots=True)
class CatchUp(Named):
    """A replica asks for the decisions that it missed, from a slot on."""

    EVENT = "paxos.catch_up"
    first: int


@dataclass(frozen=True, slots=True)
class Missed(Named):
    """The decisions of slots from `first` on."""

    EVENT = "paxos.missed"
    first: int
    commands: tuple[Command | None, ...]


@dataclass(frozen=True, slots=True)
class ClientRequest(Named):
    """A client asks for a command to be executed."""

    EVENT = "smr.client_request"
    command: Command


@dataclass(frozen=True, slots=True)
class ClientResponse(Named):
    """The response to a client.

    Attributes
    ----------
    number: the request's serial number.
    status: ok, fail (a cas that did not match), or redirect.
    value: what a read returned as canonical JSON, or None for nothing.
    leader: the server to ask after a redirect. It is empty if no leader is known.
    """

    EVENT = "smr.client_response"
    number: int
    status: str
    value: str | None = None
    leader: str = ""


def proposal_fields(pvalue: Pvalue) -> dict[str, Any]:
    """The fields that record a proposal."""
    ballot, slot, command = pvalue
    return {"paxos.instance": slot, "paxos.ballot": ballot, "paxos.value": digest_of(command)}
