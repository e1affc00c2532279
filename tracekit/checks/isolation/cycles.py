"""Picks the cycles to report: the shortest of each kind, with paths that justify inferred edges.

A cycle's kind depends on its read-write edges. In this write skew, both transactions read x and y
as empty::

    T1   r(x, nil)   r(y, nil)   w(x, 1)
    T2   r(x, nil)   r(y, nil)   w(y, 1)

    T1 --rw--> T2    T1 missed T2's write of y
    T2 --rw--> T1    T2 missed T1's write of x

The search keeps only the edges inside strongly connected components, and allows more kinds of edges
in each pass. With write-write edges (G0) and then write-read edges (G1c) it finds nothing here. Nor
does it with read-write edges that may not be adjacent (G-single and G-nonadjacent), so snapshot
isolation holds. The last pass allows any edges. It takes the read-write edge that points furthest
back in time, finds the shortest path from its head to its tail, and reports G2-item, which violates
serializability.
"""

from collections.abc import Iterator
from dataclasses import replace
from itertools import pairwise

import numpy as np

from tracekit.base.arrays import (
    Bool,
    Int64,
    concat,
    difference,
    inverse_permutation,
    isin,
    order_by,
)
from tracekit.base.immutable import immutable
from tracekit.checks.isolation.graph import Decision, Graph, likely_order
from tracekit.checks.isolation.relations import NONE, Edges, Kind, edges
from tracekit.checks.isolation.transactions import Transactions
from tracekit.checks.isolation.versions import Versions

ORDERS = ((), (Kind.SESSION,), (Kind.REALTIME,), (Kind.SESSION, Kind.REALTIME))
"""The orders that a cycle may use besides data dependencies. The fewer it needs, the more levels it
rules out."""
KINDS = ("G0", "G1c", "G-single", "G-nonadjacent", "G2-item", "G2")
"""The kinds of cycles, most severe first (Adya 1999, 3.2 and 4.1; Kingsbury & Alvaro 2020)."""
MAX_TRIED_EDGES = 500
"""The most edges through which a cycle of each kind is searched for."""
MAX_JUSTIFIED_EDGES = 6
"""The most inferred edges that are justified in a witness."""


@immutable
class Cycle:
    """A cycle of dependencies.

    grounds: the edges from which its inferred edges follow.
    evident: whether no edge is inferred.
    is_justified: whether the grounds cover all inferred edges.
    """

    edges: Edges
    grounds: Edges
    evident: bool
    is_justified: bool = False


def has_phantom(versions: Versions, cycle: Edges) -> bool:
    """Whether a scan missed a write of a key that it did not return."""
    anti = cycle[cycle.kind == Kind.RW]
    return any(
        read in versions.not_returned
        for read in zip(anti.at, versions.txns.steps.key[anti.to], strict=True)
    )


def kind_of(versions: Versions, cycle: Edges) -> str:
    """Classifies a cycle as one of `KINDS` by its read-write edges."""
    kinds = cycle.kind.tolist()  # Cycles are short and many, so lists beat arrays.
    if Kind.RW not in kinds:
        return "G1c" if Kind.WR in kinds else "G0"
    if (Kind.RW, Kind.RW) not in pairwise([*kinds, kinds[0]]):
        return "G-single" if kinds.count(Kind.RW) == 1 else "G-nonadjacent"
    return "G2" if has_phantom(versions, cycle) else "G2-item"


def shortest(
    versions: Versions, decision: Decision, reported: Int64, within: Bool | None = None
) -> list[Cycle]:
    """The cycle of each kind with the fewest dependencies.

    reported: reads already reported as a named anomaly.
    within: the edges of one strongly connected component, if only that is to be searched.
    """
    txns = versions.txns
    graph = decision.graph
    best: dict[str, tuple[tuple[int, ...], Int64]] = {}
    cyclic = (graph.scc_of_edge != NONE)[: len(graph.edges)]
    if within is not None:
        cyclic &= within
    cyclic &= (graph.edges.kind != Kind.RW) | ~isin(graph.edges.at, reported)
    cyclic[decision.inferred :] &= ~isin(graph.edges.via[decision.inferred :], reported)
    place = concat(
        inverse_permutation(likely_order(txns)), np.zeros(graph.nodes.time_nodes, np.int64)
    )
    for rank, orders in enumerate(ORDERS):
        if not isin(orders, graph.edges.kind[cyclic]).all():
            continue
        allowed = cyclic & ((graph.edges.kind <= Kind.RW) | isin(graph.edges.kind, orders))
        for cycle in _candidates(graph, allowed, place):
            candidate = graph.edges[cycle]
            kind = kind_of(versions, candidate)
            inferred = int((cycle >= decision.inferred).sum())
            # An inferred edge may be justified by any order, so avoiding one gains nothing.
            cost = len(ORDERS) if inferred else rank, int(_begins(candidate).sum()), inferred
            if kind not in best or cost < best[kind][0]:
                best[kind] = cost, cycle

    kinds = sorted(best, key=lambda kind: (best[kind][0][0], KINDS.index(kind)))
    cycles = [_justify(txns, decision, best[kind][1]) for kind in kinds]
    return [
        cycle
        for k, cycle in enumerate(cycles)
        if not any(_repeats(cycle, graver) for graver in cycles[:k])
    ]


def in_other_components(
    versions: Versions, decision: Decision, reported: Int64, shown: list[Cycle]
) -> Iterator[Cycle]:
    """Yields a cycle of each strongly connected component that has none of the shown ones."""
    edges = decision.graph.edges
    component = decision.graph.scc_of_edge[: len(edges)]
    is_covered = component == NONE
    for cycle in shown:
        is_covered |= isin(edges.tail, cycle.edges.tail) & isin(edges.head, cycle.edges.head)
    for other in difference(component, component[is_covered]):
        if decision.graph.budget.left <= 0:
            return
        decision.graph.budget.take(len(edges))
        yield from shortest(versions, decision, reported, component == other)[:1]


def _repeats(cycle: Cycle, other: Cycle) -> bool:
    """Whether a cycle only blames the same reads as another, at more length.

    One stale read causes many cycles.
    """
    cycle_reads, other_reads = (one.edges.at[one.edges.kind == Kind.RW] for one in (cycle, other))
    longer = len(cycle.edges) + len(cycle.grounds) > len(other.edges) + len(other.grounds)
    return (
        (longer or not cycle.evident)
        and len(other_reads) > 0
        and bool(isin(other_reads, cycle_reads).all())
    )


def _candidates(graph: Graph, allowed: Bool, place: Int64) -> Iterator[Int64]:
    """Yields short cycles with more and more kinds of edges.

    They go through the edges that point furthest back in time.
    """
    searches = [(Kind.WW, False), (Kind.WR, False), (Kind.RW, True)]
    if not graph.nodes.split:
        searches.append((Kind.RW, False))
    for most, split in searches:
        number = np.flatnonzero(
            allowed & ((graph.edges.kind <= most) | (graph.edges.kind > Kind.RW))
        )
        part = Graph(replace(graph.nodes, split=split), subset := graph.edges[number], graph.budget)
        through = np.flatnonzero((part.scc_of_edge[: len(subset)] != NONE) & (subset.kind == most))
        through = through[order_by(place[subset.head[through]] - place[subset.tail[through]])][
            :MAX_TRIED_EDGES
        ]
        for cycle in part.cycles(through, _length_mask(part), effort=1_000_000 + 2 * len(subset)):
            yield _simplify(graph.edges, number[cycle])


def _length_mask(graph: Graph) -> Bool:
    """Which edges count toward a cycle's length.

    A stretch of real time counts once. Session edges are free, unless real time could replace the
    detour through them.
    """
    free = (graph.edges.kind == Kind.SESSION) & (Kind.REALTIME not in graph.edges.kind)
    counted: Bool = ~free & (graph.edges.head < graph.nodes.txns)
    return counted


def _simplify(all_edges: Edges, cycle: Int64) -> Int64:
    """Shortens a cycle that visits both a transaction's commit and, elsewhere, its snapshot."""
    met: dict[int, int] = {}
    for second, txn in enumerate(all_edges.tail[cycle].tolist()):
        first = met.setdefault(txn, second)
        if first != second:
            inner = all_edges.kind[cycle[first]] != Kind.RW
            return _simplify(
                all_edges,
                cycle[first:second] if inner else concat(cycle[second:], cycle[:first]),
            )
    return cycle


def _begins(path: Edges) -> Bool:
    """Which edges start a new dependency, rather than continue session order or real time."""
    begins = np.ones(len(path), np.bool_)
    begins[1:] = (path.kind[1:] <= Kind.RW) | (path.kind[1:] != path.kind[:-1])
    return begins


def _merge_stretches(path: Edges) -> Edges:
    """Merges each stretch of session order or real time into one edge."""
    begins = _begins(path)
    return replace(path[begins], head=path.head[np.roll(begins, -1)])


def _justify(txns: Transactions, decision: Decision, cycle: Int64) -> Cycle:
    """Adds the justification of inferred edges.

    A cycle of commit order alone explains little, so if a read forces one of its edges, that read
    joins the cycle.
    """
    all_edges = decision.graph.edges
    inferred = cycle[cycle >= decision.inferred].tolist()
    cycle = np.roll(cycle, -np.argmax(all_edges.kind[cycle] <= Kind.RW))
    shown = _merge_stretches(all_edges[cycle])
    grounds = all_edges[:0]
    evident = not inferred
    if decision.by_visibility and inferred:
        edge = max(
            inferred, key=lambda edge: (all_edges.head[edge] == txns.initial, all_edges.via[edge])
        )
        one = all_edges[edge]
        rest = np.roll(cycle, -np.argmax(cycle == edge))[1:]
        missed = edges(Kind.RW, txns.steps.txn[one.via], one.tail, one.via, one.at, one.to)
        rest = rest[:0] if one.head == txns.initial else rest
        shown = _merge_stretches(all_edges[_justification(txns, decision, edge)]) + missed
        grounds = _merge_stretches(all_edges[rest])
        inferred = rest[rest >= decision.inferred].tolist()

    for _, edge in zip(range(MAX_JUSTIFIED_EDGES), inferred, strict=False):
        path = _justification(txns, decision, edge)
        grounds += _merge_stretches(all_edges[path])
        inferred += [
            other for other in path.tolist() if other >= decision.inferred and other not in inferred
        ]
    grounds = grounds[~grounds.among(shown, "tail", "head", "kind")]
    return Cycle(shown, grounds, evident, is_justified=len(inferred) <= MAX_JUSTIFIED_EDGES)


def _justification(txns: Transactions, decision: Decision, edge: int) -> Int64:
    """The path of earlier edges that would form a cycle with the opposite of an inferred edge.

    It may be empty.
    """
    graph = decision.graph
    all_edges = decision.graph.edges
    one = decision.graph.edges[edge]
    if one.kind == Kind.WW and one.via != NONE:
        opposite = edges(Kind.RW, txns.steps.txn[one.via], one.tail)
    elif one.kind == Kind.WW or one.via != NONE:
        opposite = edges(
            Kind.WW, one.head, one.tail if one.kind == Kind.WW else txns.steps.txn[one.via]
        )
    else:
        return np.empty(0, np.int64)

    usable = (np.arange(len(all_edges)) < edge) & ~(
        decision.by_visibility & (all_edges.kind == Kind.WW)
    )
    direct = np.flatnonzero(
        usable
        & (all_edges.kind == Kind.WR)
        & (all_edges.tail == opposite.head)
        & (all_edges.head == opposite.tail)
    )
    if len(direct):
        return direct[[np.argmin(all_edges.to[direct])]]

    among = concat(np.flatnonzero(usable), np.arange(len(all_edges), len(graph.tail)))
    tail, head = graph.nodes.ends(opposite)
    paths = graph.paths(np.stack([head, tail], axis=1), _length_mask(graph), len(among), among)
    return paths[0]
