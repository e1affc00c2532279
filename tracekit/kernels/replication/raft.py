"""Stores every version of every Raft server's log in one tree, and compares logs in it.

The checks need each server's log after each event, and copies would take quadratic space. But the
logs mostly share their prefixes. So each entry is a node whose parent is the entry before it, and a
log is just its last node, its *tip*. With entries written as index/term::

    ROOT - 1/1 - 2/1 - 3/1     a log with three entries of term 1
      |     +--- 2/2           the same log after index 2 was overwritten
      +--- BASE(7) - 8/3       a log whose first 7 entries were not recorded

Nodes never change, so old logs stay valid. A hash table (`table`) ensures that a parent has only
one child for each term and command digest. So fully recorded logs are equal exactly if they are the
same node, and one is a prefix of another exactly if it is an ancestor. Comparing two logs can stop
where their paths meet. Different *groups* (independent clusters) share only the root.

Recordings have holes. A `BASE` node stands for an unrecorded prefix, and a log's *floor* is its
first recorded index. If only a log's last index and term are recorded, a second hash table
(`named`) finds that entry among those that any server wrote. Two entries are said to differ only in
a term or digest that both record, so a hole can hide a conflict but is never taken for one.

Besides its parent, each node points to a farther ancestor. These jump pointers find an entry by
index in O(log n) (Myers, "An applicative random-access stack", 1983).

The functions may be compiled, so they work on integer arrays that the caller allocates. `count` is
usually the number of nodes so far. A new node gets that number, which is why callers follow up with
``count = max(count, tip + 1)``. Read `child` first, then `log_tree` and `one_change`.
"""

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Int64
from tracekit.kernels.engine import kernel

# The columns of `nodes`. `DEPTH` is the entry's index in the log, `CHANGE` is the change that
# created the node, and `FIRST` is the first recorded index on its path.
PARENT, JUMP, DEPTH, TERM, DIGEST, CHANGE, FIRST = range(7)
# The columns of `changes`. `log_tree` describes these and the columns of `states`.
LOG_FROM, KNOWN_FROM, FIRST_ENTRY, ENTRIES = range(4)
SNAPSHOT, SNAPSHOT_TERM, LAST_INDEX, LAST_TERM, KEEPS_LATER = range(4, 9)
# The value of `KEEPS_LATER`, in place of 1, if the process's snapshot may already have the entry.
IN_SNAPSHOT = 2
# The columns of `states`.
LOG, FLOOR, REPLACED, TAKEN_FOR, AGREES = range(5)
# The columns of `commits` and `leaders`. They begin with `LOG` and `FLOOR` too.
IN_TERM, GROUP = range(2, 4)
# The values of `AGREES`: whether the earlier log matched the recording.
DISAGREES, MAY_AGREE, DOES_AGREE = -1, 0, 1

ROOT = 0
UNKNOWN = -1
BASE = -2
"""The term of a node that represents a prefix of unrecorded entries."""
ANY = -2
"""Used as the term of a log's last entry if several entries could be the last."""
HEADS = 256
"""How many diverging committed logs are followed at once. A correct run has one."""


@kernel
def ancestor(nodes: Int64, node: int, depth: int) -> int:
    """The node of the entry at index `depth`.

    If that entry is unrecorded, it is a node with another depth.
    """
    while nodes[node, DEPTH] > depth:
        jump = nodes[node, JUMP]
        node = jump if nodes[jump, DEPTH] >= depth else nodes[node, PARENT]
    return int(node)


@kernel
def child(
    nodes: Int64,
    table: Int64,
    count: int,
    parent: int,
    depth: int,
    term: int,
    digest: int,
    change: int,
) -> int:
    """The node of an entry after a parent.

    If there is none yet, it is created with the number `count`.
    """
    mask = len(table) - 1
    slot = (parent * 1000003) ^ ((term & 1048575) * 92821) ^ ((digest & 1073741823) * 31337)
    slot = (slot ^ (slot >> 15)) & mask
    while table[slot] >= 0:
        node = table[slot]
        if (
            nodes[node, PARENT] == parent
            and nodes[node, TERM] == term
            and nodes[node, DIGEST] == digest
            and nodes[node, DEPTH] == depth
        ):
            return int(node)
        slot = (slot + 1) & mask

    table[slot] = count

    # If the parent's jump and the one after it are equally long, one jump covers both.
    up = nodes[parent, JUMP]
    upper = nodes[up, JUMP]
    far = nodes[parent, DEPTH] - nodes[up, DEPTH] == nodes[up, DEPTH] - nodes[upper, DEPTH]
    nodes[count, PARENT] = parent
    nodes[count, JUMP] = upper if far else parent
    nodes[count, DEPTH] = depth
    nodes[count, TERM] = term
    nodes[count, DIGEST] = digest
    nodes[count, CHANGE] = change
    nodes[count, FIRST] = depth + 1 if term == BASE else nodes[parent, FIRST]
    return count


@kernel
def differ(nodes: Int64, first: int, second: int) -> bool:
    """Whether two entries with the same index certainly differ. Unrecorded parts may be equal."""
    for part in (TERM, DIGEST):
        a = nodes[first, part]
        b = nodes[second, part]
        if a >= 0 and b >= 0 and a != b:
            return True
    return False


@kernel
def lowest_difference(nodes: Int64, first: int, second: int, low: int) -> int:
    """The lowest index from `low` on at which two logs certainly have different entries, or 0."""
    depth = min(nodes[first, DEPTH], nodes[second, DEPTH])
    a = ancestor(nodes, first, depth)
    b = ancestor(nodes, second, depth)
    lowest = 0
    while a != b and nodes[a, TERM] != BASE and nodes[b, TERM] != BASE:
        if nodes[a, DEPTH] != nodes[b, DEPTH] or nodes[a, DEPTH] < low:
            break
        if differ(nodes, a, b):
            lowest = nodes[a, DEPTH]
        a = nodes[a, PARENT]
        b = nodes[b, PARENT]
    return lowest


@kernel
def entry_slot(nodes: Int64, named: Int64, depth: int, term: int) -> int:
    """The slot in `named`, filled or not, for the first node with this index and term."""
    mask = len(named) - 1
    slot = ((depth & 1099511627775) * 1000003) ^ ((term & 1048575) * 92821)
    slot = (slot ^ (slot >> 15)) & mask
    while named[slot] >= 0 and (
        nodes[named[slot], DEPTH] != depth or nodes[named[slot], TERM] != term
    ):
        slot = (slot + 1) & mask
    return int(slot)


@kernel
def has_entry(nodes: Int64, tip: int, floor: int, index: int, term: int) -> bool:
    """Whether a log may have an entry with this index and term.

    An unrecorded entry may be the one.
    """
    if nodes[tip, DEPTH] < index:
        return False
    if index < floor:
        return True
    node = ancestor(nodes, tip, index)
    if nodes[node, DEPTH] != index or term < 0:
        return True
    return bool(nodes[node, TERM] == term)


@kernel
def log_tree(
    groups: Int64,
    starts: Int64,
    changes: Int64,
    entries: Int64,
    nodes_out: Int64,
    table: Int64,
    named: Int64,
    states_out: Int64,
) -> int:
    """Applies every log change to its process's log, and returns the number of nodes.

    groups: shape (g + 1, 2): where each group begins in `starts` and in the hash tables, and where
        the last one ends.
    starts: where each process's changes begin, followed by k. Changes are in program order.
    changes: shape (k, 9), where -1 means absent. The columns are:
        LOG_FROM: the index from which the change replaces the log.
        KNOWN_FROM: the first index that the recording vouches for.
        FIRST_ENTRY, ENTRIES: where the new entries begin in `entries`, and how many there are.
        SNAPSHOT, SNAPSHOT_TERM: the last entry in a snapshot that is taken or installed.
        LAST_INDEX, LAST_TERM: the last entry of the log, as the event states it.
        KEEPS_LATER: whether storing an entry again keeps the later ones.
    entries: shape (m, 2): the term and the digest code, or -1 if unknown.
    nodes_out: shape (1 + m + 3 k, 7).
    table, named: hash tables filled with -1. Each group's share is a power of two larger than its
        number of nodes.
    states_out: shape (k, 5): the log after the change (-1 if unknown); its first known index; the
        lowest index that the change removed or replaced (0 if none); the other process's node that
        the last entry was identified with (-1 if none); and whether the earlier log matched the
        recording (1 yes, -1 no, 0 maybe).
    """
    nodes_out[ROOT, :] = 0
    nodes_out[ROOT, TERM] = UNKNOWN
    nodes_out[ROOT, DIGEST] = UNKNOWN
    nodes_out[ROOT, CHANGE] = UNKNOWN
    nodes_out[ROOT, FIRST] = 1
    count = 1
    for g in range(len(groups) - 1):
        processes = starts[groups[g, 0] : groups[g + 1, 0] + 1]
        low = groups[g, 1]
        high = groups[g + 1, 1]
        count = _grow(
            processes,
            changes,
            entries,
            nodes_out,
            table[low:high],
            named[low:high],
            states_out,
            count,
        )
    return count


@kernel
def _grow(
    starts: Int64,
    changes: Int64,
    entries: Int64,
    nodes: Int64,
    table: Int64,
    named: Int64,
    states: Int64,
    count: int,
) -> int:
    """Applies the changes of one group for `log_tree`, and returns the new number of nodes.

    By Log Matching, an entry's index and term identify the whole log up to it, whoever wrote that.
    So a snapshot, or the last entry that a process reports, identifies a log too. Processes advance
    in turn, and one whose log ends with such an entry waits until somebody writes it. If nobody can
    advance, the entry is unrecorded.
    """
    at = starts[:-1].copy()
    ends = starts[1:]
    tips = np.full(len(at), UNKNOWN)
    floors = np.ones(len(at), np.int64)
    left = starts[len(at)] - starts[0]
    give_up = False
    while left > 0:
        before = left
        for p in range(len(at)):
            while at[p] < ends[p]:
                k = at[p]
                done = one_change(
                    k,
                    changes,
                    entries,
                    nodes,
                    table,
                    named,
                    states,
                    count,
                    tips,
                    floors,
                    p,
                    give_up,
                )
                if done < 0:
                    break
                count = done
                give_up = False
                at[p] += 1
                left -= 1
        give_up = left == before
    return count


@kernel
def log_up_to(
    nodes: Int64,
    table: Int64,
    named: Int64,
    count: int,
    index: int,
    term: int,
    change: int,
    give_up: bool,
) -> int:
    """The log that ends with an entry, whoever wrote it.

    The result is -1 if nobody has written it yet and `give_up` is false.
    """
    if index == 0:
        return ROOT
    node = named[entry_slot(nodes, named, index, term)] if term >= 0 else UNKNOWN
    if node >= 0 or (term >= 0 and not give_up):
        return int(node)
    return child(nodes, table, count, ROOT, index, BASE, index, change)


@kernel
def _append(
    nodes: Int64,
    table: Int64,
    named: Int64,
    count: int,
    tip: int,
    term: int,
    digest: int,
    change: int,
) -> int:
    """The log with one more entry. The first node of each index and term is noted in `named`."""
    depth = nodes[tip, DEPTH] + 1
    node = child(nodes, table, count, tip, depth, term, digest, change)
    is_new = node == count
    if is_new and term >= 0:
        slot = entry_slot(nodes, named, depth, term)
        if named[slot] < 0:
            named[slot] = node
    return node


@kernel
def _lowest_replaced(nodes: Int64, old: int, new: int, low: int) -> int:
    """The lowest index that a change overwrote from `low` on, or else removed; 0 if none."""
    overwritten = lowest_difference(nodes, old, new, low)
    if overwritten:
        return overwritten
    if nodes[old, DEPTH] > nodes[new, DEPTH]:
        return int(nodes[new, DEPTH] + 1)
    return 0


@kernel
def lowest_replaced(nodes: Int64, old: Int64, new: Int64, lows: Int64, out: Int64) -> None:
    """Applies `_lowest_replaced` to pairs of logs."""
    for i in range(len(old)):
        out[i] = _lowest_replaced(nodes, old[i], new[i], lows[i])


@kernel
def _holds(nodes: Int64, tip: int, index: int, term: int, digest: int) -> bool:
    """Whether a log has this entry. An unrecorded command may be the same."""
    node = ancestor(nodes, tip, index)
    if nodes[node, DEPTH] != index or nodes[node, TERM] != term:
        return False
    return bool(nodes[node, DIGEST] == digest or min(nodes[node, DIGEST], digest) < 0)


@kernel
def one_change(
    k: int,
    changes: Int64,
    entries: Int64,
    nodes: Int64,
    table: Int64,
    named: Int64,
    states: Int64,
    count: int,
    tips: Int64,
    floors: Int64,
    p: int,
    give_up: bool,
) -> int:
    """Applies one change of process `p` for `log_tree`.

    What an event says wins over what was rebuilt, since an earlier change may be unrecorded.
    Suppose that the rebuilt log is 1/1 2/1::

        the change                 the new log                     does it confirm the old one?
        writes 3/1                 1/1 2/1 3/1                     yes
        writes 2/2                 1/1 2/2, with 2 replaced        maybe
        writes 5/2                 BASE(4) 5/2                     no
        says that it ends at 1/1   1/1, with 2 replaced            maybe
        says that it ends at 4/2   another server's log up to 4/2  no
        has a snapshot up to 2/1   the same                        maybe
        has a snapshot up to 4/2   another server's log up to 4/2  maybe

    Returns the new number of nodes, or -1 if the change must wait for another process to write
    the entry that it names.
    """
    start = changes[k, LOG_FROM]
    known = changes[k, KNOWN_FROM]
    index = changes[k, SNAPSHOT]
    term = changes[k, SNAPSHOT_TERM]
    installs = index >= 1
    old = tips[p]
    tip = old
    floor = floors[p]
    depth = nodes[old, DEPTH] if old >= 0 else UNKNOWN
    agrees = MAY_AGREE
    is_other_log = False  # Whether the log differs from the one that was rebuilt so far.

    # A snapshot, or else a stated end, names an entry that the log must have. `index` and `term`
    # become that entry's.
    if installs:
        known = UNKNOWN
        if old >= 0:
            is_other_log = not has_entry(nodes, tip, floor, index, term)
        else:
            # The log is unknown so far. New entries right after the snapshot reveal all of it.
            is_other_log = start == index + 1
    elif start < 1 and changes[k, LAST_INDEX] >= 0:
        index = changes[k, LAST_INDEX]
        term = changes[k, LAST_TERM]
        is_other_log = index > depth or not has_entry(nodes, tip, floor, index, term)
        if old >= 0 and is_other_log:
            agrees = DISAGREES
        elif old >= 0 and index == depth:
            agrees = DOES_AGREE
        if not is_other_log and index < depth:
            tip = ancestor(nodes, tip, index)
            if nodes[tip, DEPTH] != index:
                tip = child(nodes, table, count, ROOT, index, BASE, index, k)
                count = max(count, tip + 1)
            floor = min(floor, index + 1)

    # If it does not fit, switch to the log that ends with that entry.
    states[k, TAKEN_FOR] = UNKNOWN
    if is_other_log or term == ANY:
        tip = log_up_to(nodes, table, named, count, index, term, k, give_up)
        if tip < 0:
            return -1
        count = max(count, tip + 1)
        floor = nodes[tip, FIRST]
        states[k, TAKEN_FOR] = tip if nodes[tip, TERM] >= 0 else UNKNOWN

    # Entries below `known` were not recorded.
    if known > floor:
        floor = known
        if start < 0 and (tip < 0 or nodes[tip, DEPTH] < known):
            tip = child(nodes, table, count, ROOT, known - 1, BASE, known - 1, k)
            count = max(count, tip + 1)

    # Where storing an entry again keeps the later ones, it must not truncate the log. Clearing
    # `start` skips the write below.
    if changes[k, KEEPS_LATER] > 0 and tip >= 0 and start >= floor and changes[k, ENTRIES] == 1:
        e = changes[k, FIRST_ENTRY]
        if _holds(nodes, tip, start, entries[e, 0], entries[e, 1]):
            start = UNKNOWN
    elif changes[k, KEEPS_LATER] == IN_SNAPSHOT and start <= depth:
        start = UNKNOWN  # There is no entry to compare it with, and the snapshot stays as it is.

    # Cut the log before `start`, and append the new entries.
    if start >= 1:
        if old >= 0 and not installs and start > depth:
            agrees = DOES_AGREE if start == depth + 1 else DISAGREES
        if start == 1:
            tip = ROOT
            floor = 1
        elif start - 1 < floor or tip < 0 or nodes[tip, DEPTH] < start - 1:
            tip = child(nodes, table, count, ROOT, start - 1, BASE, start - 1, k)
            count = max(count, tip + 1)
            floor = start
        else:
            tip = ancestor(nodes, tip, start - 1)
        for e in range(changes[k, FIRST_ENTRY], changes[k, FIRST_ENTRY] + changes[k, ENTRIES]):
            tip = _append(nodes, table, named, count, tip, entries[e, 0], entries[e, 1], k)
            count = max(count, tip + 1)

    # If the old log was rebuilt wrongly, a difference from it does not show that entries were lost.
    replaced = 0
    if old >= 0 and tip >= 0 and old != tip and agrees != DISAGREES:
        replaced = _lowest_replaced(nodes, old, tip, 1 if installs else max(start, 1))

    tips[p] = tip
    floors[p] = floor
    states[k, LOG] = tip
    states[k, FLOOR] = floor
    states[k, REPLACED] = replaced
    states[k, AGREES] = agrees
    return int(count)


@kernel
def entries_at(nodes: Int64, logs: Int64, floors: Int64, indexes: Int64, out: Int64) -> None:
    """Finds the node at an index of each log.

    It is -1 if the entry is unrecorded, and -2 if the log is shorter.
    """
    for i in range(len(logs)):
        out[i] = UNKNOWN
        if logs[i] < 0 or indexes[i] < 1:
            continue
        if nodes[logs[i], DEPTH] < indexes[i]:
            out[i] = -2
        elif indexes[i] >= floors[i]:
            node = ancestor(nodes, logs[i], indexes[i])
            if nodes[node, DEPTH] == indexes[i] and nodes[node, TERM] != BASE:
                out[i] = node


@kernel
def _include(nodes: Int64, heads: Int64, count: int, node: int, floor: int) -> int:
    """Adds a committed log to the *heads*: the committed logs that are not a prefix of another.

    A log that contains a head contains all its prefixes, so only heads need to be compared. Returns
    their new number, which exceeds ``len(heads)`` if there was no room.
    """
    for h in range(count):
        head = heads[h, 0]
        if ancestor(nodes, head, nodes[node, DEPTH]) == node:
            heads[h, 1] = min(heads[h, 1], floor)
            return count
        if ancestor(nodes, node, nodes[head, DEPTH]) == head:
            heads[h, 0] = node
            heads[h, 1] = min(heads[h, 1], floor)
            return count
    if count < len(heads):
        heads[count, 0] = node
        heads[count, 1] = floor
    return count + 1


@kernel
def incomplete_leaders(
    nodes: Int64, commits: Int64, leaders: Int64, heads: Int64, out: Int64
) -> bool:
    """Leader Completeness: finds the entries committed in earlier terms that a leader's log lacks.

    commits, leaders: shapes (c, 4) and (l, 4): log, first known index, term and group, sorted by
        group and term.
    heads: scratch space of shape (`HEADS`, 2).
    out: shape (l, 2): the lowest index at which the leader has no entry or a different one (0 if
        none), and the committed log that has it.
    Returns whether more logs diverged than could be followed.
    """
    count = 0
    c = 0
    full = False
    for k in range(len(leaders)):
        # Collect the logs that were committed in the leader's group before its term.
        group = leaders[k, GROUP]
        if k > 0 and leaders[k - 1, GROUP] != group:
            count = 0
        while c < len(commits) and commits[c, GROUP] < group:
            c += 1
        while (
            c < len(commits)
            and commits[c, GROUP] == group
            and commits[c, IN_TERM] < leaders[k, IN_TERM]
        ):
            count = _include(nodes, heads, count, commits[c, LOG], commits[c, FLOOR])
            if count > len(heads):
                count = len(heads)
                full = True
            c += 1

        # Find the lowest index at which the leader's log differs from a head, or ends before it.
        out[k, 0] = 0
        log = leaders[k, LOG]
        if log < 0:
            continue
        for h in range(count):
            head = heads[h, 0]
            low = max(heads[h, 1], leaders[k, FLOOR])
            lowest = lowest_difference(nodes, head, log, low)
            if lowest == 0 and nodes[log, DEPTH] < nodes[head, DEPTH]:
                lowest = max(nodes[log, DEPTH] + 1, low)
                if lowest > nodes[head, DEPTH]:
                    lowest = 0
            if lowest and (out[k, 0] == 0 or lowest < out[k, 0]):
                out[k, 0] = lowest
                out[k, 1] = head
    return full


@kernel
def newest_entries(nodes: Int64, logs: Int64, lows: Int64, out: Int64) -> int:
    """Lists the recorded entries of each log from its index in `lows` on, and returns their number.

    out: shape (entries, 2): the log and the node. It must be large enough.
    """
    count = 0
    for i in range(len(logs)):
        node = logs[i]
        while (
            nodes[node, DEPTH] >= lows[i] and nodes[node, DEPTH] > 0 and nodes[node, TERM] != BASE
        ):
            out[count, 0] = i
            out[count, 1] = node
            count += 1
            node = nodes[node, PARENT]
    return count


@kernel
def stored_by(
    nodes: Int64,
    entries: Int64,
    indexes: Int64,
    logs: Int64,
    floors: Int64,
    places: Int64,
    frontiers: Int64,
    out: Int64,
) -> None:
    """Finds whether each process holds an entry at its frontier.

    The answer is 2 for certainly, 1 for possibly, and 0 for certainly not. As in Raft itself,
    an entry is identified by its index and term.

    entries, indexes: shape (k,): each entry's node and index.
    logs, floors: shape (n,): the log and its first known index after each event, in program order.
    places: shape (p,): where each process's events begin.
    frontiers, out: shape (k, p): the number of each process's events to consider, and the result.
    """
    for i in range(len(entries)):
        for p in range(frontiers.shape[1]):
            out[i, p] = 0
            if frontiers[i, p] == 0:
                continue
            at = places[p] + frontiers[i, p] - 1
            log = logs[at]
            if log < 0 or indexes[i] < floors[at]:
                out[i, p] = 1
            elif nodes[log, DEPTH] >= indexes[i]:
                node = ancestor(nodes, log, indexes[i])
                if node == entries[i]:
                    out[i, p] = 2
                elif (
                    nodes[node, TERM] < 0
                    or nodes[node, DEPTH] != indexes[i]
                    or nodes[entries[i], TERM] < 0
                ):
                    out[i, p] = 1
                elif nodes[node, TERM] == nodes[entries[i], TERM]:
                    out[i, p] = 2


@kernel
def latest_marked(nodes: Int64, marked: NDArray[np.bool_], out: Int64) -> None:
    """Finds the nearest marked node on each node's path to the root, including the node itself.

    The result is the root if there is none, and -1 if unrecorded entries lie in between. Parents
    precede their children.
    """
    out[ROOT] = ROOT
    for node in range(1, len(nodes)):
        if marked[node]:
            out[node] = node
        elif nodes[node, TERM] == BASE:
            out[node] = UNKNOWN
        else:
            out[node] = out[nodes[node, PARENT]]


@kernel
def committed_heads(nodes: Int64, commits: Int64, heads_out: Int64) -> int:
    """Finds up to `HEADS` committed logs in each group, of which none is a prefix of another.

    Returns their number.

    commits: shape (c, 3): log, first known index and group, sorted by group.
    heads_out: shape (c + `HEADS`, 2): log and first known index.
    """
    first = 0
    count = 0
    for c in range(len(commits)):
        if c > 0 and commits[c - 1, 2] != commits[c, 2]:
            first += count
            count = 0
        heads = heads_out[first : first + HEADS]
        count = _include(nodes, heads, count, commits[c, LOG], commits[c, FLOOR])
        count = min(count, HEADS)
    return first + count
