"""The commands for CI hosts in docs/guides/ci.md, and the settings in
docs/reference/configuration.md.
"""

import re
import shutil
from pathlib import Path

import pytest

from tests.report.ci.conftest import ROOT, analyze, write
from tests.support.manual import blocks, commands
from tracekit.analysis.config_file import KEYS, find_config

PAGE = (ROOT / "docs/guides/ci.md").read_text()


@pytest.mark.slow
def test_the_commands_for_hosts() -> None:
    shutil.copytree(ROOT / "docs/examples/ci", ".", dirs_exist_ok=True)
    (summary,) = [command.shown for command in commands(PAGE) if "== Summary" in command.shown]
    lines = re.findall(r"tracekit analyze (.*)", "".join(blocks(PAGE, "yaml")))
    assert len(lines) == 3
    for arguments in lines:
        done = analyze(arguments)
        assert done.code == 1 and summary in done.out and "rule broken here" in done.out, done.out
    assert all(Path(name).stat().st_size for name in ("report.html", "junit.xml", "quality.json"))


def test_the_table_shows_every_setting() -> None:
    page = (ROOT / "docs/reference/configuration.md").read_text()
    write("tracekit.toml", "\n".join(re.findall(r"`([\w.]+ = [^`]+)`", page)))
    assert find_config().sections[0].written.keys() == set(KEYS)
