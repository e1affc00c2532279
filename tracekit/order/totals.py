"""The smallest and the largest value that a total may have had.

A total (tokens held, messages in flight) changes by a fixed weight at each event, so its value in a cut is a sum of
weights over the events inside. The consistent cuts are the sets of events closed under the past, and the one of largest
weight is a maximum closure of a graph, found by a minimum cut (Picard, "Maximal Closure of a Graph and Applications to
Combinatorial Problems", 1976). So Groselj 1993 bounds messages in flight, Chase and Garg ("Detection of Global
Predicates: Techniques and their Limitations", 1998) sums over processes, and Wu ("On Detection of Bounded Global
Predicates", Computer Journal 1998) both together. Whether a total is exactly a number is NP-complete (Chen and Wu,
"Detection of Summative Global Predicates", 1997), unless no event changes it by more than one.
"""

from __future__ import annotations

import time
from itertools import pairwise

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Int64, inverse_permutation, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.kernels.engine import kernels
from tracekit.order.conditions import OPERATORS, Levels, Sum, changed
from tracekit.order.cuts import Cut
from tracekit.order.scope import Scope, Steps

NODES = 5_000_000
"""Groups of events up to which the minimum cut is tried."""
UNBOUNDED = 2**62
"""More than all weights above zero may be together."""
STEPS = 1 << 20
"""Steps of the flow between two looks at the clock; an interruption is heard then, too."""


@immutable
class Extreme:
    """The smallest or the largest value of a total, and a consistent cut that has it; None where not decided."""

    value: int | None
    cut: Cut | None
    reason: str = ""


def extreme(scope: Scope, levels: Levels, largest: bool) -> Extreme:
    """The largest, or smallest, total over the consistent cuts of a scope.

    levels: per process, what its first events add. O(n) and a minimum cut in a graph with at most one node for each
    change from receiving to sending, within the time of the scope. Measured, 10 processes, 60% sends and receives:
    messages in flight 0.1 s for 100k events, 1.2 s for 1M; numbers that leap at every event 0.9 s for 100k, undecided
    in 30 s for 1M.
    """
    signed = levels if largest else {p: -level for p, level in levels.items()}
    network = _of_events(scope, signed) if scope.clocks is None else _of_steps(scope, signed)
    if isinstance(network, str):
        return Extreme(None, None, network)
    chosen = network.closure()
    if isinstance(chosen, str):
        return Extreme(None, None, chosen)
    cut = network.cut(chosen)
    return Extreme(value(levels, cut), cut)


def value(levels: Levels, cut: Cut) -> int:
    """A total in a cut."""
    return sum(int(level[cut.counts[p]]) for p, level in levels.items())


@immutable
class _Network:
    """Weights of events, process after process, and which needs which.

    Attributes
    ----------
    starts: where each process's events begin.
    sources, targets: places of events; a cut that holds the target holds the source.
    steps: what the events are, where they are not all of the scope.
    """

    scope: Scope
    weights: Int64
    starts: Int64
    sources: Int64
    targets: Int64
    steps: Steps | None = None

    def cut(self, chosen: NDArray[np.bool_]) -> Cut:
        """The cut that holds the chosen events."""
        counts = np.array([int(np.count_nonzero(chosen[begin:end])) for begin, end in pairwise(self.starts)], np.int64)
        if self.steps is not None:
            return self.steps.cut(counts)
        cut = Cut(self.scope.order, self.scope.low.counts + counts)
        assert cut.consistent, "a closure is a consistent cut"
        return cut

    def closure(self) -> NDArray[np.bool_] | Statement:
        """Shape of `weights`: which events a cut of largest weight holds."""
        if self._paid():
            return np.zeros(len(self.weights), np.bool_)
        requires, required = (np.zeros(len(self.weights), np.int8) for _ in range(2))
        requires[self.targets] = 1
        required[self.sources] = 1
        first = np.zeros(len(self.weights), np.int8)
        nodes = kernels("cuts", work=len(self.weights)).condense(self.weights, requires, required, self.starts, first)
        if nodes > NODES:
            why = f"{nodes:,} groups of events decide the total, more than {NODES:,}; try a window"
            return Statement(Why.UNSUPPORTED, why)
        seen = np.concatenate([[0], np.cumsum(first, dtype=np.int64)])
        node = seen[1:] - 1
        node[seen[1:] == np.repeat(seen[self.starts[:-1]], np.diff(self.starts))] = -1  # held in any case
        begins = np.flatnonzero(first)
        process = np.searchsorted(self.starts, begins, side="right")
        ends = np.minimum(np.append(begins[1:], len(first)), self.starts[process])
        so_far = np.concatenate([[0], np.cumsum(self.weights)])
        follows = np.flatnonzero(np.diff(process, prepend=-1) == 0)
        sources = np.concatenate([node[self.sources], follows - 1])
        targets = np.concatenate([node[self.targets], follows])
        held = _closure(so_far[ends] - so_far[begins], sources, targets, self.scope.ends)
        return held if isinstance(held, str) else np.append(held, True)[node]

    def _paid(self) -> bool:
        """Whether what each event adds is taken away by the events that send to it: then nothing is gained at all.

        So it is with the fewest messages in flight, of which little can be joined.
        """
        gain = np.maximum(self.weights, 0)
        once, share = np.zeros(len(gain), np.bool_), np.zeros(len(gain), np.int64)
        once[self.targets] = True
        if bool((gain[~once] > 0).any()):
            return False
        targets, first = np.unique(self.targets, return_index=True)
        np.add.at(share, self.sources[first], gain[targets])
        return bool((share <= np.maximum(-self.weights, 0)).all())


def _closure(weights: Int64, sources: Int64, targets: Int64, ends: float) -> NDArray[np.bool_] | Statement:
    """The nodes of a closure of largest weight: with each target its source, -1 for one that is in all of them.

    What is gained flows to what is lost along the edges, as much as can; a closure of largest weight is what is still
    reached from gains that are left over. ends: when to give up, by the monotonic clock.
    """
    count = len(weights)
    supply, demand = np.maximum(weights, 0), np.maximum(-weights, 0)
    if sum(supply.tolist()) > UNBOUNDED:
        why = "the numbers to be added are too large for the minimum cut (together over 2^62)"
        return Statement(Why.UNSUPPORTED, why)
    apart = (sources >= 0) & (sources != targets)
    arcs = unique(targets[apart] * count + sources[apart])
    tails, heads = arcs // count, arcs % count
    order = order_by(np.concatenate([tails, heads]))
    starts = np.zeros(count + 1, np.int64)
    np.cumsum(np.bincount(np.concatenate([tails, heads]), minlength=count), out=starts[1:])
    place = inverse_permutation(order)
    heads, twin = np.concatenate([heads, tails])[order], place[(order + len(arcs)) % max(len(order), 1)]
    room = np.where(order < len(arcs), UNBOUNDED, 0)
    level = np.empty(count, np.int64)
    loops = kernels("flow", work=16 * (len(order) + count))
    steps = STEPS + count
    while loops.distances(starts, heads, room, supply, demand, level):
        cursor, done = starts[:-1].copy(), False
        while not done:
            if time.monotonic() > ends:
                why = f"time ran out before all {count:,} groups of events were examined; try a window"
                return Statement(Why.BUDGET, why)
            done = loops.blocking_flow(starts, heads, twin, room, supply, demand, level, cursor, steps)
    reached: NDArray[np.bool_] = level != loops.UNREACHED
    return reached


def _of_events(scope: Scope, levels: Levels) -> _Network:
    """All events of the scope, with the messages between them."""
    order, low, high = scope.order, scope.low.counts, scope.high.counts
    starts = np.concatenate([[0], np.cumsum(high - low)]).astype(np.int64)
    weights = np.zeros(int(starts[-1]), np.int64)
    for p, level in levels.items():
        weights[starts[p] : starts[p + 1]] = np.diff(level[low[p] : high[p] + 1])
    edges, process, index = order.edges(), order.trace.process, order.program.index
    at = process[edges.targets]
    inside = (order.last_receive[edges.targets] < order.ordered[at]) & (index[edges.targets] < high[at])
    inside &= index[edges.sources] >= low[process[edges.sources]]
    sources, targets = edges.sources[inside], edges.targets[inside]
    places = [starts[process[rows]] + index[rows] - low[process[rows]] for rows in (sources, targets)]
    return _Network(scope, weights, starts, places[0], places[1])


def _of_steps(scope: Scope, levels: Levels) -> _Network | Statement:
    """The events that change the total, with what each needs of others and its predecessor does not."""
    steps = scope.steps({p: changed(level) for p, level in levels.items()})
    if isinstance(steps, str):
        return steps
    before = np.zeros_like(steps.needs)
    before[1:] = steps.needs[:-1]
    before[steps.starts[:-1][np.diff(steps.starts) > 0]] = 0
    process = np.repeat(np.arange(len(steps.starts) - 1), np.diff(steps.starts))
    targets, p = np.nonzero(steps.needs > before)
    apart = p != process[targets]
    targets, p = targets[apart], p[apart]
    sources = steps.starts[p] + steps.needs[targets, p] - 1
    return _Network(scope, _weights(steps, levels), steps.starts, sources, targets, steps)


def _weights(steps: Steps, levels: Levels) -> Int64:
    """What each of the events adds."""
    none = np.empty(0, np.int64)
    added = [np.diff(levels[p][at]) if p in levels else none for p, at in enumerate(steps.states)]
    return np.concatenate([none, *added])


def between(scope: Scope, condition: Sum, low: Cut, high: Cut) -> Cut | Statement | None:
    """A cut with exactly the number that a total is compared with, on a way from one cut to another, event by event.

    The way goes from the first cut back to what both hold, and from there to the second. Where no event changes the
    total by more than one, it meets every number between the two cuts' totals; else None means that this way does not.
    A text says why it was not tried.
    """
    steps = scope.steps({p: changed(level) for p, level in condition.levels.items()})
    if isinstance(steps, str):
        return steps
    first, second = steps.counts_of(low), steps.counts_of(high)
    both = np.minimum(first, second)
    weights, place = _weights(steps, condition.levels), steps.needs.sum(axis=1, dtype=np.int64)
    process = np.repeat(np.arange(len(both)), np.diff(steps.starts))
    index = np.arange(len(weights)) - steps.starts[process]
    for end in (first, second):
        on_way = np.flatnonzero((index >= both[process]) & (index < end[process]))
        on_way = on_way[order_by(place[on_way])]  # who knows more comes later
        total = value(condition.levels, steps.cut(both)) + np.concatenate([[0], np.cumsum(weights[on_way])])
        hit = np.flatnonzero(total == condition.number)
        if len(hit):
            return steps.cut(both + np.bincount(process[on_way[: hit[0]]], minlength=len(both)))
    return None


def possible(scope: Scope, condition: Sum) -> Extreme:
    """Whether some cut of the scope has a total that compares so: a cut; a reason why that is not decided; a number
    without a cut, where no extreme decides it; or nothing of these: no cut has.

    The cut may hold events of which it is not known what precedes them.
    """
    ends: list[Extreme] = []
    for largest in (True, False):
        if condition.operator in (("<", "<=") if largest else (">", ">=")):
            continue
        found = extreme(scope, condition.levels, largest)
        if found.value is None or (OPERATORS[condition.operator](found.value, condition.number)):
            return found
        ends.append(found)
    if condition.operator != "==":
        return Extreme(None, None)
    high, low = ends
    assert high.value is not None and low.value is not None and high.cut is not None and low.cut is not None, "as found"
    if not low.value < condition.number < high.value:
        return Extreme(None, None)
    hit = between(scope, condition, low.cut, high.cut)
    if isinstance(hit, str):
        return Extreme(None, None, hit)
    return Extreme(condition.number, hit)
