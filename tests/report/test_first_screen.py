"""What a report shows on a laptop before anyone scrolls or clicks, and how the rest is reached."""

import re
from dataclasses import replace
from pathlib import Path

import pytest

import tracekit
from tests.analysis.causes.split_store import CALLS, SplitStore
from tests.checks.isolation.examples import history
from tests.report.first_screen import HEIGHT, WIDTH, find_flaws, look
from tests.report.panel import navigate, read_panel
from tests.report.runs import Script, stale_read
from tests.report.stalls import LINES, write_stuck_log
from tests.support.examples import recording
from tests.support.samples import FOLDER, result_of
from tracekit.cli.main import main
from tracekit.report import html
from tracekit.report.assumptions import reword_alone
from tracekit.report.html.axis import Numbering
from tracekit.report.html.data import Report
from tracekit.trace.run import Run

SAMPLE_OF = {
    "logs": "raft-lost-entry",
    "operations": "lock-leases-overlap",
    "causality": "sessions-causal-memory-cyclichb",
    "transactions": "txn-store-write-skew",
    "table": "pbft-too-many-byzantine",
    "ring": "dht-acknowledged-key-lost",
    "cut": "snapshot-message-missing-in-channel",
    "waterfall": "spans-slow-checkout",
    "leaders": "multi-paxos-healthy",
}
CLOCK_LOGS = Path(__file__).parents[1] / "cases/clock-log-mentions-queue-by-lines"
CLOCK_LINES = [
    "Sent ... clock is {lamport} => send",
    "Received ... clock is {lamport} => receive",
    "Internal ... clock is {lamport} => event",
]


@pytest.fixture
def page(tmp_path):
    return tmp_path / "page.html"


@pytest.fixture
def show(tab, page):
    """Opens a result's report, and requires a flawless first screen. Returns what is on it."""

    def show_(result=None):
        if result is not None:
            result.write_html(page)
        tab.open(page, width=WIDTH, height=HEIGHT)
        tab.drawn()
        article = tab.page.locator("article:visible").get_attribute("id")
        seen = look(tab, article)
        assert list(find_flaws(seen)) == []
        return seen | {"article": article}

    return show_


def list_from_the_top(places, names):
    return sorted(filter(places.get, names), key=lambda name: places[name][1])


def test_every_kind_of_picture_is_tested_here():
    kinds = {path.stem for path in Path(html.__file__).parent.glob("static/families/*.js")}
    # No sample has these, so test_ids.py and test_subjects.py check their first screens.
    elsewhere = {"id", "values", "linearizations", "sessions"}
    assert kinds - set(SAMPLE_OF) == {"stall", "beginning", *elsewhere}


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize("kind", SAMPLE_OF)
def test_each_kind_of_picture_fits(show, kind):
    result = result_of(SAMPLE_OF[kind])
    seen = show(result)
    findings = Report(result, result.require_execution()).data()["findings"]
    assert findings[seen["article"]]["moment"]["picture"] == kind
    assert (seen["tab"] == "All processes") == (kind in ("logs", "table", "ring", "cut"))
    assert not seen["drawer"]


@pytest.mark.slow
def test_a_stall_fits(show, tmp_path):
    seen = show(tracekit.analyze(write_stuck_log(tmp_path / "run.log"), lines=LINES))
    assert (seen["article"], set(seen["numbers"])) == ("stall", {1})


@pytest.mark.slow
def test_the_difference_of_two_runs_fits(show, page):
    runs = [str(FOLDER / f"{name}.parquet") for name in ("flp-zero", "flp-one")]
    with pytest.raises(SystemExit):
        main(["diff", *runs, "--report", str(page)])
    assert show()["article"] == "1/diff"


@pytest.mark.slow
def test_a_story_with_the_lines_of_servers_fits(tab, show, tmp_path):
    show(tracekit.analyze(SplitStore(tmp_path, "prose").files, lines=CALLS))
    tab.press("All processes")
    assert "Promoted to primary" in tab.places()


@pytest.mark.slow
@pytest.mark.parametrize("length", [8, 24])
def test_a_long_cycle_shows_the_steps_that_close_it(show, length):
    ring = ";".join(f"c{k}: r x{k} null, w x{(k + 1) % length} 1" for k in range(length))
    seen = show(tracekit.analyze(history(ring), checks=["isolation.serializable"]))
    assert len(seen["steps"]) == length


@pytest.mark.slow
def test_long_steps_are_shortened_until_one_is_selected(tab, show, page):
    result, execution = stale_read()
    (check,) = result.checks
    steps = execution.witness([(row, "reads " + "1234, " * 100) for row in range(7)])
    steps = tuple(replace(step, logged="a long line " * 30) for step in steps)
    violation = replace(check.violations[0], events=steps, edges=())
    check = replace(check, violations=(violation,))
    html.write_report(replace(result, checks=(check,)), execution, page)
    show()
    first = tab.page.locator(".story li").first
    assert first.locator(".logged").is_hidden()
    first.click()
    assert first.locator(".logged").is_visible()


def test_the_last_of_many_clients_is_in_sight_and_the_others_fold(tab, show, tmp_path):
    calls = [(0, ":ok", ":write", 1), (0, ":ok", ":write", 2)]
    calls += [(client, ":ok", ":read", 2) for client in range(1, 13)]
    calls += [(1, ":info", ":write", 3), (13, ":ok", ":read", 1)]
    lines = []
    for client, outcome, f, value in calls:
        prefix = f"INFO  jepsen.util - {client}"
        lines.append(f"{prefix}\t:invoke\t{f}\t{'nil' if f == ':read' else value}\n")
        lines.append(f"{prefix}\t{outcome}\t{f}\t{value if outcome == ':ok' else ':timed-out'}\n")
    (tmp_path / "jepsen.log").write_text("".join(lines))

    seen = show(tracekit.analyze(tmp_path / "jepsen.log"))
    assert (seen["tab"], seen["drawer"]) == ("History", 0)
    assert tab.page.locator(".moment .name").all_text_contents()[:4] == ["value", "0", "13", "1"]
    assert tab.page.locator(".folded .name").count() == 12
    tab.press("unfold 12 other processes")
    assert tab.page.locator(".folded").count() == 0
    tab.press("State")
    assert {table for table, _, _ in read_panel(tab)} == {"Calls"}


@pytest.mark.slow
def test_the_lanes_of_the_story_come_first_and_the_others_unfold(tab, show):
    names = [f"n{k}" for k in range(1, 21)]
    lines = [f"{name} raft.init raft.term=1" for name in names]
    lines += [f"{name} raft.become_leader raft.term=2 raft.role=leader" for name in names[-2:]]
    show(tracekit.analyze(recording("\n".join(lines)), checks=["raft.election-safety"]))
    lanes = list_from_the_top(tab.places(), names)
    assert lanes[:2] == ["n19", "n20"]
    assert len(lanes) < 10
    tab.press("unfold 18 other processes")
    assert list_from_the_top(tab.places(), names) == names[-2:] + names[:-2]


@pytest.mark.slow
def test_the_list_and_the_drawer_give_their_room_to_the_picture(tab, show, page):
    seen = show(result_of("raft-lost-entry"))
    tab.press("State")
    with_drawer = look(tab, seen["article"])["picture"]
    tab.press("Findings (5)")
    assert look(tab, seen["article"])["picture"] < with_drawer < seen["picture"]
    tab.page.keyboard.type("cs")
    assert look(tab, seen["article"])["picture"] == seen["picture"]

    assert look(tab, "raft.leader-completeness/1")["drawer"] == 0
    tab.page.wait_for_url(re.compile("panes=(&|$)"))
    tab.open(page, tab.page.url.partition("#")[2], width=1600)
    tab.drawn()
    assert tab.page.locator(".states").is_hidden()
    assert tab.page.locator("nav").is_visible()


@pytest.mark.slow
def test_the_drawer_leaves_out_a_table_while_it_is_empty(tab, show):
    show(result_of("raft-lost-entry"))
    tab.press("State")
    assert "Calls" in {table for table, _, _ in read_panel(tab)}
    navigate(tab, "run?at=n1:0&panes=State")
    assert {table for table, _, _ in read_panel(tab)} == {"Raft", "Clocks"}


@pytest.mark.slow
def test_every_check_and_assumption_is_listed_and_instructions_are_in_the_help(tab, show):
    result = result_of("history-stale-read")
    show(result)
    assert "Click" not in tab.text("body")
    tab.press("Help")
    assert "Click an operation" in tab.text("dialog")
    assert "Shift-click a second event" in tab.text("dialog")
    assert "Time runs to the right" in tab.text("dialog")
    tab.press("close")

    tab.page.locator(".pointer a:visible").click()
    tab.drawn("analysis")
    listed = (*map(reword_alone, result.rests_on), *result.not_checked)
    assert all(one.replace("`", "") in tab.text(".analysis") for one in listed)
    links = tab.page.locator("a[data-check]").evaluate_all("all => all.map(a => a.dataset.check)")
    assert {check.check for check in result.checks} <= set(links)
    tab.page.locator(".checks a:has(.holds)").first.click()
    tab.says(".more:visible", "About this check")


def test_a_run_about_clocks_has_values_at_its_events_and_arrows(tab, show):
    show(tracekit.analyze(sorted(CLOCK_LOGS.iterdir()), lines=CLOCK_LINES))
    texts = [shape.text for shape in tab.picture() if shape.text]
    assert [text for text in texts if text.isdigit()] == ["1", "2", "3", "6", "2", "4", "5"]
    assert texts.count("?") == 3  # These arrows are guesses, as the lines have no message ids.
    assert "a message" not in texts


@pytest.mark.slow
def test_a_wrong_vector_is_written_at_its_step(tab, show):
    show(result_of("vector-missing-merge"))
    places = tab.places()
    assert places["[2,0]"] == pytest.approx(places["1"], abs=30)
    assert places["[1,1]"] == pytest.approx(places["2"], abs=30)
    assert "vector clocks [a, b]" in tab.text(".note")


@pytest.mark.slow
def test_the_wrong_component_is_in_sight_among_ten_processes(tab, show):
    names = tuple(f"worker{k}" for k in range(10))
    script = Script(names)
    for k, name in enumerate(names):
        script.event(name, "internal", vclock=[0] * k + [1])
    script.event(names[9], "send", message=1, vclock=[0] * 9 + [2])
    script.event(names[0], "receive", message=1, vclock=[2])
    show(tracekit.analyze(script.builder.build(), checks=["clock.vector"]))
    cell = tab.page.locator(".cell.asked").bounding_box()
    pane = tab.page.locator(".moment:visible").bounding_box()
    assert cell["x"] + cell["width"] <= pane["x"] + pane["width"]
    assert "6 of 10 components" in tab.text(".moment figcaption")


@pytest.mark.slow
@pytest.mark.parametrize("time", ["", "12:00:00 "])
def test_a_read_is_to_the_right_of_its_write(tab, show, tmp_path, time):
    logs = {
        "a": ["sees y 3", "sees x 1"],
        "b": ["sees x 2", "sets y 3"],
        "c": ["sets x 1", "sets x 2"],
    }
    for name, lines in logs.items():
        (tmp_path / f"{name}.log").write_text("".join(f"{time}{line}\n" for line in lines))
    templates = ["sets {key} {value} => write took=0", "sees {key} {value} => read took=0"]
    paths = sorted(tmp_path.glob("*.log"))
    result = tracekit.analyze(paths, lines=templates, checks=["consistency.causal"])
    show(result)
    boxes = tab.page.locator(".ties .operation").all()
    boxes.sort(key=lambda box: box.bounding_box()["x"])
    steps = [" ".join(box.text_content().split()[:2]) for box in boxes]
    assert steps == ["writes 1", "writes 2", "reads 2", "writes 3", "reads 3", "reads 1"]
    positions = result.execution.derive(Numbering).positions(["c:2", "b:1", "b:2", "a:1"])
    assert positions.tolist() == sorted(positions)


@pytest.mark.slow
def test_a_long_run_of_long_vectors_opens_on_its_first_own_components(tab, show):
    script = Script(tuple("abcdef"))
    for count in range(1, 301):
        for k, name in enumerate("abcdef"):
            script.event(name, "internal", vclock=[0] * k + [count])
    show(tracekit.analyze(script.builder.build(), checks=["clock.vector"]))
    texts = [shape.text for shape in tab.picture()]
    assert [texts.count(value) for value in ("1", "5", "300")] == [6, 6, 0]
    assert "own component" in tab.text(".note")


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("fault", "fields", "lane"),
    [
        ("fault.pause", {"fault__process": "n2"}, "n2"),
        ("fault.partition", {"fault__groups": ["n1", "n2"]}, "nemesis"),
    ],
)
def test_a_fault_is_not_drawn_on_a_client(tab, show, fault, fields, lane):
    script = Script(("c1", "c2"), Run(model="register"))

    def call(client, f, value, server):
        for kind in ("invoke", "ok"):
            script.event(client, kind, f=f, value=value, replica__server=server)

    call("c1", "write", 1, "n1")
    script.event("nemesis", "fault", fault, **fields)
    call("c1", "write", 2, "n1")
    script.event("nemesis", "fault", f"{fault}-end", **fields)
    call("c2", "read", 1, "n2")
    result = tracekit.analyze(script.builder.build(), complete=True)
    assert show(result)["tab"] == "History"
    assert result.violations[0].story[1].event == "nemesis:0"
    tab.press("All processes")
    places = tab.places()
    assert places["2"][1] == places[lane][1]
