"""The check `consistency.revisions`, for a store with one revision for all keys, such as etcd.

Each update raises the revision, and a read returns the current one. So the revisions sort all
operations, with each update before the reads of its revision. That order must respect real time.
"""

import numpy as np

from tracekit.base.arrays import Int64, order_by
from tracekit.base.statements import Statement, Why
from tracekit.checks.consistency.client_check import CALLS
from tracekit.checks.consistency.doubts import doubts_of
from tracekit.checks.consistency.history import BEFORE, GIVE_SKEW, history_of
from tracekit.checks.consistency.linearizability.revisions import find_inversions
from tracekit.checks.rules.check import check
from tracekit.checks.rules.incomplete import account_for_events
from tracekit.execution import Execution, Options
from tracekit.history.operations import Outcome
from tracekit.results import ORDERINGS, CheckResult, Violation


def _applies(execution: Execution) -> bool:
    return "history.revision" in execution.trace and len(execution.derive(_in_order)[0]) > 1


def _in_order(execution: Execution) -> tuple[Int64, Int64]:
    """The operations that returned a revision, sorted as above, and their revisions."""
    operations = execution.operations
    column = execution.trace.get("history.revision")
    if column is None or column.texts is not None or operations.f is None:
        return np.empty(0, np.int64), np.empty(0, np.int64)
    revision = np.where(column.filled, column.array, 0).astype(np.int64)[operations.completion]
    is_read = operations.f.array == operations.f.code("read")
    order = order_by(revision, is_read, operations.start)
    # A response without a header has revision 0.
    order = order[(operations.outcome[order] == Outcome.OK) & (revision[order] > 0)]
    return order, revision[order]


def find_conflicts(execution: Execution) -> Int64:
    """Shape (k, 2): pairs of operations whose revisions conflict, by the second one's end."""
    if not _applies(execution):
        return np.empty((0, 2), np.int64)
    operations = execution.operations
    order, revision = execution.derive(_in_order)
    assert operations.f is not None, "calls were recorded"
    start = operations.start[order]
    end = operations.end[order]

    # The updates of one request share their client, their start and their revision.
    is_update = operations.f.array[order] != operations.f.code("read")
    is_other_request = (np.diff(start) != 0) | (np.diff(operations.process[order]) != 0)
    reused = np.flatnonzero(is_update[1:] & is_other_request & (np.diff(revision) == 0))
    pairs = np.column_stack([order[reused], order[reused + 1]])

    if (skew := operations.real_time.skew_ns) is not None:
        pairs = np.concatenate([pairs, order[find_inversions(start, end + skew)[:, ::-1]]])
    pairs = pairs[order_by(operations.end[pairs[:, 1]])]
    return pairs[np.sort(np.unique(pairs[:, 1], return_index=True)[1])]


@check(
    "consistency.revisions",
    applies=_applies,
    measured=True,
    declared=lambda execution: execution.trace.run.marks.has_one_revision,
    on_request=True,
)
def revisions(execution: Execution, options: Options) -> CheckResult:
    """The store's revision never decreases, and each update gets a new one."""
    history = execution.derive(history_of)
    operations = execution.operations
    order, revision = execution.derive(_in_order)

    def describe(first: int, second: int) -> Violation:
        earlier, later = (int(revision[order == one][0]) for one in (first, second))
        is_ordered = operations.end[first] < operations.start[second]
        summary = (
            f"{history.did(first)} at revision {earlier}, and {'then ' if is_ordered else ''}"
            f"{history.did(second)} at revision {later}. The store's revision must never decrease, "
            "and each update must get a new one."
        )
        anomaly = "revision-decreased" if later < earlier else "revision-reused"
        ties = [(first, second, BEFORE)] if is_ordered else []
        facts = history.facts(second)
        if operations.real_time.has_several_sources and later < earlier:
            facts[ORDERINGS] = history.orderings(first, second)
        return history.violation(anomaly, summary, second, [first], ties, facts)

    conflicts = execution.derive(find_conflicts)
    reasons = execution.derive(doubts_of).reasons
    if history.skew is None:
        reasons += (
            Statement(Why.CLOCKS_DIFFER, "the clients' clocks differ").with_step(GIVE_SKEW),
        )
    result = CheckResult(
        examined={"operations": len(order)},
        violations=tuple(describe(*pair) for pair in conflicts[: options.listed].tolist()),
        violations_total=len(conflicts),
        reasons=reasons,
        method="the order of revisions against real time",
        rests_on=(operations.real_time.text,),
    )
    return account_for_events(execution, CALLS, result)
