"""Maximum flow from many sources to many sinks, in resumable pieces.

See Dinic, "Algorithm for Solution of a Problem of Maximum Flow in Networks with Power Estimation",
Soviet Math. Doklady 11, 1970. The arcs of node v are ``starts[v]:starts[v + 1]``. For each arc,
`heads` is its target, `twin` its reverse and `room` its residual capacity. `supply` and `demand`
are what each node can still send and take.

SciPy's maximum flow cannot be interrupted when the budget runs out, and takes only 31-bit
capacities.
"""

import numpy as np

from tracekit.base.arrays import Int64
from tracekit.kernels.engine import kernel

UNREACHED = -1


@kernel
def distances(
    starts: Int64, heads: Int64, room: Int64, supply: Int64, demand: Int64, level_out: Int64
) -> bool:
    """Computes each node's distance from a node with supply.

    Returns whether a node with demand is reachable.

    level_out: the number of arcs with room on a shortest path, or `UNREACHED`.
    """
    queue = np.empty(len(level_out), np.int64)
    size = 0
    for v in range(len(level_out)):
        level_out[v] = UNREACHED
        if supply[v] > 0:
            level_out[v] = 0
            queue[size] = v
            size += 1

    met = False
    done = 0
    while done < size:
        v = queue[done]
        done += 1
        met = met or demand[v] > 0
        for a in range(starts[v], starts[v + 1]):
            u = heads[a]
            if room[a] > 0 and level_out[u] == UNREACHED:
                level_out[u] = level_out[v] + 1
                queue[size] = u
                size += 1
    return met


@kernel
def blocking_flow(
    starts: Int64,
    heads: Int64,
    twin: Int64,
    room_out: Int64,
    supply_out: Int64,
    demand_out: Int64,
    level_out: Int64,
    cursor_out: Int64,
    steps: int,
) -> bool:
    """Sends a blocking flow along the level graph.

    Returns False if it ran out of steps and must be called again.

    Flow is booked when the search backs out of an arc, so a long path costs its length only once.

    level_out: from `distances`. Dead ends become `UNREACHED`.
    cursor_out: a copy of `starts` at the beginning of a round.
    steps: must exceed the number of nodes, because the current path is abandoned when they run out.
    """
    path = np.empty(len(level_out), np.int64)
    sent_before = np.empty(len(level_out), np.int64)
    limit = np.empty(len(level_out) + 1, np.int64)
    for root in range(len(level_out)):
        if supply_out[root] <= 0 or level_out[root] != 0:
            continue
        v = root
        depth = 0
        sent = 0
        limit[0] = supply_out[root]
        while True:
            steps -= 1
            more = min(demand_out[v], limit[depth] - sent)
            demand_out[v] -= more
            sent += more
            arc = cursor_out[v]
            exhausted = arc == starts[v + 1]
            if exhausted and sent < limit[depth]:
                level_out[v] = UNREACHED
            if exhausted or sent == limit[depth] or steps < 0:
                if depth == 0:
                    break
                depth -= 1
                arc = path[depth]
                room_out[arc] -= sent - sent_before[depth]
                room_out[twin[arc]] += sent - sent_before[depth]
                v = heads[twin[arc]]
            elif room_out[arc] > 0 and level_out[heads[arc]] == level_out[v] + 1:
                path[depth] = arc
                sent_before[depth] = sent
                limit[depth + 1] = min(limit[depth], sent + room_out[arc])
                depth += 1
                v = heads[arc]
            else:
                cursor_out[v] += 1
        supply_out[root] -= sent
        if steps < 0:
            return False
    return True
