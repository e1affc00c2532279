"""Reads the lines with which test runners announce a test.

It also tells which test each other line belongs to.

The runners are go test, the tester of MIT 6.824, pytest, cargo test, Maven's Surefire and Gradle.
"""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from functools import cache
from typing import NamedTuple

END = r"[ \t]*(?=\r?$)"
HEADERS = {
    "go": rf"=== RUN +(\S+){END}",
    "go resumes": rf"=== CONT +(\S+){END}",
    "go ends": rf" *--- (?:PASS|FAIL|SKIP): (\S+) \([\d.]+s\){END}",
    "course": rf"Test \(\d[A-D]?\): (.+)\.\.\.{END}",
    "course step": rf"Test: (.+)\.\.\.{END}",
    "course ends": rf" +\.\.\. (Passed)(?: --.*)?{END}",
    "pytest": rf"[\w./\\-]+\.py::([\w:]+(?:\[[^\]\n]*\])?)(?: |{END})",
    "pytest report": rf"_+ ((?:\w+\.)?test\w*(?:\[.*\])?) _+{END}",
    "cargo begins": rf"running ([2-9]|\d\d+) tests{END}",
    "cargo begins alone": rf"running (1) test{END}",
    "cargo ends": rf"test ([\w:]+) \.\.\. (?:ok|FAILED|ignored.*){END}",
    "cargo": r"test ([\w:]+) \.\.\. ",
    "cargo report": rf"---- ([\w:]+) stdout ----{END}",
    "maven": rf"(?:\[INFO\] )?Running ((?:\w+\.)*(?:[A-Z]\w*(?:Tests?|TestCase|IT)|Test[A-Z]\w*)){END}",
    "gradle": rf"([\w.$]+ > .+) STANDARD_(?:OUT|ERROR){END}",
    "other": rf"(=== (?:PAUSE|NAME) .*|PASS(?:ED)?|FAIL(?:ED)?|(?:ok|FAIL) *\t\S+\t.*|-+ Captured \w+ \w+ -+){END}",
}
"""By sort, a pattern for the start of a line. pytest and cargo print a test's first output on the
same line."""
ENDINGS = ("go ends", "course ends", "cargo ends", "other")


class Header(NamedTuple):
    """A line of a test runner. `sort` is a key of `HEADERS`."""

    line: int
    sort: str
    name: str


@cache
def _any_header() -> re.Pattern[bytes]:
    # A literal first character makes the search several times as fast as ``^`` does.
    return re.compile(rf"(?m)\n(?:{'|'.join(HEADERS.values())})".encode())


def strip_headers(data: bytes) -> tuple[bytes, list[Header]]:
    """Returns a text without what test runners wrote, and the runners' lines.

    The text keeps its line numbers.
    """
    lines = data if b"\n" in data else data.replace(b"\r", b"\n")
    text = b"\n" + lines
    sorts = list(HEADERS)
    headers: list[Header] = []
    kept = []
    line = 0
    done = 0
    for match in _any_header().finditer(text):
        assert match.lastindex is not None, "each pattern has one group"
        kept.append(text[done : match.start() + 1])
        line += kept[-1].count(b"\n")
        done = match.end()
        headers.append(
            Header(
                line, sorts[match.lastindex - 1], match[match.lastindex].decode(errors="replace")
            )
        )
    return (b"".join([*kept, text[done:]])[1:] if headers else data), headers


def announces_test(headers: list[Header]) -> bool:
    """Whether some of these lines begin a test."""
    return any(header.sort not in ENDINGS for header in headers)


@dataclass
class RunnerPosition:
    """Where a runner is in its output. It is plain JSON, so that a log can be read in pieces.

    Attributes
    ----------
    test: a unique name for the current test, which has its own servers. It is empty before the
        first one.
    step: a subtest or parallel test, which may share its servers with others. It is empty if there
        is none.
    is_mixed: whether several tests are writing at the same time.
    number: how many tests have begun.
    runs: how often each name has occurred.
    running: the parallel tests of Go that have not ended.
    in_go_test: whether go test announced the current test.
    steps: how many headers the course's tester has written in it.
    in_cargo: whether cargo test has begun. Until then, its header may be anybody's sentence.
    """

    test: str = ""
    step: str = ""
    is_mixed: bool = False
    number: int = 0
    runs: dict[str, int] = field(default_factory=dict)
    running: list[str] = field(default_factory=list)
    in_go_test: bool = False
    steps: int = 0
    in_cargo: bool = False

    def advance(self, header: Header) -> None:
        """Takes in the next header."""
        sort = header.sort
        name = header.name
        if sort.startswith("go"):
            self._advance_go(sort, name)
        elif sort.startswith("course"):
            self._advance_course(sort)
        elif sort.startswith("cargo begins"):
            # Unless a header says otherwise, its threads write at once.
            self._begin("parallel tests")
            self.in_cargo = True
            self.is_mixed = sort == "cargo begins"
        elif sort == "cargo" and not self.in_cargo:
            self.step = name
        elif sort == "gradle":  # It repeats the header whenever the stream or the test changes.
            self.test = name
        elif sort not in ENDINGS:
            self._begin(name)

    def _begin(self, name: str) -> None:
        self.number += 1
        self.runs[name] = self.runs.get(name, 0) + 1
        self.test = name if self.runs[name] == 1 else f"{name}#{self.runs[name]}"
        self.step = ""
        self.is_mixed = False
        self.running = []
        self.in_go_test = False
        self.steps = 0

    def _advance_go(self, sort: str, name: str) -> None:
        if sort == "go ends":
            self.running = [test for test in self.running if test != name]
        elif sort == "go" and "/" not in name:
            self._begin(name)
            self.in_go_test = True
        elif sort == "go":
            self.step = name
        else:
            if "/" not in name and not self.test.startswith("parallel tests"):
                self._begin("parallel tests")
                self.in_go_test = True
            self.running = [
                *(test for test in self.running if test != name.rpartition("/")[0]),
                name,
            ]
            self.step = name
        self.is_mixed = len(set(self.running)) > 1

    def _advance_course(self, sort: str) -> None:
        """Follows a course's tests: the next one begins where the last one passed.

        These tests start their servers before they print the header.

        Several headers within one Go test, and those without a lab's number, often share their
        servers.
        """
        is_whole_test = sort == "course" and not self.in_go_test
        if sort == "course ends":
            if self.steps and not self.in_go_test and not self.step:
                self._begin(f"test {self.number + 1}")
            return
        if is_whole_test and (self.steps or not self.test):
            self._begin(f"test {self.number + 1}")
        self.steps += 1
        if not is_whole_test and (self.steps > 1 or not self.in_go_test):
            self.step = f"{self.test or 'test'}/{self.steps}"
