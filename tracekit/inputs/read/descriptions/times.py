"""Reads the times in a described log: at the start of a line, in a column, or in a placeholder."""

from __future__ import annotations

import re
from dataclasses import replace

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Int64
from tracekit.base.immutable import immutable
from tracekit.inputs.parse.regex.captures import extract_groups
from tracekit.inputs.parse.times.dates import UNITS, nanoseconds, resolution, zones_of
from tracekit.inputs.parse.times.spellings import TIMES, unit_of_times
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.descriptions.log import Log, scatter, with_strings
from tracekit.trace.columns import matching, numbers_of

SAMPLE = 50
FIELDS = ("time", "time_ns", "time_us", "time_ms", "time_s")
COLUMNS = (*FIELDS, "timestamp", "ts", "@timestamp", "datetime", "asctime")
"""The names of the columns that may hold a line's time."""
_CLOCK = r"\d\d?:\d\d:\d\d(?:[.,:]\d+)?"
_CLOCK_IN_TIMES = re.compile(r"\\d\\d\??:\\d\\d:\\d\\d(?:\(\?:\[\.,\]\\d\+\)\?)?")
SPELLINGS = tuple(
    dict.fromkeys(
        _CLOCK_IN_TIMES.sub(lambda _: _CLOCK, look) for look, unit in TIMES if "%f" not in unit
    )
)
"""The known spellings, each with or without a fraction of a second."""
TIMESTAMP = "|".join(look for look in SPELLINGS if _CLOCK in look)
PREFIX = (
    r"^[ \t\[(<]*(?:(?:[^\[\]]{1,30}\]|[A-Z]{1,8}\d{0,4}|[A-Z][a-z]{2}\b|\d[\d/.-]{4,8}\d)[ \t\[(<,:|_-]+"
    r"|[A-Za-z][\w.-]{0,30} *[|:][ \t\[(<]*){0,3}?"
)
"""Matches what may precede a line's timestamp: a level, a day, or the name of a logger."""
_WITH_UNIT = r"^(?:[\d.]+ ?(?:ns|us|µs|μs|ms|s|m|h))+$"


@immutable
class Times:
    """A column of times.

    Attributes
    ----------
    ns: absent where a value is not a time.
    unit: their spelling, as a mapping would declare it.
    step: their precision in ns.
    zones: the UTC offsets that they name; see `zones_of`.
    """

    ns: Values
    unit: str
    step: int
    zones: set[int | None]

    @property
    def axis(self) -> str:
        """Times can be compared only if this is equal."""
        return "a number" if UNITS.get(self.unit) else self.unit

    def take(self, rows: Int64) -> Times:
        """Returns the times of some rows."""
        return replace(self, ns=self.ns.take(rows))


def parse_times(written: Values, unit: str | None, zone: int | None) -> Times | None:
    """Converts strings to times. Returns None if they have no unit and no known spelling."""
    sample = written.distinct[:SAMPLE]
    has_odd_fraction = matching(sample, r"[T ]\d\d:\d\d:\d\d:\d").any()
    unit = unit or unit_of_times(sample.to_pylist())
    if unit in UNITS and not has_odd_fraction:
        return _convert(written, unit, zone)
    if len(sample) and matching(written.distinct, _WITH_UNIT).all():
        return _convert(written, "s", zone)
    return _parse_by_seconds(written, zone)


def _convert(written: Values, unit: str, zone: int | None) -> Times:
    times = nanoseconds(written, unit, zone)
    ns = Values(written.codes, times.fill_null(0))
    if times.null_count:
        ns = ns.only(np.append(numbers_of(times.is_valid()), False)[written.codes])
    return Times(ns, unit, resolution(written, unit), zones_of(written, unit))


def _parse_by_seconds(written: Values, zone: int | None) -> Times | None:
    """Converts each distinct second once, and adds the fractions.

    Some libraries leave out a fraction of zero.
    """
    expression = r"^(?P<head>.*?\d:\d\d:\d\d)(?:(?P<mark>[.,:])(?P<digits>\d{1,9})\d*)?(?P<tail>(?:[^\d:].*)?)$"
    head, mark, digits, tail = extract_groups(written.distinct, expression).flatten()
    seconds = with_strings(written, pc.binary_join_element_wise(head, tail, ""))
    seconds = with_strings(
        seconds, pc.replace_substring_regex(seconds.distinct, r"(^|[T ])(\d:)", r"\10\2")
    )
    unit = unit_of_times(seconds.labels[:SAMPLE])
    if unit is None:
        return None
    # After a colon comes a count of milliseconds, which may lack its leading zeros.
    digits = pc.if_else(pc.equal(mark, ":"), pc.utf8_lpad(digits, 3, "0"), digits).fill_null("")
    fractions = numbers_of(pc.utf8_rpad(digits, 9, "0").cast(pa.int64()))
    whole = _convert(seconds, unit, zone)
    ns = pa.array(whole.ns.integers() + fractions[written.codes], mask=~whole.ns.present)
    step = 10 ** (9 - pc.max(pc.binary_length(digits)).as_py())
    return replace(whole, ns=Values.of_numbers(ns, bulk=True), step=step)


def leading_times(log: Log, rows: Int64) -> Values:
    """Returns the timestamp at the start of each line, as written.

    Only the given rows are sure to get theirs.
    """
    spelling = _usual_spelling(log, rows) or _usual_spelling(log, np.arange(len(log)))
    if spelling is None:
        return Values.absent(len(log))
    extracted = _extract(log.texts_at(rows), spelling)
    if extracted.present.all():
        return scatter([(rows, extracted)], len(log))
    # An event whose time is spelled differently must not get that of the line above.
    others = rows[~extracted.present]
    odd = scatter([(others, _extract(log.texts_at(others), TIMESTAMP))], len(log))
    return _extract(log.texts, spelling).or_else(odd)


def at_start(spelling: str) -> str:
    """Returns the expression for a line's leading time.

    A bare number is a time only if nothing precedes it.
    """
    prefix = PREFIX if _CLOCK in spelling else r"^[ \t\[(<]*"
    return rf"{prefix}(?P<time>{spelling})(?:\D|$)"


def _usual_spelling(log: Log, rows: Int64) -> str | None:
    texts = log.texts_at(rows[:: len(rows) // SAMPLE + 1])
    # With its prefix, an expression takes many times longer to compile.
    occurring = [spelling for spelling in SPELLINGS if matching(texts, spelling).any()]
    counts = {spelling: int(matching(texts, at_start(spelling)).sum()) for spelling in occurring}
    # The first spellings are the longest, and the bare clock also fits their lines.
    most = max(counts.values(), default=0)
    return next((spelling for spelling, number in counts.items() if 2 * number > most), None)


def _extract(texts: pa.Array, spelling: str) -> Values:
    return Values.of_bulk(extract_groups(texts, at_start(spelling)).flatten()[0])
