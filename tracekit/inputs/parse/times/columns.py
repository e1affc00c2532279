"""Reads a column of times whose spelling nobody has declared."""

import re
from dataclasses import replace

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Int64, concat
from tracekit.base.immutable import immutable
from tracekit.inputs.parse.numbers import shortened_example
from tracekit.inputs.parse.regex.captures import extract_groups
from tracekit.inputs.parse.times.dates import UNITS, nanoseconds, resolution, zones_of
from tracekit.inputs.parse.times.rollovers import period_of
from tracekit.inputs.parse.times.spellings import best_order, find_dates, unit_of_times
from tracekit.inputs.parse.values import Values, with_strings
from tracekit.trace.columns import Column, matching, numbers_of

SAMPLE = 50
_NUMBER = r"^-?\d+(?:\.\d*)?(?:[eE][-+]?\d\d?)?$"
_UP_TO_SECONDS = (r"[^:]*[^\d: T]\d+:\d\d:\d\d:\d\d", r"[^:]*:\d\d:\d\d", r"\d{4}(?:\D?\d\d){5}")
"""Matches a time without its fraction: after a date and a colon, as usual, and without colons."""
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
    shortened: see `shortened_example`.
    """

    ns: Values
    unit: str
    step: int
    zones: set[int | None]
    shortened: str

    @property
    def axis(self) -> str:
        """Times can be compared only if this is equal."""
        has_unknown_zone = re.search(r" [A-Z]{2,}", self.unit)
        if "%y" in self.unit.lower() and not has_unknown_zone:
            return "iso"
        return "a number" if UNITS.get(self.unit) else self.unit

    @property
    def period(self) -> int:
        """After how many ns the times repeat, or 0 if never."""
        return period_of(self.unit)

    def continued(self) -> Int64:
        """Returns each row's time, or 0, counted on past midnight or New Year in both directions."""
        times = self.ns.integers().copy()
        if self.period and (np.diff(times[self.ns.present]) < 0).any():
            times[self.ns.present] = np.unwrap(times[self.ns.present], period=self.period)
        return times

    def reads_all(self, written: Values) -> bool:
        """Whether every value that was written is understood."""
        return np.array_equal(self.ns.present, written.present)

    def take(self, rows: Int64) -> Times:
        """Returns the times of some rows."""
        return replace(self, ns=self.ns.take(rows))


def parse_times(
    written: Values, unit: str | None = None, zone: int | None = None, order: str | None = None
) -> Times | None:
    """Converts values to times. Returns None if they have no unit and no known spelling.

    order: that of dates such as 05/03/2026. By default, the one that fits the column best.
    """
    order = order or best_order(find_dates(written))
    sample = Values(written.codes, written.distinct[:SAMPLE]).labels
    has_odd_fraction = any(re.search(r"[T ]\d\d:\d\d:\d\d:\d", text) for text in sample)
    unit = unit or unit_of_times(sample, order)
    if unit in UNITS and not has_odd_fraction:
        return _convert(written, unit, zone)
    if not written.is_text:
        return None
    if sample and re.match(_WITH_UNIT, sample[0]) and matching(written.distinct, _WITH_UNIT).all():
        return _convert(written, "s", zone)
    if unit and "%" in unit and "%S" not in unit:
        return _convert(written, unit, zone)
    return _parse_by_seconds(written, zone, order)


def parse_stamps(stamps: pa.Array) -> Times | None:
    """Converts what a logger or a wrapper wrote in front of lines, if all of it is understood.

    A small number counts seconds.
    """
    written = Values.of_bulk(stamps.cast(pa.string()))
    times = parse_times(written) or parse_times(written, "s")
    return times if times and times.ns.present.all() else None


def rank_times(written: Values) -> Column | None:
    """Ranks times. Those of an unknown spelling are ranked by their numbers, from left to right.

    Returns None if there are no numbers.
    """
    keys = written.distinct
    if not len(keys) or (written.is_text and not matching(keys, r"\d").any()):
        return None
    if written.is_text and matching(keys, _NUMBER).all():
        keys = keys.cast(pa.float64())
    elif written.is_text and (times := parse_times(written)) and times.reads_all(written):
        written = Values.of_numbers(pa.array(times.continued(), mask=~written.present), bulk=True)
        keys = written.distinct
    elif written.is_text:
        padded = pc.replace_substring_regex(keys, r"\D*(\d+)\D*", "0" * 10 + r"\1 ")
        keys = pc.replace_substring_regex(padded, r"\d*(\d{10}) ", r"\1")
    ranks = numbers_of(pc.rank(keys, tiebreaker="dense").cast(pa.int64())) - 1
    return Column(ranks[written.codes], None if written.present.all() else written.present)


def _convert(written: Values, unit: str, zone: int | None) -> Times:
    times = nanoseconds(written, unit, zone)
    ns = Values(written.codes, times.fill_null(0))
    if times.null_count:
        ns = ns.only(concat(numbers_of(times.is_valid()), False)[written.codes])
    step = resolution(written, unit)
    return Times(ns, unit, step, zones_of(written, unit), shortened_example(written.distinct))


def _parse_by_seconds(written: Values, zone: int | None, order: str | None) -> Times | None:
    """Converts each distinct second once, and adds the fractions.

    Some libraries leave out a fraction of zero.
    """
    sample = written.distinct[:SAMPLE]
    up_to_seconds = next((one for one in _UP_TO_SECONDS if matching(sample, f"^{one}").any()), None)
    if up_to_seconds is None:
        return None
    fraction = r"(?:(?P<mark>[.,:])(?P<digits>\d{1,9})\d*)?"
    expression = rf"^(?P<head>{up_to_seconds}){fraction}(?P<tail>(?:[^\d:].*)?)$"
    head, mark, digits, tail = extract_groups(written.distinct, expression).flatten()
    seconds = with_strings(written, pc.binary_join_element_wise(head, tail, ""))
    padded = pc.replace_substring_regex(seconds.distinct, r"(^|[T ])(\d:)", r"\10\2")
    seconds = with_strings(seconds, pc.replace_substring_regex(padded, r"\.([Mm])\.?$", r"\1"))
    unit = unit_of_times(seconds.labels[:: len(seconds.labels) // SAMPLE + 1], order)
    if unit is None:
        return None
    # After a colon comes a count of milliseconds, which may lack its leading zeros.
    digits = pc.if_else(pc.equal(mark, ":"), pc.utf8_lpad(digits, 3, "0"), digits).fill_null("")
    fractions = numbers_of(pc.utf8_rpad(digits, 9, "0").cast(pa.int64()))
    whole = _convert(seconds, unit, zone)
    ns = pa.array(whole.ns.integers() + fractions[written.codes], mask=~whole.ns.present)
    step = 10 ** (9 - pc.max(pc.binary_length(digits)).as_py())
    return replace(whole, ns=Values.of_numbers(ns, bulk=True), step=step)
