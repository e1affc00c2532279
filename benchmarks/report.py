"""Measures the HTML report of a run: its size, and how long a browser takes to show it and to move
it.

    python -m benchmarks.report FOLDER [TRACE ...]          (needs Chromium and playwright)

Without traces, it measures three recordings from `benchmarks.recordings` against their limits.
FOLDER caches them. "First picture" is when the lanes are drawn and can be moved. "Usable" is when
every field is unpacked too.
"""

import shutil
import statistics
import sys
import time
from pathlib import Path
from typing import Any

from playwright.sync_api import sync_playwright

from benchmarks.recordings import record
from tests.report.browser import NAMES
from tracekit.analysis.whole import analyze
from tracekit.execution import Execution
from tracekit.inputs.whole.one_file import read_trace
from tracekit.report.html import write_report

SHIVIZ = "ShiViz, measured earlier on 10,000 events: usable after 10,200 ms, 48,886 elements"
LIMITS: dict[str, dict[str, float]] = {
    "raft-tiny.parquet": {"usable, ms": 1000},
    "raft.parquet": {
        "file, MB": 12,
        "first picture, ms": 1000,
        "usable, ms": 3000,
        "zoom frame, ms": 50,
        "pan frame, ms": 50,
        "click, ms": 150,
        "heap, MB": 400,
        "longest freeze, ms": 200,
        "cursor step, ms": 50,
        "cursor jump, ms": 50,
    },
    "clocks.parquet": {"written, s": 60, "file, MB": 25, "usable, ms": 3000},
}
VISITS = 3
WATCH = """window.longest = 0;
window.when = {};
new MutationObserver((changes) => {
  for (const { attributeName } of changes) requestAnimationFrame(() => { when[attributeName] ??= performance.now(); });
}).observe(document, { subtree: true, attributeFilter: ["data-ready", "data-read"] });
new PerformanceObserver((list) => { for (const task of list.getEntries()) longest = Math.max(longest, task.duration); })
  .observe({ type: "longtask", buffered: true });"""
MOVE = """async () => {
  const canvas = document.querySelector("article:not([hidden]) .lanes canvas");
  const frame = () => new Promise((next) => requestAnimationFrame(() => setTimeout(next)));
  const median = async (make, target = canvas) => {
    const taken = [];
    for (let k = 0; k < 15; k++) {
      const begin = performance.now();
      target.dispatchEvent(make(k));
      await frame();
      taken.push(performance.now() - begin);
    }
    return taken.sort((a, b) => a - b)[7];
  };
  const slider = document.querySelector("input[type=range]");
  const jump = (k) => {
    slider.value = (slider.max * ((7 * k) % 15 + 0.5)) / 15;
    return new Event("input");
  };
  const search = async (query) => {
    const [field, status] = ["input[type=search]", "output"].map((name) => document.querySelector(name));
    const begin = performance.now();
    field.value = query;
    status.textContent = "";
    field.dispatchEvent(new KeyboardEvent("keydown", { key: "Enter" }));
    while (!status.textContent.includes("event")) await frame();
    await frame();
    return performance.now() - begin;
  };
  await frame();
  const opening = longest;
  for (const closed of document.querySelectorAll(".switches [aria-pressed=false]")) {
    closed.click(); // the cursor is slowest with every pane open
    await frame();
  }
  document.dispatchEvent(new KeyboardEvent("keydown", { key: "w", bubbles: true }));
  await frame();
  const box = canvas.getBoundingClientRect();
  const at = { bubbles: true, cancelable: true, clientX: box.x + 400, clientY: box.y + 60 };
  return { "first picture, ms": when["data-ready"], "usable, ms": when["data-read"],
    "zoom frame, ms": await median(() => new WheelEvent("wheel", { ...at, deltaY: -60 })),
    "pan frame, ms": await median(() => new WheelEvent("wheel", { ...at, deltaX: 40 })),
    "click, ms": await median((k) => new MouseEvent("click", { ...at, clientX: at.clientX + 12 * k })),
    "cursor jump, ms": await median(jump, slider),
    "cursor step, ms": await median(() => new KeyboardEvent("keydown", { key: "ArrowRight", bubbles: true })),
    "search, ms": await search("e"), "motif search, ms": await search("motif(broadcast)"),
    "opening freeze, ms": opening, "longest freeze, ms": longest,
    "heap, MB": performance.memory.usedJSHeapSize / 1e6,
    elements: document.querySelectorAll("*").length };
}"""


def measure(browser: Any, page_file: Path) -> dict[str, float]:
    """Visits the page once. Times are in milliseconds, and memory is in MB."""
    page = browser.new_page(viewport={"width": 1440, "height": 900})
    page.add_init_script(WATCH)
    page.goto(page_file.as_uri(), wait_until="commit")
    page.wait_for_selector("html[data-read]", state="attached", timeout=120_000)
    figures: dict[str, float] = page.evaluate(MOVE)
    page.close()
    return figures


def report(browser: Any, trace: Path, page: Path) -> None:
    """Prints the medians of a few visits, each next to its limit."""
    execution = Execution(read_trace(trace))
    result = analyze(execution)
    started = time.perf_counter()
    write_report(result, execution, page)
    figures = {"written, s": time.perf_counter() - started, "file, MB": page.stat().st_size / 1e6}
    visits = [measure(browser, page) for _ in range(VISITS)]
    figures |= {name: statistics.median(visit[name] for visit in visits) for name in visits[0]}
    print(f"\n{trace.name}: {len(execution.trace):,} events")
    for name, value in figures.items():
        limit = LIMITS.get(trace.name, {}).get(name)
        if limit:
            verdict = f"   bar {limit:>5,}   {'met' if value < limit else 'MISSED'}"
        else:
            verdict = ""
        print(f"  {name:<20}{value:>9,.1f}{verdict}", flush=True)


def main() -> None:
    """Prints a table for each trace."""
    if len(sys.argv) < 2:
        raise SystemExit(__doc__)
    folder = Path(sys.argv[1]).absolute()
    traces = [Path(name) for name in sys.argv[2:]]
    folder.mkdir(parents=True, exist_ok=True)
    for name in () if traces else LIMITS:
        traces.append(folder / name)
        if not traces[-1].exists():
            record(name, traces[-1].parent)
    print(SHIVIZ)
    path = next(filter(None, map(shutil.which, NAMES)))
    with sync_playwright() as driver:
        browser = driver.chromium.launch(
            executable_path=path, args=["--enable-precise-memory-info", "--disable-gpu"]
        )
        for trace in traces:
            report(browser, trace, folder / f"{trace.stem}.html")


if __name__ == "__main__":
    main()
