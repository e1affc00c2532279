"""A suggested command works when it is pasted into a shell, whatever the files and the processes
are called.
"""

import ast
import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.cli.conftest import Run
from tracekit import analyze
from tracekit.base import shell

ROOT = Path(__file__).parents[2]
NAME = "a b;$(touch harm)'\"`touch harm`"
WORDS = [
    NAME,
    "",
    "*",
    "~",
    "=ls",
    "#x",
    "!!",
    "é 語",
    "a\nb",
    "\\'\x1b;touch harm #",
    "\u202e",
    os.fsdecode(b"\xff"),
]


def paste(line: str, folder: Path, program: str = "bash") -> subprocess.CompletedProcess[bytes]:
    script = f'tracekit() {{ {shell.quoted(sys.executable)} -m tracekit "$@"; }}\n{line}'
    environment = os.environ | {"PYTHONPATH": str(ROOT)}
    done = subprocess.run(
        [program, "-c", script], cwd=folder, env=environment, capture_output=True, check=False
    )
    assert not (folder / "harm").exists()
    return done


def suggested(output: str, label: str = "next") -> str:
    (line,) = re.findall(rf"^{label}: (tracekit .*)", output, re.MULTILINE)
    return line


def test_a_shell_gets_every_word_back(tmp_path: Path) -> None:
    line = f"printf '%s\\0' {shell.quoted(*WORDS)}"
    assert line.isprintable()
    assert paste(line, tmp_path).stdout.split(b"\0")[:-1] == [*map(os.fsencode, WORDS)]
    assert paste(line, tmp_path, shutil.which("dash") or "sh").stdout.count(b"\0") == len(WORDS)


def test_windows_gets_quotes_that_both_its_shells_know(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(shell.sys, "platform", "win32")
    words = shell.quoted(r"C:\logs\n1.log", "my logs\\", "a&b", '"$(x)%y%\n')
    assert words == r'C:\logs\n1.log "my logs\\" "a&b" "??(x)?y??"'


@pytest.mark.slow
def test_the_command_suggested_after_show_can_be_pasted(tracekit: Run, tmp_path: Path) -> None:
    (tmp_path / NAME).write_text(
        json.dumps({"process": NAME + "\n", "kind": "internal", "name": "hello"}) + "\n"
    )
    line = suggested(tracekit("show", NAME, "--from", "tracekit-jsonl").stdout)
    done = paste(line, tmp_path)
    assert done.returncode == 0 and b"hello" in done.stdout and "--from tracekit-jsonl" in line


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "code"),
    [
        ("convert history-stale-read", 1),
        ("shrink history-stale-read", 1),
        ("simulate raft --operations 3", 0),
    ],
)
def test_the_command_suggested_after_writing_a_trace_can_be_pasted(
    tracekit: Run, tmp_path: Path, arguments: str, code: int
) -> None:
    line = suggested(tracekit(*arguments.split(), "-o", f"-{NAME}.parquet").stdout)
    assert paste(line, tmp_path).returncode == code


@pytest.mark.slow
def test_the_command_suggested_after_a_seed_search_can_be_pasted(
    tracekit: Run, tmp_path: Path
) -> None:
    arguments = (
        "simulate raft --mutant commit-older-term --nodes 5 --seed 2915 --clients 1 --operations 2 "
        "--runs 1"
    )
    more = "--membership none --faults sample_traces/raft-lost-entry.toml -o"
    output = tracekit(*arguments.split(), *more.split(), f"{NAME}.parquet").stdout
    (tmp_path / f"{NAME}.parquet").unlink()
    assert paste(suggested(output, "again"), tmp_path).returncode == 0
    assert paste(suggested(output), tmp_path).returncode == 1


@pytest.mark.slow
def test_the_option_suggested_after_accepting_can_be_pasted(tracekit: Run, tmp_path: Path) -> None:
    (tmp_path / f"{NAME}.csv").write_text("client,op,value,start,end\na,put,1,1,2\na,get,1,3,4\n")
    (option,) = re.findall(
        "(?m)^ +(--from .*)", tracekit("analyze", f"{NAME}.csv", "--accept").stdout
    )
    assert paste(f"tracekit analyze *.csv {option}", tmp_path).returncode == 0
    assert "process" in (tmp_path / f"{NAME}.toml").read_text("utf-8")


@pytest.mark.parametrize(("stored", "shown"), [
    ("tracekit simulate raft; touch harm", "tracekit simulate 'raft;' touch harm"),
    ("tracekit simulate raft -o 'a;b.parquet'", "tracekit simulate raft -o 'a;b.parquet'"),
    ("tracekit simulate $(x) '", "tracekit simulate '$(x)' ''\"'\"''"),
    ("make test > log", "make test > log"),
])  # fmt: skip
def test_a_command_in_a_trace_runs_only_tracekit(tmp_path: Path, stored: str, shown: str) -> None:
    rows = [{"tracekit.run": {"command": stored}}, {"process": "a", "kind": "internal"}]
    (tmp_path / "run.jsonl").write_text("".join(json.dumps(row) + "\n" for row in rows))
    assert analyze(tmp_path / "run.jsonl").again == shown


@pytest.mark.slow
def test_no_command_is_built_by_hand() -> None:
    commands = "|".join(
        ("analyze", "convert", "diff", "explain", "record", "show", "shrink", "simulate", "sql")
    )
    for path in (*(ROOT / "tracekit").rglob("*.py"), *(ROOT / "reference_impls").rglob("*.py")):
        source = path.read_text("utf-8")
        assert "shlex" not in source or path.name == "shell.py", path
        strings = (
            ast.walk(ast.parse(source)) if re.search(f"tracekit ({commands}) ", source) else ()
        )
        for string in (node for node in strings if isinstance(node, ast.JoinedStr)):
            text = "".join(
                part.value if isinstance(part, ast.Constant) else "{" for part in string.values
            )
            assert not re.search(rf"tracekit ({commands})( [\w.-]+)* \{{", text), (
                f"{path}:{string.lineno}"
            )
