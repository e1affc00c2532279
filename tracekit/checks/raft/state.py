"""Reconstructs every Raft server's term, role, vote and commit index after every event.

The rules need a server's full state, but a log line usually mentions only what changed, and some
changes are not logged at all. So each value is carried forward from the last event that recorded
it, until Raft itself says that it can no longer hold::

    event at n1                     term   role        vote   commit index
    campaigns in term 2, votes n1   2      candidate   n1     ?
    becomes leader                  2      leader      n1     ?
    commits 5                       2      leader      n1     5
    records term 3                  3      follower    ?      5
    restarts                        3      follower    ?      ?

No line says that n1 stepped down. But carrying its role and vote into term 3 would invent a second
leader and a second vote in that term. Likewise, keeping the commit index across the restart would
make it seem to go backward later. These inferences only fill in what an event leaves out, so a
server that records a wrong state is still caught. What cannot be inferred is unknown, shown as ?
above and stored as -1.

Each variable is an array by *position* (`at`), the index of an event with each server's events
adjacent and in order (see `Timeline`). A run is *described* if it is read with line templates, so
that whole sorts of lines may be missing. A large run is checked in *parts*, and its *sample* is a
few rows that show who records what.

Read `ServerStates.term`, `role` and `vote` first. `leaders` and `applied` list who led each term
and who applied what. The replicated logs are rebuilt in `logs`.
"""

import re
from collections import defaultdict
from collections.abc import Callable
from functools import cached_property, lru_cache
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, isin, union, unique
from tracekit.base.immutable import immutable
from tracekit.base.packed import packed_property
from tracekit.base.statements import Statement, Why
from tracekit.checks.rules.answers import Answers, unless
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.timeline import Timeline
from tracekit.english.absence import find_nobodies
from tracekit.execution import Execution
from tracekit.trace.columns import Column, ListColumn
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace
from tracekit.trace.values.raft_entries import first_terms
from tracekit.vocabulary.raft import INDEXES

NOBODY = NO_ROLE = -2
"""The process has certainly not voted; the recorded role does not exist in Raft."""
FOLLOWER, PRE_CANDIDATE, CANDIDATE, LEADER, LEARNER = range(5)
ROLES = {
    "follower": FOLLOWER,
    "pre-candidate": PRE_CANDIDATE,
    "candidate": CANDIDATE,
    "leader": LEADER,
    "learner": LEARNER,
}
ROLE_EVENTS = {
    "raft.become_follower": FOLLOWER,
    "raft.become_pre_candidate": PRE_CANDIDATE,
    "raft.become_candidate": CANDIDATE,
    "raft.become_leader": LEADER,
}
STATE = ("raft.term", "raft.role", "raft.vote", "raft.commit", "raft.last_index", "raft.last_term", "raft.log_from",
         "raft.apply_index", "raft.voters", "raft.leader")  # fmt: skip
"""Fields that only a Raft server records."""
CARRY_ENTRIES = ("raft.append_entries", "raft.install_snapshot")
"""Messages that change the log of their receiver."""
REQUESTS = ("raft.request_vote", "raft.pre_vote", *CARRY_ENTRIES)
MESSAGES = (*REQUESTS, *(f"{name}_response" for name in REQUESTS), "raft.timeout_now")
"""Messages that only Raft servers exchange."""


def occurs(fields: tuple[str, ...], event: str) -> Callable[[Execution], bool]:
    """A test for whether a trace has one of these fields, or an event with the prefix `event`."""
    return lambda execution: (
        any(name in execution.trace.columns for name in fields)
        or any(name.startswith(event) for name in execution.trace.names)
    )


@immutable
class Leaders(Facts):
    """Events at which a process is first seen to lead a term.

    Attributes
    ----------
    won: whether it was seen in another role before, so that it won the election at this event.
    stated: whether the event itself says that the process leads, and in which term.
    """

    group: Int64
    process: Int64
    term: Int64
    won: Bool
    stated: Bool


@immutable
class Applied(Facts):
    """Entries applied to the state machine, or known to be committed.

    Only the latter have an `entry` of `Logs`.
    """

    group: Int64
    index: Int64
    term: Int64
    command: Int64
    entry: Int64


class ServerStates(Timeline):
    """Each server's state by position. A value that an event does not record is unchanged.

    A crash ends the role, and a restart makes a follower. Both forget the commit index, which
    Raft keeps only in memory. The term, the vote and the log survive.

    The trace may hold several groups, each in a section of its own. Facts that are compared across
    servers therefore have the column `group`.
    """

    names_from = ("raft.vote", "raft.leader", "peer", "raft.voters", "raft.voters_outgoing")
    keeps_stale_logs = False
    """Whether a log counts as recorded even where unrecorded entries may have replaced it."""

    @cached_property
    def names(self) -> tuple[str, ...]:
        """`Timeline.names`, followed by the voters that only log entries name."""
        listed = (
            name
            for text in self.distinct("raft.entry_configurations")
            for name in text.replace("/", " ").split()
        )
        elsewhere = self.sample.names if self.sample else ()
        return tuple(dict.fromkeys((*super().names, *listed, *elsewhere)))

    @cached_property
    def sample(self) -> ServerStates | None:
        """In a part of a larger run, the view of the run's sample.

        It shows who records what, and not any state.
        """
        whole = self.trace.whole
        return None if whole.process is self.trace.process else _view_of_sample(whole)

    def distinct(self, column: str) -> list[str]:
        """`Timeline.distinct`, in the whole run."""
        return list(
            dict.fromkeys(
                (*super().distinct(column), *(self.sample.distinct(column) if self.sample else ()))
            )
        )

    def shows_in_run(self, events: Callable[[ServerStates], Bool]) -> Bool:
        """Shape (names,): which processes have one of these events, in any part of the run."""
        shows = self.shows(events(self))
        sample = self.sample
        if not sample:
            return shows
        return shows | self.among({sample.names[p] for p in unique(sample.process[events(sample)])})

    def records_in_run(self, events: Callable[[ServerStates], Bool]) -> Bool:
        """`AssumedWhole.records`, with the events of the whole run."""
        shows = self.shows_in_run(events)
        if self.gaps.declared_all and self.sections.agree(
            self.count_by_section(np.flatnonzero(shows)) > 0
        ):
            shows = shows | self.among(self.gaps.declared_all)
        return self.assumed_whole.intact & shows

    def unless_deferred(self, at: Int64, answers: Answers) -> Answers:
        """Turns NO into MAYBE at events that another part judges, as their past is not all here."""
        deferred = self.execution.deferred
        return answers if deferred is None else unless(deferred[self.rows[at]], answers)

    @property
    def shift(self) -> int:
        """What `numbers` adds to each index, so that the first entry is 1 as in the paper."""
        return int(self.trace.run.marks.counts_from_zero)

    def numbers(self, column: str) -> Int64:
        """`Timeline.numbers`, with indexes that count from 1."""
        numbers = super().numbers(column)
        if not self.shift or column not in (*INDEXES, "smr.index"):
            return numbers
        if column == "raft.commit" and self._commit_starts_at_zero:
            numbers = np.where(numbers == 0, -1, numbers)
        shifted: Int64 = numbers + self.present(column)
        return shifted

    @cached_property
    def _commit_starts_at_zero(self) -> bool:
        """In a run that counts entries from 0, whether commit index 0 may mean "nothing yet".

        It does if a leader had that commit index before it created its first entry.
        """
        start = super().numbers("raft.log_from")
        has_entries = self.running_max(start) >= 0
        early = np.flatnonzero((super().numbers("raft.commit") == 0) & ~has_entries)
        writes = self.next_event(start >= 0, early)
        return bool(self.named("raft.propose")[writes[writes >= 0]].any())

    def shown(self, index: int | np.integer[Any]) -> int:
        """An index as the run itself counts it. Every sentence and fact uses this."""
        return int(index) - self.shift

    def integer_type(self, column: str) -> type[Any]:
        """The narrowest type that the run allows for terms, indexes and codes.

        Raft keeps some twenty arrays of them.
        """
        if column == "raft.role":
            return np.int8
        return self.narrow if column == "peer" or column.startswith("raft.") else np.int64

    @cached_property
    def narrow(self) -> type[Any]:
        """The integer type that holds every term, index and position, and the sum of any two."""
        largest: float = len(self.rows)
        for name, column in self.trace.columns.items():
            data = column.items if isinstance(column, ListColumn) else column
            if name.startswith("raft.") and isinstance(data, Column) and len(data):
                largest = max(largest, len(data), data.magnitude())
        return np.int32 if largest < 2**29 else np.int64

    @cached_property
    def restart(self) -> Bool:
        """Where a process starts again."""
        restart: Bool = (
            self.kind(Kind.RESTART)
            | self.named("raft.restart")
            | (self.named("raft.init") & ~self.first)
        )
        return restart

    @cached_property
    def crash(self) -> Bool:
        """Where a process stops."""
        crash: Bool = self.kind(Kind.CRASH) | self.named("raft.crash")
        return crash

    @packed_property
    def term(self) -> Int64:
        """The current term.

        It becomes unknown when a process campaigns or leads without saying in which term, unless it
        was already a candidate in the known one. A follower of a term never leads it.
        """
        recorded = self.numbers("raft.term")
        role = self._recorded_role
        term = self.carry_forward(recorded, recorded >= 0)
        role_before = self.before(self.carry_forward(role, role >= 0))
        stays_in_term = (role_before == LEADER) | (
            (role_before == CANDIDATE) & (self._received_terms <= term)
        )
        enters_unknown_term = isin(role, (CANDIDATE, LEADER)) & (recorded < 0) & ~stays_in_term
        return self.carry_forward(
            np.where(enters_unknown_term, -1, recorded), enters_unknown_term | (recorded >= 0)
        )

    @packed_property
    def _received_terms(self) -> Int64:
        """The highest term that the process has seen in a message so far; -1 if none."""
        # A pre-vote may name a term that nobody has entered yet.
        announced = self.kind(Kind.RECEIVE) & ~self.named("raft.pre_vote", "raft.pre_vote_response")
        return self.running_max(np.where(announced, self.numbers("raft.message_term"), -1))

    @packed_property
    def commit(self) -> Int64:
        """The commit index."""
        commit = self.numbers("raft.commit")
        return self.carry_forward(
            np.where(self.crash, -1, commit), (commit != -1) | self.restart | self.crash
        )

    @packed_property
    def known_commit(self) -> Int64:
        """The commit index, raised to cover what the process applied or announced to followers."""
        announced = np.where(self.kind(Kind.SEND), self.numbers("raft.message_commit"), -1)
        return np.maximum(
            self.commit, self.running_max(np.maximum(self.numbers("raft.apply_index"), announced))
        )

    @cached_property
    def records_commits(self) -> Bool:
        """By position, whether the recorded commit index is all that the process knew.

        That is so if the event states it, or if the process records rises of it in the same role.
        The role matters because leaders learn of commits in different events than followers do.
        """
        rises = (self.commit > self.before(self.commit)) & ~self.first
        records = [
            self.assumed_whole.records(rises & role)[self.process]
            for role in (self.leads, ~self.leads)
        ]
        return self.present("raft.commit") | np.where(self.leads, *records)

    @cached_property
    def records_learned_commits(self) -> Bool:
        """By position, whether what the server learned to be committed as a follower is recorded.

        Servers log alike, so the commit of any follower in the group shows that.
        """
        follows = self.shows_in_run(lambda raft: raft.named("raft.commit") & ~raft.leads)
        in_group = self.count_by_section(np.flatnonzero(follows)) > 0
        records: Bool = (in_group[self.section_of_name] & self.assumed_whole.intact)[self.process]
        return records

    @packed_property
    def vote(self) -> Int64:
        """Whom the process voted for in its term, or `NOBODY`. A new term makes it unknown."""
        nobodies = dict.fromkeys(self.nobodies("raft.vote"), NOBODY)
        codes = self.codes | self._numbers_of_candidates() | nobodies
        vote = self.texts("raft.vote", codes.__getitem__)
        return self.carry_forward(vote, (vote != -1) | (self.term != self.before(self.term)))

    def _numbers_of_candidates(self) -> dict[str, int]:
        """The server that a bare number means, since one log may vote for both ``S2`` and ``2``."""
        processes = {*self.trace.processes, *self.trace.whole.processes}
        servers = defaultdict(list)
        for name in processes.intersection(self.distinct("raft.vote")):
            own_name = self.sections.own_name(name)
            if numbered := re.fullmatch(r"\D+(\d+)", own_name):
                servers[name.removesuffix(own_name) + numbered[1]].append(name)
        return {
            number: self.codes[names[0]]
            for number, names in servers.items()
            if len(names) == 1 and number not in processes
        }

    def nobodies(self, column: str) -> set[str]:
        """The strings in a column of names that mean no server, such as ``-1``."""
        own_name = self.sections.own_name
        names = self.distinct(column)
        processes = set(map(own_name, (*self.trace.processes, *self.trace.whole.processes)))
        nobodies = find_nobodies(set(map(own_name, names)), processes)
        return {"", *(name for name in names if own_name(name) in nobodies)}

    @cached_property
    def _role_field(self) -> Int64:
        return self.texts("raft.role", lambda role: ROLES.get(role.lower(), NO_ROLE))

    @cached_property
    def _recorded_role(self) -> Int64:
        """The role from the field, else from the event's name; -1 if neither says."""
        recorded = self._role_field
        for name, role in ROLE_EVENTS.items():
            recorded = np.where(self.named(name) & (recorded < 0), role, recorded)
        return recorded

    @property
    def states_role(self) -> Bool:
        """Which events say themselves what the role is."""
        return self._recorded_role >= 0

    @cached_property
    def role(self) -> Int64:
        """The last recorded role.

        A leader that enters another term has stepped down, even without a record of it. So has a
        candidate that enters a later term by voting for another server.
        """
        recorded = np.where(self.crash, NO_ROLE, self._recorded_role)
        recorded = np.where(self.restart & (recorded == -1), FOLLOWER, recorded)
        recorded[self._find_concessions(recorded)] = FOLLOWER
        role = self.carry_forward(recorded, recorded != -1)
        term_of_role = self.carry_forward(self.term, recorded != -1)
        return np.where(
            (role == LEADER) & (term_of_role != self.term), FOLLOWER, np.maximum(role, -1)
        )

    def _find_concessions(self, recorded_role: Int64) -> Int64:
        """Where a candidate enters a later term with a vote for another server, or for nobody."""
        at = np.flatnonzero(self.present("raft.vote") & (recorded_role == -1) & ~self.first)
        if not len(at):
            return at
        term = self.term
        is_candidate = self.carry_forward(recorded_role, recorded_role != -1)[at] == CANDIDATE
        enters_term = (term[at] > term[at - 1]) & (term[at - 1] >= 0)
        concessions: Int64 = at[is_candidate & enters_term & (self.vote[at] != self.process[at])]
        return concessions

    @property
    def has_learners(self) -> bool:
        """Whether some process receives every entry but does not vote."""
        return self.sections.any(self.role == LEARNER)

    @cached_property
    def campaigns(self) -> Bool:
        """Whether the process is a candidate or the leader."""
        return isin(self.role, (CANDIDATE, LEADER))

    @cached_property
    def leads(self) -> Bool:
        """Whether the process leads a known term."""
        leads: Bool = (self.role == LEADER) & (self.term >= 0)
        return leads

    @cached_property
    def leads_unknown_term(self) -> Int64:
        """The positions at which a process becomes leader of a term that is not known."""
        return np.flatnonzero(
            (self.role == LEADER) & (self.before(self.role) != LEADER) & (self.term < 0)
        )

    @cached_property
    def still_leads(self) -> Bool:
        """Whether the process leads the same term before and after the event."""
        same_term = self.before(self.term) == self.term
        leads: Bool = self.leads & (self.before(self.role) == LEADER) & same_term & ~self.restart
        return leads

    @property
    def highest_seen(self) -> Int64:
        """The highest term that the process has recorded or received.

        Some recorders omit that it adopted a term.
        """
        return np.maximum(self.running_max(self.term), self._received_terms)

    @cached_property
    def members(self) -> Int64:
        """The processes that run Raft, including those known only from others' messages."""
        runs: Bool = np.logical_or.reduce(
            [self.named(*ROLE_EVENTS), *(self.present(name) for name in STATE)]
        )
        peers = self.peer[self.named(*MESSAGES)]
        elsewhere = (
            [self.codes[self.sample.names[p]] for p in self.sample.members] if self.sample else []
        )
        return union(self.process[runs], concat(peers[peers >= 0], np.array(elsewhere, np.int64)))

    # Facts

    @cached_property
    def leaders(self) -> Leaders:
        """The first event at which each server is seen to lead each of its terms."""
        at = np.flatnonzero(self.leads & ~self.still_leads)
        won = (self.before(self.role) != -1) & ~self.restart
        stated = (self._recorded_role == LEADER) & (self.numbers("raft.term") >= 0)
        leaders = Leaders(
            at, self.sections.of(at), self.process[at], self.term[at], won[at], stated[at]
        )
        return leaders.first("process", "term")

    @cached_property
    def applied(self) -> Applied:
        """The applied entries, in file order."""
        index = self.numbers("raft.apply_index")
        command = self.texts("raft.apply_digest")
        at = np.flatnonzero(index >= 0)
        term = self.numbers("raft.apply_term")
        return self.in_file_order(
            Applied(
                at, self.sections.of(at), index[at], term[at], command[at], np.full(len(at), -1)
            )
        )

    @cached_property
    def appliers(self) -> int:
        """How many processes of the run record what they apply."""
        applies = self.shows_in_run(lambda raft: raft.numbers("raft.apply_index") >= 0)
        return int(self.sections.agree(self.count_by_section(np.flatnonzero(applies))))

    @cached_property
    def shows_more_by_commits(self) -> bool:
        """Whether servers record their whole state, or some record commits but nothing they apply."""
        commits = self.shows_in_run(lambda raft: raft.numbers("raft.commit") >= 1)
        applies = self.shows_in_run(lambda raft: raft.present("raft.apply_index"))
        return "raft.observed" in self.trace or bool((commits & ~applies).any())

    def place(self, at: int) -> str:
        """An event's file and line, or else its name."""
        return self.trace.source(int(self.rows[at])) or self.event(at)

    def took_lead(self, at: int) -> list[int]:
        """Where the process that leads at `at` was first seen to lead that term."""
        is_own_term = (self.leaders.process == self.process[at]) & (
            self.leaders.term == self.term[at]
        )
        return [int(p) for p in self.leaders.at[is_own_term]]

    # Limits of the recording

    @property
    def may_follow_messages(self) -> bool:
        """Whether quorums may be judged by messages. Templates seldom describe all of them."""
        if not self.logging.omits_events:
            return True
        return self.gaps.declared_complete and self.execution.messages.identified

    def may_have_restarted(self, at: Int64) -> Bool:
        """Whether the process may have restarted before each event without a record of it.

        It may have if it applies entries again afterward, or if it never records its starts and the
        user has not declared the run complete.
        """
        records_starts = self.records_in_run(_signs_of_restarts)
        would_record_restart = (records_starts | self.among(self.gaps.declared_all))[
            self.process[at]
        ]

        # Find the process's nearest events on each side that apply an entry.
        applied = self.numbers("raft.apply_index")
        applies = concat(np.flatnonzero(applied >= 0), len(applied) - 1)
        position = np.searchsorted(applies[:-1], at)
        last = applies[position - 1]
        following = applies[position]
        is_between_applies = (
            (last < at) & (at < following) & (self.process[last] == self.process[following])
        )
        replays = (
            is_between_applies & (applied[following] >= 0) & (applied[following] <= applied[last])
        )
        # A snapshot is not a replay.
        restarted: Bool = ~would_record_restart | (
            replays & (self.numbers("raft.snapshot_index")[at] < 0)
        )
        return restarted

    def unreadable(self, *needs: str) -> tuple[Statement, ...]:
        """Reports roles that Raft does not have, and indexes below 1."""
        return tuple(reason for name, reason in self._unreadable.items() if name in needs)

    @cached_property
    def _unreadable(self) -> dict[str, Statement]:
        """By field, why its values cannot be used."""
        start = self.numbers("raft.log_from")
        if self.logging.is_free_form and not self.shift:
            start[(start == 0) & (first_terms(self.trace)[self.rows] == 0)] = -1  # A placeholder.
        reasons = {}
        for name, odd, why in (
            ("raft.role", self._role_field == NO_ROLE, f", which is not one of {', '.join(ROLES)}"),
            (
                "raft.log_from",
                (start < 1) & (start != -1),
                f", but the first entry has index {self.shown(1)}",
            ),
        ):
            if odd.any():
                at = int(np.argmax(odd))
                sentence = f"{name} is {self.value(name, at)!r} at {self.event(at)}{why}"
                reasons[name] = Statement(Why.FIELD_MISSING, sentence, excusable=False)
        if self.logging.is_free_form and (start == 0).any() and start.min() >= -1:
            sentence = f"only the entries from {self.shown(1)} on are compared"
            reasons["raft.log_from"] = Statement(Why.FIELD_MISSING, sentence, undescribed=True)
        return reasons


def _signs_of_restarts(raft: ServerStates) -> Bool:
    """The events which show that their process would record a restart."""
    if raft.logging.omits_events:  # The first start may have a template of its own.
        return (raft.restart & (raft.before(raft.running_max(raft.commit)) >= 0)) | raft.crash
    return raft.restart | raft.crash | raft.named("raft.init")


@lru_cache(maxsize=1)
def _view_of_sample(sample: Trace) -> ServerStates:
    """The states of a run's sample. They are cached because all parts of the run share them."""
    return ServerStates(Execution(sample))
