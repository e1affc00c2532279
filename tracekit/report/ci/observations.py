"""Finds a line that every run of a group has, and that no healthy run has.

    violated:  acquired, lease ran out, acquired        healthy:  acquired, released
    violated:  retrying, lease ran out, acquired        healthy:  retrying, acquired ...

Here that is "lease ran out". Lines are compared by shape, so their numbers may differ. The line may
be a cause, a consequence or chance, so it is only quoted. Weaker differences, such as a line that
is merely more frequent, mislead more often than they help.

The healthy runs also show which messages of a failed test cannot be its reason.
"""

import re
from collections.abc import Iterator, Mapping, Sequence, Set
from dataclasses import replace

import numpy as np

from tracekit.base.words import clean
from tracekit.inputs.lines.files import LogFiles, as_quoted, with_node_logs
from tracekit.inputs.lines.table import LineTable
from tracekit.inputs.parse.runners.headers import FAILURE_REPORT, OF_TESTER, SORTS
from tracekit.inputs.parse.runners.reasons import GO_MESSAGE
from tracekit.report.ci.groups import Observation, RunGroup, find_test_failure, group_runs
from tracekit.report.ci.outcome import CheckedRun, Status
from tracekit.trace.trace import Trace

MIN_FAILING = 2
MIN_HEALTHY = 5
FEW_SHAPES = 20
"""For up to this many shapes, searching for their words is faster than shaping every line."""
MESSAGE = rf"{GO_MESSAGE}|^E {{3,}}(?:assert |[\w.]*(?:Error|Exception|Failed)\b)"
MAX_SAMPLED = 20
"""This many healthy runs show which of a test's messages are routine."""


def group_by_lines(runs: Sequence[CheckedRun], traces: Sequence[Trace | None]) -> list[RunGroup]:
    """Does what `group_runs` does, and adds what the runs' lines show.

    traces: those of the runs. One that is None has no lines to compare.
    """
    groups = group_runs(runs)
    healthy = [at for group in groups if group.is_healthy for at in group.runs]
    healthy_traces = [traces[at] for at in healthy]
    failed = {at: traces[at] for at, run in enumerate(runs) if _may_hide_reason(run)}
    if failed:
        groups = group_runs(runs, _find_reasons(failed, healthy_traces[-MAX_SAMPLED:]))

    def name_tests(positions: Sequence[int]) -> set[str]:
        return {test.name for at in positions if (test := runs[at].result.trace.test)}

    def observe(group: RunGroup) -> Observation | None:
        if group.is_healthy or len(group.runs) < MIN_FAILING or len(healthy) < MIN_HEALTHY:
            return None
        tests = name_tests(group.runs)
        # Without -v, Go names only the tests that fail.
        passed = {name for name in name_tests(healthy) if name.isidentifier()}
        if len(tests) == 1 and passed and tests.isdisjoint(passed):
            return None  # All that only this test logs would stand out.
        seen = _compare([traces[at] for at in group.runs], healthy_traces)
        return None if seen and seen.text in group.title else seen

    return [replace(group, observation=observe(group)) for group in groups]


def _may_hide_reason(run: CheckedRun) -> bool:
    """Whether a run's test failed, and its result may quote a line that does not say why."""
    test = run.result.trace.test
    has_crashed = test is not None and re.match(SORTS["crash"], test.message)
    if run.status is Status.VIOLATED or has_crashed:
        return False
    return bool(find_test_failure(run.result))


def _find_reasons(
    failed: Mapping[int, Trace | None], healthy: Sequence[Trace | None]
) -> dict[int, str]:
    """Returns each failed test's last message that is not routine.

    Go prints a failure just like a remark such as "cleaning up", which passing tests print too.
    """
    routine = {
        shape for trace in healthy for one in _read_messages(trace) for shape in one.shapes.labels
    }
    reasons = {}
    for at, trace in failed.items():
        for messages in _read_messages(trace):
            unusual = np.flatnonzero(~messages.shapes.among(list(routine)))
            if len(unusual):
                reasons[at] = messages.message(unusual[-1]).removeprefix("E ")
    return reasons


def _read_messages(trace: Trace | None) -> Iterator[LineTable]:
    tables = (one.take(np.flatnonzero(one.search(MESSAGE))) for one in _read_tables(trace))
    return filter(len, tables)


def _compare(
    failing: Sequence[Trace | None], healthy: Sequence[Trace | None]
) -> Observation | None:
    shortest, *others = failing
    shapes = _find_shapes(shortest) or set()

    # The first few healthy runs usually rule out every shape, and the longest rule out most.
    compared = 0
    for trace in reversed(healthy):
        if not shapes:
            return None
        harmless = _find_shapes(trace, shapes)
        if harmless is not None:
            shapes -= harmless
            compared += 1
    if compared < MIN_HEALTHY:
        return None
    for trace in others:
        if not shapes:
            return None
        shapes &= _find_shapes(trace, shapes) or set()

    introduction = f"Each has a line like this, and none of {compared:,} runs that hold does:"
    for table in _read_tables(shortest):
        hits = np.flatnonzero(table.shapes.among(list(shapes)))
        if len(hits):
            text = as_quoted(table.message(hits[0]))
            return Observation(clean(text), clean(table.place(hits[0])), introduction)
    return None


def _find_shapes(trace: Trace | None, wanted: Set[str] = frozenset()) -> set[str] | None:
    """Returns the shapes of a run's lines, or None if it has no lines.

    wanted: if there are any, other shapes may be left out. If not, those of the tester are.
    """
    pieces = []
    for table in _read_tables(trace):
        if 0 < len(wanted) <= FEW_SHAPES:
            is_kept = table.search("|".join(max(shape.split(), key=len) for shape in wanted))
        elif wanted:
            is_kept = np.ones(len(table), np.bool_)
        else:  # That only failed tests say FAIL is no news.
            is_in_report = np.logical_or.accumulate(table.search(FAILURE_REPORT))
            is_kept = ~table.search(OF_TESTER) & ~is_in_report
        kept = table.take(np.flatnonzero(is_kept))
        pieces.append(kept.shapes.labels if kept else [])
    return {shape for piece in pieces for shape in piece if len(shape) > 1} if pieces else None


def _read_tables(trace: Trace | None) -> Iterator[LineTable]:
    if trace is None:
        return
    files = LogFiles(with_node_logs(trace))
    for path in filter(files.has_lines, files.paths):
        yield from files.own_text(path).tables()
