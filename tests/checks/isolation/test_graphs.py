"""The kernels on graphs against networkx; compiled kernels against interpreted ones."""

from pathlib import Path

import networkx as nx
import numpy as np
import pytest

from benchmarks.transactions import Workload
from tracekit import analyze
from tracekit.checks.consistency import digraph
from tracekit.checks.consistency.causal import past
from tracekit.checks.isolation import graph, strong, weak
from tracekit.checks.isolation.graph import Graph, Nodes
from tracekit.checks.isolation.levels import LEVELS
from tracekit.checks.isolation.relations import NONE, Kind, edges
from tracekit.checks.isolation.versions import Versions
from tracekit.execution import Budget, Execution
from tracekit.inputs.whole.one_file import read_trace
from tracekit.kernels.engine import Kernels, kernels


def compiled(name: str, work: int) -> Kernels:
    return kernels(name, 10**9)


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize("seed", range(6))
def test_paths_and_cycles_agree_with_networkx(seed: int, monkeypatch: pytest.MonkeyPatch) -> None:
    if seed % 2:
        monkeypatch.setattr(graph, "kernels", compiled)
        monkeypatch.setattr(digraph, "kernels", compiled)
    # more than one sweep has bits for
    random = np.random.default_rng(seed)
    n = 150
    pairs, asked = (
        np.array([random.choice(n, 2, replace=False) for _ in range(size)]) for size in (250, 600)
    )

    ours = Graph(Nodes(n), edges(Kind.WW, *pairs.T), Budget(60))
    theirs = nx.DiGraph(pairs.tolist())
    through = np.flatnonzero(ours.scc_of_edge != NONE)
    assert through.tolist() == [
        k for k, (tail, head) in enumerate(pairs) if nx.has_path(theirs, head, tail)
    ]
    lengths = [len(cycle) for cycle in ours.cycles(through, np.ones(len(pairs), np.bool_), 10**6)]
    assert lengths == [
        1 + nx.shortest_path_length(theirs, head, tail) for tail, head in pairs[through]
    ]
    assert ours.sorted(np.arange(n)) is None

    pairs.sort()
    ours = Graph(Nodes(n), edges(Kind.WW, *pairs.T), Budget(60))
    theirs = nx.DiGraph(pairs.tolist())
    theirs.add_nodes_from(range(n))
    closing = ours.contradicts(edges(Kind.WW, *asked.T), ours.sorted(random.permutation(n)))
    assert closing.tolist() == [nx.has_path(theirs, head, tail) for tail, head in asked]


@pytest.mark.parametrize("level", ["strong-session-serializable", "strong-session-snapshot"])
def test_the_skeleton_has_the_same_paths(
    level: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(strong, "MIN_SHORTENED", 0)
    Workload(120, steps=4, keys=30, snapshots=True)(tmp_path / "h.parquet")
    versions = Versions(Execution(read_trace(tmp_path / "h.parquet")))
    whole = strong.dependencies(versions, versions.reads, LEVELS[level], Budget(60))
    first, head = whole.forward
    skeleton = nx.DiGraph(
        zip(np.arange(len(whole.nodes)).repeat(np.diff(first)).tolist(), head.tolist(), strict=True)
    )
    assert len(head) < len(whole.tail)
    assert all(
        nx.has_path(skeleton, *edge)
        for edge in zip(whole.tail.tolist(), whole.head.tolist(), strict=True)
    )


@pytest.mark.slow
def test_compiled_sweeps_find_the_same(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def found() -> list[object]:
        result = analyze(tmp_path / "h.parquet", checks=["isolation.read-*", "isolation.causal"])
        assert {bool(check) for check in result.checks} == {True, False}
        return [(check.violations, check.certificate) for check in result.checks]

    Workload(200, steps=4, keys=30, snapshots=True, lag=5000)(tmp_path / "h.parquet")
    interpreted = found()
    monkeypatch.setattr(weak, "kernels", compiled)
    monkeypatch.setattr(past, "kernels", compiled)
    assert found() == interpreted
