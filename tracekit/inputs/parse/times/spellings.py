"""Names the format of some times, from a list of usual ones or else from their words and numbers.

pandas can name formats too, but takes longer to import than most analyses, and gives up on dates
without a year or with a short one.
"""

import re
import string
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import date
from functools import partial
from typing import Any

import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.statements import Assumed
from tracekit.inputs.parse.times.dates import MAX_LENGTH, nanoseconds
from tracekit.inputs.parse.times.looks import DATE_ORDERS, MONTH, ZONE_NAME
from tracekit.inputs.parse.values import Values
from tracekit.trace.provenance.guesses import Alternative, Guess

TIMES = (
    *(
        (rf"{look}\d\d?:\d\d:\d\d{digits} [AP]M", f"{day}%I:%M:%S{fraction} %p")
        for look, day in ((r"\d{4}-\d\d-\d\d ", "%Y-%m-%d "), ("", ""))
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
    r"|(?P<day>\d+[-/.]\w+[-/.]\d+[T ])\d\d?:\d\d(?=(?: ?[AaPp][Mm])?$)"  # as spreadsheets save it
    r"|(?P<compact>20\d\d-?\d\d-?\d\d[T _-]?)\d\d(?P<mark>[-.]?)\d\d[-.]?\d\d)"
    r"(?P<rest>(?:[.,]\d+)?(?P<half> ?[AaPp][Mm])?(?: ?[A-Z]{1,5})?(?: ?[+-][\d:]{4,5})?(?: \d{4})?)"
)
_DIRECTIVES = (
    (r"(?<=%S[.,])\d+", "%f"),
    (r"(%[MSf] ?)[AaPp][Mm]", r"\1%p"),
    (r"(%S.*?)(?:Z$|[+-][\d:]{4,5})", r"\1%z"),
    (rf"(?<= )(?:{ZONE_NAME})(?= |$)", "%Z"),
    (r"^[A-Z][a-z]{2,5}day", "%A"),
    (r"^(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun)", "%a"),
    (MONTH, "%b"),
    (r"(?<!\d)(?:19|20)\d\d", "%Y"),
)
"""Each replaces a part of a time with its directive."""
_HAS_FIELD = {"y": "%Y", "m": "%b", "d": "%d"}
_BEFORE_DATE = string.ascii_letters + "[(<, "
_DATE = re.compile(r"\d\d?([-/.])\d\d?(?:\1(?:\d\d){1,2})?(?![\d:])")
_WITH_DOTS = re.compile(r"[^.]+\.[^.]+\.(?:\d{4}|%Y)")
"""Matches a date such as 05.03.2026, or its format. Nobody writes the month first in this way."""


def unit_of_times(sample: list[str], order: str | None = None) -> str | None:
    """Returns the unit in which most of the strings are times, if there is one.

    order: that of dates such as 05/03/2026. By default, the one that fits the sample best.
    """
    units = [unit for look, unit in TIMES if _look_alike(sample, look)]
    if not units and sample:
        units = [unit for unit in _derive_formats(sample[0]) if _fits_most(sample, unit)]
    if not units:
        return None
    unit = min(units, key=partial(_misfit, sample)) if len(units) > 1 else units[0]
    return in_order(unit, order or best_order(_match_dates(sample)))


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
    fields = ["%I" if parts["half"] else "%H", "%M", "%S"]
    clock = ":".join(fields[:2]) if parts["day"] else (parts["colon"] or parts["mark"]).join(fields)
    template = (parts["date"] or parts["day"] or parts["compact"] or "") + clock + parts["rest"]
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
    """In the right format, all dates exist and lie closest together."""
    times = nanoseconds(Values.of_texts(pa.array(texts)), unit)
    known = times.drop_null().to_pylist() or [0]
    return times.null_count, max(known) - min(known)


# The order of day and month


def find_dates(written: Values) -> set[str]:
    """Returns the dates in a column of times that do not name their order, such as 05/03/2026."""
    if not written.is_text:
        return set()
    first = (text.lstrip(_BEFORE_DATE) for text in written.distinct[:20].to_pylist())
    if not any(re.match(rf"{_DATE.pattern}\D{{1,5}}\d\d?:", text) for text in first):
        return set()
    starts = pc.utf8_slice_codeunits(pc.ascii_ltrim(written.distinct, _BEFORE_DATE), 0, 11)
    return _match_dates(starts.unique().to_pylist())


def _match_dates(texts: list[str]) -> set[str]:
    return {match[0] for text in texts if (match := _DATE.match(text.lstrip(_BEFORE_DATE)))}


def read_days(dates: Collection[str], order: str, year: int = 2000) -> tuple[int, ...]:
    """Returns the ordinals of the dates that exist in some order. year: for those without one."""
    days = []
    for text in dates:
        numbers = re.split(r"\D", text)
        names = "dmy" if _WITH_DOTS.match(text) else order
        names = names if len(numbers) == 3 else names.replace("y", "")
        fields = dict(zip(names, map(int, numbers), strict=True))
        with suppress(ValueError):
            own_year = fields.get("y", year)
            own_year += 2000 if own_year < 100 else 0
            days.append(date(own_year, fields["m"], fields["d"]).toordinal())
    return tuple(days)


def rank_orders(dates: Collection[str], known: Sequence[date] = ()) -> list[str]:
    """Returns the plausible orders that read some dates differently, the most compact first.

    In these, the most dates exist. Reading days as years is implausible if it spreads the dates out.

    known: other days of the run. An order that puts all dates among them is the right one.
    """
    others = [day.toordinal() for day in known]
    year = known[0].year if known else 2000
    readings: dict[tuple[int, ...], str] = {}
    usual = "dmy" if any(re.fullmatch(r"\d+-\d+-\d{4}|.*\..*", text) for text in dates) else "mdy"
    for order in (usual, *DATE_ORDERS):
        readings.setdefault(read_days(dates, order, year), order)
    most = max(map(len, readings))
    spans = {
        order: _span([*days, *others]) for days, order in readings.items() if len(days) == most
    }
    best, *rest = sorted(spans, key=spans.__getitem__)
    if known and spans[best] <= _span(others) + 1:
        return [best]
    return [best, *(one for one in rest if spans[one] < 365 or "ymd" not in (one, best))]


def best_order(dates: Collection[str]) -> str | None:
    """Returns the likeliest order, if there are dates that need one."""
    return rank_orders(dates)[0] if dates else None


def _span(days: Sequence[int]) -> int:
    return max(days, default=0) - min(days, default=0)


def in_order(unit: str, order: str | None) -> str:
    """Puts the fields of a format such as ``%m/%d/%Y %H:%M`` in another order."""
    if not order or not re.match(r"(?:%[aA],? )?%[dmy][-/.]%[dmy]", unit) or "%m" not in unit:
        return unit
    fields = (name for name in ("dmy" if _WITH_DOTS.match(unit) else order) if f"%{name}" in unit)
    return re.sub("%[dmy]", lambda _: f"%{next(fields)}", unit)


def guess_dates(
    dates: Collection[str],
    rereads: Mapping[str, Callable[[], Any] | None],
    declare: str,
    matters: bool,
) -> Guess:
    """Returns the guess that dates are in the first of some orders.

    rereads: for each plausible order, what reads the log in it.
    declare: the step that settles it, with ``{}`` for the order.
    matters: whether the run has several days. Otherwise every reading has the same verdicts.
    """
    order, *others = rereads
    evidence = "the dates also fit another order"
    alternatives = [
        Alternative(f"they are {DATE_ORDERS[one]}", evidence, declare.format(one), rereads[one])
        for one in others
    ]
    facts: dict[str, Any] = {"dates": sorted(dates), "orders": [*rereads], "advice": declare}
    if matters:
        facts["mapping"] = ""  # A converted file keeps the question.
    else:
        alternatives = [replace(other, reverses=(), fields=()) for other in alternatives]
    chosen = f"dates are {DATE_ORDERS[order]}"
    why = "assumed" if others else "as the dates show"
    step = declare.format(order)
    return Guess(Assumed.READER, chosen, why, step, alternatives, obvious=not matters, **facts)
