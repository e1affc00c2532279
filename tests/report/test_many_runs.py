"""The report of several runs: its groups, the ways between them, and what it leaves out."""

import json
import re
import shlex
from pathlib import Path
from typing import Any

import pytest

from tests.report.browser import Tab
from tests.report.logs import report, write
from tests.report.runs import figure8, quiet
from tracekit.report.ci.groups import Observation, RunGroup
from tracekit.report.ci.outcome import Status
from tracekit.report.html import write_report
from tracekit.report.html.data import Report
from tracekit.report.html.groups import MIN_RUNS

DESCRIBED = (
    *("--line", "{process} acquired ledger => grant"),
    *("--line", "{process} released ledger => release"),
)
TURN = ["w1 acquired ledger", "w1 released ledger", "w2 acquired ledger", "w2 released ledger"]
OVERLAP = [TURN[0], "lease ran out", TURN[2], TURN[3], TURN[1]]
FINDING = "lock.mutual-exclusion/1"


def write_page(folder: Path, *options: str) -> Path:
    """Of 14 runs, 3 and the shorter 7 are violated, and the test of 1 fails."""
    for run in range(1, 15):
        messages = TURN + {3: OVERLAP + TURN, 7: OVERLAP}.get(run, [])
        lines = [f"2026-04-07T10:{run:02}:{k:02}Z {text}" for k, text in enumerate(messages)]
        lines.append(f"--- {'FAIL' if run == 1 else 'PASS'}: TestPayout (0.71s)")
        write(folder / f"runs/run-{run:02}.log", lines)
    return report(folder, folder / "runs", "--separate", *DESCRIBED, *options)


@pytest.fixture(scope="module")
def page(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return write_page(tmp_path_factory.mktemp("many"), "--report-size", "1")


def read_runs(page: Path) -> dict[str, Any]:
    """The data of the included runs, by their anchors."""
    text = page.read_text("utf-8")
    (data,) = re.findall(r'id="data">(.*?)</script>', text)
    anchors = re.findall(r'<div class="run" id="(.*?)"', text)
    return dict(zip(anchors, json.loads(data)["runs"], strict=True))


@pytest.mark.parametrize(("width", "theme"), [(1280, "light"), (360, "dark")])
def test_the_page_opens_on_groups_that_add_up(tab: Tab, page: Path, width: int, theme: str) -> None:
    tab.open(page, width=width, theme=theme)
    tab.drawn("runs")
    assert tab.text("h1:visible") == "14 runs"
    assert tab.page.locator(".all-runs .count").all_inner_texts() == ["2 runs", "1 run", "11 runs"]
    assert re.match("In run-07.log, the shortest: .*while w1", tab.text(".example"))
    assert "lease ran out" in tab.text(".observation")
    assert tab.page.evaluate("document.documentElement.scrollWidth") <= width
    assert tab.page.locator(".dock").count() == 0

    tab.page.get_by_role("link", name="run-03.log").click()
    tab.drawn(f"3/{FINDING}")
    assert tab.page.locator(".dock").count() == 1
    assert tab.page.locator(".run-bar").bounding_box()["y"] == 0
    tab.page.go_back()
    tab.drawn("runs")


def test_keys_move_between_failures_in_the_order_of_the_groups(tab: Tab, page: Path) -> None:
    tab.open(page)
    tab.drawn("runs")
    tab.page.keyboard.press("?")
    assert "next or previous failing run" in tab.text("dialog")
    tab.press("close")
    for key, run in zip("jjjjkknpp", "731713137", strict=True):
        tab.page.keyboard.press(key)
        tab.page.locator(f"html[data-read^='{run}/']").wait_for()
    assert tab.text(".run-bar .position").startswith("1 of 3: Violated")
    tab.page.keyboard.press("a")
    tab.drawn("runs")


def test_the_bar_has_buttons_and_the_only_menu(tab: Tab, page: Path) -> None:
    tab.open(page, f"7/{FINDING}")
    tab.drawn(f"7/{FINDING}")
    tab.press("next failure ›")
    tab.drawn(f"3/{FINDING}")
    about = [tab.page.locator(f"[id='{run}/{FINDING}'] .why section") for run in (3, 7)]
    assert about[0].all_text_contents() == about[1].all_text_contents() != []

    menu = tab.page.get_by_label("Recording", exact=True)
    names = menu.locator("optgroup option").all_text_contents()
    assert names[:4] == ["run-07.log", "run-03.log", "run-01.log", "run-02.log"]
    menu.select_option(label="run-02.log")
    tab.drawn("2/run")
    tab.page.get_by_role("link", name="All 14 runs").click()
    tab.drawn("runs")


def test_a_link_to_a_run_that_is_left_out_gives_a_command(
    tab: Tab, page: Path, tmp_path: Path
) -> None:
    tab.open(page, "14/run?e=w1:1")
    tab.drawn("runs")
    assert "4 runs are left out" in tab.text(".all-runs summary")
    command = shlex.split(tab.text("[aria-current] code:visible"))
    own_page = report(tmp_path, *command[2:-2]).read_text("utf-8")
    assert re.search("<title>✓ HOLDS .*run-14.log", own_page)


def test_without_scripts_the_groups_lead_to_the_findings(browser: Any, page: Path) -> None:
    tab = Tab(browser, scripts=False)
    tab.open(page)
    assert "lease ran out" in tab.text(".observation:visible")
    tab.page.get_by_role("link", name="run-03.log").click()
    assert "while w1" in tab.text(":target article h2:visible")
    tab.page.close()


@pytest.mark.slow
@pytest.mark.parametrize(
    "options", [("--report-lines", "none"), ("--line", "lease ran out => ignore")]
)
def test_groups_do_not_quote_private_lines(tmp_path: Path, options: tuple[str, str]) -> None:
    text = write_page(tmp_path, *options).read_text("utf-8")
    (observation,) = re.findall(r'(?s)<div class="observation">.*?</div>', text)
    assert "lease ran out" not in observation


@pytest.mark.parametrize(("lines", "quotes"), [("used", 2), ("none", 0)])
def test_given_groups_are_escaped_or_withheld(tmp_path: Path, lines: str, quotes: int) -> None:
    observation = Observation("<u>secret", "<u>:1", "<u>")
    group = RunGroup(Status.UNKNOWN, "stuck: a process died: <u>secret", (1, 0), observation)
    write_report([quiet()] * 2, tmp_path / "page.html", groups=[group], lines=lines)
    text = (tmp_path / "page.html").read_text("utf-8")
    assert "<u>" not in text
    assert text.count("&lt;u&gt;secret") == quotes


@pytest.mark.slow
def test_healthy_runs_cost_a_line_and_take_no_room_from_a_failure(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    shares = []
    pack = Report.data
    monkeypatch.setattr(Report, "data", lambda run, size: shares.append(size) or pack(run, size))
    sizes = []
    for healthy in (200, 2000):
        shares.clear()
        write_report([quiet()] * healthy + [figure8()], tmp_path / "page.html", size=2_000_000)
        assert f"{healthy + 1}/" in read_runs(tmp_path / "page.html")
        assert len(shares) == MIN_RUNS
        assert shares[0] > 500_000
        sizes.append((tmp_path / "page.html").stat().st_size)
    assert sizes[1] - sizes[0] < 1800 * 100


@pytest.mark.slow
def test_a_large_group_leaves_room_for_a_small_one(tmp_path: Path) -> None:
    groups = [RunGroup(Status.VIOLATED, "a", tuple(range(99))), RunGroup(Status.STUCK, "b", (99,))]
    write_report([figure8()] * 100, tmp_path / "page.html", groups=groups, size=1_500_000)
    assert "100/" in read_runs(tmp_path / "page.html")
    assert (tmp_path / "page.html").stat().st_size < 1_550_000


def test_a_run_in_a_group_of_failed_tests_is_not_headed_holds(tmp_path: Path) -> None:
    groups = [RunGroup(Status.FAILED, "no agreement", (0,)), RunGroup(Status.HOLDS, "", (1,))]
    write_report([quiet()] * 2, tmp_path / "page.html", groups=groups)
    headings = re.findall("</span> ([A-Z ]+)</h1>", (tmp_path / "page.html").read_text("utf-8"))
    assert headings == ["TEST FAILED", "HOLDS"]
