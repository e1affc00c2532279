"""The page of a recording of spans."""

from pathlib import Path

import pytest
from click.testing import CliRunner

from tests.inputs.read.formats.tracing.spans import span, trace_of
from tests.report.browser import Tab
from tracekit.cli.main import tracekit_command

pytestmark = pytest.mark.slow


def test_it_opens_with_the_failed_request_and_leads_to_the_slowest(
    tab: Tab, tmp_path: Path
) -> None:
    slow = [
        span(2, "client", 10, 90, trace=2),
        span(3, "server", 20, 80, 2, "bank", trace=2, name="<b>pay"),
    ]
    trace = trace_of(tmp_path, [span(1, "server", 1, 5, failed=True), *slow])
    CliRunner().invoke(
        tracekit_command, ["analyze", str(trace.path), "--report", str(tmp_path / "page.html")]
    )
    tab.open(tmp_path / "page.html")
    tab.drawn("request.failures")
    tab.says(".operation.wrong", "a s1")
    tab.open_list()
    tab.page.get_by_role("link", name="slowest request").click()
    tab.drawn("request.time")
    tab.says(".operation", "bank <b>pay")
    tab.page.locator(".operation", has_text="a s2").locator("rect").first.click()
    tab.says(".record", "calls s2")


def test_a_queued_job_has_true_totals_and_is_found_by_its_attributes(
    tab: Tab, tmp_path: Path
) -> None:
    spans = [
        span(1, "server", 0, 8, url="/jobs/job-9"),
        span(2, "producer", 1, 2, 1, job="job-90", customer=4711),
        span(3, "consumer", 9, 30, 2, "worker", job="job-9"),
    ]
    trace = trace_of(tmp_path, spans)
    CliRunner().invoke(
        tracekit_command, ["analyze", str(trace.path), "--report", str(tmp_path / "page.html")]
    )
    tab.open(tmp_path / "page.html", "request.time")
    tab.drawn("request.time")
    tab.says("h2", "took 8 ms")
    tab.says("figcaption", "and the work that it started: 30 ms")
    root = tab.page.locator(".operation").first.locator("text")
    assert root.all_text_contents() == ["a s1", "8 ms", "1 ms", "1 ms"]

    for query, status in {"job-9": "of 2 events", "4711": "of 1 event", "[": "no event"}.items():
        tab.page.get_by_role("searchbox").fill(query)
        tab.page.keyboard.press("Enter")
        tab.says(".top output", status)
