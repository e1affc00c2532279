"""Collects the facts that decide whether a Raft snapshot is safe. `rules/compaction.py` judges them.

A snapshot replaces a log up to some index, and cannot be undone. So all of those entries must be
committed. But a recording does not say when an entry is committed, only when a server learns of it::

    n1   commits up to 5
    n1   takes a snapshot up to 5              YES    n1 knew that 5 was committed
    n2   installs it, in a message from n1     YES    n2 did not know, but n1 is in its past
    n3   commits up to 3
    n3   takes a snapshot up to 5              NO     5 is committed, but n3 could not know that

Asking what servers knew is right, because a correct server compacts only what it knows to be
committed, and a snapshot reaches others only after it was taken. Where the commit may be missing
from the recording, the answer is MAYBE instead of NO. That is `committed_before`.

A snapshot must also agree with the logs about the term of its last entry (`last_entries`), and must
not take a server back to an earlier state (`progress_beyond`).
"""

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
    """Snapshots that a process takes or installs.

    Attributes
    ----------
    group: the Raft group, since a run may have several.
    index, term: those of the last entry that the snapshot replaces. An unknown term is -1.
    state: a code for the digest of its state, or -1.
    taken: whether the process takes it, rather than installs it.
    """

    group: Int64
    index: Int64
    term: Int64
    state: Int64
    taken: Bool


@immutable
class LastEntry(Facts):
    """Claims about the term of the entry at an index.

    `stated` is true if an event says so, and false if the claim comes from a rebuilt log.
    """

    group: Int64
    index: Int64
    term: Int64
    stated: Bool


@immutable
class StaleInstalls(Facts):
    """For each snapshot, how far its process had come when it installed an older one.

    Attributes
    ----------
    at: an earlier event at which the process was beyond the snapshot; -1 if there is none.
    reached: the highest index that it had reached.
    applied: whether that index counts applied entries, rather than committed ones.
    """

    reached: Int64
    applied: Bool


def recorded_snapshots(raft: ServerStates) -> Snapshots:
    """Returns all snapshots that are taken or installed."""
    index = raft.numbers("raft.snapshot_index")
    term = np.maximum(raft.numbers("raft.snapshot_term"), -1)
    at = np.flatnonzero(index >= 1)
    state = raft.texts("raft.snapshot_digest")
    taken = raft.named("raft.take_snapshot")
    return Snapshots(at, raft.sections.of(at), index[at], term[at], state[at], taken[at])


def last_entries(logs: Logs, snapshots: Snapshots) -> LastEntry:
    """Returns what snapshots, applied entries and logs say about the snapshots' last entries."""
    ends = snapshots.first("group", "index")
    applied = logs.raft.applied
    applied = applied[applied.among(ends, "group", "index") & (applied.term >= 0)]

    by_snapshots = LastEntry(
        snapshots.at,
        snapshots.group,
        snapshots.index,
        snapshots.term,
        stated=np.ones(len(snapshots), np.bool_),
    )
    by_applying = LastEntry(
        applied.at, applied.group, applied.index, applied.term, np.ones(len(applied), np.bool_)
    )
    return by_snapshots + by_applying + _look_up_in_logs(logs, ends)


def _look_up_in_logs(logs: Logs, ends: Snapshots) -> LastEntry:
    """Returns the term that each committed log has at the last index of each snapshot."""
    heads = logs.heads()
    head_row, end_row = heads.join(ends, "group")
    heads = heads[head_row]
    index = ends.index[end_row].astype(np.int64)

    entries = np.empty(len(index), np.int64)
    logs.loops.entries_at(logs.nodes, heads.entry, heads.floor, index, entries)
    terms = logs.term_of(entries)
    claims = LastEntry(heads.at, heads.group, index, terms, stated=np.zeros(len(index), np.bool_))
    is_in_log = (index >= heads.floor) & (index <= logs.nodes[heads.entry, DEPTH])
    return claims[is_in_log]


def committed_before(logs: Logs, snapshots: Snapshots) -> Answers:
    """Whether the entries of each snapshot were known to be committed.

    The process that takes a snapshot must know it itself. For an installed one, any process in its
    past may know it. The commit index of the installing event does not count, because that event is
    being judged.
    """
    raft = logs.raft
    at = snapshots.at
    highest_commit = np.maximum(raft.running_max(raft.commit), raft.known_commit)

    own_commit = np.where(snapshots.taken, highest_commit[at], raft.before(highest_commit)[at])
    knew_itself = answer(own_commit >= snapshots.index, known=own_commit >= 0)
    may_lack_receipt = at >= logs.recording.receipts_unrecorded_from[raft.process[at]]
    may_lack_receipt &= ~raft.present("raft.commit")[at]
    answers = unless(~raft.records_commits[at] | may_lack_receipt, knew_itself)

    relies_on_others = ~snapshots.taken & (answers != YES)
    answers[relies_on_others] = _committed_in_past(
        logs, snapshots[relies_on_others], highest_commit
    )
    answers[_precede_run(raft, snapshots)] = YES
    return raft.unless_deferred(at, answers)


def _committed_in_past(logs: Logs, installs: Snapshots, highest_commit: Int64) -> Answers:
    """Whether some server in the past of each install knew that its entries were committed.

    highest_commit: by position, the highest index that the process knows to be committed.
    """
    raft = logs.raft
    past = PastByValue(raft, raft.numbers("time_ns")) if has_only_clocks(logs) else logs.past
    log_starts = raft.execution.program_order.starts[:-1]

    # The tables have shape (installs, processes). `latest` is each process's last event before it.
    is_installer = np.arange(len(log_starts)) == raft.process[installs.at][:, None]
    latest = past.until(installs.at) - 1 - is_installer
    same_group = raft.section_of_name[: len(log_starts)] == installs.group[:, None]
    is_in_past = same_group & (latest >= log_starts)
    commit = np.where(is_in_past, highest_commit[np.maximum(latest, 0)], -1)
    someone_knew = (commit >= installs.index[:, None]).any(axis=1)

    may_be_unrecorded = _has_gaps_in_past(logs, installs, same_group)
    may_be_unrecorded |= _has_unseen_source(raft, installs)
    return unless(may_be_unrecorded, answer(someone_knew))


def _has_gaps_in_past(logs: Logs, installs: Snapshots, same_group: Bool) -> Bool:
    """Which installs may have events in their past that the recording lacks."""
    raft = logs.raft
    servers = raft.members[raft.members < len(raft.trace.processes)]  # The others have no log.
    partly_recorded = servers[~raft.assumed_whole.intact[servers]]
    has_partial_log = raft.count_by_section(partly_recorded) > 0
    has_gaps: Bool = has_partial_log[installs.group] | ~logs.past.is_whole(installs.at)
    if not logs.past.by_messages:  # Then the past may include what followed the last line of a log.
        has_ended = ~raft.assumed_whole.reaches(servers, installs.at[:, None])
        has_gaps |= (has_ended & same_group[:, servers]).any(axis=1)
    return has_gaps


def _has_unseen_source(raft: ServerStates, installs: Snapshots) -> Bool:
    """Which snapshots came by an unrecorded route, or from a process that records no commits."""
    send_row = raft.execution.messages.send_of[raft.rows[installs.at]]
    is_routed = raft.kind(Kind.RECEIVE)[installs.at] & (send_row >= 0)
    send_at = np.where(send_row >= 0, raft.positions[send_row], 0)
    is_unseen: Bool = ~is_routed | ~raft.records_commits[send_at]
    return is_unseen


def has_only_clocks(logs: Logs) -> bool:
    """Whether only timestamps order the servers' states. They are then trusted for installs."""
    return bool(logs.past.why_no_order) and are_logs_observed(logs.raft)


def _precede_run(raft: ServerStates, snapshots: Snapshots) -> Bool:
    """Which snapshots a cluster was created from, so that no commit of theirs can be recorded.

    A server has such a snapshot at its first start, and it ends before any leader's new entry.
    """
    log_from = raft.numbers("raft.log_from")
    appends = np.flatnonzero(raft.leads & (log_from >= 1))
    first_append = raft.sections.lowest(appends, log_from[appends])[snapshots.group]
    is_older = (first_append < 0) | (snapshots.index < log_from[first_append])
    is_first_start = (raft.named("raft.init") & raft.first)[snapshots.at]
    precede_run: Bool = is_first_start & is_older
    return precede_run


def progress_beyond(raft: ServerStates, snapshots: Snapshots) -> StaleInstalls:
    """Finds where a process had passed a snapshot that it installs.

    Progress is what it had applied since it started, or its commit index if applied entries are
    never recorded.
    """
    applied = raft.numbers("raft.apply_index")
    records_applies = raft.sections.any(applied >= 0) or bool(raft.appliers)
    progress = applied if records_applies else raft.commit
    stale = StaleInstalls(
        at=np.full(len(snapshots), -1),
        reached=np.zeros(len(snapshots), np.int64),
        applied=np.full(len(snapshots), records_applies),
    )

    # A process applies only what it has committed, which leaves few snapshots to look at.
    is_behind_commit = raft.before(raft.commit)[snapshots.at] > snapshots.index
    installed_while_running = ~snapshots.taken & ~raft.restart[snapshots.at]
    for case in np.flatnonzero(installed_while_running & is_behind_commit).tolist():
        at = snapshots.at[case]
        log_start = raft.begin[at]
        restarts = log_start + np.flatnonzero(raft.restart[log_start:at])
        last_start = restarts[-1] if len(restarts) else log_start

        since_start = progress[last_start:at]
        beyond = last_start + np.flatnonzero(since_start > snapshots.index[case])
        if len(beyond):
            stale.at[case] = beyond[-1] if records_applies else beyond[0]
            stale.reached[case] = since_start.max()
    return stale
