"""The session models as clauses, in terms of visibility and arbitration (Burckhardt 2014).

A read returns the latest of the writes that are visible to it. The models differ in what must be
visible, and in what "latest" means. Relations are matrices of literals, laid out as in
`candidates`: ``relation[b, a]`` says that b is a or follows it.
"""

from collections.abc import Callable, Iterable, Mapping
from itertools import pairwise

import numpy as np

from tracekit.base.arrays import Bool, Int32, Int64, concat, order_by
from tracekit.checks.consistency.reads_from.candidates import Problem, find_possible_order
from tracekit.checks.consistency.reads_from.formula import FALSE, TRUE, Formula
from tracekit.history.sessions import INITIAL


class Encoding:
    """The formula of one problem.

    Attributes
    ----------
    certain: the order that all choices share. It is causal order for the causal models, and session
        order for the others.
    saw: for each read, a column with the literal of each candidate.
    """

    def __init__(self, problem: Problem, certain: Bool, formula: Formula) -> None:
        self.problem = problem
        self.certain = certain
        self.formula = formula
        self.saw: dict[int, Int32] = {}
        for read, candidates in problem.candidates.items():
            literals = formula.add_variables(hints=candidates == candidates[0])
            formula.require_any(literals)
            self.saw[read] = literals[:, None]

    def decode(self) -> dict[int, int]:
        """Returns the source of each read in the formula's solution."""
        return {
            read: int(self.problem.candidates[read][self.formula.evaluate(saw).argmax()])
            for read, saw in self.saw.items()
        }

    def require_latest(self, reads: Iterable[int], visible: Int32, follows: Int32) -> None:
        """The write that a read saw follows every write of its key that is visible to the read."""
        for read in reads:
            writes = self.problem.writes_of_key(read)
            source_follows = follows[np.ix_(self.problem.candidates[read], writes)]
            self.formula.imply(self.saw[read], visible[read, writes], then=source_follows)

    def require_visible(self, reads: Iterable[int], visible: Int32) -> None:
        """The write that a read saw is visible to it."""
        for read in reads:
            candidates = self.problem.candidates[read]
            self.formula.imply(self.saw[read], then=visible[read, candidates, None])

    def add_causal_order(self) -> Int32:
        """Returns which writes causally precede each node."""
        problem = self.problem
        formula = self.formula
        if not problem.reads_follow_writes:
            return formula.add_relation(self.certain, self.certain)

        possible = find_possible_order(problem, self.certain, formula.budget)
        is_write = concat(problem.sessions.write, False)
        past = formula.add_relation(self.certain, possible & is_write)
        known = past[:, is_write]
        edges = [(tail, head) for head, tails in problem.predecessors.items() for tail in tails]
        tails, heads = np.array(edges, np.int64).reshape(-1, 2).T
        formula.imply(known[tails], then=known[heads])
        # No node can know a write that certainly follows it, so these clauses also forbid cycles.
        for read, candidates in problem.candidates.items():
            formula.imply(self.saw[read], known[candidates], then=known[read])
        return past

    def add_total_order(self, members: Int64, extends: Bool | None = None) -> Int32:
        """Returns an order of some nodes that starts with the initial values."""
        sessions = self.problem.sessions
        as_recorded = members[order_by(sessions.operation[members])]
        if extends is None:
            certain = np.eye(self.problem.size, dtype=np.bool_)
            certain[:, INITIAL] = True
            return self.formula.add_total_order(as_recorded, certain)

        order = self.formula.add_total_order(as_recorded, extends)
        # Most cycles would run along a session, so transitivity is stated there from the start.
        members = np.sort(members)
        is_step = extends[members[1:], members[:-1]]
        earlier = members[:-1][is_step, None]
        later = members[1:][is_step, None]
        self.formula.imply(order[earlier, members], then=order[later, members])
        return order


def _causal(encoding: Encoding) -> None:
    past = encoding.add_causal_order()
    # Each read may order concurrent writes as it likes.
    may_follow = -past.T
    np.fill_diagonal(may_follow, TRUE)
    encoding.require_latest(encoding.saw, past, may_follow)


def _causal_convergence(encoding: Encoding) -> None:
    writes = encoding.problem.writes
    past = encoding.add_causal_order()
    arbitration = encoding.add_total_order(writes, encoding.certain)
    encoding.formula.imply(past[writes], then=arbitration[writes])
    encoding.require_latest(encoding.saw, past, arbitration)


def _causal_memory(encoding: Encoding) -> None:
    _add_views(encoding, encoding.add_causal_order())


def _add_views(encoding: Encoding, causal_order: Int32 | None = None) -> None:
    """Each session has its own order of all writes and its reads."""
    problem = encoding.problem
    for reads in _group_reads(encoding, problem.sessions.session):
        members = concat(problem.writes, reads)
        view = encoding.add_total_order(members, encoding.certain)
        if causal_order is not None:
            encoding.formula.imply(causal_order[members], then=view[members])
        if problem.reads_follow_writes:
            encoding.require_visible(reads, view)
        encoding.require_latest(reads, view, view)


def _read_your_writes(encoding: Encoding) -> None:
    own_writes = encoding.formula.add_relation(encoding.certain, encoding.certain)
    arbitration = encoding.add_total_order(encoding.problem.writes)
    encoding.require_latest(encoding.saw, own_writes, arbitration)


def _monotonic_reads(encoding: Encoding, write_order: Bool | None = None) -> None:
    problem = encoding.problem
    sessions = problem.sessions
    arbitration = encoding.add_total_order(problem.writes, write_order)
    for reads in _group_reads(encoding, sessions.session * len(sessions.names) + sessions.key):
        for earlier, later in pairwise(reads):
            follows = arbitration[np.ix_(problem.candidates[later], problem.candidates[earlier])]
            encoding.formula.imply(encoding.saw[later], encoding.saw[earlier].T, then=follows)


def _monotonic_writes(encoding: Encoding) -> None:
    _monotonic_reads(encoding, write_order=encoding.certain)


def _writes_follow_reads(encoding: Encoding) -> None:
    writes = encoding.problem.writes
    arbitration = encoding.add_total_order(writes)
    for read, candidates in encoding.problem.candidates.items():
        later_writes = writes[encoding.certain[writes, read]]
        source_follows = arbitration[np.ix_(candidates, later_writes)]
        encoding.formula.imply(encoding.saw[read], source_follows, then=FALSE)


def _group_reads(encoding: Encoding, group_of: Int32) -> Iterable[list[int]]:
    """Returns the reads of each group, in session order."""
    groups: dict[int, list[int]] = {}
    for read in sorted(encoding.saw):
        groups.setdefault(int(group_of[read]), []).append(read)
    return groups.values()


CAUSAL_MODELS: Mapping[str, Callable[[Encoding], None]] = {
    "consistency.causal": _causal,
    "consistency.causal-convergence": _causal_convergence,
    "consistency.causal-memory": _causal_memory,
}
AXIOMS: Mapping[str, Callable[[Encoding], None]] = {
    **CAUSAL_MODELS,
    "consistency.pram": _add_views,
    "session.read-your-writes": _read_your_writes,
    "session.monotonic-reads": _monotonic_reads,
    "session.monotonic-writes": _monotonic_writes,
    "session.writes-follow-reads": _writes_follow_reads,
}
"""For each check, the function that adds its clauses."""
