"""Witnesses of violations: a few events, causes first, and what ties each to the ones before it."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from itertools import pairwise
from typing import Any

import numpy as np

from tracekit.base.arrays import order_by
from tracekit.execution import Execution
from tracekit.results import Edge, Violation


def violation(
    execution: Execution,
    anomaly: str,
    summary: str,
    events: Sequence[tuple[int, str]],
    *,
    facts: Mapping[str, Any],
    damage: str = "",
    ties: Iterable[tuple[int, int, str]] | None = None,
    moment: Mapping[str, Any] | None = None,
) -> Violation:
    """A violation from the rows of its events, each with its words; the last one is where the rule was broken.

    Parameters
    ----------
    facts: numbers and names, those of numpy as well.
    ties: (row, row, reason): why one event comes before another, where that is not happens-before; then the events
        stand as they are given.
    moment: what the family's picture shows, see `Violation`.
    """
    texts = {int(row): text for row, text in reversed(events)}
    final = int(events[-1][0])
    if ties is None:
        rows = [row for row in in_causal_order(execution, list(texts)) if row != final] + [final]
        tied = edges(execution, rows)
    else:
        rows = list(dict.fromkeys(int(row) for row, _ in events))
        tied = tuple(dict.fromkeys(execution.edge(*tie) for tie in ties))
    return Violation(
        anomaly, summary, execution.witness([(row, texts[row]) for row in rows]), tied,
        {name: _plain(value) for name, value in facts.items()}, damage, moment,
    )  # fmt: skip


def _plain(value: Any) -> Any:
    """A value as JSON has it."""
    if isinstance(value, np.ndarray | np.generic):
        return value.tolist()
    return [_plain(member) for member in value] if isinstance(value, list | tuple) else value


def in_causal_order(execution: Execution, rows: Sequence[int]) -> list[int]:
    """Rows in an order that respects happens-before; a global clock or a recorder's order decides among the others."""
    at = np.asarray(rows, np.int64)
    for name in ("index", "true_time_ns"):
        column = execution.trace.get(name)
        if column is not None and bool(column.present[at].all()):
            ordered = at[order_by(column.values[at], at)]
            later, earlier = np.triu_indices(len(ordered), 1)[::-1]
            if not bool(execution.happens_before.precedes(ordered[later], ordered[earlier]).any()):
                return [int(r) for r in ordered]
    return [int(r) for r in at[order_by(execution.happens_before.lamport(at), at)]]


def edges(execution: Execution, rows: Sequence[int]) -> tuple[Edge, ...]:
    """Ties each event to the nearest one before it that happens before it, and a receive to its send."""
    found, order = [], execution.happens_before
    for i, row in enumerate(rows):
        nearest = next((earlier for earlier in reversed(rows[:i]) if bool(order.precedes(earlier, row))), None)
        sends = [send for send in order.senders(row).tolist() if send in rows]
        if nearest is not None and nearest not in sends:
            found.append(execution.edge(nearest, row, _reason(execution, nearest, row)))
        found += [execution.edge(send, row) for send in sends]
    return tuple(found)


def _reason(execution: Execution, first: int, second: int) -> str | None:
    """The messages between two events of different processes, where they are few and none carried it alone."""
    if execution.carrier(first, second) is not None:
        return None
    order = execution.happens_before
    path = order.path(first, second).tolist()
    messages = [order.messages.name(row) for send, row in pairwise(path) if order.messages.send_of[row] == send]
    return f"messages {', '.join(messages)}" if 1 < len(messages) <= 3 else None
