"""Snapshots with colored messages. Read this beside Lai & Yang 1987, "On distributed snapshots".

A channel leads from a process p to a process q. A process is white until it records its state, and
red afterward. Snapshots and colors are numbered: a message is red for every snapshot up to its
color.
"""

from collections.abc import Iterator

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, difference, isin, max_by_group
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.base.words import count
from tracekit.checks.rules.rule import Finding, rule
from tracekit.checks.snapshot.channel_states import compare_channel_states, with_listed_messages
from tracekit.checks.snapshot.global_state import judge, once
from tracekit.checks.snapshot.reading import CHANNEL_STATE, RECORD, Snapshots
from tracekit.checks.snapshot.skipped import LaterActivity, doubt_skipped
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
    snapshots = concat(s.notes["sender_recorded"].snapshot, s.notes["channel_recorded"].snapshot)
    if (s.texts("snapshot.id") >= 0).any() or (snapshots < 1).any():
        why = Statement(
            Why.FIELD_MISSING,
            "colors are snapshot numbers, but snapshot.id is not a positive integer",
        )
        return Finding(0, reasons=(why,))
    c = s.channels(difference(snapshots, s.marked))
    rules = *once(s, c), *colors(s), *channel_states(s, c), *_skipped_steps(s, c)
    return judge(s, c, *rules, reasons=[*_not_recorded(s)])


def _skipped_steps(s: Snapshots, c: Channels) -> Iterator[Finding]:
    """Once a later snapshot is finished, only a slow message may still hold up an earlier one."""
    progress = LaterActivity(s, c)
    is_overtaken = progress.finishes_another(c.sender_recorded)
    yield from doubt_skipped(s, c, "receiver_recorded", is_overtaken)
    if not s.logs_each_channel:
        return

    # The slow message may be in flight, or have arrived just before the end.
    messages = s.execution.messages
    receipts = np.flatnonzero(messages.send_of[s.rows] >= 0)
    last = receipts[~progress.goes_on(receipts)]
    was_slow = progress.finishes_another(s.positions[messages.send_of[s.rows[last]]])
    waiting = concat(s.peer[s.positions[messages.undelivered]], s.process[last[was_slow]])
    yield from doubt_skipped(s, c, "channel_recorded", is_overtaken & ~isin(c.receiver, waiting))


def _not_recorded(s: Snapshots) -> Iterator[Statement]:
    if (s.colors < 0).any():
        yield Statement(
            Why.FIELD_MISSING,
            f"{count(int((s.colors < 0).sum()), 'message')} without a color (snapshot.color)",
        )
    yield from s.why_presumed()


@immutable
class Colored(Notes):
    """Messages with the wrong color for a snapshot.

    It also says where their sender and receiver recorded their states.
    """

    sender_recorded: Int64
    receiver_recorded: Int64


def colors(s: Snapshots) -> Iterator[Finding]:
    """A message has its sender's color, and a process turns red before taking a red message."""
    color = s.colors
    sender_color, receiver_color = _colors_at_ends(s)
    yield _forbid_messages(
        s,
        "white-after-recording",
        "{p} sent {messages} to {q} as white, although it had recorded its state for snapshot "
        "{s}. After that it must send only red messages.",
        "sender_recorded sent",
        broken=color < sender_color,
        snapshot=sender_color,
    )
    yield _forbid_messages(
        s,
        "red-before-recording",
        "{p} sent {messages} to {q} as red before it recorded its state for snapshot {s}. "
        "Until then it must send only white messages.",
        "sender_recorded sent",
        broken=color > sender_color,
        snapshot=color,
        absent="sender_recorded",
    )
    yield _forbid_messages(
        s,
        "red-message-taken-white",
        "{q} processed the red {messages} from {p} before it recorded its state for snapshot {s}. "
        "A process must record its state before it processes a red message.",
        "sent receiver_recorded received",
        broken=color > receiver_color,
        snapshot=color,
        absent="receiver_recorded",
    )


def _colors_at_ends(s: Snapshots) -> tuple[Int64, Int64]:
    """For each message, the color of its sender at the send and of its receiver at the receipt.

    An end that cannot be judged gets the color of the message, so that it breaks no rule.
    """
    states = s.notes["sender_recorded"]
    turns_to = max_by_group(s.end_of_state(states.at), states.snapshot, len(s.rows), 0)
    process_color = s.running_max(turns_to)

    messages = s.computation
    color = s.colors
    arrived = messages.received < UNRECORDED
    received_at = np.where(arrived, messages.received, 0)
    sender_color = np.where(messages.stray, color, process_color[messages.at])
    receiver_color = np.where(arrived, process_color[received_at], color)

    deferred = s.execution.deferred
    if deferred is not None:  # A state may be recorded in an earlier or a later window.
        first_snapshot = states.snapshot.min() if len(states) else 0
        is_earlier = color < first_snapshot
        is_deferred = deferred[s.rows[messages.end]]
        sender_color = np.where(is_earlier & (sender_color == 0), color, sender_color)
        receiver_color = np.where(is_earlier | is_deferred, color, receiver_color)
    return sender_color, receiver_color


def _forbid_messages(
    s: Snapshots,
    anomaly: str,
    sentence: str,
    shown: str,
    *,
    broken: Bool,
    snapshot: Int64,
    absent: str = "",
) -> Finding:
    """Like `forbid`, but `broken` and `snapshot` have one entry for each message."""
    messages = s.computation
    is_complete = (s.colors >= 0) & (messages.sender >= 0) & (messages.receiver >= 0)
    wrong = np.flatnonzero(broken & is_complete)
    notes = Notes(
        messages.at[wrong], snapshot[wrong], messages.sender[wrong], messages.receiver[wrong]
    )
    cases = Colored(
        **notes.columns,
        sender_recorded=s.first_position(notes, "sender_recorded"),
        receiver_recorded=s.first_position(notes, "receiver_recorded"),
    )
    return forbid(s, cases, anomaly, sentence, shown, (np.arange(len(cases)), wrong), absent=absent)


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
    yield from compare_channel_states(
        s,
        c,
        s.in_flight(c, *s.cut(c)),
        "The channel's state consists of the messages that {p} sent before recording its state "
        "and {q} had not received before recording its own.",
    )
