"""What a method says of the keys that it judged: each holds, is broken, or is undecided.

Operations go by their place in ``execution.operations``, so that what several methods found is one.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import field, replace
from typing import Any

from tracekit.base.arrays import Bool, Int64
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement
from tracekit.consistency.cells import Cells
from tracekit.consistency.history import BEFORE
from tracekit.execution import Budget
from tracekit.history.operations import NEVER
from tracekit.results import Violation

CERTIFIED = 1000
"""Orders of up to so many operations are kept, and written out as certificates."""


@immutable
class Broken:
    """A key without a linearization.

    Attributes
    ----------
    breaks: the operation at whose completion that shows.
    describe: the few operations that show it, in words; how long it may look for them.
    count: how many mistakes there are at the key.
    """

    breaks: int
    describe: Callable[[Budget], Violation]
    count: int = 1


@immutable
class Undecided:
    """A key that a method had to leave: why, and how hard it was there.

    Attributes
    ----------
    at: the operation whose invocation or completion was next.
    since: the operation that had been open longest then (or `at`): the window runs from one to the other.
    open, crashed: how many were open at once, and how many of them were never answered.
    decided: events of the key up to there: the longest part of the history that has a linearization for certain.
    order: that linearization; empty where the history is too large, or the method keeps none.
    advice: what would spare the method this.
    """

    reason: Statement
    at: int
    since: int
    open: int
    crashed: int
    decided: int
    order: tuple[int, ...] = ()
    advice: str = ""


@immutable
class Findings:
    """What was found at some keys; one that is neither broken nor undecided holds.

    Attributes
    ----------
    orders: by key that holds, its linearization; may leave out keys, where it is long or the method keeps none.
    methods: by name, which method that is, and why that one; and how many keys it judged.
    declined: keys that the method cannot judge after all.
    facts: what else a method has to tell, by name.
    """

    broken: Mapping[int, Broken] = field(default_factory=dict)
    undecided: Mapping[int, Undecided] = field(default_factory=dict)
    orders: Mapping[int, Int64] = field(default_factory=dict)
    methods: Mapping[str, tuple[str, int]] = field(default_factory=dict)
    declined: frozenset[int] = frozenset()
    facts: Mapping[str, Any] = field(default_factory=dict)

    def __or__(self, other: Findings) -> Findings:
        """What both found, at different keys."""
        return Findings(
            {**self.broken, **other.broken},
            {**self.undecided, **other.undecided},
            {**self.orders, **other.orders},
            {**self.methods, **other.methods},
            self.declined | other.declined,
            {**self.facts, **other.facts},
        )

    def instead(self, keys: Bool, again: Findings) -> Findings:
        """With what another method found at some keys, given as a mask, in place of what this one did."""
        kept = replace(
            self,
            broken={key: one for key, one in self.broken.items() if not keys[key]},
            undecided={key: one for key, one in self.undecided.items() if not keys[key]},
            orders={key: order for key, order in self.orders.items() if not keys[key]},
        )
        return replace(kept | again, methods=self.methods)

    @property
    def method(self) -> str:
        """Which method decided how many keys, and why that one."""
        counted = [f"{text}: {n} key{'s' if n > 1 else ''}" for text, n in self.methods.values() if n]
        return "; ".join(counted) or "nothing to judge"


def broken_by(
    cells: Cells,
    anomaly: str,
    text: str,
    core: Iterable[int],
    *,
    breaks: int = -1,
    ties: Iterable[tuple[int, int, Statement]] | None = None,
    facts: Mapping[str, Any] | None = None,
) -> Broken:
    """A key that a few operations show to be broken, given as entries of the cells.

    Parameters
    ----------
    breaks: at whose completion that shows; -1: that of the core that ended last.
    ties: why one comes before another; None: wherever one ended before another began.
    """
    a, history, shown = cells.actions, cells.history, tuple(core)
    if ties is None:
        ties = [(one, other, BEFORE) for one in shown for other in shown if a.end[one] < a.start[other]]
    if breaks < 0:
        breaks = max((e for e in shown if a.end[e] != NEVER), key=lambda e: int(a.end[e]), default=shown[-1])
    tied = [(a.operation[one], a.operation[other], reason) for one, other, reason in ties]
    operation, others = int(a.operation[breaks]), a.operation[[e for e in shown if e != breaks]].tolist()

    def describe(budget: Budget) -> Violation:
        return history.violation(anomaly, text, operation, others, tied, history.facts(operation) | dict(facts or {}))

    return Broken(operation, describe)
