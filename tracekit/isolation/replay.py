"""Runs the transactions in a given order, and says for each read that goes wrong what would have to change."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import chain

import numpy as np

from tracekit.base.arrays import Int64
from tracekit.execution import Budget
from tracekit.isolation.choices import Choices
from tracekit.isolation.counters import sums
from tracekit.isolation.graph import A_CALL, Nodes, places
from tracekit.isolation.relations import NONE, Kind, Reads, at_or, between, edges
from tracekit.isolation.transactions import F, Steps
from tracekit.isolation.versions import Versions

MOST_EDGES = 2_000_000
"""Of the choices that one replay makes for reads which may have seen several writes; the others wait for the next."""


def objections(versions: Versions, reads: Reads, nodes: Nodes, order: Int64, budget: Budget) -> Choices:
    """Choices that every right order fulfils, and that this one does not; none if it is right. O(n log n)."""
    place = places(order)
    budget.take(A_CALL + len(reads) + len(versions.writes))
    store, vague = _Store(versions.writes, nodes, place), reads.writer == NONE
    parts, size = [*_overwritten(store, reads[~vague], versions.txns.initial), store.conflicts()], 0
    if not versions.vague:
        return Choices.joined(parts)
    counters = _Store(versions.counters.changes, nodes, place)
    for part in chain(_unexplained(versions, store, reads[vague]), _miscounted(versions, counters)):
        parts.append(part)
        size += len(part.edges) + 100
        budget.take(A_CALL + len(part.edges))
        if size > MOST_EDGES or budget.left <= 0:
            break
    return Choices.joined(parts)


class _Store:
    """Writes, key after key, as an order commits them."""

    def __init__(self, writes: Steps, nodes: Nodes, place: Int64) -> None:
        self.nodes, self.place = nodes, place
        moments = writes.key * len(place) + place[nodes.commit(writes.txn)]
        order = np.argsort(moments)
        self.writes, self._moments = writes[order], moments[order]

    def following(self, key: Int64, place: Int64) -> Int64:
        """The first write of each key from a place on; it may be of a later key."""
        return np.searchsorted(self._moments, key * len(self.place) + place)

    def visible(self, reads: Reads | Steps) -> Int64:
        """The last write of its key before each read; `NONE`: there is none."""
        last = self.following(reads.key, self.place[reads.txn]) - 1
        return np.where(at_or(self.writes.key, last) == reads.key, last, NONE)

    def conflicts(self) -> Choices:
        """Of two transactions that write one key, one sees the other."""
        first, second = self.writes[:-1], self.writes[1:]
        unseen = (first.key == second.key) & (self.place[second.txn] < self.place[self.nodes.commit(first.txn)])
        first, second = first[unseen], second[unseen]
        return Choices.either(second.at, between(Kind.WW, first, second), between(Kind.WW, second, first))


def _overwritten(store: _Store, reads: Reads, initial: int) -> Iterator[Choices]:
    """A write between a read and its source comes after the read, or before the source.

    Of several such writes the first and the last are told: the others mostly go with them.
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
    """A write of another value comes after the read, or a write of the right value comes between the two."""
    last = store.visible(reads)
    value = np.where(last == NONE, versions.initial.values[reads.key], at_or(store.writes.value, last))
    for row in np.flatnonzero(value != reads.value).tolist():
        if value[row] in versions.one_of.get((reads.at[row], reads.key[row]), ()):
            continue
        read = reads[[row]]
        sources, _ = versions.sources(read)
        found, option = between(Kind.WR, sources, read), np.arange(len(sources))
        if last[row] != NONE:
            wrong = store.writes[last[[row]]]
            found = between(Kind.RW, read, wrong) + found + between(Kind.WW, wrong, sources, read.at)
            option = np.concatenate([[0], option + 1, option + 1])
        yield Choices.single(reads.at[row], found, option)


def _miscounted(versions: Versions, store: _Store) -> Iterator[Choices]:
    """A wrong sum loses increments that made it so, gains others, or starts from another write."""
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
        found = between(Kind.RW, read, changes[lose]) + between(Kind.WR, changes[gain[gain > last[row]]], read)
        if base != NONE and sets[base]:
            found += between(Kind.WW, changes[lose[lose != base]], changes[[base]], read.at)
            found += between(Kind.WW, changes[[base]], changes[gain[gain < base]], read.at)
        needed = 1 if sets[mine].any() else -(-abs(excess[row]) // np.abs(changes.value[mine]).max(initial=1))
        yield Choices.single(reads.at[row], found, np.arange(len(found)), needed)
