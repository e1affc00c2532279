"""A SAT formula that is built from arrays of literals, and that knows about total orders."""

import numpy as np
from numpy.typing import ArrayLike
from pysat.solvers import Minicard

from tracekit.base.arrays import Bool, Int32, Int64
from tracekit.base.statements import Statement, Why
from tracekit.execution import Budget

TRUE = 1
FALSE = -TRUE
"""The literals of what is known in advance."""

MAX_SIZE = 10_000_000
"""The largest formula, in clauses. It takes about a gigabyte."""
CLAUSES_PER_VARIABLE = 3
"""A variable takes as much time and memory as this many clauses."""
LITERALS_PER_CLAUSE = 20
"""This many cells of a relation take as much memory as a clause."""
CONFLICTS_PER_TURN = 2_000
"""The most conflicts between two looks at the budget."""
CYCLES_PER_TURN = 20_000
"""The most cycles of an order that are ruled out before the solver tries again."""

# What the work costs, in steps of the budget.
STEPS_PER_CALL = 500
STEPS_PER_CLAUSE = 15
STEPS_PER_PROPAGATION = 3
LITERALS_PER_STEP = 10


class UndecidedError(Exception):
    """The search cannot go on."""

    def __init__(self, reason: Statement) -> None:
        super().__init__(reason)
        self.reason = reason


def charge(budget: Budget, steps: int) -> None:
    """Charges work, and raises `UndecidedError` if the budget does not cover it."""
    budget.take(steps)
    if budget.left <= 0:
        raise UndecidedError(budget.spent)


class Formula:
    """Clauses, and the solver that works on them."""

    def __init__(self, budget: Budget) -> None:
        self.budget = budget
        self._sat = Minicard([[TRUE]])
        self._last_variable = TRUE
        self._size = 0
        self._orders: list[Int32] = []
        self._model = np.empty(0, np.int32)

    def add_variables(self, hints: Bool) -> Int32:
        """Returns a new literal for each hint, which is the value that the solver tries first."""
        self._grow(CLAUSES_PER_VARIABLE * len(hints))
        first = self._last_variable + 1
        self._last_variable += len(hints)
        variables = np.arange(first, self._last_variable + 1, dtype=np.int32)
        self._sat.set_phases(np.where(hints, variables, -variables).tolist())
        return variables

    def add_relation(self, certain: Bool, possible: Bool) -> Int32:
        """Returns the literals of a relation that lies between two bounds."""
        charge(self.budget, certain.size // LITERALS_PER_STEP)
        relation = np.where(certain, np.int32(TRUE), np.int32(FALSE))
        is_open = possible & ~certain
        relation[is_open] = self.add_variables(np.zeros(np.count_nonzero(is_open), np.bool_))
        return relation

    def add_total_order(self, members: Int64, certain: Bool) -> Int32:
        """Returns the literals of a relation that extends `certain`, and is total on some nodes.

        members: those nodes, in the order that the solver tries first.
        """
        relation = self.add_relation(certain, certain)
        square = np.ix_(members, members)
        is_open = ~certain[square] & ~certain[square].T
        later, earlier = members[np.array(np.nonzero(np.tril(is_open)))]
        variables = self.add_variables(np.ones(len(later), np.bool_))
        relation[later, earlier] = variables
        relation[earlier, later] = -variables
        self._grow(is_open.size // LITERALS_PER_CLAUSE)
        self._orders.append(relation[square])
        return relation

    def imply(self, *conditions: ArrayLike, then: ArrayLike) -> None:
        """Requires a literal wherever all conditions are true. The arrays are broadcast."""
        columns = np.broadcast_arrays(*(-np.asarray(one) for one in conditions), then)
        is_needed = np.logical_and.reduce([column != TRUE for column in columns])
        charge(self.budget, STEPS_PER_CALL + is_needed.size // LITERALS_PER_STEP)
        self._grow(int(np.count_nonzero(is_needed)))
        literals = [column[is_needed].tolist() for column in columns]
        for clause in zip(*literals, strict=True):
            self._sat.add_clause(clause)

    def require_any(self, literals: Int32) -> None:
        """Requires at least one of the literals."""
        self._sat.add_clause(literals.tolist())

    def solve(self) -> bool:
        """Whether the formula has a solution.

        Stating that an order is transitive takes a clause for every three nodes. Few of those are
        ever needed, so each is added only when a solution breaks it.
        """
        while self._satisfy_clauses():
            self._model = np.array(self._sat.get_model(), np.int32)
            cycles = sum(map(self._forbid_cycles, self._orders))
            if not cycles:
                return True
        return False

    def evaluate(self, literals: Int32) -> Bool:
        """Returns the values of some literals in the last solution."""
        values: Bool = self._model[np.abs(literals) - 1] == literals
        return values

    def _grow(self, clauses: int) -> None:
        self._size += clauses
        if self._size > MAX_SIZE:
            raise UndecidedError(Statement(Why.MEMORY, "the search would need too much memory"))
        charge(self.budget, STEPS_PER_CLAUSE * clauses)

    def _satisfy_clauses(self) -> bool:
        satisfiable = None
        while satisfiable is None:
            before = self._sat.accum_stats()["propagations"]
            self._sat.conf_budget(CONFLICTS_PER_TURN)
            # This leaves Ctrl-C to Python.
            satisfiable = self._sat.solve_limited(expect_interrupt=True)
            propagations = self._sat.accum_stats()["propagations"] - before
            charge(self.budget, STEPS_PER_CALL + STEPS_PER_PROPAGATION * propagations)
        return bool(satisfiable)

    def _forbid_cycles(self, order: Int32) -> int:
        """Rules out some cycles that an order has in the last solution, and returns their number."""
        follows = self.evaluate(order)
        np.fill_diagonal(follows, False)

        # A node with no more predecessors than one of them lacks one of that node's predecessors.
        rank = follows.sum(axis=1)
        later, earlier = np.nonzero(follows & (rank[:, None] <= rank))
        later = later[:CYCLES_PER_TURN]
        earlier = earlier[:CYCLES_PER_TURN]
        charge(self.budget, (order.size + len(later) * len(order)) // LITERALS_PER_STEP)
        lacked = (follows[earlier] & ~follows[later]).argmax(axis=1)
        self.imply(order[later, earlier], order[earlier, lacked], then=order[later, lacked])
        return len(later)
