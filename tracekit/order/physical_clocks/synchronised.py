"""Combines happens-before with the order that synchronized clocks imply.

Happens-before calls two events concurrent if no messages link them, even if they are an hour apart.
But if clocks never differ by more than a known *skew*, an event definitely precedes another whose
timestamp is larger by more than that (Stoller, "Detecting Global Predicates in Distributed Systems
with Clocks", Distributed Computing 2000, which uses clocks without messages). Call this a *clock
step*. With a skew of 5::

    A: a1 at 10
    B: b1 at 16         b1 sends a message, and c1 receives it.
    C: c1 at 13

A clock step leads from a1 to b1, and the message from b1 to c1. So a1 precedes c1, which neither
the clocks nor the messages show alone.

No path needs two clock steps. Suppose that one leads from e to f, f happens before g, and another
leads from g to h. The timestamp of g is at most the skew below that of f, so h has a larger
timestamp than f, and one step leads straight from e to h. An event's past is therefore found in a
single round: take its happens-before past, add all events that are more than the skew older than
the latest timestamp in it, and add their happens-before pasts.

This fails if a clock goes backward, or contradicts the messages by more than the skew.
`synchronise` checks both, and then returns the reason instead of an order. Read it first, and then
`Synchronised.frontiers`. A *frontier* gives a past as the number of each process's events in it.
"""

import numpy as np

from tracekit.base.arrays import Int64, factorize
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.order.happens_before import HappensBefore
from tracekit.order.precedence.real_time import physical_clock
from tracekit.trace.schema import NEMESIS

NO_READING = np.iinfo(np.int64).min
READING_LIMIT = 2**62
CHUNK = 100_000
"""The number of rows that are processed at a time."""


@immutable
class Synchronised:
    """Happens-before combined with the order of clocks that differ by at most `skew_ns`.

    Attributes
    ----------
    clock: the column that was read.
    places, times: for each process, the positions of its events that have a reading, and the
        readings in nanoseconds. Both ascend.
    """

    order: HappensBefore
    clock: str
    skew_ns: int
    places: tuple[Int64, ...]
    times: tuple[Int64, ...]

    @property
    def words(self) -> str:
        """A description such as ``clocks within 5 ms (time_ns)``."""
        return f"clocks within {self.skew_ns / 1e6:g} ms ({self.clock})"

    def frontiers(self, rows: Int64) -> Int64:
        """Like `HappensBefore.frontiers`, in the combined order. O(k p^2)."""
        out = self.order.frontiers(rows)
        latest = self._latest_readings(out)
        for p, times in enumerate(self.times):
            if not len(times):
                continue
            # A past without a reading orders nothing, and subtracting the skew from `NO_READING`
            # would overflow.
            has_reading = latest != NO_READING
            cutoff = np.where(has_reading, latest, 0) - self.skew_ns
            older_readings = np.where(has_reading, np.searchsorted(times, cutoff), 0)

            # The past of p's last event before the cutoff includes those of its earlier events.
            counts, which = factorize(older_readings)
            begin = int(self.order.program.starts[p])
            past = self.order.frontiers(
                self.order.program.rows[begin + self.places[p][np.maximum(counts, 1) - 1]]
            )
            past[counts == 0] = 0
            np.maximum(out, past[which], out=out)
        return out

    def _latest_readings(self, frontiers: Int64) -> Int64:
        """Shape (k,): the latest reading in each past, or `NO_READING`. O(k p log n)."""
        latest = np.full(len(frontiers), NO_READING)
        for p, times in enumerate(self.times):
            readings_in_past = np.searchsorted(self.places[p], frontiers[:, p])
            if len(times):
                np.maximum(
                    latest,
                    np.where(
                        readings_in_past > 0, times[np.maximum(readings_in_past, 1) - 1], NO_READING
                    ),
                    out=latest,
                )
        return latest

    def contradiction(self) -> Statement | None:
        """Describes where readings contradict happens-before by more than the skew, if they do.

        O(receives p log n).
        """
        order = self.order
        # Only a receive brings in readings of other processes. A process's own readings never fall,
        # so it is enough to compare the first one at or after each receive.
        for begin in range(0, len(order.receives), CHUNK):
            rows = order.receives[begin : begin + CHUNK]
            latest = self._latest_readings(order.frontiers(rows))
            for p, times in enumerate(self.times):
                own_rows = np.flatnonzero(order.trace.process[rows] == p)
                after = np.searchsorted(self.places[p], order.program.index[rows[own_rows]])
                own_rows = own_rows[after < len(times)]
                after = after[after < len(times)]
                wrong = np.flatnonzero(latest[own_rows] > times[after] + self.skew_ns)
                if len(wrong):
                    receive = own_rows[wrong[0]]
                    reading = after[wrong[0]]
                    row = int(order.program.of_process(p)[self.places[p][reading]])
                    return self._describe_contradiction(
                        row, int(latest[receive]), int(times[reading])
                    )
        return None

    def _describe_contradiction(self, row: int, latest: int, shown: int) -> Statement:
        """Names the event stamped `latest` that happened before `row`, which is stamped `shown`."""
        frontier = self.order.frontiers(row)[0]
        event = self.order.trace.event
        for p, times in enumerate(self.times):
            readings_in_past = int(np.searchsorted(self.places[p], frontier[p]))
            if readings_in_past and times[readings_in_past - 1] == latest:
                earlier = event(
                    int(self.order.program.of_process(p)[self.places[p][readings_in_past - 1]])
                )
                return Statement(
                    Why.CLOCKS_DIFFER,
                    f"{self.clock} contradicts the messages by more than {self.skew_ns / 1e6:g} "
                    f"ms: {earlier} happened before {event(row)}, but is stamped "
                    f"{(latest - shown) / 1e6:g} ms later",
                )
        raise AssertionError("the latest reading is one of these")


def synchronise(order: HappensBefore, skew_ns: int) -> Synchronised | Statement:
    """The combined order, or the reason why there is none. O(n + receives p log n).

    The column is ``true_time_ns`` if the skew is 0 and that is recorded, else ``time_ns``. Events
    without a reading are ordered by their neighbors.
    """
    trace = order.trace
    clock = "time_ns" if skew_ns else physical_clock(trace) or "time_ns"
    column = trace.get(clock)
    if column is None or column.array.dtype != np.int64:
        return Statement(Why.FIELD_MISSING, f"the trace has no clock readings ({clock})")

    readings = column.array[column.filled]
    is_out_of_range = (readings >= READING_LIMIT) | (readings <= -READING_LIMIT)
    if not 0 <= skew_ns < READING_LIMIT or is_out_of_range.any():
        return Statement(Why.UNSUPPORTED, f"readings of {clock} and the skew must be below 2^62 ns")

    places = []
    times = []
    for p, name in enumerate(trace.processes):
        rows = order.program.of_process(p)
        if name == NEMESIS:  # Injected faults are outside the order.
            rows = rows[:0]
        place = np.flatnonzero(column.filled[rows])
        time = column.array[rows[place]]
        back = np.flatnonzero(time[1:] < time[:-1])
        if len(back):
            event = trace.event(int(rows[place[back[0] + 1]]))
            return Statement(
                Why.CONTRADICTORY,
                f"{clock} goes backward at {event} ({_how_often(len(back))} at {name})",
            )
        places.append(place)
        times.append(time)
    both = Synchronised(order, clock, skew_ns, tuple(places), tuple(times))
    return both.contradiction() or both


def _how_often(count: int) -> str:
    return "once" if count == 1 else f"{count:,} times"
