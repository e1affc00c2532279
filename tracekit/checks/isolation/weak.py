"""Read committed, read atomic and causal (Biswas & Enea 2019).

The sweeps are those of AWDIT (Møldrup & Pavlogiannis 2025).

All three share one rule: if a transaction has seen one write of a key and reads another, that other
one committed later. The levels differ in what counts as seen. That does not depend on the commit
order, so each is a cycle test::

    a:  T1 w(x, 1)   T2 w(x, 2)
    b:  T3 r(x, 2) w(y, 1)
    c:  T4 r(y, 1) r(x, 1)

Under read atomic, T4 has seen only T3 and T1, from which it read, so the history passes. Under
causal, it has also seen T2, through T3. T4 reads x from T1, so T2 must commit before T1. Session
order says the opposite, which closes a cycle.
"""

from dataclasses import replace
from functools import cached_property
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Int64, concat, factorize, inverse_permutation, isin, order_by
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
from tracekit.checks.isolation.transactions import MicroOps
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
    ambiguous = concat(reads.txn[reads.writer == NONE], versions.counters.reads.txn)
    decision = _decide(versions, reads[reads.writer != NONE], level, budget)
    if decision.order is None or decision.reason or not len(ambiguous):
        return decision
    if not len(versions.counters.reads):
        guessed = _guess_writers(versions, inverse_permutation(decision.order))
        budget.take(SETUP_STEPS + 2 * (len(ambiguous) + len(versions.writes)))
        if budget.left > 0:
            attempt = _decide(versions, guessed, level, budget)
            if attempt.order is not None:
                return attempt

    why = (
        f"it is unclear which writes {count(len(ambiguous), 'read')} saw (first: "
        f"{txns.event(ambiguous.min())})"
    )
    return replace(
        decision,
        reason=Statement(Why.AMBIGUOUS, f"{why}").with_step(
            "write each value once, or append to lists"
        ),
    )


def _guess_writers(versions: Versions, position: Int64) -> Reads:
    """Gives each ambiguous read a likely writer.

    That is the last matching write before it, else the initial value, else the next write.

    position: that of each transaction in an order which fits the other reads.
    """
    txns = versions.txns
    reads = versions.reads
    writes = versions.writes
    ambiguous = np.flatnonzero(reads.writer == NONE)
    read_of, wanted = alternatives(reads[ambiguous], versions.one_of)

    # A name stands for a key and a value.
    wanted_pairs = paired(wanted.key, wanted.value, len(txns.values) + 1)
    _, names = factorize(concat(txns.pairs(writes), wanted_pairs))
    write_name, read_name = np.split(names, [len(writes)])
    write_rank = paired(write_name, position[writes.txn], len(position))
    read_rank = paired(read_name, position[wanted.txn], len(position))

    # Each read has three candidates: the nearest write on either side, which skips the reader's
    # own, and the initial state.
    order = order_by(write_rank)
    before = np.searchsorted(write_rank[order], read_rank) - 1
    after = np.searchsorted(write_rank[order], read_rank, "right")
    nearest = concat(order, NONE)[np.stack([before, after])]
    candidates = np.vstack([at_or(writes.txn, nearest), np.full(len(read_of), txns.initial)])
    write_fits = at_or(write_name, nearest) == read_name
    initial_fits = wanted.value == versions.initial.values[wanted.key]
    fits = np.vstack([write_fits, initial_fits])

    read = ambiguous[np.broadcast_to(read_of, fits.shape)[fits]]
    writer = candidates[fits]
    lead = (position[wanted.txn] - position[candidates])[fits]
    # The best candidate is assigned last, and so wins.
    worst_first = order_by(np.where(lead > 0, -lead, lead - len(position)))
    guessed = reads.writer.copy()
    guessed[read[worst_first]] = writer[worst_first]
    return replace(reads, writer=guessed)


def _decide(versions: Versions, reads: Reads, level: str, budget: Budget) -> Decision:
    """Decides a level for reads whose writers are known."""
    txns = versions.txns
    nodes = Nodes(len(txns) + 1)
    hint = likely_order(txns)
    reads = reads.by("txn", "key")
    sweep = _Sweep(versions, reads)

    seen = reads_from(txns, reads) + versions.lists.earlier_elements(reads)
    in_sessions = versions.levels != "elle" or level == "causal"
    causal_edges = [seen, sessions(txns)] if in_sessions else [seen]

    reason = None
    overridden: list[Pairs] = []
    if level == "causal":
        causes = Graph(nodes, causal_edges, budget)
        causal_order = causes.sorted(hint)
        if causal_order is None:
            return Decision(causes, len(causes.edges), by_visibility=True)
        in_past, reason = sweep.causal(causes, causal_order)
        overridden.append(in_past)
    elif level == "read-atomic":
        overridden.append(sweep.direct(seen, atomic=True))
        if in_sessions:
            overridden.append(sweep.own_session())
    elif not versions.levels.startswith("elle"):
        # Elle's read committed is Adya's PL-2, which lets a transaction read an older version after
        # a newer one.
        overridden.append(sweep.direct(seen, atomic=False))

    inferred = _infer_write_order(versions.writes, reads, overridden)
    # No write precedes the initial state, so an edge that says so must close a cycle.
    after_initial = edges(Kind.WW, txns.initial, inferred.tail[inferred.head == txns.initial])
    known = [*causal_edges, versions.order, after_initial]
    graph = Graph(nodes, [*known, inferred], budget)
    order = graph.sorted(hint)

    if order is None and level != "causal":
        # A cycle without inferred edges is easier to understand.
        causes = Graph(nodes, causal_edges, budget)
        if causes.sorted(hint) is None:
            return Decision(causes, len(causes.edges), by_visibility=True)
    return Decision(
        graph,
        sum(map(len, known)),
        order,
        reason=None if order is None else reason,
        by_visibility=True,
    )


def _infer_write_order(writes: MicroOps, reads: Reads, overridden: list[Pairs]) -> Edges:
    """Orders each write that a reader had seen before the write that it read instead."""
    nothing = np.empty(0, np.int32)
    write = np.concatenate([nothing, *(seen for seen, _ in overridden)])
    read = np.concatenate([nothing, *(reading for _, reading in overridden)])
    return edges(
        Kind.WW,
        writes.txn[write],
        reads.writer[read],
        writes.at[write],
        reads.source[read],
        reads.at[read],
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
        """A transaction has seen those that it read from.

        It has seen them from that read on or, if atomic, from its start.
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
        run = kernels("isolation.visibility", work=16 * len(seen))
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
            concat(self.session, np.int64(0)),
            (reads.txn, reads.key, source),
        )
        followed = np.flatnonzero(isin(writes.txn, causes.tail))
        conflicts = past.conflicts(
            writes.txn[followed], writes.key[followed], len(txns.keys), causes.budget
        )
        write = narrow(followed)[conflicts.write]
        by_session = order_by(self.session[writes.txn[write]], conflicts.read)
        return (write[by_session], conflicts.read[by_session]), conflicts.reason
