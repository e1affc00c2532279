"""The work of elections: a candidacy is owed a leader that lasts."""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

from tracekit.base.arrays import Bool, Int64, difference, isin, unique
from tracekit.base.words import count, listed
from tracekit.checks.leaders.elections import REQUESTS, RESPONSES
from tracekit.checks.leaders.reigns import STEPPED_DOWN, next_stop, reigns_of, times_of
from tracekit.checks.leaders.roles import Roles, has_raft_roles, raft_roles, zab_roles
from tracekit.checks.raft.state import ServerStates
from tracekit.checks.raft.unsettled import Cluster, unsettled_clusters
from tracekit.checks.rules.timeline import Timeline
from tracekit.checks.rules.work import (
    MIN_RETRIES,
    NO_EVENT,
    NO_ROWS,
    OPEN,
    Measure,
    Wait,
    Work,
    lacks_line,
)
from tracekit.execution import Execution, transient
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

LASTING = 10
"""A leader has lasted if nobody campaigns for this many times as long as a candidacy takes."""
ELECTION_NS = 20 * 10**9
"""Some systems wait half this long before they try again."""
SHORT_REIGN_NS = 60 * 10**9


def find_work(execution: Execution) -> Iterator[Work]:
    """Yields the elections of each group."""
    return (elections.as_work() for elections in execution.derive(_elections_of))


def find_short_reigns(execution: Execution) -> Int64:
    """The elections of the last leaders, as far back as most were soon deposed while running."""
    series = (elections.find_short_reigns() for elections in execution.derive(_elections_of))
    return max(series, key=len, default=NO_ROWS)


def find_last_candidates(execution: Execution) -> list[str]:
    """The servers whose logs end in an election that no leader's term shows to be over."""
    groups = execution.derive(_elections_of)
    return [name for elections in groups for name in elections.find_last_candidates()]


@transient
def _elections_of(execution: Execution) -> list[_Elections]:
    groups = []
    if has_raft_roles(execution.trace):
        for cluster in execution.derive(unsettled_clusters):
            assert isinstance(cluster.view, ServerStates)
            groups.append(_Elections(cluster, raft_roles(cluster.view)))
    if "zab.look" in execution.trace.names:
        view = execution.derive(Timeline)
        groups.append(_Elections(Cluster(execution, view, view.rows), zab_roles(view)))
    return groups


def _is_server_log(trace: Trace) -> bool:
    """Whether the run is in a format that is made to show its leaders."""
    is_claimed = "raft.election-safety" in (trace.run.claims or ())
    return is_claimed or (trace.run.system or "").lower() in ("etcd", "zookeeper")


class _Elections:
    """The candidacies and leaders of one group."""

    def __init__(self, cluster: Cluster, roles: Roles) -> None:
        self.cluster = cluster
        self.roles = roles
        self.view = view = roles.view
        self.rows = cluster.rows
        self.order = cluster.order
        self.reigns = reigns_of(roles, times_of(view))

        stands = roles.stands
        if not view.trace.run.protocol and "raft.observed" not in view.trace:
            # In a server's log, a line that repeats a pre-candidate's state is another attempt.
            stands = stands | (
                roles.tentative & view.named("raft.state") & view.present("raft.role")
            )
        self.candidacies = cluster.sort(np.flatnonzero(stands))
        self.candidates = view.process[cluster.ends[roles.campaigns[cluster.ends]]]

    def as_work(self) -> Work:
        """Candidacies are owed a leader only while some server is still campaigning."""
        at = self.candidacies
        signs = self._find_signs_of_leaders()
        closed = self.order.first_after(self.rows[at], signs)
        is_owed = (closed == OPEN) & bool(len(self.candidates))
        if len(self.view.trace.accounts) > 1:  # Terms order them better than several clocks.
            is_owed &= self._may_outrank_leaders(at)
        owed = at[is_owed]
        owner = self.cluster.owners(at)
        still_standing = owed[isin(self.view.process[owed], self.candidates)]
        if len(still_standing):
            owner[is_owed] = self.cluster.owners(still_standing)[-1]
        is_first = np.diff(closed, prepend=OPEN) != 0
        counts = np.where(closed == OPEN, is_owed & bool(len(still_standing)), is_first)

        elected = self.rows[self.reigns.at]
        verbs = ("leader", "raft.become_leader")
        trace = self.cluster.execution.trace
        undescribed = lacks_line(trace, elected, "a server becomes leader", *verbs)
        return Work(
            "election",
            "an election",
            self.rows[at[counts]],
            closed[counts],
            owner[counts],
            lambda piece: self._describe(owed),
            measure=self._terms_led(),
            undescribed="" if _is_server_log(trace) else undescribed,
            patience_ns=ELECTION_NS,
        )

    def find_last_candidates(self) -> list[str]:
        """The servers that still campaign, for an unknown term or one above every leader's."""
        ends = self.cluster.ends[self.roles.campaigns[self.cluster.ends]]
        return [self.view.name(int(end)) for end in ends[self._may_outrank_leaders(ends)]]

    def _may_outrank_leaders(self, at: Int64) -> Bool:
        term = self.roles.term[at]
        is_higher: Bool = term + self.roles.tentative[at] > self.reigns.term.max(initial=-1)
        return (term < 0) | is_higher

    def _terms_led(self) -> Measure:
        led = self.reigns[self.reigns.term >= 0]
        return Measure(f"last {self.roles.word} with a leader", self.rows[led.at], led.term)

    def _find_signs_of_leaders(self) -> Int64:
        """The rows that show a leader, which need not have a log of its own."""
        view = self.view
        hears = np.flatnonzero(view.named("raft.learn_leader", "raft.commit"))
        signs: Int64 = np.concatenate([self.reigns.at, hears, self._find_lasting_retreats()])
        return self.rows[signs]

    def _find_lasting_retreats(self) -> Int64:
        """Where a candidate becomes a follower, and nobody campaigns for a long time."""
        view = self.view
        at = self.candidacies
        stop = next_stop(self.roles.campaigns & ~self.roles.stands & ~view.first, at)
        stop = np.minimum(stop, len(self.rows) - 1)
        has_ended = view.process[stop] == view.process[at]
        if self.order.time is None or not has_ended.any():
            return at[:0]
        lengths = self.order.between(self.rows[at], self.rows[stop])[has_ended]
        quiet = self.order.between(self.rows[stop[:-1]], self.rows[at[1:]])
        is_long = quiet > max(LASTING * int(np.median(lengths)), ELECTION_NS)
        has_retreated = has_ended & ~self.roles.campaigns[stop]
        return stop[np.flatnonzero(has_retreated[:-1] & is_long)]

    def _describe(self, owed: Int64) -> Wait:
        view = self.view
        candidates = sorted(view.names[code] for code in unique(view.process[owed]))
        attempts = self._find_attempts(owed)
        elections = count(len(attempts), "election")
        stood = f"{listed(candidates)} stood in {elections} without winning."
        if len(attempts) == 1:
            stood = f"{listed(candidates)} began one election, and had not won it by the end."
        notes = [(stood, int(self.rows[owed[0]]))]

        unanswering, request = self._find_unanswering(int(owed[0]))
        if unanswering:
            notes.append((f"Requests for votes to {listed(unanswering)} got no response.", request))
        elif self._stand_together(owed):
            notes.append(
                ("They always stood in the same term, so each voted for itself.", NO_EVENT)
            )

        servers = len(view.members) if isinstance(view, ServerStates) else len(self.cluster.ends)
        lead = self.cluster.find_leader(self.roles.leads, self.roles.term)
        old_leader = [view.name(lead)] if lead >= 0 else []
        is_minority = lead >= 0 and 2 * len(candidates) <= servers
        if is_minority or 2 * len(self.cluster.ends) <= max(servers, 2):
            missing = f"{listed(candidates)} found no leader"
        else:
            missing = "No leader was elected"
        return Wait(
            missing + self.cluster.where,
            notes,
            candidates,
            unanswering or old_leader,
            self.rows[attempts],
            done_by=view.name(lead) if is_minority else "",
            bystanders=[] if is_minority else old_leader,
        )

    def _find_attempts(self, owed: Int64) -> Int64:
        """One candidacy of each term, or all of the busiest candidate's if those are more."""
        by_term = owed[np.unique(self.roles.term[owed], return_index=True)[1]]
        process = self.view.process[owed]
        busiest: Int64 = owed[process == np.argmax(np.bincount(process))]
        return by_term if len(by_term) > len(busiest) else busiest

    def _stand_together(self, owed: Int64) -> bool:
        owed = owed[~self.roles.tentative[owed]]
        per_term = np.unique(self.roles.term[owed], return_counts=True)[1][1:-1]
        candidates = len(unique(self.view.process[owed]))
        votes = self.view.present("raft.vote").any() or self.view.named(*REQUESTS).any()
        return bool(votes and candidates > 1 and len(per_term) and (per_term == candidates).all())

    def _find_unanswering(self, first: int) -> tuple[list[str], int]:
        """The peers that were asked in vain since a candidacy, and the first request."""
        view = self.view
        is_response = view.named(*RESPONSES) & view.kind(Kind.RECEIVE)
        if not (is_response & view.flags("raft.message_reject")).any():
            return [], NO_EVENT  # Their refusals may not be recorded.
        is_recent = self.order.are_after(self.rows, int(self.rows[first])) & (view.peer >= 0)
        requests = np.flatnonzero(is_recent & view.named(*REQUESTS) & view.kind(Kind.SEND))
        peers = difference(view.peer[requests], view.peer[is_recent & is_response])
        in_vain = self.order.sort(self.rows[requests[isin(view.peer[requests], peers)]])
        return sorted(view.names[code] for code in peers), int(np.append(in_vain, NO_EVENT)[0])

    def find_short_reigns(self) -> Int64:
        """A leader that is killed or cut off cannot step down before its successor is elected."""
        reigns = self.reigns
        if len(reigns) <= MIN_RETRIES or "raft.timeout_now" in self.view.trace.names:
            return NO_ROWS
        elected = self.rows[reigns.at]
        was_reachable = self.cluster.rank(reigns.until[:-1]) < self.cluster.rank(reigns.at[1:])
        was_deposed = (reigns.ending[:-1] == STEPPED_DOWN) & was_reachable
        was_deposed &= self.order.between(elected[:-1], elected[1:]) < SHORT_REIGN_NS

        # Find the longest tail of the reigns in which that is the rule.
        shares = np.cumsum(was_deposed[::-1]) / np.arange(1, len(was_deposed) + 1)
        changes = 1 + int(np.flatnonzero((shares >= 0.6) & was_deposed[::-1]).max(initial=-1))
        return elected[-changes - 1 :] if changes >= MIN_RETRIES else NO_ROWS
