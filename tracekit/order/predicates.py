"""Detects global predicates.

It decides whether some or every observation of an execution passes through a matching state.

``possibly`` holds if some consistent cut satisfies the predicate. ``definitely`` holds if every
interleaving of the execution passes through such a cut (Cooper and Marzullo, "Consistent Detection
of Global Predicates", 1991).

For conjunctions of local conditions, both are decided without enumerating cuts (Garg and Waldecker,
"Detection of Weak Unstable Predicates in Distributed Programs", 1994, and "... of Strong Unstable
...", 1996). The possible values of a total come from a minimum cut (`tracekit.order.global_states.totals`).
"""

import time
from collections.abc import Collection, Mapping
from dataclasses import replace
from typing import Any, Protocol

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Int64
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.kernels.engine import kernels
from tracekit.order.cuts import Cut
from tracekit.order.global_states.binder import Binder
from tracekit.order.global_states.conditions import Condition, Some, Sum, changes, doubt
from tracekit.order.global_states.disjuncts import Conjunction, disjuncts
from tracekit.order.global_states.expressions import UP, parse, parse_total
from tracekit.order.global_states.scope import RelevantEvents, Scope
from tracekit.order.global_states.search import Lattice
from tracekit.order.global_states.totals import Extreme, extreme, possible
from tracekit.order.happens_before import HappensBefore
from tracekit.order.physical_clocks.synchronised import synchronise
from tracekit.trace.schema import Kind
from tracekit.trace.trace import DIGITS, RECORD_KEY, parse_own_value, state_columns
from tracekit.trace.values.long_integers import exact_values

Window = tuple[Cut, Cut]
"""A lower and an upper cut. Only the cuts between them are considered."""
LIMIT = 100_000
"""The default limit on the number of cuts that are enumerated."""


class OrderedExecution(Protocol):
    """A run whose events have been ordered, such as a `tracekit.Execution`."""

    @property
    def happens_before(self) -> HappensBefore: ...


BUDGET_S = 60.0
GARG_WALDECKER = "conjunctive (Garg and Waldecker)"
MINIMUM_CUT = "totals by minimum cut (Picard)"
ALL_CUTS = "all consistent cuts (Cooper and Marzullo)"
ALL_OBSERVATIONS = "all observations (Cooper and Marzullo)"
MAX_CONJUNCTIONS = 20_000
"""The most conjunctions into which an expression may be expanded."""


@immutable
class Detection:
    """The result of `possibly` or `definitely`.

    Attributes
    ----------
    answer: None if the question is undecided, and then `reason` says why. False may have a reason
        too.
    cut: if the answer is true, a consistent cut that satisfies the expression. For `definitely`, it
        is one of a set that every observation meets, if the method finds one.
    method: how the question was decided.
    examined: the number of cuts that were enumerated.
    asynchronous: if the clocks rule the expression out, a cut that satisfies it when they are
        ignored.
    """

    answer: bool | None
    method: str
    cut: Cut | None = None
    reason: str = ""
    examined: int = 0
    asynchronous: Cut | None = None

    def states(self, also: Collection[str] = ()) -> Mapping[str, Mapping[str, Any]]:
        """The state of every process in the cut: the last recorded value of each field.

        ``event`` is the process's last event, and ``up`` is false if it is crashed. For messages,
        see `Cut.in_flight` and `Cut.undelivered`. A field without a dot in its name is left out,
        unless it is in `also`.
        """
        if self.cut is None:
            return {}
        trace = self.cut.order.trace
        order = self.cut.order
        columns = state_columns(trace)
        replaced = {
            name.removeprefix(RECORD_KEY) for name in columns if name.startswith(RECORD_KEY)
        }
        out = {}
        for p, (process, count) in enumerate(
            zip(trace.processes, self.cut.counts.tolist(), strict=True)
        ):
            rows = order.program.of_process(p)[:count]
            turns = rows[(trace.kind[rows] == Kind.CRASH) | (trace.kind[rows] == Kind.RESTART)]
            up = not len(turns) or bool(trace.kind[turns[-1]] == Kind.RESTART)
            state: dict[str, Any] = {"event": trace.event(int(rows[-1])) if count else None, UP: up}
            for stored, column in columns.items():
                name = stored.removeprefix(RECORD_KEY)
                some = np.flatnonzero(column.filled[rows])
                is_state = name in also or ("." in name and not name.endswith(DIGITS))
                if not is_state or not len(some) or stored in replaced:
                    continue
                if name != stored:
                    state[name] = parse_own_value(str(column.at(int(rows[some[-1]]))))
                elif name + DIGITS in trace:
                    (state[name],) = exact_values(trace, name, rows[some[-1:]])
                else:
                    state[name] = column.at(int(rows[some[-1]]))
            out[process] = state
        return out


def possibly(
    execution: OrderedExecution,
    expression: str,
    *,
    within: Window | None = None,
    skew_ns: int | None = None,
    limit: int = LIMIT,
    budget_s: float = BUDGET_S,
) -> Detection:
    """Whether some consistent cut satisfies the expression.

    For a conjunction, the witness is the earliest such cut.

    A disjunction of conjunctions of local conditions takes O(n), plus O(p^2) per run of true
    states. Comparisons of one total with a number take O(n) and a minimum cut. Anything else
    enumerates cuts of the events that affect the expression, which is exponential in the number of
    processes.

    Parameters
    ----------
    expression: see `tracekit.order.global_states.expressions`.
    within: consider only the cuts between these two.
    skew_ns: consider only cuts that agree with clocks that differ by at most this
        (`tracekit.order.physical_clocks.synchronised`). The clock is ``time_ns``, or for 0 ``true_time_ns`` if that
        is recorded. With None, clocks are ignored.
    limit, budget_s: how many cuts may be enumerated, and for how long, before the result is
        undecided.

    Raises
    ------
    TracekitError: TK304 for errors in the expression.
    ValueError: for an invalid window.
    """
    order = execution.happens_before
    binder = Binder(order, expression)
    condition = binder.condition(parse(expression))
    scope = Scope.of(order, within, limit, budget_s)
    detection = _add_typo_remarks(_possibly(scope, condition), binder)
    if skew_ns is None or detection.answer is False:
        return detection
    clocks = synchronise(order, skew_ns)
    if isinstance(clocks, str):
        return Detection(None, detection.method, reason=clocks, asynchronous=detection.cut)
    believed = _possibly(
        Scope.of(order, within, limit, scope.ends - time.monotonic(), clocks), condition
    )
    if believed.answer is False and detection.answer:
        excluded = f"possible only if the clocks are wrong, since {clocks.words} rule it out"
        return replace(believed, reason=excluded, asynchronous=detection.cut)
    return believed


def definitely(
    execution: OrderedExecution,
    expression: str,
    *,
    within: Window | None = None,
    skew_ns: int | None = None,
    limit: int = LIMIT,
    budget_s: float = BUDGET_S,
) -> Detection:
    """Whether every observation passes through a cut that satisfies the expression.

    See `possibly` for parameters.

    In a window, an observation leads from its smallest consistent cut to its largest. With a skew,
    only observations that agree with the clocks count.

    One conjunction of local conditions takes O(n), plus O(p^2) per run of true states. Otherwise
    the search follows every cut that does not satisfy the expression, up to the limit.
    """
    order = execution.happens_before
    binder = Binder(order, expression)
    condition = binder.condition(parse(expression))
    clocks = None if skew_ns is None else synchronise(order, skew_ns)
    if isinstance(clocks, str):
        return Detection(None, ALL_OBSERVATIONS, reason=clocks)
    scope = Scope.of(order, within, limit, budget_s, clocks)
    if scope.empty:
        return Detection(None, ALL_OBSERVATIONS, reason=EMPTY)
    if within is not None and len(_unordered(scope.high)):
        return Detection(None, ALL_OBSERVATIONS, reason=_why_order_unknown(scope.high))
    return _add_typo_remarks(_definitely(scope, condition), binder)


def _add_typo_remarks(detection: Detection, binder: Binder) -> Detection:
    """Adds a remark about string literals that no event has, since those are usually typos."""
    if detection.answer is None or not binder.unseen:
        return detection
    return replace(
        detection,
        reason="; ".join([*([detection.reason] if detection.reason else []), *binder.unseen]),
    )


def extremes(
    execution: OrderedExecution,
    total: str,
    *,
    within: Window | None = None,
    skew_ns: int | None = None,
    budget_s: float = BUDGET_S,
) -> tuple[Extreme, Extreme]:
    """A total's smallest and largest value over all consistent cuts, each with a cut that has it.

    A value is None if it is undecided, and its reason then says why. It takes O(n) and a minimum
    cut.

    Parameters
    ----------
    total: for example ``sum(shop.stock) + in_flight(shop.items)``; see
        `tracekit.order.global_states.expressions`.
    within, skew_ns: see `possibly`.
    budget_s: the time limit for the minimum cuts.

    Raises
    ------
    TracekitError: TK304 for errors in the total.
    ValueError: for an invalid window.
    """
    order = execution.happens_before
    tree = parse_total(total)
    levels, reason = Binder(order, total).total(tree)
    clocks = None if skew_ns is None else synchronise(order, skew_ns)
    scope = Scope.of(order, within, LIMIT, budget_s, None if isinstance(clocks, str) else clocks)
    if isinstance(clocks, str):
        reason = reason or clocks
    if scope.empty:
        reason = reason or EMPTY

    bounds = [
        Extreme(None, None, reason) if reason else extreme(scope, levels, largest)
        for largest in (False, True)
    ]
    for i, one in enumerate(bounds):
        if one.cut is not None and one.value is not None:
            unsure = len(_unordered(one.cut))
            bounds[i] = (
                Extreme(None, None, _why_order_unknown(one.cut))
                if unsure
                else replace(one, value=one.value + tree.constant)
            )
    return bounds[0], bounds[1]


EMPTY = Statement(Why.NOTHING_EXAMINED, "no consistent cut lies in the window")


def _possibly(scope: Scope, condition: Condition) -> Detection:
    """Decides `possibly` within a scope."""
    if scope.empty:
        return Detection(False, ALL_CUTS + scope.words, reason=EMPTY)
    conjunctions = disjuncts(condition, MAX_CONJUNCTIONS)
    if conjunctions is not None:
        return _conjunctive(scope, condition, conjunctions)
    if isinstance(condition, Some):
        return _any([_possibly(scope, part) for part in condition.parts])
    if reason := doubt(condition):
        return Detection(None, ALL_CUTS, reason=reason)
    if isinstance(condition, Sum):
        return _decide_total(scope, condition)
    return _search(scope, condition)


def _any(detections: list[Detection]) -> Detection:
    """Combines the results for the parts of a disjunction."""
    positive = [one for one in detections if one.answer]
    undecided = [one for one in detections if one.answer is None]
    best = (positive or undecided or detections)[0]
    method = "; ".join(dict.fromkeys(one.method for one in detections))
    return replace(best, method=method, examined=sum(one.examined for one in detections))


def _conjunctive(scope: Scope, condition: Condition, conjunctions: list[Conjunction]) -> Detection:
    method = GARG_WALDECKER + scope.words
    unsure: Cut | None = None
    relevant = None if scope.clocks is None else scope.relevant(changes(condition))
    if isinstance(relevant, str):
        return Detection(None, method, reason=relevant)

    for i, conjunction in enumerate(conjunctions):
        if i and time.monotonic() > scope.ends:
            return Detection(None, method, reason=_out_of_time(i, len(conjunctions)))
        if relevant is None:
            counts = _earliest(_events(scope.order), _inside(scope, conjunction))
            cut = (
                None
                if counts is None
                else scope.smallest_above(np.maximum(counts, scope.low.counts))
            )
        else:
            reduced = {p: truth[relevant.states[p]] for p, truth in conjunction.items()}
            counts = _earliest(_stepwise(relevant), reduced)
            cut = None if counts is None else relevant.cut(counts)
        if cut is not None and not len(_unordered(cut)):
            return Detection(True, method, cut)
        unsure = unsure if cut is None else cut
    if unsure is not None:
        return Detection(None, method, reason=_why_order_unknown(unsure))
    return Detection(False, method)


def _inside(scope: Scope, conjunction: Conjunction) -> Conjunction:
    """Restricts a conjunction to the states within the scope."""
    restricted = {p: truth.copy() for p, truth in conjunction.items()}
    for p, truth in restricted.items():
        truth[: scope.low.counts[p]] = False
        truth[scope.high.counts[p] + 1 :] = False
    return restricted


def _decide_total(scope: Scope, condition: Sum) -> Detection:
    """Decides a comparison of a total from its extremes if possible, and otherwise by search."""
    method = MINIMUM_CUT + scope.words
    for part in (scope, scope.sure()):
        if part.empty:
            continue
        outcome = possible(part, condition)
        if outcome.reason:
            return Detection(None, method, reason=outcome.reason)
        if outcome.cut is None:
            if outcome.value is not None:
                return _search(scope, condition)
            if part is scope:
                return Detection(False, method)
        elif not len(_unordered(outcome.cut)):
            return Detection(True, method, outcome.cut)
    return Detection(None, method, reason=_why_order_unknown(scope.high))


def _search(scope: Scope, condition: Condition) -> Detection:
    """Enumerates the consistent cuts of the relevant events."""
    method = ALL_CUTS + scope.words
    relevant = scope.relevant(changes(condition))
    if isinstance(relevant, str):
        return Detection(None, method, reason=relevant)
    lattice = Lattice(relevant, condition)
    cut, unsure = lattice.witness(lambda cut: not len(_unordered(cut)))
    if cut is not None:
        return Detection(True, method, cut, examined=lattice.examined)
    reason = lattice.why_stopped or ("" if unsure is None else _why_order_unknown(unsure))
    return Detection(None if reason else False, method, reason=reason, examined=lattice.examined)


def _definitely(scope: Scope, condition: Condition) -> Detection:
    """Decides `definitely` within a scope."""
    conjunctions = disjuncts(condition, MAX_CONJUNCTIONS)
    method = GARG_WALDECKER + scope.words
    if conjunctions == []:
        return Detection(False, method)
    if reason := doubt(condition):
        return Detection(None, method, reason=reason)

    whole = (
        not scope.low.counts.any() and scope.high == Cut.whole(scope.order) and scope.clocks is None
    )
    relevant = (
        scope.relevant(changes(condition))
        if not whole or conjunctions is None or len(conjunctions) > 1
        else None
    )

    # If one disjunct definitely holds, so does the disjunction. The converse is not true.
    for i, conjunction in enumerate(conjunctions or ()):
        if i and time.monotonic() > scope.ends:
            return Detection(None, method, reason=_out_of_time(i, len(conjunctions or ())))
        if whole:
            counts = _unavoidable(_events(scope.order), conjunction)
            cut = None if counts is None else scope.smallest_above(counts)
        elif isinstance(relevant, str) or relevant is None:
            break
        else:
            reduced = {p: truth[relevant.states[p]] for p, truth in conjunction.items()}
            counts = _unavoidable(_stepwise(relevant), reduced)
            cut = None if counts is None else relevant.cut(counts)
        if cut is not None:
            return Detection(True, method, cut)

    if isinstance(relevant, str):
        return Detection(None, method, reason=relevant)
    if conjunctions is not None and len(conjunctions) == 1:
        return _unless_doubtful(scope, Detection(False, method))
    assert relevant is not None, "made for all but a single conjunction"
    lattice = Lattice(relevant, condition)
    avoided, met = lattice.avoided()
    method = ALL_OBSERVATIONS + scope.words
    if lattice.why_stopped:
        return Detection(None, method, reason=lattice.why_stopped, examined=lattice.examined)
    if not avoided:
        return Detection(True, method, met, examined=lattice.examined)
    return _unless_doubtful(scope, Detection(False, method, examined=lattice.examined))


def _unless_doubtful(scope: Scope, no: Detection) -> Detection:
    """Makes a negative result undecided if the order of some events is unknown.

    The result's observation may then not exist.
    """
    if not len(_unordered(scope.high)):
        return no
    return replace(no, answer=None, reason=_why_order_unknown(scope.high))


def _out_of_time(done: int, total: int) -> Statement:
    return Statement(Why.BUDGET, f"time ran out after {done:,} of {total:,} conjunctions")


def _unordered(cut: Cut) -> Int64:
    """The `doubtful` rows of a cut, except the receives that `unjoined` judges more exactly."""
    rows = cut.order.unordered
    inside: Int64 = rows[cut.order.program.index[rows] < cut.counts[cut.order.trace.process[rows]]]
    return inside


def _why_order_unknown(cut: Cut) -> Statement:
    name = cut.order.trace.event(int(_unordered(cut)[0]))
    why = f"the predecessors of {len(_unordered(cut)):,} events are not known (first: {name})"
    return Statement(Why.ORDER_UNKNOWN, why)


@immutable
class _Events:
    """The order in the form that the kernels read.

    It has the events in program order, with the vector of each one's last join.
    """

    rows: NDArray[np.int64]
    starts: NDArray[np.int64]
    last_join: NDArray[np.int32]
    vectors: NDArray[np.int32]


def _events(order: HappensBefore) -> _Events:
    return _Events(order.program.rows, order.program.starts, order.last_receive, order.vectors)


def _stepwise(relevant: RelevantEvents) -> _Events:
    """The order of the relevant events, each of which has its own vector."""
    each = np.arange(len(relevant.rows))
    return _Events(each, relevant.starts, each.astype(np.int32), relevant.needs)


def _earliest(events: _Events, conjunction: Conjunction) -> NDArray[np.int64] | None:
    """The earliest state of each process that has a condition, and 0 for the others."""
    first, last, starts = _runs(events, conjunction)
    counts = np.full(len(events.starts) - 1, -1, np.int64)
    counts[list(conjunction)] = 0
    loops = kernels("order.predicates", work=len(first) + len(conjunction))
    exists = loops.earliest_cut(
        events.rows, events.starts, events.last_join, events.vectors, first, last, starts, counts
    )
    return np.maximum(counts, 0) if exists else None


def _unavoidable(events: _Events, conjunction: Conjunction) -> NDArray[np.int64] | None:
    """Like `_earliest`, for runs of true states that every observation passes through together."""
    first, last, starts = _runs(events, conjunction)
    run = np.full(len(events.starts) - 1, -1, np.int64)
    run[list(conjunction)] = 0
    loops = kernels("order.predicates", work=len(first) + len(conjunction))
    if not loops.unavoidable_runs(
        events.rows, events.starts, events.last_join, events.vectors, first, last, starts, run
    ):
        return None
    counts = np.zeros(len(run), np.int64)
    counts[run >= 0] = first[run[run >= 0]]
    return counts


def _runs(
    events: _Events, conjunction: Conjunction
) -> tuple[NDArray[np.int64], NDArray[np.int64], NDArray[np.int64]]:
    """The first and last state of each maximal run in which a condition holds.

    It also returns where each process's runs begin.
    """
    firsts = [np.empty(0, np.int64)]
    lasts = [np.empty(0, np.int64)]
    starts = [0]
    for p in range(len(events.starts) - 1):
        if p in conjunction:
            change = np.flatnonzero(np.diff(conjunction[p], prepend=False, append=False))
            firsts.append(change[::2])
            lasts.append(change[1::2] - 1)
        starts.append(starts[-1] + (len(firsts[-1]) if p in conjunction else 0))
    return np.concatenate(firsts), np.concatenate(lasts), np.array(starts, np.int64)
