"""The scope of a question about global states.

It is a window of an execution, and the order that its cuts must respect.
"""

import time
from bisect import bisect_left
from collections.abc import Mapping
from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Int32, Int64
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.order.cuts import Cut
from tracekit.order.happens_before import HappensBefore
from tracekit.order.physical_clocks.synchronised import CHUNK, Synchronised
from tracekit.trace.schema import Kind

MAX_COMPONENTS = 50_000_000
"""The limit on relevant events times processes, for storing the order among those events."""


@immutable
class Scope:
    """The consistent cuts from `low` to `high`, under happens-before and optionally the clocks.

    Attributes
    ----------
    low, high: consistent cuts.
    clocks: the synchronized clocks; None for happens-before alone.
    limit: how many cuts may be enumerated.
    ends: the deadline, on the monotonic clock.
    """

    order: HappensBefore
    low: Cut
    high: Cut
    limit: int
    ends: float
    clocks: Synchronised | None = None

    @classmethod
    def of(
        cls,
        order: HappensBefore,
        within: tuple[Cut, Cut] | None,
        limit: int,
        budget_s: float,
        clocks: Synchronised | None = None,
    ) -> Scope:
        """The scope between two cuts, or of the whole execution.

        Raises
        ------
        ValueError: if the first cut is not below the second, or if they belong to another
            execution.
        """
        low, high = within or (Cut.of(order, {}), Cut.whole(order))
        if low.order is not order or high.order is not order or not low <= high:
            raise ValueError(
                "a window is two cuts of this execution, with the first contained in the second"
            )
        scope = cls(order, low, high, limit, time.monotonic() + budget_s, clocks)
        return replace(scope, low=scope.smallest_above(low.counts), high=scope.largest_below(high))

    @property
    def empty(self) -> bool:
        """Whether the scope has no consistent cut."""
        return not self.low <= self.high

    @property
    def words(self) -> str:
        """The suffix that names the clocks in a method's description; empty without clocks."""
        return "" if self.clocks is None else f"; {self.clocks.words}"

    def frontiers(self, rows: Int64) -> Int64:
        """Like `HappensBefore.frontiers`, in the scope's order."""
        return self.order.frontiers(rows) if self.clocks is None else self.clocks.frontiers(rows)

    def smallest_above(self, counts: Int64) -> Cut:
        """The smallest consistent cut that contains this many events of each process."""
        last = self._last(counts)
        return Cut(self.order, np.maximum(counts, self.frontiers(last).max(axis=0, initial=0)))

    def largest_below(self, cut: Cut) -> Cut:
        """The largest consistent cut within the given one."""
        if self.clocks is None:
            return cut.largest_below()

        # The events whose past lies in the cut form a prefix of each process, so bisection finds
        # them.
        def needs_more(row: int) -> bool:
            return bool((self.frontiers(np.array([row]))[0] > cut.counts).any())

        counts = [
            bisect_left(self.order.program.of_process(p), True, hi=most, key=needs_more)
            for p, most in enumerate(cut.counts.tolist())
        ]
        return Cut.of(self.order, counts)

    def sure(self) -> Scope:
        """The part of the scope in which every event's past is known."""
        counts = self.high.counts.copy()
        rows = self.order.unordered
        np.minimum.at(counts, self.order.trace.process[rows], self.order.program.index[rows])
        return replace(self, high=self.largest_below(Cut(self.order, counts)))

    def _last(self, counts: Int64) -> Int64:
        rows = Cut(self.order, counts).last
        last: Int64 = rows[self.order.trace.kind[rows] != Kind.FAULT]
        return last

    def relevant(self, changes: Mapping[int, NDArray[np.bool_]]) -> RelevantEvents | Statement:
        """The events that change something, with their order; or the reason why there are too many.

        changes: for each process, which states differ from the previous one. O(k p) for k events,
            or O(k p^2) with clocks.
        """
        processes = len(self.low.counts)
        states = []
        rows = []
        for p, (low, high) in enumerate(
            zip(self.low.counts.tolist(), self.high.counts.tolist(), strict=True)
        ):
            if p in changes:
                at = low + 1 + np.flatnonzero(changes[p][low + 1 : high + 1])
            else:
                at = np.empty(0, np.int64)
            states.append(np.concatenate([[low], at]).astype(np.int64))
            rows.append(self.order.program.of_process(p)[at - 1])

        every = np.concatenate(rows)
        if len(every) * processes > MAX_COMPONENTS:
            return Statement(
                Why.MEMORY,
                f"{len(every):,} events of {processes:,} processes change the expression, "
                f"more than {MAX_COMPONENTS // processes:,}; try a window",
            )

        needs = np.empty((len(every), processes), np.int32)
        for begin in range(0, len(every), CHUNK):
            past = self.frontiers(every[begin : begin + CHUNK])
            for p in range(processes):
                needs[begin : begin + CHUNK, p] = np.searchsorted(
                    states[p][1:], past[:, p], side="right"
                )
        starts = np.concatenate([[0], np.cumsum([len(some) for some in rows])]).astype(np.int64)
        return RelevantEvents(self, tuple(states), every, starts, needs)


@immutable
class RelevantEvents:
    """The events of a scope that a question depends on.

    The other events can be ignored: a cut of these events is consistent exactly if some consistent
    cut of all events contains just those of them.

    Attributes
    ----------
    states: for each process, the state before its first relevant event, and then the state after
        each.
    rows, starts: their rows, sorted by process and program order, and where each process begins.
    needs: int32, shape (k, processes): the vector timestamp of each, counting only relevant events.
    """

    scope: Scope
    states: tuple[Int64, ...]
    rows: Int64
    starts: Int64
    needs: Int32

    def cut(self, counts: Int64) -> Cut:
        """The smallest consistent cut with this many relevant events of each process."""
        some = np.flatnonzero(counts > 0)
        last = self.rows[self.starts[some] + counts[some] - 1]
        past = self.scope.frontiers(last).max(axis=0, initial=0)
        return Cut(self.scope.order, np.maximum(past, self.scope.low.counts))

    def counts_of(self, cut: Cut) -> Int64:
        """The number of relevant events of each process in a cut of the scope."""
        held = [
            np.searchsorted(s[1:], n, side="right")
            for s, n in zip(self.states, cut.counts.tolist(), strict=True)
        ]
        return np.array(held, np.int64)
