"""What a doubt about a verdict is, which checks it concerns, and how it withdraws their verdicts.

A doubt usually starts from a field, as when an unread line may have recorded `raft.vote`. `reads`
tells which checks could use that field. It goes by whole families, and so errs toward too many.
That may cost an answer, whereas too few could leave a wrong verdict standing.
"""

from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import replace
from typing import NamedTuple

from tracekit.base.immutable import immutable
from tracekit.base.statements import Key, Statement, Why, facts_of, has_code, plain_of
from tracekit.execution import Execution
from tracekit.results import CheckResult, Verdict
from tracekit.trace.origins.subjects import NEEDLESS_FOR
from tracekit.trace.provenance.guesses import ANY_FIELD, Alternative, Guess
from tracekit.trace.run import IN_TURN
from tracekit.trace.trace import Trace

Judge = Callable[[Execution, Collection[str] | None], Sequence[CheckResult]]
"""Runs the checks that the user asked for, or only those of them that are listed."""

HISTORY_FAMILIES = ("consistency", "session", "isolation", "theory", "watch")
MESSAGE_FAMILIES = ("clock", "channel", "timing", "broadcast", "snapshot")
FAMILIES_READING = {
    **dict.fromkeys(("f", "key", "value", "op", "txn", "history", "replica"), HISTORY_FAMILIES),
    **dict.fromkeys(("message", "peer", "lamport", "vclock", "carried"), MESSAGE_FAMILIES),
    **dict.fromkeys(
        ("time_ns", "true_time_ns"), (*HISTORY_FAMILIES, "clock", "timing", "lock", "request")
    ),
    "commit": ("atomic-commit",),
    "hlc": ("clock",),
    "span": ("request",),
}
"""By field or domain, the families that read it, apart from the family that has the domain's
name."""
IGNORING_VALUES = {
    "smr.command": ("smr.prefix",),
    "raft.entry_digests": (
        "raft.election-safety",
        "raft.one-vote-per-term",
        "raft.term-monotonic",
        "raft.commit-index-monotonic",
    ),
}
"""By field, the checks of its family to which its values make no difference. `lock.token` has none,
because it pairs each release with its grant."""
CONVERGENCE = ("consistency.eventual", "consistency.strong-eventual")
"""These do not depend on whether a process makes one call at a time."""
OPEN_FAMILIES = ("monitor", "predicate")
"""Their checks are the user's own, and may read anything."""
ONE_CHECK = "check:"
"""Starts a subject of a question that is the name of a check, and not of a field."""
DECIDED = (Verdict.HOLDS, Verdict.VIOLATED)


@immutable
class Doubt:
    """Why one check's verdict does not stand, and the steps that would settle it."""

    result: CheckResult
    reason: Statement
    steps: tuple[str, ...]


class Fork(NamedTuple):
    """The two readings between which a verdict hangs, as the reports need them.

    Attributes
    ----------
    chosen: what was guessed.
    reading, evidence: the other reading, and what points to it.
    if_so, if_not: the steps that choose the other reading, and the guess.
    verdict_if_so, verdict_if_not: the verdict under each, or empty if it is not known.
    steps: the entries of `CheckResult.tried` that offer this choice.
    plain: what was guessed, in plain words. The reading and its two steps have them too.
    """

    chosen: str
    reading: str
    evidence: str
    if_so: str
    if_not: str
    verdict_if_so: str
    verdict_if_not: str
    steps: tuple[str, ...]
    plain: str = ""


def fork_of(reason: str) -> Fork | None:
    """Returns the readings that a reason is about, if it is about a guess."""
    fields = facts_of(reason).get("fork")
    return Fork(*fields) if fields else None


def apply_doubts(doubts: Iterable[Doubt], results: Sequence[CheckResult]) -> dict[str, CheckResult]:
    """Returns the results by name, with UNKNOWN in place of each verdict that is in doubt."""
    weighed = {result.check: result for result in results}
    for doubt in doubts:
        weighed[doubt.result.check] = withdraw(weighed.get(doubt.result.check, doubt.result), doubt)
    return weighed


def withdraw(result: CheckResult, doubt: Doubt) -> CheckResult:
    """Makes a result UNKNOWN. Its violations become suspects."""
    suspects = [
        doubt.reason.reworded(f"suspected: {violation.summary}", key=Key.SUSPECTED)
        for violation in result.violations[:1]
    ]
    return replace(
        result,
        required=result.required or doubt.result.required,
        reasons=tuple(dict.fromkeys([*result.reasons, doubt.reason, *suspects])),
        tried=tuple(dict.fromkeys([*result.tried, *doubt.steps])),
        suspected=result.violations or result.suspected,
        violations=(),
        violations_total=0,
        certificate=None,
        implied_by=None,
        remark="",
    )


def ambiguity(
    result: CheckResult,
    guess: Guess,
    other: Alternative,
    outcome: str,
    rerun: CheckResult | None = None,
) -> Doubt:
    """Spells out both readings, and the option that chooses each.

    rerun: the result under the other reading, if it was tried.
    """
    chosen = guess.facts.get("plain", guess.chosen)
    doubt = "The verdict depends on a guess: {}. But {}."
    cause = doubt.format(chosen, other.evidence)
    reading = plain_of(other.reading)
    sentence = f"{doubt.format(guess.chosen, other.evidence)} If {other.reading}, {outcome}"
    otherwise = "if not" if len(guess.alternatives) == 1 else f"if {other.reading}"
    steps: tuple[str, ...] = (other.declare,)
    if other.declare != guess.declare:
        steps = (f"if the guess is right: {guess.declare}", f"{otherwise}: {other.declare}")
    fork = Fork(
        chosen=guess.chosen,
        reading=reading,
        evidence=other.evidence,
        if_so=plain_of(other.declare),
        if_not=plain_of(guess.declare),
        verdict_if_so=_name_if_decided(rerun),
        verdict_if_not=_name_if_decided(result),
        steps=steps,
        plain=chosen,
    )
    reason = Statement(
        Why.AMBIGUOUS,
        sentence,
        plain=f"{cause} If {reading}, {outcome}",
        again=f"The verdict also depends on the guess above. If {reading}, {outcome}",
        cause=cause,
        fork=tuple(fork),  # Facts are plain data, because --follow stores them.
    )
    return Doubt(result, reason, steps)


def _name_if_decided(result: CheckResult | None) -> str:
    return str(result.verdict) if result is not None and result.verdict in DECIDED else ""


def reads(check: str, fields: Collection[str]) -> bool:
    """Whether a check may read one of the fields."""
    family = check.partition(".")[0]
    domains = {field.partition(".")[0] for field in fields}
    if ANY_FIELD in domains or family in domains or (domains and family in OPEN_FAMILIES):
        return True
    return any(family in FAMILIES_READING.get(domain, ()) for domain in domains)


def concerns(check: str, subjects: Collection[str], trace: Trace) -> bool:
    """Whether a doubt about some fields, domains or checks may change a check's verdict."""
    if ONE_CHECK + check in subjects:
        return True
    if IN_TURN in subjects and check in CONVERGENCE:
        return False
    subjects = [name for name in subjects if name != IN_TURN]  # It names no field.
    if trace.run.is_described:  # A draft's doubt may also mean that such events are missing.
        subjects = [name for name in subjects if check not in IGNORING_VALUES.get(name, ())]
    return reads(check, subjects)


def can_do_without(check: str, subjects: Collection[str]) -> bool:
    """Whether a question is about unread evidence, and that evidence is not a check's own."""
    unread = NEEDLESS_FOR.keys() & set(subjects)
    is_own = (reads(check, (field,)) and check not in NEEDLESS_FOR[field] for field in unread)
    return bool(unread) and not any(is_own)


def is_shown(result: CheckResult) -> bool:
    """Whether the output explains this result. It says little about undecided optional checks."""
    return result.required or result.verdict in DECIDED


def examined_nothing(result: CheckResult) -> bool:
    return result.verdict not in DECIDED and (
        not result.reasons or has_code(result.reasons, Why.NOTHING_EXAMINED)
    )
