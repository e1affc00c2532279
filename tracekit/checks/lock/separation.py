"""Says how far clocks would have to differ for two overlapping holdings to be apart.

Two holdings overlap if each begins before the other ends. Moving one just past the other may not be
enough, though::

    ann              |------------|
    bob   |-----|  |-----|  |-----|                   |-----|

Ann's holding fits in none of the first two pauses, so it must move past all three holdings.
"""

from typing import Any

import numpy as np

from tracekit.base.arrays import Int64, concat, isin
from tracekit.checks.lock.events import EXCLUSIVE
from tracekit.checks.lock.holdings import Holdings
from tracekit.order.precedence.evidence import LOGGING_DELAY_NS, measure_precision


def separate(holdings: Holdings, first: int, second: int) -> dict[str, Any]:
    """Returns the facts about clocks of a violation in which two holdings overlap."""
    time = holdings.time
    begins = holdings.all.at
    ends = holdings.ends[isin(holdings.ends.holding, (first, second))]
    is_released = len(holdings.ended(first)) > 0 and len(holdings.ended(second)) > 0
    if time.has_several_sources and is_released and len(ends) == 2:
        return _separate_released(holdings, first, second)

    other_begin = begins[np.where(ends.holding == first, second, first)]
    readings = np.where(ends.recorded, _earliest_readings(holdings, ends.at), ends.early)
    if (ends.recorded & (readings <= time.reading[other_begin])).any():
        return {}  # A late line explains the overlap, whatever the clocks were.

    # A lease that ran out earlier counts only because it had been renewed by then.
    is_renewed = (ends.renewed >= 0) & (readings <= time.reading[other_begin])
    earlier = concat(other_begin, ends.renewed[is_renewed])
    later = concat(ends.at, other_begin[is_renewed])

    # Without a recorded end, it matters which began first, and that its log goes on.
    if time.has_several_sources and not is_released:
        if holdings.repeated[[first, second]].any():
            return {}
        last = holdings.locks.execution.program_order.starts[holdings.all.process[first] + 1] - 1
        earlier = concat(earlier, begins[[first, second]])
        later = concat(later, np.array([begins[second], last]))
    return time.excuse(earlier, later, concat(readings, time.reading[later[len(readings) :]]))


def _separate_released(holdings: Holdings, first: int, second: int) -> dict[str, Any]:
    """Moves the longer of two holdings past the other, and past its neighbors that leave no room."""
    periods = holdings.all
    reading = holdings.time.reading
    end = np.full(len(holdings), -1)
    end[holdings.ends.holding] = holdings.ends.at
    lengths = _earliest_readings(holdings, end) - reading[periods.at]
    moved, passed = (first, second) if lengths[first] >= lengths[second] else (second, first)

    row = np.flatnonzero(
        (periods.process == periods.process[passed]) & (periods.lock == periods.lock[passed])
    )
    is_plain = periods.begun & periods.sure & (holdings.mode == EXCLUSIVE) & ~holdings.duplicated
    is_plain &= np.bincount(holdings.ends.holding, minlength=len(holdings)) == 1
    is_plain[holdings.ends.holding[~holdings.ends.recorded]] = False
    conflicts = (is_plain & (periods.holder != periods.holder[moved]))[row]

    pauses = np.diff(reading[periods.at[row]]) - lengths[row[:-1]]
    # Rounding and drift may make a pause look shorter than it was.
    room = pauses + pauses // 1000 + 2 * measure_precision(reading[periods.at])
    is_joined = conflicts[:-1] & conflicts[1:] & (pauses >= 0) & (room < lengths[moved])
    stretch = np.cumsum(concat(False, ~is_joined))
    joined = row[stretch == stretch[row == passed]]

    later = end[[joined[-1], moved]]
    earlier = periods.at[[moved, joined[0]]]
    return holdings.time.excuse(earlier, later, _earliest_readings(holdings, later))


def _earliest_readings(holdings: Holdings, at: Int64) -> Int64:
    """Returns when some events happened at the earliest, since a release may be logged late."""
    is_late = isin(at, holdings.late_releases.at)
    return holdings.time.reading[at] - np.where(is_late, LOGGING_DELAY_NS, 0)
