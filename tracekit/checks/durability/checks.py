"""Registers `consistency.durability`, and chooses the code that judges a run.

That code is imported only if it is needed.
"""

from functools import partial

from tracekit.base.statements import Statement, Why
from tracekit.checks.consistency.client_check import judge_clients
from tracekit.checks.consistency.convergence.eventual import UPDATES, has_states, list_calls
from tracekit.checks.consistency.convergence.final_reads import find_final, has_marks, with_clock
from tracekit.checks.consistency.history import converging, history_of, transactional
from tracekit.checks.consistency.missing_starts import judge_with_any_starts, with_starts
from tracekit.checks.durability.marks import FINAL, has_final_reads, is_read_back
from tracekit.checks.rules.check import check
from tracekit.execution import Execution, Options
from tracekit.history.models import why_none
from tracekit.results import CheckResult
lazy from tracekit.checks.durability.drains import judge_drains
lazy from tracekit.checks.durability.totals import judge_reads, judge_states
lazy from tracekit.checks.durability.verdict import judge_writes

NAME = "consistency.durability"


def _applies(execution: Execution) -> bool:
    if is_read_back(execution) or _is_promised(execution):
        return True
    return _has_updates(execution) and (has_final_reads(execution) or _has_values(execution))


def _is_promised(execution: Execution) -> bool:
    """Whether the recording was made to test this. A settling time alone does not say so."""
    if has_marks(execution.trace, [FINAL]) and is_read_back(execution):
        return True
    return not transactional(execution) and converging(execution)


def _has_updates(execution: Execution) -> bool:
    """Whether clients update a counter, set or list."""
    return not list_calls(execution).isdisjoint(UPDATES) and not transactional(execution)


def _has_values(execution: Execution) -> bool:
    trace = execution.trace
    return trace.outline is None and "replica.value" in trace and has_states(execution)


def _is_needless(execution: Execution) -> bool:
    """Among registers that are given time to settle, the last writer may win silently."""
    return not (has_marks(execution.trace) or _has_updates(execution) or _is_promised(execution))


def _why_not(execution: Execution) -> str:
    if not len(execution.operations) or is_read_back(execution):
        return ""
    return (
        f"it needs --settle, reads that are marked {FINAL} or final?, "
        "--model set-full or --model total-queue"
    )


@check(
    NAME,
    applies=_applies,
    measured=True,
    declared=_is_promised,
    why_not=_why_not,
    superseded=_is_needless,
)
def durability(execution: Execution, options: Options) -> CheckResult:
    """Every acknowledged update is present in the final reads."""
    columns = ["f", "value"]
    if transactional(execution):
        columns = []
    elif "value" not in execution.trace and _has_values(execution):
        columns = ["f"]  # An increment needs no argument.
    if unusable := [why for why in map(execution.unusable, columns) if why]:
        return CheckResult(reasons=tuple(Statement(Why.FIELD_MISSING, why) for why in unusable))
    if not has_marks(execution.trace) and not _is_promised(execution):
        timed = with_clock(execution)
        if isinstance(timed, CheckResult):
            return timed
        execution = timed

    if _has_only_states(execution):
        return judge_with_any_starts(judge_states, execution, options)
    if not is_read_back(execution):
        history = execution.derive(history_of)
        if history.choice is None and _is_promised(execution):
            return CheckResult(reasons=(history.undeclared or why_none(history.operations)[0],))
        judge = judge_drains if history.model.name == "bag" else judge_reads
        return judge_clients(NAME, partial(judge_with_any_starts, judge), execution, options)
    if has_marks(execution.trace):
        return judge_writes(execution, options)
    return judge_with_any_starts(judge_writes, execution, options)


def _has_only_states(execution: Execution) -> bool:
    """Whether the replicas' last states have to stand in for final reads."""
    if _is_promised(execution) or not _has_updates(execution) or not _has_values(execution):
        return False
    return not with_starts(execution, longest=False).derive(find_final).any()
