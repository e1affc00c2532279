"""The one order in which a page counts all events."""

from __future__ import annotations

from collections.abc import Iterable
from functools import cache
from itertools import pairwise

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Rows, order_by
from tracekit.execution import Execution
from tracekit.report.times import Times
from tracekit.trace.schema import Kind

ROUNDS = 40
"""How often moments are corrected by what messages say, before Lamport's timestamps decide alone."""


class Numbering:
    """All events of a run in the order of `in_order`; ask through `execution.derive`.

    Attributes
    ----------
    rows: shape (n,): the trace's row at each place. place: the place of each row.
    """

    def __init__(self, execution: Execution) -> None:
        self.rows = in_order(execution, execution.derive(Times))
        self.place = np.empty_like(self.rows)
        self.place[self.rows] = np.arange(len(self.rows))
        self.row_of = cache(execution.trace.find)

    def places(self, events: Iterable[str]) -> Rows:
        """The places of events by their names, without those that the run does not have."""
        return self.place[[row for row in map(self.row_of, events) if row is not None]]


def in_order(execution: Execution, times: Times) -> Rows:
    """All rows, causes before their effects, and otherwise as time has it.

    Clocks may contradict messages: a receive counts as no earlier than its send. Events of a cycle of messages stand in
    the order of time. O(n log n).
    """
    program, order = execution.program_order, execution.happens_before
    place = np.empty(len(program.rows), np.int64)
    place[program.rows] = np.arange(len(program.rows))
    edges = order.edges()
    sources, targets = place[edges.sources], place[edges.targets]
    moment = np.where(times.present, times.values, times.origin)[program.rows]
    for _ in range(ROUNDS):
        for start, end in pairwise(program.starts.tolist()):
            np.maximum.accumulate(moment[start:end], out=moment[start:end])
        late = moment[sources] > moment[targets]
        if not late.any():
            break
        np.maximum.at(moment, targets[late], moment[sources[late]])
    else:
        moment = np.zeros_like(moment)
    rows: Rows = program.rows[order_by(moment)]
    rank = np.empty_like(rows)
    rank[rows] = np.arange(len(rows))
    if (rank[edges.sources] < rank[edges.targets]).all():
        return rows
    clock = order.lamport(program.rows)
    clock[(clock == 0) & (execution.trace.kind[program.rows] != Kind.FAULT)] = np.iinfo(np.int64).max
    return program.rows[order_by(moment, clock, np.arange(len(clock)))]


def last_recorded(execution: Execution, present: NDArray[np.bool_]) -> Rows:
    """Shape (n,): the row of the last event at the same process, itself included, that has a value; -1: none."""
    program = execution.program_order
    places = np.where(present[program.rows], np.arange(len(program.rows)), -1)
    np.maximum.accumulate(places, out=places)
    places[places < program.starts[execution.trace.process[program.rows]]] = -1
    out = np.empty(len(places), np.int64)
    out[program.rows] = np.where(places >= 0, program.rows[places], -1)
    return out
