"""An UNKNOWN run opens on the reason and the next step."""

import re
from pathlib import Path

import pytest

from tests.report.browser import Tab
from tests.report.runs import end_times_only, quiet
from tracekit.cli.main import main
from tracekit.report.html import write_report

pytestmark = pytest.mark.slow

CASES = Path(__file__).parents[1] / "cases"


def analyze_unknown(log: Path, report: Path) -> None:
    with pytest.raises(SystemExit) as stopped:
        main(["analyze", str(log), "-v", "--report", str(report)])
    assert stopped.value.code == 3


def read_first_screen(tab: Tab, report: Path) -> str:
    tab.open(report)
    tab.drawn()
    doubt = tab.page.locator(".head .doubt:visible")
    box = doubt.bounding_box()
    article = tab.page.locator("article:visible").bounding_box()
    assert article["y"] <= box["y"] < box["y"] + box["height"] <= article["y"] + article["height"]
    return str(doubt.inner_text())


@pytest.mark.parametrize(
    "log",
    ["fixed-word-taken-for-the-candidate/cluster.log", "value-before-key/run.log"],
)
def test_the_first_screen_has_every_step_that_the_terminal_suggests(
    tab: Tab, tmp_path: Path, capsys: pytest.CaptureFixture[str], log: str
) -> None:
    analyze_unknown(CASES / log, tmp_path / "page.html")
    output = re.sub(r"\n {7}(?=\S)", " ", capsys.readouterr().out)
    steps = re.findall(r"(?:try|explain): (.*?)(?:    |\n)", output)
    shown = read_first_screen(tab, tmp_path / "page.html")
    assert len(steps) >= 2
    assert [step for step in steps if step not in shown] == []
    assert "The verdict depends on a guess" in shown
    assert "--accept" in shown


def test_a_run_that_no_check_applies_to_says_what_to_do(tab: Tab, tmp_path: Path) -> None:
    (tmp_path / "run.jsonl").write_text('{"process": "a", "kind": "internal"}\n', "utf-8")
    analyze_unknown(tmp_path / "run.jsonl", tmp_path / "page.html")
    shown = read_first_screen(tab, tmp_path / "page.html")
    assert "No required check found anything to examine." in shown
    assert "tracekit explain mapping" in shown


def test_a_page_of_several_runs_opens_on_the_unknown_one(tab: Tab, tmp_path: Path) -> None:
    unknown = end_times_only()
    write_report([quiet(), (unknown, unknown.require_execution())], tmp_path / "page.html")
    assert "Why it is unknown" in read_first_screen(tab, tmp_path / "page.html")
