"""The work of a snapshot with markers: its first step is owed all its records and markers."""

from collections.abc import Iterator

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, order_by
from tracekit.base.words import count
from tracekit.checks.rules.pieces import look_up
from tracekit.checks.rules.work import NO_EVENT, OPEN, Wait, Work, chronology_of, lacks_line
from tracekit.checks.snapshot.reading import CHANNEL_STATE, EVENTS, INIT, MARKER, RECORD, Snapshots
from tracekit.checks.snapshot.traffic import UNRECORDED, Channels
from tracekit.checks.snapshot.violations import snapshot_name
from tracekit.execution import Execution
from tracekit.trace.schema import Kind

DUE_AFTER = {
    "receiver_recorded": "marker_received",
    "marker_sent": "sender_recorded",
    "marker_received": "marker_sent",
    "channel_recorded": "marker_received",
}
"""The steps on a channel, each with the step that makes it due."""
SENTENCES = {
    "receiver_recorded": "{q} received the marker from {p}, but has not recorded its state.",
    "marker_sent": "{p} recorded its state, but has sent no marker to {q}.",
    "marker_received": "{p} sent its marker to {q}, which has not received it.",
    "channel_recorded": "{q} received the marker from {p}, but has not recorded that channel.",
}


def find_work(execution: Execution) -> Iterator[Work]:
    """Yields the snapshots as one line, in which a finished one replaces all earlier ones."""
    trace = execution.trace
    if MARKER not in trace.names:
        return
    # The application's messages are most of a run, and are not needed.
    kept = np.flatnonzero(trace.named(INIT, RECORD, MARKER, CHANNEL_STATE))
    s = Snapshots(Execution(trace.select(kept)))
    c = s.channels(s.marked)
    if not len(c):
        return
    rows = kept[s.rows]
    order = execution.derive(chronology_of)
    opened, closed = _find_ends(s, rows, order.rank[rows])

    # Each unfinished snapshot is described by one channel that lacks a step.
    lacking = _find_lacking(s, c)
    step, channel = np.nonzero([lacking[name] for name in DUE_AFTER])
    number = np.searchsorted(s.marked, c.snapshot[channel])
    root = look_up(np.arange(len(opened)), number[::-1], np.arange(len(step))[::-1])
    is_open = root >= 0
    closed[is_open] = OPEN
    is_of_sender = step == list(DUE_AFTER).index("marker_sent")
    debtor = np.where(is_of_sender, c.sender[channel], c.receiver[channel])
    owner = trace.process[opened].astype(np.int64)
    owner[is_open] = debtor[root[is_open]]
    pieces = np.flatnonzero(~is_open | order.are_after(opened, order.last(opened[~is_open])))

    def describe(piece: int) -> Wait:
        gap = root[pieces[piece]]
        others = len(set(channel[number == number[gap]].tolist())) - 1
        return _describe(s, rows, c[[channel[gap]]], list(DUE_AFTER)[step[gap]], others)

    receipts = s.notes["marker_received"].at
    yield Work(
        kind="snapshot",
        piece="a snapshot",
        opened=opened[pieces],
        closed=closed[pieces],
        owner=owner[pieces],
        describe=describe,
        undescribed=lacks_line(trace, receipts, "a process receives a marker", "receive-marker"),
        ended_by=("record", "send-marker", "receive-marker", "in-flight"),
    )


def _find_ends(s: Snapshots, rows: Int64, rank: Int64) -> tuple[Int64, Int64]:
    """The rows of the first and the last step of each snapshot with markers."""
    first, *others = s.notes.values()
    notes = sum(others, first)
    notes = notes[isin(notes.snapshot, s.marked)]
    notes = notes[order_by(rank[notes.at])]
    return rows[notes.first("snapshot").at], rows[notes[::-1].first("snapshot").at]


def _find_lacking(s: Snapshots, c: Channels) -> dict[str, Bool]:
    """For each step, the channels on which it is due. A later step shows that a line was lost."""
    has = {name: c.columns[name] < UNRECORDED for name in EVENTS}
    has_arrived = has["marker_received"] | has["channel_recorded"]
    has_sent_on = c.among(c[has["marker_sent"] | has_arrived], "snapshot", receiver="sender")
    # A process that takes no part may have left the system.
    is_declared = isin(c.sender, s.declared[0])
    has_left = ~is_declared & ~has["receiver_recorded"]
    is_excused = {
        "receiver_recorded": has_sent_on,
        "marker_sent": has_arrived | has_left,
        "marker_received": has_arrived,
        # People's logs often leave out the empty channels.
        "channel_recorded": np.full(len(c), not s.trace.run.protocol),
    }
    return {
        name: has[cause] & ~has[name] & ~is_excused[name] & _would_show(s, c, name)
        for name, cause in DUE_AFTER.items()
    }


def _would_show(s: Snapshots, c: Channels, step: str) -> Bool:
    """On which channels the recording would show a step."""
    event = EVENTS[step]
    notes = s.notes[step]
    is_step = s.named(event.name)
    if event.kind is not None:
        is_step &= s.kind(event.kind)
    if is_step.sum() > len(notes):  # Some do not name their snapshot or their channel.
        return np.full(len(c), False)
    if event.kind is not Kind.RECEIVE:
        return isin(c.columns[event.by], s.process[notes.at])

    # Some programs log only the marker that makes them record their state, or only the others.
    receivers = c[c.marker_sent < UNRECORDED].per("snapshot", "receiver")
    has_all = np.bincount(receivers.of, receivers.facts.marker_received == UNRECORDED) == 0
    complete = len(receivers.where(has_all))
    shows_all = complete > len(s.marked) or not len(notes) or bool(s.trace.run.protocol)
    is_unaware: Bool = (c.receiver_recorded == UNRECORDED) & (RECORD in s.trace.names)
    return isin(c.receiver, s.process) & (shows_all | is_unaware)


def _describe(s: Snapshots, rows: Int64, channel: Channels, step: str, others: int) -> Wait:
    sender = s.names[channel.sender[0]]
    receiver = s.names[channel.receiver[0]]
    due_since = int(rows[channel.columns[DUE_AFTER[step]][0]])
    notes = [(SENTENCES[step].format(p=sender, q=receiver), due_since)]
    if others:
        notes.append((f"A step is also missing on {count(others, 'other channel')}.", NO_EVENT))
    missing = f"Snapshot {snapshot_name(s, int(channel.snapshot[0]))} did not finish"
    return Wait(missing, notes, [receiver], [sender] if EVENTS[step].name == MARKER else [])
