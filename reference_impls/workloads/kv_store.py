"""A key-value store as a deterministic state machine.

It has client sessions, which make retries harmless.

This follows Ongaro & Ousterhout 2014, section 8. The state machine keeps each client's latest
serial number and result. A repeated request gets the stored result and is not executed again. A
client has one request outstanding at a time.
"""

import json
from hashlib import blake2b
from typing import NamedTuple


class Command(NamedTuple):
    """A client's request: the client, its serial number, and an operation with its JSON value."""

    client: str
    number: int
    f: str
    key: str
    value: str | None

    @property
    def digest(self) -> str:
        """A short, readable string that is equal only for equal commands."""
        value = "" if self.value is None else f" {self.value}"
        return f"{self.f} {self.key}{value} ({self.client} #{self.number})"


class Result(NamedTuple):
    """The result of a command. `value` is what a read returned, or None if the key was empty."""

    ok: bool
    value: str | None


class KvStore:
    """The state: the value of each key, and the latest serial number and result of each client."""

    def __init__(self) -> None:
        self.values: dict[str, str] = {}
        self.sessions: dict[str, tuple[int, Result]] = {}

    def state(
        self,
    ) -> tuple[tuple[tuple[str, str], ...], tuple[tuple[str, int, bool, str | None], ...]]:
        """The whole state for a snapshot: values, and each session's client, number and result."""
        sessions = ((client, number, *result) for client, (number, result) in self.sessions.items())
        return tuple(self.values.items()), tuple(sessions)

    def load(
        self,
        values: tuple[tuple[str, str], ...],
        sessions: tuple[tuple[str, int, bool, str | None], ...],
    ) -> None:
        """Restores what `state` returned."""
        self.values = dict(values)
        self.sessions = {
            client: (number, Result(ok, value)) for client, number, ok, value in sessions
        }

    @property
    def digest(self) -> str:
        """A hash that is equal for equal states."""
        values, sessions = self.state()
        state = json.dumps([sorted(values), sorted(sessions)])
        return blake2b(state.encode(), digest_size=6).hexdigest()

    def known(self, command: Command) -> Result | None:
        """The stored result if the command has already been executed, or else None."""
        number, result = self.sessions.get(command.client, (0, None))
        return result if number == command.number else None

    def apply(self, command: Command) -> Result:
        """Executes a command at most once."""
        number, result = self.sessions.get(command.client, (0, _REFUSED))
        if command.number <= number:
            return result
        result = self.execute(command)
        self.sessions[command.client] = (command.number, result)
        return result

    def execute(self, command: Command) -> Result:
        """Executes a command on the values, without checking the session."""
        key = command.key
        value = command.value
        if command.f == "read":
            return Result(True, self.values.get(key))
        assert value is not None, "only reads come without a value"
        if command.f == "write":
            self.values[key] = value
            return Result(True, value)
        old, new = (json.dumps(part) for part in json.loads(value))
        if self.values.get(key) != old:
            return _REFUSED
        self.values[key] = new
        return Result(True, value)


_REFUSED = Result(False, None)
