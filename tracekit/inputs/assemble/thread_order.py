"""Vector clocks outrank the order of lines.

Threads tick under a lock, but often log after they have released it.
"""

from dataclasses import replace

import numpy as np

from tracekit.base.statements import Assumed, Statement
from tracekit.base.words import count
from tracekit.execution import Execution
from tracekit.order.vector_clocks.swapped import is_in_line_order, sort_by_own_component
from tracekit.trace.provenance.guesses import in_every_reading
from tracekit.trace.trace import Trace
lazy from tracekit.checks.clock.vector import VectorClocks, vector


def in_vector_order(trace: Trace) -> Trace:
    """Sorts each process's events by its own component, if that makes every vector right."""
    return in_every_reading(_in_vector_order, trace) if is_in_line_order(trace) else trace


def _in_vector_order(trace: Trace) -> Trace:
    rows = sort_by_own_component(trace) if is_in_line_order(trace) else None
    if rows is None:
        return trace
    moved = trace.select(rows)
    by_position = {name: column for name, column in trace.columns.items() if name == "index"}
    moved = replace(moved, seq=trace.seq, columns={**moved.columns, **by_position})
    if not _has_right_vectors(moved):
        return trace
    misplaced = np.flatnonzero(rows != np.arange(len(rows)))
    sentence = (
        f"{count(len(misplaced), 'line')} put in the order of their vector clocks, "
        f"as if threads had swapped them (first: {trace.place(int(misplaced[0]))})"
    )
    return replace(moved, inferred=(*trace.inferred, Statement(Assumed.ORDER, sentence)))


def _has_right_vectors(trace: Trace) -> bool:
    """A doubt about which events tick counts as wrong.

    Sorting may have put a wrong vector next to its equal.
    """
    execution = Execution(trace)
    if vector(execution, execution.options).violations:
        return False
    return not execution.derive(VectorClocks).convention.doubts
