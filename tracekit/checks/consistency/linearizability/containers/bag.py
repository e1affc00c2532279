"""Bags with distinct elements.

Each element is judged alone; only responses that the bag was empty connect them.
"""

from dataclasses import replace

import numpy as np

from tracekit.checks.consistency.findings import Broken, Findings
from tracekit.checks.consistency.linearizability.containers.elements import (
    Elements,
    check_empty_responses,
)
from tracekit.checks.consistency.subhistories import Subhistories


def with_receipts(subhistories: Subhistories) -> Subhistories:
    """Treats an acknowledgment as removing its element, which may be received again until then."""
    calls = subhistories.calls
    if "ack" not in calls.functions:
        return subhistories
    acks = calls.function == calls.functions.index("ack")
    functions = tuple("dequeue" if f == "ack" else f for f in calls.functions)
    answered = np.where(acks, calls.given, calls.answered)
    return replace(
        subhistories,
        actions=replace(
            subhistories.actions, calls=replace(calls, functions=functions, answered=answered)
        ),
    )


def decide(elements: Elements, scale: int = 1) -> Findings:
    """Judges every key. O(n log n)."""
    calls = elements.subhistories.calls
    leave = elements.leave.copy()
    broken: dict[int, Broken] = {}
    # Once an element has been received, other clients need not find it.
    if "receive" in calls.functions:
        received = np.flatnonzero(
            (calls.function == calls.functions.index("receive")) & (elements.seen >= 0)
        )
        element_of = elements.seen[received]
        np.minimum.at(
            leave[:, 0],
            element_of,
            np.maximum(elements.line.start[received], elements.enter[element_of, 0]),
        )
    check_empty_responses(replace(elements, leave=leave), broken)
    return Findings(broken)
