"""The snapshots that a page lists, each with its verdict, its ledger and its cut.

See ``static/snapshots.html``.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from decimal import Decimal
from typing import TYPE_CHECKING

import numpy as np

from tracekit.analysis.result import RunResult
from tracekit.base.immutable import immutable_value
from tracekit.base.words import count
from tracekit.checks.rules.gaps import Gaps
from tracekit.execution import Execution
from tracekit.report.html.article import Article
from tracekit.report.html.packing import shorten
from tracekit.results import CheckResult, Verdict
from tracekit.trace.provenance.guesses import PASS, guesses_among
lazy from tracekit.checks.snapshot.catalog import JUDGES, Catalog, Verdicts
lazy from tracekit.checks.snapshot.ledger import Ledgers
lazy from tracekit.checks.snapshot.picture import snapshot_picture

if TYPE_CHECKING:
    from tracekit.checks.snapshot.ledger import Ledger

MAX_LISTED = 200
MAX_ENTRIES = 10_000
"""No further snapshot is listed once the ledgers have this many states, channels and messages
between them."""
MAX_TERMS = 8
"""With more states than this, an equation gives only their sum."""
MAX_EMBEDDED = 10
"""A page that holds only part of the run keeps the events around this many snapshots."""


@immutable_value
class Snapshot:
    """One snapshot.

    Attributes
    ----------
    reason: why it is violated or unknown.
    article: its anchor and its picture. The steps are its recorded states, and none of them is
        blamed.
    """

    name: str
    verdict: Verdict
    reason: str
    ledger: Ledger
    article: Article

    @property
    def equation(self) -> str:
        """The ledger in one line: ``97 + 80 + 98 + 25 in flight = 300``."""
        ledger = self.ledger
        if all(state.amount is None for state in ledger.states):
            return _count_parts(ledger)
        equation = f"{_add_states(ledger)} + {_format_amount(ledger.in_flight)} in flight"
        if ledger.held is None:
            if ledger.total is None:
                return equation
            return f"{equation}; the total is {ledger.total:,}"
        equation += f" = {ledger.held:,}"
        if ledger.total in (None, ledger.held):
            return equation
        return f"{equation}, not {ledger.total:,}"


class SnapshotList:
    """The snapshots of one run.

    If there are too many, violated ones are kept first, and then unknown ones.

    Attributes
    ----------
    listed: the snapshots on the page, in the run's order.
    counts: how many snapshots of the run have each verdict.
    by_article: the snapshot that each finding is about, by the id of its article.
    """

    def __init__(
        self, result: RunResult, execution: Execution, articles: Sequence[Article], prefix: str
    ) -> None:
        self.listed: list[Snapshot] = []
        self.counts: dict[Verdict, int] = {}
        self.by_article: dict[str, Snapshot] = {}
        if not any(name.startswith("snapshot.") for name in execution.trace.names):
            return
        findings = [article for article in articles if article.check.check in JUDGES]
        checks = [article.check for article in findings if article.number == 1]
        checks = [check for check in checks if check.verdict is not Verdict.NOT_APPLICABLE]
        catalog = Catalog(execution)
        if not len(catalog):
            return

        verdicts = Verdicts(catalog, checks, _is_input_doubted(result, execution))
        by_verdict = {
            Verdict.VIOLATED: np.flatnonzero(verdicts.is_violated),
            Verdict.UNKNOWN: np.flatnonzero(~verdicts.is_violated & ~verdicts.holds),
            Verdict.HOLDS: np.flatnonzero(verdicts.holds),
        }
        subjects = {
            article.id: catalog.find(article.story) for article in findings if article.story
        }
        wanted = [number for number in subjects.values() if number is not None]
        wanted += np.concatenate(list(by_verdict.values()))[:MAX_LISTED].tolist()
        built = _build_snapshots(Ledgers(catalog, checks), verdicts, wanted, prefix)
        self.listed = [built[number] for number in sorted(built)]
        self.counts = {
            verdict: len(numbers) for verdict, numbers in by_verdict.items() if len(numbers)
        }
        self.by_article = {id: built[number] for id, number in subjects.items() if number in built}

    @property
    def first_held(self) -> Snapshot | None:
        """The first snapshot that holds."""
        return next(
            (snapshot for snapshot in self.listed if snapshot.verdict is Verdict.HOLDS), None
        )

    @property
    def named_events(self) -> list[str]:
        """The events whose surroundings the page should hold."""
        return [
            step.event
            for snapshot in self.listed[:MAX_EMBEDDED]
            for step, _ in snapshot.article.steps
        ]

    def find_cut_rows(self, execution: Execution) -> list[int]:
        """Finds the events on both sides of each cut.

        Without them, the page would show the state at an earlier one.
        """
        program = execution.program_order
        starts = dict(zip(execution.trace.processes, program.starts.tolist(), strict=False))
        pictures = [snapshot.article.story for snapshot in self.listed]
        cuts = [picture.moment["cut"] for picture in pictures if picture and picture.moment]
        ends = [starts[process] + included for cut in cuts for process, included in cut.items()]
        return [int(row) for end in ends for row in program.rows[max(0, end - 1) : end + 1]]

    def with_cut(self, article: Article) -> Article:
        """Gives a finding the cut of its snapshot, so it is drawn the same way in both places."""
        snapshot = self.by_article.get(article.id)
        if snapshot is None or snapshot.article.story is None or article.story is None:
            return article
        return replace(
            article, violation=replace(article.story, moment=snapshot.article.story.moment)
        )


def _build_snapshots(
    ledgers: Ledgers, verdicts: Verdicts, wanted: Sequence[int], prefix: str
) -> dict[int, Snapshot]:
    built: dict[int, Snapshot] = {}
    entries = 0
    for number in dict.fromkeys(wanted):
        if len(built) == MAX_LISTED or entries > MAX_ENTRIES:
            break
        verdict = verdicts[number]
        ledger = ledgers.build(number, verdict is Verdict.VIOLATED)
        picture = snapshot_picture(ledgers, number)
        if picture.moment:
            picture = replace(
                picture, moment={**picture.moment, "doubtful": verdict is not Verdict.VIOLATED}
            )
        article = Article(
            f"{prefix}snapshot/{number + 1}", CheckResult(applicable=False), None, picture
        )
        name = shorten(str(ledgers.catalog.names[number]), 40)
        built[number] = Snapshot(name, verdict, verdicts.explain(number), ledger, article)
        entries += len(ledger.states)
        entries += sum(
            1 + len(channel.messages) + len(channel.flawed) for channel in ledger.channels
        )
        entries += len(picture.moment["markers"]) if picture.moment else 0
    return built


def _is_input_doubted(result: RunResult, execution: Execution) -> bool:
    """Whether anything about the input could turn a pass into UNKNOWN."""
    if execution.excerpt is not None or execution.trace.run.unread:
        return True
    if execution.derive(Gaps).skipped(lambda field: True):
        return True
    return any(
        PASS in other.reverses
        for guess in guesses_among(result.rests_on)
        for other in guess.alternatives
    )


def _format_amount(amount: int | Decimal | None) -> str:
    return "?" if amount is None else f"{amount:,}"


def _add_states(ledger: Ledger) -> str:
    amounts = [state.amount for state in ledger.states]
    if len({state.name for state in ledger.states}) < len(amounts):
        return "? in states that are logged twice"
    if len(amounts) <= MAX_TERMS:
        return " + ".join(map(_format_amount, amounts))
    held = None if None in amounts else sum(filter(None, amounts))
    return f"{_format_amount(held)} in {count(len(amounts), 'state')}"


def _count_parts(ledger: Ledger) -> str:
    states = count(ledger.logged_states, "state")
    if not ledger.channels or not all(channel.is_listed for channel in ledger.channels):
        return states
    messages = sum(len(channel.messages) for channel in ledger.channels)
    return f"{states}, {count(messages, 'message')} recorded in flight"
