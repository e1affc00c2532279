"""The writes that each read may have seen, and what causal order says about them.

Nodes are the entries of `Sessions`, followed by one that writes every key's initial value. So
`INITIAL`, which is -1, is an index like any other. A relation is a square matrix whose row v is the
past of node v.
"""

from collections.abc import Iterator
from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, order_by
from tracekit.base.immutable import immutable
from tracekit.checks.consistency.causal.order import Chains, Edges
from tracekit.checks.consistency.digraph import topological_order
from tracekit.checks.consistency.reads_from.formula import charge
from tracekit.checks.consistency.session_history import SessionHistory
from tracekit.execution import Budget
from tracekit.history.sessions import AMBIGUOUS, INITIAL, Sessions

# What a pass over the nodes costs, in steps of the budget.
STEPS_PER_NODE = 150
BOOLEANS_PER_STEP = 300


@immutable
class Problem:
    """A history in which some reads need a source.

    Attributes
    ----------
    candidates: for each read, the nodes that it may have seen, likeliest first. The reads are in
        the order of their responses. One that is not listed constrains nothing.
    predecessors: for each node, those that directly precede it under any choice. The nodes are in
        topological order.
    reads_follow_writes: whether reads-from edges are part of the order.
    """

    sessions: Sessions
    candidates: dict[int, Int64]
    predecessors: dict[int, list[int]]
    reads_follow_writes: bool

    @property
    def size(self) -> int:
        """The number of nodes."""
        return len(self.sessions) + 1

    @property
    def writes(self) -> Int64:
        """The entries that write."""
        return np.flatnonzero(self.sessions.write)

    def writes_of_key(self, read: int) -> Int64:
        """The entries that write the key of a read."""
        return np.flatnonzero(self.sessions.write & (self.sessions.key == self.sessions.key[read]))

    def keep_reads(self, reads: list[int]) -> Problem:
        """Returns the problem in which only these reads need a source."""
        return replace(self, candidates={read: self.candidates[read] for read in reads})

    def keep_likeliest(self, width: int) -> Problem:
        """Returns the problem in which each read has at most this many candidates."""
        likeliest = {read: writes[:width] for read, writes in self.candidates.items()}
        return replace(self, candidates=likeliest)


def build_problem(chains: Chains, extra: Edges, reads_follow_writes: bool) -> Problem:
    """Builds the problem of a history whose chains and `extra` edges have no cycle."""
    tails, heads = chains.with_chain_edges(extra.start, extra.end)
    order = topological_order(tails, heads, chains.as_recorded)
    assert order is not None, "a cycle is a violation that needs no search"
    predecessors: dict[int, list[int]] = {node: [] for node in chains.entry[order].tolist()}
    for tail, head in zip(chains.entry[tails].tolist(), chains.entry[heads].tolist(), strict=True):
        predecessors[head].append(tail)
    history = chains.history
    return Problem(history.sessions, _list_candidates(history), predecessors, reads_follow_writes)


def _list_candidates(history: SessionHistory) -> dict[int, Int64]:
    sessions = history.sessions
    invoked = history.operations.row[sessions.operation]
    completed = history.operations.completion[sessions.operation]
    writes = np.flatnonzero(sessions.write)
    writes = writes[order_by(invoked[writes])]
    reads = np.flatnonzero(~sessions.write & ~sessions.unclear_keys[sessions.key])

    candidates = {}
    for read in reads[order_by(completed[reads])].tolist():
        if sessions.source[read] != AMBIGUOUS:
            candidates[read] = np.array([sessions.source[read]], np.int64)
            continue
        has_key = sessions.key[writes] == sessions.key[read]
        has_value = sessions.value[writes] == sessions.value[read]
        matching = writes[has_key & has_value]
        is_earlier = invoked[matching] < completed[read]
        earlier = matching[is_earlier][::-1]
        if sessions.value[read] in sessions.initial:
            earlier = concat(earlier, INITIAL)
        candidates[read] = concat(earlier, matching[~is_earlier])
    return candidates


def find_fixed_order(problem: Problem, budget: Budget) -> Bool:
    """Returns the order that needs no reads. Each node's past includes the node itself."""
    _charge_pass(problem, budget)
    past = np.eye(problem.size, dtype=np.bool_)
    past[:, INITIAL] = True
    for node, predecessors in problem.predecessors.items():
        past[node] |= past[predecessors].any(axis=0)
    return past


def narrow(problem: Problem, budget: Budget) -> tuple[Problem, Bool] | None:
    """Drops the candidates that causal order rules out; None if that leaves a read with none.

    It also returns the causal order that all remaining choices share. Whatever precedes every
    candidate of a read precedes the read, which may rule out candidates of other reads.
    """
    candidates = dict(problem.candidates)
    past = find_fixed_order(problem, budget)
    for node in _visit_until_stable(problem, past, budget):
        past[node] |= past[problem.predecessors[node]].any(axis=0)
        if node not in candidates:
            continue
        readable = _keep_readable(problem, past, node, candidates[node])
        if not len(readable):
            return None
        candidates[node] = readable
        if problem.reads_follow_writes:
            past[node] |= past[readable].all(axis=0)
    return replace(problem, candidates=candidates), past


def _keep_readable(problem: Problem, past: Bool, read: int, candidates: Int64) -> Int64:
    """Drops the writes that follow a read, and those that it knows to be overwritten."""
    writes = problem.writes_of_key(read)
    known = writes[past[read, writes]]
    # The last known write of a session overwrites all that its earlier ones do.
    is_superseded = past[known[1:], known[:-1]]
    latest = np.delete(known, np.flatnonzero(is_superseded))[:, None]

    is_overwritten = (past[latest, candidates] & (latest != candidates)).any(axis=0)
    is_later = past[candidates, read]
    readable: Int64 = candidates[~is_overwritten & ~is_later]
    return readable


def find_possible_order(problem: Problem, certain: Bool, budget: Budget) -> Bool:
    """Returns a relation that includes the causal order of every valid choice."""
    past = certain.copy()
    may_precede = np.ascontiguousarray(~certain.T)
    for node in _visit_until_stable(problem, past, budget):
        sources = [*problem.predecessors[node], *problem.candidates.get(node, ())]
        past[node] |= past[sources].any(axis=0) & may_precede[node]
    return past


def _visit_until_stable(problem: Problem, past: Bool, budget: Budget) -> Iterator[int]:
    """Yields all nodes again and again, until a pass has added nothing to a relation."""
    while True:
        _charge_pass(problem, budget)
        pairs = np.count_nonzero(past)
        yield from problem.predecessors
        if np.count_nonzero(past) == pairs:
            return


def _charge_pass(problem: Problem, budget: Budget) -> None:
    rows = problem.size + sum(map(len, problem.candidates.values()))
    charge(budget, problem.size * (STEPS_PER_NODE + rows // BOOLEANS_PER_STEP))
