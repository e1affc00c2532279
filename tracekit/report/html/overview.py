"""What the page says about the run as a whole: what holds, the ladder of consistency models, and a snapshot."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import cache

from tracekit.base.immutable import immutable_value
from tracekit.checks.consistency.ladder import FAMILIES, IMPLIES, RELATED, implied
from tracekit.execution import Execution
from tracekit.report.headline import BACKGROUND, what_holds
from tracekit.report.html.article import Article
from tracekit.results import CheckResult, Verdict


@immutable_value
class Checked:
    """Required checks that hold and belong together, such as ``14 Raft rules``."""

    title: str
    articles: tuple[Article, ...]

    @property
    def checks(self) -> list[CheckResult]:
        """Their results."""
        return [article.check for article in self.articles]


def checked(held: Sequence[Article]) -> list[Checked]:
    """Groups the checks that hold by family. Models that a stronger one implies are left to the ladder."""
    weaker = frozenset[str]().union(*(implied(article.check.check) for article in held))
    groups: dict[tuple[bool, bool, str], list[Article]] = {}
    for article in held:
        name = article.check.check
        family = name.partition(".")[0]
        if name not in weaker:
            key = family not in FAMILIES, family in BACKGROUND, name if family in FAMILIES else family
            groups.setdefault(key, []).append(article)
    return [Checked(what_holds([a.check.check for a in groups[key]]), tuple(groups[key])) for key in sorted(groups)]


def ladder(articles: Sequence[Article]) -> list[list[Article]]:
    """The consistency models that were checked, in columns. No model implies one in its own or an earlier column."""
    columns: dict[int, list[Article]] = {}
    for article in articles:
        if article.number == 1 and article.check.check in RELATED and article.check.verdict != Verdict.NOT_APPLICABLE:
            columns.setdefault(_depth(article.check.check), []).append(article)
    return [sorted(columns[depth], key=lambda article: article.check.check) for depth in sorted(columns)]


@cache
def _depth(model: str) -> int:
    """The length of the longest chain of stronger models."""
    return max((_depth(stronger) + 1 for stronger, weaker in IMPLIES.items() if model in weaker), default=0)


def first_snapshot(held: Sequence[Article], execution: Execution) -> Article | None:
    """The first snapshot that a check has certified, with its recorded states as the steps of a story."""
    for article in held:
        if article.check.check.startswith("snapshot.") and article.check.certificate:
            from tracekit.checks.snapshot.picture import snapshot_picture

            return replace(article, violation=snapshot_picture(execution, article.check.certificate[0]["snapshot"]))
    return None
