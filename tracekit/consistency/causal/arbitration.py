"""One order of all writes that explains every read: tried first, since it spares clocks of all operations.

Such an order shows causal consistency and convergence at once (Bouajjani et al., POPL 2017): causes come before their
effects, and each read returns the last write of its key among those in its past. The order in which the operations were
recorded mostly is one. Where it is none, nothing follows.
"""

from __future__ import annotations

import numpy as np

from tracekit.base.arrays import Int64, order_by
from tracekit.consistency.causal.order import MOST_BYTES, Chains, chains_of, lists
from tracekit.execution import Execution

ROUNDS = 8
"""How often reads are moved behind the writes that they return, where these were recorded later."""


def arbitrated(execution: Execution) -> Int64 | None:
    """The nodes in an order that explains every read; None where none was found. O(n k); ask through `derive`."""
    chains = execution.derive(chains_of)
    order = _as_recorded(chains) if execution.options.causality == "sessions" else None
    if order is None:
        return None
    n, nodes = len(order), chains.nodes
    place = np.empty(n, np.int32)
    place[order] = np.arange(n)
    # The clock of a write is kept until it was read for the last time.
    read, extra = chains.read_from, chains.branches
    foreign = nodes[read.start, 0] != nodes[read.end, 0]
    starts, ends = (np.concatenate([a[foreign], b]) for a, b in ((read.start, extra.start), (read.end, extra.end)))
    until = np.full(n, -1, np.int32)
    np.maximum.at(until, starts, place[ends])
    kept = np.flatnonzero(until >= 0)
    alive = np.cumsum(np.bincount(place[kept], minlength=n) - np.bincount(until[kept], minlength=n))
    room = int(alive.max(initial=0)) + 1
    if 4 * chains.count * (room + chains.count) > MOST_BYTES:
        return None
    group = np.full(n, -1, np.int32)
    group[chains.members] = np.repeat(np.arange(len(chains.groups) - 1), np.diff(chains.groups[:, 1]))
    visits = np.stack([order, until[order], group[order]], axis=1).astype(np.int32)
    known = (place, nodes, *lists(extra, n), chains.groups, chains.members)
    keys = len(chains.key_groups) - 1
    return order if chains.kernels.explains(visits, *known, keys, chains.count, room) else None


def _as_recorded(chains: Chains) -> Int64 | None:
    """Nodes as they were recorded, writes by their invocation, but causes before their effects."""
    operations, of, nodes = chains.history.operations, chains.operation, chains.nodes
    reads = nodes[:, 2] >= -1
    edges = chains.read_from + chains.branches
    row = np.where(reads, operations.completion[of], operations.row[of])
    later = nodes[:, 0].astype(np.int64) * (2 * int(row.max(initial=0)) + 2 * ROUNDS + 2)
    moment = 2 * row
    for _ in range(ROUNDS):
        moment = np.maximum.accumulate(moment + later) - later
        early = np.flatnonzero(moment[edges.start] >= moment[edges.end])
        if not len(early):
            order: Int64 = order_by(moment)
            return order
        np.maximum.at(moment, edges.end[early], moment[edges.start[early]] + 1)
    return None
