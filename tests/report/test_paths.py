"""A call's path in the page."""

import pytest

import tracekit
from tests.report.browser import Tab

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
    events = result.events()
    call = events.index[events["kind"] == "ok"][3]
    path = result.critical_path(call)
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
