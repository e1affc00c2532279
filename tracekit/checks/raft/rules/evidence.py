"""What does the recording show? The questions that Raft's rules ask before they accuse a server.

The paper knows every server's state. A recording may not, so a case that looks wrong may be right::

    n1: stores entry 5 of term 2
    n1: commits up to 5, as leader of term 3

This breaks the rule that a leader commits only entries of its own term, unless n1 replaced entry 5
between the two events. Two sorts of function deal with that, each with an answer for every case:

- ``shows_...`` says whether the events decide the case. If not, the case is undecided.
- ``proves_...`` is for logs that are read with templates, where a server may have done anything in
  lines that no template covers. It says whether the violation stands whatever those lines say.
  Only `Raft.keep_proven` calls these, and it reports any other violation as at most suspected.

The sections follow the rules of `elections`, `replication` and `safety`.
"""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, isin
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.checks.raft.commands import Commands, applied_commands
from tracekit.checks.raft.logs import SHORT, Changes, Commits, Committed
from tracekit.checks.raft.lost_entries import find_lost_entries
from tracekit.checks.raft.observed import OBSERVED, has_first_log
from tracekit.checks.raft.rules.common import COMMIT, LOG, ROLE, TERM, without_commands
from tracekit.checks.raft.shown_votes import voted_by_states
from tracekit.checks.raft.state import Applied, Leaders
from tracekit.checks.raft.view import Raft
from tracekit.checks.raft.votes import Candidacy, Votes, may_have_voted, votes_in_responses
from tracekit.checks.rules.answers import NO, YES, Answers, answer, unless
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.fields import is_recorded, missing_fields
from tracekit.checks.rules.rule import Finding
from tracekit.trace.schema import Kind

BY_NEW_ENTRIES = "the first entry of each term against the commits of lower terms"


# A leader needs a majority


def who_voted(raft: Raft, winners: Leaders, *, by_messages: bool) -> Answers:
    """Shape (winners, names): who had voted for each winner, by the messages or else the states."""
    if by_messages:
        votes = raft.votes + votes_in_responses(raft, Kind.RECEIVE)
        voted = raft.past_votes.who_did(winners, votes, "voter", "term", process="candidate")
        voted = unless(may_have_voted(raft, winners), voted)
    else:
        voted = voted_by_states(raft, winners, raft.votes + raft.received_votes)

    # A candidate with no recorded vote in its term voted for itself.
    has_no_vote = ~winners.among(raft.votes, "term", process="voter")
    voted[np.flatnonzero(has_no_vote), winners.process[has_no_vote]] = YES
    return voted


def allow_for_unseen_votes(
    raft: Raft, winners: Leaders, has_quorum: Answers
) -> tuple[Answers, Statement]:
    """Whether each winner had a quorum by the servers' states, and why that may be unknown."""
    answers = raft.unless_deferred(winners.at, has_quorum)
    has_all_votes = raft.gaps.declared_complete and "raft.vote" in raft.trace.whole
    if raft.logging.omits_events and not has_all_votes and (answers == NO).any():
        sentence = "the leader has too few votes, unless some are in lines that are not described"
        return unless(True, answers), Statement(Why.EVENTS_MISSING, sentence, excusable=False)
    sentence = "the votes are missing, follow the election, or name no known server"
    return answers, Statement(Why.EVENTS_MISSING, sentence)


# A leader only appends


def are_by_leader(raft: Raft) -> Bool:
    """Which log changes a server made while it was known to lead."""
    at = raft.logs.changes.at
    are_by_leader = raft.logs.still_leads[at]
    if raft.logging.omits_events and len(at):
        are_by_leader &= raft.described.is_in_term(at) | raft.named("raft.propose")[at]
    return are_by_leader


def _removed_term(raft: Raft, changes: Changes) -> Int64:
    """The term of the first entry that each change replaces or removes."""
    return raft.logs.term_of(raft.logs.entries(changes.at - 1, changes.replaced))


def _removes_own_entry(raft: Raft, rewrites: Changes) -> Bool:
    """Only the leader itself can have written, and removed, entries of its own term."""
    is_own: Bool = _removed_term(raft, rewrites) == raft.term[rewrites.at]
    return is_own


def shows_rewrite(raft: Raft, rewrites: Changes) -> Bool:
    """Whether the leader still had the entries that it seems to replace."""
    return _removes_own_entry(raft, rewrites) | raft.logs.kept(rewrites.at)


def is_certain_rewrite(raft: Raft, rewrites: Changes) -> Bool:
    """Whether the recorded values show a rewrite even if events are missing."""
    states_term = raft.present(TERM)
    shows_state = raft.logs.recording.prints_log & states_term
    shows_both_logs = shows_state[rewrites.at - 1] & shows_state[rewrites.at]
    is_certain: Bool = (_removes_own_entry(raft, rewrites) | shows_both_logs) & states_term[
        rewrites.at
    ]
    return is_certain


def proves_rewrite(raft: Raft, rewrites: Changes) -> Bool:
    """Whether no earlier leader can have removed the entries first."""
    term = _removed_term(raft, rewrites)
    survives = raft.described.survives(rewrites.replaced, term, raft.term[rewrites.at])
    return survives | is_certain_rewrite(raft, rewrites)


def doubt_unlisted_entries(raft: Raft, changes: Changes) -> tuple[Statement, ...]:
    """A reason against a pass if leaders change their logs, but never say what they write."""
    may_omit_entries = raft.sections.having(changes.at[~raft.flags(OBSERVED)[changes.at]])
    lists_entries = raft.sections.having(changes.at[changes.listed > 0])
    if not (may_omit_entries & ~lists_entries).any():
        return ()
    missing = "leaders changed their logs, but what they wrote is not recorded (raft.entry_terms)"
    return (Statement(Why.FIELD_MISSING, missing),)


# A follower truncates only on a conflict


def are_by_follower(raft: Raft) -> Bool:
    """Which log changes are left once leading, crashes, snapshots and rollbacks are ruled out."""
    at = raft.logs.changes.at
    by_snapshot = raft.numbers("raft.snapshot_index")[at] >= 1  # Figure 13
    by_rollback = raft.flags("raft.rollback")[at]
    by_follower: Bool = ~are_by_leader(raft) & ~_are_by_crash(raft) & ~by_snapshot & ~by_rollback
    return by_follower


def _are_by_crash(raft: Raft) -> Bool:
    """Which log changes a crash may explain, since it can lose entries that nobody relies on yet.

    A follower acknowledges an entry in the step that stores it. A leader may save its own later.
    """
    changes = raft.logs.changes
    by_crash = raft.restart[changes.at]
    if "raft.lost" in raft.trace:
        for case in np.flatnonzero(raft.present("raft.lost")[changes.at] & (changes.replaced > 0)):
            at = changes.at[case]
            term = raft.logs.term_of(raft.logs.entries(at - 1, changes.replaced[case]))
            own_terms = raft.leaders.term[raft.leaders.process == raft.process[at]]
            by_crash[case] = term in own_terms
    return by_crash


def allow_for_unseen_conflicts(raft: Raft, removals: Changes, has_conflict: Bool) -> Answers:
    """Whether each removal had a conflict, which need not be the one that the event shows."""
    logs = raft.logs

    # If the entries before the first removed one are not recorded, the conflict may be among them.
    old_prefix = logs.entries(removals.at - 1, removals.replaced - 1)
    new_prefix = logs.entries(removals.until, removals.replaced - 1)
    same_prefix = (removals.replaced == 1) | ((old_prefix == new_prefix) & (old_prefix >= 0))

    answers = answer(has_conflict, known=has_conflict | (same_prefix & logs.kept(removals.at)))
    answers = unless(logs.may_be_unfinished(removals), answers)
    if raft.logging.omits_arrivals and len(removals):
        return np.where(answers == NO, _conflicts_with_leader(raft, removals), answers)
    return answers


def _conflicts_with_leader(raft: Raft, removals: Changes) -> Answers:
    """Whether the leader had another entry in place of the first removed one.

    Many servers remove the entry that fails the consistency check, and get the right one later.
    """
    logs = raft.logs
    index = removals.replaced
    term = _removed_term(raft, removals)
    described = raft.described
    agrees = described.leader_has(index, term, described.acting_leader(removals.at))
    if described.shows_followers:
        agrees |= described.leader_has(index, term, raft.term[removals.at])
    by_index = logs.all.per("index")
    is_contested = isin(index, by_index.where(by_index.differ("term")).facts.index)
    return answer(~agrees, known=agrees | is_contested)


def proves_removal(raft: Raft, removals: Changes) -> Bool:
    """Whether no leader can have sent an entry that conflicts with the removed one."""
    described = raft.described
    leader = described.acting_leader(removals.at)
    survives = described.survives(removals.replaced, _removed_term(raft, removals), leader)
    return survives & described.shows_copies


# Logs match


def shows_several_logs(raft: Raft) -> bool:
    """Whether there are two logs to compare."""
    changed = raft.logs.changes.at
    logs_per_group = raft.sections.count_distinct(raft.process[changed], changed)
    return bool(raft.sections.agree(logs_per_group > 1))


# Committed entries stay


def commit_before_changes(raft: Raft) -> Int64:
    """The highest commit index that the server is known to have had before each log change."""
    logs = raft.logs
    changes = logs.changes
    commit: Int64 = raft.before(raft.running_max(logs.commit))[changes.at]
    if not logs.lag:
        return commit

    # Changes are recorded late, so use what was known before the previous one.
    process = raft.process[changes.at]
    commit = np.where(process == np.roll(process, 1), np.roll(commit, 1), -1)
    commit[:1] = -1

    # An entry was committed in any case if the server last applied one of the same term there.
    applied_at = raft.carry_forward(np.arange(len(raft.rows)), raft.present("raft.apply_term"))
    applied_at = raft.before(applied_at)[changes.at]
    index = np.where(applied_at >= 0, raft.numbers("raft.apply_index")[applied_at], -1)
    term = logs.term_of(logs.entries(changes.at - 1, index))
    is_applied = (term >= 0) & (term == raft.numbers("raft.apply_term")[applied_at])
    highest: Int64 = np.maximum(commit, np.where(is_applied, index, -1))
    return highest


def is_certain_loss(raft: Raft, losses: Changes, commit: Int64) -> Bool:
    """A log that ends before the commit index is wrong whatever it held before."""
    logs = raft.logs
    is_too_short: Bool = logs.index_of(logs.log[losses.until]) < commit
    return is_too_short & (not logs.lag)


def shows_loss(raft: Raft, losses: Changes, is_certain: Bool) -> Bool:
    """Whether the server had the entries, and did not put them back after the recording ended."""
    logs = raft.logs
    return (is_certain | logs.kept(losses.at)) & ~logs.may_be_unfinished(losses)


def proves_loss(raft: Raft, losses: Changes, is_certain: Bool) -> Bool:
    """Whether the log was cut below the commit index, or a committed entry was overwritten."""
    logs = raft.logs
    described = raft.described
    may_keep_rest = raft.named("raft.store") | raft.present("raft.snapshot_index")
    is_cut = is_certain & ~may_keep_rest[losses.at] & described.shows_copies
    is_cut &= logs.sure[losses.until]

    is_overwritten = logs.entries(losses.until, losses.replaced) > 0
    committed_at = raft.carry_forward(np.arange(len(raft.rows)), raft.present(COMMIT))
    leader = described.acting_leader(committed_at[losses.at - 1])
    was_committed = described.survives(losses.replaced, _removed_term(raft, losses), leader)
    prints_log = logs.recording.prints_log
    was_committed |= prints_log[losses.at - 1] & prints_log[losses.at]
    proven: Bool = is_cut | (is_overwritten & was_committed)
    return proven


def doubt_commits_beyond_logs(raft: Raft) -> tuple[Statement, ...]:
    """A reason if a server commits entries that it never stores.

    That proves no violation, since the server may have been stopped before it recorded them.
    """
    unfilled = np.flatnonzero(raft.logs.unfilled)
    if not len(unfilled) or (raft.logging.omits_events and raft.described.omitted_writes):
        return ()
    at = int(unfilled[np.argmin(raft.rows[unfilled])])
    last = raft.logs.last_index[at]
    end = f"ended at entry {raft.shown(last)}" if last else "was empty"
    sentence = (
        f"{raft.name(at)} committed up to entry {raft.shown(raft.commit[at])} "
        f"({raft.place(at)}), but its log {end}, and it is never seen to store the rest."
    )
    return (
        Statement(Why.AMBIGUOUS, sentence).with_step(
            "log every entry that it stores; if you do, check that it limits its commit index to "
            "its own log"
        ),
    )


# A voter refuses an outdated candidate


@immutable
class LogEnds(Facts):
    """The last entry of a server's log, as of the event `at`."""

    last_term: Int64
    last_index: Int64


def logs_of_voters(raft: Raft, votes: Votes, candidate: Candidacy) -> LogEnds:
    """How each voter's log ended when it voted.

    Granting a request does not change the log. Any other event changes it only after the vote.
    """
    logs = raft.logs
    shows_end = logs.recording.states_end[votes.at] & ~raft.present(LOG)[votes.at]
    at = np.where(_grants_request(votes, candidate) & shows_end, votes.at, votes.at - 1)
    return LogEnds(at, logs.last_term[at], logs.last_index[at])


def _grants_request(votes: Votes, candidate: Candidacy) -> Bool:
    """Which votes are recorded as the response to a request, and not only in a later state."""
    grants: Bool = candidate.asked & (candidate.at == votes.at)
    return grants


def shows_logs_at_vote(
    raft: Raft, votes: Votes, voter: LogEnds, candidate: Candidacy, is_behind: Bool
) -> Bool:
    """Whether the ends of both logs are recorded as they were at each vote."""
    logs = raft.logs
    both_ends = [voter.last_term, voter.last_index, candidate.last_term, candidate.last_index]
    are_ends_known = (np.minimum.reduce(both_ends) >= 0) & logs.ends_there[voter.at]

    # A vote that only a state shows was cast at some earlier time. It counts only if the log is
    # unchanged and has nothing from the term of the vote, except what the server was created with.
    is_unchanged = voter.last_term == logs.last_term[votes.at]
    is_unchanged &= voter.last_index == logs.last_index[votes.at]
    is_older = (voter.last_term < votes.term) | has_first_log(raft, votes.at)
    is_log_of_vote = _grants_request(votes, candidate) | (is_unchanged & is_older)
    is_log_of_vote |= ~is_behind & _is_harmless_batch(raft, votes, candidate)
    known: Bool = are_ends_known & is_log_of_vote
    return known


def _is_harmless_batch(raft: Raft, votes: Votes, candidate: Candidacy) -> Bool:
    """Whether the entries that a state shows together with a vote cannot have made it wrong.

    A library may save several steps at once. The entries are then harmless if they come from the
    winner, or if the candidate has as many.
    """
    is_observed = raft.flags(OBSERVED)
    last_term = raft.logs.last_term[votes.at]
    last_index = raft.logs.last_index[votes.at]
    has_as_many = (candidate.last_term > last_term) | (
        (candidate.last_term == last_term) & (candidate.last_index >= last_index)
    )
    is_from_winner = (last_term == votes.term) & votes.among(
        raft.leaders, "term", candidate="process"
    )
    is_harmless: Bool = is_observed[votes.at] & (last_term >= 0) & (has_as_many | is_from_winner)
    return is_harmless


def proves_stale_vote(raft: Raft, votes: Votes, voter: LogEnds, candidate: Candidacy) -> Bool:
    """Whether the voter's log was ahead of the candidate's, whatever went unseen."""
    described = raft.described
    latest_leader = described.latest_leader(votes.at)
    kept_all = raft.logs.recording.states_end[votes.at]
    kept_all = kept_all | described.survives(voter.last_index, voter.last_term, latest_leader)

    # Committed entries cannot have been removed, and they alone may put the voter ahead.
    index_to_beat = np.where(candidate.last_term < voter.last_term, 0, candidate.last_index)
    kept_enough = described.last_committed(voter.last_term) > index_to_beat
    candidate_had_no_more = candidate.asked | described.ends_as_rebuilt(candidate.at)
    proven: Bool = (kept_all | kept_enough) & candidate_had_no_more
    return proven


# A leader commits only entries of its own term


def whole_commits(raft: Raft) -> Commits:
    """The leaders' commits, without the old entries that one prints on the way to its own."""
    logs = raft.logs
    commits = logs.commits
    if not raft.logging.prints_apart:
        return commits
    is_followed = (np.diff(commits.index) == 1) & (np.diff(commits.term) == 0)
    is_old = logs.term_of(commits.entry) < commits.term
    # The entry of its own term cannot be one that it appended in between.
    is_same_log = np.diff(logs.log[commits.at]) == 0
    is_step = is_old & concat(is_followed & is_same_log, False)
    return commits[~is_step]


def shows_term_of_entry(raft: Raft, commits: Commits, entry_term: Int64) -> Bool:
    """Whether the committed entry's term is recorded, and the entry was not replaced unseen."""
    known: Bool = (entry_term >= 0) & raft.logs.sure[commits.at]
    return known


def proves_old_term_commit(raft: Raft, commits: Commits, entry_term: Int64) -> Bool:
    """Whether neither the entry nor the leader's term can have changed unseen."""
    described = raft.described
    was_older = described.survives(commits.index, entry_term, commits.term)
    was_older |= not described.omission

    # The log may be cut where the leader prints its way to an entry of its own.
    ends_log = commits.at == raft.assumed_whole.last[raft.process[commits.at]]
    has_own_entry = raft.logs.last_term[commits.at] == commits.term
    may_go_on = ends_log & (has_own_entry | bool(described.omission))
    proven: Bool = was_older & described.is_in_term(commits.at) & ~may_go_on
    return proven


# A leader has all committed entries


def shows_leaders_and_commits(raft: Raft, leaders: Leaders, committed: Committed) -> bool:
    """Whether there are both leaders and committed entries to compare."""
    sections = raft.sections
    return bool(sections.agree(sections.having(committed.at) & sections.having(leaders.at)))


def why_no_roles(raft: Raft) -> tuple[Statement, ...]:
    """A reason if the recording does not say who leads."""
    has_roles = raft.sections.any(raft.role >= 0)  # Names may give the roles.
    missing_roles = () if has_roles else missing_fields(raft.execution, ROLE)
    return raft.unreadable(ROLE) or missing_roles


def shows_log_of_leader(raft: Raft, leaders: Leaders, is_complete: Bool) -> Bool:
    """Whether each leader's log is recorded, and cannot have gained a missing entry unseen."""
    logs = raft.logs
    has_log: Bool = logs.log[leaders.at] >= 0
    return has_log & (is_complete | logs.sure[leaders.at])


def proves_missing_entry(raft: Raft, leaders: Leaders, committed: Committed) -> Bool:
    """Whether the entry was committed and the leader lacked it, whatever went unseen."""
    logs = raft.logs
    described = raft.described
    index, log, _ = logs.first_missing(leaders, described.committed)
    # The committer's earlier entries may have been overwritten unseen.
    term = logs.term_of(logs.entries(logs.writer(log), index))
    is_committed = (index > 0) & (index <= described.last_committed(term))

    # So may the leader's, except for those of the term with which its log ends.
    last_term = logs.last_term[leaders.at]
    own_entry = logs.entries(leaders.at, index)
    is_lacking = (own_entry == SHORT) | (logs.term_of(own_entry) == last_term) | (last_term < term)
    proven: Bool = is_committed & is_lacking & described.ends_as_rebuilt(leaders.at)

    # Lines that print whole logs leave nothing unseen.
    prints_log = logs.recording.prints_log
    shown = committed[(prints_log & raft.present(TERM))[committed.at]]
    lacks_shown = logs.first_missing(leaders, shown)[0] > 0
    return proven | (lacks_shown & prints_log[leaders.at] & (not logs.lag))


def add_lost_entries(raft: Raft, finding: Finding) -> Finding:
    """Extends a finding about the leaders' logs to commits of entries that no recorded log has."""
    if len(finding.broken):
        return finding
    lost = find_lost_entries(raft)
    if len(lost.broken):
        return replace(lost, examined=max(finding.examined, lost.examined), method=BY_NEW_ENTRIES)
    if finding.suspected:
        return finding
    return replace(finding, reasons=(*lost.reasons, *finding.reasons), suspected=lost.suspected)


# All servers apply the same entry at an index


def shows_applied_entries(raft: Raft) -> bool:
    """Whether to compare the entries that servers apply, rather than those that they commit."""
    sections = raft.sections
    if not is_recorded(raft.execution, "raft.apply_index"):
        return False
    applied_in_other_parts = raft.sample is not None and raft.appliers > 1
    if applied_in_other_parts:
        return True

    # Applied entries prove nothing unless two share an index. Commits may then show more.
    indexes = sections.count_distinct(raft.applied.index, raft.applied.at)
    no_index_applied_twice = sections.agree(indexes == sections.count(raft.applied.at))
    if no_index_applied_twice:
        return not sections.any(raft.logs.committed_entries.at)
    return True


def shows_more_by_commits(raft: Raft) -> bool:
    """Whether servers reveal a wrong commit even if it is never seen to be applied."""
    prints_logs = raft.logging.is_free_form and raft.logs.recording.prints_log.any()
    return bool(prints_logs) or raft.shows_more_by_commits


def doubt_commands(raft: Raft, entries: Applied, *fields: str) -> tuple[Statement, ...]:
    """A reason against a pass if these fields do not tell the entries' commands apart."""
    if raft.sections.any(entries.at[entries.command < 0]):
        return without_commands(entries.command, *fields)
    return raft.merely_counts("raft.apply_digest", "raft.apply_index")


def certain_conflicts(raft: Raft, entries: Applied) -> Sequence[Applied]:
    """The conflicts between committed entries of which neither can have been replaced unseen."""
    # A server that goes on to apply an entry's command still has that entry.
    commands = Commands(entries.at, raft.process[entries.at], entries.index, entries.command)
    is_applied = commands.among(applied_commands(raft), "process", "index", "command")
    by_index = entries[is_applied].per("group", "index")
    conflicts = by_index.where(by_index.differ("command"))
    if len(conflicts) or raft.logs.lag:
        return conflicts

    # So does one that shows it in the same line, or a leader that commits it in its own term.
    is_own = raft.leads[entries.at] & (entries.term == raft.numbers(TERM)[entries.at])
    is_shown = raft.logs.recording.prints_log[entries.at]
    by_index = entries[is_own | is_shown].per("group", "index")
    return by_index.where(by_index.differ("term", "command"))
