"""Fault injection.

Each fault lasts for the duration of a `with` block, and its start and end are recorded.

A kill is recorded as an event of the nemesis, not as a crash of the server. The server's own log
can then be joined with the history unchanged.
"""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass

from tracekit.base.words import duration, listed
from tracekit.record.cluster import Cluster, host_of
from tracekit.record.history import History
from tracekit.record.schedule import NETWORK_FAULTS, Turn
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
    def kill(self, node: str) -> Iterator[None]:
        """Kills a node, and afterward restarts it with its data."""
        self.history.fault("kill", process=node)
        self.cluster.kill(node)
        self.say(f"killed {node} ({self.cluster.kill_signal})")
        yield
        self.history.fault("kill-end", process=node)
        self.cluster.start(node)
        self.say(f"restarted {node}")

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
    def partition(self, node: str) -> Iterator[None]:
        """Cuts a node off from the other nodes, but not from its clients."""
        others = self.cluster.others(node)
        host_of(self.cluster).network.delay(node, math.inf)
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
        fault = ExitStack()
        try:
            with uninterrupted():
                fault.enter_context(getattr(self, turn.fault)(node))
            time.sleep(turn.fault_s / 3)
            if turn.fault != "delay":
                self.fail_over(node)
            time.sleep(turn.fault_s * 2 / 3)
        finally:
            with uninterrupted():
                fault.close()
            self.cluster.rejoin(node)

        if turn.fault in NETWORK_FAULTS and host.network.delayed_chunks == delayed_before:
            self.say(
                f"the {turn.fault} had no effect, because no traffic of {node} came through the "
                "proxies"
            )
        else:
            self.history.injected[turn.fault] += 1
