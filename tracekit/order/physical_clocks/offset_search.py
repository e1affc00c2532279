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

from tracekit.base.arrays import Int64
from tracekit.base.immutable import immutable

DRIFT_PPM = 250
"""How much faster or slower than true time a clock may run, in parts per million."""
MILLION = 1_000_000

MAX_STEPS = 6_000_000
"""The edges that one search may visit, which takes a second or two."""
STEPS_PER_TRY = 2000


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

    def solve(self, demands: Sequence[Demand]) -> Solution | Conflict:
        """Returns small offsets that meet the demands, and constant ones if there are any.

        Rounded times may overstate each lead by a tick, so a conflict must remain without that.
        Raises GaveUpError if the work is too much.
        """
        outcome: Solution | Conflict = {}
        for drift_ppm, slack_ns in ((0, 0), (DRIFT_PPM, 0), (DRIFT_PPM, self.tick_ns)):
            outcome = self._extend([], demands, drift_ppm, slack_ns)
            if not isinstance(outcome, Conflict):
                break
        return outcome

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
            drift += _drift(abs(int(self.time[row]) - int(self.time[other_row])), DRIFT_PPM)
        return lead.ns - drift >= other.ns

    def _extend(
        self, chosen: list[_Edge], demands: Sequence[Demand], drift_ppm: int, slack_ns: int
    ) -> Solution | Conflict:
        """Adds leads to the chosen ones until all demands are met."""
        solution = self._fit(chosen, drift_ppm)
        if isinstance(solution, Conflict):
            return solution
        demand = self._hardest_unmet(demands, solution, slack_ns)
        if demand is None:
            return solution

        conflicts = []
        for lead in demand:
            ends = (self._reading(lead.behind), self._reading(lead.ahead))
            edge = _Edge(*ends, lead.ns - slack_ns, (demand, lead))
            outcome = self._extend([*chosen, edge], demands, drift_ppm, slack_ns)
            # The other leads cannot help with a conflict in which this one plays no part.
            if not isinstance(outcome, Conflict) or demand not in outcome.demands:
                return outcome
            conflicts.append(outcome)

        needed = frozenset({demand}).union(*(conflict.demands for conflict in conflicts))
        example = conflicts[0] if conflicts else Conflict(needed)
        return Conflict(needed, example.leads, example.is_cycle)

    def _hardest_unmet(
        self, demands: Sequence[Demand], solution: Solution, slack_ns: int
    ) -> Demand | None:
        """Returns the unmet demand with the fewest leads, and among those the farthest from met."""
        leads = np.array([lead for demand in demands for lead in demand], np.int64).reshape(-1, 3)
        ahead, behind, needed = leads.T
        actual = self.offsets_at(ahead, solution) - self.offsets_at(behind, solution)
        shortfalls = iter((needed - slack_ns - actual).tolist())
        self.steps += STEPS_PER_TRY + 3 * len(leads)

        unmet = []
        for demand in demands:
            shortfall = min([next(shortfalls) for _ in demand], default=1)
            if shortfall > 0:
                unmet.append((len(demand), -shortfall, demand))
        return min(unmet)[-1] if unmet else None

    def _fit(self, chosen: list[_Edge], drift_ppm: int) -> Solution | Conflict:
        """Returns the smallest offsets that are not negative, by Bellman and Ford's algorithm."""
        readings = sorted({reading for edge in chosen for reading in (edge.start, edge.end)})
        edges = [*chosen, *_drift_edges(readings, drift_ppm)]
        offset = dict.fromkeys(readings, 0)
        raised_by: dict[Reading, _Edge] = {}

        last_raised = None
        for _ in readings:
            self.steps += len(edges)
            if self.steps > MAX_STEPS:
                raise GaveUpError
            last_raised = None
            for edge in edges:
                if offset[edge.start] + edge.ns > offset[edge.end]:
                    offset[edge.end] = offset[edge.start] + edge.ns
                    raised_by[edge.end] = edge
                    last_raised = edge.end
            if last_raised is None:
                break

        if last_raised is not None:
            return _trace_back(last_raised, raised_by)
        if self.limit_ns is not None and max(offset.values(), default=0) > self.limit_ns:
            return _trace_back(max(offset, key=offset.__getitem__), raised_by)
        return offset

    def _reading(self, row: int) -> Reading:
        return Reading(int(self.source[row]), int(self.time[row]))


def _drift(span_ns: int, drift_ppm: int) -> int:
    """Returns how much an offset may change within some time, rounded up."""
    return -(-span_ns * drift_ppm // MILLION)


def _drift_edges(readings: Sequence[Reading], drift_ppm: int) -> list[_Edge]:
    """Keeps the offsets at each source's sorted readings close to each other."""
    forward = [
        _Edge(earlier, later, -_drift(later.time - earlier.time, drift_ppm))
        for earlier, later in pairwise(readings)
        if earlier.source == later.source
    ]
    return [*forward, *(_Edge(edge.end, edge.start, edge.ns) for edge in reversed(forward))]


def _trace_back(reading: Reading, raised_by: dict[Reading, _Edge]) -> Conflict:
    """Collects the leads that raised an offset: the cycle among them, or else their whole path."""
    visited: list[Reading] = []
    while reading in raised_by and reading not in visited:
        visited.append(reading)
        reading = raised_by[reading].start
    is_cycle = reading in visited
    if is_cycle:
        visited = visited[visited.index(reading) :]
    choices = [choice for one in visited if (choice := raised_by[one].choice)]
    demands = frozenset(demand for demand, _ in choices)
    return Conflict(demands, tuple(lead for _, lead in choices), is_cycle)
