"""Decides whether one chain's reads fit into one sequence of writes, by building that sequence from
its end.

`nodes`, `heads`, `edges` and `reader` are as in `tracekit.kernels.causal`.
"""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray

from tracekit.kernels.engine import kernel

Array = NDArray[np.int32]

FREE = -2
"""The state of a key whose next write from the end may be any."""


@kernel
def peel(
    nodes: Array,
    heads: Array,
    edges: Array,
    is_write: NDArray[np.bool_],
    successors: Array,
    keys: int,
    first: int,
    last: int,
    reader: int,
    forced_out: Array,
) -> int:
    """Removes nodes that have no successor left, and those of the chain first..last-1 only if no
    other can. O(n + e).

    So when one of the chain's reads goes, exactly its past is left. All writes of its key in that
    past precede the one that it returned, so they are held back until that one has gone. Only a
    cycle can keep a node from going.

    successors: shape (n,): the number of edges that leave each node. It is used up.
    forced_out: shape (n + 1, 3): a write that was held back, the write that it precedes or -1, and
        the read that says so. Each row follows from the earlier ones, unless those already have a
        cycle.
    Returns the number of rows, or -1 if all nodes were removed.
    """
    n = len(nodes)
    ready = np.empty(n, np.int32)
    waiting = np.empty(n, np.int32)
    expected = np.full(keys, FREE, np.int32)
    expected_by = np.empty(keys, np.int32)
    first_waiting = np.full(keys, -1, np.int32)
    count = removed = forced = 0
    for start in range(n):
        if successors[start] == 0 and not first <= start < last:
            ready[count] = start
            count += 1
    own = last - 1
    while count > 0 or (own >= first and successors[own] == 0):
        if count > 0:
            count -= 1
            u = int(ready[count])
        else:
            u = own
            own = own - 1
        chain = nodes[u, 0]
        key = nodes[u, 1]
        source = nodes[u, 2]
        mine = first <= u < last
        if is_write[u] or (mine and source >= -1):
            write = u if is_write[u] else int(source)
            if expected[key] == FREE and not is_write[u]:
                expected[key] = source
                expected_by[key] = u
            elif expected[key] != FREE and expected[key] != write:
                if write >= 0:
                    forced_out[forced, 0] = write
                    forced_out[forced, 1] = expected[key]
                    forced_out[forced, 2] = expected_by[key]
                    forced += 1
                if not is_write[u] and expected[key] >= 0:
                    forced_out[forced, 0] = expected[key]
                    forced_out[forced, 1] = source
                    forced_out[forced, 2] = u
                    forced += 1
                if mine or expected[key] < 0:
                    return forced
                waiting[u] = first_waiting[key]
                first_waiting[key] = u
                continue
            elif is_write[u] and expected[key] == u:
                expected[key] = FREE
                while first_waiting[key] >= 0:
                    ready[count] = first_waiting[key]
                    first_waiting[key] = waiting[first_waiting[key]]
                    count += 1
        removed += 1
        e = heads[u]
        turn = 0
        while turn < 2 or e >= 0:
            if turn == 0:
                before = source if reader < 0 or reader == chain else -1
            elif turn == 1:
                before = u - 1 if u > 0 and nodes[u - 1, 0] == chain else -1
            else:
                before = edges[e, 0]
                e = edges[e, 1]
            turn += 1
            if before >= 0:
                successors[before] -= 1
                if successors[before] == 0 and not first <= before < last:
                    ready[count] = before
                    count += 1
    return -1 if removed == n else forced
