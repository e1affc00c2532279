"""Charts against plain counting, and in a browser: what they show, and where a click leads."""

from collections import Counter
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from tests.report.browser import Tab
from tests.report.runs import Script, figure8, hostile, quiet, stale_read
from tracekit.execution import Execution
from tracekit.report.html import charts, write_report
from tracekit.trace.schema import Kind


def points(figure: Any) -> dict[str, float]:
    """The height of each point by its event."""
    return {
        event: y
        for trace in figure.data
        for event, y in zip(trace.customdata, trace.y, strict=True)
    }


@pytest.mark.slow
def test_latencies_are_those_of_the_operations() -> None:
    _, execution = stale_read()
    assert points(charts.latency(execution)) == {"c1:0": 0.003, "c1:2": 0.003, "c2:0": 0.003}
    assert charts.latency(quiet()[1]) is None


def test_of_many_operations_the_slowest_of_each_moment_are_shown() -> None:
    script = Script(("c",))
    for op in range(1500):
        script.event("c", "invoke", None, op=op, f="read")
        script.event("c", "ok", None, 40 if op == 777 else 1, op=op, f="read", value=1)
    shown = points(charts.latency(Execution(script.builder.build())))
    assert charts.MAX_POINTS * 0.98 <= len(shown) <= charts.MAX_POINTS
    assert shown["c:1554"] == max(shown.values()) == 0.04


def test_latencies_have_a_log_scale_and_a_band_for_each_fault() -> None:
    script = Script(("c", "n1"))
    script.event("c", "invoke", None, op=0, f="read")
    script.event("n1", "crash")
    script.event("n1", "restart", None, 30)
    script.event("c", "ok", None, op=0, f="read", value=1)
    layout = charts.latency(Execution(script.builder.build())).layout
    assert layout.yaxis.type == "log"
    assert [(band.name, band.x0, band.x1) for band in layout.shapes] == [("crash", 0.003, 0.033)]


def test_a_stale_read_is_as_old_as_what_replaced_it() -> None:
    _, execution = stale_read()
    assert points(charts.staleness(execution)) == {"c2:0": 0.006}


def test_messages_are_counted_by_channel() -> None:
    for run in (quiet, figure8):
        _, execution = run()
        trace = execution.trace
        messages = execution.messages
        wanted = Counter(
            (
                trace.processes[trace.process[messages.send_of[row]]],
                trace.processes[trace.process[row]],
            )
            for row in range(len(trace))
            if trace.kind[row] == Kind.RECEIVE and messages.send_of[row] >= 0
        )
        figure = charts.messages(execution)
        names = figure.layout.xaxis.ticktext
        cells = figure.data[0]
        ends = zip(cells.base, cells.x, cells.text, strict=True)
        assert {(names[round(a + 0.5)], names[b]): int(text) for a, b, text in ends} == wanted


def test_progress_is_what_was_recorded() -> None:
    _, execution = figure8()
    (line,) = charts.progress(execution).data
    assert (line.name, list(line.y)) == ("n1", [2])


def test_bounds_hold_the_clocks_that_the_run_had() -> None:
    """b's clock is 50 ms ahead and runs 1 % fast; messages take 4 ms."""
    script = Script(("a", "b"))
    for k in range(40):
        for sender, receiver in (("a", "b"), ("b", "a")):
            for process, kind in ((sender, "send"), (receiver, "receive")):
                now = script.now + 4_000_000
                clock = now if process == "a" else round(1.01 * now) + 50_000_000
                script.event(process, kind, "x", 4, message=f"{sender}{k}", time_ns=clock)
    execution = Execution(script.builder.build())
    for draw, truth in ((charts.offsets, 0.05), (charts.drift, 10_000)):
        (bar,) = draw(execution).data
        low = float(bar.base[0])
        high = float(bar.base[0] + bar.x[0])
        assert truth - high < 1e-3 * truth, draw.__name__
        assert low - truth < 1e-3 * truth, draw.__name__
        assert high - low < 3 * truth, draw.__name__


def test_charts_are_drawn_when_they_are_opened(tab: Tab, tmp_path: Path) -> None:
    write_report(*hostile(), tmp_path / "page.html")
    tab.open(tmp_path / "page.html")
    tab.drawn()
    assert tab.page.evaluate("window.Plotly") is None
    tab.open_list()
    tab.page.locator("nav a", has_text="charts").click()
    tab.drawn("charts")
    assert tab.page.locator(".chart .main-svg").count() > 0
    assert tab.page.locator(".charts a").count() == 0
    assert tab.page.evaluate("window.hit") is None


def test_under_a_strict_policy_a_click_on_a_point_opens_its_event(tab: Tab, tmp_path: Path) -> None:
    write_report(*stale_read(), tmp_path / "page.html", assets=tmp_path / "page")
    text = (tmp_path / "page.html").read_text()
    assert "unsafe-inline" not in text
    assert "<style" not in text
    tab.open(tmp_path / "page.html", "charts")
    tab.drawn("charts")
    assert tab.page.locator("h1").evaluate("node => getComputedStyle(node).borderRadius") == "5px"
    dot = tab.page.locator(".chart .point").last.bounding_box()
    place = dot["x"] + dot["width"] / 2, dot["y"] + dot["height"] / 2
    tab.page.mouse.move(*place)
    tab.says(".hovertext", "c2:0")
    tab.page.mouse.click(*place)
    tab.drawn("run")
    assert "e=c2" in tab.page.evaluate("location.hash")
    tab.page.mouse.move(0, 0)
    tab.says(".record .id", "c2:0")


def test_numpy_values_and_subclasses_of_str_are_written(monkeypatch: pytest.MonkeyPatch) -> None:
    class Label(str):
        pass

    chart = {"x": np.arange(2), "y": np.float64(0.5), "name": Label("a")}
    monkeypatch.setattr(charts, "_draw_all", lambda execution: {"chart": chart})
    assert charts.charts_as_json(None) == b'[{"x":[0,1],"y":0.5,"name":"a"}]'
