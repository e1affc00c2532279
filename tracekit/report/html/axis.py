"""The total order in which a page numbers the events."""

from collections.abc import Iterable
from functools import cache
from itertools import pairwise

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import (
    Rows,
    combine_codes,
    concat,
    factorize,
    inverse_permutation,
    order_by,
)
from tracekit.execution import Execution
from tracekit.history.intervals import READS
from tracekit.report.times import Times
from tracekit.trace.schema import Kind

MAX_ROUNDS = 40
"""Maximum rounds of correcting times by messages. After that, Lamport timestamps alone decide the
order."""
MAX_STEPS = 2_000_000
"""A small run gets more rounds for its reads, up to this many events in all rounds together."""


class Numbering:
    """All events of a run, numbered in the order of `in_order`. Get it through `execution.derive`.

    Attributes
    ----------
    rows: shape (n,): the trace row at each position.
    position: shape (n,): the position of each row.
    """

    def __init__(self, execution: Execution) -> None:
        times = execution.derive(Times)
        self.rows = _with_values_after_origins(execution, times, in_order(execution, times))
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
    if not _delay_effects(time, program.starts, sources, targets, 0, MAX_ROUNDS):
        time = np.zeros_like(time)

    rows: Rows = program.rows[order_by(time)]
    rank = inverse_permutation(rows)
    if (rank[edges.sources] < rank[edges.targets]).all():
        return rows
    clock = order.lamport(program.rows)
    is_unstamped = (clock == 0) & (execution.trace.kind[program.rows] != Kind.FAULT)
    clock[is_unstamped] = np.iinfo(np.int64).max
    return program.rows[order_by(time, clock, np.arange(len(clock)))]


def _with_values_after_origins(execution: Execution, times: Times, rows: Rows) -> Rows:
    """Moves each read behind the write that it saw, and each delivery behind its broadcast.

    A read with an earlier time than its write may be the very violation, so it stays where it is.
    """
    writes, reads = _find_reads_from(execution)
    if times.name:
        is_plausible = times.values[writes] <= times.values[reads]
        writes = writes[is_plausible]
        reads = reads[is_plausible]
    broadcasts, deliveries = _find_deliveries(execution)
    causes = concat(writes, broadcasts)
    effects = concat(reads, deliveries)
    rank = inverse_permutation(rows)
    if (rank[causes] < rank[effects]).all():
        return rows

    program = execution.program_order
    edges = execution.happens_before.with_guesses().edges()
    position = inverse_permutation(program.rows)
    sources = position[concat(edges.sources, causes)]
    targets = position[concat(edges.targets, effects)]
    # The gaps leave room for the events that move.
    place = rank[program.rows].astype(np.int64) * len(rows)
    rounds = min(len(sources) + 1, max(MAX_ROUNDS, MAX_STEPS // len(rows)))
    if not _delay_effects(place, program.starts, sources, targets, 1, rounds):
        return rows
    return program.rows[order_by(place)]


def _find_reads_from(execution: Execution) -> tuple[Rows, Rows]:
    """The rows of writes and of the responses that return them, for values written only once."""
    nothing = np.empty(0, np.int64)
    if "f" not in execution.trace:
        return nothing, nothing
    calls = execution.operations
    if calls.f is None or calls.f.texts is None or calls.invoked is None or calls.returned is None:
        return nothing, nothing
    is_read = np.isin(calls.f.array, [calls.f.code(name) for name in READS])
    writes = np.flatnonzero(~is_read & calls.invoked.filled)
    reads = np.flatnonzero(is_read & calls.returned.filled)
    values = np.where(is_read, calls.returned.array, calls.invoked.array)
    _, version = factorize(combine_codes(calls.keys[0], factorize(values)[1]))
    writes, reads = _pair_with_origin(version, writes, reads)
    return calls.row[writes], calls.completion[reads]


def _find_deliveries(execution: Execution) -> tuple[Rows, Rows]:
    """The rows of broadcasts and of their deliveries at other processes."""
    trace = execution.trace
    ids = trace.get("broadcast.message")
    if ids is None:
        return np.empty(0, np.int64), np.empty(0, np.int64)
    broadcasts = np.flatnonzero(trace.named("broadcast.broadcast") & ids.filled)
    deliveries = np.flatnonzero(trace.named("broadcast.deliver") & ids.filled)
    broadcasts, deliveries = _pair_with_origin(factorize(ids.array)[1], broadcasts, deliveries)
    is_remote = trace.process[broadcasts] != trace.process[deliveries]
    return broadcasts[is_remote], deliveries[is_remote]


def _pair_with_origin(codes: Rows, origins: Rows, uses: Rows) -> tuple[Rows, Rows]:
    """Pairs each use of a code with its origin, if it has exactly one."""
    counts = np.bincount(codes[origins], minlength=len(codes))
    uses = uses[counts[codes[uses]] == 1]
    origin = np.zeros(len(codes), np.int64)
    origin[codes[origins]] = origins
    return origin[codes[uses]], uses


def _delay_effects(
    time: Rows, starts: Rows, sources: Rows, targets: Rows, delay: int, rounds: int
) -> bool:
    """Raises times in place, until each target is at least `delay` after its source.

    Returns whether that took at most this many rounds. The times are in program order.
    """
    for _ in range(rounds):
        for start, end in pairwise(starts.tolist()):
            np.maximum.accumulate(time[start:end], out=time[start:end])
        late = time[sources] + delay > time[targets]
        if not late.any():
            return True
        np.maximum.at(time, targets[late], time[sources[late]] + delay)
    return False


def last_recorded(execution: Execution, present: NDArray[np.bool_]) -> Rows:
    """Shape (n,): the row of the latest value of each event's process at or before it, or -1."""
    program = execution.program_order
    positions = np.where(present[program.rows], np.arange(len(program.rows)), -1)
    np.maximum.accumulate(positions, out=positions)
    positions[positions < program.starts[execution.trace.process[program.rows]]] = -1
    out = np.empty(len(positions), np.int64)
    out[program.rows] = np.where(positions >= 0, program.rows[positions], -1)
    return out
