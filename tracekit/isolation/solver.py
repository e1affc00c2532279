"""Makes the choices that nothing forces, with a SAT solver that hears of cycles only when it has made them."""

from __future__ import annotations

import numpy as np
from pysat.formula import IDPool
from pysat.solvers import Minicard

from tracekit.base.arrays import Int64, order_by
from tracekit.isolation.choices import Choices
from tracekit.isolation.graph import Graph, places
from tracekit.isolation.relations import NONE

CONFLICTS = 10_000
"""That the solver may meet between two looks at the budget."""


class Solver:
    """Choices as clauses. A variable says which of two nodes comes first.

    A transaction that moves far spoils many reads. So two nodes are assumed to stay as the hint has them, until the
    solver proves that they cannot; then the nearest pairs in its proof give way.

    Attributes
    ----------
    choices: all that were added. impossible: whether every way to make them has a cycle.
    """

    def __init__(self, choices: Choices, graph: Graph, hint: Int64) -> None:
        self.nodes, self.budget, self.impossible = graph.nodes, graph.budget, False
        self._sat, self._variables, self._hint = Minicard(), IDPool(), hint
        self._clauses: list[tuple[int, list[int]]] = []  # each with the step that demands it
        self._limits: list[tuple[list[int], int]] = []  # literals, and how many of them may be true
        self._assumed: dict[int, int] = {}  # each literal with the distance of its nodes
        self._of_edge = self._of_option = self._cost = np.empty(0, np.int64)
        self.choices = choices
        self._encode(choices)

    def add(self, choices: Choices) -> None:
        """More choices."""
        self.choices = Choices.joined([self.choices, choices])
        self._encode(choices)

    def _encode(self, choices: Choices) -> None:
        tail, head = self.nodes.ends(choices.edges)
        pairs, known = np.minimum(tail, head) * len(self.nodes) + np.maximum(tail, head), self._variables.top
        of_edge = np.array([self._variables.id(pair) for pair in pairs.tolist()], np.int64) * np.sign(head - tail)
        of_option = np.zeros(len(choices.choice), np.int64)
        of_option[choices.option] = of_edge
        for edge in np.flatnonzero(np.bincount(choices.option)[choices.option] > 1).tolist():
            option = int(choices.option[edge])
            of_option[option] = both = self._variables.id(("option", len(self._of_option) + option))
            self._demand(NONE, [-both, int(of_edge[edge])])
        by_choice = of_option[order_by(choices.choice)]
        options = np.split(by_choice, np.cumsum(np.bincount(choices.choice, minlength=len(choices))))
        for at, needed, some in zip(choices.at.tolist(), choices.needed.tolist(), options, strict=False):
            self._demand_several(at, some.tolist(), needed)
        lead = places(self._hint)[tail] - places(self._hint)[head]
        cost = np.bincount(choices.option, np.maximum(lead, 0), len(of_option)).astype(np.int64)
        new, hinted = np.abs(of_edge) > known, -np.sign(lead) * of_edge
        self._sat.set_phases(hinted[new].tolist())
        self._assumed |= dict(zip(hinted[new].tolist(), np.abs(lead[new]).tolist(), strict=True))
        for literal in of_edge[choices.best(cost)[choices.option]].tolist():
            self._assumed.pop(-literal, None)
        self._of_edge, self._of_option = np.append(self._of_edge, of_edge), np.append(self._of_option, of_option)
        self._cost = np.append(self._cost, cost)
        self.budget.take(50 * len(of_edge))

    def _demand(self, at: int, clause: list[int]) -> None:
        self._clauses.append((at, clause))
        self._sat.add_clause(clause)

    def _demand_several(self, at: int, options: list[int], needed: int) -> None:
        """The solver counts by itself. Spare options, which the step forbids, let `conflict` lift the demand."""
        if needed == 1 or needed > len(options):
            self._demand(at, options if needed == 1 else [])
            return
        spares = [self._variables.id() for _ in range(needed)]
        self._limits.append(([-option for option in options + spares], len(options)))
        self._sat.add_atmost(*self._limits[-1])
        for spare in spares:
            self._demand(at, [-spare])

    def _solve(self) -> bool:
        """Whether the clauses were fulfilled, with as many assumptions as may be."""
        while self.budget.left > 0 and not self.impossible:
            before = self._sat.accum_stats()["propagations"]
            self._sat.conf_budget(CONFLICTS)
            answer = self._sat.solve_limited(list(self._assumed), expect_interrupt=True)  # leaves Ctrl-C to Python
            self.budget.take(self._sat.accum_stats()["propagations"] - before + len(self._assumed) + 100)
            if answer:
                return True
            core = list(self._assumed) if answer is None else self._sat.get_core() or []
            self.impossible = answer is False and not core
            nearest = min(map(self._assumed.__getitem__, core), default=0)
            for literal in core:
                if self._assumed[literal] <= 2 * nearest:
                    del self._assumed[literal]
        return False

    def order(self, known: Graph) -> Int64 | None:
        """An order of the nodes that fulfils all choices; None if there is none, or the budget is spent."""
        while self._solve():
            self.budget.take(4 * len(self._of_edge))
            true = np.array(self._sat.get_model(), np.int64)[np.abs(self._of_option) - 1] == self._of_option
            chosen = self.choices.best(np.where(true, self._cost, 2**62))[self.choices.option]
            literals, first = np.unique(self._of_edge[chosen], return_index=True)
            graph = Graph(self.nodes, self.choices.edges[np.flatnonzero(chosen)[first]] + known.edges, self.budget)
            if (order := graph.sorted(self._hint)) is not None:
                return order
            guessed = np.arange(len(graph.edges)) < len(literals)
            through = np.flatnonzero(graph.tangle[: len(literals)] != NONE)
            cycles = graph.cycles(through, guessed, effort=50 * len(graph.edges))
            for clause in sorted({tuple(sorted((-literals[cycle[guessed[cycle]]]).tolist())) for cycle in cycles}):
                self._demand(NONE, list(clause))
        return None

    def conflict(self) -> Int64:
        """Where the choices are `impossible`: a few steps whose demands exclude each other."""
        top = self._variables.top + 1
        core = sorted({top + at for at, _ in self._clauses if at != NONE})
        with Minicard([clause if at == NONE else [*clause, -top - at] for at, clause in self._clauses]) as sat:
            for limit in self._limits:
                sat.add_atmost(*limit)
            for attempt in range(50):  # all of them first, then without one after the other
                sat.conf_budget(CONFLICTS)
                if sat.solve_limited([one for k, one in enumerate(core, 1) if k != attempt], True) is False:
                    core = sorted(sat.get_core())
                if sat.accum_stats()["conflicts"] >= 3 * CONFLICTS:
                    break
        return np.array([selector - top for selector in core])
