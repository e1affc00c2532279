"""Finds short cycles and paths in causal order, and describes them.

Length is measured in edges between sessions, since any stretch of one session is explained in a
single clause::

    s0   r(x, 1)   w(z, 1)   w(y, 1)
    s1   r(y, 1)   w(x, 1)

The sweep that computes causal order gets stuck at both reads, because each waits for a write of the
other session. Following who waits for whom leads to the operations on a cycle. A breadth-first
search from r(x, 1) may move forward in its session for free. It reaches r(y, 1) over one edge and
returns to r(x, 1) over a second. The witness shows those four operations and leaves out w(z, 1).
"""

from collections.abc import Sequence
from functools import cached_property
from typing import Any

import numpy as np

from tracekit.base.arrays import Int32, Int64, order_by
from tracekit.base.immutable import immutable
from tracekit.base.statements import Link, Statement
from tracekit.base.words import count
from tracekit.checks.consistency.causal.order import Chains, EdgeKind, Edges
from tracekit.checks.consistency.history import READS_FROM, contradiction
from tracekit.order.happens_before import SAME_PROCESS
from tracekit.results import Violation

SEEDS = 20
"""The number of nodes of a cycle from which a shorter one is searched for."""

BY_MESSAGE = Statement(Link.MESSAGE, "message")
OVERWRITES_READ = Statement(
    Link.OVERWRITES, "overwrites what the other read", tie="overwrites what was read at {}"
)

MAX_EVENTS = 30
"""The most operations that a witness shows. An edge that they do not explain still states its
reason."""


Hop = tuple[int, int, Statement]
"""Two nodes, and why the first precedes the second."""


@immutable
class Paths:
    """Finds paths with the fewest edges between chains.

    Parameters
    ----------
    chains: the nodes.
    edges: the edges between chains, of which only the first `known` are used.
    """

    chains: Chains
    edges: Edges
    known: int

    @cached_property
    def _by_start(self) -> tuple[Int64, Int32, Int32]:
        """The edges sorted by their start, and their starts and ends in that order."""
        order = order_by(self.edges.start[: self.known])
        return order, self.edges.start[order], self.edges.end[order]

    def shortest(self, start: int, target: int) -> list[int] | None:
        """The edges of a nonempty path from one node to another; None if there is none.

        The search is breadth first, and continues only from the earliest node reached in each
        chain. O(edges).
        """
        order, source, end = self._by_start
        chain = self.chains.nodes[:, 0]
        top = self.chains.starts[1:].copy()  # The nodes from here on have been explored.

        # Each step is (node, the edge that led to it, the previous step).
        steps: list[tuple[int, int, int]] = [(start, -1, -1)]
        level = [0]
        while level:
            following: dict[int, tuple[int, int, int]] = {}
            # The earliest node of each chain in `following`.
            nearest = self.chains.starts[1:].copy()
            for at in level:
                node = steps[at][0]
                c = int(chain[node])
                if node >= top[c]:
                    continue
                low, high = np.searchsorted(source, np.array([node, top[c]], np.int32))
                top[c] = node
                reached = end[low:high]
                home = np.flatnonzero((chain[reached] == chain[target]) & (reached <= target))
                if len(home):
                    return self._trace_back(steps, at, int(order[low + home[0]]))
                new = np.flatnonzero(
                    reached < np.minimum(top[chain[reached]], nearest[chain[reached]])
                )
                new = new[order_by(reached[new])]
                for i in new[np.flatnonzero(np.diff(chain[reached[new]], prepend=-1))].tolist():
                    to = int(reached[i])
                    following[int(chain[to])] = (to, int(order[low + i]), at)
                    nearest[chain[to]] = to
            level = []
            for step in following.values():
                level.append(len(steps))
                steps.append(step)
        return None

    def _trace_back(self, steps: list[tuple[int, int, int]], at: int, last: int) -> list[int]:
        out = [last]
        while steps[at][1] >= 0:
            out.append(steps[at][1])
            at = steps[at][2]
        return out[::-1]

    def short_cycle(self, cursor: Int32, waits: Int32) -> list[int]:
        """The edges of a short cycle, given where the sweep stopped and what it waited for.

        These are `cursor` and `waits`.

        The stopped chains wait for each other in a circle. This searches for the shortest way back
        from each of them.
        """
        chain = int(np.flatnonzero(waits >= 0)[0])
        seen: list[int] = []
        while chain not in seen:
            seen.append(chain)
            chain = int(self.chains.nodes[waits[chain], 0])
        circle = seen[seen.index(chain) :]
        ways = [self.shortest(int(cursor[c]), int(cursor[c])) for c in circle[:SEEDS]]
        cycles = [path for path in ways if path is not None]
        return min(cycles, key=len)


@immutable
class WitnessBuilder:
    """Builds the witness of a violation from nodes and edges."""

    chains: Chains
    edges: Edges

    def cycle(self, anomaly: str, why: str, cursor: Int32, waits: Int32) -> Violation:
        """The violation for a cycle.

        why: the clause that says what the cycle contradicts.
        """
        cycle = Paths(self.chains, self.edges, len(self.edges)).short_cycle(cursor, waits)
        operation_of = self.chains.operation  # A compare-and-set has two nodes.
        steps = [
            step
            for step in self._hops_of_cycle(cycle)
            if operation_of[step[0]] != operation_of[step[1]]
        ]

        # Reads-from edges are obvious, so they are mentioned only if there are no others.
        essential = [step for step in steps if step[2].code is not Link.READS_FROM] or steps
        clauses = [self._describe_hop(step) for step in essential]
        more = [count(len(clauses) - 4, "more step")] if len(clauses) > 4 else []
        return self.build(
            anomaly,
            contradiction(clauses[:4] + more, why),
            steps,
            self._explain_conflicts(cycle),
            cycle,
        )

    def _describe_hop(self, step: Hop) -> str:
        """Describes one step as a clause.

        Examples are ``s1 saw 2 replace 1 in x`` and ``s2 read 2 from x before it wrote 3 to y``.
        """
        history = self.chains.history
        operation_of = self.chains.operation
        start, end, reason = step
        if reason.code is Link.PROGRAM_ORDER:
            return f"{history.did(operation_of[start])} before it {history.does(operation_of[end], past=True)}"
        if reason.code is Link.OVERWRITES:
            if "reader" not in reason.facts:
                write = operation_of[end]
                return f"{history.name(operation_of[start])} missed {history.name(write)}"
            who = reason.facts["reader"]
            first = history.value(operation_of[start])
            second = history.value(operation_of[end])
            return f"{who} saw {second} replace {first} in {history.object_name(operation_of[end])}"
        verb = "returned" if reason.code is Link.READS_FROM else "came after"
        return f"{history.name(operation_of[end])} {verb} {history.name(operation_of[start])}"

    def pair(
        self, anomaly: str, text: str, ways: Sequence[tuple[int, int]], ties: Sequence[Hop] = ()
    ) -> Violation:
        """The violation that shows a path for each pair of nodes in `ways`, plus the `ties`."""
        used: list[int] = []
        steps: list[Hop] = list(ties)
        for start, end in ways:
            path = self.path(start, end, len(self.edges))
            steps += path[0]
            used += path[1]
        return self.build(anomaly, text, steps, self._explain_conflicts(used), used)

    def path(self, start: int, end: int, known: int) -> tuple[list[Hop], list[int]]:
        """The steps of a path from one node to another, and the edges that it uses."""
        chain = self.chains.nodes[:, 0]
        if chain[start] == chain[end] and start < end:
            return [(start, end, SAME_PROCESS)], []
        if not known:
            return [], []
        edges = Paths(self.chains, self.edges, known).shortest(start, end) or []
        steps = []
        at = start
        for e in edges:
            if at != self.edges.start[e]:
                steps.append((at, int(self.edges.start[e]), SAME_PROCESS))
            steps.append(self._hop_of_edge(e))
            at = int(self.edges.end[e])
        if at != end and edges:
            steps.append((at, end, SAME_PROCESS))
        return steps, edges

    def build(
        self,
        anomaly: str,
        text: str,
        steps: Sequence[Hop],
        more: Sequence[Hop],
        used: Sequence[int],
    ) -> Violation:
        """Builds the violation from its own steps, then those that explain its conflict edges."""
        history = self.chains.history
        operation_of = self.chains.operation
        kept: list[Hop] = []
        shown: set[int] = set()
        for step in [*steps, *more]:
            with_step = shown | set(step[:2])
            is_too_much = len(with_step) > MAX_EVENTS and len(kept) >= len(steps)
            if step not in kept and not is_too_much:
                kept.append(step)
                shown |= set(step[:2])

        keys = sorted({int(self.chains.nodes[u, 1]) for u in shown})
        facts: dict[str, Any] = {
            "keys": [history.sessions.names[k] for k in keys[:10]],
            "clients": sorted({history.client(operation_of[u]) for u in shown}),
        }
        if used:
            facts["edges_between_sessions"] = len(used)
        ties = [
            (operation_of[start], operation_of[end], reason)
            for start, end, reason in kept
            if operation_of[start] != operation_of[end]
        ]
        return history.tied(anomaly, text, ties, facts)

    def _hops_of_cycle(self, cycle: list[int]) -> list[Hop]:
        steps = []
        for e, following in zip(cycle, [*cycle[1:], cycle[0]], strict=True):
            steps.append(self._hop_of_edge(e))
            arrived = int(self.edges.end[e])
            leaves = int(self.edges.start[following])
            if arrived != leaves:
                steps.append((arrived, leaves, SAME_PROCESS))
        return steps

    def _hop_of_edge(self, e: int) -> Hop:
        start = int(self.edges.start[e])
        end = int(self.edges.end[e])
        kind = EdgeKind(self.edges.kind[e])
        if kind is EdgeKind.REPLACED:
            return start, end, OVERWRITES_READ
        if kind is EdgeKind.CONFLICT:
            reader = self.chains.history.who(self.chains.operation[self.edges.read[e]])
            # A template for the step.
            tie = reader.replace("{", "{{").replace("}", "}}") + " saw it overwrite {}"
            return (
                start,
                end,
                Statement(
                    Link.OVERWRITES, f"{reader} saw it overwrite the other", reader=reader, tie=tie
                ),
            )

        reasons = {
            EdgeKind.SESSION: SAME_PROCESS,
            EdgeKind.READ_FROM: READS_FROM,
            EdgeKind.MESSAGE: BY_MESSAGE,
        }
        return start, end, reasons[kind]

    def _explain_conflicts(self, edges: Sequence[int]) -> list[Hop]:
        """The steps that explain conflict edges.

        They show the read that forces each edge, and how it knew of the earlier write.
        """
        steps: list[Hop] = []
        todo = [e for e in edges if self.edges.kind[e] >= EdgeKind.CONFLICT]
        seen = set(edges)
        while todo:
            e = todo.pop(0)
            read = int(self.edges.read[e])
            source = int(self.chains.nodes[self.edges.read[e], 2])
            steps += [(source, read, READS_FROM)] if source >= 0 else []
            # The write precedes the read, or follows the write that was read. A read of the initial
            # value needs no path.
            replaced = self.edges.kind[e] == EdgeKind.REPLACED
            between = (
                (source, int(self.edges.end[e])) if replaced else (int(self.edges.start[e]), read)
            )
            path, used = (
                self.path(*between, int(self.edges.known[e])) if between[0] >= 0 else ([], [])
            )
            steps += path
            todo += [u for u in used if u not in seen and self.edges.kind[u] >= EdgeKind.CONFLICT]
            seen |= set(used)
        return steps
