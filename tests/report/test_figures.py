"""A result's frames and Plotly figures."""

from itertools import combinations, product
from pathlib import Path

import pandas as pd
import pytest

import tracekit
from tracekit import TracekitError

pytestmark = pytest.mark.slow
TABLES = Path(__file__).parents[1] / "cases/textbook-tables"
UNPLACED = TABLES / "snap2_ok.jsonl"
SAMPLES = sorted(path.stem for path in Path(__file__).parents[2].glob("sample_traces/*.parquet"))


@pytest.fixture(scope="module")
def raft():
    return tracekit.analyze(tracekit.simulate("raft", nodes=5, seed=7))


def points(figure):
    """Returns where each event is drawn, by its name."""
    marks = [layer for layer in figure.data if layer.customdata]
    return {
        name: (x, y)
        for one in marks
        for name, x, y in zip(one.customdata, one.x, one.y, strict=True)
    }


def arrows(figure, name):
    """Returns the events at both ends of each line in a layer."""
    event_at = {x: event for event, (x, _) in points(figure).items()}
    ends = [x for layer in figure.select_traces({"name": name}) for x in layer.x]
    return {(event_at[a], event_at[b]) for a, b in zip(ends[::3], ends[1::3], strict=True)}


def labels(figure):
    """Returns the labels of each lane, from left to right."""
    by_lane = {}
    for layer in figure.select_traces({"name": "label"}):
        for _, y, text in sorted(zip(layer.x, layer.y, layer.text, strict=True)):
            by_lane.setdefault(figure.layout.yaxis.ticktext[round(y)], []).append(text)
    return by_lane


def named(trace, edges):
    return set(zip(map(trace.event, edges.sources), map(trace.event, edges.targets), strict=True))


def verdicts(result):
    return [(check.check, check.verdict, check.violations_total) for check in result.checks]


@pytest.mark.sweep(slow=14)
@pytest.mark.parametrize("sample", SAMPLES)
def test_frames_and_figures_are_true_to_the_run(sample):
    result = tracekit.analyze(sample)
    trace = result.execution.trace
    figure = result.plot()
    shown = points(figure)
    assert set(result.witness().index) <= shown.keys()
    lanes = figure.layout.yaxis.ticktext
    assert all(name.startswith(f"{lanes[y]}:") for name, (_, y) in shown.items())
    if result.events().index.is_unique:
        messages = named(trace, result.execution.happens_before.edges())
        drawn = arrows(figure, "message") | arrows(figure, "link from vector clocks")
        drawn |= arrows(figure, "marker")
        assert drawn == {ends for ends in messages if set(ends) <= shown.keys()}

    assert verdicts(tracekit.analyze(result.events())) == verdicts(result)
    assert all(one.applicable for one in result.checks if one.verdict in ("holds", "violated"))


def test_a_violated_check_is_applicable():
    assert tracekit.analyze("raft-two-leaders-in-term")["raft.election-safety"].applicable


def writes(texts):
    return pd.DataFrame({"process": "a", "kind": "ok", "f": "write", "value": texts})


def test_values_are_typed_and_go_back_unchanged():
    texts = ["1", '"1"', "[1,2]", "1.10", "null", '"null"', str(2**70), None]
    result = tracekit.analyze(writes(texts))
    events = result.events()
    assert list(events.value[:-1]) == [1, "1", [1, 2], 1.1, None, "null", 2**70]
    assert list(events.index[events.value == 1]) == ["a:0"]
    again = tracekit.read_trace(events).get("value").to_arrow().to_pylist()
    assert again == result.execution.trace.get("value").to_arrow().to_pylist()


def test_strings_stay_strings_when_pandas_saves_them(tmp_path):
    events = tracekit.analyze(writes(['"1"', '"null"'])).events()
    events.to_parquet(tmp_path / "run.parquet")
    assert list(tracekit.analyze(tmp_path / "run.parquet").events().value) == ["1", "null"]


def test_a_selection_does_not_pass_for_the_whole_run(raft):
    past = raft.events(raft.execution.happens_before.past("n1:41"))
    assert "n1:40" in past.index and "n1:41" not in past.index
    assert tracekit.analyze(past).verdict == "unknown"


def test_a_healthy_run_has_an_empty_witness(raft):
    assert raft.witness()[["step", "text", "process"]].empty


def test_the_state_is_what_each_process_last_recorded():
    state = tracekit.analyze("raft-figure8").state("n1:20")
    assert state["Raft", "term"].dropna().to_dict() == {"n1": 2, "n2": 1, "n3": 1}
    assert state["Calls", "in progress"]["c1"] == "write k2 1"


def test_a_large_run_says_how_to_choose_a_stretch(raft):
    with pytest.raises(TracekitError, match="at most 2,000") as caught:
        raft.plot()
    _, event, _, condition, _ = caught.value.help.split("'")
    assert event in points(raft.plot(around=event))
    assert "n1:0" in points(raft.plot(where=condition))


def test_every_way_to_select_draws_the_same_events(raft):
    events = raft.events()
    mask = events.lamport < 9
    for where in ("lamport < 9", mask, mask[::-1], events[mask], set(events[mask].index)):
        assert points(raft.plot(where=where)).keys() == set(events[mask].index)


def test_a_diagram_to_scale_is_in_seconds(raft):
    times = raft.events().true_time_ns
    x, _ = points(raft.plot(around="n1:41", to_scale=True))["n1:41"]
    assert x == pytest.approx((times["n1:41"] - times.min()) / 1e9)


@pytest.mark.parametrize(
    ("table", "lane", "expected", "axis"),
    [
        ("lam1_bad.parquet", "P2", ["3", "4"], "Lamport clocks"),
        ("vc3_ok.csv", "p1", ["[0,1]", "[1,2]", "[1,3]"], "vector clocks [p0, p1]"),
        ("lin1_ok.csv", "B", ["read x → 0", "read x → 1"], "not to scale"),
        ("lin1_bad.csv", "A", ["write x 0", "write x 1"], "not to scale"),
        ("raft1_ok.csv", "n3", ["term 1", "term 2", "leads term 2"], "not to scale"),
    ],
)
def test_clocks_calls_and_terms_are_labeled(table, lane, expected, axis):
    figure = tracekit.analyze(TABLES / table).plot()
    assert labels(figure)[lane] == expected
    assert figure.layout.xaxis.title.text.endswith(axis)


def test_a_stretch_shows_the_term_that_began_before_it(raft):
    event = raft.events().query("process == 'n1'").index[-1]
    term = raft.state(event)["Raft", "term"]["n1"]
    (text,) = labels(raft.plot(where=[event]))["n1"]
    assert text.endswith(f"term {term}")


def test_the_culprits_call_gets_room_first():
    calls = [("ann", "put", "shopping-cart", i, 2 * i, 2 * i + 1) for i in range(100)]
    result = tracekit.analyze([*calls, ("ann", "get", "shopping-cart", 98, 300, 301)])
    texts = labels(result.plot(where=result.events()))["ann"]
    assert "get shopping-cart → 98" in texts and len(texts) < 20


def test_states_that_are_only_hashes_get_no_label():
    result = tracekit.analyze(tracekit.simulate("causal-kv", operations=5))
    digests = set(result.events()["replica.digest"].dropna())
    texts = [text for lane in labels(result.plot()).values() for text in lane]
    assert digests and texts and not any(digest in text for digest in digests for text in texts)


def test_the_charts_have_names(raft):
    assert raft.charts()["latency"].layout.title.text.startswith("Operation latency")


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize("seed", range(4))
@pytest.mark.parametrize("protocol", ["chandy-lamport", "lai-yang"])
def test_the_cut_of_a_correct_snapshot_is_consistent_and_drawn_where_it_is(protocol, seed):
    result = tracekit.analyze(tracekit.simulate(protocol, seed=seed, operations=40))
    events = result.events()
    for id in events["snapshot.id"].dropna().unique():
        cut = result.snapshot(id)
        assert cut.consistent
        recorded = events[(events.name == "snapshot.record") & (events["snapshot.id"] == id)]
        balances = result.state(cut)["Balances and channels", "balance"].dropna().to_dict()
        assert balances == dict(zip(recorded.process, recorded["snapshot.value"], strict=True))

        figure = result.plot(cut=id)
        markers = arrows(figure, "marker")
        assert bool(markers) == (protocol == "chandy-lamport")
        assert all(events.name[send] == "snapshot.marker" for send, _ in markers)
        assert all(events.name[send] != "snapshot.marker" for send, _ in arrows(figure, "message"))
        assert arrows(figure, "in flight") == named(result.execution.trace, cut.in_flight) - markers
        (line,) = figure.select_traces({"name": f"snapshot {id}"})
        crossing = {round(y): x for x, y in zip(line.x, line.y, strict=True) if x is not None}
        for event, (x, y) in points(figure).items():
            assert event.startswith("nemesis") or (x < crossing[y]) == (event in cut)


def test_an_inconsistent_cut_is_not_repaired():
    result = tracekit.analyze("snapshot-inconsistent-cut")
    offending = named(result.execution.trace, result.snapshot().offending)
    assert offending and arrows(result.plot(), "sent after the cut") == offending


def test_wrong_arguments_are_explained(raft):
    other = tracekit.analyze("snapshot-inconsistent-cut")
    calls = {
        "no violation 'n1:4'": lambda: raft.plot("n1:4"),
        "no event n9:1": lambda: raft.plot(around="n9:1"),
        "no such row": lambda: raft.state(10**6),
        "cannot be combined": lambda: raft.plot(around="n1:4", where="seq < 9"),
        "no events to draw": lambda: raft.plot(where=[]),
        "another result": lambda: raft.witness(other.violations[0]),
        "another run": lambda: raft.plot(cut=other.snapshot()),
        "no snapshots": raft.snapshot,
        "no snapshot 9": lambda: other.snapshot(9),
        "not every event has a time": lambda: tracekit.analyze(writes(["1"])).plot(to_scale=True),
        "does not show when b": lambda: tracekit.analyze("snapshot-never-recorded").snapshot(1),
        "does not show when": tracekit.analyze(UNPLACED).snapshot,
    }
    for message, call in calls.items():
        with pytest.raises(TracekitError, match=message):
            call()


def test_hovering_shows_the_clocks_and_markup_stays_text(browser):
    name = '<a href="x">$a$</a>'
    events = {"process": [name, "b"], "kind": ["send", "receive"], "message": 1, "lamport": [5, 2]}
    figure = tracekit.analyze(pd.DataFrame(events | {"vclock": [[1, 0], [1, 1]]})).plot()
    with browser.new_page() as page:
        page.set_content(figure.to_html())
        page.locator(".point").last.hover(force=True)
        hovered = page.locator(".hovertext").text_content()
        assert "Lamport clock: 2" in hovered and f"vector clock: {name}=1, b=1" in hovered
        assert name in page.locator(".ytick").all_text_contents()
        assert page.locator(".main-svg a").count() == 0


def test_labels_are_text_and_neither_overlap_nor_leave_the_picture(browser, raft):
    keys = ["<b>$a$</b>", "W" * 50, "鍵" * 9, "\x1b" * 4, "k"]
    clients = ["a", "W" * 20]
    calls = [(clients[i % 2], "put", keys[i % 5], i, 2 * i, 2 * i + 1) for i in range(40)]
    figures = (
        tracekit.analyze("lamport-mutex").plot(around="n3:12"),
        raft.plot(where="seq < 60", to_scale=True),
        tracekit.analyze(calls).plot(),
    )
    measure = "all => all.map(one => one.getBoundingClientRect().toJSON())"
    with browser.new_page() as page:
        page.set_content(figures[0].to_html(div_id="figure"))
        for figure, width in product(figures, (700, 1100)):
            figure.layout.width = width
            page.evaluate("json => Plotly.newPlot('figure', JSON.parse(json))", figure.to_json())
            boxes = page.locator(".textpoint text").evaluate_all(measure)
            (frame,) = page.locator(".svg-container").evaluate_all(measure)
            assert len(boxes) > 5
            assert all(frame["left"] < one["left"] < one["right"] < frame["right"] for one in boxes)
            for a, b in combinations(boxes, 2):
                is_beside = a["right"] <= b["left"] or b["right"] <= a["left"]
                assert is_beside or a["bottom"] <= b["top"] or b["bottom"] <= a["top"]
        assert "put <b>$a$</b> 0" in page.locator(".textpoint").all_text_contents()
