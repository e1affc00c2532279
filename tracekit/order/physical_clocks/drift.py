"""What messages reveal about the offset and the rate between two processes' physical clocks.

Suppose i sends a message when its clock reads s, and j receives it when its clock reads r. Then
clock j read at most r when clock i read s. A message in the other direction gives a lower bound. If
clock j is a linear function of clock i, j = rate * i + offset, its line runs below all upper bounds
and above all lower ones, between two convex hulls (Duda, Harrus, Haddad and Bernard, "Estimating
Global Time in Distributed Systems", ICDCS 1987).

For Lamport and vector timestamps, see `HappensBefore.lamport` and `HappensBefore.frontiers`.
"""

from bisect import bisect_left
from collections.abc import Iterator
from fractions import Fraction
from functools import cached_property

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Int64, concat, order_by
from tracekit.base.immutable import immutable, immutable_value
from tracekit.kernels.engine import kernels
from tracekit.order.happens_before import HappensBefore
from tracekit.trace.trace import Trace

Point = tuple[int, int]


@immutable
class Readings:
    """The edges of happens-before that have a physical timestamp at both ends.

    Attributes
    ----------
    sources, targets: int64, shape (m,): the rows of the sends and the receives.
    sent, received: int64, shape (m,): their clock readings in nanoseconds.
    """

    trace: Trace
    sources: Int64
    targets: Int64
    sent: Int64
    received: Int64

    @classmethod
    def of(cls, trace: Trace, order: HappensBefore) -> Readings:
        """Collects the readings; there are none if `time_ns` is not recorded. O(edges)."""
        edges = order.recorded.edges()
        time = trace.get("time_ns")
        if time is None or time.array.dtype != np.int64:
            none = np.empty(0, np.int64)
            return cls(trace, none, none, none, none)
        both = time.filled[edges.sources] & time.filled[edges.targets]
        both &= trace.process[edges.sources] != trace.process[edges.targets]
        sources = edges.sources[both]
        targets = edges.targets[both]
        return cls(trace, sources, targets, time.array[sources], time.array[targets])

    def __len__(self) -> int:
        return len(self.sources)

    @cached_property
    def backwards(self) -> Int64:
        """The messages that, by the clocks, were received before they were sent."""
        return np.flatnonzero(self.received < self.sent)

    @cached_property
    def _by_pair(self) -> tuple[Int64, Int64, NDArray[np.bool_]]:
        """The messages sorted by pair of processes.

        It also returns where each pair begins, and which messages go to the higher process.

        O(m log m).
        """
        a = self.trace.process[self.sources]
        b = self.trace.process[self.targets]
        code = np.minimum(a, b).astype(np.int64) * len(self.trace.processes) + np.maximum(a, b)
        order = order_by(code)
        return order, np.flatnonzero(np.diff(code[order], prepend=-1, append=-1)), (a < b)[order]

    @property
    def exchanges(self) -> Int64:
        """Shape (pairs,): the number of messages in the less used direction."""
        _, bounds, forward = self._by_pair
        forth = np.diff(concat(0, np.cumsum(forward))[bounds])
        fewer: Int64 = np.minimum(forth, np.diff(bounds) - forth)
        return fewer

    @property
    def drifting(self) -> Int64:
        """The pairs whose readings no constant offset explains.

        Only these can fail to fit a line.
        """
        order, bounds, forward = self._by_pair
        delay = (self.received - self.sent)[order]
        never = np.iinfo(np.int64).max
        forth, back = (
            np.minimum.reduceat(np.where(way, delay, never), bounds[:-1])
            for way in (forward, ~forward)
        )
        return np.flatnonzero(forth < -back)

    def pairs(self, numbers: Int64 | None = None) -> Iterator[Pair]:
        """Yields every pair of processes that exchanged messages.

        If numbers are given, it yields only the pairs with those numbers.
        """
        order, bounds, forward = self._by_pair
        for number in range(len(bounds) - 1) if numbers is None else numbers:
            own = slice(bounds[number], bounds[number + 1])
            members = order[own]
            first, second = sorted(
                int(self.trace.process[rows[members[0]]]) for rows in (self.sources, self.targets)
            )
            yield Pair(self, first, second, members[forward[own]], members[~forward[own]])


@immutable_value
class Line:
    """Bounds on clock j as a linear function of clock i. A bound is None if no message provides it.

    Attributes
    ----------
    rate: the smallest and largest rate of clock j relative to clock i. It is positive, since clocks
        run forward.
    offset_ns: the smallest and largest value of clock j - clock i when clock i read `at_ns`.
    """

    rate: tuple[Fraction, Fraction | None]
    offset_ns: tuple[Fraction | None, Fraction | None]
    at_ns: int


@immutable
class Pair:
    """The clocks of two processes, and the messages between them.

    Attributes
    ----------
    first, second: the processes, with first < second. Offsets are the second clock minus the first.
    forward, backward: the indices in `readings` of the messages from first to second, and from
        second to first.
    """

    readings: Readings
    first: int
    second: int
    forward: Int64
    backward: Int64

    @cached_property
    def offset_ns(self) -> tuple[int | None, int | None]:
        """The smallest and largest offset in ns if both clocks run at the same rate.

        The result is None if the offset is unbounded.

        If no constant offset explains the readings, the first is larger than the second.
        O(messages).
        """
        r = self.readings
        low = (
            (r.sent[self.backward] - r.received[self.backward]).max().item()
            if len(self.backward)
            else None
        )
        high = (
            (r.received[self.forward] - r.sent[self.forward]).min().item()
            if len(self.forward)
            else None
        )
        return low, high

    @cached_property
    def line(self) -> Line | None:
        """The linear functions that fit the readings; None if no two linear clocks produce them."""
        x, y, upper = self._points
        return _line(x, y, upper, len(self.readings.sent))

    @cached_property
    def breaks(self) -> tuple[int, int] | None:
        """If no line fits, the first and last message of a shortest stretch that already fits none.

        O(m log m).

        They are indices in `readings`, ordered by the first process's clock. In that stretch a
        clock was stepped or slewed, or message ids are mismatched.
        """
        if self.line is not None:
            return None
        x, y, upper = self._points
        members = np.concatenate([self.forward, self.backward])
        order = order_by(x)

        def fits(begin: int, end: int) -> bool:
            some = order[begin:end]
            return _line(x[some], y[some], upper[some], len(self.readings.sent)) is not None

        # One point fits and all together do not. Find the shortest prefix that does not.
        end = bisect_left(range(len(x)), True, lo=2, key=lambda end: not fits(0, end))

        # Then find the shortest suffix of that prefix that does not.
        begin = bisect_left(range(end - 1), True, lo=1, key=lambda begin: fits(begin, end)) - 1
        return int(members[order[begin]]), int(members[order[end - 1]])

    @property
    def _points(self) -> tuple[Int64, Int64, NDArray[np.bool_]]:
        """The readings of both clocks, and which points are upper bounds on the second."""
        r = self.readings
        x = np.concatenate([r.sent[self.forward], r.received[self.backward]])
        y = np.concatenate([r.received[self.forward], r.sent[self.backward]])
        return x, y, np.arange(len(x)) < len(self.forward)


def _line(x: Int64, y: Int64, upper: NDArray[np.bool_], work: int) -> Line | None:
    """Bounds all lines y = rate * x + c that run below the upper points and above the others.

    Only lines with rate > 0 count.

    Returns None if there is no such line. work: the total number of points of all pairs, for
    choosing the kernel.
    """
    x0 = int(x.min())
    y0 = int(y.min())
    above = _corners(x[upper] - x0, y[upper] - y0, work)
    below = [(px, -py) for px, py in _corners(x[~upper] - x0, y0 - y[~upper], work)]
    slowest = _slowest(above, below)
    if slowest is None:
        return None

    fastest = _fastest(above, below)
    high = min((py - slowest * px for px, py in above), default=None)
    if fastest is None:
        low = max((Fraction(py) for px, py in below if px == 0), default=None)
    else:
        low = max((py - fastest * px for px, py in below), default=None)

    shift = y0 - x0
    lowest_offset = None if low is None else low + shift
    highest_offset = None if high is None else high + shift
    return Line((slowest, fastest), (lowest_offset, highest_offset), x0)


def _tightest(above: list[Point], below: list[Point], rate: Fraction) -> tuple[int, int]:
    """The rise and the run between the two points that leave a line of this rate the least gap."""
    numerator = rate.numerator
    denominator = rate.denominator

    def intercept(point: Point) -> int:
        # It is scaled by the denominator, so that it is an integer.
        x, y = point
        return y * denominator - numerator * x

    upper_x, upper_y = min(above, key=intercept)
    lower_x, lower_y = max(below, key=intercept)
    return upper_y - lower_y, upper_x - lower_x


def _slowest(above: list[Point], below: list[Point]) -> Fraction | None:
    """The smallest rate for which a line fits; None if there is none.

    The gap is a concave, piecewise linear function of the rate. Newton's method, started from
    below, finds its zero.
    """
    rate = Fraction(0)
    while above and below:
        rise, run = _tightest(above, below, rate)
        if rise - rate * run >= 0:
            break
        if run >= 0:  # A larger rate would not widen the gap.
            return None
        rate = Fraction(rise, run)
    return rate


def _fastest(above: list[Point], below: list[Point]) -> Fraction | None:
    """The largest rate for which a line fits, given that one does; None if rates are unbounded."""
    if not above or not below:
        return None
    last_x, last_y = max(above)
    first_x, first_y = min(below)
    if last_x <= first_x:
        return None

    # This is the method of `_slowest`, started from above.
    rate = Fraction(last_y - first_y, last_x - first_x)
    while True:
        rise, run = _tightest(above, below, rate)
        if rise - rate * run >= 0:
            return rate
        rate = Fraction(rise, run)


def _corners(x: Int64, y: Int64, work: int) -> list[Point]:
    """The lower convex hull of points."""
    order = order_by(x, y)
    x = x[order]
    y = y[order]
    kept = np.zeros(len(x), np.bool_)
    kernels("order.physical", work=work).lower_hull(x, y, kept)
    return list(zip(x[kept].tolist(), y[kept].tolist(), strict=True))
