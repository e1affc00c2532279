"""Names the servers and faults involved in violations other than a wrong read.

These are violations about lost writes, queues, locks and transactions.

It uses only `replica.server` and the recorded faults, and says what happened when, but not what led
to what.
"""

from collections.abc import Sequence

import numpy as np

from tracekit.analysis.causes.calls import server_at, time_at
from tracekit.analysis.causes.disturbances import Disturbances
from tracekit.analysis.causes.nearby_faults import NearbyFaults, Remark
from tracekit.base.arrays import Int64, order_by
from tracekit.base.words import listed
from tracekit.checks.consistency.history import History, history_of, transactional
from tracekit.checks.consistency.tally import is_tally
from tracekit.checks.durability.losses import find_losses
from tracekit.checks.rules.witness import operation_at
from tracekit.execution import Execution
from tracekit.history.operations import Outcome
from tracekit.results import Cause, Violation
from tracekit.trace.trace import Trace

MAX_NAMED = 3


def name_responders(violation: Violation, execution: Execution) -> Cause | None:
    """Returns who answered a violation's calls; None if that is unrecorded or adds nothing."""
    history = execution.derive(history_of)
    calls = _find_answered_calls(violation, execution)
    if violation.culprit not in calls:
        return None
    culprit = calls[violation.culprit]
    response = history.row(culprit, completed=True)
    server = server_at(execution.trace, response)
    if server is None:
        return None
    if is_tally(violation):
        code = "lost-writes"
        sentences, faults = _describe_losses(violation, execution, response)
        sentences.append(f"{server} served the final read.")
    elif pause := _find_paused_holder(history, culprit):
        code = "paused-holder"
        sentences = [
            pause[1],
            f"{server} granted it to {history.who(culprit)} before it was released.",
        ]
        faults = [pause[0]]
    else:
        code = "servers"
        sentences, faults = _describe_servers(history, calls)
    if not sentences:
        return None

    events = list(violation.events)
    for row in dict.fromkeys(faults):
        position = _find_position(execution.trace, [event.event for event in events], row)
        events.insert(position, execution.witness([row])[0])
    return Cause(code, " ".join(sentences), server, tuple(events), violation.edges)


def _find_answered_calls(violation: Violation, execution: Execution) -> dict[str, int]:
    """Returns the operation of each event of the witness, if it succeeded."""
    outcome = execution.operations.outcome
    calls = {event.event: operation_at(execution, event.event) for event in violation.events}
    return {name: one for name, one in calls.items() if one >= 0 and outcome[one] == Outcome.OK}


def _find_position(trace: Trace, events: Sequence[str], fault: int) -> int:
    """Returns where a fault belongs among some steps: by its time, and before the last one."""
    time = time_at(trace, fault) or 0
    for position, row in enumerate(map(trace.find, events)):
        if row is not None and (time_at(trace, row) or 0) > time:
            return position
    return len(events) - 1


def _describe_losses(
    violation: Violation, execution: Execution, read: int
) -> tuple[list[str], list[int]]:
    """Returns sentences on the servers that acknowledged lost writes, and their faults' rows."""
    operations = execution.operations
    suspects = np.concatenate([losses.suspects.at for losses in execution.derive(find_losses)[0]])
    responses = operations.completion[suspects[order_by(operations.end[suspects])]]
    by_server = _group_by_server(execution.trace, responses)
    lost = violation.facts["lost"]
    sentences = []
    faults = []
    for server, rows in by_server[:MAX_NAMED]:
        if len(suspects) == lost:
            share = _describe_share(len(rows), lost)
        elif len(rows) == len(suspects):
            share = f"the {len(suspects):,} writes in question"
        else:
            share = f"{len(rows):,} of the {len(suspects):,} writes in question"
        remarks = _describe_faults_around(execution, server, rows, read)
        sentences += [f"{server} acknowledged {share}.", *(sentence for _, sentence in remarks)]
        faults += [row for row, _ in remarks]
    return sentences, faults


def _describe_faults_around(
    execution: Execution, server: str, responses: Int64, read: int
) -> list[Remark]:
    """A server loses writes that it took after it was deposed, or before it failed.

    So both ends of a series matter.
    """
    first = "that acknowledgment"
    last = first
    if len(responses) > 1:
        first = "the first of them"
        last = "the last of them"
    at_first = NearbyFaults(execution, server, int(responses[0]))
    at_last = NearbyFaults(execution, server, int(responses[-1]))
    remarks = at_first.describe_latest("It", first)
    if not at_last.current:
        remarks += at_last.describe_next("It", last, read)
    elif at_last.current != at_first.current:
        remarks += at_last.describe_latest("It", last)
    return remarks or at_first.describe_next("It", first, read)


def _group_by_server(trace: Trace, responses: Int64) -> list[tuple[str, Int64]]:
    """Returns each server with its responses, starting with the one that has the most."""
    column = trace.get("replica.server")
    assert column is not None, "the culprit has a server"
    responses = responses[column.has(responses)]
    codes = column.array[responses]
    groups = sorted((responses[codes == code] for code in np.unique(codes)), key=len, reverse=True)
    return [(str(column.at(int(rows[0]))), rows) for rows in groups]


def _describe_share(number: int, total: int) -> str:
    if number < total:
        return f"{number:,} of the {total:,}"
    return {1: "the write", 2: "both"}.get(total, f"all {total:,}")


def _find_paused_holder(history: History, culprit: int) -> Remark | None:
    """Finds a client that acquired the lock and was then paused.

    It must have made no other call until the culprit had the lock too.
    """
    if history.model.name != "mutex" or not _is_granted(history, culprit):
        return None
    execution = history.execution
    operations = history.operations
    key = history.keys[0]
    granted = history.row(culprit, completed=True)
    paused = {
        one.process for one in execution.derive(Disturbances).episodes if one.state == "pause"
    }
    for name in sorted(paused - {history.client(culprit)}):
        own = np.flatnonzero(operations.process == execution.trace.process_code(name))
        own = own[order_by(operations.start[own])]
        begun = int((operations.start[own] <= operations.end[culprit]).sum())
        if not begun:
            continue
        last_call = own[begun - 1]
        if key[last_call] != key[culprit] or not _is_granted(history, last_call):
            continue
        nearby = NearbyFaults(execution, name, history.row(last_call, completed=True))
        for pause in nearby.later:
            if pause.state == "pause" and nearby.measure(pause.start, granted) >= 0:
                return pause.start, f"{name} was {nearby.describe(pause)} while it held the lock."
    return None


def _is_granted(history: History, operation: int) -> bool:
    succeeded = (
        history.operations.outcome[operation] == Outcome.OK and history.answer(operation) != "false"
    )
    return bool(succeeded) and history.call(operation) == "acquire"


def _describe_servers(history: History, calls: dict[str, int]) -> tuple[list[str], list[int]]:
    """Returns sentences on who served each call and what disturbed them, and the faults' rows."""
    execution = history.execution
    operations = history.operations
    served: dict[str, list[str]] = {}
    for event, call in calls.items():
        if server := server_at(execution.trace, history.row(call, completed=True)):
            served.setdefault(server, []).append(event)
    sentences = [f"{server} served {listed(events)}." for server, events in served.items()]

    first = history.row(min(calls.values(), key=operations.start.item))
    last = history.row(max(calls.values(), key=operations.end.item), completed=True)
    meanwhile = execution.derive(Disturbances).between(first, last, served)
    faults = [one.row for one in meanwhile]
    if meanwhile:
        sentences.append(f"During that time, {listed([one.clause for one in meanwhile])}.")
    else:
        for server, events in served.items():
            response = history.row(calls[events[0]], completed=True)
            nearby = NearbyFaults(execution, server, response)
            for row, sentence in nearby.describe_latest(server, execution.trace.event(response)):
                sentences.append(sentence)
                faults.append(row)
    if not transactional(execution):
        return sentences, faults
    # The steps of a cycle are numbered like its transactions, so no fault goes among them.
    is_informative = len(served) > 1 or bool(meanwhile)
    return (sentences if is_informative else []), []
