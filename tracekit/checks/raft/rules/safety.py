"""Section 5.4: safety."""

from __future__ import annotations

import numpy as np

from tracekit.base.statements import Statement, Why
from tracekit.base.words import both, listed
from tracekit.checks.raft.damage import damage_of
from tracekit.checks.raft.rules.common import (
    COMMIT,
    ENTRIES,
    LOG,
    ROLE,
    VOTE,
    raft_rule,
    without_commands,
)
from tracekit.checks.raft.state import Applied
from tracekit.checks.raft.view import Raft
from tracekit.checks.raft.votes import candidacies
from tracekit.checks.rules.answers import answer
from tracekit.checks.rules.facts import first_difference
from tracekit.checks.rules.fields import is_recorded, missing_fields
from tracekit.checks.rules.rule import Finding, every, one
from tracekit.results import Violation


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
    votes = raft.votes[(raft.votes.candidate != raft.votes.voter) & raft.votes.cast].by("term")
    logs = raft.logs
    candidacy = candidacies(raft.logs, votes)
    granted = candidacy.asked & (candidacy.at == votes.at)
    # Granting a request does not change the log. Any other event changes it only after the vote.
    own = (
        votes.at
        - 1
        + (granted & ~raft.present(LOG)[votes.at] & (np.minimum(*logs.ends)[votes.at] >= 0))
    )
    term = logs.last_term[own]
    index = logs.last_index[own]
    steady = (
        (term == logs.last_term[votes.at])
        & (index == logs.last_index[votes.at])
        & (term < votes.term)
    )
    known = (
        np.minimum.reduce([term, index, candidacy.last_term, candidacy.last_index]) >= 0
    ) & logs.ends_there[own]
    behind = (candidacy.last_term < term) | (
        (candidacy.last_term == term) & (candidacy.last_index < index)
    )

    def describe(case: int) -> Violation:
        at = votes.at[case]
        of = votes.term[case]
        shown = candidacy.at[case]
        mine = (int(index[case]), int(term[case]))
        theirs = (int(candidacy.last_index[case]), int(candidacy.last_term[case]))
        ends = "ends with entry {} of term {}".format
        voter = raft.name(at)
        candidate = raft.names[votes.candidate[case]]
        last = raft.since(logs.last_index, own[case])
        return raft.violation(
            "vote-for-stale-candidate",
            f"{voter} voted for {candidate} in term {of}, although its own log is more up to "
            f"date. Its log {ends(*mine)}, and {candidate}'s {ends(*theirs)}. "
            "Such a leader may lack committed entries.",
            [
                *[(last, f"its log {ends(*mine)}")] * int(last != at),
                *[(shown, f"its log {ends(*theirs)}")] * int(shown != at),
                (at, f"votes for {candidate} in term {of}, whose log {ends(*theirs)}"),
            ],
            facts={
                "voter": voter,
                "candidate": candidate,
                "term": of,
                "voter_last": mine[::-1],
                "candidate_last": theirs[::-1],
            },
        )

    why = Statement(
        Why.FIELD_MISSING,
        "the last log entry of the voter or the candidate is not recorded (raft.last_index, "
        "raft.last_term)",
    )
    return every(votes, answer(~behind, known & (granted | steady)), describe, why)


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
    commits = raft.logs.commits.by("term")
    old = raft.logs.term_of(commits.entry)

    def describe(case: int) -> Violation:
        at = int(commits.at[case])
        entry = int(commits.entry[case])
        index = commits.index[case]
        term = commits.term[case]
        name = raft.name(at)
        what = f"entry {index} of term {old[case]}"
        stored = np.array(raft.logs.stored(entry))
        stored = stored[raft.logs.past.includes(stored, at)]
        created = (raft.term[stored] == old[case]) & raft.leads[stored]
        events = {
            p: f"{'appends' if own else 'stores'} {what}"
            for p, own in zip(stored.tolist(), created, strict=True)
        }
        holders = [raft.names[p] for p in sorted(raft.process[stored])]
        if len(holders) > 1:
            events[max((p for p in events if p != at), key=lambda p: raft.rows[p])] += (
                f": {listed(holders)} have it"
            )
        return raft.violation(
            "older-term-committed-by-counting",
            f"{name}, leader of term {term}, committed {what} by counting replicas. "
            "Only entries of the leader's own term may be committed that way.",
            [
                *events.items(),
                *((p, f"leads term {term}") for p in raft.took_lead(at)),
                (at, f"commits {what}"),
            ],
            facts={
                "leader": name,
                "term": term,
                "index": index,
                "entry_term": old[case],
                "stored_on": holders,
            },
            damage=damage_of(raft, at, entry),
        )

    answers = answer(
        old == commits.term, (old == commits.term) | ((old >= 0) & raft.logs.sure[commits.at])
    )
    return every(
        commits,
        answers,
        describe,
        Statement(Why.FIELD_MISSING, "the term of the entry is not recorded (raft.entry_terms)"),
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
    known = logs.committed[raft.term[logs.committed.at] >= 0].by("group", "term")
    if not raft.sections.agree(raft.sections.having(known.at) & raft.sections.having(leaders.at)):
        roles = (
            () if raft.sections.any(raft.role >= 0) else missing_fields(raft.execution, ROLE)
        )  # Names may give the roles.
        return Finding(0, reasons=raft.unreadable(ROLE) or roles)
    lacks, head, full = logs.first_missing(leaders, known)

    def describe(case: int) -> Violation:
        at, term, index = (int(column[case]) for column in (leaders.at, leaders.term, lacks))
        entry = logs.ancestor(head[case], index)
        name = raft.name(at)
        own = int(logs.entries(at, index)[0])
        has = np.flatnonzero((known.term < term) & (logs.index_of(known.entry) >= index))
        first = next(fact for fact in has if logs.ancestor(known.entry[fact], index) == entry)
        knew = known.at[first]
        before = known.term[first]
        what = logs.text(entry)
        instead = f"; it has {logs.text(own)} instead" if own >= 0 else ""
        return raft.violation(
            "committed-entry-missing",
            f"{name}, leader of term {term}, lacks {what}{instead}. "
            f"{raft.name(knew)} knew that entry to be committed in term {before}, "
            "and every later leader must have it.",
            [
                (logs.writer(entry), f"stores {what}"),
                (knew, f"commits up to {raft.commit[knew]}, in term {before}"),
                (at, f"leads term {term} without {what}"),
            ],
            facts={
                "leader": name,
                "term": term,
                "index": index,
                "committed_by": raft.name(knew),
                "committed_in": before,
            },
        )

    return every(
        leaders,
        answer(lacks == 0, (logs.log[leaders.at] >= 0) & ((lacks == 0) | logs.sure[leaders.at])),
        describe,
        Statement(
            Why.EVENTS_MISSING,
            "the leader's log is not fully recorded (raft.log_from, or raft.last_index and "
            "raft.last_term)",
        ),
        reasons=(Statement(Why.UNSUPPORTED, "committed logs diverge too much to follow them all"),)
        if full
        else raft.unreadable(ROLE),
        rests_on=logs.rests_on,
    )


@raft_rule(
    "raft.state-machine-safety", "applied entry", COMMIT, LOG, reads=(*ENTRIES, "raft.apply_index")
)
def state_machine_safety(raft: Raft) -> Finding:
    """5.4.3: if a server has applied a log entry at a given index, no other server ever applies
    another one there.
    """
    applied = is_recorded(raft.execution, "raft.apply_index")
    in_other_parts = raft.sample is not None and raft.appliers > 1
    indexes = raft.sections.count_distinct(raft.applied.index, raft.applied.at)
    if (
        applied
        and not in_other_parts
        and raft.sections.agree(indexes == raft.sections.count(raft.applied.at))
    ):
        # No two applications can be compared.
        applied = not raft.sections.any(raft.logs.committed_entries.at)
    entries = raft.applied if applied else raft.logs.committed_entries

    def describe(alike: Applied) -> Violation:
        which, pair = first_difference(alike, "term", "command")
        index = pair.index[0]
        names = [raft.name(at) for at in pair.at]
        column = "raft.apply_digest"
        if which == "term":
            texts = [f"of term {term}" for term in pair.term]
        else:
            texts = [
                f"with command {raft.value(column, a) if applied else raft.logs.digest(e)}"
                for a, e in zip(pair.at, pair.entry, strict=True)
            ]
        did, does = ("applied", "applies") if applied else ("committed", "commits")
        return raft.violation(
            f"different-entries-{did}",
            f"{both(names)} {did} different entries at index {index}, "
            f"one {texts[0]} and one {texts[1]}. All servers must apply the same entry there.",
            [(at, f"{does} entry {index} {text}") for at, text in zip(pair.at, texts, strict=True)],
            facts={"index": index, "processes": names},
            rivals=pair.at,
        )

    if raft.sections.any(entries.at[entries.command < 0]):
        reasons = without_commands(
            entries.command, *("raft.entry_digests",) * (not applied), "raft.apply_digest"
        )
    else:
        reasons = raft.merely_counts("raft.apply_digest", "raft.apply_index")
    return one(
        "term",
        "command",
        per=["group", "index"],
        of=entries,
        among=(raft.process[entries.at], "index") if applied else None,
        describe=describe,
        examined=len(entries),
        certain=np.full(len(entries), applied),
        rests_on=() if applied else raft.logs.rests_on,
        reasons=reasons,
        unit=f"{'applied' if applied else 'committed'} entry",
        method="entries applied, by index"
        if applied
        else "committed entries, by index, since no applied entries can be compared",
    )
