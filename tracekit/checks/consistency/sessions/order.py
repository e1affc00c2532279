"""The constraints of session guarantees on the order of writes, as a graph of linear size.

The nodes are the entries of the `Sessions`, followed by auxiliary *gatherer* nodes. A gatherer
comes after a growing set of writes, so one edge out of it replaces an edge out of each of them.
"""

from collections.abc import Iterable
from dataclasses import KW_ONLY, replace
from enum import IntEnum
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import (
    Bool,
    Int32,
    Int64,
    ends_run,
    factorize,
    inverse_permutation,
    order_by,
    starts_run,
)
from tracekit.base.immutable import immutable
from tracekit.checks.consistency.digraph import adjacency
from tracekit.checks.rules.facts import expand_ranges
from tracekit.history.sessions import INITIAL, Sessions
from tracekit.kernels.engine import kernels

SEEDS = 20
"""The number of nodes of a component from which a short cycle is searched for."""

SMALL = 10_000
"""Larger components are searched from only a few nodes."""


class Axiom(IntEnum):
    """The four session guarantees."""

    READ_YOUR_WRITES = 0
    MONOTONIC_READS = 1
    MONOTONIC_WRITES = 2
    WRITES_FOLLOW_READS = 3


@immutable
class Constraints:
    """Edges that the order of writes must respect.

    Attributes
    ----------
    start, end: shape (e,): entries, or gatherers, which are numbered from ``len(sessions)``.
    axiom: shape (e,): the `Axiom` of each edge.
    read: shape (e,): the read that causes the edge; -1 if there is none or another edge of the
        gatherer has it.
    before: shape (e,): for monotonic reads, the session's earlier read; else -1.
    beside: shape (gatherers,): the write that each gatherer directly follows, or directly precedes
        if `ahead`.
    """

    _: KW_ONLY
    start: Int32
    end: Int32
    axiom: NDArray[np.int8]
    read: Int32
    before: Int32
    beside: Int32
    ahead: bool = False

    @classmethod
    def of(
        cls,
        axiom: Axiom,
        parts: Iterable[tuple[Int64, Int64, Int64]],
        before: Int64 | None = None,
        beside: Int64 | None = None,
        ahead: bool = False,
    ) -> Constraints:
        """The edges of one guarantee. Each part is (start, end, read)."""
        start, end, read = (
            np.concatenate(column, dtype=np.int32) for column in zip(*parts, strict=True)
        )
        n = len(start)
        return cls(
            start=start,
            end=end,
            axiom=np.full(n, axiom, np.int8),
            read=read,
            before=np.full(n, -1, np.int32) if before is None else before.astype(np.int32),
            beside=np.empty(0, np.int32) if beside is None else beside.astype(np.int32),
            ahead=ahead,
        )

    def __add__(self, other: Constraints) -> Constraints:
        """The union of both. At most one of them may have gatherers."""
        assert not (len(self.beside) and len(other.beside)), (
            "gatherers of both would have the same numbers"
        )
        names = ("start", "end", "axiom", "read", "before", "beside")
        both: dict[str, Any] = {
            name: np.concatenate([getattr(self, name), getattr(other, name)]) for name in names
        }
        return replace(self, ahead=self.ahead or other.ahead, **both)

    def in_cycles(self, place: Int32) -> Int64:
        """The edges that can lie on a cycle.

        Both of their ends are spanned by an edge that points back in the file.

        A cycle that goes forward must come back over every operation in between, so each of its
        nodes lies between the ends of one of its backward edges. O(e). place: see `cycles`.
        """
        # Each gatherer is placed right after its write, or right before it.
        rank = np.concatenate([3 * place, 3 * place[self.beside] + (-1 if self.ahead else 1)]) + 1
        start = rank[self.start]
        end = rank[self.end]
        back = start >= end
        depth = np.bincount(end[back], minlength=3 * len(place) + 2)
        depth -= np.bincount(start[back] + 1, minlength=len(depth) + 1)[: len(depth)]
        spanned = np.cumsum(depth) > 0
        return np.flatnonzero(spanned[start] & spanned[end])


@immutable
class SessionKeyIndex:
    """The entries sorted by session, then key, then program order.

    Attributes
    ----------
    entry: shape (n,): the entries in that order.
    group: shape (n,): for each position, where its session and key begin.
    """

    entry: Int64
    group: Int64

    @classmethod
    def of(cls, sessions: Sessions) -> SessionKeyIndex:
        """Sorts the entries. O(n log n)."""
        code = sessions.session.astype(np.int64) * len(sessions.names) + sessions.key
        entry = order_by(code)
        first = starts_run(code[entry])
        return cls(entry, np.maximum.accumulate(np.where(first, np.arange(len(code)), 0)))

    def previous(self, chosen: Bool) -> Int64:
        """For each position, the last chosen position before it in its group, or -1."""
        at = np.full(len(chosen), -1)
        at[1:] = np.maximum.accumulate(np.where(chosen, np.arange(len(chosen)), -1))[:-1]
        return np.where(at >= self.group, at, -1)


def missed(sessions: Sessions, index: SessionKeyIndex, axiom: Axiom) -> Int64:
    """The reads of the initial value that should have seen a write, each with the proof.

    The result is int64, with shape (m, 2).

    The proof is the entry of the session's own write, or of its earlier read of another value.
    """
    shows = _shows(sessions, axiom)[index.entry]
    last = index.previous(shows)
    wrong = np.flatnonzero((sessions.source[index.entry] == INITIAL) & (last >= 0))
    return np.stack([index.entry[wrong], index.entry[last[wrong]]], axis=1)


def stale_own_reads(sessions: Sessions, index: SessionKeyIndex) -> Int64:
    """Reads that return a write of their own session after that session wrote the key again."""
    own = (sessions.write & ~sessions.open)[index.entry]
    source = sessions.source[index.entry].astype(np.int64)
    last = index.previous(own)
    reads = np.flatnonzero((source >= 0) & (last >= 0))
    written = source[reads]
    latest = index.entry[last[reads]]
    # The entries of a session ascend in program order.
    stale = (
        (sessions.session[written] == sessions.session[latest])
        & (written < latest)
        & ~sessions.open[written]
    )
    return np.sort(index.entry[reads[stale]])


def could_break(sessions: Sessions, index: SessionKeyIndex, axiom: Axiom) -> bool:
    """Whether some session makes the calls that a guarantee is about. O(n).

    If so, other results could break the guarantee.
    """
    reads = ~sessions.write
    done = sessions.write & ~sessions.open
    seen = reads & (sessions.source != INITIAL)
    if axiom is Axiom.READ_YOUR_WRITES:
        return bool((reads[index.entry] & (index.previous(done[index.entry]) >= 0)).any())
    by_session = SessionKeyIndex(np.arange(len(sessions)), sessions.starts[sessions.session])
    if axiom is Axiom.WRITES_FOLLOW_READS:
        return bool((sessions.write & (by_session.previous(seen) >= 0)).any())
    if axiom is Axiom.MONOTONIC_READS:
        return bool((reads[index.entry] & (index.previous(seen[index.entry]) >= 0)).any())
    writes_twice = (sessions.write & (by_session.previous(done) >= 0)).any()
    return bool(
        writes_twice and (reads[index.entry] & (index.previous(reads[index.entry]) >= 0)).any()
    )


def _shows(sessions: Sessions, axiom: Axiom) -> Bool:
    if axiom is Axiom.READ_YOUR_WRITES:
        return sessions.write & ~sessions.open
    if axiom is Axiom.MONOTONIC_READS:
        return sessions.source >= 0
    return np.zeros(len(sessions), np.bool_)


def constraints_of(sessions: Sessions, index: SessionKeyIndex, axiom: Axiom) -> Constraints:
    """The constraints of one guarantee on the order of writes. O(n)."""
    if axiom is Axiom.READ_YOUR_WRITES:
        return _own_writes(sessions, index)
    if axiom is Axiom.MONOTONIC_READS:
        return _reads(sessions, index)
    if axiom is Axiom.MONOTONIC_WRITES:
        return _writes(sessions)
    return _after_reads(sessions)


def _reads(sessions: Sessions, index: SessionKeyIndex) -> Constraints:
    """Monotonic reads: a session's later read of a key does not see an earlier write.

    Edges between consecutive reads are enough, by transitivity.
    """
    source = sessions.source[index.entry].astype(np.int64)
    before = index.previous(source >= 0)
    at = np.flatnonzero((source >= 0) & (before >= 0))
    at = at[source[at] != source[before[at]]]
    earlier = before[at]
    return Constraints.of(
        Axiom.MONOTONIC_READS,
        [(source[earlier], source[at], index.entry[at])],
        index.entry[earlier],
    )


def _writes(sessions: Sessions) -> Constraints:
    """Monotonic writes: a session's writes keep their order.

    Nothing has to follow a write that never completed.
    """
    entry = np.arange(len(sessions))
    answered = np.zeros(len(sessions), np.int64)
    answered[1:] = np.maximum.accumulate(np.where(sessions.write & ~sessions.open, entry, -1))[:-1]
    begin = sessions.starts[sessions.session]
    at = np.flatnonzero(sessions.write & (answered >= begin) & (entry > begin))
    return Constraints.of(Axiom.MONOTONIC_WRITES, [(answered[at], at, np.full(len(at), -1))])


def _after_reads(sessions: Sessions) -> Constraints:
    """Writes follow reads: whatever a session read precedes all its later writes.

    The edges go through a chain of gatherers.
    """
    n = len(sessions)
    entry = np.arange(n)
    ends = sessions.starts[1:][sessions.session]
    following = np.full(n, n)
    if n:
        following[:-1] = np.minimum.accumulate(np.where(sessions.write, entry, n)[::-1])[::-1][1:]
    reads = np.flatnonzero((sessions.source >= 0) & (following < ends))
    home, gatherer = factorize(following[reads])  # Each gatherer is placed right before a write.
    parts = [(sessions.source[reads].astype(np.int64), n + gatherer, reads)]
    nothing = np.full(len(home), -1)
    goes_on = np.flatnonzero(sessions.session[home[1:]] == sessions.session[home[:-1]])
    parts.append((n + goes_on, n + goes_on + 1, nothing[goes_on]))
    writes = np.flatnonzero(sessions.write)
    last = np.searchsorted(home, writes, side="right") - 1
    if len(home):
        own = (last >= 0) & (
            sessions.session[home[np.maximum(last, 0)]] == sessions.session[writes]
        )
        parts.append((n + last[own], writes[own], np.full(int(own.sum()), -1)))
    return Constraints.of(Axiom.WRITES_FOLLOW_READS, parts, beside=home, ahead=True)


def _own_writes(sessions: Sessions, index: SessionKeyIndex) -> Constraints:
    """Read your writes: a session's earlier writes of a key precede the write that it reads.

    The gatherer after each write represents that write and the session's earlier writes of the key.
    If the session reads one of its own writes, the earlier ones use the gatherer. Those between
    that write and the read get one edge each, but only up to the next own write that the session
    read. That is enough, because the read of that one orders the rest.
    """
    first_gatherer = len(sessions)
    entry = index.entry
    is_write = (sessions.write & ~sessions.open)[entry]
    source = sessions.source[entry].astype(np.int64)
    previous_write = index.previous(is_write)

    def gatherer_before(positions: Int64) -> Int64:
        return first_gatherer + previous_write[positions]

    # Each gatherer follows its write and the previous gatherer.
    writes = np.flatnonzero(is_write)
    chained = writes[previous_write[writes] >= 0]
    no_read = np.full(len(writes), -1)
    parts = [
        (entry[writes], first_gatherer + writes, no_read),
        (gatherer_before(chained), first_gatherer + chained, no_read[: len(chained)]),
    ]

    reads = np.flatnonzero((source >= 0) & (previous_write >= 0))
    seen = inverse_permutation(entry)[source[reads]]
    sees_own = (index.group[seen] == index.group[reads]) & is_write[seen] & (seen < reads)
    of_others = reads[~sees_own]
    parts.append((gatherer_before(of_others), source[of_others], entry[of_others]))

    reads = reads[sees_own]
    seen = seen[sees_own]
    not_first = previous_write[seen] >= 0
    parts.append(
        (gatherer_before(seen[not_first]), entry[seen[not_first]], entry[reads[not_first]])
    )
    parts.append(_overwritten_own_writes(entry, is_write, previous_write, reads, seen))
    return Constraints.of(Axiom.READ_YOUR_WRITES, parts, beside=entry)


def _overwritten_own_writes(
    entry: Int64, own: Bool, last: Int64, reads: Int64, written: Int64
) -> tuple[Int64, Int64, Int64]:
    """The edges from a session's writes between one of its writes and a later read of it."""
    latest = order_by(written, reads)
    reads = reads[latest]
    written = written[latest]
    final = ends_run(written)
    reads = reads[final]
    written = written[final]
    until = last[reads]
    # A write of another group lies after the read, so it changes nothing.
    until[:-1] = np.minimum(until[:-1], written[1:])
    rank = np.cumsum(own)
    case, ranks = expand_ranges(rank[written], rank[until])
    between = np.flatnonzero(own)[ranks]  # This is the own write after the one with each rank.
    return entry[between], entry[written[case]], entry[reads[case]]


def cycles(constraints: Constraints, place: Int32, most: int) -> tuple[int, list[Int64]]:
    """The number of strongly connected components with a cycle.

    It also returns a short cycle for each of the first `most` of them.

    A cycle is an array of edges. O(nodes + edges), plus one breadth-first search per seed.
    place: shape (n,), the rank of each entry in the recording.
    """
    chosen = constraints.in_cycles(place)
    if not len(chosen):
        return 0, []
    tail, head, nodes = _renumber(constraints.start[chosen], constraints.end[chosen], len(place))
    by_tail = order_by(tail)
    chosen = chosen[by_tail]
    tail = tail[by_tail]
    head = head[by_tail]
    component = np.empty(nodes, np.int32)
    kernels("graphs", work=nodes + len(tail)).components(*adjacency(nodes, tail, head), component)
    cyclic = np.flatnonzero(np.bincount(component) > 1)
    inner = np.flatnonzero(component[tail] == component[head])
    inner = inner[order_by(component[tail[inner]])]
    low, high = (
        np.searchsorted(component[tail[inner]], cyclic[:most], side) for side in ("left", "right")
    )
    edge_sets = [inner[begin:end] for begin, end in zip(low.tolist(), high.tolist(), strict=True)]
    return len(cyclic), [
        chosen[edges[_short_cycle(tail[edges], head[edges])]] for edges in edge_sets
    ]


def _renumber(start: Int32, end: Int32, entries: int) -> tuple[Int64, Int64, int]:
    """Renumbers the ends of edges over the nodes that have any edge.

    Also returns the number of those nodes.
    """
    used = np.zeros(2 * entries, np.bool_)  # There is at most one gatherer per entry.
    used[start] = True
    used[end] = True
    number = np.cumsum(used) - 1
    return number[start], number[end], int(number[-1]) + 1


def _short_cycle(tail: Int64, head: Int64) -> Int64:
    """The edges of a short cycle in a strongly connected component with edges sorted by tail."""
    members, tail = factorize(tail)
    head = np.searchsorted(members, head)
    size = len(members)
    seeds = range(0, size, max(1, size // (SEEDS if size <= SMALL else 3)))
    first, heads = adjacency(size + 1, tail, head)
    counts = np.ones(len(head), np.bool_)
    run = kernels("graphs", work=len(seeds) * len(head))
    path = np.empty(size + 1, np.int64)
    length = np.empty(1, np.int64)
    candidates = []
    for seed in seeds:
        # Edges into the seed go to an extra node instead, which turns a cycle through the seed into
        # a path.
        redirected = np.where(heads == seed, np.int32(size), heads)
        run.shortest_paths(first, redirected, counts, np.array([[seed, size]]), 0, path, length)
        candidates.append(path[: length[0]][::-1].copy())
    return min(candidates, key=len)
