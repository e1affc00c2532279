"""Puts a mapped log's times on one axis, and records the assumed unit, day, year and zone."""

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from datetime import date
from functools import partial, reduce

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, concat, order_by, unique
from tracekit.base.statements import Assumed
from tracekit.base.words import duration
from tracekit.inputs.parse.numbers import (
    AMBIGUOUS,
    DECIMAL_COMMA,
    DECIMAL_POINT,
    EITHER_MARK,
    FORMULA_ERROR,
    may_have_separators,
    notation_of,
)
from tracekit.inputs.parse.times import rollovers
from tracekit.inputs.parse.times.dates import SERIAL_DATES, UNITS, as_typed, has_words, zone_offset
from tracekit.inputs.parse.times.rollovers import DAY, HOUR, YEAR
from tracekit.inputs.parse.times.zones import doubt_one_zone, find_zone_names, offset_of
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.language.mapping import Source
from tracekit.inputs.read.mappings.guessing import Guesses
from tracekit.inputs.read.tables.table import LogTable
from tracekit.trace.columns import matching
from tracekit.trace.provenance.guesses import PASS, VIOLATION, Alternative, Guess
lazy from tracekit.inputs.parse.times.spellings import (
    best_order,
    find_dates,
    guess_dates,
    rank_orders,
)

INSTANTS = ("start", "end", "time_ns")
UNIT_IN_NAME = re.compile(
    r"(?:[_. (\[-]|(?<=[a-z])(?=[A-Z]))(?i:(us|ms|s)|(micros|millis|secs?|seconds))[)\]]?$"
)
MANY_AT_ONCE = 3
"""If each client seems to have this many calls open, the unit of the times is in doubt."""
REPEATS = {
    YEAR: "times without a year enter a new year when they go from December to January",
    DAY: "times without a date enter a new day when they pass midnight",
    DAY // 2: "times on a 12-hour clock keep increasing when the clock wraps around",
}


def numbers(values: Values) -> Int64:
    """Returns each row's integer, or 0 if it is absent, in an array that may be changed."""
    return values.integers().copy()


def as_values(times: Int64, present: Bool) -> Values:
    """Builds a column of integers."""
    return Values(np.where(present, np.arange(len(times)), -1).astype(np.int32), pa.array(times))


def guess_unit(source: Source, written: Values, guesses: Guesses) -> None:
    """Records the default unit, if a source of times has no other.

    A column's name may point to the right one.
    """
    if source.unit or not source.columns or not len(written.distinct):
        return
    if written.is_text and not re.fullmatch(r"[-+\d.eE]+", written.distinct[0].as_py()):
        return  # a duration such as 5ms names its unit
    column = source.columns[0]
    others = []
    if named := UNIT_IN_NAME.search(column):
        word = named[named.lastindex or 0].lower()
        unit = {"micros": "us", "millis": "ms"}.get(word, "s" if word[0] == "s" else word)
        line = _with_unit(source, unit)
        changes = guesses.with_options(source.target, unit=unit)
        if (
            len(
                {
                    other.unit
                    for other in guesses.mapping.sources
                    if other.target in (*INSTANTS, "duration")
                }
            )
            > 1
        ):
            others.append(
                guesses.other(
                    f"`{column}` is in {unit}", "its name says otherwise", line, **changes
                )
            )
    if others or guesses.mapping.drafted or not source.target.endswith("_ns"):
        guesses.add(f"`{column}` is in ns", "the default unit", _with_unit(source, "ns"), *others)


def written_times(times: Values, table: LogTable, guesses: Guesses | None = None) -> Values:
    """Returns a column of times in plain notation.

    Only a guess can tell whether ``1,500`` is 1500 or 1.5.
    """
    if guesses and guesses.mapping.layout.notation:
        return as_typed(times, guesses.mapping.layout.notation)
    usual = table.notation
    if not times.is_text or not may_have_separators(times.distinct, usual):
        return as_typed(times, None)

    notation = notation_of(times.distinct, usual)
    if guesses and notation in (None, EITHER_MARK):
        # A call's end may have a separator in every row, where its start has not.
        paths = [
            path
            for source in guesses.mapping.sources
            if source.target in INSTANTS
            for path in source.paths
        ]
        instants = [column.distinct for column in map(table.column, paths) if column.is_text]
        if any(times.distinct is other for other in instants):
            notation = notation_of(pa.concat_arrays(instants), usual)
    if guesses and notation is None and (is_ambiguous := matching(times.distinct, AMBIGUOUS)).any():
        example = times.distinct[int(is_ambiguous.argmax())].as_py()
        layout = replace(guesses.mapping.layout, notation=DECIMAL_COMMA)
        other = guesses.other(
            "it starts a fraction",
            f"{example} can be read both ways",
            'decimal = ","',
            layout=layout,
        )
        guesses.add("a comma in a number separates thousands", "assumed", 'decimal = "."', other)
    return as_typed(times, notation or DECIMAL_POINT)


def doubt_short_serial_dates(source: Source, times: Values, guesses: Guesses) -> None:
    """Dates that were rounded together make calls look concurrent, and then any order passes."""
    if not times.is_text:
        return
    total = int(times.present.sum())
    may_be_serial = guesses.mapping.drafted and source.unit == "s"
    if may_be_serial and _are_short_serial_dates(times.distinct, total):
        evidence = f"many are equal, and look like {times.labels[0]}"
        advice = 'save the times with all their digits, and map them with unit = "days"'
        reading = "they are a spreadsheet's serial dates, rounded to 8.64 s"
        other = Alternative(reading, evidence, advice, reverses=(PASS,), fields=("time_ns",))
        guesses.add("the times are in seconds", "assumed", "drafted = false", other)


def _are_short_serial_dates(texts: pa.Array, total: int) -> bool:
    look = r"^4\d{4}\.\d{1,4}$"
    if not matching(texts[:50], r"^4\d{4}\.\d{4}$").any() or not matching(texts, look).all():
        return False
    return 2 * len(texts.unique()) <= total


def doubt_serial_dates(calls: Mapping[str, Values], error_ns: int, guesses: Guesses) -> None:
    """Days that are taken for seconds bring calls so close that their durations make all overlap."""
    sources = guesses.mapping.sources
    source = next((one for one in sources if one.target in INSTANTS and one.unit == "s"), None)
    if source is None or guesses.mapping.sequential is False:
        return
    rows = np.flatnonzero(calls["start"].present & calls["end"].present)
    times = calls["start" if source.target == "start" else "end"].integers()[rows]
    if len(rows) < 2 or int(times[0]) // UNITS["s"] not in SERIAL_DATES:
        return
    process = calls["process"].codes[rows]
    order = order_by(process, times)
    gaps = np.diff(times[order])[np.diff(process[order]) == 0]
    gap = np.median(gaps) if len(gaps) else np.ptp(times)
    took = np.median(calls["duration"].integers()[rows])
    has_fractions = (times % UNITS["s"]).any()
    if not has_fractions or took + error_ns < MANY_AT_ONCE * gap:
        return

    reading = "they are a spreadsheet's serial dates, which count days"
    evidence = "most calls would overlap, even those of one client"
    if guesses.mapping.lines:
        advice = "mark them as {time_days} or {start_days}"
        other = Alternative(reading, evidence, advice, fields=("time_ns",))
    else:
        changes = guesses.with_options(source.target, unit="days")
        other = guesses.other(reading, evidence, _with_unit(source, "days"), **changes)
    other = replace(other, reverses=(PASS,))
    guesses.add("the times are in seconds", "assumed", "sequential = false", other)


def without_formula_errors(ends: Values, lines: Int64, source: str, guesses: Guesses) -> Values:
    """Leaves the calls open whose end a spreadsheet could not compute.

    That can hide a violation, but not cause one.
    """
    if (
        not ends.is_text
        or not has_words(ends.distinct)
        or not (is_error := matching(ends.distinct, FORMULA_ERROR)).any()
    ):
        return ends
    rows = concat(is_error, False)[ends.codes]
    for row in np.flatnonzero(rows)[:1]:
        evidence = f"{source}:{lines[row]} has {ends.distinct[ends.codes[row]]} in place of a time"
        advice = "correct the cell, or empty it if the call never ended"
        other = Alternative("it did end", evidence, advice, reverses=(PASS,))
        guesses.made.append(
            Guess(Assumed.READER, "a call without an end is still open", "assumed", advice, [other])
        )
    return ends.only(~rows)


def guess_date_order(dates: set[str], guesses: Guesses) -> None:
    """Records the order in which a log's dates were read. Other logs of its run may overrule it."""
    mapping = guesses.mapping
    if not dates or mapping.date_order:
        return
    orders = rank_orders(dates)
    scope = guesses.scope
    scope.memory["dates"] = sorted(dates)
    if scope.memory.setdefault("date_order", orders[0]) != orders[0]:
        scope.doubts.append("the first dates were read with day and month in another order")
    rereads = {one: partial(guesses.read, replace(mapping, date_order=one)) for one in orders}
    declare = guesses.advise('write date_order = "{}"')
    guesses.made.append(guess_dates(dates, rereads, declare, matters=len(dates) > 1))


def settle_drafted_dates(table: LogTable, guesses: Guesses) -> None:
    """Takes the order of day and month from all dates. A draft has seen only a few of each column."""
    mapping = guesses.mapping
    dated = [one for one in mapping.sources if one.target in INSTANTS and "%m" in one.unit]
    dates = {text for one in dated for path in one.paths for text in find_dates(table.column(path))}
    if dates:
        dates.update(guesses.scope.memory.get("dates", ()))
        guess_date_order(dates, guesses)
        guesses.mapping = replace(mapping, date_order=mapping.date_order or best_order(dates))


def _with_unit(source: Source, unit: str) -> str:
    return f'{source.target} = {{ column = "{source.columns[0]}", unit = "{unit}" }}'


class Timeline:
    """The times in the rows of a log. A row may have several, such as a call's start and end.

    tables: the columns of each table of the mapping. Their times are replaced.
    zones: the UTC offsets that the log's times name, in ns. None stands for times that name none.
    """

    def __init__(
        self,
        tables: Sequence[dict[str, Values]],
        zones: set[int | None],
        lines: Int64,
        guesses: Guesses,
    ) -> None:
        self.tables = tables
        self.zones = zones
        self.guesses = guesses
        self.mapping = guesses.mapping
        self.places = [(table, name) for table in tables for name in INSTANTS if name in table]
        self.present = [table[name].present for table, name in self.places]
        has_time = np.logical_or.reduce([np.zeros(len(lines), np.bool_), *self.present])
        self.rows = slice(None) if has_time.all() else np.flatnonzero(has_time)
        self.has_time = has_time
        self.lines = lines[self.rows]
        columns = [
            (table[name].integers()[self.rows], table[name].present[self.rows])
            for table, name in self.places
        ]
        any_time = np.zeros(len(self.lines), np.int64)
        for times, present in reversed(columns):
            any_time = times if present.all() else np.where(present, times, any_time)

        self.times = [
            times if present.all() else np.where(present, times, any_time)
            for times, present in columns
        ]
        self.process = _process_codes(tables)[self.rows]
        self.has_moved = False
        self.unread_zones: list[str] = []

    def settle(self, texts_at: Callable[[Int64], pa.Array], shortened: str) -> None:
        """Unwraps the times where that is unambiguous, and offers both readings where it is not.

        texts_at: returns the source text of some rows.
        shortened: the `shortened_example` of some column of times, if there is one.
        """
        if not len(self.lines):
            return
        if shortened:
            self._doubt_equal_times(shortened)
        sources = (
            source
            for source in self.mapping.sources
            if source.target in INSTANTS and source.columns
        )
        periods = {rollovers.period_of(source.unit) for source in sources}
        period = periods.pop() if len(periods) == 1 else 0
        written = self.times[0]
        scope = self.guesses.scope
        if self.zones & {None, 0}:
            self._read_zone_names(texts_at)
        if period:
            self._unwrap(period)
        if not scope.is_whole:
            self._continue(written, period)
        if None in self.zones and self.mapping.zone is None:
            self._guess_zone(period)
        self._follow_lines(period)
        if scope.is_chunked:
            scope.shifts = self.lines, self.times[0] - written
            scope.keep += self.lines[self.lines < scope.own.stop][-1:].tolist()
        if self.has_moved:
            for (table, name), times, present in zip(
                self.places, self.times, self.present, strict=True
            ):
                spread = np.zeros(len(present), np.int64)
                spread[self.rows] = times
                table[name] = as_values(spread, present)

    def _doubt_equal_times(self, shortened: str) -> None:
        """Rows that were rounded to the same time have lost their order. Any verdict may be wrong."""
        first, last = self._extents()
        times = concat(first, last[last != first])
        if len(unique(times)) == len(times):
            return
        evidence = f"the log has times such as {shortened}"
        advice = "use the original log, or save the times with all their digits"
        other = Alternative("a spreadsheet has rounded them", evidence, advice)
        guess = Guess(Assumed.READER, "equal times are exact", "assumed", advice, [other])
        self.guesses.made.append(guess)

    def _read_zone_names(self, texts_at: Callable[[Int64], pa.Array]) -> None:
        """Moves the times to UTC if the names of their zones say how."""
        declared = (self.mapping.zone or 0) if None in self.zones else 0
        written = [times + declared for times in self.times] if declared else self.times
        names = find_zone_names(texts_at, np.flatnonzero(self.has_time), written)
        if names is None:
            return
        scope = self.guesses.scope
        seen = sorted({*names.labels, *scope.memory.get("zones", ())})
        scope.memory["zones"] = seen
        unread = [name for name in seen if offset_of(name) is None]
        if len(unread) > 1 or (unread and self.mapping.zone is None):
            # `_guess_zone` recognizes the end of daylight saving time.
            places = {re.sub("[SD]T$", "", name) for name in seen} if scope.is_whole else seen
            if len(places) > 1 or self.zones != {None}:
                self.guesses.made.append(doubt_one_zone(seen))
            self.unread_zones = seen
            return

        offsets = [declared if name in unread else offset_of(name) or 0 for name in names.labels]
        shifts = declared - np.array(offsets)
        if 0 in self.zones and "UTC" in names.labels:  # The parser has read this one.
            shifts[names.labels.index("UTC")] = 0
        # A time without a name is in the zone of the others, unless it may have its own offset.
        is_one_zone = self.zones == {None} and len(offsets) == 1
        self._move(concat(shifts, shifts[0] if is_one_zone else 0)[names.codes])
        if is_one_zone or names.present.all():
            self.zones = set(offsets)
        else:
            self.zones = self.zones | set(offsets)
        for name, offset in zip(names.labels, offsets, strict=True):
            if offset:
                sentence = f"{name} is UTC{zone_offset(offset)}"
                self.guesses.add(sentence, "by its name", "the zones as offsets", zone_ns=offset)

    def _continue(self, written: Int64, period: int) -> None:
        """Moves the earlier lines of a chunk to the times that they had.

        The new lines move together with the last of them.
        """
        scope = self.guesses.scope
        earlier = int(np.searchsorted(self.lines, scope.own.start))
        if earlier:
            shifts = np.array(scope.memory["shifts"], np.int64)[self.lines[:earlier] - 1]
            shifts -= (self.times[0] - written)[:earlier]
            self._move(concat(shifts, np.full(len(written) - earlier, shifts[-1])))
        if period and (np.diff(self.times[0][max(earlier - 1, 0) :]) < -period // 24).any():
            scope.doubts.append("times without a full date go backward")

    def _steps_back(self, first: Int64, last: Int64) -> Int64:
        scope = self.guesses.scope
        local = None in self.zones
        if scope.is_whole:
            return rollovers.steps_back(first, last, self.process, local=local)
        # Only the number of steps in the whole log can show that its lines are in no order.
        steps = rollovers.possible_steps_back(first, last, self.process, local=local)
        if steps is None:
            scope.memory["steps"] = rollovers.MAX_STEPS + 1
        elif scope.tally("steps", self.lines[steps]) <= rollovers.MAX_STEPS:
            return steps[self.lines[steps] >= scope.own.start]
        return np.zeros(0, np.int64)

    def _move(self, shifts: Int64 | int) -> None:
        if np.any(shifts):
            self.times = [times + shifts for times in self.times]
            self.has_moved = True

    def _unwrap_within_rows(self, period: int, among: Bool | bool = True) -> None:
        """Handles a call that starts before the clock turns and ends after it."""
        for k in range(1, len(self.times)):
            turns = rollovers.turns_between(self.times[0], self.times[k], period) * among
            if turns.any():
                self.times[k] = self.times[k] + turns * period
                self.has_moved = True

    def _readings(self) -> Int64:
        """All the times, row after row."""
        return np.stack(self.times, axis=1).ravel() if len(self.times) > 1 else self.times[0]

    def _unwrap(self, period: int) -> None:
        if period == DAY and rollovers.is_twelve_hour_clock(self._readings()):
            period //= 2
        has_leap_day = period == YEAR and rollovers.is_in_leap_year(int(self._readings().max()))
        if has_leap_day:
            self.times = [times + rollovers.to_leap_year(times) for times in self.times]
            self.has_moved = True
        self._unwrap_within_rows(period + DAY * has_leap_day)
        self._move(rollovers.unwrap(self.times[0], self.process, period + DAY * has_leap_day))
        first = int(self.times[0][0])
        day = self.mapping.date
        if day is None:
            chosen = REPEATS.get(
                period, "times without an hour keep increasing when they wrap around"
            )
            self.guesses.add(
                chosen,
                "assumed",
                'date = "YYYY-MM-DD", the day of the first line',
                period_ns=period,
                obvious=period in REPEATS,
            )
        elif period == YEAR:
            self._move(rollovers.moved_to_year(first, day.year) - first)
        else:
            self._move(((day - date(1970, 1, 1)).days - first // DAY) * DAY)

    def _guess_zone(self, period: int) -> None:
        others = [
            self.guesses.other(
                f"they are in UTC{zone_offset(zone)}",
                "other times in the log name that zone",
                f'zone = "{zone_offset(zone)}"',
                zone=zone,
            )
            for zone in sorted(zone for zone in self.zones if zone)
        ]
        self.guesses.add(
            "times without a zone are UTC",
            "assumed",
            'zone = "+00:00"',
            *others,
            obvious=True,
            local_times=True,
            unread_zones=self.unread_zones,
        )
        if self.zones != {None} or self.mapping.in_order is False:
            return

        hour = (
            rollovers.repeated_hour(self._readings(), has_year=not period)
            if period in (0, YEAR)
            else None
        )
        earliest = np.minimum.reduce(self.times)
        self._unwrap_within_rows(
            HOUR, (earliest < self.times[0]) & (earliest // HOUR == self.times[0] // HOUR)
        )
        if hour is not None:
            self._move(rollovers.in_winter_time(self.times[0], self.process, hour) * HOUR)
            evidence = "the times go back an hour on a night when clocks are set back"
            self.guesses.add(
                "daylight saving time ends during the run",
                evidence,
                "in_order = true",
                repeated_hour=hour,
            )

    def _follow_lines(self, period: int) -> None:
        """Handles times that still go back: the clock was set back, or lines are out of order."""
        in_order = self.mapping.in_order
        if in_order is False or not (in_order or any(map(_needs_real_time, self.tables))):
            return
        first, last = self._extents()
        steps = self._steps_back(first, last)
        restarts = [
            restart for restart in self._restarts(first, last, period) if restart.row not in steps
        ]
        if in_order:
            steps = np.union1d(steps, [restart.row for restart in restarts]).astype(np.int64)
        elif restarts:
            self._guess_no_restart(restarts, first)
        if not len(steps):
            return
        if in_order is None:
            # The times of events stay as they are for the checks of clocks. Their order is that of
            # the lines anyway.
            in_order = bool(self.mapping.operation) and None in self.zones
            evidence = self._describe_step(first, int(steps[0]))
            readings = {
                True: "where times go backward, the clock was set back",
                False: "where times go backward, the lines are out of order",
            }
            line = {order: f"in_order = {str(order).lower()}" for order in readings}
            other = self.guesses.other(
                readings[not in_order].partition(", ")[2],
                evidence,
                line[not in_order],
                in_order=not in_order,
            )
            self.guesses.add(readings[in_order], "assumed", line[in_order], other)
        if in_order:
            self._move(rollovers.in_line_order(first, last, self.process, steps))

    def _restarts(self, first: Int64, last: Int64, period: int) -> list[rollovers.Restart]:
        """Returns where the clock may have started again together with the clients."""
        scope = self.guesses.scope
        if 0 < period <= DAY:  # An uptime may be written as 00:01:30.
            midnight = int(first.min()) // DAY * DAY
            if first.min() - midnight >= HOUR:
                return []
            first = first - midnight
            last = last - midnight
        restarts = rollovers.restarts(first, last, self.process, has_end=scope.is_last)
        if scope.is_whole:
            return restarts
        new = [restart for restart in restarts if self.lines[restart.row] >= scope.own.start]
        # No other reading of a piece can be tried, so an unlikely one would take away every
        # violation.
        return [restart for restart in new if restart.is_likely or self.mapping.in_order]

    def _guess_no_restart(self, restarts: Sequence[rollovers.Restart], times: Int64) -> None:
        """Offers the other reading.

        Concatenated logs look alike, so only a likely restart can take away a pass.
        """
        likely = [restart for restart in restarts if restart.is_likely]
        evidence = (
            f"{self._describe_step(times, (likely or restarts)[0].row)}, where a new client appears"
        )
        other = self.guesses.other(
            "the clock started again there", evidence, "in_order = true", in_order=True
        )
        if not likely:
            other = replace(other, reverses=(VIOLATION,))
        self.guesses.add(
            "new clients use the same clock as earlier ones", "assumed", "in_order = false", other
        )

    def _describe_step(self, times: Int64, row: int) -> str:
        return (
            f"the time goes back by {duration(int(abs(times[row - 1] - times[row])))} at line "
            f"{self.lines[row]}"
        )

    def _extents(self) -> tuple[Int64, Int64]:
        """Returns the earliest and the latest time in each row."""
        times = self.times
        operation = self.tables[-1]
        if "duration" in operation and len(times) == 1:
            took = numbers(operation["duration"])[self.rows]
            times = [times[0], times[0] + (took if "start" in operation else -took)]
        return reduce(np.minimum, times), reduce(np.maximum, times)


def _process_codes(tables: Sequence[Mapping[str, Values]]) -> NDArray[np.int32]:
    """Returns the process of each row, as a code that means the same in all tables."""
    of_last = tables[-1]["process"]
    process = reduce(Values.or_else, (table["process"] for table in tables[:-1]), of_last)
    if process is of_last:
        return process.codes
    names = Values.of_texts(pa.array(process.labels, pa.string()))
    return concat(names.codes, np.int32(-1))[process.codes]


def _needs_real_time(table: Mapping[str, Values]) -> bool:
    """Whether a table has operations or locks, whose verdicts depend on which came first."""
    return "f" in table or (
        "name" in table and bool(table["name"].among(("lock.grant", "lock.keep")).any())
    )
