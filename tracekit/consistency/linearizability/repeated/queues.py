"""A queue with values enqueued twice: a sweep that fixes the order of members only where a dequeue shows it.

A search over states of the queue has to choose an order for every two enqueues that overlap, long before anybody sees
it. Here nothing is chosen. The order of enqueues has only to extend real time, so at any moment the next to leave may
be any member before which no other member must stand: none of those that are left had ended before it began. A
configuration is the set of members that are left, and which of the open operations have happened. Members are numbered
by the end of their enqueue.

* A member is there from the invocation of its enqueue on. It is certainly there from its completion on; until then, an
  operation that finds the queue empty may come before it.
* Of equal members that may leave, the one that ended first does: it stands in the way of more of the others, and
  whatever is possible with it left is possible with the other one left.
* A dequeue takes effect when its completion forces it. Others go before it only where they take what must leave before
  its own member. Of those that answer the same, the first to complete is used, and one that was never answered (it may
  have taken anything) only where no other can be.
* A peek is answered by the member that leaves next: when that one leaves while the peek is open; else, at the peek's
  completion, the member is chosen, and stands at the head from then on. It may never leave, so there any open dequeues
  may go before it.
* An operation that found the queue empty is answered as soon as no member is certainly there. Before completions it is
  tried to make the queue so, by taking all that are.

Python, not a kernel: sets of members are integers of any length.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterator, Mapping

from tracekit.consistency.cells import Cells
from tracekit.consistency.linearizability.repeated.judge import MORE, Sweep
from tracekit.execution import Budget
from tracekit.history.models import ABSENT, UNANSWERED

Configuration = tuple[int, int, frozenset[int]]
"""Members left (bits by number), the member chosen as head or -1, the open operations that have happened."""

Configurations = dict[Configuration, None]

SEEN = 6
"""Steps that a look at a configuration stands for, by open operation."""


class Queue(Sweep):
    """Judges one queue. Exponential only in dequeues that are open at once."""

    beginning: Mapping[Configuration, None] = {(0, -1, frozenset()): None}

    def __init__(self, cells: Cells, key: int, budget: Budget) -> None:
        super().__init__(cells, key, budget)
        self.enqueue = sorted((e for e in self.entries if self.function[e] == "enqueue"), key=lambda e: self.end[e])
        self.member = {e: number for number, e in enumerate(self.enqueue)}
        self.value = [self.given[e] for e in self.enqueue]
        self.holding: dict[int, int] = {}
        for number, value in enumerate(self.value):
            self.holding[value] = self.holding.get(value, 0) | 1 << number
        self.ends = [(self.end[e], 1, e) for e in self.enqueue]
        self.settled = 0
        """Bits of the members whose enqueue has completed."""
        self.takers: list[int] = []
        """The open operations that take or look, by completion."""

    def strange(self, configuration: Configuration) -> int:
        """See `Sweep`: the fewer open operations have happened, the more can still."""
        return len(configuration[2])

    def invoked(self, configuration: Configuration, entry: int) -> Configuration:
        """See `Sweep`."""
        members, head, done = configuration
        if entry in self.member:
            return members | 1 << self.member[entry], head, done
        self._stand((self.start[entry], 0, entry))
        return self._noticed(configuration)

    def completed(self, configuration: Configuration, entry: int) -> Iterator[Configuration]:
        """See `Sweep`."""
        self._stand((self.end[entry], 1, entry))
        if entry in self.member:
            yield configuration
            if configuration[0] >> self.member[entry] & 1:
                yield from self._emptied(configuration)
            return
        for ready in (configuration, *self._emptied(configuration)):
            after = (
                [ready] if entry in ready[2] else [] if self.answer[entry] == ABSENT else self._answered(ready, entry)
            )
            for members, head, done in after:
                yield members, head, done - {entry}
            if ready is configuration and entry in configuration[2]:
                return

    def _stand(self, event: tuple[int, int, int]) -> None:
        """Where an event stands among the enqueues, which are numbered by completion."""
        self.settled = (1 << bisect_left(self.ends, event)) - 1
        self.takers = [e for e in self.open if e not in self.member]

    def _answered(self, configuration: Configuration, entry: int) -> Iterator[Configuration]:
        """The configurations in which the operation has happened, and others only so far as it needs them."""
        value = self.answer[entry]
        members, head, done = configuration
        if entry in done:
            yield configuration
        elif head >= 0 and self.value[head] != value:
            for after in self._taken(configuration, head, entry):
                if entry not in after[2]:
                    yield from self._answered(after, entry)
        elif self.function[entry] == "peek":
            yield from self._seen(configuration, entry)
        else:
            for chosen in [head] if head >= 0 else self._bits(members & self.holding.get(value, 0)):
                for ready in self._cleared(configuration, self._ahead(configuration, chosen), entry):
                    yield self._without(ready, chosen, entry)

    def _seen(self, configuration: Configuration, entry: int) -> Iterator[Configuration]:
        """A peek completes: a member is at the head, after any of the open dequeues, for it may stay there for ever."""
        found, waiting = {configuration}, [configuration]
        for members, head, done in waiting:
            ready = members, head, done
            self.budget.take(SEEN * len(self.open))
            if len(waiting) > MORE * self.width or self.budget.left < 0:
                self.narrowed = True
                return
            if entry in done:  # an equal member left while the peek was open
                yield ready
                continue
            allowed = [head] if head >= 0 else [m for m in self._bits(members) if not self._ahead(ready, m)]
            first: dict[int, int] = {}
            for member in allowed:
                first.setdefault(self.value[member], member)
            if self.answer[entry] in first:
                yield members, first[self.answer[entry]], done | {entry}
            for taker in self.takers:
                if taker in done or self.function[taker] != "dequeue":
                    continue
                answer = self.answer[taker]
                for member in first.values() if answer == UNANSWERED else [first[answer]] if answer in first else []:
                    after = self._without(ready, member, taker)
                    if after not in found:
                        found.add(after)
                        waiting.append(after)

    def _ahead(self, configuration: Configuration, chosen: int) -> int:
        """The members left that must leave before another: their enqueue had ended when its began."""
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

    def _cleared(self, configuration: Configuration, members: int, spared: int) -> Iterator[Configuration]:
        """The configurations in which open operations other than one have taken certain members, first ended first."""
        if not members:
            yield configuration
            return
        first = (members & -members).bit_length() - 1
        for after in self._taken(configuration, first, spared):
            yield from self._cleared(after, members & ~(1 << first), spared)

    def _taken(self, configuration: Configuration, member: int, spared: int) -> Iterator[Configuration]:
        """An open operation takes a member that may leave: one that answered it, else one that was never answered."""
        _, head, done = configuration
        if head >= 0 and head != member:
            return
        takers = [e for e in self.takers if e not in done and e != spared and self.function[e] == "dequeue"]
        for wanted in (self.value[member], UNANSWERED):
            for taker in takers:
                if self.answer[taker] == wanted:
                    yield self._without(configuration, member, taker)
                    return

    def _without(self, configuration: Configuration, member: int, taker: int) -> Configuration:
        """A member leaves; peeks that are open saw it at the head."""
        members, _, done = configuration
        value = self.value[member]
        saw = {e for e in self.takers if self.function[e] == "peek" and self.answer[e] == value}
        return self._noticed((members & ~(1 << member), -1, done | saw | {taker}))

    def _noticed(self, configuration: Configuration) -> Configuration:
        """Open operations that found the queue empty are answered where no member is certainly there."""
        members, head, done = configuration
        if members & self.settled or head >= 0:
            return configuration
        return members, head, done | {e for e in self.takers if self.answer[e] == ABSENT}

    def _emptied(self, configuration: Configuration) -> Iterator[Configuration]:
        """Where an operation waits to find the queue empty: all members that are certainly there leave."""
        members, head, done = configuration
        if all(e in done or self.answer[e] != ABSENT for e in self.takers):
            return
        certain = members & self.settled | (1 << head if head >= 0 else 0)
        if head >= 0:
            for after in self._taken(configuration, head, -1):
                yield from self._cleared(after, certain & ~(1 << head), -1)
        else:
            yield from self._cleared(configuration, certain, -1)

    @staticmethod
    def _bits(members: int) -> Iterator[int]:
        while members:
            low = members & -members
            yield low.bit_length() - 1
            members ^= low

    def was(self, configurations: Configurations) -> tuple[list[str], list[int]]:
        """See `Sweep`."""
        ordered = sorted(configurations, key=lambda c: (c[0], c[1]))[:50]
        heads = dict.fromkeys(head if head >= 0 else next(self._bits(members), -1) for members, head, _ in ordered)
        text = self.cells.calls.values.text
        found = [f"{text(self.value[m])} was at the head" if m >= 0 else "it was empty" for m in heads]
        return found, [self.enqueue[m] for m in heads if m >= 0][:3]
