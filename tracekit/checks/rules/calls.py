"""The work of every history: a client's call is owed a definite response."""

import re
from collections.abc import Iterator
from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, Int64, combine_codes, factorize, isin, order_by, unique
from tracekit.base.words import count, shorten
from tracekit.checks.rules.pieces import are_followed, read_keys
from tracekit.checks.rules.work import NO_EVENT, Wait, Work, chronology_of
from tracekit.english.calls import MAY_REFUSE
from tracekit.english.outcomes import NOT_SERVED
from tracekit.execution import Execution
from tracekit.history.operations import Outcome
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

ERROR = "error"
MAX_ERRORS = 2
RESPONSES = ("ok", "fail", "info")


def find_work(execution: Execution) -> Iterator[Work]:
    """Yields the calls as the service owes them, and as each client waits for them."""
    trace = execution.trace
    calls = execution.operations
    is_refused = calls.outcome == Outcome.FAIL
    is_refused[is_refused] = ~_match(trace, ERROR, calls.completion[is_refused], NOT_SERVED)
    is_definite = (calls.outcome == Outcome.OK) | is_refused
    yield _find_unserved(execution, is_definite)

    # Other failures may be proper responses too, but a run that ends in many has not earned a pass.
    is_unexplained = is_refused.copy()
    is_unexplained[is_refused] = ~_match(trace, "f", calls.row[is_refused], MAY_REFUSE)
    is_served = is_definite & ~is_unexplained
    if is_unexplained.any() and _ends_worse(execution, is_served):
        yield replace(_find_unserved(execution, is_served), may_be_abandoned=True)
    if (calls.completion < 0).any():
        yield _find_hanging(execution)


def _ends_worse(execution: Execution, is_served: Bool) -> bool:
    """Whether the last series of unserved calls is over twice as long as any earlier one."""
    rank = execution.derive(chronology_of).rank[execution.operations.row]
    served = np.flatnonzero(is_served[order_by(rank)])
    lengths = np.diff(served, prepend=-1, append=len(is_served)) - 1
    return bool(lengths[-1] > 2 * lengths[:-1].max(initial=1))


def _find_unserved(execution: Execution, is_definite: Bool) -> Work:
    """Returns all calls as one line, in which a definite response to any client is progress."""
    trace = execution.trace
    calls = execution.operations
    order = execution.derive(chronology_of)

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
            failures=ends,
            is_of_clients=True,
            advice="If these failures are intended, end the run with a call that succeeds.",
        )

    closed = np.where(is_definite, calls.completion, -1)
    owner = calls.process[counts].astype(np.int64)
    return Work(
        kind="call",
        piece="a call",
        opened=calls.row[counts],
        closed=closed[counts],
        owner=owner,
        describe=describe,
        ended_by=RESPONSES,
    )


def _find_hanging(execution: Execution) -> Work:
    """Returns the calls in one line for each request id of a client, or else for each client.

    The last call of a line hangs if it neither returns nor times out. Earlier ones were given up.
    """
    trace = execution.trace
    calls = execution.operations
    order = execution.derive(chronology_of)
    [request] = read_keys(trace, "op", calls.row)
    queue = factorize(combine_codes(calls.process, request))[1]
    rank = order.rank[calls.row]
    latest = np.full(len(calls), -1)
    np.maximum.at(latest, queue, rank)
    hangs = (calls.completion < 0) & (rank == latest[queue])
    stops = np.flatnonzero(trace.is_kind(Kind.CRASH, Kind.RESTART))
    hangs[hangs] = ~are_followed(execution, calls.row[hangs], stops)
    counts = hangs | (calls.outcome == Outcome.OK)
    opened = calls.row[counts]
    closed = calls.completion[counts]
    owner = calls.process[counts].astype(np.int64)

    def describe(piece: int) -> Wait:
        client = trace.processes[owner[piece]]
        call = int(opened[piece])
        notes = [(f"{client} made a call that neither returned nor timed out.", call)]
        served = owner[(closed >= 0) & order.are_after(opened, call)]
        overtaken = int(np.bincount(served).max(initial=0))
        wait = Wait(f"{client} got no response", notes, [client], overtaken=overtaken)
        if owner[piece] not in served:
            return wait
        others = f"Of {count(len(calls), 'call')}, {int(hangs.sum()):,} did not end."
        return replace(
            wait,
            missing=f"A call of {client} got no response",
            notes=[*notes, (others, NO_EVENT)],
            request=call,
            advice="If a call can end in another way, describe that line (=> fail or => info).",
        )

    return Work(
        kind="client",
        piece="a call",
        opened=opened,
        closed=closed,
        owner=owner,
        describe=describe,
        queue=queue[counts],
        may_be_abandoned=True,
    )


def _match(trace: Trace, field: str, rows: Int64, pattern: re.Pattern[str]) -> Bool:
    """Which events have a string in a field in which the pattern is found."""
    column = trace.get(field)
    if column is None or column.texts is None:
        return np.zeros(len(rows), np.bool_)
    codes = column.array[rows]
    distinct = unique(codes[codes >= 0]).tolist()
    return isin(codes, [code for code in distinct if pattern.search(column.text(code))])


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
