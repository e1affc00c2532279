"""Judges the rest of a run that is no longer followed, and collects its result."""

from collections.abc import Mapping, Sequence
from dataclasses import replace

from tracekit.analysis.analyst import check_whole
from tracekit.analysis.follow.backlog import Backlog
from tracekit.analysis.follow.checker import (
    LISTED,
    MAX_CULPRITS,
    Checker,
    CheckerState,
    feed,
    with_open_ends,
)
from tracekit.analysis.follow.groups import AFTERWARDS, Group
from tracekit.analysis.follow.keyed_windows import WindowsByKey
from tracekit.analysis.follow.logs import FollowedLog, find_unused_templates, whole_run
from tracekit.analysis.follow.stalls import StallWatch
from tracekit.analysis.follow.state import Event
from tracekit.analysis.parts.analysis import comparable_models
from tracekit.analysis.parts.judging import Job
from tracekit.analysis.parts.merging import Merged, identity
from tracekit.analysis.parts.windows import Windows
from tracekit.analysis.rechecks.unused_templates import declares_all, weigh_or_raise
from tracekit.analysis.request import Request
from tracekit.analysis.result import RunResult, SplitSummary, TraceSummary
from tracekit.analysis.summary.unread import add_lines
from tracekit.analysis.verdicts.weighing import weigh
from tracekit.analysis.whole import conclude, describe_unchecked
from tracekit.base.statements import Statement, Why, has_code
from tracekit.base.words import listed
from tracekit.checks.consistency import ladder
from tracekit.checks.consistency.ladder import LINEARIZABLE
from tracekit.execution import Execution, Options
from tracekit.results import CheckResult, Verdict, Violation
from tracekit.trace.provenance.accounts import proposals_of
from tracekit.trace.trace import Trace
from tracekit.version import TOOL
lazy from tracekit.inputs.whole.row_kinds.proposing import propose


def final_result(checker: Checker, stalls: StallWatch, is_cut_short: bool) -> RunResult:
    """Returns the result with more violations of each check than other results list.

    is_cut_short: whether the run goes on beyond what has been read.
    """
    logs = checker.progress.logs
    for log in logs:
        log.state.handle(Event.GAP_POSSIBLE)
    unused = list(find_unused_templates(logs, checker.config))
    result = stalls.conclude(_judge_rest(checker, is_cut_short))
    if result.proposals:
        result = _with_kinds(result, logs)
    if unused:
        add_lines(unused[0].error, result.log_summary, result.stall)
    is_complete = checker.settings.complete or any(
        declares_all(log.sample) for log in logs if log.summary
    )
    return weigh_or_raise(result, unused, is_complete)


def _with_kinds(result: RunResult, logs: Sequence[FollowedLog]) -> RunResult:
    """Lists the kinds of rows in each proposal, from the start of the logs that it has read."""
    filled = {}
    for bare in result.proposals:
        own = (log for log in logs if log.summary and bare in proposals_of(log.sample.accounts))
        filled[bare.text] = propose(bare, [log.file for log in own if log.file])
    accounts = tuple(
        replace(one, proposal=filled[one.proposal.text]) if one.proposal else one
        for one in result.trace.accounts
    )
    return replace(result, trace=replace(result.trace, accounts=accounts))


def _judge_rest(checker: Checker, is_cut_short: bool) -> RunResult:
    progress = checker.progress
    logs = progress.logs
    if not any(log.events for log in logs):
        return _without_events(logs)

    is_whole = not is_cut_short and all(
        log.summary and log.sample.complete and not log.state.lost for log in logs
    )
    result = None
    if progress.past.sample is None:  # No window was made, so all rows are still there.
        result = _analyze_whole(checker, is_cut_short)
        may_hide_culprits = any(violation.check == LINEARIZABLE for violation in result.violations)
        if is_whole and not may_hide_culprits:
            return result

    # An end marker that is missing excuses more than it can explain, so what is certain without one
    # is noted first.
    backlog = checker.backlog()
    job = checker.plan(backlog)
    groups = [group for group in progress.groups if not is_whole or isinstance(group, WindowsByKey)]
    ahead = checker.judge_ahead(groups, backlog, job)
    running = {name for group in progress.groups if not group.stopped for name in group.names}
    certain = {
        name: earlier
        for name, earlier in progress.certain.items()
        if not is_whole or name not in running
    }

    if result is None:
        result = _finish_windows(checker, backlog, job, is_cut_short)
    checks = (_with_certain(check, certain) for check in result.checks)
    checks = (_doubt_pass(check, logs) for check in checks)
    checks = (_with_all_culprits(check, ahead, progress) for check in checks)
    return replace(result, checks=tuple(checks))


def _without_events(logs: Sequence[FollowedLog]) -> RunResult:
    names = ", ".join(log.name for log in logs)
    return RunResult(
        TraceSummary(
            path=names,
            digest="",
            events=0,
            processes=(),
            set_aside=0,
            set_aside_counts={},
            set_aside_first=(),
            title="no events",
        ),
        (),
        (),
        tool=TOOL,
    )


def _as_it_stands(run: Trace, logs: Sequence[FollowedLog], is_cut_short: bool) -> Trace:
    """Marks the run with what it lacks.

    That is the rest of the logs that go on, and the logs that have never had a line.
    """
    absent = {
        log.name: {"start": False, "end": False}
        for log in logs
        if not log.summary and not log.state.has_ended
    }
    run = replace(run, run=replace(run.run, coverage={**run.run.coverage, **absent}))
    if not is_cut_short:
        return run
    bounds = {name: bound for name, bound in run.run.bounds.items() if name != "settle_ns"}
    return replace(
        run,
        run=replace(run.run, quiescent=False, bounds=bounds),
        complete=False,
        closed=frozenset(),
    )


def _analyze_whole(checker: Checker, is_cut_short: bool) -> RunResult:
    logs = checker.progress.logs
    run = _as_it_stands(whole_run(logs, checker.config), logs, is_cut_short)
    options = replace(checker.settings.options, listed=LISTED)
    return replace(check_whole(Execution(run, options), checker.settings, None), execution=None)


def _finish_windows(checker: Checker, backlog: Backlog, job: Job, is_cut_short: bool) -> RunResult:
    settings = checker.settings
    groups = checker.progress.groups
    logs = checker.progress.logs
    outline = replace(
        backlog.outline, sample=_as_it_stands(backlog.outline.sample, logs, is_cut_short)
    )
    job = with_open_ends(
        replace(job, outline=outline), [log for log in logs if log.state.is_behind]
    )
    for group in groups:
        feed(group, backlog.rows, job, True)

    sample = Execution(replace(outline.sample, outline=outline), settings.options)
    request = Request.of(settings.check, settings.expect, settings.all, sample)
    applicable = request.applicable(sample)
    required = request.choose(applicable, sample)[1]
    results = _weigh_again(_results_of(groups), sample)
    decided = {
        name: result for name, result in results.items() if result.verdict is not Verdict.UNKNOWN
    }
    models = comparable_models(outline, backlog.numbering.in_order, sample)
    for name in (applicable.keys() & models) - decided.keys():
        answer = ladder.follows(name, decided, models)
        if answer is not None:
            results[name] = answer

    left_out = sorted(applicable.keys() - results.keys() - (required - checker.measuring))
    results |= dict.fromkeys(checker.measuring & required, CheckResult(applicable=False))
    why = Statement(
        Why.OTHER_PART,
        "when following a long run, this check can only be derived from consistency.linearizable",
    )
    results |= {
        name: CheckResult(reasons=(why,), tried=(AFTERWARDS,)) for name in required - results.keys()
    }
    phrases = [f"{', '.join(left_out)} (optional, so not followed without --all)"]
    not_checked = (*(phrases if left_out else ()), *describe_unchecked(applicable, sample, [], 0))
    result = conclude(request, sample, request.label(results, required, sample), not_checked, "")
    events = sum(log.events for log in logs)
    return replace(
        result,
        trace=replace(result.trace, events=events),
        cuts=tuple(map(_summarize_split, groups)),
    )


def _results_of(groups: Sequence[Group]) -> dict[str, CheckResult]:
    merged = {name: group.findings.get(name, Merged()) for group in groups for name in group.names}
    return {
        name: one.result() for name, one in merged.items() if not one.skipped or one.sums.violations
    }


def _weigh_again(results: Mapping[str, CheckResult], sample: Execution) -> dict[str, CheckResult]:
    """What the readers have guessed by now also concerns earlier windows.

    The checks' own guesses have been weighed.
    """
    decided = [
        replace(result, check=name, rests_on=())
        for name, result in results.items()
        if not result.reasons
    ]
    decided += [
        replace(r, check=name, rests_on=())
        for name, r in results.items()
        if r.reasons and r.violations
    ]
    weighed = weigh(decided, sample, lambda other, only: [])
    return {
        **results,
        **{one.check: replace(one, rests_on=results[one.check].rests_on) for one in weighed},
    }


def _summarize_split(group: Group) -> SplitSummary:
    parts = max((merged.parts for merged in group.findings.values()), default=0)
    horizon = group.horizon if isinstance(group, Windows) else None
    return SplitSummary(
        group.splitter.name, tuple(sorted(group.names)), parts, group.largest, horizon
    )


def _with_certain(check: CheckResult, certain: Mapping[str, CheckResult]) -> CheckResult:
    """Keeps a violation that was certain if the end leaves the check undecided.

    It is not kept if a guess is in doubt.
    """
    earlier = certain.get(check.check)
    if (
        earlier is None
        or check.verdict is not Verdict.UNKNOWN
        or has_code(check.reasons, Why.AMBIGUOUS)
    ):
        return check
    return replace(
        earlier, check=check.check, required=True, examined=check.examined or earlier.examined
    )


def _with_all_culprits(
    check: CheckResult, ahead: Sequence[Violation], progress: CheckerState
) -> CheckResult:
    """Lists the further violations of a key, and counts each response once."""
    if check.check != LINEARIZABLE or not check.violations or not progress.culprits:
        return check
    own = (
        *check.violations,
        *(violation for violation in ahead if violation.check == LINEARIZABLE),
    )
    first: dict[str, Violation] = {}
    for violation in own:
        first.setdefault(identity(violation)[1], violation)
    total = len({*first, *progress.culprits})
    is_exact = (
        progress.past.sample is not None and not progress.has_more_culprits and total < MAX_CULPRITS
    )
    total = total if is_exact else max(total, check.violations_total)
    return replace(check, violations=tuple(first.values()), violations_total=total)


def _doubt_pass(check: CheckResult, logs: Sequence[FollowedLog]) -> CheckResult:
    """No check holds for a run of which some lines have not been read."""
    reasons = [
        Statement(Why.INPUT_SKIPPED, f"lines may have been lost: {log.state.lost}")
        for log in logs
        if log.state.lost
    ]
    if unread := [log.name for log in logs if log.state.is_behind]:
        reasons.append(
            Statement(Why.INTERRUPTED, f"interrupted before the end of {listed(unread)} was read")
        )
    if absent := [log.name for log in logs if not log.summary and not log.state.has_ended]:
        reasons.append(Statement(Why.EVENTS_MISSING, f"no event was read from {listed(absent)}"))
    if check.verdict is not Verdict.HOLDS or not reasons:
        return check
    return replace(check, reasons=tuple(reasons), certificate=None, implied_by=None)


def with_fewer_listed(result: RunResult) -> RunResult:
    """Returns the result with as many violations of each check as other results list."""
    checks = (
        replace(check, violations=check.violations[: Options.listed]) for check in result.checks
    )
    return replace(result, checks=tuple(checks))
