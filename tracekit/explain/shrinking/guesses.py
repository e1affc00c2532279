"""Small sets of events that are likely to show a violation.

One that does makes a large run small at once.
"""

from collections.abc import Iterator

import numpy as np

from tracekit.base.arrays import Bool, distances_to_nearest, isin, mask_of
from tracekit.checks.isolation.transactions import F
from tracekit.checks.isolation.versions import Versions
from tracekit.execution import Execution

SUBJECTS = (
    "key", "raft.group", "paxos.instance", "pbft.sequence", "commit.txn", "lock.name", "span.trace", "snapshot.id",
    "partition.name", "dht.key", "consensus.instance", "smr.machine",
)  # fmt: skip
"""Fields that say which object an event is about. A violation rarely needs events about other
objects."""

FIRST_RADIUS = 8
MAX_SHARE = 0.25
"""Surroundings grow until they have this share of the run's events."""


def guesses(execution: Execution, check: str, pinned: Bool) -> Iterator[Bool]:
    """Masks of the rows to keep besides the pinned ones, roughly by size."""
    yield pinned
    if check.startswith("isolation."):
        sources, related = _sources_and_related(execution, pinned)
        yield from sources
        base = sources[0]
    else:
        base = pinned
        related = _about_same_objects(execution, pinned)
    if not related.all():
        yield from (base | near for near in _surroundings(pinned, related))
        yield base | related
    yield from (base | near for near in _surroundings(pinned, np.ones(len(pinned), np.bool_)))


def _surroundings(pinned: Bool, among: Bool) -> Iterator[Bool]:
    """Those of some events that are near a pinned one, for a radius that doubles."""
    rows = np.flatnonzero(among | pinned)
    marks = np.flatnonzero(pinned[rows])
    if not len(marks):
        return
    distance = distances_to_nearest(np.arange(len(rows)), marks)
    radius = FIRST_RADIUS
    most = min(len(rows) - 1, MAX_SHARE * len(pinned))
    while np.count_nonzero(near := distance <= radius) <= most:
        yield mask_of(rows[near], len(pinned))
        radius *= 2


def _about_same_objects(execution: Execution, pinned: Bool) -> Bool:
    """The events that name no other object than a pinned event does."""
    related = np.ones(len(pinned), np.bool_)
    for column in filter(None, map(execution.trace.get, SUBJECTS)):
        present = column.filled
        values = column.array.astype(np.int64)
        if (pinned & present).any():
            related &= ~present | isin(values, values[pinned & present])
    return related


def _sources_and_related(execution: Execution, pinned: Bool) -> tuple[list[Bool], Bool]:
    """Ever more transactions whose writes the pinned ones may have read.

    It also gives all transactions that touch one of their keys.
    """
    versions = execution.derive(Versions)
    rows = execution.operations.row
    steps = versions.txns.steps
    reads = versions.reads
    own = np.flatnonzero(pinned[rows])

    def events_of(*txns: np.ndarray) -> Bool:
        return isin(np.arange(len(pinned)), rows[isin(np.arange(len(rows)), np.concatenate(txns))])

    writers = reads.writer[isin(reads.txn, own)]
    their_writers = reads.writer[isin(reads.txn, writers)]
    same_key = isin(steps.key, steps.key[isin(steps.txn, own)])
    earlier = steps.txn[same_key & (steps.f != F.READ) & (steps.txn <= own.max(initial=0))]
    return [
        events_of(writers),
        events_of(writers, their_writers),
        events_of(writers, earlier),
    ], events_of(steps.txn[same_key])
