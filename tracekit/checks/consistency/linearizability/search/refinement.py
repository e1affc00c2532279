"""Decides whether one key is linearizable, using cheap approximations of an exponential search.

The exact search (`sweep`) goes through the events in time order. It keeps every possible
*configuration*: a state of the object, and which open operations have taken effect. There can be
too many, so two approximations take turns. Each is trusted for only one verdict.

A *beam* keeps only a few configurations. All are possible, so a linearization that it finds is
real. The event at which it gets stuck, an *obstacle*, proves nothing if it has dropped any. For
example, three concurrent appends of "a", "b" and "c" have six orders, and the first beam follows
only some. If a read then returns "cba", which it has not followed, the search goes back to a
checkpoint with a wider beam.

A *refutation* allows too much. It starts shortly before the obstacle, as if anything could have
happened until then, and it may merge all configurations of a value into one that allows what any of
them allows. This covers every real configuration, so if even that gets stuck, there is no
linearization::

    ... many concurrent calls, all completed ...   |-write 1-|   |-read 2-|

Whatever value those calls left, the read is wrong, so their orders need not be explored. This needs
a list of all values. A model that computes its states, as appends do, has only the exact sweep to
refute it.

Each turn may go further back and spend more. In the end the beam is wide enough to drop nothing, so
only the limits on steps and memory leave a key undecided.

Start with `_Refinement.decide`. The turns are in `_overcome`.
"""

import math
from bisect import bisect_right
from collections.abc import Iterator, Sequence
from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Int64, isin
from tracekit.base.statements import Statement
from tracekit.checks.consistency.findings import Undecided
from tracekit.checks.consistency.linearizability.search.sweep import (
    EXACT,
    MERGED,
    Checkpoint,
    Precision,
    Stuck,
    Sweep,
)
from tracekit.checks.consistency.subhistories import Subhistories
from tracekit.execution import Budget
from tracekit.history.models import ANY
from tracekit.kernels.linearizability.layout import HOLDS, STUCK, UNLIMITED

NARROW = Precision(width=4, spare_rounds=0)
"""The beam that is tried first. It uses operations without a response only where it is stuck."""

# How many events before the stuck operation's invocation the first turn starts, and the factor by
# which distances, widths and steps grow with each turn.
NEAREST = 16
GROWTH = 4

FIRST_STEPS = 100_000
"""The steps that each refutation of the first turn may take."""

PATIENCE = 3
"""After this turn, a violation further on is reported without deciding whether the obstacle is an
earlier one."""

# The events between checkpoints near an obstacle, and far from one.
CHECKPOINT_EVERY = 32
LONGEST_STRIDE = 512

MAX_CHECKPOINTS = 256
"""From this number on, the older checkpoints are thinned out."""


def decide_key(
    sweep: Sweep, states: Sequence[int], budget: Budget, scale: int
) -> Stuck | Undecided | None:
    """Judges the only key of a sweep.

    Returns None if it has a linearization from one of the states.
    """
    return _Refinement(sweep, states, budget, scale).decide()


class _Refinement:
    """The search of one key.

    Each checkpoint ends a prefix that has a linearization. The first has dropped nothing.
    """

    def __init__(self, sweep: Sweep, states: Sequence[int], budget: Budget, scale: int) -> None:
        self._sweep = sweep
        self._budget = budget
        self._scale = scale
        self._end = len(sweep.events)
        self._all_states = sweep.all_states(states)
        self._checkpoints = [sweep.beginning(states)]

    def decide(self) -> Stuck | Undecided | None:
        """Follows the narrow beam from obstacle to obstacle."""
        sweep = self._sweep
        sweep.restore(self._checkpoints[0])
        while (status := self._follow()) != HOLDS:
            if sweep.limit is not None:
                return sweep.give_up(sweep.limit)
            if status == STUCK and not sweep.dropped:
                return sweep.stuck(0)
            outcome = self._overcome(sweep.event)
            if outcome is not None:
                return outcome
            self._save()
        return None

    def _follow(self) -> int:
        """Advances the narrow beam as far as it gets.

        Checkpoints cost time, so they are dense only near obstacles.
        """
        sweep = self._sweep
        stride = CHECKPOINT_EVERY
        growth = 2
        while True:
            status = sweep.advance_to(
                min(sweep.event + stride, self._end), NARROW, self._budget, self._scale
            )
            if status == HOLDS and sweep.event < self._end:
                self._save()
                stride = min(growth * stride, LONGEST_STRIDE)
            elif status == STUCK and sweep.dropped and stride > CHECKPOINT_EVERY:
                # Repeat the last stretch in short strides, to have checkpoints near the obstacle.
                self._checkpoints.pop()
                sweep.restore(self._checkpoints[-1])
                stride = CHECKPOINT_EVERY
                growth = 1
            else:
                return status

    def _overcome(self, obstacle: int) -> Stuck | Undecided | None:
        """Gets past an event (None), proves that the key has no linearization, or hits a limit."""
        sweep = self._sweep
        last = self._checkpoints[-1]
        turn = 0
        limit = None
        later_violation = None
        while limit is None and self._budget.left >= 0:
            spent_before = sweep.spent
            status = self._widen(obstacle, turn)
            if status == HOLDS:
                return None
            if status == STUCK and not sweep.dropped:
                return sweep.stuck(0)
            limit = sweep.limit
            steps = FIRST_STEPS * GROWTH**turn
            # Nothing else can refute the key, so the exact sweep gets most of the work.
            if self._all_states is None:
                steps = max(steps, GROWTH * (sweep.spent - spent_before))
            # Only the exact sweep can name just the values that were possible, so it goes first.
            stuck = self._refute_exactly(obstacle, steps) or self._refute_nearby(obstacle, turn)
            if stuck:
                return stuck
            later_violation = later_violation or self._look_ahead(last, turn)
            if later_violation and turn >= PATIENCE:
                break
            turn += 1
        return later_violation or self._give_up(last, obstacle, limit or self._budget.spent)

    def _give_up(self, last: Checkpoint, obstacle: int, reason: Statement) -> Undecided:
        """Leaves the key undecided at the obstacle, wherever the last attempt happened to stop."""
        self._sweep.restore(last)
        self._sweep.advance_to(obstacle, NARROW, Budget(math.inf), self._scale)
        return self._sweep.give_up(reason)

    def _widen(self, obstacle: int, turn: int) -> int:
        """Tries beams of similar cost: a wide one from nearby, narrower ones from further back."""
        for distance, checkpoint in enumerate(self._checkpoints_before(obstacle, turn)):
            level = turn - distance
            width = min(NARROW.width * GROWTH ** (level + 1), UNLIMITED)
            self._sweep.restore(checkpoint)
            status = self._sweep.advance_to(
                obstacle + 1, Precision(width, 2**level), self._budget, self._scale
            )
            if status == HOLDS:
                self._checkpoints = [
                    kept for kept in self._checkpoints if kept.event <= checkpoint.event
                ]
            if status != STUCK or not self._sweep.dropped:
                return status
        return STUCK

    def _refute_exactly(self, obstacle: int, steps: int) -> Stuck | None:
        """Continues the exact sweep toward the obstacle.

        Its checkpoint replaces those that it passes.
        """
        sweep = self._sweep
        checkpoints = self._checkpoints
        # Start from the latest checkpoint that is still exact.
        while len(checkpoints) > 1 and not checkpoints[1].dropped:
            del checkpoints[0]
        until = sweep.spent + steps
        sweep.restore(checkpoints[0])
        while self._budget.left >= 0:
            stop = checkpoints[1].event if len(checkpoints) > 1 else obstacle + 1
            status = sweep.advance_to(stop, EXACT, self._budget, self._scale, until - sweep.spent)
            if status != HOLDS or stop > obstacle:
                return sweep.stuck(0) if status == STUCK else None
            checkpoints[:2] = [sweep.save()]
        return None

    def _refute_nearby(self, obstacle: int, turn: int) -> Stuck | None:
        """Tries the sweeps that accept too much, from the finest to the coarsest."""
        if self._all_states is None:
            return None
        attempts = [(self._checkpoints[0], MERGED)]
        for checkpoint in self._checkpoints_before(obstacle, turn):
            if checkpoint.dropped:
                loose = self._sweep.loosen(checkpoint, self._all_states)
                attempts += [(loose, EXACT), (loose, MERGED)]
        for checkpoint, precision in attempts:
            if stuck := self._try_to_refute(checkpoint, obstacle + 1, precision, turn):
                return stuck
        return self._refute_one_value(obstacle, turn, self._all_states)

    def _refute_one_value(self, obstacle: int, turn: int, states: Sequence[int]) -> Stuck | None:
        """Tries a refutation that treats all values as one, except what the obstacle expects.

        Many values then cost no more than two.
        """
        sweep = self._sweep
        actions = sweep.subhistories.actions
        entry = sweep.events[obstacle] >> 1
        expected = [
            int(value)
            for value in (actions.equals[entry], actions.or_equals[entry])
            if value != ANY
        ]
        others = [state for state in states if state not in expected]
        if not expected or not others:
            return None
        with sweep.acting_as(_blur(sweep.subhistories, expected, others[0])):
            for checkpoint in self._checkpoints_before(obstacle, turn):
                loose = sweep.loosen(checkpoint, [*expected, others[0]])
                if stuck := self._try_to_refute(loose, obstacle + 1, MERGED, turn):
                    return replace(stuck, values=tuple(others))
        return None

    def _look_ahead(self, checkpoint: Checkpoint, turn: int) -> Stuck | None:
        """A violation in the rest of the key, whatever happened until a checkpoint."""
        if self._all_states is None:
            return None
        loose = self._sweep.loosen(checkpoint, self._all_states)
        return self._try_to_refute(loose, self._end, MERGED, turn)

    def _try_to_refute(
        self, checkpoint: Checkpoint, end: int, precision: Precision, turn: int
    ) -> Stuck | None:
        if self._budget.left < 0:
            return None
        self._sweep.restore(checkpoint)
        status = self._sweep.advance_to(
            end, precision, self._budget, self._scale, FIRST_STEPS * GROWTH**turn
        )
        return self._sweep.stuck(0) if status == STUCK else None

    def _checkpoints_before(self, obstacle: int, turn: int) -> Iterator[Checkpoint]:
        """Yields the checkpoints to which a turn goes back, nearest first.

        It stops at one that has dropped nothing, since going further back would gain nothing.
        """
        events = self._sweep.events
        # The obstacle is a completion, whose code is that of its invocation plus 1.
        invocation = int(np.argmax(events == events[obstacle] - 1))
        for distance in range(turn + 1):
            event = invocation - NEAREST * GROWTH**distance
            position = bisect_right(
                self._checkpoints, event, key=lambda checkpoint: checkpoint.event
            )
            checkpoint = self._checkpoints[max(position - 1, 0)]
            yield checkpoint
            if not checkpoint.dropped:
                return

    def _save(self) -> None:
        self._checkpoints.append(self._sweep.save())
        if len(self._checkpoints) > MAX_CHECKPOINTS:
            del self._checkpoints[1 : MAX_CHECKPOINTS // 2 : 2]


def _blur(subhistories: Subhistories, kept: Sequence[int], other: int) -> Subhistories:
    """Turns all values but the kept ones into `other`, so that every linearization stays valid.

    Equal values stay equal. Different ones may become equal, so a condition that the value differs
    from one of those is dropped.
    """

    def rename(codes: Int64, new: int) -> Int64:
        return np.where((codes >= 0) & ~isin(codes, kept), new, codes)

    actions = subhistories.actions
    blurred = replace(
        actions,
        equals=rename(actions.equals, other),
        or_equals=rename(actions.or_equals, other),
        differs=rename(actions.differs, ANY),
        effect=rename(actions.effect, other),
    )
    return replace(subhistories, actions=blurred)
