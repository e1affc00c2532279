"""Replays the transactions in a given order, and says for each wrong read what would have to change."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import chain

import numpy as np

from tracekit.base.arrays import Int64, inverse_permutation
from tracekit.execution import Budget
from tracekit.isolation.choices import Choices
from tracekit.isolation.counters import sums
from tracekit.isolation.graph import SETUP_STEPS, Nodes
from tracekit.isolation.relations import NONE, Kind, Reads, at_or, between, edges
from tracekit.isolation.transactions import F, MicroOps
from tracekit.isolation.versions import Versions

MAX_EDGES = 2_000_000
"""One replay makes at most this many edges for ambiguous reads. The remaining reads wait for the next replay."""


def objections(versions: Versions, reads: Reads, nodes: Nodes, order: Int64, budget: Budget) -> Choices:
    """Choices that every correct order satisfies and this one does not; none if it is correct. O(n log n)."""
    place = inverse_permutation(order)
    budget.take(SETUP_STEPS + len(reads) + len(versions.writes))
    store, ambiguous = _Store(versions.writes, nodes, place), reads.writer == NONE
    parts, size = [*_overwritten(store, reads[~ambiguous], versions.txns.initial), store.conflicts()], 0
    if not versions.ambiguous:
        return Choices.joined(parts)
    counters = _Store(versions.counters.changes, nodes, place)
    for part in chain(_unexplained(versions, store, reads[ambiguous]), _miscounted(versions, counters)):
        parts.append(part)
        size += len(part.edges) + 100
        budget.take(SETUP_STEPS + len(part.edges))
        if size > MAX_EDGES or budget.left <= 0:
            break
    return Choices.joined(parts)


class _Store:
    """The writes, sorted by key and then by their commits in a given order."""

    def __init__(self, writes: MicroOps, nodes: Nodes, place: Int64) -> None:
        self.nodes, self.place = nodes, place
        sort_keys = writes.key * len(place) + place[nodes.commit(writes.txn)]
        order = np.argsort(sort_keys)
        self.writes, self._sort_keys = writes[order], sort_keys[order]

    def following(self, key: Int64, place: Int64) -> Int64:
        """The first write of each key at or after a position. It may belong to a later key."""
        return np.searchsorted(self._sort_keys, key * len(self.place) + place)

    def visible(self, reads: Reads | MicroOps) -> Int64:
        """The last write of its key before each read, or `NONE`."""
        last = self.following(reads.key, self.place[reads.txn]) - 1
        return np.where(at_or(self.writes.key, last) == reads.key, last, NONE)

    def conflicts(self) -> Choices:
        """Choices for write conflicts: of two transactions that write one key, one must see the other."""
        first, second = self.writes[:-1], self.writes[1:]
        unseen = (first.key == second.key) & (self.place[second.txn] < self.place[self.nodes.commit(first.txn)])
        first, second = first[unseen], second[unseen]
        return Choices.either(second.at, between(Kind.WW, first, second), between(Kind.WW, second, first))


def _overwritten(store: _Store, reads: Reads, initial: int) -> Iterator[Choices]:
    """Choices for a write between a read and its source: it must come after the read, or before the source.

    If there are several such writes, only the first and the last get a choice. The others usually move with them.
    """
    last = store.visible(reads)
    wrong = at_or(store.writes.txn, last, initial) != reads.writer
    reads, last = reads[wrong], last[wrong]
    since = np.where(reads.writer == initial, 0, store.place[store.nodes.commit(reads.writer)] + 1)
    first = store.following(reads.key, since)
    reads, writes = reads + reads[first < last], store.writes[np.append(first, last[first < last])]
    after = between(Kind.RW, reads, writes, reads.source)
    before = edges(Kind.WW, writes.txn, reads.writer, writes.at, reads.source, reads.at)
    written = reads.writer != initial
    yield Choices.either(reads.at[~written], after[~written])
    yield Choices.either(reads.at[written], after[written], before[written])


def _unexplained(versions: Versions, store: _Store, reads: Reads) -> Iterator[Choices]:
    """Choices for an ambiguous read: the wrong write moves after it, or a right write moves between the two."""
    last = store.visible(reads)
    value = np.where(last == NONE, versions.initial.values[reads.key], at_or(store.writes.value, last))
    for row in np.flatnonzero(value != reads.value).tolist():
        if value[row] in versions.one_of.get((reads.at[row], reads.key[row]), ()):
            continue
        read = reads[[row]]
        sources, _ = versions.sources(read)
        options, option = between(Kind.WR, sources, read), np.arange(len(sources))
        if last[row] != NONE:
            wrong = store.writes[last[[row]]]
            options = between(Kind.RW, read, wrong) + options + between(Kind.WW, wrong, sources, read.at)
            option = np.concatenate([[0], option + 1, option + 1])
        yield Choices.single(reads.at[row], options, option)


def _miscounted(versions: Versions, store: _Store) -> Iterator[Choices]:
    """Choices for a wrong sum: it must lose some increments, gain others, or start from another write."""
    changes, reads, initial = store.writes, versions.counters.reads, versions.counters.initial
    sets, rows = changes.f == F.WRITE, np.arange(len(changes))
    since = np.maximum.accumulate(np.where(sets | (np.diff(changes.key, prepend=NONE) != 0), rows, 0))
    last = store.visible(reads)
    excess = at_or(sums(changes.value, since) + initial * ~sets[since], last, initial) - reads.value
    for row in np.flatnonzero(excess).tolist():
        read, mine = reads[[row]], rows[slice(*np.searchsorted(changes.key, reads.key[row] + np.arange(2)))]
        mine = mine[changes.txn[mine] != read.txn]
        base = since[last[row]] if last[row] != NONE else NONE
        pull = np.where(sets[mine], 0, np.sign(changes.value[mine]) * np.sign(excess[row]))
        lose = mine[(mine >= base) & (mine <= last[row]) & ((pull > 0) | sets[mine])]
        gain = mine[(pull < 0) | sets[mine]]
        options = between(Kind.RW, read, changes[lose]) + between(Kind.WR, changes[gain[gain > last[row]]], read)
        if base != NONE and sets[base]:
            options += between(Kind.WW, changes[lose[lose != base]], changes[[base]], read.at)
            options += between(Kind.WW, changes[[base]], changes[gain[gain < base]], read.at)
        needed = 1 if sets[mine].any() else -(-abs(excess[row]) // np.abs(changes.value[mine]).max(initial=1))
        yield Choices.single(reads.at[row], options, np.arange(len(options)), needed)
