"""Chooses the Raft groups that may still owe work when a run ends."""

from functools import cached_property

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, order_by
from tracekit.checks.raft.batches import Batch, Batches
from tracekit.checks.raft.groups import Group
from tracekit.checks.raft.state import CANDIDATE, LEADER, PRE_CANDIDATE
from tracekit.checks.raft.view import Raft
from tracekit.checks.rules.timeline import Timeline
from tracekit.checks.rules.work import chronology_of
from tracekit.execution import Execution, transient
from tracekit.trace.trace import has_several_logs
from tracekit.vocabulary.server import NOT_SERVING


class Cluster:
    """A view of the servers of one group.

    Attributes
    ----------
    rows: the run's row at each position of the view.
    where: the words that name the group in a sentence, such as `` in group 7``.
    """

    def __init__(
        self, execution: Execution, view: Timeline, rows: Int64, group: Group | None = None
    ) -> None:
        self.execution = execution
        self.view = view
        self.rows = rows
        self.order = execution.derive(chronology_of)
        self.name = group.name if group else ""
        self.where = f" in {group.title}" if group and group.title else ""

    @cached_property
    def ends(self) -> Int64:
        """The position of each process's last event."""
        return _find_ends(self.view)

    def rank(self, at: Int64) -> Int64:
        """The places of some positions in the run's order."""
        return self.order.rank[self.rows[at]]

    def sort(self, at: Int64) -> Int64:
        """Puts positions in the run's order."""
        return at[order_by(self.rank(at))]

    def owners(self, at: Int64) -> Int64:
        """The run's codes for the processes at some positions."""
        return self.execution.trace.process[self.rows[at]].astype(np.int64)

    def find_leader(self, leads: Bool, term: Int64) -> int:
        """Where the process that leads at the end took the lead; -1 if nobody does."""
        view = self.view
        is_new = (view.before(leads) != 1) | (view.before(term) != term)
        elected = np.flatnonzero(leads & is_new)
        still_leading = self.ends[leads[self.ends]]
        if not len(still_leading):
            return -1
        starts = self.sort(elected[np.searchsorted(elected, still_leading, "right") - 1])
        if has_several_logs(self.execution.trace):  # Terms order them better than several clocks.
            starts = starts[order_by(term[starts])]
        else:
            elected = elected[self.rank(elected) >= self.rank(starts)[-1]]
        return int(starts[-1]) if term[starts[-1]] >= term[elected].max() else -1


@transient
def unsettled_clusters(execution: Execution) -> list[Cluster]:
    """The run's only group, or else its latest one and those that may owe work."""
    batches = execution.derive(Batches)
    if not batches.groups:
        raft = execution.derive(Raft)
        return [Cluster(execution, raft, raft.rows)]

    # A cluster that another one has replaced owes nothing.
    rank = execution.derive(chronology_of).rank
    by_end = np.argsort([rank[group.rows].max() for group in batches.groups]).tolist()
    current = list({batches.groups[number].name: number for number in by_end}.values())

    clusters = []
    for batch, is_unsettled in batches.map(_find_unsettled):
        is_chosen = (is_unsettled & isin(batch.numbers, current)) | (batch.numbers == by_end[-1])
        for alone in batch.take_each(np.flatnonzero(is_chosen)):
            rows = alone.rows_in_run(np.arange(len(alone.trace)))
            group = batches.groups[alone.numbers[0]]
            clusters.append(Cluster(execution, alone.raft, rows, group))
    return clusters


def _find_ends(view: Timeline) -> Int64:
    return np.flatnonzero(np.roll(view.first, -1))


def _find_unsettled(batch: Batch) -> Bool:
    """Which groups may end in an outage, with an uncommitted entry or a server that is behind."""
    raft = batch.raft
    ends = _find_ends(raft)
    role = raft.role[ends]
    commit = raft.commit[ends]
    applied = raft.running_max(raft.numbers("raft.apply_index"))[ends]
    written = raft.running_max(raft.numbers("raft.log_from"))[ends]
    goal = raft.sections.maximum(ends, np.maximum(commit, applied))[raft.sections.of(ends)]

    is_behind = ((commit >= 0) & (commit < goal)) | ((applied >= 0) & (applied < goal))
    has_uncommitted = (role == LEADER) & (written > goal)
    campaigns = isin(role, (PRE_CANDIDATE, CANDIDATE))
    has_complained = raft.sections.having(raft.named(NOT_SERVING))
    return has_complained | raft.sections.having(ends[campaigns | has_uncommitted | is_behind])
