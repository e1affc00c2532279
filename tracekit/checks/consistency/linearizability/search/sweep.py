"""Runs the search for a linearization of each key, within a budget of steps and memory.

A *sweep* visits a key's invocations and completions in time order. It keeps the *configurations*
that are possible so far: each is a state of the object, together with the open operations that have
already taken effect. For a register that starts at 0::

    c1   |---------------write 1---------------|
    c2      |-read 1-|       |-read 0-|

When the first read completes, one configuration is left: the value is 1, and the write has taken
effect. Nothing leads from there to 0, so the sweep is *stuck* when the second read completes. What
can happen next depends only on the configuration, and not on the order that led to it. So an exact
sweep gets stuck if and only if there is no linearization. `Precision` describes the cheaper sweeps,
which can each prove only one of the two verdicts.

The inner loop is the *kernel* `tracekit.kernels.linearizability.search`. It is interpreted at
first, and compiled if the search is long. It works only on integer arrays, and cannot enlarge them
or call the object's Python model. So it returns whenever it needs something, and this file provides
it and calls again:

    MISSING   compute what an operation does to a state, and add that to the table
    FULL      double the arrays of configurations
    PAUSED    check the budget

All progress is in those arrays (see `layout`), so nothing is lost between calls, and a copy of them
is a `Checkpoint` to return to. A key that exhausts the budget or the memory is `Undecided`. It
never passes or fails for that reason.

Start with `Sweep.run` and `Sweep._advance`. The parameter `scale` lets tests force compilation.
"""

import math
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from typing import Any

import numpy as np

from tracekit.base.arrays import Int64, combine_codes, factorize, order_by, unique
from tracekit.base.immutable import immutable_value
from tracekit.base.statements import Statement, Why
from tracekit.checks.consistency.findings import Undecided
from tracekit.checks.consistency.linearizability.search.replay import Replay
from tracekit.checks.consistency.linearizability.search.timeline import (
    key_spans,
    open_at_once,
    previous,
    timeline,
)
from tracekit.checks.consistency.linearizability.search.transitions import Transitions
from tracekit.checks.consistency.subhistories import Subhistories
from tracekit.execution import STEPS_PER_SECOND, Budget
from tracekit.history.models import ANY, COMPUTED
from tracekit.history.models.alarm import OutOfTime
from tracekit.history.operations import NEVER
from tracekit.kernels.engine import COMPILE_FROM, kernels
from tracekit.kernels.linearizability import configurations as sets
from tracekit.kernels.linearizability import layout, search
from tracekit.kernels.linearizability import transitions as moves

MEMORY = 2**30
"""The memory limit for configurations, in bytes."""

INTERPRETED_COST = 20
"""The budget steps charged for one interpreted step."""

# The steps between budget checks. Interpreted turns are short, so that a hard search is compiled
# early.
INTERPRETED_STEPS_PER_TURN = 20_000
STEPS_PER_TURN = 5_000_000

MIN_STEPS_PER_EVENT = 5
"""Even a history without concurrency takes this many."""
TYPICAL_STEPS_PER_EVENT = 15


@immutable_value
class Precision:
    """How closely a sweep follows the set of possible configurations.

    Attributes
    ----------
    width: how many configurations it keeps. If it has dropped some, only finding a linearization
        proves anything.
    spare_rounds: how many operations without a response it tries in a row where it could do without
        them.
    merging: whether it merges configurations. Then only getting stuck proves anything. A merged
        configuration may repeat an operation, so this ends only if the states are finite.
    """

    width: int = layout.UNLIMITED
    spare_rounds: int = layout.UNLIMITED
    merging: bool = False


EXACT = Precision()
MERGED = Precision(merging=True)


@immutable_value
class Checkpoint:
    """A sweep between two events.

    It has the `slots` of its open operations and the `rows` of its configurations.
    """

    progress: Int64
    work: Int64
    slots: Int64
    rows: Int64

    @property
    def event(self) -> int:
        """The next event."""
        return int(self.progress[layout.EVENT])

    @property
    def dropped(self) -> bool:
        """Whether a possible configuration may be missing."""
        return bool(self.progress[layout.DROPPED])


@immutable_value
class Stuck:
    """The point at which a key stops being linearizable.

    Operations are entries of `Subhistories.actions`.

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


def words_of(slots: Any) -> Any:
    """The number of 64-bit words in a mask of that many open operations."""
    return 1 + (slots - 1) // layout.BITS


class Sweep:
    """The arrays for running the kernel over some keys, and the handling of each reason it stops.

    Attributes
    ----------
    events: 2 * operation for an invocation, plus 1 for a completion, sorted by key and time.
    keys, actions: the kernel's tables, with a row for each key and for each operation.
    progress, work: where the kernel is, and which operations are open. Each open operation has a
        *slot*, which is its bit in the masks of a configuration.
    configs: the current set of configurations, and the next one.
    log: the step that led to each configuration, from which a linearization can be rebuilt.
    limit: why the last advance ended with OVERFLOW, if it did.
    spent: the steps so far, on which it depends whether the kernel is compiled.
    peak: the most configurations that there were at once.
    """

    def __init__(
        self,
        subhistories: Subhistories,
        slots: int,
        memory: int = MEMORY,
        logged: bool = False,
        events: Int64 | None = None,
    ) -> None:
        self.subhistories = subhistories
        self.events = timeline(subhistories) if events is None else events
        self.key_of, self.keys = _keys_by_size(subhistories)
        self.actions = _action_table(subhistories, self.events)
        self.transitions = Transitions(subhistories.actions.values)

        words = words_of(slots)
        self.progress = np.zeros(layout.PROGRESS, np.int64)
        self.progress[layout.SLOTS] = slots
        self.progress[layout.WORDS] = words
        observers = self.actions[:, moves.EFFECT] == moves.STAYS
        self.progress[layout.LOOKED] = (observers & (self.actions[:, moves.VALUE] >= 0)).any()
        classes = int(self.actions[:, moves.SAME].max(initial=0)) + 1
        self._first_stamp = 2 * slots + layout.WORK_MASKS * words
        self.work = np.zeros(self._first_stamp + classes, np.int64)

        shape = self._shape_for(1)
        self._too_wide = 8 * math.prod(shape) > MEMORY
        self.configs = np.zeros((2, 0, shape[2]) if self._too_wide else shape, np.int64)
        self.memory = max(memory, self.configs.nbytes)
        self.log = np.empty((max(1_000_000, 50 * len(self.events)) if logged else 0, 3), np.int64)
        self._log_in_use = 0
        self.limit: Statement | None = None
        self.spent = len(self.events)
        self.peak = 1

    @classmethod
    def of_one_key(cls, subhistories: Subhistories, memory: int, logged: bool = False) -> Sweep:
        """A sweep of a key that has operations, for use with checkpoints and `advance_to`."""
        events = timeline(subhistories)
        return cls(
            subhistories, int(open_at_once(subhistories, events).max()), memory, logged, events
        )

    def _shape_for(self, rows: int) -> tuple[int, int, int]:
        """The shape of `configs` that has room for this many rows and for the successors of one."""
        size = 1024
        while size // 2 < rows + 2 * (int(self.progress[layout.SLOTS]) + 8):
            size *= 2
        return 2, size, sets.MASKS + 2 * int(self.progress[layout.WORDS])

    @property
    def event(self) -> int:
        """The next event of the current key, or the one at which it got stuck."""
        return int(self.progress[layout.EVENT])

    @property
    def dropped(self) -> bool:
        """Whether a possible configuration of the latest key may have been dropped."""
        return bool(self.progress[layout.DROPPED])

    def open_operations(self) -> Int64:
        """The operations that will complete, by deadline, and then the updates that never will."""
        slots = int(self.progress[layout.SLOTS])
        reserve = self.work[slots - int(self.progress[layout.RESERVE]) : slots]
        return np.concatenate([self.work[: int(self.progress[layout.PENDING])], reserve[::-1]])

    def states(self) -> list[int]:
        """The states of the current configurations."""
        side = int(self.progress[layout.SIDE])
        count = int(self.progress[layout.COUNT])
        return [int(state) for state in unique(self.configs[side, :count, sets.VALUE_OF])]

    def all_states(self, initial: Sequence[int]) -> list[int] | None:
        """The initial states and every value that an operation assigns.

        The result is None if operations compute values.
        """
        actions = self.subhistories.actions
        if actions.calls is not None or (actions.effect == COMPUTED).any():
            return None
        return sorted({*initial, *unique(actions.effect[actions.effect >= 0]).tolist()})

    def beginning(self, states: Sequence[int]) -> Checkpoint:
        """The checkpoint before the first event of the only key.

        The key may begin in any of these states.
        """
        progress = self.progress.copy()
        work = self.work[: self._first_stamp].copy()
        progress[[layout.KEY, layout.NEXT]] = 0
        search.open_key(progress, self.keys, work)
        return Checkpoint(progress, work, np.zeros(0, np.int64), self._rows(states))

    def loosen(self, checkpoint: Checkpoint, states: Sequence[int]) -> Checkpoint:
        """Returns a checkpoint at the same event that assumes nothing about the earlier ones.

        The object may be in any of these states, and each open operation may still take effect but
        need not. Given all states, this covers any configuration that was dropped.
        """
        free = np.zeros(checkpoint.progress[layout.WORDS], np.int64)
        np.bitwise_or.at(
            free, checkpoint.slots // layout.BITS, 1 << (checkpoint.slots % layout.BITS)
        )
        rows = self._rows(states)
        rows[:, sets.MASKS : sets.MASKS + len(free)] = free
        progress = checkpoint.progress.copy()
        progress[layout.DROPPED] = 0
        return replace(checkpoint, progress=progress, rows=rows)

    @contextmanager
    def acting_as(self, subhistories: Subhistories) -> Iterator[None]:
        """Gives the operations the values that they have in `subhistories`, within the block.

        Call `restore` in it, and after it.
        """
        own = self.actions
        self.actions = _action_table(subhistories, self.events)
        try:
            yield
        finally:
            self.actions = own

    def _rows(self, states: Sequence[int]) -> Int64:
        """Returns a configuration for each state, with no operation left to take effect."""
        rows = np.zeros((len(states), self.configs.shape[2]), np.int64)
        rows[:, sets.VALUE_OF] = states
        rows[:, sets.NODE] = -1
        return rows

    def save(self) -> Checkpoint:
        """Copies what `restore` needs in order to return to this event."""
        self._log_in_use = int(self.progress[layout.LOGGED])
        slots = self.actions[self.open_operations(), moves.SLOT]
        rows = self.configs[self.progress[layout.SIDE], : self.progress[layout.COUNT]].copy()
        rows[:, [sets.BUCKET, sets.HEAD, sets.PLACE, sets.AMONG]] = 0
        return Checkpoint(self.progress.copy(), self.work[: self._first_stamp].copy(), slots, rows)

    def restore(self, checkpoint: Checkpoint) -> None:
        """Goes to a checkpoint. The other checkpoints stay valid."""
        # Stamps and the log are not saved. Their counters must not go back to the checkpoint's, or
        # old stamps would look current and log entries of other checkpoints would be overwritten.
        stamp = self.progress[layout.STAMP]
        self.progress[:] = checkpoint.progress
        self.progress[layout.STAMP] = stamp
        self.progress[layout.LOGGED] = self._log_in_use
        self.work[: self._first_stamp] = checkpoint.work
        self.actions[:, moves.SLOT] = -1
        self.actions[self.open_operations(), moves.SLOT] = checkpoint.slots
        if not self._too_wide:
            self.progress[layout.COUNT] = len(checkpoint.rows)
            self.configs = np.zeros(self._shape_for(len(checkpoint.rows)), np.int64)
            self.configs[self.progress[layout.SIDE], : len(checkpoint.rows)] = checkpoint.rows

    def run(
        self, precision: Precision, budget: Budget, scale: int
    ) -> Iterator[tuple[int, Stuck | Undecided | None]]:
        """Sweeps all keys, and yields those that are violated or undecided.

        A key comes with None if it got stuck after dropping configurations, which proves nothing.
        """
        while self.progress[layout.KEY] < len(self.keys):
            status = self.advance(precision, budget, scale)
            if status == layout.STUCK:
                at = int(self.progress[layout.KEY]) - 1
                yield int(self.key_of[at]), None if self.dropped else self.stuck(at)
            elif (reason := self.limit) is not None:
                yield int(self.key_of[int(self.progress[layout.KEY])]), self.give_up(reason)
                while budget.left < 0 and self.progress[layout.KEY] < len(self.keys):
                    yield int(self.key_of[int(self.progress[layout.KEY])]), self.give_up(reason)

    def advance_to(
        self,
        end: int,
        precision: Precision,
        budget: Budget,
        scale: int,
        steps: int = layout.UNLIMITED,
    ) -> int:
        """Advances the only key until `end` is the next event.

        If that returns HOLDS, it can be resumed.
        """
        self.keys[0, layout.END_EVENT] = end
        status = self.advance(precision, budget, scale, steps)
        if status == layout.HOLDS:
            self.progress[layout.KEY] = 0
            self.progress[layout.STAGE] = layout.BETWEEN_EVENTS
        return status

    def advance(
        self, precision: Precision, budget: Budget, scale: int, steps: int = layout.UNLIMITED
    ) -> int:
        """Runs the sweep until it has to stop.

        It stops when all keys are done (HOLDS), one is STUCK, the steps are used up (PAUSED), or it
        hits a `limit`.
        """
        self.progress[layout.WIDTH] = precision.width
        self.progress[layout.SPARE_ROUNDS] = precision.spare_rounds
        self.progress[layout.MERGING] = precision.merging
        self.limit = None
        try:
            return self._advance(budget, scale, self.spent + steps)
        except KeyboardInterrupt:
            budget.interrupted = True
            return self._overflow(budget.spent)
        except OutOfTime as late:
            budget.take(int(max(budget.left, 0) * STEPS_PER_SECOND) + 1)
            return self._overflow(budget.spent.reworded(f"{budget.spent} {late}"))

    def _advance(self, budget: Budget, scale: int, until: int) -> int:
        if self._too_wide:
            why = (
                f"the search cannot handle {self.progress[layout.SLOTS]:,} operations that are "
                "pending at once"
            )
            return self._overflow(Statement(Why.UNSUPPORTED, why))
        while self.spent < until:
            status = self._take_turn(budget, scale, until - self.spent)
            if status in (layout.HOLDS, layout.STUCK):
                return status
            if status == layout.MISSING:
                budget.take(self._compute_transitions())
            if status == layout.FULL and not self._grow(scale):
                return self._overflow(
                    Statement(Why.MEMORY, f"configurations took {self.memory >> 20} MiB")
                )
            if self.transitions.nbytes > self.memory:
                return self._overflow(Statement(Why.MEMORY, f"states took {self.memory >> 20} MiB"))
            if budget.left < 0:
                return self._overflow(budget.spent)
        return layout.PAUSED

    def _overflow(self, reason: Statement) -> int:
        self.limit = reason
        return layout.OVERFLOW

    def _take_turn(self, budget: Budget, scale: int, most: int) -> int:
        """Calls the kernel once, and charges its steps."""
        work = self.spent * scale
        interpreted = work < COMPILE_FROM
        steps = min(INTERPRETED_STEPS_PER_TURN if interpreted else STEPS_PER_TURN, most)
        self.progress[layout.STEPS] = steps

        # A sweep that is sure to outgrow the interpreter is compiled at once, at the same charge.
        is_long = not interpreted or MIN_STEPS_PER_EVENT * len(self.events) >= COMPILE_FROM
        typical = min(TYPICAL_STEPS_PER_EVENT * len(self.events), INTERPRETED_STEPS_PER_TURN)
        expected = max(work, STEPS_PER_TURN) if is_long else max(self.spent, typical)
        run = kernels("linearizability.search", work=expected)
        arrays = (
            self.events,
            self.keys,
            self.actions,
            self.work,
            self.configs,
            self.transitions.table,
            self.log,
        )
        status: int = run.advance(self.progress, *arrays)
        taken = steps - int(self.progress[layout.STEPS])
        self.spent += taken
        budget.take(INTERPRETED_COST * taken if interpreted else taken)
        self.peak = max(self.peak, int(self.progress[layout.PEAK]))
        return status

    def _grow(self, scale: int) -> bool:
        if 2 * self.configs.nbytes > self.memory:
            return False
        larger = np.zeros((2, 2 * self.configs.shape[1], self.configs.shape[2]), np.int64)
        run = kernels("linearizability.configurations", work=self.spent * scale)
        side = int(self.progress[layout.SIDE])
        run.move_set(self.configs, side, int(self.progress[layout.COUNT]), larger)
        run.move_set(self.configs, 1 - side, int(self.progress[layout.NEXT]), larger)
        self.configs = larger
        return True

    def _compute_transitions(self) -> int:
        """Computes the transition that the kernel lacks.

        It also computes those that the kernel will ask for next from the same state.

        Returns the budget steps that this took.
        """
        uses_reserve = self.progress[layout.RESERVE_QUEUE] < self.progress[layout.ROUND_END]
        if uses_reserve:
            likely = self.open_operations()
        else:
            likely = self.work[: self.progress[layout.PENDING]]
        calls = self.actions.take(likely, axis=0)[:, moves.EFFECT : moves.VALUE + 1].tolist()
        arguments = {
            argument for effect, argument in calls if effect in (COMPUTED, ANY) and argument >= 0
        }
        arguments.add(int(self.progress[layout.ARGUMENT]))
        return self.transitions.compute(int(self.progress[layout.STATE]), arguments)

    def give_up(self, reason: Statement) -> Undecided:
        """Gives up on the current key and moves to the next."""
        at = int(self.progress[layout.KEY])
        operation = self.subhistories.actions.operation
        start = self.subhistories.actions.start
        first_event = self.keys[at, layout.FIRST_EVENT]
        if self.progress[layout.STAGE] == layout.NOT_BEGUN:
            next_event = first_event
            pending = self.work[:0]
            order = []
        else:
            next_event = self.progress[layout.EVENT]
            pending = self.open_operations()
            order = operation[self._linearization_so_far(at)].tolist()

        # The lowest bit of an event tells an invocation from a response.
        stuck_entry = int(self.events[next_event]) >> 1
        answered = pending[self.actions[pending, moves.REQUIRED] == 1]
        oldest = min(answered.tolist(), key=lambda entry: int(start[entry]), default=stuck_entry)
        undecided = Undecided(
            reason,
            at=int(operation[stuck_entry]),
            since=int(operation[oldest]),
            open=len(pending),
            crashed=len(pending) - len(answered),
            decided=int(next_event - first_event),
            order=tuple(order),
        )
        self.keys[at, layout.VERDICT] = layout.OVERFLOW
        self.progress[layout.KEY] += 1
        self.progress[layout.STAGE] = layout.NOT_BEGUN
        return undecided

    def stuck(self, at: int) -> Stuck:
        """Describes where the key in row `at` of `keys` has just got stuck."""
        pending = self.open_operations()
        place = int(self.keys[at, layout.FAILED_AT])
        before = int((self.events[self.keys[at, layout.FIRST_EVENT] : place] & 1).sum())
        return Stuck(
            int(self.events[place] >> 1), tuple(self.states()), tuple(pending[1:].tolist()), before
        )

    def orders(self) -> Iterator[tuple[int, Int64]]:
        """Yields each key that holds, with its linearization.

        It yields nothing if the history was too large to log.
        """
        if not self._logged:
            return
        for at in np.flatnonzero(self.keys[:, layout.VERDICT] == layout.HOLDS):
            events = self.events[
                self.keys[at, layout.FIRST_EVENT] : self.keys[at, layout.END_EVENT]
            ]
            order = self._linearization(events, int(self.keys[at, layout.FINAL]))
            yield int(self.key_of[at]), self.subhistories.actions.operation[order]

    @property
    def _logged(self) -> bool:
        """Whether the path to every configuration was logged."""
        return bool(len(self.log)) and bool(self.progress[layout.LOGGED] < len(self.log))

    def _linearization_so_far(self, at: int) -> list[int]:
        """A linearization of a key's events before the current one."""
        if not self._logged:
            return []
        events = self.events[self.keys[at, layout.FIRST_EVENT] : self.progress[layout.EVENT]]
        node = int(self.configs[self.progress[layout.SIDE], 0, sets.NODE])
        return self._linearization(events, node)

    def _linearization(self, events: Int64, node: int) -> list[int]:
        """Reconstructs a configuration's linearization by replaying the logged steps to it."""
        steps: list[tuple[int, int]] = []
        while node >= 0:
            steps.append((int(self.log[node, 1]), int(self.log[node, 2])))
            node = int(self.log[node, 0])
        first = self.subhistories.initial[self.subhistories.key[events[:1] >> 1]]
        replay = Replay(self.actions, steps, self.transitions.table, *first.tolist())
        for event in events.tolist():
            replay.step(event)
        return replay.order


def _keys_by_size(subhistories: Subhistories) -> tuple[Int64, Int64]:
    """The keys that have operations, and the kernel's table of them.

    Short keys come first, so that an exhausted budget leaves as few as possible undecided.
    """
    keys, first, end = key_spans(subhistories)
    by_size = order_by(end - first)
    table = np.zeros((len(keys), layout.KEY_COLUMNS), np.int64)
    table[:, layout.FIRST_EVENT] = first[by_size]
    table[:, layout.END_EVENT] = end[by_size]
    table[:, layout.INITIAL] = subhistories.initial[keys[by_size]]
    table[:, layout.FINAL] = -1
    return keys[by_size], table


def _action_table(subhistories: Subhistories, events: Int64) -> Int64:
    """The kernel's table of operations."""
    recorded = subhistories.actions
    n = len(subhistories.key)
    actions = np.zeros((n, moves.ACTION), np.int64)
    columns = (
        recorded.equals,
        recorded.or_equals,
        recorded.differs,
        recorded.effect,
        recorded.argument,
    )
    _, same = factorize(combine_codes(*columns))
    plain = (recorded.equals == ANY) & (recorded.differs == ANY) & (recorded.effect >= 0)
    deadline = np.full(n, NEVER, np.int64)
    completions = np.flatnonzero(events & 1)
    deadline[events[completions] >> 1] = completions
    for field, column in enumerate(columns):
        actions[:, field] = column

    actions[:, moves.SAME] = same
    actions[:, moves.REQUIRED] = recorded.end != NEVER
    actions[:, moves.PLAIN] = plain
    actions[:, moves.DEADLINE] = deadline
    actions[:, moves.AFTER] = -1
    if subhistories.program is not None:
        # Each operation waits for its client's previous one, so no two are interchangeable, and
        # the kernel's shortcuts for reads and unconditional writes must be turned off.
        actions[:, moves.AFTER] = previous(subhistories)
        actions[:, moves.SAME] = np.arange(n)
        actions[:, moves.PLAIN] = 0
        actions[recorded.effect == ANY, moves.EFFECT] = moves.KEEPS
        actions[(recorded.effect == ANY) & (recorded.argument >= 0), moves.EFFECT] = COMPUTED
    return actions
