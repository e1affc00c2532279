"""The result that Python programs get: what the analysis found, and the ways to display it.

The reports are imported on first use, because most results are only asserted.
"""

import os
from dataclasses import dataclass
from typing import Any

lazy import networkx as nx
lazy import pandas as pd
lazy from plotly.graph_objects import Figure

from tracekit.analysis.result import RunResult
from tracekit.base.ci_commands import defuse
lazy from tracekit.order.cuts import Cut
lazy from tracekit.report.figures import frames, subjects
lazy from tracekit.report.figures.diagram import Diagram
lazy from tracekit.report.figures.linearization import linearization_frame
lazy from tracekit.report.figures.paths import path_frame
lazy from tracekit.report.figures.scene import choose_scene
lazy from tracekit.report.figures.subjects import find_snapshot, whole_run
lazy from tracekit.report.html import write_report
lazy from tracekit.report.html.charts import charts_by_name
lazy from tracekit.report.notebook import data_frame, summary
lazy from tracekit.report.terminal import headline, outline, render
lazy from tracekit.results import Violation


@dataclass(frozen=True, repr=False)
class Result(RunResult):
    """The outcome of one analysis of one trace."""

    def raise_for_violation(self) -> None:
        """Raises `CheckFailed`, with the terminal's text, unless the run holds.

        Unknown is never a pass.
        """
        __tracebackhide__ = True
        if not self:
            raise CheckFailed(f"{headline(self)}\n\n{self}", self)

    def to_pandas(self) -> pd.DataFrame:
        """A row per check, by name: verdict, required, violations, examined, summary, seconds."""
        return data_frame(self)

    def events(self, which: Any = None) -> pd.DataFrame:
        """The events as a frame that is indexed by their names, such as ``n1:41``.

        Unlike in `Trace.to_pandas`, ``value`` holds numbers, strings and lists instead of JSON. It
        is None for a recorded null, and missing if the event has no value.

        which: the names or rows of some events, such as ``order.past("n1:41")``. Default: all.
        """
        return frames.events_frame(frames.trace_to_copy(self), which)

    def witness(self, violation: Violation | int | None = None) -> pd.DataFrame:
        """A violation's witness as a frame, indexed like `events`. It is empty if there is none.

        The columns ``step``, ``text``, ``link`` and ``culprit`` come before the events' own.

        violation: a violation, or its position in `violations`. Default: the first.
        """
        chosen = subjects.find_violation(self, violation)
        return frames.witness_frame(subjects.drawn_run(self).trace, chosen)

    def state(self, at: int | str | Cut) -> pd.DataFrame:
        """Every process's state after an event, as ``tracekit show --at`` prints it, or at a cut.

        Each process has a row. The columns are grouped by table: ``state["Raft"]["term"]``. A value
        that is not known is missing, and ``attrs["caveats"]`` says how the processes were lined
        up. A table has at most the 100 processes and the 100 keys that changed last.
        """
        return frames.state_frame(subjects.whole_run(self), at)

    def snapshot(self, id: int | str | None = None) -> Cut:
        """The cut of the first snapshot with this ``snapshot.id``, or of the run's first snapshot.

        A marker that makes a process record its state is outside the cut.

        Raises TracekitError TK320 if the run does not show when each process recorded its state.
        """
        return find_snapshot(self, id).to_cut(self.require_execution())

    def linearization(self, key: int | str | None = None) -> pd.DataFrame:
        """One order of a key's operations that explains every response, as a frame.

        It is computed now, and replayed through the model and against the calls' times. Each row is
        a call that takes effect, indexed by its first event. The columns are ``client``, ``f``,
        ``argument``, ``result``, ``outcome``, ``start``, ``point``, ``end``, and ``state``, a string
        that describes the object after the call. The times are those of the column
        ``attrs["clock"]``. A point is later than its end only within the clocks' skew.

        key: may be left out if there is only one.

        Raises TracekitError TK320 if the key has no such order, or none is found within the budget.
        """
        return linearization_frame(self, key)

    def critical_path(self, call: int | str = "slowest") -> pd.DataFrame:
        """The steps that led from a call's invoke to its response, as ``show --path`` lists them.

        Each row leads from the event ``since`` to the event in its index. ``kind`` is ``message``,
        ``process``, ``timer``, ``wait`` or ``unknown``. ``took_ns`` adds up to the call's latency,
        and is ``estimated`` where only a round trip can be measured. ``call`` is the call that the
        step works for, which may be another one or none after a wait. ``inferred`` marks steps
        whose cause is not recorded. The other columns are ``process`` and ``text``.

        call: the name or the row of one of the call's events.

        Raises TracekitError TK310 if there is no such call, or it has no response.
        """
        return path_frame(whole_run(self), call)

    def plot(
        self,
        violation: Violation | int | None = None,
        *,
        around: int | str | None = None,
        where: Any = None,
        cut: Cut | int | str | None = None,
        to_scale: bool = False,
    ) -> Figure:
        """The space-time diagram as a Plotly figure: of the first violation, or else of the run.

        Calls, terms and clocks are labeled where they fit, and hovering over an event shows more.
        Each point names its event in ``customdata``.

        Parameters
        ----------
        violation: a violation, or its position in `violations`. Its steps are numbered.
        around: draw this event, the 20 on each side, and the other ends of their messages.
        where: draw just these events: a condition as for ``tracekit show --where``, a list of names
            or rows, or a part or a mask of the frame `events`.
        cut: a `Cut`, or the id of a snapshot. Default: the violation's snapshot, or the first one.
        to_scale: place the events by their times, instead of evenly in causal order.

        Raises
        ------
        TracekitError: TK241 for more than 2,000 events, and TK242 for none; TK310 for an unknown
            event; TK320 for another wrong argument.
        """
        scene = choose_scene(self, violation, around=around, where=where, cut=cut)
        return Diagram(scene, to_scale=to_scale).draw()

    def to_networkx(self, *, guesses: bool = False) -> nx.DiGraph:
        """The happens-before graph of the named events. See `HappensBefore.to_networkx`."""
        return whole_run(self).happens_before.to_networkx(guesses=guesses)

    def charts(self) -> dict[str, Figure]:
        """The report's charts for which the run has data, as Plotly figures.

        Their names are ``latency``, ``staleness``, ``messages``, ``progress``, ``offsets`` and
        ``drift``.
        """
        charts = charts_by_name(whole_run(self))
        for chart in charts.values():
            # The report's page sets its own margins, and Plotly's leave little room.
            chart.update_layout(margin={"t": 50, "b": 40}, yaxis_automargin=True)
        return charts

    def write_html(self, path: str | os.PathLike[str], *, lines: str = "used") -> None:
        """Writes the interactive report, one file that needs no network.

        Raises TracekitError TK109 if it cannot, and TK305 if the file exists and is not HTML.

        lines: which original lines to list, as with ``--report-lines``: ``used``, ``all`` or
            ``none``.
        """
        write_report(self, self.require_execution(), path, lines=lines)

    def __str__(self) -> str:
        return defuse(render(self, accept="accept=True"))

    def __repr__(self) -> str:
        return outline(self)

    def _repr_html_(self) -> str:
        return summary(self)


class CheckFailed(AssertionError):
    """The caller asserted that a run holds, but it is violated or unknown.

    `result` has the findings.
    """

    __module__ = "tracekit"

    def __init__(self, explanation: str, result: Result | None = None) -> None:
        super().__init__(defuse(explanation))  # A test runner prints it.
        self.result = result
