"""Names the format of some times, from a list of usual ones or else from their words and numbers.

pandas can name formats too, but takes longer to import than most analyses, and gives up on dates
without a year or with a short one.
"""

import re
from collections.abc import Iterator
from functools import partial

import pyarrow as pa

from tracekit.inputs.parse.times.dates import MAX_LENGTH, nanoseconds
from tracekit.inputs.parse.times.looks import MONTH, ZONE_NAME
from tracekit.inputs.parse.values import Values

TIMES = (
    *(
        (rf"{date}\d\d?:\d\d:\d\d{digits} [AP]M", f"{day}%I:%M:%S{fraction} %p")
        for date, day in ((r"\d{4}-\d\d-\d\d ", "%Y-%m-%d "), ("", ""))
        for digits, fraction in ((r"\.\d+", ".%f"), ("", ""))
    ),
    (
        r"\d{4}[-/]\d\d[-/]\d\d[T ]\d\d:\d\d:\d\d(?:[.,]\d+)?(?:Z| UTC| ?[+-]\d\d(?::?\d\d)?(?: [A-Z]{2,3}T| UTC)?)?",
        "iso",
    ),
    (r"\d\d/[A-Z][a-z]{2}/\d{4}:\d\d:\d\d:\d\d [+-]\d{4}", "%d/%b/%Y:%H:%M:%S %z"),
    *(
        (rf"\d\d?{look}\d{{4}} \d\d?:\d\d:\d\d{digits}", f"{day}%Y %H:%M:%S{fraction}")
        for look, day in (
            (r"\.\d\d?\.", "%d.%m."),
            (r"-\d\d-", "%d-%m-"),
            (r"/\d\d?/", "%m/%d/"),
            (r"/\d\d?/", "%d/%m/"),
            (" [A-Z][a-z]{2} ", "%d %b "),
        )
        for digits, fraction in ((r"\.\d+", ".%f"), (r",\d+", ",%f"), ("", ""))
    ),
    (r"[A-Z][a-z]{2} [ \d]\d \d\d:\d\d:\d\d\.\d+", "%b %d %H:%M:%S.%f"),
    (r"[A-Z][a-z]{2} [ \d]\d \d\d:\d\d:\d\d", "%b %d %H:%M:%S"),
    (r"\d{4} \d\d:\d\d:\d\d\.\d+", "%m%d %H:%M:%S.%f"),
    (r"\d\d:\d\d:\d\d\.\d+", "%H:%M:%S.%f"),
    (r"\d\d:\d\d:\d\d,\d+", "%H:%M:%S,%f"),
    (r"\d\d:\d\d:\d\d", "%H:%M:%S"),
    (r"1[2-9]\d{8}(?:\.\d+)?", "s"),
    (r"1[2-9]\d{11}(?:\.\d+)?", "ms"),  # since 1970, for the years 2008 to 2033
    (r"1[2-9]\d{14}", "us"),
    (r"1[2-9]\d{17}", "ns"),
)
"""The formats of times, each with the `unit` that a mapping uses for it."""

_PARTS = re.compile(
    r"(?:(?P<date>.*?\D)??\d\d?(?P<colon>:)\d\d:\d\d"
    r"|(?P<compact>20\d\d-?\d\d-?\d\d[T _-]?)\d\d(?P<mark>[-.]?)\d\d[-.]?\d\d)"
    r"(?P<rest>(?:[.,]\d+)?(?P<half> ?[AaPp][Mm])?(?: ?[A-Z]{1,5})?(?: ?[+-][\d:]{4,5})?(?: \d{4})?)"
)
_DIRECTIVES = (
    (r"(?<=%S[.,])\d+", "%f"),
    (r"(%[Sf] ?)[AaPp][Mm]", r"\1%p"),
    (r"(%S.*?)(?:Z$|[+-][\d:]{4,5})", r"\1%z"),
    (rf"(?<= )(?:{ZONE_NAME})(?= |$)", "%Z"),
    (r"^[A-Z][a-z]{2,5}day", "%A"),
    (r"^(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun)", "%a"),
    (MONTH, "%b"),
    (r"(?<!\d)(?:19|20)\d\d", "%Y"),
)
"""Each replaces a part of a time with its directive."""
_HAS_FIELD = {"y": "%Y", "m": "%b", "d": "%d"}


def unit_of_times(sample: list[str]) -> str | None:
    """Returns the unit in which most of the strings are times, if there is one."""
    units = [unit for look, unit in TIMES if _look_alike(sample, look)]
    if not units and sample:
        units = [unit for unit in _derive_formats(sample[0]) if _fits_most(sample, unit)]
    if len(units) > 1:
        return min(units, key=partial(_misfit, sample))
    return units[0] if units else None


def _look_alike(sample: list[str], look: str) -> bool:
    """Whether over four fifths of the strings match. One of the first fifth then does."""
    matches = re.compile(look).fullmatch
    if not any(map(matches, sample[: len(sample) // 5 + 1])):
        return False
    return sum(1 for text in sample if matches(text)) > 0.8 * len(sample)


def _derive_formats(text: str) -> Iterator[str]:
    """Yields the formats for ``strptime`` that a date with a time of day may have."""
    parts = _PARTS.fullmatch(text) if len(text) < MAX_LENGTH and "%" not in text else None
    if parts is None:
        return
    clock = (parts["colon"] or parts["mark"]).join(["%I" if parts["half"] else "%H", "%M", "%S"])
    template = (parts["date"] or parts["compact"] or "") + clock + parts["rest"]
    for expression, directive in _DIRECTIVES:
        template = re.sub(expression, directive, template)
    if re.search(r"[^\W\d_]{3}", re.sub(r"%.|[A-Z]+", " ", template.partition(clock)[0])):
        return  # It may be a month in another language.

    # What remains are numbers of one or two digits.
    for order in ("mdy", "ymd", "dmy", "md", "dm"):
        missing = [field for field in order if not re.search(_HAS_FIELD[field], template)]
        unit = template
        for field in missing:
            unit = re.sub(r"\d\d?", f"%{field}", unit, count=1)
        if len(re.findall(r"\d\d?", template)) in (0, len(missing)):
            yield from (unit, unit.replace("%b", "%B"))


def _fits_most(texts: list[str], unit: str) -> bool:
    unread, _ = _misfit(texts, unit)
    return unread < 0.2 * len(texts)


def _misfit(texts: list[str], unit: str) -> tuple[int, int]:
    """3/4 may be in March or in April.

    In the right order, all dates exist and lie closest together.
    """
    times = nanoseconds(Values.of_texts(pa.array(texts)), unit)
    known = times.drop_null().to_pylist() or [0]
    return times.null_count, max(known) - min(known)
