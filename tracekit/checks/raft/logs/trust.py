"""Decides where a Raft log that was rebuilt from recorded changes can be trusted.

If a server stores an entry without recording it, the rebuilt log is too short, and a rule might
accuse the server of lacking that entry. But later events say something about the log too, so the
next one that does is used as a cross-check. Suppose that the rebuilt log has entries 1 and 2::

    the server's next event about its log   conclusion
    appends at index 3                      confirmed: the log did end at 2
    appends at index 5                      refuted: entries 3 and 4 were never recorded
    applies entry 4                         refuted, for the same reason
    overwrites index 2, or there is none    no evidence

The log is `sure` if it is confirmed. Without evidence, it is sure only if the server records its
log changes and the log is not *stale*, meaning that entries may have arrived unrecorded. Rules
treat a missing entry as a violation only where the log is sure, so doubt leads to UNKNOWN.

A commit index beyond the end of the log has two explanations. Usually the recording lags and logs
the entries later, so we distrust the rebuilt log (`ahead`, `lag`). But if the event shows the
server's whole state, or a complete recording never shows the entries, the server may have committed
too early. Then we distrust the commit index instead (`is_premature`).

Arrays have one value per *position*, which is the index of an event, with each server's events
adjacent and in order. Read `TrustedLogs.sure` first, and then `_next_confirmation`.
"""

from functools import cached_property

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, factorize
from tracekit.base.packed import packed_property
from tracekit.base.statements import Assumed, Statement
from tracekit.checks.raft.logs.recording import MAX_INDEX
from tracekit.checks.raft.logs.tree import Changes, EntryTree
from tracekit.checks.raft.observed import OBSERVED
from tracekit.checks.raft.state import CARRY_ENTRIES
from tracekit.trace.schema import Kind

_NO_MENTION = -2
"""In place of a confirmation: the event is not about the log at all."""


class TrustedLogs(EntryTree):
    """The rebuilt logs, compared with what other events say about them."""

    @cached_property
    def _next_confirmation(self) -> Int64:
        """By position, whether the next event that mentions the log confirms it as rebuilt.

        The value is 1 for yes, -1 for no, and 0 if it does not say.

        An event refutes the log itself if it commits or applies entries that the rebuilt log lacks.
        """
        raft = self.raft
        count = len(self.log)

        # Note what each event says about the log before it. A stated end that does not fit the log
        # is among the changes, which overwrite the 1.
        confirms = np.full(count, _NO_MENTION, np.int8)
        confirms[self.recording.ends[0] >= 0] = 1
        confirms[self.changes.at] = self.changes.agrees
        lacking = self.ahead | (
            (self.log >= 0) & (raft.numbers("raft.apply_index") > self.index_of(self.log))
        )
        lacking &= ~self.is_premature

        # Entries that arrive at an event which states the end of the stored log were not there
        # before.
        arriving = (
            raft.named(*CARRY_ENTRIES) & raft.kind(Kind.RECEIVE) & (self.recording.ends[0] >= 0)
        )
        confirms[lacking & ~arriving] = -1

        # Find the next mention after each position, with a running minimum from the right.
        mentions = np.where(confirms > _NO_MENTION, np.arange(count, dtype=raft.narrow), count)
        next_mention = np.full(count, count, raft.narrow)
        next_mention[:-1] = np.minimum.accumulate(mentions[:0:-1])[::-1]
        at = np.minimum(next_mention, count - 1)
        is_same_server = (next_mention < count) & (raft.process[at] == raft.process)
        confirmation = np.where(is_same_server, confirms[at], 0)

        # A log that was seen to lack entries stays refuted until it changes.
        still_lacking = raft.carry_forward(lacking.astype(np.int8), lacking | self.changed) > 0
        confirmed: Int64 = np.where(still_lacking, -1, confirmation)
        return confirmed

    @cached_property
    def sure(self) -> Bool:
        """By position, whether the log was as rebuilt.

        Only then does a missing entry mean anything.
        """
        sure: Bool = (self._next_confirmation > 0) | (
            (self._next_confirmation == 0) & self.recording.records & ~self.recording.stale
        )
        return sure

    @cached_property
    def settled(self) -> Bool:
        """By position, whether the log also stayed as rebuilt until the process's next event.

        If there is no next event, it must have stayed so until the process's end.
        """
        may_omit_receipts = self.recording.receipts_unrecorded_from <= len(self.log)
        may_go_on = may_omit_receipts | self.raft.assumed_whole.may_end_early
        is_last = concat(self.raft.first[1:], True)
        stale = np.where(
            is_last, may_go_on[self.raft.process], concat(self.recording.stale[1:], True)
        )
        settled: Bool = (self._next_confirmation > 0) | (
            (self._next_confirmation == 0) & self.recording.records & ~stale
        )
        return settled

    def is_refuted(self, at: Int64) -> Bool:
        """Whether an event refutes the rebuilt log, although its process records changes."""
        refuted: Bool = (self._next_confirmation[at] < 0) & self.recording.records[at]
        return refuted

    def kept(self, at: Int64) -> Bool:
        """Whether the log was as rebuilt both before and after each of these changes."""
        return self.sure[at - 1] & self.sure[at]

    def may_be_unfinished(self, changes: Changes) -> Bool:
        """Which truncations may have been followed by appends after the recording ended."""
        raft = self.raft
        policy = raft.assumed_whole
        server = raft.process[changes.at]
        is_cut = policy.may_end_early[server] | raft.trace.has_other_parts

        # Where servers are seen to put back what they remove, a recording may well end in between.
        is_restored = (self.changes.until > self.changes.at) & (self.changes.replaced == 0)
        is_cut |= raft.sections.having(self.changes.at[is_restored])[raft.sections.of(changes.at)]

        is_part_of_step = raft.kind(Kind.INTERNAL) & ~raft.flags("raft.observed")
        ends_log = (changes.until == policy.last[server]) & is_part_of_step[changes.until]
        is_unfinished: Bool = (changes.listed == 0) & ends_log & is_cut
        return is_unfinished

    # The end of each log

    @cached_property
    def ends_there(self) -> Bool:
        """By position, whether `last_index` and `last_term` can be trusted."""
        there: Bool = self.recording.states_end | self.changed | self.sure
        return there

    @packed_property
    def last_index(self) -> Int64:
        """The index of the last entry as recorded, else as rebuilt; -1 if unknown."""
        recorded = self.recording.ends[0]
        known = (recorded >= 0) | self.changed
        return self.raft.carry_forward(
            np.where(recorded >= 0, recorded, self.index_of(self.log)), known
        )

    @packed_property
    def last_term(self) -> Int64:
        """The term of the last entry; 0 for an empty log, -1 if unknown."""
        recorded = self.recording.ends[1]
        index = self.last_index
        rebuilt = np.where(self.index_of(self.log) == index, self.term_of(self.log), -1)
        known = (recorded >= 0) | self.changed | (index != self.raft.before(index))
        return self.raft.carry_forward(
            np.where(recorded >= 0, recorded, np.where(index == 0, 0, rebuilt)), known
        )

    @cached_property
    def still_leads(self) -> Bool:
        """Like `ServerStates.still_leads`, but also uses the logs.

        It is false where an entry or a message of a later term shows that the leader had stepped
        down.
        """
        raft = self.raft
        accepts_term = self.changed | (
            raft.named("raft.request_vote_response") & raft.kind(Kind.SEND)
        )
        is_later = accepts_term & (raft.numbers("raft.message_term") > raft.term)
        states_term = raft.present("raft.term")
        has_left = raft.carry_forward((~states_term).astype(np.int8), is_later | states_term) > 0
        return raft.still_leads & (self.last_term <= raft.term) & ~has_left

    # Commit indexes beyond the end of a log

    @cached_property
    def _overshoots(self) -> Bool:
        """Where the commit index rises past the log's end, which Raft's own state never allows."""
        commit = self.raft.commit
        rises = (commit > self.raft.before(commit)) & ~self.raft.restart
        return rises & (self.log >= 0) & (commit > self.index_of(self.log))

    @cached_property
    def unfilled(self) -> Bool:
        """Where a fully recorded server commits entries that its log lacks, then and ever after."""
        raft = self.raft
        shows_log = raft.flags(OBSERVED) | self.recording.prints_log
        unfilled = self._overshoots & (shows_log | raft.gaps.declared_complete)
        if not unfilled.any():
            return unfilled

        # Find the greatest length that each log reaches from here on, taking an unknown log to be
        # long enough. The offset keeps the running maximum from crossing between servers.
        length = self.index_of(self.log).astype(np.int64)
        lengths, rank = factorize(np.where(length < 0, MAX_INDEX, length))
        offset = -raft.process * len(lengths)
        longest_from_here = lengths[np.maximum.accumulate((offset + rank)[::-1])[::-1] - offset]
        unfilled &= longest_from_here < raft.commit
        return unfilled

    @cached_property
    def is_premature(self) -> Bool:
        """By position, whether the commit index is past the end of a log that is known to be right.

        It then says nothing about the entries, until it or the log changes.
        """
        raft = self.raft
        if not self._overshoots.any():
            return self._overshoots
        begins = self._overshoots & raft.flags(OBSERVED)

        # The recording is at fault if the entry comes late, or if a leader seems to lack it. And a
        # server that never shows an entry may not record its log at all.
        shows_log = raft.shows_in_run(lambda view: view.numbers("raft.log_from") >= 1)
        blames_recording = self._overshoots & (
            ~self.unfilled | raft.leads | ~shows_log[raft.process]
        )
        if not raft.sections.any(blames_recording) and not raft.trace.has_other_parts:
            begins |= self.unfilled & ~self.recording.prints_log
        ends = (self.log != raft.before(self.log)) | (raft.commit != raft.before(raft.commit))
        return raft.carry_forward(begins.astype(np.int8), ends) > 0

    @property
    def commit(self) -> Int64:
        """By position, the commit index; -1 where it is unknown or premature."""
        return np.where(self.is_premature, -1, self.raft.commit)

    @property
    def ahead(self) -> Bool:
        """Where a commit shows that the log has more entries than are recorded so far."""
        return self._overshoots & ~self.is_premature & ~self.recording.prints_log

    @cached_property
    def lag(self) -> bool:
        """Whether log changes are recorded late, as when programs log them once they are on disk.

        An entry at or below the commit index may then be an old one that the next change replaces,
        so a commit only counts from that change on.
        """
        return self.raft.sections.any(self.ahead)

    @property
    def rests_on(self) -> tuple[Statement, ...]:
        """The assumptions behind a verdict about committed entries."""
        sentence = (
            "commit indexes run ahead of the recorded logs, so a commit counts only from the next "
            "log change"
        )
        return (Statement(Assumed.CONVENTION, sentence),) if self.lag else ()
