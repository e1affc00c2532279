"""Final reads: what each replica returns for each key after the last write of that key."""

from __future__ import annotations

from dataclasses import KW_ONLY, replace

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.base.words import duration
from tracekit.checks.consistency.session_history import SessionHistory
from tracekit.execution import Execution
from tracekit.history.operations import BEGINNING, NEVER, Operations, Outcome, client_rows
from tracekit.history.sessions import READS, UNWRITTEN
from tracekit.order.faults.episodes import FAULTS, episodes
from tracekit.order.physical_clocks.shared_clock import compare_clocks
from tracekit.order.precedence.evidence import measure_precision
from tracekit.order.precedence.real_time import MINUTE_NS, physical_clock
from tracekit.results import CheckResult

GIVE_TIMES = "log a time for every call and fault, as `time_ns` or with {time} in a template"
DECLARE_IDLE = (
    "assume.quiescent = true in tracekit.toml instead of --settle, if the system was idle before "
    "the last reads"
)
SETTLE = "settle_ns"
DECLARE_SETTLE = "--settle 5s, or however long the replicas had after the last write"


@immutable
class FinalReads:
    """The reads that began after every write of their key, sorted by key, replica and time.

    Attributes
    ----------
    entry, key, replica: shape (r,). The entry is that of the `Sessions`.
    value: shape (r,): the code of the value, or 0 for the initial one.
    unwritten: shape (r,): whether nobody wrote that value to the key.
    rest: shape (r,): whether all writes of all keys had finished.
    names: the names of the replicas.
    last_write: shape (keys,): the last write operation of each key, or -1.
    judged: shape (keys,): keys that were written, and only by operations that can be understood.
    certain: shape (keys,): keys that have lost their initial value, because a write completed and
        none restores it.
    unclear: the operations because of which some key is not judged.
    """

    _: KW_ONLY
    entry: Int64
    key: Int64
    replica: Int64
    value: Int64
    unwritten: Bool
    rest: Bool
    names: list[str]
    last_write: Int64
    judged: Bool
    certain: Bool
    unclear: Int64

    def replica_counts(self) -> Int64:
        """Shape (keys,): how many replicas have final reads of each key."""
        pair = unique(self.key * (len(self.names) + 1) + self.replica) // (len(self.names) + 1)
        return np.bincount(pair, minlength=len(self.judged))

    def latest(self) -> FinalReads:
        """Keeps only each replica's last read of each key."""
        last = np.ones(len(self.entry), np.bool_)
        last[:-1] = (self.key[1:] != self.key[:-1]) | (self.replica[1:] != self.replica[:-1])
        return self.keep(last)

    def at_rest(self) -> FinalReads:
        """Keeps only the reads that began after all writes of all keys had finished."""
        return self.keep(self.rest)

    def keep(self, chosen: Bool) -> FinalReads:
        """Keeps only some reads."""
        names = ("entry", "key", "replica", "value", "unwritten", "rest")
        return replace(self, **{name: getattr(self, name)[chosen] for name in names})

    def disagreeing(self) -> list[int]:
        """The keys whose reads differ or return an impossible value.

        That is an unwritten value, or the initial value despite a completed write.
        """
        low, high = (np.full(len(self.judged), filler) for filler in (NEVER, -1))
        np.minimum.at(low, self.key, self.value)
        np.maximum.at(high, self.key, self.value)
        lost, unwritten = np.zeros((2, len(self.judged)), np.bool_)
        lost[self.key[self.value == 0]] = True
        unwritten[self.key[self.unwritten]] = True
        is_wrong = (low != high) | (lost & self.certain) | unwritten
        keys: list[int] = np.flatnonzero((high >= 0) & is_wrong).tolist()
        return keys


def final_reads(history: SessionHistory, margin: int) -> FinalReads:
    """The reads that began more than `margin` after the last write of their key finished.

    Every operation other than a read counts as a write. For a write that never completed, its
    invocation counts. O(n log n).
    """
    sessions = history.sessions
    operations = history.operations
    key_count = len(sessions.names)
    key_of, _ = operations.keys
    is_write, unclear = find_writes(operations)
    writes = np.flatnonzero(is_write)
    is_acknowledged = operations.outcome[writes] == Outcome.OK
    write_end = np.where(is_acknowledged, operations.end[writes], operations.start[writes])

    # Find each key's last write, and when it finished.
    by_end = writes[order_by(key_of[writes], write_end)]
    last_write = np.full(key_count, -1)
    last_write[key_of[by_end]] = by_end
    finished = np.full(key_count, BEGINNING - 1)
    np.maximum.at(finished, key_of[writes], write_end)

    # These keys have certainly lost their initial value.
    has_changed = np.zeros(key_count, np.bool_)
    has_changed[key_of[writes[is_acknowledged]]] = True
    has_changed[sessions.key[sessions.write & isin(sessions.value, sessions.initial)]] = False
    has_changed[sessions.unclear_keys] = False  # The updates may add up to the initial value.

    is_judged = (last_write >= 0) & (np.bincount(sessions.key, minlength=key_count) > 0)
    is_judged[key_of[unclear]] = False
    has_keyless = None in sessions.names and key_count > 1
    if has_keyless and (key_of[unclear] == sessions.names.index(None)).any():
        is_judged[:] = False  # An operation without a key may affect any key.

    # The margin is subtracted only from times that are known, so that it cannot overflow.
    reads = np.flatnonzero(~sessions.write & is_judged[sessions.key])
    key = sessions.key[reads].astype(np.int64)
    start = operations.start[sessions.operation[reads]]
    late = np.flatnonzero((start > finished[key]) & (start != BEGINNING))
    late = late[start[late] - margin > finished[key[late]]]
    reads = reads[late]
    key = key[late]
    start = start[late]

    replica, names = _replicas(history, reads)
    value = np.where(isin(sessions.value[reads], sessions.initial), 0, sessions.value[reads])
    value = _normalize_sets(history, reads, value)
    is_unwritten = sessions.source[reads] == UNWRITTEN
    is_at_rest = start - margin > write_end.max(initial=BEGINNING)
    order = order_by(key, replica, start, reads)
    return FinalReads(
        entry=reads[order],
        key=key[order],
        replica=replica[order],
        value=value[order],
        unwritten=is_unwritten[order],
        rest=is_at_rest[order],
        names=names,
        last_write=last_write,
        judged=is_judged,
        certain=has_changed,
        unclear=unclear,
    )


def without_disturbed(history: SessionHistory, final: FinalReads, margin: int) -> FinalReads:
    """Where reads disagree, drops those that began during a fault or within `margin` of its end.

    The settling time does not run while a partition keeps replicas apart.
    """
    trace = history.execution.trace
    operations = history.operations
    time = trace.get(operations.real_time.column or "")
    if time is None:
        return final
    rows = np.flatnonzero(trace.is_kind(*FAULTS) & time.filled)
    start = operations.start[history.sessions.operation[final.entry]]
    is_disturbed = np.zeros(len(start), np.bool_)
    for episode in episodes(trace, rows[order_by(time.array[rows])].tolist()):
        if episode.end is not None:
            has_begun = start >= time.array[episode.start]
            is_disturbed |= has_begun & (start - margin <= time.array[episode.end])
    return final.keep(~(is_disturbed & isin(final.key, final.disagreeing())))


def find_writes(operations: Operations) -> tuple[Bool, Int64]:
    """The operations that may have changed something, including unread ones.

    It also finds those that cannot be understood.
    """
    f = operations.f
    happened = operations.outcome != Outcome.FAIL
    if f is None or f.texts is None:
        return np.zeros(len(operations), np.bool_), np.arange(len(operations))
    table = np.array([text not in READS for text in f.texts.to_pylist()] + [False], np.bool_)
    writes: Bool = table[np.where(f.filled, f.array, len(table) - 1)] & happened
    return writes, np.flatnonzero(operations.doubtful | (happened & ~f.filled))


def _normalize_sets(history: SessionHistory, reads: Int64, value: Int64) -> Int64:
    """Gives lists with the same members the same code, for keys that are sets.

    A key is a set if `add` was called on it.

    A recorder may list the members of a set in any order.
    """
    sessions = history.sessions
    operations = history.operations
    f = operations.f
    answers = operations.returned
    if f is None or f.texts is None or answers is None or answers.texts is None:
        return value
    if "add" not in f.texts.to_pylist():
        return value
    from tracekit.checks.consistency.convergence.printed_values import Value, parse_value

    adds = np.flatnonzero(f.array == f.code("add"))
    set_keys = operations.keys[0][adds]
    of_sets = np.flatnonzero(isin(sessions.key[reads], set_keys) & (value > 0))

    # Only the first read of each distinct value is parsed.
    _, first, distinct_of = np.unique(value[of_sets], return_index=True, return_inverse=True)
    code_of_members: dict[Value, int] = {}
    codes = []
    for at in of_sets[first].tolist():
        response = answers.at(int(sessions.operation[reads[at]]))
        members = parse_value(str(response), unordered=True)
        codes.append(code_of_members.setdefault(members, int(value[at])))

    normalized = value.copy()
    normalized[of_sets] = np.array(codes, np.int64)[distinct_of]
    return normalized


def count_replicas(history: SessionHistory) -> int:
    """The number of replicas that responded, or of clients if replicas are not recorded."""
    trace = history.execution.trace
    server = trace.get("replica.server")
    if server is not None and server.texts is not None:
        return len(unique(server.array[server.filled]))
    return len(unique(history.operations.process))


def _replicas(history: SessionHistory, reads: Int64) -> tuple[Int64, list[str]]:
    """The replica that served each read, and the replicas' names.

    If none is recorded, each client has its own.
    """
    sessions = history.sessions
    trace = history.execution.trace
    replica = sessions.process[sessions.session[reads]].astype(np.int64)
    names = list(trace.processes)
    server = trace.get("replica.server")
    if server is not None and server.texts is not None:
        rows = history.operations.completion[sessions.operation[reads]]
        recorded = server.filled[rows]
        replica = np.where(
            recorded, len(names) + np.where(recorded, server.array[rows], 0), replica
        )
        names += server.texts.to_pylist()
    return replica, names


def explain_missing_times(execution: Execution) -> CheckResult | None:
    """Returns UNKNOWN if a history that no clock orders has no usable times either, else None."""
    trace = execution.trace
    is_call = client_rows(trace)
    rows = np.flatnonzero(is_call | trace.is_kind(*FAULTS))
    clock = trace.get(physical_clock(trace, rows) or physical_clock(trace))
    untimed = rows if clock is None else rows[~clock.has(rows)]
    if clock is None or len(untimed):
        which = "the calls have" if clock is None else f"{trace.place(int(untimed[0]))} has"
        why = f"the settling time cannot be measured, because {which} no time"
        reasons = (Statement(Why.FIELD_MISSING, why),)
        return CheckResult(reasons=reasons, tried=(GIVE_TIMES, DECLARE_IDLE))

    # Times that fall in the recorded order prove an error, but do not bound it.
    calls = np.flatnonzero(is_call)
    index = trace.get("index")
    assert index is not None, "otherwise the times would order the calls"
    calls = calls[order_by(index.array[calls], clock.array[calls])]
    times = clock.array[calls]
    falls = np.maximum.accumulate(times) - times
    clients = unique(trace.process[calls])
    skew_ns = execution.options.skew_ns
    clocks = compare_clocks(trace, clients, skew_ns, lambda: execution.happens_before)
    if falls.max(initial=0) <= (clocks.bound_ns or 0):
        return None
    why = (
        "the settling time cannot be measured, because the time goes back by "
        f"{duration(int(falls.max()))} at {trace.place(int(calls[falls.argmax()]))}"
    )
    advice = "--skew DURATION, with the most by which the times may be off"
    return CheckResult(reasons=(Statement(Why.CLOCKS_DIFFER, why),), tried=(advice,))


def measure_wait(execution: Execution, settle_ns: int) -> int:
    """Returns the difference that two times must exceed to prove that the settling time passed.

    In a log of whole seconds, 10:00:01 may be a moment after 10:00:00. So the wait is rounded up to
    the resolution of the times.
    """
    real_time = execution.operations.real_time
    wait = settle_ns + (real_time.skew_ns or 0)
    clock = execution.trace.get("time_ns")
    if clock is None or real_time.column != "time_ns":
        return wait
    times = clock.array[clock.filled & client_rows(execution.trace)]
    resolution = measure_precision(times) if (times % MINUTE_NS).any() else MINUTE_NS
    return wait + -wait % resolution
