"""Checks physical clocks against the order of events and against declared bounds."""

import math
from itertools import chain, islice, pairwise
from typing import Any

import numpy as np

from tracekit.base.arrays import Int64, isin, order_by
from tracekit.base.statements import Statement, Why
from tracekit.base.words import clock_reading, count, duration
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.rows import RowView
from tracekit.checks.rules.rule import MAX_NAMED, Finding, never, rule
from tracekit.execution import Execution
from tracekit.order.physical_clocks.drift import Pair, Readings
from tracekit.order.physical_clocks.skew import UNDECLARED, Skew
from tracekit.results import Violation
from tracekit.trace.schema import Kind
from tracekit.trace.trace import having

MAX_FITTED_PAIRS = 5000
"""The most pairs of clocks to which a line is fitted. That covers 100 processes."""


def _applies(execution: Execution) -> bool:
    trace = execution.trace
    ordered = "vclock" in trace or bool(trace.is_kind(Kind.SEND, Kind.RECEIVE).any())
    return ordered and ("time_ns" in trace or _declared(execution))


def _declared(execution: Execution) -> bool:
    """Whether messages can test a declared bound.

    They cannot for clients whose messages are not recorded.
    """
    trace = execution.trace
    if "skew_ns" not in trace.run.bounds and not trace.run.clocks:
        return False
    bounded = Skew.declared(trace).bounded
    has_vector_clock = isin(trace.process, trace.whole.process[having(trace.whole, "vclock")])
    return bool(
        bounded[trace.process[trace.is_kind(Kind.SEND, Kind.RECEIVE) | has_vector_clock]].any()
    )


class Times(RowView):
    """The recorded physical clocks, in ns.

    Attributes
    ----------
    time, timed: shape (n,): the readings, and which events have one.
    """

    def __init__(self, execution: Execution) -> None:
        super().__init__(execution)
        column = self.trace.get("time_ns")
        assert column is not None, "the analysis asked for the column"
        self.time = column.array
        self.timed = column.filled & (self.trace.kind != Kind.FAULT)
        self.skew = Skew.declared(self.trace)
        self.readings = Readings.of(self.trace, execution.happens_before)

    def text(self, row: int) -> str:
        """What an event did, with its time."""
        return f"{super().text(row)}, at {clock_reading(int(self.time[row]))} by its clock"

    def latest(self) -> tuple[Int64, Int64]:
        """The process's largest reading so far and its row; -1 if there is none.

        The results are indexed by position in program order.
        """
        rows = self.execution.program_order.rows
        starts = self.execution.program_order.starts
        value = np.where(self.timed[rows], self.time[rows], np.iinfo(np.int64).min)
        at = np.full(len(rows), -1, np.int64)
        for begin, end in pairwise(starts.tolist()):
            highest = np.maximum.accumulate(value[begin:end])
            grew = np.diff(highest, prepend=np.iinfo(np.int64).min) != 0
            at[begin:end] = np.maximum.accumulate(np.where(grew, np.arange(begin, end), -1))
            value[begin:end] = highest
        return value, np.where(at >= 0, rows[at], -1)


@rule(
    Times,
    "clock.physical",
    "receive",
    method="declared bounds on skew, over happens-before",
    fields=("time_ns", "message", "vclock"),
    allows_for_missing=True,
    columns=("time_ns",),
    measured=True,
    applies=_applies,
    declared=_declared,
    declaration="assume.bounds.skew_ns",
)
def physical(times: Times) -> Finding:
    """Physical clocks differ by no more than declared.

    This also measures their offsets and rates.
    """
    facts, remark = _measure(times) if len(times.readings) else ({}, "")
    if not _declared(times.execution) or not times.trace.is_kind(Kind.RECEIVE).any():
        return Finding(0, facts=facts, remark=remark, remarkable=False)
    compared, early, causes = _too_early(times)
    if not compared:
        why = Statement(
            Why.NOTHING_EXAMINED,
            f"none of the {count(int(times.timed.sum()), 'timestamped event')} is a receive that "
            "follows a timestamped event of another process",
        )
        return Finding(0, reasons=(why,))

    order = order_by(times.execution.happens_before.lamport(early), early)

    def describe(i: int) -> Violation:
        row = int(early[order[i]])
        cause = int(causes[order[i]])
        behind = int(times.time[cause]) - int(times.time[row])
        reason = times.execution.happens_before.reason(cause, row)
        bound = int(times.skew[times.trace.process[cause], times.trace.process[row]])
        return times.violation(
            "skew-beyond-bound",
            f"{times.event(cause)} happened before {times.event(row)} ({reason}), "
            f"but is stamped {duration(behind)} later. The clocks of {times.process(cause)} and "
            f"{times.process(row)} are declared to differ by at most {duration(bound)}.",
            (cause, row),
            {"difference_ns": behind, "declared_ns": bound},
        )

    return never(
        Facts(early[order]),
        describe,
        examined=compared,
        facts=facts,
        remark=remark,
        remarkable=False,
    )


def _too_early(times: Times) -> tuple[int, Int64, Int64]:
    """Finds the receives that are stamped earlier than the declared skew allows.

    O(receives x processes).

    Returns how many receives could be compared, the rows of the early ones, and the event that each
    contradicts most.
    """
    order = times.execution.happens_before.recorded
    starts = times.execution.program_order.starts
    latest_time, latest_row = times.latest()
    receives = order.receives
    receiver = times.trace.process[receives]
    receive_time = times.time[receives]
    is_usable = times.timed[receives] & ~isin(receives, order.unordered)

    is_compared = np.zeros(len(receives), np.bool_)
    worst_excess = np.zeros(len(receives), np.int64)
    worst_cause = np.full(len(receives), -1, np.int64)
    for process in range(len(times.trace.processes)):
        # Compare each receive with this process's largest reading in its causal past.
        events_known = order.vectors[:, process]
        has_bound = (receiver != process) & (times.skew[process, receiver] < UNDECLARED)
        cases = np.flatnonzero(is_usable & has_bound & (events_known > 0))
        last_known = starts[process] + events_known[cases].astype(np.int64) - 1
        has_reading = latest_row[last_known] >= 0
        cases = cases[has_reading]
        last_known = last_known[has_reading]
        is_compared[cases] = True

        # Times and bounds are within 2^62. Clamp large negative differences, which would overflow.
        behind = np.maximum(latest_time[last_known] - receive_time[cases], -(2**62))
        excess = behind - times.skew[process, receiver[cases]]
        is_worse = excess > worst_excess[cases]
        worst_excess[cases[is_worse]] = excess[is_worse]
        worst_cause[cases[is_worse]] = latest_row[last_known[is_worse]]

    early = np.flatnonzero(worst_cause >= 0)
    return int(is_compared.sum()), receives[early], worst_cause[early]


def _measure(times: Times) -> tuple[dict[str, Any], str]:
    """The measurements, as facts and as a one-line remark."""
    readings = times.readings
    drifting = times.readings.drifting
    nonlinear = [pair for pair in readings.pairs(drifting[:MAX_FITTED_PAIRS]) if pair.line is None]
    linear = (pair for pair in islice(readings.pairs(), MAX_FITTED_PAIRS) if pair.line is not None)

    back = readings.backwards
    most = int((readings.sent[back] - readings.received[back]).max()) if len(back) else 0

    rows = times.execution.program_order.rows
    rows = rows[times.timed[rows]]
    earlier = rows[:-1]
    later = rows[1:]
    same_process = times.trace.process[later] == times.trace.process[earlier]
    falls = same_process & (times.time[later] < times.time[earlier])

    named_pairs = islice(chain(nonlinear, linear), MAX_NAMED)
    facts: dict[str, Any] = {
        "receives stamped before their sends": len(back),
        "largest of these, ns": most,
        "readings that fall within a process": int(falls.sum()),
        "pairs of clocks": len(readings.exchanges),
        "pairs that no linear clocks explain": len(nonlinear),
        "bounds": [_bounds(readings, pair) for pair in named_pairs],
    }
    differ = f"clock skew of at least {duration(most)}" if most else "no clock skew detected"
    if len(drifting) > MAX_FITTED_PAIRS:
        left = f" ({count(len(drifting) - MAX_FITTED_PAIRS, 'pair')} not examined)"
    else:
        left = ""

    jumps = _describe_nonlinear(readings, nonlinear)
    if most and not jumps:
        jumps = ", no clock jumps detected"
    return facts, f"{differ}{jumps}{left}"


def _describe_nonlinear(readings: Readings, pairs: list[Pair]) -> str:
    """Describes the first pair of clocks that do not run at constant rates; empty if none."""
    if not pairs:
        return ""
    bounds = _bounds(readings, pairs[0])
    start = int(min(readings.sent.min(), readings.received.min()))
    first, last = bounds["not linear between"]
    low, high = bounds["not linear from, to, ns"]
    more = f", as did {count(len(pairs) - 1, 'more pair')}" if len(pairs) > 1 else ""
    return (
        f"; the clocks of {bounds['first']} and {bounds['second']} jumped or changed rate between "
        f"{first} and {last} ({duration(low - start)} to {duration(high - start)} into the "
        f"run){more}"
    )


def _bounds(readings: Readings, pair: Pair) -> dict[str, Any]:
    """What messages show about one pair of clocks.

    An offset is the second clock minus the first.
    """
    names = readings.trace.processes
    facts: dict[str, Any] = {
        "first": names[pair.first],
        "second": names[pair.second],
        "messages": [len(pair.forward), len(pair.backward)],
        "offset_ns at equal rates": list(pair.offset_ns),
    }
    line = pair.line
    if line is not None:
        low, high = line.offset_ns
        slowest, fastest = line.rate
        facts["rate"] = [float(slowest), None if fastest is None else float(fastest)]
        facts["offset_ns"] = [
            None if low is None else math.floor(low),
            None if high is None else math.ceil(high),
        ]
        facts["at_ns"] = line.at_ns
    elif pair.breaks is not None:
        ends = list(pair.breaks)
        received = readings.trace.process[readings.targets[ends]] == pair.first
        facts["not linear between"] = [
            readings.trace.event(int(row)) for row in readings.targets[ends]
        ]
        times = np.where(received, readings.received[ends], readings.sent[ends])
        facts["not linear from, to, ns"] = times.tolist()
    return facts
