"""Repairs a topological order until it satisfies choices between two edges.

The work stays close to the broken choices.

Choice c needs the edge 2c or 2c + 1 to point forward. If neither does, the search commits to the
shorter one, and moves nodes later until it does (Marchetti-Spaccamela, Nanni & Rohnert 1996). That
may break choices, but never a commitment.

A *nogood* is a set of edges that cannot all point forward. An edge that closes a cycle forms one
with the commitments on the cycle. If nogoods block both edges of a choice, the commitments in them
form another, and the latest of those is withdrawn. Nothing else is undone, as in dynamic
backtracking (Ginsberg 1993). An empty nogood refutes the choices.

The tables `nodes`, `edges`, `nogoods` and `members` have the columns that are named below. `first`
and `head` are the known edges, as in `graphs`. `first_edge` and `by_tail` list the edges of choices
in the same way.
"""

import numpy as np

from tracekit.base.arrays import Bool, Int32, Int64
from tracekit.kernels.engine import kernel

POSITION, SEARCH, VIA, PARENT = range(4)
"""Of a node: its position; the last search that reached it, by which commitment or -1, and from
which node."""
TAIL, HEAD, SINCE, LAST_MEMBER = range(4)
"""Of an edge: its ends; when it became a commitment, or 0; and its last row in `members`, or 0."""
FIRST, CHOICE, BLOCKER, OTHER_BLOCKER = range(4)
"""Of a nogood: its first row in `members`; its choice, or -1 for a cycle; and the nogoods that
blocked the choice."""
EDGE, NOGOOD, PREVIOUS = range(3)
"""Of a member of a nogood: its edge, its nogood, and the edge's previous row. Row 0 is unused."""
STEPS, CLOCK, QUEUED, NOGOODS, MEMBERS = range(5)
"""The entries of `counts`. The clock numbers the searches for cycles."""

SOLVED, REFUTED, STUCK = range(3)
"""How a repair ended. It is stuck if it runs out of steps or of space for nogoods."""


@kernel
def lag(edge: int, edges: Int32, nodes: Int32) -> int:
    """How far an edge points backward. It is negative if the edge points forward."""
    return int(nodes[edges[edge, TAIL], POSITION] - nodes[edges[edge, HEAD], POSITION])


@kernel
def find_blocker(edge: int, edges: Int32, nogoods: Int32, members: Int32, counts: Int64) -> int:
    """A nogood in which all other edges are commitments, or -1."""
    row = edges[edge, LAST_MEMBER]
    while row:
        nogood = members[row, NOGOOD]
        other = nogoods[nogood, FIRST]
        end = nogoods[nogood + 1, FIRST]
        while other < end and (other == row or edges[members[other, EDGE], SINCE]):
            other += 1
        counts[STEPS] += 1 + other - nogoods[nogood, FIRST]
        if other == end:
            return int(nogood)
        row = members[row, PREVIOUS]
    return -1


@kernel
def add_member(edge: int, edges: Int32, members: Int32, counts: Int64) -> None:
    """Adds an edge to the nogood that is being built, unless it is there already."""
    last = edges[edge, LAST_MEMBER]
    if last and members[last, NOGOOD] == counts[NOGOODS]:
        return
    row = counts[MEMBERS]
    members[row, EDGE] = edge
    members[row, NOGOOD] = counts[NOGOODS]
    members[row, PREVIOUS] = last
    edges[edge, LAST_MEMBER] = row
    counts[MEMBERS] += 1


@kernel
def finish_nogood(
    choice: int, blocker: int, other_blocker: int, nogoods: Int32, counts: Int64
) -> None:
    """Ends the nogood that is being built, and notes what it was derived from."""
    new = counts[NOGOODS]
    nogoods[new, CHOICE] = choice
    nogoods[new, BLOCKER] = blocker
    nogoods[new, OTHER_BLOCKER] = other_blocker
    nogoods[new + 1, FIRST] = counts[MEMBERS]
    counts[NOGOODS] += 1


@kernel
def visit(
    node: int,
    via: int,
    parent: int,
    last: int,
    nodes: Int32,
    reached: Int32,
    count: int,
    search: int,
) -> int:
    """Appends a node to those reached, if it is new and not after the position `last`.

    Returns their new number.
    """
    if nodes[node, POSITION] > last or nodes[node, SEARCH] == search:
        return count
    nodes[node, SEARCH] = search
    nodes[node, VIA] = via
    nodes[node, PARENT] = parent
    reached[count] = node
    return count + 1


@kernel
def closes_cycle(
    edge: int,
    first: Int32,
    head: Int32,
    first_edge: Int32,
    by_tail: Int32,
    edges: Int32,
    nodes: Int32,
    reached: Int32,
    counts: Int64,
) -> bool:
    """Whether a backward edge's head reaches its tail.

    If not, all that it reaches before the tail has been marked.

    Known edges are exhausted before each commitment is followed, so that a cycle has few
    commitments.
    """
    counts[CLOCK] += 1
    search = counts[CLOCK]
    goal = edges[edge, TAIL]
    last = nodes[goal, POSITION]
    count = visit(edges[edge, HEAD], -1, -1, last, nodes, reached, 0, search)
    known_done = all_done = 0
    while all_done < count and nodes[goal, SEARCH] != search:
        if known_done < count:
            node = reached[known_done]
            known_done += 1
            counts[STEPS] += 1 + first[node + 1] - first[node]
            for row in range(first[node], first[node + 1]):
                count = visit(head[row], -1, node, last, nodes, reached, count, search)
        else:
            node = reached[all_done]
            all_done += 1
            counts[STEPS] += 1 + first_edge[node + 1] - first_edge[node]
            for row in range(first_edge[node], first_edge[node + 1]):
                via = by_tail[row]
                if edges[via, SINCE]:
                    count = visit(edges[via, HEAD], via, node, last, nodes, reached, count, search)
    return bool(nodes[goal, SEARCH] == search)


@kernel
def learn_cycle(
    edge: int, edges: Int32, nodes: Int32, nogoods: Int32, members: Int32, counts: Int64
) -> None:
    """Makes a nogood of the cycle that `closes_cycle` has just found."""
    add_member(edge, edges, members, counts)
    node = edges[edge, TAIL]
    while node >= 0:
        if nodes[node, VIA] >= 0:
            add_member(nodes[node, VIA], edges, members, counts)
        node = nodes[node, PARENT]
    finish_nogood(-1, -1, -1, nogoods, counts)


@kernel
def learn_dead_end(
    choice: int,
    blocker: int,
    other_blocker: int,
    edges: Int32,
    nogoods: Int32,
    members: Int32,
    counts: Int64,
) -> int:
    """Makes a nogood of the commitments that block a choice.

    Returns the latest of them, or -1 if there are none.
    """
    latest = -1
    for nogood in (blocker, other_blocker):
        for row in range(nogoods[nogood, FIRST], nogoods[nogood + 1, FIRST]):
            edge = members[row, EDGE]
            if edges[edge, SINCE]:
                add_member(edge, edges, members, counts)
                if latest < 0 or edges[edge, SINCE] > edges[latest, SINCE]:
                    latest = edge
    finish_nogood(choice, blocker, other_blocker, nogoods, counts)
    return latest


@kernel
def move_behind(
    edge: int, edges: Int32, nodes: Int32, order: Int64, moved_out: Int32, counts: Int64
) -> int:
    """Moves the nodes that `closes_cycle` has just marked right behind the edge's tail.

    Returns their number.
    """
    start = nodes[edges[edge, HEAD], POSITION]
    last = nodes[edges[edge, TAIL], POSITION]
    counts[STEPS] += last - start
    moved = 0
    for position in range(start, last + 1):
        node = order[position]
        if nodes[node, SEARCH] == counts[CLOCK]:
            moved_out[moved] = node
            moved += 1
        else:
            order[position - moved] = node
            nodes[node, POSITION] = position - moved
    for k in range(moved):
        position = last + 1 - moved + k
        order[position] = moved_out[k]
        nodes[moved_out[k], POSITION] = position
    return moved


@kernel
def queue_broken(
    moved: Int32,
    first_edge: Int32,
    by_tail: Int32,
    edges: Int32,
    nodes: Int32,
    queue: Int32,
    is_queued: Bool,
    counts: Int64,
) -> None:
    """Queues the choices with an edge that points backward from a moved node."""
    for node in moved:
        for row in range(first_edge[node], first_edge[node + 1]):
            choice = by_tail[row] // 2
            if not is_queued[choice] and lag(by_tail[row], edges, nodes) >= 0:
                is_queued[choice] = True
                queue[counts[QUEUED]] = choice
                counts[QUEUED] += 1


@kernel
def mark_proof(nogoods: Int32, in_proof_out: Bool) -> None:
    """Marks the choices from which the last nogood follows."""
    is_used = np.zeros(len(nogoods), np.bool_)
    is_used[-1] = True
    for nogood in range(len(nogoods) - 1, -1, -1):
        if is_used[nogood] and nogoods[nogood, CHOICE] >= 0:
            in_proof_out[nogoods[nogood, CHOICE]] = True
            is_used[nogoods[nogood, BLOCKER]] = is_used[nogoods[nogood, OTHER_BLOCKER]] = True


@kernel
def repair(
    first: Int32,
    head: Int32,
    first_edge: Int32,
    by_tail: Int32,
    edges: Int32,
    queue: Int32,
    order: Int64,
    space: int,
    limit: int,
    in_proof_out: Bool,
) -> tuple[int, int]:
    """Changes an order of the known edges until it satisfies all choices.

    Returns how it ended, and the steps taken.

    queue: all choices. The last is examined first.
    space: about how many members all nogoods may have. limit: about how many steps to take, well
        below 2**31.
    in_proof_out: for each choice, whether it is part of the refutation.
    """
    nodes = np.zeros((len(order), 4), np.int32)
    reached = np.empty(len(order), np.int32)
    for position in range(len(order)):
        nodes[order[position], POSITION] = position
    nogoods = np.zeros((space + 2, 4), np.int32)
    members = np.zeros((space + len(edges), 3), np.int32)  # The last nogood may have every edge.
    is_queued = np.ones(len(queue), np.bool_)
    counts = np.zeros(5, np.int64)
    counts[QUEUED] = len(queue)
    counts[MEMBERS] = nogoods[0, FIRST] = 1
    while counts[QUEUED]:
        if counts[STEPS] > limit or counts[MEMBERS] > space:
            return STUCK, counts[STEPS]
        counts[STEPS] += 8
        choice = queue[counts[QUEUED] - 1]
        edge = 2 * choice
        if lag(edge + 1, edges, nodes) < lag(edge, edges, nodes):
            edge += 1
        if lag(edge, edges, nodes) < 0:
            is_queued[choice] = False
            counts[QUEUED] -= 1
            continue

        blocker = find_blocker(edge, edges, nogoods, members, counts)
        other_blocker = -1
        if blocker >= 0:
            edge ^= 1
            other_blocker = find_blocker(edge, edges, nogoods, members, counts)
        if other_blocker >= 0:
            latest = learn_dead_end(choice, blocker, other_blocker, edges, nogoods, members, counts)
            if latest < 0:
                mark_proof(nogoods[: counts[NOGOODS]], in_proof_out)
                return REFUTED, counts[STEPS]
            edges[latest, SINCE] = 0
        elif closes_cycle(edge, first, head, first_edge, by_tail, edges, nodes, reached, counts):
            learn_cycle(edge, edges, nodes, nogoods, members, counts)
        else:
            edges[edge, SINCE] = counts[CLOCK]
            moved = move_behind(edge, edges, nodes, order, reached, counts)
            queue_broken(
                reached[:moved], first_edge, by_tail, edges, nodes, queue, is_queued, counts
            )
    return SOLVED, counts[STEPS]
