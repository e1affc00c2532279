"""Words what a test runner said about a run."""

from __future__ import annotations

from tracekit.base.words import clean
from tracekit.report.finding import Style, labelled_block
from tracekit.results import Verdict
from tracekit.trace.runner_tests import RunnerTest

FAILED = "FAILED"
UNEXPLAINED = "The rules that could be checked hold, so they do not explain this failure."


def name_with_verdict(test: RunnerTest) -> str:
    """Returns a phrase such as ``TestRejoin2B passed``."""
    return clean(f"{test.name} {test.verdict or 'did not finish'}")


def describe_test(test: RunnerTest, style: Style, width: int, *, holds: bool = False) -> str:
    """Returns a block with a test's name, its verdict and the tester's message."""
    if not test.has_failed:
        return labelled_block("TEST", [name_with_verdict(test)], width)
    texts = [f"{test.name}: {test.message}" if test.message else test.name]
    if holds:
        texts.append(UNEXPLAINED)
    return labelled_block(FAILED, texts, width).replace(FAILED, style(FAILED, Verdict.VIOLATED), 1)
