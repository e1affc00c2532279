"""Finds the time in lines that all spell it in the same way."""

import re
from collections.abc import Callable, Collection, Iterable, Iterator

import pyarrow as pa

from tracekit.inputs.parse.regex.captures import extract_groups
from tracekit.inputs.parse.times.looks import DATES, MARKS, NAME, SINCE_1970
from tracekit.inputs.parse.values import Values
from tracekit.trace.columns import matching

SPELLINGS = (*DATES, SINCE_1970)
ANY_SPELLING = r"\d[-.:]?\d\d[-.:]?\d\d"
"""Matches a part of each of them."""
TIMESTAMP = "|".join(DATES)
PREFIX = (
    r"^[ \t\[(<]*(?:(?:[^\[\]]{1,30}\]|[A-Z]{1,8}\d{0,4}|[A-Z][a-z]{2}\b|\d[\d/.-]{4,8}\d)[ \t\[(<,:|_-]+"
    r"|[A-Za-z][\w.-]{0,30} *[|:][ \t\[(<]*){0,3}?"
)
"""Matches what may precede a line's timestamp: a level, a day, or the name of a logger."""
MAX_SEARCHED = 1000
"""Python's expressions may backtrack, so they get only this many characters of a line."""

Place = Callable[[str], str]
"""Turns a spelling into an expression with the group `time`."""


def at_start(spelling: str) -> str:
    """A bare number is a line's leading time only if nothing precedes it."""
    prefix = r"^[ \t\[(<]*" if spelling == SINCE_1970 else PREFIX
    return rf"{prefix}(?P<time>{spelling})(?:\D|$)"


def as_word(spelling: str) -> str:
    """Finds a time at any place in a line, unless it is the value of a key."""
    return rf"(?:^|[\s\[(<|,;@])(?P<time>{spelling})(?:[^\d:]|:\s|$)"


def anywhere(spelling: str) -> str:
    """A bare number must start the line, or be named as a time."""
    prefix = rf"^\W*|\b{NAME}\W{{1,5}}" if spelling == SINCE_1970 else r"^|\D"
    return rf"(?:{prefix})(?P<time>{spelling})(?:\D|$)"


def find_spelling(sample: pa.Array, place: Place) -> str | None:
    """Returns the expression for the time that most lines have in a place, if any has one."""
    if not matching(sample, ANY_SPELLING).any():
        return None
    counts = {}
    for spelling in SPELLINGS:
        # With its prefix, an expression takes many times longer to compile.
        if matching(sample, spelling).any():
            counts[place(spelling)] = int(matching(sample, place(spelling)).sum())
        if len(sample) in counts.values():
            break
    # The first spellings are the longest, and the bare clock also fits their lines.
    most = max(counts.values(), default=0)
    return next((expression for expression, number in counts.items() if 2 * number > most), None)


def find_candidates(header: str, sample: pa.Array) -> Iterator[str]:
    """Yields expressions for whatever may be the time of nearly all lines, the likeliest first.

    header: the first line of the file.
    """
    for expression in (_named_cell(header), find_spelling(sample, anywhere), *MARKS):
        if expression and matching(sample, expression).mean() > 0.7:
            yield expression


def _named_cell(header: str) -> str | None:
    delimiter = max(",;\t|", key=header.count)
    for position, name in enumerate(header.split(delimiter)[:100]):
        if re.fullmatch(NAME, name.strip('" ')):
            return rf'^(?:[^{delimiter}]*[{delimiter}]){{{position}}}"?(?P<time>[^{delimiter}"]+)'
    return None


def extract_times(lines: pa.Array, expression: str) -> Values:
    """Returns the time of each line as it is written."""
    return Values.of_bulk(extract_groups(lines, expression).flatten()[0])


def avoid_values(expression: str, lines: Iterable[tuple[str, Collection[str]]]) -> str | None:
    """Adapts an expression for times to lines whose values look like times too.

    lines: a few lines, each with its values that are known to mean something else.

    Suppose that the value is ``[7]``. If most lines are like this, the result is:

        [3] a wrote [7]         the expression itself
        a wrote [7] at [3]      one that finds its last match
        a wrote [7]             None
    """
    with_times = only_values = value_first = value_last = 0
    for line, values in lines:
        times = [match["time"] for match in re.finditer(expression, line[:MAX_SEARCHED])]
        if not times:
            continue
        marked = " ".join(set(values))
        is_value = [_count(time, line) <= _count(time, marked) for time in times]
        with_times += 1
        only_values += all(is_value)
        value_first += is_value[0]
        value_last += is_value[-1]

    if 2 * only_values > with_times:
        return None
    return f"^.*(?:{expression})" if value_first > value_last else expression


def _count(time: str, text: str) -> int:
    """Returns how often a time occurs, other than within a longer number."""
    return len(re.findall(rf"(?<!\d){re.escape(time)}(?!\d)", text))
