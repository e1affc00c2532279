"""Judges receives without message ids by counting: each needs a send of its own that its clock
shows to be earlier.

This holds in whatever order messages arrive, and if some are lost. A message that arrives twice
could explain a shortfall, unless the run declares that none does.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Int64, combine_codes, factorize, isin, unique
from tracekit.base.statements import Statement, Why
from tracekit.base.words import count
from tracekit.checks.clock.logical import DECLARE, Account, CountingClocks, LogicalClocks
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.gaps import Gaps
from tracekit.checks.rules.rule import Finding, never
from tracekit.order.candidates import Ends
from tracekit.order.matching import NOBODY
from tracekit.results import Violation
from tracekit.trace.assemble import file_order
from tracekit.trace.schema import Kind

Known = Callable[[Int64, int], Int64]
"""For some receives and a sender, the largest own clock that a send before each of them can
have."""


def count_sends(clocks: CountingClocks, known: Known, code: int) -> Finding:
    """Like `find_shortfalls`, for clocks whose values show whether the log has all sends."""
    if len(clocks.carrying) or not can_count(clocks) or not _counts_from_start(clocks):
        return Finding(0)
    return find_shortfalls(clocks, clocks.clock, known, code, may_lack_sends=False)


def find_shortfalls(
    clocks: LogicalClocks, stamp: Int64, known: Known, code: int, *, may_lack_sends: bool
) -> Finding:
    """Finds the first receive on each channel for which too few sends are early enough.

    O(p r log n).

    stamp: shape (n,): each event's own clock, on the scale of `known`.
    """
    trace = clocks.trace
    peer = np.asarray(clocks.peer, np.int64)
    rows = clocks.execution.program_order.rows
    sends, receives = (rows[trace.kind[rows] == kind] for kind in (Kind.SEND, Kind.RECEIVE))
    receiver = trace.process[receives].astype(np.int64)
    ends = Ends(len(trace.processes), trace.process[sends], peer[sends], stamp[sends])
    fitting, early = counts = np.zeros((2, len(receives)), np.int64)
    for sender in unique(trace.process[sends]).tolist():
        mine = np.flatnonzero((peer[receives] == sender) | (peer[receives] == NOBODY))
        for to in (receiver[mine], np.full(len(mine), NOBODY)):
            counts[:, mine] += ends.counts(
                np.full(len(mine), sender), to, known(receives[mine], sender) + 1
            )[:2]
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
            f"By {clocks.event(row)}, {clocks.process(row)} has received "
            f"{count(got, 'message')}{source}, but its clock is ahead of "
            f"{f'only {sent:,}' if sent else 'none'} of the sends. "
            "A receive must merge the clock of its message."
        )
        own = sends[
            (trace.process[sends] == peer[row]) & isin(peer[sends], [trace.process[row], NOBODY])
        ]
        account = Account(
            sentence, own[got - 1 : got].tolist(), {"recorded": sent, "expected": got}
        )
        unless = (
            "The messages have no ids, so a duplicate delivery or an unlogged send would explain "
            "it."
        )
        return replace(clocks.report(code, account, row, 0), unless=unless)

    why = Statement(
        Why.EVENTS_MISSING, f"its clock is correct only if a send was not recorded{DECLARE}"
    )
    explained = (peer[receives[short]] == NOBODY) & (not clocks.whole)
    if may_lack_sends:
        explained[:] = True
    elif not trace.run.channels.get("reliable") and trace.run.channels.get("duplicates", True):
        explained |= early[short] > 0
        advice = "if that is impossible, set assume.channels.duplicates = false in tracekit.toml"
        why = Statement(
            Why.EVENTS_MISSING, f"its clock is correct only if a message arrived twice; {advice}"
        )
    return never(Facts(receives[short]), describe, explained, why, examined=len(receives))


def can_count(clocks: LogicalClocks) -> bool:
    """Whether no message is matched, all have timestamps that are right so far, and the log shows
    no gap.
    """
    trace = clocks.trace
    messages = clocks.messages
    if messages.identified or (messages.send_of >= 0).any() or len(clocks.errors):
        return False
    is_stamped = clocks.timed.present[trace.is_kind(Kind.SEND, Kind.RECEIVE)]
    if not trace.is_kind(Kind.RECEIVE).any() or not is_stamped.all():
        return False
    gaps = clocks.execution.derive(Gaps)
    return (
        not len(gaps.rows_after_gap)
        and not gaps.in_transport
        and not gaps.skipped(lambda field: field == "peer")
    )


def _counts_from_start(clocks: CountingClocks) -> bool:
    """Whether the clocks begin at their first tick and advance evenly, so that they skip no
    send.
    """
    timed = clocks.timed
    only_ticks = (clocks.trace.kind != Kind.RECEIVE) | (clocks.name == "vclock")
    begins = clocks.clock[timed.first[only_ticks[timed.first]]]
    step = clocks.clock - clocks.clock[timed.before]
    step_sizes = unique(step[timed.next & only_ticks & (step > 0)])
    return len(begins) > 0 and not (begins > 1).any() and len(step_sizes) <= 1
