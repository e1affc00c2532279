"""Finds what a tester says about its tests: a test runner, or a script that prints TEST FAILED."""

import numpy as np

from tracekit.base.arrays import Bool, Int64
from tracekit.english import trouble
from tracekit.inputs.lines.table import LineTable
from tracekit.inputs.lines.texts import Text
from tracekit.inputs.parse.runners import headers, reasons
from tracekit.inputs.parse.runners.output import RunnerOutput

STRAGGLERS = 20
"""Threads that outlive a test may log this many lines after its verdict."""
MAX_FAILURES = 10
NEAR = 1000
"""This many lines on each side of a verdict are kept, whatever they are."""
MAX_KEPT = 200_000


def select_failures(text: Text, verdicts: Int64) -> LineTable:
    """Returns the lines that may explain some verdicts. A subtest's reason can be far above its own."""

    def is_near(numbers: Int64) -> Bool:
        return np.asarray((np.abs(numbers[:, None] - verdicts) < NEAR).any(axis=1))

    kept = text.between(0, 0).whole()
    for numbers, texts in text.read():
        table = text.table(numbers, texts)
        is_telling = table.search(f"{headers.ANY_SORT}|{reasons.ANY_REASON}")
        is_kept = is_near(numbers) | (is_telling & (numbers < verdicts[-1]))
        kept = kept.followed_by(table.take(np.flatnonzero(is_kept))).take(slice(-MAX_KEPT, None))
    return kept


def find_failures(table: LineTable) -> list[list[int]]:
    """Returns the positions of each failed test's verdict and reason, for the last such tests."""
    failures = []
    for failure in RunnerOutput(table.texts).failures:
        lines = [failure.verdict, *failure.reason]
        is_of_package = table.take(slice(failure.verdict, None)).message(0).startswith("FAIL ")
        failures.append(sorted(lines) if is_of_package else lines)
    if not failures:
        verdicts = np.flatnonzero(table.search(headers.FAILS))[-MAX_FAILURES:].tolist()
        failures = [[at, *_find_exception(table, at)] for at in verdicts]
    return failures[-MAX_FAILURES:]


def _find_exception(table: LineTable, verdict: int) -> list[int]:
    """Returns the line below JUnit's verdict that says why the test failed."""
    lines = table.take(slice(verdict, verdict + 3))
    if not lines.search(headers.at_start(headers.JUNIT_FAILS))[0]:
        return []
    is_reason = lines.search(headers.at_start(r"(?: +=> )?(?:\w+\.)+[A-Z]"))
    return [verdict + int(at) for at in np.flatnonzero(is_reason)[:1]]


def ends_with_pass(ending: LineTable) -> bool:
    """Whether the last lines of a log say that its tests are over, and that the last one passed."""
    last = ending.take(slice(-STRAGGLERS, None))
    own = np.flatnonzero(last.search(f"{headers.OF_TESTER}|{trouble.CRASH}"))
    if not len(own):
        return False
    # After a single test's verdict, other lines may be those of the next test.
    verdict = headers.PASSES if own[-1] == len(last) - 1 else headers.ALL_PASS
    return bool(last.search(f"{verdict}|{headers.ALL_PASS}")[own[-1]])
