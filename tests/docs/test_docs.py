"""Docs follow from the code, and every command that they show works."""

from __future__ import annotations

import importlib.util
import re
import shlex
from pathlib import Path
from types import ModuleType

import pytest

from tests.manual import ROOT, shell
from tracekit.trace.recorder import Recorder


def generator() -> ModuleType:
    spec = importlib.util.spec_from_file_location("generate", ROOT / "docs/generate.py")
    assert spec and spec.loader
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


@pytest.mark.parametrize("name", ["trace-format.md", "vocabulary.md", "checks/README.md", "limits.md"])
def test_generated_pages_are_current(name: str) -> None:
    assert (ROOT / "docs/reference" / name).read_text() == generator().PAGES[name](), "run: python docs/generate.py"


def readme_commands() -> list[str]:
    """Every line of the README that starts with a command, without what stands behind it as a note."""
    lines = [line.strip() for line in (ROOT / "README.md").read_text().splitlines()]
    return [re.split(r"\s{2,}", line)[0] for line in lines if line.startswith(("tracekit ", "python3 -m venv"))]


def test_the_readme_shows_commands() -> None:
    commands = readme_commands()
    assert sum(c.startswith("python3 -m venv") for c in commands) == 2
    assert any(c.startswith("tracekit analyze") for c in commands)


@pytest.fixture
def readme_folder(tmp_path: Path) -> Path:
    """A folder with the files that the README's commands speak of."""
    (tmp_path / "sample_traces").symlink_to(ROOT / "sample_traces")
    history = tmp_path / "store/latest/history.edn"
    history.parent.mkdir(parents=True)
    write = "{:process 0, :type :%s, :f :write, :value 1, :index %d}\n"
    read = write.replace(":write", ":read")
    history.write_text(write % ("invoke", 0) + write % ("ok", 1) + read % ("invoke", 2) + read % ("ok", 3))
    (tmp_path / "chord.log").write_text('a {"a":1}\nsends\nb {"b":1, "a":1}\nreceives\n')
    (tmp_path / "my.log").write_text("P1 sends m1 to P2, clock=1\nP2 receives m1 from P1, clock=2\n")
    for term in (1, 2):
        won = f"2026-03-04T10:00:0{term}.000Z [INFO]  agent.server.raft: election won: term={term} tally=2\n"
        (tmp_path / f"consul-{term}.log").write_text(won)
    with Recorder(tmp_path / "n1.jsonl", "n1") as n1, Recorder(tmp_path / "n2.jsonl", "n2") as n2:
        n2.extract(n1.inject({}, "request", to="n2"), "request")
    return tmp_path


def test_the_first_command_of_the_readme_but_for_the_installation(readme_folder: Path) -> None:
    first = next(c for c in readme_commands() if "simulate" in c)
    steps = [step for step in first.split(" && ") if step.startswith("tracekit ")]
    assert len(steps) == 2
    done = shell(" && ".join(steps), readme_folder)
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.parametrize("command", [c for c in readme_commands() if c.startswith("tracekit ")])
def test_the_other_commands_of_the_readme(command: str, readme_folder: Path) -> None:
    shell("tracekit simulate raft --nodes 5 --seed 7 --operations 100 -o run.parquet", readme_folder)
    done = shell(command, readme_folder)
    expected = 1 if "sample_traces" in command or "--mutant" in command else 0
    assert done.returncode == expected, f"{shlex.quote(command)}\n{done.stdout}{done.stderr}"


def test_links_lead_somewhere() -> None:
    pages = [*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md"), *ROOT.glob("tracekit/pages/*.md")]
    links = [(page, link) for page in pages for link in re.findall(r"\]\(([\w./-]+)[#)]", page.read_text())]
    assert links and [(page.name, link) for page, link in links if not (page.parent / link).exists()] == []
