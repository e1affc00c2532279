"""Snapshots, and what is recorded of the entries at which they end."""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, unique
from tracekit.base.immutable import immutable
from tracekit.kernels.raft import DEPTH
from tracekit.rules.answers import YES, Answers, answer, unless
from tracekit.rules.facts import Facts
from tracekit.trace.schema import Kind

if TYPE_CHECKING:
    from tracekit.checks.raft.state import Raft


@immutable
class Snapshots(Facts):
    """Where a process takes a snapshot of its own state (`taken`) or installs one: of its last entry, and its state."""

    index: Int64
    term: Int64
    state: Int64
    taken: Bool


@immutable
class LastEntry(Facts):
    """What somebody recorded of the entry at an index: its term. stated: by an event, and not by a log as rebuilt."""

    index: Int64
    term: Int64
    stated: Bool


@immutable
class Progress(Facts):
    """How far a process was when it installed a snapshot that says less; `at` -1: it does not."""

    reached: Int64
    applied: Bool


def recorded_snapshots(raft: Raft) -> Snapshots:
    """All that are taken or installed."""
    index, term = raft.numbers("raft.snapshot_index"), np.maximum(raft.numbers("raft.snapshot_term"), -1)
    at = np.flatnonzero(index >= 1)
    state, taken = raft.texts("raft.snapshot_digest"), raft.named("raft.take_snapshot")
    return Snapshots(at, index[at], term[at], state[at], taken[at])


def last_entries(raft: Raft, found: Snapshots) -> LastEntry:
    """What snapshots, applications and committed logs say of the entries at which snapshots end."""
    wanted, logs = unique(found.index), raft.logs
    applied = raft.applied[isin(raft.applied.index, wanted) & (raft.applied.term >= 0)]
    said = LastEntry(found.at, found.index, found.term, found.at >= 0)
    said += LastEntry(applied.at, applied.index, applied.term, applied.at >= 0)
    heads = logs.heads()
    for at, entry, floor in zip(heads.at, heads.entry, heads.floor, strict=True):
        mine = wanted[(wanted >= floor) & (wanted <= logs.nodes[entry, DEPTH])]
        entries = np.array([logs.ancestor(entry, index) for index in mine], np.int64)
        said += LastEntry(np.full(len(mine), at), mine, logs.term_of(entries), mine < 0)
    return said


def committed_before(raft: Raft, found: Snapshots) -> Answers:
    """Whether the entries of each snapshot were known to be committed: to the process itself, or, of one that comes
    from elsewhere, to anybody of whom it had heard. What the event itself says, is judged."""
    known = np.maximum(raft.running_max(raft.commit), raft.known_commit)
    own = np.where(found.taken, known[found.at], raft.before(known)[found.at])
    answers = unless(~raft.records_commits[found.at], answer(own >= found.index, own >= 0))
    asked = ~found.taken & (answers != YES)
    until, starts = raft.past.until(found.at[asked]), raft.execution.program_order.starts[:-1]
    last = until - 1 - (np.arange(len(starts)) == raft.process[found.at[asked]][:, None])
    heard = np.where(last >= starts, known[np.maximum(last, 0)], -1)
    others = answer((heard >= found.index[asked][:, None]).any(axis=1))
    runs = raft.members[raft.members < len(raft.trace.processes)]
    doubt = raft.past.why_no_order or not raft.past.whole or not raft.assumed_whole.processes[runs].all()
    # It came another way, out of sight; or from a process that does not record what it knew
    sent = raft.execution.messages.send_of[raft.rows[found.at[asked]]]
    sender = np.where(sent >= 0, raft.positions[sent], 0)
    unseen = ~raft.kind(Kind.RECEIVE)[found.at[asked]] | (sent < 0) | ~raft.records_commits[sender]
    answers[asked] = unless(bool(doubt) | unseen, others)
    return answers


def further(raft: Raft, found: Snapshots) -> Progress:
    """Where a process was further than a snapshot that it installs: by what it had applied since it started; where that
    is never recorded, by its commit index."""
    applied, commit = raft.numbers("raft.apply_index"), raft.before(raft.commit)[found.at]
    applies = bool((applied >= 0).any())
    out = Progress(np.full(len(found), -1), np.zeros(len(found), np.int64), np.full(len(found), applies))
    for i in np.flatnonzero(~found.taken & ~raft.restart[found.at] & (commit > found.index)).tolist():
        at, begin = found.at[i], raft.begin[found.at[i]]
        since = max([begin, *(begin + np.flatnonzero(raft.restart[begin:at]))[-1:]])
        reached = (applied if applies else raft.commit)[since:at]
        beyond = np.flatnonzero(reached > found.index[i])
        if len(beyond):
            out.at[i], out.reached[i] = since + beyond[-1 if applies else 0], reached.max()
    return out
