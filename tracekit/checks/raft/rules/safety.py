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

The first three rules have the same form. They select their cases, such as all votes, and compute
whether each obeys the rule and whether the recording shows enough to know (`answer`). A case that
is not known is undecided, and never a violation. The fourth groups entries by index and requires
one term and one command in each group.

A *described* run is read with line templates, so a server may have changed its log in lines that no
template covers. There, `keep_proven` keeps only the violations that no such change could explain,
which each rule's `prove` picks out. Any other is at most suspected.

`at` is the position of an event, and -1 means unknown. Read `vote_up_to_date` first. The
``_describe`` functions only put a violation into words.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial

import numpy as np

from tracekit.base.arrays import Bool, concat
from tracekit.base.statements import Statement, Why
from tracekit.base.words import both, listed
from tracekit.checks.raft.commands import Commands, applied_commands, doubt_misplaced_commands
from tracekit.checks.raft.damage import damage_of
from tracekit.checks.raft.logs import SHORT, Commits, Committed
from tracekit.checks.raft.lost_entries import find_lost_entries
from tracekit.checks.raft.observed import OBSERVED, has_first_log
from tracekit.checks.raft.rules.common import (
    COMMIT,
    ENTRIES,
    LOG,
    ROLE,
    TERM,
    VOTE,
    raft_rule,
    without_commands,
    without_terms,
)
from tracekit.checks.raft.state import Applied, Leaders
from tracekit.checks.raft.view import Raft
from tracekit.checks.raft.votes import Candidacy, Votes, candidacies
from tracekit.checks.rules.answers import answer
from tracekit.checks.rules.facts import first_difference
from tracekit.checks.rules.fields import is_recorded, missing_fields
from tracekit.checks.rules.rule import Finding, every, one, together
from tracekit.results import Violation

BY_NEW_ENTRIES = "the first entry of each term against the commits of lower terms"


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
    logs = raft.logs
    candidacy = candidacies(logs, votes)

    # Find the event that shows the voter's log as it was at the vote. Granting a request does not
    # change the log. Any other event changes it only after the vote.
    grants_request = candidacy.asked & (candidacy.at == votes.at)
    shows_log_end = logs.recording.states_end[votes.at]
    shows_log_at_vote = grants_request & ~raft.present(LOG)[votes.at] & shows_log_end
    log_at = np.where(shows_log_at_vote, votes.at, votes.at - 1)
    last_term = logs.last_term[log_at]
    last_index = logs.last_index[log_at]

    # Logs are compared by their last term, and then by their length.
    has_older_term = candidacy.last_term < last_term
    is_shorter = (candidacy.last_term == last_term) & (candidacy.last_index < last_index)
    candidate_is_behind = has_older_term | is_shorter

    # A vote that only a state shows was cast at some earlier time. It counts only if the log is
    # unchanged and has nothing from the term of the vote, except what the server was created with.
    unchanged = (last_term == logs.last_term[votes.at]) & (last_index == logs.last_index[votes.at])
    is_older = (last_term < votes.term) | has_first_log(raft, votes.at)
    is_log_of_vote = grants_request | (unchanged & is_older)
    is_log_of_vote |= ~candidate_is_behind & _is_harmless_batch(raft, votes, candidacy)
    both_ends = [last_term, last_index, candidacy.last_term, candidacy.last_index]
    ends_known = (np.minimum.reduce(both_ends) >= 0) & logs.ends_there[log_at]

    def describe(case: int) -> Violation:
        return _describe_stale_vote(raft, votes[[case]], candidacy[[case]], log_at[case])

    answers = answer(~candidate_is_behind, known=ends_known & is_log_of_vote)
    why = Statement(
        Why.FIELD_MISSING,
        "the last log entry of the voter or the candidate is not recorded (raft.last_index, "
        "raft.last_term)",
    )

    def prove() -> Bool:
        """Where the voter's log was ahead of the candidate's, whatever went unseen."""
        described = raft.described
        latest_leader = described.latest_leader(votes.at)
        kept_all = shows_log_end | described.survives(last_index, last_term, latest_leader)
        committed_to = described.last_committed(last_term)
        kept_enough = committed_to > np.where(has_older_term, 0, candidacy.last_index)
        candidate_had_no_more = candidacy.asked | described.ends_as_rebuilt(candidacy.at)
        proven: Bool = (kept_all | kept_enough) & candidate_had_no_more
        return proven

    return raft.keep_proven(every(votes, answers, describe, why), prove)


def _is_harmless_batch(raft: Raft, votes: Votes, candidacy: Candidacy) -> Bool:
    """Whether the entries that a state shows together with a vote cannot have made it wrong.

    A library may save several steps at once. The entries are then harmless if they come from the
    winner, or if the candidate has as many.
    """
    is_observed = raft.flags(OBSERVED)
    last_term = raft.logs.last_term[votes.at]
    last_index = raft.logs.last_index[votes.at]
    has_as_many = (candidacy.last_term > last_term) | (
        (candidacy.last_term == last_term) & (candidacy.last_index >= last_index)
    )
    is_from_winner = (last_term == votes.term) & votes.among(
        raft.leaders, "term", candidate="process"
    )
    is_harmless: Bool = is_observed[votes.at] & (last_term >= 0) & (has_as_many | is_from_winner)
    return is_harmless


def _describe_stale_vote(raft: Raft, vote: Votes, candidacy: Candidacy, log_at: int) -> Violation:
    """Describes a vote for an outdated candidate. The event `log_at` shows the voter's log."""
    logs = raft.logs
    at = vote.at[0]
    term = vote.term[0]
    voter = raft.name(at)
    candidate = raft.names[vote.candidate[0]]
    voter_last = (int(logs.last_term[log_at]), raft.shown(logs.last_index[log_at]))
    candidate_last = (int(candidacy.last_term[0]), raft.shown(candidacy.last_index[0]))
    voter_ends = _ends_with(*voter_last)
    candidate_ends = _ends_with(*candidate_last)

    events = []
    last_change = raft.since(logs.last_index, log_at)
    if last_change != at:
        events.append((last_change, f"has a log that {voter_ends}"))
    if candidacy.at[0] != at:
        events.append((candidacy.at[0], f"has a log that {candidate_ends}"))
    events.append((at, f"votes for {candidate} in term {term}, whose log {candidate_ends}"))
    return raft.violation(
        "vote-for-stale-candidate",
        f"{voter} voted for {candidate} in term {term}, although its own log is more up to date. "
        f"Its log {voter_ends}, and {candidate}'s {candidate_ends}. "
        "Such a leader may lack committed entries.",
        events,
        facts={
            "voter": voter,
            "candidate": candidate,
            "term": term,
            "voter_last": voter_last,
            "candidate_last": candidate_last,
        },
    )


def _ends_with(term: int, index: int) -> str:
    if index < 0 or index == term == 0:
        return "is empty"
    return f"ends with entry {index} of term {term}"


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
    commits = raft.logs.commits
    if raft.logging.prints_apart:
        commits = commits[~_are_steps_of_one_commit(raft, commits)]
    commits = commits.by("term")
    entry_term = raft.logs.term_of(commits.entry)
    is_current = entry_term == commits.term
    term_is_certain = (entry_term >= 0) & raft.logs.sure[commits.at]

    def describe(case: int) -> Violation:
        return _describe_old_term_commit(raft, commits[[case]], entry_term[case])

    answers = answer(is_current, known=is_current | term_is_certain)
    why = Statement(Why.FIELD_MISSING, "the term of the entry is not recorded (raft.entry_terms)")

    def prove() -> Bool:
        """Where neither the entry nor the leader's term can have changed unseen."""
        described = raft.described
        was_older = described.survives(commits.index, entry_term, commits.term)
        was_older |= not described.omission

        # The log may be cut where the leader prints its way to an entry of its own.
        ends_log = commits.at == raft.assumed_whole.last[raft.process[commits.at]]
        has_own_entry = raft.logs.last_term[commits.at] == commits.term
        may_go_on = ends_log & (has_own_entry | bool(described.omission))
        proven: Bool = was_older & described.is_in_term(commits.at) & ~may_go_on
        return proven

    return raft.keep_proven(every(commits, answers, describe, why), prove)


def _are_steps_of_one_commit(raft: Raft, commits: Commits) -> Bool:
    """Finds where a leader prints each old entry on the way to one of its own term."""
    logs = raft.logs
    is_followed = (np.diff(commits.index) == 1) & (np.diff(commits.term) == 0)
    is_old = logs.term_of(commits.entry) < commits.term
    # The entry of its own term cannot be one that it appended in between.
    is_same_log = np.diff(logs.log[commits.at]) == 0
    are_steps: Bool = is_old & concat(is_followed & is_same_log, False)
    return are_steps


def _describe_old_term_commit(raft: Raft, commit: Commits, entry_term: int) -> Violation:
    at = int(commit.at[0])
    entry = int(commit.entry[0])
    index = raft.shown(commit.index[0])
    term = commit.term[0]
    leader = raft.name(at)
    what = f"entry {index} of term {entry_term}"

    stored = np.array(raft.logs.stored(entry))
    stored = stored[raft.logs.past.includes(stored, at)]
    holders = [raft.names[process] for process in sorted(raft.process[stored])]
    labels = {}
    for event in stored.tolist():
        created_it = raft.term[event] == entry_term and raft.leads[event]
        labels[event] = f"appends {what}" if created_it else f"stores {what}"
    if len(holders) > 1:
        earlier = [event for event in labels if event != at]
        last_stored = max(earlier, key=lambda event: raft.rows[event])
        labels[last_stored] += f": {listed(holders)} have it"

    events = list(labels.items())
    events += [(event, f"leads term {term}") for event in raft.took_lead(at)]
    events.append((at, f"commits {what}"))
    return raft.violation(
        "older-term-committed-by-counting",
        f"{leader}, leader of term {term}, committed {what} by counting replicas. "
        "Only entries of the leader's own term may be committed that way.",
        events,
        facts={
            "leader": leader,
            "term": term,
            "index": index,
            "entry_term": entry_term,
            "stored_on": holders,
        },
        damage=damage_of(raft, at, entry),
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
    finding = _compare_logs_of_leaders(raft)
    if len(finding.broken):
        return finding

    # This also covers the commits of entries that are in no recorded log.
    lost = find_lost_entries(raft)
    if len(lost.broken):
        return replace(lost, examined=max(finding.examined, lost.examined), method=BY_NEW_ENTRIES)
    if finding.suspected:
        return finding
    return replace(finding, reasons=(*lost.reasons, *finding.reasons), suspected=lost.suspected)


def _compare_logs_of_leaders(raft: Raft) -> Finding:
    logs = raft.logs
    sections = raft.sections
    leaders = raft.leaders.by("group", "term")
    committed = logs.committed[raft.term[logs.committed.at] >= 0].by("group", "term")
    if not sections.agree(sections.having(committed.at) & sections.having(leaders.at)):
        has_roles = sections.any(raft.role >= 0)  # Names may give the roles.
        missing_roles = () if has_roles else missing_fields(raft.execution, ROLE)
        return Finding(0, reasons=raft.unreadable(ROLE) or missing_roles)

    missing_index, committed_log, gave_up = logs.first_missing(leaders, committed)
    is_complete = missing_index == 0
    has_log = logs.log[leaders.at] >= 0
    answers = answer(is_complete, known=has_log & (is_complete | logs.sure[leaders.at]))

    def describe(case: int) -> Violation:
        index = int(missing_index[case])
        entry = logs.ancestor(committed_log[case], index)
        return _describe_missing_entry(raft, leaders[[case]], committed, entry, index)

    why = Statement(
        Why.EVENTS_MISSING,
        "the leader's log is not fully recorded (raft.log_from, or raft.last_index and "
        "raft.last_term)",
    )
    too_diverse = Statement(Why.UNSUPPORTED, "committed logs diverge too much to follow them all")
    reasons = (too_diverse,) if gave_up else raft.unreadable(ROLE)
    reasons += without_terms(raft, logs.writes[logs.writes.command < 0])

    def prove() -> Bool:
        """Where the entry was committed and the leader lacked it, whatever went unseen."""
        described = raft.described
        index, log, _ = logs.first_missing(leaders, described.committed)
        # The committer's earlier entries may have been overwritten unseen.
        term = logs.term_of(logs.entries(logs.writer(log), index))
        is_committed = (index > 0) & (index <= described.last_committed(term))

        # So may the leader's, except for those of the term with which its log ends.
        last_term = logs.last_term[leaders.at]
        own_entry = logs.entries(leaders.at, index)
        is_lacking = (
            (own_entry == SHORT) | (logs.term_of(own_entry) == last_term) | (last_term < term)
        )
        proven: Bool = is_committed & is_lacking & described.ends_as_rebuilt(leaders.at)

        prints_log = logs.recording.prints_log
        shown = committed[(prints_log & raft.present(TERM))[committed.at]]
        lacks_shown = logs.first_missing(leaders, shown)[0] > 0
        return proven | (lacks_shown & prints_log[leaders.at] & (not logs.lag))

    finding = every(leaders, answers, describe, why, reasons=reasons, rests_on=logs.rests_on)
    return raft.keep_proven(finding, prove)


def _describe_missing_entry(
    raft: Raft, leader: Leaders, committed: Committed, entry: int, index: int
) -> Violation:
    logs = raft.logs
    at = int(leader.at[0])
    term = int(leader.term[0])
    name = raft.name(at)
    what = logs.text(entry)
    own_entry = int(logs.entries(at, index)[0])
    instead = f"; it has {logs.text(own_entry)} instead" if own_entry >= 0 else ""

    # Find the first commit in an earlier term that covers the entry.
    far_enough = np.flatnonzero((committed.term < term) & (logs.index_of(committed.entry) >= index))
    first = next(row for row in far_enough if logs.ancestor(committed.entry[row], index) == entry)
    commit_at = committed.at[first]
    commit_term = committed.term[first]
    committer = raft.name(commit_at)

    return raft.violation(
        "committed-entry-missing",
        f"{name}, leader of term {term}, lacks {what}{instead}. "
        f"{committer} knew that entry to be committed in term {commit_term}, "
        "and every later leader must have it.",
        [
            (logs.writer(entry), f"stores {what}"),
            (
                commit_at,
                f"commits up to {raft.shown(raft.commit[commit_at])}, in term {commit_term}",
            ),
            (at, f"leads term {term} without {what}"),
        ],
        facts={
            "leader": name,
            "term": term,
            "index": raft.shown(index),
            "committed_by": committer,
            "committed_in": commit_term,
        },
    )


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
    by_applied = _compares_applied_entries(raft)
    finding = _compare_entries(raft, by_applied)
    if not by_applied:
        return finding
    prints_logs = raft.logging.is_free_form and raft.logs.recording.prints_log.any()
    if not prints_logs and not raft.shows_more_by_commits:
        return finding

    # These servers reveal a wrong commit even if it is never seen to be applied.
    commits = _compare_entries(raft, by_applied=False)
    if not len(commits.broken):
        return finding
    # If several Raft groups are being checked at once, this raises so that each is checked alone.
    raft.sections.agree(np.arange(len(raft.sections)))
    method = "committed and applied entries, by index"
    return together(raft, finding.unit, commits, finding, examined=finding.examined, method=method)


def _compare_entries(raft: Raft, by_applied: bool) -> Finding:
    """Requires one term and one command per index, among the applied or the committed entries."""
    if by_applied:
        entries = raft.applied
        digest_fields = ["raft.apply_digest"]
        unit = "applied entry"
        method = "entries applied, by index"
    else:
        entries = raft.logs.committed_entries
        digest_fields = ["raft.entry_digests", "raft.apply_digest"]
        unit = "committed entry"
        method = "committed entries, by index, since no applied entries can be compared"

    if raft.sections.any(entries.at[entries.command < 0]):
        reasons = without_commands(entries.command, *digest_fields)
    else:
        reasons = raft.merely_counts("raft.apply_digest", "raft.apply_index")
    finding = one(
        "term",
        "command",
        per=["group", "index"],
        of=entries,
        among=(raft.process[entries.at], "index") if by_applied else None,
        describe=partial(_describe_different_entries, raft, by_applied),
        examined=len(entries),
        certain=np.full(len(entries), by_applied),
        rests_on=() if by_applied else raft.logs.rests_on,
        reasons=reasons,
        unit=unit,
        method=method,
    )
    if by_applied:
        return finding

    def confirmed() -> Sequence[Applied]:
        # If a server goes on to apply an entry's command, that entry was not replaced unseen.
        commands = Commands(entries.at, raft.process[entries.at], entries.index, entries.command)
        is_applied = commands.among(applied_commands(raft), "process", "index", "command")
        by_index = entries[is_applied].per("group", "index")
        conflicts = by_index.where(by_index.differ("command"))
        if len(conflicts) or raft.logs.lag:
            return conflicts

        # Nor was one that the same line shows, or that a leader commits in the term that made it.
        is_own = raft.leads[entries.at] & (entries.term == raft.numbers(TERM)[entries.at])
        is_shown = raft.logs.recording.prints_log[entries.at]
        by_index = entries[is_own | is_shown].per("group", "index")
        return by_index.where(by_index.differ("term", "command"))

    return raft.keep_proven(replace(finding, certain=confirmed), needs_roles=False)


def _compares_applied_entries(raft: Raft) -> bool:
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


def _describe_different_entries(raft: Raft, by_applied: bool, entries: Applied) -> Violation:
    if not by_applied and (stale := _describe_stale_commit(raft, entries)):
        return stale
    column, pair = first_difference(entries, "term", "command")
    index = raft.shown(pair.index[0])
    names = [raft.name(at) for at in pair.at]
    if column == "term":
        details = [f"of term {term}" for term in pair.term]
    elif by_applied:
        details = [f"with command {raft.value('raft.apply_digest', at)}" for at in pair.at]
    else:
        details = [f"with command {raft.logs.digest(entry)}" for entry in pair.entry]

    did, does = ("applied", "applies") if by_applied else ("committed", "commits")
    labels = [f"{does} entry {index} {detail}" for detail in details]
    return raft.violation(
        f"different-entries-{did}",
        f"{both(names)} {did} different entries at index {index}, "
        f"one {details[0]} and one {details[1]}. All servers must apply the same entry there.",
        zip(pair.at, labels, strict=True),
        facts={"index": index, "processes": names},
        rivals=pair.at,
    )


def _describe_stale_commit(raft: Raft, entries: Applied) -> Violation | None:
    """Blames a follower, if it committed an older entry than all leaders did at that index."""
    entries = entries[entries.term >= 0]
    by_leaders = entries[raft.leads[entries.at]]
    if not len(by_leaders):
        return None
    # A commit before the leader's election may be right, and the leader wrong.
    is_after_election = raft.logs.reached[entries.at] >= by_leaders.term[0]
    if len(raft.time_rank):
        elected = raft.took_lead(by_leaders.at[0])[0]
        is_after_election |= raft.time_rank[entries.at] > raft.time_rank[elected]
    is_older = entries.term < by_leaders.term.min()
    stale = entries[is_older]
    if not len(stale) or not is_after_election[is_older].all():
        return None
    logs = raft.logs
    at = int(stale.at[0])
    leader_at = int(by_leaders.at[0])
    follower = raft.name(at)
    leader = raft.name(leader_at)
    own = logs.text(stale.entry[0])
    right = logs.text(by_leaders.entry[0])

    events = [
        (event, f"stores {own}")
        for event in logs.stored(stale.entry[0], raft.process[at])
        if event < at
    ]
    events += [(leader_at, f"commits {right}"), (at, f"commits {own}")]
    return raft.violation(
        "different-entries-committed",
        f"{follower} committed its stale {own}, but the leader {leader} committed {right}. "
        "A follower may commit only the entries that it has checked against the leader's log.",
        events,
        facts={
            "index": raft.shown(stale.index[0]),
            "processes": [leader, follower],
            "follower": follower,
        },
    )
