"""The pane with the original lines, in a browser."""

import re
from pathlib import Path
from threading import Thread

import pytest

import tracekit
from tests.report.browser import Tab
from tests.report.logs import calls, report, request_id, stamp, write
from tracekit.report.html import lines
from tracekit.report.html.data import Report
from tracekit.report.html.server import ReportServer

pytestmark = pytest.mark.slow

CURRENT = ".lines-row[aria-selected=true]"
MARKUP = "<img src=x onerror=alert(1)></script> truncating log (1/2) of cart:12"


@pytest.fixture(scope="module")
def logs(tmp_path_factory: pytest.TempPathFactory) -> list[Path]:
    folder = tmp_path_factory.mktemp("logs")
    write(folder / "disk.log", [f"{stamp(1060)} {MARKUP}"])
    return [write(folder / "api.log", calls(20, stale=10)), folder]


@pytest.fixture(scope="module")
def page(logs: list[Path], tmp_path_factory: pytest.TempPathFactory) -> Path:
    return report(tmp_path_factory.mktemp("page"), *logs, "--report-lines", "all")


def find(tab: Tab, query: str) -> None:
    tab.page.locator("input[type=search]").fill(query)
    tab.page.keyboard.press("Enter")


def test_lines_and_the_cursor_move_each_other(page: Path, tab: Tab) -> None:
    tab.open(page)
    tab.drawn()
    tab.press("Lines")
    tab.says(CURRENT, request_id(10))
    tab.page.locator(".lines-list").focus()
    tab.page.keyboard.press("ArrowDown")
    assert MARKUP in tab.text(f"{CURRENT}.unused")
    assert "After worker-2:19" in tab.text(".position")
    tab.page.keyboard.press("ArrowDown")
    assert "After worker-1:21" in tab.text(".position")
    assert request_id(11) in tab.text(".lines-row[data-side=after]")
    tab.page.keyboard.press("Enter")
    assert "e=worker-1:21" in tab.page.evaluate("location.hash")
    tab.page.keyboard.press("ArrowRight")
    assert request_id(11) in tab.text(CURRENT)
    tab.page.locator(".lines-row", has_text=request_id(9)).click()
    assert "After worker-2:17" in tab.text(".position")


def test_search_finds_any_text_and_keeps_its_syntax(page: Path, tab: Tab) -> None:
    tab.open(page, width=390)
    tab.drawn()
    expected = {
        "cart:1": "of 80 events, 40 lines",
        "[worker-2] GET": "of 40 events, 20 lines",
        "key=cart:1": "events, 40 lines",
        "Truncating log (1/2)": "no event, 1 line",
        'took= "value=9 status"': "of 6 events, 3 lines",
        "worker-1:3": "of 1 event, 1 line",
        "api.log:7": "of 2 events, 1 line",
        "took= before(worker-1:4)": "of 4 events, 2 lines",
        request_id(3)[:9]: "of 2 events, 1 line",
    }
    for query, status in expected.items():
        find(tab, query)
        tab.says(".top output", re.compile(f"{status}$"))
    assert tab.page.locator(".lines-row mark:visible").all_inner_texts() == [request_id(3)[:9]]
    tab.page.keyboard.press("Escape")
    tab.says(".lines-status b", re.compile("^41 lines$"))


def test_a_file_shows_its_gaps_and_a_server_fills_them(
    tmp_path: Path, tab: Tab, monkeypatch: pytest.MonkeyPatch
) -> None:
    result = tracekit.analyze(
        write(tmp_path / "api.log", [*calls(1000, stale=100), "shutting down"])
    )
    monkeypatch.setattr(lines, "MAX_LINES", 100)
    monkeypatch.setattr(lines, "MAX_SERVED", 100)
    result.write_html(tmp_path / "report.html")
    tab.open(tmp_path / "report.html")
    tab.drawn()
    tab.press("Lines")
    assert re.search(
        "1 unused line. Use analyze --report-lines all.*1,900 lines.*--browser",
        tab.text(".lines-status"),
    )
    tab.page.locator(".lines-list").press("End")
    assert re.fullmatch(r"⋯ 1,7\d\d lines left out", tab.text(".lines-gap[aria-selected=true]"))
    assert tab.page.locator(".lines-row").count() < 40

    with ReportServer(Report(result, result.require_execution()), size=24_000) as server:
        Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            tab.open(server.url)
            tab.drawn()
            tab.press("Lines")
            tab.page.locator(".lines-list").press("End")
            tab.page.keyboard.press("Enter")
            tab.says(CURRENT, "api.log:2")
            find(tab, "shutting down")
            tab.says(".lines-row.unused", "api.log:2001")
            find(tab, request_id(600))
            tab.page.locator(".lines-row", has_text="api.log:1200").click()
            tab.says(".position", "After worker-2:1199")
            tab.page.locator("input[type=search]").press("Escape")
            tab.says(".lines-row", request_id(601))
            tab.leave()
        finally:
            server.shutdown()
