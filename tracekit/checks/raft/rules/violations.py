"""Puts the violations of `elections`, `replication` and `safety` into words. It decides nothing."""

import numpy as np

from tracekit.base.arrays import Int64, isin, order_by
from tracekit.base.words import both, count, listed
from tracekit.checks.raft.damage import damage_of
from tracekit.checks.raft.logs import Commits, Committed, Entries
from tracekit.checks.raft.observed import OBSERVED
from tracekit.checks.raft.rules.common import TERM
from tracekit.checks.raft.state import Applied, Leaders
from tracekit.checks.raft.view import Raft
from tracekit.checks.raft.votes import Candidacy, Votes
from tracekit.checks.rules.answers import YES, Answers
from tracekit.checks.rules.facts import first_difference
from tracekit.checks.rules.past import Past
from tracekit.results import Violation


def describe_lower_term(raft: Raft, at: int, old: int, new: int) -> Violation:
    """Describes a server that went from the term `old` back to `new`."""
    server = raft.name(at)
    restarted = bool(raft.restart[at])
    when = " at its restart" if restarted else ""
    begin = raft.begin[at]
    stated_at = begin + np.flatnonzero(raft.present(TERM)[begin:at])[-1]
    label = f"restarts in term {new}" if restarted else f"in term {new}"
    return raft.violation(
        "term-decreased",
        f"{server} went back from term {old} to term {new}{when}. "
        "A term must never decrease, even across a restart.",
        [(stated_at, f"in term {old}"), (at, label)],
        facts={"process": server, "from": old, "to": new, "restart": restarted},
    )


def describe_two_leaders(raft: Raft, leaders: Leaders) -> Violation:
    """Describes the leaders of one term."""
    names = [raft.names[leader] for leader in leaders.process]
    term = leaders.term[0]
    if len(raft.time_rank):  # The last one to be elected broke the rule.
        leaders = leaders[order_by(raft.time_rank[leaders.at])]

    events = []
    for at, leader in zip(leaders.at, leaders.process, strict=True):
        if leader == raft.process[at]:
            events.append((at, f"leads term {term}"))
        else:
            events.append((at, f"knows {raft.names[leader]} as leader of term {term}"))
    both_or_all = "both" if len(names) == 2 else "all"
    return raft.violation(
        "two-leaders-in-term",
        f"{listed(names)} {both_or_all} led term {term}. A term has at most one leader.",
        events,
        facts={"term": term, "leaders": names},
        rivals=leaders.at,
    )


def describe_two_votes(
    raft: Raft, own_votes: Votes, received_votes: Votes, votes: Votes
) -> Violation:
    """Describes the `votes` of one server in one term."""
    votes = votes.by("at")
    term = votes.term[0]
    voter = raft.names[votes.voter[0]]
    candidates = [raft.names[candidate] for candidate in votes.candidate]

    events = []
    for at, candidate in zip(votes.at, candidates, strict=True):
        if at in own_votes.at:
            events.append((at, f"campaigns in term {term}, and so votes for itself"))
        elif at in received_votes.at:
            events.append((at, f"receives the vote of {voter} in term {term}"))
        else:
            events.append((at, f"votes for {candidate} in term {term}"))
    summary = (
        f"{voter} voted for {listed(candidates)} in term {term}. "
        "A server may vote only once per term."
    )

    first, second = votes.at[:2]
    restarts = first + 1 + np.flatnonzero(raft.restart[first + 1 : second + 1])
    restarts = restarts[raft.process[restarts] == votes.voter[0]]
    restarted = len(restarts) > 0
    if restarted:
        restart = restarts[0]
        summary += f" It restarted in between ({raft.event(restart)}) and forgot its vote."
        if restart != second:
            events.insert(1, (restart, raft.text(restart)))

    facts = {"process": voter, "term": term, "candidates": candidates, "restarted": restarted}
    return raft.violation("two-votes-in-term", summary, events, facts=facts)


def describe_too_few_votes(raft: Raft, winner: Leaders, voted: Answers) -> Violation:
    """Describes an election without a quorum. `voted` has an answer for each server."""
    at = winner.at[0]
    term = winner.term[0]
    leader = raft.name(at)
    configuration = raft.voters.at(at)
    voters = [member for member in configuration.members if voted[member] == YES]
    names = [raft.names[voter] for voter in voters]

    votes = raft.votes
    for_winner = (votes.term == term) & (votes.candidate == winner.process[0])
    shown = for_winner & isin(votes.voter, voters) & (votes.at != at)
    events = [(vote, f"votes for {leader} in term {term}") for vote in votes.at[shown]]
    tally = f"{count(len(names), 'vote')} of {len(configuration.members)}"
    events.append((at, f"leads term {term} with {tally}"))

    how = f"with votes only from {listed(names)}" if names else "without any votes"
    one_short = len(names) + 1 == configuration.needed
    summary = (
        f"{leader} became leader of term {term} {how}; it needs {configuration.needs(raft.names)}."
    )
    if raft.flags(OBSERVED)[at] and not raft.first[at] and raft.leads[at - 1]:
        summary += f" It left term {raft.term[at - 1]} without stepping down."
    return raft.violation(
        "leader-without-quorum",
        summary,
        events,
        facts={"term": term, "leader": leader, "votes": names, "needed": configuration.needed},
        missing=f"another server votes for {leader} in term {term}" if one_short else "",
    )


def describe_rewrite(raft: Raft, at: int, index: int) -> Violation:
    """Describes a leader that changed its own log at an index."""
    leader = raft.name(at)
    term = raft.term[at]
    entry, old, new = raft.logs.rewritten(at, index)
    if new:
        did = f"replaced {old} in"
        label = f"replaces it with {new}" if new != old else "replaces its command"
    else:
        did = f"removed {old} from"
        label = "removes it"

    events = [(event, f"leads term {term}") for event in raft.took_lead(at)]
    events += [(event, f"stores {old}") for event in raft.logs.stored(entry, raft.process[at])]
    events.append((at, label))
    return raft.violation(
        "leader-rewrote-log",
        f"{leader} {did} its own log while it led term {term}. A leader may only append.",
        events,
        facts={"leader": leader, "term": term, "index": raft.shown(index)},
    )


def describe_removal(raft: Raft, at: int, index: int) -> Violation:
    """Describes a server that removed its entries from an index on, without a conflict."""
    logs = raft.logs
    server = raft.name(at)
    entry, what, _ = logs.rewritten(at, index)
    following = int(logs.last_index[at - 1]) - index
    removed = f"{what} and {count(following, 'more entry')}" if following > 0 else what

    events = [(event, f"stores {what}") for event in logs.stored(entry, raft.process[at])]
    events.append((at, raft.text(at)))
    fault = f"removed {removed}, although it was sent no conflicting entry"
    if raft.restart[at]:
        fault = f"lost {removed} when it restarted"
    return raft.violation(
        "removed-without-conflict",
        f"{server} {fault}. A server may remove entries only on a conflict.",
        events,
        facts={
            "process": server,
            "index": raft.shown(index),
            "removed": following + 1,
            "term": raft.term[at],
        },
    )


def describe_mismatch(raft: Raft, entries: Entries) -> Violation:
    """Describes entries that have the same index and term, but differ."""
    column, pair = first_difference(entries, "command", "previous_term")
    pair = raft.in_file_order(pair)
    index = raft.shown(pair.index[0])
    term = pair.term[0]
    names = [raft.name(at) for at in pair.at]
    if column == "command":
        anomaly = "same-entry-different-command"
        difference = "different commands in"
        details = [f"command {raft.logs.digest(entry)}" for entry in pair.entry]
    else:
        anomaly = "same-entry-different-prefix"
        difference = "different entries before"
        details = [
            f"after an entry of term {previous}" if previous else "as the first entry"
            for previous in pair.previous_term
        ]

    labels = [f"stores entry {index} of term {term}, {detail}" for detail in details]
    return raft.violation(
        anomaly,
        f"{both(names)} had {difference} entry {index} of term {term}. "
        "Entries with the same index and term must be the same, and so must all earlier entries.",
        zip(pair.at, labels, strict=True),
        facts={"index": index, "term": term, "processes": names},
        rivals=pair.at,
    )


def describe_lower_commit(raft: Raft, at: int, old: int) -> Violation:
    """Describes a commit index that fell from `old`."""
    server = raft.name(at)
    new = raft.shown(raft.commit[at])
    return raft.violation(
        "commit-index-decreased",
        f"{server}'s commit index fell from {old} to {new}. "
        "Committed entries stay committed, so it can only grow.",
        [
            (raft.since(raft.commit, at - 1), f"commits up to {old}"),
            (at, f"{raft.text(at)}: commit index {new}"),
        ],
        facts={"process": server, "from": old, "to": new, "term": raft.term[at]},
    )


def describe_loss(raft: Raft, at: int, index: int, commit: int) -> Violation:
    """Describes a server that lost an entry which it knew to be committed."""
    server = raft.name(at)
    _, old, new = raft.logs.rewritten(at, index)
    did = "replaced" if new else "removed"
    begin = raft.begin[at]
    committed_at = begin + np.flatnonzero(raft.commit[begin:at] >= index)[0]
    return raft.violation(
        "committed-entry-lost",
        f"{server} {did} {old}, which it knew to be committed (commit index {raft.shown(commit)}). "
        "Committed entries never change.",
        [
            (committed_at, f"commits up to {raft.shown(raft.commit[committed_at])}"),
            (at, f"{raft.text(at)}: entry {raft.shown(index)} is lost"),
        ],
        facts={
            "process": server,
            "index": raft.shown(index),
            "commit": raft.shown(commit),
            "term": raft.term[at],
        },
    )


def describe_too_few_replicas(
    raft: Raft, past: Past, commit: Commits, stored: Answers
) -> Violation:
    """Describes a commit without a quorum. `stored` has an answer for each server."""
    at = int(commit.at[0])
    index = raft.shown(commit.index[0])
    entry = int(commit.entry[0])
    leader = raft.name(at)
    term = raft.term[at]
    what = raft.logs.text(entry)
    configuration = raft.voters.at(at)
    holders = [raft.names[member] for member in configuration.members if stored[member] == YES]

    stored_at = np.array(raft.logs.stored(entry))
    is_known = past.includes(stored_at, at)
    events = [(event, f"stores {what}") for event in stored_at[is_known]]
    events.append((at, f"commits up to {index}"))
    return raft.violation(
        "committed-without-quorum",
        f"{leader}, leader of term {term}, committed {what} when only {listed(holders)} had "
        f"stored it; it needs {configuration.needs(raft.names)}."
        f"{_describe_unheard(raft, stored_at[~is_known], at, holders)}",
        events,
        facts={
            "leader": leader,
            "term": term,
            "index": index,
            "stored_on": holders,
            "needed": configuration.needed,
        },
    )


def _describe_unheard(raft: Raft, stores: Int64, commit: int, holders: list[str]) -> str:
    """Returns a sentence on the servers whose copy is earlier than a commit only by the clock."""
    if not raft.may_follow_messages or not len(raft.time_rank):
        return ""
    earlier = stores[raft.time_rank[stores] < raft.time_rank[commit]]
    names = sorted({raft.name(at) for at in earlier}.difference(holders))
    if not names:
        return ""
    return f" By the clock, {listed(names)} had it too, but no message had told the leader."


def describe_stale_vote(raft: Raft, vote: Votes, candidacy: Candidacy, log_at: int) -> Violation:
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


def describe_old_term_commit(raft: Raft, commit: Commits, entry_term: int) -> Violation:
    """Describes a leader that committed an entry of an earlier term by counting replicas."""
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


def describe_missing_entry(
    raft: Raft, leader: Leaders, committed: Committed, entry: int, index: int
) -> Violation:
    """Describes a leader that lacks a committed entry."""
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


def describe_different_entries(raft: Raft, entries: Applied, *, by_applied: bool) -> Violation:
    """Describes the different entries that servers applied, or else committed, at one index."""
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
