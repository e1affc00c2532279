"""Checks eventual consistency: once writes stop, all replicas return the same value.

No finite run can refute "eventually", so the run must say when the time is up. It declares a
settling time, or that it was idle in the end. With a settling time of 5 s::

    0 s   write x=1
    2 s   r2 reads x: nil     too early to count
    6 s   r1 reads x: 1
    7 s   r2 reads x: nil     violated: the final reads differ

The evidence is clients' *final reads*, or the states that replicas record. `eventual` chooses
between them. Start with `_judge_final_reads`: it selects the reads that count, compares them, and
asks whether they show enough for a pass (`_why_undecided`). The check also measures how soon writes
became visible.
"""

from dataclasses import replace
from functools import partial
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, combine_codes, unique
from tracekit.base.statements import Assumed, Statement, Why, facts_of
from tracekit.base.words import count, duration
from tracekit.checks.consistency.client_check import judge_clients
from tracekit.checks.consistency.convergence.final_reads import (
    DECLARE_SETTLE,
    SET_CALLS,
    SETTLE,
    FinalReads,
    assume_quiescence,
    count_replicas,
    final_reads,
    measure_wait,
    name_servers,
    with_clock,
    without_disturbed,
)
from tracekit.checks.consistency.doubts import suspend
from tracekit.checks.consistency.history import History, history_of, transactional
from tracekit.checks.consistency.missing_starts import judge_with_any_starts, with_starts
from tracekit.checks.consistency.session_history import (
    SessionHistory,
    applies,
    session_history,
    why_not,
)
from tracekit.checks.consistency.staleness.measure import staleness_of
from tracekit.checks.rules.check import CheckFunction, check
from tracekit.execution import Execution, Options
from tracekit.history.models.objects import COUNTING
from tracekit.history.operations import NEVER
from tracekit.history.sessions import MEMORIES, READS
from tracekit.order.precedence.real_time import PHYSICAL_CLOCKS
from tracekit.results import CheckResult, Verdict
from tracekit.trace.run import IN_TURN, SUBJECTS
lazy from tracekit.checks.consistency.convergence.disagreement import describe_key, list_values
lazy from tracekit.checks.consistency.convergence.members import SAY_IF_GONE, why_unheard
lazy from tracekit.checks.consistency.convergence.states.last_states import judge_last_states

NAME = "consistency.eventual"
OBJECTS = ("counter", "set", "log")
UPDATES = frozenset({*SET_CALLS, *COUNTING, "append", "insert", "remove"})
"""The models and the calls of counters, sets and lists."""
DIFFER = "replicas-differ"
HEARD = "replicas_heard"
READ_EVERYWHERE = "read every key from every replica, after the settling time"


def _writes_registers(execution: Execution) -> bool:
    """Whether clients called anything but reads. Without writes there is nothing to agree on."""
    return applies(execution) and not list_calls(execution) <= READS


def _updates_objects(execution: Execution) -> bool:
    """Whether clients update and read counters, sets or lists."""
    calls = list_calls(execution)
    if calls.isdisjoint(READS) or calls.isdisjoint(UPDATES):
        return False
    choice = execution.derive(history_of).choice
    return choice is None or choice.model.name in (*OBJECTS, *MEMORIES)


def list_calls(execution: Execution) -> set[str]:
    """Returns the names of the run's calls, without pairing their rows."""
    f = execution.trace.whole.get("f")
    return set() if f is None or f.texts is None else set(f.texts.to_pylist())


def _why_not(execution: Execution) -> str:
    if applies(execution):
        return "the clients only read, so there is nothing to converge on"
    if len(execution.operations) and list_calls(execution).isdisjoint(READS):
        return "no client reads, and no replica records its state"
    return why_not(execution)


def _has_reads(execution: Execution) -> bool:
    if transactional(execution):
        return False
    return _writes_registers(execution) or _updates_objects(execution)


def has_states(execution: Execution) -> bool:
    """Whether replicas record states to compare.

    Where clients read, digests count only if a settling time is declared.
    """
    trace = execution.trace.whole
    if "replica.state" not in trace.names or not trace.named("replica.state").any():
        return False
    if "replica.digest" not in trace or SETTLE in trace.run.bounds:
        return True
    return transactional(execution) or not _writes_registers(execution)


def must_converge(execution: Execution) -> bool:
    """Whether the run says how soon its replicas agree, and has their states to show it."""
    return SETTLE in execution.trace.run.bounds and has_states(execution)


def _has_only_values(execution: Execution) -> bool:
    """Whether nothing but the replicas' values is recorded, so that this check decides."""
    trace = execution.trace
    has_other_evidence = "f" in trace or "replica.digest" in trace
    return trace.names <= {"replica.state", "replica.reset"} and not has_other_evidence


def _is_needless(execution: Execution) -> bool:
    """Without a settling time, the reads of counters, sets and lists decide nothing."""
    if SETTLE in execution.trace.run.bounds or list_calls(execution).isdisjoint(UPDATES):
        return False
    return not has_states(execution) and not _writes_registers(execution)


@check(
    NAME,
    applies=lambda execution: _has_reads(execution) or has_states(execution),
    measured=True,
    declared=_has_only_values,
    why_not=_why_not,
    superseded=_is_needless,
)
def eventual(execution: Execution, options: Options) -> CheckResult:
    """Once writes stop, all replicas eventually return the same value."""
    if not has_states(execution):
        return _judge_clients(execution, options)
    by_reads = _judge_clients(execution, options) if _has_reads(execution) else CheckResult()
    reads_differ = bool(by_reads.facts.get("keys_that_differ"))
    by_states = judge_last_states(execution, reads_differ=reads_differ)
    if by_states.violations_total and not by_reads.violations_total:
        return by_states
    # Reads show values, which say more than digests do.
    has_digests = "replica.digest" in execution.trace.whole
    if by_reads.violations_total or by_reads.suspected:
        return by_states if by_states.violations_total and not has_digests else by_reads
    is_each_read = by_reads.facts.get(HEARD, 0) >= by_states.facts.get(HEARD, 0)
    if has_digests and by_reads.verdict is Verdict.HOLDS and is_each_read:
        return by_reads
    return by_states


def _judge_clients(execution: Execution, options: Options) -> CheckResult:
    unusable = filter(None, map(execution.unusable, ("f", "value")))
    if reasons := tuple(Statement(Why.FIELD_MISSING, why) for why in unusable):
        return CheckResult(reasons=reasons)
    timed = with_clock(execution)
    if isinstance(timed, CheckResult):
        return timed
    run = timed.trace.run
    if not (run.quiescent or SETTLE in run.bounds):
        judge: CheckFunction = _judge_final_reads
    elif _are_logged_by_replicas(timed):
        judge = _judge_as_instants
    else:
        judge = partial(judge_with_any_starts, _judge_final_reads)
    return judge_clients(NAME, judge, timed, options)


def _are_logged_by_replicas(execution: Execution) -> bool:
    """Whether the calls have no starts, and a draft found that no client has logged them."""
    subjects = (facts_of(question).get(SUBJECTS, ()) for question in execution.trace.run.unsure)
    return "replica.server" not in execution.trace and any(IN_TURN in own for own in subjects)


def _judge_as_instants(execution: Execution, options: Options) -> CheckResult:
    """A replica's own line says what it held at that time, however long the client had waited."""
    result = _judge_final_reads(with_starts(execution, longest=False), options)
    instants = Statement(Assumed.SESSIONS, "each replica logs a call when it serves it (assumed)")
    result = replace(result, rests_on=(*result.rests_on, instants))
    if result.violations and all(one.anomaly != DIFFER for one in result.violations):
        # Replicas that agree have converged, and a guessed table may lack the write that they hold.
        excuse = "But they agree, and the log may lack a write, which would explain it."
        return suspend(result, Statement(Why.EVENTS_MISSING, excuse), ())
    return result


def _read_as_registers(execution: Execution) -> Execution:
    """Final reads only have to agree, so a counter, set or list can pass for a register."""
    history = execution.derive(history_of)
    if history.model.make is None:
        return execution
    return execution.assuming(history_of, lambda copy: History(copy, None, history.undeclared))


def _judge_final_reads(execution: Execution, options: Options) -> CheckResult:
    """Requires that the reads of a key agree once its last write has had time to spread."""
    execution = _read_as_registers(execution)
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

    if run.quiescent or settle is not None:
        violated = conclusive.disagreeing()
        reasons, tried = _why_undecided(history, final, heard, differing, violated)
    else:
        violated = []
        reasons = [_why_not_quiescent(history, final, differing)]
        tried = (DECLARE_SETTLE,)
    rests_on = _list_assumptions(
        execution, history, is_settled=not reasons, is_violated=bool(violated)
    )
    if history.undeclared:
        reasons.insert(0, history.undeclared)

    facts = _visibility(execution) | _counts(final, differing)
    violations = []
    if violated:
        violations = [describe_key(history, conclusive, key) for key in violated[: options.listed]]
    return CheckResult(
        examined={"keys": facts["keys_with_final_reads"], "final reads": len(final.entry)},
        violations=tuple(violations),
        violations_total=len(violated),
        reasons=tuple(reasons),
        tried=tried,
        method="final reads by key and replica",
        rests_on=rests_on,
        facts={
            "keys": len(history.sessions.names),
            "open_writes_nobody_read": history.sessions.unread,
            **facts,
        },
        remark=_remark(facts),
        remarkable=False,
    )


def _why_undecided(
    history: SessionHistory,
    final: FinalReads,
    heard: Int64,
    differing: list[int],
    violated: list[int],
) -> tuple[list[Statement], tuple[str, ...]]:
    """What the final reads fail to show, and what to do about it.

    heard: how many replicas had read each key, before the reads during faults were left out.
    """
    uncovered, tried = _why_not_covered(history, final, differing)
    reasons = [
        *_why_unclear(history, final),
        *uncovered,
        *_why_still_writing(history, differing, violated),
        *_why_only_disturbed(history, final.replica_counts() < heard),
    ]
    return reasons, tried


def _list_assumptions(
    execution: Execution, history: SessionHistory, *, is_settled: bool, is_violated: bool
) -> tuple[Statement, ...]:
    """What a verdict on the final reads rests on."""
    rests_on = [history.choice.text] if history.choice else []
    rests_on += [execution.operations.real_time.text, _replica_assumption(execution)]
    if is_settled:
        rests_on.append(assume_quiescence(execution.trace.run.bounds.get(SETTLE), "read"))
    if not history.sessions.unclear_keys.all():  # Only registers are compared with their start.
        rests_on += [
            guess.with_alternatives(()) if is_violated else guess for guess in history.assumes
        ]
    return tuple(rests_on)


def _why_not_quiescent(
    history: SessionHistory, final: FinalReads, disagreeing: list[int]
) -> Statement:
    undeclared = Statement(
        Why.NOT_SETTLED,
        f"the run is not marked quiescent, and no bounds.{SETTLE} is declared",
        plain="nothing says how long the replicas may take to agree",
    )
    if not disagreeing:
        return undeclared

    key = disagreeing[0]
    rows = np.flatnonzero(final.key == key)
    values = list_values(history, final, key)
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
    return undeclared.reworded(f"{undeclared}; {seen}")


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


def _why_not_covered(
    history: SessionHistory, final: FinalReads, differing: list[int]
) -> tuple[list[Statement], tuple[str, ...]]:
    """The reason if the final reads leave out a replica or a key, and what to do about it."""
    if not differing:
        if unheard := why_unheard(history, final):
            return unheard, (READ_EVERYWHERE, SAY_IF_GONE)
        if unwritten := _why_unwritten_keys_differ(history, final):
            return unwritten, ("log every write, or start all replicas with the same values",)
    return _why_too_few_reads(history, final), ()


def _why_unwritten_keys_differ(history: SessionHistory, final: FinalReads) -> list[Statement]:
    """Without a write, nothing says when a key had to settle. But its reads should not differ."""
    sessions = history.sessions
    start = history.operations.start[sessions.operation]
    is_late = (final.last_write < 0)[sessions.key] & (
        start >= start[final.entry].min(initial=NEVER)
    )
    _, distinct = np.unique(
        combine_codes(sessions.key[is_late], sessions.value[is_late]), return_index=True
    )
    differing = np.flatnonzero(np.bincount(sessions.key[is_late][distinct]) > 1)
    if not len(differing):
        return []
    key = history.key_name(int(differing[0]))
    return [Statement(Why.EVENTS_MISSING, f"the reads of {key} differ, but no write is recorded")]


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
    last_call = history.call(final.last_write[few[0]])
    if last_call not in UPDATES and not history.model.canonical(last_call):
        why += f", because the unknown call `{last_call}` counts as a write"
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


def _replica_assumption(execution: Execution) -> Statement:
    if (column := name_servers(execution.trace)) in execution.trace:
        return Statement(Assumed.SESSIONS, f"replicas: as recorded ({column})", obvious=True)
    return Statement(
        Assumed.SESSIONS, "each client is assumed to use its own replica", routine=True
    )


def _counts(final: FinalReads, disagreeing: list[int]) -> dict[str, Any]:
    replica_counts = final.replica_counts()
    return {
        "written_keys": int(final.judged.sum()),
        "keys_with_final_reads": int((final.judged & (replica_counts > 0)).sum()),
        "keys_that_differ": len(disagreeing),
        HEARD: len(unique(final.replica)),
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
