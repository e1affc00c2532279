"""Collects the tests in a runner's output, with their verdicts.

A *test* is a stretch of the output: a test of Go or of the course, or a whole session of pytest or
unittest. Go's parallel tests count as one, because their lines are mixed. A *case* is whatever the
runner gives a name, so a test may have many::

    === RUN   TestVote            the test TestVote, with three cases
    === RUN   TestVote/three
    === RUN   TestVote/five

With ``-v``, Go announces each case and its end. Without it, Go names only those that fail, but the
tester of MIT's labs prints a banner and ``... Passed``. It starts its servers before the banner, so
a test's lines begin where the previous test ended.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Callable
from dataclasses import dataclass, field
from itertools import pairwise
from typing import NamedTuple

from tracekit.inputs.parse.runners.headers import BANNERS, Header
from tracekit.inputs.parse.runners.position import RunnerPosition
from tracekit.trace.origins.runner_tests import FAILED, PASSED

GO = "go test"
PYTEST = "pytest"
UNITTEST = "unittest"
PARALLEL = "parallel tests"


@dataclass(eq=False)
class Case:
    """Something that a runner has given a name. A line number is 0 if there is no such line.

    Attributes
    ----------
    failed_at: the line that says that it failed.
    report_at: the line below which pytest or unittest tells about it once more.
    is_announced: whether pytest or unittest has named it as it began.
    """

    name: str
    failed_at: int = 0
    report_at: int = 0
    is_announced: bool = False
    is_parallel: bool = False
    has_verdict: bool = False


@dataclass(eq=False)
class Test:
    """A stretch of the output. Its name is empty unless a runner has begun it.

    Attributes
    ----------
    is_announced: whether ``go test -v`` has begun it. The course's banners then mean nothing.
    is_unfinished: whether neither it nor its package has ended.
    crash: the line with which the program died. crashed_in: the test in that stack.
    exit: the line that says how the program exited.
    """

    name: str = ""
    runner: str = GO
    verdict: str | None = None
    first_line: int = 1
    last_line: int = 0
    cases: list[Case] = field(default_factory=list)
    is_announced: bool = False
    is_unfinished: bool = False
    crash: Header | None = None
    crashed_in: str = ""
    exit: Header | None = None

    @property
    def title(self) -> str:
        """The name to show. A Python session takes that of its only test, or of one that hangs."""
        is_told_by_last = self.is_unfinished or self.exit or len(self.cases) == 1
        if self.runner != GO and self.cases and is_told_by_last:
            return self.cases[-1].name
        return self.name or GO

    @property
    def failed_cases(self) -> list[Case]:
        """The cases that have failed, apart from those that fail because their subtests do."""
        failed = [case for case in self.cases if case.failed_at]
        parents = {case.name.rpartition("/")[0] for case in failed if self.runner == GO}
        return [case for case in failed if case.name not in parents]


class Turn(NamedTuple):
    """Says who writes, from a line up to the next turn.

    Attributes
    ----------
    case: the one that is running, if the runner has named any.
    speaker: the case whose messages Go prints. Even if others run too, it names that one.
    rivals: the cases that run at once, if several do.
    stream: what pytest has captured. One event may be in both ``stderr`` and ``log``.
    """

    line: int
    case: Case | None
    speaker: Case | None
    rivals: tuple[Case, ...] = ()
    stream: str = ""


class Collector:
    """Follows the runner's lines.

    end_of_block: given a line, returns the last of the indented lines below it, or else that line.

    Attributes
    ----------
    is_interleaved: whether several packages write at once, as gotestsum lets them.
    names_speakers: whether the output says so each time that another parallel test speaks.
    """

    def __init__(self, end_of_block: Callable[[int], int]) -> None:
        self.tests: list[Test] = []
        self.turns = [Turn(1, None, None)]
        self.is_interleaved = False
        self.names_speakers = True
        self._open_names: Counter[str] = Counter()
        self._end_of_block = end_of_block
        self._position = RunnerPosition()
        self._running = Test()
        self._package: list[Test] = []
        self._by_name: dict[str, list[Case]] = defaultdict(list)
        self._paused: set[str] = set()
        self._heading = ""
        self._has_workers = False

    def read(self, header: Header) -> None:
        """Takes in the next line of the runner."""
        self._position.advance(header)
        family = header.sort.partition(" ")[0]
        if family == "go":
            self._read_go(header)
        elif family == "course":
            self._read_course(header)
        elif family == PYTEST:
            self._read_pytest(header)
        elif family == UNITTEST:
            self._read_unittest(header)
        elif family in ("cargo", "maven", "gradle"):
            self._read_other(header)
        elif self._running.runner == GO:
            self._read_go_ending(header)
        elif header.name == "FAILED" and (case := self.turns[-1].case):
            case.failed_at = header.line

    def finish(self, last_line: int) -> None:
        """Takes in the end of the output."""
        self._interrupt(last_line)
        if self.tests:
            self.tests[-1].last_line = last_line
        for previous, test in pairwise(self.tests):
            test.first_line = previous.last_line + 1

    # Go and the course

    def _read_go(self, header: Header) -> None:
        name = header.name
        is_subtest = "/" in name
        match header.sort:
            case "go":
                if not is_subtest and not self._paused:
                    self._interrupt(header.line - 1)
                    self._extend_previous(header.line - 1)
                    self._running = Test(name, is_announced=True)
                self._open_names[name] += 1
                self._take_go_turn(header.line, self._add_case(name))
            case "go pauses":
                self._get_case(name).is_parallel = True
                if not is_subtest:
                    self._paused.add(name)
                    self._running.name = PARALLEL
            case "go resumes" | "go speaks":
                self._take_go_turn(header.line, self._get_case(name) if name else None)
            case "go ends":
                self._end_go_case(header)

    def _take_go_turn(self, line: int, speaker: Case | None) -> None:
        position = self._position
        running = list(dict.fromkeys(position.running))
        name = position.step or position.test.partition("#")[0]
        if len(running) == 1 and not name.startswith(f"{running[0]}/"):
            name = running[0]
        case = self._by_name[name][-1] if self._by_name.get(name) else None
        rivals = tuple(map(self._get_case, running)) if position.is_mixed else ()
        self.turns.append(Turn(line, case, speaker, rivals))

    def _end_go_case(self, header: Header) -> None:
        name = header.name
        has_failed = "--- FAIL" in header.text
        if "/" in name:  # Its verdict follows that of its parent.
            owner = self._package[-1] if self._package and not self._paused else self._running
            case = self._get_case(name, owner)
        else:
            is_running = name in self._paused or any(
                one.name == name for one in self._running.cases
            )
            self.is_interleaved |= self._open_names[name] > 0 and not is_running
            self._open_names[name] -= 1
            case = self._get_case(name) if self._running.is_announced else self._add_case(name)
        case.has_verdict = True
        if has_failed:
            case.failed_at = header.line
        self._take_go_turn(header.line, case)

        self._paused.discard(name)
        if "/" in name or self._paused:
            return
        running = self._running
        previous = self._package[-1] if self._package else None
        if has_failed and not running.name and previous and previous.verdict != FAILED:
            # The race detector fails a test after the course's tester has passed it.
            self.tests.pop()
            self._package.pop()
        running.name = running.name or name
        if running.failed_cases:
            self._end(self._end_of_block(header.line), FAILED)
        else:
            self._end(header.line, PASSED)

    def _read_course(self, header: Header) -> None:
        if self._running.is_announced:
            return
        if header.sort in BANNERS:
            self._interrupt(header.line - 1)
            banner = header.text[slice(*header.span)]
            self._running = Test(banner.strip().removesuffix("...").strip())
        else:
            self._end(header.line, PASSED)

    def _read_go_ending(self, header: Header) -> None:
        running = self._running
        match header.sort:
            case "crash" if self._has_just_failed(header.line):
                self._package[-1].crash = header
                self._extend_previous(header.line)
            case "crash":
                running.crash = running.crash or header
            case "frame" if running.crash:
                running.crashed_in = header.name
            case "gotestsum":
                self.names_speakers = False
            case "exits":
                running.exit = header
            case "verdict" if header.name == "PASS" and running.is_announced:
                self._end(header.line, PASSED)
                self._settle_package(PASSED)
            case "package ends":
                has_failed = header.text[header.span[0] :].startswith("FAIL")
                self._end_package(header.line, FAILED if has_failed else PASSED)

    def _has_just_failed(self, line: int) -> bool:
        """Go prints the verdict of a test that panics before it prints the panic."""
        if self._running.name or not self._package:
            return False
        previous = self._package[-1]
        return previous.verdict == FAILED and previous.last_line == line - 1

    # Python

    def _read_pytest(self, header: Header) -> None:
        name = header.name.replace("::", ".")
        line = header.line
        is_live = self._heading in ("", "test session starts")
        match header.sort:
            case "pytest heading":
                self._heading = name
                self._has_workers = False
            case "pytest workers":
                self._has_workers = True
            case "pytest" if is_live:  # Later, this is the title of a warning.
                case = self._begin_python_case(name, PYTEST, line)
                if re.match(r"FAILED\b|ERROR +\[", header.text[header.span[1] :]):
                    case.failed_at = line
            case "pytest report" | "pytest error":
                has_failed = self._heading not in ("PASSES", "XPASSES", "XFAILURES")
                self._report(name, PYTEST, line, has_failed=has_failed and not is_live)
            case "pytest capture":
                reported = self.turns[-1].speaker
                self.turns.append(Turn(line, reported, reported, stream=name))
            case "pytest fails":
                self._begin_session(PYTEST, line)
                if not any(case.failed_at for case in self._by_name[name]):
                    self._get_case(name).failed_at = line
            case "pytest timeout":  # It may end the session at once.
                self._begin_session(PYTEST, line)
                self._running.exit = header
            case "pytest ends":
                self._begin_session(PYTEST, line)
                has_failed = bool(re.search(r"\d (?:failed|error)", name))
                self._end_package(line, FAILED if has_failed else PASSED)

    def _read_unittest(self, header: Header) -> None:
        line = header.line
        if header.sort == "unittest":
            self._begin_python_case(header.name, UNITTEST, line)
        elif header.sort == "unittest fails":
            self._report(header.name.partition(" ")[0], UNITTEST, line, has_failed=True)
        else:
            self._begin_session(UNITTEST, line)
            announced = [case for case in self._running.cases if case.is_announced]
            self._end_package(line, FAILED if self._running.failed_cases else PASSED)
            # In a pipe, what the tests have printed may come out only when Python exits.
            if len(announced) > 1:
                late = Case(UNITTEST)
                self.turns.append(Turn(line, late, None, (late,)))

    def _begin_session(self, runner: str, line: int) -> None:
        if self._running.runner != runner:
            self._interrupt(line - 1)
            self._running = Test(runner, runner)

    def _begin_python_case(self, name: str, runner: str, line: int) -> Case:
        self._begin_session(runner, line)
        case = self._add_case(name)
        case.is_announced = True
        self.turns.append(Turn(line, case, case, (case,) if self._has_workers else ()))
        return case

    def _report(self, name: str, runner: str, line: int, *, has_failed: bool) -> None:
        """Takes in the title of a report, whose case may have been announced before."""
        self._begin_session(runner, line)
        unreported = [case for case in self._by_name[name] if not case.report_at]
        # Tests in different files may have one name.
        unreported.sort(key=lambda case: bool(case.failed_at) != has_failed)
        case = unreported[0] if unreported else self._add_case(name)
        case.report_at = line
        if has_failed:
            case.failed_at = line
        writer = self.turns[-1].case if unreported else case
        self.turns.append(Turn(line, writer, case, stream=self.turns[-1].stream))

    def _read_other(self, header: Header) -> None:
        position = self._position
        if header.sort in ("cargo", "cargo ends") and not position.in_cargo:
            return
        case = self._get_case(position.test)
        self.turns.append(Turn(header.line, case, None, (case,) if position.is_mixed else ()))

    # Cases and tests

    def _add_case(self, name: str, test: Test | None = None) -> Case:
        case = Case(name)
        (test or self._running).cases.append(case)
        self._by_name[name].append(case)
        return case

    def _get_case(self, name: str, test: Test | None = None) -> Case:
        """Returns the latest case with a name. It is added to the test unless it is there."""
        cases = self._by_name[name]
        is_known = cases and (test is None or not cases[-1].failed_at)
        return cases[-1] if is_known else self._add_case(name, test)

    def _end(self, line: int, verdict: str | None) -> None:
        test = self._running
        test.verdict = verdict
        test.is_unfinished = verdict is None
        test.last_line = line
        self.tests.append(test)
        self._package.append(test)
        self._running = Test()
        self._paused.clear()

    def _interrupt(self, line: int) -> None:
        """Ends the running test, if there is one, although the runner has given no verdict."""
        running = self._running
        has_failed = running.crash or running.exit or running.failed_cases
        if running.name:
            self._end(line, FAILED if has_failed else None)

    def _extend_previous(self, line: int) -> None:
        if self._package:
            self._package[-1].last_line = line

    def _settle_package(self, verdict: str) -> None:
        """A test's own verdict may be missing, as it is if output without a line feed precedes it."""
        for test in self._package:
            test.is_unfinished = False
            if verdict == PASSED:
                test.verdict = test.verdict or PASSED

    def _end_package(self, line: int, verdict: str) -> None:
        running = self._running
        has_failure = any(test.verdict == FAILED for test in self._package)
        has_crashed = verdict == FAILED and (running.crash or not has_failure)
        if running.name or has_crashed or not self._package:
            self._end(line, verdict)
        self._extend_previous(line)
        self._settle_package(verdict)
        self._running = Test()
        self._package = []
        self._by_name.clear()
        self._heading = ""
        self.turns.append(Turn(line + 1, None, None))
