"""The work of PBFT: a request that reaches a replica is owed its execution."""

from collections.abc import Iterator

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin
from tracekit.base.words import count, listed
from tracekit.checks.pbft.messages import OF_VIEWS
from tracekit.checks.rules.pieces import choose_owners, find_named, name_processes, read_keys
from tracekit.checks.rules.work import MIN_RETRIES, OPEN, Wait, Work, chronology_of, lacks_line
from tracekit.execution import Execution
from tracekit.trace.schema import Kind

EXECUTIONS = ("pbft.execute", "smr.apply")


def find_work(execution: Execution) -> Iterator[Work]:
    """Yields all requests as one line, since they are executed in one order."""
    trace = execution.trace
    requests = _find_honest(execution, "pbft.request")
    requests = requests[trace.kind[requests] != Kind.SEND]
    # A read-only or repeated request gets a reply without an execution.
    closings = _find_honest(execution, *EXECUTIONS, "pbft.reply")
    closed = execution.derive(chronology_of).first_after(requests, closings)
    is_owed = closed == OPEN
    if is_owed.any() and len(closings):
        is_owed &= _are_new(execution, requests, requests[is_owed])
    counts = is_owed | (closed != OPEN)
    verbs = (*EXECUTIONS, "apply")
    yield Work(
        kind="execution",
        piece="a request",
        opened=requests[counts],
        closed=closed[counts],
        owner=choose_owners(trace, requests[counts], closings),
        describe=lambda piece: _describe(execution, requests[is_owed]),
        undescribed=lacks_line(trace, closings, "a replica executes a request", *verbs),
        ended_by=(*verbs, "pbft.reply"),
    )


def _find_honest(execution: Execution, *names: str) -> Int64:
    """The events with these names, except those of Byzantine replicas and of their messages."""
    trace = execution.trace
    rows = find_named(execution, *names)
    is_faulty = isin(trace.process[rows], [trace.process_code(name) for name in trace.byzantine])
    peer = trace.get("peer")
    if peer is not None and peer.texts is not None:
        faulty = [code for code in map(peer.code, trace.byzantine) if code >= 0]
        is_faulty |= isin(peer.array[rows], faulty) & (trace.kind[rows] == Kind.RECEIVE)
    return rows[~is_faulty]


def _are_new(execution: Execution, requests: Int64, unserved: Int64) -> Bool:
    """Which requests are not just late copies of executed ones."""
    executions = _find_honest(execution, *EXECUTIONS)
    for field in ("pbft.digest", "pbft.sequence"):
        asked, executed = read_keys(execution.trace, field, requests, executions)
        # The digests of batches match no request.
        if 2 * isin(executed, asked[asked >= 0]).sum() > len(executed):
            return (asked >= 0) & ~isin(asked, executed)
    keep_coming = np.bincount(execution.trace.process[unserved]).max() >= MIN_RETRIES
    view_changes = _find_view_changes(execution, int(unserved[0]))
    return np.full(len(requests), keep_coming or len(view_changes) > 1)


def _find_view_changes(execution: Execution, since: int) -> Int64:
    """The first event about each view that replicas have tried to enter since an event."""
    rows = _find_honest(execution, *OF_VIEWS)
    rows = rows[execution.derive(chronology_of).are_after(rows, since)]
    [views] = read_keys(execution.trace, "pbft.view", rows)
    return rows[np.sort(np.unique(views, return_index=True)[1])]


def _describe(execution: Execution, owed: Int64) -> Wait:
    replicas = name_processes(execution.trace, owed)
    requests = "a request" if len(owed) == 1 else f"requests {len(owed):,} times"
    notes = [(f"{listed(replicas)} received {requests} since.", int(owed[0]))]
    changes = _find_view_changes(execution, int(owed[0]))
    if len(changes):
        notes.append((f"The replicas began {count(len(changes), 'view change')}.", int(changes[0])))
    return Wait("No request was executed", notes, replicas, retries=changes)
