"""The text for the terminal or the job's log: each run, then one summary."""

import re
from collections.abc import Sequence
from dataclasses import replace

from tracekit.analysis.blame.ranking import causes_first
from tracekit.analysis.whole import NOT_CHECKED
from tracekit.base import shell
from tracekit.base.words import Style, clean, count, wrapped
from tracekit.report.accounts import describe_accounts
from tracekit.report.ci.outcome import Case, CheckedRun, Outcome, Status
from tracekit.report.finding import LABEL, beside, describe_test
from tracekit.report.headline import caveats, warn_of_stall
from tracekit.report.terminal import (
    NO_VERDICT,
    is_asked,
    is_fruitless_draft,
    narrow_to_decided,
    render,
    render_fruitless_draft,
    without_guessed_stall,
)
from tracekit.results import CheckResult
from tracekit.trace.origins.runner_tests import name_with_verdict
from tracekit.trace.run import PROGRESS
lazy from tracekit.report.ci.groups import RunGroup
lazy from tracekit.report.ci.many_runs import recall_groups, tally_groups

FEW_RUNS = 3
"""More runs than this are shown in groups."""
SUMMARY_CASES = 30


def describe_run(run: CheckedRun, among: int, style: Style, verbose: bool, width: int) -> str:
    """Describes one of `among` runs.

    Known violations are only named, so that new ones stand out.
    """
    run = _as_shown(run, verbose)
    number = "".join(re.findall(r"#[\d.]+$", run.result.trace.path)) if "#" not in run.name else ""
    if _takes_one_line(run, among) and not verbose:
        remarks = caveats(run.result)
        warning = warn_of_stall(run.result)
        if warning not in remarks:
            remarks = "; ".join(filter(None, [warning, remarks]))
        if test := run.result.trace.test:
            remarks = "; ".join(filter(None, [name_with_verdict(test), remarks]))
        return _labelled(run.status, f"{run.name}{number}   {remarks}".rstrip(), style)
    known = run.status is Status.ACCEPTED and not verbose
    if among > 1:
        test = run.result.trace.test
        name = run.name + number if among > FEW_RUNS else run.name  # The table refers to it.
        blocks = [f"\n== {name}" + (f"   {name_with_verdict(test)}" if test else "")]
    elif known:
        blocks = [run.name]
    else:
        blocks = []
    if is_fruitless_draft(run.result) and not verbose:
        blocks.append(render_fruitless_draft(run.result, style, width))
    elif not known:
        shown = run.result if verbose else run.remaining
        # Many runs share one list of templates, at the end.
        blocks.append(render(shown, style, verbose, width, lists_templates=among <= FEW_RUNS))
    notes = [
        ("accepted", f"{name} is violated: {why or 'listed in the baseline'}")
        for name, why in run.accepted.items()
    ]
    notes += [
        ("baseline", f"{name}: the baseline accepts only {entry}")
        for name, entry in run.exceeded.items()
    ]
    if known and run.warning and run.result.stall:
        notes.append((run.warning, f"{run.result.stall.summary} -v shows more."))
    blocks += (
        ["\n".join(_labelled(label, clean(note), style) for label, note in notes)] if notes else []
    )
    ending = "\n" if run.result.trace.test and 1 < among <= FEW_RUNS else ""
    return "\n\n".join(blocks) + ending


def _takes_one_line(run: CheckedRun, among: int) -> bool:
    test = run.result.trace.test
    is_healthy = test is not None and not (test.has_failed or test.is_unfinished)
    return is_healthy and run.status is Status.HOLDS and 1 < among <= FEW_RUNS


def _as_shown(run: CheckedRun, verbose: bool) -> CheckedRun:
    return run if verbose else replace(run, result=without_guessed_stall(run.result))


def _describe_reading(runs: Sequence[CheckedRun]) -> list[str]:
    """Runs that hold are not explained, but a pass is only as good as the templates behind it."""
    accounts = {
        (frozenset(run.files), one): one
        for run in runs
        for one in run.result.trace.accounts
        if one.is_described
    }
    lines = describe_accounts(list(accounts.values()), most=1)
    return [
        f"{'' if number else 'READ':<{LABEL}}{clean(line)}" for number, line in enumerate(lines)
    ]


def _describe_notes(runs: Sequence[CheckedRun], style: Style, width: int) -> list[str]:
    """The first of the notes on tests, such as a lost vote, for which their lines have no room."""
    notes = dict.fromkeys(
        note
        for run in runs
        if run.result.trace.test
        for account in run.result.trace.accounts
        if not account.is_described
        for note in account.notes
    )
    if not notes:
        return []
    text, *others = notes
    if others:
        text += f"; -v shows {count(len(others), 'more note')}"
    return [beside("notable", wrapped(clean(text), width - LABEL), style, "notable")]


def summarize(
    outcome: Outcome, style: Style, verbose: bool, width: int, report: str | None, seconds: float
) -> str:
    """The end of the log, where people look first: what failed and where, and what to do next.

    seconds: how long the whole command has taken.
    """
    outcome = replace(outcome, runs=[_as_shown(run, verbose) for run in outcome.runs])
    several = outcome.statuses.total() > 1
    listed = set(Status) - {Status.ACCEPTED, Status.FAILED} if several else {Status.GONE}
    cases = [case for case in _list_findings(outcome, verbose) if case.status in listed]
    lines = ["", "== Summary", ""] if several else [""]
    among = outcome.statuses.total()
    brief = [run for run in outcome.runs if _takes_one_line(run, among)]
    if not verbose:
        if len(brief) == len(outcome.runs):
            lines += _describe_reading(outcome.runs)
        lines += _describe_notes(brief, style, width)
    failed = outcome.failed_tests[:SUMMARY_CASES] if several else []
    lines += [describe_test(test, style, width) for test in failed]
    shown = SUMMARY_CASES + sum(case.status is Status.UNREADABLE for case in cases)
    lines += _describe_findings(cases[:shown], style, width)

    if len(cases) > shown:
        lines.append(f"and {count(len(cases) - shown, 'more finding')}")
    lines += [""] if cases or failed else []
    lines += _close(outcome.exit_code, seconds, _next_steps(outcome.runs, verbose, report), width)
    return "\n".join([*lines, outcome.tally] if several or outcome.skipped else lines)


def summarize_groups(
    groups: Sequence[RunGroup],
    outcome: Outcome,
    style: Style,
    verbose: bool,
    width: int,
    report: str | None,
    seconds: float,
) -> str:
    """The end of the log for many runs. By then, their table may have scrolled out of sight."""
    runs = outcome.runs
    lines = []
    if not verbose:
        healthy = [runs[at] for group in groups if group.is_healthy for at in sorted(group.runs)]
        lines += _describe_reading(runs)
        lines += _describe_notes(healthy, style, width)
    lines += recall_groups(groups, runs, style, width)
    gone = [case for run in runs if run.gone for case in run.cases() if case.status is Status.GONE]
    lines += _describe_findings(gone, style, width)

    shortest = [_as_shown(runs[group.runs[0]], verbose) for group in groups]
    closing = _close(outcome.exit_code, seconds, _next_steps(shortest, verbose, report), width)
    heading = ["", "== Summary", ""] if lines else []
    return "\n".join([*heading, *lines, "", *closing, tally_groups(groups, outcome)])


def _close(exit_code: int, seconds: float, steps: Sequence[str], width: int) -> list[str]:
    lines = [f"{seconds:.1f} s, exit {exit_code}"]
    for step in steps:
        beside = f"{lines[-1]}    {step}"
        lines[-1:] = [beside] if len(beside) <= width else [lines[-1], step]
    return lines


def _shown_checks(run: CheckedRun, verbose: bool) -> Sequence[CheckResult]:
    """The required checks that the run's own text speaks of."""
    result = run.remaining
    if verbose:
        return result.required
    if is_fruitless_draft(run.result):
        return [check for check in result.required if is_asked(check, result)]
    return narrow_to_decided(result).required


def _list_findings(outcome: Outcome, verbose: bool) -> list[Case]:
    """The cases of the summary, worst first. One case stands for a run's undecided checks."""
    cases = [case for case in outcome.findings if case.status is not Status.UNKNOWN]
    for run in outcome.runs:
        if is_fruitless_draft(run.result) and not verbose:
            cases.append(
                Case(
                    run=run.name,
                    check="",
                    status=Status.UNKNOWN,
                    place=run.locate(None),
                    summary=NO_VERDICT,
                )
            )
        elif undecided := _list_undecided(run, verbose):
            first, *others = undecided
            more = f" (and {count(len(others), 'more check')})" if others else ""
            cases.append(replace(first, check=first.check + more))
    return sorted(cases, key=lambda case: list(Status).index(case.status))


def _list_undecided(run: CheckedRun, verbose: bool) -> list[Case]:
    shown = {check.check for check in _shown_checks(run, verbose)}
    hidden = {NOT_CHECKED} | (set(run.result) - shown)
    return [
        case for case in run.cases() if case.status is Status.UNKNOWN and case.check not in hidden
    ]


def _describe_findings(cases: Sequence[Case], style: Style, width: int) -> list[str]:
    """A line for each case. Those with the same summary come together, above that summary."""
    alike: dict[tuple[Status, str], list[Case]] = {}
    for case in cases:
        alike.setdefault((case.status, case.summary), []).append(case)
    lines = []
    for (status, summary), group in alike.items():
        titles = [f"{one.place}   {one.check}   {one.test}".rstrip() for one in group]
        if status is Status.UNREADABLE and len(group) > FEW_RUNS:
            titles = [f"{group[0].place} and {len(group) - 1:,} more   {group[0].check}"]
        lines += [_labelled(status, title, style) for title in titles]
        lines += [" " * LABEL + line for line in wrapped(summary, width - LABEL)]
    return lines


def _next_steps(runs: Sequence[CheckedRun], verbose: bool, report: str | None) -> list[str]:
    parts = []
    required = causes_first(
        check for run in runs for check in _shown_checks(run, verbose) if check.check != NOT_CHECKED
    )
    wrong = next(
        (c for verdict in ("violated", "unknown") for c in required if c.verdict == verdict), None
    )
    # The templates that are suggested for the other runs name their own guide.
    readable = [run for run in runs if not is_fruitless_draft(run.result)]
    is_about_ids = (
        wrong.check.startswith("rule.")
        if wrong is not None
        else any(run.result.ids for run in runs)
    )
    if is_about_ids:
        parts.append("explain: tracekit explain ids")
    elif wrong is not None:
        if verbose or wrong.verdict == "violated":  # An UNKNOWN has named its next step.
            parts.append(f"explain: {shell.command('explain', wrong.check)}")
    elif any(run.status is Status.UNKNOWN and NOT_CHECKED not in run.result for run in readable):
        parts.append("fields that checks need: tracekit explain mapping")
    elif any(run.warning for run in runs):
        parts.append(f"explain: {shell.command('explain', PROGRESS)}")
    parts.append(f"HTML report: {report or '--report run.html'}")
    return parts if verbose else [*parts, "details: -v"]


def _labelled(label: str, text: str, style: Style) -> str:
    return beside(label, [text], style, label)
