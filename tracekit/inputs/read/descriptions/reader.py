"""Reads one file with the lines of a mapping."""

from __future__ import annotations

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
from tracekit.inputs.read.descriptions.doubts.unselected_rows import add_unselected
from tracekit.inputs.read.descriptions.events import Translator, select
from tracekit.inputs.read.descriptions.fields import Batch, Fields
from tracekit.inputs.read.descriptions.log import DescribedLog
from tracekit.inputs.read.descriptions.matching.lines import Matcher, Matches, merge_matches
from tracekit.inputs.read.descriptions.matching.records import RecordMatcher
from tracekit.inputs.read.descriptions.opening import open_lines, open_rows
from tracekit.inputs.read.descriptions.operations.empty_cells import EmptyCells
from tracekit.inputs.read.descriptions.runs.late_lines import LateLines
from tracekit.inputs.read.descriptions.runs.logged_tests import LoggedTests
from tracekit.inputs.read.descriptions.runs.repeated_blocks import doubt_copies, find_copies
from tracekit.inputs.read.descriptions.times import find_line_times
from tracekit.inputs.read.descriptions.traces import build_run
from tracekit.inputs.read.language.description import Description
from tracekit.inputs.read.language.line import COUNTER
from tracekit.inputs.read.language.mapping import MappingFile
from tracekit.inputs.read.language.verbs import NEW_RUN
from tracekit.inputs.read.mappings.events.from_rows import Events
from tracekit.inputs.read.mappings.guessing import Guesses
from tracekit.trace.columns import numbers_of
from tracekit.trace.run import UNLINKED
from tracekit.trace.trace import Trace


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
        return _read(
            path, log, ledger, mapping, reread, longer, starts, reads_near_misses=reads_near_misses
        )


def _read(
    path: Path,
    log: DescribedLog,
    ledger: Ledger,
    mapping: MappingFile,
    reread: Callable[..., list[Trace]],
    longer: Longer | None,
    starts: Int64 | None,
    *,
    reads_near_misses: bool,
) -> list[Trace]:
    description = Description(mapping.lines)
    columns = Columns(log)
    matches, leftovers, is_free = _match(log, mapping, ledger.data, reads_near_misses)
    tails = Tails(log, description, is_drafted=mapping.drafted)
    if longer:
        matches = [tails.lengthen(some, longer) for some in matches]

    fields = Fields(log, description, matches, columns, mapping.layout.by_cells)
    batches = list(fields.batches(matches))
    line_times = find_line_times(columns, description, matches, batches, mapping.zone)
    translator = Translator(log, description, line_times, mapping.zone)
    empty_cells = EmptyCells(log, description)

    def translate(some: Iterable[Batch]) -> Events:
        if not mapping.drafted:
            some = map(fields.with_other_keys, some)
        filled = list(map(empty_cells.fill_arguments, some))
        return empty_cells.fill_results(translator.translate(filled), filled)

    events = translate(batches)
    tests = LoggedTests(log)
    counts_lines = COUNTER in description.references
    has_declared_runs = description.has(NEW_RUN)
    if mapping.layout.is_joined and not has_declared_runs:
        tests.find_starts(events, counts_lines=counts_lines)
    elif not has_declared_runs:
        if starts is None:
            starts = tests.split(events, counts_lines=counts_lines)
        reread = partial(reread, starts=starts)
        if len(starts):
            fields.runs = np.searchsorted(starts, log.numbers, "right")
            if counts_lines:  # Each run counts from 1.
                events = translate(fields.batches(matches))
    if not mapping.drafted:  # This names the value that is not a number.
        mistyped = list(fields.batches(leftovers.mistyped))
        Translator(log, description, None, mapping.zone).translate(mistyped)
        ledger.notes += describe_unread(description)

    traces = []
    near_rows = leftovers.near_rows
    announcements = find_announcements(fields, batches, leftovers.near_misses)
    late_lines = LateLines(log, events, fields.runs)
    own_events = late_lines.remove_certain(events)
    events_by_run = dict(split_runs(own_events, fields.runs, near_rows))
    tests.find_several(own_events, fields.runs, is_declared=has_declared_runs)
    for number, own in events_by_run.items():
        guesses = Guesses(mapping, partial(_read_one, reread, number), log.scope)
        guesses.made += tails.offer(partial(_read_longer, reread, number, mapping))
        guesses.made += dict.fromkeys(fields.doubt_headers(number))
        if not mapping.drafted:
            guesses.made += doubt_long_names(description, guesses)
            guesses.made += offer_statuses(description, own, guesses)
            guesses.made += doubt_endings(description, matches)
        if len(rows := near_rows[fields.runs[near_rows] == number]):
            read_all = partial(_read_one, partial(reread, reads_near_misses=True), number, mapping)
            guesses.made.append(doubt_near_misses(log, rows, announcements, read_all))
        may_repeat = not mapping.drafted and mapping.run.repeats != "keep"
        may_repeat &= not tests.has_several(number)  # Two tests may well print the same lines.
        if may_repeat and len(copies := find_copies(log, own)):
            read_run = partial(_read_one, reread, number, mapping)
            guesses.made.append(doubt_copies(log, copies, ledger.data, read_run))
        traces.append(build_run(path, own, translator, guesses, number))
    accountant = Accountant(log, ledger, matches, is_free, leftovers, announcements)
    last = accountant.close(traces.pop(), mapping, batches, tails)
    traces = [replace(trace, accounts=last.accounts, set_aside=last.set_aside) for trace in traces]
    traces.append(last)
    if fields.runs.any():
        traces = _with_run_bounds(traces, log, fields.runs)

    finished = []
    for trace, (number, own) in zip(traces, events_by_run.items(), strict=True):
        new_guesses = partial(Guesses, mapping, partial(_read_one, reread, number), log.scope)
        build = partial(_rebuild, trace, path, translator, new_guesses)
        doubts = (
            *tests.guesses,
            *late_lines.doubt(own, build),
            *empty_cells.doubt(own, build),
        )
        doubted = replace(trace, inferred=(*trace.inferred, *doubts))
        finished.append(tests.mark(doubted, number, own))
    return finished


def _match(
    log: DescribedLog, mapping: MappingFile, data: bytes, reads_near_misses: bool
) -> tuple[list[Matches], Leftovers, Bool]:
    """Returns the matches of each template, the doubtful lines, and which rows have no match."""
    description = Description(mapping.lines)
    if mapping.drafted:
        matcher = Matcher(log, description, is_drafted=True)
    else:
        matcher = RecordMatcher(log, description, mapping.layout.by_cells)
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
    other = build_run(path, events, translator, new_guesses(), trace.run.other[UNLINKED]["run"])
    return replace(other, accounts=trace.accounts, set_aside=trace.set_aside)


def _with_run_bounds(traces: Sequence[Trace], log: DescribedLog, runs: Int64) -> list[Trace]:
    """Tells each run which of the log's lines are its own."""
    numbers = [*(trace.run.other[UNLINKED]["run"] for trace in traces), int(runs.max()) + 1]
    firsts = np.searchsorted(np.maximum.accumulate(runs), np.arange(numbers[-1] + 1))
    starts = concat(log.numbers, log.numbers[-1] + 1)[firsts].tolist()
    bounded = []
    for trace, (own, following) in zip(traces, pairwise(numbers), strict=True):
        bounds = tuple(starts[own : following + 1])
        accounts = tuple(replace(account, run_bounds=bounds) for account in trace.accounts)
        bounded.append(replace(trace, accounts=accounts))
    return bounded


def _read_one(
    read: Callable[..., list[Trace]], number: int, mapping: MappingFile, **text: bytes
) -> Trace:
    """Returns the run that so many `new-run` lines precede."""
    traces = read(replace(mapping, events=()), **text)
    return min(traces, key=lambda trace: abs(trace.run.other[UNLINKED]["run"] - number))


def _read_longer(
    read: Callable[..., list[Trace]], number: int, mapping: MappingFile, longer: Longer
) -> Trace:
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
