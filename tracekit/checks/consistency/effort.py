"""Estimates how long each consistency check takes, so optional checks never delay a verdict much.

The estimate depends only on sizes. The same history therefore gets the same checks however busy the
machine is.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping

import numpy as np

from tracekit.checks.consistency.ladder import RELATED
from tracekit.execution import Execution

MIN_ALLOWANCE_S = 0.5
"""Optional checks may always take this many estimated seconds in total."""
SEARCH_S = 2.0
"""The budget of an optional search, in seconds."""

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


def allowance(required: Iterable[str], execution: Execution, share: float = 1.0) -> float:
    """The total seconds for optional checks.

    They get as many as the required ones take, and at least `MIN_ALLOWANCE_S`.

    share: how much of its run the execution is.
    """
    return max(MIN_ALLOWANCE_S * share, sum(seconds(name, execution) for name in sorted(required)))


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
