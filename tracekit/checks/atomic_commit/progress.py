"""The work of atomic commit: a yes vote is owed a decision."""

import re
from collections.abc import Iterator
from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, Int64, combine_codes, difference, isin, order_by
from tracekit.base.words import listed
from tracekit.checks.atomic_commit.rounds import guess_one_transaction
from tracekit.checks.atomic_commit.transactions import (
    ABORT,
    COMMIT,
    DECISION,
    NO_VOTE,
    VOTE,
    Transactions,
)
from tracekit.checks.rules.pieces import are_followed, choose_owners, look_up
from tracekit.checks.rules.work import NO_EVENT, OPEN, Wait, Work, chronology_of, lacks_line
from tracekit.execution import Execution
from tracekit.trace.provenance.accounts import has_other_lines

LABEL = r"(?i:t|tx\w*|trans\w*|[gtx]?id|order)\W{0,4}"
"""Matches what tells a transaction's number from the other numbers in a line."""


def find_work(execution: Execution) -> Iterator[Work]:
    """Yields the yes votes. Each waits by itself, since others may pass a blocked transaction."""
    transactions = execution.derive(Transactions)
    guess = guess_one_transaction(transactions)
    if guess and guess.alternatives:
        return  # The first round's decision would close the votes of all.
    if len(transactions.yes_votes) and not transactions.doubts(DECISION):
        yield _Votes(transactions).as_work()


class _Votes:
    """The yes votes, each with the first event that shows its transaction's `outcome`."""

    def __init__(self, view: Transactions) -> None:
        self.view = view
        self.votes = view.yes_votes
        self.opened = view.rows[self.votes.at]
        rank = view.execution.derive(chronology_of).rank
        decisions = view.done[DECISION]
        self.decisions = decisions[order_by(rank[view.rows[decisions.at]])]

        # A no vote settles the outcome, and an abort that is presumed leaves no line.
        refusals = view.done[VOTE][view.done[VOTE].value == NO_VOTE]
        outcomes = (self.decisions + refusals)[::-1]
        self.outcome = look_up(self.votes.txn, outcomes.txn, view.rows[outcomes.at])
        self.is_committed = look_up(self.votes.txn, outcomes.txn, outcomes.value) == COMMIT
        self.closed = self._find_closings()

    def _find_closings(self) -> Int64:
        """A voter's own decision, or anyone's if it never logs that it learns such an outcome."""
        own = np.full(len(self.votes), OPEN)
        vote, decision = self.votes.join(self.decisions, "txn", "process")
        own[vote] = self.view.rows[self.decisions.at[decision]]
        sort = combine_codes(self.votes.process, self.is_committed.astype(np.int64))
        logs_outcome = isin(sort, sort[(own != OPEN) & (own != self.outcome)])
        return np.where((own != OPEN) | logs_outcome, own, self.outcome)

    def as_work(self) -> Work:
        """Returns the votes that got their decision, and those that may still wait for it."""
        view = self.view
        is_owed = self.closed == OPEN
        is_passed = np.zeros_like(is_owed)
        undescribed = ""
        if is_owed.any():
            undescribed = self._find_undescribed()
            is_passed = is_owed & self._were_passed(shows_decisions=not undescribed)
        # Only its other lines can show that a voter which has gone on is still waiting.
        if not has_other_lines(view.trace.accounts):
            is_owed &= ~is_passed
        elif undescribed:
            is_owed &= ~is_passed | (self.outcome != OPEN)
        pieces = np.flatnonzero(is_owed | (self.closed != OPEN))

        def describe(piece: int) -> Wait:
            vote = int(pieces[piece])
            name = view.txn_name(int(self.votes.txn[vote]))
            label = LABEL if name.isdigit() else ""
            mention = rf"(?:^|\W){label}{re.escape(name)}(?:\W|$)"
            return replace(
                self._describe(vote), named_by=mention, may_be_done=bool(is_passed[vote])
            )

        return Work(
            kind="decision",
            piece="a decision",
            opened=self.opened[pieces],
            closed=self.closed[pieces],
            owner=choose_owners(view.trace, self.opened[pieces], view.rows[self.decisions.at]),
            describe=describe,
            queue=pieces,
            ended_by=("committed", "aborted", "refused"),
            undescribed=undescribed if (is_owed & (self.outcome == OPEN)).any() else "",
        )

    def _find_undescribed(self) -> str:
        trace = self.view.trace
        commits = self.decisions.at[self.decisions.value == COMMIT]
        aborts = self.decisions.at[self.decisions.value == ABORT]
        no_commits = lacks_line(trace, commits, "a process commits", "committed")
        return no_commits or lacks_line(trace, aborts, "a process aborts", "aborted")

    def _were_passed(self, shows_decisions: bool) -> Bool:
        """Which voters finish a later transaction, unless too many lines would have to be lost."""
        votes = self.votes
        finished = self.opened[self.closed != OPEN]
        goes_on = are_followed(self.view.execution, self.opened, finished)
        is_decider = isin(votes.process, self.decisions.process)
        deciders = np.bincount(votes.txn, is_decider)[votes.txn]
        is_blocked: Bool = (self.outcome == OPEN) & (deciders > 1) & shows_decisions
        return goes_on & ~is_blocked

    def _describe(self, vote: int) -> Wait:
        view = self.view
        txn = int(self.votes.txn[vote])
        name = view.txn_name(txn)
        title = f"transaction {name}" if name.isdigit() else name
        voters = view.who(self.votes[(self.votes.txn == txn) & (self.closed == OPEN)])
        coordinators = self._find_coordinator(txn)
        waits = "waits" if len(voters) == 1 else "wait"
        sentence = f"{listed(voters)} voted yes on {title} and {waits} for the decision."
        notes = [(sentence, int(self.opened[vote]))]

        outcome = int(self.outcome[vote])
        if outcome != OPEN:
            decider = view.trace.processes[view.trace.process[outcome]]
            verb = "committed" if self.is_committed[vote] else "aborted"
            notes.append((f"{decider} has {verb} it.", outcome))
            missing = f"{listed(voters)} learned no decision on {title}"
            return Wait(missing, notes, voters, coordinators or [decider], is_local=True)

        if coordinators:
            notes.append((f"The coordinator, {coordinators[0]}, has not decided.", NO_EVENT))
        participants = view.who(view.participants[view.participants.txn == txn])
        absent = [other for other in participants if other not in (*voters, *coordinators)]
        if absent:
            notes.append((f"{listed(absent)} recorded no vote.", NO_EVENT))
        return Wait(f"Nobody decided {title}", notes, voters, [*coordinators, *absent])

    def _find_coordinator(self, txn: int) -> list[str]:
        """The recorded one, or else the only process that decides and never votes, if any."""
        view = self.view
        if view.coordinator[txn] >= 0:
            return [view.names[view.coordinator[txn]]]
        deciders = difference(self.decisions.process, view.done[VOTE].process)
        return [view.names[deciders[0]]] if len(deciders) == 1 else []
