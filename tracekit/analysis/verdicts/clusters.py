"""Offers `new-run` beside a violation that may come from several clusters in one test.

    === RUN   TestElect
    n1 leads term 1         A table-driven test may start a cluster for each of its rows,
    n1 leads term 2         and its runner prints nothing between them.
    n3 leads term 1

A server that has lost its state prints the same lines, and therefore the finding stays.
"""

from dataclasses import replace

import numpy as np

from tracekit.base.arrays import order_by
from tracekit.inputs.read.language.verbs import NEW_RUN
from tracekit.results import CheckResult
from tracekit.trace.origins.runner_tests import PASSED, marked_test
from tracekit.trace.provenance.accounts import joint_uses
from tracekit.trace.trace import Trace

ADVICE = (
    "If it starts several clusters, describe the line with which each begins, as in "
    f"--line 'starting {{}} servers => {NEW_RUN}'."
)


def offer_new_run(results: list[CheckResult], trace: Trace) -> list[CheckResult]:
    """Adds the advice to the run's first violation, if its test passed or its terms start over."""
    test = marked_test(trace.run)
    is_declared = any(NEW_RUN in use.verbs for use in joint_uses(trace.accounts))
    violated = [result for result in results if result.required and result.violations]
    if test is None or is_declared or not violated:
        return results
    if test.verdict == PASSED:
        sign = "The test passed."
    elif _do_terms_start_over(trace):
        sign = "The terms start over within the test."
    else:
        return results

    earliest = min(violated, key=lambda result: result.position)
    first, *others = earliest.violations
    first = replace(first, unless=f"{first.unless} {sign} {ADVICE}".lstrip())
    advised = replace(earliest, violations=(first, *others))
    return [advised if result is earliest else result for result in results]


def _do_terms_start_over(trace: Trace) -> bool:
    """Whether somebody becomes the leader of the first term after a later one has had a leader."""
    terms = trace.get("raft.term")
    lines = trace.get("line")
    if terms is None or lines is None:
        return False
    elections = np.flatnonzero(trace.named("raft.become_leader") & terms.filled)
    led = terms.array[elections[order_by(lines.array[elections])]]
    return bool(((led <= 1) & (led < np.maximum.accumulate(led))).any())
