"""Each case study's command gives the expected verdicts, and prints all that the page quotes."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from tests.manual import commands
from tests.record.support import ROOT, require, tracekit
from tracekit.record.demos import NAMES

pytestmark = pytest.mark.slow

PAGE = (ROOT / "docs/learn/case-studies/README.md").read_text("utf-8")
STORIES = {commands(section)[0].line.split()[-1]: section for section in PAGE.split("\n## ")[1:]}


def test_the_page_has_each_demo_and_no_other_command() -> None:
    assert sorted(command.line for command in commands(PAGE)) == [f"tracekit record demo {n}" for n in sorted(NAMES)]


@pytest.mark.usefixtures("scratch")
@pytest.mark.parametrize("name", NAMES)
def test_a_story(name: str, capsys: pytest.CaptureFixture[str]) -> None:
    require(name)
    story = STORIES[name]
    code, output = tracekit("record", "demo", name), capsys.readouterr()
    assert code == 0, output.err + output.out
    quotes = re.findall(r"^> (.+)$", story, re.MULTILINE)
    assert quotes and list(Path(f"{name}-demo").glob("*.html"))
    for quote in quotes:
        assert re.search(".+".join(map(re.escape, quote.split("…"))), " ".join(output.out.split())), output.out
