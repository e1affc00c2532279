"""No test of recording may leave a server or its data behind."""

import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.record.support import processes_in, require
from tracekit.record.databases.postgres import PostgresCluster


@pytest.fixture
def scratch(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """The folder in which clusters are made. The test runs beside it."""
    folder = tmp_path / "scratch"
    folder.mkdir()
    monkeypatch.setattr(tempfile, "tempdir", str(folder))
    monkeypatch.chdir(tmp_path)
    yield folder
    assert not processes_in(folder)
    assert not list(folder.iterdir())


@pytest.fixture(scope="module")
def postgres() -> Iterator[PostgresCluster]:
    require("postgres")
    with PostgresCluster(5) as server:
        yield server
    assert not processes_in(server.folder) and not server.folder.exists()
