"""Real Dask workers and an S3 server, all on the loopback address."""

import os
import signal
import sys
import time
from pathlib import Path

import dask
import pyarrow.fs
import pyarrow.parquet as pq
import pytest
from botocore.response import StreamingBody
from distributed import Client, LocalCluster

from benchmarks.recordings import record
from tests.analysis.parts.forcing import analyze, findings, force_parts
from tests.support.s3_server import free_port, serve_s3
from tracekit.analysis.parts import cluster as engine
from tracekit.errors import TracekitError
from tracekit.version import TOOL

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("in_own_folder")]
SAMPLES = Path(__file__).parents[3] / "sample_traces"


@pytest.fixture(scope="module")
def history(tmp_path_factory):
    return record("register-1000-broken.parquet", tmp_path_factory.mktemp("history"), 0.03)


@pytest.fixture(scope="module")
def s3(history):
    """A bucket with the history in several files. Yields Arrow's file system."""
    with serve_s3() as endpoint:
        files = pyarrow.fs.S3FileSystem(
            endpoint_override=endpoint,
            region="us-east-1",
            access_key="test",
            secret_key="test",
            allow_bucket_creation=True,
        )
        files.create_dir("bucket")
        table = pq.read_table(history)
        for number, start in enumerate(range(0, len(table), 15_000)):
            pq.write_table(
                table.slice(start, 15_000), f"bucket/run/part-{number}.parquet", filesystem=files
            )
        yield files


@pytest.fixture(scope="module")
def cluster(s3):
    """Two worker processes, which are started again if they die, and which know the S3 server."""
    options = {"dashboard": False, "dashboard_address": "127.0.0.1:0", "allowed_failures": 10}
    with (
        dask.config.set(engine.WAIT_FOR_RESTARTS),
        LocalCluster(
            n_workers=2,
            threads_per_worker=1,
            host="127.0.0.1",
            memory_limit="2GB",
            scheduler_kwargs=options,
        ) as local,
        Client(local, set_as_default=False) as client,
    ):
        yield client


def on(cluster):
    return "--engine", f"dask:{cluster.scheduler.address}"


def scratch_files(s3):
    entries = s3.get_file_info(
        pyarrow.fs.FileSelector("bucket/tmp", recursive=True, allow_not_found=True)
    )
    return [entry.path for entry in entries]


@pytest.fixture
def local(history, capsys):
    code, (run,), _ = analyze(capsys, history)
    assert code == 1
    return findings(run)


def test_a_local_cluster_gives_the_local_result(history, local, capsys):
    code, runs, errors = analyze(capsys, history, "--engine", "dask:2")
    assert (
        (code, errors) == (1, "")
        and list(map(findings, runs)) == [local]
        and runs[0]["cuts"][0]["parts"] >= 4
    )


def test_a_worker_that_is_killed_in_each_round_costs_only_time(
    cluster, s3, local, monkeypatch, capsys
):
    starmap = engine.Cluster.starmap
    killed = []
    folder = Path.cwd()

    def with_a_death(self, function, tasks):
        marker = folder / f"round-{len(killed)}"
        killed.append(marker)

        def dies_once(*arguments):
            # It dies after writing its files, which the next attempt must not mind.
            result = function(*arguments)
            try:
                marker.touch(exist_ok=False)
            except FileExistsError:
                return result
            return os.kill(os.getpid(), signal.SIGKILL)

        return starmap(self, dies_once, tasks)

    monkeypatch.setattr(engine.Cluster, "starmap", with_a_death)
    force_parts(monkeypatch, 15_000)
    code, (run,), errors = analyze(
        capsys, "s3://bucket/run/", *on(cluster), "--scratch", "s3://bucket/tmp"
    )
    assert (code, findings(run)) == (1, local), errors
    assert len(killed) >= 4 and all(marker.exists() for marker in killed) and not scratch_files(s3)


def test_a_local_worker_may_take_long_to_restart():
    marker = Path("died").resolve()

    def dies_once():
        if not marker.exists():
            marker.touch()
            os.kill(os.getpid(), signal.SIGKILL)
        return "done"

    # No restart is this quick, so it stands for one that misses Dask's usual 15 s.
    with (
        dask.config.set({"distributed.deploy.lost-worker-timeout": "1ms"}),
        engine.dask_engine("dask:1", 2 << 30, is_asked=False) as local,
    ):
        assert list(local.starmap(dies_once, [()])) == ["done"]
    assert marker.exists()


def test_a_result_may_take_long_to_arrive(cluster):
    class Slow:
        def __reduce__(self):
            time.sleep(1.5)
            return str, ("arrived",)

    assert list(engine.Cluster(cluster, "", 2, 1 << 30).starmap(Slow, [()])) == ["arrived"]


def test_a_cluster_that_has_lost_its_workers_is_an_error(monkeypatch):
    monkeypatch.setattr(engine, "WORKERS_S", 0.5)
    with (
        engine._local(0) as empty,
        Client(empty, set_as_default=False) as client,
        pytest.raises(TracekitError) as error,
    ):
        list(engine.Cluster(client, "", 1, 1 << 30).starmap(int, [()]))
    assert error.value.code == "TK116" and "no worker" in error.value.found


def test_no_rows_pass_through_the_client(cluster, history, local, monkeypatch, capsys):
    def refuse(*arguments):
        raise AssertionError("the client reads rows")

    for method in (
        "chunk_readers.RowGroups.chunks",
        "scratch.Scratch.read",
        "scratch.Scratch.write",
    ):
        monkeypatch.setattr(f"tracekit.analysis.parts.{method}", refuse)
    code, (run,), errors = analyze(capsys, history, *on(cluster))
    assert (code, findings(run)) == (1, local), errors


def test_a_worker_can_read_text_and_judge_windows(cluster, monkeypatch, capsys):
    path = record("register-1.pairs", Path(), 0.01)
    force_parts(monkeypatch, 3000)
    code, (run,), errors = analyze(capsys, path, "--from", f"{path}.toml", *on(cluster))
    assert code == 0 and run["cuts"][0]["cut"] == "by time" and run["cuts"][0]["parts"] > 3, errors


def test_many_runs_are_spread(cluster, monkeypatch, capsys):
    runs = sorted(SAMPLES.glob("raft*.parquet"))[:6]
    code, results, _ = analyze(capsys, *runs, "--separate")
    monkeypatch.setattr("tracekit.analysis.analyst.check_whole", None)
    spread_code, spread, errors = analyze(capsys, *runs, "--separate", *on(cluster))
    assert (spread_code, list(map(findings, spread))) == (code, list(map(findings, results))), (
        errors
    )
    assert [run["trace"]["path"] for run in spread] == list(map(str, runs))


def test_a_worker_with_another_version_is_an_error(cluster, history, capsys):
    def set_version(text):
        from tracekit import version

        version.TOOL = text

    cluster.run(set_version, "tracekit 0.0.1")
    try:
        code, runs, errors = analyze(capsys, history, *on(cluster))
    finally:
        cluster.run(set_version, TOOL)
    assert (
        (code, runs) == (2, [])
        and "a different version of tracekit" in errors
        and "0.0.1" in errors
    )


def test_an_unreachable_scheduler_is_an_error(history, monkeypatch, capsys):
    monkeypatch.setattr(engine, "CONNECT_S", 0.5)
    code, runs, errors = analyze(capsys, history, "--engine", f"dask:tcp://127.0.0.1:{free_port()}")
    assert (code, runs) == (2, []) and "TK116" in errors and "scheduler is running" in errors


def test_without_dask_the_error_names_the_extra(history, monkeypatch, capsys):
    monkeypatch.setitem(sys.modules, "distributed", None)
    code, _, errors = analyze(capsys, history, "--engine", "dask")
    assert code == 2 and "tracekit[cluster]" in errors


@pytest.mark.parametrize("address", ["s3://bucket/run", "s3://bucket/run/"])
def test_a_run_in_object_storage_that_fits_is_read_whole(address, s3, local, capsys):
    code, (run,), _ = analyze(capsys, address)
    assert (code, findings(run), run["cuts"], run["trace"]["path"]) == (
        1,
        local,
        [],
        "s3://bucket/run",
    )


def test_logs_in_object_storage_are_found_by_a_glob(s3, monkeypatch, capsys):
    with s3.open_output_stream("bucket/logs/history.edn.gz") as stream:
        stream.write(record("register-1000-broken.edn", Path(), 0.03).read_bytes())
    force_parts(monkeypatch, 20_000)
    code, (run,), errors = analyze(capsys, "s3://bucket/logs/*.gz")
    assert code == 1 and run["cuts"], errors


def test_a_missing_object_is_an_error(s3, capsys):
    code, _, errors = analyze(capsys, "s3://bucket/nothing.parquet")
    assert (
        code == 2
        and "the file does not exist" in errors
        and "s3://bucket/nothing.parquet" in errors
    )


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize("in_parts", [False, True])
@pytest.mark.parametrize("failing", [1, 9, 20, 27])
def test_a_failed_download_is_an_error(failing, in_parts, s3, monkeypatch, capsys):
    read = StreamingBody.read
    downloads = []

    def read_until_failure(body):
        downloads.append(body)
        data = read(body)
        return data[: len(data) // 2] if len(downloads) >= failing else data

    monkeypatch.setattr(StreamingBody, "read", read_until_failure)
    if in_parts:
        force_parts(monkeypatch, 15_000)
    code, _, errors = analyze(capsys, "s3://bucket/run")
    assert code == 2 and "TK115" in errors and "the download ended early" in errors
