"""Running monitors and commands in this process."""

import shlex
from pathlib import Path
from typing import Any

import pytest

from tests.support.examples import recording
from tests.support.manual import BLOCK, commands
from tracekit import CheckResult, Trace, analyze
from tracekit.cli.main import main

DOCS = Path(__file__).parents[2] / "docs"


def judge(monitor: Any, run: Trace | str, **options: Any) -> CheckResult:
    trace = recording(run.replace(";", "\n")) if isinstance(run, str) else run
    (found,) = analyze(trace, checks="monitor", monitors=monitor, **options).checks
    return found


def command(line: str) -> object:
    """The exit code."""
    words = shlex.split(line, comments=True)
    with pytest.raises(SystemExit) as ended:
        main([str(DOCS.parent / word) if word.startswith("docs/") else word for word in words])
    return ended.value.code


def run_page(name: str) -> str:
    """Saves the files of a page, runs its commands in this process, and returns the page."""
    page = (DOCS.parent / name).read_text()
    assert commands(page)
    for _, title, contents in BLOCK.findall(page):
        if title:
            Path(title).write_text(contents)
    for step in commands(page):
        assert step.accepts(command(step.line.removeprefix("tracekit "))), step.line
    return page
