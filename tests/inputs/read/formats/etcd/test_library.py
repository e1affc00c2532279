"""Runs of the real Raft library (3.4.23, with trace events where 3.6 has them) on a network that
loses and reorders.
"""

import gzip
from pathlib import Path

import pytest

from tracekit.analysis.whole import analyze
from tracekit.api.result import Result
from tracekit.inputs.whole.one_file import read_trace

RUNS = Path(__file__).parent / "library"
FAULTS = RUNS / "faults.ndjson.gz"
"""Joint consensus, learners, snapshots, duplicated messages, and crashes before a step was
saved."""


def violated(result: Result) -> set[str]:
    return {check.check for check in result.required if check.violations}


@pytest.mark.slow
def test_a_correct_run_with_every_fault_holds() -> None:
    result = analyze(FAULTS)
    assert result.exit_code == 0
    assert {"raft.configuration-change", "raft.configuration-in-use"} <= {
        c.check for c in result.required if c
    }


@pytest.mark.slow
@pytest.mark.parametrize("start", [150, 300, 500, 800])
def test_a_late_start_shows_no_violation(tmp_path: Path, start: int) -> None:
    (tmp_path / "late").write_bytes(
        b"\n".join(gzip.decompress(FAULTS.read_bytes()).splitlines()[start:])
    )
    assert not violated(analyze(tmp_path / "late"))


@pytest.mark.slow
def test_a_change_that_the_application_refused_is_unknown() -> None:
    trace = read_trace(RUNS / "refused-change.ndjson.gz")
    assert analyze(trace).exit_code == 3
    assert any("do not explain line" in text for text in trace.inferred)


@pytest.mark.slow
def test_snapshots_do_not_hide_a_commit_without_quorum() -> None:
    assert "raft.commit-quorum" in violated(analyze(RUNS / "two-of-five.ndjson.gz"))


def test_entries_that_an_unrecorded_snapshot_replaced_are_not_committed() -> None:
    assert not violated(analyze(read_trace(RUNS / "snapshot-over-conflict.jsonl.gz", "etcd-raft")))
