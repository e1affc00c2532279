"""The events that have a timestamp, each with what lies between it and the one before it at its process."""

from __future__ import annotations

from dataclasses import replace
from functools import cached_property

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, unique
from tracekit.base.immutable import immutable
from tracekit.checks.clock.convention import clear
from tracekit.execution import Execution
from tracekit.kernels.engine import kernels
from tracekit.order.program import ProgramOrder
from tracekit.trace.schema import Kind


@immutable
class Timed:
    """Timestamps in program order.

    Attributes
    ----------
    program: program order.
    present: shape (n,): which rows have a timestamp.
    before: shape (n,): the row with the timestamp before, at the same process; -1 where there is none.
    missed: shape (n,): how many events since then have no timestamp, or are not in the recording: a gap in `seq`.
    restarted: shape (n,): whether the process crashed or restarted since then.
    absent: how many timestamps of zero were taken for none.
    """

    program: ProgramOrder
    present: Bool
    before: Int64
    missed: Int64
    restarted: Bool
    absent: int = 0

    @classmethod
    def of(cls, execution: Execution, present: Bool) -> Timed:
        """O(n)."""
        trace, program, n = execution.trace, execution.program_order, len(execution.trace)
        before, missed, restarted = np.empty(n, np.int64), np.zeros(n, np.int64), np.zeros(n, np.bool_)
        kernels("clocks", work=n).timed(
            program.walk, trace.process, trace.seq, trace.kind, present, before, missed, restarted
        )
        return cls(program, present, before, missed, restarted)

    @classmethod
    def known(cls, execution: Execution, present: Bool, clock: Int64, zero: Bool) -> Timed:
        """Without the timestamps of zero that mean none. clock: shape (n,); of vectors the own component. O(n)."""
        present = present & (execution.trace.kind != Kind.FAULT)
        timed = execution.derive(_every_event) if present.all() else cls.of(execution, present)
        zeros = _absent_zeros(timed, clock, zero & present, execution.trace.process)
        return replace(cls.of(execution, present & ~zeros), absent=int(zeros.sum())) if zeros.any() else timed

    @property
    def count(self) -> int:
        """How many events have a timestamp."""
        return int(np.count_nonzero(self.present))

    @property
    def rows(self) -> Int64:
        """The rows with a timestamp, process after process in program order. O(n)."""
        return self.program.rows[self.present[self.program.rows]]

    @property
    def next(self) -> Bool:
        """Which events are, as far as is known, the very next after the timestamp before; without a restart between."""
        follows: Bool = self.present & (self.before >= 0) & (self.missed == 0) & ~self.restarted
        return follows

    @cached_property
    def first(self) -> Int64:
        """The first row of each process that has one."""
        return np.flatnonzero(self.present & (self.before < 0))


def _every_event(execution: Execution) -> Timed:
    """Computed once for all clocks that every event has."""
    return Timed.of(execution, np.ones(len(execution.trace), np.bool_))


def may_have_learned(execution: Execution) -> Bool:
    """Shape (n,): events that may have received a message of which no send is known."""
    trace, messages = execution.trace, execution.messages
    if not len(messages.sends) and not (messages.send_of >= 0).any():
        return np.ones(len(trace), np.bool_)
    learned: Bool = (trace.kind == Kind.RECEIVE) & (messages.send_of < 0)
    learned[messages.uncertain] = True  # a later copy than the earliest brought what its sender learned in between
    return learned


def _absent_zeros(timed: Timed, clock: Int64, zero: Bool, process: NDArray[np.int32]) -> Bool:
    """Shape (n,): timestamps of zero that mean: no timestamp. None, unless the recording says so by itself.

    A zero after a positive timestamp is either a clock that was lost, which then counts on from zero, or an absent
    value, after which the clock goes on where it was. Zeros are taken as absent where that is clearly the rule.
    """
    none = np.zeros(len(clock), np.bool_)
    if not zero.any():
        return none
    rows = timed.rows
    is_zero = zero[rows]
    places, others = np.flatnonzero(is_zero), np.flatnonzero(~is_zero)
    after = np.searchsorted(others, places)
    inside = (after > 0) & (after < len(others))
    at, after = rows[places[inside]], after[inside]
    left, right = rows[others[after - 1]], rows[others[after]]
    same = (process[left] == process[at]) & (process[right] == process[at])
    # Zeros in a row are one case: a clock that was reset once may stand at zero for long.
    resumed = len(unique(left[same & (clock[right] >= clock[left])]))
    lost = len(unique(left[same & (clock[right] < clock[left])]))
    return zero & timed.present if clear(resumed, lost) else none
