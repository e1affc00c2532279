"""Searches for an order of all operations that keeps session order and explains every read."""

from itertools import count

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Int32, concat, factorize, inverse_permutation, isin, order_by
from tracekit.base.immutable import immutable_value
from tracekit.base.statements import Statement, Why
from tracekit.checks.consistency.causal.order import Chains
from tracekit.checks.consistency.causal.saturation import Saturated
from tracekit.execution import Budget
from tracekit.history.sessions import INITIAL, NONE
from tracekit.kernels.consistency import interleaving
from tracekit.kernels.engine import COMPILE_FROM, kernels

MAX_BYTES = 1 << 30
"""The memory limit for dead-end states."""

FIRST_STEPS = 10_000
"""The steps that the first heuristic gets, in addition to two per operation, which cover one pass
without backtracking. Each later turn gets twice as many as the one before.
"""

WORK_PER_TURN = 2_000_000
"""Candidate operations examined between budget checks. Compiled, that takes a tenth of a second."""

SETUP_STEPS = 1000
"""The budget steps charged for one kernel call."""

INTERPRETED_STEPS = 2_000
"""A small history is searched for this many steps before the kernel is compiled."""


@immutable_value
class Outcome:
    """The result of a search.

    Attributes
    ----------
    order: the nodes of the order that was found, if any.
    found: whether an order was found.
    exhausted: whether every order was ruled out.
    longest: the length of the longest prefix.
    stopped: the next operation of each chain after that prefix.
    states, steps: the numbers of dead-end states stored and of steps taken.
    reason: why the search gave up, if it did.
    """

    order: list[int]
    found: bool
    exhausted: bool = False
    longest: int = 0
    stopped: tuple[int, ...] = ()
    states: int = 0
    steps: int = 0
    reason: Statement | None = None


def steps_of(chains: Chains) -> Int32:
    """int32, shape (n + g, 5): the kernel's rows for the nodes, and then for the guards."""
    sessions = chains.history.sessions
    guards = sessions.guards
    # A completed compare-and-set is guarded by a copy of its read.
    swaps = sessions.swaps
    copied = concat(chains.entry, swaps)
    entry = concat(copied, guards.write)
    value = concat(sessions.value[copied], guards.value)
    source = concat(sessions.source[copied], guards.source)
    key = sessions.key[entry]

    kind = np.where(sessions.open[entry], interleaving.OPEN, interleaving.WRITE)
    read = source != NONE
    kind[read] = interleaving.READ
    either = read & (source < INITIAL)
    may_be_initial = isin(value[either], sessions.initial)
    kind[either] = np.where(may_be_initial, interleaving.BLANK, interleaving.EITHER)
    kind[either & sessions.unclear_keys[key]] = interleaving.FREE

    steps = np.full((len(entry), 5), -1, np.int32)
    steps[:, interleaving.KIND] = kind
    steps[:, interleaving.KEY] = key
    steps[:, interleaving.VALUE] = factorize(value)[1]
    # Other sources stay -1, which also means the initial value in `current`.
    steps[source >= 0, interleaving.SOURCE] = chains.node[source[source >= 0]]
    guarded = chains.node[concat(swaps + 1, guards.write)]
    steps[guarded, interleaving.GUARD] = np.arange(len(sessions), len(entry))
    return steps


def search(chains: Chains, saturated: Saturated, budget: Budget) -> Outcome:
    """A depth-first search that remembers dead-end states.

    At worst it is exponential in the number of sessions.

    Two heuristics choose which write to try first: the one recorded first, or the one with the
    fewest predecessors in the saturated order, which clock skew does not affect. They take turns
    with growing step limits, and they share the dead-end states.
    """
    state = Search(chains, saturated)
    for turn in count():
        ended = state.run(turn, (FIRST_STEPS + 2 * len(chains.nodes)) << turn, budget)
        if ended == interleaving.FOUND:
            return state.outcome(found=True)
        if ended == interleaving.EXCLUDED:
            return state.outcome(exhausted=True)
        if ended == interleaving.FULL:
            return state.outcome(reason=Statement(Why.MEMORY, "the search ran out of memory"))
        if budget.left < 0:
            return state.outcome(reason=Statement(Why.BUDGET, "the budget ran out"))
    raise AssertionError("turns never end")


class Search:
    """The state of a search, kept between turns. See `tracekit.kernels.consistency.interleaving`.

    Attributes
    ----------
    kernels: the interpreted or compiled kernels.
    at_once: the number of steps between budget checks.
    """

    def __init__(self, chains: Chains, saturated: Saturated) -> None:
        assert saturated.lists is not None and saturated.past is not None
        self.chains = chains
        self.lists = saturated.lists
        self.steps = steps_of(chains)
        n = len(self.steps)
        keys = len(chains.history.sessions.names)
        kind = self.steps[:, interleaving.KIND]
        key = self.steps[:, interleaving.KEY]
        undetermined = isin(kind, (interleaving.EITHER, interleaving.BLANK))
        self.is_open_key = np.zeros(keys, np.bool_)
        self.is_open_key[key[undetermined]] = True
        self.open_keys = np.flatnonzero(self.is_open_key).astype(np.int32)
        source = self.steps[:, interleaving.SOURCE]
        awaited = np.where(source >= 0, source, n + key)[kind == interleaving.READ]
        self.all_pending = np.bincount(awaited, minlength=n + keys).astype(np.int32)
        row = chains.history.operations.row[chains.history.sessions.operation[chains.entry]]
        self.ranks = [_places(row), _places(saturated.past)]
        width = chains.count + len(self.open_keys)
        self.most_states = MAX_BYTES // (4 * (width + 4))
        self.states = np.empty((256, width), np.int32)
        self.table = np.full(1024, -1, np.int32)
        self.hidden = np.empty(n, np.int32)
        self.branches = np.empty((n + 1, 2), np.int32)
        self.reached = chains.starts[:-1].copy()
        self.progress = np.zeros(interleaving.PROGRESS, np.int64)
        small = chains.work < COMPILE_FROM
        self.kernels = kernels(
            "consistency.interleaving", work=chains.work if small else WORK_PER_TURN
        )
        if small:
            self.at_once = INTERPRETED_STEPS
        else:
            self.at_once = max(1, WORK_PER_TURN // (interleaving.TRIED * chains.count))
        self._begin()

    def _begin(self) -> None:
        """Restarts the search but keeps the dead-end states."""
        self.cursor = self.chains.starts[:-1].copy()
        self.pending = self.all_pending.copy()
        self.current = np.full(len(self.is_open_key), -1, np.int32)
        self.order = np.empty(len(self.steps), np.int32)
        self.progress[[interleaving.COUNT, interleaving.DEPTH, interleaving.PHASE]] = (
            0,
            0,
            interleaving.ADVANCE,
        )

    def run(self, turn: int, steps: int, budget: Budget) -> int:
        """Runs one turn with one heuristic, until the steps or the budget are used up."""
        self._begin()
        end = self.progress[interleaving.STEPS] + steps
        while (left := int(end - self.progress[interleaving.STEPS])) > 0:
            if self.progress[interleaving.STEPS] >= INTERPRETED_STEPS:
                self.kernels = kernels("consistency.interleaving", work=WORK_PER_TURN)
            before = int(self.progress[interleaving.STEPS])
            ended: int = self.kernels.run(
                self.chains.starts,
                self.chains.nodes,
                self.steps,
                *self.lists,
                self.ranks[turn % 2],
                self.open_keys,
                self.is_open_key,
                self.cursor,
                self.current,
                self.pending,
                self.hidden,
                self.order,
                self.branches,
                self.states,
                self.table,
                self.reached,
                self.progress,
                min(left, self.at_once),
            )
            taken = int(self.progress[interleaving.STEPS]) - before
            budget.take(SETUP_STEPS + taken * interleaving.TRIED * self.chains.count // 2)
            if ended == interleaving.FULL and len(self.states) < self.most_states:
                self._grow()
            elif ended != interleaving.LEFT:
                return ended
            if budget.left < 0:
                break
        return interleaving.LEFT

    def _grow(self) -> None:
        """Doubles the space for dead-end states."""
        count, width = self.states.shape
        more = np.empty((min(2 * count, self.most_states), width), np.int32)
        more[:count] = self.states
        slots = 1 << int(2 * len(more)).bit_length()
        self.states = more
        self.table = np.full(slots, -1, np.int32)
        self.kernels.enter(self.states, count, self.table)

    def outcome(
        self, found: bool = False, exhausted: bool = False, reason: Statement | None = None
    ) -> Outcome:
        """The result so far."""
        ends = self.chains.starts[1:]
        return Outcome(
            order=self.order[: self.progress[interleaving.COUNT]].tolist() if found else [],
            found=found,
            exhausted=exhausted,
            longest=int(self.progress[interleaving.LONGEST]),
            stopped=tuple(self.reached[self.reached < ends].tolist()),
            states=int(self.progress[interleaving.STATES]),
            steps=int(self.progress[interleaving.STEPS]),
            reason=reason,
        )


def _places(values: NDArray[np.int64]) -> Int32:
    """The rank of each value in ascending order. Ties keep their order."""
    return inverse_permutation(order_by(values)).astype(np.int32)
