"""The invocations and completions of each key, in the order in which a search visits them."""

import numpy as np

from tracekit.base.arrays import Int64, order_by
from tracekit.checks.consistency.subhistories import Subhistories
from tracekit.history.operations import NEVER


def timeline(subhistories: Subhistories) -> Int64:
    """The events sorted by key and time, invocations first.

    An invocation is 2 * entry, a completion 2 * entry + 1.
    """
    actions = subhistories.actions
    key = subhistories.key
    ended = np.flatnonzero(actions.end != NEVER)
    event = np.concatenate([np.arange(0, 2 * len(key), 2), 2 * ended + 1])
    return event[
        order_by(
            np.concatenate([key, key[ended]]), np.concatenate([actions.start, actions.end[ended]])
        )
    ]


def previous(subhistories: Subhistories) -> Int64:
    """Shape (k,): the last completed operation of the same client and key.

    It is -1 if there is none, or without program order.
    """
    predecessor = np.full(len(subhistories.key), -1, np.int64)
    if subhistories.program is None:
        return predecessor
    client, turn = subhistories.program.T
    order = order_by(subhistories.key, client, turn)
    ended = (subhistories.actions.end[order] != NEVER) & (client[order] >= 0)

    # In that order, find the nearest earlier entry that ended.
    position = np.where(ended, np.arange(len(order)), -1)
    last_ended = np.maximum.accumulate(np.r_[-1, position])[:-1]
    before = order[last_ended]

    same_key = subhistories.key[before] == subhistories.key[order]
    follows = (last_ended >= 0) & same_key & (client[before] == client[order])
    predecessor[order[follows]] = before[follows]
    return predecessor


def open_at_once(subhistories: Subhistories, events: Int64 | None = None) -> Int64:
    """For each key, the largest number of operations that are open at once.

    events: the `timeline`, if at hand.
    """
    widths = np.zeros(len(subhistories), np.int64)
    events = timeline(subhistories) if events is None else events
    keys, first, _ = key_spans(subhistories)
    if len(keys):
        depth = np.cumsum(1 - 2 * (events & 1))
        widths[keys] = np.maximum.reduceat(depth, first) - np.where(first > 0, depth[first - 1], 0)
    return widths


def key_spans(subhistories: Subhistories) -> tuple[Int64, Int64, Int64]:
    """The keys that have operations, and where each one's events begin and end in `timeline`."""
    crashed = subhistories.key[subhistories.actions.end == NEVER]
    events = 2 * subhistories.sizes - np.bincount(crashed, minlength=len(subhistories))
    keys = np.flatnonzero(events)
    end = np.cumsum(events)
    return keys, (end - events)[keys], end[keys]
