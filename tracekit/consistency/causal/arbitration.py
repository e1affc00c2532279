"""The fast path for causal consistency: tries the recorded order as a single order of all writes.

Suppose that causes precede their effects in this order, and that each read returns the latest write of its key in its
causal past. That proves both causal consistency and convergence (Bouajjani et al., POPL 2017), in one sweep and without
storing a clock for every operation. The recorded order usually works. If it does not, nothing follows.
"""

from __future__ import annotations

import numpy as np

from tracekit.base.arrays import Int64, inverse_permutation, order_by
from tracekit.consistency.causal.order import MAX_BYTES, Chains, chains_of, lists
from tracekit.execution import Execution

ROUNDS = 8
"""How often reads are moved after the writes that they return, if those were recorded later."""


def find_arbitration(execution: Execution) -> Int64 | None:
    """The nodes in an order that explains every read, or None. Use it through `execution.derive`. O(n k)."""
    chains = execution.derive(chains_of)
    order = _as_recorded(chains) if execution.options.causality == "sessions" else None
    if order is None:
        return None
    n, nodes = len(order), chains.nodes
    position = inverse_permutation(order).astype(np.int32)
    # The clock of a write is kept until its last read.
    read, extra = chains.read_from, chains.branches
    foreign = nodes[read.start, 0] != nodes[read.end, 0]
    starts, ends = (np.concatenate([a[foreign], b]) for a, b in ((read.start, extra.start), (read.end, extra.end)))
    until = np.full(n, -1, np.int32)
    np.maximum.at(until, starts, position[ends])
    kept = np.flatnonzero(until >= 0)
    alive = np.cumsum(np.bincount(position[kept], minlength=n) - np.bincount(until[kept], minlength=n))
    capacity = int(alive.max(initial=0)) + 1
    if 4 * chains.count * (capacity + chains.count) > MAX_BYTES:
        return None
    group = np.full(n, -1, np.int32)
    group[chains.members] = np.repeat(np.arange(len(chains.groups) - 1), np.diff(chains.groups[:, 1]))
    visits = np.stack([order, until[order], group[order]], axis=1).astype(np.int32)
    known = (position, nodes, *lists(extra, n), chains.groups, chains.members)
    keys = len(chains.key_groups) - 1
    return order if chains.kernels.explains(visits, *known, keys, chains.count, capacity) else None


def _as_recorded(chains: Chains) -> Int64 | None:
    """The nodes in recorded order, with writes at their invocation, adjusted so that causes precede effects."""
    operations, of, nodes = chains.history.operations, chains.operation, chains.nodes
    reads = nodes[:, 2] >= -1
    edges = chains.read_from + chains.branches
    row = np.where(reads, operations.completion[of], operations.row[of])
    later = nodes[:, 0].astype(np.int64) * (2 * int(row.max(initial=0)) + 2 * ROUNDS + 2)
    rank = 2 * row
    for _ in range(ROUNDS):
        rank = np.maximum.accumulate(rank + later) - later
        early = np.flatnonzero(rank[edges.start] >= rank[edges.end])
        if not len(early):
            order: Int64 = order_by(rank)
            return order
        np.maximum.at(rank, edges.end[early], rank[edges.start[early]] + 1)
    return None
