"""The wheel works outside the checkout."""

from __future__ import annotations

import subprocess
import sys
import sysconfig
import venv
from pathlib import Path

import pytest

from tests.installed import build_wheel, check

pytestmark = pytest.mark.slow


def test_the_wheel_runs_the_main_job_the_samples_and_the_pages(tmp_path: Path) -> None:
    environment = tmp_path / "environment"
    folder = tmp_path / "work"
    folder.mkdir()
    venv.create(environment)
    wheel = build_wheel(tmp_path, "--no-build-isolation")
    pip = [sys.executable, "-m", "pip", "--python", environment / "bin/python"]
    subprocess.run(
        [*pip, "install", "-q", "--no-deps", "--no-compile", wheel], cwd=folder, check=True
    )
    packages = next(environment.glob("lib/*/site-packages"))
    (packages / "dependencies.pth").write_text(sysconfig.get_path("purelib"))
    check(environment, folder)
    assert (folder / "run.parquet").is_file()
