"""The sweep over configurations: one pass through the events of a key, in steps within a budget of time and memory.

A configuration is a value, or the state of an object, and which of the open operations have happened: what is possible
at a moment is a set of them. See `tracekit.kernels.linearizability_search`.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

import numpy as np

from tracekit.base.arrays import Int64, combine_codes, factorize, order_by, unique
from tracekit.base.immutable import immutable_value
from tracekit.base.statements import Statement, Why
from tracekit.consistency.cells import Cells
from tracekit.consistency.findings import Undecided
from tracekit.execution import STEPS, Budget
from tracekit.history.models import ANY, COMPUTED
from tracekit.history.models.alarm import OutOfTime
from tracekit.history.operations import NEVER
from tracekit.kernels import linearizability_configurations as sets
from tracekit.kernels import linearizability_search as layout
from tracekit.kernels import linearizability_transitions as moves
from tracekit.kernels.engine import COMPILE_FROM, Kernels, kernels

MEMORY = 2**30
"""Bytes that configurations may take."""

AMPLE = 2**20
"""Bytes of configurations up to which a key is followed with its neighbours; beyond, see `search_narrow`."""

ENOUGH = 2**60
"""More configurations than there ever are."""

CALLED = 200
"""Steps that a call of a model's step function stands for."""

STATE_FACTOR = 8
"""Bytes that states and transitions take in Python for each in the kernel's table, at a guess."""

INTERPRETED = 20
"""Steps that one of interpreted code stands for."""

PREPARED = 10_000
"""Steps that it takes to lay out a key."""

TURN = 5_000_000
"""Steps of the compiled kernel between two looks at the clock: some tenths of a second."""


@immutable_value
class Stuck:
    """Where a key has no linearization any more. Entries are those of `Cells.actions`.

    Attributes
    ----------
    entry: the operation that cannot have happened before it completed.
    values: codes of the values possible at its completion, whatever else happened.
    open: entries of the other operations that were open then.
    before: operations of the key that had completed.
    """

    entry: int
    values: tuple[int, ...]
    open: tuple[int, ...]
    before: int


def timeline(cells: Cells) -> Int64:
    """Events (2 * entry, + 1 for completions) of cells of one key in order of time."""
    return _timeline(cells)[0]


def previous(cells: Cells) -> Int64:
    """Shape (k,): where program order counts, the last operation of the same client and key that had ended; else -1."""
    found = np.full(len(cells.key), -1, np.int64)
    if cells.program is None:
        return found
    client, turn = cells.program.T
    order = order_by(cells.key, client, turn)
    ended = (cells.actions.end[order] != NEVER) & (client[order] >= 0)
    place = np.where(ended, np.arange(len(order)), -1)
    last = np.maximum.accumulate(np.r_[-1, place])[:-1]
    before = order[last]
    follows = (last >= 0) & (cells.key[before] == cells.key[order]) & (client[before] == client[order])
    found[order[follows]] = before[follows]
    return found


def open_at_once(cells: Cells) -> Int64:
    """By key, the most operations that are open at one moment."""
    widths = np.zeros(len(cells), np.int64)
    event, _, _ = _timeline(cells)
    if not len(event):
        return widths
    key = cells.key[event >> 1]
    depth = np.cumsum(1 - 2 * (event & 1))
    starts = np.flatnonzero(np.r_[True, key[1:] != key[:-1]])
    base = np.zeros(len(starts), np.int64)
    base[1:] = depth[starts[1:] - 1]
    widths[key[starts]] = np.maximum.reduceat(depth, starts) - base
    return widths


def words_of(slots: Any) -> Any:
    """How many numbers it takes to say which of the operations open at once have happened."""
    return 1 + (slots - 1) // layout.BITS


def _timeline(cells: Cells) -> tuple[Int64, Int64, Int64]:
    """Events (2 * entry, + 1 for completions) by key, then time, invocations before completions; each key's bounds."""
    a = cells.actions
    n = len(cells.key)
    ended = np.flatnonzero(a.end != NEVER)
    event = np.concatenate([2 * np.arange(n), 2 * ended + 1])
    moment = np.concatenate([a.start, a.end[ended]])
    event = event[order_by(cells.key[event >> 1], moment, event & 1)]
    key = cells.key[event >> 1]
    first = np.flatnonzero(np.r_[True, key[1:] != key[:-1]]) if n else np.empty(0, np.int64)
    return event, first, np.r_[first[1:], len(event)] if n else first


def from_states(cells: Cells, states: Sequence[int], budget: Budget, memory: int, scale: int) -> bool | None:
    """Whether the operations of cells of one key have a linearization from one of the states; None: limits reached."""
    sweep = Sweep.of_one_key(cells, memory)
    if sweep is None:
        return True
    undecided = False
    budget.take(PREPARED)
    for state in states:
        sweep.start(state)
        status, _ = sweep.advance(budget, scale)
        if status == layout.HOLDS:
            return True
        undecided = undecided or status == layout.OVERFLOW
    return None if undecided else False


def states_at(cells: Cells, places: Sequence[int], budget: Budget, memory: int, scale: int) -> dict[int, list[int]]:
    """Of cells of one key, the states that are possible before events of its timeline, whatever open operations do.

    places: rising; those that the limits do not let it reach are left out.
    """
    sweep = Sweep.of_one_key(cells, memory)
    found: dict[int, list[int]] = {}
    if sweep is None:
        return found
    sweep.start(int(cells.initial[cells.key[0]]))
    for place in places:
        sweep.keys[0, layout.END_EVENT] = place
        status, _ = sweep.advance(budget, scale)
        if status != layout.HOLDS:
            break
        found[place] = sweep.states()
        # The key goes on where it stood.
        sweep.progress[layout.KEY], sweep.progress[layout.STAGE] = 0, 1
    return found


class Sweep:
    """The arrays of one run of the kernel over some keys, and what is done when it stops."""

    def __init__(self, cells: Cells, slots: int, memory: int = MEMORY, logged: bool = False) -> None:
        self.cells, words = cells, words_of(slots)
        self.events, first, end = _timeline(cells)
        self.key_of = cells.key[self.events[first] >> 1]
        # Short keys first: an exhausted budget then leaves as few keys undecided as possible.
        by_size = order_by(end - first)
        self.key_of = self.key_of[by_size]
        self.keys = np.zeros((len(first), 6), np.int64)
        self.keys[:, layout.FIRST_EVENT], self.keys[:, layout.END_EVENT] = first[by_size], end[by_size]
        self.keys[:, layout.INITIAL], self.keys[:, layout.FINAL] = cells.initial[self.key_of], -1
        self.actions = self._actions()
        classes = int(self.actions[:, moves.SAME].max(initial=0)) + 1
        self.work = np.zeros(2 * slots + 2 * words + classes, np.int64)
        self.progress = np.zeros(layout.PROGRESS, np.int64)
        self.progress[layout.SLOTS], self.progress[layout.WORDS] = slots, words
        self.progress[layout.MOST] = ENOUGH
        size = 1024
        while size // 2 < 2 * (slots + 8):
            size *= 2
        width = sets.MASKS + 2 * words
        self.too_wide = 2 * 8 * size * width > MEMORY
        self.configs = np.zeros((2, 0 if self.too_wide else size, width), np.int64)
        self.memory = self.room = max(memory, self.configs.nbytes)
        self.progress[layout.LOOKED] = bool(
            ((self.actions[:, moves.EFFECT] == moves.STAYS) & (self.actions[:, moves.VALUE] >= 0)).any()
        )
        self.transitions = np.full((1024, 4), -1, np.int64)
        self.entries = 0
        self.known: set[tuple[int, int]] = set()
        self.spent, self.peak = len(self.events), 1
        self.log = np.zeros((1_000_000 if logged else 0, 3), np.int64)

    def _actions(self) -> Int64:
        a = self.cells.actions
        n = len(self.cells.key)
        actions = np.zeros((n, moves.ACTION), np.int64)
        columns = (a.equals, a.or_equals, a.differs, a.effect, a.argument)
        _, same = factorize(combine_codes(*columns))
        plain = (a.equals == ANY) & (a.differs == ANY) & (a.effect >= 0)
        deadline = np.full(n, NEVER, np.int64)
        completions = np.flatnonzero(self.events & 1)
        deadline[self.events[completions] >> 1] = completions
        actions[:, :5] = np.stack(columns, axis=1) if n else 0
        actions[:, moves.SAME] = same
        actions[:, moves.REQUIRED] = a.end != NEVER
        actions[:, moves.PLAIN] = plain
        actions[:, moves.DEADLINE] = deadline
        actions[:, moves.AFTER] = -1
        if self.cells.program is not None:
            # Whether an operation may happen depends on what its client did before: no two do the same, and none is
            # answered or hidden by the way.
            actions[:, moves.AFTER] = previous(self.cells)
            actions[:, moves.SAME] = np.arange(n)
            actions[:, moves.PLAIN] = 0
            actions[a.effect == ANY, moves.EFFECT] = moves.KEEPS
            actions[(a.effect == ANY) & (a.argument >= 0), moves.EFFECT] = COMPUTED
        return actions

    @classmethod
    def of_one_key(cls, cells: Cells, memory: int) -> Sweep | None:
        """For `start` and `advance`; None where the cells have no operation."""
        if not len(cells.key):
            return None
        return cls(cells, int(open_at_once(cells).max()), memory)

    def start(self, state: int) -> None:
        """Begins the first key anew, from a state."""
        self.keys[0, layout.INITIAL], self.keys[0, layout.VERDICT] = state, 0
        self.progress[layout.KEY], self.progress[layout.STAGE] = 0, 0

    def states(self) -> list[int]:
        """The states of the configurations at hand."""
        side, count = int(self.progress[layout.SIDE]), int(self.progress[layout.COUNT])
        return [int(state) for state in unique(self.configs[side, :count, sets.VALUE_OF])]

    def run(self, budget: Budget, scale: int) -> Iterator[tuple[int, Stuck | Undecided | None]]:
        """Goes through all keys, and yields those that have no linearization or had to be left.

        None: a key of which too much is possible for `AMPLE` bytes.
        """
        self.room = AMPLE
        while self.progress[layout.KEY] < len(self.keys):
            status, reason = self.advance(budget, scale)
            if status == layout.VIOLATED:
                at = int(self.progress[layout.KEY]) - 1
                yield int(self.key_of[at]), self.stuck(at)
            elif reason is not None:
                key, left = int(self.key_of[int(self.progress[layout.KEY])]), self.left(reason)
                yield key, left if budget.left < 0 else None
                while budget.left < 0 and self.progress[layout.KEY] < len(self.keys):
                    yield int(self.key_of[int(self.progress[layout.KEY])]), self.left(reason)

    def advance(self, budget: Budget, scale: int) -> tuple[int, Statement | None]:
        """Goes on until a key is VIOLATED, all are done (HOLDS), or a limit is reached: OVERFLOW, and which one."""
        try:
            return self._advance(budget, scale)
        except KeyboardInterrupt:
            budget.interrupted = True
            return layout.OVERFLOW, budget.spent
        except OutOfTime as late:
            budget.take(int(max(budget.left, 0) * STEPS) + 1)
            return layout.OVERFLOW, budget.spent.reworded(f"{budget.spent} {late}")

    def _advance(self, budget: Budget, scale: int) -> tuple[int, Statement | None]:
        if self.too_wide:
            why = f"{self.progress[layout.SLOTS]:,} operations open at once are too many"
            return layout.OVERFLOW, Statement(Why.UNSUPPORTED, why)
        while True:
            # Interpreted steps are slow; short turns let a hard search move on to the compiled kernel.
            steps = 20_000 if self.spent * scale < COMPILE_FROM else TURN
            run = kernels("linearizability_search", work=max(self.spent * scale, steps))
            self.progress[layout.STEPS] = steps
            status = run.advance(
                self.progress, self.events, self.keys, self.actions, self.work, self.configs, self.transitions, self.log
            )
            taken = steps - max(int(self.progress[layout.STEPS]), 0)
            self.spent += taken
            budget.take(taken if steps == TURN else INTERPRETED * taken)
            self.peak = max(self.peak, int(self.progress[layout.PEAK]))
            if status in (layout.HOLDS, layout.VIOLATED):
                return status, None
            if status == layout.MISSING:
                budget.take(self._transition())
            grown = status != layout.FULL or self._grow(run)
            if not grown or self.transitions.nbytes * STATE_FACTOR > self.memory:
                what = "states" if grown else "configurations"
                return layout.OVERFLOW, Statement(Why.MEMORY, f"{what} took {self.memory >> 20} MiB")
            if budget.left < 0:
                return layout.OVERFLOW, budget.spent

    def _grow(self, run: Kernels) -> bool:
        if 2 * self.configs.nbytes > self.room:
            return False
        larger = np.zeros((2, 2 * self.configs.shape[1], self.configs.shape[2]), np.int64)
        run.place_anew(self.progress, self.configs, larger)
        self.configs = larger
        return True

    def _transition(self) -> int:
        """Fills in what the kernel misses, and what it will ask next: the other open calls at the same state.

        Returns how many steps of a budget that took.
        """
        calls, took = len(self.known), getattr(self.cells.actions.values, "took", 0.0)
        state, missing = int(self.progress[layout.STATE]), int(self.progress[layout.ARGUMENT])
        pending = self.work[: int(self.progress[layout.PENDING])]
        others = self.actions.take(pending, axis=0)[:, moves.EFFECT : moves.VALUE + 1].tolist()
        for argument in {missing, *(value for effect, value in others if effect in (COMPUTED, ANY) and value >= 0)}:
            if (state, argument) in self.known:
                continue
            self.known.add((state, argument))
            found = self.cells.actions.values.successors(state, argument)
            entries = [2 * after + 1 for after in found[:-1]] + [2 * found[-1] if found else moves.REFUSED]
            if 2 * (self.entries + len(entries)) >= len(self.transitions):
                old = self.transitions
                self.transitions = np.full((_doubled(len(old), self.entries + len(entries)), 4), -1, np.int64)
                kernels("linearizability_transitions", work=4 * len(old)).rehash(old, self.transitions)
            for nth, entry in enumerate(entries):
                moves.remember(self.transitions, state, argument, nth, entry)
            self.entries += len(entries)
        seconds = getattr(self.cells.actions.values, "took", 0.0) - took  # of code that is not ours
        return CALLED * (len(self.known) - calls) + int(seconds * STEPS)

    def left(self, reason: Statement) -> Undecided:
        """Gives up the key at hand, so that the next is gone on with."""
        at = int(self.progress[layout.KEY])
        begun = self.progress[layout.STAGE] != 0
        event = int(self.events[self.progress[layout.EVENT] if begun else self.keys[at, layout.FIRST_EVENT]])
        pending = self.work[: int(self.progress[layout.PENDING]) if begun else 0]
        answered = pending[self.actions[pending, moves.REQUIRED] == 1]
        start, operation = self.cells.actions.start, self.cells.actions.operation
        oldest = min(answered.tolist(), key=lambda entry: int(start[entry]), default=event >> 1)
        left = Undecided(
            reason,
            at=int(operation[event >> 1]),
            since=int(operation[oldest]),
            open=len(pending),
            crashed=len(pending) - len(answered),
            decided=int(self.progress[layout.EVENT] - self.keys[at, layout.FIRST_EVENT]) if begun else 0,
            order=tuple(operation[self._so_far(at)].tolist()) if begun else (),
        )
        self.keys[at, layout.VERDICT] = layout.OVERFLOW
        self.progress[layout.KEY] += 1
        self.progress[layout.STAGE] = 0
        return left

    def stuck(self, at: int) -> Stuck:
        pending = self.work[: int(self.progress[layout.PENDING])]
        place = int(self.keys[at, layout.FAILED_AT])
        before = int((self.events[self.keys[at, layout.FIRST_EVENT] : place] & 1).sum())
        return Stuck(int(self.events[place] >> 1), tuple(self.states()), tuple(pending[1:].tolist()), before)

    def orders(self) -> Iterator[tuple[int, Int64]]:
        """The keys that hold, each with its linearization, as operations; nothing where the history is too large."""
        if not self._logged:
            return
        for at in np.flatnonzero(self.keys[:, layout.VERDICT] == layout.HOLDS):
            events = self.events[self.keys[at, layout.FIRST_EVENT] : self.keys[at, layout.END_EVENT]]
            order = self._linearization(events, int(self.keys[at, layout.FINAL]))
            yield int(self.key_of[at]), self.cells.actions.operation[order]

    @property
    def _logged(self) -> bool:
        """Whether the path of every configuration was kept."""
        return bool(len(self.log)) and bool(self.progress[layout.LOGGED] < len(self.log))

    def _so_far(self, at: int) -> list[int]:
        """A linearization of the events of a key before the one at hand."""
        if not self._logged:
            return []
        events = self.events[self.keys[at, layout.FIRST_EVENT] : self.progress[layout.EVENT]]
        node = int(self.configs[self.progress[layout.SIDE], 0, sets.NODE])
        return self._linearization(events, node)

    def _linearization(self, events: Int64, node: int) -> list[int]:
        """The order that a configuration stands for, by replaying the logged steps that led to it."""
        steps: list[tuple[int, int]] = []
        while node >= 0:
            steps.append((int(self.log[node, 1]), int(self.log[node, 2])))
            node = int(self.log[node, 0])
        first = self.cells.initial[self.cells.key[events[:1] >> 1]]
        replay = _Replay(self.actions, steps, self.transitions, *first)
        for event in events:
            replay.step(int(event))
        return replay.order


class _Replay:
    """Plays the logged steps, last to be popped first, against the events of one key, with the sweep's own rules.

    The order is kept in parts, one from each plain write on; hidden writes and the observers that they answer go to
    the end of the part before the last plain write.
    """

    def __init__(self, actions: Int64, steps: list[tuple[int, int]], transitions: Int64, value: Any = 0) -> None:
        self.actions, self.steps, self.transitions = actions, steps, transitions
        self.used = {op for op, _ in steps if op >= 0}
        self.value = int(value)
        self.open: dict[int, int] = {}
        self.parts: list[list[int]] = [[]]
        self.done: set[int] = set()

    @property
    def order(self) -> list[int]:
        """The linearization so far."""
        return [op for part in self.parts for op in part]

    def step(self, event: int) -> None:
        """The next event: an operation opens, or completes and must have happened."""
        op = event >> 1
        if not event & 1:
            self.open[op] = len(self.parts)
            self._answer(self.value, hidden=False)
            return
        if op not in self.done and op not in self.used and self.actions[op, moves.PLAIN]:
            self._hide(op)
        while op not in self.done:
            step, state = self.steps.pop()
            if step < 0:
                self._hide(-1 - step)
            else:
                self._use(step, state)
        del self.open[op]

    def _use(self, op: int, state: int) -> None:
        if self.actions[op, moves.PLAIN]:
            self.parts.append([])
        self.value = state
        self._place(op, -1)
        self._answer(self.value, hidden=False)

    def _hide(self, op: int) -> None:
        self._place(op, -2)
        self._answer(self.actions[op, moves.EFFECT], hidden=True)

    def _answer(self, value: Any, *, hidden: bool) -> None:
        for op, parts in self.open.items():
            observer = self.actions[op, moves.EFFECT] == moves.STAYS
            there = not hidden or parts < len(self.parts)
            if observer and there and op not in self.done and moves.fits(self.actions, op, value, self.transitions):
                self._place(op, -2 if hidden else -1)

    def _place(self, op: int, part: int) -> None:
        self.done.add(op)
        self.parts[part].append(op)


def _doubled(size: int, entries: int) -> int:
    """The next power of two that leaves a table of so many entries half empty."""
    while size <= 2 * entries:
        size *= 2
    return size
