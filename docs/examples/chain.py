"""Chain replication with a race: ``python chain.py FOLDER [SEED]`` records a run in a new folder.

A write travels from the head to the tail, and the tail serves reads. The network and the clock are
simulated, so a seed always gives the same run. The guide "A trace in pandas, networkx and plotly"
finds and repairs the race.
"""

import heapq
import random
import sys
from pathlib import Path
from typing import NamedTuple

from tracekit import Recorder

SUCCESSOR = {"head": "middle", "middle": "tail"}
ACKNOWLEDGER = "middle"
WRITES = 20


class Message(NamedTuple):
    arrival_ms: int
    context: str
    receiver: str
    name: str
    value: int | None


class Chain:
    """Three servers, and a client that reads back each of its writes."""

    def __init__(self, folder: Path, seed: int) -> None:
        self.random = random.Random(seed)
        self.now_ms = 0
        self.in_flight: list[Message] = []
        self.stored: dict[str, int] = {}
        self.recorders = {
            name: Recorder(folder / f"{name}.jsonl", name, time_ns=self.time_ns)
            for name in ("client", "head", "middle", "tail")
        }

    def time_ns(self) -> int:
        return self.now_ms * 1_000_000

    def send(self, sender: str, receiver: str, name: str, value: int | None = None) -> None:
        delay_ms = self.random.randint(2, 4)
        if sender == "middle" and receiver == "tail" and self.random.random() < 0.15:
            delay_ms += 10  # This link is sometimes congested.
        context = self.recorders[sender].send(name, to=receiver)
        message = Message(self.now_ms + delay_ms, context, receiver, name, value)
        heapq.heappush(self.in_flight, message)

    def serve(self, server: str, message: Message) -> None:
        if message.value is None:
            self.send(server, "client", "result", self.stored.get(server))
            return
        self.stored[server] = message.value
        if server in SUCCESSOR:
            self.send(server, SUCCESSOR[server], "write", message.value)
        if server == ACKNOWLEDGER:
            self.send(server, "client", "ack")

    def deliver(self) -> Message:
        message = heapq.heappop(self.in_flight)
        self.now_ms = message.arrival_ms
        self.recorders[message.receiver].receive(message.context, message.name)
        if message.receiver != "client":
            self.serve(message.receiver, message)
        return message

    def call(self, server: str, name: str, value: int | None = None) -> None:
        client = self.recorders["client"]
        operation = client.invoke(name, "x", value)
        self.send("client", server, name, value)
        message = self.deliver()
        while message.receiver != "client":
            message = self.deliver()
        client.ok(operation, message.value)


def main(folder: str, seed: str = "1") -> None:
    Path(folder).mkdir(parents=True)
    chain = Chain(Path(folder), int(seed))
    for value in range(1, WRITES + 1):
        chain.call("head", "write", value)
        chain.call("tail", "read")
        while chain.in_flight:
            chain.deliver()
        chain.now_ms += 20
    for recorder in chain.recorders.values():
        recorder.close()


if __name__ == "__main__":
    main(*sys.argv[1:])
