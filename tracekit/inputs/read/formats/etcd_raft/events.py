"""The events in a state trace of etcd's Raft library."""

from typing import NamedTuple


class Message(NamedTuple):
    """Everything that is recorded about a message.

    Messages with equal content cannot be told apart.
    """

    type: str
    term: int
    sender: str
    receiver: str
    entries: int
    log_term: int
    log_index: int
    commit: int
    vote: str
    reject: bool
    hint: int

    @property
    def last_index(self) -> int:
        """The index of the last entry in a MsgApp or a MsgSnap."""
        return self.log_index + self.entries


class Event(NamedTuple):
    """One valid trace line."""

    line: int
    name: str
    process: str
    term: int
    vote: str
    commit: int
    role: str
    length: int
    voters: tuple[list[str], list[str]]
    message: Message | None
    time_ns: int | None
    changes: tuple[tuple[str, str], ...]

    @property
    def shows_voters(self) -> bool:
        """Whether `voters` is in force after the event.

        `ApplyConfChange` still shows the old voters.
        """
        return any(self.voters) and self.name != "ApplyConfChange"

    @property
    def sends(self) -> bool:
        """Whether the event sends its message, as opposed to receiving it."""
        return self.name.startswith("Send")
