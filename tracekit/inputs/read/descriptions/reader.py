"""Reads one file with the lines of a mapping."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import pairwise
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, concat, order_by, unique
from tracekit.inputs.open.text import read_text
from tracekit.inputs.parse.columns import collector_paused
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.accounts.ledger import Ledger
from tracekit.inputs.read.chunk_scope import ChunkScope
from tracekit.inputs.read.descriptions.account import Accountant
from tracekit.inputs.read.descriptions.columns import Columns
from tracekit.inputs.read.descriptions.doubts.announcements import find_announcements
from tracekit.inputs.read.descriptions.doubts.cut_values import Longer, Tails
from tracekit.inputs.read.descriptions.doubts.endings import doubt_endings
from tracekit.inputs.read.descriptions.doubts.near_misses import doubt_near_misses
from tracekit.inputs.read.descriptions.doubts.placeholders import (
    describe_unread,
    doubt_long_names,
    read_if_possible,
)
from tracekit.inputs.read.descriptions.doubts.statuses import offer_statuses
from tracekit.inputs.read.descriptions.doubts.unmatched_lines import Leftovers, UnmatchedLines
from tracekit.inputs.read.descriptions.doubts.unselected_rows import (
    add_new_kinds,
    add_unselected,
    find_new_outcomes,
)
from tracekit.inputs.read.descriptions.events import Translator, select
from tracekit.inputs.read.descriptions.fields import Batch, Fields
from tracekit.inputs.read.descriptions.log import DescribedLog
from tracekit.inputs.read.descriptions.matching.lines import Matcher, Matches, merge_matches
from tracekit.inputs.read.descriptions.matching.records import RecordMatcher, select_rows
from tracekit.inputs.read.descriptions.opening import open_lines, open_rows
from tracekit.inputs.read.descriptions.operations.empty_cells import EmptyCells
from tracekit.inputs.read.descriptions.runs.late_lines import LateLines
from tracekit.inputs.read.descriptions.runs.logged_tests import LoggedTests
from tracekit.inputs.read.descriptions.runs.repeated_blocks import doubt_copies, find_copies
from tracekit.inputs.read.descriptions.runs.traces import build_run
from tracekit.inputs.read.descriptions.times import TimeParser, find_line_times
from tracekit.inputs.read.descriptions.unread.clients import doubt_one_client
from tracekit.inputs.read.descriptions.unread.fields import UnreadFields
from tracekit.inputs.read.descriptions.unread.results import doubt_results
from tracekit.inputs.read.descriptions.unread.scopes import doubt_scopes
from tracekit.inputs.read.language.description import Description
from tracekit.inputs.read.language.line import COUNTER
from tracekit.inputs.read.language.mapping import MappingFile
from tracekit.inputs.read.language.verbs import NEW_RUN
from tracekit.inputs.read.mappings.events.from_rows import Events
from tracekit.inputs.read.mappings.guessing import Guesses
from tracekit.trace.columns import numbers_of
from tracekit.trace.trace import Trace
lazy from tracekit.inputs.read.descriptions.doubts.strays.names import settle_strays
lazy from tracekit.inputs.read.descriptions.doubts.strays.signs import collect_unmatched

Reread = Callable[..., list[Trace]]


def read_described(
    path: Path,
    mapping: MappingFile,
    data: bytes | pa.Table | None = None,
    scope: ChunkScope | None = None,
    *,
    writers: Values | None = None,
    reads_near_misses: bool = False,
    longer: Longer | None = None,
    starts: Int64 | None = None,
) -> list[Trace]:
    """Returns an unlinked trace for each run in a file, or a single one without events.

    data: clean text or a table that replaces the file's contents.
    writers: the container or host of each line, if the file has several.
    reads_near_misses: whether to read them as if they had matched.
    longer: a field that also takes some of the text that follows it.
    starts: where an earlier reading has split the log at its tests. This one must agree.

    Raises
    ------
    TracekitError: TK213 if a line contradicts its meaning.
    """
    scope = scope or ChunkScope()
    if data is None:
        data = read_text(path, mapping.layout.encoding)
    if isinstance(data, bytes):
        log, ledger = open_lines(path, mapping, data, scope, writers)
    else:
        log, ledger = open_rows(path, mapping, data)
    reread = partial(read_described, path, data=data, writers=writers)
    with collector_paused():
        matched = _MatchedLog(
            path, log, mapping, ledger, longer, reads_near_misses=reads_near_misses
        )
        return matched.read(reread, starts)


class _MatchedLog:
    """A log whose lines have been matched against the templates. `read` makes runs of them."""

    def __init__(
        self,
        path: Path,
        log: DescribedLog,
        mapping: MappingFile,
        ledger: Ledger,
        longer: Longer | None,
        *,
        reads_near_misses: bool,
    ) -> None:
        self.path = path
        self.log = log
        self.mapping = mapping
        self.ledger = ledger
        self.description = description = Description(mapping.lines)

        columns = Columns(log)
        matches, self.leftovers, self.is_free = _match(log, mapping, ledger.data, reads_near_misses)
        self.tails = Tails(log, description, is_drafted=mapping.drafted)
        if longer:
            matches = [self.tails.lengthen(some, longer) for some in matches]
        self.matches = matches

        self.fields = Fields(log, description, matches, columns, mapping.layout.by_cells)
        self.batches = list(self.fields.batches(matches))
        parser = TimeParser(log, self.batches, mapping)
        line_times = find_line_times(columns, description, matches, self.batches, parser)
        self.translator = Translator(log, description, line_times, parser)
        self.empty_cells = EmptyCells(log, description)

    def read(self, reread: Reread, starts: Int64 | None) -> list[Trace]:
        """Returns a trace for each run. See `read_described` for `starts`.

        reread: reads the log again in another way, so that a guess can be tested.
        """
        log = self.log
        fields = self.fields
        events = self._translate(self.batches)

        # Unless the user says where runs begin, the tests in the log do.
        tests = LoggedTests(log)
        counts_lines = COUNTER in self.description.references
        has_declared_runs = self.description.has(NEW_RUN)
        if self.mapping.layout.is_joined and not has_declared_runs:
            tests.find_starts(events, counts_lines=counts_lines)
        elif not has_declared_runs:
            if starts is None:
                starts = tests.split(events, counts_lines=counts_lines)
            reread = partial(reread, starts=starts)
            if len(starts):
                fields.runs = np.searchsorted(starts, log.numbers, "right")
                if counts_lines:  # Each run counts from 1.
                    events = self._translate(fields.batches(self.matches))
        if not self.mapping.drafted:
            self._report_mistakes()

        announcements = find_announcements(fields, self.batches, self.leftovers.near_misses)
        late_lines = LateLines(log, events, fields.runs)
        timely_events = late_lines.remove_certain(events)
        events_by_run = dict(split_runs(timely_events, fields.runs, self.leftovers.near_rows))
        tests.find_several(timely_events, fields.runs, is_declared=has_declared_runs)

        traces = []
        for number, own in events_by_run.items():
            guesses = self._collect_guesses(reread, number, own, announcements, tests)
            traces.append(build_run(self.path, own, self.translator, guesses, number))
        traces = self._add_account(traces, announcements)
        if fields.runs.any():
            traces = _with_run_bounds(traces, log, fields.runs)

        finished = []
        has_siblings = len(self.mapping.layout.file_names) > 1
        for trace, (number, own) in zip(traces, events_by_run.items(), strict=True):
            # These guesses are tested by building the finished run again from other events.
            read_run = partial(_read_one, reread, number)
            new_guesses = partial(Guesses, self.mapping, read_run, log.scope)
            build = partial(_rebuild, trace, self.path, self.translator, new_guesses)
            unread = UnreadFields(
                log, self.description, self.matches, own, build, has_siblings=has_siblings
            )
            inferred = (
                *trace.inferred,
                *tests.guesses,
                *late_lines.doubt(own, build),
                *self.empty_cells.doubt(own, build),
                *doubt_results(unread),
                *doubt_scopes(unread),
                *doubt_one_client(unread, self.mapping),
            )
            marked = tests.mark(replace(trace, inferred=inferred), number, own)
            finished.append(self._with_unmatched(marked, number, own))
        return finished

    def _with_unmatched(self, trace: Trace, number: int, events: Events) -> Trace:
        """Hands on the lines of a run that nothing has accounted for, so that strays can be found."""
        log = self.log
        is_left = self.is_free & (self.fields.runs == number) & log.scope.owns(log.numbers)
        is_left[self.leftovers.rows] = False
        if self.mapping.drafted:  # Its `harmless` patterns are applied by the ledger.
            is_left &= ~self.ledger.is_ignored(log.numbers)
        if not is_left.any() and not log.scope.is_chunked:
            return trace
        rows = np.flatnonzero(is_left)
        unmatched = collect_unmatched(log, self.description, self.matches, rows, events)
        trace = replace(trace, accounts=(replace(trace.accounts[0], unmatched=unmatched),))
        return settle_strays(trace) if unmatched and log.scope.is_chunked else trace

    def _translate(self, batches: Iterable[Batch]) -> Events:
        """Returns the events that some matched lines stand for."""
        if not self.mapping.drafted:
            batches = map(self.fields.with_other_keys, batches)
        filled = list(map(self.empty_cells.fill_arguments, batches))
        return self.empty_cells.fill_results(self.translator.translate(filled), filled)

    def _report_mistakes(self) -> None:
        """Raises an error that names a value that is not a number, and notes unread placeholders."""
        mistyped = list(self.fields.batches(self.leftovers.mistyped))
        Translator(self.log, self.description, None, self.translator.parser).translate(mistyped)
        self.ledger.notes += describe_unread(self.description)

    def _collect_guesses(
        self, reread: Reread, number: int, events: Events, announcements: Int64, tests: LoggedTests
    ) -> Guesses:
        """Returns what was guessed about the lines of one run, each with its other readings."""
        log = self.log
        mapping = self.mapping
        guesses = Guesses(mapping, partial(_read_one, reread, number), log.scope)
        guesses.made += self.tails.offer(partial(_read_longer, reread, number, mapping))
        guesses.made += dict.fromkeys(self.fields.doubt_headers(number))
        if not mapping.drafted:
            guesses.made += doubt_long_names(self.description, guesses)
            guesses.made += offer_statuses(self.description, events, guesses)
            guesses.made += doubt_endings(self.description, self.matches)

        near_rows = self.leftovers.near_rows
        near_rows = near_rows[self.fields.runs[near_rows] == number]
        if len(near_rows):
            read_all = partial(_read_one, partial(reread, reads_near_misses=True), number, mapping)
            guesses.made.append(doubt_near_misses(log, near_rows, announcements, read_all))

        may_repeat = not mapping.drafted and mapping.run.repeats != "keep"
        may_repeat &= not tests.has_several(number)  # Two tests may well print the same lines.
        if may_repeat and len(copies := find_copies(log, events)):
            read_run = partial(_read_one, reread, number, mapping)
            guesses.made.append(doubt_copies(log, copies, self.ledger.data, read_run))
        return guesses

    def _add_account(self, traces: Sequence[Trace], announcements: Int64) -> list[Trace]:
        """Returns the runs with the account of the file's lines, which they all share."""
        accountant = Accountant(
            self.log, self.ledger, self.matches, self.is_free, self.leftovers, announcements
        )
        *earlier, last = traces
        last = accountant.close(last, self.mapping, self.batches, self.tails)
        earlier = [
            replace(one, accounts=last.accounts, set_aside=last.set_aside) for one in earlier
        ]
        return [*earlier, last]


def _match(
    log: DescribedLog, mapping: MappingFile, data: bytes, reads_near_misses: bool
) -> tuple[list[Matches], Leftovers, Bool]:
    """Returns the matches of each template, the doubtful lines, and which rows have no match."""
    description = Description(mapping.lines)
    if mapping.drafted and not description.is_of_cells:
        matcher = Matcher(log, description, is_drafted=True)
    else:
        by_cells = mapping.layout.by_cells
        matcher = RecordMatcher(log, description, by_cells, is_drafted=mapping.drafted)
    is_free = matcher.is_free
    if log.header and log.records and log.records.is_csv:
        is_free &= numbers_of(pc.not_equal(log.texts, log.texts[log.header.row]))
    matches = matcher.match_all()
    if log.header and log.header.row == 0:
        is_free[0] = False
    if log.records:
        is_free &= ~log.records.is_layout

    leftovers = UnmatchedLines(matcher, matches).sort(data)
    leftovers = add_unselected(leftovers, log, matches, is_free, data)
    if mapping.drafted and description.is_of_cells and log.records:
        for position, some in enumerate(matches):
            if (
                some.selector
                and (is_new := find_new_outcomes(some, log.records, description)).any()
            ):
                is_free[some.rows[is_new]] = True
                matches[position] = select_rows(some.line, some.selector, some.rows[~is_new])
        leftovers = add_new_kinds(leftovers, log.records, is_free)
    if reads_near_misses:
        for near in leftovers.near_misses:
            matches = [
                merge_matches(own, near) if own.line is near.line else own for own in matches
            ]
    return matches, leftovers, is_free


def _rebuild(
    trace: Trace,
    path: Path,
    translator: Translator,
    new_guesses: Callable[[], Guesses],
    events: Events,
) -> Trace:
    """Returns a run with other events, without reading its file again."""
    other = build_run(path, events, translator, new_guesses(), trace.run.marks.run_number)
    return replace(other, accounts=trace.accounts, set_aside=trace.set_aside)


def _with_run_bounds(traces: Sequence[Trace], log: DescribedLog, runs: Int64) -> list[Trace]:
    """Tells each run which of the log's lines are its own."""
    numbers = [*(trace.run.marks.run_number for trace in traces), int(runs.max()) + 1]
    firsts = np.searchsorted(np.maximum.accumulate(runs), np.arange(numbers[-1] + 1))
    starts = concat(log.numbers, log.numbers[-1] + 1)[firsts].tolist()
    bounded = []
    for trace, (own, following) in zip(traces, pairwise(numbers), strict=True):
        bounds = tuple(starts[own : following + 1])
        accounts = tuple(replace(account, run_bounds=bounds) for account in trace.accounts)
        bounded.append(replace(trace, accounts=accounts))
    return bounded


def _read_one(read: Reread, number: int, mapping: MappingFile, **text: bytes) -> Trace:
    """Returns the run that so many `new-run` lines precede."""
    traces = read(replace(mapping, events=()), **text)
    return min(traces, key=lambda trace: abs(trace.run.marks.run_number - number))


def _read_longer(read: Reread, number: int, mapping: MappingFile, longer: Longer) -> Trace:
    with_tails = partial(_read_one, partial(read, longer=longer), number, mapping)
    return read_if_possible(with_tails, partial(_read_one, read, number, mapping))


def split_runs(
    events: Events, runs: Int64, doubtful: Int64 | None = None
) -> Iterator[tuple[int, Events]]:
    """Yields the number and the events of each run.

    runs: the number of each row's run.
    doubtful: rows that may be events. Their runs count even if they have no others.
    """
    numbers = runs[events.rows]
    counted = numbers if doubtful is None else concat(numbers, runs[doubtful])
    if not counted.any():
        yield 0, events
        return
    order = order_by(numbers)
    distinct = unique(counted)
    starts_in_doubt = doubtful is not None and not runs[doubtful].all()
    is_restart = events.columns["kind"].among(("restart",))
    groups = np.split(order, np.searchsorted(numbers[order], distinct[1:]))
    for number, chosen in zip(distinct.tolist(), groups, strict=True):
        is_start_up = number == 0 and not starts_in_doubt and is_restart[chosen].all()
        if not is_start_up:  # Servers may start before the first test is announced.
            yield number, select(events, chosen)
