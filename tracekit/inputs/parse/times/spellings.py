"""The spellings of times that need no declaration."""

from __future__ import annotations

import re
from functools import partial

import pyarrow as pa

from tracekit.inputs.parse.times.dates import nanoseconds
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


def unit_of_times(sample: list[str]) -> str | None:
    """Returns the unit in which most of the strings are times, if there is one."""
    units = [
        unit
        for look, unit in TIMES
        if sum(bool(re.fullmatch(look, t)) for t in sample) > 0.8 * len(sample)
    ]
    if units:
        return min(units, key=partial(_misfit, sample)) if len(units) > 1 else units[0]
    return None


def _misfit(texts: list[str], unit: str) -> tuple[int, int]:
    """3/4 may be in March or in April.

    In the right order, all dates exist and lie closest together.
    """
    times = nanoseconds(Values.of_texts(pa.array(texts)), unit)
    known = times.drop_null().to_pylist() or [0]
    return times.null_count, max(known) - min(known)
