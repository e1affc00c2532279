"""Replays the transactions in a given order, and says what each wrong read would need changed."""

from collections.abc import Iterator
from itertools import chain

import numpy as np

from tracekit.base.arrays import Int64, concat, inverse_permutation, order_by
from tracekit.checks.consistency.digraph import adjacency, narrow
from tracekit.checks.isolation import registers
from tracekit.checks.isolation.choices import Choices
from tracekit.checks.isolation.counters import sums
from tracekit.checks.isolation.graph import SETUP_STEPS, Nodes
from tracekit.checks.isolation.relations import NONE, Kind, Reads, at_or, between, edges
from tracekit.checks.isolation.tables import Ints, paired
from tracekit.checks.isolation.transactions import F, MicroOps
from tracekit.checks.isolation.versions import Versions
from tracekit.execution import Budget
from tracekit.kernels.engine import kernels

MAX_EDGES = 2_000_000
"""One replay makes at most this many edges for ambiguous reads. The remaining reads wait for the
next replay."""
STEPS_PER_BUDGET_STEP = 4
"""The reads and writes that are replayed in one budget step."""


class Replay:
    """The reads and writes of each transaction, ready to be replayed in many orders."""

    def __init__(self, versions: Versions, reads: Reads, nodes: Nodes, budget: Budget) -> None:
        self.versions = versions
        self.nodes = nodes
        self.budget = budget
        self._ambiguous = reads[reads.writer == NONE]
        self._reads = reads[reads.writer != NONE]
        writes = versions.writes
        first_read, self._read_row = adjacency(
            nodes.txns, self._reads.txn, np.arange(len(self._reads))
        )
        first_write, self._write_row = adjacency(nodes.txns, writes.txn, np.arange(len(writes)))
        table = np.stack(
            [self._reads.key[self._read_row], self._reads.writer[self._read_row]], axis=1
        )
        self._steps = first_read, narrow(table), first_write, narrow(writes.key[self._write_row])
        self._alternatives = registers.alternatives(self._ambiguous, versions.one_of)
        self._write_index = inverse_permutation(self._write_row)

    def objections(self, order: Int64) -> Choices:
        """Choices that every correct order satisfies and this one does not; none if it is correct.

        O(n), or O(n log n) with ambiguous reads.
        """
        versions = self.versions
        budget = self.budget
        budget.take(
            SETUP_STEPS + (len(self._reads) + len(versions.writes)) // STEPS_PER_BUDGET_STEP
        )
        parts = list(self._replay(order))
        size = 0
        if not versions.ambiguous:
            return Choices.joined(parts)

        budget.take(len(self._ambiguous) + len(versions.writes))
        place = inverse_permutation(order)
        store, counters = (
            _Store(some, self.nodes, place) for some in (versions.writes, versions.counters.changes)
        )
        unexplained = _unexplained(versions, store, self._ambiguous, self._alternatives)
        for part in chain(unexplained, _miscounted(versions, counters)):
            parts.append(part)
            size += len(part.edges) + 100
            budget.take(SETUP_STEPS + len(part.edges))
            if size > MAX_EDGES or budget.left <= 0:
                break
        return Choices.joined(parts)

    def _replay(self, order: Int64) -> Iterator[Choices]:
        """The choices for wrong reads whose source is known, and for write conflicts."""
        versions = self.versions
        nodes = self.nodes
        first_of_key = np.empty(len(versions.txns.keys), np.int32)
        next_write = np.empty(len(versions.writes), np.int32)
        wrong = np.empty((len(self._reads), 2), np.int32)
        unseen = np.empty((len(versions.writes), 2), np.int32)

        run = kernels(
            "isolation.replay", work=4 * (len(wrong) + len(unseen)) + self.budget.steps // 4
        )
        first_commit = len(nodes) - nodes.txns if nodes.split else 0
        wrong_count, unseen_count = run.replay(
            np.ascontiguousarray(order),
            first_commit,
            *self._steps,
            first_of_key,
            next_write,
            wrong,
            unseen,
        )
        yield from self._object_to_reads(wrong[:wrong_count], first_of_key, next_write)
        yield self._object_to_conflicts(unseen[:unseen_count])

    def _object_to_reads(
        self, wrong: Ints, first_of_key: Ints, next_write: Ints
    ) -> Iterator[Choices]:
        """The choices for wrong reads. The arguments are as the kernel `replay` leaves them."""
        versions = self.versions
        initial = versions.txns.initial
        read, seen = wrong[order_by(self._read_row[wrong[:, 0]])].T
        reads = self._reads[self._read_row[read]]

        # Every order puts a read after its source, so a wrong read sees a later write.
        source = self._write_index[versions.write_of(reads.writer, reads.key)]
        overwriter = np.where(reads.writer == initial, first_of_key[reads.key], next_write[source])
        has_several = overwriter != seen
        in_between = self._write_row[concat(overwriter, seen[has_several])]
        return _overwritten(reads + reads[has_several], versions.writes[in_between], initial)

    def _object_to_conflicts(self, unseen: Ints) -> Choices:
        """Of two transactions that write one key, one must see the other."""
        writes = self.versions.writes
        pairs = self._write_row[unseen]
        pairs = pairs[order_by(writes.key[pairs[:, 0]])]
        earlier = writes[pairs[:, 0]]
        later = writes[pairs[:, 1]]
        return Choices.either(
            later.at, between(Kind.WW, earlier, later), between(Kind.WW, later, earlier)
        )


class _Store:
    """The writes, sorted by key and then by their commits in a given order."""

    def __init__(self, writes: MicroOps, nodes: Nodes, place: Int64) -> None:
        self.place = place
        sort_keys = paired(writes.key, place[nodes.commit(writes.txn)], len(place))
        order = order_by(sort_keys)
        self.writes = writes[order]
        self._sort_keys = sort_keys[order]

    def visible(self, reads: Reads | MicroOps) -> Int64:
        """The last write of its key before each read, or `NONE`."""
        sort_keys = paired(reads.key, self.place[reads.txn], len(self.place))
        last = np.searchsorted(self._sort_keys, sort_keys) - 1
        return np.where(at_or(self.writes.key, last) == reads.key, last, NONE)


def _overwritten(reads: Reads, writes: MicroOps, initial: int) -> Iterator[Choices]:
    """Choices for a write between a read and its source: after the read, or before the source.

    If there are several such writes, only the first and the last get a choice. The others usually
    move with them.
    """
    after = between(Kind.RW, reads, writes, reads.source)
    before = edges(Kind.WW, writes.txn, reads.writer, writes.at, reads.source, reads.at)
    written = reads.writer != initial
    yield Choices.either(reads.at[~written], after[~written])
    yield Choices.either(reads.at[written], after[written], before[written])


def _unexplained(
    versions: Versions, store: _Store, reads: Reads, alternatives: tuple[Int64, Reads]
) -> Iterator[Choices]:
    """Choices for an ambiguous read: move the wrong write after it, or a right one between them."""
    last = store.visible(reads)
    value = np.where(
        last == NONE, versions.initial.values[reads.key], at_or(store.writes.value, last)
    )
    which, allowed = alternatives
    wrong_reads = np.ones(len(reads), np.bool_)
    wrong_reads[which[value[which] == allowed.value]] = False
    for row in np.flatnonzero(wrong_reads).tolist():
        read = reads[[row]]
        sources = versions.sources(read)
        options = between(Kind.WR, sources, read)
        option = np.arange(len(sources))
        if last[row] != NONE:
            wrong = store.writes[last[[row]]]
            options = (
                between(Kind.RW, read, wrong) + options + between(Kind.WW, wrong, sources, read.at)
            )
            option = np.concatenate([[0], option + 1, option + 1])
        yield Choices.single(reads.at[row], options, option)


def _miscounted(versions: Versions, store: _Store) -> Iterator[Choices]:
    """Choices for the reads of counters that return another sum than the order gives."""
    changes = store.writes
    reads = versions.counters.reads
    initial = versions.counters.initial

    # A sum starts at the last write of its key, or else at the key's first change.
    is_write = changes.f == F.WRITE
    starts_key = np.diff(changes.key, prepend=NONE) != 0
    sum_start = np.maximum.accumulate(np.where(is_write | starts_key, np.arange(len(changes)), 0))
    value_after = sums(changes.value, sum_start) + initial * ~is_write[sum_start]

    last = store.visible(reads)
    excess = at_or(value_after, last, initial) - reads.value
    for row in np.flatnonzero(excess).tolist():
        start = NONE if last[row] == NONE else sum_start[last[row]]
        yield _correct_sum(changes, reads[[row]], start, last[row], excess[row])


def _correct_sum(changes: MicroOps, read: MicroOps, start: int, last: int, excess: int) -> Choices:
    """The choice for one wrong sum: lose some increments, gain others, or start from another write.

    start, last: the first and the last of the changes that the order adds up, or `NONE`.
    excess: by how much that sum is greater than the value that was read.
    """
    key_range = read.key[0] + np.arange(2, dtype=changes.key.dtype)
    of_key = np.arange(*np.searchsorted(changes.key, key_range))
    others = of_key[changes.txn[of_key] != read.txn]
    is_write = changes.f[others] == F.WRITE

    # Positive if a change adds to the error, and negative if it makes up for it.
    effect = np.where(is_write, 0, np.sign(changes.value[others]) * np.sign(excess))
    is_counted = (others >= start) & (others <= last)
    to_lose = others[is_counted & ((effect > 0) | is_write)]
    to_gain = others[(effect < 0) | is_write]

    options = between(Kind.RW, read, changes[to_lose])
    options += between(Kind.WR, changes[to_gain[to_gain > last]], read)
    if start != NONE and changes.f[start] == F.WRITE:
        # A change also leaves or enters the sum by moving across the write that starts it.
        write = changes[[start]]
        options += between(Kind.WW, changes[to_lose[to_lose != start]], write, read.at)
        options += between(Kind.WW, write, changes[to_gain[to_gain < start]], read.at)

    needed = 1
    if not is_write.any():
        largest = np.abs(changes.value[others]).max(initial=1)
        needed = -(-abs(excess) // largest)  # rounds up
    return Choices.single(read.at[0], options, np.arange(len(options)), needed)
