"""Keeps each process's logical clocks and turns its events into rows of a trace.

The clocks belong to the recorder and not to the process, so a crash does not reset them.
"""

from array import array
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.trace.builder import TraceBuilder
from tracekit.trace.columns import AnyColumn, Column, ListColumn, from_values
from tracekit.trace.damage.nil import spell_out_nil
from tracekit.trace.run import Run
from tracekit.trace.schema import CAUSE, KINDS, NEMESIS, Kind
from tracekit.trace.trace import Trace
from tracekit.vocabulary import find_vocabulary

LOGICAL_CLOCKS = ("lamport", "vclock")
NO_CAUSE = -1


class Clocks:
    """A process's Lamport clock (Lamport 1978) and vector clock (Fidge 1988, Mattern 1989).

    The first event is 1.
    """

    __slots__ = ("index", "lamport", "vector")

    def __init__(self, index: int) -> None:
        self.index = index
        self.lamport = 0
        self.vector = [0] * (index + 1)

    @property
    def seq(self) -> int:
        """The seq of the process's latest event."""
        return self.vector[self.index] - 1

    def tick(self) -> None:
        """Advances both clocks for an event."""
        self.lamport += 1
        self.vector[self.index] += 1

    def merge(self, lamport: int, vector: Sequence[int]) -> None:
        """Merges the clocks of a received message. The receive event must still call `tick`."""
        if lamport > self.lamport:
            self.lamport = lamport
        own = self.vector
        if len(own) < len(vector):  # processes that joined later: missing entries are zeros
            own.extend([0] * (len(vector) - len(own)))
        # max() would take twice as long, and this is the inner loop
        merged = [a if a > b else b for a, b in zip(own, vector, strict=False)]  # noqa: FURB136
        self.vector = merged + own[len(vector) :]


class StringColumn:
    """A dictionary-encoded column of strings, with codes in order of first appearance."""

    def __init__(self) -> None:
        self.codes: dict[str, int] = {}
        self.rows = array("i")

    def add(self, text: str | None) -> None:
        """Appends the next row's string."""
        self.rows.append(-1 if text is None else self.codes.setdefault(text, len(self.codes)))

    def column(self) -> Column:
        """The finished column."""
        values = np.array(self.rows, np.int32)
        texts = from_values(list(self.codes))
        assert isinstance(texts, Column)
        return Column(values, None if (values >= 0).all() else values >= 0, texts.texts)


class Recording:
    """The rows of one run.

    Fields that every row has go into one array per column, which takes a third of the memory of a
    builder's lists. The protocol's sparse fields go into the builder.
    """

    has_messages = True

    def __init__(self) -> None:
        self.builder = TraceBuilder()
        self.processes: list[str] = []
        self.process = StringColumn()
        self.name = StringColumn()
        self.kind = array("i")
        self.time_ns = array("q")
        self.true_time_ns = array("q")
        self.lamport = array("q")
        self.cause = array("q")
        self.vclock = array("q")
        self.components = array("q")

    def join(self, process: str) -> Clocks:
        """Registers a process, and gives it the next component of the vector clocks."""
        self.processes.append(process)
        return Clocks(len(self.processes) - 1)

    def event(
        self,
        process: str,
        clocks: Clocks,
        kind: str,
        name: str | None,
        time_ns: int,
        true_time_ns: int,
        fields: Mapping[str, Any],
        cause: int = NO_CAUSE,
    ) -> None:
        """Records one event of a process, and ticks its clocks.

        cause: the seq of the process's event that led to this one.
        """
        clocks.tick()
        self._row(process, kind, name, true_time_ns, fields)
        self.time_ns.append(time_ns)
        self.lamport.append(clocks.lamport)
        self.cause.append(cause)
        self.vclock.extend(clocks.vector)
        self.components.append(len(clocks.vector))

    def fault(self, name: str, true_time_ns: int, fields: Mapping[str, Any]) -> None:
        """Records a fault. Faults are outside all logical clocks."""
        self._row(NEMESIS, "fault", name, true_time_ns, fields)
        self.time_ns.append(0)
        self.lamport.append(0)
        self.cause.append(NO_CAUSE)
        self.components.append(0)

    def _row(
        self,
        process: str,
        kind: str,
        name: str | None,
        true_time_ns: int,
        fields: Mapping[str, Any],
    ) -> None:
        self.builder.add(fields)
        self.process.add(process)
        self.kind.append(KINDS[kind])
        self.name.add(name)
        self.true_time_ns.append(true_time_ns)

    def __len__(self) -> int:
        return len(self.builder)

    def trace(self, run: Run) -> Trace:
        """Builds the trace from the rows and the run's declarations."""
        self.builder.processes = tuple(self.processes)
        self.builder.run = run
        kinds = np.array(self.kind, np.int32)
        labels = from_values([kind.label for kind in Kind])
        assert isinstance(labels, Column)
        events = None if not (kinds == Kind.FAULT).any() else kinds != Kind.FAULT
        offsets = np.zeros(len(self) + 1, np.int64)
        np.cumsum(_int64(self.components), out=offsets[1:])
        columns: dict[str, AnyColumn] = {
            "process": self.process.column(),
            "kind": Column(kinds, None, labels.texts),
            "name": self.name.column(),
            "time_ns": Column(_int64(self.time_ns), events),
            "true_time_ns": Column(_int64(self.true_time_ns)),
            "lamport": Column(_int64(self.lamport), events),
            "vclock": ListColumn(offsets, Column(_int64(self.vclock)), events),
        }
        causes = _int64(self.cause)
        if (causes != NO_CAUSE).any():
            columns[CAUSE] = Column(np.maximum(causes, 0), causes != NO_CAUSE)
        if (kinds == Kind.INVOKE).any():
            # The value column must exist even if every operation is a read that returned nothing.
            columns["value"] = Column(np.zeros(len(self), np.int64), np.zeros(len(self), np.bool_))
        return spell_out_nil(self.builder.build(at="simulator", columns=columns))


class History(Recording):
    """Keeps only the calls, the faults and the events that checks know, which is much faster."""

    has_messages = False

    def event(
        self,
        process: str,
        clocks: Clocks,
        kind: str,
        name: str | None,
        time_ns: int,
        true_time_ns: int,
        fields: Mapping[str, Any],
        cause: int = NO_CAUSE,
    ) -> None:
        if kind != "internal" or find_vocabulary((name or "").partition(".")[0]):
            super().event(process, clocks, kind, name, time_ns, true_time_ns, fields)

    def trace(self, run: Run) -> Trace:
        """Leaves out the logical clocks, which have missed the messages."""
        trace = super().trace(run)
        kept = {name: one for name, one in trace.columns.items() if name not in LOGICAL_CLOCKS}
        return replace(trace, columns=kept)


def _int64(values: array[int]) -> NDArray[np.int64]:
    return np.array(values, np.int64)
