"""A Dask worker is used only if its tracekit has the same sources.

The workers are real processes on localhost.
"""

import os
import shutil
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

import pytest

import tracekit
from tracekit.analysis.parts.cluster import dask_engine
from tracekit.base.installation import ONLY_IN_WHEELS, describe_installation, digest_sources
from tracekit.base.words import count
from tracekit.errors import TracekitError
from tracekit.version import TOOL

PACKAGE = Path(tracekit.__file__).parent
SOURCES = {"__init__.py": b"", "a/one.py": b"x = 1\ny = 2\n", "a/words.toml": b"z = 3\n"}


def write(folder, files):
    for name, contents in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(contents)
    return folder


def test_the_digest_ignores_the_location_line_endings_and_what_is_not_source(tmp_path):
    installed = {name: contents.replace(b"\n", b"\r\n") for name, contents in SOURCES.items()}
    installed |= dict.fromkeys(
        ["docs/x.py", "sample_traces/MANIFEST.toml", "a/__pycache__/one.pyc", "a/._one.py"], b""
    )
    one = digest_sources(write(tmp_path / "checkout", SOURCES), ONLY_IN_WHEELS)
    assert digest_sources(write(tmp_path / ".venv" / "docs", installed), ONLY_IN_WHEELS) == one


@pytest.mark.parametrize("name", ["a/one.py", "a/words.toml", "a/docs/new.py"])
def test_the_digest_covers_every_source(tmp_path, name):
    before = digest_sources(write(tmp_path, SOURCES), ONLY_IN_WHEELS)
    assert digest_sources(write(tmp_path, {name: b"x = 2\n"}), ONLY_IN_WHEELS) != before


def test_the_digest_covers_where_a_module_is(tmp_path):
    before = digest_sources(write(tmp_path, SOURCES))
    (tmp_path / "a").rename(tmp_path / "b")
    assert digest_sources(tmp_path) != before


@pytest.fixture(scope="module")
def scheduler():
    from distributed import LocalCluster

    options = {"dashboard": False, "dashboard_address": "127.0.0.1:0"}
    with LocalCluster(n_workers=0, host="127.0.0.1", scheduler_kwargs=options) as cluster:
        yield cluster.scheduler_address


@contextmanager
def engine_with_worker(scheduler, folder):
    """Starts a worker that imports its tracekit from a folder."""
    from distributed import Client

    command = [
        sys.executable,
        "-m",
        "distributed.cli.dask_worker",
        scheduler,
        "--host",
        "127.0.0.1",
        "--nthreads",
        "1",
    ]
    command += [
        "--no-nanny",
        "--no-dashboard",
        "--dashboard-address",
        "127.0.0.1:0",
        "--local-directory",
        str(folder),
    ]
    environment = {**os.environ, "PYTHONPATH": str(folder)}
    with subprocess.Popen(
        command, cwd=folder, env=environment, stderr=subprocess.DEVNULL
    ) as worker:
        try:
            with dask_engine(f"dask:{scheduler}", 0, False) as engine:
                yield engine
        finally:
            with Client(scheduler, set_as_default=False) as client:
                client.retire_workers(list(client.nthreads()))
            worker.kill()


def copy_package(folder):
    return shutil.copytree(
        PACKAGE, folder / "tracekit", ignore=shutil.ignore_patterns("__pycache__", "static")
    )


def refusal(engine):
    with pytest.raises(TracekitError) as raised:
        list(engine.starmap(count, [(2, "task")]))
    error = raised.value
    assert (error.code, error.want) == (
        "TK116",
        describe_installation(),
    ) and "restart" in error.help
    return error.found


@pytest.mark.slow
def test_a_worker_with_the_same_sources_elsewhere_is_used(scheduler, tmp_path):
    package = write(copy_package(tmp_path), {"docs/generate/api.py": b"# as in a wheel\n"})
    for path in package.rglob("*.py"):
        path.write_bytes(path.read_bytes().replace(b"\r\n", b"\n").replace(b"\n", b"\r\n"))
    with engine_with_worker(scheduler, tmp_path) as engine:
        assert list(engine.starmap(count, [(2, "task")])) == ["2 tasks"]
        (imported,) = engine.client.run(lambda: sys.modules["tracekit"].__file__).values()
    assert Path(imported).parent.samefile(package)


@pytest.mark.slow
def test_a_worker_with_the_same_version_but_other_sources_is_refused_until_it_restarts(
    scheduler, tmp_path
):
    package = write(copy_package(tmp_path), {"later.py": b""})
    with engine_with_worker(scheduler, tmp_path) as engine:
        assert refusal(engine).startswith(f"{TOOL} (sources ")
        (package / "later.py").unlink()
        assert refusal(engine).startswith(f"{TOOL} (sources ")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("files", "found"),
    [
        (
            {"__init__.py": b"", "version.py": b'TOOL = "tracekit 0.1.0"\n'},
            "tracekit 0.1.0 (sources ",
        ),
        ({"__init__.py": b""}, "an unknown version (sources "),
        ({"__init__.py": b"raise ImportError\n"}, "no tracekit"),
    ],
    ids=["old release", "no version", "none"],
)
def test_a_worker_without_todays_modules_is_refused(scheduler, tmp_path, files, found):
    write(tmp_path / "tracekit", files)
    with engine_with_worker(scheduler, tmp_path) as engine:
        assert refusal(engine).startswith(found)
