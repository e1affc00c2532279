"""What the picture of a broken key shows: operations around the wrong one, and an order that fits all the others."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

import numpy as np

from tracekit.base.arrays import Int64, isin, order_by
from tracekit.consistency.cells import Cells, alone, selected, with_unknown_beginning
from tracekit.consistency.findings import CERTIFIED
from tracekit.consistency.linearizability.search import judge as search
from tracekit.execution import Budget
from tracekit.history.models import ABSENT, ANY, COMPUTED
from tracekit.history.operations import BEGINNING, NEVER, Outcome

SHOWN = 16
"""Operations that have a place."""


def operations_around(cells: Cells, key: int, wrong: int, budget: Budget) -> dict[str, Any] | None:
    """The key's operations until the wrong one was answered.

    ``point`` is a moment at which each may have happened, so that all answers but the wrong one fit, and ``states``
    are what the object then was; without such an order there are none. ``skipped`` counts operations left out right
    before.
    """
    part = alone(cells, key)
    a, culprit = part.actions, int(np.argmax(part.actions.operation == wrong))
    over = int(a.end[culprit])
    if over == NEVER or a.operation[culprit] != wrong:
        return None
    begun = np.flatnonzero((a.start <= over) & (np.arange(len(a.start)) != culprit))
    begun = begun[order_by(a.start[begun])]
    order, values = _fitting(part, begun[1 - CERTIFIED :], over, len(begun) >= CERTIFIED, budget)
    moments = _points(part, order, over)
    points = dict(zip(order.tolist(), moments, strict=True))
    by_start = np.append(begun, culprit)[order_by(np.append(a.start[begun], a.start[culprit]))]
    shown = _chosen(part, by_start, culprit, order)
    place = {entry: int(np.argmax(by_start == entry)) for entry in shown}
    operations, last = [], -1
    for entry in shown:
        operations.append(
            {
                **_operation(part, entry, over),
                "skipped": place[entry] - last - 1,
                "point": points.get(entry),
                "wrong": entry == culprit,
            }
        )
        last = place[entry]
    wanted = int(a.equals[culprit])
    return {
        "picture": "operations",
        "object": cells.name(key),
        "wanted": None if a.calls is not None or wanted == ANY else a.values.text(wanted),
        "total": len(by_start),
        "operations": operations,
        "states": _states(list(zip(moments, map(values.get, order.tolist()), strict=True)), operations, over),
    }


def _states(values: Sequence[tuple[int, str | None]], operations: Sequence[Mapping[str, Any]], over: int) -> list[Any]:
    """What the object was, and from when to when; only where something else is shown."""
    changes = [(at, value) for k, (at, value) in enumerate(values) if value and (not k or values[k - 1][1] != value)]
    ends = [*(at for at, _ in changes[1:]), over]
    spans: list[dict[str, Any]] = [
        {"value": value, "from": at, "to": end} for (at, value), end in zip(changes, ends, strict=bool(changes))
    ]
    wrong = next(operation for operation in operations if operation["wrong"])
    since = wrong["start"] if wrong["start"] is not None else over
    points = [operation["point"] for operation in operations if operation["point"] is not None]
    return [s for s in spans if s["to"] >= since or any(s["from"] <= point <= s["to"] for point in points)]


def _fitting(part: Cells, begun: Int64, over: int, late: bool, budget: Budget) -> tuple[Int64, dict[int, str]]:
    """Entries in an order that explains their answers, and what the object was after each. Those that were still open
    may have happened. late: those before are left out."""
    some = selected(part, begun)
    some = replace(some, actions=replace(some.actions, end=np.where(some.actions.end > over, NEVER, some.actions.end)))
    some = with_unknown_beginning(some) if late else some
    found = search.decide(some, budget)
    if found.broken or found.undecided or 0 not in found.orders:
        return begun[:0], {}
    entry_of = dict(zip(part.actions.operation[begun].tolist(), begun.tolist(), strict=True))
    order = np.array([entry_of[operation] for operation in found.orders[0].tolist()], np.int64)
    if part.actions.calls is not None or (part.actions.effect[order] == COMPUTED).any():
        return order, {}
    values, current = {}, int(part.initial[0]) if not late else ANY
    for entry in order.tolist():
        a = part.actions
        current = (
            int(a.effect[entry]) if a.effect[entry] != ANY else int(a.equals[entry]) if current == ANY else current
        )
        values[entry] = a.values.text(current) if current not in (ANY, ABSENT) else "nil"
    return order, values


def _points(part: Cells, order: Int64, over: int) -> list[int]:
    """Moments within the operations' intervals that rise along the order: those with the same room share it evenly."""
    a = part.actions
    if not len(order):
        return []
    start, end = a.start[order], np.minimum(a.end[order], over)
    earliest = np.maximum.accumulate(np.where(start == BEGINNING, end, start))
    latest = np.maximum(np.minimum.accumulate(end[::-1])[::-1], earliest)
    first = np.flatnonzero(np.append(True, (np.diff(earliest) != 0) | (np.diff(latest) != 0)))
    sharing = np.repeat(np.diff(np.append(first, len(order))), np.diff(np.append(first, len(order))))
    turn = np.arange(len(order)) - np.repeat(first, np.diff(np.append(first, len(order)))) + 1
    points = earliest + ((latest - earliest) * (turn / (sharing + 1))).astype(np.int64)
    rising: list[int] = np.minimum(np.maximum.accumulate(points), latest).tolist()
    return rising


def _chosen(part: Cells, by_start: Int64, culprit: int, order: Int64) -> Sequence[int]:
    """The wrong operation, those that are open with it or ended last before it, and who wrote what it needs."""
    a = part.actions
    wanted = a.equals[culprit]
    writes = np.flatnonzero((a.effect == wanted) & (a.start <= a.end[culprit])) if wanted != ANY else by_start[:0]
    source = writes[order_by(a.start[writes])][-1:].tolist()
    if source and source[0] in order.tolist():  # and who replaced it
        behind = order[order.tolist().index(source[0]) + 1 :]
        source += behind[a.effect[behind] != ANY][:1].tolist()
    nearest = by_start[order_by(-np.minimum(a.end[by_start], a.end[culprit]))][:SHOWN].tolist()
    chosen = list(dict.fromkeys([culprit, *source, *nearest]))[:SHOWN]
    return list(by_start[isin(by_start, chosen)].tolist())


def _operation(part: Cells, entry: int, over: int) -> dict[str, Any]:
    a, history = part.actions, part.history
    operation = int(a.operation[entry])
    start, end = int(a.start[entry]), int(a.end[entry])
    return {
        "client": history.client(operation),
        "text": history.brief(operation),
        "event": history.event(operation, completed=history.operations.outcome[operation] != Outcome.INFO),
        "start": None if start == BEGINNING else start,
        "end": end if end <= over else None,
    }
