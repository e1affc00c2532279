"""Finds the events that share one tick, because one line of a log made them all.

    n1 wrote x at 3        => write took=0      an invocation and a response
    n2 relayed m1 at 4     => receive; send     a receive and a send

The program stamped each line once. So the line's first event ticks for all of them, and the others
repeat its timestamp.
"""

import numpy as np

from tracekit.base.arrays import Int8, Int64, concat, order_by
from tracekit.base.immutable import immutable
from tracekit.trace.schema import Kind
from tracekit.trace.trace import SAME_LINE, Trace


@immutable
class SharedLines:
    """The events that continue a line, in program order.

    Attributes
    ----------
    rows: the events that have the line and the timestamp of their process's previous one.
    before: that previous event.
    first: the first event of the line.
    """

    rows: Int64
    before: Int64
    first: Int64

    @classmethod
    def of(cls, trace: Trace, rows: Int64, before: Int64) -> SharedLines:
        """Chooses among some events that repeat the timestamps of those `before`. O(k log k)."""
        marks = trace.get(SAME_LINE)
        line = trace.get("line")
        if marks is None or line is None:
            return cls(rows[:0], rows[:0], rows[:0])
        # The line's earlier events may lack a timestamp, or belong to another process.
        chosen = np.flatnonzero(marks.has(rows) & ~line.differs(rows, before))
        chosen = chosen[order_by(trace.process[rows[chosen]], trace.seq[rows[chosen]])]
        rows = rows[chosen]
        before = before[chosen]

        begins_line = before != concat(-1, rows)[:-1]
        return cls(rows, before, before[begins_line][np.cumsum(begins_line) - 1])

    def ticking_kinds(self, kind: Int8) -> Int8:
        """Shape (n,): the kind of event by whose convention each row ticks.

        A line that sends ticks like a send, and any other line that receives ticks like a receive.
        """
        if not len(self.rows):
            return kind
        ticking = kind.copy()
        for strictest in (Kind.RECEIVE, Kind.SEND):
            has_kind = (kind[self.rows] == strictest) | (kind[self.first] == strictest)
            ticking[self.first[has_kind]] = strictest
        return ticking

    def before_receives(self, kind: Int8) -> Int64:
        """The rows of the events that a receive follows in their line."""
        positions = np.arange(len(self.rows))
        receives = np.flatnonzero(kind[self.rows] == Kind.RECEIVE)
        next_receive = np.searchsorted(receives, positions)
        is_in_line = concat(self.first[receives], -1)[next_receive] == self.first
        early: Int64 = self.before[is_in_line]
        return early
