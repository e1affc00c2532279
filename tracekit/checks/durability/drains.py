"""Judges Jepsen's workload total-queue, in which a queue's last drain is its final read."""

import numpy as np

from tracekit.base.arrays import isin, order_by, unique
from tracekit.base.statements import Statement, Why
from tracekit.base.words import count
from tracekit.checks.consistency.convergence.states.differences import name_some
from tracekit.checks.consistency.examined import why_no_real_time, why_no_response
from tracekit.checks.consistency.history import BEFORE, History, history_of
from tracekit.checks.durability.accesses import Accesses, Objects, from_calls, why_unreadable
from tracekit.checks.durability.contents import MAX_SHOWN, NONE_ACKNOWLEDGED
from tracekit.checks.durability.losses import Audit, find_earlier, pair_jointly
from tracekit.execution import Execution, Options
from tracekit.history.models import ABSENT
from tracekit.history.operations import Outcome
from tracekit.results import CheckResult, Violation

NOT_DRAINED = "Nobody drained the queue afterward, so end the run with a `drain` call"
MAY_BE_TAKEN = "A dequeue or a drain without a response may explain it"


def judge_drains(execution: Execution, options: Options) -> CheckResult:
    """Finds elements that were dequeued but never enqueued, or never dequeued."""
    history = execution.derive(history_of)
    operations = history.operations
    if unreadable := why_unreadable(history, with_doubtful=False):
        return CheckResult(reasons=tuple(unreadable))
    assert operations.f is not None, "the check needs the column"
    is_drain = operations.f.array == operations.f.code("drain")
    queues = from_calls(history, is_drain[history.actions.operation])
    audit = Audit(queues, operations)
    writes = audit.writes

    delivered = queues.seen[queues.seen.value != ABSENT]
    invented = delivered[~isin(*pair_jointly(delivered, queues.writes))]
    violations = []
    for at in range(min(len(invented), options.listed)):
        dequeue = invented.at.item(at)
        element = queues.name_value(invented.value.item(at))
        text = f"{history.client(dequeue)} dequeued {element}, but nobody had enqueued it."
        facts = history.facts(dequeue)
        violations.append(history.violation("never-inserted", text, dequeue, (), (), facts))

    # An element is due if its queue was drained afterward. An open drain may have taken them all.
    key_of, keys = history.keys
    drains = queues.final_reads[order_by(operations.start[queues.final_reads.at])]
    last_drain = np.full(len(keys), -1)
    last_drain[drains.key] = drains.at
    is_due = audit.is_read & find_earlier(history, writes.at, last_drain[writes.key], history.skew)
    is_excused = isin(writes.key, key_of[is_drain & (operations.outcome == Outcome.INFO)])
    _, suspects = audit.count_missing(is_due & ~is_excused)
    lost = audit.find_unseen(suspects)
    lossy = unique(lost.key)
    violations += (
        _describe_loss(history, queues, lost[lost.key == key], last_drain[key])
        for key in lossy[: options.listed].tolist()
    )

    others = ~isin(writes.key, lossy)
    reason = why_no_real_time(operations)
    if len(unseen := audit.find_unseen(writes[others & is_due])):
        reason = Statement(Why.AMBIGUOUS, f"{_name_unseen(queues, unseen)}. {MAY_BE_TAKEN}")
    elif len(unseen := audit.find_unseen(writes[others])):
        reason = Statement(Why.NOT_SETTLED, f"{_name_unseen(queues, unseen)}. {NOT_DRAINED}")
    elif violations:
        reason = None
    elif not len(writes):
        reason = None if len(delivered) > 1 else why_no_response(operations, NONE_ACKNOWLEDGED)
    return CheckResult(
        examined={"operations": len(unique(history.actions.operation))},
        violations=tuple(violations[: options.listed]),
        violations_total=len(invented) + len(lossy),
        reasons=(reason,) if reason else (),
        rests_on=(history.choice_or_default.text,),
    )


def _name_unseen(queues: Objects, unseen: Accesses) -> str:
    elements = name_some(list(map(queues.name_value, unseen.value.tolist())))
    return f"{count(len(unseen), 'acknowledged element')} ({elements}) never came out"


def _describe_loss(history: History, queues: Objects, lost: Accesses, drain: int) -> Violation:
    text = f"{history.client(drain)} drained the queue, but {_name_unseen(queues, lost)}."
    assert queues.unanswered is not None, "they are queues"
    if excused := int((queues.unanswered.key == lost.key[0]).sum()):
        text += f" Dequeues without a response explain at most {excused}."
    shown = lost.at[:MAX_SHOWN].tolist()
    ties = [(enqueue, drain, BEFORE) for enqueue in shown]
    elements = list(map(queues.name_value, lost.value[:100].tolist()))
    facts = history.facts(drain) | {"elements": elements}
    return history.violation("lost-elements", text, drain, shown, ties, facts)
