"""Decides whether the history of a queue is linearizable, if a value may be enqueued repeatedly.

A search over queue states must choose an order for every two overlapping enqueues, long before
anyone observes it. This sweep leaves the order open until a dequeue reveals it::

    c1   |--enqueue a--|               |-dequeue: b-|   |-dequeue: a-|   |-dequeue: a-|
    c2      |--enqueue b--|
    c3                      |-enqueue a-|

Each enqueue adds a *member*. The order of members only has to extend real time, so any may leave
next unless another member's enqueue ended before its own began. Here b may leave first, since it
overlaps the first a. The second a must wait for both. So it would be a violation if the first two
dequeues both returned a.

A *configuration* is one way in which the history so far may have gone: the set of remaining
members, together with the open operations that have taken effect. The history is linearizable if
some configuration is left at the end. Members are numbered by the end of their enqueue, and these
rules keep the configurations few:

* A member may be present from the invocation of its enqueue, and is certainly present from its
  completion. Until then, an operation may still find the queue empty.
* Among equal members that may leave, the one whose enqueue ended first does. It blocks more of the
  others, so whatever is possible with it remaining is also possible with the other one remaining.
* A dequeue takes effect when its completion forces it. Other dequeues go first only to take members
  that must leave earlier. Among those with the same result, the first to complete is used. One that
  never completes may have taken anything, and is used only as a last resort.
* A peek is satisfied by a member that leaves while the peek is open. Otherwise a member is chosen
  at the peek's completion and stays at the head from then on. It may never leave, so any open
  dequeues may go before it.
* An operation that found the queue empty is satisfied as soon as no member is certainly present.
  Before each completion, the sweep also tries to reach that state by dequeuing all members that
  are.

This is Python rather than a kernel, because sets of members are integers of arbitrary length.
"""

from bisect import bisect_left
from collections.abc import Iterable, Iterator, Mapping

from tracekit.checks.consistency.linearizability.repeated.beam import GROWTH, Sweep
from tracekit.checks.consistency.subhistories import Subhistories
from tracekit.execution import Budget
from tracekit.history.models import ABSENT, UNANSWERED

Configuration = tuple[int, int, frozenset[int]]
"""The remaining members as bits, the member chosen as head or -1, and the open operations that took
effect."""

Configurations = dict[Configuration, None]

STEPS_PER_VISIT = 6
"""The budget steps charged for examining a configuration, per open operation."""


class Queue(Sweep):
    """Judges one queue. It is exponential only in the number of dequeues that are open at once."""

    beginning: Mapping[Configuration, None] = {(0, -1, frozenset()): None}

    def __init__(self, subhistories: Subhistories, key: int, budget: Budget) -> None:
        super().__init__(subhistories, key, budget)
        self.enqueue = sorted(
            (e for e in self.entries if self.function[e] == "enqueue"), key=lambda e: self.end[e]
        )
        self.member = {e: number for number, e in enumerate(self.enqueue)}
        self.value = [self.given[e] for e in self.enqueue]
        self.holding: dict[int, int] = {}
        for number, value in enumerate(self.value):
            self.holding[value] = self.holding.get(value, 0) | 1 << number
        self.ends = [(self.end[e], 1, e) for e in self.enqueue]
        self.settled = 0
        """Bits of the members whose enqueue has completed."""
        self.takers: list[int] = []
        """The open dequeues and peeks, sorted by completion."""

    def unlikelihood(self, configuration: Configuration) -> int:
        """The fewer open operations have taken effect, the more options remain."""
        return len(configuration[2])

    def on_invoke(self, configuration: Configuration, entry: int) -> Configuration:
        """See `Sweep`."""
        members, head, done = configuration
        if entry in self.member:
            return members | 1 << self.member[entry], head, done
        self._move_to((self.start[entry], 0, entry))
        return self._satisfy_empty(configuration)

    def on_complete(self, configuration: Configuration, entry: int) -> Iterator[Configuration]:
        """See `Sweep`."""
        self._move_to((self.end[entry], 1, entry))
        if entry in self.member:
            yield configuration
            if configuration[0] >> self.member[entry] & 1:
                yield from self._drain(configuration)
            return
        after: Iterable[Configuration]
        for ready in (configuration, *self._drain(configuration)):
            if entry in ready[2]:
                after = [ready]
            elif self.answer[entry] == ABSENT:
                after = []
            else:
                after = self._apply(ready, entry)
            for members, head, done in after:
                yield members, head, done - {entry}
            if ready is configuration and entry in configuration[2]:
                return

    def _move_to(self, event: tuple[int, int, int]) -> None:
        """Updates `settled` and `takers` for an event."""
        self.settled = (1 << bisect_left(self.ends, event)) - 1
        self.takers = [e for e in self.open if e not in self.member]

    def _apply(self, configuration: Configuration, entry: int) -> Iterator[Configuration]:
        """The configurations in which an operation has taken effect.

        They include only the other operations that it needs.
        """
        value = self.answer[entry]
        members, head, done = configuration
        if entry in done:
            yield configuration
        elif head >= 0 and self.value[head] != value:
            for after in self._dequeue(configuration, head, entry):
                if entry not in after[2]:
                    yield from self._apply(after, entry)
        elif self.function[entry] == "peek":
            yield from self._apply_peek(configuration, entry)
        else:
            for chosen in [head] if head >= 0 else self._bits(members & self.holding.get(value, 0)):
                for ready in self._dequeue_all(
                    configuration, self._blockers(configuration, chosen), entry
                ):
                    yield self._remove(ready, chosen, entry)

    def _apply_peek(self, configuration: Configuration, entry: int) -> Iterator[Configuration]:
        """The configurations in which a peek sees a member.

        The peek comes after any open dequeues, since the member may stay forever.
        """
        visited = {configuration}
        waiting = [configuration]
        for members, head, done in waiting:
            ready = members, head, done
            self.budget.take(STEPS_PER_VISIT * len(self.open))
            if len(waiting) > GROWTH * self.width or self.budget.left < 0:
                self.narrowed = True
                return
            if entry in done:  # An equal member left while the peek was open.
                yield ready
                continue
            allowed = (
                [head]
                if head >= 0
                else [m for m in self._bits(members) if not self._blockers(ready, m)]
            )
            first: dict[int, int] = {}
            for member in allowed:
                first.setdefault(self.value[member], member)
            if self.answer[entry] in first:
                yield members, first[self.answer[entry]], done | {entry}
            for taker in self.takers:
                if taker in done or self.function[taker] != "dequeue":
                    continue
                answer = self.answer[taker]
                if answer == UNANSWERED:
                    removable = list(first.values())
                else:
                    removable = [first[answer]] if answer in first else []
                for member in removable:
                    after = self._remove(ready, member, taker)
                    if after not in visited:
                        visited.add(after)
                        waiting.append(after)

    def _blockers(self, configuration: Configuration, chosen: int) -> int:
        """The remaining members that must leave before the chosen one.

        Their enqueues ended before its enqueue began.
        """
        members, head, _ = configuration
        if head == chosen:
            return 0
        began = self.start[self.enqueue[chosen]]
        ahead = 0
        for member in self._bits(members):
            if self.end[self.enqueue[member]] >= began:
                break
            ahead |= 1 << member
        return ahead

    def _dequeue_all(
        self, configuration: Configuration, members: int, spared: int
    ) -> Iterator[Configuration]:
        """The configurations in which open dequeues other than `spared` took some members.

        The earliest member is taken first.
        """
        if not members:
            yield configuration
            return
        first = (members & -members).bit_length() - 1
        for after in self._dequeue(configuration, first, spared):
            yield from self._dequeue_all(after, members & ~(1 << first), spared)

    def _dequeue(
        self, configuration: Configuration, member: int, spared: int
    ) -> Iterator[Configuration]:
        """Lets an open dequeue take a member.

        The dequeue is one that returned the member's value, or else one that never completed.
        """
        _, head, done = configuration
        if head >= 0 and head != member:
            return
        takers = [
            e
            for e in self.takers
            if e not in done and e != spared and self.function[e] == "dequeue"
        ]
        for wanted in (self.value[member], UNANSWERED):
            for taker in takers:
                if self.answer[taker] == wanted:
                    yield self._remove(configuration, member, taker)
                    return

    def _remove(self, configuration: Configuration, member: int, taker: int) -> Configuration:
        """Removes a member. Open peeks of its value are satisfied."""
        members, _, done = configuration
        value = self.value[member]
        saw = {e for e in self.takers if self.function[e] == "peek" and self.answer[e] == value}
        return self._satisfy_empty((members & ~(1 << member), -1, done | saw | {taker}))

    def _satisfy_empty(self, configuration: Configuration) -> Configuration:
        """Satisfies open operations that found the queue empty, if no member is certainly there."""
        members, head, done = configuration
        if members & self.settled or head >= 0:
            return configuration
        return members, head, done | {e for e in self.takers if self.answer[e] == ABSENT}

    def _drain(self, configuration: Configuration) -> Iterator[Configuration]:
        """Dequeues all members that are certainly present.

        It does so only if an open operation has yet to find the queue empty.
        """
        members, head, done = configuration
        if all(e in done or self.answer[e] != ABSENT for e in self.takers):
            return
        certain = members & self.settled | (1 << head if head >= 0 else 0)
        if head >= 0:
            for after in self._dequeue(configuration, head, -1):
                yield from self._dequeue_all(after, certain & ~(1 << head), -1)
        else:
            yield from self._dequeue_all(configuration, certain, -1)

    @staticmethod
    def _bits(members: int) -> Iterator[int]:
        while members:
            low = members & -members
            yield low.bit_length() - 1
            members ^= low

    def describe_alternatives(self, configurations: Configurations) -> tuple[list[str], list[int]]:
        """See `Sweep`."""
        ordered = sorted(configurations, key=lambda c: (c[0], c[1]))[:50]
        heads = dict.fromkeys(
            head if head >= 0 else next(self._bits(members), -1) for members, head, _ in ordered
        )
        text = self.subhistories.calls.values.text
        clauses = [
            f"{text(self.value[m])} was at the head" if m >= 0 else "it was empty" for m in heads
        ]
        return clauses, [self.enqueue[m] for m in heads if m >= 0][:3]
