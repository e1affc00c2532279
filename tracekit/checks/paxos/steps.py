"""What a recording says of Paxos: the steps of proposers, acceptors and learners, and who records which of them."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.base.words import count, listed
from tracekit.execution import Execution
from tracekit.rules.facts import NOT_KNOWN, Facts
from tracekit.rules.fields import missing_fields
from tracekit.rules.past import Past
from tracekit.rules.table import Table
from tracekit.rules.timeline import Timeline
from tracekit.trace.schema import Kind

ALL = NOT_KNOWN
"""As an instance: all of them, as of one promise for a whole log."""
MISSING = ALL - 1
"""As an instance: one that the event does not name."""

FIELDS = ("instance", "ballot", "value", "promised", "accepted_ballot", "accepted_value", "last_ballot", "last_value",
          "acceptors")  # fmt: skip
STEPS = 500
"""Steps of one sort that a picture takes into account."""
OF_ONE_INSTANCE = ("paxos.accept", "paxos.accepted", "paxos.learn", "paxos.chosen")
"""Events that are about a single instance; those of phase 1 may be about all."""


@immutable
class Steps(Facts):
    """Who did what, one sort of steps a relation: promised a ballot, accepted a proposal, learned a value.

    Attributes
    ----------
    process: whose step it is: at the receipt of a message, that of its sender.
    instance: a code, or `ALL`; ballot: the number of the proposal; value: a code.
    """

    process: Int64
    instance: Int64
    ballot: Int64
    value: Int64


@immutable
class Acceptors:
    """Who accepts; a majority is a quorum.

    Attributes
    ----------
    members: codes of those that are known by name; unnamed: how many more there are.
    declared: whether the run says who they are, or how many; else there may be more.
    reason: why they are not known.
    """

    members: Int64
    unnamed: int
    declared: bool
    reason: str = ""

    @property
    def count(self) -> int:
        """All of them."""
        return len(self.members) + self.unnamed

    @property
    def majority(self) -> int:
        """How many are a quorum."""
        return self.count // 2 + 1

    @property
    def blocking(self) -> int:
        """How many it takes that every quorum includes one of them."""
        return self.count - self.majority + 1

    @property
    def rests_on(self) -> tuple[str, ...]:
        """What a verdict supposes."""
        return (
            ()
            if self.declared or not len(self.members)
            else (f"acceptors: the {len(self.members)} that promise, accept or are asked to (assumed)",)
        )


class Paxos(Timeline):
    """The steps that events tell of."""

    names_from = ("peer", "paxos.acceptors")

    def __init__(self, execution: Execution) -> None:
        super().__init__(execution)
        self._codes: dict[str, int] = {}
        self.proposed, self.ballot = self._values("value"), self.numbers("paxos.ballot")

    def _values(self, name: str) -> Int64:
        """A column of values: codes that all such columns share."""
        return self.values(f"paxos.{name}", lambda text: self._codes.setdefault(text, len(self._codes)))

    def value_name(self, code: int | np.integer[Any]) -> str:
        """A value by its code."""
        return list(self._codes)[int(code)]

    @property
    def promised(self) -> Int64:
        """By place the acceptor's state: what it has promised."""
        return self.numbers("paxos.promised")

    @property
    def accepted_ballot(self) -> Int64:
        """By place the acceptor's state: which proposal it has accepted last."""
        return self.numbers("paxos.accepted_ballot")

    def picture(self, places: Sequence[int], facts: Mapping[str, Any]) -> Mapping[str, Any] | None:
        """Ballot by ballot, what was proposed, and what each acceptor promised and accepted."""
        table, instance = Table(self, places), int(self.instance[places[-1]])
        told = (
            (self.proposals, "proposes", "proposal"),
            (self.promises, "promises", ""),
            (self.acceptances, "accepts", ""),
            (self.learned, "learns", ""),
        )
        ballots: list[int] = []
        for steps, verb, row in told:
            here = steps[isin(steps.instance, (instance, ALL)) & (steps.ballot >= 0)]
            here = here.first("process", "ballot", "value").by("ballot", "process")[:STEPS]
            ballots += here.ballot.tolist()
            for at, process, ballot, value in zip(here.at, here.process, here.ballot, here.value, strict=True):
                what = "" if value < 0 or verb == "promises" else f" {self.value_name(value)}"
                table.add(
                    at, row or self.names[process], f"ballot {ballot}", (verb + what) if not row else what.strip()
                )
        return table.picture(
            "Ballots: what was proposed, promised and accepted", [f"ballot {b}" for b in sorted(ballots)]
        )

    # What events are about

    @cached_property
    def speaker(self) -> Int64:
        """Whose step an event tells of: at a receipt that of the sender; -1 not known."""
        nobody = self.named("paxos.prepare", "paxos.accept") & ~self.kind(Kind.SEND, Kind.RECEIVE)
        return np.where(nobody, NOT_KNOWN, np.where(self.kind(Kind.RECEIVE), self.peer, self.process))

    @cached_property
    def instance(self) -> Int64:
        """By place a code; `ALL` or `MISSING` where the event names none.

        It is about all only where its process names instances at other events, or where somebody who does so has none
        for that ballot either.
        """
        codes = self.values("paxos.instance")
        if self.gaps.field_skipped("paxos.instance"):
            return np.where(codes >= 0, codes, MISSING)
        if (codes < 0).all():
            return np.zeros_like(codes)
        ballot = np.where((promised := self.promised) >= 0, promised, self.ballot)
        for_all = (codes < 0) & (ballot >= 0) & ~self.named(*OF_ONE_INSTANCE)
        names_some = self.shows(codes >= 0)[self.process]
        for_all &= names_some | isin(ballot, ballot[for_all & names_some])
        return np.where(codes >= 0, codes, np.where(for_all, ALL, MISSING))

    @cached_property
    def _legible(self) -> Bool:
        """Events that can be read: none where a field has another type, as 17 and 17.0 would look like two values."""
        return ~self.kind(Kind.FAULT) & (not self._unreadable)

    def unreadable(self, *needs: str) -> tuple[str, ...]:
        """Fields of another type."""
        return self._unreadable

    @cached_property
    def _unreadable(self) -> tuple[str, ...]:
        columns = (f"paxos.{name}" for name in FIELDS)
        return missing_fields(self.execution, *(column for column in columns if self.present(column).any()))

    # Steps

    def _steps(self, events: Bool, who: Int64, ballot: Int64, value: Int64) -> Steps:
        at = np.flatnonzero(events & self._legible & (self.instance > MISSING))
        return Steps(at, who[at], self.instance[at], ballot[at], value[at])

    def _told(self, name: str, state: Int64) -> Steps:
        """Steps that events of a name tell of, messages at both ends; without those of which the state there does."""
        events = self.named(name) & (self.ballot >= 0) & (self.speaker >= 0)
        return self._steps(events & (self.kind(Kind.RECEIVE) | (state < 0)), self.speaker, self.ballot, self.proposed)

    @cached_property
    def promises(self) -> Steps:
        """By the state of acceptors, or by messages."""
        promised = self.promised
        state = self._steps(promised >= 0, self.process, promised, self.proposed)
        return state + self._told("paxos.promise", promised)

    @cached_property
    def accepted_states(self) -> Steps:
        """Proposals that acceptors are recorded to have accepted last."""
        ballot = self.accepted_ballot
        found = self._steps(ballot >= 0, self.process, ballot, self._values("accepted_value"))
        return found[found.instance >= 0]

    @cached_property
    def accepted_messages(self) -> Steps:
        """Acceptances that an acceptor tells of, to others or to itself."""
        found = self._told("paxos.accepted", self.accepted_ballot)
        return found[found.instance >= 0]

    @cached_property
    def acceptances(self) -> Steps:
        """All that were accepted: by states, by messages and by reports in promises. One without its value has that of
        its ballot, where it is known."""
        last = self.numbers("paxos.last_ballot")
        reports = self.named("paxos.promise") & (last >= 0) & (self.speaker >= 0)
        reported = self._steps(reports, self.speaker, last, self._values("last_value"))
        found = self.accepted_states + self.accepted_messages + reported[reported.instance >= 0]
        lacking = np.flatnonzero(found.value < 0)
        if not len(lacking):
            return found
        ballots = (self.requests + found[found.value >= 0]).per("instance", "ballot")
        known = ballots.where(~ballots.differ("value")).facts.first("instance", "ballot")
        which, of = found[lacking].join(known, "instance", "ballot")
        value = found.value.copy()
        value[lacking[which]] = known.value[of]
        return replace(found, value=value)

    @cached_property
    def requests(self) -> Steps:
        """Accept requests by proposer, who may not be known; those sent before those received."""
        found = self._steps(self.named("paxos.accept"), self.speaker, self.ballot, self.proposed)
        found = found[(found.instance >= 0) & (found.ballot >= 0) & (found.value >= 0)]
        return found[order_by(self.kind(Kind.RECEIVE)[found.at])]

    @cached_property
    def proposals(self) -> Steps:
        """Every proposal that is requested or accepted, once: where it is sent, else received, else accepted."""
        key = ("instance", "ballot", "value")
        accepted = self.acceptances[self.acceptances.value >= 0]
        return (self.requests.first(*key) + accepted.first(*key)).first(*key)

    @cached_property
    def values_used(self) -> Steps:
        """Every value that is proposed or learned in an instance, once."""
        return (self.proposals + self.learned.first("instance", "value")).first("instance", "value")

    @cached_property
    def disputed(self) -> Bool:
        """By instance: whether it has several values. Where all agree, much need not be looked at."""
        instances = self.values_used.per("instance")
        found = np.zeros(int(self.instance.max(initial=0)) + 1, np.bool_)
        found[instances.facts.instance[instances.bounds[:-1][instances.differ("value")]]] = True
        return found

    @cached_property
    def begun(self) -> Steps:
        """Ballots begun and prepare requests, by proposer."""
        events = self.named("paxos.start_ballot", "paxos.prepare") & (self.ballot >= 0) & (self.speaker >= 0)
        return self._steps(events, self.speaker, self.ballot, self.proposed)

    @cached_property
    def learned(self) -> Steps:
        """Values learned, or told to be chosen."""
        events = self.named("paxos.learn", "paxos.chosen") & (self.proposed >= 0) & (self.speaker >= 0)
        found = self._steps(events, self.speaker, self.ballot, self.proposed)
        return found[found.instance >= 0]

    @cached_property
    def submitted(self) -> Steps:
        """Values put forward, for an instance or for any."""
        at = np.flatnonzero(self.named("paxos.submit") & self._legible & (self.proposed >= 0))
        instance = np.maximum(self.instance[at], ALL)
        return Steps(at, self.process[at], instance, self.ballot[at], self.proposed[at])

    def own(self, steps: Steps) -> Steps:
        """Those that are recorded at the process that took them."""
        return steps[self.process[steps.at] == steps.process]

    def incomplete(self, *names: str) -> tuple[str, ...]:
        """Reasons where events of some names lack a field without which they say nothing."""
        events = self.named(*names) & self._legible
        lacking = {
            "paxos.instance": events & (self.instance == MISSING) & ~self.named("paxos.submit"),
            "paxos.ballot": events & (self.ballot < 0) & ~self.named("paxos.learn", "paxos.submit", "paxos.chosen"),
            "paxos.value": events & (self.proposed < 0) & self.named("paxos.accept", "paxos.learn", "paxos.submit"),
        }
        return tuple(f"{field} is missing at {self._some(where)}" for field, where in lacking.items() if where.any())

    def _some(self, events: Bool) -> str:
        """``n2:14 and 3 more events``."""
        at = np.flatnonzero(events)
        first = self.event(at[np.argmin(self.rows[at])])
        return first + (f" and {count(len(at) - 1, 'more event')}" if len(at) > 1 else "")

    @cached_property
    def unvalued(self) -> tuple[str, ...]:
        """A reason where it is not known which value was accepted."""
        lacking = self.acceptances[self.acceptances.value < 0]
        at = isin(np.arange(len(self.rows)), lacking.at)
        return (f"which value was accepted is missing at {self._some(at)} (paxos.value)",) if len(lacking) else ()

    # In words

    def story(self, events: list[tuple[Any, str]]) -> list[tuple[Any, str]]:
        """Places of a witness with their words, so that the last one happened before none of the others.

        The rules order steps by ballot, which need not be the order in which they were taken.
        """
        last = events[-1]
        for event in events:
            if self.execution.happens_before.precedes(self.rows[last[0]], self.rows[event[0]]):
                last = event
        return [*(event for event in events if event is not last), last]

    def listed_names(self, processes: Int64) -> str:
        """``n1, n2 and n3``; empty for nobody."""
        return listed([self.names[process] for process in processes]) if len(processes) else ""

    def where(self, steps: Steps) -> str:
        """`` in instance 3``; nothing where there is one instance, or all are meant."""
        return f" in instance {name}" if (name := self._instance_name(steps)) else ""

    def about(self, steps: Steps) -> dict[str, str]:
        """The instance, as a fact."""
        return {"instance": name} if (name := self._instance_name(steps)) else {}

    def _instance_name(self, steps: Steps) -> str:
        known = self.present("paxos.instance")[steps.at[0]] and steps.instance[0] >= 0
        return str(self.value("paxos.instance", steps.at[0])) if known else ""

    # Acceptors

    @cached_property
    def acceptors(self) -> Acceptors:
        """Those that the run names; else as many as it has processes, or those that promise, accept or are asked to."""
        lists = [] if self._unreadable else self.groups("paxos.acceptors")[1]
        if lists:
            members = np.array(lists[0][0], np.int64)
            if len(lists) > 1:
                return Acceptors(members, 0, True, "paxos.acceptors is not the same everywhere")
            return Acceptors(members, 0, True, "" if len(members) else "paxos.acceptors names nobody")
        asked = self.named("paxos.prepare", "paxos.accept") & self.kind(Kind.SEND) & (self.peer >= 0)
        acting = (self.promises.process, self.acceptances.process, self.peer[asked])
        members, declared = unique(np.concatenate(acting)), self.trace.run.n
        return Acceptors(members, max((declared or 0) - len(members), 0), declared is not None)

    # Who would have recorded a step

    @cached_property
    def known(self) -> Past:
        """What a process could know before an event."""
        return Past(self, unique(self.process), {}, messages_only=True)

    def happened(self, first: Int64, second: Int64) -> Bool:
        """Whether events were before others, or are the same, pair by pair, whoever knew of it."""
        if not len(self.time_rank):
            return self.known.precedes(first, second)
        before: Bool = self.time_rank[first] <= self.time_rank[second]
        return before

    @cached_property
    def starts(self) -> Bool:
        """Shape (names,): processes that record their start."""
        return self.starts_with("paxos.init", "smr.init")

    def records_until(self, at: Int64, records: Bool) -> Bool:
        """Shape (events, names): processes of which all events of a sort are recorded that were before an event.

        Nothing is cut off before or after: the process records its start (paxos.init), and goes on after the event.
        records: shape (names,): those that demonstrably record the sort.
        """
        ends = np.maximum(self.execution.program_order.starts[1:] - 1, 0)
        found = np.zeros((len(at), len(self.names)), np.bool_)
        goes_on = self.happened(np.repeat(at, len(ends)), np.tile(ends, len(at)))
        found[:, : len(ends)] = goes_on.reshape(len(at), len(ends))
        return found & records & self.starts

    def records_answers(self, steps: Steps, request: str, answer: str, asked: Steps) -> Bool:
        """Shape (names,): acceptors that record the steps that others ask them for.

        They have one at the receipt of a request, at the answer to it, or for somebody else's ballot.
        """
        steps = self.own(steps)
        which, of = steps.join(asked, "instance", "ballot")
        for_others = np.zeros(len(steps), np.bool_)
        for_others[which[steps.process[which] != asked.process[of]]] = True
        received, sent = self.kind(Kind.RECEIVE)[steps.at], self.kind(Kind.SEND)[steps.at]
        shown = (self.named(request)[steps.at] & received) | (self.named(answer)[steps.at] & (sent | for_others))
        told = isin(np.arange(len(self.rows)), steps.at[shown])
        lost = self.named(request, answer) & ((self.instance == MISSING) | (self.ballot < 0))
        return self.shows(told) & ~self.shows(lost)
