"""Looks for the one thing that is most worth saying about a run's progress."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from importlib import import_module

import numpy as np

from tracekit.analysis.causes.log_files import LogFiles, read_pieces
from tracekit.analysis.progress.lines.logs import Logs, Text
from tracekit.analysis.progress.lines.quotes import MIN_REPEATS
from tracekit.analysis.progress.overdue import Overdue, find_overdue
from tracekit.analysis.progress.story import Doubt, as_notes, find_doubt, tell_story
from tracekit.analysis.progress.symptoms import (
    find_churn,
    find_death,
    find_error_loop,
    find_last_errors,
    find_missed_target,
    has_passed_test,
    quote_failed_test,
)
from tracekit.analysis.stall import Note, Quote, Stall, State
from tracekit.base.immutable import immutable
from tracekit.checks import WORK_FOR
from tracekit.checks.rules.work import OPEN, Work, chronology_of
from tracekit.execution import Execution
from tracekit.trace.accounts import joint_uses
from tracekit.trace.trace import Trace


@immutable
class Progress:
    """What the search found.

    Attributes
    ----------
    finished: how many pieces of work were done, by their name.
    undescribed: the lines that would show whether other work was done.
    """

    stall: Stall | None
    finished: Mapping[str, int]
    undescribed: Sequence[str]


def search(
    execution: Execution,
    *,
    is_asked: bool = False,
    is_judged: bool = True,
    texts: Mapping[str, Text] | None = None,
) -> Progress:
    """Searches a run for overdue work, a panic, a missed target and leaders that do not last.

    is_asked: the user wants to know about progress, even if there is little to say.
    is_judged: the checks have reached a verdict. If not, the log's errors are all the help there is.
    texts: the lines of the run's logs, by the name in `source`. By default its files are read again.
    """
    logs = Logs(execution, _find_texts(execution.trace) if texts is None else texts)
    failed_test = quote_failed_test(logs)
    is_judged = is_judged and not _has_unused_template(execution.trace)
    needs_lead = bool(failed_test) or not is_judged
    death = find_death(logs, with_events=True)
    if death and death.source and not death.waits_for:
        logs.end_at(death.source)  # A dump of all stacks is not the run going on.

    finished: Counter[str] = Counter()
    undescribed = []
    waits: list[tuple[Doubt, Overdue]] = []
    for work in _find_work(execution):
        if work.undescribed and (work.closed == OPEN).any():
            undescribed.append(work.undescribed)
        finished |= Counter({work.pieces: int((work.closed != OPEN).sum())})
        waits += [
            (find_doubt(overdue, logs), overdue)
            for overdue in find_overdue(work, logs, with_short=needs_lead and bool(logs.texts))
            if overdue.is_long or failed_test or overdue.rounds >= MIN_REPEATS
        ]

    stall = None
    if any(doubt <= Doubt.SILENT or is_asked or needs_lead for doubt, _ in waits):
        stall = tell_story(waits, logs)
    if death is None and (stall or needs_lead):
        death = find_death(logs, with_events=False)
    stall = _combine(stall, death)
    stall = _combine(stall, find_missed_target(execution))
    if stall is None or stall.state is State.NOTED:
        stall = find_churn(logs) or _add_errors(stall, logs, is_judged)
    if failed_test:
        stall = _add_test_failure(stall, failed_test, logs)
    elif stall and not (stall.is_stuck or is_asked) and has_passed_test(logs):
        stall = None  # Tests often end with a server that they have cut off.
    return Progress(stall, finished, list(dict.fromkeys(undescribed)))


def _has_unused_template(trace: Trace) -> bool:
    uses = joint_uses(account for account in trace.accounts if account.is_described)
    return any(not use.count and "?" not in use.line.rpartition("=>")[2] for use in uses)


def _add_errors(stall: Stall | None, logs: Logs, is_judged: bool) -> Stall | None:
    """Falls back on the errors in the logs, unless a remark has lines of its own."""
    if stall and stall.quotes:
        return stall
    if not is_judged:
        return find_last_errors(logs) or stall
    is_of_real_servers = logs.trace.run.system and not logs.trace.run.is_described
    if is_of_real_servers and "f" not in logs.trace:
        return find_error_loop(logs) or stall
    return stall


def _find_work(execution: Execution) -> Iterator[Work]:
    topics = execution.topics
    for module, needed in WORK_FOR.items():
        if not topics.isdisjoint(needed):
            declared = import_module(f"tracekit.checks.{module}").find_work(execution)
            yield from (work for work in declared if len(work.opened))


def _find_texts(trace: Trace) -> dict[str, Text]:
    files = LogFiles(trace)
    lengths = {account.source: account.total for account in trace.accounts}
    in_own_words = {
        account.source
        for account in trace.accounts
        if account.templates or account.reader.endswith("server-log")
    }
    paths = [path for path in files.paths if files.name(path) in in_own_words]
    return {
        files.name(path): Text(partial(read_pieces, path), lengths.get(files.name(path), 0))
        for path in (*filter(files.has_lines, paths), *files.with_other_lines())
    }


def _combine(stall: Stall | None, certain: Stall | None) -> Stall | None:
    """Adds a finding to the story of a stuck run. It replaces any weaker story."""
    if stall is None or certain is None or not stall.is_stuck:
        return certain or stall
    if not certain.quotes:
        return replace(stall, notes=(*stall.notes, Note(certain.summary)))
    panic = [line for line in certain.quotes if line.role == "panic"]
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
        stall = Stall(State.NOTED, "test-failed", summary, note.event, note.source, (note,))
    # The story of a stuck run needs only the reason, which may come first or last.
    reasons = [line for line in verdict if "FAIL" not in line.text]
    return replace(stall, quotes=(*stall.quotes, *(reasons if stall.is_stuck else verdict)))
