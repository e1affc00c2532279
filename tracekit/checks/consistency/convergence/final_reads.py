"""Final reads: what each replica returns for each key after the last write of that key."""

from collections.abc import Sequence
from dataclasses import KW_ONLY, replace

import numpy as np

from tracekit.base.arrays import Bool, Int32, Int64, ends_run, isin, mask_of, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.base.words import duration
from tracekit.checks.consistency.session_history import SessionHistory
from tracekit.execution import Execution
from tracekit.history.operations import BEGINNING, NEVER, Operations, Outcome, client_rows
from tracekit.history.sessions import READS, UNWRITTEN
from tracekit.order.faults.episodes import FAULTS, episodes
from tracekit.order.physical_clocks.shared_clock import compare_clocks
from tracekit.order.precedence.evidence import measure_precision
from tracekit.order.precedence.real_time import MINUTE_NS, PHYSICAL_CLOCKS, physical_clock
from tracekit.order.precedence.reordering import without_index
from tracekit.results import CheckResult
from tracekit.trace.trace import Trace
lazy from tracekit.checks.consistency.convergence.printed_values import Value, parse_result

GIVE_TIMES = "log a time for every call and fault, as `time_ns` or with {time} in a template"
DECLARE_IDLE = (
    "assume.quiescent = true in tracekit.toml instead of --settle, if the system was idle before "
    "the last reads"
)
SETTLE = "settle_ns"
DECLARE_SETTLE = "--settle 5s, or however long the replicas had after the last write"
MARKS = ("history.final", "final?")
"""Either field marks a response as that of a final read. The second is Jepsen's."""
SET_CALLS = ("add", "broadcast")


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
    last_write: shape (keys,): the last write operation of each key, or -1. It is one that failed
        only if all did.
    judged: shape (keys,): keys that were written, and only by operations that can be understood.
        A key whose writes all failed counts if some read finds a value in it.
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
        return self.keep(ends_run(self.key, self.replica))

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
    has_write = np.bincount(key_of[is_write], minlength=key_count) > 0
    has_value = mask_of(sessions.key[~isin(sessions.value, sessions.initial)], key_count)

    # A write that failed may still have left its value at some replica.
    may_have_leaked = ~are_reads(operations) & (operations.outcome == Outcome.FAIL)
    may_have_leaked &= (has_value & ~has_write)[key_of]
    writes = np.flatnonzero(is_write | may_have_leaked)
    is_acknowledged = operations.outcome[writes] == Outcome.OK
    last_write, finished = _find_last_writes(operations, writes)

    # These keys have certainly lost their initial value.
    has_changed = mask_of(key_of[writes[is_acknowledged]], key_count)
    was_used = has_changed | (np.bincount(sessions.key, minlength=key_count) > 0)
    has_changed[sessions.key[sessions.write & isin(sessions.value, sessions.initial)]] = False
    has_changed[sessions.unclear_keys] = False  # The updates may add up to the initial value.

    is_judged = (last_write >= 0) & was_used
    is_judged[key_of[unclear]] = False
    has_keyless = None in sessions.names and key_count > 1
    if has_keyless and (key_of[unclear] == sessions.names.index(None)).any():
        is_judged[:] = False  # An operation without a key may affect any key.

    reads = np.flatnonzero(~sessions.write & is_judged[sessions.key])
    start = operations.start[sessions.operation[reads]]
    is_late = _start_after(start, finished[sessions.key[reads]], margin)
    reads = reads[is_late]
    key = sessions.key[reads].astype(np.int64)
    start = start[is_late]

    replica, names = find_replicas(history.execution, sessions.operation[reads])
    value = np.where(isin(sessions.value[reads], sessions.initial), 0, sessions.value[reads])
    value = _normalize_sets(history, reads, value)
    is_unwritten = (sessions.source[reads] == UNWRITTEN) & has_write[key]
    is_at_rest = start - margin > finished.max(initial=BEGINNING)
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


def _find_last_writes(operations: Operations, writes: Int64) -> tuple[Int64, Int64]:
    """Shape (keys,): the last of these writes to each key, or -1, and when it finished."""
    key_of, names = operations.keys
    is_answered = operations.outcome[writes] != Outcome.INFO
    end = np.where(is_answered, operations.end[writes], operations.start[writes])
    order = order_by(key_of[writes], end)
    last_write = np.full(len(names), -1)
    last_write[key_of[writes[order]]] = writes[order]
    finished = np.full(len(names), BEGINNING - 1)
    finished[key_of[writes[order]]] = end[order]
    return last_write, finished


def _start_after(start: Int64, finished: Int64, margin: int) -> Bool:
    """The margin is subtracted only from times that are known, so that it cannot overflow."""
    is_late: Bool = (start > finished) & (start != BEGINNING)
    is_late[is_late] = start[is_late] - margin > finished[is_late]
    return is_late


def without_disturbed(history: SessionHistory, final: FinalReads, margin: int) -> FinalReads:
    """Where reads disagree, drops those that began during a fault or within `margin` of its end."""
    start = history.operations.start[history.sessions.operation[final.entry]]
    is_disturbed = _are_disturbed(history.execution, start, margin)
    return final.keep(~(is_disturbed & isin(final.key, final.disagreeing())))


def _are_disturbed(execution: Execution, start: Int64, margin: int) -> Bool:
    """The settling time does not run while a partition keeps replicas apart."""
    trace = execution.trace
    is_disturbed = np.zeros(len(start), np.bool_)
    time = trace.get(execution.operations.real_time.column or "")
    if time is None:
        return is_disturbed
    rows = np.flatnonzero(trace.is_kind(*FAULTS) & time.filled)
    for episode in episodes(trace, rows[order_by(time.array[rows])].tolist()):
        has_begun = start >= time.array[episode.start]
        if episode.end is not None:
            is_disturbed |= has_begun & (start - margin <= time.array[episode.end])
        elif episode.state == "partition" or episode.messages:
            is_disturbed |= has_begun
    return is_disturbed


def has_marks(trace: Trace, marks: Sequence[str] = MARKS) -> bool:
    """Whether the run marks its final reads. All parts of a large run agree on that."""
    return any(name in trace.whole and trace.whole.columns[name].filled.any() for name in marks)


def find_final(execution: Execution) -> Bool:
    """Which operations are final reads for durability. Use it through `execution.derive`.

    They are those that are marked or, without marks, those that came after the settling time.
    """
    trace = execution.trace
    operations = execution.operations
    is_answered: Bool = operations.outcome == Outcome.OK
    if has_marks(trace):
        is_marked = np.zeros(len(trace), np.bool_)
        for column in filter(None, map(trace.get, MARKS)):
            is_false = column.array == (0 if column.texts is None else column.code("false"))
            is_marked |= column.filled & ~is_false
        return is_answered & is_marked[operations.completion]

    settle = trace.run.bounds.get(SETTLE)
    if settle is None or operations.real_time.column not in PHYSICAL_CLOCKS:
        return np.zeros(len(operations), np.bool_)
    margin = measure_wait(execution, settle)
    _, finished = _find_last_writes(operations, np.flatnonzero(find_writes(operations)[0]))
    is_final = is_answered & are_reads(operations)
    is_final &= _start_after(operations.start, finished[operations.keys[0]], margin)
    is_final[is_final] = ~_are_disturbed(execution, operations.start[is_final], margin)
    return is_final


def find_writes(operations: Operations) -> tuple[Bool, Int64]:
    """The operations that may have changed something, including unread ones.

    It also finds those that cannot be understood.
    """
    f = operations.f
    happened = operations.outcome != Outcome.FAIL
    if f is None or f.texts is None:
        return np.zeros(len(operations), np.bool_), np.arange(len(operations))
    writes: Bool = f.filled & ~are_reads(operations) & happened
    return writes, np.flatnonzero(operations.doubtful | (happened & ~f.filled))


def are_reads(operations: Operations) -> Bool:
    """Which operations are reads, whatever their outcome."""
    f = operations.f
    return np.zeros(len(operations), np.bool_) if f is None else f.among(READS)


def _normalize_sets(history: SessionHistory, reads: Int64, value: Int64) -> Int64:
    """Gives lists with the same members the same code, for keys that are sets.

    A key is a set if `add` was called on it, or if the run says that its lists are sets.

    A recorder may list the members of a set in any order.
    """
    sessions = history.sessions
    operations = history.operations
    f = operations.f
    answers = operations.returned
    if f is None or f.texts is None or answers is None or answers.texts is None:
        return value
    calls = {*SET_CALLS}
    unordered = history.execution.trace.get("replica.unordered")
    if unordered is not None and (unordered.filled & (unordered.array != 0)).any():
        calls |= {"append", "insert"}
    if operations.functions.isdisjoint(calls):
        return value
    adds = np.flatnonzero(isin(f.array, [f.code(name) for name in calls]))
    set_keys = operations.keys[0][adds]
    of_sets = np.flatnonzero(isin(sessions.key[reads], set_keys) & (value > 0))

    # Only the first read of each distinct value is parsed.
    _, first, distinct_of = np.unique(value[of_sets], return_index=True, return_inverse=True)
    code_of_members: dict[Value, int] = {}
    codes = []
    for at in of_sets[first].tolist():
        response = answers.at(int(sessions.operation[reads[at]]))
        members = parse_result(str(response), unordered=True)
        codes.append(code_of_members.setdefault(members, int(value[at])))

    normalized = value.copy()
    normalized[of_sets] = np.array(codes, np.int64)[distinct_of]
    return normalized


def name_servers(trace: Trace) -> str:
    """Returns the column that says who served a call. A template's ``{server}`` does too."""
    return "replica.server" if "replica.server" in trace else "server"


def count_replicas(history: SessionHistory) -> int:
    """The number of replicas that responded, or of clients if replicas are not recorded."""
    trace = history.execution.trace
    server = trace.get(name_servers(trace))
    if server is not None and server.texts is not None:
        return len(unique(server.array[server.filled]))
    return len(unique(history.operations.process))


def find_replicas(execution: Execution, calls: Int32 | Int64) -> tuple[Int64, list[str]]:
    """The replica that each of some calls went to, and the replicas' names.

    If none is recorded, each client has its own. Those come first among the names.
    """
    operations = execution.operations
    replica = operations.process[calls].astype(np.int64)
    names = list(execution.trace.processes)
    server = execution.trace.get(name_servers(execution.trace))
    if server is not None and server.texts is not None:
        for rows in (operations.invoke[calls], operations.completion[calls]):
            is_recorded = (rows >= 0) & server.filled[rows]
            replica[is_recorded] = len(names) + server.array[rows[is_recorded]].astype(np.int64)
        names += server.texts.to_pylist()
    return replica, names


def with_clock(execution: Execution) -> Execution | CheckResult:
    """Returns the run in a form that can measure its settling time, or else why there is none."""
    is_timed = execution.operations.real_time.column in PHYSICAL_CLOCKS
    if is_timed or SETTLE not in execution.trace.run.bounds:
        return execution
    # Lines and counters order the calls, but only times can measure a wait.
    unmeasurable = _explain_missing_times(execution)
    if unmeasurable is not None:
        return unmeasurable
    return Execution(without_index(execution.trace), execution.options)


def _explain_missing_times(execution: Execution) -> CheckResult | None:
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


def assume_quiescence(settle: int | None, last: str) -> Statement:
    """Says when the replicas must agree. last: what shows a replica's value, a read or a state."""
    if settle is None:
        plain = f"the system was idle at each replica's last {last} (declared)"
    else:
        plain = f"replicas agree within {duration(settle)} of the last write (declared)"
    return Statement(Assumed.FAULTS, f"quiescence: {plain}", plain=plain, routine=settle is None)
