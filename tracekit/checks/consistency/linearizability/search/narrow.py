"""A beam search for one key that has too many configurations to follow them all.

It follows those that take the fewest steps, and saves a checkpoint every few events. If they all fail, it backs up and
follows more until it gets past that point, limited only by the budget. It reports a violation only if no configuration
was dropped on the way.
"""

from __future__ import annotations

from collections import deque

from tracekit.base.arrays import Int64
from tracekit.base.immutable import immutable_value
from tracekit.checks.consistency.findings import Undecided
from tracekit.checks.consistency.linearizability.search.sweep import UNLIMITED_WIDTH, Stuck, Sweep
from tracekit.execution import Budget
from tracekit.kernels import linearizability_configurations as sets
from tracekit.kernels import linearizability_search as layout
from tracekit.kernels import linearizability_transitions as moves

BEAM_WIDTH, GROWTH = 16, 4
"""The initial beam width, and the factor by which the width and the distance to back up grow after each failure."""

CHECKPOINT_EVERY, MAX_CHECKPOINTS = 16, 256
"""The events between checkpoints, and the number of checkpoints kept. If backing up that far is not enough, the
search follows everything from the last event before which nothing was dropped.
"""


@immutable_value
class Checkpoint:
    """A checkpoint of a sweep, with the `slots` of its open operations and the `rows` of its configurations."""

    progress: Int64
    work: Int64
    slots: Int64
    rows: Int64

    @classmethod
    def of(cls, sweep: Sweep) -> Checkpoint:
        """Copies everything that the sweep will change."""
        progress, work = sweep.progress.copy(), sweep.work.copy()
        pending = work[: progress[layout.PENDING]]
        rows = sweep.configs[progress[layout.SIDE], : progress[layout.COUNT]].copy()
        return cls(progress, work, sweep.actions[pending, moves.SLOT], rows)

    def restore(self, sweep: Sweep) -> None:
        """Resets the sweep to this checkpoint."""
        sweep.progress[:], sweep.work[:] = self.progress, self.work
        sweep.actions[self.work[: len(self.slots)], moves.SLOT] = self.slots
        sweep.configs[self.progress[layout.SIDE], : len(self.rows)] = self.rows
        sweep.configs[:, :, [sets.BUCKET, sets.HEAD]] = 0


def follow(sweep: Sweep, budget: Budget, scale: int) -> Stuck | Undecided | None:
    """Judges the only key of a sweep. Returns None if it is linearizable."""
    end, most, back, farthest = int(sweep.keys[0, layout.END_EVENT]), BEAM_WIDTH, 1, 0
    whole, checkpoints = Checkpoint.of(sweep), deque[Checkpoint](maxlen=MAX_CHECKPOINTS)
    while True:
        place = min(int(sweep.progress[layout.EVENT]) + CHECKPOINT_EVERY, end)
        sweep.keys[0, layout.END_EVENT], sweep.progress[layout.MOST] = place, most
        status, reason = sweep.advance(budget, scale)
        if reason is not None:
            return sweep.give_up(reason)
        if status == layout.VIOLATED:
            if not sweep.progress[layout.CUT]:
                return sweep.stuck(0)
            farthest, back, most = max(farthest, place), back * GROWTH, most * GROWTH
            if back < len(checkpoints):
                checkpoints = deque(list(checkpoints)[:-back], MAX_CHECKPOINTS)
                checkpoints[-1].restore(sweep)
            else:
                checkpoints.clear()
                whole.restore(sweep)
                most = UNLIMITED_WIDTH
            continue
        if place == end:
            return None
        sweep.progress[layout.KEY], sweep.progress[layout.STAGE] = 0, 1  # Resume the key where it stopped.
        if not sweep.progress[layout.CUT]:
            whole = Checkpoint.of(sweep)
            checkpoints.clear()
        else:
            checkpoints.append(Checkpoint.of(sweep))
        if place > farthest + back * CHECKPOINT_EVERY:
            most, back = BEAM_WIDTH, 1
