"""tracekit works outside the checkout, whether it comes from a wheel or from a git URL."""

import shutil
import subprocess
import sys
import sysconfig
import venv
from pathlib import Path

import pytest

from tests.support.installed import ROOT, build_wheel, check, check_main_job

pytestmark = pytest.mark.slow


def install(source: Path | str, environment: Path) -> None:
    """Installs tracekit in a new environment that borrows this one's dependencies."""
    venv.create(environment)
    packages = next(environment.glob("lib/*/site-packages"))
    (packages / "dependencies.pth").write_text(sysconfig.get_path("purelib"))
    pip = [sys.executable, "-m", "pip", "--python", environment / "bin/python"]
    options = ["--no-deps", "--no-compile", "--no-build-isolation", "--ignore-installed"]
    subprocess.run([*pip, "install", "-q", *options, source], cwd=environment, check=True)


def commit_sources(repository: Path) -> None:
    """Commits the sources to a new repository, since the checkout's may be absent or behind."""
    subprocess.run(["git", "init", "-q", "--bare", repository], check=True)
    git = ["git", "--git-dir", repository, "--work-tree", ROOT]
    subprocess.run([*git, "add", "."], cwd=ROOT, check=True)
    author = ["-c", "user.name=test", "-c", "user.email=test@example.com"]
    subprocess.run([*git, *author, "commit", "-q", "--no-gpg-sign", "-m", "test"], check=True)


def test_the_wheel_runs_the_main_job_the_samples_and_the_pages(tmp_path: Path) -> None:
    environment = tmp_path / "environment"
    folder = tmp_path / "work"
    folder.mkdir()
    install(build_wheel(tmp_path, "--no-build-isolation"), environment)
    check(environment, folder)
    assert (folder / "run.parquet").is_file()


@pytest.mark.skipif(not shutil.which("git"), reason="git is not installed")
def test_an_installation_from_a_git_url_runs_the_main_job(tmp_path: Path) -> None:
    environment = tmp_path / "environment"
    repository = tmp_path / "tracekit.git"
    commit_sources(repository)
    install(f"git+{repository.as_uri()}", environment)
    assert (environment / "bin/tracekit").is_file()
    check_main_job(environment, tmp_path)
