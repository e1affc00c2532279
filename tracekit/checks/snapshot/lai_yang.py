"""Snapshots with colored messages. Read this beside Lai & Yang 1987, "On distributed snapshots".

A channel leads from a process p to a process q. A process is white until it records its state, and
red afterward. Snapshots and colors are numbered: a message is red for every snapshot up to its
color.
"""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

from tracekit.base.arrays import Bool, Int64, difference
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.base.words import count
from tracekit.checks.rules.rule import Finding, rule
from tracekit.checks.snapshot.channel_states import compare_channel_states, with_listed_messages
from tracekit.checks.snapshot.global_state import judge, once
from tracekit.checks.snapshot.reading import CHANNEL_STATE, RECORD, Snapshots
from tracekit.checks.snapshot.traffic import UNRECORDED, Channels, Notes
from tracekit.checks.snapshot.violations import forbid
from tracekit.execution import Execution


def has_colors(execution: Execution) -> bool:
    """Whether the run takes snapshots with colored messages."""
    return (
        bool(execution.trace.names & {RECORD, CHANNEL_STATE})
        and "snapshot.color" in execution.trace
    )


@rule(
    Snapshots,
    "snapshot.lai-yang",
    "snapshot",
    method="rule by rule",
    applies=has_colors,
    reads=("snapshot.*", "message", "peer"),
)
def lai_yang(s: Snapshots) -> Finding:
    """Snapshots with colored messages follow the algorithm's rules, and record a state the system
    can have been in.
    """
    return judge_colors(s)


def judge_colors(s: Snapshots) -> Finding:
    """Applies all rules to the snapshots that are taken without markers."""
    snapshots = np.append(s.notes["sender_recorded"].snapshot, s.notes["channel_recorded"].snapshot)
    if (s.texts("snapshot.id") >= 0).any() or (snapshots < 1).any():
        why = Statement(
            Why.FIELD_MISSING,
            "colors are snapshot numbers, but snapshot.id is not a positive integer",
        )
        return Finding(0, reasons=(why,))
    c = s.channels(difference(snapshots, s.marked))
    rules = *once(s, c), *colors(s), *channel_states(s, c)
    return judge(s, c, *rules, reasons=[*_not_recorded(s)])


def _not_recorded(s: Snapshots) -> Iterator[Statement]:
    if (s.colors < 0).any():
        yield Statement(
            Why.FIELD_MISSING,
            f"{count(int((s.colors < 0).sum()), 'message')} without a color (snapshot.color)",
        )
    yield from s.why_presumed()


@immutable
class Colored(Notes):
    """Messages with the wrong color for a snapshot, and where their sender and receiver recorded
    their states.
    """

    sender_recorded: Int64
    receiver_recorded: Int64


def colors(s: Snapshots) -> Iterator[Finding]:
    """A message has the color of its sender, and a process turns red before it takes a red
    message.
    """
    states = s.notes["sender_recorded"]
    sent = s.computation
    color = s.colors
    turned = np.zeros(len(s.rows), np.int64)
    np.maximum.at(turned, s.end_of_state(states.at), states.snapshot)
    process = s.running_max(turned)
    arrived = sent.received < UNRECORDED
    sender = np.where(sent.stray, color, process[sent.at])
    receiver = np.where(arrived, process[np.where(arrived, sent.received, 0)], color)
    deferred = s.execution.deferred
    if deferred is not None:  # A state may be recorded in an earlier or a later window.
        earlier = color < (states.snapshot.min() if len(states) else 0)
        sender = np.where(earlier & (sender == 0), color, sender)
        receiver = np.where(earlier | deferred[s.rows[sent.end]], color, receiver)

    def rule(
        anomaly: str, broken: Bool, snapshot: Int64, sentence: str, shown: str, absent: str = ""
    ) -> Finding:
        number = np.flatnonzero(broken & (color >= 0) & (sent.sender >= 0) & (sent.receiver >= 0))
        notes = Notes(sent.at[number], snapshot[number], sent.sender[number], sent.receiver[number])
        recorded = (
            s.first_position(notes, end) for end in ("sender_recorded", "receiver_recorded")
        )
        c = Colored(notes.at, notes.snapshot, notes.sender, notes.receiver, *recorded)
        return forbid(s, c, anomaly, sentence, shown, (np.arange(len(c)), number), absent=absent)

    yield rule(
        "white-after-recording",
        color < sender,
        sender,
        "{p} sent {messages} to {q} as white, although it had recorded its state for snapshot "
        "{s}. After that it must send only red messages.",
        "sender_recorded sent",
    )
    yield rule(
        "red-before-recording",
        color > sender,
        color,
        "{p} sent {messages} to {q} as red before it recorded its state for snapshot {s}. "
        "Until then it must send only white messages.",
        "sender_recorded sent",
        absent="sender_recorded",
    )
    yield rule(
        "red-message-taken-white",
        color > receiver,
        color,
        "{q} processed the red {messages} from {p} before it recorded its state for snapshot {s}. "
        "A process must record its state before it processes a red message.",
        "sent receiver_recorded received",
        absent="receiver_recorded",
    )


def channel_states(s: Snapshots, c: Channels) -> Iterator[Finding]:
    """A channel's state is the white messages that q had not received when it turned red."""
    c = c[(c.sender_recorded < UNRECORDED) & (c.receiver_recorded < UNRECORDED)]
    yield forbid(
        s,
        c,
        "channel-not-recorded",
        "{q} never recorded the channel from {p} for snapshot {s}.",
        "receiver_recorded",
        (c.channel_recorded == UNRECORDED) & s.ended,
        absent="channel_recorded",
    )
    c = with_listed_messages(s, c)
    sender, receiver = s.cut(c)
    late = s.traffic.late(c, sender, receiver)
    lost = s.unreceived_before(c, sender)
    yield from compare_channel_states(
        s,
        c,
        (np.append(late[0], lost[0]), np.append(late[1], lost[1])),
        "The channel's state consists of the messages that {p} sent before recording its state "
        "and {q} had not received before recording its own.",
    )
