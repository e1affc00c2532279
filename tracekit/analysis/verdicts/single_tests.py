"""Keeps only the violations that a single test shows, if a run has several.

    === RUN   TestVote/three
    n0 leads term 1
    === RUN   TestVote/five
    n1 leads term 1

This is a bug if the subtests share their servers, and fine if each has its own. The log does not say
which. So the run is checked as a whole, and each violated check runs again on each test by itself.
What a single test shows is a violation under both readings. Anything else is UNKNOWN.

A subtest may rely on what its parent has set up, and then seem wrong by itself. So the parent is
tried first, and its subtests only if it fails too.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace

import numpy as np

from tracekit.analysis.verdicts.doubts import Judge, ambiguity, withdraw
from tracekit.base.arrays import Int64, order_by
from tracekit.execution import Execution
from tracekit.results import CheckResult, Verdict
from tracekit.trace.origins.several_tests import (
    SeveralTests,
    can_separate,
    marked_tests,
    take_events,
)
from tracekit.trace.provenance.guesses import ONE_AT_A_TIME, Guess, guess_shared_servers
from tracekit.trace.trace import Trace


def judge_single_tests(
    results: Sequence[CheckResult], execution: Execution, judge: Judge
) -> tuple[Sequence[CheckResult], Judge]:
    """Returns the results that stand, and a judge that treats the run's other readings alike."""
    several = marked_tests(execution.trace.run)
    if several is None:
        return results, judge

    def judge_apart(other: Execution, only: Collection[str] | None) -> list[CheckResult]:
        return _keep_own_violations(judge(other, only), several, other, judge)

    return _keep_own_violations(results, several, execution, judge), judge_apart


def _keep_own_violations(
    results: Sequence[CheckResult], several: SeveralTests, execution: Execution, judge: Judge
) -> list[CheckResult]:
    """Returns the results, with UNKNOWN in place of each violation that needs several tests."""
    violated = {result.check for result in results if result.verdict is Verdict.VIOLATED}
    if not violated:
        return list(results)
    trace = execution.trace
    by_check = defaultdict(list)
    if can_separate(trace):
        for result in _find_violated(violated, several, execution, judge):
            by_check[result.check].append(result)

    guess = _guess_shared(several, trace)
    kept = []
    for result in results:
        if result.check in by_check:
            result = _merge(result, by_check[result.check], execution.options.listed)
        elif result.check in violated:
            doubt = ambiguity(result, guess, guess.alternatives[0], "it may hold.")
            result = withdraw(result, doubt)
        kept.append(result)
    return kept


def _find_violated(
    checks: set[str], several: SeveralTests, execution: Execution, judge: Judge
) -> Iterator[CheckResult]:
    """Yields the results of single tests that violate some of the checks."""
    trace = execution.trace

    def try_events(rows: Int64, only: Collection[str]) -> list[CheckResult]:
        results = judge(Execution(take_events(trace, rows), execution.options), only)
        return [one for one in results if one.check in only and one.verdict is Verdict.VIOLATED]

    stretches = several.find_stretches(trace)
    owners = several.owners[stretches]
    clear_rows = np.flatnonzero(~several.is_unclear[stretches])
    for family in _group(clear_rows, several.parents[owners]):
        members = _group(family, owners)
        of_family = try_events(family, checks)
        if len(members) == 1:
            yield from of_family
        elif of_family:
            for member in members:
                yield from try_events(member, {result.check for result in of_family})


def _group(rows: Int64, keys: Int64) -> list[Int64]:
    rows = rows[order_by(keys[rows])]
    return np.split(rows, np.flatnonzero(np.diff(keys[rows])) + 1) if len(rows) else []


def _merge(whole: CheckResult, parts: Sequence[CheckResult], most: int) -> CheckResult:
    """Returns a check's result with the violations of single tests in place of its own."""
    violations = [violation for part in parts for violation in part.violations]
    return replace(
        parts[0],
        required=whole.required,
        examined=whole.examined,
        violations=tuple(violations[:most]),
        violations_total=sum(part.violations_total for part in parts),
    )


def _guess_shared(several: SeveralTests, trace: Trace) -> Guess:
    if not can_separate(trace):
        return guess_shared_servers("the run has several tests", ONE_AT_A_TIME)
    stretches = several.find_stretches(trace)
    if (is_unclear := several.is_unclear[stretches]).any():
        place = trace.source(int(is_unclear.argmax()))
        return guess_shared_servers(f"more than one may have printed {place}", ONE_AT_A_TIME)
    owners = several.owners[stretches]
    row = int(np.argmax(owners != owners[0]))
    return guess_shared_servers(f"another test has printed {trace.source(row)}")
