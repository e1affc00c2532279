"""Tells apart the runs in logs that several runs of a program have written to.

Clocks begin a new run only if every process starts again, and none records a crash or restart.
Otherwise a process has lost its clock, which is a violation.
"""

from collections.abc import Callable
from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, isin, split_by_label, unique
from tracekit.base.statements import Assumed, Statement
from tracekit.checks.clock.logical import CountingClocks
from tracekit.checks.rules.rule import Finding, together
from tracekit.execution import Execution
from tracekit.order.precedence.real_time import ordering_clock, physical_clock
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

FIRST_STAMP = 1


def judge_each_run[ClocksT: CountingClocks](
    clocks: ClocksT, judge: Callable[[ClocksT], Finding]
) -> Finding:
    """Applies a rule to each run on its own, and adds up the findings."""
    runs = _rows_by_run(clocks)
    if not runs:
        return judge(clocks)
    executions = (Execution(clocks.trace.select(rows), clocks.execution.options) for rows in runs)
    findings = [judge(execution.derive(type(clocks))) for execution in executions]
    names = dict.fromkeys(name for finding in findings for name in finding.facts)
    facts = {name: sum(finding.facts.get(name, 0) for finding in findings) for name in names}
    sentence = (
        f"clocks: {len(runs):,} runs, checked separately (inferred: every process starts again)"
    )
    rests_on = (
        Statement(Assumed.READER, sentence),
        *(one for finding in findings for one in finding.rests_on),
    )
    total = together(clocks, "event", *findings, facts=facts, method=findings[0].method)
    return replace(total, rests_on=tuple(dict.fromkeys(rests_on)), locate=None)


def fresh_starts(clocks: CountingClocks) -> Int64:
    """The rows at which a clock falls as it would in a new run.

    That is to less than half, since the run's first events may be missing, or to any value if it
    merges a message's.
    """
    rows = clocks.still
    timed = clocks.timed
    rows = rows[(clocks.clock[rows] < clocks.clock[timed.before[rows]]) & ~timed.restarted[rows]]
    merges = (clocks.trace.kind[rows] == Kind.RECEIVE) & (clocks.name == "lamport")
    is_low = clocks.clock[rows] <= np.maximum(FIRST_STAMP, clocks.clock[timed.before[rows]] // 2)
    starts: Int64 = rows[merges | is_low]
    return starts


def may_begin_runs(clocks: CountingClocks, starts: Int64, is_last_part: bool) -> bool:
    """Whether a part's fresh starts may begin new runs, so that only the whole log can tell.

    The part must have each process's last timestamp and last fresh start from earlier parts.
    """
    trace = clocks.trace
    if trace.is_kind(Kind.CRASH, Kind.RESTART).any():
        return False
    going_on = np.flatnonzero(clocks.timed.present & ~isin(trace.process, trace.process[starts]))
    if is_last_part:
        return not len(going_on) and len(clocks.timed.first) > 1
    return not _overlap_in_time(trace, [going_on, starts])


def _rows_by_run(clocks: CountingClocks) -> list[Int64]:
    """The rows of each run, or an empty list unless there are several."""
    trace = clocks.trace
    starts = fresh_starts(clocks)
    if not len(starts) or trace.is_kind(Kind.CRASH, Kind.RESTART).any():
        return []
    processes = trace.process[clocks.timed.first]
    times_started = np.bincount(trace.process[starts], minlength=len(trace.processes))[processes]
    if len(processes) < 2 or len(unique(times_started)) > 1:
        return []

    run = _number_runs(clocks, starts)
    has_beginning = (
        len(unique(run[starts[clocks.clock[starts] <= FIRST_STAMP]])) == times_started[0]
    )
    stamped = np.flatnonzero(isin(trace.process, processes))
    runs = [stamped[at] for at in split_by_label(run[stamped]).values()]
    if not has_beginning or _overlap_in_time(trace, runs) or _crosses_runs(clocks, run).any():
        return []
    return runs


def _number_runs(clocks: CountingClocks, starts: Int64) -> Int64:
    """Shape (n,): how often each row's process has started again."""
    program = clocks.execution.program_order
    so_far = concat(0, np.cumsum(isin(program.rows, starts)))
    first = program.starts[clocks.trace.process]
    run: Int64 = so_far[first + program.index + 1] - so_far[first]
    return run


def _overlap_in_time(trace: Trace, runs: list[Int64]) -> bool:
    """Whether a run begins before the previous one has ended.

    The order of concatenated logs says nothing.
    """
    is_concatenated = np.count_nonzero(np.diff(trace.process)) < len(unique(trace.process))
    clock = "" if is_concatenated else ordering_clock(trace, np.concatenate(runs))
    column = trace.get(clock or physical_clock(trace))
    if column is None:
        return False
    times = [column.array[rows[column.has(rows)]] for rows in runs]
    spans = np.array([(own.min(), own.max()) for own in times if len(own)], np.int64).reshape(-1, 2)
    return bool((spans[1:, 0] < spans[:-1, 1]).any())


def _crosses_runs(clocks: CountingClocks, run: Int64) -> Bool:
    """Which receives have a message id that was sent only in other runs."""
    messages = clocks.messages
    sends = messages.sends
    receives = messages.receives
    in_run = messages.identity * (run.max() + 1) + run
    is_sent = isin(messages.identity[receives], messages.identity[sends])
    is_sent_in_own_run = isin(in_run[receives], in_run[sends])
    return is_sent & ~is_sent_in_own_run
