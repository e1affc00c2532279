"""The command line as a fixture."""

import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest

from tests.support.commands import run_here

Run = Callable[..., subprocess.CompletedProcess[str]]


@pytest.fixture
def tracekit(tmp_path: Path) -> Run:
    """Runs ``tracekit ARGS`` in an empty folder; gives exit code, stdout and stderr."""
    return lambda *arguments: run_here(arguments, tmp_path)
