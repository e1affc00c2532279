"""Finds the smallest and the largest value that a total can have in any consistent cut.

A total, such as tokens held or messages in flight, changes by a fixed weight at each event. Its
value in a cut is the sum of the weights inside. Consistent cuts are the sets that are closed under
the past, so the heaviest one is a maximum closure, which a minimum cut finds (Picard, "Maximal
Closure of a Graph and Applications to Combinatorial Problems", 1976).

Groselj 1993 bounds messages in flight this way, Chase and Garg ("Detection of Global Predicates:
Techniques and their Limitations", 1998) bound sums over processes, and Wu ("On Detection of Bounded
Global Predicates", Computer Journal 1998) does both. Whether a total equals a given number is
NP-complete, unless no event changes it by more than one (Chen and Wu, "Detection of Summative
Global Predicates", 1997).
"""

import time
from itertools import pairwise

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import (
    Int64,
    concat,
    concat_integers,
    inverse_permutation,
    mask_of,
    order_by,
    unique,
)
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.kernels.engine import kernels
from tracekit.order.cuts import Cut
from tracekit.order.global_states.conditions import OPERATORS, Levels, Sum, changed
from tracekit.order.global_states.scope import RelevantEvents, Scope

MAX_NODES = 5_000_000
"""The minimum cut is attempted for up to this many groups of events."""
UNBOUNDED = 2**62
"""An infinite capacity. The positive weights may not add up to more."""
STEPS_PER_TURN = 1 << 20
"""The steps of the flow algorithm between deadline checks, which are also when Ctrl-C is
noticed."""


@immutable
class Extreme:
    """The smallest or largest value of a total, and a consistent cut that has it.

    Both are None if undecided.
    """

    value: int | None
    cut: Cut | None
    reason: str = ""


def extreme(scope: Scope, levels: Levels, largest: bool) -> Extreme:
    """The largest or smallest total over the consistent cuts of a scope, within its deadline.

    levels: each process's contribution in each of its states.

    It takes O(n) and a minimum cut, in a graph with at most one node for each switch from receiving
    to sending. Measured with 10 processes and 60% sends and receives, messages in flight take 0.1 s
    for 100k events and 1.2 s for 1M. Numbers that jump at every event take 0.9 s for 100k events,
    and are undecided after 30 s for 1M.
    """
    signed = levels if largest else {p: -level for p, level in levels.items()}
    network: _Network | Statement
    if scope.clocks is None:
        network = _of_events(scope, signed)
    else:
        network = _of_relevant_events(scope, signed)
    if isinstance(network, str):
        return Extreme(None, None, network)
    chosen = network.closure()
    if isinstance(chosen, str):
        return Extreme(None, None, chosen)
    cut = network.cut(chosen)
    return Extreme(value(levels, cut), cut)


def value(levels: Levels, cut: Cut) -> int:
    """The value of a total in a cut."""
    return sum(int(level[cut.counts[p]]) for p, level in levels.items())


@immutable
class _Network:
    """The weights of events, sorted by process, and the dependencies between them.

    Attributes
    ----------
    starts: where each process's events begin.
    sources, targets: the indices of events. A cut that contains a target must contain its source.
    relevant: the events, if they are only the relevant ones of the scope.
    """

    scope: Scope
    weights: Int64
    starts: Int64
    sources: Int64
    targets: Int64
    relevant: RelevantEvents | None = None

    def cut(self, chosen: NDArray[np.bool_]) -> Cut:
        """The cut that contains the chosen events."""
        counts = np.array(
            [int(np.count_nonzero(chosen[begin:end])) for begin, end in pairwise(self.starts)],
            np.int64,
        )
        if self.relevant is not None:
            return self.relevant.cut(counts)
        cut = Cut(self.scope.order, self.scope.low.counts + counts)
        assert cut.is_consistent(unknown=True), "a closure is a consistent cut"
        return cut

    def closure(self) -> NDArray[np.bool_] | Statement:
        """Which events the heaviest cut contains. The shape is that of `weights`."""
        if self._gains_nothing():
            return np.zeros(len(self.weights), np.bool_)
        requires, required = (np.zeros(len(self.weights), np.int8) for _ in range(2))
        requires[self.targets] = 1
        required[self.sources] = 1
        first = np.zeros(len(self.weights), np.int8)
        nodes = kernels("order.cuts", work=len(self.weights)).condense(
            self.weights, requires, required, self.starts, first
        )
        if nodes > MAX_NODES:
            why = (
                f"{nodes:,} groups of events decide the total, more than {MAX_NODES:,}; "
                "try a window"
            )
            return Statement(Why.UNSUPPORTED, why)

        seen = np.concatenate([[0], np.cumsum(first, dtype=np.int64)])
        node = seen[1:] - 1

        # Every heaviest cut contains these.
        node[seen[1:] == np.repeat(seen[self.starts[:-1]], np.diff(self.starts))] = -1
        begins = np.flatnonzero(first)
        process = np.searchsorted(self.starts, begins, side="right")
        ends = np.minimum(concat(begins[1:], len(first)), self.starts[process])
        so_far = np.concatenate([[0], np.cumsum(self.weights)])
        follows = np.flatnonzero(np.diff(process, prepend=-1) == 0)
        sources = np.concatenate([node[self.sources], follows - 1])
        targets = np.concatenate([node[self.targets], follows])
        held = _closure(so_far[ends] - so_far[begins], sources, targets, self.scope.ends)
        return held if isinstance(held, str) else concat(held, True)[node]

    def _gains_nothing(self) -> bool:
        """Whether each event's gain is canceled by the events that send to it.

        If so, the empty cut is the heaviest.

        This is the case for the minimum of messages in flight, where few events could be merged.
        """
        gain = np.maximum(self.weights, 0)
        share = np.zeros(len(gain), np.int64)
        once = mask_of(self.targets, len(gain))
        if bool((gain[~once] > 0).any()):
            return False
        targets, first = np.unique(self.targets, return_index=True)
        np.add.at(share, self.sources[first], gain[targets])
        return bool((share <= np.maximum(-self.weights, 0)).all())


def _closure(
    weights: Int64, sources: Int64, targets: Int64, ends: float
) -> NDArray[np.bool_] | Statement:
    """The nodes of a maximum closure, which contains the source of each of its targets.

    Source -1 is always in it.

    As much as possible flows along the edges from gains to losses. The closure is whatever the
    remaining gains still reach. ends: the deadline, on the monotonic clock.
    """
    count = len(weights)
    supply = np.maximum(weights, 0)
    demand = np.maximum(-weights, 0)
    if sum(supply.tolist()) > UNBOUNDED:
        why = "the numbers to be added are too large for the minimum cut (their sum exceeds 2^62)"
        return Statement(Why.UNSUPPORTED, why)

    apart = (sources >= 0) & (sources != targets)
    arcs = unique(targets[apart] * count + sources[apart])
    tails = arcs // count
    heads = arcs % count
    order = order_by(np.concatenate([tails, heads]))
    starts = np.zeros(count + 1, np.int64)
    np.cumsum(np.bincount(np.concatenate([tails, heads]), minlength=count), out=starts[1:])
    place = inverse_permutation(order)
    heads = np.concatenate([heads, tails])[order]
    twin = place[(order + len(arcs)) % max(len(order), 1)]
    room = np.where(order < len(arcs), UNBOUNDED, 0)
    level = np.empty(count, np.int64)
    loops = kernels("flow", work=16 * (len(order) + count))
    steps = STEPS_PER_TURN + count
    while loops.distances(starts, heads, room, supply, demand, level):
        cursor = starts[:-1].copy()
        done = False
        while not done:
            if time.monotonic() > ends:
                why = (
                    f"time ran out before all {count:,} groups of events were examined; "
                    "try a window"
                )
                return Statement(Why.BUDGET, why)
            done = loops.blocking_flow(
                starts, heads, twin, room, supply, demand, level, cursor, steps
            )
    reached: NDArray[np.bool_] = level != loops.UNREACHED
    return reached


def _of_events(scope: Scope, levels: Levels) -> _Network:
    """The network of all events of the scope, and the messages between them."""
    order = scope.order
    low = scope.low.counts
    high = scope.high.counts
    starts = np.concatenate([[0], np.cumsum(high - low)]).astype(np.int64)
    weights = np.zeros(int(starts[-1]), np.int64)
    for p, level in levels.items():
        weights[starts[p] : starts[p + 1]] = np.diff(level[low[p] : high[p] + 1])

    edges = order.edges()
    process = order.trace.process
    index = order.program.index
    receiver = process[edges.targets]
    is_ordered = order.last_receive[edges.targets] < order.ordered[receiver]
    ends_inside = index[edges.targets] < high[receiver]
    begins_inside = index[edges.sources] >= low[process[edges.sources]]
    inside = is_ordered & begins_inside & ends_inside

    def node_of(rows: Int64) -> Int64:
        nodes: Int64 = starts[process[rows]] + index[rows] - low[process[rows]]
        return nodes

    sources = node_of(edges.sources[inside])
    targets = node_of(edges.targets[inside])
    return _Network(scope, weights, starts, sources, targets)


def _of_relevant_events(scope: Scope, levels: Levels) -> _Network | Statement:
    """The network of the events that change the total.

    Each event has the dependencies that its predecessor lacks.
    """
    relevant = scope.relevant({p: changed(level) for p, level in levels.items()})
    if isinstance(relevant, str):
        return relevant
    before = np.zeros_like(relevant.needs)
    before[1:] = relevant.needs[:-1]
    before[relevant.starts[:-1][np.diff(relevant.starts) > 0]] = 0
    process = np.repeat(np.arange(len(relevant.starts) - 1), np.diff(relevant.starts))
    targets, p = np.nonzero(relevant.needs > before)
    apart = p != process[targets]
    targets = targets[apart]
    p = p[apart]
    sources = relevant.starts[p] + relevant.needs[targets, p] - 1
    return _Network(scope, _weights(relevant, levels), relevant.starts, sources, targets, relevant)


def _weights(relevant: RelevantEvents, levels: Levels) -> Int64:
    """The weight of each relevant event."""
    states = enumerate(relevant.states)
    return concat_integers(np.diff(levels[p][at]) for p, at in states if p in levels)


def between(scope: Scope, condition: Sum, low: Cut, high: Cut) -> Cut | Statement | None:
    """Looks for a cut whose total equals the compared number, along one path between two cuts.

    The path goes from the first cut down to their intersection, and up to the second. If no event
    changes the total by more than one, it passes through every number in between. Otherwise None
    means only that this path misses the number. A statement says why the search was not tried.
    """
    relevant = scope.relevant({p: changed(level) for p, level in condition.levels.items()})
    if isinstance(relevant, str):
        return relevant
    first = relevant.counts_of(low)
    second = relevant.counts_of(high)
    both = np.minimum(first, second)
    weights = _weights(relevant, condition.levels)
    place = relevant.needs.sum(axis=1, dtype=np.int64)
    process = np.repeat(np.arange(len(both)), np.diff(relevant.starts))
    index = np.arange(len(weights)) - relevant.starts[process]
    for end in (first, second):
        on_way = np.flatnonzero((index >= both[process]) & (index < end[process]))
        on_way = on_way[order_by(place[on_way])]  # An event that knows more comes later.
        changes = np.concatenate([[0], np.cumsum(weights[on_way])])
        total = value(condition.levels, relevant.cut(both)) + changes
        hit = np.flatnonzero(total == condition.number)
        if len(hit):
            return relevant.cut(both + np.bincount(process[on_way[: hit[0]]], minlength=len(both)))
    return None


def possible(scope: Scope, condition: Sum) -> Extreme:
    """Whether some cut of the scope satisfies the comparison of a total.

    The result has a cut if one does, and a reason if that is undecided. It has only a value if the
    extremes do not settle the question, and nothing if no cut satisfies it. The cut may contain
    events whose past is unknown.
    """
    ends: list[Extreme] = []
    for largest in (True, False):
        if condition.operator in (("<", "<=") if largest else (">", ">=")):
            continue
        bound = extreme(scope, condition.levels, largest)
        if bound.value is None or (OPERATORS[condition.operator](bound.value, condition.number)):
            return bound
        ends.append(bound)

    if condition.operator != "==":
        return Extreme(None, None)
    high, low = ends
    assert (
        high.value is not None
        and low.value is not None
        and high.cut is not None
        and low.cut is not None
    ), "as found"
    if not low.value < condition.number < high.value:
        return Extreme(None, None)

    hit = between(scope, condition, low.cut, high.cut)
    if isinstance(hit, str):
        return Extreme(None, None, hit)
    return Extreme(condition.number, hit)
