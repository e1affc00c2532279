"""Pages of formats: their files are written, their commands run, and the output has the lines that they show."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from tracekit.cli.main import main

DOCS = Path(__file__).parents[2] / "docs"


@pytest.mark.parametrize(
    ("name", "exit_code"), [("zookeeper", 0), ("ccf", 1), ("etcd-raft", 1), ("etcd-robustness", 1)]
)
def test_examples(
    name: str, exit_code: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    page = (DOCS / f"formats/{name}.md").read_text("utf-8")
    monkeypatch.chdir(tmp_path)
    Path("docs").symlink_to(DOCS)
    for file, text in re.findall(r'```\w+ title="(.*?)"\n(.*?)```', page, re.DOTALL):
        Path(file).parent.mkdir(parents=True, exist_ok=True)
        Path(file).write_text(text)
    commands = re.findall(r"```console\n\$ tracekit (.*?)\n(.*?)```", page, re.DOTALL)
    assert commands
    for command, shown in commands:
        with pytest.raises(SystemExit) as stop:
            main([str(found) for word in command.split() for found in sorted(Path().glob(word)) or [word]])
        assert " ".join(shown.split()) in " ".join(capsys.readouterr().out.split())
        assert stop.value.code == exit_code
