"""Orders the events of a process that is in several logs, none of which records `seq`."""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import (
    Int64,
    combine_codes,
    factorize,
    inverse_permutation,
    order_by,
    unique,
)
from tracekit.base.statements import Assumed
from tracekit.errors import TracekitError
from tracekit.trace.provenance.guesses import VIOLATION, Alternative, Guess
from tracekit.trace.schema import CAUSE, NEMESIS, Kind
from tracekit.trace.trace import Trace, without_columns

CONCATENATE = "concatenate the files in order"
MERGE = "add --order times to merge the files by time"


def number_by_time(
    run: Trace, logs: Sequence[Trace], shared: Sequence[str], *, may_overlap: bool = False
) -> Trace:
    """Counts `seq` anew for the `shared` processes, given the concatenation of the logs.

    Each log keeps its own order.

    may_overlap: whether the user says that a process wrote its logs side by side.

    Raises TracekitError TK208 if the times do not give one order.
    """
    log_of_row = np.repeat(np.arange(len(logs)), [len(log) for log in logs])
    by_process = order_by(run.process, log_of_row, run.seq)
    starts = np.searchsorted(run.process[by_process], np.arange(len(run.processes) + 1))
    seq = run.seq.copy()
    doubts = []
    for name in shared:
        code = run.process_code(name)
        rows = by_process[starts[code] : starts[code + 1]]
        order, tied = _order(run, rows, log_of_row[rows], logs, may_overlap)
        seq[rows] = inverse_permutation(order)
        if len(tied):
            doubts.append(_doubt_ties(run, int(tied[0])))
    merged = replace(run, seq=seq, inferred=(*run.inferred, *doubts[:1]))
    merged = without_columns(merged, (CAUSE,))  # It refers to the old numbers.
    return _with_distinct_calls(merged, log_of_row)


def _order(
    run: Trace, rows: Int64, log: Int64, logs: Sequence[Trace], may_overlap: bool
) -> tuple[Int64, Int64]:
    """Returns the order of one process's rows, which are sorted by `log`.

    It also returns the rows whose order is in doubt, as another log has the same time.
    """
    name = run.processes[run.process[rows[0]]]
    cuts = np.flatnonzero(np.diff(log)) + 1
    paths = [logs[number].path or "a trace" for number in log[[0, *cuts]]]
    time = run.get("time_ns")
    if time is None or not time.filled[rows].all():
        if name == NEMESIS and run.run.is_described:  # Each log has the faults of its own server.
            return np.arange(len(rows)), rows[:0]
        raise _unordered(name, paths, "events without a time or a `seq`", CONCATENATE)

    # A clock that steps back must not reorder a log's lines.
    own_times = [np.maximum.accumulate(times) for times in np.split(time.array[rows], cuts)]
    times = np.concatenate(own_times)
    middles = np.concatenate(
        [np.full(len(own), own[0] + (own[-1] - own[0]) // 2) for own in own_times]
    )
    order = order_by(times, middles)
    turns = np.flatnonzero(np.diff(log[order]))
    is_tie = np.diff(times[order])[turns] == 0
    if name == NEMESIS or (len(turns) == len(cuts) and np.diff(middles[order])[turns].all()):
        return order, rows[:0]
    if may_overlap:
        return order, rows[order[turns[is_tie]]]

    # Only calls that do not overlap can show that the logs have one client, and not two with the
    # same name.
    if is_tie.any() or not _is_one_call_at_a_time(run.kind[rows[order]]):
        raise _unordered(name, paths, "times that overlap, and no `seq`", MERGE)
    return order, rows[:0]


def _doubt_ties(run: Trace, row: int) -> Guess:
    """Returns the guess that keeps an arbitrary order of two events from causing a violation."""
    name = run.processes[run.process[row]]
    evidence = f"another log of {name} has an event at the same time as {run.place(row)}"
    advice = "log finer times, or write all lines of a process to one file"
    other = Alternative("they are in another order", evidence, advice, reverses=(VIOLATION,))
    chosen = "events with equal times are ordered log by log"
    return Guess(Assumed.READER, chosen, "assumed", advice, [other])


def _is_one_call_at_a_time(kinds: NDArray[np.int8]) -> bool:
    begins = kinds[np.isin(kinds, (Kind.INVOKE, Kind.OK, Kind.FAIL, Kind.INFO))] == Kind.INVOKE
    return bool(begins.any() and np.diff(begins).all())


def _with_distinct_calls(run: Trace, log_of_row: Int64) -> Trace:
    """Keeps the values of `op` apart if each log has counted its own calls."""
    op = run.get("op")
    if op is None or op.texts is not None:
        return run
    calls = combine_codes(run.process, factorize(op.array)[1])
    calls_by_log = combine_codes(log_of_row, factorize(calls)[1])
    begins = op.filled & (run.kind == Kind.INVOKE)
    if len(unique(calls[begins])) == len(unique(calls_by_log[begins])):
        return run
    return replace(
        run, columns={**run.columns, "op": replace(op, stored_values=factorize(calls_by_log)[1])}
    )


def _unordered(process: str, paths: Sequence[str], found: str, step: str) -> TracekitError:
    return TracekitError(
        "TK208",
        f"process {process} is in several logs, and nothing orders its events",
        at=", ".join(paths[:5]),
        found=found,
        help=f"if it is one process, {step}; otherwise give each process its own name",
    )
