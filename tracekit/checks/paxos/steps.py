"""Turns the events of a Paxos run into steps: who proposed, promised, accepted or learned what.

The rules are about what acceptors did, but recordings show that in different ways. An acceptor may
log its state or the messages that it sends, or only the proposer may have a log at all::

    events of p1                                            steps
    receives promise(5, last accepted x in 3) from a1       a1 promises ballot 5
                                                            a1 accepts x in ballot 3
    sends accept(5, x) to a2                                p1 requests x in ballot 5
    receives accepted(5) from a2                            a2 accepts x in ballot 5

A *ballot* is a proposal number, and an *instance* is one decision, such as one slot of a log. Each
of the steps above really happened, because a message proves what its sender did, and a ballot with
only one known value says what was accepted in it. The same step may be listed several times.

The reverse is not true: a step that is not listed may still have happened. A rule that needs the
absence of a step must first ask which processes would have recorded it (`records_until`, at the end
of this file).
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, mask_of, order_by, unique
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
    """The steps that the events of a run show.

    Attributes
    ----------
    proposed, ballot: by position, the codes of the value and of the ballot that the event names.
    """

    names_from = ("peer", "paxos.acceptors")

    def __init__(self, execution: Execution) -> None:
        super().__init__(execution)
        self._value_codes: dict[str, int] = {}
        self.proposed = self._read_values("value")
        self.ballots = Ballots(self.trace)
        self.ballot = self.ballots.read("paxos.ballot", self.rows)

    def _read_values(self, name: str) -> Int64:
        """Returns a column of values, in codes that all such columns share."""
        codes = self._value_codes
        return self.values(f"paxos.{name}", lambda text: codes.setdefault(text, len(codes)))

    def value_name(self, code: int | np.integer[Any]) -> str:
        """Returns the value that a code stands for."""
        return list(self._value_codes)[int(code)]

    @property
    def promised(self) -> Int64:
        """By position, the ballot that the acceptor has promised."""
        return self.ballots.read("paxos.promised", self.rows)

    @property
    def accepted_ballot(self) -> Int64:
        """By position, the ballot that the acceptor accepted last."""
        return self.ballots.read("paxos.accepted_ballot", self.rows)

    # What events are about

    @cached_property
    def actor(self) -> Int64:
        """Whose step each event shows, which at a receipt is the sender; -1 if unknown."""
        actor = np.where(self.kind(Kind.RECEIVE), self.peer, self.process)
        # A request that is not logged as a message may be the proposer's line or the acceptor's.
        is_request = self.named("paxos.prepare", "paxos.accept")
        is_message = self.kind(Kind.SEND, Kind.RECEIVE)
        return np.where(is_request & ~is_message, NOT_KNOWN, actor)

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
            return np.zeros_like(codes)  # The run makes only one decision.

        promised = self.promised
        ballot = np.where(promised >= 0, promised, self.ballot)
        may_be_for_all = (codes < 0) & (ballot >= 0) & ~self.named(*OF_ONE_INSTANCE)
        names_instances = self.in_run(lambda run: run.shows(run.values("paxos.instance") >= 0))
        omits_on_purpose = may_be_for_all & names_instances[self.process]
        is_for_all = may_be_for_all & isin(ballot, ballot[omits_on_purpose])
        return np.where(codes >= 0, codes, np.where(is_for_all, ALL, MISSING))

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
        present = [column for column in columns if self.present(column).any()]
        return self.ballots.unreadable + missing_fields(self.execution, *present)

    # Steps

    def _make_steps(self, events: Bool, process: Int64, ballot: Int64, value: Int64) -> PaxosSteps:
        """Returns a step for each of these events that is usable. All arguments are by position."""
        at = np.flatnonzero(events & self._usable & (self.instance > MISSING))
        return PaxosSteps(at, process[at], self.instance[at], ballot[at], value[at])

    def _find_announced(self, name: str, state: Int64) -> PaxosSteps:
        """Returns the steps shown by events with this name, at both ends of a message.

        state: by position, the ballot in the acceptor's own state. Where that shows the step, it is
            left out here.
        """
        events = self.named(name) & (self.ballot >= 0) & (self.actor >= 0)
        events &= self.kind(Kind.RECEIVE) | (state < 0)
        return self._make_steps(events, self.actor, self.ballot, self.proposed)

    @cached_property
    def promises(self) -> PaxosSteps:
        """Promises, as shown by acceptor state or by messages."""
        promised = self.promised
        state = self._make_steps(promised >= 0, self.process, promised, self.proposed)
        return state + self._find_announced("paxos.promise", promised)

    @cached_property
    def accepted_states(self) -> PaxosSteps:
        """Acceptances, as shown by acceptor state."""
        ballot = self.accepted_ballot
        steps = self._make_steps(
            ballot >= 0, self.process, ballot, self._read_values("accepted_value")
        )
        return steps[steps.instance >= 0]

    @cached_property
    def accepted_messages(self) -> PaxosSteps:
        """Acceptances that an acceptor announces, to others or to itself."""
        steps = self._find_announced("paxos.accepted", self.accepted_ballot)
        return steps[steps.instance >= 0]

    @cached_property
    def acceptances(self) -> PaxosSteps:
        """All acceptances, as shown by state, by messages, and by reports in promises.

        One without a value gets the value of its ballot, if that is known.
        """
        reported = self._find_reported()
        steps = self.accepted_states + self.accepted_messages + reported
        lacking = np.flatnonzero(steps.value < 0)
        if not len(lacking):
            return steps

        by_ballot = (self.requests + steps[steps.value >= 0]).per("instance", "ballot")
        has_one_value = ~by_ballot.differ("value")
        proposals = by_ballot.where(has_one_value).facts.first("instance", "ballot")
        lacking_row, proposal_row = steps[lacking].join(proposals, "instance", "ballot")
        value = steps.value.copy()
        value[lacking[lacking_row]] = proposals.value[proposal_row]
        return replace(steps, value=value)

    def _find_reported(self) -> PaxosSteps:
        """Returns the earlier acceptances that acceptors report in their promises."""
        last_ballot = self.ballots.read("paxos.last_ballot", self.rows)
        events = self.named("paxos.promise") & (last_ballot >= 0) & (self.actor >= 0)
        reports = self._make_steps(events, self.actor, last_ballot, self._read_values("last_value"))
        if self.logging.is_free_form:
            reports = reports[~self._may_be_initial(reports)]
        return reports[reports.instance >= 0]

    def _may_be_initial(self, reports: PaxosSteps) -> Bool:
        """Which reports may only print the variables of an acceptor that has accepted nothing."""
        nils = [
            code
            for text, code in self._value_codes.items()
            if text.strip("<>").lower() in NIL_WORDS
        ]
        is_initial: Bool = self.ballots.round_of(reports.ballot) == 0
        return is_initial | isin(reports.value, [NOT_KNOWN, *nils])

    @cached_property
    def requests(self) -> PaxosSteps:
        """Accept requests, sends before receives. The proposer may be unknown."""
        steps = self._make_steps(self.named("paxos.accept"), self.actor, self.ballot, self.proposed)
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
        by_instance = self.values_used.per("instance")
        first_rows = by_instance.bounds[:-1]
        instances = by_instance.facts.instance[first_rows]
        disputed = np.zeros(int(self.instance.max(initial=0)) + 1, np.bool_)
        disputed[instances[by_instance.differ("value")]] = True
        return disputed

    @cached_property
    def ballot_starts(self) -> PaxosSteps:
        """The starts of ballots, as shown by a proposer's own event or by a prepare request."""
        is_start = self.named("paxos.start_ballot", "paxos.prepare")
        events = is_start & (self.ballot >= 0) & (self.actor >= 0)
        return self._make_steps(events, self.actor, self.ballot, self.proposed)

    @cached_property
    def learned(self) -> PaxosSteps:
        """Values that are learned, or announced as chosen."""
        is_learning = self.named("paxos.learn", "paxos.chosen")
        events = is_learning & (self.proposed >= 0) & (self.actor >= 0)
        steps = self._make_steps(events, self.actor, self.ballot, self.proposed)
        return steps[steps.instance >= 0]

    @cached_property
    def submitted(self) -> PaxosSteps:
        """Values submitted for one instance, or for any."""
        at = np.flatnonzero(self.named("paxos.submit") & self._usable & (self.proposed >= 0))
        instance = np.maximum(self.instance[at], ALL)
        return PaxosSteps(at, self.process[at], instance, self.ballot[at], self.proposed[at])

    def own(self, steps: PaxosSteps) -> PaxosSteps:
        """Returns the steps that are recorded by the process that took them."""
        return steps[self.process[steps.at] == steps.process]

    def incomplete(self, *names: str) -> tuple[Statement, ...]:
        """Returns a reason for each essential field that an event with one of these names lacks."""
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

    def picture(
        self, positions: Sequence[int], facts: Mapping[str, Any]
    ) -> Mapping[str, Any] | None:
        """Returns a table of what was proposed, promised, accepted and learned in each ballot."""
        table = PictureTable(self, positions)
        instance = int(self.instance[positions[-1]])
        steps_by_verb = {
            "proposes": self.proposals,
            "promises": self.promises,
            "accepts": self.acceptances,
            "learns": self.learned,
        }
        ballots: list[int] = []
        for verb, steps in steps_by_verb.items():
            shown = steps[isin(steps.instance, (instance, ALL)) & (steps.ballot >= 0)]
            shown = shown.first("process", "ballot", "value").by("ballot", "process")[:MAX_PICTURED]
            ballots += shown.ballot.tolist()
            for at, process, ballot, value in zip(
                shown.at, shown.process, shown.ballot, shown.value, strict=True
            ):
                has_value = value >= 0 and verb != "promises"
                suffix = f" {self.value_name(value)}" if has_value else ""
                column = f"ballot {self.ballots.show(ballot)}"
                if verb == "proposes":
                    table.add(at, "proposal", column, suffix.strip(), value=suffix or None)
                else:
                    table.add(at, self.names[process], column, verb + suffix, value=suffix or None)

        note = (
            "A value is chosen once a majority accepts it in one ballot. "
            "Later ballots must propose that value."
        )
        columns = [f"ballot {self.ballots.show(b)}" for b in sorted(ballots)]
        return table.picture(
            "What was proposed, promised and accepted in each ballot", columns, note
        )

    def order_witness(self, events: list[tuple[Any, str]]) -> list[tuple[Any, str]]:
        """Reorders a witness so that its last event does not happen before any of the others.

        The rules order steps by ballot, which need not be the order in which they were taken.
        """
        last = events[-1]
        for event in events:
            if self.execution.happens_before.surely_precedes(
                self.rows[last[0]], self.rows[event[0]]
            ):
                last = event
        return [*(event for event in events if event is not last), last]

    def listed_names(self, processes: Int64) -> str:
        """Lists processes: ``n1, n2 and n3``. Empty if there are none."""
        return listed([self.names[process] for process in processes]) if len(processes) else ""

    def where(self, steps: PaxosSteps) -> str:
        """Returns `` in instance 3``, or nothing if there is only one instance or all are meant."""
        name = self._instance_name(steps)
        return f" in instance {name}" if name else ""

    def about(self, steps: PaxosSteps) -> dict[str, str]:
        """Returns the instance, as a fact of a violation."""
        name = self._instance_name(steps)
        return {"instance": name} if name else {}

    def _instance_name(self, steps: PaxosSteps) -> str:
        is_named = self.present("paxos.instance")[steps.at[0]] and steps.instance[0] >= 0
        return str(self.value("paxos.instance", steps.at[0])) if is_named else ""

    # Acceptors

    @cached_property
    def acceptors(self) -> Acceptors:
        """The acceptors that the run names, or else those that its steps show.

        The latter are those that promise, accept or are asked to, padded to the run's `n`.
        """
        declarations = [] if self._unreadable else self.groups("paxos.acceptors")[1]
        if declarations:
            [declared] = declarations[0]
            members = np.array(declared, np.int64)
            reason = None
            if len(declarations) > 1:
                reason = Statement(Why.CONTRADICTORY, "paxos.acceptors is not the same everywhere")
            elif not len(members):
                reason = Statement(Why.UNDECLARED, "paxos.acceptors is empty")
            return Acceptors(members, unnamed=0, declared=True, reason=reason)

        members = np.flatnonzero(self.in_run(Paxos._find_acting_acceptors))
        declared_count = self.trace.run.n
        unnamed = max((declared_count or 0) - len(members), 0)
        return Acceptors(members, unnamed, declared=declared_count is not None)

    def _find_acting_acceptors(self) -> Bool:
        """Shape (names,): the processes that promise, accept, or are asked to."""
        sends_request = self.named("paxos.prepare", "paxos.accept") & self.kind(Kind.SEND)
        asked = self.peer[sends_request & (self.peer >= 0)]
        return self.any_of(self.promises.process, self.acceptances.process, asked)

    def any_of(self, *processes: Int64) -> Bool:
        """Shape (names,): which processes are among these."""
        return isin(np.arange(len(self.names)), np.concatenate(processes))

    # Which processes would have recorded a step

    @cached_property
    def past(self) -> Past:
        """What a process could know before an event."""
        return Past(self, unique(self.process), {}, messages_only=True)

    def is_no_later(self, first: Int64, second: Int64) -> Bool:
        """Whether each event of `first` is or precedes its counterpart, even without a message."""
        if not len(self.time_rank):
            return self.past.precedes(first, second)
        before: Bool = self.time_rank[first] <= self.time_rank[second]
        return before

    @cached_property
    def records_start(self) -> Bool:
        """Shape (names,): processes that record their start, or leave out nothing."""
        return self.starts_with("paxos.init", "smr.init") | self.among(self.gaps.declared_all)

    def records_until(self, at: Int64, records: Bool) -> Bool:
        """Shape (events, names): the processes that recorded all steps of a sort up to each event.

        Such a log has its start (paxos.init) and continues past the event, so nothing relevant was
        cut.

        records: shape (names,): the processes that are known to record that sort.
        """
        log_ends = np.maximum(self.execution.program_order.starts[1:] - 1, 0)
        ends_later = self.is_no_later(np.repeat(at, len(log_ends)), np.tile(log_ends, len(at)))
        reaches_event = np.zeros((len(at), len(self.names)), np.bool_)
        reaches_event[:, : len(log_ends)] = ends_later.reshape(len(at), len(log_ends))
        reaches_event |= self.among(self.gaps.declared_all) & self.assumed_whole.processes
        return reaches_event & records & self.records_start

    def records_requested_steps(
        self, steps: PaxosSteps, request: str, response: str, requests: PaxosSteps
    ) -> Bool:
        """Shape (names,): the acceptors that record the steps that others request.

        Each has a step at the receipt of a request, at the response to one, or for another
        process's ballot.

        request, response: the names of those events, such as paxos.prepare and paxos.promise.
        """
        steps = self.own(steps)
        step_row, request_row = steps.join(requests, "instance", "ballot")
        is_asked_by_other = steps.process[step_row] != requests.process[request_row]
        is_for_other = mask_of(step_row[is_asked_by_other], len(steps))
        if self.logging.is_free_form:  # A printed line need not say who asked.
            is_for_other |= self.among(self.gaps.declared_all)[steps.process]

        is_received = self.kind(Kind.RECEIVE)[steps.at]
        is_sent = self.kind(Kind.SEND)[steps.at]
        at_request = self.named(request)[steps.at] & is_received
        at_response = self.named(response)[steps.at] & (is_sent | is_for_other)
        is_requested_step = isin(np.arange(len(self.rows)), steps.at[at_request | at_response])

        # An event without its instance or ballot may be the very step that a rule looks for.
        lacks_field = (self.instance == MISSING) | (self.ballot < 0)
        is_unclear = self.named(request, response) & lacks_field
        return self.or_declared(self.shows(is_requested_step)) & ~self.shows(is_unclear)
