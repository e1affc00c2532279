"""What is missing from the recording of the clients, and which violations stand all the same.

A violation stands in two cases:

- The part of the recording before the first gap already shows it. Missing events can only explain
  responses that came after those events could have started.
- Every recorded write has a new value, and the violation does not involve a value that nobody
  wrote. A missing write would have a new value too, so it cannot explain a stale read.

A verdict of HOLDS is in doubt only if rows were skipped that may be operations. The facts about
what is missing come from `tracekit.checks.rules.gaps`.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cached_property

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, difference, isin, max_by_group, unique
from tracekit.base.immutable import immutable_value
from tracekit.base.statements import Assumed, Statement, Why, has_code
from tracekit.base.words import listed
from tracekit.checks.consistency.history import History, history_of, transactional
from tracekit.checks.consistency.lost_lines import time_of_first_loss
from tracekit.checks.consistency.missing_starts import find_one_line_calls
from tracekit.checks.rules.gaps import Gaps, without_gaps
from tracekit.execution import Execution, Options
from tracekit.history.models import ABSENT, ANY, COMPUTED, Actions
from tracekit.history.operations import BEGINNING, NEVER, Outcome
from tracekit.results import CheckResult, Verdict, Violation
from tracekit.trace.join import first_seqs
from tracekit.trace.provenance.accounts import list_lost
from tracekit.trace.schema import Kind
from tracekit.trace.trace import SkipKind, Trace, has_several_logs
lazy from tracekit.checks.rules.check import CheckFunction

HARMLESS_FIELDS = frozenset({"lamport", "vclock", "message", "peer", "name", "source", "line"})
"""Fields that no history uses. The same goes for the fields of a domain, whose names contain a
dot."""

COMPLETE = "--complete, if the file contains every event of the run"
"""The advice for a file that has no end marker."""

NEW_VALUES = Statement(
    Assumed.NEW_VALUES,
    "unrecorded operations wrote unique values, as the recorded ones do (assumed)",
)
"""A result that lists this assumption has only violations that additional operations could not
explain."""

SELF_CONTAINED_MODELS = ("unique-ids", "bank")
"""No further call can make a wrong response of these models right."""

ALWAYS = -(2**63)
"""The start time of missing events that may have happened at any time."""

MIN_NEW_VALUES = 3
"""If events are known to be missing, so many writes must have avoided an earlier value to show that
all writes do."""

# How many unclear operations a search may treat as open, and its budget.
MAX_RELAXED = 8
RELAXED_BUDGET_S = 2.0


@immutable_value
class Doubts:
    """What is missing from the recording of the clients.

    Attributes
    ----------
    missing: each gap, with the earliest time at which its events can have happened.
    reasons: why a model cannot be said to hold even without a violation.
    began_late: whether some client's first operations are known to be missing, so that objects need
        not begin empty.
    unclosed: whether a missing end marker is among the gaps.
    """

    missing: tuple[tuple[Statement, int], ...]
    reasons: tuple[Statement, ...]
    began_late: bool
    unclosed: bool


def _matters(field: str) -> bool:
    return field not in HARMLESS_FIELDS and "." not in field


def doubts_of(execution: Execution) -> Doubts:
    """Collects the gaps that affect the clients. Use it through `execution.derive`."""
    trace = execution.trace
    time = _event_times(execution)
    gaps = execution.derive(Gaps)
    clients = {trace.processes[code]: int(code) for code in unique(execution.operations.process)}
    missing: list[tuple[Statement, int]] = []

    def first_to_end(names: Iterable[str]) -> int:
        last_times = _last_times(trace, time)
        return int(last_times[[clients[name] for name in names]].min(initial=NEVER))

    def note(what: str, since: int = ALWAYS) -> None:
        missing.append((_events_missing(what), since))

    skipped = gaps.skipped(_matters)
    if skipped and not _skipped_rows_are_halves(execution):
        missing.append((skipped, ALWAYS))
    if sampled := trace.run.marks.sampled:
        note(sampled)

    # Logs that start late, end early, or are not there at all.
    late = [name for name in gaps.late_starts if name in clients]
    if unseen := late or _first_seen_in_a_call(execution):
        note(f"the first events of {listed(unseen[:3])} are not recorded")
    if early := [name for name in gaps.early_ends if name in clients]:
        note(f"the last events of {listed(early[:3])} are not recorded", first_to_end(early))
    if absent := _absent_clients(execution):
        note(f"no events are recorded for {listed(absent[:3])}")

    # Holes in the middle of a log.
    after_gaps = _gaps_with_room(execution)
    if len(after_gaps):
        in_seq = gaps.in_seq(trace.process[after_gaps])
        assert in_seq is not None, "there are gaps"
        missing.append((in_seq, _time_of_first_gap(execution, after_gaps, time)))
    if gaps.in_transport:
        first_loss = time_of_first_loss(trace, time)
        missing.append((gaps.in_transport, ALWAYS if first_loss is None else first_loss))

    unclosed = _unclosed_log(execution)
    if unclosed:
        missing.append((unclosed, first_to_end(clients)))
    missing += _unrecorded_sends(execution, time)

    reasons = (skipped.belonging_to("operations"),) if skipped else ()
    began_late = any(first_seqs(trace)[name] != 1 for name in late[:3])
    return Doubts(tuple(missing), reasons, began_late, bool(unclosed))


def _events_missing(sentence: str) -> Statement:
    return Statement(Why.EVENTS_MISSING, sentence)


def _event_times(execution: Execution) -> Int64:
    """Shape (n,): the time of every event, from the column that orders the history."""
    column = execution.operations.real_time.column
    times = None if column is None else execution.trace.get(column)
    if times is None:
        return np.arange(len(execution.trace))
    return times.array if times.mask is None else np.where(times.mask, times.array, ALWAYS)


def _last_times(trace: Trace, time: Int64) -> Int64:
    """Shape (processes,): the time of each process's last event."""
    return max_by_group(trace.process, time, len(trace.processes), ALWAYS)


def _skipped_rows_are_halves(execution: Execution) -> bool:
    """Whether each skipped row is accounted for by an incomplete operation.

    Such an operation lacks its invocation or its completion.
    """
    trace = execution.trace
    operations = execution.operations
    if _skips_fields(trace) or not (operations.invoke >= 0).any():
        return False
    if trace.outline:  # A part has only some of the operations, but counts all skipped rows.
        return False

    shapes = list_lost(trace.accounts)
    skipped = max(
        trace.set_aside.count_of(SkipKind.UNREADABLE), sum(shape.count for shape in shapes)
    )
    order = execution.program_order
    halves = (operations.invoke < 0) | (operations.completion < 0)
    halves &= ~find_one_line_calls(execution)
    rows = operations.row[halves]
    process = operations.process[halves]

    # A log may begin or end in the middle of a call without having lost a line.
    inner = (order.index[rows] > 0) & (
        order.starts[process] + order.index[rows] + 1 < order.starts[process + 1]
    )
    return skipped == np.count_nonzero(inner)


def _skips_fields(trace: Trace) -> bool:
    return any(entry.field is not None and _matters(entry.field) for entry in trace.set_aside.first)


def _first_seen_in_a_call(execution: Execution) -> list[str]:
    """The clients whose first recorded operation lacks its invocation, unlike their later ones."""
    trace = execution.trace
    operations = execution.operations
    headless = np.flatnonzero((operations.invoke < 0) & ~find_one_line_calls(execution))
    if not len(headless):
        return []
    _, first = np.unique(operations.process, return_index=True)
    late = operations.process[first[isin(first, headless)]]
    names = [
        trace.processes[code]
        for code in late[isin(late, operations.process[operations.invoke >= 0])]
    ]
    return [name for name in names if name not in execution.derive(Gaps).declared_starts]


def _gaps_with_room(execution: Execution) -> Int64:
    """The clients' rows that follow a gap in `seq` which can hide an operation.

    A single missing event cannot, if the client was in the middle of a call.
    """
    trace = execution.trace
    operations = execution.operations
    order = execution.program_order
    rows = execution.derive(Gaps).rows_after_gap
    rows = rows[isin(trace.process[rows], operations.process)]
    if not len(rows) or not (operations.invoke >= 0).any():
        return rows

    process = trace.process[rows]
    position = order.starts[process] + order.index[rows]
    previous_row = order.rows[position - 1]
    misses_one = (order.index[rows] > 0) & (trace.seq[rows] - trace.seq[previous_row] == 2)

    # Find the nearest invocation or response on each side of the gap.
    is_call_event = trace.is_kind(Kind.INVOKE, Kind.OK, Kind.FAIL, Kind.INFO)
    calls = np.flatnonzero(is_call_event[order.rows])
    following = np.searchsorted(calls, position)
    before = order.rows[calls.take(following - 1, mode="clip")]
    after = order.rows[calls.take(following, mode="clip")]
    has_before = (following > 0) & (trace.process[before] == process)
    has_after = (following < len(calls)) & (trace.process[after] == process)

    call_was_open = has_before & (trace.kind[before] == Kind.INVOKE)
    responses_without_invocation = operations.completion[operations.invoke < 0]
    call_ends_next = has_after & isin(after, responses_without_invocation)
    is_harmless = misses_one & (call_was_open | call_ends_next)
    with_room: Int64 = rows[~is_harmless]
    return with_room


def _time_of_first_gap(execution: Execution, rows: Int64, time: Int64) -> int:
    """The earliest possible time of an event that is left out of `seq` before one of these rows."""
    order = execution.program_order
    before = order.rows[
        np.maximum(order.starts[execution.trace.process[rows]] + order.index[rows] - 1, 0)
    ]
    # A coarse clock may give both events the same time.
    since = np.minimum(time[before], time[rows] - 1)
    return int(np.where(order.index[rows] > 0, since, ALWAYS).min())


def _unclosed_log(execution: Execution) -> Statement | None:
    """Says if a client may have gone on after its last line, as its own log lacks the end marker.

    One file without times is no such log: its lines are taken to be in the order of their events.
    """
    trace = execution.trace
    gaps = execution.derive(Gaps)
    clients = {trace.processes[code] for code in unique(execution.operations.process)}
    unclosed = clients - trace.closed
    if gaps.marked_complete or not unclosed:
        return None
    if has_several_logs(trace):
        return _events_missing(f"the log of {min(unclosed)} is not marked complete")
    real_time = execution.operations.real_time
    by_lines = real_time.column is None and not real_time.is_unknown
    return None if by_lines and not trace.is_kind(Kind.RECEIVE).any() else gaps.cut_file


def _unrecorded_sends(execution: Execution, time: Int64) -> Iterator[tuple[Statement, int]]:
    """The gap that shows if others received a message which is missing from a client's log."""
    trace = execution.trace
    peer = execution.trace.get("peer")
    if peer is None or peer.texts is None or not trace.is_kind(Kind.RECEIVE).any():
        return
    messages = execution.messages
    whole = execution.derive(Gaps).declared_whole
    clients = {
        trace.processes[code]: code for code in unique(execution.operations.process).tolist()
    }
    codes = [-1 if name in whole else clients.get(name, -1) for name in peer.texts.to_pylist()]
    rows = concat(messages.orphans, messages.nameless[1])
    sender = np.array([*codes, -1])[np.where(peer.filled[rows], peer.array[rows], -1)]
    rows = rows[sender >= 0]
    sender = sender[sender >= 0]
    if not len(rows):
        return

    ended = _last_times(trace, time)[sender]
    later = time[rows] > ended

    # A client that logs no sends at all lacks only those messages that come after its last event.
    lost = np.where(
        isin(sender, trace.process[trace.is_kind(Kind.SEND)]), isin(rows, messages.orphans), later
    )
    if lost.any():
        first = int(lost.argmax())
        who = trace.processes[sender[first]]
        receive = trace.event(int(rows[first]))
        sentence = f"the log of {who} lacks the send of the message received at {receive}"
        yield _events_missing(sentence), int(np.where(later, ended, ALWAYS)[lost].min())


def _absent_clients(execution: Execution) -> list[str]:
    """Processes that have no event and may have changed the objects.

    A process that a client talks to is a server and does not count. For registers, an absent client
    matters only if some read returned a value that no recorded client wrote.
    """
    trace = execution.trace
    absent = execution.derive(Gaps).absent_processes
    if absent and (peer := trace.get("peer")) is not None and peer.texts is not None:
        asked = isin(trace.process, execution.operations.process) & peer.filled
        absent -= {peer.text(code) for code in unique(peer.array[asked])}
    if not absent:
        return []

    history = execution.derive(history_of)
    if history.choice is None or transactional(execution) or history.actions.calls is not None:
        return sorted(absent)

    # The objects are registers. Each pair of a key and a value gets one code.
    actions = history.actions
    key_code = history.keys[0][actions.operation] * len(actions.values)
    needs_write = (actions.equals != ANY) & (actions.equals != actions.initial)
    read = (key_code + actions.equals)[needs_write & (actions.end != NEVER)]
    written = (key_code + actions.effect)[actions.effect >= 0]
    return sorted(absent) if len(difference(read, written)) else []


def _prefix_before_gaps(execution: Execution, since: int) -> Trace | None:
    """The part of the trace before the first gap; None if the times do not identify that part."""
    trace = execution.trace
    time = _event_times(execution)
    skew = execution.derive(history_of).skew
    if (
        since == ALWAYS
        or skew is None
        or (transactional(execution) and (execution.operations.invoke < 0).all())
    ):
        return None
    kept = time <= since - skew
    if len(unique(trace.process[time == since])) > 1:
        # A missing event may have preceded another client's event with the same timestamp.
        kept &= time < since
    return without_gaps(trace.select(kept))


def _writes_new_values(history: History) -> bool:
    """Whether the objects are registers, and every write stores a new value.

    No write may repeat a value of its key or restore the initial one.
    """
    actions = history.actions
    if (
        history.choice is None
        or actions.calls is not None
        or _skips_fields(history.execution.trace)
    ):
        return False

    writes = actions.effect != ANY
    pairs = (
        history.keys[0][actions.operation[writes]] * len(actions.values) + actions.effect[writes]
    )
    if (
        len(unique(pairs)) < len(pairs)
        or isin(actions.effect, [COMPUTED, ABSENT, actions.initial]).any()
    ):
        return False

    # Each write after the first, of its key or of the whole run, was a chance to repeat a value.
    if len(unique(actions.effect[writes])) == len(pairs):
        groups = 1
    else:
        groups = len(unique(pairs // len(actions.values)))
    doubts = history.execution.derive(doubts_of)
    return len(pairs) - groups >= MIN_NEW_VALUES or (doubts.unclosed and len(doubts.missing) == 1)


class _WithUnknownWrites(History):
    """A history of registers without the responses that a missing write could explain.

    That write would be an unrecorded one of a new value.
    """

    @cached_property
    def actions(self) -> Actions:
        """What each operation does, but expecting only values that recorded ones tried to write."""
        a = History(self.execution, self.choice, self.undeclared).actions
        key = self.keys[0]
        assert a.given is not None, "registers are guarded assignments"
        known = isin(
            key[a.operation] * len(a.values) + a.equals,
            (key * len(a.values) + a.given)[a.given > ABSENT],
        )

        # A line that could not be read may be a delete.
        if not self.execution.derive(Gaps).skipped(_matters):
            known |= (a.equals == a.initial) | (a.or_equals == a.initial)
        kept = known | (a.effect != ANY)
        guards = {
            name: np.where(known, getattr(a, name), ANY)[kept] for name in ("equals", "or_equals")
        }
        others = {
            name: getattr(a, name)[kept]
            for name in ("operation", "effect", "argument", "start", "end")
        }
        return replace(a, differs=np.full(kept.sum(), ANY), lost=a.lost[:0], **guards, **others)


def with_open(execution: Execution, unclear: Bool) -> Execution:
    """The same run, in which some operations may have taken effect at any time or never."""
    operations = execution.operations
    relaxed = execution.assuming(doubts_of, lambda _: execution.derive(doubts_of))
    relaxed.operations = replace(
        operations,
        outcome=np.where(unclear, Outcome.INFO, operations.outcome).astype(np.int8),
        start=np.where(unclear, BEGINNING, operations.start),
        end=np.where(unclear, NEVER, operations.end),
        doubtful=operations.doubtful & ~unclear,
    )
    return relaxed


def _certain_anywhere(
    execution: Execution, options: Options, judge: CheckFunction
) -> CheckResult | None:
    """The result without whatever is unclear and could be explained by missing operations.

    It is None if that cannot be determined.
    """
    history = execution.derive(history_of)
    unclear = execution.operations.doubtful
    if transactional(execution) or history.choice is None:
        return None
    if unclear.any():
        options = replace(options, budget_s=min(options.budget_s, RELAXED_BUDGET_S))
    new_values = _writes_new_values(history)
    if not execution.derive(doubts_of).missing and not len(history.actions.lost):
        few = new_values or np.count_nonzero(unclear) <= MAX_RELAXED
        return judge(with_open(execution, unclear), options) if few else None
    if not new_values:
        return None
    relaxed = with_open(execution, unclear).assuming(
        history_of, lambda copy: _WithUnknownWrites(copy, history.choice, history.undeclared)
    )
    result = judge(relaxed, options)
    return replace(result, rests_on=(*result.rests_on, NEW_VALUES))


def _certain_before_gaps(
    execution: Execution, options: Options, result: CheckResult, judge: CheckFunction
) -> CheckResult | None:
    """The result for the recording before the first gap, if the times identify that part."""
    whole = _prefix_before_gaps(
        execution, min(since for _, since in execution.derive(doubts_of).missing)
    )
    if whole is None:
        return None
    certain = judge(Execution(whole, execution.options), options)
    if transactional(execution) or (execution.operations.invoke < 0).any():
        # A write may be logged after a read of its value. Cutting between the two would create a
        # violation.
        known = {(v.anomaly, v.events[-1].event) for v in result.violations}
        certain = only(
            certain, [v for v in certain.violations if (v.anomaly, v.events[-1].event) in known]
        )
    if execution.operations.real_time.has_several_sources:
        # With other offsets, calls after the cut may matter, so keep the whole run's witnesses.
        culprits = {violation.culprit for violation in certain.violations}
        return only(result, [one for one in result.violations if one.culprit in culprits])
    return certain


def _certain_by_kind(execution: Execution, result: CheckResult) -> CheckResult | None:
    """The violations that no missing call of the recorded kinds could explain.

    This is for objects other than registers.
    """
    history = execution.derive(history_of)
    if (
        transactional(execution)
        or (calls := history.actions.calls) is None
        or _skips_fields(execution.trace)
    ):
        return None
    if history.model.name in SELF_CONTAINED_MODELS:
        return result

    inserting = isin(
        calls.function,
        [n for n, f in enumerate(calls.functions) if f in ("enqueue", "push", "insert")],
    )
    if history.model.name == "set" and "remove" not in calls.functions:
        return only(result, [v for v in result.violations if v.anomaly == "lost-elements"])
    if (
        len(unique(calls.given[inserting])) < np.count_nonzero(inserting)
        or "nack" in calls.functions
    ):
        return None
    kept = [v for v in result.violations if v.anomaly in ("removed-twice", "seen-after-removal")]
    return replace(only(result, kept), rests_on=(*result.rests_on, NEW_VALUES))


def only(result: CheckResult, kept: Sequence[Violation]) -> CheckResult:
    """The result with only the given violations."""
    same = len(kept) == len(result.violations)
    return result if same else replace(result, violations=tuple(kept), violations_total=len(kept))


def allow_for_gaps(
    execution: Execution, options: Options, result: CheckResult, judge: CheckFunction
) -> CheckResult:
    """Removes the violations that missing events may explain.

    It also finds those that unclear operations hide.
    """
    doubts = execution.derive(doubts_of)
    if (
        result.violations_total
        and doubts.missing
        and not has_code(result.rests_on, Assumed.NEW_VALUES)
    ):
        certain = _certain_before_gaps(execution, options, result, judge)
        if certain is None or not certain.violations_total:
            certain = _certain_by_kind(execution, result)
        if certain is None:
            certain = _certain_anywhere(execution, options, judge)
        if certain is not None and certain.violations_total:
            return replace(certain, examined=result.examined)
        return excuse_violations(result, doubts)
    if result.verdict is Verdict.UNKNOWN and _has_unclear_operations(execution):
        certain = _certain_anywhere(execution, options, judge)
        if certain is not None and certain.violations_total:
            return replace(certain, examined=result.examined, remark=result.remark)
    if result.verdict is Verdict.NOT_APPLICABLE or not doubts.reasons:
        return result
    return replace(result, certificate=None, reasons=(*result.reasons, *doubts.reasons))


def _has_unclear_operations(execution: Execution) -> bool:
    if transactional(execution) or (execution.operations.invoke < 0).all():
        return False
    return (
        bool(execution.operations.doubtful.any())
        or len(execution.derive(history_of).actions.lost) > 0
    )


def excuse_violations(result: CheckResult, doubts: Doubts) -> CheckResult:
    """Makes the result UNKNOWN, and its first violation a suspect."""
    why = listed([what for what, _ in doubts.missing])
    excuse = doubts.missing[0][0].reworded(why).as_caveat()
    excused = suspend(result, excuse, (COMPLETE,) if doubts.unclosed else ())
    return replace(excused, reasons=(*excused.reasons, *doubts.reasons))


def suspend(result: CheckResult, excuse: Statement, steps: tuple[str, ...]) -> CheckResult:
    """Withdraws the violations, and gives the first one and its excuse as the reason."""
    shown = result.violations[0].summary if result.violations else "It is violated as recorded."
    facts = {name: fact for name, fact in result.facts.items() if name != "violated_keys"}
    return replace(
        result,
        violations=(),
        violations_total=0,
        reasons=(*result.reasons, excuse.after_finding(shown)),
        facts=facts,
        tried=(*result.tried, *steps),
        suspected=result.violations[:1],
    )
