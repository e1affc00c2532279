"""Chooses the lines that say why servers could not serve.

First comes the servers' own word for their state. Then come the failures that they repeat. Those
that were as frequent in healthy times rank last. A peer that merely does not answer ranks below one
that runs and refuses, since a majority may do without the first but not without both.
"""

import re
from collections.abc import Iterator
from dataclasses import replace

import numpy as np

from tracekit.analysis.progress.lines.logs import Logs, RunLog
from tracekit.analysis.progress.lines.quotes import (
    MAX_COMPARED,
    MAX_REPEATED,
    MIN_REPEATS,
    STACK_FRAME,
    Lead,
    choose,
    list_leads,
    quote,
)
from tracekit.analysis.stall import Quote
from tracekit.analysis.summary.tally import Tally
from tracekit.base.arrays import Int64, isin, order_by
from tracekit.english.trouble import GIVES_REASON, NO_CONTACT, SOUNDS_BAD, Gravity
from tracekit.vocabulary import server

MAX_LOGS = 7
LEAD_IN_NS = 30 * 10**9
"""A cause may show this long before the outage, so the healthy time ends there."""


def choose_quotes(logs: Logs, troubles: Int64, from_ns: int, to_ns: int) -> list[Quote]:
    """Returns a few lines of an outage. `troubles` are its attempts and deaths, in order."""
    marks = troubles[logs.trace.named(server.NOT_SERVING, server.FATAL)[troubles]]
    _, firsts = np.unique(logs.trace.process[troubles], return_index=True)
    by_log = {logs.having(row): row for row in troubles[np.sort(firsts)[:MAX_LOGS]].tolist()}
    leads = [
        lead for log, row in by_log.items() for lead in _find_leads(log, row, marks, from_ns, to_ns)
    ]
    failures = [lead for lead in leads if not lead.is_event]
    # Some warnings only give statistics.
    failures = [lead for lead in failures if re.search(SOUNDS_BAD, lead.quote.shape)] or failures
    states = [lead for lead in leads if lead.is_event]
    if failures:  # A single "lost leader" would only repeat the story.
        states = [lead for lead in states if lead.quote.count > 1 or _is_failure(lead)]
    chosen = _choose_distinct(states)[: 1 if failures else 2]
    chosen += _choose_distinct(failures)[: MAX_REPEATED - 1]
    return [line for one in chosen for line in (one, *one.details)]


def _is_failure(lead: Lead) -> bool:
    """Servers warn of much else during an outage, so a warning needs words of failure too."""
    if lead.gravity == Gravity.WARNING:
        return bool(re.search(SOUNDS_BAD, lead.quote.shape))
    return lead.has_failed


def _choose_distinct(leads: list[Lead]) -> list[Quote]:
    """Returns the best quotes, without those that resemble a better one."""
    chosen: list[Quote] = []
    for lead in choose(leads, MAX_COMPARED):
        if not any(map(lead.quote.resembles, chosen)):
            chosen.append(lead.quote)
    return chosen


def _find_leads(log: RunLog, row: int, marks: Int64, from_ns: int, to_ns: int) -> Iterator[Lead]:
    """Yields the marks and the repeated failures in one log, which has the event `row`."""
    stretch, _ = log.since(row)
    times = stretch.times
    if times is None or stretch.table is None:
        return
    is_mark = isin(stretch.rows, marks)
    is_other = (stretch.rows < 0) & ~stretch.search(STACK_FRAME)
    during = np.flatnonzero((times >= from_ns) & (times <= to_ns) & (is_mark | is_other))
    healthy_until = from_ns - LEAD_IN_NS
    # A shape may be a mark in some lines only, so the marks have groups of their own.
    groups = 2 * stretch.shapes.codes.astype(np.int64) + is_mark
    tally = Tally(groups, during, int((times < healthy_until).sum()))
    has_grown = tally.find_grown(max(healthy_until - int(times[0]), 1), to_ns - from_ns)

    are_marks = np.arange(len(tally.after)) % 2 == 1
    wanted = np.flatnonzero(tally.after >= np.where(are_marks, 1, MIN_REPEATS))
    wanted = wanted[order_by(~are_marks[wanted], -tally.after[wanted])]
    for lead in list_leads(stretch, tally, wanted, "repeated"):
        if lead.gravity == Gravity.ROUTINE and not lead.is_event:
            continue
        line = lead.quote
        cause = int(stretch.table.causes[lead.at])
        if lead.is_event and cause >= 0:
            line = replace(line, details=(quote(stretch, "repeated", cause),))
        lasts = 3 * (times[tally.last[lead.group]] - times[lead.at]) >= to_ns - from_ns
        merit = (
            bool(has_grown[lead.group]),
            _is_failure(lead),
            bool(lasts),
            bool(re.search(GIVES_REASON, line.text)),
            not re.search(NO_CONTACT, line.text),
            line.count,
        )
        yield replace(lead, quote=line, merit=merit)
