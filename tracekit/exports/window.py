"""What the exports for viewers share.

That is a set of events in causal order, with their messages, labels and times.
"""

from collections.abc import Callable
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base import shell
from tracekit.base.arrays import Rows, mask_of, order_by
from tracekit.base.words import count
from tracekit.errors import TracekitError
from tracekit.execution import Execution
from tracekit.exports.export import Export
from tracekit.exports.text import concatenate
from tracekit.inputs.read.formats.tracing.span_table import cells
from tracekit.order.precedence.real_time import physical_clock
from tracekit.trace.files.kinds import FileKind
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

DECLARATIONS = "the run's declarations (claims, bounds, coverage)"
MEANING = "the meaning of fields (viewers show them, but checks need the original file)"
MIN_GAP_NS = 2
"""Simultaneous events are moved this many nanoseconds apart."""


class Window:
    """Some events of a run, ordered as they are in the whole run.

    Attributes
    ----------
    rows: int64, shape (n,), in an order that respects happens-before.
    inside: for each event of the run, whether it is in the window.
    sends, receives: int64, shape (m,): the rows of the messages that have both ends inside.
    left_out: phrases for what the window omits.
    """

    def __init__(self, trace: Trace, rows: Rows | None = None) -> None:
        self.trace = trace
        self.execution = Execution(trace)
        order = self.execution.happens_before
        self.rows = order.linearized(np.arange(len(trace)) if rows is None else rows)
        self.inside = mask_of(self.rows, len(trace))
        edges = order.edges()
        sent = self.inside[edges.sources]
        received = self.inside[edges.targets]
        self.sends = edges.sources[sent & received]
        self.receives = edges.targets[sent & received]
        cut = int((sent != received).sum())
        arrows = f"the arrows of {count(cut, 'message')} with one end outside the window"
        self.left_out = [arrows] if cut else []

    def limit(self, most: int, what: str) -> None:
        """Raises TracekitError TK241 if the window has too many events."""
        if len(self.rows) > most:
            raise self.too_large(
                f"too many events for {what}", count(len(self.rows), "event"), most
            )

    def too_large(self, summary: str, found: str, most: int) -> TracekitError:
        """Returns error TK241, which suggests a smaller window."""
        example = shell.quoted(self.trace.event(int(self.rows[len(self.rows) // 2])))
        return TracekitError(
            "TK241",
            summary,
            at=self.trace.path,
            found=found,
            want=f"at most {most:,}",
            help=f"choose a smaller window: --around {example}, or --where '1 <= time < 1.1'",
        )

    def times(self) -> Rows:
        """Returns a time in ns for each event of the run.

        All differ, because viewers order events by time alone.
        """
        recorded = self._clock()
        times = np.zeros(len(self.trace), np.int64)
        rows = self.rows[order_by(recorded[self.rows])]
        steps = MIN_GAP_NS * np.arange(len(self.rows))
        times[rows] = np.maximum.accumulate(recorded[rows] - steps) + steps
        return times

    def _clock(self) -> Rows:
        column = self.trace.get(physical_clock(self.trace, self.rows))
        if column is not None:
            return column.array
        index = self.trace.get("index")
        if index is not None and index.filled[self.rows].all() and not len(self.sends):
            self.left_out.append(
                "real times, which not all events have (each step of `index` is shown as a "
                "millisecond)"
            )
            return np.asarray(index.array * 10**6)
        self.left_out.append(
            "real times, which not all events have (each step of Lamport time is shown as a "
            "millisecond)"
        )
        return self.execution.happens_before.lamport(np.arange(len(self.trace))) * 10**6

    def labels(self, rows: Rows) -> pa.Array:
        """Returns labels such as ``ok read``.

        They have no values, so that a viewer groups similar events.
        """
        kind = pa.array([kind.label for kind in Kind]).take(self.trace.kind[rows])
        name = pc.coalesce(
            *(cells(self.trace, column, rows, pa.string()) for column in ("name", "f"))
        )
        return pc.coalesce(
            pc.if_else(pc.equal(kind, "internal"), name, concatenate(kind, " ", name)), kind
        )

    def events(self, rows: Rows) -> pa.Array:
        """Returns event names such as ``n1:40``."""
        processes = pa.array(self.trace.processes, pa.string())
        return concatenate(processes.take(self.trace.process[rows]), ":", self.trace.seq[rows])


def diagram(
    name: str,
    summary: str,
    endings: tuple[str, ...],
    kind: FileKind,
    draw: Callable[[Window, Path], tuple[str, ...]],
    next_step: str,
) -> Export:
    """Returns an export that draws a whole run or a window of it."""

    def write(trace: Trace, path: Path, rows: Rows | None = None) -> tuple[str, ...]:
        window = Window(trace, rows)
        return (*draw(window, path), *window.left_out)

    return Export(name, summary, endings, write, kind=kind, window=write, next_step=next_step)
