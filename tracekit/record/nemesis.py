"""Fault injection.

Each fault lasts for the duration of a `with` block, and its start and end are recorded.

A kill is recorded as an event of the nemesis, not as a crash of the server. The server's own log
can then be joined with the history unchanged.
"""

import math
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from dataclasses import dataclass
from functools import partial

from tracekit.base.words import count, duration, listed
from tracekit.record.cluster import Cluster, host_of
from tracekit.record.history import History
from tracekit.record.schedule import KILL_ALL, KILL_MAJORITY, NETWORK_FAULTS, ONE_WAY, Turn
from tracekit.record.signals import uninterrupted


@dataclass(frozen=True)
class Nemesis:
    """Injects faults into a cluster, like Jepsen's nemesis.

    `say` is called with a sentence for each step.

    A block that ends with an exception repairs nothing, because the cluster is about to be removed.
    """

    cluster: Cluster
    history: History
    say: Callable[[str], None]

    @contextmanager
    def kill(self, node: str, *others: str) -> Iterator[None]:
        """Kills nodes at the same moment, and afterward restarts them with their data."""
        victims = [node, *others]
        for victim in victims:
            self.history.fault("kill", process=victim)
        if others:
            # A kill waits for the exit, and meanwhile the others could save what they hold.
            for victim in victims:
                self.cluster.pause(victim)
        for victim in victims:
            self.cluster.kill(victim)
        self.say(f"killed {listed(victims)} ({self.cluster.kill_signal})")
        yield
        for victim in victims:
            self.history.fault("kill-end", process=victim)
            self.cluster.start(victim)
        self.say(f"restarted {listed(victims)}")

    @contextmanager
    def pause(self, node: str) -> Iterator[None]:
        """Sends SIGSTOP, and afterward SIGCONT."""
        self.history.fault("pause", process=node)
        self.cluster.pause(node)
        self.say(f"paused {node} (SIGSTOP)")
        yield
        self.history.fault("pause-end", process=node)
        self.cluster.resume(node)
        self.say(f"resumed {node}")

    @contextmanager
    def partition(self, node: str, *, one_way: bool = False) -> Iterator[None]:
        """Cuts a node off from the other nodes, but not from its clients.

        one_way: the node receives nothing from them, but they still receive what it sends.
        """
        others = self.cluster.others(node)
        host_of(self.cluster).network.delay(node, math.inf, inbound_only=one_way)
        if one_way:
            self.history.fault("one-way-partition", groups=[" ".join(others), node])
            self.say(f"cut the traffic from {listed(others)} to {node}")
        else:
            self.history.fault("partition", groups=[node, " ".join(others)])
            self.say(f"cut {node} off from {listed(others)}")
        yield
        self.history.fault("heal")
        host_of(self.cluster).network.delay(node, 0)
        self.say("healed the partition")

    @contextmanager
    def delay(self, node: str, seconds: float = 0.2) -> Iterator[None]:
        """Delays all traffic between a node and the other nodes."""
        host_of(self.cluster).network.delay(node, seconds)
        self.history.fault("delay", process=node, delay_ns=round(seconds * 1e9))
        self.say(f"delayed the links of {node} by {duration(round(seconds * 1e9))}")
        yield
        self.history.fault("delay-end", process=node)
        host_of(self.cluster).network.delay(node, 0)
        self.say(f"removed the delay of {node}")

    def fail_over(self, lost: str) -> None:
        """Replaces a lost leader, in systems that do not do so themselves."""
        if promoted := self.cluster.fail_over(lost):
            self.history.fault("promote", process=promoted)
            self.say(f"promoted {promoted} to primary")

    def inject(self, turn: Turn) -> None:
        """Injects a fault of the schedule, and heals it after its time or after Ctrl-C."""
        host = host_of(self.cluster)
        host.require_running()  # A restart would hide that the node had crashed.
        node = self.cluster.leader(prefer=turn.victim) if turn.targets_leader else turn.victim
        delayed_before = host.network.delayed_chunks
        unattributed_before = host.network.unattributed
        victims = self._choose_victims(turn.fault, node)
        fault = ExitStack()
        try:
            with uninterrupted():
                fault.enter_context(self._build_fault(turn.fault, victims))
            time.sleep(turn.fault_s / 3)
            # Without a majority, nobody could decide on a new leader.
            if turn.fault != "delay" and len(victims) == 1:
                self.fail_over(node)
            time.sleep(turn.fault_s * 2 / 3)
        finally:
            with uninterrupted():
                fault.close()
            for victim in victims:
                self.cluster.rejoin(victim)

        if unattributed := host.network.unattributed - unattributed_before:
            self.say(
                f"the {turn.fault} also held back {count(unattributed, 'connection')} of unknown "
                "origin, which may have been between healthy nodes; to avoid that, use "
                "self.proxy(other, source=node) in command()"
            )
        if turn.fault in NETWORK_FAULTS and host.network.delayed_chunks == delayed_before:
            self.say(
                f"the {turn.fault} had no effect, because no traffic of {node} came through the "
                "proxies"
            )
        else:
            self.history.injected[turn.fault] += 1

    def _choose_victims(self, fault: str, first: str) -> list[str]:
        """A fault that hits several nodes takes those that follow the first one."""
        nodes = self.cluster.nodes
        number = {KILL_ALL: len(nodes), KILL_MAJORITY: len(nodes) // 2 + 1}.get(fault, 1)
        start = nodes.index(first)
        return [nodes[(start + step) % len(nodes)] for step in range(number)]

    def _build_fault(self, fault: str, victims: list[str]) -> AbstractContextManager[None]:
        builders: dict[str, Callable[..., AbstractContextManager[None]]] = {
            "kill": self.kill,
            KILL_MAJORITY: self.kill,
            KILL_ALL: self.kill,
            "pause": self.pause,
            "partition": self.partition,
            ONE_WAY: partial(self.partition, one_way=True),
            "delay": self.delay,
        }
        return builders[fault](*victims)
