"""A call's path in the page."""

import pytest

import tracekit
from tests.record.support import ROOT
from tests.record.support import tracekit as run
from tests.report.browser import Tab
from tests.support.platforms import needs_unix
from tracekit.report.html import paths

CLUSTER = ROOT / "docs/examples/hops/cluster.py"

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def stale(tmp_path_factory):
    result = tracekit.analyze("raft-stale-reads")
    page = tmp_path_factory.mktemp("paths") / "page.html"
    result.write_html(page)
    return result, page


def list_bars(tab, figure):
    return tab.page.locator(f".paths > {figure} .operation title").all_text_contents()


def assert_shows(bars, path):
    steps = path[(path["took_ns"] > 0) | (path["kind"] != "process")]["text"]
    assert [bar.partition(" (")[0] for bar in bars] == steps.tolist()


def test_a_stale_read_has_its_path_beside_that_of_the_missed_write(tab: Tab, stale):
    result, page = stale
    tab.open(page)
    tab.drawn()
    tab.press("Path")
    tab.says(".paths .missed figcaption", "The write that it missed")
    tab.says(".stage .legend", "path of the missed write")

    write, read = result.violations[0].events[-2:]
    assert_shows(list_bars(tab, ":first-child"), result.critical_path(read.event))
    assert_shows(list_bars(tab, ".missed"), result.critical_path(write.event))


def test_selecting_a_call_marks_its_path_and_the_url_keeps_it(tab: Tab, stale):
    result, page = stale
    path = result.critical_path("slowest")
    call = path.index[-1]
    tab.open(page, f"run?e={call}")
    tab.drawn("run")
    tab.says(".stage .legend", "path of the call")
    tab.press("Show its path")
    assert_shows(list_bars(tab, ":first-child"), path)

    # A step selects a server's event, which is no call's end.
    tab.page.locator(".paths .operation", has_text="→").locator("rect").last.click()
    tab.page.wait_for_url(lambda url: "call=" in url and f"e={call}" not in url.replace("%3A", ":"))
    tab.page.reload()
    tab.drawn("run")
    assert_shows(list_bars(tab, ":first-child"), path)
    assert not tab.console


def test_a_fast_call_is_marked_and_says_how_to_time_it(tab: Tab, stale, tmp_path, monkeypatch):
    result, _ = stale
    monkeypatch.setattr(paths, "MAX_PICTURES", 1)
    result.write_html(tmp_path / "page.html")
    events = result.events()
    call = events.index[events["kind"] == "ok"][5]
    tab.open(tmp_path / "page.html", f"run?e={call}&tab=path")
    tab.says(".stage .legend", "path of the call")
    tab.says(".paths code", f"--path {result.critical_path(call)['since'].iloc[0]}")


@needs_unix
def test_the_delayed_hop_of_real_servers_is_in_the_paths_and_in_the_page(
    tab: Tab, tmp_path, monkeypatch
):
    monkeypatch.setenv("DELAY_MS", "300")
    options = ("--start=3", "--clients=6", "--duration=2s", "--timeout=60s", "--settle=0s")
    assert run("record", CLUSTER, *options, "--seed=1", "-o", tmp_path / "history.parquet") == 0
    result = tracekit.analyze(tmp_path)
    assert result.verdict == "holds"

    events = result.events()
    delayed = []
    for response in events.index[events["kind"] == "ok"]:
        path = result.critical_path(response)
        invoke = path["since"].iloc[0]
        assert (path["call"] == invoke).all()
        assert path["kind"].isin(["message", "process"]).all()
        assert not path[["inferred", "estimated"]].any(axis=None)
        assert path["took_ns"].sum() == events["time_ns"][response] - events["time_ns"][invoke]
        hop = path["took_ns"][path["text"] == "n1 → n3 replicate"]
        if events["f"][invoke] == "read":
            assert not path["text"].str.endswith("replicate").any()
        elif path["took_ns"][path["text"].str.contains("n2")].sum() < 290_000_000:
            assert hop.item() >= 290_000_000  # On a busy machine, n2 may be slower still.
        if len(hop) and hop.item() == path["took_ns"].max():
            delayed.append(invoke)
    writes = (events["kind"] == "ok") & (events["f"] == "write")
    assert len(delayed) > writes.sum() / 2

    # The highest point of the latency chart leads to the slowest call's path.
    result.write_html(tmp_path / "page.html")
    tab.open(tmp_path / "page.html", "charts")
    tab.drawn("charts")
    points = tab.page.locator(".chart").first.locator(".point").all()
    dot = min((point.bounding_box() for point in points), key=lambda box: box["y"])
    place = dot["x"] + dot["width"] / 2, dot["y"] + dot["height"] / 2
    tab.page.mouse.move(*place)
    tab.says(".hovertext", ":")
    tab.page.mouse.click(*place)
    tab.says(".paths .operation", "n1 → n3 replicate")
    tab.open(tmp_path / "page.html", f"run?e={delayed[0]}&tab=path")
    tab.says(".paths .most", "n1 → n3 replicate")
