"""Orders a log's events by what its wrapper says: each line's source, and when it was collected.

A *wrapper*, such as Docker Compose, collects the output of several programs and puts a prefix on
each line. It may print one source after another, so the order of the lines can mislead::

    n1  | 2026-03-05T12:00:03.100Z read x: 2
    n2  | 2026-03-05T12:00:01.250Z write x: 2

The programs have printed no times, but the wrapper's show that the write came first. A line is
collected some time after it is written, so the program's own times are better evidence. The
wrapper's are used only if the program's are missing or too coarse, and to notice that the sources
write theirs in different zones. Start with `in_wrapper_order`.
"""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import order_by
from tracekit.base.statements import Assumed, Statement
from tracekit.inputs.assemble.aligning import time_range
from tracekit.inputs.open.wrappers.unwrapping import Unwrapped
from tracekit.inputs.parse.times import rollovers
from tracekit.inputs.parse.times.columns import SAMPLE, parse_stamps
from tracekit.inputs.read.formats.jepsen import line_times
from tracekit.order.precedence.evidence import Codes, Evidence, measure_precision
from tracekit.order.precedence.real_time import (
    break_ties,
    is_too_coarse,
    nearest_zones,
    order_sources,
    use_finer_times,
)
from tracekit.order.precedence.reordering import has_fact, with_statement
from tracekit.trace.columns import Column
from tracekit.trace.join import has_line_order, without_line_order
from tracekit.trace.run import DECLARED
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

COLLECTED = "the time of each event is when its line was collected (assumed)"
MAX_DELAY_NS = 5 * 10**9
"""A line that was collected later than this was buffered, and says nothing about its zone."""
IS_LOCAL = "collected_locally"


def has_full_times(trace: Trace) -> bool:
    """Whether a log has times, other than a wrapper's that lack a zone. Only readers settle those."""
    return "time_ns" in trace and not has_fact(trace, IS_LOCAL)


def _written_times(trace: Trace, unwrapped: Unwrapped, sources: Sequence[str]) -> pa.Array:
    """Returns the wrapper's time for each event of some sources' log.

    A line without one has that of the line above.
    """
    line = trace.get("line")
    assert line is not None, "the events have lines"
    written = pc.fill_null_backward(
        pc.fill_null_forward(unwrapped.lines.times.take(unwrapped.rows_of(sources)))
    )
    return written.take(np.clip(line.array - 1, 0, len(written) - 1))


def in_wrapper_order(trace: Trace, unwrapped: Unwrapped, sources: Sequence[str]) -> Trace:
    """Orders the trace that was read from the log of some sources."""
    line = trace.get("line")
    if not line:
        return trace
    timed = _with_times(trace, unwrapped, sources)
    source_of_line = unwrapped.source_codes[unwrapped.rows_of(sources)]
    source = source_of_line.take(line.array - 1, mode="clip")
    if len(sources) > 1:
        timed = _in_one_zone(timed, source, _written_times(trace, unwrapped, sources))
    return order_sources(timed, source, source_of_line)


def _in_one_zone(trace: Trace, source: Codes, written: pa.Array) -> Trace:
    """Moves all times to the zone of the first source, if the wrapper shows that zones differ."""
    time = trace.get("time_ns")
    if time is None or time.mask is not None or written.null_count:
        return trace
    codes, firsts = np.unique(source, return_index=True)
    collected = parse_stamps(written.take(firsts))
    if collected is None:
        return trace
    delays = collected.ns.integers() - time.array[firsts]
    delays -= delays[0]
    shifts = nearest_zones(delays)
    if not shifts.any() or np.abs(delays - shifts).max() > MAX_DELAY_NS:
        return trace
    columns = {
        **trace.columns,
        "time_ns": Column(time.array + shifts[np.searchsorted(codes, source)]),
    }
    note = Statement(Assumed.READER, "the wrapper's times show that the logs use different zones")
    return with_statement(replace(trace, columns=columns), note)


def _with_times(trace: Trace, unwrapped: Unwrapped, sources: Sequence[str]) -> Trace:
    if any(account.reader in line_times.READERS for account in trace.accounts):
        return line_times.with_line_times(trace, _written_times(trace, unwrapped, sources))
    has_own = time_range(trace) is not None
    is_wanted = _can_be_replaced(trace) if has_own else len(unwrapped.sources) > 1
    if not is_wanted:
        return trace
    written = _written_times(trace, unwrapped, sources)
    times = None if written.null_count else parse_stamps(written)
    if times is None:
        return trace

    readings = times.ns.integers()
    if times.period == rollovers.YEAR:
        readings = readings + rollovers.unwrap_years(readings, trace.process)
    column = Column(readings)
    if has_own:
        return use_finer_times(
            Evidence(trace=trace, times=column, written=lambda row: written[row].as_py())
        )
    timed = replace(trace, columns={**trace.columns, "time_ns": column})
    if has_line_order(trace) and not has_fact(trace, DECLARED):
        timed = break_ties(without_line_order(timed))
    note = Statement(Assumed.READER, COLLECTED, **{IS_LOCAL: None in times.zones})
    return with_statement(timed, note)


def _can_be_replaced(trace: Trace) -> bool:
    """Whether a log's times are coarse, and no line has two, such as the start and end of a call."""
    time = trace.get("time_ns")
    line = trace.get("line")
    if time is None or line is None or not is_too_coarse(time.array[time.filled]):
        return False
    order = order_by(line.array)
    has_two = (np.diff(line.array[order]) == 0) & (np.diff(time.array[order]) != 0)
    return not has_two.any() and not has_fact(trace, "error_ns")


def needs_finer_ends(trace: Trace, unwrapped: Unwrapped) -> bool:
    """Whether the starts of calls were computed from ends that the wrapper knows more precisely."""
    time = trace.get("time_ns")
    if time is None or not has_fact(trace, "error_ns"):
        return False
    ends = time.array[time.filled & ~trace.is_kind(Kind.INVOKE)]
    stamps = unwrapped.lines.times.drop_null()[:SAMPLE]
    times = parse_stamps(stamps) if len(stamps) else None
    return times is not None and is_too_coarse(ends) and times.step < measure_precision(ends)
