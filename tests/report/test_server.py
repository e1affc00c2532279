"""A run that is too large for one page: a file says what it lacks, a server hands it out."""

import re
from collections.abc import Iterator
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path
from threading import Thread

import pytest

from tests.report.browser import Tab
from tests.report.runs import quiet
from tracekit.report.html import write_report
from tracekit.report.html.data import Report
from tracekit.report.html.server import ReportServer


@pytest.fixture(scope="module")
def server() -> Iterator[ReportServer]:
    with ReportServer(Report(*quiet(700)), size=48_000) as serving:
        Thread(target=serving.serve_forever, args=(0.01,)).start()
        yield serving
        serving.shutdown()


def test_events_are_fetched_where_somebody_looks(server: ReportServer, tab: Tab) -> None:
    tab.open(server.url)
    tab.drawn()
    tab.press("whole run")
    tab.says(".note", "6,300 of 6,300 events · zoom in")
    box = tab.page.locator(".minimap canvas").bounding_box()
    tab.drag(box["x"] + 0.5 * box["width"], box["y"] + 25, box["x"] + 0.51 * box["width"])
    tab.says(".note", re.compile(r"^\d\d of 6,300 events$"))
    assert "density only" not in tab.places()
    tab.page.evaluate("location.hash = 'run?e=n2:333'")
    run = server.report.execution
    tab.says(".relations", f"{len(run.happens_before.past(run.trace.find('n2:333'))):,} before")


@pytest.mark.slow
def test_only_a_client_that_knows_the_address_gets_anything(server: ReportServer) -> None:
    assert server.server_address[0] == "127.0.0.1"
    answers = {
        "/": 404,
        "/events": 404,
        f"{server.root}../x": 404,
        f"{server.root}events?around=%ff&around=n1:-1": 200,
    }
    for path, status in answers.items():
        with closing(HTTPConnection("127.0.0.1", server.server_port)) as connection:
            connection.request("GET", path)
            assert connection.getresponse().status == status


@pytest.mark.parametrize(
    ("headers", "status"),
    [
        ({"Host": "site.example"}, 403),
        ({"Origin": "https://site.example"}, 403),
        ({"Host": "localhost:8000", "Origin": "http://localhost:8000"}, 200),
    ],
)
def test_websites_are_refused_and_tunnels_are_not(
    server: ReportServer, headers: dict[str, str], status: int
) -> None:
    with closing(HTTPConnection("127.0.0.1", server.server_port)) as connection:
        connection.request("GET", server.root, headers=headers)
        assert connection.getresponse().status == status


def test_a_file_says_what_it_lacks_and_how_to_get_it(
    server: ReportServer, tab: Tab, tmp_path: Path
) -> None:
    write_report(server.report.result, server.report.execution, tmp_path / "part.html", size=1)
    tab.open(tmp_path / "part.html")
    tab.drawn()
    tab.says(
        ".note",
        re.compile(
            "of 6,300 events.*because of --report-size.*tracekit show quiet.parquet --browser"
        ),
    )
    assert "density only" not in tab.places()
    tab.press("whole run")
    assert "density only" in tab.places()
