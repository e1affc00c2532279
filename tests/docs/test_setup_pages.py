"""The pages that begin by installing tracekit.

`.ci/run` runs the README's installation, so here it is left out.
"""

import re
import shutil
import tomllib

import pytest

from tests.support.manual import ROOT, RUNNABLE, commands, follow, run_line, shell, shows

pytestmark = pytest.mark.slow

SETUP = re.compile(
    r"python3 -m venv \.venv && \. \.venv/bin/activate && pip install -[qe] (?:\.|'\.\[([\w,]+)\]')"
)
EXTRAS = set(
    tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["optional-dependencies"]
)


def installed(name):
    """A page without its installation step."""
    page = (ROOT / name).read_text("utf-8")
    assert SETUP.search(page) and {*",".join(SETUP.findall(page)).split(",")} - {""} <= EXTRAS
    return SETUP.sub("true", page)


def test_the_readme(tmp_path):
    page = installed("README.md")
    main_job, result, example, _, tests = commands(page)
    assert "HOLDS" in result.shown and "VIOLATED" in example.shown
    assert "simulate" in main_job.line and tests.line == "true && pytest -q"
    steps = list(follow(page.replace(tests.line, "true"), tmp_path))
    assert len(steps) == 5 and all(shows(command.shown, output) for command, output in steps), steps
    assert "run.parquet" in (tmp_path / "report.html").read_text("utf-8")


def test_each_command_in_the_readmes_table_finds_a_bug_of_its_subject(tmp_path):
    lines = re.findall(r"\| `(tracekit .*)` \|", installed("README.md"))
    models = [f"consistency.{model}" for model in ("causal", "eventual", "linearizable")]
    checks = ["clock.vector", *models, "snapshot.chandy-lamport", "raft.commit-current-term"]
    for line, check in zip(lines, checks, strict=True):
        done = run_line(line, tmp_path)
        assert done.returncode == 1 and re.search(rf"VIOLATED +{check}\s", done.stdout), done.stdout
    assert "raft-lost-entry" in (tmp_path / "report.html").read_text("utf-8")


def test_installation(tmp_path):
    page = installed("docs/getting-started/installation.md")
    *_, (_, output) = follow(page, tmp_path)
    assert "HOLDS" in output
    assert set(re.findall(r"`(\w+)`", "".join(re.findall(r"(?m)^\| (`.*?) \|", page)))) == EXTRAS


def test_contributing(tmp_path):
    """The commands rewrite generated files and build the site, so they run in a copy of the
    checkout.
    """
    copy = shutil.copytree(
        ROOT, tmp_path / "checkout", ignore=shutil.ignore_patterns(".*", "site", "cases")
    )
    # These commands would follow pages that test_examples.py has followed. One is enough here.
    for page in set(copy.glob("docs/**/*.md")) - {copy / "docs/start/isolation.md"}:
        text = re.sub(rf"(?m)^```(?:{'|'.join(RUNNABLE)})$", "```text", page.read_text("utf-8"))
        page.write_text(text, "utf-8")
    run_by_ci = [*map(str.strip, (ROOT / ".ci/run").read_text("utf-8").splitlines()), "pytest -q"]
    for command in commands(installed("docs/development/contributing.md")):
        if command.line.split()[0] in ("ruff", "mypy", "pytest"):
            assert command.line in run_by_ci
        else:
            done = shell(command.line, copy)
            assert done.returncode == 0, f"{command.line}\n{done.stdout}{done.stderr}"
    assert "Find a stale read" in (copy / "site/search/search_index.json").read_text("utf-8")
