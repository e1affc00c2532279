"""What came before an event, as far as the recording shows: by messages, else by one recorder's total order."""

from __future__ import annotations

from collections.abc import Mapping
from functools import cached_property
from itertools import pairwise

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin
from tracekit.rules.answers import NO, YES, Answers, unless
from tracekit.rules.facts import Facts
from tracekit.rules.timeline import Timeline
from tracekit.trace.schema import Kind


class Past:
    """The order that decides what a process could know.

    Parameters
    ----------
    timeline: the events.
    members: processes whose receipts matter.
    answers: by request, the message from which its sender learns something.
    messages_only: whether one recorder's order never counts, as what a process could know it has from messages alone.
    left_out: whether the requests were evidently sent, although none is recorded.

    Attributes
    ----------
    by_messages: whether happens-before decides; else the column `index` does.
    whole: whether no missing message could add to it.
    unheard: answers that somebody must have received, and of which no receipt is recorded anywhere.
    receipts_unrecorded_from: shape (names,), see `AssumedWhole.receipts_unrecorded_from`, for all
        answers: from there on, what was before a process's
        events is judged by the total order where there is one.
    reason: why there is no order at all; empty where there is one.
    """

    def __init__(
        self,
        timeline: Timeline,
        members: Int64,
        answers: Mapping[str, str],
        messages_only: bool = False,
        left_out: bool = False,
    ) -> None:
        self.timeline = timeline
        messages = timeline.execution.messages
        receives = timeline.rows[timeline.kind(Kind.RECEIVE) & isin(timeline.process, members)]
        matched = messages.send_of[receives] >= 0
        unheard = tuple(answer for request, answer in answers.items() if self._is_unheard(request, answer))
        sound = bool(len(receives) and matched.all() and not len(messages.uncertain))
        sound &= not left_out and not len(timeline.execution.happens_before.unordered)
        self.by_messages = messages_only or (sound and not unheard) or not timeline.one_recorder
        alone = self.by_messages and not matched.any() and len(members) <= 1
        self.whole = sound or alone or not self.by_messages
        self.unheard = unheard if self.by_messages and not alone else ()
        never = np.where(timeline.assumed_whole.processes, len(timeline.rows) + 1, 0)
        self.receipts_unrecorded_from = np.minimum.reduce(
            [never, *(timeline.assumed_whole.receipts_unrecorded_from(answer) for answer in answers.values())]
        )
        self.reason = ""
        if not self.whole and left_out:
            self.reason = f"{next(iter(answers))} is not recorded, nor is a total order (index)"
        elif not self.whole and not matched.any():
            self.reason = "no message could be matched (message), and no total order (index) is recorded"

    def _is_unheard(self, request: str, answer: str) -> bool:
        received = self.timeline.kind(Kind.RECEIVE)
        asked = answer in self.timeline.trace.names or bool((self.timeline.named(request) & received).any())
        return asked and not (self.timeline.named(answer) & received).any()

    @property
    def method(self) -> str:
        """For people."""
        return "by happens-before" if self.by_messages else "by the recorder's total order"

    @property
    def rests_on(self) -> tuple[str, ...]:
        """What a verdict supposes; nothing where happens-before decides."""
        return () if self.by_messages else ("order: one recorder's total order (index)",)

    @property
    def missing(self) -> str:
        """What to add to a reason for an undecided case; empty where answers are recorded."""
        return f"; nor are receipts of answers ({', '.join(self.unheard)})" if self.unheard else ""

    @cached_property
    def _index(self) -> Int64:
        return self.timeline.numbers("index")

    def until(self, at: Int64) -> Int64:
        """Shape (cases, processes): the place behind each process's last event that is before an event, or is it."""
        timeline, starts = self.timeline, self.timeline.execution.program_order.starts
        until = np.empty((len(at), len(starts) - 1), np.int64)
        indexed = self._by_index(at)
        until[~indexed] = starts[:-1] + timeline.execution.happens_before.frontiers(timeline.rows[at[~indexed]])
        for process, (start, end) in enumerate(pairwise(starts)):
            behind = np.searchsorted(self._index[start:end], self._index[at[indexed]], side="right")
            until[indexed, process] = start + behind
        return until

    def _by_index(self, at: Int64) -> Bool:
        """Which events' pasts the total order decides."""
        if not self.by_messages:
            return np.ones(len(at), np.bool_)
        deaf = self._deaf(at)
        return deaf if deaf.any() and self.timeline.one_recorder else np.zeros(len(at), np.bool_)

    def _deaf(self, at: Int64) -> Bool:
        deaf: Bool = at >= self.receipts_unrecorded_from[self.timeline.process[at]]
        return deaf

    def includes(self, events: Int64, at: int) -> Bool:
        """Which of some events are before one, or are it."""
        found: Bool = events < self.until(np.array([at]))[0][self.timeline.process[events]]
        return found

    def precedes(self, first: Int64, second: Int64) -> Bool:
        """Whether events are before others, or the same, pair by pair."""
        rows, indexed = self.timeline.rows, self._by_index(second)
        before: Bool = self.timeline.execution.happens_before.precedes(rows[first], rows[second]) & ~indexed
        before |= first == second
        if indexed.any():
            before[indexed] |= self._index[first[indexed]] <= self._index[second[indexed]]
        return before

    def did(self, cases: Facts, facts: Facts, *on: str, **renamed: str) -> Answers:
        """Whether some fact that agrees with a case in some columns (see `Facts.joined`) was there before it."""
        answers = np.full(len(cases), NO)
        case, fact = cases.joined(facts, *on, **renamed)
        answers[case[self.precedes(facts.at[fact], cases.at[case])]] = YES
        return answers

    def who_did(self, cases: Facts, facts: Facts, who: str, *on: str, **renamed: str) -> Answers:
        """Shape (cases, names): the same, by the process that the column `who` of the facts names."""
        answers = np.full((len(cases), len(self.timeline.names)), NO)
        case, fact = cases.joined(facts, *on, **renamed)
        before = self.precedes(facts.at[fact], cases.at[case])
        answers[case[before], facts.columns[who][fact[before]]] = YES
        return answers

    def allow_for_gaps(self, answers: Answers, at: Int64) -> Answers:
        """What messages that were not recorded might have told, may have been known. at: each answer's event."""
        missed = self._deaf(at) & ~self._by_index(at)
        return unless(missed | (not self.whole) | bool(self.unheard), answers)
