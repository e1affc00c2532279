"""The picture of a cycle of transactions."""

from pathlib import Path

import pytest

from tests.checks.isolation.examples import history
from tests.report.browser import Tab
from tracekit.analysis.whole import analyze
from tracekit.execution import Execution
from tracekit.report.html import write_report

pytestmark = pytest.mark.slow

RING = ";".join(f"c{k}: r <b>{k} null, w <b>{(k + 1) % 10} 1" for k in range(10))
GROUNDED = (
    "a: w x 1, w p 1; b: r p 1, w q 1; c: r q 1, w x 2, w y 1; d: r y 1, w z 1; e: r z 1, r x 1"
)
HIDDEN = """figure => {
  const boxes = [...figure.querySelectorAll("rect")].map((box) => box.getBoundingClientRect());
  const points = [...figure.querySelectorAll(".tie path")].flatMap((path) => [0.2, 0.4, 0.6, 0.8].map((share) =>
    path.getPointAtLength(share * path.getTotalLength()).matrixTransform(path.getScreenCTM())));
  return boxes.filter(({ left, right, top, bottom }) => right > figure.getBoundingClientRect().right
    || points.some(({ x, y }) => left < x && x < right && top < y && y < bottom)).length;
}"""
"""How many boxes are cut off, or lie on an arrow."""


@pytest.mark.parametrize(
    ("text", "cycle", "grounds"), [(RING, 10, 0), (GROUNDED, 3, 2)], ids=["ring", "grounded"]
)
def test_all_transactions_and_arrows_can_be_seen(
    tab: Tab, tmp_path: Path, text: str, cycle: int, grounds: int
) -> None:
    execution = Execution(history(text))
    write_report(
        analyze(execution, check="isolation.serializable"), execution, tmp_path / "cycle.html"
    )
    tab.open(tmp_path / "cycle.html")
    tab.drawn()
    figure = tab.page.locator("figure.leading")
    assert [figure.locator(part).count() for part in (".operation", ".tie", ".argument li")] == [
        cycle + grounds
    ] * 3
    assert figure.locator(".cyclic").count() == cycle and figure.evaluate(HIDDEN) == 0
    assert ("<b>3" in figure.inner_text()) == (text == RING)
    event = figure.locator(".name").first.text_content().split()[-1]
    figure.locator(".operation").first.click()
    tab.says(".record h3", event)
