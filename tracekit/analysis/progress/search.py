"""Looks for the one thing that is most worth saying about a run's progress."""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from importlib import import_module

import numpy as np

from tracekit.analysis.progress.endings import (
    add_skipped_logs,
    remark_on,
    summarize_loops,
    summarize_servers,
    summarize_unjudged,
)
from tracekit.analysis.progress.faults import find_shutdown
from tracekit.analysis.progress.lines.logs import Logs, is_of_real_servers
from tracekit.analysis.progress.lines.quotes import MIN_REPEATS
from tracekit.analysis.progress.loops import find_blocking_loops, find_final_loops
from tracekit.analysis.progress.obstacles import (
    ERROR_LOOP,
    OF_SERVICE,
    Health,
    Obstacle,
    find_missing_evidence,
)
from tracekit.analysis.progress.overdue import Overdue, find_overdue
from tracekit.analysis.progress.story import StallDoubt, as_notes, find_doubt, tell_story
from tracekit.analysis.progress.symptoms import (
    find_churn,
    find_death,
    find_missed_target,
    has_junit_pass,
    has_passed_test,
    quote_failed_test,
    quote_silent_servers,
)
from tracekit.analysis.stall import Note, Outage, Quote, Stall, State
from tracekit.analysis.summary.model import LogSummary
from tracekit.base.arrays import isin
from tracekit.base.immutable import immutable
from tracekit.checks import WORK_FOR
from tracekit.checks.rules.work import MIN_RETRIES, NO_ROWS, OPEN, Work, chronology_of
from tracekit.execution import Execution
from tracekit.inputs.lines.files import find_texts
from tracekit.inputs.lines.texts import Text
from tracekit.trace.provenance.accounts import DRAFTED, has_other_lines, joint_uses
from tracekit.trace.trace import Trace
lazy from tracekit.analysis.progress.outages.finding import find_health

MAY_BE_INTENDED = "The test passed. If it cut off servers, describe those lines (=> disconnect)."
Waits = list[tuple[StallDoubt, Overdue]]


@immutable
class StallSearch:
    """What the search found.

    Attributes
    ----------
    finished: how many pieces of work were done, by their name.
    undescribed: the lines that would show whether other work was done.
    obstacle: what else keeps the run from passing.
    summary: what the logs say, as far as the run needs that.
    basis: what a pass would rest on, if that is less than requests that were served.
    """

    stall: Stall | None
    finished: Mapping[str, int]
    undescribed: Sequence[str]
    obstacle: Obstacle | None = None
    summary: LogSummary | None = None
    outages: tuple[Outage, ...] = ()
    basis: str = ""


def search(
    execution: Execution,
    *,
    is_asked: bool = False,
    is_judged: bool = True,
    texts: Mapping[str, Text] | None = None,
    summary: LogSummary | None = None,
) -> StallSearch:
    """Searches a run for overdue work, a panic, a missed target and leaders that do not last.

    is_asked: the user wants to know about progress, even if there is little to say.
    is_judged: the checks have reached a verdict. If not, any error in the logs may help.
    texts: the lines of the run's logs, by the name in `source`. By default, those of its files.
    summary: what the logs say, if that is known already.
    """
    whole = Logs(execution, find_texts(execution.trace) if texts is None else texts)
    failed_test = quote_failed_test(whole)
    is_judged = is_judged and not _has_unused_template(execution.trace)
    needs_lead = bool(whole.texts) and (bool(failed_test) or not is_judged)
    death = find_death(whole, with_events=True)
    logs = _cut_at_end(whole, death)
    works = [one for one in find_work(logs.execution) if is_asked or not one.may_be_abandoned]
    # A short wait may keep a log from passing, so it must do the same once the log is converted.
    originals = (one for one in execution.trace.accounts if one.is_converted)
    had_lines = any(one.templates or one.is_mapped for one in originals)
    waits = _measure_waits(works, logs, needs_lead or (had_lines and not is_judged))
    health = _find_health(logs, waits)

    told = [one for doubt, one in waits if failed_test or _is_told(doubt, one, is_asked, is_judged)]
    undescribed = _list_undescribed(works, waits)
    waits = [(doubt, one) for doubt, one in waits if not _is_unknown_to_draft(one.work, logs.trace)]
    is_claimed = any(not _is_unknown_to_draft(one.work, logs.trace) for one in told)
    stall = health.retell(tell_story(waits, logs)) if is_claimed else None
    has_failed = bool(failed_test) or (bool(told) and not is_claimed)

    death = health.death or death
    if death is None and (stall or needs_lead):
        death = find_death(logs, with_events=False)
    stall = _combine(stall, death)
    stall = _combine(stall, find_missed_target(execution))

    is_known = is_of_real_servers(logs.trace)
    loops: set[str] = set()
    if (is_asked or is_known) and logs.texts and not has_passed_test(whole):
        loops = _find_loops_since_work(logs, works, waits, health)
    obstacle = health.obstacle or (ERROR_LOOP if loops else None)
    if obstacle is None and (is_asked or is_known):
        obstacle = next(find_missing_evidence(logs, works), None)

    waits = [(doubt, one) for doubt, one in waits if stall or one.work.kind in OF_SERVICE]
    if summary is None and not health.has_quotes:
        summary = _summarize(whole, stall, loops, is_judged, has_failed)
    if summary is None and is_known and whole.texts:
        summary = _summarize_servers(
            whole,
            loops,
            has_story=health.has_quotes or bool(stall and stall.quotes),
            is_waiting=bool(waits),
            has_passed=not stall and not obstacle,
        )
    if stall is None or stall.state is State.NOTED:
        errors = None if health.has_quotes else remark_on(summary, whole)
        stall = find_churn(logs) or _add_errors(stall, errors, waits, logs)
    if not is_asked and obstacle and not health.is_down and not has_junit_pass(whole):
        stall = obstacle.add_to(stall)
    if failed_test:
        stall = _add_test_failure(stall, failed_test, logs)
    elif stall and not death and has_passed_test(whole):
        # Tests often end with servers that they have cut off, even a majority.
        if stall.is_stuck:
            stall = replace(stall, state=State.SUSPECTED, advice=MAY_BE_INTENDED)
        stall = stall if is_asked else None

    return StallSearch(
        stall=stall,
        finished=_count_finished(works),
        undescribed=undescribed,
        obstacle=obstacle,
        summary=summary,
        outages=health.outages,
        basis=_state_basis(works),
    )


def _is_told(doubt: StallDoubt, overdue: Overdue, is_asked: bool, is_judged: bool) -> bool:
    """Whether a wait is worth a story."""
    if doubt <= StallDoubt.SILENT:
        return True
    if overdue.is_long:
        return is_asked or not is_judged
    if doubt is StallDoubt.SHORT and overdue.retries >= MIN_RETRIES:
        return True
    return not is_judged and doubt is StallDoubt.SHORT and overdue.rounds >= MIN_REPEATS


def _find_health(logs: Logs, waits: Waits) -> Health:
    trace = logs.trace
    topics = logs.execution.topics
    is_server_log = is_of_real_servers(trace) and has_other_lines(trace.accounts)
    if "server" not in topics and (not is_server_log or topics.isdisjoint(("raft", "zab", "lock"))):
        return Health()
    return find_health(logs, [(doubt, one) for doubt, one in waits if one.work.kind in OF_SERVICE])


def _find_loops_since_work(logs: Logs, works: list[Work], waits: Waits, health: Health) -> set[str]:
    """Returns the shapes of the loops that keep a run from passing.

    A mere warning counts if nothing shows that requests are served.
    """
    closed = np.concatenate([NO_ROWS, *(work.closed for work in works)])
    cut_off = {
        name for doubt, one in waits if doubt is StallDoubt.CUT_OFF for name in one.wait.waiting
    }
    finished = logs.execution.derive(chronology_of).last(closed)
    if finished < 0 and not is_of_real_servers(logs.trace):
        return set()
    is_only_service = all(work.kind in OF_SERVICE for work in works)
    loops = find_blocking_loops(logs, finished, cut_off)
    return {
        loop.shape
        for loop in loops
        if (loop.is_error or is_only_service) and not health.has_recovered_from(loop.last_ns)
    }


def _state_basis(works: list[Work]) -> str:
    """Says what the logs show of a cluster's service, unless they show other work too."""
    if not works or any(work.kind not in OF_SERVICE for work in works):
        return ""
    has_elections = any(work.pieces == "elections" for work in works)
    shown = "a leader was elected" if has_elections else "the servers said that they serve"
    return f"{shown}; the logs do not show requests"


def _has_unused_template(trace: Trace) -> bool:
    uses = joint_uses(account for account in trace.accounts if account.is_described)
    return any(not use.count and not use.is_optional for use in uses)


def _cut_at_end(whole: Logs, death: Stall | None) -> Logs:
    """Leaves out a test's shutdown, or the stacks of a program that has died."""
    execution = whole.execution
    shutdown = find_shutdown(execution)
    ends = [whole.trace.source(row) for row in shutdown.tolist()]
    if ends:
        is_kept = ~isin(np.arange(len(whole.trace)), shutdown)
        execution = Execution(whole.trace.select(is_kept), execution.options)
    if death and not death.waits_for:
        ends.append(death.source)
    logs = Logs(execution, whole.texts) if ends else whole
    for place in filter(None, ends):
        logs.end_at(place)
    return logs


def _measure_waits(works: list[Work], logs: Logs, needs_lead: bool) -> Waits:
    waits: Waits = []
    has_lines = bool(logs.texts) or "server" in logs.execution.topics
    for work in works:
        with_short = needs_lead or (work.kind in OF_SERVICE and has_lines)
        waits += [(find_doubt(one, logs), one) for one in find_overdue(work, logs, with_short)]
    return waits


def _count_finished(works: list[Work]) -> Counter[str]:
    finished: Counter[str] = Counter()
    for work in works:
        finished |= Counter({work.pieces: int((work.closed != OPEN).sum())})
    return finished


def _list_undescribed(works: list[Work], waits: Waits) -> list[str]:
    """Returns the lines that would show whether open work was done."""
    lines = [work.undescribed for work in works if work.undescribed and OPEN in work.closed]
    if any(doubt is StallDoubt.UNREACHED for doubt, _ in waits):
        lines.append("the test cuts off a server (=> disconnect), or a server gets a message")
    return list(dict.fromkeys(lines))


def _is_unknown_to_draft(work: Work, trace: Trace) -> bool:
    """A draft that has found no line for winning, say, cannot claim that nobody won."""
    has_unread_lines = any(one.reader == DRAFTED and one.not_understood for one in trace.accounts)
    return has_unread_lines and bool((work.closed == OPEN).all())


def _summarize(
    logs: Logs,
    stall: Stall | None,
    loops: set[str],
    is_judged: bool,
    has_failed: bool,
) -> LogSummary | None:
    """What the logs say, unless the story of a stall has chosen its own lines."""
    if not logs.texts or (stall and stall.quotes and stall.state is not State.NOTED):
        return None
    if has_failed or not is_judged:
        return summarize_unjudged(logs, has_failed)
    if is_of_real_servers(logs.trace):
        return None
    return summarize_loops(logs, loops or find_final_loops(logs))


def _summarize_servers(
    logs: Logs, loops: set[str], *, has_story: bool, is_waiting: bool, has_passed: bool
) -> LogSummary | None:
    """What known servers' logs say. A stall or an open outage with a story quotes its own loops."""
    if not loops and not has_story:
        loops = find_final_loops(logs)
    summary = summarize_servers(logs, loops, is_waiting and not has_story)
    return (summary if has_passed else add_skipped_logs(summary, logs)) or None


def _add_errors(
    stall: Stall | None, errors: Stall | None, waits: Waits, logs: Logs
) -> Stall | None:
    """Falls back on the errors in the logs, unless a remark has lines of its own."""
    if errors is None or (stall and stall.quotes):
        return stall
    if not waits:
        return errors
    story = stall or tell_story(waits, logs)
    notes = (Note(story.summary), *story.notes)
    return replace(errors, event=story.event, notes=notes)


def find_work(execution: Execution) -> Iterator[Work]:
    """Yields the work of every protocol in a run."""
    topics = execution.topics
    for module, needed in WORK_FOR.items():
        if not topics.isdisjoint(needed):
            declared = import_module(f"tracekit.checks.{module}").find_work(execution)
            yield from (work for work in declared if len(work.opened))


def _combine(stall: Stall | None, certain: Stall | None) -> Stall | None:
    """Adds a finding to the story of a stuck run. It replaces any weaker story."""
    if stall is None or certain is None or not stall.is_stuck:
        return certain or stall
    if not certain.quotes:
        return replace(stall, notes=(*stall.notes, Note(certain.summary)))
    panic = [line for line in certain.quotes if line.role != "before"]
    places = {line.source for line in panic}
    return replace(
        stall, quotes=(*(one for one in stall.quotes if one.source not in places), *panic)
    )


def _add_test_failure(stall: Stall | None, verdict: Sequence[Quote], logs: Logs) -> Stall:
    if stall is None:
        trace = logs.trace
        last = logs.execution.derive(chronology_of).last(np.arange(len(trace)))
        event = f"{trace.processes[trace.process[last]]} {logs.execution.text(last)}"
        (note,) = as_notes([(f"The last event is: {event}.", last)], trace)
        summary = "The test failed, but the lines that were read show no unfinished work."
        stall = Stall(
            state=State.NOTED,
            kind="test-failed",
            summary=summary,
            event=note.event,
            source=note.source,
            notes=(note,),
        )
    if stall.is_stuck:  # Its story needs only the tester's reason.
        verdict = [line for line in verdict if "FAIL" not in line.text]
    elif all(line.role != "last" for line in stall.quotes):
        verdict = [*quote_silent_servers(logs), *verdict]
    return replace(stall, quotes=(*stall.quotes, *verdict))
