"""Notes that a check holds only because of the skew that it was allowed."""

from dataclasses import replace

import numpy as np

from tracekit.base.statements import Assumed, has_code
from tracekit.checks.consistency.ladder import LINEARIZABLE
from tracekit.checks.rules.check import Check
from tracekit.execution import Execution, Options
from tracekit.order.physical_clocks.shared_clock import is_rounding
from tracekit.order.physical_clocks.skew import Skew
from tracekit.order.precedence.real_time import physical_clock
from tracekit.results import CheckResult, Verdict


def note_needed_skew(
    check: Check, execution: Execution, options: Options, result: CheckResult
) -> CheckResult:
    """Adds the fact ``needs_skew_ns`` to a pass that the recorded times alone would not give."""
    trace = execution.trace
    compares_times = has_code(result.rests_on, Assumed.REAL_TIME)
    if (
        result.verdict is not Verdict.HOLDS
        or not compares_times
        or physical_clock(trace) != "time_ns"
    ):
        return result
    skew_ns = options.skew_ns
    if skew_ns is None:
        declared_ns = Skew.declared(trace).largest_declared(np.arange(len(trace.processes)))
        skew_ns = 0 if is_rounding(trace, declared_ns) else declared_ns
    if not skew_ns:
        return result

    if check.name == LINEARIZABLE:  # It has judged the recorded times first.
        is_needed = "linearizable_by_skew" in result.facts
    else:
        one_clock = replace(options, skew_ns=0, listed=1)
        is_needed = bool(check.run(Execution(trace, one_clock), one_clock).violations)
    return (
        replace(result, facts={**result.facts, "needs_skew_ns": skew_ns}) if is_needed else result
    )
