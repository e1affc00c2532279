"""Runs one PySyncObj server: the unmodified library over TCP, with a `Recorder` in its transport.

Its election and heartbeat timers fire only on request (XML-RPC). Raft must be safe no matter when
they fire.

Arguments: the library's folder, the node's name, its control port, and ``name=host:port`` for each
    node.
"""

import sys
from typing import Any
from xmlrpc.server import SimpleXMLRPCServer

from tracekit.trace.recorder import Recorder
from tracekit.trace.run import Run

HOUR = 3600
ROLES = ("follower", "candidate", "leader")
MESSAGES = {
    "request_vote": "raft.request_vote",
    "response_vote": "raft.request_vote_response",
    "append_entries": "raft.append_entries",
    "next_node_idx": "raft.append_entries_response",
}


class Node:
    """One instrumented server.

    The library has no hooks for its state, so this reads its private attributes.
    """

    def __init__(self, name: str, addresses: dict[str, str]) -> None:
        from pysyncobj import SyncObj, SyncObjConf

        self._names = {address: node for node, address in addresses.items()}
        self._recorder = Recorder(
            f"{name}.jsonl", name, Run(system="pysyncobj", protocol="raft", n=len(addresses))
        )
        self._messages = {"sent": 0, "received": 0}
        settings = SyncObjConf(
            autoTick=False,
            bindAddress=addresses[name],  # The default is all interfaces.
            onStateChanged=self._role_changed,
            connectionRetryTime=0.05,
            appendEntriesPeriod=HOUR,
            raftMinTimeout=4 * HOUR,
            raftMaxTimeout=5 * HOUR,
            connectionTimeout=6 * HOUR,
            leaderFallbackTimeout=6 * HOUR,
        )
        self._raft = SyncObj(addresses[name], set(addresses.values()) - {addresses[name]}, settings)
        transport = self._private("transport")
        self._transmit = transport.send
        transport.send = self._send
        transport.setOnMessageReceivedCallback(self._receive)
        self._record_change()

    def fire(self, timer: str) -> dict[str, Any]:
        """Fires the ``election`` or ``heartbeat`` timer."""
        deadline = {"election": "raftElectionDeadline", "heartbeat": "newAppendEntriesTime"}[timer]
        setattr(self._raft, f"_SyncObj__{deadline}", 0)
        return self.step()

    def step(self) -> dict[str, Any]:
        """Runs one tick of the library. Returns its state, and its counts of peers and messages."""
        self._raft.doTick(0)
        self._record_change()
        state = {"raft.commit": self._private("raftCommitIndex")}
        return {**state, **self._messages, "peers": len(self._private("connectedNodes"))}

    def finish(self) -> None:
        """Marks the recording as complete."""
        self._recorder.close()

    def _send(self, peer: Any, message: dict[str, Any]) -> Any:
        self._record_change()
        self._messages["sent"] += 1
        context = self._recorder.send(
            MESSAGES[message["type"]], to=self._names[peer.id], fields=_contents(message)
        )
        return self._transmit(peer, {**message, "tracekit": context})

    def _receive(self, peer: Any, message: dict[str, Any]) -> None:
        self._record_change()
        self._messages["received"] += 1
        self._recorder.receive(
            message.pop("tracekit"), MESSAGES[message["type"]], fields=_contents(message)
        )
        self._private("onMessageReceived")(peer, message)

    def _role_changed(self, old: int, new: int) -> None:
        # This shows the election apart from the entry that the winner appends.
        if ROLES[new] == "leader":
            self._record_change()

    def _record_change(self) -> None:
        entries = self._private("raftLog")[:]
        self._recorder.raft_state(
            term=self._private("raftCurrentTerm"),
            vote=self._names.get(self._private("votedForNodeId")),
            role=ROLES[self._private("raftState")],
            commit=self._private("raftCommitIndex"),
            log=[(term, command) for command, _, term in entries],
            first_index=entries[0][1],
        )

    def _private(self, name: str) -> Any:
        return getattr(self._raft, f"_SyncObj__{name}")


def _contents(message: dict[str, Any]) -> dict[str, Any]:
    return {
        "raft.message_term": message.get("term"),
        "raft.message_commit": message.get("commit_index"),
        "raft.message_entries": len(message["entries"]) if "entries" in message else None,
        "raft.message_index": message["next_node_idx"] - 1
        if message.get("success")
        else message.get("prevLogIdx"),
    }


def main(library: str, name: str, port: str, *members: str) -> None:
    """Serves until it is killed."""
    sys.path.insert(0, library)
    with SimpleXMLRPCServer(("127.0.0.1", int(port)), logRequests=False, allow_none=True) as server:
        server.register_instance(Node(name, dict(member.split("=") for member in members)))
        server.serve_forever()


if __name__ == "__main__":
    main(*sys.argv[1:])
