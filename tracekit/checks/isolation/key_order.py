"""The version order that follows if each single key is sequential or linearizable.

This is the meaning of Elle's options ``sequential-keys?`` and ``linearizable-keys?``. If one
transaction precedes another, the version of a key that the first left behind is no later than the
version that the second found. Reads show versions as well as writes do.
"""

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, inverse_permutation, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.checks.isolation.relations import NONE, Anomalies, Edges, Kind, Reads, edges, final
from tracekit.checks.isolation.tables import paired
from tracekit.checks.isolation.transactions import MicroOps, Transactions
from tracekit.checks.rules.facts import Facts, expand_ranges
from tracekit.history.operations import NEVER


@immutable
class _Successions(Facts):
    """The step `at` shows the version of `head`, after the step `before` showed that of `tail`."""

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
    earlier, later = _pair_sightings(txns, writes, reads, by_client)
    is_informative = (earlier.writer != later.writer) & (earlier.writer != txns.initial)
    earlier = earlier[is_informative]
    later = later[is_informative]
    pairs = _Successions(later.at, earlier.at, later.key, earlier.writer, later.writer)

    earlier_is_read = earlier.at != earlier.source
    later_is_read = later.at != later.source
    goes_back = later_is_read & ((pairs.head == txns.initial) | _reverses_earlier(pairs))

    shown_by = np.select([later_is_read, earlier_is_read], [later.at, earlier.at], NONE)
    order = edges(Kind.WW, pairs.tail, pairs.head, earlier.source, later.source, shown_by)
    return order[~goes_back].first("at", "to"), Anomalies(pairs.at, pairs.before)[goes_back]


def _pair_sightings(
    txns: Transactions, writes: MicroOps, reads: Reads, by_client: bool
) -> tuple[Reads, Reads]:
    """Pairs the version that a transaction left behind with the one that its successor found.

    A write counts as a read of its own version.
    """
    written = Reads.of(writes, writes.txn, writes.at)
    first_reads = reads[reads.writer != NONE].by("at").first("key", "txn")
    sightings = (first_reads + written).by("key", "txn")
    if by_client:
        written = written[txns.in_session[written.txn]]
        sightings = sightings[txns.in_session[sightings.txn]]
    first_seen = sightings.first("key", "txn")
    left_behind = sightings[final(sightings)]
    predecessor, successor = _precedence(txns, first_seen, by_client)

    # The writes are also ordered directly, because nothing above links a transaction's read of a
    # key to its write.
    earlier_write, later_write = _precedence(txns, written, by_client)
    earlier = written[earlier_write] + left_behind[predecessor]
    later = written[later_write] + first_seen[successor]
    return earlier, later


def _reverses_earlier(pairs: _Successions) -> Bool:
    """Which pairs of versions an earlier step has shown in the opposite order."""
    distinct = pairs.by("at").first("key", "tail", "head")
    reverses = np.zeros(len(pairs), np.bool_)
    pair, opposite = pairs.join(distinct, "key", tail="head", head="tail")
    reverses[pair] = distinct.at[opposite] < pairs.at[pair]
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
    """The pairs of intervals in one group where the first ends before the second begins.

    Pairs with a third interval in between are left out.
    """
    # Give each group its own range of times, so that one search serves all groups.
    times = unique(concat(start, end))
    group_start = np.searchsorted(unique(group), group) * len(times)
    start = group_start + np.searchsorted(times, start)
    end = group_start + np.searchsorted(times, end)

    by_end = order_by(end)
    ended_before = np.searchsorted(end[by_end], start)

    # Of those, one that ended before another one began is not a direct predecessor.
    latest_start = concat(0, np.maximum.accumulate(start[by_end]))[ended_before]
    first_direct = np.searchsorted(end[by_end], np.maximum(latest_start, group_start))
    later, earlier = expand_ranges(first_direct, ended_before)
    return by_end[earlier], later
