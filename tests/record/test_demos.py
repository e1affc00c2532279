"""Each story of docs/stories: its command gives the expected verdicts, and prints all that the story quotes."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from tests.record.support import ROOT, require, tracekit
from tracekit.record.demos import NAMES


@pytest.mark.usefixtures("scratch")
@pytest.mark.parametrize("name", NAMES)
def test_a_story(name: str, capsys: pytest.CaptureFixture[str]) -> None:
    require(name)
    story = (ROOT / f"docs/learn/case-studies/{name}.md").read_text()
    (command,) = re.findall(r"^    tracekit (.*)$", story, re.MULTILINE)
    code, output = tracekit(*command.split()), capsys.readouterr()
    assert code == 0, output.err + output.out
    quotes = re.findall(r"^> (.+)$", story, re.MULTILINE)
    assert quotes and list(Path(f"{name}-demo").glob("*.html"))
    for quote in quotes:
        assert re.search(".+".join(map(re.escape, quote.split("…"))), " ".join(output.out.split())), output.out
