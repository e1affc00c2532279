"""The content of one analysis's page: articles for the reader, and events and findings for the diagram."""

from __future__ import annotations

import re
import shlex
import sys
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from typing import Any

import numpy as np

from tracekit.base.immutable import immutable_value
from tracekit.base.statements import code_of, facts_of
from tracekit.consistency import ladder
from tracekit.execution import Execution
from tracekit.order.matching import Origin
from tracekit.registry import checks
from tracekit.report.accounts import describe_accounts
from tracekit.report.divergence import Divergence
from tracekit.report.finding import sentences
from tracekit.report.headline import tally
from tracekit.report.html.axis import Numbering
from tracekit.report.html.bands import faults, phases
from tracekit.report.html.charts import charts
from tracekit.report.html.columns import Columns
from tracekit.report.html.holdings import holdings
from tracekit.report.html.packing import compress, plain, shorten
from tracekit.report.html.part import part_of
from tracekit.report.terminal import causes_first, extent, measured
from tracekit.results import CheckResult, Result, Verdict, Violation
from tracekit.rules.check import Check
from tracekit.trace.guesses import guesses_among
from tracekit.trace.schema import Kind

SIZE = 12_000_000
"""The approximate maximum size of a page, in characters."""
MIN_EVENT_SIZE, AMPLE_EVENT_SIZE = 8, 24
"""Characters per event: enough for its main fields, and ample for all of them."""
MIN_EVENTS = 2_000
"""A page holds at least this many events, whatever its size limit."""
MAX_PROCESSES = 40
LISTED, SMALL_RUN, BUDGET_S = 100, 20_000, 2.0
"""Limits for listing more violations of a required check: how many, in runs of up to what size, and in what time."""
REQUESTS = {"request.failures": "first failed request", "request.time": "slowest request"}
EVENT = re.compile(r"(?<![^\s(])([^\s(]+:\d+)\b")
ORDER = (Verdict.VIOLATED, Verdict.UNKNOWN, Verdict.HOLDS, Verdict.NOT_APPLICABLE)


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

    @property
    def story(self) -> Violation | None:
        """The violation to show, or else the first suspected one."""
        return self.violation or next(iter(self.check.suspected), None)

    @property
    def sentences(self) -> tuple[str, str]:
        """The sentence that says what happened, and the rest, which is usually the rule."""
        return sentences(self.story.summary if self.story else self.about.summary if self.about else "")


class Report:
    """The page's view of one result.

    Parameters
    ----------
    prefix: a prefix for all anchors, if the page has several results.
    compared: if the page compares two runs, their divergence and the index of this run.
    """

    def __init__(
        self, result: Result, execution: Execution, prefix: str = "", compared: tuple[Divergence, int] | None = None
    ) -> None:
        self.result, self.execution, self.prefix, self.compared = result, execution, prefix, compared

    @cached_property
    def articles(self) -> list[Article]:
        """All articles: required violations first, then unknown verdicts, then the rest."""
        known = checks()
        articles: list[Article] = []
        results = causes_first(map(self._list_more_violations, self.result.checks))
        for check in sorted(results, key=lambda c: (not c.required, ORDER.index(c.verdict))):
            about = known.get(check.check)
            listed = [
                Article(f"{self.prefix}{check.check}/{k}", check, about, violation, k)
                for k, violation in enumerate(check.violations, 1)
            ]
            articles += listed or [Article(f"{self.prefix}{check.check}", check, about)]
        return articles

    def _list_more_violations(self, check: CheckResult) -> CheckResult:
        """Reruns the check to describe more violations, if that is cheap. A user's monitor is never run twice."""
        trace, options, listed = self.execution.trace, self.execution.options, len(check.violations)
        cut_short = options.listed == listed < min(check.violations_total, LISTED)
        if not (cut_short and check.required and check.check in checks() and len(trace) <= SMALL_RUN):
            return check
        options = replace(options, listed=LISTED, budget_s=min(options.budget_s, BUDGET_S))
        again = checks()[check.check].run(Execution(trace, options), options)
        same = (again.violations_total, again.violations[:listed]) == (check.violations_total, check.violations)
        return replace(check, violations=again.violations) if same else check

    def having(self, verdict: str, required: bool = True) -> list[Article]:
        """The first article of each check that has this verdict."""
        return [
            a for a in self.articles if a.number == 1 and a.check.required is required and a.check.verdict == verdict
        ]

    @property
    def requests(self) -> dict[str, Article]:
        """The articles with a waterfall, by their name in the menu."""
        return {REQUESTS[a.check.check]: a for a in self.articles if a.check.check in REQUESTS and a.story}

    @cached_property
    def leading(self) -> list[Article]:
        """The articles that come before the run: the waterfalls, unless a rule is violated."""
        return [] if self.result.verdict is Verdict.VIOLATED else list(self.requests.values())

    @property
    def opens_with_run(self) -> bool:
        """Whether the page opens with the run itself, because nothing is violated or unknown."""
        return self.result.verdict is Verdict.HOLDS or not self.result.required

    @cached_property
    def headline(self) -> str:
        """The reason for the verdict, in one line."""
        return tally(self.result.required)

    @property
    def read(self) -> list[str]:
        """What became of the input, worded as in the terminal."""
        return [*describe_accounts(self.result.trace.accounts, verbose=True), *self.result.notes]

    @property
    def guesses(self) -> list[dict[str, str]]:
        """A row for each guess."""
        guesses = guesses_among(self.result.rests_on)
        return [{"chosen": one.chosen, "evidence": one.evidence, "to declare it": one.declare} for one in guesses]

    @cached_property
    def measured(self) -> list[tuple[str, str]]:
        """The measurements, worded as in the terminal."""
        return measured(self.result)

    @property
    def ladder(self) -> list[Article]:
        """The consistency models that were decided, each before those that it implies."""
        rungs = [a for a in self.articles if a.number == 1 and a.check.check in ladder.RELATED]
        rungs = [a for a in rungs if a.check.verdict is not Verdict.NOT_APPLICABLE]
        return sorted(rungs, key=lambda a: (-len(ladder.implied(a.check.check)), a.check.check))

    @property
    def examined(self) -> str:
        """How much the required checks examined."""
        return extent(self.result.required)

    @cached_property
    def processes(self) -> list[dict[str, Any]]:
        """A text alternative to the lanes: a row of counts for each of the first processes."""
        trace = self.execution.trace
        kinds = {"sends": Kind.SEND, "receives": Kind.RECEIVE, "operations": Kind.INVOKE, "crashes": Kind.CRASH}
        chosen = {"events": trace.process} | {word: trace.process[trace.kind == kind] for word, kind in kinds.items()}
        counts = {word: np.bincount(codes, minlength=MAX_PROCESSES) for word, codes in chosen.items() if len(codes)}
        return [
            {"process": shorten(name, 40)} | {word: int(counted[code]) for word, counted in counts.items()}
            for code, name in enumerate(trace.processes[:MAX_PROCESSES])
        ]

    @cached_property
    def charts(self) -> str:
        """The packed charts, or an empty string if the run has data for none."""
        figures = [figure.to_json() for figure in charts(self.execution)]
        return compress(f"[{','.join(figures)}]".encode()) if figures else ""

    def data(self, size: int = SIZE, asked: Sequence[str] = ()) -> dict[str, Any]:
        """Everything that the diagram needs (``page.schema.json``), in about `size` characters. O(n), vectorized.

        asked: events whose surroundings must be included if the whole run does not fit.
        """
        execution = self.execution
        fits = len(execution.trace) <= max(MIN_EVENTS, size // MIN_EVENT_SIZE)
        part = (
            None if fits else part_of(execution, max(MIN_EVENTS, size // AMPLE_EVENT_SIZE), self._named_events(), asked)
        )
        columns = Columns(execution, part)
        findings = {article.id: _finding(article, columns) for article in self.articles}
        if self.compared:
            findings[f"{self.prefix}diff"] = _difference(*self.compared, columns)
        named = [number for number in map(columns.of, asked) if number is not None]
        named += [step["event"] for finding in findings.values() for step in finding["steps"]]
        times = columns.times
        data = {
            "processes": list(execution.trace.processes),
            "time": {
                "label": times.label if times.name else "the order of events",
                "unit": times.unit,
                "end": times.end - times.origin,
            },
            "inferred": execution.happens_before.origin is not Origin.DECLARED,
            "findings": {name: finding for name, finding in findings.items() if finding["steps"]},
            "phases": phases(columns),
            "holdings": holdings(columns),
            "faults": faults(columns),
            "charts": self.charts,
            "show": f"tracekit show {shlex.quote(self.result.trace.path or 'TRACE')}",
        }
        return data | {"events": columns.pack(named, size - len(str(data)))}

    def mentions(self, text: str) -> list[tuple[str, bool]]:
        """Splits a string into pieces, each with a flag that says whether it names an event."""
        row_of = self.execution.derive(Numbering).row_of
        return [(piece, k % 2 == 1 and row_of(piece) is not None) for k, piece in enumerate(EVENT.split(text))]

    def _named_events(self) -> list[str]:
        named = [event.event for a in self.articles if a.story for event in a.story.events]
        named += [event for a in self.articles if a.story for event in EVENT.findall(a.story.damage)]
        named += [event for check in self.result.checks for event, _ in _undecided_range(check.facts)]
        return named + ([step.event for step in self.compared[0].steps(self.compared[1])] if self.compared else [])


def _difference(divergence: Divergence, side: int, columns: Columns) -> dict[str, Any]:
    """The point where this run diverges from the other, in the form of a finding."""
    steps = [{"event": columns.of(s.event), "label": plain(s.text), "message": None} for s in divergence.steps(side)]
    moment = {"picture": "beginning", "cut": dict(divergence.common)}
    return {"verdict": "differs", "required": False, "steps": steps, "moment": moment}


def _finding(article: Article, columns: Columns) -> dict[str, Any]:
    """A finding with its steps as event numbers. Steps that are not on the page are left out."""
    violation, steps = article.story, list[dict[str, Any]]()
    for step in violation.steps if violation else ():
        message = [columns.of(event) for event in step.message or ()]
        steps.append(
            {
                "event": columns.of(step.event), "label": plain(step.text), "rival": step.rival,
                "message": message if message and None not in message else None,
            }
        )  # fmt: skip
    if violation is None and article.check.verdict is Verdict.UNKNOWN:
        steps = [
            {"event": columns.of(event), "label": text, "message": None}
            for event, text in _undecided_range(article.check.facts)
        ]
    return {
        "verdict": str(article.check.verdict),
        "required": article.check.required,
        "steps": [step for step in steps if step["event"] is not None],
        "moment": _picture(violation.moment) if violation and violation.moment else None,
    }


def _picture(moment: Mapping[str, Any]) -> Any:
    """The data of a family's picture. Its ties get their code and facts, so that no script has to read a sentence."""
    picture = dict(moment)
    if "ties" in picture:
        picture["ties"] = [
            tie | {"code": code_of(tie["reason"]), "facts": dict(facts_of(tie["reason"]))} for tie in picture["ties"]
        ]
    return plain(picture, sys.maxsize)


def _undecided_range(facts: Mapping[str, Any]) -> Sequence[tuple[str, str]]:
    """The events between which a search gave up, if the check reports them."""
    undecided = facts.get("undecided") or [{}]
    first = undecided[0] if isinstance(undecided, list) and isinstance(undecided[0], dict) else {}
    return [(first[end], text) for end, text in (("from", "undecided from here"), ("to", "to here")) if first.get(end)]
