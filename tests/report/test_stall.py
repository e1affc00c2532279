"""The report of a stuck run opens where progress stopped."""

import re
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

import tracekit
from tests.report.browser import Tab
from tests.report.page_data import SCHEMA, unpack
from tests.report.runs import quiet
from tests.report.stalls import ERROR, LINES, write_stuck_log
from tracekit import Result
from tracekit.analysis.stall import Chart, Curve, Note, Quote, State
from tracekit.report.html import write_report
from tracekit.report.html.data import Report

MAPPING = """
ignore = "cannot write"
[text]
pattern = '[^ ]+ (?P<node>n1) .*'
[[event]]
process = "node"
kind = { column = "node", values = { n1 = "internal" } }
"""


@pytest.fixture
def log(tmp_path: Path) -> Path:
    return write_stuck_log(tmp_path / "run.log")


def analyze_with_stall(log: Path, **changes: Any) -> Result:
    result = tracekit.analyze(log, lines=LINES)
    assert result.stall
    return replace(result, stall=replace(result.stall, **changes))


def render(result: Result, log: Path, lines: str = "used") -> str:
    result.write_html(log.with_suffix(".html"), lines=lines)
    return log.with_suffix(".html").read_text("utf-8")


def list_articles(page: str) -> list[str]:
    return re.findall('<article id="(.*?)"', page)


@pytest.mark.parametrize(
    ("checks", "badge"),
    [((), "STUCK"), pytest.param("progress", "VIOLATED", marks=pytest.mark.slow)],
)
def test_the_first_screen_has_the_story_and_the_chart(
    tab: Tab, log: Path, checks: Any, badge: str
) -> None:
    result = tracekit.analyze(log, lines=LINES, checks=checks)
    assert result.stall
    assert "progress/1" not in list_articles(render(result, log))
    tab.open(log.with_suffix(".html"))
    tab.page.set_viewport_size({"width": 1280, "height": 720})
    tab.drawn("stall")
    assert badge in tab.text("h1")
    assert str(result.stall.event) in tab.text(".position")
    assert "n1\nends at 10" in tab.text(".measure")
    assert ERROR in tab.text(".quotes")
    screen, *parts = tab.page.evaluate(
        "all => all.map((one) => document.querySelector(one).getBoundingClientRect().bottom)",
        ["main", "#stall .story", ".measure", ".quotes"],
    )
    assert all(0 < bottom <= screen for bottom in parts)

    tab.page.locator("#stall .story a").first.click()
    tab.page.locator("#stall .lanes").wait_for()
    tab.says(".position", str(result.stall.notes[0].event))


@pytest.mark.slow
def test_markup_in_lines_and_names_stays_text(tab: Tab, log: Path) -> None:
    markup = "</script><u>x</u>"
    result = analyze_with_stall(
        log,
        summary=markup,
        notes=(Note(markup), Note(markup, f"{markup}:1", markup)),
        waiting=(markup,),
        quotes=(Quote("last", markup, markup, markup, processes=(markup,)),),
        chart=Chart("commits", "line", 0, 0, (Curve(markup, (0,), (0,)), Curve("idle", (), ()))),
    )
    write_report([quiet(), (result, result.require_execution())], log.with_suffix(".html"))
    tab.open(log.with_suffix(".html"))
    tab.drawn("2/stall")
    for part in (".quotes code", ".quotes h3", ".measure", ".waits", ".story:visible"):
        assert markup in tab.text(part)
    assert tab.page.locator("u").count() == 0


@pytest.mark.slow
def test_a_suspicion_without_an_event_or_a_chart_comes_first(log: Path) -> None:
    page = render(
        analyze_with_stall(log, state=State.SUSPECTED, chart=None, event=None, notes=()), log
    )
    assert list_articles(page)[0] == "stall"
    assert "MAYBE STUCK</h1>" in page


@pytest.mark.slow
def test_a_remark_is_only_listed(log: Path) -> None:
    page = render(analyze_with_stall(log, state=State.NOTED), log)
    assert list_articles(page).index("stall") > 0
    assert "HOLDS</h1>" in page
    assert ERROR not in page


@pytest.mark.slow
def test_a_safety_violation_comes_before_the_stall(log: Path) -> None:
    write_stuck_log(log, opening="n2 leads term 1")
    articles = list_articles(render(tracekit.analyze(log, lines=LINES, checks="progress"), log))
    assert articles[0].startswith("raft.")
    assert "stall" in articles


@pytest.mark.slow
def test_without_lines_quotes_keep_only_their_counts_and_places(log: Path) -> None:
    page = render(tracekit.analyze(log, lines=LINES, checks="progress"), log, "none")
    assert ERROR not in page
    assert "<b>60 ×</b>" in page


@pytest.mark.slow
def test_ignored_lines_are_quoted_only_on_request(log: Path) -> None:
    result = tracekit.analyze(log, lines=[*LINES, "cannot write => ignore"])
    assert ERROR not in render(result, log)
    assert ERROR in render(result, log, "all")


@pytest.mark.slow
def test_lines_that_a_mapping_ignores_are_not_quoted(log: Path) -> None:
    mapping = log.with_suffix(".toml")
    mapping.write_text(MAPPING, "utf-8")
    result = tracekit.analyze(log, format=str(mapping))
    result = replace(result, stall=analyze_with_stall(log).stall)
    assert ERROR not in render(result, log)


@pytest.mark.slow
def test_a_blank_line_withholds_nothing(log: Path) -> None:
    log.write_bytes(b"\n" + log.read_bytes())
    assert ERROR in render(tracekit.analyze(log, lines=LINES), log)


@pytest.mark.slow
def test_a_report_that_is_cut_keeps_the_events_around_the_stall(log: Path) -> None:
    result = tracekit.analyze(write_stuck_log(log, commits=1000, retries=2000), lines=LINES)
    data = Report(result, result.require_execution()).data(size=1000)
    SCHEMA.validate({"window": 0, "runs": [data]})
    finding = data["findings"]["stall"]
    stop = finding["steps"][finding["culprit"]]["event"]
    ends = unpack(data["events"]["stretches"])
    assert any(
        first + 50 < stop < last - 50 for first, last in zip(ends[::2], ends[1::2], strict=True)
    )


def test_a_notebook_warns_beside_the_marks(log: Path) -> None:
    assert "the run is stuck</b></p>" in analyze_with_stall(log)._repr_html_()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("case", "article", "sentence"),
    [
        ("etcd-down-for-31-seconds", "run", "07:07:03 n2 showed no more signs of life."),
        ("mongodb-majority-killed", "stall", "07:11:51 127.0.0.1:21201 showed no more signs"),
    ],
)
def test_servers_logs_open_on_their_timeline(
    tab: Tab, tmp_path: Path, case: str, article: str, sentence: str
) -> None:
    result = tracekit.analyze(sorted((Path(__file__).parents[1] / "cases" / case).iterdir()))
    page = tmp_path / "run.html"
    assert "onnection refused" not in render(result, page, "none")
    assert "onnection refused" in render(result, page)
    tab.open(page)
    tab.drawn(article)
    assert tab.page.locator(".leading").is_visible()
    assert sentence in " ".join(tab.text(".leading").split())
