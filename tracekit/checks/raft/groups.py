"""Several Raft groups or clusters in one trace.

Each has its own terms, votes and log, so rules judge it on its own.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, factorize, isin, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.checks.raft.clusters import Cluster, Sign, find_clusters
from tracekit.checks.raft.hints import may_have_clusters, records_signs
from tracekit.checks.raft.lives import (
    BOOTSTRAP,
    CLUSTER,
    MEMBERS,
    has_several,
    lives_of,
    terms_of,
    times_of,
)
from tracekit.checks.raft.state import STATE
from tracekit.execution import Execution, transient
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace, having
from tracekit.vocabulary import server

GROUP = "raft.group"
OF_ELECTIONS = {
    GROUP, CLUSTER, MEMBERS, "raft.term", "raft.role", "raft.vote", "raft.leader", "raft.message_term",
    "raft.message_reject", "raft.reason",
}  # fmt: skip
"""The fields that say nothing about logs."""


@immutable
class Group:
    """One cluster of one group, or what its wiped servers did before they caught up.

    Attributes
    ----------
    name: empty if the run has only one group.
    rows: its rows in the run's trace, ascending.
    cluster: its cluster id, if it has one and the group has other clusters.
    signs: what tells the clusters of its group apart.
    """

    name: str
    is_wiped: bool
    rows: Int64
    cluster: str = ""
    signs: Sequence[Sign] = ()

    @property
    def title(self) -> str:
        """What messages call it, such as ``group 7``; empty if it needs no name."""
        names = (
            f"group {self.name}" if self.name else "",
            f"cluster {self.cluster}" if self.cluster else "",
        )
        return " of ".join(filter(None, names))


@transient
def clusters_of(execution: Execution) -> list[Group]:
    """The clusters of all groups, or none if there are fewer than two.

    A server's starts belong to all its groups.
    """
    if GROUP not in execution.trace and not records_signs(execution.trace):
        return []
    return _unless_alone(_find_all_clusters(execution.trace, trust_weak=False))


@transient
def groups_of(execution: Execution) -> list[Group]:
    """Like `clusters_of`, but with additional groups for wiped servers.

    What a wiped server does in terms that it had been through is a group of its own.
    """
    return set_wipes_apart(execution.trace, execution.derive(clusters_of))


@transient
def possible_clusters_of(execution: Execution) -> list[Group]:
    """Like `clusters_of`, if the weak signs are true too. It is empty if there is no weak sign."""
    clusters = _find_all_clusters(execution.trace, trust_weak=True)
    return clusters if any(sign.doubt for cluster in clusters for sign in cluster.signs) else []


def _unless_alone(groups: list[Group]) -> list[Group]:
    return groups if len(groups) > 1 else []


def _find_all_clusters(trace: Trace, *, trust_weak: bool) -> list[Group]:
    groups = [Group(name, False, rows) for name, rows in _rows_by_group(trace)]
    hinted = may_have_clusters(trace, [group.rows for group in groups], weakly=trust_weak)
    if not hinted.any():
        return groups

    # The columns are read once, since reading a packed one takes as long for a few rows as for all.
    selected = trace.select(
        np.concatenate([groups[number].rows for number in np.flatnonzero(hinted)])
    )
    clusters = []
    begin = 0
    for group, is_hinted in zip(groups, hinted.tolist(), strict=True):
        if is_hinted:
            clusters += _split_group(
                selected.select(slice(begin, begin + len(group.rows))), group, trust_weak
            )
            begin += len(group.rows)
        else:
            clusters.append(group)
    return clusters


def _split_group(trace: Trace, group: Group, trust_weak: bool) -> list[Group]:
    """The clusters of a group. `trace` has only its rows."""
    clusters, signs = find_clusters(trace, lives_of(trace), trust_weak=trust_weak)
    if len(clusters) < 2:
        return [group]
    number = _number_rows(trace, clusters)
    ids = [
        " and ".join(dict.fromkeys(life.cluster for life in cluster if life.cluster))
        for cluster in clusters
    ]
    if len(set(ids)) == 1:
        ids = [""] * len(ids)
    order = order_by(number)
    rows = np.split(group.rows[order], np.searchsorted(number[order], np.arange(1, len(clusters))))
    return [
        replace(group, rows=own, cluster=name, signs=signs)
        for own, name in zip(rows, ids, strict=True)
    ]


def _number_rows(trace: Trace, clusters: Sequence[Cluster]) -> Int64:
    """The cluster of each row.

    A client's or an observer's row goes to the cluster that began last before it. If it names a
    leader, it goes to the last of those that have this server.
    """
    time = times_of(trace)
    leaders = trace.get("raft.leader")
    births = [min(life.born for life in cluster) for cluster in clusters]
    by_time = np.zeros(len(trace), np.int64)
    by_leader = np.full(len(trace), -1)
    for number in np.argsort(births, kind="stable").tolist():
        has_begun = time >= births[number]
        by_time[has_begun] = number
        if leaders is not None and leaders.texts is not None:
            codes = [leaders.code(name) for life in clusters[number] for name in life.names]
            names_it = leaders.filled & isin(leaders.array, codes)
            by_leader[names_it & (has_begun | (by_leader < 0))] = number
    numbers = np.where(by_leader >= 0, by_leader, by_time)
    for number, cluster in enumerate(clusters):
        numbers[np.concatenate([life.rows for life in cluster])] = number
    return numbers


def _rows_by_group(trace: Trace) -> Iterator[tuple[str, Int64]]:
    column = trace.get(GROUP)
    if not has_several(trace, GROUP) or column is None:
        yield "", np.arange(len(trace))
        return
    rows = np.flatnonzero(column.filled)
    rows = rows[order_by(factorize(column.array[rows])[1])]
    shared = np.flatnonzero(_concerns_server(trace) & ~column.filled)
    bounds = [0, *(1 + np.flatnonzero(np.diff(column.array[rows]))).tolist(), len(rows)]
    names = column.take(rows[bounds[:-1]])
    for number in order_by(rows[bounds[:-1]]).tolist():
        name = str(names.at(number))
        own = rows[bounds[number] : bounds[number + 1]]
        if len(shared):
            concerned = isin(trace.process[shared], trace.process[own]) | (
                trace.kind[shared] == Kind.FAULT
            )
            yield name, np.sort(concat(own, shared[concerned]))
        else:
            yield name, own


def set_wipes_apart(trace: Trace, clusters: list[Group]) -> list[Group]:
    """Splits each cluster where servers start again without their state.

    Their terms and logs may start over there.

    clusters: as `clusters_of` returns them.
    """
    if BOOTSTRAP not in trace.names:
        return clusters
    is_wipe = trace.named(BOOTSTRAP)
    term = terms_of(trace)
    groups = [
        replace(cluster, is_wiped=number > 0, rows=rows)
        for cluster in clusters or [Group("", False, np.arange(len(trace)))]
        for number, rows in enumerate(_rows_by_generation(trace, cluster.rows, is_wipe, term))
    ]
    return _unless_alone(groups)


def _rows_by_generation(trace: Trace, rows: Int64, is_wipe: Bool, term: Int64) -> list[Int64]:
    """A wiped server rejoins the others once it reaches its old term, unless all are wiped."""
    if not is_wipe[rows].any():
        return [rows]
    rows = rows[order_by(trace.process[rows], trace.seq[rows])]
    is_wipe = is_wipe[rows]
    process = trace.process[rows]
    term = term[rows]
    generation = np.zeros(len(rows), np.int64)
    spans = [
        (at, *np.searchsorted(process, [process[at], process[at] + 1]))
        for at in np.flatnonzero(is_wipe).tolist()
    ]
    spans = [(at, begin, end) for at, begin, end in spans if term[begin:at].max(initial=0) > 0]
    everyone = isin(process[term > 0], [process[at] for at, _, _ in spans]).all()
    for at, begin, end in spans:
        behind = np.maximum.accumulate(term[at:end]) < term[begin:at].max()
        generation[at:end] = np.where(behind | everyone, generation[begin:at].max() + 1, 0)
    return [np.sort(rows[generation == number]) for number in unique(generation)]


def _concerns_server(trace: Trace) -> Bool:
    by_name = trace.named("raft.init", "raft.restart", "raft.crash", *server.EVENTS)
    stops = trace.is_kind(Kind.CRASH, Kind.RESTART, Kind.FAULT) | by_name
    return (stops | having(trace, CLUSTER)) & ~having(trace, *STATE)


def has_only_elections(trace: Trace) -> bool:
    """Whether a trace says nothing about logs."""
    return {name for name in trace.columns if name.startswith("raft.")} <= OF_ELECTIONS


def event_without_group(execution: Execution) -> Statement | None:
    """Says so if an event of Raft could belong to any group."""
    trace = execution.trace
    if not has_several(trace, GROUP):
        return None
    raft_names = [name for name in trace.names if name.startswith("raft.")]
    of_raft = having(trace, *STATE) | trace.named(*raft_names)
    rows = np.flatnonzero(of_raft & ~trace.columns[GROUP].filled & ~_concerns_server(trace))
    if not len(rows):
        return None
    return Statement(Why.FIELD_MISSING, f"{GROUP} is missing at {trace.event(int(rows[0]))}")
