"""Turns the tests in a log into runs, and marks the runs that still have several tests."""

from collections.abc import Iterable
from dataclasses import replace

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Bool, Int64, combine_codes, concat, mask_of, unique
from tracekit.base.statements import Assumed, Key
from tracekit.inputs.parse.runners.headers import BANNER, BOUNDARY, OPENING
from tracekit.inputs.parse.runners.output import RunnerOutput
from tracekit.inputs.read.descriptions.log import DescribedLog
from tracekit.inputs.read.descriptions.runs.counters import TERM, Counter, read_counters
from tracekit.inputs.read.descriptions.runs.fresh_starts import FIRST_TERMS, Start, judge_starts
from tracekit.inputs.read.descriptions.runs.late_lines import LateLines
from tracekit.inputs.read.mappings.events.from_rows import Events
from tracekit.trace.columns import matching
from tracekit.trace.origins.runner_tests import PASSED, RunnerTest, mark_test, merge_tests
from tracekit.trace.origins.several_tests import SeveralTests
from tracekit.trace.provenance.guesses import (
    READ_WHOLE,
    SHARED_SERVERS,
    Guess,
    guess_shared_servers,
)
from tracekit.trace.trace import Trace


class LoggedTests:
    """The tests in one log. Most logs have none."""

    def __init__(self, log: DescribedLog) -> None:
        self.log = log
        is_whole_text = log.has_lines and not log.scope.is_chunked
        self.output = RunnerOutput(
            log.texts if is_whole_text else pa.array([], pa.string()), log.numbers
        )
        self.guesses: list[Guess] = []
        self._use(self.output.tests)
        self._possible_starts = self._first_rows
        self._several: dict[int, SeveralTests] = {}

    def _use(self, tests: list[RunnerTest]) -> None:
        self._tests = tests
        self._last_lines = np.array([test.last_line for test in tests], np.int64)
        self._first_rows = np.searchsorted(self.log.numbers, [test.first_line for test in tests])

    def split(self, events: Events, *, counts_lines: bool) -> Int64:
        """Returns the first line of each run, or nothing if the log is one run."""
        if self.log.scope.is_chunked and self._has_events_in_two_tests(events):
            evidence = "tests are told apart only in a log that is read whole"
            self.guesses.append(guess_shared_servers(evidence, READ_WHOLE))
        if self.output.has_runner and not self.output.announces_tests:
            evidence = "without -v, the runner does not show where a test begins"
            guess = Guess(
                Assumed.READER, SHARED_SERVERS, evidence, "--join", key=Key.SHARED_SERVERS
            )
            self.guesses.append(guess)
        starts = self.find_starts(events, counts_lines=counts_lines)
        if Start.ANEW not in starts:
            return np.zeros(0, np.int64)

        chosen = "a test has its own servers if terms or indexes start over"
        declare = "--join, if all tests share their servers"
        self.guesses.append(Guess(Assumed.READER, chosen, "assumed", declare))
        return concat(1, self.log.numbers[self._first_rows[starts >= Start.REPEATS]])

    def find_starts(self, events: Events, *, counts_lines: bool) -> Int64:
        """Returns each test's `Start`. Tests whose servers go on count as one from now on.

        counts_lines: whether the templates use ``{#}``, which may make indexes seem to go on.
        """
        if len(self._tests) < 2:
            return np.zeros(0, np.int64)

        counters = read_counters(self.log, events)
        if counts_lines:
            counters = {name: counter for name, counter in counters.items() if name == TERM}
        self._skip_shutdowns(counters.values())
        bounds = [*self._first_rows.tolist(), len(self.log)]
        has_restarts = bool(events.columns["kind"].among(("restart",)).any())
        starts = np.array(judge_starts(counters, bounds, has_restarts=has_restarts))
        has_events = np.diff(np.searchsorted(np.sort(events.rows), bounds)) > 0
        self._possible_starts = self._first_rows[(starts != Start.SAME) & has_events]
        return starts

    def _skip_shutdowns(self, counters: Iterable[Counter]) -> None:
        """Gives each test what its servers print between ``... Passed`` and the next banner."""
        texts = self.log.texts
        is_old = np.zeros(len(texts), np.bool_)
        may_be_new = np.zeros(len(texts), np.bool_)
        for counter in counters:
            # Some tests elect a leader and use it before they print their banner.
            is_active = counter.leads | counter.stands | (counter.answer >= 0)
            is_early = counter.value <= np.where(is_active, FIRST_TERMS, 1)
            is_old[counter.row[~is_early]] = True
            may_be_new[counter.row[is_early]] = True

        boundaries = np.flatnonzero(matching(texts, BOUNDARY))
        is_banner = concat(matching(texts.take(boundaries), BANNER), False)
        for number, first in enumerate(self._first_rows[1:].tolist(), 1):
            following = np.searchsorted(boundaries, first)
            if is_banner[following]:
                gap = slice(first, boundaries[following])
                is_shutdown = is_old[gap] & ~np.logical_or.accumulate(may_be_new[gap])
                self._first_rows[number] += np.flatnonzero(is_shutdown).max(initial=-1) + 1

    def _has_events_in_two_tests(self, events: Events) -> bool:
        """Whether the chunks so far have had events on both sides of a runner's line."""
        log = self.log
        # The stages are an event, a boundary after it, and an event from there on.
        stage: int = log.scope.memory.get("stage of tests", 0)
        if not log.has_lines:
            return False
        has_event = mask_of(events.rows, len(log))
        is_ahead = log.scope.owns(log.numbers)
        is_boundary = matching(log.texts, f"{BOUNDARY}|{OPENING}")
        for is_awaited in (has_event, is_boundary, has_event)[stage:]:
            rows = np.flatnonzero(is_awaited & is_ahead)
            if not len(rows):
                break
            is_ahead[: rows[0] + (stage == 0)] = False
            stage += 1
        log.scope.memory["stage of tests"] = stage
        return stage == 3

    def find_several(self, events: Events, runs: Int64, *, is_declared: bool) -> None:
        """Finds the runs whose events may be those of several clusters.

        runs: the run of each row.
        is_declared: whether the user has said where runs begin. Only parallel tests are left then.
        """
        if not self.output.has_runner or not len(events.rows):
            return
        rows = unique(events.rows)
        owners = self.output.find_owners(rows)
        cases = owners.case * owners.is_parallel if is_declared else owners.case
        parents = np.searchsorted(
            self._possible_starts[: 0 if is_declared else None], rows, "right"
        )
        parts = combine_codes(runs[rows], parents, np.where(owners.is_mixed, -1, cases))
        is_unclear = owners.is_mixed | self._find_late(events, rows, parts, owners.is_parallel)

        firsts = np.flatnonzero(np.diff(runs[rows], prepend=-1))
        for own in map(slice, firsts, concat(firsts[1:], len(rows)), strict=False):
            if is_unclear[own].any() or (parts[own] != parts[own.start]).any():
                several = self._describe(rows[own], parts[own], parents[own], is_unclear[own])
                self._several[int(runs[rows[own.start]])] = several
        if is_declared:
            self._use(self.output.split_tests(_find_divided(owners.test, runs[rows])))

    def _find_late(self, events: Events, rows: Int64, parts: Int64, is_parallel: Bool) -> Bool:
        """Returns which rows the servers of the test before may have printed."""
        begins = np.zeros(len(self.log), np.bool_)
        begins[rows[1:]] = (np.diff(parts) != 0) & ~is_parallel[1:]
        return LateLines(self.log, events, np.cumsum(begins)).may_be_late[rows]

    def _describe(
        self, rows: Int64, parts: Int64, parents: Int64, is_unclear: Bool
    ) -> SeveralTests:
        _, firsts, owners = np.unique(parts, return_index=True, return_inverse=True)
        lasts = np.zeros(len(firsts), np.int64)
        lasts[owners] = rows  # The last assignment wins.
        tests = self.output.describe_cases(rows[firsts], lasts)
        starts = np.flatnonzero(np.diff(2 * owners + is_unclear, prepend=-1))
        lines = self.log.numbers[rows[starts]]
        return SeveralTests(
            tuple(tests), parents[firsts], lines, owners[starts], is_unclear[starts]
        )

    def has_several(self, number: int) -> bool:
        """Whether `find_several` has found a run."""
        return number in self._several

    def mark(self, trace: Trace, number: int, events: Events) -> Trace:
        """Marks a run with the tests that end in it, or else with the one that it is part of."""
        if self.has_several(number):
            trace = self._several[number].stored_in(trace)
        if not self._tests or not len(trace):
            return trace
        bounds = trace.accounts[0].run_bounds or (0, self._last_lines[-1])
        first, stop = np.searchsorted(self._last_lines, [bounds[0], bounds[-1]], "right").tolist()
        first = min(first, len(self._tests) - 1)
        with_events = unique(np.searchsorted(self._first_rows, events.rows, "right") - 1)
        tests = [
            test
            for number, test in enumerate(self._tests[first:stop], first)
            if number in with_events or test.verdict != PASSED
        ]
        marked = mark_test(trace, merge_tests(tests or [self._tests[first]]))
        return replace(marked, accounts=trace.accounts)


def _find_divided(tests: Int64, runs: Int64) -> list[int]:
    """Returns the tests whose events are in several runs."""
    is_divided = (np.diff(tests) == 0) & (np.diff(runs) != 0)
    return list(unique(tests[1:][is_divided]).tolist())
