"""Checks that Raft never loses or changes a committed entry (section 5.4 of the Raft paper).

The four rules follow Raft's own argument. A committed entry is on a majority, and a leader needs
the votes of a majority, so one of its voters has the entry. If voters refuse candidates whose logs
are behind (`vote_up_to_date`), and leaders count replicas only for entries of their own term
(`commit_current_term`), then every later leader has the entry (`leader_completeness`). So no two
servers apply different entries at an index (`state_machine_safety`). For example::

    n1 and n2 store entry 1 of term 1, and n1 commits it. n3's log is empty.
    n2 votes for n3 in term 2             breaks vote_up_to_date
    n3 leads term 2 without the entry     breaks leader_completeness
    n3 commits its own entry at index 1   breaks state_machine_safety

Each step is checked separately, so a bug is found even in a run where it happens to lose no data.
The rules compare terms and indexes in the servers' rebuilt logs, and need no shared clock.
"""

from dataclasses import replace
from functools import partial

import numpy as np

from tracekit.base.statements import Statement, Why
from tracekit.checks.raft.commands import doubt_misplaced_commands
from tracekit.checks.raft.rules import evidence, violations
from tracekit.checks.raft.rules.common import (
    COMMIT,
    ENTRIES,
    LOG,
    ROLE,
    VOTE,
    raft_rule,
    without_terms,
)
from tracekit.checks.raft.view import Raft
from tracekit.checks.raft.votes import candidacies
from tracekit.checks.rules.answers import answer
from tracekit.checks.rules.rule import Finding, every, one, together
from tracekit.results import Violation

NO_LAST_ENTRY = Statement(
    Why.FIELD_MISSING,
    "the last log entry of the voter or the candidate is not recorded (raft.last_index, "
    "raft.last_term)",
)
NO_ENTRY_TERM = Statement(
    Why.FIELD_MISSING, "the term of the entry is not recorded (raft.entry_terms)"
)
NO_LOG_OF_LEADER = Statement(
    Why.EVENTS_MISSING,
    "the leader's log is not fully recorded (raft.log_from, or raft.last_index and raft.last_term)",
)
TOO_DIVERSE = Statement(Why.UNSUPPORTED, "committed logs diverge too much to follow them all")


@raft_rule(
    "raft.vote-up-to-date",
    "vote",
    VOTE,
    method="last term, then last index, at each vote",
    reads=ENTRIES,
)
def vote_up_to_date(raft: Raft) -> Finding:
    """5.4.1: the voter denies its vote if its own log is more up-to-date than that of the
    candidate.
    """
    for_others = raft.votes.candidate != raft.votes.voter
    votes = raft.votes[for_others & raft.votes.cast].by("term")
    candidate = candidacies(raft.logs, votes)
    voter = evidence.logs_of_voters(raft, votes, candidate)

    # Logs are compared by their last term, and then by their length.
    has_older_term = candidate.last_term < voter.last_term
    is_shorter = (candidate.last_term == voter.last_term) & (
        candidate.last_index < voter.last_index
    )
    is_behind = has_older_term | is_shorter

    def describe(case: int) -> Violation:
        return violations.describe_stale_vote(
            raft, votes[[case]], candidate[[case]], voter.at[case]
        )

    known = evidence.shows_logs_at_vote(raft, votes, voter, candidate, is_behind)
    finding = every(votes, answer(~is_behind, known), describe, NO_LAST_ENTRY)
    return raft.keep_proven(
        finding, lambda: evidence.proves_stale_vote(raft, votes, voter, candidate)
    )


@raft_rule(
    "raft.commit-current-term",
    "commit",
    ROLE,
    COMMIT,
    LOG,
    method="term of the entry at each new commit index of a leader",
    reads=(ROLE, *ENTRIES),
)
def commit_current_term(raft: Raft) -> Finding:
    """5.4.2: only log entries from the leader's current term are committed by counting replicas."""
    commits = evidence.whole_commits(raft).by("term")
    entry_term = raft.logs.term_of(commits.entry)
    is_current = entry_term == commits.term

    def describe(case: int) -> Violation:
        return violations.describe_old_term_commit(raft, commits[[case]], entry_term[case])

    known = is_current | evidence.shows_term_of_entry(raft, commits, entry_term)
    finding = every(commits, answer(is_current, known), describe, NO_ENTRY_TERM)
    return raft.keep_proven(
        finding, lambda: evidence.proves_old_term_commit(raft, commits, entry_term)
    )


@raft_rule(
    "raft.leader-completeness",
    "term",
    COMMIT,
    LOG,
    method="committed logs by term against each leader's first log",
    reads=(ROLE, *ENTRIES),
)
def leader_completeness(raft: Raft) -> Finding:
    """5.4: if an entry is committed in a term, it is present in the logs of the leaders of all
    higher terms.
    """
    logs = raft.logs
    leaders = raft.leaders.by("group", "term")
    committed = logs.committed[raft.term[logs.committed.at] >= 0].by("group", "term")
    if not evidence.shows_leaders_and_commits(raft, leaders, committed):
        return evidence.add_lost_entries(raft, Finding(0, reasons=evidence.why_no_roles(raft)))

    missing_index, committed_log, gave_up = logs.first_missing(leaders, committed)
    is_complete = missing_index == 0

    def describe(case: int) -> Violation:
        index = int(missing_index[case])
        entry = logs.ancestor(committed_log[case], index)
        return violations.describe_missing_entry(raft, leaders[[case]], committed, entry, index)

    known = evidence.shows_log_of_leader(raft, leaders, is_complete)
    reasons = (TOO_DIVERSE,) if gave_up else raft.unreadable(ROLE)
    reasons += without_terms(raft, logs.writes[logs.writes.command < 0])
    answers = answer(is_complete, known)
    finding = every(
        leaders, answers, describe, NO_LOG_OF_LEADER, reasons=reasons, rests_on=logs.rests_on
    )
    finding = raft.keep_proven(
        finding, lambda: evidence.proves_missing_entry(raft, leaders, committed)
    )
    return evidence.add_lost_entries(raft, finding)


@raft_rule(
    "raft.state-machine-safety",
    "applied entry",
    COMMIT,
    LOG,
    reads=(*ENTRIES, "raft.apply_index"),
    doubts=doubt_misplaced_commands,
)
def state_machine_safety(raft: Raft) -> Finding:
    """5.4.3: if a server has applied a log entry at a given index, no other server ever applies
    another one there.
    """
    if not evidence.shows_applied_entries(raft):
        return _compare_committed_entries(raft)
    applied = _compare_applied_entries(raft)
    if not evidence.shows_more_by_commits(raft):
        return applied

    committed = _compare_committed_entries(raft)
    if not len(committed.broken):
        return applied
    # If several Raft groups are being checked at once, this raises so that each is checked alone.
    raft.sections.agree(np.arange(len(raft.sections)))
    method = "committed and applied entries, by index"
    return together(
        raft, applied.unit, committed, applied, examined=applied.examined, method=method
    )


def _compare_applied_entries(raft: Raft) -> Finding:
    """Requires one term and one command per index."""
    entries = raft.applied
    return one(
        "term",
        "command",
        per=["group", "index"],
        of=entries,
        among=(raft.process[entries.at], "index"),
        describe=partial(violations.describe_different_entries, raft, by_applied=True),
        examined=len(entries),
        certain=np.full(len(entries), True),
        reasons=evidence.doubt_commands(raft, entries, "raft.apply_digest"),
        unit="applied entry",
        method="entries applied, by index",
    )


def _compare_committed_entries(raft: Raft) -> Finding:
    """Requires the same of the committed entries, since a server will apply those."""
    entries = raft.logs.committed_entries
    finding = one(
        "term",
        "command",
        per=["group", "index"],
        of=entries,
        describe=partial(violations.describe_different_entries, raft, by_applied=False),
        examined=len(entries),
        reasons=evidence.doubt_commands(raft, entries, "raft.entry_digests", "raft.apply_digest"),
        rests_on=raft.logs.rests_on,
        unit="committed entry",
        method="committed entries, by index, since no applied entries can be compared",
    )
    finding = replace(finding, certain=lambda: evidence.certain_conflicts(raft, entries))
    return raft.keep_proven(finding, needs_roles=False)
