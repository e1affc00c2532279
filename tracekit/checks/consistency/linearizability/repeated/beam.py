"""A beam search for queues and stacks with repeated values.

It sweeps the events and tracks the possible orders.

`queues` and `stacks` each define their own compact configurations. A few configurations are usually
enough, so only the most likely ones are followed. If they all fail, the sweep backs up and follows
more until it gets past that point, limited only by the budget. It reports a violation only if no
configuration was dropped on the way.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any

import numpy as np

from tracekit.base.arrays import order_by
from tracekit.checks.consistency.findings import Broken, Findings, Undecided, broken_by
from tracekit.checks.consistency.history import either
from tracekit.checks.consistency.subhistories import Subhistories
from tracekit.execution import Budget
from tracekit.history.models import ABSENT
from tracekit.history.operations import NEVER

# The initial beam width, the number of events to back up, and the factor by which both grow after
# each failure.
BEAM_WIDTH = 32
BACKUP_EVENTS = 16
GROWTH = 4

STEPS_PER_VISIT = 5
"""The budget steps charged for examining a configuration, per open operation."""

MAX_BACKUP = 4096
"""How many events the sweep can back up."""

ADVICE = "insert each value only once, which avoids the search except for peeks at a stack"


class Sweep:
    """The sweep over one container. Operations are identified by their entries.

    Attributes
    ----------
    events: (time, whether it is a completion, entry), sorted so that invocations come first at
        equal times.
    place: the index of the current event.
    open: the operations that are open there, sorted by completion, each with its bit in masks.
    width: the beam width.
    narrowed: whether configurations were dropped at the current event.
    """

    beginning: Mapping[Any, Any]
    """The configuration before the first event."""

    def __init__(self, subhistories: Subhistories, key: int, budget: Budget) -> None:
        calls = subhistories.calls
        actions = subhistories.actions
        self.subhistories = subhistories
        self.budget = budget
        self.function = [calls.functions[f] for f in calls.function.tolist()]
        self.given = calls.given.tolist()
        self.answer = calls.answered.tolist()
        self.start = actions.start.tolist()
        self.end = actions.end.tolist()
        self.entries: list[int] = np.flatnonzero(subhistories.key == key).tolist()
        ends = [(self.end[e], 1, e) for e in self.entries if self.end[e] != NEVER]
        self.events = sorted([(self.start[e], 0, e) for e in self.entries] + ends)
        self.open: dict[int, int] = {}
        self.place = 0
        self.width = BEAM_WIDTH
        self.narrowed = False

    def unlikelihood(self, configuration: Any) -> int:
        """Scores how unlikely a configuration is. The beam keeps the lowest scores."""
        raise NotImplementedError

    def on_invoke(self, configuration: Any, entry: int) -> Any:
        """The configuration after an operation is invoked."""
        raise NotImplementedError

    def on_complete(self, configuration: Any, entry: int) -> Iterator[Any]:
        """The configurations in which a completing operation has taken effect.

        Those with the fewest other operations come first.
        """
        raise NotImplementedError

    def merge(self, configurations: dict[Any, None]) -> dict[Any, None]:
        """Merges the configurations that can be followed as one."""
        return configurations

    def describe_alternatives(self, configurations: Any) -> tuple[list[str], list[int]]:
        """Describes what a failing operation could have found.

        It also returns the inserts of those values.
        """
        raise NotImplementedError

    def run(self) -> Broken | Undecided | None:
        """Sweeps all events. Returns None if the container is linearizable."""
        whole = place = farthest = 0
        back = BACKUP_EVENTS
        stages = {0: (self.beginning, self.open)}
        while place < len(self.events):
            before, self.open = stages[place]
            _, completion, entry = self.events[place]
            self.narrowed = False
            self.place = place
            if completion:
                after = self._advance(before, entry)
                following = {e: bit for e, bit in self.open.items() if e != entry}
            else:
                taken = sum(self.open.values())
                bit = ~taken & (taken + 1)
                following = dict(
                    sorted([*self.open.items(), (entry, bit)], key=lambda item: self.end[item[0]])
                )
                self.open = following
                after = {self.on_invoke(configuration, entry): None for configuration in before}
            if self.budget.left < 0:
                return self._give_up(max(place, farthest))
            if not after:
                if whole == place and not self.narrowed:
                    return self._describe_failure(before, entry, place)
                farthest = max(farthest, place)
                back = back * GROWTH
                self.width = self.width * GROWTH
                place = place - back if place - back in stages else whole
                continue
            if len(after) > self.width:
                after = dict.fromkeys(sorted(after, key=self.unlikelihood)[: self.width])
                self.narrowed = True
            if whole == place and not self.narrowed:
                whole += 1
                del stages[place]
            elif place - MAX_BACKUP > whole:
                stages.pop(place - MAX_BACKUP, None)
            place += 1
            stages[place] = after, following
            if place > farthest + back:
                back = BACKUP_EVENTS
                self.width = BEAM_WIDTH
        return None

    def _advance(self, configurations: Iterable[Any], entry: int) -> dict[Any, None]:
        """The successors of all configurations at a completion.

        They are taken round-robin until the beam is full.
        """
        successors: dict[Any, None] = {}
        waiting = [self.on_complete(configuration, entry) for configuration in configurations]
        while waiting:
            self.budget.take(STEPS_PER_VISIT * len(waiting) * len(self.open))
            if len(successors) > self.width or self.budget.left < 0:
                self.narrowed = True
                break
            following = [next(one, None) for one in waiting]
            successors |= dict.fromkeys(after for after in following if after is not None)
            waiting = [
                one for one, after in zip(waiting, following, strict=True) if after is not None
            ]
        return self.merge(successors)

    def _give_up(self, place: int) -> Undecided:
        """Gives up at an event because the budget is spent."""
        open_: set[int] = set()
        entry = self.events[place][2]
        for _, _, one in self.events[:place]:
            open_ ^= {one}
        operation_of = self.subhistories.actions.operation
        since = min(open_, key=lambda e: (self.start[e], e), default=entry)
        crashed = sum(self.end[e] == NEVER for e in open_)
        return Undecided(
            self.budget.spent,
            int(operation_of[entry]),
            int(operation_of[since]),
            len(open_),
            crashed,
            place,
            advice=ADVICE,
        )

    def _describe_failure(self, configurations: Any, entry: int, place: int) -> Broken:
        """The violation for an operation that no order explains."""
        did = self.subhistories.history.did(self.subhistories.actions.operation[entry])
        describe_alternatives, beside = self.describe_alternatives(configurations)
        text = (
            f"{did}, but {either(describe_alternatives)} in every order that explains the other "
            "responses."
        )
        inserted = [e for e in self.entries if self.given[e] == self.answer[entry] != ABSENT]
        core = dict.fromkeys([e for e in inserted if self.start[e] <= self.end[entry]][-2:])
        done = sum(completion for _, completion, _ in self.events[:place])
        facts = {"operations_before": done, "minimal": False, "open_then_total": len(self.open) - 1}
        core |= dict.fromkeys(beside)
        return broken_by(
            self.subhistories,
            "no-linearization",
            text,
            {**core, entry: None},
            breaks=entry,
            facts=facts,
        )


def decide(
    subhistories: Subhistories, budget: Budget, sweep: Callable[[Subhistories, int, Budget], Sweep]
) -> Findings:
    """Judges every key, shortest first, so that an exhausted budget leaves the fewest undecided."""
    broken: dict[int, Broken] = {}
    undecided: dict[int, Undecided] = {}
    sizes = subhistories.sizes
    for key in np.flatnonzero(sizes)[order_by(sizes[sizes > 0])].tolist():
        outcome = sweep(subhistories, key, budget).run()
        if isinstance(outcome, Broken):
            broken[key] = outcome
        elif outcome is not None:
            undecided[key] = outcome
    return Findings(broken, undecided)
