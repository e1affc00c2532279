"""A stall as the page presents it. It stands in for the result of ``--check progress``."""

from dataclasses import asdict
from typing import Any

from tracekit.analysis.stall import Quote, Stall, State
from tracekit.base.immutable import immutable_value
from tracekit.report.finding import sentences
from tracekit.report.stall import LABELS, group_quotes
from tracekit.results import Step


@immutable_value
class StallArticle:
    """The content of ``static/stall.html``.

    id: its anchor in the page.
    """

    id: str
    stall: Stall

    @property
    def label(self) -> str:
        """How sure the finding is, worded as in the terminal."""
        return LABELS[self.stall.state]

    @property
    def is_warning(self) -> bool:
        """Whether it is more than a remark."""
        return self.stall.state is not State.NOTED

    @property
    def sentences(self) -> tuple[str, str]:
        """The sentence that says what happened, and the rest."""
        return sentences(self.stall.summary)

    @property
    def steps(self) -> list[tuple[Step, str]]:
        """The notes, and the event where progress stopped, which has the role ``stop``."""
        stall = self.stall
        steps = [Step(note.event or "", note.text, note.source) for note in stall.notes]
        stop = next((step for step in steps if step.event == stall.event), None)
        if stall.event and stop is None:
            if stall.kind == "panic":  # Its source is the error's line, which may have no event.
                stop = Step(stall.event, "This is the last event up to the error.")
            else:
                stop = Step(stall.event, "The wait begins here.", stall.source)
            steps.append(stop)
        return [(step, "stop" if step is stop else "") for step in steps]

    @property
    def quotes(self) -> list[tuple[str, list[Quote]]]:
        """The quoted lines, under their headings."""
        return group_quotes(self.stall)

    @property
    def picture(self) -> dict[str, Any] | None:
        """The data for ``static/families/stall.js``, if there is anything to draw."""
        chart = self.stall.chart
        if chart is None or not any(curve.at for curve in chart.curves):
            return None
        return {"picture": "stall", **asdict(chart)}
