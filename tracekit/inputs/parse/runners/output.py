"""What a test runner's output says: its tests, whose each line is, and why tests have failed."""

from collections.abc import Iterable
from dataclasses import replace
from functools import cached_property
from typing import NamedTuple

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Bool, Int64, concat, isin
from tracekit.inputs.parse.runners import reasons, wrappers
from tracekit.inputs.parse.runners.failures import Explainer, Failure
from tracekit.inputs.parse.runners.headers import (
    BOUNDARY,
    CI_TIME,
    SORTS,
    Header,
    announces_test,
    find_headers,
)
from tracekit.inputs.parse.runners.tests import GO, PARALLEL, Case, Collector, Test
from tracekit.trace.columns import matching
from tracekit.trace.origins.runner_tests import (
    FAILED,
    PASSED,
    RunnerTest,
    keep_failure,
    merge_tests,
)


class Owners(NamedTuple):
    """Says whose some rows are.

    Attributes
    ----------
    test: a position in `RunnerOutput.tests`.
    case: a number for the subtest, parallel test or Python test, or 0 for the test's own lines.
    is_parallel: whether Go has run the case in parallel.
    is_mixed: whether the case's lines cannot be told from those of others that ran at the same time.
    """

    test: Int64
    case: Int64
    is_parallel: Bool
    is_mixed: Bool


class RunnerOutput:
    """The lines of a log, read as a runner's output. A *row* is a position among them.

    numbers: the number of each line, if some lines are left out.

    Attributes
    ----------
    has_runner: whether any line begins or ends a test.
    announces_tests: whether any begins one. Most runners do that only with ``-v``.
    """

    def __init__(self, texts: pa.Array, numbers: Int64 | None = None) -> None:
        self._texts = wrappers.unwrap(texts)
        self._numbers = np.arange(1, len(texts) + 1) if numbers is None else numbers
        self.has_runner = bool(matching(self._texts, BOUNDARY).any())
        self._headers: list[Header] = []
        if self.has_runner:
            self._headers = [*wrappers.find_speakers(texts), *find_headers(self._texts, (*SORTS,))]
        self.announces_tests = announces_test(self._headers)

        self._collector = Collector(self._find_end_of_block)
        for header in sorted(self._headers, key=lambda header: header.line):
            self._collector.read(header)
        self._collector.finish(len(texts))
        self._turns = self._collector.turns
        self._turn_rows = np.array([turn.line - 1 for turn in self._turns])
        self._turn_stops = concat(self._turn_rows[1:], len(texts))
        self._stops = np.array([test.last_line for test in self._collector.tests], np.int64)

    @cached_property
    def _plain(self) -> pa.Array:
        return wrappers.strip_times(self._texts, self._headers)

    def _find_end_of_block(self, line: int) -> int:
        return int(self._unindented[np.searchsorted(self._unindented, line)])

    @cached_property
    def _unindented(self) -> Int64:
        is_indented = matching(self._texts, rf"^(?:{CI_TIME})?(?: {{4}}|\t)")
        return np.flatnonzero(~concat(is_indented, False))

    # Tests

    @cached_property
    def tests(self) -> list[RunnerTest]:
        """The tests in order. If there are any, each line belongs to one."""
        tests = []
        for test in self._collector.tests:
            name = test.title
            message = ""
            if failures := self._failures.get(test):
                name = failures[0].name
                message = failures[0].message
            lines = self._number_lines(test.first_line - 1, test.last_line)
            tests.append(RunnerTest(name, test.verdict, message, *lines, test.is_unfinished))
        return [merge_tests(tests)] if self._collector.is_interleaved else tests

    def _number_lines(self, start: int, stop: int) -> tuple[int, int]:
        """Returns the first and the last line of some rows, with the blank lines above them."""
        first = int(self._numbers[start - 1]) + 1 if start else 1
        return first, int(self._numbers[stop - 1])

    def split_tests(self, chosen: Iterable[int]) -> list[RunnerTest]:
        """Returns `tests`, with the cases of some of them in their place."""
        pieces = [[test] for test in self.tests]
        if chosen := list(chosen):
            rows = self._turn_rows[self._turn_rows < len(self._texts)]
            owners = self.find_owners(rows)
            begins_case = (owners.case > 0) & (np.diff(owners.case, prepend=0) != 0)
            for number in chosen:
                firsts = rows[begins_case & (owners.test == number)]
                pieces[number] = self._split(self.tests[number], firsts)
        return [test for some in pieces for test in some]

    def _split(self, whole: RunnerTest, firsts: Int64) -> list[RunnerTest]:
        """Returns the cases that begin in some rows. Together they cover the test's lines."""
        if not len(firsts):
            return [whole]
        cases = []
        first_line = whole.first_line
        last_lines = [*self._numbers[firsts[1:] - 1].tolist(), whole.last_line]
        for case, last_line in zip(self.describe_cases(firsts, firsts), last_lines, strict=True):
            cases.append(replace(case, first_line=first_line, last_line=last_line))
            first_line = last_line + 1
        return keep_failure(whole, cases)

    # Cases

    def find_owners(self, rows: Int64) -> Owners:
        """Returns whose some rows are. Give all the rows that matter at once."""
        turn = self._find_turns(rows)
        is_message = self._are_messages(rows) & (self._case_numbers[turn, 1] >= 0)
        has_rivals = np.array([bool(one.rivals) for one in self._turns])[turn]
        is_message &= self._collector.names_speakers | ~has_rivals
        case = self._case_numbers[turn, is_message.astype(np.int64)]

        # A case that lacks some of its lines might seem to break a rule.
        with_strays = np.flatnonzero(np.bincount(turn[~is_message]))
        rivals = {rival for at in with_strays.tolist() for rival in self._turns[at].rivals}
        is_unclear = has_rivals & ~is_message
        is_unclear |= self._collector.is_interleaved
        is_mixed = is_unclear | isin(case, [self._numbering.get((one, ""), -1) for one in rivals])
        parallel = [
            number for (one, _), number in self._numbering.items() if one and one.is_parallel
        ]
        return Owners(self._find_tests(rows), case, isin(case, parallel), is_mixed)

    def _find_turns(self, rows: Int64) -> Int64:
        return np.searchsorted(self._turn_rows, rows, "right") - 1

    def _find_tests(self, rows: Int64) -> Int64:
        return np.searchsorted(self._stops[: max(len(self.tests) - 1, 0)], rows, "right")

    def _are_messages(self, rows: Int64) -> Bool:
        return matching(self._plain.take(rows), f"{reasons.GO_MESSAGE}|{reasons.IN_GO_MESSAGE}")

    @cached_property
    def _numbering(self) -> dict[tuple[Case | None, str], int]:
        """The number of each case and stream. A test that is its own case has none."""
        numbering: dict[tuple[Case | None, str], int] = {(None, ""): 0}
        for test in self._collector.tests:
            if test.runner == GO and test.name != PARALLEL and test.cases:
                numbering[test.cases[0], ""] = 0
        for turn in self._turns:
            numbering.setdefault((turn.case, turn.stream), len(numbering))
            numbering.setdefault((turn.speaker, turn.stream), len(numbering))
        return numbering

    @cached_property
    def _case_numbers(self) -> Int64:
        """For each turn, the number of its case, and that of its speaker or -1."""
        numbering = self._numbering
        return np.array(
            [
                (numbering[case, stream], numbering[speaker, stream] if speaker else -1)
                for _, case, speaker, _, stream in self._turns
            ]
        )

    def describe_cases(self, firsts: Int64, lasts: Int64) -> list[RunnerTest]:
        """Returns the cases of some rows as tests. Each covers the turns from one row to another."""
        turns = self._find_turns(firsts)
        starts = self._turn_rows[turns]
        stops = self._turn_stops[self._find_turns(lasts)]
        numbers = self._find_tests(firsts)
        is_message = self._are_messages(firsts)
        tests = []
        for at, turn in enumerate(self._turns[number] for number in turns.tolist()):
            case = (turn.speaker if is_message[at] else None) or turn.case
            first_line, last_line = self._number_lines(starts[at], stops[at])
            test = self._describe(case, numbers[at])
            tests.append(replace(test, first_line=first_line, last_line=last_line))
        return tests

    def _describe(self, case: Case | None, number: int) -> RunnerTest:
        if not self.tests:
            return RunnerTest(case.name if case else GO, None, "", 0, 0)
        whole = self.tests[number]
        test = self._collector.tests[number]
        if case is None or self._collector.is_interleaved:
            return whole
        if case.failed_at:
            message = self._explainer.explain_case(case, test).message
            return RunnerTest(case.name, FAILED, message, 0, 0)
        breaks_off = test.is_unfinished or test.crash or test.exit
        if whole.verdict == PASSED or not breaks_off:
            return RunnerTest(case.name, PASSED, "", 0, 0)
        if case in test.cases[-1:]:  # It was running when the output ended.
            return replace(whole, name=case.name)
        return RunnerTest(case.name, None, "", 0, 0)

    # Failures

    @property
    def failures(self) -> list[Failure]:
        """The cases that have failed, in order."""
        return [failure for some in self._failures.values() for failure in some]

    @cached_property
    def _failures(self) -> dict[Test, list[Failure]]:
        failed = (test for test in self._collector.tests if test.verdict == FAILED)
        return {test: self._explainer.explain_test(test) for test in failed}

    @cached_property
    def _explainer(self) -> Explainer:
        return Explainer(self._plain, self._turns)
