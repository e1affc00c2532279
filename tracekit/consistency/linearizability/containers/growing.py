"""Sets that only grow and are read whole, each member added once: Jepsen's sets, whatever was never answered.

Reads stand by size, each set within the next; a member goes in between the last read without it and the first with it.
There is no other order, so the set is linearizable if in this one nothing stands behind what began after its end.
"""

from __future__ import annotations

import json
from bisect import bisect_left
from collections.abc import Iterable, Sequence
from functools import partial
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, unique
from tracekit.base.words import listed
from tracekit.consistency.cells import Cells, alone
from tracekit.consistency.findings import CERTIFIED, Broken, Findings
from tracekit.consistency.history import BEFORE, Tie
from tracekit.execution import Budget
from tracekit.history.canonical import json_text
from tracekit.history.models import UNANSWERED
from tracekit.history.operations import NEVER
from tracekit.results import Violation


def decidable(cells: Cells) -> Bool:
    """Shape (keys,): sets of which all calls are reads, and adds of different members."""
    if cells.history.model.name != "set" or cells.program is not None:
        return np.zeros(len(cells), np.bool_)
    calls, a = cells.calls, cells.actions
    add, read = (
        isin(calls.function, [n for n, f in enumerate(calls.functions) if f == name]) for name in ("add", "read")
    )
    told = isin(calls.answered, [calls.values.codes.get(text, UNANSWERED - 1) for text in ("true", "false")])
    added = np.sort((cells.key * (len(calls.values) + 1) + calls.given)[add])
    twice = added[1:][added[1:] == added[:-1]] // (len(calls.values) + 1)
    fits = cells.having(read) & ~cells.having(~(add | read) | (add & told)) & ~isin(np.arange(len(cells)), twice)
    return fits & (len(a.end) > 0)


def decide(cells: Cells) -> Findings:
    """Judges every key. O(n log n), and the length of all lists that were read."""
    broken, orders, declined = dict[int, Broken](), dict[int, Int64](), set[int]()
    for key in unique(cells.key).tolist():
        one = _Growing(alone(cells, key))
        if one.repeated:
            declined.add(key)
            continue
        if (order := one.order(NEVER)) is not None:
            orders[key] = one.cells.actions.operation[order]
            continue
        ends = sorted({one.end[read] for read in one.members})
        moment = ends[bisect_left(ends, True, key=lambda moment: one.order(moment) is None)]
        read = next(read for read in one.members if one.end[read] == moment)
        broken[key] = Broken(int(one.cells.actions.operation[read]), partial(one.describe, moment, read))
    return Findings(broken, orders=orders if len(cells.key) <= CERTIFIED else {}, declined=frozenset(declined))


class _Growing:
    """One set.

    Attributes
    ----------
    repeated: whether some read has a member twice.
    members: by read the members that it returned. add: by member what added it.
    initial: members of the beginning; None: whatever all reads have.
    """

    def __init__(self, cells: Cells) -> None:
        calls, a, choice = cells.calls, cells.actions, cells.history.choice
        self.cells, self.start, self.end = cells, a.start.tolist(), a.end.tolist()
        names, text = [calls.functions[f] for f in calls.function.tolist()], calls.values.text
        self.add = {text(calls.given[e]): e for e, name in enumerate(names) if name == "add"}
        known: dict[int, frozenset[str]] = {}
        self.repeated = False
        self.members: dict[int, frozenset[str]] = {}
        for e, (name, code) in enumerate(zip(names, calls.answered.tolist(), strict=True)):
            if name == "read":
                answer: Any = calls.values.value(code)
                self.members[e] = known.setdefault(code, frozenset(map(json_text, answer or ())))
                self.repeated |= len(self.members[e]) < len(answer or ())
        began = choice.initial if choice is not None else None
        self.initial = None if began == "any" else frozenset(map(json_text, json.loads(began or "null") or ()))

    def order(self, moment: int) -> list[int] | None:
        """A linearization of what had happened by a moment; None: there is none."""
        reads = sorted(
            (r for r in self.members if self.end[r] <= moment), key=lambda r: (len(self.members[r]), self.start[r])
        )
        initial = self._initial(reads)
        placed, there = list[int](), initial
        for read in reads:
            new = self.members[read] - there
            if len(self.members[read]) != len(there) + len(new) or not new <= self.add.keys():
                return None
            placed += [*self._by_start(self.add[m] for m in new), read]
            there = self.members[read]
        rest = (e for m, e in self.add.items() if m not in there and self.end[e] <= moment and m not in initial)
        placed += self._by_start(rest)
        latest = np.maximum.accumulate(np.array([self.start[e] for e in placed]))
        return None if (np.array([self.end[e] for e in placed]) < latest).any() else placed

    def _by_start(self, entries: Iterable[int]) -> list[int]:
        return sorted(entries, key=lambda e: (self.start[e], e))

    def _initial(self, reads: Sequence[int]) -> frozenset[str]:
        if self.initial is not None or not reads:
            return self.initial or frozenset()
        return frozenset.intersection(*(self.members[read] for read in reads))

    def describe(self, moment: int, read: int, budget: Budget) -> Violation:
        """What the read lacks or has, and who shows that it should not."""
        history, of, found = self.cells.history, self.cells.actions.operation, self.members[read]
        who, place = history.who(of[read]), self.cells.name(0)
        others = [r for r in self.members if r != read and self.end[r] <= moment]
        initial = self._initial([*others, read])
        strange = [m for m in found - initial if m not in self.add or self.start[self.add[m]] > moment]
        lost = [(m, e) for m, e in self.add.items() if m not in found and self.end[e] < self.start[read]]
        lost += [(m, r) for r in others if self.end[r] < self.start[read] for m in sorted(self.members[r] - found)]
        if strange:
            text, shown = f"{who} found {listed(sorted(strange)[:3])} in {place}, but nobody had added it", list[int]()
        elif lost:
            member, shown = lost[0][0], [lost[0][1]]
            did = "added" if self.add.get(member) == shown[0] else "found"
            text = f"{who} read {place} without {member}, which {history.who(of[shown[0]])} had already {did}"
        else:
            text, shown = f"{who} read {place} as it cannot have been between the other reads", others[-2:]
            for other in others:
                if (here := found - self.members[other]) and (there := self.members[other] - found):
                    mine, theirs = min(here), min(there)
                    text, shown = f"{who} read {place} with {mine} and without {theirs}", [other]
                    text += f", {history.who(of[other])} the other way round"
        ties: list[Tie] = [(of[e], of[read], BEFORE) for e in shown if self.end[e] < self.start[read]]
        return history.violation(
            "no-linearization", f"{text}.", of[read], of[shown].tolist(), ties, history.facts(of[read])
        )
