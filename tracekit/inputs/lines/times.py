"""Reads the time of each line, in a log whose lines may come from several libraries."""

import re
from typing import NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64
from tracekit.inputs.parse.times.dates import iso_column
from tracekit.inputs.parse.times.looks import CLOCK, DATES, SINCE_1970
from tracekit.inputs.parse.times.rollovers import DAY
from tracekit.inputs.parse.times.stamps import find_stamps
from tracekit.trace.columns import matching, numbers_of
lazy from tracekit.inputs.parse.times.columns import parse_times
lazy from tracekit.inputs.parse.times.finding import anywhere, extract_times, find_spelling

NO_DATE = int(np.datetime64("2001-01-01", "ns").astype(np.int64))
"""A time of day alone is put on this day. A date without a year is put in the year before."""
FIRST_REAL_DATE = NO_DATE + 365 * DAY
NEVER = 2**62
"""Sorts a log without times behind all others."""
SAMPLE = 200
HEADER = 80
"""A line's own timestamp starts within this many characters. A later one is part of the message."""
STAMPED = rf"^.{{0,{HEADER}}}?\d:\d\d:\d\d|^\W{{0,2}}{SINCE_1970}"
"""Matches a line that seems to have a timestamp."""

_RESPELLINGS = {
    r"^(\[?)(\d\d:\d\d:\d\d)": r"\12001-01-01 \2",
    r"^[IWEF](?:20)?(\d\d)(\d\d)(\d\d) ": r"20\1-\2-\3 ",  # glog with a year
    r'^\{.*?"(?:ts|time|timestamp|t|created)": ?(1\d{9,12}\b)': r"\1",
}
"""Each rewrites a time so that `find_stamps` reads it."""
_WORDS = r"(?:^|\s)[A-Za-z][a-z]+ [a-z]{2,} "
_IN_SENTENCE = rf"^(?:[^\d{{](?:[^{{:]|:\D)*?)??{_WORDS}"
"""Matches a line whose message begins before any time, as in ``the lease ends at 09:00:00``."""
_ZONE = r"(?:Z| ?[+-]\d\d:?\d\d)$"
_ANY_DATE = "|".join([rf"(?<=^[IWEF])\d{{4,8}} {CLOCK} +(?:\d+ )?", *DATES])
_TIMESTAMP = (
    rf"(?:\b(?:ts?|time|timestamp)=)?(?:(\[) ?|(\"))?(?<![\d:])(?<!\d-)(?:{_ANY_DATE}|^{SINCE_1970}\b)"
    r"(?(1)\])(?(2)\")(?: -(?= )|[:,](?= ))?"
)


class LineTimes(NamedTuple):
    """The times of some lines, in ns since 1970. They are 0 where a line has none.

    Attributes
    ----------
    utc: a time that names no zone is taken as UTC.
    local: as it is written, whatever its zone.
    """

    utc: Int64
    local: Int64

    @property
    def comparable(self) -> Int64:
        """Of the two, those that jump less. Programs often name their zone in some lines only."""
        return min(self, key=lambda times: np.abs(np.diff(times[times != 0])).sum(dtype=float))


def read_times(lines: pa.Array) -> LineTimes:
    """Reads the usual spellings in any mixture, and one more spelling per log."""
    lines = lines.cast(pa.string()).fill_null("")
    respelled = lines
    for spelling, replacement in _RESPELLINGS.items():
        if matching(respelled, spelling).any():
            respelled = pc.replace_substring_regex(respelled, spelling, replacement)
    stamps = find_stamps(respelled)
    without_zones = pc.replace_substring_regex(stamps.texts.fill_null(""), _ZONE, "")
    utc = np.where(stamps.present, stamps.ns, 0)
    local = numbers_of(iso_column(without_zones).fill_null(0)).copy()

    unread = np.flatnonzero(~stamps.present)
    unread = unread[matching(lines.take(unread), STAMPED)]
    if 2 * len(unread) > stamps.present.sum():
        utc[unread], local[unread] = _read_rare_spelling(lines.take(unread))

    # Some programs put the time last. In the logs of the others, such a time is a value.
    timed = np.flatnonzero(utc)
    quoted = timed[matching(lines.take(timed), _IN_SENTENCE)]
    if 2 * len(quoted) < len(timed):
        utc[quoted] = local[quoted] = 0
    return LineTimes(utc, local)


def _read_rare_spelling(lines: pa.Array) -> LineTimes:
    sample = lines.take(np.arange(0, len(lines), len(lines) // SAMPLE + 1))
    expression = find_spelling(sample, anywhere)
    times = parse_times(extract_times(lines, expression)) if expression else None
    if times is None:
        nothing = np.zeros(len(lines), np.int64)
        return LineTimes(nothing, nothing)
    ns = times.ns.integers()
    if times.period:  # There is no year, and the time of day is all that is needed.
        ns = NO_DATE + ns % DAY
    ns = np.where(times.ns.present, ns, 0)
    return LineTimes(ns, ns)


def in_order(times: Int64) -> Int64:
    """Returns times that can order the lines of several files.

    A line without a time gets that of the line above, and times of day count on past midnight.
    """
    is_timed = times != 0
    if not is_timed.any():
        return times
    above = np.maximum.accumulate(np.where(is_timed, np.arange(len(times)), np.argmax(is_timed)))
    filled = times[above]
    is_midnight = (np.diff(filled, prepend=filled[0]) < -DAY // 2) & ~has_date(filled)
    ordered: Int64 = filled + DAY * np.cumsum(is_midnight)
    return ordered


def has_date(times: Int64) -> Bool:
    """Returns which times name their day."""
    is_dated: Bool = (times != 0) & (times // DAY != NO_DATE // DAY)
    return is_dated


def without_time(line: str) -> str:
    """Removes a line's own timestamp, with its brackets or its key."""
    stamp = re.search(_TIMESTAMP, line[: 2 * HEADER])
    if stamp is None or stamp.start() > HEADER:
        return line
    header = line[: stamp.start()]
    if header.endswith(("/", "\\", "_", ".")) or re.search(_WORDS, header):
        return line
    gap = "" if header.endswith("[") else " "
    return header + gap + line[stamp.end() :].lstrip()
