"""Grow-only sets that are read whole and have distinct members, like Jepsen's.

Open operations cost nothing here.

Sorted by size, each read must be a subset of the next. A member is added between the last read
without it and the first with it. No other order is possible, so the set is linearizable exactly if
this one respects real time.
"""

from __future__ import annotations

import json
import sys
from bisect import bisect_left
from collections.abc import Iterable, Sequence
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
    a = subhistories.actions
    add, read = (
        isin(calls.function, [n for n, f in enumerate(calls.functions) if f == name])
        for name in ("add", "read")
    )
    reports_change = isin(
        calls.answered, [calls.values.codes.get(text, UNANSWERED - 1) for text in ("true", "false")]
    )
    added = np.sort((subhistories.key * (len(calls.values) + 1) + calls.given)[add])
    twice = added[1:][added[1:] == added[:-1]] // (len(calls.values) + 1)
    fits = (
        subhistories.having(read)
        & ~subhistories.having(~(add | read) | (add & reports_change))
        & ~isin(np.arange(len(subhistories)), twice)
    )
    return fits & (len(a.end) > 0)


def decide(subhistories: Subhistories) -> Findings:
    """Judges every key. O(n log n), plus the total length of the lists that were read."""
    broken: dict[int, Broken] = {}
    orders: dict[int, Int64] = {}
    declined: set[int] = set()
    for key, part in each_key(subhistories):
        one = _Growing(part)
        if one.repeated:
            declined.add(key)
            continue
        order = one.order(NEVER)
        if order is not None:
            orders[key] = one.subhistories.actions.operation[order]
            continue
        ends = sorted({one.end[read] for read in one.members})
        time = ends[bisect_left(ends, True, key=lambda time: one.order(time) is None)]
        read = next(read for read in one.members if one.end[read] == time)
        broken[key] = Broken(
            int(one.subhistories.actions.operation[read]), partial(one.describe, time, read)
        )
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
        a = subhistories.actions
        choice = subhistories.history.choice
        self.subhistories = subhistories
        self.start = a.start.tolist()
        self.end = a.end.tolist()
        names = [calls.functions[f] for f in calls.function.tolist()]
        text = calls.values.text
        self.add = {
            sys.intern(text(calls.given[e])): e for e, name in enumerate(names) if name == "add"
        }
        known: dict[int, frozenset[str]] = {}
        self.repeated = False
        self.members: dict[int, frozenset[str]] = {}
        for e, (name, code) in enumerate(zip(names, calls.answered.tolist(), strict=True)):
            # with an unknown start, open reads are not dropped
            if name == "read" and code != UNANSWERED:
                if code not in known:
                    members = calls.values.members(code)
                    # All reads share one copy of each member.
                    known[code] = frozenset(map(sys.intern, members))
                    self.repeated |= len(known[code]) < len(members)
                self.members[e] = known[code]
        began = choice.initial if choice is not None else None
        self.initial = (
            None if began == "any" else frozenset(map(json_text, json.loads(began or "null") or ()))
        )

    def order(self, time: int) -> list[int] | None:
        """A linearization of the history up to a time, or None if there is none."""
        reads = sorted(
            (r for r in self.members if self.end[r] <= time),
            key=lambda r: (len(self.members[r]), self.start[r]),
        )
        initial = self._initial(reads)
        placed: list[int] = []
        there = initial
        for read in reads:
            new = self.members[read] - there
            if len(self.members[read]) != len(there) + len(new) or not new <= self.add.keys():
                return None
            placed += [*self._by_start(self.add[m] for m in new), read]
            there = self.members[read]
        rest = (
            e
            for m, e in self.add.items()
            if m not in there and self.end[e] <= time and m not in initial
        )
        placed += self._by_start(rest)
        latest = np.maximum.accumulate(np.array([self.start[e] for e in placed]))
        return None if (np.array([self.end[e] for e in placed]) < latest).any() else placed

    def _by_start(self, entries: Iterable[int]) -> list[int]:
        return sorted(entries, key=lambda e: (self.start[e], e))

    def _initial(self, reads: Sequence[int]) -> frozenset[str]:
        if self.initial is not None or not reads:
            return self.initial or frozenset()
        return frozenset.intersection(*(self.members[read] for read in reads))

    def describe(self, time: int, read: int, budget: Budget) -> Violation:
        """Says which member the read lacks or should not have, and which operation shows that."""
        history = self.subhistories.history
        of = self.subhistories.actions.operation
        returned = self.members[read]
        who = history.who(of[read])
        place = self.subhistories.name(0)
        others = [r for r in self.members if r != read and self.end[r] <= time]
        initial = self._initial([*others, read])
        never_added = [
            m for m in returned - initial if m not in self.add or self.start[self.add[m]] > time
        ]
        lost = [
            (m, e)
            for m, e in self.add.items()
            if m not in returned and self.end[e] < self.start[read]
        ]
        lost += [
            (m, r)
            for r in others
            if self.end[r] < self.start[read]
            for m in sorted(self.members[r] - returned)
        ]
        if never_added:
            text = (
                f"{who} found {listed(sorted(never_added)[:3])} in {place}, but nobody had added it"
            )
            shown: list[int] = []
        elif lost:
            member = lost[0][0]
            shown = [lost[0][1]]
            did = "added" if self.add.get(member) == shown[0] else "found"
            text = (
                f"{who} read {place} without {member}, which {history.who(of[shown[0]])} had "
                f"already {did}"
            )
        else:
            text = f"{who} read a state of {place} that contradicts the other reads"
            shown = others[-2:]
            for other in others:
                here = returned - self.members[other]
                if here and (there := self.members[other] - returned):
                    mine = min(here)
                    theirs = min(there)
                    text = f"{who} read {place} with {mine} but without {theirs}"
                    shown = [other]
                    text += f", and {history.who(of[other])} read the opposite"
        ties: list[Tie] = [
            (of[e], of[read], BEFORE) for e in shown if self.end[e] < self.start[read]
        ]
        return history.violation(
            "no-linearization",
            f"{text}.",
            of[read],
            of[shown].tolist(),
            ties,
            history.facts(of[read]),
        )
