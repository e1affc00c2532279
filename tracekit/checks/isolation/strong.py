"""Snapshot isolation and serializability: does some order of transactions make every read right?

The problem is NP-complete (Papadimitriou 1979; Biswas & Enea 2019), but the order of completion is
usually almost right. So that order is replayed, and only its errors become constraints. Local
changes to the order satisfy them, and a SAT solver steps in if those fail. Cobra (Tan et al. 2020)
and PolySI (Huang et al. 2023) prune and solve in the same way, but start with a constraint for
every two writes of a key. A level holds only if a replay succeeds, never merely because no cycle
could be inferred.
"""

import numpy as np

from tracekit.base.arrays import Int64, concat, order_by, unique
from tracekit.base.words import count
from tracekit.checks.isolation.choices import Choices
from tracekit.checks.isolation.graph import (
    Decision,
    Graph,
    Nodes,
    reads_from,
    real_time,
    sessions,
    without_implied,
)
from tracekit.checks.isolation.levels import Level
from tracekit.checks.isolation.relations import NONE, Edges, Kind, Reads, at_or, edges
from tracekit.checks.isolation.repair import repair
from tracekit.checks.isolation.replay import Replay
from tracekit.checks.isolation.solver import Solver
from tracekit.checks.isolation.tables import paired
from tracekit.checks.isolation.versions import Versions
from tracekit.checks.rules.facts import expand_ranges
from tracekit.execution import Budget

SUCCESSORS = 4
"""This many known successors of a version get edges from its readers up front. The others get them
on demand."""
MIN_SHORTENED = 20_000
"""From this many edges on, it pays to leave out those that session order implies."""


def dependencies(versions: Versions, reads: Reads, level: Level, budget: Budget) -> Graph:
    """The graph of the O(n) dependencies that need no search."""
    txns = versions.txns
    time_nodes = 0
    known = (
        versions.order
        + reads_from(txns, reads)
        + _anti_dependencies(versions, reads[reads.writer != NONE])
    )
    if level.sessions:
        known += sessions(txns)
    if level.real_time:
        timed, time_nodes = real_time(txns)
        known += timed
    nodes = Nodes(len(txns) + 1, time_nodes, level.snapshots)
    shortened = level.sessions and len(known) >= MIN_SHORTENED
    return Graph(nodes, known, budget, without_implied(txns, nodes, known) if shortened else None)


def _anti_dependencies(versions: Versions, reads: Reads) -> Edges:
    """The edges from reads to the writes that replaced what they saw."""
    writes = versions.writes
    width = len(versions.txns) + 1
    write, predecessor, at = _list_predecessors(versions, reads)

    replaced_version = paired(writes.key[write], predecessor, width)
    by_version = order_by(replaced_version)
    sorted_versions = replaced_version[by_version]
    read_version = paired(reads.key, reads.writer, width)
    begin = np.searchsorted(sorted_versions, read_version, "left")
    end = np.searchsorted(sorted_versions, read_version, "right")
    read, match = expand_ranges(begin, np.minimum(end, begin + SUCCESSORS))
    successor = by_version[match]

    known = edges(
        Kind.RW,
        reads.txn[read],
        writes.txn[write[successor]],
        reads.at[read],
        at[successor],
        reads.source[read],
    )
    return known[known.tail != known.head]


def _list_predecessors(versions: Versions, reads: Reads) -> tuple[Int64, Int64, Int64]:
    """Returns writes, a transaction whose version each one follows, and the step that writes.

    A write follows its predecessor in a known version order and the version that its transaction
    read. If it has neither, it at least follows the initial version.
    """
    writes = versions.writes
    order = versions.order
    txns = versions.txns

    ordered_write = versions.write_of(order.head, txns.steps.key[order.to])
    readers_write = versions.write_of(reads.txn, reads.key)
    write = concat(ordered_write, readers_write)
    exists = write != NONE
    write = write[exists]
    predecessor = concat(order.tail, reads.writer)[exists]
    at = concat(order.to, at_or(writes.at, readers_write))[exists]

    blind = np.flatnonzero(np.bincount(write, minlength=len(writes)) == 0)
    return (
        concat(write, blind),
        concat(predecessor, np.full(len(blind), txns.initial)),
        concat(at, writes.at[blind]),
    )


def decide(versions: Versions, reads: Reads, graph: Graph, first: Int64) -> Decision:
    """Adds forced edges to the graph until one of its orders is correct or it has a cycle.

    first: the order to try first.
    """
    nodes = graph.nodes
    budget = graph.budget
    evident = len(graph.edges)
    order: Int64 | None = first
    choices: Choices | None = None
    solver = None
    replay = Replay(versions, reads, nodes, budget)
    while order is not None and len(wrong := replay.objections(order)):
        if budget.left <= 0:
            where = versions.txns.event(versions.txns.steps.txn[wrong.at.min()])
            left = (
                f"the last order that was tried fails at {count(len(unique(wrong.at)), 'step')} "
                f"(first: {where})"
            )
            return Decision(
                graph, evident, order, reason=budget.spent.reworded(f"{budget.spent}: {left}")
            )
        forced, wrong = wrong.pruned(graph.contradicts(wrong.edges, order))
        if len(forced):
            graph = graph.extended(forced)
            order = graph.sorted(order)
            if order is None or choices is None:
                continue
        choices = wrong if choices is None else Choices.joined([choices, wrong])
        if solver is not None:
            solver.add(wrong)
        elif versions.ambiguous:  # Such reads have many options, and the solver is better at those.
            solver = Solver(choices, graph, order)
        else:
            repaired = repair(choices, graph, order)
            if repaired.order is not None:
                order = repaired.order
                continue
            # The solver confirms a refutation, which has few choices, or takes over a search that
            # gave up.
            solver = Solver(choices.only(repaired.unsolved), graph, order)
        solved = solver.order(graph)
        if solver.impossible:
            return _explain_conflict(solver, choices, graph, order, evident)
        order = order if solved is None else solved
    return Decision(graph, evident, order)


def _explain_conflict(
    solver: Solver, choices: Choices, graph: Graph, hint: Int64, evident: int
) -> Decision:
    """Prunes again with all choices, since a cycle is easier to follow than a solver's proof."""
    while (order := graph.sorted(hint)) is not None:
        forced, choices = choices.pruned(graph.contradicts(choices.edges, order))
        if not len(forced):
            return Decision(graph, evident, conflict=solver.conflict())
        graph = graph.extended(forced)
    return Decision(graph, evident)
