"""Charts of a run as Plotly figures, for the report and for notebooks.

Each point names its event in ``customdata``. Strings from the trace are escaped, because Plotly
interprets some markup.
"""

import html
from collections.abc import Callable
from functools import wraps
from typing import Any

import numpy as np
from numpy.typing import NDArray
lazy import msgspec
lazy from plotly.graph_objects import Figure

from tracekit.base.arrays import Int64, isin, order_by, unique
from tracekit.base.words import count, duration
from tracekit.checks.consistency.session_history import applies
from tracekit.checks.consistency.staleness.measure import staleness_of
from tracekit.execution import Execution
from tracekit.history.operations import Outcome
from tracekit.order.faults.episodes import episodes
from tracekit.order.physical_clocks.drift import Readings
from tracekit.report.html.bands import fault_rows
from tracekit.report.html.packing import visible
from tracekit.report.times import Times
from tracekit.vocabulary import vocabularies

MAX_POINTS = 400
"""Maximum points per color, and steps per line."""
MAX_COLOURS = 8
MAX_PROCESSES = 20
MAX_PAIRS = 30
MAX_BANDS = 100
BAND_COLOURS = ("rgba(120, 120, 130, 0.2)", "rgba(215, 110, 40, 0.16)", "rgba(130, 90, 200, 0.16)")
BAR_HEIGHT = 20
"""Pixels per labeled row of a chart."""
SECONDS = {"tickformat": "~s", "ticksuffix": "s"}
"""The format of an axis in seconds: ``20ms``, ``1.5s``."""


Chart = dict[str, Any]
"""The ``data`` and the ``layout`` of a Plotly figure."""
_Draw = Callable[[Execution], Chart | None]
_CHARTS: list[_Draw] = []


def charts(execution: Execution) -> list[Figure]:
    """All charts for which the run has data."""
    return list(charts_by_name(execution).values())


def charts_by_name(execution: Execution) -> dict[str, Figure]:
    """The same charts, by the names of their functions."""
    return {name: _as_figure(chart) for name, chart in _draw_all(execution).items()}


def charts_as_json(execution: Execution) -> bytes:
    """The same charts as a JSON list, or nothing if there are none.

    It does without Plotly, which takes longer to load than the charts take to compute.
    """
    drawn = list(_draw_all(execution).values())
    return msgspec.json.encode(drawn, enc_hook=_as_builtin) if drawn else b""


def _as_builtin(value: Any) -> Any:
    """Converts what msgspec refuses: NumPy's arrays and numbers, and subclasses of str."""
    return str(value) if isinstance(value, str) else value.tolist()


def _draw_all(execution: Execution) -> dict[str, Chart]:
    return {draw.__name__: chart for draw in _CHARTS if (chart := draw(execution))}


def _chart(draw: _Draw) -> Callable[[Execution], Figure | None]:
    """Adds a chart to the report, and makes its function return a figure."""
    _CHARTS.append(draw)

    @wraps(draw)
    def draw_figure(execution: Execution) -> Figure | None:
        chart = draw(execution)
        return None if chart is None else _as_figure(chart)

    return draw_figure


def _as_figure(chart: Chart) -> Figure:
    return Figure(chart["data"], chart["layout"] | {"template": "none"})


@_chart
def latency(execution: Execution) -> Chart | None:
    """The latency of successful operations in seconds, by start time.

    Of many, the slowest per interval is shown.
    """
    times = execution.derive(Times)
    operations = execution.operations
    begun = operations.invoke
    ended = operations.completion
    known = (
        (operations.outcome == Outcome.OK)
        & (begun >= 0)
        & times.present[begun]
        & times.present[ended]
    )
    if times.unit != "ns" or not known.any():
        return None
    if operations.f is not None:
        f = operations.f.array.astype(np.int64)
    else:
        f = np.zeros(len(begun), np.int64)

    frequency = np.bincount(f[known])
    dots = []
    for code in order_by(-frequency)[:MAX_COLOURS].tolist():
        matching = np.flatnonzero(known & (f == code))
        if len(matching):
            if operations.f is not None:
                name = str(operations.f.at(int(matching[0])))
            else:
                name = "operations"
            latency_ns = times.values[ended[matching]] - times.values[begun[matching]]
            dots.append(_dots(execution, begun[matching], latency_ns / 1e9, name))

    chart = _over_time(
        "Operation latency (log scale)", times, dots, {"hoverformat": ".3~s"} | _log_scale(dots)
    )
    chart["layout"] |= {"shapes": _fault_bands(execution), "showlegend": True}
    return chart


def _log_scale(dots: list[dict[str, Any]]) -> dict[str, Any]:
    """A logarithmic axis with round ticks.

    Latencies of zero are moved to its lower end, where they stay visible.
    """
    heights = np.concatenate([trace["y"] for trace in dots])
    least = float(heights[heights > 0].min(initial=heights.max()) or 1e-9)
    for trace in dots:
        trace["y"] = np.maximum(trace["y"], least / 2)
    steps = (1,) if heights.max() > 300 * least else (1, 2, 5)
    ticks_ns = [step * 10**power for power in range(13) for step in steps]
    low, high = np.log10([least / 2.6, max(heights.max(), least) * 2.6])
    ticks = {
        "tickvals": [ns / 1e9 for ns in ticks_ns],
        "ticktext": [duration(ns) for ns in ticks_ns],
    }
    return {"type": "log", "range": [low, high], **ticks}


def _fault_bands(execution: Execution) -> list[dict[str, Any]]:
    """A band for each of the longest faults, with one color and one legend entry for each sort."""
    times = execution.derive(Times)
    spans = []
    for episode in episodes(execution.trace, execution.derive(fault_rows).tolist()):
        start = times.at(episode.start)
        if start is None:
            continue
        end = times.end - times.origin if episode.end is None else times.at(episode.end)
        if end is not None and start < end:
            spans.append((start, end, episode.state))
    longest_first = sorted(spans, key=lambda span: span[1] - span[0], reverse=True)

    bands: list[dict[str, Any]] = []
    colours: dict[str, str] = {}
    for start, end, state in longest_first[:MAX_BANDS]:
        is_new_state = state not in colours
        if is_new_state:
            colours[state] = BAND_COLOURS[len(colours) % len(BAND_COLOURS)]
        bands.append(
            {
                "type": "rect",
                "x0": start / 1e9,
                "x1": end / 1e9,
                "yref": "paper",
                "y0": 0,
                "y1": 1,
                "layer": "below",
                "fillcolor": colours[state],
                "line": {"width": 0},
                "name": label(state, 24),
                "legendgroup": label(state, 24),
                "showlegend": is_new_state,
            }
        )
    return bands


@_chart
def staleness(execution: Execution) -> Chart | None:
    """A lower bound in seconds on how long each stale read's value had been overwritten.

    It is measured at the start of the read.
    """
    times = execution.derive(Times)
    comparable = execution.operations.real_time.skew_ns is not None
    if times.unit != "ns" or not applies(execution) or not comparable:
        return None
    measured = execution.derive(staleness_of)
    known = measured.behind_ns >= 0
    begun = measured.begun(measured.reads[measured.stale])[known]
    behind = measured.behind_ns[known]
    if not len(begun):
        return None
    dots = _dots(execution, begun, behind / 1e9, "stale reads")
    return _over_time("Minimum age of the value in each stale read", times, [dots], SECONDS)


@_chart
def messages(execution: Execution) -> Chart | None:
    """A heat map of the number of messages between each pair of the busiest processes."""
    names = execution.trace.processes
    process = execution.trace.process
    edges = execution.happens_before.edges()
    if not len(edges.sources):
        return None

    # Shape (2, messages): the sender and the receiver of each message.
    ends = process[np.stack([edges.sources, edges.targets])]
    traffic = np.bincount(ends.ravel(), minlength=len(names))
    side = min(MAX_PROCESSES, int(np.count_nonzero(traffic)))
    busiest = np.sort(order_by(-traffic)[:side])

    # The cells of the map are numbered row by row.
    row, column = np.searchsorted(busiest, ends[:, isin(ends, busiest).all(axis=0)])
    count_by_cell = np.bincount(row * side + column, minlength=side**2)
    used_cells = np.flatnonzero(count_by_cell)
    senders, receivers = np.divmod(used_cells, side)
    counts = count_by_cell[used_cells].tolist()

    labels = [label(names[code], 12) for code in busiest.tolist()]
    opacities = [0.08 + 0.62 * number / count_by_cell.max() for number in counts]
    tooltips = [
        f"{labels[sender]} to {labels[receiver]}: {count(number, 'message')}"
        for sender, receiver, number in zip(
            senders.tolist(), receivers.tolist(), counts, strict=True
        )
    ]
    cells = {
        "type": "bar",
        "x": receivers,
        "y": np.ones(len(used_cells), np.int64),
        "base": senders - 0.5,
        "width": 1,
        "marker": {"color": [f"rgba(30, 120, 220, {opacity:.2f})" for opacity in opacities]},
        "text": [f"{number:,}" for number in counts],
        "textposition": "inside",
        "insidetextanchor": "middle",
        "textangle": 0,
        "hoverinfo": "text",
        "hovertext": tooltips,
    }
    ticks = {
        "tickvals": list(range(side)),
        "ticktext": labels,
        "showgrid": False,
        "zeroline": False,
    }
    return _figure(
        "Messages delivered, by sender (row) and receiver (column)",
        [cells],
        xaxis=ticks,
        yaxis=ticks | {"autorange": "reversed"},
        height=max(320, 120 + BAR_HEIGHT * side),
    )


@_chart
def progress(execution: Execution) -> Chart | None:
    """Each process's progress over time (`Vocabulary.progress`), such as Raft's commit index."""
    trace = execution.trace
    times = execution.derive(Times)
    program = execution.program_order
    fields = [v.progress for v in vocabularies().values() if v.progress]
    name = next((field for field in fields if field in trace), "")
    column = trace.get(name) if name else None
    if column is None or times.unit != "ns":
        return None

    lines: list[dict[str, Any]] = []
    for code, process in enumerate(trace.processes):
        rows = program.of_process(code)
        rows = rows[column.filled[rows] & times.present[rows]]
        rows = rows[np.flatnonzero(np.diff(column.array[rows], prepend=-1))]
        if len(rows) and len(lines) < MAX_PROCESSES:
            rows = rows[unique(np.linspace(0, len(rows) - 1, MAX_POINTS).astype(np.int64))]
            line = _dots(execution, rows, column.array[rows], process)
            lines.append(line | {"mode": "lines", "line": {"shape": "hv"}})
    return _over_time(f"Progress of each process: {name}", times, lines, {}) if lines else None


@_chart
def offsets(execution: Execution) -> Chart | None:
    """Bounds on the offset between each pair of clocks at the start of the run.

    They are derived from the processes' messages.
    """
    bounds = []
    for name, line in execution.derive(_clock_lines):
        low_ns, high_ns = line.offset_ns
        if low_ns is not None and high_ns is not None:
            bounds.append((name, float(low_ns) / 1e9, float(high_ns) / 1e9))
    return _ranges("Clock offset at the start (possible range)", bounds, SECONDS)


@_chart
def drift(execution: Execution) -> Chart | None:
    """Bounds on how much faster one clock ran than another, in parts per million."""
    bounds = []
    for name, line in execution.derive(_clock_lines):
        slowest, fastest = line.rate
        if fastest is not None:
            bounds.append((name, 1e6 * (float(slowest) - 1), 1e6 * (float(fastest) - 1)))
    return _ranges("Drift of the second clock (possible range)", bounds, {"ticksuffix": " ppm"})


def _clock_lines(execution: Execution) -> list[tuple[str, Any]]:
    """The linear bounds on each pair of clocks, busiest pair first.

    Pairs that fit no line are left out.
    """
    names = execution.trace.processes
    readings = Readings.of(execution.trace, execution.happens_before)
    pairs = readings.pairs(order_by(-readings.exchanges)[:MAX_PAIRS])
    lines = [(f"{label(names[p.first], 12)}, {label(names[p.second], 12)}", p.line) for p in pairs]
    return [(name, line) for name, line in lines if line is not None]


def _ranges(
    title: str, bounds: list[tuple[str, float, float]], unit: dict[str, Any]
) -> Chart | None:
    if not bounds:
        return None
    names, low, high = zip(*bounds, strict=True)
    bars = {
        "type": "bar",
        "orientation": "h",
        "base": low,
        "x": np.subtract(high, low),
        "y": list(range(len(names))),
        "hovertext": [f"{name}: {a:.3g} to {b:.3g}" for name, a, b in bounds],
        "hoverinfo": "text",
        # Otherwise a tight bound would be invisible.
        "marker": {"line": {"width": 2, "color": "rgb(30, 120, 220)"}},
    }
    return _figure(
        title,
        [bars],
        xaxis=unit | {"nticks": 6, "tickangle": 0},
        height=90 + BAR_HEIGHT * max(len(names), 6),
        yaxis={"tickvals": list(range(len(names))), "ticktext": names, "autorange": "reversed"},
    )


def _dots(execution: Execution, rows: Int64, height: NDArray[Any], name: str) -> dict[str, Any]:
    """Plots the rows by time.

    If there are too many, keeps the highest in each of `MAX_POINTS` equal intervals.
    """
    times = execution.derive(Times)
    seconds = (times.values[rows] - times.origin) / 1e9
    chosen = order_by(seconds)
    if len(chosen) > MAX_POINTS:
        scaled = MAX_POINTS * (seconds - seconds.min()) / (np.ptp(seconds) or 1)
        interval = np.minimum(scaled, MAX_POINTS - 1).astype(np.int64)
        chosen = order_by(interval, height)
        chosen = chosen[np.flatnonzero(np.diff(interval[chosen], append=MAX_POINTS))]

    events = [execution.trace.event(row) for row in rows[chosen].tolist()]
    return {
        "type": "scatter",
        "mode": "markers",
        "name": label(name, 24),
        "x": seconds[chosen],
        "y": height[chosen],
        "customdata": events,
        "text": [label(event, 60) for event in events],
        "hovertemplate": "%{text}: %{y}",
    }


def _over_time(
    title: str, times: Times, traces: list[dict[str, Any]], height: dict[str, Any]
) -> Chart:
    xaxis = SECONDS | {"range": [0, (times.end - times.origin) / 1e9]}
    return _figure(title, traces, xaxis=xaxis, yaxis=height | {"rangemode": "tozero"})


def _figure(title: str, traces: list[dict[str, Any]], **layout: Any) -> Chart:
    return {"data": traces, "layout": {"title": {"text": title}, "barmode": "overlay", **layout}}


def label(text: object, longest: int) -> str:
    """Shortens a string and escapes Plotly's markup in it."""
    shown = visible(str(text)[: longest + 1])
    if len(shown) > longest:
        shown = f"{shown[: longest - 1]}…"
    # A notebook would typeset what lies between two dollar signs as TeX.
    return html.escape(shown, quote=False).replace("$", "&#36;")
