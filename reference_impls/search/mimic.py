"""Repeats some faults of one run in another, on the nodes that play the same parts there.

If n1 was cut off as it sent a heartbeat, and n3 leads in the new run, then n3 is cut off as it sends
a heartbeat. The other nodes move up by as many places.
"""

from collections.abc import Sequence
from dataclasses import replace

from reference_impls.runtime.cluster import Cluster
from reference_impls.runtime.effects import Effect
from reference_impls.runtime.schedule import Scripted
from reference_impls.runtime.steps import Anchor


class Mimic:
    """Strikes at the first step of the same kind, once a fault is due.

    earlier_ns: how much earlier than in their own run the faults are due.
    """

    def __init__(self, cluster: Cluster, faults: Sequence[Scripted], earlier_ns: int) -> None:
        self.cluster = cluster
        self.pending = [entry for entry in faults if entry.after]
        self.earlier_ns = earlier_ns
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
