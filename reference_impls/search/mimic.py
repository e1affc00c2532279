"""Repeats some faults of one run in another, on the nodes that play the same parts there.

If n1 was cut off as it sent a heartbeat, and n3 leads in the new run, then n3 is cut off as it sends
a heartbeat. The other nodes move up by as many places.
"""

from collections.abc import Sequence
from dataclasses import replace
from random import Random

from reference_impls.runtime.cluster import Cluster
from reference_impls.runtime.effects import Effect
from reference_impls.runtime.schedule import Scripted
from reference_impls.runtime.steps import Anchor

SLACK = 0.2
"""By which share of a timeout a fault may come early."""


class Mimic:
    """Strikes at the same kinds of step and about the same intervals, but starts earlier."""

    def __init__(
        self, cluster: Cluster, faults: Sequence[Scripted], timeout_ns: int, random: Random
    ) -> None:
        self.cluster = cluster
        self.pending = [entry for entry in faults if entry.after]
        first_ns = min((entry.at_ns for entry in self.pending), default=0)
        self.earlier_ns = first_ns * random.random() + SLACK * timeout_ns
        cluster.anchors.listener = self._on_step

    def _on_step(self, anchor: Anchor, effects: Sequence[Effect]) -> None:
        now = self.cluster.simulator.now
        for entry in list(self.pending):
            assert entry.after
            if entry.at_ns - self.earlier_ns > now:
                return
            if entry.after.kind == anchor.kind:
                self.pending.remove(entry)
                self.cluster.anchors.strike(self._move(entry, anchor))

    def _move(self, entry: Scripted, anchor: Anchor) -> Scripted:
        assert entry.after
        nodes = self.cluster.nodes
        names = {entry.after.process: anchor.process}
        if entry.after.process in nodes and anchor.process in nodes:
            places = nodes.index(anchor.process) - nodes.index(entry.after.process)
            names = dict(zip(nodes, [*nodes[places:], *nodes[:places]], strict=True))
        step = entry.step
        groups = tuple(tuple(sorted(names.get(name, name) for name in one)) for one in step.groups)
        step = replace(step, process=names.get(step.process, step.process), groups=groups)
        return replace(entry, step=step, after=anchor)
