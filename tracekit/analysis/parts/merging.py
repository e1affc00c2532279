"""Adds up what the checks found in the parts of a run."""

import heapq
import re
from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace

from tracekit.analysis.blame.ranking import SYMPTOMS
from tracekit.analysis.parts.scratch import StoredChunk
from tracekit.analysis.verdicts.excuses import is_excusable, make_inexcusable
from tracekit.base.statements import Assumed, Statement, Why, code_of, facts_of
from tracekit.base.words import listed
from tracekit.checks.consistency.tally import add_tallies, has_tally
from tracekit.results import CheckResult, Verdict, Violation
from tracekit.trace.provenance.guesses import Guess, guesses_among

MAX_STATEMENTS = 8
"""How many reasons, steps and assumptions of a check are kept."""


def identity(violation: Violation) -> tuple[str, str]:
    """What identifies a violation across parts: its anomaly and the event that breaks the rule."""
    return violation.anomaly, violation.events[-1].event if violation.events else violation.summary


def _rank(found: tuple[int, Violation]) -> tuple[bool, int]:
    moment, violation = found
    return violation.anomaly in SYMPTOMS, moment


@dataclass
class Merged:
    """What one check has found in some parts. Its size does not grow with their number.

    Attributes
    ----------
    sums: the parts' results added up, before `result` draws the conclusions.
    moments: when each of the listed violations happened, by the run's best clock.
    held: whether the check holds in some part.
    assumed: for each code of an assumption, what the parts have assumed, as far as they must agree.
    skipped: whether some part left out this optional check as too much work.
    parts: how many parts were judged.
    shown: the part with the first violation, if it was stored for a report.
    stands: whether some violation stands even if the parts assume different things.
    """

    sums: CheckResult = field(default_factory=lambda: CheckResult(applicable=False))
    moments: list[int] = field(default_factory=list)
    held: bool = False
    assumed: dict[str, list[tuple[str, ...]]] = field(default_factory=dict)
    skipped: bool = False
    parts: int = 0
    shown: StoredChunk | None = None
    stands: bool = False

    @classmethod
    def of(
        cls,
        result: CheckResult,
        moments: list[int],
        agree: Collection[Assumed],
        contingent: Collection[str] = (),
    ) -> Merged:
        """The findings of one part. For the last parameters, see `Splitter`."""
        held = result.verdict is Verdict.HOLDS
        # Where violations depend on a choice, assuming nothing is one too: the textbook's.
        counts = (held or bool(result.violations)) if contingent else held and bool(result.rests_on)
        by_code = {
            str(code): tuple(s for s in result.rests_on if code_of(s) == code and _choice(s))
            for code in agree
        }
        assumed = {
            code: [statements] for code, statements in by_code.items() if counts or statements
        }
        stands = any(violation.anomaly not in contingent for violation in result.violations)
        return cls(result, moments, held, assumed, parts=1, stands=stands)

    def add(self, other: Merged, listed_at_most: int) -> list[Violation]:
        """Adds the findings of more parts. Returns their violations that were not known yet."""
        old = self.sums
        new = other.sums
        known = set(map(identity, old.violations))
        fresh = [
            (moment, violation)
            for moment, violation in zip(other.moments, new.violations, strict=True)
            if identity(violation) not in known
        ]

        # Each part lists root causes first, and merging keeps that order.
        earlier = zip(self.moments, old.violations, strict=True)
        by_time = list(heapq.merge(earlier, fresh, key=_rank))
        if fresh and by_time[0] is fresh[0]:
            self.shown = other.shown
        del by_time[listed_at_most:]
        self.moments = [moment for moment, _ in by_time]

        if self.parts or old.reasons:
            repeated = len(new.violations) - len(fresh)
            violations = tuple(violation for _, violation in by_time)
            self.sums = _add_results(old, new, violations, repeated)
        else:
            self.sums = new
        if self.parts and has_tally(self.sums):
            self.sums = add_tallies(self.sums, (old, new))
            self.moments = self.moments[:1]

        self._add_assumptions(other)
        self.held = self.held or other.held
        self.skipped = self.skipped or other.skipped
        self.parts += other.parts
        self.stands |= other.stands
        return [violation for _, violation in fresh]

    def _add_assumptions(self, other: Merged) -> None:
        """Keeps two different choices at most, which is enough to show that the parts disagree."""
        for code, choices in other.assumed.items():
            all_choices = (*self.assumed.get(code, ()), *choices)
            distinct = {tuple(map(_choice, statements)): statements for statements in all_choices}
            self.assumed[code] = list(distinct.values())[:2]

    def doubt(self, reason: str, *steps: str) -> None:
        """Notes why the check cannot be said to hold. Its violations stand."""
        reason = make_inexcusable(reason)  # The whole run may not have this doubt.
        self.sums = replace(
            self.sums,
            reasons=_few((reason,), self.sums.reasons),
            tried=_few(steps, self.sums.tried),
        )

    def excuse(self, reason: Statement) -> None:
        """Turns the violations into suspects, because something may explain them."""
        if violations := self.sums.violations:
            self.sums = replace(
                self.sums, violations=(), violations_total=0, suspected=violations[:1]
            )
            self.moments = []
            self.doubt(reason.as_caveat().after_finding(violations[0].summary))

    def result(self) -> CheckResult:
        """Violated if one part is, else unknown if one is, and else it holds."""
        # `tracekit.analysis.blame.ranking` turns these times into ranks.
        result = replace(self.sums, position=self.moments[0]) if self.moments else self.sums
        # That a part had nothing to examine is not true of the run.
        if self.held or (self.parts > 1 and result.suspected):
            reasons = tuple(
                reason for reason in result.reasons if code_of(reason) != Why.NOTHING_EXAMINED
            )
            result = replace(
                result, reasons=reasons, tried=result.tried if reasons or self.parts == 1 else ()
            )

        # This kind of log has the evidence, so the split may be why another part lacks it.
        if self.held:
            result = replace(result, reasons=tuple(map(make_inexcusable, result.reasons)))
        if self.parts > 1 and re.search(r"\d", result.method):
            result = replace(result, method=f"{result.method} (in the first part)")
        for choices in self.assumed.values():
            if len(choices) > 1 and not (result.violations and self.stands):
                suspected = result.violations[:1] or result.suspected
                result = replace(result, violations=(), violations_total=0, suspected=suspected)
                statements = [statement for choice in choices for statement in choice]
                what = listed(list(dict.fromkeys(map(_choice, statements))))
                why = Statement(
                    Why.AMBIGUOUS, f"the parts of the run hold under different assumptions: {what}"
                )
                steps = (
                    f"if the guess is right for the whole run: {guess.declare}"
                    for guess in guesses_among(statements)
                )
                result = replace(
                    result, reasons=(*result.reasons, why), tried=_few(result.tried, list(steps))
                )
        return result


def _add_results(
    old: CheckResult, new: CheckResult, violations: tuple[Violation, ...], repeated: int
) -> CheckResult:
    """Adds up two results, given the violations to list and how many of them both have."""
    return CheckResult(
        examined=dict(_added(old.examined, new.examined)),
        violations=violations,
        violations_total=old.violations_total + new.violations_total - repeated,
        reasons=_few(old.reasons, new.reasons),
        tried=_few(old.tried, new.tried),
        suspected=old.suspected or new.suspected,
        applicable=old.applicable or new.applicable,
        method=old.method or new.method,
        rests_on=_few(old.rests_on, new.rests_on),
        broken_assumptions=_few(old.broken_assumptions, new.broken_assumptions),
        seconds=old.seconds + new.seconds,
    )


def _added(first: Mapping[str, int], second: Mapping[str, int]) -> Counter[str]:
    total = Counter(first)
    total.update(second)
    return total


def _choice(statement: str) -> str:
    """What parts must agree on.

    The fact ``choice`` leaves out the evidence, and is empty if nothing was chosen.
    """
    if isinstance(statement, Guess):
        return statement.chosen
    return str(facts_of(statement).get("choice", statement))


def _few(first: Sequence[str], second: Sequence[str]) -> tuple[str, ...]:
    """The statements that differ in more than their numbers.

    Beyond a few, only those of a new sort are kept.
    """
    kept: dict[tuple[str, bool], str] = {}
    for statement in (*first, *second):
        if len(kept) < MAX_STATEMENTS or _sort_of(statement) not in map(_sort_of, kept.values()):
            wording = re.sub(r"\d[\d,.]*", "", statement)
            kept.setdefault((wording, is_excusable(statement)), statement)
    return tuple(kept.values())


def _sort_of(statement: str) -> tuple[str, bool]:
    """What a verdict can depend on."""
    return code_of(statement), is_excusable(statement)
