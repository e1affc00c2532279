"""tracekit convert: joining, target formats, and what every mistake is answered with."""

import json
from pathlib import Path

import pyarrow.parquet as pq
import pytest

from tests.cli.conftest import Run
from tracekit import Recorder, read_trace


@pytest.fixture
def logs(tmp_path: Path) -> Path:
    with Recorder(tmp_path / "n1.jsonl", "n1") as n1, Recorder(tmp_path / "n2.jsonl", "n2") as n2:
        for _ in range(3):
            n2.extract(n1.inject({}, "request", to="n2"), "request")
            n1.receive(n2.send("answer", to="n1"), "answer")
    with (tmp_path / "n2.jsonl").open("a") as file:
        file.write('{"process":"n2","ki')
    return tmp_path


@pytest.mark.usefixtures("logs")
class TestJoining:
    @pytest.mark.slow
    def test_logs_of_processes_become_one_execution(self, tracekit: Run, logs: Path) -> None:
        done = tracekit("convert", "n1.jsonl", "n2.jsonl", "-o", "run.parquet")
        assert done.returncode == 0, done.stderr
        assert done.stdout.splitlines() == [
            "run.parquet   12 events from 2 processes, 1 row skipped",
            "next: tracekit analyze run.parquet",
        ]
        trace = read_trace(logs / "run.parquet")
        assert {trace.source(row) for row in range(12)} == {
            f"n{k}.jsonl:{line}" for k in (1, 2) for line in range(2, 8)
        }
        done = tracekit("analyze", "run.parquet")
        assert done.returncode == 0, done.stdout
        assert "a torn line" in done.stdout + tracekit("analyze", "run.parquet", "-v").stdout

    @pytest.mark.slow
    def test_the_order_of_logs_does_not_matter_to_the_verdict(self, tracekit: Run) -> None:
        tracekit("convert", "n2.jsonl", "n1.jsonl", "-o", "run.parquet")
        assert tracekit("analyze", "run.parquet").returncode == 0

    @pytest.mark.slow
    def test_each_log_alone_is_undecided(self, tracekit: Run) -> None:
        done = tracekit("analyze", "n1.jsonl", "n2.jsonl", "--separate")
        assert done.returncode == 3
        assert done.stdout.count("why: 3 of 3 messages cannot be checked") == 2
        assert (
            " ".join(done.stdout.split()).count(
                "is recorded, but the other process has no recorded events"
            )
            == 4
        )
        assert tracekit("analyze", "n1.jsonl", "n2.jsonl").returncode == 0

    @pytest.mark.slow
    @pytest.mark.parametrize(
        "name", ["run.jsonl", "run.csv", "run.shiviz", "run.log", "run.ndjson"]
    )
    def test_a_round_trip_keeps_the_trace(self, tracekit: Run, logs: Path, name: str) -> None:
        tracekit("convert", "n1.jsonl", "n2.jsonl", "-o", "run.parquet")
        done = tracekit("convert", "run.parquet", "-o", name)
        assert done.returncode == 0, done.stderr
        assert tracekit("convert", name, "-o", "again.parquet").returncode == 0
        first, again = (pq.read_table(logs / f"{which}.parquet") for which in ("run", "again"))
        if "json" in name:
            assert again.equals(first) and without_digest(again) == without_digest(first)
        assert len(again) == len(first)
        assert tracekit("analyze", "again.parquet").returncode == 0

    @pytest.mark.slow
    def test_the_to_option_overrides_the_file_extension(self, tracekit: Run, logs: Path) -> None:
        assert tracekit("convert", "n1.jsonl", "--to", "shiviz", "-o", "run.csv").returncode == 0
        assert (logs / "run.csv").read_text().startswith("send request n1:0 n2\nn1 {")


def without_digest(table):
    """The metadata, apart from the digest of the inputs from which the file itself was made."""
    metadata = table.schema.metadata
    digest = json.loads(metadata[b"tracekit.run"])["tracekit.written_by"]["inputs"].encode()
    return {key: value.replace(digest, b"") for key, value in metadata.items()}


@pytest.mark.usefixtures("logs")
class TestMistakes:
    @pytest.mark.sweep(quick=1)
    @pytest.mark.parametrize(
        ("arguments", "words"),
        [
            (["n1.jsonl", "-o", "run"], "error[TK304]"),
            (["n1.jsonl", "-o", "run.parquet", "--to", "shivis"], "shiviz"),
            (["n1.jsonl", "copy.jsonl", "-o", "run.parquet"], "error[TK208]"),
            (["n1.jsonl", "none.jsonl", "-o", "run.parquet"], "error[TK101]"),
            (["n1.jsonl", "-o", "no/folder/run.csv"], "error[TK109]"),
            (["n1.jsonl", "-o", "./n1.jsonl"], "error[TK305]"),
            (["n1.jsonl", "--from", "nothing", "-o", "run.parquet"], "error[TK202]"),
            (["-o", "run.parquet"], "IN"),
        ],
    )
    def test_bad_arguments_are_reported_and_nothing_is_written(
        self, tracekit: Run, logs: Path, arguments: list[str], words: str
    ) -> None:
        before = (logs / "n1.jsonl").read_bytes()
        (logs / "copy.jsonl").write_bytes(before)
        done = tracekit("convert", *arguments)
        assert done.returncode == 2
        assert words in done.stderr
        assert "Traceback" not in done.stderr
        assert (logs / "n1.jsonl").read_bytes() == before
        assert not list(logs.glob("run*"))


MAPPING = """
[event]
process = "node"
kind = { column = "what", values = { out = "send", in = "receive" } }
message = "id"
"""


@pytest.mark.slow
def test_convert_accepts_a_mapping(tracekit: Run, tmp_path: Path) -> None:
    rows = ['{"node":"a","what":"out","id":"m1"}', '{"node":"b","what":"in","id":"m1"}']
    (tmp_path / "node.log").write_text("\n".join(rows) + "\n")
    (tmp_path / "node.toml").write_text(MAPPING)
    done = tracekit("convert", "node.log", "--from", "node.toml", "-o", "run.parquet")
    assert done.returncode == 0, done.stderr
    assert tracekit("analyze", "run.parquet").returncode == 0
    assert tracekit("analyze", "node.log", "--from", "node.toml").returncode == 0
    assert tracekit("analyze", "node.log", "--from", "none.toml").returncode == 2


@pytest.mark.slow
def test_a_mapping_for_each_kind_of_file(tracekit: Run, tmp_path: Path) -> None:
    (tmp_path / "a.log").write_text(
        '{"node":"a","what":"out","id":"m1"}\n{"node":"a","what":"in","id":"m2"}\n'
    )
    (tmp_path / "clients.csv").write_text("who;did;id\nc;in;m1\nc;out;m2\n")
    (tmp_path / "node.toml").write_text(MAPPING)
    clients = "[csv]\n" + MAPPING.replace('"node"', '"who"').replace('"what"', '"did"')
    (tmp_path / "clients.toml").write_text(clients)
    both = ("a.log", "clients.csv", "--from", "node.toml", "--from", "clients.toml")
    done = tracekit("convert", *both, "-o", "run.parquet")
    assert done.returncode == 0, done.stderr
    trace = read_trace(tmp_path / "run.parquet")
    assert trace.processes == ("a", "c") and len(trace) == 4 and not trace.set_aside.count
    assert tracekit("analyze", *both, "--join").returncode == 0
    (tmp_path / "other.log").write_text('{"x":1}\n')
    done = tracekit("analyze", "other.log", *both[2:])
    assert done.returncode == 2 and "node.toml: the mapping takes `process`" in done.stderr
    (tmp_path / "clients.toml").write_text(clients + "wrong")
    assert "TK204" in tracekit("analyze", *both).stderr
