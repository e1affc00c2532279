"""Finds lost entries without rebuilding any log, from a commit and a later leader's short log.

    n1, in term 1, commits up to index 5
    n3, in term 2, creates an entry at index 5, or says that its log ends at index 4

A leader appends to its log, so n3's ended before index 5. It lacked a committed entry, whatever
the other servers stored and whichever lines are missing.

The proof needs a term that the commit cannot be later than. A leader that states its term gives
one. A term that is carried over from an earlier row does not, if the server may have moved on
unseen. In a described run, the limit is then the latest leader that it may have followed.
"""

from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, Int64, combine_codes, concat, running_max_by_group
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.checks.raft.view import Raft
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.rule import Finding, never, suspect
from tracekit.results import Violation

MAY_BE_TERM_OF_ENTRY = Statement(
    Why.AMBIGUOUS,
    "But no leader is seen to commit it, and a follower may log the entry's term instead "
    "of its own.",
).with_step("describe the line in which a leader commits, or log `raft.role` in each line")
MAY_BE_LATER = Statement(
    Why.FIELD_MISSING,
    "But the server may have entered a later term unseen.",
).with_step("log raft.term with each commit")


@immutable
class _Reach(Facts):
    """Events that show up to which index a server's log, or its committed part, reaches in a term."""

    group: Int64
    process: Int64
    index: Int64
    term: Int64


def find_lost_entries(raft: Raft) -> Finding:
    """Returns the terms whose leader had no entry at an index that was committed earlier."""
    commits = _find_commits(raft)
    starts = _find_starts(raft)
    finding = _compare(raft, starts, commits)
    if not len(finding.broken):
        return finding

    proven = _compare(raft, starts, commits[_has_true_term(raft, commits)])
    if len(proven.broken):
        return proven
    return suspect(finding, MAY_BE_TERM_OF_ENTRY if raft.logging.is_free_form else MAY_BE_LATER)


def _find_commits(raft: Raft) -> _Reach:
    """The events that state a commit index, with the latest term that their server may be in."""
    at = np.flatnonzero(raft.numbers("raft.commit") >= 1)
    term = np.where(raft.term[at] >= 0, raft.logs.reached[at], -1).astype(np.int64)
    is_carried = ~raft.present("raft.term")[at]
    if raft.logging.omits_events and is_carried.any():
        term[is_carried] = raft.described.acting_leader(at[is_carried])
    commits = _Reach(at, raft.sections.of(at), raft.process[at], raft.commit[at], term)
    return commits[term >= 0]


def _find_log_ends(raft: Raft) -> _Reach:
    """Where each leader first states its last index in its term, as a candidate or after it won."""
    last_index, last_term = raft.logs.recording.ends
    at = np.flatnonzero(raft.campaigns & (last_index >= 0) & (last_term <= raft.term))
    ends = _Reach(at, raft.sections.of(at), raft.process[at], last_index[at], raft.term[at])
    return ends[ends.among(raft.leaders, "process", "term")].first("process", "term")


def _has_true_term(raft: Raft, commits: _Reach) -> Bool:
    """Which commits cannot have happened in a later term than theirs."""
    logs = raft.logs
    states_term = raft.present("raft.term")[commits.at]
    leads = raft.leads[commits.at]
    if not raft.logging.is_free_form:  # A leader would have recorded a later leader's entries.
        records_receipts = commits.at < logs.recording.receipts_unrecorded_from[commits.process]
        ends_in_term = logs.last_term[commits.at] == commits.term
        still_leads: Bool = leads & records_receipts & ends_in_term
        return states_term | still_leads

    # A proposal shows that its server leads, even if no election is logged.
    proposals = logs.writes[raft.named("raft.propose")[logs.writes.at]]
    leads |= commits.among(proposals, "process", "term")
    has_true_term: Bool = ~states_term | leads | raft.states_role[commits.at]
    return has_true_term


def _find_starts(raft: Raft) -> _Reach:
    """For each term, the lowest index at which its leader is seen to have no earlier entry.

    An entry that the leader created has the process -1, since any server may show it.
    """
    entries = raft.logs.all
    created = _Reach(
        entries.at, entries.group, np.full(len(entries), -1), entries.index, entries.term
    )
    ends = _find_log_ends(raft)
    ends_in_own_term = raft.logs.recording.ends[1][ends.at] == ends.term
    lacking = replace(ends, index=np.where(ends_in_own_term, ends.index, ends.index + 1))
    return (created + lacking).by("index").first("group", "term")


def _compare(raft: Raft, starts: _Reach, commits: _Reach) -> Finding:
    """Compares the start of each term's entries with the commits of lower terms."""
    lost = starts[starts.index <= _highest_before(starts, commits)]

    def describe(case: int) -> Violation:
        entry = lost[[case]]
        is_earlier = (commits.group == entry.group[0]) & (commits.term < entry.term[0])
        covering = commits[is_earlier & (commits.index >= entry.index[0])]
        by_leaders = covering[raft.leads[covering.at]]
        return _describe(raft, entry, raft.in_file_order(by_leaders or covering)[:1])

    # A lost line of a leader's election would make the limit of a commit's term too low.
    stated = commits[raft.present("raft.term")[commits.at]]
    return never(lost, describe, certain=lost.index <= _highest_before(lost, stated))


def _highest_before(entries: _Reach, commits: _Reach) -> Int64:
    """For each entry, the highest index that its group committed in a lower term, or 0."""
    if not len(commits) or not len(entries):
        return np.zeros(len(entries), np.int64)
    commits = commits.by("group", "term")
    highest = running_max_by_group(commits.group, commits.index)

    codes = combine_codes(concat(commits.group, entries.group), concat(commits.term, entries.term))
    previous = np.searchsorted(codes[: len(commits)], codes[len(commits) :]) - 1
    has_previous = (previous >= 0) & (commits.group[previous] == entries.group)
    return np.where(has_previous, highest[previous], 0)


def _describe(raft: Raft, entry: _Reach, commit: _Reach) -> Violation:
    term = int(entry.term[0])
    index = raft.shown(entry.index[0])
    commit_at = int(commit.at[0])
    committer = raft.name(commit_at)
    commit_term = int(commit.term[0])
    when = f"in term {commit_term}"
    if commit_term != raft.term[commit_at]:
        when += " or earlier"

    is_created = entry.process[0] < 0
    leader, events = _find_creator(raft, entry) if is_created else _find_short_log(raft, entry)
    fault = f"put a new entry at index {index}" if is_created else f"lacked entry {index}"
    subject = f"{leader}, leader of term {term}," if leader else f"The leader of term {term}"
    return raft.violation(
        "committed-entry-missing",
        f"{subject} {fault}. {committer} had committed that index {when}, "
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


def _find_creator(raft: Raft, entry: _Reach) -> tuple[str, list[tuple[int, str]]]:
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


def _find_short_log(raft: Raft, end: _Reach) -> tuple[str, list[tuple[int, str]]]:
    """The leader that states the end of its log, and the steps that show it."""
    at = int(end.at[0])
    won_at = int(raft.leaders[raft.leaders.among(end, "process", "term")].at[0])
    last_index = raft.logs.recording.ends[0][at]
    log = f"a log that ends at entry {raft.shown(last_index)}" if last_index else "an empty log"
    steps = {at: f"has {log}", won_at: f"leads term {end.term[0]} with {log}"}
    return raft.name(at), sorted(steps.items())
