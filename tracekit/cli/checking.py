"""What `tracekit analyze` does once its options are valid: it reads, checks and reports."""

from __future__ import annotations

import sys
from collections.abc import Callable, Container, Sequence
from dataclasses import replace
from functools import partial
from typing import NamedTuple

import click

from tracekit.analysis.analyst import Analyst, Resources
from tracekit.analysis.batch import Batch
from tracekit.analysis.result import RunResult
from tracekit.analysis.whole import NOT_CHECKED, without_digests
from tracekit.base import shell
from tracekit.base.memory import limited_to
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
from tracekit.inputs.recognize.choice import as_options
from tracekit.inputs.whole.runs import Inputs, unjoined_logs
from tracekit.report.ci.log import FEW_RUNS
from tracekit.report.ci.outcome import CheckedRun, Outcome
from tracekit.report.terminal import is_fruitless_draft
from tracekit.trace.run import PROGRESS
lazy from tracekit.analysis.summary.unread import is_shown_as_table
lazy from tracekit.cli.accepting import save_proposals
lazy from tracekit.cli.follow import followed, without_stories
lazy from tracekit.cli.many_runs import show_runs
lazy from tracekit.cli.unchecked import UncheckedLogs, are_logs
lazy from tracekit.execution import Execution
lazy from tracekit.inputs.config import Config
lazy from tracekit.inputs.find.paths import Files
lazy from tracekit.report.ci.groups import RunGroup, find_test_failure
lazy from tracekit.report.html import write_report
lazy from tracekit.trace.provenance.proposals import Proposal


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
    analyst = enter(Analyst(resources, advance, for_report=report is not None))
    enter(limited_to(resources.memory))
    explains_few = report is None and not delivery.needs_all_details
    if explains_few:
        enter(without_digests())  # The terminal never shows them.
    clear_progress = partial(advance, "", 0, 0)

    inputs = analyst.read(sources, config, read_with_progress)
    clear_progress()
    output = _Output(
        arguments, sources, config, inputs, delivery, report, clear_progress=clear_progress
    )
    _warn_about_inputs(inputs, config, output.unused_settings, output.unknown_logs)

    command = shell.command(*sys.argv[1:])
    batch = Batch(analyst, config, command, explains_few=explains_few, is_stopped=is_stopped)
    start_check = enter(check_progress(advance, named=len(inputs.runs) == 1))
    for paths, result in batch.check(inputs.runs, start_check):
        if isinstance(result, TracekitError):
            output.add_error(paths, result)
        else:
            output.add_result(paths, result)
    clear_progress()
    return output.finish(batch)


class _Output:
    """Collects the results of one command, and shows each at the right time.

    A few runs are shown as soon as they are checked. Many runs are shown at the end, in groups.
    *Fruitless* runs, whose drafts decide nothing, come last and share one summary with the logs in
    unknown formats.
    """

    def __init__(
        self,
        arguments: Sequence[str],
        sources: Files,
        config: Config,
        inputs: Inputs,
        delivery: Delivery,
        report: Report | None,
        *,
        clear_progress: Callable[[], None],
    ) -> None:
        self.arguments = arguments
        self.sources = sources
        self.config = config
        self.inputs = inputs
        self.delivery = delivery
        self.report = report
        self.clear_progress = clear_progress

        self.unused_settings = config.unused(list(sources.paths))
        self.unknown_logs = _select_unknown_logs(inputs, sources)
        self.total = len(inputs.runs) + len(inputs.errors)
        self.are_many = self.total > FEW_RUNS and len(inputs.runs) > 1
        self.runs: list[CheckedRun] = []
        self.pages: list[_Page] = []

    def add_error(self, paths: Sequence[str], error: TracekitError) -> None:
        """Shows why a run could not be checked. The other runs still get their verdicts."""
        self.clear_progress()
        self.inputs.errors[paths[0]] = error
        warn(str(error))

    def add_result(self, paths: Sequence[str], result: RunResult) -> None:
        """Keeps a run's result, and shows it unless it has to wait for the others."""
        # An execution is large, so it is kept only for a report.
        execution = result.execution
        result = replace(result, notes=(*result.notes, *self.unused_settings), execution=None)
        run = self.delivery.admit(CheckedRun(result, tuple(paths)))
        if self.report and execution:
            named = self.arguments if self.total == 1 else paths
            options = as_options(self.config.settings(*paths).from_)
            self.pages.append(_Page(run.result, execution, shell.inputs(named) + options))

        self.runs.append(run)
        if not self.are_many and not self._is_fruitless(run) and NOT_CHECKED not in result:
            self.clear_progress()
            self.delivery.show_run(run, min(self.total, FEW_RUNS))

    def finish(self, batch: Batch) -> int:
        """Shows the runs that have waited, writes the requested files, and returns the exit code."""
        outcome = Outcome(self.runs, self.inputs.errors, len(self.inputs.skipped))
        fruitless = list(filter(self._is_fruitless, self.runs))
        has_results = len(self.runs) > len(fruitless)

        groups: list[RunGroup] = []
        if self.are_many and has_results and self.delivery.has_text:
            groups = show_runs(outcome, batch, self.delivery, self._is_fruitless)
        unchecked = self._show_unchecked(fruitless, batch.analyst, follows_groups=bool(groups))

        outcome = self.delivery.write(outcome)
        written_report = None
        unwritten = list(outcome.unwritten)
        if self.delivery.accepts_guesses:
            with collect_error(unwritten):
                save_proposals(self._list_proposals(unchecked), self.config, self.delivery.tell)
        if self.report and (self.pages or unchecked):
            with collect_error(unwritten), status("writing the report"):
                is_draft_wanted = any(self.config.settings(*run.files).from_ for run in fruitless)
                if unchecked and not has_results and not is_draft_wanted:
                    unchecked.write_page(self.report)
                else:
                    _write_report(self.pages, self.report, outcome, groups)
                written_report = self.report.path
        outcome = replace(outcome, unwritten=unwritten)

        if has_results:
            self.delivery.show_summary(outcome, written_report, groups)
        elif unchecked:
            unchecked.close(self.delivery, outcome.exit_code, written_report)
        return outcome.exit_code

    def _list_proposals(self, unchecked: UncheckedLogs | None) -> list[tuple[Proposal, Files]]:
        """Returns the proposals that have been shown, each with the files to try it on."""
        proposals: dict[Proposal, Sequence[str]] = {}
        for run in self.runs:
            for proposal in () if self._is_fruitless(run) else run.result.proposals:
                proposals.setdefault(proposal, [*run.files, *self.inputs.skipped])
        for proposal in unchecked.proposals if unchecked else ():
            proposals.setdefault(proposal, list(self.sources.paths))
        for path, error in self.inputs.errors.items():
            if error.proposal and path not in self.unknown_logs:
                proposals.setdefault(error.proposal, [path])
        return [(proposal, self.sources.only(paths)) for proposal, paths in proposals.items()]

    def _show_unchecked(
        self, fruitless: list[CheckedRun], analyst: Analyst, *, follows_groups: bool
    ) -> UncheckedLogs | None:
        """Says what got no verdict. Returns the summary of such logs, if there is one."""
        files = self.sources.paths
        unchecked = None
        if self.unknown_logs or fruitless:
            unchecked = UncheckedLogs(files, fruitless, self.unknown_logs, analyst.unread_summary)
            if follows_groups:
                self.delivery.log("")
            unchecked.show(self.delivery)
        if left_out := sum(NOT_CHECKED in run.result for run in self.runs):
            warn(f"interrupted: {count(left_out, 'run')} not checked")
        return unchecked

    def _is_fruitless(self, run: CheckedRun) -> bool:
        """Whether a run gets no text of its own, but only a share in the summary of unchecked logs."""
        result = run.result
        needs_reasons = self.delivery.verbose or result.asked or PROGRESS in result
        if needs_reasons or not is_fruitless_draft(result):
            return False
        return not (self.are_many and find_test_failure(result))


def _write_report(
    pages: Sequence[_Page],
    report: Report,
    outcome: Outcome,
    groups: Sequence[RunGroup],
) -> None:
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
    files = [sources.paths[path] for path in errors]
    are_tables = any(is_shown_as_table(error, files) for error in errors.values())
    return errors if not are_tables and are_logs(files) else {}


def check_followed(
    logs: Sequence[str], config: Config, resources: Resources, state: str | None, delivery: Delivery
) -> int:
    """Follows logs until they end or a signal arrives, and returns the exit code."""
    with (
        limited_to(resources.memory),
        followed(logs, config, resources, state, delivery) as result,
    ):
        command = shell.command(*sys.argv[1:])
        rests_on = (*result.rests_on, *config.describe(*logs))
        run = CheckedRun(replace(result, command=command, rests_on=rests_on), tuple(logs))
        run = delivery.admit(run)

        delivery.show_run(run if delivery.verbose else without_stories(run), among=1)
        outcome = delivery.write(Outcome([run], {}))
        if delivery.accepts_guesses:
            save_proposals(((one, Files()) for one in result.proposals), config, delivery.tell)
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
