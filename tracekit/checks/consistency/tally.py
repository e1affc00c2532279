"""The sentence that counts a run's lost writes.

A run has one such violation, even if it is checked in parts.
"""

from collections.abc import Sequence
from dataclasses import replace

from tracekit.base.words import count
from tracekit.results import CheckResult, Violation

LOST_WRITES = "lost-writes"
ACKNOWLEDGED = "acknowledged writes"
"""The unit of what the check examines."""
OUT_OF_RANGE = "out_of_range"
"""The fact that no loss of updates explains a counter's value. It may not have started at 0."""


def is_tally(violation: Violation) -> bool:
    """Whether a violation is the one that counts lost writes."""
    return (
        violation.anomaly == LOST_WRITES
        and {"lost", "acknowledged", "exact"} <= violation.facts.keys()
    )


def has_tally(result: CheckResult) -> bool:
    """Whether a check has found lost writes."""
    return any(map(is_tally, result.violations[:1]))


def describe_tally(lost: int, acknowledged: int, is_exact: bool) -> str:
    """Returns ``307 of 363 acknowledged writes were lost.``"""
    bound = "" if is_exact else "At least "
    verb = "was" if lost == 1 else "were"
    return f"{bound}{lost:,} of {count(acknowledged, 'acknowledged write')} {verb} lost."


def add_tallies(total: CheckResult, parts: Sequence[CheckResult]) -> CheckResult:
    """Keeps only the first violation in the sum of some parts' results.

    That violation then counts the losses of all parts.
    """
    first = total.violations[0]
    lost = sum(violation.facts["lost"] for part in parts for violation in part.violations)
    acknowledged = total.examined[ACKNOWLEDGED]
    # A part that holds does not say how many of its writes it could not judge.
    is_exact = lost == acknowledged
    proof = first.summary.partition(". ")[2]
    summary = f"{describe_tally(lost, acknowledged, is_exact)} {proof}"
    facts = {**first.facts, "lost": lost, "acknowledged": acknowledged, "exact": is_exact}
    return replace(
        total, violations=(replace(first, summary=summary, facts=facts),), violations_total=1
    )
