"""The state panel in a browser, against an independent replay of the run."""

import re
from random import Random

import pytest

import tracekit
from tests.analysis.causes.split_store import CALLS, SplitStore
from tests.report.panel import known, navigate, read_marked, read_panel, read_terminal
from tests.report.replay import random_consistent_cut, read_events, state_at
from tests.support.samples import result_of
from tracekit.cli.main import main
from tracekit.report.html import write_report
from tracekit.report.html.axis import Numbering

pytestmark = pytest.mark.slow

FAMILIES = {
    "raft-lost-entry": "Raft",
    "chandy-lamport": "Balances and channels",
    "paxos-healthy": "Paxos",
    "multi-paxos-healthy": "State machines",
    "pbft-byzantine-primary": "PBFT",
    "three-phase-commit-split": "Atomic commit",
    "lock": "Locks",
    "lamport-mutex": "Locks",
    "causal-kv-split": "Replicas",
    "abd-split": "Replicas",
    "history-two-cas": "Calls",
    "dht": "Hash table",
    "vector-missing-merge": "Clocks",
    "zab-histories-diverge": "Latest values",
}


def open_report(tab, folder, result, place="", size=12_000_000, **window):
    write_report(result, result.require_execution(), folder / "page.html", size=size)
    tab.open(folder / "page.html", place, **window)
    tab.drawn()
    if tab.page.locator(".states").is_visible():
        tab.page.keyboard.press("s")  # Only the user's own choice outlasts the finding.
    tab.page.keyboard.press("s")


def assert_shows(panel, expected):
    """Only keys and log entries may be out of view."""
    columns = {column for _, _, column in panel}
    in_view = {
        place for place in expected if place[2] in columns or not re.search(": |^entry", place[2])
    }
    assert known(panel) == {place: expected[place] for place in in_view}


def cut_after(execution, event):
    position = execution.derive(Numbering).position
    included = execution.trace.process[position <= position[execution.trace.find(event)]]
    return {
        name: int((included == code).sum()) for code, name in enumerate(execution.trace.processes)
    }


def cursor_of(tab):
    return tab.text(".position b bdi")


@pytest.mark.sweep(slow=5)
@pytest.mark.parametrize("sample", FAMILIES)
def test_the_panel_and_the_terminal_agree_with_a_replay(tab, tmp_path, sample):
    execution = result_of(sample).require_execution()
    lanes = read_events(execution.trace)
    random = Random(sample)
    open_report(tab, tmp_path, result_of(sample))
    tables = set()
    for _ in range(8):
        cut = random_consistent_cut(lanes, random)
        navigate(tab, f"run?cut={'.'.join(map(str, cut.values()))}")
        panel = read_panel(tab)
        assert_shows(panel, state_at(lanes, cut))
        assert tab.text(".position") == "At the cut"
        tables |= {table for table, _, _ in known(panel)}
    assert FAMILIES[sample] in tables

    for row in random.sample(range(len(execution.trace)), 3):
        event = execution.trace.event(row)
        navigate(tab, f"run?at={event}")
        panel = read_panel(tab)
        assert_shows(panel, state_at(lanes, cut_after(execution, event)))
        terminal = read_terminal(execution, event)
        telling = {table for table, _, _ in known(terminal) | panel}
        assert {at: text for at, text in terminal.items() if at[0] in telling} == {
            at: panel[at] for at in panel if not at[2].startswith("entry")
        }


@pytest.fixture(scope="module")
def readme_run(tmp_path_factory):
    path = tmp_path_factory.mktemp("run") / "run.parquet"
    with pytest.raises(SystemExit):
        main(["simulate", "raft", "--nodes", "5", "--seed", "7", "-o", str(path)])
    result = tracekit.analyze(path)
    return result, read_events(result.require_execution().trace)


def go_to(tab, text):
    tab.page.keyboard.press("g")
    tab.page.keyboard.type(text)
    tab.page.keyboard.press("Enter")


def test_the_menu_leads_to_the_logs_at_an_election_and_the_commits_in_a_partition(
    tab, tmp_path, readme_run
):
    result, lanes = readme_run
    open_report(tab, tmp_path, result)
    assert (tmp_path / "page.html").read_bytes().isascii()
    assert tab.text(".top .mark") + tab.text("[aria-label=Play]") == "✓▶"
    go_to(tab, "n5 leader")
    won = [event["name"] for event in lanes["n5"]].index("raft.become_leader")
    assert cursor_of(tab) == f"n5:{won}"
    assert_shows(
        read_panel(tab), state_at(lanes, cut_after(result.require_execution(), f"n5:{won}"))
    )

    def committed_by(fault):
        earlier = (
            one
            for lane in lanes.values()
            for one in lane
            if one["true_time_ns"] < fault["true_time_ns"]
        )
        return max(one.get("raft.commit", 0) for one in earlier)

    faults = [event for event in lanes["nemesis"] if event["name"].endswith(("partition", "heal"))]
    assert committed_by(faults[2]) == committed_by(faults[3])
    go_to(tab, "partition 2:")
    assert tab.text(".progress") == "No new commit is recorded in this period."
    go_to(tab, "partition 4:")
    assert (
        tab.text(".progress")
        == f"Newly committed: entries {committed_by(faults[6]) + 1}-{committed_by(faults[7])}"
    )


def test_a_page_with_part_of_a_run_has_the_exact_state_wherever_it_has_all_events(
    tab, tmp_path, readme_run
):
    result, lanes = readme_run
    open_report(tab, tmp_path, result, size=1)
    slider = tab.page.get_by_label("Cursor", exact=True)
    exact = []
    for event in Random(1).sample(range(int(slider.get_attribute("max"))), 25):
        slider.fill(str(event))
        exact.append("lacks events" not in tab.text(".position"))
        expected = state_at(lanes, cut_after(result.require_execution(), cursor_of(tab)))
        # They do not fit.
        expected = {at: text for at, text in expected.items() if at[0] != "Clocks"}
        panel = {at: text for at, text in read_panel(tab).items() if at[0] != "Clocks"}
        assert known(panel).items() <= expected.items()
        if exact[-1]:
            assert_shows(panel, expected)
    assert 10 < sum(exact) < 25


def test_every_way_of_stepping_moves_the_same_cursor(tab, tmp_path):
    open_report(tab, tmp_path, result_of("raft-lost-entry"))
    page = tab.page
    assert cursor_of(tab) == "n1:109"
    assert {at[1:]: text for at, text in read_marked(tab).items() if at[0] == "Raft"} == {
        ("n1", "commit"): "2"
    }
    page.keyboard.press("ArrowRight")
    assert cursor_of(tab) == "n1:41"
    page.locator("article:visible .story li").nth(1).click()
    assert read_marked(tab)["Raft", "n2", "entry 2"] == "t1"
    page.mouse.click(*tab.places()["3"])
    assert read_marked(tab)["Raft", "n1", "role"] == "leader"
    page.keyboard.press("ArrowRight")
    assert cursor_of(tab) == "n1:100"
    page.keyboard.press("[")
    assert cursor_of(tab) == "n1:99"

    places = tab.places()
    tab.drag(places["3"][0], places["n3"][1], places["4"][0] - 1)
    assert cursor_of(tab) == "n3:33"
    page.keyboard.press("Space")
    page.wait_for_url(re.compile("since="))
    page.keyboard.press("Space")
    page.wait_for_url(re.compile(f"at={cursor_of(tab)}&"))
    seen = read_panel(tab), read_marked(tab)
    tab.open(tmp_path / "page.html", page.url.partition("#")[2])
    tab.drawn()
    assert (read_panel(tab), read_marked(tab)) == seen
    page.keyboard.press("Escape")
    assert cursor_of(tab) == "n1:109"


def test_a_dragged_cut_is_in_the_url_and_says_if_it_is_impossible(tab, tmp_path):
    result = result_of("lamport-mutex")
    open_report(tab, tmp_path, result, "run?cut=10.10.10")
    grip = [shape.attrib["d"] for shape in tab.picture() if "h7v14" in shape.get("d", "")][1]
    x = tab.page.locator(".lanes canvas").bounding_box()["x"] + float(grip[1:].split()[0]) + 3
    tab.drag(x, tab.places()["n2"][1], x + 400)
    moved = re.compile(r"cut=10\.(?!10)(\d+)\.10")
    tab.page.wait_for_url(moved)
    cut = {"n1": 10, "n2": int(moved.search(tab.page.url)[1]), "n3": 10}
    assert_shows(read_panel(tab), state_at(read_events(result.require_execution().trace), cut))
    assert tab.text(".position").startswith("At an impossible cut")


@pytest.mark.parametrize("width", [1280, 390])
def test_the_panel_is_visible_without_scrolling_and_finds_any_key(tab, tmp_path, width):
    open_report(
        tab,
        tmp_path,
        result_of("multi-paxos-healthy"),
        "run?cut=1.x&at=n9:1",
        width=width,
        theme="dark",
    )
    box = tab.page.locator(".states table").first.bounding_box()
    assert 0 < box["y"] < box["y"] + box["height"] <= 800
    first = ("Paxos", "n1", "instance 1: learned")
    assert first not in read_panel(tab)
    tab.page.get_by_label("Filter the state").fill("1")
    assert read_panel(tab)[first] == "read k3 (c1 #1)"


def test_a_link_to_a_fault_moves_the_cursor(tab, tmp_path):
    open_report(tab, tmp_path, result_of("raft-stale-reads"))
    tab.page.locator(".around a:visible", has_text="the partition ended").click()
    tab.says(".position", "After nemesis:2")


def test_a_search_for_a_stale_key_keeps_the_replicas_at_the_read(tab, tmp_path):
    store = SplitStore(tmp_path)
    result = tracekit.analyze(store.files, lines=CALLS)
    read = result.violations[0].events[-1].logged
    key = re.search(r"key=(\S+)", read)[1]
    open_report(tab, tmp_path, result)
    tab.page.keyboard.type(f"/{key}\n")
    tab.says(
        ".top output",
        f"{sum(key in line for lines in store.lines.values() for line in lines)} lines",
    )
    panel = read_panel(tab)
    for server, held in store.held.items():
        earlier = sum(line < read for line in store.lines[server])  # Lines begin with their time.
        assert panel["Replicas", server, f"{key}: value"] == str(held[earlier - 1][key])


def test_a_log_that_counts_from_0_is_shown_in_its_own_numbers(tab, tmp_path):
    (tmp_path / "run.log").write_text("a stores 0 of 1\nb stores 0 of 1\na stores 1 of 2\n")
    lines = ["{process} stores {index} of {term} => entry"]
    result = tracekit.analyze(tmp_path / "run.log", lines=lines)
    open_report(tab, tmp_path, result)
    navigate(tab, "run?cut=2.1")
    panel = read_panel(tab)
    assert panel["Raft", "a", "entry 0"] == "t1"
    assert panel["Raft", "a", "log"] == "0 t1, 1 t2"
    assert read_terminal(result.require_execution(), "a:1")["Raft", "a", "log"] == "0 t1, 1 t2"
