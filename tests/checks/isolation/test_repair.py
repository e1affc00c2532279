"""The repair of orders agrees with trying every combination of choices, and its work grows with the
history.
"""

from graphlib import CycleError, TopologicalSorter
from itertools import product
from pathlib import Path
from random import Random

import numpy as np
import pytest

from benchmarks.transactions import Workload
from tests.support.selection import Search
from tracekit.checks.isolation import repair, strong
from tracekit.checks.isolation.choices import Choices
from tracekit.checks.isolation.graph import Graph, Nodes
from tracekit.checks.isolation.relations import Edges, Kind, edges
from tracekit.execution import Budget, Execution, Options, counting_budgets
from tracekit.inputs.whole.one_file import read_trace
from tracekit.kernels.engine import kernels
from tracekit.registry import checks
from tracekit.results import Verdict

Edge = tuple[int, int]
Pair = tuple[Edge, Edge]


def as_edges(some: list[Edge]) -> Edges:
    return edges(Kind.WW, [tail for tail, _ in some], [head for _, head in some])


def as_choices(pairs: list[Pair]) -> Choices:
    return Choices.either(
        np.arange(len(pairs)), *(as_edges([pair[side] for pair in pairs]) for side in (0, 1))
    )


def is_acyclic(some: list[Edge]) -> bool:
    sorter = TopologicalSorter[int]()
    for tail, head in some:
        sorter.add(head, tail)
    try:
        sorter.prepare()
    except CycleError:
        return False
    return True


def is_satisfiable(known: list[Edge], pairs: list[Pair]) -> bool:
    return any(is_acyclic([*known, *chosen]) for chosen in product(*pairs))


def draw_polygraph(random: Random) -> tuple[list[int], list[Edge], list[Pair]]:
    """An order, edges that it respects, and choices. A few edges are loops."""
    order = list(range(random.randint(3, 6)))
    random.shuffle(order)

    def draw_edge() -> Edge:
        tail, head = random.sample(order, 2)
        return tail, tail if random.random() < 0.03 else head

    candidates = [draw_edge() for _ in range(random.randint(0, 12))]
    known = [(tail, head) for tail, head in candidates if order.index(tail) < order.index(head)]
    return order, known, [(draw_edge(), draw_edge()) for _ in range(random.randint(1, 9))]


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("work", [0, 10**9], ids=["interpreted", "compiled"])
def test_a_repair_finds_an_order_or_a_contradiction(
    work: int, search: Search, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(repair, "kernels", lambda name, **_: kernels(name, work))
    refuted = 0
    for seed in search.trials(1500):
        order, known, pairs = draw_polygraph(Random(f"{work} {seed}"))
        graph = Graph(Nodes(len(order)), as_edges(known), Budget(60))
        result = repair.repair(as_choices(pairs), graph, np.array(order))
        if result.order is None:
            assert not is_satisfiable(
                known, [pairs[choice] for choice in np.flatnonzero(result.unsolved)]
            ), seed
            refuted += 1
            continue
        position = result.order.tolist().index
        assert sorted(result.order) == sorted(order)
        assert all(position(tail) < position(head) for tail, head in known), seed
        assert all(any(position(tail) < position(head) for tail, head in pair) for pair in pairs), (
            seed
        )
    assert not search.is_full or 200 < refuted < 1300


def test_a_refutation_names_only_the_choices_that_it_needs() -> None:
    contradiction = [((0, 1), (2, 3)), ((0, 1), (3, 2)), ((1, 0), (2, 3)), ((1, 0), (3, 2))]
    graph = Graph(Nodes(7), as_edges([]), Budget(60))
    result = repair.repair(
        as_choices([((5, 4), (6, 4)), *contradiction]), graph, np.array([4, 5, 6, 0, 1, 2, 3])
    )
    assert result.order is None and result.unsolved.tolist() == [False, True, True, True, True]


def count_steps(workload: Workload, folder: Path) -> int:
    """The budget steps that it takes to prove a history serializable."""
    workload(folder / "history.parquet")
    execution = Execution(read_trace(folder / "history.parquet"))
    with counting_budgets() as budgets:
        result = checks()["isolation.strong-session-serializable"].run(execution, Options())
    assert result.verdict is Verdict.HOLDS
    return sum(budget.steps for budget in budgets)


@pytest.mark.slow
def test_the_work_on_hot_keys_is_about_linear(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delattr(strong, "Solver")
    small, large = (
        count_steps(Workload(txns, 4, 50, keys=100, hot=3), tmp_path) for txns in (2000, 20_000)
    )
    assert large < 20 * small


def test_the_solver_takes_over_if_the_repair_gives_up(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    solver = strong.Solver
    started = []
    monkeypatch.setattr(repair, "STEPS_PER_EDGE", 0)
    monkeypatch.setattr(
        strong, "Solver", lambda *arguments: started.append(True) or solver(*arguments)
    )
    count_steps(Workload(100, 3, 10, keys=10), tmp_path)
    assert started
