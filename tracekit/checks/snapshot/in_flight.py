"""Compares the recorded states of channels with the cut, whatever the algorithm.

A message is *in flight* if it was sent before its sender recorded its state, and not received
before its receiver did. A channel's state must hold exactly those messages::

    A: sends m1, sends m2, records its state
    B: records its state, receives m1, receives m2      B must record m1 and m2 for the channel

A state is compared by the names that it lists, by its amount, or by both. A state that lacks a
message is a violation only once the channel is *closed*: its marker has arrived, or the log is
declared complete. Until then, the line that records the message may be still to come.

Some differences may only show that states and messages cannot be compared, as when they use other
names. If the snapshots add up to their total, such a state counts as not compared. Otherwise it is
undecided.

Read `judge_channels` first. `c` has one row for each channel state, which may be *pooled*: one
state for all channels to a process.
"""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, isin
from tracekit.base.statements import Statement, Why
from tracekit.checks.rules.answers import MAYBE, NO, YES
from tracekit.checks.rules.rule import Finding, together
from tracekit.checks.snapshot.amounts import MAY_BE_ROUNDED, Amounts
from tracekit.checks.snapshot.channel_states import (
    MAY_LACK_MESSAGE,
    MAY_USE_OTHER_NAMES,
    Differences,
)
from tracekit.checks.snapshot.cuts import are_logged_last, is_like_a_marker, place_channels
from tracekit.checks.snapshot.recorded import EVERY_SENDER, Recorded
from tracekit.checks.snapshot.traffic import UNRECORDED, Channels, Pairs
from tracekit.checks.snapshot.violations import Subject, forbid
from tracekit.trace.schema import Kind

MISSING = "message-missing-in-channel"
PHANTOM = "phantom-message-in-channel"
DEFINITION = (
    "A channel's state consists of the messages that were sent before the sender recorded its "
    "state, and not received before the receiver recorded its own."
)
WITNESS = "sent sender_recorded receiver_recorded channel_recorded received"
MAY_BE_OPEN = Statement(
    Why.EVENTS_MISSING,
    "the log may lack some lines about that channel",
).with_step("describe `receive-marker`, or add --complete")
NEVER_RECEIVED = Statement(
    Why.EVENTS_MISSING,
    "a message in flight is never received, so it may be lost or the log may end too early",
)
MAY_OVERLAP = Statement(
    Why.AMBIGUOUS,
    "snapshots overlap or share an id, so a message may be recorded for another of them",
)
MAY_BE_PRINTED_LATE = Statement(
    Why.AMBIGUOUS,
    "all states are logged after the last message, so they may have been recorded earlier",
).with_step("log each state when it is recorded")
MAY_BE_ELSEWHERE = Statement(
    Why.EVENTS_MISSING,
    "some messages do not show that they go from one recording process to another (peer, message)",
)
INCOMPARABLE = (MAY_USE_OTHER_NAMES, MAY_OVERLAP, MAY_BE_PRINTED_LATE, MAY_BE_ELSEWHERE)
DoubtedCases = tuple[Bool, Statement]
"""The channel states in which something may explain a difference, and what that is."""


def judge_channels(r: Recorded, totals: Finding | None) -> Finding:
    """Finds the channel states that differ from what was in flight.

    totals: the finding about the sums. A snapshot with a wrong sum is not reported again.
    """
    s = r.s
    if not len(r.channel_states) or not len(s.computation) or s.cyclic:
        return Finding(0)
    states = ChannelStates(r, totals or Finding(0))
    findings = [*states.compare_names(), *states.compare_amounts()]
    examined = int((states.is_compared & states.is_used).sum())
    suspected = tuple(violation for finding in findings for violation in finding.suspected)
    return together(r, "channel", *findings, examined=examined, suspected=suspected)


class ChannelStates:
    """The channel states of the snapshots whose cuts are consistent, and what was in flight.

    Attributes
    ----------
    c: one row for each state.
    state, message: the messages in flight, each with the row of the state that must hold it.
    is_closed: whether the state can no longer grow.
    is_whole: whether both ends appear to log all messages.
    is_used: whether the state holds something, or its channel ever carries a message.
    is_compared: whether a comparison has judged the state so far.
    is_optional: by message, whether it seems to be a control message, which no state must hold.
    has_list: whether the state lists its messages, or is empty.
    has_amounts: whether the state and all its messages give their amounts.
    """

    def __init__(self, r: Recorded, totals: Finding) -> None:
        self.s = s = r.s
        self.r = r
        self.has_total = totals.examined > 0
        self.amounts = amounts = r.execution.derive(Amounts)
        messages = s.computation

        channels = _place_states(r, np.array(totals.broken, np.int64))
        _, first, state_of = np.unique(
            channels.channel_recorded, return_index=True, return_inverse=True
        )
        self.c = channels[first]
        channel, self.message = s.in_flight(channels, *s.cut(channels))
        self.state = state_of[channel]
        self.is_compared = np.full(len(first), False)
        if r.is_pooled:
            self.c = replace(self.c, sender_recorded=np.full(len(first), UNRECORDED))

        lacks_marker = self._mark(state_of[channels.marker_received == UNRECORDED])
        self.is_closed = ~lacks_marker | s.gaps.declared_complete
        self.is_whole = ~self._mark(state_of[~s.whole(channels)])

        at = self.c.channel_recorded
        self.recorded = amounts.recorded[0][at]
        is_stated = s.present("snapshot.value")[at]
        has_traffic = self._mark(state_of[channels.among(messages, "sender", "receiver")])
        self.is_used = has_traffic | (s.sizes(at) > 0) | (self.recorded != 0)
        self.has_list = (s.sizes(at) >= 0) | (is_stated & (self.recorded == 0))

        sends_amounts = s.present("snapshot.value")[messages.at].any()
        is_control = is_like_a_marker(s)[messages.at] | sends_amounts
        self.is_optional = is_control & ~amounts.is_carried
        # A negative amount may be the change in the sender's balance.
        is_priced = (amounts.is_carried & (amounts.carried >= 0)) | self.is_optional
        self.has_amounts = is_stated & ~self._mark(self.state[~is_priced[self.message]])

    def compare_names(self) -> Iterator[Finding]:
        """Compares the lists of the states with the names of their messages."""
        s = self.s
        differences = Differences(s, self.c, (self.state, self.message))
        may_use_other_names = differences.may_use_other_names
        # Lists that name no logged message say less than amounts do.
        lists_known_names = s.is_known_name(s.listed_names(self.c.channel_recorded)).any()
        has_other_evidence = self.has_amounts | self.has_total
        chosen = self.has_list & (lists_known_names | ~has_other_evidence)
        self.is_compared |= chosen

        state, message = differences.omitted
        is_required = chosen[state] & ~self.is_optional[message]
        is_received = s.computation.received[message] < UNRECORDED
        lacks_received = self._mark(state[is_required & is_received])
        # Name a message that was never received only if the state lacks no other.
        is_shown = is_required & (is_received | ~lacks_received[state])
        yield self._forbid(
            MISSING,
            "{q} left {messages} out of {channel} for snapshot {s}.",
            (state[is_shown], message[is_shown]),
            (may_use_other_names, MAY_USE_OTHER_NAMES),
            (~lacks_received, NEVER_RECEIVED),
            (~self.is_closed, MAY_BE_OPEN),
        )

        # A listed id proves a phantom by itself if its message is logged outside the channel.
        has_phantom = chosen & differences.has_phantom
        may_be_unlogged = differences.has_unknown_name | ("snapshot.item" in s.trace)
        yield self._forbid(
            PHANTOM,
            "{q} recorded {messages} in {channel} for snapshot {s}, but {they_were} not in flight.",
            has_phantom,
            (may_use_other_names, MAY_USE_OTHER_NAMES),
            (may_be_unlogged & ~self.is_closed, MAY_BE_OPEN),
            (may_be_unlogged & ~self.is_whole, MAY_LACK_MESSAGE),
            names=differences.phantom_names,
        )

        # One report for each state is enough.
        self.has_amounts &= ~(has_phantom | self._mark(state[is_required]))

    def compare_amounts(self) -> Iterator[Finding]:
        """Compares the amounts of the states with the sums of their messages."""
        self.is_compared |= self.has_amounts
        carried = self.amounts.carried[self.message]
        is_received = self.s.computation.received[self.message] < UNRECORDED
        in_flight = np.zeros(len(self.c), np.int64)
        arrived = np.zeros(len(self.c), np.int64)
        np.add.at(in_flight, self.state, carried)
        np.add.at(arrived, self.state, carried * is_received)
        terms = np.bincount(self.state, minlength=len(self.c)) + 1
        is_equal = self.amounts.is_zero(self.recorded - in_flight, terms)
        lacks_arrived = (self.recorded < arrived) & (
            self.amounts.is_zero(self.recorded - arrived, terms) == NO
        )

        is_wrong = self.has_amounts & (is_equal != YES)
        is_short = self.recorded < in_flight
        for anomaly, broken, doubt in (
            (MISSING, is_wrong & is_short, (~lacks_arrived, NEVER_RECEIVED)),
            (PHANTOM, is_wrong & ~is_short, (~self.is_whole, MAY_LACK_MESSAGE)),
        ):
            yield self._forbid(
                anomaly,
                "{q} recorded {recorded} in {channel} for snapshot {s}, "
                "but {in_flight} was in flight.",
                broken,
                (is_equal == MAYBE, Statement(Why.AMBIGUOUS, MAY_BE_ROUNDED)),
                doubt,
                (~self.is_closed, MAY_BE_OPEN),
                amounts={"recorded": self.recorded, "in_flight": in_flight},
            )

    def _forbid(
        self, anomaly: str, sentence: str, broken: Bool | Pairs, *doubts: DoubtedCases, **words: Any
    ) -> Finding:
        """Reports the broken states. One that a doubt covers is only suspected."""
        s = self.s
        channel = "its incoming channels" if self.r.is_pooled else "the channel from {p}"
        subject: Subject = "receiver" if self.r.is_pooled else "channel"
        summary = f"{sentence.replace('{channel}', channel)} {DEFINITION}"
        finding = forbid(
            s, self.c, anomaly, summary, WITNESS, broken, subject=subject, certain=False, **words
        )
        assert finding.describe is not None

        cases = np.array(finding.broken, np.int64)
        for is_explained, why in (*self._doubt_comparison(anomaly), *doubts):
            explained = cases[is_explained[cases]]
            cases = cases[~is_explained[cases]]
            if self.has_total and why in INCOMPARABLE:
                self.is_compared[explained] = False
            elif len(explained):
                suspected = finding.describe(explained[0])
                reason = why.reworded(f"But {why}.").after_finding(suspected.summary)
                finding = replace(finding, reasons=(reason,), suspected=(suspected,))
        return replace(finding, broken=cases.tolist())

    def _doubt_comparison(self, anomaly: str) -> Iterator[DoubtedCases]:
        """Yields the signs that the log does not show what was in flight."""
        r = self.r
        s = self.s
        everywhere = np.full(len(self.c), True)
        if are_logged_last(s, s.notes["sender_recorded"].at):
            yield everywhere, MAY_BE_PRINTED_LATE

        spans_snapshots = np.bincount(self.message)[self.message] > 1
        shares_id = isin(self.c.snapshot, r.id[r.is_reused])
        yield self._mark(self.state[spans_snapshots]) | shares_id, MAY_OVERLAP

        messages = s.computation
        placed = messages[~messages.stray & (messages.receiver >= 0)]
        is_unplaced = s.kind(Kind.SEND, Kind.RECEIVE) & ~s.own
        is_unplaced[concat(placed.at, placed.end)] = False
        # A state that names its sender has no messages from outsiders.
        is_unplaced &= r.is_pooled | concat(r.members, True)[s.peer] & r.members[s.process]
        if anomaly == PHANTOM and is_unplaced.any():
            yield everywhere, MAY_BE_ELSEWHERE

    def _mark(self, states: Int64) -> Bool:
        """Turns row numbers of `c` into a mask."""
        return isin(np.arange(len(self.c)), states)


def _place_states(r: Recorded, skipped_snapshots: Int64) -> Channels:
    """Returns the channels that have a state, in the snapshots that have a consistent cut."""
    s = r.s
    c, number = place_channels(r)

    column = np.full((len(s.names) + 1, len(s.names)), -1)
    column[r.sender, r.receiver] = np.arange(len(r.sender))
    own_column = column[EVERY_SENDER if r.is_pooled else c.sender, c.receiver]
    state_at = np.where(own_column >= 0, r.channel_at[number, own_column], UNRECORDED)

    # What is in flight is not defined for an inconsistent cut, nor for a part of a cut.
    inconsistent = number[s.traffic.early(c, *s.cut(c))[0]]
    is_reported = s.is_reported(r.state_at.ravel()).reshape(r.state_at.shape)
    is_placed = r.has_all_states & ~is_reported.any(axis=1)
    is_judged = is_placed[number]
    is_judged &= ~isin(number, concat(inconsistent, skipped_snapshots))
    return replace(c, at=state_at, channel_recorded=state_at)[is_judged & (state_at < UNRECORDED)]
