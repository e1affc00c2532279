"""Fault injection. Each fault lasts for the duration of a `with` block, and its start and end are recorded.

A kill is recorded as an event of the nemesis, not as a crash of the server. The server's own log can then be joined
with the history unchanged.
"""

from __future__ import annotations

import itertools
import math
import random
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from typing import TYPE_CHECKING

from tracekit.base.words import duration, listed

if TYPE_CHECKING:
    from tracekit.record.cluster import Cluster
    from tracekit.record.history import History

FAULTS = ("kill", "pause", "partition", "delay")
MAX_PHASE_S = 3.0
"""The duration of a fault, and of the quiet period before it, if the recording is long enough."""


@dataclass(frozen=True)
class Nemesis:
    """Injects faults into a cluster, like Jepsen's nemesis. `say` is called with a sentence for each step.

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
        self.cluster.network.delays[node] = math.inf
        self.history.fault("partition", groups=[node, " ".join(others)])
        self.say(f"cut {node} off from {listed(others)}")
        yield
        self.history.fault("heal")
        del self.cluster.network.delays[node]
        self.say("healed the partition")

    @contextmanager
    def delay(self, node: str, seconds: float = 0.2) -> Iterator[None]:
        """Delays all traffic between a node and the other nodes."""
        self.cluster.network.delays[node] = seconds
        self.history.fault("delay", process=node, delay_ns=round(seconds * 1e9))
        self.say(f"delayed the links of {node} by {duration(round(seconds * 1e9))}")
        yield
        self.history.fault("delay-end", process=node)
        del self.cluster.network.delays[node]
        self.say(f"removed the delay of {node}")

    def fail_over(self, lost: str) -> None:
        """Replaces a lost leader, in systems that do not do so themselves."""
        if promoted := self.cluster.fail_over(lost):
            self.history.fault("promote", process=promoted)
            self.say(f"promoted {promoted} to primary")

    def run(self, faults: Sequence[str], seconds: float) -> None:
        """Injects the faults in turn for `seconds`: at the leader in the first round, and then at random nodes.

        The cluster recovers between faults. If recovery is slow, the first round takes longer than `seconds`.
        """
        if faults:
            self.cluster.wait_for("the first operation to succeed", lambda: self.history.outcomes["ok"])
        end = time.monotonic() + seconds
        phase = min(MAX_PHASE_S, seconds / (2 * len(faults) + 1))
        for turn, fault in enumerate(itertools.cycle(faults)):
            first_round = turn < len(faults)
            if not first_round and end - time.monotonic() < 3 * phase:
                break
            time.sleep(phase)
            node = self.cluster.leader() if first_round else random.choice(self.cluster.nodes)
            with getattr(self, fault)(node):
                time.sleep(phase / 3)
                if fault != "delay":
                    self.fail_over(node)
                time.sleep(phase * 2 / 3)
            self.cluster.rejoin(node)
            self.cluster.wait_until_ready()
        time.sleep(max(end - time.monotonic(), phase))
        self.cluster.check()
