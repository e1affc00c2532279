"""Runs one PySyncObj server, and records its Raft state."""

import json
import sys

from pysyncobj_observed import ROLES, ObservedNode

from tracekit import Recorder, Run


class Node(ObservedNode):
    def __init__(self, name: str, members: dict[str, str]) -> None:
        self.names = {address: member for member, address in members.items()}
        self.recorder = Recorder(f"{name}.jsonl", name, Run(protocol="raft", n=len(members)))
        super().__init__(name, members, journalFile="journal")

    def record(self) -> None:
        entries = self._SyncObj__raftLog[:]
        self.recorder.raft_state(
            term=self.raftCurrentTerm,
            vote=self.names.get(self._SyncObj__votedForNodeId),
            role=ROLES[self._SyncObj__raftState],
            commit=self.raftCommitIndex,
            log=[(term, command) for command, _, term in entries],
            first_index=entries[0][1],
        )


def main(name: str, port: int, members: dict[str, str]) -> None:
    Node(name, members).run(port)


if __name__ == "__main__":
    main(**json.loads(sys.argv[1]))
