"""The test that a run comes from, if its log is the output of a test runner."""

from collections.abc import Sequence
from dataclasses import asdict, replace
from typing import Any

from tracekit.base.immutable import immutable_value
from tracekit.base.words import clean, count
from tracekit.trace.provenance.marks import TEST
from tracekit.trace.run import Run
from tracekit.trace.trace import Trace

PASSED = "passed"
FAILED = "failed"


@immutable_value
class RunnerTest:
    """A test, as its runner reports it.

    Attributes
    ----------
    verdict: `PASSED`, `FAILED`, or None if the output does not say.
    message: why it failed, in the tester's words. It may be empty.
    first_line, last_line: the lines of the output that it covers, counted from 1.
    is_unfinished: whether a runner has begun it, and neither it nor its package has ended.
    """

    name: str
    verdict: str | None
    message: str
    first_line: int
    last_line: int
    is_unfinished: bool = False

    @property
    def has_failed(self) -> bool:
        """Whether the runner says that the test failed."""
        return self.verdict == FAILED

    def to_json(self) -> dict[str, Any]:
        """Returns the test's part of the JSON contract."""
        return {name: value for name, value in asdict(self).items() if name != "is_unfinished"}


def merge_tests(tests: Sequence[RunnerTest]) -> RunnerTest:
    """Returns consecutive tests as one, named after the first with the worst verdict."""
    worst = max(tests, key=lambda test: (test.has_failed, test.is_unfinished, not test.verdict))
    name = worst.name
    if len(tests) > 1:
        name += f" (with {count(len(tests) - 1, 'other test')})"
    return replace(worst, name=name, first_line=tests[0].first_line, last_line=tests[-1].last_line)


def keep_failure(whole: RunnerTest, parts: list[RunnerTest]) -> list[RunnerTest]:
    """Returns the parts of a test. If it has failed and none of them has, the last stands for it."""
    if not whole.has_failed or any(part.has_failed for part in parts):
        return parts
    return [*parts[:-1], replace(whole, first_line=parts[-1].first_line)]


def mark_test(trace: Trace, test: RunnerTest) -> Trace:
    """Returns a trace that is marked as the run of a test. It must already have its accounts."""
    run = trace.run.with_mark(TEST, asdict(test))
    bounds = (test.first_line, test.last_line + 1)
    accounts = tuple(replace(account, run_bounds=bounds) for account in trace.accounts)
    return replace(trace, run=run, accounts=accounts)


def marked_test(run: Run) -> RunnerTest | None:
    """Returns the test that a run is marked with. A malformed mark is ignored."""
    return parse_test(run.other.get(TEST))


def parse_test(plain: object) -> RunnerTest | None:
    """Returns the test that a stored mark stands for, unless that is malformed."""
    match plain:
        case {
            "name": str(name),
            "verdict": "passed" | "failed" | None as verdict,
            "message": str(message),
            "first_line": int(first_line),
            "last_line": int(last_line),
            **others,
        }:
            is_unfinished = bool(others.get("is_unfinished", verdict is None))
            return RunnerTest(name, verdict, message, first_line, last_line, is_unfinished)
    return None


def name_with_verdict(test: RunnerTest) -> str:
    """Returns a phrase such as ``TestRejoin2B passed``."""
    verdict = "did not finish" if test.is_unfinished else test.verdict
    return clean(f"{test.name} {verdict}" if verdict else test.name)
