"""Decides whether the times of a history can measure the settling time, and how exactly."""

from __future__ import annotations

import numpy as np

from tracekit.base.arrays import order_by, unique
from tracekit.base.statements import Statement, Why
from tracekit.base.words import duration
from tracekit.execution import Execution
from tracekit.history.operations import client_rows
from tracekit.order.faults.episodes import FAULTS
from tracekit.order.physical_clocks.shared_clock import compare_clocks
from tracekit.order.precedence.evidence import measure_precision
from tracekit.order.precedence.real_time import MINUTE_NS, physical_clock
from tracekit.results import CheckResult

GIVE_TIMES = "log a time for every call and fault, as `time_ns` or with {time} in a template"
DECLARE_IDLE = (
    "assume.quiescent = true in tracekit.toml instead of --settle, if the system was idle before "
    "the last reads"
)


def explain_missing_times(execution: Execution) -> CheckResult | None:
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
