"""Decides when an UNKNOWN check does not count against a run.

A run lists the checks that its kind of log may lack evidence for (`Run.undecidable`). That excuses
only the lack of evidence. If the evidence may be in the log, and the analysis did not get to it,
the check still prevents a pass. A reason with the fact ``optional`` is about something that any log
may lack, such as message ids.
"""

from tracekit.analysis.verdicts.doubts import reads
from tracekit.base.statements import Statement, Why, code_of, facts_of
from tracekit.execution import Execution
from tracekit.results import CheckResult, Verdict
from tracekit.trace.run import Run

LACK_OF_EVIDENCE = frozenset(
    {
        Why.FIELD_MISSING,
        Why.EVENTS_MISSING,
        Why.ORDER_UNKNOWN,
        Why.CLOCKS_DIFFER,
        Why.UNDECLARED,
        Why.NOT_SETTLED,
        Why.NOTHING_EXAMINED,
    }
)
"""The reasons which say that something was never recorded. No other reason is excused."""


def is_excused(name: str, result: CheckResult, execution: Execution) -> bool:
    """Whether a check is UNKNOWN only because its evidence is missing, as it may be."""
    if result.verdict is not Verdict.UNKNOWN or not may_lack_evidence(
        name, result, execution.trace.run
    ):
        return False
    return all(map(is_excusable, result.reasons)) and not reads(name, _mistyped_columns(execution))


def may_lack_evidence(name: str, result: CheckResult, run: Run) -> bool:
    """Whether the run says that it may lack evidence, or the check lacks something optional.

    Optional means that any log may leave it out unless it claims the check.
    """
    is_optional = any(facts_of(reason).get("optional") for reason in result.reasons)
    return run.may_not_decide(name) or (is_optional and not run.is_claimed(name))


def _mistyped_columns(execution: Execution) -> list[str]:
    """The columns whose values have the wrong type.

    Checks take them for missing, but the evidence is in the log.
    """
    return [
        name
        for name, column in execution.trace.columns.items()
        if execution.unusable(name) and column.filled.any()
    ]


def is_excusable(reason: str) -> bool:
    """Whether a reason is a lack of evidence.

    One with the fact ``excusable=False`` is not, whatever its code.
    """
    return code_of(reason) in LACK_OF_EVIDENCE and bool(facts_of(reason).get("excusable", True))


def make_inexcusable(reason: str) -> str:
    """Marks a reason that reads like a lack of evidence but may stem from the analysis itself."""
    if not isinstance(reason, Statement) or not is_excusable(reason):
        return reason
    return Statement(reason.code, reason, **{**reason.facts, "excusable": False})
