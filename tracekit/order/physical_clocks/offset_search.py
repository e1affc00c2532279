"""Finds offsets between clocks that meet some demands, or proves that there are none.

A violation that compares two clocks goes away only if one of them was far enough ahead::

    web1   |-write 2-|                         |-read 2-|
    web2           9 ms |-read 1-|   |-write 3-| 9 ms

The first read is right only if web2's clock was 9 ms ahead of web1's. That is a *lead*. The second
read needs the opposite lead, so no offsets explain both. A witness with several such comparisons
makes a *demand*: at least one of its leads must be true.

Leads are difference constraints, whose smallest solution is given by longest paths. There is none
if the leads form a cycle with a positive sum. `OffsetSearch.solve` starts with no lead, picks a
demand that the solution does not meet, and tries each of its leads in turn.

Clocks drift, so a source has one offset for each time that a lead names, and neighboring offsets
may differ by `DRIFT_PPM` of the time between them. A cycle passes each stretch of time at least
twice, which loosens it by twice that rate.
"""

from collections.abc import Sequence
from itertools import pairwise
from typing import NamedTuple

import numpy as np

from tracekit.base.arrays import Int64, order_by
from tracekit.base.immutable import immutable

DRIFT_PPM = 250
"""How much faster or slower than true time a clock may run, in parts per million."""
MILLION = 1_000_000

MAX_STEPS = 6_000_000
"""The edges that one search may visit, which takes a second or two."""
STEPS_PER_TRY = 500
MAX_CHOICES = 400
"""Each choice is a level of recursion."""


class Reading(NamedTuple):
    """A time as one source recorded it."""

    source: int
    time: int


class Lead(NamedTuple):
    """Says that the clock of the row `ahead` was at least `ns` ahead of that of the row `behind`."""

    ahead: int
    behind: int
    ns: int


Demand = tuple[Lead, ...]
"""At least one of these leads is true."""


@immutable
class Conflict:
    """Proof that no offsets meet some demands.

    Attributes
    ----------
    demands: those that the proof needs.
    leads: one choice of leads that cannot all be true.
    is_cycle: whether they contradict each other. Otherwise they add up to more than the limit.
    """

    demands: frozenset[Demand]
    leads: tuple[Lead, ...] = ()
    is_cycle: bool = True


class GaveUpError(Exception):
    """The search has used up `MAX_STEPS`."""


class _Edge(NamedTuple):
    """Says that the offset at `end` exceeds that at `start` by at least `ns`."""

    start: Reading
    end: Reading
    ns: int
    choice: tuple[Demand, Lead] | None = None


Solution = dict[Reading, int]
"""How far its source's clock was ahead at some readings."""


class OffsetSearch:
    """Searches for the offsets of one run's clocks.

    Parameters
    ----------
    source, time: shape (n,): the source and the recorded time of each row.
    limit_ns: how far two clocks may differ; None if nothing limits that.
    tick_ns: the precision of the times.
    """

    def __init__(self, source: Int64, time: Int64, limit_ns: int | None, tick_ns: int) -> None:
        self.source = source
        self.time = time
        self.limit_ns = limit_ns
        self.tick_ns = tick_ns
        self.steps = 0
        # Each allows more than the one before. Rounded times may overstate a lead by a tick.
        self._allowances = [(0, 0), (DRIFT_PPM, 0), (DRIFT_PPM, tick_ns)]

    def solve(self, demands: Sequence[Demand]) -> Solution | Conflict:
        """Returns small offsets that meet the demands, and constant ones if there are any.

        Each call must repeat the demands of the last. Raises GaveUpError if the work is too much.
        """
        if () in demands:
            return Conflict(frozenset({()}))
        # Settling one pair of sources before the next keeps conflicts near the choices behind them.
        self._demands = sorted(demands, key=self._rank)
        self._ranks = np.array([self._rank(demand) for demand in self._demands])
        self._leads = np.array([lead for demand in self._demands for lead in demand], np.int64)
        self._first_leads = np.cumsum([0, *map(len, self._demands[:-1])])
        while True:
            self._drift_ppm, self._slack_ns = self._allowances[0]
            outcome = self._extend([])
            if not isinstance(outcome, Conflict) or len(self._allowances) == 1:
                return outcome
            del self._allowances[0]

    def offsets_at(self, rows: Int64, solution: Solution) -> Int64:
        """Returns how far each row's clock was ahead, interpolating between the known offsets."""
        offsets = np.zeros(len(rows), np.int64)
        for source in {reading.source for reading in solution}:
            known = sorted((at.time, ns) for at, ns in solution.items() if at.source == source)
            # Floats are exact only for the differences.
            first_time, first_offset = known[0]
            times, changes = (np.array(known) - known[0]).T
            is_own = self.source[rows] == source
            change = np.interp(self.time[rows[is_own]] - first_time, times, changes)
            offsets[is_own] = first_offset + np.rint(change).astype(np.int64)
        return offsets

    def implies(self, lead: Lead, other: Lead) -> bool:
        """Whether the other lead is true whenever the first is, however the clocks drift."""
        drift = 0
        for row, other_row in ((lead.ahead, other.ahead), (lead.behind, other.behind)):
            if self.source[row] != self.source[other_row]:
                return False
            drift += _drift(abs(int(self.time[row]) - int(self.time[other_row])))
        return lead.ns - drift >= other.ns

    def _rank(self, demand: Demand) -> int:
        """Demands without a choice come first, and then those that involve only early sources."""
        sources = (self.source[row] for lead in demand for row in (lead.ahead, lead.behind))
        return int(max(sources)) if len(demand) > 1 else -1

    def _extend(self, chosen: list[_Edge]) -> Solution | Conflict:
        """Adds leads to the chosen ones until all demands are met."""
        solution = self._fit(chosen)
        if isinstance(solution, Conflict):
            return solution
        demand = self._next_unmet(solution)
        if demand is None:
            return solution

        conflicts = []
        for lead in demand:
            ends = (self._reading(lead.behind), self._reading(lead.ahead))
            outcome = self._extend(
                [*chosen, _Edge(*ends, lead.ns - self._slack_ns, (demand, lead))]
            )
            # The other leads cannot help with a conflict in which this one plays no part.
            if not isinstance(outcome, Conflict) or demand not in outcome.demands:
                return outcome
            conflicts.append(outcome)

        needed = frozenset().union(*(conflict.demands for conflict in conflicts))
        return Conflict(needed, conflicts[0].leads, conflicts[0].is_cycle)

    def _next_unmet(self, solution: Solution) -> Demand | None:
        """Returns the unmet demand of the lowest rank that is farthest from being met."""
        ahead, behind, needed = self._leads.T
        actual = self.offsets_at(ahead, solution) - self.offsets_at(behind, solution)
        shortfall = np.minimum.reduceat(needed - self._slack_ns - actual, self._first_leads)
        unmet = np.flatnonzero(shortfall > 0)
        if not len(unmet):
            return None
        first = order_by(self._ranks[unmet], -shortfall[unmet])[0]
        return self._demands[int(unmet[first])]

    def _fit(self, chosen: list[_Edge]) -> Solution | Conflict:
        """Returns the smallest offsets that are not negative, by Bellman and Ford's algorithm."""
        readings = sorted({reading for edge in chosen for reading in (edge.start, edge.end)})
        edges = [*chosen, *_drift_edges(readings)]
        offset = dict.fromkeys(readings, 0)
        raised_by: dict[Reading, _Edge] = {}
        self.steps += STEPS_PER_TRY

        while True:
            self.steps += len(edges)
            if self.steps > MAX_STEPS or len(chosen) > MAX_CHOICES:
                raise GaveUpError
            last_raised = None
            for edge in edges:
                if offset[edge.start] + edge.ns > offset[edge.end]:
                    offset[edge.end] = offset[edge.start] + edge.ns
                    raised_by[edge.end] = edge
                    last_raised = edge.end
            if last_raised is None:
                break
            if (conflict := _trace_back(last_raised, raised_by)).is_cycle:
                return conflict

        if self.limit_ns is not None and max(offset.values(), default=0) > self.limit_ns:
            return _trace_back(max(offset, key=offset.__getitem__), raised_by)
        return offset

    def _reading(self, row: int) -> Reading:
        """Without drift, one offset stands for all times of a source."""
        return Reading(int(self.source[row]), int(self.time[row]) if self._drift_ppm else 0)


def _drift(span_ns: int) -> int:
    """Returns how much an offset may change within some time, rounded up."""
    return -(-span_ns * DRIFT_PPM // MILLION)


def _drift_edges(readings: Sequence[Reading]) -> list[_Edge]:
    """Keeps the offsets at each source's sorted readings close to each other."""
    forward = [
        _Edge(earlier, later, -_drift(later.time - earlier.time))
        for earlier, later in pairwise(readings)
        if earlier.source == later.source
    ]
    return [*forward, *(_Edge(edge.end, edge.start, edge.ns) for edge in reversed(forward))]


def _trace_back(reading: Reading, raised_by: dict[Reading, _Edge]) -> Conflict:
    """Collects the leads that raised an offset: the cycle among them, or else their whole path."""
    visited: dict[Reading, int] = {}
    while reading in raised_by and reading not in visited:
        visited[reading] = len(visited)
        reading = raised_by[reading].start
    is_cycle = reading in visited
    path = list(visited)[visited.get(reading, 0) :]
    choices = [choice for one in path if (choice := raised_by[one].choice)]
    demands = frozenset(demand for demand, _ in choices)
    return Conflict(demands, tuple(lead for _, lead in choices), is_cycle)
