"""Checks that a run follows the Chandy-Lamport algorithm for snapshots of a running system.

A process p records its state, and then sends a *marker* on each outgoing channel before any other
message. A process q records its state on its first marker, unless it already has. For each incoming
channel, it records the messages that arrive between then and that channel's marker.

On a reliable FIFO channel, the marker separates what p sent before recording from what it sent
afterward. So q's state includes nothing that p sent afterward, and each earlier message is in
either q's state or the channel's. That makes the snapshot consistent. This run breaks the rules::

    p: records its state, sends m, sends the marker         m went before the marker
    q: receives m, receives the marker, records its state   so q has m, but p has not sent it

Each rule is checked separately, as are the assumptions about channels, so that a violation names
the step that went wrong. `judge` then checks the resulting global state too.

`s` holds the run's events. `c` has one row per snapshot and channel from p to q, with the position
of each step among its process's events. Most rules just compare positions at one process, so they
need no clocks. The example has ``sender_recorded < further_sent < marker_sent``. A step that is not
in the log has the position `UNRECORDED`, which is greater than all others.

An absent step is not yet a violation, because the log may end mid-snapshot. The step must be
overdue: the process went on without it, the run has ended, or later activity shows that the
snapshot was abandoned. And `forbid`, which reports the rows that break a rule, leaves a case
undecided unless the process would have logged the step named in `absent`.

Read `marker_sending_rule` first. Section numbers refer to Chandy & Lamport 1985, "Distributed
snapshots: determining global states of distributed systems".
"""

from collections.abc import Iterator
from dataclasses import replace

import numpy as np

from tracekit.base.arrays import difference, isin, order_by
from tracekit.checks.rules.rule import Finding, rule
from tracekit.checks.snapshot.channel_states import (
    compare_channel_states,
    compare_channel_sums,
    with_listed_messages,
)
from tracekit.checks.snapshot.global_state import judge, once
from tracekit.checks.snapshot.reading import MARKER, Snapshots
from tracekit.checks.snapshot.skipped import LaterActivity, doubt_skipped, last_marker
from tracekit.checks.snapshot.traffic import UNRECORDED, Channels
from tracekit.checks.snapshot.violations import forbid
from tracekit.execution import Execution


def has_markers(execution: Execution) -> bool:
    """Whether the run takes snapshots with markers."""
    return MARKER in execution.trace.names


@rule(
    Snapshots,
    "snapshot.chandy-lamport",
    "snapshot",
    method="rule by rule",
    applies=has_markers,
    reads=("snapshot.*", "message", "peer"),
)
def chandy_lamport(s: Snapshots) -> Finding:
    """Snapshots with markers follow the algorithm's rules, and record a state the system can have
    been in.
    """
    return judge_markers(s)


def judge_markers(s: Snapshots) -> Finding:
    """Applies all rules to the snapshots that are taken with markers."""
    c = s.channels(s.marked)
    progress = LaterActivity(s, c)
    rules = [
        *once(s, c),
        *marker_sending_rule(s, c, progress),
        *marker_receiving_rule(s, c, progress),
        *reliable_channels(s, c, progress),
        *channel_states(s, c, progress),
    ]
    # Skipped steps only prevent a pass, so they add nothing once a rule is broken. They are still
    # needed if this is one window of a longer run, where a later window has the last word.
    if s.execution.deferred is not None or not any(len(one.broken) for one in rules):
        rules += skipped_steps(s, c, progress)
    return judge(s, c, *rules)


def marker_sending_rule(s: Snapshots, c: Channels, progress: LaterActivity) -> Iterator[Finding]:
    """Section 3: p sends one marker along each channel, after p records its state and before p
    sends further messages along the channel.
    """
    state = c.sender_recorded
    marker = c.marker_sent
    further = c.further_sent
    is_too_late = (further < UNRECORDED) | s.ended | progress.is_abandoned(state)
    yield forbid(
        s,
        c,
        "marker-before-recording",
        "{p} sent the marker of snapshot {s} to {q} before it recorded its own state. "
        "It must record its state first.",
        "sender_recorded marker_sent",
        marker < state,
        absent="sender_recorded",
    )
    yield forbid(
        s,
        c,
        "marker-not-sent",
        "{p} recorded its state for snapshot {s} but sent no marker to {q}. "
        "It must send one along every channel.",
        "sender_recorded further_sent",
        (state < marker) & (marker == UNRECORDED) & is_too_late,
        absent="marker_sent",
    )
    yield forbid(
        s,
        c,
        "message-before-marker",
        "{p} recorded its state for snapshot {s} and sent another message to {q} before the "
        "marker. The marker must go first, because {q} treats earlier messages as sent before the "
        "snapshot.",
        "sender_recorded marker_sent further_sent",
        (state < marker) & (marker < UNRECORDED) & (further < marker),
    )


def marker_receiving_rule(s: Snapshots, c: Channels, progress: LaterActivity) -> Iterator[Finding]:
    """Section 3: if q has not recorded its state when it receives a marker, q records it then.

    It does so before it goes on.
    """
    # Keep the channel on which each process got its first marker of each snapshot.
    c = c[order_by(c.marker_received)].first("snapshot", "receiver")
    state = c.receiver_recorded
    marker = c.marker_received
    further = c.went_on
    did_nothing_more = state == further  # Both are `UNRECORDED`.
    yield forbid(
        s,
        c,
        "recorded-late",
        "{q} received a marker of snapshot {s} and handled other messages before it recorded its "
        "state. A process must record its state on the first marker.",
        "marker_received receiver_recorded went_on",
        (marker < further) & (further < state),
        absent="receiver_recorded",
        subject="receiver",
    )
    yield forbid(
        s,
        c,
        "never-recorded",
        "{q} received a marker of snapshot {s} but never recorded its state. "
        "A process must do so on the first marker.",
        "marker_received",
        (marker < state) & did_nothing_more & (s.ended | progress.is_abandoned(marker)),
        absent="receiver_recorded",
        subject="receiver",
    )


def reliable_channels(s: Snapshots, c: Channels, progress: LaterActivity) -> Iterator[Finding]:
    """Section 2: channels are error-free and deliver messages in the order sent."""
    later = replace(c, went_on=s.traffic.next_received(c, c.marker_sent))
    is_too_late = (later.went_on < UNRECORDED) | progress.is_abandoned(c.marker_sent)
    yield forbid(
        s,
        later,
        "marker-lost",
        "{q} received a message from {p}, but not the marker of snapshot {s} that {p} had sent "
        "before it. The algorithm needs reliable channels.",
        "marker_sent went_on",
        (c.marker_received == UNRECORDED) & is_too_late,
        absent="marker_received",
    )
    c = c[(c.marker_sent < UNRECORDED) & (c.marker_received < UNRECORDED)]
    yield forbid(
        s,
        c,
        "message-lost",
        "{q} received the marker of snapshot {s} from {p}, but not {messages}, "
        "which {p} had sent before it. The algorithm needs reliable channels.",
        "sent marker_sent marker_received",
        s.unreceived_before(c, c.marker_sent),
        by_loss=True,
    )
    yield _forbid_fewer_receipts(s, c)
    yield forbid(
        s,
        c,
        "marker-overtook-message",
        "{q} received the marker of snapshot {s} before {messages}, which {p} had sent earlier. "
        "The algorithm needs FIFO channels.",
        "sent marker_sent received marker_received",
        s.traffic.late(c, c.marker_sent, c.marker_received),
    )
    yield forbid(
        s,
        c,
        "message-overtook-marker",
        "{q} received {messages} before the marker of snapshot {s}, which {p} had sent earlier. "
        "The algorithm needs FIFO channels.",
        "marker_sent sent marker_received received",
        s.traffic.early(c, c.marker_sent, c.marker_received),
    )


def _forbid_fewer_receipts(s: Snapshots, c: Channels) -> Finding:
    """Finds losses among messages that cannot be paired, by counting those before the marker."""
    messages = s.computation
    strays = messages[messages.stray]
    c = c[c.among(strays, "sender", "receiver")]
    c = c[~isin(c.receiver, strays.receiver[strays.sender < 0])]
    sends = messages[~messages.stray & s.shows_receipt]
    sent = s.traffic.count_before(sends, sends.at, c, c.marker_sent)
    received = s.traffic.count_before(messages, messages.received, c, c.marker_received)
    return forbid(
        s,
        c,
        "message-lost",
        "{q} received the marker of snapshot {s} from {p}, but not all the messages that {p} had "
        "sent before it. The algorithm needs reliable FIFO channels.",
        "marker_sent marker_received",
        received < sent,
        certain=False,
    )


def channel_states(s: Snapshots, c: Channels, progress: LaterActivity) -> Iterator[Finding]:
    """Section 3: on the marker, q records the state of the channel. It is empty if q records its
    own state on this marker, else it is what q has received along the channel since then.
    """
    if not s.logs_each_channel:
        return

    # The channel is recorded, and not before its marker. What a collector logs counts as last.
    recorded_at = np.where(s.is_reported(c.channel_recorded), UNRECORDED - 1, c.channel_recorded)
    is_recorded = recorded_at < UNRECORDED
    is_due = (c.receiver_recorded < UNRECORDED) & (c.marker_received < recorded_at)
    yield forbid(
        s,
        c,
        "channel-not-recorded",
        "{q} received the marker of snapshot {s} from {p} but never recorded the state of that "
        "channel.",
        "marker_received",
        is_due & ~is_recorded & (s.ended | progress.is_abandoned(last_marker(c))),
        absent="channel_recorded",
    )
    yield forbid(
        s,
        c,
        "channel-closed-early",
        "{q} recorded the channel from {p} for snapshot {s} before its marker arrived. "
        "Every message that arrives before the marker belongs to the channel's state.",
        "marker_received channel_recorded",
        recorded_at < c.marker_received,
        absent="marker_received",
    )
    yield from _channel_contents(s, c[is_due & is_recorded])


def skipped_steps(s: Snapshots, c: Channels, progress: LaterActivity) -> Iterator[Finding]:
    """Reports as undecided the missing steps that the end of the log does not explain."""
    if not len(progress.finished_states):  # That alone prevents a pass.
        return
    if "snapshot.color" not in s.trace:  # An initiator may have sent no marker at all.
        c += s.channels(difference(s.notes["sender_recorded"].snapshot, s.marked))
    has_stalled = s.has_stalled(c.snapshot) | s.ended

    due_since = {"receiver_recorded": c.marker_received, "marker_sent": c.sender_recorded}
    if s.logs_each_channel:
        due_since["channel_recorded"] = last_marker(c)
    for step, since in due_since.items():
        # A collector logs a channel some time after its receiver has gone on.
        is_collected = step == "channel_recorded" and "snapshot.process" in s.trace
        has_left = progress.finishes_another(since) if is_collected else progress.goes_on(since)
        yield from doubt_skipped(s, c, step, (since < UNRECORDED) & (has_left | has_stalled))
    yield from doubt_skipped(s, c, "marker_received", progress.finishes_another(c.marker_sent))


def _channel_contents(s: Snapshots, c: Channels) -> Iterator[Finding]:
    """Judges what was recorded for channels that were recorded at the right time."""
    # The application's messages were left out on purpose.
    if s.logging.omits_events and not len(s.computation):
        c = c[c.marker_received < c.receiver_recorded]

    gives_only_amount = s.sizes(c.channel_recorded) < 0
    yield from compare_channel_sums(s, c[gives_only_amount])

    listed = with_listed_messages(s, c)
    brought_first_marker = listed.marker_received < listed.receiver_recorded
    yield forbid(
        s,
        listed,
        "first-channel-not-empty",
        "{q} recorded {messages} in the channel from {p} for snapshot {s}. "
        "This channel must be empty, because {q} recorded its own state on the marker from {p}.",
        "marker_received receiver_recorded channel_recorded",
        brought_first_marker & (s.sizes(listed.channel_recorded) > 0),
        names=s.names_in(listed),
    )

    later = listed[listed.marker_received > listed.receiver_recorded]
    yield from compare_channel_states(
        s,
        later,
        s.received_between(later, later.receiver_recorded, later.marker_received),
        "The channel's state consists of the messages that arrive after {q} records its state and "
        "before the marker.",
        "{q} recorded the messages of the channel from {p} for snapshot {s} in a different order "
        "than they arrived.",
    )
