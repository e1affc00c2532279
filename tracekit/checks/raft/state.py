"""The state of every process that runs Raft, after every event; and so who led, voted, committed and applied what."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import cached_property
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, union
from tracekit.base.immutable import immutable
from tracekit.checks.raft.logs import ENTRIES_CAME, Applied, Logs
from tracekit.checks.raft.members import Members
from tracekit.checks.raft.picture import logs_at, votes_in
from tracekit.checks.raft.snapshots import Snapshots, recorded_snapshots
from tracekit.checks.raft.votes import Votes, recorded_votes
from tracekit.execution import Execution
from tracekit.results import Violation
from tracekit.rules.answers import Answers
from tracekit.rules.facts import Facts
from tracekit.rules.past import Past
from tracekit.rules.rule import Finding, every
from tracekit.rules.timeline import Timeline
from tracekit.trace.schema import Kind

NOBODY = NO_ROLE = -2
"""A vote that the process certainly has not given; a role that Raft does not have."""
FOLLOWER, PRE_CANDIDATE, CANDIDATE, LEADER, LEARNER = range(5)
ROLES = {"follower": FOLLOWER, "pre-candidate": PRE_CANDIDATE, "candidate": CANDIDATE, "leader": LEADER,
         "learner": LEARNER}  # fmt: skip
ROLE_EVENTS = {"raft.become_follower": FOLLOWER, "raft.become_pre_candidate": PRE_CANDIDATE,
               "raft.become_candidate": CANDIDATE, "raft.become_leader": LEADER}  # fmt: skip
STATE = ("raft.term", "raft.role", "raft.vote", "raft.commit", "raft.last_index", "raft.last_term", "raft.log_from",
         "raft.apply_index", "raft.voters")  # fmt: skip
"""Fields that only a process which runs Raft records."""
REQUESTS = ("raft.request_vote", "raft.pre_vote", *ENTRIES_CAME)
MESSAGES = (*REQUESTS, *(f"{name}_response" for name in REQUESTS), "raft.timeout_now")
"""What only processes that run Raft send each other."""


def occurs(fields: tuple[str, ...], event: str) -> Callable[[Execution], bool]:
    """Whether a trace has one of some fields, or events whose names begin so."""
    return lambda execution: (
        any(name in execution.trace.columns for name in fields)
        or any(name.startswith(event) for name in execution.trace.names)
    )


@immutable
class Leaders(Facts):
    """Where a process is first seen to lead a term.

    Attributes
    ----------
    won: whether it was seen in another role before, so that it won the election there.
    stated: whether the event itself says that the process leads, and in which term.
    """

    process: Int64
    term: Int64
    won: Bool
    stated: Bool


@immutable
class Commits(Facts):
    """Where a leader raises its commit index, which it does by counting copies. What it had learned before it won is
    not among them.

    Attributes
    ----------
    entry: that at the new commit index, see `Logs.entries`.
    """

    index: Int64
    term: Int64
    entry: Int64


class Raft(Timeline):
    """State by place: what an event did not record is as before. A crash ends a role, a restart makes a follower, both
    forget the commit index, which Figure 2 lists as volatile; term, vote and log survive."""

    names_from = ("raft.vote", "peer", "raft.voters", "raft.voters_outgoing")

    @cached_property
    def names(self) -> tuple[str, ...]:
        """See `Timeline`; and those that entries of the logs name as voters."""
        listed = (
            name for text in self.distinct("raft.entry_configurations") for name in text.replace("/", " ").split()
        )
        return tuple(dict.fromkeys((*super().names, *listed)))

    @cached_property
    def restart(self) -> Bool:
        """Where a process starts again."""
        restart: Bool = self.kind(Kind.RESTART) | self.named("raft.restart") | (self.named("raft.init") & ~self.first)
        return restart

    @cached_property
    def crash(self) -> Bool:
        """Where a process stops."""
        crash: Bool = self.kind(Kind.CRASH) | self.named("raft.crash")
        return crash

    @cached_property
    def term(self) -> Int64:
        """The current term; unknown from where a process stands for election or leads and does not say in which term,
        unless it stood in that one: who follows in a term never leads it."""
        recorded, role = self.numbers("raft.term"), self._recorded_role
        term = self.carry_forward(recorded, recorded >= 0)
        before = self.before(self.carry_forward(role, role >= 0))
        goes_on = (before == LEADER) | ((before == CANDIDATE) & (self._received_terms <= term))
        another = isin(role, (CANDIDATE, LEADER)) & (recorded < 0) & ~goes_on
        return self.carry_forward(np.where(another, -1, recorded), another | (recorded >= 0))

    @cached_property
    def _received_terms(self) -> Int64:
        """The highest term that messages told the process of so far; -1: none."""
        told = self.kind(Kind.RECEIVE) & ~self.named("raft.pre_vote", "raft.pre_vote_response")
        return self.running_max(np.where(told, self.numbers("raft.message_term"), -1))

    @cached_property
    def commit(self) -> Int64:
        """The commit index."""
        commit = self.numbers("raft.commit")
        return self.carry_forward(np.where(self.crash, -1, commit), (commit != -1) | self.restart | self.crash)

    @cached_property
    def known_commit(self) -> Int64:
        """The commit index, or more: what the process applied or told its followers to be committed is."""
        told = np.where(self.kind(Kind.SEND), self.numbers("raft.message_commit"), -1)
        return np.maximum(self.commit, self.running_max(np.maximum(self.numbers("raft.apply_index"), told)))

    @cached_property
    def records_commits(self) -> Bool:
        """By place, whether the process knew no more to be committed than was recorded: the event says so, or it has
        recorded a rise of its commit index in the same role. Leaders learn it in other events than followers."""
        rises = (self.commit > self.before(self.commit)) & ~self.first
        records = [self.assumed_whole.records(rises & role)[self.process] for role in (self.leads, ~self.leads)]
        return self.present("raft.commit") | np.where(self.leads, *records)

    @cached_property
    def vote(self) -> Int64:
        """Whom the process voted for in its term, or `NOBODY`; a new term begins without a vote."""
        vote = self.texts("raft.vote", lambda name: self.codes.get(name, NOBODY))
        return self.carry_forward(vote, (vote != -1) | (self.term != self.before(self.term)))

    @cached_property
    def _role_field(self) -> Int64:
        return self.texts("raft.role", lambda role: ROLES.get(role.lower(), NO_ROLE))

    @cached_property
    def _recorded_role(self) -> Int64:
        """From the field, else from what the event is; -1 where it says nothing."""
        recorded = self._role_field
        for name, role in ROLE_EVENTS.items():
            recorded = np.where(self.named(name) & (recorded < 0), role, recorded)
        return recorded

    @cached_property
    def role(self) -> Int64:
        """As recorded last. Who leads and enters another term has stepped down, also where that was not recorded."""
        recorded = np.where(self.crash, NO_ROLE, self._recorded_role)
        recorded = np.where(self.restart & (recorded == -1), FOLLOWER, recorded)
        role, term = self.carry_forward(recorded, recorded != -1), self.carry_forward(self.term, recorded != -1)
        return np.where((role == LEADER) & (term != self.term), FOLLOWER, np.maximum(role, -1))

    @property
    def has_learners(self) -> bool:
        """Whether some process gets every entry and does not vote."""
        return bool((self.role == LEARNER).any())

    @cached_property
    def campaigns(self) -> Bool:
        """Whether the process stands for election or leads."""
        return isin(self.role, (CANDIDATE, LEADER))

    @cached_property
    def leads(self) -> Bool:
        """Whether the process leads a known term."""
        leads: Bool = (self.role == LEADER) & (self.term >= 0)
        return leads

    @cached_property
    def still_leads(self) -> Bool:
        """Whether the process leads one and the same term before and after the event."""
        same_term = self.before(self.term) == self.term
        leads: Bool = self.leads & (self.before(self.role) == LEADER) & same_term & ~self.restart
        return leads

    @cached_property
    def heard(self) -> Int64:
        """The highest term that the process recorded or received: recorders may leave out that it took it over."""
        return np.maximum(self.running_max(self.term), self._received_terms)

    @cached_property
    def reached(self) -> Int64:
        """The highest term that the process may have reached, by what it had received and stored."""
        return np.maximum(self.heard, self.logs.last_term)

    @cached_property
    def members(self) -> Int64:
        """Processes that run Raft, also where only others say so."""
        runs: Bool = np.logical_or.reduce([self.named(*ROLE_EVENTS), *(self.present(name) for name in STATE)])
        peers = self.peer[self.named(*MESSAGES)]
        return union(self.process[runs], peers[peers >= 0])

    # Facts

    @cached_property
    def leaders(self) -> Leaders:
        """See `Leaders`."""
        at = np.flatnonzero(self.leads & ~self.still_leads)
        won = (self.before(self.role) != -1) & ~self.restart
        stated = (self._recorded_role == LEADER) & (self.numbers("raft.term") >= 0)
        return Leaders(at, self.process[at], self.term[at], won[at], stated[at]).first("process", "term")

    @cached_property
    def votes(self) -> Votes:
        """Who voted for whom."""
        return recorded_votes(self)

    @cached_property
    def commits(self) -> Commits:
        """See `Commits`."""
        before = self.before(self.commit)
        at = np.flatnonzero(self.logs.still_leads & (before >= 0) & (self.commit > before))
        return Commits(at, self.commit[at], self.term[at], self.logs.entries(at, self.commit[at]))

    @cached_property
    def applied(self) -> Applied:
        """Entries applied, in the order of the trace."""
        index, command = self.numbers("raft.apply_index"), self.texts("raft.apply_digest")
        at = np.flatnonzero(index >= 0)
        term = self.numbers("raft.apply_term")
        return self.in_file_order(Applied(at, index[at], term[at], command[at], np.full(len(at), -1)))

    @cached_property
    def snapshots(self) -> Snapshots:
        """Those taken and installed."""
        return recorded_snapshots(self)

    def took_lead(self, at: int) -> list[int]:
        """Where the leader at a place was first seen to lead its term."""
        mine = (self.leaders.process == self.process[at]) & (self.leaders.term == self.term[at])
        return [int(p) for p in self.leaders.at[mine]]

    def picture(self, places: Sequence[int], facts: Mapping[str, Any]) -> Mapping[str, Any] | None:
        """The votes, where an election went wrong; else every server's log at each step."""
        return votes_in(self, places, facts) or logs_at(self, places, facts)

    # What it takes to judge them

    def may_have_restarted(self, at: Int64) -> Bool:
        """Before which events a process may have restarted without a record of it: it never records its starts, or it
        applies entries again afterwards."""
        starts = self.assumed_whole.records(self.restart | self.crash | self.named("raft.init"))[self.process[at]]
        applied = self.numbers("raft.apply_index")
        applies = np.append(np.flatnonzero(applied >= 0), len(applied) - 1)
        place = np.searchsorted(applies[:-1], at)
        last, following = applies[place - 1], applies[place]
        same = (last < at) & (at < following) & (self.process[last] == self.process[following])
        replays = same & (applied[following] >= 0) & (applied[following] <= applied[last])
        restarted: Bool = ~starts | (replays & (self.numbers("raft.snapshot_index")[at] < 0))  # not by a snapshot
        return restarted

    def by_quorum(
        self, cases: Facts, did: Answers, past: Past, describe: Callable[[int], Violation], why: str, method: str
    ) -> Finding:
        """Every case needs a quorum of the voters of its moment. did: (cases, names), in the past of each case."""
        unknown = tuple(reason for reason in (self.voters.reason, past.why_no_order) if reason)
        if unknown and len(cases):
            return Finding(0, reasons=unknown)
        answers = past.assuming_whole(self.voters.quorum(cases.at, did), cases.at)
        return every(
            cases, answers, describe, why + past.responses_clause,
            rests_on=self.voters.rests_on + past.rests_on, method=f"{method}, {past.method}",
        )  # fmt: skip

    def unreadable(self, *needs: str) -> tuple[str, ...]:
        """Roles that Raft does not have, indexes below 1."""
        return tuple(reason for name, reason in self._unreadable.items() if name in needs)

    @cached_property
    def _unreadable(self) -> dict[str, str]:
        start = self.numbers("raft.log_from")
        reasons = {}
        for name, odd, why in (
            ("raft.role", self._role_field == NO_ROLE, f", which is none of {', '.join(ROLES)}"),
            ("raft.log_from", (start < 1) & (start != -1), ": the first entry has index 1"),
        ):
            if odd.any():
                at = int(np.argmax(odd))
                reasons[name] = f"{name} is {self.value(name, at)!r} at {self.event(at)}{why}"
        return reasons

    @cached_property
    def logs(self) -> Logs:
        """Every process's log."""
        return Logs(self)

    @cached_property
    def voters(self) -> Members:
        """Who votes."""
        return Members(self)

    @cached_property
    def past_votes(self) -> Past:
        """What came before an event, as far as votes go."""
        return Past(self, self.members, {"raft.request_vote": "raft.request_vote_response"})

    @cached_property
    def past(self) -> Past:
        """What came before an event, as far as copies of entries go."""
        messages, length = self.kind(Kind.SEND, Kind.RECEIVE), self.logs.last_index
        elections = self.named(*(name for name in MESSAGES if not name.startswith(ENTRIES_CAME)))
        copied = (length > np.maximum(self.before(length), 0)) & ~self.leads & ~self.named("raft.init")
        left_out = bool(messages.any() and elections[messages].all() and copied.any())
        return Past(
            self, self.members, {name: f"{name}_response" for name in ENTRIES_CAME}, requests_unrecorded=left_out
        )
