"""A view of a trace in file order, for checks that scan all of a long recording without sorting."""

from collections.abc import Iterable, Mapping
from functools import cached_property
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Int64
from tracekit.base.statements import Statement
from tracekit.checks.rules import witness
from tracekit.execution import Execution, transient
from tracekit.results import Violation

Codes = NDArray[np.int32]
"""Process codes, which are indices into `Trace.processes`."""


@transient
class RowView:
    """A family's view of a trace in which an event's position is its row.

    For program order, use `Timeline`.
    """

    def __init__(self, execution: Execution) -> None:
        self.execution = execution
        self.trace = execution.trace
        self.messages = execution.messages

    @cached_property
    def peer(self) -> Codes:
        """The process at the other end of each message.

        It is -1 if it is not recorded, and -2 if it is not in the trace.
        """
        column = self.trace.get("peer")
        unknown = np.broadcast_to(np.int32(-1), len(self.trace))  # A view that takes no memory.
        return unknown if column is None else self.trace.process_codes(column)

    def rows_at(self, at: Int64) -> Int64:
        """The trace's rows at some positions, which are the same."""
        return at

    def event(self, at: int) -> str:
        """The event's public name: ``n1:40``."""
        return self.trace.event(int(at))

    def process(self, at: int) -> str:
        """The name of the process at which an event happened."""
        return self.trace.processes[int(self.trace.process[at])]

    def unreadable(self, *needs: str) -> tuple[Statement, ...]:
        """Why the values of these fields cannot be used. A family overrides this."""
        return ()

    def text(self, row: int) -> str:
        """What an event did, in a few words. A family may add what matters to it."""
        return self.execution.text(row)

    def violation(
        self, anomaly: str, summary: str, events: Iterable[int], facts: Mapping[str, Any]
    ) -> Violation:
        """Builds a violation from the rows of its events. The rule was broken at the last one."""
        shown = [(row, self.text(row)) for row in events if row >= 0]
        return witness.violation(self.execution, anomaly, summary, shown, facts=facts)
