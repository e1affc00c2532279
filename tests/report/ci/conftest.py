"""An empty repository as the current folder, small runs to put into it, and the command in this
process.
"""

from __future__ import annotations

import json
import shlex
from contextlib import redirect_stderr, redirect_stdout
from io import StringIO
from pathlib import Path
from typing import NamedTuple

import pytest

from tracekit.cli.main import main

ROOT = Path(__file__).parents[3]
SAFETY = "raft.election-safety"


@pytest.fixture(autouse=True)
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / ".git").mkdir()
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "100")
    for name in ("GITHUB_STEP_SUMMARY", "GITHUB_WORKSPACE", "CI_PROJECT_DIR"):
        monkeypatch.delenv(name, raising=False)
    write("tracekit.toml", f'check = "{SAFETY}"')


class Done(NamedTuple):
    code: object
    out: str
    err: str


def analyze(arguments: str) -> Done:
    with (
        redirect_stdout(StringIO()) as out,
        redirect_stderr(StringIO()) as err,
        pytest.raises(SystemExit) as ended,
    ):
        main(["analyze", *shlex.split(arguments)])
    return Done(ended.value.code, out.getvalue(), err.getvalue())


def write(path: str, text: str) -> None:
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    Path(path).write_text(text, "utf-8")


def log(path: str, *rows: dict[str, object]) -> None:
    write(path, "".join(json.dumps(row) + "\n" for row in rows))


def leader(process: str, term: int = 1) -> dict[str, object]:
    return {"process": process, "kind": "internal", "name": "raft.become_leader", "raft.term": term}


GOOD = (leader("a"), leader("b", 2))
BAD = (leader("a"), leader("b"))
IDLE = {"process": "a", "kind": "internal"}
