"""Decides whether one chain's reads fit into one sequence of writes, by building it from its end.

`nodes`, `heads`, `edges` and `reader` are as in `tracekit.kernels.consistency.causal`.
"""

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
    """Removes nodes that have no successor left. O(n + e).

    It removes those of the chain first..last-1 only if no other node can be removed.

    So when one of the chain's reads goes, exactly its past is left. All writes of its key in that
    past precede the one that it returned, so they are held back until that one has gone. Only a
    cycle can keep a node from going.

    successors: shape (n,): the number of edges that leave each node. It is used up.
    forced_out: shape (n + 1, 3): a write that was held back, the write that it precedes or -1, and
        the read that says so. Each row follows from the earlier ones, unless those already have a
        cycle.
    Returns the number of rows, or -1 if all nodes were removed.
    """
    ready = np.empty(len(nodes), np.int32)
    ready_count = 0
    for node in range(len(nodes)):
        if successors[node] == 0 and not first <= node < last:
            ready[ready_count] = node
            ready_count += 1

    # For each key: the write that must go next, the read that says so, and a linked list of the
    # writes that are held back.
    expected = np.full(keys, FREE, np.int32)
    expected_by = np.empty(keys, np.int32)
    first_waiting = np.full(keys, -1, np.int32)
    next_waiting = np.empty(len(nodes), np.int32)

    removed = 0
    forced = 0
    chain_end = last - 1
    while ready_count > 0 or (chain_end >= first and successors[chain_end] == 0):
        if ready_count > 0:
            ready_count -= 1
            node = int(ready[ready_count])
        else:
            node = chain_end
            chain_end -= 1
        chain = nodes[node, 0]
        key = nodes[node, 1]
        source = nodes[node, 2]
        in_chain = first <= node < last

        if is_write[node]:
            if expected[key] == node:
                expected[key] = FREE
                while first_waiting[key] >= 0:
                    ready[ready_count] = first_waiting[key]
                    ready_count += 1
                    first_waiting[key] = next_waiting[first_waiting[key]]
            elif expected[key] != FREE:
                forced = force(forced_out, forced, node, expected[key], expected_by[key])
                if in_chain or expected[key] < 0:
                    return forced
                next_waiting[node] = first_waiting[key]
                first_waiting[key] = node
                continue
        elif in_chain and source >= -1:
            if expected[key] == FREE:
                expected[key] = source
                expected_by[key] = node
            elif expected[key] != source:
                # Two reads of the chain each need their own source to come last.
                forced = force(forced_out, forced, source, expected[key], expected_by[key])
                return force(forced_out, forced, expected[key], source, node)

        # Release the predecessors: the source, the chain's previous node, and the edges' tails.
        removed += 1
        if source >= 0 and (reader < 0 or reader == chain):
            ready_count = release(source, successors, first, last, ready, ready_count)
        if node > 0 and nodes[node - 1, 0] == chain:
            ready_count = release(node - 1, successors, first, last, ready, ready_count)
        edge = heads[node]
        while edge >= 0:
            if edges[edge, 0] >= 0:
                ready_count = release(edges[edge, 0], successors, first, last, ready, ready_count)
            edge = edges[edge, 1]
    return -1 if removed == len(nodes) else forced


@kernel
def force(forced_out: Array, count: int, write: int, later_write: int, read: int) -> int:
    """Adds a row, unless the write is the initial one. Returns the new number of rows."""
    if write < 0:
        return count
    forced_out[count, 0] = write
    forced_out[count, 1] = later_write
    forced_out[count, 2] = read
    return count + 1


@kernel
def release(node: int, successors: Array, first: int, last: int, ready: Array, count: int) -> int:
    """Notes that one of a node's successors has gone. Returns the new number of ready nodes."""
    successors[node] -= 1
    if successors[node] != 0 or first <= node < last:
        return count
    ready[count] = node
    return count + 1
