"""Checks how entries get into the servers' logs, and stay there (section 5.3 of the Raft paper).

A leader only appends to its own log (`leader_append_only`), so an index and a term name one entry.
A follower takes entries only after one that it shares with the leader, and removes its own only if
they conflict (`truncate_on_conflict`). So two logs that share an entry agree up to it
(`log_matching`). The boxes here are the terms of the entries at the indexes 1 to 3::

    n1: [1] [1] [3]
    n2: [1] [2] [3]     breaks log_matching: both have entry 3 of term 3, but differ before it

The other rules are about commits: one needs a majority, and is never taken back.
"""

from dataclasses import replace
from functools import partial

import numpy as np

from tracekit.base.statements import Key, Statement, Why
from tracekit.checks.raft.early_applications import find_early_applications
from tracekit.checks.raft.logs import SHORT, Entries
from tracekit.checks.raft.logs.replicas import (
    add_acknowledgements,
    add_removed_entries,
    stored_before,
)
from tracekit.checks.raft.observed import (
    ENTRIES_ACKNOWLEDGED,
    PastByValue,
    are_logs_observed,
    is_seen_leaving_term,
)
from tracekit.checks.raft.rules import evidence, violations
from tracekit.checks.raft.rules.common import (
    COMMIT,
    DIGESTS,
    ENTRIES,
    LOG,
    OTHER_CHANGES,
    ROLE,
    TERM,
    raft_rule,
    without_commands,
    without_terms,
)
from tracekit.checks.raft.view import Raft
from tracekit.checks.rules.answers import MAYBE, YES, Answers, answer, unless
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.past import Past
from tracekit.checks.rules.rule import Finding, every, one
from tracekit.results import Violation


@raft_rule(
    "raft.leader-append-only",
    "log entry",
    ROLE,
    LOG,
    method="log changes while leading",
    reads=(ROLE, *ENTRIES, DIGESTS),
)
def leader_append_only(raft: Raft) -> Finding:
    """5.3: a leader never overwrites or deletes entries in its log; it only appends new entries."""
    changes = raft.logs.changes[evidence.are_by_leader(raft)]
    rewrites = changes[changes.replaced > 0]

    def describe(case: int) -> Violation:
        return violations.describe_rewrite(
            raft, int(rewrites.at[case]), int(rewrites.replaced[case])
        )

    finding = every(
        rewrites,
        answer(False, known=evidence.shows_rewrite(raft, rewrites)),
        describe,
        OTHER_CHANGES,
        certain=evidence.is_certain_rewrite(raft, rewrites),
        examined=int(changes.listed.sum()),
        reasons=evidence.doubt_unlisted_entries(raft, changes),
    )
    return raft.keep_proven(finding, lambda: evidence.proves_rewrite(raft, rewrites))


@raft_rule(
    "raft.truncate-on-conflict",
    "log change",
    LOG,
    method="removed entries against their replacements",
    reads=ENTRIES,
)
def truncate_on_conflict(raft: Raft) -> Finding:
    """Figure 2, AppendEntries, receiver 3: if an existing entry conflicts with a new one (same
    index but different terms), delete the existing entry and all that follow it.
    """
    logs = raft.logs
    changes = logs.changes[evidence.are_by_follower(raft)]
    removals = changes[(changes.replaced > 0) & ~raft.named("raft.store")[changes.at]]
    # After a conflict, the new entry takes the place of the first removed one.
    has_conflict = logs.entries(removals.until, removals.replaced) != SHORT

    def describe(case: int) -> Violation:
        return violations.describe_removal(
            raft, int(removals.at[case]), int(removals.replaced[case])
        )

    answers = evidence.allow_for_unseen_conflicts(raft, removals, has_conflict)
    finding = every(removals, answers, describe, OTHER_CHANGES, examined=len(changes))
    return raft.keep_proven(finding, lambda: evidence.proves_removal(raft, removals))


@raft_rule(
    "raft.log-matching",
    "log entry",
    LOG,
    "raft.entry_terms",
    method="one command and one predecessor for each index and term, over all logs ever held",
    reads=ENTRIES,
)
def log_matching(raft: Raft) -> Finding:
    """5.3: if two entries in different logs have the same index and term, then they store the same
    command, and the logs are identical in all preceding entries.
    """
    entries = raft.logs.all
    describe = partial(violations.describe_mismatch, raft)
    one_per_entry = partial(one, per=["group", "index", "term"], describe=describe)

    # By induction, logs agree in all preceding entries if each entry has only one predecessor.
    finding = one_per_entry("command", "previous_term", of=entries)

    def certain_mismatches() -> list[Entries]:
        # Different commands are always certain; different predecessors only if the same events
        # list them.
        commands = one_per_entry("command", of=entries)
        predecessors = one_per_entry("previous_term", of=entries[entries.inner])
        return [*commands.broken, *predecessors.broken]

    reasons = without_terms(raft, raft.logs.writes)
    reasons = reasons or without_commands(entries.command, "raft.entry_digests")
    is_compared = evidence.shows_several_logs(raft) or len(finding.broken) > 0
    examined = finding.examined if is_compared else 0
    finding = replace(finding, certain=certain_mismatches, examined=examined, reasons=reasons)
    return raft.keep_proven(finding, needs_roles=False)


@raft_rule(
    "raft.commit-index-monotonic",
    "commit",
    COMMIT,
    method="recorded commit indexes in program order",
    reads=(),
)
def commit_index_monotonic(raft: Raft) -> Finding:
    """Figure 2: commitIndex increases monotonically; it is volatile."""
    old = raft.before(raft.commit)
    new = raft.commit
    comparable = (old >= 0) & (new >= 0) & ~raft.restart
    decreases = Facts(np.flatnonzero(comparable & (new < old)))

    # An unrecorded restart would explain a decrease, but it would also end a leadership.
    at = decreases.at
    still_leads = raft.still_leads[at] & raft.present(ROLE)[at] & raft.present(TERM)[at]
    answers = answer(False, known=still_leads | ~raft.may_have_restarted(at))

    commits = np.flatnonzero((comparable & (new != old)) | ((old < 0) & (new > 0)))
    examined = int(raft.sections.count(commits)[raft.sections.having(comparable)].sum())

    def describe(case: int) -> Violation:
        return violations.describe_lower_commit(raft, at[case], raft.shown(old[at[case]]))

    advice = "record raft.init or raft.restart at every start"
    if raft.logging.has_templates:
        advice = "describe such lines with `restart`"
    sentence = "the commit index fell, but the process may have restarted"
    why = Statement(Why.EVENTS_MISSING, sentence).with_step(advice, in_brackets=True)
    return every(decreases, answers, describe, why, certain=still_leads, examined=examined)


@raft_rule(
    "raft.commit-stability",
    "log entry",
    COMMIT,
    LOG,
    method="log changes against the previous commit index",
    reads=(*ENTRIES, DIGESTS),
)
def commit_stability(raft: Raft) -> Finding:
    """5.3: committed entries are durable."""
    changes = raft.logs.changes
    commit_before = evidence.commit_before_changes(raft)
    loses_committed = (changes.replaced > 0) & (changes.replaced <= commit_before)
    losses = changes[loses_committed]
    commit = commit_before[loses_committed]

    def describe(case: int) -> Violation:
        index = int(losses.replaced[case])
        return violations.describe_loss(raft, int(losses.at[case]), index, commit[case])

    is_certain = evidence.is_certain_loss(raft, losses, commit)
    finding = every(
        losses,
        answer(False, known=evidence.shows_loss(raft, losses, is_certain)),
        describe,
        OTHER_CHANGES,
        certain=is_certain,
        examined=int(changes.listed[commit_before >= 0].sum()),
        reasons=evidence.doubt_commits_beyond_logs(raft),
        rests_on=raft.logs.rests_on,
    )
    prove = partial(evidence.proves_loss, raft, losses, is_certain)
    return raft.keep_proven(finding, prove, needs_roles=False)


@raft_rule("raft.commit-quorum", "commit", ROLE, COMMIT, LOG, reads=(ROLE, *ENTRIES))
def commit_quorum(raft: Raft) -> Finding:
    """5.3: a log entry is committed once the leader that created it has replicated it on a majority
    of the servers.
    """
    finding = _judge_commits(raft)
    if not len(finding.broken) and len((early := find_early_applications(raft)).broken):
        return replace(early, examined=max(finding.examined, early.examined), method=finding.method)
    return finding


def _judge_commits(raft: Raft) -> Finding:
    commits = raft.logs.commits
    if not raft.may_follow_messages and len(commits) and not raft.voters.reason:
        return _judge_described_commits(raft)
    is_unordered = bool(raft.logs.past.why_no_order)
    by_states = is_unordered and not raft.voters.reason and are_logs_observed(raft)
    past = PastByValue(raft, raft.term) if by_states else raft.logs.past
    stored = _find_replicas(raft, past)

    def describe(case: int) -> Violation:
        return violations.describe_too_few_replicas(raft, past, commits[[case]], stored[case])

    if by_states and raft.sections.any(commits.at):
        answers = raft.unless_deferred(commits.at, _judge_by_states(raft, stored))
        why = Statement(
            Why.ORDER_UNKNOWN,
            "too few servers show the entry before its commit",
        ).with_step(
            "record each state before the response leaves, or record the messages", in_brackets=True
        )
        rests_on = (*raft.voters.rests_on, ENTRIES_ACKNOWLEDGED)
        method = "entries that the servers' states show"
        return every(commits, answers, describe, why, rests_on=rests_on, method=method)

    why = Statement(
        Why.EVENTS_MISSING, "the logs of too many voters are not recorded at that point"
    )
    method = "entries stored before each commit"
    return raft.by_quorum(commits, stored, past, describe, why, method=method)


def _judge_described_commits(raft: Raft) -> Finding:
    """Compares each commit with the entries that servers have printed by then."""
    commits = raft.logs.commits
    described = raft.described
    if described.clock is None:
        why = Statement(
            Why.ORDER_UNKNOWN, "the logs have no times that order their lines", key=Key.NEEDS_TIMES
        )
        return Finding(0, reasons=(why,))
    past = PastByValue(raft, described.clock)
    stored = _find_replicas(raft, past)
    answers = unless(not described.is_one_log, raft.voters.quorum(commits.at, stored))

    def describe(case: int) -> Violation:
        return violations.describe_too_few_replicas(raft, past, commits[[case]], stored[case])

    why = Statement(Why.EVENTS_MISSING, "too few servers show the entry before its commit")
    rests_on = (*raft.voters.rests_on, ENTRIES_ACKNOWLEDGED)
    method = "entries that the servers' lines show"
    return raft.keep_proven(
        every(commits, answers, describe, why, rests_on=rests_on, method=method)
    )


def _find_replicas(raft: Raft, past: Past) -> Answers:
    """Shape (commits, names): who had stored the entry in the past of each commit."""
    commits = raft.logs.commits
    stored = stored_before(raft.logs, commits, past)

    # Look for further evidence only where a quorum is still lacking.
    lacks_quorum = raft.voters.quorum(commits.at, stored) != YES
    add_removed_entries(raft.logs, stored, commits, lacks_quorum, past)
    lacks_quorum = raft.voters.quorum(commits.at, stored) != YES
    return add_acknowledgements(raft.logs, stored, commits, lacks_quorum)


def _judge_by_states(raft: Raft, stored_in_term: Answers) -> Answers:
    """Whether each commit had a quorum, if no messages order the events.

    Clocks may differ, so timestamps prove no violation. Terms do: a server that left the leader's
    term without the entry never acknowledged it.
    """
    at = raft.logs.commits.at
    stored_in_time = _find_replicas(raft, PastByValue(raft, raft.numbers("time_ns")))
    at_most = unless(~is_seen_leaving_term(raft, at), stored_in_term)
    stored = np.where(stored_in_time == YES, YES, np.minimum(at_most, MAYBE))
    return raft.voters.quorum(at, stored)
