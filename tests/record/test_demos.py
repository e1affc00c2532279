"""Each demo gives the expected verdicts, and prints all that the page quotes."""

import re
from pathlib import Path

import pytest

from tests.record.support import ROOT, require, tracekit
from tracekit.record.demos import NAMES

pytestmark = pytest.mark.slow

PAGE = (ROOT / "docs/reference/real-anomalies.md").read_text("utf-8")
STORIES = dict(re.findall(r"(?m)^\| `(\w+)` \|(.*)$", PAGE))


def test_the_page_has_each_demo() -> None:
    assert sorted(STORIES) == sorted(NAMES)


@pytest.mark.usefixtures("scratch")
@pytest.mark.parametrize("name", NAMES)
def test_each_demo_prints_what_its_page_quotes(
    name: str, capsys: pytest.CaptureFixture[str]
) -> None:
    require(name)
    story = STORIES[name]
    code = tracekit("record", "demo", name)
    output = capsys.readouterr()
    assert code == 0, output.err + output.out
    quotes = re.findall(r'"(.+?)"', story)
    assert quotes and list(Path(f"{name}-demo").glob("*.html"))
    for quote in quotes:
        assert re.search(
            ".+".join(map(re.escape, quote.split("…"))), " ".join(output.out.split())
        ), output.out
