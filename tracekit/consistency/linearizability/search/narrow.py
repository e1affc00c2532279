"""One key of which too much is possible to follow it all: the likely configurations, and more where these fail.

Likely are those that take the fewest steps. The sweep keeps how it stood at some events; where all configurations fail,
it goes back and follows more of them, until it is past that place. How many depends on the budget alone. Nothing is
called wrong where anything was left out before.
"""

from __future__ import annotations

from collections import deque

from tracekit.base.arrays import Int64
from tracekit.base.immutable import immutable_value
from tracekit.consistency.findings import Undecided
from tracekit.consistency.linearizability.search.sweep import ENOUGH, Stuck, Sweep
from tracekit.execution import Budget
from tracekit.kernels import linearizability_configurations as sets
from tracekit.kernels import linearizability_search as layout
from tracekit.kernels import linearizability_transitions as moves

NARROW, MORE = 16, 4
"""Configurations that are followed at first. Where all of them fail, the sweep follows so many times as many, and goes
back so many times as far."""

EVERY, KEPT = 16, 256
"""Events between two stages, and how many stages it can go back. Where these do not suffice, it follows everything from
the last event on before which nothing was left out."""


@immutable_value
class Stage:
    """How a sweep stood between two events. slots: those of the operations open there. rows: its configurations."""

    progress: Int64
    work: Int64
    slots: Int64
    rows: Int64

    @classmethod
    def of(cls, sweep: Sweep) -> Stage:
        """A copy of what the sweep will change."""
        progress, work = sweep.progress.copy(), sweep.work.copy()
        pending = work[: progress[layout.PENDING]]
        rows = sweep.configs[progress[layout.SIDE], : progress[layout.COUNT]].copy()
        return cls(progress, work, sweep.actions[pending, moves.SLOT], rows)

    def restore(self, sweep: Sweep) -> None:
        """Lets the sweep go on from here."""
        sweep.progress[:], sweep.work[:] = self.progress, self.work
        sweep.actions[self.work[: len(self.slots)], moves.SLOT] = self.slots
        sweep.configs[self.progress[layout.SIDE], : len(self.rows)] = self.rows
        sweep.configs[:, :, [sets.BUCKET, sets.HEAD]] = 0


def follow(sweep: Sweep, budget: Budget, scale: int) -> Stuck | Undecided | None:
    """Judges the one key of a sweep; None: it has a linearization."""
    end, most, back, farthest = int(sweep.keys[0, layout.END_EVENT]), NARROW, 1, 0
    whole, stages = Stage.of(sweep), deque[Stage](maxlen=KEPT)
    while True:
        place = min(int(sweep.progress[layout.EVENT]) + EVERY, end)
        sweep.keys[0, layout.END_EVENT], sweep.progress[layout.MOST] = place, most
        status, reason = sweep.advance(budget, scale)
        if reason is not None:
            return sweep.left(reason)
        if status == layout.VIOLATED:
            if not sweep.progress[layout.CUT]:
                return sweep.stuck(0)
            farthest, back, most = max(farthest, place), back * MORE, most * MORE
            if back < len(stages):
                stages = deque(list(stages)[:-back], KEPT)
                stages[-1].restore(sweep)
            else:
                stages.clear()
                whole.restore(sweep)
                most = ENOUGH
            continue
        if place == end:
            return None
        sweep.progress[layout.KEY], sweep.progress[layout.STAGE] = 0, 1  # the key goes on where it stood
        if not sweep.progress[layout.CUT]:
            whole = Stage.of(sweep)
            stages.clear()
        else:
            stages.append(Stage.of(sweep))
        if place > farthest + back * EVERY:
            most, back = NARROW, 1
