"""Grow-only sets that are read whole and have distinct members, like Jepsen's.

Open operations cost nothing here.

Sorted by size, each read must be a subset of the next. A member is added between the last read
without it and the first with it. No other order is possible, so the set is linearizable exactly if
this one respects real time.
"""

import json
import sys
from bisect import bisect_left
from collections.abc import Iterable, Iterator, Sequence
from functools import partial

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin
from tracekit.base.words import listed
from tracekit.checks.consistency.findings import Broken, Findings, keeps_orders
from tracekit.checks.consistency.history import BEFORE, Tie
from tracekit.checks.consistency.subhistories import Subhistories, each_key
from tracekit.execution import Budget
from tracekit.history.canonical import json_text
from tracekit.history.models import UNANSWERED
from tracekit.history.operations import NEVER
from tracekit.results import Violation


def decidable(subhistories: Subhistories) -> Bool:
    """Shape (keys,): the sets whose calls are all reads, or adds of distinct members."""
    if subhistories.history.model.name != "set" or subhistories.program is not None:
        return np.zeros(len(subhistories), np.bool_)
    calls = subhistories.calls
    is_add = calls.are_to("add")
    is_read = calls.are_to("read")
    yes_or_no = [calls.values.codes.get(text, UNANSWERED - 1) for text in ("true", "false")]
    reports_change = is_add & isin(calls.answered, yes_or_no)
    has_other_calls = subhistories.having(~(is_add | is_read) | reports_change)

    width = len(calls.values) + 1
    added = np.sort((subhistories.key * width + calls.given)[is_add])
    added_twice = added[1:][added[1:] == added[:-1]]
    has_repeats = isin(np.arange(len(subhistories)), added_twice // width)

    fits = subhistories.having(is_read) & ~has_other_calls & ~has_repeats
    return fits & (len(subhistories.actions.end) > 0)


def decide(subhistories: Subhistories) -> Findings:
    """Judges every key. O(n log n), plus the total length of the lists that were read."""
    broken: dict[int, Broken] = {}
    orders: dict[int, Int64] = {}
    declined: set[int] = set()
    for key, subhistory in each_key(subhistories):
        growing = _Growing(subhistory)
        if growing.repeated:
            declined.add(key)
            continue
        operation = subhistory.actions.operation
        order = growing.order(NEVER)
        if order is not None:
            orders[key] = operation[order]
        else:
            read = growing.find_first_wrong_read()
            broken[key] = Broken(int(operation[read]), partial(growing.describe, read))
    return Findings(
        broken, orders=orders if keeps_orders(subhistories) else {}, declined=frozenset(declined)
    )


class _Growing:
    """The operations on one set.

    Attributes
    ----------
    repeated: whether some read lists a member twice.
    members: the members that each read returned.
    add: the operation that added each member.
    initial: the initial members; None if they are whatever all reads have in common.
    """

    def __init__(self, subhistories: Subhistories) -> None:
        calls = subhistories.calls
        self.subhistories = subhistories
        self.start = subhistories.actions.start.tolist()
        self.end = subhistories.actions.end.tolist()
        functions = [calls.functions[code] for code in calls.function.tolist()]

        # Members are interned, so that all reads share one copy of each.
        self.add = {
            sys.intern(calls.values.text(calls.given[entry])): entry
            for entry, function in enumerate(functions)
            if function == "add"
        }

        self.repeated = False
        self.members: dict[int, frozenset[str]] = {}
        parsed: dict[int, frozenset[str]] = {}
        for entry, response in enumerate(calls.answered.tolist()):
            # With an unknown initial state, open reads have not been dropped.
            if functions[entry] != "read" or response == UNANSWERED:
                continue
            if response not in parsed:
                members = calls.values.members(response)
                parsed[response] = frozenset(map(sys.intern, members))
                self.repeated |= len(parsed[response]) < len(members)
            self.members[entry] = parsed[response]

        choice = subhistories.history.choice
        declared = choice.initial if choice is not None else None
        self.initial: frozenset[str] | None = None
        if declared != "any":
            self.initial = frozenset(map(json_text, json.loads(declared or "null") or ()))

    def order(self, time: int) -> list[int] | None:
        """A linearization of the history up to a time, or None if there is none."""
        reads = [read for read in self.members if self.end[read] <= time]
        reads.sort(key=lambda read: (len(self.members[read]), self.start[read]))
        initial = self._initial(reads)

        order: list[int] = []
        state = initial
        for read in reads:
            new = self.members[read] - state
            has_all_earlier = len(self.members[read]) == len(state) + len(new)
            if not has_all_earlier or not new <= self.add.keys():
                return None
            order += self._by_start(self.add[member] for member in new)
            order.append(read)
            state = self.members[read]
        order += self._by_start(
            add
            for member, add in self.add.items()
            if member not in state and self.end[add] <= time and member not in initial
        )

        latest_start = np.maximum.accumulate(np.array([self.start[entry] for entry in order]))
        ends = np.array([self.end[entry] for entry in order])
        return None if (ends < latest_start).any() else order

    def find_first_wrong_read(self) -> int:
        """Returns the read whose response first makes the history impossible to linearize."""
        ends = sorted({self.end[read] for read in self.members})
        time = ends[bisect_left(ends, True, key=lambda time: self.order(time) is None)]
        return next(read for read in self.members if self.end[read] == time)

    def _by_start(self, entries: Iterable[int]) -> list[int]:
        return sorted(entries, key=lambda e: (self.start[e], e))

    def _initial(self, reads: Sequence[int]) -> frozenset[str]:
        if self.initial is not None or not reads:
            return self.initial or frozenset()
        return frozenset.intersection(*(self.members[read] for read in reads))

    def describe(self, read: int, budget: Budget) -> Violation:
        """Says which member the read lacks or should not have, and which operation shows that."""
        history = self.subhistories.history
        operation = self.subhistories.actions.operation
        summary, shown = self._explain(read)
        ties: list[Tie] = [
            (operation[entry], operation[read], BEFORE)
            for entry in shown
            if self.end[entry] < self.start[read]
        ]
        return history.violation(
            "no-linearization",
            summary,
            operation[read],
            operation[shown].tolist(),
            ties,
            history.facts(operation[read]),
        )

    def _explain(self, read: int) -> tuple[str, list[int]]:
        """Returns the simplest reason why a read is wrong, and the operations that show it."""
        who = self._who(read)
        name = self.subhistories.name(0)
        others = [
            other for other in self.members if other != read and self.end[other] <= self.end[read]
        ]

        never_added = self._find_never_added(read, others)
        if never_added:
            return f"{who} found {listed(never_added[:3])} in {name}, but nobody had added it.", []

        lost = next(self._find_lost(read, others), None)
        if lost is not None:
            member, proof = lost
            did = "added" if self.add.get(member) == proof else "found"
            clause = f"which {self._who(proof)} had already {did}"
            return f"{who} read {name} without {member}, {clause}.", [proof]

        for other in reversed(others):
            extra = self.members[read] - self.members[other]
            missing = self.members[other] - self.members[read]
            if extra and missing:
                state = f"with {min(extra)} but without {min(missing)}"
                clause = f"and {self._who(other)} read the opposite"
                return f"{who} read {name} {state}, {clause}.", [other]

        return f"{who} read a state of {name} that contradicts the other reads.", others[-2:]

    def _find_never_added(self, read: int, others: list[int]) -> list[str]:
        """Returns the members that a read returned before any add of them had started."""
        not_initial = self.members[read] - self._initial([*others, read])
        return sorted(
            member
            for member in not_initial
            if member not in self.add or self.start[self.add[member]] > self.end[read]
        )

    def _find_lost(self, read: int, others: list[int]) -> Iterator[tuple[str, int]]:
        """Yields the members that a read lacks, each with an earlier add or read that had it."""
        returned = self.members[read]
        for member, add in self.add.items():
            if member not in returned and self.end[add] < self.start[read]:
                yield member, add
        for other in others:
            if self.end[other] < self.start[read]:
                for member in sorted(self.members[other] - returned):
                    yield member, other

    def _who(self, entry: int) -> str:
        return self.subhistories.history.who(self.subhistories.actions.operation[entry])
