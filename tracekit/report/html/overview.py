"""What the page says about the run as a whole.

That is what holds, the ladder of consistency models, and what is open.
"""

from collections.abc import Sequence
from functools import cache

from tracekit.analysis.result import RunResult
from tracekit.base import shell
from tracekit.base.immutable import immutable_value
from tracekit.base.statements import Key, key_of
from tracekit.base.words import count
from tracekit.checks.consistency.ladder import FAMILIES, IMPLIES, RELATED, implied
from tracekit.report.headline import BACKGROUND, name_raft, what_holds
from tracekit.report.html.article import Article
from tracekit.report.undecided import steps_for_all
from tracekit.results import CheckResult, Verdict

EDIT_PROPOSAL = (
    "--accept, which saves the proposed mapping; then edit that, and pass it with --from"
)
LIST_FIELDS = "tracekit explain mapping, which lists the fields that checks need"


@immutable_value
class Checked:
    """Required checks that hold and belong together, such as ``4 Paxos rules``."""

    title: str
    articles: tuple[Article, ...]

    @property
    def checks(self) -> list[CheckResult]:
        """Their results."""
        return [article.check for article in self.articles]


def checked(held: Sequence[Article]) -> list[Checked]:
    """Groups the checks that hold by family.

    Models that a stronger one implies are left to the ladder.
    """
    weaker = frozenset[str]().union(*(implied(article.check.check) for article in held))
    groups: dict[tuple[bool, bool, str], list[Article]] = {}
    for article in held:
        name = article.check.check
        family = name.partition(".")[0]
        if name not in weaker:
            key = (
                family not in FAMILIES,
                family in BACKGROUND,
                name if family in FAMILIES else family,
            )
            groups.setdefault(key, []).append(article)
    return [Checked(_title(groups[key], held), tuple(groups[key])) for key in sorted(groups)]


def _title(group: Sequence[Article], held: Sequence[Article]) -> str:
    checks = [article.check for article in group]
    if checks[0].check.startswith("raft."):
        rules = [check.check for check in checks]
        return name_raft(rules, [article.check for article in held], in_full=True)
    return what_holds(checks)


def ladder(articles: Sequence[Article]) -> list[Article]:
    """The consistency models that were checked. None implies an earlier one."""
    models = [
        article
        for article in articles
        if article.number == 1
        and article.check.check in RELATED
        and article.check.verdict != Verdict.NOT_APPLICABLE
    ]
    return sorted(models, key=lambda model: (_depth(model.check.check), model.check.check))


@cache
def _depth(model: str) -> int:
    """The length of the longest chain of stronger models."""
    return max(
        (_depth(stronger) + 1 for stronger, weaker in IMPLIES.items() if model in weaker), default=0
    )


@immutable_value
class Advice:
    """What an UNKNOWN run says on its first screen, besides the reasons of the check it opens on.

    Attributes
    ----------
    reasons: why it is unknown, if that belongs to no check.
    others: the other required checks that are unknown.
    steps: what to try, for all checks together.
    """

    reasons: tuple[str, ...]
    others: tuple[Article, ...]
    steps: tuple[str, ...]


def advise(result: RunResult, unknown: Sequence[Article]) -> Advice | None:
    """Collects the next steps that the terminal spreads over its output.

    Returns None unless the run is UNKNOWN.
    """
    if result.verdict is not Verdict.UNKNOWN:
        return None
    accounts = result.trace.accounts
    steps = steps_for_all([article.check for article in unknown], result)
    if result.proposals and not any("--accept" in step for step in steps):
        steps.append(EDIT_PROPOSAL)
    reasons = []
    if unknown:
        steps += [shell.command("explain", unknown[0].check.check)] if unknown[0].about else []
    else:
        reasons.append("No required check found anything to examine.")
        if unread := sum(account.not_understood for account in accounts):
            reasons.append(f"tracekit did not understand {count(unread, accounts[0].unit)}.")
        if any(account.is_described for account in accounts):
            to_describe = (one for one in result.not_checked if key_of(one) == Key.TO_DESCRIBE)
            reasons += [f"Not checked: {one}" for one in to_describe]
        steps.append(LIST_FIELDS)
    return Advice(tuple(reasons), tuple(unknown[1:]), tuple(dict.fromkeys(steps)))
