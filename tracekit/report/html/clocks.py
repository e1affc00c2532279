"""Chooses the logical clock whose values the lanes show, for ``static/clocks.js``."""

from collections.abc import Sequence
from typing import Any

from tracekit.report.html.packing import shorten
from tracekit.results import CheckResult, Verdict
from tracekit.trace.trace import Trace

VECTOR = "clock.vector"
CLOCKS = {
    "clock.lamport": ("Lamport clocks", ("lamport",)),
    VECTOR: ("vector clocks", ("vclock",)),
    "clock.hybrid": ("hybrid clocks (ns, counter)", ("hlc.physical_ns", "hlc.logical")),
}
"""By check, the name of its clock and the fields that make up a value."""
ABOUT_ORDER = ("clock.", "channel.")
MAX_COMPONENTS = 5
"""A longer vector would span several events."""


def describe_clock(check: str, trace: Trace) -> dict[str, Any] | None:
    """Returns the clock that a check is about, if the run records it."""
    if check not in CLOCKS:
        return None
    caption, fields = CLOCKS[check]
    if fields[0] not in trace:
        return None
    components = trace.components if check == VECTOR else 0
    is_abridged = components > MAX_COMPONENTS
    if is_abridged:
        caption = "each process's own component of its vector clock"
    elif components:
        caption += f" [{shorten(', '.join(trace.processes[:components]), 200)}]"
    return {
        "caption": caption,
        "fields": list(fields),
        "components": components,
        "abridged": is_abridged,
    }


def choose_clock(checks: Sequence[CheckResult], trace: Trace) -> dict[str, Any] | None:
    """Returns a run's vector clock if it is short. Other clocks matter only in a run about order."""
    vector = describe_clock(VECTOR, trace)
    if vector and not vector["abridged"]:
        return vector
    required = [
        one.check for one in checks if one.required and one.verdict is not Verdict.NOT_APPLICABLE
    ]
    if not all(name.startswith(ABOUT_ORDER) for name in required):
        return None
    required_first = sorted(CLOCKS, key=lambda name: name not in required)
    clocks = (describe_clock(name, trace) for name in required_first)
    return next(filter(None, clocks), None)
