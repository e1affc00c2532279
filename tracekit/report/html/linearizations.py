"""The orders that make a run linearizable, for ``static/families/linearizations.js``.

    value   [nil   ][1                ][2          ]
    c1       [write 1|  ]        [write| 2 ?        ...
    c2           [  read → 1|  ]           [read| → 2]

A page cannot search, so it carries an order for each of the busiest keys. Calls without an effect
are left out, since an outage has hundreds. Times are ranks: the picture is not to scale, and every
start, point and end gets a place of its own.
"""

import re
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, inverse_permutation, isin, order_by, unique
from tracekit.base.words import shorten_apart
from tracekit.checks.consistency.linearizability.containers import distinct
from tracekit.checks.consistency.linearizability.registers import written_once
from tracekit.checks.consistency.subhistories import Subhistories, of_keys, select_entries
from tracekit.execution import Budget, Execution
from tracekit.explain.why.orders import Linearization, linearize, prefix, timed_subhistories
from tracekit.history.models import ABSENT, ANY
from tracekit.history.operations import BEGINNING, NEVER
from tracekit.inputs.find.table_parts import natural_order

MAX_KEYS = 64
MAX_SHOWN = 3_000
"""The most calls of all keys together that a page carries."""
MAX_UNIQUE = 100_000
"""Registers with unique values need no search, so this many of their calls are put in order."""
MAX_STEPPED = 1_000
"""Of one key that is replayed call by call. Each state of a set or a queue is a copy of it."""
BUDGET_S = 1.0
STRETCH = 8
"""About this many operations are in view at once."""
VALUE_WIDTH = 24
VERB = re.compile(r"^(\S*(?: →)? ?)")
"""What precedes the value in ``write 3`` and in ``read → 3``."""


def draw_linearizations(execution: Execution) -> dict[str, Any] | None:
    """Returns the picture, or None if there is nothing to put in order. Use `execution.derive`."""
    subhistories = execution.derive(timed_subhistories)
    if subhistories is None:
        return None
    sizes = subhistories.sizes * subhistories.having(subhistories.actions.end != NEVER)
    if sizes.max(initial=0) < 2:
        return None
    is_busy = isin(np.arange(len(sizes)), order_by(-sizes)[:MAX_KEYS])
    busy = of_keys(subhistories, is_busy & (sizes > 0))

    until = _find_limit(busy)
    early = _cut_off(busy, until)
    keys = unique(early.key[early.actions.end != NEVER]).tolist()
    if not keys:
        return None
    budget = Budget(min(BUDGET_S, execution.options.budget_s))
    orders = linearize(early, dict.fromkeys(keys, until), budget)

    history = subhistories.history
    key_of, _ = history.keys
    totals = np.bincount(key_of)
    is_cut = busy.having((busy.actions.end > until) & (busy.actions.end != NEVER))
    most = _find_share(early.sizes[keys], MAX_SHOWN)
    pictures = []
    for key in sorted(keys, key=lambda key: natural_order(history.key_name(key))):
        picture = {"object": history.key_name(key), "total": int(totals[key])}
        order = orders.get(key)
        if order and not order.is_prefix:
            picture |= _draw_order(order, until, most) | {"is_cut": bool(is_cut[key])}
        pictures.append(picture)
    return {"picture": "linearizations", "keys": pictures, "total": len(sizes)}


def _find_limit(busy: Subhistories) -> int:
    """Returns the time up to which the keys are put in order."""
    actions = busy.actions
    if len(busy.key) <= MAX_UNIQUE and written_once(busy)[busy.key].all():
        return NEVER
    begun = np.where(actions.start == BEGINNING, actions.end, actions.start)
    stepped = begun[(busy.key == busy.sizes.argmax()) & (actions.argument != ANY)]
    limits = [(begun, MAX_SHOWN), (stepped, MAX_STEPPED)]
    times = [int(np.partition(own, most)[most]) for own, most in limits if len(own) > most]
    return min(times, default=NEVER)


def _cut_off(busy: Subhistories, until: int) -> Subhistories:
    """Returns a short history that is linearizable too, and is the same up to some time.

    A container stays linearizable if all calls about some elements are left out, so it loses the
    elements that come later. In any other object, the calls that are under way become optional.
    """
    actions = busy.actions
    is_early = actions.start <= until
    if until != NEVER and distinct.decidable(select_entries(busy, is_early))[busy.key].all():
        given, answered = busy.calls.given, busy.calls.answered
        named = concat(given[is_early], answered[is_early])
        elements = named[(named > ABSENT) & isin(named, given)]
        is_about_them = isin(given, elements) | isin(answered, elements)
        may_take_them = (actions.end == NEVER) & (given == ABSENT)
        return select_entries(busy, is_early | is_about_them | may_take_them)
    is_needed = (actions.effect != ANY) | (actions.end <= until)
    return prefix(select_entries(busy, is_early & is_needed), until)


def _find_share(sizes: Int64, room: int) -> int:
    """Returns how much each may have, so that all fit. The small leave their share to the large."""
    for waiting, size in zip(range(len(sizes), 0, -1), sorted(sizes.tolist()), strict=True):
        if size * waiting > room:
            return room // waiting
        room -= size
    return int(sizes.max(initial=0))


def _draw_order(order: Linearization, until: int, most: int) -> dict[str, Any]:
    """Describes at most `most` calls around the most telling stretch before `until`."""
    history = order.part.history
    ordered = order.part.actions.operation
    # A drain takes effect once for each element, and is drawn at the last one.
    steps = np.flatnonzero(concat(ordered[1:] != ordered[:-1], True))
    steps = steps[: max(1, np.count_nonzero(order.points[steps] <= until))]
    calls = ordered[steps]
    start = history.operations.start[calls]
    end = history.operations.end[calls]

    # Among equal times, the order decides. So a start never lies behind its point.
    times = np.concatenate([start, order.points[steps], end])
    start_rank, point_rank, end_rank = np.split(
        inverse_permutation(order_by(times, np.tile(steps, 3))), 3
    )
    interest = _rate(start, end, order.part.actions.effect[steps] != ANY)
    focus = int(interest.argmax())
    first = max(0, min(focus - most // 2, len(calls) - most))
    shown = slice(first, first + most)

    # The state before the first call that is shown, and then after each.
    steps_done = concat(0, steps + 1)[first : first + most + 1]
    _, examples, state = np.unique(order.states[steps_done], return_index=True, return_inverse=True)
    states = [order.describe_state(step) for step in steps_done[examples].tolist()]
    texts = [VERB.split(history.brief(call), maxsplit=1)[1:] for call in calls[shown]]
    values = _shorten_values([value for _, value in texts])
    return {
        "length": len(calls),
        "first": first,
        "focus": focus - first,
        "interest": int(interest[focus]),
        "client": list(map(history.client, calls[shown])),
        "text": [verb + value for (verb, _), value in zip(texts, values, strict=True)],
        "event": history.events(calls[shown]),
        "start": np.where(start == BEGINNING, -1, start_rank)[shown].tolist(),
        "point": point_rank[shown].tolist(),
        "end": np.where(end == NEVER, -1, end_rank)[shown].tolist(),
        "state": state.tolist(),
        "states": _shorten_values(states),
    }


def _shorten_values(values: list[str]) -> list[str]:
    """Keeps the part of each long value that tells it from the others."""
    shortened = shorten_apart(values, VALUE_WIDTH)
    return [value and short for value, short in zip(values, shortened, strict=True)]


def _rate(start: Int64, end: Int64, is_update: Bool) -> Int64:
    """Rates the stretch around each call by how little the times alone say about its order.

    An update that took effect without a response counts most. Next come calls that overlap an
    update, above all if they take effect in another order than they started.
    """
    is_open = end == NEVER
    may_matter = (is_update[1:] | is_update[:-1]) & ~is_open[1:] & ~is_open[:-1]
    overlaps = may_matter & (start[1:] <= end[:-1])
    overtakes = overlaps & (start[1:] < start[:-1])
    points = concat(0, overlaps.astype(np.int64) + overtakes)
    around = np.convolve(points, np.ones(STRETCH + 1, np.int64))[STRETCH // 2 :][: len(points)]
    rating: Int64 = around + points + 3 * STRETCH * (is_open & is_update)
    return rating
