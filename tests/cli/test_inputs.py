"""What `analyze` takes: several logs of one run, pipes, folders; and what it lets the caller say of
them.
"""

import json
import subprocess
import sys
from pathlib import Path

import pytest

from tests.cli.conftest import Run


def log(path: Path, *events: dict[str, object]) -> None:
    path.parent.mkdir(exist_ok=True)
    path.write_text("".join(json.dumps(event) + "\n" for event in events))


def leader(process: str, **more: object) -> dict[str, object]:
    return {
        "process": process,
        "kind": "internal",
        "name": "raft.become_leader",
        "raft.term": 4,
        "raft.role": "leader",
    } | more


def sent(process: str, peer: str, message: str, kind: str = "send") -> dict[str, object]:
    return {"process": process, "kind": kind, "peer": peer, "message": message}


ELECTIONS = ("--check", "raft.election-safety")


@pytest.mark.slow
def test_logs_that_mention_each_other_are_joined(tracekit: Run, tmp_path: Path) -> None:
    log(tmp_path / "a.jsonl", leader("a"), sent("a", "b", "1"))
    log(tmp_path / "b.jsonl", sent("b", "a", "1", "receive"), leader("b"))
    done = tracekit("analyze", "a.jsonl", "b.jsonl", *ELECTIONS)
    assert done.returncode == 1 and "a.jsonl, b.jsonl" in done.stdout
    separate = tracekit("analyze", "a.jsonl", "b.jsonl", "--separate", *ELECTIONS)
    assert separate.returncode == 0 and separate.stdout.endswith("2 runs: 2 hold\n")


@pytest.mark.slow
def test_logs_with_nothing_in_common_are_runs_of_their_own(tracekit: Run, tmp_path: Path) -> None:
    log(tmp_path / "a.jsonl", leader("a"))
    log(tmp_path / "b.jsonl", leader("b"))
    guessed = tracekit("analyze", "a.jsonl", "b.jsonl", *ELECTIONS)
    assert guessed.stdout.endswith("2 runs: 2 unknown\n"), "as one run, they have two leaders"
    assert tracekit("analyze", "a.jsonl", "b.jsonl", "--separate", *ELECTIONS).returncode == 0
    assert tracekit("analyze", "a.jsonl", "b.jsonl", "--join", *ELECTIONS).returncode == 1


@pytest.mark.slow
def test_two_runs_of_the_same_processes_are_not_joined(tracekit: Run, tmp_path: Path) -> None:
    for name in ("monday", "tuesday"):
        log(
            tmp_path / f"{name}.jsonl",
            sent("a", "b", "1"),
            sent("b", "a", "1", "receive"),
            leader(name[0]),
        )
    assert tracekit("analyze", "monday.jsonl", "tuesday.jsonl", *ELECTIONS).returncode == 0


@pytest.mark.slow
def test_logs_of_one_name_are_told_apart_by_their_folders(tracekit: Run, tmp_path: Path) -> None:
    for name in ("a", "b"):
        log(tmp_path / name / "node.jsonl", leader(name, index=0))
    out = tracekit("analyze", "a/node.jsonl", "b/node.jsonl", "--join", *ELECTIONS).stdout
    assert "(a/node.jsonl:1)" in out and "(b/node.jsonl:1)" in out


@pytest.mark.slow
def test_a_trace_is_read_from_a_pipe(tmp_path: Path) -> None:
    log(tmp_path / "a.jsonl", leader("a"), leader("b"))
    command = [sys.executable, "-m", "tracekit", "analyze", "-", "--format", "json", *ELECTIONS]
    with (tmp_path / "a.jsonl").open("rb") as file:
        done = subprocess.run(
            command, stdin=file, capture_output=True, cwd=Path(__file__).parents[2], timeout=120
        )
    assert done.returncode == 1 and json.loads(done.stdout)["trace"]["path"] == "stdin"


@pytest.mark.slow
def test_a_folder_in_which_jepsen_stored_a_test(tracekit: Run, tmp_path: Path) -> None:
    (tmp_path / "latest").mkdir()
    (tmp_path / "latest/history.edn").write_text(
        "{:process 0, :type :invoke, :f :write, :value 1, :index 0}\n"
        "{:process 0, :type :ok, :f :write, :value 1, :index 1}\n"
        "{:process 0, :type :invoke, :f :read, :value nil, :index 2}\n"
        "{:process 0, :type :ok, :f :read, :value 1, :index 3}\n"
    )
    assert tracekit("analyze", "latest").returncode == 0
    (tmp_path / "empty").mkdir()
    assert "folder contains no history" in tracekit("analyze", "empty").stderr


def test_a_duration_needs_its_unit(tracekit: Run, tmp_path: Path) -> None:
    log(tmp_path / "a.jsonl", leader("a"))
    done = tracekit("analyze", "a.jsonl", "--skew", "5")
    assert done.returncode == 2 and "'5' has no unit; write 5ms, 5s or 5m" in done.stderr


@pytest.mark.slow
@pytest.mark.parametrize(
    ("choice", "coloured"), [("always", True), ("never", False), ("auto", False)]
)
def test_the_color_option_controls_escape_codes(
    tracekit: Run, tmp_path: Path, choice: str, coloured: bool
) -> None:
    log(tmp_path / "a.jsonl", leader("a"))
    assert (
        "\x1b[" in tracekit("analyze", "a.jsonl", "--color", choice, *ELECTIONS).stdout
    ) == coloured
