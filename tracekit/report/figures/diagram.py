"""Draws a space-time diagram with Plotly: a lane for each process, and an arrow for each message.

Every string from the trace goes through `label`, because Plotly interprets some markup.
"""

from collections.abc import Iterator
from typing import Any

import numpy as np
from plotly.graph_objects import Figure

from tracekit.base.arrays import Rows, isin, unique
from tracekit.base.words import count, duration, shorten, wrapped
from tracekit.errors import TracekitError
from tracekit.inputs.read.descriptions.linking.names import in_natural_order
from tracekit.order.faults.episodes import FAULTS
from tracekit.report.figures import labels
from tracekit.report.figures.scene import AROUND, READABLE, Scene, find_crossings
from tracekit.report.figures.subjects import find_culprit
from tracekit.report.finding import sentences
from tracekit.report.html.charts import SECONDS, label
from tracekit.report.sketch import BLUE, RED
from tracekit.report.times import Times
from tracekit.results import Step

GRAY = "#98a1ad"
DARK = "#3d4651"
PURPLE = "#8250c4"
ORANGE = "#c76a12"
GREEN = "#17805c"
LANE_HEIGHT = 56
LINE_HEIGHT = 17
"""Pixels for each line of the title and the caption."""
LINE_LENGTH = 90
HOVER_LENGTH = 50
MAX_CAPTIONS = 16
MAX_COMPONENTS = 12
"""The most components of a vector clock that hovering shows."""

Layer = dict[str, Any]
"""What Plotly calls a trace."""


class Diagram:
    """The figure of a scene.

    Attributes
    ----------
    lanes: the height of each process that has an event in the scene.
    x, y: by row, where each event is drawn.
    steps: the steps of the violation that are in the scene, with their rows, by their numbers.
    focus: the rows that the figure is about, with a rank. The highest gets its label first.
    """

    def __init__(self, scene: Scene, *, to_scale: bool) -> None:
        self.scene = scene
        self.execution = execution = scene.execution
        self.trace = trace = scene.execution.trace
        self.order = scene.execution.happens_before
        self.times = scene.execution.derive(Times)
        self.to_scale = to_scale

        rows = scene.rows.tolist()
        processes = [trace.processes[code] for code in unique(trace.process[scene.rows])]
        self.lanes = {name: lane for lane, name in enumerate(in_natural_order(processes))}
        self.x = dict(zip(rows, self._place_events(), strict=True))
        self.y = {row: self.lanes[trace.processes[trace.process[row]]] for row in rows}
        self.left_margin = max(60, 20 + max(map(labels.measure, self.lanes)))
        first, last = min(self.x.values()), max(self.x.values())
        padding = (last - first or 1) * max(0.04, 0.6 / len(rows))
        self.range = first - padding, last + padding

        self.story = scene.violation.story if scene.violation else ()
        self.steps: dict[int, tuple[int, Step]] = {}
        for number, step in enumerate(self.story, 1):
            row = trace.find(step.event)
            if row is not None and row in self.x:
                self.steps[number] = row, step
        ranks = {row: 1 + self._is_blamed(step) for row, step in self.steps.values()}
        self.focus = ranks if scene.center is None else ranks | {scene.center: 3}

        self.names = [*labels.name_terms(execution, rows), *labels.name_calls(execution, rows)]
        is_crowded = len(rows) > (AROUND if self.names else READABLE)
        timed = [row for row in rows if row in self.focus or not is_crowded]
        self.clocks = list(labels.name_clocks(trace, scene.clock, timed)) if scene.clock else []

    def draw(self) -> Figure:
        """Returns the figure. Later layers cover earlier ones."""
        *witness_arrows, witness = self._draw_witness()
        layers = [
            self._draw_calls(),
            *self._draw_messages(),
            self._draw_cut(),
            *self._draw_events(),
            *witness_arrows,
            self._draw_labels(),
            witness,
        ]
        return Figure([layer for layer in layers if layer["x"]], self._lay_out())

    def _place_events(self) -> list[float]:
        rows = self.scene.rows
        if not self.to_scale:
            return list(range(len(rows)))
        if self.times.unit != "ns" or not self.times.present[rows].all():
            help = "leave it out to draw the events in causal order"
            raise TracekitError("TK320", "not every event has a time", at="to_scale=", help=help)
        return list(self.times.since(rows) / 1e9)

    def _draw_calls(self) -> Layer:
        calls = self.execution.operations
        bars = self._connect("call", calls.invoke, calls.completion)
        return bars | {"line": {"width": 12, "color": "rgba(47, 111, 183, 0.2)"}}

    def _draw_messages(self) -> Iterator[Layer]:
        edges = self.order.edges()
        name = "message" if self.order.recovered is None else "link from vector clocks"
        names_marker = self.trace.named("snapshot.marker")
        is_marker = names_marker[edges.sources] | names_marker[edges.targets]
        forward, backward = find_crossings(self.execution, self.scene.cut)
        sorts = (
            (name, ~is_marker, GRAY, "solid"),
            ("marker", is_marker, GREEN, "4px,2px"),
            ("in flight", forward & ~is_marker, PURPLE, "solid"),
            ("sent after the cut", backward, RED, "solid"),
        )
        for name, chosen, color, dash in sorts:
            lines = self._connect(name, edges.sources[chosen], edges.targets[chosen])
            yield _as_arrows(lines, color, dash)
        guesses = self.order.guesses
        guessed = self._connect("guessed message", guesses.sources, guesses.targets)
        yield _as_arrows(guessed, GRAY, "dash")

    def _connect(self, name: str, starts: Rows, ends: Rows) -> Layer:
        """Returns a line for each pair of rows that are both in the scene."""
        is_shown = isin(starts, self.scene.rows) & isin(ends, self.scene.rows)
        x: list[float | None] = []
        y: list[float | None] = []
        for start, end in zip(starts[is_shown].tolist(), ends[is_shown].tolist(), strict=True):
            x += [self.x[start], self.x[end], None]
            y += [self.y[start], self.y[end], None]
        return {"name": name, "x": x, "y": y, "mode": "lines", "hoverinfo": "skip"}

    def _draw_cut(self) -> Layer:
        """Crosses each lane between the last event inside the cut and the first one outside."""
        width = max(self.x.values()) - min(self.x.values())
        gap = (width / len(self.x) or 1) / 2
        position = self.execution.program_order.index
        x: list[float | None] = []
        y: list[float | None] = []
        for process, lane in self.lanes.items():
            if process not in self.scene.cut:
                if x:  # The cut says nothing about this lane, so the line must not cross it.
                    x.append(None)
                    y.append(None)
                continue
            own = [row for row in self.x if self.y[row] == lane]
            inside = [self.x[row] for row in own if position[row] < self.scene.cut[process]]
            outside = [self.x[row] for row in own[len(inside) :]]
            crossing = outside[0] - gap if outside else inside[-1] + gap
            if inside and outside:
                crossing = max(crossing, (inside[-1] + outside[0]) / 2)
            x += [crossing, crossing]
            y += [lane - 0.25, lane + 0.25]
        name = label(self.scene.cut_name, 40)
        line = {"color": PURPLE, "width": 3, "dash": "6px,3px"}
        return {"name": name, "x": x, "y": y, "mode": "lines", "line": line, "hoverinfo": "skip"}

    def _draw_events(self) -> Iterator[Layer]:
        rows = self.scene.rows
        is_fault = self.trace.is_kind(*FAULTS)[rows]
        yield self._mark("event", rows[~is_fault].tolist(), color=DARK, size=6)
        faults = rows[is_fault].tolist()
        yield self._mark("fault or restart", faults, color=ORANGE, size=10, symbol="x")
        if self.scene.center is not None:
            name = label(self.trace.event(self.scene.center), 40)
            ring = {"symbol": "circle-open", "size": 26, "line": {"width": 3}}
            yield self._mark(name, [self.scene.center], color=ORANGE, **ring)

    def _draw_witness(self) -> Iterator[Layer]:
        messages = []
        links = []
        numbers: dict[int, list[str]] = {}
        for number, (row, step) in self.steps.items():
            numbers.setdefault(row, []).append(str(number))
            ends = [self.trace.find(name) for name in step.message or ()]
            if ends and None not in ends:
                messages.append(ends)
            elif step.after in self.steps:
                earlier, _ = self.steps[step.after]
                if self.y[earlier] != self.y[row]:
                    links.append([earlier, row])
        sorts = (("witness message", messages, "solid"), ("witness link", links, "dot"))
        for name, pairs, dash in sorts:
            starts, targets = np.array(pairs, np.int64).reshape(-1, 2).T
            arrows = _as_arrows(self._connect(name, starts, targets), BLUE, dash, is_bold=True)
            yield arrows | {"showlegend": False}

        blamed = {row for row, step in self.steps.values() if self._is_blamed(step)}
        colors = [RED if row in blamed else BLUE for row in numbers]
        yield self._mark("witness", list(numbers), color=colors, size=19) | {
            "mode": "markers+text",
            "text": [",".join(own) for own in numbers.values()],
            "textfont": {"color": "white", "size": 11},
            "showlegend": False,
        }

    def _draw_labels(self) -> Layer:
        """Labels the focus first, then the leaders, and then whatever else has room."""

        def rank(candidate: labels.Label) -> tuple[int, bool]:
            text, rows = candidate
            return max(self.focus.get(row, 0) for row in rows), text.startswith("leads ")

        is_taken = np.zeros((len(self.lanes), 2, labels.WIDTH), np.bool_)
        layer: Layer = {"x": [], "y": [], "text": [], "textposition": []}
        for text, rows in sorted(self.names + self.clocks, key=rank, reverse=True):
            x = (self.x[rows[0]] + self.x[rows[-1]]) / 2
            lane = self.y[rows[0]]
            pixel = int(np.interp(x, self.range, (self.left_margin, labels.WIDTH - 20)))
            if position := labels.find_room(is_taken[lane], pixel, text):
                offset = -8 if position.startswith("top") else 8
                layer["x"].append(x)
                layer["y"].append(lane + offset / LANE_HEIGHT)
                layer["text"].append(label(text, labels.MAX_LENGTH))
                layer["textposition"].append(position)
        stem = {"symbol": "line-ns", "size": 4, "line": {"width": 1, "color": DARK}}
        style = {"mode": "markers+text", "marker": stem, "textfont": labels.FONT}
        return (
            layer
            | style
            | {"name": "label", "showlegend": False, "hoverinfo": "skip", "cliponaxis": False}
        )

    def _is_blamed(self, step: Step) -> bool:
        return step.rival or step.event == find_culprit(self.scene.violation)

    def _mark(self, name: str, rows: list[int], **marker: Any) -> Layer:
        return {
            "name": name,
            "x": [self.x[row] for row in rows],
            "y": [self.y[row] for row in rows],
            "mode": "markers",
            "marker": marker,
            "customdata": [self.trace.event(row) for row in rows],
            "hovertext": [_paragraphs(*self._describe(row), length=HOVER_LENGTH) for row in rows],
            "hoverinfo": "text",
        }

    def _describe(self, row: int) -> Iterator[str]:
        """Yields the lines that hovering over an event shows."""
        yield f"{self.trace.event(row)}  {self.execution.text(row)}"
        fields = self.trace.fields(row)
        if self.times.unit == "ns" and (time := self.times.at(row)) is not None:
            yield f"time: {duration(time)}"
        if "lamport" in fields:
            yield f"Lamport clock: {fields['lamport']}"
        if "vclock" in fields:
            yield f"vector clock: {self._describe_vector(fields['vclock'])}"
        if "hlc.physical_ns" in fields:
            yield f"hybrid clock: {fields['hlc.physical_ns']} ns, {fields.get('hlc.logical', '?')}"
        knows_past = len(self.order.receives) > 0 and self.scene.total == len(self.trace)
        if knows_past and "lamport" not in fields and (lamport := self.order.lamport(row)):
            yield f"Lamport clock (computed): {lamport}"
        if source := self.trace.source(row):
            yield source

    def _describe_vector(self, vector: list[int]) -> str:
        components = zip(self.trace.processes, vector, strict=False)
        known = [f"{process}={number}" for process, number in components if number]
        if len(known) > MAX_COMPONENTS:
            known[MAX_COMPONENTS:] = [f"and {len(known) - MAX_COMPONENTS:,} more"]
        return ", ".join(known) or "all zero"

    def _write_caption(self) -> str:
        lines = []
        for number, step in enumerate(self.story, 1):
            absence = "" if number in self.steps else "  [not drawn]"
            tie = f"  ({step.tie})" if step.tie else ""
            line = _paragraphs(f"{number}.  {step.event}  {step.text}{tie}{absence}")
            color = RED if self._is_blamed(step) else DARK
            lines.append(f'<span style="color:{color}">{line}</span>')
        if len(lines) > MAX_CAPTIONS:
            lines[MAX_CAPTIONS - 2 : -1] = ["… result.witness() lists every step"]
        return "<br>".join(lines)

    def _lay_out(self) -> dict[str, Any]:
        violation = self.scene.violation
        title = _paragraphs(sentences(violation.summary)[0]) if violation and self.steps else ""
        caption = self._write_caption() if self.steps else ""
        top = 60 + _height(title)
        bottom = 64 + _height(caption)
        text = {"xref": "paper", "yref": "paper", "x": 0, "align": "left", "showarrow": False}
        above = {"y": 1, "yanchor": "bottom", "yshift": 48, "font": {"size": 13}}
        below = {"y": 0, "yanchor": "top", "yshift": -56}
        return {
            "template": "none",
            "height": top + LANE_HEIGHT * len(self.lanes) + bottom,
            "margin": {"t": top, "b": bottom, "l": self.left_margin, "r": 20},
            "annotations": [text | above | {"text": title}, text | below | {"text": caption}],
            "legend": {"orientation": "h", "x": 0, "y": 1, "yanchor": "bottom"},
            "hoverlabel": {"align": "left"},
            "xaxis": self._describe_axis()
            | {"showgrid": False, "zeroline": False, "range": self.range},
            "yaxis": {
                "tickvals": list(self.lanes.values()),
                "ticktext": [label(name, 32) for name in self.lanes],
                "tickfont": labels.FONT,
                "range": [len(self.lanes) - 0.5, -0.5],
                "gridcolor": "#d5d9df",
                "zeroline": False,
                "automargin": True,
                "ticklabelstandoff": 8,
            },
        }

    def _describe_axis(self) -> dict[str, Any]:
        events = count(self.scene.total, "event")
        if len(self.x) < self.scene.total:
            events = f"{len(self.x):,} of {events}"
        clock = self.scene.clock
        clocks = f"; {label(clock['caption'], 56)}" if clock and self.clocks else ""
        title = {"font": {"size": 12}, "standoff": 8}
        if self.to_scale:
            return SECONDS | {"title": title | {"text": f"{events}, by {self.times.label}{clocks}"}}
        title["text"] = f"{events}, not to scale{clocks}"
        return {"title": title, "showticklabels": False}


def _as_arrows(lines: Layer, color: str, dash: str = "solid", *, is_bold: bool = False) -> Layer:
    """Puts a head on each line, which has three points: its start, its end and a gap."""
    head = {
        "symbol": "arrow",
        "angleref": "previous",
        "size": [0, 12 if is_bold else 9, 0] * (len(lines["x"]) // 3),
        "standoff": 9 if is_bold else 3,
        "opacity": 1,
        "line": {"width": 0},
    }
    line = {"color": color, "dash": dash, "width": 2 if is_bold else 1}
    return lines | {"mode": "lines+markers", "line": line, "marker": head}


def _paragraphs(*texts: str, length: int = LINE_LENGTH) -> str:
    """Wraps and escapes texts, each of which starts a line."""
    lines = [line for text in texts for line in wrapped(shorten(text, 400), length)]
    return "<br>".join(label(line, 2 * LINE_LENGTH) for line in lines)


def _height(text: str) -> int:
    return LINE_HEIGHT * (text.count("<br>") + 1) if text else 0
