r"""What a process could have known at an event: the events in its past.

Take a candidate c that asks a and b for their votes. Time runs to the right, and the numbers are
the order in which one recorder saw the events (the column `index`)::

    a         1 ask ---- 2 vote
             /                 \
    c   0 ask                   5 vote ---- 6 lead
             \
    b         3 ask ---- 4 vote (never arrives)

Both votes were cast before c took the lead at 6, but only one reached c. The past of 6 is 0, 1, 2,
5 and 6 itself. Asked who voted before it, `Past.who_did` answers YES for a and NO for b.

Now suppose that no process records receiving a vote, so 5 is gone. Happens-before would leave only
0 in the past of 6 and blame c for leading without votes. `Past` notices that the responses are
missing and falls back on the recorder's order, which gives YES for both a and b. If there is no
`index` either, both are NO, and `Past.assuming_whole` turns that into MAYBE.
"""

from collections.abc import Mapping
from functools import cached_property
from itertools import pairwise

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin
from tracekit.base.statements import Assumed, Key, Statement, Why, plain_of
from tracekit.checks.rules.answers import NO, YES, Answers, unless
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.timeline import Timeline
from tracekit.order.physical_clocks.sources import BY_INDEX
from tracekit.trace.schema import Kind


class Past:
    """Decides which events precede which: by happens-before if messages are recorded, else `index`.

    NO only means that the recording shows no such order. Weaken it wherever a log may be cut,
    either with ``unless(~timeline.records(...), answers)`` or with `assuming_whole`.

    Parameters
    ----------
    timeline: the events.
    members: the processes whose receipts matter.
    responses: for each request, the name of the message from which its sender learns something.
    messages_only: never use the recorder's order, because the rule is about what messages told a
        process.
    requests_unrecorded: the requests were evidently sent, although none is recorded.

    Attributes
    ----------
    by_messages: whether happens-before decides. Otherwise the column `index` does.
    whole: whether no missing message could add to the order.
    unrecorded_responses: responses that someone must have received, but of which no receipt is
        recorded.
    receipts_unrecorded_from: shape (names,): the position from which a process may have received
        any of the responses without recording it. From there on the recorder's order decides its
        past, if there is one.
    why_no_order: why no order is known at all, or None.
    """

    def __init__(
        self,
        timeline: Timeline,
        members: Int64,
        responses: Mapping[str, str],
        messages_only: bool = False,
        requests_unrecorded: bool = False,
    ) -> None:
        self.timeline = timeline
        messages = timeline.execution.messages
        sections = timeline.sections
        receives = timeline.rows[timeline.kind(Kind.RECEIVE) & isin(timeline.process, members)]
        matched = messages.send_of[receives] >= 0
        unrecorded = tuple(
            name for request, name in responses.items() if self._is_unrecorded(request, name)
        )
        unclear = np.concatenate(
            [receives[~matched], messages.uncertain, timeline.execution.happens_before.unordered]
        )
        any_matched = sections.any(receives[matched])
        sound = any_matched and not requests_unrecorded and not sections.any(unclear)

        # The whole run may record the receipts that a part lacks. The recorder's order would then
        # show too much.
        self._has_index = timeline.one_recorder
        if timeline.by_column and timeline.trace.whole.is_kind(Kind.RECEIVE).any():
            self._has_index = False
        self.by_messages = messages_only or (sound and not unrecorded) or not self._has_index
        alone = (
            self.by_messages
            and not any_matched
            and sections.agree(timeline.count_by_section(members) <= 1)
        )
        self.whole = sound or alone or not self.by_messages
        self._from_cut_ends = np.empty(0, np.int64)
        if not self.whole and any_matched and not requests_unrecorded:
            self._from_cut_ends = self._only_from_cut_ends(unclear)
        self.unrecorded_responses = unrecorded if self.by_messages and not alone else ()
        limit = np.where(timeline.assumed_whole.intact, len(timeline.rows) + 1, 0)
        self.receipts_unrecorded_from = np.minimum.reduce(
            [
                limit,
                *(
                    timeline.assumed_whole.receipts_unrecorded_from(name)
                    for name in responses.values()
                ),
            ]
        )
        self.why_no_order: Statement | None = None
        if not self.whole and requests_unrecorded:
            request = next(iter(responses))
            self.why_no_order = Statement(
                Why.ORDER_UNKNOWN,
                f"{request} is not recorded, nor is a total order (index)",
                plain=f"no {request} messages show the order of events on different processes",
                key=Key.NEEDS_MESSAGES,
            )
        elif not self.whole and not any_matched:
            self.why_no_order = Statement(
                Why.ORDER_UNKNOWN,
                "no message could be matched (message), and no total order (index) is recorded",
                plain="no messages show the order of events on different processes",
                key=Key.NEEDS_MESSAGES,
            )

    def _only_from_cut_ends(self, unclear: Int64) -> Int64:
        """The positions of the unclear rows, if logs that ended early explain them all.

        All must be receives whose sends followed the end of a log. Otherwise the result is empty.
        """
        timeline = self.timeline
        at = timeline.positions[unclear]
        if timeline.sections.any(at[~timeline.assumed_whole.sent_after_end[at]]):
            return at[:0]
        return np.sort(at)

    def is_whole(self, at: Int64) -> Bool:
        """Whether no missing message could add to the past of each event.

        A message that was sent after the last line of a log matters only to the events that follow
        its receipt.
        """
        timeline = self.timeline
        receives = self._from_cut_ends
        if self.whole or not len(receives):
            return np.full(len(at), self.whole)
        firsts = receives[np.unique(timeline.process[receives], return_index=True)[1]]
        follows = timeline.execution.happens_before.surely_precedes(
            timeline.rows[firsts], timeline.rows[at][:, None]
        )
        is_whole: Bool = ~follows.any(axis=1) & ~isin(at, firsts)
        return is_whole

    def _is_unrecorded(self, request: str, response: str) -> bool:
        run = self.timeline.trace.whole
        received = run.is_kind(Kind.RECEIVE)
        expected = response in run.names or bool((run.named(request) & received).any())
        return expected and not (run.named(response) & received).any()

    @property
    def method(self) -> str:
        """Names the order that decides, for the output."""
        return "by happens-before" if self.by_messages else "by the recorder's total order"

    @property
    def rests_on(self) -> tuple[Statement, ...]:
        """The assumptions about the order. Happens-before needs none."""
        if self.by_messages:
            return ()
        return (
            Statement(
                Assumed.ORDER,
                "order: one recorder's total order (index)",
                key=Key.BY_INDEX,
                plain=plain_of(BY_INDEX),
            ),
        )

    @property
    def responses_clause(self) -> str:
        """A clause to add to the reason for an undecided case; empty if responses are recorded."""
        names = ", ".join(self.unrecorded_responses)
        return f"; nor are receipts of responses ({names})" if self.unrecorded_responses else ""

    @cached_property
    def _index(self) -> Int64:
        return self.timeline.numbers("index")

    def until(self, at: Int64) -> Int64:
        """Shape (cases, processes): where the past of each event ends at each process.

        Each entry is the position after that process's last event in the past. An event is in its
        own past.
        """
        timeline = self.timeline
        starts = self.timeline.execution.program_order.starts
        until = np.empty((len(at), len(starts) - 1), np.int64)
        indexed = self._by_index(at)
        frontiers = timeline.execution.happens_before.frontiers(timeline.rows[at[~indexed]])
        until[~indexed] = starts[:-1] + frontiers
        for process, (start, end) in enumerate(pairwise(starts) if indexed.any() else ()):
            length = np.searchsorted(self._index[start:end], self._index[at[indexed]], side="right")
            until[indexed, process] = start + length
        return until

    def _by_index(self, at: Int64) -> Bool:
        """For which of these events the recorder's order decides the past."""
        if not self.by_messages:
            return np.ones(len(at), np.bool_)
        unrecorded = self._may_lack_receipts(at)
        return unrecorded if unrecorded.any() and self._has_index else np.zeros(len(at), np.bool_)

    def _may_lack_receipts(self, at: Int64) -> Bool:
        unrecorded: Bool = at >= self.receipts_unrecorded_from[self.timeline.process[at]]
        return unrecorded

    def includes(self, events: Int64, at: int) -> Bool:
        """Which of `events` are in the past of the event `at`, counting that event itself."""
        included: Bool = events < self.until(np.array([at]))[0][self.timeline.process[events]]
        return included

    def precedes(self, first: Int64, second: Int64) -> Bool:
        """Whether each event of `first` is its counterpart in `second`, or is in its past."""
        rows = self.timeline.rows
        indexed = self._by_index(second)
        before: Bool = (
            self.timeline.execution.happens_before.surely_precedes(rows[first], rows[second])
            & ~indexed
        )
        before |= first == second
        if indexed.any():
            before[indexed] |= self._index[first[indexed]] <= self._index[second[indexed]]
        return before

    def did(self, cases: Facts, facts: Facts, *on: str, **renamed: str) -> Answers:
        """Whether each case has a fact in its past that agrees with it in these columns.

        See `Facts.join`.
        """
        answers = np.full(len(cases), NO)
        case, fact = cases.join(facts, *on, **renamed)
        answers[case[self.precedes(facts.at[fact], cases.at[case])]] = YES
        return answers

    def who_did(self, cases: Facts, facts: Facts, who: str, *on: str, **renamed: str) -> Answers:
        """Like `did`, but with one answer for each process in the facts' column `who`.

        The result has shape (cases, names).
        """
        answers = np.full((len(cases), len(self.timeline.names)), NO)
        case, fact = cases.join(facts, *on, **renamed)
        before = self.precedes(facts.at[fact], cases.at[case])
        answers[case[before], facts.columns[who][fact[before]]] = YES
        return answers

    def assuming_whole(self, answers: Answers, at: Int64) -> Answers:
        """Turns NO into MAYBE where messages are visibly missing.

        `at` gives the event of each answer.

        This is the assumed-whole policy of `tracekit.checks.rules.gaps`: it does not notice a log
        that was cut silently.
        """
        missed = self._may_lack_receipts(at) & ~self._by_index(at)
        return unless(missed | ~self.is_whole(at) | bool(self.unrecorded_responses), answers)
