"""Finds what a test runner says about its tests."""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from tracekit.base.arrays import concat
from tracekit.english import trouble

if TYPE_CHECKING:
    from tracekit.inputs.lines.table import LineTable

STRAGGLERS = 20
"""Threads that outlive a test may log this many lines after its verdict."""
MAX_FAILURES = 10
MAX_MESSAGE = 4


def find_failures(table: LineTable) -> list[list[int]]:
    """Returns the positions of each failed test's verdict and reason, for the last such tests."""
    verdicts = np.flatnonzero(table.search(trouble.TEST_FAILED))[-MAX_FAILURES:].tolist()
    is_of_package = table.search(trouble.PACKAGE_FAILED)
    failures: list[list[int]] = []
    for at in verdicts:
        reason = _find_last_words(table, at) if is_of_package[at] else _find_reason(table, at)
        if reason or not (is_of_package[at] and failures):
            failures.append(sorted([at, *reason]))
    return failures


def _find_reason(table: LineTable, verdict: int) -> list[int]:
    """Go prints a test's messages below its verdict, or with ``-v`` while it runs."""
    is_reason = concat(table.search(trouble.TEST_REASON), False)
    if below := int(np.argmin(is_reason[verdict + 1 :])):
        return [verdict + below]
    is_boundary = table.search(f"{trouble.TEST_BEGINS}|{trouble.TEST_PASSED}|{trouble.TEST_FAILED}")
    start = int(np.flatnonzero(is_boundary[:verdict]).max(initial=-1))
    if start >= 0 and not table.search(trouble.TEST_BEGINS)[start]:
        return []  # Those messages are the previous test's.
    return [start + 1 + int(at) for at in np.flatnonzero(is_reason[start + 1 : verdict])[-1:]]


def _find_last_words(table: LineTable, verdict: int) -> list[int]:
    """``log.Fatal`` ends all tests at once, so its line is the last before the package's verdict."""
    at = verdict - 1
    if at >= 0 and table.message(at).startswith("exit status"):
        at -= 1
    is_logged = at >= 0 and table.is_head[at] and not table.search(trouble.TESTER)[at]
    if not is_logged:
        return []
    # A message of several lines begins with one that ends in a colon.
    first = max(at - MAX_MESSAGE + 1, 0)
    openings = first + np.flatnonzero(table.take(slice(first, at)).search(r"\d:\d\d:\d\d.*:$"))
    return list(range(int(openings[-1]) if len(openings) else at, at + 1))


def ends_with_pass(ending: LineTable) -> bool:
    """Whether the last lines of a log say that its tests are over, and that the last one passed."""
    last = ending.take(slice(-STRAGGLERS, None))
    own = np.flatnonzero(last.search(f"{trouble.TESTER}|{trouble.TEST_BEGINS}|{trouble.CRASH}"))
    if not len(own):
        return False
    # After a single test's verdict, other lines may be those of the next test.
    verdict = trouble.TEST_PASSED if own[-1] == len(last) - 1 else trouble.ALL_PASSED
    return bool(last.search(f"{verdict}|{trouble.ALL_PASSED}")[own[-1]])
