"""The messages of an operation's two rounds: query and answer, then update and acknowledgement."""

from dataclasses import dataclass
from typing import NamedTuple

from reference_impls.workloads.store_messages import Named


class Tag(NamedTuple):
    """Orders a register's values by a number and then by writer, so no two writes share a tag."""

    number: int
    writer: str


class Operation(NamedTuple):
    """Identifies a message's operation by its client and serial number."""

    client: str
    number: int


class Versioned(NamedTuple):
    """A register value with its tag. None is the initial value."""

    tag: Tag
    value: str | None


INITIAL = Versioned(Tag(0, ""), None)


@dataclass(frozen=True, slots=True)
class Query(Named):
    """Asks for a key's value."""

    EVENT = "abd.query"
    operation: Operation
    key: str


@dataclass(frozen=True, slots=True)
class Answer(Named):
    """The value that the server stores for the key."""

    EVENT = "abd.answer"
    operation: Operation
    stored: Versioned


@dataclass(frozen=True, slots=True)
class Update(Named):
    """Asks the server to store this value, unless it has a newer one."""

    EVENT = "abd.update"
    operation: Operation
    key: str
    new: Versioned


@dataclass(frozen=True, slots=True)
class Acknowledge(Named):
    """Confirms that the server stores the value with this tag, or a newer one."""

    EVENT = "abd.acknowledge"
    operation: Operation
    tag: Tag
