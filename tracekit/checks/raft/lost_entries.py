"""Finds lost entries without rebuilding any log, from a commit and an entry of a later term.

    n1, in term 1, commits up to index 5
    n3, in term 2, creates an entry at index 5

A leader appends to its log, so n3's ended before index 5. It lacked a committed entry, whatever
the other servers stored and whichever lines are missing.

The proof needs a term that the commit cannot be later than. A leader that states its term gives
one. A term that is carried over from an earlier row does not, because the server may have moved on
unseen. Then the limit is the latest leader that it may have followed.
"""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Int64, combine_codes, concat, factorize
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.checks.raft.logs import Entries
from tracekit.checks.raft.view import Raft
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.rule import Finding, never
from tracekit.results import Violation

MAY_BE_TERM_OF_ENTRY = Statement(
    Why.AMBIGUOUS,
    "But no leader is seen to commit it, and a follower may log the entry's term instead of its "
    "own. Describe the line in which a leader commits, or log `raft.role` in each line.",
)


@immutable
class _Commits(Facts):
    """Events that state a commit index. `term` is the latest that their server may have been in."""

    group: Int64
    process: Int64
    index: Int64
    term: Int64


def find_lost_entries(raft: Raft) -> Finding:
    """Returns the terms whose leader created an entry at an index that was committed earlier."""
    at = np.flatnonzero(raft.numbers("raft.commit") >= 1)
    states_term = raft.present("raft.term")[at]
    term = np.where(states_term, raft.logs.reached[at], -1).astype(np.int64)
    if raft.logging.omits_events and not states_term.all():
        term[~states_term] = raft.described.acting_leader(at[~states_term])
    is_own_term = ~states_term | raft.leads[at] | raft.states_role[at]
    is_own_term |= not raft.logging.is_free_form
    commits = _Commits(at, raft.sections.of(at), raft.process[at], raft.commit[at], term)

    firsts = raft.logs.all.by("index").first("group", "term")
    finding = _compare(raft, firsts, commits[term >= 0])
    if not len(finding.broken):
        return finding

    # A proposal shows that its server leads, even if no election is logged.
    writes = raft.logs.writes
    is_own_term |= commits.among(writes[raft.named("raft.propose")[writes.at]], "process", "term")
    proven = _compare(raft, firsts, commits[is_own_term & (term >= 0)])
    if len(proven.broken):
        return proven
    assert finding.describe is not None, "a finding with broken cases describes them"
    suspected = finding.describe(finding.broken[0])
    why = MAY_BE_TERM_OF_ENTRY.after_finding(suspected.summary)
    return replace(finding, broken=(), reasons=(why,), suspected=(suspected,))


def _compare(raft: Raft, firsts: Entries, commits: _Commits) -> Finding:
    """Compares the first entry of each term with the commits of lower terms."""
    lost = firsts[firsts.index <= _highest_before(firsts, commits)]

    def describe(case: int) -> Violation:
        entry = lost[[case]]
        is_earlier = (commits.group == entry.group[0]) & (commits.term < entry.term[0])
        covering = commits[is_earlier & (commits.index >= entry.index[0])]
        by_leaders = covering[raft.leads[covering.at]]
        return _describe(raft, entry, raft.in_file_order(by_leaders or covering)[:1])

    # A lost line of a leader's election would make the limit of a commit's term too low.
    stated = commits[raft.present("raft.term")[commits.at]]
    return never(lost, describe, certain=lost.index <= _highest_before(lost, stated))


def _highest_before(entries: Entries, commits: _Commits) -> Int64:
    """For each entry, the highest index that its group committed in a lower term, or 0."""
    if not len(commits) or not len(entries):
        return np.zeros(len(entries), np.int64)
    commits = commits.by("group", "term")
    # Lift each group's ranks above all earlier ones, so that no maximum carries over.
    indexes, rank = factorize(commits.index)
    lift = commits.group * len(indexes)
    highest = indexes[np.maximum.accumulate(lift + rank) - lift]

    codes = combine_codes(concat(commits.group, entries.group), concat(commits.term, entries.term))
    previous = np.searchsorted(codes[: len(commits)], codes[len(commits) :]) - 1
    has_previous = (previous >= 0) & (commits.group[previous] == entries.group)
    return np.where(has_previous, highest[previous], 0)


def _describe(raft: Raft, entry: Entries, commit: _Commits) -> Violation:
    term = int(entry.term[0])
    index = raft.shown(entry.index[0])
    commit_at = int(commit.at[0])
    committer = raft.name(commit_at)
    commit_term = int(commit.term[0])
    when = f"in term {commit_term}"
    if commit_term != raft.term[commit_at]:
        when += " or earlier"

    leader, events = _find_creator(raft, entry)
    subject = f"{leader}, leader of term {term}," if leader else f"The leader of term {term}"
    return raft.violation(
        "committed-entry-missing",
        f"{subject} put a new entry at index {index}. {committer} had committed that index {when}, "
        "and every later leader must keep the entry there.",
        [(commit_at, f"commits up to {raft.shown(commit.index[0])}, {when}"), *events],
        facts={
            "leader": leader,
            "term": term,
            "index": index,
            "committed_by": committer,
            "committed_in": commit_term,
        },
    )


def _find_creator(raft: Raft, entry: Entries) -> tuple[str, list[tuple[int, str]]]:
    """The leader of an entry's term, if it is known, and the steps that show the entry."""
    term = entry.term[0]
    what = f"entry {raft.shown(entry.index[0])} of term {term}"

    # The entry's first holder in the order of positions need not be its creator.
    writes = raft.logs.writes
    by_leader = writes[writes.among(entry, "group", "index", "term") & raft.leads[writes.at]]
    at = int((by_leader or entry).at[0])
    leaders = raft.leaders[raft.leaders.among(entry, "group", "term")]
    if not len(leaders):
        return "", [(at, f"stores {what}")]

    own = leaders[leaders.process == raft.process[at]]
    won_at = int((own or leaders).at[0])
    steps = {won_at: f"leads term {term}", at: f"{'appends' if own else 'stores'} {what}"}
    return raft.name(won_at), list(steps.items())
