"""A recording's distributed transactions: who voted, became committable, decided, and told whom."""

from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, mask_of, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.base.words import count
from tracekit.checks.rules.facts import NOT_KNOWN, Facts
from tracekit.checks.rules.fields import is_recorded, missing_fields
from tracekit.checks.rules.incomplete import describe_missing
from tracekit.checks.rules.past import Past
from tracekit.checks.rules.picture_table import PictureTable
from tracekit.checks.rules.timeline import Timeline
from tracekit.checks.rules.witness import in_causal_order
from tracekit.trace.schema import Kind

NO_VOTE = 0
YES_VOTE = 1
ABORT = 0
COMMIT = 1
VOTES = {"no": NO_VOTE, "yes": YES_VOTE}
DECISIONS = {"abort": ABORT, "commit": COMMIT}
OTHER = -2
"""A recorded value that is not one of the expected ones."""


@immutable
class Act:
    """Something that a process does once per transaction, and how a recording shows it.

    Attributes
    ----------
    noun: its name in sentences.
    field: the field that records it.
    values: the code of each value of that field. Empty if the field is a boolean.
    events: the events at which processes do it.
    messages: the messages that a process sends only afterward, each with the value that it implies,
        or -1.
    value_fields: the fields in which these messages state the value.
    """

    noun: str
    field: str
    values: Mapping[str, int]
    events: tuple[str, ...]
    messages: Mapping[str, int]
    value_fields: Mapping[str, Mapping[str, int]]


VOTE = Act(
    "vote",
    "commit.vote",
    VOTES,
    ("commit.begin", "commit.vote_request"),
    {"commit.vote": NOT_KNOWN},
    {"commit.message_vote": VOTES},
)
PRE_COMMIT = Act(
    "pre-commit",
    "commit.committable",
    {},
    ("commit.pre_commit",),
    {"commit.pre_commit_ack": 1, "commit.state_response": NOT_KNOWN},
    {"commit.message_state": {"committable": 1}},
)
DECISION = Act(
    "decision",
    "commit.decision",
    DECISIONS,
    ("commit.decide", "commit.decision", "commit.decision_response"),
    {
        f"commit.{name}": NOT_KNOWN
        for name in ("decision", "decision_response", "state_response", "ack", "outcome")
    },
    {
        "commit.message_decision": DECISIONS,
        "commit.message_state": {"aborted": ABORT, "committed": COMMIT},
    },
)


@immutable
class Parties(Facts):
    """Pairs of a process and a transaction."""

    txn: Int64
    process: Int64


@immutable
class Acts(Parties):
    """What processes did in transactions. `value` is a code of the `Act`, or -1 if unknown."""

    value: Int64


@immutable
class Reports(Acts):
    """Acts as reported by their process's messages.

    `listener` is the receiver at a receive, and -1 at a send.
    """

    listener: Int64


@immutable
class Members(Parties):
    """Pairs of a decision and a participant of its transaction.

    The decision is given by `at`, and by its row number in `decision`.
    """

    decision: Int64


class Transactions(Timeline):
    """The transactions of a run."""

    names_from = ("peer", "commit.participants")

    @cached_property
    def txn(self) -> Int64:
        """The transaction of each event; -1 if it has none, or none is recorded."""
        usable = ~self.kind(Kind.FAULT) & is_recorded(self.execution, "commit.txn")
        return np.where(usable, self.values("commit.txn"), NOT_KNOWN)

    def parties(self, events: Bool) -> Parties:
        """The process and transaction of each of these events."""
        at = np.flatnonzero(events & (self.txn >= 0))
        return Parties(at, self.txn[at], self.process[at])

    @cached_property
    def participants(self) -> Parties:
        """The participants of each transaction, once each."""
        process, at = self.listed("commit.participants")
        listed = Parties(at, self.txn[at], process)
        return listed[listed.txn >= 0].first("txn", "process")

    def members(self, decisions: Acts) -> Members:
        """Pairs each decision with each participant of its transaction."""
        which, member = decisions.join(self.participants, "txn")
        return Members(
            decisions.at[which], decisions.txn[which], self.participants.process[member], which
        )

    @cached_property
    def coordinator(self) -> Int64:
        """By transaction, the process that began it or requested the votes; -1 if unknown."""
        coordinator = np.full(int(self.txn.max(initial=0)) + 1, NOT_KNOWN)
        asks = self.named("commit.vote_request")
        begins = self.parties(self.named("commit.begin") | (asks & self.kind(Kind.SEND)))
        asked = self.parties(asks & self.kind(Kind.RECEIVE))
        coordinator[asked.txn] = self.peer[asked.at]
        coordinator[begins.txn] = begins.process
        return coordinator

    @cached_property
    def past(self) -> Past:
        """What a process could know."""
        responses = {
            "commit.vote_request": "commit.vote",
            "commit.pre_commit": "commit.pre_commit_ack",
        }
        return Past(self, unique(self.process[self.txn >= 0]), responses)

    # What processes did

    @cached_property
    def done(self) -> Mapping[Act, Acts]:
        """Each sort of act, at the events where it was performed."""
        return {act: acts for act, (acts, _) in self._read.items()}

    @cached_property
    def yes_votes(self) -> Acts:
        """Each process's first yes vote on each transaction, from which it awaits the decision."""
        votes = self.done[VOTE]
        return votes[votes.value == YES_VOTE].first("txn", "process")

    @cached_property
    def _read(self) -> Mapping[Act, tuple[Acts, tuple[Statement, ...]]]:
        return {act: self._acts(act) for act in (VOTE, PRE_COMMIT, DECISION)}

    def _acts(self, act: Act) -> tuple[Acts, tuple[Statement, ...]]:
        """The recorded acts of one sort, and a reason if some cannot be used."""
        if act.values:
            value = self._codes(act.field, act.values)
        else:
            value = np.where(self.flags(act.field), 1, NOT_KNOWN)
        at = np.flatnonzero((value != NOT_KNOWN) & ~self.kind(Kind.FAULT))
        usable = (value[at] != OTHER) & (self.txn[at] >= 0)
        at, lost = at[usable], at[~usable]
        acts = Acts(at, self.txn[at], self.process[at], value[at])
        if not len(lost):
            return acts, ()

        first = lost[np.argmin(self.rows[lost])]
        if value[first] == OTHER:
            why = f"is neither {' nor '.join(act.values)}"
        else:
            why = "has no commit.txn"

        return acts, (
            Statement(
                Why.FIELD_MISSING,
                f"{count(len(lost), 'value')} of {act.field} cannot be used (the one at "
                f"{self.event(first)} {why})",
            ),
        )

    def _codes(
        self, column: str, values: Mapping[str, int], at: Int64 | slice = slice(None)
    ) -> Int64:
        return self.texts(column, lambda text: values.get(text, OTHER), at)

    def doubts(self, *acts: Act) -> tuple[Statement, ...]:
        """Why these acts are missing though their events are recorded, or have an unusable form."""
        present = [
            name
            for name in ("commit.txn", *(act.field for act in acts))
            if self.present(name).any()
        ]
        reasons = missing_fields(self.execution, *present)
        for act in () if reasons else acts:
            missing = not len(self.done[act]) and not self.trace.names.isdisjoint(act.events)
            reasons += self._read[act][1] or (
                missing_fields(self.execution, act.field) if missing else ()
            )
        return reasons or (self._request_without_vote if VOTE in acts else ())

    @cached_property
    def _request_without_vote(self) -> tuple[Statement, ...]:
        """A reason if a vote request lacks the resulting vote, although other requests have theirs.

        A request needs none if the process has voted or decided before, crashes next, or votes at
        another event.
        """
        if not self.of_run.present(VOTE.field)[self.of_run._is_request].any():
            return ()
        crashes_next = np.roll(self.crashes & ~self.first, -1)
        silent = self.parties(self._is_request & ~self.present(VOTE.field) & ~crashes_next)
        acts = self.done[VOTE] + self.done[DECISION]
        request, act = silent.join(acts, "txn", "process")
        is_earlier = acts.at[act] <= silent.at[request]
        votes_apart = (act < len(self.done[VOTE])) & ~self._is_request[acts.at[act]]
        lacking = np.delete(silent.at, request[is_earlier | votes_apart])
        return tuple(
            describe_missing(self.execution, VOTE.field, int(row))
            for row in np.sort(self.rows[lacking])[:1]
        )

    @cached_property
    def _is_request(self) -> Bool:
        return self.named("commit.vote_request") & self.kind(Kind.RECEIVE)

    def reports(self, act: Act, txns: Int64) -> Reports:
        """The acts that messages about these transactions report of their senders.

        If a message does not say which vote or decision it was, the sender's own record supplies
        that.
        """
        at = np.flatnonzero(isin(self.txn, txns))
        kind = self.trace.kind[self.rows[at]]
        value = self._codes("name", act.messages, at)
        shows = isin(kind, (Kind.SEND, Kind.RECEIVE)) & (value != OTHER)
        at = at[shows]
        kind = kind[shows]
        value = value[shows]
        for field, words in act.value_fields.items():
            stated = self._codes(field, words, at)
            value = np.where(stated == NOT_KNOWN, value, stated)

        received = kind == Kind.RECEIVE
        process = self.process[at]
        peer = self.peer[at]
        sender = np.where(received, peer, process)
        listener = np.where(received, process, NOT_KNOWN)
        reports = Reports(at, self.txn[at], sender, value, listener)[value != OTHER]
        unstated = np.flatnonzero(reports.value == NOT_KNOWN)
        own = self.done[act].first("txn", "process")
        which, done = reports[unstated].join(own, "txn", "process")
        reports.value[unstated[which]] = own.value[done]
        return reports

    def next_of(self, parties: Parties, others: Parties) -> Int64:
        """The first of `others` at or after each party's event; -1 if there is none.

        It must be in the same process and transaction.
        """
        which, other = parties.join(others, "txn", "process")
        since = others.at[other] >= parties.at[which]
        following = np.full(len(parties), len(self.rows))
        np.minimum.at(following, which[since], others.at[other[since]])
        return np.where(following < len(self.rows), following, NOT_KNOWN)

    # Failures

    @cached_property
    def crashes(self) -> Bool:
        """Crashes, and restarts, which imply a crash that may not be recorded."""
        by_name = self.named("commit.crash", "commit.restart")
        crashes: Bool = self.kind(Kind.CRASH, Kind.RESTART) | by_name
        return crashes

    def lost_message(self, parties: Parties) -> Bool:
        """Whether a message was lost that is about each transaction, or that names none."""
        lost = mask_of(self.execution.messages.undelivered, len(self.rows))
        at = np.flatnonzero(lost[self.rows])
        ours = self.texts("name", lambda name: int(name.startswith("commit.")), at) != 0
        affected: Bool = isin(parties.txn, self.txn[at]) | (ours & (self.txn[at] < 0)).any()
        return affected

    # Descriptions

    def picture(
        self, positions: Sequence[int], facts: Mapping[str, Any]
    ) -> Mapping[str, Any] | None:
        """What each process voted and decided on the transaction."""
        txn = int(self.txn[positions[-1]])
        table = PictureTable(self, positions)
        if txn < 0:
            return None
        for column, act, values in (("vote", VOTE, VOTES), ("decision", DECISION, DECISIONS)):
            acts = self.done[act][self.done[act].txn == txn]
            texts = {value: text for text, value in values.items()}
            for process, value, at in zip(acts.process, acts.value, acts.at, strict=True):
                wrong = act is DECISION or value == NO_VOTE
                table.add(at, self.names[process], column, texts.get(int(value), "?"), wrong)
        return table.picture(f"Votes and decisions on {self.txn_name(txn)}")

    def txn_name(self, txn: int | np.integer[Any]) -> str:
        """The name of a transaction in the recording."""
        return str(self.value("commit.txn", np.argmax(self.txn == txn)))

    def who(self, parties: Parties) -> list[str]:
        """The distinct names of the processes."""
        return [self.names[process] for process in dict.fromkeys(parties.process.tolist())]

    def began(self, txn: int | np.integer[Any]) -> Int64:
        """The event that lists a transaction's participants, as an array; empty if none."""
        return self.participants[self.participants.txn == txn][:1].at

    def in_causal_order(self, acts: Acts) -> Acts:
        """Sorts a few acts into an order in which they can have happened."""
        rows = self.rows[acts.at].tolist()
        return acts[[rows.index(row) for row in in_causal_order(self.execution, rows)]]

    def texts_of(self, *events: int | np.integer[Any]) -> list[tuple[int, str]]:
        """Pairs each event with its description."""
        return [(int(at), self.text(at)) for at in events]
