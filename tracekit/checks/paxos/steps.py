"""The steps of Paxos proposers, acceptors and learners, and which processes record which steps."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.base.words import count, listed
from tracekit.checks.paxos.ballots import Ballots
from tracekit.checks.rules.facts import NOT_KNOWN, Facts
from tracekit.checks.rules.fields import missing_fields
from tracekit.checks.rules.past import Past
from tracekit.checks.rules.picture_table import PictureTable
from tracekit.checks.rules.timeline import Timeline
from tracekit.english.absence import NIL_WORDS
from tracekit.execution import Execution
from tracekit.trace.schema import Kind

ALL = NOT_KNOWN
"""In place of an instance: all instances, as in one promise for a whole log."""
MISSING = ALL - 1
"""In place of an instance: the event does not name its instance."""

FIELDS = ("instance", "ballot", "value", "promised", "accepted_ballot", "accepted_value", "last_ballot", "last_value",
          "acceptors")  # fmt: skip
NAME_ACCEPTORS = "name the acceptors with --line '* => acceptors=A,B,C'"
MAX_PICTURED = 500
"""The most steps of one sort that a picture shows."""
OF_ONE_INSTANCE = ("paxos.accept", "paxos.accepted", "paxos.learn", "paxos.chosen")
"""Events that are always about a single instance. Those of phase 1 may be about all."""


@immutable
class PaxosSteps(Facts):
    """Steps of one sort, such as promising a ballot, accepting a proposal or learning a value.

    Attributes
    ----------
    process: who took the step. At the receipt of a message, that is the sender.
    instance: a code, or `ALL`.
    ballot: a code that sorts like the proposal number.
    value: a code.
    """

    process: Int64
    instance: Int64
    ballot: Int64
    value: Int64


@immutable
class Acceptors:
    """The acceptors. A majority of them is a quorum.

    Attributes
    ----------
    members: the codes of those that are known by name.
    unnamed: how many more there are.
    declared: whether the run says who they are, or how many. If not, there may be more.
    reason: why they are not known, or None.
    """

    members: Int64
    unnamed: int
    declared: bool
    reason: Statement | None = None

    @property
    def count(self) -> int:
        """How many acceptors there are."""
        return len(self.members) + self.unnamed

    @property
    def majority(self) -> int:
        """The size of a quorum."""
        return self.count // 2 + 1

    @property
    def blocking(self) -> int:
        """The size of the smallest set that intersects every quorum."""
        return self.count - self.majority + 1

    @property
    def rests_on(self) -> tuple[Statement, ...]:
        """The assumptions about who the acceptors are."""
        if self.declared or not len(self.members):
            return ()
        who = f"the {len(self.members)} processes that promise, accept or receive"
        if len(self.members) == 1:
            who = "the one process that promises, accepts or receives"
        return (Statement(Assumed.MEMBERS, f"acceptors: {who} such requests (assumed)"),)


class Paxos(Timeline):
    """The steps that the events of a run show."""

    names_from = ("peer", "paxos.acceptors")

    def __init__(self, execution: Execution) -> None:
        super().__init__(execution)
        self._codes: dict[str, int] = {}
        self.proposed = self._values("value")
        self.ballots = Ballots(self.trace)
        self.ballot = self.ballots.read("paxos.ballot", self.rows)

    def _values(self, name: str) -> Int64:
        """A column of values, in codes that all such columns share."""
        return self.values(
            f"paxos.{name}", lambda text: self._codes.setdefault(text, len(self._codes))
        )

    def value_name(self, code: int | np.integer[Any]) -> str:
        """The value that a code stands for."""
        return list(self._codes)[int(code)]

    @property
    def promised(self) -> Int64:
        """By position, the ballot that the acceptor has promised."""
        return self.ballots.read("paxos.promised", self.rows)

    @property
    def accepted_ballot(self) -> Int64:
        """By position, the ballot that the acceptor accepted last."""
        return self.ballots.read("paxos.accepted_ballot", self.rows)

    def picture(
        self, positions: Sequence[int], facts: Mapping[str, Any]
    ) -> Mapping[str, Any] | None:
        """Ballot by ballot, what was proposed, and what each acceptor promised and accepted."""
        table = PictureTable(self, positions)
        instance = int(self.instance[positions[-1]])
        sorts = (
            (self.proposals, "proposes", "proposal"),
            (self.promises, "promises", ""),
            (self.acceptances, "accepts", ""),
            (self.learned, "learns", ""),
        )
        ballots: list[int] = []
        for steps, verb, row in sorts:
            here = steps[isin(steps.instance, (instance, ALL)) & (steps.ballot >= 0)]
            here = here.first("process", "ballot", "value").by("ballot", "process")[:MAX_PICTURED]
            ballots += here.ballot.tolist()
            for at, process, ballot, value in zip(
                here.at, here.process, here.ballot, here.value, strict=True
            ):
                what = "" if value < 0 or verb == "promises" else f" {self.value_name(value)}"
                text = what.strip() if row else verb + what
                column = f"ballot {self.ballots.show(ballot)}"
                table.add(at, row or self.names[process], column, text, value=what or None)

        note = (
            "A value is chosen once a majority accepts it in one ballot. "
            "Later ballots must propose that value."
        )
        columns = [f"ballot {self.ballots.show(b)}" for b in sorted(ballots)]
        return table.picture(
            "What was proposed, promised and accepted in each ballot", columns, note
        )

    # What events are about

    @cached_property
    def actor(self) -> Int64:
        """Whose step each event shows, which at a receipt is the sender; -1 if unknown."""
        nobody = self.named("paxos.prepare", "paxos.accept") & ~self.kind(Kind.SEND, Kind.RECEIVE)
        return np.where(
            nobody, NOT_KNOWN, np.where(self.kind(Kind.RECEIVE), self.peer, self.process)
        )

    @cached_property
    def instance(self) -> Int64:
        """By position, the code of the instance; `ALL` or `MISSING` if the event names none.

        An event is about all instances only if its process names instances elsewhere, or if a
        process that does so also omits the instance for the same ballot.
        """
        codes = self.values("paxos.instance")
        if self.gaps.field_skipped("paxos.instance"):
            return np.where(codes >= 0, codes, MISSING)
        if (codes < 0).all() and not self.by_column:
            return np.zeros_like(codes)
        promised = self.promised
        ballot = np.where(promised >= 0, promised, self.ballot)
        for_all = (codes < 0) & (ballot >= 0) & ~self.named(*OF_ONE_INSTANCE)
        names_instances = self.in_run(lambda run: run.shows(run.values("paxos.instance") >= 0))
        names_some = names_instances[self.process]
        for_all &= names_some | isin(ballot, ballot[for_all & names_some])
        return np.where(codes >= 0, codes, np.where(for_all, ALL, MISSING))

    @cached_property
    def _usable(self) -> Bool:
        """The events that can be used.

        A field of the wrong type rules out all: 17 and 17.0 would be two values.
        """
        return ~self.kind(Kind.FAULT) & (not self._unreadable)

    def unreadable(self, *needs: str) -> tuple[Statement, ...]:
        """Reports fields of the wrong type."""
        return self._unreadable

    @cached_property
    def _unreadable(self) -> tuple[Statement, ...]:
        columns = (f"paxos.{name}" for name in FIELDS)
        return self.ballots.unreadable + missing_fields(
            self.execution, *(column for column in columns if self.present(column).any())
        )

    # Steps

    def _steps(self, events: Bool, who: Int64, ballot: Int64, value: Int64) -> PaxosSteps:
        at = np.flatnonzero(events & self._usable & (self.instance > MISSING))
        return PaxosSteps(at, who[at], self.instance[at], ballot[at], value[at])

    def _announced(self, name: str, state: Int64) -> PaxosSteps:
        """The steps shown by events with this name, at both ends of a message.

        Steps that the local state shows are left out.
        """
        events = self.named(name) & (self.ballot >= 0) & (self.actor >= 0)
        return self._steps(
            events & (self.kind(Kind.RECEIVE) | (state < 0)), self.actor, self.ballot, self.proposed
        )

    @cached_property
    def promises(self) -> PaxosSteps:
        """Promises, as shown by acceptor state or by messages."""
        promised = self.promised
        state = self._steps(promised >= 0, self.process, promised, self.proposed)
        return state + self._announced("paxos.promise", promised)

    @cached_property
    def accepted_states(self) -> PaxosSteps:
        """Acceptances, as shown by acceptor state."""
        ballot = self.accepted_ballot
        steps = self._steps(ballot >= 0, self.process, ballot, self._values("accepted_value"))
        return steps[steps.instance >= 0]

    @cached_property
    def accepted_messages(self) -> PaxosSteps:
        """Acceptances that an acceptor announces, to others or to itself."""
        steps = self._announced("paxos.accepted", self.accepted_ballot)
        return steps[steps.instance >= 0]

    @cached_property
    def acceptances(self) -> PaxosSteps:
        """All acceptances, as shown by state, by messages, and by reports in promises.

        One without a value gets the value of its ballot, if that is known.
        """
        last = self.ballots.read("paxos.last_ballot", self.rows)
        reports = self.named("paxos.promise") & (last >= 0) & (self.actor >= 0)
        reported = self._steps(reports, self.actor, last, self._values("last_value"))
        if self.logging.is_free_form:
            reported = reported[~self._may_be_initial(reported)]
        steps = self.accepted_states + self.accepted_messages + reported[reported.instance >= 0]
        lacking = np.flatnonzero(steps.value < 0)
        if not len(lacking):
            return steps
        ballots = (self.requests + steps[steps.value >= 0]).per("instance", "ballot")
        known = ballots.where(~ballots.differ("value")).facts.first("instance", "ballot")
        which, known_row = steps[lacking].join(known, "instance", "ballot")
        value = steps.value.copy()
        value[lacking[which]] = known.value[known_row]
        return replace(steps, value=value)

    def _may_be_initial(self, reports: PaxosSteps) -> Bool:
        """Which reports may only print the variables of an acceptor that has accepted nothing."""
        nils = [code for text, code in self._codes.items() if text.strip("<>").lower() in NIL_WORDS]
        is_initial: Bool = self.ballots.round_of(reports.ballot) == 0
        return is_initial | isin(reports.value, [NOT_KNOWN, *nils])

    @cached_property
    def requests(self) -> PaxosSteps:
        """Accept requests, sends before receives. The proposer may be unknown."""
        steps = self._steps(self.named("paxos.accept"), self.actor, self.ballot, self.proposed)
        steps = steps[(steps.instance >= 0) & (steps.ballot >= 0) & (steps.value >= 0)]
        return steps[order_by(self.kind(Kind.RECEIVE)[steps.at])]

    @cached_property
    def proposals(self) -> PaxosSteps:
        """Each proposal once: where it is sent, or else received, or else accepted."""
        key = ("instance", "ballot", "value")
        accepted = self.acceptances[self.acceptances.value >= 0]
        return (self.requests.first(*key) + accepted.first(*key)).first(*key)

    @cached_property
    def values_used(self) -> PaxosSteps:
        """Each value that is proposed or learned in an instance, once."""
        return (self.proposals + self.learned.first("instance", "value")).first("instance", "value")

    @cached_property
    def disputed(self) -> Bool:
        """By instance, whether it has several values.

        Most rules can skip the instances that do not.
        """
        instances = self.values_used.per("instance")
        disputed = np.zeros(int(self.instance.max(initial=0)) + 1, np.bool_)
        disputed[instances.facts.instance[instances.bounds[:-1][instances.differ("value")]]] = True
        return disputed

    @cached_property
    def begun(self) -> PaxosSteps:
        """Started ballots and prepare requests."""
        events = (
            self.named("paxos.start_ballot", "paxos.prepare")
            & (self.ballot >= 0)
            & (self.actor >= 0)
        )
        return self._steps(events, self.actor, self.ballot, self.proposed)

    @cached_property
    def learned(self) -> PaxosSteps:
        """Values that are learned, or announced as chosen."""
        events = (
            self.named("paxos.learn", "paxos.chosen") & (self.proposed >= 0) & (self.actor >= 0)
        )
        steps = self._steps(events, self.actor, self.ballot, self.proposed)
        return steps[steps.instance >= 0]

    @cached_property
    def submitted(self) -> PaxosSteps:
        """Values submitted for one instance, or for any."""
        at = np.flatnonzero(self.named("paxos.submit") & self._usable & (self.proposed >= 0))
        instance = np.maximum(self.instance[at], ALL)
        return PaxosSteps(at, self.process[at], instance, self.ballot[at], self.proposed[at])

    def own(self, steps: PaxosSteps) -> PaxosSteps:
        """The steps that are recorded by the process that took them."""
        return steps[self.process[steps.at] == steps.process]

    def incomplete(self, *names: str) -> tuple[Statement, ...]:
        """One reason for each essential field that some event with one of these names lacks."""
        events = self.named(*names) & self._usable
        needs_instance = ~self.named("paxos.submit")
        needs_ballot = ~self.named("paxos.learn", "paxos.submit", "paxos.chosen")
        needs_value = self.named("paxos.accept", "paxos.learn", "paxos.submit")
        lacking = {
            "paxos.instance": events & needs_instance & (self.instance == MISSING),
            "paxos.ballot": events & needs_ballot & (self.ballot < 0),
            "paxos.value": events & needs_value & (self.proposed < 0),
        }
        return tuple(
            Statement(Why.FIELD_MISSING, f"{field} is missing at {self._name_events(where)}")
            for field, where in lacking.items()
            if where.any()
        )

    def _name_events(self, events: Bool) -> str:
        """Names some events: ``n2:14 and 3 more events``."""
        at = np.flatnonzero(events)
        first = self.event(at[np.argmin(self.rows[at])])
        return first + (f" and {count(len(at) - 1, 'more event')}" if len(at) > 1 else "")

    @cached_property
    def missing_values(self) -> tuple[Statement, ...]:
        """A reason if some acceptance has no known value."""
        lacking = self.acceptances.at[self.acceptances.value < 0]
        if not len(lacking):
            return ()
        events = self._name_events(isin(np.arange(len(self.rows)), lacking))
        missing = f"the accepted value is missing at {events} (paxos.value)"
        return (Statement(Why.FIELD_MISSING, missing),)

    # Descriptions

    def order_witness(self, events: list[tuple[Any, str]]) -> list[tuple[Any, str]]:
        """Reorders a witness so that its last event does not happen before any of the others.

        The rules order steps by ballot, which need not be the order in which they were taken.
        """
        last = events[-1]
        for event in events:
            if self.execution.happens_before.precedes(self.rows[last[0]], self.rows[event[0]]):
                last = event
        return [*(event for event in events if event is not last), last]

    def listed_names(self, processes: Int64) -> str:
        """Lists processes: ``n1, n2 and n3``. Empty if there are none."""
        return listed([self.names[process] for process in processes]) if len(processes) else ""

    def where(self, steps: PaxosSteps) -> str:
        """The phrase `` in instance 3``; empty if there is only one instance, or all are meant."""
        name = self._instance_name(steps)
        return f" in instance {name}" if name else ""

    def about(self, steps: PaxosSteps) -> dict[str, str]:
        """The instance, as a fact of a violation."""
        name = self._instance_name(steps)
        return {"instance": name} if name else {}

    def _instance_name(self, steps: PaxosSteps) -> str:
        known = self.present("paxos.instance")[steps.at[0]] and steps.instance[0] >= 0
        return str(self.value("paxos.instance", steps.at[0])) if known else ""

    # Acceptors

    @cached_property
    def acceptors(self) -> Acceptors:
        """The acceptors that the run names, or else those that its steps show.

        The latter are those that promise, accept or are asked to, padded to the run's `n`.
        """
        lists = [] if self._unreadable else self.groups("paxos.acceptors")[1]
        if lists:
            members = np.array(lists[0][0], np.int64)
            reason = None
            if len(lists) > 1:
                reason = Statement(Why.CONTRADICTORY, "paxos.acceptors is not the same everywhere")
            elif not len(members):
                reason = Statement(Why.UNDECLARED, "paxos.acceptors is empty")
            return Acceptors(members, unnamed=0, declared=True, reason=reason)

        members = np.flatnonzero(self.in_run(Paxos._acting))
        declared_count = self.trace.run.n
        unnamed = max((declared_count or 0) - len(members), 0)
        return Acceptors(members, unnamed, declared=declared_count is not None)

    def _acting(self) -> Bool:
        asked = (
            self.named("paxos.prepare", "paxos.accept") & self.kind(Kind.SEND) & (self.peer >= 0)
        )
        return self.any_of(self.promises.process, self.acceptances.process, self.peer[asked])

    def any_of(self, *processes: Int64) -> Bool:
        """Shape (names,): which processes are among these."""
        return isin(np.arange(len(self.names)), np.concatenate(processes))

    # Which processes would have recorded a step

    @cached_property
    def known(self) -> Past:
        """What a process could know before an event."""
        return Past(self, unique(self.process), {}, messages_only=True)

    def happened(self, first: Int64, second: Int64) -> Bool:
        """Whether each event of `first` is or precedes its counterpart, even without a message."""
        if not len(self.time_rank):
            return self.known.precedes(first, second)
        before: Bool = self.time_rank[first] <= self.time_rank[second]
        return before

    @cached_property
    def starts(self) -> Bool:
        """Shape (names,): processes that record their start, or leave out nothing."""
        return self.starts_with("paxos.init", "smr.init") | self.among(self.gaps.declared_all)

    def records_until(self, at: Int64, records: Bool) -> Bool:
        """Shape (events, names): the processes that recorded every event of a sort.

        Only the events that came before each given event count.

        Such a log has its start (paxos.init) and continues past the event, so nothing relevant was
        cut.

        records: shape (names,): the processes that are known to record that sort.
        """
        ends = np.maximum(self.execution.program_order.starts[1:] - 1, 0)
        reaches = np.zeros((len(at), len(self.names)), np.bool_)
        goes_on = self.happened(np.repeat(at, len(ends)), np.tile(ends, len(at)))
        reaches[:, : len(ends)] = goes_on.reshape(len(at), len(ends))
        reaches |= self.among(self.gaps.declared_all) & self.assumed_whole.processes
        return reaches & records & self.starts

    def records_requested_steps(
        self, steps: PaxosSteps, request: str, answer: str, asked: PaxosSteps
    ) -> Bool:
        """Shape (names,): the acceptors that record the steps that others request.

        Each has a step at the receipt of a request, at the response to one, or for another
        process's ballot.
        """
        steps = self.own(steps)
        which, of = steps.join(asked, "instance", "ballot")
        for_others = np.zeros(len(steps), np.bool_)
        for_others[which[steps.process[which] != asked.process[of]]] = True
        if self.logging.is_free_form:  # A printed line need not say who asked.
            for_others |= self.among(self.gaps.declared_all)[steps.process]
        received = self.kind(Kind.RECEIVE)[steps.at]
        sent = self.kind(Kind.SEND)[steps.at]
        shown = (self.named(request)[steps.at] & received) | (
            self.named(answer)[steps.at] & (sent | for_others)
        )
        responded = isin(np.arange(len(self.rows)), steps.at[shown])
        lost = self.named(request, answer) & ((self.instance == MISSING) | (self.ballot < 0))
        return self.or_declared(self.shows(responded)) & ~self.shows(lost)
