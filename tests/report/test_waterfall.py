"""The page of a recording of spans."""

from __future__ import annotations

from pathlib import Path

from click.testing import CliRunner

from tests.inputs.read.formats.tracing.spans import span, trace_of
from tests.report.browser import Tab
from tracekit.cli.main import tracekit_command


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
