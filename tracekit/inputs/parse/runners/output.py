"""What a test runner's output says: its tests, whose each line is, and why tests have failed."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable
from dataclasses import replace
from functools import cached_property
from itertools import pairwise, starmap
from typing import NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, concat, isin
from tracekit.base.words import shorten
from tracekit.inputs.parse.runners import reasons
from tracekit.inputs.parse.runners.headers import (
    BOUNDARY,
    CI_TIME,
    SORTS,
    Header,
    announces_test,
    find_headers,
)
from tracekit.inputs.parse.runners.tests import GO, PARALLEL, Case, Collector, Test
from tracekit.inputs.parse.values import Values
from tracekit.trace.columns import matching
from tracekit.trace.origins.runner_tests import FAILED, PASSED, RunnerTest, merge_tests

MAX_MESSAGE = 300
SAMPLE = 20
JOB_AND_STEP = r"^[^\t]*\t[^\t]*\t\x{feff}?(\d{4}-\d\d-\d\dT)"
"""Matches what ``gh run view --log`` puts before a line's time."""
GO_JSON = r'^\{"Time":"[^"]*","Action":"\w+","Package":(?:.*"Output":"(.*?)(?:\\n)?"[,}])?.*'
GO_JSON_TEST = r'^(?:.*?"Test":"([^"]*)")?.*'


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
        self._texts = _without_wrapper(texts)
        self._numbers = np.arange(1, len(texts) + 1) if numbers is None else numbers
        self._collector = Collector(self._find_end_of_block)
        self.has_runner = bool(matching(self._texts, BOUNDARY).any())
        self.announces_tests = False
        if self.has_runner:
            headers = [*_find_speakers(texts), *find_headers(self._texts, (*SORTS,))]
            for header in sorted(headers, key=lambda header: header.line):
                self._collector.read(header)
            self.announces_tests = announces_test(headers)
            self._collector.finish(len(texts))
        self._turns = self._collector.turns
        self._turn_rows = np.array([turn.line - 1 for turn in self._turns])
        self._turn_stops = concat(self._turn_rows[1:], len(texts))
        self._stops = np.array([test.last_line for test in self._collector.tests], np.int64)

    @cached_property
    def _plain(self) -> pa.Array:
        """The lines without the times that a CI service has added."""
        lines = [turn.line for turn in self._turns[1:SAMPLE]] + self._stops[:SAMPLE].tolist()
        sample = self._texts.take(np.minimum(lines, len(self._texts)).astype(np.int64) - 1)
        stamps = (re.match(CI_TIME, text) for text in sample.to_pylist())
        if not any(stamps):
            return self._texts
        # Jenkins puts two spaces after a time of day.
        return pc.replace_substring_regex(self._texts, rf"^(?:\d\d:\d\d:\d\d  |{CI_TIME})", "")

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
        for test, (start, stop) in zip(self._collector.tests, self._spans, strict=True):
            name = _choose_name(test)
            message = ""
            if failures := self._failures.get(test):
                name = failures[0].name
                message = failures[0].message
            lines = self._number_lines(start, stop)
            tests.append(RunnerTest(name, test.verdict, message, *lines, test.is_unfinished))
        return [merge_tests(tests)] if self._collector.is_interleaved else tests

    @property
    def _spans(self) -> Iterable[tuple[int, int]]:
        return pairwise([0, *self._stops.tolist()])

    def _number_lines(self, start: int, stop: int) -> tuple[int, int]:
        """Returns the first and the last line of some rows, with the blank lines above them."""
        first = int(self._numbers[start - 1]) + 1 if start else 1
        return first, int(self._numbers[stop - 1])

    def split_tests(self, chosen: Iterable[int]) -> list[RunnerTest]:
        """Returns `tests`, with the cases of some of them in their place."""
        tests = [[test] for test in self.tests]
        for number in chosen:
            start, stop = concat(0, self._stops)[number : number + 2].tolist()
            turns = self._turn_rows[(start <= self._turn_rows) & (self._turn_rows < stop)]
            cases = self.find_owners(turns).case
            firsts = turns[(cases > 0) & (np.diff(cases, prepend=0) != 0)]
            bounds = pairwise([start, *firsts[1:].tolist(), stop])
            own = [
                replace(case, first_line=lines[0], last_line=lines[1])
                for case, lines in zip(
                    self.describe_cases(firsts, firsts),
                    starmap(self._number_lines, bounds),
                    strict=False,
                )
            ]
            whole = self.tests[number]
            if own and whole.has_failed and not any(test.has_failed for test in own):
                own[-1] = replace(whole, first_line=own[-1].first_line)
            tests[number] = own or [whole]
        return [test for some in tests for test in some]

    # Cases

    def find_owners(self, rows: Int64) -> Owners:
        """Returns whose some rows are. Give all the rows that matter at once."""
        turn = np.searchsorted(self._turn_rows, rows, "right") - 1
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
        turns = np.searchsorted(self._turn_rows, firsts, "right") - 1
        starts = self._turn_rows[turns]
        stops = self._turn_stops[np.searchsorted(self._turn_rows, lasts, "right") - 1]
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
            return RunnerTest(case.name if case else GO, None, "", 0, 0, is_unfinished=False)
        whole = self.tests[number]
        test = self._collector.tests[number]
        if case is None:
            return whole
        if case.failed_at:
            return RunnerTest(case.name, FAILED, self._explain(case, test).message, 0, 0)
        has_verdicts = whole.verdict == PASSED or not (
            test.is_unfinished or test.crash or test.exit
        )
        if has_verdicts:
            return RunnerTest(case.name, PASSED, "", 0, 0)
        if case in test.cases[-1:]:  # It was running when the output ended.
            return replace(whole, name=case.name)
        return RunnerTest(case.name, None, "", 0, 0, is_unfinished=False)

    # Failures

    @property
    def failures(self) -> list[Failure]:
        """The cases that have failed, in order."""
        return [failure for some in self._failures.values() for failure in some]

    @cached_property
    def _failures(self) -> dict[Test, list[Failure]]:
        failures = {}
        for test, (start, stop) in zip(self._collector.tests, self._spans, strict=True):
            if test.verdict == FAILED:
                own = [self._explain(case, test) for case in test.failed_cases]
                failures[test] = own or [self._explain_exit(test, start, stop)]
        return failures

    def _explain(self, case: Case, test: Test) -> Failure:
        rows = self._find_speech(case)
        if test.runner == GO:
            reason = rows[reasons.find_go_reason(self._plain.take(rows))].tolist()
            if not reason and not test.crash:
                reason = self._find_unclaimed_reason(case, test)
        else:
            rows = rows[rows >= case.report_at] if case.report_at else rows[:0]
            reason = rows[reasons.find_python_reason(self._plain.take(rows))].tolist()
        message = self._quote(reason) or self._quote_short_summary(case)
        if test.crash and case is test.failed_cases[-1]:
            message = shorten(test.crash.name, MAX_MESSAGE)
        return Failure(case.name, case.failed_at - 1, reason, message)

    def _find_speech(self, case: Case) -> Int64:
        """Returns the rows in which a case may speak, without what pytest has captured."""
        turns = self._turns_by_speaker[case]
        rows = map(np.arange, self._turn_rows[turns], self._turn_stops[turns])
        return np.concatenate([np.zeros(0, np.int64), *rows])

    @cached_property
    def _turns_by_speaker(self) -> dict[Case | None, list[int]]:
        by_speaker = defaultdict(list)
        for at, turn in enumerate(self._turns):
            if not turn.stream or (turn.speaker and turn.speaker.report_at == turn.line):
                by_speaker[turn.speaker].append(at)
        return by_speaker

    def _find_unclaimed_reason(self, case: Case, test: Test) -> list[int]:
        """The course's tester speaks before Go's verdict, and a subtest's verdict may be cut off."""
        if any(other.has_verdict for other in test.cases if other is not case):
            return []
        start = int(concat(0, self._stops)[np.searchsorted(self._stops, case.failed_at)])
        return [start + at for at in reasons.find_go_reason(self._plain[start : case.failed_at])]

    def _quote_short_summary(self, case: Case) -> str:
        """Without a report, pytest gives the reason after the test's name."""
        line = self._quote([case.failed_at - 1])
        return line.partition(" - ")[2] if line.startswith(("FAILED ", "ERROR ")) else ""

    def _explain_exit(self, test: Test, start: int, stop: int) -> Failure:
        """Explains a test that has failed without a verdict of its own."""
        name = test.crashed_in or _choose_name(test)
        is_verdict = matching(self._plain[start:stop], r"^FAIL\s|^\++ Timeout")
        verdict = start + int(np.flatnonzero(is_verdict)[-1]) if is_verdict.any() else stop - 1
        if test.crash:
            return Failure(name, verdict, [], shorten(test.crash.name, MAX_MESSAGE))

        status = test.exit.name if test.exit else ""
        earlier = self._plain[start : test.exit.line - 1 if test.exit else verdict]
        if status == "Timeout":
            reason = [start + at for at in reasons.find_python_reason(earlier)]
            return Failure(name, verdict, reason, f"{self._quote(reason)} {status}".strip())
        if test.runner != GO or status not in ("", "exit status 1"):
            return Failure(name, verdict, [], status)
        reason = [start + at for at in reasons.find_last_words(earlier)]
        return Failure(name, verdict, reason, self._quote(reason) or status)

    def _quote(self, rows: list[int]) -> str:
        lines = self._plain.take(pa.array(rows, pa.int64())).to_pylist()
        return shorten(reasons.join_reason(lines), MAX_MESSAGE)


def _choose_name(test: Test) -> str:
    """A session of Python's tests is named after its only test, or the one that did not end."""
    is_told_by_last = test.is_unfinished or test.exit or len(test.cases) == 1
    if test.runner != GO and test.cases and is_told_by_last:
        return test.cases[-1].name
    return test.name or GO


def _is_go_json(texts: pa.Array) -> bool:
    return bool(len(texts)) and '"Action":"' in texts[0].as_py()


def _find_speakers(texts: pa.Array) -> list[Header]:
    """Returns the headers that ``go test -json`` leaves out, since each record names its test."""
    if not _is_go_json(texts):
        return []
    rows = np.flatnonzero(matching(texts, r'"Output":" +[\w.-]+\.go:\d+:'))
    names = Values.of_texts(pc.replace_substring_regex(texts.take(rows), GO_JSON_TEST, r"\1"))
    changes = np.flatnonzero(np.diff(names.codes, prepend=-1))
    return [
        Header(int(rows[at]) + 1, "go speaks", names.labels[names.codes[at]], "", (0, 0))
        for at in changes
    ]


def _without_wrapper(texts: pa.Array) -> pa.Array:
    """Returns the lines as the runner has printed them, perhaps behind a time."""
    sample = texts[:SAMPLE]
    if len(sample) and "\t" in sample[0].as_py() and matching(sample, JOB_AND_STEP).all():
        return pc.replace_substring_regex(texts, JOB_AND_STEP, r"\1")
    if _is_go_json(texts):
        printed = pc.replace_substring_regex(texts, GO_JSON, r"\1")
        return pc.replace_substring(printed, r"\t", "\t")
    return texts
