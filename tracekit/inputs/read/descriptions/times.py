"""Gives the lines of a described log their times: from their start, a column, or their middle."""

from collections.abc import Iterator, Sequence

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Int64, unique
from tracekit.inputs.parse.numbers import may_have_separators, notation_of
from tracekit.inputs.parse.times.columns import SAMPLE, Times, parse_times
from tracekit.inputs.parse.times.dates import as_typed
from tracekit.inputs.parse.times.finding import (
    TIMESTAMP,
    as_word,
    at_start,
    avoid_values,
    extract_times,
    find_spelling,
)
from tracekit.inputs.parse.times.looks import COLUMNS, FIELDS
from tracekit.inputs.parse.times.spellings import best_order, find_dates
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.descriptions.columns import Columns
from tracekit.inputs.read.descriptions.fields import Batch
from tracekit.inputs.read.descriptions.log import DescribedLog, scatter
from tracekit.inputs.read.descriptions.matching.lines import Matches
from tracekit.inputs.read.language.description import TIME_FIELD, Description
from tracekit.inputs.read.language.mapping import MappingFile
from tracekit.inputs.read.records.roles import list_times, names_own_time, unit_of
from tracekit.trace.columns import matching

PROGRESS_MARKS = r"^[.FEsx]+\d{4}-"
"""Matches a time behind the letter that pytest or unittest prints for the test before."""


class TimeParser:
    """Reads all times of a log in one way, whichever template or column they are in.

    Attributes
    ----------
    dates: those that do not name the order of their day and month.
    notation: how numbers are written, if that matters.
    """

    def __init__(self, log: DescribedLog, batches: Sequence[Batch], mapping: MappingFile) -> None:
        self.mapping = mapping
        self.dates = set(log.scope.memory.get("dates", ()))
        usual = log.records.table.notation if log.records else None
        numbers = []
        for batch in batches:
            for field in filter(TIME_FIELD.fullmatch, batch.fields):
                values = batch.fields[field]
                if field in ("time", "start"):
                    self.dates |= find_dates(values)
                elif values.is_text and may_have_separators(values.distinct, usual):
                    numbers.append(values.distinct.cast(pa.string()))
        self.notation = notation_of(pa.concat_arrays(numbers), usual) if numbers else None

    def parse(self, written: Values, unit: str | None) -> Times | None:
        """Does what `parse_times` does."""
        order = self.mapping.date_order or best_order(self.dates)
        written = as_typed(written, self.notation) if self.notation else written
        return parse_times(written, unit, self.mapping.zone, order)


def find_line_times(
    columns: Columns,
    description: Description,
    matches: Sequence[Matches],
    batches: Sequence[Batch],
    parser: TimeParser,
) -> Times | None:
    """Returns the time of each row, unless all events give their own.

    A line without one has that of the line above. Times of an unknown spelling stay in the lines,
    where `tracekit.inputs.assemble.ordering` finds them.
    """
    log = columns.log
    untimed = [batch for batch in batches if not any(name in FIELDS for name in batch.fields)]
    if not untimed:
        return None
    rows = unique(np.concatenate([batch.rows for batch in untimed]))
    for written, unit in _find_candidates(columns, description, matches, rows):
        if not written.present[rows].all():
            written = log.carry_down(written)
        elif log.scope.is_chunked:
            log.carry_down(written)
        parser.dates |= find_dates(written)
        if not len(written.distinct) or (parsed := parser.parse(written, unit)) is None:
            continue
        unread = rows[(written.present & ~parsed.ns.present)[rows]]
        if len(unread) and matching(log.texts_at(unread), PROGRESS_MARKS).all():
            return parser.parse(written.map(lambda time: time.lstrip(".FEsx")), unit)
        if len(unread):
            summary = "the line's time is invalid, or is not spelled like the others"
            raise log.misfit(
                unread[0], summary, log.name, "correct the line, or mark the time to use as {time}"
            )
        return parsed
    return None


def _find_candidates(
    columns: Columns, description: Description, matches: Sequence[Matches], rows: Int64
) -> Iterator[tuple[Values, str | None]]:
    """Yields the strings that may be the rows' times, each with the unit in its column's name."""
    log = columns.log
    has_prefixes = log.records is None or log.records.is_json
    expression = _choose_expression(log, matches, rows) if has_prefixes else None
    if expression and avoid_values(expression, _first_lines(log, description, matches)):
        yield _extract(log, rows, expression), None
    names = list(COLUMNS)
    if log.records and any(some.is_by_cells for some in matches):
        own = filter(names_own_time, list_times(log.records))
        names += [name for name in own if name not in description.references]
    for name, sample in columns.at(rows[:SAMPLE], names).items():
        if sample.present.all():
            yield (
                scatter([(rows, columns.at(rows, [name])[name])], len(log)),
                "days" if name == "time_days" else unit_of(name),
            )


def _first_lines(
    log: DescribedLog, description: Description, matches: Sequence[Matches]
) -> Iterator[tuple[str, list[str]]]:
    """Yields each template's first line, with the values that it marks as anything but a time."""
    first = np.zeros(1, np.int64)
    for some in (some for some in matches if len(some.rows)):
        values = [
            own.take(first).texts()[0].as_py() or ""
            for name, own in some.values.items()
            if description.is_data(some.line, name)
        ]
        yield log.texts[some.rows[0]].as_py(), values


def _choose_expression(log: DescribedLog, matches: Sequence[Matches], rows: Int64) -> str | None:
    """Prefers the start of the events' lines, then their middle, then the start of other lines."""
    sample = _take_sample(log, rows)
    leading = find_spelling(sample, at_start)
    if leading and matching(sample, leading).all():
        return leading
    inner = find_spelling(sample, as_word)
    if inner and _is_in_prefix(inner, sample, log, matches):
        return inner
    return leading or find_spelling(_take_sample(log, np.arange(len(log))), at_start)


def _take_sample(log: DescribedLog, rows: Int64) -> pa.Array:
    return log.texts_at(rows[:: len(rows) // SAMPLE + 1])


def _is_in_prefix(
    expression: str, sample: pa.Array, log: DescribedLog, matches: Sequence[Matches]
) -> bool:
    """Whether each line has such a time before its message. In quotes, it is a column's value."""
    if not matching(sample, expression).all() or matching(sample, f'".*{expression}').any():
        return False
    return all(_precedes_match(log, some, expression) for some in matches if len(some.rows))


def _precedes_match(log: DescribedLog, matches: Matches, expression: str) -> bool:
    """A time within or after the message may be a value, a deadline or a duration."""
    times = extract_times(log.texts.take(matches.rows[:1]), expression).labels
    first = np.zeros(1, np.int64)
    values = [own.take(first).texts()[0].as_py() or "" for own in matches.values.values()]
    message = " ".join([*values, matches.behind[0].as_py() or ""])
    return not any(time.split()[-1] in message for time in times)


def _extract(log: DescribedLog, rows: Int64, expression: str) -> Values:
    """Returns the time of each line, as written. Only the given rows are sure to get theirs."""
    extracted = extract_times(log.texts_at(rows), expression)
    if extracted.present.all():
        return scatter([(rows, extracted)], len(log))
    # An event whose time is spelled differently must not get that of the line above.
    others = rows[~extracted.present]
    odd = scatter([(others, extract_times(log.texts_at(others), at_start(TIMESTAMP)))], len(log))
    return extract_times(log.texts, expression).or_else(odd)
