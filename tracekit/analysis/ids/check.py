"""Checks a run with ``--per``: adds the groups of its ids, and the verdict of each ``--rule``."""

from __future__ import annotations

import time
from dataclasses import replace
from functools import cache, partial
from pathlib import Path

from tracekit.analysis import whole
from tracekit.analysis.ids.judging import Judge
from tracekit.analysis.ids.model import IdSummary
from tracekit.analysis.ids.owners import Owners
from tracekit.analysis.ids.per import parse_per
from tracekit.analysis.ids.reading import require_per
from tracekit.analysis.ids.rules import Form, name_rules
from tracekit.analysis.ids.sources import read_journal
from tracekit.analysis.ids.steps import StepLines
from tracekit.analysis.ids.stories import Stories
from tracekit.analysis.ids.suggesting import SAMPLED_LINES, suggest_per
from tracekit.analysis.result import RunResult
from tracekit.base import shell
from tracekit.checks.rules.gaps import Gaps
from tracekit.errors import TracekitError
from tracekit.execution import Execution
from tracekit.inputs.settings import Settings

MIN_REPEATED = 3


def with_ids(result: RunResult, settings: Settings, progress: whole.Progress | None) -> RunResult:
    """Adds the ids and the rules to the result of the other checks.

    Raises TracekitError TK333 for a wrong option, and TK206 if the logs seem to be several runs.
    """
    started = time.perf_counter()
    execution = result.require_execution()
    require_per(settings)
    rules = name_rules(settings.rule)
    pers = list(map(parse_per, settings.per))
    if progress:
        progress("ids", 0, len(rules) + 1)
    owners = Owners(read_journal(execution.trace, pers), pers)
    stories = Stories(owners, execution.trace)
    if settings.join is None:
        _refuse_several_runs(stories)

    find_lines = cache(partial(StepLines, stories))
    gap = (
        execution.derive(Gaps).skipped(lambda field: True)
        if (stories.journal.events >= 0).any()
        else None
    )
    checks = list(result.checks)
    matches = []
    for done, (name, rule) in enumerate(rules.items(), 1):
        if progress:
            progress(name, done, len(rules) + 1)
        steps = [find_lines(step, is_counted=rule.form is Form.AT_MOST_ONCE) for step in rule.steps]
        check = Judge(stories, rule, steps, settings, gap).decide()
        checks.append(replace(check, check=name, required=True, position=len(checks)))
        matches += [step.describe() for step in steps]

    notes = list(owners.idle)
    if not len(owners.names) and (
        better := suggest_per(owners.journal.texts[:SAMPLED_LINES].to_pylist())
    ):
        notes.append(f"try {shell.quoted('--per', better)}")
    assumptions = (one for check in checks for one in check.rests_on)
    summary = whole.summarize(stories.trace, result.trace.digest)
    return replace(
        result,
        trace=replace(
            summary,
            accounts=(*result.trace.accounts, *summary.accounts[len(result.trace.accounts) :]),
        ),
        checks=tuple(checks),
        rests_on=tuple(
            dict.fromkeys([*(result.rests_on if len(execution.trace) else ()), *assumptions])
        ),
        asked=result.asked.union(rules),
        ids=IdSummary(
            settings.per,
            len(owners.names),
            stories.groups,
            tuple(dict.fromkeys(matches)),
            tuple(notes),
            stories,
        ),
        execution=execution
        if len(execution.trace)
        else Execution(stories.trace, execution.options),
        seconds=result.seconds + time.perf_counter() - started,
    )


def _refuse_several_runs(stories: Stories) -> None:
    """Two runs of one test have the same ids, so together they would show every step twice.

    Then most ids begin again in a file of the same name, or in one that starts after theirs ends.
    """
    journal = stories.journal
    rows = stories.mentions.rows
    firsts = stories.mentions.firsts.rows[stories.mentions.ids]
    names = [Path(log.table.file).name for log in journal.logs]
    name = journal.spread(list(map(names.index, names)))
    files = [log.table.file for log in journal.logs]
    file = journal.spread(list(map(files.index, files)))
    start = journal.spread([log.times.min() for log in journal.logs])
    end = journal.spread([log.times.max() for log in journal.logs])

    begins_again = (stories.shapes.codes[rows] == stories.shapes.codes[firsts]) & (
        file[rows] != file[firsts]
    )
    begins_again &= (name[rows] == name[firsts]) | (start[rows] > end[firsts])
    repeated = len(stories.mentions[begins_again].firsts)
    if repeated >= MIN_REPEATED and 2 * repeated > len(stories.names):
        at = begins_again.argmax()
        raise TracekitError(
            "TK206",
            "the files seem to be several runs",
            found=f"most ids begin twice, as at {journal.place(firsts[at])} and {journal.place(rows[at])}",
            help="add --separate to check each folder or file by itself, or --join if they are one run",
        )
