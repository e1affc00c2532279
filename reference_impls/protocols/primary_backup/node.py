"""The primary, which is the first server, and its backups."""

from collections.abc import Sequence
from dataclasses import dataclass
from random import Random
from typing import Any

from reference_impls.protocols.replica import Replica, Stamp, Update
from reference_impls.runtime.effects import Send
from reference_impls.workloads.kv_store import Command
from reference_impls.workloads.store_messages import Named


@dataclass(frozen=True, slots=True)
class Forward(Named):
    """A backup forwards a client's write to the primary (Alsberg & Day)."""

    EVENT = "primary-backup.forward"
    command: Command


@dataclass(frozen=True, slots=True)
class Written(Named):
    """The primary has persisted the write. The log entry itself reaches the backup separately."""

    EVENT = "primary-backup.written"
    command: Command


class Server(Replica):
    """A primary or a backup. All updates originate at the primary."""

    def __init__(self, name: str, members: Sequence[str], random: Random) -> None:
        super().__init__(name, members, random)
        self.primary = members[0]
        self.sources = [] if name == self.primary else [self.primary]

    def may_take_effect(self, update: Update) -> bool:
        """Backups apply the log in its order, without gaps."""
        return update.number == self.version.get(update.origin, 0) + 1

    def is_later(self, stamp: Stamp, than: Stamp) -> bool:
        """A later log entry always overwrites an earlier one, so timestamps are not compared."""
        return True

    def on_request(self, now_ns: int, command: Command) -> None:
        """Serves reads locally, and leaves writes to the primary."""
        if command.f == "read" or self.name == self.primary:
            super().on_request(now_ns, command)
        else:
            self._effects.append(Send(self.primary, Forward(command)))

    def on_other(self, now_ns: int, sender: str, message: Any) -> None:
        """Handles a forwarded write, or the primary's response to one."""
        if isinstance(message, Forward):
            self.accept(now_ns, message.command)
            self._effects.append(Send(sender, Written(message.command)))
        else:
            self.answer(message.command)
