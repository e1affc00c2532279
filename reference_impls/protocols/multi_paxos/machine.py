"""The replicated state machine S = (Q, Sigma, delta, q0) of Schneider 1990.

It is deterministic, so the same commands in the same order lead to the same state. Q is the store's
contents and every client's latest result. Sigma is the commands of `kv_store`, and the no-op. delta
is `apply`, and q0 is the empty store.
"""

from hashlib import blake2b
from typing import NamedTuple

from reference_impls.workloads.kv_store import Command, KvStore, Result

NO_OP = "no-op"
"""The command that fills a gap (3)."""


class Outcome(NamedTuple):
    """The outcome of a command.

    `executed` is false if the client's session already had its result.
    """

    executed: bool
    result: Result | None


class Contents(NamedTuple):
    """A complete state: the value of each key, and the latest request and result of each client."""

    values: dict[str, str]
    sessions: dict[str, tuple[int, Result]]


class Machine:
    """The machine, with an incremental state digest that costs a few hashes per command."""

    def __init__(self) -> None:
        self.store = KvStore()
        self._sum = 0

    @property
    def digest(self) -> str:
        """A digest that is equal for equal states: the XOR of the hashes of all entries."""
        return f"{self._sum:016x}"

    def contents(self) -> Contents:
        """A copy of the state, for a checkpoint."""
        return Contents(dict(self.store.values), dict(self.store.sessions))

    def restore(self, contents: Contents) -> None:
        """Replaces the state."""
        self.store.values = dict(contents.values)
        self.store.sessions = dict(contents.sessions)
        self._sum = 0
        for key, value in contents.values.items():
            self._sum ^= _value(key, value)
        for client, (number, result) in contents.sessions.items():
            self._sum ^= _session(client, number, result)

    def apply(self, command: Command | None) -> Outcome:
        """The transition function delta. Returns the command's output."""
        if command is None:
            return Outcome(True, None)
        before = self._entries(command)
        executed = self._is_new(command)
        if executed:
            self.store.sessions[command.client] = (command.number, self._execute(command))
        self._sum ^= before ^ self._entries(command)
        return Outcome(executed, self.store.sessions[command.client][1])

    def _is_new(self, command: Command) -> bool:
        """A command that is chosen for two slots is executed once (PMMC: perform).

        Clients number their requests, which makes a repeated command recognizable.
        """
        return command.number > self.store.sessions.get(command.client, (0, None))[0]

    def _execute(self, command: Command) -> Result:
        return self.store.execute(command)

    def _entries(self, command: Command) -> int:
        """The combined hash of the entries that a command may change."""
        value = self.store.values.get(command.key)
        session = self.store.sessions.get(command.client)
        first = 0 if value is None else _value(command.key, value)
        return first if session is None else first ^ _session(command.client, *session)


def _value(key: str, value: str) -> int:
    return _hash(f"value {key}\0{value}")


def _session(client: str, number: int, result: Result) -> int:
    return _hash(f"session {client}\0{number}\0{result.ok}\0{result.value}")


def _hash(text: str) -> int:
    return int.from_bytes(blake2b(text.encode(), digest_size=8).digest())


def digest_of(command: Command | None) -> str:
    """A string that is equal only for equal commands."""
    return NO_OP if command is None else command.digest
