"""Finds the name of the zone that follows the time of a line, as in ``10:00:01 CET``."""

import re
from collections.abc import Callable, Iterable

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Int64
from tracekit.base.statements import Assumed
from tracekit.base.words import listed
from tracekit.inputs.parse.regex.captures import extract_groups
from tracekit.inputs.parse.times.dates import zone_offset
from tracekit.inputs.parse.times.looks import CLOCK, ZONE_HOURS, ZONE_NAME
from tracekit.inputs.parse.times.rollovers import HOUR
from tracekit.inputs.parse.values import Values
from tracekit.trace.columns import matching
from tracekit.trace.provenance.guesses import Alternative, Guess

SAMPLE = 50
_BEFORE_NAME = rf"{CLOCK}(?: ?[AaPp][Mm])? \(?"
_NAME = rf"(?P<zone>(?:UTC|GMT)[+-]\d\d?(?::?\d\d)?|{ZONE_NAME})\b"
_NAME_BUT_UTC = rf" (?:{ZONE_NAME.removeprefix('UTC|')})$"


def find_zone_names(
    texts_at: Callable[[Int64], pa.Array], rows: Int64, times: list[Int64]
) -> Values | None:
    """Returns the name after the time of each row, or None if a sample of the rows has none.

    times: columns of the rows' times, as they were written. Any other time in a line is a value.
    """
    sample = np.linspace(0, len(rows) - 1, min(SAMPLE, len(rows))).astype(np.int64)
    lines = texts_at(rows[sample])
    if not matching(lines, r":\d\d(?:[.,:]\d+)? \(?[A-Z]{2}").any():
        return None
    for at, line in zip(sample, lines.to_pylist(), strict=True):
        clock = re.search(CLOCK, line or "")
        named = clock and re.match(_BEFORE_NAME + _NAME, line[clock.start() :])
        if named and any(_shows(named[0], int(column[at])) for column in times):
            return _extract_names(texts_at(rows), named["zone"])
    return None


def _shows(clock: str, ns: int) -> bool:
    hour, minute, second = map(int, re.findall(r"\d+", clock)[:3])
    return (3600 * hour + 60 * minute + second - ns // 10**9) % (12 * 3600) == 0


def _extract_names(lines: pa.Array, usual: str) -> Values:
    # Matching is many times faster than extracting.
    if matching(lines, rf"{_BEFORE_NAME}{re.escape(usual)}(?:[^\w+-]|$)").all():
        return Values.constant(usual, len(lines))
    names = extract_groups(lines, f"{_BEFORE_NAME}{_NAME}|{CLOCK}").flatten()[0]
    return Values.of_texts(names).map(lambda name: name or None).without_unused()


def offset_of(name: str) -> int | None:
    """Returns the UTC offset of a zone in ns, or None if its name stands for several."""
    if parts := re.fullmatch(r"(?:UTC|GMT)([+-])(\d\d?):?(\d\d)?", name):
        offset = int(parts[2]) * HOUR + int(parts[3] or 0) * HOUR // 60
        return -offset if parts[1] == "-" else offset
    return round(ZONE_HOURS[name] * HOUR) if name in ZONE_HOURS else None


def with_offsets(written: Values) -> Values | None:
    """Replaces the names that end some times by offsets. Returns None if they cannot be compared."""
    texts = written.distinct
    if not written.is_text or not matching(texts, _NAME_BUT_UTC).any():
        return written
    names = extract_groups(texts, rf"{_BEFORE_NAME}{_NAME}$").flatten()[0].unique().to_pylist()
    for name in filter(None, names):
        offset = offset_of(name)
        if offset is None:
            return written if len(names) == 1 else None
        ending = rf"({_BEFORE_NAME}){re.escape(name)}$"
        texts = pc.replace_substring_regex(texts, ending, rf"\1{zone_offset(offset)}")
    return Values(written.codes, texts)


def doubt_one_zone(names: Iterable[str]) -> Guess:
    """Questions the order of times in different zones, of which some could not be read."""
    names = sorted(names)
    unread = [name for name in names if offset_of(name) is None]
    evidence = f"there are times in {listed(names)}, and {unread[0]} is the name of several zones"
    advice = 'write the zones as offsets, or declare zone = "+HH:MM" in the mapping of such a log'
    other = Alternative("they differ", evidence, advice, fields=("time_ns",))
    return Guess(Assumed.READER, "all times are in one zone", "assumed", advice, [other])
