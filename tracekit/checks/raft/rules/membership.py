"""Section 6: cluster membership changes. See also chapter 4 of Ongaro's thesis."""

from enum import IntEnum

import numpy as np

from tracekit.base.arrays import union
from tracekit.base.statements import Statement, Why
from tracekit.checks.raft.members import Configuration, ConfigurationEntries
from tracekit.checks.raft.rules.common import COMMIT, ENTRIES, MEMBERS_CHANGE, ROLE, raft_rule
from tracekit.checks.raft.view import Raft
from tracekit.checks.rules.answers import NO, YES, answer, equal, unless
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.fields import is_recorded
from tracekit.checks.rules.rule import Finding, every
from tracekit.results import Violation


class Change(IntEnum):
    """How the voters change: not at all, by one, by joint consensus, or by too many at once."""

    NONE, SINGLE, JOINT, APART, UNKNOWN = range(5)


UNSAFE_CHANGES = {
    "change-before-last-committed": (
        "before the last change (entry {}) was committed. "
        "Only one change may be in progress at a time."
    ),
    "configurations-apart": (
        "in one step. A majority of the old voters and a majority of the new voters need not "
        "overlap, so each could decide on its own."
    ),
    "change-before-own-term-committed": (
        "before an entry of its own term was committed. "
        "It may not know about another leader's change, and the two majorities need not overlap."
    ),
}
"""The ways in which a change of voters can break the rules, and why each is unsafe."""


@raft_rule(
    "raft.configuration-change",
    "change",
    "raft.entry_configurations",
    COMMIT,
    applies=MEMBERS_CHANGE,
    method="each configuration that a leader appends against the one before it in its log",
    reads=(ROLE, *ENTRIES),
)
def configuration_change(raft: Raft) -> Finding:
    """6: the old and the new majority must not decide independently.

    Thesis 4.1: one change at a time.
    """
    voters = raft.voters
    logs = raft.logs
    changes = voters.appended
    previous_entry = voters.before(changes.entry)
    old = voters.of(previous_entry, raft.process[changes.at])
    commit = raft.known_commit[changes.at]
    commit_unknown = ~raft.records_commits[changes.at] | (commit < 0)

    # The previous change, if there is one, must be committed.
    previous_index = logs.index_of(previous_entry)
    is_first = previous_index == 0
    previous_committed = answer(is_first | (previous_index <= commit), known=previous_index >= 0)
    previous_committed = unless(commit_unknown & ~is_first, previous_committed)

    # Every old majority must overlap every new one.
    step = np.full(len(changes), Change.UNKNOWN, np.int8)
    for case in np.flatnonzero(old > 0):
        step[case] = _classify_change(voters.known[old[case]], voters.known[changes.new[case]])
    step_known = (step != Change.UNKNOWN) & logs.sure[changes.at]
    majorities_overlap = answer(step != Change.APART, known=step_known)

    # Before it changes a single voter, the leader must have committed an entry of its own term. A
    # change that takes effect only when applied is itself such an entry, committed by the old
    # voters.
    committed_term = logs.term_of(logs.entries(changes.at, commit))
    own_term_committed = np.where(commit > 0, equal(committed_term, raft.term[changes.at]), NO)
    own_term_committed = unless(commit_unknown, own_term_committed)
    needs_own_term = (step == Change.SINGLE) & (not voters.late)
    leader_ready = np.where(needs_own_term, own_term_committed, YES)

    def describe(case: int) -> Violation:
        if previous_committed[case] == NO:
            anomaly = "change-before-last-committed"
        elif majorities_overlap[case] == NO:
            anomaly = "configurations-apart"
        else:
            anomaly = "change-before-own-term-committed"
        return _describe_change(raft, anomaly, changes[[case]], old[case], previous_index[case])

    answers = np.minimum.reduce([previous_committed, majorities_overlap, leader_ready])
    why = Statement(
        Why.EVENTS_MISSING, "the previous configuration or the commit index is not recorded"
    )
    return every(changes, answers, describe, why)


def _describe_change(
    raft: Raft, anomaly: str, change: ConfigurationEntries, old: int, previous_index: int
) -> Violation:
    at = int(change.at[0])
    index = raft.shown(change.index[0])
    leader = raft.name(at)
    term = raft.term[at]
    commit = raft.shown(max(int(raft.commit[at]), 0))
    old_voters = raft.voters.text(old)
    new_voters = raft.voters.text(change.new[0])

    events = [(event, f"leads term {term}") for event in raft.took_lead(at) if event != at]
    label = f"appends entry {index}, configuration {new_voters}; commit index {commit}"
    why_unsafe = UNSAFE_CHANGES[anomaly].format(raft.shown(previous_index))
    return raft.violation(
        anomaly,
        f"{leader}, leader of term {term}, changed the voters from {old_voters} to {new_voters} "
        f"(entry {index}) {why_unsafe}",
        [*events, (at, label)],
        facts={"leader": leader, "term": term, "index": index, "before": old_voters},
    )


def _classify_change(old: Configuration, new: Configuration) -> Change:
    """Classifies the step from one configuration to the next."""
    if new.outgoing:
        enters_joint = not old.outgoing and new.outgoing == old.voters
        return Change.JOINT if enters_joint or new == old else Change.APART
    if old.outgoing:
        leaves_joint = new.voters == old.voters
        return Change.JOINT if leaves_joint else Change.APART

    added_or_removed = set(old.voters) ^ set(new.voters)
    if not added_or_removed:
        return Change.NONE
    return Change.SINGLE if len(added_or_removed) == 1 else Change.APART


@raft_rule(
    "raft.configuration-in-use",
    "decision",
    "raft.entry_configurations",
    "raft.voters",
    applies=MEMBERS_CHANGE,
    reads=(ROLE, *ENTRIES),
)
def configuration_in_use(raft: Raft) -> Finding:
    """6: a server always uses the latest configuration in its log, regardless of whether the entry
    is committed.
    """
    voters = raft.voters
    effective_once_applied = voters.late
    if voters.reason:
        return Finding(0, reasons=(voters.reason,))
    if not voters.are_logged:
        return Finding(0)

    # The voters matter when a server wins an election and when it commits.
    elections = raft.leaders.at[raft.leaders.won]
    decisions = Facts(union(elections, raft.logs.commits.at))
    if effective_once_applied:
        answers = voters.in_use_late(decisions.at)
        method = "configuration in use at each decision; in effect once applied"
    else:
        answers = voters.in_use(decisions.at)
        method = "configuration in use at each decision; in effect once in the log"

    # If the run does not say when a configuration takes effect, either convention may be right.
    missing = "the configuration in the log, or the one in use, is not recorded"
    if not is_recorded(raft.execution, "raft.effective"):
        missing += ", nor is when a new one takes effect (raft.effective)"
        if (answers == NO).any():
            answers = unless(voters.in_use_late(decisions.at) != NO, answers)

    def describe(case: int) -> Violation:
        at = int(decisions.at[case])
        return _describe_wrong_voters(raft, at, is_election=at in elections)

    return every(
        decisions, answers, describe, Statement(Why.EVENTS_MISSING, missing), method=method
    )


def _describe_wrong_voters(raft: Raft, at: int, is_election: bool) -> Violation:
    voters = raft.voters
    server = raft.name(at)
    term = raft.term[at]
    entry = int(voters.in_log(np.array([at - 1]))[0])
    index = raft.shown(raft.logs.index_of(np.array([max(entry, 0)]))[0])
    in_log = voters.text(voters.of(np.array([entry]), raft.process[[at]])[0])
    used = voters.text(voters.used[at - 1])

    if is_election:
        did = f"won the election of term {term}"
        label = f"leads with the voters {used}"
    else:
        did = f"committed up to entry {raft.shown(raft.commit[at])}"
        label = f"commits with the voters {used}"
    if voters.late:
        objection = (
            "it did not know that this configuration was committed, or had applied a later one."
        )
    else:
        objection = (
            f"the latest configuration in its log is {in_log} (entry {index}). "
            "A server must use its latest configuration immediately."
        )

    stored = raft.logs.stored(entry, raft.process[at]) if entry > 0 else ()
    events = [(event, f"stores entry {index}, configuration {in_log}") for event in stored]
    return raft.violation(
        "wrong-configuration-in-use",
        f"{server} {did} with the voters {used}, but {objection}",
        [*events, (at, label)],
        facts={"process": server, "term": term, "used": used, "in_log": in_log, "index": index},
    )
