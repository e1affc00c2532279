"""Tells the story of the waits that are too long. It says only what was observed."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from enum import IntEnum

import numpy as np

from tracekit.analysis.progress.chart import draw_chart
from tracekit.analysis.progress.faults import Faults
from tracekit.analysis.progress.lines.logs import Logs
from tracekit.analysis.progress.lines.quotes import NEARBY, ROUTINE, Lead, Tally, choose, quote
from tracekit.analysis.progress.overdue import MIN_ROUNDS, Overdue
from tracekit.analysis.stall import Note, Quote, Stall, State
from tracekit.base.arrays import isin
from tracekit.base.words import count, duration, with_subjects
from tracekit.checks.rules.work import NO_EVENT
from tracekit.trace.accounts import DRAFTED
from tracekit.trace.trace import Trace

MAX_SUSPECTS = 9
MAX_SILENT = 2
CAMPAIGNS = r"(?i)candidate|request.?vote|(?:start|begin|kick)\w* .{0,12}election"


class Doubt(IntEnum):
    """What else may explain a long wait. The first makes the best story."""

    NONE = 0
    MISREAD = 1
    SILENT = 2
    """A server has stopped logging, and a test may have stopped it without saying so."""
    UNDESCRIBED = 3
    CUT_OFF = 4
    """A minority cannot reach the others, which go on."""


def find_doubt(overdue: Overdue, logs: Logs) -> Doubt:
    """Decides whether a wait that is too long means that the run is stuck."""
    wait = overdue.wait
    if overdue.work.undescribed:
        return Doubt.UNDESCRIBED
    if wait.done_by:
        if not _is_silent(wait.done_by, overdue, logs):
            return Doubt.CUT_OFF
        if logs.of(wait.done_by) is overdue.log:
            return Doubt.SILENT
    if wait.is_local:
        if _is_silent(overdue.owner, overdue, logs):
            return Doubt.SILENT
        if wait.is_cut_off or _campaigns(overdue):
            return Doubt.CUT_OFF
    for account in logs.trace.accounts:
        has_near_misses = account.is_described and any(shape.fields for shape in account.shapes)
        if has_near_misses or account.reader == DRAFTED:
            return Doubt.MISREAD
    return Doubt.NONE


def _is_silent(name: str, overdue: Overdue, logs: Logs) -> bool:
    """Whether a process that has a log is absent from the later half of a wait."""
    log = logs.of(name)
    if log is None:
        return False
    stretch, start = log.since(overdue.undisturbed)
    if (
        log is overdue.log
        or stretch.times is None
        or log.order.time is None
        or not overdue.is_timed
    ):
        return log.order.is_shared and not stretch.is_running(name, start)
    return bool(stretch.times[-1] < log.order.time[overdue.since] + overdue.waited // 2)


def _campaigns(overdue: Overdue) -> bool:
    """Whether the owner keeps logging elections that gave no events."""
    stretch, start = overdue.log.since(overdue.undisturbed)
    is_campaign = stretch.search(CAMPAIGNS) & stretch.writers.among([overdue.owner])
    return int(is_campaign[(start + len(stretch)) // 2 :].sum()) >= 2


def tell_story(waits: Sequence[tuple[Doubt, Overdue]], logs: Logs) -> Stall:
    """Tells the first wait with the least doubt. Each kind of work comes after those that it needs."""
    doubt, root = min(waits, key=lambda pair: pair[0])
    trace = logs.trace
    faults = logs.execution.derive(Faults)
    wait = root.wait
    notes = [*wait.notes, *([] if wait.is_local or wait.is_certain else faults.describe()[:2])]
    others = {
        other.wait.missing: other
        for its_doubt, other in waits
        if its_doubt is doubt and other.wait.missing != wait.missing
    }
    notes += [(f"{_state_wait(other)} either.", other.since) for other in list(others.values())[:1]]

    bystanders = set(faults.stopped)
    for its_doubt, other in waits:
        if its_doubt is Doubt.CUT_OFF and doubt is not Doubt.CUT_OFF:
            bystanders.update(other.wait.waiting)
    state, advice = _conclude(doubt, root)
    return Stall(
        state,
        root.work.kind,
        with_subjects(_summarize(root), trace.processes),
        trace.event(root.since),
        trace.source(root.since),
        as_notes(notes, trace),
        tuple(_choose_quotes(root, logs, bystanders - set(wait.waiting))),
        tuple(wait.waiting),
        tuple(wait.waits_for),
        root.waited if root.is_timed else None,
        root.usual if root.is_timed else None,
        root.rounds,
        draw_chart(root),
        advice,
    )


def as_notes(sentences: Iterable[tuple[str, int]], trace: Trace) -> tuple[Note, ...]:
    """Gives each sentence the name and the place of its event."""
    notes = []
    for sentence, row in sentences:
        text = with_subjects(sentence, trace.processes)
        notes.append(
            Note(text) if row == NO_EVENT else Note(text, trace.event(row), trace.source(row))
        )
    return tuple(notes)


def _conclude(doubt: Doubt, root: Overdue) -> tuple[State, str]:
    match doubt:
        case Doubt.NONE:
            return State.STUCK, ""
        case Doubt.MISREAD:
            return (
                State.SUSPECTED,
                "Some lines may have been misread. Say what they mean with --line.",
            )
        case Doubt.SILENT:
            name = root.wait.done_by or root.owner
            advice = f"If the test stopped {name}, describe that line (=> crash or => disconnect)."
            return State.SUSPECTED, advice
        case Doubt.UNDESCRIBED:
            return (
                State.SUSPECTED,
                f"To be sure, describe the line in which {root.work.undescribed}.",
            )
        case Doubt.CUT_OFF:
            return (
                State.NOTED,
                "The other servers go on, so this may be a minority that is cut off.",
            )


def _summarize(overdue: Overdue) -> str:
    if overdue.wait.is_certain and overdue.rounds < MIN_ROUNDS:
        return f"{overdue.wait.missing}."
    if overdue.work.undescribed:
        return f"{_state_wait(overdue)}, as far as the lines that were read show."
    if not overdue.usual:
        return f"{_state_wait(overdue)}."
    usual = _state_length(overdue.usual, overdue)
    return f"{_state_wait(overdue)}. Until then, {overdue.work.piece} took {usual}."


def _state_wait(overdue: Overdue) -> str:
    return f"{overdue.wait.missing} in the last {_state_length(overdue.waited, overdue)}"


def _state_length(length: int, overdue: Overdue) -> str:
    return rough_duration(length) if overdue.is_timed else count(length, overdue.log.unit)


def rough_duration(ns: int) -> str:
    """A time with two significant digits."""
    return duration(int(float(f"{ns:.2g}")))


def _choose_quotes(root: Overdue, logs: Logs, bystanders: Collection[str]) -> list[Quote]:
    """The last lines of those that fell silent, a rare line at that point, and what repeats since."""
    wait = root.wait
    suspects = [name for name in (*wait.waiting, *wait.waits_for) if name not in bystanders]
    suspects = list(dict.fromkeys(suspects))[:MAX_SUSPECTS]
    is_of_clients = root.work.kind == "call"
    silent = [name for name in suspects if not is_of_clients and _is_silent(name, root, logs)]
    last_lines = [line for name in silent[::-1] if (line := _quote_last(name, root, logs))]
    if wait.is_certain or (wait.is_local and root.owner in silent):
        return [line for line in last_lines if not wait.is_certain and root.owner in line.processes]

    repeated: list[Lead] = []
    rare: list[Lead] = []
    for log in dict.fromkeys(filter(None, [root.log, *map(logs.of, suspects)])):
        if is_of_clients and not log.text:
            continue
        stretch, start = log.since(root.since)
        is_wanted = ~stretch.subjects.among(bystanders) & ~isin(stretch.rows, root.work.opened)
        repeated += Tally(stretch, start, is_wanted).find_repeated(wait.waiting)

        is_by_suspect = stretch.writers.among(wait.waiting) | ~stretch.subjects.present
        moved = np.searchsorted(stretch.numbers, log.locate(np.array([root.moved]))[0])
        first = max(start - NEARBY, int(moved) if root.moved >= 0 else start)
        rare += Tally(stretch, first, is_by_suspect & (stretch.rows < 0)).find_rare(start + NEARBY)

    leads = choose(repeated, 3)
    leads = [lead for lead in leads if lead.gravity > ROUTINE] or leads
    shown = {line.source for line in last_lines}
    once = [lead for lead in choose(rare, 1) if lead.quote.source not in shown]
    return [*last_lines[:MAX_SILENT], *(lead.quote for lead in (*once, *leads))]


def _quote_last(name: str, root: Overdue, logs: Logs) -> Quote | None:
    log = logs.of(name)
    if log is None:
        return None
    stretch, _ = log.since(root.since)
    own = np.flatnonzero(stretch.writers.among([name]))
    return quote(stretch, "last", int(own[-1])) if len(own) else None
