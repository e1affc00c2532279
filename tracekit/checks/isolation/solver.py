"""Decides the choices that `repair` cannot satisfy, with a SAT solver.

The solver learns about a cycle after creating it.
"""

import numpy as np
from pysat.formula import IDPool
from pysat.solvers import Minicard

from tracekit.base.arrays import Int64, concat, inverse_permutation, order_by
from tracekit.checks.isolation.choices import Choices
from tracekit.checks.isolation.graph import Graph
from tracekit.checks.isolation.relations import NONE

CONFLICTS_PER_TURN = 10_000
"""Maximum conflicts between budget checks."""


class Solver:
    """Encodes choices as clauses. Each variable says which of two nodes comes first.

    Moving a transaction far breaks many reads. So every pair is assumed to keep the order of the
    hint until the solver proves that impossible. Then the assumptions about the closest pairs in
    its proof are dropped.

    Attributes
    ----------
    choices: all choices that were added.
    impossible: whether every way to make them has a cycle.
    """

    def __init__(self, choices: Choices, graph: Graph, hint: Int64) -> None:
        self.nodes = graph.nodes
        self.budget = graph.budget
        self.impossible = False
        self._sat = Minicard()
        self._variables = IDPool()
        self._hint = hint
        # Each clause has the step that requires it.
        self._clauses: list[tuple[int, list[int]]] = []
        # Each limit is a list of literals and how many of them may be true.
        self._limits: list[tuple[list[int], int]] = []
        # The assumed literals, each with the distance between its nodes.
        self._order_by_assumption: dict[int, int] = {}
        self._of_edge = self._of_option = self._cost = np.empty(0, np.int64)
        self.choices = choices
        self._encode(choices)

    def add(self, choices: Choices) -> None:
        """Adds more choices."""
        self.choices = Choices.joined([self.choices, choices])
        self._encode(choices)

    def _encode(self, choices: Choices) -> None:
        tail, head = (end.astype(np.int64) for end in self.nodes.ends(choices.edges))
        last_old_variable = self._variables.top
        of_edge = self._encode_edges(tail, head)
        of_option = self._encode_options(choices, of_edge)
        self._encode_choices(choices, of_option)

        # The lead is positive if an edge points backward in the hint.
        position = inverse_permutation(self._hint)
        lead = position[tail] - position[head]
        cost = np.bincount(choices.option, np.maximum(lead, 0), len(of_option)).astype(np.int64)

        is_new = np.abs(of_edge) > last_old_variable
        hinted = (-np.sign(lead) * of_edge)[is_new].tolist()
        distances = np.abs(lead[is_new]).tolist()
        self._sat.set_phases(hinted)
        self._order_by_assumption |= dict(zip(hinted, distances, strict=True))

        # No assumption may stand in the way of each choice's cheapest options.
        for literal in of_edge[choices.best(cost)[choices.option]].tolist():
            self._order_by_assumption.pop(-literal, None)

        self._of_edge = concat(self._of_edge, of_edge)
        self._of_option = concat(self._of_option, of_option)
        self._cost = concat(self._cost, cost)
        self.budget.take(50 * len(of_edge))

    def _encode_edges(self, tail: Int64, head: Int64) -> Int64:
        """Returns the literal of each edge. Opposite edges share a variable."""
        pairs = np.minimum(tail, head) * len(self.nodes) + np.maximum(tail, head)
        variables = np.array([self._variables.id(pair) for pair in pairs.tolist()], np.int64)
        literals: Int64 = variables * np.sign(head - tail)
        return literals

    def _encode_options(self, choices: Choices, of_edge: Int64) -> Int64:
        """Returns the literal of each option: that of its edge, or one that implies both edges."""
        of_option = np.zeros(len(choices.choice), np.int64)
        of_option[choices.option] = of_edge
        shares_option = np.bincount(choices.option)[choices.option] > 1
        for edge in np.flatnonzero(shares_option).tolist():
            option = int(choices.option[edge])
            both = self._variables.id(("option", len(self._of_option) + option))
            of_option[option] = both
            self._demand(NONE, [-both, int(of_edge[edge])])
        return of_option

    def _encode_choices(self, choices: Choices, of_option: Int64) -> None:
        """Requires enough options of each choice."""
        ends = np.cumsum(np.bincount(choices.choice, minlength=len(choices)))
        by_choice = np.split(of_option[order_by(choices.choice)], ends)
        demands = zip(choices.at.tolist(), choices.needed.tolist(), by_choice, strict=False)
        for at, needed, options in demands:
            self._demand_several(at, options.tolist(), needed)

    def _demand(self, at: int, clause: list[int]) -> None:
        self._clauses.append((at, clause))
        self._sat.add_clause(clause)

    def _demand_several(self, at: int, options: list[int], needed: int) -> None:
        """Requires several options, using a native cardinality constraint.

        The constraint has spare options that the step's own clauses forbid, so that `conflict` can
        switch it off.
        """
        if needed == 1 or needed > len(options):
            self._demand(at, options if needed == 1 else [])
            return
        spares = [self._variables.id() for _ in range(needed)]
        self._limits.append(([-option for option in options + spares], len(options)))
        self._sat.add_atmost(*self._limits[-1])
        for spare in spares:
            self._demand(at, [-spare])

    def _solve(self) -> bool:
        """Whether the clauses can be satisfied. It keeps as many assumptions as it can."""
        while self.budget.left > 0 and not self.impossible:
            before = self._sat.accum_stats()["propagations"]
            self._sat.conf_budget(CONFLICTS_PER_TURN)
            # This leaves Ctrl-C to Python.
            answer = self._sat.solve_limited(list(self._order_by_assumption), expect_interrupt=True)
            propagations = self._sat.accum_stats()["propagations"] - before
            self.budget.take(propagations + len(self._order_by_assumption) + 100)
            if answer:
                return True

            # The answer is None if the turn ended without a proof. Any assumption may then be to blame.
            if answer is None:
                core = list(self._order_by_assumption)
            else:
                core = self._sat.get_core() or []
                self.impossible = not core

            distances = {literal: self._order_by_assumption[literal] for literal in core}
            nearest = min(distances.values(), default=0)
            for literal, distance in distances.items():
                if distance <= 2 * nearest:
                    del self._order_by_assumption[literal]
        return False

    def order(self, known: Graph) -> Int64 | None:
        """An order of the nodes that satisfies all choices.

        The result is None if there is none or the budget is spent.
        """
        while self._solve():
            self.budget.take(4 * len(self._of_edge))

            # Add the edges of the cheapest options that the solver has made true.
            model = np.array(self._sat.get_model(), np.int64)
            is_true = model[np.abs(self._of_option) - 1] == self._of_option
            is_best = self.choices.best(np.where(is_true, self._cost, 2**62))
            chosen_edges = np.flatnonzero(is_best[self.choices.option])
            literals, first = np.unique(self._of_edge[chosen_edges], return_index=True)
            graph = known.extended(self.choices.edges[chosen_edges[first]], in_front=True)
            order = graph.sorted(self._hint)
            if order is not None:
                return order

            # Each cycle gives a clause: one of its chosen edges must be reversed.
            is_chosen = np.arange(len(graph.edges)) < len(literals)
            on_cycle = np.flatnonzero(graph.scc_of_edge[: len(literals)] != NONE)
            clauses = set()
            for cycle in graph.cycles(on_cycle, is_chosen, effort=50 * len(graph.edges)):
                reversed_edges = -literals[cycle[is_chosen[cycle]]]
                clauses.add(tuple(sorted(reversed_edges.tolist())))
            for clause in sorted(clauses):
                self._demand(NONE, list(clause))
        return None

    def conflict(self) -> Int64:
        """A few steps whose requirements contradict each other.

        Call it only if the choices are `impossible`.
        """
        # Each step gets a selector, which is a new variable that switches its clauses on.
        top = self._variables.top + 1
        core = sorted({top + at for at, _ in self._clauses if at != NONE})
        clauses = [clause if at == NONE else [*clause, -(top + at)] for at, clause in self._clauses]

        with Minicard(clauses) as sat:
            for limit in self._limits:
                sat.add_atmost(*limit)
            for attempt in range(50):  # Try all of them first, then leave out one at a time.
                sat.conf_budget(CONFLICTS_PER_TURN)
                selectors = [one for number, one in enumerate(core, 1) if number != attempt]
                if sat.solve_limited(selectors, expect_interrupt=True) is False:
                    core = sorted(sat.get_core())
                if sat.accum_stats()["conflicts"] >= 3 * CONFLICTS_PER_TURN:
                    break
        return np.array([selector - top for selector in core])
