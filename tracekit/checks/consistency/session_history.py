"""Each client's reads and writes in program order, and how findings about them become a result."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import KW_ONLY, field, replace
from functools import partial
from graphlib import CycleError, TopologicalSorter
from typing import Any

import numpy as np

from tracekit.base.arrays import Int32, Int64, concat, factorize, isin, order_by
from tracekit.base.immutable import immutable
from tracekit.base.statements import Link, Statement, Why, code_of
from tracekit.base.words import count, listed
from tracekit.checks.consistency.examined import nothing_examined, why_no_response
from tracekit.checks.consistency.history import LATER, History, Tie, history_of, transactional
from tracekit.checks.consistency.initial import (
    FirstReads,
    assumed_empty,
    empty_or_first_read,
    first_reads,
)
from tracekit.checks.consistency.linearizability.readings import ONLY_READS
from tracekit.checks.consistency.subhistories import Subhistories, first_update_times, split_by_key
from tracekit.execution import Execution, Options
from tracekit.history.models import ABSENT, choose
from tracekit.history.operations import Outcome
from tracekit.history.sessions import (
    AMBIGUOUS,
    INITIAL,
    MEMORIES,
    READS,
    UNWRITTEN,
    Sessions,
    sessions_of,
)
from tracekit.results import CheckResult, Violation
from tracekit.trace.provenance.guesses import Guess
from tracekit.trace.schema import Kind

MAX_LISTED = 20
"""How many operations or replicas a violation lists."""

DISTINCT = "write unique values, which makes the check decidable"
"""The advice when it stays unclear which writes the reads saw."""
RETRY = "have clients retry or read back operations that got no response"

CAUSES = (Link.PROGRAM_ORDER, Link.READS_FROM, Link.MESSAGE)


def applies(execution: Execution) -> bool:
    """Whether clients recorded reads and writes, and no model gives them another meaning."""
    return execution.derive(_has_reads_and_writes)


def _has_reads_and_writes(execution: Execution) -> bool:
    f = execution.trace.get("f")
    if (
        f is None
        or f.texts is None
        or not (execution.trace.is_kind(Kind.INVOKE, Kind.OK) & f.filled).any()
    ):
        return False
    texts = set(f.texts.to_pylist())
    if not texts & READS or not (texts & {"write", "put", "cas", "setnx"} or texts <= READS):
        return False
    if execution.model_name is not None:
        return execution.model_name in MEMORIES
    choice = choose(execution.operations, None, None)
    return choice is None or choice.model.name in MEMORIES


def why_not(execution: Execution) -> str:
    """Why a check of sessions does not apply to a run that has operations."""
    if not len(execution.operations) or transactional(execution):
        return ""
    if applies(execution):
        return why_no_order(execution.derive(session_history))
    called = sorted(execution.operations.functions)
    model = execution.derive(history_of).model.name
    if model not in MEMORIES:
        return f"it checks reads and writes of registers, but the model of this run is {model}"
    if not called:
        return ""
    return f"it needs both reads and writes, but the clients called only {listed(called[:6])}"


def why_no_order(history: SessionHistory) -> str:
    """Why the sessions have no order; empty if they have one."""
    overlapping = history.sessions.overlapping
    if not len(overlapping):
        return ""
    first = history.event(overlapping[0])
    return (
        f"{count(len(overlapping), 'operation')} started while the same client had another one "
        f"pending (first: {first})"
    )


@immutable
class SessionHistory(History):
    """The operations of an execution, grouped into sessions.

    Attributes
    ----------
    ambiguity: set if some reads could have seen several writes.
    unjudged: set if some operations are neither reads nor writes.
    beginning: set if nothing says where the values that were read come from.
    assumes: the guess about the initial values.
    first: the reads that speak against an empty start, if there may be any.
    """

    _: KW_ONLY
    sessions: Sessions
    ambiguity: Statement | None
    unjudged: Statement | None
    beginning: Statement | None
    assumes: tuple[Guess, ...]
    first: FirstReads | None

    def tied(
        self,
        anomaly: str,
        summary: str,
        ties: Iterable[Tie],
        facts: Mapping[str, Any],
        culprit: int | None = None,
    ) -> Violation:
        """Builds a violation from the edges between its operations.

        The default culprit is the last read. Clocks and files may put an effect before its cause, so
        the edges decide the order where they can.
        """
        plain = [(int(one), int(other), reason) for one, other, reason in ties]
        shown = dict.fromkeys(operation for one, other, _ in plain for operation in (one, other))
        if culprit is None:
            in_order = _put_causes_first(sorted(shown, key=self.operations.completion.item), plain)
            reads = [operation for operation in in_order if self.call(operation) == "read"]
            culprit = (reads or in_order)[-1]

        violation = self.violation(
            anomaly, summary, culprit, [o for o in shown if o != culprit], plain, facts
        )
        violation = _tell_in_causal_order(violation)
        picture = {
            "picture": "causality",
            "operations": [
                {"event": event.event, "text": event.text} for event in violation.events
            ],
            "ties": [
                {"from": edge.start, "to": edge.end, "reason": edge.reason}
                for edge in violation.edges
            ],
        }
        return replace(violation, moment=picture)

    def detach(self) -> SessionHistory:
        """Returns this history in a copy of its execution that derives everything else from it."""
        copy = self.execution.assuming(session_history, lambda copy: replace(self, execution=copy))
        return copy.derive(session_history)

    def with_sources(self, source: Int32) -> SessionHistory:
        """Returns the history in which the reads saw these writes."""
        sessions = replace(self.sessions, source=source)
        return replace(self, sessions=sessions, ambiguity=None).detach()

    def thin_air(self) -> Int64:
        """Reads of a value that nobody wrote, in file order."""
        reads = self.sessions.operation[self.sessions.source == UNWRITTEN].astype(np.int64)
        ordered: Int64 = reads[order_by(self.operations.completion[reads])]
        return ordered


def session_history(
    execution: Execution, unread: Int64 | None = None, happened: Int64 | None = None
) -> SessionHistory:
    """Builds the sessions. Use it through `execution.derive`. O(m log m).

    Raises what `history_of` raises.

    unread, happened: see `sessions_of`.
    """
    history = execution.derive(history_of)
    operations = execution.operations
    subhistories = split_by_key(history)
    build_sessions = partial(
        sessions_of, execution.trace, operations, subhistories.actions, happened=happened
    )

    initial = subhistories.initial
    assumes = assumed_empty(history.choice_or_default)
    sessions = build_sessions(initial, unread=unread)
    why_late = None
    first = None
    if history.choice_or_default.initial is None and _may_be_initial(subhistories, sessions):
        # Sessions are often listed one after another, so line order says nothing about them.
        first = first_reads(subhistories, by_clock=operations.real_time.column is not None)
        is_unwritten = (first.values != ABSENT) & ~first.written
        if is_unwritten.any():
            initial = np.where(is_unwritten, first.values, ABSENT)
            assumes = (first.guess(is_unwritten),)
            sessions = build_sessions(initial, unread=unread)
        if (sessions.source == UNWRITTEN).any() and history.only_read:
            why_late = ONLY_READS
            sessions = build_sessions(initial, began_late=True)

    unjudged = _describe_unclear(history, sessions)
    ambiguity = _ambiguity(history, sessions)
    return SessionHistory(
        execution=execution,
        choice=history.choice,
        undeclared=history.undeclared,
        sessions=sessions,
        ambiguity=ambiguity,
        unjudged=unjudged,
        beginning=why_late,
        assumes=assumes,
        first=first,
    )


def _describe_unclear(history: History, sessions: Sessions) -> Statement | None:
    """Says which operations are neither reads nor writes, if there are any."""
    total = len(sessions.unclear)
    if not total:
        return None
    meaning = "reads or writes" if total > 1 else "a read or a write"
    first = history.event(sessions.unclear[0])
    keys = f"{int(sessions.unclear_keys.sum())} of {len(sessions.names)} keys"
    return Statement(
        Why.UNSUPPORTED,
        f"{count(total, 'operation')} cannot be interpreted as {meaning} (first: {first}), "
        f"so reads of {keys} are not checked",
    )


def reads_of_initial_values(history: SessionHistory) -> Int64:
    """The reads that may have seen an undeclared initial value that the run also writes."""
    first = history.first
    sessions = history.sessions
    if first is None or not first.written.any():
        return np.empty(0, np.int64)
    initial = (
        ~sessions.write
        & first.written[sessions.key]
        & (sessions.value == first.values[sessions.key])
    )
    # A client that has written a key, or seen another value, does not go back to its initial value.
    own = factorize(sessions.session.astype(np.int64) * len(sessions.names) + sessions.key)[1]
    moved_on = np.full(len(sessions), len(sessions))
    others = np.flatnonzero(~initial)
    moved_on[own[others[::-1]]] = others[::-1]
    guards = sessions.guards
    key = sessions.key[guards.write]
    expects_initial = first.written[key] & (guards.value == first.values[key])
    reads = concat(np.flatnonzero(initial), guards.write[expects_initial])
    operations: Int64 = sessions.operation[reads[reads <= moved_on[own[reads]]]].astype(np.int64)
    return operations


def _may_be_initial(subhistories: Subhistories, sessions: Sessions) -> bool:
    """Whether some read returned a value that may not have been written yet. O(n)."""
    operation_of = sessions.operation
    source = sessions.source
    operations = subhistories.history.operations
    write = np.maximum(source, 0)
    later_in_time = operations.start[operation_of[write]] > operations.end[operation_of]
    later_in_session = (sessions.session[write] == sessions.session) & (
        write > np.arange(len(operation_of))
    )
    later = later_in_time | later_in_session
    early = operations.start[operation_of] <= first_update_times(subhistories)[sessions.key]
    is_doubtful = (source == UNWRITTEN) | (source >= 0) & later | (source == AMBIGUOUS) & early
    return bool(is_doubtful.any()) or len(sessions.guards.write) > 0


def _ambiguity(history: History, sessions: Sessions) -> Statement | None:
    """Describes the reads that could have seen several writes.

    They make the problem NP-complete (Bouajjani et al., POPL 2017).
    """
    reads = np.flatnonzero((sessions.source == AMBIGUOUS) & ~sessions.unclear_keys[sessions.key])
    if not len(reads):
        return None
    first = int(reads[0])
    same = (
        (sessions.key == sessions.key[first])
        & (sessions.value == sessions.value[first])
        & sessions.write
    )
    read = sessions.operation[first]
    times = int(same.sum())
    if times == 2:
        written = "twice"
    elif times > 1:
        written = f"{times} times"
    else:
        written = "and is also the initial value"

    return Statement(
        Why.AMBIGUOUS,
        f"it is unclear which write {count(len(reads), 'read')} saw, "
        f"because {history.answer(read)} was written to {history.object_name(read)} {written} "
        "(repeated values make the problem NP-hard)",
    )


@immutable
class SessionFindings:
    """What a check of sessions found.

    Attributes
    ----------
    violations: the first few, root causes first. Each is built only if it is shown.
    total: the number of all violations.
    reasons, tried, method, certificate, facts, remark, rests_on: see `CheckResult`.
    vacuous: why nothing in the history could have broken the rule, if that is so.
    """

    violations: Sequence[Callable[[], Violation]] = ()
    total: int = 0
    reasons: tuple[Statement, ...] = ()
    tried: tuple[str, ...] = ()
    method: str = ""
    certificate: Any = None
    facts: Mapping[str, Any] = field(default_factory=dict)
    remark: str = ""
    rests_on: tuple[Statement, ...] = ()
    vacuous: str = ""


def result_of(
    history: SessionHistory, findings: SessionFindings, method: str, repeated: bool = False
) -> CheckResult:
    """Combines what a check found with the reads of unwritten values.

    repeated: whether the findings also cover the reads of repeated values.
    """
    sessions = history.sessions
    thin = history.thin_air()
    most = history.execution.options.listed
    unwritten: list[Callable[[], Violation]] = [
        partial(history.unwritten, read, "ThinAirRead") for read in thin[:most].tolist()
    ]
    violations = [*unwritten, *findings.violations]
    total = len(thin) + findings.total

    ambiguity = None if repeated else history.ambiguity
    doubts = (history.unjudged, history.undeclared, ambiguity, history.beginning)
    reasons = [why for why in (*doubts, *findings.reasons) if why]
    reads = int((~sessions.write).sum())
    answered = bool((history.operations.outcome != Outcome.INFO).any())
    if not reads and not reasons:
        reasons.append(
            why_no_response(history.operations, "no read succeeded, so there is nothing to check")
        )
    elif findings.vacuous and not reasons and not total:
        reasons.append(nothing_examined(findings.vacuous))

    # A violation that remains with the most lenient initial values needs no comparison with others.
    assumes = [guess.with_alternatives(()) if total else guess for guess in history.assumes]
    model = [history.choice.text] if history.choice else []
    counts = {"sessions": sessions.count, "reads": reads, "writes": int(sessions.write.sum())}
    return CheckResult(
        examined=counts if answered and reads else {},
        violations=tuple(describe() for describe in violations[:most]),
        violations_total=total,
        reasons=tuple(reasons),
        tried=findings.tried,
        method=findings.method or method,
        certificate=None if reasons or total else findings.certificate,
        facts={
            "keys": len(sessions.names),
            "open_writes_nobody_read": sessions.unread,
            **findings.facts,
        },
        rests_on=(*model, *assumes, *findings.rests_on),
        remark=findings.remark,
        remarkable=False,
    )


def advise_budget(options: Options) -> tuple[str, ...]:
    """What to try when the budget has run out."""
    return (f"--budget {max(10 * options.budget_s, 600):g}s",)


def doubt_empty_start(result: CheckResult, history: SessionHistory) -> CheckResult:
    """Adds the other interpretation to a violation that depends on an empty start.

    Such a violation is gone if some keys began with the values that were read first.
    """
    assert history.first is not None, "some value was read first"
    subhistories = history.first.subhistories
    keys = np.flatnonzero(history.first.written).tolist()
    values = [subhistories.actions.values.text(int(history.first.values[key])) for key in keys]
    guess = empty_or_first_read(history.choice_or_default, subhistories.listed(keys), values)
    return replace(result, rests_on=(*(one for one in result.rests_on if one != guess), guess))


def guess_reads_from(execution: Execution) -> SessionHistory:
    """The history with a guessed write for each ambiguous read.

    The read saw the last write of its value that was recorded before its response.

    This is like giving every write a unique value, so any order that explains the guess explains
    the real history. A read of a value that was not yet written gets the initial value if that
    fits, and otherwise the next write. Use it through `execution.derive`. O(n log n).
    """
    history = execution.derive(session_history)
    sessions = history.sessions
    operations = history.operations
    source = sessions.source.copy()
    reads = np.flatnonzero(source == AMBIGUOUS)
    writes = np.flatnonzero(sessions.write)
    values = int(sessions.value.max(initial=0)) + 1
    code = sessions.key.astype(np.int64) * values + sessions.value
    row = operations.row[sessions.operation]
    order = writes[order_by(code[writes], row[writes])]

    # Look each read up in a sorted list of (key and value, row) pairs of the writes.
    pairs = factorize(code)[1] * (len(execution.trace) + 1)
    asked = pairs[reads] + np.maximum(operations.completion[sessions.operation], row)[reads]
    at = np.searchsorted(pairs[order] + row[order], asked) - 1
    earlier = (at >= 0) & (pairs[order[np.maximum(at, 0)]] == pairs[reads])
    following = np.minimum(at + 1, len(order) - 1)
    later = pairs[order[following]] == pairs[reads] if len(order) else earlier
    if len(order):
        chosen = np.where(later, order[following], INITIAL)
    else:
        chosen = np.full(len(reads), INITIAL)

    chosen[isin(sessions.value[reads], sessions.initial)] = INITIAL
    chosen[earlier] = order[at[earlier]]
    source[reads] = chosen
    return history.with_sources(source)


def _tell_in_causal_order(violation: Violation) -> Violation:
    """Sorts the events before the culprit. Its causes are not later, whatever their clocks say."""
    ties = [(edge.start, edge.end, edge.reason) for edge in violation.edges]
    events = {event.event: event for event in violation.events}
    culprit = violation.events[-1].event
    for name in _put_causes_first([culprit], ties):
        events[name] = replace(events[name], text=events[name].text.removesuffix(LATER))
    others = [name for name in _put_causes_first(list(events), ties) if name != culprit]
    return replace(violation, events=tuple(events[name] for name in (*others, culprit)))


def _put_causes_first[StepT: (int, str)](
    steps: list[StepT], ties: Sequence[tuple[StepT, StepT, str]]
) -> list[StepT]:
    """Returns the steps, each preceded by its causes. A cycle leaves them as they are."""
    causes: dict[StepT, list[StepT]] = {}
    for cause, effect, reason in ties:
        if code_of(reason) in CAUSES:
            causes.setdefault(effect, []).append(cause)
    try:
        TopologicalSorter(causes).prepare()
    except CycleError:
        return steps

    ordered: dict[StepT, None] = {}
    pending = steps[::-1]
    while pending:
        if missing := [cause for cause in causes.get(pending[-1], ()) if cause not in ordered]:
            pending += missing
        else:
            ordered[pending.pop()] = None
    return list(ordered)
