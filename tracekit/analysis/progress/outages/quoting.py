"""Chooses the lines that say why servers could not serve.

First comes the servers' own word for their state. Then come the failures that they repeat. Those
that were as frequent in healthy times rank last. A peer that merely does not answer ranks below one
that runs and refuses, since a majority may do without the first but not without both.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import replace

import numpy as np

from tracekit.analysis.progress.lines.logs import Logs, RunLog
from tracekit.analysis.progress.lines.quotes import (
    FAILURE,
    MAX_COMPARED,
    MAX_REPEATED,
    MIN_REPEATS,
    NEGATIVE,
    STACK_FRAME,
    Lead,
    choose,
    quote,
    rate_words,
)
from tracekit.analysis.stall import Quote
from tracekit.base.arrays import Int64, isin, order_by
from tracekit.english.trouble import GIVES_REASON, NO_CONTACT, SOUNDS_BAD
from tracekit.vocabulary import server

MAX_LOGS = 7
WORD = r"[^\W\d]{2,}"
ALIKE = 0.75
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
    failures = [lead for lead in failures if re.search(SOUNDS_BAD, lead.shape)] or failures
    states = [lead for lead in leads if lead.is_event]
    if failures:  # A single "lost leader" would only repeat the story.
        states = [lead for lead in states if lead.quote.count > 1 or lead.gravity >= FAILURE]
    chosen = _choose_distinct(states)[: 1 if failures else 2]
    chosen += _choose_distinct(failures)[: MAX_REPEATED - 1]
    return [lead.quote for lead in chosen]


def _choose_distinct(leads: list[Lead]) -> list[Lead]:
    """Returns the best leads, without those that differ from a better one in a word or two."""
    chosen: list[Lead] = []
    for lead in choose(leads, MAX_COMPARED):
        words = set(re.findall(WORD, lead.shape))
        others = (set(re.findall(WORD, other.shape)) for other in chosen)
        if all(len(words & other) < ALIKE * len(words | other) for other in others):
            chosen.append(lead)
    return chosen


def _find_leads(log: RunLog, row: int, marks: Int64, from_ns: int, to_ns: int) -> Iterator[Lead]:
    """Yields the marks and the repeated failures in one log, which has the event `row`."""
    stretch, _ = log.since(row)
    times = stretch.times
    if times is None or stretch.table is None:
        return
    codes = stretch.shapes.codes
    is_mark = isin(stretch.rows, marks)
    is_other = (stretch.rows < 0) & ~stretch.search(STACK_FRAME)
    during = np.flatnonzero((times >= from_ns) & (times <= to_ns) & (is_mark | is_other))
    counts = np.bincount(codes[during], minlength=len(stretch.shapes.labels))
    healthy = np.bincount(codes[times < from_ns - LEAD_IN_NS], minlength=len(counts))
    healthy_ns = max(from_ns - LEAD_IN_NS - int(times[0]), 1)
    is_usual = 2 * healthy / healthy_ns > counts / max(to_ns - from_ns, 1)
    has_mark = np.bincount(codes[is_mark], minlength=len(counts)) > 0

    wanted = np.flatnonzero(counts >= np.where(has_mark, 1, MIN_REPEATS))
    for code in wanted[order_by(~has_mark[wanted], -counts[wanted])][:MAX_COMPARED].tolist():
        own = during[codes[during] == code]
        shape = stretch.shapes.labels[code]
        gravity = min(rate_words(shape), FAILURE)
        if gravity < NEGATIVE and not has_mark[code]:
            continue
        first = quote(stretch, "repeated", int(own[0]))
        quoted = replace(first, count=len(own), last_source=stretch.place(int(own[-1])))
        is_new = not is_usual[code]
        lasts = bool(3 * (times[own[-1]] - times[own[0]]) >= to_ns - from_ns)
        says_more = not re.search(NO_CONTACT, first.text)
        gives_reason = bool(re.search(GIVES_REASON, first.text))
        merit = (is_new, gravity, lasts, gives_reason, says_more, len(own))
        yield Lead(quoted, shape, gravity, is_new, bool(has_mark[code]), merit)
