"""The text for the terminal or the job's log: each run, then one summary."""

from __future__ import annotations

import re
from collections.abc import Sequence

from tracekit.analysis.blame import causes_first
from tracekit.analysis.whole import NOT_CHECKED
from tracekit.base import shell
from tracekit.base.words import clean, count, wrapped
from tracekit.report.accounts import describe_accounts
from tracekit.report.ci.outcome import CheckedRun, Outcome, Status
from tracekit.report.finding import Style
from tracekit.report.headline import caveats, warn_of_stall
from tracekit.report.terminal import LABEL, render
from tracekit.trace.run import PROGRESS

FEW_RUNS = 3
"""With more runs than this, a run that holds gets a single line."""
SUMMARY_CASES = 30


def describe_run(run: CheckedRun, among: int, style: Style, verbose: bool, width: int) -> str:
    """Describes one of `among` runs.

    Known violations are only named, so that new ones stand out.
    """
    if run.status is Status.HOLDS and among > FEW_RUNS and not verbose:
        number = "".join(re.findall(r"#\d+$", run.result.trace.path)) if "#" not in run.name else ""
        remarks = caveats(run.result)
        warning = warn_of_stall(run.result)
        if warning not in remarks:
            remarks = "; ".join(filter(None, [warning, remarks]))
        return _labelled(run.status, f"{run.name}{number}   {remarks}".rstrip(), style)
    known = run.status is Status.ACCEPTED and not verbose
    if among > 1:
        blocks = [f"\n== {run.name}"]
    elif known:
        blocks = [run.name]
    else:
        blocks = []
    if not known:
        blocks.append(render(run.result if verbose else run.remaining, style, verbose, width))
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
    ending = "\n" if among > FEW_RUNS else ""
    return "\n\n".join(blocks) + ending


def _describe_reading(runs: Sequence[CheckedRun]) -> list[str]:
    """Runs that hold get one line each, but a pass is only as good as the templates behind it."""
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


def summarize(
    outcome: Outcome, style: Style, verbose: bool, width: int, report: str | None, seconds: float
) -> str:
    """The end of the log, where people look first: what failed and where, and what to do next.

    seconds: how long the whole command has taken.
    """
    several = outcome.statuses.total() > 1
    listed = set(Status) - {Status.ACCEPTED} if several else {Status.GONE}
    cases = [case for case in outcome.findings if case.status in listed]
    cases = [case for case in cases if case.check != NOT_CHECKED]
    lines = ["", "== Summary", ""] if several else [""]
    if outcome.statuses.total() > FEW_RUNS and not verbose:
        lines += _describe_reading(outcome.runs)
    for case in cases[:SUMMARY_CASES]:
        lines.append(_labelled(case.status, f"{case.place}   {case.check}", style))
        lines += [" " * LABEL + line for line in wrapped(case.summary, width - LABEL)]

    if len(cases) > SUMMARY_CASES:
        lines.append(f"and {count(len(cases) - SUMMARY_CASES, 'more finding')}")
    lines += ["", ""] if cases else [""]
    for part in [
        f"{seconds:.1f} s, exit {outcome.exit_code}",
        *_next_steps(outcome, verbose, report),
    ]:
        beside = f"{lines[-1]}    {part}" if lines[-1] else part
        lines[-1:] = [beside] if len(beside) <= width else [lines[-1], part]
    return "\n".join([*lines, outcome.tally] if several or outcome.skipped else lines)


def _next_steps(outcome: Outcome, verbose: bool, report: str | None) -> list[str]:
    parts = []
    required = causes_first(
        check
        for run in outcome.runs
        for check in run.remaining.required
        if check.check != NOT_CHECKED
    )
    wrong = next(
        (c for verdict in ("violated", "unknown") for c in required if c.verdict == verdict), None
    )
    if wrong is not None:
        parts.append(f"explain: {shell.command('explain', wrong.check)}")
    elif any(
        run.status is Status.UNKNOWN and NOT_CHECKED not in run.result for run in outcome.runs
    ):
        parts.append("fields that checks need: tracekit explain mapping")
    elif any(run.warning for run in outcome.runs):
        parts.append(f"explain: {shell.command('explain', PROGRESS)}")
    parts.append(f"HTML report: {report or '--report run.html'}")
    return parts if verbose else [*parts, "details: -v"]


def _labelled(label: str, text: str, style: Style) -> str:
    return style(label.upper(), label) + " " * (LABEL - len(label)) + text
