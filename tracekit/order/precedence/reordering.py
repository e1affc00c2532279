"""Gives a log the order that `real_time` has chosen, or that the user declares."""

from collections.abc import Callable
from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Int64, inverse_permutation, order_by
from tracekit.base.statements import Assumed, Key, facts_of
from tracekit.order.precedence.evidence import Evidence
from tracekit.trace.building.assemble import file_order
from tracekit.trace.columns import Column
from tracekit.trace.join import has_line_order, index_from_line_order, without_line_order
from tracekit.trace.provenance.guesses import SETTLED, VIOLATION, Alternative, Guess, guesses_among
from tracekit.trace.run import UNORDERED
from tracekit.trace.trace import Trace, has_several_logs

BY_LINES = "--order lines"
BY_TIMES = "--order times"
NEWEST_FIRST = "the newest line comes first"
OLDEST_FIRST = "export the log with its oldest line first"
UNUSED_INDEX = "tracekit.index"
"""Keeps the values of a recorded `index` that orders nothing."""


def has_fact(trace: Trace, fact: str) -> bool:
    """Whether something that was inferred about a log states this fact, or did when it was stored."""
    return trace.run.other.get(fact) is True or any(
        facts_of(statement).get(fact) for statement in trace.inferred
    )


def with_statement(trace: Trace, statement: str) -> Trace:
    """Adds to what was inferred about a log."""
    return replace(trace, inferred=(*trace.inferred, statement))


def guess_order(
    chosen: str, declare: str, *others: Alternative, why: str = "assumed", key: str = ""
) -> Guess:
    """Returns a guess that changes or questions the order in which a log was read."""
    return Guess(Assumed.READER, chosen, why, declare, others, key=key, **{SETTLED: True})


def guess_forwards(doubt: str, backwards: Callable[[], Trace]) -> Guess:
    """Says that a log is read from its top, although it may have to be read from its end."""
    other = Alternative(NEWEST_FIRST, doubt, BY_TIMES, backwards)
    return guess_order("the oldest line comes first", BY_LINES, other)


def guess_backwards(why: str, as_written: Callable[[], Trace], *others: Alternative) -> Guess:
    """Says that a log is read from its end. Only the user can ask for it as it is written."""
    forward = Alternative(
        "the clock ran backwards", why, BY_LINES, as_written, reverses=(), fields=()
    )
    return guess_order(NEWEST_FIRST, BY_TIMES, *others, forward, why=why, key=Key.NEWEST_FIRST)


def offer_sorted(place: str, as_sorted: Callable[[], Trace]) -> Alternative:
    """A tool that sorts a log newest first may leave lines with equal times in their order."""
    return Alternative(
        "the lines were sorted, not reversed",
        f"the time does not fall at {place}",
        OLDEST_FIRST,
        as_sorted,
        reverses=(VIOLATION,),
    )


def without_index(trace: Trace) -> Trace:
    """Takes back a log's `index`, or the finding that it has no order."""
    trace = without_line_order(trace)
    columns = dict(trace.columns)
    if "index" in columns:
        columns[UNUSED_INDEX] = columns.pop("index")
    inferred = tuple(one for one in trace.inferred if UNORDERED not in facts_of(one))
    return replace(trace, columns=columns, inferred=inferred)


def by_lines(trace: Trace, why: str = "", *, is_declared: bool = False) -> Trace:
    """Lets the order of the lines be real time. A file's sources may have been read one by one."""
    trace = without_index(trace)
    line = trace.get("line")
    source = trace.get("source")
    positions = np.arange(len(trace))
    if line and source and has_several_logs(trace) and not np.ptp(source.array):
        positions = inverse_permutation(order_by(line.array))
    columns = {**trace.columns, "index": Column(positions)}
    statement = index_from_line_order(why, is_declared=is_declared)
    return with_statement(replace(trace, columns=columns), statement)


def by_times(evidence: Evidence) -> Trace:
    """Lets the times be real time."""
    trace = without_index(evidence.trace)
    if evidence.times is trace.get("true_time_ns"):
        return trace
    name = "time_ns" if evidence.are_ns else "index"
    return replace(trace, columns={**trace.columns, name: evidence.times})


def in_no_order(trace: Trace, why: str, *others: Alternative) -> Trace:
    """Leaves only the order of each process, and that of messages."""
    chosen = "the lines do not show which process came first"
    advice = "record times; Docker and kubectl add them with --timestamps"
    guess = Guess(Assumed.READER, chosen, why, advice, others, **{SETTLED: True, UNORDERED: True})
    return with_statement(without_index(trace), guess)


def reverse(trace: Trace) -> Trace:
    """Returns a log as if its lines were in the opposite order."""
    return rearrange(trace, order_by(-number_lines(trace)))


def sort_by_time(evidence: Evidence, *, reverses_ties: bool = True) -> Trace:
    """Returns a log as if its lines were sorted. One without a time has that of the line above."""
    times = evidence.times
    above = np.maximum.accumulate(np.where(times.filled, np.arange(len(times)), 0))
    lines = number_lines(evidence.trace)
    order = order_by(times.array[above], -lines if reverses_ties else lines)
    return rearrange(by_times(evidence), order)


def number_lines(trace: Trace) -> Int64:
    """Counts the rows, but gives the same number to the events of one line."""
    line = trace.get("line")
    if line is None:
        return np.arange(len(trace))
    return np.cumsum(np.diff(line.array, prepend=line.array[:1]) != 0)


def rearrange(trace: Trace, rows: Int64) -> Trace:
    """Returns a log as if its events had been written in another order."""
    moved = trace.select(rows)
    columns = dict(moved.columns)
    if has_line_order(trace):
        columns["index"] = Column(np.arange(len(trace)))
    return replace(moved, seq=file_order(moved.process, len(moved.processes)), columns=columns)


def settle_guesses(trace: Trace, option: str) -> Trace:
    """Takes the reading that an option declares, and drops the doubts that it ends."""
    for guess in guesses_among(trace.inferred):
        for other in guess.alternatives:
            if other.declare == option and other.reread:
                return settle_guesses(other.reread(), option)

    def is_settled(guess: Guess) -> bool:
        is_overruled = guess.declare in (BY_LINES, BY_TIMES) and not guess.alternatives
        return guess.declare == option or is_overruled

    settled = list(filter(is_settled, guesses_among(trace.inferred)))
    return replace(trace, inferred=tuple(one for one in trace.inferred if one not in settled))
