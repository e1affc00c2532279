"""What a register's history may forget, so that a busy key or growing log can be judged in windows.

A *fence* is a write that has finished before anything that is still open or yet to come. It hides
the past::

    w(1) ----  r(1) ----            fence w(3) ----              r(?) ----
         w(2) ------                                  r(3) ----

With distinct values, a value is forgotten once all its operations ended before the fence began
(Gibbons & Korach, 1997, compare values pair by pair, and whatever conflicts with it later also
conflicts with the fence). With repeated values or compare-and-set, the fence must overlap no other
operation, and everything before it is forgotten.

An update whose outcome is unknown may take effect at any later time, but only once. It stays as it
is if nothing that is forgotten can have needed it, and is *spare* if something may have.

Fences go by the recorded times, which is enough for a pass. But if the logs' clocks differ, the
write that a read saw may be forgotten or yet to come, however much is kept. A violation then counts
only if it stands whichever calls the window lacks, and that takes distinct values.
"""

import numpy as np

from tracekit.analysis.parts.splitter import Carry, Forgotten, Window, last_of_each
from tracekit.base.arrays import (
    Bool,
    Int64,
    combine_codes,
    concat,
    factorize,
    isin,
    max_by_group,
    order_by,
    unique,
)
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.checks.consistency.history import History, history_of
from tracekit.execution import Execution, Options
from tracekit.history.models import ANY, COMPUTED, Actions
from tracekit.history.operations import BEGINNING, NEVER, Operations, Outcome, client_rows
from tracekit.order.physical_clocks.clock_sources import are_uptimes
from tracekit.order.physical_clocks.shared_clock import are_unbounded_sources
from tracekit.order.precedence.real_time import ordering_clock
from tracekit.trace.trace import Trace

NO_FENCE = BEGINNING
AFTER_UNKNOWN = 8
"""An update whose outcome is unknown usually takes effect soon. So many operations lie between it
and a fence."""
OPERATIONS = Forgotten("the operations that overlap it")
UPTIMES = Statement(
    Why.CLOCKS_DIFFER,
    "the times are not dates, so each log may count from its own start (--skew 0 declares one clock)",
    excusable=False,
)


def carry_registers(window: Window) -> Carry:
    """Keeps the operations that no fence hides. O(m log m)."""
    history = window.execution.derive(history_of)
    trace = window.execution.trace
    operations = history.operations
    if (
        not len(operations)
        or history.choice is None
        or history.skew is None
        or history.actions.calls is not None
    ):
        return Carry(client_rows(trace))

    actions = history.actions
    clock = trace.get(operations.real_time.column or "")
    time = np.arange(len(trace)) if clock is None else clock.array
    horizon = max(1, int(np.count_nonzero(window.recent)))
    recent = np.arange(len(trace)) >= len(trace) - horizon

    # A write that is yet to be listed may explain a response, if clocks differ or the rows are only
    # nearly in order.
    is_fresh = time > time.max() - history.skew
    if not window.is_live:
        is_fresh |= recent
    pending = operations.completion < 0
    abandoned = pending & ~window.new[operations.row] & ~recent[operations.row]
    unsettled = (pending & ~abandoned) | (~pending & is_fresh[operations.completion])

    # A key's fence must end before the recent rows, and before its unsettled operations begin.
    key, key_names = history.keys
    limit = np.full(len(key_names), time[recent].min())
    np.minimum.at(limit, key[unsettled], operations.start[unsettled])
    past = _past(history, limit)
    is_before_fence = operations.start < past.fence[key]

    keep = ~is_before_fence
    keep[actions.operation] = ~past.forgotten
    keep[concat(actions.malformed, actions.lost)] = True
    keep |= pending | operations.doubtful | recent[operations.row] | recent[operations.completion]

    spare = abandoned & is_before_fence
    spare[actions.operation[past.maybe_needed]] = True

    has_uptimes = has_offsets(trace.whole, window.execution.options) and are_uptimes(trace)
    late = _listed_late(window, operations, time, horizon)
    return Carry(
        keep=_rows_of(window, operations, keep) | recent,
        open=is_fresh,
        touches={OPERATIONS: _rows_of(window, operations, late) | _answers_given_up(window)},
        spare=_rows_of(window, operations, spare),
        retract={"*": None} if late.any() else {},
        doubts={"*": UPTIMES} if has_uptimes else {},
    )


def has_offsets(sample: Trace, options: Options) -> bool:
    """Whether the times that order a run's calls may be offset by amounts that nobody declared."""
    if not sample.run.sources or ordering_clock(sample) != "time_ns":
        return False
    clients = unique(sample.process[client_rows(sample)])
    return are_unbounded_sources(sample, clients, options.skew_ns)


def repeats_values(run: Execution) -> bool:
    """Whether two updates store the same value in a register."""
    history = run.derive(history_of)
    actions = history.actions
    stored = combine_codes(history.keys[0][actions.operation], actions.effect)[actions.effect >= 0]
    return len(unique(stored)) < len(stored)


def _rows_of(window: Window, operations: Operations, chosen: Bool) -> Bool:
    """Marks the invocations and the responses of some operations."""
    rows = np.zeros(len(window.new) + 1, np.bool_)  # A missing half is -1, which is the extra cell.
    rows[operations.invoke[chosen]] = True
    rows[operations.completion[chosen]] = True
    return rows[:-1]


def _listed_late(window: Window, operations: Operations, time: Int64, horizon: int) -> Bool:
    """Which operations are listed long after their time.

    They may lie before a fence, and may explain an earlier violation.
    """
    old_times = time[~window.new]
    earliest_expected = old_times[-horizon:].min() if len(old_times) else BEGINNING
    late: Bool = window.new[operations.row] & (time[operations.row] < earliest_expected)
    if window.forgot or len(old_times):
        # A call without an invocation may have begun at any earlier time.
        late |= window.new[operations.row] & (operations.invoke < 0)
    return late


def _answers_given_up(window: Window) -> Bool:
    """The new responses to calls that an earlier window has taken for unanswered."""
    operations = window.execution.operations
    answers = np.zeros(len(window.new), np.bool_)
    late = (
        (operations.invoke >= 0)
        & window.spare[operations.invoke]
        & (operations.outcome != Outcome.INFO)
    )
    answers[operations.completion[late]] = True
    return answers & window.new


@immutable
class _Past:
    """What the fences hide.

    Attributes
    ----------
    fence: shape (keys,): when each key's fence began, or `NO_FENCE`.
    forgotten, maybe_needed: for each of the actions, whether it is dropped, and whether it is
        spare.
    """

    fence: Int64
    forgotten: Bool
    maybe_needed: Bool


def _past(history: History, limit: Int64) -> _Past:
    """limit: shape (keys,): a fence must have ended before this time."""
    actions = history.actions
    skew = history.skew or 0
    keys = len(limit)
    key = history.keys[0][actions.operation]
    known = actions.end != NEVER
    end = np.where(known, actions.end + skew * known, NEVER)
    values, code = factorize(combine_codes(np.tile(key, 2), concat(actions.effect, actions.equals)))
    stored, expected = np.split(code, 2)
    updates = actions.effect != ANY
    blind = (actions.effect >= 0) & (actions.equals == ANY) & (actions.differs == ANY)
    writers = np.bincount(stored[updates], minlength=len(values))
    is_only_writer = (writers[stored] == 1) & (actions.effect != actions.initial)
    is_plain = np.where(
        updates, blind & is_only_writer, (actions.differs == ANY) & (actions.or_equals == ANY)
    )
    distinct = (np.bincount(key[~is_plain], minlength=keys) == 0)[key]
    can_fence = (
        blind & (history.operations.outcome[actions.operation] == Outcome.OK) & (end < limit[key])
    )
    can_fence &= distinct if distinct.all() else distinct | _overlaps_nothing(history, key, end)
    fence = max_by_group(key[can_fence], actions.start[can_fence], keys, NO_FENCE)

    value = np.where(updates, stored, expected)
    last_use = max_by_group(value[known], end[known], len(values), NO_FENCE)
    forgotten = known & (np.where(distinct, last_use[value], end) < fence[key])
    unknown = ~known & (actions.start < fence[key])
    was_seen = isin(stored, expected[forgotten & (actions.equals != ANY)])
    took_effect = unknown & was_seen & is_only_writer & blind
    return _Past(
        fence,
        forgotten | took_effect,
        unknown & ~took_effect & _may_be_needed(actions, key, stored, expected, forgotten, unknown),
    )


def _may_be_needed(
    a: Actions, key: Int64, stored: Int64, expected: Int64, forgotten: Bool, unknown: Bool
) -> Bool:
    """Which updates may explain a forgotten operation.

    They may do so directly, or through another update whose outcome is unknown.
    """
    is_vague = (a.differs != ANY) | (a.or_equals != ANY) | (a.effect == COMPUTED)
    vague_keys = key[(forgotten | unknown) & is_vague]
    return isin(stored, expected[(forgotten | unknown) & (a.equals != ANY)]) | isin(key, vague_keys)


def _overlaps_nothing(history: History, key: Int64, end: Int64) -> Bool:
    """Which actions are concurrent with no other action on their key.

    Unknown updates that began long before do not count.
    """
    actions = history.actions
    order = order_by(key, actions.start)
    key = key[order]
    start = actions.start[order]
    end = end[order]
    position = np.arange(len(order))
    last = np.flatnonzero(last_of_each(np.ones(len(order), np.bool_), key))[factorize(key)[1]]
    end = np.where(end == NEVER, start[np.minimum(position + AFTER_UNKNOWN, last)], end)
    times, rank = np.unique(concat(start, end), return_inverse=True)
    begins, ends = np.split(np.tile(key, 2) * len(times) + rank, 2)
    alone = np.empty(len(order), np.bool_)
    alone[order] = (concat(-1, np.maximum.accumulate(ends)[:-1]) < begins) & (
        ends < concat(begins[1:], NEVER)
    )
    return alone
