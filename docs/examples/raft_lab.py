"""A Raft lab with two bugs: ``python raft_lab.py TEST [SEED]`` runs a test and prints its log.

The tests are ``catch-up`` and ``rejoin``. The network and the clock are simulated, so a seed always
gives the same log. The guide "My Raft lab fails" finds and repairs both bugs.
"""

import random
import sys
from collections import defaultdict
from collections.abc import Callable
from functools import partial
from typing import NamedTuple

MAJORITY = 2
HEARTBEAT_MS = 100


class Entry(NamedTuple):
    term: int
    command: str


class Server:
    """Elections and log replication, without persistence or snapshots."""

    def __init__(self, name: str, cluster: Cluster) -> None:
        self.name = name
        self.cluster = cluster
        self.role = "follower"
        self.term = 0
        self.voted_for: Server | None = None
        self.votes = 0
        self.log = [Entry(0, "")]  # Real entries start at index 1.
        self.commit_index = 0
        self.applied: list[str] = []
        self.next_index: dict[Server, int] = {}
        self.match_index: dict[Server, int] = {}
        self.reset_timer()

    @property
    def peers(self) -> list[Server]:
        return [server for server in self.cluster.servers if server is not self]

    @property
    def last_index(self) -> int:
        return len(self.log) - 1

    @property
    def last_term(self) -> int:
        return self.log[-1].term

    def say(self, text: str) -> None:
        self.cluster.say(f"{self.name} {text}")

    def send(self, peer: Server, handler: Callable[..., None], *arguments: object) -> None:
        handle = partial(handler, self, *arguments)
        self.cluster.carry(self, peer, partial(peer.receive, self.term, handle))

    def receive(self, term: int, handle: Callable[[], None]) -> None:
        if term > self.term:
            self.term = term
            self.role = "follower"
            self.voted_for = None
        if term == self.term:
            handle()

    def reset_timer(self) -> None:
        self.deadline = self.cluster.now + self.cluster.random.randint(300, 600)

    def tick(self) -> None:
        if self.cluster.now < self.deadline:
            return
        if self.role == "leader":
            self.replicate()
        else:
            self.campaign()

    def campaign(self) -> None:
        self.term += 1
        self.role = "candidate"
        self.voted_for = self
        self.votes = 1
        self.reset_timer()
        self.say(f"campaigns in term {self.term}")
        for peer in self.peers:
            self.send(peer, peer.on_request_vote, self.last_term, self.last_index)

    def on_request_vote(self, candidate: Server, last_term: int, last_index: int) -> None:
        up_to_date = last_index >= self.last_index
        if up_to_date and self.voted_for is None:
            self.voted_for = candidate
            self.reset_timer()
            self.say(f"votes for {candidate.name} in term {self.term}")
            self.send(candidate, candidate.on_vote)

    def on_vote(self, voter: Server) -> None:
        self.votes += 1
        if self.role == "candidate" and self.votes >= MAJORITY:
            self.role = "leader"
            self.next_index = dict.fromkeys(self.peers, self.last_index + 1)
            self.match_index = dict.fromkeys(self.peers, 0)
            self.say(f"leads term {self.term}")
            self.replicate()

    def start(self, command: str) -> None:
        self.log.append(Entry(self.term, command))
        self.say(f"takes {command} as entry {self.last_index}")
        self.replicate()

    def replicate(self) -> None:
        self.deadline = self.cluster.now + HEARTBEAT_MS
        for peer in self.peers:
            prev_index = self.next_index[peer] - 1
            prev_term = self.log[prev_index].term
            entries = self.log[prev_index + 1 :]
            self.send(peer, peer.on_append, prev_index, prev_term, entries, self.commit_index)

    def on_append(
        self, leader: Server, prev_index: int, prev_term: int, entries: list[Entry], commit: int
    ) -> None:
        self.role = "follower"
        self.reset_timer()
        if prev_index > self.last_index or self.log[prev_index].term != prev_term:
            self.say(f"rejects AppendEntries: no match at index {prev_index}")
            self.send(leader, leader.on_reject, prev_index)
            return
        for index, entry in enumerate(entries, prev_index + 1):
            if index > self.last_index or self.log[index].term != entry.term:
                self.log[index:] = [entry]
                self.say(f"stores entry {index} of term {entry.term}")
        matched = prev_index + len(entries)
        self.commit(min(commit, matched))
        self.send(leader, leader.on_accept, matched)

    def on_reject(self, peer: Server, prev_index: int) -> None:
        self.next_index[peer] = prev_index + 1

    def on_accept(self, peer: Server, matched: int) -> None:
        self.match_index[peer] = max(self.match_index[peer], matched)
        self.next_index[peer] = self.match_index[peer] + 1
        replicas = 1 + sum(index >= matched for index in self.match_index.values())
        if replicas >= MAJORITY and self.log[matched].term == self.term:
            self.commit(matched)

    def commit(self, index: int) -> None:
        if index > self.commit_index:
            self.say(f"commits up to {index}")
        while self.commit_index < index:
            self.commit_index += 1
            command = self.log[self.commit_index].command
            self.applied.append(command)
            self.say(f"applies {command} at index {self.commit_index}")


class Cluster:
    """The tester: three servers, their network, and a clock that counts milliseconds."""

    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        self.now = 0
        self.deliveries: dict[int, list[Callable[[], None]]] = defaultdict(list)
        self.servers = [Server(f"S{number}", self) for number in range(3)]
        self.connected = list(self.servers)

    def say(self, text: str) -> None:
        print(f"00:00:{self.now / 1000:06.3f} {text}")

    def fail(self, reason: str) -> None:
        self.say(f"FAIL: {reason}")
        sys.exit(1)

    def carry(self, sender: Server, receiver: Server, deliver: Callable[[], None]) -> None:
        if sender in self.connected and receiver in self.connected:
            arrival = self.now + self.random.randint(2, 8)
            self.deliveries[arrival].append(deliver)

    def wait(self, milliseconds: int) -> None:
        for _ in range(milliseconds):
            self.now += 1
            for deliver in self.deliveries.pop(self.now, []):
                deliver()
            for server in self.servers:
                server.tick()

    def disconnect(self, server: Server) -> None:
        self.say(f"tester disconnects {server.name}")
        self.connected.remove(server)

    def reconnect(self, server: Server) -> None:
        self.say(f"tester reconnects {server.name}")
        self.connected.append(server)

    def leader(self) -> Server:
        while True:
            self.wait(200)
            for server in self.connected:
                if server.role == "leader":
                    return server

    def agree(self, command: str) -> Server:
        """Has all connected servers apply a command, and returns their leader."""
        leader = self.leader()
        leader.start(command)
        deadline = self.now + 3000
        while any(command not in server.applied for server in self.connected):
            if self.now >= deadline:
                self.fail(f"no agreement on {command}")
            self.wait(10)
        if any(server.applied != leader.applied for server in self.connected):
            self.fail("the servers applied different commands")
        return leader


def catch_up(cluster: Cluster) -> None:
    """A follower misses two entries, and must get them from the next leader."""
    leader = cluster.agree("a")
    follower = leader.peers[0]
    cluster.disconnect(follower)
    cluster.agree("b")
    cluster.agree("c")
    cluster.disconnect(leader)
    cluster.reconnect(follower)
    cluster.agree("d")


def rejoin(cluster: Cluster) -> None:
    """A leader comes back with entries that it took while it was cut off."""
    old_leader = cluster.agree("a")
    cluster.disconnect(old_leader)
    old_leader.start("x")
    old_leader.start("y")
    new_leader = cluster.agree("b")
    cluster.disconnect(new_leader)
    cluster.reconnect(old_leader)
    cluster.wait(1000)
    cluster.agree("c")


def main(test: str, seed: str = "1") -> None:
    tests = {"catch-up": catch_up, "rejoin": rejoin}
    cluster = Cluster(int(seed))
    tests[test](cluster)
    cluster.say("PASS")


if __name__ == "__main__":
    main(*sys.argv[1:])
