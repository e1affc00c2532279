"""Judges receives without message ids by counting.

Each needs a send of its own that its clock shows to be earlier.

This holds in whatever order messages arrive, and if some are lost. A message that arrives twice
could explain a shortfall, unless the run declares that none does.
"""

from collections.abc import Callable
from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Int64, combine_codes, factorize, isin, unique
from tracekit.base.statements import Statement, Why
from tracekit.base.words import count
from tracekit.checks.clock.logical import Account, CountingClocks, LogicalClocks
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.gaps import Gaps
from tracekit.checks.rules.rule import Finding, never
from tracekit.order.messages.candidates import Ends
from tracekit.order.messages.matching import NOBODY
from tracekit.results import Violation
from tracekit.trace.building.assemble import file_order
from tracekit.trace.schema import Kind

Known = Callable[[Int64, int], Int64]
"""For some receives and a sender, the largest own clock that a send before each of them can
have."""
WITHOUT_IDS = (
    "The messages have no ids, so a duplicate delivery or an unlogged send would explain it."
)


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
    sends = rows[trace.kind[rows] == Kind.SEND]
    receives = rows[trace.kind[rows] == Kind.RECEIVE]
    receiver = trace.process[receives].astype(np.int64)
    source = peer[receives]

    # For each receive, count the sends that it could match, and how many are early enough.
    ends = Ends(len(trace.processes), trace.process[sends], peer[sends], stamp[sends])
    possible_sends = np.zeros(len(receives), np.int64)
    early_sends = np.zeros(len(receives), np.int64)
    for sender in unique(trace.process[sends]).tolist():
        from_sender = np.flatnonzero((source == sender) | (source == NOBODY))
        senders = np.full(len(from_sender), sender)
        limit = known(receives[from_sender], sender) + 1
        for addressee in (receiver[from_sender], np.full(len(from_sender), NOBODY)):
            possible, early, _ = ends.counts(senders, addressee, limit)
            possible_sends[from_sender] += possible
            early_sends[from_sender] += early

    # The k-th receive on a channel needs k sends.
    channel = factorize(combine_codes(receiver, source))[1]
    needed = file_order(channel.astype(np.int32), len(channel)) + 1
    if (needed > possible_sends).any():  # Sends are missing, or messages arrive twice.
        return Finding(0)
    short = np.flatnonzero(early_sends < needed)
    _, first_of_channel = np.unique(channel[short], return_index=True)
    cases = np.sort(short[first_of_channel])

    def describe(case: int) -> Violation:
        receive = cases[case]
        row = int(receives[receive])
        account = _describe(clocks, sends, row, int(needed[receive]), int(early_sends[receive]))
        return replace(clocks.report(code, account, row, 0), unless=WITHOUT_IDS)

    why = clocks.unless_complete("its clock is correct only if a send was not recorded")
    explained = (source[cases] == NOBODY) & (not clocks.whole)
    if may_lack_sends:
        explained[:] = True
    elif not trace.run.channels.get("reliable") and trace.run.channels.get("duplicates", True):
        explained |= early_sends[cases] > 0
        advice = "if that is impossible, set assume.channels.duplicates = false in tracekit.toml"
        sentence = "its clock is correct only if a message arrived twice"
        why = Statement(Why.EVENTS_MISSING, sentence).with_step(advice)
    return never(Facts(receives[cases]), describe, explained, why, examined=len(receives))


def _describe(
    clocks: LogicalClocks, sends: Int64, row: int, received: int, early_sends: int
) -> Account:
    """Describes a receive whose clock is ahead of fewer sends than its channel has delivered."""
    trace = clocks.trace
    peer = np.asarray(clocks.peer, np.int64)
    sender = peer[row]
    from_sender = f" from {trace.processes[sender]}" if sender >= 0 else ""
    how_many = f"only {early_sends:,}" if early_sends else "none"
    sentence = (
        f"By {clocks.event(row)}, {clocks.process(row)} has received "
        f"{count(received, 'message')}{from_sender}, but its clock is ahead of {how_many} of the "
        "sends. A receive must merge the clock of its message."
    )

    to_receiver = isin(peer[sends], [trace.process[row], NOBODY])
    on_channel = sends[(trace.process[sends] == sender) & to_receiver]
    last_needed_send = on_channel[received - 1 : received].tolist()
    return Account(sentence, last_needed_send, {"recorded": early_sends, "expected": received})


def can_count(clocks: LogicalClocks) -> bool:
    """Whether the receives can be judged by counting.

    They can if no message is matched, all have timestamps that are right so far, and the log shows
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
    """Whether the clocks begin at their first tick and advance evenly, and so skip no send."""
    timed = clocks.timed
    only_ticks = (clocks.ticks_as != Kind.RECEIVE) | (clocks.name == "vclock")
    begins = clocks.clock[timed.first[only_ticks[timed.first]]]
    step = clocks.clock - clocks.clock[timed.before]
    step_sizes = unique(step[timed.next & only_ticks & (step > 0)])
    return len(begins) > 0 and not (begins > 1).any() and len(step_sizes) <= 1
