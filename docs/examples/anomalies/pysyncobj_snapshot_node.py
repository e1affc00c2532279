"""Runs one PySyncObj server, and appends its state lines to a file that all servers share."""

import json
import random
import signal
import sys
import zlib
from datetime import UTC, datetime
from itertools import count
from pathlib import Path
from typing import Any

from pysyncobj import FAIL_REASON, SyncObjException
from pysyncobj_observed import ROLES, ObservedNode

OUTCOMES = {code: name for name, code in vars(FAIL_REASON).items() if name.isupper()}
PLACEHOLDERS = 1
"""The library's entry 1 is a placeholder that is never sent or applied. State lines count from the entry after it."""


class Node(ObservedNode):
    def __init__(self, name: str, members: dict[str, str], output: str) -> None:
        self.numbers = {address: number for number, address in enumerate(members.values())}
        self.output = Path(output).open("ab", buffering=0)  # noqa: SIM115
        self.sequence = count()
        self.printed_state: dict[str, Any] = {}  # Setting it here keeps it out of snapshots.
        self.pause_at: int | None = None
        super().__init__(name, members, connectionRetryTime=0.1)
        # The snapshot must be too large to arrive within one tick, even when compressed.
        self.ballast = random.Random(0).randbytes(1_000_000)
        self.printed_state = self.state()
        self.print_line("start", servers=len(members), **self.printed_state)

    def print_line(self, event: str, **fields: Any) -> None:
        fields = {"server": self.numbers[self.selfNode.id], **fields, "seq": next(self.sequence)}
        words = " ".join(f"{name}={value}" for name, value in fields.items())
        self.output.write(f"{datetime.now(UTC).isoformat()} tracekit-raft/1 {event} {words}\n".encode())

    def state(self) -> dict[str, Any]:
        state = {
            "term": self.raftCurrentTerm,
            "role": ROLES[self._SyncObj__raftState],
            "vote": self.numbers.get(self._SyncObj__votedForNodeId, -1),
            "commit": self.raftCommitIndex - PLACEHOLDERS,
        }
        # The log begins with the placeholder, or with the last two entries of the snapshot.
        entries = self._SyncObj__raftLog[1:]
        if self.is_compacted():
            _, index, term = entries.pop(0)
            state["snapshot"] = f"{index - PLACEHOLDERS}:{term}"
        state["log"] = ",".join(str(term) for _, _, term in entries)
        return state

    def record(self) -> None:
        state = self.state()
        if state != self.printed_state:
            self.print_line("state", **state)
            self.printed_state = state

    def _SyncObj__doApplyCommand(self, command: bytes) -> Any:  # noqa: N802
        self.record()
        index = self.raftLastApplied + 1
        self.print_line("apply", index=index - PLACEHOLDERS, command=f"{zlib.crc32(command):08x}")
        return super()._SyncObj__doApplyCommand(command)

    def _SyncObj__loadDumpFile(self, clearJournal: bool) -> None:  # noqa: N802, N803
        super()._SyncObj__loadDumpFile(clearJournal)
        self.record()
        self.print_line("install", index=self.raftLastApplied - PLACEHOLDERS)

    def tick(self) -> None:
        super().tick()
        # A leader appends an entry in one tick, and sends it in a later one.
        if self.last_index() == self.pause_at:
            self.pause_at = None
            self.record()
            signal.raise_signal(signal.SIGSTOP)

    def write_and_pause(self, key: str, value: int) -> str:
        """Writes, and returns the outcome. The process stops before it sends the entry, until it gets SIGCONT."""
        self.pause_at = self.last_index() + 1
        try:
            self.write(key, value, timeout=60)
        except SyncObjException as error:
            return OUTCOMES.get(error.errorCode, "with a timeout")
        return "SUCCESS"

    def last_index(self) -> int:
        return self._SyncObj__raftLog[-1][1]

    def is_compacted(self) -> bool:
        return self._SyncObj__raftLog[0][1] > PLACEHOLDERS

    def local_value(self, key: str) -> int | None:
        return self.values.get(key)


def main(name: str, port: int, members: dict[str, str], output: str) -> None:
    Node(name, members, output).run(port)


if __name__ == "__main__":
    main(**json.loads(sys.argv[1]))
