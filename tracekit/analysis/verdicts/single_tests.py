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

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace

import numpy as np

from tracekit.analysis.verdicts.doubts import Judge, ambiguity, withdraw
from tracekit.base.arrays import Bool, isin, unique
from tracekit.execution import Execution
from tracekit.results import CheckResult, Verdict
from tracekit.trace.origins.several_tests import (
    SeveralTests,
    can_separate,
    marked_tests,
    take_stretches,
    with_names_from,
)
from tracekit.trace.provenance.guesses import (
    ONE_AT_A_TIME,
    SEPARATE_TESTS,
    Guess,
    guess_shared_servers,
)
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

    if can_separate(execution.trace) and not several.is_unclear.all():
        results = list(map(_suggest_separating, results))
    return _keep_own_violations(results, several, execution, judge), judge_apart


def _suggest_separating(result: CheckResult) -> CheckResult:
    """Ids that several tests use can leave a check undecided."""
    if result.verdict is not Verdict.UNKNOWN or not result.required:
        return result
    step = f"{SEPARATE_TESTS}, if each test has its own servers"
    return replace(result, tried=(*result.tried, step))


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

    def try_stretches(is_kept: Bool, only: Collection[str]) -> list[CheckResult]:
        part = take_stretches(trace, several, is_kept)
        results = judge(Execution(part, execution.options), only)
        if any(one.verdict is Verdict.VIOLATED for one in results):
            # Finding the names takes a sort of the whole run, which most tests can do without.
            results = judge(Execution(with_names_from(trace, part), execution.options), only)
        return [one for one in results if one.check in only and _is_violated_in(trace, one)]

    is_tried = isin(np.arange(len(several.starts)), several.find_stretches(trace))
    is_tried &= ~several.is_unclear
    parents = several.parents[several.owners]
    for parent in unique(parents[is_tried]):
        is_in_family = is_tried & (parents == parent)
        of_family = try_stretches(is_in_family, checks)
        members = unique(several.owners[is_in_family])
        if len(members) == 1:
            yield from of_family
        elif of_family:
            violated = {result.check for result in of_family}
            for member in members:
                yield from try_stretches(is_tried & (several.owners == member), violated)


def _is_violated_in(whole: Trace, result: CheckResult) -> bool:
    """Linking may give a single test other processes, whose events the report could not show."""
    events = (event for violation in result.violations for event in violation.events)
    is_known = all(whole.find(event.event) is not None for event in events)
    return result.verdict is Verdict.VIOLATED and is_known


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
