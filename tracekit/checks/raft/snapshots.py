"""Snapshots, and what is recorded about the entries at which they end."""

from __future__ import annotations

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, unique
from tracekit.base.immutable import immutable
from tracekit.checks.raft.logs import Logs
from tracekit.checks.raft.state import ServerStates
from tracekit.checks.rules.answers import YES, Answers, answer, unless
from tracekit.checks.rules.facts import Facts
from tracekit.kernels.raft import DEPTH
from tracekit.trace.schema import Kind


@immutable
class Snapshots(Facts):
    """Snapshots that a process takes (`taken`) or installs, with their last entry and a digest of their state."""

    index: Int64
    term: Int64
    state: Int64
    taken: Bool


@immutable
class LastEntry(Facts):
    """Claims about the term of the entry at an index. `stated` is true for events and false for rebuilt logs."""

    index: Int64
    term: Int64
    stated: Bool


@immutable
class Progress(Facts):
    """How far a process had come when it installed an older snapshot. `at` is -1 if the snapshot is not older."""

    reached: Int64
    applied: Bool


def recorded_snapshots(raft: ServerStates) -> Snapshots:
    """All snapshots that are taken or installed."""
    index, term = raft.numbers("raft.snapshot_index"), np.maximum(raft.numbers("raft.snapshot_term"), -1)
    at = np.flatnonzero(index >= 1)
    state, taken = raft.texts("raft.snapshot_digest"), raft.named("raft.take_snapshot")
    return Snapshots(at, index[at], term[at], state[at], taken[at])


def last_entries(logs: Logs, snapshots: Snapshots) -> LastEntry:
    """What snapshots, applied entries and committed logs say about the entries at which snapshots end."""
    raft, wanted = logs.raft, unique(snapshots.index)
    applied = raft.applied[isin(raft.applied.index, wanted) & (raft.applied.term >= 0)]
    claims = LastEntry(snapshots.at, snapshots.index, snapshots.term, snapshots.at >= 0)
    claims += LastEntry(applied.at, applied.index, applied.term, applied.at >= 0)
    heads = logs.heads()
    for at, entry, floor in zip(heads.at, heads.entry, heads.floor, strict=True):
        mine = wanted[(wanted >= floor) & (wanted <= logs.nodes[entry, DEPTH])]
        entries = np.array([logs.ancestor(entry, index) for index in mine], np.int64)
        claims += LastEntry(np.full(len(mine), at), mine, logs.term_of(entries), mine < 0)
    return claims


def committed_before(logs: Logs, snapshots: Snapshots) -> Answers:
    """Whether the entries of each snapshot were known to be committed.

    The process that takes a snapshot must know it itself. For an installed one, any process in its past may know it.
    The commit index of the installing event does not count, because that event is being judged.
    """
    raft = logs.raft
    known = np.maximum(raft.running_max(raft.commit), raft.known_commit)
    own = np.where(snapshots.taken, known[snapshots.at], raft.before(known)[snapshots.at])
    answers = unless(~raft.records_commits[snapshots.at], answer(own >= snapshots.index, own >= 0))
    installed = ~snapshots.taken & (answers != YES)
    until, starts = logs.past.until(snapshots.at[installed]), raft.execution.program_order.starts[:-1]
    last = until - 1 - (np.arange(len(starts)) == raft.process[snapshots.at[installed]][:, None])
    highest_seen = np.where(last >= starts, known[np.maximum(last, 0)], -1)
    others = answer((highest_seen >= snapshots.index[installed][:, None]).any(axis=1))
    runs = raft.members[raft.members < len(raft.trace.processes)]
    doubt = logs.past.why_no_order or not logs.past.whole or not raft.assumed_whole.processes[runs].all()
    # The snapshot may have come by an unrecorded route, or from a process that does not record its commits.
    sent = raft.execution.messages.send_of[raft.rows[snapshots.at[installed]]]
    sender = np.where(sent >= 0, raft.positions[sent], 0)
    unseen = ~raft.kind(Kind.RECEIVE)[snapshots.at[installed]] | (sent < 0) | ~raft.records_commits[sender]
    answers[installed] = unless(bool(doubt) | unseen, others)
    return raft.unless_deferred(snapshots.at, answers)


def progress_beyond(raft: ServerStates, snapshots: Snapshots) -> Progress:
    """Finds where a process had passed a snapshot that it installs.

    Progress is what it had applied since it started, or its commit index if applied entries are never recorded.
    """
    applied, commit = raft.numbers("raft.apply_index"), raft.before(raft.commit)[snapshots.at]
    applies = bool(raft.appliers)
    progress = Progress(
        np.full(len(snapshots), -1), np.zeros(len(snapshots), np.int64), np.full(len(snapshots), applies)
    )
    for i in np.flatnonzero(~snapshots.taken & ~raft.restart[snapshots.at] & (commit > snapshots.index)).tolist():
        at, begin = snapshots.at[i], raft.begin[snapshots.at[i]]
        since = max([begin, *(begin + np.flatnonzero(raft.restart[begin:at]))[-1:]])
        reached = (applied if applies else raft.commit)[since:at]
        beyond = np.flatnonzero(reached > snapshots.index[i])
        if len(beyond):
            progress.at[i], progress.reached[i] = since + beyond[-1 if applies else 0], reached.max()
    return progress
