"""Broadcast: every process delivers what was broadcast, once, and all in the same order.

Hadzilacos & Toueg 1994, "A modular approach to fault-tolerant broadcasts and related problems";
Cachin, Guerraoui & Rodrigues 2011, "Introduction to Reliable and Secure Distributed Programming",
chapters 3 and 6.
"""

from collections.abc import Mapping, Sequence
from functools import cached_property, partial
from typing import Any

import numpy as np

from tracekit.base.arrays import Int64, isin, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.checks.rules.answers import MAYBE, NO, YES
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.gaps import ANY_PROCESS, DeclaredWhole
from tracekit.checks.rules.past import Past
from tracekit.checks.rules.picture_table import PictureTable
from tracekit.checks.rules.rule import Finding, every, one, rule, together
from tracekit.checks.rules.timeline import Timeline
from tracekit.results import Violation
from tracekit.trace.schema import Kind


@immutable
class MessageEvents(Facts):
    """Broadcasts or deliveries.

    `incarnation` numbers the process and its start, because a restart begins afresh.
    """

    incarnation: Int64
    message: Int64


@immutable
class SharedDeliveries(Facts):
    """Messages that two incarnations both delivered: one at `at`, the other at `there`."""

    there: Int64
    incarnation: Int64
    other: Int64


class Broadcasts(Timeline):
    """The broadcasts and deliveries of a run."""

    @cached_property
    def broadcast(self) -> MessageEvents:
        """The events that broadcast a message."""
        return self._events("broadcast.broadcast")

    @cached_property
    def delivered(self) -> MessageEvents:
        """The events that deliver a message."""
        return self._events("broadcast.deliver")

    @cached_property
    def incarnation(self) -> Int64:
        """Shape (n,): see `MessageEvents`."""
        return np.cumsum(self.first | self.kind(Kind.CRASH, Kind.RESTART))

    def _events(self, name: str) -> MessageEvents:
        at = np.flatnonzero(self.named(name))
        return MessageEvents(at, self.incarnation[at], self.values("broadcast.message")[at])

    def message(self, at: int) -> str:
        """The message of an event, for use in a sentence."""
        return str(self.value("broadcast.message", at))

    def picture(
        self, positions: Sequence[int], facts: Mapping[str, Any]
    ) -> Mapping[str, Any] | None:
        """What each process delivered, in order, around the events in question."""
        table = PictureTable(self, positions)
        asked = self.delivered.message[isin(self.delivered.at, positions)]
        headings = {}
        for process in unique(self.process[self.delivered.at]):
            own = self.delivered[self.process[self.delivered.at] == process]
            shown = np.flatnonzero(isin(own.message, asked))
            if not len(shown):
                continue
            # Two more deliveries are shown on each side, and at most ten in all.
            first = max(0, shown[0] - 2)
            end = min(len(own), shown[-1] + 3, shown[0] + 8)
            for k in range(first, end):
                message = self.message(own.at[k])
                headings[k] = f"no. {k + 1}"
                table.add(own.at[k], self.name(own.at[k]), headings[k], message, value=message)
        columns = [headings[k] for k in sorted(headings)]
        return table.picture("Messages in the order in which each process delivered them", columns)

    @cached_property
    def unrecorded(self) -> Statement | None:
        """Why a message may have been broadcast without a record; None if it cannot have been."""
        if (self.broadcast.message < 0).any():
            return Statement(
                Why.FIELD_MISSING, "some broadcasts do not name their message (broadcast.message)"
            )
        if self.gaps.may_omit(len(unique(self.process[self.broadcast.at]))):
            return Statement(
                Why.EVENTS_MISSING,
                "not every process is known to record its broadcasts",
            ).with_step(
                "declare the number of processes with `n` in tracekit.run", in_brackets=True
            )
        name = self.texts("name")[self.broadcast.at[:1]]
        return self.execution.derive(DeclaredWhole).why_missing(
            Kind.INTERNAL, ANY_PROCESS, int(name[0])
        )


@rule(
    Broadcasts,
    "broadcast.integrity",
    "delivery",
    "broadcast.message",
    method="deliveries, by process and message",
)
def integrity(b: Broadcasts) -> Finding:
    """A process delivers a message at most once, and only if it was broadcast before."""
    deliveries = b.delivered[b.delivered.message >= 0]
    broadcasts = b.broadcast[b.broadcast.message >= 0]
    at_most_once = one(
        "at",
        per=["incarnation", "message"],
        of=deliveries,
        describe=partial(_describe_duplicate, b),
        examined=0,
    )

    # Any broadcast of its message justifies a delivery, unless the delivery happened before it.
    delivery, broadcast = deliveries.join(broadcasts, "message")
    past = Past(b, unique(b.process), {})
    too_early = past.precedes(deliveries.at[delivery], broadcasts.at[broadcast])
    answers = np.full(len(deliveries), MAYBE if b.unrecorded else NO)
    answers[delivery[too_early]] = NO
    answers[delivery[~too_early]] = YES

    def describe(case: int) -> Violation:
        later_broadcasts = broadcasts.at[broadcasts.message == deliveries.message[case]]
        return _describe_unjustified(b, deliveries.at[case], later_broadcasts[:1])

    why = None
    if b.unrecorded:
        why = b.unrecorded.reworded(f"no broadcast of its message is recorded, but {b.unrecorded}")
    certain = isin(np.arange(len(deliveries)), delivery[too_early])
    only_if_broadcast = every(deliveries, answers, describe, why, certain=certain)
    return together(b, "delivery", at_most_once, only_if_broadcast)


def _describe_duplicate(b: Broadcasts, deliveries: MessageEvents) -> Violation:
    first, second = deliveries.at[:2]
    process = b.name(second)
    message = b.message(first)
    return b.violation(
        "delivered-again",
        f"{process} delivered {message} again, without a restart in between. "
        "Every message must be delivered at most once.",
        [(first, b.text(first)), (second, b.text(second))],
        facts={"process": process, "message": message},
    )


def _describe_unjustified(b: Broadcasts, at: int, later_broadcast: Int64) -> Violation:
    """Describes a delivery whose message was broadcast only later, or never if that is empty."""
    process = b.name(at)
    message = b.message(at)
    if len(later_broadcast):
        anomaly = "delivered-before-broadcast"
        objection = f"before {b.name(later_broadcast[0])} broadcast it"
    else:
        anomaly = "never-broadcast"
        objection = "which nobody had broadcast"
    return b.violation(
        anomaly,
        f"{process} delivered {message}, {objection}. "
        "Only messages that were broadcast may be delivered.",
        [(event, b.text(event)) for event in (at, *later_broadcast)],
        facts={"process": process, "message": message},
    )


@rule(
    Broadcasts,
    "broadcast.total-order",
    "process pair",
    "broadcast.message",
    measured=True,
    method="common messages of each pair of processes",
)
def total_order(b: Broadcasts) -> Finding:
    """Two processes deliver the messages that both deliver in the same order."""
    deliveries = b.delivered[b.delivered.message >= 0].first("incarnation", "message").by("at")

    # For each pair of incarnations, list the common messages in the order of the first.
    left, right = deliveries.join(deliveries, "message")
    shared = SharedDeliveries(
        at=deliveries.at[left],
        there=deliveries.at[right],
        incarnation=deliveries.incarnation[left],
        other=deliveries.incarnation[right],
    )
    pairs = shared[shared.incarnation < shared.other].per("incarnation", "other")
    shared = pairs.facts

    # The second must have delivered them in that order too. Report one inversion for each pair.
    same_pair = np.diff(pairs.of) == 0
    inversions = np.flatnonzero(same_pair & (np.diff(shared.there) < 0))
    _, first_of_pair = np.unique(pairs.of[inversions], return_index=True)
    cases = inversions[first_of_pair]

    def describe(case: int) -> Violation:
        return _describe_inversion(b, shared[cases[case] : cases[case] + 2])

    return every(shared[cases], np.full(len(cases), NO), describe, examined=len(pairs))


def _describe_inversion(b: Broadcasts, two_messages: SharedDeliveries) -> Violation:
    first, second = two_messages.at
    first_there, second_there = two_messages.there
    names = [b.name(first), b.name(second_there)]
    messages = [b.message(first), b.message(second)]
    other = names[1] if names[0] != names[1] else "after a restart it"
    events = b.in_file_order(Facts(np.array([first, second, second_there, first_there])))
    return b.violation(
        "delivered-in-another-order",
        f"{names[0]} delivered {messages[0]} before {messages[1]}, "
        f"but {other} delivered {messages[1]} before {messages[0]}. "
        "All processes must deliver messages in the same order.",
        [(at, b.text(at)) for at in events.at],
        facts={"processes": names, "messages": messages},
        rivals=(second, first_there),
    )
