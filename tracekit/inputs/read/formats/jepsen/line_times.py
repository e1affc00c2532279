"""The times in front of a history's lines.

They order different files, while each file keeps the order of its lines.
"""

import re
from collections.abc import Sequence
from dataclasses import replace
from functools import partial

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Bool, Int64, order_by
from tracekit.base.statements import Assumed, Statement, facts_of
from tracekit.trace.columns import Column
from tracekit.trace.provenance.guesses import VIOLATION, Alternative, Guess, in_every_reading
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace
lazy from tracekit.inputs.parse.regex.captures import extract_groups
lazy from tracekit.inputs.parse.times.columns import parse_stamps
lazy from tracekit.inputs.parse.times.rollovers import unwrap

READERS = ("jepsen-edn", "jepsen-log")
LOGGER = r"^[A-Z\[\] ]*(?P<time>[\d/-]+[T :.][\d:.,+-]*[\dZ])"
"""Matches the time at the start of a logger's line, which may follow the level."""
STARTS_TEST = "starts_test"
"""The fact that the log shows Jepsen setting up its test, so it continues no earlier file."""
LINE_TIMES = "line_times"
"""The fact of the statement that a history's `time_ns` comes from the start of its lines."""


def with_logger_times(trace: Trace, lines: pa.Array, *, starts_test: bool = False) -> Trace:
    """Gives a history the times that a logger wrote in front of its operations.

    lines: all of the file.
    """
    line = trace.get("line")
    if line is None or not len(trace) or "time_ns" in trace:
        return trace
    first = int(line.array.min()) - 1
    start = re.match(LOGGER, lines[first].as_py())
    # From grep -n, 12:10 is a line and a process.
    if not start or not re.search(r":\d\d:|\.", start["time"]):
        return trace
    (written,) = extract_groups(lines[first : line.array.max()], LOGGER).flatten()
    return with_line_times(trace, written.take(line.array - 1 - first), starts_test=starts_test)


def with_line_times(trace: Trace, written: pa.Array, *, starts_test: bool = False) -> Trace:
    """Gives a history without times of its own those of its lines, if each event's line has one."""
    if "time_ns" in trace or not len(trace) or written.null_count:
        return trace
    times = parse_stamps(written)
    if times is None:
        return trace
    sentence = "the times in front of the lines only order different files"
    note = Statement(
        Assumed.READER,
        sentence,
        **{LINE_TIMES: True, STARTS_TEST: starts_test, "period_ns": times.period},
    )
    columns = {**trace.columns, "time_ns": Column(times.ns.integers())}
    return replace(trace, columns=columns, inferred=(*trace.inferred, note))


def past_rollovers(log: Trace) -> Trace:
    """Continues the lines' times past midnight or New Year, if they lack the date or the year."""
    period = next(
        (facts_of(one)["period_ns"] for one in log.inferred if LINE_TIMES in facts_of(one)), 0
    )
    if not period:
        return log
    times = _times_of(log)
    return _with_times(log, times + unwrap(times, np.zeros(len(log), np.int32), period))


def keep_line_order(logs: Sequence[Trace]) -> list[Trace]:
    """Adjusts the times of some histories' lines to state each file's order once `index` is gone.

    A time that goes back is raised to the one before it. Lines with the same time are moved
    nanoseconds apart, so that the calls of different files overlap as much as they can. No
    violation may rest on what is still a choice.
    """
    return [_in_line_order(log, logs) if has_line_times(log) else log for log in logs]


def has_line_times(log: Trace) -> bool:
    """Whether a log's `time_ns` comes from `with_line_times`."""
    return any(LINE_TIMES in facts_of(statement) for statement in log.inferred)


def _in_line_order(log: Trace, logs: Sequence[Trace]) -> Trace:
    spread = in_every_reading(_spread_ties, log)
    others = [other for other in logs if other is not log and "time_ns" in other]
    if not others:
        return spread
    responses = np.concatenate([_times_of(other)[_are_responses(other)] for other in others])
    loose = _loosen(log, _times_of(spread), np.sort(responses))
    moved = np.flatnonzero(loose != _times_of(spread))
    if not len(moved):
        return spread
    return replace(spread, inferred=(*spread.inferred, _guess_order(spread, loose, int(moved[0]))))


def _spread_ties(log: Trace) -> Trace:
    """Within a tick, gives calls even nanoseconds and responses odd ones.

    Each is as early as the lines allow.
    """
    order = _line_order(log)
    ticks = np.maximum.accumulate(_times_of(log)[order])
    is_response = _are_responses(log)[order]
    starts_tick = np.diff(ticks, prepend=ticks[:1] - 1) > 0
    first_of_tick = np.flatnonzero(starts_tick)[np.cumsum(starts_tick) - 1]
    turns = np.cumsum(np.diff(is_response, prepend=False))
    wanted = ticks + is_response[first_of_tick] + turns - turns[first_of_tick]
    times = np.empty(len(log), np.int64)
    # Ticks may be only a nanosecond apart.
    times[order] = np.maximum.accumulate(wanted - turns) + turns
    return _with_times(log, times)


def _loosen(log: Trace, spread: Int64, others: Int64) -> Int64:
    """Returns the times with each call as early as it can have been.

    This applies where other files' responses come between.
    """
    order = _line_order(log)
    written = _times_of(log)
    earliest = np.empty(len(log), np.int64)
    earliest[order] = np.minimum.accumulate(written[order][::-1])[::-1]
    has_others_between = np.searchsorted(others, earliest) < np.searchsorted(others, spread)
    return np.where(log.is_kind(Kind.INVOKE) & has_others_between, earliest, spread)


def _guess_order(log: Trace, loose: Int64, row: int) -> Guess:
    declare = "give every operation a :time from one precise clock"
    evidence = f"the time at {log.source(row) or log.event(row)} is too coarse or goes back"
    reread = partial(_with_times, log, loose)
    other = Alternative(
        "the calls at that time overlap", evidence, declare, reread, reverses=(VIOLATION,)
    )
    return Guess(
        Assumed.READER,
        "the times of the lines show how the files interleave",
        "assumed",
        declare,
        [other],
    )


def _line_order(log: Trace) -> Int64:
    index = log.get("index")
    if index is None or not index.filled.all():
        return np.arange(len(log))
    return order_by(index.array)


def _are_responses(log: Trace) -> Bool:
    return ~log.is_kind(Kind.INVOKE)


def _times_of(log: Trace) -> Int64:
    time = log.get("time_ns")
    return np.zeros(0, np.int64) if time is None else time.array.astype(np.int64, copy=False)


def _with_times(log: Trace, times: Int64) -> Trace:
    return replace(log, columns={**log.columns, "time_ns": Column(times)})
