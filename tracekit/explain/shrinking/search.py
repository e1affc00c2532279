"""Removes events while the violation stays, by delta debugging."""

from collections.abc import Callable, Iterable
from dataclasses import KW_ONLY, dataclass

import numpy as np

from tracekit.base.arrays import Bool, Int64, factorize, isin, order_by, unique
from tracekit.execution import STEPS_PER_SECOND, Budget, Execution
from tracekit.explain.shrinking.target import Target, cost, select
from tracekit.order.messages.matching import Messages, Origin, may_deduce
from tracekit.trace.trace import Trace

Progress = Callable[[str, int, int], None]

MAX_GROUPS = 32
"""How many sorts of events, and how many processes, are tried as a whole."""


class OutOfBudgetError(Exception):
    """The next attempt would cost more than is left."""


@dataclass
class Search:
    """The smallest set of events so far that shows the violation.

    Attributes
    ----------
    call: shape (n,): a number for each event, which an invocation shares with its completion. They
        go together.
    unit: shape (n,): the same, except that a send also shares it with its receives.
    pinned: shape (n,): the events that must stay.
    rows: shape (n,): the row of each event in the original.
    original: the messages that order the original.
    """

    _: KW_ONLY
    target: Target
    budget: Budget
    progress: Progress
    trace: Trace
    call: Int64
    unit: Int64
    pinned: Bool
    rows: Int64
    original: Messages

    @classmethod
    def of(
        cls,
        target: Target,
        trace: Trace,
        budget: Budget,
        progress: Progress,
        execution: Execution,
        pinned: list[int],
    ) -> Search:
        """Starts with all events.

        execution: that of the original, which has the same rows as the trace.
        """
        call = np.arange(len(trace))
        operations = execution.operations
        send_of = execution.happens_before.messages.send_of
        paired = (operations.invoke >= 0) & (operations.completion >= 0)
        call[operations.completion[paired]] = operations.invoke[paired]
        unit = np.where(send_of >= 0, send_of, call)
        return cls(
            target=target,
            budget=budget,
            progress=progress,
            trace=trace,
            call=call,
            unit=unit,
            pinned=isin(call, call[pinned]),
            rows=np.arange(len(trace)),
            original=execution.happens_before.messages,
        )

    def guess(self, masks: Iterable[Bool]) -> bool:
        """Goes on with the first of some sets of events that shows the violation.

        Returns whether there is one.
        """
        return self._attempt(self.pinned) or any(
            self._attempt(self._whole_units(mask)) for mask in masks
        )

    def is_shown_by_all(self) -> bool:
        """Whether all the events that are left show the violation."""
        self._announce(1.0)
        return self.target.is_in(self.trace, self.budget)

    def run(self) -> bool:
        """Shrinks `trace`.

        Returns whether it is minimal, which is that no single event or call can be removed.
        """
        try:
            self._drop_groups()
            self._drop_chunks()
            self.unit = self.call
            while self._drop_runs_of(1):
                pass
        except OutOfBudgetError, KeyboardInterrupt:
            return False
        return True

    def _attempt(self, kept: Bool) -> bool:
        """Goes on with fewer events if they show the violation."""
        kept = kept | self.pinned
        if kept.all():
            return False
        self._announce(np.count_nonzero(kept) / len(kept))
        self.budget.take(len(self.trace))
        fewer = select(self.trace, kept)
        if not self.target.is_in(fewer, self.budget):
            return False
        if self._invents_links(fewer, self.rows[kept]):
            return False
        self.trace = fewer
        self.rows = self.rows[kept]
        self.call = self.call[kept]
        self.unit = self.unit[kept]
        self.pinned = self.pinned[kept]
        return True

    def _invents_links(self, events: Trace, rows: Int64) -> bool:
        """Whether a send is the only one to fit a receive just because the others were removed."""
        if self.original.identified or not may_deduce(self.original.trace):
            return False
        edges = Execution(self.target.marked(events)).happens_before.edges()
        is_new = self.original.send_of[rows[edges.targets]] != rows[edges.sources]
        return bool((is_new & (edges.origin == Origin.DEDUCED)).any())

    def _announce(self, share: float) -> None:
        """Reports progress before a share of the events is tested.

        Raises `OutOfBudgetError` if that costs too much.
        """
        if self.budget.left * STEPS_PER_SECOND < cost(self.trace, share):
            raise OutOfBudgetError
        allowance = round(self.budget.seconds * STEPS_PER_SECOND)
        self.progress(f"shrinking {len(self.trace):,} events", self.budget.steps, allowance)

    def _whole_units(self, some: Bool) -> Bool:
        return isin(self.unit, self.unit[some | self.pinned])

    def _drop_groups(self) -> None:
        """Tries dropping the run's end, each sort of event and each process, largest first."""
        if self.pinned.any():
            self._attempt(
                self._whole_units(np.arange(len(self.trace)) <= np.flatnonzero(self.pinned)[-1])
            )
        for codes_of in (_sorts, lambda trace: trace.process.astype(np.int64)):
            codes = codes_of(self.trace)
            left = np.ones(len(self.trace), np.bool_)
            distinct, group = factorize(codes)
            largest_first = order_by(-np.bincount(group, minlength=len(distinct)))
            for code in largest_first[:MAX_GROUPS].tolist():
                is_dropped = isin(self.unit, self.unit[group[left] == code])
                kept = ~is_dropped | self._whole_units(self.pinned)
                if self._attempt(kept):
                    left[left] = kept

    def _drop_chunks(self) -> None:
        size = len(self._free_units())
        while size > 1:
            size = min((size + 1) // 2, max(len(self._free_units()) // 2, 1))
            self._drop_runs_of(size)

    def _free_units(self) -> Int64:
        return unique(self.unit[~self._whole_units(self.pinned)])

    def _drop_runs_of(self, size: int) -> bool:
        """Tries to remove each run of that many units, from the end.

        Returns whether any was removed.
        """
        units = self._free_units()
        before = len(self.trace)
        for end in range(len(units), 0, -size):
            self._attempt(~isin(self.unit, units[max(end - size, 0) : end]))
        return len(self.trace) < before


def _sorts(trace: Trace) -> Int64:
    """A code for each event's name, or else for its function or kind."""
    codes = trace.kind.astype(np.int64)
    for number, name in enumerate(("f", "name"), 1):
        column = trace.get(name)
        if column is not None and column.texts is not None:
            codes = np.where(column.filled, column.array.astype(np.int64) + (number << 32), codes)
    return codes
