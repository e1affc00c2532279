"""Eventual consistency: whether replicas agree in the end, and how soon writes became visible."""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.base.words import count, duration
from tracekit.checks.consistency.client_check import judge_clients
from tracekit.checks.consistency.convergence.final_reads import (
    DECLARE_SETTLE,
    SETTLE,
    FinalReads,
    count_replicas,
    explain_missing_times,
    final_reads,
    measure_wait,
    without_disturbed,
)
from tracekit.checks.consistency.convergence.picture import final_values
from tracekit.checks.consistency.history import BEFORE, transactional
from tracekit.checks.consistency.missing_starts import judge_with_any_starts
from tracekit.checks.consistency.session_history import (
    MAX_LISTED,
    SessionHistory,
    applies,
    session_history,
    why_not,
)
from tracekit.checks.consistency.staleness.measure import staleness_of
from tracekit.checks.rules.check import check
from tracekit.execution import Execution, Options
from tracekit.history.operations import NEVER
from tracekit.history.sessions import READS, UNWRITTEN
from tracekit.order.precedence.real_time import PHYSICAL_CLOCKS
from tracekit.order.precedence.reordering import without_index
from tracekit.results import CheckResult, Violation

NAME = "consistency.eventual"
MAX_SHOWN = 5
"""The number of values and replicas that a sentence names."""


def _writes_occur(execution: Execution) -> bool:
    """Whether clients called anything but reads. Without writes there is nothing to agree on."""
    f = execution.trace.get("f")
    return (
        applies(execution)
        and f is not None
        and f.texts is not None
        and not set(f.texts.to_pylist()) <= READS
    )


def _why_not(execution: Execution) -> str:
    if applies(execution):
        return "the clients only read, so there is nothing to converge on"
    return why_not(execution)


def _has_reads(execution: Execution) -> bool:
    return not transactional(execution) and _writes_occur(execution)


def _has_states(execution: Execution) -> bool:
    """Whether replicas record states to compare. Digests count only where no client reads."""
    trace = execution.trace.whole
    if "replica.state" not in trace.names or not trace.named("replica.state").any():
        return False
    return "replica.digest" not in trace or not _has_reads(execution)


def _has_only_values(execution: Execution) -> bool:
    """Whether nothing but the replicas' values is recorded, so that this check decides."""
    trace = execution.trace
    has_other_evidence = "f" in trace or "replica.digest" in trace
    return trace.names <= {"replica.state", "replica.reset"} and not has_other_evidence


@check(
    NAME,
    applies=lambda execution: _has_reads(execution) or _has_states(execution),
    measured=True,
    declared=_has_only_values,
    why_not=_why_not,
)
def eventual(execution: Execution, options: Options) -> CheckResult:
    """Once writes stop, all replicas eventually return the same value."""
    if not _has_states(execution):
        return _judge_clients(execution, options)
    from tracekit.checks.consistency.convergence.states.last_states import judge_last_states

    by_reads = _judge_clients(execution, options) if _has_reads(execution) else CheckResult()
    reads_differ = bool(by_reads.facts.get("keys_that_differ"))
    by_states = judge_last_states(execution, reads_differ=reads_differ)
    if by_states.violations_total:
        return by_states
    return by_reads if by_reads.violations_total or by_reads.suspected else by_states


def _judge_clients(execution: Execution, options: Options) -> CheckResult:
    unusable = filter(None, map(execution.unusable, ("f", "value")))
    if reasons := tuple(Statement(Why.FIELD_MISSING, why) for why in unusable):
        return CheckResult(reasons=reasons)
    run = execution.trace.run
    if SETTLE in run.bounds and execution.operations.real_time.column not in PHYSICAL_CLOCKS:
        unmeasurable = explain_missing_times(execution)
        if unmeasurable is not None:
            return unmeasurable
        # Lines and counters order the calls, but only times can measure a wait.
        execution = Execution(without_index(execution.trace), execution.options)
    if run.quiescent or SETTLE in run.bounds:
        judge = partial(judge_with_any_starts, _judge_final_reads)
        return judge_clients(NAME, judge, execution, options)
    return judge_clients(NAME, _judge_final_reads, execution, options)


def _judge_final_reads(execution: Execution, options: Options) -> CheckResult:
    history = execution.derive(session_history)
    run = execution.trace.run
    real_time = execution.operations.real_time
    if real_time.skew_ns is None:
        why = f"it is not known which reads came after the last write ({real_time.text})"
        return CheckResult(reasons=(Statement(Why.CLOCKS_DIFFER, why),))
    settle = run.bounds.get(SETTLE)
    margin = real_time.skew_ns if settle is None else measure_wait(execution, settle)

    # Without a time to settle, only each replica's last read counts. It proves a violation only if
    # the writes to all keys had stopped.
    final = final_reads(history, margin)
    heard = final.replica_counts()
    if settle is None:
        final = final.latest()
        conclusive = final.at_rest()
    else:
        final = conclusive = without_disturbed(history, final, margin)
    differing = final.disagreeing()

    is_declared = run.quiescent or settle is not None
    if is_declared:
        violated = conclusive.disagreeing()
        reasons = [
            *_why_unclear(history, final),
            *_why_too_few_reads(history, final),
            *_why_still_writing(history, differing, violated),
            *_why_only_disturbed(history, final.replica_counts() < heard),
        ]
    else:
        violated = []
        reasons = [_why_not_quiescent(history, final, differing)]

    rests_on = [history.choice.text] if history.choice else []
    rests_on += [real_time.text, _replica_assumption(execution)]
    if not reasons:
        rests_on.append(_quiescence_assumption(settle))
    rests_on += [guess.with_alternatives(()) if violated else guess for guess in history.assumes]
    if history.undeclared:
        reasons.insert(0, history.undeclared)

    facts = _visibility(execution) | _counts(final, differing)
    violations = [_violation(history, conclusive, key) for key in violated[: options.listed]]
    return CheckResult(
        examined={"keys": facts["keys_with_final_reads"], "final reads": len(final.entry)},
        violations=tuple(violations),
        violations_total=len(violated),
        reasons=tuple(reasons),
        tried=() if is_declared else (DECLARE_SETTLE,),
        method="final reads by key and replica",
        rests_on=tuple(rests_on),
        facts={
            "keys": len(history.sessions.names),
            "open_writes_nobody_read": history.sessions.unread,
            **facts,
        },
        remark=_remark(facts),
        remarkable=False,
    )


def _why_not_quiescent(
    history: SessionHistory, final: FinalReads, disagreeing: list[int]
) -> Statement:
    undeclared = f"the run is not marked quiescent, and no bounds.{SETTLE} is declared"
    if not disagreeing:
        return Statement(Why.NOT_SETTLED, undeclared)

    key = disagreeing[0]
    rows = np.flatnonzero(final.key == key)
    values = _list_values([*_group_by_value(history, final, rows).values()])
    operations = history.operations
    waited = ""
    if operations.real_time.column in PHYSICAL_CLOCKS:
        write = final.last_write[key]
        written = (
            operations.end[write] if operations.end[write] < NEVER else operations.start[write]
        )
        read = operations.start[history.sessions.operation[final.entry[rows]]].min()
        waited = f"{duration(int(read - written))} "
    seen = (
        f"the last reads of {count(len(disagreeing), 'key')} differ so far: {waited}after the "
        f"last write to {history.key_name(key)}, they return {values}"
    )
    return Statement(Why.NOT_SETTLED, f"{undeclared}; {seen}")


def _why_unclear(history: SessionHistory, final: FinalReads) -> list[Statement]:
    """The reason if some operations may have changed anything."""
    if not len(final.unclear):
        return []
    first = history.execution.trace.event(int(history.operations.row[final.unclear[0]]))
    why = (
        f"{count(len(final.unclear), 'operation')} cannot be interpreted (first: {first}), "
        "so the affected keys are not checked"
    )
    return [Statement(Why.AMBIGUOUS, why)]


def _why_too_few_reads(history: SessionHistory, final: FinalReads) -> list[Statement]:
    """The reason if some keys have final reads from too few replicas."""
    replica_counts = final.replica_counts()
    if not final.judged.any():
        return [
            Statement(Why.NOTHING_EXAMINED, "no key was written by operations that can be checked")
        ]
    wanted = min(2, count_replicas(history))
    few = np.flatnonzero(final.judged & (replica_counts < wanted))
    if not len(few):
        return []
    some = history.key_name(int(few[0]))
    readers = "any replica" if wanted == 1 else "two replicas"
    why = (
        f"there are no final reads from {readers} for {len(few)} of "
        f"{count(int(final.judged.sum()), 'written key')} (first: {some})"
    )
    return [Statement(Why.NOT_SETTLED, why)]


def _why_still_writing(
    history: SessionHistory, differing: list[int], sure: list[int]
) -> list[Statement]:
    """The reason if replicas differed only in reads made while other keys were being written."""
    unsure = sorted(set(differing) - set(sure))
    if not unsure:
        return []
    first = history.key_name(unsure[0])
    seen = f"{count(len(unsure), 'key')} had different values when last read (first: {first})"
    return [
        Statement(Why.NOT_SETTLED, f"{seen}, but other keys were still being written at the time")
    ]


def _why_only_disturbed(history: SessionHistory, has_lost_a_replica: Bool) -> list[Statement]:
    """The reason if reads of a key differ, and all those of some replica fall into a fault."""
    if not has_lost_a_replica.any():
        return []
    key = history.key_name(int(has_lost_a_replica.argmax()))
    why = f"the reads of {key} differ during a fault, and not every replica is read again after it"
    return [Statement(Why.NOT_SETTLED, why)]


def _quiescence_assumption(settle: int | None) -> Statement:
    if settle is None:
        return Statement(
            Assumed.FAULTS, "quiescence: the system was idle at each replica's last read (declared)"
        )
    text = f"quiescence: replicas agree within {duration(settle)} of the last write (declared)"
    return Statement(Assumed.FAULTS, text)


def _replica_assumption(execution: Execution) -> Statement:
    if "replica.server" in execution.trace:
        return Statement(Assumed.SESSIONS, "replicas: as recorded (replica.server)")
    return Statement(Assumed.SESSIONS, "each client is assumed to use its own replica")


def _counts(final: FinalReads, disagreeing: list[int]) -> dict[str, Any]:
    replica_counts = final.replica_counts()
    return {
        "written_keys": int(final.judged.sum()),
        "keys_with_final_reads": int((final.judged & (replica_counts > 0)).sum()),
        "keys_that_differ": len(disagreeing),
        "replicas_heard": len(unique(final.replica)),
    }


def _visibility(execution: Execution) -> dict[str, Any]:
    """How long it took at most for a write to become visible to the sessions that read its key."""
    staleness = execution.derive(staleness_of)
    operations = staleness.operations_behind
    times = staleness.behind_ns
    within: dict[str, Any] = {
        "stale_reads": len(staleness.stale),
        "operations": int(operations.max(initial=0)),
    }
    if staleness.clock is not None and not (times < 0).any():
        within["time_ns"] = int(times.max(initial=0))
    return {"visible_within": within}


def _remark(facts: dict[str, Any]) -> str:
    within = facts["visible_within"]
    if not within["stale_reads"]:
        return ""
    operations = count(within["operations"], "operation")
    took = f"{duration(within['time_ns'])} ({operations})" if "time_ns" in within else operations
    return f"a write took up to {took} to become visible to a client"


@immutable
class _Outcome:
    """One of the values that the final reads of a key returned.

    text: the value in a sentence.
    reads: the operations that returned it.
    source: the entry that wrote it, as in `Sessions.source`.
    """

    text: str
    replicas: list[str]
    reads: list[int]
    source: int


def _violation(history: SessionHistory, final: FinalReads, key: int) -> Violation:
    """The violation for one key: which replica returned which value, and which ones lag behind."""
    rows = np.flatnonzero(final.key == key)
    outcomes = _group_by_value(history, final, rows)
    last_write = int(final.last_write[key])

    def rank_by_recency(value: int) -> tuple[bool, int, int]:
        """Values that the last write overwrote rank lowest. Among the others, the majority wins."""
        source = outcomes[value].source
        operations = history.operations
        end = int(operations.end[history.sessions.operation[source]]) if source >= 0 else NEVER
        is_current = source != UNWRITTEN and end >= operations.start[last_write]
        return bool(is_current), len(outcomes[value].replicas), end

    newest = max((value for value in outcomes if value), key=rank_by_recency, default=None)
    stale = [value for value in outcomes if value != newest]
    laggards = [replica for value in stale for replica in outcomes[value].replicas]
    lagging = stale or list(outcomes)

    shown = list(dict.fromkeys([lagging[0], *outcomes]))[:MAX_SHOWN]
    reads = [outcomes[value].reads[-1] for value in shown]
    ties = [(last_write, read, BEFORE) for read in reads]
    facts = {
        "key": history.sessions.names[key],
        "values": {outcome.text: outcome.replicas[:MAX_LISTED] for outcome in outcomes.values()},
        "laggards": laggards[:MAX_LISTED],
    }
    anomaly = "replicas-differ" if len(outcomes) > 1 else "writes-lost"
    summary = _describe(history.key_name(key), [*outcomes.values()], final.unwritten[rows[0]])
    violation = history.tied(anomaly, summary, ties, facts, reads[0])
    return replace(violation, moment=final_values(history, final, key, lagging))


def _group_by_value(history: SessionHistory, final: FinalReads, rows: Int64) -> dict[int, _Outcome]:
    rows_by_value: dict[int, list[int]] = {}
    for row in rows.tolist():
        rows_by_value.setdefault(int(final.value[row]), []).append(row)

    outcomes = {}
    for value, group in rows_by_value.items():
        entries = final.entry[group]
        reads = history.sessions.operation[entries].tolist()
        replicas = dict.fromkeys(final.names[replica] for replica in final.replica[group].tolist())
        source = int(history.sessions.source[entries[0]])
        outcomes[value] = _Outcome(history.answer(reads[0]), list(replicas), reads, source)
    return outcomes


def _list_values(outcomes: list[_Outcome]) -> str:
    return ", ".join(
        f"{outcome.text} ({', '.join(outcome.replicas[:MAX_SHOWN])})"
        for outcome in outcomes[:MAX_SHOWN]
    )


def _describe(key: str, outcomes: list[_Outcome], is_unwritten: bool) -> str:
    values = _list_values(outcomes)
    opening = f"After the last write to {key}"
    if len(outcomes) > 1:
        return f"{opening}, the replicas still return different values: {values}."
    if is_unwritten:
        return f"{opening}, every replica returns {values}, which nobody wrote."
    return (
        f"{opening}, every replica returns {values}, which is the initial value. "
        "The writes were lost."
    )
