"""Words the choice between the two readings of a guess. Neither is recommended, because only the
user knows which is true::

    --join if they are one run (VIOLATED); --separate if not (HOLDS)
"""

from collections.abc import Sequence

from tracekit.analysis.verdicts.doubts import Fork, fork_of
from tracekit.base.statements import Key, without_key
from tracekit.results import CheckResult, Verdict


def offer_readings(fork: Fork, checks: Sequence[CheckResult]) -> str:
    """Returns one step that has both readings.

    checks: all that are shown together. A verdict is given only if it is known for them all.
    """
    if fork.if_so == fork.if_not:
        return fork.if_so

    forks = [_only_fork(check) for check in checks]
    own = [
        one for one in forks if one and (one.chosen, one.evidence) == (fork.chosen, fork.evidence)
    ]
    verdict_if_so = verdict_if_not = ""
    if len(own) == len(checks):
        verdict_if_so = _worst([one.verdict_if_so for one in own])
        verdict_if_not = _worst([one.verdict_if_not for one in own])

    if fork.if_not.startswith("--") and not fork.if_so.startswith("--"):  # An option comes first.
        first = _offer(fork.if_not, f"if {fork.plain or fork.chosen}", verdict_if_not)
        return f"{first}; {_offer(fork.if_so, 'if not', verdict_if_so)}"
    first = _offer(fork.if_so, f"if {fork.reading}", verdict_if_so)
    return f"{first}; {_offer(fork.if_not, 'if not', verdict_if_not)}"


def _only_fork(check: CheckResult) -> Fork | None:
    """Returns a check's fork, if choosing a reading leaves no other doubt."""
    reasons = without_key(check.reasons, Key.SUSPECTED)
    forks = list(filter(None, map(fork_of, reasons)))
    if len(forks) != 1:
        return None
    # If the guess itself leaves the check undecided, the other reasons only say why.
    return forks[0] if len(reasons) == 1 or not forks[0].verdict_if_not else None


def _worst(verdicts: Sequence[str]) -> str:
    if Verdict.VIOLATED in verdicts:
        return Verdict.VIOLATED.value
    return Verdict.HOLDS.value if all(verdicts) else ""


def _offer(action: str, condition: str, verdict: str) -> str:
    offer = f"{action} {condition}" if action.startswith("--") else f"{condition}, {action}"
    return f"{offer} ({verdict.upper()})" if verdict else offer
