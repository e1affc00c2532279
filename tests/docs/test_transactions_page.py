"""docs/guides/transactions.md says what happens."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from tracekit.cli.main import main
from tracekit.consistency.ladder import IMPLIES

PAGE = (Path(__file__).parents[2] / "docs/guides/transactions.md").read_text()


def test_the_commands(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    monkeypatch.chdir(tmp_path)
    exec(re.findall(r"```python\n(.*?)```", PAGE, re.DOTALL)[0], {})
    commands = re.findall(r"^\$ tracekit (.*)\n([^$`]*)", PAGE, re.MULTILINE)
    assert len(commands) == 3
    for command, shown in commands:
        with pytest.raises(SystemExit):
            main(command.split())
        assert set(shown.splitlines()) <= set(capsys.readouterr().out.splitlines())


def test_the_ladder() -> None:
    drawn = {level: weaker.split(" & ") for level, weaker in re.findall(r"(\S+) --> (.*)", PAGE)}
    assert {f"isolation.{level}": tuple(f"isolation.{name}" for name in drawn[level]) for level in drawn} == {
        name: weaker for name, weaker in IMPLIES.items() if name.startswith("isolation.")
    }
