"""What the rungs of the ladder cost, by rule of thumb: those that nobody requires never make a verdict late.

The rule looks at sizes alone, so that the same history is always told the same, however busy the machine is.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping

import numpy as np

from tracekit.consistency.ladder import RELATED
from tracekit.execution import Execution

UNNOTICED_S = 0.5
"""Seconds that measured rungs may always take together, by the rule."""
SEARCH_S = 2.0
"""Seconds that a search may take that is not required."""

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
"""Microseconds an operation, and an operation and client; what is not here costs nothing worth the name."""


def allowance(required: Iterable[str], execution: Execution) -> float:
    """Seconds for all measured rungs: as many as the required ones take, or as nobody notices."""
    return max(UNNOTICED_S, sum(seconds(name, execution) for name in sorted(required)))


def seconds(name: str, execution: Execution) -> float:
    """What a check would take on this history on a usual machine, by the rule of thumb."""
    if name not in COSTS:
        return 0.0
    count = len(execution.operations)
    an_operation, an_operation_and_client = COSTS[name]
    return count * (an_operation + an_operation_and_client * _clients(execution)) / 1e6


def _clients(execution: Execution) -> int:
    return len(np.flatnonzero(np.bincount(execution.operations.process))) if len(execution.operations) else 0
