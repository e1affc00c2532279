"""Finds, for all Raft groups at once, the few that may have a sign of several clusters.

Only those are examined.
"""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, Int64, factorize, min_by_group
from tracekit.checks.raft.lives import (
    BOOTSTRAP,
    CLUSTER,
    CONFIGURATIONS,
    MEMBERS,
    NEVER,
    stops_of,
    strings_by_owner,
    terms_of,
    times_of,
)
from tracekit.trace.trace import Trace

FIELDS = (CLUSTER, *CONFIGURATIONS, "name", "raft.term", "true_time_ns", "time_ns", "index")


def records_signs(trace: Trace) -> bool:
    """Whether a trace has the fields or events that a strong sign needs."""
    return BOOTSTRAP in trace.names or any(field in trace for field in (CLUSTER, *CONFIGURATIONS))


def may_have_clusters(trace: Trace, groups: Sequence[Int64], *, weakly: bool) -> Bool:
    """Which groups may have a strong sign, or with `weakly` any sign.

    `groups` has the rows of each. O(n).
    """
    hinted = np.zeros(len(groups), np.bool_)
    if not weakly and not records_signs(trace):
        return hinted
    if len(groups) > 1:
        fields = {name: column for name, column in trace.columns.items() if name in FIELDS}
        trace = replace(trace, columns=fields).select(np.concatenate(groups))
    group = np.repeat(np.arange(len(groups)), [len(rows) for rows in groups])
    for number, cluster_ids in strings_by_owner(trace, group, (CLUSTER,)).items():
        if len(cluster_ids) > 1:
            hinted[number] = True
    hinted[_lack_common_member(trace, group)] = True
    if weakly or BOOTSTRAP in trace.names:
        hinted[group[_fresh_starts(trace, group, weakly=weakly)]] = True
    return hinted


def _lack_common_member(trace: Trace, group: Int64) -> list[int]:
    """The groups in which no server is listed by all that record a configuration."""
    width = len(trace.processes)
    owner = trace.process.astype(np.int64)
    column = trace.get(MEMBERS)
    if column is not None:  # One observer may report on several clusters.
        distinct, codes = factorize(column.array)
        width = width * len(distinct)
        owner = owner * len(distinct) + codes
    lists = defaultdict(list)
    for code, members in strings_by_owner(trace, group * width + owner, CONFIGURATIONS).items():
        lists[code // width].append(members)
    return [number for number, own in lists.items() if not set.intersection(*own)]


def _fresh_starts(trace: Trace, group: Int64, *, weakly: bool) -> Bool:
    """The rows at which a server starts empty after it has been in a term.

    With `weakly`, it is enough that other servers have been in one.
    """
    term = terms_of(trace)
    is_bootstrap = trace.named(BOOTSTRAP)
    server = factorize(group * len(trace.processes) + trace.process)[1]
    had_state: Bool = trace.seq > _earliest(server, trace.seq, term > 0)
    if not weakly:
        return is_bootstrap & had_state
    never_stops = _earliest(server, trace.seq, stops_of(trace)) == NEVER
    time = times_of(trace)
    is_late = time > _earliest(group, time, (time >= 0) & (term > 0))
    starts: Bool = (is_bootstrap & (had_state | is_late)) | ((term == 0) & had_state & never_stops)
    return starts


def _earliest(owner: Int64, when: Int64, chosen: Bool) -> Int64:
    """For each row, when its owner has its first chosen row; `NEVER` if it has none."""
    first = min_by_group(owner[chosen], when[chosen], int(owner.max(initial=0)) + 1, NEVER)
    return first[owner]
