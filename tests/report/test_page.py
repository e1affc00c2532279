"""The page in a real Chromium: what it shows, how it is used, and that nothing in a trace can do
anything there.
"""

import re
from pathlib import Path
from typing import Any

import pytest

import tracekit
from tests.report.browser import Tab
from tests.report.panel import navigate
from tests.report.runs import HOSTILE, figure8, hostile, quiet, stale_read
from tracekit.analysis.whole import analyze
from tracekit.errors import TracekitError
from tracekit.execution import Execution
from tracekit.inputs.whole.one_file import read_trace
from tracekit.report.assumptions import reword_alone
from tracekit.report.html import render_report, write_report
from tracekit.report.times import Times
from tracekit.trace.schema import Kind

SAMPLES = Path(__file__).parents[2] / "sample_traces"
RUNS = {"figure8": figure8, "hostile": hostile, "quiet": quiet, "stale": stale_read}


@pytest.fixture(scope="module")
def files(tmp_path_factory: pytest.TempPathFactory) -> dict[str, Path]:
    folder = tmp_path_factory.mktemp("reports")
    found = {}
    for name, run in RUNS.items():
        found[name] = folder / f"{name}.html"
        write_report(*run(), found[name])
    found["several"] = folder / "several.html"
    write_report([figure8(), quiet()], found["several"])
    return found


@pytest.fixture
def open_page(tab: Tab, files: dict[str, Path]) -> Any:
    """Opens a report by name."""

    def open_(name: str, address: str = "", **window: Any) -> Tab:
        tab.open(files[name], address, **window)
        tab.drawn()
        return tab

    return open_


def test_without_scripts_everything_found_can_be_read(browser: Any, files: dict[str, Path]) -> None:
    result, _ = figure8()
    plain = Tab(browser, scripts=False)
    plain.open(files["figure8"])
    shown = plain.text("body")
    plain.page.close()
    assert (plain.console, plain.requests) == ([], [])
    assert "VIOLATED" in shown
    for check in result.checks:
        assert check.check in shown
        for reason in (*check.reasons, *check.tried):
            assert reason in shown
        for violation in check.violations:
            assert violation.damage in shown
            for step in violation.steps:
                assert step.text in shown
                assert step.event in shown
    for assumed in result.rests_on:
        assert reword_alone(assumed).replace("`", "") in shown


@pytest.mark.slow
def test_the_first_violation_is_open_with_its_story(open_page: Any) -> None:
    result, _ = figure8()
    violation = result.checks[0].violations[0]
    seen = open_page("figure8")
    assert " ".join(seen.text(".head").split()).endswith(violation.summary)
    steps = seen.page.locator("article:visible .story li")
    assert steps.count() == len(violation.events)
    assert "rule broken here" in steps.last.inner_text()
    assert violation.damage in seen.text(".cost")
    assert seen.page.locator("article:visible").count() == 1


@pytest.mark.slow
def test_keys_go_through_findings_and_steps_and_back_works(open_page: Any) -> None:
    seen = open_page("figure8")
    page = seen.page
    page.keyboard.press("N")
    seen.drawn("raft.commit-current-term/2")
    page.keyboard.press("ArrowRight")
    assert page.locator(".story li.current:visible").inner_text().startswith("n3 send")
    page.go_back()
    seen.drawn("raft.commit-current-term/1")
    page.keyboard.press("p")
    seen.drawn("consistency.linearizable")
    assert "--budget 10m" in seen.text(".doubt:visible")
    page.keyboard.press("?")
    assert page.locator("dialog[open]").count() == 1
    page.keyboard.press("Escape")
    page.locator("dialog").wait_for(state="detached")


@pytest.mark.slow
def test_an_event_shows_its_past_and_future_over_the_whole_run(open_page: Any) -> None:
    result, execution = figure8()
    seen = open_page("figure8")
    page = seen.page
    step = page.locator("article:visible .story li").nth(4)
    step.focus()
    page.keyboard.press("Enter")
    row = execution.trace.find(result.checks[0].violations[0].events[4].event)
    order = execution.happens_before
    counts = [
        int(re.sub(r"\D", "", text)) for text in page.locator(".relations").inner_text().split("·")
    ]
    assert counts[:2] == [len(order.past(row)), len(order.future(row))]
    assert sum(counts) == len(execution.trace) - 1 - 2  # faults are outside
    for name, value in execution.trace.fields(row).items():
        assert name in seen.text(".record")
        assert str(value) in seen.text(".record")
    page.locator("article:visible .story li").first.focus()
    page.keyboard.press("Shift+Enter")
    assert "happens before" in seen.text(".between")
    # a ring around each
    assert sum("a12 12" in shape.get("d", "") for shape in seen.picture()) == 2
    page.keyboard.press("Escape")
    assert page.locator(".relations").count() == 0


@pytest.mark.slow
def test_a_click_on_a_number_selects_its_event(open_page: Any) -> None:
    seen = open_page("figure8")
    seen.page.mouse.click(*seen.places()["4"])
    assert seen.page.locator(".relations").count() == 1
    assert f"e={figure8()[0].checks[0].violations[0].events[3].event}&" in seen.page.evaluate(
        "location.hash"
    )


@pytest.mark.slow
def test_a_search_finds_fields_and_relations(open_page: Any) -> None:
    _, _execution = figure8()
    page = open_page("figure8").page
    page.keyboard.press("/")
    field = page.locator("input[type=search]")
    output = page.locator("output")
    expected = {
        "n1 term=4": "3 of 3 events",  # The cursor's own event matches, so the cursor stays.
        "crash": "1 of 2 events",
        "nothing-like-this": "no event",
        "before(n1:0)": "no event",
        "n2:1": "1 of 1 event",
    }
    for query, status in expected.items():
        field.fill(query)
        page.keyboard.press("Enter")
        assert output.inner_text() == status, query
    field.fill("before(n9:1)")
    page.keyboard.press("Enter")
    assert output.inner_text() == "there is no event n9:1"


@pytest.mark.slow
def test_a_link_holds_what_is_seen(open_page: Any) -> None:
    seen = open_page("figure8")
    page = seen.page
    page.keyboard.press("ArrowLeft")
    page.keyboard.press("t")
    page.keyboard.press("+")
    page.get_by_label("Lanes", exact=True).fill("n5 n1")
    page.keyboard.press("Enter")
    page.wait_for_url(re.compile("step=7&axis=time&lanes=n5"))
    address = page.url.partition("#")[2]
    again = open_page("figure8", address)
    assert page.locator("[data-axis=time]").get_attribute("aria-pressed") == "true"
    assert page.locator(".story li.current").count() == 1
    assert [text for text in again.places() if re.fullmatch(r"n\d", text)] == ["n5", "n1"]
    page.keyboard.press("Escape")  # writes the address anew
    assert page.evaluate("location.hash") == f"#{address}"


@pytest.mark.slow
def test_the_current_view_can_be_saved_and_read_again(open_page: Any, tmp_path: Path) -> None:
    _, execution = figure8()
    page = open_page("figure8").page
    page.keyboard.press("w")
    with page.expect_download() as saved:
        page.get_by_role("button", name="save events").click()
    saved.value.save_as(tmp_path / "part.jsonl")
    trace = read_trace(tmp_path / "part.jsonl")
    wanted = [row for row in range(len(execution.trace)) if execution.trace.kind[row] != Kind.FAULT]
    assert {trace.event(row): trace.fields(row)["true_time_ns"] for row in range(len(trace))} == {
        execution.trace.event(row): execution.trace.fields(row)["true_time_ns"] for row in wanted
    }


@pytest.mark.slow
def test_hostile_strings_are_shown_and_do_nothing(open_page: Any) -> None:
    seen = open_page("hostile")
    page = seen.page
    shown = page.content() and page.locator("body").inner_text()
    assert HOSTILE[0] in shown
    for place in page.locator("article:not(.drawn)").evaluate_all(
        "all => all.map((article) => article.id)"
    ):
        page.evaluate("(place) => { location.hash = encodeURIComponent(place); }", place)
        seen.drawn(place)
    navigate(seen, "run")
    assert {shape.tag.partition("}")[2] for shape in seen.picture()} == {"path", "text"}
    page.evaluate("document.querySelectorAll('details').forEach(d => { d.open = true; })")
    seen.open_list()
    page.get_by_role("link", name="about the analysis").click()
    seen.drawn("analysis")
    shown = page.locator("body").inner_text()
    assert "⟨U+202E⟩gnp.exe" in shown
    assert "a⟨U+2028⟩b⟨U+2029⟩c" in shown
    assert page.evaluate("window.hit") is None
    assert page.locator("body img, iframe, object, embed, a:not([href^='#'])").count() == 0
    assert page.locator("body > script").count() == 3


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("name", "width"), [("hostile", 1280), ("hostile", 390), ("figure8", 390), ("quiet", 950)]
)
def test_the_page_is_no_wider_than_its_window(open_page: Any, name: str, width: int) -> None:
    page = open_page(name, width=width, theme="dark").page
    assert page.evaluate("document.documentElement.scrollWidth") <= width


def test_a_policy_forbids_what_the_page_does_not_need(
    tab: Tab, files: dict[str, Path], tmp_path: Path
) -> None:
    """The policy is no decoration: with markup forced into the page, nothing runs and nothing is
    fetched.
    """
    text = files["quiet"].read_text()
    policy = re.search(r'Content-Security-Policy" content="([^"]*)"', text)
    assert policy is not None
    assert policy[1].startswith("default-src 'none'; script-src 'sha256-")
    assert "unsafe" not in policy[1].split("style-src")[0]
    attack = "<script>window.hit=1</script><img src='https://example.org/x' onerror='window.hit=2'>"
    broken = tmp_path / "broken.html"
    broken.write_text(text.replace('<header class="top"', attack + '<header class="top"'))
    tab.open(broken)
    tab.drawn()
    assert tab.page.evaluate("window.hit") is None
    tab.leave()
    assert len(tab.console) >= 2
    tab.console.clear()


@pytest.mark.slow
def test_several_recordings_are_switched(open_page: Any) -> None:
    seen = open_page("several")
    assert "VIOLATED" in seen.text("h1:visible")
    seen.page.locator("select:visible").select_option("1")
    seen.drawn("2/run")
    assert "HOLDS" in seen.text("h1:visible")


def test_the_same_run_gives_the_same_page(tmp_path: Path) -> None:
    assert render_report(*figure8()) == render_report(*figure8())
    with pytest.raises(TracekitError, match="TK109"):
        write_report(*quiet(), tmp_path)


@pytest.mark.slow
def test_every_operation_has_its_label_also_on_paper(open_page: Any) -> None:
    # a damaged link is as good as none
    seen = open_page("stale", "100%?step=x&w=~&e=c1:-1", theme="dark")
    corner = "(canvas) => [canvas.width, canvas.getContext('2d').getImageData(0, 0, 1, 1).data[0]]"
    seen.page.evaluate("dispatchEvent(new Event('beforeprint'))")
    assert seen.page.locator(".lanes canvas").evaluate(corner) == [680, 255]
    assert {"write 1", "write 2", "write 3 ?", "read → 1"} <= set(seen.places())
    assert seen.saved("PNG").read_bytes().startswith(b"\x89PNG")


@pytest.mark.slow
def test_the_minimap_is_brushed_and_a_cut_is_dragged(open_page: Any) -> None:
    seen = open_page("quiet")
    box = seen.page.locator(".minimap canvas").bounding_box()
    seen.drag(box["x"] + 0.4 * box["width"], box["y"] + 25, box["x"] + 0.7 * box["width"])
    seen.says(".note", re.compile("^2[789] of 90 events"))
    seen.page.keyboard.press("x")
    seen.says(".note", "may have been in this state")
    grip = [shape.attrib["d"] for shape in seen.picture() if "h7v14" in shape.get("d", "")][1]
    x = seen.page.locator(".lanes canvas").bounding_box()["x"] + float(grip[1:].split()[0]) + 3
    seen.drag(x, seen.places()["n2"][1], x + 300)
    seen.says(".note", "This cut is inconsistent")


@pytest.mark.slow
def test_a_mark_on_the_minimap_opens_its_violation(open_page: Any) -> None:
    result, execution = figure8()
    times = execution.derive(Times)
    share = times.at(execution.trace.find(result.checks[0].violations[0].events[-1].event)) / (
        times.end - times.origin
    )
    seen = open_page("figure8", "run")
    box = seen.page.locator(".minimap canvas").bounding_box()
    seen.page.mouse.click(box["x"] + 4 + share * (box["width"] - 8), box["y"] + 10)
    seen.drawn("raft.commit-current-term/1")
    assert "raft.commit-current-term/1" in seen.page.url


def test_a_notebook_shows_the_page_with_a_causal_cycle(tab: Tab, tmp_path: Path) -> None:
    shown = tracekit.show(SAMPLES / "sessions-causal-convergence-cycliccf.parquet")
    cells = f"<meta charset=utf-8>{shown._repr_html_()}{hostile()[0]._repr_html_()}"
    (tmp_path / "notebook.html").write_text(cells, "utf-8")
    tab.open(tmp_path / "notebook.html")
    frame = tab.page.frame_locator("iframe")
    frame.locator("html[data-read]").wait_for()
    assert sorted(frame.locator(".tie.cyclic text").all_text_contents()) == [
        "as s1 saw it",
        "as s2 saw it",
    ]
    frame.locator(".contents").dispatch_event("click")
    frame.get_by_role("link", name="the run").dispatch_event("click")
    frame.locator("html[data-read=run]").wait_for()
    assert "causal-convergence violated" in " ".join(frame.locator(".ladder").inner_text().split())
    assert HOSTILE[0] in tab.text("pre")
    assert tab.page.evaluate("window.hit") is None


def test_a_lost_entry_shows_who_was_cut_off_and_leads_to_the_loss(tab: Tab, tmp_path: Path) -> None:
    execution = Execution(read_trace(SAMPLES / "raft-lost-entry.parquet"))
    write_report(
        analyze(execution, check="raft.commit-current-term"), execution, tmp_path / "lost.html"
    )
    tab.open(tmp_path / "lost.html", width=1600)
    tab.drawn()
    assert any(re.fullmatch(r"partition: n1 n2.* \| n3 n4 n5.*", text) for text in tab.places())
    tab.page.locator(".cost a").click()
    tab.says(".record h3", tab.text(".cost a"))


@pytest.mark.slow
def test_events_in_view_are_listed_and_a_line_selects_its_event(open_page: Any) -> None:
    seen = open_page("quiet")
    seen.page.keyboard.press("/")
    seen.page.get_by_label("Find events").fill("n2:7")
    seen.page.keyboard.press("Enter")
    seen.says("output", "1 of 1")
    assert seen.page.locator(".listing .id").all_inner_texts() == ["n2:7"]
    seen.page.locator(".listing button").press("Enter")
    seen.says(".record:has(.relations) h3", "n2:7")
