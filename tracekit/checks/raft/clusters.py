"""Treats all servers of a Raft group as one cluster, unless the log gives a sign of several.

The signs are another cluster id, configurations that nothing connects, and every server starting
afresh. A test runner's header arrives here as a cluster id
(`tracekit.inputs.read.mappings.events.separate_tests`). After a strong sign, the clusters are
checked separately. After a weak one, a violation that needs both clusters is UNKNOWN.

One server that starts again without its state is no sign.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import pairwise

import numpy as np

from tracekit.base.immutable import immutable
from tracekit.base.linking import link
from tracekit.checks.raft.lives import Life, clock_of
from tracekit.checks.raft.state import MESSAGES
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

CLOCK_ERROR_NS = 5 * 10**9
"""Two clusters that overlap for less may only seem to, since the clocks of hosts differ."""
LONG_PAUSE_NS = 60 * 10**9
"""Servers that start this long after the others fell silent may be their replacements."""

Cluster = Sequence[Life]


@immutable
class Sign:
    """Why some lives are from different clusters.

    evidence, doubt: clauses. The second says why the sign is weak, and is empty if it is strong.
    """

    clusters: Sequence[Cluster]
    evidence: str
    doubt: str = ""


def find_clusters(
    trace: Trace, lives: Cluster, *, trust_weak: bool
) -> tuple[list[Cluster], list[Sign]]:
    """Splits the lives of a group by every strong sign, or by every sign.

    Also returns the signs that it used.
    """
    clusters: list[Cluster] = []
    used: list[Sign] = []
    if trust_weak and (late := next((life for life in lives if life.late_from), None)):
        evidence = f"{late.server} goes on in its terms from {late.late_from}, and then starts over"
        used.append(Sign((), evidence, f"these lines are recorded as part of {late.cluster}"))
        lives = [replace(life, cluster=life.late_from or life.cluster) for life in lives]

    waiting = [lives]
    while waiting:
        some = waiting.pop()
        signs = (
            sign
            for find in (_by_ids, _by_configurations, _by_fresh_starts)
            for sign in find(trace, some)
        )
        sign = next((sign for sign in signs if trust_weak or not sign.doubt), None)
        if sign is None:
            clusters.append(some)
        else:
            used.append(sign)
            waiting += reversed(sign.clusters)
    return clusters, used


# Another cluster id


def _by_ids(trace: Trace, lives: Cluster) -> Iterator[Sign]:
    by_id: dict[str, list[Life]] = {}
    for life in _in_time_order(lives):
        by_id.setdefault(life.cluster, []).append(life)
    if len(by_id.keys() - {""}) < 2:
        return

    evidence = "the events have different cluster ids or are from different tests"
    clusters = list(by_id.values())
    if "" in by_id:
        yield Sign(clusters, evidence, f"{by_id[''][0].server} records none")
    elif _exchange_messages(trace, clusters):
        yield Sign(clusters, evidence, "they exchange messages")
    elif doubt := _doubt_new_id(lives):
        yield Sign(clusters, evidence, doubt)
    else:
        continued = _continued_ids(lives)
        distinct = _connect(lives, lambda life: {life.cluster, *continued.get(life.cluster, ())})
        if len(distinct) > 1:
            yield Sign(distinct, evidence)
        yield Sign(clusters, evidence, "they go on in their old terms")


def _doubt_new_id(lives: Cluster) -> str:
    """Why a server with a new id may only have been wiped.

    The sign is that most of its configuration keeps the old id.
    """
    last_ids = {life.server: life.cluster for life in lives}
    for old, new in pairwise(lives):
        if old.server != new.server or old.cluster == new.cluster:
            continue
        left_behind = [
            server for server in new.members - {new.server} if last_ids.get(server) == old.cluster
        ]
        if left_behind and 2 * len(left_behind) >= len(new.members):
            return f"{new.server} still lists {min(left_behind)}, which keeps the old id"
    return ""


def _continued_ids(lives: Cluster) -> dict[str, set[str]]:
    """By id, the earlier ids whose terms all its servers carry on.

    This happens when several tests share a cluster.
    """
    earlier: dict[str, set[str]] = {}
    starts_over = {life.cluster for life in lives if life.starts_empty or life.first_term == 1}
    for old, new in pairwise(sorted(lives, key=lambda life: life.server)):
        if old.server != new.server or not (old.last_term and new.first_term):
            continue
        if new.first_term < old.last_term:
            starts_over.add(new.cluster)
        elif old.cluster != new.cluster:
            earlier.setdefault(new.cluster, set()).add(old.cluster)
    return {cluster: ids for cluster, ids in earlier.items() if cluster not in starts_over}


# Configurations that nothing connects


def _by_configurations(trace: Trace, lives: Cluster) -> Iterator[Sign]:
    """Any server that both sides list, vote for, follow or talk to connects them."""
    clusters = _connect(lives, lambda life: life.names)
    if len(clusters) < 2 or _exchange_messages(trace, clusters):
        return
    declared = [cluster for cluster in clusters if any(life.members for life in cluster)]
    if len(declared) > 1:
        yield Sign(
            clusters,
            "the configurations have no server in common",
            _doubt_configurations(trace, clusters),
        )
    elif clock_of(trace).endswith("_ns"):
        for number in range(1, len(clusters)):
            old = _join(clusters[:number])
            new = _join(clusters[number:])
            starts_empty = all(life.is_bootstrapped for life in clusters[number])
            if starts_empty and (evidence := _why_replaced(old, new)):
                yield Sign((old, new), evidence, "their configurations are not recorded")


def _why_replaced(old: Cluster, new: Cluster) -> str:
    """Why servers that start empty may have replaced the earlier ones, instead of joining them."""
    if _pause(old, new) >= LONG_PAUSE_NS:
        return f"{new[0].server} starts empty, long after the last event of {old[0].server}"
    if 1 < len(old) <= len(new) and not _starts_before_end(old, new):
        return f"{len(new):,} new servers start after the last event of the others"
    return ""


def _doubt_configurations(trace: Trace, clusters: Sequence[Cluster]) -> str:
    for cluster in clusters:
        if not any(life.members for life in cluster):
            return f"{cluster[0].server} records no configuration"
    for cluster in clusters[1:]:
        if not any(life.is_founder for life in cluster):
            return f"the log of {cluster[0].server} may lack a membership change"
    if not clock_of(trace) or any(_starts_before_end(old, new) for old, new in pairwise(clusters)):
        return "they may run at the same time, as in a split brain"
    return ""


def _starts_before_end(old: Cluster, new: Cluster) -> bool:
    return min(life.born for life in new) < max(life.until for life in old)


# Every server starting afresh


def _by_fresh_starts(trace: Trace, lives: Cluster) -> Iterator[Sign]:
    clock = clock_of(trace)
    for clusters in _divide_in_time(lives) if clock else _divide_at_first_wipes(lives):
        old, new = ([life for life in cluster if not life.only_observes] for cluster in clusters)
        servers = {life.server for life in old}
        firsts = {life.server: life for life in reversed(new)}
        returned = [firsts[server] for server in servers & firsts.keys()]
        if 2 * len(returned) <= len(servers) or not all(life.starts_empty for life in returned):
            continue
        if len(returned) == 1 and not _founds_anew(returned[0], new):
            continue
        if clock and _has_old_life(new, returned):
            continue
        if _pause(old, new) < -_clock_error(clock) or _exchange_messages(trace, (old, new)):
            continue
        doubt = _doubt_servers(old, returned) or _doubt_order(old, new, returned, clock)
        yield Sign(clusters, "the servers start again without their state", doubt)


def _founds_anew(life: Life, new: Cluster) -> bool:
    """Whether a single server was reset on purpose, and not while others were running."""
    return life.is_bootstrapped and all(other.since >= life.born for other in new)


def _has_old_life(new: Cluster, returned: Cluster) -> bool:
    """Whether the cut is too early.

    It is if a server is active before any server returns, and is then wiped like those that do.
    """
    first_return = min(life.born for life in returned)
    early = {life.server for life in new if life.since < first_return}
    return any(life.server in early and life.since >= first_return for life in new)


def _divide_in_time(lives: Cluster) -> Iterator[tuple[Cluster, Cluster]]:
    """Yields the lives before and from each one that starts empty."""
    ordered = _in_time_order(lives)
    for number, life in enumerate(ordered):
        if life.starts_empty and any(old.last_term for old in ordered[:number]):
            yield ordered[:number], ordered[number:]


def _divide_at_first_wipes(lives: Cluster) -> Iterator[tuple[Cluster, Cluster]]:
    firsts = {life.server: life for life in reversed(lives)}
    if later := [life for life in lives if life is not firsts[life.server]]:
        yield [life for life in lives if life is firsts[life.server]], later


def _doubt_servers(old: Cluster, returned: Cluster) -> str:
    """Why some server of the old cluster may have kept its state.

    Names may be aliases, so this counts them.
    """
    if missing := {life.server for life in old} - {life.server for life in returned}:
        return f"the log does not show that {min(missing)} does"
    if not all(life.is_bootstrapped for life in returned):
        return "nothing says that they were reset on purpose (raft.bootstrap)"
    contacts = frozenset[str]().union(*(life.contacts for life in old))
    size = max(len(contacts), *(len(life.members) for life in old))
    is_alone = len(returned) == 1 and not any(life.members for life in old)
    return "the logs of other servers may be missing" if size > len(returned) or is_alone else ""


def _doubt_order(old: Cluster, new: Cluster, returned: Cluster, clock: str) -> str:
    """Why the servers may have been wiped one by one, while their cluster went on.

    A leader often logs nothing for hours, so it counts as running until it is wiped.
    """
    if clock:
        first_choice = min(life.chooses_at for life in new)
        ready = sum(life.born <= first_choice for life in returned)
        is_one_late = max(life.born for life in returned) - _clock_error(clock) > first_choice
        went_on = _pause(old, new) < 0 or 2 * ready <= len(returned) or is_one_late
    else:
        last_terms = {life.server: life.last_term for life in old}
        went_on = any(life.first_term >= max(last_terms[life.server], 2) for life in returned)
    return "they may have been wiped one at a time" if went_on else ""


# What the signs share


def _clock_error(clock: str) -> int:
    return CLOCK_ERROR_NS if clock.endswith("_ns") else 0


def _in_time_order(lives: Iterable[Life]) -> list[Life]:
    return sorted(lives, key=lambda life: life.since)


def _join(clusters: Iterable[Cluster]) -> list[Life]:
    return [life for cluster in clusters for life in cluster]


def _pause(old: Cluster, new: Cluster) -> int:
    """The time between two clusters. It is negative if they overlap."""
    return min(life.since for life in new) - max(life.until for life in old)


def _connect(lives: Cluster, keys_of: Callable[[Life], Iterable[str]]) -> list[Cluster]:
    """Puts lives together if a chain of common keys leads from one to the other.

    The earliest cluster comes first.
    """
    linked = link(map(keys_of, lives))
    clusters: dict[frozenset[str], list[Life]] = {}
    for life in _in_time_order(lives):
        clusters.setdefault(linked[min(keys_of(life))], []).append(life)
    return list(clusters.values())


def _exchange_messages(trace: Trace, clusters: Sequence[Cluster]) -> bool:
    """Whether a cluster receives a message of Raft that only another one sent.

    Each may use the same ids.
    """
    ids = trace.get("message")
    if ids is None:
        return False
    is_message = trace.named(*MESSAGES) & ids.filled
    sends = is_message & trace.is_kind(Kind.SEND)
    receives = is_message & trace.is_kind(Kind.RECEIVE)
    sent = []
    from_outside = []
    for cluster in clusters:
        rows = np.concatenate([life.rows for life in cluster])
        sent.append(ids.array[rows[sends[rows]]])
        from_outside.append(np.setdiff1d(ids.array[rows[receives[rows]]], sent[-1]))
    return bool(np.isin(np.concatenate(from_outside), np.concatenate(sent)).any())
