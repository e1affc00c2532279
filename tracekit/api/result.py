"""The result that Python programs get: what the analysis found, and the ways to display it.

The reports are imported on first use, because most results are only asserted.
"""

from __future__ import annotations

import os
from dataclasses import dataclass
from typing import TYPE_CHECKING

from tracekit.analysis.result import RunResult
from tracekit.base.ci_commands import defuse

if TYPE_CHECKING:
    import pandas as pd


@dataclass(frozen=True, repr=False)
class Result(RunResult):
    """The outcome of one analysis of one trace."""

    def raise_for_violation(self) -> None:
        """Raises `CheckFailed`, with the terminal's text, unless the run holds.

        Unknown is never a pass.
        """
        __tracebackhide__ = True
        if not self:
            from tracekit.report.terminal import headline

            raise CheckFailed(f"{headline(self)}\n\n{self}", self)

    def to_pandas(self) -> pd.DataFrame:
        """A row per check, by name: verdict, required, violations, examined, summary, seconds."""
        from tracekit.report.notebook import data_frame

        return data_frame(self)

    def write_html(self, path: str | os.PathLike[str], *, lines: str = "used") -> None:
        """Writes the interactive report, one file that needs no network.

        Raises TracekitError TK109 if it cannot.

        lines: which original lines to list, as with ``--report-lines``: ``used``, ``all`` or
            ``none``.
        """
        from tracekit.report.html import write_report

        write_report(self, self.require_execution(), path, lines=lines)

    def __str__(self) -> str:
        from tracekit.report.terminal import render

        return defuse(render(self))

    def __repr__(self) -> str:
        from tracekit.report.terminal import outline

        return outline(self)

    def _repr_html_(self) -> str:
        from tracekit.report.notebook import summary

        return summary(self)


class CheckFailed(AssertionError):
    """The caller asserted that a run holds, but it is violated or unknown.

    `result` has the findings.
    """

    __module__ = "tracekit"

    def __init__(self, explanation: str, result: Result | None = None) -> None:
        super().__init__(defuse(explanation))  # A test runner prints it.
        self.result = result
