"""Converts the times and durations in logs to nanoseconds. This is the only ISO 8601 parser.

Each value is read on its own terms, so an odd value never changes how the others are read. To do
that quickly, values are grouped by their layout, which is the string with every digit replaced by
0:

    2026-01-01T00:00:00.000010900Z      0000-00-00T00:00:00.000000000Z
    2026-01-01T00:00:05                 0000-00-00T00:00:00

A log has few layouts. The grammar is matched once per layout and gives the offsets of the year, the
month and so on. The digits at those offsets are then converted for all values of the layout at
once.
"""

import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
from numpy.lib.stride_tricks import sliding_window_view
from numpy.typing import NDArray

from tracekit.base.arrays import Bytes, Int64
from tracekit.base.exact_json import Numeral
from tracekit.inputs.parse.numbers import Notation, in_plain_notation, parse_decimal
from tracekit.inputs.parse.regex.captures import bytes_of
from tracekit.inputs.parse.times.looks import ZONE_NAME
from tracekit.inputs.parse.times.rollovers import DAY, LEAP_YEAR
from tracekit.inputs.parse.values import Values, are_int64, label
from tracekit.trace.columns import matching, numbers_of

UNITS = {"ns": 1, "us": 1_000, "ms": 1_000_000, "s": 1_000_000_000, "days": DAY, "iso": 0}
"""The units that a mapping can name, in nanoseconds."""
SERIAL_1970 = 25_569
SERIAL_DATES = range(36_526, 54_789)
"""Spreadsheets count days since 1900. These are the first of 1970, and the years 2000 to 2049."""
SUFFIXES = {
    "ns": 1,
    "us": 10**3,
    "µs": 10**3,
    "μs": 10**3,
    "ms": 10**6,
    "s": 10**9,
    "m": 60 * 10**9,
    "h": 3600 * 10**9,
}
"""The units that a duration such as ``1m2.5s`` can contain, in nanoseconds."""
MAX_LENGTH = 200
"""Longer strings are not durations. The limit matters because the expressions for durations take
quadratic time."""
NO_TIME = r"(?i)^(?:#?n/?a|nan|nat|null|nil|none|-+|\?|\\N)$"
"""Matches what people and programs write where there is no time."""
MAX_SECONDS = 2**63 // 10**9
BATCH = 1 << 15
"""Times converted at once. Their intermediate arrays fit in the processor's cache."""

_ISO = re.compile(
    rb"""\s* (?P<year>\d{4}) ([-/]?)
    (?: (?P<month>\d\d) \2 (?P<day>\d\d) | W (?P<week>\d\d) (?: \2 (?P<weekday>\d) )? )
    (?: (?: \D | [\x80-\xff]{2,3} )  # any one character, usually T or a space
        (?P<hour>\d\d) (?: (:?) (?P<minute>\d\d) (?: \8 (?P<second>\d\d) (?: [.,] (?P<fraction>\d{1,9}) \d*+ )? )? )?
        (?: \ ? (?: Z | UTC | GMT | (?(second) (?: %b ) | (?!) ) |  # `zones` reads such a name
            [+-] (?P<zone_hour>\d\d) (?: :? (?P<zone_minute>\d\d) (?: :? (?P<zone_second>\d\d) )? )?
            (?: \ [A-Z]{3,5} )? (?: \ m=[+-][\d.]+ )? ) )?  # Go adds the zone's name and a monotonic reading
    )? \s*"""
    % ZONE_NAME.encode(),
    re.VERBOSE,
)
_WITH_EXPONENT = re.compile(r"^[-+]?\d+(?:\.\d*)?[eE][-+]?\d{1,3}(?!\d)")
_DURATION = re.compile(r"([0-9.]+)\s*(ns|us|µs|μs|ms|s|m|h)")
_LAST_DIGITS = re.compile(
    r"\d(?:[.,](\d+))?\s*(ns|us|µs|μs|ms|s|m|h)?(?: ?(?:Z|UTC|GMT|[+-]\d\d:?\d\d.*|[A-Z]{3,4}))?$"
)
_ZONE = r"[T ]\d[\d:.,]* ?(?:Z|UTC|GMT|[+-][\d:]+)(?:\s|$)"
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


def nanoseconds(values: Values, unit: str, zone: int | None = None) -> pa.Array:
    """Converts each distinct value to ns.

    The result is null where a value is not a time or exceeds 64 bits. O(n).

    unit: one of `UNITS`, or a format for ``strptime``. A duration with its own units (``1m2.5s``)
        ignores it.
    zone: the UTC offset of the times that name none, in ns.
    """
    if zone:
        return _in_zone(nanoseconds(values, unit), values, unit, zone)
    if unit == "days":
        return _from_days(values)
    if unit == "iso" and values.are_instants:
        with suppress(pa.ArrowInvalid):
            return values.distinct.cast(pa.timestamp("ns", values.distinct.type.tz)).cast(
                pa.int64()
            )
    if unit == "iso":
        times = iso_column(
            values.distinct if values.is_text else pa.array(values.labels, pa.string())
        )
        if not times.null_count:
            return times
        others = times.is_null()
        durations = [
            _convert(values.items[code], unit)
            for code in np.flatnonzero(numbers_of(others)).tolist()
        ]
        return pc.replace_with_mask(times, others, pa.array(durations, pa.int64()))

    times = _scale_column(values.distinct, UNITS[unit]) if unit in UNITS else None
    if times is not None:
        return times
    if values.is_text:
        return _convert_texts(values.distinct, unit)
    return pa.array([_convert(item, unit) for item in values.items], pa.int64())


def as_typed(values: Values, notation: Notation | None) -> Values:
    """Returns a column of times without ``n/a``.

    If a notation is given, its numbers are rewritten plainly.
    """
    if not values.is_text or not (notation or has_words(values.distinct)):
        return values
    times = values.texts()
    times = pc.if_else(pc.match_substring_regex(times, NO_TIME), None, times)
    return Values.of_texts(in_plain_notation(times, notation) if notation else times)


def has_words(texts: pa.Array) -> bool:
    """Whether some string does not start with a digit."""
    text, offsets = bytes_of(texts)
    return bool(len(text)) and bool((text.take(offsets[:-1], mode="clip") - ord("0") > 9).any())


def without_exponent(text: str) -> str:
    """Writes a number such as ``8.1e-05`` with all its digits, and leaves other strings alone."""
    return _WITH_EXPONENT.sub(lambda number: format(Decimal(number[0]), "f"), text)


def resolution(values: Values, unit: str) -> int:
    """Returns a column's precision in ns, from the longest fraction in its first 1,000 values."""
    are_integers = isinstance(values.distinct, pa.Int64Array)
    sample_size = 1 if are_integers else 1000
    texts = Values(values.codes, values.distinct[:sample_size]).labels
    ends_with_minutes = "%M" in unit and "%S" not in unit
    last_field_ns = 60 * 10**9 if ends_with_minutes else 10**9

    precisions = []
    for text in texts:
        ending = _LAST_DIGITS.search(without_exponent(text[-MAX_LENGTH:]))
        if ending:
            fraction, suffix = ending.groups()
            unit_ns = SUFFIXES.get(suffix) or UNITS.get(unit) or last_field_ns
            decimals = min(len(fraction or ""), 18)
            precisions.append(max(unit_ns // 10**decimals, 1000 if unit == "days" else 1))
    return min(precisions, default=1)


# Zones


def zones_of(values: Values, unit: str) -> set[int | None]:
    """Returns the UTC offsets that a column's times name, in ns.

    The result includes None if some are local times without an offset.

    Numbers have neither. Only a few values of each length are looked at.
    """
    if unit != "iso":
        return {None} if "%" in unit and "%z" not in unit else set()
    if values.are_instants and len(values.distinct):
        return {0 if values.distinct.type.tz else None}
    if not values.is_text or not len(values.distinct):
        return set()
    lengths = numbers_of(pc.binary_length(values.distinct))
    ends = [
        np.flatnonzero(lengths == length)[[0, -1]]
        for length in np.flatnonzero(np.bincount(lengths))[:MAX_LENGTH]
    ]
    matches = (
        _ISO.fullmatch(text.encode())
        for text in values.distinct.take(np.concatenate(ends)).to_pylist()
    )
    return {_named_offset(match) for match in matches if match}


def _named_offset(match: re.Match[bytes]) -> int | None:
    if not match["zone_hour"]:
        is_utc = match[0].rstrip().endswith((b"Z", b"UTC", b"GMT"))
        return 0 if is_utc else None

    is_west = match.string[match.start("zone_hour") - 1] == ord("-")
    hours = int(match["zone_hour"])
    minutes = int(match["zone_minute"] or 0)
    offset = (3600 * hours + 60 * minutes) * 10**9
    return -offset if is_west else offset


def parse_zone(text: str) -> int | None:
    """Converts ``+01:00``, ``Z`` or ``UTC`` to an offset in ns. Returns None for anything else."""
    match = _ISO.fullmatch(f"1970-01-01T00:00:00{text}".encode())
    return match and _named_offset(match)


def zone_offset(ns: int) -> str:
    """Formats an offset as ``+01:00``."""
    hours, minutes = divmod(abs(ns) // (60 * 10**9), 60)
    return f"{'-' if ns < 0 else '+'}{hours:02}:{minutes:02}"


def _in_zone(times: pa.Array, values: Values, unit: str, zone: int) -> pa.Array:
    """Takes the times that name no zone to be in the given one."""
    if None not in zones_of(values, unit):
        return times
    if unit != "iso" or values.are_instants:
        return pc.subtract(times, zone)
    return pc.if_else(
        pc.match_substring_regex(values.distinct, _ZONE), times, pc.subtract(times, zone)
    )


# ISO 8601


def iso_time(text: bytes) -> int | None:
    """Converts one ISO 8601 time to ns since 1970, or returns None.

    A time without a zone is taken as UTC.
    """
    match = _ISO.fullmatch(text)
    if match is None:
        return None
    time, valid = _since_epoch(
        match, {name: int(digits) for name, digits in match.groupdict().items() if digits}
    )
    return time if valid else None


def iso_column(texts: pa.StringArray) -> pa.Array:
    """Does what `iso_time` does for an array without nulls. O(characters)."""
    times = np.zeros(len(texts), np.int64)
    valid = np.zeros(len(texts), np.bool_)
    for start in range(0, len(texts), BATCH):
        batch = slice(start, start + BATCH)
        for layout, rows, digits in _by_layout(texts[batch]):
            names = (name for name, text in layout.groupdict().items() if text)
            fields = {name: _number(digits, *layout.span(name)) for name in names}
            times[batch][rows], valid[batch][rows] = _since_epoch(layout, fields)
    return pa.array(times, mask=None if valid.all() else ~valid)


def _by_layout(texts: pa.StringArray) -> Iterator[tuple[re.Match[bytes], Int64, Bytes]]:
    """Yields each valid layout's match, the rows that have it, and their digits.

    The digits have shape (rows, length).
    """
    offsets = np.frombuffer(texts.buffers()[1], np.int32)[texts.offset :][: len(texts) + 1]
    characters = np.frombuffer(texts.buffers()[2] or b"", np.uint8)[offsets[0] : offsets[-1]]
    digits = characters - np.uint8(ord("0"))
    digits *= (digits < 10).view(np.uint8)
    masked = characters - digits
    offsets = offsets - offsets[0]
    layouts = pa.Array.from_buffers(
        pa.binary(), len(texts), [None, pa.py_buffer(offsets), pa.py_buffer(masked)]
    )
    encoded = layouts.dictionary_encode()
    for code, layout in enumerate(encoded.dictionary.to_pylist()):
        if match := _ISO.fullmatch(layout):
            rows = np.flatnonzero(numbers_of(encoded.indices) == code)
            yield match, rows, sliding_window_view(digits, len(layout))[offsets[rows]]


def _number(digits: Bytes, start: int, end: int) -> NDArray[np.int32]:
    """Reads up to nine adjacent digits of each row as a decimal number."""
    number = digits[:, start].astype(np.int32)
    for position in range(start + 1, end):
        number *= 10
        number += digits[:, position]
    return number


def _since_epoch(layout: re.Match[bytes], fields: Mapping[str, Any]) -> tuple[Any, Any]:
    """Returns ns since 1970, and whether the time exists and fits 64 bits.

    The fields are integers or arrays.
    """
    days, valid = _week_date(fields) if "week" in fields else _calendar_date(fields)
    if not isinstance(days, int):
        days = days.astype(np.int64)  # in seconds, they may not fit 32 bits

    hour = fields.get("hour", 0)
    minute = fields.get("minute", 0)
    second = fields.get("second", 0)
    fraction = fields.get("fraction", 0)
    is_end_of_day = (hour == 24) & (minute == 0) & (second == 0) & (fraction == 0)
    valid &= ((hour < 24) & (minute < 60) & (second < 60)) | is_end_of_day

    zone = (
        3600 * fields.get("zone_hour", 0)
        + 60 * fields.get("zone_minute", 0)
        + fields.get("zone_second", 0)
    )
    is_west = "zone_hour" in fields and layout.string[layout.start("zone_hour") - 1] == ord("-")
    to_utc = zone if is_west else -zone
    seconds = 86_400 * days + (3600 * hour + 60 * minute + second + to_utc)
    valid &= (zone < 86_400) & (abs(seconds) < MAX_SECONDS)

    decimals = len(layout["fraction"] or b"")
    fraction_ns = fraction * 10 ** (9 - decimals)
    return seconds * 10**9 + fraction_ns, valid


def _calendar_date(fields: Mapping[str, Any]) -> tuple[Any, Any]:
    """Returns the days from 1970 to a date such as 2026-03-01, and whether the date exists."""
    year = fields["year"]
    month = fields["month"]
    day = fields["day"]
    days = _first_of_month(year, month) + day - 1
    is_month = (month >= 1) & (month <= 12)
    is_day = (day >= 1) & (days < _first_of_month(year, month + 1))
    return days, is_month & is_day


def _week_date(fields: Mapping[str, Any]) -> tuple[Any, Any]:
    """Does the same for a date such as 2026-W09-7.

    A week belongs to the year that contains its Thursday.
    """
    year = fields["year"]
    week = fields["week"]
    weekday = fields.get("weekday", 1)
    new_year = _first_of_month(year, 1)
    thursday = new_year + -new_year % 7 + 7 * (week - 1)  # day 0 was a Thursday
    is_week = (week >= 1) & (thursday < _first_of_month(year, 13))
    is_weekday = (weekday >= 1) & (weekday <= 7)
    return thursday + weekday - 4, is_week & is_weekday


def _first_of_month(year: Any, month: Any) -> Any:
    """Returns the days from 1970 to the first of a month.

    Years are counted from March, so leap days come last.
    """
    before_march = (14 - month) // 12  # 1 in January and February, and 0 in the other months
    year = year - before_march
    months_since_march = month + 12 * before_march - 3

    leap_days = year // 4 - year // 100 + year // 400
    # From March on, the lengths of months repeat as 31, 30, 31, 30, 31: 153 days in five months.
    days_since_march = (153 * months_since_march + 2) // 5
    days_before_1970 = 719_468  # from March 1 of the year 0
    return 365 * year + leap_days + days_since_march - days_before_1970


# Numbers and durations


def scale(number: float, unit: str) -> int:
    """Converts one number to ns. Raises ValueError or OverflowError if it is not finite.

    A float cannot hold nanoseconds since 1970. If it equals a whole number of microseconds, that is
    what was written, and is returned. Any other float is rounded to the nearest nanosecond.
    """
    factor = UNITS[unit]
    if isinstance(number, int):
        return number * factor
    parts = max(factor // 1000, 1)
    coarse = round(number * parts)
    if coarse / parts == number:
        return coarse * (factor // parts)
    whole, fraction = divmod(number, 1)
    return int(whole) * factor + round(fraction * factor)


def _from_days(values: Values) -> pa.Array:
    """Converts serial dates, and durations in days. Their floats are exact to a microsecond."""
    texts = pa.array(values.labels) if isinstance(values.distinct, list) else values.distinct
    texts = pc.utf8_trim_whitespace(texts.cast(pa.string()))
    is_number = matching(texts, r"^\d+(?:\.\d*)?(?:[eE][-+]?\d\d?)?$")
    days = numbers_of(pc.if_else(is_number, texts, "0").cast(pa.float64()))
    days = np.where(days >= SERIAL_1970, days - SERIAL_1970, days)
    fits = is_number & (days < 2**62 / DAY)
    microseconds = np.rint(np.where(fits, days, 0) * (DAY // 1000)).astype(np.int64)
    return pa.array(microseconds * 1000, mask=~fits)


def _scale_floats(numbers: NDArray[np.float64], factor: int) -> pa.Array | None:
    """Does what `scale` does for an array. Returns None if a number is too large."""
    if np.abs(numbers).max() * factor >= 2**62:
        return None
    parts = max(factor // 1000, 1)
    coarse = np.rint(numbers * parts)
    whole = np.floor(numbers)
    fine = whole.astype(np.int64) * factor + np.rint((numbers - whole) * factor).astype(np.int64)
    return pa.array(
        np.where(coarse / parts == numbers, coarse.astype(np.int64) * (factor // parts), fine)
    )


def _scale_column(distinct: pa.Array | list[Any], factor: int) -> pa.Array | None:
    """Converts numbers, or strings of numbers, all at once.

    Returns None if some value needs `_convert`.
    """
    if isinstance(distinct, list | pa.TimestampArray) or not len(distinct):
        return None
    if pa.types.is_integer(distinct.type):
        if factor == 1:
            return distinct
        limits = pc.min_max(distinct).as_py()
        if not are_int64([n * factor for n in limits.values()]):
            return None
        return pc.multiply(distinct, factor)
    if pa.types.is_floating(distinct.type):
        return _scale_floats(numbers_of(distinct), factor)
    decimal = pa.decimal128(38, len(str(factor)) - 1)
    try:
        distinct[:1].cast(decimal)  # A cast that fails still goes through all values.
        decimals = distinct.cast(decimal)
    except pa.ArrowInvalid:
        return None
    low, high = np.frombuffer(decimals.buffers()[1], np.int64).reshape(-1, 2)[: len(distinct)].T
    return pa.array(low) if bool((high == low >> 63).all()) else None


def _convert_texts(texts: pa.Array, unit: str) -> pa.Array:
    """Does what `_convert` does for an array. Durations such as ``1.5ms`` are converted in bulk."""
    times = np.zeros(len(texts), np.int64)
    is_left = np.ones(len(texts), np.bool_)
    for suffix in ("ms", "s", "µs", "μs", "us", "ns"):
        decimals = len(str(SUFFIXES[suffix])) - 1
        fraction = rf"(?:\.\d{{1,{decimals}}})?" if decimals else ""
        is_plain = matching(texts, rf"^\d{{1,9}}{fraction} ?{suffix}$")
        if is_plain.any():
            numbers = pc.utf8_rtrim(texts.filter(is_plain), f" {suffix}")
            times[is_plain] = numbers_of(_scale_column(numbers, SUFFIXES[suffix]))
            is_left &= ~is_plain
        if not is_left.any():
            return pa.array(times)
    others = [_convert(text, unit) for text in texts.filter(is_left).to_pylist()]
    return pc.replace_with_mask(pa.array(times), pa.array(is_left), pa.array(others, pa.int64()))


def _convert(item: Any, unit: str) -> int | None:
    """Converts a duration, a number or a time in a ``strptime`` format.

    Returns None for anything else.
    """
    try:
        if type(item) is float and UNITS.get(unit):
            time: int | None = scale(item, unit)
        else:
            time = _parse(item.text if isinstance(item, Numeral) else label(item).strip(), unit)
    except ValueError, ArithmeticError, re.error:
        # strptime compiles its format to a regular expression
        return None
    return time if time is not None and are_int64([time]) else None


def _parse(text: str, unit: str) -> int | None:
    if len(text) > MAX_LENGTH:
        return None
    text = without_exponent(text)
    parts = _DURATION.findall(text)
    if parts and re.fullmatch(r"(?:[0-9.]+\s*[a-zµμ]+\s*)+", text):
        return int(sum(Decimal(number) * SUFFIXES[suffix] for number, suffix in parts[:9]))
    if unit == "iso":
        return None
    if unit in UNITS:
        number = parse_decimal(text)
        return None if number is None else int((number * UNITS[unit]).to_integral_value())
    if "%Z" in unit:  # strptime knows only this machine's names, so `zones` reads them.
        text = re.sub(rf"\b(?:{ZONE_NAME})\b", "UTC", text)
    lacks_year = re.search("%[dmbBj]", unit) and not re.search("%[YyGcx]", unit)
    time = _in_some_year(text, unit) if lacks_year else datetime.strptime(text, unit)
    if not time.tzinfo:
        time = time.replace(tzinfo=UTC)
    microseconds = (time - _EPOCH) // timedelta(microseconds=1)
    return microseconds * 1000


def _in_some_year(text: str, unit: str) -> datetime:
    try:
        return datetime.strptime(f"1900 {text}", f"%Y {unit}")
    except ValueError:
        return datetime.strptime(f"{LEAP_YEAR} {text}", f"%Y {unit}")
