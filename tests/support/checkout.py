"""Fails the session if a test has created, changed or removed a file in the checkout."""

import os
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
BEFORE = pytest.StashKey[dict[str, int]]()


def is_ignored(folder: Path) -> bool:
    """Python, git, editors and the linters keep their own files in these folders."""
    return (
        folder.name.startswith(".")
        or folder.name == "__pycache__"
        or (folder / "pyvenv.cfg").exists()
    )


def modification_times(root: Path) -> dict[str, int]:
    times = {}
    for parent, folders, files in os.walk(root):
        folders[:] = [name for name in folders if not is_ignored(Path(parent, name))]
        for path in (Path(parent, name) for name in files):
            times[path.relative_to(root).as_posix()] = path.lstat().st_mtime_ns
    return times


def differences(before: dict[str, int], after: dict[str, int]) -> list[str]:
    return sorted({name for name, _ in before.items() ^ after.items()})


def pytest_sessionstart(session: pytest.Session) -> None:
    """Only CI compares the files, because people edit them while the tests run."""
    is_worker = hasattr(session.config, "workerinput")
    if os.environ.get("TRACEKIT_CI") and not is_worker:
        session.stash[BEFORE] = modification_times(ROOT)


def pytest_sessionfinish(session: pytest.Session) -> None:
    if BEFORE in session.stash and (
        changed := differences(session.stash[BEFORE], modification_times(ROOT))
    ):
        reporter = session.config.pluginmanager.get_plugin("terminalreporter")
        reporter.write_line(
            f"\nThe tests wrote into the checkout: {', '.join(changed)}. Use tmp_path.", red=True
        )
        session.exitstatus = pytest.ExitCode.TESTS_FAILED
