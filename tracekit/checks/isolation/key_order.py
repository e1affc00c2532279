"""The version order that follows if each single key is sequential or linearizable.

This is the meaning of Elle's options ``sequential-keys?`` and ``linearizable-keys?``. If one
transaction precedes another, the version of a key that the first left behind is no later than the
version that the second found. Reads show versions as well as writes do.
"""

from __future__ import annotations

import numpy as np

from tracekit.base.arrays import Bool, Int64, inverse_permutation, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.checks.isolation.relations import NONE, Anomalies, Edges, Kind, Reads, edges, final
from tracekit.checks.isolation.tables import paired
from tracekit.checks.isolation.transactions import MicroOps, Transactions
from tracekit.checks.rules.facts import Facts, expand_ranges
from tracekit.history.operations import NEVER


@immutable
class _Successions(Facts):
    """The step `at` shows the version of `head`, after the step `before` has shown that of
    `tail`.
    """

    before: Int64
    key: Int64
    tail: Int64
    head: Int64


def key_order(
    txns: Transactions, writes: MicroOps, reads: Reads, by_client: bool
) -> tuple[Edges, Anomalies]:
    """Returns the order of versions, and the reads that go back to an earlier version.

    O(n log n) plus the edges.

    by_client: a transaction precedes the later ones of its client, and not all that begin after it
        has committed.
    """
    written = Reads.of(writes, writes.txn, writes.at)
    shown = (reads[reads.writer != NONE].by("at").first("key", "txn") + written).by("key", "txn")
    if by_client:
        written = written[txns.in_session[written.txn]]
        shown = shown[txns.in_session[shown.txn]]
    firsts = shown.first("key", "txn")
    lasts = shown[final(shown)]
    # The writes are also ordered directly, because a transaction's read and write of a key are not
    # linked here.
    w, later_w = _precedence(txns, written, by_client)
    a, b = _precedence(txns, firsts, by_client)
    earlier = written[w] + lasts[a]
    later = written[later_w] + firsts[b]
    informative = (earlier.writer != later.writer) & (earlier.writer != txns.initial)
    earlier = earlier[informative]
    later = later[informative]
    pairs = _Successions(later.at, earlier.at, later.key, earlier.writer, later.writer)
    is_read = later.at != later.source
    goes_back = is_read & ((pairs.head == txns.initial) | _reverses_earlier(pairs))
    via = np.where(is_read, later.at, np.where(earlier.at != earlier.source, earlier.at, NONE))
    order = edges(Kind.WW, pairs.tail, pairs.head, earlier.source, later.source, via)[~goes_back]
    return order.first("at", "to"), Anomalies(pairs.at, pairs.before)[goes_back]


def _reverses_earlier(pairs: _Successions) -> Bool:
    """Which pairs of versions an earlier step has shown in the opposite order."""
    distinct = pairs.by("at").first("key", "tail", "head")
    reverses = np.zeros(len(pairs), np.bool_)
    mine, opposite = pairs.join(distinct, "key", tail="head", head="tail")
    reverses[mine] = distinct.at[opposite] < pairs.at[mine]
    return reverses


def _precedence(txns: Transactions, steps: Reads, by_client: bool) -> tuple[Int64, Int64]:
    """The pairs of steps on one key whose transactions directly precede each other."""
    if not by_client:
        return directly_before(steps.key, txns.start[steps.txn], txns.committed_by[steps.txn])
    turn = inverse_permutation(txns.by_session)[steps.txn]
    client = txns.execution.operations.process[steps.txn]
    group = paired(steps.key, client, len(txns.execution.trace.processes))
    return directly_before(group, turn, np.where(txns.ok[steps.txn], turn, NEVER))


def directly_before(group: Int64, start: Int64, end: Int64) -> tuple[Int64, Int64]:
    """The pairs of intervals in one group where the first ends before the second begins, with none
    in between.
    """
    times = unique(np.append(start, end))
    base = np.searchsorted(unique(group), group) * len(times)
    start = base + np.searchsorted(times, start)
    end = base + np.searchsorted(times, end)
    by_end = order_by(end)
    high = np.searchsorted(end[by_end], start)
    latest = np.append(0, np.maximum.accumulate(start[by_end]))[high]
    later, earlier = expand_ranges(np.searchsorted(end[by_end], np.maximum(latest, base)), high)
    return by_end[earlier], later
