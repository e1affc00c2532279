"""Read committed, read atomic and causal (Biswas & Enea 2019), with the sweeps of AWDIT (Møldrup & Pavlogiannis 2025).

All three share one rule: if a transaction has seen one write of a key and reads another, that other one committed
    later. The levels differ in what counts as seen. That does not depend on the commit order, so each is a cycle test::

    a:  T1 w(x, 1)   T2 w(x, 2)
    b:  T3 r(x, 2) w(y, 1)
    c:  T4 r(y, 1) r(x, 1)

Under read atomic, T4 has seen only T3 and T1, from which it read, so the history passes. Under causal, it has also seen
T2, through T3. T4 reads x from T1, so T2 must commit before T1. Session order says the opposite, which closes a cycle.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Int64, inverse_permutation, isin, order_by
from tracekit.base.statements import Statement, Why
from tracekit.base.words import count
from tracekit.consistency.causal.past import CausalPast
from tracekit.execution import Budget
from tracekit.isolation.graph import SETUP_STEPS, Decision, Graph, Nodes, likely_order, reads_from, sessions
from tracekit.isolation.relations import NONE, Edges, Kind, Reads, edges
from tracekit.isolation.versions import Versions
from tracekit.kernels.engine import kernels

Pairs = tuple[Int64, Int64]
"""Writes that were seen, and the reads that returned another write instead."""


def decide(versions: Versions, level: str, budget: Budget) -> Decision:
    """Finds a commit order or a cycle. O(n^1.5 log n), or O(n k log n) for causal with k sessions.

    Ambiguous reads make this NP-hard. If there are any, it looks for a cycle without them, and then for an order with
    their most likely writes.
    """
    txns, reads = versions.txns, versions.reads
    ambiguous = np.append(reads.txn[reads.writer == NONE], versions.counters.reads.txn)
    decision = _decide(versions, reads[reads.writer != NONE], level, budget)
    if decision.order is None or decision.reason or not len(ambiguous):
        return decision
    if not len(versions.counters.reads):
        guessed = _guess_writers(versions, inverse_permutation(decision.order), budget)
        if budget.left > 0 and (tried := _decide(versions, guessed, level, budget)).order is not None:
            return tried
    why = f"it is open which writes {count(len(ambiguous), 'read')} saw (first: {txns.event(ambiguous.min())})"
    return replace(decision, reason=Statement(Why.AMBIGUOUS, f"{why}; write each value once, or append to lists"))


def _guess_writers(versions: Versions, place: Int64, budget: Budget) -> Reads:
    """Gives each ambiguous read the last matching write before it, else the initial value, else the next write."""
    reads = replace(versions.reads, writer=versions.reads.writer.copy())
    for read in np.flatnonzero(reads.writer == NONE).tolist():
        writes, initial = versions.sources(reads[[read]])
        writers = np.append(writes.txn, versions.txns.initial) if initial else writes.txn
        lead = place[reads.txn[read]] - place[writers]
        reads.writer[read] = writers[np.argmin(np.where(lead > 0, lead, len(place) - lead))]
        budget.take(SETUP_STEPS // 2 + len(writers))
        if budget.left <= 0:
            break
    return reads


def _decide(versions: Versions, reads: Reads, level: str, budget: Budget) -> Decision:
    txns, writes, nodes = versions.txns, versions.writes, Nodes(len(versions.txns) + 1)
    reads, hint = reads.by("txn", "key"), likely_order(txns)
    seen = reads_from(txns, reads) + versions.lists.earlier_elements(reads)
    in_sessions = versions.levels != "elle" or level == "causal"
    causes = Graph(nodes, seen + sessions(txns) if in_sessions else seen, budget)
    order = causes.sorted(hint)
    if order is None:
        return Decision(causes, len(causes.edges), by_visibility=True)
    sweep, reason = _Sweep(versions, reads), None
    if level == "causal":
        in_past, reason = sweep.causal(causes, order)
        pairs = [in_past]
    elif level == "read-atomic":
        pairs = [sweep.direct(seen, atomic=True), *([sweep.own_session()] if in_sessions else [])]
    else:  # Elle's read committed is Adya's PL-2, which lets a transaction read an older version after a newer one.
        pairs = [] if versions.levels.startswith("elle") else [sweep.direct(seen, atomic=False)]
    write, read = (np.concatenate([np.empty(0, np.int64), *(pair[side] for pair in pairs)]) for side in (0, 1))
    later = edges(Kind.WW, writes.txn[write], reads.writer[read], writes.at[write], reads.source[read], reads.at[read])
    known = causes.edges + versions.order + edges(Kind.WW, txns.initial, later.tail[later.head == txns.initial])
    graph = Graph(nodes, known + later, budget)
    order = graph.sorted(hint)
    return Decision(graph, len(known), order, reason=None if order is None else reason, by_visibility=True)


class _Sweep:
    """The reads, sorted by transaction and key, in the form that the kernels take."""

    def __init__(self, versions: Versions, reads: Reads) -> None:
        self.txns, self.writes, self.reads = versions.txns, versions.writes, reads
        self.table = np.stack([reads.key, reads.writer, reads.at], axis=1)
        self.first = np.searchsorted(reads.txn, np.arange(len(self.txns) + 1))
        client = self.txns.execution.operations.process
        # Its client's later transactions need not follow an open one, so it gets a session of its own.
        alone = client.max(initial=0) + 1 + np.arange(len(client))
        self.session = np.where(self.txns.in_session & self.txns.ok, client, alone)
        self.turn = inverse_permutation(self.txns.by_session) + 1
        self._room = np.empty((len(reads), 2), np.int64)

    def _pairs(self, kernel: Callable[..., int], *arguments: Int64) -> Pairs:
        while (size := kernel(*arguments, self._room)) > len(self._room):
            self._room = np.empty((size, 2), np.int64)
        return self._room[:size, 0].copy(), self._room[:size, 1].copy()

    def direct(self, seen: Edges, atomic: bool) -> Pairs:
        """A transaction has seen those that it read from: from that read on or, if atomic, from its start."""
        seen = seen.by("to").first("head", "tail")
        rows = np.stack([seen.head, seen.tail, np.where(atomic, NONE, seen.to)], axis=1).astype(np.int64)
        order = order_by(self.writes.txn)
        first = np.searchsorted(self.writes.txn[order], np.arange(len(self.txns) + 1))
        kernel = kernels("visibility", work=16 * len(rows)).seen_directly
        write, read = self._pairs(kernel, rows, self.table, self.first, self.writes.key[order], first)
        return order[write], read

    def own_session(self) -> Pairs:
        """A transaction has seen the earlier transactions of its session."""
        writes, reads, width = self.writes, self.reads, len(self.txns) + 1
        order = np.flatnonzero(self.txns.ok[writes.txn])
        order = order[np.argsort((writes.key * width + self.turn[writes.txn])[order])]
        written = (writes.key * width + self.turn[writes.txn])[order]
        last = np.searchsorted(written, reads.key * width + self.turn[reads.txn]) - 1
        read = np.flatnonzero(last >= 0)
        write, client = order[last[read]], self.txns.execution.operations.process[reads.txn[read]]
        same = (writes.key[write] == reads.key[read]) & (self.session[writes.txn[write]] == client)
        same &= writes.txn[write] != reads.writer[read]
        return write[same], read[same]

    def causal(self, causes: Graph, order: Int64) -> tuple[Pairs, Statement | None]:
        """A transaction has seen its whole causal past. Also returns why there may be more pairs, if that is so."""
        txns, writes, reads = self.txns, self.writes, self.reads
        source = np.where(reads.writer == txns.initial, NONE, reads.writer)
        past = CausalPast(order, (causes.tail, causes.head), np.append(self.session, 0), (reads.txn, reads.key, source))
        followed = np.flatnonzero(isin(writes.txn, causes.tail))
        conflicts = past.conflicts(writes.txn[followed], writes.key[followed], len(txns.keys), causes.budget)
        write = followed[conflicts.write]
        by_session = order_by(self.session[writes.txn[write]], conflicts.read)
        return (write[by_session], conflicts.read[by_session].astype(np.int64)), conflicts.reason
