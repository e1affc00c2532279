"""Registers whose values are written once, so that each read says which write it saw.

In a linearization the operations of one value stand together, its write in front. There is one exactly if no read
precedes its write, and "some operation of this value precedes one of that" has no cycle. By one clock, two values that
precede each other are all that can be wrong: the zones of Gibbons & Korach (1997), for all keys at once, in O(n log n).
Where clocks may differ (`skewed`), program order stays exact and no clock explains it; then the values are sorted.

Either way the culprit is the read at whose answer no order was left: without it, what had happened is explained.
"""

from __future__ import annotations

from dataclasses import replace
from functools import partial

import numpy as np

from tracekit.base.arrays import Bool, Int64, factorize, isin, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.consistency.cells import Cells, alone, selected
from tracekit.consistency.findings import CERTIFIED, Broken, Findings
from tracekit.consistency.history import BEFORE, READS_FROM, Tie
from tracekit.consistency.linearizability.search.sweep import previous
from tracekit.execution import Budget
from tracekit.history.models import ABSENT, ANY
from tracekit.history.operations import NEVER
from tracekit.kernels.engine import kernels
from tracekit.order.happens_before import SAME_PROCESS
from tracekit.results import Violation

INITIAL = -(2**63)
"""The moment of the write that nobody recorded: the initial value's. Before every `BEGINNING`."""

PREPARED = 5000
"""Steps of a budget that it takes to judge a key, however few operations it has."""

NOWHERE = 2**62
"""An end that is later than every start, and does not overflow with a skew added."""


def written_once(cells: Cells) -> Bool:
    """Shape (keys,): cells that are registers of unique values.

    All operations are plain writes and reads, no value is written twice, nobody writes the initial value, and a read
    that two values would satisfy (an absent key or "") meets only one of them.
    """
    a, key = cells.actions, cells.key
    if a.calls is not None:
        return np.zeros(len(cells), np.bool_)
    write = (a.effect >= 0) & (a.equals == ANY) & (a.differs == ANY)
    read = (a.effect == ANY) & (a.equals != ANY) & (a.differs == ANY)
    once = ~cells.having(~(write | read) | (write & (a.effect == cells.initial[key])))
    ambiguous = a.or_equals != ANY
    if ambiguous.any():
        empty = cells.having(write & (a.effect == a.equals[ambiguous][0]))
        once[key[ambiguous & (empty | (cells.initial != ABSENT))[key]]] = False
    size = max(len(a.values), 1)
    pairs = np.sort(key[write] * size + a.effect[write])
    once[pairs[1:][pairs[1:] == pairs[:-1]] // size] = False
    return once


def decide(cells: Cells, skew: int = 0) -> Findings:
    """Judges every key of cells that are all `written_once`.

    skew: how far clocks may differ; asked only of cells with program order.
    """
    if cells.program is None:
        return _by_zones(cells)
    broken = {}
    for key in unique(cells.key).tolist():
        part = alone(cells, key)
        if not _has_order(part, skew):
            last = int(part.actions.operation[np.argmax(np.where(part.actions.end == NEVER, -1, part.actions.end))])
            broken[key] = Broken(last, partial(_stale, part, skew))
    return Findings(broken)


@immutable
class Clusters:
    """The write of each value of each key with the reads of it.

    Attributes
    ----------
    cluster: int64, shape (k,): of each operation; -1: a read of a value that nobody wrote.
    writer: the write of each cluster; behind those of values, one a key for the initial value: -1.
    writes: shape (k,): which operations are writes.
    """

    cluster: Int64
    writer: Int64
    writes: Bool


def clusters_of(cells: Cells) -> Clusters:
    """Of cells that are all `written_once`. O(n log n)."""
    a, key = cells.actions, cells.key
    size = max(len(a.values), 1)
    writes = a.effect != ANY
    value = np.where(writes, a.effect, np.where(a.or_equals != ANY, ABSENT, a.equals))
    written, reads = np.flatnonzero(writes), np.flatnonzero(~writes)
    written = written[order_by(key[written] * size + value[written])]
    cluster = np.full(len(key), -1, np.int64)
    cluster[written] = np.arange(len(written))
    if len(written):
        # A table of values is right wherever keys do not share them, and five times faster than a binary search.
        table = np.zeros(size, np.int64)
        table[value[written]] = np.arange(len(written))
        names, wanted = (key * size + value)[written], key[reads] * size + value[reads]
        place = table[value[reads]]
        missed = np.flatnonzero(names[place] != wanted)
        place[missed] = np.minimum(np.searchsorted(names, wanted[missed]), len(written) - 1)
        cluster[reads] = np.where(names[place] == wanted, place, -1)
    initial = reads[value[reads] == cells.initial[key[reads]]]
    cluster[initial] = len(written) + key[initial]
    return Clusters(cluster, np.concatenate([written, np.full(len(cells), -1, np.int64)]), writes)


@immutable
class _Zones:
    """What the zones say, key by key.

    Attributes
    ----------
    wrong: entries of reads that are wrong by themselves: nobody wrote their value, or only after they had ended.
    one, two: shape (keys,): the first two values that precede each other, as clusters; -1 where there are none.
    low, high: of each cluster, when its first operation ended, and when its last began.
    last: the operation that began last.
    count: shape (keys,): how many reads and values are wrong.
    rank: the place of each cluster in an order of all.
    """

    clusters: Clusters
    wrong: Int64
    one: Int64
    two: Int64
    low: Int64
    high: Int64
    last: Int64
    count: Int64
    rank: Int64


def _zones_of(cells: Cells) -> _Zones:
    a, key, n, keys = cells.actions, cells.key, len(cells.key), len(cells)
    clusters = clusters_of(cells)
    cluster, writer = clusters.cluster, clusters.writer
    began = np.append(a.start, INITIAL)[writer[cluster]] if n else a.start
    # What is wrong beside these reads shows without them.
    wrong = np.flatnonzero((cluster < 0) | (a.end < began))
    cluster[wrong] = -1
    run = kernels("linearizability_zones", work=2 * n)
    first, last = (np.full(len(writer), -1, np.int64) for _ in range(2))
    run.zones(a.start, a.end, cluster, first, last)
    low = np.where(first >= 0, a.end[first], INITIAL) if n else np.full(len(writer), INITIAL)
    low[len(writer) - keys :] = INITIAL
    high = np.where(last >= 0, a.start[last], INITIAL) if n else low.copy()
    cluster_key = np.concatenate([key[writer[: len(writer) - keys]], np.arange(keys)])
    # By key, then place, forward zones behind backward ones.
    used = np.flatnonzero((last >= 0) | (low != INITIAL))
    order = used[order_by(cluster_key[used], np.minimum(low, high)[used], (low < high)[used])]
    one, two = (np.full(keys, -1, np.int64) for _ in range(2))
    count, rank = np.zeros(keys, np.int64), np.zeros(len(low), np.int64)
    run.conflicts(order, cluster_key, low, high, one, two, count)
    rank[order] = np.arange(len(order))
    return _Zones(clusters, wrong, one, two, low, high, last, count + np.bincount(key[wrong], minlength=keys), rank)


def _by_zones(cells: Cells) -> Findings:
    a, key, zones = cells.actions, cells.key, _zones_of(cells)
    breaks, clashes = np.full(len(cells), -1, np.int64), np.flatnonzero(zones.one >= 0)
    one, two = zones.one[clashes], zones.two[clashes]
    breaks[clashes] = zones.last[np.where(zones.high[one] >= zones.high[two], one, two)]
    breaks[key[zones.wrong[::-1]]] = zones.wrong[::-1]
    broken = {
        k: Broken(int(a.operation[breaks[k]]), partial(_stale_at, cells, k), int(zones.count[k]))
        for k in np.flatnonzero(zones.count).tolist()
    }
    if broken or len(key) > CERTIFIED:
        return Findings(broken)
    # Clusters by place, in each the write, then the reads as they began.
    order = order_by(key, zones.rank[zones.clusters.cluster], ~zones.clusters.writes, a.start)
    parts = np.split(a.operation[order], np.flatnonzero(np.diff(key[order])) + 1)
    return Findings(orders=dict(zip(unique(key).tolist(), parts, strict=False)))


def _has_order(cells: Cells, skew: int) -> bool:
    """Whether the operations of one key, with program order, have an order of their values."""
    clusters, before, a = clusters_of(cells), previous(cells), cells.actions
    of = clusters.cluster
    writer = clusters.writer[of]
    ends = np.where(a.end == NEVER, NEVER, np.minimum(a.end, NOWHERE) + skew)
    follows = np.flatnonzero(before >= 0)
    same = of[follows] == of[before[follows]]
    early = (writer >= 0) & (ends < np.append(a.start, INITIAL)[writer])
    if (of < 0).any() or early.any() or clusters.writes[follows[same]].any():
        return False
    used, place = factorize(of)
    n, zone = len(used), np.stack([np.full(len(used), NEVER), np.full(len(used), INITIAL)], axis=1)
    np.minimum.at(zone[:, 0], place, ends)
    np.maximum.at(zone[:, 1], place, a.start)
    zone[clusters.writer[used] < 0, 0] = INITIAL  # the initial value was there before everything
    source, target = place[before[follows[~same]]], place[follows[~same]]
    by_source = order_by(source)
    first = np.searchsorted(source[by_source], np.arange(n + 1))
    waits = np.bincount(target, minlength=n).astype(np.int64)
    sorting = np.stack([order_by(zone[:, side]) for side in (0, 1)], axis=1)
    run = kernels("linearizability_values", work=4 * len(cells.key))
    free, order = np.zeros(n, np.int64), np.zeros(n, np.int64)
    placed: int = run.values_order(zone, sorting, first, target[by_source], waits, free, order)
    return placed == n


def _stale_at(cells: Cells, key: int, budget: Budget) -> Violation:
    return _stale(alone(cells, key), 0, budget)


def _stale(cells: Cells, skew: int, budget: Budget) -> Violation:
    """The read at whose answer one key broke, and what had replaced the value that it returned."""
    moment = _first_break(cells, skew, budget)
    then = _until(cells, moment, skew)
    clusters, answered = clusters_of(then), (then.actions.end == moment) & (then.actions.effect == ANY)
    for read in np.flatnonzero(answered).tolist():
        own, operation = int(clusters.cluster[read]), int(then.actions.operation[read])
        writer = int(clusters.writer[own]) if own >= 0 else -1
        guessed = writer < 0 and cells.history.choice is not None and cells.history.choice.initial == "any"
        if guessed and cells.initial[0] != ABSENT and np.count_nonzero(clusters.cluster == own) == 1:
            return cells.history.unwritten(operation)  # nobody else read it, so it hardly was the initial value
        if own < 0 or (writer >= 0 and _after(then, np.arange(len(answered)) == read, skew)[writer]):
            return cells.history.unwritten(operation)
        if steps := _replacement(then, clusters, read, skew):
            return _told(then, clusters, steps, operation)
    last = int(cells.actions.operation[np.argmax(np.where(cells.actions.end == NEVER, -1, cells.actions.end))])
    text = f"No order of the values of {cells.history.place(last)} fits what was read."
    return cells.history.violation("stale-read", text, last, (), (), cells.history.facts(last))


def _first_break(cells: Cells, skew: int, budget: Budget) -> int:
    """The moment at which one key broke: what had ended before has an order; a later one where the budget ends."""
    once = PREPARED + 3 * len(cells.key)
    ends = unique(cells.actions.end[cells.actions.end != NEVER])
    if cells.program is None:
        moment = int(ends[-1])
        while budget.left > 0 and (noticed := _noticed(_until(cells, moment, 0))) is not None:
            moment = noticed - 1
            budget.take(once)
        return moment + 1
    low, high = -1, len(ends) - 1
    while high - low > 1 and budget.left > 0:
        middle = (low + high) // 2
        budget.take(once)
        holds = _has_order(_until(cells, int(ends[middle]), skew), skew)
        low, high = (middle, high) if holds else (low, middle)
    return int(ends[high])


def _noticed(cells: Cells) -> int | None:
    """A moment at which one key was broken for certain; None: it is not."""
    zones, a = _zones_of(cells), cells.actions
    if not zones.count[0]:
        return None
    moments = a.end[zones.wrong].tolist()
    if zones.one[0] >= 0:
        # Each of two values has an operation that began after the first of the other had ended: a write is there from
        # its beginning on, a read once it is answered.
        there, of = np.where(a.effect == ANY, a.end, a.start), zones.clusters.cluster
        pair = int(zones.one[0]), int(zones.two[0])
        moments.append(max(there[(of == c) & (a.start > zones.low[d])].min() for c, d in (pair, pair[::-1])))
    return int(min(moments))


def _replacement(cells: Cells, clusters: Clusters, read: int, skew: int) -> list[tuple[int, int]]:
    """Why a read is stale: (earlier, later), from the read back to the write of its value; empty where it is not."""
    a, of, own = cells.actions, clusters.cluster, clusters.cluster[read]
    initial, began_before = clusters.writer[own] < 0, _before(cells, read, skew)
    levels = [of == own]
    while True:
        reached = np.ones(len(of), np.bool_) if initial and len(levels) == 1 else _after(cells, levels[-1], skew)
        following = isin(of, of[reached]) & ~np.logical_or.reduce(levels)
        newer = np.flatnonzero(following & began_before)
        if len(newer):
            break
        if not following.any():
            return []
        levels.append(following)
    # What is understood at once: a write between the one that was read and the read; the last of them.
    between = order_by((clusters.writes & reached)[newer], a.start[newer])
    proof = int(newer[between[-1]])
    steps, later = [(proof, read)], _pick(reached & (of == of[proof]), clusters.writes, a.start)
    for back in range(len(levels) - 1, -1, -1):
        if back == 0 and initial:
            break  # the initial value was there before everything
        earlier = _pick(levels[back] & _before(cells, later, skew), clusters.writes, a.start)
        steps.append((earlier, later))
        if back:
            later = _pick((of == of[earlier]) & _after(cells, levels[back - 1], skew), clusters.writes, a.start)
    return steps


def _told(cells: Cells, clusters: Clusters, steps: list[tuple[int, int]], read: int) -> Violation:
    """steps: as of `_replacement`."""
    history, op, program = cells.history, cells.actions.operation, cells.program
    replaced = int(clusters.writer[clusters.cluster[steps[0][0]]])
    who, newer = history.who(op[replaced]), history.value(op[replaced])
    subject = "it" if who == history.who(read) else who
    initial = len(steps) == 1 or clusters.writer[clusters.cluster[steps[-1][0]]] < 0
    change = f"written {newer}" if initial else f"replaced it by {newer}"
    text = f"{history.did(read)}, but {subject} had already {change}."
    if any(entry != replaced for entry in (steps[0][0], *(later for _, later in steps[1:]))):
        told = [f"{history.name(op[one])} ended before {history.name(op[other])} began" for one, other in steps[::-1]]
        text += f" {'; '.join(told)}."
    ties: list[Tie] = []
    for one, other in steps:
        same = program is not None and program[one, 0] == program[other, 0] >= 0
        ties.append((op[one], op[other], SAME_PROCESS if same else BEFORE))
    shown = dict.fromkeys(entry for step in steps for entry in step)
    for entry in [*shown]:
        writer = int(clusters.writer[clusters.cluster[entry]])
        if writer >= 0 and writer != entry:
            shown[writer] = None
            ties.append((op[writer], op[entry], READS_FROM))
    facts = history.facts(read) | {"values": [history.value(read), newer]}
    return history.violation("stale-read", text, read, op[list(shown)].tolist(), ties, facts)


def _pick(chosen: Bool, writes: Bool, start: Int64) -> int:
    """One of some operations: a write, if there is one; else the one that began first."""
    entries = np.flatnonzero(chosen)
    return int(entries[order_by(~writes[entries], start[entries])[0]])


def _after(cells: Cells, chosen: Bool, skew: int) -> Bool:
    """The operations that some of the chosen ones certainly precede."""
    a, done = cells.actions, chosen & (cells.actions.end != NEVER)
    found: Bool = a.start > np.minimum(a.end[done], NOWHERE).min(initial=NOWHERE) + skew
    if cells.program is not None:
        client, turn = cells.program.T
        first = np.full(int(client.max()) + 2, NEVER)
        np.minimum.at(first, client[done], turn[done])
        found |= (client >= 0) & (turn > first[client])
    return found


def _before(cells: Cells, entry: int, skew: int) -> Bool:
    """The operations that certainly precede one."""
    a = cells.actions
    found: Bool = np.minimum(a.end, NOWHERE) + skew < a.start[entry]
    if cells.program is not None and cells.program[entry, 0] >= 0:
        client, turn = cells.program.T
        found |= (client == client[entry]) & (turn < turn[entry]) & (a.end != NEVER)
    return found


def _until(cells: Cells, moment: int, skew: int) -> Cells:
    """What had happened by a moment: writes that were open then stay open, reads are not there yet."""
    a = cells.actions
    part = selected(cells, np.where(a.effect == ANY, a.end <= moment, a.start <= moment + skew))
    end = np.where(part.actions.end > moment, NEVER, part.actions.end)
    return replace(part, actions=replace(part.actions, end=end))
