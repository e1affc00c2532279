"""Large files through the command line: what is read in chunks, what is reported, and what is left
behind.
"""

import gzip
import importlib
import json
import re
import signal
import subprocess
import sys
import time
from pathlib import Path

import jsonschema
import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.parquet as pq
import pytest

import tracekit
from benchmarks.recordings import record
from tests.analysis.parts.forcing import analyze, findings, force_parts, verdicts
from tests.support.platforms import needs_linux
from tracekit.analysis import analyst
from tracekit.analysis.parts import large_input, schedule, scratch
from tracekit.analysis.parts.estimate import FileBytes
from tracekit.analysis.parts.splitter import Splitter
from tracekit.base import memory
from tracekit.base.words import parse_size, size
from tracekit.cli.main import main

pytestmark = pytest.mark.usefixtures("in_own_folder")
SCHEMA = json.loads((Path(tracekit.__file__).parent / "result.schema.json").read_text())
resource = pytest.importorskip("resource")
TRACEKIT = [sys.executable, "-m", "tracekit", "analyze"]


@pytest.fixture(scope="module")
def recordings(tmp_path_factory):
    folder = tmp_path_factory.mktemp("recordings")
    return lambda name, scale=0.03: (
        folder / name if (folder / name).exists() else record(name, folder, scale)
    )


@pytest.fixture(scope="module")
def large(tmp_path_factory):
    """Three million events, which take 550 MB as a whole."""
    return record("register-1000-broken.parquet", tmp_path_factory.mktemp("large"), 1.5)


def assert_same_in_parts(monkeypatch, capsys, *arguments, rows=7000):
    code, (whole,), _ = analyze(capsys, *arguments)
    force_parts(monkeypatch, rows)
    merged_code, (merged,), errors = analyze(capsys, *arguments)
    assert (merged_code, findings(merged)) == (code, findings(whole)), errors
    assert not whole["cuts"] and merged["cuts"][0]["parts"] > 1
    for name in ("path", "digest", "title", "set_aside"):
        assert merged["trace"][name] == whole["trace"][name]
    assert merged["trace"]["inputs"] == [
        account | {"notes": [note for note in account["notes"] if "claims no checks" in note]}
        for account in whole["trace"]["inputs"]
    ]
    jsonschema.validate(merged, SCHEMA)
    return merged


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize("format", ["parquet", "jsonl", "csv", "edn", "pairs", "nested"])
def test_events_keep_their_names_and_lines(format, recordings, monkeypatch, capsys):
    path = recordings(f"register-1000-broken.{format}")
    mapping = path.with_name(f"{path.name}.toml")
    merged = assert_same_in_parts(
        monkeypatch, capsys, path, *(["--from", mapping] if mapping.exists() else [])
    )
    assert merged["verdict"] == "violated" and merged["cuts"][0]["cut"] == "by key"


@pytest.mark.slow
def test_a_compressed_log_gets_the_same_result_in_parts(recordings, monkeypatch, capsys):
    Path("run.edn.gz").write_bytes(
        gzip.compress(recordings("register-1000-broken.edn").read_bytes(), 1)
    )
    assert_same_in_parts(monkeypatch, capsys, "run.edn.gz")


@pytest.mark.slow
@pytest.mark.parametrize("format", ["edn", "pairs"])
def test_a_rotated_log_is_read_in_chunks_without_concatenating_its_files(
    format, recordings, monkeypatch, capsys
):
    path = recordings(f"register-1000-broken.{format}")
    lines = path.read_bytes().splitlines(keepends=True)
    options = ["--from", f"{path}.toml"] * (format == "pairs")
    for name, some in {
        "app.log.2": lines[:20_001],
        "app.log.1": lines[20_001:58_000],
        "app.log": lines[58_000:],
    }.items():
        Path(name).write_bytes(b"".join(some))
    code, (whole,), _ = analyze(capsys, "app.log*", *options)
    force_parts(monkeypatch, 7000)
    monkeypatch.setattr("tracekit.inputs.find.rotation.read_binary", None)
    merged_code, (merged,), errors = analyze(capsys, "app.log*", *options)
    assert (
        (merged_code, findings(merged)) == (code, findings(whole)) and code == 1 and merged["cuts"]
    ), errors
    assert "app.log.1:" in json.dumps(merged["checks"])


@pytest.mark.slow
@pytest.mark.parametrize("name", ["part-{}.parquet", "hour={}/data.parquet"])
def test_a_table_in_many_files_gets_the_same_result_in_parts(name, recordings, monkeypatch, capsys):
    table = pq.read_table(recordings("register-1000-broken.parquet"))
    table = table.replace_schema_metadata(None) if "=" in name else table
    for number, start in enumerate(range(0, len(table), 5000)):
        file = Path("run", name.format(number))
        file.parent.mkdir(parents=True, exist_ok=True)
        pq.write_table(table.slice(start, 5000), file)
    assert assert_same_in_parts(monkeypatch, capsys, "run")["verdict"] == "violated"


@pytest.mark.slow
@pytest.mark.parametrize("name", ["register-1000-broken.parquet", "register-1.parquet"])
def test_separate_logs_of_clients_get_the_same_verdicts_in_parts(
    name, recordings, monkeypatch, capsys
):
    table = pq.read_table(recordings(name))
    for client in range(10):
        pq.write_table(table.filter(pc.equal(table["process"], f"c{client}")), f"c{client}.parquet")
    code, (whole,), _ = analyze(capsys, "c*.parquet", "--skew", "0")  # The times are uptimes.
    force_parts(monkeypatch, 7000)
    merged_code, (merged,), _ = analyze(capsys, "c*.parquet", "--skew", "0")
    assert merged_code == code == ("broken" in name) and verdicts(merged) == verdicts(whole)
    assert merged["cuts"][0]["parts"] > 5 and merged["rests_on"] == whole["rests_on"]


@pytest.mark.slow
def test_a_row_that_is_skipped_late_withholds_the_pass(recordings, monkeypatch, capsys):
    table = pq.read_table(recordings("register-1000.parquet"))
    kinds = table["kind"].to_pylist()
    kinds[50_001] = "okay?"
    pq.write_table(
        table.set_column(table.column_names.index("kind"), "kind", pa.array(kinds)), "run.parquet"
    )
    force_parts(monkeypatch, 7000)
    code, (run,), _ = analyze(capsys, "run.parquet")
    assert code == 3 and run["trace"]["set_aside"]["first"][0]["place"] == "row 50001"


@pytest.mark.slow
def test_a_check_that_cannot_be_split_says_how_much_memory_it_needs(large):
    options = ["--max-memory", "400MB", "--expect", "causal", "--format", "json"]
    done = subprocess.run([*TRACEKIT, large, *options], capture_output=True)
    code = done.returncode
    run = json.loads(done.stdout)
    check = next(check for check in run["checks"] if check["check"] == "consistency.causal")
    assert (
        code == 3
        and check["reason_codes"] == ["memory"]
        and "but the limit is 400 MB" in check["reasons"][0]
    )
    assert parse_size(check["tried"][0].split()[1].rstrip(",")) > parse_size("550MB")


@pytest.mark.slow
def test_a_weaker_model_follows_from_linearizability_if_it_does_not_fit(recordings, monkeypatch):
    monkeypatch.setattr(analyst, "BASE", 395_000_000)
    monkeypatch.setattr("tracekit.analysis.parts.large_input.BASE", 395_000_000)
    result = tracekit.analyze(
        recordings("register-1000.parquet"), expect="causal", max_memory="400MB"
    )
    assert result and result["consistency.causal"].implied_by == "consistency.linearizable"
    assert not result["consistency.linearizable"].required


@pytest.mark.slow
@pytest.mark.parametrize(
    "failing",
    [
        "tracekit.analysis.analyst.read_runs",
        "tracekit.checks.consistency.linearizability.check._judge",
    ],
)
def test_a_run_that_takes_more_memory_than_was_estimated_is_split(failing, recordings, monkeypatch):
    module, _, name = failing.rpartition(".")
    usual = getattr(importlib.import_module(module), name)

    def unless_large(first, *more, **named):
        if name == "read_runs" or len(first.trace) > 40_000:
            raise MemoryError
        return usual(first, *more, **named)

    monkeypatch.setattr(failing, unless_large)
    monkeypatch.setattr("tracekit.analysis.parts.schedule.PART_ROWS", 20_000)
    assert tracekit.analyze(recordings("register-1000-broken.parquet")).exit_code == 1


def test_a_split_run_says_that_it_did_not_look_for_a_stall(tmp_path, monkeypatch):
    path = tmp_path / "history.edn"
    line = "{{:process 0, :type :{}, :f :write, :value {}}}\n"
    path.write_text("".join(line.format(kind, n) for n in range(20) for kind in ("invoke", "ok")))
    assert tracekit.analyze(path, check="progress")["progress"].verdict == "holds"

    force_parts(monkeypatch, 20)
    assert tracekit.analyze(path).not_checked[-1].startswith("progress (")
    result = tracekit.analyze(path, check="progress")
    assert result.verdict == result["progress"].verdict == "unknown"
    assert "--max-memory" in result["progress"].tried[0]


@pytest.mark.slow
def test_a_claimed_check_that_only_measures_does_not_withhold_the_pass(recordings, monkeypatch):
    path = recordings("raft-small.parquet", 1)
    monkeypatch.setattr(
        schedule.Schedule,
        "_bytes",
        lambda self, splitter: 1 << 50 if type(splitter) is Splitter else 1 << 20,
    )
    monkeypatch.setattr(schedule.Schedule, "_capacity", lambda self, splitter: 1 << 20)
    monkeypatch.setattr(large_input.LargeInput, "_is_small", lambda self, sample: False)
    monkeypatch.setattr(analyst, "file_bytes", lambda file, room: FileBytes(room, 1))
    result = tracekit.analyze(path)
    assert result and "clock.physical" in result.not_checked[0] and result.cuts


@pytest.mark.slow
def test_the_report_draws_the_part_with_the_violation(recordings, monkeypatch, capsys):
    force_parts(monkeypatch, 7000)
    path = recordings("register-1000-broken.parquet")
    result = tracekit.analyze(path)
    part = result.execution.trace
    assert len(part) < 8000 and all(
        part.find(event.event) is not None for event in result.violations[0].events
    )
    assert re.search(r"PARTS +consistency.*: by key, \d+ parts", str(result))
    assert analyze(capsys, path, "--report", "run.html")[0] == 1
    assert "the part of the run that has the first violation" in Path("run.html").read_text()


@pytest.mark.slow
def test_a_run_in_memory_is_split_if_its_analysis_does_not_fit(recordings, monkeypatch):
    trace = tracekit.read_trace(recordings("register-1000-broken.parquet"))
    monkeypatch.setattr(analyst, "BASE", 395_000_000)
    monkeypatch.setattr("tracekit.analysis.parts.large_input.BASE", 395_000_000)
    result = tracekit.analyze(trace, max_memory="400MB")
    assert (
        result.cuts[0].parts > 1
        and result.violations[0].events == tracekit.analyze(trace).violations[0].events
    )


def run_limited(limit, size, *arguments):
    def set_limit():
        resource.setrlimit(limit, (size, size))

    return subprocess.run(
        [*TRACEKIT, *map(str, arguments)], capture_output=True, text=True, preexec_fn=set_limit
    )


@pytest.mark.slow
@needs_linux
def test_the_process_stays_within_the_limit(large):
    from benchmarks.measure import run

    assert (
        run([*TRACEKIT, str(large), "--max-memory", "400MB"], Path(), exit_code=1).megabytes < 400
    )


@pytest.mark.slow
@pytest.mark.parametrize(("megabytes", "code"), [(300, 2), (1000, 1), (2000, 1)])
def test_a_limit_on_the_address_space_is_no_crash(megabytes, code, large):
    done = run_limited(resource.RLIMIT_AS, megabytes * 10**6, large)
    assert done.returncode == code and (
        "VIOLATED" in done.stdout if code == 1 else "TK114" in done.stderr
    ), done.stderr


@pytest.mark.slow
def test_a_full_scratch_disk_is_a_clear_error(large):
    done = run_limited(
        resource.RLIMIT_FSIZE, 1 << 20, large, "--max-memory", "400MB", "--scratch", "tmp"
    )
    assert (
        done.returncode == 2
        and "scratch files cannot be written" in done.stderr
        and "--scratch DIR" in done.stderr
    )
    assert not list(Path("tmp").iterdir())


@pytest.mark.slow
@pytest.mark.parametrize("stop", [signal.SIGINT, signal.SIGTERM])
def test_scratch_files_are_removed_after_an_interruption(stop, large):
    command = [*TRACEKIT, str(large), "--max-memory", "400MB", "--scratch", "tmp"]
    with subprocess.Popen(
        command,
        stdout=subprocess.PIPE,
        text=True,
        preexec_fn=lambda: signal.signal(2, signal.SIG_DFL),
    ) as process:
        while not list(Path("tmp").glob("*/*.arrows")):
            assert process.poll() is None
            time.sleep(0.005)
        process.send_signal(stop)
        assert "interrupted" in process.stdout.read() and process.wait() == 3
    assert not list(Path("tmp").iterdir())


@pytest.mark.slow
def test_a_scratch_file_that_is_cut_off_is_an_error(recordings, monkeypatch, capsys):
    write = scratch.Scratch.write

    def write_less(self, rows, bounds=()):
        chunks = write(self, rows, bounds)
        Path(self.location, chunks[-1].file).write_bytes(b"")
        return chunks

    force_parts(monkeypatch, 7000)
    monkeypatch.setattr(scratch.Scratch, "write", write_less)
    code, _, errors = analyze(capsys, recordings("register-1000.parquet"))
    assert code == 2 and "scratch files cannot be read" in errors


@pytest.mark.parametrize(
    ("option", "message"),
    [
        (["--max-memory", "2"], "a number and a unit"),
        (["--max-memory", "10MB"], "at least 350 MB"),
        (["--engine", "spark"], "dask:tcp://HOST:PORT"),
        (["--horizon", "-1"], "negative"),
    ],
)
def test_a_wrong_option_says_what_is_expected(option, message, capsys):
    with pytest.raises(SystemExit) as ended:
        main(["analyze", "raft-figure8", *option])
    assert ended.value.code == 2 and message in capsys.readouterr().err


def test_sizes_are_read_and_written_with_units():
    assert [parse_size(text) for text in ("2GB", "1.5 GiB", "500m")] == [
        2 * 10**9,
        3 * 2**29,
        5 * 10**8,
    ]
    assert [size(number) for number in (3.4e8, 9.999e8, 1.5e9)] == ["340 MB", "1 GB", "1.5 GB"]


def test_the_default_is_the_limit_of_the_process_s_own_group_less_a_margin(tmp_path, monkeypatch):
    (tmp_path / "user/job").mkdir(parents=True)
    (tmp_path / "user/job/memory.max").write_text("max\n")
    (tmp_path / "user/memory.max").write_text("1000000000\n")
    (tmp_path / "own").write_text("0::/user/job\n")
    monkeypatch.setattr(memory, "CONTAINER", (tmp_path / "memory.max",))
    monkeypatch.setattr(memory, "OWN_GROUP", tmp_path / "own")
    assert analyst.Resources().memory == 850_000_000
