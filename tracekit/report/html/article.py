"""One finding as the page presents it."""

from tracekit.base.immutable import immutable_value
from tracekit.checks.rules.check import Check
from tracekit.report.finding import sentences
from tracekit.report.headline import PROGRESS_RULE, checked_part
from tracekit.results import PARTS_OF_SUM, CheckResult, Step, Verdict, Violation
from tracekit.trace.run import PROGRESS


@immutable_value
class Article:
    """One finding: a violation, or a check without violations.

    Attributes
    ----------
    id: its anchor in the page, such as ``raft.commit-current-term/1``.
    number: the violation's number within its check, counted from 1.
    """

    id: str
    check: CheckResult
    about: Check | None
    violation: Violation | None = None
    number: int = 1

    def sibling(self, number: int) -> str:
        """The anchor of another violation of this check. Numbers wrap around."""
        return f"{self.id.rpartition('/')[0]}/{(number - 1) % len(self.check.violations) + 1}"

    @property
    def overview(self) -> list[tuple[str, int]]:
        """Says what happened in each violation of this check.

        Each comes with the number of the first violation that has the same culprit.
        """
        first_with: dict[str, int] = {}
        rows = []
        for number, violation in enumerate(self.check.violations, 1):
            if violation.culprit:
                first = first_with.setdefault(violation.culprit, number)
            else:
                first = number
            rows.append((sentences(violation.summary)[0], first))
        return rows

    @property
    def story(self) -> Violation | None:
        """The violation to show, or else the first suspected one."""
        return self.violation or next(iter(self.check.suspected), None)

    @property
    def subject(self) -> str:
        """The id that the finding of a ``--rule`` is about. For other articles it is empty."""
        if self.story is None or not self.check.check.startswith("rule."):
            return ""
        return str(self.story.facts.get("id", ""))

    @property
    def rule(self) -> str:
        """What the check verifies, as far as this run let it."""
        if part := checked_part(self.check):
            return part.rule
        return self.about.summary if self.about else ""

    @property
    def sentences(self) -> tuple[str, str]:
        """The sentence that says what happened, and the rest, which is usually the rule."""
        if self.story:
            return sentences(self.story.summary)
        if self.check.check == PROGRESS:
            return sentences(PROGRESS_RULE)
        return sentences(self.rule)

    @property
    def steps(self) -> list[tuple[Step, str]]:
        """The steps of the story, each with its role: ``culprit``, ``rival``, ``cause`` or none.

        In a wrong sum, each is a ``part``.
        """
        if self.story is None:
            return []
        steps = self.story.story
        if PARTS_OF_SUM in self.story.facts:
            return [(step, "part") for step in steps]
        witness = {event.event for event in self.story.events}
        roles = []
        for step in steps:
            if step.rival:
                roles.append("rival")
            else:
                roles.append("" if step.event in witness or self.subject else "cause")
        named = [k for k, step in enumerate(steps) if step.event == self.story.culprit]
        # Other pictures blame nothing.
        if named and self.check.verdict in (Verdict.VIOLATED, Verdict.UNKNOWN):
            roles[named[-1]] = "culprit"
        return list(zip(steps, roles, strict=True))
