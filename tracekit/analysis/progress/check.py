"""Adds what is known about progress to a result, and the verdict if ``--check progress`` asks."""

from dataclasses import replace

import numpy as np

from tracekit.analysis.result import RunResult
from tracekit.analysis.stall import Stall, State
from tracekit.base.statements import Statement, Why
from tracekit.checks import WORK_FOR
from tracekit.execution import Execution
from tracekit.inputs.find.paths import STORED
from tracekit.order.precedence.real_time import ordering_clock
from tracekit.results import CheckResult, Verdict, Violation, WitnessEvent
from tracekit.trace.provenance.accounts import DRAFTED, Account, has_other_lines, list_lost
from tracekit.trace.run import PROGRESS
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace
lazy from tracekit.analysis.progress.endings import remark_on
lazy from tracekit.analysis.progress.last_states import add_last_states
lazy from tracekit.analysis.progress.search import StallSearch
lazy from tracekit.analysis.summary.model import TROUBLE
lazy from tracekit.analysis.summary.stores import summarize_store
lazy from tracekit.analysis.summary.unread import summarize_files

FEW_EVENTS = 5


def with_progress(result: RunResult, execution: Execution, is_asked: bool) -> RunResult:
    """Adds where a whole run stopped making progress, and what its logs say."""
    try:
        return _with_stall_and_summary(result, execution, is_asked)
    except MemoryError:
        why = Statement(Why.MEMORY, "the search ran out of memory")
        return without_progress(result, why, is_asked)
    except KeyboardInterrupt:
        return without_progress(result, Statement(Why.INTERRUPTED, "interrupted"), is_asked)


def _with_stall_and_summary(result: RunResult, execution: Execution, is_asked: bool) -> RunResult:
    trace = execution.trace
    verdict = result.verdict
    is_prose = result.trace.is_drafted_prose
    if not len(trace) or (is_prose and verdict is Verdict.UNKNOWN):
        return _search(with_summary(result, trace), execution, is_asked)

    result = _search(result, execution, is_asked)
    stall = result.stall
    if is_prose and stall and stall.kind != "leader-churn" and not result.log_summary:
        result = with_summary(result, trace)  # The draft's own story may be wrong.
    if verdict is Verdict.VIOLATED and result.log_summary:
        result = replace(result, log_summary=result.log_summary.beside_violation())
    if verdict is not Verdict.VIOLATED and trace.run.marks.has_only_changes:
        result = _with_last_states(result, execution)
    return _with_node_logs(result, trace)


def _with_last_states(result: RunResult, execution: Execution) -> RunResult:
    """The states take the place of the logs' last lines."""
    if execution.excerpt is not None:
        return result
    stall = add_last_states(result.stall, execution.trace)
    summary = result.log_summary and result.log_summary.only(*TROUBLE)
    return replace(result, stall=stall, log_summary=summary)


def with_summary(result: RunResult, trace: Trace) -> RunResult:
    """Adds all that a run's files say, whatever was read from them."""
    summary = summarize_files(trace.files)
    return replace(result, log_summary=summary, stall=result.stall or remark_on(summary))


def _with_node_logs(result: RunResult, trace: Trace) -> RunResult:
    if not any(path.name in STORED for path in trace.files):
        return result
    needs_lead = result.verdict is Verdict.UNKNOWN or result.stall is not None
    return replace(
        result, log_summary=summarize_store(trace.files, needs_lead) or result.log_summary
    )


def _search(result: RunResult, execution: Execution, is_asked: bool) -> RunResult:
    """An excerpt lacks most of its events, so it shows nothing."""
    if execution.excerpt is not None or not len(execution.trace):
        sentence = "this is an excerpt" if execution.excerpt else "the run has no events"
        why = Statement(Why.EVENTS_MISSING, sentence)
        return without_progress(result, why, is_asked) if is_asked else result
    is_judged = result.verdict is not Verdict.UNKNOWN
    if not is_asked and _ends_well(execution):
        return result
    from tracekit.analysis.progress.search import search

    progress = search(execution, is_asked=is_asked, is_judged=is_judged, summary=result.log_summary)
    result = add_progress(result, progress, is_asked)
    has_story = result.stall is not None and result.stall.kind != "errors"
    if not is_judged and result.verdict is Verdict.HOLDS and not has_story:
        return replace(result, stall=None, log_summary=None)  # They stood in for a verdict.
    return result


def add_progress(result: RunResult, progress: StallSearch, is_asked: bool) -> RunResult:
    """Adds the outcome of a search to a result."""
    result = replace(
        result, stall=progress.stall, log_summary=progress.summary, outages=progress.outages
    )
    if not is_asked:
        return result
    check = _judge(progress)
    if check and any(_may_hide_work(account) for account in result.trace.accounts):
        why = Statement(
            Why.INPUT_SKIPPED, "lines that were not understood may show unfinished work"
        )
        check = replace(check, reasons=(why,), tried=("say what they mean with --line",))
    return _add_check(result, check)


def _may_hide_work(account: Account) -> bool:
    is_drafted_in_part = account.reader == DRAFTED and account.not_understood > 0
    return is_drafted_in_part or bool(list_lost([account]))


def without_progress(result: RunResult, why: Statement, is_asked: bool, *steps: str) -> RunResult:
    """Says that nobody has looked, which is no pass."""
    if is_asked:
        return _add_check(result, CheckResult(reasons=(why,), tried=steps))
    return replace(result, not_checked=(*result.not_checked, f"{PROGRESS} ({why})"))


def _ends_well(execution: Execution) -> bool:
    """Whether a run plainly has nothing to find, so that it need not pay for the search."""
    trace = execution.trace
    protocols = {topic for topics in WORK_FOR.values() for topic in topics} - {"f"}
    has_target = trace.run.marks.availability is not None
    if has_other_lines(trace.accounts) or has_target or protocols & execution.topics:
        return False
    is_success = trace.is_kind(Kind.OK)
    if not is_success.any():
        return "f" not in trace
    clock = trace.get(ordering_clock(trace))
    readings = np.arange(len(trace)) if clock is None else clock.array
    return int((readings > readings[is_success].max()).sum()) < FEW_EVENTS


def _add_check(result: RunResult, check: CheckResult) -> RunResult:
    check = replace(check, check=PROGRESS, required=True, position=len(result.checks))
    return replace(result, checks=tuple(sorted((*result.checks, check), key=lambda one: one.check)))


def _judge(progress: StallSearch) -> CheckResult:
    stall = progress.stall
    result = CheckResult(
        examined=dict(progress.finished), method="owed work, at the run's own pace"
    )
    if stall and stall.is_stuck:
        return replace(result, violations=(_as_violation(stall),), violations_total=1)
    if progress.undescribed:
        why = Statement(
            Why.EVENTS_MISSING, "the lines that were read cannot show that the work was done"
        )
        steps = tuple(f"describe the line in which {line}" for line in progress.undescribed)
        return replace(result, reasons=(why,), tried=steps)
    if stall and stall.state is State.SUSPECTED:
        why = Statement(
            Why.EVENTS_MISSING, "the run may be stuck, but the recording does not prove it"
        )
        return replace(result, reasons=(why,), suspected=(_as_violation(stall),))
    if progress.obstacle:
        return replace(result, reasons=(progress.obstacle.why,), tried=(progress.obstacle.step,))
    if not progress.finished:
        why = Statement(
            Why.NOTHING_EXAMINED, "the run shows no work that was begun and finished", asked=True
        )
        step = "log when calls, elections or commits begin and end (tracekit explain progress)"
        return replace(result, reasons=(why,), tried=(step,))
    return replace(result, remark=progress.basis, remarkable=False)


def _as_violation(stall: Stall) -> Violation:
    events = {
        note.event: WitnessEvent(note.event, note.text, note.source)
        for note in stall.notes
        if note.event
    }
    facts = {"waiting": list(stall.waiting), "waits for": list(stall.waits_for)}
    return Violation(stall.kind, stall.summary, tuple(events.values()), facts=facts)
