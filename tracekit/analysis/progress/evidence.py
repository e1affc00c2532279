"""Chooses the lines that go with a wait, from the processes that take part in it."""

import re
from collections.abc import Collection, Iterator, Sequence

import numpy as np

from tracekit.analysis.progress.lines.logs import Logs, RunLog
from tracekit.analysis.progress.lines.quotes import (
    MAX_REPEATED,
    NEARBY,
    Lead,
    choose,
    find_all,
    find_rare,
    find_repeated,
    quote,
)
from tracekit.analysis.progress.overdue import MIN_ROUNDS, Overdue
from tracekit.analysis.stall import Quote
from tracekit.base.arrays import Int64, concat, isin
from tracekit.checks.rules.pieces import name_processes
from tracekit.checks.rules.work import NO_EVENT
from tracekit.english.labels import BEFORE_PEER_NUMBER
from tracekit.english.trouble import Gravity
lazy from tracekit.inputs.recognize.mentions import token

MAX_SUSPECTS = 9
MAX_SILENT = 2
MAX_FAILED = 2


def is_silent(name: str, overdue: Overdue, logs: Logs) -> bool:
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


def choose_quotes(root: Overdue, logs: Logs, bystanders: Collection[str]) -> list[Quote]:
    """The last lines of those that fell silent, a rare line at that point, and what repeats since.

    bystanders: the processes that are stopped or cut off. Their errors would mislead.
    """
    wait = root.wait
    if wait.is_certain:
        return []
    if wait.request != NO_EVENT:
        return _quote_events(np.array([wait.request]), root, logs)
    if wait.is_local and not root.is_confirmed and is_silent(root.owner, root, logs):
        last_line = _quote_last(root.owner, root, logs)
        return [*filter(None, [last_line]), *_quote_complaints(root)]

    suspects = [name for name in (*wait.waits_for, *wait.waiting) if name not in bystanders]
    suspects = list(dict.fromkeys(suspects))[:MAX_SUSPECTS]
    own_logs = list(dict.fromkeys(filter(None, [root.log, *map(logs.of, suspects)])))
    silent = []
    if wait.is_of_clients:
        own_logs = [log for log in own_logs if log.text]
    elif root.is_long:
        silent = [name for name in suspects if is_silent(name, root, logs)]
    last_lines = [line for name in silent[:MAX_SILENT] if (line := _quote_last(name, root, logs))]

    def choose_without(spared: Collection[str]) -> list[Lead]:
        repeated = [
            lead for log in own_logs for lead in _find_repeated(root, log, bystanders, spared)
        ]
        needed = set(wait.waits_for).difference(spared) if spared else ()
        return _choose_repeated(repeated, root, logs, [*wait.waiting, *needed])

    # A minority that is down cannot stop the work, so the cause lies with those that still run.
    down = {*silent, *bystanders}.intersection(wait.waits_for)
    leads = choose_without(down) if 0 < len(down) <= wait.spare else []
    leads = leads or choose_without(())
    rare = [lead for log in own_logs for lead in _find_rare(root, log)]
    if leads or last_lines:
        rare = [lead for lead in rare if lead.is_new]
    if any(lead.has_failed for lead in leads):
        rare = [lead for lead in rare if lead.has_failed]
    shown = {line.source for line in last_lines}
    once = choose((lead for lead in rare if lead.quote.source not in shown), 1)
    failures = _quote_events(wait.failures, root, logs)
    return [*last_lines, *(lead.quote for lead in (*once, *leads)), *failures]


def _quote_events(rows: Int64, root: Overdue, logs: Logs) -> list[Quote]:
    """The whole lines of some events of a wait, most frequent first. Templates read only a part."""
    leads: list[Lead] = []
    names = name_processes(logs.trace, rows)[:MAX_SUSPECTS]
    for log in dict.fromkeys(map(logs.of, names)):
        if log and log.text:
            stretch, _ = log.since(root.since)
            role = "repeated" if len(rows) > 1 else "rare"
            leads += find_all(stretch, isin(stretch.rows, rows), role)
    return [lead.quote for lead in choose(leads, MAX_FAILED)]


def _quote_complaints(root: Overdue) -> list[Quote]:
    """A repeated failure about a silent owner, or one without a name, which may be its own."""
    stretch, start = root.log.since(root.since)
    is_about_owner = stretch.search(token(root.owner)) & stretch.writers.among(root.wait.waits_for)
    leads = find_repeated(stretch, start, is_about_owner | ~stretch.writers.present)
    return [lead.quote for lead in choose(leads, 1) if lead.has_failed]


def _find_repeated(
    root: Overdue, log: RunLog, bystanders: Collection[str], spared: Collection[str]
) -> list[Lead]:
    """The lines that have become frequent, except those by `bystanders` or about `spared` peers."""
    wait = root.wait
    stretch, start = log.since(root.since)
    is_wanted = ~stretch.subjects.among(bystanders)
    is_wanted &= ~isin(stretch.rows, concat(root.work.opened, wait.failures))
    for name in spared:
        before = BEFORE_PEER_NUMBER if name.isdigit() else r"(?:^|\W)"
        is_wanted &= ~stretch.search(rf"{before}{re.escape(name)}(?:\W|$)")
    if wait.is_local:
        is_wanted &= (
            stretch.subjects.among([root.owner, *wait.waits_for]) | ~stretch.subjects.present
        )

    # The cause may have begun after the last finished work, but long before more was asked for.
    healthy = start if root.moved == NO_EVENT else _locate_last_progress(root, log)
    if spared:
        return list(find_repeated(stretch, start, is_wanted, wait.waits_for, healthy))
    # The routine lines of an idle cluster begin there too, so that adds only failures.
    leads = list(find_repeated(stretch, start, is_wanted, wait.waiting))
    known = {lead.group for lead in leads}
    earlier = find_repeated(stretch, start, is_wanted, wait.waiting, healthy)
    return leads + [lead for lead in earlier if lead.has_failed and lead.group not in known]


def _locate_last_progress(root: Overdue, log: RunLog) -> int:
    """The position at which the work last moved, among a log's lines around the wait."""
    stretch, _ = log.since(root.since)
    return int(np.searchsorted(stretch.numbers, log.locate(np.array([root.moved]))[0]))


def _choose_repeated(
    leads: Sequence[Lead], root: Overdue, logs: Logs, needed: Collection[str]
) -> list[Lead]:
    """The most telling leads. A routine line must be new, and come from a `needed` process."""
    wait = root.wait
    # Peers that never answer outweigh the refusals of those that do.
    has_absent_peers = any(logs.of(name) is None for name in wait.waits_for)

    def is_telling(lead: Lead) -> bool:
        if root.is_confirmed and re.search(wait.named_by, lead.quote.text):
            return True
        if wait.own_step:  # A server that has all that it needs is not held up by its messages.
            is_own_step = re.search(wait.own_step, lead.quote.shape)
            return lead.gravity >= (Gravity.NEGATIVE if is_own_step else Gravity.ERROR)
        if lead.is_event:
            return lead.has_failed and not has_absent_peers
        is_by_needed = set(lead.quote.processes).issubset(needed)
        if lead.gravity == Gravity.NEGATIVE:
            return lead.is_new or lead.quote.count >= MIN_ROUNDS
        if lead.gravity == Gravity.ROUTINE:
            return lead.is_new and is_by_needed and " " in lead.quote.shape and not has_absent_peers
        return True

    chosen = choose(filter(is_telling, leads), MAX_REPEATED)
    bad = [lead for lead in chosen if lead.gravity > Gravity.ROUTINE]
    return bad if len(bad) > 1 or (bad and not root.is_long) else chosen


def _find_rare(root: Overdue, log: RunLog) -> Iterator[Lead]:
    """The lines of the waiting processes between their last progress and the start of the loop."""
    stretch, start = log.since(root.since)
    moved = _locate_last_progress(root, log)
    is_by_waiter = stretch.writers.among(root.wait.waiting) | ~stretch.subjects.present
    is_wanted = is_by_waiter & (stretch.rows < 0)
    is_disturbed = root.undisturbed != root.since
    for lead in find_rare(stretch, max(start - NEARBY, moved), start + NEARBY, is_wanted):
        # Among faults, or before any work was done, much is rare by chance.
        if is_disturbed and lead.gravity < Gravity.ERROR:
            continue
        if lead.has_failed or (lead.quote.processes and root.moved >= 0):
            yield lead


def _quote_last(name: str, root: Overdue, logs: Logs) -> Quote | None:
    log = logs.of(name)
    if log is None:
        return None
    stretch, _ = log.since(root.since)
    own = np.flatnonzero(stretch.writers.among([name]))
    return quote(stretch, "last", int(own[-1])) if len(own) else None
