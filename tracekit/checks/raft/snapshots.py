"""Snapshots, and what is recorded about the entries at which they end."""

from __future__ import annotations

import numpy as np

from tracekit.base.arrays import Bool, Int64
from tracekit.base.immutable import immutable
from tracekit.checks.raft.logs import Logs
from tracekit.checks.raft.observed import PastByValue, are_logs_observed
from tracekit.checks.raft.state import ServerStates
from tracekit.checks.rules.answers import YES, Answers, answer, unless
from tracekit.checks.rules.facts import Facts
from tracekit.kernels.replication.raft import DEPTH
from tracekit.trace.schema import Kind


@immutable
class Snapshots(Facts):
    """Snapshots that a process takes (`taken`) or installs.

    Each has its last entry and a digest of its state.
    """

    group: Int64
    index: Int64
    term: Int64
    state: Int64
    taken: Bool


@immutable
class LastEntry(Facts):
    """Claims about the term of the entry at an index.

    `stated` is true for events and false for rebuilt logs.
    """

    group: Int64
    index: Int64
    term: Int64
    stated: Bool


@immutable
class StaleInstalls(Facts):
    """How far a process had come when it installed an older snapshot.

    `at` is -1 if the snapshot is not older.
    """

    reached: Int64
    applied: Bool


def recorded_snapshots(raft: ServerStates) -> Snapshots:
    """All snapshots that are taken or installed."""
    index = raft.numbers("raft.snapshot_index")
    term = np.maximum(raft.numbers("raft.snapshot_term"), -1)
    at = np.flatnonzero(index >= 1)
    state = raft.texts("raft.snapshot_digest")
    taken = raft.named("raft.take_snapshot")
    return Snapshots(at, raft.sections.of(at), index[at], term[at], state[at], taken[at])


def last_entries(logs: Logs, snapshots: Snapshots) -> LastEntry:
    """What snapshots, applied entries and committed logs say about the snapshots' last entries."""
    raft = logs.raft
    wanted = snapshots.first("group", "index")
    applied = raft.applied[raft.applied.among(wanted, "group", "index") & (raft.applied.term >= 0)]
    claims = LastEntry(
        snapshots.at, snapshots.group, snapshots.index, snapshots.term, snapshots.at >= 0
    )
    claims += LastEntry(applied.at, applied.group, applied.index, applied.term, applied.at >= 0)
    heads = logs.heads()
    head, snapshot = heads.join(wanted, "group")
    heads = heads[head]
    index = wanted.index[snapshot].astype(np.int64)
    entries = np.empty(len(index), np.int64)
    logs.loops.entries_at(logs.nodes, heads.entry, heads.floor, index, entries)
    in_logs = LastEntry(heads.at, heads.group, index, logs.term_of(entries), index < 0)
    return claims + in_logs[(index >= heads.floor) & (index <= logs.nodes[heads.entry, DEPTH])]


def committed_before(logs: Logs, snapshots: Snapshots) -> Answers:
    """Whether the entries of each snapshot were known to be committed.

    The process that takes a snapshot must know it itself. For an installed one, any process in its
    past may know it. The commit index of the installing event does not count, because that event is
    being judged.
    """
    raft = logs.raft
    known = np.maximum(raft.running_max(raft.commit), raft.known_commit)
    own = np.where(snapshots.taken, known[snapshots.at], raft.before(known)[snapshots.at])
    answers = unless(~raft.records_commits[snapshots.at], answer(own >= snapshots.index, own >= 0))
    installed = ~snapshots.taken & (answers != YES)
    past = PastByValue(raft, raft.numbers("time_ns")) if has_only_clocks(logs) else logs.past
    until = past.until(snapshots.at[installed])
    starts = raft.execution.program_order.starts[:-1]
    last = until - 1 - (np.arange(len(starts)) == raft.process[snapshots.at[installed]][:, None])
    same_group = raft.section_of_name[: len(starts)] == snapshots.group[installed][:, None]
    highest_seen = np.where(same_group & (last >= starts), known[np.maximum(last, 0)], -1)
    others = answer((highest_seen >= snapshots.index[installed][:, None]).any(axis=1))
    runs = raft.members[raft.members < len(raft.trace.processes)]
    has_partial_log = raft.count_by_section(runs[~raft.assumed_whole.intact[runs]]) > 0
    has_whole_past = logs.past.is_whole(snapshots.at[installed])
    doubt = has_partial_log[snapshots.group[installed]] | ~has_whole_past
    if not logs.past.by_messages:  # Then the past may include what followed the last line of a log.
        ended = ~raft.assumed_whole.reaches(runs, snapshots.at[installed][:, None])
        doubt |= (ended & same_group[:, runs]).any(axis=1)

    # The snapshot may have come by an unrecorded route, or from a process that does not record its
    # commits.
    sent = raft.execution.messages.send_of[raft.rows[snapshots.at[installed]]]
    sender = np.where(sent >= 0, raft.positions[sent], 0)
    unseen = (
        ~raft.kind(Kind.RECEIVE)[snapshots.at[installed]]
        | (sent < 0)
        | ~raft.records_commits[sender]
    )
    answers[installed] = unless(doubt | unseen, others)
    answers[_precede_run(raft, snapshots)] = YES
    return raft.unless_deferred(snapshots.at, answers)


def has_only_clocks(logs: Logs) -> bool:
    """Whether only timestamps order the servers' states. They can then pass a snapshot."""
    return bool(logs.past.why_no_order) and are_logs_observed(logs.raft)


def _precede_run(raft: ServerStates, snapshots: Snapshots) -> Bool:
    """Which snapshots a cluster was created from, so that no commit of theirs can be recorded.

    A server has such a snapshot at its first start, and it ends before any leader's new entry.
    """
    start = raft.numbers("raft.log_from")
    appends = np.flatnonzero(raft.leads & (start >= 1))
    first_append = raft.sections.lowest(appends, start[appends])[snapshots.group]
    is_older = (first_append < 0) | (snapshots.index < start[first_append])
    is_first_start = (raft.named("raft.init") & raft.first)[snapshots.at]
    precede_run: Bool = is_first_start & is_older
    return precede_run


def progress_beyond(raft: ServerStates, snapshots: Snapshots) -> StaleInstalls:
    """Finds where a process had passed a snapshot that it installs.

    Progress is what it had applied since it started, or its commit index if applied entries are
    never recorded.
    """
    applied = raft.numbers("raft.apply_index")
    commit = raft.before(raft.commit)[snapshots.at]
    applies = raft.sections.any(applied >= 0) or bool(raft.appliers)
    progress = StaleInstalls(
        np.full(len(snapshots), -1),
        np.zeros(len(snapshots), np.int64),
        np.full(len(snapshots), applies),
    )
    installed_while_running = ~snapshots.taken & ~raft.restart[snapshots.at]
    for case in np.flatnonzero(installed_while_running & (commit > snapshots.index)).tolist():
        at = snapshots.at[case]
        begin = raft.begin[at]
        restarts = begin + np.flatnonzero(raft.restart[begin:at])
        last_start = restarts[-1] if len(restarts) else begin

        reached = (applied if applies else raft.commit)[last_start:at]
        beyond = np.flatnonzero(reached > snapshots.index[case])
        if len(beyond):
            progress.at[case] = last_start + beyond[-1 if applies else 0]
            progress.reached[case] = reached.max()
    return progress
