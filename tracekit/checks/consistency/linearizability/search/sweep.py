"""Drives the search kernel through the events of each key, within a budget of steps and memory.

A configuration is a state of the object, together with the open operations that have taken effect. The sweep keeps the
set of configurations that are possible after each event. See `tracekit.kernels.linearizability_search`.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

import numpy as np

from tracekit.base.arrays import Int64, combine_codes, factorize, order_by, unique
from tracekit.base.immutable import immutable_value
from tracekit.base.statements import Statement, Why
from tracekit.checks.consistency.findings import Undecided
from tracekit.checks.consistency.subhistories import Subhistories
from tracekit.execution import STEPS_PER_SECOND, Budget
from tracekit.history.models import ANY, COMPUTED
from tracekit.history.models.alarm import OutOfTime
from tracekit.history.operations import NEVER
from tracekit.kernels import linearizability_configurations as sets
from tracekit.kernels import linearizability_search as layout
from tracekit.kernels import linearizability_transitions as moves
from tracekit.kernels.engine import COMPILE_FROM, Kernels, kernels

MEMORY = 2**30
"""The memory limit for configurations, in bytes."""

BEAM_FROM_BYTES = 2**20
"""A key whose configurations need more bytes than this is handed to the beam search in `narrow`."""

UNLIMITED_WIDTH = 2**60
"""A beam width that is never reached."""

STEPS_PER_CALL = 200
"""The budget steps charged for one call of a model's step function."""

STATE_FACTOR = 8
"""An estimate of the bytes that states and transitions take in Python, per byte of the kernel's table."""

INTERPRETED_COST = 20
"""The budget steps charged for one interpreted step."""

SETUP_STEPS = 10_000
"""The budget steps charged for setting up a key."""

STEPS_PER_TURN = 5_000_000
"""The steps of the compiled kernel between budget checks. They take a few tenths of a second."""


@immutable_value
class Stuck:
    """The point at which a key stops being linearizable. Operations are entries of `Subhistories.actions`.

    Attributes
    ----------
    entry: the operation that cannot have taken effect by its completion.
    values: the codes of all states that were possible at its completion.
    open: the other operations that were open then.
    before: the number of the key's operations that had completed.
    """

    entry: int
    values: tuple[int, ...]
    open: tuple[int, ...]
    before: int


def timeline(subhistories: Subhistories) -> Int64:
    """The events sorted by key and time, invocations first. An invocation is 2 * entry, a completion 2 * entry + 1."""
    a, key = subhistories.actions, subhistories.key
    ended = np.flatnonzero(a.end != NEVER)
    event = np.concatenate([np.arange(0, 2 * len(key), 2), 2 * ended + 1])
    return event[order_by(np.concatenate([key, key[ended]]), np.concatenate([a.start, a.end[ended]]))]


def previous(subhistories: Subhistories) -> Int64:
    """Shape (k,): the last completed operation of the same client and key; -1 if none or without program order."""
    predecessor = np.full(len(subhistories.key), -1, np.int64)
    if subhistories.program is None:
        return predecessor
    client, turn = subhistories.program.T
    order = order_by(subhistories.key, client, turn)
    ended = (subhistories.actions.end[order] != NEVER) & (client[order] >= 0)
    place = np.where(ended, np.arange(len(order)), -1)
    last = np.maximum.accumulate(np.r_[-1, place])[:-1]
    before = order[last]
    follows = (last >= 0) & (subhistories.key[before] == subhistories.key[order]) & (client[before] == client[order])
    predecessor[order[follows]] = before[follows]
    return predecessor


def open_at_once(subhistories: Subhistories, events: Int64 | None = None) -> Int64:
    """For each key, the largest number of operations that are open at once. events: the `timeline`, if at hand."""
    widths, events = np.zeros(len(subhistories), np.int64), timeline(subhistories) if events is None else events
    keys, first, _ = _spans(subhistories)
    if len(keys):
        depth = np.cumsum(1 - 2 * (events & 1))
        widths[keys] = np.maximum.reduceat(depth, first) - np.where(first > 0, depth[first - 1], 0)
    return widths


def words_of(slots: Any) -> Any:
    """The number of 64-bit words in a mask of that many open operations."""
    return 1 + (slots - 1) // layout.BITS


def _spans(subhistories: Subhistories) -> tuple[Int64, Int64, Int64]:
    """The keys that have operations, and where the events of each begin and end in the `timeline`."""
    crashed = subhistories.key[subhistories.actions.end == NEVER]
    events = 2 * subhistories.sizes - np.bincount(crashed, minlength=len(subhistories))
    keys, end = np.flatnonzero(events), np.cumsum(events)
    return keys, (end - events)[keys], end[keys]


def from_states(
    subhistories: Subhistories, states: Sequence[int], budget: Budget, memory: int, scale: int
) -> bool | None:
    """Whether one key has a linearization from any of the states; None if a limit was reached."""
    sweep = Sweep.of_one_key(subhistories, memory)
    if sweep is None:
        return True
    undecided = False
    budget.take(SETUP_STEPS)
    for state in states:
        sweep.start(state)
        status, _ = sweep.advance(budget, scale)
        if status == layout.HOLDS:
            return True
        undecided = undecided or status == layout.OVERFLOW
    return None if undecided else False


def states_at(
    subhistories: Subhistories, places: Sequence[int], budget: Budget, memory: int, scale: int
) -> dict[int, list[int]]:
    """The states of one key that are possible before the given events, whatever its open operations do.

    places: ascending indices into its `timeline`. Those that the limits put out of reach are left out.
    """
    sweep = Sweep.of_one_key(subhistories, memory)
    states: dict[int, list[int]] = {}
    if sweep is None:
        return states
    sweep.start(int(subhistories.initial[subhistories.key[0]]))
    for place in places:
        sweep.keys[0, layout.END_EVENT] = place
        status, _ = sweep.advance(budget, scale)
        if status != layout.HOLDS:
            break
        states[place] = sweep.states()
        # Resume the key where it stopped.
        sweep.progress[layout.KEY], sweep.progress[layout.STAGE] = 0, 1
    return states


class Sweep:
    """The arrays for running the kernel over some keys, and the handling of each reason for which it stops."""

    def __init__(
        self,
        subhistories: Subhistories,
        slots: int,
        memory: int = MEMORY,
        logged: bool = False,
        events: Int64 | None = None,
    ) -> None:
        self.subhistories, words = subhistories, words_of(slots)
        self.events = timeline(subhistories) if events is None else events
        self.key_of, first, end = _spans(subhistories)
        # Take short keys first, so that an exhausted budget leaves as few as possible undecided.
        by_size = order_by(end - first)
        self.key_of = self.key_of[by_size]
        self.keys = np.zeros((len(first), 6), np.int64)
        self.keys[:, layout.FIRST_EVENT], self.keys[:, layout.END_EVENT] = first[by_size], end[by_size]
        self.keys[:, layout.INITIAL], self.keys[:, layout.FINAL] = subhistories.initial[self.key_of], -1
        self.actions = self._actions()
        classes = int(self.actions[:, moves.SAME].max(initial=0)) + 1
        self.work = np.zeros(2 * slots + 2 * words + classes, np.int64)
        self.progress = np.zeros(layout.PROGRESS, np.int64)
        self.progress[layout.SLOTS], self.progress[layout.WORDS] = slots, words
        self.progress[layout.MOST] = UNLIMITED_WIDTH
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
        self.log = np.zeros((max(1_000_000, 50 * len(self.events)) if logged else 0, 3), np.int64)

    def _actions(self) -> Int64:
        a = self.subhistories.actions
        n = len(self.subhistories.key)
        actions = np.zeros((n, moves.ACTION), np.int64)
        columns = (a.equals, a.or_equals, a.differs, a.effect, a.argument)
        _, same = factorize(combine_codes(*columns))
        plain = (a.equals == ANY) & (a.differs == ANY) & (a.effect >= 0)
        deadline = np.full(n, NEVER, np.int64)
        completions = np.flatnonzero(self.events & 1)
        deadline[self.events[completions] >> 1] = completions
        for field, column in enumerate(columns):
            actions[:, field] = column
        actions[:, moves.SAME] = same
        actions[:, moves.REQUIRED] = a.end != NEVER
        actions[:, moves.PLAIN] = plain
        actions[:, moves.DEADLINE] = deadline
        actions[:, moves.AFTER] = -1
        if self.subhistories.program is not None:
            # Each operation waits for its client's previous one, so no two are interchangeable, and none may be applied
            # or hidden eagerly.
            actions[:, moves.AFTER] = previous(self.subhistories)
            actions[:, moves.SAME] = np.arange(n)
            actions[:, moves.PLAIN] = 0
            actions[a.effect == ANY, moves.EFFECT] = moves.KEEPS
            actions[(a.effect == ANY) & (a.argument >= 0), moves.EFFECT] = COMPUTED
        return actions

    @classmethod
    def of_one_key(cls, subhistories: Subhistories, memory: int) -> Sweep | None:
        """A sweep for use with `start` and `advance`; None if there are no operations."""
        if not len(subhistories.key):
            return None
        events = timeline(subhistories)
        return cls(subhistories, int(open_at_once(subhistories, events).max()), memory, events=events)

    def start(self, state: int) -> None:
        """Restarts the first key from a state."""
        self.keys[0, layout.INITIAL], self.keys[0, layout.VERDICT] = state, 0
        self.progress[layout.KEY], self.progress[layout.STAGE] = 0, 0

    def states(self) -> list[int]:
        """The states of the current configurations."""
        side, count = int(self.progress[layout.SIDE]), int(self.progress[layout.COUNT])
        return [int(state) for state in unique(self.configs[side, :count, sets.VALUE_OF])]

    def run(self, budget: Budget, scale: int) -> Iterator[tuple[int, Stuck | Undecided | None]]:
        """Sweeps all keys, and yields those that are violated or undecided.

        It yields None for a key that needs more than `BEAM_FROM_BYTES` bytes.
        """
        self.room = BEAM_FROM_BYTES
        while self.progress[layout.KEY] < len(self.keys):
            status, reason = self.advance(budget, scale)
            if status == layout.VIOLATED:
                at = int(self.progress[layout.KEY]) - 1
                yield int(self.key_of[at]), self.stuck(at)
            elif reason is not None:
                key, left = int(self.key_of[int(self.progress[layout.KEY])]), self.give_up(reason)
                yield key, left if budget.left < 0 else None
                while budget.left < 0 and self.progress[layout.KEY] < len(self.keys):
                    yield int(self.key_of[int(self.progress[layout.KEY])]), self.give_up(reason)

    def advance(self, budget: Budget, scale: int) -> tuple[int, Statement | None]:
        """Runs until a key is VIOLATED, all keys are done (HOLDS), or a limit is reached (OVERFLOW and why)."""
        try:
            return self._advance(budget, scale)
        except KeyboardInterrupt:
            budget.interrupted = True
            return layout.OVERFLOW, budget.spent
        except OutOfTime as late:
            budget.take(int(max(budget.left, 0) * STEPS_PER_SECOND) + 1)
            return layout.OVERFLOW, budget.spent.reworded(f"{budget.spent} {late}")

    def _advance(self, budget: Budget, scale: int) -> tuple[int, Statement | None]:
        if self.too_wide:
            why = f"the search cannot handle {self.progress[layout.SLOTS]:,} operations that are pending at once"
            return layout.OVERFLOW, Statement(Why.UNSUPPORTED, why)
        while True:
            # Interpreted steps are slow, so short turns let a hard search switch to the compiled kernel early.
            steps = 20_000 if self.spent * scale < COMPILE_FROM else STEPS_PER_TURN
            run = kernels("linearizability_search", work=max(self.spent * scale, steps))
            self.progress[layout.STEPS] = steps
            status = run.advance(
                self.progress, self.events, self.keys, self.actions, self.work, self.configs, self.transitions, self.log
            )
            taken = steps - max(int(self.progress[layout.STEPS]), 0)
            self.spent += taken
            budget.take(taken if steps == STEPS_PER_TURN else INTERPRETED_COST * taken)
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
        run.move_sets(self.progress, self.configs, larger)
        self.configs = larger
        return True

    def _transition(self) -> int:
        """Computes the transition that the kernel lacks, and those of the other open calls from the same state.

        Returns the budget steps that this took.
        """
        calls, took = len(self.known), getattr(self.subhistories.actions.values, "seconds_taken", 0.0)
        state, missing = int(self.progress[layout.STATE]), int(self.progress[layout.ARGUMENT])
        pending = self.work[: int(self.progress[layout.PENDING])]
        others = self.actions.take(pending, axis=0)[:, moves.EFFECT : moves.VALUE + 1].tolist()
        for argument in {missing, *(value for effect, value in others if effect in (COMPUTED, ANY) and value >= 0)}:
            if (state, argument) in self.known:
                continue
            self.known.add((state, argument))
            successors = self.subhistories.actions.values.successors(state, argument)
            entries = [2 * after + 1 for after in successors[:-1]] + [
                2 * successors[-1] if successors else moves.REFUSED
            ]
            if 2 * (self.entries + len(entries)) >= len(self.transitions):
                old = self.transitions
                self.transitions = np.full((_doubled(len(old), self.entries + len(entries)), 4), -1, np.int64)
                kernels("linearizability_transitions", work=4 * len(old)).rehash(old, self.transitions)
            for nth, entry in enumerate(entries):
                moves.remember(self.transitions, state, argument, nth, entry)
            self.entries += len(entries)
        seconds = (
            getattr(self.subhistories.actions.values, "seconds_taken", 0.0) - took
        )  # This is the time spent in the user's model.
        return STEPS_PER_CALL * (len(self.known) - calls) + int(seconds * STEPS_PER_SECOND)

    def give_up(self, reason: Statement) -> Undecided:
        """Gives up on the current key and moves to the next."""
        at = int(self.progress[layout.KEY])
        begun = self.progress[layout.STAGE] != 0
        event = int(self.events[self.progress[layout.EVENT] if begun else self.keys[at, layout.FIRST_EVENT]])
        pending = self.work[: int(self.progress[layout.PENDING]) if begun else 0]
        answered = pending[self.actions[pending, moves.REQUIRED] == 1]
        start, operation = self.subhistories.actions.start, self.subhistories.actions.operation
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
        """Yields each key that holds with its linearization, unless the history was too large to log."""
        if not self._logged:
            return
        for at in np.flatnonzero(self.keys[:, layout.VERDICT] == layout.HOLDS):
            events = self.events[self.keys[at, layout.FIRST_EVENT] : self.keys[at, layout.END_EVENT]]
            order = self._linearization(events, int(self.keys[at, layout.FINAL]))
            yield int(self.key_of[at]), self.subhistories.actions.operation[order]

    @property
    def _logged(self) -> bool:
        """Whether the path to every configuration was logged."""
        return bool(len(self.log)) and bool(self.progress[layout.LOGGED] < len(self.log))

    def _so_far(self, at: int) -> list[int]:
        """A linearization of a key's events before the current one."""
        if not self._logged:
            return []
        events = self.events[self.keys[at, layout.FIRST_EVENT] : self.progress[layout.EVENT]]
        node = int(self.configs[self.progress[layout.SIDE], 0, sets.NODE])
        return self._linearization(events, node)

    def _linearization(self, events: Int64, node: int) -> list[int]:
        """Reconstructs a configuration's linearization by replaying the logged steps that led to it."""
        steps: list[tuple[int, int]] = []
        while node >= 0:
            steps.append((int(self.log[node, 1]), int(self.log[node, 2])))
            node = int(self.log[node, 0])
        first = self.subhistories.initial[self.subhistories.key[events[:1] >> 1]]
        replay = _Replay(self.actions, steps, self.transitions, *first)
        for event in events:
            replay.step(int(event))
        return replay.order


class _Replay:
    """Replays logged steps against the events of one key, with the kernel's rules. Steps are popped from the end.

    The order is kept in parts, each starting at a plain write. A hidden write and the observers that it satisfies go to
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
        """Processes one event. An operation that completes must have taken effect afterward."""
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
    """Doubles a table's size until that many entries fill less than half of it."""
    while size <= 2 * entries:
        size *= 2
    return size
