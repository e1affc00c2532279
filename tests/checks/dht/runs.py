"""A small table of four hosts on sixteen positions, driven by a seed; some of its steps go
wrong.
"""

from random import Random
from typing import Any

from tests.oracle.dht import Row, ahead
from tracekit.execution import Execution, Options
from tracekit.registry import checks
from tracekit.results import CheckResult
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.run import Run
from tracekit.trace.trace import Trace

NODES = {1: "n1", 3: "n2", 5: "n3", 7: "n4", 9: "n1", 12: "n3"}
HOSTS = ("n1", "n2", "n3", "n4")
REPLICAS = 2


class HashTable:
    """Rows of a run, in the order in which things happen."""

    def __init__(self, seed: int, mistakes: bool) -> None:
        self.draw = Random(seed)
        self.mistakes = mistakes
        self.rows: list[Row] = []
        self.on = set(HOSTS)
        self.held: dict[int, set[str]] = {}
        self.calls = 0
        for host in HOSTS:
            self.add(host, "store", key=-1)
            self.add(host, "drop", key=-1)
        self.links()
        for _ in range(self.draw.randrange(14)):
            self.step()
        if not self.wrong():
            self.rebalance()
        self.links(0.1)
        self.rows += [row for row in self.rows[-len(self.nodes) :] if self.nodes]

    @property
    def nodes(self) -> list[int]:
        return [node for node, host in NODES.items() if host in self.on]

    def wrong(self, chance: float = 0.25) -> bool:
        return self.mistakes and self.draw.random() < chance

    def add(self, host: str, name: str, **fields: Any) -> None:
        kind = name if name in ("crash", "restart") else "internal"
        said = {f"dht.{field}": value for field, value in fields.items()}
        self.rows.append({"process": host, "kind": kind, "name": f"dht.{name}", **said})

    def links(self, wrong: float = 0.0) -> None:
        """Every node says who follows it."""
        for node in self.nodes:
            successor = (
                self.draw.choice([*NODES]) if self.wrong(wrong) else ahead(self.nodes, node + 1)[0]
            )
            self.add(NODES[node], "state", node=node, status="member", successor=successor)

    def owners(self, key: int) -> list[str]:
        """Keys are their own positions."""
        return list(dict.fromkeys(NODES[node] for node in ahead(self.nodes, key)))[:REPLICAS]

    def step(self) -> None:
        dice = self.draw.random()
        host = self.draw.choice(HOSTS)
        if dice < 0.3:
            self.lookup(host)
        elif dice < 0.55:
            self.put(host, self.draw.randrange(16))
        elif dice < 0.7:
            self.rebalance()
        elif dice < 0.8 and host in self.on:
            self.fail(host)
        elif host not in self.on:
            self.on.add(host)
            self.links()
            self.rebalance()
        elif len(self.on) > 2:
            self.leave(host)

    def lookup(self, host: str) -> None:
        """Nodes may come and go meanwhile."""
        self.calls += 1
        call = self.calls
        position = self.draw.randrange(16)
        before = ahead(self.nodes, position)[0]
        self.add(host, "lookup", call=call, position=position)
        if self.draw.random() < 0.4:
            self.step()
        right = self.draw.choice([before, ahead(self.nodes, position)[0]])
        owner = self.draw.choice([*NODES]) if self.wrong(0.5) else right
        self.add(host, "found", call=call, position=position, owner=owner)

    def put(self, host: str, key: int) -> None:
        if key not in self.held:
            self.held[key] = set()
            for owner in self.owners(key):
                self.store(owner, key)
            self.add(host, "put", key=key, replicas=REPLICAS)

    def store(self, host: str, key: int, **call: int) -> None:
        self.held[key].add(host)
        self.add(host, "store", key=key, position=key, **call)

    def rebalance(self) -> None:
        """Copies go where they belong, and only then are the others dropped."""
        self.calls += 1
        call = self.calls
        self.add(self.draw.choice(HOSTS), "rebalance", call=call)
        for key, hosts in self.held.items():
            owners = (
                self.draw.sample(HOSTS, self.draw.randrange(3))
                if self.wrong()
                else self.owners(key)
            )
            for host in (h for h in owners if h not in hosts and hosts):
                self.store(host, key, call=call)
            for host in sorted(hosts.difference(owners)):
                hosts.discard(host)
                self.add(host, "drop", key=key)

    def fail(self, host: str) -> None:
        """It comes back without its copies, and gets them again, unless that is forgotten."""
        self.add(host, "crash")
        self.add(host, "restart")
        self.add(host, "reset")
        for hosts in self.held.values():
            hosts.discard(host)
        self.links()
        if not self.wrong():
            self.rebalance()

    def leave(self, host: str) -> None:
        """It gives its copies to others first."""
        self.on.discard(host)
        if self.wrong():
            for key, hosts in self.held.items():
                if host in hosts:
                    hosts.discard(host)
                    self.add(host, "drop", key=key)
        else:
            self.rebalance()
        for node in (node for node, its in NODES.items() if its == host):
            self.add(host, "state", node=node, status="left")
        self.links()


def run(seed: int, mistakes: bool) -> list[Row]:
    return HashTable(seed, mistakes).rows


def trace(rows: list[Row], indexed: bool = True, **run: Any) -> Trace:
    """The rows as a trace; indexed: in the order of one recorder."""
    builder = TraceBuilder((), Run(**{"quiescent": True, "n": len(HOSTS), **run}))
    for i, fields in enumerate(rows):
        builder.add({**fields, "index": i} if indexed else fields)
    return builder.build()


def check(trace: Trace, name: str) -> CheckResult:
    return checks()[f"dht.{name}"].run(Execution(trace), Options())
