"""Limits optional work, so that it never delays a verdict much.

Work is estimated from sizes and counted in steps. The same history therefore gets the same output
however busy the machine is.
"""

import math
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar

import numpy as np

from tracekit.checks.consistency.ladder import RELATED
from tracekit.execution import STEPS_PER_SECOND, Budget, Execution, counting_budgets

SHARE = 0.25
"""Optional work may take this share of what the required checks took."""
MIN_ALLOWANCE_S = 0.25
"""It may always take this many seconds, which is half of what it takes to start tracekit."""
FOR_REMARKS = 0.5
"""Remarks and witnesses get this part of it. They come first, and must leave some for the checks."""
SEARCH_S = 2.0
"""The most that the search of an optional check gets, in seconds, even with ``--all``."""

COSTS: Mapping[str, tuple[float, float]] = {
    "consistency.linearizable": (0.4, 0.0),
    "consistency.bounded-staleness": (0.6, 0.0),
    "consistency.eventual": (0.6, 0.0),
    "consistency.causal": (1.5, 0.02),
    "consistency.causal-convergence": (1.5, 0.02),
    "consistency.causal-memory": (1.5, 0.18),
    "consistency.pram": (1.5, 0.22),
    "session.read-your-writes": (1.0, 0.0),
    "session.monotonic-reads": (1.0, 0.0),
    "session.monotonic-writes": (1.0, 0.0),
    "session.writes-follow-reads": (1.0, 0.0),
} | {name: (6.0, 0.0) for name in RELATED if name.startswith("isolation.")}
"""Microseconds per operation, and per operation and client. Checks that are not listed cost next to
nothing."""


class Allowance:
    """The work that all optional checks, remarks and witnesses of one analysis may take together.

    It is a share of the required work, and at least the floor. Work is the estimate of `seconds`,
    plus the steps of the searches that run within `in_force`.

    Attributes
    ----------
    cut_short: the remarks and witnesses for which it was not enough.
    needs_witness: whether a check's first witness is minimized and drawn, whatever is left.
    """

    def __init__(self, floor_s: float, share: float = SHARE, needs_witness: bool = True) -> None:
        self.cut_short: list[str] = []
        self.needs_witness = needs_witness
        self._share = share
        self._floor_s = floor_s
        self._required_s = 0.0
        self._spent_s = 0.0
        self._searches: list[Budget] = []
        self._searched_optionally_s = 0.0

    @classmethod
    def of_run(cls, everything: bool, fraction: float = 1.0) -> Allowance:
        """everything: whether the user asked for all optional work.

        fraction: how much of its run the execution is.
        """
        return cls(math.inf if everything else MIN_ALLOWANCE_S * fraction, SHARE)

    def left(self, part: float = 1.0) -> float:
        """The seconds that remain of a part of the allowance."""
        required_s = self._required_s + self._searched_s() - self._searched_optionally_s
        return max(part * max(self._floor_s, self._share * required_s) - self._spent_s, 0.0)

    def _searched_s(self) -> float:
        return sum(budget.steps for budget in self._searches) / STEPS_PER_SECOND

    def earn(self, estimate_s: float) -> None:
        """Adds a required check."""
        self._required_s += estimate_s

    @contextmanager
    def spending(self, estimate_s: float, most_s: float = math.inf) -> Iterator[None]:
        """Charges the estimate, and the searches within the block.

        most_s: the limit on the charge. A search stops only between turns, so it may overshoot.
        """
        searched_before = self._searched_s()
        optional_before = self._searched_optionally_s
        spent_before = self._spent_s
        yield
        searched_s = self._searched_s() - searched_before
        self._searched_optionally_s = optional_before + searched_s
        self._spent_s = spent_before + min(estimate_s + searched_s, most_s)

    @contextmanager
    def in_force(self) -> Iterator[None]:
        """Within the block, searches are counted and optional ones are limited."""
        token = _IN_FORCE.set(self)
        try:
            with counting_budgets() as self._searches:
                yield
        finally:
            _IN_FORCE.reset(token)


_IN_FORCE: ContextVar[Allowance | None] = ContextVar("allowance", default=None)


def allowance_in_force() -> Allowance:
    """The allowance that limits optional searches now. Outside an analysis, nothing does."""
    return _IN_FORCE.get() or Allowance(math.inf)


class OptionalSearches:
    """Searches of one kind that no verdict depends on.

    what: names them, in case the allowance is too small.
    total_s: what they may take together, even with ``--all``.
    """

    def __init__(self, what: str, total_s: float) -> None:
        self._what = what
        self._left_s = total_s

    @contextmanager
    def next(self, most_s: float = math.inf) -> Iterator[Budget]:
        """The budget for one of them."""
        allowance = allowance_in_force()
        wanted_s = min(most_s, self._left_s)
        budget = Budget(min(wanted_s, allowance.left(FOR_REMARKS)))
        with allowance.spending(0.0, max(budget.seconds, 0.0)):
            yield budget
        self._left_s -= budget.steps / STEPS_PER_SECOND

        is_cut_short = budget.seconds < wanted_s and budget.left < 0
        if is_cut_short and self._what not in allowance.cut_short:
            allowance.cut_short.append(self._what)


def seconds(name: str, execution: Execution) -> float:
    """The estimated running time of a check on a typical machine."""
    if name not in COSTS:
        return 0.0
    count = len(execution.operations)
    an_operation, an_operation_and_client = COSTS[name]
    return count * (an_operation + an_operation_and_client * execution.derive(_clients)) / 1e6


def _clients(execution: Execution) -> int:
    if not len(execution.operations):
        return 0
    return len(np.flatnonzero(np.bincount(execution.operations.process)))
