"""Registers `consistency.durability`.

The code in `verdict` is imported only if final reads are marked.
"""

from __future__ import annotations

from functools import partial

from tracekit.base.statements import Statement, Why
from tracekit.checks.consistency.client_check import judge_clients
from tracekit.checks.consistency.durability import FINAL, converging, judge_converging
from tracekit.checks.consistency.history import transactional
from tracekit.checks.consistency.missing_starts import judge_with_any_starts
from tracekit.checks.durability.marks import is_read_back
from tracekit.checks.rules.check import check
from tracekit.execution import Execution, Options
from tracekit.results import CheckResult

NAME = "consistency.durability"


def _applies(execution: Execution) -> bool:
    return is_read_back(execution) or (not transactional(execution) and converging(execution))


def _why_not(execution: Execution) -> str:
    if not len(execution.operations) or is_read_back(execution):
        return ""
    return (
        f"it needs reads that are marked {FINAL} on a set or a counter, "
        "or --model set-full or --model total-queue"
    )


@check(NAME, applies=_applies, why_not=_why_not)
def durability(execution: Execution, options: Options) -> CheckResult:
    """Every acknowledged update is present in the final reads."""
    columns = () if transactional(execution) else ("f", "value")
    if unusable := [why for why in map(execution.unusable, columns) if why]:
        return CheckResult(reasons=tuple(Statement(Why.FIELD_MISSING, why) for why in unusable))
    if not is_read_back(execution):
        return judge_clients(
            NAME, partial(judge_with_any_starts, judge_converging), execution, options
        )
    from tracekit.checks.durability.verdict import judge_writes

    return judge_writes(execution, options)
