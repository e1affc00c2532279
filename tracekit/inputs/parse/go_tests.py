"""Finds the tests in the output of ``go test``, with their verdicts.

With ``-v``, Go announces each test and its end. Without it, Go names only the tests that fail, but
the tester of MIT's labs prints a banner and ``... Passed``. It starts its servers before the
banner, so a test's lines begin where the previous test ended.
"""

from __future__ import annotations

import re
from dataclasses import dataclass, field, replace

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Int64
from tracekit.base.words import shorten
from tracekit.inputs.parse.runner_headers import END, HEADERS
from tracekit.trace.columns import matching
from tracekit.trace.origins.runner_tests import FAILED, PASSED, RunnerTest

LINES = {
    "begins": HEADERS["go"],
    "pauses": r"=== PAUSE +(\S+)",
    "ends": HEADERS["go ends"],
    "banner": f"{HEADERS['course']}|{HEADERS['course step']}",
    "passed": HEADERS["course ends"],
    "message": r"(?: {4,}|\t)(\w+\.go:\d+: .+)|Fatal: (.+)",
    "crash": r"(?:[\d/:. ]+ )?((?:panic|fatal error|apply error): .+)",
    "frame": r"[\w./-]+\.(Test\w+)\(0x",
    "exits": rf"(exit status \d+|signal: \w+){END}",
    "package ends": r"(?:ok|FAIL) *[\t ](\S+)\s+(?:[\d.]+s\b|\(cached\))",
}
"""By sort, a pattern for the start of a line."""


def _any_of(*sorts: str) -> str:
    """Returns an expression for RE2, which cannot look ahead."""
    return "^(?:{})".format("|".join(LINES[sort] for sort in sorts).replace(END, r"\s*$"))


BANNER = _any_of("banner")
BOUNDARY = _any_of("begins", "ends", "banner", "passed", "package ends")
UNNAMED = "go test"
MAX_MESSAGE = 300


def find_tests(texts: pa.Array, numbers: Int64 | None = None) -> list[RunnerTest]:
    """Returns the tests in some lines, in order. If there are any, each line belongs to one.

    Tests that run in parallel count as one, and subtests belong to their parent.

    numbers: the number of each line, if some lines are left out.
    """
    if not len(texts) or not matching(texts, BOUNDARY).any():
        return []
    if numbers is None:
        numbers = np.arange(1, len(texts) + 1)
    rows = np.flatnonzero(matching(texts, _any_of(*LINES)))
    output = _Output()
    for number, text in zip(numbers[rows].tolist(), texts.take(rows).to_pylist(), strict=True):
        for sort, pattern in LINES.items():
            if match := re.match(pattern, text):
                output.read(sort, match[match.lastindex or 0].strip(), text, number)
                break
    return output.finish(int(numbers[-1]))


@dataclass
class _Running:
    """What has been printed since the last test ended."""

    name: str = ""
    message: str = ""
    crash: str = ""
    failed_name: str = ""
    is_verbose: bool = False
    paused: set[str] = field(default_factory=set)


class _Output:
    """Follows the runner's lines, and collects the tests that have ended."""

    def __init__(self) -> None:
        self.tests: list[RunnerTest] = []
        self.running = _Running()
        # The last test that has ended in this call of `go test`, and whether any has failed.
        self.previous: RunnerTest | None = None
        self.has_failure = False

    def read(self, sort: str, value: str, text: str, line: int) -> None:
        running = self.running
        match sort:
            case "begins" if "/" not in value and not running.paused:
                self._interrupt(line - 1)
                self._amend(line - 1)
                self.running = _Running(value, is_verbose=True)
            case "pauses" if "/" not in value:
                running.paused.add(value)
                running.name = "parallel tests"
            case "ends" if "/" not in value:
                self._end_go_test(value, line, has_failed="--- FAIL" in text)
            case "banner" if not running.is_verbose:
                self._interrupt(line - 1)
                self.running = _Running(text.strip().removesuffix("...").strip())
            case "passed" if not running.is_verbose:
                self._end(line, PASSED)
            case "message" | "crash" if self._has_just_failed():
                self._explain_failure(value, line)
            case "message":
                running.message = value
            case "crash":
                running.crash = running.crash or value
            case "frame" if running.crash:
                running.failed_name = value
            case "exits":
                running.message = value
            case "package ends":
                self._end_package(line, FAILED if text.startswith("FAIL") else PASSED)

    def finish(self, last_line: int) -> list[RunnerTest]:
        self._interrupt(last_line)
        if self.tests:
            self.tests[-1] = replace(self.tests[-1], last_line=last_line)
        return self.tests

    def _has_just_failed(self) -> bool:
        return not self.running.name and self.previous is not None and self.previous.has_failed

    def _explain_failure(self, message: str, line: int) -> None:
        """Without ``-v``, a test's messages follow its verdict, and the fatal one comes last."""
        failed = self.tests[-1]
        if not failed.message or line == failed.last_line + 1:
            self._amend(line, replace(failed, message=shorten(message, MAX_MESSAGE)))

    def _end_go_test(self, name: str, line: int, *, has_failed: bool) -> None:
        running = self.running
        running.paused.discard(name)
        if has_failed:
            running.failed_name = running.failed_name or name
        if running.paused:
            return
        if has_failed and not running.name and self.previous and not self.previous.has_failed:
            # The race detector fails a test after the course's tester has passed it.
            self.tests.pop()
        running.name = running.name or name
        self._end(line, FAILED if running.failed_name else PASSED)

    def _end_package(self, line: int, verdict: str) -> None:
        has_crashed = verdict == FAILED and (self.running.crash or not self.has_failure)
        if self.running.name or has_crashed or self.previous is None:
            self._end(line, verdict)
        self._amend(line)
        self.running = _Running()
        self.previous = None
        self.has_failure = False

    def _interrupt(self, line: int) -> None:
        """Ends the running test, if there is one, although the runner has given no verdict."""
        running = self.running
        has_exited = re.match(LINES["exits"], running.message)
        if running.name:
            self._end(line, FAILED if running.crash or running.failed_name or has_exited else None)

    def _end(self, line: int, verdict: str | None) -> None:
        running = self.running
        name = running.name
        message = ""
        if verdict == FAILED:
            self.has_failure = True
            name = running.failed_name or name
            message = shorten(running.crash or running.message, MAX_MESSAGE)
        first_line = self.tests[-1].last_line + 1 if self.tests else 1
        self.previous = RunnerTest(name or UNNAMED, verdict, message, first_line, line)
        self.tests.append(self.previous)
        self.running = _Running()

    def _amend(self, last_line: int, changed: RunnerTest | None = None) -> None:
        """Extends the test that has ended last."""
        if self.previous is not None:
            self.previous = replace(changed or self.previous, last_line=last_line)
            self.tests[-1] = self.previous
