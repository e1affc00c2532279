"""The policy under which a log is whole unless something shows otherwise.

`gaps` compares it with the other one.

A log that may end early, as after a kill, casts doubt only on what could have followed its last
line. So a rule says which part of a log it relies on:

- For what a process did before one of its own events, it asks for `AssumedWhole.intact`, `records`
  or `records_receipts`.
- For what it did before an event of another process, it also asks for `AssumedWhole.reaches`.
- For what it never did, it asks for `AssumedWhole.processes`.
"""

from functools import cached_property
from typing import Protocol

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, factorize, isin, mask_of, max_by_group, unique
from tracekit.checks.rules.gaps import Gaps, are_among, pair_codes
from tracekit.checks.rules.sections import sections_of
from tracekit.execution import Execution
from tracekit.trace.schema import Kind


class Events(Protocol):
    """The part of a `Timeline` that `AssumedWhole` reads. Each member is described there."""

    execution: Execution
    rows: Int64
    process: Int64
    first: Bool

    @cached_property
    def names(self) -> tuple[str, ...]:
        """The names of all processes."""

    @cached_property
    def peer(self) -> Int64:
        """The process at the other end of each message."""

    @cached_property
    def time_rank(self) -> Int64:
        """Each event's rank in real time, or an empty array."""

    def texts(self, column: str) -> Int64:
        """A column of strings as codes."""

    def named(self, *names: str) -> Bool:
        """Which events have one of these names."""

    def kind(self, *kinds: Kind) -> Bool:
        """Which events have one of these kinds."""

    def shows(self, events: Bool) -> Bool:
        """Which processes have one of these events."""


class AssumedWhole:
    """The bold policy: a log is whole unless something shows that it is not.

    Get it as `Timeline.assumed_whole`.

    It decides more, because few recordings declare their coverage. But it cannot see a log that was
    cut at either end without notice, so a rule that uses it needs other evidence against that, such
    as `Timeline.starts_with`.

    Every array has one entry for each of `Timeline.names`.
    """

    def __init__(self, timeline: Events) -> None:
        self.timeline = timeline
        self.execution = timeline.execution
        self.gaps = timeline.execution.derive(Gaps)
        self.sections = self.execution.derive(sections_of)

    @cached_property
    def intact(self) -> Bool:
        """Processes that have events, with no sign that one before their last is missing."""
        timeline = self.timeline
        suspect = are_among(timeline.names, self.gaps.late_starts) | self.lost_sends
        return timeline.shows(timeline.first) & ~suspect

    @cached_property
    def processes(self) -> Bool:
        """Processes that are `intact`, and of which nothing shows that their end is missing."""
        return self.intact & ~self.may_end_early

    @cached_property
    def may_end_early(self) -> Bool:
        """Processes whose last events may be missing although later events of others are there."""
        return are_among(self.timeline.names, self.gaps.early_ends) | (
            self.gaps.cut_file is not None
        )

    def reaches(self, process: Int64, at: Int64) -> Bool:
        """Whether each process's log reaches an event.

        If so, nothing after its last line came before the event.
        """
        process, at = np.broadcast_arrays(process, at)
        reaches: Bool = ~self.may_end_early[process]
        reaches[~reaches] = self.goes_past(process[~reaches], at[~reaches])
        return reaches

    def goes_past(self, process: Int64, at: Int64) -> Bool:
        """Whether each process's last line is known not to precede an event.

        Messages or a single clock may show that.
        """
        process, at = np.broadcast_arrays(process, at)
        timeline = self.timeline
        last = self.last[process]
        goes_past: Bool = timeline.process[at] == process
        elsewhere = ~goes_past & (last >= 0)
        if elsewhere.any():
            event = at[elsewhere]
            last_line = last[elsewhere]
            is_later = self.execution.happens_before.surely_precedes(
                timeline.rows[event], timeline.rows[last_line]
            )
            if len(timeline.time_rank):
                is_later |= timeline.time_rank[event] < timeline.time_rank[last_line]
            goes_past[elsewhere] = is_later
        return goes_past

    @cached_property
    def last(self) -> Int64:
        """The position of each process's last line; -1 if it has none."""
        starts = self.execution.program_order.starts
        last = np.full(len(self.timeline.names), -1)
        last[: len(starts) - 1] = np.where(np.diff(starts) > 0, starts[1:] - 1, -1)
        return last

    @cached_property
    def _orphans(self) -> Bool:
        """By position, the receives whose sender is known and whose send is not recorded."""
        orphans = mask_of(self.execution.messages.orphans, len(self.timeline.rows))
        with_sender: Bool = orphans[self.timeline.rows] & (self.timeline.peer >= 0)
        return with_sender

    @cached_property
    def sent_after_end(self) -> Bool:
        """By position, the receives whose send is missing because the sender's log had ended.

        That takes a log that may end early and has no room for the send anywhere else.
        """
        timeline = self.timeline
        trace = self.execution.trace
        after_end = np.zeros(len(timeline.rows), np.bool_)
        # In a part of a run, the send may be in an earlier part.
        if trace.outline or not self.may_end_early.any():
            return after_end
        at = np.flatnonzero(self._orphans)
        sender = timeline.peer[at]
        may_follow = (
            self.may_end_early[sender] & (self.last[sender] >= 0) & ~self.goes_past(sender, at)
        )
        has_no_room = self._is_numbered_from_start[sender] | self._follows_all_matched(at)
        after_end[at[may_follow & has_no_room]] = True
        return after_end

    @cached_property
    def _is_numbered_from_start(self) -> Bool:
        """Processes whose `seq` is recorded and leaves nothing out."""
        timeline = self.timeline
        trace = self.execution.trace
        last_row = timeline.rows[self.last]
        counts_all: Bool = trace.seq[last_row] == self.execution.program_order.index[last_row]
        return counts_all & (self.last >= 0) & trace.numbered

    def _follows_all_matched(self, at: Int64) -> Bool:
        """Whether each receive follows all matched ones from its sender, of which there are some.

        A receive is matched if its send is recorded.
        """
        timeline = self.timeline
        matched = np.flatnonzero(self.execution.messages.send_of[timeline.rows] >= 0)
        receives = concat(at, matched)
        channels, channel = factorize(
            pair_codes(timeline.peer[receives], timeline.process[receives])
        )
        last_matched = max_by_group(channel[len(at) :], matched, len(channels), -1)
        latest = last_matched[channel[: len(at)]]
        return (latest >= 0) & (latest < at)

    @cached_property
    def lost_sends(self) -> Bool:
        """Processes that lack a send before their last line but record others of that name.

        They may lack more.
        """
        timeline = self.timeline
        name = timeline.texts("name")
        lost = self._orphans & ~self.sent_after_end
        sent = timeline.kind(Kind.SEND)
        sender = timeline.peer[lost]
        records_others = isin(
            pair_codes(sender, name[lost]), pair_codes(timeline.process[sent], name[sent])
        )
        return isin(np.arange(len(timeline.names)), sender[records_others])

    def records(self, events: Bool) -> Bool:
        """Processes that are `intact` and have one of these events, and so record that sort.

        A process that is declared to leave out nothing counts if any process has one.
        """
        shows = self.timeline.shows(events)
        if self.gaps.declared_all and self.sections.any(events):
            shows = shows | are_among(self.timeline.names, self.gaps.declared_all)
        return self.intact & shows

    def records_receipts(self, message: str, response: str = "") -> Bool:
        """Processes that appear to record every receipt of messages with this name.

        This holds up to their last line.
        """
        return self.intact & (
            self.receipts_unrecorded_from(message, response) > len(self.timeline.rows)
        )

    def receipts_unrecorded_from(self, message: str, response: str = "") -> Int64:
        """The position from which each process may have received such messages without a record.

        It lies beyond the end of the timeline if the process records some receipts, if no such
        message was sent to it, or if it never sends the `response` that a receipt would cause.
        """
        timeline = self.timeline
        processes = np.arange(len(self.timeline.names))
        process = timeline.process
        peer = timeline.peer
        sends = timeline.kind(Kind.SEND)
        receives = timeline.kind(Kind.RECEIVE)
        named = timeline.named(message)
        positions = np.full(len(processes), len(timeline.rows) + 1)
        sent = named & sends
        received = named & receives
        if not self.sections.any(sent | received):
            return positions
        unrecorded = ~isin(processes, process[received])
        if self.gaps.declared_all and self.sections.any(received):
            unrecorded &= ~are_among(timeline.names, self.gaps.declared_all)
        responses = timeline.named(response)
        if self.sections.any(responses) and not self.sections.any(
            responses & receives & (peer < 0)
        ):
            unrecorded &= isin(
                processes, concat(process[responses & sends], peer[responses & receives])
            )
        # A send that is not recorded, or that names no receiver, may have gone to anyone at any
        # time.
        senders = unique(process[sent])
        receivers = unique(peer[sent])
        send_at = np.flatnonzero(sent)
        receive_at = np.flatnonzero(received)
        unclear_sends = send_at[(peer[send_at] < 0) | ~self.processes[process[send_at]]]
        unclear_receives = receive_at[~isin(peer[receive_at], senders)]
        # Such a send may follow any of these.
        open_ends = self.last[self.may_end_early & (self.last >= 0)]
        unclear = np.concatenate([unclear_sends, unclear_receives, open_ends])
        if not self.sections.any(send_at) or self.sections.any(unclear):
            return np.where(unrecorded, 0, positions)

        # Otherwise a receipt cannot precede what the first sends knew about the receiver.
        has_log = receivers < len(self.execution.trace.processes)
        for receiver in receivers[unrecorded[receivers] & has_log]:
            to_receiver = np.flatnonzero(sent & (peer == receiver))
            first_sends = to_receiver[np.unique(process[to_receiver], return_index=True)[1]]
            frontiers = self.execution.happens_before.frontiers(timeline.rows[first_sends])
            earlier = frontiers[:, receiver].min()
            positions[receiver] = self.execution.program_order.starts[receiver] + earlier
        return positions
