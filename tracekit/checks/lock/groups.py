"""The sign that processes using one lock name are in several groups, each with a lock of its own.

Patroni with Citus is such a system. Processes that lack one lock agree on its holder, at least most
of the time.
"""

from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from itertools import combinations
from typing import NamedTuple

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import factorize, max_by_group, min_by_group
from tracekit.base.linking import link
from tracekit.base.statements import Assumed
from tracekit.trace.columns import Column
from tracekit.trace.provenance.guesses import VIOLATION, Alternative, Guess
from tracekit.trace.trace import Trace

FOLLOWS = "lock.follows"
ADVICE = "analyze the logs of each group separately"


class _Following(NamedTuple):
    """The period in which a process names a holder. Without times, it is 0 to 0."""

    since: int
    until: int
    process: str
    holder: str


def guess_one_group(trace: Trace) -> tuple[Guess, ...]:
    """The guess that there is one group, if the log gives a sign of several."""
    periods = _find_periods(trace)
    linked = link((period.process, period.holder) for period in periods)
    evidence = _find_disagreement(periods, linked) or _find_mention(trace)
    if not evidence:
        return ()

    groups = [min(linked.get(process, [process])) for process in trace.processes]
    other = Alternative(
        "each group has its own lock",
        evidence,
        ADVICE,
        partial(_with_own_locks, trace, groups),
        reverses=(VIOLATION,),
    )
    declare = "pass longer logs, in which the processes name a common holder"
    return (
        Guess(
            Assumed.MEMBERS, "all processes compete for the same lock", "assumed", declare, [other]
        ),
    )


def _find_disagreement(periods: list[_Following], linked: Mapping[str, frozenset[str]]) -> str:
    """Says so if two processes follow different holders at once, and share none."""
    if len(set(linked.values())) < 2:
        return ""
    for first, second in combinations(periods, 2):
        if second.since <= first.until and second.holder not in linked[first.holder]:
            return (
                f"{first.process} follows {first.holder} while {second.process} follows "
                f"{second.holder}"
            )
    return ""


def _find_mention(trace: Trace) -> str:
    """Says so if the log itself shows that the system has groups."""
    column = trace.get("lock.grouped_by")
    if column is None or not column.filled.any():
        return ""
    row = int(column.filled.argmax())
    return f"{trace.processes[trace.process[row]]} uses {column.at(row)}, which has several groups"


def _find_periods(trace: Trace) -> list[_Following]:
    """One period for each process and each other process that it names, the earliest first."""
    follows = trace.get(FOLLOWS)
    clock = trace.get("time_ns")
    if follows is None or follows.texts is None:
        return []
    at = np.flatnonzero(follows.filled)
    holders = follows.texts.to_pylist()
    if clock is not None and clock.has(at).all():
        time = clock.array[at]
    else:
        time = np.zeros(len(at), np.int64)

    pairs, pair = factorize(trace.process[at].astype(np.int64) * len(holders) + follows.array[at])
    since = min_by_group(pair, time, len(pairs), time.max(initial=0))
    until = max_by_group(pair, time, len(pairs), 0)

    periods = []
    for first, last, code in zip(since.tolist(), until.tolist(), pairs.tolist(), strict=True):
        process, holder = divmod(code, len(holders))
        if holders[holder] not in ("", trace.processes[process]):
            periods.append(_Following(first, last, trace.processes[process], holders[holder]))
    return sorted(periods)


def _with_own_locks(trace: Trace, groups: list[str]) -> Trace:
    """The trace in which each group has its own locks. `groups` names the group of each process."""
    names = trace.get("lock.name")
    locks = ["the lock", *([] if names is None or names.texts is None else names.texts.to_pylist())]
    if names is None:
        lock = np.zeros(len(trace), np.int64)
    else:
        lock = np.where(names.filled, names.array + 1, 0)
    distinct, group = np.unique(groups, return_inverse=True)
    pairs, codes = factorize(group[trace.process] * len(locks) + lock)
    texts = [
        f"{locks[pair % len(locks)]} of {distinct[pair // len(locks)]}'s group"
        for pair in pairs.tolist()
    ]
    is_named = trace.named(*(name for name in trace.names if name.startswith("lock.")))
    column = Column(
        np.where(is_named, codes, -1).astype(np.int32), is_named, pa.array(texts, pa.string())
    )
    return replace(trace, columns={**trace.columns, "lock.name": column})
