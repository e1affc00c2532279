"""The rules of Raft, in the order of the paper (Ongaro & Ousterhout 2014, extended version). Read them side by side.

``tracekit/pages/raft.md`` explains each rule. A violation is `certain` if recorded values contradict each other on
their own, so that no unrecorded event could explain it.
"""

from __future__ import annotations

from dataclasses import replace
from enum import IntEnum
from functools import partial
from typing import Any

import numpy as np

from tracekit.base.arrays import Int64, isin, order_by, union, unique
from tracekit.base.statements import Statement, Why
from tracekit.base.words import both, count, listed
from tracekit.checks.raft.damage import damage_of
from tracekit.checks.raft.logs import SHORT, Entries
from tracekit.checks.raft.members import Configuration
from tracekit.checks.raft.snapshots import committed_before, last_entries, progress_beyond
from tracekit.checks.raft.state import LEADER, STATE, Applied, Leaders, occurs
from tracekit.checks.raft.view import Raft
from tracekit.checks.raft.votes import Votes, candidacies, may_have_voted, unrecorded_own_votes, votes_in_responses
from tracekit.results import Violation
from tracekit.rules.answers import NO, YES, answer, equal, unless
from tracekit.rules.facts import Facts, first_difference
from tracekit.rules.fields import is_recorded
from tracekit.rules.rule import Finding, every, one, rule
from tracekit.trace.schema import Kind

raft_rule = partial(rule, Raft, applies=occurs(STATE, "raft."))
MEMBERS_CHANGE = occurs(("raft.entry_configurations",), "raft.change_configuration")
TERM, ROLE, VOTE, COMMIT, LOG = "raft.term", "raft.role", "raft.vote", "raft.commit", "raft.log_from"
OTHER_CHANGES = Statement(
    Why.EVENTS_MISSING, "some changes of that log are not recorded (raft.log_from at every event that changes it)"
)


# 5.1 Raft basics


@raft_rule("raft.term-monotonic", "term", TERM, method="recorded terms in program order")
def term_monotonic(raft: Raft) -> Finding:
    """Figure 2: currentTerm increases monotonically."""
    term = raft.numbers(TERM)
    old = raft.before(raft.carry_forward(term, term >= 0))
    fell = np.flatnonzero((term >= 0) & (term < old)).tolist()

    def describe(at: int) -> Violation:
        name, again = raft.name(at), bool(raft.restart[at])
        return raft.violation(
            "term-decreased",
            f"{name} went back from term {old[at]} to term {term[at]}{' at its restart' if again else ''}. "
            "A term only grows, and survives a restart.",
            [(at - 1, f"in term {old[at]}"), (at, f"{'restarts ' if again else ''}in term {term[at]}")],
            facts={"process": name, "from": old[at], "to": term[at], "restart": again},
        )

    compared = bool(((term >= 0) & (old >= 0)).any())
    return Finding(len(unique(term[term >= 0])) if compared else 0, fell, describe, lambda: fell)


# 5.2 Leader election


@raft_rule("raft.election-safety", "election", TERM, ROLE, method="leaders by term")
def election_safety(raft: Raft) -> Finding:
    """5.2: at most one leader can be elected in a given term."""

    def describe(leaders: Leaders) -> Violation:
        names, term = [raft.name(at) for at in leaders.at], leaders.term[0]
        if len(raft.time_rank):  # The last one to be elected broke the rule.
            leaders = leaders[order_by(raft.time_rank[leaders.at])]
        return raft.violation(
            "two-leaders-in-term",
            f"{listed(names)} {'both' if len(names) == 2 else 'all'} led term {term}. A term has at most one leader.",
            [(at, f"leads term {term}") for at in leaders.at],
            facts={"term": term, "leaders": names},
            rivals=leaders.at,
        )

    unstated = np.flatnonzero((raft.role == LEADER) & (raft.before(raft.role) != LEADER) & (raft.term < 0))
    return one(
        "process",
        per=["term"],
        of=raft.leaders,
        describe=describe,
        examined=len(raft.leaders),
        certain=raft.leaders.stated,
        undecided=unstated,
        why=Statement(Why.FIELD_MISSING, "in which term it leads is not recorded (raft.term)"),
    )


@raft_rule("raft.one-vote-per-term", "vote", VOTE, method="votes by voter and term")
def one_vote_per_term(raft: Raft) -> Finding:
    """5.2: each server votes for at most one candidate in a given term. A candidate votes for itself."""
    own, unclear = unrecorded_own_votes(raft, raft.votes)
    votes = raft.votes + own

    def describe(votes: Votes) -> Violation:
        votes = votes.by("at")
        first, second = votes.at[:2]
        term, name, candidates = votes.term[0], raft.name(first), [raft.names[c] for c in votes.candidate]
        restarts = first + 1 + np.flatnonzero(raft.restart[first + 1 : second + 1])
        forgot = f" It restarted in between ({raft.event(restarts[0])}) and forgot its vote." if len(restarts) else ""
        events = [
            (
                at,
                f"campaigns in term {term}, and so votes for itself"
                if at in own.at
                else f"votes for {c} in term {term}",
            )
            for at, c in zip(votes.at, candidates, strict=True)
        ]
        events[1:1] = [(at, raft.text(at)) for at in restarts[:1] if at != second]
        return raft.violation(
            "two-votes-in-term",
            f"{name} voted for {listed(candidates)} in term {term}. A process has one vote in a term.{forgot}",
            events,
            facts={"process": name, "term": term, "candidates": candidates, "restarted": len(restarts) > 0},
        )

    why = "it is a candidate in a term in which it votes for another server, but it may only be asking for pre-votes"
    return one(
        "candidate", per=["term", "voter"], of=votes, describe=describe, certain=votes.stated, undecided=unclear,
        why=Statement(Why.AMBIGUOUS, f"{why}, or be about to enter the next term (raft.role, raft.term)"),
    )  # fmt: skip


@raft_rule("raft.leader-quorum", "election", ROLE, VOTE)
def leader_quorum(raft: Raft) -> Finding:
    """5.2: a candidate wins an election if it receives votes from a majority of the servers for the same term."""
    won = raft.leaders[raft.leaders.won].by("term")
    if len(raft.leaders) and not len(won):
        return Finding(0, reasons=(Statement(Why.EVENTS_MISSING, "every leader already led when its recording began"),))
    votes = raft.votes + votes_in_responses(raft, Kind.RECEIVE)
    voted = raft.past_votes.who_did(won, votes, "voter", "term", process="candidate")
    voted = unless(may_have_voted(raft, won), voted)
    alone = ~won.among(raft.votes, "term", process="voter")  # A candidate votes for itself.
    voted[np.flatnonzero(alone), won.process[alone]] = YES

    def describe(case: int) -> Violation:
        at, term, group = won.at[case], won.term[case], raft.voters.at(won.at[case])
        voters = [v for v in group.members if voted[case, v] == YES]
        name, names = raft.name(at), [raft.names[v] for v in voters]
        elected = f"with the votes of {listed(names)} only" if names else "without any vote"
        given = (raft.votes.term == term) & (raft.votes.candidate == won.process[case])
        given &= isin(raft.votes.voter, voters) & (raft.votes.at != at)
        return raft.violation(
            "leader-without-quorum",
            f"{name} became leader of term {term} {elected}; it needs {group.needs(raft.names)}.",
            [*((vote, f"votes for {name} in term {term}") for vote in raft.votes.at[given]),
             (at, f"leads term {term} with {count(len(names), 'vote')} of {len(group.members)}")],
            facts={"term": term, "leader": name, "votes": names, "needed": group.needed},
            missing=f"another server votes for {name} in term {term}" if len(names) + 1 == group.needed else "",
        )  # fmt: skip

    why = Statement(Why.EVENTS_MISSING, "who voted is not recorded")
    return raft.by_quorum(won, voted, raft.past_votes, describe, why, method="votes before each election")


# 5.3 Log replication


@raft_rule("raft.leader-append-only", "log entry", ROLE, LOG, method="log changes while leading")
def leader_append_only(raft: Raft) -> Finding:
    """5.3: a leader never overwrites or deletes entries in its log; it only appends new entries."""
    logs, changes = raft.logs, raft.logs.changes[raft.logs.still_leads[raft.logs.changes.at]]
    rewrites = changes[changes.replaced > 0]
    # Only the leader itself can have written, and removed, entries of its own term.
    own = logs.term_of(logs.entries(rewrites.at - 1, rewrites.replaced)) == raft.term[rewrites.at]

    def describe(case: int) -> Violation:
        at, index = int(rewrites.at[case]), int(rewrites.replaced[case])
        name, term, (old, what, new) = raft.name(at), raft.term[at], logs.rewritten(at, index)
        return raft.violation(
            "leader-rewrote-log",
            f"{name} {f'replaced {what} in' if new else f'removed {what} from'} its own log while it led term {term}. "
            "A leader only appends.",
            [*((p, f"leads term {term}") for p in raft.took_lead(at)),
             *((p, f"stores {what}") for p in logs.stored(old, raft.process[at])),
             (at, f"replaces it by {new}" if new else "removes it")],
            facts={"leader": name, "term": term, "index": index},
        )  # fmt: skip

    unstated = len(changes) > 0 and not changes.listed.any()
    return every(
        rewrites,
        answer(False, own | logs.kept(rewrites.at)),
        describe,
        OTHER_CHANGES,
        certain=own & raft.present(TERM)[rewrites.at],
        examined=int(changes.listed.sum()),
        reasons=(
            Statement(
                Why.FIELD_MISSING, "leaders changed their logs, but what they wrote is not recorded (raft.entry_terms)"
            ),
        )
        if unstated
        else (),
    )


@raft_rule("raft.truncate-on-conflict", "log change", LOG, method="entries removed, against those stored instead")
def truncate_on_conflict(raft: Raft) -> Finding:
    """Figure 2, AppendEntries, receiver 3: if an existing entry conflicts with a new one (same index but different
    terms), delete the existing entry and all that follow it."""
    logs, at = raft.logs, raft.logs.changes.at
    by_snapshot = raft.numbers("raft.snapshot_index")[at] >= 1  # Figure 13
    changes = logs.changes[~logs.still_leads[at] & ~raft.restart[at] & ~by_snapshot & ~raft.flags("raft.rollback")[at]]
    removals = changes[changes.replaced > 0]
    conflict = logs.entries(removals.at, removals.replaced) != SHORT
    # If the entries before the first removed one are not recorded, the conflict may be among them.
    before = [logs.entries(at, removals.replaced - 1) for at in (removals.at - 1, removals.at)]
    same = (removals.replaced == 1) | ((before[0] == before[1]) & (before[0] >= 0))

    def describe(case: int) -> Violation:
        at, index = int(removals.at[case]), int(removals.replaced[case])
        name, (old, what, _) = raft.name(at), logs.rewritten(at, index)
        others = int(logs.last_index[at - 1]) - index
        removed = f"{what} and {count(others, 'more entry')}" if others > 0 else what
        return raft.violation(
            "removed-without-conflict",
            f"{name} removed {removed}, although it was sent no entry that conflicts. "
            "Only a conflict lets a process remove entries.",
            [*((p, f"stores {what}") for p in logs.stored(old, raft.process[at])), (at, raft.text(at))],
            facts={"process": name, "index": index, "removed": others + 1, "term": raft.term[at]},
        )

    answers = answer(conflict, conflict | (same & logs.kept(removals.at)))
    return every(removals, answers, describe, OTHER_CHANGES, examined=len(changes))


@raft_rule(
    "raft.log-matching", "log entry", LOG, "raft.entry_terms",
    method="one command and one predecessor for each index and term, over all logs ever held",
)  # fmt: skip
def log_matching(raft: Raft) -> Finding:
    """5.3: if two entries in different logs have the same index and term, then they store the same command, and the
    logs are identical in all preceding entries."""
    entries = raft.logs.all

    def describe(alike: Entries) -> Violation:
        which, pair = first_difference(alike, "command", "previous_term")
        pair = raft.in_file_order(pair)
        index, term, names = pair.index[0], pair.term[0], [raft.name(at) for at in pair.at]
        how, words = "different commands in", [f"command {raft.logs.digest(entry)}" for entry in pair.entry]
        if which == "previous_term":
            how = "different entries before"
            words = [f"after an entry of term {term}" if term else "as the first" for term in pair.previous_term]
        return raft.violation(
            "same-entry-different-command" if which == "command" else "same-entry-different-prefix",
            f"{both(names)} had {how} entry {index} of term {term}. "
            "Entries with the same index and term must be the same, and so must all before them.",
            [(at, f"stores entry {index} of term {term}, {text}") for at, text in zip(pair.at, words, strict=True)],
            facts={"index": index, "term": term, "processes": names},
            rivals=pair.at,
        )

    def proven() -> list[Entries]:
        """Different commands are always certain; different predecessors only if the same events list them."""
        inner = entries[entries.inner]
        return [
            *one("command", per=["index", "term"], of=entries, describe=describe).broken,
            *one("previous_term", per=["index", "term"], of=inner, describe=describe).broken,
        ]

    reasons = _without_commands(entries.command, "raft.entry_digests")
    finding = one("command", "previous_term", per=["index", "term"], of=entries, describe=describe, reasons=reasons)
    several_logs = len(unique(raft.process[raft.logs.changes.at])) > 1
    return replace(finding, certain=proven, examined=finding.examined if several_logs or len(finding.broken) else 0)


def _without_commands(commands: Int64, *names: str) -> tuple[Statement, ...]:
    """A reason if commands are not recorded, because entries of the same term may still differ."""
    without = int((commands < 0).sum())
    what = "the commands" if without == len(commands) else f"the commands of {count(without, 'entry')}"
    sentence = f"terms agree, but {what} are not recorded ({', '.join(names)})"
    return (Statement(Why.FIELD_MISSING, sentence),) if without else ()


@raft_rule("raft.commit-index-monotonic", "commit", COMMIT, method="recorded commit indexes in program order")
def commit_index_monotonic(raft: Raft) -> Finding:
    """Figure 2: commitIndex increases monotonically; it is volatile."""
    old, new = raft.before(raft.commit), raft.commit
    judged = (old >= 0) & (new >= 0) & ~raft.restart
    falls = Facts(np.flatnonzero(judged & (new < old)))

    def describe(case: int) -> Violation:
        at = falls.at[case]
        name, what = raft.name(at), f"{raft.text(at)}: commit index {new[at]}"
        return raft.violation(
            "commit-index-decreased",
            f"{name}'s commit index fell from {old[at]} to {new[at]}. "
            "Committed entries stay committed, so it can only grow.",
            [(raft.since(raft.commit, at - 1), f"commits up to {old[at]}"), (at, what)],
            facts={"process": name, "from": old[at], "to": new[at], "term": raft.term[at]},
        )

    went_on = raft.still_leads[falls.at] & raft.present(ROLE)[falls.at] & raft.present(TERM)[falls.at]
    return every(
        falls,
        answer(False, went_on | ~raft.may_have_restarted(falls.at)),
        describe,
        Statement(
            Why.EVENTS_MISSING,
            "the commit index fell, but the process may have restarted (raft.init or raft.restart whenever it starts)",
        ),
        certain=went_on,
        examined=int((judged & (new != old)).sum() + ((old < 0) & (new > 0)).sum()) if judged.any() else 0,
    )


@raft_rule("raft.commit-stability", "log entry", COMMIT, LOG, method="log changes against the commit index before")
def commit_stability(raft: Raft) -> Finding:
    """5.3: committed entries are durable."""
    logs, changes = raft.logs, raft.logs.changes
    known = raft.before(raft.running_max(raft.commit))[changes.at]
    if logs.lag:  # Use what was known before the previous change.
        process = raft.process[changes.at]
        known = np.where(process == np.roll(process, 1), np.roll(known, 1), -1)
        known[:1] = -1
    broken = (changes.replaced > 0) & (changes.replaced <= known)
    losses, committed = changes[broken], known[broken]

    def describe(case: int) -> Violation:
        at, index = int(losses.at[case]), int(losses.replaced[case])
        name, begin, (_, what, new) = raft.name(at), raft.begin[at], logs.rewritten(at, index)
        knew = begin + np.flatnonzero(raft.commit[begin:at] >= index)[0]
        return raft.violation(
            "committed-entry-lost",
            f"{name} {'replaced' if new else 'removed'} {what}, which it knew to be committed (commit index "
            f"{committed[case]}). Committed entries never change.",
            [(knew, f"commits up to {raft.commit[knew]}"), (at, f"{raft.text(at)}: entry {index} is lost")],
            facts={"process": name, "index": index, "commit": committed[case], "term": raft.term[at]},
        )

    shorter = (logs.index_of(logs.log[losses.at]) < committed) & (not logs.lag)  # Wrong whatever the log held before.
    return every(
        losses, answer(False, shorter | logs.kept(losses.at)), describe, OTHER_CHANGES, certain=shorter,
        examined=int(changes.listed[known >= 0].sum()), rests_on=logs.rests_on,
    )  # fmt: skip


@raft_rule("raft.commit-quorum", "commit", ROLE, COMMIT, LOG)
def commit_quorum(raft: Raft) -> Finding:
    """5.3: a log entry is committed once the leader that created it has replicated it on a majority of the servers."""
    commits = raft.logs.commits
    stored = raft.logs.stored_before(commits)
    raft.logs.add_removed_entries(stored, commits, raft.voters.quorum(commits.at, stored) != YES)
    stored = raft.logs.add_acknowledgements(stored, commits, raft.voters.quorum(commits.at, stored) != YES)

    def describe(case: int) -> Violation:
        at, index, entry = int(commits.at[case]), commits.index[case], int(commits.entry[case])
        group, what, name, term = raft.voters.at(at), raft.logs.text(entry), raft.name(at), raft.term[at]
        names = [raft.names[v] for v in group.members if stored[case, v] == YES]
        events = np.array(raft.logs.stored(entry))
        return raft.violation(
            "committed-without-quorum",
            f"{name}, leader of term {term}, committed {what} when only {listed(names)} had stored it; "
            f"it needs {group.needs(raft.names)}.",
            [
                *((p, f"stores {what}") for p in events[raft.logs.past.includes(events, at)]),
                (at, f"commits up to {index}"),
            ],
            facts={"leader": name, "term": term, "index": index, "stored_on": names, "needed": group.needed},
        )

    why = Statement(Why.EVENTS_MISSING, "what too many voters had stored by then is not recorded")
    return raft.by_quorum(commits, stored, raft.logs.past, describe, why, method="entries stored before each commit")


# 5.4 Safety


@raft_rule("raft.vote-up-to-date", "vote", VOTE, method="last term, then last index, at each vote")
def vote_up_to_date(raft: Raft) -> Finding:
    """5.4.1: the voter denies its vote if its own log is more up-to-date than that of the candidate."""
    votes = raft.votes[(raft.votes.candidate != raft.votes.voter) & raft.votes.cast].by("term")
    logs, candidacy = raft.logs, candidacies(raft.logs, votes)
    granted = candidacy.asked & (candidacy.at == votes.at)
    # Granting a request does not change the log. Any other event changes it only after the vote.
    own = votes.at - 1 + (granted & ~raft.present(LOG)[votes.at] & (np.minimum(*logs.ends)[votes.at] >= 0))
    term, index = logs.last_term[own], logs.last_index[own]
    steady = (term == logs.last_term[votes.at]) & (index == logs.last_index[votes.at]) & (term < votes.term)
    known = (np.minimum.reduce([term, index, candidacy.last_term, candidacy.last_index]) >= 0) & logs.ends_there[own]
    behind = (candidacy.last_term < term) | ((candidacy.last_term == term) & (candidacy.last_index < index))

    def describe(case: int) -> Violation:
        at, of, shown = votes.at[case], votes.term[case], candidacy.at[case]
        mine, theirs = (
            (int(index[case]), int(term[case])),
            (int(candidacy.last_index[case]), int(candidacy.last_term[case])),
        )
        ends = "ends with entry {} of term {}".format
        voter, candidate = raft.name(at), raft.names[votes.candidate[case]]
        last = raft.since(logs.last_index, own[case])
        return raft.violation(
            "vote-for-stale-candidate",
            f"{voter} voted for {candidate} in term {of}, although its own log is more up to date: it {ends(*mine)}, "
            f"{candidate}'s {ends(*theirs)}. Such a leader may lack committed entries.",
            [*[(last, f"its log {ends(*mine)}")] * int(last != at),
             *[(shown, f"its log {ends(*theirs)}")] * int(shown != at),
             (at, f"votes for {candidate} in term {of}, whose log {ends(*theirs)}")],
            facts={"voter": voter, "candidate": candidate, "term": of, "voter_last": mine[::-1],
                   "candidate_last": theirs[::-1]},
        )  # fmt: skip

    why = Statement(
        Why.FIELD_MISSING,
        "how the log of the voter or of the candidate ended is not recorded (raft.last_index, raft.last_term)",
    )
    return every(votes, answer(~behind, known & (granted | steady)), describe, why)


@raft_rule(
    "raft.commit-current-term", "commit", ROLE, COMMIT, LOG,
    method="term of the entry at each new commit index of a leader",
)  # fmt: skip
def commit_current_term(raft: Raft) -> Finding:
    """5.4.2: only log entries from the leader's current term are committed by counting replicas."""
    commits = raft.logs.commits.by("term")
    old = raft.logs.term_of(commits.entry)

    def describe(case: int) -> Violation:
        at, entry, index, term = (
            int(commits.at[case]),
            int(commits.entry[case]),
            commits.index[case],
            commits.term[case],
        )
        name, what = raft.name(at), f"entry {index} of term {old[case]}"
        stored = np.array(raft.logs.stored(entry))
        stored = stored[raft.logs.past.includes(stored, at)]
        created = (raft.term[stored] == old[case]) & raft.leads[stored]
        events = {
            p: f"{'appends' if own else 'stores'} {what}" for p, own in zip(stored.tolist(), created, strict=True)
        }
        holders = [raft.names[p] for p in sorted(raft.process[stored])]
        if len(holders) > 1:
            events[max((p for p in events if p != at), key=lambda p: raft.rows[p])] += f": {listed(holders)} have it"
        return raft.violation(
            "older-term-committed-by-counting",
            f"{name}, leader of term {term}, committed {what} by counting copies. "
            "A leader may commit by counting only entries of its own term.",
            [*events.items(), *((p, f"leads term {term}") for p in raft.took_lead(at)), (at, f"commits {what}")],
            facts={"leader": name, "term": term, "index": index, "entry_term": old[case], "stored_on": holders},
            damage=damage_of(raft, at, entry),
        )

    answers = answer(old == commits.term, (old == commits.term) | ((old >= 0) & raft.logs.sure[commits.at]))
    return every(
        commits,
        answers,
        describe,
        Statement(Why.FIELD_MISSING, "the term of the entry is not recorded (raft.entry_terms)"),
    )


@raft_rule(
    "raft.leader-completeness", "term", ROLE, COMMIT, LOG,
    method="committed logs by term against each leader's first log",
)  # fmt: skip
def leader_completeness(raft: Raft) -> Finding:
    """5.4: if an entry is committed in a term, it is present in the logs of the leaders of all higher terms."""
    logs, leaders = raft.logs, raft.leaders.by("term")
    known = logs.committed[raft.term[logs.committed.at] >= 0].by("term")
    if not len(known) or not len(leaders):
        return Finding(0)
    lacks, head, full = logs.first_missing(leaders, known)

    def describe(case: int) -> Violation:
        at, term, index = (int(column[case]) for column in (leaders.at, leaders.term, lacks))
        entry, name, own = logs.ancestor(head[case], index), raft.name(at), int(logs.entries(at, index)[0])
        has = np.flatnonzero((known.term < term) & (logs.index_of(known.entry) >= index))
        first = next(fact for fact in has if logs.ancestor(known.entry[fact], index) == entry)
        knew, before, what = known.at[first], known.term[first], logs.text(entry)
        instead = f"; it has {logs.text(own)} instead" if own >= 0 else ""
        return raft.violation(
            "committed-entry-missing",
            f"{name}, leader of term {term}, lacks {what}{instead}. {raft.name(knew)} knew that entry to be committed "
            f"in term {before}, and every later leader must have it.",
            [(logs.writer(entry), f"stores {what}"), (knew, f"commits up to {raft.commit[knew]}, in term {before}"),
             (at, f"leads term {term} without {what}")],
            facts={"leader": name, "term": term, "index": index, "committed_by": raft.name(knew),
                   "committed_in": before},
        )  # fmt: skip

    return every(
        leaders,
        answer(lacks == 0, (logs.log[leaders.at] >= 0) & ((lacks == 0) | logs.sure[leaders.at])),
        describe,
        Statement(
            Why.EVENTS_MISSING,
            "the leader's log is not recorded, or not all of it (raft.log_from, or raft.last_index and raft.last_term)",
        ),
        reasons=(Statement(Why.UNSUPPORTED, "committed logs diverge too much to follow them all"),) if full else (),
        rests_on=logs.rests_on,
    )


@raft_rule("raft.state-machine-safety", "applied entry", COMMIT, LOG)
def state_machine_safety(raft: Raft) -> Finding:
    """5.4.3: if a server has applied a log entry at a given index, no other server ever applies another one there."""
    applied = is_recorded(raft.execution, "raft.apply_index")
    entries = raft.applied if applied else raft.logs.committed_entries

    def describe(alike: Applied) -> Violation:
        which, pair = first_difference(alike, "term", "command")
        index, names, column = pair.index[0], [raft.name(at) for at in pair.at], "raft.apply_digest"
        if which == "term":
            texts = [f"of term {term}" for term in pair.term]
        else:
            texts = [f"with command {raft.value(column, a) if applied else raft.logs.digest(e)}"
                     for a, e in zip(pair.at, pair.entry, strict=True)]  # fmt: skip
        did, does = ("applied", "applies") if applied else ("committed", "commits")
        return raft.violation(
            f"different-entries-{did}",
            f"{both(names)} {did} different entries at index {index}, one {texts[0]} and one {texts[1]}. "
            "All processes must apply the same entry there.",
            [(at, f"{does} entry {index} {text}") for at, text in zip(pair.at, texts, strict=True)],
            facts={"index": index, "processes": names},
            rivals=pair.at,
        )

    return one(
        "term", "command", per=["index"], of=entries, among=(raft.process[entries.at], "index") if applied else None,
        describe=describe, examined=len(entries),
        certain=np.full(len(entries), applied), rests_on=() if applied else raft.logs.rests_on,
        reasons=_without_commands(entries.command, *("raft.entry_digests",) * (not applied), "raft.apply_digest")
        or raft.merely_counts("raft.apply_digest", "raft.apply_index"),
        unit=f"{'applied' if applied else 'committed'} entry",
        method="entries applied, by index" if applied
        else "committed entries, by index, since applications are not recorded",
    )  # fmt: skip


# 6 Cluster membership changes; thesis 4


class Change(IntEnum):
    """How the voters change: not at all, by a single one, through joint consensus, or by too many at once."""

    NONE, SINGLE, JOINT, APART, UNKNOWN = range(5)


UNSAFE_CHANGES = {
    "change-before-last-committed": "before the last change (entry {}) was committed. Only one may be under way.",
    "configurations-apart": "in one step. A majority of the old voters and one of the new voters need not have a "
    "process in common, so both could decide.",
    "change-before-own-term-committed": "before an entry of its own term was committed. It may not know of another "
    "leader's change, and the two majorities need not have a process in common.",
}
"""The ways in which a change of voters can break the rules, and why each is unsafe."""


@raft_rule(
    "raft.configuration-change", "change", "raft.entry_configurations", COMMIT, applies=MEMBERS_CHANGE,
    method="each configuration that a leader appends against the one before it in its log",
)  # fmt: skip
def configuration_change(raft: Raft) -> Finding:
    """6: the old and the new majority must not decide independently. Thesis 4.1: one change at a time."""
    voters, logs, changes = raft.voters, raft.logs, raft.voters.appended
    node, commit = voters.before(changes.entry), raft.known_commit[changes.at]
    old, last = voters.of(node, raft.process[changes.at]), logs.index_of(node)
    silent = ~raft.records_commits[changes.at] | (commit < 0)
    alone = unless(silent & (last != 0), answer((last == 0) | (last <= commit), last >= 0))
    own = equal(logs.term_of(logs.entries(changes.at, commit)), raft.term[changes.at])
    own = unless(silent, np.where(commit > 0, own, NO))  # whether an entry of its own term is committed
    pairs = zip(old, changes.new, strict=True)
    step = np.array(
        [_classify_change(voters.known[a], voters.known[b]) if a > 0 else Change.UNKNOWN for a, b in pairs], np.int8
    )
    overlap = answer(step != Change.APART, (step != Change.UNKNOWN) & logs.sure[changes.at])

    def describe(case: int) -> Violation:
        at, index, before = int(changes.at[case]), changes.index[case], voters.text(old[case])
        name, term, new = raft.name(at), raft.term[at], voters.text(changes.new[case])
        anomaly, why = list(UNSAFE_CHANGES.items())[(alone[case], overlap[case], NO).index(NO)]
        return raft.violation(
            anomaly,
            f"{name}, leader of term {term}, changed the voters from {before} to {new} (entry {index}) "
            + why.format(last[case]),
            [*((p, f"leads term {term}") for p in raft.took_lead(at) if p != at),
             (at, f"appends entry {index}, configuration {new}; commit index {max(int(raft.commit[at]), 0)}")],
            facts={"leader": name, "term": term, "index": index, "before": before},
        )  # fmt: skip

    # A change that takes effect only when applied is itself an entry of the term, committed by the old voters.
    answers = np.minimum.reduce([alone, overlap, np.where((step == Change.SINGLE) & (not voters.late), own, YES)])
    return every(
        changes,
        answers,
        describe,
        Statement(Why.EVENTS_MISSING, "the configuration before it, or what was committed, is not recorded"),
    )


def _classify_change(old: Configuration, new: Configuration) -> Change:
    """Classifies the step from one configuration to the next."""
    if new.outgoing:
        return Change.JOINT if new == old or (not old.outgoing and new.outgoing == old.voters) else Change.APART
    if old.outgoing:
        return Change.JOINT if new.voters == old.voters else Change.APART
    return (Change.NONE, Change.SINGLE, Change.APART)[min(len({*old.voters} ^ {*new.voters}), 2)]


@raft_rule("raft.configuration-in-use", "decision", "raft.entry_configurations", "raft.voters", applies=MEMBERS_CHANGE)
def configuration_in_use(raft: Raft) -> Finding:
    """6: a server always uses the latest configuration in its log, regardless of whether the entry is committed."""
    voters, late = raft.voters, raft.voters.late
    if voters.reason or not (voters.of_entry > 0).any():
        return Finding(0, reasons=(voters.reason,) if voters.reason else ())
    won = raft.leaders.at[raft.leaders.won]
    decisions = Facts(union(won, raft.logs.commits.at))
    answers = (voters.in_use_late if late else voters.in_use)(decisions.at)
    stated = is_recorded(raft.execution, "raft.effective")
    if not stated and (answers == NO).any():
        answers = unless(voters.in_use_late(decisions.at) != NO, answers)

    def describe(case: int) -> Violation:
        at = int(decisions.at[case])
        name, term, node = raft.name(at), raft.term[at], int(voters.in_log(np.array([at - 1]))[0])
        wanted = voters.text(voters.of(np.array([node]), raft.process[[at]])[0])
        used, index = voters.text(voters.used[at - 1]), int(raft.logs.index_of(np.array([max(node, 0)]))[0])
        did = f"won the election of term {term}" if at in won else f"committed up to entry {raft.commit[at]}"
        but = f"the latest configuration in its log is {wanted} (entry {index}). A process uses that one at once."
        if late:
            but = "it did not know that one to be committed, or had applied a later one."
        return raft.violation(
            "wrong-configuration-in-use",
            f"{name} {did} with the voters {used}, but {but}",
            [*((p, f"stores entry {index}, configuration {wanted}")
               for p in (raft.logs.stored(node, raft.process[at]) if node > 0 else ())),
             (at, f"{'leads' if at in won else 'commits'} with the voters {used}")],
            facts={"process": name, "term": term, "used": used, "in_log": wanted, "index": index},
        )  # fmt: skip

    unstated = "" if stated else ", nor when a new one is used (raft.effective)"
    return every(
        decisions,
        answers,
        describe,
        Statement(Why.EVENTS_MISSING, f"the configuration in the log, or the one in use, is not recorded{unstated}"),
        method=f"configuration in use at each decision; in effect once {'applied' if late else 'in the log'}",
    )


# 7 Log compaction


@raft_rule(
    "raft.snapshot-safety", "snapshot", "raft.snapshot_index", COMMIT,
    applies=occurs(("raft.snapshot_index",), "raft.take_snapshot"),
    method="each snapshot against the commit indexes before it, committed entries and other snapshots",
)  # fmt: skip
def snapshot_safety(raft: Raft) -> Finding:
    """7: a snapshot replaces committed entries; Figure 13, receiver rules 6 to 8."""
    snapshots = raft.snapshots
    claims, covered, progress = (
        last_entries(raft.logs, snapshots),
        committed_before(raft.logs, snapshots),
        progress_beyond(raft, snapshots),
    )

    def disputed(facts: Any, column: str) -> Any:
        """Which snapshots disagree in this column with another fact about the same index."""
        groups = facts.per("index")
        return isin(snapshots.index, groups.where(groups.differ(column)).facts.index) & (snapshots.columns[column] >= 0)

    kinds = {
        "snapshot-goes-back": (progress.at >= 0) & ~raft.may_have_restarted(snapshots.at),
        "snapshot-of-uncommitted": covered == NO,
        "snapshot-contradicts-log": disputed(claims, "term"),
        "snapshots-differ": disputed(snapshots, "state"),
    }

    def describe(case: int) -> Violation:
        anomaly = next(name for name, which in kinds.items() if which[case])
        position, index, term, taken = (
            int(snapshots.at[case]),
            snapshots.index[case],
            snapshots.term[case],
            snapshots.taken[case],
        )
        name, what = raft.name(position), f"a snapshot up to entry {index}" + (f" of term {term}" if term >= 0 else "")
        at, shows, why = -1, "", f"but no process that it had heard of knew entry {index} to be committed"
        if anomaly == "snapshot-goes-back":
            at, reached = int(progress.at[case]), progress.reached[case]
            shows = f"applies entry {reached}" if progress.applied[case] else f"commits up to {raft.commit[at]}"
            why = f"although it had already {'applied' if progress.applied[case] else 'committed'} entry {reached}"
        elif anomaly == "snapshot-of-uncommitted" and taken:
            why = f"but knew only entries up to {max(int(raft.known_commit[position]), 0)} to be committed"
        elif anomaly == "snapshot-contradicts-log":
            other = np.flatnonzero((claims.index == index) & (claims.term >= 0) & (claims.term != term))[0]
            at, shows = int(claims.at[other]), f"has entry {index} of term {claims.term[other]}"
            why = f"but {raft.name(at)} {shows}"
        elif anomaly == "snapshots-differ":
            other = np.flatnonzero(
                (snapshots.index == index) & (snapshots.state >= 0) & (snapshots.state != snapshots.state[case])
            )[0]
            at, shows = int(snapshots.at[other]), f"has another state after entry {index}"
            why = f"but {raft.name(at)} {shows}"
        return raft.violation(
            anomaly, f"{name} {'took' if taken else 'installed'} {what}, {why}.",
            [*[(at, shows)] * (at >= 0), (position, f"{'takes' if taken else 'installs'} {what}")],
            facts={"process": name, "index": index, "term": term},
            rivals=[at] if anomaly in ("snapshots-differ", "snapshot-contradicts-log") else (),
        )  # fmt: skip

    answers = np.where(np.logical_or.reduce(list(kinds.values())), NO, covered)
    return every(
        snapshots,
        answers,
        describe,
        Statement(Why.EVENTS_MISSING, "whether its entries were committed before is not recorded"),
        certain=disputed(claims[claims.stated], "term") | kinds["snapshots-differ"],
        rests_on=() if snapshots.taken.all() else raft.logs.past.rests_on,
    )
