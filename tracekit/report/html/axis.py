"""The total order in which a page numbers the events."""

from __future__ import annotations

from collections.abc import Iterable
from functools import cache
from itertools import pairwise

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Rows, inverse_permutation, order_by
from tracekit.execution import Execution
from tracekit.report.times import Times
from tracekit.trace.schema import Kind

MAX_ROUNDS = 40
"""Maximum rounds of correcting times by messages. After that, Lamport timestamps alone decide the
order."""


class Numbering:
    """All events of a run, numbered in the order of `in_order`. Get it through `execution.derive`.

    Attributes
    ----------
    rows: shape (n,): the trace row at each position.
    position: shape (n,): the position of each row.
    """

    def __init__(self, execution: Execution) -> None:
        self.rows = in_order(execution, execution.derive(Times))
        self.position = inverse_permutation(self.rows)
        self.row_of = cache(execution.trace.find)

    def positions(self, events: Iterable[str]) -> Rows:
        """The positions of the named events. Names that are not in the run are skipped."""
        return self.position[[row for row in map(self.row_of, events) if row is not None]]


def in_order(execution: Execution, times: Times) -> Rows:
    """Sorts all rows so that causes precede their effects, and otherwise by time. O(n log n).

    Clocks may contradict messages, so a receive counts as no earlier than its send. Events on a
    cycle of messages are sorted by time.
    """
    program = execution.program_order
    order = execution.happens_before.with_guesses()
    position = inverse_permutation(program.rows)
    edges = order.edges()
    sources = position[edges.sources]
    targets = position[edges.targets]
    time = np.where(times.present, times.values, times.origin)[program.rows]
    for _ in range(MAX_ROUNDS):
        for start, end in pairwise(program.starts.tolist()):
            np.maximum.accumulate(time[start:end], out=time[start:end])
        late = time[sources] > time[targets]
        if not late.any():
            break
        np.maximum.at(time, targets[late], time[sources[late]])
    else:
        time = np.zeros_like(time)

    rows: Rows = program.rows[order_by(time)]
    rank = inverse_permutation(rows)
    if (rank[edges.sources] < rank[edges.targets]).all():
        return rows
    clock = order.lamport(program.rows)
    is_unstamped = (clock == 0) & (execution.trace.kind[program.rows] != Kind.FAULT)
    clock[is_unstamped] = np.iinfo(np.int64).max
    return program.rows[order_by(time, clock, np.arange(len(clock)))]


def last_recorded(execution: Execution, present: NDArray[np.bool_]) -> Rows:
    """Shape (n,): the row of the latest value of each event's process at or before it, or -1."""
    program = execution.program_order
    positions = np.where(present[program.rows], np.arange(len(program.rows)), -1)
    np.maximum.accumulate(positions, out=positions)
    positions[positions < program.starts[execution.trace.process[program.rows]]] = -1
    out = np.empty(len(positions), np.int64)
    out[program.rows] = np.where(positions >= 0, program.rows[positions], -1)
    return out
