"""Every sample's report in a browser: no console error, a label for each step, and no text on top
of another.
"""

import json
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cache
from itertools import combinations
from pathlib import Path
from typing import Any

import pytest

from tests.report.browser import DRAWN, Tab
from tests.report.first_screen import HEIGHT, find_flaws, look
from tests.report.fonts import USE_NARROW_FONT, WIDE_FONT, fonts_in_use
from tests.report.runs import end_times_only
from tests.support.samples import result_of
from tracekit.api.result import Result
from tracekit.report.html.data import Report
from tracekit.report.html.page import page
from tracekit.trace.schema import Kind

pytestmark = pytest.mark.slow

SAMPLES = {
    path.stem: path
    for path in sorted((Path(__file__).parents[2] / "sample_traces").glob("*.parquet"))
}
PAGES = 8
"""Several reports share a page, because loading one costs far more than switching between its
runs."""
PHONE_SAMPLES = (
    "raft-figure8", "raft-stale-reads", "paxos-ignore-accepted", "pbft-too-many-byzantine", "vector-missing-merge",
    "dht-acknowledged-key-lost", "spans-slow-checkout", "chandy-lamport", "multi-paxos-healthy", "lock-leases-overlap",
    "commit-vote-changed", "sessions-bounded-staleness-read-too-stale", "sessions-causal-memory-cyclichb",
)  # fmt: skip
LOOK = """async (k, drawn) => {
  const [root, run] = [document.documentElement, document.querySelectorAll(".run")[k]];
  const seen = { article: run.querySelector("article").id, picture: [], lanes: [] };
  location.hash = seen.article;
  await drawn(seen.article);
  seen.width = root.scrollWidth;
  for (const text of run.querySelectorAll(".moment svg text:not(.step text)")) {
    const { left, top, right, bottom } = text.getBoundingClientRect();
    if (right > left) seen.picture.push([text.textContent, left, top + 2, right, bottom - 2]);
  }
  const pen = run.querySelector(".lanes canvas").getContext("2d");
  const { fillText, translate } = pen;
  pen.translate = (...by) => { seen.lanes = []; translate.apply(pen, by); }; // each painting begins with this
  pen.fillText = (text, x, y) => {
    const size = pen.measureText(text);
    seen.lanes.push([text, x - size.actualBoundingBoxLeft, y - size.actualBoundingBoxAscent,
      x + size.actualBoundingBoxRight, y + size.actualBoundingBoxDescent]);
    fillText.call(pen, text, x, y);
  };
  run.querySelector(".tabs button + button").click();
  if (!seen.lanes.length) dispatchEvent(new Event("resize"));
  Object.assign(pen, { fillText, translate });
  return JSON.stringify(seen); // Playwright is slow with many small values
}"""
"""Opens a run's first article. Returns the box of each text in its picture, and of each one painted
in its lanes."""
TEXT_WIDTH = """() => {
  const pen = document.querySelector(".run:not([hidden]) .lanes canvas").getContext("2d");
  pen.font = `12px ${getComputedStyle(document.body).fontFamily}`;
  return pen.measureText("receives the write").width;
}"""


def overlaps(texts: list[list[Any]]) -> Iterator[str]:
    for (a, left, top, right, bottom), (b, *other) in combinations(texts, 2):
        if (
            min(right, other[2]) - max(left, other[0]) > 1
            and min(bottom, other[3]) - max(top, other[1]) > 1
        ):
            yield f"{a!r} overlaps {b!r}"


def flaws_of(report: Report, seen: Mapping[str, Any]) -> Iterator[str]:
    yield from overlaps(seen["picture"])
    yield from overlaps(seen["lanes"])
    trace = report.drawn.trace
    painted = [text for text, *_ in seen["lanes"]]
    assert painted
    article = next((one for one in report.articles if one.id == seen["article"]), report.snapshot)
    for number, (step, role) in enumerate(article.steps if article else (), 1):
        # A bar has a label of its own.
        has_bar = Kind.INVOKE <= trace.kind[trace.find(step.event)] <= Kind.INFO
        badge = "+" if role == "part" else str(number)
        if badge not in painted or not (has_bar or step.text in " ".join(painted)):
            yield f"step {number} lacks its number or its whole label"


def report_of(name: str, result: Result) -> Report:
    return Report(result, result.require_execution(), f"{name}/")


def open_reports(tab: Tab, folder: Path, reports: Sequence[Report], width: int) -> None:
    (folder / "page.html").write_text(page(reports), "utf-8")
    tab.open(folder / "page.html", width=width, height=HEIGHT)
    tab.drawn()


def flaws(tab: Tab, reports: Sequence[Report]) -> list[str]:
    """The flaws of all reports on the open page."""
    found = []
    for k, report in enumerate(reports):
        seen = json.loads(tab.page.evaluate(f"(k) => ({LOOK})(k, {DRAWN})", k))
        assert seen["width"] <= tab.page.viewport_size["width"]
        found += [f"{seen['article']}: {flaw}" for flaw in (*flaws_of(report, seen), *tab.console)]
        tab.console.clear()
    return found


@pytest.fixture(scope="module")
def sample() -> Callable[[str], Report]:
    """Returns a sample's report by name. Each sample is analyzed only once."""
    return cache(lambda name: report_of(name, result_of(name)))


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize("first", range(PAGES))
def test_every_sample_is_legible(
    tab: Tab, tmp_path: Path, sample: Callable[[str], Report], first: int
) -> None:
    reports = [sample(name) for name in list(SAMPLES)[first::PAGES]]
    open_reports(tab, tmp_path, reports, 1280)
    assert flaws(tab, reports) == []
    articles = [article.id for report in reports for article, _ in report.findings]
    assert [(name, flaw) for name in articles for flaw in find_flaws(look(tab, name))] == []


def test_samples_are_legible_on_a_phone(
    tab: Tab, tmp_path: Path, sample: Callable[[str], Report]
) -> None:
    reports = [sample(name) for name in PHONE_SAMPLES]
    open_reports(tab, tmp_path, reports, 390)
    assert fonts_in_use(tab.page, ".head h2") == {WIDE_FONT}
    assert flaws(tab, reports) == []


def test_samples_are_legible_in_a_narrow_font(
    tab: Tab, tmp_path: Path, sample: Callable[[str], Report]
) -> None:
    reports = [
        sample(name)
        for name in ("pbft-trust-primary", "raft-stale-reads", "sessions-causal-memory-cyclichb")
    ]
    open_reports(tab, tmp_path, reports, 390)
    wide = tab.page.evaluate(TEXT_WIDTH)
    tab.page.evaluate(USE_NARROW_FONT)
    assert tab.page.evaluate(TEXT_WIDTH) < 0.9 * wide
    assert flaws(tab, reports) == []


def test_a_history_with_end_times_only_is_legible(tab: Tab, tmp_path: Path) -> None:
    reports = [report_of("ends", end_times_only())]
    open_reports(tab, tmp_path, reports, 1280)
    assert flaws(tab, reports) == []
    assert "NaN" not in tab.page.locator(".moment").inner_html()
    assert "the start of each call is assumed" in tab.page.locator(".moment").text_content()
