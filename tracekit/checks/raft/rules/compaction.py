"""Section 7: log compaction."""

from collections.abc import Sequence

import numpy as np

from tracekit.base.arrays import Bool
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.checks.raft.rules.common import COMMIT, raft_rule
from tracekit.checks.raft.snapshots import (
    LastEntry,
    Snapshots,
    StaleInstalls,
    committed_before,
    has_only_clocks,
    last_entries,
    progress_beyond,
)
from tracekit.checks.raft.state import occurs
from tracekit.checks.raft.view import Raft
from tracekit.checks.rules.answers import NO
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.rule import Finding, every
from tracekit.results import Violation

COMMITS_BY_CLOCK = Statement(
    Assumed.ORDER, "a commit precedes an installed snapshot if its timestamp is earlier"
)


@raft_rule(
    "raft.snapshot-safety",
    "snapshot",
    "raft.snapshot_index",
    COMMIT,
    applies=occurs(("raft.snapshot_index",), "raft.take_snapshot"),
    method=(
        "each snapshot against the commit indexes before it, committed entries and other snapshots"
    ),
    reads=("raft.snapshot_*", "raft.apply_index", "raft.apply_term"),
)
def snapshot_safety(raft: Raft) -> Finding:
    """7: a snapshot replaces committed entries; Figure 13, receiver rules 6 to 8."""
    snapshots = raft.snapshots
    claims = last_entries(raft.logs, snapshots)
    committed = committed_before(raft.logs, snapshots)
    progress = progress_beyond(raft, snapshots)

    goes_back = (progress.at >= 0) & ~raft.may_have_restarted(snapshots.at)
    contradicts_log = _disputed(snapshots, claims, "term")
    states_differ = _disputed(snapshots, snapshots, "state")
    answers = np.where(goes_back | contradicts_log | states_differ, NO, committed)

    def describe(case: int) -> Violation:
        snapshot = snapshots[[case]]
        if goes_back[case]:
            return _describe_step_back(raft, snapshot, progress[[case]])
        if committed[case] == NO:
            return _describe_uncommitted(raft, snapshot)
        if contradicts_log[case]:
            return _describe_other_term(raft, snapshot, claims)
        return _describe_other_state(raft, snapshot)

    why = Statement(Why.EVENTS_MISSING, "no server is seen to commit its entries before it")
    certain = _disputed(snapshots, claims[claims.stated], "term") | states_differ
    any_installed = raft.sections.any(snapshots.at[~snapshots.taken])
    rests_on = raft.logs.past.rests_on if any_installed else ()
    if any_installed and has_only_clocks(raft.logs):
        rests_on += (COMMITS_BY_CLOCK,)

    def prove() -> Bool:
        # A commit before the snapshot may lack a template, but then no lower one could follow.
        following = raft.next_event(raft.present(COMMIT) | raft.restart | raft.crash, snapshots.at)
        later_commit = np.where(following >= 0, raft.numbers(COMMIT)[following], -1)
        commits_less = (later_commit >= 0) & (later_commit < snapshots.index) & snapshots.taken
        proven: Bool = certain | (commits_less & ~raft.may_have_restarted(snapshots.at))
        return proven

    finding = every(snapshots, answers, describe, why, certain=certain, rests_on=rests_on)
    return raft.keep_proven(finding, prove)


def _disputed(snapshots: Snapshots, facts: Facts, column: str) -> Bool:
    """Which snapshots end at an index about which these facts disagree in this column."""
    by_index = facts.per("group", "index")
    conflicting = by_index.where(by_index.differ(column)).facts
    is_stated: Bool = snapshots.columns[column] >= 0
    return snapshots.among(conflicting, "group", "index") & is_stated


def _describe_step_back(raft: Raft, snapshot: Snapshots, progress: StaleInstalls) -> Violation:
    at = int(progress.at[0])
    reached = raft.shown(progress.reached[0])
    if progress.applied[0]:
        label = f"applies entry {reached}"
        objection = f"although it had already applied entry {reached}"
    else:
        label = f"commits up to {raft.shown(raft.commit[at])}"
        objection = f"although it had already committed entry {reached}"
    return _violation(raft, "snapshot-goes-back", snapshot, objection, [(at, label)])


def _describe_uncommitted(raft: Raft, snapshot: Snapshots) -> Violation:
    if snapshot.taken[0]:
        commit = max(int(raft.known_commit[snapshot.at[0]]), 0)
        objection = f"but knew only entries up to {raft.shown(commit)} to be committed"
    else:
        index = snapshot.index[0]
        objection = (
            f"but no process that it had heard from knew entry {raft.shown(index)} to be committed"
        )
    return _violation(raft, "snapshot-of-uncommitted", snapshot, objection)


def _describe_other_term(raft: Raft, snapshot: Snapshots, claims: LastEntry) -> Violation:
    index = snapshot.index[0]
    has_other_term = (claims.term >= 0) & (claims.term != snapshot.term[0])
    rivals = claims[(claims.index == index) & has_other_term]
    at = int(rivals.at[0])
    label = f"has entry {raft.shown(index)} of term {rivals.term[0]}"
    objection = f"but {raft.name(at)} {label}"
    return _violation(raft, "snapshot-contradicts-log", snapshot, objection, [(at, label)], [at])


def _describe_other_state(raft: Raft, snapshot: Snapshots) -> Violation:
    snapshots = raft.snapshots
    index = snapshot.index[0]
    has_other_state = (snapshots.state >= 0) & (snapshots.state != snapshot.state[0])
    at = int(snapshots.at[(snapshots.index == index) & has_other_state][0])
    label = f"has a different state after entry {raft.shown(index)}"
    objection = f"but {raft.name(at)} {label}"
    return _violation(raft, "snapshots-differ", snapshot, objection, [(at, label)], [at])


def _violation(
    raft: Raft,
    anomaly: str,
    snapshot: Snapshots,
    objection: str,
    evidence: Sequence[tuple[int, str]] = (),
    rivals: Sequence[int] = (),
) -> Violation:
    """Says who took or installed a snapshot, and ends the sentence with `objection`."""
    at = int(snapshot.at[0])
    index = snapshot.index[0]
    term = snapshot.term[0]
    server = raft.name(at)
    did, does = ("took", "takes") if snapshot.taken[0] else ("installed", "installs")
    what = f"a snapshot up to entry {raft.shown(index)}"
    if term >= 0:
        what += f" of term {term}"
    return raft.violation(
        anomaly,
        f"{server} {did} {what}, {objection}.",
        [*evidence, (at, f"{does} {what}")],
        facts={"process": server, "index": raft.shown(index), "term": term},
        rivals=rivals,
    )
