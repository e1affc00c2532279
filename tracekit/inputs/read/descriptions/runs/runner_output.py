"""Turns the tests in a log into runs, and doubts the runs that may still have several clusters."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import replace
from functools import partial

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Int64, concat, unique
from tracekit.base.statements import Assumed
from tracekit.inputs.parse.go_tests import BANNER, BOUNDARY, find_tests
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.descriptions.log import DescribedLog
from tracekit.inputs.read.descriptions.runs.counters import COUNTERS, TERM, Counter, read_counters
from tracekit.inputs.read.descriptions.runs.fresh_starts import FIRST_TERMS, Start, judge_starts
from tracekit.inputs.read.descriptions.runs.late_lines import LateLines
from tracekit.inputs.read.mappings.events.from_rows import Events
from tracekit.inputs.read.mappings.events.separate_tests import name_instances
from tracekit.trace.columns import matching
from tracekit.trace.origins.runner_tests import PASSED, mark_test, merge_tests
from tracekit.trace.provenance.guesses import READ_WHOLE, VIOLATION, Alternative, Guess
from tracekit.trace.trace import Trace

SHARED = "the tests share their servers"
SEPARATE = "each test has its own"
DESCRIBE_START = "run go test with -v, and add --line '=== RUN => new-run'"


class RunnerOutput:
    """The tests in one log. Most logs have none."""

    def __init__(self, log: DescribedLog) -> None:
        self.log = log
        is_whole_text = log.has_lines and not log.scope.is_chunked
        self.tests = find_tests(log.texts, log.numbers) if is_whole_text else []
        self._last_lines = np.array([test.last_line for test in self.tests], np.int64)
        self._first_rows = np.searchsorted(log.numbers, [test.first_line for test in self.tests])
        self._possible_starts = self._first_rows[:0]
        self._guesses: list[Guess] = []

    def split(self, events: Events, *, counts_lines: bool) -> Int64:
        """Returns the first line of each run, or nothing if the log is one run.

        counts_lines: whether the templates use ``{#}``, which may make indexes seem to go on.
        """
        if self.log.scope.is_chunked and self._has_counted_in_two_tests(events):
            evidence = "tests are told apart only in a log that is read whole"
            other = Alternative(SEPARATE, evidence, READ_WHOLE, reverses=(VIOLATION,))
            self._guesses.append(Guess(Assumed.READER, SHARED, "assumed", READ_WHOLE, [other]))
        if len(self.tests) < 2:
            return np.zeros(0, np.int64)

        counters = read_counters(self.log, events)
        if counts_lines:
            counters = {name: counter for name, counter in counters.items() if name == TERM}
        self._skip_shutdowns(counters.values())
        bounds = [*self._first_rows.tolist(), len(self.log)]
        has_restarts = bool(events.columns["kind"].among(("restart",)).any())
        starts = np.array(judge_starts(counters, bounds, has_restarts=has_restarts))
        self._possible_starts = self._first_rows[starts > Start.SAME]
        if Start.ANEW not in starts:
            return np.zeros(0, np.int64)

        chosen = "a test has its own servers if terms or indexes start over"
        declare = "--join, if all tests share their servers"
        self._guesses.append(Guess(Assumed.READER, chosen, "assumed", declare))
        return concat(1, self.log.numbers[self._first_rows[starts >= Start.REPEATS]])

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

    def _has_counted_in_two_tests(self, events: Events) -> bool:
        """Whether the chunks so far have had terms or indexes on both sides of a test's end."""
        log = self.log
        columns = [events.columns[name] for name in COUNTERS if name in events.columns]
        # The stages are a counter, a boundary after it, and a counter after that.
        stage: int = log.scope.memory.get("stage of tests", 0)
        if not columns and not stage:
            return False
        has_counter = np.zeros(len(log), np.bool_)
        for values in columns:
            has_counter[events.rows[values.present]] = True
        is_ahead = log.scope.owns(log.numbers)
        for is_awaited in (has_counter, matching(log.texts, BOUNDARY), has_counter)[stage:]:
            rows = np.flatnonzero(is_awaited & is_ahead)
            if not len(rows):
                break
            is_ahead[: rows[0]] = False
            stage += 1
        log.scope.memory["stage of tests"] = stage
        return stage == 3

    def guess(self, events: Events, build: Callable[[Events], Trace]) -> list[Guess]:
        """Returns what is assumed about the servers of one run."""
        if not len(self._possible_starts):
            return self._guesses
        clusters = np.searchsorted(self._possible_starts, events.rows, "right")
        if len(unique(clusters)) < 2:
            return self._guesses
        place = self.log.place(self._possible_starts[clusters[0]])
        evidence = f"terms or indexes may start over at {place}"
        reread = partial(self._build_apart, build, events)
        other = Alternative(SEPARATE, evidence, DESCRIBE_START, reread, reverses=(VIOLATION,))
        return [*self._guesses, Guess(Assumed.READER, SHARED, "assumed", "--join", [other])]

    def _build_apart(self, build: Callable[[Events], Trace], events: Events) -> Trace:
        """Returns a run with a new cluster at each possible start."""
        clusters = np.searchsorted(self._possible_starts, np.arange(len(self.log)), "right")
        events = LateLines(self.log, events, clusters).remove(events)
        numbers = Values.of_texts(pa.array(clusters[events.rows] + 1).cast(pa.string()))
        return build(name_instances(events, numbers.map("test {}".format), with_keys=True))

    def mark(self, trace: Trace, events: Events) -> Trace:
        """Marks a run with the tests that end in it, or else with the one that it is part of."""
        if not self.tests or not len(trace):
            return trace
        bounds = trace.accounts[0].run_bounds or (0, self._last_lines[-1])
        first, stop = np.searchsorted(self._last_lines, [bounds[0], bounds[-1]], "right").tolist()
        first = min(first, len(self.tests) - 1)
        with_events = unique(np.searchsorted(self._first_rows, events.rows, "right") - 1)
        tests = [
            test
            for number, test in enumerate(self.tests[first:stop], first)
            if number in with_events or test.verdict != PASSED
        ]
        marked = mark_test(trace, merge_tests(tests or [self.tests[first]]))
        return replace(marked, accounts=trace.accounts)
