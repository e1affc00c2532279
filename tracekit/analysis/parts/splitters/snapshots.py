"""Splitters for the checks of snapshots.

Windows keep the unfinished snapshots, and the last finished one.

That one gives each process its color, and shows which numbers have been used. A snapshot is kept
with all messages that were in flight while it was taken.
"""

import numpy as np

from tracekit.analysis.parts.splitter import (
    Carry,
    Forgotten,
    Splitter,
    Window,
    Windower,
    first_of_each,
    last_of_each,
)
from tracekit.analysis.parts.splitters.choosing import all_or_none, columns, has_ids
from tracekit.analysis.parts.splitters.messages import (
    SEND,
    beyond,
    mask,
    with_messages,
    without_send,
)
from tracekit.base.arrays import Bool, Int64, isin
from tracekit.checks.snapshot.amounts import Amounts
from tracekit.checks.snapshot.reading import CHANNEL_STATE, INIT, MARKER, RECORD, Snapshots
from tracekit.checks.snapshot.traffic import UNRECORDED
from tracekit.execution import Execution
from tracekit.trace.schema import Kind
from tracekit.trace.trace import having

SNAPSHOT = Forgotten("an earlier snapshot")


def _fits(sample: Execution) -> bool:
    """Snapshots must have numbers, and the channels must be declared.

    A total must not depend on all balances.
    """
    trace = sample.trace
    ids = sample.trace.get("snapshot.id")
    has_total = having(trace, "snapshot.total").any() or "snapshot.balance" not in trace
    s = sample.derive(Snapshots)
    messages = trace.is_kind(Kind.SEND) & ~s.own[s.positions]
    return (
        ids is not None
        and ids.texts is None
        and has_ids(trace)
        and bool(has_total)
        and bool(having(trace, "snapshot.outgoing").any())
        and "snapshot.process" not in trace
        and bool(ids.filled[trace.named(RECORD, MARKER, CHANNEL_STATE)].all())
        and not (having(trace, "snapshot.outgoing") & ids.filled).any()
        and all_or_none(trace, messages, "snapshot.item", "snapshot.value")
    )


def _carry(window: Window) -> Carry:
    trace = window.execution.trace
    messages = window.execution.messages
    s = window.execution.derive(Snapshots)
    number = np.where(
        trace.named(RECORD, MARKER, CHANNEL_STATE), s.numbers("snapshot.id")[s.positions], -1
    )
    c = s.channels(np.unique(number[number >= 0]))
    unfinished = isin(number, s.unfinished(c))
    latest = int(number[~unfinished].max(initial=-1))
    kept = (number >= 0) & (number >= number[unfinished].min(initial=max(latest, 0)))

    # A state may be recorded after the red receive that caused it, and so in the next window.
    red = s.computation.received[(s.colors > latest) & (s.computation.received < UNRECORDED)]
    waits = last_of_each(trace.is_kind(Kind.RECEIVE), trace.process)
    waiting_red = with_messages(window, waits & mask(window, s.rows[red]))
    unsettled = waiting_red | mask(window, messages.undelivered)

    declares = having(trace, "snapshot.outgoing") | trace.named(INIT)
    keep = waits | declares | _while_taken(window, kept, unfinished) | mask(window, s.rows[s.first])
    total, has_total = window.execution.derive(Amounts).scale.units("snapshot.total")
    keep |= first_of_each(has_total & (number < 0), total)
    keep |= last_of_each(
        ~s.own[s.positions], trace.process, trace.kind, s.texts("name")[s.positions]
    )
    # Rows of older snapshots would look like unfinished ones. Recent messages may still be
    # delivered again.
    keep = (keep | window.recent) & (kept | (number < 0))
    touches = {SEND: without_send(window), SNAPSHOT: beyond(window, _too_late(window, number, s))}
    return Carry(with_messages(window, keep | unsettled), unsettled | unfinished, touches)


def _while_taken(window: Window, kept: Bool, unfinished: Bool) -> Bool:
    """The events from the kept snapshots' start to their end, and the sends in flight then."""
    rows = np.flatnonzero(kept)
    send_of = window.execution.messages.send_of
    if not len(rows):
        return kept
    row = np.arange(len(kept))
    end = len(kept) if unfinished.any() else rows[-1]
    during: Bool = (row >= rows[0]) & (np.where(send_of >= 0, send_of, row) <= end)
    return during


def _too_late(window: Window, number: Int64, s: Snapshots) -> Bool:
    """The rows that would have changed how earlier snapshots were judged."""
    trace = window.execution.trace
    sent = s.computation
    old = number[(number >= 0) & ~window.new]
    has_old = bool(len(old))
    oldest = old.min() if has_old else 0
    reused = (number >= 0) & (number < oldest) & window.forgot

    # Once a snapshot has been judged, no channel may be added, by a declaration or by a message.
    declares = having(trace, "snapshot.outgoing") & has_old
    sender, receiver = s.declared
    declared_channels = sender * len(s.names) + receiver
    channel = sent.sender * len(s.names) + sent.receiver
    adds_channel = ~isin(channel, declared_channels) & has_old

    # Colors below the first snapshot are taken for those of forgotten ones.
    records = np.where(trace.named(RECORD), number, UNRECORDED)
    first = int(records.min(initial=UNRECORDED))
    first_is_new = bool((window.new & (records == first)).any() and first < UNRECORDED)
    is_below_first = (s.colors > 0) & (s.colors < first) & first_is_new
    skips_snapshot = is_below_first & window.new[s.rows[sent.at]] & (s.colors > old.max(initial=0))

    unclear = adds_channel | skips_snapshot
    return reused | declares | mask(window, s.rows[sent.end[unclear]])


FIELDS = columns("snapshot.*")
ONE_PART = "in one part, using only snapshots and messages"

SPLITTERS = (
    # Any two snapshots may be compared, so they must stay in one part.
    Splitter(
        f"{ONE_PART}, with vector clocks",
        ("snapshot.consistent",),
        columns=columns("snapshot.*", "vclock"),
    ),
    Windower(
        "by time, with the unfinished snapshots",
        ("snapshot.*",),
        columns=FIELDS,
        fits=_fits,
        carry=_carry,
        forgets_messages=True,
        needs_all_sends=True,
    ),
    Splitter(ONE_PART, ("snapshot.*",), columns=FIELDS),
)
