"""Unwraps times that go back because of how they are written.

This happens at midnight, at New Year, or when summer time ends.

The functions take the times of one log in line order, and return what to add to each. They cost one
pass over a log whose times never go back.

Several logs may have been concatenated. At a seam between them
(`tracekit.order.precedence.evidence`), the times may go back without any clock doing so.
"""

import re
from datetime import datetime, timedelta
from itertools import pairwise
from typing import NamedTuple

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, min_by_group, order_by
from tracekit.order.precedence.evidence import Codes, find_seams

HOUR = 3600 * 10**9
DAY = 24 * HOUR
YEAR = 365 * DAY
"""The length of 1900, the year of all dates that have none."""
LEAP_YEAR = 1904
"""Their year if one of them is February 29."""
MAX_STEPS = 100
"""If times go back more often than this, the lines are not in time order."""
LONG_STEP = HOUR // 6
"""Logs of one run that are concatenated start within this time of each other."""
MAX_UPTIME = YEAR
"""Larger times count from a date, not from the start of a program or a machine."""
MANY_LINES = 20
"""Stretches of this many lines do not end together by chance."""
AUTUMNS = (3, 4, 9, 10, 11)
"""The months in which summer time ends, in either hemisphere."""


def period_of(unit: str) -> int:
    """Returns after how many ns the times in a ``strptime`` format repeat, or 0 if never."""
    fields = set(re.findall(r"%(.)", unit))
    if not fields or fields & set("YyGcx"):
        return 0
    if fields & set("mbBj"):
        return YEAR
    if "d" in fields:
        return 0  # months differ in length
    if fields & set("HX") or fields >= {"I", "p"}:
        return DAY
    if "I" in fields:
        return DAY // 2
    if "M" in fields:
        return HOUR
    return HOUR // 60


def is_twelve_hour_clock(times: Int64) -> bool:
    """Whether times of day use only the hours 1 to 12, and go from 12 to 1."""
    hours = times % DAY // HOUR
    return bool(hours.min() >= 1 and hours.max() == 12 and (np.diff(hours) == -11).any())


def turns_between(earlier: Int64, later: Int64, period: int) -> Int64:
    """Returns how often a repeating clock started again between two readings.

    The result is 1, 0, or -1 if they are swapped.
    """
    step = later - earlier
    return (step <= -period // 2).astype(np.int64) - (step > period - period // 24)


def unwrap(times: Int64, process: Codes, period: int) -> Int64:
    """Returns the multiple of `period` to add to each time. The smallest is 0."""
    if np.ptp(times) < period // 2:
        return np.zeros(len(times), np.int64)
    steps = np.diff(times)
    turns = turns_between(times[:-1], times[1:], period)

    # Once the clock has turned, a long step forward leads to a line from before the last turn.
    has_turned = np.cumsum(turns > 0) > 0
    turns[has_turned & (steps > period * 3 // 4)] = -1
    shifts = concat(0, np.cumsum(turns)) * period

    is_jump = np.abs(steps + turns * period) > period // 1000
    seams = np.flatnonzero(find_seams(process)[1:] & is_jump) + 1
    begin = 0
    for seam in seams[:MAX_STEPS].tolist():
        # The next log either continues this one, or starts when it did.
        time = int(times[seam] + shifts[seam])
        moves = {int(times[k] + shifts[k]) - time for k in (seam - 1, begin)}
        move = min(sorted(moves), key=lambda gap: abs(gap - nearest_multiple(gap, period)))
        shifts[seam:] += nearest_multiple(move, period)
        begin = seam
    from_zero: Int64 = shifts - shifts.min()
    return from_zero


def nearest_multiple(ns: int, period: int) -> int:
    """Rounds to a multiple of `period`."""
    return (ns + period // 2) // period * period


def moved_to_year(time: int, year: int) -> int:
    """Returns the same date and time of day in another year.

    If that has no February 29, it becomes March 1.
    """
    month = date_of(time).replace(day=1)
    return time + (month.replace(year=year) - month).days * DAY


def is_in_leap_year(time: int) -> bool:
    """Whether a date without a year was put into `LEAP_YEAR`."""
    return date_of(time).year == LEAP_YEAR


def to_leap_year(times: Int64) -> Int64:
    """Returns what to add to dates without a year, to make room for February 29 among them."""
    january, march, end = (
        (datetime(1900, 1, 1) - datetime(1970, 1, 1)).days + days for days in (0, 59, 3 * 365)
    )
    days = times // DAY
    shifts: Int64 = np.where((days >= january) & (days < end), (4 * 365 + (days >= march)) * DAY, 0)
    return shifts


def unwrap_years(times: Int64, process: Codes) -> Int64:
    """Does what `unwrap` does for dates without a year, of which some may be February 29."""
    if not is_in_leap_year(int(times.max())):
        return unwrap(times, process, YEAR)
    shifts = to_leap_year(times)
    return shifts + unwrap(times + shifts, process, YEAR + DAY)


def date_of(time: int) -> datetime:
    """Returns the midnight before a time."""
    return datetime(1970, 1, 1) + timedelta(days=time // DAY)


def repeated_hour(times: Int64, *, has_year: bool) -> int | None:
    """Returns the start of the hour that local times go through twice.

    They must do so on a night when clocks go back.
    """
    for row in np.flatnonzero(np.diff(times) < -HOUR // 2)[:MAX_STEPS].tolist():
        may_be_clock_change = _may_end_summer_time(times, row, has_year=has_year)
        if may_be_clock_change and not _repeats_earlier_times(times, row):
            return int(times[row]) // HOUR * HOUR
    return None


def _may_end_summer_time(times: Int64, row: int, *, has_year: bool) -> bool:
    """Whether a row and the next are in an hour that clocks may repeat."""
    before = int(times[row])
    after = int(times[row + 1])
    date = date_of(after)
    is_the_night = date.month in AUTUMNS and (date.weekday() == 6 or not has_year)
    return is_the_night and 1 <= after % DAY // HOUR <= 3 and before // HOUR == after // HOUR


def without_summer_time(times: Int64, process: Codes) -> Int64:
    """Returns local times with dates as a clock would show them that stays on summer time."""
    hour = repeated_hour(times, has_year=True)
    return times if hour is None else times + in_winter_time(times, process, hour) * HOUR


def _repeats_earlier_times(times: Int64, row: int) -> bool:
    """Whether the step after a row leads back to where the log began, as in concatenated logs."""
    after = times[row + 1]
    distance_from_start = abs(after - times[0])
    pause_if_clock_changed = after + HOUR - times[row]
    return bool(distance_from_start < pause_if_clock_changed)


def in_winter_time(times: Int64, process: Codes, hour: int) -> Bool:
    """Returns which local times were read after the clocks went back, given the `repeated_hour`."""
    steps = np.diff(times, prepend=times[0])
    is_same_hour = times // HOUR == (times - steps) // HOUR
    is_clock_change = is_same_hour & (steps < -HOUR + HOUR // 12)
    is_jump = (steps < 0) | (steps > HOUR // 2)

    # Any other jump at a seam starts another log, which is judged on its own.
    log_starts = np.flatnonzero(find_seams(process) & is_jump & ~is_clock_change)[:MAX_STEPS]
    bounds = pairwise([0, *log_starts, len(times)])
    return np.concatenate([_in_winter_time(times[begin:end], hour) for begin, end in bounds])


def _in_winter_time(times: Int64, hour: int) -> Bool:
    later = times >= hour + HOUR
    inside = (times >= hour) & (times < hour + HOUR)
    steps = np.diff(times, prepend=times[0]) * (inside & np.roll(inside, 1))
    back = steps < -HOUR // 2
    forth = steps > HOUR - HOUR // 24
    # a log that starts early in the hour, or outlasts it, started after the change
    if not back.any():
        return later | bool(inside[0] and (later[-1] or times[0] < hour + HOUR // 2))
    last_jump = np.maximum.accumulate(np.where(back | forth, np.arange(len(times)), 0))
    winter: Bool = later | (inside & back[last_jump])
    return winter


def steps_back(first: Int64, last: Int64, process: Codes, *, local: bool) -> Int64:
    """Returns the rows at which a clock seems to have been set back.

    There are none if the lines are in no order.

    first, last: the earliest and the latest time in each line. A line steps back if it is over
        before the previous line of its process begins.
    local: whether the times lack a zone. A long step between lines of different processes then
        counts too, unless it looks like the start of another log of the same period.
    """
    rows = possible_steps_back(first, last, process, local=local)
    if rows is None or not len(rows):
        return np.zeros(0, np.int64)

    starts_another_log = find_seams(process)[1:] & (first[:-1] > last[1:])
    log_count = 1 + int(starts_another_log.sum())
    most_steps = min(log_count + len(first) // 20, MAX_STEPS)
    is_reversed = len(first) > 2 and any((np.diff(times) <= 0).all() for times in (first, last))
    if is_reversed or len(rows) > most_steps:
        return rows[:0]
    return rows


def possible_steps_back(first: Int64, last: Int64, process: Codes, *, local: bool) -> Int64 | None:
    """Does what `steps_back` does without judging the order of the lines.

    Returns None if there are far too many.
    """
    never_drops = (first[:-1] <= last[1:]).all()
    if never_drops and any((times[:-1] <= times[1:]).all() for times in (first, last)):
        return np.zeros(0, np.int64)

    # Compare each line with the previous line of its process.
    order = order_by(process)
    earlier = order[:-1]
    later = order[1:]
    is_same_process = np.diff(process[order]) == 0
    backward = np.flatnonzero(is_same_process & (last[later] < first[earlier]))
    if len(backward) > MAX_STEPS * 100:
        return None

    # Other processes may have lines between the two. The step is where the time falls most.
    falls = concat(0, first[:-1] - first[1:])
    rows = set()
    for begin, end in zip(earlier[backward] + 1, later[backward] + 1, strict=True):
        rows.add(begin + int(falls[begin:end].argmax()))

    if local:
        drops = concat(0, first[:-1] - last[1:])
        long_drops = np.flatnonzero(drops > LONG_STEP)[: MAX_STEPS + 1].tolist()
        rows |= {row for row in long_drops if _is_clock_change(first, row - 1)}
    return np.array(sorted(rows), np.int64)


def _is_clock_change(times: Int64, row: int) -> bool:
    """Whether the long step back after a row is more likely a clock change than another log."""
    before = times[row]
    after = times[row + 1]
    earliest_so_far = times[: row + 1].min()
    if after < earliest_so_far - LONG_STEP:
        return True

    is_about_an_hour = HOUR - HOUR // 12 < before - after <= HOUR
    is_same_start = abs(after - times[0]) < LONG_STEP
    fits_clock_change = is_about_an_hour or _may_end_summer_time(times, row, has_year=True)
    return bool(fits_clock_change and not is_same_start)


class Restart(NamedTuple):
    """A row from which a clock may count anew.

    is_likely: whether that explains the step back at least as well as the start of another log of
        the same period.
    """

    row: int
    is_likely: bool


def restarts(first: Int64, last: Int64, process: Codes, *, has_end: bool) -> list[Restart]:
    """Returns where a new process appears and the times fall back to near their start.

    This is for times that count from a program's start.

    first, last: as for `steps_back`.
    has_end: whether the last row is that of the whole log.
    """
    drops = np.flatnonzero(first[:-1] > last[1:]) + 1
    if not len(drops) or first.min() < 0 or first.min() > MAX_UPTIME:
        return []
    first_rows = min_by_group(process, np.arange(len(process)), process.max() + 2, len(process))
    entries = drops[first_rows[process[drops]] == drops]
    is_unordered = len(drops) - len(entries) > len(first) // 20
    if is_unordered or len(entries) > MAX_STEPS:
        return []

    bounds = [0]
    for row in entries.tolist():
        if _starts_over(first, first_rows[process[row:]] < row, bounds[-1], row):
            bounds.append(row)
    stretches = [slice(begin, end) for begin, end in pairwise([*bounds, len(first)])]
    clients = int(np.count_nonzero(first_rows < len(process)))
    is_sorted_by_client = np.count_nonzero(np.diff(process)) < clients
    candidates = []
    for earlier, later in pairwise(stretches):
        earlier_end = int(last[earlier].max())
        later_end = int(last[later].max())
        is_over = has_end or later.stop < len(first)
        # Many tables are, so only a far shorter second stretch points to a restart.
        if is_sorted_by_client:
            factor = 10 if clients == 2 else 2
            is_likely = len(stretches) == 2 and is_over and factor * later_end < earlier_end
        else:
            is_long = min(earlier.stop - earlier.start, later.stop - later.start) >= MANY_LINES
            end_together = 5 * abs(earlier_end - later_end) <= max(earlier_end, later_end)
            is_likely = not (is_long and is_over and end_together)
        candidates.append(Restart(later.start, is_likely))
    return candidates


def _starts_over(times: Int64, is_known: Bool, begin: int, row: int) -> bool:
    """Whether the times lose two thirds of their gain at a row, for all processes.

    Only the rows from `begin` on count.

    is_known: for each row from there on, whether its process has appeared before.
    """
    start = int(times[begin])
    reached = int(times[row - 1])
    if reached <= start or times[row] - start > (reached - start) // 3:
        return False
    return not is_known.any() or bool(times[row + is_known.argmax()] < reached)


def in_line_order(first: Int64, last: Int64, process: Codes, steps: Int64) -> Int64:
    """Returns what to add to the times so that each of the `steps_back` follows earlier lines."""
    goes_back = np.diff(first, prepend=first[0]) < 0
    log_starts = np.setdiff1d(np.flatnonzero(find_seams(process) & goes_back), steps)
    bounds = np.array([0, *log_starts, len(first)])

    # A step moves only the rest of its own log.
    shifts = np.zeros(len(first), np.int64)
    for row in steps.tolist():
        next_bound = np.searchsorted(bounds, row)
        begin = bounds[next_bound - 1]
        end = bounds[next_bound]
        latest_before = (last + shifts)[begin:row].max()
        least_shift = int(latest_before - first[row] - shifts[row]) + 1
        if HOUR // 2 < least_shift <= HOUR:
            shifts[row:end] += HOUR
        else:
            shifts[row:end] += max(least_shift, 0)
    return shifts
