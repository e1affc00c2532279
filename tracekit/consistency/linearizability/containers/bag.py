"""Bags into which no element goes twice: each element is judged alone, but for answers that the bag was empty."""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from tracekit.consistency.cells import Cells
from tracekit.consistency.findings import Broken, Findings
from tracekit.consistency.linearizability.containers.elements import Elements, never_empty


def with_receipts(cells: Cells) -> Cells:
    """What was received goes out when it is acknowledged, and may be received again until then."""
    calls = cells.calls
    if "ack" not in calls.functions:
        return cells
    acks = calls.function == calls.functions.index("ack")
    functions = tuple("dequeue" if f == "ack" else f for f in calls.functions)
    answered = np.where(acks, calls.given, calls.answered)
    return replace(cells, actions=replace(cells.actions, calls=replace(calls, functions=functions, answered=answered)))


def decide(elements: Elements, scale: int = 1) -> Findings:
    """Judges every key. O(n log n)."""
    calls, leave, broken = elements.cells.calls, elements.leave.copy(), dict[int, Broken]()
    if "receive" in calls.functions:  # what somebody has received, others do not find
        received = np.flatnonzero((calls.function == calls.functions.index("receive")) & (elements.seen >= 0))
        of = elements.seen[received]
        np.minimum.at(leave[:, 0], of, np.maximum(elements.line.start[received], elements.enter[of, 0]))
    never_empty(replace(elements, leave=leave), broken)
    return Findings(broken)
