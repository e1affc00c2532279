"""Displays results in notebooks."""

import html
from typing import TYPE_CHECKING

from tracekit.analysis.blame.ranking import causes_first
from tracekit.analysis.result import RunResult
from tracekit.base.immutable import immutable_value
from tracekit.execution import Execution
from tracekit.report.headline import warn_of_stall
from tracekit.report.measurements import extent
from tracekit.report.sketch import RED, sketch
from tracekit.report.terminal import gist, render
from tracekit.results import Verdict
from tracekit.trace.run import PROGRESS
lazy from tracekit.report.html import render_report

if TYPE_CHECKING:
    import pandas as pd

MARKS = {
    Verdict.HOLDS: ("✓", "#22804a"),
    Verdict.VIOLATED: ("✗", RED),
    Verdict.UNKNOWN: ("?", "#946f00"),
}


@immutable_value
class Page:
    """The interactive report in a notebook. Anywhere else it displays as the terminal output."""

    result: RunResult
    execution: Execution

    def __repr__(self) -> str:
        return render(self.result)

    def _repr_html_(self) -> str:
        page = html.escape(render_report(self.result, self.execution))
        return (
            '<iframe title="tracekit report" sandbox="allow-scripts allow-downloads" '
            f'style="width: 100%; height: 760px; border: 0" srcdoc="{page}"></iframe>'
        )


def summary(result: RunResult) -> str:
    """Renders a result as script-free HTML.

    It has a mark per required check, the first violation's sketch, and the text.
    """
    marks = "".join(
        f'<span title="{html.escape(c.check)}: {c.verdict}" style="display: inline-block; '
        "width: 1.5em; margin: 1px; text-align: center; color: white; "
        f'background: {MARKS[c.verdict][1]}">{MARKS[c.verdict][0]}</span>'
        for c in result.required
        if c.verdict in MARKS
    )
    if warning := warn_of_stall(result):
        marks += f' <b style="color: {MARKS[Verdict.UNKNOWN][1]}">{warning}</b>'
    # A sketch blames its last step, but no event of a stall breaks a rule.
    safety = (check for check in causes_first(result.required) if check.check != PROGRESS)
    first = next((violation for check in safety for violation in check.violations), None)
    picture = sketch(first, result.execution) if first else ""
    return (
        f"<p>{marks}</p>{picture}<pre>{html.escape(render(result))}\n\n"
        "report: tracekit.show(result)</pre>"
    )


def data_frame(result: RunResult) -> pd.DataFrame:
    """See `Result.to_pandas`."""
    import pandas as pd

    rows = [
        (
            c.check,
            str(c.verdict),
            c.required,
            c.violations_total or len(c.violations),
            extent([c]),
            gist(c),
            c.seconds,
        )
        for c in result.checks
    ]
    columns = ["check", "verdict", "required", "violations", "examined", "summary", "seconds"]
    return pd.DataFrame(rows, columns=columns).set_index("check")
