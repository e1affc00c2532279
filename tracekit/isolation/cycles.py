"""The cycles that are shown: the shortest of each kind, with the paths from which its inferred edges follow."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, order_by
from tracekit.base.immutable import immutable
from tracekit.isolation.graph import Decision, Graph, likely_order, places
from tracekit.isolation.relations import NONE, Edges, Kind, edges
from tracekit.isolation.transactions import Transactions
from tracekit.isolation.versions import Versions

ORDERS = ((), (Kind.SESSION,), (Kind.REALTIME,), (Kind.SESSION, Kind.REALTIME))
"""What a cycle may use beside reads and writes. The less it needs, the more levels it rules out."""
KINDS = ("G0", "G1c", "G-single", "G-nonadjacent", "G2-item", "G2")
"""Of cycles, the gravest first (Adya 1999, 3.2 and 4.1; Kingsbury & Alvaro 2020)."""
TRIED = 500
"""Edges through which a cycle of each kind is sought."""
GROUNDED = 6
"""Inferred edges whose grounds are sought."""


@immutable
class Cycle:
    """Edges of which each leaves where the one before it arrives.

    grounds: the edges from which the inferred ones follow. evident: whether none is inferred.
    """

    edges: Edges
    grounds: Edges
    evident: bool


def has_phantom(versions: Versions, cycle: Edges) -> bool:
    """Whether a scan missed a write of a key that it did not return."""
    anti = cycle[cycle.kind == Kind.RW]
    return any(read in versions.passed for read in zip(anti.at, versions.txns.steps.key[anti.to], strict=True))


def kind_of(versions: Versions, cycle: Edges) -> str:
    """One of `KINDS`, by the cycle's read-write edges."""
    anti = cycle.kind == Kind.RW
    if not anti.any():
        return "G1c" if (cycle.kind == Kind.WR).any() else "G0"
    if not (anti & np.roll(anti, 1)).any():
        return "G-single" if anti.sum() == 1 else "G-nonadjacent"
    return "G2" if has_phantom(versions, cycle) else "G2-item"


def shortest(versions: Versions, decision: Decision, told: Int64) -> list[Cycle]:
    """Of each kind the cycle with the fewest dependencies. told: reads whose anomaly is known by a better name."""
    txns, graph, best = versions.txns, decision.graph, dict[str, tuple[tuple[int, ...], Int64]]()
    tangled = (graph.tangle != NONE)[: len(graph.edges)]
    tangled &= (graph.edges.kind != Kind.RW) | ~isin(graph.edges.at, told)
    tangled[decision.inferred :] &= ~isin(graph.edges.via[decision.inferred :], told)
    place = np.append(places(likely_order(txns)), np.zeros(graph.nodes.moments, np.int64))
    for rank, orders in enumerate(ORDERS):
        if not isin(orders, graph.edges.kind[tangled]).all():
            continue
        allowed = tangled & ((graph.edges.kind <= Kind.RW) | isin(graph.edges.kind, orders))
        for cycle in _candidates(graph, allowed, place):
            found = graph.edges[cycle]
            kind, inferred = kind_of(versions, found), int((cycle >= decision.inferred).sum())
            # The grounds of an inferred edge may use any order, so there is nothing to gain by avoiding one.
            cost = len(ORDERS) if inferred else rank, int(_begins(found).sum()), inferred
            if kind not in best or cost < best[kind][0]:
                best[kind] = cost, cycle
    kinds = sorted(best, key=lambda kind: (best[kind][0][0], KINDS.index(kind)))
    cycles = [_grounded(txns, decision, best[kind][1]) for kind in kinds]
    return [cycle for k, cycle in enumerate(cycles) if not any(_repeats(cycle, graver) for graver in cycles[:k])]


def _repeats(cycle: Cycle, other: Cycle) -> bool:
    """Whether a cycle is a longer way to blame the same reads. One stale read makes cycles of every kind."""
    mine, theirs = (one.edges.at[one.edges.kind == Kind.RW] for one in (cycle, other))
    longer = len(cycle.edges) + len(cycle.grounds) > len(other.edges) + len(other.grounds)
    return (longer or not cycle.evident) and len(theirs) > 0 and bool(isin(theirs, mine).all())


def _candidates(graph: Graph, allowed: Bool, place: Int64) -> Iterator[Int64]:
    """Short cycles of ever more kinds of edges. They are sought through the edges that lead furthest back in time."""
    searches = [(Kind.WW, False), (Kind.WR, False), (Kind.RW, True), *[(Kind.RW, False)] * (not graph.nodes.split)]
    for most, split in searches:
        number = np.flatnonzero(allowed & ((graph.edges.kind <= most) | (graph.edges.kind > Kind.RW)))
        part = Graph(replace(graph.nodes, split=split), found := graph.edges[number], graph.budget)
        through = np.flatnonzero((part.tangle[: len(found)] != NONE) & (found.kind == most))
        through = through[order_by(place[found.head[through]] - place[found.tail[through]])][:TRIED]
        for cycle in part.cycles(through, _counted(part), effort=1_000_000 + 2 * len(found)):
            yield _simple(graph.edges, number[cycle])


def _counted(graph: Graph) -> Bool:
    """A stretch of real time counts once. One of a session is free, unless real time spares the detour through it."""
    free = (graph.edges.kind == Kind.SESSION) & (Kind.REALTIME not in graph.edges.kind)
    counted: Bool = ~free & (graph.edges.head < graph.nodes.txns)
    return counted


def _simple(found: Edges, cycle: Int64) -> Int64:
    """A cycle that meets a commit, and the same transaction's snapshot elsewhere, has a shorter one in it."""
    met: dict[int, int] = {}
    for second, txn in enumerate(found.tail[cycle].tolist()):
        if (first := met.setdefault(txn, second)) != second:
            inner = found.kind[cycle[first]] != Kind.RW
            return _simple(found, cycle[first:second] if inner else np.append(cycle[second:], cycle[:first]))
    return cycle


def _begins(path: Edges) -> Bool:
    """Which edges do not just continue a stretch of a session, or of real time."""
    return np.append(True, (path.kind[1:] <= Kind.RW) | (path.kind[1:] != path.kind[:-1]))[: len(path)]


def _joined(path: Edges) -> Edges:
    """With each stretch as one edge."""
    begins = _begins(path)
    return replace(path[begins], head=path.head[np.roll(begins, -1)])


def _grounded(txns: Transactions, decision: Decision, cycle: Int64) -> Cycle:
    """A cycle of commit order alone says little. So where a read demands one of its edges, the read is put into it."""
    found, inferred = decision.graph.edges, cycle[cycle >= decision.inferred].tolist()
    cycle = np.roll(cycle, -np.argmax(found.kind[cycle] <= Kind.RW))
    shown, grounds, evident = _joined(found[cycle]), found[:0], not inferred
    if decision.by_visibility and inferred:
        edge = max(inferred, key=lambda edge: (found.head[edge] == txns.initial, found.via[edge]))
        one, rest = found[edge], np.roll(cycle, -np.argmax(cycle == edge))[1:]
        missed = edges(Kind.RW, txns.steps.txn[one.via], one.tail, one.via, one.at, one.to)
        rest = rest[:0] if one.head == txns.initial else rest
        shown, grounds = _joined(found[_ground(txns, decision, edge)]) + missed, _joined(found[rest])
        inferred = rest[rest >= decision.inferred].tolist()
    for _, edge in zip(range(GROUNDED), inferred, strict=False):
        path = _ground(txns, decision, edge)
        grounds += _joined(found[path])
        inferred += [other for other in path.tolist() if other >= decision.inferred and other not in inferred]
    return Cycle(shown, grounds[~grounds.among(shown, "tail", "head", "kind")], evident)


def _ground(txns: Transactions, decision: Decision, edge: int) -> Int64:
    """The path of earlier edges with which the opposite of an inferred edge would make a cycle; it may be empty."""
    graph, found, one = decision.graph, decision.graph.edges, decision.graph.edges[edge]
    if one.kind == Kind.WW and one.via != NONE:
        opposite = edges(Kind.RW, txns.steps.txn[one.via], one.tail)
    elif one.kind == Kind.WW or one.via != NONE:
        opposite = edges(Kind.WW, one.head, one.tail if one.kind == Kind.WW else txns.steps.txn[one.via])
    else:
        return np.empty(0, np.int64)
    usable = (np.arange(len(found)) < edge) & ~(decision.by_visibility & (found.kind == Kind.WW))
    direct = np.flatnonzero(
        usable & (found.kind == Kind.WR) & (found.tail == opposite.head) & (found.head == opposite.tail)
    )
    if len(direct):
        return direct[[np.argmin(found.to[direct])]]
    among = np.append(np.flatnonzero(usable), np.arange(len(found), len(graph.tail)))
    return graph.paths(np.stack(graph.nodes.ends(opposite)[::-1], axis=1), _counted(graph), len(among), among)[0]
