"""The content of one analysis's page.

It has articles for the reader, and events and findings for the diagram.
"""

import json
import os
import re
from collections.abc import Sequence
from dataclasses import replace
from functools import cached_property
from itertools import accumulate
from typing import Any

import numpy as np

from tracekit.analysis.blame.ranking import causes_first
from tracekit.analysis.causes import FAMILIES, with_server_events
from tracekit.analysis.result import RunResult, TraceSummary
from tracekit.analysis.summary.model import Part
from tracekit.base import shell
from tracekit.base.statements import plain_of
from tracekit.checks.consistency.ladder import LINEARIZABLE
from tracekit.execution import Execution
from tracekit.order.messages.matching import Origin
from tracekit.order.spans import find_instances
from tracekit.registry import find_check
from tracekit.report.accounts import describe_accounts, describe_totals
from tracekit.report.ci.groups import find_test_failure
from tracekit.report.headline import LOSSES, describe_losses, uncovered, verdict_line, warn_of_stall
from tracekit.report.html import overview
from tracekit.report.html.allowed import explanations
from tracekit.report.html.arrows import pack_message_types
from tracekit.report.html.article import Article
from tracekit.report.html.axis import Numbering
from tracekit.report.html.bands import faults, phases
from tracekit.report.html.charts import charts_as_json
from tracekit.report.html.clocks import choose_clock
from tracekit.report.html.columns import Columns
from tracekit.report.html.findings import (
    draw_pass,
    find_undecided_range,
    pack_difference,
    pack_finding,
    pack_story,
)
from tracekit.report.html.holdings import holdings
from tracekit.report.html.leaders import leaders_picture
from tracekit.report.html.lines import OriginalLines
from tracekit.report.html.lines_privacy import (
    choose_id_lines,
    find_guessed_events,
    may_quote_logs,
    withhold_examples,
    withhold_quotes,
)
from tracekit.report.html.packing import compress, plain, shorten
from tracekit.report.html.part import part_of
from tracekit.report.html.paths import draw_paths
from tracekit.report.html.snapshots import SnapshotList
from tracekit.report.html.stall import StallArticle
from tracekit.report.html.states import pack_state
from tracekit.report.html.violations import list_violations
from tracekit.report.measurements import measured
from tracekit.results import CheckResult, Verdict
from tracekit.trace.origins.runner_tests import name_with_verdict
from tracekit.trace.provenance.guesses import guesses_among
from tracekit.trace.run import PROGRESS
from tracekit.trace.schema import Kind
from tracekit.trace.trace import without_record_keys
lazy from tracekit.analysis.causes.around import Nearby, find_surroundings
lazy from tracekit.analysis.ids.stories import IdGroup
lazy from tracekit.analysis.stall import Outage, choose_shown
lazy from tracekit.report.divergence import Divergence
lazy from tracekit.report.html.ids import IdPages
lazy from tracekit.report.html.log_summary import Section, list_sections
lazy from tracekit.report.html.servers import draw_servers
lazy from tracekit.report.outages import state_outage, warn_of_outage

SIZE = 12_000_000
"""The approximate maximum size of a page, in characters."""
# Characters per event: enough for its main fields, and ample for all of them.
MIN_EVENT_SIZE = 8
AMPLE_EVENT_SIZE = 24
MIN_EVENTS = 2_000
"""A page holds at least this many events, whatever its size limit."""
MAX_PROCESSES = 40
MAX_GROUPS = 60
REQUESTS = {"request.failures": "first failed request", "request.time": "slowest request"}
EVENT = re.compile(r"(?<![^\s(])([^\s(]+:\d+)\b")
ORDER = (Verdict.VIOLATED, Verdict.UNKNOWN, Verdict.HOLDS, Verdict.NOT_APPLICABLE)


class Report:
    """The page's view of one result.

    Parameters
    ----------
    prefix: a prefix for all anchors, if the page has several results.
    compared: if the page compares two runs, their divergence and the index of this run.

    Attributes
    ----------
    arguments: what makes a command read this run again.
    which_lines: which original lines the page may have (`lines_privacy.CHOICES`).
    selected: the events that the page opens at.
    has_failed_test: whether the run's own tester has failed it.
    """

    def __init__(
        self,
        result: RunResult,
        execution: Execution,
        prefix: str = "",
        compared: tuple[Divergence, int] | None = None,
    ) -> None:
        self.result = result
        self._checked = execution
        self.prefix = prefix
        self.compared = compared
        path = result.trace.public_path or "TRACE"
        # Then it only lists the names of the logs.
        is_joined = ", " in path and not os.path.lexists(path)
        self.arguments: Sequence[str] = shell.inputs(["TRACE" if is_joined else path])
        self.which_lines = "used"
        self.selected: Sequence[str] = ()
        self.has_failed_test = bool(find_test_failure(result))

    @cached_property
    def execution(self) -> Execution:
        """The run, with only the fields that the page shows."""
        checked = self._checked
        shown = without_record_keys(checked.trace)
        return checked if shown is checked.trace else Execution(shown, checked.options)

    @cached_property
    def checks(self) -> list[CheckResult]:
        """The results of the checks, with as many violations as the page lists."""
        return list_violations(self.result.checks, self.execution)

    @cached_property
    def drawn(self) -> Execution:
        """The run together with what the servers' searched logs show. No check has seen that."""
        return with_server_events(self.execution, self.checks)

    @cached_property
    def lines(self) -> OriginalLines:
        """The lines of the run's text files."""
        guessed = find_guessed_events(self.drawn, len(self.execution.trace), self._named_events())
        return OriginalLines(self.drawn, self.which_lines, guessed)

    @cached_property
    def articles(self) -> list[Article]:
        """All articles: required violations first, then unknown verdicts, then the rest."""
        articles: list[Article] = []
        results = causes_first(self.checks)
        if self.warning:
            results = [check for check in results if check.check != PROGRESS]

        def rank(check: CheckResult) -> tuple[bool, int]:
            return not check.required, ORDER.index(self.verdict_if_accepted(check))

        for check in sorted(results, key=rank):
            about = find_check(check.check)
            listed = [
                Article(f"{self.prefix}{check.check}/{k}", check, about, violation, k)
                for k, violation in enumerate(check.violations, 1)
            ]
            articles += listed or [Article(f"{self.prefix}{check.check}", check, about)]
        return articles

    def verdict_if_accepted(self, check: CheckResult) -> Verdict:
        """What a check would give if the guessed mapping were accepted."""
        if_accepted = self.result.if_accepted
        return (check if if_accepted is None else if_accepted[check.check]).verdict

    @cached_property
    def stall(self) -> StallArticle | None:
        """Where progress stopped, without the lines that the page may not have."""
        if self.result.stall is None:
            return None
        stall = withhold_quotes(self.result.stall, self.execution.trace, self.which_lines)
        return StallArticle(f"{self.prefix}stall", stall)

    @cached_property
    def log_sections(self) -> list[Section]:
        """What the logs say, without the lines that the page may not have."""
        if not self.result.log_summary:
            return []
        shows_text = may_quote_logs(self.result, self.execution.trace, self.which_lines)
        return list_sections(self.result.log_summary, shows_text)

    @property
    def id_groups(self) -> Sequence[IdGroup]:
        """The groups of ids. If there are too many, these are the largest and the smallest."""
        groups = self.result.ids.groups if self.result.ids else ()
        if len(groups) <= MAX_GROUPS:
            return groups
        half = MAX_GROUPS // 2
        return groups[:half] + groups[-half:]

    @cached_property
    def id_pages(self) -> IdPages | None:
        """The lines of each id, if the analysis followed any ids and kept their lines."""
        ids = self.result.ids
        if ids is None or ids.stories is None or not ids.total:
            return None
        articles = [article for article in self.articles if article.subject]
        may_quote = choose_id_lines(self.execution, self.which_lines)
        return IdPages(ids, self.id_groups, articles, may_quote)

    @property
    def warning(self) -> str:
        """Says that the run is stuck or may be. Otherwise it is empty."""
        return warn_of_stall(self.result)

    @cached_property
    def setbacks(self) -> list[tuple[str, str]]:
        """What went wrong although every check holds, each with the anchor that tells it."""
        stall = self.stall.id if self.stall else ""
        setbacks = [(self.warning, stall)]
        if self.has_failed_test:
            setbacks.append(("its test failed", stall))
        if describe_losses(self.result):
            setbacks.append((LOSSES, ""))
        if not self.warning:
            setbacks.append((warn_of_outage(self.result.outages), ""))
        summary = self.result.log_summary
        if summary and summary.is_brief:
            trouble = "have errors" if Part.ERRORS in summary.parts else "end with warnings"
            setbacks.append((f"the logs {trouble}", f"{self.prefix}logs"))
        return [(text, anchor) for text, anchor in setbacks if text]

    @property
    def opens_with_stall(self) -> bool:
        """Whether the stall precedes all other articles. Only a safety violation outranks it."""
        explains_failure = self.has_failed_test and self.stall is not None
        return (bool(self.warning) or explains_failure) and not self.having(Verdict.VIOLATED)

    @property
    def badge(self) -> tuple[str, str]:
        """The style and the text of the page's heading. A stall or a failed test is not a pass."""
        verdict = self.result.verdict
        if verdict is Verdict.HOLDS and self.stall and self.stall.is_warning:
            return "stuck", self.stall.label
        if verdict is Verdict.HOLDS and self.has_failed_test:
            return "stuck", "TEST FAILED"
        return verdict, verdict.upper()

    @cached_property
    def surroundings(self) -> dict[str, list[Nearby]]:
        """By article, the elections and faults around a client's wrong result."""
        stories = {
            a.id: a.story for a in self.articles if a.story and a.check.check.startswith(FAMILIES)
        }
        if not stories:
            return {}
        return find_surroundings(stories, self.execution, self.drawn)

    def having(self, verdict: str, required: bool = True) -> list[Article]:
        """The first article of each check that has this verdict."""
        return [
            a
            for a in self.articles
            if a.number == 1 and a.check.required is required and a.check.verdict == verdict
        ]

    def consequences(self, check: CheckResult) -> list[Article]:
        """The first article of each required check whose violation follows from this check's."""
        return [a for a in self.having(Verdict.VIOLATED) if a.check.consequence_of == check.check]

    def origin(self, check: CheckResult) -> Article | None:
        """The first article of the check whose violation led to this check's."""
        return next(
            (a for a in self.articles if a.check.check == check.consequence_of and a.violation),
            None,
        )

    @property
    def findings(self) -> list[tuple[Article, int]]:
        """The violated required checks, each followed by its consequences.

        Each comes with its depth in that tree.
        """
        violated = self.having(Verdict.VIOLATED)
        names = {article.check.check for article in violated}
        listed: dict[str, tuple[Article, int]] = {}

        def add(article: Article, depth: int) -> None:
            if article.id not in listed:
                listed[article.id] = article, depth
                for consequence in self.consequences(article.check):
                    add(consequence, depth + 1)

        for article in sorted(violated, key=lambda a: a.check.consequence_of in names):
            add(article, 0)
        return list(listed.values())

    @property
    def requests(self) -> dict[str, Article]:
        """The articles with a waterfall, by their name in the menu."""
        return {
            REQUESTS[a.check.check]: a
            for a in self.articles
            if a.check.check in REQUESTS and a.story
        }

    @property
    def other_checks(self) -> list[Article]:
        """The first article of each check that neither affects the verdict nor is in the menu."""
        optional = [article for verdict in ORDER for article in self.having(verdict, False)]
        others = optional + self.having(Verdict.NOT_APPLICABLE)
        return [article for article in others if article not in self.requests.values()]

    @cached_property
    def leading(self) -> list[Article]:
        """The articles that come before the run: the waterfalls, if the run holds."""
        return list(self.requests.values()) if self.result.verdict is Verdict.HOLDS else []

    @property
    def opens_with_run(self) -> bool:
        """Whether the run precedes its checks: no required check is violated or unknown."""
        unknown = {article.check.check for article in self.having(Verdict.UNKNOWN)}
        if self.timeline and self.result.outages:
            unknown.discard(PROGRESS)  # The timeline shows why.
        return not self.having(Verdict.VIOLATED) and not unknown

    @cached_property
    def timeline(self) -> dict[str, Any] | None:
        """The picture of the servers' states, if the run has their logs."""
        if not self.result.outages and "server" not in self.execution.topics:
            return None
        return draw_servers(self.execution, self.result.outages)

    @cached_property
    def outages(self) -> list[tuple[str, Outage]]:
        """The longest outages with their headings, without the lines that the page may not have."""
        if not self.result.outages:
            return []
        shown = choose_shown(self.result.outages)
        trace = self.execution.trace
        return [
            (state_outage(one, shown), withhold_quotes(one, trace, self.which_lines))
            for one in shown
        ]

    @cached_property
    def advice(self) -> overview.Advice | None:
        """What to do next, if the run is UNKNOWN."""
        unknown = self.having(Verdict.UNKNOWN)
        if self.warning and PROGRESS in self.result and not unknown:
            return None  # The stall has its own advice.
        return overview.advise(self.result, unknown)

    @cached_property
    def leaders(self) -> Article | None:
        """The measurement of who led when, if the run has leaders or elections."""
        return next(
            (a for a in self.articles if a.check.check == "timing.leaders" and a.check.facts), None
        )

    @cached_property
    def snapshot(self) -> Article | None:
        """A correct snapshot to draw through the lanes of the run."""
        first = self.snapshots.first_held
        return first.article if first and not self.leaders else None

    @cached_property
    def snapshots(self) -> SnapshotList:
        """The run's snapshots, each with its verdict and its ledger."""
        return SnapshotList(self.result, self.execution, self.articles, self.prefix)

    @cached_property
    def headline(self) -> str:
        """The reason for the verdict, in one line."""
        line = verdict_line(self.result)
        if self.result.if_accepted is not None:
            line = "the mapping is a guess, which gives no verdict until you accept it"
        if self.result.verdict is Verdict.HOLDS:
            line = "; ".join([line, *(text for text, _ in self.setbacks if text not in line)])
        elif self.warning not in line:
            line += f"; {self.warning}"
        style, _ = self.badge
        return f"Holds: {line}" if style == "stuck" else line

    @property
    def test(self) -> str:
        """The name and the verdict of the run's test, if it has one."""
        test = self.result.trace.test
        return name_with_verdict(test) if test else ""

    @property
    def summary(self) -> TraceSummary:
        """The summary of the input, without the lines that the page may not have."""
        return withhold_examples(self.result.trace, self.which_lines, self.result.stall)

    @property
    def read(self) -> list[str]:
        """What became of the input, worded as in the terminal."""
        lines = describe_accounts(self.summary.accounts, verbose=True)
        return [*map(plain_of, lines), *self.result.notes]

    @cached_property
    def read_in_short(self) -> list[str]:
        """How much of each input was used."""
        return describe_totals(self.summary.accounts)

    @property
    def guesses(self) -> list[dict[str, str]]:
        """A row for each guess."""
        guesses = guesses_among(self.result.rests_on)
        return [
            {"chosen": one.chosen, "evidence": one.evidence, "to declare it": one.declare}
            for one in guesses
        ]

    @cached_property
    def measured(self) -> list[tuple[str, str]]:
        """The measurements, worded as in the terminal."""
        return measured(self.result)

    @property
    def ladder(self) -> list[Article]:
        """The consistency models that were checked, from strong to weak."""
        return overview.ladder(self.articles)

    @property
    def uncovered(self) -> list[str]:
        """What a pass leaves out of Raft's properties or of a snapshot, or which updates it lacks."""
        return [*uncovered(self.result), *filter(None, [describe_losses(self.result)])]

    @property
    def checked(self) -> list[overview.Checked]:
        """The required checks that hold, by family."""
        return overview.checked(self.having(Verdict.HOLDS))

    @cached_property
    def processes(self) -> list[dict[str, Any]]:
        """A text alternative to the lanes: a row of counts for each of the first processes."""
        trace = self.execution.trace
        kinds = {
            "sends": Kind.SEND,
            "receives": Kind.RECEIVE,
            "operations": Kind.INVOKE,
            "crashes": Kind.CRASH,
        }
        chosen = {"events": trace.process} | {
            word: trace.process[trace.kind == kind] for word, kind in kinds.items()
        }
        counts = {
            word: np.bincount(codes, minlength=MAX_PROCESSES)
            for word, codes in chosen.items()
            if len(codes)
        }
        return [
            {"process": shorten(name, 40)}
            | {word: int(counted[code]) for word, counted in counts.items()}
            for code, name in enumerate(trace.processes[:MAX_PROCESSES])
        ]

    @cached_property
    def charts(self) -> str:
        """The packed charts, or an empty string if the run has data for none."""
        figures = charts_as_json(self.execution)
        return compress(figures) if figures else ""

    @cached_property
    def _explanations(self) -> list[str]:
        result = replace(self.result, checks=tuple(self.checks))
        return [json.dumps(one) for one in explanations(result, self.execution, self.articles)]

    @cached_property
    def _paths(self) -> list[str]:
        paths = draw_paths(self.execution, self.articles, self.selected)
        return [json.dumps(one, separators=(",", ":")) for one in paths]

    def data(self, size: int = SIZE, asked: Sequence[str] = ()) -> dict[str, Any]:
        """Everything that the diagram needs (``page.schema.json``), in about `size` characters.

        O(n), vectorized.

        asked: events whose surroundings must be included if the whole run does not fit.
        """
        execution = self.drawn
        fits = len(execution.trace) <= max(MIN_EVENTS, size // MIN_EVENT_SIZE)
        part = None
        if not fits:
            most = max(MIN_EVENTS, size // AMPLE_EVENT_SIZE)
            part = part_of(
                execution,
                most,
                self._named_events(),
                asked,
                kept=self.snapshots.find_cut_rows(execution),
            )

        columns = Columns(execution, part, len(self.execution.trace))
        findings = self._pack_findings(columns)
        named = [number for number in map(columns.of, asked) if number is not None]
        named += [step["event"] for finding in findings.values() for step in finding["steps"]]

        times = columns.times
        data = {
            "processes": list(execution.trace.processes),
            "instances": list(map(list, find_instances(execution.trace).items())),
            "partial": list(execution.trace.processes[len(self.execution.trace.processes) :]),
            "time": {
                "label": times.label if times.name else "the order of events",
                "unit": times.unit,
                "end": times.end - times.origin,
            },
            "inferred": execution.happens_before.origin is not Origin.DECLARED,
            "findings": {
                name: finding
                for name, finding in findings.items()
                if any(map(finding.get, ("steps", "moment", "clock", "healthy")))
            },
            "phases": phases(columns.execution, columns.number),
            "types": pack_message_types(columns),
            "holdings": holdings(columns),
            "faults": faults(columns.execution, columns.number),
            "state": pack_state(columns, size // 4),
            "charts": self.charts,
            "explanations": _pack_first(self._explanations, size // 3),
            "paths": _pack_first(self._paths, size // 6),
            "show": shell.command("show", *self.arguments),
            "quoted": _quoted_events(execution.trace.processes),
        }
        if self.id_pages:
            data["ids"] = self.id_pages.pack(size // 4)

        # The events and the log's lines share the room that is left.
        room_for_events = size - len(str(data)) - self.lines.reserve(size)
        data["events"] = columns.pack(named, room_for_events)
        room_for_lines = min(size // 3, size - len(str(data)))
        data["lines"] = self.lines.pack(columns, named, asked, room_for_lines)
        return data

    def _pack_findings(self, columns: Columns) -> dict[str, dict[str, Any]]:
        """Returns the findings, the overview, the comparison and the snapshots, by their ids."""
        findings = {
            article.id: pack_finding(self.snapshots.with_cut(article), columns)
            for article in self.articles
        }
        if self.id_pages:
            for name, picture in self.id_pages.pictures.items():
                findings[name]["moment"] = picture
        for name, nearby in self.surroundings.items():
            marks = [{"event": columns.of(one.event), "label": plain(one.label)} for one in nearby]
            findings[name]["around"] = [mark for mark in marks if mark["event"] is not None]

        findings[f"{self.prefix}run"] = self._overview(columns)
        held = [article.check.check for article in self.having(Verdict.HOLDS)]
        if (self.timeline or self.leaders) and LINEARIZABLE in held:
            # The servers take the first screen, so the order goes with its check.
            order = draw_pass(self.result.checks, self._checked, columns)
            findings[f"{self.prefix}{LINEARIZABLE}"]["moment"] = order
        if stall := self.stall:
            findings[stall.id] = pack_story(
                "unknown", stall.is_warning, stall.steps, self.timeline or stall.picture, columns
            )
        if self.compared:
            findings[f"{self.prefix}diff"] = pack_difference(*self.compared, columns)
        for snapshot in self.snapshots.listed:
            findings[snapshot.article.id] = pack_finding(snapshot.article, columns)
        return findings

    def _overview(self, columns: Columns) -> dict[str, Any]:
        """The whole run, in the form of a finding: its leaders, snapshot, history or clocks."""
        is_healthy = self.result.verdict is Verdict.HOLDS and not self.timeline
        if self.timeline or self.leaders:
            leaders = (
                leaders_picture(self.leaders.check.facts, self.execution) if self.leaders else {}
            )
            overview = pack_story("holds", False, [], leaders | (self.timeline or {}), columns)
            return overview | {"healthy": is_healthy}
        if self.snapshot:
            return pack_finding(self.snapshot, columns)
        picture = draw_pass(self.result.checks, self._checked, columns) if is_healthy else None
        clock = choose_clock(self.result.checks, columns.trace)
        return pack_story("holds", False, [], picture, columns) | {
            "clock": clock,
            "healthy": is_healthy,
        }

    def mentions(self, text: str) -> list[tuple[str, bool]]:
        """Splits a string into pieces, each with a flag that says whether it names an event."""
        row_of = self.drawn.derive(Numbering).row_of
        return [
            (piece, k % 2 == 1 and row_of(piece) is not None)
            for k, piece in enumerate(EVENT.split(text))
        ]

    def _named_events(self) -> list[str]:
        named = [step.event for a in self.articles for step, _ in a.steps]
        named += [step.event for step, _ in self.snapshot.steps] if self.snapshot else []
        named += self.snapshots.named_events
        if self.stall:
            named += [step.event for step, _ in self.stall.steps if step.event]
        named += [
            event for a in self.articles if a.story for event in EVENT.findall(a.story.damage)
        ]
        named += [one.event for nearby in self.surroundings.values() for one in nearby]
        named += [
            event for check in self.result.checks for event, _ in find_undecided_range(check.facts)
        ]
        return named + (
            [step.event for step in self.compared[0].steps(self.compared[1])]
            if self.compared
            else []
        )


def _pack_first(values: Sequence[str], size: int) -> str:
    """Packs as many JSON values as fit into `size` characters before they are compressed."""
    ends = accumulate(map(len, values))
    kept = [one for one, end in zip(values, ends, strict=True) if end <= size]
    return compress(f"[{','.join(kept)}]".encode()) if kept else ""


def _quoted_events(processes: Sequence[str]) -> list[list[int | str]]:
    """Event 0 of each process whose name needs quotes in a command.

    The page replaces the number.
    """
    words = ((code, f"{name}:0") for code, name in enumerate(processes))
    return [[code, quoted] for code, word in words if (quoted := shell.quoted(word)) != word]
