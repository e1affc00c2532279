"""Raft's logs, as the checks rebuild them."""

import numpy as np

from tracekit.base.arrays import Int64, Rows, order_by
from tracekit.base.immutable import immutable
from tracekit.checks.raft.batches import Batch, Batches
from tracekit.checks.raft.view import Raft
from tracekit.execution import Execution
from tracekit.kernels.replication.raft import DEPTH, DIGEST, PARENT, TERM
from tracekit.report.state.model import ALL_KEYS, Keys, LogTree, Series, Values
from tracekit.report.state.variables import drop_repeats
from tracekit.trace.columns import Column
from tracekit.vocabulary.state import UNKNOWN

LOG_FIELDS = ("raft.log_from", "raft.last_index", "raft.snapshot_index")


@immutable
class _Rebuilt:
    """The tree of some groups, and their logs at each event that changes one."""

    nodes: Int64
    rows: Rows
    last: Int64
    floor: Int64
    committed: Int64
    is_sure: Int64


def find_logs(execution: Execution, keys: Keys) -> LogTree | None:
    """The logs of all servers and groups, or None if the run says nothing about logs."""
    trace = execution.trace
    if not any(field in trace for field in LOG_FIELDS):
        return None
    rebuilt = _rebuild_all(execution)
    order = order_by(trace.process[rebuilt.rows], execution.program_order.index[rebuilt.rows])
    if len(keys.names):  # A restart belongs to every group, and would give them all one log.
        order = order[keys.of_row[rebuilt.rows[order]] != ALL_KEYS]
    rows = rebuilt.rows[order]

    def as_series(numbers: Int64) -> Series:
        values = Values(Column(numbers), np.where(numbers[order] >= 0, order, -1))
        return drop_repeats(Series("log", rows, keys.of_row[rows], values, UNKNOWN), trace)

    nodes = rebuilt.nodes
    term = np.maximum(nodes[:, TERM], -1)
    return LogTree(
        parent=nodes[:, PARENT],
        index=nodes[:, DEPTH],
        term=term,
        command=_read_commands(execution, np.where(term >= 0, nodes[:, DIGEST], -1)),
        previous_run=_find_previous_runs(nodes[:, PARENT], term),
        last=as_series(rebuilt.last),
        floor=as_series(rebuilt.floor),
        committed=as_series(rebuilt.committed),
        is_sure=as_series(rebuilt.is_sure),
        shift=Raft(execution).shift,
    )


def _rebuild_all(execution: Execution) -> _Rebuilt:
    batches = execution.derive(Batches)
    if not batches.groups:
        raft = Raft(execution)
        return _rebuild(raft, raft.rows)

    def rebuild_batch(batch: Batch) -> _Rebuilt:
        return _rebuild(batch.raft, batch.rows_in_run(np.arange(len(batch.raft.rows))))

    parts = [part for _, part in batches.map(rebuild_batch)]
    offset = 0
    for part in parts:
        part.nodes[:, PARENT] += offset
        part.last[part.last >= 0] += offset
        offset += len(part.nodes)

    return _Rebuilt(
        nodes=np.concatenate([part.nodes for part in parts]),
        rows=np.concatenate([part.rows for part in parts]),
        last=np.concatenate([part.last for part in parts]),
        floor=np.concatenate([part.floor for part in parts]),
        committed=np.concatenate([part.committed for part in parts]),
        is_sure=np.concatenate([part.is_sure for part in parts]),
    )


def _rebuild(raft: Raft, rows: Rows) -> _Rebuilt:
    logs = raft.logs
    is_sure = logs.sure.astype(np.int64)
    committed = raft.running_max(raft.known_commit)
    at = np.flatnonzero(
        logs.changed | (is_sure != raft.before(is_sure)) | (committed != raft.before(committed))
    )
    columns = (column[at].astype(np.int64) for column in (logs.log, logs.floor, committed, is_sure))
    return _Rebuilt(logs.nodes.copy(), rows[at], *columns)


def _read_commands(execution: Execution, codes: Int64) -> Values:
    digests = execution.trace.lists("raft.entry_digests")
    texts = digests.items.texts if digests and isinstance(digests.items, Column) else None
    return Values(Column(codes, None, texts), np.where(codes >= 0, np.arange(len(codes)), -1))


def _find_previous_runs(parent: Int64, term: Int64) -> Int64:
    """For each entry, its nearest ancestor with another term, or else its root.

    O(n log n), by pointer jumping.
    """
    first_of_run = np.where(term[parent] == term, parent, np.arange(len(parent)))
    while not np.array_equal(further := first_of_run[first_of_run], first_of_run):
        first_of_run = further
    return parent[first_of_run]
