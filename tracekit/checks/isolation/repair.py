"""Makes the choices that nothing forces by small changes to an order.

`kernels.isolation.polygraph` describes the search.
"""

import numpy as np

from tracekit.base.arrays import Bool, Int32, Int64, inverse_permutation, order_by
from tracekit.base.immutable import immutable
from tracekit.checks.consistency.digraph import adjacency, narrow
from tracekit.checks.isolation.choices import Choices
from tracekit.checks.isolation.graph import SETUP_STEPS, Graph
from tracekit.execution import STEPS_PER_SECOND
from tracekit.kernels.engine import kernels
from tracekit.kernels.isolation import polygraph

STEPS_PER_BUDGET_STEP = 8
"""The steps of the search in one budget step."""
STEPS_PER_EDGE = 1_000
"""The search gives up after this many steps for each edge of a choice. It usually needs fewer than
100."""
MAX_STEPS = 2**30
"""The kernel counts its searches in 32 bits."""
STEPS_PER_MEMBER = 50
"""There is space for one member of a nogood for each this many steps."""


@immutable
class Repair:
    """The outcome of a search.

    Attributes
    ----------
    order: an order of the graph that satisfies all choices, if one was found.
    unsolved: shape (choices,): otherwise the choices that contradict each other, or all if the
        search gave up.
    """

    order: Int64 | None
    unsolved: Bool


def repair(choices: Choices, graph: Graph, order: Int64) -> Repair:
    """Searches from an order of the graph for one that also satisfies the choices.

    Each is between two edges.
    """
    budget = graph.budget
    edges = _tabulate(choices, graph)
    tail = edges[:, polygraph.TAIL]
    by_tail = adjacency(len(order), tail, np.arange(len(edges)))

    # Going through the choices by position keeps related commitments close in time.
    position = inverse_permutation(order)[tail].reshape(-1, 2).max(axis=1)
    queue = narrow(order_by(position)[::-1])

    affordable = int(min(max(budget.left, 0) * STEPS_PER_SECOND * STEPS_PER_BUDGET_STEP, MAX_STEPS))
    limit = min(STEPS_PER_EDGE * (len(edges) + 1), affordable)
    space = limit // STEPS_PER_MEMBER + 1
    repaired = order.copy()
    in_proof = np.zeros(len(choices), np.bool_)
    run = kernels("isolation.polygraph", work=len(order) + 50 * len(edges) + budget.steps // 4)
    end, steps = run.repair(
        *graph.forward, *by_tail, edges, queue, repaired, space, limit, in_proof
    )
    budget.take(SETUP_STEPS + len(order) + 4 * len(edges) + int(steps) // STEPS_PER_BUDGET_STEP)
    if end == polygraph.STUCK:
        return Repair(None, np.ones(len(choices), np.bool_))
    return Repair(repaired if end == polygraph.SOLVED else None, in_proof)


def _tabulate(choices: Choices, graph: Graph) -> Int32:
    """The kernel's table of edges, in which the two of each choice are adjacent."""
    assert len(choices.edges) == 2 * len(choices), "each choice is between two edges"
    by_choice = order_by(choices.choice[choices.option])
    tail, head = graph.nodes.ends(choices.edges)
    edges = np.zeros((len(by_choice), 4), np.int32)
    edges[:, polygraph.TAIL] = tail[by_choice]
    edges[:, polygraph.HEAD] = head[by_choice]
    return edges
