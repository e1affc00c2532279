"""A trace as its file has it: for checks of every event of long recordings, which gather nothing into program order."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from functools import cached_property
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.execution import Execution
from tracekit.results import Violation
from tracekit.rules import witness

Codes = NDArray[np.int32]
"""Processes, as places in `Trace.processes`."""


class Rows:
    """What a family reads of a trace where the place of an event is its row; else see `Timeline`."""

    def __init__(self, execution: Execution) -> None:
        self.execution, self.trace, self.messages = execution, execution.trace, execution.messages

    @cached_property
    def peer(self) -> Codes:
        """With whom a message was exchanged, as a process; -1 not recorded, -2 a process that is not in the trace."""
        column = self.trace.get("peer")
        nobody = np.broadcast_to(np.int32(-1), len(self.trace))  # takes no memory
        return nobody if column is None else self.trace.process_codes(column)

    def event(self, at: int) -> str:
        """The event's public name: ``n1:40``."""
        return self.trace.event(int(at))

    def process(self, at: int) -> str:
        """The name of the process at which an event happened."""
        return self.trace.processes[int(self.trace.process[at])]

    def unreadable(self, *needs: str) -> tuple[str, ...]:
        """Reasons why values of some fields mean nothing."""
        return ()

    def text(self, row: int) -> str:
        """What an event did, in a few words, with what matters to the family."""
        return self.execution.text(row)

    def violation(self, anomaly: str, summary: str, events: Iterable[int], facts: Mapping[str, Any]) -> Violation:
        """A violation by its events; the rule was broken at the last one."""
        shown = [(row, self.text(row)) for row in events if row >= 0]
        return witness.violation(self.execution, anomaly, summary, shown, facts=facts)
