"""Finds the times that a reader has left in a table's further columns, or in the text of lines."""

import re
from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Int64, unique
from tracekit.base.memory import shared
from tracekit.base.spelling import letters_of
from tracekit.base.statements import Assumed, Statement, facts_of
from tracekit.base.words import clean, shorten
from tracekit.inputs.open.text import HEAD, head_of, read_start, read_text
from tracekit.inputs.parse.json.documents import at_first_lines, is_indented
from tracekit.inputs.parse.lines import lines_by_number
from tracekit.inputs.parse.times.columns import SAMPLE, parse_times, rank_times
from tracekit.inputs.parse.times.dates import as_typed
from tracekit.inputs.parse.times.finding import (
    anywhere,
    avoid_values,
    extract_times,
    find_candidates,
    find_spelling,
)
from tracekit.inputs.parse.times.looks import COLUMNS, NAME
from tracekit.inputs.parse.times.rollovers import DAY, MAX_UPTIME
from tracekit.inputs.parse.times.spellings import find_dates, guess_dates, rank_orders
from tracekit.inputs.parse.times.zones import with_offsets
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.tables.as_text import as_json_lines
from tracekit.order.precedence.evidence import Evidence, Trust, measure_precision
from tracekit.order.precedence.reordering import with_statement
from tracekit.trace.columns import Column, matching
from tracekit.trace.parquet import MAGIC, open_parquet
from tracekit.trace.provenance.accounts import BY_CELLS
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace
from tracekit.vocabulary import find_field
lazy from tracekit.inputs.read.records.finding import TableFile, open_table
lazy from tracekit.inputs.read.records.roles import list_times, unit_of

PLACES = {"line", "index"}
DATA = ("key", "value", "txn", "peer")
"""The fields of the schema that hold a line's own text, but never its time."""


def with_date_order(log: Trace, names: Sequence[str]) -> Trace:
    """Chooses the order of day and month in the columns that are named as times."""
    columns = (log.get(name) for name in names if letters_of(name) in map(letters_of, COLUMNS))
    texts = (column.texts for column in columns if column and column.texts is not None)
    dates = {text for own in texts for text in find_dates(Values(np.zeros(0, np.int32), own))}
    if not dates:
        return log
    orders = rank_orders(dates)
    rereads = {order: partial(_declare_order, log, order) for order in orders}
    guess = guess_dates(dates, rereads, "write the dates as YYYY-MM-DD", matters=len(dates) > 1)
    return with_statement(_declare_order(log, orders[0]), guess)


def _declare_order(log: Trace, order: str) -> Trace:
    note = Statement(Assumed.READER, f"date order: {order}", date_order=order, obvious=True)
    return with_statement(log, note)


def find_in_columns(log: Trace, names: Sequence[str]) -> Evidence | None:
    """Returns the best of some columns: the most trusted, and then the finest."""

    def rank(evidence: Evidence) -> tuple[int, int]:
        return evidence.trust.value, measure_precision(evidence.readings[:SAMPLE])

    return min(filter(None, (_read_column(log, name) for name in names)), key=rank, default=None)


def _read_column(log: Trace, name: str) -> Evidence | None:
    column = log.get(name)
    if column is None or column.dtype == np.bool_:
        return None
    if column.texts is None:
        numbers = pa.array(column.array, mask=~column.filled | ~np.isfinite(column.array))
        written = Values.of_numbers(numbers, bulk=True)
    else:
        written = as_typed(Values.of_texts(column.to_arrow()).without_unused(), None)
    named = re.search(r"_([mun]?s)$", name.lower())
    evidence = _read(log, written, named[1] if named else None, column.to_arrow())
    if evidence is None:
        return None
    is_clock = _has_dates(evidence, written) or _runs_like_a_clock(evidence)
    if not is_clock and (evidence.is_set_back or not _has_one_step_each(log)):
        return None  # It may be a duration.

    # The timestamp of a commit or a version has a name of its own, or is in only some rows.
    is_in_most_rows = 2 * len(evidence.readings) > np.count_nonzero(log.kind != Kind.FAULT)
    is_named = is_clock and is_in_most_rows and letters_of(name) in map(letters_of, COLUMNS)
    is_reversed = _has_dates(evidence, written) and _only_falls(evidence)
    if not (is_named or is_reversed or evidence.pasted_at):
        return None
    if evidence.are_ns or not written.is_text:
        evidence = replace(evidence, trust=Trust.NAMED if is_named else Trust.LIKELY)
    return replace(evidence, name=f"`{name}`")


def find_in_lines(log: Trace, file: Path) -> Evidence | None:
    """Returns what looks most like a time in the lines of a log's events."""
    line = log.get("line")
    if line is None:
        return None
    uses = [use for account in log.accounts for use in account.templates]
    is_read_by_cells = any(
        use.basis == BY_CELLS and "=" in use.line.rpartition("=>")[0] for use in uses
    )
    if is_read_by_cells and (start := open_table(file, max_bytes=HEAD)):
        return _find_in_cells(log, file, line.array, start)
    rows = line.array - 1
    texts = read_records(file, int(rows.min()) + SAMPLE)
    sample = texts.take(unique(rows[rows < len(texts)])[:SAMPLE])
    if not len(sample):
        return None

    for candidate in find_candidates(texts[0].as_py(), sample):
        expression = avoid_values(candidate, _lines_with_values(log, rows, texts))
        if expression is None:
            continue
        if len(texts) <= rows.max():
            if not _starts_like_a_clock(log, rows, extract_times(texts, expression)):
                continue
            texts = _read_all(file)
        own = texts.take(np.minimum(rows, len(texts) - 1))
        written = extract_times(own, expression)
        evidence = _read(log, written, None, own)
        if evidence and _is_time(evidence, written):
            return evidence
    return _find_above(log, file, rows, texts)


def _find_in_cells(log: Trace, file: Path, lines: Int64, table: TableFile) -> Evidence | None:
    """Does the same for a table that is read by its cells, whatever its container is."""
    for name in list_times(table.records):
        if _is_field(log, _cells_at(table, name, lines[:SAMPLE])):
            continue
        if not table.is_whole:
            table = open_table(file) or table
        written = _cells_at(table, name, lines)
        evidence = _read(log, written, unit_of(name), written.texts())
        if evidence and written.present.mean() > 0.7 and _is_time(evidence, written):
            return replace(evidence, name=f"`{name}`")
    return None


def _cells_at(table: TableFile, name: str, lines: Int64) -> Values:
    numbers = table.rows.numbers
    rows = np.searchsorted(numbers, lines).clip(max=len(numbers) - 1)
    cells = table.records.cells(name).take(rows)
    return cells.only(numbers[rows] == lines).without_unused()


def _lines_with_values(log: Trace, rows: Int64, texts: pa.Array) -> list[tuple[str, list[str]]]:
    """Returns the first lines, each with the values that checks read from its events."""
    names = [name for name in log.columns if name in DATA or find_field(name)]
    lines = []
    first_events = np.flatnonzero(rows < min(len(texts), int(rows.min()) + SAMPLE))
    for row in unique(rows[first_events]).tolist():
        values = []
        for event in first_events[rows[first_events] == row][:SAMPLE].tolist():
            values.append(log.processes[log.process[event]])
            values += [str(log.columns[name].at(event)) for name in names]
        lines.append((texts[row].as_py(), values))
    return lines


def _find_above(log: Trace, file: Path, rows: Int64, start: pa.Array) -> Evidence | None:
    """Some loggers write each time on a line of its own, as does indented JSON."""
    sample = start[max(rows.min() - SAMPLE, 0) : int(rows.min()) + SAMPLE]
    expression = find_spelling(sample, anywhere)
    if expression is None or matching(sample, expression).sum() < 2:
        return None
    texts, written, above = _read_all_times(file, expression)
    origins = above.take(rows, mode="clip")
    if (origins == rows).any() or 2 * len(unique(origins)) <= len(unique(rows)):
        return None
    return _read(log, written.take(origins).without_unused(), None, texts.take(origins))


@shared
def _read_all_times(file: Path, expression: str) -> tuple[pa.Array, Values, Int64]:
    """Returns all lines, their times, and the last line with a time at or above each."""
    texts = _read_all(file)
    written = extract_times(texts, expression)
    above = np.maximum.accumulate(np.where(written.present, np.arange(len(texts)), 0))
    return texts, written, above


def _starts_like_a_clock(log: Trace, rows: Int64, written: Values) -> bool:
    """Spares reading a long file for a number that its first lines show to be something else."""
    first = np.flatnonzero(rows < len(written))
    own = written.take(rows[first]).without_unused()
    evidence = _read(log.select(first), own, None, own.texts())
    if evidence is None or len(first) < SAMPLE:
        return True
    return _has_dates(evidence, own) or _runs_like_a_clock(evidence)


def read_records(file: Path, lines: int) -> pa.Array:
    """Returns the text of what starts at each line or row, for at least the first `lines`."""
    start = _read_start(file)
    return start if start is not None and len(start) >= lines else _read_all(file)


@shared
def _read_start(file: Path) -> pa.Array | None:
    """Returns the first lines, or None if the file is not plain text with a record on each line."""
    head = head_of(file)
    if head.startswith(MAGIC) or b"\0" in head or is_indented(head):
        return None
    return lines_by_number(read_start(file, HEAD).text)[:-1]


@shared
def _read_all(file: Path) -> pa.Array:
    head = head_of(file)
    if head.startswith(MAGIC):
        with open_parquet(file) as table:
            names = [name for name in table.schema_arrow.names if re.fullmatch(NAME, name)]
            return lines_by_number(
                read_text(as_json_lines(file, table.read(names))) if names else b""
            )
    if b"\0" in head:
        return lines_by_number(b"")
    if is_indented(head):
        return lines_by_number(at_first_lines(read_text(file), (), file.name))
    return lines_by_number(read_text(file))


def quote(texts: pa.Array, row: int) -> str:
    """Returns a line or a cell for a message, or nothing if there is no such row."""
    return clean(shorten(str(texts[row].as_py()))) if 0 <= row < len(texts) else ""


def _read(log: Trace, written: Values, unit: str | None, texts: pa.Array) -> Evidence | None:
    cite = partial(quote, texts)
    order = next(filter(None, (facts_of(one).get("date_order") for one in log.inferred)), None)
    in_utc = with_offsets(written)
    times = in_utc and parse_times(in_utc, unit, order=order)
    if times and times.reads_all(written):
        column = Column(times.continued(), None if written.present.all() else written.present)
        return Evidence(
            trace=log,
            times=column,
            name="the time",
            trust=Trust.LIKELY,
            are_ns=True,
            written=cite,
            period=times.period,
        )
    ranks = rank_times(written)
    return (
        Evidence(
            trace=log,
            times=ranks,
            name="the time",
            trust=Trust.NOT_UNDERSTOOD,
            are_ns=False,
            written=cite,
        )
        if ranks
        else None
    )


def _take_first(written: Values) -> tuple[Int64, list[str]]:
    rows = np.flatnonzero(written.present)[:SAMPLE]
    return rows, written.take(rows).without_unused().texts().to_pylist()


def _is_field(log: Trace, written: Values) -> bool:
    """Whether the first of some values have been read into a column already."""
    rows, texts = _take_first(written)
    for name in log.columns.keys() - PLACES:
        values = (str(log.columns[name].at(row)).strip('"') for row in rows.tolist())
        if 2 * sum(map(str.__eq__, values, texts, strict=True)) >= max(len(rows), 1):
            return True
    return False


def _is_time(evidence: Evidence, written: Values) -> bool:
    """A number in a line is more often something else: a field, a duration or a counter."""
    log = evidence.trace
    _, texts = _take_first(written)
    if not texts or _is_field(log, written):
        return False
    has_day = evidence.are_ns and evidence.period != DAY
    if _has_dates(evidence, written) and has_day:
        return True
    may_be_counter = all(text.isdecimal() and len(text) < 4 for text in texts)
    if may_be_counter and any("vclock" in name for name in log.columns):
        return False
    if may_be_counter and evidence.pasted_at is None:
        return _only_falls(evidence)
    return _runs_like_a_clock(evidence) or (not may_be_counter and _has_one_step_each(log))


def _has_one_step_each(log: Trace) -> bool:
    """Whether each process has a single call or other event, so that no clock is seen to run."""
    return bool(np.bincount(log.process[log.kind != Kind.INVOKE]).max(initial=0) <= 1)


def _has_dates(evidence: Evidence, written: Values) -> bool:
    """Whether some times are dates or times of day, as opposed to bare numbers."""
    if evidence.are_ns:
        return bool((np.abs(evidence.readings[:SAMPLE]) > MAX_UPTIME).any())
    return written.is_text and bool(matching(written.distinct[:SAMPLE], r"\d:\d\d\b").any())


def _only_falls(evidence: Evidence) -> bool:
    return evidence.is_set_back and _runs_like_a_clock(evidence)


def _runs_like_a_clock(evidence: Evidence) -> bool:
    """Whether some numbers change within a process, and always in the same direction."""
    falls, rises = evidence.own_steps
    return bool(falls.any() != rises.any())
