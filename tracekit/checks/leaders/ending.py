"""Says how a cluster stands when its logs end: serving, down, shut down, or not known.

Logs that end without a leader need not show a fault. These two differ only in when the servers
were stopped::

    12:00:00  n1 leads term 4                  12:00:00  n1 leads term 4
    12:05:00  n1 is stopped                    12:05:00  n1 is stopped
    12:05:01  n2 campaigns in term 5           12:05:01  n2 campaigns in term 5, then 6, 7, ...
    12:05:01  n2 and n3 are stopped            12:09:00  n2 and n3 are stopped

On the left, the election is a side effect of an orderly shutdown (`is_shut_down`). On the right,
n2 was `waiting` for minutes before somebody gave up, so the cluster was down.

A *sign* is an event that shows a server's state, and an *attempt* is a sign that the server seeks
a leader. The verdict rests on the signs after the last sign of service. If they show neither
service nor a wait, `find_doubt` says why the run must not pass.
"""

from functools import cached_property

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, isin, unique
from tracekit.checks.leaders.availability import Availability
from tracekit.checks.leaders.reigns import reigns_of, times_of
from tracekit.checks.leaders.roles import Roles, has_marks, has_raft_roles, other_roles, raft_roles
from tracekit.checks.leaders.signs import ELECTION_NS, Signs, State
from tracekit.checks.raft.state import ServerStates
from tracekit.checks.raft.unsettled import Cluster, unsettled_clusters
from tracekit.checks.rules.work import MIN_WAIT_NS
from tracekit.execution import Execution, transient
from tracekit.trace.trace import has_several_logs
from tracekit.vocabulary import server

BETWEEN_ATTEMPTS = "the logs end between two attempts, and none has succeeded"


class Ending:
    """The end of one group's timeline. Events are positions, and servers are codes, of its view.

    Attributes
    ----------
    rest: the signs after the last sign of service.
    last: the last sign of each server.
    """

    def __init__(self, cluster: Cluster, roles: Roles) -> None:
        self.cluster = cluster
        self.roles = roles
        self.view = roles.view
        order = cluster.order
        rank = order.rank[cluster.rows]
        self.time = rank if order.time is None else order.time[cluster.rows]
        reigns = reigns_of(roles, times_of(self.view))
        elapsed = self.time - self.time.min(initial=0)
        self.availability = availability = Availability(roles, reigns, elapsed, rank)
        self.reigns = availability.reigns
        self.last = availability.last_signs
        is_open = availability.gaps.is_open.any()
        self.rest = availability.signs_in(-1) if is_open else availability.signs[:0]

    @cached_property
    def attempts(self) -> Signs:
        """The attempts that no service has followed."""
        attempts = self.rest[self.rest.shows == State.WAITING]
        if has_several_logs(self.view.trace):  # Terms order them better than several clocks.
            return attempts[self.may_outrank_leaders(attempts.at)]
        return attempts

    def may_outrank_leaders(self, at: Int64) -> Bool:
        """Which attempts are not known to be for a term that has found a leader."""
        term = np.where(self.view.named(server.NOT_SERVING)[at], -1, self.roles.term[at])
        is_higher: Bool = term + self.roles.tentative[at] > self.reigns.term.max(initial=-1)
        return (term < 0) | is_higher

    @cached_property
    def waiting(self) -> Int64:
        """The servers that wait to the end, or were stopped only after a long wait."""
        if self.is_shut_down:
            return self.last.server[:0]
        waits = self.last.server[self.last.state == State.WAITING]
        if self._has_stopped:
            waits = self.rest.server[self.rest.state == State.WAITING]
        return unique(waits[isin(waits, self.attempts.server)])

    @cached_property
    def _has_stopped(self) -> bool:
        """Whether a server was shut down, and none has been heard from since the last service."""
        states = self.last.state[isin(self.last.server, self.rest.server)]
        return bool(len(states) and (states == State.STOPPED).all())

    @cached_property
    def is_shut_down(self) -> bool:
        """Whether the servers were stopped on purpose, and not because they were down."""
        if not self._has_stopped:
            return False
        if not len(self.attempts):
            return True
        began = self.time[self.attempts.at[0]]
        stops = self.availability.signs[self.availability.signs.shows == State.STOPPED]
        stops = stops[::-1].first("server")
        stops = stops[isin(stops.server, self.last.server[self.last.state == State.STOPPED])]
        has_stopped_majority = 2 * (self.time[stops.at] <= began).sum() >= len(self.last)
        return bool(has_stopped_majority or self.time[stops.at].max() - began < server.SHUTDOWN_NS)

    @cached_property
    def leader(self) -> int:
        """Where the server that still leads in its own log took the lead, or -1."""
        if not len(self.reigns):
            return -1
        lead = self.cluster.find_leader(self.roles.leads, self.roles.term)
        return -1 if self.view.process[lead] in self.waiting else lead

    @cached_property
    def size(self) -> int:
        """How many servers are known."""
        members = len(self.view.members) if isinstance(self.view, ServerStates) else 0
        return max(members, len(self.last))

    @cached_property
    def others(self) -> list[str]:
        """The servers that would still be serving, if only a minority is cut off."""
        is_gone = isin(self.last.state, (State.STOPPED, State.DEAD))
        affected = unique(concat(self.attempts.server, self.last.server[is_gone]))
        if self.leader >= 0:
            is_minority = 2 * len(unique(self.attempts.server)) <= self.size
            return [self.view.name(self.leader)] if is_minority else []
        if self._had_own_leader or 2 * len(affected) >= self.size:
            return []
        return [self.view.name(at) for at in self.last.at[self.last.state == State.SERVING]]

    @property
    def _had_own_leader(self) -> bool:
        """Whether the last leader has a log."""
        return bool(self.roles.leads[self.reigns.at[-1:]].any())

    def find_deaths(self) -> Int64:
        """Returns each server's first fatal line since its last start, if it did nothing after."""
        signs = self.availability.signs.by("at")
        is_fatal = self.view.named(server.FATAL)[signs.at] & (signs.previous != State.DEAD)
        is_dead = isin(signs.server, self.last.server[self.last.state == State.DEAD])
        deaths = signs[is_fatal & is_dead][::-1].first("server")

        work = np.flatnonzero(~self.view.named(*server.EVENTS))
        last_work = np.full(len(self.view.names), self.time.min(initial=0))
        np.maximum.at(last_work, self.view.process[work], self.time[work])
        grace = 0 if self.cluster.order.time is None else MIN_WAIT_NS
        has_gone_on = last_work[deaths.server] > self.time[deaths.at] + grace
        return self.cluster.sort(deaths.at[~has_gone_on])

    def find_last_retreats(self) -> Int64:
        """Returns where servers ended by going back to a leader that they had lost several times."""
        if self.is_shut_down or len(self.waiting):
            return self.last.at[:0]
        last = self.last[isin(self.last.at, self.rest.at) & (self.last.state == State.UNSURE)]
        return last.at[self.view.named("raft.learn_leader")[last.at]]

    def find_doubt(self) -> str:
        """Says why the cluster may be down although nobody is `waiting`, or returns nothing."""
        signs = self.availability.signs.by("at")
        is_fatal = self.view.named(server.FATAL)[signs.at]
        outcomes = signs[is_fatal | (signs.state == State.SERVING)][::-1].first("server")
        if len(failed := outcomes.at[outcomes.shows == State.DEAD]):
            return f"{self.view.name(failed[0])} has not served since its fatal error"
        if self.is_shut_down or len(self.waiting):
            return ""
        if 2 * (self.last.state == State.WAITING).sum() > len(self.last):
            return "most servers' logs end while they are not serving"
        if not len(self.rest) or self.others:
            return ""
        if len(self.attempts) and np.ptp(self.time[self.attempts.at]) > ELECTION_NS:
            return BETWEEN_ATTEMPTS
        if self.leader < 0 and self._had_own_leader:
            return "the last leader has lost its role, and the logs name no successor"
        if self.leader < 0 and not (self.last.state == State.SERVING).any():
            return "the logs do not show that any server was serving at the end"
        return ""


@transient
def endings_of(execution: Execution) -> list[Ending]:
    """Returns the endings of the groups that may owe an election or a recovery."""
    trace = execution.trace
    endings = []
    if has_raft_roles(trace):
        for cluster in execution.derive(unsettled_clusters):
            assert isinstance(cluster.view, ServerStates)
            endings.append(Ending(cluster, raft_roles(cluster.view)))
    # Paxos and PBFT declare their own work.
    if "zab.look" in trace.names or has_marks(trace):
        for roles in other_roles(execution):
            cluster = Cluster(execution, roles.view, roles.view.rows)
            endings.append(Ending(cluster, roles))
    return endings
