"""What one command found in all its runs.

It is also available as the flat list of cases that every host's format is made from.

There is one case per check and run, because one bug can break a rule a thousand times, and hosts
show only a few annotations.
"""

import hashlib
import os
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import KW_ONLY, field, replace
from enum import StrEnum
from functools import cached_property
from pathlib import Path
from typing import Any, NamedTuple

from tracekit.analysis.blame.ranking import causes_first
from tracekit.analysis.result import RunResult
from tracekit.analysis.stall import Stall, State
from tracekit.base.immutable import immutable_value
from tracekit.base.locations import parse_place
from tracekit.base.statements import Statement, Why, with_its_step
from tracekit.base.words import clean, count
from tracekit.errors import TracekitError
from tracekit.inputs.find.paths import relative
from tracekit.report.finding import sentences
from tracekit.report.terminal import WIDTH, explain
from tracekit.results import CheckResult, Verdict
from tracekit.trace.origins.runner_tests import RunnerTest, name_with_verdict
from tracekit.trace.run import PROGRESS
lazy from tracekit.report.stall import describe_stall


class Status(StrEnum):
    """The status of a case or a run, worst first.

    ACCEPTED and GONE are violations in the baseline. STUCK and MAYBE_STUCK are warnings about a
    run whose progress is not required. FAILED warns that the run's own test failed.
    """

    UNREADABLE = "unreadable"
    VIOLATED = "violated"
    UNKNOWN = "unknown"
    FAILED = "failed"
    STUCK = "stuck"
    MAYBE_STUCK = "maybe stuck"
    GONE = "gone"
    ACCEPTED = "accepted"
    HOLDS = "holds"

    @property
    def exit_code(self) -> int:
        """Nonzero if this status fails the command."""
        return {Status.UNREADABLE: 2, Status.VIOLATED: 1, Status.UNKNOWN: 3}.get(self, 0)


WARNINGS = {State.STUCK: Status.STUCK, State.SUSPECTED: Status.MAYBE_STUCK}


def worst(statuses: Iterable[str]) -> Status:
    """The worst status. With none it is UNKNOWN, because checking nothing is not a pass."""
    return min(map(Status, statuses), key=list(Status).index, default=Status.UNKNOWN)


def list_statuses(numbers: Mapping[Status, int]) -> str:
    """``4 violated, 193 hold``, given the number of runs with each status."""
    return ", ".join(f"{runs:,} {name_status(one, runs)}" for one, runs in numbers.items() if runs)


def name_status(status: Status, runs: int) -> str:
    """The word for the status of some runs."""
    return "hold" if status is Status.HOLDS and runs > 1 else status


class Place(NamedTuple):
    """A file, and a line in it where one is known."""

    file: str
    line: int | None = None

    def __str__(self) -> str:
        return clean(f"{self.file}:{self.line}" if self.line else self.file)

    @property
    def path(self) -> str:
        """The path relative to the checkout's root, as hosts expect it, wherever the step runs."""
        return relative(
            self.file or ".",
            os.environ.get("GITHUB_WORKSPACE") or os.environ.get("CI_PROJECT_DIR") or ".",
        )


@immutable_value
class Case:
    """A required check of a run, a stall, a failed test, or an unreadable file.

    No text has control characters.

    Attributes
    ----------
    place: where the rule was first broken.
    summary, text: one line; the whole explanation.
    steps: the events of the first violation.
    test: the name of the run's test, if it has one.
    """

    _: KW_ONLY
    run: str
    check: str
    status: Status
    place: Place
    summary: str = ""
    text: str = ""
    steps: tuple[tuple[Place, str], ...] = ()
    seconds: float = 0.0
    test: str = ""

    @property
    def fingerprint(self) -> str:
        """Stays the same when the run is recorded again.

        A host thus does not mistake an old alert for a new one.
        """
        identity = f"{self.run}\n{self.check}\n{self.status is Status.UNKNOWN}"
        return hashlib.sha256(identity.encode()).hexdigest()


@immutable_value
class CheckedRun:
    """A run's result, and what the baseline says about its checks, by name.

    Attributes
    ----------
    accepted: known violations, with the user's reason.
    exceeded: checks with more violations than the baseline allows, with what it allows.
    gone: checks that hold although the baseline lists violations for them.
    """

    result: RunResult
    files: tuple[str, ...]
    accepted: Mapping[str, str] = field(default_factory=dict)
    exceeded: Mapping[str, str] = field(default_factory=dict)
    gone: tuple[str, ...] = ()

    @property
    def name(self) -> str:
        """``runs/a.jsonl``, ``runs/n1.log and 2 more files``."""
        first, *more = sorted(self.files, key=lambda file: (file.count(os.sep), file))
        return clean(os.path.normpath(first)) + (
            f" and {count(len(more), 'more file')}" if more else ""
        )

    @cached_property
    def remaining(self) -> RunResult:
        """The result without accepted violations.

        What their checks left undecided stays undecided.
        """
        if not self.accepted:
            return self.result
        checks = (
            replace(check, violations=(), violations_total=0)
            if check.check in self.accepted
            else check
            for check in self.result.checks
            if check.reasons or check.check not in self.accepted
        )
        stall = None if PROGRESS in self.accepted else self.result.stall
        return replace(self.result, checks=tuple(checks), stall=stall)

    @property
    def warning(self) -> Status | None:
        """The status of a stall that no check reports."""
        stall = self.result.stall
        return WARNINGS.get(stall.state) if stall and PROGRESS not in self.result else None

    @cached_property
    def status(self) -> Status:
        """The verdict, or ACCEPTED if every violation is known."""
        fails = any(
            check.verdict in (Verdict.VIOLATED, Verdict.UNKNOWN)
            for check in self.remaining.required
        )
        return Status.ACCEPTED if self.accepted and not fails else Status(self.remaining.verdict)

    def cases(self) -> list[Case]:
        """The run's cases. There is always at least one."""
        remaining = {check.check: check for check in self.remaining.required}
        checks = [
            remaining.get(c.check, c)
            for c in self.result.required
            if c.verdict is not Verdict.NOT_APPLICABLE
        ]
        nothing = CheckResult(
            check="nothing-examined",
            reasons=(
                Statement(Why.NOTHING_EXAMINED, "no required check found anything to examine"),
            ),
            tried=("tracekit explain mapping, which lists the fields that checks need",),
        )
        cases = [self._case(check) for check in causes_first(checks) or [nothing]]
        if self.result.stall and self.warning:
            cases.append(self._stall_case(self.result.stall, self.warning))
        test = self.result.trace.test
        if test and test.has_failed:
            cases.append(self._failed_test_case(test))
        return [replace(case, test=clean(test.name)) for case in cases] if test else cases

    def _failed_test_case(self, test: RunnerTest) -> Case:
        text = name_with_verdict(test)
        if test.message:
            text += f": {clean(test.message)}"
        accounts = self.result.trace.accounts
        place = self.locate(f"{accounts[0].source}:{test.last_line}" if accounts else None)
        return Case(
            run=self.name,
            check="test",
            status=Status.FAILED,
            place=place,
            summary=shorten(text, 500),
            text=text,
        )

    def _stall_case(self, stall: Stall, status: Status) -> Case:
        summary = sentences(stall.summary)[0]
        lines = describe_stall(stall, WIDTH, PROGRESS in self.result)
        steps = tuple(
            (self.locate(note.source), shorten(clean(note.text), 500))
            for note in stall.notes
            if note.event
        )
        return Case(
            run=self.name,
            check=PROGRESS,
            status=status,
            place=self.locate(stall.source),
            summary=shorten(clean(summary), 500),
            text="\n".join(lines),
            steps=steps,
        )

    def _case(self, check: CheckResult) -> Case:
        case = Case(
            run=self.name,
            check=clean(check.check),
            status=Status(check.verdict),
            place=self.locate(None),
            seconds=check.seconds,
        )
        if check.check in self.gone:
            gone = (
                "The violation in the baseline no longer occurs. Remove it with --update-baseline."
            )
            return replace(case, status=Status.GONE, summary=gone, text=gone)
        if check.verdict is Verdict.HOLDS:
            return case

        stall = self.result.stall
        if check.check == PROGRESS and stall and stall.state in WARNINGS:
            status = Status.ACCEPTED if PROGRESS in self.accepted else case.status
            return self._stall_case(stall, status)

        result = self.result
        if result.trace.is_drafted_prose:  # The terminal shows a guess's doubts only with -v.
            result = result.without_unshown_lines()
            check = result[check.check]
        case = replace(case, text=explain(check, result))
        if check.verdict is Verdict.UNKNOWN:
            why = "; ".join(map(with_its_step, check.reasons)) or "nothing could be examined"
            return replace(case, summary=shorten(clean(f"Unknown: {why}"), 500))
        events = check.violations[0].events if check.violations else ()
        if check.violations:
            summary = sentences(check.violations[0].summary)[0]
        else:
            summary = "The check is violated."

        steps = tuple(
            (self.locate(e.source), shorten(clean(f"{e.event} {e.text}"), 500)) for e in events
        )
        return replace(
            case,
            status=Status.ACCEPTED if check.check in self.accepted else Status.VIOLATED,
            summary=shorten(clean(summary), 500),
            place=steps[-1][0] if steps else case.place,
            steps=steps,
        )

    def locate(self, source: str | None) -> Place:
        """The file and line of ``n1.log:912``.

        Only files that were read qualify, as a trace may name any source.
        """
        name, line = parse_place(source)
        fitting = [
            file for file in self.files if Path(file).absolute().as_posix().endswith(f"/{name}")
        ]
        if len(fitting) == 1 and line is not None and line < 10**9:
            return Place(fitting[0], line or None)
        return Place(self.files[0])

    def to_json(self) -> dict[str, Any]:
        """``tracekit.result/1``. The baseline changes no verdict in it."""
        baseline = {"accepted": list(self.accepted), "gone": list(self.gone)}
        return self.result.to_json() | (
            {"baseline": baseline} if self.accepted or self.gone else {}
        )


@immutable_value
class Outcome:
    """All runs, the errors by path, and the number of skipped files.

    It also has the outputs that could not be written.
    """

    runs: Sequence[CheckedRun]
    errors: Mapping[str, TracekitError]
    skipped: int = 0
    unwritten: Sequence[TracekitError] = ()

    @property
    def statuses(self) -> Counter[Status]:
        """How many runs have each status."""
        return Counter([run.status for run in self.runs] + [Status.UNREADABLE] * len(self.errors))

    @property
    def exit_code(self) -> int:
        """The exit code of the worst run, or 2 if an output could not be written."""
        return 2 if self.unwritten else worst(self.statuses).exit_code

    @property
    def failed_tests(self) -> list[RunnerTest]:
        """The tests that their own runner has failed, whatever the checks say."""
        tests = (run.result.trace.test for run in self.runs)
        return [test for test in tests if test and test.has_failed]

    @property
    def tally(self) -> str:
        """``3 runs: 1 violated, 2 hold``."""
        numbers = self.statuses
        each = list_statuses({status: numbers[status] for status in Status})
        warnings = Counter(run.warning for run in self.runs)
        each += "".join(f"; {warnings[status]:,} {status}" for status in Status if warnings[status])
        if self.failed_tests:
            each += f"; {count(len(self.failed_tests), 'test')} failed"
        skipped = f"; {count(self.skipped, 'file')} skipped" if self.skipped else ""
        return f"{count(numbers.total(), 'run')}: {each}{skipped}"

    @cached_property
    def cases(self) -> list[Case]:
        """All cases, run by run.

        Runs from one file are numbered, because hosts drop cases with the same name.
        """
        cases = [
            Case(
                run=clean(path),
                check=e.code,
                status=Status.UNREADABLE,
                place=Place(path),
                summary=clean(e.summary),
                text=clean(str(e), lines=True),
            )
            for path, e in self.errors.items()
        ]
        seen: Counter[str] = Counter()
        for run in self.runs:
            seen[run.name] += 1
            name = run.name if seen[run.name] == 1 else f"{run.name} #{seen[run.name]}"
            cases += [replace(case, run=name) for case in run.cases()]
        return cases

    @property
    def findings(self) -> list[Case]:
        """Cases to report, worst first, so that a host's limit cuts off the least important."""
        return [
            case
            for status in Status
            if status is not Status.HOLDS
            for case in self.cases
            if case.status is status
        ]

    def to_json(self) -> dict[str, Any]:
        """``tracekit.result/1`` for a single run, else ``tracekit.results/1``."""
        if len(self.runs) == 1 and not self.errors:
            return self.runs[0].to_json()
        return {
            "schema": "tracekit.results/1",
            "verdict": str(
                Status.UNREADABLE if self.errors else worst(run.result.verdict for run in self.runs)
            ),
            "runs": [run.to_json() for run in self.runs],
            "errors": [
                {"path": path, "code": error.code, "error": str(error)}
                for path, error in self.errors.items()
            ],
        }


def shorten(text: str, size: int) -> str:
    """Cuts text to `size` bytes of UTF-8.

    The middle goes, because an explanation ends with the broken rule.
    """
    data = text.encode()
    gap = " [...] "
    half = (size - len(gap)) // 2
    if len(data) <= size:
        return text
    return (data[:half] + gap.encode() + data[-half:]).decode(errors="ignore")


def within(texts: Iterable[str], size: int) -> Iterator[str]:
    """The first texts that together have at most `size` bytes of UTF-8."""
    for text in texts:
        size -= len(text.encode())
        if size < 0:
            return
        yield text
