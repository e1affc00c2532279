"""Read committed, read atomic and causal (Biswas & Enea 2019), with the sweeps of AWDIT (Møldrup &
Pavlogiannis 2025).

All three share one rule: if a transaction has seen one write of a key and reads another, that other
    one committed later. The levels differ in what counts as seen. That does not depend on the
    commit order, so each is a cycle test::

    a:  T1 w(x, 1)   T2 w(x, 2)
    b:  T3 r(x, 2) w(y, 1)
    c:  T4 r(y, 1) r(x, 1)

Under read atomic, T4 has seen only T3 and T1, from which it read, so the history passes. Under
causal, it has also seen T2, through T3. T4 reads x from T1, so T2 must commit before T1. Session
order says the opposite, which closes a cycle.
"""

from __future__ import annotations

from dataclasses import replace
from functools import cached_property
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Int64, factorize, inverse_permutation, isin, order_by
from tracekit.base.statements import Statement, Why
from tracekit.base.words import count
from tracekit.checks.consistency.causal.past import CausalPast
from tracekit.checks.consistency.digraph import adjacency, narrow
from tracekit.checks.isolation.graph import (
    SETUP_STEPS,
    Decision,
    Graph,
    Nodes,
    likely_order,
    reads_from,
    sessions,
)
from tracekit.checks.isolation.registers import alternatives
from tracekit.checks.isolation.relations import NONE, Edges, Kind, Reads, at_or, edges
from tracekit.checks.isolation.tables import paired
from tracekit.checks.isolation.versions import Versions
from tracekit.execution import Budget
from tracekit.kernels.engine import kernels

Pairs = tuple[NDArray[Any], NDArray[Any]]
"""Writes that were seen, and the reads that returned another write instead."""


def decide(versions: Versions, level: str, budget: Budget) -> Decision:
    """Finds a commit order or a cycle. O(n^1.5 log n), or O(n k log n) for causal with k sessions.

    Ambiguous reads make this NP-hard. If there are any, it looks for a cycle without them, and then
    for an order with their most likely writes.
    """
    txns = versions.txns
    reads = versions.reads
    ambiguous = np.append(reads.txn[reads.writer == NONE], versions.counters.reads.txn)
    decision = _decide(versions, reads[reads.writer != NONE], level, budget)
    if decision.order is None or decision.reason or not len(ambiguous):
        return decision
    if not len(versions.counters.reads):
        guessed = _guess_writers(versions, inverse_permutation(decision.order))
        budget.take(SETUP_STEPS + 2 * (len(ambiguous) + len(versions.writes)))
        if (
            budget.left > 0
            and (tried := _decide(versions, guessed, level, budget)).order is not None
        ):
            return tried
    why = (
        f"it is unclear which writes {count(len(ambiguous), 'read')} saw (first: "
        f"{txns.event(ambiguous.min())})"
    )
    return replace(
        decision,
        reason=Statement(Why.AMBIGUOUS, f"{why}; write each value once, or append to lists"),
    )


def _guess_writers(versions: Versions, place: Int64) -> Reads:
    """Gives each ambiguous read the last matching write before it, else the initial value, else the
    next write.
    """
    txns = versions.txns
    reads = versions.reads
    writes = versions.writes
    ambiguous = np.flatnonzero(reads.writer == NONE)
    which, wanted = alternatives(reads[ambiguous], versions.one_of)
    names = factorize(
        np.append(txns.pairs(writes), paired(wanted.key, wanted.value, len(txns.values) + 1))
    )[1]
    written, read = np.split(
        paired(names, place[np.append(writes.txn, wanted.txn)], len(place)), [len(writes)]
    )
    order = order_by(written)
    # The candidates are the nearest write on either side, which skips the reader's own, and the
    # initial state.
    before = np.searchsorted(written[order], read) - 1
    after = np.searchsorted(written[order], read, "right")
    nearest = np.append(order, NONE)[np.stack([before, after])]
    writer = np.vstack([at_or(writes.txn, nearest), np.full(len(which), txns.initial)])
    fits = np.vstack(
        [
            at_or(names[: len(writes)], nearest) == names[len(writes) :],
            wanted.value == versions.initial.values[wanted.key],
        ]
    )
    lead = (place[wanted.txn] - place[writer])[fits]
    which = np.broadcast_to(which, fits.shape)[fits]
    writer = writer[fits]
    worst_first = order_by(np.where(lead > 0, -lead, lead - len(place)))
    guessed = reads.writer.copy()
    guessed[ambiguous[which[worst_first]]] = writer[worst_first]
    return replace(reads, writer=guessed)


def _decide(versions: Versions, reads: Reads, level: str, budget: Budget) -> Decision:
    txns = versions.txns
    writes = versions.writes
    nodes = Nodes(len(versions.txns) + 1)
    hint = likely_order(txns)
    reads = reads.by("txn", "key")
    seen = reads_from(txns, reads) + versions.lists.earlier_elements(reads)
    in_sessions = versions.levels != "elle" or level == "causal"
    given = [seen, sessions(txns)] if in_sessions else [seen]
    sweep = _Sweep(versions, reads)
    reason = None
    if level == "causal":
        causes = Graph(nodes, given, budget)
        order = causes.sorted(hint)
        if order is None:
            return Decision(causes, len(causes.edges), by_visibility=True)
        in_past, reason = sweep.causal(causes, order)
        pairs = [in_past]
    elif level == "read-atomic":
        pairs = [sweep.direct(seen, atomic=True), *([sweep.own_session()] if in_sessions else [])]
    else:
        # Elle's read committed is Adya's PL-2, which lets a transaction read an older version after
        # a newer one.
        pairs = [] if versions.levels.startswith("elle") else [sweep.direct(seen, atomic=False)]
    write, read = (
        np.concatenate([np.empty(0, np.int32), *(pair[side] for pair in pairs)]) for side in (0, 1)
    )
    later = edges(
        Kind.WW,
        writes.txn[write],
        reads.writer[read],
        writes.at[write],
        reads.source[read],
        reads.at[read],
    )
    known = [
        *given,
        versions.order,
        edges(Kind.WW, txns.initial, later.tail[later.head == txns.initial]),
    ]
    graph = Graph(nodes, [*known, later], budget)
    order = graph.sorted(hint)
    if (
        order is None
        and level != "causal"
        and (causes := Graph(nodes, given, budget)).sorted(hint) is None
    ):
        return Decision(causes, len(causes.edges), by_visibility=True)
    return Decision(
        graph,
        sum(map(len, known)),
        order,
        reason=None if order is None else reason,
        by_visibility=True,
    )


class _Sweep:
    """Finds what readers had seen. The reads are sorted by transaction and key."""

    def __init__(self, versions: Versions, reads: Reads) -> None:
        self.txns = versions.txns
        self.writes = versions.writes
        self.reads = reads

    @cached_property
    def session(self) -> Int64:
        """The session of each transaction.

        Its client's later ones need not follow an open one, so that is alone.
        """
        client = self.txns.execution.operations.process
        alone = client.max(initial=0) + 1 + np.arange(len(client), dtype=np.int32)
        return np.where(self.txns.in_session & self.txns.ok, client, alone)

    def direct(self, seen: Edges, atomic: bool) -> Pairs:
        """A transaction has seen those that it read from: from that read on or, if atomic, from its
        start.
        """
        reads = self.reads
        writes = self.writes
        n = len(self.txns)
        first_seen, by_reader = adjacency(n, seen.head, np.arange(len(seen), dtype=np.int32))
        first_read, read_keys = adjacency(n, reads.txn, reads.key)
        first_write, by_writer = adjacency(n, writes.txn, np.arange(len(writes), dtype=np.int32))
        arguments = (
            atomic,
            len(self.txns.keys),
            first_seen,
            seen.tail[by_reader],
            seen.to[by_reader],
            first_read,
            read_keys,
            narrow(reads.writer),
            narrow(reads.at),
            first_write,
            narrow(writes.key[by_writer]),
        )
        pairs = np.empty((len(reads), 2), np.int32)
        run = kernels("visibility", work=16 * len(seen))
        while (size := run.seen_directly(*arguments, pairs)) > len(pairs):
            pairs = np.empty((size, 2), np.int32)
        write = by_writer[pairs[:size, 0]]
        read = pairs[:size, 1]
        order = order_by(reads.txn[read], writes.txn[write])
        return write[order], read[order]

    def own_session(self) -> Pairs:
        """A transaction has seen the earlier transactions of its session."""
        writes = self.writes
        reads = self.reads
        width = len(self.txns) + 1
        order = np.flatnonzero(self.txns.ok[writes.txn])
        turn = inverse_permutation(self.txns.by_session)
        written = paired(writes.key, turn[writes.txn], width)
        order = order[order_by(written[order])]
        # Sorted queries stay in the cache.
        by_key = order_by(reads.key)
        last = np.empty(len(reads), np.int64)
        last[by_key] = (
            np.searchsorted(written[order], paired(reads.key, turn[reads.txn], width)[by_key]) - 1
        )
        read = np.flatnonzero(last >= 0)
        write = order[last[read]]
        client = self.txns.execution.operations.process[reads.txn[read]]
        same = (writes.key[write] == reads.key[read]) & (self.session[writes.txn[write]] == client)
        same &= writes.txn[write] != reads.writer[read]
        return write[same], read[same]

    def causal(self, causes: Graph, order: Int64) -> tuple[Pairs, Statement | None]:
        """A transaction has seen its whole causal past.

        Also returns why there may be more pairs, if that is so.
        """
        txns = self.txns
        writes = self.writes
        reads = self.reads
        source = np.where(reads.writer == txns.initial, NONE, reads.writer)
        past = CausalPast(
            order,
            (causes.tail, causes.head),
            np.append(self.session, 0),
            (reads.txn, reads.key, source),
        )
        followed = np.flatnonzero(isin(writes.txn, causes.tail))
        conflicts = past.conflicts(
            writes.txn[followed], writes.key[followed], len(txns.keys), causes.budget
        )
        write = narrow(followed)[conflicts.write]
        by_session = order_by(self.session[writes.txn[write]], conflicts.read)
        return (write[by_session], conflicts.read[by_session]), conflicts.reason
