"""Selects single events by a condition on their own fields, in the language of predicates."""

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from tracekit.order.global_states.binder import Binder
from tracekit.order.global_states.conditions import Local, States
from tracekit.order.global_states.expressions import FieldOf, parse_condition
from tracekit.order.precedence.real_time import physical_clock
from tracekit.trace.columns import Column
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace


def events_where(trace: Trace, expression: str) -> tuple[NDArray[np.int64], tuple[str, ...]]:
    """The rows that satisfy a condition, and remarks on unseen literals. O(n).

    An example of a condition is ``raft.role == "leader"``.

    Besides the trace's columns, a condition can use ``process``, ``kind``, ``seq`` and ``time``,
    which is in seconds since the first event.

    Raises
    ------
    TracekitError: TK304 for errors in the expression.
    """
    binder = _EventBinder(trace, expression)
    condition = binder.condition(parse_condition(expression))
    assert isinstance(condition, Local), "no field names a process"
    return np.flatnonzero(condition.truth), tuple(binder.unseen)


def seconds(trace: Trace) -> Column | None:
    """The time of each event in seconds since the first; None if no times are recorded."""
    column = trace.get(physical_clock(trace))
    if not column:
        return None
    return Column((column.array - column.array[column.filled].min()) / 1e9, column.mask)


class _EventBinder(Binder):
    """Treats the events as the states of one process, in which no value carries over."""

    def __init__(self, trace: Trace, text: str) -> None:
        self.trace = trace
        self.text = text
        self.unseen = {}
        self.own_columns = {}
        kinds = pa.array([kind.label for kind in Kind])
        self.known = {
            "process": Column(trace.process, None, pa.array(trace.processes, pa.string())),
            "kind": Column(trace.kind, None, kinds),
            "seq": Column(trace.seq),
            "time": seconds(trace),
        }

    def process(self, field: FieldOf) -> int:
        return 0

    def column(self, field: FieldOf, is_state: bool = False) -> Column:
        known = self.known.get(field.name)
        return super().column(field, is_state) if known is None else known

    def states(self, field: FieldOf, process: int) -> States:
        column = self.column(field)
        return States(column.array, column.filled)
