"""Every sample's report in a browser: no console error, a label for each step, and no text on top of another."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from itertools import combinations
from pathlib import Path
from typing import Any

import pytest

import tracekit
from tests.report.browser import Tab
from tests.report.runs import end_times_only
from tracekit.api.result import Result
from tracekit.report.html.data import Report
from tracekit.report.html.page import page
from tracekit.trace.schema import Kind

SAMPLES = {path.stem: path for path in sorted((Path(__file__).parents[2] / "sample_traces").glob("*.parquet"))}
PAGES = 8
"""Several reports share a page, because loading one costs far more than switching between its runs."""
NARROW = (
    "raft-figure8", "raft-stale-reads", "paxos-ignore-accepted", "pbft-too-many-byzantine", "vector-missing-merge",
    "dht-acknowledged-key-lost", "spans-slow-checkout", "chandy-lamport", "multi-paxos-healthy", "lock-leases-overlap",
)  # fmt: skip
LOOK = """async (k) => {
  const [root, run] = [document.documentElement, document.querySelectorAll(".run")[k]];
  const seen = { article: run.querySelector("article").id, picture: [], lanes: [] };
  location.hash = seen.article;
  while (root.dataset.read !== seen.article) await new Promise((resolve) => setTimeout(resolve, 10));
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
  run.querySelector(".tabs:not([hidden]) button + button")?.click();
  if (!seen.lanes.length) dispatchEvent(new Event("resize"));
  return seen;
}"""
"""Opens a run's first article. Returns the box of each text in its picture, and of each one painted in its lanes."""


def overlaps(texts: list[list[Any]]) -> Iterator[str]:
    for (a, left, top, right, bottom), (b, *other) in combinations(texts, 2):
        if min(right, other[2]) - max(left, other[0]) > 1 and min(bottom, other[3]) - max(top, other[1]) > 1:
            yield f"{a!r} overlaps {b!r}"


def flaws_of(report: Report, seen: Mapping[str, Any]) -> Iterator[str]:
    yield from overlaps(seen["picture"])
    yield from overlaps(seen["lanes"])
    trace, painted = report.drawn.trace, [text for text, *_ in seen["lanes"]]
    assert painted
    article = next((one for one in report.articles if one.id == seen["article"]), report.snapshot)
    for number, (step, _) in enumerate(article.steps if article else (), 1):
        has_bar = Kind.INVOKE <= trace.kind[trace.find(step.event)] <= Kind.INFO  # A bar has a label of its own.
        if str(number) not in painted or not (has_bar or step.text in " ".join(painted)):
            yield f"step {number} lacks its number or its whole label"


def flaws(tab: Tab, folder: Path, results: Mapping[str, Result], width: int) -> list[str]:
    reports = [Report(result, result.require_execution(), f"{name}/") for name, result in results.items()]
    (folder / "page.html").write_text(page(reports), "utf-8")
    tab.open(folder / "page.html", width=width)
    tab.drawn()
    found = []
    for k, report in enumerate(reports):
        seen = tab.page.evaluate(LOOK, k)
        assert seen["width"] <= width
        found += [f"{seen['article']}: {flaw}" for flaw in (*flaws_of(report, seen), *tab.console)]
        tab.console.clear()
    return found


@pytest.mark.parametrize("first", range(PAGES))
def test_every_sample_is_legible(tab: Tab, tmp_path: Path, first: int) -> None:
    results = {name: tracekit.analyze(SAMPLES[name]) for name in list(SAMPLES)[first::PAGES]}
    assert flaws(tab, tmp_path, results, 1280) == []


def test_samples_are_legible_on_a_phone(tab: Tab, tmp_path: Path) -> None:
    assert flaws(tab, tmp_path, {name: tracekit.analyze(SAMPLES[name]) for name in NARROW}, 390) == []


def test_a_history_with_end_times_only_is_legible(tab: Tab, tmp_path: Path) -> None:
    assert flaws(tab, tmp_path, {"ends": end_times_only()}, 1280) == []
    assert "NaN" not in tab.page.locator(".moment").inner_html()
    assert "the start of each call is assumed" in tab.page.locator(".moment").text_content()
