"""Runs one raftos server, and records its Raft state."""

import asyncio
import json
import logging
import sys
from typing import Any

import raftos
from embedded import serve

from tracekit import Recorder, Run

VOTE = "request_vote_response"


class Node(raftos.server.Node):
    def __init__(self, name: str, members: dict[str, str]) -> None:
        super().__init__(split_address(members[name]), asyncio.get_running_loop())
        for member in members.keys() - {name}:
            self.update_cluster(split_address(members[member]))
        self.names = {address: member for member, address in members.items()}
        self.recorder = Recorder(f"{name}.jsonl", name, Run(protocol="raft", n=len(members)))
        self.writing = asyncio.Lock()
        self.last_vote = None
        self.term_of_vote = 0

    def record(self) -> None:
        storage = self.state.storage
        role = type(self.state.state).__name__
        # A follower keeps `voted_for` when it enters a new term. That is not a new vote.
        if storage.voted_for != self.last_vote or role == "Candidate":
            self.last_vote = storage.voted_for
            self.term_of_vote = storage.term
        self.recorder.raft_state(
            term=storage.term,
            vote=self.names.get(storage.voted_for) if self.term_of_vote == storage.term else None,
            role=role,
            commit=self.state.log.commit_index,
            log=[(entry["term"], entry["command"]) for entry in self.state.log.cache],
        )

    async def send(self, data: dict[str, Any], destination: Any) -> None:
        self.record()
        if data["type"] == VOTE:
            data = data | {"context": self.recorder.send(f"raft.{VOTE}", fields=describe_vote(data))}
        await super().send(data, destination)

    def request_handler(self, data: dict[str, Any]) -> None:
        self.record()  # A timer may have fired.
        if data["type"] == VOTE:
            self.recorder.receive(data["context"], f"raft.{VOTE}", fields=describe_vote(data))
        if data.get("vote_granted"):
            logging.warning("in term %d, received a vote of term %d", self.state.storage.term, data["term"])
        try:
            super().request_handler(data)
        finally:
            self.record()

    def is_leader(self) -> bool:
        return isinstance(self.state.state, raftos.state.Leader)

    def read(self, key: str) -> Any:
        try:
            return asyncio.run_coroutine_threadsafe(self.state.get_value(key), self.loop).result()
        except KeyError:
            return None

    def write(self, key: str, value: int) -> None:
        asyncio.run_coroutine_threadsafe(self.write_in_turn(key, value), self.loop).result()

    async def write_in_turn(self, key: str, value: int) -> None:
        async with self.writing:  # A leader has one future for all pending writes.
            await asyncio.wait_for(self.state.set_value(key, value), timeout=5)


def describe_vote(response: dict[str, Any]) -> dict[str, Any]:
    return {"raft.message_term": response["term"], "raft.message_reject": not response.get("vote_granted")}


def split_address(address: str) -> tuple[str, int]:
    host, port = address.split(":")
    return host, int(port)


async def main(name: str, port: int, members: dict[str, str]) -> None:
    # raftos uses two things that asyncio has since removed.
    asyncio.futures.InvalidStateError = asyncio.InvalidStateError
    asyncio.Queue = lambda loop: asyncio.queues.Queue()

    raftos.configure({"log_path": ".", "serializer": raftos.serializers.JSONSerializer, "heartbeat_interval": 0.1})
    node = Node(name, members)
    await node.start()
    node.record()
    serve(node, port)
    await asyncio.Event().wait()


if __name__ == "__main__":
    asyncio.run(main(**json.loads(sys.argv[1])))
