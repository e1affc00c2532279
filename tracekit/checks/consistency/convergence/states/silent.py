"""Holds clients' reads against the last states: a read may stand in for one, or contradict it."""

from collections import defaultdict

import numpy as np

from tracekit.base.arrays import max_by_group, unique
from tracekit.checks.consistency.convergence.final_reads import find_replicas, find_writes
from tracekit.checks.consistency.convergence.members import find_last_reads
from tracekit.checks.consistency.convergence.printed_values import Value, parse_result
from tracekit.checks.consistency.convergence.states.replicas import Replicas
from tracekit.checks.consistency.convergence.states.settling import Settling
from tracekit.checks.consistency.history import history_of
from tracekit.history.operations import Outcome


def find_silent(settling: Settling, gone: set[str]) -> list[str]:
    """Returns the names of the replicas that a comparison of last states leaves out."""
    replicas = settling.replicas
    recorders = {replicas.names[code] for code in np.flatnonzero(replicas.shows(replicas.is_state))}
    silent = _list_replicas(replicas, recorders) - recorders - gone
    if silent and len(replicas.execution.operations):
        silent -= _find_agreeing_readers(settling, recorders - gone)
    return sorted(silent)


def is_contradicted(settling: Settling) -> bool:
    """Whether a read that may follow a last state has a value that the states do not show."""
    replicas = settling.replicas
    history = replicas.execution.derive(history_of)
    operations = history.operations
    reads, _, _ = find_last_reads(history)
    reads = reads[operations.outcome[reads] == Outcome.OK]
    rank = settling.rank[replicas.positions[operations.completion[reads]]]
    held = _collect_held_values(settling)
    for read in reads[rank >= settling.rank[settling.last.at].min()].tolist():
        value = parse_result(history.answer(read), unordered=replicas.is_unordered)
        if value not in held[operations.keys[0][read]]:
            return True
    return False


def _collect_held_values(settling: Settling) -> defaultdict[int, set[Value]]:
    """Returns each key's value in one of the last states, as far as they show it."""
    held = defaultdict[int, set[Value]](set)
    for _, key, value in settling.replicas.list_values(settling.last.first("key").at):
        held[key].add(value)
    return held


def _list_replicas(replicas: Replicas, recorders: set[str]) -> set[str]:
    """A process that makes calls is a replica if another such process records its state."""
    execution = replicas.execution
    deliverers = np.flatnonzero(replicas.shows(replicas.is_delivery))
    known = {replicas.names[code] for code in deliverers}
    known |= replicas.gaps.absent_processes & set(replicas.names)

    served_by, names = find_replicas(execution, np.arange(len(execution.operations)))
    codes = unique(served_by).tolist()
    process_count = len(execution.trace.processes)
    known |= {names[code] for code in codes if code >= process_count}
    callers = {names[code] for code in codes if code < process_count}
    return known if callers.isdisjoint(recorders) else known | callers


def _find_agreeing_readers(settling: Settling, recorders: set[str]) -> set[str]:
    """Returns the replicas whose last reads agree with the recorders' states or last reads.

    One of those reads must follow all writes of its key.
    """
    replicas = settling.replicas
    history = replicas.execution.derive(history_of)
    operations = history.operations
    key_of, keys = operations.keys
    rank = settling.rank[replicas.positions[operations.row]]
    writes = np.flatnonzero(find_writes(operations)[0])
    last_write = max_by_group(key_of[writes], rank[writes], len(keys), -1)

    reads, served_by, names = find_last_reads(history)
    is_late = rank[reads] >= last_write[key_of[reads]]
    agreed = _collect_held_values(settling)

    results: list[tuple[str, int, Value]] = []
    late_readers = set()
    for read, code, late in zip(reads.tolist(), served_by.tolist(), is_late, strict=True):
        if operations.outcome[read] != Outcome.OK:
            continue
        value = parse_result(history.answer(read), unordered=replicas.is_unordered)
        results.append((names[code], key_of[read], value))
        if late:
            late_readers.add(names[code])
            if names[code] in recorders:
                agreed[key_of[read]].add(value)
    return late_readers - {name for name, key, value in results if value not in agreed[key]}
