"""Queues and stacks into which a value goes twice: swept event by event, with the orders that are still possible.

What is possible is kept in a form of its own for each: see `queues` and `stacks`. Where a history leaves much open, few
configurations suffice mostly, so only the likely ones are followed. Where all of these fail, the sweep goes back a
little and follows more, until it is past that place: how many depends on the budget alone. Nothing is called wrong
where anything was left out before.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any

import numpy as np

from tracekit.base.arrays import order_by
from tracekit.consistency.cells import Cells
from tracekit.consistency.findings import Broken, Findings, Undecided, broken_by
from tracekit.consistency.history import either
from tracekit.execution import Budget
from tracekit.history.models import ABSENT
from tracekit.history.operations import NEVER

NARROW, NEAR, MORE = 32, 16, 4
"""Configurations that are followed, and events that the sweep goes back where these fail: each time so many times as
many."""

SEEN = 5
"""Steps that a look at a configuration stands for, by open operation."""

KEPT = 4096
"""Events to which it can go back."""

ADVICE = "put every value in only once: then nothing has to be searched, but for peeks in a stack"


class Sweep:
    """The operations on one container, by entry of the cells, and its events in order of time.

    Attributes
    ----------
    events: (moment, whether it is a completion, entry): invocations before completions of the same moment.
    place: of the event at hand. open: the operations that are open there, by completion, each with its bit in masks.
    width: how many configurations are followed. narrowed: whether an event had more.
    """

    beginning: Mapping[Any, Any]
    """The configuration before the first event."""

    def __init__(self, cells: Cells, key: int, budget: Budget) -> None:
        calls, a = cells.calls, cells.actions
        self.cells, self.budget = cells, budget
        self.function = [calls.functions[f] for f in calls.function.tolist()]
        self.given, self.answer = calls.given.tolist(), calls.answered.tolist()
        self.start, self.end = a.start.tolist(), a.end.tolist()
        self.entries: list[int] = np.flatnonzero(cells.key == key).tolist()
        ends = [(self.end[e], 1, e) for e in self.entries if self.end[e] != NEVER]
        self.events = sorted([(self.start[e], 0, e) for e in self.entries] + ends)
        self.open: dict[int, int] = {}
        self.place, self.width, self.narrowed = 0, NARROW, False

    def strange(self, configuration: Any) -> int:
        """How unlikely it is: of too many configurations, those with the least of this are followed."""
        raise NotImplementedError

    def invoked(self, configuration: Any, entry: int) -> Any:
        """What a configuration becomes when an operation opens."""
        raise NotImplementedError

    def completed(self, configuration: Any, entry: int) -> Iterator[Any]:
        """What it may become when one completes: that has happened, others before it; the fewest of these first."""
        raise NotImplementedError

    def joined(self, configurations: dict[Any, None]) -> dict[Any, None]:
        """The configurations, those as one that can be followed as one."""
        return configurations

    def was(self, configurations: Any) -> tuple[list[str], list[int]]:
        """What an operation that had no place would have found, in words, and who had put that in."""
        raise NotImplementedError

    def run(self) -> Broken | Undecided | None:
        """Goes through the events; None: the container is linearizable."""
        whole = place = farthest = 0
        back, stages = NEAR, {0: (self.beginning, self.open)}
        while place < len(self.events):
            before, self.open = stages[place]
            _, completion, entry = self.events[place]
            self.narrowed, self.place = False, place
            if completion:
                after = self._through(before, entry)
                following = {e: bit for e, bit in self.open.items() if e != entry}
            else:
                bit = ~(taken := sum(self.open.values())) & (taken + 1)
                following = dict(sorted([*self.open.items(), (entry, bit)], key=lambda item: self.end[item[0]]))
                self.open = following
                after = {self.invoked(configuration, entry): None for configuration in before}
            if self.budget.left < 0:
                return self._left(max(place, farthest))
            if not after:
                if whole == place and not self.narrowed:
                    return self._broken(before, entry, place)
                farthest, back, self.width = max(farthest, place), back * MORE, self.width * MORE
                place = place - back if place - back in stages else whole
                continue
            if len(after) > self.width:
                after = dict.fromkeys(sorted(after, key=self.strange)[: self.width])
                self.narrowed = True
            if whole == place and not self.narrowed:
                whole += 1
                del stages[place]
            elif place - KEPT > whole:
                stages.pop(place - KEPT, None)
            place += 1
            stages[place] = after, following
            if place > farthest + back:
                back, self.width = NEAR, NARROW
        return None

    def _through(self, configurations: Iterable[Any], entry: int) -> dict[Any, None]:
        """What the configurations may become when an operation completes, in turn; little more than is followed."""
        found, waiting = dict[Any, None](), [self.completed(configuration, entry) for configuration in configurations]
        while waiting:
            self.budget.take(SEEN * len(waiting) * len(self.open))
            if len(found) > self.width or self.budget.left < 0:
                self.narrowed = True
                break
            following = [next(one, None) for one in waiting]
            found |= dict.fromkeys(after for after in following if after is not None)
            waiting = [one for one, after in zip(waiting, following, strict=True) if after is not None]
        return self.joined(found)

    def _left(self, place: int) -> Undecided:
        """Gives up at an event, for want of budget."""
        open_, entry = set[int](), self.events[place][2]
        for _, _, one in self.events[:place]:
            open_ ^= {one}
        of, since = self.cells.actions.operation, min(open_, key=lambda e: (self.start[e], e), default=entry)
        crashed = sum(self.end[e] == NEVER for e in open_)
        return Undecided(self.budget.spent, int(of[entry]), int(of[since]), len(open_), crashed, place, advice=ADVICE)

    def _broken(self, configurations: Any, entry: int, place: int) -> Broken:
        """No order explains an operation."""
        did = self.cells.history.did(self.cells.actions.operation[entry])
        was, beside = self.was(configurations)
        text = f"{did}, but {either(was)}, in every order that fits the other answers."
        inserted = [e for e in self.entries if self.given[e] == self.answer[entry] != ABSENT]
        core = dict.fromkeys([e for e in inserted if self.start[e] <= self.end[entry]][-2:])
        done = sum(completion for _, completion, _ in self.events[:place])
        facts = {"operations_before": done, "minimal": False, "open_then_total": len(self.open) - 1}
        core |= dict.fromkeys(beside)
        return broken_by(self.cells, "no-linearization", text, {**core, entry: None}, breaks=entry, facts=facts)


def decide(cells: Cells, budget: Budget, sweep: Callable[[Cells, int, Budget], Sweep]) -> Findings:
    """Judges every key, short ones first, so that an exhausted budget leaves as few undecided as possible."""
    broken, undecided = dict[int, Broken](), dict[int, Undecided]()
    sizes = cells.sizes
    for key in np.flatnonzero(sizes)[order_by(sizes[sizes > 0])].tolist():
        found = sweep(cells, key, budget).run()
        if isinstance(found, Broken):
            broken[key] = found
        elif found is not None:
            undecided[key] = found
    return Findings(broken, undecided)
