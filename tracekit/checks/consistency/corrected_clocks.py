"""Judges a history whose messages refute one shared clock, within the bounds that they give.

Each client's times are corrected by its estimated offset. What is left is an error of at most
`slack` between any two clients, about the shortest round trip. A verdict counts only if no such
error could reverse it:

- VIOLATED, if it is so although every call ends `slack` later. That orders only calls that are
  certainly ordered.
- HOLDS, if it is so although every call ends `slack` earlier. That orders all calls that may be
  ordered.
"""

from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Int64, concat, order_by, unique
from tracekit.base.statements import Assumed, Statement, Why, code_of
from tracekit.base.words import duration
from tracekit.execution import Execution, Options
from tracekit.history.operations import NEVER, Operations
from tracekit.order.physical_clocks.offsets import offsets_of
from tracekit.results import CheckResult, Verdict
from tracekit.trace.provenance.guesses import Guess
lazy from tracekit.checks.rules.check import CheckFunction


def judge_with_corrected_clocks(
    execution: Execution, options: Options, undecided: CheckResult, judge: CheckFunction
) -> CheckResult:
    """The verdict that holds for all offsets which the messages allow.

    undecided: the result without the clocks.
    """
    corrected = execution.derive(correct_clocks) if execution.operations.real_time.refuted else None
    if corrected is None:
        return undecided
    lenient, strict, slack = corrected
    result = judge(lenient, options)
    if result.verdict is Verdict.HOLDS and (
        strict is None or judge(strict, options).verdict is not Verdict.HOLDS
    ):
        sentence = (
            "messages show clock skew between the clients, but determine it only to within "
            f"{duration(slack)}, and an error of that size could hide a violation"
        )
        return replace(undecided, reasons=(Statement(Why.CLOCKS_DIFFER, sentence),))

    chosen = f"real time: each client's clock, corrected to within {duration(slack)}"
    guess = Guess(
        Assumed.REAL_TIME,
        chosen,
        "from the messages, assuming that no clock drifts or jumps",
        "--skew DURATION",
    )
    others = (one for one in result.rests_on if code_of(one) is not Assumed.REAL_TIME)
    return replace(result, rests_on=(guess, *others))


def correct_clocks(execution: Execution) -> tuple[Execution, Execution | None, int] | None:
    """Returns two versions of the run with corrected times, and the slack.

    The first has the slack as its skew, and the second has shortened calls.
    """
    trace = execution.trace
    operations = execution.operations
    offsets = offsets_of(execution.happens_before)
    clients = unique(operations.process).astype(np.int64)
    corrections = None if offsets is None else offsets.corrections(clients)
    column = trace.get("time_ns")
    if corrections is None or column is None:
        return None

    offset = np.zeros(len(trace.processes), np.int64)
    slack = corrections[1]
    offset[clients] = corrections[0]

    def with_times(times: Int64, skew_ns: int) -> Execution:
        run = replace(trace.run, bounds={**trace.run.bounds, "skew_ns": skew_ns})
        columns = {**trace.columns, "time_ns": replace(column, stored_values=times)}
        return Execution(replace(trace, columns=columns, run=run), execution.options)

    times = column.array - offset[trace.process]
    lenient = with_times(times, slack)
    corrected = lenient.operations
    shortened = times.copy()
    ended = corrected.end != NEVER
    shortened[corrected.completion[ended]] = np.maximum(
        corrected.end[ended] - slack, corrected.start[ended]
    )
    return lenient, with_times(shortened, 0) if _can_shorten(corrected, slack) else None, slack


def _can_shorten(operations: Operations, slack: int) -> bool:
    """Whether the calls can be shortened by the slack.

    They can if no call that is shorter than the slack may precede another client's call that began
    no later than it.
    """
    order = order_by(operations.start)
    start = operations.start[order]
    end = operations.end[order]
    process = operations.process[order]
    short = np.flatnonzero((end != NEVER) & (end - slack < start))
    low, high = (np.searchsorted(start, times[short], "right") for times in (end - slack, start))
    turns = np.cumsum(concat(0, process[1:] != process[:-1]))
    return bool((turns[low] == turns[high - 1]).all()) and bool((operations.invoke >= 0).all())
