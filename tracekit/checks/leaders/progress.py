"""The work of elections: a server that waits for a leader, or cannot serve, is owed service."""

from collections.abc import Iterator
from functools import cached_property

import numpy as np

from tracekit.base.arrays import Int64, combine_codes, concat, difference, isin, unique
from tracekit.base.words import count, listed, short_id
from tracekit.checks.leaders.elections import REQUESTS, RESPONSES
from tracekit.checks.leaders.ending import Ending, endings_of
from tracekit.checks.leaders.reigns import STEPPED_DOWN
from tracekit.checks.leaders.signs import ELECTION_NS, State
from tracekit.checks.rules.work import (
    MIN_RETRIES,
    MIN_WAIT_NS,
    NO_EVENT,
    NO_ROWS,
    OPEN,
    Measure,
    Wait,
    Work,
    lacks_line,
)
from tracekit.execution import Execution
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace
from tracekit.vocabulary.server import NOT_SERVING, SERVING, STARTED, UNREACHABLE

ELECTION = "election"
OUTAGE = "outage"
"""The kinds of work. An outage is one in which nobody campaigns."""
SHORT_REIGN_NS = 60 * 10**9


def find_work(execution: Execution) -> Iterator[Work]:
    """Yields the elections or recoveries of each group."""
    return (_Elections(ending).as_work() for ending in execution.derive(endings_of))


def find_short_reigns(execution: Execution) -> Int64:
    """The elections of the last leaders, as far back as most were soon deposed while running."""
    series = (_Elections(ending).find_short_reigns() for ending in execution.derive(endings_of))
    return max(series, key=len, default=NO_ROWS)


def find_last_candidates(execution: Execution) -> Iterator[str]:
    """Yields the servers whose logs end in a wait that no leader's term shows to be over."""
    for ending in execution.derive(endings_of):
        waits = ending.last.at[ending.last.state == State.WAITING]
        yield from map(ending.view.name, waits[ending.may_outrank_leaders(waits)])


def _is_server_log(trace: Trace) -> bool:
    """Whether the run is in a format that is made to show its leaders."""
    is_claimed = "raft.election-safety" in (trace.run.claims or ())
    return is_claimed or (trace.run.system or "").lower() in ("etcd", "zookeeper", "patroni")


class _Elections:
    """The gaps in one group's service, as pieces of work."""

    def __init__(self, ending: Ending) -> None:
        self.ending = ending
        self.cluster = ending.cluster
        self.roles = ending.roles
        self.view = ending.view
        self.rows = ending.cluster.rows
        self.order = ending.cluster.order
        self.reigns = ending.reigns

    def as_work(self) -> Work:
        """Returns a piece for each gap. The last one is owed while a server waits in it."""
        ending = self.ending
        opened, closed = self._find_finished()
        owners = opened
        is_election = bool(len(self.reigns))
        if len(ending.waiting):
            attempts = ending.attempts
            began = ending.availability.outages.at[-1]
            is_dated = self.view.named(UNREACHABLE)[began]
            opened = concat(opened, began if is_dated else attempts.at[0])
            closed = concat(closed, OPEN)
            owners = concat(owners, attempts.at[isin(attempts.server, ending.waiting)][-1])
            is_election = bool(len(self._candidacies))
        return Work(
            kind=ELECTION if is_election else OUTAGE,
            piece="an election" if is_election or len(self.reigns) else "a wait",
            opened=self.rows[opened],
            closed=closed,
            owner=self.cluster.owners(owners),
            describe=lambda piece: self._describe(),
            measure=self._terms_led(),
            undescribed=self._find_undescribed(is_election),
            patience_ns=ELECTION_NS,
        )

    def _find_finished(self) -> tuple[Int64, Int64]:
        """Returns the position at which each past wait began, and the row that ended it."""
        availability = self.ending.availability
        gaps = availability.gaps
        began = np.where(gaps.is_open, -1, gaps.attempt)
        if not (began >= 0).any():  # Coming up is then the only work that servers show.
            first_signs = availability.signs.at[gaps.start]
            began = np.where(self.view.named(STARTED)[first_signs] & ~gaps.is_open, first_signs, -1)
        # A follower that rejoins sets no pace for the cluster, if there is anything else.
        outages = availability.outages
        is_outage = (began >= 0) & isin(np.arange(len(gaps)), outages.gap[~outages.is_partial])
        counts = is_outage if is_outage.any() else began >= 0
        return began[counts], self.rows[gaps.at[counts]]

    def _find_retries(self) -> Int64:
        """Returns the elections, or else one attempt for each second, since lines come in bursts."""
        attempts = self.ending.attempts.at
        if self.order.time is not None:
            seconds = (self.ending.time[attempts] - self.ending.time[attempts[0]]) // MIN_WAIT_NS
            if self._may_be_shutting_down():
                seconds[:] = 0
            bursts = combine_codes(self.view.process[attempts], seconds)
            attempts = attempts[np.unique(bursts, return_index=True)[1]]
        choices = (some for some in (self._candidacies, attempts) if len(some))
        return max(map(self._find_attempts, choices), key=len)

    def _may_be_shutting_down(self) -> bool:
        """Whether the wait is as short as that of the last server to stop, and stops are silent."""
        stops_silently = (self.view.trace.run.system or "").lower() == "zookeeper"
        length = int(np.ptp(self.ending.time[self.ending.attempts.at]))
        return stops_silently and length < ELECTION_NS

    @cached_property
    def _candidacies(self) -> Int64:
        attempts = self.ending.attempts.at
        return attempts[~self.view.named(NOT_SERVING)[attempts]]

    def _find_undescribed(self, is_election: bool) -> str:
        trace = self.cluster.execution.trace
        if _is_server_log(trace):
            return ""
        if is_election:
            verbs = ("leader", "raft.become_leader")
            return lacks_line(trace, self.reigns.at, "a server becomes leader", *verbs)
        serving = np.flatnonzero(self.view.named(SERVING))
        return lacks_line(trace, serving, "a server serves again", "serving", SERVING, "leader")

    def _terms_led(self) -> Measure:
        led = self.reigns[self.reigns.term >= 0]
        return Measure(f"last {self.roles.word} with a leader", self.rows[led.at], led.term)

    def _describe(self) -> Wait:
        ending = self.ending
        names = self._name_all(ending.attempts.at)
        unanswering, request = self._find_unanswering(int(ending.attempts.at[0]))
        notes = list(self._describe_candidacies(unanswering, request))

        subject = listed(list(map(short_id, names)))
        is_partial = bool(ending.others) or 2 * len(self.cluster.ends) <= max(ending.size, 2)
        if not len(self._candidacies):
            missing = f"{subject} could not serve" if is_partial else "The cluster did not serve"
        else:
            missing = f"{subject} found no leader" if is_partial else "No leader was elected"
        old_leader = [self.view.name(ending.leader)] if ending.leader >= 0 else []
        return Wait(
            missing + self.cluster.where,
            notes,
            waiting=names,
            has_pace=bool(len(self._candidacies)),
            waits_for=unanswering or old_leader,
            retries=self.rows[self._find_retries()],
            done_by=next(iter(ending.others), ""),
            bystanders=[] if ending.others else old_leader,
        )

    def _name_all(self, at: Int64) -> list[str]:
        return sorted(self.view.names[code] for code in unique(self.view.process[at]))

    def _describe_candidacies(
        self, unanswering: list[str], request: int
    ) -> Iterator[tuple[str, int]]:
        owed = self._candidacies
        if not len(owed):
            return
        candidates = listed(self._name_all(owed))
        elections = len(self._find_attempts(owed))
        stood = f"{candidates} stood in {count(elections, 'election')} without winning."
        if elections == 1:
            stood = f"{candidates} began one election, and had not won it by the end."
        yield stood, int(self.rows[owed[0]])
        if unanswering:
            yield f"Requests for votes to {listed(unanswering)} got no response.", request
        elif self._stand_together(owed):
            yield "They always stood in the same term, so each voted for itself.", NO_EVENT

    def _find_attempts(self, owed: Int64) -> Int64:
        """One attempt of each term, or all of the busiest server's if those are more."""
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
        return sorted(view.names[code] for code in peers), int(concat(in_vain, NO_EVENT)[0])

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
