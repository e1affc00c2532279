"""Decides without a search whether registers are linearizable, if no value is written twice.

Each read then identifies the write that it saw. An overwritten value never returns, so in a
linearization a write and its reads form a contiguous *cluster*. Only the order of the clusters
remains to be found. The *zone* of a cluster lies between its earliest completion and its latest
invocation (Gibbons & Korach 1997). It is *forward* if the completion is first, else *backward*::

    time   0        10        20        30        40        50
    c1     |-write 1-|
    c2                         |-write 2-|
    c3                                             |-read 1--|

    zone of 1        |-----------------------------|    forward: the value is 1 all this time
    zone of 2                  |---------|              backward: it is 2 at some point in here

The zone of 2 lies inside the forward zone of 1, so this history is not linearizable. If the read
had begun at 25, the zone of 1 would end there, and the write of 2 could take effect just afterward.

Cluster A must precede cluster B if A's earliest completion is before B's latest invocation. A
linearization exists exactly if this relation has no cycle, and every read has a write that it does
not precede. Checking pairs is enough: on any cycle, the cluster with the earliest completion must
precede all the others, including the one before it. So sorting the zones decides all keys at once
in O(n log n). A write without a response ends `NEVER`, so by itself it precedes nothing.

If clocks may differ (see `skewed`), each client's own order adds edges that no zone captures, and
`_has_order` sorts the clusters topologically instead.

Start with `decide`. The functions from `_find_stale_read_of_key` on only explain a violation. They
blame the read whose response first makes the history non-linearizable.
"""

from collections.abc import Iterator
from dataclasses import KW_ONLY, replace
from functools import partial

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, factorize, isin, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.checks.consistency.findings import Broken, Findings, keeps_orders
from tracekit.checks.consistency.history import BEFORE, READS_FROM, Tie
from tracekit.checks.consistency.linearizability.search.timeline import previous
from tracekit.checks.consistency.subhistories import (
    Subhistories,
    each_key,
    select_entries,
    single_key,
)
from tracekit.execution import Budget
from tracekit.history.models import ABSENT, ANY
from tracekit.history.operations import NEVER
from tracekit.kernels.engine import kernels
from tracekit.order.happens_before import SAME_PROCESS
from tracekit.results import Violation

INITIAL_WRITE_TIME = -(2**63)
"""The time of the implicit write of the initial value. It precedes even `BEGINNING`."""

SETUP_STEPS = 5000
"""The budget steps charged for judging a key, however few operations it has."""

LATEST_END = 2**62
"""An end time later than every start, to which a skew can be added without overflow."""


def written_once(subhistories: Subhistories) -> Bool:
    """Shape (keys,): the keys that are registers with unique values.

    All their operations are plain writes and reads, no value is written twice, and nobody writes
    the initial value. A read that would accept two values (an absent key or "") can meet only one
    of them.
    """
    actions = subhistories.actions
    key = subhistories.key
    if actions.calls is not None:
        return np.zeros(len(subhistories), np.bool_)
    # An operation may require the value to be `equals` (or `or_equals`) and not `differs`, and then
    # sets it to `effect`. `ANY` means no requirement, or no effect.
    write = (actions.effect >= 0) & (actions.equals == ANY) & (actions.differs == ANY)
    read = (actions.effect == ANY) & (actions.equals != ANY) & (actions.differs == ANY)
    writes_initial = write & (actions.effect == subhistories.initial[key])
    once = ~subhistories.having(~(write | read) | writes_initial)

    accepts_two = actions.or_equals != ANY
    if accepts_two.any():
        empty_string = actions.equals[accepts_two][0]
        writes_empty = subhistories.having(write & (actions.effect == empty_string))
        may_meet_both = writes_empty | (subhistories.initial != ABSENT)
        once[key[accepts_two & may_meet_both[key]]] = False

    # With one code for each key and value, a value that is written twice sorts next to itself.
    size = max(len(actions.values), 1)
    pairs = np.sort(key[write] * size + actions.effect[write])
    repeated = pairs[1:][pairs[1:] == pairs[:-1]]
    once[repeated // size] = False
    return once


def decide(subhistories: Subhistories, skew: int = 0) -> Findings:
    """Judges keys that are all `written_once`.

    skew: how far clocks may differ. It is used only if the subhistories have program order.
    """
    if subhistories.program is None:
        return _by_zones(subhistories)
    broken = {}
    for key, part in each_key(subhistories):
        if not _has_order(part, skew):
            broken[key] = Broken(_last_to_complete(part), partial(_find_stale_read, part, skew))
    return Findings(broken)


def _last_to_complete(subhistories: Subhistories) -> int:
    actions = subhistories.actions
    return int(actions.operation[np.argmax(np.where(actions.end == NEVER, -1, actions.end))])


@immutable
class Clusters:
    """The write of each key and value, together with its reads.

    Attributes
    ----------
    cluster: int64, shape (k,): the cluster of each operation; -1 for a read of a value that nobody
        wrote.
    writer: the write of each cluster. The last clusters, one per key, are the initial values and
        have -1.
    writes: shape (k,): which operations are writes.
    """

    cluster: Int64
    writer: Int64
    writes: Bool


def clusters_of(subhistories: Subhistories) -> Clusters:
    """Finds the clusters of keys that are all `written_once`. O(n log n)."""
    actions = subhistories.actions
    key = subhistories.key
    is_write = actions.effect != ANY
    writes = np.flatnonzero(is_write)
    value = np.where(is_write, actions.effect, actions.equals)
    value[~is_write & (actions.or_equals != ANY)] = ABSENT
    is_initial = value == subhistories.initial[key]

    value_count = max(len(actions.values), 1)
    if value_count > 16 * len(key):  # One key of many has few of the values.
        _, value = factorize(value)
        value_count = len(key) + 1

    # A table lookup is five times faster than a binary search, and is right unless keys share a
    # value.
    write_of_value = np.full(value_count, -1, np.int32)
    write_of_value[value[writes]] = np.arange(len(writes), dtype=np.int32)
    cluster = write_of_value[value].astype(np.int64)
    on_wrong_key = np.flatnonzero((cluster >= 0) & (concat(key[writes], -1)[cluster] != key))
    if len(on_wrong_key):
        written = key[writes] * value_count + value[writes]
        wanted = key[on_wrong_key] * value_count + value[on_wrong_key]
        order = order_by(written)
        nearest = order[np.searchsorted(written[order][:-1], wanted)]
        cluster[on_wrong_key] = np.where(written[nearest] == wanted, nearest, -1)

    # After the clusters of the writes comes one for each key's initial value.
    cluster[is_initial] = len(writes) + key[is_initial]
    writer = np.concatenate([writes, np.full(len(subhistories), -1, np.int64)])
    return Clusters(cluster, writer, is_write)


@immutable
class _Zones:
    """The zones of all keys, and the conflicts among them.

    Attributes
    ----------
    wrong: the reads that are wrong on their own, because their value was never written or only
        after they ended.
    one, two: shape (keys,): the first two clusters that precede each other, or -1.
    low, high: for each cluster, its earliest completion and its latest invocation.
    last: for each cluster, the operation that began last.
    count: shape (keys,): the number of wrong reads and conflicting values.
    order: the clusters that have operations, sorted by their zones.
    """

    _: KW_ONLY
    clusters: Clusters
    wrong: Int64
    one: Int64
    two: Int64
    low: Int64
    high: Int64
    last: Int64
    count: Int64
    order: Int64


def _zones_of(subhistories: Subhistories) -> _Zones:
    actions = subhistories.actions
    key = subhistories.key
    n = len(subhistories.key)
    keys = len(subhistories)
    clusters = clusters_of(subhistories)
    cluster = clusters.cluster
    writer = clusters.writer
    run = kernels("linearizability.zones", work=2 * n)
    low, high = np.full((2, len(writer)), INITIAL_WRITE_TIME, np.int64)
    last = np.full(len(writer), -1, np.int64)
    # The kernel also takes a read out of its cluster if it ends before its write begins.
    run.zones(actions.start, actions.end, writer, cluster, low, high, last)
    wrong = np.flatnonzero(cluster < 0)
    cluster_key = np.concatenate([key[writer[: len(writer) - keys]], np.arange(keys)])

    # Sort by time, with forward zones after backward ones. Clusters are numbered by their writes,
    # so almost sorted.
    used = np.flatnonzero(last >= 0)
    order = used[order_by(np.minimum(low, high)[used], (low < high)[used])]
    one, two = (np.full(keys, -1, np.int64) for _ in range(2))
    count = np.zeros(keys, np.int64)
    run.conflicts(order, cluster_key, low, high, one, two, count)
    return _Zones(
        clusters=clusters,
        wrong=wrong,
        one=one,
        two=two,
        low=low,
        high=high,
        last=last,
        count=count + np.bincount(key[wrong], minlength=keys),
        order=order,
    )


def _by_zones(subhistories: Subhistories) -> Findings:
    """Judges all keys at once, on one shared clock."""
    actions = subhistories.actions
    key = subhistories.key
    zones = _zones_of(subhistories)
    # A key breaks at its first wrong read, or else at the last operation to begin in its two
    # conflicting clusters.
    breaks = np.full(len(subhistories), -1, np.int64)
    clashes = np.flatnonzero(zones.one >= 0)
    one = zones.one[clashes]
    two = zones.two[clashes]
    breaks[clashes] = zones.last[np.where(zones.high[one] >= zones.high[two], one, two)]
    breaks[key[zones.wrong[::-1]]] = zones.wrong[::-1]
    broken = {
        k: Broken(
            int(actions.operation[breaks[k]]),
            partial(_find_stale_read_of_key, subhistories, k),
            int(zones.count[k]),
            partial(_describe_each, subhistories, k),
        )
        for k in np.flatnonzero(zones.count).tolist()
    }
    if broken or not keeps_orders(subhistories):
        return Findings(broken)

    # The linearization has the clusters in order, each with its write first and its reads by start
    # time.
    rank = np.zeros(len(zones.low), np.int64)
    rank[zones.order] = np.arange(len(zones.order))
    order = order_by(key, rank[zones.clusters.cluster], ~zones.clusters.writes, actions.start)
    parts = np.split(actions.operation[order], np.flatnonzero(np.diff(key[order])) + 1)
    return Findings(orders=dict(zip(unique(key).tolist(), parts, strict=False)))


def _has_order(subhistories: Subhistories, skew: int) -> bool:
    """Whether the clusters of one key can be ordered, given program order and the skew."""
    clusters = clusters_of(subhistories)
    cluster = clusters.cluster
    start = subhistories.actions.start
    end = subhistories.actions.end
    end = np.where(end == NEVER, NEVER, np.minimum(end, LATEST_END) + skew)

    # Program order links each call to its client's previous one.
    previous_call = previous(subhistories)
    later = np.flatnonzero(previous_call >= 0)
    earlier = previous_call[later]
    in_one_cluster = cluster[later] == cluster[earlier]

    # No order helps a read that has no write, or that precedes it in time or in program order.
    writer = clusters.writer[cluster]
    ends_before_write = (writer >= 0) & (end < concat(start, INITIAL_WRITE_TIME)[writer])
    write_follows_read = clusters.writes[later[in_one_cluster]]
    if (cluster < 0).any() or ends_before_write.any() or write_follows_read.any():
        return False

    # Each cluster is a node. Its zone is its first end and its last start.
    used, node = factorize(cluster)
    size = len(used)
    zone = np.stack([np.full(size, NEVER), np.full(size, INITIAL_WRITE_TIME)], axis=1)
    np.minimum.at(zone[:, 0], node, end)
    np.maximum.at(zone[:, 1], node, start)
    zone[clusters.writer[used] < 0, 0] = INITIAL_WRITE_TIME  # The initial value is first.
    by_zone = np.stack([order_by(zone[:, 0]), order_by(zone[:, 1])], axis=1)

    tail = node[earlier[~in_one_cluster]]
    head = node[later[~in_one_cluster]]
    by_tail = order_by(tail)
    first_edge = np.searchsorted(tail[by_tail], np.arange(size + 1))
    in_degree = np.bincount(head, minlength=size).astype(np.int64)

    run = kernels("linearizability.values", work=4 * len(subhistories.key))
    free = np.zeros(size, np.int64)
    order = np.zeros(size, np.int64)
    placed: int = run.values_order(zone, by_zone, first_edge, head[by_tail], in_degree, free, order)
    return placed == size


def _find_stale_read_of_key(subhistories: Subhistories, key: int, budget: Budget) -> Violation:
    return _find_stale_read(single_key(subhistories, key), 0, budget)


def _describe_each(subhistories: Subhistories, key: int, budget: Budget) -> Iterator[Violation]:
    """Yields a violation for each wrong read and conflicting value that a key's zones count."""
    part = single_key(subhistories, key)
    zones = _zones_of(part)
    for read in zones.wrong:
        yield part.history.unwritten(int(part.actions.operation[read]))
    for pair in _conflicting_pairs(zones):
        # With unique values, the operations of two conflicting values are a counterexample on their
        # own.
        violation = _find_stale_read(
            select_entries(part, isin(zones.clusters.cluster, pair)), 0, budget
        )
        if budget.left <= 0:  # Then the search may have stopped short of the culprit.
            return
        yield violation


def _conflicting_pairs(zones: _Zones) -> Int64:
    """Shape (k, 2): the pairs of one key's clusters that must each precede the other.

    As in the kernel `conflicts`, a cluster is compared only with its *rival*: the earlier forward
    zone that reaches furthest. The rival is first in the pair.
    """
    low = zones.low[zones.order]
    high = zones.high[zones.order]
    reach = np.maximum.accumulate(np.where(low < high, high, INITIAL_WRITE_TIME))
    rival = np.searchsorted(reach, reach[:-1])
    conflicts = (low[1:] < reach[:-1]) & (low[rival] < high[1:])
    return np.stack([zones.order[rival], zones.order[1:]], axis=1)[conflicts]


def _find_stale_read(subhistories: Subhistories, skew: int, budget: Budget) -> Violation:
    """One key's violation: the first unexplainable read, and what had replaced its value."""
    time = _time_of_first_violation(subhistories, skew, budget)
    prefix = _prefix(subhistories, time, skew)
    clusters = clusters_of(prefix)
    is_last_read = (prefix.actions.end == time) & (prefix.actions.effect == ANY)
    for read in np.flatnonzero(is_last_read).tolist():
        own_cluster = int(clusters.cluster[read])
        operation = int(prefix.actions.operation[read])
        writer = int(clusters.writer[own_cluster]) if own_cluster >= 0 else -1
        initial_is_guessed = writer < 0 and subhistories.history.choice_or_default.initial in (
            None,
            "any",
        )
        if (
            initial_is_guessed
            and subhistories.initial[0] != ABSENT
            and np.count_nonzero(clusters.cluster == own_cluster) == 1
        ):
            # Nobody else read this value, so it is unlikely to be the initial one.
            return subhistories.history.unwritten(operation)
        if own_cluster < 0 or (
            writer >= 0 and _after(prefix, np.arange(len(is_last_read)) == read, skew)[writer]
        ):
            return subhistories.history.unwritten(operation)
        if steps := _overwrite_chain(prefix, clusters, read, skew):
            return _describe_stale_read(prefix, clusters, steps, operation, skew)

    last = _last_to_complete(subhistories)
    text = f"No order of the values of {subhistories.history.object_name(last)} explains the reads."
    return subhistories.history.violation(
        "stale-read", text, last, (), (), subhistories.history.facts(last)
    )


def _time_of_first_violation(subhistories: Subhistories, skew: int, budget: Budget) -> int:
    """The earliest time by which the key's history has no linearization.

    The result is a later time if the budget runs out.
    """
    steps_per_attempt = SETUP_STEPS + 3 * len(subhistories.key)
    ends = unique(subhistories.actions.end[subhistories.actions.end != NEVER])
    if subhistories.program is None:
        # Cut the history just before a known violation, until none is left.
        time = int(ends[-1])
        while (
            budget.left > 0
            and (noticed := _time_of_some_violation(_prefix(subhistories, time, 0))) is not None
        ):
            time = noticed - 1
            budget.take(steps_per_attempt)
        return time + 1

    # `_has_order` gives no time, so bisect. Once a prefix fails, all longer ones do.
    low = -1
    high = len(ends) - 1
    while high - low > 1 and budget.left > 0:
        middle = (low + high) // 2
        budget.take(steps_per_attempt)
        holds = _has_order(_prefix(subhistories, int(ends[middle]), skew), skew)
        if holds:
            low = middle
        else:
            high = middle
    return int(ends[high])


def _time_of_some_violation(subhistories: Subhistories) -> int | None:
    """Some time by which one key's history certainly has no linearization; None if it has one."""
    zones = _zones_of(subhistories)
    actions = subhistories.actions
    if not zones.count[0]:
        return None
    times = actions.end[zones.wrong].tolist()
    if zones.one[0] >= 0:
        # Each of the two values has an operation that began after the other's first completion. A
        # write counts from its invocation, and a read from its completion.
        in_prefix_from = np.where(actions.effect == ANY, actions.end, actions.start)
        cluster_of = zones.clusters.cluster
        pair = int(zones.one[0]), int(zones.two[0])
        times.append(
            max(
                in_prefix_from[(cluster_of == c) & (actions.start > zones.low[d])].min()
                for c, d in (pair, pair[::-1])
            )
        )
    return int(min(times))


def _overwrite_chain(
    subhistories: Subhistories, clusters: Clusters, read: int, skew: int
) -> list[tuple[int, int]]:
    """Why a read is stale, as (earlier, later) pairs from the read back to its write.

    The list is empty if it is not stale.
    """
    start = subhistories.actions.start
    cluster = clusters.cluster
    reads_initial = clusters.writer[cluster[read]] < 0
    precedes_read = _before(subhistories, read, skew)

    def pick(candidates: Bool) -> int:
        return _pick(candidates, clusters.writes, start)

    # Search breadth first from the read's own cluster for a later one that precedes the read.
    levels = [cluster == cluster[read]]
    while True:
        if reads_initial and len(levels) == 1:
            reached = np.ones(len(cluster), np.bool_)
        else:
            reached = _after(subhistories, levels[-1], skew)
        next_level = isin(cluster, cluster[reached]) & ~np.logical_or.reduce(levels)
        proofs = np.flatnonzero(next_level & precedes_read)
        if len(proofs):
            break
        if not next_level.any():
            return []
        levels.append(next_level)

    # The clearest proof is the last write between the one that was read and the read.
    is_write_between = (clusters.writes & reached)[proofs]
    proof = int(proofs[order_by(is_write_between, start[proofs])[-1]])
    steps = [(proof, read)]

    # Walk back through the levels.
    later = pick(reached & (cluster == cluster[proof]))
    for depth in reversed(range(len(levels))):
        if depth == 0 and reads_initial:
            break  # The initial value precedes everything.
        earlier = pick(levels[depth] & _before(subhistories, later, skew))
        steps.append((earlier, later))
        if depth:
            follows_level = _after(subhistories, levels[depth - 1], skew)
            later = pick((cluster == cluster[earlier]) & follows_level)
    return steps


def _describe_stale_read(
    subhistories: Subhistories,
    clusters: Clusters,
    steps: list[tuple[int, int]],
    read: int,
    skew: int,
) -> Violation:
    """Describes a stale read.

    steps: the result of `_overwrite_chain`.
    """
    history = subhistories.history
    op = subhistories.actions.operation
    program = subhistories.program

    def writer_of(entry: int) -> int:
        return int(clusters.writer[clusters.cluster[entry]])

    overwriter = writer_of(steps[0][0])
    who = history.who(op[overwriter])
    newer = history.value(op[overwriter])
    read_initial = len(steps) == 1 or writer_of(steps[-1][0]) < 0
    change = f"written {newer}" if read_initial else f"replaced it with {newer}"
    proof, stale_read = steps[0]
    if proof != overwriter and not _before(subhistories, stale_read, skew)[overwriter]:
        # The write had not finished, so only a read of it shows that it took effect.
        who = history.who(op[proof])
        change = f"read the newer value {newer}"
    subject = "it" if who == history.who(read) else who
    text = f"{history.did(read)}, but {subject} had already {change}."

    # If other operations show when the newer value was there, the order is spelled out.
    showing_newer = [steps[0][0], *(later for _, later in steps[1:])]
    if any(entry != overwriter for entry in showing_newer):
        clauses = [
            f"{history.name(op[one])} finished before {history.name(op[other])} started"
            for one, other in steps[::-1]
        ]
        text += f" {'; '.join(clauses)}."

    ties: list[Tie] = []
    for one, other in steps:
        same = program is not None and program[one, 0] == program[other, 0] >= 0
        ties.append((op[one], op[other], SAME_PROCESS if same else BEFORE))
    shown = dict.fromkeys(entry for step in steps for entry in step)
    for entry in list(shown):
        writer = writer_of(entry)
        if writer >= 0 and writer != entry:
            shown[writer] = None
            ties.append((op[writer], op[entry], READS_FROM))
    facts = history.facts(read) | {"values": [history.value(read), newer]}
    return history.violation("stale-read", text, read, op[list(shown)].tolist(), ties, facts)


def _pick(chosen: Bool, writes: Bool, start: Int64) -> int:
    """Picks one of the chosen operations: a write if there is one, else the first to begin."""
    entries = np.flatnonzero(chosen)
    return int(entries[order_by(~writes[entries], start[entries])[0]])


def _after(subhistories: Subhistories, chosen: Bool, skew: int) -> Bool:
    """The operations that certainly follow at least one of the chosen ones."""
    actions = subhistories.actions
    done = chosen & (subhistories.actions.end != NEVER)
    later: Bool = (
        actions.start > np.minimum(actions.end[done], LATEST_END).min(initial=LATEST_END) + skew
    )
    if subhistories.program is not None:
        client, turn = subhistories.program.T
        first = np.full(int(client.max()) + 2, NEVER)
        np.minimum.at(first, client[done], turn[done])
        later |= (client >= 0) & (turn > first[client])
    return later


def _before(subhistories: Subhistories, entry: int, skew: int) -> Bool:
    """The operations that certainly precede an entry."""
    actions = subhistories.actions
    earlier: Bool = np.minimum(actions.end, LATEST_END) + skew < actions.start[entry]
    if subhistories.program is not None and subhistories.program[entry, 0] >= 0:
        client, turn = subhistories.program.T
        earlier |= (client == client[entry]) & (turn < turn[entry]) & (actions.end != NEVER)
    return earlier


def _prefix(subhistories: Subhistories, time: int, skew: int) -> Subhistories:
    """The history up to a time.

    Writes that were open then stay open, and open reads are dropped.
    """
    actions = subhistories.actions
    part = select_entries(
        subhistories,
        np.where(actions.effect == ANY, actions.end <= time, actions.start <= time + skew),
    )
    end = np.where(part.actions.end > time, NEVER, part.actions.end)
    return replace(part, actions=replace(part.actions, end=end))
