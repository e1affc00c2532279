"""Puts the logs of one run on one time axis, if their times lack a date, its order or a zone.

Each log has been unwrapped on its own, so one that starts after midnight is a day behind one that
starts before.
"""

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np

from tracekit.base.statements import Assumed, facts_of
from tracekit.base.words import count, listed
from tracekit.inputs.parse.times import rollovers
from tracekit.inputs.parse.times.dates import zone_offset
from tracekit.inputs.parse.times.looks import DATE_ORDERS
from tracekit.inputs.parse.times.rollovers import DAY, HOUR, YEAR, nearest_multiple
from tracekit.inputs.parse.times.zones import doubt_one_zone
from tracekit.inputs.read.formats.jepsen.line_times import keep_line_order, past_rollovers
from tracekit.trace.provenance.guesses import Alternative, Guess, guesses_among, in_every_reading
from tracekit.trace.trace import Trace
lazy from tracekit.inputs.parse.times.spellings import guess_dates, rank_orders, read_days

MAX_ZONE_HOURS = 14
MAX_DAYS = 7
"""A short log is tried on this many days before and after the middle of a long one."""


def time_range(log: Trace) -> tuple[int, int] | None:
    """The earliest and the latest `time_ns`, if the log has any."""
    time = log.get("time_ns")
    if time is None or not time.filled.any():
        return None
    times = time.array if time.mask is None else time.array[time.mask]
    return int(times.min()), int(times.max())


def align(logs: Sequence[Trace]) -> list[Trace]:
    """Returns the logs on one time axis."""
    if len(logs) < 2:
        return list(logs)
    return keep_line_order(on_nearest_days(_with_doubt_of_zones(logs)))


def _with_doubt_of_zones(logs: Sequence[Trace]) -> Sequence[Trace]:
    """A name such as CST is harmless only if no log is known to be in another zone."""
    timed = [log for log in logs if "time_ns" in log]
    compared = [log for log in timed if "f" in log or "lock.name" in log] or timed
    zones = [names for log in compared if (names := _name_zones(log))]
    if not any(_fact(log, "unread_zones") for log in compared) or set.intersection(*zones):
        return logs
    doubt = doubt_one_zone(set.union(*zones))
    return [replace(log, inferred=(*log.inferred, doubt)) for log in logs]


def _name_zones(log: Trace) -> set[str]:
    if _fact(log, "local_times"):
        return set(_fact(log, "unread_zones") or ())
    offset = _fact(log, "zone_ns")
    return {f"UTC{zone_offset(offset)}" if offset else "UTC"}


def _in_named_zone(logs: Sequence[Trace]) -> Sequence[Trace]:
    """Puts the logs that name no zone in the one that all the others name."""
    unnamed = [log for log in logs if not _name_zones(log)]
    offsets = {_fact(log, "zone_ns") for log in logs if "time_ns" in log and log not in unnamed}
    if len(offsets) != 1 or None in offsets:
        return logs
    offset = offsets.pop()
    chosen = f"logs that name no zone are in UTC{zone_offset(offset)}"
    declare = 'write zone = "+HH:MM" in their mapping'
    guess = Guess(Assumed.READER, chosen, "as in the other logs", declare, zone_ns=offset)

    def shift(log: Trace) -> Trace:
        return replace(_shifted(log, -offset), inferred=(*log.inferred, guess))

    unmoved = [log for log in unnamed if not _fact(log, "zone_ns")]
    return [in_every_reading(shift, log) if log in unmoved else log for log in logs]


def on_nearest_days(logs: Sequence[Trace]) -> list[Trace]:
    """Returns the logs, each moved to the day or year that is nearest to the others."""
    logs = _with_largest_error([past_rollovers(log) for log in _in_one_date_order(logs)])
    may_move = (_fact(log, "period_ns") or _fact(log, "local_times") for log in logs)
    if len(logs) < 2 or not any(may_move):
        return list(logs)
    logs = list(_in_named_zone(_on_one_calendar(logs)))

    ranges = {log: times for log in logs if (times := time_range(log))}
    if not ranges:
        return logs
    periods = {log: _fact(log, "period_ns") or 0 for log in ranges}
    # Only a log that passes one o'clock shows that the clock has twelve hours.
    if DAY // 2 in periods.values():
        for log, (_, last) in ranges.items():
            if periods[log] == DAY and last < 13 * HOUR:
                periods[log] = DAY // 2

    def certainty(log: Trace) -> tuple[bool, int, int]:
        """Prefers a log with full dates, then the longest period, then the longest log."""
        first, last = ranges[log]
        return not periods[log], periods[log], last - first

    anchor = max(ranges, key=certainty)
    return [
        _move_near(log, ranges[log], periods[log], anchor, ranges[anchor])
        if log in ranges and log is not anchor
        else log
        for log in logs
    ]


def _in_one_date_order(logs: Sequence[Trace]) -> Sequence[Trace]:
    """Settles for the whole run whether 01/04/2026 is in April. Each log has chosen on its own."""
    dates = {text for log in logs for text in _fact(log, "dates") or ()}
    if not dates or len(logs) < 2:
        return logs
    dated = (log for log in logs if not _fact(log, "dates") and not _fact(log, "period_ns"))
    times = (ns for log in dated for ns in time_range(log) or () if ns > rollovers.MAX_UPTIME)
    known = list(map(rollovers.date_of, times))
    orders = rank_orders(dates, known)
    notes = []
    if len(read_days(dates, orders[0])) < len(dates):
        orders = []
        own = ((Path(log.path or "a log").name, _fact(log, "orders") or []) for log in logs)
        names = {DATE_ORDERS[fits[0]]: name for name, fits in own if len(fits) == 1}
        evidence = listed([f"{name} has {order}" for order, name in names.items()])
        chosen = "the logs write their dates in different orders"
        notes.append(Guess(Assumed.READER, chosen, evidence, "write all dates as YYYY-MM-DD"))
    matters = len(dates) > 1 or bool(known)
    return [_reorder_dates(log, orders, matters, notes) for log in logs]


def _reorder_dates(log: Trace, orders: list[str], matters: bool, notes: list[Guess]) -> Trace:
    """Reads a log in the first of its run's orders, and offers the others. Without any, its own."""
    guess = next((one for one in guesses_among(log.inferred) if "dates" in one.facts), None)
    if guess is None:
        return log
    as_read = partial(replace, log, inferred=tuple(one for one in log.inferred if one != guess))
    own = guess.facts["orders"]
    offered = dict(zip(own[1:], (other.reread for other in guess.alternatives), strict=False))
    rereads = {order: offered.get(order, as_read) for order in orders or own}
    reread = next(iter(rereads.values()))
    if reread is None:  # The log was stored, or read in pieces, so its order stays a guess.
        reread = as_read
        rereads = {own[0]: as_read} | rereads
    guess = guess_dates(guess.facts["dates"], rereads, guess.facts["advice"], matters)
    in_order: Trace = reread()
    return replace(in_order, inferred=(*in_order.inferred, guess, *notes))


def _on_one_calendar(logs: Sequence[Trace]) -> list[Trace]:
    """Applies the end of summer time and the leap year that one log shows to the others."""
    repeated_hour = next((hour for log in logs if (hour := _fact(log, "repeated_hour"))), None)
    if repeated_hour:
        logs = [_in_winter_time(log, repeated_hour) for log in logs]
    yearless = [log for log in logs if _fact(log, "period_ns") == YEAR]
    if any((times := time_range(log)) and rollovers.is_in_leap_year(times[0]) for log in yearless):
        return [in_every_reading(_in_leap_year, log) if log in yearless else log for log in logs]
    return list(logs)


def _with_largest_error(logs: Sequence[Trace]) -> Sequence[Trace]:
    """Gives all logs the bound of the one whose computed times are least exact.

    A run has only one bound.
    """
    errors = [_fact(log, "error_ns") or 0 for log in logs]
    largest = max(errors, default=0)

    def widen(log: Trace) -> Trace:
        bound = log.run.bounds.get("skew_ns", 0) - (_fact(log, "error_ns") or 0) + largest
        return replace(log, run=replace(log.run, bounds={**log.run.bounds, "skew_ns": bound}))

    return [
        in_every_reading(widen, log) if 0 < error < largest else log
        for log, error in zip(logs, errors, strict=True)
    ]


def _fact(log: Trace, name: str) -> Any:
    return next(
        (facts_of(phrase)[name] for phrase in log.inferred if name in facts_of(phrase)), None
    )


def _shifted(log: Trace, ns: Any) -> Trace:
    time = log.get("time_ns")
    if time is None or not np.any(ns):
        return log
    return replace(
        log,
        columns={
            **log.columns,
            "time_ns": replace(time, stored_values=time.array.astype(np.int64) + ns),
        },
    )


def _in_leap_year(log: Trace) -> Trace:
    time = log.get("time_ns")
    if time is None:
        return log
    return _shifted(log, rollovers.to_leap_year(time.array.astype(np.int64)))


def _in_winter_time(log: Trace, hour: int) -> Trace:
    """Applies the end of summer time to a log that does not show it."""

    def shift(log: Trace) -> Trace:
        time = log.get("time_ns")
        if time is None or not time.filled.any():
            return log
        shifts = np.zeros(len(log), np.int64)
        times = time.array[time.filled]
        shifts[time.filled] = (
            rollovers.in_winter_time(times, np.zeros(len(times), np.int64), hour) * HOUR
        )
        return _shifted(log, shifts)

    if _fact(log, "local_times") and not _fact(log, "repeated_hour"):
        return in_every_reading(shift, log)
    return log


def _move_near(
    log: Trace, times: tuple[int, int], period: int, anchor: Trace, anchor_times: tuple[int, int]
) -> Trace:
    """Moves a log as near to another as its period allows, and offers other shifts that fit."""
    shift = _nearest_shift(times, period, anchor_times)
    if shift:
        log = in_every_reading(partial(_shifted, ns=shift), log)
    first = times[0] + shift
    last = times[1] + shift
    anchor_first, anchor_last = anchor_times

    name = Path(log.path or "a log").name
    anchor_name = Path(anchor.path or "a log").name
    gap = max(first - anchor_last, anchor_first - last)
    between_centers = (anchor_first + anchor_last - first - last) // 2
    length = last - first
    anchor_length = anchor_last - anchor_first

    # Each further shift comes with its evidence, and the line of a mapping that would settle it.
    shifts: dict[int, tuple[str, str]] = {}
    if period:
        # Within this distance of the centers, the shorter log lies inside the longer one.
        slack = abs(anchor_length - length) // 2
        steps = [
            k * period
            for k in range(-MAX_DAYS, MAX_DAYS + 1)
            if k and abs(between_centers - k * period) <= slack
        ]
        if gap > period // 4:
            steps.append(period if between_centers > 0 else -period)
        for step in steps:
            shifts[step] = ("its times fit another day just as well", 'date = "YYYY-MM-DD"')

    zone_shift = nearest_multiple(between_centers, HOUR)
    is_local = _fact(log, "local_times") or _fact(anchor, "local_times")
    would_meet = abs(between_centers - zone_shift) <= (anchor_length + length) // 2 + HOUR // 60
    if is_local and gap > HOUR // 2 and would_meet and abs(zone_shift) <= MAX_ZONE_HOURS * HOUR:
        evidence = f"it is almost exactly {_in_hours(zone_shift)} apart from {anchor_name}"
        shifts[zone_shift] = (evidence, 'zone = "+HH:MM"')

    guesses = []
    for ns, (evidence, line) in shifts.items():
        shifted = Alternative(
            f"the times of {name} are {_in_hours(ns)} {'behind' if ns > 0 else 'ahead'}",
            evidence,
            f"give each log a mapping with its own {line}",
            partial(_shifted, log, ns),
        )
        shared = "time zone" if ns == zone_shift else "day"
        chosen = f"{name} and {anchor_name} use the same {shared}"
        declare = f"write {line} in their mapping"
        guesses.append(Guess(Assumed.READER, chosen, "assumed", declare, [shifted], mapping=name))
    return replace(log, inferred=(*log.inferred, *guesses)) if guesses else log


def _nearest_shift(times: tuple[int, int], period: int, target: tuple[int, int]) -> int:
    """Returns the whole periods, in nanoseconds, that bring a range of times nearest to another."""
    if not period:
        return 0
    shift = nearest_multiple((sum(target) - sum(times)) // 2, period)
    if period == YEAR and shift:  # Years differ in length.
        year = rollovers.date_of(times[0]).year + shift // YEAR
        return rollovers.moved_to_year(times[0], year) - times[0]
    return shift


def _in_hours(ns: int) -> str:
    return count(abs(ns) // HOUR, "hour")
