"""The data for the picture of a violated key.

It has the operations around the culprit, and an order that fits the rest.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

import numpy as np

from tracekit.base.arrays import Int64, concat, isin, order_by
from tracekit.checks.consistency.findings import MAX_CERTIFIED
from tracekit.checks.consistency.linearizability.search import exhaustive
from tracekit.checks.consistency.subhistories import (
    Subhistories,
    select_entries,
    single_key,
    with_unknown_initial_values,
)
from tracekit.execution import Budget
from tracekit.history.models import ABSENT, ANY, COMPUTED
from tracekit.history.operations import BEGINNING, NEVER, Outcome

MAX_SHOWN = 16
"""The most operations that a picture shows."""


def operations_around(
    subhistories: Subhistories, key: int, wrong: int, budget: Budget
) -> dict[str, Any] | None:
    """The picture of a key's operations up to the culprit's completion.

    ``point`` is a linearization point for each operation such that every response but the culprit's
    fits, and ``states`` are the object's states between those points. Both are absent if there is
    no such order. ``skipped`` counts the operations left out just before each one.
    """
    part = single_key(subhistories, key)
    actions = part.actions
    culprit = int(np.argmax(part.actions.operation == wrong))
    until = int(actions.end[culprit])
    if until == NEVER or actions.operation[culprit] != wrong:
        return None

    is_other = np.arange(len(actions.start)) != culprit
    begun = np.flatnonzero((actions.start <= until) & is_other)
    begun = begun[order_by(actions.start[begun])]
    latest = begun[1 - MAX_CERTIFIED :]
    order, values = _linearize_others(part, latest, until, len(begun) >= MAX_CERTIFIED, budget)
    times = place_points(actions.start[order], np.minimum(actions.end[order], until))
    points = dict(zip(order.tolist(), times.tolist(), strict=True))

    with_culprit = concat(begun, culprit)
    by_start = with_culprit[order_by(actions.start[with_culprit])]
    shown = _choose_shown(part, by_start, culprit, order)
    place = {entry: int(np.argmax(by_start == entry)) for entry in shown}
    operations = []
    last = -1
    for entry in shown:
        operations.append(
            {
                **_operation(part, entry, until),
                "skipped": place[entry] - last - 1,
                "point": points.get(entry),
                "wrong": entry == culprit,
            }
        )
        last = place[entry]

    expected = int(actions.equals[culprit])
    wanted = None
    if actions.calls is None and expected != ANY:
        wanted = actions.values.text(expected)
    value_at_points = [(points[entry], values.get(entry)) for entry in order.tolist()]
    return {
        "picture": "operations",
        "object": subhistories.name(key),
        "wanted": wanted,
        "total": len(by_start),
        "operations": operations,
        "states": _states(value_at_points, operations, until),
    }


def _states(
    values: Sequence[tuple[int, str | None]], operations: Sequence[Mapping[str, Any]], until: int
) -> list[Any]:
    """The object's states and their time spans, if they overlap something else in the picture."""
    changes = []
    previous = None
    for at, value in values:
        if value and value != previous:
            changes.append((at, value))
        previous = value

    wrong = next(operation for operation in operations if operation["wrong"])
    since = wrong["start"] if wrong["start"] is not None else until
    points = [operation["point"] for operation in operations if operation["point"] is not None]

    spans = []
    ends = [*(at for at, _ in changes[1:]), until]
    for (begin, value), end in zip(changes, ends, strict=False):
        if end >= since or any(begin <= point <= end for point in points):
            spans.append({"value": value, "from": begin, "to": end})
    return spans


def _linearize_others(
    part: Subhistories, begun: Int64, until: int, late: bool, budget: Budget
) -> tuple[Int64, dict[int, str]]:
    """An order of entries that explains their responses, and the object's value after each.

    Operations that were still open may have taken effect. late: whether earlier operations were
    left out.
    """
    prefix = select_entries(part, begun)
    end = np.where(prefix.actions.end > until, NEVER, prefix.actions.end)
    prefix = replace(prefix, actions=replace(prefix.actions, end=end))
    if late:
        prefix = with_unknown_initial_values(prefix)
    findings = exhaustive.decide(prefix, budget)
    if findings.broken or findings.undecided or 0 not in findings.orders:
        return begun[:0], {}

    entry_of = dict(zip(part.actions.operation[begun].tolist(), begun.tolist(), strict=True))
    order = np.array([entry_of[operation] for operation in findings.orders[0].tolist()], np.int64)
    if part.actions.calls is not None or (part.actions.effect[order] == COMPUTED).any():
        return order, {}
    values = {}
    current = int(part.initial[0]) if not late else ANY
    for entry in order.tolist():
        actions = part.actions
        if actions.effect[entry] != ANY:
            current = int(actions.effect[entry])
        elif current == ANY:
            current = int(actions.equals[entry])

        values[entry] = actions.values.text(current) if current not in (ANY, ABSENT) else "nil"
    return order, values


def place_points(start: Int64, end: Int64) -> Int64:
    """Returns linearization points that never fall, for operations that are in order.

    Operations that share a gap are spread evenly. One without a start takes effect as late as it can.
    """
    deadline = np.minimum.accumulate(end[::-1])[::-1]
    earliest = np.maximum.accumulate(np.where(start == BEGINNING, deadline, start))
    latest = np.maximum(deadline, earliest)

    first = np.flatnonzero(concat(True, (np.diff(earliest) != 0) | (np.diff(latest) != 0)))
    sizes = np.diff(concat(first, len(start)))
    turn = np.arange(len(start)) - np.repeat(first, sizes) + 1
    share = turn / (np.repeat(sizes, sizes) + 1)
    points = earliest + ((latest - earliest) * share).astype(np.int64)
    rising: Int64 = np.minimum(np.maximum.accumulate(points), latest)
    return rising


def _choose_shown(part: Subhistories, by_start: Int64, culprit: int, order: Int64) -> Sequence[int]:
    """Chooses the entries to show.

    These are the culprit, the write that it needs, and those that overlap it or ended just before.
    """
    actions = part.actions
    wanted = actions.equals[culprit]
    if wanted != ANY:
        writes = np.flatnonzero(
            (actions.effect == wanted) & (actions.start <= actions.end[culprit])
        )
    else:
        writes = by_start[:0]
    source = writes[order_by(actions.start[writes])][-1:].tolist()
    if source and source[0] in order.tolist():  # Also show the write that replaced it.
        behind = order[order.tolist().index(source[0]) + 1 :]
        source += behind[actions.effect[behind] != ANY][:1].tolist()
    nearest = by_start[order_by(-np.minimum(actions.end[by_start], actions.end[culprit]))][
        :MAX_SHOWN
    ].tolist()
    chosen = list(dict.fromkeys([culprit, *source, *nearest]))[:MAX_SHOWN]
    return list(by_start[isin(by_start, chosen)].tolist())


def _operation(part: Subhistories, entry: int, until: int) -> dict[str, Any]:
    actions = part.actions
    history = part.history
    operation = int(actions.operation[entry])
    start = int(actions.start[entry])
    end = int(actions.end[entry])
    return {
        "client": history.client(operation),
        "text": history.brief(operation),
        "event": history.event(
            operation, completed=history.operations.outcome[operation] != Outcome.INFO
        ),
        "start": None if start == BEGINNING else start,
        "end": end if end <= until else None,
    }
