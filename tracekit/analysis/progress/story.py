"""Tells the story of the waits that are too long. It says only what was observed."""

from collections.abc import Iterable, Sequence
from enum import IntEnum

import numpy as np

from tracekit.analysis.progress.chart import draw_chart
from tracekit.analysis.progress.evidence import choose_quotes, is_silent
from tracekit.analysis.progress.faults import Faults
from tracekit.analysis.progress.lines.logs import Logs
from tracekit.analysis.progress.lines.quotes import MIN_REPEATS
from tracekit.analysis.progress.lines.stretch import Stretch
from tracekit.analysis.progress.overdue import MIN_ROUNDS, Overdue
from tracekit.analysis.stall import Note, Stall, State
from tracekit.base.arrays import Bool, isin
from tracekit.base.words import count, rough_duration, with_subjects
from tracekit.checks.rules.work import NO_EVENT, OPEN
from tracekit.english.activity import CAMPAIGNS, IN_VAIN, RECEIVES, TIMER
from tracekit.trace.provenance.accounts import DRAFTED, NEAR_MISS, Account
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace
lazy from tracekit.analysis.progress.near_misses import may_end_wait

IF_STOPPED = "If the test stopped {name}, describe that line (=> crash or => disconnect)."


class StallDoubt(IntEnum):
    """What else may explain a long wait. The first makes the best story."""

    NONE = 0
    MISREAD = 1
    FEW_ROUNDS = 2
    """Much time has passed, but with few attempts, and the next one may succeed."""
    LOOPING = 3
    """A server stays behind and repeats a line of its own, which may or may not show a message."""
    SILENT = 4
    """A server has stopped logging, and a test may have stopped it without saying so."""
    UNDESCRIBED = 5
    FAILING = 6
    """The latest attempts all failed, but they are few, or a fault was repaired since."""
    SHORT = 7
    LAPSED = 8
    UNREACHED = 9
    """A server runs, but logs no message from the others."""
    CUT_OFF = 10
    """A minority cannot reach the others, which go on."""


ADVICE = {
    StallDoubt.NONE: "",
    StallDoubt.MISREAD: "Some lines may have been misread. Say what they mean with --line.",
    StallDoubt.FEW_ROUNDS: "The log shows too few attempts to be sure. Record a few more minutes.",
    StallDoubt.LOOPING: "If the test cut off {name}, describe that line (=> disconnect).",
    StallDoubt.SILENT: IF_STOPPED,
    StallDoubt.UNDESCRIBED: "To be sure, describe the line in which {line}.",
    StallDoubt.FAILING: "The latest attempts all failed, but a later one might still have succeeded.",
    StallDoubt.SHORT: "The log ends too soon to say that the run is stuck.",
    StallDoubt.LAPSED: "That leader was replaced, so the protocol may drop its work.",
    StallDoubt.UNREACHED: IF_STOPPED,
    StallDoubt.CUT_OFF: "The other servers go on, so this may be a minority that is cut off.",
}
STATES = {
    StallDoubt.NONE: State.STUCK,
    StallDoubt.SHORT: State.NOTED,
    StallDoubt.LAPSED: State.NOTED,
    StallDoubt.CUT_OFF: State.NOTED,
}
"""Any other doubt leaves a suspicion."""


def find_doubt(overdue: Overdue, logs: Logs) -> StallDoubt:
    """Decides whether a wait that is too long means that the run is stuck."""
    if overdue.wait.has_lapsed:
        return StallDoubt.LAPSED
    if overdue.work.undescribed:
        return StallDoubt.UNDESCRIBED if overdue.is_long else StallDoubt.SHORT
    doubt = _find_other_explanation(overdue, logs)
    if overdue.lacks_rounds:
        doubt = max(doubt, StallDoubt.FEW_ROUNDS)
    if overdue.has_only_failed:
        doubt = max(doubt, StallDoubt.FAILING)
    return doubt if overdue.is_long else max(doubt, StallDoubt.SHORT)


def _find_other_explanation(overdue: Overdue, logs: Logs) -> StallDoubt:
    wait = overdue.wait
    if overdue.work.may_be_abandoned:
        return StallDoubt.SILENT
    if wait.done_by:
        if not is_silent(wait.done_by, overdue, logs):
            return StallDoubt.CUT_OFF
        if logs.of(wait.done_by) is overdue.log:
            return StallDoubt.SILENT
    if wait.is_local and not overdue.is_confirmed:
        if is_silent(overdue.owner, overdue, logs):
            return StallDoubt.SILENT
        if wait.is_cut_off or _campaigns(overdue):
            return StallDoubt.CUT_OFF
        if not _receives(overdue):
            return StallDoubt.LOOPING if _loops_alone(overdue) else StallDoubt.UNREACHED
    is_misread = any(_may_be_misread(account, overdue, logs) for account in logs.trace.accounts)
    return StallDoubt.MISREAD if is_misread else StallDoubt.NONE


def _may_be_misread(account: Account, overdue: Overdue, logs: Logs) -> bool:
    """Whether a log may show the end of a wait in a line that was not understood."""
    if not account.is_described:
        return account.reader == DRAFTED
    near = [shape for shape in account.shapes if shape.fields or shape.likeness == NEAR_MISS]
    return any(may_end_wait(shape, account, overdue, logs) for shape in near)


def _loops_alone(overdue: Overdue) -> bool:
    """Whether the owner repeats a new line that no other writes, while the others get much done."""
    closed = overdue.work.closed[overdue.work.closed != OPEN]
    if overdue.log.order.are_after(closed, overdue.undisturbed).sum() < MIN_ROUNDS:
        return False
    stretch, start = overdue.log.since(overdue.since)
    is_own = stretch.writers.among([overdue.owner])
    is_own[:start] = False
    shapes = stretch.shapes.codes
    is_new = ~isin(shapes, shapes[~is_own]) & ~stretch.search(f"{IN_VAIN}|{TIMER}")
    repeats = np.bincount(shapes[is_new & stretch.later_half(start)])
    return bool(repeats.max(initial=0) >= MIN_REPEATS)


def _campaigns(overdue: Overdue) -> bool:
    """Whether the owner keeps logging elections that give no events."""
    stretch, is_late = _find_late_lines(overdue)
    if "raft.become_candidate" in overdue.log.trace.names:
        return False
    return int((is_late & stretch.search(CAMPAIGNS)).sum()) >= MIN_REPEATS


def _receives(overdue: Overdue) -> bool:
    """Whether the owner still gets messages. One that is cut off may log much else."""
    stretch, is_late = _find_late_lines(overdue)
    is_receive = (stretch.rows >= 0) & (overdue.log.trace.kind[stretch.rows] == Kind.RECEIVE)
    is_receive |= stretch.search(RECEIVES) & ~stretch.search(IN_VAIN)
    return int((is_late & is_receive).sum()) >= MIN_REPEATS


def _find_late_lines(overdue: Overdue) -> tuple[Stretch, Bool]:
    """The lines by or about the owner in the later half of its wait."""
    stretch, start = overdue.log.since(overdue.undisturbed)
    return stretch, stretch.later_half(start) & stretch.subjects.among([overdue.owner])


def tell_story(waits: Sequence[tuple[StallDoubt, Overdue]], logs: Logs) -> Stall:
    """Tells the first wait with the least doubt. Work is listed after the work that it needs."""
    doubt, root = min(waits, key=lambda pair: pair[0])
    trace = logs.trace
    faults = logs.execution.derive(Faults)
    wait = root.wait
    notes = [*wait.notes, *([] if wait.is_local or wait.is_certain else faults.describe()[:2])]
    others = {
        other.wait.missing: other
        for its_doubt, other in waits
        if its_doubt is doubt
        and other.wait.missing != wait.missing
        and (wait.is_local or not other.wait.is_local)
    }
    if trace.run.marks.has_only_changes and wait.notes:
        # Stalled servers print no states, so the time until the last line means nothing.
        summary, _ = notes.pop(0)
    else:
        summary = _summarize(root)
        if other := next(iter(others.values()), None):
            notes.append((f"{_state_wait(other)} either.", other.since))

    bystanders = {*faults.stopped, *wait.bystanders}
    for its_doubt, other in waits:
        if its_doubt is StallDoubt.CUT_OFF and doubt is not StallDoubt.CUT_OFF:
            bystanders.update(other.wait.waiting)
    has_fallen_silent = wait.is_local and is_silent(root.owner, root, logs)
    return Stall(
        state=STATES.get(doubt, State.SUSPECTED),
        kind=root.work.kind,
        summary=with_subjects(summary, trace.processes),
        event=trace.event(root.since),
        source=trace.source(root.since),
        notes=as_notes(notes, trace),
        quotes=tuple(choose_quotes(root, logs, bystanders - set(wait.waiting))),
        waiting=tuple(wait.waiting),
        waits_for=() if has_fallen_silent else tuple(sorted(wait.waits_for)),
        waited_ns=root.waited if root.is_timed else None,
        usual_ns=root.usual if root.is_timed else None,
        rounds=root.rounds,
        chart=draw_chart(root),
        advice=_advise(doubt, root),
    )


def as_notes(sentences: Iterable[tuple[str, int]], trace: Trace) -> tuple[Note, ...]:
    """Gives each sentence the name and the place of its event."""
    notes = []
    for sentence, row in sentences:
        own, colon, quoted = sentence.partition(": ")
        text = with_subjects(own, trace.processes) + colon + quoted
        notes.append(
            Note(text) if row == NO_EVENT else Note(text, trace.event(row), trace.source(row))
        )
    return tuple(notes)


def _advise(doubt: StallDoubt, root: Overdue) -> str:
    if doubt is StallDoubt.SILENT and root.wait.advice:
        return root.wait.advice
    return ADVICE[doubt].format(name=root.wait.done_by or root.owner, line=root.work.undescribed)


def _summarize(overdue: Overdue) -> str:
    if not overdue.waited or (overdue.wait.is_certain and overdue.rounds < MIN_ROUNDS):
        return f"{overdue.wait.missing} before the log ended."
    if overdue.work.undescribed:
        return f"{_state_wait(overdue)}, as far as the lines that were read show."
    if not overdue.usual or not overdue.wait.has_pace:
        return f"{_state_wait(overdue)}."
    usual = _state_length(overdue.usual, overdue)
    return f"{_state_wait(overdue)}. Until then, {overdue.work.piece} took {usual}."


def _state_wait(overdue: Overdue) -> str:
    return f"{overdue.wait.missing} in the last {_state_length(overdue.waited, overdue)}"


def _state_length(length: int, overdue: Overdue) -> str:
    return rough_duration(length, 2) if overdue.is_timed else count(length, overdue.log.unit)
