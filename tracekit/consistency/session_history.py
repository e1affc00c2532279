"""Sessions: what each client read and wrote, in its own order; and how a check of them becomes a result."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import field, replace
from functools import partial, wraps
from typing import TYPE_CHECKING, Any

import numpy as np

from tracekit.base.arrays import Int64, factorize, isin, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, Statement, Why, code_of
from tracekit.base.words import count
from tracekit.consistency.cells import Cells, began_with, cells_of, first_changes, first_values, initial_value_unknown
from tracekit.consistency.doubts import client_check, doubts_of
from tracekit.consistency.history import NO_RESPONSE, History, Tie, history_of
from tracekit.consistency.linearizability.readings import ONLY_READS
from tracekit.execution import Execution, Options
from tracekit.history.models import ANY, choose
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
from tracekit.results import CheckResult, Verdict, Violation
from tracekit.trace.schema import Kind

if TYPE_CHECKING:
    from tracekit.rules.check import CheckFunction

LISTED = 20
"""How many violations are put into words."""

GUESSING = 4
"""The share of the budget that a guess of the writes behind reads of repeated values may take."""

DISTINCT = "record distinct values for writes: then it is decided"
"""What to do where a guess did not help."""


def applies(execution: Execution) -> bool:
    """Whether clients recorded reads and writes, and no model says that they mean something else."""
    f = execution.trace.get("f")
    if f is None or f.texts is None or not (execution.trace.is_kind(Kind.INVOKE, Kind.OK) & f.present).any():
        return False
    texts = set(f.texts.to_pylist())
    if not texts & READS or not (texts & {"write", "put", "cas"} or texts <= READS):
        return False
    if execution.model_name is not None:
        return execution.model_name in MEMORIES
    choice = choose(execution.operations, None, None)
    return choice is None or choice.model.name in MEMORIES


@immutable
class SessionHistory(History):
    """The operations of an execution as sessions.

    Attributes
    ----------
    ambiguity: reads whose write is not determined, for the checks that need to know it; empty where all are.
    unjudged: operations that are no reads and writes; empty where all are.
    beginning: why it is open what the keys began with; empty where it is not.
    assumes: what they are taken to have begun with, where nothing says so but what was read.
    """

    sessions: Sessions
    ambiguity: Statement | None
    unjudged: Statement | None
    beginning: Statement | None
    assumes: tuple[Statement, ...]

    def tied(self, anomaly: str, summary: str, ties: Iterable[Tie], facts: Mapping[str, Any]) -> Violation:
        """A violation by the ties between its operations; the last answer among them is the culprit."""
        plain = [(int(one), int(other), reason) for one, other, reason in ties]
        shown = dict.fromkeys(operation for one, other, _ in plain for operation in (one, other))
        culprit = max(shown, key=lambda o: (self.call(o) == "read", int(self.operations.completion[o])))
        found = self.violation(anomaly, summary, culprit, [o for o in shown if o != culprit], plain, facts)
        moment = {
            "picture": "causality",
            "operations": [{"event": event.event, "text": event.text} for event in found.events],
            "ties": [{"from": edge.start, "to": edge.end, "reason": edge.reason} for edge in found.edges],
        }
        return replace(found, moment=moment)

    def thin_air(self) -> Int64:
        """Operations that read a value that nobody wrote, in file order."""
        found = self.sessions.operation[self.sessions.source == UNWRITTEN].astype(np.int64)
        ordered: Int64 = found[order_by(self.operations.completion[found])]
        return ordered


def session_history(execution: Execution, unread: Int64 | None = None) -> SessionHistory:
    """The sessions. O(m log m); ask through `execution.derive`. Raises as `history_of`. unread: as of `sessions_of`."""
    history, trace, operations = execution.derive(history_of), execution.trace, execution.operations
    choice, cells, late = history.choice, cells_of(history), execution.derive(doubts_of).began_late
    sessions = sessions_of(trace, operations, cells.actions, cells.initial, late, unread)
    assumes, why = tuple[Statement, ...](), None
    if not late and (choice is None or choice.initial is None) and _may_be_initial(cells, sessions):
        initial = first_values(cells)
        initial = np.where(initial == ANY, cells.initial, initial)
        if keys := np.flatnonzero(initial != cells.initial).tolist():
            statement = began_with(cells, initial, keys)
            assumes, why = ((statement,), None) if statement.code is Assumed.INITIAL_VALUE else ((), statement)
            sessions = sessions_of(trace, operations, cells.actions, initial, late, unread)
        if (sessions.source == UNWRITTEN).any() and history.only_read:
            why, sessions = ONLY_READS, sessions_of(trace, operations, cells.actions, initial, began_late=True)
    unjudged = None
    if len(sessions.unclear):
        first, many = history.event(sessions.unclear[0]), len(sessions.unclear)
        where = f"{int(sessions.unclear_keys.sum())} of {len(sessions.names)} keys"
        unjudged = Statement(
            Why.UNSUPPORTED,
            f"{count(many, 'operation')} {'are' if many > 1 else 'is'} neither reads nor writes, or "
            f"cannot be told apart (first: {first}): reads of {where} are not judged",
        )
    ambiguity = _ambiguity(history, sessions)
    return SessionHistory(execution, choice, history.undeclared, sessions, ambiguity, unjudged, why, assumes)


def first_reads(history: SessionHistory) -> Int64:
    """Operations that may have read what their key began with, though it was written meanwhile; where nobody said."""
    if history.choice is not None and history.choice.initial is not None:
        return np.empty(0, np.int64)
    cells, sessions = cells_of(history), history.sessions
    early = history.operations.start[sessions.operation] <= first_changes(cells)[sessions.key]
    found = np.flatnonzero(early & (sessions.source >= 0) & (first_values(cells) == ANY)[sessions.key])
    # Who had written a key does not read its beginning.
    pairs, writes = (
        sessions.session.astype(np.int64) * len(sessions.names) + sessions.key,
        np.flatnonzero(sessions.write),
    )
    own, first = factorize(pairs)[1], np.full(len(sessions), len(sessions))
    first[own[writes[::-1]]] = writes[::-1]
    operations: Int64 = sessions.operation[found[found < first[own[found]]]].astype(np.int64)
    return operations


def _may_be_initial(cells: Cells, sessions: Sessions) -> bool:
    """Whether some read returned what nobody had written by then, or may not have. O(n)."""
    of, source, operations = sessions.operation, sessions.source, cells.history.operations
    write = np.maximum(source, 0)
    later = (operations.start[of[write]] > operations.end[of]) | (sessions.session[write] == sessions.session) & (
        write > np.arange(len(of))
    )
    early = operations.start[of] <= first_changes(cells)[sessions.key]
    return bool(((source == UNWRITTEN) | (source >= 0) & later | (source == AMBIGUOUS) & early).any())


def _ambiguity(history: History, sessions: Sessions) -> Statement | None:
    """Reads whose write is not determined. With them the problem is NP-complete (Bouajjani et al., POPL 2017)."""
    reads = np.flatnonzero((sessions.source == AMBIGUOUS) & ~sessions.unclear_keys[sessions.key])
    if not len(reads):
        return None
    first = int(reads[0])
    same = (sessions.key == sessions.key[first]) & (sessions.value == sessions.value[first]) & sessions.write
    read, times = sessions.operation[first], int(same.sum())
    written = f"{times} times" if times > 1 else "though it is the initial value"
    return Statement(
        Why.AMBIGUOUS,
        f"which write {count(len(reads), 'read')} returned is open: {history.answer(read)} was written to "
        f"{history.place(read)} {written} (repeated values make the problem NP-hard)",
    )


@immutable
class Found:
    """What a check found in sessions.

    Attributes
    ----------
    violations: the first ones, root causes in front, each put into words only if it is shown.
    total: how many there are.
    reasons, tried, method, certificate, facts, remark, rests_on: as of `CheckResult`.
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


def result_of(history: SessionHistory, found: Found, method: str, repeated: bool = False) -> CheckResult:
    """The result of a check: reads of what nobody wrote, and what it found. repeated: as of `session_check`."""
    sessions, thin, most = history.sessions, history.thin_air(), history.execution.options.listed
    unwritten: list[Callable[[], Violation]] = [
        partial(history.unwritten, read, "ThinAirRead") for read in thin[:most].tolist()
    ]
    violations = [*unwritten, *found.violations]
    total = len(thin) + found.total
    ambiguity = None if repeated else history.ambiguity
    reasons = [
        why for why in (history.unjudged, history.undeclared, ambiguity, history.beginning, *found.reasons) if why
    ]
    reads = int((~sessions.write).sum())
    answered = bool((history.operations.outcome != Outcome.INFO).any())
    if not answered and len(history.operations):
        reasons.append(NO_RESPONSE)
    elif not reads and not reasons:
        reasons.append(Statement(Why.NOTHING_EXAMINED, "no read was answered, so nothing says what the clients saw"))
    counts = {"sessions": sessions.count, "reads": reads, "writes": int(sessions.write.sum())}
    return CheckResult(
        examined=counts if answered and reads else {},
        violations=tuple(describe() for describe in violations[:most]),
        violations_total=total,
        reasons=tuple(reasons),
        tried=found.tried,
        method=found.method or method,
        certificate=None if reasons or total else found.certificate,
        facts={"keys": len(sessions.names), "open_writes_nobody_read": sessions.unread, **found.facts},
        rests_on=(*((history.choice.text,) if history.choice else ()), *history.assumes, *found.rests_on),
        remark=found.remark,
    )


def session_check(
    name: str, method: str, repeated: bool = False, **more: Any
) -> Callable[[Callable[[SessionHistory, Options], Found]], CheckFunction]:
    """Registers a check of sessions. It needs that each client has one operation open at a time.

    Where values were written more than once, one choice of the writes that were read may show that all is well
    (`guessed`); if it does not, nothing follows from it.

    repeated: whether the check itself can decide then.
    """

    def register(judge: Callable[[SessionHistory, Options], Found]) -> CheckFunction:
        @wraps(judge)
        def check(execution: Execution, options: Options) -> CheckResult:
            history = execution.derive(session_history)
            if len(overlapping := history.sessions.overlapping):
                first = history.event(overlapping[0])
                why = f"{len(overlapping)} operations began while their client had another one open (first: {first})"
                remark = f"{why}: sessions have no order"
                return CheckResult(applicable=False, remark=remark, facts={"overlapping": why})
            if history.ambiguity and not history.unjudged:
                other = execution.derive(guessed)
                guess = result_of(other, judge(other, replace(options, budget_s=options.budget_s / GUESSING)), method)
                if guess.verdict is Verdict.HOLDS:
                    return _as_guessed(guess, history, other)
            found = result_of(history, judge(history, options), method, repeated)
            if found.violations_total and len(early := first_reads(history)):
                # What is wrong without these reads as well is wrong however the keys began.
                again = execution.assuming(session_history, partial(session_history, unread=early))
                other = again.derive(session_history)
                found = result_of(other, judge(other, options), method, repeated)
                if not found.violations_total:
                    cells, keys = cells_of(history), unique(history.keys[0][early]).tolist()
                    reasons = (*found.reasons, initial_value_unknown(cells, keys))
                    found = replace(found, reasons=reasons, certificate=None)
            undecided = found.verdict is Verdict.UNKNOWN and [*map(code_of, found.reasons)] == [Why.AMBIGUOUS]
            return replace(found, tried=(*found.tried, DISTINCT)) if undecided else found

        return client_check(name, applies, columns=("f", "value"), measured=True, **more)(check)

    return register


def _as_guessed(found: CheckResult, history: SessionHistory, other: SessionHistory) -> CheckResult:
    """The result with the guess, which the certificate has with it."""
    reads = np.flatnonzero(history.sessions.source == AMBIGUOUS)
    of, source = history.sessions.operation, other.sessions.source
    certificate = found.certificate
    if certificate is not None and "omitted" not in certificate:
        matched = {history.event(of[r]): history.event(of[source[r]]) if source[r] >= 0 else None for r in reads}
        certificate = certificate | {"reads_from": matched}
    matched_by = f"{len(reads):,} reads of repeated values matched to the write recorded last before each"
    return replace(
        found,
        method=f"{found.method}; {matched_by}",
        certificate=certificate,
        facts={**found.facts, "reads_of_repeated_values": len(reads)},
    )


def guessed(execution: Execution) -> SessionHistory:
    """The history, with each read whose write is open given the one that was recorded last before its answer.

    Give each write a value of its own and each read that of the write chosen for it: what explains that history
    explains this one. To try every choice is NP-hard. A read of what nobody had written yet is given the initial value
    if it may be that, else the first write that follows. O(n log n); ask through `execution.derive`.
    """
    history = execution.derive(session_history)
    sessions, operations = history.sessions, history.operations
    source = sessions.source.copy()
    reads, writes = np.flatnonzero(source == AMBIGUOUS), np.flatnonzero(sessions.write)
    values = int(sessions.value.max(initial=0)) + 1
    code = sessions.key.astype(np.int64) * values + sessions.value
    row = operations.row[sessions.operation]
    order = writes[order_by(code[writes], row[writes])]
    # Places among the writes of each key and value: a sorted list of pairs, in which each read is looked up.
    pairs = factorize(code)[1] * (len(execution.trace) + 1)
    asked = pairs[reads] + operations.completion[sessions.operation[reads]]
    at = np.searchsorted(pairs[order] + row[order], asked) - 1
    earlier = (at >= 0) & (pairs[order[np.maximum(at, 0)]] == pairs[reads])
    following = np.minimum(at + 1, len(order) - 1)
    later = pairs[order[following]] == pairs[reads] if len(order) else earlier
    chosen = np.where(later, order[following], INITIAL) if len(order) else np.full(len(reads), INITIAL)
    chosen[isin(sessions.value[reads], sessions.initial)] = INITIAL
    chosen[earlier] = order[at[earlier]]
    source[reads] = chosen
    certain = replace(sessions, source=source)
    other = execution.assuming(
        session_history, lambda e: replace(history, execution=e, sessions=certain, ambiguity=None)
    )
    return other.derive(session_history)
