"""Runs the command line in this process, which saves a second of start-up for each command."""

from __future__ import annotations

import io
import subprocess
from collections.abc import Callable
from contextlib import chdir, redirect_stderr, redirect_stdout
from pathlib import Path

import pytest

from tracekit.cli.main import main

Run = Callable[..., subprocess.CompletedProcess[str]]


@pytest.fixture
def tracekit(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Run:
    """Runs ``tracekit ARGS`` in an empty folder; gives exit code, stdout and stderr."""

    def run(*arguments: str) -> subprocess.CompletedProcess[str]:
        command = ["tracekit", *map(str, arguments)]
        stdin, stdout, stderr = (io.TextIOWrapper(io.BytesIO(), "utf-8") for _ in range(3))
        monkeypatch.setattr("sys.argv", command)
        monkeypatch.setattr("sys.stdin", stdin)
        with (
            chdir(tmp_path),
            redirect_stdout(stdout),
            redirect_stderr(stderr),
            pytest.raises(SystemExit) as end,
        ):
            main(command[1:])
        stdout.seek(0)
        stderr.seek(0)
        return subprocess.CompletedProcess(command, end.value.code, stdout.read(), stderr.read())

    return run
