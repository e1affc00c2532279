"""Orders the events of a process that is in several logs, none of which records `seq`."""

from __future__ import annotations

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
from tracekit.errors import TracekitError
from tracekit.trace.schema import NEMESIS, Kind
from tracekit.trace.trace import Trace


def number_by_time(run: Trace, logs: Sequence[Trace], shared: Sequence[str]) -> Trace:
    """Counts `seq` anew for the `shared` processes, given the concatenation of the logs.

    Each log keeps its own order.

    Raises TracekitError TK208 if the times do not give one order.
    """
    log_of_row = np.repeat(np.arange(len(logs)), [len(log) for log in logs])
    by_process = order_by(run.process, log_of_row, run.seq)
    starts = np.searchsorted(run.process[by_process], np.arange(len(run.processes) + 1))
    seq = run.seq.copy()
    for name in shared:
        code = run.process_code(name)
        rows = by_process[starts[code] : starts[code + 1]]
        seq[rows] = inverse_permutation(_order(run, rows, log_of_row[rows], logs))
    return _with_distinct_calls(replace(run, seq=seq), log_of_row)


def _order(run: Trace, rows: Int64, log: Int64, logs: Sequence[Trace]) -> Int64:
    """Returns the order of one process's rows, which are sorted by `log`."""
    name = run.processes[run.process[rows[0]]]
    cuts = np.flatnonzero(np.diff(log)) + 1
    paths = [logs[number].path or "a trace" for number in log[[0, *cuts]]]
    time = run.get("time_ns")
    if time is None or not time.filled[rows].all():
        if name == NEMESIS and run.run.is_described:  # Each log has the faults of its own server.
            return np.arange(len(rows))
        raise _unordered(name, paths, "events without a time or a `seq`")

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
        return order

    # Only calls that do not overlap can show that the logs have one client, and not two with the
    # same name.
    if is_tie.any() or not _is_one_call_at_a_time(run.kind[rows[order]]):
        raise _unordered(name, paths, "times that overlap, and no `seq`")
    return order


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
        run, columns={**run.columns, "op": op.replace(values=factorize(calls_by_log)[1])}
    )


def _unordered(process: str, paths: Sequence[str], found: str) -> TracekitError:
    return TracekitError(
        "TK208",
        f"process {process} is in several logs, and nothing orders its events",
        at=", ".join(paths[:5]),
        found=found,
        help=(
            "if it is one process, concatenate the files in order; "
            "otherwise give each process its own name"
        ),
    )
