"""A stack with values pushed twice: a sweep that fixes the order of members only where a pop shows it.

Two pushes that overlap leave two orders, and a search would have to choose one long before anybody pops. Here each
member keeps the events between which it may have been pushed, and stands as high as it can:

* A push takes effect at its completion, on top of all others. A member may also have gone in earlier, right below one
  that was pushed after its own invocation: it sinks there when that one leaves, or is seen, before it.
* A pop may take effect at its completion, or right before the push of any member that went in after the invocation of
  the pop: what is right below such a member was on top then.
* What can neither sink nor have come later has to leave first: other open pops take it. Of pops that can do the same,
  the one that completes first, and was called last, is used.
* A push that is open may be followed by its own pop at once, which nobody else notices.
* A peek is answered by a member that is pushed or popped while it is open, or that comes to the top again. Then it is
  known what lies below, so any of the open pops may go first.

So only the choice among equal members is left, and which open pops leave first. A configuration is the member on top,
each with the one below it, and which of the open operations have happened.

Python, not a kernel: stacks share what lies below.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import NamedTuple

from tracekit.consistency.cells import Cells
from tracekit.consistency.linearizability.repeated.judge import Sweep
from tracekit.execution import Budget
from tracekit.history.models import ABSENT, UNANSWERED

Tops = frozenset[int]
"""Numbers of members that may be on top; 0: none is there."""

Configuration = tuple[Tops, int]
"""What may be on top, and bits of the open operations that have happened."""

Configurations = dict[Configuration, None]

SEEN = 10
"""Steps that a look at a member or an open operation stands for."""


BOTTOM: Tops = frozenset({0})


class Member(NamedTuple):
    """A push that has happened: its value; events after, and at the latest at, which it did; what may lie below it."""

    value: int
    after: int
    at: int
    below: Tops


class Stack(Sweep):
    """Judges one stack. Exponential only in pops of equal members, and in those that are open at once."""

    beginning: Mapping[Configuration, None] = {(BOTTOM, 0): None}

    def __init__(self, cells: Cells, key: int, budget: Budget) -> None:
        super().__init__(cells, key, budget)
        self.called = {entry: place for place, (_, completion, entry) in enumerate(self.events) if not completion}
        self.members = [Member(ABSENT, -1, -1, BOTTOM)]
        self.numbers: dict[Member, int] = {}
        self.calls: dict[tuple[str, int], list[tuple[int, int]]] = {}
        """The open operations by what they do, and with which value: when each was called, and its bit."""

    def strange(self, configuration: Configuration) -> int:
        """See `Sweep`: pops that happened in their first half, or have not yet in their second."""
        now, over = self.events[self.place][0], 0
        for entry, bit in self.open.items():
            if self.function[entry] != "push" and self.start[entry] + self.end[entry] < 2 * now:
                over |= bit
        return (configuration[1] ^ over).bit_count()

    def invoked(self, configuration: Configuration, entry: int) -> Configuration:
        """See `Sweep`."""
        return configuration

    def completed(self, configuration: Configuration, entry: int) -> Iterator[Configuration]:
        """See `Sweep`."""
        (top, mask), own = configuration, self.open[entry]
        if mask & own:
            yield top, mask ^ own
        elif self.function[entry] == "push":
            yield self._put(top, [Member(self.given[entry], self.called[entry], self.place, top)]), mask
        else:
            self.calls = {}
            for e, bit in self.open.items():
                value = self.given[e] if self.function[e] == "push" else self.answer[e]
                self.calls.setdefault((self.function[e], value), []).append((self.called[e], bit))
            for ready in self._before(top, mask | own) if self.function[entry] == "peek" else ((top, mask | own),):
                for after, happened in self._answered(*ready, entry):
                    yield after, happened ^ own

    def _before(self, top: Tops, mask: int) -> Iterator[Configuration]:
        """What a peek may come upon: it fixes what lies below, so any of the open pops may go first."""
        found, waiting = {(top, mask)}, [(top, mask)]
        for ready in waiting:
            yield ready
            for pop, bit in self.open.items():
                if self.function[pop] == "pop" and not ready[1] & bit:
                    following = set(self._answered(ready[0], ready[1] | bit, pop)) - found
                    found |= following
                    waiting += sorted(following, key=lambda c: (c[1], sorted(c[0])))
            if self.budget.left < 0:
                return

    def joined(self, configurations: Iterable[Configuration]) -> Configurations:
        """Stacks of which the same has happened, as one; where the same member is on top, that is one as well."""
        tops: dict[int, dict[tuple[int, int, int], set[int]]] = {}
        for numbers, mask in configurations:
            by_member = tops.setdefault(mask, {})
            for value, after, at, below in (self.members[number] for number in numbers):
                by_member.setdefault((value, after, at), set()).update(below)
        return {
            (frozenset(self._number(Member(*top, frozenset(below))) for top, below in by_member.items()), mask): None
            for mask, by_member in tops.items()
        }

    def _number(self, member: Member) -> int:
        """Equal members with the same below them have one number."""
        number = self.numbers.setdefault(member, len(self.members))
        if number == len(self.members):
            self.members.append(member)
        return number

    def _put(self, tops: Tops, members: Iterable[Member]) -> Tops:
        """What is on top when some members are put onto one another."""
        for member in members:
            tops = frozenset({self._number(member._replace(below=tops))})
        return tops

    def _answered(self, top: Tops, mask: int, entry: int) -> Iterator[Configuration]:
        """What a configuration becomes when a pop or a peek happens; others only so far as it needs them."""
        called, wanted, peeks = self.called[entry], self.answer[entry], self.function[entry] == "peek"
        for begun, bit in self._free(mask, "push", wanted, self.place):
            if peeks:
                yield self._put(top, [Member(wanted, max(called, begun), self.place, top)]), mask | bit
            else:
                yield top, self._shown(mask | bit, wanted, self.place)
        pops = {value: calls for (does, value), calls in self.calls.items() if does == "pop"}
        free = {value: sum(not mask & bit for _, bit in calls) for value, calls in pops.items()}
        ways: list[tuple[int, tuple[Member, ...]]] = [(number, ()) for number in top]
        for number, above in ways:  # from the top down
            member = self.members[number]
            if member.value == wanted or (wanted == UNANSWERED and number):
                if peeks and member.at > called:
                    seen = member._replace(after=max(called, member.after))
                    yield self._put(member.below, (seen, *above[::-1])), mask
                else:
                    yield from self._uncovered(number, above, mask, entry)
            self.budget.take(SEEN * (1 + len(above)))
            if self.budget.left < 0:
                return
            over = (*above, member)
            for below in member.below if number else ():
                deepest = self.members[below].at
                blocking = [one.value for one in over if one.at <= called and one.after >= deepest]
                if all(blocking.count(value) <= free.get(value, 0) + free.get(UNANSWERED, 0) for value in blocking):
                    ways.append((below, over))

    def _uncovered(self, number: int, above: tuple[Member, ...], mask: int, entry: int) -> Iterator[Configuration]:
        """A member, or the bottom, comes to the top for an operation: right before one that went in later, or now."""
        member, called = self.members[number], self.called[entry]
        later = sum(one.at > called for one in above)
        for kept in range(later, -1, -1):
            moment = above[kept - 1].at if kept else self.place
            between = above[kept:][::-1]
            blocking = [one.value for one in between if one.after >= member.at]
            stack = [one._replace(at=member.at) for one in between if one.after < member.at]
            if number and self.function[entry] == "peek":
                stack.append(member._replace(after=member.at))
            stack += above[:kept][::-1]
            for happened in self._gone(blocking, mask, moment):
                yield self._put(member.below, stack), self._shown(happened, member.value, moment)
            # At a later moment, more pops may help, and more peeks see it.
            unseen = any(self.function[e] == "peek" and not mask & bit for e, bit in self.open.items())
            if not blocking and not unseen:
                return

    def _gone(self, values: list[int], mask: int, moment: int) -> Iterable[int]:
        """What may have happened when open pops have taken some values by a moment."""
        found = {mask: None}
        for value in values:
            self.budget.take(SEEN * len(found))
            found = {
                self._shown(before | bit, value, moment): None
                for before in found
                for _, bit in self._free(before, "pop", value, moment)
            }
        return found

    def _free(self, mask: int, function: str, value: int, moment: int) -> Iterator[tuple[int, int]]:
        """Open pushes or pops of a value that may happen at a moment, without those that others can stand for."""
        latest = -1
        for wanted in (value, UNANSWERED) if function == "pop" else (value,):
            for called, bit in self.calls.get((function, wanted), ()):
                if latest < called < moment and not mask & bit:
                    latest = called
                    yield called, bit

    def _shown(self, mask: int, value: int, moment: int) -> int:
        """With the open peeks that saw a value at a moment."""
        for called, bit in self.calls.get(("peek", value), ()):
            if called < moment:
                mask |= bit
        return mask

    def was(self, configurations: Configurations) -> tuple[list[str], list[int]]:
        """See `Sweep`."""
        tops, ways = dict[int, None](), [(number, -1) for numbers, _ in configurations for number in numbers]
        for number, after in ways[:1000]:
            member = self.members[number]
            if after < member.at or after == member.at == -1:
                tops[member.value] = None
                ways += [(below, max(after, member.after)) for below in member.below if number]
        text, pushed = self.cells.calls.values.text, {}
        for entry, place in self.called.items():
            if self.function[entry] == "push" and place < self.place and self.given[entry] in tops:
                pushed[self.given[entry]] = entry
        found = ["it was empty" if value == ABSENT else f"the top was {text(value)}" for value in tops]
        return found, [*pushed.values()][-3:]
