"""The lanes in a browser: the cut, the cursor, what is left out, and the matches of a search."""

import math
import re
from itertools import combinations, pairwise

import pytest

import tracekit
from tests.reference.own_nodes import Election
from tests.report.first_screen import HEIGHT
from tests.report.panel import navigate, read_panel
from tests.report.runs import Script
from tests.support.samples import result_of
from tracekit.cli.main import main

pytestmark = pytest.mark.slow

SNAPSHOT_TABLE = """process,event,msg_type,msg_id,snapshot_id
A,checkpoint,,,1
A,send,MARKER,k1,1
B,send,APP,m1,
B,send,APP,m2,
B,send,APP,m3,
B,receive,MARKER,k1,1
B,checkpoint,,,1
B,send,MARKER,k2,1
A,receive,APP,m1,
A,receive,APP,m2,
A,receive,APP,m3,
A,receive,MARKER,k2,1
"""
CUT = {"stroke-width": "2.5"}
MARKER = {"stroke-dasharray": "2 3"}
ORPHAN = {"stroke-width": "2.6"}
STORY_ARROW = {"stroke-width": "2.2"}


@pytest.fixture
def show(tab, tmp_path):
    def show_(result, place="", width=1280):
        result.write_html(tmp_path / "page.html")
        tab.open(tmp_path / "page.html", place, width=width, height=HEIGHT)
        tab.drawn()

    return show_


def simulate(folder, *arguments):
    with pytest.raises(SystemExit):
        main(["simulate", *arguments, "-o", str(folder / "run.parquet")])
    return tracekit.analyze(folder / "run.parquet")


def analyze_table(folder, text, **options):
    (folder / "run.csv").write_text(text)
    return tracekit.analyze(folder / "run.csv", accept=True, **options)


def find_lines(picture, style):
    """The corners of each line that is drawn in this style."""
    paths = [shape.get("d") for shape in picture if style.items() <= shape.attrib.items()]
    corners = [re.findall(r"[ML]([-\d.e]+) ([-\d.e]+)", path) for path in paths]
    return [[(float(x), float(y)) for x, y in line] for line in corners]


def move_along(start, end, share):
    return tuple(a + (b - a) * share for a, b in zip(start, end, strict=True))


def is_inside(cut, point):
    """Whether a point lies to the left of the cut's line."""
    x, y = point
    (x1, y1), (x2, y2) = next((a, b) for a, b in pairwise(cut) if a[1] <= y < b[1])
    return x < x1 + (x2 - x1) * (y - y1) / (y2 - y1)


def count_backwards(picture, style, gap=5):
    """Counts the arrows that lead into the cut. Each stops `gap` pixels short of its event."""
    (cut,) = find_lines(picture, CUT)
    arrows = find_lines(picture, style)
    assert arrows
    count = 0
    for start, tip in arrows:
        end = move_along(start, tip, 1 + gap / math.dist(start, tip))
        count += is_inside(cut, end) and not is_inside(cut, start)
    return count


def list_lanes(tab):
    return [shape.text for shape in tab.picture() if shape.get("x") == "6"]


def has_cursor(tab):
    return any("h1.5v" in shape.get("d", "") for shape in tab.picture())


def test_no_marker_crosses_the_cut_of_any_simulated_snapshot_backwards(tab, show, tmp_path):
    show(simulate(tmp_path, "chandy-lamport", "--seed", "1", "--operations", "60"))
    links = tab.page.locator(".snapshots a").evaluate_all("all => all.map(a => a.hash.slice(1))")
    assert len(links) > 1
    for place in ["run", *links]:
        navigate(tab, place)
        assert count_backwards(tab.picture(), MARKER) == 0, place


def test_a_marker_in_a_table_stays_outside_the_cut_all_the_way(tab, show, tmp_path):
    show(analyze_table(tmp_path, SNAPSHOT_TABLE, checks=["snapshot.consistent"]))
    tab.says(".note", "3 messages in flight")
    picture = tab.picture()
    (cut,) = find_lines(picture, CUT)
    markers = find_lines(picture, MARKER)
    assert len(markers) == 2
    for start, end in markers:
        assert not any(is_inside(cut, move_along(start, end, k / 20)) for k in range(21))


def test_an_inconsistent_cut_keeps_its_orphan(tab, show):
    show(result_of("snapshot-inconsistent-cut"))
    assert count_backwards(tab.picture(), ORPHAN, gap=11) == 1
    tab.says(".note", "1 message received but not yet sent")


@pytest.mark.parametrize("source", ["simulator", "table"])
def test_the_lanes_of_raft_open_with_the_cursor_at_the_last_election(tab, show, tmp_path, source):
    if source == "simulator":
        result = result_of("raft-healthy")
    else:
        roles = [("n1", "Candidate"), ("n2", "Follower"), ("n1", "Leader"), ("n3", "Follower")]
        rows = [f"{node},{role},{term}" for term in range(1, 41) for node, role in roles]
        lines = [f"{time},{row}\n" for time, row in enumerate(rows)]
        result = analyze_table(tmp_path, "timestamp,node_id,state,current_term\n" + "".join(lines))
    show(result, "run?panes=State")
    assert tab.text(".tabs [aria-pressed=true]") == "Leaders"
    assert tab.text(".position").startswith("At the end")

    tab.press("All processes")
    assert has_cursor(tab)
    leader = tab.text(".position b bdi").partition(":")[0]
    panel = read_panel(tab)
    assert panel["Raft", leader, "role"] == "leader"
    term = int(panel["Raft", leader, "term"])
    labels = [re.search(r"term (\d+)$", text) for text in tab.places()]
    assert max(int(label[1]) for label in labels if label) == term
    position = tab.text(".position")

    tab.page.wait_for_url(re.compile("tab=lanes"))
    link = tab.page.url.partition("#")[2]
    tab.press("Leaders")
    assert tab.text(".position").startswith("At the end")
    navigate(tab, link)
    assert tab.text(".position") == position


def test_a_healthy_store_has_its_cursor_in_view_and_no_clutter(tab, show, tmp_path):
    show(simulate(tmp_path, "causal-kv", "--seed", "3", "--operations", "40"), "run?tab=lanes")
    assert has_cursor(tab)
    assert list_lanes(tab) == ["n1", "n2", "n3", "c1", "c2", "c3", "c4"]
    texts = [shape.text for shape in tab.picture() if shape.text]
    assert any(text.startswith("applies update") for text in texts)
    assert not any(text.startswith("is in state") for text in texts)
    tab.press("unfold 3 other processes")
    assert len(list_lanes(tab)) == 10


def test_the_names_of_events_keep_their_distance(tab, show):
    show(result_of("raft-healthy"), "run?tab=lanes&lanes=*")
    paths = [shape.get("d", "") for shape in tab.picture() if shape.get("opacity") == "0.85"]
    backgrounds = [re.fullmatch(r"M(\S+) (\S+)h(\S+)v11h\S+z", path) for path in paths]
    boxes = [tuple(map(float, match.groups())) for match in backgrounds if match]
    assert len(boxes) > 10
    for (x1, y1, width), (x2, y2, _) in combinations(sorted(boxes), 2):
        assert x2 - (x1 + width) >= 2 or abs(y2 - y1) >= 13


def test_a_lane_appears_once_it_has_something_in_view_or_is_named(tab, show):
    script = Script(("busy", "caller", "receiver", "late", "last"))
    script.event("caller", "invoke", f="read")
    for k in range(100):
        script.event("busy", "internal")
        if k == 15:
            script.event("busy", "send", message=1)
        if k == 35:
            script.event("late", "internal")
    script.event("receiver", "receive", message=1)
    script.event("caller", "ok", f="read")
    script.event("last", "internal")
    view = "run?tab=lanes&w=busy:10~busy:30"
    show(tracekit.analyze(script.builder.build()), view)
    at_first = ["busy", "caller", "receiver"]
    assert list_lanes(tab) == at_first

    x, y = tab.places()["busy"]
    tab.page.mouse.move(x + 800, y)
    tab.page.mouse.down()
    tab.page.mouse.move(x + 200, y)
    tab.page.wait_for_url(re.compile("w=busy:2"))
    assert "unfold 2 other" in tab.text(".note")
    tab.page.mouse.up()
    assert list_lanes(tab) == [*at_first, "late"]

    navigate(tab, f"{view}&lanes=busy+last")
    assert list_lanes(tab) == ["busy", "last"]


def test_the_requests_for_a_double_vote_start_in_view(tab, show, tmp_path):
    show(simulate(tmp_path, "raft", "--mutant", "vote-twice", "--seed", "0"))
    assert tab.page.locator("article:visible").get_attribute("id") == "raft.one-vote-per-term/1"
    picture = tab.picture()
    dots = [re.match(r"M(\S+) (\S+)a(\S+) ", shape.get("d", "")) for shape in picture]
    centers = [(float(dot[1]) + float(dot[3]), float(dot[2])) for dot in dots if dot]
    starts = [start for start, _ in find_lines(picture, STORY_ARROW)]
    assert len(starts) == 2
    assert all(pytest.approx(start, abs=1) in centers for start in starts)


@pytest.mark.parametrize("width", [1280, 390])
def test_a_search_lists_the_matches_of_the_whole_run_in_sight(tab, show, width):
    result = result_of("raft-healthy")
    show(result, width=width)
    tab.page.keyboard.type("/request_vote_response\n")
    tab.says("output", " events")
    lines = tab.page.locator(".listing button")
    assert f"of {lines.count()} events" in tab.text("output")
    box = tab.page.locator(".listing [aria-current=true]").bounding_box()
    at_match = "([x, y]) => document.elementFromPoint(x, y).closest('.listing') !== null"
    assert tab.page.evaluate(at_match, [box["x"] + 20, box["y"] + 5])
    assert tab.page.evaluate("scrollY + document.querySelector('#run .side').scrollTop") == 0

    lines.first.click()
    assert tab.text(".position b bdi") == tab.text(".listing .id")
    assert has_cursor(tab)
    tab.page.get_by_label("Find events").fill("")
    lines.first.wait_for(state="detached")


def test_the_message_of_a_users_protocol_shows_its_fields(show, tab):
    show(tracekit.analyze(tracekit.simulate(Election, faults="none")))
    tab.page.get_by_placeholder("find:").fill("n1:1")
    tab.page.keyboard.press("Enter")
    tab.page.get_by_text("sends Candidate(name=n1) to n2").first.wait_for()
    assert "record:name" in tab.page.inner_text("body")
