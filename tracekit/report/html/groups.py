"""The groups that a report of several runs opens on, and the choice of runs that follow in full.

A run takes tens of kilobytes even if it is short, so thousands do not fit. Those that are left out
cost only a line, which has the command for their own report.
"""

import re
from collections import Counter
from collections.abc import Callable, Collection, Sequence
from dataclasses import replace
from itertools import takewhile, zip_longest
from typing import Any, NamedTuple

from tracekit.base import shell
from tracekit.base.words import count
from tracekit.report.ci.groups import STALLS, Observation, RunGroup, count_statuses, name_runs
from tracekit.report.ci.log import FEW_RUNS
from tracekit.report.ci.observations import group_by_lines
from tracekit.report.ci.outcome import CheckedRun, Status, list_statuses, name_status
from tracekit.report.html.data import Report
from tracekit.report.html.lines_privacy import WITHHELD, may_quote_line
from tracekit.results import Verdict
from tracekit.trace.trace import Trace

MIN_RUNS = 10
"""A page includes at least this many runs, whatever its size limit."""
MIN_SHARE = 0.05
"""Each failing run may take this share of the room, since a few whole runs beat many fragments."""
PASSING_SHARE = 0.1
"""Once passing runs have taken this share of the room, no more of them are added."""
PASSING = (Status.HOLDS, Status.ACCEPTED)
STYLES = {
    Status.FAILED: "stuck",
    Status.MAYBE_STUCK: "stuck",
    Status.ACCEPTED: "not-applicable",
}


class ShownGroup(NamedTuple):
    """A group as ``static/groups.html`` shows it. The sentence is about its shortest run."""

    status: Status
    title: str
    sentence: str
    runs: tuple[int, ...]
    observation: Observation | None

    @property
    def fails(self) -> bool:
        """Whether these runs need attention."""
        return self.status not in PASSING

    @property
    def style(self) -> str:
        """The class that gives it a color and a mark."""
        return STYLES.get(self.status, self.status)


class IncludedRun(NamedTuple):
    """A run's articles, and the data of its diagram."""

    html: str
    data: dict[str, Any]


class RunIndex:
    """All runs of a page. Unless `groups` are given, it finds them from the results and traces."""

    def __init__(
        self,
        reports: Sequence[Report],
        traces: Sequence[Trace],
        groups: Sequence[RunGroup] | None,
        missing: Sequence[str],
    ) -> None:
        runs = [CheckedRun(report.result, _list_files(report)) for report in reports]
        if groups is None:
            groups = group_by_lines(runs, traces)
        # The groups also know of testers other than the recognized test runners.
        for group in groups:
            for position in group.runs:
                reports[position].has_failed_test |= group.status is Status.FAILED

        self.reports = reports
        self.missing = missing
        self.tally = list_statuses(count_statuses(groups))
        if missing:
            self.tally += f"; {len(missing):,} more missing"
        self.names = name_runs(runs)
        self.commands = _write_commands(reports)
        self.groups = [_present(group, reports[group.runs[0]]) for group in groups]
        self.failing = _take_turns([group for group in self.groups if group.fails])
        self.passing = _take_turns([group for group in self.groups if not group.fails])

    @property
    def headline(self) -> str:
        """The number of runs, and their tally."""
        return f"{count(len(self.reports), 'run')}: {self.tally}"

    @property
    def opening(self) -> str:
        """The anchor that the page opens on."""
        if len(self.reports) <= FEW_RUNS and len(self.failing) == 1:
            return self.reports[self.failing[0]].prefix
        return "runs"

    def fill(
        self, size: int, render: Callable[[Report, Collection[str]], str]
    ) -> dict[int, IncludedRun]:
        """Returns the runs that fit into about `size` characters, by position.

        Failing runs choose first, and what one does not use goes to the later ones.

        render: gives a run's articles, given the checks that other runs already explain.
        """
        included: dict[int, IncludedRun] = {}
        explained: set[str] = set()

        def include(position: int, share: int) -> int:
            report = self.reports[position]
            html = render(report, explained)
            explained.update(article.check.check for article in report.articles)
            data = report.data(share - len(html))
            included[position] = IncludedRun(html, data)
            return len(html) + len(str(data))

        room = size
        min_share = int(size * MIN_SHARE)
        for_passing = int(size * PASSING_SHARE) if self.passing else 0
        for done, position in enumerate(self.failing):
            if len(included) >= MIN_RUNS and room < min_share:
                break
            equal_share = (room - for_passing) // (len(self.failing) - done)
            room -= include(position, max(equal_share, min_share))

        unused_room = max(min_share, room - for_passing)
        for done, position in enumerate(self.passing):
            if len(included) >= MIN_RUNS and room < unused_room:
                break
            sharers = min(len(self.passing) - done, MIN_RUNS)
            room -= include(position, room // sharers)
        return dict(sorted(included.items()))


def _take_turns(groups: Sequence[ShownGroup]) -> list[int]:
    """Lists the shortest run of each group, then the second shortest of each, and so on."""
    rounds = zip_longest(*(group.runs for group in groups))
    return [position for turn in rounds for position in turn if position is not None]


def _list_files(report: Report) -> tuple[str, ...]:
    """The files that a run's command names, or else the name of its trace."""
    files = tuple(takewhile(lambda word: not word.startswith("--"), report.arguments))
    if files in ((), ("TRACE",)):
        return (report.result.trace.path or "run",)
    return files


def _write_commands(reports: Sequence[Report]) -> list[str]:
    """The command for each run's own report. Runs that share their files have none."""
    commands = [shell.command("analyze", *one.arguments, "--report", "run.html") for one in reports]
    uses = Counter(commands)
    return [command if uses[command] == 1 else "" for command in commands]


def _present(group: RunGroup, shortest: Report) -> ShownGroup:
    """Words a group, without the lines that the page may not have."""
    trace = shortest.execution.trace
    observation = group.observation
    if observation and not may_quote_line(observation.source, trace, shortest.which_lines):
        observation = replace(observation, text=WITHHELD)

    title = name_status(group.status, len(group.runs))
    if group.title:
        title += f": {group.title}"
    unquoted = _remove_quote(title)
    if unquoted != title and not may_quote_line("", trace, shortest.which_lines):
        title = unquoted
    title = title[0].upper() + title[1:]
    sentence = _state_finding(shortest, group.title)
    return ShownGroup(group.status, title, sentence, group.runs, observation)


def _remove_quote(title: str) -> str:
    """Cuts a title where the words of a tester or of a dying process begin."""
    own_words = re.match(rf"(?:\w+: )*?(?:{Status.FAILED}|{STALLS['panic']})(?=: )", title)
    return own_words[0] if own_words else title


def _state_finding(report: Report, title: str) -> str:
    """The first sentence of the finding that a title names, or else the reason for the verdict."""
    # The run's first violation may be one that a baseline accepts.
    for article in report.having(Verdict.VIOLATED):
        if article.check.check in title:
            return article.sentences[0]
    if report.stall and (report.warning or report.opens_with_stall):
        return report.stall.sentences[0]
    for article in report.having(Verdict.UNKNOWN):
        if article.story:
            return f"Suspected, not proven: {article.sentences[0]}"
    return report.headline
