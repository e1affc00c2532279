"""Cycles and paths through sessions with few steps between them, and violations of causal consistency in words."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import numpy as np

from tracekit.base.arrays import Int32, order_by
from tracekit.base.immutable import immutable
from tracekit.base.statements import Link, Statement
from tracekit.base.words import listed
from tracekit.consistency.causal.order import Chains, Edges, Tie
from tracekit.consistency.history import READS_FROM
from tracekit.order.happens_before import SAME_PROCESS
from tracekit.results import Violation

SEEDS = 20
"""Nodes of a cycle from which a shorter one is looked for."""

BY_MESSAGE = Statement(Link.MESSAGE, "message")

MOST_EVENTS = 30
"""Operations that a witness may show; what they do not explain is still named by its edge."""


Step = tuple[int, int, Statement]
"""Two nodes, and why the first comes before the second."""


@immutable
class Paths:
    """Ways through chains and edges with the fewest edges between chains.

    Parameters
    ----------
    chains: the nodes. edges: between chains; only the first `known` of them count.
    """

    chains: Chains
    edges: Edges
    known: int

    def fewest(self, start: int, target: int) -> list[int] | None:
        """The edges of a way from one node to another, over at least one edge; None where there is none.

        Breadth first; of each chain only the earliest node that a step reached leads on. O(edges) in all.
        """
        order = order_by(self.edges.start[: self.known])
        source, end = self.edges.start[order], self.edges.end[order]
        chain = self.chains.nodes[:, 0]
        top = self.chains.starts[1:].copy()  # what lies behind was explored
        steps: list[tuple[int, int, int]] = [(start, -1, -1)]  # node, its edge, the step before
        level = [0]
        while level:
            following: dict[int, tuple[int, int, int]] = {}
            for at in level:
                node = steps[at][0]
                c = int(chain[node])
                if node >= top[c]:
                    continue
                low, high = np.searchsorted(source, [node, top[c]])
                top[c] = node
                reached = end[low:high]
                home = np.flatnonzero((chain[reached] == chain[target]) & (reached <= target))
                if len(home):
                    return self._back(steps, at, int(order[low + home[0]]))
                first = order_by(chain[reached], reached)
                grouped = chain[reached[first]]
                for i in first[np.flatnonzero(np.diff(grouped, prepend=-1))].tolist():
                    to = int(reached[i])
                    other = int(chain[to])
                    if to < top[other] and (other not in following or to < following[other][0]):
                        following[other] = (to, int(order[low + i]), at)
            level = []
            for step in following.values():
                level.append(len(steps))
                steps.append(step)
        return None

    def _back(self, steps: list[tuple[int, int, int]], at: int, last: int) -> list[int]:
        out = [last]
        while steps[at][1] >= 0:
            out.append(steps[at][1])
            at = steps[at][2]
        return out[::-1]

    def short_cycle(self, cursor: Int32, waits: Int32) -> list[int]:
        """The edges of a cycle, where an order stopped at `cursor`, waiting for `waits`.

        Chains that stopped wait for each other in a circle; from each of its nodes the way back to itself with the
        fewest edges is looked for.
        """
        chain = int(np.flatnonzero(waits >= 0)[0])
        seen: list[int] = []
        while chain not in seen:
            seen.append(chain)
            chain = int(self.chains.nodes[waits[chain], 0])
        circle = seen[seen.index(chain) :]
        ways = [self.fewest(int(cursor[c]), int(cursor[c])) for c in circle[:SEEDS]]
        found = [way for way in ways if way is not None]
        return min(found, key=len)


@immutable
class Story:
    """A violation about nodes: gathers events and ties, and tells them."""

    chains: Chains
    edges: Edges

    def cycle(self, anomaly: str, why: str, cursor: Int32, waits: Int32) -> Violation:
        """Operations each of which must come before the next, and the last before the first. why: what that breaks."""
        cycle = Paths(self.chains, self.edges, len(self.edges)).short_cycle(cursor, waits)
        of = self.chains.operation  # a compare-and-set is two nodes
        steps = [step for step in self._closed(cycle) if of[step[0]] != of[step[1]]]
        # That a read returned what its write wrote needs no words where there are others.
        essential = [step for step in steps if step[2].code is not Link.READS_FROM] or steps
        said = [self._said(step) for step in essential]
        more = [f"{len(said) - 4} more such steps"] if len(said) > 4 else []
        return self.told(anomaly, f"{listed(said[:4] + more)}: {why}.", steps, self._needed(cycle), cycle)

    def _said(self, step: Step) -> str:
        """One step as a clause: ``s1 saw 2 replace 1 in x``, ``s2 read 2 from x before it wrote 3 to y``."""
        history, of, (start, end, reason) = self.chains.history, self.chains.operation, step
        if reason.code is Link.PROGRAM_ORDER:
            return f"{history.did(of[start])} before it {history.does(of[end], past=True)}"
        if reason.code is Link.OVERWRITES:
            who, first, second = reason.facts["reader"], history.value(of[start]), history.value(of[end])
            return f"{who} saw {second} replace {first} in {history.place(of[end])}"
        verb = "returned" if reason.code is Link.READS_FROM else "came after"
        return f"{history.name(of[end])} {verb} {history.name(of[start])}"

    def pair(self, anomaly: str, text: str, ways: Sequence[tuple[int, int]], ties: Sequence[Step] = ()) -> Violation:
        """Nodes of which the first of each pair comes before the second, and what else ties nodes together."""
        used: list[int] = []
        steps: list[Step] = list(ties)
        for start, end in ways:
            way = self.way(start, end, len(self.edges))
            steps += way[0]
            used += way[1]
        return self.told(anomaly, text, steps, self._needed(used), used)

    def way(self, start: int, end: int, known: int) -> tuple[list[Step], list[int]]:
        """The ties of a way from one node to another, and the edges that it takes."""
        chain = self.chains.nodes[:, 0]
        if chain[start] == chain[end] and start < end:
            return [(start, end, SAME_PROCESS)], []
        if not known:
            return [], []
        edges = Paths(self.chains, self.edges, known).fewest(start, end) or []
        steps, at = [], start
        for e in edges:
            if at != self.edges.start[e]:
                steps.append((at, int(self.edges.start[e]), SAME_PROCESS))
            steps.append(self._tie(e))
            at = int(self.edges.end[e])
        if at != end and edges:
            steps.append((at, end, SAME_PROCESS))
        return steps, edges

    def told(
        self, anomaly: str, text: str, steps: Sequence[Step], more: Sequence[Step], used: Sequence[int]
    ) -> Violation:
        """The violation: its own steps first, then what explains their conflicts."""
        history, of = self.chains.history, self.chains.operation
        kept: list[Step] = []
        shown: set[int] = set()
        for step in [*steps, *more]:
            if step in kept or (len(shown | set(step[:2])) > MOST_EVENTS and len(kept) >= len(steps)):
                continue
            kept.append(step)
            shown |= set(step[:2])
        keys = sorted({int(self.chains.nodes[u, 1]) for u in shown})
        facts: dict[str, Any] = {
            "keys": [history.sessions.names[k] for k in keys[:10]],
            "clients": sorted({history.client(of[u]) for u in shown}),
        }
        if used:
            facts["edges_between_sessions"] = len(used)
        ties = [(of[start], of[end], reason) for start, end, reason in kept if of[start] != of[end]]
        return history.tied(anomaly, text, ties, facts)

    def _closed(self, cycle: list[int]) -> list[Step]:
        steps = []
        for e, following in zip(cycle, [*cycle[1:], cycle[0]], strict=True):
            steps.append(self._tie(e))
            arrived, leaves = int(self.edges.end[e]), int(self.edges.start[following])
            if arrived != leaves:
                steps.append((arrived, leaves, SAME_PROCESS))
        return steps

    def _tie(self, e: int) -> Step:
        start, end, tie = int(self.edges.start[e]), int(self.edges.end[e]), Tie(self.edges.tie[e])
        if tie >= Tie.CONFLICT:
            reader = self.chains.history.who(self.chains.operation[self.edges.read[e]])
            return start, end, Statement(Link.OVERWRITES, f"{reader} saw it replace that", reader=reader)
        reasons = {Tie.SESSION: SAME_PROCESS, Tie.READ_FROM: READS_FROM, Tie.MESSAGE: BY_MESSAGE}
        return start, end, reasons[tie]

    def _needed(self, edges: Sequence[int]) -> list[Step]:
        """What explains the conflicts among some edges: the read that forces each, and why it had seen the first."""
        steps: list[Step] = []
        todo, seen = [e for e in edges if self.edges.tie[e] >= Tie.CONFLICT], set(edges)
        while todo:
            e = todo.pop(0)
            read, source = int(self.edges.read[e]), int(self.chains.nodes[self.edges.read[e], 2])
            steps += [(source, read, READS_FROM)] if source >= 0 else []
            # The write was before the read, or after the one that was read; before it is nothing but the initial value.
            replaced = self.edges.tie[e] == Tie.REPLACED
            between = (source, int(self.edges.end[e])) if replaced else (int(self.edges.start[e]), read)
            way, used = self.way(*between, int(self.edges.known[e])) if between[0] >= 0 else ([], [])
            steps += way
            todo += [u for u in used if u not in seen and self.edges.tie[u] >= Tie.CONFLICT]
            seen |= set(used)
        return steps
