"""Section 7: log compaction."""

from __future__ import annotations

from typing import Any

import numpy as np

from tracekit.base.statements import Statement, Why
from tracekit.checks.raft.rules.common import (
    COMMIT,
    raft_rule,
)
from tracekit.checks.raft.snapshots import committed_before, last_entries, progress_beyond
from tracekit.checks.raft.state import occurs
from tracekit.checks.raft.view import Raft
from tracekit.checks.rules.answers import NO
from tracekit.checks.rules.rule import Finding, every
from tracekit.results import Violation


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
    covered = committed_before(raft.logs, snapshots)
    progress = progress_beyond(raft, snapshots)

    def disputed(facts: Any, column: str) -> Any:
        """Which snapshots disagree in this column with another fact about the same index."""
        alike = facts.per("group", "index")
        conflicting = alike.where(alike.differ(column)).facts
        return snapshots.among(conflicting, "group", "index") & (snapshots.columns[column] >= 0)

    kinds = {
        "snapshot-goes-back": (progress.at >= 0) & ~raft.may_have_restarted(snapshots.at),
        "snapshot-of-uncommitted": covered == NO,
        "snapshot-contradicts-log": disputed(claims, "term"),
        "snapshots-differ": disputed(snapshots, "state"),
    }

    def describe(case: int) -> Violation:
        anomaly = next(name for name, which in kinds.items() if which[case])
        position = int(snapshots.at[case])
        index = snapshots.index[case]
        term = snapshots.term[case]
        taken = snapshots.taken[case]
        name = raft.name(position)
        what = f"a snapshot up to entry {index}" + (f" of term {term}" if term >= 0 else "")
        at = -1
        shows = ""
        why = f"but no process that it had heard from knew entry {index} to be committed"
        if anomaly == "snapshot-goes-back":
            at = int(progress.at[case])
            reached = progress.reached[case]
            shows = (
                f"applies entry {reached}"
                if progress.applied[case]
                else f"commits up to {raft.commit[at]}"
            )
            why = (
                f"although it had already {'applied' if progress.applied[case] else 'committed'} "
                f"entry {reached}"
            )
        elif anomaly == "snapshot-of-uncommitted" and taken:
            why = (
                f"but knew only entries up to {max(int(raft.known_commit[position]), 0)} to be "
                "committed"
            )
        elif anomaly == "snapshot-contradicts-log":
            other = np.flatnonzero(
                (claims.index == index) & (claims.term >= 0) & (claims.term != term)
            )[0]
            at = int(claims.at[other])
            shows = f"has entry {index} of term {claims.term[other]}"
            why = f"but {raft.name(at)} {shows}"
        elif anomaly == "snapshots-differ":
            other = np.flatnonzero(
                (snapshots.index == index)
                & (snapshots.state >= 0)
                & (snapshots.state != snapshots.state[case])
            )[0]
            at = int(snapshots.at[other])
            shows = f"has a different state after entry {index}"
            why = f"but {raft.name(at)} {shows}"
        return raft.violation(
            anomaly,
            f"{name} {'took' if taken else 'installed'} {what}, {why}.",
            [*[(at, shows)] * (at >= 0), (position, f"{'takes' if taken else 'installs'} {what}")],
            facts={"process": name, "index": index, "term": term},
            rivals=[at] if anomaly in ("snapshots-differ", "snapshot-contradicts-log") else (),
        )

    answers = np.where(np.logical_or.reduce(list(kinds.values())), NO, covered)
    return every(
        snapshots,
        answers,
        describe,
        Statement(
            Why.EVENTS_MISSING, "it is not recorded whether its entries were already committed"
        ),
        certain=disputed(claims[claims.stated], "term") | kinds["snapshots-differ"],
        rests_on=raft.logs.past.rests_on
        if raft.sections.any(snapshots.at[~snapshots.taken])
        else (),
    )
