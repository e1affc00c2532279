"""The messages of the two phases (2.2), learning (2.3) and clients, with their rows' fields."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, ClassVar, NamedTuple


class Proposal(NamedTuple):
    """A proposal: its unique number and its value (2.2)."""

    ballot: int
    value: str


@dataclass(frozen=True, slots=True)
class _Message:
    """Every message is about one instance of consensus."""

    EVENT: ClassVar[str]
    instance: int

    @property
    def event(self) -> str:
        """The name of its rows."""
        return self.EVENT

    def fields(self) -> Mapping[str, Any]:
        """The fields of its rows."""
        return {"paxos.instance": self.instance, **self.content()}

    def content(self) -> Mapping[str, Any]:
        """The fields other than the instance."""
        return {}


@dataclass(frozen=True, slots=True)
class Submit(_Message):
    """A client submits a value."""

    EVENT = "paxos.submit"
    value: str

    def content(self) -> Mapping[str, Any]:
        return {"paxos.value": self.value}


@dataclass(frozen=True, slots=True)
class Answer(_Message):
    """Tells a client that submitted a value which value was chosen."""

    EVENT = "paxos.answer"
    value: str

    def content(self) -> Mapping[str, Any]:
        return {"paxos.value": self.value}


@dataclass(frozen=True, slots=True)
class Prepare(_Message):
    """Phase 1(a): a proposer asks for a promise, and for what has been accepted (2.2)."""

    EVENT = "paxos.prepare"
    ballot: int

    def content(self) -> Mapping[str, Any]:
        return {"paxos.ballot": self.ballot}


@dataclass(frozen=True, slots=True)
class Promise(_Message):
    """Phase 1(b): the promise (2.2).

    It carries the highest-numbered proposal that the acceptor has accepted, if any.
    """

    EVENT = "paxos.promise"
    ballot: int
    last: Proposal | None

    def content(self) -> Mapping[str, Any]:
        fields: dict[str, Any] = {"paxos.ballot": self.ballot}
        if self.last is not None:
            fields["paxos.last_ballot"], fields["paxos.last_value"] = self.last
        return fields


@dataclass(frozen=True, slots=True)
class Accept(_Message):
    """Phase 2(a): an accept request (2.2)."""

    EVENT = "paxos.accept"
    proposal: Proposal

    def content(self) -> Mapping[str, Any]:
        return {"paxos.ballot": self.proposal.ballot, "paxos.value": self.proposal.value}


@dataclass(frozen=True, slots=True)
class Accepted(_Message):
    """Phase 2(b): the acceptor tells the proposer, which is the distinguished learner (2.3)."""

    EVENT = "paxos.accepted"
    proposal: Proposal

    def content(self) -> Mapping[str, Any]:
        return {"paxos.ballot": self.proposal.ballot, "paxos.value": self.proposal.value}


@dataclass(frozen=True, slots=True)
class Refusal(_Message):
    """The acceptor says that it ignores a request.

    This helps progress and is not needed for safety (2.2).
    """

    EVENT = "paxos.refusal"
    ballot: int
    promised: int

    def content(self) -> Mapping[str, Any]:
        return {"paxos.ballot": self.ballot, "paxos.message_promised": self.promised}


@dataclass(frozen=True, slots=True)
class Chosen(_Message):
    """Announces that a value is chosen (2.3)."""

    EVENT = "paxos.chosen"
    value: str

    def content(self) -> Mapping[str, Any]:
        return {"paxos.value": self.value}
