"""The recordings of ``python -m benchmarks``, made small: they are what the table says, for
tracekit and its peers.
"""

import shlex
import sys

import pyarrow.parquet as pq
import pytest

from benchmarks import against, large, raft, timeouts
from benchmarks.__main__ import LINEAR, LINES, SAMPLE, Line, choose_lines, compare
from benchmarks.measure import Cost, Limit
from benchmarks.recordings import RECORDINGS, record
from benchmarks.workloads import WORKLOADS
from benchmarks.workloads.timeouts import RegisterTest
from tracekit.analysis.whole import analyze
from tracekit.cli.main import main
from tracekit.inputs.whole.one_file import read_trace

SMALL = 2000
SIZES = {
    "raft.parquet": 50,
    "raft-readme.parquet": 50,
    "etcd.log": 10**5,
    "etcd.wal": 10**5,
    "service.log": 10**5,
    "service-50MB.log": 10**5,
    "tests.log": 3,
    "set-broken.jsonl": 200,
    "small-histories": 200,
    "etcd-10-clients.edn": 1000,
    "etcd-30-clients.edn": 1000,
}
"""The sizes of the recordings whose unit is not an event or a call, or that are slow to check."""


def small(name, folder, size=SMALL):
    usual = (RECORDINGS.get(name) or WORKLOADS[name.partition(".")[0]])[1]
    return record(name, folder, size / usual)


@pytest.mark.sweep(quick=1, slow=9)
@pytest.mark.parametrize(
    "line",
    [line for line in LINES if line.recording not in ("", SAMPLE)],
    ids=lambda line: line.work,
)
def test_every_line_has_the_verdict_that_the_table_expects(line, tmp_path, monkeypatch):
    if line.skip_notice:
        pytest.skip(line.skip_notice)
    monkeypatch.chdir(tmp_path)
    size = SIZES.get(line.recording, SMALL)
    path = small(
        line.recording, tmp_path, 60_000 if line.recording.endswith("-broken.parquet") else size
    )
    with pytest.raises(SystemExit) as ended:
        main(["analyze", str(path), *shlex.split(line.options)])
    assert ended.value.code == line.exit_code


def test_a_line_whose_server_is_missing_is_skipped(tmp_path, monkeypatch):
    monkeypatch.setenv("PATH", str(tmp_path))
    line = choose_lines(["real etcd"])[0]
    notice = "skipped, because etcd is not installed"
    assert compare(line, tmp_path).endswith(notice)
    assert against.compare(line, tmp_path, tmp_path, "1") == (notice, False)


def test_unique_values_are_written_once_and_never_compared():
    calls = RegisterTest(calls=200, unique_values=True).simulate()
    written = [call.new for call in calls if call.function == "write"]
    assert {call.function for call in calls} == {"read", "write"}
    assert len(set(written)) == len(written)


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize("format", ["edn", "jsonl", "csv", "pairs", "sentences", "nested"])
def test_every_format_holds_the_same_violation(format, tmp_path):
    path = small(f"register-1000-broken.{format}", tmp_path, 30_000)
    mapping = path.with_name(f"{path.name}.toml")
    trace = read_trace(path, str(mapping) if mapping.exists() else None)
    assert len(trace) == 60_000 and not trace.set_aside.count
    assert analyze(trace, check="consistency.linearizable").exit_code == 1


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "exit_code"), [("register-1.pairs", 0), ("register-1000-broken.pairs", 1)]
)
def test_a_log_with_pairs_needs_no_mapping(name, exit_code, tmp_path):
    assert (
        analyze(read_trace(small(name, tmp_path, 30_000 if exit_code else 200), "infer")).exit_code
        == exit_code
    )


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("name", "asked"),
    [
        ("queue.fastlin", {"check": "consistency.linearizable"}),
        ("stack.fastlin", {"check": "consistency.linearizable"}),
        ("snapshot-10k.bincode", {"expect": "strong-session-snapshot"}),
    ],
)
def test_peers_get_valid_histories(name, asked, tmp_path):
    assert analyze(small(name, tmp_path), **asked)


@pytest.mark.slow
def test_the_causal_store_has_overlapping_calls_and_is_not_linearizable(tmp_path):
    history = WORKLOADS["causal-100"][0](20_000)
    assert (history.schedule.start[1:] < history.schedule.end[:-1]).mean() > 0.9
    history.parquet(tmp_path / "run.parquet")
    assert analyze(tmp_path / "run.parquet", check="consistency.linearizable").exit_code == 1


@pytest.mark.slow
@pytest.mark.parametrize(
    ("peer", "shown"),
    [
        ("true", " MB "),
        ("false", "ended with 1 instead of 0"),
        ("sh -c 'kill -9 $$'", "with -9"),
        ("", "is not set"),
    ],
)
def test_a_benchmark_line_shows_the_result_of_a_peer(tmp_path, monkeypatch, peer, shown):
    for format in ("parquet", "porcupine"):
        small(f"register-1.{format}", tmp_path, 100)
    monkeypatch.setenv("PORCUPINE", peer)
    monkeypatch.setattr("benchmarks.__main__.PAIRS", 1)
    ours, theirs = compare(
        Line("registers", "register-1.parquet", LINEAR, "PORCUPINE"), tmp_path
    ).split("PORCUPINE")
    assert " MB" in ours and shown in theirs


@pytest.mark.slow
@pytest.mark.parametrize(
    ("limit", "shown"),
    [(Limit(0.2, 4000), "stopped at 0.2 s"), (Limit(3600, 50), "stopped at 50 MB")],
)
def test_a_peer_that_exceeds_its_limit_is_stopped(tmp_path, monkeypatch, limit, shown):
    never_ends = "import time; held = b'x' * 10**8; time.sleep(3600)"
    small("small.edn", tmp_path, 10)
    monkeypatch.setenv("PORCUPINE", shlex.join([sys.executable, "-c", never_ends]))
    monkeypatch.setattr("benchmarks.__main__.PAIRS", 1)
    monkeypatch.setattr("benchmarks.__main__.PEER_LIMIT", limit)
    ours, theirs = compare(Line("small", "small.edn", "", "PORCUPINE"), tmp_path).split("PORCUPINE")
    assert " MB" in ours and shown in theirs


@pytest.mark.slow
def test_the_long_raft_run_is_the_simulated_one_and_can_be_broken(tmp_path):
    raft.healthy(tmp_path / "long.parquet", 60, rows=500)
    raft.plant_violation(tmp_path / "long.parquet", tmp_path / "broken.parquet")
    paths = (
        tmp_path / "long.parquet",
        tmp_path / "broken.parquet",
        small("raft.parquet", tmp_path, 60),
    )
    long, broken, simulated = (pq.read_table(path).to_pylist() for path in paths)
    assert long == simulated
    assert pq.read_metadata(paths[0]).num_row_groups > 2
    assert sum(one != other for one, other in zip(long, broken, strict=True)) == 1


@pytest.mark.slow
def test_the_long_history_has_one_stale_read_across_its_stretches(tmp_path, monkeypatch):
    monkeypatch.setattr("benchmarks.registers.STRETCH", 30_000)
    cost, result = large.measure(
        small("register-large-broken.parquet", tmp_path, 90_000), "--max-memory 2GB"
    )
    assert (
        large.describe(result) == "180,000 events; violated: consistency.linearizable"
        and cost.megabytes > 50
    )
    assert max(check["violations_total"] for check in result["checks"] if check["required"]) == 1


@pytest.mark.slow
def test_a_peer_that_disagrees_or_gives_up_is_reported(tmp_path):
    RegisterTest(calls=10).edn(tmp_path / "tiny.edn")
    trials = [timeouts.run_trial(2, tmp_path, peer) for peer in (["false"], ["sh", "-c", "exit 3"])]
    summary = timeouts.summarize(trials)
    assert "tracekit decided 2 and Porcupine 1" in summary and "different verdicts: [2]" in summary


@pytest.mark.parametrize(
    ("seconds", "is_worse"),
    [([3, 1], False), ([3, 2, 2, 2, 1], False), ([3, 2, 2, 2, 2, 2, 2], True)],
)
def test_a_line_is_slower_than_another_commit_only_if_every_run_is(seconds, is_worse):
    costs = (Cost(wall, 1, 100) for wall in seconds)
    now, before = against.lowest_costs(lambda: next(costs), lambda: Cost(1, 1, 100))
    assert against.is_worse(now, before) == is_worse
    assert list(costs) == []


@pytest.mark.slow
def test_the_comparison_runs_the_code_of_the_other_commit(tmp_path):
    (tmp_path / "tracekit.py").write_text("raise SystemExit(5)")
    outcome = against.compare(Line("--help", "", "", "click"), tmp_path, tmp_path, "1")
    assert outcome == ("the other commit ended with 5 instead of 0", True)
