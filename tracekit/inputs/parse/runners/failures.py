"""Finds the lines that belong to each failure, so that `reasons` can choose among them."""

from collections import defaultdict
from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Int64
from tracekit.base.words import shorten
from tracekit.inputs.parse.runners import reasons
from tracekit.inputs.parse.runners.tests import GO, Case, Test, Turn
from tracekit.trace.columns import matching

MAX_MESSAGE = 300


class Failure(NamedTuple):
    """A failed case.

    Attributes
    ----------
    verdict, reason: the row that says that it failed, and those that say why.
    message: the reason as one sentence. If the program crashed, that is the reason, but it is not
        among those rows.
    """

    name: str
    verdict: int
    reason: list[int]
    message: str


class Explainer:
    """Explains the failures in some lines, which must not have a CI service's times."""

    def __init__(self, texts: pa.Array, turns: Sequence[Turn]) -> None:
        self._texts = texts
        self._speeches: dict[Case, list[range]] = defaultdict(list)
        ends = [turn.line - 1 for turn in turns[1:]] + [len(texts)]
        for turn, end in zip(turns, ends, strict=True):
            # What pytest has captured is the program's output, and not part of the report.
            if turn.speaker and (not turn.stream or turn.speaker.report_at == turn.line):
                self._speeches[turn.speaker].append(range(turn.line - 1, end))

    def explain_test(self, test: Test) -> list[Failure]:
        """Returns the failures of a test that has failed. There is at least one."""
        failures = [self.explain_case(case, test) for case in test.failed_cases]
        return failures or [self._explain_exit(test)]

    def explain_case(self, case: Case, test: Test) -> Failure:
        """Returns the failure of one case of a test."""
        rows = self._find_speech(case)
        if test.runner == GO:
            reason = rows[reasons.find_go_reason(self._texts.take(rows))].tolist()
            if not reason and not test.crash:
                reason = self._find_unclaimed_reason(case, test)
        else:
            rows = rows[rows >= case.report_at] if case.report_at else rows[:0]
            reason = rows[reasons.find_python_reason(self._texts.take(rows))].tolist()
        message = self._quote(reason) or self._quote_short_summary(case)
        if test.crash and case is test.failed_cases[-1]:
            message = shorten(test.crash.name, MAX_MESSAGE)
        return Failure(case.name, case.failed_at - 1, reason, message)

    def _find_speech(self, case: Case) -> Int64:
        """Returns the rows in which a case may speak."""
        rows = (np.arange(speech.start, speech.stop) for speech in self._speeches[case])
        return np.concatenate([np.zeros(0, np.int64), *rows])

    def _find_unclaimed_reason(self, case: Case, test: Test) -> list[int]:
        """The course's tester speaks before Go's verdict, and a subtest's verdict may be cut off."""
        if any(other.has_verdict for other in test.cases if other is not case):
            return []
        start = test.first_line - 1
        return [start + at for at in reasons.find_go_reason(self._texts[start : case.failed_at])]

    def _quote_short_summary(self, case: Case) -> str:
        """Without a report, pytest gives the reason after the test's name."""
        line = self._quote([case.failed_at - 1])
        return line.partition(" - ")[2] if line.startswith(("FAILED ", "ERROR ")) else ""

    def _explain_exit(self, test: Test) -> Failure:
        """Explains a test that has failed without a verdict of its own."""
        name = test.crashed_in or test.title
        start = test.first_line - 1
        is_verdict = matching(self._texts[start : test.last_line], r"^FAIL\s|^\++ Timeout")
        verdicts = start + np.flatnonzero(is_verdict)
        verdict = int(verdicts[-1]) if len(verdicts) else test.last_line - 1
        if test.crash:
            return Failure(name, verdict, [], shorten(test.crash.name, MAX_MESSAGE))

        status = test.exit.name if test.exit else ""
        earlier = self._texts[start : test.exit.line - 1 if test.exit else verdict]
        if status == "Timeout":
            reason = [start + at for at in reasons.find_python_reason(earlier)]
            return Failure(name, verdict, reason, f"{self._quote(reason)} {status}".strip())
        if test.runner != GO or status not in ("", "exit status 1"):
            return Failure(name, verdict, [], status)
        reason = [start + at for at in reasons.find_last_words(earlier)]
        return Failure(name, verdict, reason, self._quote(reason) or status)

    def _quote(self, rows: list[int]) -> str:
        lines = self._texts.take(pa.array(rows, pa.int64())).to_pylist()
        return shorten(reasons.join_reason(lines), MAX_MESSAGE)
