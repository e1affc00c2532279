"""The files of a real cluster as one run: silent on any part of them, and not on forged ones."""

import gzip
import random
import re
import shutil
from dataclasses import replace
from pathlib import Path

import pytest

from benchmarks.etcd import Record, entry, frames, state
from tests.inputs.read.formats.etcd.files import DOCS, EXAMPLE, FAULTS, joined, violated, written
from tracekit.analysis.whole import analyze
from tracekit.checks.raft.view import Raft
from tracekit.execution import Execution
from tracekit.inputs.assemble.grouping import group_into_runs
from tracekit.inputs.whole.one_file import read_trace
from tracekit.trace.join import join
from tracekit.trace.parquet import write_parquet

PAGE = (DOCS / "reference/formats/etcd.md").read_text("utf-8")


@pytest.fixture
def copy(tmp_path: Path) -> Path:
    return shutil.copytree(EXAMPLE, tmp_path / "run")


def test_the_history_of_the_page(tmp_path: Path) -> None:
    history = written(tmp_path / "history", PAGE.partition("```json\n")[2].partition("```")[0])
    trace = joined(history, EXAMPLE / "n1")
    assert trace.fields(len(trace) - 1)["etcd.member"] == "n1" and analyze(trace).exit_code == 0


@pytest.mark.slow
def test_the_interleaved_log_always_ends_where_the_lines_say() -> None:
    trace = joined(*sorted(FAULTS.iterdir()))
    assert trace.processes == ("n1", "n2", "n3", "n4") and analyze(trace).exit_code == 0
    last = {}
    compared = 0
    for row in range(len(trace)):
        fields = trace.fields(row)
        process = trace.process[row]
        if "raft.log_from" in fields:
            last[process] = fields["raft.log_from"], *fields["raft.entry_terms"]
        if fields.get("raft.last_index"):
            assert last[process] == (fields["raft.last_index"], fields["raft.last_term"]), (
                trace.source(row)
            )
            compared += 1
    assert compared > 50 and Raft(Execution(trace)).logs.changes.replaced.any()


@pytest.mark.slow
def test_no_subset_raises_a_false_alarm() -> None:
    traces = [read_trace(path) for path in sorted(EXAMPLE.glob("n*"))]
    for subset in range(1, 64):
        assert not violated(join([trace for i, trace in enumerate(traces) if subset >> i & 1])), (
            subset
        )


@pytest.mark.sweep(slow=4)
@pytest.mark.parametrize("seed", range(12))
def test_truncated_files_raise_no_false_alarm(seed: int, tmp_path: Path) -> None:
    draw = random.Random(seed)
    paths = []
    for i, path in enumerate(draw.sample(sorted(FAULTS.rglob("*.gz")), 6)):
        data = gzip.decompress(path.read_bytes())
        start = draw.choice([0, draw.randrange(len(data) // 4)]) if ".log" in path.name else 0
        paths.append(
            written(tmp_path / str(i), data[start : draw.randrange(len(data) // 2, len(data))])
        )
    assert not violated(joined(*paths))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("file", "old", "new", "check"),
    [
        ("n3.log", "follower at term 2", "leader at term 2", "raft.election-safety"),
        ("n2.log", "candidate at term 3", "leader at term 3", "raft.leader-quorum"),
        ("n1.log", "term: 2, commit: 16", "term: 1, commit: 16", "raft.term-monotonic"),
        ("n2.log", "MsgVote for 12bc717b29c436f2", "MsgVote for 6d5a70f9ac5cd89f", "raft.one-vote-per-term"),
        ("n2.log", "index: 25] at term 5", "index: 24] at term 5", "raft.vote-up-to-date"),
        ("history.jsonl", '"r", "key": "x", "type": "ok", "value": "', '"r", "key": "x", "type": "ok", "value": "9',
         "consistency.linearizable"),
    ],
)  # fmt: skip
def test_a_forged_line_is_caught(file: str, old: str, new: str, check: str, copy: Path) -> None:
    written(copy / file, (copy / file).read_text().replace(old, new))
    assert check in violated(joined(*sorted(copy.iterdir())))


def records_of(data: bytes) -> list[Record]:
    records = []
    while size := int.from_bytes(data[:7], "little"):
        found = re.fullmatch(
            rb"(?s)\x08(.)\x10[\x80-\xff]*.(?:\x1a[\x80-\xff]*.)?(.*)", data[8 : 8 + size]
        )
        assert found
        records.append((found[1][0], found[2]))
        data = data[8 + size + -size % 8 :]
    return records


@pytest.mark.slow
@pytest.mark.parametrize(
    ("forged", "checks"),
    [
        (None, {"raft.log-matching", "raft.state-machine-safety", "raft.leader-completeness"}),
        (entry(5, 10), {"raft.commit-stability"}),
        (state(5, 99, 34), {"raft.one-vote-per-term"}),
        (state(4, 0, 3), {"raft.term-monotonic", "raft.commit-index-monotonic"}),
    ],
)
def test_a_forged_record_with_a_right_checksum_is_caught(
    forged: Record | None, checks: set[str], copy: Path
) -> None:
    (path,) = (copy / "n2").rglob("*.gz")
    data = gzip.decompress(path.read_bytes())
    records = records_of(data)
    assert data.startswith(frames(records)), "the tests write what etcd writes"
    other = [
        entry(2, 10) if payload.startswith(entry(2, 10, b"")[1]) else (kind, payload)
        for kind, payload in records
    ]
    written(path, frames([*records, forged] if forged else other))
    assert checks <= violated(joined(*sorted(copy.iterdir())))


@pytest.mark.slow
def test_what_etcd_does_not_record_decides_only_if_it_is_asked_for(tmp_path: Path) -> None:
    write_parquet(joined(*sorted(EXAMPLE.iterdir())), tmp_path / "run.parquet")
    assert analyze(tmp_path / "run.parquet").exit_code == 0
    assert analyze(tmp_path / "run.parquet", check="raft.commit-quorum").exit_code == 3


def test_the_claims_of_a_history_do_not_excuse_the_servers() -> None:
    history = read_trace(EXAMPLE / "history.jsonl")
    history = replace(
        history,
        run=replace(history.run, claims=("consistency.linearizable",), system="etcd 3.4", n=3),
    )
    required = {
        check.check for check in analyze(join([history, read_trace(EXAMPLE / "n1")])).required
    }
    assert {"consistency.linearizable", "raft.log-matching"} <= required


@pytest.mark.slow
def test_files_find_their_cluster_without_being_told() -> None:
    traces = [
        read_trace(path) for path in (*sorted(EXAMPLE.glob("n*")), *sorted(FAULTS.glob("*.gz")))
    ]
    assert [len(run) for run in group_into_runs(traces)] == [6, 4]


def test_each_member_is_a_source_of_times() -> None:
    sources = joined(*sorted(EXAMPLE.glob("n*"))).run.sources
    assert len({sources[name] for name in ("n1", "n2", "n3")}) == 3
