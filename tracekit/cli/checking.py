"""What `tracekit analyze` does once its options are valid: it reads, checks and reports."""

from __future__ import annotations

import sys
from collections.abc import Container, Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

import click

from tracekit.analysis.analyst import Analyst, Resources
from tracekit.analysis.result import RunResult
from tracekit.analysis.whole import NOT_CHECKED, without_digests
from tracekit.base import shell
from tracekit.base.memory import limited_to
from tracekit.base.statements import Why, has_code
from tracekit.base.words import clean, count
from tracekit.cli.delivery import Delivery, Report, collect_error, warn
from tracekit.cli.text import (
    check_progress,
    interruptible,
    read_with_progress,
    stages_and_tasks,
    status,
)
from tracekit.errors import ErrorKind, TracekitError
from tracekit.inputs.find.table_parts import as_file
from tracekit.inputs.recognize.choice import as_options
from tracekit.inputs.whole.runs import Inputs, unjoined_logs
from tracekit.report.ci.log import FEW_RUNS
from tracekit.report.ci.outcome import CheckedRun, Outcome
from tracekit.report.terminal import is_fruitless_draft
from tracekit.results import Verdict
from tracekit.trace.provenance.accounts import DRAFTED
from tracekit.trace.run import PROGRESS

if TYPE_CHECKING:
    from tracekit.cli.unchecked import UncheckedLogs
    from tracekit.execution import Execution
    from tracekit.inputs.config import Config
    from tracekit.inputs.find.paths import Files
    from tracekit.report.ci.groups import RunGroup


class _Page(NamedTuple):
    """A run for the report, with the arguments that make a command read it again."""

    result: RunResult
    execution: Execution
    arguments: Sequence[str]


def check_files(
    arguments: Sequence[str],
    sources: Files,
    config: Config,
    resources: Resources,
    delivery: Delivery,
    report: Report | None,
) -> int:
    """Checks every run in the files that the arguments name, and returns the exit code."""
    enter = click.get_current_context().with_resource
    is_stopped = enter(interruptible())
    advance = enter(stages_and_tasks())
    explains_few = report is None and not delivery.needs_all_details
    analyst = enter(
        Analyst(resources, advance, for_report=report is not None, explains_few=explains_few)
    )
    enter(limited_to(resources.memory))
    if explains_few:
        enter(without_digests())  # The terminal never shows them.

    inputs = analyst.read(sources, config, read_with_progress)
    advance("", 0, 0)
    unused_settings = config.unused(list(sources.paths))
    unknown = _select_unknown_logs(inputs, sources)
    _warn_about_inputs(inputs, config, unused_settings, unknown)

    checked: list[CheckedRun] = []
    pages: list[_Page] = []
    among = len(inputs.runs) + len(inputs.errors)
    are_many = among > FEW_RUNS and len(inputs.runs) > 1
    is_fruitless = partial(_is_fruitless, verbose=delivery.verbose, are_many=are_many)
    start_check = enter(check_progress(advance, named=len(inputs.runs) == 1))
    command = shell.command(*sys.argv[1:])
    for paths, result in analyst.check_all(inputs.runs, config, command, start_check, is_stopped):
        if isinstance(result, TracekitError):  # The other runs still get their verdicts.
            advance("", 0, 0)
            inputs.errors[paths[0]] = result
            warn(str(result))
            continue

        # An execution is large, so it is kept only for a report.
        execution = result.execution
        result = replace(result, notes=(*result.notes, *unused_settings), execution=None)
        if report and execution:
            named = arguments if among == 1 else paths
            options = as_options(config.settings(*paths).from_)
            pages.append(_Page(result, execution, shell.inputs(named) + options))

        run = delivery.apply_baseline(CheckedRun(result, tuple(paths)))
        checked.append(run)
        if not are_many and not is_fruitless(run) and NOT_CHECKED not in result:
            advance("", 0, 0)
            delivery.show_run(run, min(among, FEW_RUNS))
    advance("", 0, 0)

    outcome = Outcome(checked, inputs.errors, len(inputs.skipped))
    fruitless = list(filter(is_fruitless, checked))
    groups: list[RunGroup] = []
    if are_many and len(checked) > len(fruitless) and delivery.has_text:
        from tracekit.cli.many_runs import show_runs

        groups = show_runs(outcome, analyst, config, delivery, is_fruitless)

    unchecked = None
    if unknown or fruitless:
        from tracekit.cli.unchecked import UncheckedLogs

        unchecked = UncheckedLogs(sources.paths, fruitless, unknown, analyst.unread_summary)
        if groups:
            delivery.log("")
        unchecked.show(delivery)
    else:
        _suggest_lines(checked, sources.paths)
    if left_out := sum(NOT_CHECKED in run.result for run in checked):
        warn(f"interrupted: {count(left_out, 'run')} not checked")
    return _finish(
        outcome,
        config,
        delivery,
        report,
        pages=pages,
        groups=groups,
        fruitless=fruitless,
        unchecked=unchecked,
    )


def _finish(
    outcome: Outcome,
    config: Config,
    delivery: Delivery,
    report: Report | None,
    *,
    pages: Sequence[_Page],
    groups: Sequence[RunGroup],
    fruitless: Sequence[CheckedRun],
    unchecked: UncheckedLogs | None,
) -> int:
    """Writes the requested files, prints the closing lines, and returns the exit code."""
    has_results = len(outcome.runs) > len(fruitless)
    outcome = delivery.write(outcome)

    written_report = None
    unwritten = list(outcome.unwritten)
    if report and (pages or unchecked):
        with collect_error(unwritten), status("writing the report"):
            is_draft_wanted = any(config.settings(*run.files).from_ for run in fruitless)
            if unchecked and not has_results and not is_draft_wanted:
                unchecked.write_page(report)
            else:
                _write_report(pages, report, outcome, groups)
            written_report = report.path
    outcome = replace(outcome, unwritten=unwritten)

    if has_results:
        delivery.show_summary(outcome, written_report, groups)
    elif unchecked:
        unchecked.close(delivery, outcome.exit_code, written_report)
    return outcome.exit_code


def _is_fruitless(run: CheckedRun, *, verbose: bool, are_many: bool) -> bool:
    """Whether a run gets no text of its own, but only a share in the summary of unchecked logs."""
    result = run.result
    needs_reasons = verbose or result.asked or PROGRESS in result
    if needs_reasons or not is_fruitless_draft(result):
        return False
    from tracekit.report.ci.groups import find_test_failure

    return not (are_many and find_test_failure(result))


def _write_report(
    pages: Sequence[_Page],
    report: Report,
    outcome: Outcome,
    groups: Sequence[RunGroup],
) -> None:
    from tracekit.report.html import write_report

    drawn = {id(page.result) for page in pages}
    undrawn = [run.name for run in outcome.runs if id(run.result) not in drawn]
    write_report(
        [(page.result, page.execution) for page in pages],
        report.path,
        size=report.size,
        assets=report.assets,
        arguments=[page.arguments for page in pages],
        lines=report.lines,
        groups=groups if groups and not undrawn else None,
        missing=[*outcome.errors, *undrawn],
    )


def _select_unknown_logs(inputs: Inputs, sources: Files) -> dict[str, TracekitError]:
    """The errors about logs in which no format finds a run. A table's error says more than its lines."""
    errors = {
        path: error
        for path, error in inputs.errors.items()
        if (error.code == "TK201" or error.kind is ErrorKind.UNKNOWN_FORMAT)
        and path in sources.paths
    }
    if not errors:
        return {}
    from tracekit.analysis.summary.unread import is_shown_as_table
    from tracekit.cli.unchecked import are_logs

    files = [sources.paths[path] for path in errors]
    are_tables = any(is_shown_as_table(error, files) for error in errors.values())
    return errors if not are_tables and are_logs(files) else {}


def check_followed(
    logs: Sequence[str], config: Config, resources: Resources, state: str | None, delivery: Delivery
) -> int:
    """Follows logs until they end or a signal arrives, and returns the exit code."""
    from tracekit.cli.follow import followed, without_stories

    with (
        limited_to(resources.memory),
        followed(logs, config, resources, state, delivery.shown, delivery.baseline) as result,
    ):
        command = shell.command(*sys.argv[1:])
        rests_on = (*result.rests_on, *config.describe(*logs))
        run = CheckedRun(replace(result, command=command, rests_on=rests_on), tuple(logs))
        run = delivery.apply_baseline(run)

        delivery.show_run(run if delivery.verbose else without_stories(run), among=1)
        outcome = delivery.write(Outcome([run], {}))
        delivery.show_summary(outcome, "--report, without --follow")
    return outcome.exit_code


def _warn_about_inputs(
    inputs: Inputs, config: Config, unused_settings: Sequence[str], shown_later: Container[str]
) -> None:
    for note in inputs.notes:
        warn(clean(note))
    for note in unused_settings:
        warn(clean(f"note: {note}"))
    if alone := unjoined_logs(inputs.runs, config):
        warn(
            f"note: {len(alone)} single-process logs are checked separately. "
            "If they are one run, add --join"
        )
    for error in (error for path, error in inputs.errors.items() if path not in shown_later):
        # Of the files in unknown formats, the one whose error has a hint speaks for all.
        if error.help or error.kind is not ErrorKind.UNKNOWN_FORMAT:
            warn(str(error))


def _suggest_lines(runs: Sequence[CheckedRun], files: Mapping[str, Path]) -> None:
    """Shows the tables, or the shapes of the logs, whose drafts decide nothing.

    That is not needed where READ has already shown lines to start from.
    """
    logs = []
    misread: list[Path] = []
    for run in runs:
        drafts = [account for account in run.result.trace.accounts if account.reader == DRAFTED]
        if run.result.verdict is not Verdict.UNKNOWN or not drafts:
            continue
        from tracekit.inputs.recognize.overview import survey_tables
        from tracekit.inputs.recognize.suggestions import LogShapes

        own = [files[path] for path in run.files if path in files]
        checked_nothing = all(
            check.verdict is Verdict.NOT_APPLICABLE
            for check in run.result.required
            if check.check != PROGRESS
        )
        has_templates = any(account.templates for account in drafts)
        has_shown_lines = has_templates and not is_fruitless_draft(run.result)
        if checked_nothing or (not has_shown_lines and LogShapes(own[:1]).is_prose):
            logs += own
        if checked_nothing or _is_misread(run.result):
            misread += map(as_file, own)

    if misread and (overview := survey_tables(misread)):
        warn(f"\n{overview}")
    elif logs and (log_shapes := LogShapes(logs)).shapes:
        warn(f"\n{log_shapes.as_options()}")


def _is_misread(result: RunResult) -> bool:
    """Whether a draft has an open question, or has not understood rows that may matter."""
    if any(has_code(check.reasons, Why.OPEN_QUESTION) for check in result.required):
        return True
    return any(shape.fields for account in result.trace.accounts for shape in account.shapes)
