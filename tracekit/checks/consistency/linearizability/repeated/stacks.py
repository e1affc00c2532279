"""A sweep for stacks with repeated values that fixes the members' order only when a pop reveals it.

Two overlapping pushes allow two orders, and a search would have to choose one long before anyone
pops. Here each member keeps the interval of events in which it may have been pushed, and lies as
high as it can:

* A push takes effect at its completion, on top of all others. The member may also have gone in
  earlier, right below one that was pushed after its own invocation. It sinks there when that one is
  popped or seen first.
* A pop may take effect at its completion, or right before the push of any member that went in after
  the pop's invocation. Whatever lies right below such a member was on top then.
* A member that can neither sink nor have come later must leave first, taken by another open pop.
  Among equivalent pops, the one that completes first and was invoked last is used.
* An open push may be followed at once by the pop of its value, which nobody else notices.
* A peek is satisfied by a member that is pushed, popped or uncovered while it is open. That fixes
  what lies below, so any of the open pops may go first.

The only choices left are among equal members, and which open pops go first. A configuration is the
top member, which links to those below it, together with the open operations that have taken effect.

This is Python rather than a kernel, because stacks share their lower parts.
"""

from collections.abc import Iterable, Iterator, Mapping
from typing import NamedTuple

from tracekit.checks.consistency.linearizability.repeated.beam import Sweep
from tracekit.checks.consistency.subhistories import Subhistories
from tracekit.execution import Budget
from tracekit.history.models import ABSENT, UNANSWERED

Tops = frozenset[int]
"""The numbers of the members that may be on top. Number 0 is the bottom of the stack."""

Configuration = tuple[Tops, int]
"""What may be on top, and the bits of the open operations that have taken effect."""

Configurations = dict[Configuration, None]

STEPS_PER_VISIT = 10
"""The budget steps charged for examining a member or an open operation."""


BOTTOM: Tops = frozenset({0})


class Member(NamedTuple):
    """A pushed value.

    It was pushed after the event `after` and by the event `at`, onto one of `below`.
    """

    value: int
    after: int
    at: int
    below: Tops


class Stack(Sweep):
    """Judges one stack.

    It is exponential only in the pops of equal members, and in those that are open at once.
    """

    beginning: Mapping[Configuration, None] = {(BOTTOM, 0): None}

    def __init__(self, subhistories: Subhistories, key: int, budget: Budget) -> None:
        super().__init__(subhistories, key, budget)
        self.called = {
            entry: place
            for place, (_, completion, entry) in enumerate(self.events)
            if not completion
        }
        self.members = [Member(ABSENT, -1, -1, BOTTOM)]
        self.numbers: dict[Member, int] = {}
        self.calls: dict[tuple[str, int], list[tuple[int, int]]] = {}
        """For each function and value, the open operations as (index of the invocation, bit)."""

    def unlikelihood(self, configuration: Configuration) -> int:
        """Counts the pops that took effect early or are late.

        Early means in the first half of their interval, and late means not yet by the second half.
        """
        now = self.events[self.place][0]
        over = 0
        for entry, bit in self.open.items():
            if self.function[entry] != "push" and self.start[entry] + self.end[entry] < 2 * now:
                over |= bit
        return (configuration[1] ^ over).bit_count()

    def on_invoke(self, configuration: Configuration, entry: int) -> Configuration:
        """See `Sweep`."""
        return configuration

    def on_complete(self, configuration: Configuration, entry: int) -> Iterator[Configuration]:
        """See `Sweep`."""
        top, mask = configuration
        own = self.open[entry]
        if mask & own:
            yield top, mask ^ own
        elif self.function[entry] == "push":
            yield (
                self._put(top, [Member(self.given[entry], self.called[entry], self.place, top)]),
                mask,
            )
        else:
            self.calls = {}
            for e, bit in self.open.items():
                value = self.given[e] if self.function[e] == "push" else self.answer[e]
                self.calls.setdefault((self.function[e], value), []).append((self.called[e], bit))
            for ready in (
                self._before(top, mask | own)
                if self.function[entry] == "peek"
                else ((top, mask | own),)
            ):
                for after, happened in self._apply(*ready, entry):
                    yield after, happened ^ own

    def _before(self, top: Tops, mask: int) -> Iterator[Configuration]:
        """The configurations that a peek may meet.

        It fixes what lies below, so any of the open pops may go first.
        """
        visited = {(top, mask)}
        waiting = [(top, mask)]
        for ready in waiting:
            yield ready
            for pop, bit in self.open.items():
                if self.function[pop] == "pop" and not ready[1] & bit:
                    following = set(self._apply(ready[0], ready[1] | bit, pop)) - visited
                    visited |= following
                    waiting += sorted(following, key=lambda c: (c[1], sorted(c[0])))
            if self.budget.left < 0:
                return

    def merge(self, configurations: Iterable[Configuration]) -> Configurations:
        """Merges stacks in which the same operations took effect.

        It also merges their top members if those are equal.
        """
        tops: dict[int, dict[tuple[int, int, int], set[int]]] = {}
        for numbers, mask in configurations:
            by_member = tops.setdefault(mask, {})
            for value, after, at, below in (self.members[number] for number in numbers):
                by_member.setdefault((value, after, at), set()).update(below)
        return {
            (
                frozenset(
                    self._number(Member(*top, frozenset(below))) for top, below in by_member.items()
                ),
                mask,
            ): None
            for mask, by_member in tops.items()
        }

    def _number(self, member: Member) -> int:
        """Interns a member: equal members on equal stacks get the same number."""
        number = self.numbers.setdefault(member, len(self.members))
        if number == len(self.members):
            self.members.append(member)
        return number

    def _put(self, tops: Tops, members: Iterable[Member]) -> Tops:
        """The top after pushing some members in order."""
        for member in members:
            tops = frozenset({self._number(member._replace(below=tops))})
        return tops

    def _apply(self, top: Tops, mask: int, entry: int) -> Iterator[Configuration]:
        """The configurations after a pop or peek, with only the other operations that it needs."""
        called = self.called[entry]
        wanted = self.answer[entry]
        peeks = self.function[entry] == "peek"
        for begun, bit in self._free(mask, "push", wanted, self.place):
            if peeks:
                yield (
                    self._put(top, [Member(wanted, max(called, begun), self.place, top)]),
                    mask | bit,
                )
            else:
                yield top, self._satisfy_peeks(mask | bit, wanted, self.place)

        pops = {value: calls for (does, value), calls in self.calls.items() if does == "pop"}
        free = {value: sum(not mask & bit for _, bit in calls) for value, calls in pops.items()}
        ways: list[tuple[int, tuple[Member, ...]]] = [(number, ()) for number in top]
        for number, above in ways:  # Walk from the top down.
            member = self.members[number]
            if member.value == wanted or (wanted == UNANSWERED and number):
                if peeks and member.at > called:
                    seen = member._replace(after=max(called, member.after))
                    yield self._put(member.below, (seen, *above[::-1])), mask
                else:
                    yield from self._uncover(number, above, mask, entry)
            self.budget.take(STEPS_PER_VISIT * (1 + len(above)))
            if self.budget.left < 0:
                return
            over = (*above, member)
            for below in member.below if number else ():
                deepest = self.members[below].at
                blocking = [one.value for one in over if one.at <= called and one.after >= deepest]
                if all(
                    blocking.count(value) <= free.get(value, 0) + free.get(UNANSWERED, 0)
                    for value in blocking
                ):
                    ways.append((below, over))

    def _uncover(
        self, number: int, above: tuple[Member, ...], mask: int, entry: int
    ) -> Iterator[Configuration]:
        """Uncovers a member or the bottom for an operation, now or right before a later push."""
        member = self.members[number]
        called = self.called[entry]
        later = sum(one.at > called for one in above)
        for kept in range(later, -1, -1):
            event = above[kept - 1].at if kept else self.place
            between = above[kept:][::-1]
            blocking = [one.value for one in between if one.after >= member.at]
            stack = [one._replace(at=member.at) for one in between if one.after < member.at]
            if number and self.function[entry] == "peek":
                stack.append(member._replace(after=member.at))
            stack += above[:kept][::-1]
            for happened in self._pop_all(blocking, mask, event):
                yield (
                    self._put(member.below, stack),
                    self._satisfy_peeks(happened, member.value, event),
                )
            # At a later point, more pops can help and more peeks can see it.
            unseen = any(
                self.function[e] == "peek" and not mask & bit for e, bit in self.open.items()
            )
            if not blocking and not unseen:
                return

    def _pop_all(self, values: list[int], mask: int, event: int) -> Iterable[int]:
        """The masks in which open pops have taken some values by an event."""
        masks = {mask: None}
        for value in values:
            self.budget.take(STEPS_PER_VISIT * len(masks))
            masks = {
                self._satisfy_peeks(before | bit, value, event): None
                for before in masks
                for _, bit in self._free(before, "pop", value, event)
            }
        return masks

    def _free(self, mask: int, function: str, value: int, event: int) -> Iterator[tuple[int, int]]:
        """The open pushes or pops of a value that can take effect at an event.

        Those that others dominate are left out.
        """
        latest = -1
        for wanted in (value, UNANSWERED) if function == "pop" else (value,):
            for called, bit in self.calls.get((function, wanted), ()):
                if latest < called < event and not mask & bit:
                    latest = called
                    yield called, bit

    def _satisfy_peeks(self, mask: int, value: int, event: int) -> int:
        """Adds to the mask the open peeks that saw a value at an event."""
        for called, bit in self.calls.get(("peek", value), ()):
            if called < event:
                mask |= bit
        return mask

    def describe_alternatives(self, configurations: Configurations) -> tuple[list[str], list[int]]:
        """See `Sweep`."""
        tops: dict[int, None] = {}
        ways = [(number, -1) for numbers, _ in configurations for number in numbers]
        for number, after in ways[:1000]:
            member = self.members[number]
            if after < member.at or after == member.at == -1:
                tops[member.value] = None
                ways += [(below, max(after, member.after)) for below in member.below if number]
        text = self.subhistories.calls.values.text
        pushed = {}
        for entry, place in self.called.items():
            if self.function[entry] == "push" and place < self.place and self.given[entry] in tops:
                pushed[self.given[entry]] = entry
        clauses = [
            "it was empty" if value == ABSENT else f"the top was {text(value)}" for value in tops
        ]
        return clauses, [*pushed.values()][-3:]
