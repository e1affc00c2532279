"""docs/guides/ci.md: its commands, also those for the hosts, do what it says."""

from __future__ import annotations

import json
import re
import shutil
from pathlib import Path

from tests.ci.conftest import ROOT, analyze, write
from tracekit.inputs.config import KEYS, find_config

PAGE = (ROOT / "docs/guides/ci.md").read_text()
BLOCKS = dict(re.findall(r"```(\w+)\n(.*?)```", PAGE, re.DOTALL))


def test_commands() -> None:
    shutil.copytree(ROOT / "docs/examples/ci", ".", dirs_exist_ok=True)
    assert Path("tracekit.toml").read_text() == BLOCKS["toml"]
    for arguments, code in re.findall(r"tracekit analyze (.*?)(?: +# exit (\d))?$", PAGE, re.MULTILINE):
        done = analyze(arguments)
        assert done.code == int(code or 1), done
        assert done.code == 0 or (BLOCKS["text"] in done.out and "rule broken here" in done.out), done.out
    assert json.loads(Path("known.json").read_text()) == json.loads(BLOCKS["json"])
    assert all(Path(name).stat().st_size for name in ("report.html", "junit.xml", "quality.json", "tracekit.sarif"))


def test_the_table_shows_every_setting() -> None:
    write("tracekit.toml", "\n".join(re.findall(r"`([\w.]+ = [^`]+)`", PAGE)))
    assert find_config().sections[0].written.keys() == set(KEYS)
