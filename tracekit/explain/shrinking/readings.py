"""Replaces the readings of clocks, fencing tokens and other numbers that may tell the date.

Their order stays.
"""

from collections.abc import Iterable
from itertools import pairwise

from tracekit.order.physical_clocks.clock_sources import are_uptimes
from tracekit.trace.columns import Column, ListColumn
from tracekit.trace.trace import Trace

TIMES = ("time_ns", "true_time_ns", "hlc.physical_ns", "lock.expires_ns")
TOKENS = ("lock.token", "lock.message_token")
LOGICAL_TIMES = ("lamport", "carried.lamport", "lock.timestamp", "lock.message_timestamp")
VERSION = "version"
"""Stands for the versions in the steps of transactions."""
COUNTERS = (
    ("vclock", "carried.vclock"),
    ("history.revision", "watch.revision", "watch.previous_revision", VERSION),
    (
        "paxos.ballot",
        "paxos.promised",
        "paxos.accepted_ballot",
        "paxos.last_ballot",
        "paxos.message_promised",
    ),
    ("lock.epoch", "lock.message_epoch"),
    ("snapshot.id", "snapshot.color"),
    ("index",),
    ("op",),
)
"""Numbers that usually count, but that some systems take from a clock. Those of one group are
compared."""
LEAP = 10**7
"""A counter that jumps further has been set from a clock. Even a date such as 20260305 is
larger."""
SHORT_LEAP = 1000
DAY_NS = 86_400 * 10**9
YEAR_NS = 365 * DAY_NS
SOME_DATE_NS = 946_684_800 * 10**9
"""The dates of several clocks count from here, since nothing would limit the offsets of uptimes."""

Replacements = dict[str, dict[int, int]]
"""By column, the replacement of each number."""


def replace_readings(trace: Trace, *, keep_distances: bool) -> Replacements:
    """Chooses the replacements.

    keep_distances: treat logical times as counters, for a violation that measures them.
    """
    replacements = _replace_times(trace)
    if len(set(trace.run.sources.values())) > 1 and not are_uptimes(trace):
        for name, times in replacements.items():
            replacements[name] = {old: new + SOME_DATE_NS for old, new in times.items()}
    for names in (TOKENS, LOGICAL_TIMES, *COUNTERS):
        numbers = _numbers_in(trace, names)
        if names in COUNTERS or (keep_distances and names is LOGICAL_TIMES):
            replacements |= dict.fromkeys(names, _narrow_gaps(numbers, 0, LEAP, SHORT_LEAP))
        else:  # It still shows which numbers are consecutive.
            replacements |= dict.fromkeys(names, _narrow_gaps(numbers, 0, 1, 2))
    return replacements


def _replace_times(trace: Trace) -> Replacements:
    """Counts from the first event. Columns that start on the same day share their origin."""
    times = {name: numbers for name in TIMES if (numbers := _numbers_in(trace, [name]))}
    if any(max(own) - min(own) > YEAR_NS for own in times.values()):
        # One clock was not set yet, so the time since its reading would be the date.
        every = _numbers_in(trace, TIMES)
        return dict.fromkeys(TIMES, _narrow_gaps(every, min(every), YEAR_NS, DAY_NS))
    starts = [min(own) for own in times.values()]
    replacements = {}
    for name, own in times.items():
        origin = min(start for start in starts if abs(start - min(own)) < DAY_NS)
        replacements[name] = {time: time - origin for time in own}
    return replacements


def _narrow_gaps(numbers: set[int], origin: int, widest: int, narrowed: int) -> dict[int, int]:
    """Maps `origin` to 0, and keeps the gaps between neighbors.

    The exception is that gaps above `widest` become `narrowed`.
    """
    ordered = sorted(numbers | {origin})
    positions = {ordered[0]: 0}
    for lower, upper in pairwise(ordered):
        gap = upper - lower
        positions[upper] = positions[lower] + (narrowed if gap > widest else gap)
    return {number: position - positions[origin] for number, position in positions.items()}


def _numbers_in(trace: Trace, names: Iterable[str]) -> set[int]:
    numbers: set[int] = set()
    for name in names:
        column = trace.columns.get("txn" if name == VERSION else name)
        if isinstance(column, ListColumn):
            column = column.items if isinstance(column.items, Column) else column.items.get(name)
        if column is not None and column.texts is None:
            numbers.update(column.array[column.filled].tolist())
    return numbers
