"""Checks a run with ``--per``: adds the groups of its ids, and the verdict of each ``--rule``."""

import fnmatch
import time
from collections.abc import Callable
from dataclasses import replace
from functools import cache, partial
from pathlib import Path

from tracekit.analysis import whole
from tracekit.analysis.ids.judging import Judge
from tracekit.analysis.ids.model import IdSummary
from tracekit.analysis.ids.owners import Owners
from tracekit.analysis.ids.per import parse_per
from tracekit.analysis.ids.reading import needs_no_draft, require_per
from tracekit.analysis.ids.reuse import find_ids_by_test
from tracekit.analysis.ids.rules import Form, Rule, name_rules
from tracekit.analysis.ids.sources import read_journal
from tracekit.analysis.ids.steps import StepLines
from tracekit.analysis.ids.stories import Stories
from tracekit.analysis.ids.suggesting import SAMPLED_LINES, suggest_per
from tracekit.analysis.result import RunResult
from tracekit.base import shell
from tracekit.base.statements import Assumed, Key, Statement, facts_of, without_key
from tracekit.errors import TracekitError
from tracekit.execution import Execution, trace_as_read
from tracekit.inputs.settings import Settings
from tracekit.inputs.whole.table_file import without_events
from tracekit.results import CheckResult, Verdict
from tracekit.trace.provenance.guesses import SEPARATE_TESTS
from tracekit.trace.trace import Trace, is_converted

MIN_REPEATED = 3


def check_with_ids(
    execution: Execution,
    settings: Settings,
    progress: whole.Progress | None,
    check_others: Callable[[Execution, Settings], RunResult],
) -> RunResult:
    """Runs the other checks, and adds the ids and the rules to their result.

    Raises TracekitError TK333 for a wrong option, and TK206 if the logs seem to be several runs.
    """
    started = time.perf_counter()
    require_per(settings)
    rules = name_rules(settings.rule)
    if progress:
        progress("ids", 0, len(rules) + 1)
    patterns = tuple(
        pattern
        for pattern in settings.check
        if not (pattern.startswith("rule.") and fnmatch.filter(rules, pattern))
    )
    others = replace(settings, per=(), rule=(), check=patterns)
    check_events = cache(partial(check_others, execution, others))
    if _is_unasked_draft(execution.trace, settings) and check_events().verdict is Verdict.UNKNOWN:
        execution = Execution(without_events(execution.trace.files), execution.options)

    # The stored keys of a converted log stand in for its lines.
    trace = trace_as_read(execution) if is_converted(execution.trace) else execution.trace
    stories = _read_stories(trace, settings)
    if len(execution.trace):
        result = _with_accounts(check_events(), stories)
    else:
        # Without files, nothing summarizes the logs. The groups do that better.
        without_files = Execution(replace(execution.trace, files=()), execution.options)
        result = check_others(without_files, others)
        of_lines = Execution(stories.trace, execution.options)
        summary = whole.summarize(stories.trace, result.trace.digest)
        result = replace(result, trace=summary, execution=of_lines, rests_on=())

    find_lines = cache(StepLines)

    def decide(rule: Rule, reading: Stories) -> tuple[CheckResult, list[StepLines]]:
        is_counted = rule.form is Form.AT_MOST_ONCE
        steps = [find_lines(reading, step, is_counted=is_counted) for step in rule.steps]
        return Judge(reading, rule, steps, settings, execution.options).decide(), steps

    by_test = find_ids_by_test(stories) if rules and not settings.join else None
    checks = list(map(_advise_without_per, result.checks))
    time_notes = (log.cells.time_note for log in stories.journal.logs if log.cells)
    assumptions = list(result.rests_on)
    assumptions += [
        Statement(Assumed.READER, note, **facts_of(note)) for note in time_notes if note
    ]
    all_steps = []
    for done, (name, rule) in enumerate(rules.items(), 1):
        if progress:
            progress(name, done, len(rules) + 1)
        check, steps = decide(rule, stories)
        if by_test:
            apart, _ = decide(rule, by_test.stories)
            check = apart if settings.separate_tests else by_test.weigh(check, apart)
        checks.append(replace(check, check=name, required=True, position=len(checks)))
        assumptions += check.rests_on
        all_steps += steps

    return replace(
        result,
        checks=tuple(checks),
        rests_on=tuple(dict.fromkeys(assumptions)),
        asked=result.asked.union(rules),
        ids=_summarize_ids(stories, settings.per, all_steps),
        seconds=time.perf_counter() - started,
    )


def _advise_without_per(check: CheckResult) -> CheckResult:
    """With ``--per``, the tests are separated only for the rules."""
    steps = (
        step.replace(SEPARATE_TESTS, f"{SEPARATE_TESTS} without --per") for step in check.tried
    )
    return replace(check, tried=tuple(steps))


def _is_unasked_draft(trace: Trace, settings: Settings) -> bool:
    """Whether all events are guesses about Parquet tables. Those count only if they decide."""
    tables = {file.name for file in trace.files if needs_no_draft(file, settings)}
    guessed = (one for one in trace.accounts if one.reader != "operations")
    return 0 < len(trace.accounts) == sum(Path(one.source).name in tables for one in guessed)


def _read_stories(trace: Trace, settings: Settings) -> Stories:
    pers = list(map(parse_per, settings.per))
    journal = read_journal(trace, pers, as_written=settings.order == "lines")
    stories = Stories(Owners(journal, pers), trace)
    if settings.join is None:
        _refuse_several_runs(stories)
    return stories


def _with_accounts(result: RunResult, stories: Stories) -> RunResult:
    """Says that the logs beside the spans were read too."""
    accounts = []
    for account in (*result.trace.accounts, *stories.accounts):
        notes = without_key(account.notes, Key.UNREAD_LOG_RECORDS)
        accounts.append(replace(account, notes=notes))
    return replace(result, trace=replace(result.trace, accounts=tuple(accounts)))


def _summarize_ids(stories: Stories, per: tuple[str, ...], steps: list[StepLines]) -> IdSummary:
    notes = list(stories.owners.idle)
    if not len(stories.names):
        sample = stories.journal.texts[:SAMPLED_LINES].to_pylist()
        if better := suggest_per(sample):
            notes.append(f"try {shell.quoted('--per', better)}")
    matches = tuple(dict.fromkeys(step.describe() for step in steps))
    return IdSummary(per, len(stories.names), stories.groups, matches, tuple(notes), stories)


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
    start = journal.spread([int(log.times.min()) for log in journal.logs])
    end = journal.spread([int(log.times.max()) for log in journal.logs])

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
