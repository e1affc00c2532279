"""Section 6: cluster membership changes. See also chapter 4 of Ongaro's thesis."""

from __future__ import annotations

from enum import IntEnum

import numpy as np

from tracekit.base.arrays import union
from tracekit.base.statements import Statement, Why
from tracekit.checks.raft.members import Configuration
from tracekit.checks.raft.rules.common import (
    COMMIT,
    ENTRIES,
    MEMBERS_CHANGE,
    ROLE,
    raft_rule,
)
from tracekit.checks.raft.view import Raft
from tracekit.checks.rules.answers import NO, YES, answer, equal, unless
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.fields import is_recorded
from tracekit.checks.rules.rule import Finding, every
from tracekit.results import Violation


class Change(IntEnum):
    """How the voters change: not at all, by a single one, through joint consensus, or by too many
    at once.
    """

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
    changes = raft.voters.appended
    node = voters.before(changes.entry)
    commit = raft.known_commit[changes.at]
    old = voters.of(node, raft.process[changes.at])
    last = logs.index_of(node)
    silent = ~raft.records_commits[changes.at] | (commit < 0)
    alone = unless(silent & (last != 0), answer((last == 0) | (last <= commit), last >= 0))
    own = equal(logs.term_of(logs.entries(changes.at, commit)), raft.term[changes.at])
    # whether an entry of its own term is committed
    own = unless(silent, np.where(commit > 0, own, NO))
    pairs = zip(old, changes.new, strict=True)
    step = np.array(
        [
            _classify_change(voters.known[a], voters.known[b]) if a > 0 else Change.UNKNOWN
            for a, b in pairs
        ],
        np.int8,
    )
    overlap = answer(step != Change.APART, (step != Change.UNKNOWN) & logs.sure[changes.at])

    def describe(case: int) -> Violation:
        at = int(changes.at[case])
        index = changes.index[case]
        before = voters.text(old[case])
        name = raft.name(at)
        term = raft.term[at]
        new = voters.text(changes.new[case])
        anomaly, why = list(UNSAFE_CHANGES.items())[(alone[case], overlap[case], NO).index(NO)]
        return raft.violation(
            anomaly,
            f"{name}, leader of term {term}, changed the voters from {before} to {new} (entry "
            f"{index}) " + why.format(last[case]),
            [
                *((p, f"leads term {term}") for p in raft.took_lead(at) if p != at),
                (
                    at,
                    (
                        f"appends entry {index}, configuration {new}; commit index "
                        f"{max(int(raft.commit[at]), 0)}"
                    ),
                ),
            ],
            facts={"leader": name, "term": term, "index": index, "before": before},
        )

    # A change that takes effect only when applied is itself an entry of the term, committed by the
    # old voters.
    answers = np.minimum.reduce(
        [alone, overlap, np.where((step == Change.SINGLE) & (not voters.late), own, YES)]
    )
    return every(
        changes,
        answers,
        describe,
        Statement(
            Why.EVENTS_MISSING, "the previous configuration or the commit index is not recorded"
        ),
    )


def _classify_change(old: Configuration, new: Configuration) -> Change:
    """Classifies the step from one configuration to the next."""
    if new.outgoing:
        return (
            Change.JOINT
            if new == old or (not old.outgoing and new.outgoing == old.voters)
            else Change.APART
        )
    if old.outgoing:
        return Change.JOINT if new.voters == old.voters else Change.APART
    return (Change.NONE, Change.SINGLE, Change.APART)[min(len({*old.voters} ^ {*new.voters}), 2)]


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
    late = raft.voters.late
    if voters.reason or not voters.are_logged:
        return Finding(0, reasons=(voters.reason,) if voters.reason else ())
    won = raft.leaders.at[raft.leaders.won]
    decisions = Facts(union(won, raft.logs.commits.at))
    answers = (voters.in_use_late if late else voters.in_use)(decisions.at)
    stated = is_recorded(raft.execution, "raft.effective")
    if not stated and (answers == NO).any():
        answers = unless(voters.in_use_late(decisions.at) != NO, answers)

    def describe(case: int) -> Violation:
        at = int(decisions.at[case])
        name = raft.name(at)
        term = raft.term[at]
        node = int(voters.in_log(np.array([at - 1]))[0])
        wanted = voters.text(voters.of(np.array([node]), raft.process[[at]])[0])
        used = voters.text(voters.used[at - 1])
        index = int(raft.logs.index_of(np.array([max(node, 0)]))[0])
        did = (
            f"won the election of term {term}"
            if at in won
            else f"committed up to entry {raft.commit[at]}"
        )
        but = (
            f"the latest configuration in its log is {wanted} (entry {index}). "
            "A server must use its latest configuration immediately."
        )
        if late:
            but = (
                "it did not know that this configuration was committed, or had applied a later one."
            )
        return raft.violation(
            "wrong-configuration-in-use",
            f"{name} {did} with the voters {used}, but {but}",
            [
                *(
                    (p, f"stores entry {index}, configuration {wanted}")
                    for p in (raft.logs.stored(node, raft.process[at]) if node > 0 else ())
                ),
                (at, f"{'leads' if at in won else 'commits'} with the voters {used}"),
            ],
            facts={"process": name, "term": term, "used": used, "in_log": wanted, "index": index},
        )

    unstated = "" if stated else ", nor is when a new one takes effect (raft.effective)"
    return every(
        decisions,
        answers,
        describe,
        Statement(
            Why.EVENTS_MISSING,
            f"the configuration in the log, or the one in use, is not recorded{unstated}",
        ),
        method=(
            "configuration in use at each decision; in effect once "
            f"{'applied' if late else 'in the log'}"
        ),
    )
