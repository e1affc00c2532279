"""Builds the witness of a violation: a few events, causes first, and the edges that link them."""

from collections.abc import Iterable, Mapping, Sequence
from itertools import pairwise
from typing import Any

import numpy as np

from tracekit.base.arrays import Int64, order_by
from tracekit.base.statements import Link, Statement
from tracekit.execution import Execution
from tracekit.order.precedence.real_time import ordering_clock, rank_clocks
from tracekit.results import Edge, Violation
from tracekit.trace.trace import Trace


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
    """Builds a violation from the row and description of each event.

    The rule was broken at the last one.

    Parameters
    ----------
    facts: numbers and names. NumPy values are converted.
    ties: (row, row, reason) for each edge, if the edges are not those of happens-before. The events
        then keep the order in which they are given.
    moment: the data for the family's picture; see `Violation`.
    """
    texts = {int(row): text for row, text in reversed(events)}
    final = int(events[-1][0])
    if ties is None:
        rows = [row for row in in_causal_order(execution, list(texts)) if row != final] + [final]
        links = edges(execution, rows)
    else:
        rows = list(dict.fromkeys(int(row) for row, _ in events))
        links = tuple(dict.fromkeys(execution.edge(*tie) for tie in ties))
    return Violation(
        anomaly=anomaly,
        summary=summary,
        events=execution.witness([(row, texts[row]) for row in rows]),
        edges=links,
        facts={name: _to_json(value) for name, value in facts.items()},
        damage=damage,
        moment=moment,
    )


def _to_json(value: Any) -> Any:
    """Converts NumPy values and tuples to plain JSON values."""
    if isinstance(value, np.ndarray | np.generic):
        return value.tolist()
    return [_to_json(member) for member in value] if isinstance(value, list | tuple) else value


def clock_at(trace: Trace, rows: Int64) -> Int64:
    """The times of some rows by the best clock that they all have; 0 for all if there is none."""
    column = trace.get(ordering_clock(trace, rows))
    return np.zeros(len(rows), np.int64) if column is None else column.gather(rows, np.int64)


def in_causal_order(execution: Execution, rows: Sequence[int]) -> list[int]:
    """Sorts rows so that they respect happens-before.

    A recorder's order or a global clock orders concurrent ones.
    """
    at = np.asarray(rows, np.int64)
    for name, column in rank_clocks(execution.trace):
        if name != "time_ns" and bool(column.filled[at].all()):
            ordered = at[order_by(column.array[at], at)]
            later, earlier = np.triu_indices(len(ordered), 1)[::-1]
            if not bool(
                execution.happens_before.surely_precedes(ordered[later], ordered[earlier]).any()
            ):
                return [int(r) for r in ordered]
    return [int(r) for r in at[order_by(execution.happens_before.lamport(at), at)]]


def edges(execution: Execution, rows: Sequence[int]) -> tuple[Edge, ...]:
    """Links each event to the nearest one that happens before it, and each receive to its send."""
    links = []
    order = execution.happens_before
    for i, row in enumerate(rows):
        nearest = next(
            (
                earlier
                for earlier in reversed(rows[:i])
                if bool(order.surely_precedes(earlier, row))
            ),
            None,
        )
        sends = [send for send in order.senders(row).tolist() if send in rows]
        if nearest is not None and nearest not in sends:
            links.append(execution.edge(nearest, row, _message_chain(execution, nearest, row)))
        links += [execution.edge(send, row) for send in sends]
    return tuple(links)


def _message_chain(execution: Execution, first: int, second: int) -> Statement | None:
    """Names the messages that lead from one event to another, if it takes two or three of them."""
    if execution.carrier(first, second) is not None:
        return None
    order = execution.happens_before
    path = order.path(first, second).tolist()
    messages = [
        order.messages.name(row)
        for send, row in pairwise(path)
        if order.messages.send_of[row] == send
    ]
    if order.messages.identified and 1 < len(messages) <= 3:
        # The messages have different senders, so the tie names none.
        reason = f"messages {', '.join(messages)}"
        escaped = reason.replace("{", "{{").replace("}", "}}")
        return Statement(Link.MESSAGE, reason, tie=f"after {{}}, through {escaped}")
    return None


def operation_at(execution: Execution, event: str) -> int:
    """The operation that an event invokes or completes; -1 if there is none. O(operations)."""
    operations = execution.operations
    row = execution.trace.find(event)
    is_own = (operations.invoke == row) | (operations.completion == row)
    return int(is_own.argmax()) if is_own.any() else -1
