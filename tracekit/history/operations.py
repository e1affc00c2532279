"""Pairs the events invoke, ok, fail and info into the operations of a history."""

from collections.abc import Callable, Mapping
from dataclasses import field, replace
from enum import IntEnum
from functools import cached_property, partial
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import (
    Bool,
    Int64,
    concat,
    factorize,
    isin,
    mask_of,
    min_by_group,
    order_by,
    running_max_by_group,
    starts_run,
    unique,
)
from tracekit.base.immutable import immutable, immutable_value
from tracekit.base.statements import Assumed, Statement
from tracekit.base.words import duration
from tracekit.history.canonical import canonical
from tracekit.kernels.engine import kernels
from tracekit.order.happens_before import HappensBefore
from tracekit.order.messages.matching import match
from tracekit.order.physical_clocks.shared_clock import (
    Basis,
    are_unbounded_sources,
    compare_clocks,
    is_rounding,
)
from tracekit.order.physical_clocks.skew import Skew
from tracekit.order.physical_clocks.sources import (
    BY_INDEX,
    BY_ROWS,
    BY_SIMULATOR,
    ONE_CLOCK,
    across_sources,
    assume_order,
)
from tracekit.order.precedence.real_time import has_file_order, rank_clocks
from tracekit.order.program import ProgramOrder
from tracekit.trace.building.assemble import advances
from tracekit.trace.columns import Column
from tracekit.trace.provenance.guesses import Guess
from tracekit.trace.schema import NEMESIS, Kind
from tracekit.trace.trace import Trace

BEGINNING = -(2**63) + 1
"""The start of an operation whose invocation is missing: after the initial state, but before every
recorded event."""

NEVER = 2**63 - 1
"""The end of an operation that never completes."""

MISMATCH = "completion that does not match its invocation"
"""The problem of a completion with another f or key."""

ABANDONED = "call that its client gave up on without a line"
"""The problem of a call that is taken as unanswered, although the next response would fit it
too."""


class Outcome(IntEnum):
    """How an operation ended."""

    OK = 0
    FAIL = 1
    INFO = 2


@immutable_value
class Problem:
    """Rows that do not fit into a history: their number, and the first few."""

    count: int
    rows: tuple[int, ...]


@immutable
class TimeSource:
    """Where the real-time order of a history comes from.

    Attributes
    ----------
    column: ``index``, ``true_time_ns``, ``time_ns``, or None for the order of rows in the file.
    description: for example ``one shared clock (assumed)``.
    assumed: whether nothing in the trace says that the times of different clients may be compared.
    skew_ns: how far the clients' clocks may differ, as `compare_clocks` decides; None if nothing
        bounds that.
    refuted: whether the reason for that is that messages prove the clocks to differ.
    overridden: whether the caller's bound replaces the one in the description.
    has_several_sources: whether the clients' times may be offset by amounts that nobody declared.
    """

    column: str | None
    description: str
    assumed: bool = False
    skew_ns: int | None = 0
    refuted: bool = False
    overridden: bool = False
    has_several_sources: bool = field(default=False, kw_only=True)

    @property
    def text(self) -> Statement:
        """The assumption that results list."""
        return across_sources(self._assumption) if self.has_several_sources else self._assumption

    @property
    def _assumption(self) -> Statement:
        if self.column is None and self.assumed:
            return Guess(
                Assumed.REAL_TIME,
                "real time: file order",
                "assumed to come from one recorder",
                "record time_ns or index",
                **BY_ROWS.facts,
            )
        if self.assumed:
            return Guess(
                Assumed.REAL_TIME,
                "real time: one shared clock",
                "assumed",
                "--skew DURATION",
                **ONE_CLOCK.facts,
            )
        return assume_order("real time", self.description)

    @property
    def is_unknown(self) -> bool:
        """Whether the calls are in separate logs without times."""
        return self.column is None and self.skew_ns is None


FILE_ORDER = TimeSource(None, BY_ROWS, assumed=True)
NO_ORDER = TimeSource(None, "the logs have no timestamps", skew_ns=None)


_Pairs = tuple[Int64, Int64, Bool, dict[str, Problem]]
"""The attributes `invoke`, `completion`, `doubtful` and `problems` of `Operations`."""
_Times = tuple[TimeSource, Int64, Bool | None]
"""A time source, the time of every row of the trace, and which rows have one (None: all that
matter)."""


@immutable
class Operations:
    """The history of a trace. Operations are sorted by their first recorded row.

    Attributes
    ----------
    process: int32, shape (m,): the client, as an index into ``trace.processes``.
    invoke, completion: int64, shape (m,): the rows, or -1 if missing.
    outcome: int8, shape (m,): the `Outcome`. An operation without a completion is INFO.
    f, key: the function and object, from the invocation or else the completion; None if the trace
        has no such column.
    invoked, returned: the values of the invocation and the completion. Equal values have equal
        codes in both.
    start, end: int64, shape (m,): the times. One operation precedes another if its end is strictly
        less than the other's start. The start is `BEGINNING` without an invocation, and the end is
        `NEVER` for INFO.
    doubtful: shape (m,): the operations that the `problems` leave unclear. Nothing is decided about
        their keys.
    real_time: where the times come from.
    problems: the rows that do not fit, by what is wrong with them.
    start_row: if missing starts have been bounded, the row whose time each start has, or -1.
    """

    process: NDArray[np.int32]
    invoke: Int64
    completion: Int64
    outcome: NDArray[np.int8]
    f: Column | None
    key: Column | None
    invoked: Column | None
    returned: Column | None
    start: Int64
    end: Int64
    doubtful: Bool
    real_time: TimeSource
    problems: Mapping[str, Problem] = field(default_factory=dict)
    start_row: Int64 | None = None

    def __len__(self) -> int:
        return len(self.process)

    @cached_property
    def row(self) -> Int64:
        """Shape (m,): the invocation's row, or the completion's where there is no invocation."""
        is_invoked = self.invoke >= 0
        if is_invoked.all():
            return self.invoke
        return np.where(is_invoked, self.invoke, self.completion)

    @cached_property
    def functions(self) -> frozenset[str]:
        """The names of the calls that occur."""
        column = self.f
        if column is None or column.texts is None:
            return frozenset()
        counts = np.bincount(column.array[column.filled], minlength=len(column.texts))
        return frozenset(map(column.text, counts.nonzero()[0].tolist()))

    @cached_property
    def keys(self) -> tuple[Int64, list[str | int | None]]:
        """Shape (m,): a dense number for each operation's key.

        It also returns each number's key, or None for a missing key.
        """
        return _keys(self.key, len(self))


def _keys(column: Column | None, n: int) -> tuple[Int64, list[str | int | None]]:
    if column is None or not n:
        return np.zeros(n, np.int64), [None]
    present = column.filled
    distinct, key = factorize(column.array if present.all() else column.array[present])
    if len(key) < n:
        recorded_key = key
        key = np.full(n, len(distinct))
        key[present] = recorded_key
    names = distinct.tolist()
    if column.texts is not None:
        texts = column.texts.to_pylist()
        names = [texts[code] for code in names]
    return key, names if present.all() else [*names, None]


def operations_of(
    trace: Trace,
    program: ProgramOrder | None = None,
    order: Callable[[], HappensBefore] | None = None,
    skew_ns: int | None = None,
) -> Operations:
    """Pairs invocations with completions. O(n log n).

    They are paired by process and `op` if that is recorded, or else by program order.

    In program order, a completion belongs to the invocation right before it. A process that invokes
    again while an operation is open has given up on that one (see `tracekit.history.timeouts`). But
    if it ever completes an earlier call than its latest, its operations are doubtful from the first
    overlap on. A completion with another f or key makes itself and its invocation doubtful.

    program, order: the trace's program order and happens-before, if the caller caches them.
    skew_ns: the caller's bound on how far the clients' clocks differ.
    """
    program = program or ProgramOrder.of(trace)
    invoke, completion, doubtful, problems = pair_calls(trace, program)
    order = order or partial(_happens_before, trace, program)
    times = _times(trace, np.where(invoke >= 0, invoke, completion), skew_ns, order)
    return _operations(trace, invoke, completion, doubtful, problems, times)


def pair_calls(trace: Trace, program: ProgramOrder) -> _Pairs:
    """The attributes `invoke`, `completion`, `doubtful` and `problems` of `operations_of`."""
    return _pair_in_turn(trace, program) or _pair(trace, program)


def _pair_in_turn(trace: Trace, program: ProgramOrder) -> _Pairs | None:
    """What `_pair` returns, without sorting, if each client completes a call before its next one.

    Otherwise None.
    """
    if not program.in_file_order:
        return None
    is_client = client_rows(trace)
    is_invoke = trace.kind == Kind.INVOKE
    count = np.count_nonzero(is_client & is_invoke)
    invoke = np.empty(count, np.int64)
    completion = np.full(count, -1, np.int64)
    loops = kernels("order.events", work=len(trace))
    if not loops.pair_in_turn(
        trace.process, is_client, is_invoke, len(trace.processes), invoke, completion
    ):
        return None

    last = np.where(completion >= 0, completion, invoke)
    if any(
        column.differs(invoke, last).any()
        for column in map(trace.get, ("f", "key", "op"))
        if column is not None
    ):
        return None

    op = trace.get("op")
    if op is not None and (numbered := op.filled[is_client]).any():
        numbers = op.array[invoke].astype(np.int64, copy=False)
        if not numbered.all() or not advances(trace.process[invoke], numbers, numbers):
            return None
    return invoke, completion, np.zeros(count, np.bool_), {}


def _pair(trace: Trace, program: ProgramOrder) -> _Pairs:
    """Pairs the rows of any history, and notes those that do not fit.

    Rows are grouped by process, and by ``op`` if they have one. In a sound history, invocations and
    completions then alternate in each group.
    """
    rows = program.rows
    ordered, starts_group, has_op = _group_by_op(trace, rows[client_rows(trace)[rows]])
    is_invoke = trace.kind[ordered] == Kind.INVOKE
    follows_invoke = np.zeros(len(ordered), np.bool_)
    follows_invoke[1:] = is_invoke[:-1]
    follows_invoke &= ~starts_group
    completes = ~is_invoke & follows_invoke & _same_call(trace, ordered)

    reinvokes = is_invoke & follows_invoke
    is_mismatch = ~is_invoke & follows_invoke & ~completes
    is_duplicate = ~is_invoke & ~completes & has_op & ~starts_group
    comes_too_early = ~is_invoke & has_op & starts_group
    comes_too_early[:-1] &= ~starts_group[1:]
    comes_too_early[-1:] = False

    problems: dict[str, Problem] = {}
    if (reinvokes | is_mismatch).any():
        # The previous call's completion may be missing from the log.
        after_gap = np.diff(trace.seq[ordered] - program.index[ordered], prepend=0) > 0
        after_loss = _follow_lost_completions(
            trace, ordered, starts_group, reinvokes & ~has_op, completes, after_gap
        )
        _note(problems, "invocation without completion", ordered[np.flatnonzero(after_loss) - 1])
        reinvokes &= ~after_loss
        is_mismatch &= has_op | ~after_gap

        # A client whose calls never overlap has given up on the previous one.
        overlaps = _answers_earlier_call(trace, ordered, starts_group, reinvokes, after_gap)
        group = np.cumsum(starts_group) - 1
        moves_on = reinvokes & ~has_op & ~isin(group, group[overlaps | is_mismatch])
        _note(problems, ABANDONED, ordered[np.flatnonzero(moves_on) - 1])
        reinvokes &= ~moves_on

    lacks_invocation = ~is_invoke & ~completes & ~is_duplicate & ~comes_too_early & ~is_mismatch
    for problem, is_affected in (
        (MISMATCH, is_mismatch),
        ("second completion of one operation", is_duplicate & ~follows_invoke),
        ("second invocation of one operation", reinvokes & has_op),
        ("completion before the invocation of its operation", comes_too_early),
        ("completion without invocation", lacks_invocation),
        ("invocation while an operation of the process is open", reinvokes & ~has_op),
    ):
        _note(problems, problem, ordered[is_affected])

    # Each operation starts at its invocation, or at a completion that has none.
    first = np.flatnonzero(is_invoke | (~completes & ~is_duplicate))
    first = first[order_by(ordered[first])]
    has_invocation = is_invoke[first]
    is_completed = concat(completes[1:], False)[first]
    invoke = np.where(has_invocation, ordered[first], -1)
    completion = np.where(has_invocation & ~is_completed, -1, ordered[first + is_completed])

    is_doubtful = _find_doubtful(starts_group, has_op, reinvokes, is_duplicate | comes_too_early)
    precedes_mismatch = concat(is_mismatch[1:], False)[: len(is_mismatch)]
    return invoke, completion, (is_doubtful | is_mismatch | precedes_mismatch)[first], problems


def _happens_before(trace: Trace, program: ProgramOrder) -> HappensBefore:
    return HappensBefore.of(trace, program, match(trace, program))


def client_rows(trace: Trace) -> Bool:
    """Which rows are the clients' invocations and completions."""
    client = trace.is_kind(Kind.INVOKE, Kind.OK, Kind.FAIL, Kind.INFO)
    nemesis = trace.process_code(NEMESIS)
    return client & (trace.process != nemesis) if nemesis >= 0 else client


def _group_by_op(trace: Trace, rows: Int64) -> tuple[Int64, Bool, Bool]:
    """Sorts each process's rows by op.

    Also returns which rows start a group, and which have an op.
    """
    process = trace.process[rows]
    op = trace.get("op")
    if op is None:
        with_op = np.zeros(len(rows), np.bool_)
        number = np.full(len(rows), -1, np.int64)
    else:
        with_op = op.has(rows)
        number = np.where(with_op, op.array[rows], -1)

    # Most histories are in this order already, and then need no sorting.
    same_process = process[1:] == process[:-1]
    op_falls = number[1:] < number[:-1]
    op_appears = with_op[1:] & ~with_op[:-1]
    if (same_process & (op_falls | op_appears)).any():
        order = order_by(process, with_op, number)
        rows = rows[order]
        process = process[order]
        number = number[order]
        with_op = with_op[order]

    first = starts_run(process, number, with_op)
    return rows, first, with_op


def _same_call(
    trace: Trace, ordered: Int64, distance: int = 1, fields: tuple[str, ...] = ("f", "key")
) -> Bool:
    """Whether each row agrees in some fields with the row `distance` before it.

    A missing field matches anything.
    """
    same = np.ones(len(ordered), np.bool_)
    for name in fields:
        column = trace.get(name)
        if column is not None and len(ordered) > distance:
            values = column.array[ordered]
            present = column.has(ordered)
            both_present = present[distance:] & present[:-distance]
            same[distance:] &= (values[distance:] == values[:-distance]) | ~both_present
    return same


def _follow_lost_completions(
    trace: Trace, ordered: Int64, first: Bool, again: Bool, answers: Bool, after_gap: Bool
) -> Bool:
    """Which invocations in `again` follow a call whose completion is missing.

    They therefore do not overlap that call.

    That takes a process that never completes two calls in a row, and a gap in `seq` before the
    invocation or a completion after it that fits only this invocation.
    """
    group = np.cumsum(first) - 1
    completes = trace.kind[ordered] != Kind.INVOKE
    completes_twice = completes[1:] & completes[:-1] & ~first[1:] & ~after_gap[1:]
    is_sequential = ~isin(group, group[1:][completes_twice])

    # The invocation just before a completion is one row back, and the earlier one two rows.
    value_fits_earlier = _same_call(trace, ordered, 2, ("value",))
    value_fits_last = _same_call(trace, ordered, 1, ("value",))
    call_fits_earlier = _same_call(trace, ordered, 2)
    fits_only_last = answers & (~call_fits_earlier | (value_fits_last & ~value_fits_earlier))
    is_answered_next = concat(fits_only_last[1:], False)

    lost: Bool = again & is_sequential & (after_gap | is_answered_next)
    return lost


def _answers_earlier_call(
    trace: Trace, ordered: Int64, first: Bool, again: Bool, after_gap: Bool
) -> Bool:
    """The completions that follow another one, or repeat the second-to-last call's value."""
    completes = trace.kind[ordered] != Kind.INVOKE
    follows_completion = concat(False, completes[:-1]) & ~first & ~after_gap
    value_fits_earlier = _same_call(trace, ordered, 2, ("value",))
    value_fits_last = _same_call(trace, ordered, 1, ("value",))
    repeats_earlier = value_fits_earlier & ~value_fits_last
    answers_earlier: Bool = completes & (
        follows_completion | (concat(False, again[:-1]) & repeats_earlier)
    )
    return answers_earlier


def _find_doubtful(first: Bool, with_op: Bool, again: Bool, duplicate: Bool) -> Bool:
    """Finds the doubtful rows.

    These are the rows of an op with two invocations or completions or, without op, all rows from an
    overlap on.
    """
    if not (again | duplicate).any():
        return again
    group = np.cumsum(first) - 1
    groups = int(group[-1]) + 1 if len(group) else 0
    bad = mask_of(group[(again | duplicate) & with_op], groups)
    unclear: Bool = bad[group] & with_op
    overlaps = np.flatnonzero(again & ~with_op)
    if len(overlaps):
        since = min_by_group(group[overlaps], overlaps - 1, groups, len(first))
        unclear = unclear | (~with_op & (np.arange(len(first)) >= since[group]))
    return unclear


def _note(problems: dict[str, Problem], what: str, rows: NDArray[Any]) -> None:
    if len(rows):
        problems[what] = Problem(len(rows), tuple(int(r) for r in np.sort(rows)[:20]))


def _operations(
    trace: Trace,
    invoke: Int64,
    completion: Int64,
    doubtful: Bool,
    problems: dict[str, Problem],
    times: _Times,
) -> Operations:
    row = np.where(invoke >= 0, invoke, completion)
    outcome = np.full(len(row), Outcome.INFO, np.int8)
    kind = trace.kind[completion]
    outcome[(completion >= 0) & (kind == Kind.OK)] = Outcome.OK
    outcome[(completion >= 0) & (kind == Kind.FAIL)] = Outcome.FAIL

    real_time, time, known = times
    start = np.where(invoke >= 0, time[invoke], BEGINNING)
    ended = (completion >= 0) & (outcome != Outcome.INFO)
    end = np.where(ended, time[completion], NEVER)
    if known is not None:
        lacks_start = (invoke >= 0) & ~known[invoke]
        lacks_end = ended & ~known[completion]
        lost = lacks_start | lacks_end
        _note(problems, f"no {real_time.column} where other operations have one", row[lost])
        start = np.where(lacks_start, BEGINNING, start)
        end = np.where(lacks_end, NEVER, end)
        doubtful = doubtful | lost

    backwards = end < start
    _note(problems, "completion earlier than its invocation", row[backwards])
    recorded = trace.get("value")
    value = None if recorded is None else canonical(recorded)

    def from_either_end(name: str) -> Column | None:
        column = trace.get(name)
        return None if column is None else _either(column, invoke, completion)

    f = from_either_end("f")
    key = from_either_end("key")
    return Operations(
        process=trace.process[row],
        invoke=invoke,
        completion=completion,
        outcome=outcome,
        f=f,
        key=key,
        invoked=None if value is None else _take(value, invoke),
        returned=None if value is None else _take(value, completion),
        start=start,
        end=end,
        doubtful=doubtful | backwards,
        real_time=real_time,
        problems=problems,
    )


def _take(column: Column, rows: Int64) -> Column:
    """The column's values at some rows. Row -1 gives a missing value."""
    return Column(column.array[rows], column.has(rows) & (rows >= 0), column.texts)


def _either(column: Column, invoke: Int64, completion: Int64) -> Column:
    """The column's value at each invocation, or at the completion if it is missing there."""
    first = (invoke >= 0) & column.has(invoke)
    return _take(column, invoke if first.all() else np.where(first, invoke, completion))


def overlapping(trace: Trace, operations: Operations) -> Bool:
    """Shape (m,): the operations that were invoked while an earlier one of their process was open.

    O(m log m).

    Such a session has no order. That does not matter for linearizability. A call without a
    completion overlaps nothing: its client went on without a response, as it does after `info`.
    """
    process = operations.process
    completion = operations.completion
    n = len(process)
    begun = trace.seq[operations.row]  # A completion stands in for a missing invocation.
    answered = np.where(completion >= 0, trace.seq[completion], begun)
    overlaps = np.zeros(n, np.bool_)
    if advances(process, begun, np.maximum(begun, answered)):
        return overlaps

    order = order_by(process, begun)
    p = process[order]
    b = begun[order]
    a = answered[order]
    overlaps[order[1:]] = (p[1:] == p[:-1]) & (running_max_by_group(p, a)[:-1] > b[1:])
    return overlaps


def out_of_turn(trace: Trace, operations: Operations, slack: int) -> Bool:
    """Shape (m,): operations that began too early for their client, by the clock.

    They began more than `slack` before an earlier operation of their client ended.

    Only clients that never have two operations open in program order count, so the clock
    contradicts that order. A slack of -1 also finds operations that the clock leaves unordered.
    O(m log m).
    """
    n = len(operations)
    early = np.zeros(n, np.bool_)
    process = operations.process
    start = operations.start
    end = operations.end
    seq = trace.seq[operations.row]
    begun = np.where((start == BEGINNING) & (end != NEVER), end, start)
    finished = np.where((end == NEVER) | (end < begun), begun, end)
    if slack >= -1 and advances(process, seq, seq) and advances(process, begun, finished):
        return early

    order = order_by(process, seq)
    process = process[order]
    begun = begun[order]
    finished = finished[order]
    latest = running_max_by_group(process, finished)[:-1]
    is_early = (begun[1:] + slack < latest) & (begun[1:] != BEGINNING)
    early[order[1:]] = is_early & (process[1:] == process[:-1])
    if early.any():
        early &= ~isin(operations.process, operations.process[overlapping(trace, operations)])
    return early


def _times(
    trace: Trace, rows: Int64, skew_ns: int | None, order: Callable[[], HappensBefore]
) -> _Times:
    """Picks the column that orders the operations in real time.

    rows: one for each operation.
    """
    recorded = [(name, column) for name, column in rank_clocks(trace) if column.has(rows).any()]
    whole = [
        (name, c) for name, c in recorded if c.mask is None or c.mask[client_rows(trace)].all()
    ]
    if not recorded:
        source = FILE_ORDER if has_file_order(trace) else NO_ORDER
        return source, np.arange(len(trace), dtype=np.int64), None

    name, column = (whole or recorded)[0]
    known = None if whole else column.filled
    if name == "index":
        return TimeSource(name, BY_INDEX), column.array, known
    if name == "true_time_ns":
        return TimeSource(name, BY_SIMULATOR), column.array, known
    return _client_clocks(trace, unique(trace.process[rows]), skew_ns, order), column.array, known


def _client_clocks(
    trace: Trace, clients: Int64, skew_ns: int | None, order: Callable[[], HappensBefore]
) -> TimeSource:
    """Puts into words what `compare_clocks` decides about the clients."""
    clocks = compare_clocks(trace, clients, skew_ns, order)
    assumed = clocks.basis is Basis.ASSUMED
    refuted = clocks.basis is Basis.REFUTED
    domains = len(unique(Skew.declared(trace).domain[clients]))
    if refuted:
        description = "messages show that the clients' clocks differ"
    elif assumed or is_rounding(trace, clocks.declared_ns):
        description = ONE_CLOCK
    elif clocks.declared_ns is not None:
        description = f"clocks that differ by at most {duration(clocks.declared_ns)} (declared)"
    elif domains == 1 or clocks.bound_ns == 0:
        description = Statement(Assumed.REAL_TIME, "one shared clock (declared)", routine=True)
    else:
        description = f"{domains} clocks with unbounded skew (declared)"
    overridden = skew_ns not in (None, clocks.declared_ns or 0)
    source = TimeSource("time_ns", description, assumed, clocks.bound_ns, refuted, overridden)
    return replace(source, has_several_sources=are_unbounded_sources(trace, clients, skew_ns))
