"""Judges receives without message ids by counting: each needs a send of its own that its clock shows to be earlier.

This holds in whatever order messages arrive, and if some are lost. A message that arrives twice could explain a
shortfall, unless the run declares that none does.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Int64, combine_codes, factorize, isin, unique
from tracekit.base.statements import Statement, Why
from tracekit.base.words import count
from tracekit.checks.clock.logical import DECLARE, Account, CountingClocks
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.gaps import Gaps
from tracekit.checks.rules.rule import Finding, never
from tracekit.order.candidates import Ends
from tracekit.order.matching import NOBODY
from tracekit.results import Violation
from tracekit.trace.assemble import file_order
from tracekit.trace.schema import Kind

Known = Callable[[Int64, int], Int64]
"""For some receives and a sender, the largest own clock that a send before each of them can have."""


def count_sends(clocks: CountingClocks, known: Known, code: int) -> Finding:
    """Finds the first receive on each channel for which too few sends are early enough. O(p r log n)."""
    if clocks.messages.identified or len(clocks.carrying) or len(clocks.errors):
        return Finding(0)
    trace, peer, rows = clocks.trace, np.asarray(clocks.peer, np.int64), clocks.execution.program_order.rows
    sends, receives = (rows[trace.kind[rows] == kind] for kind in (Kind.SEND, Kind.RECEIVE))
    if not len(receives) or not _can_count(clocks, np.append(sends, receives)):
        return Finding(0)
    receiver = trace.process[receives].astype(np.int64)
    ends = Ends(len(trace.processes), trace.process[sends], peer[sends], clocks.clock[sends])
    fitting, early = counts = np.zeros((2, len(receives)), np.int64)
    for sender in unique(trace.process[sends]).tolist():
        mine = np.flatnonzero((peer[receives] == sender) | (peer[receives] == NOBODY))
        for to in (receiver[mine], np.full(len(mine), NOBODY)):
            counts[:, mine] += ends.counts(np.full(len(mine), sender), to, known(receives[mine], sender) + 1)[:2]
    channel = factorize(combine_codes(receiver, peer[receives]))[1]
    needed = file_order(channel.astype(np.int32), len(channel)) + 1
    if (needed > fitting).any():  # sends are missing, or messages arrive twice
        return Finding(0)
    short = np.flatnonzero(early < needed)
    short = np.sort(short[np.unique(channel[short], return_index=True)[1]])

    def describe(i: int) -> Violation:
        row, got, sent = (int(column[short[i]]) for column in (receives, needed, early))
        source = f" from {trace.processes[peer[row]]}" if peer[row] >= 0 else ""
        sentence = (
            f"By {clocks.event(row)}, {clocks.process(row)} has received {count(got, 'message')}{source}, but its "
            f"clock is ahead of {f'only {sent:,}' if sent else 'none'} of the sends. A receive must merge the clock of "
            "its message."
        )
        own = sends[(trace.process[sends] == peer[row]) & isin(peer[sends], [trace.process[row], NOBODY])]
        account = Account(sentence, own[got - 1 : got].tolist(), {"recorded": sent, "expected": got})
        unless = "The messages have no ids, so a duplicate delivery or an unlogged send would explain it."
        return replace(clocks.report(code, account, row, 0), unless=unless)

    why = Statement(Why.EVENTS_MISSING, f"its clock is correct only if a send was not recorded{DECLARE}")
    explained = (peer[receives[short]] == NOBODY) & (not clocks.whole)
    if not trace.run.channels.get("reliable") and trace.run.channels.get("duplicates", True):
        explained |= early[short] > 0
        advice = "if that is impossible, set assume.channels.duplicates = false in tracekit.toml"
        why = Statement(Why.EVENTS_MISSING, f"its clock is correct only if a message arrived twice; {advice}")
    return never(Facts(receives[short]), describe, explained, why, examined=len(receives))


def _can_count(clocks: CountingClocks, ends: Int64) -> bool:
    """Whether no message is matched, all have timestamps, and nothing shows that the log lacks sends."""
    messages, first = clocks.messages, clocks.timed.first
    if (messages.send_of >= 0).any() or not clocks.timed.present[ends].all():
        return False
    gaps, ticks = clocks.execution.derive(Gaps), (clocks.trace.kind != Kind.RECEIVE) | (clocks.name == "vclock")
    begins, steps = clocks.clock[first[ticks[first]]], (clocks.clock - clocks.clock[clocks.timed.before])
    steps = steps[clocks.timed.next & ticks & (steps > 0)]
    if not len(begins) or (begins > 1).any() or len(unique(steps)) > 1:
        return False
    return not len(gaps.rows_after_gap) and not gaps.skipped(lambda field: field == "peer")
