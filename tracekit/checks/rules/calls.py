"""The work of every history: a client's call is owed a definite response."""

from __future__ import annotations

import re
from collections.abc import Iterator

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, unique
from tracekit.base.words import count, shorten
from tracekit.checks.rules.work import Wait, Work, chronology_of
from tracekit.execution import Execution
from tracekit.history.operations import Outcome
from tracekit.trace.trace import Trace

ERROR = "error"
NOT_SERVED = re.compile(
    r"(?i)time.?out|timed.?out|deadline|unavail|not.?avail|unreach|connect|leader|quorum|primary"
    r"|read.?only|no.?route|\bdown\b"
)
"""Finds the errors of failed calls that say nothing about the data, unlike that of a failed cas."""
MAX_ERRORS = 2


def find_work(execution: Execution) -> Iterator[Work]:
    """Yields the calls as the service owes them, and as each client waits for them."""
    yield _find_unserved(execution)
    if (execution.operations.completion < 0).any():
        yield _find_hanging(execution)


def _find_unserved(execution: Execution) -> Work:
    """All calls wait in one line, so one definite response to any client is progress."""
    trace = execution.trace
    calls = execution.operations
    order = execution.derive(chronology_of)
    is_definite = calls.outcome == Outcome.OK
    failed = np.flatnonzero(calls.outcome == Outcome.FAIL)
    is_definite[failed] = ~_were_not_served(trace, calls.completion[failed])

    # Histories keep calls that never return, so only those since the last response count.
    is_owed = ~is_definite & order.are_after(calls.row, order.last(calls.completion[is_definite]))
    owed = np.flatnonzero(is_owed)
    counts = is_definite | is_owed

    def describe(piece: int) -> Wait:
        attempts = order.sort(calls.row[owed])
        ends = order.sort(calls.completion[owed][calls.completion[owed] >= 0])
        notes = [(_describe_outcomes(len(attempts), len(ends)), int(attempts[0]))]
        clients = [trace.processes[code] for code in unique(calls.process[owed])]
        return Wait(
            "No call was served",
            [*notes, *describe_errors(trace, ends)],
            clients,
            retries=_in_turn(execution, attempts, ends),
        )

    closed = np.where(is_definite, calls.completion, -1)
    owner = calls.process[counts].astype(np.int64)
    return Work("call", "a call", calls.row[counts], closed[counts], owner, describe)


def _find_hanging(execution: Execution) -> Work:
    """A client hangs if its last call neither returns nor times out."""
    calls = execution.operations
    order = execution.derive(chronology_of)
    rank = order.rank[calls.row]
    latest = np.full(len(execution.trace.processes), -1)
    np.maximum.at(latest, calls.process, rank)
    hangs = (calls.completion < 0) & (rank == latest[calls.process])
    counts = hangs | (calls.outcome == Outcome.OK)
    opened = calls.row[counts]
    closed = calls.completion[counts]
    owner = calls.process[counts].astype(np.int64)

    def describe(piece: int) -> Wait:
        client = execution.trace.processes[owner[piece]]
        call = int(opened[piece])
        note = (f"{client} made a call that neither returned nor timed out.", call)
        served = owner[(closed >= 0) & order.are_after(opened, call)]
        overtaken = int(np.bincount(served).max(initial=0))
        return Wait(f"{client} got no response", [note], [client], overtaken=overtaken)

    return Work(
        "client", "a call", opened, closed, owner, describe, queue=owner, may_be_abandoned=True
    )


def _were_not_served(trace: Trace, rows: Int64) -> Bool:
    errors = trace.get(ERROR)
    if errors is None or errors.texts is None:
        return np.zeros(len(rows), np.bool_)
    codes = errors.array[rows]
    distinct = unique(codes[codes >= 0]).tolist()
    return isin(codes, [code for code in distinct if NOT_SERVED.search(errors.text(code))])


def _in_turn(execution: Execution, attempts: Int64, ends: Int64) -> Int64:
    """One attempt of each round, since many clients that fail together have tried only once."""
    rank = execution.derive(chronology_of).rank
    ended = np.searchsorted(rank[ends], rank[attempts])
    most_at_once = int((np.arange(1, len(attempts) + 1) - ended).max())
    return attempts[:: max(most_at_once, 1)]


def _describe_outcomes(calls: int, ended: int) -> str:
    made = f"Clients made {count(calls, 'call')} since"
    if not ended:
        return f"{made}, without any response."
    if ended == calls:
        return f"{made}, and each failed or timed out."
    return f"{made}: {ended:,} failed or timed out, and {calls - ended:,} got no response."


def describe_errors(trace: Trace, rows: Int64) -> Iterator[tuple[str, int]]:
    """The most frequent error texts, without regard to their numbers."""
    errors = trace.get(ERROR)
    if errors is None or errors.texts is None:
        return
    rows = rows[errors.filled[rows]]
    codes, which = np.unique(errors.array[rows], return_inverse=True)
    shapes = np.array([re.sub(r"\d+", "", shorten(errors.text(code))) for code in codes.tolist()])
    _, firsts, counts = np.unique(shapes[which], return_index=True, return_counts=True)
    for shape in np.lexsort((firsts, -counts))[:MAX_ERRORS]:
        row = int(rows[firsts[shape]])
        calls = count(int(counts[shape]), "call")
        yield f"{calls} ended with: {shorten(str(errors.at(row)))}", row
