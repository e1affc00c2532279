"""What a method reports for the keys that it judged: each one holds, is violated, or is undecided.

Operations are identified by their index in ``execution.operations``, so the findings of several
methods can be merged.
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import field, replace
from typing import Any

from tracekit.base.arrays import Bool, Int64
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement
from tracekit.checks.consistency.history import BEFORE
from tracekit.checks.consistency.subhistories import Subhistories
from tracekit.execution import Budget
from tracekit.history.operations import NEVER
from tracekit.results import Violation

MAX_CERTIFIED = 1000
"""Linearizations of up to this many operations are kept and reported as certificates."""


def keeps_orders(subhistories: Subhistories) -> bool:
    """Whether a method should return its linearizations."""
    return subhistories.with_orders or len(subhistories.key) <= MAX_CERTIFIED


@immutable
class Broken:
    """A key that has no linearization.

    Attributes
    ----------
    breaks: the operation whose completion reveals the violation.
    describe: builds the witness within a budget.
    count: the number of violations on this key.
    describe_each: yields a witness for each of them, if there may be several.
    knows_culprit: whether the budget of `describe` only shortens the witness. Otherwise it also
        goes into finding the culprit and the anomaly.
    """

    breaks: int
    describe: Callable[[Budget], Violation]
    count: int = 1
    describe_each: Callable[[Budget], Iterable[Violation]] | None = None
    knows_culprit: bool = False


@immutable
class Undecided:
    """A key on which a method gave up.

    Attributes
    ----------
    at: the operation whose invocation or completion was next.
    since: the operation that had been open longest at that point, or else `at`.
    open, crashed: how many operations were open, and how many of those never completed.
    decided: the number of the key's events before that point. This prefix has a linearization.
    order: that linearization; empty if the history is too large or the method keeps none.
    advice: what the user can change to avoid the problem.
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
    """The results for some keys. A key that is neither broken nor undecided holds.

    Attributes
    ----------
    orders: a linearization for each key that holds, unless it is too long or the method keeps none.
    methods: for each method's name, its description and the number of keys that it judged.
    declined: keys that the method turned out to be unable to judge.
    facts: anything else that a method reports.
    """

    broken: Mapping[int, Broken] = field(default_factory=dict)
    undecided: Mapping[int, Undecided] = field(default_factory=dict)
    orders: Mapping[int, Int64] = field(default_factory=dict)
    methods: Mapping[str, tuple[str, int]] = field(default_factory=dict)
    declined: frozenset[int] = frozenset()
    facts: Mapping[str, Any] = field(default_factory=dict)

    def __or__(self, other: Findings) -> Findings:
        """Merges the findings for disjoint keys."""
        return Findings(
            {**self.broken, **other.broken},
            {**self.undecided, **other.undecided},
            {**self.orders, **other.orders},
            {**self.methods, **other.methods},
            self.declined | other.declined,
            {**self.facts, **other.facts},
        )

    def instead(self, keys: Bool, again: Findings) -> Findings:
        """Replaces the findings for the keys in a mask by those of another method."""
        kept = replace(
            self,
            broken={key: one for key, one in self.broken.items() if not keys[key]},
            undecided={key: one for key, one in self.undecided.items() if not keys[key]},
            orders={key: order for key, order in self.orders.items() if not keys[key]},
        )
        return replace(kept | again, methods=self.methods)

    @property
    def method(self) -> str:
        """Says which method decided how many keys, and why it was chosen."""
        counted = [
            f"{text}: {n} key{'s' if n > 1 else ''}" for text, n in self.methods.values() if n
        ]
        return "; ".join(counted) or "nothing to check"


def broken_by(
    subhistories: Subhistories,
    anomaly: str,
    text: str,
    core: Iterable[int],
    *,
    breaks: int = -1,
    ties: Iterable[tuple[int, int, Statement]] | None = None,
    facts: Mapping[str, Any] | None = None,
) -> Broken:
    """A violated key whose witness is a few entries, the `core`.

    Parameters
    ----------
    breaks: the entry whose completion reveals the violation; -1 for the one that ended last.
    ties: the edges of the witness. By default there is one wherever an operation ended before
        another began.
    """
    actions = subhistories.actions
    history = subhistories.history
    shown = tuple(core)
    if ties is None:
        ties = [
            (one, other, BEFORE)
            for one in shown
            for other in shown
            if actions.end[one] < actions.start[other]
        ]
    if breaks < 0:
        completed = (entry for entry in shown if actions.end[entry] != NEVER)
        breaks = max(completed, key=lambda entry: int(actions.end[entry]), default=shown[-1])

    tied = [
        (actions.operation[one], actions.operation[other], reason) for one, other, reason in ties
    ]
    operation = int(actions.operation[breaks])
    others = actions.operation[[e for e in shown if e != breaks]].tolist()

    def describe(budget: Budget) -> Violation:
        return history.violation(
            anomaly, text, operation, others, tied, history.facts(operation) | dict(facts or {})
        )

    return Broken(operation, describe)
