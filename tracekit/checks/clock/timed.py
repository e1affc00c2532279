"""The events with a timestamp, and what lies between each and the previous one at its process."""

from dataclasses import replace
from functools import cached_property

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, unique
from tracekit.base.immutable import immutable
from tracekit.checks.clock.convention import is_convention
from tracekit.checks.rules.gaps import whole_run
from tracekit.execution import Execution, transient
from tracekit.kernels.engine import kernels
from tracekit.order.program import ProgramOrder
from tracekit.trace.schema import Kind


@immutable
class Timed:
    """Timestamps in program order.

    Attributes
    ----------
    program: the program order.
    present: shape (n,): which rows have a timestamp.
    before: shape (n,): the row of the previous timestamp at the same process; -1 if there is none.
    missed: shape (n,): how many events since then have no timestamp or fall in a gap in `seq`.
    restarted: shape (n,): whether the process crashed or restarted since then.
    absent: how many zeros were treated as missing timestamps.
    """

    program: ProgramOrder
    present: Bool
    before: Int64
    missed: Int64
    restarted: Bool
    absent: int = 0

    @classmethod
    def of(cls, execution: Execution, present: Bool) -> Timed:
        """Links the rows in `present`. O(n)."""
        trace = execution.trace
        program = execution.program_order
        n = len(execution.trace)
        before = np.empty(n, np.int64)
        missed = np.zeros(n, np.int64)
        restarted = np.zeros(n, np.bool_)
        kernels("order.clocks", work=n).timed(
            program.walk, trace.process, trace.seq, trace.kind, present, before, missed, restarted
        )
        return cls(program, present, before, missed, restarted)

    @classmethod
    def known(cls, execution: Execution, present: Bool, clock: Int64, zero: Bool) -> Timed:
        """Like `of`, but drops zeros that mean "no timestamp".

        For vectors, `clock` is the own component. O(n).
        """
        faults = execution.trace.kind == Kind.FAULT
        present = present & ~faults
        if (present | faults).all():
            timed = execution.derive(_every_event)
        else:
            timed = cls.of(execution, present)
        zeros = _absent_zeros(timed, clock, zero & present, execution.trace.process)
        if not zeros.any():
            return timed
        return replace(cls.of(execution, present & ~zeros), absent=int(zeros.sum()))

    def without(self, execution: Execution, lines: Bool) -> Timed:
        """The same timestamps without some lines that are not events, and so leave no gap. O(n)."""
        timed = Timed.of(execution, self.present & ~lines)
        rows = self.program.rows
        so_far = np.empty(len(rows), np.int64)
        so_far[rows] = np.cumsum(lines[rows])
        first = rows[self.program.starts[execution.trace.process]]
        earlier = np.where(timed.before >= 0, so_far[timed.before], so_far[first] - lines[first])
        return replace(
            timed, missed=np.maximum(timed.missed - (so_far - earlier), 0), absent=self.absent
        )

    def not_advancing(self, clock: Int64) -> Int64:
        """The rows whose `clock` is not above that of the previous timestamp. O(n)."""
        rows = np.flatnonzero(clock <= clock[self.before])
        return rows[self.before[rows] >= 0]

    @property
    def count(self) -> int:
        """How many events have a timestamp."""
        return int(np.count_nonzero(self.present))

    @property
    def rows(self) -> Int64:
        """The rows with a timestamp, one process after another in program order. O(n)."""
        return self.program.rows[self.present[self.program.rows]]

    @property
    def next(self) -> Bool:
        """Which events directly follow the previous timestamp, with no known gap or restart."""
        follows: Bool = self.present & (self.before >= 0) & (self.missed == 0) & ~self.restarted
        return follows

    @cached_property
    def first(self) -> Int64:
        """The first row with a timestamp of each process."""
        return np.flatnonzero(self.present & (self.before < 0))


@transient
def _every_event(execution: Execution) -> Timed:
    """Shared by all clocks that are recorded at every event but the faults."""
    return Timed.of(execution, execution.trace.kind != Kind.FAULT)


def may_have_learned(execution: Execution) -> Bool:
    """Shape (n,): events that may have received a message whose send is unknown."""
    trace = execution.trace
    messages = execution.messages
    sends = len(messages.sends) or len(whole_run(execution).messages.sends)
    if not sends and not (messages.send_of >= 0).any():
        return np.ones(len(trace), np.bool_)
    learned: Bool = (trace.kind == Kind.RECEIVE) & (messages.send_of < 0)
    learned[messages.uncertain] = True  # A later copy may carry more than the earliest one.
    return learned


def _absent_zeros(timed: Timed, clock: Int64, zero: Bool, process: NDArray[np.int32]) -> Bool:
    """Shape (n,): the zeros that mean "no timestamp".

    There are none unless the recording clearly shows it.

    A zero after a positive timestamp is either a lost clock, which then counts up from zero, or an
    absent value, after which the clock resumes where it was. Zeros count as absent if the clock
    clearly tends to resume.
    """
    none = np.zeros(len(clock), np.bool_)
    if not zero.any():
        return none
    _, left, right = zeros_between(timed, zero, process)
    # Consecutive zeros count once, because a clock that was reset may stay at zero for a long time.
    resumed = len(unique(left[clock[right] >= clock[left]]))
    lost = len(unique(left[clock[right] < clock[left]]))
    return zero & timed.present if is_convention(resumed, lost) else none


def zeros_between(
    timed: Timed, zero: Bool, process: NDArray[np.int32]
) -> tuple[Int64, Int64, Int64]:
    """The rows of the zeros that lie between two other timestamps of their process.

    It also returns the rows of those two.
    """
    rows = timed.rows
    is_zero = zero[rows]
    zeros = np.flatnonzero(is_zero)
    others = np.flatnonzero(~is_zero)
    after = np.searchsorted(others, zeros)
    inside = (after > 0) & (after < len(others))
    at = rows[zeros[inside]]
    after = after[inside]
    left = rows[others[after - 1]]
    right = rows[others[after]]
    same = (process[left] == process[at]) & (process[right] == process[at])
    return at[same], left[same], right[same]
