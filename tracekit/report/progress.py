"""The short phrases about progress that several outputs share."""

from __future__ import annotations

from tracekit.analysis.result import RunResult
from tracekit.analysis.stall import State
from tracekit.report.headline import about_stall

RULE = "The run does not get stuck, and no process dies for good."
"""The summary of ``--check progress``, which is not in the registry."""


def warn_of_stall(result: RunResult) -> str:
    """Says that a run is stuck or may be. It says nothing about a mere remark."""
    if result.stall and result.stall.state is State.SUSPECTED:
        return "the run may be stuck"
    return about_stall(result)
