"""How much a pass is worth: how many of a protocol's rules it confirms, and what clients got done.

These numbers never change a verdict. `tracekit.report.headline` words them.
"""

from collections import Counter
from collections.abc import Iterable, Sequence

import numpy as np

from tracekit.base.arrays import Bool
from tracekit.base.immutable import immutable_value
from tracekit.base.words import family_of
from tracekit.execution import Execution
from tracekit.history.operations import Operations, Outcome, client_rows
from tracekit.order.faults.fault_periods import fault_periods
from tracekit.registry import check_names
from tracekit.results import CheckResult, Verdict
lazy from tracekit.history.models.choice import unknown_functions

PROTOCOLS = frozenset({
    "atomic-commit", "broadcast", "consensus", "dht", "generals", "lock", "partition", "paxos", "pbft", "raft", "smr",
    "watch", "zab",
})  # fmt: skip
"""The families whose rules add up to one specification. The checks of other families are
alternatives."""


@immutable_value
class RuleCount:
    """How many of a protocol's rules are required, examined something and hold.

    The count is out of all the rules that tracekit has for the protocol.
    """

    family: str
    held: int
    total: int


@immutable_value
class OperationCount:
    """What became of the clients' operations.

    Attributes
    ----------
    succeeded: those that ended in ``ok``.
    during_faults: those of them that began and ended while faults lasted. None if no fault is known
        to have lasted.
    unchecked: those whose function no model knows.
    """

    total: int
    succeeded: int
    during_faults: int | None
    unchecked: int


def count_rules(results: Iterable[CheckResult]) -> tuple[RuleCount, ...]:
    """Counts the rules of each protocol that has a required check."""
    required = [
        result for result in results if result.required and family_of(result.check) in PROTOCOLS
    ]
    if not required:
        return ()
    totals = Counter(map(family_of, check_names()))
    held = Counter(
        family_of(result.check) for result in required if result.verdict is Verdict.HOLDS
    )
    families = sorted({family_of(result.check) for result in required})
    return tuple(RuleCount(family, held[family], totals[family]) for family in families)


def count_operations(execution: Execution, results: Sequence[CheckResult]) -> OperationCount | None:
    """Counts the operations, in O(n).

    Returns None if there are none, or if the execution is only an excerpt or the sample of a large
    run.
    """
    trace = execution.trace
    if trace.outline is not None or execution.excerpt is not None or not client_rows(trace).any():
        return None
    operations = execution.operations
    succeeded = operations.outcome == Outcome.OK
    return OperationCount(
        len(operations),
        int(np.count_nonzero(succeeded)),
        _count_during_faults(execution, operations, succeeded),
        _count_unchecked(execution, operations, results),
    )


def _count_during_faults(
    execution: Execution, operations: Operations, succeeded: Bool
) -> int | None:
    trace = execution.trace
    real_time = operations.real_time
    if real_time.skew_ns is None:
        return None
    starts, ends = fault_periods(trace, real_time.column)
    if not len(starts):
        return None
    is_timed = succeeded & ~operations.doubtful
    began = np.where(operations.invoke >= 0, operations.start, operations.end)[is_timed]
    period = np.searchsorted(starts, began, side="right") - 1
    return int(np.count_nonzero((period >= 0) & (operations.end[is_timed] <= ends[period])))


def _count_unchecked(
    execution: Execution, operations: Operations, results: Sequence[CheckResult]
) -> int:
    # A model or a rule of the user's own may know any call.
    has_monitor = any(family_of(result.check) == "monitor" for result in results)
    f = operations.f
    if f is None or execution.model_name or has_monitor:
        return 0
    unknown = unknown_functions(operations) - {"txn"}
    if not unknown:
        return 0
    is_unknown = f.among(unknown)
    steps = execution.trace.lists("txn")
    if steps is not None:  # A transaction is checked whatever its name is.
        last_row = np.maximum(operations.invoke, operations.completion)
        is_unknown &= ~steps.filled[operations.row] & ~steps.filled[last_row]
    return int(np.count_nonzero(is_unknown))
